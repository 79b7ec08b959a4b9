"""The SwarmKit managers. A change to the swarm passes through the modules in this order.

1. `dispatcher` keeps a session with each agent and marks nodes Down when their heartbeats stop.
2. `raft` commits the change to the `store`, using `peer_links` and `snapshots`. It waits for the
   managers' CPU `work`.
3. `orchestrator` decides which tasks to create or stop. `restarts` applies the restart policy.
   `updates` takes the changes of a service and starts a `rollout`, or hands them to `jobs`.
   `autoscale` makes such changes by rule. The `enforcer` rejects tasks that a node may not run.
4. `tasks` creates a task, has the `allocator` give it IP addresses and the `scheduler` a node,
   sends it to the agent, and applies the agent's status reports.
"""
