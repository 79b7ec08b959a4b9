"""`netsim.Simulation`: one run that your own SimPy processes can observe and change.

Start with `simulation`. It inherits the fault and operation methods from `actions` and the SimPy
events from `events`. `views` has the live counters of workloads and services.
"""
