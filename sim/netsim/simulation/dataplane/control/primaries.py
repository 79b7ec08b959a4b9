"""Directs the clients of a replica set to its primary.

A client keeps one connection pool to the set. Its new connections go to the current primary's own
address, and its `connection.on_promotion` decides what happens to the ones that are open.
"""

from __future__ import annotations

from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.control.command_registry import register_handler
from netsim.simulation.dataplane.control.endpoints import copy_new_clients_to_tables
from netsim.simulation.dataplane.control.state import DataPlaneState
from netsim.simulation.dataplane.handlers import changes
from netsim.simulation.dataplane.handlers.application.clients.dns import use_next_reach
from netsim.simulation.dataplane.handlers.engine.opcodes import ServerSocketState
from netsim.simulation.dataplane.setup.client import SimulatedClient


@register_handler(CommandKind.PRIMARY_CHANGED)
def _change_primary(plane: DataPlaneState, command: DataPlaneCommand) -> None:
    """Apply the promotion or demotion of the primary task of a replica set, such as a database.

    New connections go to the new primary, or are refused while there is none. The old primary
    resets its connections. Clients with `on_promotion: close` switch only at the announcement.
    """
    memory = plane.memory
    topology = plane.topology
    name = command.groups[0][0]
    primary = command.subject if command.value else None
    previous, topology.primaries[name] = topology.primaries[name], primary
    if previous not in (None, primary):  # A demoted primary closes its connections.
        memory.break_connections(memory.builder.server_ids[previous], ServerSocketState.RESET)
    for client in topology.clients_by_replica_set.get(name, ()):
        if primary is None or client.spec.connection.on_promotion != "close":
            _point_client_at_primary(plane, client, primary)


@register_handler(CommandKind.PRIMARY_ANNOUNCED)
def _announce_primary(plane: DataPlaneState, command: DataPlaneCommand) -> None:
    """Announce a replica set's current primary task, so that all its clients now connect to it."""
    for client in plane.topology.clients_by_replica_set.get(command.subject, ()):
        _point_client_at_primary(plane, client, plane.topology.primaries[command.subject])


def _point_client_at_primary(
    plane: DataPlaneState, client: SimulatedClient, primary: str | None
) -> None:
    """Send a client's new connections to the task `primary`, or refuse them if it is None.

    The client's `on_promotion` setting decides whether its connections to the old primary close.
    """
    if client.primary == primary:
        return
    memory = plane.memory
    client.primary = primary
    pool_id = memory.builder.client_ids[client]
    old_id = memory.run.clients[pool_id].resolver.next_reach_id
    if primary is None:
        memory.run.reaches[old_id].backend_count = 0
        return
    new_id = memory.builder.add_alternative_target(
        client, client.get_replica_set_member_target(primary)
    )
    copy_new_clients_to_tables(plane)
    pool = memory.run.clients[pool_id]
    pool.resolver.next_reach_id = new_id
    use_next_reach(memory.run, pool)
    if (policy := client.spec.connection.on_promotion) != "keep":
        memory.call_handler_until_done(
            changes.close_connections_to_old_primary, old_id, int(policy == "close")
        )
