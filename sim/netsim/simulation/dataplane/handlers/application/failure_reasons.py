"""Finds the deepest reason why an attempt failed, and carries it up the chain of calls.

An error has its reason at hand. For a timeout, `trace_attempt` follows what the attempt waits for:
its open call, or one of the requests that occupy the workers or the pool for which it queued. The
search ends at an error. If it meets none, the longest wait on the way is the reason.

This code runs only for failures, and changes nothing that the simulation reads.
"""

from netsim.core.jit.compiled import always_inline, entry_point
from netsim.core.jit.records import NULL_ROW_INDEX, init_row, view_as_int64_array
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application import failure_evidence as evidence
from netsim.simulation.dataplane.handlers.application.attempt import (
    get_client_thread_id,
    get_connection_manager,
    get_server_id,
)
from netsim.simulation.dataplane.handlers.engine.primitives import call_unit, copy_ints
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.handlers.transport.tcp_stream import is_server_write_blocked
from netsim.simulation.dataplane.tables import (
    NEVER,
    AttemptKind,
    RequestAttempt,
    RequestRow,
    RunState,
)
from netsim.simulation.dataplane.tables.allocation import claim_buffer_row
from netsim.simulation.dataplane.tables.failures import (
    CELLS_PER_HOP,
    FIRST_HOP_CELL,
    MAX_FAILURE_HOPS,
    ConnectionPhase,
    FailureRow,
    Reason,
    ServingPhase,
)
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    BackendId,
    ClientId,
    Ps,
    RequestId,
    ServerId,
)
from netsim.simulation.dataplane.tables.request_stats import IN_FLIGHT_SENTINEL

#: Services that call each other can wait in a circle.
MAX_SEARCH_STEPS = 64
MAX_SAMPLED_WORKERS = 64
#: The round trips of a TCP handshake, a TLS handshake and a request.
MAX_ROUND_TRIPS = 3


class Step:
    """What the search examines next: an attempt's pool, its transport or its server."""

    POOL, TRANSPORT, WORKER_QUEUE, SERVER, DONE = range(5)


def get_unused_failure_row(run: RunState) -> FailureRow:
    """Return the first row of `run.failed_requests` that is not in use yet."""
    return run.failed_requests[claim_buffer_row(run, run.failed_requests, run.failed_request_count)]


@event(unit="failures")
def explain_attempt(run: RunState, attempt_id: AttemptId, outcome: int) -> None:
    """Store why an attempt is about to fail, or has stalled, as the reason of its request."""
    request_id = run.attempts[attempt_id].request_id
    failure = get_unused_failure_row(run)
    start_failure(run, failure, request_id)
    trace_attempt(run, failure, attempt_id, outcome)
    view_as_int64_array(failure)[FIRST_HOP_CELL + 3] = run.now_ps
    share_reason_with_backend(run, failure, run.attempts[attempt_id], outcome)
    copy_failure(run.request_failures[request_id], failure)
    run.requests[request_id].has_failure = 1


@event(unit="failures")
def explain_request_without_attempt(run: RunState, request_id: RequestId) -> None:
    """Store why a request failed before its first attempt, as it does at a limit."""
    request = run.requests[request_id]
    failure = run.request_failures[request_id]
    start_failure(run, failure, request_id)
    holder_id = enter_limit(run, failure, request)
    if holder_id != NULL_ROW_INDEX:
        trace_attempt(run, failure, holder_id, RequestOutcome.TIMEOUT)
    request.has_failure = 1


@event(unit="failures")
def pass_reason_to_caller(run: RunState, request_id: RequestId, is_fatal: int) -> None:
    """Give the reason of a finished call to the request that made it, which fails if `is_fatal`."""
    parent = run.attempts[run.requests[request_id].parent_attempt_id]
    if parent.is_finished or parent.failure_reason == Reason.FAILED_CALL:
        return
    failure = run.request_failures[parent.request_id]
    start_failure(run, failure, parent.request_id)
    add_hop(run, failure, parent)
    adopt_reason(run, failure, request_id)
    run.requests[parent.request_id].has_failure = 1
    if is_fatal:
        parent.failure_reason = Reason.FAILED_CALL


@event(unit="failures")
def record_failed_request(run: RunState, request_id: RequestId, outcome: int) -> None:
    """Append a workload's failed or stalled request to `run.failed_requests`."""
    request = run.requests[request_id]
    if outcome == IN_FLIGHT_SENTINEL and request.attempt_id != NULL_ROW_INDEX:
        call_unit(run, Event.explain_attempt(request.attempt_id, RequestOutcome.TIMEOUT))
    if not request.has_failure:
        explain_request_without_attempt(run, request_id)
    row = get_unused_failure_row(run)
    run.failed_request_count += 1
    copy_failure(row, run.request_failures[request_id])
    row.workload_id = request.workload_id
    row.outcome = outcome
    row.start_ps = request.start_ps
    row.finish_ps = run.now_ps


@entry_point
def record_unfinished_request(run: RunState, request_id: RequestId) -> None:
    """Record what a request is still waiting for at the end of a run."""
    call_unit(run, Event.record_failed_request(request_id, IN_FLIGHT_SENTINEL))


@event(unit="failures")
def explain_connect_failure(run: RunState, attempt_id: AttemptId, outcome: int) -> None:
    """Remember why a channel could not connect, for the requests that fail until it can."""
    attempt = run.attempts[attempt_id]
    channel = get_connection_manager(run, attempt.client_id)
    reason, place_id = evidence.find_error(run, attempt, outcome, -NEVER)
    if not reason and attempt.connection_id != NULL_ROW_INDEX:
        conn = run.connections[attempt.connection_id]
        reason = conn.drop_reason
        place_id = conn.drop_place_id
    if reason and reason != Reason.DNS:  # The lookup has stored its own reason.
        channel.failure_reason, channel.failure_place_id = reason, place_id
        channel.failure_routes_id = evidence.get_routes_id(run, attempt)


def share_reason_with_backend(
    run: RunState, failure: FailureRow, attempt: RequestAttempt, outcome: int
) -> None:
    """Remember why a proxy's backend failed, for the calls that fail after its ejection."""
    request = run.requests[attempt.request_id]
    backend_id = run.clients[attempt.client_id].proxy.backend_id
    if request.url_route_index < 0:  # A probe.
        backend_id = BackendId(request.sequence_number)
    if request.ejected_backend_id != NULL_ROW_INDEX:
        backend = run.backends[request.ejected_backend_id]
        if backend.failure_reason:
            failure.reason = backend.failure_reason
            failure.place_id = backend.failure_place_id
            failure.routes_id = backend.failure_routes_id
            failure.connection_phase = ConnectionPhase.BACKOFF
    elif backend_id != NULL_ROW_INDEX and outcome != RequestOutcome.COMPLETED:
        backend = run.backends[backend_id]
        backend.failure_reason = failure.reason
        backend.failure_place_id = failure.place_id
        backend.failure_routes_id = failure.routes_id


def start_failure(run: RunState, failure: FailureRow, request_id: RequestId) -> None:
    """Reset a row to the unexplained failure of a request."""
    request = run.requests[request_id]
    init_row(
        failure,
        client_id=request.client_id,
        routes_id=NULL_ROW_INDEX,
        abandoned_at_id=NULL_ROW_INDEX,
        waited_ps=run.now_ps
        - (request.attempt_started_ps if request.attempt_count else request.start_ps),
    )


def copy_failure(target: FailureRow, source: FailureRow) -> None:
    """Copy a reason and its hops."""
    count = FIRST_HOP_CELL + CELLS_PER_HOP * source.hop_count
    copy_ints(view_as_int64_array(target), view_as_int64_array(source), count)


def append_hop(
    failure: FailureRow, client_id: int, routes_id: int, start_ps: int, end_ps: int
) -> None:
    """Extend the chain of calls. The calls of other requests are left out."""
    if not failure.is_chain_complete:
        failure.hop_count = min(failure.hop_count + 1, MAX_FAILURE_HOPS)
        cells = view_as_int64_array(failure)
        at = FIRST_HOP_CELL + CELLS_PER_HOP * (failure.hop_count - 1)
        cells[at], cells[at + 1] = client_id, routes_id
        cells[at + 2], cells[at + 3] = start_ps, end_ps


def add_hop(run: RunState, failure: FailureRow, attempt: RequestAttempt) -> None:
    """Extend the chain of calls by an unfinished attempt."""
    request = run.requests[attempt.request_id]
    routes_id = evidence.get_routes_id(run, attempt)
    append_hop(failure, request.client_id, routes_id, request.attempt_started_ps, run.now_ps)


def adopt_reason(run: RunState, failure: FailureRow, request_id: RequestId) -> None:
    """Take over the stored reason of a request, and append its hops."""
    source = run.request_failures[request_id]
    cells = view_as_int64_array(source)
    for hop in range(source.hop_count):
        at = FIRST_HOP_CELL + CELLS_PER_HOP * hop
        append_hop(failure, cells[at], cells[at + 1], cells[at + 2], cells[at + 3])
    failure.reason = source.reason
    failure.place_id = source.place_id
    failure.client_id = source.client_id
    failure.routes_id = source.routes_id
    failure.connection_phase = source.connection_phase
    failure.abandoned_at_id = source.abandoned_at_id
    failure.longest_ps = NEVER
    if source.queue_reason:
        failure.queue_reason = source.queue_reason
        failure.queue_place_id = source.queue_place_id


def blame(
    run: RunState,
    failure: FailureRow,
    attempt: RequestAttempt,
    found: tuple[int, int],
    spent_ps: Ps,
) -> None:
    """Make a `Reason` and its place those of the failure, if no longer wait has been found."""
    if spent_ps >= failure.longest_ps:
        failure.reason, failure.place_id = found
        failure.client_id = attempt.client_id
        failure.longest_ps = spent_ps
        if not attempt.is_finished:  # Otherwise its request's row may have been reused.
            failure.client_id = run.requests[attempt.request_id].client_id
        failure.routes_id = evidence.get_routes_id(run, attempt)
        is_open = failure.routes_id != NULL_ROW_INDEX and not attempt.is_connecting
        failure.connection_phase = (
            ConnectionPhase.ESTABLISHED
            if is_open and attempt.kind != AttemptKind.DATAGRAM
            else ConnectionPhase.CONNECTING
        )


def enter_queue(
    run: RunState, failure: FailureRow, attempt: RequestAttempt, reason: int, place_id: int
) -> None:
    """Blame a queue, until the search finds out what is wrong with the requests ahead in it."""
    failure.queue_reason = reason
    failure.queue_place_id = place_id
    failure.longest_ps = Ps(0)
    failure.is_chain_complete = 1
    blame(run, failure, attempt, (reason, place_id), Ps(0))


def enter_limit(run: RunState, failure: FailureRow, call: RequestRow) -> AttemptId:
    """Blame the limit that held a call back. Return an attempt that has a place in it, if any."""
    append_hop(failure, call.client_id, NULL_ROW_INDEX, call.start_ps, run.now_ps)
    failure.reason = call.limit_reason
    failure.routes_id = NULL_ROW_INDEX
    failure.client_id = failure.place_id = call.client_id
    if call.limit_reason != Reason.CONCURRENCY_LIMIT:
        return NULL_ROW_INDEX
    failure.queue_reason = call.limit_reason
    failure.queue_place_id = call.client_id
    failure.is_chain_complete = 1
    failure.longest_ps = Ps(0)
    return pick_pool_holder(run, run.clients[call.client_id].pool_client_id)


def trace_attempt(run: RunState, failure: FailureRow, attempt_id: AttemptId, outcome: int) -> None:
    """Follow what an attempt is waiting for, and fill in the reason and the hops of `failure`."""
    step = Step.POOL
    first_id = attempt_id
    earlier_id, earlier_hop_count = NULL_ROW_INDEX, 0
    for _ in range(MAX_SEARCH_STEPS):
        attempt = run.attempts[attempt_id]
        if failure.queue_reason and failure.abandoned_at_id == NULL_ROW_INDEX:
            failure.abandoned_at_id = evidence.find_server_of_abandoned_work(run, attempt_id)
        if step <= Step.TRANSPORT:
            if attempt.failure_reason == Reason.FAILED_CALL:
                adopt_reason(run, failure, attempt.request_id)
                return
            if run.requests[attempt.request_id].has_failure and not failure.is_chain_complete:
                earlier_id = attempt.request_id
                earlier_hop_count = failure.hop_count
            add_hop(run, failure, attempt)
            ending = outcome if attempt_id == first_id else RequestOutcome.TIMEOUT
            attempt_id, step = examine_client(run, failure, attempt_id, step, ending)
        else:
            attempt_id, step = examine_server(run, failure, attempt_id, step)
        if step == Step.DONE or attempt_id == NULL_ROW_INDEX:
            break
    is_minor = failure.longest_ps <= failure.waited_ps // 2
    is_healthy = failure.reason in (Reason.NONE, Reason.SLOW_SERVER, Reason.SLOW_NETWORK)
    if (
        earlier_id != NULL_ROW_INDEX
        and not failure.queue_reason
        and (is_minor or (is_healthy and outcome == RequestOutcome.COMPLETED))
    ):
        # The time went into an earlier attempt, or into an optional call that failed.
        failure.hop_count = earlier_hop_count
        failure.is_chain_complete = 0
        adopt_reason(run, failure, earlier_id)
    elif failure.queue_reason and (
        is_rejected_at_once(failure)
        or (is_minor and is_healthy)
        or lacks_only_workers(run, failure)
    ):
        failure.reason = failure.queue_reason
        failure.place_id = failure.queue_place_id


@always_inline
def is_rejected_at_once(failure: FailureRow) -> bool:
    """Return whether a limit without a queue rejected it, however briefly its places are held."""
    return failure.waited_ps == 0 and failure.longest_ps < NEVER


def lacks_only_workers(run: RunState, failure: FailureRow) -> bool:
    """Return whether a slow server would have responded in time without its own queue."""
    return (
        failure.reason == Reason.SLOW_SERVER
        and failure.queue_reason == Reason.WORKERS
        and failure.longest_ps < failure.waited_ps
        and failure.routes_id != NULL_ROW_INDEX
        and run.connection_routes_table[failure.routes_id].server_id == failure.queue_place_id
    )


def examine_client(
    run: RunState, failure: FailureRow, attempt_id: AttemptId, step: int, outcome: int
) -> tuple[AttemptId, int]:
    """Examine an attempt up to its server. Return the next attempt and `Step` of the search."""
    attempt = run.attempts[attempt_id]
    client = run.clients[attempt.client_id]
    started_ps = sent_ps = run.requests[attempt.request_id].attempt_started_ps
    if attempt.slot_id != NULL_ROW_INDEX:
        sent_ps = max(started_ps, run.pool_slots[attempt.slot_id].taken_at_ps)
        if (
            attempt.connection_id == NULL_ROW_INDEX
            and client.connection_manager_id != NULL_ROW_INDEX
            and get_connection_manager(run, attempt.client_id).is_channel
        ):
            return examine_channel(run, failure, attempt), Step.TRANSPORT
    error = evidence.find_error(run, attempt, outcome, sent_ps)
    if error[0]:
        blame(run, failure, attempt, error, NEVER)
        return attempt_id, Step.DONE
    is_queued = attempt.slot_id == NULL_ROW_INDEX and attempt.kind == AttemptKind.REQUEST
    if is_queued:
        sent_ps = run.now_ps
    if step == Step.POOL and sent_ps - started_ps > max(run.now_ps - sent_ps, failure.longest_ps):
        enter_queue(run, failure, attempt, Reason.POOL, attempt.client_id)
        return pick_pool_holder(run, attempt.client_id), Step.TRANSPORT
    if attempt.connection_id == NULL_ROW_INDEX:
        if attempt.is_resolving:
            blame(
                run,
                failure,
                attempt,
                find_local_delay(run, attempt_id, Reason.DNS, 0),
                run.now_ps - sent_ps,
            )
        return attempt_id, Step.DONE
    return examine_transport(run, failure, attempt_id, sent_ps)


def examine_transport(
    run: RunState, failure: FailureRow, attempt_id: AttemptId, sent_ps: Ps
) -> tuple[AttemptId, int]:
    """Examine the time that an attempt has spent outside its server since `sent_ps`."""
    attempt = run.attempts[attempt_id]
    conn = run.connections[attempt.connection_id]
    spent_ps = run.now_ps - sent_ps
    if attempt.serving_phase != ServingPhase.NOT_ARRIVED:
        spent_ps = attempt.server_arrived_at_ps - sent_ps
    if attempt.serving_phase == ServingPhase.RESPONDED:
        spent_ps += run.now_ps - run.requests[attempt.request_id].responded_at_ps
    reason = evidence.get_recent_drop(run, conn, sent_ps)
    place_id = conn.drop_place_id
    if reason == Reason.BACKLOG:
        enter_queue(run, failure, attempt, reason, place_id)
        return pick_worker_holder(run, place_id, attempt.entity_key), Step.SERVER
    if attempt.dropped_dns_query_count:
        reason = Reason.RESOLVER_LIMIT
    if not reason:
        reason, place_id = evidence.find_slowest_link(run, conn.connection_routes_id, spent_ps)
        reason, place_id = find_local_delay(run, attempt_id, reason, place_id)
    if reason == Reason.SLOW_NETWORK and conn.server_id != NULL_ROW_INDEX:
        # The server also needs CPU time for handshakes, and to write its response.
        shortage = evidence.find_cpu_shortage(run, conn.server_id)
        if shortage[0] != Reason.SLOW_SERVER and spent_ps > MAX_ROUND_TRIPS * conn.handshake_rtt_ps:
            reason, place_id = shortage
    blame(run, failure, attempt, (reason, place_id), spent_ps)
    host_id = run.connection_routes_table[conn.connection_routes_id].external_host_id
    if host_id != NULL_ROW_INDEX and attempt.serving_phase:
        blame_wait(run, failure, attempt, run.external_hosts[host_id].fault_delay_ps)
    is_at_task = attempt.serving_phase != 0 and conn.server_id != NULL_ROW_INDEX
    return attempt_id, (Step.WORKER_QUEUE if is_at_task else Step.DONE)


def blame_wait(run: RunState, failure: FailureRow, attempt: RequestAttempt, fault_ps: Ps) -> None:
    """Blame the wait at a server on a fault's delay if that is most of it, or on the server."""
    reason = Reason.DEGRADED_TASK if fault_ps > attempt.io_wait_ps // 2 else Reason.SLOW_SERVER
    blame(run, failure, attempt, (reason, 0), attempt.io_wait_ps)


def find_local_delay(
    run: RunState, attempt_id: AttemptId, reason: int, place_id: int
) -> tuple[int, int]:
    """Return why the caller's own thread cannot run, or else the given reason and place."""
    attempt = run.attempts[attempt_id]
    server_id = run.clients[attempt.client_id].server_id
    if server_id != NULL_ROW_INDEX and attempt.slot_id != NULL_ROW_INDEX:
        thread_id = get_client_thread_id(run, attempt_id)
        is_running = thread_id != NULL_ROW_INDEX and run.threads[thread_id].remaining_ps > 0
        if is_running or attempt.deferred_outcome >= 0:
            shortage = evidence.find_cpu_shortage(run, server_id)
            if shortage[0] != Reason.SLOW_SERVER:
                return shortage
    return reason, place_id


def examine_server(
    run: RunState, failure: FailureRow, attempt_id: AttemptId, step: int
) -> tuple[AttemptId, int]:
    """Examine an attempt at its server. Return the next attempt and `Step` of the search."""
    attempt = run.attempts[attempt_id]
    server_id = get_server_id(run, attempt_id)
    if attempt.failure_reason and attempt.failure_reason != Reason.FAILED_CALL:
        blame(run, failure, attempt, (attempt.failure_reason, 0), NEVER)
        return attempt_id, Step.DONE
    is_queued = attempt.serving_phase == ServingPhase.QUEUED
    started_ps = run.now_ps if is_queued else attempt.work_started_ps
    queued_ps = started_ps - attempt.server_arrived_at_ps
    if step == Step.WORKER_QUEUE and queued_ps > max(run.now_ps - started_ps, failure.longest_ps):
        enter_queue(run, failure, attempt, Reason.WORKERS, server_id)
        return pick_worker_holder(run, server_id, attempt.entity_key), Step.SERVER
    if is_queued:
        return attempt_id, Step.DONE
    is_computing = attempt.serving_phase == ServingPhase.COMPUTING
    cpu_ps = run.now_ps - started_ps if is_computing else attempt.computing_ps
    shortage = evidence.find_cpu_shortage(run, server_id)
    blame(run, failure, attempt, shortage, cpu_ps)
    if shortage[0] != Reason.SLOW_SERVER and evidence.finishes_abandoned_work(run, server_id):
        failure.abandoned_at_id = server_id
    if not is_computing:
        blame_wait(run, failure, attempt, run.servers[server_id].fault_delay_ps)
    if step == Step.SERVER and attempt.serving_phase == ServingPhase.RESPONDED:
        conn = run.connections[attempt.connection_id]
        if is_server_write_blocked(run, conn) and not attempt.is_finished:
            # The worker waits until the client has the data.
            examine_transport(run, failure, attempt_id, attempt.server_arrived_at_ps)
    return examine_calls(run, failure, attempt), Step.POOL


def examine_calls(run: RunState, failure: FailureRow, attempt: RequestAttempt) -> AttemptId:
    """Return the attempt of a call that a server waits for, if the search has to follow one."""
    call_id = attempt.first_call_id
    client_id = attempt.slowest_call_client_id
    has_open_call = call_id != NULL_ROW_INDEX
    if attempt.slowest_call_ps > max(failure.longest_ps, failure.waited_ps // 2) and not (
        has_open_call and run.requests[call_id].client_id == client_id
    ):
        # That call is over, but one that is like it shows where the time goes.
        if attempt.is_finished or not run.requests[attempt.request_id].has_failure:
            failure.reason = Reason.SLOW_SERVER
            failure.client_id = client_id
            failure.routes_id, failure.is_chain_complete = NULL_ROW_INDEX, 1
            return pick_pool_holder(run, run.clients[client_id].pool_client_id)
        return NULL_ROW_INDEX
    if not has_open_call:
        return NULL_ROW_INDEX
    call = run.requests[call_id]
    if call.has_failure and (
        call.attempt_id == NULL_ROW_INDEX
        or call.attempt_started_ps - call.start_ps > run.now_ps - call.attempt_started_ps
    ):
        adopt_reason(run, failure, call_id)
        return NULL_ROW_INDEX
    sent_ps = call.attempt_started_ps if call.attempt_count else run.now_ps
    if call.limit_reason and sent_ps - call.start_ps > run.now_ps - sent_ps:
        return enter_limit(run, failure, call)
    return call.attempt_id


def examine_channel(run: RunState, failure: FailureRow, attempt: RequestAttempt) -> AttemptId:
    """Find out why a channel has no stream for an attempt. Return one that has a stream, if any."""
    channel = get_connection_manager(run, attempt.client_id)
    subchannel_id = channel.first_subchannel_id
    phase = ConnectionPhase.BACKOFF
    while subchannel_id != NULL_ROW_INDEX:
        subchannel = run.subchannels[subchannel_id]
        if subchannel.connection_id != NULL_ROW_INDEX:
            entry_id = run.connections[subchannel.connection_id].app.streams.head
            while entry_id != NULL_ROW_INDEX:
                entry = run.queue_entries[entry_id]
                if not run.attempts[entry.first].is_finished:
                    enter_queue(run, failure, attempt, Reason.POOL, attempt.client_id)
                    return entry.first
                entry_id = entry.next_id
        elif run.attempts[subchannel.connect_attempt_id].connection_id != NULL_ROW_INDEX:
            explain_connect_failure(run, subchannel.connect_attempt_id, RequestOutcome.TIMEOUT)
            phase = ConnectionPhase.CONNECTING
        subchannel_id = subchannel.next_id
    if channel.failure_reason:
        blame(run, failure, attempt, (channel.failure_reason, channel.failure_place_id), NEVER)
        failure.routes_id = channel.failure_routes_id
        failure.connection_phase = phase
    else:
        blame(run, failure, attempt, (Reason.SLOW_NETWORK, 0), Ps(0))
    return NULL_ROW_INDEX


def pick_pool_holder(run: RunState, client_id: ClientId) -> AttemptId:
    """Return an attempt that holds a connection of a pool, if any does. They take turns."""
    pool = run.clients[client_id].pool
    if pool.last_backend_id != NULL_ROW_INDEX:
        pool = run.clients[pool.last_backend_id].pool
    if pool.holder_id == NULL_ROW_INDEX:
        return NULL_ROW_INDEX
    holder = run.requests[pool.holder_id]
    pool.holder_id = holder.next_holder_id
    return holder.attempt_id


def pick_worker_holder(run: RunState, server_id: ServerId, key: int) -> AttemptId:
    """Return the attempt that the worker selected by the hash `key` is busy with, if any."""
    server = run.servers[server_id]
    if server.worker_count == 0:
        return NULL_ROW_INDEX
    worker = run.workers[server.newest_worker_id]
    for _ in range(key % min(server.worker_count, MAX_SAMPLED_WORKERS)):
        worker = run.workers[worker.previously_created_worker_id]
    return NULL_ROW_INDEX if worker.busy_since_ps == NEVER else worker.attempt_id
