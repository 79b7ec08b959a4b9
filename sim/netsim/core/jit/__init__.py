"""How one source runs two ways: `compiled` makes machine code of functions, `plain` gives the same functions as ordinary Python;
`rows` are the records that both see in one memory.

On its way to machine code a function passes `translate` (statements) and `expressions`, which write it in LLVM's language by the `kinds` of its
values; `machine` has LLVM compile that, on all cores at once, `code_cache` keeps it, `builtin` lets Python call it, and `warmup` knows what a run will need.
`distributions` is what comes compiled from SciPy."""
