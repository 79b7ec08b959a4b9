"""Tests of `netsim.simulation.controlplane.shared`."""
