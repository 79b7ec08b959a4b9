"""The Plotly figures of a run. A figure has no traces if the result has no data for it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from itertools import accumulate, cycle
from math import inf, isqrt
from typing import TYPE_CHECKING

from netsim.core.criteria import SATURATED_UTILIZATION
from netsim.core.formatting import (
    format_bit_rate,
    format_duration,
    format_quantity,
    format_rps,
    join_with_conjunction,
)
from netsim.core.grouping import sum_by_key
from netsim.report.hostnames import copy_result_with_node_hostnames
from netsim.report.html import charts
from netsim.report.html.limits_chart import build_limits_chart
from netsim.report.html.network_layers import get_layer_style, label_layers
from netsim.report.html.utilization import (
    IDLE_UTILIZATION_THRESHOLD,
    format_resource_label,
    list_busiest_resources,
)
from netsim.report.presentation.capacity import choose_max_load_significant_digits
from netsim.report.presentation.events import label_event
from netsim.report.presentation.phases import PHASE_LABELS
from netsim.report.presentation.verdict import find_absolute_threshold_for_metric, format_threshold
from netsim.results.figures.capacity import get_max_load_range
from netsim.results.figures.failures import sum_phases
from netsim.results.figures.layers import sum_latency_by_component, sum_latency_by_network_layer
from netsim.results.figures.workloads import measure_failure_rates, sort_workloads_by_importance
from netsim.results.result import ResultData
from netsim.results.schema.place import Place
from netsim.results.schema.summary import Capacity, CurvePoint, Summary
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.schema.workloads import LatencyHistogram, WorkloadMetrics

if TYPE_CHECKING:
    from plotly.graph_objects import Figure

#: The characters that fit between the line of a load and the edge of the chart on a phone.
MAX_LOAD_LABEL_LENGTH = 10
#: More series than this are hard to distinguish in one chart.
MAX_SERIES_PER_CHART = 4
MAX_EVENT_MARKERS = 12
MAX_ZONES_WITH_FIGURES = 5
VERDICT_LEGEND = "◆ undecided, ✖ fails"

_ERROR_LABELS = {
    "refused": "Connection refused",
    "reset": "Connection reset",
    "timeout": "Timeout",
    "dns": "DNS lookup failed",
    "no_backend": "No backend available",
    "backlog_full": "Listen backlog full",
    "conntrack_full": "Conntrack table full",
    "snat_exhausted": "SNAT ports exhausted",
    "ports_exhausted": "Client ports exhausted",
    "mtu": "Packet exceeds the MTU",
    "addresses": "No free IP address",
    "buffer_full": "Socket buffer full",
    "ring_full": "NIC receive ring full",
    "queue_full": "NIC or switch queue full",
    "rejected": "Message queue full",
    "rate_limit": "Rate limit",
    "concurrency_limit": "Concurrency limit",
    "server_error": "Error from a degraded task",
}


def get_error_label(error: str) -> str:
    """Return the readable name of an error code, such as `conntrack_full`."""
    return _ERROR_LABELS.get(error, error)


def select_workloads_to_chart(result: ResultData) -> dict[str, WorkloadMetrics]:
    """Return the most important workloads by name, as many as one chart can show."""
    return dict(list(sort_workloads_by_importance(result).items())[:MAX_SERIES_PER_CHART])


def build_latency_vs_load_chart(result: ResultData) -> Figure:
    """Plot the p50 and p99 latency against the request rate, or the p95 if only it has a limit.

    Lines mark the threshold, the current load and the highest load that the cluster sustains.
    """
    summary = result.summary
    points = [point for point in summary.curve if point.p50_s]
    if len(points) < 2:
        return charts.create_figure()
    loads_rps = [point.load_rps for point in points]
    tail, threshold = _choose_tail(result)
    p50_s = [x.p50_s for x in points]
    tail_s = [getattr(x, f"{tail}_s") for x in points]
    figure = _create_load_figure("s", [*p50_s, *tail_s])
    # If the two lines end close together, the p50 label moves down by one line.
    highest_s = max(value_s or 0.0 for value_s in (*p50_s, *tail_s))
    is_close = (tail_s[-1] or 0.0) - (p50_s[-1] or 0.0) < 0.1 * highest_s
    labels = {tail: f" {tail}", "p50": "<br><br> p50" if is_close else " p50"}
    for name, values_s, color in ((tail, tail_s, charts.BLUE), ("p50", p50_s, charts.TEAL)):
        figure.add_scatter(
            name=name,
            x=loads_rps,
            y=values_s,
            mode="lines+markers+text",
            line={"color": color, "width": 2.5},
            marker=_mark_verdicts(points, color) if name == tail else None,
            text=[""] * (len(points) - 1) + [labels[name]],
            textposition="middle right",
            textfont={"color": color, "weight": 600},
            cliponaxis=False,
            hovertext=[_label_verdict(x) if name == tail else "" for x in points],
            hovertemplate="%{y} %{hovertext}",
        )
    if threshold:
        label = f"{tail} threshold: {format_duration(threshold.limit)}"
        charts.add_threshold_line(figure, threshold.limit, label)
    _mark_current_and_max_load(figure, summary, max(loads_rps))
    return figure


def _choose_tail(result: ResultData) -> tuple[str, ThresholdResult | None]:
    """Return the percentile that the latency chart shows above the p50, and its threshold."""
    p99, p95 = (
        find_absolute_threshold_for_metric(result, f"{result.summary.workload}.latency.{name}")
        for name in ("p99", "p95")
    )
    return ("p95", p95) if p95 and not p99 else ("p99", p99)


def describe_check_chart(result: ResultData) -> str:
    """Return the note of `build_check_chart`."""
    capacity = result.summary.capacity
    check = capacity.failed_check if capacity else None
    if check is None:
        return "usage of the bottleneck, calculated"
    subject = "utilization of the busiest resource" if check.value is None else _name_check(check)
    return f"{subject}; {VERDICT_LEGEND}"


def build_check_chart(result: ResultData) -> Figure:
    """Plot the check that sets the max load against the request rate, with each load's verdict.

    For a check without a value, such as a growing backlog, it plots the busiest resource. The
    figure is empty if the latency chart already shows the check.
    """
    summary = result.summary
    capacity = summary.capacity
    if capacity is None or not (capacity.factor.value and summary.load_rps):
        return charts.create_figure()
    check = capacity.failed_check
    if check is None:
        return _plot_calculated_limit(summary, capacity)
    _, shown = _choose_tail(result)
    if (
        shown
        and shown.text == check.text
        and check.place == Place("workload", summary.workload or "")
    ):
        return charts.create_figure()
    field = "utilization" if check.value is None else "check_value"
    points = [x for x in summary.curve if x.status and getattr(x, field) is not None]
    if len(points) < 2:
        return charts.create_figure()
    values = [getattr(point, field) for point in points]
    unit, limit = (
        ("share", SATURATED_UTILIZATION) if check.value is None else (check.unit, check.limit)
    )
    figure = _create_load_figure(unit, values)
    figure.add_scatter(
        name=charts.escape_label(check.metric),
        x=[point.load_rps for point in points],
        y=values,
        mode="lines+markers",
        line={"color": charts.BLUE, "width": 2.5},
        marker=_mark_verdicts(points, charts.BLUE),
        hovertext=[_label_verdict(point) for point in points],
        cliponaxis=False,
        hovertemplate="%{y} %{hovertext}<extra></extra>",
    )
    label = "saturated" if check.value is None else f"threshold: {format_quantity(limit, unit)}"
    charts.add_threshold_line(figure, limit, label)
    _mark_current_and_max_load(figure, summary, points[-1].load_rps)
    return figure


def _plot_calculated_limit(summary: Summary, capacity: Capacity) -> Figure:
    """Plot a limit that takes minutes to reach, whose usage is proportional to the load."""
    max_rps = capacity.rps.value
    if capacity.cause is None or capacity.limit is not None or not max_rps:
        return charts.create_figure()
    figure = _create_load_figure("share", ())
    line = {"color": charts.BLUE, "width": 2.5}
    figure.add_scatter(name="usage", x=[0, max_rps], y=[0, 1], mode="lines", line=line)
    charts.add_threshold_line(figure, 1, "full")
    _mark_current_and_max_load(figure, summary, max_rps)
    return figure


def _create_load_figure(unit: str, values: Iterable[float | None]) -> Figure:
    return charts.create_figure(
        260,
        xaxis=charts.build_axis("/s", "Load (req/s)"),
        yaxis=charts.build_axis(unit, values=values if unit == "s" else ()),
        showlegend=False,
        hovermode="x unified",
        margin_r=36,
    )


def _name_check(check: ThresholdResult) -> str:
    match = f" ({check.worst_match})" if check.worst_match else ""
    return f"{format_threshold(check)}{match}"


def _label_verdict(point: CurvePoint) -> str:
    if point.failed_check:
        return charts.escape_label(f"fails {_name_check(point.failed_check)}")
    return point.status or ""


def list_other_failed_checks(result: ResultData, figure: Figure | None) -> list[str]:
    """Name the check that each load failed, if its mark in a chart is not above the threshold."""
    if figure is None or not figure.data:
        return []
    lines = (shape for shape in figure.layout.shapes if shape.xref == "paper")
    limit = min((line.y0 for line in lines), default=inf)
    plotted = dict(zip(figure.data[0].x, figure.data[0].y, strict=True))
    loads_by_check = defaultdict(list)
    for point in result.summary.curve:
        value = plotted.get(point.load_rps)
        if point.failed_check and value is not None and value <= limit:
            loads_by_check[_name_check(point.failed_check)].append(format_rps(point.load_rps))
    return [
        f"✖ at {join_with_conjunction(loads)}: `{check}` fails."
        for check, loads in loads_by_check.items()
    ]


def _mark_verdicts(points: Sequence[CurvePoint], color: str) -> dict[str, object]:
    """Return markers that set apart the loads which failed or stayed undecided."""
    statuses = [point.status or "pass" for point in points]
    return {
        "symbol": [charts.STATUS_SYMBOLS[status] for status in statuses],
        "color": [color if x == "pass" else charts.STATUS_COLORS[x] for x in statuses],
        "size": [6 if status == "pass" else 10 for status in statuses],
        "opacity": 1,
    }


def _mark_current_and_max_load(figure: Figure, summary: Summary, highest_rps: float) -> None:
    markers = []
    if summary.load_rps:
        label = "Assumed" if summary.is_load_assumed else "Current"
        markers.append((summary.load_rps, f"{label}\n{format_rps(summary.load_rps)}", charts.GRAY))
    capacity = summary.capacity
    if capacity and capacity.rps.value:
        digits = choose_max_load_significant_digits(summary)
        label = f"Max\n{format_rps(capacity.rps.value, digits)}"
        markers.append((capacity.rps.value, label, charts.ORANGE))
        interval = get_max_load_range(summary)
        if interval.low and interval.high:
            charts.shade_x_axis_range(figure, interval.low, interval.high, charts.ORANGE)
            highest_rps = max(highest_rps, interval.high)
    positions_rps = [load_rps for load_rps, _, _ in markers] or [0.0]
    end_rps = max(1.03 * highest_rps, 1.4 * max(positions_rps))
    figure.update_xaxes(range=[0, end_rps])
    # Labels of close lines point outward, so that they cannot overlap. Those of distant lines point
    # inward, so that the edge of the plot does not clip them.
    is_close = 0 < max(positions_rps) - min(positions_rps) < 0.45 * end_rps
    anchors = ("right", "left") if is_close else ("left", "right")
    is_long = any(len(label.partition("\n")[2]) > MAX_LOAD_LABEL_LENGTH for _, label, _ in markers)
    for (load_rps, label, color), anchor in zip(sorted(markers), anchors, strict=False):
        label = label.removesuffix(" req/s") if is_long else label  # The axis has the unit.
        charts.add_labeled_vertical_line(figure, load_rps, label, color, anchor)


def build_request_rate_chart(result: ResultData) -> Figure:
    """Plot the successful and failed requests per second of all workloads over time."""
    figure = _create_time_figure(result, "/s", "req/s")
    failed = sum_by_key((row.t_s, row.failed_per_s) for row in result.series)
    successful = sum_by_key((row.t_s, row.completed_per_s) for row in result.series)
    _add_stacked_area(figure, "Failed", failed, charts.RED)
    _add_stacked_area(figure, "Successful", successful, charts.GREEN)
    return figure


def _add_stacked_area(
    figure: Figure, name: str, rate_by_time: Mapping[float, float], color: str
) -> None:
    if any(rate_by_time.values()):
        figure.add_scatter(
            name=charts.escape_label(name),
            x=list(rate_by_time),
            y=list(rate_by_time.values()),
            stackgroup="requests",
            line={"color": color, "width": 1},
            showlegend=True,
        )


def build_error_rate_chart(result: ResultData) -> Figure:
    """Plot the failed requests per second of all workloads over time, by error."""
    rates_by_error = measure_failure_rates(result)
    figure = _create_time_figure(result, "/s", "req/s")
    for (error, rates), color in zip(rates_by_error.items(), cycle(charts.ERROR_COLORS)):
        _add_stacked_area(figure, get_error_label(error), rates, color)
    return figure


def build_latency_over_time(result: ResultData) -> Figure:
    """Plot the latency of the requests that started in each time slice."""
    latencies_s = [value for row in result.series for value in (row.p50_s, row.p99_s)]
    figure = _create_time_figure(result, "s", values=latencies_s)
    for name, color in zip(select_workloads_to_chart(result), charts.SERIES_COLORS, strict=False):
        rows = [row for row in result.series if row.workload == name]
        for percentile, values_s, dash in (
            ("p99", [row.p99_s for row in rows], "solid"),
            ("p50", [row.p50_s for row in rows], "2px,3px"),
        ):
            if any(values_s):
                figure.add_scatter(
                    name=charts.escape_label(f"{name} {percentile}"),
                    x=[row.t_s for row in rows],
                    y=values_s,
                    mode="lines",
                    line={"color": color, "dash": dash, "width": 1.8},
                )
    return figure


def _create_time_figure(
    result: ResultData, unit: str, title: str = "", values: Iterable[float | None] = ()
) -> Figure:
    """Create an empty chart whose x axis is the simulated time of a run.

    A vertical line marks each fault or operation. `unit`, `title` and `values` configure the y
    axis, as in `charts.build_axis`.
    """
    figure = charts.create_figure(
        xaxis=charts.build_axis("s", "Time")
        | {"range": [0, result.setup.duration_s], "tickformat": ",~g"},
        yaxis=charts.build_axis(unit, title, values) | {"fixedrange": True},
        hovermode="x unified",
        dragmode="zoom",
        meta="time",  # The page's script zooms all charts with this mark together.
    )
    events = result.failovers[:MAX_EVENT_MARKERS]
    for number, event in enumerate(events, 1):
        label = label_event(event) if len(events) == 1 else f"#{number}"
        anchor = "left" if event.at_s < result.setup.duration_s / 2 else "right"
        charts.add_labeled_vertical_line(figure, event.at_s, label, anchor=anchor)
    return figure


def build_phase_chart(result: ResultData) -> Figure:
    """Plot the total time in each phase of the first faults and operations."""
    series = {
        f"#{number} {label_event(event)}": {
            PHASE_LABELS[kind]: time_s for kind, time_s in sum_phases(event.phases).items()
        }
        for number, event in enumerate(result.failovers[:MAX_SERIES_PER_CHART], 1)
    }
    return charts.build_bar_chart(series, "s")


def build_latency_breakdown(workload: WorkloadMetrics) -> Figure:
    """Plot a waterfall of the components of a workload's latency percentiles."""
    series = {
        name: label_layers(sum_latency_by_component(stages))
        for name, stages in workload.attribution.items()
    }
    figure = charts.build_bar_chart(series, "s", is_waterfall=True)
    return figure.update_layout(colorway=(charts.TEAL, charts.BLUE))


def build_network_breakdown(workload: WorkloadMetrics) -> Figure:
    """Plot the time that a workload's median request spends in each network layer."""
    layers_s = sum_latency_by_network_layer(workload.attribution.get("p50", {}))
    colors = [get_layer_style(layer)[1] for layer in layers_s]
    figure = charts.build_bar_chart({"p50": label_layers(layers_s)}, "s")
    return figure.update_traces(marker_color=colors)


def build_latency_distribution(histograms: Mapping[str, LatencyHistogram]) -> Figure:
    """Plot the tail of the latency distribution: the fraction of requests above each latency.

    Each entry gets one line, which is labeled with its key.
    """
    edges_s = [edge for histogram in histograms.values() for edge in histogram.high_s]
    figure = charts.create_figure(
        xaxis=charts.build_axis("s", "Latency", edges_s),
        yaxis=charts.build_axis("share", "Slower requests") | {"type": "log", "dtick": 1},
    )
    for name, histogram in histograms.items():
        if len(histogram.counts) > 1:
            total = sum(histogram.counts)
            faster_counts = accumulate(histogram.counts[:-1], initial=0)
            figure.add_scatter(
                name=charts.escape_label(name),
                x=histogram.low_s,
                y=[1 - faster / total for faster in faster_counts],
                mode="lines",
                hovertemplate="%{y} take longer than %{x}",
            )
    return figure


def build_resource_utilization_chart(result: ResultData) -> Figure:
    """Plot the utilization of the busiest resources."""
    return charts.build_bar_chart({"Utilization": list_busiest_resources(result)}, "share")


def build_utilization_over_time(result: ResultData) -> Figure:
    """Plot the utilization of the busiest resource of each kind in one run, unless it is idle."""
    figure = _create_time_figure(result, "share").update_yaxes(range=[0, 1.03])
    series = sorted(result.network.utilization_over_time.items(), key=lambda item: -sum(item[1]))
    for name, values in series[:MAX_SERIES_PER_CHART]:
        if max(values) >= IDLE_UTILIZATION_THRESHOLD:
            mean = " (mean)" if name.endswith(("/cpu_limit", "/pool")) else ""
            label = charts.escape_label(format_resource_label(name) + mean)
            figure.add_scatter(name=label, x=result.network.times_s, y=values, mode="lines")
    return figure.update_traces(line_width=1.8, showlegend=True)


def build_zone_traffic_matrix(result: ResultData) -> Figure:
    """Plot the traffic from each rack or site to each other one, and to and from the outside."""
    network = result.network
    rates = {(each.source, each.target): each.rate_bps for each in network.zone_traffic}
    zones: list[str | None] = list(dict.fromkeys(host.zone for host in network.hosts))
    if len(zones) < 2 or not rates:
        return charts.create_figure()
    zones += [None] * any(None in pair for pair in rates)
    labels = [charts.escape_label(zone or "(outside)") for zone in zones]
    rows = [[rates.get((source, target)) for target in zones] for source in zones]
    axis = {"type": "category", "showgrid": False}
    figure = charts.create_figure(
        xaxis=axis | {"title": {"text": "To"}},
        yaxis=axis | {"title": {"text": "From"}, "autorange": "reversed"},
    )
    has_figures = len(zones) <= MAX_ZONES_WITH_FIGURES
    return figure.add_heatmap(
        x=labels,
        y=labels,
        z=rows,
        text=[
            [format_bit_rate(rate).replace(" ", "<br>") if rate else "" for rate in row]
            for row in rows
        ],
        texttemplate="%{text}" if has_figures else None,
        textfont={"size": 11},
        showscale=not has_figures,
        zmin=0,
        xgap=1,
        ygap=1,
        colorscale=(charts.HEATMAP_COLORS[0], (1, charts.BLUE)),
        colorbar={"thickness": 8, "tickformat": "~s", "ticksuffix": "bit/s", "outlinewidth": 0},
        hoverongaps=False,
        hovertemplate="%{y} → %{x}: %{text}<extra></extra>",
    )


def build_node_heatmap(result: ResultData) -> Figure:
    """Plot a grid with one cell per node, colored by CPU utilization."""
    nodes = list(result.node_metrics.items())
    columns = 2 * isqrt(len(nodes)) + 1
    figure = charts.create_figure(
        220, xaxis_visible=False, yaxis={"visible": False, "autorange": "reversed"}
    )
    return figure.add_heatmap(
        name="CPU",
        x=[index % columns for index in range(len(nodes))],
        y=[index // columns for index in range(len(nodes))],
        z=[metrics.cpu.value for _, metrics in nodes],
        text=[charts.escape_label(name) for name, _ in nodes],
        zmin=0,
        zmax=1,
        xgap=2,
        ygap=2,
        colorscale=charts.HEATMAP_COLORS,
        colorbar={"thickness": 10, "tickformat": ".0%", "outlinewidth": 0},
        hoverongaps=False,
        hovertemplate="%{text}: %{z:.0%}<extra></extra>",
    )


def _build_for_main_workload(
    build: Callable[[WorkloadMetrics], Figure], result: ResultData
) -> Figure:
    workload = next(iter(sort_workloads_by_importance(result).values()), None)
    return build(workload) if workload else charts.create_figure()


#: The figures that `Result.figure` offers, by name.
FIGURE_BUILDERS: dict[str, Callable[[ResultData], Figure]] = {
    "check": build_check_chart,
    "curve": build_latency_vs_load_chart,
    "throughput": build_request_rate_chart,
    "errors": build_error_rate_chart,
    "latency": build_latency_over_time,
    "failover": build_phase_chart,
    "attribution": partial(_build_for_main_workload, build_latency_breakdown),
    "network": partial(_build_for_main_workload, build_network_breakdown),
    "distribution": lambda result: build_latency_distribution(
        {name: x.latency_histogram for name, x in select_workloads_to_chart(result).items()}
    ),
    "resources": build_resource_utilization_chart,
    "utilization": build_utilization_over_time,
    "zones": build_zone_traffic_matrix,
    "limits": lambda x: build_limits_chart(x.summary.capacity.limits if x.summary.capacity else ()),
    "heatmap": build_node_heatmap,
}


def build_figure(result: ResultData, name: str) -> Figure:
    """Build one figure of a run.

    Args:
        result: The result of the run.
        name: A key of `FIGURE_BUILDERS`.

    Returns:
        The figure. It has no traces if the result has no data for it.

    Raises:
        ValueError: There is no figure with that name.
    """
    if name not in FIGURE_BUILDERS:
        raise ValueError(f"unknown figure {name!r}: choose one of {', '.join(FIGURE_BUILDERS)}")
    return FIGURE_BUILDERS[name](copy_result_with_node_hostnames(result))
