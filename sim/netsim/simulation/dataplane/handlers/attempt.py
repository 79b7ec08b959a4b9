"""Creates request attempts, finds their client, server and thread, and draws random values."""

import math

import numpy as np

from netsim.core.jit.records import NULL_ROW_INDEX, float64_view_at, init_row
from netsim.simulation.dataplane.handlers.primitives import allocate_row, clear_latency_breakdown
from netsim.simulation.dataplane.keys import RandomKeyPurpose, derive_key, hash_name
from netsim.simulation.dataplane.random_streams import (
    MAX_DRAWN_DURATION_PS,
    DistributionKind,
    sample_distribution,
    uniform,
)
from netsim.simulation.dataplane.tables import (
    NEVER,
    UNSET,
    AttemptKind,
    ClientRow,
    ConnectionManager,
    RunState,
)
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    ClientId,
    Ps,
    RequestId,
    ServerId,
    ThreadId,
)

LENGTH_RANDOM_KEY = hash_name("length")


def draw_uniform(run: RunState, key: int, purpose_key: int, index: int = 0) -> float:
    """Draw a reproducible random number between 0 and 1.

    `key` identifies the simulated object, such as a request, and `purpose_key` says what the number
    is for. `index` distinguishes repeated draws. Within a run, the same arguments always give the
    same number.
    """
    return uniform(derive_key(key ^ run.random_key ^ purpose_key, RandomKeyPurpose.DRAW, index), 0)


def draw_duration_ps(
    run: RunState, distribution: int, key: int, purpose_key: int, index: int = 0
) -> Ps:
    """Draw a reproducible random duration.

    `distribution` is the result of `TableRows.add_distribution`. `key` identifies the simulated
    object, `purpose_key` says what the duration is for, and `index` distinguishes repeated draws.
    """
    floats = float64_view_at(run.float_parameters_array_address + 8 * distribution)
    kind = int(floats[0])
    if kind == DistributionKind.CONSTANT:
        return Ps(floats[1])
    stream = derive_key(key ^ run.random_key ^ purpose_key, RandomKeyPurpose.DRAW, index)
    value = sample_distribution(kind, floats[1], floats[2], floats[3], floats[4], stream, 0)
    return NEVER if value > MAX_DRAWN_DURATION_PS else max(Ps(0), Ps(np.rint(value)))


def draw_residual_duration_ps(run: RunState, distribution: int, key: int, purpose_key: int) -> Ps:
    """Draw what is left of a duration that is in progress at a random instant.

    This is the equilibrium residual life (Cox, Renewal Theory, 1962): a uniform fraction of a
    duration whose probability is weighted by its length. See `draw_duration_ps` for the arguments.
    """
    floats = float64_view_at(run.float_parameters_array_address + 8 * distribution)
    kind, cv, low, high = int(floats[0]), floats[2], floats[3], floats[4]
    if kind == DistributionKind.EXPONENTIAL:  # It has no memory.
        return draw_duration_ps(run, distribution, key, purpose_key)
    length = float(draw_duration_ps(run, distribution, key, purpose_key ^ LENGTH_RANDOM_KEY))
    if kind == DistributionKind.LOGNORMAL:
        length *= 1 + cv * cv
    elif kind == DistributionKind.UNIFORM:
        length = math.sqrt(low * low + (length - low) * (high + low))
    value = length * draw_uniform(run, key, purpose_key)
    return NEVER if value > MAX_DRAWN_DURATION_PS else Ps(value)


def compute_backoff_ps(
    first_ps: Ps, multiplier: float, exponent: int, jitter_factor: float, max_ps: Ps
) -> float:
    """Return `first_ps * multiplier ** exponent * jitter_factor`, but at most `max_ps`.

    Retries, channels and sessions all wait by this rule. It uses floats, which cannot wrap around.
    """
    wait_ps = float(first_ps)
    while exponent > 0 and multiplier > 1.0 and wait_ps < NEVER:
        wait_ps *= multiplier
        exponent -= 1
    return min(wait_ps * jitter_factor, float(max_ps))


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
        caller = run.clients[run.requests[request_id].client_id]
        attempt.request_bytes, attempt.response_bytes = (
            caller.call.request_bytes,
            caller.call.response_bytes,
        )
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
        return run.connection_routes_table[attempt.connection_routes_id].server_id
    return run.connections[attempt.connection_id].server_id


def has_server_exited(run: RunState, attempt_id: AttemptId) -> bool:
    """Return whether the server process has exited since a request attempt reached it."""
    attempt = run.attempts[attempt_id]
    process_epoch = run.servers[get_server_id(run, attempt_id)].process_epoch
    if attempt.kind == AttemptKind.DATAGRAM:
        return attempt.receiver_process_epoch != process_epoch
    return run.connections[attempt.connection_id].server_process_epoch != process_epoch


def is_connection_open(run: RunState, attempt_id: AttemptId) -> bool:
    """Return whether the connection over which a request attempt is sent is still open."""
    return run.connections[run.attempts[attempt_id].connection_id].is_closed == 0
