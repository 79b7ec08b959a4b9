"""Maintenance scripts: documentation generators, baseline recorders and a fuzzer."""
