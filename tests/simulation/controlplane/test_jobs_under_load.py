"""Tests for the effect of a CPU-bound job on request latency."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.simulation.run import simulate
from tests.helpers import load_scenario_text

SCENARIO_YAML = """
netsim: 1
duration: 16s
warmup: 0s
nodes: {m: {role: manager, cores: 2}, w: {cores: 1}}
outside: {rtt: 1ms, clients: 20}
networks: {net: {}}
services:
  web: {networks: [net], ports: ["8080:80"], placement: {constraints: [node.role == worker]},
    work: {cpu: 4ms, workers: 16}}
  job: {mode: replicated-job, replicas: 0, placement: {constraints: [node.role == worker]},
    image: {job_duration: 5s}, work: {background_threads: 1}}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 40/s}, connection: {pool: 20}}
operations: [{at: 4s, scale: {job: 1}}]
"""


def test_requests_are_slower_only_while_job_runs(tmp_path: Path) -> None:
    scenario = load_scenario_text(SCENARIO_YAML, tmp_path)
    record = simulate(scenario, build_model(scenario), 3, 0, keep_requests=True)
    log = record.workloads["users"].log
    latency_s = (log.finish_ps - log.start_ps) / PS_PER_S

    def mean_latency_s(since_s: int, until_s: int) -> float:
        return float(
            latency_s[
                (log.start_ps >= since_s * PS_PER_S) & (log.start_ps < until_s * PS_PER_S)
            ].mean()
        )

    # 4 ms of work at 40 req/s takes 4.38 ms alone (M/D/1). Processor sharing with one permanent job
    # gives 2 * 4 / (1 - 0.16) ms, which is 5.14 ms more. The mean of 160 requests is accurate to
    # about 10% of that.
    before = mean_latency_s(0, 4)
    during = mean_latency_s(5, 9)
    after = mean_latency_s(12, 16)
    assert 0.005 < before < 0.0065
    assert abs(after - before) < 0.0005
    assert during - before == pytest.approx(0.00514, rel=0.2)
    busy = np.array(record.resources["w-1/cpu0"].busy_by_slice_ps) / record.slice_ps
    utilization_by_second = busy.reshape(16, -1).mean(axis=1)
    assert utilization_by_second[6:9] == pytest.approx(1.0, abs=0.01)
    assert utilization_by_second[12:].max() < 0.4
