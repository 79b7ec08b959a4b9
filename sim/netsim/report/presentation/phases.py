"""Report text about the phases of an outage."""

from __future__ import annotations

from netsim.report.presentation.phrases import format_seconds
from netsim.results.figures.failures import sum_phases
from netsim.results.records.recovery_steps import BALANCER_CHECK_SETTING, HEARTBEAT_SETTING
from netsim.results.schema.causes import ExplainedEvent
from netsim.results.schema.phases import PhaseKind

PHASE_LABELS: dict[PhaseKind, str] = {
    "fault": "active fault",
    "boot": "boot of the node",
    "detection": "failure detection",
    "election": "election",
    "stop": "stop of the old task",
    "slow_writes": "slow writes of the managers",
    "scheduling": "wait for a node",
    "restart_delay": "restart delay",
    "image_pull": "image pull",
    "start": "container start",
    "dependency": "wait for a needed service",
    "readiness": "wait for readiness",
    "reconnection": "client reconnection",
    "backlog": "overload",
    "unrecovered": "no repair in progress",
    "other": "other errors",
}
#: These detect the loss of a node independently of each other.
DETECTOR_BY_SETTING = {
    None: "gossip (fixed timers)",
    HEARTBEAT_SETTING: "the managers",
    BALANCER_CHECK_SETTING: "the load balancer",
}
#: A shorter phase is not worth changing a setting for.
MIN_NAMED_PHASE_S = 0.5
MAX_NAMED_PHASES = 2
#: The cause says more than these phases.
_UNNAMED_PHASES = ("fault", "backlog", "unrecovered", "other")


def list_longest_phases(event: ExplainedEvent) -> list[str]:
    """Return phrases such as `failure detection 12 s`, the longest first."""
    times_s = sum_phases(event.phases)
    if event.typical_timeline and event.longest_phase:  # Only this one is a mean, like the row.
        times_s = {event.longest_phase.kind: event.longest_phase.duration_s}
    named = [x for x in times_s if x not in _UNNAMED_PHASES and times_s[x] >= MIN_NAMED_PHASE_S]
    named.sort(key=times_s.__getitem__, reverse=True)
    return [f"{PHASE_LABELS[x]} {format_seconds(times_s[x])}" for x in named[:MAX_NAMED_PHASES]]


def add_longest_phase(sentence: str, event: ExplainedEvent | None) -> str:
    """Follow the sentence on an event's cause with its longest phase, if that explains anything."""
    phase = event.longest_phase if event else None
    if not (sentence and event and phase and phase.duration_s >= MIN_NAMED_PHASE_S):
        return sentence
    if phase.kind in _UNNAMED_PHASES:
        return sentence
    is_mixed = any(x.kind == phase.kind and x.setting != phase.setting for x in event.phases)
    setting = ""
    if phase.setting:
        setting = f" (mostly {phase.setting})" if is_mixed else f" ({phase.setting})"
    if phase.kind == "election" and not phase.setting:
        setting = ", including any time without a quorum"
    if phase.kind == "slow_writes":
        setting = "; keep a majority of them close together"
    if phase.kind == "image_pull":
        setting += "; pulling it in advance avoids that"
    label = PHASE_LABELS[phase.kind]
    needs = [x.service for x in event.phases if x.service and x.setting == phase.setting]
    if needs:
        label = f"wait for {needs[0]}"
    return (
        f"{sentence.removesuffix('.')}. Of the outage, "
        f"{format_seconds(phase.duration_s)} went to the {label}{setting}."
    )
