"""Streams of UDP datagrams: sockets that send in turn, and what becomes of what they sent.

A socket is one flow for all tables on the way: its first datagram makes the entries and lets a balancer choose, like a SYN, and
nothing comes back. Every other one goes where the entries lead (`netsim.network.linux.conntrack.datagrams`), which may be a task that is
gone. It belongs to one thread, which sends one datagram after the other. At the other end a datagram waits in
the receive buffer of its task's socket until a worker takes it; what finds no room anywhere is lost, and nobody knows.

The name is looked up once: a socket keeps its address. What a client outside sends to a node that the entry does not use any more
goes on as a new flow by another node, since that is what a proxy in front of a swarm does.
"""

from netsim.network.linux.conntrack.datagrams import match_datagram, track_datagram
from netsim.network.linux.conntrack.layout import (
    ACCEPTED,
    NO_DESTINATION,
    NO_ENTRY,
    UDP_ACTIVE,
    flow_at,
    tables_at,
    timer_list_at,
)
from netsim.network.linux.conntrack.names import has_vip_record, is_destination_available
from netsim.network.linux.udp import can_buffer_accept
from netsim.network.path.stage import StageContext
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.connect import connect, not_out
from netsim.simulation.dataplane.handlers.connection_pool import forget_connection, new_slot
from netsim.simulation.dataplane.handlers.cpu import start_work
from netsim.simulation.dataplane.handlers.dns import name_known
from netsim.simulation.dataplane.handlers.latency_breakdown import fill, stages_cost, take, worked
from netsim.simulation.dataplane.handlers.opcodes import Carried, Cut, Op, Serving
from netsim.simulation.dataplane.handlers.primitives import append, came, dropped, pop_front, push
from netsim.simulation.dataplane.handlers.requests import end, only_attempt
from netsim.simulation.dataplane.handlers.server import done_with
from netsim.simulation.dataplane.handlers.skb import new_skb, next_visit, onward
from netsim.simulation.dataplane.handlers.tcp_handshake import (
    NO_WAYS,
    balanced,
    hindered,
    port_closed,
    silent,
)
from netsim.simulation.dataplane.handlers.tcp_send import ways_of
from netsim.simulation.dataplane.keys import Tag, fold
from netsim.simulation.dataplane.tables import (
    BY_NOBODY,
    BY_TABLES,
    DATAGRAM,
    DNS_NONE,
    MESHED,
    NEVER,
)


def socket_of(run, attempt_id):
    """The row of the socket of a datagram."""
    return run.sockets[run.attempts[attempt_id].socket]


def arrives(run, workload_id, index):
    """A datagram is made, and put into its socket. Its request, -1 if the socket's process is gone."""
    workload = run.workloads[workload_id]
    socket_id = run.lists[workload.sockets + index % workload.flows]
    socket = run.sockets[socket_id]
    if run.clients[socket.client].life & 1:
        return -1
    key = fold(workload.key, Tag.ARRIVAL, index)
    attempt_id = only_attempt(run, socket.client, key, workload_id, index, DATAGRAM)
    run.attempts[attempt_id].socket = socket_id
    append(run, socket.queued, attempt_id)
    if socket.queued.head == socket.queued.tail:
        push(run, Op.SENDMSG, attempt_id)
    return run.attempts[attempt_id].request


def following(run, socket):
    """The socket's thread takes the next one."""
    pop_front(run, socket.queued)
    if socket.queued.head >= 0:
        push(run, Op.SENDMSG, run.queued[socket.queued.head].first)


def left(run, conn_id):
    """Whether the entry in front of the swarm uses a flow's node, or the port on it, for nothing new any more."""
    conn = run.connections[conn_id]
    client = run.clients[conn.client]
    if client.who >= 0:
        return False
    if client.vias > 0:
        return not not_out(run, client.entries, conn.via)
    if not client.host:
        return False
    if client.names >= 0 and not is_destination_available(
        tables_at(run.flow_table), client.names, conn.candidate, run.now
    ):
        return True
    return not not_out(run, client.entries, conn.candidate)


def meets(run, conn_id):
    """A datagram passes the tables; NO_WAYS if those to its back end have to be made first."""
    conn, tables = run.connections[conn_id], tables_at(run.flow_table)
    if conn.closed:
        return ACCEPTED
    entry = match_datagram(tables, conn.flow, run.now)
    if entry == NO_ENTRY:
        if run.now < conn.served:
            conn.served = run.now + timer_list_at(tables, UDP_ACTIVE).timeout_ps
            return NO_DESTINATION
        met = balanced(run, conn_id)
        if met != ACCEPTED:
            if met == NO_DESTINATION and conn.stage == Serving.IDLE:
                strays(run, conn)
            return met
        ways = ways_of(run, conn_id)
        met = track_datagram(tables, conn.flow, ways.namespaces, ways.space, run.now)
        conn.met = met
        return NO_ENTRY if met == ACCEPTED else met
    conn.met = entry
    return entry


def strays(run, conn):
    """A flow to a port of the mesh that nobody serves: no rule translates it yet, and conntrack remembers that for as long as it sends
    (moby#35135: NAT rules are asked for new entries only)."""
    tables = tables_at(run.flow_table)
    balancer_id = flow_at(tables, conn.flow).balancer_id
    if run.clients[conn.client].balanced == MESHED and not has_vip_record(
        tables, balancer_id, run.now
    ):
        conn.served = run.now + timer_list_at(tables, UDP_ACTIVE).timeout_ps


def balances(run, skb_id):
    """A datagram comes to the node that balances it: as `meets`."""
    skb = run.skbs[skb_id]
    attempt = run.attempts[skb.owner]
    conn = run.connections[attempt.connection]
    if run.clients[conn.client].at_send:
        return ACCEPTED
    met = meets(run, attempt.connection)
    if met == NO_WAYS:
        return met
    if met < 0:
        skb.code = BY_TABLES
        return met
    conn.stage = Serving.SERVED
    attempt.ways = conn.ways
    ways = ways_of(run, attempt.connection)
    skb.route = ways.syn if met == NO_ENTRY else ways.request
    return met


def opens(run, attempt_id):
    """A socket looks up its name, which takes no time, and makes a flow. False: ways have to be made, then again."""
    attempt, socket = run.attempts[attempt_id], socket_of(run, attempt_id)
    client, slot = run.clients[socket.client], run.slots[socket.slot]
    if client.dns != DNS_NONE:
        cut = run.clients[client.answer].cut
        if cut & Cut.DNS or not name_known(run, attempt_id):
            end(run, attempt_id, RequestOutcome.DNS)
            return True
    attempt.slot = socket.slot
    if not connect(run, attempt_id):
        return False
    attempt.slot = -1
    if slot.connection >= 0:
        conn = run.connections[slot.connection]
        conn.accepted = 1
        conn.attempt = -1  # it belongs to all of them
        conn.served = -NEVER
    return True


def sendmsg(run, attempt_id):
    """The socket's thread takes a datagram. False: ways have to be made, then again."""
    attempt, socket = run.attempts[attempt_id], socket_of(run, attempt_id)
    fill(run, attempt_id, LatencyComponent.QUEUE_CONNECTION)
    if socket.slot < 0:
        socket.slot = new_slot(run, socket.client, socket.number)
    slot = run.slots[socket.slot]
    if slot.connection >= 0 and left(run, slot.connection):
        forget_connection(run, slot)
    if slot.connection < 0:
        if not opens(run, attempt_id):
            return False
        if slot.connection < 0:
            following(run, socket)
            return True
    conn_id = slot.connection
    conn = run.connections[conn_id]
    if attempt.connection < 0:
        attempt.connection = conn_id
        conn.refs += 1
    first = conn.stage == Serving.IDLE
    if run.clients[conn.client].at_send:
        met = meets(run, conn_id)
        if met == NO_WAYS:
            return False
        if met < 0:
            following(run, socket)
            end(run, attempt_id, hindered(conn))
            return True
        conn.stage = Serving.SERVED
        first = met == NO_ENTRY
    attempt.ways = conn.ways
    ways = ways_of(run, conn_id)
    send(run, attempt_id, slot.thread, ways.syn if first else ways.request)
    return True


def send(run, attempt_id, thread_id, route_id):
    """The system call of a thread; the outside has none."""
    if thread_id < 0:
        leave(run, attempt_id, route_id)
        return
    route, size = run.routes[route_id], socket_of(run, attempt_id).bytes
    cost = stages_cost(run, attempt_id, route, route.first_send, route.sends, size)
    start_work(run, thread_id, cost, Op.DID_SENDMSG, attempt_id, route_id)


def leave(run, attempt_id, route_id):
    """Out of the socket, and on to the next one."""
    attempt, socket = run.attempts[attempt_id], socket_of(run, attempt_id)
    worked(run, attempt_id)
    key, flow = fold(attempt.key, Tag.UNIT, 0), run.connections[attempt.connection].hash
    skb_id = new_skb(run, route_id, socket.bytes, key, flow, Carried.UDP, attempt_id, 0, 0, 1)
    onward(run, skb_id, run.now)
    following(run, socket)


def received(run, skb_id):
    """A datagram is at the receiver's socket. The outside is done with it at once."""
    attempt_id = run.skbs[skb_id].owner
    attempt = run.attempts[attempt_id]
    conn, ways = run.connections[attempt.connection], run.ways[attempt.ways]
    take(run, attempt_id, run.skb_parts[skb_id], LatencyComponent.QUEUE_OTHER)
    server_id, server = ways.server, run.servers[ways.server]
    if silent(run, conn, server_id):
        end(run, attempt_id, RequestOutcome.TIMEOUT)
        return
    if server_id < 0:
        done_with(run, attempt_id, RequestOutcome.COMPLETED)
        return
    if port_closed(run, attempt_id, conn, server):
        end(run, attempt_id, RequestOutcome.REFUSED)
        return
    socket = socket_of(run, attempt_id)
    size = socket.truesize_by_card if ways.card else socket.truesize
    if can_buffer_accept(server.buffered, size, server.buffer, server.has_to_fit):
        server.buffered += size
        attempt.charged = size
        attempt.held = server.life + 1
        push(run, Op.SERVE, attempt_id)
    else:
        came(run, server.station)
        dropped(run, server.station)
        end(run, attempt_id, RequestOutcome.BUFFER_FULL)


def lost(run, skb_id):
    """It was dropped at a station, the tables did not take it, or nobody was there."""
    skb = run.skbs[skb_id]
    attempt_id = skb.owner
    if skb.code == BY_NOBODY:
        fate = RequestOutcome.TIMEOUT
    elif skb.code == BY_TABLES:
        fate = hindered(run.connections[run.attempts[attempt_id].connection])
    else:
        visit = next_visit(run, skb)
        if visit.context == StageContext.LINK:
            fate = RequestOutcome.QUEUE_FULL
        elif skb.payload > visit.max_bytes:
            fate = RequestOutcome.MTU
        else:
            fate = RequestOutcome.RING_FULL
    end(run, attempt_id, fate)
