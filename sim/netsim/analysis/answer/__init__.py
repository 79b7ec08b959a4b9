"""The plan of `netsim run`: a list of steps, in order of priority, under one budget of work.

| Step             | `verdict`     | `quick`                        | `full`                       |
|------------------|---------------|--------------------------------|------------------------------|
| `thresholds`     | Until decided | The same                       | The same                     |
| `redundancy`     | If required   | The same                       | The same                     |
| `max_load`       |               | With its bottleneck            | Never with low precision     |
| `capacity_range` |               | If some inputs are assumed     | The same                     |
| `final_state`    |               | If events leave a node empty   | The same                     |
| `cure`           |               | One, if the verdict fails      | Several                      |
| `event_fixes`    |               | One for each harmful fault     | The same                     |
| `other_values`   |               | Of defaults, if that is cheap  | All                          |
| `node_loss`      |               | If the nodes are assumed       | The same                     |
| `figures`        |               | The rows that matter most      | More rows, and repeated      |
| `failure_fix`    |               | The first that succeeds        | Several                      |
| `headroom`       |               | If there was none, or if cheap | Several                      |

A step whose `rests_on` names an input that is only assumed is left out.

Start with `plan`, which selects the steps and runs them. Each step is a module with a `Step`, and
adds its part to the `Answer` in `state`. `verdict_summary`, `capacity_summary` and `curve` turn
evidence into those parts. docs/internals/analysis.md follows two of them from start to end.
"""
