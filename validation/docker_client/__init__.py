"""Compares the reading of stack files with the specs that the real Docker client posts."""
