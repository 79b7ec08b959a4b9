"""The scenario's own thresholds, on made-up runs and made-up rows of the failure matrix."""

from __future__ import annotations

import math
from dataclasses import replace
from functools import partial
from typing import Any

import pytest

from netsim.core.harm_levels import HarmLevel
from netsim.core.messages import message
from netsim.core.stats.intervals import Estimate
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.records.run_record import (
    JobInterruption,
    QueueRecord,
    RecoveryOutcome,
    RunRecord,
)
from netsim.results.schema.availability import Availability
from netsim.results.schema.base import SampledEstimate
from netsim.results.schema.failure_matrix import FailureImpact, PlacementSample, Screening
from netsim.results.schema.other_work import JobImpact, SessionImpact
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.summary import Summary
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.baseline import (
    BaselineAndCurrentSamples,
    evaluate_largest_regression,
    evaluate_threshold_against_baseline,
)
from netsim.results.thresholds.evaluate import check_threshold_resources, evaluate_thresholds
from netsim.results.thresholds.failure_matrix import evaluate_failure_matrix_threshold
from netsim.results.thresholds.missed_milestones import evaluate_missed_milestone
from netsim.results.thresholds.verdict import (
    build_condition_verdict,
    build_verdict,
    compute_margin,
    estimate_additional_runs,
    judge_estimate_against_threshold,
    keep_worst,
)
from netsim.scenario.problems import ScenarioError
from netsim.scenario.thresholds import Threshold, parse_threshold
from tests.results.made_up import (
    USERS,
    S,
    Sent,
    get_ends,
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
    near,
)


def evaluate(texts: list[str], metrics: RunMetrics) -> list[ThresholdResult]:
    scenario = metrics.model.scenario.model_copy(update={"thresholds": tuple(texts)})
    return evaluate_thresholds(scenario, metrics)


def evaluate_one(text: str, *runs: RunRecord) -> ThresholdResult:
    return evaluate([text], make_metrics(*runs))[0]


def parse(text: str) -> Threshold:
    return parse_threshold(text, ["users"], ["node-1"])


def make_row(
    target: str = "node-1", *samples: float, risk: float = 10, **fields: Any
) -> FailureImpact:
    """Return a simulated crash that fails 100 requests in each second of its outages."""
    samples = samples or (5, 5, 5)
    failed = SampledEstimate.from_samples([100 * each for each in samples])
    screening = Screening(
        requests_at_risk=risk,
        at_risk_for_s=risk,
        services_down=(),
        busiest_resource=None,
        utilization=0.1,
        doubts=fields.pop("doubts", ()),
    )
    defaults = {
        "kind": "node",
        "result": Outcome.RECOVERS,
        "outcome": "recovered",
        "observed_s": 60,
        "screening": screening,
    }
    return FailureImpact(
        target=target,
        errors_for_s=SampledEstimate.from_samples(samples),
        failed=failed,
        failed_requests=failed,
        **defaults | fields,
    )


def judge_rows(text: str, *rows: FailureImpact, **fields: Any) -> ThresholdResult:
    summary = Summary(failure_matrix=rows, **fields)
    return evaluate_failure_matrix_threshold(parse(f"failure_matrix.{text}"), summary)


def test_margin_is_the_distance_relative_to_the_larger_number() -> None:
    assert [compute_margin(1, "<", 4), compute_margin(4, "<", 1)] == [0.75, -0.75]
    assert [compute_margin(1, ">=", 4), compute_margin(4, ">", 1)] == [-0.75, 0.75]
    assert [compute_margin(0, "<=", 0), compute_margin(0, "<", 0), compute_margin(3, "<", 3)] == [
        1,
        -1,
        0,
    ]
    assert [
        compute_margin(math.inf, "<", 1),
        compute_margin(-2, "<", 1),
        compute_margin(-2, ">", 1),
    ] == [-1, 1, -1]


def test_verdict_without_a_value_has_a_margin_only_if_it_fails() -> None:
    text = message("implicit.capacity")
    condition = partial(build_condition_verdict, "capacity", "capacity", text)
    threshold = parse("users.outage.p50 < 5s")

    failed = build_verdict(threshold, "fail", None)
    checks = [
        condition(None),
        condition(text, "inconclusive"),
        condition(text),
        condition(text, margin=-0.2),
    ]

    assert (failed.margin, failed.place, failed.run_quantile, failed.unit) == (-1, USERS, 0.5, "s")
    assert build_verdict(threshold, "inconclusive", None).margin is None
    assert [each.severity for each in checks] == [(0, -1), (1, -1), (2, 1), (2, 0.2)]
    assert [(each.limit, each.line, each.column, each.relative) for each in checks] == [
        (0, 0, 0, False)
    ] * 4
    assert (keep_worst(checks), keep_worst(checks[:2]), keep_worst([])) == (
        [checks[2]],
        [checks[1]],
        [],
    )


def test_half_of_a_lower_limit_fails_whatever_the_interval() -> None:
    def judge_rate(rate: float) -> str:
        return judge_estimate_against_threshold(
            parse("users.throughput > 100/s"), Estimate(rate, 0, 999), 2
        ).status

    assert [judge_rate(50), judge_rate(51), judge_rate(300)] == [
        "fail",
        "inconclusive",
        "inconclusive",
    ]


def test_runs_suggested_after_a_single_run_follow_from_its_batch_means() -> None:
    """With t(19), the deviation is 1. Three runs have a half-width of 2.48, and four of 1.59."""
    estimate = Estimate(10, 9, 12.093024)

    assert [estimate_additional_runs(estimate, limit, 1) for limit in (12.48, 12.49, 20)] == [
        3,
        2,
        1,
    ]


def test_each_reader_returns_its_own_metric() -> None:
    job = JobInterruption(at_ps=0, queue="mail", service="web", redelivered=1, delay_ps=8 * S)
    sessions = make_sessions(
        (1, 1, 3), (5, 5, 11), attempts_by_bucket={1: 7}, connections_by_task={"a": 60, "b": 40}
    )
    run = make_busy_run(
        make_resource("node-1/cpu0", "cpu", 0.5),
        make_resource("node-1/eth0.tx", "nic_tx", 0.2, waits=4, wait_sum_ps=S, drops=9),
        make_resource("switch/node-1", "switch", 0.1),
        make_resource("mail", "queue", 0),
        queues={"mail": QueueRecord(lost=3)},
        job_interruptions=[job],
        sessions={"chat": sessions},
    )
    expected = {
        "nodes.node-1.cpu < 1": 0.5,
        "nodes.node-1.nic_tx < 1": 0.2,
        "nodes.node-1.nic_rx < 1": 0.1,
        "resources.node-1/eth0.tx.wait < 1s": 0.25,
        "resources.node-1/eth0.tx.drops < 1": 9,
        "resources.gone.drops < 1": None,
        "bottleneck.utilization < 1": 0.5,
        "bottleneck.headroom > 0": 1,
        "queues.mail.lost < 1": 3,
        "queues.mail.redelivery < 1s": 8,
        "queues.gone.lost < 1": None,
        "sessions.chat.disconnected < 1s": 6,
        "sessions.chat.disconnections < 1": 2,
        "sessions.chat.reconnect_rate < 1/s": 7,
        "sessions.chat.per_task < 1": 60,
        "users.completed > 1": 20_000,
    }

    checks = evaluate(list(expected), make_metrics(run, run))

    assert {each.text: each.value for each in checks} == expected


def test_counts_are_scaled_to_the_period_that_they_refer_to() -> None:
    metrics = replace(make_metrics(make_busy_run()), count_period_ps=300 * S)

    checks = evaluate(["users.completed > 1", "users.throughput > 1/s"], metrics)

    assert [each.value for each in checks] == [60_000, 200]


def test_pattern_takes_the_worst_node_of_each_run() -> None:
    def run(*utilizations: float) -> RunRecord:
        return make_busy_run(
            *(make_resource(f"node-{n}/cpu0", "cpu", x) for n, x in enumerate(utilizations, 1))
        )

    texts = ["nodes.*.cpu < 90%", "nodes.*.cpu > 1%", "resources.node-?/cpu0.utilization < 90%"]

    checks = evaluate(texts, make_metrics(run(0.8, 0.1), run(0.3, 0.7)))

    assert [(each.worst_match, each.value, each.low, each.high) for each in checks] == [
        ("node-1", 0.75, near(0.75 - 0.63531), 1),
        ("node-2", 0.2, 0, 1),
        ("node-1/cpu0", 0.75, near(0.75 - 0.63531), 1),
    ]


def test_latency_is_only_a_lower_bound_if_its_tail_never_finished() -> None:
    def judge_p99(hung: int, limit: str = "500s") -> tuple[Any, ...]:
        run = make_run(make_requests(Sent(0, 100, 10), Sent(0, hung, 1, "hung")))
        check = evaluate_one(f"users.latency.p99 < {limit}", run, run)
        return check.status, check.reason and check.reason.code

    assert judge_p99(10) == ("pass", None)
    assert judge_p99(11) == ("inconclusive", "threshold_reason.unfinished")
    assert judge_p99(11, "90s") == ("fail", None)


def test_outage_that_the_end_of_the_run_cuts_short_cannot_pass() -> None:
    ended = make_run(make_outage(20, 25), failovers=[make_event(20)])
    ongoing = make_run(make_outage(95, 100), failovers=[make_event(20)])
    texts = [
        "users.outage < 9s",
        "failover.outage < 9s",
        "users.outage.p50 < 9s",
        "users.outage < 4s",
        "users.outage > 4s",
    ]

    def list_statuses(*runs: RunRecord) -> list[str]:
        return [each.status for each in evaluate(texts, make_metrics(*runs))]

    assert list_statuses(ended, ended) == ["pass", "pass", "pass", "fail", "pass"]
    assert list_statuses(ended, ongoing) == ["inconclusive", "inconclusive", "pass", "fail", "pass"]


def test_missed_milestone_fails_once_its_limit_has_passed() -> None:
    def run(**fields: Any) -> RunRecord:
        outcome = RecoveryOutcome(None, make_cause("no_image"), frozenset({"replaced_s"}), **fields)
        return make_run(failovers=[make_event(20)], outcomes=[outcome])

    def judge_runs(text: str, *runs: RunRecord) -> Any:
        return evaluate_missed_milestone(parse(f"failover.replaced{text}"), "replaced_s", runs)

    reached = make_run(failovers=[make_event(20)])
    short = judge_runs(" < 81s", run())
    failed = judge_runs(" < 80s", run(), reached)

    assert (short.status, failed.status) == ("inconclusive", "fail")
    assert short.reason.params == {"event": "crash node-2", "observed_s": 80, "needed_s": 101}
    assert failed.reason.params == {
        "cause": make_cause("no_image").message,
        "event": "crash node-2",
        "observed_s": 80,
        "count": 1,
        "runs": 2,
    }
    assert judge_runs(" < 81s", run(is_permanent=True)).status == "fail"
    assert judge_runs(".p50 < 80s", run(), reached, reached) is None
    assert judge_runs(".p50 < 81s", run(), run(is_permanent=True), reached).status == "inconclusive"


def test_regression_is_a_rise_of_latency_or_a_fall_of_throughput() -> None:
    def judge_change(path: str, before: float, after: float) -> tuple[Any, ...]:
        sides = ({f"workloads.users.{path}": [each] * 3} for each in (before, after))
        samples = BaselineAndCurrentSamples(*sides, is_paired=True)
        check = evaluate_largest_regression(parse("baseline: +5%"), ["users"], samples, 3)
        return check.status, check.value

    assert [judge_change("latency_s.p99", 100, x) for x in (90, 110)] == [
        ("pass", -0.1),
        ("fail", 0.1),
    ]
    assert [judge_change("throughput_per_s", 100, x) for x in (90, 110)] == [
        ("fail", 0.1),
        ("pass", -0.1),
    ]
    assert [judge_change("error_rate", 0, x)[0] for x in (0, 0.1)] == ["pass", "fail"]
    assert (
        judge_change("throughput_per_s", 0, 9)
        == judge_change("other", 1, 2)
        == ("inconclusive", None)
    )


def test_threshold_on_the_matrix_judges_the_worst_row_that_it_covers() -> None:
    rows = [
        make_row(),
        make_row("node-2", 9, 9, 9, equivalent=("node-3",)),
        make_row("web", 30, 30, 30, kind="update"),
    ]

    def judge_all(text: str) -> tuple[Any, ...]:
        check = judge_rows(text, *rows)
        return check.status, check.worst_match, check.value

    assert judge_all("node.errors_for < 10s") == ("pass", "node-2", 9)
    assert judge_all("*.errors_for < 10s") == ("fail", "web", 30)
    assert judge_all("node.node-1.failed_requests < 500") == ("fail", "node-1", 500)
    assert judge_all("node.node-3.errors_for < 9s") == ("fail", "node-2", 9)
    assert (
        judge_all("zone.errors_for < 10s")
        == judge_all("update.errors_for < 1s except web")
        == ("inconclusive", None, None)
    )


def test_row_that_is_endless_untested_or_in_doubt_does_not_pass() -> None:
    def judge_row(metric: str, **fields: Any) -> str:
        return judge_rows(f"node.{metric}", make_row(**fields)).status

    untested = make_row("idle", outcome="not_simulated")
    sessions = SessionImpact(
        disconnections=1,
        mean_disconnected_s=2,
        max_disconnected_s=3,
        peak_reconnects_per_s=4,
        still_disconnected=0,
    )
    jobs = JobImpact(lost=6, redelivered=7, longest_redelivery_s=8)
    metrics = (
        "errors_for < 9s",
        "failed_requests < 999",
        "jobs_lost < 9",
        "redelivery < 9s",
        "disconnected < 9s",
        "reconnect_rate < 9/s",
    )

    assert [judge_row(x, is_ongoing=True) for x in metrics] == ["fail"] * 2 + ["pass"] * 4
    assert [judge_row(x, may_be_overloaded=True) for x in metrics] == ["inconclusive"] * 2 + [
        "pass"
    ] * 4
    assert [
        judge_rows(f"node.{x}", make_row(jobs=jobs, sessions=sessions)).value for x in metrics
    ] == [5, 500, 6, 8, 3, 4]
    assert judge_rows("node.jobs_lost < 9", make_row()).value == 0
    assert judge_row("errors_for < 1s", may_be_overloaded=True) == "fail"
    assert (
        judge_row(metrics[4], sessions=sessions.model_copy(update={"still_disconnected": 1}))
        == "fail"
    )
    assert judge_rows("node.errors_for < 9s", make_row(), untested).status == "inconclusive"
    assert (
        judge_rows(
            "node.errors_for < 9s", make_row(), untested, unreached_services=("idle",)
        ).status
        == "pass"
    )


def test_zero_failures_need_three_runs_of_a_finished_event() -> None:
    def judge_zero(*samples: float, **fields: Any) -> str:
        return judge_rows("node.failed_requests <= 0", make_row("a", *samples, **fields)).status

    assert [judge_zero(0, 0, 0), judge_zero(0, 0), judge_zero(0, 0, 0.01)] == [
        "pass",
        "inconclusive",
        "fail",
    ]
    assert judge_zero(0, 0, 0, has_few_requests=True) == "inconclusive"
    assert judge_zero(0, 0, 0, result=Outcome.ROLLED_BACK) == "fail"


def test_approximate_row_can_fail_only_by_a_lasting_outage() -> None:
    def judge_row(limit: str, **fields: Any) -> str:
        return judge_rows(
            f"node.errors_for < {limit}", make_row(method="approximate", **fields)
        ).status

    assert [judge_row("6s"), judge_row("5s"), judge_row("6s", is_ongoing=True)] == [
        "inconclusive",
        "inconclusive",
        "fail",
    ]


def test_availability_passes_only_with_its_whole_range_and_no_caveat() -> None:
    def judge_range(limit: str, name: str = "users", **fields: Any) -> str:
        found = Availability(
            value=0.95,
            low=0.9,
            high=0.99,
            usual_error_rate=0,
            events=(),
            kinds_without_rate=(),
            **fields,
        )
        threshold = parse(f"users.availability > {limit}")
        return evaluate_failure_matrix_threshold(
            threshold, Summary(availability={name: found})
        ).status

    assert [judge_range(x) for x in ("89%", "91%", "98%", "99.5%")] == [
        "pass",
        "inconclusive",
        "inconclusive",
        "fail",
    ]
    assert (
        judge_range("89%", caveat=message("matrix.limit_in_range"))
        == judge_range("89%", "other")
        == "inconclusive"
    )


def test_thresholds_must_name_parts_that_exist() -> None:
    def list_unknown(*texts: str) -> list[str]:
        model = make_model()
        try:
            check_threshold_resources(
                replace(model, scenario=model.scenario.model_copy(update={"thresholds": texts}))
            )
        except ScenarioError as error:
            return [each.path for each in error.problems]
        return []

    known = (
        "resources.web.*/workers.wait < 1s",
        "failure_matrix.node.leader.errors_for < 1s",
        "failure_matrix.*.web.errors_for < 1s",
    )
    unknown = (
        "queues.web.lost < 1",
        "sessions.users.per_task < 1",
        "failure_matrix.node.web.errors_for < 1s",
    )

    assert list_unknown(*known) == []
    assert list_unknown(*unknown) == [f"thresholds[{n}]" for n in range(3)]


def test_short_single_run_is_judged_by_its_segments() -> None:
    run = make_run(
        make_requests(Sent(0, 5, 9, latency_s=0.25), Sent(5, 6, 9, latency_s=0.55), duration_s=6)
    )

    checks = evaluate(
        [f"users.latency.mean < {x}" for x in ("600ms", "400ms", "200ms")], make_metrics(run)
    )

    assert [each.status for each in checks] == ["pass", "inconclusive", "fail"]
    assert get_ends(checks[0].estimate) == (0.3, 0.25, 0.55)


def test_intervals_of_counts_and_times_start_at_zero() -> None:
    def run(count: int) -> RunRecord:
        return make_run(
            make_outage(20, 20 + count),
            make_resource("link", "switch", 0, drops=count),
            failovers=[make_event(20, node_down_s=count)],
            sessions={"chat": make_sessions(connections_by_task={"a": count} if count else {})},
        )

    texts = [
        "resources.link.drops < 9",
        "sessions.chat.per_task < 9",
        "users.failed < 9",
        "users.outage.p50 < 9s",
        "failover.node_down.p50 < 9s",
    ]

    checks = evaluate(texts, make_metrics(run(0), run(1)))

    assert [(each.value, each.low) for each in checks] == [
        (0.5, 0),
        (0.5, 0),
        (100, 0),
        (0, 0),
        (0, 0),
    ]


def test_pattern_of_availabilities_reports_the_lowest() -> None:
    def make(value: float) -> Availability:
        return Availability(
            value=value, low=value, high=value, usual_error_rate=0, events=(), kinds_without_rate=()
        )

    summary = Summary(availability={"users": make(0.99), "staff": make(0.95)})

    worst, named = (
        evaluate_failure_matrix_threshold(parse(f"{x}.availability > 90%"), summary)
        for x in ("*", "users")
    )

    assert (worst.worst_match, worst.value, named.worst_match, named.value) == (
        "staff",
        0.95,
        None,
        0.99,
    )


def test_zero_failures_pass_with_the_value_zero() -> None:
    check = judge_rows("node.errors_for <= 0s", make_row("a", 0, 0, 0))

    assert (check.status, check.value, check.margin) == ("pass", 0, 1)


def test_lost_data_fails_a_matrix_threshold_unless_the_service_is_accepted() -> None:
    row = make_row(result=Outcome.DATA_LOST, lost_data=("db",))
    threshold = parse("failure_matrix.node.errors_for < 99s")
    summary = Summary(failure_matrix=(row,))

    strict = evaluate_failure_matrix_threshold(threshold, summary)
    lenient = evaluate_failure_matrix_threshold(replace(threshold, accepted=("db",)), summary)

    assert (strict.status, strict.reason.params["service"], lenient.status) == (
        "fail",
        "db",
        "pass",
    )


def test_lost_data_fails_the_availability_if_its_event_has_a_rate() -> None:
    def judge(*without_rate: str) -> str:
        found = Availability(
            value=1, low=1, high=1, usual_error_rate=0, events=(), kinds_without_rate=without_rate
        )
        row = make_row(result=Outcome.DATA_LOST, lost_data=("db",))
        summary = Summary(failure_matrix=(row,), availability={"users": found})
        return evaluate_failure_matrix_threshold(parse("users.availability > 90%"), summary).status

    assert [judge("update"), judge("node")] == ["fail", "pass"]


def test_unfinished_row_can_fail_a_threshold_but_not_pass_it() -> None:
    row = make_row(result=Outcome.UNFINISHED, outcome="degraded")

    statuses = [judge_rows(f"node.errors_for < {x}s", row).status for x in (4, 99)]

    assert statuses == ["fail", "inconclusive"]


def test_threshold_on_a_placement_sample_has_its_chance() -> None:
    sample = PlacementSample(draw=3, chance=0.07, service="web", lost=2, tasks=2)

    assert judge_rows("node.errors_for < 4s", make_row(unlucky=sample)).chance == 0.07


def test_threshold_without_rows_has_the_note_of_the_matrix_as_its_reason() -> None:
    note = message("matrix.already_failing")

    assert judge_rows("node.errors_for < 4s", failure_matrix_note=note).reason == note


def test_change_from_a_baseline_of_zero_fails_only_if_it_is_significant() -> None:
    def judge(*current: float) -> str:
        path = "workloads.users.latency_s.p99"
        samples = BaselineAndCurrentSamples({path: [0, 0, 0]}, {path: [*current]}, is_paired=True)
        threshold = parse("users.latency.p99 < baseline + 5%")
        return evaluate_threshold_against_baseline(threshold, ["users"], samples, 3).status

    assert [judge(4, 5, 6), judge(0, 0, 6)] == ["fail", "inconclusive"]


def test_relative_threshold_judges_only_its_own_metric_of_each_match() -> None:
    """The p99 of the users rises by 10%, and the CPU of node-2 by 20%."""
    paths = {"workloads.users.latency_s.p99": 110, "nodes.node-1.cpu": 90, "nodes.node-2.cpu": 120}
    before = {path: [100.0] * 3 for path in (*paths, "workloads.users.latency_s.p50")}
    after = {path: [value] * 3 for path, value in paths.items()}
    texts = (
        "users.latency.p99 < baseline + 15%",
        "nodes.*.cpu < baseline + 15%",
        "users.latency.p50 < baseline + 15%",
        "users.latency.p90 < baseline + 15%",
        "baseline: +5%",
    )
    metrics = make_metrics(*[make_busy_run()] * 3)
    scenario = metrics.model.scenario.model_copy(update={"thresholds": texts})

    checks = evaluate_thresholds(
        scenario, metrics, BaselineAndCurrentSamples(before, after, is_paired=True)
    )

    assert [(each.status, each.value) for each in checks] == [
        ("pass", near(0.1)),
        ("fail", near(0.2)),
        ("inconclusive", None),
        ("inconclusive", None),
        ("fail", near(0.1)),
    ]
    assert checks[1].worst_match == "node-2"


def test_outage_of_a_workload_is_a_quantile_over_the_runs() -> None:
    runs = [make_run(make_outage(20, 20 + x), failovers=[make_event(20)]) for x in (2, 3, 10)]

    checks = evaluate(["users.outage.p50 < 99s", "users.outage < 99s"], make_metrics(*runs))

    assert [each.value for each in checks] == near([3, 10])


def test_unknown_resource_is_reported_at_its_place() -> None:
    model = make_model(thresholds="[resources.gone/cpu.utilization < 50%]")

    with pytest.raises(ScenarioError) as error:
        check_threshold_resources(model)

    assert [(x.code, x.path, x.line) for x in error.value.problems] == [
        ("UNKNOWN_RESOURCE", "thresholds[0]", 6)
    ]


def test_calculated_row_neither_passes_nor_fails_by_its_figure() -> None:
    row = make_row(method="screened")

    checks = [judge_rows(f"node.errors_for < {x}s", row) for x in (1, 99)]

    assert {(x.status, x.reason.code) for x in checks} == {("inconclusive", "matrix.only_screened")}


def test_lost_data_counts_although_no_request_reaches_the_store() -> None:
    row = make_row("db", kind="update", outcome="not_simulated", lost_data=("db",))

    assert judge_rows("update.errors_for < 9s", row, unreached_services=("db",)).status == "fail"


def test_lost_jobs_need_no_three_runs_to_pass_a_limit_of_zero() -> None:
    assert (
        judge_rows("node.jobs_lost <= 0", make_row("a", 5, 5, 5, has_few_requests=True)).status
        == "pass"
    )


def test_harm_of_a_row_counts_its_sessions_and_only_requests_that_are_at_risk() -> None:
    sessions = SessionImpact(
        disconnections=3,
        mean_disconnected_s=2,
        max_disconnected_s=3,
        peak_reconnects_per_s=4,
        still_disconnected=0,
    )
    rows = [
        make_row("a", 0, sessions=sessions),
        make_row(method="screened"),
        make_row("a", 0),
        make_row(method="screened", risk=0),
        make_row(method="screened", outcome="not_simulated", result="not_tested"),
    ]

    assert [row.harm for row in rows] == [HarmLevel.BRIEF_OUTAGE] * 2 + [HarmLevel.NONE] * 3
