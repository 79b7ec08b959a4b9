"""Statistics of simulation output. `docs/statistics.md` explains the methods.

1. `intervals` estimates a value with its 95% confidence interval, across replications or by batch
   means within one.
2. `quantiles` does so for a latency percentile of a single replication.
3. `vectorized` does so for thousands of metrics at once.
4. `mser` detects a warm-up that was too short.
5. `sequential` decides how many replications a target precision needs.
6. `compare` tests whether two sets of replications differ.
"""
