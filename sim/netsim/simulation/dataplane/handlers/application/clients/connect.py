"""Reuses or opens the connection for an attempt."""

from netsim.core.client_timing import has_idle_timeout_expired
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.attempt import (
    get_client_thread_id,
    get_sending_client,
)
from netsim.simulation.dataplane.handlers.application.clients.connection_pool import (
    close_pooled_connection,
)
from netsim.simulation.dataplane.handlers.application.clients.dns import (
    draw_lost_dns_queries,
    is_embedded_dns_down,
    pick_dns_address,
    start_dns_lookup,
)
from netsim.simulation.dataplane.handlers.application.clients.next_address import find_next_address
from netsim.simulation.dataplane.handlers.application.clients.requests import (
    end_attempt,
    fail_attempt_that_cannot_connect,
)
from netsim.simulation.dataplane.handlers.application.clients.timeout_queue import (
    cancel_timeout,
    start_timeout,
)
from netsim.simulation.dataplane.handlers.application.connections import close_gracefully
from netsim.simulation.dataplane.handlers.application.failure_notes import add_pool_holder
from netsim.simulation.dataplane.handlers.application.latency_breakdown import (
    add_cpu_wait_to_latency,
    add_elapsed_time_to_latency,
)
from netsim.simulation.dataplane.handlers.devices.routing import is_route_missing
from netsim.simulation.dataplane.handlers.engine.opcodes import DisconnectFlag
from netsim.simulation.dataplane.handlers.engine.prefetch_queue import prefetch_connection
from netsim.simulation.dataplane.handlers.engine.primitives import (
    call_unit,
    push_operation,
    release_connection,
)
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.handlers.transport import sockets
from netsim.simulation.dataplane.handlers.transport.tcp_handshake import start_handshake
from netsim.simulation.dataplane.randomness.keys import RandomKeyPurpose, derive_key
from netsim.simulation.dataplane.tables import DNS_MODE_NONE, NEVER, AttemptKind, RunState
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.ids import AttemptId, ReachId, SlotId


@event()
def send_or_connect_on_pool_slot(run: RunState, attempt_id: AttemptId, slot_id: SlotId) -> None:
    """Send a request over the pooled connection assigned to it, or start to open a new one.

    `slot_id` is the request's place in the connection pool, which may hold no connection yet.
    """
    attempt = run.attempts[attempt_id]
    now_ps = run.now_ps
    client = run.clients[attempt.client_id]
    slot = run.pool_slots[slot_id]
    is_new_holder = attempt.slot_id == NULL_ROW_INDEX and not attempt.is_finished
    if is_new_holder and attempt.kind == AttemptKind.REQUEST:
        add_pool_holder(run, attempt)
    attempt.slot_id, slot.taken_at_ps = slot_id, now_ps
    add_elapsed_time_to_latency(run, attempt_id, LatencyComponent.QUEUE_CONNECTION)
    if (
        run.units.channels
        and client.connection_manager_id != NULL_ROW_INDEX
        and attempt.kind == AttemptKind.REQUEST
        and call_unit(run, Event.intercept_request(attempt_id))
    ):
        return
    conn_id = slot.connection_id
    prefetch_connection(run, conn_id, slot.thread_id)
    if conn_id != NULL_ROW_INDEX and has_idle_timeout_expired(
        client.pool.idle_timeout_ps, now_ps - run.connections[conn_id].last_used_ps
    ):
        close_gracefully(run, conn_id)
    if conn_id != NULL_ROW_INDEX and run.connections[conn_id].is_closed:
        close_pooled_connection(run, slot)
    elif conn_id != NULL_ROW_INDEX:
        attempt.connection_id = conn_id
        conn = run.connections[conn_id]
        conn.app.attempt_id = attempt_id
        conn.reference_count += 1
        if try_forward_on_open_connection(run, attempt_id):
            push_operation(run, Event.use_connection(attempt_id))
        return
    attempt.is_connecting = 1
    if attempt.kind == AttemptKind.REQUEST and not client.pool.connection_pool_mode:
        # The number selects the external client. A user keeps its own, or else they take turns.
        request = run.requests[attempt.request_id]
        if request.workload_id != NULL_ROW_INDEX:
            is_user = request.user_index >= 0
            slot.number = 1 + (request.user_index if is_user else request.sequence_number)
    if attempt.kind != AttemptKind.REQUEST:
        if attempt.kind != AttemptKind.CONNECT:  # A channel has already chosen its address.
            pick_dns_address(run, attempt_id)  # Bulk flows and datagrams resolve at no cost.
        open_connection(run, attempt_id)
    elif client.resolver.dns_mode == DNS_MODE_NONE or now_ps < client.resolver.dns_valid_until_ps:
        open_connection(run, attempt_id)
    else:
        start_dns_lookup(run, attempt_id)


def try_forward_on_open_connection(run: RunState, attempt_id: AttemptId) -> bool:
    """Pass a request on an established connection through conntrack and IPVS.

    Return False if IPVS no longer forwards the connection. The client then receives an RST one
    round trip later.
    """
    attempt = run.attempts[attempt_id]
    conn = run.connections[attempt.connection_id]
    reason = sockets.reuse_socket(run, conn, attempt_id, attempt.entity_key)
    if reason == Reason.MESH_CLOSED:
        attempt.failure_reason = reason
    return reason == Reason.NONE


@event()
def handle_dns_answer(run: RunState, attempt_id: AttemptId) -> None:
    """Connect to the address that DNS returned, or fail the attempt if there is none."""
    add_cpu_wait_to_latency(run, attempt_id)
    attempt = run.attempts[attempt_id]
    client = get_sending_client(run, attempt_id)
    if attempt.is_dns_query_forwarded:
        attempt.is_dns_query_forwarded = 0
        run.task_limits[
            run.servers[client.server_id].connection_and_dns_limits_id
        ].forwarded_dns_query_count -= 1
    if attempt.is_finished:
        return
    attempt.is_resolving = 0
    disconnect_flags = run.reaches[client.resolver.next_reach_id].disconnect_flags
    if (
        attempt.is_dns_query_refused
        or disconnect_flags & DisconnectFlag.DNS_BLOCKING_MASK
        or draw_lost_dns_queries(run, attempt_id) == run.settings.max_dns_attempts
    ):
        if disconnect_flags & DisconnectFlag.DNS_BLOCKING_MASK:
            attempt.failure_reason = Reason.DISCONNECTED
        end_attempt(run, attempt_id, RequestOutcome.DNS)
    elif is_embedded_dns_down(run, client):
        attempt.failure_reason = Reason.DAEMON_DEAD
        end_attempt(run, attempt_id, RequestOutcome.DNS)
    elif not pick_dns_address(run, attempt_id):
        attempt.failure_reason = Reason.NO_BACKEND
        end_attempt(run, attempt_id, RequestOutcome.DNS)
    else:
        open_connection(run, attempt_id)


@event()
def try_next_address(run: RunState, attempt_id: AttemptId, outcome: int) -> None:
    """Close a connection whose handshake has failed with `outcome`, and open one elsewhere."""
    attempt = run.attempts[attempt_id]
    client = get_sending_client(run, attempt_id)
    conn = run.connections[attempt.connection_id]
    backend_index = find_next_address(run, attempt_id)
    push_operation(run, Event.connect_to_address(attempt_id, conn.reach_id, backend_index))
    if not attempt.failed_address_count:
        attempt.first_backend_index = conn.backend_index
    attempt.failed_address_count += 1
    conn.app.attempt_id = NULL_ROW_INDEX
    close_pooled_connection(run, run.pool_slots[attempt.slot_id])
    release_connection(run, attempt.connection_id)
    attempt.connection_id = NULL_ROW_INDEX
    attempt.failure_reason = Reason.NONE
    # With the old key, a lossy link would drop the new SYN too.
    attempt.entity_key = derive_key(attempt.entity_key, RandomKeyPurpose.ATTEMPT, 0)
    add_elapsed_time_to_latency(run, attempt_id, LatencyComponent.SYN_RETRY)
    if outcome == RequestOutcome.REFUSED and client.resolver.dns_cache_ps != NEVER:
        client.resolver.dns_valid_until_ps = -NEVER
    if attempt.has_deadline and client.resolver.next_address_ps == NEVER:
        cancel_timeout(run, client.retry.timeout_queue_id, attempt_id)
        start_timeout(run, client, attempt_id)


def open_connection(run: RunState, attempt_id: AttemptId) -> None:
    """Connect to the address that the client of an attempt has last looked up, or to a host."""
    client = get_sending_client(run, attempt_id)
    if client.members.host_count:
        call_unit(run, Event.connect_to_first_host(attempt_id))
        return
    resolver = client.resolver
    connect_to_address(run, attempt_id, resolver.reach_id, resolver.resolved_backend_index)


@event()
def connect_to_address(
    run: RunState, attempt_id: AttemptId, reach_id: ReachId, backend_index: int
) -> None:
    """Start to open a connection for a request, or fail it if no backend or port is left."""
    outcome = create_client_socket(run, attempt_id, reach_id, backend_index)
    if is_route_missing(run):
        return
    if outcome != RequestOutcome.COMPLETED:
        fail_attempt_that_cannot_connect(run, attempt_id, outcome)
    elif run.attempts[attempt_id].kind != AttemptKind.DATAGRAM:
        attempt = run.attempts[attempt_id]
        thread_id = get_client_thread_id(run, attempt_id)
        start_handshake(run, attempt.connection_id, attempt_id, attempt.entity_key, thread_id)


def create_client_socket(
    run: RunState, attempt_id: AttemptId, reach_id: ReachId, backend_index: int
) -> int:
    """Give an attempt a connection with an ingress node and a port. Return a `RequestOutcome`.

    If `is_route_missing` afterward, nothing has changed.
    """
    attempt = run.attempts[attempt_id]
    settings = run.clients[attempt.client_id].socket
    slot = run.pool_slots[attempt.slot_id]
    machine_index = (slot.number - 1) % run.reaches[reach_id].external_client_host_count
    seed = settings.flow_hash_random_seed
    number = settings.opened_connection_count + 1
    conn_id, outcome, reason = sockets.open_socket(
        run, reach_id, backend_index, machine_index, seed, number
    )
    if not is_route_missing(run):
        settings.opened_connection_count, attempt.failure_reason = number, reason
    if conn_id == NULL_ROW_INDEX:
        return outcome
    conn = run.connections[conn_id]
    slot.connection_id = attempt.connection_id = conn_id
    conn.reference_count += 1  # The attempt and its pool slot each hold one.
    conn.congestion_algorithm = settings.congestion_algorithm
    conn.options.user_timeout_ps = settings.user_timeout_ps
    if settings.connect_timeout_ps >= 0:
        conn.options.connect_deadline_ps = run.now_ps + settings.connect_timeout_ps
    conn.app.client_id = attempt.client_id
    conn.app.attempt_id = attempt_id
    conn.app.held_bucket_id = NULL_ROW_INDEX
    if run.units.replica_sets:
        run.ties[conn_id].client_number = 0
    if run.units.call_limits:
        conn.app.client_number = call_unit(run, Event.get_client_number(attempt_id))
    return outcome
