"""Takes the reports of the devices, and passes each to the part of TCP or UDP that it concerns."""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.devices import firewall, nat_gateway
from netsim.simulation.dataplane.handlers.devices.conntrack import track_server_reset
from netsim.simulation.dataplane.handlers.devices.drops import note_connection_drop
from netsim.simulation.dataplane.handlers.devices.skb import count_train_parts, free_skb
from netsim.simulation.dataplane.handlers.engine import upcalls
from netsim.simulation.dataplane.handlers.engine.opcodes import (
    CLIENT_FIN,
    SERVER_FIN,
    DropCause,
    PacketKind,
    ServerSocketState,
)
from netsim.simulation.dataplane.handlers.engine.primitives import call_unit, free_first_transfer
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.handlers.engine.upcalls import implements
from netsim.simulation.dataplane.handlers.transport.listener import (
    overflows_accept_queue,
    remove_connection_from_server_counts,
)
from netsim.simulation.dataplane.handlers.transport.tcp_close import send_fin, send_reset
from netsim.simulation.dataplane.handlers.transport.tcp_handshake import (
    fail_handshake,
    handle_lost_syn,
    handle_syn,
    handle_syn_ack,
)
from netsim.simulation.dataplane.handlers.transport.tcp_loss import handle_ack
from netsim.simulation.dataplane.handlers.transport.tcp_receive import receive_segment
from netsim.simulation.dataplane.handlers.transport.tcp_send import unblock_writer
from netsim.simulation.dataplane.handlers.transport.tcp_stream import (
    fail_stream_after,
    has_complete_message,
    make_stream_key,
    schedule_stream_timer,
)
from netsim.simulation.dataplane.handlers.transport.tcp_timers import (
    record_lost_packets,
    record_lost_skb,
)
from netsim.simulation.dataplane.handlers.transport.tsq import uncharge_dropped_skb_from_tsq
from netsim.simulation.dataplane.randomness.keys import RandomKeyPurpose
from netsim.simulation.dataplane.tables import NEVER, SKB_TRACKS_LATENCY_AND_TSQ, RunState, Skb
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.ids import ConnectionId, Ps, SkbId


@implements(upcalls.delivered)
def handle_arrived_skb(run: RunState, skb_id: SkbId) -> None:
    """Pass an skb that has reached its destination to TCP or UDP, and free it."""
    skb = run.skbs[skb_id]
    kind = skb.kind
    owner_id = skb.owner_id
    if kind == PacketKind.DATA:
        is_taken = try_deliver_segment(run, skb)
        if is_taken and run.tcp_streams[owner_id].is_bulk:
            upcalls.readable(run, skb_id)
        elif is_taken:
            segment_id = skb.transmission_id
            parts = count_train_parts(skb)
            receive_segment(run, owner_id, segment_id, skb.payload_bytes, skb.sent_at_ps, parts)
            if skb.acked_stream_id != NULL_ROW_INDEX:
                handle_ack(run, skb.acked_stream_id, skb.sent_at_ps)
            deliver_messages(run, skb_id)
            return
    elif kind == PacketKind.ACK:
        handle_ack(run, owner_id, skb.sent_at_ps)
    elif kind == PacketKind.SYN:
        handle_syn(run, owner_id, skb_id)
    elif kind == PacketKind.SYN_ACK:
        handle_syn_ack(run, owner_id, skb_id)
    elif kind == PacketKind.SYN_RESET:
        fail_handshake(run, owner_id, RequestOutcome.REFUSED)
    elif kind == PacketKind.RESET:
        receive_reset(run, owner_id)
    elif kind == PacketKind.FIN and skb.transmission_id == CLIENT_FIN:
        send_fin(run, owner_id, SERVER_FIN)
    elif kind == PacketKind.UDP:
        call_unit(run, Event.receive_datagram(skb_id))
    free_skb(run, skb_id)


def receive_reset(run: RunState, conn_id: ConnectionId) -> None:
    """Stop an orphan from sending, or report the server's RST to a client that has the socket."""
    conn = run.connections[conn_id]
    if not conn.is_closed:
        upcalls.reset(run, conn_id)
    elif conn.client_socket.stream_id != NULL_ROW_INDEX:
        run.tcp_streams[conn.client_socket.stream_id].is_orphan = 0


def try_deliver_segment(run: RunState, skb: Skb) -> bool:
    """Return whether a socket takes a TCP segment that has reached its host.

    A server that has exited replies with an RST. The segment is lost if the server is unreachable,
    or if it would complete a handshake while the accept queue is full. A firewall or NAT gateway
    that has forgotten the connection acts here too.
    """
    stream = run.tcp_streams[skb.owner_id]
    conn = run.connections[stream.connection_id]
    if conn.server_id == NULL_ROW_INDEX and firewall.has_forgotten(
        run, conn, is_inbound=stream.is_server_to_client != 0
    ):
        note_connection_drop(run, conn, Reason.FIREWALL_IDLE)
    elif nat_gateway.get_flow_id(run, conn) and not nat_gateway.pass_segment(run, conn):
        if run.outside.gateway_resets_idle and not stream.is_server_to_client:
            track_server_reset(run, stream.connection_id)
            send_reset(run, stream.connection_id, make_stream_key(stream, RandomKeyPurpose.RESET))
    elif stream.is_server_to_client:
        return True
    elif conn.server_socket_state == ServerSocketState.RESET:
        track_server_reset(run, stream.connection_id)
        send_reset(run, stream.connection_id, make_stream_key(stream, RandomKeyPurpose.RESET))
    elif conn.server_socket_state != ServerSocketState.SILENT and (
        conn.server_socket.last_received_ps > -NEVER
        or conn.is_shared
        or conn.server_id == NULL_ROW_INDEX
        or not overflows_accept_queue(run, conn, conn.server_id)
    ):
        return True
    record_lost_skb(run, skb)  # The RST can be lost too.
    return False


@event()
def deliver_messages(run: RunState, skb_id: SkbId) -> None:
    """Pass on the messages that an skb has completed, one in each event, and free the skb."""
    stream_id = run.skbs[skb_id].owner_id
    stream = run.tcp_streams[stream_id]
    if has_complete_message(run, stream):
        transfer = run.transfers[stream.transfers.head]
        if transfer.blocks_writer:  # First, so that it runs after the message's operations.
            unblock_writer(run, stream_id, transfer)
        upcalls.received(run, transfer.owner_id, transfer.kind, skb_id)
        free_first_transfer(run, stream)
    if has_complete_message(run, stream):
        again = Event.deliver_messages(skb_id)
        schedule_stream_timer(run, stream, run.now_ps + 1, RandomKeyPurpose.MESSAGE, again)
    else:
        free_skb(run, skb_id)


@implements(upcalls.dropped)
def handle_dropped_skb(run: RunState, skb_id: SkbId, cause: int) -> None:
    """React to a dropped packet, for example by scheduling a retransmission, and free it."""
    skb = run.skbs[skb_id]
    if skb.kind <= PacketKind.SYN_RESET:
        conn = run.connections[skb.owner_id]
        if skb.kind == PacketKind.SYN_ACK and not conn.is_closed:
            remove_connection_from_server_counts(run, skb.owner_id)
            conn.server_id = NULL_ROW_INDEX
        handle_lost_syn(run, skb.owner_id, Ps(0) if cause == DropCause.NO_BACKEND else NEVER)
    elif skb.kind in (PacketKind.DATA, PacketKind.ACK):
        if skb.accounting == SKB_TRACKS_LATENCY_AND_TSQ:
            uncharge_dropped_skb_from_tsq(run, skb_id)
        record_lost_skb(run, skb)
    elif skb.kind == PacketKind.UDP:
        call_unit(run, Event.fail_dropped_datagram(skb_id, cause))
    free_skb(run, skb_id)


@implements(upcalls.partly_dropped)
def handle_dropped_packets(run: RunState, skb: Skb, first: int, count: int) -> None:
    """Note the loss of `count` packets of a data skb, from the index `first` on."""
    record_lost_packets(run, skb, first, count)
    if skb.accounting == SKB_TRACKS_LATENCY_AND_TSQ:
        stream = run.tcp_streams[skb.owner_id]
        rest_bytes = skb.payload_bytes - first * stream.mss_bytes
        stream.tsq_queued_bytes -= min(count * stream.mss_bytes, rest_bytes)


@implements(upcalls.rejected)
def handle_rejected_segment(run: RunState, skb: Skb, wait_ps: Ps) -> None:
    """Break a segment's connection when the RST of a node on the way arrives."""
    fail_stream_after(run, run.tcp_streams[skb.owner_id], wait_ps, RequestOutcome.RESET)
