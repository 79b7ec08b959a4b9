"""Analyses that answer a question about a scenario, usually by simulating it several times.

Every analysis returns typed data without prose. `netsim.report` renders it.

- `loading` reads a scenario or stack file. `check` and `trace` inspect it without simulating.
- `run` simulates it, and `advice` searches for its capacity, its bottleneck and fixes.
- `experiment` has the run lengths and the search on noisy results that the analyses share.
- `early_stopping` cuts the runs of a large scenario short, and `progress` tracks the steps.
- `failure_matrix` tests the loss of each node and zone, each update, and a drain of all nodes.
- `fix` searches for a patch that meets the user's goals.
- `plan` searches for a load or node count, and `sweep` simulates many variants.
- `compare` compares two results, and `verify` compares a result with measurements.
- `result_base` and `rejections` have the parts that these analyses share.
"""
