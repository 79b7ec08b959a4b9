"""What had become of each fault and operation as a run ended, and what stood in the way."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from netsim.core.cause import Cause
from netsim.core.time_units import PS_PER_S
from netsim.results.records.run_record import RecoveryOutcome
from netsim.simulation.controlplane.failover_timeline import Mark
from netsim.simulation.controlplane.managers.store import ServiceRow, State

if TYPE_CHECKING:
    from netsim.simulation.controlplane.swarm import Swarm

#: Causes that stay until something else happens in the scenario; what fails otherwise is tried again.
STANDING = ("no_majority", "no_suitable_node", "no_room", "no_address", "port_taken")
MAX_NAMED = 2


def outcomes(swarm: Swarm) -> list[RecoveryOutcome]:
    """One for each mark of the failover clock, as things stand now."""
    still = _still(swarm)
    return [_outcome(swarm, mark, still) for mark in swarm.clock.marks]


def _outcome(swarm: Swarm, mark: Mark, still: bool) -> RecoveryOutcome:
    lacking = [
        name
        for name in mark.counts
        if "replaced_s" not in mark.times_s and _lacks(swarm, mark, name)
    ]
    missed = {*_missed(swarm, mark), *(["replaced_s"] if lacking else [])}
    state, cause = _state(swarm, mark, lacking, "leader_elected_s" in missed)
    if state != "recovered" and "recovered_s" not in mark.times_s:
        missed.add("recovered_s")
    stands = still and cause is not None and cause.code in STANDING
    return RecoveryOutcome(state, cause, frozenset(missed), stands)


def _state(
    swarm: Swarm, mark: Mark, lacking: Sequence[str], leaderless: bool
) -> tuple[str | None, Cause | None]:
    """The state of an `Outcome` and its cause. ``lacking``: services that are not complete."""
    cause = mark.cause if mark.refused else _why(swarm, mark, lacking)
    if mark.refused or cause is not None:
        return "not_recovered", cause
    lost = swarm.obstacles.no_majority()
    if lacking or (leaderless and lost is None):
        what = (
            f"{_names(lacking)} {_were(lacking)} not complete yet"
            if lacking
            else "there was no leader yet"
        )
        ago = f"the run ended {(swarm.env.now - mark.at) / PS_PER_S:.3g} s after {mark.text}"
        return None, Cause("run_ended", lacking[0] if lacking else swarm.voters, f"{what}: {ago}")
    if lost is not None and _ended_majority(swarm, mark):
        return "degraded", lost.of("nothing is replaced or changed any more")
    if mark.cause is not None:
        return "degraded", mark.cause
    again = _killed_again(swarm, mark)
    if again is not None:
        return "degraded", again
    out = [node for node in sorted(mark.struck) if node in swarm.power.kept_out]
    if out:
        return "degraded", _kept_out(swarm, out)
    if mark.lasts and (mark.text.startswith("link ") or not (mark.struck or mark.counts)):
        where = mark.text.split()[1:2] or ["registry"]
        return "degraded", Cause(
            "fault_lasts", where[0], f"{mark.text}: it lasts to the end of the run"
        )
    return "recovered", _cut_short(swarm, mark)


def _why(swarm: Swarm, mark: Mark, lacking: Sequence[str]) -> Cause | None:
    """The cause that keeps most services from being complete, with the others behind it; None if none is known."""
    by_cause: dict[tuple[str, str], list[tuple[str, Cause]]] = {}
    for name in lacking:
        cause = swarm.obstacles.of(name, mark.at, mark.made)
        if cause is not None:
            by_cause.setdefault((cause.code, cause.text), []).append((name, cause))
    if not by_cause:
        return None
    groups = sorted(by_cause.values(), key=len, reverse=True)
    told = [
        same[0][1].of(_never(swarm, mark, [name for name, _ in same], same[0][1].code))
        for same in groups[:MAX_NAMED]
    ]
    return Cause(told[0].code, told[0].where, "; ".join(cause.text for cause in told))


def _never(swarm: Swarm, mark: Mark, names: Sequence[str], code: str) -> str:
    """What does not happen."""
    if code == "no_address":
        count = sum(task.service in names for task in swarm.allocator.waiting)
        if len(names) == 1 and swarm.services[names[0]].replicas == 1:
            return f"{names[0]} has no address"
        if count:
            return f"{count:,} task{'' if count == 1 else 's'} of {_names(names)} {'has' if count == 1 else 'have'} no address"
    verb = mark.text.partition(" ")[0]
    if verb in ("update", "rollback"):
        return f"the {verb} of {_names(names)} never ends"
    if verb == "scale":
        return f"{_names(names)} never has its {swarm.services[names[0]].replicas:,} tasks"
    return _never_replaced(swarm, names)


def _never_replaced(swarm: Swarm, names: Sequence[str]) -> str:
    """Services that are gone, if there are any, else how many tasks the others lack."""
    left = {name: sum(1 for _ in _serving(swarm, swarm.services[name])) for name in names}
    gone = [name for name in names if not left[name]]
    if gone:
        return f"{_names(gone)} {_were(gone)} never replaced"
    wanted = sum(max(swarm.services[name].replicas, left[name] + 1) for name in names)
    lost = wanted - sum(left.values())
    return f"{lost:,} of {wanted:,} tasks of {_names(names)} {'was' if lost == 1 else 'were'} never replaced"


def _lacks(swarm: Swarm, mark: Mark, name: str) -> bool:
    """Whether a service has fewer tasks than wanted. After a fault of nodes those count that serve, wherever they are: a node may
    have come back before anybody missed it, and then what is lacking belongs to what came later."""
    service = swarm.services[name]
    later = any(other.at > mark.at and name in other.counts for other in swarm.clock.marks)
    if (
        later
        and mark.struck
        and "node_down_s" not in mark.times_s
        and not _away(swarm, mark.struck)
    ):
        return False
    if not mark.struck:
        return not swarm.clock.complete(mark, name)
    serving = list(_serving(swarm, service))
    if service.spec.is_job:
        return not swarm.jobs.over(service) and len(serving) < swarm.jobs.wanted(service)
    if service.spec.is_global:
        present = swarm.underlay.present(swarm.obstacles.centre)
        return any(present[node] and node not in serving for node in swarm.wanted_nodes(service))
    return len(serving) < service.replicas


def _serving(swarm: Swarm, service: ServiceRow) -> Iterator[int]:
    """The nodes of tasks that run, are healthy and can be reached."""
    present = swarm.underlay.present(swarm.obstacles.centre)
    for task in service.tasks:
        container = swarm.agents.container(task)
        if (
            container is None
            or task.node is None
            or task.started is None
            or task.desired != State.RUNNING
        ):
            continue
        if container.alive and not container.unhealthy and present[task.node]:
            yield task.node


def _missed(swarm: Swarm, mark: Mark) -> Iterator[str]:
    """Numbers of the failover clock that should have come, those of replacements apart."""
    due = {
        "exit_detected_s": bool(mark.tasks) and not mark.struck,
        "node_down_s": _away(swarm, mark.struck),
        "gossip_removed_s": _away(swarm, mark.struck - swarm.apart),
        "leader_elected_s": mark.led and swarm.raft.acting is None,
    }
    yield from (number for number, wanted in due.items() if wanted and number not in mark.times_s)


def _away(swarm: Swarm, nodes: frozenset[int]) -> bool:
    """Whether some of these nodes cannot be reached now."""
    present = swarm.underlay.present(swarm.obstacles.centre)
    return any(not present[node] for node in nodes)


def _ended_majority(swarm: Swarm, mark: Mark) -> bool:
    """Whether the managers have had no majority since this event."""
    lost = swarm.obstacles.majority_lost
    return lost is not None and mark is [m for m in swarm.clock.marks if m.at <= lost][-1]


def _kept_out(swarm: Swarm, nodes: Sequence[int]) -> Cause:
    """Of nodes that run again and are not in the swarm: which, and why the first one is not."""
    names, why = [swarm.underlay.names[node] for node in nodes], swarm.power.kept_out[nodes[0]]
    return Cause(
        "kept_out", names[0], f"{_names(names)} {_were(names)} not let back into the swarm: {why}"
    )


def _killed_again(swarm: Swarm, mark: Mark) -> Cause | None:
    """Whether tasks that replaced others have been killed for their memory."""
    for name in mark.counts:
        ending = swarm.obstacles.endings.get(name)
        if ending is not None and ending.cause.code == "memory" and ending.number > mark.made:
            return ending.cause.of(f"tasks of {name} are killed again and again")
    return None


def _cut_short(swarm: Swarm, mark: Mark) -> Cause | None:
    """Processes that were killed in the middle of their work as tasks were replaced."""
    for name in mark.counts:
        at, cause = swarm.obstacles.killed.get(name, (-1, None))
        if cause is not None and at >= mark.at:
            return cause.of(f"{name} loses open requests")
    return None


def _still(swarm: Swarm) -> bool:
    """Whether nothing would happen any more if the run went on: no fault ends, no operation comes, nothing stops or ends."""
    scenario, now = swarm.scenario, swarm.env.now
    if any(
        f.random is not None or (f.for_ is not None and f.at + f.for_ + swarm.table.boot_ps > now)
        for f in scenario.faults
    ):
        return False
    if any(operation.at > now for operation in scenario.operations):
        return False
    for service in swarm.services.values():
        if service.spec.autoscale is not None or service.spec.image.job_duration is not None:
            return False
        if swarm.obstacles.leaves(service):
            return False
    return True


def _names(names: Sequence[str]) -> str:
    """``a``, ``a and b``, ``a, b and 3 more``."""
    if len(names) <= MAX_NAMED:
        return " and ".join(names)
    return f"{', '.join(names[:MAX_NAMED])} and {len(names) - MAX_NAMED:,} more"


def _were(names: Sequence[str]) -> str:
    return "was" if len(names) == 1 else "were"
