"""Whose an address is by which a node still knows a task, after it was given to another one (`What.HOLDER`): the ways to it are
looked for anew.

What answers with RST, or not at all, in a task's place is a server's row that never listens.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.simulation.dataplane.command_registry import handles
from netsim.simulation.dataplane.commands import Change, Holder, What
from netsim.simulation.dataplane.handlers.route_cache import ASK

if TYPE_CHECKING:
    from netsim.simulation.dataplane.engine import DataPlane


@handles(What.HOLDER)
def _holder(plane: DataPlane, change: Change) -> None:
    memory, nodes = plane.memory, plane.told_now(change)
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
            for via, where in enumerate(reach.entry_nodes or (client.node,)):
                if where in nodes:
                    memory.note_ways(row, via, reach.candidates.index(change.subject), ASK)
