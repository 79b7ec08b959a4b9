"""Jobs beside a load: their threads take cores while their tasks run, and give them back."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.simulation.coupling.fixed_point import simulate_with_control_plane
from netsim.simulation.dataplane.engine import DataPlane
from tests.helpers import SECOND_PS, load_scenario_text

TEXT = """
netsim: 1
duration: 16s
warmup: 0s
nodes: {m: {role: manager, cores: 2}, w: {cores: 1}}
outside: {rtt: 1ms, clients: 20}
networks: {net: {}}
services:
  web: {networks: [net], ports: ["8080:80"], placement: {constraints: [node.role == worker]}, work: {cpu: 4ms, workers: 16}}
  job: {mode: replicated-job, replicas: 0, placement: {constraints: [node.role == worker]}, image: {job_duration: 5s}, work: {background_threads: 1}}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 40/s}, connection: {pool: 20}}
operations: [{at: 4s, scale: {job: 1}}]
"""


def test_requests_take_longer_while_a_job_computes(tmp_path: Path) -> None:
    scenario = load_scenario_text(TEXT, tmp_path)
    record = simulate_with_control_plane(
        DataPlane, scenario, build_model(scenario), 3, 0, keep_requests=True
    )
    log = record.workloads["users"].log
    took = (log.finish_ps - log.start_ps) / 1e12

    def mean(since_s: int, until_s: int) -> float:
        return float(
            took[
                (log.start_ps >= since_s * SECOND_PS) & (log.start_ps < until_s * SECOND_PS)
            ].mean()
        )

    # 4 ms of work, 40 times a second: 4.38 ms alone (M/D/1), and as processor sharing with a permanent customer 2 x 4 / (1 - 0.16), which is 5.14 ms
    # more; of 160 requests, of which one in ten waits for another, the mean is known to a tenth of that.
    before, beside, after = mean(0, 4), mean(5, 9), mean(12, 16)
    assert 0.005 < before < 0.0065
    assert abs(after - before) < 0.0005
    assert beside - before == pytest.approx(0.00514, rel=0.2)
    busy = np.array(record.resources["w-1/cpu0"].busy_by_slice_ps) / record.slice_ps
    seconds = busy.reshape(16, -1).mean(axis=1)
    assert seconds[6:9] == pytest.approx(1.0, abs=0.01)
    assert seconds[12:].max() < 0.4
