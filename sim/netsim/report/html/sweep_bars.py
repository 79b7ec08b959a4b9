"""The chart that compares the points of a small sweep: a row of bars for each point."""

from __future__ import annotations

from typing import NamedTuple

from netsim.analysis.sweep.result import MAX_LOAD_METRIC, UTILIZATION_METRIC, SweepData, SweepPoint
from netsim.report.presentation.phrases import join_range
from netsim.report.text.sweep import format_metric, format_point_metric
from netsim.report.text.sweep_labels import SweepLabels
from netsim.results.schema.thresholds import Status

MAX_COMPARED_POINTS = 24
_MAX_COLUMNS = 5
#: The candidates for the columns, in order. Of several workloads or events, the first is shown.
_TITLE_BY_METRIC_SUFFIX = {
    MAX_LOAD_METRIC: "Max load",
    ".latency.p50": "p50 latency",
    ".latency.p99": "p99 latency",
    ".errors": "Errors",
    ".network_cpu": "Network CPU time per request",
    ".recovery_time": "Recovery time",
    UTILIZATION_METRIC: "Busiest resource",
}


class Bar(NamedTuple):
    """One metric of one point. Positions are percentages of the largest value in the column.

    Attributes:
        text: The formatted value.
        end: The end of the bar.
        interval: The ends of the 95% confidence interval, if there is one.
        spread: The ends of the range with a faster or slower network stack, if there is one.
        ranges_text: Both ranges, formatted and named.
    """

    text: str
    end: float
    interval: tuple[float, ...]
    spread: tuple[float, ...]
    ranges_text: str


class PointComparison(NamedTuple):
    """The column titles of the chart, and the label, verdict and bars of each point."""

    titles: list[str]
    rows: list[tuple[str, Status, list[Bar]]]


def compare_points(sweep: SweepData, labels: SweepLabels) -> PointComparison | None:
    """Lay out the main metrics of all simulated points. Return None if there are none."""
    points = sweep.simulated_points
    columns = {}
    known = [
        name
        for name in sweep.metric_names
        if ".routes." not in name
        and not name.startswith("services.")
        and any(point.get_number(name) for point in points)
    ]
    for suffix, title in _TITLE_BY_METRIC_SUFFIX.items():
        if names := [name for name in known if name.endswith(suffix)]:
            owner = f" ({names[0].removesuffix(suffix)})" if len(names) > 1 else ""
            columns[title + owner] = _build_bars(points, names[0])
    titles = list(columns)[:_MAX_COLUMNS]
    rows = [
        (
            labels.describe(point.values),
            point.gate_status,
            [columns[title][index] for title in titles],
        )
        for index, point in enumerate(points)
    ]
    return PointComparison(titles, rows) if titles else None


def _build_bars(points: list[SweepPoint], metric: str) -> list[Bar]:
    values = [point.get_number(metric) or 0.0 for point in points]
    spreads = [_get_ends(point, f"{metric}.range_") for point in points]
    largest = max(*values, *(end for ends in spreads for end in ends), 0.0)

    def place(*numbers: float) -> tuple[float, ...]:
        # A wide confidence interval is cut off, since it would flatten all bars.
        return tuple(round(100 * min(max(number / largest, 0), 1), 1) for number in numbers)

    bars = []
    for point, value, spread in zip(points, values, spreads, strict=True):
        interval = _get_ends(point, f"{metric}.")
        ranges = (
            _name_range("95% CI", metric, interval),
            _name_range("other stacks", metric, spread),
        )
        bars.append(
            Bar(
                format_point_metric(point, metric),
                place(value)[0],
                place(*interval),
                place(*spread),
                "; ".join(filter(None, ranges)),
            )
        )
    return bars


def _name_range(name: str, metric: str, ends: tuple[float, ...]) -> str:
    texts = list(dict.fromkeys(format_metric(metric, end) for end in ends))
    return f"{name} {join_range(*texts)}" if len(texts) > 1 else ""


def _get_ends(point: SweepPoint, prefix: str) -> tuple[float, ...]:
    low, high = (point.get_number(prefix + end) for end in ("low", "high"))
    return () if low is None or high is None else (low, high)
