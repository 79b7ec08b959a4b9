"""Skbs arrive or are lost, and what follows when a whole message is there."""

from netsim.core.jit.compiled import call_at
from netsim.network.linux.conntrack.layout import tables_at
from netsim.network.linux.conntrack.steps import use_connection
from netsim.network.linux.conntrack.timers import reset_connection
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.attempt import (
    alive,
    client_of,
    server_ended,
    server_of,
    thread_of,
)
from netsim.simulation.dataplane.handlers.connection_pool import spare_thread
from netsim.simulation.dataplane.handlers.cpu import start_work
from netsim.simulation.dataplane.handlers.latency_breakdown import (
    add_cost,
    message_cost,
    stages_cost,
    take,
)
from netsim.simulation.dataplane.handlers.opcodes import Carried, Content, Op, Peer, Serving
from netsim.simulation.dataplane.handlers.primitives import push, release_transfer
from netsim.simulation.dataplane.handlers.skb import free_skb, new_skb, onward
from netsim.simulation.dataplane.handlers.tcp_handshake import opened, syn_again, syn_arrived
from netsim.simulation.dataplane.handlers.tcp_loss import ack_lost, acked, data_lost
from netsim.simulation.dataplane.handlers.tcp_send import (
    close,
    data_read,
    leaves_server,
    new_transfer,
    send_fin,
    ways_of,
)
from netsim.simulation.dataplane.handlers.tsq import dropped_inside
from netsim.simulation.dataplane.keys import Tag, fold
from netsim.simulation.dataplane.tables import SPLIT_QUEUED


def begin_transfer(run, attempt_id, back, size, tag, kind):
    attempt = run.attempts[attempt_id]
    key = fold(attempt.key, tag, 0)
    transfer_id = new_transfer(run, attempt.connection, back, size, key, kind, attempt_id)
    push(run, Op.START_TRANSFER, transfer_id)
    return transfer_id


def worker_done(run, attempt_id):
    """The worker of an attempt is free next."""
    push(run, Op.RELEASE_WORKER, server_of(run, attempt_id), run.attempts[attempt_id].worker)


def release_writer(run, transfer_id):
    """A large answer is there, or its client is gone: the worker that wrote it is free, once."""
    transfer = run.transfers[transfer_id]
    if not transfer.writes:
        return
    transfer.writes = 0
    run.connections[transfer.connection].writer = -1
    attempt_id = transfer.attempt
    if not server_ended(run, attempt_id):
        worker_done(run, attempt_id)
    release_transfer(run, transfer_id)


def send_request(run, attempt_id):
    client = client_of(run, attempt_id)
    thread_id = thread_of(run, attempt_id)
    if thread_id < 0 or client.request > run.send_buffer_bytes:
        transfer_id = begin_transfer(
            run, attempt_id, 0, client.request, Tag.REQUEST, Content.REQUEST
        )
        run.transfers[transfer_id].thread = thread_id
        return
    conn_id = run.attempts[attempt_id].connection
    cost = message_cost(run, attempt_id, ways_of(run, conn_id).request, client.request, True)
    start_work(run, thread_id, cost, Op.DID_SEND, attempt_id)


def record_cost(run, attempt_id, node_id, size):
    node = run.nodes[node_id]
    return add_cost(
        run,
        attempt_id,
        LatencyComponent.TLS_RECORD,
        node.tls_record + node.tls_record_fs * size // 1000,
    )


def transferred(run, transfer_id, skb_id):
    """A whole message is there."""
    transfer = run.transfers[transfer_id]
    attempt_id, kind, conn_id = transfer.attempt, transfer.kind, transfer.connection
    attempt, conn = run.attempts[attempt_id], run.connections[conn_id]
    if kind == Content.ANSWER and attempt.over:
        return
    client = client_of(run, attempt_id)
    take(run, attempt_id, run.skb_parts[skb_id], LatencyComponent.QUEUE_TCP_WINDOW)
    if kind == Content.REQUEST:
        if conn.server >= 0:
            conn.stage = Serving.SERVED
            push(run, Op.SERVE, attempt_id)
        else:
            begin_transfer(run, attempt_id, 1, client.response, Tag.ANSWER, Content.ANSWER)
    elif kind == Content.ANSWER:
        conn.last = run.now
        if not conn.closed:
            use_connection(tables_at(run.flow_table), conn.flow, run.now)
        thread_id = thread_of(run, attempt_id)
        if thread_id < 0:
            push(run, Op.END, attempt_id, attempt.outcome, 1)
            return
        size = client.response if attempt.outcome == RequestOutcome.COMPLETED else 0
        cost = message_cost(run, attempt_id, ways_of(run, conn_id).reply, size, False)
        if client.tls:
            cost += record_cost(run, attempt_id, client.node, client.request + size)
        start_work(run, thread_id, cost, Op.DID_READ, attempt_id)
    elif kind == Content.HELLO:
        server_id = conn.server
        if server_id < 0:
            begin_transfer(
                run, attempt_id, 1, run.tls_answer_bytes, Tag.HELLO_ANSWER, Content.HELLO_ANSWER
            )
            return
        node_id = run.servers[server_id].node
        cost = add_cost(run, attempt_id, LatencyComponent.TLS_HANDSHAKE, run.nodes[node_id].tls)
        thread_id = spare_thread(run, server_id)
        start_work(run, thread_id, cost, Op.DID_SERVER_TLS, attempt_id, thread_id)
    else:
        thread_id = thread_of(run, attempt_id)
        if thread_id < 0:
            push(run, Op.SEND, attempt_id)
            return
        cost = add_cost(run, attempt_id, LatencyComponent.TLS_HANDSHAKE, run.nodes[client.node].tls)
        route = run.routes[ways_of(run, conn_id).reply]
        cost += stages_cost(
            run, attempt_id, route, route.first_recv, route.recvs, run.tls_answer_bytes
        )
        start_work(run, thread_id, cost, Op.DID_CLIENT_TLS, attempt_id)


def reset_flow(run, conn_id):
    """The tables on the way see the server's RST."""
    flow = run.connections[conn_id].flow
    if flow >= 0 and not run.connections[conn_id].closed:
        reset_connection(tables_at(run.flow_table), flow, run.now)


def send_reset(run, conn_id, key):
    """The server's kernel says that its end is gone."""
    route_id = ways_of(run, conn_id).request_ack
    skb_id = new_skb(
        run, route_id, 0, key, run.connections[conn_id].hash, Carried.RESET, conn_id, 0, 0, 0
    )
    onward(run, skb_id, run.now)


def broken(run, conn_id):
    """The client hears that the server's end is gone: a request fails, an idle connection is forgotten."""
    conn = run.connections[conn_id]
    if conn.closed:
        return
    close(run, conn_id)
    if conn.attempt >= 0:
        push(run, Op.END, conn.attempt, RequestOutcome.RESET)


def reaches_peer(run, transfer_id, size, code, sent):
    """Whether the end that an skb of data came to is still there: then it has arrived."""
    transfer = run.transfers[transfer_id]
    conn_id = transfer.connection
    peer = run.connections[conn_id].peer
    if transfer.back or peer < Peer.RESET:
        transfer.arrived += size
        return True
    if peer == Peer.RESET:
        reset_flow(run, conn_id)
        send_reset(run, conn_id, fold(transfer.key, Tag.RESET, code))
    else:
        data_lost(run, transfer_id, size, code, sent)
    return False


def skb_dropped(run, skb_id, refused=False):
    """An skb gets no further; ``refused``: a SYN for which its balancer has nobody."""
    skb = run.skbs[skb_id]
    kind, a, b, c = skb.kind, skb.owner, skb.size, skb.code
    if kind == Carried.SYN and refused:
        push(run, Op.END, a, RequestOutcome.NO_BACKEND)
    elif kind in (Carried.SYN, Carried.REFUSED):
        syn_again(run, a, b)
    elif kind == Carried.SYN_ACK:
        conn = run.connections[run.attempts[a].connection]
        if not conn.closed:
            leaves_server(run, conn)
            conn.server = -1
        syn_again(run, a, b)
    elif kind == Carried.DATA:
        if skb.split == SPLIT_QUEUED:
            dropped_inside(run, skb_id)
        data_lost(run, a, b, c, skb.sent)
    elif kind == Carried.DATAGRAM:
        run.streams[a].lost += 1
    elif kind == Carried.ACK:
        ack_lost(run, a, b, c, skb.sent)
    elif kind == Carried.UDP:
        call_at(run.datagram_code, run, Op.LOST, skb_id, 0)
    free_skb(run, skb_id)


def skb_arrived(run, skb_id):
    skb = run.skbs[skb_id]
    kind, a, b, c = skb.kind, skb.owner, skb.size, skb.code
    if kind == Carried.DATA:
        if reaches_peer(run, a, b, c, skb.sent) and data_read(run, a, b, c, skb.sent):
            release_writer(run, a)  # after all that follows from its arrival
            transferred(run, a, skb_id)
    elif kind == Carried.ACK:
        acked(run, a, b, skb.sent, run.now - skb.sent, c & 63 > 0)
    elif kind == Carried.DATAGRAM:
        run.streams[a].arrived += 1
    elif kind == Carried.SYN:
        syn_arrived(run, a, b, skb_id)
    elif kind == Carried.SYN_ACK:
        opened(run, a, skb_id)
    elif kind == Carried.RESET:
        broken(run, a)
    elif kind == Carried.FIN:
        if b == 0:
            send_fin(run, a, 1)
    elif kind == Carried.UDP:
        call_at(run.datagram_code, run, Op.ARRIVED, skb_id, 0)
    elif alive(run, a):
        push(run, Op.END, a, RequestOutcome.REFUSED)
    free_skb(run, skb_id)
