"""What each plane tells the other. One replication under load passes through it in this order:

1. The control plane runs, and `journal` notes what its events mean for requests: for each row of a task (`task_rows`) a time at each node.
2. `control_events` makes the data plane's changes of that, with what follows from `address_reuse`, `network_changes` and `host_ports`.
3. The data plane runs; `control_links` looks at what control messages would meet on its links, `cpu_feedback` at what is left of its cores.
4. `passes` lets both run again as long as the control plane would have done something else with that.
"""
