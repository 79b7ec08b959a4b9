"""A small compiler from a subset of Python to machine code, based on LLVM.

The data plane is written once and runs in three ways: compiled (the `fast` engine), compiled with
checks (`checked`) or as ordinary Python (`reference`). To write such code, read:

1. `compiled`: the decorators, such as `@entry_point`, and a few intrinsic functions.
   `jump_table` calls a function by its number.
2. `statements`: the module docstring lists the supported subset of Python.
3. `records`: structs and tables in a shared array of 64-bit integers.
4. `interpreted`: runs the same functions without compiling them.
5. `checked`: compiles them with checks for invalid indices, freed rows and overflow.

Inside the compiler, the emitters of `values`, `access`, `expressions`, `branches` and `statements`
build on each other to translate a function to LLVM IR, using `types`, `intrinsics`,
`exceptions` and `branch_weights`.
`llvm`, which `backend` loads on first use, turns the IR into machine code. `code_cache` stores that
on disk, and `python_binding` makes it callable from Python. `tiers` compiles ahead of use, and
optimizes in the background.
"""
