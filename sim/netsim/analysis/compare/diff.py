"""Significance tests for the differences between the metrics of two results."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator, Sequence
from statistics import fmean
from typing import NamedTuple, get_args

from netsim.analysis.compare.input_diff import list_input_changes
from netsim.analysis.compare.result import (
    MAX_NEGLIGIBLE_RELATIVE_CHANGE,
    MIN_RELATIVE_CHANGE_TO_HIGHLIGHT,
    SIGNIFICANCE_LEVEL,
    ChangeSection,
    ChangeVerdict,
    ComparisonData,
    InputChange,
    MetricChange,
)
from netsim.analysis.compare.summary_diff import (
    MAX_LOAD_METRIC_NAME,
    MIN_CAPACITY_CHANGE_FACTOR,
    list_new_failures,
    list_new_findings,
    list_summary_changes,
)
from netsim.core.errors import ResultError
from netsim.core.messages import Message, message
from netsim.core.metrics import METRICS, list_compared_metrics
from netsim.core.stats.compare import PerRunValues, adjust_p_values_holm, compare_means
from netsim.core.stats.intervals import estimate_mean
from netsim.results.docker_releases import list_release_differences
from netsim.results.result import ResultData
from netsim.results.thresholds.verdict import LIMIT_MULTIPLE_FOR_CERTAIN_FAILURE

#: Metrics that are listed near the top even if they did not change.
HEADLINE_QUANTITIES = (
    "latency.p99",
    "errors",
    "throughput",
    "completion_rate",
    MAX_LOAD_METRIC_NAME,
)
#: All runs of one side exceed all of the other by chance in 1 of 70 cases with this many runs.
_MIN_RUNS_TO_COMPARE_MEANS = 4
#: Nodes and resources below this utilization in both results are left out, and a smaller change
#: in the utilization of nodes counts as none.
_MIN_UTILIZATION_TO_COMPARE = 0.01


class _MetricSamplePair(NamedTuple):
    """One metric's per-run values in each of the two results that are being compared.

    A metric that doubles or halves counts as changed even without statistical significance, if the
    absolute change also exceeds `clear_difference`. None turns this rule off.
    """

    metric: str
    unit: str
    samples_a: PerRunValues
    samples_b: PerRunValues
    higher_is_worse: bool = True
    can_be_regression: bool = True
    clear_difference: float | None = None
    quantity: str = ""
    section: ChangeSection = "workloads"


def compare_results(
    a: ResultData, b: ResultData, names: tuple[str, str] | None = None
) -> ComparisonData:
    """Test every metric that two results share for a change from `a` to `b`.

    Results with the same seed use common random numbers, so their runs are compared in pairs.

    Args:
        a: The baseline.
        b: The changed result.
        names: The names to show. They default to the names of the scenarios.

    Returns:
        The comparison.

    Raises:
        ResultError: The results have no metric in common.
    """
    name_a, name_b = names or (a.name, b.name)
    paired = a.manifest.seed == b.manifest.seed
    inputs = list_input_changes(a, b)
    pairs = [
        *_pair_workload_metrics_across_results(a, b, inputs),
        *_pair_failover_times_across_results(a, b),
        *_pair_utilizations_across_results(a, b),
    ]
    # Separate corrections keep thousands of resources from weakening the tests that matter.
    differences = [
        *list_summary_changes(a.summary, b.summary),
        *_run_significance_tests([pair for pair in pairs if pair.can_be_regression], paired=paired),
        *_run_significance_tests(
            [pair for pair in pairs if not pair.can_be_regression], paired=paired
        ),
    ]
    if not differences:
        raise ResultError(f"cannot compare {name_a} and {name_b}: they have no metric in common")
    return ComparisonData(
        a=name_a,
        b=name_b,
        paired=paired,
        runs=(a.manifest.runs, b.manifest.runs),
        notes=tuple(_list_comparison_caveats(a, b)),
        upgrade=tuple(list_release_differences(a.setup.docker, b.setup.docker)),
        inputs=inputs,
        differences=tuple(sorted(differences, key=_get_change_sort_key)),
        new_failures=tuple(list_new_failures(a, b)),
        new_findings=tuple(list_new_findings(a, b)),
        results=(a, b),
    )


def _pair_workload_metrics_across_results(
    a: ResultData, b: ResultData, inputs: Sequence[InputChange]
) -> Iterator[_MetricSamplePair]:
    for workload in a.workload_metrics:
        load_paths = (f"load.{workload}.", "--load.")
        has_other_load = any(f"{item.path}.".startswith(load_paths) for item in inputs)
        for metric in list_compared_metrics("workload"):
            path = f"workloads.{workload}.{metric.path}"
            if path in a.samples and path in b.samples:
                yield _MetricSamplePair(
                    f"{workload}.{metric.name}",
                    metric.unit,
                    a.samples[path],
                    b.samples[path],
                    metric.higher_is_worse,
                    quantity=metric.name,
                    # If the load differs, the completion rate is judged in its place.
                    can_be_regression=not (has_other_load and metric.follows_load),
                    clear_difference=metric.clear_difference,
                )
        if has_other_load and workload in b.workload_metrics:
            rates = _list_completion_rates(a, workload), _list_completion_rates(b, workload)
            yield _MetricSamplePair(
                f"{workload}.completion_rate",
                "share",
                *rates,
                higher_is_worse=False,
                quantity="completion_rate",
            )


def _list_completion_rates(result: ResultData, workload: str) -> PerRunValues:
    """Return the throughput of each run as a fraction of its offered load."""
    completed, offered = (
        result.samples.get(f"workloads.{workload}.{name}", ())
        for name in ("throughput_per_s", "offered_per_s")
    )
    return [
        min(1.0, completed_rps / offered_rps) if offered_rps and completed_rps is not None else None
        for completed_rps, offered_rps in zip(completed, offered, strict=False)
    ]


def _pair_failover_times_across_results(
    a: ResultData, b: ResultData
) -> Iterator[_MetricSamplePair]:
    """Pair up the recovery times of the faults that two compared results have in common.

    Two faults match if they have the same position and label in both scenarios.
    """
    for index, (first, second) in enumerate(zip(a.failovers, b.failovers, strict=False)):
        for milestone in list_compared_metrics("failover"):
            field = milestone.path
            time_a = getattr(first, field)
            time_b = getattr(second, field)
            if first.fault == second.fault and time_a is not None and time_b is not None:
                metric = f"failover.{field.removesuffix('_s')}" + (f"[{index}]" if index else "")
                yield _MetricSamplePair(
                    metric, "s", time_a.samples, time_b.samples, section="events"
                )


def _pair_utilizations_across_results(a: ResultData, b: ResultData) -> Iterator[_MetricSamplePair]:
    """Pair up the utilization samples of the nodes and resources in two compared results.

    Of these, only the mean CPU utilization of a node group can count as a regression.
    """
    groups = {setup.group for setup in a.setup.nodes}
    cpu_paths_by_group = defaultdict(list)
    for path in a.samples:
        if path not in b.samples:
            continue
        section, name, metric = _parse_sample_path(path)
        if section == "nodes" or (section, metric) == ("resources", "utilization"):
            yield _MetricSamplePair(
                path,
                "share",
                a.samples[path],
                b.samples[path],
                can_be_regression=False,
                quantity=metric,
                section="utilization",
            )
        group, _, _ = name.rpartition("-")
        if (section, metric) == ("nodes", "cpu") and group in groups:
            cpu_paths_by_group[group].append(path)
    for group, paths in cpu_paths_by_group.items():
        means = _average_by_run(a, paths), _average_by_run(b, paths)
        yield _MetricSamplePair(
            f"nodes.{group}-*.cpu", "share", *means, quantity="cpu", section="utilization"
        )


def _parse_sample_path(path: str) -> tuple[str, str, str]:
    """Split a key of a result's `samples` into its section, the owner and the last part."""
    section, *owner, last = path.split(".")
    return section, ".".join(owner), last


def _average_by_run(result: ResultData, paths: Sequence[str]) -> PerRunValues:
    runs = zip(*(result.samples[path] for path in paths), strict=True)
    return [math.fsum(value or 0.0 for value in run) / len(run) for run in runs]


def _run_significance_tests(
    pairs: Sequence[_MetricSamplePair], *, paired: bool
) -> Iterator[MetricChange]:
    """Test whether each metric differs significantly between two results.

    The p-values are adjusted for multiple comparisons with Holm's method. If `paired` is true, each
    run of one result is compared with the same run of the other result.
    """
    tests = []
    for pair in pairs:
        test = compare_means(pair.samples_a, pair.samples_b, paired=paired)
        means = [mean for mean in (test.baseline_mean, test.candidate_mean) if mean is not None]
        is_utilization = not pair.can_be_regression and pair.unit == "share"
        if means and not (is_utilization and max(means) < _MIN_UTILIZATION_TO_COMPARE):
            tests.append((pair, test))
    adjusted = iter(
        adjust_p_values_holm([test.p_value for _, test in tests if test.p_value is not None])
    )
    for pair, test in tests:
        metric = MetricChange(
            metric=pair.metric,
            unit=pair.unit,
            section=pair.section,
            quantity=pair.quantity,
            a=test.baseline_mean,
            b=test.candidate_mean,
            difference=test.difference,
            relative=test.relative,
            p_adjusted=None if test.p_value is None else next(adjusted),
            higher_is_worse=pair.higher_is_worse,
            can_be_regression=pair.can_be_regression,
        )
        yield metric.model_copy(update={"verdict": _classify_metric_change(metric, pair)})


def _is_too_large_for_noise(pair: _MetricSamplePair) -> bool:
    """Return whether a metric at least doubled or halved between two results.

    Every run of one result must also be higher than every run of the other. With few runs, a t-test
    can miss such a change.
    """
    sides = ([x for x in side if x is not None] for side in (pair.samples_a, pair.samples_b))
    low, high = sorted(sides, key=lambda values: min(values, default=0.0))
    if pair.clear_difference is None or not (low and high):
        return False
    if min(len(low), len(high)) < _MIN_RUNS_TO_COMPARE_MEANS:
        smaller = max(low)
        larger = min(high)
    else:
        smaller = fmean(low)
        larger = fmean(high)
    is_large = larger > max(
        LIMIT_MULTIPLE_FOR_CERTAIN_FAILURE * smaller, smaller + pair.clear_difference
    )
    return is_large and min(high) > max(low)


def _are_intervals_far_apart(pair: _MetricSamplePair) -> bool:
    """Return whether a workload metric changed by 5% and its confidence intervals do not overlap.

    A paired test of three runs has only two degrees of freedom, so it can miss such a change.
    """
    a = estimate_mean(pair.samples_a)
    b = estimate_mean(pair.samples_b)
    low, high = sorted((a, b), key=lambda estimate: estimate.value or 0.0)
    if pair.clear_difference is None or low.high is None or high.low is None:
        return False
    is_large = (high.value or 0.0) > MIN_CAPACITY_CHANGE_FACTOR * (low.value or 0.0)
    return is_large and high.low > low.high + pair.clear_difference


def _classify_metric_change(metric: MetricChange, pair: _MetricSamplePair) -> ChangeVerdict:
    if (
        pair.quantity in METRICS["node"]
        and abs(metric.difference.value or 0.0) < _MIN_UTILIZATION_TO_COMPARE
    ):
        return "same"
    is_significant = metric.p_adjusted is not None and metric.p_adjusted < SIGNIFICANCE_LEVEL
    is_large = metric.effect_size > MAX_NEGLIGIBLE_RELATIVE_CHANGE
    if (
        (is_significant and is_large)
        or _is_too_large_for_noise(pair)
        or _are_intervals_far_apart(pair)
    ):
        if not metric.can_be_regression:
            return "changed"
        return "worse" if metric.is_adverse else "better"
    low = metric.relative.low
    high = metric.relative.high
    is_negligible = (
        low is not None and high is not None and max(-low, high) <= MAX_NEGLIGIBLE_RELATIVE_CHANGE
    )
    return "same" if is_negligible else "unclear"


def is_minor_change(metric: MetricChange) -> bool:
    """Return whether the change in a metric is too small to be worth highlighting.

    A change in p99 latency, errors, throughput or completion rate never counts as minor.
    """
    is_small = metric.verdict == "unclear" and metric.effect_size < MIN_RELATIVE_CHANGE_TO_HIGHLIGHT
    return (is_small or metric.verdict == "same") and metric.quantity not in HEADLINE_QUANTITIES


def _get_change_sort_key(metric: MetricChange) -> tuple[bool, int, int, float, str]:
    """Return the key that orders the metrics in a comparison report.

    Workload metrics come first, then failover times, then utilization. Minor changes come last.
    The max load leads the metrics with its verdict.
    """
    section = {"events": 1, "utilization": 2}.get(metric.section, 0)
    severity = get_args(ChangeVerdict).index(metric.verdict)
    size = math.inf if metric.section == "max_load" else metric.effect_size
    return is_minor_change(metric), section, severity, -size, metric.metric


def _list_comparison_caveats(a: ResultData, b: ResultData) -> Iterator[Message]:
    runs = min(a.manifest.runs, b.manifest.runs)
    paired = a.manifest.seed == b.manifest.seed
    if not paired:
        yield message("analysis.seeds_differ", seed_a=a.manifest.seed, seed_b=b.manifest.seed)
    if runs < 2:
        yield message("analysis.single_run")
    elif paired and a.manifest.runs != b.manifest.runs:
        yield message("analysis.run_counts_differ", runs=runs)
    for is_matrix, has_a, has_b in (
        (False, a.summary.capacity, b.summary.capacity),
        (True, a.summary.failure_matrix, b.summary.failure_matrix),
    ):
        if bool(has_a) != bool(has_b):
            yield message("analysis.not_compared", is_matrix=is_matrix, is_in_first=bool(has_a))
    services_a, services_b = ({spec.name for spec in side.setup.services} for side in (a, b))
    if services_a and services_b and services_a.isdisjoint(services_b):
        yield message("analysis.no_common_service")
    if unmatched := sorted(a.workload_metrics.keys() ^ b.workload_metrics.keys()):
        yield message("analysis.unmatched_workloads", workloads=unmatched)
