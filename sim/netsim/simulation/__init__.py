"""Simulates a network model and returns one record for each replication.

The packages, from the caller down:

- `runner` chooses the engine and runs the replications, in parallel if requested.
- `run` is one run: it puts both planes on one SimPy environment.
- `coupling` derives further data plane commands from those of the control plane.
- `controlplane` models managers, agents, gossip and faults as SimPy processes.
- `dataplane` simulates requests and packets event by event (the `fast` and `reference` engines).
- `flow` is the engine that treats bulk transfers as fluids.
- `environment` is the SimPy environment, which counts picoseconds and shows seconds.
"""
