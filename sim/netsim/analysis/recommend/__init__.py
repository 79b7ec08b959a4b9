"""Finds the changes that remove a cause, and whether they helped.

- `catalog` is the table of changes by cause. `proposals` builds each `change` that it lists.
  `event_causes` chooses the causes of an event's harm.
- `search` tries changes until a goal is met. It reads evidence as `violations` of the checks, or as
  the `harm` of an event. `goals` lists the experiments that an answer must pass.
- `performance` and `gain` measure the effect of a change, and `worth` whether to recommend it.
- `candidates` uses these for one problem of `netsim run`. `load`, `retry_storm`,
  `matrix_rows` and `final_state` give it the goals of each kind of problem.
- `memory_budget` keeps changes within the nodes' memory, `load_generator` marks what no change may
  edit, and `rebalancing` says where the tasks go if a change adds nodes.
- `patch` writes changes into the user's files.
"""
