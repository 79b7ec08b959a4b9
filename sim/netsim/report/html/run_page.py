"""The report of `netsim run`: a dashboard whose first screen answers the main questions."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, get_args

from netsim.report.hostnames import copy_result_with_node_hostnames
from netsim.report.html import run_charts
from netsim.report.html.page import encode_csv_uri, render_page
from netsim.report.html.service_map import lay_out_service_map
from netsim.report.html.tiles import list_known_tiles
from netsim.report.presentation import build_run_view
from netsim.report.text.service_tables import list_service_tables, list_session_tables
from netsim.results.figures.layers import group_hops_by_node, list_network_times, sum_hops_s
from netsim.results.figures.network_map import NetworkMap
from netsim.results.figures.tables import (
    build_node_table_rows,
    build_service_cpu_rows,
    build_service_table_rows,
    count_cpus,
    sum_reserved_cpus,
)
from netsim.results.figures.workloads import has_changes_over_time, sort_workloads_by_importance
from netsim.results.result import ResultData
from netsim.scenario.assumptions import EXTERNAL_PROXY_SERVICE_NAME, Unknown

if TYPE_CHECKING:
    from plotly.graph_objects import Figure

#: The inputs on which a chart depends. Those that are not listed depend on all of them.
_INPUTS_BY_CHART: dict[str, tuple[Unknown, ...]] = {
    "check": ("cpu",),
    "curve": ("cpu",),
    "throughput": ("load",),
    "errors": ("load",),
    "latency": ("load", "cpu"),
    "distribution": ("load", "cpu"),
}
#: Each of these gets two charts. The table has all workloads.
MAX_CHARTED_WORKLOADS = 12


def render_run(result: ResultData) -> str:
    """Return the report of a run as a self-contained HTML document.

    Equal results give equal documents.
    """
    view = build_run_view(result)
    result = copy_result_with_node_hostnames(result)
    node_rows = [
        (name, metrics.cpu.value, metrics.nic_tx.value, metrics.nic_rx.value, metrics.tasks)
        for name, metrics in result.node_metrics.items()
    ]
    services = build_service_table_rows(result)
    figures = dict(_build_figures(result))
    other_failed_checks = {
        name: run_charts.list_other_failed_checks(result, figures.get(name))
        for name in ("check", "curve")
    }
    nodes = build_node_table_rows(result)
    ranks = {row.name: rank for rank, row in enumerate(nodes)}
    return render_page(
        "run/page.html.j2",
        figures,
        result=result,
        view=view,
        tiles=list_known_tiles(result, view),
        charted_workloads=list(sort_workloads_by_importance(result)),
        services=services,
        service_map=lay_out_service_map(result.setup),
        cpu_rows=build_service_cpu_rows(result),
        network_times=list_network_times(result),
        service_tables=[*list_session_tables(result), *list_service_tables(result)],
        network_map=None if view.unknowns else NetworkMap(result),
        calls={(call.caller, call.callee): call for call in result.calls},
        nodes=nodes,
        sort_nodes=lambda names: sorted({x for x in names if x in ranks}, key=ranks.__getitem__),
        nodes_csv_uri=encode_csv_uri(node_rows, ("node", "cpu", "nic_tx", "nic_rx", "tasks")),
        verdict_legend=run_charts.VERDICT_LEGEND,
        check_caption=run_charts.describe_check_chart(result),
        other_failed_checks=other_failed_checks,
        cpu_count=count_cpus(result),
        assumed_proxy=EXTERNAL_PROXY_SERVICE_NAME,
        group_hops_by_node=group_hops_by_node,
        sum_hops_s=sum_hops_s,
        sum_reserved_cpus=sum_reserved_cpus,
    )


def _build_figures(result: ResultData) -> Iterator[tuple[str, Figure]]:
    """Yield each chart of a run's HTML report, with the name by which the templates refer to it."""
    unknowns = set(result.summary.unknowns)
    names = ["check", "curve", "limits", "distribution", "resources", "utilization", "zones"]
    if has_changes_over_time(result):
        names += ["throughput", "errors", "latency"]
    for name in names:
        if unknowns.isdisjoint(_INPUTS_BY_CHART.get(name, get_args(Unknown))):
            yield name, run_charts.FIGURE_BUILDERS[name](result)
    if not unknowns.isdisjoint(_INPUTS_BY_CHART["latency"]):
        return
    for name in list(sort_workloads_by_importance(result))[:MAX_CHARTED_WORKLOADS]:
        workload = result.workload_metrics[name]
        if workload.speed_bps is None:  # A bulk transfer spends all its time in the network.
            yield f"attribution/{name}", run_charts.build_latency_breakdown(workload)
        yield f"network/{name}", run_charts.build_network_breakdown(workload)
