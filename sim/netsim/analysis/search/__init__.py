"""The searches and their goals. They choose experiments, and never simulate or judge.

- `goals` lists the experiments that an answer must pass.
- `bisection` finds where a noisy verdict changes. `capacity` uses it for the max load, `root_cause`
  finds the bottleneck at that load, and `assumption_ranges` varies the inputs that were assumed.
- `defaults` finds the defaults that decide an answer, and tries their other values.
- `changes` searches for changes that meet a goal. It reads evidence as `violations` of the
  checks, or as the impact of an event (`harm`).
- `recommendations`, `retry_storm` and `matrix_fixes` use these for the advice of `netsim run`.
  `performance` measures the effect of a change, and `worth` decides whether it is recommended.
- `final_state` judges the placement that the scenario's own events leave.
"""
