"""Tests of `netsim.simulation.dataplane.driver`."""
