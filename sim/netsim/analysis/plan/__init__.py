"""Capacity planning: the maximum load, the minimum node count, and N+n redundancy.

`search` is the entry point.
`planner` bisects over simulations, `variants` adds and removes nodes, `scheduling` finds the tasks
that then stay pending, and `result` defines the outcome. `cheapest` searches the machine types of
`catalog`. The bisection and the evaluation of each point are shared with `analysis.advice`.
"""
