"""Speed benchmarks of netsim. Run them from the repository root: `python -m benchmarks.NAME`.

- `compare_simulators` compares netsim with the simulators in `peers/`, using `measure_case`.
- `large_swarms`, `scaling` and `cost_estimates` measure whole processes, using `measure_process`.
- `event_cost`, `connection_setup`, `advice_overhead`, `sweep_scaling` and `access_logs` each
  measure one component.
- `generated_scenarios` and `star_transfers` generate the inputs.

`published` and the scripts in `lab/` check accuracy instead of speed (see docs/validation.md).
"""
