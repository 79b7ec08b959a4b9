"""The design of experiments: how long to simulate, and which points to try.

`steady_state` removes what changes over time from a scenario, with the replicas from `autoscaling`.
`run_length` derives a run's warm-up and duration from its time scales. `bisection` searches for the
load or node count at which a noisy verdict changes.
"""
