"""Large scenarios stop early only if that cannot change their answer."""

from __future__ import annotations

import math
from collections.abc import Callable
from pathlib import Path

import pytest

import netsim
from netsim.analysis.experiment import runner, short_runs
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from tests.analysis.experiment.single_queue import (
    MEAN_LATENCY_S,
    count_covering_intervals,
    load_single_queue,
)
from tests.analysis.experiments import set_allowances
from tests.helpers import SECOND_PS

BUSY = """netsim: 1
nodes: {node: {count: 3, role: manager, cores: 16}}
networks: {app: {}}
services:
  web: {replicas: 3, networks: [app], ports: ['80:80'], work: {cpu: 1ms}, calls: [{to: db}]}
  db: {networks: [app]}
load: {users: {from: outside, to: 'web:80', rate: 10000/s, connection: {pool: 500}}}
"""


def list_planned_durations_s(overrides: dict[str, str]) -> list[float]:
    runner = Runner()
    base = Experiment(loads(BUSY, overrides=overrides))
    rule = runner.choose_rule(base, None, netsim.Stopping())
    planned = [*filter(None, [runner.shorten(base, rule)])] + [base] * rule.may_shorten
    return [each.build().duration / SECOND_PS for each in planned]


@pytest.mark.parametrize("connection", ["new", "{pool: 500, requests: 100}", "{pool: 9, idle: 1s}"])
def test_busy_scenario_gets_short_runs_with_any_connections(connection: str) -> None:
    assert list_planned_durations_s({"load.users.connection": connection})[0] <= 3


def test_key_that_no_run_reads_leaves_the_runs_short() -> None:
    assumed = {"assumed": "{services.web.work.cpu: {value: 1ms}}"}
    assert list_planned_durations_s(assumed) == list_planned_durations_s({}) == [3, 60]


def test_small_workload_gets_only_the_requests_that_its_threshold_needs() -> None:
    """At 50 req/s, three runs of 7 s have the 1,000 requests that bound a p99."""
    overrides = {
        "load": "{users: {from: outside, to: 'web:80', rate: 10000/s, connection: {pool: 500}}, "
        "admin: {from: outside, to: 'web:80', rate: 50/s, connection: {pool: 5}}}",
        "thresholds": "['*.latency.p99 < 1s']",
    }

    assert list_planned_durations_s(overrides) == [7, 60]


@pytest.mark.parametrize(
    "overrides",
    [
        {"runs": "5"},
        {"precision": "5%"},
        {"load.users.rate": "100/s"},
    ],
    ids=str,
)
def test_scenario_is_never_cut_short(overrides: dict[str, str]) -> None:
    assert list_planned_durations_s(overrides) == []


@pytest.mark.parametrize(
    "overrides",
    [
        {"faults": "[{at: 1s, crash: node-2}]"},
        {"load.users.start": "1s"},
        {"start": "cold"},
        {"thresholds": "['users.failed < 10']"},
        {"thresholds": "['users.latency.max < 1s']"},
        {"duration": "60s"},
    ],
    ids=str,
)
def test_scenario_that_depends_on_time_keeps_its_duration(overrides: dict[str, str]) -> None:
    assert len(list_planned_durations_s(overrides)) == 1


@pytest.mark.parametrize(("size", "warmup_s"), [("1KiB", 1), ("300KiB", 2)])
def test_warm_up_lets_large_congestion_windows_settle(size: str, warmup_s: int) -> None:
    """Each connection is used every 0.6 s, which takes seven eighths of its window."""
    values = {"load.users.connection.pool": "6000", "load.users.response_size": size}

    period = short_runs.choose_first_period(build_model(loads(BUSY, overrides=values)), 1e8)

    assert period.warmup_ps == warmup_s * SECOND_PS


QueueRunner = Callable[[dict[str, str]], netsim.Result]


@pytest.fixture
def run_queue(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> QueueRunner:
    set_allowances(monkeypatch, large_scenario_events=3e5)
    monkeypatch.setattr(runner, "EARLY_PRECISION", 0.9)
    monkeypatch.setattr(short_runs, "EXPENSIVE_EVENTS", 0)
    return lambda values: netsim.run(load_single_queue(tmp_path, values))


@pytest.mark.slow
def test_short_runs_agree_with_queueing_theory(run_queue: QueueRunner) -> None:
    result = run_queue({})

    assert (result.manifest.runs, result.setup.duration_s) == (3, 1)
    assert result.manifest.precision.stopped_by == "decided"
    assert "--runs" not in result.manifest.command.format_for_shell()
    mean = result.workload_metrics["users"].latency_s["mean"]
    assert mean.low < MEAN_LATENCY_S < mean.high


@pytest.mark.full
def test_undecided_threshold_gets_more_and_longer_runs(run_queue: QueueRunner) -> None:
    p99_us = MEAN_LATENCY_S * math.log(100) * 1e6  # The response time of M/M/1 is exponential.

    result = run_queue({"thresholds": f"['users.latency.p99 < {p99_us:.0f}us']"})

    assert result.manifest.runs >= 5
    assert result.setup.duration_s >= 4


@pytest.mark.slow
def test_warm_up_outlasts_slow_requests(run_queue: QueueRunner) -> None:
    """Unlimited workers have no queue, but finish their first request only after 2 s."""
    work = {"services.web.work": "{cpu: 0s, io_wait: 2s, workers: 5000}"}

    result = run_queue(work | {"load.users.rate": "500/s", "load.users.connection.pool": "2000"})

    assert result.status == "pass"
    assert result.workload_metrics["users"].throughput_per_s.value == pytest.approx(500, rel=0.03)


@pytest.mark.slow
def test_written_warm_up_is_kept(run_queue: QueueRunner) -> None:
    assert run_queue({"warmup": "3s"}).setup.warmup_s == 3


@pytest.mark.slow
def test_overload_fails_in_short_runs(run_queue: QueueRunner) -> None:
    result = run_queue({"services.web.work.io_wait": "300us"})

    assert (result.status, result.setup.duration_s) == ("fail", 1)


@pytest.mark.full
def test_intervals_keep_their_coverage_when_runs_stop_early(tmp_path: Path) -> None:
    # At a coverage of 93%, fewer than 50 of 60 cover the answer with a probability of 0.3%.
    covering, stopped_early = count_covering_intervals(tmp_path, range(60))

    assert covering >= 50
    assert stopped_early >= 30
