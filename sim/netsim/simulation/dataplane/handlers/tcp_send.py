"""One message over an open connection: what is sent when, and how it is acknowledged.

The receiver acknowledges skbs only while the sender still has some to send; what comes after carries
the last acknowledgements. The window is that of a congestion control (`netsim.network.linux.congestion`). What was lost
(`netsim.simulation.dataplane.handlers.tcp_loss`) is sent again before anything new, within the window.
"""

from netsim.core.jit.records import clear_row
from netsim.network.linux.congestion import steps
from netsim.network.linux.conntrack.layout import CLOSED_BY_SERVER, tables_at
from netsim.network.linux.conntrack.steps import end_connection as end_flow
from netsim.network.linux.segmentation import compute_skb_bytes, is_split_write_tail
from netsim.simulation.dataplane.handlers.cpu import start_work
from netsim.simulation.dataplane.handlers.opcodes import Carried, Op, Peer
from netsim.simulation.dataplane.handlers.primitives import append, at, new_row, pop_front
from netsim.simulation.dataplane.handlers.skb import new_skb, onward, stage_cost
from netsim.simulation.dataplane.handlers.tsq import throttled, wait
from netsim.simulation.dataplane.keys import Phase, Tag, fold
from netsim.simulation.dataplane.tables import NEVER, SPLIT_QUEUED

#: That leave in one picosecond; the others a picosecond later, so that memory is looked at meanwhile.
MAX_SKBS = 100


def rto(run, srtt, backoff):
    return min(run.rto_max, (srtt + run.rto_min) << min(backoff, 12))


def new_transfer(run, conn_id, back, size, key, kind, attempt_id):
    transfer_id = new_row(run, run.transfers)
    run.attempts[attempt_id].refs += 1
    transfer = run.transfers[transfer_id]
    clear_row(transfer)
    transfer.connection = conn_id
    transfer.back = back
    transfer.size = max(1, size)
    transfer.key = key
    transfer.kind = kind
    transfer.attempt = attempt_id
    transfer.thread = transfer.reader = -1
    transfer.unread.head = transfer.unknown.head = transfer.lost.head = transfer.leaving.head = -1
    transfer.armed = NEVER
    transfer.heard = transfer.probed = -NEVER
    return transfer_id


def new_connection(run, attempt_id, ways_id, flow_hash, control):
    """A connection that an attempt uses and no server has yet, with its windows in both directions."""
    conn_id = new_row(run, run.connections)
    conn = run.connections[conn_id]
    clear_row(conn)
    conn.ways = ways_id
    conn.hash = run.ways[ways_id].hidden or flow_hash
    conn.last = run.now
    conn.server = conn.flow = conn.writer = -1
    conn.attempt = attempt_id
    conn.refs = 1
    run.attempts[attempt_id].connection = conn_id
    for way in range(2):
        steps.init_connection(
            conn.back if way else conn.there, control, run.initial_window, conn.hash + way
        )
    return conn_id


def measured(conn, rtt):
    """The first round trip of a connection, that of the handshake."""
    conn.srtt = rtt
    steps.set_handshake_rtt(conn.there, rtt)
    steps.set_handshake_rtt(conn.back, rtt)


def window_of(run, transfer_id):
    """The congestion window of a transfer's direction."""
    transfer = run.transfers[transfer_id]
    conn = run.connections[transfer.connection]
    return conn.back if transfer.back else conn.there


def route_row(run, transfer_id):
    """The route of a transfer's skbs."""
    transfer = run.transfers[transfer_id]
    ways = ways_of(run, transfer.connection)
    return run.routes[ways.reply if transfer.back else ways.request]


def ways_of(run, conn_id):
    return run.ways[run.connections[conn_id].ways]


def mss_of(run, transfer_id):
    return route_row(run, transfer_id).mss


def pieces_of(run, transfer_id):
    """Wire packets that a transfer's receiver handles together where that cannot merge them; 0: it can."""
    return 0 if run.transfers[transfer_id].reader < 0 else route_row(run, transfer_id).pieces


def start_transfer(run, transfer_id):
    """Slow start after idle, then what the window allows."""
    transfer = run.transfers[transfer_id]
    conn = run.connections[transfer.connection]
    window = window_of(run, transfer_id)
    now = run.now
    steps.on_idle_restart(
        window, now, now - conn.last, rto(run, window.srtt_ps, 0), run.initial_window
    )
    conn.last = now
    mss = mss_of(run, transfer_id)
    if transfer.size > run.unit_bytes // mss * mss:
        transfer.small = route_row(run, transfer_id).queue
    pump(run, transfer_id, True)


def pump(run, transfer_id, writing):
    """Send what is lost and then what is new, as far as the windows allow; ``writing``: new data are not there before the
    thread writes them. Of a sender that had to wait for its window, the next skb is full whatever it writes."""
    transfer, window, mss = (
        run.transfers[transfer_id],
        window_of(run, transfer_id),
        mss_of(run, transfer_id),
    )
    conn = run.connections[transfer.connection]
    skbs, held, most = 0, False, 0
    while not conn.closed:
        allowed = window.cwnd * mss
        if transfer.lost.head >= 0:
            size = fitting(transfer, run.queued[transfer.lost.head].first, allowed, mss)
        elif transfer.sent < transfer.size and not transfer.sending:
            most = largest(run, transfer, window, mss)
            if writing:
                held = is_split_write_tail(transfer.sent, transfer.write, most, mss)
                most = compute_skb_bytes(transfer.sent, transfer.write, most, mss)
            left = min(transfer.size - transfer.sent, most)
            if pieces_of(run, transfer_id) > 0:
                left = min(left, pieces_of(run, transfer_id) * mss)
            if transfer.in_flight + left > allowed:
                window.cwnd_limited_at_ps = run.now
            size = fitting(transfer, left, min(allowed, run.window_bytes), mss)
        else:
            if not transfer.sending:
                steps.on_app_limited(window, -(-transfer.in_flight // mss))
            return
        if size == 0 or (transfer.small > 0 and throttled(run, transfer_id, window, size, mss)):
            return
        skbs += 1
        if window.next_send_ps > run.now or skbs > MAX_SKBS:
            wait(run, transfer_id, max(window.next_send_ps, run.now + 1))
            return
        steps.advance_pacing(window, run.now, -(-size // mss))
        if transfer.lost.head >= 0:
            send_again(run, transfer_id, size)
            continue
        transfer.sent += size
        transfer.in_flight += size
        transfer.count += 1
        if transfer.thread < 0:
            send_skb(run, transfer_id, size, transfer.count, 0)
        else:
            pay(run, transfer_id, size, most, held)


def largest(run, transfer, window, mss):
    """The largest skb: what TSO takes, or less where the connection is slow and the message more than one skb."""
    whole = run.unit_bytes // mss * mss
    if transfer.size <= whole:
        return whole
    return min(whole, steps.compute_skb_packets(window) * mss)


def fitting(transfer, size, window, mss):
    """How many bytes of an skb the window takes; one segment, if nothing is on its way."""
    room = window - transfer.in_flight
    if size > room:
        size = min(size, max(room // mss * mss, 0 if transfer.in_flight else mss))
    return size


def send_again(run, transfer_id, size):
    """Send what was lost first once more; a part of it is an skb of its own."""
    transfer = run.transfers[transfer_id]
    entry = run.queued[transfer.lost.head]
    code = entry.second
    if size < entry.first:
        entry.first -= size
        transfer.count += 1
        code = transfer.count * 64 + (code & 63)
    else:
        pop_front(run, transfer.lost)
    transfer.holes -= size
    transfer.in_flight += size
    send_skb(run, transfer_id, size, code >> 6, code & 63)


def end_cost(run, route, first, count, size, goes_on):
    """What a thread at one end of a route does; ``goes_on``: with what it is at already."""
    packets, cost = max(1, -(-size // route.mss)), 0
    for stage_id in range(first, first + count):
        cost += stage_cost(run, stage_id, size, packets)
        if goes_on:
            cost -= run.stages[stage_id].fixed
    return cost


def pay(run, transfer_id, size, unit, held):
    """The sending thread pays for an skb of a large message before it leaves. ``unit``: bytes of the skb that would begin here; ``held``: it is the
    first of two into which the end of a write is cut. A piece of an skb that the thread is at already costs none of what an skb does."""
    transfer = run.transfers[transfer_id]
    transfer.sending = 1
    transfer.number = transfer.count
    route = route_row(run, transfer_id)
    goes_on = pieces_of(run, transfer_id) > 0 and transfer.begun > 0
    if not goes_on:
        transfer.begun = unit
    transfer.begun -= size
    cost = end_cost(run, route, route.first_send, route.sends, size, goes_on)
    if held and not goes_on:
        for stage_id in range(route.first_send, route.first_send + route.sends):
            cost += run.stages[stage_id].held
    start_work(run, transfer.thread, cost, Op.DID_PAY, transfer_id, size)


def paid(run, transfer_id, size):
    """The skb leaves. Whether the connection is closed instead."""
    transfer = run.transfers[transfer_id]
    transfer.sending = 0
    if run.connections[transfer.connection].closed:
        return True
    send_skb(run, transfer_id, size, transfer.number, 0)
    pump(run, transfer_id, True)
    return False


def send_skb(run, transfer_id, size, number, losses):
    transfer = run.transfers[transfer_id]
    conn_id = transfer.connection
    conn = run.connections[conn_id]
    if conn.closed or (transfer.back and conn.peer >= Peer.RESET):
        return
    ways = ways_of(run, conn_id)
    route_id = ways.reply if transfer.back else ways.request
    code = number * 64 + losses
    key = fold(transfer.key, Tag.UNIT, code)
    skb_id = new_skb(run, route_id, size, key, conn.hash, Carried.DATA, transfer_id, size, code, 1)
    if transfer.small > 0:
        transfer.queued += size
        run.skbs[skb_id].split = SPLIT_QUEUED
    window = window_of(run, transfer_id)
    stamp = steps.on_send(window, run.now, transfer.in_flight == size)
    run.skbs[skb_id].sent = stamp
    if steps.needs_rate_samples(window):
        append(
            run, window.rate_snapshots, stamp, window.prior_delivered, window.prior_delivered_at_ps
        )
        append(run, window.rate_snapshots, window.prior_first_sent_ps)
    onward(run, skb_id, run.now)


def grow(run, transfer_id, size, sent, rtt, again):
    """An acknowledgement of what is still counted as on its way."""
    transfer, window, mss = (
        run.transfers[transfer_id],
        window_of(run, transfer_id),
        mss_of(run, transfer_id),
    )
    if steps.needs_rate_samples(window):
        recall(run, window, sent, rtt)
    steps.on_ack(window, run.now, -(-size // mss), -(-transfer.in_flight // mss), sent, rtt, again)
    if sent == transfer.probed and transfer.unknown.head < 0:
        steps.on_loss_probe_ack(window, -(-(transfer.in_flight - size) // mss))


def recall(run, window, sent, rtt):
    """What was kept of an skb that is acknowledged; of those before it, nothing is needed any more."""
    window.prior_delivered = -1
    while window.rate_snapshots.head >= 0 and run.queued[window.rate_snapshots.head].first <= sent:
        entry = pop_front(run, window.rate_snapshots)
        timed = entry.first == sent and rtt >= 0
        if timed:
            window.prior_delivered = entry.second
            window.prior_delivered_at_ps = entry.third
        entry = pop_front(run, window.rate_snapshots)
        if timed:
            window.prior_first_sent_ps = entry.first


def data_read(run, transfer_id, size, code, sent):
    """An skb that was there is acknowledged. Whether it was the last one."""
    transfer = run.transfers[transfer_id]
    if transfer.sent < transfer.size or transfer.holes > 0:
        conn, ways = run.connections[transfer.connection], ways_of(run, transfer.connection)
        route_id = ways.reply_ack if transfer.back else ways.request_ack
        key = fold(transfer.key, Tag.ACK, code >> 6)
        skb_id = new_skb(run, route_id, 0, key, conn.hash, Carried.ACK, transfer_id, size, code, 0)
        run.skbs[skb_id].sent = sent
        onward(run, skb_id, run.now)
        return False
    over = transfer.arrived >= transfer.size and transfer.unread.head < 0
    if over:
        grow(run, transfer_id, size, sent, -1, code & 63 > 0)
    transfer.in_flight -= size
    return over


def accepts(run, conn):
    """A task takes a connection off its listen queue. Whether it was still there."""
    if conn.accepted:
        return False
    conn.accepted = 1
    run.servers[conn.server].waiting -= 1
    return True


def leaves_server(run, conn):
    """A connection is none of its task's any more, neither in its listen queue nor, if that is still the same process, among those it has."""
    if conn.server >= 0 and not conn.accepted:
        run.servers[conn.server].waiting -= 1
    if run.bounds.rows > 0 and conn.server >= 0:
        server = run.servers[conn.server]
        if server.bound and conn.life == server.life:
            run.bounds[server.bound - 1].open -= 1


def hang_up(run, conn_id):
    """The client closes a connection on which nothing is under way: both ends say so."""
    conn = run.connections[conn_id]
    if run.closing and not conn.closed and conn.srtt > 0 and conn.peer <= Peer.CLOSING:
        send_fin(run, conn_id, 0)
    close(run, conn_id)


def send_fin(run, conn_id, back):
    """An end's FIN. With the client's go its two packets without anything else, which acknowledge the handshake and the server's
    FIN: all three meet the same, and nobody waits for them."""
    conn, ways = run.connections[conn_id], ways_of(run, conn_id)
    route_id = ways.request_ack if back else ways.reply_ack
    key = fold(conn.key, Tag.FIN, back)
    skb_id = new_skb(run, route_id, 0, key, conn.hash, Carried.FIN, conn_id, back, 0, 0)
    run.skbs[skb_id].packets = 1 if back else 3
    onward(run, skb_id, run.now)


def close(run, conn_id):
    conn = run.connections[conn_id]
    if conn.closed:
        return
    conn.closed = 1
    leaves_server(run, conn)
    if conn.flow >= 0:
        first = conn.peer == Peer.CLOSING or conn.peer == Peer.RESET
        end_flow(tables_at(run.flow_table), conn.flow, run.now, CLOSED_BY_SERVER if first else 0)
    transfer_id = conn.writer
    if transfer_id >= 0 and run.transfers[transfer_id].writes:
        key = fold(run.transfers[transfer_id].key, Tag.ABORT, 0)
        at(run, run.now + conn.srtt // 2 + 1, Phase.FINISH, key, Op.ABORT, transfer_id)
