"""Request delays in a task whose threads exhaust its CPU limit (CFS bandwidth control)."""

from __future__ import annotations

import json
from functools import cache
from pathlib import Path

import numpy as np
import pytest

from tests.helpers import REPO_ROOT, load_scenario_text, simulate_with_log

pytestmark = pytest.mark.slow

PERIOD_S, SLICE_S = 0.1, 0.003
SCENARIO_TEMPLATE = """
netsim: 1
duration: 300s
warmup: 10s
nodes: {{host: {{role: manager, cores: 2, count: 2, profile: zero.yaml}}}}
networks: {{net: {{driver: overlay}}}}
services:
  src: {{networks: [net], placement: {{constraints: [node.hostname == host-1]}}}}
  a: {{networks: [net], placement: {{constraints: [node.hostname == host-2]}},
    work: {{cpu: 1ms, background_threads: {busy}}}, resources: {{limits: {{cpus: 0.5}}}}}}
load:
  asks: {{from: src, to: a, rate: {{poisson: 20/s}}, connection: {{pool: 100}}}}
"""


@cache
def simulate_cpu_waits_s(folder: Path, busy: int) -> np.ndarray:
    """Return the time that each request waits for a core, in seconds."""
    log = (
        simulate_with_log(load_scenario_text(SCENARIO_TEMPLATE.format(busy=busy), folder), 0)
        .workloads["asks"]
        .log
    )
    assert (log.outcome == 0).all()
    assert len(log.outcome) > 5500
    return np.array([s.get("queue:cpu", 0) / 1e12 for s in log.split])


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("limits")


@pytest.mark.parametrize(
    ("busy", "full_after_s"), [(0, PERIOD_S), (1, 0.05), (2, 0.025), (4, 0.025)]
)
def test_throttled_request_waits_only_until_next_period(
    busy: int, full_after_s: float, folder: Path
) -> None:
    """CPU-bound threads use up the 50 ms quota after 50 ms on one core, or 25 ms on two.

    A request that arrives later waits for the rest of the period, then for at most one slice of
    each other thread and for earlier requests (1 ms each). It must not starve.
    """
    waits = simulate_cpu_waits_s(folder, busy)
    throttled_s = PERIOD_S - full_after_s
    expected = throttled_s**2 / (2 * PERIOD_S)
    assert 0.93 * expected <= waits.mean() <= expected + busy * SLICE_S + 0.001
    assert waits.max() <= throttled_s + busy * SLICE_S + 0.008


def test_throttling_delay_matches_real_kernel(folder: Path) -> None:
    """Nothing was fitted. Each measurement has 500 samples and a standard error below 5%."""
    rows = json.loads(
        (REPO_ROOT / "tests/data/lab/processor-limits.json").read_text(encoding="utf-8")
    )["rows"]
    assert [row["busy"] for row in rows] == [1, 2, 4]
    for row in rows:
        waits_ms = simulate_cpu_waits_s(folder, row["busy"]) * 1e3
        assert waits_ms.mean() == pytest.approx(row["mean_ms"], rel=0.15), row
        assert np.quantile(waits_ms, 0.9) == pytest.approx(row["p90_ms"], rel=0.1), row
