"""Capacity planning: the maximum load, the minimum node count, and N+n redundancy.

`search` is the entry point. `planner` bisects over simulations, `variants` adds and removes nodes,
and `result` defines the outcome. `cheapest` searches the machine types of `catalog`, after `sizing`
has raised the replicas that no machine can replace. Each point must pass the experiments
in `recommend.goals`. `forecast` plans for growth, and searches for changes against `deficits`.
"""
