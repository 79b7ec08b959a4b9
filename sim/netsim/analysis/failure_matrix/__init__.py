"""Finds what the loss of each node and zone, each update, and a drain of all nodes cost clients.

Each case is the scenario at its peak load with an ordinary fault or operations, so it is measured
and explained by the same code as the scenario's own events. Start with `build`, which calls:

1. `cases` to list the distinct cases.
2. `screening` to predict the outcome of each without simulating, with figures from `exposure`.
3. `selection` to rank them, and to find the workloads that a case does not touch.
4. `observation` to simulate a run of a case until clients have recovered or clearly cannot. For a
   drain, `maintenance` plays the operator.
5. `aftermath` to measure the state that the run ends in, on which the thresholds are judged.
   `overload` decides from them whether requests pile up for good.
6. `rows` to turn a case into a row of `netsim.results.schema.failure_matrix`, and `reproduction`
   to write its typical run as options. `series` keeps each case's runs and row, and `luck` says
   how many it needs to count as harmless.
7. `fixes` to try changes for the worst rows.

`redundancy` uses the same steps, without a budget, for `netsim plan --n-plus`.
"""
