"""The questions of `netsim plan`.

`search` is the entry point, and `result` defines the outcome. `purchase` plans for a load, with
its `steps` and its `order`. `nodes` sizes one group, and `forecast` plans for growth. All three
restrict the search of `hardware`. `planner` has the max load of one workload.
"""
