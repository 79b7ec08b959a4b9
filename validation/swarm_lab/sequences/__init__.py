"""A differential test of the orchestrator: random commands go to real daemons and to netsim.

1. `generate` draws a group of services and their commands from a seed.
2. `record` sends them to the swarm that `daemons.sh` starts. `specs` translates for Docker's API.
3. `replay` simulates the recording, and compares the state after each step.
"""
