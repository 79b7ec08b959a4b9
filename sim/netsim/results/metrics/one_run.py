"""The timeline of an event is that of one run. Means of times need not be in a possible order."""

from __future__ import annotations

from collections.abc import Sequence

from netsim.results.impact.outcome import ClientImpact
from netsim.results.metrics.failovers import summarize_event
from netsim.results.metrics.phases import find_typical_run
from netsim.results.records.run_record import FAILOVER_MILESTONES, RunRecord
from netsim.results.schema.causes import EventCauses, ExplainedEvent, RunTimeline


def get_timeline(event: ExplainedEvent) -> RunTimeline:
    """Return the errors, phases and milestones of an event's typical or only run."""
    if event.typical_timeline:
        return event.typical_timeline
    times = {name: getattr(event, name, None) for name in FAILOVER_MILESTONES}
    reached_s = {name: time.value for name, time in times.items() if time and time.value}
    fields = (*EventCauses.model_fields, "phases", "longest_phase")
    return RunTimeline(
        **{name: getattr(event, name) for name in fields},
        milestones_s=dict(sorted(reached_s.items(), key=lambda item: item[1])),
    )


def measure_typical_timeline(
    runs: Sequence[RunRecord], index: int, impacts: Sequence[ClientImpact], target: str = ""
) -> RunTimeline | None:
    """Return the event at `index` as it went in its typical run, or None if it has only one."""
    if len(runs) < 2:
        return None
    typical = find_typical_run(impacts)
    impact = impacts[typical]
    timeline = get_timeline(summarize_event([runs[typical]], index, [impact], target))
    totals = {"failed": impact.failed, "outage_s": impact.outage_s}
    return timeline.model_copy(update={"run": typical + 1, "runs": len(runs), **totals})
