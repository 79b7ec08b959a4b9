"""Speed benchmarks of netsim. Run them from the repository root: `python -m benchmarks.NAME`.

- `scale` measures the commands that users wait for, and keeps the figures in `results.json`.
- `interfaces` times every command and the Python API at three sizes, using `library_cases`.
- `compare_simulators` compares netsim with the simulators in `peers/`, using `measure_case`.
- `parallel` measures what workers and the cache of runs save.
- `compare_event_loop` compares the event loops of two checkouts.
- `cost_estimates` and `event_cost` measure what `data/run_costs.yaml` is fitted to.
- `large_repository` and `trace_import` measure importers.
- `realistic_swarms`, `tiered_swarm`, `generated_scenarios` and `star_transfers` generate inputs.
"""

import os

os.environ["NETSIM_NO_CACHE"] = "1"  # A stored run would measure nothing.
