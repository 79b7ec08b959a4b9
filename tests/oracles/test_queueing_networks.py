"""Whole scenarios, compared with Jackson networks, mean-value analysis and header arithmetic.

The checks use 99% confidence intervals and fixed seeds; about 1 seed in 100 would fail a check.
"""

from __future__ import annotations

import math
from pathlib import Path

import numpy as np
import pytest
from scipy.special import stdtrit

from tests.helpers import load_scenario_text, simulate_with_log

pytestmark = pytest.mark.slow

ZERO_COST_TEMPLATE = """
netsim: 1
duration: {duration}
warmup: 10s
nodes: {{host: {{role: manager, cores: 1, count: 4, profile: zero.yaml, nic: {{rate: 10Gbit}}}}}}
networks: {{net: {{driver: overlay}}}}
"""


def compute_confidence_interval(values: list[float], level: float = 0.99) -> tuple[float, float]:
    mean = float(np.mean(values))
    n = len(values)
    half = float(stdtrit(n - 1, (1 + level) / 2)) * float(np.std(values, ddof=1)) / math.sqrt(n)
    return mean - half, mean + half


def make_pinned_service(service: str, host: int, extra_keys: str) -> str:
    return (
        f"  {service}: {{networks: [net], "
        f"placement: {{constraints: [node.hostname == host-{host}]}}, {extra_keys}}}\n"
    )


@pytest.mark.sample("0.5")
@pytest.mark.parametrize("load", [0.5, 0.8, 0.95])
def test_tandem_response_time_matches_jackson_network(tmp_path: Path, load: float) -> None:
    """Services a and b are processor-sharing queues in series; each takes 1 / (mu - lambda).

    Time slices of 3 ms only approximate processor sharing, but with exponential service times
    the mean does not depend on the discipline.
    """
    work = "work: {cpu: {exponential: {mean: 10ms}}, workers: 3000}"
    text = (
        ZERO_COST_TEMPLATE.format(duration="300s")
        + "services:\n"
        + make_pinned_service("src", 1, "work: {}")
    )
    text += make_pinned_service(
        "a", 2, work + ", calls: [{to: b, connection: {pool: 3000}}]"
    ) + make_pinned_service("b", 3, work)
    text += (
        f"load:\n  jobs: {{from: src, to: a, rate: {load * 100}/s, connection: {{pool: 3000}}}}\n"
    )
    scenario = load_scenario_text(text, tmp_path)
    means = []
    utilizations = []
    for replication in range(8):
        record = simulate_with_log(scenario, replication)
        splits = record.workloads["jobs"].log.split
        means.append(np.mean([(s.get("queue:cpu", 0) + s["app.work"]) / 1e12 for s in splits]))
        utilizations.append(record.resources["host-3/cpu0"].busy_ps / record.duration_ps)
    low, high = compute_confidence_interval(means)
    assert low <= 2 * 0.01 / (1 - load) <= high
    low, high = compute_confidence_interval(utilizations)
    assert low <= load <= high


def solve_mean_value_analysis(
    users: int, think_s: float, demands_s: list[float]
) -> tuple[float, float]:
    """Return (throughput in req/s, response time in s) by exact mean-value analysis."""
    queue = [0.0] * len(demands_s)
    throughput = response = 0.0
    for n in range(1, users + 1):
        times = [d * (1 + q) for d, q in zip(demands_s, queue, strict=True)]
        response = sum(times)
        throughput = n / (think_s + response)
        queue = [throughput * t for t in times]
    return throughput, response


@pytest.mark.parametrize(
    "users", [6, pytest.param(11, marks=pytest.mark.slow), pytest.param(16, marks=pytest.mark.slow)]
)  # Utilizations of 0.5, 0.8 and 0.95.
def test_closed_network_matches_mean_value_analysis(tmp_path: Path, users: int) -> None:
    text = (
        ZERO_COST_TEMPLATE.format(duration="200s")
        + "services:\n"
        + make_pinned_service("src", 1, "work: {}")
    )
    text += make_pinned_service(
        "a", 2, "work: {cpu: {exponential: {mean: 10ms}}, workers: 64}, calls: [{to: b}]"
    )
    text += make_pinned_service("b", 3, "work: {cpu: {exponential: {mean: 6ms}}, workers: 64}")
    text += (
        f"load:\n  jobs: {{from: src, to: a, users: {users}, "
        f"think_time: {{exponential: {{mean: 100ms}}}}, connection: {{pool: 64}}}}\n"
    )
    scenario = load_scenario_text(text, tmp_path)
    rates = []
    times = []
    utilizations = []
    for replication in range(8):
        record = simulate_with_log(scenario, replication)
        jobs = record.workloads["jobs"]
        rates.append(jobs.completed_in_measured_period / 200)
        times.append(float(np.mean((jobs.log.finish_ps - jobs.log.start_ps) / 1e12)))
        utilizations.append(record.resources["host-2/cpu0"].busy_ps / record.duration_ps)
    wire_s = 4 * 2e-5  # Upper bound for the network delay of four messages.
    throughput, response = solve_mean_value_analysis(users, 0.1, [0.010, 0.006])
    for samples, theory, slack in (
        (rates, throughput, throughput * 1e-3),
        (times, response, wire_s),
        (utilizations, throughput * 0.01, 1e-3),
    ):
        low, high = compute_confidence_interval(samples)
        assert low - slack <= theory <= high + slack


BULK_LOAD_TEMPLATE = """
load:
  copy: {{from: {source}, to: {target}, bulk: 10GiB, flows: {flows}}}
"""


@pytest.mark.parametrize(("source", "target", "gbit"), [("c", "outside", 9.415), ("c", "d", 9.090)])
def test_saturated_link_goodput_is_rate_minus_header_overhead(
    tmp_path: Path, source: str, target: str, gbit: float
) -> None:
    """The payload of a 1538-byte frame is 1448 bytes, or 1398 bytes with VXLAN."""
    text = (
        ZERO_COST_TEMPLATE.format(duration="1s")
        .replace("warmup: 10s", "warmup: 1s")
        .replace("nodes:", "outside: {rtt: 200us}\nnodes:")
    )
    text += (
        "services:\n"
        + make_pinned_service("c", 1, "work: {}")
        + make_pinned_service("d", 2, "work: {}")
    )
    text += BULK_LOAD_TEMPLATE.format(source=source, target=target, flows=4).replace(
        "flows: 4", "flows: 4, start: 0s"
    )
    record = simulate_with_log(load_scenario_text(text, tmp_path))
    nic = record.resources["host-1/eth0.tx"]
    goodput = record.workloads["copy"].goodput_bytes_in_period * 8 / 1e9
    busy = nic.busy_ps / record.duration_ps
    assert busy > 0.99
    share = 1448 / 1538 if target == "outside" else 1398 / 1538
    assert share * 10 == pytest.approx(gbit, abs=0.001)
    assert goodput / busy == pytest.approx(gbit, rel=2e-3)
    assert nic.dropped < 0.001 * nic.served  # CoDel keeps the queue short with a few drops.
