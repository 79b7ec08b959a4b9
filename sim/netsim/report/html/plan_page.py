"""The HTML report of `netsim plan`, with a chart for each threshold."""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.analysis.plan.result import PlanData
from netsim.core.formatting import format_quantity
from netsim.report.html import charts
from netsim.report.html.forecast_page import render_forecast
from netsim.report.html.page import render_page
from netsim.report.html.purchase_page import render_purchase
from netsim.report.text import plan as wording

if TYPE_CHECKING:
    from plotly.graph_objects import Figure

_AXIS_TITLES = {"/s": "Load (req/s)", "users": "Concurrent users", "nodes": "Nodes"}


def render_plan(plan: PlanData) -> str:
    """Return the result of a capacity search (`netsim plan`) as a self-contained HTML report."""
    if plan.purchase:
        return render_purchase(plan, plan.purchase)
    if plan.forecast:
        return render_forecast(plan, plan.forecast)
    figures = {
        text: build_metric_vs_load_or_nodes_chart(plan, index)
        for index, text in enumerate(plan.thresholds)
    }
    if plan.candidates:  # If none passes, no max load was measured, and the table says it all.
        has_answer = any(each.status == "pass" for each in plan.candidates)
        title = "Cost against maximum load"
        figures = {title: build_cost_vs_max_load_chart(plan)} if has_answer else {}
    return render_page("plan.html.j2", figures, plan=plan, wording=wording)


def build_cost_vs_max_load_chart(plan: PlanData) -> Figure:
    """Plot the monthly cost of each machine type and count against the load that it sustains.

    Only passing candidates have a measured maximum load. The others are drawn at its upper bound.
    """
    points = [
        (each, 1 + headroom)
        for each in plan.candidates
        if (headroom := each.max_headroom if each.headroom is None else each.headroom) is not None
    ]
    figure = charts.create_figure(
        360,
        xaxis=charts.build_axis("", "Maximum load (multiple of the current load)"),
        yaxis=charts.build_axis("", f"{plan.currency or 'Cost'} per month"),
        showlegend=True,
    )
    for status, color in (charts.STATUS_COLORS | {"skipped": charts.GRAY}).items():
        if matching := [(each, factor) for each, factor in points if each.status == status]:
            labels = [charts.escape_label(f"{c.count} x {c.machine}") for c, _ in matching]
            figure.add_scatter(
                name=status.capitalize() + ("" if status == "pass" else " (upper bound)"),
                x=[factor for _, factor in matching],
                y=[each.monthly_cost for each, _ in matching],
                text=labels,
                textposition="top center",
                mode="markers+text" if status == "pass" else "markers",
                marker={"color": color, "symbol": charts.STATUS_SYMBOLS.get(status), "size": 10},
            )
    charts.add_labeled_vertical_line(figure, 1, "Current load", charts.BLUE)
    return figure.update_layout(hovermode="closest")


def build_metric_vs_load_or_nodes_chart(plan: PlanData, threshold_index: int) -> Figure:
    """Plot a threshold's metric at each load or node count that a capacity plan simulated.

    Lines mark the threshold's limit and the maximum load or minimum node count that was found. The
    figure is empty if the metric is always zero or unknown.
    """
    readings = [
        (point.at, each)
        for point in plan.points
        for each in point.thresholds
        if point.at is not None and each.text == plan.thresholds[threshold_index]
    ]
    values = [reading.value for _, reading in readings]
    if not any(values):
        return charts.create_figure()
    limit = readings[0][1].limit
    unit = readings[0][1].unit
    figure = charts.create_figure(
        300,
        xaxis=charts.build_axis("", _AXIS_TITLES[plan.summary.unit]) | {"rangemode": "normal"},
        yaxis=charts.build_axis(unit, values=values if all(values) else (), max_linear_ratio=8),
        showlegend=True,
    )
    for status, color in charts.STATUS_COLORS.items():
        if matching := [(at, reading) for at, reading in readings if reading.status == status]:
            figure.add_scatter(
                name=status.capitalize(),
                x=[at for at, _ in matching],
                y=[reading.value for _, reading in matching],
                mode="markers",
                marker={"color": color, "symbol": charts.STATUS_SYMBOLS[status], "size": 10},
                error_y=charts.build_error_bars(reading for _, reading in matching),
            )
    charts.add_threshold_line(figure, limit, f"Threshold: {format_quantity(limit, unit)}")
    if (answer := plan.summary.value) is not None:
        label = (
            f"{'Max' if plan.question.max_load else 'Min'} "
            f"{wording.format_load_or_node_count(plan, answer)}"
        )
        charts.add_labeled_vertical_line(figure, answer, label, charts.BLUE)
    return figure
