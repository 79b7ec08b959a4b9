"""Turns the control plane's state at the end of a run into results.

Read in this order:

1. `outcomes` judges whether the swarm recovered from each fault and operation.
2. `repairs` lists how long each step of a repair took.
3. `service_counters` counts the tasks of jobs and autoscaled services.
"""
