"""The design of experiments: how long to simulate, and which points to try.

`run_length` derives the warm-up and duration of a run from the scenario's time scales. `bisection`
searches for the load or node count at which a noisy verdict changes.
"""
