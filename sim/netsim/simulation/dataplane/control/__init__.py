"""Applies the control plane's commands to a running data plane.

Read in this order:

1. `state` is what the commands act on. It includes the `link_state`: faults and partitions.
2. `command_registry` maps each kind of command to the function that applies it.
3. `apply_commands` has most of these functions: those for backends, tasks, nodes and links.
4. The other modules each handle one subject: new tasks (`runtime_tasks`), networks that a container
   joins or leaves (`endpoints`), reused addresses (`address_holders`), `replica_sets`,
   the overlay's `peer_entries`, `health_checks`, `proxies`, sessions (`session_control`) and the
   jobs of queues (`redelivery`).
"""
