"""TCP loss detection and recovery, as in Linux with SACK and RACK (RFC 8985).

The sender detects a loss when data sent later is acknowledged. If there is none, it sends a tail
loss probe, and finally falls back to the retransmission timeout.
"""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.congestion import steps
from netsim.network.linux.conntrack.layout import conntrack_state_at
from netsim.network.linux.conntrack.steps import send_request_on_connection
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.primitives import (
    append_queue_entry,
    pop_linked_queue_front,
    push_operation,
    schedule_event,
)
from netsim.simulation.dataplane.handlers.registry import Event, event
from netsim.simulation.dataplane.handlers.skb import (
    get_loss_count_from_transmission_id,
    get_skb_number_from_transmission_id,
    make_transmission_id,
)
from netsim.simulation.dataplane.handlers.tcp_send import (
    compute_rto_ps,
    get_mss_bytes,
    get_sender_congestion_state,
    send_pending_data,
    send_segment,
    update_window_on_ack,
)
from netsim.simulation.dataplane.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.tables import NEVER, TCP, UNSET, RunState, Skb
from netsim.simulation.dataplane.tables.ids import Ps, SkbId, TransferId

#: A segment that is lost more often gets a new number, because its ID holds only this many losses.
MAX_LOSS_COUNT_IN_TRANSMISSION_ID = 62


def handle_ack(
    run: RunState,
    transfer_id: TransferId,
    size_bytes: int,
    sent_at_ps: Ps,
    rtt_ps: Ps,
    *,
    was_retransmitted: bool,
) -> None:
    """Process a TCP ACK at the sender: update the congestion window, detect losses and send more.

    The ACK covers `size_bytes` of data that was sent at `sent_at_ps`. `rtt_ps` is the measured
    round-trip time, or `UNSET` if the ACK provides no measurement.
    """
    update_window_on_ack(
        run, transfer_id, size_bytes, sent_at_ps, rtt_ps, was_retransmitted=was_retransmitted
    )
    transfer, window = run.transfers[transfer_id], get_sender_congestion_state(run, transfer_id)
    transfer.in_flight_bytes -= size_bytes
    transfer.last_ack_at_ps = run.now_ps
    transfer.consecutive_rto_count = 0
    while transfer.undetected_losses.head != NULL_ROW_INDEX:
        if run.queue_entries[transfer.undetected_losses.head].third > window.newest_acked_sent_ps:
            break
        detect_loss(run, transfer_id)
    send_pending_data(run, transfer_id, is_new_write=False)
    if (
        transfer.undetected_losses.head != NULL_ROW_INDEX
        and not run.connections[transfer.connection_id].is_closed
    ):
        arm_retransmit_timer(run, transfer_id)


def detect_loss(run: RunState, transfer_id: TransferId) -> None:
    """Let a TCP sender notice its oldest lost segment, queue it again and reduce its window."""
    transfer, mss_bytes = run.transfers[transfer_id], get_mss_bytes(run, transfer_id)
    size_bytes, transmission_id, sent_at_ps = pop_linked_queue_front(
        run, transfer.undetected_losses
    )
    transfer.in_flight_bytes -= size_bytes
    in_flight_packets = -(-transfer.in_flight_bytes // mss_bytes)
    steps.on_loss(
        get_sender_congestion_state(run, transfer_id),
        -(-size_bytes // mss_bytes),
        in_flight_packets,
        sent_at_ps,
        get_loss_count_from_transmission_id(transmission_id) > 1,
    )
    append_queue_entry(run, transfer.retransmit_queue, size_bytes, transmission_id)


def handle_lost_ack(run: RunState, ack: Skb) -> None:
    """Model the loss of a TCP ACK: a later cumulative ACK covers its data one round trip later."""
    transfer = run.transfers[ack.owner_id]
    time_ps = run.now_ps + run.connections[transfer.connection_id].handshake_rtt_ps
    key = derive_key(
        transfer.entity_key,
        RandomKeyPurpose.ACK_REPLACING_LOST_ACK,
        get_skb_number_from_transmission_id(ack.transmission_id),
    )
    operation = (
        Event.replace_lost_retransmit_ack(ack.owner_id, ack.data_or_acked_bytes, ack.sent_at_ps)
        if get_loss_count_from_transmission_id(ack.transmission_id) > 0
        else Event.replace_lost_ack(ack.owner_id, ack.data_or_acked_bytes, ack.sent_at_ps)
    )
    schedule_event(run, time_ps, SimultaneousEventPriority.TIMEOUT, key, operation)


@event()
def replace_lost_ack(
    run: RunState, transfer_id: TransferId, size_bytes: int, sent_at_ps: Ps
) -> None:
    """Acknowledge a segment whose own ACK was lost, as a later ACK would."""
    handle_ack(run, transfer_id, size_bytes, sent_at_ps, UNSET, was_retransmitted=False)


@event()
def replace_lost_retransmit_ack(
    run: RunState, transfer_id: TransferId, size_bytes: int, sent_at_ps: Ps
) -> None:
    """Acknowledge a retransmission whose own ACK was lost, as a later ACK would."""
    handle_ack(run, transfer_id, size_bytes, sent_at_ps, UNSET, was_retransmitted=True)


def record_lost_segment(
    run: RunState, transfer_id: TransferId, size_bytes: int, transmission_id: int, sent_at_ps: Ps
) -> None:
    """Record that a TCP segment was dropped, so that the sender later retransmits it."""
    transfer = run.transfers[transfer_id]
    if run.connections[transfer.connection_id].is_closed:
        return
    if get_loss_count_from_transmission_id(transmission_id) == MAX_LOSS_COUNT_IN_TRANSMISSION_ID:
        transfer.skb_count += 1
        transmission_id = make_transmission_id(transfer.skb_count, 0)
    append_queue_entry(run, transfer.undetected_losses, size_bytes, transmission_id + 1, sent_at_ps)
    transfer.lost_unretransmitted_bytes += size_bytes
    arm_retransmit_timer(run, transfer_id)


def record_partial_loss(run: RunState, skb_id: SkbId, packets: int, *, is_tail: bool) -> None:
    """Record that some packets of an skb were lost, so that TCP later retransmits them.

    `is_tail` is True if they were its last packets. The ACK of the others then does not reveal the
    loss.
    """
    skb = run.skbs[skb_id]
    transfer_id, size_bytes = skb.owner_id, packets * run.routes[skb.route_id].mss_bytes
    transfer = run.transfers[transfer_id]
    transfer.skb_count += 1
    transmission_id = make_transmission_id(
        transfer.skb_count, get_loss_count_from_transmission_id(skb.transmission_id)
    )
    # A lost tail counts as sent later than the rest, whose ACK therefore does not reveal the loss.
    record_lost_segment(run, transfer_id, size_bytes, transmission_id, skb.sent_at_ps + is_tail)


def compute_rto_deadline_ps(run: RunState, transfer_id: TransferId) -> Ps:
    """Return the time at which a TCP sender's retransmission timeout (RTO) expires.

    The timeout starts when the oldest segment with an undetected loss was sent, or at the last tail
    loss probe if that is later.
    """
    transfer = run.transfers[transfer_id]
    entry = run.queue_entries[transfer.undetected_losses.head]
    return max(entry.third, transfer.last_tail_loss_probe_at_ps) + compute_rto_ps(
        Ps(get_sender_congestion_state(run, transfer_id).srtt_ps), transfer.consecutive_rto_count
    )


def compute_tail_loss_probe_time_ps(run: RunState, transfer_id: TransferId) -> Ps:
    """Return when a TCP sender should send a tail loss probe, or `NEVER` if it should not."""
    transfer = run.transfers[transfer_id]
    window = get_sender_congestion_state(run, transfer_id)
    packets = -(-transfer.in_flight_bytes // get_mss_bytes(run, transfer_id))
    return Ps(
        steps.compute_loss_probe_time(
            window,
            transfer.last_ack_at_ps,
            packets,
            transfer.last_tail_loss_probe_at_ps,
            TCP.tlp_least_ps,
            TCP.rto_min_ps,
        )
    )


def arm_retransmit_timer(run: RunState, transfer_id: TransferId) -> None:
    """Set a TCP transfer's timer to fire by its next tail loss probe or retransmission timeout."""
    transfer = run.transfers[transfer_id]
    time_ps = max(
        run.now_ps + 1,
        min(
            compute_rto_deadline_ps(run, transfer_id),
            compute_tail_loss_probe_time_ps(run, transfer_id),
        ),
    )
    if transfer.consecutive_rto_count > 0 and not transfer.is_server_to_client:
        conn = run.connections[transfer.connection_id]
        conn.retransmit_at_ps = max(conn.retransmit_at_ps, time_ps)
        time_ps = max(run.now_ps + 1, min(time_ps, transfer.tcp_user_timeout_deadline_ps))
    if time_ps >= transfer.timer_at_ps:
        return
    transfer.timer_at_ps = time_ps
    transfer.retransmit_timer_sequence_number += 1
    key = derive_key(
        transfer.entity_key, RandomKeyPurpose.RETRY, transfer.retransmit_timer_sequence_number
    )
    schedule_event(
        run,
        time_ps,
        SimultaneousEventPriority.TIMEOUT,
        key,
        Event.handle_retransmit_timer(transfer_id, transfer.retransmit_timer_sequence_number),
    )


def send_loss_probe(run: RunState, transfer_id: TransferId) -> None:
    """Retransmit one packet regardless of the window, so that its ACK reveals earlier losses."""
    transfer = run.transfers[transfer_id]
    entry = run.queue_entries[transfer.undetected_losses.head]
    probe_bytes = min(entry.first, get_mss_bytes(run, transfer_id))
    if probe_bytes < entry.first:
        entry.first -= probe_bytes
    else:
        pop_linked_queue_front(run, transfer.undetected_losses)
    transfer.skb_count += 1
    transfer.lost_unretransmitted_bytes -= probe_bytes
    send_segment(run, transfer_id, probe_bytes, transfer.skb_count, 0)
    transfer.last_tail_loss_probe_at_ps = Ps(
        get_sender_congestion_state(run, transfer_id).last_sent_ps
    )
    if transfer.undetected_losses.head != NULL_ROW_INDEX:
        arm_retransmit_timer(run, transfer_id)


def reset_if_backend_removed(run: RunState, transfer_id: TransferId) -> bool:
    """Reset the connection if IPVS has removed its backend, and return whether it did.

    A retransmission passes IPVS again. With `expire_nodest_conn`, the entry is deleted and the
    client receives an RST a round trip later.
    """
    transfer = run.transfers[transfer_id]
    conn = run.connections[transfer.connection_id]
    if conn.flow_id < 0 or send_request_on_connection(
        conntrack_state_at(run.conntrack_tables_address), conn.flow_id, run.now_ps
    ):
        return False
    key = derive_key(
        transfer.entity_key, RandomKeyPurpose.RESET, transfer.retransmit_timer_sequence_number
    )
    schedule_event(
        run,
        run.now_ps + max(1, conn.handshake_rtt_ps),
        SimultaneousEventPriority.TIMEOUT,
        key,
        Event.handle_connection_failure(transfer.attempt_id, RequestOutcome.RESET),
    )
    return True


@event()
def handle_retransmit_timer(
    run: RunState, transfer_id: TransferId, retransmit_timer_sequence_number: int
) -> None:
    """Send a TCP tail loss probe or handle a retransmission timeout, whichever is due.

    `retransmit_timer_sequence_number` numbers the timers of a transfer. All but the latest are
    ignored. The connection fails if `tcp_retries2` retransmissions in a row went unanswered, or if
    its `TCP_USER_TIMEOUT` has expired.
    """
    transfer = run.transfers[transfer_id]
    if retransmit_timer_sequence_number != transfer.retransmit_timer_sequence_number:
        return
    transfer.timer_at_ps = NEVER
    conn = run.connections[transfer.connection_id]
    if conn.is_closed or transfer.undetected_losses.head == NULL_ROW_INDEX:
        return
    if transfer.consecutive_rto_count >= TCP.retries2 or (
        transfer.consecutive_rto_count > 0 and run.now_ps >= transfer.tcp_user_timeout_deadline_ps
    ):
        outcome = RequestOutcome.MTU if conn.exceeded_mtu else RequestOutcome.TIMEOUT
        push_operation(run, Event.handle_connection_failure(transfer.attempt_id, outcome))
        return
    time_ps = compute_tail_loss_probe_time_ps(run, transfer_id)
    if min(compute_rto_deadline_ps(run, transfer_id), time_ps) > run.now_ps:
        arm_retransmit_timer(run, transfer_id)
        return
    if time_ps < NEVER:
        send_loss_probe(run, transfer_id)
        return
    if transfer.consecutive_rto_count == 0:
        # Linux counts `TCP_USER_TIMEOUT` from the first retransmission (`retrans_stamp`).
        limit_ps = run.clients[conn.client_id].socket.user_timeout_ps
        has_limit = limit_ps >= 0 and not transfer.is_server_to_client
        transfer.tcp_user_timeout_deadline_ps = run.now_ps + limit_ps if has_limit else NEVER
    transfer.consecutive_rto_count += 1
    if not transfer.is_server_to_client and reset_if_backend_removed(run, transfer_id):
        return
    steps.on_timeout(get_sender_congestion_state(run, transfer_id))
    while transfer.undetected_losses.head != NULL_ROW_INDEX:
        detect_loss(run, transfer_id)
    send_pending_data(run, transfer_id, is_new_write=False)
