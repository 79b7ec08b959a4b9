"""Receive queues: skbs in a card's ring, or the backlog of a core, until softirq takes them off."""

from netsim.network.linux.gro import count_merged_packets, get_interleave_slot
from netsim.network.path.stage import select_rps_core
from netsim.results.records.latency_components import LatencyComponent
from netsim.simulation.dataplane.handlers.cpu import softirq, stretched
from netsim.simulation.dataplane.handlers.opcodes import Carried, Content
from netsim.simulation.dataplane.handlers.primitives import (
    append,
    busy,
    came,
    dropped,
    pop_front,
    waited,
)
from netsim.simulation.dataplane.handlers.run_queue import core_row
from netsim.simulation.dataplane.handlers.skb import (
    crowded_cost,
    onward,
    spend,
    spend_stages,
    visit_cost,
)
from netsim.simulation.dataplane.tables import TURN_BITS


def beside(run, node_id, core):
    """Note how many of a node's other cores do receive work now."""
    node, count = run.nodes[node_id], 0
    first, rings = node.first_ring, node.rings if node.shared or node.softirq_until > run.now else 0
    if rings > node.queues:  # the backlogs are those of all cores
        first += node.queues
    for ring_id in range(first, first + min(rings, node.cores)):
        other = run.rings[ring_id].core
        count += other != core and core_row(run, node_id, other).softirq_until > run.now
    run.other_receivers = count


def settle_ring(run, ring):
    """Count what softirq has taken off a ring by now."""
    station = run.stations[ring.station]
    while ring.queued.head >= 0 and run.queued[ring.queued.head].first <= run.now:
        entry = pop_front(run, ring.queued)
        ring.packets -= entry.second
        station.served += 1


def steered(run, skb, node_id, core):
    """The core that receives an skb of this row at a card with RFS: that of a thread which has the connection for itself,
    or the ring's own."""
    if Carried.DATA <= skb.kind <= Carried.ACK:
        transfer = run.transfers[skb.owner]
        for thread_id in (transfer.reader, transfer.thread):
            if thread_id >= 0 and transfer.kind == Content.BULK:
                thread = run.threads[thread_id]
                if thread.node == node_id and thread.core >= 0:
                    return thread.core
    return core


def interrupt(run, ring, node_id, core, poll):
    """What the interrupt costs that an skb raises: none while the core takes what came before off the ring (NAPI polls),
    nor before the last one's time is over."""
    now = run.now
    if core_row(run, node_id, core).softirq_until > now or now < ring.raised + ring.moderation:
        return 0
    ring.raised = now
    return poll


def flows_next(run, ring, flow):
    """How many flows, this one among them, have some of the packets that the next poll takes."""
    turns, left, entry_id = 1 << get_interleave_slot(flow), run.poll_packets, ring.queued.head
    while entry_id >= 0 and left > 0:
        entry = run.queued[entry_id]
        turns |= 1 << entry.third
        left -= entry.second
        entry_id = entry.next
    count = 0
    while turns != 0:
        turns &= turns - 1
        count += 1
    return count


def apart(run, skb, visit, ring, core):
    """What a unit costs more whose packets come in several skbs, since others' come between them: the rest of the stack for
    each, and an interrupt where the queue is quiet. Packets without data are never merged, and nobody acknowledges them."""
    if skb.payload == 0:
        return (skb.packets - 1) * visit_cost(run, visit, 0, 1)
    each = visit.again
    if not visit.steered:
        skb.skbs = 1
        if each > 0 and visit.poll > 0 and skb.turns > 0:
            behind = max(0, core.softirq_until - run.now)
            flows = 1
            if behind > 0:
                flows = skb.turns & ((1 << TURN_BITS) - 1)
                if flows > 1:
                    flows = min(flows, flows_next(run, ring, skb.flow))
            else:
                each += visit.poll
            window = max(ring.moderation, behind)
            one = count_merged_packets(run.poll_packets, skb.turns >> TURN_BITS, window, flows)
            skb.skbs = -(-skb.packets // one)
    return (skb.skbs - 1) * each


def receive(run, skb_id, visit):
    """An skb reaches softirq on its receive queue's core, at the visit of this row. Whether the ring took it."""
    skb = run.skbs[skb_id]
    now, packets, payload = run.now, skb.packets, skb.payload
    taken = packets
    spend(run, skb_id, LatencyComponent.WIRE, now)
    node_id = visit.where
    node = run.nodes[node_id]
    ring = run.rings[node.first_ring + skb.flow % node.queues]
    if visit.steered:
        ring = run.rings[node.first_ring + node.queues + select_rps_core(skb.flow, node.cores)]
        taken = 1 if visit.steered == 1 else packets
    station_id = ring.station
    came(run, station_id)
    settle_ring(run, ring)
    if payload > visit.max_bytes:  # its packets are larger than the card takes
        if skb.kind == Carried.DATA:
            run.connections[run.transfers[skb.owner].connection].too_large = 1
        dropped(run, station_id)
        return False
    if ring.packets > 0 and ring.packets + taken > ring.size:
        dropped(run, station_id)
        return False
    alike = packets if payload else 1  # packets without data are an skb each
    cost = visit_cost(run, visit, payload, alike)
    least, core = 1 if cost == 0 else 0, ring.core
    if node.rfs:
        core = steered(run, skb, node_id, core)
    least += apart(run, skb, visit, ring, core_row(run, node_id, core))
    if visit.poll > 0:
        least += interrupt(run, ring, node_id, core, visit.poll)
    if visit.crowded:
        beside(run, node_id, core)
        cost = crowded_cost(run, visit, payload, alike, least)
    else:
        cost += least
    cost = stretched(run, node_id, cost)
    start = softirq(run, node_id, core, cost)
    append(run, ring.queued, start + cost, taken, get_interleave_slot(skb.flow))
    ring.packets += taken
    busy(run, station_id, start, start + cost)
    waited(run, station_id, now, start - now)
    if skb.split:
        spend(run, skb_id, LatencyComponent.QUEUE_NIC_RX, start)
        spend_stages(run, skb_id, visit, start, least)
        spend(
            run, skb_id, LatencyComponent.QUEUE_CPU, start + cost
        )  # what others took of the core's time
    skb.last_in = start + cost
    skb.at += 1
    onward(run, skb_id, start + cost)
    return True
