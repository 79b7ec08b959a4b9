"""Report text for the failure matrix."""

from __future__ import annotations

from netsim.core.formatting import (
    format_count,
    format_number,
    format_percent,
    join_with_conjunction,
)
from netsim.core.messages import Message
from netsim.report.messages import render
from netsim.report.presentation.events import describe_job_and_session_effects
from netsim.report.presentation.phrases import format_seconds, to_sentence
from netsim.report.presentation.view import FailureMatrixRow, FailureMatrixView, Tone
from netsim.results.result import ResultData
from netsim.results.schema.base import SampledEstimate
from netsim.results.schema.failure_matrix import (
    LEADER_TARGET,
    MIN_RUNS_FOR_T_INTERVAL,
    FailureCase,
    FailureImpact,
    MatrixOutcome,
)

MAX_LABEL_LENGTH = 34
MAX_SKIPPED_CASES_NAMED = 4
MAX_NODES_NAMED = 3
MAX_EQUIVALENT_NODES_NAMED = 12
_TONE_BY_OUTCOME: dict[MatrixOutcome, Tone] = {
    "not_recovered": "bad",
    "degraded": "warning",
    "recovered": "neutral",
    "unaffected": "good",
}
# A few words for a table cell, by cause code. Other codes read well enough as they are.
_SHORT_TEXT_BY_CAUSE_CODE = {
    "undetected_node": "detection delay",
    "dead_connection": "stale connections",
    "no_majority": "no quorum",
    "no_suitable_node": "no suitable node",
    "no_room": "no room for tasks",
    "no_address": "subnet is full",
    "not_ready": "tasks not ready",
    "task_stopped": "abrupt shutdown",
    "old_list": "stale task list",
    "grace_period": "tasks killed",
    "unserved": "errors continue",
    "dead_sessions": "sessions hang",
    "memory": "out of memory",
}


def format_failure_case_name(case: FailureCase) -> str:
    """Name a simulated failure or update in a sentence: `losing worker-1`, `updating web`."""
    if case.kind == "update":
        return f"updating {case.target}"
    if case.target != LEADER_TARGET:
        return f"losing {case.target}"
    return "losing the leader" if case.equivalent[1:] else f"losing the leader {case.equivalent[0]}"


def _list_distinct_rows(result: ResultData) -> list[FailureImpact]:
    """Return the simulated node failures and updates, without a redundant leader failure.

    The failure of the Raft leader is left out if clients never recover from the loss of the same
    node even when it is not the leader.
    """
    rows = result.summary.failure_matrix
    fatal = {row.target for row in rows if row.kind == "node" and row.is_ongoing}
    return [row for row in rows if row.target != LEADER_TARGET or fatal.isdisjoint(row.equivalent)]


def find_worst_node_failure(result: ResultData) -> FailureImpact | None:
    """Return the simulated node failure that harms clients most, or None if none was simulated."""
    rows = (row for row in _list_distinct_rows(result) if row.kind == "node")
    return max(rows, key=_rank_by_client_impact, default=None)


def describe_worst_case(result: ResultData) -> str | None:
    """Return a sentence on the node failure or update that harms clients most, if any does."""
    rows = _list_distinct_rows(result)
    row = max(rows, key=_rank_by_client_impact, default=None)
    for each in rows if row and not row.is_ongoing else ():
        if each.outcome == "not_recovered" and each.sessions and each.sessions.still_disconnected:
            return f"After {format_failure_case_name(each)}, sessions stay disconnected."
    if row is None or not round(row.failed_requests.value or 0):
        for each in rows:
            if each.cause and (effects := describe_job_and_session_effects(each)):
                return f"After {format_failure_case_name(each)}: {effects}."
        return None
    if not row.is_ongoing:
        return to_sentence(f"{format_failure_case_name(row)} causes {describe_client_impact(row)}")
    if nodes := name_single_points_of_failure(result):
        return f"After losing {nodes}, requests keep failing."
    consequence = row.cause.message.params.get("consequence") if row.cause else None
    if isinstance(consequence, Message) and consequence.code == "cause.services_not_replaced":
        return f"After {format_failure_case_name(row)}, {render(consequence)}."
    return f"After {format_failure_case_name(row)}, requests keep failing."


def name_single_points_of_failure(result: ResultData) -> str:
    """Name the nodes whose failure causes lasting errors, such as `worker-1 or worker-2`.

    Return "any one node" if this is true of all nodes, and "" if it is true of fewer than two.
    """
    groups = result.setup.nodes
    has_followers = sum(group.count for group in groups if group.role == "manager") > 1
    fatal = {
        node
        for row in result.summary.failure_matrix
        if row.kind == "node" and row.is_ongoing
        if not (row.target == LEADER_TARGET and has_followers)
        for node in (row.target, *row.equivalent)
    } - {LEADER_TARGET}
    if len(fatal) <= 1:
        return ""
    if len(fatal) == sum(group.count for group in groups):
        return "any one node"
    return join_with_conjunction(sorted(fatal), "or", limit=MAX_NODES_NAMED)


def _has_too_few_runs_for_interval(row: FailureImpact) -> bool:
    """Return whether a simulated failure or update has too few runs for confidence intervals.

    Return False if requests still failed at the end of a run, because the results are then shown as
    lower bounds.
    """
    return len(row.failed_requests.samples) < MIN_RUNS_FOR_T_INTERVAL and not row.is_ongoing


def round_to_row_precision(row: FailureImpact, value: float) -> float:
    """Round `value`, a result of the simulated failure or update `row`, for display.

    It is rounded to two significant digits if there were too few runs for a confidence interval
    (see `_has_too_few_runs_for_interval`). Otherwise it is returned unchanged.
    """
    return float(f"{value:.2g}") if _has_too_few_runs_for_interval(row) else value


def _rank_by_client_impact(row: FailureImpact) -> tuple[bool, float]:
    return row.is_ongoing, row.failed_requests.value or 0


def describe_client_impact(row: FailureImpact) -> str:
    """Describe the effect of a node failure or update on clients, such as `35 s of errors`."""
    if row.is_ongoing:
        return "no recovery"
    if row.errors_for_s.value:
        duration = format_seconds(round_to_row_precision(row, row.errors_for_s.value))
        return f"{'about ' * _has_too_few_runs_for_interval(row)}{duration} of errors"
    return describe_failed_requests(row)


def describe_failed_requests(row: FailureImpact) -> str:
    """Describe how many requests fail because of a simulated node failure or update.

    The text is like `120 failed requests`, or `no errors`.
    """
    failed = round(round_to_row_precision(row, row.failed_requests.value or 0))
    return format_count(failed, "failed request") if failed else "no errors"


def describe_failure_matrix(result: ResultData) -> FailureMatrixView:
    """Build the report's table of simulated node failures and updates (the failure matrix).

    If they were not simulated, the table has no rows and a note says why.
    """
    summary = result.summary
    distinct = _list_distinct_rows(result)
    addressed = {each.failure_matrix_index for each in summary.recommendations}
    rows = [
        _describe_row(row)
        for index, row in enumerate(summary.failure_matrix)
        if row in distinct or index in addressed
    ]
    notes = []
    if names := join_with_conjunction(list_services_that_lose_data(result)):
        notes.append(
            f"Data loss: after a node failure, the new tasks of {names} start with no data."
        )
    if names := join_with_conjunction(list_senders_on_lost_nodes(result)):
        notes.append(f"A lost node also stops the load from {names}. Unsent requests do not count.")
    if any(row.equivalent for row in rows):
        notes.append("Nodes with the same role and tasks share one row.")
    if any(row.jobs and row.jobs.is_assumed for row in summary.failure_matrix):
        notes.append("The job rate is unknown, so the job counts assume fully busy workers.")
    notes += (
        f"The update of {row.target} is scaled up from its busiest tasks, which get "
        f"{format_percent(row.simulated_fraction, 2)} of its requests."
        for row in distinct
        if row.simulated_fraction < 1
    )
    reason = summary.failure_matrix_note and render(summary.failure_matrix_note)
    if not rows:
        is_off = result.manifest.command and result.manifest.command.advice == "none"
        flag = "--advice none" if is_off else "--no-failure-matrix"
        notes.append(f"Not simulated, because {reason}." if reason else f"Not simulated ({flag}).")
    elif reason:
        skipped = map(format_failure_case_name, summary.failure_matrix_skipped)
        listed = join_with_conjunction(skipped, limit=MAX_SKIPPED_CASES_NAMED)
        notes.append(f"{to_sentence(reason)} Left out: {listed}.")
    return FailureMatrixView(rows, notes)


def _label_row(row: FailureImpact) -> str:
    """Return the table label of a simulated node failure or update.

    Examples are `update web` and `lose worker-1 (api, web)`. If the names of the node's
    services make the label too long, their number is shown instead.
    """
    if row.kind == "update":
        return f"update {row.target}"
    if row.target == LEADER_TARGET:
        return f"lose {row.equivalent[0]} while leader"
    if not row.services:
        return f"lose {row.target}"
    named = f"lose {row.target} ({', '.join(row.services)})"
    counted = f"lose {row.target} ({format_count(len(row.services), 'service')})"
    return named if len(named) <= max(MAX_LABEL_LENGTH, len(counted)) else counted


def get_short_cause(row: FailureImpact) -> str:
    """Return the cause of a failure's impact in a few words, or "" if it had no impact."""
    if row.cause and row.cause.message.code == "impact.stale_dns":
        return "stale DNS cache"
    code = row.cause.code if row.cause else ""
    return _SHORT_TEXT_BY_CAUSE_CODE.get(code, code.replace("_", " "))


def _describe_row(row: FailureImpact) -> FailureMatrixRow:
    cause = row.cause
    return FailureMatrixRow(
        label=_label_row(row),
        equivalent=join_with_conjunction(
            row.equivalent[row.target == LEADER_TARGET :], limit=MAX_EQUIVALENT_NODES_NAMED
        ),
        errors_for=_format_impact_with_interval(row, row.errors_for_s, " s"),
        failed_requests=_format_impact_with_interval(row, row.failed_requests, ""),
        result=row.outcome.replace("_", " "),
        short_cause=get_short_cause(row),
        cause=to_sentence(f"after {format_failure_case_name(row)}, {render(cause.message)}")
        if cause
        else "",
        tone=_TONE_BY_OUTCOME[row.outcome],
        error_rates=row.error_rates,
        observed=format_seconds(row.observed_s),
        other_effects=describe_job_and_session_effects(row),
    )


def _format_impact_with_interval(row: FailureImpact, estimate: SampledEstimate, unit: str) -> str:
    """Format the error duration or failed request count of a simulated failure or update.

    The text is normally like `35 s (22-48)`, with the confidence interval in parentheses. It is
    `over 35 s` if the errors outlasted a run, and `about 35 s` if there were too few runs. `unit`
    is appended to the number, and is " s" or "".
    """
    value, low, high = (
        format_number(round(round_to_row_precision(row, number or 0), 1 if unit else 0), 2)
        for number in (estimate.value, estimate.low, estimate.high)
    )
    if row.is_ongoing:
        return f"over {value}{unit}"
    if estimate.value and _has_too_few_runs_for_interval(row):
        return f"about {value}{unit}"
    return f"{value}{unit} ({low}-{high})" if estimate.value else f"0{unit}"


def list_senders_on_lost_nodes(result: ResultData) -> list[str]:
    """Return the services and containers that send requests from a node whose loss is simulated."""
    lost = {name for row in result.summary.failure_matrix for name in row.services}
    # The first path of a workload starts at its clients. The others are the calls that follow.
    first_paths = {path.workload: path for path in reversed(result.paths)}
    workloads = first_paths.keys() & result.summary.load_workloads
    senders = (first_paths[name].source.partition(".")[0] for name in workloads)
    return sorted(lost.intersection(senders))


def list_services_that_lose_data(result: ResultData) -> list[str]:
    """Return the names of the services that lose their data in a simulated failure.

    These services store data on their node's disk, so a replacement task starts without it.
    """
    has_local_data = {
        finding.detail.params.get("service")
        for finding in result.findings
        if finding.code == "local-data"
    }
    emptied = {
        name: None
        for row in result.summary.failure_matrix
        for name in row.services
        if name in has_local_data and row.outcome != "not_recovered"
    }
    return list(emptied)
