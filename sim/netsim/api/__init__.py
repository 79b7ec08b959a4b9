"""The public functions and classes of netsim, which the `netsim` package exports lazily.

This is the lowest layer that may import `netsim.report`. Its classes add saving, charts and
notebook display to the plain data that `netsim.analysis` returns. There is one module for each
command, so that using one does not import the others. Start with `run`.

Calling netsim changes no global state. Options have the command line's defaults, except that
`sweep` uses one process.
"""
