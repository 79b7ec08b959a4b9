"""Connects the control plane and the data plane in a run with load.

1. `control_events` runs the control plane and collects its commands for the data plane.
2. `connect` adds the components that derive further commands as the clock runs: `address_reuse`,
   `network_changes`, `host_ports` and `lb_health_checks`.
3. `fixed_point` runs the data plane with these commands and measures its links and CPUs. It repeats
   both steps until the measurements no longer change what the control plane does.
"""
