"""Request latency while containers start on the same node, compared with a real swarm."""

from __future__ import annotations

import json
from dataclasses import replace
from unittest.mock import patch

import numpy as np
import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.scenario.engine_versions import get_engine_behavior_value
from netsim.simulation.run import simulate
from tests.helpers import REPO_ROOT

SCENARIO_TEMPLATE = """
netsim: 1
name: starts
duration: 8s
warmup: 2s
swarm: {{engine: "20.10"}}
nodes: {{host: {{role: manager, cores: 2}}}}
outside: {{clients: 100, rtt: 100us}}
networks: {{net: {{}}}}
services:
  web: {{networks: [net], ports: ["8080:80"], work: {{cpu: 2ms, workers: 64}}}}
  more: {{replicas: 0, networks: [net]}}
load: {{users: {{from: outside, to: "web:8080", rate: {{poisson: 100/s}},
  connection: {{pool: 60}}}}}}
operations: [{{at: 1s, scale: {{more: {count}}}}}]
"""


def simulate_container_starts(count: int) -> tuple[float, float]:
    """Return the time to start `count` containers (s) and the added mean latency (ms).

    Both are medians of ten runs on an otherwise idle machine.
    """
    scenario = loads(SCENARIO_TEMPLATE.format(count=count))
    model = build_model(scenario)
    table = replace(load_swarm_constants(), background_threads=0.0)
    samples = []
    with patch("netsim.simulation.controlplane.swarm.load_swarm_constants", lambda: table):
        for number in range(10):
            record = simulate(scenario, model, 1, number, keep_requests=True)
            last = max(
                float(str(row["t_s"])) for row in record.timeline if row["what"] == "running"
            )
            log = record.workloads["users"].log
            start_s = log.start_ps / 1e12
            took_ms = (log.finish_ps - log.start_ps) / 1e9
            meanwhile = took_ms[(start_s >= 1.1) & (start_s < last)]
            samples.append((last - 1, meanwhile.mean() - took_ms[start_s < 1].mean()))
    seconds, added_ms = np.median(samples, axis=0)
    return float(seconds), float(added_ms)


@pytest.mark.parametrize("count", [5, 20])
@pytest.mark.slow
def test_latency_added_by_container_starts_matches_measurement(count: int) -> None:
    """The tolerance is a factor of 2, because the five trials differ by factors of 3 and 10.

    Nothing was fitted to them. A real swarm also needs 0.1 s to assign the tasks.
    """
    rows = json.loads((REPO_ROOT / "tests/data/lab/starts.json").read_text(encoding="utf-8"))[
        "rows"
    ]
    real = [row for row in rows if row["containers"] == count]
    assert len(real) == 5
    seconds, added_ms = simulate_container_starts(count)
    measured_added_ms = np.median(
        [row["meanwhile"]["mean_ms"] - row["before"]["mean_ms"] for row in real]
    )
    assert 0.5 < added_ms / measured_added_ms < 2
    assert seconds - 0.1 == pytest.approx(np.median([row["started_s"] for row in real]), rel=0.3)


def test_cpu_time_of_container_start_matches_independent_measurement() -> None:
    """The table's value was fitted to restarts of killed tasks on another machine."""
    rows = json.loads((REPO_ROOT / "tests/data/lab/starts.json").read_text(encoding="utf-8"))[
        "rows"
    ]
    assert get_engine_behavior_value("start_work_s", "20.10") == pytest.approx(
        np.mean([row["start_core_s"] for row in rows]), rel=0.15
    )
