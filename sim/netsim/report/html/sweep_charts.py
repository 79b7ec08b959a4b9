"""The charts that show the answer of a sweep. A verdict is always both a color and a shape."""

from __future__ import annotations

import math
import textwrap
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from netsim.analysis.sweep.ranking import JudgedMetric
from netsim.analysis.sweep.result import SweepData, SweepPoint
from netsim.analysis.sweep.summaries import SweepLoadCurve
from netsim.core.formatting import format_quantity
from netsim.core.grouping import group_by_key
from netsim.report.html import charts
from netsim.report.html.charts import escape_label
from netsim.report.text.sweep import label_result
from netsim.report.text.sweep_answer import format_value, name_metric
from netsim.report.text.sweep_labels import SweepLabels

if TYPE_CHECKING:
    from plotly.graph_objects import Figure

#: A chart has at most this many rows, and the map at most this many columns.
MAX_ROWS, MAX_COLUMNS = 24, 12
_ROW_LABEL_WIDTH, _COLUMN_LABEL_WIDTH, _LEGEND_LABEL_WIDTH = 26, 12, 40
_LABEL_LINE_PX, _LEGEND_LINE_PX = 18, 21
#: The colors of curves, without those of the verdicts.
_CURVE_COLORS = (charts.BLUE, charts.PURPLE, charts.TEAL, charts.PINK, charts.GRAY)


class Mark(NamedTuple):
    """A point of a sweep, its position in a chart, and the text next to it."""

    point: SweepPoint
    x: float | str | None
    y: float | str | None
    text: str = ""


def add_marks(figure: Figure, marks: Sequence[Mark], labels: SweepLabels, **style: Any) -> None:
    """Add a series of markers for each verdict. `style` has further properties of the series."""
    for status, group in group_by_key((mark.point.gate_status, mark) for mark in marks).items():
        figure.add_scatter(
            name=status.capitalize(),
            x=[mark.x for mark in group],
            y=[mark.y for mark in group],
            text=[escape_label(mark.text) for mark in group],
            hovertext=[escape_label(labels.describe(mark.point.values)) for mark in group],
            mode="markers+text",
            cliponaxis=False,
            marker={
                "color": charts.STATUS_COLORS[status],
                "symbol": charts.STATUS_SYMBOLS[status],
                "size": 11,
            },
            **style,
        )
    figure.update_layout(showlegend=True)


def _circle(figure: Figure, marks: Sequence[Mark], name: str, *, is_joined: bool = False) -> None:
    """Draw a ring around each of the best points."""
    if marks:
        figure.add_scatter(
            name=name,
            x=[mark.x for mark in marks],
            y=[mark.y for mark in marks],
            mode="markers+lines" if is_joined else "markers",
            marker={"symbol": "circle-open", "size": 17, "color": charts.BLUE, "line_width": 2},
            line={"color": charts.BLUE, "width": 1, "dash": "dot"},
            cliponaxis=False,
            hoverinfo="skip",
        )


def _wrap_label(label: str, width: int) -> str:
    return "<br>".join(map(escape_label, textwrap.wrap(label, width)))


def _measure_rows_px(names: Sequence[str], min_row_px: int) -> int:
    """Return the height of rows that each have room for the longest label."""
    lines = max(len(textwrap.wrap(name, _ROW_LABEL_WIDTH)) for name in names)
    return len(names) * max(min_row_px, lines * _LABEL_LINE_PX)


def _build_category_axis(names: Sequence[str], width: int) -> dict[str, Any]:
    """Return an axis on which the position `n` has the n-th name."""
    return {
        "tickvals": list(range(len(names))),
        "ticktext": [_wrap_label(name, width) for name in names],
        "range": [-0.6, len(names) - 0.4],
        "zeroline": False,
        "ticklabelstandoff": 14,  # A ring on the axis must not touch them.
    }


def _build_metric_axis(metric: JudgedMetric, points: Sequence[SweepPoint]) -> dict[str, Any]:
    values = [get_plotted_value(point, metric) for point in points]
    if metric.unit == "share":  # A logarithmic axis has no place for an error rate of 0.
        values = values if all(values) else []
    return charts.build_axis(metric.unit, values=[*values, metric.limit] if values else ())


def _label_limit(metric: JudgedMetric) -> str:
    return f"Limit {format_quantity(metric.limit, metric.unit)}"


def _add_intervals(figure: Figure, marks: Sequence[Mark], metric: JudgedMetric, axis: str) -> None:
    estimates = [mark.point.get_estimate(metric.name) for mark in marks]
    checks = (x for mark in marks for x in mark.point.checks if x.metric == metric.name)
    quantile = next((check.run_quantile for check in checks), None)
    name = "95% confidence interval"
    if quantile:
        name = f"Confidence interval of the time in {quantile:.0%} of runs"
    bars = charts.build_error_bars(estimates)
    figure.add_scatter(
        name=name,
        x=[mark.x for mark in marks],
        y=[mark.y for mark in marks],
        mode="markers",
        marker={"color": charts.GRAY, "symbol": "line-ew-open" if axis == "x" else "line-ns-open"},
        hoverinfo="skip",
        **{f"error_{axis}": bars},
    )


def build_frontier_map(sweep: SweepData, metrics: Sequence[JudgedMetric]) -> Figure | None:
    """Plot the verdict of each choice under each condition, or return None if they are too many."""
    answer = sweep.answer
    labels = SweepLabels(sweep)
    is_short = len(answer.choices) == 1
    choices = [labels.name(x.values, answer.choices, is_short=is_short) for x in sweep.points]
    rows = list(dict.fromkeys(choices))
    if len(rows) > MAX_ROWS or len(answer.frontier) > MAX_COLUMNS:
        return None
    firsts = (sweep.points[each.points[0]] for each in answer.frontier)
    columns = [labels.name(point.values, answer.conditions) for point in firsts]
    marks = {}
    for column, entry in enumerate(answer.frontier):
        for number in entry.points:
            point = sweep.points[number]
            row = rows.index(choices[number])
            marks[number] = Mark(point, column, row, _describe_cell(point, metrics))
    y_title = labels.names[answer.choices[0]] if is_short else ""
    figure = charts.create_figure(
        90 + _measure_rows_px(rows, 52),
        xaxis=_build_category_axis(columns, _COLUMN_LABEL_WIDTH) | {"showgrid": False},
        yaxis=_build_category_axis(rows, _ROW_LABEL_WIDTH)
        | {"showgrid": False, "title": {"text": escape_label(y_title)}},
    )
    best = [marks[number] for entry in answer.frontier for number in entry.best]
    is_frontier = answer.criterion != "metrics" and all(len(x.best) < 2 for x in answer.frontier)
    name = {"price": "Cheapest that passes", "size": "Smallest that passes"}
    _circle(figure, best, name.get(answer.criterion, "Best, or tied"), is_joined=is_frontier)
    # On a phone, a label to the right of the last column would leave the chart.
    style = {"textposition": "bottom center", "texttemplate": "%{text}"}
    add_marks(figure, list(marks.values()), labels, **style)
    return figure


def _describe_cell(point: SweepPoint, metrics: Sequence[JudgedMetric]) -> str:
    """Return the main metric, unless the point's errors make it meaningless."""
    if point.status != "ok":
        return label_result(point).lower()
    if errors := _find_failed_error_rate(point):
        return f"{format_quantity(errors, 'share')} errors"
    return format_value(point, metrics[0]) if metrics else ""


def _find_failed_error_rate(point: SweepPoint) -> float | None:
    failed = (check for check in point.unmet if check.status == "fail")
    return next((x.value for x in failed if (x.kind, x.unit) == ("errors", "share")), None)


def get_plotted_value(point: SweepPoint, metric: JudgedMetric) -> float | None:
    """Return a point's metric. A latency that leaves out many failed requests would flatter it."""
    if ".latency." in metric.name and _find_failed_error_rate(point):
        return None
    return point.get_estimate(metric.name).value


def build_point_chart(sweep: SweepData, metric: JudgedMetric) -> Figure:
    """Plot one metric in a row for each point, with its interval and its limit."""
    labels = SweepLabels(sweep)
    marks = []
    names = []
    paths = sweep.changing_parameters or sweep.varied
    for row, point in enumerate(sweep.points):
        value = get_plotted_value(point, metric)
        marks.append(Mark(point, value, row, format_value(point, metric)))
        names.append(labels.name(point.values, paths, is_short=len(paths) == 1))
        if value is None:
            names[-1] += f" ({_describe_cell(point, [metric])})"
    rows = _build_category_axis(names, _ROW_LABEL_WIDTH)
    if len(paths) == 1:
        rows["title"] = {"text": escape_label(labels.names[paths[0]])}
    figure = charts.create_figure(
        140 + _measure_rows_px(names, 42),
        xaxis=_build_metric_axis(metric, sweep.simulated_points),
        yaxis=rows | {"range": [len(names) - 0.5, -0.8]},
        margin_r=60,
    )
    _add_intervals(figure, marks, metric, "x")
    if sweep.answer.choices:
        _circle(figure, [marks[number] for number in sweep.answer.best], "Best, or tied")
    add_marks(figure, marks, labels, textposition="top right", texttemplate="\u00a0%{text}")
    if metric.limit is not None:
        # Plotly leaves a shape out of the automatic range.
        figure.update_xaxes(autorangeoptions_include=1.05 * metric.limit)
        charts.add_labeled_vertical_line(
            figure, metric.limit, _label_limit(metric), charts.RED, "right"
        )
    return figure


def build_load_chart(
    sweep: SweepData, curves: Sequence[SweepLoadCurve], metric: JudgedMetric, x_title: str
) -> Figure:
    """Plot one metric against the load, with a curve for each combination of the other values."""
    labels = SweepLabels(sweep)
    points = [point for curve in curves for point in curve.points]
    figure = charts.create_figure(
        340, xaxis=charts.build_axis("", x_title), yaxis=_build_metric_axis(metric, points)
    )
    marks: list[Mark] = []
    for index, curve in enumerate(curves):
        values = [get_plotted_value(point, metric) for point in curve.points]
        marks += map(Mark, curve.points, curve.loads, values)
        name = labels.name(curve.fixed, curve.fixed, is_short=len(curve.fixed) == 1)
        dash = "solid" if index < len(_CURVE_COLORS) else "dash"
        figure.add_scatter(
            name=_wrap_label(name or name_metric(metric.name), _LEGEND_LABEL_WIDTH),
            x=curve.loads,
            y=values,
            mode="lines",
            line={"color": _CURVE_COLORS[index % len(_CURVE_COLORS)], "dash": dash},
            hoverinfo="skip",
        )
    _add_intervals(figure, marks, metric, "y")
    add_marks(figure, marks, labels)
    # On a phone, each entry has its own lines, and Plotly cuts a legend at half of the height.
    legend_lines = sum(1 + trace.name.count("<br>") for trace in figure.data)
    figure.update_layout(height=max(figure.layout.height, 2 * legend_lines * _LEGEND_LINE_PX))
    add_limit(figure, metric)
    if len(curves) == 1 and ".latency." in metric.name:
        knee = curves[0].find_knee(metric.name.partition(".")[0])
        if knee is not None:
            charts.add_labeled_vertical_line(figure, knee, "Knee of the curve")
    return figure


def build_scatter_chart(
    sweep: SweepData, xs: Sequence[float | str | None], metric: JudgedMetric, xaxis: dict[str, Any]
) -> Figure:
    """Plot one metric of every point against a position that is given for each point."""
    figure = charts.create_figure(
        300, xaxis=xaxis, yaxis=_build_metric_axis(metric, sweep.simulated_points)
    )
    marks = [
        Mark(point, x, get_plotted_value(point, metric))
        for point, x in zip(sweep.points, xs, strict=True)
    ]
    _circle(figure, [marks[number] for number in sweep.answer.best], "Best, or tied")
    add_marks(figure, [mark for mark in marks if mark.y is not None], SweepLabels(sweep))
    add_limit(figure, metric)
    return figure


def add_limit(figure: Figure, metric: JudgedMetric) -> None:
    """Add the limit of the metric on the y axis, if it has one."""
    if metric.limit and math.isfinite(metric.limit):
        charts.add_threshold_line(figure, metric.limit, _label_limit(metric))
