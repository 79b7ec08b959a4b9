"""Reuses or opens the connection for an attempt, and chooses its ingress node and routes."""

from netsim.core.jit.records import NULL_ROW_INDEX, init_row
from netsim.network.linux.conntrack import steps
from netsim.network.linux.conntrack.layout import conntrack_state_at, tracked_flow_at
from netsim.network.linux.conntrack.names import count_dns_records, find_backend_of_nth_dns_record
from netsim.network.traffic import TrafficKind
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.attempt import get_sending_client
from netsim.simulation.dataplane.handlers.connection_pool import close_pooled_connection
from netsim.simulation.dataplane.handlers.dns import (
    draw_lost_dns_queries,
    is_embedded_dns_down,
    pick_dns_address,
    start_dns_lookup,
)
from netsim.simulation.dataplane.handlers.failure_notes import (
    add_pool_holder,
    note_connection_drop,
)
from netsim.simulation.dataplane.handlers.latency_breakdown import (
    add_cpu_wait_to_latency,
    add_elapsed_time_to_latency,
)
from netsim.simulation.dataplane.handlers.next_address import find_next_address
from netsim.simulation.dataplane.handlers.opcodes import DisconnectFlag, ExternalLbPolicy
from netsim.simulation.dataplane.handlers.primitives import (
    allocate_row,
    call_unit,
    is_traffic_blocked,
    push_operation,
    release_connection,
    schedule_event,
)
from netsim.simulation.dataplane.handlers.registry import Event, event
from netsim.simulation.dataplane.handlers.requests import (
    cancel_timeout,
    end_attempt,
    fail_attempt_that_cannot_connect,
    start_timeout,
)
from netsim.simulation.dataplane.handlers.route_cache import (
    find_or_create_connection_routes,
    get_first_node,
    get_task_namespace_id,
    is_route_missing,
)
from netsim.simulation.dataplane.handlers.tcp_connection import close_gracefully
from netsim.simulation.dataplane.handlers.tcp_stream import init_socket
from netsim.simulation.dataplane.handlers.vip_outage import note_reply_through_vip
from netsim.simulation.dataplane.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.random_streams import uniform
from netsim.simulation.dataplane.tables import (
    DNS_MODE_NONE,
    NEVER,
    AttemptKind,
    ClientRow,
    RunState,
)
from netsim.simulation.dataplane.tables.clients import IPVS_MODE_ROUTING_MESH
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    ClientId,
    ConnectionId,
    ConnectionRoutesId,
    SlotId,
)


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


def has_mesh_closed(run: RunState, client: ClientRow, node_index: int, since_ps: int) -> bool:
    """Return whether a client's ingress node has closed its routing mesh since a time."""
    if not run.external_lb.has_any_mesh_closed or client.target.ipvs_mode != IPVS_MODE_ROUTING_MESH:
        return False
    node = run.nodes[get_first_node(run, client, node_index)]
    return node.mesh_reopened_at_ps > max(0, since_ps) and not node.is_down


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


@event()
def send_or_connect_on_pool_slot(run: RunState, attempt_id: AttemptId, slot_id: SlotId) -> None:
    """Send a request over the pooled connection assigned to it, or start to open a new one.

    `slot_id` is the request's place in the connection pool, which may hold no connection yet.
    """
    attempt, now_ps = run.attempts[attempt_id], run.now_ps
    client, slot = run.clients[attempt.client_id], run.pool_slots[slot_id]
    is_new_holder = attempt.slot_id == NULL_ROW_INDEX and not attempt.is_finished
    if is_new_holder and attempt.kind == AttemptKind.REQUEST:
        add_pool_holder(run, attempt)
    attempt.slot_id, slot.taken_at_ps = slot_id, now_ps
    add_elapsed_time_to_latency(run, attempt_id, LatencyComponent.QUEUE_CONNECTION)
    if (
        run.units.channels
        and client.connection_manager_id != NULL_ROW_INDEX
        and attempt.kind == AttemptKind.REQUEST
        and call_unit(run, Event.intercept_request(attempt_id))
    ):
        return
    conn_id = slot.connection_id
    if (
        conn_id != NULL_ROW_INDEX
        and client.pool.idle_timeout_ps >= 0
        and now_ps - run.connections[conn_id].last_used_ps > client.pool.idle_timeout_ps
    ):
        close_gracefully(run, conn_id)
    if conn_id != NULL_ROW_INDEX and run.connections[conn_id].is_closed:
        close_pooled_connection(run, slot)
    elif conn_id != NULL_ROW_INDEX:
        attempt.connection_id = conn_id
        conn = run.connections[conn_id]
        conn.attempt_id = attempt_id
        conn.reference_count += 1
        if try_forward_on_open_connection(run, attempt_id):
            push_operation(run, Event.use_connection(attempt_id))
        return
    attempt.is_connecting = 1
    if attempt.kind == AttemptKind.REQUEST and not client.pool.connection_pool_mode:
        # The number selects the external client. A user keeps its own, or else they take turns.
        request = run.requests[attempt.request_id]
        if request.workload_id != NULL_ROW_INDEX:
            is_user = request.user_index >= 0
            slot.number = 1 + (request.user_index if is_user else request.sequence_number)
    if attempt.kind != AttemptKind.REQUEST:
        if attempt.kind != AttemptKind.CONNECT:  # A channel has already chosen its address.
            pick_dns_address(run, attempt_id)  # Bulk flows and datagrams resolve at no cost.
        open_connection(run, attempt_id)
    elif client.resolver.dns_mode == DNS_MODE_NONE or now_ps < client.resolver.dns_valid_until_ps:
        open_connection(run, attempt_id)
    else:
        start_dns_lookup(run, attempt_id)


def try_forward_on_open_connection(run: RunState, attempt_id: AttemptId) -> bool:
    """Pass a request on an established connection through conntrack and IPVS.

    Return False if IPVS no longer forwards the connection. The client then receives an RST one
    round trip later.
    """
    attempt = run.attempts[attempt_id]
    conn = run.connections[attempt.connection_id]
    if has_mesh_closed(
        run, run.clients[conn.client_id], conn.ingress_node_index, conn.last_used_ps
    ):
        attempt.failure_reason = Reason.MESH_CLOSED
    elif steps.send_request_on_connection(
        conntrack_state_at(run.conntrack_tables_address), conn.flow_id, run.now_ps
    ):
        note_reply_through_vip(run, conn)
        return True
    note_connection_drop(run, conn, Reason.IPVS_EXPIRED)
    schedule_event(
        run,
        run.now_ps + max(1, conn.handshake_rtt_ps),
        SimultaneousEventPriority.TIMEOUT,
        derive_key(attempt.entity_key, RandomKeyPurpose.RESET, 0),
        Event.handle_connection_failure(attempt_id, RequestOutcome.RESET),
    )
    return False


@event()
def handle_dns_answer(run: RunState, attempt_id: AttemptId) -> None:
    """Connect to the address that DNS returned, or fail the attempt if there is none."""
    add_cpu_wait_to_latency(run, attempt_id)
    attempt, client = run.attempts[attempt_id], get_sending_client(run, attempt_id)
    if attempt.is_dns_query_forwarded:
        attempt.is_dns_query_forwarded = 0
        run.task_limits[
            run.servers[client.server_id].connection_and_dns_limits_id
        ].forwarded_dns_query_count -= 1
    if attempt.is_finished:
        return
    attempt.is_resolving = 0
    disconnect_flags = run.clients[
        client.resolver.client_row_id_after_next_dns_lookup
    ].target.disconnect_flags
    if (
        attempt.is_dns_query_refused
        or disconnect_flags & DisconnectFlag.DNS_BLOCKING_MASK
        or draw_lost_dns_queries(run, attempt_id) == run.settings.max_dns_attempts
    ):
        if disconnect_flags & DisconnectFlag.DNS_BLOCKING_MASK:
            attempt.failure_reason = Reason.DISCONNECTED
        end_attempt(run, attempt_id, RequestOutcome.DNS)
    elif is_embedded_dns_down(run, client):
        attempt.failure_reason = Reason.DAEMON_DEAD
        end_attempt(run, attempt_id, RequestOutcome.DNS)
    elif not pick_dns_address(run, attempt_id):
        attempt.failure_reason = Reason.NO_BACKEND
        end_attempt(run, attempt_id, RequestOutcome.DNS)
    else:
        open_connection(run, attempt_id)


def is_refused_by_node(run: RunState, client: ClientRow, ingress_node_index: int) -> bool:
    """Return whether the node that should forward a client's new connection refuses it instead.

    A load-balanced connection is refused if IPVS does not work on that node. Any other is refused
    if the port is not published on the host because its bridge network has no NAT.
    `ingress_node_index` selects the node from the client's ingress nodes, if it has any.
    """
    if not client.target.ipvs_mode:
        return client.target.disconnect_flags & DisconnectFlag.HOST_PORT_CLOSED != 0
    node_id = get_first_node(run, client, ingress_node_index)
    return is_traffic_blocked(run, node_id, node_id, TrafficKind.IPVS)


@event()
def try_next_address(run: RunState, attempt_id: AttemptId, outcome: int) -> None:
    """Close a connection whose handshake has failed with `outcome`, and open one elsewhere."""
    attempt, client = run.attempts[attempt_id], get_sending_client(run, attempt_id)
    conn, backend_index = run.connections[attempt.connection_id], find_next_address(run, attempt_id)
    push_operation(run, Event.connect_to_address(attempt_id, conn.client_id, backend_index))
    if not attempt.failed_address_count:
        attempt.first_backend_index = conn.backend_index
    attempt.failed_address_count += 1
    conn.attempt_id = NULL_ROW_INDEX
    close_pooled_connection(run, run.pool_slots[attempt.slot_id])
    release_connection(run, attempt.connection_id)
    attempt.connection_id, attempt.failure_reason = NULL_ROW_INDEX, Reason.NONE
    # With the old key, a lossy link would drop the new SYN too.
    attempt.entity_key = derive_key(attempt.entity_key, RandomKeyPurpose.ATTEMPT, 0)
    add_elapsed_time_to_latency(run, attempt_id, LatencyComponent.SYN_RETRY)
    if outcome == RequestOutcome.REFUSED and client.resolver.dns_cache_ps != NEVER:
        client.resolver.dns_valid_until_ps = -NEVER
    if attempt.has_deadline and client.resolver.next_address_ps == NEVER:
        cancel_timeout(run, client.retry.timeout_queue_id, attempt_id)
        start_timeout(run, client, attempt_id)


def open_connection(run: RunState, attempt_id: AttemptId) -> None:
    """Connect to the address that the client of an attempt has last looked up."""
    resolver = get_sending_client(run, attempt_id).resolver
    connect_to_address(
        run, attempt_id, resolver.client_row_id_for_current_network, resolver.resolved_backend_index
    )


@event()
def connect_to_address(
    run: RunState, attempt_id: AttemptId, network_row_id: ClientId, backend_index: int
) -> None:
    """Start to open a connection for a request, or fail it if no backend or port is left."""
    outcome = create_client_socket(run, attempt_id, network_row_id, backend_index)
    if is_route_missing(run):
        return
    if outcome != RequestOutcome.COMPLETED:
        fail_attempt_that_cannot_connect(run, attempt_id, outcome)
    elif run.attempts[attempt_id].kind != AttemptKind.DATAGRAM:
        push_operation(run, Event.start_syn_send_cpu_work(attempt_id, 0))


def create_client_socket(
    run: RunState, attempt_id: AttemptId, network_row_id: ClientId, backend_index: int
) -> int:
    """Give an attempt a connection with an ingress node and a port. Return a `RequestOutcome`.

    If `is_route_missing` afterward, nothing has changed.
    """
    attempt = run.attempts[attempt_id]
    client, slot = run.clients[attempt.client_id], run.pool_slots[attempt.slot_id]
    machine_index = (slot.number - 1) % client.socket.external_client_host_count
    network_row = run.clients[network_row_id]
    ingress_node_index = (
        choose_ingress_node(
            run,
            network_row.target.ingress_node_list_offset,
            network_row.target.ingress_node_count,
            machine_index,
        )
        if network_row.target.ingress_node_count > 0
        else 0
    )
    connection_routes_id = NULL_ROW_INDEX
    if network_row.target.uses_host_port and network_row.target.backend_count > 0:
        backend_index = choose_ingress_node(
            run,
            network_row.target.ingress_node_list_offset,
            network_row.target.backend_count,
            machine_index,
            network_row.resolver.dns_address_list_id,
        )
    can_connect = (
        network_row.target.backend_count > 0 and ingress_node_index >= 0 and backend_index >= 0
    )
    if can_connect:
        connection_routes_id = find_or_create_connection_routes(
            run, network_row_id, ingress_node_index, backend_index
        )
        if connection_routes_id == NULL_ROW_INDEX:
            return RequestOutcome.NO_BACKEND
    client.socket.opened_connection_count += 1
    if network_row.target.ingress_node_count > 0 and ingress_node_index >= 0:
        run.external_lb.connection_count += 1
    if not can_connect:
        return RequestOutcome.NO_BACKEND
    if network_row.target.uses_host_port:
        run.external_lb.connection_count += 1
    if has_mesh_closed(run, network_row, ingress_node_index, run.now_ps):
        attempt.failure_reason = Reason.MESH_CLOSED
    if attempt.failure_reason == Reason.MESH_CLOSED or is_refused_by_node(
        run, network_row, ingress_node_index
    ):
        return RequestOutcome.REFUSED
    flow_id = allocate_source_port_and_flow(
        run, network_row, ingress_node_index, machine_index, connection_routes_id
    )
    if flow_id < 0:
        return RequestOutcome.PORTS_EXHAUSTED
    slot.connection_id = attempt.connection_id = create_connection(
        run, attempt_id, ingress_node_index, backend_index, connection_routes_id, flow_id
    )
    run.connections[attempt.connection_id].client_id = network_row_id
    # Each workload starts at another host, so that only chance makes two of them share a link.
    host_index = machine_index + (client.socket.flow_hash_random_seed & 0xFFFFFFFF)
    run.connections[slot.connection_id].external_host_index = host_index
    attempt.syn_sent_at_ps = run.now_ps
    return RequestOutcome.COMPLETED


def create_connection(
    run: RunState,
    attempt_id: AttemptId,
    ingress_node_index: int,
    backend_index: int,
    connection_routes_id: ConnectionRoutesId,
    flow_id: int,
) -> ConnectionId:
    """Create the state of a new connection for a request attempt, and return its ID.

    The two indexes are positions in the client's lists of ingress nodes and of backends. `flow_id`
    is the connection's record in the conntrack and IPVS tables.
    """
    client = get_sending_client(run, attempt_id)
    seed, number = client.socket.flow_hash_random_seed, client.socket.opened_connection_count
    conn_id = allocate_row(run, run.connections)
    conn = run.connections[conn_id]
    init_row(
        conn,
        entity_key=derive_key(seed, RandomKeyPurpose.RESET, number),
        ingress_node_index=ingress_node_index,
        backend_index=backend_index,
        connection_routes_id=connection_routes_id,
        flow_id=flow_id,
        flow_hash=run.connection_routes_table[connection_routes_id].esp_flow_hash
        or int(uniform(seed, number) * (1 << 31)),
        attempt_id=attempt_id,
        reference_count=2,  # The attempt and its pool slot each hold one.
        last_used_ps=run.now_ps,
        server_id=NULL_ROW_INDEX,
        congestion_algorithm=client.socket.congestion_algorithm,
        retransmit_at_ps=-NEVER,
        held_bucket_id=NULL_ROW_INDEX,
    )
    if run.units.call_limits:
        conn.client_number = call_unit(run, Event.get_client_number(attempt_id))
    busy_ports = conntrack_state_at(run.conntrack_tables_address).busy_ports_in_last_port_search
    if busy_ports > 0 and client.node_id != NULL_ROW_INDEX:
        conn.port_search_cpu_ps = busy_ports * run.nodes[client.node_id].cpu_per_used_port_tried_ps
    init_socket(conn.client_socket)
    init_socket(conn.server_socket)
    return conn_id


def reselect_ingress_node(
    run: RunState, attempt_id: AttemptId, conn_id: ConnectionId, client: ClientRow
) -> None:
    """Send a retransmitted SYN to another ingress node if the first one is no longer used."""
    conn, ingress_node_count = run.connections[conn_id], client.target.ingress_node_count
    if ingress_node_count == 0 or is_node_in_external_lb_rotation(
        run, client.target.ingress_node_list_offset, conn.ingress_node_index
    ):
        return
    machine_index = (
        run.pool_slots[run.attempts[attempt_id].slot_id].number - 1
    ) % client.socket.external_client_host_count
    ingress_node_index = choose_ingress_node(
        run, client.target.ingress_node_list_offset, ingress_node_count, machine_index
    )
    if ingress_node_index < 0:
        return
    connection_routes_id = find_or_create_connection_routes(
        run, conn.client_id, ingress_node_index, client.resolver.resolved_backend_index
    )
    if connection_routes_id == NULL_ROW_INDEX:
        return
    run.external_lb.connection_count += 1
    steps.end_connection(
        conntrack_state_at(run.conntrack_tables_address), conn.flow_id, run.now_ps, 0
    )
    conn.connection_routes_id = connection_routes_id
    conn.ingress_node_index = ingress_node_index
    conn.last_conntrack_verdict = 0
    conn.flow_id = allocate_source_port_and_flow(
        run, client, ingress_node_index, machine_index, connection_routes_id
    )


def allocate_source_port_and_flow(
    run: RunState,
    client: ClientRow,
    ingress_node_index: int,
    machine_index: int,
    connection_routes_id: ConnectionRoutesId,
) -> int:
    """Reserve an ephemeral source port for a new connection.

    `ingress_node_index` says through which of the caller's ingress nodes it connects,
    `machine_index` which external machine it comes from, and `connection_routes_id` which packet
    routes lead to its destination.

    Returns:
        The ID of the connection's record in the conntrack and IPVS tables, or
        `RESULT_NO_EPHEMERAL_PORT` if all ports are in use.
    """
    owner_key = client.socket.ephemeral_port_range_key
    balancer_id = NULL_ROW_INDEX
    destination_hash = run.connection_routes_table[connection_routes_id].destination_hash
    source_address = client.socket.source_address
    if owner_key < 0:
        owner_key = machine_index
        source_address += machine_index
    if client.target.ipvs_mode:
        balancer_id = run.int_lists[client.target.ipvs_service_list_offset + ingress_node_index]
        destination_hash = run.int_lists[
            client.target.destination_hashes_offset + ingress_node_index
        ]
    tables = conntrack_state_at(run.conntrack_tables_address)
    flow_id = steps.begin_connection(
        tables,
        owner_key,
        destination_hash,
        source_address,
        balancer_id,
        client.socket.first_ephemeral_port,
        client.socket.ephemeral_port_count,
        run.now_ps,
    )
    if flow_id >= 0:
        namespace_id = get_task_namespace_id(run, client.server_id)
        tracked_flow_at(tables, flow_id).client_namespace_id = namespace_id
    return flow_id
