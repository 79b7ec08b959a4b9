"""Whose an address is by which a node still knows a task, after it was given to another one (`What.HOLDER`): the ways to it are
looked for anew.

What answers with RST, or not at all, in a task's place is a server's row that never listens.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from netsim.dataplane.border import HANDLERS, NEVER_PS, Change, Holder, What
from netsim.dataplane.handlers.route_cache import ASK

if TYPE_CHECKING:
    from netsim.dataplane.plane import DataPlane


def due(plane: DataPlane, change: Change) -> list[str]:
    """The nodes to which a change is told now; the others are told later."""
    nodes = plane.world.model.nodes.values()
    if change.times_ps is None:
        return [node.name for node in nodes]
    later = (change.times_ps > plane.now_ps) & (change.times_ps < NEVER_PS)
    for at in np.unique(change.times_ps[later]).tolist():
        only = np.where(change.times_ps == at, at, NEVER_PS)
        plane.remember(replace(change, at_ps=at, times_ps=only))
    return [node.name for node in nodes if change.times_ps[node.index] <= plane.now_ps]


@HANDLERS.takes(What.HOLDER)
def _holder(plane: DataPlane, change: Change) -> None:
    memory, nodes = plane.memory, due(plane, change)
    builder, kind = memory.builder, Holder(change.value)
    who = change.groups[0][0] if kind == Holder.TASK else change.subject
    builder.holders |= {(node, change.network, change.subject): (who, kind) for node in nodes}
    if kind != Holder.TASK and kind not in builder.elsewhere:
        builder.elsewhere[kind] = builder.servers.add(
            newest=-1, free=-1, queued=-1, silent=kind == Holder.NOBODY
        )
        memory.add_rows()
    for row, (client, by) in enumerate(builder.client_list):
        reach = client.reach(by)
        if reach.network == change.network and change.subject in reach.candidates:
            for via, where in enumerate(reach.vias or (client.node,)):
                if where in nodes:
                    memory.note_ways(row, via, reach.candidates.index(change.subject), ASK)
