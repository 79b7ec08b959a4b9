"""Report text about the impact of faults and operations."""

from __future__ import annotations

from netsim.core.cause import CauseCode
from netsim.core.formatting import (
    MISSING_VALUE_TEXT,
    format_count,
    format_duration,
    format_number,
    format_rps,
    join_with_conjunction,
)
from netsim.report.messages import render
from netsim.report.presentation.causes import describe_causes
from netsim.report.presentation.incident import describe_failure_period
from netsim.report.presentation.phases import add_longest_phase
from netsim.report.presentation.phrases import format_seconds
from netsim.report.presentation.placement import describe_final_state
from netsim.report.presentation.view import EventRow, EventsView, Tone
from netsim.results.docker_releases import list_bugs_fixed_in_later_releases
from netsim.results.records.accounts import BACKGROUND_KINDS
from netsim.results.result import ResultData
from netsim.results.schema.causes import ExplainedEvent
from netsim.results.schema.failovers import FailoverMetrics
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.outcome import RecoveryState

# Errors that last until this close to the end of a run probably continue after it.
ONGOING_ERRORS_END_OF_RUN_MARGIN_S = 1.0
# The wording and tone of each outcome, the worst first.
TEXT_AND_TONE_BY_RECOVERY_STATE: dict[RecoveryState | None, tuple[str, Tone]] = {
    "not_recovered": ("no recovery", "bad"),
    "degraded": ("stays degraded", "warning"),
    None: ("still recovering at the end", "warning"),
    "recovered": ("recovered", "good"),
}
LATE_JOBS_TEXT = "recovers, but jobs run late"
# Operations that change a service on purpose, so that there is nothing to recover from.
_PLANNED_SERVICE_CHANGE_KINDS = ("update", "rollback", "scale", "reload")
# A recovery that ends this soon after the last task started is attributed to the tasks.
_MAX_CONVERGENCE_DELAY_S = 1.0
_MAX_EVENTS_NAMED = 2
WORK_NOUNS = {"workload": "request", "async_call": "asynchronous call", "queue": "background job"}
# Nouns for the most common faults and operations. The others are quoted from the scenario.
_NOUN_BY_EVENT_KIND = {
    "crash": "crash",
    "freeze": "freeze",
    "oom_kill": "out-of-memory crash",
    "drain": "drain",
    "activate": "activation",
    "update": "update",
    "rollback": "rollback",
    "scale": "scaling",
    "link_down": "link failure",
    "flap": "flapping link",
    "kill_daemon": "dockerd crash",
    "restart_daemon": "dockerd restart",
    "pause_daemon": "dockerd hang",
    "restart_vpn": "VPN restart",
}


def label_event(event: FailoverMetrics, *, in_sentence: bool = False) -> str:
    """Name a fault or operation, such as `crash of worker-3`.

    With `in_sentence`, the name gets an article, or quotes if it is the text of the scenario.
    """
    if event.kind == "cut":
        return f"{'the ' * in_sentence}cut between {event.target}"
    if noun := _NOUN_BY_EVENT_KIND.get(event.kind):
        return f"{'the ' * in_sentence}{noun} of {event.target} {event.detail}".rstrip()
    return f'"{event.fault}"' if in_sentence else event.fault


def format_event(event: FailoverMetrics, *, in_sentence: bool = True) -> str:
    """Return the name and the time of a fault or operation: `the crash of worker-3 at 5 s`."""
    return f"{label_event(event, in_sentence=in_sentence)} at {format_duration(event.at_s)}"


def refer_to_event(result: ResultData, event: FailoverMetrics) -> str:
    """Name a fault or operation in a sentence, with its time only if the name is ambiguous."""
    is_repeated = sum(each.fault == event.fault for each in result.failovers) > 1
    return format_event(event) if is_repeated else label_event(event, in_sentence=True)


def name_all_events(result: ResultData) -> str:
    """List a run's faults and operations as a phrase, such as `the crash of worker-3`.

    If there are too many to name, return a count such as `5 faults and operations`.
    """
    names = dict.fromkeys(label_event(event, in_sentence=True) for event in result.failovers)
    if len(names) > _MAX_EVENTS_NAMED:
        return f"{len(result.failovers)} faults and operations"
    return join_with_conjunction(names)


def format_recovery_outcome(outcome: RecoveryState | None, recovered_s: float | None) -> str:
    """Describe whether the swarm recovered from a fault, such as `recovered in 19 s`."""
    if outcome == "recovered" and recovered_s is not None:
        return f"recovered in {format_seconds(recovered_s)}"
    return TEXT_AND_TONE_BY_RECOVERY_STATE[outcome][0]


def has_late_jobs(event: ExplainedEvent) -> bool:
    """Return whether the lasting harm of an event is that a broker redelivers jobs slowly."""
    return event.outcome_cause is not None and event.outcome_cause.code == CauseCode.SLOW_REDELIVERY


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
    """Return a clause such as `5 jobs were lost`, or "" if failed requests say it all."""
    parts = []
    delay_s = max((each.delay_s for each in impact.harms), default=0.0)
    if delay_s and not round(impact.count_failed("workload")):
        parts.append(f"requests took up to {format_seconds(delay_s)}")
    for kind in BACKGROUND_KINDS:
        lost = impact.jobs.lost if impact.jobs and kind == "queue" else 0  # They are named below.
        if (count := round(impact.count_failed(kind) - lost)) > 0:
            parts.append(f"{format_count(count, WORK_NOUNS[kind])} failed")
    if jobs := impact.jobs:
        prefix = "up to " if jobs.is_assumed else ""
        if jobs.lost:
            parts.append(f"{prefix}{_count_jobs(jobs.lost)} lost")
        if jobs.redelivered:
            delay = format_duration(jobs.longest_redelivery_s)
            when = f"only after {delay}" if jobs.longest_redelivery_s else "at once"
            parts.append(f"{prefix}{_count_jobs(jobs.redelivered)} redelivered {when}")
        if jobs.cause and jobs.cause.code == "stalled_consumer":
            parts.append(f"{jobs.cause.where} stopped taking jobs")
    if sessions := impact.sessions:
        bound = "more than" if sessions.still_disconnected else "up to"
        parts.append(
            f"sessions were disconnected {format_count(sessions.disconnections, 'time')}, "
            f"for {bound} {format_seconds(sessions.max_disconnected_s)} each"
        )
        if sessions.peak_reconnects_per_s:
            parts[-1] += f" (peak: {format_number(sessions.peak_reconnects_per_s)} reconnects/s)"
    return join_with_conjunction(parts)


def _count_jobs(mean_count: float) -> str:
    count = format_number(mean_count, 2)
    return f"{count} background job was" if count == "1" else f"{count} background jobs were"


def format_mean_count(count: float) -> str:
    """Format a mean over runs as a whole number, without rounding a rare loss down to none."""
    return "under 1" if count and not round(count) else f"{count:,.0f}"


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
            -event.failed_requests - event.count_failed(*BACKGROUND_KINDS),
        ),
    )
    notes = [
        f"After {refer_to_event(result, event)}, {effects}."
        for event in events
        if (effects := describe_job_and_session_effects(event))
    ]
    for event in events:
        notes += _describe_joint_failures(result, event)
    notes += map(render, list_bugs_fixed_in_later_releases(result.setup.docker))
    runs = result.manifest.runs
    scope = f"mean of {runs} runs" if runs > 1 else "1 run"
    if result.summary.is_load_assumed and result.workload_metrics:
        scope += f", at an assumed load of {format_rps(result.summary.load_rps)}"
    rows = [_describe_event(result, event) for event in events]
    return EventsView(
        scope,
        rows,
        notes,
        [format_event(each, in_sentence=False) for each in result.failovers],
        describe_final_state(result.summary),
    )


def _describe_joint_failures(result: ResultData, event: FailoverMetrics) -> list[str]:
    """Say how many of the failed requests of an event needed another one too."""
    by_key = {(each.fault, each.at_s): each for each in result.failovers}
    notes = []
    for joint in event.joint_failures:
        other = by_key.get((joint.fault, joint.at_s))
        if other and round(joint.failed_requests):
            notes.append(
                f"Of the requests that failed because of {refer_to_event(result, event)}, "
                f"{format_mean_count(joint.failed_requests)} also needed "
                f"{refer_to_event(result, other)}."
            )
    return notes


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
    if event.outcome == "recovered" and event.superseded:
        text = "superseded before it completed"
    if event.outcome == "degraded" and has_late_jobs(event):
        text = LATE_JOBS_TEXT
    if event.outcome == "degraded" and any(each.is_ongoing for each in event.harms):
        text = "errors continue"
    if event.outcome_cause and event.outcome_cause.code == CauseCode.TWO_COPIES:
        text = "risks its data"
    if event.ends_within_s:
        text = f"errors end within {format_seconds(event.ends_within_s)}"
    if event.outcome == "degraded" and event.rolled_back:
        text = "rolled back, all replicas running"
    if event.outcome == "degraded" and event.jobs and event.jobs.lost:
        text = "jobs were lost"
    if event.promoted_s is not None and event.promoted_s.value is not None:
        text = f"new primary after {format_seconds(event.promoted_s.value)}, {text}"
    # Without a recovery the cause says more, unless the managers are still writing.
    is_writing = event.longest_phase is not None and event.longest_phase.kind == "slow_writes"
    has_telling_phase = is_writing or event.outcome != "not_recovered"
    name = refer_to_event(result, event)
    sentences = describe_failure_period(result, event, name)
    if event.cause:
        causes = f"After {name}, {describe_causes(event)}."
        sentences.insert(0, add_longest_phase(causes, event if has_telling_phase else None))
    return EventRow(
        format_event(event, in_sentence=False),
        text,
        _format_outage(event.outage_s.value, result.setup.duration_s - event.at_s),
        format_mean_count(event.failed_requests) if result.workload_metrics else MISSING_VALUE_TEXT,
        " ".join(sentences),
        TEXT_AND_TONE_BY_RECOVERY_STATE[event.outcome][1],
        event,
        describe_job_and_session_effects(event),
    )
