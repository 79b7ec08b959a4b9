"""Loss of single packets. Those between two losses travel on as a separate skb."""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.latency_components import COMPONENT_COUNT
from netsim.simulation.dataplane.handlers.devices.skb import (
    create_skb,
    forward_skb,
    free_skb,
    skip_segment_bytes,
)
from netsim.simulation.dataplane.handlers.engine import upcalls
from netsim.simulation.dataplane.handlers.engine.opcodes import PacketKind
from netsim.simulation.dataplane.handlers.engine.primitives import copy_ints
from netsim.simulation.dataplane.randomness.keys import RandomKeyPurpose, derive_key
from netsim.simulation.dataplane.randomness.random_streams import (
    PROBABILITY_FIXED_POINT_SCALE,
    uniform,
)
from netsim.simulation.dataplane.tables import RunState
from netsim.simulation.dataplane.tables.ids import Ps, SkbId


def is_packet_lost(key: int, index: int, fragments: int, loss_probability: int) -> bool:
    """Draw whether any IP fragment of one packet of an skb is lost."""
    is_lost = False
    for fragment in range(index * fragments, (index + 1) * fragments):
        is_lost = (
            is_lost or uniform(key, fragment) * PROBABILITY_FIXED_POINT_SCALE < loss_probability
        )
    return is_lost


def forward_over_lossy_wire(
    run: RunState, skb_id: SkbId, first_packet_at_ps: Ps, fragments: int, loss_probability: int
) -> bool:
    """Forward the packets of an skb that survive. Return False if the caller must drop it whole.

    Each packet has `fragments` frames, to which `loss_probability` applies in units of 1 /
    `PROBABILITY_FIXED_POINT_SCALE`.
    """
    skb = run.skbs[skb_id]
    lost_count = 0
    key = derive_key(skb.entity_key ^ run.random_key, RandomKeyPurpose.LOSS, skb.next_hop_index - 1)
    for index in range(skb.packet_count if loss_probability else 0):
        lost_count += is_packet_lost(key, index, fragments, loss_probability)
    if lost_count == skb.packet_count or (lost_count > 0 and skb.kind == PacketKind.UDP):
        return False
    if lost_count == 0 or skb.kind != PacketKind.DATA:
        skb.packet_count -= lost_count
        forward_skb(run, skb_id, first_packet_at_ps)
        return True
    first = 0
    for index in range(skb.packet_count):
        if is_packet_lost(key, index, fragments, loss_probability):
            forward_part(run, skb_id, first_packet_at_ps, first, index)
            upcalls.partly_dropped(run, skb, index, 1)
            first = index + 1
    forward_part(run, skb_id, first_packet_at_ps, first, skb.packet_count)
    free_skb(run, skb_id)
    return True


def split_into_packets(run: RunState, skb_id: SkbId) -> None:
    """Let the packets of a data skb reach its next hop one by one.

    Each is late by a random part of their spacing. Otherwise senders of equal rate would keep their
    order, and the same ones would lose every packet (Floyd and Jacobson, On Traffic Phase Effects
    in Packet-Switched Gateways, 1992).
    """
    skb = run.skbs[skb_id]
    span_ps = max(0, skb.last_packet_arrival_ps - run.now_ps)
    for index in range(skb.packet_count):
        share = uniform(skb.entity_key ^ run.random_key, index) / (skb.packet_count - 1)
        start_ps = run.now_ps + 1 + int(span_ps * share)
        skb.last_packet_arrival_ps = start_ps + span_ps
        forward_part(run, skb_id, start_ps, index, index + 1)
    free_skb(run, skb_id)


def forward_part(
    run: RunState, skb_id: SkbId, first_packet_at_ps: Ps, first: int, end: int
) -> None:
    """Forward a copy of the packets of a data skb from the index `first` to before `end`."""
    if first == end:
        return
    skb = run.skbs[skb_id]
    mss_bytes = run.routes[skb.route_id].mss_bytes
    part_id = create_skb(
        run,
        skb.route_id,
        derive_key(skb.entity_key, RandomKeyPurpose.SKB, first),
        skb.flow_hash,
        PacketKind.DATA,
        skb.owner_id,
        payload_bytes=min(end * mss_bytes, skb.payload_bytes) - first * mss_bytes,
        transmission_id=skip_segment_bytes(skb.transmission_id, first * mss_bytes),
    )
    part = run.skbs[part_id]
    gap_ps = (skb.last_packet_arrival_ps - first_packet_at_ps) // (skb.packet_count - 1)
    part.last_packet_arrival_ps = first_packet_at_ps + (end - 1) * gap_ps
    part.next_hop_index = skb.next_hop_index
    part.sent_at_ps = skb.sent_at_ps + first
    part.ends_message = skb.ends_message if end == skb.packet_count else 0
    part.accounting = skb.accounting
    part.interleaving = skb.interleaving
    part.packets_per_part = skb.packets_per_part
    part.part_gap_ps = skb.part_gap_ps
    part.latency_recorded_until_ps = skb.latency_recorded_until_ps
    copy_ints(run.skb_breakdowns[part_id], run.skb_breakdowns[skb_id], COMPONENT_COUNT)
    part.acked_stream_id = skb.acked_stream_id
    if part.acked_stream_id != NULL_ROW_INDEX:
        run.tcp_streams[part.acked_stream_id].reference_count += 1
    forward_skb(run, part_id, first_packet_at_ps + first * gap_ps)
