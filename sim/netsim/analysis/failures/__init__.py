"""Finds what each class of failures, updates and maintenance costs clients.

Each case is an experiment at the peak load with an ordinary fault or operations, so it is measured
and explained by the same code as the scenario's own events. `matrix` lists and merges the cases,
with what `screening` can calculate about them. `schedule` then gives each its runs, and `series`
turns those into a row.
"""
