"""Tests of verifying imported scenarios against the recording of a real swarm."""

from __future__ import annotations

from functools import partial
from unittest.mock import Mock, patch

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.analysis.run import run
from netsim.analysis.verify import VerificationData, VerifiedMetric, verify
from netsim.core.errors import ResultError
from netsim.core.stats.intervals import Estimate
from netsim.importers.live.importer import import_swarm
from netsim.importers.live.recording import SwarmRecording, read_recording
from netsim.scenario.schema.root import Scenario
from tests.helpers import REPO_ROOT, SECOND_PS
from tests.importers.live.made_up import build_container, build_swarm, build_traffic

SHOP = """netsim: 1
nodes: {node: {role: manager, cores: 4, hostnames: [n1]}}
services:
  web: {ports: ["80:80"], work: {cpu: 20ms}, calls: [{to: db}]}
  db: {work: {cpu: 5ms}}
  cron: {}
load: {users: {from: outside, to: "web:80", rate: 10/s}}
"""


@pytest.fixture(scope="module")
def recording() -> SwarmRecording:
    return read_recording(REPO_ROOT / "tests" / "data" / "lab" / "forecasts" / "forum")


@pytest.fixture(scope="module")
def imported_yaml(recording: SwarmRecording) -> str:
    return import_swarm([recording]).to_yaml()[0]


def verify_yaml(text: str, recording: SwarmRecording, tolerance: float) -> VerificationData:
    return verify(
        loads(text), recording, "forum", tolerance, partial(run, runs=6, effort="verdict")
    )


def index_rows(verification: VerificationData) -> dict[str, VerifiedMetric]:
    return {row.metric: row for row in verification.rows}


@pytest.mark.slow
def test_imported_scenario_matches_its_recording(
    imported_yaml: str, recording: SwarmRecording
) -> None:
    verification = verify_yaml(imported_yaml, recording, 0.5)

    rows = index_rows(verification)
    assert not verification.mismatches
    assert max(abs(rows[service].error) for service in ("people", "posts", "web")) < 0.1
    assert abs(rows["latency p50"].error) < 0.15
    assert abs(rows["latency p90"].error) < 0.2


@pytest.mark.full
def test_mismatches_are_traced_to_a_wrong_assumption(
    imported_yaml: str, recording: SwarmRecording
) -> None:
    """The CPU time of `posts` is tripled. Its true value is within the assumption's range."""
    assumed = next(each for each in loads(imported_yaml).assumptions if each.path[1] == "posts")
    text = imported_yaml.replace(f"mean: {assumed.value}", "mean: 18ms").replace(
        f"value: {assumed.value}, range: [{assumed.low}, {assumed.high}]",
        "value: 18ms, range: [6ms, 20ms]",
    )

    rows = index_rows(verify_yaml(text, recording, 0.2))

    assert rows["posts"].explanation.params["fitting_s"] == pytest.approx(0.0062, rel=0.1)
    for metric in ("latency p90", "node worker-1"):
        params = rows[metric].explanation.params
        assert (params["path"], params["value"]) == (
            "services.posts.work.cpu.lognormal.mean",
            "6ms",
        )
    assert rows["people"].explanation is None


@pytest.mark.slow
def test_unrelated_scenario_is_rejected(recording: SwarmRecording) -> None:
    with pytest.raises(ResultError):
        verify_yaml("netsim: 1\nduration: 1s\nnodes: {x: {role: manager}}\n", recording, 0.2)


def calculate(scenario: Scenario) -> Mock:
    """Return a result without queues, whose intervals reach 10% to each side."""

    def estimate(value: float) -> Estimate:
        return Estimate(value, 0.9 * value, 1.1 * value)

    rps = scenario.load["users"].rate.peak_per_s
    times_s = {name: spec.work.cpu.mean / SECOND_PS for name, spec in scenario.services.items()}
    total_s = sum(times_s.values())
    latency_s = dict.fromkeys(
        ("p50", "p90", "p99"), estimate(total_s + scenario.outside.rtt / SECOND_PS)
    )
    return Mock(
        manifest=Mock(runs=3),
        workload_metrics={"users": Mock(throughput_per_s=estimate(rps), latency_s=latency_s)},
        services={name: Mock(cpu=estimate(rps * time_s)) for name, time_s in times_s.items()},
        node_metrics={"node-1": Mock(cpu=estimate(rps * total_s / 4))},
    )


def verify_shop(
    text: str = SHOP, db_cpus: float = 0.3, rps: int = 40, **latency_s: float
) -> VerificationData:
    """Compare with 100 s in which each task has used 0.05 CPUs for other things than requests."""
    swarm = build_swarm({"web": 0.4, "db": db_cpus, "cron": 0.7})
    swarm.containers.append(build_container("web", 0.5))
    recording = SwarmRecording(swarm, build_traffic([rps] * 100, latency_s=latency_s))
    with patch("netsim.analysis.verify.fit_cpu_cost", return_value=Mock(idle_cpus=0.05)):
        return verify(loads(text), recording, "friday", 0.22, calculate)


def test_work_for_requests_is_compared_at_the_recorded_load() -> None:
    verification = verify_shop(p50=0.0243)

    rows = index_rows(verification)
    assert (verification.load_factor, verification.failed) == (4, 0)
    assert {name: (row.model, row.measured) for name, row in rows.items()} == {
        "web": pytest.approx((0.8, 0.8)),
        "db": pytest.approx((0.2, 0.25)),
        "node n1": pytest.approx((1, 1.05)),
        "requests": (40, 40),
        "latency p50": pytest.approx((0.02505, 0.0243)),  # A server's log has no long round trip.
    }
    assert rows["db"].error == pytest.approx(-0.2)
    assert [*rows["node n1"].model_95, *rows["requests"].model_95] == pytest.approx(
        [0.9, 1.1, 36, 44]
    )


@pytest.mark.parametrize(
    ("p50_s", "code"),
    [
        (0.0201, "analysis.sampling_noise"),
        (0.0181, "analysis.unexplained"),
        (0.0331, "analysis.sampling_noise"),
        (0.0361, "analysis.unexplained"),
    ],
)
def test_mismatch_is_noise_if_its_interval_reaches_the_tolerance(p50_s: float, code: str) -> None:
    (row,) = verify_shop(p50=p50_s).mismatches

    assert (row.metric, row.explanation.code) == ("latency p50", code)


@pytest.mark.parametrize(
    ("cpu", "measured", "metric", "is_judged"),
    [
        ("0.2ms", {"db_cpus": 0.065}, "db", False),
        ("0.2ms", {"db_cpus": 0.075}, "db", True),
        ("0.6ms", {"db_cpus": 0.06}, "db", True),
        # A log in whole milliseconds can be off by 1.5 ms.
        ("2ms", {"p50": 0.004}, "latency p50", False),
        ("2ms", {"p50": 0.005}, "latency p50", True),
        ("2ms", {"p50": 0.0041}, "latency p50", True),
        ("10ms", {"p50": 0.012}, "latency p50", True),
        ("2ms", {"rps": 1, "p50": 0.1, "p99": 0.3}, "latency p99", False),
    ],
)
def test_only_large_and_precise_measurements_are_judged(
    cpu: str, measured: dict[str, float], metric: str, *, is_judged: bool
) -> None:
    row = index_rows(verify_shop(SHOP.replace("20ms", "1ms").replace("5ms", cpu), **measured))[
        metric
    ]

    assert (row.judged, row.is_mismatch(0.01)) == (is_judged, is_judged)


def test_mismatches_name_the_assumption_that_explains_them_best() -> None:
    """Db takes 20 ms and not 5 ms, so a request takes 40 ms and not 25 ms."""
    assumed = """assumed:
  services.db.work.cpu: {value: 5ms, range: [2ms, 19ms]}
  services.web.work.cpu: {value: 20ms, range: [10ms, 31ms]}
"""

    rows = index_rows(verify_shop(SHOP + assumed, db_cpus=0.85))

    assert rows["db"].explanation.params["fitting_s"] == pytest.approx(0.02)
    assert rows["node n1"].explanation.params == {
        "path": "services.db.work.cpu",
        "assumed": "5ms",
        "value": "19ms",
        "error": pytest.approx(39 / 40 - 1),
    }
