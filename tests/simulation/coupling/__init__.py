"""Tests of what connects the control plane with the data plane."""
