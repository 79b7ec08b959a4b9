"""Views of a sweep's results for charts: load curves and Pareto fronts.

Every value in a view is that of one point. A mean of percentiles would not be a percentile.
"""

from __future__ import annotations

import math
import operator
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass

from netsim.analysis.sweep.result import MAX_LOAD_METRIC, PRICE_METRIC, SweepData, SweepPoint
from netsim.analysis.sweep.roles import list_numbers
from netsim.core.metrics import METRICS

P99_METRIC_SUFFIX = ".latency.p99"
#: The units of the figures that sweeps have in addition to the metrics of thresholds.
_UNIT_BY_FIGURE = {MAX_LOAD_METRIC: "/s", "network_cpu": "s", "reached": "share", "offered": "/s"}
#: A chart with more curves is unreadable.
MAX_LOAD_CURVES = 8

_Costs = tuple[float, ...]


@dataclass(frozen=True, slots=True)
class SweepLoadCurve:
    """The points that differ only in their load.

    Attributes:
        fixed: The values of the other varied paths.
        loads: The loads in ascending order, as `list_numbers` gives them.
        points: The point at each load.
    """

    fixed: dict[str, str]
    loads: list[float]
    points: list[SweepPoint]

    def find_knee(self, workload: str) -> float | None:
        """Return the load with the highest throughput per mean latency, unless it is at an end.

        That ratio is Kleinrock's power (ICC 1979).
        """
        power = []
        for point in self.points:
            mean_s = point.get_number(f"{workload}.latency.mean") or math.inf
            power.append((point.get_number(f"{workload}.throughput") or 0.0) / mean_s)
        peak = power.index(max(power))
        return self.loads[peak] if 0 < peak < len(power) - 1 else None


@dataclass(frozen=True, slots=True)
class ParetoCandidate:
    """One sweep point on a chart of latency against `x`, which is price or throughput.

    `is_optimal` is true if it does not fail, and no other such point is better on one axis and at
    least as good on the other.
    """

    point: SweepPoint
    x: float
    latency_s: float
    is_optimal: bool


@dataclass(frozen=True, slots=True)
class ParetoFront:
    """The trade-off between p99 latency and `x_metric`, which is the price or the throughput."""

    x_metric: str
    y_metric: str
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


def build_load_curves(sweep: SweepData, path: str) -> list[SweepLoadCurve]:
    """Return a curve over one varied load for each combination of the other values.

    There are none if they would be more than `MAX_LOAD_CURVES`.
    """
    others = [other for other in sweep.changing_parameters if other != path]
    groups: dict[tuple[tuple[str, str], ...], dict[float, SweepPoint]] = defaultdict(dict)
    for point, load in zip(sweep.points, list_numbers(sweep, path), strict=True):
        if point.status == "ok" and load is not None:
            groups[tuple((other, point.values[other]) for other in others)][load] = point
    curves = []
    for fixed, point_by_load in groups.items():
        loads = sorted(point_by_load)
        curves.append(SweepLoadCurve(dict(fixed), loads, [point_by_load[x] for x in loads]))
    return curves if len(curves) <= MAX_LOAD_CURVES else []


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
            costs = {p.point: (sign * x, y) for p, x, y in known if p.gate_status != "fail"}
            best = find_minimal(costs.values())
            candidates = [ParetoCandidate(p, x, y, costs.get(p.point) in best) for p, x, y in known]
            return ParetoFront(x_metric, latency, candidates)
    return None


def find_minimal(costs: Iterable[_Costs]) -> list[_Costs]:
    """Return the Pareto front: the costs that no others match or beat in every part."""
    minimal: list[_Costs] = []
    for each in sorted(set(costs)):
        if not any(all(map(operator.le, other, each)) for other in minimal):
            minimal.append(each)
    return minimal
