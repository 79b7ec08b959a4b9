"""Parameter sweeps: simulate one scenario at many points and tabulate the results.

Read the modules in this order:

1. `spec` reads a sweep file. `axes` turns the varied values into points, `constraints` filters
   them, and `quantity` makes values with units comparable. `json_schema` describes the file.
2. `run` looks each point up in the `cache` and has a `worker` simulate the others.
3. `result` defines the outcome. `sizing`, `summaries` and `sensitivity` analyze it.

A variant is one more axis, so tables, charts and the cache need no special case. Every figure is
that of one point, because the mean of two percentiles is not a percentile.
"""
