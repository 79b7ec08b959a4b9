"""What a change of the swarm does to what is under way, as `netsim.simulation.dataplane.apply_commands` calls it between two events. What ends many requests gives
False where room has to be made, and is called again."""

from netsim.core.jit.compiled import entry_point
from netsim.network.linux.conntrack.boot import is_established_through
from netsim.network.linux.conntrack.layout import tables_at
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers import primitives as rows
from netsim.simulation.dataplane.handlers.attempt import server_of
from netsim.simulation.dataplane.handlers.bulk import end_flow, is_flow
from netsim.simulation.dataplane.handlers.connection_pool import (
    forget_connection,
    give_up_slot,
    spare_thread,
)
from netsim.simulation.dataplane.handlers.cpu import new_thread, start_work
from netsim.simulation.dataplane.handlers.link_faults import stands_in
from netsim.simulation.dataplane.handlers.loop import no_room
from netsim.simulation.dataplane.handlers.messages import reset_flow, send_reset
from netsim.simulation.dataplane.handlers.nic_rx import settle_ring
from netsim.simulation.dataplane.handlers.nic_tx import settle_link
from netsim.simulation.dataplane.handlers.opcodes import Cut, Op, Peer, Serving
from netsim.simulation.dataplane.handlers.requests import finished, forget_time_out, in_vain
from netsim.simulation.dataplane.handlers.tcp_send import close
from netsim.simulation.dataplane.tables import DATAGRAM, NEVER, NOWHERE


@entry_point
def compute(run, server_id):
    """A thread of a task computes until its process ends, or the measured time does."""
    thread_id = spare_thread(run, server_id)
    start_work(run, thread_id, run.duration - run.now, Op.DID_COMPUTE, thread_id)


@entry_point
def compute_at(run, node_id, key, cost):
    """A thread of dockerd works on a node for so much processor time."""
    thread_id = new_thread(run, key, node_id)
    start_work(run, thread_id, cost, Op.DID_DAEMON_WORK, thread_id)


@entry_point
def end_workers(run, server_id):
    """A task's requests in service and in its queue are lost, and no worker comes back."""
    server, now = run.servers[server_id], run.now
    worker_id = server.newest
    while worker_id >= 0:
        worker = run.workers[worker_id]
        if worker.since != NEVER:
            rows.busy(run, server.station, worker.since, now)
            rows.dropped(run, server.station)
            worker.since = NEVER
        worker_id = worker.older
    server.free = -1
    while server.queued.head >= 0:
        attempt_id = rows.pop_front(run, server.queued).second
        rows.dropped(run, server.station)
        rows.release_attempt(run, attempt_id)


@entry_point
def begin_workers(run, server_id):
    """A task's process begins anew: all workers are free, and the first one is taken first."""
    server = run.servers[server_id]
    server.life += 1
    if server.bound:
        run.bounds[server.bound - 1].open = 0
    worker_id = server.newest
    while worker_id >= 0:
        worker = run.workers[worker_id]
        worker.next = server.free
        server.free = worker_id
        worker_id = worker.older


@entry_point
def end_client(run, client_id, room, max_ended):
    """A client's process has ended."""
    client = run.clients[client_id]
    client.life |= 1
    slot_id = client.first_free
    while slot_id >= 0:
        slot = run.slots[slot_id]
        if slot.connection >= 0:
            close(run, slot.connection)
        slot_id = slot.next
    if not end_sockets(run, client_id, room, max_ended):
        return False
    for attempt_id in range(run.attempts.rows):
        attempt = run.attempts[attempt_id]
        if (
            attempt.refs > 0
            and attempt.kind != DATAGRAM
            and attempt.client == client_id
            and not attempt.over
        ):
            if no_room(run, room, max_ended):
                return False
            if is_flow(run, attempt_id):
                end_flow(run, attempt_id, RequestOutcome.RESET)
            else:
                abandon(run, attempt_id)
    return True


def abandon(run, attempt_id):
    """Who waits for an attempt is gone, with its end of the connection."""
    attempt = run.attempts[attempt_id]
    client = run.clients[attempt.client]
    attempt.over = 1
    if attempt.timed:
        forget_time_out(run, client.fifo, attempt_id)
    if attempt.slot >= 0:
        client.made -= 1
        give_up_slot(run, attempt)
    in_vain(run, attempt.request)
    finished(run, attempt.request, RequestOutcome.RESET)
    rows.release_attempt(run, attempt_id)


def end_sockets(run, client_id, room, max_ended):
    """A client's sockets are closed: what they have not sent is lost, and their flows are nobody's."""
    for socket_id in range(run.sockets.rows):
        socket = run.sockets[socket_id]
        if socket.client != client_id or socket.slot < 0:
            continue
        while socket.queued.head >= 0:
            if no_room(run, room, max_ended):
                return False
            abandon(run, rows.pop_front(run, socket.queued).first)
        slot = run.slots[socket.slot]
        if slot.connection >= 0:
            forget_connection(run, slot)
        rows.free_row(run, run.slots, socket.slot)
        socket.slot = -1
        socket.latency = -1
    return True


@entry_point
def end_datagrams(run, server, room, max_ended):
    """A task has ended: the datagrams that waited there, or that it was at work on, are lost."""
    for attempt_id in range(run.attempts.rows):
        attempt = run.attempts[attempt_id]
        if attempt.refs <= 0 or attempt.kind != DATAGRAM or not attempt.held or attempt.over:
            continue
        if server_of(run, attempt_id) == server:
            if no_room(run, room, max_ended):
                return False
            abandon(run, attempt_id)
    return True


@entry_point
def tell_clients(run, server, vanished, room, max_ended):
    """What the clients of a task meet from now on: its process has ended, or its address has ``vanished``."""
    for conn_id in range(run.connections.rows):
        conn = run.connections[conn_id]
        if conn.refs <= 0 or conn.closed or conn.server != server:
            continue
        if no_room(run, room, max_ended):
            return False
        if vanished:
            conn.peer = Peer.SILENT
        elif conn.stage == Serving.WRITTEN:
            conn.peer = Peer.CLOSING
        elif conn.peer < Peer.RESET:
            conn.peer = Peer.RESET
            if conn.stage != Serving.IDLE:
                reset_flow(run, conn_id)
            send_reset(run, conn_id, conn.key)
    return True


@entry_point
def silence_cut(run):
    """Connections whose client or target has lost its endpoint hear nothing more; if only a published port is elsewhere, what
    the client sends is answered with RST."""
    for conn_id in range(run.connections.rows):
        conn = run.connections[conn_id]
        if conn.refs <= 0 or conn.closed:
            continue
        cut = run.clients[conn.client].cut
        if cut & Cut.PACKETS:
            conn.peer = Peer.SILENT
        elif cut & Cut.PORT and conn.peer == Peer.ALIVE:
            if conn.stage == Serving.SERVED:
                conn.peer = Peer.SILENT
            else:
                conn.peer = Peer.RESET if conn.stage == Serving.IDLE else Peer.CLOSING


@entry_point
def forget_connections(run, node):
    """A node boots, by its number in the table of flows: where something is under way on a connection that it carried, it has no entry: what the client sends again is answered
    with RST, and so is what the server sends, of which the client hears nothing."""
    for conn_id in range(run.connections.rows):
        conn = run.connections[conn_id]
        if conn.refs <= 0 or conn.closed or conn.attempt < 0 or conn.flow < 0:
            continue
        if conn.peer < Peer.RESET and is_established_through(
            tables_at(run.flow_table), conn.flow, node
        ):
            conn.peer = Peer.RESET if conn.stage == Serving.IDLE else Peer.SILENT


@entry_point
def power_off(run, node_id):
    """Skbs in a node and in its card are lost: those on their way, and what is counted in its rings. Its transmitters: `clear_link`."""
    for number in range(run.events.rows):
        event = run.events[number]
        if event.where == NOWHERE:
            continue
        if event.operation in (Op.LINK, Op.SOFTIRQ, Op.ARRIVED) and stands_in(
            run, event.a, node_id
        ):
            event.operation = Op.LOST
    node = run.nodes[node_id]
    node.down = 1
    for ring_id in range(node.first_ring, node.first_ring + node.rings):
        ring = run.rings[ring_id]
        settle_ring(run, ring)
        while ring.queued.head >= 0:
            rows.pop_front(run, ring.queued)
            rows.dropped(run, ring.station)
        ring.packets = 0


@entry_point
def clear_link(run, link_id):
    """A transmitter has lost power: what waits is lost."""
    link = run.links[link_id]
    settle_link(run, link_id)
    while link.queued.head >= 0:
        rows.pop_front(run, link.queued)
        rows.dropped(run, link.station)
    if link.newest:
        rows.dropped(run, link.station)
        link.newest = 0
    if link.shared >= 0:
        run.shared[link.shared].used -= link.bytes
    link.bytes = 0
    link.packets = 0
    link.free_at = -NEVER
