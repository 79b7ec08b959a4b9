"""Connects the control plane and the data plane in a run with load.

1. `control_events` runs the control plane and converts its journal to data plane commands.
2. `address_reuse`, `network_changes` and `host_ports` derive further commands from the journal.
3. `fixed_point` runs the data plane with these commands and measures its links and CPUs. It repeats
   both steps until the measurements no longer change what the control plane does.
"""
