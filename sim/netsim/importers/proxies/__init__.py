"""Reads the configuration of proxies and connection poolers into the keys of a scenario's calls.

Read the modules in this order:

1. `config` has the types that all readers return, and `source` gives them a container's files.
2. `nginx`, `caddy`, `haproxy`, `traefik` and `pgbouncer` know one syntax each, and work out which
   directives apply to which upstream.
3. `rules` converts directives to scenario keys, with the tables in `data/proxies`.

`netsim.importers.stack.proxies` connects the result to the services of a stack.

The keys are merged at each load instead of being copied by `netsim import`, so they cannot go
stale. Only nginx has a library that parses its syntax and keeps line numbers.
"""
