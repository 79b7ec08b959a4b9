# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""Which nodes have the rows of which tasks, and the loop in which they hear of new ones, compiled."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Ints
from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import view_ints_at
from netsim.simulation.controlplane.gossip.views import attached
from netsim.simulation.controlplane.reachability import Bools
from netsim.simulation.dataplane.commands import NEVER_PS


class TaskRows(NamedTuple):
    """By the tasks' numbers. ``lacks``: of each node, whether it is without the task's row, so that tasks which all know from the start take no memory; ``odd``: whether some node has heard of the latest row and does not have it,
    or has lost or got it in another way than by gossip."""

    lacks: Bools
    odd: Bools
    added: Ints  # whether the latest row says that new connections may go there
    node: Ints  # where the task runs
    # Addresses of numbers by node: when it hears of the latest row, when it has lost the row otherwise, and how many tasks of the service it has.
    times: Ints
    lost: Ints
    backends: Ints


def task_rows(tasks: int, nodes: int, old: TaskRows | None = None) -> TaskRows:
    """Room for so many tasks, with what there was."""
    made = TaskRows(
        np.zeros((tasks, nodes), np.bool_),
        np.zeros(tasks, np.bool_),
        *np.zeros((5, tasks), np.int64),
    )
    for new, before in zip(made, old or (), strict=False):
        written = np.flatnonzero(
            before.any(axis=1) if before.ndim > 1 else before
        )  # untouched zeros take no memory
        new[written] = before[written]
    return made


@entry_point
def learn(rows, gossip, numbers, nodes, first, now):
    """Nodes hear of rows: pairs from the ``first`` one on, up to one that is not simply a back end more for a node that has others of the service, and
    takes rows of their owner. Returns the place of that one."""
    for k in range(first, len(nodes)):
        number, node = numbers[k], nodes[k]
        if not 0 <= number < len(rows.odd) or not rows.added[number]:
            return k
        if not attached(gossip, node, rows.node[number]):
            return k
        backends = view_ints_at(rows.backends[number], 0)
        if backends[node] == 0:
            return k
        times = view_ints_at(rows.times[number], 0)
        times[node] = min(times[node], now)
        if rows.lacks[number, node]:
            rows.lacks[number, node] = False
            backends[node] += 1
    return len(nodes)


@entry_point
def forget(rows, numbers, observers, first, now):
    """Observers drop the rows of tasks, from the ``first`` one on, up to one that some of them have lost before. Returns its place."""
    for k in range(first, len(numbers)):
        number = numbers[k]
        lost, backends = view_ints_at(rows.lost[number], 0), view_ints_at(rows.backends[number], 0)
        for place in range(len(observers)):
            node = observers[place]
            if not rows.lacks[number, node] and (rows.lost[number] == 0 or lost[node] != NEVER_PS):
                return k
        for place in range(len(observers)):
            node = observers[place]
            if not rows.lacks[number, node]:
                rows.lacks[number, node] = True
                rows.odd[number] = True
                lost[node] = now
                backends[node] -= 1
    return len(numbers)
