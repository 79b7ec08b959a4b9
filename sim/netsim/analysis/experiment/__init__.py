"""The one way in which every command simulates and judges.

An answer is a plain run of a scenario that the user could have written. A shortcut may choose which
experiment comes next, but changes neither the system nor the checks. Read these modules first:

1. `experiment` decides what is simulated, for how long, and which thresholds apply. Its parts are
   `run_length`, `short_runs`, `slow_reactions` and `autoscaling`, and for events `case`,
   `observation`, `recovery_watch`, `maintenance` and `light_load`.
2. `runner` chooses the runs, and `peak_rules` the peaks of a verdict. `batches` and `event_runs`
   get runs from `run_store` until `stopping`, with `one_run`, is satisfied.
   `judging` checks them.
3. `run_store` bids for each run. The `scheduler` awards the `bids` in the order of `needs`, within
   the budget of the `effort`. `allowances` has the sizes of single experiments.
4. `evidence` holds the checks and measurements, and `replay` writes them as `netsim run` commands.
   `improvement` says whether the figures of one experiment are better than those of another.
"""
