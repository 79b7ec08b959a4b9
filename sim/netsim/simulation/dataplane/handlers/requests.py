"""The life cycle of a request at its client: attempts, timeouts, retries and the final outcome."""

import numpy as np

from netsim.core.jit.compiled import call_at, entry_point
from netsim.core.jit.records import NULL_ROW_INDEX, float64_view_at, init_row
from netsim.results.records.latency_components import COMPONENT_COUNT, LatencyComponent
from netsim.results.records.run_record import STALLED_REQUEST_AGE_PS, RequestOutcome
from netsim.simulation.dataplane.handlers import primitives
from netsim.simulation.dataplane.handlers.attempt import (
    compute_backoff_ps,
    create_attempt,
    draw_duration_ps,
    draw_residual_duration_ps,
    draw_uniform,
    get_blocked_caller_thread_id,
    get_sending_client,
    has_server_exited,
    is_connection_open,
)
from netsim.simulation.dataplane.handlers.cancellation import cancel_if_client_left
from netsim.simulation.dataplane.handlers.connection_pool import (
    acquire_connection_pool_slot,
    return_attempt_slot_to_pool,
)
from netsim.simulation.dataplane.handlers.failure_notes import (
    add_open_call,
    mark_attempt_finished,
    remove_open_call,
)
from netsim.simulation.dataplane.handlers.latency_breakdown import (
    add_cpu_wait_to_latency,
    merge_into_attempt_latency,
    merge_latency_breakdown,
)
from netsim.simulation.dataplane.handlers.next_address import find_next_address
from netsim.simulation.dataplane.handlers.opcodes import NotificationKind
from netsim.simulation.dataplane.handlers.registry import Event, event
from netsim.simulation.dataplane.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
    hash_name,
)
from netsim.simulation.dataplane.request_stats import (
    COLUMN_ATTEMPT_COUNT,
    COLUMN_BYTES,
    COLUMN_FINISH_PS,
    COLUMN_OUTCOME,
    COLUMN_REQUEST_INDEX,
    COLUMN_SKIPS_BREAKDOWN,
    COLUMN_START_PS,
    COLUMN_WORKLOAD_ID,
    FIRST_LATENCY_COMPONENT_COLUMN,
)
from netsim.simulation.dataplane.tables import (
    UNSET,
    AttemptKind,
    ClientRow,
    RequestRow,
    RunState,
    WorkloadRow,
    has_exited,
)
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    BackendId,
    ClientId,
    Ps,
    RequestId,
    TimeoutQueueId,
    WorkloadId,
)

CONNECTION_REFUSAL_DELAY_PS = 50_000_000  # An idle node needs about 50 us to refuse a connection.
BACKOFF_RANDOM_KEY = hash_name("backoff")
THINK_TIME_RANDOM_KEY = hash_name("think")


def select_workload_client(run: RunState, workload: WorkloadRow, number: int) -> ClientId:
    """Choose which of a workload's senders sends request number `number`, in round-robin order.

    Return the ID of that sender's connection pool, or `NULL_ROW_INDEX` if the sender is not running
    or the workload has none.
    """
    if workload.client_count == 0:
        return NULL_ROW_INDEX
    client_id = run.int_lists[workload.client_list_offset + number % workload.client_count]
    return NULL_ROW_INDEX if has_exited(run.clients[client_id].process_epoch) else client_id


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
    request_id = primitives.allocate_row(run, run.requests)
    request, client = run.requests[request_id], run.clients[client_id]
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
    request.call_index, request.call_repetition_index, request.call_depth = (
        call_index,
        call_repetition_index,
        attempt.call_depth + 1,
    )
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
    run.attempts[attempt_id].receiver_process_epoch = UNSET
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


def start_timeout(run: RunState, client: ClientRow, attempt_id: AttemptId) -> None:
    """Set the deadline of an attempt whose client has a timeout."""
    attempt = run.attempts[attempt_id]
    attempt.has_deadline = 1
    attempt.deadline_ps = run.now_ps + client.retry.timeout_ps
    attempt.timeout_tiebreak_key = derive_key(attempt.entity_key, RandomKeyPurpose.TIMEOUT, 0)
    add_attempt_to_timeout_queue(run, client.retry.timeout_queue_id, attempt_id)


@event()
def retry_request(run: RunState, request_id: RequestId) -> None:
    """Start the next attempt after a backoff, unless the client has exited in the meantime."""
    add_retry_time_to_latency(run, request_id)
    request = run.requests[request_id]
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


def add_attempt_to_timeout_queue(
    run: RunState, queue_id: TimeoutQueueId, attempt_id: AttemptId
) -> None:
    """Add a request attempt to a queue of pending timeouts, which is sorted by deadline."""
    timeouts, attempt = run.timeout_queues[queue_id], run.attempts[attempt_id]
    deadline_ps, key = attempt.deadline_ps, attempt.timeout_tiebreak_key
    previous_id, next_id = timeouts.last_attempt_id, NULL_ROW_INDEX
    while previous_id != NULL_ROW_INDEX:
        other = run.attempts[previous_id]
        if other.deadline_ps < deadline_ps or other.timeout_tiebreak_key <= key:
            break
        previous_id, next_id = other.previous_attempt_in_timeout_queue_id, previous_id
    attempt.previous_attempt_in_timeout_queue_id = previous_id
    attempt.next_attempt_in_timeout_queue_id = next_id
    if next_id != NULL_ROW_INDEX:
        run.attempts[next_id].previous_attempt_in_timeout_queue_id = attempt_id
    else:
        timeouts.last_attempt_id = attempt_id
    if previous_id != NULL_ROW_INDEX:
        run.attempts[previous_id].next_attempt_in_timeout_queue_id = attempt_id
        return
    timeouts.first_attempt_id = attempt_id
    arm_timeout_timer(run, queue_id)


def arm_timeout_timer(run: RunState, queue_id: TimeoutQueueId) -> None:
    """Make sure that a timer fires by the earliest deadline in a queue of request timeouts."""
    timeouts = run.timeout_queues[queue_id]
    attempt_id = timeouts.first_attempt_id
    if attempt_id == NULL_ROW_INDEX:
        return
    deadline_ps = run.attempts[attempt_id].deadline_ps
    key = run.attempts[attempt_id].timeout_tiebreak_key
    if deadline_ps < timeouts.timer_at_ps or (
        deadline_ps == timeouts.timer_at_ps and key < timeouts.timer_tiebreak_key
    ):
        timeouts.timer_at_ps = deadline_ps
        timeouts.timer_tiebreak_key = key
        primitives.schedule_event(
            run,
            deadline_ps,
            SimultaneousEventPriority.TIMEOUT,
            key,
            Event.handle_timeout_timer(queue_id, deadline_ps, key),
        )


def cancel_timeout(run: RunState, queue_id: TimeoutQueueId, attempt_id: AttemptId) -> None:
    """Cancel the timeout of a request attempt, by removing it from the queue of deadlines."""
    timeouts, attempt = run.timeout_queues[queue_id], run.attempts[attempt_id]
    previous_id = attempt.previous_attempt_in_timeout_queue_id
    next_id = attempt.next_attempt_in_timeout_queue_id
    if previous_id != NULL_ROW_INDEX:
        run.attempts[previous_id].next_attempt_in_timeout_queue_id = next_id
    else:
        timeouts.first_attempt_id = next_id
    if next_id != NULL_ROW_INDEX:
        run.attempts[next_id].previous_attempt_in_timeout_queue_id = previous_id
    else:
        timeouts.last_attempt_id = previous_id


def needs_reason(run: RunState, request: RequestRow, outcome: int) -> bool:
    """Return whether a request has failed, or has taken so long that it blocked its user."""
    return (
        outcome != RequestOutcome.COMPLETED
        or run.now_ps - request.start_ps >= STALLED_REQUEST_AGE_PS
    )


def end_attempt(
    run: RunState, attempt_id: AttemptId, outcome: int, *, has_response: bool = False
) -> None:
    """End one try of a request with a `RequestOutcome`, and return its connection to the pool.

    The request then finishes or is retried. `has_response` is True if a complete response has
    arrived, even one that reports an error.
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
    if attempt.slot_id != NULL_ROW_INDEX:
        return_attempt_slot_to_pool(run, attempt_id, has_response=has_response)
    primitives.release_attempt(run, attempt_id)


@event()
def handle_attempt_end(
    run: RunState, attempt_id: AttemptId, outcome: int, has_response: int = 0
) -> None:
    """End an attempt of any kind with a `RequestOutcome`, unless it can try another address."""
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


@event()
def finish_response_read(run: RunState, attempt_id: AttemptId) -> None:
    """End an attempt, once the client's thread has read the response."""
    add_cpu_wait_to_latency(run, attempt_id)
    if is_connection_open(run, attempt_id):
        end_attempt(run, attempt_id, run.attempts[attempt_id].response_outcome, has_response=True)


@event()
def handle_connection_failure(run: RunState, attempt_id: AttemptId, outcome: int) -> None:
    """Fail an attempt whose connection has broken, and all others that share the connection."""
    attempt, client = run.attempts[attempt_id], get_sending_client(run, attempt_id)
    if client.connection_manager_id == NULL_ROW_INDEX or attempt.kind == AttemptKind.BULK:
        primitives.push_operation(run, Event.handle_attempt_end(attempt_id, outcome))
    else:
        primitives.call_unit(run, Event.fail_connection(attempt.connection_id, outcome))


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
    if request.attempt_count > retries:
        finish_request(run, request_id, outcome)
        return
    primitives.schedule_after(
        run,
        draw_retry_wait_ps(run, request, spent_ps),
        SimultaneousEventPriority.TIMEOUT,
        derive_key(request.entity_key, RandomKeyPurpose.RETRY, request.attempt_count),
        Event.retry_request(request_id),
    )


def draw_retry_wait_ps(run: RunState, request: RequestRow, spent_ps: Ps) -> Ps:
    """Draw the wait before a request's next attempt, after one that failed in `spent_ps`."""
    client = run.clients[request.client_id]
    first_ps, exponent = client.retry.backoff_ps, request.attempt_count - 1
    if client.retry.has_fixed_retry_interval:
        first_ps, exponent = max(Ps(0), first_ps - spent_ps), 0
    floats = float64_view_at(run.float_parameters_array_address)
    draw = draw_uniform(run, request.entity_key, BACKOFF_RANDOM_KEY, request.attempt_count)
    factor = 1 - floats[client.retry.retry_jitter_parameter_offset] * draw
    return Ps(
        np.rint(compute_backoff_ps(first_ps, 2.0, exponent, factor, client.retry.max_backoff_ps))
    )


def finish_request(run: RunState, request_id: RequestId, outcome: int) -> None:
    """Report a request's final outcome to its caller, workload or message queue, and free it."""
    request = run.requests[request_id]
    if request.parent_attempt_id != NULL_ROW_INDEX:
        remove_open_call(run, request)
        resume_caller_after_downstream_call(run, request_id, outcome)
        primitives.release_attempt(run, request.parent_attempt_id)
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
    client.failed_count += outcome != RequestOutcome.COMPLETED
    if run.requests[request_id].held_bucket_id != NULL_ROW_INDEX:
        primitives.call_unit(run, Event.leave_concurrency_limit(request_id))
    primitives.clear_queue(run, run.requests[request_id].tried_backends)
    primitives.free_row(run, run.requests, request_id)


def add_request_to_workload_totals(
    run: RunState, request_id: RequestId, outcome: int, workload_id: WorkloadId
) -> None:
    """Add a finished request to the totals of its workload, or of one of its URL routes."""
    workload = run.workloads[workload_id]
    if outcome == RequestOutcome.COMPLETED and primitives.is_in_measured_period(run):
        workload.completed_count += 1
        workload.goodput_bytes += workload.response_bytes
    if run.requests[request_id].is_measured:
        record_finished_request(run, request_id, outcome, workload_id, workload.response_bytes)


def record_finished_request(
    run: RunState, request_id: RequestId, outcome: int, workload_id: WorkloadId, size_bytes: int
) -> None:
    """Append a finished request's times, outcome and latency breakdown to `run.finished_requests`.

    Python later adds that buffer to the statistics. `size_bytes` is the payload delivered, and
    counts only if the request succeeded.
    """
    request, row = run.requests[request_id], run.finished_requests[run.finished_request_count]
    run.finished_request_count += 1
    run.spare_rows -= 1
    if needs_reason(run, request, outcome) and workload_id == request.workload_id:
        primitives.call_unit(run, Event.record_failed_request(request_id, outcome))
    row[COLUMN_WORKLOAD_ID] = workload_id
    row[COLUMN_REQUEST_INDEX] = request.request_index_after_warmup
    row[COLUMN_START_PS] = request.start_ps
    row[COLUMN_FINISH_PS] = run.now_ps
    row[COLUMN_OUTCOME] = outcome
    row[COLUMN_ATTEMPT_COUNT] = request.attempt_count
    row[COLUMN_BYTES] = size_bytes if outcome == RequestOutcome.COMPLETED else 0
    row[COLUMN_SKIPS_BREAKDOWN] = request.skips_latency_breakdown
    breakdown = run.request_breakdowns[request_id]
    for component in range(0 if request.skips_latency_breakdown else COMPONENT_COUNT):
        row[FIRST_LATENCY_COMPONENT_COLUMN + component] = breakdown[component]


def resume_caller_after_downstream_call(run: RunState, request_id: RequestId, outcome: int) -> None:
    """Let a server continue with a request after its call to another service has finished.

    `request_id` is the finished call. The server makes its next call or sends its response, unless
    parallel calls are still in progress.
    """
    request = run.requests[request_id]
    attempt_id, attempt = request.parent_attempt_id, run.attempts[request.parent_attempt_id]
    if has_server_exited(run, attempt_id):
        return
    client = run.clients[request.client_id]
    has_failed = outcome != RequestOutcome.COMPLETED
    if has_failed and client.call.is_optional_call:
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
    if not client.call.is_parallel_call and (has_failed or cancel_if_client_left(run, attempt_id)):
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


@entry_point
def schedule_closed_loop_user_request(
    run: RunState, workload_id: WorkloadId, user_index: int, index: int, extra_delay_ps: Ps
) -> None:
    """Schedule request number `index` of a simulated user, who sends one request at a time.

    It starts after a random think time plus `extra_delay_ps`, unless the workload has ended by
    then.
    """
    workload = run.workloads[workload_id]
    key = derive_key(workload.entity_key, RandomKeyPurpose.USER, user_index)
    think_ps = draw_duration_ps(
        run,
        workload.think_time_distribution,
        key,
        THINK_TIME_RANDOM_KEY,
        index,
    )
    # Users start in the middle of a think time, so that their rate is steady from the start.
    # With a constant think time, the first user sets the phase.
    if index == 0 and (user_index > 0 or not workload.has_constant_think_time):
        think_ps = draw_residual_duration_ps(
            run, workload.think_time_distribution, key, THINK_TIME_RANDOM_KEY
        )
    time_ps = max(run.now_ps, workload.start_ps) + think_ps + extra_delay_ps
    if time_ps < workload.end_ps:
        key = derive_key(key, RandomKeyPurpose.ARRIVAL, index)
        primitives.schedule_event(
            run,
            time_ps,
            SimultaneousEventPriority.ARRIVAL,
            key,
            Event.start_closed_loop_user_request(workload_id, user_index, index),
        )
