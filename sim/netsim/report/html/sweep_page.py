"""The HTML report of `netsim sweep`, which shows how metrics depend on the varied parameters."""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.analysis.sweep import summaries
from netsim.analysis.sweep.result import PRICE_METRIC, SensitivityRanking, SweepData
from netsim.core.prices import HOURS_PER_MONTH
from netsim.report.html import charts
from netsim.report.html.charts import escape_label
from netsim.report.html.page import render_page
from netsim.report.text import sweep as wording

if TYPE_CHECKING:
    from plotly.graph_objects import Figure

#: Larger heatmaps have no room for a value in each cell.
_MAX_LABELED_HEATMAP_CELLS = 100


def render_sweep(sweep: SweepData) -> str:
    """Return the report of a sweep as a self-contained HTML document."""
    figures = {}
    if sweep.sensitivity:
        title = f"Influence of each parameter on {sweep.sensitivity.metric}"
        figures[title] = _build_sensitivity_chart(sweep.sensitivity)
    curves = summaries.build_load_curves(sweep)
    for path in dict.fromkeys(curve.path for curve in curves):
        matching = [curve for curve in curves if curve.path == path]
        figures[f"p99 latency of {matching[0].workload} by load"] = _build_p99_vs_load_chart(
            matching
        )
    if front := summaries.build_pareto_front(sweep):
        x_label = "cost" if front.x_metric == PRICE_METRIC else "throughput"
        figures[f"p99 latency by {x_label}"] = _build_pareto_chart(front)
    for heatmap in summaries.build_heatmaps(sweep):
        title = f"{heatmap.metric} by {heatmap.x_parameter_path} and {heatmap.y_parameter_path}"
        figures[title] = _build_heatmap(heatmap)
    for response in summaries.summarize_metrics_by_parameter(sweep):
        if len(response.values) > 1 and any(response.maximums):
            figures[f"{response.metric} by {response.path}"] = _build_metric_by_parameter_chart(
                response
            )
    return render_page("sweep.html.j2", figures, sweep=sweep, wording=wording)


def _build_sensitivity_chart(ranking: SensitivityRanking) -> Figure:
    is_sobol = ranking.method == "sobol"
    title = "Fraction of the variance" if is_sobol else "Mean change over the parameter's range"
    figure = charts.build_bar_chart(
        {title: {field.path: field.effect for field in ranking.fields}},
        "share" if is_sobol else summaries.get_metric_unit(ranking.metric),
    )
    return figure.update_xaxes(title_text=title)


def _build_p99_vs_load_chart(curves: list[summaries.SweepLoadCurve]) -> Figure:
    x_title = "Concurrent users" if curves[0].unit == "users" else "Load (req/s)"
    figure = charts.create_figure(
        300,
        xaxis=charts.build_axis("", x_title),
        yaxis=charts.build_axis("s", values=[p99_s for curve in curves for p99_s in curve.p99_s]),
    )
    for curve in curves:
        settings = ", ".join(f"{path}={value}" for path, value in curve.fixed.items())
        figure.add_scatter(
            name=escape_label(settings or curve.workload),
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
    if len(curves) == 1 and (knee := curves[0].knee_index) is not None:
        charts.add_labeled_vertical_line(figure, curves[0].loads[knee], "Knee of the curve")
    return figure


def _build_pareto_chart(front: summaries.ParetoFront) -> Figure:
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
            text=[escape_label(", ".join(each.point.values.values())) for each in matching],
            mode="markers",
            marker={
                "color": charts.STATUS_COLORS.get(status or "", charts.BLUE),
                "symbol": charts.STATUS_SYMBOLS.get(status or "", "circle"),
                "size": 10,
            },
        )
    return figure


def _build_heatmap(heatmap: summaries.SweepHeatmap) -> Figure:
    value_axis = charts.build_axis(summaries.get_metric_unit(heatmap.metric))
    has_labels = len(heatmap.x_values) * len(heatmap.y_values) <= _MAX_LABELED_HEATMAP_CELLS
    figure = charts.create_figure(
        max(260, 60 + 24 * len(heatmap.y_values)),
        xaxis={
            "type": "category",
            "title_text": escape_label(heatmap.x_parameter_path),
            "showgrid": False,
        },
        yaxis={
            "type": "category",
            "title_text": escape_label(heatmap.y_parameter_path),
            "showgrid": False,
        },
    )
    return figure.add_heatmap(
        x=[escape_label(value) for value in heatmap.x_values],
        y=[escape_label(value) for value in heatmap.y_values],
        z=heatmap.rows,
        text=[
            [wording.format_metric(heatmap.metric, cell) for cell in row] for row in heatmap.rows
        ],
        texttemplate="%{text}" if has_labels else "",
        hovertemplate="%{x}, %{y}: %{text}<extra></extra>",
        xgap=2,
        ygap=2,
        colorscale=charts.HEATMAP_COLORS,
        colorbar={"thickness": 10, "outlinewidth": 0}
        | {key: value_axis[key] for key in ("tickformat", "ticksuffix")},
    )


def _build_metric_by_parameter_chart(response: summaries.MetricByParameterValue) -> Figure:
    """Plot a bar with the mean of a metric for each value of one swept parameter.

    Error bars show the metric's minimum and maximum over all values of the other parameters.
    """
    unit = summaries.get_metric_unit(response.metric)
    figure = charts.create_figure(
        220, xaxis_type="category", yaxis=charts.build_axis(unit, "req/s" if unit == "/s" else "")
    )
    return figure.add_bar(
        name="Mean",
        x=[escape_label(value) for value in response.values],
        y=response.means,
        width=0.5,
        error_y=charts.build_error_bars(
            zip(response.means, response.minimums, response.maximums, strict=True)
        ),
    )
