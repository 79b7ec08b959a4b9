"""Lays out the small charts above a timeline, which share its time axis.

Positions are percentages of a chart's width or height.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import groupby
from typing import NamedTuple

from netsim.core.formatting import (
    format_count,
    format_duration,
    format_number,
    format_percent,
    format_rps,
)
from netsim.report.html import charts
from netsim.report.html.utilization import format_resource_label
from netsim.report.presentation.phrases import format_seconds, round_to_two_digits
from netsim.results.figures.event_series import (
    measure_serving_tasks,
    sum_serving_tasks,
    sum_throughput,
)
from netsim.results.schema.event_series import EventSeries, Series, WorkloadSeries

MAX_LINES_PER_TRACK = 3
#: Latencies that differ by more than this factor get a logarithmic axis.
MAX_LINEAR_RATIO = 10
#: The shades of a strip. An error rate gets the first whose lower end it reaches.
_OPACITY_BY_ERROR_RATE = ((0.5, 1.0), (0.1, 0.65), (0.01, 0.3))


class Axis(NamedTuple):
    """A scale from `start` to `end`, with labels at `ticks`."""

    end: float
    ticks: list[float]
    start: float = 0.0
    is_log: bool = False

    def place(self, value: float) -> float:
        """Return the position of a value, or of the nearest end."""
        value = min(max(value, self.start), self.end)
        if self.is_log:
            return round(100 * math.log(value / self.start, self.end / self.start), 1)
        return round(100 * (value - self.start) / (self.end - self.start), 1)

    def shift(self, zero: float) -> Axis:
        """Return the same scale for values that count from `zero`."""
        return Axis(self.end - zero, [tick - zero for tick in self.ticks], self.start - zero)


class Line(NamedTuple):
    """A series as an SVG path, with its entry in the legend and the height of its limit."""

    label: str
    color: str
    path: str
    limit: float | None


class Track(NamedTuple):
    """One small chart. `ticks` has the height and the text of each label."""

    title: str
    ticks: list[tuple[float, str]]
    lines: list[Line]


class Strip(NamedTuple):
    """The errors of one service, with the left edge, the width and the opacity of each period."""

    service: str
    text: str
    periods: list[tuple[float, float, float]]


class _Plot(NamedTuple):
    label: str
    series: Series
    limit: float | None = None
    color: str = ""


def build_axis(end: float, max_intervals: int) -> Axis:
    """Return an axis from 0 whose ticks are 1, 2 or 5 times a power of ten apart."""
    power = 10.0 ** math.floor(math.log10(end / max_intervals))
    step = next(n * power for n in (1, 2, 5, 10) if end / (n * power) < max_intervals + 1)
    return Axis(end, [index * step for index in range(int(end / step) + 1)])


def list_tracks(series: EventSeries, time: Axis) -> list[Track]:
    """Return the charts of an event that have data. The times of `time` count from the event."""
    workloads = series.workloads
    colors = dict(zip(_rank_workloads(workloads), charts.SERIES_COLORS, strict=False))
    percentiles = " and ".join(dict.fromkeys(each.percentile for each in workloads.values()))
    step_s = max(each.latency_s.step_s for each in workloads.values())
    steps = f", in steps of {format_seconds(step_s)}" if step_s > 1 else ""
    tracks: list[tuple[str, list[_Plot], Callable[[float], str]]] = [
        ("Successful requests per second", [_plot_throughput(workloads)], format_number),
        ("Error rate", _plot_errors(workloads, colors), format_percent),
        (f"{percentiles} latency{steps}", _plot_latencies(workloads, colors), format_duration),
        ("Serving tasks", _plot_tasks(series.serving_tasks), format_percent),
        (f"Busiest resource{steps}", _plot_utilization(series.utilization), format_percent),
    ]
    return [
        _draw(title, plots, time, format_value)
        for title, plots, format_value in tracks
        if any(each.series.known for each in plots)
    ]


def _rank_workloads(workloads: Mapping[str, WorkloadSeries]) -> list[str]:
    """Return the few workloads that come closest to their limits, or go furthest beyond them."""

    def measure(name: str) -> float:
        each = workloads[name]
        usual_s = each.latency_s.lowest or math.inf
        slowness = each.latency_s.peak / (each.latency_limit_s or usual_s)
        return max(slowness, each.error_rate.peak / (each.error_limit or 1e-6))

    return sorted(workloads, key=measure, reverse=True)[:MAX_LINES_PER_TRACK]


def _plot_throughput(workloads: Mapping[str, WorkloadSeries]) -> _Plot:
    total = sum_throughput(workloads.values())
    name = "all workloads" if len(workloads) > 1 else next(iter(workloads))
    label = f"{name}: {format_rps(total.lowest, 2)} at the lowest"
    return _Plot(label, total, color=charts.GREEN)


def _label_peak(name: str, peak: str, limit: str) -> str:
    return f"{name}: up to {peak}" + (f", limit {limit}" if limit else "")


def _plot_errors(workloads: Mapping[str, WorkloadSeries], colors: Mapping[str, str]) -> list[_Plot]:
    plots = []
    for name, color in colors.items():
        each = workloads[name]
        peak = format_percent(each.error_rate.peak, 2)
        label = _label_peak(name, peak, format_percent(each.error_limit))
        plots.append(_Plot(label, each.error_rate, each.error_limit, color))
    return plots


def _plot_latencies(
    workloads: Mapping[str, WorkloadSeries], colors: Mapping[str, str]
) -> list[_Plot]:
    plots = []
    for name, color in colors.items():
        each = workloads[name]
        limit = format_duration(each.latency_limit_s) if each.latency_limit_s else ""
        label = _label_peak(name, format_seconds(each.latency_s.peak), limit)
        plots.append(_Plot(label, _hide_outages(each), each.latency_limit_s, color))
    return plots


def _hide_outages(workload: WorkloadSeries) -> Series:
    """Return the latency in the finer steps of the rates, without those in which none succeeded."""
    rates = workload.succeeded_per_s
    latency = workload.latency_s
    values = []
    for index, rate in enumerate(rates.values):
        middle_s = rates.start_s + (index + 0.5) * rates.step_s
        step = math.floor((middle_s - latency.start_s) / latency.step_s)
        # A step that includes the event does not show the time before it.
        is_mixed = middle_s < 0 < latency.start_s + (step + 1) * latency.step_s
        is_known = rate != 0 and 0 <= step < len(latency.values) and not is_mixed
        values.append(latency.values[step] if is_known else None)
    return rates.model_copy(update={"values": tuple(values)})


def _plot_tasks(tasks: Mapping[str, Series]) -> list[_Plot]:
    """Plot the services that lose the largest share of their tasks, and then the most tasks."""
    plots = []
    for name, series in tasks.items():
        serving = measure_serving_tasks(series)
        label = f"{name}: {serving.lowest:,.0f} of {serving.usual:,.0f} at the lowest"
        plots.append((serving.lowest_share, -serving.usual, _Plot(label, serving.shares)))
    plots.sort(key=lambda each: each[:2])
    shown = [plot for _, _, plot in plots[:MAX_LINES_PER_TRACK]]
    if len(plots) <= MAX_LINES_PER_TRACK:
        return shown
    total = sum_serving_tasks(list(tasks.values()))
    label = f"all {len(tasks)} affected services: {total.lowest:,.0f} of {total.usual:,.0f}"
    return [_Plot(label, total.shares, color=charts.GRAY), *shown[:-1]]


def _plot_utilization(resources: Mapping[str, Series]) -> list[_Plot]:
    return [
        _Plot(_label_peak(format_resource_label(name), format_percent(x.peak, 2), ""), x, 1.0)
        for name, x in resources.items()
    ]


def _draw(
    title: str, plots: Sequence[_Plot], time: Axis, format_value: Callable[[float], str]
) -> Track:
    values = [value for each in plots for value in (*each.series.known, each.limit) if value]
    axis = build_axis(1.05 * max(values, default=1.0), 2)
    if format_value is format_duration and max(values) > MAX_LINEAR_RATIO * min(values):
        axis = _build_log_axis(min(values), max(values))
        title += " (log scale)"
    lines = []
    for plot, color in zip(plots, charts.SERIES_COLORS, strict=False):
        limit = None if plot.limit is None else axis.place(plot.limit)
        lines.append(Line(plot.label, plot.color or color, _trace(plot.series, time, axis), limit))
    return Track(title, [(axis.place(tick), format_value(tick)) for tick in axis.ticks], lines)


def _build_log_axis(low: float, high: float) -> Axis:
    exponents = range(math.ceil(math.log10(low)), math.floor(math.log10(high)) + 1)
    ticks = [10.0**exponent for exponent in exponents[:: math.ceil(len(exponents) / 3)]]
    return Axis(1.1 * high, ticks, low / 1.3, is_log=True)


def _iter_periods(series: Series, time: Axis) -> Iterator[tuple[float, float, float | None]]:
    """Yield the left edge, the right edge and the value of each step that is on the axis."""
    for index, value in enumerate(series.values):
        start_s = series.start_s + index * series.step_s
        end_s = start_s + series.step_s
        left = time.place(0 if start_s < 0 < end_s else start_s)
        right = time.place(end_s)
        if left < right:
            yield left, right, value


def _trace(series: Series, time: Axis, axis: Axis) -> str:
    """Return a line of steps, with a gap where a value is missing."""
    path = ""
    is_drawing = False
    for left, right, value in _iter_periods(series, time):
        if value is not None:
            y = 100 - axis.place(value)
            path += f"V{y:g}H{right:g}" if is_drawing else f"M{left:g} {y:g}H{right:g}"
        is_drawing = value is not None
    return path


def list_strips(series: EventSeries, time: Axis) -> list[Strip]:
    """Return a strip for each service with errors, the most failures first."""
    strips = []
    for name, errors in series.services.items():
        periods = []
        steps = _iter_periods(errors.error_rate, time)
        for opacity, group in groupby(steps, lambda step: _choose_opacity(step[2] or 0.0)):
            lefts, rights, _ = zip(*group, strict=True)
            if opacity:
                periods.append((lefts[0], round(rights[-1] - lefts[0], 1), opacity))
        noun = "call" if errors.has_calls else "request"
        text = f"{format_count(round_to_two_digits(errors.failed), noun)} failed"
        if errors.is_ongoing:
            text += "; over 1% to the end"
        elif not errors.has_calls:  # Only the clients have an error duration.
            text += f"; over 1% for {format_seconds(errors.outage_s)}"
        text += f"; up to {format_percent(errors.error_rate.peak, 2)}"
        strips.append(Strip(name, text, periods))
    return strips


def _choose_opacity(error_rate: float) -> float:
    return next((opacity for low, opacity in _OPACITY_BY_ERROR_RATE if error_rate >= low), 0.0)
