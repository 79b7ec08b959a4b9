"""Report text about the impact of faults, operations and the simulated node failure."""

from __future__ import annotations

import shlex

from netsim.core.formatting import (
    MISSING_VALUE_TEXT,
    format_count,
    format_duration,
    join_with_conjunction,
)
from netsim.report.messages import render
from netsim.report.presentation.phrases import format_seconds
from netsim.report.presentation.view import EventRow, EventsView, Tone
from netsim.results.docker_releases import list_bugs_fixed_in_later_releases
from netsim.results.result import ResultData
from netsim.results.schema.failovers import FailoverMetrics, RecoveryState
from netsim.results.schema.summary import NodeFailure

# Errors that last until this close to the end of a run probably continue after it.
ONGOING_ERRORS_END_OF_RUN_MARGIN_S = 1.0
# A suggested duration that is long enough for most swarms to recover from a node failure.
SUGGESTED_RUN_DURATION_S = 90
# The wording and tone of each outcome, the worst first.
TEXT_AND_TONE_BY_RECOVERY_STATE: dict[RecoveryState | None, tuple[str, Tone]] = {
    "not_recovered": ("did not recover", "bad"),
    "degraded": ("degraded at the end", "warning"),
    None: ("still recovering at the end", "warning"),
    "recovered": ("recovered", "good"),
}
# Operations that change a service on purpose, so that there is nothing to recover from.
_PLANNED_SERVICE_CHANGE_KINDS = ("update", "rollback", "scale")
# A recovery that ends this soon after the last task started is attributed to the tasks.
_MAX_CONVERGENCE_DELAY_S = 1.0


def format_event(event: FailoverMetrics) -> str:
    """Return the name of a fault or operation for use in a sentence: `"crash worker-3" at 5 s`."""
    return f'"{event.fault}" at {format_duration(event.at_s)}'


def format_recovery_outcome(outcome: RecoveryState | None, recovered_s: float | None) -> str:
    """Describe whether the swarm recovered from a fault, such as `recovered after 19 s`."""
    if outcome == "recovered" and recovered_s is not None:
        return f"recovered after {format_seconds(recovered_s)}"
    return TEXT_AND_TONE_BY_RECOVERY_STATE[outcome][0]


def _describe_recovery(
    outcome: RecoveryState | None, recovered_s: float | None, replaced_s: float | None
) -> str:
    """Describe whether and when the swarm recovered from a fault or operation.

    `replaced_s` is the time until the replacement tasks were running. If the recovery ended at
    about that time, the text reads like `all tasks running after 19 s`.
    """
    is_last = recovered_s and replaced_s and recovered_s - replaced_s <= _MAX_CONVERGENCE_DELAY_S
    if outcome == "recovered" and is_last:
        return f"all tasks running after {format_seconds(recovered_s)}"
    return format_recovery_outcome(outcome, recovered_s)


def explain_missing_node_failure(result: ResultData) -> str:
    """Return a sentence that explains why netsim did not simulate a node failure automatically.

    Return an empty string if a node failure was simulated. The string is also empty if the capacity
    search was skipped.
    """
    summary = result.summary
    has_crash = any(event.kind in ("crash", "reboot") for event in result.failovers)
    if summary.capacity is None or summary.node_failure or has_crash:
        return ""
    if sum(group.count for group in result.setup.nodes) == 1:
        return "There is only one node, so its failure takes everything down."
    if result.failovers:
        return "Not simulated automatically, because the scenario has its own faults or operations."
    if result.has_jobs_or_autoscaling:
        return "Not simulated automatically, because the scenario has jobs or autoscaling."
    if summary.load_status == "overloaded":
        return "Not simulated, because the swarm is already overloaded with all nodes up."
    if summary.load_status == "failing":
        return "Not simulated, because the swarm already fails under this load with all nodes up."
    return 'Not simulated automatically for this scenario. Add a crash under "faults".'


def describe_node_outage(failure: NodeFailure) -> str:
    """Return how long the simulated node failure caused errors."""
    return _format_outage(failure.errors_for_s, failure.observed_s)


def _format_outage(errors_for_s: float | None, observed_s: float) -> str:
    is_ongoing = errors_for_s and errors_for_s >= observed_s - ONGOING_ERRORS_END_OF_RUN_MARGIN_S
    return ("at least " if is_ongoing else "") + format_seconds(errors_for_s)


def describe_events(result: ResultData) -> EventsView | None:
    """Describe the impact of the scenario's faults and operations.

    If the scenario has none, describe the node failure that netsim simulates automatically.
    """
    if not result.failovers:
        failure = result.summary.node_failure
        return None if failure is None else _describe_node_failure(result, failure)
    events = sorted(
        result.failovers,
        key=lambda event: (
            list(TEXT_AND_TONE_BY_RECOVERY_STATE).index(event.outcome),
            -event.failed_requests,
        ),
    )
    notes = [
        f"Requests failed because {render(cause.message)}."
        for cause in result.summary.causes
        if cause.code in ("undetected_node", "old_list")
    ]
    notes += map(render, list_bugs_fixed_in_later_releases(result.setup.docker))
    runs = result.manifest.runs
    scope = f"mean of {runs} runs" if runs > 1 else "1 run"
    rows = [_describe_event(result, event) for event in events]
    return EventsView("Faults and operations", scope, rows, notes)


def _describe_event(result: ResultData, event: FailoverMetrics) -> EventRow:
    recovered_s = event.recovered_s.value
    text = _describe_recovery(event.outcome, recovered_s, event.replaced_s.value)
    if (
        event.kind in _PLANNED_SERVICE_CHANGE_KINDS
        and event.outcome == "recovered"
        and recovered_s is not None
    ):
        text = f"completed in {format_seconds(recovered_s)}"
    samples = event.recovered_s.samples
    if event.outcome == "recovered" and recovered_s is not None and None in samples:
        text += f" in {len(samples) - samples.count(None)} of {len(samples)} runs"
    return EventRow(
        f"{event.fault} at {format_duration(event.at_s)}",
        text,
        _format_outage(event.outage_s.value, result.setup.duration_s - event.at_s),
        f"{event.failed_requests:,.0f}" if result.workload_metrics else MISSING_VALUE_TEXT,
        f"After {format_event(event)}, {render(event.cause.message)}." if event.cause else "",
        TEXT_AND_TONE_BY_RECOVERY_STATE[event.outcome][1],
    )


def _describe_node_failure(result: ResultData, failure: NodeFailure) -> EventsView:
    node, observed = failure.node, format_duration(failure.observed_s)
    text = _describe_recovery(failure.outcome, failure.recovered_s, failure.replaced_s)
    tone = TEXT_AND_TONE_BY_RECOVERY_STATE[failure.outcome][1]
    cause = f"After the crash, {render(failure.cause.message)}." if failure.cause else ""
    notes, flags = [], ""
    if failure.stranded_services:
        text, tone = "service down until the node recovers", "bad"
        cause = f"No other node can run {join_with_conjunction(failure.stranded_services)}."
        notes.append(f"Failed requests are counted for the first {observed} only.")
    elif failure.outcome == "not_recovered":
        text = "not all tasks replaced"
    elif failure.outcome is None or (failure.cause and failure.cause.code == "unserved"):
        # The observation is too short to show whether the swarm recovers.
        text, cause = "tasks not replaced yet", ""
        state = "The swarm was still recovering"
        if failure.outcome is not None:
            text, state = "requests still failing", "Requests were still failing"
        elif failure.replaced_s is not None:
            text = "still recovering"
        if failure.replaced_s is not None:
            replaced = format_seconds(failure.replaced_s)
            state = f"Tasks were replaced after {replaced}, but {state.lower()}"
        notes += [f"{state} when the simulation ended.", "To observe longer, add:"]
        crash = f"faults=[{{at: {failure.at_s:g}s, crash: {node}}}]"
        flags = f"--set duration={SUGGESTED_RUN_DURATION_S}s --set {shlex.quote(crash)}"
    if round(failure.failed_requests) and not failure.errors_for_s:
        notes.insert(0, "Failed requests include those that never get a response or an error.")
    has_local_data = {
        finding.detail.params.get("service")
        for finding in result.findings
        if finding.code == "local-data"
    }
    moved = (name for name in failure.services if name not in failure.stranded_services)
    if emptied := [name for name in moved if name in has_local_data]:
        tone = "bad"
        notes.insert(
            0, f"Data loss: the new tasks of {join_with_conjunction(emptied)} start with no data."
        )
    services = failure.services
    tasks = ", ".join(services) if len(services) <= 3 else format_count(len(services), "service")
    row = EventRow(
        f"{node} ({tasks})",
        text,
        describe_node_outage(failure),
        f"{failure.failed_requests:,.0f}",
        cause,
        tone,
    )
    scope = f"one simulated crash, observed for {observed}"
    return EventsView("Node failure", scope, [row], notes, flags)
