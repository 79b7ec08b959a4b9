"""The HTML report of `netsim sweep`, which shows how metrics depend on the varied parameters."""

from __future__ import annotations

import textwrap
from collections.abc import Iterable
from typing import TYPE_CHECKING

from netsim.analysis.sweep import summaries
from netsim.analysis.sweep.quantity import split_quantity
from netsim.analysis.sweep.result import PRICE_METRIC, SensitivityRanking, SweepData
from netsim.core.prices import HOURS_PER_MONTH
from netsim.report.html import charts
from netsim.report.html.charts import escape_label
from netsim.report.html.page import render_page
from netsim.report.html.sweep_bars import MAX_COMPARED_POINTS, compare_points
from netsim.report.text import sweep as wording
from netsim.report.text.sweep_labels import SweepLabels
from netsim.scenario.version_text import is_version_path

if TYPE_CHECKING:
    from plotly.graph_objects import Figure

#: Larger heatmaps have no room for a value in each cell.
_MAX_LABELED_HEATMAP_CELLS = 100
_CATEGORY_LABEL_WIDTH = 14


def render_sweep(sweep: SweepData) -> str:
    """Return the report of a sweep as a self-contained HTML document."""
    figures = {}
    labels = SweepLabels(sweep)
    if sweep.sensitivity:
        title = f"Influence of each parameter on {sweep.sensitivity.metric}"
        figures[title] = _build_sensitivity_chart(sweep.sensitivity)
    curves = summaries.build_load_curves(sweep)
    for path in dict.fromkeys(curve.path for curve in curves):
        matching = [curve for curve in curves if curve.path == path]
        figures[f"p99 latency of {matching[0].workload} by load"] = _build_p99_vs_load_chart(
            matching, labels
        )
    is_large = len(sweep.simulated_points) > MAX_COMPARED_POINTS
    front = summaries.build_pareto_front(sweep)
    if front and (is_large or front.x_metric == PRICE_METRIC):
        x_label = "cost" if front.x_metric == PRICE_METRIC else "throughput"
        figures[f"p99 latency by {x_label}"] = _build_pareto_chart(front, labels)
    heatmaps = summaries.build_heatmaps(sweep)
    for heatmap in heatmaps:
        highest = max(point.get_number(heatmap.metric) or 0.0 for point in sweep.points)
        title = heatmap.metric
        if heatmap.fixed:
            title += f" with {labels.describe(heatmap.fixed)}"
        figures[title] = _build_heatmap(heatmap, labels, highest)
    if is_large and not heatmaps:
        figures.update(_build_scatter_plots(sweep, labels))
    return render_page(
        "sweep.html.j2",
        figures,
        sweep=sweep,
        wording=wording,
        comparison=None if is_large else compare_points(sweep, labels),
    )


def _label_categories(labels: SweepLabels, path: str, values: Iterable[str]) -> list[str]:
    """Return the labels of a parameter's values, wrapped so that they leave room for the plot."""
    lines = (textwrap.wrap(labels.values[path][value], _CATEGORY_LABEL_WIDTH) for value in values)
    return ["<br>".join(map(escape_label, each)) for each in lines]


def _build_sensitivity_chart(ranking: SensitivityRanking) -> Figure:
    is_sobol = ranking.method == "sobol"
    title = "Fraction of the variance" if is_sobol else "Mean change over the parameter's range"
    figure = charts.build_bar_chart(
        {title: {field.path: field.effect for field in ranking.fields}},
        "share" if is_sobol else summaries.get_metric_unit(ranking.metric),
    )
    return figure.update_xaxes(title_text=title)


def _build_scatter_plots(sweep: SweepData, labels: SweepLabels) -> dict[str, Figure]:
    """Plot the first headline metric against each varied parameter. The keys are the titles."""
    metrics = summaries.list_headline_metric_names(sweep)
    if not metrics:
        return {}
    metric = metrics[0]
    figures = {}
    for path in sweep.changing_parameters:
        title = f"{metric} of each point by {labels.names[path]}"
        figures[title] = _build_scatter_plot(sweep, metric, path, labels)
    return figures


def _build_p99_vs_load_chart(curves: list[summaries.SweepLoadCurve], labels: SweepLabels) -> Figure:
    x_title = "Concurrent users" if curves[0].unit == "users" else "Load (req/s)"
    figure = charts.create_figure(
        300,
        xaxis=charts.build_axis("", x_title),
        yaxis=charts.build_axis("s", values=[p99_s for curve in curves for p99_s in curve.p99_s]),
    )
    for curve in curves:
        figure.add_scatter(
            name=escape_label(labels.describe(curve.fixed) or curve.workload),
            x=curve.loads,
            y=curve.p99_s,
            mode="lines+markers",
            error_y=charts.build_error_bars(
                zip(
                    curve.p99_s,
                    curve.p99_ci_lower_bounds_s,
                    curve.p99_ci_upper_bounds_s,
                    strict=True,
                )
            ),
        )
    knee = curves[0].knee_index if len(curves) == 1 else None
    if knee is not None:
        charts.add_labeled_vertical_line(figure, curves[0].loads[knee], "Knee of the curve")
    return figure


def _build_pareto_chart(front: summaries.ParetoFront, labels: SweepLabels) -> Figure:
    is_cost = front.x_metric == PRICE_METRIC
    x_title, x_scale = ("Cost per month", HOURS_PER_MONTH) if is_cost else ("Throughput (req/s)", 1)
    figure = charts.create_figure(
        300,
        xaxis=charts.build_axis("", x_title),
        yaxis=charts.build_axis(
            "s", values=[candidate.latency_s for candidate in front.candidates]
        ),
    )
    optimal = sorted((each.x, each.latency_s) for each in front.candidates if each.is_optimal)
    figure.add_scatter(
        name="Best trade-offs",
        x=[x * x_scale for x, _ in optimal],
        y=[latency_s for _, latency_s in optimal],
        mode="lines",
        line={"color": charts.GRAY, "width": 1.5},
        hoverinfo="skip",
    )
    for status in dict.fromkeys(each.point.result for each in front.candidates):
        matching = [each for each in front.candidates if each.point.result == status]
        figure.add_scatter(
            name=(status or "no thresholds").capitalize(),
            x=[each.x * x_scale for each in matching],
            y=[each.latency_s for each in matching],
            text=[escape_label(labels.describe(each.point.values)) for each in matching],
            mode="markers",
            marker={
                "color": charts.STATUS_COLORS.get(status or "", charts.BLUE),
                "symbol": charts.STATUS_SYMBOLS.get(status or "", "circle"),
                "size": 10,
            },
        )
    return figure


def _build_heatmap(heatmap: summaries.SweepHeatmap, labels: SweepLabels, highest: float) -> Figure:
    value_axis = charts.build_axis(summaries.get_metric_unit(heatmap.metric))
    has_labels = len(heatmap.x_values) * len(heatmap.y_values) <= _MAX_LABELED_HEATMAP_CELLS
    figure = charts.create_figure(
        max(260, 60 + 24 * len(heatmap.y_values)),
        xaxis={
            "type": "category",
            "title_text": escape_label(labels.names[heatmap.x_parameter_path]),
            "showgrid": False,
        },
        yaxis={
            "type": "category",
            "title_text": escape_label(labels.names[heatmap.y_parameter_path]),
            "showgrid": False,
        },
    )
    return figure.add_heatmap(
        x=_label_categories(labels, heatmap.x_parameter_path, heatmap.x_values),
        y=_label_categories(labels, heatmap.y_parameter_path, heatmap.y_values),
        z=heatmap.rows,
        text=[
            [wording.format_metric(heatmap.metric, cell) for cell in row] for row in heatmap.rows
        ],
        texttemplate="%{text}" if has_labels else "",
        hovertemplate="%{x}, %{y}: %{text}<extra></extra>",
        zmin=0,
        zmax=highest,
        showscale=not has_labels,
        xgap=2,
        ygap=2,
        colorscale=charts.HEATMAP_COLORS,
        colorbar={"thickness": 10, "outlinewidth": 0}
        | {key: value_axis[key] for key in ("tickformat", "ticksuffix")},
    )


def _build_scatter_plot(sweep: SweepData, metric: str, path: str, labels: SweepLabels) -> Figure:
    """Plot a metric of every point against the value of one parameter."""
    points = sweep.simulated_points
    texts = [p.values[path] for p in points]
    ys = [p.get_number(metric) for p in points]
    quantities = [each for each in map(split_quantity, texts) if each]
    units = {unit for _, unit in quantities}
    is_numeric = len(quantities) == len(texts) and len(units) == 1 and not is_version_path(path)
    figure = charts.create_figure(
        240,
        xaxis={"ticksuffix": escape_label(units.pop())} if is_numeric else {"type": "category"},
        yaxis=charts.build_axis(summaries.get_metric_unit(metric), values=ys),
    )
    return figure.add_scatter(
        name=escape_label(metric),
        x=[x for x, _ in quantities] if is_numeric else _label_categories(labels, path, texts),
        y=ys,
        text=[escape_label(labels.describe(point.values)) for point in points],
        mode="markers",
        marker_color=[charts.STATUS_COLORS[point.gate_status] for point in points],
        marker_symbol=[charts.STATUS_SYMBOLS[point.gate_status] for point in points],
    )
