"""Creates and frees request attempts, and finds their client, server and thread."""

from netsim.core.jit.compiled import always_inline
from netsim.core.jit.records import NULL_ROW_INDEX, init_row
from netsim.simulation.dataplane.handlers.engine import upcalls
from netsim.simulation.dataplane.handlers.engine.draws import draw_size_bytes
from netsim.simulation.dataplane.handlers.engine.primitives import (
    clear_latency_breakdown,
    release_connection,
)
from netsim.simulation.dataplane.handlers.engine.upcalls import implements
from netsim.simulation.dataplane.randomness.keys import hash_name
from netsim.simulation.dataplane.tables import (
    EMPTY_ROUTE,
    UNSET,
    AttemptKind,
    ClientRow,
    ConnectionManager,
    RunState,
    UrlRouteHandlerRow,
)
from netsim.simulation.dataplane.tables.allocation import allocate_row, free_row
from netsim.simulation.dataplane.tables.clients import FIXED_SIZE, FORWARDED_SIZE
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    ClientId,
    RequestId,
    ServerId,
    ThreadId,
    UrlRouteId,
)
from netsim.simulation.dataplane.tables.in_flight import RequestRow

REQUEST_SIZE_KEY = hash_name("request size")
RESPONSE_SIZE_KEY = hash_name("response size")


def draw_sizes(run: RunState, request: RequestRow) -> tuple[int, int]:
    """Return the bytes of a request and of its response, which are the same at each call."""
    call = run.clients[request.client_id].call
    key = request.entity_key
    sent = call.request_bytes
    received = call.response_bytes
    has_parent = request.parent_attempt_id != NULL_ROW_INDEX
    if call.request_size_distribution > FIXED_SIZE:
        sent = draw_size_bytes(run, call.request_size_distribution, key, REQUEST_SIZE_KEY)
    elif call.request_size_distribution == FORWARDED_SIZE and has_parent:
        sent = run.attempts[request.parent_attempt_id].request_bytes
    if call.response_size_distribution > FIXED_SIZE:
        received = draw_size_bytes(run, call.response_size_distribution, key, RESPONSE_SIZE_KEY)
    elif call.response_size_distribution == FORWARDED_SIZE and has_parent:
        received = run.attempts[request.parent_attempt_id].response_bytes
    return sent, received


def create_attempt(
    run: RunState, request_id: RequestId, client_id: ClientId, key: int
) -> AttemptId:
    """Create the record of one try of a request (the first or a retry), and return its ID.

    `client_id` is the connection pool that sends it, and `key` seeds its random draws.
    """
    attempt_id = allocate_row(run, run.attempts)
    attempt = run.attempts[attempt_id]
    init_row(
        attempt,
        request_id=request_id,
        client_id=client_id,
        entity_key=key,
        latency_recorded_until_ps=run.now_ps,
        slot_id=NULL_ROW_INDEX,
        connection_id=NULL_ROW_INDEX,
        worker_id=NULL_ROW_INDEX,
        first_call_id=NULL_ROW_INDEX,
        abandoned_pool_slot_id=NULL_ROW_INDEX,
        reference_count=1,  # The waiting client holds the first reference.
        deferred_outcome=UNSET,
    )
    if request_id != NULL_ROW_INDEX:
        run.requests[request_id].attempt_id = attempt_id
        run.requests[request_id].attempt_started_ps = run.now_ps
        attempt.request_bytes, attempt.response_bytes = draw_sizes(run, run.requests[request_id])
        attempt.url_route_index = run.requests[request_id].url_route_index
        attempt.call_depth = run.requests[request_id].call_depth
        attempt.skips_latency_breakdown = run.requests[request_id].skips_latency_breakdown
    if not attempt.skips_latency_breakdown:
        clear_latency_breakdown(run.attempt_breakdowns[attempt_id])
    return attempt_id


def create_internal_attempt(run: RunState, client_id: ClientId, key: int, kind: int) -> AttemptId:
    """Create an attempt without a request, such as a keepalive probe, and return its ID."""
    attempt_id = create_attempt(run, NULL_ROW_INDEX, client_id, key)
    run.attempts[attempt_id].kind, run.attempts[attempt_id].is_finished = kind, 1
    return attempt_id


def get_connection_manager(run: RunState, client_id: ClientId) -> ConnectionManager:
    """Return a client's keepalive and reconnect settings, and its gRPC-style channel's state."""
    return run.connection_managers[run.clients[client_id].connection_manager_id]


def get_sending_client(run: RunState, attempt_id: AttemptId) -> ClientRow:
    """Return the connection pool and settings with which a request attempt is sent."""
    return run.clients[run.attempts[attempt_id].client_id]


def get_client_thread_id(run: RunState, attempt_id: AttemptId) -> ThreadId:
    """Return the ID of the client thread that sends a request and reads its response.

    If a server worker is blocked on this request alone, its own thread does the work. Otherwise it
    is the thread that belongs to the pooled connection. An external client has no thread, so the
    result is `NULL_ROW_INDEX`.
    """
    caller_thread_id = get_blocked_caller_thread_id(run, attempt_id)
    return (
        run.pool_slots[run.attempts[attempt_id].slot_id].thread_id
        if caller_thread_id == NULL_ROW_INDEX
        else caller_thread_id
    )


def get_blocked_caller_thread_id(run: RunState, attempt_id: AttemptId) -> ThreadId:
    """Return the ID of the server thread that made this downstream call and is waiting for it.

    Return `NULL_ROW_INDEX` if no thread is waiting, or if the call is one of several parallel
    calls.
    """
    attempt = run.attempts[attempt_id]
    # A finished attempt's request row may have been reused.
    if attempt.kind != AttemptKind.REQUEST or attempt.is_finished:
        return NULL_ROW_INDEX
    request = run.requests[attempt.request_id]
    if (
        request.parent_attempt_id == NULL_ROW_INDEX
        or run.clients[request.client_id].call.is_parallel_call
    ):
        return NULL_ROW_INDEX
    worker_id = run.attempts[request.parent_attempt_id].worker_id
    return NULL_ROW_INDEX if worker_id == NULL_ROW_INDEX else run.workers[worker_id].thread_id


def get_server_id(run: RunState, attempt_id: AttemptId) -> ServerId:
    """Return the ID of the task that serves a request attempt.

    The result is `NULL_ROW_INDEX` if the server is an external host.
    """
    attempt = run.attempts[attempt_id]
    if attempt.kind == AttemptKind.DATAGRAM:
        return run.connection_routes_table[
            run.datagrams[attempt.datagram_id].connection_routes_id
        ].server_id
    return run.connections[attempt.connection_id].server_id


def get_url_route_handler(run: RunState, attempt_id: AttemptId) -> UrlRouteHandlerRow:
    """Return the CPU time, I/O wait and downstream calls that a server needs for a request.

    They depend on the URL route that the request is for.
    """
    server = run.servers[get_server_id(run, attempt_id)]
    index = run.attempts[attempt_id].url_route_index
    return run.url_route_handlers[
        UrlRouteId(0) if index == EMPTY_ROUTE else server.first_url_route_handler_id + index
    ]


def has_server_exited(run: RunState, attempt_id: AttemptId) -> bool:
    """Return whether the server process has exited since a request attempt reached it."""
    attempt = run.attempts[attempt_id]
    process_epoch = run.servers[get_server_id(run, attempt_id)].process_epoch
    if attempt.kind == AttemptKind.DATAGRAM:
        return run.datagrams[attempt.datagram_id].receiver_process_epoch != process_epoch
    return run.connections[attempt.connection_id].server_process_epoch != process_epoch


def is_connection_open(run: RunState, attempt_id: AttemptId) -> bool:
    """Return whether the connection over which a request attempt is sent is still open."""
    return run.connections[run.attempts[attempt_id].connection_id].is_closed == 0


@implements(upcalls.retain_owner)
def retain_attempt(run: RunState, attempt_id: AttemptId) -> None:
    """Keep an attempt from being freed until `release_attempt` is called."""
    run.attempts[attempt_id].reference_count += 1


@implements(upcalls.release_owner)
@always_inline
def release_attempt(run: RunState, attempt_id: AttemptId) -> None:
    """Decrement an attempt's reference count, and free the attempt when it reaches 0."""
    attempt = run.attempts[attempt_id]
    attempt.reference_count -= 1
    if attempt.reference_count <= 0:
        assert attempt.reference_count == 0, "a free attempt was released"
        free_attempt(run, attempt_id)


def free_attempt(run: RunState, attempt_id: AttemptId) -> None:
    """Free an attempt that has no references left, and the rows that only it refers to."""
    attempt = run.attempts[attempt_id]
    slot_id = attempt.abandoned_pool_slot_id
    if slot_id != NULL_ROW_INDEX:
        slot = run.pool_slots[slot_id]
        if slot.connection_id != NULL_ROW_INDEX:
            release_connection(run, slot.connection_id)
        if slot.thread_id != NULL_ROW_INDEX:
            free_row(run, run.threads, slot.thread_id)
        free_row(run, run.pool_slots, slot_id)
    if attempt.connection_id != NULL_ROW_INDEX:
        release_connection(run, attempt.connection_id)
    if attempt.kind == AttemptKind.DATAGRAM:
        free_row(run, run.datagrams, attempt.datagram_id)
    free_row(run, run.attempts, attempt_id)
