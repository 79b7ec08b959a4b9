"""Handles stale addresses: a node still lists a task's IP address, but the address has been reused.

If no task answers at the address, a placeholder server that never listens takes its place. It
either refuses connections or ignores them.
"""

from __future__ import annotations

from collections.abc import Container

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.sysctl import get_tcp_window_limits, load_default_kernel_settings
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, ReusedIpAddressOwner
from netsim.simulation.dataplane.control.command_registry import register_handler
from netsim.simulation.dataplane.control.state import DataPlaneState
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.handlers.devices.route_cache import CACHE_ENTRY_INVALIDATED


@register_handler(CommandKind.ADDRESS_REUSED)
def _apply_address_reuse(plane: DataPlaneState, command: DataPlaneCommand) -> None:
    """Record which container now answers at the IP address that an old task used to have.

    Cached routes to the old task are invalidated on the nodes where the change is in effect.
    """
    memory = plane.memory
    nodes = plane.get_command_target_nodes(command)
    builder = memory.builder
    kind = ReusedIpAddressOwner(command.value)
    holder_name = command.groups[0][0] if kind == ReusedIpAddressOwner.TASK else command.subject
    holders = builder.address_holders.setdefault((command.network, command.subject), {})
    holders |= dict.fromkeys(nodes, (holder_name, kind))
    if kind != ReusedIpAddressOwner.TASK and kind not in builder.placeholder_server_ids:
        _, receive_window_bytes = get_tcp_window_limits(load_default_kernel_settings())
        builder.placeholder_server_ids[kind] = builder.servers.add(
            quota_id=NULL_ROW_INDEX,
            newest_worker_id=NULL_ROW_INDEX,
            first_idle_worker_id=NULL_ROW_INDEX,
            waiting_attempts=NULL_ROW_INDEX,
            connection_and_dns_limits_id=NULL_ROW_INDEX,
            receive_window_bytes=receive_window_bytes,
            is_unreachable=kind == ReusedIpAddressOwner.UNUSED,
        )
        memory.copy_builder_changes_to_tables()
    for backends in plane.topology.backend_sets.find_sets_containing_task(command.subject):
        for row in backends.reach_ids:
            invalidate_cached_routes(memory, row, (command.network, command.subject), nodes)


def invalidate_cached_routes(
    memory: DataPlaneMemory, reach_id: int, address: tuple[str, str], nodes: Container[str]
) -> None:
    """Discard a caller's cached packet routes to an IP address that a new container has reused.

    The caller's next connection then looks up which container has the address now.

    Args:
        memory: The state of the data plane.
        reach_id: The caller's row in `RunState.reaches`.
        address: The name of the Docker network and of the task that first had the address.
        nodes: Only connections that start at or enter through these nodes are affected.
    """
    client, network = memory.builder.client_and_network_by_reach[reach_id]
    reach = client.get_reachability(network)
    number = client.get_backends(network).numbers.get(address[1])
    if reach.network == address[0] and number is not None:
        for ingress_node_index, node in enumerate(reach.entry_nodes or (client.node,)):
            if node in nodes:
                memory.cache_routes(reach_id, ingress_node_index, number, CACHE_ENTRY_INVALIDATED)
