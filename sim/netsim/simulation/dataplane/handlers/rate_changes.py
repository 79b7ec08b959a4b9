"""A speed changes: what is under way on a node whose processors others take, or at a link with another rate, goes on at the new one.

Work and skbs know when they end as they begin, so these times are moved: what is left until then becomes ``share`` of itself.
"""

from netsim.core.jit.compiled import entry_point
from netsim.network.path.stage import StageContext
from netsim.results.records.latency_components import COMPONENT_COUNT, LatencyComponent
from netsim.simulation.dataplane.events.queue import queue
from netsim.simulation.dataplane.handlers.cpu import give_way, next_thread
from netsim.simulation.dataplane.handlers.eevdf import ran
from netsim.simulation.dataplane.handlers.nic_tx import link_of
from netsim.simulation.dataplane.handlers.opcodes import Op
from netsim.simulation.dataplane.handlers.primitives import at, no_longer_busy
from netsim.simulation.dataplane.handlers.run_queue import core_number
from netsim.simulation.dataplane.handlers.skb import visit_cost, visit_row
from netsim.simulation.dataplane.handlers.tcp_send import route_row
from netsim.simulation.dataplane.keys import Phase, Tag, fold
from netsim.simulation.dataplane.tables import NOWHERE

LONGEST = 4.0e18  # ps: later than any run ends


def moved(run, when, share):
    """A time that is to come, with so much left until then."""
    if when <= run.now:
        return when
    return run.now + max(1, int(min((when - run.now) * share, LONGEST)))


@entry_point
def change_speed(run, node_id, share):
    """A node's processors are slower or faster from now on. Receive work on cores that other nodes share stays as it is."""
    node = run.nodes[node_id]
    for index in range(node.cores):
        core_id = core_number(run, node_id, index)
        core = run.cores[core_id]
        if not node.shared:
            before = core.softirq_until
            core.softirq_until = moved(run, before, share)
            node.softirq_until = max(node.softirq_until, core.softirq_until)
            no_longer_busy(run, core.station, core.softirq_until, before)
        if core.thread >= 0:
            give_way(run, core, ran(run, core))
            core.thread = -1
        thread_id = core.first_waiting
        for _ in range(core.waiting):
            work_at(run, thread_id, node_id, share)
            thread_id = run.threads[thread_id].next
        next_thread(run, core_id)
    if not node.shared:
        for number in range(node.first_ring, node.first_ring + node.rings):
            ring = run.rings[number]
            if ring.queued.head >= 0:
                before = run.queued[ring.queued.tail].first
                move_queue(run, ring.queued, share)
                no_longer_busy(run, ring.station, run.queued[ring.queued.tail].first, before)
    move_units(run, node_id, -1, share)


def work_at(run, thread_id, node_id, share):
    """What is left of a thread's work, if it runs on this node."""
    thread = run.threads[thread_id]
    if thread.node == node_id and thread.remaining > 0:
        left = max(1, int(min(thread.remaining * share, LONGEST)))
        thread.cost += left - thread.remaining
        thread.remaining = left


def move_queue(run, waiting, share):
    """When what waits somewhere has left."""
    number = waiting.head
    while number >= 0:
        entry = run.queued[number]
        entry.first = moved(run, entry.first, share)
        number = entry.next


@entry_point
def change_rate(run, link_id, share):
    """A transmitter is slower or faster from now on."""
    link = run.links[link_id]
    if link.newest == 0 or link.free_at <= run.now:
        return
    before = link.free_at
    link.free_at = moved(run, before, share)
    no_longer_busy(run, link.station, link.free_at, before)
    move_queue(run, link.queued, share)
    move_units(run, -1, link_id, share)
    for transfer_id in range(run.transfers.rows):
        transfer = run.transfers[transfer_id]
        if (
            transfer.refs > 0
            and transfer.leaving.head >= 0
            and leaves_by(run, transfer_id, link_id)
        ):
            move_queue(run, transfer.leaving, share)
            if transfer.waits:
                key = fold(transfer.key, Tag.PACE, -transfer.waited)
                at(run, run.now + 1, Phase.TIMEOUT, key, Op.PACE, transfer_id)


def leaves_by(run, transfer_id, link_id):
    """Whether a transfer's sender has this card."""
    visit = visit_row(run, route_row(run, transfer_id), 0)
    return visit.context == StageContext.LINK and visit.where <= link_id < visit.where + visit.lanes


def move_units(run, node_id, link_id, share):
    """Skbs that a node's softirq, or a transmitter, has taken and that are not out yet come at other times."""
    run.retimed += 1
    for number in range(run.events.rows):
        event = run.events[number]
        if event.where == NOWHERE or event.c == run.retimed:
            continue
        if event.operation in (Op.LINK, Op.SOFTIRQ, Op.ARRIVED):
            late = since_station(run, event.a, node_id, link_id)
            if late >= 0 and event.time - late > run.now:
                skb = run.skbs[event.a]
                time = moved(run, event.time - late, share) + late
                skb.last_in = moved(run, skb.last_in - late, share) + late
                if skb.split:
                    spend_less(run, event.a, event.time - time)
                queue(run, time, event.order, event.operation, event.a, event.b, run.retimed)
                event.operation = Op.NOTHING
        elif event.operation == Op.ENQUEUE and node_id >= 0:  # held back by its quota
            work_at(run, event.b, node_id, share)


def since_station(run, skb_id, node_id, link_id):
    """How long an skb is on wires since this station; -1 if it was not the last one that it met."""
    skb, delay = run.skbs[skb_id], 0
    route = run.routes[skb.route]
    for place in range(skb.at - 1, -1, -1):
        visit = visit_row(run, route, place)
        if visit.context == StageContext.SOFTIRQ:
            return delay if visit.where == node_id else -1
        if visit.context == StageContext.LINK:
            if link_id < 0 or link_of(run, skb_id, visit) != link_id:
                return -1
            return delay + run.links[link_id].delay
        delay += max(1, visit_cost(run, visit, skb.payload, skb.packets))
    return -1


def spend_less(run, skb_id, ps):
    """The parts of an skb's time that have been noted already: waiting for a processor first."""
    skb, parts = run.skbs[skb_id], run.skb_parts[skb_id]
    skb.accounted -= ps
    if ps < 0:
        parts[LatencyComponent.QUEUE_CPU] -= ps
        return
    for k in range(-1, COMPONENT_COUNT):
        part = LatencyComponent.QUEUE_CPU if k < 0 else k
        less = min(parts[part], ps)
        parts[part] -= less
        ps -= less
