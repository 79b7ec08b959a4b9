"""Who answers a new connection, and the handshake: IPVS, the tables on the way, SYN and its answer."""

from netsim.network.linux.conntrack import steps, timers
from netsim.network.linux.conntrack.layout import (
    ACCEPTED,
    DESTINATION_REMOVED,
    NO_DESTINATION,
    NO_NAT_PORT,
    TABLE_FULL,
    tables_at,
)
from netsim.results.records.latency_components import COMPONENT_COUNT, LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.attempt import client_of, thread_of
from netsim.simulation.dataplane.handlers.connect import enters_anew
from netsim.simulation.dataplane.handlers.cpu import start_work
from netsim.simulation.dataplane.handlers.latency_breakdown import message_cost, take
from netsim.simulation.dataplane.handlers.opcodes import Carried, Cut, Op, Peer
from netsim.simulation.dataplane.handlers.primitives import at, copy_numbers, push
from netsim.simulation.dataplane.handlers.route_cache import need
from netsim.simulation.dataplane.handlers.skb import new_skb, onward, stage_cost
from netsim.simulation.dataplane.handlers.tcp_send import measured, ways_of
from netsim.simulation.dataplane.keys import Phase, Tag, fold

NO_WAYS = -9  # ways to a back end have to be made first


def choose(run, conn_id):
    """A SYN passes the tables: FINE, NO_WAYS if those to its back end have to be made first, or what it met."""
    if run.connections[conn_id].closed:
        return ACCEPTED
    met = balanced(run, conn_id)
    if met != ACCEPTED:
        return met
    conn, ways = run.connections[conn_id], ways_of(run, conn_id)
    conn.met = steps.track_connection(
        tables_at(run.flow_table), conn.flow, ways.namespaces, ways.space, run.now
    )
    return conn.met


def balanced(run, conn_id):
    """The balancer chooses, if there is one, and the ways are known: FINE, NO_WAYS, or what it met."""
    conn = run.connections[conn_id]
    client = run.clients[conn.client]
    if client.balanced:
        place = steps.choose_destination(tables_at(run.flow_table), conn.flow, run.now)
        if place < 0:
            conn.met = place
            return place
        ways = need(run, conn.client, conn.via, place)
        if ways < 0:
            return NO_WAYS
        conn.ways = ways
        conn.hash = run.ways[ways].hidden or conn.hash  # of ESP, cards see only the nodes
    return ACCEPTED


def balance_syn(run, skb):
    """A SYN is at the node that balances it, and goes on by the route to its back end: as `choose`."""
    conn_id = run.attempts[skb.owner].connection
    if run.clients[run.connections[conn_id].client].at_send:
        return ACCEPTED
    met = choose(run, conn_id)
    if met >= 0:
        skb.route = ways_of(run, conn_id).syn
    return met


def hindered(conn):
    """The fate of a connection that could not be opened."""
    met = conn.met
    if met in (NO_DESTINATION, DESTINATION_REMOVED):
        return RequestOutcome.NO_BACKEND
    if met == TABLE_FULL:
        return RequestOutcome.CONNTRACK_FULL
    if met == NO_NAT_PORT:
        return RequestOutcome.SNAT_EXHAUSTED
    return RequestOutcome.BACKLOG_FULL if conn.backlog_full else RequestOutcome.TIMEOUT


def syn(run, attempt_id, number):
    """Send a SYN. False: ways have to be made, then again."""
    attempt = run.attempts[attempt_id]
    conn_id = attempt.connection
    conn = run.connections[conn_id]
    if conn.closed:
        return True
    client = run.clients[conn.client]
    if number > 0 and run.entry_holder and conn.flow >= 0:
        if not enters_anew(run, attempt_id, conn_id, client):
            return False
        if conn.flow < 0:
            push(run, Op.END, attempt_id, RequestOutcome.PORTS_EXHAUSTED)
            return True
    if client.at_send:
        met = choose(run, conn_id)
        if met == NO_WAYS:
            return False
        if met == NO_DESTINATION:
            push(run, Op.END, attempt_id, RequestOutcome.NO_BACKEND)
            return True
        if met < 0:
            syn_again(run, attempt_id, number)
            return True
    thread_id = thread_of(run, attempt_id)
    if thread_id < 0:
        launch(run, attempt_id, number, 0)
        return True
    route = run.routes[ways_of(run, conn_id).syn]
    cost = 0
    for stage_id in range(route.first_send, route.first_send + route.sends):
        cost += stage_cost(run, stage_id, 0, 1) + run.stages[stage_id].quiet
    start_work(run, thread_id, cost, Op.DID_SYN, attempt_id, number)
    return True


def launch(run, attempt_id, number, wait):
    """The SYN leaves; what its thread spent is in its split."""
    attempt = run.attempts[attempt_id]
    conn_id = attempt.connection
    route_id, flow = ways_of(run, conn_id).syn, run.connections[conn_id].hash
    key = fold(attempt.key, Tag.SYN, number)
    skb_id = new_skb(run, route_id, 0, key, flow, Carried.SYN, attempt_id, number, 0, 1)
    if thread_of(run, attempt_id) >= 0:
        p, route = run.skb_parts[skb_id], run.routes[route_id]
        for stage_id in range(route.first_send, route.first_send + route.sends):
            stage = run.stages[stage_id]
            p[stage.part] += stage_cost(run, stage_id, 0, 1) + stage.quiet
        p[LatencyComponent.QUEUE_CPU] += wait
    onward(run, skb_id, run.now)


def syn_again(run, attempt_id, number):
    attempt = run.attempts[attempt_id]
    conn = run.connections[attempt.connection]
    if conn.closed:
        return
    if number >= run.syn_retries:
        push(run, Op.END, attempt_id, hindered(conn))
        return
    key = fold(attempt.key, Tag.RETRY, number)
    when = max(run.now + 1, attempt.sent + (run.syn_timeout << min(number, 7)))
    most = client_of(run, attempt_id).connect_timeout
    if most >= 0 and when >= conn.last + most:  # nothing was used of it since it was begun
        when = max(run.now + 1, conn.last + most)
        at(run, when, Phase.TIMEOUT, key, Op.END, attempt_id, hindered(conn))
        return
    at(run, when, Phase.TIMEOUT, key, Op.SYN_RETRY, attempt_id, number + 1)


def full_of_connections(run, server):
    """Whether a task has as many connections as its program takes."""
    if server.bound == 0:
        return False
    bound = run.bounds[server.bound - 1]
    return bound.max_open > 0 and bound.open >= bound.max_open


def silent(run, conn, server_id):
    """Whether nobody answers a first packet at its server, or outside (-1)."""
    client = run.clients[conn.client]
    return client.cut & Cut.PACKETS or (
        server_id >= 0 and run.servers[server_id].silent and not client.at_node
    )


def port_closed(run, attempt_id, conn, server):
    """Whether a server's kernel refuses it. A published port that has moved is found by who has learnt of that."""
    moved = run.clients[conn.client].cut & Cut.PORT and client_of(run, attempt_id).by == conn.client
    return not server.listens or moved


def syn_arrived(run, attempt_id, number, skb_id):
    """A SYN is at its server, which drops it, refuses it, or answers."""
    attempt = run.attempts[attempt_id]
    conn_id = attempt.connection
    conn = run.connections[conn_id]
    if conn.closed:
        return
    ways = ways_of(run, conn_id)
    server_id, key = ways.server, fold(attempt.key, Tag.SYN_ACK, number)
    if silent(run, conn, server_id):
        syn_again(run, attempt_id, number)
        return
    if server_id >= 0:
        server = run.servers[server_id]
        if port_closed(run, attempt_id, conn, server) or full_of_connections(run, server):
            timers.refuse_connection(tables_at(run.flow_table), conn.flow, run.now)
            rst = new_skb(
                run, ways.syn_ack, 0, key, conn.hash, Carried.REFUSED, attempt_id, number, 0, 0
            )
            onward(run, rst, run.now)
            return
        if (
            server.waiting > server.backlog
        ):  # as many and one more wait (sk_acceptq_is_full in net/sock.h)
            conn.backlog_full = 1
            syn_again(run, attempt_id, number)
            return
        server.waiting += 1
        if server.bound:
            run.bounds[server.bound - 1].open += 1
        conn.life = server.life
    conn.server = server_id
    conn.peer = Peer.ALIVE
    timers.establish_connection(tables_at(run.flow_table), conn.flow, run.now)
    syn_ack = new_skb(
        run, ways.syn_ack, 0, key, conn.hash, Carried.SYN_ACK, attempt_id, number, 0, 1
    )
    copy_numbers(run.skb_parts[syn_ack], run.skb_parts[skb_id], COMPONENT_COUNT)
    onward(run, syn_ack, run.now)


def opened(run, attempt_id, skb_id):
    attempt = run.attempts[attempt_id]
    conn_id = attempt.connection
    conn = run.connections[conn_id]
    if conn.closed:
        return
    take(run, attempt_id, run.skb_parts[skb_id], LatencyComponent.QUEUE_CPU)
    measured(conn, run.now - attempt.sent)
    conn.last = run.now
    attempt.opening = 0
    if not client_of(run, attempt_id).tls:
        push(run, Op.SEND, attempt_id)
        return
    thread_id = thread_of(run, attempt_id)
    if thread_id < 0:
        push(run, Op.DID_HELLO, attempt_id, -1)
        return
    cost = message_cost(run, attempt_id, ways_of(run, conn_id).request, run.tls_hello_bytes, True)
    start_work(run, thread_id, cost, Op.DID_HELLO, attempt_id)
