"""Experiments on real kernels, Docker daemons and proxies, which docs/validation.md reports.

Run them from the repository root with `python -m benchmarks.lab.NAME`. Most require root. Their
recorded output is in `tests/data/lab` and `tests/data/swarm`.

- Network: `network_paths`, `stages` and `gro` measure the kernel. `fit` fits a host profile.
- CPU scheduling: `cpu_limit`, `cpu_contention` and `container_starts`.
- Control plane: `faults`, `overlay_attach`, `replica_growth` and `fwmark_rules`.
- Reverse proxies: `proxies`.
- CPU time, database calls and capacity of real programs: `program_costs`.
- Applications: `measure_application` runs `shop` or `forum` on a `local_swarm` with
  `tools.swarm_lab.load`. `compare_predictions` and `background_load` simulate the recordings.

These nodes share the host's kernel and run at full speed, so they suit measurements of CPU time.
For IPVS, the routing mesh and crashes, use `tools.swarm_lab`, whose nodes have their own kernels.
"""
