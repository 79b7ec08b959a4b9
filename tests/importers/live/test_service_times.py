"""Tests of fitting CPU time variability and I/O wait to the response times in a log."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim import run
from netsim.analysis.inputs.loading import loads
from netsim.importers.live.api_models import (
    ContainerStatsSample,
    RecordedContainer,
    RecordedNode,
    RecordedSwarm,
)
from netsim.importers.live.importer import import_swarm
from netsim.importers.live.recording import SwarmRecording
from netsim.importers.live.service_times import (
    CFS_PERIOD_S,
    ResponseTimeModel,
    compute_elapsed_s_under_cpu_limit,
)
from netsim.importers.logs.reader import read_log
from netsim.importers.logs.traffic import Traffic, summarize_log
from netsim.results.measured_load import get_client_network_time_s


def draw_lognormal(rng: np.random.Generator, mean: float, cv: float, count: int) -> np.ndarray:
    width = np.log1p(cv**2)
    return rng.lognormal(np.log(mean) - width / 2, np.sqrt(width), count)


def test_fit_recovers_known_variability_and_wait() -> None:
    costs = [0.002, 0.006, 0.003]
    rng = np.random.default_rng(5)
    total = sum(draw_lognormal(rng, cost, 0.5, 50_000) for cost in costs) + draw_lognormal(
        rng, 0.004, 1.5, 50_000
    )
    times = dict(
        zip(("p50", "p90", "p99"), np.quantile(total, (0.5, 0.9, 0.99)).tolist(), strict=True)
    )
    cv, waits_s, wait_cv = ResponseTimeModel(costs, [1.0] * 3).fit_latencies(times)
    assert cv == pytest.approx(0.5, abs=0.15)
    assert waits_s == pytest.approx(0.004, rel=0.25)
    assert wait_cv == pytest.approx(1.5, rel=0.3)


@pytest.mark.full
@pytest.mark.parametrize(("work_s", "cores"), [(0.05, 0.35), (0.11, 0.3), (0.02, 0.25)])
def test_throttled_time_matches_simulation(work_s: float, cores: float) -> None:
    """Compare the formula with the simulation, whose throttling is validated against a kernel.

    The tolerance is 5% because a CPU takes quota in slices of 5 ms, which is 5% of a period.
    """
    scenario = loads(f"""
netsim: 1
name: alone
duration: 20000s
nodes: {{a: {{count: 1, role: manager, cores: 2}}}}
networks: {{front: {{}}}}
services:
  web:
    networks: [front]
    ports: ["80:80"]
    resources: {{limits: {{cpus: {cores}}}}}
    work: {{cpu: {work_s * 1000:g}ms}}
load: {{users: {{from: outside, to: "web:80", rate: 0.02/s, connection: new}}}}
""")
    actual = run(scenario, runs=3, effort="verdict").to_dict()["workloads"]["users"]["latency_s"]
    alone = compute_elapsed_s_under_cpu_limit(
        np.full(100_000, work_s), CFS_PERIOD_S * np.random.default_rng(1).random(100_000), cores
    )
    assert actual["mean"]["value"] - get_client_network_time_s(scenario, "users") == pytest.approx(
        alone.mean(), rel=0.05
    )
    assert actual["p90"]["value"] - get_client_network_time_s(scenario, "users") == pytest.approx(
        np.quantile(alone, 0.9), rel=0.05
    )


def test_log_with_request_numbers_gives_connection_count(tmp_path: Path) -> None:
    lines = [f'{1000 + k}.5 0.01 {k % 4 + 1} "GET / HTTP/1.1" 200 5\n' for k in range(40)]
    (tmp_path / "access.log").write_text("".join(lines))
    log_format = (
        'nginx=$msec $request_time $connection_requests "$request" $status $body_bytes_sent'
    )
    traffic = summarize_log(read_log(tmp_path / "access.log", log_format))
    assert (traffic.requests, traffic.connections) == (40, 10)
    (tmp_path / "access.log").write_text("".join(line.replace(" 0.01 ", " ") for line in lines))
    assert (
        summarize_log(
            read_log(
                tmp_path / "access.log",
                log_format.replace(" $request_time $connection_requests", " $foo"),
            )
        ).connections
        is None
    )


def build_proxy_swarm(**images: str) -> RecordedSwarm:
    """Build a swarm with a proxy and two backends that each use 0.1 CPUs."""
    arguments = {"proxy": {"A": "tcp://one:80", "B": "tcp://two:80"}}
    services = {
        name: {"image": image, "networks": {"net": None}, "environment": arguments.get(name, {})}
        for name, image in images.items()
    }
    services["proxy"]["ports"] = [
        {"target": 80, "published": 80, "protocol": "tcp", "mode": "ingress"}
    ]
    containers = [
        RecordedContainer(
            name,
            name,
            name,
            "n1",
            [
                ContainerStatsSample(1000.0, 5.0, 0, 0, 0),
                ContainerStatsSample(1100.0, 15.0, 0, 0, 0),
            ],
        )
        for name in images
    ]
    node = RecordedNode("1", "n1", "manager", 4, 2**33, "29.7.2")
    return RecordedSwarm([node], services, {"net": {}}, dict.fromkeys(images, 1), [], containers)


def test_cpu_time_behind_proxy_accounts_for_route_shares() -> None:
    """Each backend gets half of the requests, so its CPU time per request is twice the proxy's."""
    actual = import_swarm(
        [SwarmRecording(build_proxy_swarm(proxy="nginx:1", one="own/one", two="own/two"))], load=50
    )
    scenario = loads(actual.to_yaml("")[0])
    assert set(scenario.services["proxy"].routes) == {"/one", "/two"}
    assert set(scenario.load) == {"users"}
    # At this load, a request pays about 80% of the wake-up cost.
    means_ms = {
        name: (item.work.cpu.mean + 0.8 * item.work.wakeup_cpu) / 1e9
        for name, item in scenario.services.items()
    }
    assert means_ms == pytest.approx({"proxy": 2, "one": 4, "two": 4}, rel=0.02)


def test_low_load_latency_excludes_busy_seconds(tmp_path: Path) -> None:
    """Queueing during a busy second must not be taken for service time."""
    quiet = [f'{1000 + k / 2:.3f} 0.{10 + k % 5:03} "GET / HTTP/1.1" 200 5\n' for k in range(120)]
    busy = [f'{1070 + k / 100:.3f} 0.{100 + k:03} "GET / HTTP/1.1" 200 5\n' for k in range(90)]
    (tmp_path / "access.log").write_text("".join(quiet + busy))
    traffic: Traffic = summarize_log(
        read_log(
            tmp_path / "access.log", 'nginx=$msec $request_time "$request" $status $body_bytes_sent'
        )
    )
    assert traffic.low_load_latency_s is not None
    assert traffic.low_load_latency_s["p99"] < 0.015
    assert traffic.latency_s is not None
    assert traffic.latency_s["p90"] > 0.1


def test_work_beyond_the_quota_waits_for_the_next_period() -> None:
    """A limit of 0.3 CPUs allows 30 ms in each period of 100 ms."""
    work_s, start_s = np.array([[0.02, 0.07, 0.05], [0.01, 0.02, 0.09]])

    elapsed_s = compute_elapsed_s_under_cpu_limit(work_s, start_s, 0.3)

    assert elapsed_s == pytest.approx([0.02, 0.08 + 0.1 + 0.01, 0.01 + 0.1 + 0.01])
    assert compute_elapsed_s_under_cpu_limit(work_s, start_s, 2) == pytest.approx(work_s)
