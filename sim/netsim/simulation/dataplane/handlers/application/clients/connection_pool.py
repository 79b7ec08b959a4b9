"""A client's connection pool. Each slot holds at most one connection and the thread using it."""

from netsim.core.jit.records import NULL_ROW_INDEX, init_row
from netsim.simulation.dataplane.handlers.application.attempt import release_attempt, retain_attempt
from netsim.simulation.dataplane.handlers.application.clients.idle_timer import (
    has_idled_out,
    start_idle_timer,
)
from netsim.simulation.dataplane.handlers.application.clients.timeout_queue import suspend_timeout
from netsim.simulation.dataplane.handlers.application.connections import (
    ServerRequestPhase,
    close_connection,
    close_gracefully,
)
from netsim.simulation.dataplane.handlers.cpu.threads import create_non_worker_thread, create_thread
from netsim.simulation.dataplane.handlers.engine.opcodes import ServerSocketState
from netsim.simulation.dataplane.handlers.engine.primitives import (
    append_queue_entry,
    pop_linked_queue_front,
    push_operation,
    push_operation_without_retaining,
    release_connection,
    schedule_event,
)
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.tables import (
    POOL_ON_DEMAND,
    POOL_ROUND_ROBIN,
    ConnectionPoolSlot,
    RequestAttempt,
    RunState,
)
from netsim.simulation.dataplane.tables.allocation import allocate_row
from netsim.simulation.dataplane.tables.clients import (
    POOL_ORDER_FIFO,
    POOL_ORDER_FIRST_FREE,
    SLOT_HASH_FACTOR,
    SLOT_HASH_RANGE,
)
from netsim.simulation.dataplane.tables.ids import AttemptId, ClientId, SlotId, ThreadId


def acquire_connection_pool_slot(run: RunState, client_id: ClientId, attempt_id: AttemptId) -> None:
    """Reserve a place in the connection pool `client_id` for one try of a request.

    If the pool is full and all its connections are busy, the attempt waits in a queue.
    """
    client = run.clients[client_id]
    if client.pool.idle_timeout_ps >= 0 and client.pool.pool_order == POOL_ORDER_FIFO:
        close_expired_connections(run, client_id)
    connection_pool_mode = client.pool.connection_pool_mode
    is_pool_full = client.pool.connection_pool_size >= client.pool.max_connections
    if client.pool.first_idle_pool_slot_id != NULL_ROW_INDEX and (
        is_pool_full
        or (
            connection_pool_mode != POOL_ROUND_ROBIN
            and client.pool.connection_pool_size >= client.pool.min_connections
        )
    ):
        slot_id = client.pool.first_idle_pool_slot_id
        client.pool.first_idle_pool_slot_id = run.pool_slots[slot_id].next_free_id
        client.pool.idle_connection_count -= connection_pool_mode == POOL_ON_DEMAND
    elif client.pool.first_empty_slot_id != NULL_ROW_INDEX:
        slot_id = client.pool.first_empty_slot_id
        client.pool.first_empty_slot_id = run.pool_slots[slot_id].next_free_id
    elif connection_pool_mode and is_pool_full:
        wait_for_slot(run, client_id, attempt_id)
        return
    else:
        client.pool.connection_pool_size += 1
        slot_id = create_connection_pool_slot(run, client_id, client.pool.connection_pool_size)
    push_operation(run, Event.send_or_connect_on_pool_slot(attempt_id, slot_id))


def wait_for_slot(run: RunState, client_id: ClientId, attempt_id: AttemptId) -> None:
    """Queue an attempt at a full pool, for at most its `pool_timeout`."""
    client = run.clients[client_id]
    deadline_ps = run.now_ps + client.pool_timer.pool_timeout_ps
    retain_attempt(run, attempt_id)
    append_queue_entry(run, client.pool.waiting_attempts, attempt_id, deadline_ps)
    if client.connection_manager_id != NULL_ROW_INDEX:
        suspend_timeout(run, attempt_id)
    if client.pool_timer.pool_timeout_ps >= 0:
        arm_pool_timer(run, client_id)


def arm_pool_timer(run: RunState, client_id: ClientId) -> None:
    """Make sure that a timer fires by the deadline of the first attempt that waits for a pool."""
    client = run.clients[client_id]
    entry_id = client.pool.waiting_attempts.head
    if entry_id == NULL_ROW_INDEX or client.pool_timer.is_pool_timer_armed:
        return
    client.pool_timer.is_pool_timer_armed = 1
    entry = run.queue_entries[entry_id]
    schedule_event(
        run,
        max(run.now_ps + 1, entry.second),
        SimultaneousEventPriority.TIMEOUT,
        run.attempts[entry.first].entity_key,
        Event.handle_pool_timer(client_id),
    )


def close_expired_connections(run: RunState, client_id: ClientId) -> None:
    """Shrink a FIFO pool that opens on demand, so that a request gets a connection still open."""
    pool = run.clients[client_id].pool
    while pool.idle_connection_count > max(1, pool.min_connections):
        slot_id = pool.first_idle_pool_slot_id
        slot = run.pool_slots[slot_id]
        if not has_idled_out(run, client_id, slot.connection_id):
            return
        pool.first_idle_pool_slot_id = slot.next_free_id
        pool.idle_connection_count -= 1
        close_gracefully(run, slot.connection_id)
        close_pooled_connection(run, slot)
        add_free_slot(run, client_id, slot_id)


def create_client_thread(run: RunState, client_id: ClientId) -> ThreadId:
    """Create a thread that will use one of a client's pooled connections, and return its ID.

    Return `NULL_ROW_INDEX` for an external client, whose threads are not simulated.
    """
    client = run.clients[client_id]
    if not client.is_cpu_time_modeled:
        return NULL_ROW_INDEX
    if client.server_id != NULL_ROW_INDEX:
        return create_non_worker_thread(run, client.server_id)
    node = run.nodes[client.node_id]
    node.non_container_thread_count += 1
    return create_thread(
        run,
        derive_key(node.entity_key, RandomKeyPurpose.EXTRA_THREAD, node.non_container_thread_count),
        client.node_id,
    )


def create_connection_pool_slot(run: RunState, client_id: ClientId, number: int) -> SlotId:
    """Create an empty place for one connection in a client's pool, and return its ID.

    `number` counts the places of the pool from 1. Each place gets its own client thread.
    """
    slot_id = allocate_row(run, run.pool_slots)
    init_row(
        run.pool_slots[slot_id],
        number=number,
        connection_id=NULL_ROW_INDEX,
        thread_id=create_client_thread(run, client_id),
        next_free_id=NULL_ROW_INDEX,
    )
    return slot_id


def return_attempt_slot_to_pool(
    run: RunState, attempt_id: AttemptId, *, has_response: bool
) -> None:
    """Give back the place in the connection pool that a finished request attempt was using.

    The connection stays open only if a complete response has arrived (`has_response`). Otherwise
    the thread that used the connection may still be running, so the pool gets a new slot with a new
    thread.
    """
    attempt = run.attempts[attempt_id]
    slot_id = attempt.slot_id
    slot = run.pool_slots[slot_id]
    client = run.clients[attempt.client_id]
    if client.pool.connection_pool_mode and client.server_id != NULL_ROW_INDEX:
        client.pool.pooled_connections_busy_ps += max(
            0, min(run.now_ps, run.duration_ps) - max(slot.taken_at_ps, 0)
        )
    conn_id = slot.connection_id
    is_stream = (
        conn_id == NULL_ROW_INDEX
        and attempt.connection_id != NULL_ROW_INDEX
        and run.connections[attempt.connection_id].is_shared != 0  # Or else a session has it.
    )
    keep_alive = (
        has_response and conn_id != NULL_ROW_INDEX and not run.connections[conn_id].is_closed
    )
    if keep_alive:
        run.connections[conn_id].app.attempt_id = NULL_ROW_INDEX
    elif conn_id != NULL_ROW_INDEX or attempt.is_resolving or (is_stream and not has_response):
        record_connection_error(run, attempt)
        close_and_retire_pool_slot(run, attempt)
        slot_id = create_connection_pool_slot(run, attempt.client_id, slot.number)
    push_operation(run, Event.hand_over_or_free_pool_slot(attempt.client_id, slot_id, keep_alive))
    if is_stream:
        push_operation(run, Event.end_stream(attempt_id, has_response))


def record_connection_error(run: RunState, attempt: RequestAttempt) -> None:
    """Record that a request attempt has ended without a response.

    A pool with `on_error: discard_all` then stops reusing its existing connections.
    """
    manager_id = run.clients[attempt.client_id].connection_manager_id
    if manager_id != NULL_ROW_INDEX and not attempt.is_connecting:
        pool = run.connection_managers[manager_id]
        if pool.discards_all_connections_on_error:
            pool.connections_discarded_at_ps = run.now_ps


def close_and_retire_pool_slot(run: RunState, attempt: RequestAttempt) -> None:
    """Close the pooled connection of a request attempt that no longer needs it.

    Its place in the pool is not reused, because the thread that belongs to it may still be running.
    Both are freed together with the attempt.
    """
    attempt.abandoned_pool_slot_id = attempt.slot_id
    conn_id = run.pool_slots[attempt.slot_id].connection_id
    if conn_id != NULL_ROW_INDEX:
        run.connections[conn_id].app.attempt_id = NULL_ROW_INDEX
        close_connection(run, conn_id)


def close_pooled_connection(run: RunState, slot: ConnectionPoolSlot) -> None:
    """Close the connection in a connection pool slot, and leave the slot empty."""
    close_connection(run, slot.connection_id)
    release_connection(run, slot.connection_id)
    slot.connection_id = NULL_ROW_INDEX


def lacks_keep_alive(run: RunState, client_id: ClientId, number: int) -> bool:
    """Return whether the slot with this number is in the `new_share` of a client's pool."""
    return number * SLOT_HASH_FACTOR % SLOT_HASH_RANGE < run.clients[client_id].pool.new_share


@event()
def hand_over_or_free_pool_slot(
    run: RunState, client_id: ClientId, slot_id: SlotId, keep_alive: int
) -> None:
    """Pass a slot of a client's connection pool to the next waiting request.

    If no request is waiting, the slot becomes free. The slot's connection is closed first if
    `keep_alive` is False or the connection cannot be reused.
    """
    client = run.clients[client_id]
    slot = run.pool_slots[slot_id]
    conn_id = slot.connection_id
    if conn_id != NULL_ROW_INDEX:
        conn = run.connections[conn_id]
        conn.app.request_count += 1
        conn.app.server_request_phase = ServerRequestPhase.IDLE
        is_exhausted = (
            client.pool.max_requests_per_connection >= 0
            and conn.app.request_count >= client.pool.max_requests_per_connection
        )
        if (
            is_exhausted
            or lacks_keep_alive(run, client_id, slot.number)
            or not keep_alive
            or not client.pool.connection_pool_mode
            or conn.server_socket_state != ServerSocketState.ALIVE
        ):
            close_gracefully(run, conn_id)
            close_pooled_connection(run, slot)
        elif conn.app.request_count == 1:
            start_idle_timer(run, client_id, slot_id)
    while client.pool.waiting_attempts.head != NULL_ROW_INDEX:
        attempt_id, _, _ = pop_linked_queue_front(run, client.pool.waiting_attempts)
        if not run.attempts[attempt_id].is_finished:
            # The operation takes over the queue's reference to the attempt.
            push_operation_without_retaining(
                run, Event.send_or_connect_on_pool_slot(attempt_id, slot_id)
            )
            return
        release_attempt(run, attempt_id)
    free_pool_slot(run, client_id, slot_id)


def free_pool_slot(run: RunState, client_id: ClientId, slot_id: SlotId) -> None:
    """Mark a place (slot) in a client's connection pool as available for a later request.

    Its connection stays open, unless the pool opens connections on demand and already has its
    maximum of idle ones.
    """
    client = run.clients[client_id]
    slot = run.pool_slots[slot_id]
    if (
        client.pool.connection_pool_mode == POOL_ON_DEMAND
        and slot.connection_id != NULL_ROW_INDEX
        and client.pool.idle_connection_count >= client.pool.max_idle_connections
    ):
        close_gracefully(run, slot.connection_id)
        close_pooled_connection(run, slot)
    add_free_slot(run, client_id, slot_id)


def add_free_slot(run: RunState, client_id: ClientId, slot_id: SlotId) -> None:
    """Put a slot in its pool's list of idle or of empty ones."""
    client = run.clients[client_id]
    slot = run.pool_slots[slot_id]
    if client.pool.connection_pool_mode == POOL_ON_DEMAND:
        if slot.connection_id == NULL_ROW_INDEX:
            slot.next_free_id, client.pool.first_empty_slot_id = (
                client.pool.first_empty_slot_id,
                slot_id,
            )
            return
        client.pool.idle_connection_count += 1
        if client.pool.pool_order != POOL_ORDER_FIFO:
            before_id = SlotId(NULL_ROW_INDEX)
            after_id = client.pool.first_idle_pool_slot_id
            while (
                client.pool.pool_order == POOL_ORDER_FIRST_FREE
                and after_id != NULL_ROW_INDEX
                and run.pool_slots[after_id].number < slot.number
            ):
                before_id, after_id = after_id, run.pool_slots[after_id].next_free_id
            slot.next_free_id = after_id
            if before_id == NULL_ROW_INDEX:
                client.pool.first_idle_pool_slot_id = slot_id
            else:
                run.pool_slots[before_id].next_free_id = slot_id
            return
    slot.next_free_id = NULL_ROW_INDEX
    if client.pool.first_idle_pool_slot_id == NULL_ROW_INDEX:
        client.pool.first_idle_pool_slot_id = slot_id
    else:
        run.pool_slots[client.pool.last_idle_pool_slot_id].next_free_id = slot_id
    client.pool.last_idle_pool_slot_id = slot_id
