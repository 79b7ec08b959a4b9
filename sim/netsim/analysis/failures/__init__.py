"""Finds what each class of failures, updates and maintenance costs clients.

Each case is an experiment at the peak load with an ordinary fault or operations, so it is measured
and explained by the same code as the scenario's own events. A case passes through these modules:

1. `matrix` gets them from `cases`. `screening` predicts the outcome of each without simulating,
   with figures from `exposure` and `peak_demand`, and `classes` merges those that are alike.
2. `queue` chooses the runs: those that `thresholds` need, as often as `zero_failure` requires, the
   worst row, and then the events that add most to the `coverage` of the calls.
3. `runs` gives a case a plain run at the full load, or the part of one that `extent` chooses.
   `series` keeps the evidence.
4. `rows` turns the evidence into a row, and `projection` extends it to the loss by which rows are
   ordered. `availability` weighs the rows by their frequency.
"""
