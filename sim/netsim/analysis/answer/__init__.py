"""The plan of `netsim run`: a list of steps, in order of priority, with shares of one budget.

| Step                | `verdict`     | `quick`                        | `full`                   |
|---------------------|---------------|--------------------------------|--------------------------|
| `thresholds`        | Until decided | The same                       | The same                 |
| `redundancy`        | If required   | The same                       | The same                 |
| `max_load`          |               | With its bottleneck            | Never with low precision |
| `capacity_range`    |               | If some inputs are assumed     | The same                 |
| `node_loss`         |               | If the nodes are assumed       | The same                 |
| `figures`           |               | Every row, lighter if needed   | All at the full load     |
| `present_problems`  |               | One recommendation for each    | Several for the verdict  |
| `other_values`      |               | Of defaults, as far as it fits | All                      |
| `possible_problems` |               | A recommendation for the worst | Several                  |

Both kinds of problem go through the loop in `recommendations`.
A step whose `requires` names an input that is only assumed is left out.

Start with `plan`, which selects the steps and runs them. Each step is a module with a `Step`, and
adds its part to the `Answer` in `state`. `verdict_summary`, `capacity_summary` and `curve` turn
evidence into those parts. docs/design.md has an overview.
"""
