"""The figures that follow from the fields of a result. Reports show them, and compute none.

They are means over the runs. "Busiest" is the mean of each run's busiest, which can be another
task or node in each run, so it is at least the mean of every single one. Only `network_map`
describes one run.
"""
