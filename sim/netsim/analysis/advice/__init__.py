"""Reads the evidence of an experiment, and proposes changes. Nothing here simulates.

- `trial` lists the candidates from `bottlenecks`, and `explain` says why a load failed. `slowdowns`
  explains the delays and the imbalance that no utilization shows.
- `diagnosis` gives bottlenecks, delays and the causes of errors one form. For each, `remedies`
  proposes every `change` that the `catalog` lists.
- `memory_budget` keeps changes within the nodes' memory, and `patch` writes them into files.
- `balancing` explains uneven load on tasks, and `load_generator` marks what no advice may edit.
- `rebalancing` says where the tasks go if a change adds nodes.
"""
