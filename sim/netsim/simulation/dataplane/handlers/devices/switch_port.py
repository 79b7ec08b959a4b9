"""The buffer of a switch port, its own or a share of the switch's, and its tail drop."""

from netsim.network.linux import shaping
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.handlers.devices.link_queue import dequeue_transmitted_skbs
from netsim.simulation.dataplane.handlers.engine import upcalls
from netsim.simulation.dataplane.handlers.engine.opcodes import PacketKind
from netsim.simulation.dataplane.tables import LinkTransmitQueue, RunState, Skb


def is_buffer_full(run: RunState, link: LinkTransmitQueue, wire_bytes: int) -> bool:
    """Return whether a link's buffer is too full for an skb of this size."""
    if link.feature_flags & tables.HAS_SHARED_BUFFER:
        return not can_switch_buffer_admit(run, link, wire_bytes)
    return link.buffer_bytes >= 0 and link.backlog_bytes + wire_bytes > link.buffer_bytes


def can_switch_buffer_admit(run: RunState, link: LinkTransmitQueue, wire_bytes: int) -> bool:
    """Return whether the buffer that a switch's ports share has space for an skb."""
    buffer = run.switch_buffers[link.switch_buffer_id]
    backlog_bytes = link.backlog_bytes
    if shaping.can_shared_buffer_admit(
        backlog_bytes,
        wire_bytes,
        buffer.used_bytes,
        buffer.size_bytes,
        buffer.buffer_alpha_permille,
    ):
        return True
    for index in range(buffer.link_list_offset, buffer.link_list_offset + buffer.link_count):
        dequeue_transmitted_skbs(run, run.int_lists[index])
    return shaping.can_shared_buffer_admit(
        backlog_bytes,
        wire_bytes,
        buffer.used_bytes,
        buffer.size_bytes,
        buffer.buffer_alpha_permille,
    )


def trim_to_fit(
    run: RunState, skb: Skb, free_bytes: int, rate_bps: int, overhead_bytes: int
) -> bool:
    """Drop the packets of an skb that overflow a queue. Return False if it must be dropped whole.

    The queue drains at `rate_bps` while they arrive. Each has `overhead_bytes` of headers.
    """
    if skb.kind != PacketKind.DATA or skb.packet_count == 1:
        return False
    fitting_packets = shaping.count_packets_fitting_in_queue(
        free_bytes,
        run.routes[skb.route_id].mss_bytes + overhead_bytes,
        skb.packet_count,
        skb.last_packet_arrival_ps - run.now_ps,
        rate_bps,
    )
    if 0 < fitting_packets < skb.packet_count:
        drop_tail_packets(run, skb, fitting_packets)
    return fitting_packets > 0


def drop_tail_packets(run: RunState, skb: Skb, kept_packets: int) -> None:
    """Lose all but the first packets of a data skb."""
    upcalls.partly_dropped(run, skb, kept_packets, skb.packet_count - kept_packets)
    mss_bytes = run.routes[skb.route_id].mss_bytes
    skb.packet_count = kept_packets
    skb.payload_bytes = kept_packets * mss_bytes
