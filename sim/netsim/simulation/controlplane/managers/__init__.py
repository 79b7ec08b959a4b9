"""What swarmkit's managers do. A change of the swarm passes through them in this order:

1. `dispatcher` keeps a session with each agent, and calls a node down whose heartbeats stay away.
2. `raft` commits each change, if a leader has a majority (over `peer_links`; `snapshots` for who is far behind); the `store` holds it.
3. `orchestrator` makes tasks until there are as many as wanted; `updates`, `jobs` and `autoscale` say when others are wanted.
4. `allocator` gives a new task its addresses, `scheduler` a node, and the dispatcher tells that node's agent.
"""
