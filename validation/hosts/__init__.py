"""Measures the CPU costs and scheduling delays of a Linux host."""
