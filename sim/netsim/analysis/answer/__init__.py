"""The answer of `netsim run`: steps and rows that bid for runs, in the order of their needs.

| Need           | Steps                                                                          |
|----------------|--------------------------------------------------------------------------------|
| `VERDICT`      | `thresholds`, `guesses`, `redundancy`, and the rows that an option asks for    |
| `HEADLINE`     | The calculated rows of `figures` and `node_loss`; the bracket of `max_load`    |
| `OUTAGE`       | The first run of each row, as `failures/wants` says                            |
| `CONFIRMATION` | The worst row at the full rate                                                 |
| `ADVICE`       | `present_problems`, and the worst of the `possible_problems`                   |
| `DOUBT`        | The rows that are in doubt                                                     |
| `LOW_END`      | The confirmation of `max_load`, and `capacity_range`                           |
| `DETAIL`       | Further cures, the `curve`, `other_values`, `saving`, and rows with a stand-in |
| `PRECISION`    | Every row in full, alternative changes, and the steps above that take long     |

`--effort verdict` ends after `VERDICT`, and `quick` after `DETAIL` or at its budget.
Both kinds of problem go through the loop in `recommendations`.
A step whose `requires` names an input that is only assumed is left out.

Start with `plan`, which gives the steps to the scheduler. Each step is a module with a `Step`, and
adds its part to the `Answer` in `state`. `verdict_summary`, `capacity_summary` and `curve` turn
evidence into those parts. docs/design.md has an overview.
"""
