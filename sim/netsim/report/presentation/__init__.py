"""Describes the result of a run in English, for the terminal, Markdown and HTML reports alike.

Start with `build_run_view`, which returns the `RunView` that `view` defines. Each of the other
modules writes one part of it, such as the `verdict`, or has shared `phrases`.
"""

from __future__ import annotations

from netsim.core.formatting import format_count, format_duration, format_rps
from netsim.report.hostnames import copy_result_with_node_hostnames
from netsim.report.presentation import capacity
from netsim.report.presentation.availability import describe_availability, list_availability_notes
from netsim.report.presentation.cost import COST_NOTE, list_cost_rows
from netsim.report.presentation.defaults import list_default_notes
from netsim.report.presentation.events import describe_events
from netsim.report.presentation.failure_matrix import describe_failure_matrix
from netsim.report.presentation.findings import describe_request_path, list_findings, list_risks
from netsim.report.presentation.open_parts import describe_open_parts
from netsim.report.presentation.recommendations import (
    describe_data_loss_hint,
    describe_recommendation,
    find_first_answer,
    is_all_advice_simulated,
    list_recommendation_notes,
    list_untried_changes,
)
from netsim.report.presentation.sizing import describe_sizing
from netsim.report.presentation.unknowns import describe_unknowns
from netsim.report.presentation.verdict import (
    describe_threshold_scope,
    describe_verdict,
    format_measured_threshold_value,
    format_threshold,
    list_shown_thresholds,
)
from netsim.report.presentation.view import Detail, Essential, KeyFigure, RunView, ThresholdRow
from netsim.results.result import ResultData
from netsim.scenario.safety import is_assumed_service


def build_run_view(result: ResultData) -> RunView:
    """Convert a simulation result to the English text that all report formats share.

    Args:
        result: The result of a run.

    Returns:
        Plain text, not escaped for any format, in which nodes have the user's own hostnames.
    """
    result = copy_result_with_node_hostnames(result)
    setup = result.setup
    summary = result.summary
    size = []
    if "nodes" not in summary.unknowns:
        size.append(format_count(sum(group.count for group in setup.nodes), "node"))
    if services := [each for each in setup.services if not is_assumed_service(each.name)]:
        size.append(format_count(len(services), "service"))
    load = format_rps(summary.load_rps)
    if summary.load_rps is not None and not summary.is_load_assumed:
        size.append(load)
    if sessions := sum(each.sessions for each in result.sessions.values()):
        size.append(format_count(sessions, "session"))
    load_label = "Assumed load" if summary.is_load_assumed else "Current load"
    if any(note.code == "summary.at_peak" for note in summary.notes):
        load_label = "Peak load"
    return RunView(
        name=result.name,
        header=", ".join(size),
        runs=f"{format_count(result.manifest.runs, 'run')} of {format_duration(setup.duration_s)}",
        verdict=describe_verdict(result),
        thresholds=[
            ThresholdRow(
                each.status.upper(),
                format_threshold(each),
                format_measured_threshold_value(each),
            )
            for each in list_shown_thresholds(result)
        ],
        threshold_scope=describe_threshold_scope(result),
        current_load=None if summary.load_rps is None else KeyFigure(load_label, load),
        max_load=capacity.describe_max_load(result),
        bottleneck=capacity.describe_bottleneck(result),
        network_range_notes=list(capacity.list_network_uncertainty_notes(result)),
        service_limits=capacity.list_service_limits(summary),
        capacity_notes=list(capacity.list_capacity_notes(result)),
        slowdowns=list(capacity.list_slowdowns(result)),
        events=describe_events(result),
        matrix=describe_failure_matrix(result),
        availability=describe_availability(result),
        availability_notes=list(list_availability_notes(result)),
        costs=list_cost_rows(result),
        cost_note=COST_NOTE,
        untried_changes=list_untried_changes(result),
        recommendation_notes=list_recommendation_notes(result),
        first_answer=find_first_answer(result),
        is_all_advice_simulated=is_all_advice_simulated(result),
        recommendations=[describe_recommendation(result, x) for x in summary.recommendations],
        assumptions=[capacity.describe_assumption(each) for each in summary.estimates],
        assumption_notes=[
            *map(Detail if summary.unknowns else Essential, describe_request_path(result.findings)),
            *capacity.list_assumption_notes(result),
        ],
        default_notes=list_default_notes(summary),
        next_step=capacity.describe_next_step(summary),
        risks=list_risks(result),
        findings=list_findings(result.findings, summary.problems),
        not_modeled=list_findings(result.summary.not_modeled),
        data_loss_hint=describe_data_loss_hint(result),
        unknowns=describe_unknowns(result),
        sizing=describe_sizing(result),
        open_parts=describe_open_parts(result),
    )
