"""Report text about the impact of faults and operations."""

from __future__ import annotations

from netsim.core.formatting import (
    MISSING_VALUE_TEXT,
    format_duration,
    format_number,
    join_with_conjunction,
)
from netsim.report.messages import render
from netsim.report.presentation.phrases import format_seconds
from netsim.report.presentation.view import EventRow, EventsView, Tone
from netsim.results.docker_releases import list_bugs_fixed_in_later_releases
from netsim.results.result import ResultData
from netsim.results.schema.failovers import FailoverMetrics, RecoveryState
from netsim.results.schema.failure_matrix import FailureImpact

# Errors that last until this close to the end of a run probably continue after it.
ONGOING_ERRORS_END_OF_RUN_MARGIN_S = 1.0
# The wording and tone of each outcome, the worst first.
TEXT_AND_TONE_BY_RECOVERY_STATE: dict[RecoveryState | None, tuple[str, Tone]] = {
    "not_recovered": ("did not recover", "bad"),
    "degraded": ("degraded", "warning"),
    None: ("still recovering at the end", "warning"),
    "recovered": ("recovered", "good"),
}
# Operations that change a service on purpose, so that there is nothing to recover from.
_PLANNED_SERVICE_CHANGE_KINDS = ("update", "rollback", "scale", "reload")
# A recovery that ends this soon after the last task started is attributed to the tasks.
_MAX_CONVERGENCE_DELAY_S = 1.0
_MAX_EVENTS_NAMED = 2


def label_event(event: FailoverMetrics, quote: str = "") -> str:
    """Return the text of a fault or operation in the scenario, such as `crash worker-3`.

    `quote` is put before and after the text. An out-of-memory kill does not appear in the scenario,
    so it gets an unquoted description such as `web's out-of-memory crash`.
    """
    if event.kind == "oom_kill":
        return f"{event.target}'s out-of-memory crash"
    return f"{quote}{event.fault}{quote}"


def format_event(event: FailoverMetrics, quote: str = '"') -> str:
    """Return the name and the time of a fault or operation: `"crash worker-3" at 5 s`."""
    return f"{label_event(event, quote)} at {format_duration(event.at_s)}"


def name_all_events(result: ResultData) -> str:
    """List a run's faults and operations as a phrase, such as `"crash worker-3"`.

    If there are too many to name, return a count such as `5 faults and operations`.
    """
    names = dict.fromkeys(label_event(event, '"') for event in result.failovers)
    if len(names) > _MAX_EVENTS_NAMED:
        return f"{len(result.failovers)} faults and operations"
    return join_with_conjunction(names)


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
    if outcome == "recovered" and recovered_s is not None:
        return f"swarm back to normal after {format_seconds(recovered_s)}"
    return format_recovery_outcome(outcome, recovered_s)


def describe_job_and_session_effects(impact: FailoverMetrics | FailureImpact) -> str:
    """Describe what a fault or operation did to jobs and sessions. Return "" if it did nothing."""
    parts = []
    if jobs := impact.jobs:
        prefix = "up to " if jobs.is_assumed else ""
        if jobs.lost:
            parts.append(f"{prefix}{_format_mean_count(jobs.lost, 'job')} lost")
        if jobs.redelivered:
            count = _format_mean_count(jobs.redelivered, "job")
            delay = format_duration(jobs.longest_redelivery_s)
            when = f"after {delay}" if jobs.longest_redelivery_s else "at once"
            parts.append(f"{prefix}{count} redelivered {when}")
        if jobs.cause and jobs.cause.code == "stalled_consumer":
            parts.append(f"{jobs.cause.where} stops taking jobs")
    if sessions := impact.sessions:
        count = f"{sessions.disconnections:,.0f}"
        longest = ("over " if sessions.still_disconnected else "up to ") + format_seconds(
            sessions.max_disconnected_s
        )
        rate = format_number(sessions.peak_reconnects_per_s)
        parts.append(f"{count} disconnections of {longest}, peak {rate} reconnects/s")
    return "; ".join(parts)


def _format_mean_count(count: float, noun: str) -> str:
    return (
        f"{format_number(count, 2) if count < 10 else f'{count:,.0f}'} {noun}{'s' * (count != 1)}"
    )


def _format_outage(errors_for_s: float | None, observed_s: float) -> str:
    is_ongoing = errors_for_s and errors_for_s >= observed_s - ONGOING_ERRORS_END_OF_RUN_MARGIN_S
    return ("at least " if is_ongoing else "") + format_seconds(errors_for_s)


def describe_events(result: ResultData) -> EventsView | None:
    """Describe the impact of the scenario's faults and operations, if it has any."""
    if not result.failovers:
        return None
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
        if cause.message.code.startswith("impact.")
        and cause.code != "retry_storm"
        and all(not event.cause or event.cause.message != cause.message for event in events)
    ]
    notes += [
        f"After {format_event(event)}: {effects}."
        for event in events
        if (effects := describe_job_and_session_effects(event))
    ]
    notes += map(render, list_bugs_fixed_in_later_releases(result.setup.docker))
    runs = result.manifest.runs
    scope = f"mean of {runs} runs" if runs > 1 else "1 run"
    rows = [_describe_event(result, event) for event in events]
    return EventsView(
        scope, rows, notes, [format_event(each, quote="") for each in result.failovers]
    )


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
    if event.outcome == "degraded" and event.jobs and event.jobs.lost:
        text = "degraded (jobs lost)"
    if event.promoted_s is not None and event.promoted_s.value is not None:
        text = f"new primary after {format_seconds(event.promoted_s.value)}, {text}"
    return EventRow(
        format_event(event, quote=""),
        text,
        _format_outage(event.outage_s.value, result.setup.duration_s - event.at_s),
        f"{event.failed_requests:,.0f}" if result.workload_metrics else MISSING_VALUE_TEXT,
        f"After {format_event(event)}, {render(event.cause.message)}." if event.cause else "",
        TEXT_AND_TONE_BY_RECOVERY_STATE[event.outcome][1],
        describe_job_and_session_effects(event),
    )
