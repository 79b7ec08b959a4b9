"""The models that define `result.json`. Its JSON Schema is generated from them.

`netsim.results.result.ResultData` is the root. Its sections are in these modules:

1. `base`: the settings that all models share, and estimates that keep their samples.
2. `summary`: the verdict, the capacity and the recommendations. `failure_matrix` is part of it,
   and `outcome` names how its events end.
3. `workloads`, `resources`, `network`, `failovers` and `services`: the measured metrics.
4. `thresholds`: the verdict on each threshold, and the `place` that it is about.
5. `setup` and `manifest`: what was simulated, and how.

Field descriptions are the reference documentation of the file format.
"""
