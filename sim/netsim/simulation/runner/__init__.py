"""Runs the replications of a scenario.

Read the modules in this order:

1. `run` chooses the engine and contains the loop over replications.
2. `stopping` decides how many replications are needed.
3. `threads` runs simulations on all cores or on a Dask `cluster`, whose workers must have the same
   `fingerprint`. `executor` runs the points of a sweep in processes or on that cluster.
4. `workload_size` and `cost_model` estimate run time and memory before anything is simulated.
5. `precompile` compiles the fast engine before the first replication.
"""
