"""The load balancer in front of the swarm, which chooses the node at which a connection enters."""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack.layout import conntrack_state_at
from netsim.network.linux.conntrack.names import (
    count_dns_records,
    find_backend_of_nth_dns_record,
    is_destination_available,
)
from netsim.simulation.dataplane.handlers.engine.opcodes import ExternalLbPolicy
from netsim.simulation.dataplane.randomness.random_streams import uniform
from netsim.simulation.dataplane.tables import RunState
from netsim.simulation.dataplane.tables.ids import ConnectionId
from netsim.simulation.dataplane.tables.reaches import Reach


def choose_ingress_node(
    run: RunState,
    nodes_offset: int,
    count: int,
    machine_index: int,
    dns_address_list_id: int = NULL_ROW_INDEX,
) -> int:
    """Return the index of the node that the external load balancer would choose.

    The caller increments `RunState.external_lb.connection_count` if it uses the choice.

    Args:
        run: The data plane's memory.
        nodes_offset: The start of the list of nodes in `run.int_lists`.
        count: The length of that list.
        machine_index: The external machine that connects, for source hashing.
        dns_address_list_id: The list of nodes that currently serve a host-mode port, or
        `NULL_ROW_INDEX`.

    Returns:
        An index into the list, or `NULL_ROW_INDEX` if no node is in rotation.
    """
    if (
        dns_address_list_id == NULL_ROW_INDEX
        and run.external_lb.nodes_out_of_lb_rotation_count == 0
    ):
        return pick_node_index_by_lb_policy(run, count, machine_index)
    tables = conntrack_state_at(run.conntrack_tables_address)
    available_count = 0
    listed_count = (
        count
        if dns_address_list_id == NULL_ROW_INDEX
        else count_dns_records(tables, dns_address_list_id, run.now_ps)
    )
    for i in range(listed_count):
        available_count += is_node_in_external_lb_rotation(
            run,
            nodes_offset,
            i
            if dns_address_list_id == NULL_ROW_INDEX
            else find_backend_of_nth_dns_record(tables, dns_address_list_id, i),
            is_host_port=dns_address_list_id != NULL_ROW_INDEX,
        )
    remaining = (
        pick_node_index_by_lb_policy(run, available_count, machine_index) if available_count else 0
    )
    for i in range(listed_count):
        index = (
            i
            if dns_address_list_id == NULL_ROW_INDEX
            else find_backend_of_nth_dns_record(tables, dns_address_list_id, i)
        )
        remaining -= is_node_in_external_lb_rotation(
            run, nodes_offset, index, is_host_port=dns_address_list_id != NULL_ROW_INDEX
        )
        if remaining < 0:
            return index
    return NULL_ROW_INDEX


def is_node_in_external_lb_rotation(
    run: RunState, nodes_offset: int, index: int, *, is_host_port: bool = False
) -> bool:
    """Return whether the external load balancer currently sends new connections to a node.

    The node is item `index` of the node list that starts at `nodes_offset` in `run.int_lists`.
    """
    state = run.nodes[run.int_lists[nodes_offset + index]].is_out_of_external_lb_rotation
    return state != 1 if is_host_port else state == 0


def is_host_port_of_external_lb(reach: Reach) -> bool:
    """Return whether external clients connect to a host-mode port, so that a backend is a node."""
    return reach.uses_host_port != 0 and reach.ephemeral_port_range_key < 0


def pick_node_index_by_lb_policy(run: RunState, count: int, machine_index: int) -> int:
    """Pick one of `count` nodes with the external load balancer's algorithm, and return its index.

    `machine_index` identifies the connecting machine. Only source hashing uses it.
    """
    if run.external_lb.policy == ExternalLbPolicy.ROUND_ROBIN:
        return run.external_lb.connection_count % count
    if run.external_lb.policy == ExternalLbPolicy.FIRST:
        return 0
    index = (
        run.external_lb.connection_count + 1
        if run.external_lb.policy == ExternalLbPolicy.RANDOM
        else (1 << 40) + machine_index
    )
    return int(uniform(run.external_lb.random_key, index) * count)


def has_removed_flow_target(run: RunState, conn_id: ConnectionId) -> bool:
    """Return whether the external load balancer has stopped using a flow's node or host port."""
    conn = run.connections[conn_id]
    reach = run.reaches[conn.reach_id]
    if reach.ephemeral_port_range_key >= 0:
        return False
    if reach.ingress_node_count > 0:
        return not is_node_in_external_lb_rotation(
            run, reach.ingress_node_list_offset, conn.ingress_node_index
        )
    if not reach.uses_host_port:
        return False
    if reach.dns_address_list_id != NULL_ROW_INDEX and not is_destination_available(
        conntrack_state_at(run.conntrack_tables_address),
        reach.dns_address_list_id,
        conn.backend_index,
        run.now_ps,
    ):
        return True
    return not is_node_in_external_lb_rotation(
        run, reach.ingress_node_list_offset, conn.backend_index
    )
