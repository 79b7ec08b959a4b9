"""Works on the cores of one node as the fast engine plays them: requests of which nothing but these works takes time."""

from __future__ import annotations

from pathlib import Path

import numpy as np

from netsim.network.build import build_model
from netsim.scenario.loader import load
from netsim.simulation.dataplane.engine import simulate

WORKS = """netsim: 1
name: works
duration: {seconds:.3f}s
warmup: {warmup:.3f}s
runs: 1
nodes: {{node: {{role: manager, cores: {cores}, profile: works.yaml, nic: {{rate: 100Gbit}}}}}}
networks: {{app: {{}}}}
services:
  web: {{networks: [app], ports: ["8080:80"], work: {{cpu: {work}, workers: 2000}}}}
  batch: {{networks: [app], work: {{background_threads: {computing}}}}}
load: {{users: {{from: outside, to: "web:8080", rate: {{poisson: {rate:.3f}/s}}, request_size: 0B, response_size: 0B, connection: {{pool: 200}}}}}}
"""


def wait_s(
    folder: Path,
    cores: int,
    rate: float,
    work: str,
    *,
    quantum_ms: int = 3,
    then_ns: int = 0,
    computing: int = 0,
    count: int = 12_000,
) -> float:
    """What a request waits for a core in the mean, where so many come per second at random. ``work``: what a task does for each, and at
    once ``then_ns`` more; ``computing``: threads that always compute there."""
    then = f"stages: {{tcp.send: {{fixed: {then_ns}}}}}\n" if then_ns else ""
    (folder / "works.yaml").write_text(
        f"name: works\nbase: zero\nquantum: {{value: {quantum_ms}, unit: ms}}\n{then}"
    )
    path = folder / "works-scenario.yaml"
    path.write_text(
        WORKS.format(
            seconds=count / rate,
            warmup=300 / rate,
            cores=cores,
            work=work,
            computing=computing,
            rate=rate,
        )
    )
    scenario = load(path)
    log = simulate(scenario, build_model(scenario), 1, 0, keep_requests=True).workloads["users"].log
    return float(np.mean([split.get("queue:cpu", 0) for split in log.split if split])) / 1e12
