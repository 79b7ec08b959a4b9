"""The event handlers of the data plane. They run either as machine code or as plain Python.

Every handler receives `run`, the root of the memory that `dataplane.tables` describes, and reaches
rows by ID, as in `run.attempts[attempt_id]`. Read `registry`, `primitives` and `loop` first. The
loop takes one event at a time. Follow-up operations at the same simulation time go on a stack and
run before the next event.

Python calls the functions marked `@entry_point` through `DataPlaneMemory.call`: to start workloads,
to apply `changes` of the swarm, and to read `meters`. Code that few scenarios need is compiled
separately and on demand; see `dispatch` and `lazy_units`.

A pool lends each connection to one request (`connection_pool`). A channel shares its connections
among requests; start with `connection_manager`.

Proxies and poolers add `call_limits`, `backend_choice` and `proxy_checks`. `external` stands in for
`server` at a host outside the swarm.

A handler that needs a route which is not cached yet returns early; see
`route_cache.is_route_missing`. The loop then returns to Python, which builds the route and runs the
same operation again.
"""
