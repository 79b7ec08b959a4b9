"""Builds scenarios from stack files, running swarms and access logs.

1. `stack` reads stack files as `docker stack deploy` does and estimates what they do not specify.
2. `logs` derives the load and response times from access logs and load test summaries.
3. `live` records a running swarm and replaces the estimates with measurements.

`stack` and `live` use `command_line` to recognize programs and read their options.
"""
