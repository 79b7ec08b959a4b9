"""Links in trouble, nodes without power, tasks that end: what skbs meet there."""

from netsim.network.linux.conntrack.layout import flow_at, tables_at
from netsim.network.path.stage import StageContext
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.nic_tx import link, link_of, settle_link
from netsim.simulation.dataplane.handlers.opcodes import Carried, Op
from netsim.simulation.dataplane.handlers.primitives import at, came, dropped
from netsim.simulation.dataplane.handlers.skb import free_skb, next_visit, untold, visit_row
from netsim.simulation.dataplane.handlers.tcp_loss import thinned
from netsim.simulation.dataplane.keys import Phase, Tag, fold, name_key
from netsim.simulation.dataplane.random_streams import DRAW_STEPS, uniform

LATE = name_key("late")


def link_before(run, skb_id):
    """The transmitter that an skb stands before."""
    return link_of(run, skb_id, next_visit(run, run.skbs[skb_id]))


def origin_of(run, skb_id):
    """The node whose card an skb on its way to a port left last, through whatever switches and cards of hypervisors, or -1."""
    skb = run.skbs[skb_id]
    for place in range(skb.at - 1, -1, -1):
        visit = visit_row(run, run.routes[skb.route], place)
        if visit.context == StageContext.SOFTIRQ:
            return -1
        if visit.context == StageContext.LINK:
            link = run.links[link_of(run, skb_id, visit)]
            if not link.port and link.node >= 0:
                return link.node
    return -1


def elsewhere(run, skb_id):
    """Whether an skb that a client outside sent stands before the first node and the entry's virtual address is not there
    (`Run.entry_holder`)."""
    skb = run.skbs[skb_id]
    if skb.kind in (Carried.DATA, Carried.ACK):
        if run.transfers[skb.owner].back != (skb.kind == Carried.ACK):
            return False
    elif skb.kind not in (Carried.SYN, Carried.UDP):
        return False
    return run.links[link_before(run, skb_id)].node != run.entry_holder - 1 and from_outside(
        run, skb_id
    )


def from_outside(run, skb_id):
    """Whether an skb at a transmitter comes from the world outside and is about to enter its first node."""
    skb, link = run.skbs[skb_id], run.links[link_before(run, skb_id)]
    if not link.port or link.node < 0:
        return False
    for place in range(skb.at):
        visit = visit_row(run, run.routes[skb.route], place)
        if visit.context == StageContext.SOFTIRQ:
            return False
        if visit.context == StageContext.LINK and not run.links[link_of(run, skb_id, visit)].port:
            return False
    return True


def turned_away(run, skb_id):
    """What became of such an skb: whoever has the address answers what is no SYN with RST, which is there half a round trip
    later (another node has the address now and knows nothing of the connection). False: it is lost."""
    skb = run.skbs[skb_id]
    if skb.kind in (Carried.SYN, Carried.UDP) or run.entry_holder < 0:
        untold(run, skb_id)
        return False
    transfer = run.transfers[skb.owner]
    when = run.now + run.connections[transfer.connection].srtt // 2 + 1
    key = fold(transfer.key, Tag.RESET, skb.code)
    at(run, when, Phase.TIMEOUT, key, Op.END, transfer.attempt, RequestOutcome.RESET)
    free_skb(run, skb_id)
    return True


def passes(run, skb_id):
    """Whether a transmitter takes an skb at all."""
    link = run.links[link_before(run, skb_id)]
    origin = origin_of(run, skb_id) if link.apart else -1
    if link.cut or origin < 0:
        return not link.cut
    here, there = run.nodes[link.node].group, run.nodes[origin].group
    return here < 0 or there < 0 or here == there


def troubled_link(run, skb_id, visit_id):
    """An skb's first packet reaches a transmitter while some link is in trouble. Whether anything goes on."""
    where = link_before(run, skb_id)
    if not passes(run, skb_id):
        run.visits += 1
        came(run, run.links[where].station)
        settle_link(run, where)
        dropped(run, run.links[where].station)
        untold(run, skb_id)
        return False
    run.lost = 0
    usual = run.links[where].loss
    if run.outside_loss | run.outside_late and from_outside(run, skb_id):
        late(run, skb_id, run.links[where].node)
        run.links[where].loss = max(usual, run.outside_loss)
    goes_on = link(run, skb_id, visit_id, True)
    run.links[where].loss = usual
    if run.gone > 0:
        thinned(run, skb_id, run.gone, 1)
        run.gone = 0
    if run.lost > 0:
        if goes_on:
            thinned(run, skb_id, run.lost, 0)
        else:
            untold(run, skb_id)
    return goes_on


def late(run, skb_id, node_id):
    """Some packets of an skb come a second time, long after the first. Conntrack of kernels before 6.1 takes them for invalid (6e250dcbff1d), so they
    are not translated: the node itself answers with RST, and the connection is reset."""
    skb = run.skbs[skb_id]
    if skb.kind != Carried.DATA or not run.outside_late or not run.nodes[node_id].strict:
        return
    transfer = run.transfers[skb.owner]
    conn = run.connections[transfer.connection]
    if conn.closed or conn.flow < 0 or flow_at(tables_at(run.flow_table), conn.flow).nat_space == 0:
        return
    key = fold(skb.key ^ run.chance ^ LATE, Tag.LOSS, skb.at)
    for packet in range(skb.packets):
        if uniform(key, packet) * DRAW_STEPS < run.outside_late:
            when = run.now + conn.srtt + 1
            again = fold(transfer.key, Tag.RESET, skb.code)
            at(run, when, Phase.TIMEOUT, again, Op.END, transfer.attempt, RequestOutcome.RESET)
            return


def stands_in(run, skb_id, node_id):
    """Whether an skb on its way is in a node or in its card: before one of its stations, or, at the end of its route or before a switch
    port, behind one."""
    skb = run.skbs[skb_id]
    route, place = run.routes[skb.route], skb.at
    arrived = place == route.visits
    if not arrived:
        visit = visit_row(run, route, place)
        if visit.context == StageContext.SOFTIRQ:
            return visit.where == node_id
        link = run.links[link_of(run, skb_id, visit)]
        if not link.port:
            return link.node == node_id
    if place == 0:
        return False
    visit = visit_row(run, route, place - 1)
    if visit.context == StageContext.LINK:
        return run.links[link_of(run, skb_id, visit)].node == node_id
    return arrived and visit.where == node_id
