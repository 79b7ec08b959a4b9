"""The HTML report of `netsim sweep`, which shows how metrics depend on the varied parameters."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from netsim.analysis.sweep import summaries
from netsim.analysis.sweep.ranking import JudgedMetric, list_judged_metrics
from netsim.analysis.sweep.result import PRICE_METRIC, SensitivityRanking, SweepData
from netsim.analysis.sweep.roles import is_load, list_numbers
from netsim.core.prices import HOURS_PER_MONTH
from netsim.report.html import charts, sweep_charts
from netsim.report.html.charts import escape_label
from netsim.report.html.page import render_page
from netsim.report.html.sweep_bars import MAX_COMPARED_POINTS, compare_points
from netsim.report.presentation.phrases import upper_first
from netsim.report.text import sweep as wording
from netsim.report.text.sweep_answer import name_metric
from netsim.report.text.sweep_labels import SweepLabels

if TYPE_CHECKING:
    from plotly.graph_objects import Figure

_MAX_CHARTED_METRICS = 4


class Chart(NamedTuple):
    """A figure with its title, and a note on how to read it."""

    title: str
    figure: Figure
    note: str = ""


def render_sweep(sweep: SweepData) -> str:
    """Return the report of a sweep as a self-contained HTML document."""
    labels = SweepLabels(sweep)
    is_large = len(sweep.simulated_points) > MAX_COMPARED_POINTS
    return render_page(
        "sweep.html.j2",
        {},
        rows=[row for row in _iter_chart_rows(sweep, labels) if row],
        sweep=sweep,
        wording=wording,
        comparison=None if is_large else compare_points(sweep, labels),
    )


def _iter_chart_rows(sweep: SweepData, labels: SweepLabels) -> Iterator[list[Chart]]:
    """Yield the charts that belong side by side. The first ones show the answer."""
    metrics = [x for x in list_judged_metrics(sweep) if _is_worth_a_chart(sweep, x)]
    metrics = metrics[:_MAX_CHARTED_METRICS]
    if sweep.sensitivity:
        title = f"Influence of each parameter on {sweep.sensitivity.metric}"
        yield [Chart(title, _build_sensitivity_chart(sweep.sensitivity))]
    if not sweep.simulated_points:
        return
    has_map = sweep.design == "grid" and sweep.answer.choices and sweep.answer.conditions
    frontier = sweep_charts.build_frontier_map(sweep, metrics) if has_map else None
    if frontier:
        note = f"With the {name_metric(metrics[0].name)}" if metrics else ""
        yield [Chart("Which choice passes under which condition", frontier, note)]
    curves = list(_iter_load_charts(sweep, metrics, labels))
    if curves:
        yield curves
    elif len(sweep.points) <= sweep_charts.MAX_ROWS:
        yield [Chart(_to_title(x), sweep_charts.build_point_chart(sweep, x)) for x in metrics]
    else:
        yield list(_iter_scatter_charts(sweep, metrics[:2], labels))
    front = summaries.build_pareto_front(sweep)
    if front and (front.x_metric == PRICE_METRIC or len(sweep.points) > sweep_charts.MAX_ROWS):
        yield [_build_pareto_chart(sweep, front, metrics)]


def _is_worth_a_chart(sweep: SweepData, metric: JudgedMetric) -> bool:
    return metric.limit is not None or any(map(metric.get_harm, sweep.points))


def _to_title(metric: JudgedMetric) -> str:
    name = name_metric(metric.name)
    is_word = name.partition(" ")[0].isalpha()
    return upper_first(name) if is_word else name


def _iter_load_charts(
    sweep: SweepData, metrics: Sequence[JudgedMetric], labels: SweepLabels
) -> Iterator[Chart]:
    for path in filter(is_load, sweep.changing_parameters):
        curves = summaries.build_load_curves(sweep, path)
        if all(len(curve.loads) < 2 for curve in curves):
            continue
        for metric in metrics:
            figure = sweep_charts.build_load_chart(sweep, curves, metric, labels.name_axis(path))
            yield Chart(f"{_to_title(metric)} by load", figure, _note_on_errors(sweep, metric))


def _note_on_errors(sweep: SweepData, metric: JudgedMetric) -> str:
    for point in sweep.simulated_points:
        is_measured = point.get_estimate(metric.name).value is not None
        if is_measured and sweep_charts.get_plotted_value(point, metric) is None:
            return "Without the points at which too many requests fail"
    return ""


def _iter_scatter_charts(
    sweep: SweepData, metrics: Sequence[JudgedMetric], labels: SweepLabels
) -> Iterator[Chart]:
    for path in sweep.changing_parameters:
        xs: Sequence[float | str | None] = list_numbers(sweep, path)
        xaxis = charts.build_axis("", labels.name_axis(path))
        if all(x is None for x in xs):
            xs = [escape_label(labels.values[path][point.values[path]]) for point in sweep.points]
            xaxis = {"type": "category"}
        for metric in metrics:
            title = f"{_to_title(metric)} of each point by {labels.names[path]}"
            yield Chart(title, sweep_charts.build_scatter_chart(sweep, xs, metric, xaxis))


def _build_sensitivity_chart(ranking: SensitivityRanking) -> Figure:
    is_sobol = ranking.method == "sobol"
    title = "Fraction of the variance" if is_sobol else "Mean change over the parameter's range"
    figure = charts.build_bar_chart(
        {title: {field.path: field.effect for field in ranking.fields}},
        "share" if is_sobol else summaries.get_metric_unit(ranking.metric),
    )
    return figure.update_xaxes(title_text=title)


def _build_pareto_chart(
    sweep: SweepData, front: summaries.ParetoFront, metrics: Sequence[JudgedMetric]
) -> Chart:
    is_cost = front.x_metric == PRICE_METRIC
    currency = next(filter(None, (point.currency for point in sweep.points)), None)
    cost_title = f"Cost ({currency} a month)" if currency else "Cost a month"
    x_title, x_scale = (cost_title, HOURS_PER_MONTH) if is_cost else ("Throughput (req/s)", 1)
    limits = {each.name: each.limit for each in metrics}
    latency = JudgedMetric(front.y_metric, "s", limit=limits.get(front.y_metric))
    x_by_point = {each.point.point: x_scale * each.x for each in front.candidates}
    xs = [x_by_point.get(point.point) for point in sweep.points]
    figure = sweep_charts.build_scatter_chart(sweep, xs, latency, charts.build_axis("", x_title))
    optimal = sorted((each.x, each.latency_s) for each in front.candidates if each.is_optimal)
    figure.add_scatter(
        name="Best trade-offs",
        x=[x * x_scale for x, _ in optimal],
        y=[latency_s for _, latency_s in optimal],
        mode="lines",
        line={"color": charts.GRAY, "width": 1.5},
        hoverinfo="skip",
    )
    return Chart(f"p99 latency by {'cost' if is_cost else 'throughput'}", figure)
