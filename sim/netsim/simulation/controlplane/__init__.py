"""The Swarm control plane as SimPy processes: managers, agents, gossip and fault injection.

Start with `swarm`, which creates the components and connects them, and `context`, the state that
they share. `simulate` adds the faults and operations and collects the results.
`netsim.simulation.run` passes the commands from the `channel` to the data plane.

A node failure moves through the package in this order:

1. `faults` cuts the node's power or link, so the `underlay` drops its packets.
   `failover_timeline` starts timing the recovery.
2. In `gossip`, the other nodes probe the node, suspect it and declare it dead. Each node then
   stops sending new connections to the dead node's tasks.
3. `managers.dispatcher` misses the node's heartbeats and marks it Down.
4. The `managers` create and schedule replacement tasks, the `agents` start them, and gossip
   announces them.
5. `outcomes` reports whether the swarm recovered. If it did not, `pending_reasons` has the cause.
   `repairs` lists how long each step took.

`replica_sets` promotes a new primary in a replicated application, such as MongoDB.
`kv` replaces the managers with an external key-value store, for overlays without swarm mode.
`link_feedback` and `cpu_feedback` measure how the load slows the control plane down.
"""
