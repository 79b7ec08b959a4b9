"""Reads stack files as `docker stack` does, so that the deployed file is the simulated one.

Start with `loader`, which builds a `Stack`, and `translate`, which converts that to scenario keys.
`include` merges these into a scenario, `importer` estimates what is missing for `netsim import`,
and `lint` collects the findings. `edits` goes the other way, and changes the stack files.
"""
