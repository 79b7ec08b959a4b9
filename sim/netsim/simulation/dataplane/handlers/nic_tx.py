"""Transmitters: NIC transmit queues and switch ports, FIFO, with trains of wire packets.

An skb of several wire packets leaves as a train: the next hop sees its first packet as soon as that is out, and the
station is busy until the last one is, which cannot be before that one has come in. All but the last are full.
"""

from netsim.core.jit.records import view_ints
from netsim.network.linux import shaping
from netsim.network.linux.gro import INTERLEAVE_SLOTS, get_interleave_slot
from netsim.network.linux.qdisc import select_flow_queue
from netsim.network.path.stage import select_link
from netsim.results.records.latency_components import LatencyComponent
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.handlers.opcodes import Carried
from netsim.simulation.dataplane.handlers.primitives import (
    append,
    busy,
    came,
    dropped,
    pop_front,
    waited,
)
from netsim.simulation.dataplane.handlers.skb import onward, spend
from netsim.simulation.dataplane.handlers.tsq import leaves
from netsim.simulation.dataplane.keys import Tag, fold
from netsim.simulation.dataplane.random_streams import DRAW_STEP, uniform
from netsim.simulation.dataplane.setup.route import FRAGMENT_BYTES, MIN_FRAME_BYTES, PS_BITS


def link_of(run, skb_id, visit):
    """The transmitter that an skb takes at a visit: one, or that of its flow among several side by side."""
    first = visit.where
    if visit.lanes == 1:
        return first
    place = select_link(run.skbs[skb_id].flow, run.links[first].lanes)
    return first + run.links[first + place].lane


def settle_link(run, link_id):
    """Count what has left a transmitter by now."""
    link, now = run.links[link_id], run.now
    if link.newest == 0:
        return
    served, left = 0, link.bytes
    while link.queued.head >= 0 and run.queued[link.queued.head].first <= now:
        entry = pop_front(run, link.queued)
        link.bytes -= entry.second
        link.packets -= entry.third
        served += 1
    if link.free_at <= now:  # it leaves last
        link.bytes = 0
        link.packets = 0
        link.newest = 0
        served += 1
    run.stations[link.station].served += served
    if link.limits & tables.LIMIT_SHARED:
        run.shared[link.shared].used += link.bytes - left


def memory_takes(run, link, wire):
    """Whether the buffer that a settled port shares takes an skb. The other ports are settled only if it may not."""
    b, queue = run.shared[link.shared], link.bytes
    if shaping.can_shared_buffer_admit(queue, wire, b.used, b.size, b.alpha):
        return True
    for place in range(b.first_link, b.first_link + b.links):
        settle_link(run, run.lists[place])
    return shaping.can_shared_buffer_admit(queue, wire, b.used, b.size, b.alpha)


def no_room(run, link, wire):
    """Whether the buffer in front of a settled transmitter has no room for so many bytes."""
    if link.limits & tables.LIMIT_SHARED:
        return not memory_takes(run, link, wire)
    return link.buffer >= 0 and link.bytes + wire > link.buffer


def ring_full(link, packets):
    """Whether the ring of a settled transmitter has no room for so many packets."""
    return link.ring >= 0 and link.packets > 0 and link.packets + packets > link.ring


def wait_for_credit(link, start, wire):
    """Picoseconds that an skb waits for burst credit, which is then used."""
    credit, since = shaping.refill_credit(
        link.credit, link.credit_since, start, link.baseline, link.max_credit
    )
    credit, since, wait = shaping.spend_credit(credit, since, wire, link.baseline)
    if wait > 0 and link.credit_out == tables.NEVER:
        link.credit_out = start
    link.credit = credit
    link.credit_since = since
    return wait


def pieces_of(skb, visit):
    """Frames on a link for each wire packet of an skb."""
    return visit.fragments if skb.payload > visit.max_bytes else 1


def lost_packets(run, skb_id, link, pieces):
    """How many of an skb's wire packets the wire behind the transmitter of this row loses: those of which a frame is lost."""
    skb = run.skbs[skb_id]
    if link.loss == 0:
        return 0
    key, chance, lost = (fold(skb.key ^ run.chance, Tag.LOSS, skb.at), link.loss * DRAW_STEP, 0)
    for packet in range(skb.packets):
        for piece in range(packet * pieces, (packet + 1) * pieces):
            if uniform(key, piece) < chance:
                lost += 1
                break
    return lost


def cut_short(run, skb_id, link, over):
    """A port has no room for all packets of an skb: those that find none are taken off it, and stand under `Run.gone`. Whether
    some find room. ``over``: what each has besides its payload."""
    skb = run.skbs[skb_id]
    packets, mss = skb.packets, run.routes[skb.route].mss
    room = link.buffer - link.bytes
    fits = shaping.count_fitting_packets(
        room, mss + over, packets, skb.last_in - run.now, link.rate
    )
    if fits == 0:
        return False
    run.gone = packets - fits
    if fits < packets:
        take_off(skb, packets - fits, mss)
        came(run, link.station)
        dropped(run, link.station)
    return True


def take_off(skb, packets, mss):
    """An skb goes on with so many full packets less."""
    skb.packets -= packets
    skb.payload -= packets * mss
    skb.size -= packets * mss


def alternate(run, skb, link, until, one):
    """An skb that leaves a transmitter by then takes turns with the flows that have something there."""
    turns, flows = run.turns[link.turns - 1], 0
    turns[get_interleave_slot(skb.flow)] = until
    for turn in range(INTERLEAVE_SLOTS):
        flows += turns[turn] > run.now
    flows = min(flows, link.alternate)
    skb.turns = max(skb.turns, ((one * flows) << tables.TURN_BITS) + flows)


def front_at(run, link):
    """When an skb of a flow with nothing at this settled transmitter is served, if that is later than now."""
    if link.fair == 0 or link.newest == 0:
        return link.free_at
    entry_id, left = link.queued.head, run.card_units - 1
    while entry_id >= 0 and left > 0:
        entry_id = run.queued[entry_id].next
        left -= 1
    taken = run.queued[entry_id].first if entry_id >= 0 else link.free_at
    return min(link.free_at, max(taken, link.ahead_at))


def go_ahead(run, link, start, service):
    """An skb of a flow with nothing there is served before what waits. That is not moved; what comes later is."""
    station_id = link.station
    busy(run, station_id, link.free_at, link.free_at + service)
    waited(run, station_id, run.now, start - run.now)
    link.ahead_at = start + service
    link.free_at += service
    run.stations[station_id].served += 1


def link(run, skb_id, visit_id, troubled):
    """An skb's first packet reaches a transmitter, which is a visit that stands there among all. Whether some packets get
    further. `Run.gone`: how many found no room, though others did; if some link is ``troubled``, `Run.lost`: how many of those
    that are left the wire loses."""
    memory = view_ints(run)
    run.gone = 0
    run.visits += 1
    skb, visit = run.skbs[skb_id], run.visit_rows[visit_id]
    now, packets = run.now, skb.packets
    where = link_of(run, skb_id, visit)
    link = run.links[where]
    station_id = link.station
    came(run, station_id)
    settle_link(run, where)
    pieces = pieces_of(skb, visit)
    each = visit.overhead + (pieces - 1) * FRAGMENT_BYTES
    wire = max(skb.payload + packets * each, MIN_FRAME_BYTES * packets)
    limits = link.limits
    over = no_room(run, link, wire)
    full = ring_full(link, packets)
    if (
        over
        and packets > 1
        and not full
        and not limits & tables.LIMIT_SHARED
        and skb.kind == Carried.DATA
    ):
        over = not cut_short(run, skb_id, link, each)
        packets = skb.packets
        wire = max(skb.payload + packets * each, MIN_FRAME_BYTES * packets)
    if over or full:
        dropped(run, station_id)
        return False
    if wire != link.wire:  # a division takes as long as everything else here, and sizes repeat
        link.wire = wire
        link.service = max(1, wire * PS_BITS // link.rate) if link.rate > 0 else 1
    service, held = link.service, 0
    if limits:
        service = max(service, packets * pieces * link.packet)
    start, fair = max(now, link.free_at), 0
    one = service
    if packets > 1:
        one = shaping.compute_first_packet_ps(
            service, wire, run.routes[skb.route].mss + each if skb.payload else wire // packets
        )
    if limits & tables.LIMIT_FAIR:
        fair = run.fair.first + link.fair - 1 + select_flow_queue(skb.flow, link.queues)
        front = front_at(run, link)
    if fair > 0 and memory[fair] <= now < front < link.free_at:
        start = front
        finish = max(
            start + service, skb.last_in + shaping.compute_last_packet_ps(service, one, packets)
        )
        go_ahead(run, link, start, service)
    else:
        if limits & tables.LIMIT_CREDIT:
            held = wait_for_credit(link, start, wire)
        finish = max(
            start + held + service,
            skb.last_in + shaping.compute_last_packet_ps(service, one, packets),
        )
        busy(run, station_id, start, start + held + service)
        waited(run, station_id, now, start - now)
        if link.newest:
            append(run, link.queued, link.free_at, link.newest_bytes, link.newest)
        link.free_at = finish
        link.newest = packets
        link.newest_bytes = wire
        link.bytes += wire
        link.packets += packets
        if limits & tables.LIMIT_SHARED:
            run.shared[link.shared].used += wire
    if fair > 0:
        memory[fair] = finish
    station = run.stations[station_id]
    if 0 <= start < run.duration:
        station.bytes += wire
    if skb.split == tables.SPLIT_QUEUED:
        leaves(run, skb_id, finish)
    if troubled:
        run.lost = lost_packets(run, skb_id, link, pieces)
        if run.lost > 0:
            if run.lost == packets or skb.kind != Carried.DATA:
                return False
            take_off(skb, run.lost, run.routes[skb.route].mss)
    if limits & tables.LIMIT_TURNS and skb.packets > 1:
        alternate(run, skb, link, finish, held + one)
    spend(run, skb_id, station.part, start)
    first_out = start + held + one
    spend(run, skb_id, run.stages[visit.first_stage].part, first_out)
    if run.troubles:
        finish += link.delay
        first_out += link.delay
        spend(run, skb_id, LatencyComponent.WIRE, first_out)
    skb.last_in = finish
    skb.at += 1
    onward(run, skb_id, first_out)
    return True
