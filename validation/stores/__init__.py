"""Compares netsim with real replicated stores, their drivers and HAProxy when members are lost.

`cases.yaml` describes the experiments. `lab` measures them, with the servers of `servers` and the
drivers in `files`. `predict` simulates them, and `grading` compares the two.
"""
