"""Tests of `netsim.simulation.dataplane.tables`."""
