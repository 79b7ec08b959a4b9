"""Writes results in the formats of observability tools: `otlp` traces and `openmetrics` series."""
