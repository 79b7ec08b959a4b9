"""The report of `netsim compare`: what changed between two results, and by how much."""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.analysis.compare.result import ComparisonData, MetricChange
from netsim.core.formatting import format_quantity, format_signed_percent
from netsim.report.html import charts
from netsim.report.html.network_layers import label_layers
from netsim.report.html.page import render_page
from netsim.report.html.run_charts import build_latency_distribution
from netsim.report.text import compare as wording
from netsim.results.figures.layers import sum_latency_by_component

if TYPE_CHECKING:
    from plotly.graph_objects import Figure

_MAX_STAT_TILES = 4
_MAX_CHART_BARS = 12
_VERDICT_COLORS = {"worse": charts.RED, "better": charts.GREEN, "changed": charts.BLUE}
_TILE_STATUS_BY_VERDICT = {"worse": "fail", "better": "pass"}


def render_comparison(comparison: ComparisonData) -> str:
    """Return the report of a comparison as a self-contained HTML document."""
    changes = wording.list_changes(comparison)
    figures = {"changes": _build_metric_change_chart(changes)}
    for name, (before, after) in comparison.latencies.items():
        sides = {"Before": before, "After": after}
        histograms = {label: side.histogram for label, side in sides.items()}
        components_s = {
            key: label_layers(sum_latency_by_component(x.p99_by_stage_s))
            for key, x in sides.items()
        }
        figures[f"Latency distribution of {name}"] = build_latency_distribution(histograms)
        figures[f"p99 latency of {name} by component"] = charts.build_bar_chart(components_s, "s")
    others = [x for x in comparison.differences if x.can_be_regression and x.verdict != "worse"]
    others.sort(
        key=lambda change: (
            change.section != "max_load",
            change.metric not in comparison.limited_metrics,
            change.quantity != "latency.p99",
        )
    )
    judged = [change for change in (*comparison.regressions, *others) if change.b is not None]
    return render_page(
        "compare.html.j2",
        figures,
        comparison=comparison,
        wording=wording,
        changes=changes,
        tiles=[_build_metric_change_tile(change) for change in judged[:_MAX_STAT_TILES]],
    )


def _build_metric_change_tile(change: MetricChange) -> tuple[str, str, str, str]:
    detail = f"Before: {format_quantity(change.a, change.unit)}"
    if change.relative.value:
        detail += f" ({format_signed_percent(change.relative.value)})"
    status = _TILE_STATUS_BY_VERDICT.get(change.verdict, "")
    return wording.label_metric(change), format_quantity(change.b, change.unit), detail, status


def _build_metric_change_chart(shown: list[MetricChange]) -> Figure:
    changes = [x for x in shown if x.verdict != "same" and x.relative.value][:_MAX_CHART_BARS]
    return charts.build_relative_change_bar_chart(
        {wording.label_metric(change): change.relative for change in changes},
        [_VERDICT_COLORS.get(change.verdict, charts.GRAY) for change in changes],
    )
