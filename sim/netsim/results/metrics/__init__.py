"""Statistics that turn the records of several runs into estimates with confidence intervals.

Start with `run_metrics`, which gathers everything that thresholds and the capacity search read:

1. `workloads` computes what clients observe, using `workload_samples`, `attribution`,
   `transfers` and `over_time`.
2. `resources` computes utilization and waiting time, and `bottleneck` finds the busiest.
   `resource_columns` is the compact form in which a result keeps them.
3. `failovers` times the recovery from each fault over all runs.
   `phases` splits its outages, and `event_series` follows it over time.
4. `backlog` measures whether work piles up in the `periods` before and after those faults.

Each of the other modules fills one section of the result.
"""
