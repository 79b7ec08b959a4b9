"""Random numbers that depend on what they are drawn for, not on the order of the draws.

Read in this order:

1. `keys` gives each request, packet and connection a stable identity.
2. `random_streams` turns a named stream and such a key into a sample of a distribution.
3. `arrival_process` turns sampled gaps into arrival times under a rate that changes over time.
"""
