"""Makes the outcome of an update follow Docker's update state, and audits that.

A service can have enough tasks although its update has paused or was rolled back.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from netsim.core.cause import Cause, CauseCode
from netsim.core.errors import InternalError
from netsim.core.messages import message
from netsim.results.records.run_record import RecoveryOutcome
from netsim.results.schema.outcome import Outcome
from netsim.simulation.controlplane.recovery.failover_timeline import FailoverRecord
from netsim.simulation.controlplane.swarm import SwarmCluster

_UNFINISHED_ENTRIES = ("update paused", "rollback paused", "update failed, rolls back")
_COMPLETED_ENTRIES = ("update completed", "rollback completed")


def apply_update_state(
    swarm: SwarmCluster, record: FailoverRecord, result: Outcome | None, cause: Cause | None
) -> tuple[Outcome | None, Cause | None]:
    """Correct an outcome that follows from the tasks alone, if the update has not completed."""
    if record.is_paused:
        is_blocked = result is not None and result.state == "not_recovered"
        if not is_blocked:
            result = Outcome.STUCK
        if not is_blocked or cause is None or cause.code == CauseCode.RUN_ENDED:
            cause = record.update_failure
    elif not (record.is_rolled_back and cause is record.cause):
        return result, cause
    assert cause is not None
    text = message(
        "cause.update_ended",
        cause=cause.message,
        releases=_count_running_releases(swarm, record),
        may_roll_back=record.update_state == "paused",
    )
    return result, cause.model_copy(update={"message": text})


def _count_running_releases(swarm: SwarmCluster, record: FailoverRecord) -> list[tuple[str, int]]:
    """Return each image that the service runs, with its tasks, unless a later command decides."""
    if record is not _find_last_command(swarm, record.target):
        return []
    tasks = swarm.store.services[record.target].running_tasks
    return sorted(Counter(task.spec.image.name for task in tasks).items())


def _find_last_command(swarm: SwarmCluster, service: str) -> FailoverRecord | None:
    commands = (x for x in reversed(swarm.failovers.records) if x.target == service)
    return next((x for x in commands if x.verb in ("update", "rollback", "scale")), None)


def audit_update_outcomes(swarm: SwarmCluster, outcomes: Sequence[RecoveryOutcome]) -> None:
    """Raise `InternalError` if a completed update contradicts the state that the run has."""
    for record, outcome in zip(swarm.failovers.records, outcomes, strict=True):
        is_completed = outcome.result is Outcome.RECOVERS and record.update_state is not None
        if not is_completed or record is not _find_last_command(swarm, record.target):
            continue
        if problems := list(_iter_contradictions(swarm, record)):
            raise InternalError(f"{record.label} counts as completed, but {'; '.join(problems)}")


def _iter_contradictions(swarm: SwarmCluster, record: FailoverRecord) -> Iterator[str]:
    service = swarm.store.services[record.target]
    state = service.update_state or ""
    if state.endswith("paused") or (record.verb == "update" and state.startswith("rollback")):
        yield f"its update state is {state}"
    endings = (*_UNFINISHED_ENTRIES, *_COMPLETED_ENTRIES)
    entries = (x["what"] for x in reversed(swarm.timeline) if x["who"] == service.name)
    last = next((each for each in entries if each in endings), None)
    if state.endswith("completed") and last not in _COMPLETED_ENTRIES:
        yield f"the timeline says {last}"
    running = service.running_tasks
    is_last_event = record is swarm.failovers.records[-1]
    if is_last_event and len(running) >= service.replicas > 0 and running <= {*record.ended_tasks}:
        yield "only the tasks that it had to replace are running"
