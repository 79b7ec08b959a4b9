"""The summary of an event over several runs, and the phases of its outage."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from netsim.core.stats.intervals import Estimate
from netsim.results.impact.harm import Harm
from netsim.results.impact.health_checks import list_unhealthy_services
from netsim.results.impact.outcome import (
    ClientImpact,
    measure_client_impact,
    merge_recovery_outcomes,
)
from netsim.results.metrics.failovers import (
    collect_longest_recovery_step_times_s,
    compute_failover_metrics,
    is_superseded,
    summarize_event,
)
from netsim.results.metrics.periods import list_no_fault_periods
from netsim.results.metrics.phases import find_longest_phase, find_typical_run, measure_phases
from netsim.results.metrics.run_metrics import RunMetrics, compute_run_metrics
from netsim.results.records.failures import Mechanism
from netsim.results.records.recovery_steps import BALANCER_CHECK_SETTING, RecoveryStep, Repair
from netsim.results.records.run_record import (
    OUTAGE_IS_PERMANENT,
    EndpointRecord,
    JobInterruption,
    RecoveryOutcome,
    RunRecord,
    TaskRecord,
    WorkloadRecord,
)
from netsim.results.schema.causes import PlaceHarm, SampleHop, SampleRequest
from netsim.results.schema.failovers import FailoverMetrics
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.phases import LongestPhase, Phase, PhaseKind
from netsim.results.schema.resources import Bottleneck
from tests.results.made_up import (
    USERS,
    S,
    make_busy_run,
    make_cause,
    make_event,
    make_failure,
    make_model,
    make_outage,
    make_run,
    make_sessions,
    make_steady_requests,
    near,
)


def step(kind: PhaseKind, start_s: float, end_s: float, setting: str | None = None) -> RecoveryStep:
    return RecoveryStep(kind, round(start_s * S), round(end_s * S), setting)


def list_phases(
    users: WorkloadRecord | None, *repairs: Repair, **fields: Any
) -> list[tuple[Any, ...]]:
    """Return the phases after a crash at 20 s, from which the swarm recovers in 10 s."""
    run = make_run(users, repairs=list(repairs), **{"failovers": [make_event(20, 10)]} | fields)
    phases = measure_phases(run, 0, measure_client_impact(run, 0))
    return [(each.kind, each.start_s, each.end_s, each.setting) for each in phases]


def test_event_is_summarized_over_the_runs_that_have_it() -> None:
    def run(until_s: int, down_s: int, at_s: int = 20) -> RunRecord:
        event = make_event(at_s, 5, node_down_s=down_s, nodes=("node-2",), takeover_s=1)
        failures = [make_failure("dns", 20, until_s)]
        return make_run(
            make_outage(20, until_s),
            failovers=[event],
            failures=failures,
            removed_by_node_s=[{"node-1": 2}],
        )

    (event,) = compute_failover_metrics(
        [run(26, 3), run(32, 5), run(90, 9, at_s=21), make_busy_run()]
    )

    assert (event.fault, event.at_s, event.nodes) == ("crash node-2", 20, ("node-2",))
    assert (event.outcome, event.rolled_back, event.superseded) == ("recovered", False, False)
    assert (event.node_down_s.samples, event.takeover_s.value, event.promoted_s) == (
        (3, 5),
        1,
        None,
    )
    assert event.recovered_s.samples == event.outage_s.samples == (6, 12)
    assert event.replaced_s.samples == (None, None)
    assert (event.failed_requests, event.total_failures) == (1800, 3600)
    assert event.error_budget_min.samples == near((0.1, 0.2))
    assert event.harms == (PlaceHarm(place=USERS, failed=1800, outage_s=9, is_ongoing=False),)
    assert (event.count_failed("workload"), event.count_failed("queue")) == (1800, 0)
    assert (event.cause.code, event.cause.share, event.other_causes) == ("dns", 1, [])
    assert event.removed_by_node_s == {"node-1": 2}
    # The 80 s after the event are divided into at most 100 steps of whole buckets.
    (series,) = event.errors_by_cause.failed_per_s
    assert (event.errors_by_cause.step_s, len(series)) == (0.9, 89)
    assert (series[0], series[7], series[14], 0.9 * sum(series)) == near((200, 100, 0, 1800))


def test_figures_of_an_event_end_at_the_next_one() -> None:
    samples = tuple(
        SampleRequest(workload="users", at_s=x, error="dns", hops=()) for x in (5, 21, 25, 40)
    )
    failure = make_failure("dns", 20, 44, (10, 0, 0, 0), samples=samples)
    run = make_run(
        make_outage(20, 44, share=0.5),
        failovers=[make_event(20), make_event(32)],
        failures=[failure],
    )

    first, second = compute_failover_metrics([run])

    assert (first.total_failures, first.outage_s.value, first.error_budget_min.value) == near(
        (1200, 12, 0.1)
    )
    assert (first.sample_request.at_s, second.sample_request.at_s) == (21, 40)
    assert collect_longest_recovery_step_times_s([run], "outage_s") == [24]


def test_cause_without_failures_is_reported_only_if_it_cost_the_recovery() -> None:
    def summarize(result: Outcome) -> FailoverMetrics:
        outcome = RecoveryOutcome(result, make_cause("no_majority"))
        return compute_failover_metrics(
            [make_busy_run(failovers=[make_event(20)], outcomes=[outcome])]
        )[0]

    harmless = summarize(Outcome.RECOVERS)
    degraded = summarize(Outcome.NO_QUORUM)

    assert (harmless.causes, harmless.outcome_cause, harmless.harms) == ((), None, ())
    assert [(each.code, each.share) for each in degraded.causes] == [("no_majority", 1)]


def test_exhausted_limit_counts_against_the_last_loss_of_a_node() -> None:
    events = [make_event(10 * n, nodes=(node,)) for n, node in enumerate("abc", 1)]
    limit = Bottleneck(resource="ports", utilization=Estimate(1), headroom=Estimate(-0.5))

    found = compute_failover_metrics([make_run(failovers=events, down_nodes=("a", "b"))], limit)

    assert [each.outcome for each in found] == ["recovered", "degraded", "recovered"]


def test_removal_times_are_thinned_to_a_hundred_nodes() -> None:
    run = make_run(failovers=[make_event(20)], removed_by_node_s=[{f"n{x}": x for x in range(199)}])

    assert list(compute_failover_metrics([run])[0].removed_by_node_s.values()) == list(
        range(0, 199, 2)
    )


def test_longest_step_is_unknown_in_a_run_that_missed_it() -> None:
    def run(first_s: float | None, second_s: float | None) -> RunRecord:
        return make_run(
            failovers=[
                make_event(10, node_down_s=first_s),
                make_event(20, node_down_s=second_s, target="b"),
                make_event(30, kind="scale"),
            ]
        )

    runs = [run(3, 7), run(4, None)]

    assert collect_longest_recovery_step_times_s(runs, "node_down_s") == [7, None]
    assert collect_longest_recovery_step_times_s(runs, "outage_s") == [None, None]


def test_command_is_superseded_by_a_like_one_before_it_is_done() -> None:
    def follow(first: str, second: str, replaced_s: float | None = 11, target: str = "web") -> bool:
        events = [
            make_event(10, kind=first, target="web", replaced_s=replaced_s),
            make_event(20, kind=second, target=target),
        ]
        return is_superseded(make_run(failovers=events), 0)

    assert all(
        [follow("update", "rollback"), follow("scale", "scale"), follow("update", "update", None)]
    )
    assert not any(
        [follow("update", "scale"), follow("scale", "update"), follow("crash", "update")]
    )
    assert not any([follow("update", "update", 10), follow("update", "update", target="api")])


def test_no_fault_periods_are_before_the_first_event_and_ten_seconds_after_the_last() -> None:
    def list_periods(fault: str, recovered_s: int, **fields: Any) -> list[tuple[Any, ...]]:
        scenario = make_model(faults=f"[{{{fault}, crash: node-2}}]").scenario
        run = make_run(failovers=[make_event(scenario.faults[0].at / S, recovered_s)], **fields)
        return [(a / S, b / S, x) for a, b, x in list_no_fault_periods(scenario, [run])]

    assert list_no_fault_periods(make_model().scenario, [make_run()]) == [(0, 100 * S, True)]
    assert list_periods("at: 20s", 70) == [(0, 20, True), (90, 100, True)]
    assert list_periods("at: 20s", 71) == [(0, 20, True), (0, 100, False)]
    assert list_periods("at: 20s", 5, outcomes=[RecoveryOutcome(None)])[1] == (25, 100, False)
    assert list_periods("at: 0s, for: 30s", 5) == [(30, 100, True)]


def test_events_of_the_warm_up_are_left_out() -> None:
    def measure(unhealthy_s: int) -> RunMetrics:
        task = TaskRecord(1, 0, None, 0, unhealthy_count=1)
        run = make_busy_run(
            failovers=[make_event(-1), make_event(0)],
            timeline=[{"what": "unhealthy", "t_s": unhealthy_s}, {"what": "fault", "t_s": 0}],
            endpoints={"web": EndpointRecord(0, {}, {"web.1": task})},
            job_interruptions=[JobInterruption(at_ps=x, queue="q", service="web") for x in (-1, 0)],
            sessions={"chat": make_sessions((-2, -2, -1), (-2, -2, 0))},
        )
        scenario = make_model(faults="[{at: 0s, crash: node-2}]").scenario
        faults = (scenario.faults[0].model_copy(update={"at": -S}), *scenario.faults)
        model = replace(make_model(), scenario=scenario.model_copy(update={"faults": faults}))
        return compute_run_metrics(model, [run])

    metrics = measure(-1)

    (run,) = metrics.records
    assert [each.at for each in metrics.model.scenario.faults] == [0]
    assert (
        [each["at_s"] for each in run.failovers]
        == [each.at_ps for each in run.job_interruptions]
        == [0]
    )
    assert run.sessions["chat"].outages_ps[:, 2].tolist() == [0]
    assert list_unhealthy_services(metrics.records) == []
    assert list_unhealthy_services(measure(0).records) == ["web"]


def test_typical_run_has_the_worst_outcome_and_failures_near_the_mean() -> None:
    def run(failed: float, result: Outcome = Outcome.RECOVERS) -> ClientImpact:
        return ClientImpact(RecoveryOutcome(result), {USERS: Harm(failed)})

    assert find_typical_run([run(10), run(90), run(40)]) == 2
    assert find_typical_run([run(0), run(0), run(90)]) == 2
    assert find_typical_run([run(10), run(90, Outcome.DEGRADED), run(40)]) == 1


def test_longest_phase_adds_up_a_kind_and_names_its_main_setting() -> None:
    def phase(kind: PhaseKind, length_s: float, setting: str) -> Phase:
        return Phase(kind=kind, setting=setting, start_s=2, end_s=2 + length_s)

    runs = [[phase("start", 6, "a"), phase("stop", 3, "b")], [phase("stop", 5, "c")]]

    assert find_longest_phase(runs) == LongestPhase(kind="stop", setting="c", duration_s=4)
    assert find_longest_phase([[], []]) is None


def test_outage_is_covered_by_the_blocking_repair_that_ends_with_it() -> None:
    outage = make_outage(20, 30)
    failures = [make_failure("cpu", 20, 30)]
    task = Repair(
        (step("stop", 22, 24), step("start", 24, 26, "a"), step("start", 26, 28, "a")), callee="web"
    )
    early = Repair((step("election", 19, 25),))
    others = [
        Repair((step("image_pull", 20, 30),), **x)
        for x in ({"callee": "db"}, {"is_blocking": False})
    ]

    assert list_phases(outage, early, task, *others, failures=failures) == [
        ("election", 0, 2, None),
        ("stop", 2, 4, None),
        ("start", 4, 8, "a"),
        ("backlog", 8, 10, None),
    ]
    assert list_phases(make_steady_requests(), task) == []


def test_time_without_a_repair_is_named_by_its_main_cause() -> None:
    def name(code: str, until_s: int = 30, **fields: Any) -> tuple[Any, ...]:
        failure = make_failure(code, 20, until_s, **fields)
        ((kind, start_s, end_s, setting),) = list_phases(
            make_outage(20, until_s), failures=[failure]
        )
        assert (start_s, end_s) == (0, until_s - 20)
        return kind, setting

    codes = ("not_ready", "undetected_node", "dead_connection", "dns")
    assert [name(code)[0] for code in codes] == ["readiness", "detection", "reconnection", "other"]
    assert [name(code, 100)[0] for code in ("dns", "cpu")] == ["unrecovered", "backlog"]
    assert (
        name("dns", is_backlog=True)
        == name("dns", mechanism=Mechanism.HUNG_CALLS)
        == ("backlog", None)
    )
    assert name("dns", client_setting="ttl") == ("reconnection", "ttl")
    assert name("undetected_node", mechanism=Mechanism.UNCHECKED_BALANCER) == ("other", None)


def test_cause_waits_only_for_the_steps_that_remove_it() -> None:
    repair = Repair((step("detection", 20, 23, "a"), step("start", 23, 30)), is_blocking=False)
    failures = [make_failure("task_stopped", 20, 26), make_failure("cpu", 26, 30)]

    assert list_phases(make_outage(20, 30), repair, failures=failures) == [
        ("detection", 0, 3, "a"),
        ("other", 3, 6, None),
        ("backlog", 6, 10, None),
    ]


def test_detection_is_that_of_whoever_lost_most_requests() -> None:
    balancer = Repair((step("detection", 20, 30, BALANCER_CHECK_SETTING),))
    swarm = Repair((step("detection", 20, 31, "gossip"),))

    def find(by_swarm: int, code: str = "undetected_node") -> set[str | None]:
        failures = [
            make_failure(code, 20, 30, (by_swarm, 0, 0, 0), mechanism=Mechanism.SWARM_ROUTING),
            make_failure(
                "undetected_node", 20, 30, (20 - by_swarm, 0, 0, 0), mechanism=Mechanism.BALANCER
            ),
        ]
        return {
            each[3] for each in list_phases(make_outage(20, 30), balancer, swarm, failures=failures)
        }

    assert [find(10), find(11)] == [{BALANCER_CHECK_SETTING}, {"gossip"}]
    assert [find(10, "no_entry_node"), find(11, "no_entry_node")] == [
        {BALANCER_CHECK_SETTING},
        {None},
    ]


def test_longest_disconnection_is_split_into_phases() -> None:
    def split(*outages: tuple[float, float, float]) -> list[tuple[Any, ...]]:
        sessions = {"feed": make_sessions(), "chat": make_sessions(*outages)}
        return list_phases(None, Repair((step("start", 20, 28),)), sessions=sessions)

    assert split((19, 19, 90), (30, 30, 36), (20, 24, 35)) == [
        ("detection", 0, 4, "load.chat.connection.keepalive"),
        ("start", 4, 8, None),
        ("reconnection", 8, 15, "load.chat.connection.reconnect"),
    ]
    assert [each[:3] for each in split((21, -1, OUTAGE_IS_PERMANENT))] == [("detection", 1, 80)]
    assert [each[:3] for each in split((21, 21, 25))] == [("start", 1, 5)]
    assert split() == []


def test_phases_without_load_cover_the_recovery() -> None:
    repair = Repair((step("detection", 20, 25), step("start", 25, 40)))

    assert list_phases(None, repair) == [("detection", 0, 5, None), ("start", 5, 10, None)]
    assert list_phases(None, repair, failovers=[make_event(20, None)])[1] == ("start", 5, 20, None)


def test_workload_with_the_longest_outage_stands_for_the_event() -> None:
    workloads = {
        "late": replace(make_outage(80, 82), name="late"),
        "users": make_outage(20, 32, share=0.5),
    }

    (event,) = compute_failover_metrics([make_run(workloads=workloads, failovers=[make_event(20)])])

    assert [(each.start_s, each.end_s) for each in event.phases] == [(0, 12)]
    assert (event.outage_s.value, event.error_budget_min.value, event.failed_requests) == near(
        (12, 0.1, 1600)
    )


def test_outcome_names_the_causes_of_the_runs_in_the_worst_state() -> None:
    cpu, dns = (RecoveryOutcome(Outcome.DEGRADED, make_cause(code)) for code in ("cpu", "dns"))
    recovered = RecoveryOutcome(Outcome.RECOVERS, make_cause("mtu"))

    result, cause = merge_recovery_outcomes([recovered, dns, cpu, cpu])

    assert (result, cause.code) == ("degraded", "cpu")
    assert cause.message.params == {
        "cause": cpu.cause.message,
        "count": 2,
        "runs": 4,
        "others": ((dns.cause.message, 1),),
    }
    assert merge_recovery_outcomes([cpu, cpu]) == ("degraded", cpu.cause)
    assert merge_recovery_outcomes([]) == (None, None)


def test_cause_names_the_zone_that_an_event_was_aimed_at() -> None:
    failure = make_failure("undetected_node", 20, 30, where="node-2")
    run = make_run(
        make_outage(20, 30), failovers=[make_event(20, nodes=("node-2",))], failures=[failure]
    )

    event = summarize_event([run], 0, [measure_client_impact(run, 0)], "rack=a")

    assert (event.target, event.cause.message.params) == ("rack=a", {"node": "rack=a"})


def test_repair_counts_if_the_last_hop_of_a_failed_request_went_to_its_service() -> None:
    hops = [SampleHop(caller="", callee=x, node=None, start_s=0, end_s=1) for x in ("api", "db")]
    sample = SampleRequest(workload="users", at_s=21, error="timeout", hops=hops)
    repairs = [Repair((step("start", 20, 30, x),), callee=x) for x in ("api", "db")]

    phases = list_phases(
        make_outage(20, 30), *repairs, failures=[make_failure("cpu", 20, 30, samples=(sample,))]
    )

    assert phases == [("start", 0, 10, "db")]


def test_disconnection_belongs_to_the_event_after_which_it_began() -> None:
    sessions = {"chat": make_sessions((29, 35, 40), (30, 30, 90))}

    phases = list_phases(None, sessions=sessions, failovers=[make_event(20), make_event(30)])

    assert [each[:3] for each in phases] == [("detection", 9, 15), ("reconnection", 15, 20)]
