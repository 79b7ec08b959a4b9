"""Ports in mode host beside faults and operations: which tasks the entry in front of the swarm sends new connections to.

The entry has a list of nodes, those on which a task has the port when the clock starts, and opens connections to the port of a
node whatever runs there: a node whose task has ended refuses them, and a new task on the node takes them. Its health
check opens a connection to the port, too. So with a check it leaves out a node on which nothing listens, and finds the
nodes on which a task begins; without, its list stays as it is. What has an address of its own is asked there instead.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

import numpy as np

from netsim.network.model.entities import OUTSIDE, Model
from netsim.network.path.reachability import Reachability, resolve_target, uses_node_address
from netsim.scenario.schema.work import LOCALHOST
from netsim.simulation.controlplane.faults.lb_health_checks import Checked, Spans, verdicts
from netsim.simulation.dataplane.commands import NEVER_PS, Change, Holder, What
from netsim.simulation.dataplane.engine import DRAIN_PS

ENDS = (What.TASK_TERMS, What.TASK_GONE, What.SANDBOX_GONE)


@dataclass(slots=True)
class Place(Checked):
    """An address of the entry's list. ``tasks``: who has it, from when on, one after the other."""

    tasks: list[tuple[int, str]] = field(default_factory=list)

    def task(self, at: int) -> str | None:
        """Who has it, or had it last."""
        before = bisect_right(self.tasks, (at, "\U0010ffff")) - 1
        return self.tasks[before][1] if before >= 0 else None


def port_rows(
    model: Model,
    later: Collection[str],
    changes: Sequence[Change],
    away: Mapping[str, Spans],
    start_ps: int,
) -> Iterator[Change]:
    """Rows of the entry's lists, for what the control plane's ``changes`` do to tasks. ``later``: tasks that begin while the
    clock runs; ``away``: when the outside does not reach a node."""
    targets = {
        load.to: resolve_target(model, OUTSIDE, load.to)
        for load in model.scenario.load.values()
        if load.from_ == OUTSIDE
    }
    check, rtt_ps = model.scenario.outside.load_balancer.healthcheck, model.scenario.outside.rtt
    until_ps, told = model.scenario.duration + DRAIN_PS, set[str]()
    for target, reached in targets.items():
        party = target.partition(":")[0]
        if (
            reached.kind == "host"
            and reached.balancer is None
            and party in model.services
            and party not in told
        ):
            told.add(party)
            for place in places(model, reached, later, changes, away, start_ps):
                found_out = (
                    () if check is None else verdicts(place, check, rtt_ps, start_ps, until_ps)
                )
                yield from _rows(place, found_out, start_ps)


def places(
    model: Model,
    reached: Reachability,
    later: Collection[str],
    changes: Sequence[Change],
    away: Mapping[str, Spans],
    start_ps: int,
) -> list[Place]:
    """All addresses that a target has at some time, in the order of its tasks."""
    begins = dict.fromkeys(reached.candidates, start_ps) | {
        c.subject: c.at_ps for c in changes if c.what == What.TASK_LISTENS
    }
    ends: dict[str, int] = {}
    for change in changes:
        if change.what in ENDS:
            ends.setdefault(change.subject, change.at_ps)
    by_node = uses_node_address(model, reached)
    result: dict[str, Place] = {}
    for name in reached.candidates:
        node = model.tasks[name].node.name
        place = result.setdefault(node if by_node else name, Place())
        place.listed |= name not in later
        place.tasks.append((begins[name], name))
        place.tasks.sort()
        place.listens.append((begins[name], ends.get(name, NEVER_PS)))
        place.away = away.get(node, [])
    return list(result.values())


def _rows(place: Place, checks: Iterable[tuple[int, bool]], start_ps: int) -> Iterator[Change]:
    """Who of a place's tasks is in the list, as what the checks say and its holder change."""
    states = [(start_ps, place.listed), *checks]
    now = place.tasks[0][1] if place.listed else None
    for _, name in place.tasks:
        if name != now:
            yield Change(What.PORT_REMOVE, name, start_ps)
    times = [at for at, _ in states]
    for at in sorted({*times, *(at for at, _ in place.tasks)}):
        there = states[bisect_right(times, at) - 1][1]
        new = place.task(at) if there else None
        if new != now:
            if now is not None:
                yield Change(What.PORT_REMOVE, now, at)
            if new is not None:
                yield Change(What.PORT_ADD, new, at, value=1)
            now = new


def local_rows(
    model: Model, later: Collection[str], changes: Sequence[Change], start_ps: int
) -> Iterator[Change]:
    """Of ports in mode host that a node asks at its own 127.0.0.1: the userland proxy of the port belongs to the task that has it,
    and goes with it. So a new task on the node answers in its place, and between the two the kernel refuses."""
    asking = {
        (load.from_, load.to)
        for load in model.scenario.load.values()
        if load.from_ in model.nodes and load.to.partition(":")[0] == LOCALHOST
    }
    for node, target in sorted(asking):
        reached = resolve_target(model, node, target)
        if reached.kind != "proxy":
            continue
        (place,) = places(model, reached, later, changes, {}, start_ps)
        for at, name in place.tasks:
            told = np.full(len(model.nodes), NEVER_PS, np.int64)
            told[model.nodes[node].index] = at
            yield Change(
                What.HOLDER,
                reached.candidates[0],
                value=Holder.TASK,
                times_ps=told,
                network=reached.network,
                groups=((name,),),
            )
