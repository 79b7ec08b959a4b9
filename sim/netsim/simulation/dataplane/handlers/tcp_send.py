"""Sends one message over an open TCP connection.

The windows come from `netsim.network.linux.congestion`. Lost segments (see `tcp_loss`) are
retransmitted before new data. The receiver sends ACKs only while the sender has more to send,
because the next message carries the final ones.
"""

from netsim.core.jit.records import NULL_ROW_INDEX, init_row
from netsim.network.linux.congestion import steps
from netsim.network.linux.congestion.window import CongestionState
from netsim.network.linux.segmentation import compute_skb_bytes, is_rest_of_write_split_in_two_skbs
from netsim.simulation.dataplane.handlers.cpu import start_cpu_work
from netsim.simulation.dataplane.handlers.opcodes import (
    MessageKind,
    PacketKind,
    ServerSocketState,
)
from netsim.simulation.dataplane.handlers.primitives import (
    allocate_row,
    append_queue_entry,
    pop_linked_queue_front,
)
from netsim.simulation.dataplane.handlers.registry import Event, event
from netsim.simulation.dataplane.handlers.skb import (
    compute_stage_processing_time_ps,
    count_implied_ack,
    create_skb,
    forward_skb,
    get_loss_count_from_transmission_id,
    get_skb_number_from_transmission_id,
    make_transmission_id,
)
from netsim.simulation.dataplane.handlers.tcp_connection import get_connection_routes
from netsim.simulation.dataplane.handlers.tsq import is_throttled_by_tsq, pause_transfer
from netsim.simulation.dataplane.keys import (
    RandomKeyPurpose,
    derive_key,
)
from netsim.simulation.dataplane.tables import (
    NEVER,
    SKB_TRACKS_LATENCY_AND_TSQ,
    TCP,
    UNSET,
    RouteRow,
    RunState,
    TcpTransfer,
)
from netsim.simulation.dataplane.tables.ids import AttemptId, Ps, RouteId, StageId, TransferId

#: The most skbs sent in one event. The rest follow 1 ps later, so that the tables can grow.
MAX_SKBS_PER_EVENT = 100


def compute_rto_ps(srtt_ps: Ps, backoff: int) -> Ps:
    """Return the retransmission timeout after `backoff` consecutive timeouts.

    `srtt_ps` is the smoothed round-trip time. Each timeout doubles the result, up to a maximum.
    """
    return Ps(min(TCP.rto_max_ps, (srtt_ps + TCP.rto_min_ps) << min(backoff, 12)))


def create_transfer(
    run: RunState, attempt_id: AttemptId, size_bytes: int, key: int, kind: int
) -> TransferId:
    """Create the state for sending one message over a request's connection, and return its ID.

    `kind` is a `MessageKind`, such as a request or a response, and `key` seeds the random draws.
    """
    transfer_id = allocate_row(run, run.transfers)
    run.attempts[attempt_id].reference_count += 1
    init_row(
        run.transfers[transfer_id],
        attempt_id=attempt_id,
        connection_id=run.attempts[attempt_id].connection_id,
        kind=kind,
        is_server_to_client=kind
        in (MessageKind.SERVER_HELLO, MessageKind.RESPONSE, MessageKind.PONG),
        size_bytes=max(1, size_bytes),
        entity_key=key,
        writer_thread_id=NULL_ROW_INDEX,
        reader_thread_id=NULL_ROW_INDEX,
        unread_skbs=NULL_ROW_INDEX,
        undetected_losses=NULL_ROW_INDEX,
        retransmit_queue=NULL_ROW_INDEX,
        tsq_pending_skb_departures=NULL_ROW_INDEX,
        timer_at_ps=NEVER,
        last_ack_at_ps=-NEVER,
        last_tail_loss_probe_at_ps=-NEVER,
    )
    return transfer_id


def get_socket_window_bytes(run: RunState, transfer: TcpTransfer) -> int:
    """Return how much of a message the socket buffers at both ends allow to be in flight."""
    conn = run.connections[transfer.connection_id]
    sender_id = run.clients[conn.client_id].node_id
    receiver_id = NULL_ROW_INDEX if conn.server_id < 0 else run.servers[conn.server_id].node_id
    if transfer.is_server_to_client:
        sender_id, receiver_id = receiver_id, sender_id
    return min(
        run.outside.send_window_bytes if sender_id < 0 else run.nodes[sender_id].send_window_bytes,
        run.outside.receive_window_bytes
        if receiver_id < 0
        else run.nodes[receiver_id].receive_window_bytes,
    )


def get_sender_congestion_state(run: RunState, transfer_id: TransferId) -> CongestionState:
    """Return the congestion window and RTT estimates of the side that sends a TCP message."""
    transfer = run.transfers[transfer_id]
    conn = run.connections[transfer.connection_id]
    return (
        conn.server_congestion_state
        if transfer.is_server_to_client
        else conn.client_congestion_state
    )


def get_route_of_data_packets(run: RunState, transfer_id: TransferId) -> RouteRow:
    """Return the network path that the data packets of a TCP message take, unlike its ACKs."""
    transfer = run.transfers[transfer_id]
    route_set = get_connection_routes(run, transfer.connection_id)
    return run.routes[
        route_set.response_route_id if transfer.is_server_to_client else route_set.request_route_id
    ]


def get_mss_bytes(run: RunState, transfer_id: TransferId) -> int:
    """Return the maximum segment size (MSS) on the network path of a TCP message."""
    return get_route_of_data_packets(run, transfer_id).mss_bytes


def get_bulk_io_batch_packet_count(run: RunState, transfer_id: TransferId) -> int:
    """Return how many packets the threads of a bulk TCP transfer write or read at a time.

    The result is 0 if they handle a whole packet buffer (skb) at a time, as other traffic does.
    """
    return (
        0
        if run.transfers[transfer_id].reader_thread_id == NULL_ROW_INDEX
        else get_route_of_data_packets(run, transfer_id).bulk_flow_packets_per_batch
    )


@event()
def start_transfer(run: RunState, transfer_id: TransferId) -> None:
    """Start to send a message over TCP, with as much data as the congestion window allows.

    If the connection has been idle, the window is reduced first (slow start after idle).
    """
    transfer = run.transfers[transfer_id]
    conn = run.connections[transfer.connection_id]
    window = get_sender_congestion_state(run, transfer_id)
    now_ps = run.now_ps
    steps.on_idle_restart(
        window,
        now_ps,
        now_ps - conn.last_used_ps,
        compute_rto_ps(Ps(window.srtt_ps), 0),
        TCP.initial_window_packets,
    )
    conn.last_used_ps = now_ps
    mss_bytes = get_mss_bytes(run, transfer_id)
    if transfer.size_bytes + mss_bytes > run.settings.max_skb_bytes and (  # Saves most divisions.
        transfer.size_bytes > run.settings.max_skb_bytes // mss_bytes * mss_bytes
    ):
        transfer.tsq_limit_bytes = get_route_of_data_packets(run, transfer_id).tsq_limit_bytes
    send_pending_data(run, transfer_id, is_new_write=True)


@event()
def resume_transfer(run: RunState, transfer_id: TransferId) -> None:
    """Go on sending after a pause for pacing or TCP small queues."""
    run.transfers[transfer_id].is_paused = 0
    send_pending_data(run, transfer_id, is_new_write=False)


def send_pending_data(run: RunState, transfer_id: TransferId, *, is_new_write: bool) -> None:
    """Send a TCP message's lost segments and then new data, until something blocks the sender.

    The limits are the congestion and receive windows, pacing and TCP small queues. `is_new_write`
    is True if the application has just written the data, so that a packet buffer can hold at most
    one write. A sender that had to wait has enough data for a full buffer.
    """
    transfer, window = run.transfers[transfer_id], get_sender_congestion_state(run, transfer_id)
    mss_bytes = get_mss_bytes(run, transfer_id)
    conn = run.connections[transfer.connection_id]
    sent_skbs, is_split_tail, max_skb_bytes = 0, False, 0
    while not conn.is_closed:
        cwnd_bytes = window.cwnd * mss_bytes
        if transfer.retransmit_queue.head != NULL_ROW_INDEX:
            size_bytes = clamp_bytes_to_send_window(
                transfer,
                run.queue_entries[transfer.retransmit_queue.head].first,
                cwnd_bytes,
                mss_bytes,
            )
        elif transfer.sent_bytes < transfer.size_bytes and not transfer.is_writing:
            max_skb_bytes = compute_max_skb_bytes(run, transfer, window, mss_bytes)
            if is_new_write:
                is_split_tail = is_rest_of_write_split_in_two_skbs(
                    transfer.sent_bytes, transfer.write_bytes, max_skb_bytes, mss_bytes
                )
                max_skb_bytes = compute_skb_bytes(
                    transfer.sent_bytes, transfer.write_bytes, max_skb_bytes, mss_bytes
                )
            pending_bytes = min(transfer.size_bytes - transfer.sent_bytes, max_skb_bytes)
            if get_bulk_io_batch_packet_count(run, transfer_id) > 0:
                pending_bytes = min(
                    pending_bytes, get_bulk_io_batch_packet_count(run, transfer_id) * mss_bytes
                )
            if transfer.in_flight_bytes + pending_bytes > cwnd_bytes:
                window.cwnd_limited_at_ps = run.now_ps
            window_bytes = min(cwnd_bytes, get_socket_window_bytes(run, transfer))
            size_bytes = clamp_bytes_to_send_window(
                transfer, pending_bytes, window_bytes, mss_bytes
            )
        else:
            if not transfer.is_writing and steps.needs_rate_samples(window):
                steps.on_app_limited(window, -(-transfer.in_flight_bytes // mss_bytes))
            return
        if size_bytes == 0 or (
            transfer.tsq_limit_bytes > 0
            and is_throttled_by_tsq(run, transfer_id, window, size_bytes, mss_bytes)
        ):
            return
        sent_skbs += 1
        if window.next_send_ps > run.now_ps or sent_skbs > MAX_SKBS_PER_EVENT:
            pause_transfer(run, transfer_id, Ps(max(window.next_send_ps, run.now_ps + 1)))
            return
        if steps.needs_rate_samples(window):  # Saves a division.
            steps.update_next_paced_send_time(window, run.now_ps, -(-size_bytes // mss_bytes))
        if transfer.retransmit_queue.head != NULL_ROW_INDEX:
            retransmit(run, transfer_id, size_bytes)
            continue
        transfer.sent_bytes += size_bytes
        transfer.in_flight_bytes += size_bytes
        transfer.skb_count += 1
        if transfer.writer_thread_id == NULL_ROW_INDEX:
            send_segment(run, transfer_id, size_bytes, transfer.skb_count, 0)
        else:
            start_skb_write(
                run, transfer_id, size_bytes, max_skb_bytes, is_split_tail=is_split_tail
            )


def compute_max_skb_bytes(
    run: RunState, transfer: TcpTransfer, window: CongestionState, mss_bytes: int
) -> int:
    """Return the largest skb that TCP would build now, as limited by TSO and the pacing rate."""
    tso_bytes = run.settings.max_skb_bytes // mss_bytes * mss_bytes
    if transfer.size_bytes <= tso_bytes:
        return tso_bytes
    return min(tso_bytes, steps.compute_skb_packets(window) * mss_bytes)


def clamp_bytes_to_send_window(
    transfer: TcpTransfer, size_bytes: int, window_bytes: int, mss_bytes: int
) -> int:
    """Return how many of `size_bytes` a TCP sender may send now without exceeding `window_bytes`.

    If no data is in flight, at least one segment is allowed.
    """
    free_bytes = window_bytes - transfer.in_flight_bytes
    if size_bytes > free_bytes:
        size_bytes = min(
            size_bytes,
            max(free_bytes // mss_bytes * mss_bytes, 0 if transfer.in_flight_bytes else mss_bytes),
        )
    return size_bytes


def retransmit(run: RunState, transfer_id: TransferId, size_bytes: int) -> None:
    """Retransmit the first `size_bytes` of a TCP message's oldest lost segment.

    Any remainder of the segment stays queued for retransmission.
    """
    transfer = run.transfers[transfer_id]
    entry = run.queue_entries[transfer.retransmit_queue.head]
    transmission_id = entry.second
    if size_bytes < entry.first:
        entry.first -= size_bytes
        transfer.skb_count += 1
        transmission_id = make_transmission_id(
            transfer.skb_count, get_loss_count_from_transmission_id(transmission_id)
        )
    else:
        pop_linked_queue_front(run, transfer.retransmit_queue)
    transfer.lost_unretransmitted_bytes -= size_bytes
    transfer.in_flight_bytes += size_bytes
    send_segment(
        run,
        transfer_id,
        size_bytes,
        get_skb_number_from_transmission_id(transmission_id),
        get_loss_count_from_transmission_id(transmission_id),
    )


def compute_skb_thread_cpu_time_ps(
    run: RunState,
    route: RouteRow,
    first_stage_id: StageId,
    stage_count: int,
    size_bytes: int,
    *,
    continues_syscall: bool,
) -> Ps:
    """Return the CPU time that a thread needs to send or receive one packet buffer (skb).

    The work consists of `stage_count` kernel processing steps from `first_stage_id` on. If
    `continues_syscall` is True, the previous skb has already paid the system call's fixed costs.
    """
    packets, cost_ps = max(1, -(-size_bytes // route.mss_bytes)), Ps(0)
    for stage_id in StageId.range(first_stage_id, first_stage_id + stage_count):
        cost_ps += compute_stage_processing_time_ps(run, stage_id, size_bytes, packets)
        if continues_syscall:
            cost_ps -= run.stages[stage_id].fixed_ps
    return cost_ps


def start_skb_write(
    run: RunState, transfer_id: TransferId, size_bytes: int, gso_bytes: int, *, is_split_tail: bool
) -> None:
    """Start the CPU work with which a thread writes the next `size_bytes` of a large message.

    The kernel builds packet buffers (skbs) of `gso_bytes`. If one is written in several parts, only
    the first pays the fixed costs. `is_split_tail` is True if the rest of the application's write
    call needs two skbs, which costs extra.
    """
    transfer = run.transfers[transfer_id]
    transfer.is_writing = 1
    transfer.skb_number_being_written = transfer.skb_count
    route = get_route_of_data_packets(run, transfer_id)
    continues_skb = (
        get_bulk_io_batch_packet_count(run, transfer_id) > 0
        and transfer.current_gso_skb_bytes_left > 0
    )
    if not continues_skb:
        transfer.current_gso_skb_bytes_left = gso_bytes
    transfer.current_gso_skb_bytes_left -= size_bytes
    cost_ps = compute_skb_thread_cpu_time_ps(
        run,
        route,
        route.first_send_stage_id,
        route.send_stage_count,
        size_bytes,
        continues_syscall=continues_skb,
    )
    if is_split_tail and not continues_skb:
        for stage_id in StageId.range(
            route.first_send_stage_id, route.first_send_stage_id + route.send_stage_count
        ):
            cost_ps += run.stages[stage_id].split_write_ps
    start_cpu_work(
        run, transfer.writer_thread_id, cost_ps, Event.handle_skb_written(transfer_id, size_bytes)
    )


def finish_skb_write(run: RunState, transfer_id: TransferId, size_bytes: int) -> bool:
    """Send the TCP segment that a thread has just written, and continue with the next one.

    Return False, without sending, if the connection has been closed in the meantime.
    """
    transfer = run.transfers[transfer_id]
    transfer.is_writing = 0
    if run.connections[transfer.connection_id].is_closed:
        return False
    send_segment(run, transfer_id, size_bytes, transfer.skb_number_being_written, 0)
    send_pending_data(run, transfer_id, is_new_write=True)
    return True


def send_segment(
    run: RunState, transfer_id: TransferId, size_bytes: int, skb_number: int, loss_count: int
) -> None:
    """Create the skb for one TCP data segment, and start it on its way to the receiver.

    `skb_number` numbers the segment within its message, and `loss_count` is how often it has been
    lost before.
    """
    transfer = run.transfers[transfer_id]
    conn_id = transfer.connection_id
    conn = run.connections[conn_id]
    if conn.is_closed or (
        transfer.is_server_to_client and conn.server_socket_state >= ServerSocketState.RESET
    ):
        return
    route_set = get_connection_routes(run, conn_id)
    route_id = (
        route_set.response_route_id if transfer.is_server_to_client else route_set.request_route_id
    )
    transmission_id = make_transmission_id(skb_number, loss_count)
    key = derive_key(transfer.entity_key, RandomKeyPurpose.SKB, transmission_id)
    skb_id = create_skb(
        run,
        route_id,
        key,
        conn.flow_hash,
        PacketKind.DATA,
        transfer_id,
        payload_bytes=size_bytes,
        transmission_id=transmission_id,
    )
    if transfer.tsq_limit_bytes > 0:
        transfer.tsq_queued_bytes += size_bytes
        run.skbs[skb_id].accounting = SKB_TRACKS_LATENCY_AND_TSQ
    window = get_sender_congestion_state(run, transfer_id)
    sent_at_ps = steps.on_send(window, run.now_ps, transfer.in_flight_bytes == size_bytes)
    run.skbs[skb_id].sent_at_ps = Ps(sent_at_ps)
    if steps.needs_rate_samples(window):
        append_queue_entry(
            run,
            window.in_flight_delivery_snapshots,
            sent_at_ps,
            window.delivered_packets_at_skb_send,
            window.last_delivery_before_skb_sent_ps,
        )
        append_queue_entry(
            run, window.in_flight_delivery_snapshots, window.rate_sample_send_start_ps
        )
    forward_skb(run, skb_id, run.now_ps)


def update_window_on_ack(
    run: RunState,
    transfer_id: TransferId,
    size_bytes: int,
    sent_at_ps: Ps,
    rtt_ps: Ps,
    *,
    was_retransmitted: bool,
) -> None:
    """Update a TCP sender's congestion window after `size_bytes` have been acknowledged.

    Call this before subtracting those bytes from the transfer's bytes in flight.
    """
    transfer, window = run.transfers[transfer_id], get_sender_congestion_state(run, transfer_id)
    mss_bytes = get_mss_bytes(run, transfer_id)
    if steps.needs_rate_samples(window):
        load_bbr_delivery_rate_snapshot(run, window, sent_at_ps, rtt_ps)
    packets = -(-size_bytes // mss_bytes)
    steps.on_ack(
        window,
        run.now_ps,
        packets,
        packets
        if transfer.in_flight_bytes == size_bytes  # Saves most divisions.
        else -(-transfer.in_flight_bytes // mss_bytes),
        sent_at_ps,
        rtt_ps,
        was_retransmitted,
    )
    if (
        sent_at_ps == transfer.last_tail_loss_probe_at_ps
        and transfer.undetected_losses.head == NULL_ROW_INDEX
    ):
        steps.on_loss_probe_ack(window, -(-(transfer.in_flight_bytes - size_bytes) // mss_bytes))


def load_bbr_delivery_rate_snapshot(
    run: RunState, window: CongestionState, sent_at_ps: Ps, rtt_ps: Ps
) -> None:
    """Look up how much data had been delivered when a now acknowledged skb was sent.

    The values are stored in `window`, where BBR uses them to estimate the delivery rate.
    """
    window.delivered_packets_at_skb_send = UNSET
    while (
        window.in_flight_delivery_snapshots.head != NULL_ROW_INDEX
        and run.queue_entries[window.in_flight_delivery_snapshots.head].first <= sent_at_ps
    ):
        snapshot_sent_ps, delivered, last_delivery_at_ps = pop_linked_queue_front(
            run, window.in_flight_delivery_snapshots
        )
        last_acked_skb_sent_ps, _, _ = pop_linked_queue_front(
            run, window.in_flight_delivery_snapshots
        )
        if snapshot_sent_ps == sent_at_ps and rtt_ps >= 0:
            window.delivered_packets_at_skb_send = delivered
            window.last_delivery_before_skb_sent_ps = last_delivery_at_ps
            window.rate_sample_send_start_ps = last_acked_skb_sent_ps


def get_ack_route_id(run: RunState, transfer: TcpTransfer) -> RouteId:
    """Return the route of the ACKs for a TCP message."""
    routes = get_connection_routes(run, transfer.connection_id)
    return (
        routes.response_ack_route_id
        if transfer.is_server_to_client
        else routes.request_ack_route_id
    )


def acknowledge_segment(
    run: RunState, transfer_id: TransferId, size_bytes: int, transmission_id: int, sent_at_ps: Ps
) -> bool:
    """Acknowledge a received TCP segment, and return whether the whole message has now arrived.

    An ACK packet is simulated only while the sender has more to send. It echoes the segment's
    `transmission_id` and `sent_at_ps`, which the sender needs to measure the RTT and detect losses.
    """
    transfer = run.transfers[transfer_id]
    if transfer.sent_bytes < transfer.size_bytes or transfer.lost_unretransmitted_bytes > 0:
        conn = run.connections[transfer.connection_id]
        route_id = get_ack_route_id(run, transfer)
        key = derive_key(
            transfer.entity_key,
            RandomKeyPurpose.ACK,
            get_skb_number_from_transmission_id(transmission_id),
        )
        skb_id = create_skb(
            run,
            route_id,
            key,
            conn.flow_hash,
            PacketKind.ACK,
            transfer_id,
            transmission_id=transmission_id,
        )
        run.skbs[skb_id].data_or_acked_bytes = size_bytes
        run.skbs[skb_id].sent_at_ps = sent_at_ps
        forward_skb(run, skb_id, run.now_ps)
        return False
    if run.counts_implied_acks:
        route = run.routes[get_ack_route_id(run, transfer)]
        if size_bytes > route.mss_bytes:  # Linux delays only the ACK of a single segment.
            count_implied_ack(run, route)
    is_complete = (
        transfer.arrived_bytes >= transfer.size_bytes
        and transfer.unread_skbs.head == NULL_ROW_INDEX
    )
    if is_complete:
        update_window_on_ack(
            run,
            transfer_id,
            size_bytes,
            sent_at_ps,
            UNSET,
            was_retransmitted=get_loss_count_from_transmission_id(transmission_id) > 0,
        )
    transfer.in_flight_bytes -= size_bytes
    return is_complete
