"""Finds the maximum load, its bottleneck and the changes that help, all by simulation.

Each simulation of a variant of the scenario is a *trial*. All trials use the seeds of the original
runs, so that differences come from the change and not from sampling noise. The package produces
only data (`netsim.results.schema.summary`); `netsim.report` turns it into text.

Start with `advise`, which calls the other modules in this order:

1. `objectives` selects the thresholds that a higher load can violate.
2. `capacity` searches for the maximum load. `trial_runner` simulates each load as a `trial`, whose
   `outcome` is the verdict of `netsim.results.thresholds.judge`.
3. `root_cause` relieves the candidates from `bottlenecks` one at a time to find the bottleneck.
   `slowdowns` explains the delays and the imbalance that no utilization shows.
4. `recommendations` simulates each `change` that the bottleneck suggests, and `assumption_ranges`
   varies the inputs that a stack file does not give.
5. `fault_impact` tries `remedies` for the scenario's faults and operations.
6. `retry_storm` checks whether retries prolong an overload.

Steps 4 and 5 are goals for the `search` over the changes in the `catalog`, which `netsim fix` and
`netsim plan` use too. `load_goal` is the goal of meeting the thresholds, `memory_budget` keeps the
changes within the nodes' memory, and `patch` writes them into the user's files.
"""
