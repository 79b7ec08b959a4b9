"""Finds what the loss of each node and zone, each update, and a drain of all nodes cost clients.

Each case is an experiment at the peak load with an ordinary fault or operations, so it is measured
and explained by the same code as the scenario's own events. Start with `build`, which calls:

1. `screening` to predict the outcome of each case without simulating, with figures from `exposure`.
2. `selection` to rank them, and to find the workloads that a case does not touch.
3. The runner, for the evidence during and after each case. `series` keeps it.
4. `rows` to turn that into a row, and `overload` to say whether requests pile up for good.
"""
