"""UDP workloads: sockets send datagrams in turn, each socket with one thread.

A socket resolves the name once. If the external load balancer stops using its ingress node, the
socket starts a new flow through another node, as a proxy in front of a swarm would.
"""

from netsim.core.jit.records import NULL_ROW_INDEX, init_row
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.attempt import get_server_id
from netsim.simulation.dataplane.handlers.application.clients.connect import open_connection
from netsim.simulation.dataplane.handlers.application.clients.connection_pool import (
    close_pooled_connection,
    create_connection_pool_slot,
)
from netsim.simulation.dataplane.handlers.application.clients.dns import pick_dns_address
from netsim.simulation.dataplane.handlers.application.clients.requests import (
    create_bulk_or_datagram_attempt,
    end_attempt,
)
from netsim.simulation.dataplane.handlers.application.latency_breakdown import (
    add_cpu_wait_to_latency,
    add_elapsed_time_to_latency,
    compute_and_record_stage_costs_ps,
    merge_into_attempt_latency,
)
from netsim.simulation.dataplane.handlers.cpu.threads import start_cpu_work
from netsim.simulation.dataplane.handlers.devices.external_lb import has_removed_flow_target
from netsim.simulation.dataplane.handlers.devices.routing import is_route_missing
from netsim.simulation.dataplane.handlers.engine.opcodes import DisconnectFlag
from netsim.simulation.dataplane.handlers.engine.primitives import (
    append_queue_entry,
    pop_linked_queue_front,
    push_operation,
)
from netsim.simulation.dataplane.handlers.engine.registry import Event, Work, event
from netsim.simulation.dataplane.handlers.transport import udp
from netsim.simulation.dataplane.handlers.transport.tcp_handshake import get_connect_failure_outcome
from netsim.simulation.dataplane.randomness.keys import RandomKeyPurpose, derive_key
from netsim.simulation.dataplane.tables import (
    DNS_MODE_NONE,
    UNSET,
    AttemptKind,
    RunState,
    UdpSocket,
    has_exited,
)
from netsim.simulation.dataplane.tables.allocation import allocate_row
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    RequestId,
    RouteId,
    SkbId,
    ThreadId,
    WorkloadId,
)


def get_socket(run: RunState, attempt_id: AttemptId) -> UdpSocket:
    """Return the UDP socket that sends the datagram whose record has the ID `attempt_id`."""
    return run.udp_sockets[run.attempts[attempt_id].socket_id]


@event(unit="udp")
def create_datagram(run: RunState, workload_id: WorkloadId, index: int) -> RequestId:
    """Create a UDP workload's datagram number `index`, and queue it at its socket.

    Return its request ID, or `NULL_ROW_INDEX` if the sender is not running.
    """
    workload = run.workloads[workload_id]
    socket_id = run.int_lists[workload.socket_list_offset + index % workload.flow_count]
    socket = run.udp_sockets[socket_id]
    if has_exited(run.clients[socket.client_id].process_epoch):
        return NULL_ROW_INDEX
    key = derive_key(workload.entity_key, RandomKeyPurpose.ARRIVAL, index)
    attempt_id = create_bulk_or_datagram_attempt(
        run, socket.client_id, key, workload_id, index, AttemptKind.DATAGRAM
    )
    attempt = run.attempts[attempt_id]
    attempt.socket_id = socket_id
    attempt.datagram_id = allocate_row(run, run.datagrams)
    init_row(
        run.datagrams[attempt.datagram_id],
        owner_id=attempt_id,
        truesize_bytes=socket.same_node_skb_truesize_bytes,
        via_nic_truesize_bytes=socket.via_nic_skb_truesize_bytes,
        receiver_process_epoch=UNSET,
    )
    append_queue_entry(run, socket.unsent_datagrams, attempt_id)
    if socket.unsent_datagrams.head == socket.unsent_datagrams.tail:
        push_operation(run, Event.start_datagram_send(attempt_id))
    return attempt.request_id


def send_next_datagram(run: RunState, socket: UdpSocket) -> None:
    """Remove the datagram just handled from a socket's queue, and start to send the next one."""
    pop_linked_queue_front(run, socket.unsent_datagrams)
    if socket.unsent_datagrams.head != NULL_ROW_INDEX:
        push_operation(
            run, Event.start_datagram_send(run.queue_entries[socket.unsent_datagrams.head].first)
        )


def open_udp_flow(run: RunState, attempt_id: AttemptId) -> None:
    """Resolve a UDP socket's target, and allocate its source port and conntrack flow."""
    attempt = run.attempts[attempt_id]
    socket = get_socket(run, attempt_id)
    client = run.clients[socket.client_id]
    slot = run.pool_slots[socket.slot_id]
    if client.resolver.dns_mode != DNS_MODE_NONE:
        disconnect_flags = run.reaches[client.resolver.next_reach_id].disconnect_flags
        if disconnect_flags & DisconnectFlag.DNS_BLOCKING_MASK or not pick_dns_address(
            run, attempt_id
        ):
            end_attempt(run, attempt_id, RequestOutcome.DNS)
            return
    attempt.slot_id = socket.slot_id
    open_connection(run, attempt_id)
    attempt.slot_id = NULL_ROW_INDEX
    if slot.connection_id != NULL_ROW_INDEX:
        conn = run.connections[slot.connection_id]
        udp.use_for_datagrams(conn)
        conn.app.attempt_id = NULL_ROW_INDEX  # All datagrams of the socket share the flow.


@event(unit="udp")
def start_datagram_send(run: RunState, attempt_id: AttemptId) -> None:
    """Start to send the oldest unsent datagram of a socket."""
    attempt = run.attempts[attempt_id]
    socket = get_socket(run, attempt_id)
    add_elapsed_time_to_latency(run, attempt_id, LatencyComponent.QUEUE_CONNECTION)
    if socket.slot_id == NULL_ROW_INDEX:
        socket.slot_id = create_connection_pool_slot(run, socket.client_id, socket.number)
    slot = run.pool_slots[socket.slot_id]
    if slot.connection_id != NULL_ROW_INDEX and has_removed_flow_target(run, slot.connection_id):
        close_pooled_connection(run, slot)
    if slot.connection_id == NULL_ROW_INDEX:
        open_udp_flow(run, attempt_id)
        if is_route_missing(run):
            return
        if slot.connection_id == NULL_ROW_INDEX:
            send_next_datagram(run, socket)
            return
    conn_id = slot.connection_id
    conn = run.connections[conn_id]
    if attempt.connection_id == NULL_ROW_INDEX:
        attempt.connection_id = conn_id
        conn.reference_count += 1
    route_id = udp.route_datagram(run, run.datagrams[attempt.datagram_id], conn_id)
    if route_id != NULL_ROW_INDEX:
        start_send_syscall(run, attempt_id, slot.thread_id, route_id)
    elif not is_route_missing(run):
        send_next_datagram(run, socket)
        end_attempt(run, attempt_id, get_connect_failure_outcome(conn))


def start_send_syscall(
    run: RunState, attempt_id: AttemptId, thread_id: ThreadId, route_id: RouteId
) -> None:
    """Start the CPU work of a `sendmsg` call. An external client sends without any delay."""
    if thread_id == NULL_ROW_INDEX:
        send_datagram_into_network(run, attempt_id, route_id)
        return
    route = run.routes[route_id]
    size_bytes = get_socket(run, attempt_id).payload_bytes
    cost_ps = compute_and_record_stage_costs_ps(
        run, attempt_id, route, route.first_send_stage_id, route.send_stage_count, size_bytes
    )
    start_cpu_work(run, thread_id, cost_ps, Event.send_datagram_into_network(attempt_id, route_id))


@event(unit="udp", work=Work.STARTS_CALLBACK)
def send_datagram_into_network(run: RunState, attempt_id: AttemptId, route_id: RouteId) -> None:
    """Send a UDP datagram into the network, and start to send its socket's next queued datagram."""
    attempt = run.attempts[attempt_id]
    socket = get_socket(run, attempt_id)
    add_cpu_wait_to_latency(run, attempt_id)
    key = derive_key(attempt.entity_key, RandomKeyPurpose.SKB, 0)
    udp.send_datagram(run, attempt.datagram_id, route_id, socket.payload_bytes, key)
    send_next_datagram(run, socket)


@event(unit="udp")
def read_datagram(run: RunState, skb_id: SkbId) -> None:
    """Give a datagram that has arrived to a worker. An external host needs none."""
    attempt_id = AttemptId(run.datagrams[run.skbs[skb_id].owner_id].owner_id)
    merge_into_attempt_latency(
        run, attempt_id, run.skb_breakdowns[skb_id], LatencyComponent.QUEUE_OTHER
    )
    if get_server_id(run, attempt_id) == NULL_ROW_INDEX:
        finish_datagram(run, attempt_id, RequestOutcome.COMPLETED)
    else:
        push_operation(run, Event.receive_request(attempt_id))


def finish_datagram(run: RunState, attempt_id: AttemptId, outcome: int) -> None:
    """Finish a datagram that its receiver has processed, and update the jitter statistics."""
    attempt = run.attempts[attempt_id]
    request = run.requests[attempt.request_id]
    socket = run.udp_sockets[attempt.socket_id]
    if outcome == RequestOutcome.COMPLETED and request.is_measured:
        latency_ps = run.now_ps - request.start_ps
        if socket.last_latency_ps >= 0:
            workload = run.workloads[request.workload_id]
            workload.jitter_sum_ps += abs(latency_ps - socket.last_latency_ps)
            workload.jitter_sample_count += 1
        socket.last_latency_ps = latency_ps
    end_attempt(run, attempt_id, outcome)
