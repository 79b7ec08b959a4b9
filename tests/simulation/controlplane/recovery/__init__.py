"""Tests of `netsim.simulation.controlplane.recovery`."""
