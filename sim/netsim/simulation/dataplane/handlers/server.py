"""Serves a request in a task: get a worker, use CPU time, wait, call other services, respond."""

from netsim.core.jit.compiled import prefetch
from netsim.core.jit.records import NULL_ROW_INDEX, init_row
from netsim.network.linux.conntrack.layout import conntrack_state_at
from netsim.network.linux.conntrack.steps import is_reply_too_late
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers import primitives
from netsim.simulation.dataplane.handlers.attempt import (
    draw_duration_ps,
    draw_uniform,
    get_sending_client,
    get_server_id,
    has_server_exited,
)
from netsim.simulation.dataplane.handlers.cancellation import (
    cancel_if_client_left,
    shorten_wait_to_client_timeout_ps,
)
from netsim.simulation.dataplane.handlers.cpu import create_thread, start_cpu_work
from netsim.simulation.dataplane.handlers.latency_breakdown import (
    add_cpu_time_to_latency,
    add_cpu_wait_to_latency,
    add_elapsed_time_to_latency,
    compute_and_record_message_cpu_ps,
)
from netsim.simulation.dataplane.handlers.messages import (
    compute_and_record_tls_cpu_ps,
    create_and_start_message_transfer,
    push_release_worker_operation,
)
from netsim.simulation.dataplane.handlers.opcodes import (
    MessageKind,
    NotificationKind,
)
from netsim.simulation.dataplane.handlers.prefetch import PrefetchStep, prefetch_if_due_soon
from netsim.simulation.dataplane.handlers.registry import Event, event
from netsim.simulation.dataplane.handlers.requests import end_attempt, start_downstream_call
from netsim.simulation.dataplane.handlers.tcp_connection import (
    accept_connection,
    get_connection_routes,
    join_accept_queue,
)
from netsim.simulation.dataplane.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
    hash_name,
)
from netsim.simulation.dataplane.random_streams import PROBABILITY_FIXED_POINT_SCALE
from netsim.simulation.dataplane.tables import (
    EMPTY_ROUTE,
    NEVER,
    TCP,
    AttemptKind,
    RunState,
    ServerRow,
    UrlRouteHandlerRow,
    has_exited,
)
from netsim.simulation.dataplane.tables.failures import Reason, ServingPhase
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    HealthCheckId,
    Ps,
    ServerId,
    UrlRouteId,
    WorkerId,
)

CONNECT_CPU_RANDOM_KEY = hash_name("connect")
ERROR_RANDOM_KEY = hash_name("error")


def acquire_worker(run: RunState, attempt_id: AttemptId, op: int) -> None:
    """Assign one of the server's worker threads to a request, or queue it if all are busy.

    `op` is the opcode of the step that the worker then performs: processing or responding.
    """
    server_id = get_server_id(run, attempt_id)
    server = run.servers[server_id]
    primitives.count_arrival_at_resource(run, server.resource_counters_id)
    worker_id = take_idle_worker(run, server_id)
    if worker_id != NULL_ROW_INDEX:
        assign_worker(run, worker_id, run.now_ps, attempt_id, op)
    else:
        run.attempts[attempt_id].reference_count += 1
        run.attempts[attempt_id].serving_phase = ServingPhase.QUEUED
        primitives.append_queue_entry(run, server.waiting_attempts, run.now_ps, attempt_id, op)


@event()
def receive_request(run: RunState, attempt_id: AttemptId) -> None:
    """Process a request that has reached its server, as soon as a worker is free."""
    run.attempts[attempt_id].server_arrived_at_ps = run.now_ps
    if run.attempts[attempt_id].kind != AttemptKind.DATAGRAM:
        join_accept_queue(run, run.connections[run.attempts[attempt_id].connection_id])
    acquire_worker(run, attempt_id, Event.start_request_processing.opcode)


def take_idle_worker(run: RunState, server_id: ServerId) -> WorkerId:
    """Take a worker from a server's pool, and return the worker's ID.

    The worker that became idle last is preferred. If none is idle, a new one is created. Return
    `NULL_ROW_INDEX` if the server has reached its worker limit or has exited.
    """
    server = run.servers[server_id]
    worker_id = server.first_idle_worker_id
    if worker_id != NULL_ROW_INDEX:
        server.first_idle_worker_id = run.workers[worker_id].next_free_id
        return worker_id
    if server.worker_count >= server.max_workers or has_exited(server.process_epoch):
        return NULL_ROW_INDEX
    worker_id = primitives.allocate_row(run, run.workers)
    key = derive_key(server.entity_key, RandomKeyPurpose.WORKER, server.worker_count)
    init_row(
        run.workers[worker_id],
        thread_id=create_thread(run, key, server.node_id, server.quota_id, server_id),
        previously_created_worker_id=server.newest_worker_id,
    )
    server.newest_worker_id = worker_id
    server.worker_count += 1
    return worker_id


def assign_worker(
    run: RunState,
    worker_id: WorkerId,
    worker_wait_started_at_ps: Ps,
    attempt_id: AttemptId,
    op: int,
) -> None:
    """Mark one of a server's worker threads as busy with a request that was waiting for it.

    `op` is the opcode of the step that the worker performs next: processing or responding.
    """
    run.workers[worker_id].busy_since_ps = run.now_ps
    run.attempts[attempt_id].worker_wait_started_at_ps = worker_wait_started_at_ps
    run.attempts[attempt_id].worker_id = worker_id
    run.workers[worker_id].attempt_id = attempt_id
    primitives.push_operation(run, (op, attempt_id, worker_id, 0))


def assign_worker_to_health_check(
    run: RunState, worker_id: WorkerId, deadline_ps: Ps, check_id: HealthCheckId
) -> None:
    """Make a server's worker thread start to handle the request of a Docker health check.

    `deadline_ps` is the timeout of the check that sent the request. If that check has already
    ended, the worker still does the work, but its result is ignored.
    """
    run.workers[worker_id].busy_since_ps = run.now_ps
    run.workers[worker_id].attempt_id = NULL_ROW_INDEX
    if run.health_checks[check_id].timer_at_ps == deadline_ps:
        run.health_checks[check_id].worker_id = worker_id
    primitives.push_operation(run, Event.start_check_request(check_id, worker_id))


def assign_worker_to_next_in_queue(run: RunState, server: ServerRow, worker_id: WorkerId) -> None:
    """Hand a worker the request or health check that has waited longest at its server."""
    queued_at_ps, attempt_id, op = primitives.pop_linked_queue_front(run, server.waiting_attempts)
    if op == Event.start_check_request.opcode:
        assign_worker_to_health_check(run, worker_id, queued_at_ps, attempt_id)
    else:
        assign_worker(run, worker_id, queued_at_ps, attempt_id, op)
        primitives.release_attempt(run, attempt_id)


def record_worker_wait(run: RunState, attempt_id: AttemptId) -> None:
    """Record how long a request has waited in the server's queue for a free worker thread."""
    worker_wait_started_at_ps = run.attempts[attempt_id].worker_wait_started_at_ps
    primitives.record_queueing_delay(
        run,
        run.servers[get_server_id(run, attempt_id)].resource_counters_id,
        worker_wait_started_at_ps,
        run.now_ps - worker_wait_started_at_ps,
    )
    add_elapsed_time_to_latency(run, attempt_id, LatencyComponent.QUEUE_WORKERS)


@event()
def release_worker(run: RunState, server_id: ServerId, worker_id: WorkerId) -> None:
    """Release a server worker from its current request.

    The worker takes the next request in the server's queue. If the queue is empty, the worker
    becomes idle.
    """
    server = run.servers[server_id]
    resource_counters_id = server.resource_counters_id
    run.resources[resource_counters_id].served_count += 1
    worker = run.workers[worker_id]
    primitives.record_busy_time(run, resource_counters_id, worker.busy_since_ps, run.now_ps)
    if server.waiting_attempts.head != NULL_ROW_INDEX:
        assign_worker_to_next_in_queue(run, server, worker_id)
    else:
        worker.busy_since_ps = NEVER
        worker.next_free_id = server.first_idle_worker_id
        server.first_idle_worker_id = worker_id


@event()
def start_worker_for_queued_request(run: RunState, server_id: ServerId) -> None:
    """Give new workers, one at a time, to the requests that have waited for a task's startup."""
    server = run.servers[server_id]
    if server.waiting_attempts.head == NULL_ROW_INDEX:
        return
    worker_id = take_idle_worker(run, server_id)
    if worker_id != NULL_ROW_INDEX:
        assign_worker_to_next_in_queue(run, server, worker_id)
        schedule_worker_start(run, server_id)


def schedule_worker_start(run: RunState, server_id: ServerId) -> None:
    """Schedule `start_worker_for_queued_request` for the next instant."""
    primitives.schedule_event(
        run,
        run.now_ps + 1,
        SimultaneousEventPriority.CONTROL,
        run.servers[server_id].entity_key,
        Event.start_worker_for_queued_request(server_id),
    )


@event()
def start_request_processing(run: RunState, attempt_id: AttemptId, worker_id: WorkerId) -> None:
    """Start a worker's CPU work: accept the connection, read the request and process it."""
    attempt = run.attempts[attempt_id]
    server_id = get_server_id(run, attempt_id)
    server = run.servers[server_id]
    conn = run.connections[attempt.connection_id]
    client = get_sending_client(run, attempt_id)
    if server.error_probability:
        fail_at_random(run, attempt_id, server.error_probability)
    work = get_url_route_handler(run, attempt_id)
    attempt.serving_phase, attempt.work_started_ps = ServingPhase.COMPUTING, run.now_ps
    record_worker_wait(run, attempt_id)
    server.active_request_count += 1
    if server.active_request_count == server.request_count_alarm:
        primitives.notify(run, NotificationKind.REQUEST_COUNT_ALARM, server_id, 0)
    if attempt.kind == AttemptKind.DATAGRAM:
        server.udp_buffered_bytes -= attempt.truesize_bytes
    cost_ps = Ps(0)
    if accept_connection(run, conn):
        cost_ps = add_cpu_time_to_latency(
            run, attempt_id, LatencyComponent.TCP_SOCKET, run.nodes[server.node_id].accept_cpu_ps
        )
        server.accepted_connection_count += primitives.is_in_measured_period(run)
        connect_ps = draw_duration_ps(
            run,
            server.connect_cpu_distribution,
            attempt.entity_key,
            CONNECT_CPU_RANDOM_KEY,
        )
        cost_ps += add_cpu_time_to_latency(run, attempt_id, LatencyComponent.APP_WORK, connect_ps)
    route_set = run.connection_routes_table[
        attempt.connection_routes_id
        if attempt.kind == AttemptKind.DATAGRAM
        else conn.connection_routes_id
    ]
    cost_ps += compute_and_record_message_cpu_ps(
        run, attempt_id, route_set.request_route_id, attempt.request_bytes, is_sender=False
    )
    work_ps = draw_duration_ps(
        run,
        work.cpu_time_distribution,
        attempt.entity_key,
        server.cpu_time_random_key,
    )
    if not cancel_if_client_left(run, attempt_id):
        if server.wakeup_cpu_ps:
            work_ps += charge_idle_wakeup_cpu_ps(run, server, work_ps)
        cost_ps += add_cpu_time_to_latency(run, attempt_id, LatencyComponent.APP_WORK, work_ps)
    if client.uses_tls:
        cost_ps += compute_and_record_tls_cpu_ps(
            run, attempt_id, server.node_id, attempt.request_bytes + attempt.response_bytes
        )
    prefetch_if_due_soon(run, cost_ps, PrefetchStep.SERVED_ATTEMPT, attempt_id, server_id)
    start_cpu_work(
        run, run.workers[worker_id].thread_id, cost_ps, Event.start_app_non_cpu_wait(attempt_id)
    )


def fail_at_random(run: RunState, attempt_id: AttemptId, error_probability: int) -> None:
    """Decide whether a degraded task answers a request with an error instead of working on it."""
    attempt = run.attempts[attempt_id]
    draw = draw_uniform(run, attempt.entity_key, ERROR_RANDOM_KEY)
    if draw * PROBABILITY_FIXED_POINT_SCALE < error_probability:
        attempt.url_route_index = EMPTY_ROUTE
        attempt.downstream_calls_outcome = RequestOutcome.SERVER_ERROR
        attempt.failure_reason = Reason.DEGRADED_TASK


def charge_idle_wakeup_cpu_ps(run: RunState, server: ServerRow, work_ps: Ps) -> Ps:
    """Return the extra CPU time (ps) that a request costs because its task has been idle.

    The cost grows with the idle time, up to the `work.wakeup_cpu` setting. It is 0 for a throttled
    task, which handles its waiting requests in one batch. The task then counts as busy for this
    cost plus `work_ps`, the request's normal CPU time.
    """
    idle_ps = min(
        max(0, run.now_ps - server.last_request_work_end_ps),
        server.idle_time_for_full_wakeup_cost_ps,
    )
    if server.quota_id != NULL_ROW_INDEX and run.cpu_quotas[server.quota_id].throttled_thread_count:
        idle_ps = 0
    cost_ps = (
        server.wakeup_cpu_ps // 1000 * (1000 * idle_ps // server.idle_time_for_full_wakeup_cost_ps)
    )
    server.last_request_work_end_ps = max(
        server.last_request_work_end_ps, run.now_ps + work_ps + cost_ps
    )
    server.total_wakeup_cpu_ps += cost_ps * primitives.is_in_measured_period(run)
    return cost_ps


@event()
def start_app_non_cpu_wait(run: RunState, attempt_id: AttemptId) -> None:
    """Start the random time in which a request waits at its server without CPU use, as for I/O."""
    add_cpu_wait_to_latency(run, attempt_id)
    attempt = run.attempts[attempt_id]
    server = run.servers[get_server_id(run, attempt_id)]
    work = get_url_route_handler(run, attempt_id)
    server.last_request_work_end_ps = max(server.last_request_work_end_ps, run.now_ps)
    wait_ps = server.fault_delay_ps + draw_duration_ps(
        run,
        work.io_wait_distribution,
        attempt.entity_key,
        server.wait_time_random_key,
    )
    attempt.serving_phase, attempt.io_wait_ps = ServingPhase.WAITING, wait_ps
    attempt.computing_ps = run.now_ps - attempt.work_started_ps
    if server.cancels_on_disconnect:
        wait_ps = shorten_wait_to_client_timeout_ps(run, attempt_id, wait_ps)
    primitives.schedule_after(
        run,
        wait_ps,
        SimultaneousEventPriority.FINISH,
        derive_key(attempt.entity_key, RandomKeyPurpose.WAIT, 0),
        Event.finish_app_non_cpu_wait(attempt_id),
    )


@event()
def finish_app_non_cpu_wait(run: RunState, attempt_id: AttemptId) -> None:
    """Continue a request after the application's wait time, by starting its downstream calls.

    A non-blocking server releases the request's worker while those calls are in progress.
    """
    if has_server_exited(run, attempt_id):
        return
    add_elapsed_time_to_latency(run, attempt_id, LatencyComponent.APP_WAIT)
    primitives.push_operation(run, Event.start_next_downstream_calls(attempt_id))
    if (
        get_url_route_handler(run, attempt_id).downstream_call_count
        and not run.servers[get_server_id(run, attempt_id)].holds_worker_during_calls
    ):
        push_release_worker_operation(run, attempt_id)
        run.attempts[attempt_id].worker_id = NULL_ROW_INDEX


def get_url_route_handler(run: RunState, attempt_id: AttemptId) -> UrlRouteHandlerRow:
    """Return the CPU time, I/O wait and downstream calls that a server needs for a request.

    They depend on the URL route that the request is for.
    """
    server = run.servers[get_server_id(run, attempt_id)]
    index = run.attempts[attempt_id].url_route_index
    return run.url_route_handlers[
        UrlRouteId(0) if index == EMPTY_ROUTE else server.first_url_route_handler_id + index
    ]


@event()
def start_next_downstream_calls(run: RunState, attempt_id: AttemptId) -> None:
    """Start a request's next downstream call, or its next group of parallel calls.

    If no calls are left or one has failed, the server goes on to send its response.
    """
    attempt, work = run.attempts[attempt_id], get_url_route_handler(run, attempt_id)
    first, count = attempt.next_call_index, work.downstream_call_count
    if cancel_if_client_left(run, attempt_id):
        primitives.push_operation(run, Event.finish_downstream_calls(attempt_id))
        return
    if work.publish_queue_id != NULL_ROW_INDEX and not primitives.call_unit(
        run, Event.publish_message(attempt_id, work.publish_queue_id)
    ):
        return  # The publisher is blocked until the queue has space.
    if work.has_conditional_calls:
        while first < count and not primitives.call_unit(
            run, Event.decide_conditional_call(attempt_id, first)
        ):
            first += 1
    if first >= count or attempt.downstream_calls_outcome != RequestOutcome.COMPLETED:
        primitives.push_operation(run, Event.finish_downstream_calls(attempt_id))
        return
    first_downstream_call_client_id = work.first_downstream_call_client_id
    if not run.clients[first_downstream_call_client_id + first].call.is_parallel_call:
        attempt.next_call_index = first + 1
        primitives.push_operation(run, Event.start_blocking_call(attempt_id, first, 0))
        return
    last, pending_count = first, 0
    while (
        last + 1 < count
        and run.clients[first_downstream_call_client_id + last + 1].call.is_parallel_call
    ):
        last += 1
    for call_index in range(last, first - 1, -1):  # Operations run in reverse order of pushing.
        calls_per_request = run.clients[
            first_downstream_call_client_id + call_index
        ].call.calls_per_request
        if (
            call_index > first
            and work.has_conditional_calls
            and not primitives.call_unit(run, Event.decide_conditional_call(attempt_id, call_index))
        ):
            continue
        for call_repetition_index in range(calls_per_request - 1, -1, -1):
            primitives.push_operation(
                run, Event.start_blocking_call(attempt_id, call_index, call_repetition_index)
            )
        pending_count += calls_per_request
    attempt.next_call_index = last + 1
    attempt.pending_call_count = pending_count


@event()
def start_blocking_call(
    run: RunState, attempt_id: AttemptId, call_index: int, repetition_index: int
) -> None:
    """Start one of the downstream calls whose responses a request waits for."""
    client_id = get_url_route_handler(run, attempt_id).first_downstream_call_client_id + call_index
    start_downstream_call(
        run, attempt_id, client_id, call_index, repetition_index, waits_for_response=True
    )


@event()
def finish_downstream_calls(run: RunState, attempt_id: AttemptId) -> None:
    """Respond after the last call. A request that gave up its worker first needs one again."""
    if run.attempts[attempt_id].worker_id == NULL_ROW_INDEX:
        acquire_worker(run, attempt_id, Event.respond_on_new_worker.opcode)
    else:
        send_response(run, attempt_id)


@event()
def respond_on_new_worker(run: RunState, attempt_id: AttemptId) -> None:
    """Send the response of a request that has got a worker again after its calls."""
    record_worker_wait(run, attempt_id)
    send_response(run, attempt_id)


def finish_datagram(run: RunState, attempt_id: AttemptId, outcome: int) -> None:
    """Finish a datagram that its receiver has processed, and update the jitter statistics."""
    attempt = run.attempts[attempt_id]
    request, socket = run.requests[attempt.request_id], run.udp_sockets[attempt.socket_id]
    if outcome == RequestOutcome.COMPLETED and request.is_measured:
        latency_ps = run.now_ps - request.start_ps
        if socket.last_latency_ps >= 0:
            workload = run.workloads[request.workload_id]
            workload.jitter_sum_ps += abs(latency_ps - socket.last_latency_ps)
            workload.jitter_sample_count += 1
        socket.last_latency_ps = latency_ps
    end_attempt(run, attempt_id, outcome)


def send_response(run: RunState, attempt_id: AttemptId) -> None:
    """Write the response to the socket. A failed request gets an empty error response."""
    attempt = run.attempts[attempt_id]
    conn_id = attempt.connection_id
    run.servers[get_server_id(run, attempt_id)].active_request_count -= 1
    attempt.response_outcome = attempt.downstream_calls_outcome
    if get_sending_client(run, attempt_id).call.url_route_index != EMPTY_ROUTE:  # Not a probe.
        primitives.record_queueing_delay(
            run,
            run.servers[get_server_id(run, attempt_id)].latency_counters_id,
            attempt.server_arrived_at_ps,
            run.now_ps - attempt.server_arrived_at_ps,
        )
    attempt.serving_phase = ServingPhase.RESPONDED
    if not attempt.is_finished:
        run.requests[attempt.request_id].responded_at_ps = run.now_ps
    if attempt.kind == AttemptKind.DATAGRAM:
        push_release_worker_operation(run, attempt_id)
        finish_datagram(run, attempt_id, attempt.downstream_calls_outcome)
        return
    if run.connections[conn_id].is_closed:
        push_release_worker_operation(run, attempt_id)
        return
    if is_reply_too_late(
        conntrack_state_at(run.conntrack_tables_address),
        run.connections[conn_id].flow_id,
        run.now_ps - attempt.server_arrived_at_ps,
        run.now_ps,
    ):
        attempt.failure_reason = Reason.LATE_RESPONSE  # The client is not notified.
        push_release_worker_operation(run, attempt_id)
        return
    size_bytes = (
        attempt.response_bytes
        if attempt.downstream_calls_outcome == RequestOutcome.COMPLETED
        else 0
    )
    # The response exceeds the send buffer, so the worker writes it as the window opens.
    if size_bytes > TCP.send_buffer_bytes:
        transfer_id = create_and_start_message_transfer(
            run, attempt_id, size_bytes, RandomKeyPurpose.RESPONSE, MessageKind.RESPONSE
        )
        transfer = run.transfers[transfer_id]
        transfer.writer_thread_id = run.workers[attempt.worker_id].thread_id
        transfer.blocks_server_worker = 1
        run.tcp_streams[run.connections[conn_id].server_socket.stream_id].reference_count += 1
        return
    prefetch(run.connections[conn_id].client_socket, 3)  # Needed after the write.
    route_id = get_connection_routes(run, conn_id).response_route_id
    cost_ps = compute_and_record_message_cpu_ps(
        run,
        attempt_id,
        route_id,
        size_bytes,
        is_sender=True,
    )
    start_cpu_work(
        run,
        run.workers[attempt.worker_id].thread_id,
        cost_ps,
        Event.finish_response_write(attempt_id, size_bytes),
    )
