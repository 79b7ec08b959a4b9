"""Compares forecasts of application capacity with load tests of real programs."""
