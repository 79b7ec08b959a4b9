"""Comparison of two results, with a significance test for each metric.

Read the modules in this order:

1. `run` loads both sides, and `alignment` removes the differences that have no meaning. `side`
   simulates one, and adds the runs that `run` asks for while a large change is undecided.
2. `matching` finds what was renamed, and pairs the rows of the failure matrices.
3. `diff` tests the metrics of the runs, `row_diff` those of the rows, and `summary_diff` the max
   load and the new problems. `calculated` compares what needs no runs.
4. `input_diff` lists what changed in the scenarios, and `result` defines the outcome.
"""
