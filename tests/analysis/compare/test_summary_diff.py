"""Comparisons judge the max load, the failure matrix and new findings."""

from __future__ import annotations

from functools import cache
from pathlib import Path

import pytest

import netsim
from netsim.analysis.compare.calculated import calculate_capacity_rps
from netsim.analysis.compare.diff import compare_results
from netsim.core.messages import message
from netsim.core.stats.intervals import Estimate
from netsim.results.result import ResultData
from netsim.results.schema.base import SampledEstimate
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.other_work import JobImpact, SessionImpact
from netsim.results.schema.summary import Capacity, CpuCeiling, ResourceLimit, Summary
from netsim.results.schema.thresholds import ThresholdResult
from netsim.scenario.findings import Finding
from tests.analysis.capacity.trials import make_check
from tests.analysis.sample_results import scale_samples
from tests.report.text.sample_results import complete_row
from tests.results.fake_results import make_result
from tests.results.made_up import make_model
from tools.consistency.gate import DEPLOYMENTS, try_mutations

P99 = "workloads.users.latency_s.p99"
AUTOSCALE = "{min: 1, max: 4, target: {requests: 50/s}}"
STACK = """services:
  {name}:
    image: registry.example/web:1
    ports: ["80:80"]
    deploy:
      replicas: {replicas}
      resources: {{limits: {{cpus: "2"}}}}
"""


make_plain_result = cache(make_result)


def with_summary(**fields: object) -> ResultData:
    plain = make_plain_result()
    update = {"summary": Summary(load_rps=100, **fields), "samples": {P99: plain.samples[P99]}}
    return plain.model_copy(update=update)


def with_capacity(*rps: float | None) -> ResultData:
    return with_summary(capacity=Capacity(factor=Estimate(), rps=Estimate(*rps)))


def with_node_loss(node: str, failed: list[float], **fields: object) -> ResultData:
    row = {
        "outcome": "recovered",
        "errors_for_s": SampledEstimate.from_samples([6, 6, 6]),
        "failed_requests": SampledEstimate.from_samples(failed),
        **fields,
    }
    return with_summary(
        failure_matrix=[FailureImpact(kind="node", target=node, observed_s=60, **complete_row(row))]
    )


@pytest.mark.parametrize(
    ("before", "after", "is_regression"),
    [
        ((1000, 950, 1050), (880, 840, 920), True),
        ((1000, 950, 1050), (930, 880, 980), False),
        ((1000, 400, 2500), (500, 200, 1200), True),
        ((1000, 950, 1050), (2000, 1900, 2100), False),
        ((1000, 950, 1050), (0, None, 1), True),
        ((None, 1000, None), (500, 480, 520), True),
        ((1000, 950, 1050), (None, 500, None), False),  # The search stopped at 500 req/s.
    ],
)
def test_lower_max_load_is_a_regression(
    before: tuple[float, ...], after: tuple[float, ...], *, is_regression: bool
) -> None:
    assert (
        compare_results(with_capacity(*before), with_capacity(*after)).regression is is_regression
    )


@pytest.mark.parametrize(
    ("failed", "fields", "is_regression"),
    [
        ([150, 110, 170], {}, False),
        ([400, 420, 390], {}, True),
        ([100, 110, 90], {"outcome": "degraded"}, True),
        ([100, 110, 90], {"outcome": "not_recovered", "is_ongoing": True}, True),
    ],
)
def test_worse_node_failure_is_a_regression_on_whichever_node(
    failed: list[float], fields: dict[str, object], *, is_regression: bool
) -> None:
    before = with_node_loss("a-1", [100, 110, 90])
    after = with_node_loss("a-2", failed, **fields)

    assert compare_results(before, after).regression is is_regression
    assert not compare_results(after, before).regression


@pytest.mark.parametrize(("outage_s", "is_regression"), [(1.2, False), (3.5, True)])
def test_outage_from_one_run_must_be_long_to_be_a_regression(
    outage_s: float, *, is_regression: bool
) -> None:
    def with_outage(value_s: float) -> ResultData:
        one_run = SampledEstimate(value_s, value_s / 3, value_s * 3, samples=(value_s,))
        return with_node_loss("a-1", [3], errors_for_s=one_run)

    assert compare_results(with_outage(0.2), with_outage(outage_s)).regression is is_regression


@pytest.mark.parametrize(("downtime_s", "is_regression"), [(3, False), (30, True)])
def test_longer_disconnection_of_sessions_is_a_regression(
    downtime_s: float, *, is_regression: bool
) -> None:
    def with_downtime(value_s: float) -> ResultData:
        sessions = SessionImpact(
            disconnections=500,
            mean_disconnected_s=value_s,
            max_disconnected_s=2 * value_s,
            peak_reconnects_per_s=100,
            still_disconnected=0,
        )
        return with_node_loss("a-1", [0, 0, 0], sessions=sessions)

    assert compare_results(with_downtime(2), with_downtime(downtime_s)).regression is is_regression


def test_losing_many_more_jobs_is_a_regression() -> None:
    few, many = (
        with_node_loss(
            "a-1",
            [0, 0, 0],
            outcome="degraded",
            jobs=JobImpact(lost=lost, redelivered=0, longest_redelivery_s=0),
        )
        for lost in (0, 40)
    )

    assert [change.metric for change in compare_results(few, many).regressions] == [
        "failure_matrix.node.jobs_lost"
    ]
    assert not compare_results(many, few).regression


def with_rows(*rows: tuple[str, tuple[str, ...], list[float]]) -> ResultData:
    """Return crashes of nodes with some services. That of `db` is an outage without an end."""
    matrix = []
    for node, services, failed in rows:
        ending = {"outcome": "not_recovered", "is_ongoing": True} if "db" in services else {}
        matrix += with_node_loss(node, failed, services=services, **ending).summary.failure_matrix
    return with_summary(failure_matrix=matrix)


def test_endless_outage_hides_no_other_crash() -> None:
    pinned = ("data-1", ("db",), [2400.0] * 3)
    before = with_rows(pinned, ("app-1", ("web",), [100, 110, 90]))
    after = with_rows(pinned, ("app-1", ("web",), [850, 870, 890]))

    comparison = compare_results(before, after)

    assert [each.b for each in comparison.regressions] == [870]


def test_rows_follow_their_services_to_other_nodes() -> None:
    light, heavy = [30.0, 33, 27], [600.0, 660, 540]
    before = with_rows(("app-1", ("web",), light), ("app-2", ("web", "cache"), heavy))
    after = with_rows(("app-1", ("web", "cache"), heavy), ("app-2", ("web",), light))

    comparison = compare_results(before, after)

    assert (comparison.regression, comparison.inconclusive) == (False, False)


@pytest.mark.parametrize(("failed", "is_open"), [(170, False), (300, True)])
def test_one_run_of_a_much_worse_row_decides_nothing(failed: float, *, is_open: bool) -> None:
    comparison = compare_results(with_node_loss("a-1", [100]), with_node_loss("a-1", [failed]))

    assert (comparison.regression, comparison.inconclusive) == (False, is_open)


@pytest.mark.parametrize(("rps", "is_open"), [(930, False), (800, True)])
def test_much_lower_max_load_with_a_wide_interval_is_undecided(rps: int, *, is_open: bool) -> None:
    comparison = compare_results(with_capacity(1000, 850, 1150), with_capacity(rps, 700, 1000))

    assert (comparison.regression, comparison.inconclusive) == (False, is_open)


@pytest.mark.parametrize(
    ("rps", "verdict"),
    [
        ((960, 955, 965), "unclear"),  # The intervals lie apart, but by less than 5%.
        ((1060, 1050, 1070), "better"),
        ((800, 790, 810), "worse"),
        ((None, 500, None), "unclear"),
    ],
)
def test_precise_max_load_must_change_by_five_percent(
    rps: tuple[float | None, ...], verdict: str
) -> None:
    change, *_ = compare_results(with_capacity(1000, 990, 1010), with_capacity(*rps)).differences

    assert (change.metric, change.verdict, change.is_undecided) == ("capacity.rps", verdict, False)


@pytest.mark.parametrize(
    ("before", "after", "ends"),
    [
        ((1000, 800, 1250), (500, 250, 600), (-0.8, -0.25)),
        ((1000, 800, 1250), (None, 2500, None), (1, None)),
        ((None, 1000, None), (500, 250, 600), (None, -0.4)),
        ((1000, 800, 1250), (1000, 800, 1250), (None, None)),
    ],
)
def test_change_of_the_max_load_has_the_range_that_both_intervals_allow(
    before: tuple[float, ...], after: tuple[float, ...], ends: tuple[float | None, ...]
) -> None:
    comparison = compare_results(with_capacity(*before), with_capacity(*after))

    (change,) = (each for each in comparison.differences if each.section == "max_load")
    assert (change.relative.low, change.relative.high) == pytest.approx(ends)


@pytest.mark.parametrize(("rps", "verdict"), [(980, "same"), (900, "worse"), (1100, "better")])
def test_calculated_capacity_needs_no_significance(rps: float, verdict: str) -> None:
    comparison = compare_results(with_summary(), with_summary(), capacities=(1000, rps))

    (change,) = (each for each in comparison.differences if each.section == "calculated")
    assert change.verdict == verdict


@pytest.mark.slow
def test_stack_with_fewer_cpus_regresses_and_shows_no_guessed_figure(tmp_path: Path) -> None:
    six, four = (write_stack(tmp_path, "web", replicas) for replicas in (6, 4))

    comparison = netsim.compare(six, four, effort="verdict")

    assert [(x.metric, x.a, x.b) for x in comparison.differences] == [("services.web.cpus", 12, 8)]
    assert comparison.regression


def test_result_without_a_capacity_search_is_compared_with_a_note() -> None:
    comparison = compare_results(with_capacity(1000, 950, 1050), with_summary())

    assert [note.code for note in comparison.notes] == ["analysis.not_compared"]


def write_stack(folder: Path, name: str, replicas: int) -> Path:
    path = folder / f"{name}-{replicas}.yml"
    path.write_text(STACK.format(name=name, replicas=replicas))
    return path


@pytest.mark.slow
def test_finding_is_new_unless_its_service_was_only_renamed(tmp_path: Path) -> None:
    six, one, renamed = (
        netsim.run(write_stack(tmp_path, *stack), runs=1, effort="verdict")
        for stack in (("web", 6), ("web", 1), ("shop", 1))
    )

    assert "single-replica" in {each.code for each in netsim.compare(six, one).new_findings}
    assert netsim.compare(one, renamed).new_findings == ()


@pytest.mark.full
def test_cutting_six_replicas_to_one_fails_for_files_and_for_saved_results(tmp_path: Path) -> None:
    before = write_stack(tmp_path, "web", 6)
    after = write_stack(tmp_path, "web", 1)
    known_cpu = netsim.Overrides({"services.web.work.cpu": "10ms"})

    from_files = netsim.compare(before, after, shared_overrides=known_cpu, effort="quick")
    for name, result in zip("ab", from_files.results, strict=True):
        netsim.Result.wrap(result).save(tmp_path / name)
    from_folders = netsim.compare(tmp_path / "a", tmp_path / "b")

    for comparison in (from_files, from_folders):
        assert "capacity.rps" in {change.metric for change in comparison.regressions}


@pytest.mark.full
def test_gate_tells_harmful_changes_from_harmless_ones() -> None:
    """The consistency check `gate` tries all changes on ten deployments."""
    harmful = ["one replica fewer", "pinned to a node", "two managers", "no health check"]
    harmless = ["seed 2", "service name"]

    outcomes = try_mutations(DEPLOYMENTS["three-managers"], [*harmful, *harmless])

    assert [each.category for each in outcomes] == ["caught"] * 4 + ["passed"] * 2


def test_lower_max_load_leads_the_regressions() -> None:
    after = scale_samples(with_capacity(600, 580, 620), {P99: 3})

    first, second, *_ = compare_results(with_capacity(1000, 950, 1050), after).differences

    assert (first.b, second.metric) == (600, "users.latency.p99")


@pytest.mark.parametrize(
    ("failed", "is_regression"),
    [([140, 154, 126], False), ([170, 187, 153], True), ([90, 400, 110], False)],
)
def test_half_as_many_failures_again_count_if_each_pair_of_runs_shows_them(
    failed: list[float], *, is_regression: bool
) -> None:
    before = with_node_loss("a-1", [100, 110, 90])

    assert compare_results(before, with_node_loss("a-1", failed)).regression is is_regression


@pytest.mark.parametrize(("factor", "verdict"), [(3.6, "same"), (3.4, "worse"), (4.7, "better")])
def test_saved_results_compare_their_first_limits_with_more_tolerance(
    factor: float, verdict: str
) -> None:
    def with_limits(*factors: float) -> ResultData:
        limits = [
            ResourceLimit(resource="a-1/cpu", kind="cpu", owner="a", factor=x) for x in factors
        ]
        return with_summary(capacity=Capacity(factor=Estimate(), rps=Estimate(), limits=limits))

    comparison = compare_results(with_limits(4, 9), with_limits(factor, 7), capacities=(50, None))

    (change,) = (each for each in comparison.differences if each.section == "calculated")
    assert (change.a, change.b, change.verdict) == (400, 100 * factor, verdict)


def test_calculated_capacity_of_assumed_nodes_is_only_a_ratio() -> None:
    assumed = with_summary(unknowns=("nodes",))

    (change,) = compare_results(assumed, assumed, capacities=(1000, 750)).regressions

    assert (change.a, change.b, change.relative.value) == (None, None, -0.25)


@pytest.mark.parametrize(
    "sections",
    [
        {"load": "{users: {from: outside, to: 'web:80', users: 9, think_time: 2s}}"},
        {"services": f"{{web: {{ports: ['80:80'], work: {{cpu: 1ms}}, autoscale: {AUTOSCALE}}}}}"},
    ],
    ids=["users", "autoscaling"],
)
def test_capacity_is_calculated_only_for_fixed_rates_and_tasks(sections: dict[str, str]) -> None:
    assert calculate_capacity_rps(make_model(**sections)) is None


def with_services(unknowns: tuple[str, ...], tasks: int, db: dict[str, object]) -> ResultData:
    """Return three nodes with 2 CPUs. web has 0.75 CPUs per task and calls db, but not mail."""
    ceiling = CpuCeiling(service="web", replicas=tasks, cpus_per_task=0.75, kind="threads")
    result = with_summary(unknowns=unknowns, cpu_ceilings=[ceiling])
    services = [
        result.setup.services[0].model_copy(
            update={"name": name, "tasks": tasks, "callees": ["db"]}
        )
        for name in ("web", "db", "mail")
    ]
    setup = result.setup.model_copy(update={"services": services})
    return result.model_copy(update={"setup": setup, "inputs": {"services": {"db": db}}})


@pytest.mark.parametrize(
    ("unknowns", "db", "expected"),
    [
        (("cpu",), {}, {"nodes.cpus": (6, 6), "services.db.cpus": (6, 4)}),
        (("cpu", "nodes"), {}, {"services.db.tasks": (4, 2)}),
        (("cpu", "nodes"), {"resources": {"limits": {"cpus": 2.5}}}, {"services.db.cpus": (10, 5)}),
        (("cpu", "nodes"), {"mode": "global"}, {}),
    ],
)
def test_without_cpu_times_each_service_on_the_path_is_compared(
    unknowns: tuple[str, ...], db: dict[str, object], expected: dict[str, tuple[int, int]]
) -> None:
    comparison = compare_results(*(with_services(unknowns, tasks, db) for tasks in (4, 2)))

    changes = {each.metric: (each.a, each.b) for each in comparison.differences}
    assert changes == {"services.web.cpus": (3, 1.5)} | expected


@pytest.mark.parametrize(
    ("before", "after", "is_new"),
    [
        ({"own": "pass"}, {"own": "fail"}, True),
        ({"own": "pass"}, {"own": "inconclusive"}, False),
        ({"own": "inconclusive"}, {"own": "fail"}, False),
        ({}, {"own": "fail"}, False),
        ({"other default": "pass", "own": "fail"}, {"default": "fail"}, True),
        ({"other default": "fail"}, {"default": "fail"}, False),
    ],
)
def test_failed_threshold_is_new_only_if_it_passed_before(
    before: dict[str, str], after: dict[str, str], *, is_new: bool
) -> None:
    def with_checks(statuses: dict[str, str]) -> ResultData:
        figures = {"value": 3, "low": 1, "high": 4, "limit": 2, "unit": "s"}
        checks = [
            ThresholdResult(
                text=text,
                status=status,
                implicit=None if text == "own" else message("implicit.healthy"),
                **figures,
            )
            for text, status in statuses.items()
        ]
        return with_summary().model_copy(update={"thresholds": checks})

    assert len(compare_results(with_checks(before), with_checks(after)).new_failures) == is_new


@pytest.mark.parametrize(
    ("subject", "severity", "counts"),
    [
        ("db", "warning", (0, 0)),
        ("db", "error", (1, 0)),
        ("web", "warning", (1, 1)),
        ("web", "note", (0, 1)),
    ],
)
def test_finding_is_new_for_another_service_or_if_it_is_more_serious(
    subject: str, severity: str, counts: tuple[int, int]
) -> None:
    def with_finding(subject: str, severity: str) -> ResultData:
        place = {"file": "stack.yml", "line": 3, "subjects": (subject,)}
        detail = message("analysis.unexplained")
        finding = Finding(code="single-replica", severity=severity, detail=detail, **place)
        return with_summary().model_copy(update={"findings": [finding]})

    comparison = compare_results(with_finding("db", "warning"), with_finding(subject, severity))

    assert (len(comparison.new_findings), len(comparison.resolved_findings)) == counts
    assert comparison.regression == bool(counts[0])


@pytest.mark.parametrize(
    ("status", "margin", "is_crossed"),
    [("inconclusive", -0.05, True), ("fail", -0.5, True), ("pass", 0.1, False)],
)
def test_threshold_that_a_change_crosses_is_listed(status, margin, is_crossed) -> None:
    old = make_check(0.5).model_copy(update={"implicit": None})
    new = old.model_copy(update={"status": status, "margin": margin})
    a, b = (make_plain_result().model_copy(update={"thresholds": (x,)}) for x in (old, new))

    crossed = compare_results(a, b).crossed_thresholds

    assert [(each.a, each.b) for each in crossed] == [(old, new)] * is_crossed
