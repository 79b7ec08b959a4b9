"""When the first run of a large scenario decides its verdict, and which get short runs."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.experiment import short_runs
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.stopping import SHORT
from netsim.analysis.inputs.loading import loads
from netsim.core.stats.intervals import Estimate
from netsim.network.build import build_model
from netsim.results.thresholds.verdict import judge_estimate_against_threshold
from netsim.scenario.thresholds import parse_threshold
from tests.analysis.experiments import set_allowances
from tests.results import made_up

# Two CPUs and 10 ms for each request have room for 200 req/s.
SWARM = """
netsim: 1
duration: 10s
nodes: {node: {role: manager, cores: 2}}
services:
  web: {ports: ["80:80"], work: {cpu: 10ms}}
load:
  users: {from: outside, to: "web:80", rate: 100/s, connection: new, timeout: 1s}
"""
STEADY = """
netsim: 1
nodes: {node: {role: manager, count: 3, cores: 16}}
networks: {app: {}}
services:
  proxy: {software: nginx, networks: [app], ports: ["80:80"], calls: [{to: web, timeout: 60s}]}
  web: {networks: [app], replicas: 9}
load:
  users: {from: outside, to: "proxy:80", rate: 10000/s, connection: {pool: 500}}
"""
SESSIONS = STEADY + "  chat: {from: outside, to: 'proxy:80', sessions: 100, client: socket-io}\n"
# Ten workers with jobs of 10 ms have room for 1,000 jobs/s.
QUEUE = """
netsim: 1
nodes: {node: {role: manager, cores: 8}}
networks: {app: {}}
queues: {jobs: {at: broker}}
services:
  web: {networks: [app], ports: ["80:80"], calls: [{publish: jobs}]}
  broker: {networks: [app]}
  worker: {networks: [app], consume: jobs, work: {io_wait: 10ms, workers: 10}}
load:
  users: {from: outside, to: "web:80", rate: 700/s, connection: {pool: 50}}
"""


def run_as_large(monkeypatch: pytest.MonkeyPatch, overrides: dict[str, str]) -> netsim.Result:
    set_allowances(monkeypatch, large_scenario_events=0)
    return netsim.run(loads(SWARM, overrides=overrides), effort="verdict")


@pytest.mark.slow
def test_one_run_fails_a_load_beyond_the_calculated_capacity(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    result = run_as_large(monkeypatch, {"load.users.rate": "400/s"})
    assert (result.status, result.manifest.runs) == ("fail", 1)


@pytest.mark.slow
def test_failure_that_no_calculation_confirms_gets_three_runs(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    result = run_as_large(monkeypatch, {"thresholds": "['users.latency.p50 < 1ms']"})
    assert (result.status, result.manifest.runs) == ("fail", 3)


@pytest.mark.slow
def test_one_run_never_passes_a_fault(monkeypatch: pytest.MonkeyPatch) -> None:
    values = {
        "services.web.replicas": "2",
        "faults": "[{at: 1s, kill_task: web.1}]",
        "duration": "30s",
    }
    result = run_as_large(monkeypatch, values | {"thresholds": "['users.errors < 50%']"})
    assert result.status == "pass"
    assert result.manifest.runs >= 3


@pytest.mark.slow
@pytest.mark.parametrize(("rps", "passes"), [(700, True), (1020, False)])
def test_short_runs_pass_a_queue_only_if_its_consumers_keep_up(
    monkeypatch: pytest.MonkeyPatch, rps: int, *, passes: bool
) -> None:
    set_allowances(monkeypatch, large_scenario_events=0)
    monkeypatch.setattr(short_runs, "EXPENSIVE_EVENTS", 0)
    scenario = loads(QUEUE, overrides={"load.users.rate": f"{rps}/s"})

    result = netsim.run(scenario, effort="verdict")

    assert (result.status == "pass") == passes
    assert not passes or result.setup.duration_s <= 6


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rate", "threshold", "status", "runs"),
    [
        ("0.5/s", "*.latency.p99 < 1s", "inconclusive", {1}),
        ("0.5/s", "admin.latency.p99 < 5ms", "fail", {3, 5}),
        ("7/s", "*.latency.p99 < 1s", "pass", {3, 5}),
    ],
    ids=["too rare", "beyond its limit", "enough when pooled"],
)
def test_percentile_that_no_run_can_decide_ends_after_the_first(
    monkeypatch: pytest.MonkeyPatch, rate: str, threshold: str, status: str, runs: set[int]
) -> None:
    set_allowances(monkeypatch, large_scenario_events=0)
    text = f"{SWARM}  admin: {{from: outside, to: 'web:80', rate: {rate}}}\n"
    values = {"load.users.rate": "40/s", "thresholds": f"['{threshold}']"}

    result = netsim.run(loads(text, overrides=values), effort="verdict")

    assert result.status == status
    assert result.manifest.runs in runs


@pytest.mark.slow
def test_small_scenario_gets_the_runs_that_a_percentile_needs() -> None:
    values = {"load.users.rate": "2.5/s", "thresholds": "[users.latency.p99 < 1s]"}

    result = netsim.run(loads(SWARM, overrides=values), effort="verdict")

    assert result.status == "pass"
    assert 8 <= result.manifest.runs <= 20


def test_first_short_run_warms_up_until_slow_requests_have_filled_the_system() -> None:
    values = {"services.web.work": "{io_wait: {constant: 2500ms}}", "load.users.rate": "200/s"}

    period = short_runs.choose_first_period(build_model(loads(STEADY, overrides=values)), 1e8)

    assert period.warmup_ps == 3 * made_up.S


def test_sessions_get_short_runs_with_their_whole_warm_up() -> None:
    scenario = loads(SESSIONS)

    period = short_runs.choose_first_period(build_model(scenario), 1e8)

    assert period.duration_ps < scenario.duration / 4
    assert period.warmup_ps == scenario.warmup_ps


def test_sessions_that_a_proxy_closes_as_idle_keep_their_duration() -> None:
    """socket-io pings every 25 s."""
    scenario = loads(SESSIONS, overrides={"services.proxy.calls[0].timeout": "10s"})
    assert short_runs.choose_first_period(build_model(scenario), 1e8) is None


@pytest.mark.parametrize(("latency_s", "runs"), [(0.74, 1), (0.75, 3), (0.99, 3)])
def test_one_run_passes_only_with_a_margin_of_a_quarter(latency_s: float, runs: int) -> None:
    threshold = parse_threshold("users.latency.p99 < 1s", ["users"], [])
    check = judge_estimate_against_threshold(threshold, Estimate(latency_s, 0, latency_s), 1)
    metrics = made_up.make_metrics(made_up.make_busy_run())
    evidence = Evidence(Experiment(metrics.model.scenario), [check], metrics)
    rule = SHORT._replace(early_precision=0.1, trusts_one_pass=True)

    assert rule.count_runs(evidence) == runs


@pytest.mark.parametrize(
    "overrides",
    [
        {"load.users.rate": "{poisson: [[0s, 9000/s], [30s, 10000/s]]}"},
        {"load.chat.start": "20s"},
        {"runs": "7"},
        {"precision": "5%"},
    ],
    ids=str,
)
def test_scenario_that_changes_over_time_or_sets_its_runs_is_not_shortened(
    overrides: dict[str, str],
) -> None:
    assert (
        short_runs.choose_first_period(build_model(loads(SESSIONS, overrides=overrides)), 1e8)
        is None
    )


def test_short_runs_keep_a_written_warm_up_and_need_not_decide_the_matrix() -> None:
    values = {"warmup": "9s", "thresholds": "[failure_matrix.node.errors_for < 9s]"}

    period = short_runs.choose_first_period(build_model(loads(STEADY, overrides=values)), 1e9)

    assert (period.warmup_ps, period.duration_ps < 9 * made_up.S) == (9 * made_up.S, True)
