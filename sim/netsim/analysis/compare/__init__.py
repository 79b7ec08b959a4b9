"""Comparison of two results, with a significance test for each metric.

`run` loads or simulates both sides. `diff` tests the metrics, `input_diff` lists what changed in
the scenarios, and `result` defines the outcome.
"""
