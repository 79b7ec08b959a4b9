"""Serves a request in a task: get a worker, use CPU time, wait, call other services, respond."""

from netsim.core.jit.compiled import prefetch
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.attempt import (
    get_sending_client,
    get_server_id,
    get_url_route_handler,
    has_server_exited,
)
from netsim.simulation.dataplane.handlers.application.clients.requests import start_downstream_call
from netsim.simulation.dataplane.handlers.application.connections import (
    MessageKind,
    ServerRequestPhase,
    await_next_request,
    write_message,
)
from netsim.simulation.dataplane.handlers.application.latency_breakdown import (
    add_cpu_time_to_latency,
    add_cpu_wait_to_latency,
    add_elapsed_time_to_latency,
    compute_and_record_message_cpu_ps,
)
from netsim.simulation.dataplane.handlers.application.servers.cancellation import cancel_request
from netsim.simulation.dataplane.handlers.application.servers.workers import (
    acquire_worker,
    push_release_worker_operation,
    record_worker_wait,
)
from netsim.simulation.dataplane.handlers.application.tls import compute_and_record_tls_cpu_ps
from netsim.simulation.dataplane.handlers.application.workloads.datagrams import finish_datagram
from netsim.simulation.dataplane.handlers.cpu.threads import start_cpu_work
from netsim.simulation.dataplane.handlers.devices.conntrack import (
    has_flow_expired,
    is_backend_removed,
)
from netsim.simulation.dataplane.handlers.devices.routing import get_connection_routes
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.draws import draw_duration_ps, draw_uniform
from netsim.simulation.dataplane.handlers.engine.opcodes import NotificationKind
from netsim.simulation.dataplane.handlers.engine.prefetch_queue import (
    PrefetchStep,
    prefetch_if_due_soon,
)
from netsim.simulation.dataplane.handlers.engine.registry import Event, Work, event
from netsim.simulation.dataplane.handlers.transport.listener import (
    accept_connection,
    hold_connection,
    join_accept_queue,
    release_held_connection,
)
from netsim.simulation.dataplane.handlers.transport.sockets import block_server_write
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
    hash_name,
)
from netsim.simulation.dataplane.randomness.random_streams import PROBABILITY_FIXED_POINT_SCALE
from netsim.simulation.dataplane.tables import (
    EMPTY_ROUTE,
    TCP,
    AttemptKind,
    RequestAttempt,
    RunState,
    ServerRow,
)
from netsim.simulation.dataplane.tables.failures import Reason, ServingPhase
from netsim.simulation.dataplane.tables.ids import AttemptId, Ps, WorkerId

CONNECT_CPU_RANDOM_KEY = hash_name("connect")
ERROR_RANDOM_KEY = hash_name("error")


@event()
def receive_request(run: RunState, attempt_id: AttemptId) -> None:
    """Process a request that has reached its server, as soon as a worker is free."""
    run.attempts[attempt_id].server_arrived_at_ps = run.now_ps
    if run.attempts[attempt_id].kind != AttemptKind.DATAGRAM:
        conn_id = run.attempts[attempt_id].connection_id
        join_accept_queue(run, run.connections[conn_id])
        hold_connection(run, conn_id)
    acquire_worker(run, attempt_id, Event.start_request_processing.opcode)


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
    if run.now_ps - attempt.server_arrived_at_ps > server.queue_timeout_ps:
        cancel_request(attempt, RequestOutcome.CONCURRENCY_LIMIT)
    work = get_url_route_handler(run, attempt_id)
    attempt.serving_phase = ServingPhase.COMPUTING
    attempt.work_started_ps = run.now_ps
    record_worker_wait(run, attempt_id)
    server.active_request_count += 1
    if server.active_request_count == server.request_count_alarm:
        primitives.notify(run, NotificationKind.REQUEST_COUNT_ALARM, server_id, 0)
    if attempt.kind == AttemptKind.DATAGRAM:
        server.udp_buffered_bytes -= run.datagrams[attempt.datagram_id].truesize_bytes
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
        run.datagrams[attempt.datagram_id].connection_routes_id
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
    if not attempt.is_canceled:
        if server.wakeup_cpu_ps:
            work_ps += charge_idle_wakeup_cpu_ps(run, server, work_ps)
        cost_ps += add_cpu_time_to_latency(run, attempt_id, LatencyComponent.APP_WORK, work_ps)
    if client.uses_tls:
        cost_ps += compute_and_record_tls_cpu_ps(
            run, attempt_id, server.node_id, attempt.request_bytes + attempt.response_bytes
        )
    if (
        run.now_ps < 0
        and run.sessions.rows
        and primitives.call_unit(run, Event.restores_open_session(attempt_id))
    ):
        cost_ps = Ps(0)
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


@event(work=Work.STARTS_CALLBACK | Work.IS_CANCELABLE)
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
    if attempt.is_canceled:
        wait_ps = Ps(0)
    attempt.serving_phase = ServingPhase.WAITING
    attempt.is_in_io_wait = 1
    attempt.io_wait_ps = wait_ps
    attempt.computing_ps = run.now_ps - attempt.work_started_ps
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
    attempt = run.attempts[attempt_id]
    if not attempt.is_in_io_wait or has_server_exited(run, attempt_id):
        return
    attempt.is_in_io_wait = 0  # A cancellation ends the wait before its timer does.
    add_elapsed_time_to_latency(run, attempt_id, LatencyComponent.APP_WAIT)
    primitives.push_operation(run, Event.start_next_downstream_calls(attempt_id))
    if (
        get_url_route_handler(run, attempt_id).downstream_call_count
        and not run.servers[get_server_id(run, attempt_id)].holds_worker_during_calls
        and not attempt.is_canceled
    ):
        push_release_worker_operation(run, attempt_id)
        attempt.worker_id = NULL_ROW_INDEX


@event()
def start_next_downstream_calls(run: RunState, attempt_id: AttemptId) -> None:
    """Start a request's next downstream call, or its next group of parallel calls.

    If no calls are left or one has failed, the server goes on to send its response.
    """
    attempt = run.attempts[attempt_id]
    work = get_url_route_handler(run, attempt_id)
    first = attempt.next_call_index
    count = work.downstream_call_count
    if attempt.is_canceled:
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


def find_why_response_is_lost(run: RunState, attempt: RequestAttempt) -> int:
    """Return the `Reason` why IPVS has no entry for a response, if it has none."""
    conn = run.connections[attempt.connection_id]
    if has_flow_expired(run, conn, run.now_ps - attempt.server_arrived_at_ps):
        return Reason.LATE_RESPONSE
    return Reason.IPVS_EXPIRED if is_backend_removed(run, conn) else Reason.NONE


def send_response(run: RunState, attempt_id: AttemptId) -> None:
    """Write the response to the socket. A failed request gets an empty error response."""
    attempt = run.attempts[attempt_id]
    conn_id = attempt.connection_id
    server = run.servers[get_server_id(run, attempt_id)]
    server.active_request_count -= 1
    server.was_last_abandoned = attempt.is_finished
    attempt.response_outcome = attempt.downstream_calls_outcome
    if get_sending_client(run, attempt_id).call.url_route_index != EMPTY_ROUTE:  # Not a probe.
        primitives.record_queueing_delay(
            run,
            server.latency_counters_id,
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
    release_held_connection(run, conn_id)
    if run.connections[conn_id].is_closed:
        push_release_worker_operation(run, attempt_id)
        return
    reason = find_why_response_is_lost(run, attempt)
    if reason:
        attempt.failure_reason = reason  # The client is not notified.
        push_release_worker_operation(run, attempt_id)
        return
    size_bytes = (
        attempt.response_bytes
        if attempt.downstream_calls_outcome == RequestOutcome.COMPLETED
        else 0
    )
    # The response exceeds the send buffer, so the worker writes it as the window opens.
    if size_bytes > TCP.send_buffer_bytes:
        transfer_id = write_message(
            run, attempt_id, size_bytes, RandomKeyPurpose.RESPONSE, MessageKind.RESPONSE
        )
        thread_id = run.workers[attempt.worker_id].thread_id
        block_server_write(run, run.connections[conn_id], run.transfers[transfer_id], thread_id)
        return
    prefetch(run.connections[conn_id].client_socket, 2)  # Needed after the write.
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


@event()
def finish_response_write(run: RunState, attempt_id: AttemptId, size_bytes: int) -> None:
    """Send a response that a worker has written to the socket, and release the worker."""
    add_cpu_wait_to_latency(run, attempt_id)
    conn_id = run.attempts[attempt_id].connection_id
    run.connections[conn_id].app.server_request_phase = ServerRequestPhase.RESPONSE_WRITTEN
    await_next_request(run, conn_id)
    write_message(run, attempt_id, size_bytes, RandomKeyPurpose.RESPONSE, MessageKind.RESPONSE)
    push_release_worker_operation(run, attempt_id)
