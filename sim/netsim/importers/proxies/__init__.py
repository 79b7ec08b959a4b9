"""Reads the configuration of proxies and connection poolers into the keys of a scenario's calls.

Start with `config`, which has the types that the reader for each syntax returns. `rules` converts
their directives to scenario keys, and `stack.proxies` connects the result to a stack's services.

The keys are merged at each load instead of being copied by `netsim import`, so they cannot go
stale. Only nginx has a library that parses its syntax and keeps line numbers.
"""
