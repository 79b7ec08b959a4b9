"""The running swarm: what its engines answer, in a scenario's words.

`engines` asks (read only), `answers` keeps what a scenario needs of it and nothing secret (`harmless`), `usage` makes use of processors and
networks from several looks, `as_stack` says services as a stack file would, and `importing` makes the scenario.
"""
