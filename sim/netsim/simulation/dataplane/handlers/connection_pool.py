"""A client's places for connections and their threads."""

from netsim.simulation.dataplane.handlers.cpu import new_thread
from netsim.simulation.dataplane.handlers.opcodes import Op, Peer, Serving
from netsim.simulation.dataplane.handlers.primitives import (
    append,
    new_row,
    pop_front,
    push,
    push_held,
    release_attempt,
    release_connection,
)
from netsim.simulation.dataplane.handlers.tcp_send import close, hang_up
from netsim.simulation.dataplane.keys import Tag, fold
from netsim.simulation.dataplane.tables import IN_TURN


def acquire(run, client_id, attempt_id):
    client = run.clients[client_id]
    pooled, full = client.pooled, client.made >= client.limit
    if pooled and full and client.first_free < 0:
        run.attempts[attempt_id].refs += 1
        append(run, client.waiting, attempt_id)
        return
    if client.first_free >= 0 and (full or pooled != IN_TURN):
        slot_id = client.first_free
        client.first_free = run.slots[slot_id].next
        push(run, Op.WITH_SLOT, attempt_id, slot_id)
        return
    client.made += 1
    push(run, Op.WITH_SLOT, attempt_id, new_slot(run, client_id, client.made))


def client_thread(run, client_id):
    """A thread for a connection that the client opens; -1 for the outside."""
    client = run.clients[client_id]
    if not client.has_thread:
        return -1
    if client.server >= 0:
        return spare_thread(run, client.server)
    node = run.nodes[client.node]
    node.spare += 1
    return new_thread(run, fold(node.key, Tag.SPARE, node.spare), client.node)


def spare_thread(run, server_id):
    server = run.servers[server_id]
    server.spare += 1
    key = fold(server.key, Tag.SPARE, server.spare)
    return new_thread(run, key, server.node, server.quota, server_id)


def new_slot(run, client_id, number):
    slot_id = new_row(run, run.slots)
    slot = run.slots[slot_id]
    slot.number = number
    slot.connection = -1
    slot.thread = client_thread(run, client_id)
    slot.next = -1
    return slot_id


def leave_slot(run, attempt_id, answered):
    """The place goes to the next one, with or without its connection. Where that was given up, the attempt keeps the place with its thread, which may still be at
    work, and the next one gets a new place."""
    attempt = run.attempts[attempt_id]
    slot_id, slot = attempt.slot, run.slots[attempt.slot]
    conn_id = slot.connection
    keep = answered and conn_id >= 0 and not run.connections[conn_id].closed
    if keep:
        run.connections[conn_id].attempt = -1
    elif conn_id >= 0 or attempt.looking_up:
        give_up_slot(run, attempt)
        slot_id = new_slot(run, attempt.client, slot.number)
    push(run, Op.RELEASE_SLOT, attempt.client, slot_id, keep)


def give_up_slot(run, attempt):
    """The connection in an attempt's place is closed; the place goes when the attempt's row does."""
    attempt.left_slot = attempt.slot
    conn_id = run.slots[attempt.slot].connection
    if conn_id >= 0:
        run.connections[conn_id].attempt = -1
        close(run, conn_id)


def forget_connection(run, slot):
    """A place has its connection no more, which is closed if it is not yet."""
    close(run, slot.connection)
    release_connection(run, slot.connection)
    slot.connection = -1


def release_slot(run, client_id, slot_id, keep):
    client, slot = run.clients[client_id], run.slots[slot_id]
    conn_id = slot.connection
    if conn_id >= 0:
        conn = run.connections[conn_id]
        conn.served += 1
        conn.stage = Serving.IDLE
        worn = client.requests >= 0 and conn.served >= client.requests
        if worn or not keep or not client.pooled or conn.peer != Peer.ALIVE:
            hang_up(run, conn_id)
            forget_connection(run, slot)
    while client.waiting.head >= 0:
        attempt_id = pop_front(run, client.waiting).first
        if not run.attempts[attempt_id].over:
            push_held(
                run, Op.WITH_SLOT, attempt_id, slot_id, 0
            )  # which holds its row as the queue did
            return
        release_attempt(run, attempt_id)
    slot.next = -1
    if client.first_free < 0:
        client.first_free = slot_id
    else:
        run.slots[client.last_free].next = slot_id
    client.last_free = slot_id
