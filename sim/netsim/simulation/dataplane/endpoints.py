"""Containers that join and leave networks at run time: whose names, packets and connections that means.

A container that leaves has no address there from that moment on: what is open over it hears nothing more, SYNs are
not answered, and its own resolver knows no names of that network. Each node's engine forgets its name when it hears of
it (`What.NAME_REMOVE`). What was open stays dead when it comes back, since it comes back with another address.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from netsim.network.path.dns import is_resolved_by_name
from netsim.network.path.reachability import uses_node_address
from netsim.simulation.dataplane.command_registry import handles
from netsim.simulation.dataplane.commands import Change, What
from netsim.simulation.dataplane.handlers.changes import silence_cut
from netsim.simulation.dataplane.handlers.opcodes import Cut
from netsim.simulation.dataplane.setup.client import Client

if TYPE_CHECKING:
    from netsim.simulation.dataplane.engine import DataPlane

#: Rows of nodes: what a client on the node misses without them.
ROWS = {
    What.NAME_ADD: Cut.NAME,
    What.NAME_REMOVE: Cut.NAME,
    What.FORWARD_ADD: Cut.FORWARD,
    What.FORWARD_REMOVE: Cut.FORWARD,
}
GOING = (What.NAME_REMOVE, What.FORWARD_REMOVE)


def _row(plane: DataPlane, client: Client, network: str) -> Any:
    """A client's row for one of its networks."""
    return plane.memory.run.clients[plane.memory.builder.network_rows[client, network]]


def _over(plane: DataPlane, change: Change) -> Iterator[tuple[Client, Any, int]]:
    """Clients whose connections may go over a container's endpoint, their rows for that network, and what they miss without it. Raises
    ``ValueError`` for a task of a service, whose networks are those of its service."""
    if plane.world.model.tasks[change.subject].service is not None:
        raise ValueError(
            f"{change.subject} is a task of a service: only containers join and leave networks"
        )
    for client in plane.world.clients:
        own, theirs = (
            client.source == change.subject,
            client.ask.target.partition(":")[0] == change.subject,
        )
        for network in client.networks if own or theirs else ():
            if not change.network or network == change.network:
                yield (
                    client,
                    _row(plane, client, network),
                    Cut.OWN if own else _theirs(client, network),
                )


def _theirs(client: Client, network: str) -> int:
    """What a client misses when its target's endpoint is gone. Of a port that is published on the node the node is there."""
    return Cut.PORT if uses_node_address(client.world.model, client.reach(network)) else Cut.TARGET


@handles(What.ATTACH, What.DETACH)
def _endpoint(plane: DataPlane, change: Change) -> None:
    """An endpoint comes or goes."""
    for _, row, missed in _over(plane, change):
        row.cut = row.cut | missed if change.what == What.DETACH else row.cut & ~missed
    if change.what == What.DETACH:
        plane.memory.call(silence_cut)


@handles(What.MOVED)
def _moved(plane: DataPlane, change: Change) -> None:
    """New connections go by another network; who looks up the target's name learns that with the next answer."""
    builder, new = plane.memory.builder, change.network
    for client in plane.world.clients:
        if client.source != change.subject or client.ask.target not in change.groups[0]:
            continue
        row = _row(plane, client, client.networks[0])
        _, old = builder.client_list[row.answer]
        port = Cut.PORT if _theirs(client, old) == Cut.PORT else 0
        _row(plane, client, old).cut |= port
        if new:
            _row(plane, client, new).cut &= ~port
            row.answer = builder.network_rows[client, new]
            if not is_resolved_by_name(client.reach(new)):
                row.by = row.answer
    plane.memory.call(silence_cut)


@handles(*ROWS)
def _known(plane: DataPlane, change: Change) -> None:
    """A container's name, or the way to its address, comes or goes on the nodes: for some clients now, other nodes hear of it later."""
    told, missed = plane.told_now(change), ROWS[change.what]
    for client, row, end in _over(plane, change):
        if end != Cut.OWN and client.node in told:
            row.cut = row.cut | missed if change.what in GOING else row.cut & ~missed
