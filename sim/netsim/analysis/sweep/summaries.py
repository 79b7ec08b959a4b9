"""Views of a sweep's results for charts: load curves, heatmaps and Pareto fronts.

Every value in a view is that of one point. A mean of percentiles would not be a percentile.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass

from netsim.analysis.sweep.quantity import to_base_unit
from netsim.analysis.sweep.result import (
    MAX_LOAD_METRIC,
    PRICE_METRIC,
    UTILIZATION_METRIC,
    SweepData,
    SweepPoint,
)
from netsim.core.grouping import group_by_key
from netsim.core.metrics import METRICS
from netsim.scenario.engine_versions import sort_releases
from netsim.scenario.key_paths import parse_key_path
from netsim.scenario.version_text import is_version_path

P99_METRIC_SUFFIX = ".latency.p99"
_HEADLINE_METRIC_SUFFIXES = (P99_METRIC_SUFFIX, ".throughput", ".errors", UTILIZATION_METRIC)
#: The units of the figures that sweeps have in addition to the metrics of thresholds.
_UNIT_BY_FIGURE = {MAX_LOAD_METRIC: "/s", "network_cpu": "s", "reached": "share", "offered": "/s"}
# Charts become unreadable beyond these sizes.
MAX_CHART_AXIS_VALUES = 50
MAX_LOAD_CURVES = 6
MAX_HEATMAPS = 6
MIN_HEATMAP_CELLS = 6


@dataclass(frozen=True, slots=True)
class SweepLoadCurve:
    """The latency of a workload against its load, with all other varied paths held constant.

    Attributes:
        workload: Name of the workload.
        path: The varied path that sets the load.
        fixed: The values of the other varied paths.
        loads: The loads in ascending order, in `unit`.
        p99_s: 99th percentile of latency at each load.
        p99_ci_lower_bounds_s: Lower end of the 95% confidence interval of `p99_s`.
        p99_ci_upper_bounds_s: Upper end of that interval.
        knee_index: Index of the load that maximizes throughput divided by mean latency
            (Kleinrock's power, ICC 1979). None if that is the first or last load.
    """

    workload: str
    path: str
    fixed: dict[str, str]
    loads: list[float]
    p99_s: list[float | None]
    p99_ci_lower_bounds_s: list[float | None]
    p99_ci_upper_bounds_s: list[float | None]
    knee_index: int | None

    @property
    def unit(self) -> str:
        """The unit of `loads`: "users" or "/s"."""
        return "users" if parse_key_path(self.path)[-1] == "users" else "/s"


@dataclass(frozen=True, slots=True)
class SweepHeatmap:
    """A metric for each combination of two sweep parameters, with all others `fixed`.

    `rows[y][x]` is None if that combination has no result.
    """

    x_parameter_path: str
    y_parameter_path: str
    metric: str
    fixed: dict[str, str]
    x_values: list[str]
    y_values: list[str]
    rows: list[list[float | None]]


@dataclass(frozen=True, slots=True)
class ParetoCandidate:
    """One sweep point on a chart of latency against `x`, which is price or throughput.

    `is_optimal` is true if no other point is better on one axis and at least as good on the other.
    """

    point: SweepPoint
    x: float
    latency_s: float
    is_optimal: bool


@dataclass(frozen=True, slots=True)
class ParetoFront:
    """The trade-off between p99 latency and `x_metric`, which is the price or the throughput."""

    x_metric: str
    candidates: list[ParetoCandidate]


def get_metric_unit(metric: str) -> str:
    """Return the unit of a metric path as `format_quantity` expects it, or "" if it has none."""
    first, *others = metric.split(".")
    name = others[-1] if others else first
    if name in _UNIT_BY_FIGURE:
        return _UNIT_BY_FIGURE[name]
    for kind in ("workload", "availability", "resource", "failure_matrix"):
        if name in METRICS[kind]:
            return METRICS[kind][name].unit
    return "s" if first == "failover" or "latency" in others else ""


def list_headline_metric_names(sweep: SweepData) -> list[str]:
    """Return the paths of the p99, throughput, error and utilization metrics, in this order."""
    names = sweep.metric_names
    return [name for suffix in _HEADLINE_METRIC_SUFFIXES for name in names if name.endswith(suffix)]


def _sort_distinct(path: str, values: Iterable[str]) -> list[str]:
    """Sort distinct values: versions by age, quantities by magnitude, other text as it is."""
    if is_version_path(path):
        return sort_releases(dict.fromkeys(values))
    return sorted(
        dict.fromkeys(values),
        key=lambda text: (to_base_unit(text) is None, to_base_unit(text) or 0.0),
    )


def find_values_shared_by_failures(sweep: SweepData) -> dict[str, str]:
    """Return the parameter values that all failed points have, if no other point has them all."""
    failed = [point for point in sweep.points if point.gate_status == "fail"]
    shared = {
        path: failed[0].values[path]
        for path in sweep.changing_parameters
        if len({point.values[path] for point in failed}) == 1
    }
    matching = sum(shared.items() <= point.values.items() for point in sweep.points)
    return shared if matching == len(failed) else {}


def build_load_curves(sweep: SweepData) -> list[SweepLoadCurve]:
    """Build curves of latency against load from the results of a sweep.

    A curve needs at least three sweep points that differ only in the load of one workload. A
    workload is skipped if it would have more than `MAX_LOAD_CURVES` curves.
    """
    curves = []
    changing = sweep.changing_parameters
    for path in changing:
        keys = parse_key_path(path)
        if len(keys) != 3 or keys[0] != "load" or keys[2] not in ("rate", "users"):
            continue
        groups = defaultdict(list)
        for point in sweep.simulated_points:
            if (load := to_base_unit(point.values[path])) is not None:
                fixed = tuple((other, point.values[other]) for other in changing if other != path)
                groups[fixed].append((load, point))
        candidates = [
            _build_load_curve(str(keys[1]), path, dict(fixed), dict(points))
            for fixed, points in groups.items()
            if len(points) >= 3
        ]
        if len(candidates) <= MAX_LOAD_CURVES:
            curves += candidates
    return curves


def _build_load_curve(
    workload: str, path: str, fixed: dict[str, str], point_by_load: dict[float, SweepPoint]
) -> SweepLoadCurve:
    loads = sorted(point_by_load)
    p99_s, low_s, high_s, means_s = (
        [point_by_load[load].get_number(f"{workload}.latency.{name}") for load in loads]
        for name in ("p99", "p99.low", "p99.high", "mean")
    )
    power = [
        (point_by_load[load].get_number(f"{workload}.throughput") or 0.0) / mean_s if mean_s else 0
        for load, mean_s in zip(loads, means_s, strict=True)
    ]
    peak = power.index(max(power))
    knee_index = peak if 0 < peak < len(loads) - 1 else None
    return SweepLoadCurve(workload, path, fixed, loads, p99_s, low_s, high_s, knee_index)


def build_heatmaps(sweep: SweepData) -> list[SweepHeatmap]:
    """Build heatmaps of the main metric, usually p99, over the two parameters with most values.

    There is one for each combination of the other parameters, or none if these are too many.
    """
    points = sweep.simulated_points
    metrics = list_headline_metric_names(sweep)
    values = {
        path: _sort_distinct(path, (point.values[path] for point in points))
        for path in sweep.changing_parameters
    }
    if len(values) < 2 or not metrics:
        return []
    x_path, y_path, *others = sorted(values, key=lambda path: -len(values[path]))
    xs = values[x_path]
    ys = values[y_path]
    slices = group_by_key((tuple(p.values[path] for path in others), p) for p in points)
    # Sampled designs rarely repeat a value and would leave most cells empty.
    is_dense = MIN_HEATMAP_CELLS <= len(xs) * len(ys) <= 4 * len(points) / len(slices)
    if not is_dense or len(xs) > MAX_CHART_AXIS_VALUES or len(slices) > MAX_HEATMAPS:
        return []
    heatmaps = []
    for key, members in slices.items():
        cells = {(p.values[x_path], p.values[y_path]): p.get_number(metrics[0]) for p in members}
        rows = [[cells.get((x, y)) for x in xs] for y in ys]
        fixed = dict(zip(others, key, strict=True))
        heatmaps.append(SweepHeatmap(x_path, y_path, metrics[0], fixed, xs, ys, rows))
    return heatmaps


def build_pareto_front(sweep: SweepData) -> ParetoFront | None:
    """Find the sweep points with the best trade-off between p99 latency and price or throughput.

    Returns:
        None if the sweep has no p99, or if neither price nor throughput varies.
    """
    latency = next((name for name in sweep.metric_names if name.endswith(P99_METRIC_SUFFIX)), None)
    if latency is None:
        return None
    # With the sign applied, lower is better on both axes.
    for x_metric, sign in (
        (PRICE_METRIC, 1),
        (latency.replace(P99_METRIC_SUFFIX, ".throughput"), -1),
    ):
        known = []
        for point in sweep.points:
            x = point.get_number(x_metric)
            y = point.get_number(latency)
            if x is not None and y is not None:
                known.append((point, x, y))
        is_comparable = x_metric != PRICE_METRIC or sweep.has_comparable_prices
        if is_comparable and len({x for _, x, _ in known}) > 1:
            costs = [(sign * x, y) for _, x, y in known]
            candidates = [
                ParetoCandidate(point, x, y, not _is_pareto_dominated((sign * x, y), costs))
                for point, x, y in known
            ]
            return ParetoFront(x_metric, candidates)
    return None


def _is_pareto_dominated(cost: tuple[float, float], others: Iterable[tuple[float, float]]) -> bool:
    return any(other != cost and other[0] <= cost[0] and other[1] <= cost[1] for other in others)
