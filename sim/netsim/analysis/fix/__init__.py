"""`netsim fix`: a patch that meets the user's goals, verified by simulation.

`goals` turns the options into goals for the search in `recommend.search`. `fixer` runs that
search on edited copies of the files, and repeats the experiments with new seeds. `run` is the entry
point, and `result` defines the outcome.
"""
