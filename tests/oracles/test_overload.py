"""Overload and throttling under a CPU limit, against measurements of real servers.

Nothing was fitted: the inputs are each server's configuration and measured CPU time.
"""

from __future__ import annotations

import json
from itertools import pairwise
from typing import Any

import numpy as np
import pytest

from netsim.analysis.inputs.loading import loads
from tests.helpers import REPO_ROOT, SECOND_PS, simulate_with_log
from tests.known_misses import known_miss

MEASURED = json.loads((REPO_ROOT / "tests/data/lab/overload.json").read_text(encoding="utf-8"))
ONE_SERVER = """netsim: 1
duration: {seconds}s
warmup: 0s
outside: {{rtt: 50us}}
nodes: {{host: {{role: manager, cores: {cores}}}}}
services:
  app:
    ports: [{{target: 80, published: 80, mode: host}}]
    resources: {{limits: {{cpus: {limit}}}}}
    work: {work}
load:
  users:
    {{from: outside, to: "app:80", rate: {rate}, connection: new, timeout: {timeout_s}s,
     response_size: 40B}}
"""


def format_rate_that_replays(arrivals_us: list[int]) -> str:
    """Return a rate with one arrival between each two times."""
    points = [
        f"[{at_ns}ns, {1e6 / (end - start):.6f}/s]"
        for start, end in pairwise(sorted({0, *arrivals_us}))
        for at_ns in (1000 * start + 1, 1000 * end)
    ]
    return f"{{constant: [{', '.join(points)}, [{1000 * arrivals_us[-1] + 1}ns, 0/s]]}}"


def replay_burst(work: dict[str, Any], cores: int = 2) -> tuple[np.ndarray, np.ndarray]:
    """Return the start times in seconds of the failed and of the successful requests."""
    rate = format_rate_that_replays(MEASURED["arrivals_us"])
    text = ONE_SERVER.format(
        seconds=40, cores=cores, limit=0.25, work=json.dumps(work), rate=rate, timeout_s=1
    )
    log = simulate_with_log(loads(text)).workloads["users"].log
    assert len(log.outcome) == 795
    start_s = log.start_ps / SECOND_PS
    return start_s[log.outcome != 0], start_s[log.outcome == 0]


@pytest.mark.slow
@pytest.mark.parametrize(
    "server",
    [
        name if name in ("node", "go-context") else pytest.param(name, marks=pytest.mark.slow)
        for name in MEASURED["servers"]
    ],
)
def test_burst_fails_as_many_requests_as_on_the_real_server(server: str) -> None:
    real = MEASURED["servers"][server]

    failed_s, _ = replay_burst(real["work"])

    assert len(failed_s) / 795 == pytest.approx(real["failed"] / 795, abs=0.08)
    assert failed_s.max() == pytest.approx(real["last_failed_start_s"], abs=3)


@pytest.mark.parametrize("cores", [2, pytest.param(16, marks=pytest.mark.slow)])
def test_many_processes_under_a_limit_answer_nothing_until_the_backlog_is_gone(cores: int) -> None:
    """The real server answered no request that started between 6 s and 30 s, on two cores."""
    _, completed_s = replay_burst(MEASURED["servers"]["400-processes"]["work"], cores)

    # More cores were not measured. There, the collapse must merely be as good as complete,
    # which is 1% of the burst.
    assert np.count_nonzero((completed_s > 6) & (completed_s < 30)) <= (0 if cores == 2 else 8)


@pytest.mark.full
@pytest.mark.parametrize(("percent", "tolerance"), [(50, 0.05), (99, 0.1)])
def test_throttled_latency_matches_the_real_kernel(percent: int, tolerance: float) -> None:
    errors = []
    for row in MEASURED["throttling"]:
        text = ONE_SERVER.format(
            seconds=round(40_000 / row["rate_per_s"]),
            cores=2,
            limit=row["limit"],
            work=f"{{cpu: {row['cpu_ms']}ms, workers: {row['workers']}}}",
            rate=f"{row['rate_per_s']}/s",
            timeout_s=10,
        )
        log = simulate_with_log(loads(text)).workloads["users"].log
        latency_ms = (log.finish_ps - log.start_ps)[log.outcome == 0] / 1e9
        errors.append(np.percentile(latency_ms, percent) / row[f"p{percent}_ms"] - 1)

    error = np.median(np.abs(errors))
    if percent == 99:
        assert np.abs(errors).max() <= 0.36
        with known_miss("the p99 is just outside its tolerance", error=error, at_most=0.101):
            assert error <= tolerance
    assert error <= tolerance
