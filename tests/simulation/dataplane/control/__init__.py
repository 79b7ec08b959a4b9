"""Tests of `netsim.simulation.dataplane.control`."""
