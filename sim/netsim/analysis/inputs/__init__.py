"""Prepare the input of an analysis: read it, and fit it to measurements of services and hosts."""
