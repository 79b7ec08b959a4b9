"""Parameter sweeps: simulate one scenario at many points and tabulate the results.

Read the modules in this order:

1. `spec` reads a sweep file. `axes` turns the varied values into points, `constraints` filters
   them, and `quantity` makes values with units comparable. `json_schema` describes the file.
2. `roles` sorts the varied paths into choices and conditions.
3. `run` has a `worker` simulate each point, in the order of the `schedule`.
4. `result` defines the outcome. `answer` finds the best points, with the tests of `ranking`.
   `summaries` and `sensitivity` give other views.

A variant is one more axis, so tables, charts and the cache need no special case. Every figure is
that of one point, because the mean of two percentiles is not a percentile.
"""
