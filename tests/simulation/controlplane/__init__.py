"""Tests of the Swarm control plane.

`swarms` builds clusters without load, and `loaded_swarms` adds requests. `measurements` and
`release_comparison` support the `test_measured_*` modules, which validate against real swarms.
"""
