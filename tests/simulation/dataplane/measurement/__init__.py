"""Tests of `netsim.simulation.dataplane.measurement`."""
