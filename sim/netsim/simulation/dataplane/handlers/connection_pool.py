"""A client's connection pool. Each slot holds at most one connection and the thread using it."""

from netsim.core.jit.records import NO_ROW
from netsim.simulation.dataplane.handlers.cpu import create_thread
from netsim.simulation.dataplane.handlers.opcodes import Opcode, PeerState, ServerPhase
from netsim.simulation.dataplane.handlers.primitives import (
    allocate_row,
    append_entry,
    pop_front,
    push_operation,
    push_retained_operation,
    release_attempt,
    release_connection,
)
from netsim.simulation.dataplane.handlers.tcp_send import close_connection, close_gracefully
from netsim.simulation.dataplane.keys import ChildKeyKind, derive_key
from netsim.simulation.dataplane.tables import POOL_ROUND_ROBIN, PoolSlot, RequestAttempt, RunState


def acquire_slot(run: RunState, client_id: int, attempt_id: int) -> None:
    """Give an attempt a slot in its client's connection pool, or queue it if all are in use."""
    client = run.clients[client_id]
    pool_mode, is_pool_full = client.pool_mode, client.slot_count >= client.max_connections
    if pool_mode and is_pool_full and client.first_free_slot_id == NO_ROW:
        run.attempts[attempt_id].reference_count += 1
        append_entry(run, client.waiting_attempts, attempt_id)
        return
    if client.first_free_slot_id != NO_ROW and (is_pool_full or pool_mode != POOL_ROUND_ROBIN):
        slot_id = client.first_free_slot_id
        client.first_free_slot_id = run.pool_slots[slot_id].next_free_id
        push_operation(run, Opcode.USE_POOL_SLOT, attempt_id, slot_id)
        return
    client.slot_count += 1
    push_operation(
        run, Opcode.USE_POOL_SLOT, attempt_id, create_slot(run, client_id, client.slot_count)
    )


def create_client_thread(run: RunState, client_id: int) -> int:
    """Create the thread for a new pool slot. Return `NO_ROW` for an external client."""
    client = run.clients[client_id]
    if not client.has_thread:
        return NO_ROW
    if client.server_id != NO_ROW:
        return create_extra_thread(run, client.server_id)
    node = run.nodes[client.node_id]
    node.host_thread_count += 1
    return create_thread(
        run,
        derive_key(node.entity_key, ChildKeyKind.EXTRA_THREAD, node.host_thread_count),
        client.node_id,
    )


def create_extra_thread(run: RunState, server_id: int) -> int:
    """Create a thread of a task outside its worker pool, such as for TLS, and return its ID."""
    server = run.servers[server_id]
    server.extra_thread_count += 1
    key = derive_key(server.entity_key, ChildKeyKind.EXTRA_THREAD, server.extra_thread_count)
    return create_thread(run, key, server.node_id, server.quota_id, server_id)


def create_slot(run: RunState, client_id: int, number: int) -> int:
    """Allocate a pool slot without a connection, and return its ID."""
    slot_id = allocate_row(run, run.pool_slots)
    slot = run.pool_slots[slot_id]
    slot.number = number
    slot.connection_id = NO_ROW
    slot.thread_id = create_client_thread(run, client_id)
    slot.next_free_id = NO_ROW
    return slot_id


def return_slot(run: RunState, attempt_id: int, *, has_response: bool) -> None:
    """Return a finished attempt's slot to the pool.

    The connection is kept only after a complete response. Otherwise the slot's thread may still be
    running, so the attempt keeps the slot and the pool gets a new one.
    """
    attempt = run.attempts[attempt_id]
    slot_id, slot = attempt.slot_id, run.pool_slots[attempt.slot_id]
    conn_id = slot.connection_id
    keep_alive = has_response and conn_id != NO_ROW and not run.connections[conn_id].is_closed
    if keep_alive:
        run.connections[conn_id].attempt_id = NO_ROW
    elif conn_id != NO_ROW or attempt.is_resolving:
        abandon_slot(run, attempt)
        slot_id = create_slot(run, attempt.client_id, slot.number)
    push_operation(run, Opcode.RELEASE_POOL_SLOT, attempt.client_id, slot_id, keep_alive)


def abandon_slot(run: RunState, attempt: RequestAttempt) -> None:
    """Close the connection of an attempt that has given up, and take its slot out of the pool."""
    attempt.abandoned_pool_slot_id = attempt.slot_id
    conn_id = run.pool_slots[attempt.slot_id].connection_id
    if conn_id != NO_ROW:
        run.connections[conn_id].attempt_id = NO_ROW
        close_connection(run, conn_id)


def clear_slot_connection(run: RunState, slot: PoolSlot) -> None:
    """Close a slot's connection if it is open, and leave the slot empty."""
    close_connection(run, slot.connection_id)
    release_connection(run, slot.connection_id)
    slot.connection_id = NO_ROW


def release_slot(run: RunState, client_id: int, slot_id: int, *, keep_alive: bool) -> None:
    """Hand a pool slot to the next waiting attempt, and close its connection unless reusable."""
    client, slot = run.clients[client_id], run.pool_slots[slot_id]
    conn_id = slot.connection_id
    if conn_id != NO_ROW:
        conn = run.connections[conn_id]
        conn.request_count += 1
        conn.server_phase = ServerPhase.IDLE
        is_exhausted = (
            client.max_requests_per_connection >= 0
            and conn.request_count >= client.max_requests_per_connection
        )
        if (
            is_exhausted
            or not keep_alive
            or not client.pool_mode
            or conn.peer_state != PeerState.ALIVE
        ):
            close_gracefully(run, conn_id)
            clear_slot_connection(run, slot)
    while client.waiting_attempts.head != NO_ROW:
        attempt_id, _, _ = pop_front(run, client.waiting_attempts)
        if not run.attempts[attempt_id].is_finished:
            # The operation takes over the queue's reference to the attempt.
            push_retained_operation(run, Opcode.USE_POOL_SLOT, attempt_id, slot_id, 0)
            return
        release_attempt(run, attempt_id)
    slot.next_free_id = NO_ROW
    if client.first_free_slot_id == NO_ROW:
        client.first_free_slot_id = slot_id
    else:
        run.pool_slots[client.last_free_slot_id].next_free_id = slot_id
    client.last_free_slot_id = slot_id
