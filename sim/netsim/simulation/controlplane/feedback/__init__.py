"""Measures how the load in the data plane slows the control plane down.

Read `cpu_feedback` first: it measures the CPU time that is left for starting containers and for
jobs. `link_feedback` measures the queues in which control messages wait behind the load.
"""
