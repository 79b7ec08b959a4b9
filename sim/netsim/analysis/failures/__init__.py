"""Finds what each class of failures, updates and maintenance costs clients.

Each case is an experiment at the peak load with an ordinary fault or operations, so it is measured
and explained by the same code as the scenario's own events. `matrix` lists and merges the cases,
with what `screening` can calculate about them. `wants` says which run each row needs next, and
`refinement` bids for it, together with the events that `packing` adds. `attribution` tells those
apart again, and `series` turns the runs of a case into a row. `validity` and `doubts` say whether
a light run stands for the whole event.
"""
