"""The report of `netsim compare`: what changed between two results, and by how much."""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.analysis.compare.result import ComparisonData, MetricChange
from netsim.core.formatting import format_quantity, format_signed_percent
from netsim.report.html import charts
from netsim.report.html.network_layers import sum_latency_by_component
from netsim.report.html.page import render_page
from netsim.report.html.run_charts import build_latency_distribution, select_workloads_to_chart
from netsim.report.presentation.verdict import find_absolute_threshold_for_metric
from netsim.report.text import compare as wording
from netsim.results.result import ResultData

if TYPE_CHECKING:
    from plotly.graph_objects import Figure

_MAX_STAT_TILES = 4
_MAX_CHART_BARS = 12
_VERDICT_COLORS = {"worse": charts.RED, "better": charts.GREEN, "changed": charts.BLUE}
_TILE_STATUS_BY_VERDICT = {"worse": "fail", "better": "pass"}


def render_comparison(comparison: ComparisonData) -> str:
    """Return the report of a comparison as a self-contained HTML document."""
    before, after = comparison.results
    figures = {"changes": _build_metric_change_chart(comparison)}
    has_latency = {"load", "cpu"}.isdisjoint([*before.summary.unknowns, *after.summary.unknowns])
    for old_name, workload in select_workloads_to_chart(before).items():
        name = comparison.renamed.get(old_name, old_name)
        if has_latency and name in after.workload_metrics:
            sides = {"Before": workload, "After": after.workload_metrics[name]}
            components_s = {
                label: sum_latency_by_component(side.attribution.get("p99", {}))
                for label, side in sides.items()
            }
            figures[f"Latency distribution of {name}"] = build_latency_distribution(sides)
            figures[f"p99 latency of {name} by component"] = charts.build_bar_chart(
                components_s, "s"
            )
    judged = [
        change
        for change in comparison.differences
        if change.can_be_regression and change.b is not None
    ]
    # Regressions lead. Then come the max load, metrics with a threshold and the default percentile.
    judged.sort(
        key=lambda change: (
            change.verdict != "worse",
            change.section != "max_load",
            not _is_limited(change, after),
            change.quantity != "latency.p99",
        )
    )
    return render_page(
        "compare.html.j2",
        figures,
        comparison=comparison,
        wording=wording,
        tiles=[_build_metric_change_tile(change) for change in judged[:_MAX_STAT_TILES]],
    )


def _is_limited(change: MetricChange, result: ResultData) -> bool:
    threshold = find_absolute_threshold_for_metric(result, change.metric)
    return threshold is not None and not threshold.implicit


def _build_metric_change_tile(change: MetricChange) -> tuple[str, str, str, str]:
    detail = f"Before: {format_quantity(change.a, change.unit)}"
    if change.relative.value:
        detail += f" ({format_signed_percent(change.relative.value)})"
    status = _TILE_STATUS_BY_VERDICT.get(change.verdict, "")
    return wording.label_metric(change), format_quantity(change.b, change.unit), detail, status


def _build_metric_change_chart(comparison: ComparisonData) -> Figure:
    changes = [
        change
        for change in comparison.differences
        if change.can_be_regression and change.verdict != "same" and change.relative.value
    ][:_MAX_CHART_BARS]
    return charts.build_relative_change_bar_chart(
        {wording.label_metric(change): change.relative for change in changes},
        [_VERDICT_COLORS.get(change.verdict, charts.GRAY) for change in changes],
    )
