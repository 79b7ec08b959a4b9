"""Tests of `netsim.simulation.controlplane.reporting`."""
