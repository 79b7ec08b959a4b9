"""The life cycle of a request at its client: attempts, timeouts, retries and the final outcome."""

import numpy as np

from netsim.core.client_timing import compute_retry_wait_ps
from netsim.core.jit.compiled import call_at
from netsim.core.jit.records import NULL_ROW_INDEX, float64_view_at, init_row
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.attempt import (
    create_attempt,
    get_blocked_caller_thread_id,
    get_sending_client,
    has_server_exited,
    release_attempt,
)
from netsim.simulation.dataplane.handlers.application.clients.connection_pool import (
    acquire_connection_pool_slot,
    return_attempt_slot_to_pool,
)
from netsim.simulation.dataplane.handlers.application.clients.next_address import find_next_address
from netsim.simulation.dataplane.handlers.application.clients.timeout_queue import (
    cancel_timeout,
    start_timeout,
)
from netsim.simulation.dataplane.handlers.application.failure_notes import (
    add_open_call,
    mark_attempt_finished,
    needs_reason,
    remove_open_call,
)
from netsim.simulation.dataplane.handlers.application.latency_breakdown import (
    merge_into_attempt_latency,
    merge_latency_breakdown,
)
from netsim.simulation.dataplane.handlers.application.servers.cancellation import (
    announce_disconnect,
)
from netsim.simulation.dataplane.handlers.application.workloads.senders import (
    schedule_closed_loop_user_request,
)
from netsim.simulation.dataplane.handlers.application.workloads.totals import (
    add_request_to_workload_totals,
)
from netsim.simulation.dataplane.handlers.engine import primitives, upcalls
from netsim.simulation.dataplane.handlers.engine.draws import draw_uniform
from netsim.simulation.dataplane.handlers.engine.opcodes import NotificationKind
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.handlers.engine.upcalls import implements
from netsim.simulation.dataplane.handlers.transport.sockets import orphan_socket
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
    hash_name,
)
from netsim.simulation.dataplane.tables import UNSET, AttemptKind, RequestRow, RunState, has_exited
from netsim.simulation.dataplane.tables.allocation import allocate_row, free_row
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    BackendId,
    ClientId,
    Ps,
    RequestId,
    ThreadId,
    WorkloadId,
)
from netsim.simulation.dataplane.tables.request_stats import FAILED_CALL_SHIFT

CONNECTION_REFUSAL_DELAY_PS = 50_000_000  # An idle node needs about 50 us to refuse a connection.
BACKOFF_RANDOM_KEY = hash_name("backoff")


def create_request(
    run: RunState,
    client_id: ClientId,
    key: int,
    workload_id: WorkloadId,
    index: int,
    user_index: int = UNSET,
) -> RequestId:
    """Create a request, choose which URL route of its target it calls, and return its ID.

    `client_id` is the connection pool that sends it, `key` seeds its random draws, and `index`
    numbers it within its workload. `user_index` is the simulated user who waits for it, if any. A
    call between services has `NULL_ROW_INDEX` as its `workload_id`.
    """
    request_id = allocate_row(run, run.requests)
    request = run.requests[request_id]
    client = run.clients[client_id]
    client.started_count += 1
    init_row(
        request,
        client_id=client_id,
        entity_key=key,
        workload_id=workload_id,
        user_index=user_index,
        sequence_number=index,
        parent_attempt_id=NULL_ROW_INDEX,
        attempt_id=NULL_ROW_INDEX,
        next_holder_id=NULL_ROW_INDEX,
        ejected_backend_id=NULL_ROW_INDEX,
        last_tried_backend_client_id=NULL_ROW_INDEX,
        tried_backends=NULL_ROW_INDEX,
        held_bucket_id=NULL_ROW_INDEX,
        queued_bucket_id=NULL_ROW_INDEX,
        timer_event_id=NULL_ROW_INDEX,
        start_ps=run.now_ps,
        latency_recorded_until_ps=run.now_ps,
        skips_latency_breakdown=run.latency_breakdown_sampling_mask
        & (key if workload_id >= 0 else 1),
        client_process_epoch=client.process_epoch,
        url_route_index=client.call.url_route_index,
    )
    if not request.skips_latency_breakdown:
        primitives.clear_latency_breakdown(run.request_breakdowns[request_id])
    if client.call.url_route_count:
        request.url_route_index = primitives.call_unit(
            run, Event.draw_url_route_index(client_id, key)
        )
    return request_id


def start_request(
    run: RunState,
    client_id: ClientId,
    key: int,
    workload_id: WorkloadId,
    index: int,
    user_index: int = UNSET,
) -> RequestId:
    """Create a request, arrange for it to be sent immediately, and return its ID.

    `client_id` is the connection pool that sends it, `key` seeds its random draws, and `index`
    numbers it within its workload. `user_index` is the simulated user who waits for it, if any.
    """
    request_id = create_request(run, client_id, key, workload_id, index, user_index)
    primitives.push_operation(run, Event.start_attempt(request_id))
    return request_id


def start_downstream_call(
    run: RunState,
    attempt_id: AttemptId,
    client_id: ClientId,
    call_index: int,
    call_repetition_index: int,
    waits_for_response: int,
) -> None:
    """Start a request to another service, on behalf of the request that a server is handling.

    `attempt_id` is the request being handled, and `client_id` is the connection pool to the other
    service. `call_index` is the call's position among the server's calls, and
    `call_repetition_index` counts repeats of that call. If `waits_for_response` is false,
    nothing waits for the response.
    """
    attempt = run.attempts[attempt_id]
    key = derive_key(
        attempt.entity_key, RandomKeyPurpose.CALL, call_index * 1024 + call_repetition_index
    )
    request_id = create_request(run, client_id, key, NULL_ROW_INDEX, 0)
    if run.clients[client_id].has_limits:
        primitives.push_operation(run, Event.enter_rate_limit(attempt_id, request_id))
    else:
        primitives.push_operation(run, Event.start_attempt(request_id))
    if run.request_tracer_callback_address:
        call_at(
            run.request_tracer_callback_address,
            run,
            Event.start_attempt.opcode,
            attempt_id,
            request_id,
        )
    request = run.requests[request_id]
    if request.skips_latency_breakdown and not attempt.skips_latency_breakdown:
        request.skips_latency_breakdown = 0
        primitives.clear_latency_breakdown(run.request_breakdowns[request_id])
    request.call_index = call_index
    request.call_repetition_index = call_repetition_index
    request.call_depth = attempt.call_depth + 1
    if waits_for_response:
        request.parent_attempt_id = attempt_id
        add_open_call(run, attempt_id, request_id)
        attempt.reference_count += 1


def create_bulk_or_datagram_attempt(
    run: RunState, client_id: ClientId, key: int, workload_id: WorkloadId, index: int, kind: int
) -> AttemptId:
    """Create a request for a bulk TCP flow or a UDP datagram, neither of which is ever retried.

    Return the ID of its only attempt. `kind` is an `AttemptKind`, `key` seeds the random draws, and
    `index` numbers the request within its workload.
    """
    request_id = create_request(run, client_id, key, workload_id, index)
    run.requests[request_id].attempt_count = 1
    attempt_id = create_attempt(run, request_id, client_id, key)
    run.attempts[attempt_id].kind = kind
    return attempt_id


@event()
def start_attempt(run: RunState, request_id: RequestId) -> None:
    """Start a request's first attempt or a retry: set its timeout and ask for a connection."""
    request = run.requests[request_id]
    request.attempt_count += 1
    client = run.clients[request.client_id]
    client_id = client.pool_client_id
    key = derive_key(request.entity_key, RandomKeyPurpose.ATTEMPT, request.attempt_count)
    if client.selects_backend:
        client_id = primitives.call_unit(run, Event.select_backend(request_id))
    attempt_id = create_attempt(run, request_id, max(client_id, ClientId(0)), key)
    if client.retry.timeout_ps >= 0:
        start_timeout(run, client, attempt_id)
    if client_id != NULL_ROW_INDEX:
        acquire_connection_pool_slot(run, client_id, attempt_id)
    else:  # No backend is listed, or all are ejected.
        run.attempts[attempt_id].client_id = request.client_id
        fail_attempt_that_cannot_connect(run, attempt_id, RequestOutcome.NO_BACKEND)


@event()
def retry_request(run: RunState, request_id: RequestId) -> None:
    """Start the next attempt after a backoff, unless the client has exited in the meantime."""
    add_retry_time_to_latency(run, request_id)
    request = run.requests[request_id]
    request.timer_event_id = NULL_ROW_INDEX
    process_epoch = run.clients[request.client_id].process_epoch
    if has_exited(process_epoch) or process_epoch != request.client_process_epoch:
        finish_request(run, request_id, RequestOutcome.RESET)
    else:
        start_attempt(run, request_id)


def fail_attempt_that_cannot_connect(run: RunState, attempt_id: AttemptId, outcome: int) -> None:
    """Fail a request attempt that cannot connect, with the error `outcome`.

    A normal request fails after the short time that a refusal takes. Bulk flows and datagrams fail
    immediately.
    """
    attempt = run.attempts[attempt_id]
    if attempt.kind != AttemptKind.REQUEST:
        primitives.push_operation(run, Event.handle_attempt_end(attempt_id, outcome))
        return
    key = derive_key(attempt.entity_key, RandomKeyPurpose.REFUSAL, 0)
    primitives.schedule_event(
        run,
        run.now_ps + CONNECTION_REFUSAL_DELAY_PS,
        SimultaneousEventPriority.TIMEOUT,
        key,
        Event.handle_attempt_end(attempt_id, outcome),
    )


def end_attempt(
    run: RunState, attempt_id: AttemptId, outcome: int, *, has_response: bool = False
) -> None:
    """End one try of a request with a `RequestOutcome`, and return its connection to the pool.

    The request then finishes or is retried. `has_response` is True if a complete response has
    arrived, even one that reports an error. Otherwise the attempt is abandoned wherever it waits:
    its connection is closed, which its server sees.
    """
    attempt = run.attempts[attempt_id]
    if attempt.is_finished:
        return
    if attempt.has_deadline:
        attempt.has_deadline = 0
        cancel_timeout(run, get_sending_client(run, attempt_id).retry.timeout_queue_id, attempt_id)
    caller_thread_id = get_blocked_caller_thread_id(run, attempt_id)
    if caller_thread_id != NULL_ROW_INDEX and run.threads[caller_thread_id].remaining_ps > 0:
        attempt.deferred_outcome = outcome  # The thread notices only after its current work.
        return
    if needs_reason(run, run.requests[attempt.request_id], outcome):
        primitives.call_unit(run, Event.explain_attempt(attempt_id, outcome))
    if run.units.sessions and has_response:
        primitives.call_unit(run, Event.move_connection_to_session(attempt_id, outcome))
    mark_attempt_finished(run, attempt)
    primitives.push_operation(run, Event.finish_or_retry_request(attempt_id, outcome))
    if not has_response:
        leave_connection(run, attempt_id, outcome)
    if attempt.slot_id != NULL_ROW_INDEX:
        return_attempt_slot_to_pool(run, attempt_id, has_response=has_response)
    release_attempt(run, attempt_id)


def leave_connection(run: RunState, attempt_id: AttemptId, outcome: int) -> None:
    """Tell the server that an attempt has ended without its response, and orphan its socket."""
    announce_disconnect(run, attempt_id)
    conn_id = run.attempts[attempt_id].connection_id
    if conn_id == NULL_ROW_INDEX or run.connections[conn_id].is_shared:
        return
    is_reset = outcome == RequestOutcome.RESET
    if not (is_reset or get_sending_client(run, attempt_id).socket.resets_on_close):
        orphan_socket(run, conn_id)


@event()
def handle_attempt_end(
    run: RunState, attempt_id: AttemptId, outcome: int, has_response: int = 0
) -> None:
    """End an attempt of any kind with a `RequestOutcome`, unless it can try another address."""
    is_trying_hosts = not has_response and run.attempts[attempt_id].hosts_left > 0
    if is_trying_hosts and primitives.call_unit(run, Event.try_next_host(attempt_id)):
        return
    if not has_response and find_next_address(run, attempt_id) != NULL_ROW_INDEX:
        primitives.push_operation(run, Event.try_next_address(attempt_id, outcome))
    elif run.attempts[attempt_id].kind < AttemptKind.BULK:
        end_attempt(run, attempt_id, outcome, has_response=has_response != 0)
    elif run.attempts[attempt_id].kind == AttemptKind.BULK:
        primitives.call_unit(run, Event.finish_bulk_flow(attempt_id, outcome))
    else:
        primitives.call_unit(run, Event.fail_subchannel_connect(attempt_id, outcome))


@event()
def end_deferred_attempt(run: RunState, attempt_id: AttemptId, outcome: int) -> None:
    """End an attempt whose thread was busy when it failed. It is too late for another address."""
    end_attempt(run, attempt_id, outcome)


def add_retry_time_to_latency(run: RunState, request_id: RequestId) -> Ps:
    """Record the time spent on a failed attempt or a backoff as retry time in a request's latency.

    Return the recorded time in picoseconds.
    """
    request = run.requests[request_id]
    spent_ps = run.now_ps - request.latency_recorded_until_ps
    run.request_breakdowns[request_id][LatencyComponent.RETRY] += spent_ps
    request.latency_recorded_until_ps = run.now_ps
    return spent_ps


@event()
def finish_or_retry_request(run: RunState, attempt_id: AttemptId, outcome: int) -> None:
    """Decide what happens to a request after one of its attempts has ended with `outcome`.

    The request finishes if the attempt succeeded or no retries are left. Otherwise a retry is
    scheduled after a backoff.
    """
    request_id = run.attempts[attempt_id].request_id
    request = run.requests[request_id]
    client = run.clients[request.client_id]
    retries = client.retry.max_retries
    if client.backend_policy_id != NULL_ROW_INDEX:
        retries = primitives.call_unit(
            run, Event.update_health_and_get_retry_limit(attempt_id, outcome)
        )
    is_last = outcome == RequestOutcome.COMPLETED or request.attempt_count > retries
    if run.units.replica_sets and client.members.is_tied and is_last:
        primitives.call_unit(run, Event.pass_result_to_client(attempt_id, outcome))
    if outcome == RequestOutcome.COMPLETED:
        merge_latency_breakdown(
            run,
            request,
            run.request_breakdowns[request_id],
            run.attempt_breakdowns[attempt_id],
            LatencyComponent.QUEUE_OTHER,
        )
        finish_request(run, request_id, outcome)
        return
    spent_ps = add_retry_time_to_latency(run, request_id)
    if request.attempt_count > retries or request.is_abandoned:
        finish_request(run, request_id, outcome)
        return
    request.timer_event_id = primitives.start_timer(
        run,
        draw_retry_wait_ps(run, request, spent_ps),
        SimultaneousEventPriority.TIMEOUT,
        derive_key(request.entity_key, RandomKeyPurpose.RETRY, request.attempt_count),
        Event.retry_request(request_id),
    )


def draw_retry_wait_ps(run: RunState, request: RequestRow, spent_ps: Ps) -> Ps:
    """Draw the wait before a request's next attempt, after one that failed in `spent_ps`."""
    retry = run.clients[request.client_id].retry
    floats = float64_view_at(run.float_parameters_array_address)
    draw = draw_uniform(run, request.entity_key, BACKOFF_RANDOM_KEY, request.attempt_count)
    jitter_factor = 1 - floats[retry.retry_jitter_parameter_offset] * draw
    wait_ps = compute_retry_wait_ps(
        retry.backoff_ps,
        retry.max_backoff_ps,
        request.attempt_count,
        spent_ps,
        jitter_factor,
        retry.has_fixed_retry_interval,
    )
    return Ps(np.rint(wait_ps))


def finish_request(run: RunState, request_id: RequestId, outcome: int) -> None:
    """Report a request's final outcome to its caller, workload or message queue, and free it."""
    request = run.requests[request_id]
    if request.parent_attempt_id != NULL_ROW_INDEX:
        remove_open_call(run, request)
        resume_caller_after_downstream_call(run, request_id, outcome)
        release_attempt(run, request.parent_attempt_id)
    elif request.workload_id != NULL_ROW_INDEX:
        run.unfinished_request_count -= request.is_measured
        add_request_to_workload_totals(run, request_id, outcome, request.workload_id)
        first_url_route_stats_row_id = run.workloads[
            request.workload_id
        ].first_url_route_stats_row_id
        if first_url_route_stats_row_id != NULL_ROW_INDEX:
            add_request_to_workload_totals(
                run, request_id, outcome, first_url_route_stats_row_id + request.url_route_index
            )
        if request.user_index >= 0:
            schedule_closed_loop_user_request(
                run, request.workload_id, request.user_index, request.sequence_number + 1, Ps(0)
            )
        elif request.is_awaited:
            primitives.notify(
                run, NotificationKind.AWAITED_RESPONSE, request.sequence_number, outcome
            )
    elif run.clients[request.client_id].delivery.message_queue_id != NULL_ROW_INDEX:
        primitives.call_unit(run, Event.finish_message_delivery(request_id, outcome))
    elif run.units.sessions and run.clients[request.client_id].server_id == NULL_ROW_INDEX:
        primitives.call_unit(run, Event.finish_session_connect_attempt(request_id, outcome))
    elif request.url_route_index < 0:
        primitives.call_unit(run, Event.finish_probe(BackendId(request.sequence_number), outcome))
    free_request(run, request_id, outcome)


def free_request(run: RunState, request_id: RequestId, outcome: int) -> None:
    """Count a request as ended at its client, and free its row."""
    client = run.clients[run.requests[request_id].client_id]
    client.ended_count += 1
    has_failed = outcome != RequestOutcome.COMPLETED
    client.failed_count += has_failed
    start_ps = run.requests[request_id].start_ps
    is_probe = run.requests[request_id].url_route_index < 0
    if client.call.callee_number and not is_probe and 0 <= start_ps < run.duration_ps:
        row = start_ps // run.timeline.call_bucket_ps
        cell = run.call_outcomes[row * run.timeline.callee_count + client.call.callee_number - 1]
        cell[0] += 1 + (int(has_failed) << FAILED_CALL_SHIFT)
    if run.requests[request_id].counts_in_backend_load:
        primitives.call_unit(run, Event.leave_backend(request_id))
    if run.requests[request_id].held_bucket_id != NULL_ROW_INDEX:
        primitives.call_unit(run, Event.leave_concurrency_limit(request_id))
    primitives.clear_queue(run, run.requests[request_id].tried_backends)
    free_row(run, run.requests, request_id)


def resume_caller_after_downstream_call(run: RunState, request_id: RequestId, outcome: int) -> None:
    """Let a server continue with a request after its call to another service has finished.

    `request_id` is the finished call. The server makes its next call or sends its response, unless
    parallel calls are still in progress.
    """
    request = run.requests[request_id]
    attempt_id = request.parent_attempt_id
    attempt = run.attempts[request.parent_attempt_id]
    if has_server_exited(run, attempt_id):
        return
    client = run.clients[request.client_id]
    has_failed = outcome != RequestOutcome.COMPLETED
    if has_failed and client.call.is_optional_call and not request.is_abandoned:
        run.servers[
            client.server_id
        ].failed_optional_call_count += primitives.is_in_measured_period(run)
        has_failed = False
    if request.has_failure:
        primitives.call_unit(run, Event.pass_reason_to_caller(request_id, has_failed))
    if has_failed:
        attempt.downstream_calls_outcome = outcome
    if client.call.is_parallel_call:
        attempt.pending_call_count -= 1
        if attempt.pending_call_count != 0:
            return
    merge_into_attempt_latency(
        run, attempt_id, run.request_breakdowns[request_id], LatencyComponent.QUEUE_OTHER
    )
    if not client.call.is_parallel_call and (has_failed or attempt.is_canceled):
        primitives.push_operation(run, Event.finish_downstream_calls(attempt_id))
    elif (
        not client.call.is_parallel_call
        and request.call_repetition_index + 1 < client.call.calls_per_request
    ):
        primitives.push_operation(
            run,
            Event.start_blocking_call(
                attempt_id, request.call_index, request.call_repetition_index + 1
            ),
        )
    else:
        primitives.push_operation(run, Event.start_next_downstream_calls(attempt_id))


@implements(upcalls.work_finished)
def end_attempt_with_deferred_outcome(
    run: RunState, attempt_id: AttemptId, thread_id: ThreadId
) -> None:
    """End a downstream call that failed or finished while its calling thread was still busy.

    A thread notices such a result only when its current CPU work is done, which is when this runs.
    It does nothing if no result is waiting for the thread.
    """
    attempt = run.attempts[attempt_id]
    if (
        attempt.deferred_outcome != UNSET
        and get_blocked_caller_thread_id(run, attempt_id) == thread_id
    ):
        primitives.push_operation(
            run, Event.end_deferred_attempt(attempt_id, attempt.deferred_outcome)
        )
        attempt.deferred_outcome = UNSET
