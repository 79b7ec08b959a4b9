"""Significance tests for the differences between the metrics of two results.

Failed jobs and asynchronous calls count as failed requests, and a rise in the error rate of any
call is a regression. CPU usage must also rise by one percentage point.

The tests use the value of each run. The values before and after are those that `netsim run` shows.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator, Sequence
from statistics import fmean
from typing import NamedTuple, get_args

from netsim.analysis.compare.builds import discount_upgrade
from netsim.analysis.compare.calculated import (
    CALCULATED_CAPACITY_METRIC,
    Capacities,
    list_calculated_changes,
)
from netsim.analysis.compare.input_diff import list_input_changes
from netsim.analysis.compare.matching import Renames, RowPair, pair_rows
from netsim.analysis.compare.result import (
    MIN_RELATIVE_CHANGE_TO_HIGHLIGHT,
    SIGNIFICANCE_LEVEL,
    ChangeSection,
    ChangeVerdict,
    ComparisonData,
    InputChange,
    LatencyProfile,
    MetricChange,
)
from netsim.analysis.compare.row_diff import (
    MIN_CONCLUSIVE_OUTAGE_S,
    MIN_RUNS_TO_SEPARATE,
    count_row_tests,
    describe_lasting_harm,
    is_in_doubt,
    is_newly_unfinished,
    is_riskier,
    lacks_figures,
    list_row_changes,
    name_rows,
)
from netsim.analysis.compare.summary_diff import (
    MAX_LOAD_METRIC_NAME,
    list_crossed_thresholds,
    list_failed_thresholds,
    list_max_load_changes,
    list_new_findings,
)
from netsim.core.messages import Message, message
from netsim.core.metrics import ERROR_RATE, METRICS, list_compared_metrics
from netsim.core.stats.compare import (
    MAX_NEGLIGIBLE_RELATIVE_CHANGE,
    PerRunValues,
    adjust_p_values_holm,
    compare_means,
    compute_p_value,
)
from netsim.core.stats.intervals import Estimate, estimate_mean
from netsim.results.docker_releases import list_failures_during_upgrade, list_release_differences
from netsim.results.figures.workloads import get_percentile
from netsim.results.result import ResultData
from netsim.results.thresholds.verdict import LIMIT_MULTIPLE_FOR_CERTAIN_FAILURE
from netsim.scenario.assumptions import Unknown

#: Metrics that are listed near the top even if they did not change.
HEADLINE_QUANTITIES = (
    "latency.p99",
    "errors",
    "throughput",
    "completion_rate",
    MAX_LOAD_METRIC_NAME,
    CALCULATED_CAPACITY_METRIC,
)
#: An unclear change of at least this fraction leaves the comparison undecided. The time of a
#: failover varies more between runs than the other metrics do.
LARGE_RELATIVE_CHANGE, LARGE_FAILOVER_CHANGE = 0.2, 0.5
#: Nodes and resources below this utilization in both results are left out, and a smaller change
#: in the utilization of nodes counts as none.
_MIN_UTILIZATION_TO_COMPARE = 0.01
_MAX_LATENCY_PROFILES = 4


class _MetricSamplePair(NamedTuple):
    """One metric's per-run values in each of the two results that are being compared.

    A metric that doubles or halves counts as changed even without statistical significance, if the
    absolute change also exceeds `clear_difference`. None turns this rule off.
    `percentiles` has its value in each result if it is one, because that is no mean of the runs.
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
    percentiles: tuple[Estimate, Estimate] | None = None

    def get_values(self) -> tuple[float | None, float | None]:
        """Return the value in each result. It includes the runs that have no partner."""
        means = estimate_mean(self.samples_a), estimate_mean(self.samples_b)
        before, after = self.percentiles or means
        return before.value, after.value


def compare_results(
    a: ResultData,
    b: ResultData,
    names: tuple[str, str] = ("", ""),
    renames: Renames | None = None,
    capacities: Capacities = (None, None),
) -> ComparisonData:
    """Test every metric that two results share for a change from `a` to `b`.

    Results with the same seed use common random numbers, so their runs are compared in pairs.

    Args:
        a: The baseline.
        b: The changed result.
        names: The names to show. Unless they differ, those of the scenarios are used.
        renames: What corresponds to what, if that is already known.
        capacities: The calculated capacities, which a result does not have.

    Returns:
        The comparison.
    """
    name_a, name_b = names if names[0] != names[1] else (a.name, b.name)
    renames = renames or Renames.find(a.inputs, b.inputs)
    inputs = list_input_changes(a, b, renames)
    rows = pair_rows(a.summary.failure_matrix, b.summary.failure_matrix, renames)
    tests = count_row_tests(rows)
    differences = [
        *list_max_load_changes(a.summary, b.summary),
        *list_calculated_changes(a, b, renames, capacities),
        *(
            change
            for pair in rows
            for change in list_row_changes(pair, a.summary, b.summary, tests)
        ),
        *_test_own_runs(a, b, renames, inputs),
    ]
    failures = [
        *list_failures_during_upgrade(a.setup.docker, b.setup.docker),
        *filter(None, map(describe_lasting_harm, rows)),
        *list_failed_thresholds(a, b, renames),
    ]
    missing = (*a.summary.missing_parts, *b.summary.missing_parts)
    comparison = ComparisonData(
        a=name_a,
        b=name_b,
        paired=a.manifest.seed == b.manifest.seed,
        runs=(a.manifest.runs, b.manifest.runs),
        notes=(*_list_comparison_caveats(a, b, renames), *_list_row_caveats(b, rows)),
        upgrade=tuple(list_release_differences(a.setup.docker, b.setup.docker)),
        renamed=renames.changed,
        inputs=inputs,
        crossed_thresholds=tuple(list_crossed_thresholds(a, b, renames)),
        differences=tuple(sorted(differences, key=_get_change_sort_key)),
        new_failures=tuple(dict.fromkeys(failures)),
        new_findings=tuple(list_new_findings(a, b, renames)),
        resolved_findings=tuple(list_new_findings(b, a, renames.invert())),
        undecided=tuple(_list_doubts(a, b, renames, rows, has_figures=bool(differences))),
        missing_parts=tuple({(part.kind, part.name): part for part in missing}.values()),
        limited_metrics=tuple(each.metric for each in b.thresholds if not each.implicit),
        latencies=_pair_latencies(a, b, renames),
        hostnames=(a.summary.hostnames, b.summary.hostnames),
        results=(a, b),
    )
    return discount_upgrade(comparison)


def _pair_latencies(
    a: ResultData, b: ResultData, renames: Renames
) -> dict[str, tuple[LatencyProfile, LatencyProfile]]:
    """Return the latencies of the busiest workloads, unless they depend on assumed inputs."""
    if not {"load", "cpu"}.isdisjoint([*a.summary.unknowns, *b.summary.unknowns]):
        return {}
    ranked = sorted(
        a.workload_metrics, key=lambda x: (x != a.summary.workload, -a.workload_metrics[x].sent)
    )
    pairs = {}
    for old_name in ranked[:_MAX_LATENCY_PROFILES]:
        name = renames.get("load", old_name)
        if name in b.workload_metrics:
            before, after = (
                LatencyProfile(
                    histogram=side.latency_histogram, p99_by_stage_s=side.attribution.get("p99", {})
                )
                for side in (a.workload_metrics[old_name], b.workload_metrics[name])
            )
            pairs[name] = before, after
    return pairs


def _test_own_runs(
    a: ResultData, b: ResultData, renames: Renames, inputs: Sequence[InputChange]
) -> Iterator[MetricChange]:
    """Test the metrics of the scenarios' own runs, except those that depend on assumed inputs."""
    unknowns = {*a.summary.unknowns, *b.summary.unknowns}
    pairs = [
        pair
        for pair in (
            *_pair_workload_metrics_across_results(a, b, renames, inputs),
            *_pair_call_errors(a, b, renames),
            *_pair_failover_times_across_results(a, b, renames),
            *_pair_utilizations_across_results(a, b, renames),
        )
        if unknowns.isdisjoint(_list_needed_inputs(pair))
    ]
    paired = a.manifest.seed == b.manifest.seed
    # Separate corrections keep thousands of resources from weakening the tests that matter.
    for is_judged in (True, False):
        family = [pair for pair in pairs if pair.can_be_regression == is_judged]
        yield from _run_significance_tests(family, paired=paired)


def _list_needed_inputs(pair: _MetricSamplePair) -> tuple[Unknown, ...]:
    """Return the inputs without which `netsim run` does not show a metric."""
    if pair.section == "utilization":
        return get_args(Unknown)
    if pair.section == "events":
        return ()
    return ("load", "cpu") if pair.quantity.startswith(("latency.", "jitter")) else ("load",)


def _pair_workload_metrics_across_results(
    a: ResultData, b: ResultData, renames: Renames, inputs: Sequence[InputChange]
) -> Iterator[_MetricSamplePair]:
    for old_name in a.workload_metrics:
        workload = renames.get("load", old_name)
        load_paths = (f"load.{workload}.", "--load.")
        has_other_load = any(f"{item.path}.".startswith(load_paths) for item in inputs)
        for metric in list_compared_metrics("workload"):
            old_path, path = (f"workloads.{name}.{metric.path}" for name in (old_name, workload))
            if old_path in a.samples and path in b.samples:
                yield _MetricSamplePair(
                    f"{workload}.{metric.name}",
                    metric.unit,
                    a.samples[old_path],
                    b.samples[path],
                    metric.higher_is_worse,
                    quantity=metric.name,
                    # If the load differs, the completion rate is judged in its place.
                    can_be_regression=not (has_other_load and metric.follows_load),
                    clear_difference=metric.clear_difference,
                    percentiles=_pair_percentiles(a, b, (old_name, workload), metric.name),
                )
        if has_other_load and workload in b.workload_metrics:
            rates = _list_completion_rates(a, old_name), _list_completion_rates(b, workload)
            yield _MetricSamplePair(
                f"{workload}.completion_rate",
                "share",
                *rates,
                higher_is_worse=False,
                quantity="completion_rate",
            )


def _pair_percentiles(
    a: ResultData, b: ResultData, workloads: tuple[str, str], metric: str
) -> tuple[Estimate, Estimate] | None:
    before = get_percentile(a, workloads[0], metric)
    after = get_percentile(b, workloads[1], metric)
    return (before, after) if before and after else None


def _pair_call_errors(
    a: ResultData, b: ResultData, renames: Renames
) -> Iterator[_MetricSamplePair]:
    """Pair up the error rates of the calls that fail on either side. Others would dilute tests."""
    for call in a.calls:
        name = ".".join(renames.get("services", each) for each in (call.caller, call.callee))
        before = a.samples.get(f"calls.{call.caller}.{call.callee}.error_rate", ())
        after = b.samples.get(f"calls.{name}.error_rate", ())
        if before and after and any((*before, *after)):
            pair = _MetricSamplePair(f"calls.{name}.errors", "share", before, after)
            yield pair._replace(quantity="errors", clear_difference=ERROR_RATE.clear_difference)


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
    a: ResultData, b: ResultData, renames: Renames
) -> Iterator[_MetricSamplePair]:
    """Pair up the recovery times of the faults that two compared results have in common.

    Two faults match if they have the same position and label in both scenarios.
    """
    for index, (first, second) in enumerate(zip(a.failovers, b.failovers, strict=False)):
        if second.fault not in renames.list_spellings(first.fault):
            continue
        suffix = f"[{index}]" if index else ""
        for milestone in list_compared_metrics("failover"):
            old, new = (getattr(each, milestone.path) for each in (first, second))
            if old is not None and new is not None:
                metric = f"failover.{milestone.path.removesuffix('_s')}{suffix}"
                yield _MetricSamplePair(metric, "s", old.samples, new.samples, section="events")


def _pair_utilizations_across_results(
    a: ResultData, b: ResultData, renames: Renames
) -> Iterator[_MetricSamplePair]:
    """Pair up the utilization samples of the nodes and resources in two compared results.

    Of these, only the mean CPU utilization of a node group can count as a regression. Each side's
    mean is over all its own nodes.
    """
    for old_path in a.samples:
        section, name, metric = _parse_sample_path(old_path)
        path = f"{section}.{renames.translate(name)}.{metric}"
        is_usage = section == "nodes" or (section, metric) == ("resources", "utilization")
        if is_usage and path in b.samples:
            yield _MetricSamplePair(
                path,
                "share",
                a.samples[old_path],
                b.samples[path],
                can_be_regression=False,
                quantity=metric,
                section="utilization",
            )
    before, after = map(_list_cpu_paths_by_group, (a, b))
    for old_group, old_paths in before.items():
        group = renames.get("nodes", old_group)
        if group in after:
            means = _average_by_run(a, old_paths), _average_by_run(b, after[group])
            yield _MetricSamplePair(
                f"nodes.{group}-*.cpu", "share", *means, quantity="cpu", section="utilization"
            )


def _list_cpu_paths_by_group(result: ResultData) -> dict[str, list[str]]:
    groups = {setup.group for setup in result.setup.nodes}
    paths = defaultdict(list)
    for path in result.samples:
        section, name, metric = _parse_sample_path(path)
        group, _, _ = name.rpartition("-")
        if (section, metric) == ("nodes", "cpu") and group in groups:
            paths[group].append(path)
    return paths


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

    A change must be significantly more than a negligible one, after Holm's correction for multiple
    comparisons. If `paired` is true, each run is compared with the same run of the other result.
    """
    tests = []
    for pair in pairs:
        test = compare_means(pair.samples_a, pair.samples_b, paired=paired)
        means = [mean for mean in (test.baseline_mean, test.candidate_mean) if mean is not None]
        is_utilization = not pair.can_be_regression and pair.unit == "share"
        if means and not (is_utilization and max(means) < _MIN_UTILIZATION_TO_COMPARE):
            margin = MAX_NEGLIGIBLE_RELATIVE_CHANGE
            p_value = compute_p_value(pair.samples_a, pair.samples_b, paired=paired, margin=margin)
            tests.append((pair, test._replace(p_value=p_value)))
    adjusted = iter(
        adjust_p_values_holm([test.p_value for _, test in tests if test.p_value is not None])
    )
    for pair, test in tests:
        metric = MetricChange(
            metric=pair.metric,
            unit=pair.unit,
            section=pair.section,
            quantity=pair.quantity,
            runs=min(len(pair.samples_a), len(pair.samples_b)),
            a=test.baseline_mean,
            b=test.candidate_mean,
            difference=test.difference,
            relative=test.relative,
            p_adjusted=None if test.p_value is None else next(adjusted),
            higher_is_worse=pair.higher_is_worse,
            can_be_regression=pair.can_be_regression,
        )
        metric = metric.model_copy(update={"verdict": _classify_metric_change(metric, pair)})
        metric = metric.model_copy(update={"is_undecided": _is_undecided(metric, pair)})
        yield metric.with_values(*pair.get_values())


def _is_undecided(metric: MetricChange, pair: _MetricSamplePair) -> bool:
    """Return whether a metric looks much worse, and is steady enough for runs to decide that."""
    if not metric.is_possible_regression:
        return False
    difference = abs(metric.difference.value or 0.0)
    if pair.section == "events":
        return metric.effect_size >= LARGE_FAILOVER_CHANGE and difference > MIN_CONCLUSIVE_OUTAGE_S
    if pair.section == "workloads" and pair.quantity != "completion_rate":
        is_steady = pair.clear_difference is not None and pair.quantity != "jitter"
        if not is_steady or difference <= (pair.clear_difference or 0.0):
            return False
    return metric.effect_size >= LARGE_RELATIVE_CHANGE


def _is_too_large_for_noise(pair: _MetricSamplePair) -> bool:
    """Return whether a metric at least doubled or halved between two results.

    Every run of one result must also be higher than every run of the other. With few runs, a t-test
    can miss such a change.
    """
    sides = ([x for x in side if x is not None] for side in (pair.samples_a, pair.samples_b))
    low, high = sorted(sides, key=lambda values: min(values, default=0.0))
    if pair.clear_difference is None or not (low and high):
        return False
    if min(len(low), len(high)) < MIN_RUNS_TO_SEPARATE:
        smaller = max(low)
        larger = min(high)
    else:
        smaller = fmean(low)
        larger = fmean(high)
    is_large = larger > max(
        LIMIT_MULTIPLE_FOR_CERTAIN_FAILURE * smaller, smaller + pair.clear_difference
    )
    return is_large and min(high) > max(low)


def _classify_metric_change(metric: MetricChange, pair: _MetricSamplePair) -> ChangeVerdict:
    if (
        pair.quantity in METRICS["node"]
        and abs(metric.difference.value or 0.0) < _MIN_UTILIZATION_TO_COMPARE
    ):
        return "same"
    is_significant = metric.p_adjusted is not None and metric.p_adjusted < SIGNIFICANCE_LEVEL
    if is_significant or _is_too_large_for_noise(pair):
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

    A change in p99 latency, errors, throughput or capacity never counts as minor.
    """
    if metric.section == "calculated" and metric.metric.endswith(".cpus"):
        return False
    is_small = metric.verdict == "unclear" and metric.effect_size < MIN_RELATIVE_CHANGE_TO_HIGHLIGHT
    return (is_small or metric.verdict == "same") and metric.quantity not in HEADLINE_QUANTITIES


def _get_change_sort_key(metric: MetricChange) -> tuple[bool, int, int, float, str]:
    """Return the key that orders the metrics in a comparison report.

    Workload metrics come first, then failover times, then utilization. Minor changes come last.
    The max load leads the metrics with its verdict.
    """
    section = {"events": 1, "utilization": 2}.get(metric.section, 0)
    severity = get_args(ChangeVerdict).index(metric.verdict)
    size = math.inf if metric.section in ("max_load", "calculated") else metric.effect_size
    return (
        is_minor_change(metric),
        section,
        severity,
        -size,
        "" if metric.section == "max_load" else metric.metric,
    )


def _list_comparison_caveats(a: ResultData, b: ResultData, renames: Renames) -> Iterator[Message]:
    runs = min(a.manifest.runs, b.manifest.runs)
    paired = a.manifest.seed == b.manifest.seed
    if not paired:
        yield message("analysis.seeds_differ", seed_a=a.manifest.seed, seed_b=b.manifest.seed)
    unknowns = [x for x in get_args(Unknown) if x in (*a.summary.unknowns, *b.summary.unknowns)]
    if unknowns:
        yield message("analysis.unknown_inputs", unknowns=unknowns)
    if runs < 2 and "load" not in unknowns:
        yield message("analysis.single_run")
    elif paired and a.manifest.runs != b.manifest.runs:
        yield message("analysis.run_counts_differ", runs=runs)
    for is_matrix, has_a, has_b in (
        (False, a.summary.capacity, b.summary.capacity),
        (True, a.summary.failure_matrix, b.summary.failure_matrix),
    ):
        if bool(has_a) != bool(has_b):
            yield message("analysis.not_compared", is_matrix=is_matrix, is_in_first=bool(has_a))
    if _share_no_service(a, b, renames):
        yield message("analysis.no_common_service")
    workloads = {renames.get("load", name) for name in a.workload_metrics}
    if unmatched := sorted(workloads ^ b.workload_metrics.keys()):
        yield message("analysis.unmatched_workloads", workloads=unmatched)


def _share_no_service(a: ResultData, b: ResultData, renames: Renames) -> bool:
    before = {renames.get("services", spec.name) for spec in a.setup.services}
    after = {spec.name for spec in b.setup.services}
    return bool(before and after) and before.isdisjoint(after)


def _list_row_caveats(b: ResultData, rows: Sequence[RowPair]) -> Iterator[Message]:
    lacking = [pair for pair in rows if lacks_figures(pair)]
    if lacking:
        yield message("analysis.rows_not_simulated", rows=name_rows(lacking))
    matched = {id(new) for _, new in rows}
    added = [(row, row) for row in b.summary.failure_matrix if id(row) not in matched]
    if rows and added:
        yield message("analysis.rows_not_matched", rows=name_rows(added))


def _list_doubts(
    a: ResultData, b: ResultData, renames: Renames, rows: Sequence[RowPair], *, has_figures: bool
) -> Iterator[Message]:
    """Yield the reasons, apart from single metrics, for which a regression is not ruled out."""
    if a.is_cut_short or b.is_cut_short:
        yield message("analysis.side_interrupted")
    dropped = (each for side in (b, a) for each in side.findings if each.kind.lacks_input)
    if first := next(dropped, None):
        yield first.detail
    workloads = {renames.get("load", name) for name in a.workload_metrics}
    share_no_workload = bool(workloads) and workloads.isdisjoint(b.workload_metrics)
    if _share_no_service(a, b, renames) or share_no_workload or not (has_figures or rows):
        yield message("analysis.nothing_compared")
    riskier = list(filter(is_riskier, rows))
    if riskier:
        yield message("analysis.rows_riskier", rows=name_rows(riskier))
    if doubtful := [pair for pair in rows if is_in_doubt(pair) and pair not in riskier]:
        yield message("analysis.rows_in_doubt", rows=name_rows(doubtful))
    unfinished = list(filter(is_newly_unfinished, rows))
    if unfinished:
        yield message("analysis.rows_unfinished", rows=name_rows(unfinished))
