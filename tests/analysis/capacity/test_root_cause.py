"""The choice of the bottleneck among its candidates, and what a summary says about it."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import cache
from unittest import mock

import pytest

from netsim.analysis.answer import capacity_summary
from netsim.analysis.capacity import root_cause
from netsim.analysis.capacity.bisection import SearchResult
from netsim.analysis.capacity.bottlenecks.base import BottleneckCandidate
from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.root_cause import RootCause
from netsim.analysis.capacity.trial import Trial, get_trial
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.core.stats.intervals import Estimate
from netsim.results.records.accounts import ConnectionUsage
from netsim.results.schema.place import Place
from netsim.results.schema.summary import Summary
from tests.analysis.capacity.trials import (
    STEADY,
    connect,
    fail,
    judge,
    make_candidate,
    make_check,
    make_endpoints,
    make_task,
    make_trial,
    make_web,
    send,
    use_cpus,
    use_workers,
)
from tests.results.made_up import USERS, Sent, make_model, near

Used = dict[str, float]


@cache
def make_busy_trial() -> Trial:
    """Return a swarm whose CPUs get a demand of 75%, and whose workers get one of 150%."""
    return make_trial(make_web("replicas: 2, work: {cpu: 15ms, workers: 1}"))


def list_candidates(used: Used) -> list[BottleneckCandidate]:
    return [make_candidate(code, utilization) for code, utilization in used.items()]


class Relievable(Runner):
    """Fails with a margin of -0.5, unless `margins` has one for the limits that are relieved."""

    def __init__(self, used: Used, margins: dict[str, float]) -> None:
        super().__init__()
        self.candidates = list_candidates(used)
        self.margins = margins

    def decide(self, experiment: Experiment, rule: object = None) -> Evidence:
        relieved = "+".join(sorted(path[0] for each in experiment.changes for path in each.values))
        return self.judge(experiment.load_factor, self.margins.get(relieved, -0.5))

    def judge(self, load: float, margin: float, kind: str = "latency") -> Evidence:
        check = make_check(margin, kind, place=USERS)
        return judge(make_busy_trial(), check, load=load, candidates=self.candidates)

    def find_max_load(self, factor: float = 2, kind: str = "latency") -> MaxLoad:
        passing, failing = 0.9 * factor, 1.25 * factor
        loads = (1.0, passing, failing)
        evidence = {x: self.judge(x, 0.5 if x < factor else -0.5, kind) for x in loads}
        bracket = SearchResult("found", passing, failing, factor)
        peaks = [evidence[1.0].experiment]
        return MaxLoad(Estimate(factor, passing, failing), bracket, peaks, evidence)


@pytest.mark.parametrize(
    ("used", "sent", "ranked"),
    [
        # A full pool usually waits for the hardware, which therefore comes first.
        ({"workers": 1, "cpu": 0.99, "link": 0.8}, STEADY, ["cpu", "workers"]),
        ({"workers": 1, "timeout": 0.5, "cpu": 0.9}, STEADY, ["workers", "timeout", "cpu"]),
        ({"cpu": 0.99, "encryption": 0.5}, STEADY, ["encryption", "cpu"]),
        # With all requests, the link would be full too.
        (
            {"workers": 1, "threads": 0.44, "link": 0.6},
            fail(0.5, "reset"),
            ["workers", "link", "threads"],
        ),
    ],
)
def test_candidates_are_tested_from_the_most_likely(
    used: Used, sent: tuple[Sent, ...], ranked: list[str]
) -> None:
    trial = make_trial(make_model(), sent=sent)
    trial.bottleneck_candidates = list_candidates(used)

    assert [x.cause_code for x in root_cause.rank_bottleneck_candidates(trial)] == ranked


def test_throttled_limit_is_tested_although_it_has_room_but_an_estimate_is_not() -> None:
    trial = make_trial(make_model())
    table = make_candidate("conntrack", 0.9, is_utilization_analytical_estimate=True)
    cpu, limit = make_candidate("cpu", 0.6), make_candidate("cpu_limit", 0.2, is_throttling=True)
    trial.bottleneck_candidates = [table, make_candidate("backlog", 0.1), cpu, limit]

    assert root_cause.rank_bottleneck_candidates(trial)[1:] == [limit, cpu]
    assert trial.busiest_resource is cpu


@pytest.mark.parametrize(
    ("margins", "code", "is_sufficient"),
    [
        ({"cpu": 0.2, "workers": 0.6}, "cpu", True),  # A clear pass ends the search.
        ({"cpu": 0.05, "workers": 0.6}, "workers", True),
        ({"cpu": -0.4, "workers": -0.2}, "workers", False),
        ({"cpu": -0.47}, None, None),
    ],
)
def test_cause_of_a_failure_is_the_limit_whose_relief_helps_most(
    margins: dict[str, float], code: str | None, *, is_sufficient: bool | None
) -> None:
    runner = Relievable({"workers": 1, "cpu": 0.99}, margins)

    cause = root_cause.find_cause_of_failure(runner, runner.judge(1, -0.5))

    found = (cause.bottleneck.cause_code, cause.is_sufficient) if cause else (None, None)
    assert found == (code, is_sufficient)


def test_costly_packets_are_blamed_before_the_cpus_that_they_fill() -> None:
    runner = Relievable({"cpu": 0.99, "encryption": 0.5}, {"encryption": -0.2, "cpu": 0.6})

    cause = root_cause.find_cause_of_failure(runner, runner.judge(1, -0.5))

    assert cause.bottleneck.cause_code == "encryption"


@pytest.mark.parametrize(
    ("margins", "kind", "codes"),
    [
        ({"link": 0.5}, "latency", ["link"]),
        ({"cpu+link": 0.5, "cpu+link+workers": 0.5}, "latency", ["cpu", "link"]),
        ({}, "capacity", ["cpu", "link"]),  # Nothing helps, but this hardware is saturated.
        ({}, "latency", []),
    ],
)
def test_equally_busy_limits_are_one_bottleneck_if_none_suffices_alone(
    margins: dict[str, float], kind: str, codes: list[str]
) -> None:
    runner = Relievable({"cpu": 1, "link": 0.99, "workers": 0.95, "memory": 0.5}, margins)

    cause = root_cause.find_root_cause(runner, runner.find_max_load(kind=kind))

    limits = cause.bottleneck.list_limits() if cause else []
    assert [each.cause_code for each in limits] == codes


def test_timeout_is_not_blamed_for_a_load_that_overloads_the_workers() -> None:
    runner = Relievable({"workers": 1}, {"timeout": 0.5, "workers": 0.5})
    found = runner.find_max_load(0.6)
    timeout = RootCause(make_candidate("timeout"))

    with mock.patch.object(root_cause, "_find_limiting_resource", return_value=timeout):
        assert root_cause.find_root_cause(runner, found).bottleneck.cause_code == "workers"


@pytest.mark.parametrize(("threshold", "code"), [("cpu < 50%", "cpu"), ("nic_tx < 50%", "link")])
def test_threshold_on_a_node_names_its_own_resource(threshold: str, code: str) -> None:
    text = f"nodes.node-2.{threshold}"
    trial = make_trial(make_model(thresholds=f"[{text}]"))
    candidates = [make_candidate(x, owner=y) for y in ("other", "node") for x in ("cpu", "link")]
    missed, met = (judge(trial, make_check(x, text=text), candidates=candidates) for x in (-1, 1))

    assert root_cause.list_watched_candidates(missed) == [make_candidate(code, owner="node")]
    assert root_cause.list_watched_candidates(met) == []


@pytest.mark.parametrize(
    ("kind", "resource"), [("latency", "node-1/cpu"), ("capacity", "mail.1/workers")]
)
def test_latency_is_not_blamed_on_a_service_for_which_no_request_waits(
    kind: str, resource: str
) -> None:
    trial = make_trial(
        make_web("calls: [{to: mail, wait: false}]", "mail: {}", nodes="{node: {role: manager}}"),
        *use_cpus("node-1", 0.6),
        use_workers("web.1", 200, 65),
        use_workers("mail.1", 200, 95),
    )
    evidence = judge(trial, make_check(-0.5, kind, place=USERS))

    assert root_cause.find_resource_behind_worst_check(evidence) == resource


def summarize(runner: Runner, found: MaxLoad) -> tuple[Summary, Sequence[str]]:
    with mock.patch.object(capacity_summary, "rank_limits", return_value=()):
        bottlenecks = capacity_summary.find_bottlenecks(runner, found)
        limit = capacity_summary.explain_max_load(runner, found, bottlenecks, Summary(load_rps=200))
    return limit.summary, [each.cause_code for each in limit.suspects]


@pytest.mark.parametrize(
    ("factor", "margins", "status", "causes"),
    [
        (1.45, {"memory": 0.5}, "ok", []),
        (1.4, {"memory": 0.5}, "near_capacity", []),  # The load is above 70% of the maximum.
        (0.9, {"memory": 0.5}, "overloaded", ["memory"]),
        (0.9, {}, "failing", []),
    ],
)
def test_status_of_the_load_follows_from_the_max_load_and_its_cause(
    factor: float, margins: dict[str, float], status: str, causes: list[str]
) -> None:
    runner = Relievable({"memory": 0.8}, margins)

    summary, _ = summarize(runner, runner.find_max_load(factor))

    assert (summary.load_status, [each.code for each in summary.causes]) == (status, causes)
    assert (summary.capacity.rps.value, summary.capacity.limit_place) == (near(200 * factor), USERS)
    assert summary.capacity.utilization == (0.8 if margins else None)


@pytest.mark.parametrize(("factor", "is_suspect"), [(1.2, False), (0.9, True)])
def test_pool_of_the_load_generator_is_enlarged_only_if_users_wait_for_it_now(
    factor: float, *, is_suspect: bool
) -> None:
    runner = Relievable({}, {"client_pool": 0.5})
    runner.candidates = [make_candidate("client_pool", 1, "users", is_on_load_generator=True)]

    _, suspects = summarize(runner, runner.find_max_load(factor))

    assert ("client_pool" in suspects) == is_suspect


def test_table_that_fills_after_minutes_overloads_a_load_that_passes() -> None:
    runner = Relievable({"cpu": 0.3}, {})
    found = replace(
        runner.find_max_load(),
        factor=Estimate(0.8, 0.7, 0.8),
        exhausted=make_candidate("conntrack", 1.25),
        is_costly=True,
    )

    summary, suspects = summarize(runner, found)

    assert (summary.load_status, suspects) == ("overloaded", ["conntrack"])
    assert (summary.overload_reason.code, summary.capacity.limit) == (
        "overload.after_minutes",
        None,
    )


@pytest.mark.parametrize(("measured", "offered"), [(0.95, 1.5), (0.85, 0.85)])
def test_busy_resource_shows_the_demand_that_exceeds_it(measured: float, offered: float) -> None:
    found = make_busy_trial().estimate_offered_utilization(make_candidate("workers", measured))

    assert found == pytest.approx(offered, rel=0.01)


@pytest.mark.parametrize(
    ("limit", "needed"),
    [
        (make_candidate("memory", 0.9), 0.9),
        (make_candidate("workers", 0.9), 1.5),
        (make_candidate("client_pool", 1, demand=3), 3),
        (make_candidate("timeout", 0.5), 1),
    ],
)
def test_limit_must_grow_until_its_demand_is_70_percent_of_the_allowed_utilization(
    limit: BottleneckCandidate, needed: float
) -> None:
    diagnosis = Diagnosis.of_bottleneck(make_busy_trial(), limit, max_utilization=0.8)

    assert diagnosis.scale == pytest.approx(needed / 0.8 / 0.7, rel=0.01)


def test_limits_at_nodes_of_one_group_are_the_same() -> None:
    trial = make_busy_trial()
    first, second, link, web, db = (
        Diagnosis(trial.scenario, code, where, trial)
        for code, where in (
            ("cpu", "node-1"),
            ("cpu", "node-2"),
            ("link", "node-1"),
            ("workers", "web"),
            ("workers", "db"),
        )
    )

    assert [first.is_same_limit(x) for x in (second, link)] == [True, False]
    assert [web.is_same_limit(x) for x in (web, db)] == [True, False]


@pytest.mark.parametrize(("factor", "is_uneven"), [(2, True), (3, False)])
def test_balancing_is_the_cause_if_it_fills_one_task_while_the_mean_is_low(
    factor: float, *, is_uneven: bool
) -> None:
    """Evenly loaded, the workers are 20% busy. At three times the load, that exceeds 55%."""
    trial = make_trial(
        make_web("replicas: 2, work: {io_wait: 20ms, workers: 10}", load=send("rate: 200/s")),
        connections=connect(),
        endpoints=make_endpoints(web=[make_task(9000), make_task(1000)]),
    )
    runner = Relievable({"workers": 1}, {"workers": 0.5})
    found = runner.find_max_load(factor)
    for load, evidence in found.evidence.items():
        found.evidence[load] = replace(evidence, metrics=trial.metrics)
        get_trial(found.evidence[load]).bottleneck_candidates = runner.candidates

    cause = root_cause.find_root_cause(runner, found)

    assert cause.to_cause().code == ("imbalance" if is_uneven else "workers")
    assert not is_uneven or cause.imbalance.even_factor == pytest.approx(5, rel=0.01)


@pytest.mark.parametrize(
    ("requests", "factor", "kind", "is_uneven"),
    [
        ((4400, 1900, 1900, 1800), 1.5, "latency", False),  # The busiest task is 53% busy.
        ((4400, 1900, 1900, 1800), 2.7, "latency", True),  # Here, it is 95% busy.
        ((7000, 1000, 1000, 1000), 1.1, "latency", True),  # 62%, but most requests meet that.
        ((4400, 1900, 1900, 1800), 1.5, "errors", True),
    ],
)
def test_mild_imbalance_does_not_explain_a_latency_that_fails_while_all_tasks_have_room(
    requests: tuple[int, ...], factor: float, kind: str, *, is_uneven: bool
) -> None:
    """Evenly loaded, the workers are 20% busy at the current load."""
    trial = make_trial(
        make_web("replicas: 4, work: {io_wait: 20ms, workers: 5}", load=send("rate: 200/s")),
        connections=connect(),
        endpoints=make_endpoints(web=list(map(make_task, requests))),
    )
    runner = Relievable({"workers": 1}, {"workers": 0.5})
    found = runner.find_max_load(factor, kind)
    for load, evidence in found.evidence.items():
        found.evidence[load] = replace(evidence, metrics=trial.metrics)
        get_trial(found.evidence[load]).bottleneck_candidates = runner.candidates

    cause = root_cause.find_root_cause(runner, found)

    assert cause.to_cause().code == ("imbalance" if is_uneven else "workers")


@cache
def make_uneven_shop() -> Trial:
    """Return a trial in which one task of db gets most of the calls, which are large."""
    model = make_web(
        "calls: [{to: db, response_size: 1MB}, {to: ads}]", "db: {replicas: 2}, ads: {}"
    )
    call = Place.of_call(model.graph.calls_by_caller["web"][0])
    connections = connect() | {call: ConnectionUsage("db", "vip", 20_000, 4, {})}
    endpoints = make_endpoints(db=[make_task(9000), make_task(1000)])
    return make_trial(model, connections=connections, endpoints=endpoints)


@pytest.mark.parametrize(
    ("limit", "services", "callees", "uneven"),
    [
        (make_candidate("workers"), ["web"], ["web"], None),
        (make_candidate("cpu", owner="node", top_service="db"), ["db"], ["db"], "db"),
        (make_candidate("link", owner="node", node="node-1"), ["db"], ["db"], "db"),
        (make_candidate("slow_start", services=["db", "ads"]), ["db", "ads"], ["ads", "db"], None),
        (make_candidate("client_pool"), ["web"], ["ads", "db"], "db"),
        (make_candidate("dns", calls=[("services", "web", "calls", 1)]), ["web"], ["ads"], None),
    ],
)
def test_diagnosis_names_the_services_and_calls_that_a_limit_concerns(
    limit: BottleneckCandidate, services: list[str], callees: list[str], uneven: str | None
) -> None:
    diagnosis = Diagnosis.of_bottleneck(make_uneven_shop(), limit)

    imbalance = diagnosis.find_imbalance()
    assert list(diagnosis.services) == services
    assert sorted(each.to.name for each in diagnosis.calls.values()) == callees
    assert (imbalance and imbalance.where) == uneven


def test_overload_that_gets_tasks_killed_is_blamed_instead_of_their_health_check() -> None:
    endpoints = make_endpoints(web=[make_task(unhealthy_count=1)])
    trial = make_trial(make_busy_trial().model, endpoints=endpoints)
    trial.bottleneck_candidates = list_candidates({"health_check": 0.9, "cpu": 0.8, "workers": 0.3})

    assert [x.cause_code for x in root_cause.rank_bottleneck_candidates(trial)] == ["workers"]


@pytest.mark.parametrize(("size", "first"), [(50, "cpu_limit"), (1, "client_pool")])
def test_pool_of_a_workload_is_tested_first_only_if_it_is_too_small(size: int, first: str) -> None:
    users = f"{{from: outside, to: 'web:80', rate: 900/s, connection: {{pool: {size}}}}}"
    trial = make_trial(make_model(load=f"{{users: {users}}}"))
    limit = make_candidate("cpu_limit", 0.8, is_throttling=True)
    trial.bottleneck_candidates = [make_candidate("client_pool", 1.0, "users"), limit]

    assert root_cause.rank_bottleneck_candidates(trial)[0].cause_code == first


def test_undecided_threshold_on_the_utilization_names_the_busiest_resource() -> None:
    candidates = [make_candidate("cpu", 0.84, "batch"), make_candidate("cpu_limit", 0.56)]
    check = make_check(-0.05, "utilization", status="inconclusive")
    missed = judge(make_trial(make_model()), check, candidates=candidates)
    search = mock.Mock(exhausted=None, lowest_failure=None, sustained=2, evidence={2.1: missed})
    search.bracket.limiting_check = check.text

    cause = root_cause.find_root_cause(mock.Mock(), search)

    assert cause.bottleneck == candidates[0]
