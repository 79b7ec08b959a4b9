"""Records a running swarm and converts it to a scenario.

Start with `docker_client`, which queries the daemons, read-only. `recording` stores the result, and
`importer` builds the scenario from it. `load` applies a log, with or without a recording.
"""
