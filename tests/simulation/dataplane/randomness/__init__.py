"""Tests of `netsim.simulation.dataplane.randomness`."""
