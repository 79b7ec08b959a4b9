"""The SwarmKit managers. A change to the swarm passes through the modules in this order.

1. `dispatcher` keeps a session with each agent and marks nodes Down when their heartbeats stop.
   Workers choose their manager from their `remotes`.
2. `writes` queues the change for the `store`, and `raft` commits it, using `replication`,
   `peer_links` and `snapshots`. It waits for the managers' CPU `work`.
3. `orchestrator` decides which tasks to create or stop. `restarts` applies the restart policy.
   `updates` takes the changes of a service and starts a `rollout`, or hands them to `jobs`.
   `autoscale` makes such changes by rule. The `enforcer` rejects tasks that a node may not run.
4. `tasks` creates a task, has the `allocator` give it IP addresses and the `scheduler` a node,
   sends it to the agent, and applies the agent's status reports. `node_attachments` sends a node
   its own addresses.
"""
