"""The stat tiles at the top of a run's report."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from netsim.core.criteria import MAX_ERROR_RATE
from netsim.core.formatting import (
    format_bit_rate,
    format_count,
    format_duration,
    format_percent,
    format_quantity,
    format_rps,
)
from netsim.core.harm_levels import HarmLevel
from netsim.core.prices import format_money, format_monthly_cost
from netsim.report.messages import render
from netsim.report.presentation.events import name_all_events
from netsim.report.presentation.failure_matrix import (
    describe_client_impact,
    describe_consequence,
    describe_lost_data,
)
from netsim.report.presentation.phrases import upper_first
from netsim.report.presentation.unknowns import choose_tone, explain_ceiling, format_cpus
from netsim.report.presentation.verdict import (
    find_absolute_threshold_for_metric,
)
from netsim.report.presentation.view import EventsView, RunView
from netsim.results.figures.failures import (
    find_worst_node_failure,
    has_worst_crash_as_fault,
)
from netsim.results.figures.workloads import has_unknown_error_rate, sort_workloads_by_importance
from netsim.results.result import ResultData

_TILE_TONE_BY_LOAD_STATUS = {"near_capacity": "warning", "overloaded": "bad", "failing": "bad"}
_NAME_BY_HARM = {
    HarmLevel.DATA_LOSS: "data loss",
    HarmLevel.CANNOT_SERVE: "cannot serve",
    HarmLevel.LASTING_OUTAGE: "lasting outage",
    HarmLevel.BRIEF_OUTAGE: "brief outage",
    HarmLevel.LOST_RESERVE: "lost reserve",
    HarmLevel.NONE: "no impact",
}


class StatTile(NamedTuple):
    """A box at the top of the HTML report that shows one important number.

    `tone` selects the color of the value. It is a threshold status such as "pass", or a `Tone`.
    `link` has the text and the target of a link to more on the same page.
    """

    label: str
    value: str
    detail: str = ""
    tone: str = ""
    link: tuple[str, str] | None = None


def list_known_tiles(result: ResultData, view: RunView) -> list[StatTile]:
    """Return the tiles of a report, without those whose figure would be a guess."""
    known = view.unknowns
    summary = result.summary
    limits = [StatTile(*each) for each in view.service_limits[:1]]
    if known is None:
        return [*limits, *list_run_tiles(result, view)]
    worst = view.risks[0].harm if view.risks else HarmLevel.NONE
    tiles = [
        StatTile(
            "Risks",
            str(len(view.risks)),
            f"the worst: {_NAME_BY_HARM[worst]}" if view.risks else "",
            choose_tone(worst),
        )
    ]
    if known.node_losses:
        row = known.node_losses[0]
        detail = f"with several nodes, {row.services}: {row.effect}"
        tiles.append(StatTile("If a node fails", _NAME_BY_HARM[row.harm], detail, row.tone))
    elif summary.failure_matrix:
        tiles.append(_build_node_failure_tile(result))
    tiles += limits
    if summary.capacity and view.max_load:
        tiles.append(StatTile(*view.max_load))
    for ceiling in summary.cpu_ceilings[:1]:
        label = f"{ceiling.service} can use"
        tiles.append(StatTile(label, format_cpus(ceiling), explain_ceiling(ceiling)))
    return tiles


def list_run_tiles(
    result: ResultData, view: RunView, *, is_pending: bool = False, has_matrix: bool = True
) -> Iterator[StatTile]:
    """Yield the tiles that apply to a result: max load, latency, errors, failures and cost.

    With `is_pending`, the simulation is still in progress, and missing figures get a placeholder.
    Without `has_matrix`, there is no tile for the worst node crash.
    """
    summary = result.summary
    if view.max_load and summary.capacity:
        tone = (
            ""
            if summary.is_load_assumed
            else _TILE_TONE_BY_LOAD_STATUS.get(summary.load_status, "")
        )
        label, value, detail = view.max_load
        yield StatTile(label, value, detail, tone)
    elif view.max_load and is_pending:
        yield StatTile(view.max_load.label, "…", "searching")
    elif view.max_load and view.current_load:
        detail = f"max load {view.max_load.value}"
        yield StatTile(view.current_load.label, view.current_load.value, detail)
    if main_workload := next(iter(sort_workloads_by_importance(result)), None):
        yield from _list_workload_tiles(result, main_workload)
    if view.events:
        yield _build_event_tile(result, view.events)
    if has_matrix:
        yield from _list_crash_tiles(result, view, is_pending=is_pending)
    if view.availability:
        each = view.availability[0]
        check = find_absolute_threshold_for_metric(result, f"{each.workload}.availability")
        label = f"Availability ({each.workload})" if len(view.availability) > 1 else "Availability"
        detail = f"{each.downtime} of downtime per month" if each.is_known else "rows lack a run"
        link = ("What causes it", "#availability") if each.is_known else None
        yield StatTile(label, each.value, detail, check.status if check else "", link)
    if result.price:
        cost = format_monthly_cost(*result.price)
        nodes = format_count(len(result.node_metrics), "node")
        traffic = summary.monthly_cost.traffic
        charge = format_money(traffic, summary.monthly_cost.currency)
        rest = ", without" if traffic is None else f" and {charge} for"
        yield StatTile("Cost per month", cost, f"{nodes}{rest} traffic")


def _list_crash_tiles(result: ResultData, view: RunView, *, is_pending: bool) -> Iterator[StatTile]:
    if is_pending and not result.summary.failure_matrix:
        yield StatTile("Worst node crash", "…", "simulating")
    elif not view.events or (result.workload_metrics and not has_worst_crash_as_fault(result)):
        yield _build_node_failure_tile(result)


def _choose_latency_statistic(result: ResultData, workload: str) -> str:
    """Return the percentile whose threshold is the closest to failing, or else `p99`."""
    severities = {
        name: threshold.severity
        for name in result.workload_metrics[workload].latency_s
        if (threshold := find_absolute_threshold_for_metric(result, f"{workload}.latency.{name}"))
    }
    return max(severities, key=severities.__getitem__, default="p99")


def _list_workload_tiles(result: ResultData, name: str) -> Iterator[StatTile]:
    workload = result.workload_metrics[name]

    def build_tile(label: str, metric: str, value: str, detail: str, tone: str = "") -> StatTile:
        label += f" ({name})" if len(result.workload_metrics) > 1 else ""
        label += " over the whole run" if result.failovers else ""
        if result.summary.is_load_assumed:
            label += f" at {format_rps(result.summary.load_rps)}"
        threshold = find_absolute_threshold_for_metric(result, f"{name}.{metric}")
        if threshold is None:
            return StatTile(label, value, detail, tone)
        limit = format_quantity(threshold.limit, threshold.unit)
        return StatTile(label, value, f"threshold: {limit}", threshold.status)

    if workload.speed_bps and workload.transfer_time_s:
        time_s = workload.transfer_time_s.value
        detail = f"finished in {format_duration(time_s)}" if time_s else "not finished at the end"
        yield build_tile(
            "Transfer speed", "speed", format_bit_rate(workload.speed_bps.value), detail
        )
        return
    statistic = _choose_latency_statistic(result, name)
    if (latency_s := workload.latency_s[statistic].value) is not None:
        median = f"p50 is {format_duration(workload.latency_s['p50'].value)}"
        if peak_s := result.summary.peak_latency_s.get("p99"):
            median += f"; p99 at the peak is {format_duration(peak_s)}"
        value = format_duration(latency_s)
        yield build_tile(f"{statistic} latency", f"latency.{statistic}", value, median)
    if workload.failed or result.price is None:
        detail = f"including {name_all_events(result)}" if result.failovers else "with all nodes up"
        error_rate = workload.error_rate.value
        is_high = error_rate and error_rate >= MAX_ERROR_RATE
        tone = ""
        if is_high:
            tone = "bad" if result.status == "fail" else "warning"
        value = format_percent(error_rate)
        if has_unknown_error_rate(result):
            value, detail = "unknown", "it depends on a setting that is not modeled"
        yield build_tile("Error rate", "errors", value, detail, tone)


def _build_event_tile(result: ResultData, events: EventsView) -> StatTile:
    worst = events.rows[0]
    label = upper_first(worst.event.rpartition(" at ")[0])
    if not result.workload_metrics:
        return StatTile(label, worst.result, tone=worst.tone)
    if worst.failed_requests == "0":
        return StatTile(label, "no errors", worst.other_effects or worst.result, worst.tone)
    is_bad = worst.tone == "bad"
    value = worst.result if is_bad else f"{worst.errors_for} of errors"
    is_plural = worst.failed_requests not in ("1", "under 1")
    detail = f"{worst.failed_requests} failed request{'s' * is_plural}"
    if result.summary.is_load_assumed:
        detail += f" at an assumed {format_rps(result.summary.load_rps)}"
    return StatTile(label, value, detail, "bad" if is_bad else "warning")


def _build_node_failure_tile(result: ResultData) -> StatTile:
    label = "Selected node crash" if result.selected_events else "Worst node crash"
    for row in result.summary.failure_matrix:
        if row.kind == "node" and row.lost_data:
            return StatTile(label, "data loss", describe_lost_data(row), "bad")
    worst = find_worst_node_failure(result)
    if worst is None and result.summary.failure_matrix:
        return StatTile("Node crash", "not simulated", "no crash has a figure")
    if worst is None:
        note = result.summary.failure_matrix_note
        return StatTile(
            label, "not simulated", render(note) if note else "the failure matrix is off"
        )
    row = worst
    condition, effect = describe_consequence(result, row)
    detail = f"{effect} {condition}"
    if skipped := sum(each.kind == "node" for each in result.summary.failure_matrix_skipped):
        label = "Node crash"
        if not row.is_ongoing:  # Otherwise, the crashes without a run cannot change the outcome.
            detail = f"{detail}; no figure for {format_count(skipped, 'kind')} of node"
    if row.is_ongoing:
        tone = "bad"
    elif row.is_unaffected:
        tone = "good"
    else:
        tone = "warning"
    return StatTile(label, describe_client_impact(row), detail, tone)
