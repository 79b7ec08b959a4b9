"""The one way in which every command simulates and judges.

An answer is a plain run of a scenario that the user could have written. A shortcut may choose which
experiment comes next, but changes neither the system nor the checks. Read these modules first:

1. `experiment` decides what is simulated, for how long, and which thresholds apply. Its parts are
   `run_length`, `short_runs` and `autoscaling`, and for events `cases`, `observation`,
   `maintenance` and `sampling`.
2. `runner` simulates the missing runs and calls `judge`. `stopping` and `zero_failure` say how
   many.
3. `effort` has the numbers that trade time for precision.
4. `evidence` holds the checks and measurements, and `replay` writes them as `netsim run` commands.
"""
