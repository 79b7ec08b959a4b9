"""Skbs on their way over the stations, and where their time went. Transmitters: netsim.simulation.dataplane.handlers.nic_tx;
receive queues: netsim.simulation.dataplane.handlers.nic_rx."""

from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import view_ints_after
from netsim.network.linux.conntrack.layout import node_at as tracked_at
from netsim.network.linux.conntrack.layout import tables_at
from netsim.network.linux.contention import add_contention_ps
from netsim.network.path.stage import StageContext
from netsim.simulation.dataplane.handlers.opcodes import Carried, Op
from netsim.simulation.dataplane.handlers.primitives import (
    at,
    clear_parts,
    release_attempt,
    release_connection,
    release_transfer,
)
from netsim.simulation.dataplane.keys import Phase, Tag, fold
from netsim.simulation.dataplane.tables import BY_NOBODY


def new_skb(run, route_id, payload, key, flow, kind, a, b, c, split):
    """An skb that stands before its first visit."""
    skb_id = run.skbs.free
    skb = run.skbs[skb_id]
    run.skbs.free = skb.route
    run.skbs.left -= 1
    skb.route = route_id
    skb.at = 0
    skb.payload = payload
    mss = run.routes[route_id].mss
    skb.packets = 1 if payload <= mss else -(-payload // mss)
    skb.key = key
    skb.flow = flow
    skb.last_in = run.now
    skb.accounted = run.now
    skb.kind = kind
    skb.owner = a
    skb.size = b
    skb.code = c
    skb.split = split
    skb.turns = 0
    skb.skbs = 1
    if kind <= Carried.REFUSED:
        run.attempts[a].refs += 1
    elif kind <= Carried.ACK:
        run.transfers[a].refs += 1
    elif kind >= Carried.RESET:
        run.connections[a].refs += 1
    if split:
        clear_parts(run.skb_parts[skb_id])
    return skb_id


@entry_point
def datagram(run, stream_id, number):
    """A stream sends a datagram, and will send the next one."""
    stream = run.streams[stream_id]
    key = fold(stream.key, Tag.DATAGRAM, number)
    following = run.now + stream.gap
    if following < stream.until:
        at(run, following, Phase.ARRIVAL, key, Op.DATAGRAM, stream_id, number + 1)
    stream.sent += 1
    skb_id = new_skb(
        run, stream.route, stream.bytes, key, number, Carried.DATAGRAM, stream_id, 0, 0, 0
    )
    onward(run, skb_id, run.now)


def free_skb(run, skb_id):
    """It is there, or lost, and what follows from that is known."""
    skb = run.skbs[skb_id]
    if skb.kind <= Carried.REFUSED:
        release_attempt(run, skb.owner)
    elif skb.kind <= Carried.ACK:
        release_transfer(run, skb.owner)
    elif skb.kind >= Carried.RESET:
        release_connection(run, skb.owner)
    skb.route = run.skbs.free
    run.skbs.free = skb_id
    run.skbs.left += 1


def untold(run, skb_id):
    """An skb is lost where nobody lacked room for it: of a datagram that is known."""
    skb = run.skbs[skb_id]
    if skb.kind == Carried.UDP:
        skb.code = BY_NOBODY


def spend(run, skb_id, part, until):
    """An skb whose time is split spends it on this part, up to then."""
    skb = run.skbs[skb_id]
    if skb.split and until > skb.accounted:
        run.skb_parts[skb_id][part] += until - skb.accounted
        skb.accounted = until


def stage_cost(run, stage_id, payload, packets):
    stage = run.stages[stage_id]
    if payload <= stage.over:
        return 0
    return stage.fixed + stage.per_packet * packets + stage.per_byte_fs * payload // 1000


def visit_row(run, route, step):
    """The visit that is a route's step: routes share their visits."""
    return run.visit_rows[view_ints_after(route)[step]]


def next_visit(run, skb):
    """The visit that an skb stands before."""
    return visit_row(run, run.routes[skb.route], skb.at)


def visit_cost(run, visit, payload, packets):
    """The cost of all its stages; the last one asked for is remembered (a route meets few sizes)."""
    if visit.payload == payload and visit.packets == packets:
        return visit.cost
    total = 0
    first = visit.first_stage
    for stage_id in range(first, first + visit.stages):
        total += stage_cost(run, stage_id, payload, packets)
    visit.payload = payload
    visit.packets = packets
    visit.cost = total
    return total


def crowded_stage(run, node_id, stage_id, cost):
    """What a stage takes beside what is noted, and with the entries that the node's tables have."""
    node, stage = run.nodes[node_id], run.stages[stage_id]
    entries = tracked_at(tables_at(run.flow_table), node.tracked).count
    return add_contention_ps(
        cost, stage.per_core, run.other_receivers, stage.chain, entries, node.buckets
    )


def crowded_cost(run, visit, payload, packets, least):
    """The cost of a visit of which some stage takes longer beside others."""
    total, first = 0, visit.first_stage
    for stage_id in range(first, first + visit.stages):
        cost = stage_cost(run, stage_id, payload, packets) + least
        total += crowded_stage(run, visit.where, stage_id, cost)
        least = 0
    return total


def spend_stages(run, skb_id, visit, when, least):
    """A visit from ``when`` on, stage by stage; ``least``: what the first one takes more."""
    skb = run.skbs[skb_id]
    payload, packets, accounted = skb.payload, skb.packets, skb.accounted
    split = run.skb_parts[skb_id]
    for number in range(visit.first_stage, visit.first_stage + visit.stages):
        stage, cost = run.stages[number], least + stage_cost(run, number, payload, packets)
        least = 0
        if visit.crowded:
            cost = crowded_stage(run, visit.where, number, cost)
        when += cost
        if when > accounted:
            split[stage.part] += when - accounted
            accounted = when
    skb.accounted = accounted


def onward(run, skb_id, first_in):
    """From here to the next station: delays need no event."""
    skb = run.skbs[skb_id]
    route = run.routes[skb.route]
    payload, packets = skb.payload, skb.packets
    while skb.at < route.visits:
        visit_id = view_ints_after(route)[skb.at]
        visit = run.visit_rows[visit_id]
        context = visit.context
        if context != StageContext.DELAY:
            key = fold(skb.key, Tag.VISIT, skb.at)
            if context == StageContext.LINK:
                at(run, first_in, Phase.ARRIVAL, key, Op.LINK, skb_id, visit_id)
            else:
                at(run, skb.last_in, Phase.ARRIVAL, key, Op.SOFTIRQ, skb_id, visit_id)
            return
        cost = visit_cost(run, visit, payload, packets)
        least = 1 if cost == 0 else 0
        if skb.split:
            spend_stages(run, skb_id, visit, first_in, least)
        first_in += cost + least
        skb.last_in += cost + least
        skb.at += 1
    if skb.kind == Carried.DATAGRAM and skb.last_in < run.until:
        run.streams[skb.owner].arrived += 1  # nobody waits for it: no event is needed
        free_skb(run, skb_id)
        return
    key = fold(skb.key, Tag.VISIT, skb.at)
    at(run, skb.last_in, Phase.ARRIVAL, key, Op.ARRIVED, skb_id)
