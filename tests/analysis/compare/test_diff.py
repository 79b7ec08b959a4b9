"""Tests of the verdicts, the order and the caveats of a comparison."""

from __future__ import annotations

from collections.abc import Mapping
from copy import deepcopy
from dataclasses import astuple

import pytest

import netsim
from netsim.analysis.compare.diff import compare_results
from netsim.analysis.compare.result import ComparisonData, MetricChange
from netsim.results.result import ResultData
from netsim.results.schema.base import SampledEstimate
from netsim.results.schema.failovers import FailoverMetrics
from netsim.results.schema.summary import Summary
from tests.analysis.sample_results import scale_samples
from tests.results.fake_results import make_result

P99 = "workloads.users.latency_s.p99"
MIXED_FACTORS = {
    P99: 1.05,
    "workloads.users.latency_s.p50": 0.9,
    "workloads.users.latency_s.p95": 1.005,
    "workloads.users.throughput_per_s": 0.9,
    "resources.web.1/workers.utilization": 1.5,
    "nodes.worker-1.cpu": 1.2,
}


@pytest.fixture(scope="module")
def baseline() -> ResultData:
    return make_result()


def index_changes(comparison: ComparisonData) -> Mapping[str, MetricChange]:
    return {change.metric: change for change in comparison.differences}


def change_manifest(original: ResultData, **fields: object) -> ResultData:
    return original.model_copy(update={"manifest": original.manifest.model_copy(update=fields)})


@pytest.mark.slow
def test_identical_results_have_no_changes(baseline: ResultData) -> None:
    comparison = compare_results(baseline, baseline)

    assert comparison.paired
    assert (comparison.notes, comparison.inputs) == ((), ())
    assert {change.verdict for change in comparison.differences} == {"same"}


@pytest.mark.parametrize(
    ("metric", "verdict"),
    [
        ("users.latency.p99", "worse"),
        ("users.throughput", "worse"),
        ("users.latency.p50", "better"),
        ("users.latency.p95", "same"),  # The change is significant, but below 1%.
        ("resources.web.1/workers.utilization", "changed"),
        ("nodes.worker-1.cpu", "changed"),
        ("nodes.worker-*.cpu", "worse"),
    ],
)
def test_verdict_depends_on_direction_and_size(
    baseline: ResultData, metric: str, verdict: str
) -> None:
    comparison = compare_results(baseline, scale_samples(baseline, MIXED_FACTORS))

    assert index_changes(comparison)[metric].verdict == verdict


def test_workload_regressions_are_listed_first(baseline: ResultData) -> None:
    comparison = compare_results(baseline, scale_samples(baseline, MIXED_FACTORS))

    assert [change.metric for change in comparison.differences[:7]] == [
        "users.throughput",
        "users.latency.p99",
        "users.latency.p50",
        "users.errors",  # Unchanged, but a headline metric.
        "nodes.worker-*.cpu",
        "resources.web.1/workers.utilization",
        "nodes.worker-1.cpu",
    ]


def test_changed_inputs_start_with_load_and_end_with_options(baseline: ResultData) -> None:
    inputs = deepcopy(baseline.inputs)
    inputs["name"] = "another name"
    inputs["nodes"]["db"] = {"count": 2, "cores": 4}
    inputs["services"]["web"]["replicas"] = 8
    del inputs["services"]["web"]["networks"]
    inputs["load"]["users"]["rate"] = "300/s"
    changed = change_manifest(baseline, seed=2).model_copy(update={"inputs": inputs})

    changes = compare_results(baseline, changed).inputs

    assert [(change.path, change.a, change.b) for change in changes] == [
        ("load.users.rate", "{poisson: 100/s}", "300/s"),
        ("services.web.replicas", "2", "8"),
        ("services.web.networks", "[net]", None),
        ("nodes.db", None, "{count: 2, cores: 4}"),
        ("--seed", "1", "2"),
    ]


def test_different_seeds_hide_a_small_change(baseline: ResultData) -> None:
    changed = change_manifest(scale_samples(baseline, {P99: 1.02}), seed=2)

    comparison = compare_results(baseline, changed)

    assert not comparison.paired
    assert [note.code for note in comparison.notes] == ["analysis.seeds_differ"]
    assert index_changes(comparison)["users.latency.p99"].verdict == "unclear"


def test_large_noisy_change_is_a_possible_regression(baseline: ResultData) -> None:
    comparison = compare_results(baseline, scale_samples(baseline, {P99: (1.05, 1.6, 2.27)}))

    assert not comparison.regressions
    assert index_changes(comparison)["users.latency.p99"].is_possible_regression
    assert comparison.inconclusive


def test_completion_rate_is_judged_instead_of_throughput_if_load_differs(
    baseline: ResultData,
) -> None:
    factors = {
        "workloads.users.throughput_per_s": 2.0,
        "workloads.users.offered_per_s": 3.0,
        P99: 1.5,
    }
    inputs = deepcopy(baseline.inputs)
    inputs["load"]["users"]["rate"] = "300/s"
    changed = scale_samples(baseline, factors).model_copy(update={"inputs": inputs})

    changes = index_changes(compare_results(baseline, changed))

    assert changes["users.throughput"].verdict == "changed"
    assert (
        changes["users.completion_rate"].verdict == changes["users.latency.p99"].verdict == "worse"
    )
    assert changes["users.completion_rate"].b == pytest.approx(2 / 3, rel=0.01)


def test_errors_that_rise_from_zero_are_a_regression(baseline: ResultData) -> None:
    comparison = compare_results(baseline, make_result(errors=30))

    assert index_changes(comparison)["users.errors"].verdict == "worse"


def test_disjoint_services_are_noted(baseline: ResultData) -> None:
    services = [spec.model_copy(update={"name": "other"}) for spec in baseline.setup.services]
    setup = baseline.setup.model_copy(update={"services": services})

    comparison = compare_results(baseline, baseline.model_copy(update={"setup": setup}))

    assert [note.code for note in comparison.notes] == ["analysis.no_common_service"]
    assert comparison.inconclusive


def test_cpu_usage_of_a_group_covers_the_nodes_that_one_side_lacks(baseline: ResultData) -> None:
    busy = baseline.samples["nodes.worker-1.cpu"]
    idle = {path: [0.0] * len(busy) for path in ("nodes.worker-2.cpu", "nodes.worker-3.cpu")}
    before = baseline.model_copy(update={"samples": baseline.samples | idle})
    samples = {path: values for path, values in baseline.samples.items() if path not in idle}

    comparison = compare_results(before, baseline.model_copy(update={"samples": samples}))

    assert index_changes(comparison)["nodes.worker-*.cpu"].relative.value == pytest.approx(2)


@pytest.mark.parametrize(
    ("settings", "is_regression"),
    [({}, False), ({"duration": "9s"}, True), ({"profile": "host.yaml"}, True)],
)
def test_saved_results_that_differ_only_in_a_name_have_only_noise(
    baseline: ResultData, settings: dict[str, str], *, is_regression: bool
) -> None:
    """A file that the input names may have changed too."""
    inputs = baseline.inputs | {key: settings[key] for key in settings.keys() & {"profile"}}
    renamed = inputs | settings | {"services": {"shop": inputs["services"]["web"]}}
    before = baseline.model_copy(update={"inputs": inputs})
    after = scale_samples(baseline, {P99: 1.05}).model_copy(update={"inputs": renamed})

    comparison = netsim.compare(before, after)

    assert (comparison.renamed, comparison.regression) == ({"web": "shop"}, is_regression)


def test_workload_on_one_side_only_is_noted(baseline: ResultData) -> None:
    workloads = baseline.workload_metrics | {"shop": baseline.workload_metrics["users"]}
    changed = baseline.model_copy(update={"workload_metrics": workloads})

    (note,) = compare_results(baseline, changed).notes

    assert (note.code, note.params) == ("analysis.unmatched_workloads", {"workloads": ("shop",)})


@pytest.mark.slow
def test_comparison_converts_to_dict_and_frame(baseline: ResultData) -> None:
    comparison = netsim.compare(baseline, scale_samples(baseline, {P99: 1.05}))

    document = comparison.to_dict()
    assert document["regression"] is True
    assert document["differences"][0]["metric"] == "users.latency.p99"
    assert document["differences"][0]["relative"]["value"] == pytest.approx(0.05)
    assert comparison.frame.loc["users.latency.p99", "relative_low"] == pytest.approx(0.05)


@pytest.mark.parametrize(
    ("factors", "verdict"),
    [((4, 7, 14), "worse"), ((1, 1, 14), "unclear"), ((1.1, 1.5, 2), "unclear")],
)
def test_metric_that_doubles_in_every_run_is_worse_without_being_significant(
    baseline: ResultData, factors: tuple[float, ...], verdict: str
) -> None:
    values = [value * factor for value, factor in zip(baseline.samples[P99], factors, strict=True)]
    slower = baseline.model_copy(update={"samples": baseline.samples | {P99: values}})

    change = index_changes(compare_results(baseline, slower))["users.latency.p99"]

    assert change.p_adjusted > 0.01
    assert change.verdict == verdict


@pytest.mark.parametrize(
    ("after_s", "verdict"),
    [
        ([0.1075, 0.1095, 0.109], "worse"),
        ([0.0875, 0.0895, 0.0860], "unclear"),  # The intervals do not overlap.
        ([0.0821, 0.0807, 0.0815], "unclear"),  # Each run is 1.3% slower, which may be 1%.
    ],
)
def test_metric_is_worse_only_if_that_is_significant_after_the_correction(
    baseline: ResultData, after_s: list[float], verdict: str
) -> None:
    before, after = (
        baseline.model_copy(update={"samples": baseline.samples | {P99: values}})
        for values in ([0.081, 0.0797, 0.0804], after_s)
    )

    change = index_changes(compare_results(before, after))["users.latency.p99"]

    assert change.verdict == verdict


def test_cpu_change_below_one_percentage_point_is_no_regression(baseline: ResultData) -> None:
    idle = scale_samples(baseline, {"nodes.worker-1.cpu": 0.01})

    comparison = compare_results(idle, scale_samples(idle, {"nodes.worker-1.cpu": 1.2}))

    assert index_changes(comparison)["nodes.worker-*.cpu"].verdict == "same"


def with_samples(result: ResultData, path: str, values: list[float]) -> ResultData:
    return result.model_copy(update={"samples": {path: values}})


@pytest.mark.parametrize(
    ("path", "before", "after", "verdict", "is_open"),
    [
        ("latency_s.p99", [0.2], [0.23], "unclear", False),
        ("latency_s.p99", [0.2], [0.25], "unclear", True),
        ("latency_s.p99", [0.2], [0.12], "unclear", False),
        ("latency_s.p99", [0.2], [0.41], "worse", False),
        ("latency_s.p999", [0.2], [0.9], "unclear", False),  # A few requests decide it.
        ("jitter_s", [0.2], [0.3], "unclear", False),
        ("error_rate", [0.002], [0.009], "unclear", False),  # Less than a percentage point.
        ("error_rate", [0.04], [0.06], "unclear", True),
        ("error_rate", [0.002], [0.02], "worse", False),
        # With four runs, the means must double, and the runs must lie apart.
        ("latency_s.p99", [2, 3, 2, 3], [4, 12, 4, 12], "worse", False),
        ("latency_s.p99", [2, 3, 2, 3], [2.5, 12, 4, 12], "unclear", True),
        ("latency_s.p99", [2, 3, 2, 3], [4, 12, 12], "unclear", True),
    ],
)
def test_large_change_of_a_steady_metric_is_undecided_until_it_doubles(
    baseline: ResultData,
    path: str,
    before: list[float],
    after: list[float],
    verdict: str,
    *,
    is_open: bool,
) -> None:
    sides = (with_samples(baseline, f"workloads.users.{path}", each) for each in (before, after))

    comparison = compare_results(*sides)

    (change,) = comparison.differences
    assert (change.verdict, comparison.inconclusive) == (verdict, is_open)
    assert change.runs == len(after)


def with_recovery(result: ResultData, fault: str, *times_s: float) -> ResultData:
    unknown = SampledEstimate.from_samples([None] * len(times_s))
    milestones = dict.fromkeys(FailoverMetrics.model_fields, unknown)
    milestones |= {"fault": fault, "recovered_s": SampledEstimate.from_samples(times_s)}
    failovers = [FailoverMetrics.model_construct(**milestones)]
    summary = Summary(unknowns=("load",))
    return result.model_copy(update={"failovers": failovers, "summary": summary})


@pytest.mark.parametrize(
    ("before_s", "after_s", "verdict", "is_open"),
    [
        ([10, 12, 11], [14, 16.1, 15], "worse", False),
        ([10], [14], "unclear", False),
        ([10], [16], "unclear", True),
        ([2], [4], "unclear", False),  # It has doubled, but by less than 3 s.
    ],
)
def test_recovery_time_is_compared_even_at_an_assumed_load(
    baseline: ResultData,
    before_s: list[float],
    after_s: list[float],
    verdict: str,
    *,
    is_open: bool,
) -> None:
    sides = (with_recovery(baseline, "crash worker-1", *each) for each in (before_s, after_s))

    comparison = compare_results(*sides)

    (change,) = comparison.differences
    assert (change.metric, change.verdict) == ("failover.recovered", verdict)
    assert comparison.inconclusive is is_open


def test_recovery_times_of_different_faults_are_not_compared(baseline: ResultData) -> None:
    sides = (with_recovery(baseline, f"crash worker-{number}", 10) for number in (1, 2))

    comparison = compare_results(*sides)

    assert [each.code for each in comparison.undecided] == ["analysis.nothing_compared"]


@pytest.mark.parametrize(
    ("unknown", "metrics"),
    [
        ("nodes", {"users.latency.p99", "users.throughput"}),
        ("cpu", {"users.throughput"}),
        ("load", set()),
    ],
)
def test_metrics_that_rest_on_an_assumed_input_are_left_out(
    baseline: ResultData, unknown: str, metrics: set[str]
) -> None:
    paths = (P99, "workloads.users.throughput_per_s", "nodes.worker-1.cpu")
    update = {"samples": dict.fromkeys(paths, [0.5]), "summary": Summary(unknowns=(unknown,))}

    comparison = compare_results(baseline, baseline.model_copy(update=update))

    assert {x.metric for x in comparison.differences if x.section != "calculated"} == metrics


@pytest.mark.parametrize(
    ("fields", "notes", "doubts"),
    [
        ({"runs": 1}, ["analysis.single_run"], []),
        ({"runs": 2}, ["analysis.run_counts_differ"], []),
        ({"interrupted": True}, [], ["analysis.side_interrupted"]),
    ],
)
def test_either_side_can_have_too_few_runs(
    baseline: ResultData, fields: dict[str, object], notes: list[str], doubts: list[str]
) -> None:
    whole = with_samples(baseline, P99, [0.2])
    short = change_manifest(whole, **fields)

    for comparison in (compare_results(whole, short), compare_results(short, whole)):
        assert [each.code for each in comparison.notes] == notes
        assert [each.code for each in comparison.undecided] == doubts


def test_results_without_a_common_workload_are_inconclusive(baseline: ResultData) -> None:
    workloads = {"shop": baseline.workload_metrics["users"]}

    comparison = compare_results(
        baseline, baseline.model_copy(update={"workload_metrics": workloads})
    )

    assert [each.code for each in comparison.undecided] == ["analysis.nothing_compared"]


@pytest.mark.parametrize("fields", [{}, {"runs": 5}])
def test_saved_results_of_the_same_input_are_still_compared(
    baseline: ResultData, fields: dict[str, object]
) -> None:
    after = change_manifest(scale_samples(baseline, {P99: 1.05}), **fields)

    assert netsim.compare(baseline, after).regression


def test_results_cannot_be_changed_by_options(baseline: ResultData) -> None:
    with pytest.raises(netsim.EngineError):
        netsim.compare(baseline, baseline, overrides={"services.web.replicas": 2})
    with pytest.raises(netsim.EngineError):
        netsim.compare(baseline, baseline, shared_overrides=netsim.Overrides(load=2))


def test_regression_outweighs_a_doubt(baseline: ResultData) -> None:
    after = change_manifest(scale_samples(baseline, {P99: 1.5}), interrupted=True)

    comparison = compare_results(baseline, after)

    assert (comparison.regression, comparison.inconclusive) == (True, False)


@pytest.mark.parametrize(
    ("calls", "path"),
    [([{"to": "db", "count": 3}], "services.web.calls[0].count"), ([], "services.web.calls")],
)
def test_lists_of_the_same_length_are_compared_item_by_item(
    baseline: ResultData, calls: list[dict[str, object]], path: str
) -> None:
    before, after = (
        baseline.model_copy(
            update={"inputs": {"services": {"web": {"calls": each}}}, "samples": {}}
        )
        for each in ([{"to": "db", "count": 2}], calls)
    )

    assert [change.path for change in compare_results(before, after).inputs] == [path]


def test_change_is_negligible_only_if_both_ends_of_its_interval_are(baseline: ResultData) -> None:
    """The means move by 1% with a half-width of 1.2%, so one end of the interval is near 0."""
    for factors in ([1.005, 1.01, 1.015], [0.995, 0.99, 0.985]):
        comparison = compare_results(baseline, scale_samples(baseline, {P99: factors}))

        assert index_changes(comparison)["users.latency.p99"].verdict == "unclear"


def test_values_are_those_of_a_run_and_the_test_is_that_of_the_pairs(baseline: ResultData) -> None:
    slower = scale_samples(baseline, {P99: 1.5})
    pooled = scale_samples(baseline, {P99: 1.6}).model_copy(update={"samples": slower.samples})

    tested, shown = (
        index_changes(compare_results(baseline, x))["users.latency.p99"] for x in (slower, pooled)
    )

    values = [x.workload_metrics["users"].latency_s["p99"].value for x in (baseline, pooled)]
    assert [shown.a, shown.b] == values
    assert shown.difference.value == pytest.approx(shown.b - shown.a)
    assert astuple(shown.relative)[:3] == pytest.approx((0.6, 0.5, 0.6))
    assert (shown.verdict, shown.p_adjusted) == ("worse", tested.p_adjusted)


def test_value_includes_the_runs_without_a_partner(baseline: ResultData) -> None:
    path = "workloads.users.throughput_per_s"
    few, many = (
        baseline.model_copy(update={"samples": {path: x}}) for x in ([9, 11], [11, 9, 13, 15])
    )

    (change,) = compare_results(few, many).differences

    assert (change.a, change.b, change.verdict) == (10, 12, "unclear")


def test_regression_keeps_its_direction_if_the_pooled_values_lack_it(baseline: ResultData) -> None:
    samples = scale_samples(baseline, {P99: 1.5}).samples
    pooled = scale_samples(baseline, {P99: 0.99}).model_copy(update={"samples": samples})

    (change,) = compare_results(baseline, pooled).regressions

    assert change.relative.value == pytest.approx(0.5)
