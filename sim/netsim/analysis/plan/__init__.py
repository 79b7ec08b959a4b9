"""Capacity planning: the maximum load, the minimum node count, and N+n redundancy.

`search` bisects over simulations, `variants` removes nodes from a scenario, and `result` defines
the outcome. The bisection and the evaluation of each point are shared with `analysis.advice`.
"""
