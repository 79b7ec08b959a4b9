"""Recovery outcomes over several runs, thresholds on missed milestones, and failed requests."""

from __future__ import annotations

from dataclasses import replace

import pytest

import netsim
from netsim.core.cause import Cause
from netsim.core.messages import Message
from netsim.report.messages import render
from netsim.results.impact.outcome import measure_client_impact
from netsim.results.records.run_record import (
    FAILOVER_MILESTONES,
    RecoveryOutcome,
    RequestOutcome,
    RunRecord,
)
from netsim.results.schema.outcome import Outcome
from tests.results.fake_results import (
    IN_FLIGHT,
    S,
    make_result_from,
    make_run_record,
    make_workload_record,
)
from tools.examples import EXAMPLE_FILES

NO_NODE = Cause(code="no_suitable_node", where="db", message=Message(code="a.a", text="no node"))
NO_QUORUM = Cause(code="no_majority", where="managers", message=Message(code="a.b", text="quorum"))
RECOVERED = RecoveryOutcome(Outcome.RECOVERS)
MISSED = frozenset({"replaced_s", "recovered_s"})
PINNED = RecoveryOutcome(Outcome.FEWER_REPLICAS, NO_NODE, MISSED)
PINNED_FOREVER = replace(PINNED, is_permanent=True)
LEADERLESS = replace(PINNED, cause=NO_QUORUM)
UNEXPLAINED = replace(PINNED, cause=None)


def make_crash_run(outcome: RecoveryOutcome, replication: int = 0) -> RunRecord:
    """Return a run of 10 s in which a node crashes at 4 s. A recovery takes 2.2 s."""
    event = dict.fromkeys(FAILOVER_MILESTONES) | {
        "fault": "crash worker-4",
        "kind": "crash",
        "target": "worker-4",
        "detail": "",
        "nodes": ("worker-4",),
        "services": (),
        "at_s": 4.0,
    }
    if outcome is RECOVERED:
        event |= {"replaced_s": 2.0, "recovered_s": 2.2}
    return replace(
        make_run_record(replication), failovers=[event], outcomes=[outcome], removed_by_node_s=[{}]
    )


def make_crash_result(outcomes: list[RecoveryOutcome], *thresholds: str) -> netsim.Result:
    """Return a result with one crash run for each outcome."""
    records = [make_crash_run(outcome, number) for number, outcome in enumerate(outcomes)]
    return make_result_from(records, *thresholds)


def make_loaded_crash_run(outcomes: list[int]) -> RunRecord:
    """Return a recovering crash run with 100 req/s, each of which ends after 50 ms."""
    duration_ps = len(outcomes) * S // 100
    users = make_workload_record(
        range(0, duration_ps, S // 100),
        [S // 20] * len(outcomes),
        outcomes,
        duration_ps=duration_ps,
    )
    return replace(make_crash_run(RECOVERED), duration_ps=duration_ps, workloads={"users": users})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("outcomes", "threshold", "cause", "failing_runs"),
    [
        ([PINNED] * 2, "failover.replaced < 5s", NO_NODE.message, 2),
        ([PINNED], "failover.recovery_time < 6s", NO_NODE.message, 1),
        ([PINNED_FOREVER] * 2, "failover.replaced < 7s", NO_NODE.message, 2),
        ([UNEXPLAINED] * 2, "failover.replaced < 5s", None, 2),
        ([PINNED, RECOVERED, RECOVERED], "failover.replaced < 5s", NO_NODE.message, 1),
        ([PINNED, PINNED, RECOVERED], "failover.replaced.p50 < 5s", NO_NODE.message, 2),
    ],
)
def test_threshold_fails_if_its_milestone_cannot_be_reached_in_time(
    outcomes: list[RecoveryOutcome], threshold: str, cause: Message | None, failing_runs: int
) -> None:
    (verdict,) = make_crash_result(outcomes, threshold).thresholds

    assert (verdict.status, verdict.reason.code) == ("fail", "threshold_reason.never_reached")
    assert verdict.reason.params["cause"] == cause
    assert verdict.reason.params["count"] == failing_runs


def test_threshold_is_inconclusive_if_the_run_ended_before_its_limit() -> None:
    (verdict,) = make_crash_result([PINNED] * 2, "failover.replaced < 7s").thresholds

    assert verdict.status == "inconclusive"
    assert verdict.reason.params == {"event": "crash worker-4", "observed_s": 6, "needed_s": 11}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("outcomes", "threshold"),
    [
        ([PINNED, RECOVERED, RECOVERED], "failover.replaced.p50 < 5s"),
        ([RECOVERED] * 3, "failover.replaced < 5s"),
        ([RECOVERED] * 3, "failover.recovery_time < 5s"),
    ],
)
def test_threshold_passes_if_enough_runs_reach_the_milestone(
    outcomes: list[RecoveryOutcome], threshold: str
) -> None:
    assert make_crash_result(outcomes, threshold).status == "pass"


@pytest.mark.slow
def test_cause_shared_by_all_runs_is_reported_unchanged() -> None:
    (failover,) = make_crash_result([PINNED, PINNED]).failovers

    assert (failover.outcome, failover.outcome_cause) == ("not_recovered", NO_NODE)


@pytest.mark.slow
def test_recovery_without_failures_has_no_cause() -> None:
    (failover,) = make_crash_result([RECOVERED, RECOVERED]).failovers

    assert (failover.outcome, failover.outcome_cause, failover.failed_requests) == (
        "recovered",
        None,
        0,
    )


@pytest.mark.slow
def test_most_frequent_cause_is_reported_with_the_counts_of_the_others() -> None:
    (failover,) = make_crash_result([LEADERLESS, PINNED, RECOVERED, PINNED]).failovers

    assert failover.outcome == "not_recovered"
    assert (failover.outcome_cause.code, failover.outcome_cause.where) == ("no_suitable_node", "db")
    params = failover.outcome_cause.message.params
    assert (params["count"], params["runs"], params["others"]) == (2, 4, ((NO_QUORUM.message, 1),))
    assert "quorum" in render(failover.outcome_cause.message)


@pytest.mark.parametrize(("outage", "expected"), [(range(400, 600), 0.9 * 200), (range(0), 0)])
def test_failed_requests_exclude_the_usual_error_rate(outage: range, expected: float) -> None:
    outcomes = [RequestOutcome.TIMEOUT * (n % 10 == 0 or n in outage) for n in range(1000)]

    assert measure_client_impact(
        make_loaded_crash_run(outcomes), 0
    ).failed_requests == pytest.approx(expected, abs=2)


def test_hung_requests_count_as_failed_but_do_not_prevent_recovery() -> None:
    record = make_loaded_crash_run([IN_FLIGHT * (400 <= n < 600) for n in range(3000)])

    assert measure_client_impact(record, 0).failed_requests == 200
    assert measure_client_impact(record, 0).outcome.state == "recovered"


@pytest.mark.slow
@pytest.mark.parametrize(("requests", "state"), [(3000, "degraded"), (9000, "not_recovered")])
def test_requests_that_are_still_waiting_prevent_recovery(requests: int, state: str) -> None:
    record = make_loaded_crash_run([IN_FLIGHT * (n >= 400) for n in range(requests)])

    impact = measure_client_impact(record, 0)

    assert (impact.outcome.state, impact.recovered_s) == (state, None)
    assert impact.failed_requests == requests - 400
    assert impact.outage_s == pytest.approx((requests - 400) / 100)


def test_recovery_time_lasts_until_the_errors_end() -> None:
    """All tasks run after 2.2 s. Requests fail for 8 s, and for 0.2 s much later."""
    failing = {*range(400, 1200), 2700}
    record = make_loaded_crash_run([RequestOutcome.TIMEOUT * (n in failing) for n in range(5000)])

    assert measure_client_impact(record, 0).recovered_s == pytest.approx(8.2)


def test_recovery_is_degraded_if_requests_keep_failing() -> None:
    record = make_loaded_crash_run([RequestOutcome.TIMEOUT * (n >= 400) for n in range(1000)])

    outcome = measure_client_impact(record, 0).outcome

    assert (outcome.state, outcome.cause.code) == ("degraded", "unserved")


@pytest.mark.slow
def test_every_surviving_node_removes_the_tasks_of_a_crashed_node() -> None:
    scenario = netsim.load(EXAMPLE_FILES["failover-only"])

    (crash,) = netsim.run(scenario, runs=2).failovers

    times_s = list(crash.removed_by_node_s.values())
    assert set(crash.removed_by_node_s) == set(scenario.node_names()) - {crash.target}
    assert times_s == sorted(times_s)
    assert times_s[-1] == pytest.approx(crash.gossip_removed_s.samples[0])


@pytest.mark.parametrize(
    ("next_at_s", "failing", "outage_s"),
    [(20.0, range(1980, 2200), 0.0), (4.4, range(400, 600), 0.4)],
)
def test_outage_just_before_the_next_event_counts_only_if_it_began_with_this_one(
    next_at_s: float, failing: range, outage_s: float
) -> None:
    record = make_loaded_crash_run([RequestOutcome.TIMEOUT * (n in failing) for n in range(4000)])
    (first,) = record.failovers
    record = replace(record, failovers=[first, first | {"at_s": next_at_s}])

    assert measure_client_impact(record, 0).outage_s == pytest.approx(outage_s)
