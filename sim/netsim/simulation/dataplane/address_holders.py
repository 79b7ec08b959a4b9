"""Handles stale addresses: a node still lists a task's IP address, but the address has been reused.

If no task answers at the address, a placeholder server that never listens takes its place. It
either refuses connections or ignores them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.simulation.dataplane.command_registry import register_handler
from netsim.simulation.dataplane.commands import AddressHolder, CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.handlers.route_cache import CACHE_ENTRY_INVALIDATED

if TYPE_CHECKING:
    from netsim.simulation.dataplane.engine import DataPlane


@register_handler(CommandKind.ADDRESS_REUSED)
def _apply_address_reuse(plane: DataPlane, command: DataPlaneCommand) -> None:
    """Record which container now answers at the IP address that an old task used to have.

    Cached routes to the old task are invalidated on the nodes where the change is in effect.
    """
    memory, nodes = plane.memory, plane.find_nodes_aware_of_command(command)
    builder, kind = memory.builder, AddressHolder(command.value)
    holder_name = command.groups[0][0] if kind == AddressHolder.TASK else command.subject
    builder.address_holders |= {
        (node, command.network, command.subject): (holder_name, kind) for node in nodes
    }
    if kind != AddressHolder.TASK and kind not in builder.placeholder_server_ids:
        builder.placeholder_server_ids[kind] = builder.servers.add(
            newest_worker_id=NULL_ROW_INDEX,
            first_idle_worker_id=NULL_ROW_INDEX,
            waiting_attempts=NULL_ROW_INDEX,
            task_limits_id=NULL_ROW_INDEX,
            is_unreachable=kind == AddressHolder.UNUSED,
        )
        memory.sync_from_builder()
    for row, (client, network) in enumerate(builder.client_and_network_by_row):
        reach = client.get_reachability(network)
        if reach.network == command.network and command.subject in reach.candidates:
            for ingress_node_index, node_name in enumerate(reach.entry_nodes or (client.node,)):
                if node_name in nodes:
                    memory.cache_routes(
                        row,
                        ingress_node_index,
                        reach.candidates.index(command.subject),
                        CACHE_ENTRY_INVALIDATED,
                    )
