"""The figures around a search: its bound, interval, range and caveats, on made-up evidence."""

from __future__ import annotations

import math
from dataclasses import replace
from functools import cache
from unittest import mock

import pytest

from netsim.analysis.capacity import interval
from netsim.analysis.capacity.acceptance import accept
from netsim.analysis.capacity.bisection import SearchResult
from netsim.analysis.capacity.bound import LoadBound, compute_load_bound
from netsim.analysis.capacity.caveats import list_capacity_caveats
from netsim.analysis.capacity.cpu_ceilings import list_cpu_ceilings
from netsim.analysis.capacity.explain import (
    explain_failure,
    list_failing_workloads,
    predict_capacity,
)
from netsim.analysis.capacity.interval import estimate_max_load, lower_low_end
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.tester import LoadTester
from netsim.analysis.capacity.trial import Trial
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.stopping import PROBE
from netsim.core.messages import message
from netsim.core.stats.intervals import Estimate
from netsim.scenario.peaks import list_peaks
from tests.analysis.capacity.trials import (
    fail,
    judge,
    make_candidate,
    make_check,
    make_trial,
    make_web,
    send,
)
from tests.results.made_up import USERS, get_ends, make_model, near

#: Ten workers that each hold a request for 10 ms serve five times the load.
WORKERS = "work: {io_wait: 10ms, workers: 10}"
AUTOSCALED = f"{WORKERS}, autoscale: {{target: {{workers: 70%}}, max: 3}}"
SCALING = "[{at: 40s, scale: {web: 3}}]"


@cache
def make_no_fault_trial(keys: str = "") -> Trial:
    return make_trial(make_web(keys))


def limit_conntrack(entries: int) -> dict[str, str]:
    """Return the sections in which new connections need 200/s * 120 s = 24,000 entries."""
    nodes = f"{{node: {{role: manager, sysctls: {{nf_conntrack_max: {entries}}}}}}}"
    return {"nodes": nodes, "load": send("rate: 200/s")}


@pytest.mark.parametrize(
    ("keys", "sections", "factor", "exhausted"),
    [
        (WORKERS, limit_conntrack(48_000), 2, "conntrack"),
        (WORKERS, limit_conntrack(240_000), 5, None),
        (AUTOSCALED, limit_conntrack(2_400_000), 15, None),
        (WORKERS, {"load": send("users: 5, connection: {pool: 5}")}, math.inf, None),
    ],
)
def test_bound_is_the_load_that_fills_a_resource_or_a_table(
    keys: str, sections: dict[str, str], factor: float, exhausted: str | None
) -> None:
    trial = make_trial(make_web(keys, **sections))
    (peak,) = list_peaks(trial.scenario)
    length = mock.Mock(pilot=trial.records[0])
    experiment = Experiment(trial.scenario, event="none", peak=peak, length=length)

    bound = compute_load_bound(Evidence(experiment, [], trial.metrics))

    assert bound.factor == pytest.approx(factor, rel=0.01)
    assert (bound.exhausted and bound.exhausted.cause_code) == exhausted


def estimate(
    passing: float = 2,
    failing: float | None = 2.4,
    crossing: float | None = None,
    kind: str = "latency",
    bound: LoadBound | None = None,
) -> tuple[float | None, ...]:
    trial = make_no_fault_trial()
    evidence = {passing: judge(trial, make_check(0.5))}
    evidence[failing or 9] = judge(trial, make_check(-0.5, kind))
    peaks = [mock.Mock(scaled_share=1)]
    tester = LoadTester(
        mock.Mock(), peaks, mock.Mock(), bound=bound or LoadBound(), evidence=evidence
    )
    bracket = SearchResult("found", passing, failing, crossing)
    found = MaxLoad(estimate_max_load(bracket, tester, 0.01), bracket, peaks, evidence)
    return get_ends(lower_low_end(tester, found).factor if failing else found.factor)


def test_estimate_is_the_crossing_or_else_the_middle_of_the_bracket() -> None:
    assert estimate(crossing=2.05) == (2.05, 2, 2.4)
    assert estimate(failing=8) == (4, 2, 8)


def test_collapse_keeps_the_max_load_below_the_load_that_passed() -> None:
    with mock.patch.object(interval, "find_feedback_period_ps", return_value=10**12):
        assert estimate(failing=8, crossing=2.5, kind="errors") == (1.9, 1.8, 8)


def test_errors_at_a_load_with_few_requests_leave_no_safe_load() -> None:
    assert estimate(0.05, 0.06, 0.058, "errors") == (0.058, 0, 0.06)
    assert estimate(0.05, 0.06, 0.058) == (0.058, 0.05, 0.06)


def test_calculated_bound_stands_in_for_a_failing_load() -> None:
    assert estimate(failing=2.2, bound=LoadBound(2.2, make_candidate("ports"))) == (2.2, 2, 2.2)
    assert estimate(failing=None, bound=LoadBound(5)) == (None, 2, 5)
    assert estimate(failing=None) == (None, 2, None)


def make_max_load(passed: Evidence, low: float = 2) -> MaxLoad:
    bracket = SearchResult("found", 2, 2.4, 2.2)
    return MaxLoad(Estimate(2.2, low, 2.4), bracket, [], {1.0: passed, 2: passed})


@pytest.mark.parametrize(
    ("limit", "noise", "margin_now", "expected", "reason"),
    [
        (9, 0, 0.5, (2.2, 2, 2.4), None),
        (2.2, 0.12, 0.5, (2.2, 1.86, 2.6), "sampling"),
        (2.15, 0, 0.5, (2.1, 2, 2.4), None),
        (2.05, 0, 0.5, (2, 1.86, 2.4), None),
        (1.9, 0, 0.5, (1.9, 1.86, 2.4), "deployment"),
        (1.7, 0, 0.5, (1.7, 1.68, 2.4), "deployment"),
        (0.8, 0, -0.5, (0.8, 0.5, 2.4), "deployment"),
    ],
)
def test_max_load_falls_until_the_verdict_agrees(limit, noise, margin_now, expected, reason):
    """The search has proposed 2.2, from 2 to 2.4. The worst check reaches its limit at `limit`."""
    trial = make_no_fault_trial()

    def iter_verdict(experiment, _):
        margin = 1 - experiment.load_factor / limit
        check = make_check(margin, "errors")
        if abs(margin) < noise:
            check = check.model_copy(
                update={
                    "status": "inconclusive",
                    "reason": message("threshold_reason.limit_in_interval"),
                }
            )
        sample = replace(experiment, draw=None if noise else mock.Mock())
        yield Evidence(sample, [check], trial.metrics)

    base = Experiment(make_web(duration="10s").scenario)
    runner = mock.Mock(iter_verdict=iter_verdict, prepare=lambda x, _: (x, PROBE))
    now = [judge(trial, make_check(margin_now))]

    found = accept(runner, base, make_max_load(now[0]), now)

    assert get_ends(found.factor) == pytest.approx(expected, abs=0.01)
    assert found.low_end_reason == reason


def test_rate_of_users_is_that_of_their_runs_and_no_more_than_the_resources_allow() -> None:
    """At twice their number, they send 200 req/s. One worker serves 230 req/s at most."""
    model = make_web("work: {io_wait: 4348us, workers: 1}", load=send("users: 50, think_time: 1s"))

    rps = make_max_load(judge(make_trial(model), load=2)).compute_rps(load_rps=777)

    assert get_ends(rps) == pytest.approx((220, 200, 230), rel=0.01)


@pytest.mark.parametrize(
    ("keys", "sections", "low", "notes"),
    [
        ("", {}, 2, {}),
        ("", {}, 0, {"rare_failure": {}}),
        ("", {"operations": SCALING}, 2, {"before_scaling": {"service": "web", "replicas": 3}}),
        (AUTOSCALED, {}, 2, {"below_autoscale_max": {"service": "web", "replicas": 1, "max": 3}}),
        (
            "",
            {"load": send("rate: 200/s, measured: {rate: 110/s, p50: 9ms}")},
            2,
            {"extrapolated": {"ratio": near(4)}},
        ),
    ],
)
def test_caveats_of_a_max_load(
    keys: str, sections: dict[str, str], low: float, notes: dict[str, object]
) -> None:
    trial = make_trial(make_web(keys, **sections))

    found = list_capacity_caveats(trial.scenario, make_max_load(judge(trial), low))

    assert {each.code.removeprefix("summary."): each.params for each in found} == notes


def test_overloaded_swarm_is_predicted_to_sustain_what_it_serves() -> None:
    trial = make_trial(make_model(), sent=fail(0.25, "timeout"))

    busy, idle = (
        judge(trial, make_check(-0.5), load=4, candidates=[make_candidate("cpu", utilization)])
        for utilization in (1, 0.5)
    )

    assert (predict_capacity(busy), predict_capacity(idle)) == (near(3), None)


@pytest.mark.parametrize(
    ("connections", "share", "code"),
    [(80, 0.005, "threshold"), (80, 0.02, "errors"), (20, 0.02, "hard_limit")],
)
def test_failure_is_explained_by_its_errors_and_the_limit_behind_them(
    connections: int, share: float, code: str
) -> None:
    db = f"db: {{work: {{connections: {connections}}}}}"
    model = make_web("calls: [{to: db, connection: {pool: 50}}]", db)
    trial = make_trial(model, sent=fail(share, "refused"))
    evidence = judge(trial, make_check(-0.5, place=USERS))

    assert explain_failure(evidence).code == f"overload.{code}"
    assert list_failing_workloads(evidence) == ["users"]
    assert list_failing_workloads(judge(trial, make_check(-0.5))) == []


def test_cpu_ceiling_is_the_lower_of_the_limit_and_the_threads() -> None:
    limit = "resources: {limits: {cpus: 2.5}}"
    model = make_web(
        f"replicas: 2, {limit}, work: {{threads: 4}}, calls: [{{to: api}}, {{to: free}}]",
        f"api: {{replicas: 3, {limit}, work: {{threads: 1}}}}, free: {{}}, unused: {{{limit}}}",
    )

    found = list_cpu_ceilings(model.scenario)

    assert [(x.service, x.kind, x.cpus) for x in found] == [
        ("api", "threads", 3),
        ("web", "cpu_limit", 5),
    ]
