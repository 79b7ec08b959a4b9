"""The checked build: compiled code that raises `CheckError` where the normal build would go wrong.

It detects invalid indices, IDs of freed or reused rows, integer overflow, and other arithmetic
whose result would differ from Python's. Code without such a mistake gives the same results as in
the normal build.

1. `build`: `BoundsCheckingRunner` calls a function with checks and raises the error.
2. `emitter`: inserts the checks while a function is translated.
3. `stamps`: follows each ID, to detect whether its row has been allocated again.
4. `runtime`: the compiled functions that the inserted checks call.
"""
