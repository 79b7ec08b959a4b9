"""Whether clients have recovered from an event, and what it cost them."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import Any

import numpy as np
import pytest

from netsim.core.cause import CauseCode
from netsim.core.messages import message
from netsim.core.stats.intervals import Estimate
from netsim.results.impact.harm import Harm
from netsim.results.impact.jobs import (
    explain_job_interruptions,
    summarize_fault_impact_on_jobs,
)
from netsim.results.impact.meters import measure_harms
from netsim.results.impact.outcome import (
    Circumstances,
    ClientImpact,
    Ending,
    classify,
    downgrade_for_limit,
    is_missed,
    measure_client_impact,
)
from netsim.results.impact.recovery import (
    ClientProblem,
    ServicePeriod,
    get_fault_and_next_fault_times_ps,
    get_observation_end_ps,
    get_recovery,
    get_swarm_recovery_time_ps,
    is_backlog_unaffected,
)
from netsim.results.impact.sessions import (
    SessionDisconnections,
    explain_session_disconnections,
    measure_session_disconnections,
    summarize_fault_impact_on_sessions,
)
from netsim.results.records.run_record import (
    OUTAGE_CONTINUES,
    OUTAGE_IS_PERMANENT,
    JobInterruption,
    QueueRecord,
    RecoveryOutcome,
    RunRecord,
    WorkloadRecord,
)
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.place import Place
from netsim.results.schema.resources import Bottleneck
from netsim.results.schema.thresholds import CheckKind, Status
from netsim.results.thresholds.verdict import build_condition_verdict
from tests.results.made_up import (
    USERS,
    S,
    Sent,
    make_account,
    make_cause,
    make_event,
    make_failure,
    make_outage,
    make_requests,
    make_run,
    make_sessions,
    make_steady_requests,
    near,
)

SECONDS = np.arange(101)
MAIL = Place("queue", "mail")
CALLS = Place("async_call", "api", "web")
CHAT = Place("session", "chat")


def crash(users: WorkloadRecord | None, recovered_s: float = 10, **fields: Any) -> RunRecord:
    """Return a run with a crash at 20 s."""
    return make_run(users, **{"failovers": [make_event(20, recovered_s)]} | fields)


def measure(run: RunRecord) -> Harm:
    return measure_harms(run, 0)[USERS]


def find_problem(users: WorkloadRecord, settled_s: int = 30, **fields: Any) -> Any:
    return get_recovery(crash(users, **fields), USERS).find_problem(settled_s * S, 100 * S)


def test_event_is_observed_until_the_next_later_one() -> None:
    run = make_run(failovers=[make_event(20, 2.5), make_event(20), make_event(50, None)])

    assert [get_fault_and_next_fault_times_ps(run, n) for n in range(3)] == [
        (20 * S, 50 * S),
        (20 * S, 50 * S),
        (50 * S, None),
    ]
    assert [get_swarm_recovery_time_ps(each) / S for each in run.failovers] == [22.5, 20, 50]
    assert [get_observation_end_ps(run, each) for each in (None, S)] == [100 * S, S]


def test_errors_are_a_problem_from_one_percent_and_three_deviations_above_the_usual() -> None:
    """With 3% usually, 10,000 requests may have 400 +- 20 errors."""
    recovery = get_recovery(
        crash(None, accounts={CALLS: make_account(100 * SECONDS, 3 * SECONDS)}), CALLS
    )

    problem = recovery.compare(ServicePeriod(S, 10_000, 461))

    assert (problem.code, problem.error_rate, problem.persists) == ("unserved", 0.0461, True)
    assert problem.message.params["success_rate"] == near(0.9539)
    assert recovery.compare(ServicePeriod(S, 10_000, 459)) is None
    assert recovery.compare(ServicePeriod(S, 10_000, 401), z_score=0)
    assert recovery.measure_failures(20 * S, None)[0].sum() == pytest.approx(0, abs=1e-9)
    assert not recovery.has_stuck_users(100 * S)


def test_closed_loop_is_degraded_below_85_percent_and_beyond_chance() -> None:
    def compare(rps: float, seconds: float, users: int | None = 10) -> Any:
        recovery = get_recovery(crash(replace(make_steady_requests(), users=users)), USERS)
        return recovery.compare(ServicePeriod(int(seconds * S), rps * seconds, 0))

    assert compare(171, 50) is None
    assert compare(169, 50).code == "low_throughput"
    assert compare(169, 50).message.params["fraction"] == near(0.845)
    assert compare(100, 50, users=None) is None
    # Three deviations of one second are 3 * sqrt(1 / 4000 + 1 / 200) = 21.7%.
    assert compare(157, 1) is None
    assert compare(156, 1).code == "low_throughput"


def test_backlog_exceeds_a_second_of_arrivals_and_twice_the_usual() -> None:
    def is_backlog(rps: int, waiting: int, latency_s: float = 0.001) -> bool:
        recovery = get_recovery(crash(make_requests(Sent(0, 100, latency_s=latency_s))), USERS)
        return bool(recovery.compare(ServicePeriod(10 * S, 10 * rps, 0, waiting)))

    assert [is_backlog(200, 199), is_backlog(200, 201)] == [False, True]
    assert [is_backlog(1, 20), is_backlog(1, 21)] == [False, True]
    # At a latency of 0.5 s, 100 requests are in progress, and a wait of 5 s is tolerated.
    assert [is_backlog(200, 1199, 0.5), is_backlog(200, 1201, 0.5)] == [False, True]


def test_last_ten_seconds_decide_and_their_second_half_says_whether_it_persists() -> None:
    ended = find_problem(make_outage(20, 95))

    assert find_problem(make_outage(20, 90)) is None
    assert (ended.error_rate, ended.persists, ended.is_severe) == (0.5, False, False)
    assert find_problem(make_outage(20, 95.1)).persists
    assert find_problem(make_outage(20, 95.1)).is_severe
    assert find_problem(make_outage(20, 95), settled_s=90) is None
    assert find_problem(make_requests(Sent(0, 20), Sent(20, 60, outcome="refused"))) is None


def test_rare_requests_are_judged_by_the_last_hundred() -> None:
    def find(until_s: int) -> Any:
        failing = [Sent(20, until_s, 1, "refused"), Sent(20, until_s, 4)]
        parts = [Sent(0, 20, 5), *failing, Sent(until_s, 100, 5)]
        return find_problem(make_requests(*parts))

    assert find(80) is None
    assert find(85).error_rate == 0.05


def test_low_error_rate_needs_a_longer_period_to_confirm_it() -> None:
    """1.5% are 30 errors where 33 are allowed in 10 s, but 105 where 95 are in 35 s."""
    assert find_problem(make_outage(20, 100, share=0.015)).error_rate == 0.015
    assert find_problem(make_outage(90, 100, share=0.015)) is None


def test_problem_has_lasted_if_it_was_there_30_s_before_the_end_of_a_minute() -> None:
    def has_lasted(since_s: int, settled_s: int) -> bool:
        recovery = get_recovery(crash(make_outage(since_s, 100)), USERS)
        return recovery.had_problem_earlier(settled_s * S, 100 * S)

    assert [has_lasted(20, 40), has_lasted(20, 41)] == [True, False]
    assert [has_lasted(69, 40), has_lasted(70, 40)] == [True, False]


def test_backlog_persists_while_it_grows_and_names_what_holds_it() -> None:
    def find(*waiting: Sent, **fields: Any) -> Any:
        return find_problem(make_requests(Sent(0, 100, 20), *waiting), **fields)

    growing = Sent(90, 100, 100, latency_s=20)
    failure = make_failure("dns", 90, 100, (0, 0, 10, 0))

    assert (find(growing).code, find(growing).persists, find(growing).cause) == (
        "backlog",
        True,
        None,
    )
    assert not find(Sent(55, 60, 100, latency_s=50)).persists
    cause = find(growing, failures=[failure]).cause
    assert (cause.code, cause.message.params["count"]) == ("dns", 1000)


def test_messages_are_a_backlog_beyond_five_seconds_of_arrivals() -> None:
    def find(published: int, depth: int, until_s: int = 100, waiting: int = 0) -> Any:
        queue = QueueRecord(published=published, depth_at_end_of_run=depth)
        account = make_account(10 * SECONDS, waiting=waiting)
        run = crash(None, accounts={MAIL: account}, queues={"mail": queue})
        return get_recovery(run, MAIL).find_problem(30 * S, until_s * S)

    assert [find(1000, 50), find(100, 20), find(1000, 51, until_s=99)] == [None] * 3
    assert find(1000, 51).cause.where == "mail"
    assert find(100, 21).code == "backlog"
    assert find(1000, 51, waiting=51) is None  # It was there before.


def test_earlier_backlog_is_unaffected_unless_arrivals_rise_or_departures_fall() -> None:
    def is_unaffected(depth: int, arrived: int, left: int, event_s: int = 1) -> bool:
        """800 arrive in the first second, with a drift of 40. The other counts are for 4 s."""
        started = np.interp(range(6), (0, 1, 5), (10, 810, 810 + arrived))
        held = np.interp(range(6), (0, 1, 5), (10, 10 + depth, 10 + depth + arrived - left))
        return is_backlog_unaffected(make_account(started, 0, held), event_s * S, 0)

    assert [is_unaffected(120, 3200, 2720), is_unaffected(121, 3200, 2716)] == [False, True]
    # Three deviations are 6 * sqrt(both counts): 398 for the arrivals, and 311 for the departures.
    assert [is_unaffected(200, 3590, 2400), is_unaffected(200, 3605, 2400)] == [True, False]
    assert [is_unaffected(200, 3200, 2095), is_unaffected(200, 3200, 2085)] == [True, False]
    assert [is_unaffected(200, 3200, 2400, event_s) for event_s in (0, 5)] == [False, False]


def test_harm_of_an_outage_that_ends() -> None:
    run = crash(
        make_outage(20, 32, share=0.5), failures=[make_failure("dns", 20, 32, (10, 0, 0, 0))]
    )

    harm = measure(run)

    assert harm._replace(losses=(), slow_periods_ps=(), rate_per_s=0) == Harm(
        1200, 12, [(20 * S, 32 * S)], None, 0
    )
    assert [each.total for each in harm.losses] == [1200]
    assert not harm.is_ongoing


def test_requests_in_flight_belong_to_the_event_that_hits_them() -> None:
    """A request is slow after 2 s, so the failures from 18 s to 48 s belong to the first event."""
    users = make_requests(Sent(0, 100, latency_s=0.2), Sent(18, 50, 10, "refused"))
    run = crash(users, failovers=[make_event(20), make_event(50)])

    assert [measure_harms(run, index)[USERS].failed for index in (0, 1)] == [300, 20]


def test_outage_just_before_the_next_event_is_not_counted() -> None:
    def measure_outage_s(since_s: float) -> float:
        users = make_requests(Sent(0, 100, latency_s=0.2), Sent(since_s, 60, 100, "refused"))
        return measure(crash(users, failovers=[make_event(20), make_event(50)])).outage_s

    assert [measure_outage_s(48), measure_outage_s(47.9)] == [0, 2.1]


def test_problem_is_final_if_it_is_severe_for_a_minute() -> None:
    def is_final(share: float, recovered_s: float, code: str = "cpu") -> bool:
        failure = make_failure(code, 20, 100, (round(20 * share), 0, 0, 0))
        harm = measure(crash(make_outage(20, 100, share), recovered_s, failures=[failure]))
        assert (harm.is_ongoing, harm.final_error_rate) == (True, share)
        assert harm.problem.cause.code == code
        return harm.problem.is_final

    assert [is_final(0.55, 20), is_final(0.55, 21), is_final(0.5, 20)] == [True, False, False]
    assert is_final(0.1, 20, "dead_connection")
    assert [is_final(1, each, "no_entry_node") for each in (70, 71)] == [True, False]


def test_user_who_is_stuck_since_the_event_makes_the_problem_final() -> None:
    def is_final(at_s: int) -> bool:
        users = make_requests(Sent(0, 100), Sent(at_s, at_s + 1, 1, "hung"), users=10)
        return measure(crash(users)).problem.is_final

    assert [is_final(29), is_final(30)] == [True, False]


def test_last_cause_is_taken_from_the_second_half() -> None:
    def find(until_s: int) -> Any:
        run = crash(make_outage(20, 100), failures=[make_failure("dns", 20, until_s)])
        return measure(run).problem.cause

    assert find(64) is None
    assert find(66).code == "dns"


def test_end_of_the_run_decides_if_the_next_event_follows_within_ten_seconds() -> None:
    def is_ongoing(next_s: int, until_s: int, recovered_s: int = 0) -> bool:
        events = [make_event(20, 10), make_event(next_s, recovered_s)]
        return measure(crash(make_outage(20, until_s), failovers=events)).is_ongoing

    assert [is_ongoing(39, 50), is_ongoing(40, 50), is_ongoing(39, 100)] == [False, True, True]
    assert is_ongoing(39, 50, recovered_s=61)


def test_delay_counts_from_two_seconds_beyond_a_slow_request() -> None:
    def measure_delay_s(latency_s: float, rps: int = 20) -> float:
        users = make_requests(
            Sent(0, 100, 20, latency_s=0.1), Sent(25, 26, rps, latency_s=latency_s)
        )
        return measure(crash(users)).delay_s

    assert [measure_delay_s(2.9), measure_delay_s(3)] == [0, 3]
    assert measure_delay_s(5, rps=1) == 0


def test_asynchronous_calls_fail_or_hang_beyond_the_usual() -> None:
    def count(**totals: Any) -> float:
        run = crash(None, accounts={CALLS: make_account(10 * SECONDS + 30, **totals)})
        return measure_harms(run, 0)[CALLS].failed

    lost = 10 * np.clip(SECONDS - 20, 0, 10)
    assert count(failed=lost) == 100
    assert count(in_progress=30 + lost) == 70  # Twice the usual 30 may be in progress.


def test_disconnections_of_a_period() -> None:
    outages = [(19, 19, 25), (20, 22, 30), (40, -1, 45), (49, 50, OUTAGE_CONTINUES)]
    outages += [(45, -1, OUTAGE_IS_PERMANENT), (50, 50, 51), (-5, -1, 3), (48, 48, 100)]
    attempts = {199: 1, 200: 2, 499: 3, 500: 4}
    run = make_run(
        sessions={"chat": make_sessions(*outages, attempts_by_bucket=attempts, stopped_count=1)}
    )

    found = measure_session_disconnections(run, "chat", 20 * S, 50 * S)
    whole = measure_session_disconnections(run, "chat")

    assert found == (
        "chat",
        [10, 5, 51, 55, 52],
        [2, 5, 1, 55, 0],
        {200: 2, 499: 3},
        100 * S,
        2,
        1,
        True,
        100,
    )
    assert (whole.lengths_s[6], whole.unnoticed_s[6], whole.attempts_by_bucket) == (3, 0, attempts)


def test_sessions_fail_if_over_one_percent_stay_disconnected() -> None:
    def measure_sessions(*ends: float) -> Harm:
        sessions = make_sessions(*((21, 22, end) for end in ends))
        return measure_harms(crash(None, sessions={"chat": sessions}), 0)[CHAT]

    lasting = measure_sessions(OUTAGE_CONTINUES, OUTAGE_IS_PERMANENT)

    assert measure_sessions() == Harm(outages_ps=[], final_error_rate=0)
    assert measure_sessions(25, 30) == Harm(0, 9, [(20 * S, 30 * S)], None, 0)
    assert measure_sessions(OUTAGE_CONTINUES) == Harm(1, 79, [(20 * S, 100 * S)], None, 0.01)
    assert (lasting.problem.error_rate, lasting.problem.is_final) == (0.02, False)
    assert measure_sessions(OUTAGE_IS_PERMANENT, OUTAGE_IS_PERMANENT).problem.is_final


def test_sessions_are_explained_by_their_worst_problem() -> None:
    def explain(**fields: Any) -> Any:
        no_fault = SessionDisconnections(
            "chat", [1], [], {}, 0, 0, 0, has_stopped=False, session_count=100
        )
        return explain_session_disconnections(no_fault._replace(**fields))

    assert explain(permanent=1, has_stopped=True).code == "sessions_closed"
    assert explain(permanent=1).message.params["delay_s"] is None
    assert explain(unnoticed_s=[10, 30]).code == "dead_sessions"
    assert explain(unnoticed_s=[23.4]).message.params["delay_s"] == 23
    assert explain(ongoing=2).code == "sessions_down"
    assert explain(attempts_by_bucket={0: 500, 9: 500}).code == "reconnect_storm"
    assert explain(attempts_by_bucket={0: 999, 10: 999}) is None
    assert explain(unnoticed_s=[19.9], ongoing=1, has_stopped=True) is None


def test_impact_on_sessions_is_a_mean_over_runs() -> None:
    no_fault = SessionDisconnections(
        "chat", [], [], {}, 0, 0, 0, has_stopped=False, session_count=100
    )
    short = no_fault._replace(lengths_s=[1, 2], attempts_by_bucket={3: 10}, ongoing=2)
    long = no_fault._replace(workload="feed", lengths_s=[9], attempts_by_bucket={3: 4}, ongoing=3)

    impact = summarize_fault_impact_on_sessions([[short, long], [no_fault]])

    assert impact.model_dump(exclude={"cause"}) == {
        "disconnections": 1.5,
        "mean_disconnected_s": 4,
        "max_disconnected_s": 4.5,
        "peak_reconnects_per_s": 7,
        "still_disconnected": 2.5,
    }
    assert impact.cause.where == "feed"
    assert summarize_fault_impact_on_sessions([[no_fault]]) is None


def test_jobs_are_explained_if_they_are_lost_or_wait_for_over_a_minute() -> None:
    job = partial(JobInterruption, at_ps=0, queue="mail", service="worker")

    def explain(*jobs: JobInterruption) -> Any:
        cause = explain_job_interruptions(jobs)
        return cause and (cause.code, cause.message.params.get("delay_s"))

    assert [explain(), explain(job(delay_ps=60 * S))] == [None, None]
    assert explain(job(), job(delay_ps=61 * S)) == ("slow_redelivery", 61)
    assert explain(job(delay_ps=123 * S, is_broker=True)) == ("stalled_consumer", 120)
    assert explain(job(delay_ps=99 * S), job(lost=1)) == ("jobs_lost", None)
    assert explain(job(lost=1), job(delay_ps=None)) == ("slow_redelivery", None)


def test_impact_on_jobs_is_a_mean_over_runs() -> None:
    job = partial(JobInterruption, at_ps=0, queue="mail", service="worker")
    first = [
        job(redelivered=2, delay_ps=8 * S),
        job(redelivered=1, delay_ps=S),
        job(delay_ps=50 * S),
    ]
    runs = [first, [job(redelivered=3, delay_ps=4 * S)], [job(lost=3, is_assumed=True)]]

    impact = summarize_fault_impact_on_jobs(runs)

    assert (impact.lost, impact.redelivered, impact.longest_redelivery_s) == (1, 2, 6)
    assert (impact.is_assumed, impact.cause.code) == (True, "jobs_lost")
    assert summarize_fault_impact_on_jobs(runs[2:]).longest_redelivery_s == 0
    assert summarize_fault_impact_on_jobs([[], []]) is None


@pytest.mark.slow
def test_recovery_lasts_through_outages_less_than_ten_seconds_apart() -> None:
    def measure_recovery_s(second_s: float) -> float | None:
        refused = [Sent(20, 35, outcome="refused"), Sent(second_s, 50, outcome="refused")]
        return measure_client_impact(crash(make_requests(Sent(0, 100), *refused)), 0).recovered_s

    # A later outage counts with its length.
    assert [measure_recovery_s(44.9), measure_recovery_s(45)] == [30, 15 + 5]
    assert measure_client_impact(crash(make_outage(20, 22)), 0).recovered_s == 10


def test_clients_make_the_outcome_of_the_swarm_worse() -> None:
    def judge(share: float, result: Outcome | None, code: str = "") -> tuple[Any, ...]:
        swarm = RecoveryOutcome(result, make_cause(code) if code else None)
        impact = measure_client_impact(crash(make_outage(20, 100, share), outcomes=[swarm]), 0)
        outcome = impact.outcome
        return outcome.result, outcome.cause and outcome.cause.code, bool(outcome.missed_milestones)

    assert judge(1, Outcome.RECOVERS) == ("no_recovery", "unserved", True)
    assert judge(0.1, Outcome.RECOVERS) == ("degraded", "unserved", True)
    assert judge(0.1, Outcome.RECOVERS, "health_check") == ("degraded", "health_check", True)
    assert judge(0.1, Outcome.DEGRADED, "blocked") == ("degraded", "blocked", True)
    assert judge(1, Outcome.DEGRADED, "member_lost") == ("no_recovery", "unserved", True)
    assert judge(1, Outcome.DEGRADED, "permanent_fault") == ("no_recovery", "permanent_fault", True)
    assert judge(0.1, Outcome.DEGRADED, "permanent_fault") == ("degraded", "permanent_fault", False)
    assert judge(1, Outcome.DEGRADED, "no_majority") == ("degraded", "no_majority", False)
    assert judge(1, None) == (None, None, False)


def test_jobs_that_an_event_really_loses_degrade_a_recovery() -> None:
    def judge(at_s: int, result: Outcome | None = Outcome.RECOVERS, **fields: Any) -> Any:
        job = JobInterruption(at_ps=at_s * S, queue="mail", service="worker", lost=1, **fields)
        run = crash(None, job_interruptions=[job], outcomes=[RecoveryOutcome(result)])
        return measure_client_impact(run, 0).outcome.result

    assert [judge(19), judge(20), judge(100)] == ["recovers", "degraded", "recovers"]
    assert [judge(20, is_assumed=True), judge(20, Outcome.STUCK)] == ["recovers", "stuck"]


def test_exhausted_limit_turns_a_recovery_into_an_overload() -> None:
    limit = Bottleneck(resource="ports", utilization=Estimate(1), headroom=Estimate(-0.2))
    stuck = ClientImpact(RecoveryOutcome(Outcome.STUCK), {})

    impact = downgrade_for_limit(ClientImpact(RecoveryOutcome(Outcome.RECOVERS), {}, 5), limit)

    assert (impact.outcome.result, impact.recovered_s) == ("overloaded", None)
    assert impact.outcome.cause.message.params == {"resource": "ports", "usage": 1.25}
    assert downgrade_for_limit(stuck, limit) == stuck


def end(result: Outcome, code: str = "", harms: Any = None, **known: Any) -> Ending:
    outcome = RecoveryOutcome(result, make_cause(code) if code else None)
    return classify([ClientImpact(outcome, harms or {})], Circumstances(**known))


def check(kind: CheckKind, status: Status, margin: float | None = None, **fields: Any) -> Any:
    text = message("impact.unexplained")
    return build_condition_verdict(kind, kind, text, text, status, margin=margin, **fields)


def test_damage_is_named_by_its_cause() -> None:
    failing = Harm(problem=ClientProblem(CauseCode.UNSERVED, message("impact.unexplained")))
    degraded = partial(end, Outcome.DEGRADED)

    assert degraded("no_majority").result == "no_quorum"
    assert degraded("jobs_lost").result == "loses_jobs"
    assert degraded("member_lost").result == "fewer_replicas"
    assert degraded("member_lost", is_nearly_full=True).result == "may_be_overloaded"
    assert degraded("cpu", overload=make_cause("overload")).result == "may_be_overloaded"
    assert degraded("cpu", checks_after=[check("latency", "fail")]).result == "misses_thresholds"
    assert degraded("cpu", checks_after=[check("latency", "pass")]).result == "degraded"
    assert degraded("cpu", kind="update").result == "degraded"
    assert [degraded(code).may_be_overloaded for code in ("backlog", "cpu")] == [True, False]
    assert degraded(harms={CHAT: failing}).result == "degraded"
    assert end(Outcome.NO_RECOVERY, harms={CHAT: failing}).result == "no_recovery"
    assert degraded(harms={MAIL: failing, USERS: failing}).result == "no_recovery"


def test_recovery_is_named_by_what_clients_noticed() -> None:
    recover = partial(end, Outcome.RECOVERS)

    assert recover(harms={USERS: Harm(delay_s=5)}).result == "delays_requests"
    assert recover(harms={USERS: Harm(failed=9, delay_s=5)}).result == "recovers"
    assert recover(harms={USERS: Harm(failed=9)}, coverage="none").result == "recovers"
    reconnected = crash(None, sessions={"chat": make_sessions((21, 22, 23))})
    assert classify([measure_client_impact(reconnected, 0)], Circumstances()).result == "recovers"
    assert recover("cpu", {USERS: Harm(failed=9)}).outcome_cause.code == "cpu"
    assert (
        recover(is_nearly_full=True, checks_after=[check("latency", "pass")]).result == "no_impact"
    )
    assert recover("cpu").to_row_fields() == {
        "result": "no_impact",
        "outcome": "unaffected",
        "outcome_cause": None,
        "is_ongoing": False,
        "may_be_overloaded": False,
        "lost_data": (),
    }


def test_missed_threshold_is_the_cause_unless_the_event_explains_it() -> None:
    doubt = check("errors", "inconclusive", -0.1)
    known = {"checks_after": [doubt, check("latency", "fail")], "target": "api"}
    harms = {USERS: Harm(failed=9)}

    cause = end(Outcome.RECOVERS, **known).outcome_cause
    imprecise = end(Outcome.RECOVERS, checks_after=[doubt.model_copy(update={"value": 1})])

    assert (cause.code, cause.where) == ("threshold", "api")
    assert cause.message.params == {
        "thresholds": ("errors", "latency"),
        "is_certain": True,
        "reason": doubt.reason,
    }
    assert imprecise.outcome_cause.message.params == {
        "thresholds": ("errors",),
        "is_certain": False,
        "reason": None,
    }
    assert end(Outcome.RECOVERS, "cpu", harms, **known).outcome_cause.code == "threshold"
    assert (
        end(Outcome.RECOVERS, "health_check", harms, **known).outcome_cause.code == "health_check"
    )
    assert end(Outcome.DEGRADED, "cpu", **known).outcome_cause.code == "cpu"
    assert not any(is_missed(check("errors", "inconclusive", margin)) for margin in (0, None))


def test_doubtful_backlog_is_an_overload_if_a_resource_is_full() -> None:
    backlog = check("backlog", "inconclusive", place=USERS)
    full = check("capacity", "fail", place=Place("service", "mailer"))

    assert end(Outcome.RECOVERS, checks_after=[backlog])[3:5] == (False, True)
    assert end(Outcome.RECOVERS, checks_after=[backlog, full])[3:5] == (True, False)
    assert end(Outcome.RECOVERS, checks_after=[check("capacity", "fail", place=USERS)]).is_ongoing
    assert not end(Outcome.RECOVERS, checks_after=[check("backlog", "fail", place=MAIL)]).is_ongoing


def test_final_error_rate_is_that_beyond_the_usual_one() -> None:
    users = make_requests(
        Sent(0, 65, 180), Sent(0, 100, 20, "dns"), Sent(65, 100, 120), Sent(65, 100, 60, "dns")
    )

    assert measure(crash(users)).final_error_rate == near(0.3)
    assert measure(crash(make_requests(Sent(0, 20)))).final_error_rate is None


def test_single_failed_call_is_counted() -> None:
    run = crash(None, accounts={CALLS: make_account(10 * SECONDS, 1 * (SECONDS > 25))})

    assert measure_harms(run, 0)[CALLS].failed == 1


def test_delay_and_outage_after_the_next_event_are_not_those_of_the_first() -> None:
    users = make_requests(Sent(0, 100, 20), Sent(55, 56, 20, latency_s=5), Sent(48, 49, 20, "dns"))
    run = crash(users, failovers=[make_event(20), make_event(50)])

    harms = [measure_harms(run, index)[USERS] for index in (0, 1)]

    assert [(each.delay_s, each.outage_s) for each in harms] == [(0, 1), (5, 0)]


def test_second_half_of_a_period_of_calls() -> None:
    recovery = get_recovery(
        crash(None, accounts={CALLS: make_account(10 * SECONDS, SECONDS)}), CALLS
    )

    assert recovery.measure_second_half(40 * S, 100 * S)[:4] == near((30 * S, 300, 30, 0))


@pytest.mark.parametrize(
    ("usual_s", "later_s", "until_s", "state", "recovered_s"),
    [
        pytest.param(0.2, 0.8, 100, "degraded", None, id="four times as slow"),
        pytest.param(0.2, 0.8, 60, "recovered", 40, id="for a while"),
        pytest.param(0.2, 0.39, 100, "recovered", 10, id="under twice"),
        pytest.param(0.002, 0.1, 100, "recovered", 10, id="unnoticed by users"),
    ],
)
def test_recovery_includes_the_latency(
    usual_s: float, later_s: float, until_s: float, state: str, recovered_s: float | None
) -> None:
    parts = (0, 20, usual_s), (20, until_s, later_s), (until_s, 100, usual_s)
    requests = make_requests(*(Sent(since, until, latency_s=x) for since, until, x in parts))

    impact = measure_client_impact(crash(requests), 0)

    assert (impact.outcome.state, impact.recovered_s) == (state, pytest.approx(recovered_s, abs=1))


def test_collapse_is_final_although_the_run_ends_within_a_minute() -> None:
    def find_result(**fields: Any) -> Outcome | None:
        users = make_outage(20, 50, duration_s=50)
        run = crash(users, None, outcomes=[RecoveryOutcome(None)], **fields)
        return measure_client_impact(run, 0).outcome.result

    assert [find_result(cut_short_by="collapse"), find_result()] == [Outcome.NO_RECOVERY, None]


@pytest.mark.parametrize(
    ("run", "known", "result"),
    [
        (Outcome.RECOVERS, {"method": "approximate"}, Outcome.MAY_BE_OVERLOADED),
        (Outcome.RECOVERS, {"method": "simulated"}, Outcome.MAY_BE_OVERLOADED),
        (Outcome.RECOVERS, {"has_passed": True}, Outcome.NO_IMPACT),
        (Outcome.FEWER_REPLICAS, {"has_passed": True}, Outcome.FEWER_REPLICAS),
        (Outcome.FEWER_REPLICAS, {}, Outcome.MAY_BE_OVERLOADED),
    ],
)
def test_calculated_overload_counts_until_checks_rule_it_out(
    run: Outcome, known: dict[str, Any], result: Outcome
) -> None:
    passed = build_condition_verdict("health", "healthy", message("implicit.healthy"), None)
    circumstances = Circumstances(
        method=known.get("method", "simulated"),
        checks_after=[passed] * known.get("has_passed", False),
        overload=make_cause("overload"),
        is_nearly_full=True,
    )

    assert classify([ClientImpact(RecoveryOutcome(run), {})], circumstances).result is result


def test_one_run_that_rolls_back_names_the_outcome() -> None:
    degraded = RecoveryOutcome(Outcome.DEGRADED, make_cause("cpu"))
    rolled_back = RecoveryOutcome(Outcome.DEGRADED, make_cause("cpu"), is_rolled_back=True)
    runs = [ClientImpact(each, {}) for each in (degraded, rolled_back)]

    assert classify(runs, Circumstances(kind="update")).result == "rolled_back"


def test_run_that_was_cut_short_has_no_final_outcome() -> None:
    results = [end(x, is_unfinished=True).result for x in (Outcome.RECOVERS, Outcome.STUCK)]

    assert results == ["unfinished"] * 2


def test_high_latency_does_not_hide_the_threshold_that_it_misses() -> None:
    missed = [check("latency", "fail")]

    cause = end(Outcome.DEGRADED, "high_latency", checks_after=missed, target="api").outcome_cause

    assert (cause.code, cause.where) == ("threshold", "api")


def test_growing_backlog_is_an_outage_although_saturation_is_in_doubt() -> None:
    checks = [check("backlog", "fail", place=USERS), check("capacity", "inconclusive")]

    assert end(Outcome.RECOVERS, checks_after=checks).is_ongoing


@pytest.mark.parametrize(
    ("failing", "state"),
    [((20, 85), "recovered"), ((20, 100), "not_recovered")],
    ids=["ended", "goes on"],
)
def test_long_window_of_a_rare_workload_does_not_extend_an_outage(failing, state) -> None:
    """At 4 req/s, the last 100 requests span 25 s, and reach back into the outage."""
    since_s, until_s = failing
    parts = Sent(0, since_s, 4), Sent(since_s, until_s, 4, "refused"), Sent(until_s, 100, 4)

    assert measure_client_impact(crash(make_requests(*parts)), 0).outcome.state == state
