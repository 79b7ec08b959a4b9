"""The default checks on both sides of their limits, on made-up runs."""

from __future__ import annotations

import math
from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from netsim.core.messages import message
from netsim.network.model.entities import PlacedService
from netsim.network.path.unreachable_tasks import FINDING_UNREACHABLE_TASKS
from netsim.results.finding_effects import settle_effects
from netsim.results.metrics.backlog import BacklogGrowth, measure_backlog_growth
from netsim.results.metrics.connection_limits import find_exhausted_limit
from netsim.results.metrics.periods import Period
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.records.accounts import Account
from netsim.results.records.run_record import (
    OUTAGE_CONTINUES,
    OUTAGE_IS_PERMANENT,
    EndpointRecord,
    QueueRecord,
    RecoveryOutcome,
    RunRecord,
    TaskRecord,
    WorkloadRecord,
)
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.place import Place
from netsim.results.schema.thresholds import CheckKind, Status, ThresholdResult
from netsim.results.thresholds import work_kinds
from netsim.results.thresholds.accounts import is_error_burst, judge_backlog, judge_no_fault_errors
from netsim.results.thresholds.evaluate import evaluate_thresholds
from netsim.results.thresholds.implicit import evaluate_implicit_thresholds
from netsim.results.thresholds.judge import select_reported
from netsim.results.thresholds.lost_data import judge_data
from netsim.results.thresholds.policies import flag_approximated_policies
from netsim.results.thresholds.recovery import judge_recovery
from netsim.results.thresholds.saturation import judge_capacity, judge_cpu_credits
from netsim.results.thresholds.verdict import build_condition_verdict
from netsim.scenario.findings import make_finding
from netsim.scenario.measurement_fit import FINDING_CONTRADICTS_MEASUREMENT
from tests.results.made_up import (
    T3,
    USERS,
    S,
    Sent,
    add_finding,
    make_account,
    make_busy_run,
    make_cause,
    make_event,
    make_metrics,
    make_model,
    make_outage,
    make_requests,
    make_resource,
    make_run,
    make_sessions,
    make_steady_requests,
    near,
)

SECONDS = np.arange(101)
WHOLE_RUN = Period(0, 100 * S)
CRASH = "[{at: 20s, crash: node-2}]"
MAIL = Place("queue", "mail")
BACKGROUND = {
    "queues": "{mail: {at: broker}}",
    "services": "{web: {ports: ['80:80'], calls: [{publish: mail}, {to: api, wait: false}]},"
    " api: {}, broker: {}, worker: {consume: mail, work: {io_wait: 50ms, workers: 99}}}",
}
CLOSED_LOOP = "{users: {from: outside, to: 'web:80', users: 10, think_time: 1s}}"


def list_unmet(*runs: RunRecord, **sections: str) -> dict[str, str]:
    checks = evaluate_implicit_thresholds(make_metrics(*runs, **sections))
    return {each.metric: each.status for each in checks if each.status != "pass"}


def pile_up(per_s: float) -> Account:
    """Return 200 arrivals a second, some of which stay waiting."""
    return make_account(200 * SECONDS, 0, per_s * SECONDS, per_s * SECONDS)


def crash(users: WorkloadRecord, recovered_s: int = 10, **fields: Any) -> RunRecord:
    return make_run(users, failovers=[make_event(20, recovered_s)], **fields)


def make_check(kind: CheckKind, status: Status, **fields: Any) -> ThresholdResult:
    text = message("implicit.capacity")
    return build_condition_verdict(
        kind, kind, text, None if status == "pass" else text, status, **fields
    )


def test_backlog_growth_is_certain_beyond_three_times_the_drift() -> None:
    """10,000 arrivals and departures drift by sqrt(20,000), which is 1.414%."""

    def measure(*per_s: float) -> BacklogGrowth:
        return measure_backlog_growth([*map(pile_up, per_s)], WHOLE_RUN, math.inf)

    assert measure(8) == near((0.04, 0.0141421, False))
    assert measure(9) == near((0.045, 0.0141421, True))
    assert measure(60, 60, 0) == near((0.2, 0.01, False))


def test_backlog_that_drains_or_is_due_later_does_not_count() -> None:
    def measure(in_progress: Any, usual_s: float, *, waits: bool) -> float:
        account = make_account(200 * SECONDS, 0, in_progress, in_progress * waits)
        return measure_backlog_growth([account], WHOLE_RUN, usual_s * S).fraction

    def peak(height: int) -> Any:
        return np.interp(SECONDS, (50, 75, 100), (0, height, 1000))

    assert [measure(peak(x), 1, waits=True) for x in (1141, 1142)] == near([0.1, 0])
    assert measure(1000 - 10 * SECONDS, 1, waits=True) == 0
    # Of 2,000 in progress at the end, those that arrived within the usual time are no backlog.
    assert [measure(20 * SECONDS, x, waits=False) for x in (1, 8, 10)] == near([0.1, 0.04, 0])


def test_arrivals_in_batches_allow_more_drift() -> None:
    """Steps of 0 and 600 have second differences of 1,200, so the variance is 8 * 1200**2 / 6."""
    account = make_account(600 * (np.arange(17) // 2))

    growth = measure_backlog_growth([account], Period(0, 16 * S), math.inf)

    assert growth.limit == near(math.sqrt(2 * 1_920_000) / 2400)


@pytest.mark.slow
def test_backlog_fails_only_if_it_is_certain_and_the_swarm_has_settled() -> None:
    def judge_growth(per_s: float) -> tuple[Any, ...]:
        (check,) = judge_backlog(
            USERS, make_metrics(make_busy_run(accounts={USERS: pile_up(per_s)}))
        )
        return check.status, check.margin, check.reason and check.reason.params["growth"]

    late = make_account(200 * SECONDS, waiting=50 * np.maximum(0, SECONDS - 20))
    recovering = crash(make_steady_requests(), 75, accounts={USERS: late})

    assert judge_growth(2) == ("pass", near(1 - 0.01 / 0.01414214), None)
    assert judge_growth(4) == ("inconclusive", near(0.01414214 / 0.02 - 1), near(0.02))
    assert judge_growth(9)[0] == "fail"
    assert list_unmet(recovering, faults=CRASH) == {"users.sustained": "inconclusive"}
    assert judge_backlog(USERS, make_metrics(make_busy_run())) == []


def test_work_in_progress_is_usual_if_the_first_requests_took_as_long() -> None:
    users = make_requests(Sent(0, 1, latency_s=11), Sent(1, 100))
    account = make_account(200 * SECONDS, in_progress=20 * SECONDS)
    web = Place("service", "web")

    def judge_at(place: Place, utilization: float) -> str:
        link = make_resource("node-1/eth0.tx", "nic_tx", utilization)
        return judge_backlog(place, make_metrics(make_run(users, link, accounts={place: account})))[
            0
        ].status

    assert [judge_at(USERS, 0.97), judge_at(USERS, 0.98), judge_at(web, 0.98)] == [
        "pass",
        "fail",
        "pass",
    ]


def test_one_percent_of_errors_fails_unless_a_threshold_allows_it() -> None:
    failing = make_run(make_outage(0, 100, share=0.01))

    assert list_unmet(make_run(make_outage(0, 99, share=0.01))) == {}
    assert list_unmet(failing) == {"users.errors": "fail"}
    assert list_unmet(failing, thresholds="[users.latency.p50 < 1s]") == {"users.errors": "fail"}
    assert list_unmet(failing, thresholds="[users.errors < 5%]") == {}
    assert list_unmet(failing, thresholds="[]") == {}
    assert list_unmet(make_run(make_requests())) == {"users.errors": "inconclusive"}
    assert list_unmet(make_run(make_requests()), faults=CRASH) == {}


def test_errors_and_a_certain_backlog_are_both_reported() -> None:
    def list_with(per_s: int, **sections: str) -> list[str]:
        return list(
            list_unmet(
                make_run(make_outage(0, 100, 0.5), accounts={USERS: pile_up(per_s)}), **sections
            )
        )

    assert list_with(9) == ["users.errors", "users.sustained"]
    assert (
        list_with(4)
        == list_with(9, faults=CRASH)
        == list_with(9, load=CLOSED_LOOP)
        == ["users.errors"]
    )


@pytest.mark.slow
def test_only_errors_before_the_first_event_count_and_one_burst_does_not_decide() -> None:
    clean = crash(make_outage(20, 30))
    burst = crash(make_outage(18, 30))

    (check, *_) = evaluate_implicit_thresholds(make_metrics(burst, faults=CRASH))

    assert (check.status, check.value, check.place) == ("fail", 0.1, USERS)
    assert check.implicit.params["has_events"]
    assert list_unmet(clean, faults=CRASH) == {}
    assert list_unmet(clean, clean, burst, faults=CRASH) == {"users.errors": "inconclusive"}
    assert list_unmet(clean, burst, burst, faults=CRASH) == {"users.errors": "fail"}
    assert [is_error_burst([None, x, 1]) for x in (0.009, 0.01)] == [True, False]


@pytest.mark.slow
def test_errors_that_outlast_the_recovery_fail_once_that_is_clear() -> None:
    def judge_runs(*runs: RunRecord) -> str | None:
        metrics = make_metrics(*runs, faults=CRASH)
        check = judge_recovery(USERS, metrics, metrics.failovers)
        return check and check.status

    clean = crash(make_outage(20, 30))
    partial_outage = make_outage(20, 100, share=0.2)
    burst = crash(make_outage(90, 100, share=0.2))
    permanent = RecoveryOutcome(Outcome.DEGRADED, make_cause("permanent_fault"))

    assert judge_runs(clean) == "pass"
    assert [judge_runs(crash(partial_outage, x)) for x in (70, 71)] == ["fail", "inconclusive"]
    assert judge_runs(crash(make_outage(20, 94, share=0.2))) == "inconclusive"
    assert judge_runs(crash(partial_outage, outcomes=[RecoveryOutcome(None)])) == "inconclusive"
    assert [judge_runs(burst, clean), judge_runs(burst, clean, clean)] == ["fail", "inconclusive"]
    assert judge_runs(crash(partial_outage), clean, clean) == "fail"
    assert judge_runs(crash(partial_outage, outcomes=[permanent])) is None


def test_failed_recovery_names_its_event_and_error_rate() -> None:
    metrics = make_metrics(crash(make_outage(20, 100, share=0.2)), faults=CRASH)

    (check,) = (each for each in evaluate_implicit_thresholds(metrics) if each.status != "pass")

    assert (check.metric, check.implicit.code) == ("users.recovers", "implicit.recovers")
    assert check.reason.params == {"event": "crash node-2", "error_rate": 0.2, "is_final": True}


def test_queues_and_asynchronous_calls_must_keep_up_and_succeed() -> None:
    calls = Place("async_call", "api", "web")

    def list_at(place: Place, account: Account) -> dict[str, str]:
        return list_unmet(make_busy_run(accounts={place: account}), **BACKGROUND)

    assert list_at(MAIL, pile_up(9)) == {"queues.mail.sustained": "fail"}
    assert list_at(Place("service", "api"), pile_up(9)) == {"services.api.sustained": "fail"}
    assert list_at(calls, make_account(200 * SECONDS, 2 * SECONDS)) == {
        "calls.web.api.errors": "fail"
    }
    assert list_at(calls, make_account(201 * SECONDS, 2 * SECONDS)) == {}
    assert list_at(MAIL, make_account(200 * SECONDS, 99 * np.minimum(SECONDS, 50))) == {}
    assert list_at(MAIL, make_account(200 * SECONDS, 100 * np.minimum(SECONDS, 51))) == {
        "queues.mail.errors": "fail"
    }


def test_calls_that_still_fail_while_the_swarm_recovers_are_inconclusive() -> None:
    account = make_account(200 * SECONDS, 100 * np.maximum(0, SECONDS - 20))
    run = crash(
        make_steady_requests(),
        accounts={Place("async_call", "api", "web"): account},
        outcomes=[RecoveryOutcome(None)],
    )

    assert list_unmet(run, faults=CRASH, **BACKGROUND) == {"calls.web.api.recovers": "inconclusive"}


def test_over_one_percent_of_the_sessions_must_not_be_down_before_an_event_or_at_the_end() -> None:
    load = "{chat: {from: outside, to: 'web:80', sessions: 100}}"

    def judge_sessions(count: int, lost_s: int, back_s: float, *, has_crash: bool = True) -> Any:
        sessions = {"chat": make_sessions(*[(lost_s, lost_s, back_s)] * count)}
        run = make_run(sessions=sessions, failovers=[make_event(20)] * has_crash)
        return list_unmet(run, load=load, faults=CRASH * has_crash).get("sessions.chat.connected")

    assert [judge_sessions(1, 10, 30), judge_sessions(2, 10, 20)] == [None, "fail"]
    assert [judge_sessions(2, 10, 19), judge_sessions(2, 20, 30)] == [None, None]
    assert judge_sessions(2, 20, OUTAGE_CONTINUES) == "inconclusive"
    assert judge_sessions(2, 20, OUTAGE_IS_PERMANENT) == "fail"
    assert judge_sessions(2, 20, OUTAGE_CONTINUES, has_crash=False) == "fail"


@pytest.mark.parametrize(
    ("gap_s", "last_gap", "status"),
    [
        (0.1, None, "fail"),
        (0.02, None, None),
        (0.02, (0.01, OUTAGE_CONTINUES), None),
        (0.02, (0.03, OUTAGE_CONTINUES), "fail"),
        (0.02, (0.01, OUTAGE_IS_PERMANENT), "fail"),
    ],
)
def test_sessions_that_keep_reconnecting_count_by_their_time_and_not_by_one_instant(
    gap_s: float, last_gap: tuple[float, int] | None, status: str | None
) -> None:
    end_s = make_run().duration_ps // 10**12
    gaps = [(at_s, at_s, at_s + gap_s) for at_s in range(1, end_s, 5)] * 10
    if last_gap:
        age_s, back = last_gap
        gaps.append((end_s - age_s, end_s - age_s, back))
    run = make_run(sessions={"chat": make_sessions(*gaps, count=10)})

    unmet = list_unmet(run, load="{chat: {from: outside, to: 'web:80', sessions: 10}}")

    assert unmet.get("sessions.chat.connected") == status


def test_unhealthy_tasks_fail_only_without_events() -> None:
    task = TaskRecord(1, 0, None, 0, unhealthy_count=1)
    run = make_busy_run(endpoints={"web": EndpointRecord(0, {}, {"web.1": task})})

    assert list_unmet(run) == {"healthy": "fail"}
    assert list_unmet(run, faults=CRASH) == {}


def test_rollout_must_complete_unless_the_scenario_cancels_it() -> None:
    def list_statuses(outcome: RecoveryOutcome, *later: Any) -> list[str]:
        events = [make_event(20, kind="scale", target="web"), *later]
        run = make_busy_run(failovers=events, outcomes=[outcome])
        checks = evaluate_implicit_thresholds(
            make_metrics(run, operations="[{at: 20s, scale: {web: 3}}]")
        )
        return [each.status for each in checks if each.metric == "services.web.scaled"]

    cause = make_cause("no_image")
    done = RecoveryOutcome(Outcome.RECOVERS, cause)

    assert list_statuses(done) == ["pass"]
    assert list_statuses(RecoveryOutcome(Outcome.STUCK, cause)) == ["fail"]
    assert list_statuses(RecoveryOutcome(Outcome.DEGRADED, cause, is_rolled_back=True)) == ["fail"]
    assert list_statuses(RecoveryOutcome(None, None, frozenset({"replaced_s"}))) == ["inconclusive"]
    assert list_statuses(done, make_event(21, kind="scale", target="web")) == []


@pytest.mark.slow
def test_ports_that_a_run_is_too_short_to_use_up_fail_it_and_are_its_bottleneck() -> None:
    """Each connection holds one of 28,232 ports for 60 s."""

    def measure(rps: int, utilization: float = 0) -> RunMetrics:
        return make_metrics(
            make_busy_run(make_resource("node-1/eth0.tx", "nic_tx", utilization)),
            services="{web: {ports: ['80:80'], calls: [{to: api, connection: new}]}, api: {}}",
            load=(
                f"{{users: {{from: outside, to: 'web:80', rate: {rps}/s,"
                f" connection: {{pool: 50}}}}}}"
            ),
        )

    def list_limits(rps: int) -> list[str]:
        return [x.metric for x in evaluate_implicit_thresholds(measure(rps)) if x.kind == "limit"]

    limit = measure(200).tightest_limit
    exceeded = find_exhausted_limit(measure(600).model)

    assert (list_limits(200), list_limits(600)) == ([], ["limits.client-ports"])
    assert limit.resource == "web -> api/ephemeral_ports"
    assert (limit.utilization.value, limit.headroom.value) == pytest.approx(
        (0.425, 1.353), rel=0.02
    )
    assert (exceeded.utilization.value, exceeded.headroom.value) == pytest.approx(
        (1, -0.216), abs=0.01
    )
    assert measure(200, 0.45).tightest_limit is None
    assert find_exhausted_limit(measure(200).model) is None


def test_think_time_of_a_closed_loop_includes_the_response_time_for_limits() -> None:
    metrics = make_metrics(make_busy_run(), load=CLOSED_LOOP)
    open_loop = make_metrics(make_busy_run())

    assert metrics.measured_model.scenario.load["users"].think_time.mean == S + S // 1000
    assert open_loop.measured_model is open_loop.model


@pytest.mark.slow
def test_survivors_must_carry_the_load() -> None:
    """Each task serves up to 125 req/s."""
    sections = {
        "faults": CRASH,
        "services": (
            "{web: {replicas: 2, ports: ['80:80'], work: {io_wait: 8ms, cpu: 1us, workers: 1}}}"
        ),
    }
    spec = make_model(**sections).scenario.services["web"]

    def list_with(*nodes: str) -> dict[str, str]:
        run = crash(
            make_steady_requests(),
            final_services={"web": PlacedService(spec, nodes)},
            down_nodes=("node-2",),
        )
        return list_unmet(run, **sections)

    assert list_with("node-1", "node-1") == {}
    assert list_with("node-1") == {"capacity": "fail"}


@pytest.mark.slow
def test_full_resource_is_named_only_under_open_load() -> None:
    def judge_workers(*utilizations: Any, **sections: str) -> list[ThresholdResult]:
        runs = [make_busy_run(make_resource("web.1/workers", "workers", x)) for x in utilizations]
        return judge_capacity(make_metrics(*runs, **sections))

    (full,) = judge_workers(0.98)
    (wide,) = judge_workers(0.7, 0.8, 0.9)
    (two,) = judge_workers(0.39, 0.59)

    assert (full.place, full.resource) == (Place("service", "web"), "web.1/workers")
    assert full.reason is not None
    assert wide.reason is None
    assert (wide.low, wide.high) == near((0.8 - 0.1 * T3, 0.8 + 0.1 * T3))
    assert (two.status, two.low, two.high, two.margin) == ("pass", 0.39, 0.59, near(0.5))
    assert judge_workers(1, load=CLOSED_LOOP) == []
    # The times before and after an event count separately, if they last ten seconds.
    early = [1, 0.1, 0.1, 0.1, 0.1]
    assert judge_workers(early, faults=CRASH)[0].reason
    assert judge_workers(early, faults="[{at: 10s, crash: node-2}]")[0].reason
    assert not judge_workers(early, faults="[{at: 9s, crash: node-2}]")[0].reason


def test_margin_of_a_full_resource_is_the_overload_beyond_the_noise() -> None:
    def measure_margin(per_s: float, noise: float) -> float:
        in_progress = 100 + per_s * SECONDS + noise * np.sin(SECONDS / 4)
        account = make_account(200 * SECONDS, in_progress=in_progress)
        full = make_resource("web.1/workers", "workers", 1)
        run = make_busy_run(full, accounts={Place("workload", "users"): account})
        (check,) = judge_capacity(make_metrics(run))
        return check.margin

    # The backlog grows by 1% of the arrivals, of which a queue at its limit explains a third.
    assert measure_margin(2, noise=0) == pytest.approx(-0.0065, abs=0.0005)
    assert measure_margin(1, noise=0) < 0
    assert measure_margin(1, noise=60) == 0


def test_full_service_is_not_named_if_its_only_caller_prefers_another() -> None:
    def is_full(other: float) -> bool:
        busy = [make_resource(f"{x}.1/workers", "workers", y) for x, y in (("a", 1), ("b", other))]
        call = "{to: [a, b], discovery: once, algorithm: least-connections}"
        services = f"{{web: {{ports: ['80:80'], calls: [{call}]}}, a: {{}}, b: {{}}}}"
        return (
            judge_capacity(make_metrics(make_busy_run(*busy), services=services))[0].reason
            is not None
        )

    assert [is_full(0.5), is_full(0.99)] == [False, True]


def test_cpu_credits_must_last() -> None:
    def judge_cpu(*utilizations: float) -> list[tuple[Any, ...]]:
        runs = [make_busy_run(make_resource("node-2/cpu0", "cpu", x)) for x in utilizations]
        metrics = make_metrics(*runs, nodes="{node: {role: manager, count: 2, cpu_baseline: 20%}}")
        return [
            (x.status, x.margin, x.reason and x.reason.code) for x in judge_cpu_credits(metrics)
        ]

    assert judge_cpu(0) == []
    assert judge_cpu(0.2) == [("pass", 0, None)]
    assert judge_cpu(0.25) == [("fail", near(-0.2), "overload.cpu_credits")]
    assert judge_cpu(0.05, 0.25) == [("inconclusive", near(0.25), "implicit.near_cpu_baseline")]


def test_approximated_policy_matters_if_one_backend_could_not_take_all_the_load() -> None:
    def flag(utilization: float, replicas: int = 2, **sections: str) -> list[tuple[str, str]]:
        call = "{to: tasks.api, discovery: once, approximates: ip_hash}"
        services = f"{{web: {{ports: ['80:80'], calls: [{call}]}}, api: {{replicas: {replicas}}}}}"
        busy = [make_resource(f"api.{n}/workers", "workers", utilization) for n in (1, 2)]
        metrics = make_metrics(make_busy_run(*busy), services=services, **sections)
        checks = flag_approximated_policies(metrics, [make_check("errors", "fail")])
        return [(each.kind, each.status) for each in checks]

    failed = ("errors", "fail")
    flagged = ("policy", "inconclusive")
    assert flag(0.44) == flag(1, replicas=1) == [failed]
    assert flag(0.45) == flag(0, faults=CRASH) == [failed, flagged]
    assert flag(0, faults="[{at: 5s, degrade_task: api.1, errors: 50%}]") == [
        ("errors", "inconclusive"),
        flagged,
    ]


def test_secondary_checks_are_listed_only_if_they_make_the_verdict_worse() -> None:
    def select(*checks: ThresholdResult) -> list[str]:
        return [each.kind for each in select_reported(checks)]

    own = make_check("latency", "pass").model_copy(update={"implicit": None})
    matrix = own.model_copy(update={"kind": "availability"})
    passed = make_check("errors", "pass")
    doubt = make_check("errors", "inconclusive")
    backlogs = [
        make_check("backlog", "inconclusive", place=x) for x in (Place("service", "web"), MAIL)
    ]

    assert select(passed, make_check("capacity", "pass")) == ["errors"]
    assert [select(own, passed), select(matrix, passed)] == [
        ["latency"],
        ["availability", "errors"],
    ]
    assert select(own, doubt, make_check("capacity", "inconclusive")) == ["latency", "errors"]
    assert select(doubt, make_check("health", "fail")) == ["errors", "health"]
    assert [select(doubt, each) for each in backlogs] == [["errors"], ["errors", "backlog"]]


@pytest.mark.slow
def test_burst_of_failed_jobs_is_excused_only_before_an_event() -> None:
    def judge_runs(since_s: int) -> str:
        burst = 1000 * (since_s <= SECONDS)
        runs = [
            crash(
                make_steady_requests(),
                accounts={MAIL: make_account(200 * SECONDS, x)},
                queues={MAIL.name: QueueRecord()},
            )
            for x in (0, 0, burst)
        ]
        return judge_no_fault_errors(MAIL, make_metrics(*runs, faults=CRASH))[0].status

    assert [judge_runs(20), judge_runs(21), judge_runs(100)] == ["inconclusive", "pass", "fail"]


def test_background_work_that_recovers_gets_no_verdict_on_its_recovery() -> None:
    run = crash(
        make_steady_requests(),
        accounts={Place("async_call", "api", "web"): make_account(200 * SECONDS)},
    )

    checks = evaluate_implicit_thresholds(make_metrics(run, faults=CRASH, **BACKGROUND))

    assert [each.metric for each in checks if each.is_at("async_call")] == [
        "calls.web.api.sustained",
        "calls.web.api.errors",
    ]


def test_ports_that_suffice_only_with_all_nodes_count_against_the_crash() -> None:
    """The ports of one task are enough for 470 connections a second."""

    def measure(rps: int) -> RunMetrics:
        sections = {
            "services": (
                "{web: {replicas: 2, ports: ['80:80'], calls: [{to: api, connection: new}]},"
                " api: {}}"
            ),
            "load": (
                f"{{users: {{from: outside, to: 'web:80', rate: {rps}/s,"
                f" connection: {{pool: 50}}}}}}"
            ),
            "faults": CRASH,
        }
        specs = make_model(**sections).scenario.services
        final = {name: PlacedService(spec, ("node-1",)) for name, spec in specs.items()}
        run = make_busy_run(
            failovers=[make_event(20, nodes=("node-2",))],
            final_services=final,
            down_nodes=("node-2",),
        )
        return make_metrics(run, **sections)

    metrics = measure(600)

    assert metrics.tightest_limit.headroom.value == pytest.approx(470 / 600 - 1, abs=0.01)
    assert metrics.failovers[0].outcome == "degraded"
    assert "limits.client-ports" in [each.metric for each in evaluate_implicit_thresholds(metrics)]
    assert measure(400).limit_exhausted_by_events is measure(1000).limit_exhausted_by_events is None


@pytest.mark.slow
def test_part_of_a_run_has_no_utilization_interval() -> None:
    runs = [
        make_busy_run(
            make_resource("web.1/workers", "workers", x, servers=4), failovers=[make_event(20)]
        )
        for x in (0.7, 0.8, 0.9)
    ]

    (check,) = judge_capacity(make_metrics(*runs, faults=CRASH))

    assert (check.status, check.low, check.high) == ("pass", near(0.8), near(0.8))


def test_users_who_do_not_wait_for_their_calls_can_overload_the_callee() -> None:
    """The users send 200 req/s."""

    def list_with(io_wait: str) -> dict[str, str]:
        api = f"{{work: {{io_wait: {io_wait}, cpu: 1us, workers: 1}}}}"
        services = f"{{web: {{ports: ['80:80'], calls: [{{to: api, wait: false}}]}}, api: {api}}}"
        return list_unmet(make_busy_run(), make_busy_run(), services=services, load=CLOSED_LOOP)

    assert [list_with("4ms"), list_with("6ms")] == [{}, {"capacity": "fail"}]


def test_only_gaps_in_the_model_are_caveats() -> None:
    checks = [make_check(kind, "inconclusive") for kind in ("policy", "calibration", "capacity")]

    assert [each.is_model_caveat for each in checks] == [True, True, False]


def test_errors_after_a_recovery_follow_a_limit_that_the_scenario_sets() -> None:
    seconds_late = np.maximum(0, SECONDS - 20)
    run = crash(
        make_steady_requests(), accounts={USERS: make_account(200 * SECONDS, 3 * seconds_late)}
    )

    assert list_unmet(run, faults=CRASH) == {"users.errors": "fail"}
    assert list_unmet(run, faults=CRASH, thresholds="[users.errors < 5%]") == {}


def test_rollout_is_not_blamed_for_other_events() -> None:
    events = [
        make_event(20, kind="scale", target="web"),
        make_event(30, kind="kill_task", target="web"),
    ]
    outcomes = [
        RecoveryOutcome(Outcome.RECOVERS),
        RecoveryOutcome(Outcome.FEWER_REPLICAS, make_cause("no_image")),
    ]

    assert (
        list_unmet(
            make_busy_run(failovers=events, outcomes=outcomes),
            operations="[{at: 20s, scale: {web: 3}}]",
        )
        == {}
    )


def test_nodes_without_a_baseline_need_no_cpu_credits() -> None:
    assert not list(
        judge_cpu_credits(make_metrics(make_busy_run(make_resource("node-1/cpu0", "cpu", 1))))
    )


@pytest.mark.parametrize(
    ("code", "fields", "unmet"),
    [
        ("loopback-only", {"subjects": ("web",)}, {"serves": "fail"}),
        ("loopback-only", {"subjects": ("idle",)}, {}),
        ("loopback-store", {"subjects": ("web",)}, {"findings": "inconclusive"}),
        ("loopback-store", {"subjects": ("idle",)}, {}),
        ("build-without-image", {"subjects": ("idle",)}, {"deploys": "fail"}),
        (
            "upstream-never-called",
            {"proxy_without_calls": "web"},
            {"services.web.upstreams": "inconclusive"},
        ),
        ("upstream-never-called", {"verdict_effect": "none"}, {}),
        ("cpu.limit", {}, {"limits.cpu.limit": "fail"}),
        (FINDING_UNREACHABLE_TASKS, {}, {"reachable": "fail"}),
        (FINDING_CONTRADICTS_MEASUREMENT, {}, {"measured": "inconclusive"}),
    ],
)
def test_finding_on_the_request_path_prevents_a_pass(
    code: str, fields: dict[str, object], unmet: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    finding = make_finding(code, ("stack.yml", 1), message("implicit.no_calls"))
    findings = [finding.model_copy(update=fields)]
    monkeypatch.setattr(
        "netsim.results.thresholds.implicit.collect_findings",
        lambda model, *_: settle_effects(model, findings),
    )

    assert list_unmet(make_busy_run(), services="{web: {ports: ['80:80']}, idle: {}}") == unmet


REPLACED_WEB = {
    "serving_tasks": {"web": [(-1, 1), (20, 0), (25, 1)]},
    "endpoints": {
        "web": EndpointRecord(0, {}, dict.fromkeys(["web.1", "web.2"], TaskRecord(0, 0, None, 0)))
    },
}


@pytest.mark.parametrize(
    ("storage", "node", "statuses"),
    [("local", "node-1", []), ("local", "node-2", ["fail"]), ("none", "node-2", [])],
)
def test_store_must_not_move(storage: str, node: str, statuses: list[str]) -> None:
    sections = {
        "services": f"{{web: {{ports: ['80:80'], storage: {storage}}}}}",
        "operations": "[{at: 20s, update: {web: {image: next}}}]",
    }
    spec = make_model(**sections).scenario.services["web"]
    run = make_busy_run(final_services={"web": PlacedService(spec, (node,))}, **REPLACED_WEB)

    checks = list(judge_data(make_metrics(run, **sections)))

    assert [each.status for each in checks] == statuses


@pytest.mark.parametrize(("utilization", "is_open"), [(0.44, False), (0.46, True)])
def test_proxy_with_slots_for_half_of_the_tasks_may_hide_an_overload(
    utilization: float, *, is_open: bool
) -> None:
    call = "{to: tasks.api, discovery: 5s, max_backends: 2}"
    services = f"{{web: {{ports: ['80:80'], calls: [{call}]}}, api: {{replicas: 4}}}}"
    run = make_busy_run(make_resource("api.1/workers", "workers", utilization))

    checks = evaluate_implicit_thresholds(make_metrics(run, services=services))

    assert [x.status for x in checks if x.kind == "upstreams"] == ["inconclusive"] * is_open


def test_guessed_cpu_time_that_may_hide_an_overload_prevents_a_pass() -> None:
    """At 9 ms, the 20,000 requests need 180 s of the one CPU that the task may use for 100 s."""
    task = TaskRecord(20_000, 20 * S, 1, 0)
    run = make_busy_run(endpoints={"web": EndpointRecord(0, {}, {"web.1": task})})

    def list_for(measured: str) -> dict[str, str]:
        return list_unmet(
            run,
            load=f"{{users: {{from: outside, to: 'web:80', rate: 200/s, measured: {measured}}}}}",
            assumed="{services.web.work.cpu: {value: 1ms, range: [1ms, 9ms]}}",
            services="{web: {ports: ['80:80'], work: {cpu: 1ms}, resources: {limits: {cpus: 1}}}}",
        )

    assert list_for("{rate: 100/s}") == {"headroom": "inconclusive"}
    assert list_for("{rate: 100/s, capacity: 200/s}") == {}


def test_error_limit_of_another_workload_does_not_replace_the_default() -> None:
    each = "{from: outside, to: 'web:80', rate: 200/s}"
    failing = make_outage(0, 100, 0.05)
    run = make_run(failing, workloads={"users": failing, "staff": failing})

    unmet = list_unmet(
        run, load=f"{{users: {each}, staff: {each}}}", thresholds="[staff.errors < 9%]"
    )

    assert [(name.partition(".")[0], status) for name, status in unmet.items()] == [
        ("users", "fail")
    ]


def test_cpu_credits_are_judged_for_each_group_by_its_own_nodes() -> None:
    nodes = "{node: {role: manager, cores: 1, cpu_baseline: 20%}, big: {cores: 1}}"
    busy = (make_resource(f"{x}-1/cpu0", "cpu", y) for x, y in (("node", 0.1), ("big", 0.9)))

    (check,) = judge_cpu_credits(make_metrics(make_busy_run(*busy), nodes=nodes))

    assert (check.status, check.resource, check.margin) == ("pass", "node-1/cpu", near(0.5))


def test_threshold_on_the_bottleneck_includes_the_ports() -> None:
    """200 connections a second hold 12,000 of 28,232 ports."""
    metrics = make_metrics(
        make_busy_run(make_resource("node-1/eth0.tx", "nic_tx", 0.1)),
        services="{web: {ports: ['80:80'], calls: [{to: api, connection: new}]}, api: {}}",
        thresholds="[bottleneck.utilization < 30%]",
    )

    (check,) = evaluate_thresholds(metrics.model.scenario, metrics)

    assert check.value == pytest.approx(0.425, rel=0.02)


def test_initial_tasks_need_not_carry_the_load_if_they_will_be_scaled() -> None:
    """The task serves up to 125 of the 200 req/s."""

    def list_with(web: str = "", **sections: str) -> list[str]:
        work = "work: {io_wait: 8ms, cpu: 1us, workers: 1}"
        services = f"{{web: {{ports: ['80:80'], {work}, {web}}}}}"
        metrics = make_metrics(make_busy_run(), services=services, **sections)
        return [each.resource for each in judge_capacity(metrics) if each.status == "fail"]

    assert list_with() == list_with(operations="[{at: 10s, scale: {web: 3}}]") == ["web.1/workers"]
    assert list_with(operations="[{at: 9s, scale: {web: 3}}]") == []
    assert list_with("autoscale: {min: 1, max: 3, target: {requests: 90/s}}") == []


def test_users_may_fill_the_service_that_they_wait_for_but_not_its_background_callee() -> None:
    def judge_full(name: str) -> list[str]:
        services = "{web: {ports: ['80:80'], calls: [{to: api, wait: false}]}, api: {}}"
        run = make_busy_run(make_resource(f"{name}.1/workers", "workers", 1))
        checks = judge_capacity(make_metrics(run, services=services, load=CLOSED_LOOP))
        return [each.resource for each in checks if each.reason]

    assert [judge_full("web"), judge_full("api")] == [[], ["api.1/workers"]]


def test_saturated_pool_of_a_workload_is_blamed_on_it() -> None:
    (check,) = judge_capacity(make_metrics(make_busy_run(make_resource("users/pool", "pool", 1))))

    assert (check.reason.code, check.place) == ("implicit.saturated", USERS)


def test_approximated_policy_matters_for_unequal_backends() -> None:
    def list_kinds(cpu: str, **sections: str) -> list[str]:
        call = "{to: [a, b], discovery: once, approximates: ip_hash}"
        backends = f"a: {{work: {{cpu: 1ms}}}}, b: {{work: {{cpu: {cpu}}}}}"
        services = f"{{web: {{ports: ['80:80'], calls: [{call}]}}, {backends}}}"
        metrics = make_metrics(make_busy_run(), services=services, **sections)
        return [each.kind for each in flag_approximated_policies(metrics, [])]

    assert [list_kinds("1ms"), list_kinds("2ms")] == [[], ["policy"]]
    assert list_kinds("2ms", thresholds="[]") == []


def test_each_rollout_is_judged_by_its_own_events() -> None:
    events = [make_event(20, kind="scale", target=name) for name in ("web", "api")]
    stuck = RecoveryOutcome(Outcome.STUCK, make_cause("no_image"))
    run = make_busy_run(failovers=events, outcomes=[RecoveryOutcome(Outcome.RECOVERS), stuck])

    unmet = list_unmet(
        run,
        services="{web: {ports: ['80:80']}, api: {}}",
        operations="[{at: 20s, scale: {web: 3, api: 2}}]",
    )

    assert unmet == {"services.api.scaled": "fail"}


def test_store_loses_its_data_if_it_moves_in_any_run_but_not_if_it_only_grows() -> None:
    sections = {"services": "{web: {ports: ['80:80'], storage: local}}", "faults": CRASH}
    spec = make_model(**sections).scenario.services["web"]

    def is_lost(*placements: tuple[str, ...]) -> bool:
        runs = [make_busy_run(final_services={"web": PlacedService(spec, x)}) for x in placements]
        return any(judge_data(make_metrics(*runs, **sections)))

    assert is_lost(("node-1",), ("node-2",))
    assert not is_lost(("node-1", "node-2"))
    assert not is_lost(())


def test_update_empties_a_store_without_a_volume() -> None:
    metrics = make_metrics(
        make_busy_run(**REPLACED_WEB),
        services="{web: {ports: ['80:80'], storage: local}}",
        operations="[{at: 20s, update: {web: {image: next}}}]",
    )
    model = add_finding(metrics.model, "no-data-volume", "web")

    (check,) = judge_data(replace(metrics, model=model))

    assert (check.metric, check.status) == ("services.web.data", "fail")


def test_transfers_need_not_end_and_those_in_progress_are_no_errors() -> None:
    """Before the crash, one of 200 transfers fails, and the others go on."""
    load = "{users: {from: outside, to: 'web:80', bulk: 1GB}}"
    transfers = make_requests(Sent(0, 1, 199, latency_s=50), Sent(1, 2, 1, "refused"))

    assert list_unmet(make_run(make_requests()), load=load) == {}
    assert list_unmet(crash(transfers), load=load, faults=CRASH) == {}


def test_sessions_may_still_recover_only_if_the_swarm_has_from_every_event() -> None:
    run = make_run(
        sessions={"chat": make_sessions(*[(20, 20, OUTAGE_CONTINUES)] * 2)},
        failovers=[make_event(20), make_event(40, None, target="node-1")],
        outcomes=[RecoveryOutcome(Outcome.RECOVERS), RecoveryOutcome(Outcome.NO_RECOVERY)],
    )

    unmet = list_unmet(
        run, load="{chat: {from: outside, to: 'web:80', sessions: 100}}", faults=CRASH
    )

    assert unmet == {"sessions.chat.connected": "fail"}


def test_search_keeps_twenty_sessions_that_do_not_stay_open() -> None:
    def find_min_load(count: int, kind: CheckKind = "sessions") -> float:
        model = make_model(load=f"{{chat: {{from: outside, to: 'web:80', sessions: {count}}}}}")
        missed = make_check(kind, "fail", place=Place("session", "chat"))
        return work_kinds.find("session").find_min_load(model.scenario, missed)

    assert [find_min_load(80), find_min_load(10), find_min_load(80, "errors")] == [0.25, 1, 0]


def test_only_queues_and_calls_that_nobody_needs_outlast_their_request() -> None:
    def may_outlast(keys: str) -> bool:
        services = f"{{web: {{ports: ['80:80'], calls: [{{to: api, {keys}}}]}}, api: {{}}}}"
        return work_kinds.may_outlast_requests(make_model(services=services).scenario)

    assert [may_outlast(x) for x in ("", "optional: true", "wait: false")] == [False, True, True]
    assert set(
        work_kinds.find("queue").list_stateful_services(make_model(**BACKGROUND).scenario)
    ) == {"worker", "broker"}
