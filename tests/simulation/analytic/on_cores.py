"""What requests wait for on the cores of the fast engine, where nothing but their work costs anything."""

from __future__ import annotations

from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np

from tests.helpers import run, scenario_from

TEXT = """netsim: 1
duration: {duration_ms}ms
warmup: 100ms
nodes: {{m: {{role: manager, cores: {cores}, profile: cores-alone.yaml}}}}
outside: {{rtt: 1ms}}
networks: {{net: {{}}}}
services:
  web: {{networks: [net], ports: ["80:80"], work: {{cpu: {cpu}}}}}
  batch: {{replicas: {batch}, networks: [net], work: {{background_threads: {busy}}}}}
load: {{users: {{from: outside, to: "web:80", rate: {{poisson: {rate}/s}}, connection: {{pool: 5000}}}}}}
"""
PROFILE = "name: alone\nbase: zero\nquantum: {{value: {quantum_ms}, unit: ms}}\nstages: {{tcp.send: {{fixed: {write_ns}}}}}\n"


def waits_s(
    cores: int,
    rate: float,
    cpu: str,
    *,
    busy: int = 0,
    quantum_ms: int = 3,
    write_ns: int = 0,
    count: int = 12_000,
) -> np.ndarray:
    """Of about ``count`` requests that come at random: each works as ``cpu`` says, then for ``write_ns`` to send its answer,
    beside ``busy`` threads that always compute."""
    text = TEXT.format(
        cores=cores,
        rate=rate,
        cpu=cpu,
        busy=busy,
        batch=int(busy > 0),
        duration_ms=round(count / rate * 1e3),
    )
    with TemporaryDirectory() as folder:
        profile = PROFILE.format(quantum_ms=quantum_ms, write_ns=write_ns)
        (Path(folder) / "cores-alone.yaml").write_text(profile, encoding="utf-8")
        log = run(scenario_from(text, Path(folder))).workloads["users"].log
    assert not log.fate.any()
    return np.array([split.get("queue:cpu", 0) for split in log.split]) / 1e12
