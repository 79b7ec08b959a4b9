"""Tests of `netsim.simulation.controlplane.feedback`."""
