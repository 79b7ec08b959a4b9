"""The event loop. It takes events in order and dispatches each operation to its handler."""

from __future__ import annotations

from netsim.core.jit.compiled import always_inline, call_at, entry_point, releases_gil
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack.layout import (
    RESULT_ACCEPTED,
    RESULT_NO_DESTINATION,
    conntrack_state_at,
)
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.events.queue import (
    peek_next_event,
    pop_event,
    resize_timing_wheel_buckets,
)
from netsim.simulation.dataplane.handlers import messages, requests, server
from netsim.simulation.dataplane.handlers.arrivals import (
    count_request_if_after_warmup,
    start_awaited_request,
    start_request_and_schedule_next,
)
from netsim.simulation.dataplane.handlers.attempt import get_sending_client, is_connection_open
from netsim.simulation.dataplane.handlers.bulk import is_bulk_flow, is_bulk_flow_data_skb
from netsim.simulation.dataplane.handlers.connect import (
    handle_dns_answer,
    send_or_connect_on_pool_slot,
)
from netsim.simulation.dataplane.handlers.connection_pool import hand_over_or_free_pool_slot
from netsim.simulation.dataplane.handlers.cpu import (
    handle_running_thread_stop,
    start_waiting_threads,
    unthrottle_task,
)
from netsim.simulation.dataplane.handlers.dns import (
    schedule_dns_answer_arrival,
    start_dns_server_cpu_work,
)
from netsim.simulation.dataplane.handlers.latency_breakdown import (
    add_cpu_wait_to_latency,
    add_elapsed_time_to_latency,
)
from netsim.simulation.dataplane.handlers.nic_rx import receive_skb
from netsim.simulation.dataplane.handlers.nic_tx import transmit_skb_over_link
from netsim.simulation.dataplane.handlers.opcodes import (
    FIRST_REQUEST_ATTEMPT_OPCODE,
    FIRST_TCP_TRANSFER_OPCODE,
    DropCause,
    LoopStatus,
    MessageKind,
    Opcode,
    PacketKind,
)
from netsim.simulation.dataplane.handlers.primitives import (
    advance_utilization_time_slice,
    free_row,
    push_operation,
    push_operation_without_retaining,
    release_operation_attempt_or_transfer,
)
from netsim.simulation.dataplane.handlers.route_cache import is_route_missing
from netsim.simulation.dataplane.handlers.skb import (
    add_elapsed_time_to_skb_latency,
    get_next_hop,
    send_stream_packet,
)
from netsim.simulation.dataplane.handlers.tcp_handshake import (
    VERDICT_ROUTES_NOT_CACHED,
    choose_backend_and_reroute_syn,
    get_connect_failure_outcome,
    send_syn,
    start_syn_send_cpu_work,
)
from netsim.simulation.dataplane.handlers.tcp_loss import handle_ack, handle_retransmit_timer
from netsim.simulation.dataplane.handlers.tcp_send import (
    finish_skb_write,
    send_pending_data,
    start_transfer,
)
from netsim.simulation.dataplane.keys import RandomKeyPurpose, derive_key
from netsim.simulation.dataplane.tables import NEVER, TCP, UNSET, AttemptKind, RunState

#: How long a closed-loop user waits before trying again while its client is not running.
CLIENT_DOWN_RETRY_PS = 10**12
#: The tables grow before they are full, because checking all of them at every event is slow.
MIN_EVENTS_BETWEEN_TABLE_CHECKS = 4
#: More operations in one event are taken for an endless cycle.
MAX_OPERATIONS_PER_EVENT = 100_000_000


def handle_link_arrival(run: RunState, skb_id: int, hop_id: int) -> None:
    """Transmit an skb that has reached a link, and handle its loss if the link drops it."""
    if run.link_fault_count:
        cause = call_at(run.link_fault_handler_address, run, skb_id, hop_id, 0)
    else:
        cause = transmit_skb_over_link(run, skb_id, hop_id, 0)
    if cause != DropCause.NONE:
        messages.handle_dropped_skb(run, skb_id, cause)


@always_inline
def dispatch_protocol_or_app_event(
    run: RunState, op: int, operated_on_row_id: int, first_operand: int, second_operand: int
) -> None:
    """Call the handler for an `Opcode`, except the frequent ones of links, NICs and cores.

    `operated_on_row_id` is the ID of the object to act on, such as a packet or a request, and the
    meaning of any operand depends on the opcode.
    """
    if op >= FIRST_REQUEST_ATTEMPT_OPCODE:
        dispatch_request_step(run, op, operated_on_row_id, first_operand, second_operand)
    elif op == Opcode.SKB_DELIVERED:
        deliver_skb(run, skb_id=operated_on_row_id)
    elif op == Opcode.START_TRANSFER:
        start_transfer(run, transfer_id=operated_on_row_id)
    elif op == Opcode.START_ATTEMPT:
        requests.start_attempt(run, request_id=operated_on_row_id)
    elif op == Opcode.RELEASE_WORKER:
        server.release_worker(run, server_id=operated_on_row_id, worker_id=first_operand)
    elif op == Opcode.RELEASE_POOL_SLOT:
        hand_over_or_free_pool_slot(
            run, operated_on_row_id, slot_id=first_operand, keep_alive=second_operand != 0
        )
    elif op == Opcode.REQUEST_ARRIVAL:
        start_request_and_schedule_next(
            run, workload_id=operated_on_row_id, index=first_operand, profile_version=second_operand
        )
    elif op == Opcode.TIMEOUT:
        handle_timeout_timer(
            run, queue_id=operated_on_row_id, deadline_ps=first_operand, key=second_operand
        )
    elif op >= FIRST_TCP_TRANSFER_OPCODE:
        dispatch_tcp_transfer_step(run, op, operated_on_row_id, first_operand, second_operand)
    else:
        dispatch_infrequent_event(run, op, operated_on_row_id, first_operand, second_operand)


def dispatch_request_step(
    run: RunState, op: int, attempt_id: int, first_operand: int, second_operand: int
) -> None:
    """Call the handler for one step of a request attempt, at its client or its server.

    `op` is the step's `Opcode`, whose definition explains the two operands.
    """
    if run.request_tracer_callback_address:
        call_at(run.request_tracer_callback_address, run, op, attempt_id, first_operand)
    if op == Opcode.SEND_OR_CONNECT_ON_POOL_SLOT:
        send_or_connect_on_pool_slot(run, attempt_id, slot_id=first_operand)
    elif (
        op in (Opcode.SEND_REQUEST, Opcode.END_ATTEMPT)
        and run.attempts[attempt_id].kind >= AttemptKind.BULK
    ):
        address = (
            run.bulk_flow_handler_address
            if is_bulk_flow(run, attempt_id)
            else run.connection_manager_handler_address
        )
        call_at(address, run, op, attempt_id, first_operand)
    elif op == Opcode.SEND_REQUEST:
        messages.send_request(run, attempt_id)
    elif op == Opcode.ACQUIRE_WORKER:
        server.acquire_worker(run, attempt_id, Opcode.START_REQUEST_PROCESSING)
    elif op == Opcode.START_REQUEST_PROCESSING:
        server.start_request_processing(run, attempt_id, worker_id=first_operand)
    elif op == Opcode.APP_WORK_DONE:
        add_cpu_wait_to_latency(run, attempt_id)
        server.start_app_non_cpu_wait(run, attempt_id)
    elif op == Opcode.APP_WAIT_END:
        server.finish_app_non_cpu_wait(run, attempt_id)
    elif op == Opcode.START_NEXT_DOWNSTREAM_CALLS:
        server.start_next_downstream_calls(run, attempt_id)
    elif op == Opcode.START_DOWNSTREAM_CALL:
        call_index, call_repetition_index = first_operand, second_operand
        client_id = (
            server.get_url_route_handler(run, attempt_id).first_downstream_call_client_id
            + call_index
        )
        requests.start_downstream_call(
            run,
            attempt_id,
            client_id,
            call_index,
            call_repetition_index,
            waits_for_response=True,
        )
    elif op == Opcode.DOWNSTREAM_CALLS_FINISHED:
        if run.attempts[attempt_id].worker_id == NULL_ROW_INDEX:
            server.acquire_worker(run, attempt_id, Opcode.SEND_RESPONSE)
        else:
            server.send_response(run, attempt_id)
    elif op == Opcode.SEND_RESPONSE:
        server.record_worker_wait(run, attempt_id)
        server.send_response(run, attempt_id)
    elif op == Opcode.RESPONSE_WRITE_DONE:
        messages.finish_response_write(run, attempt_id, size_bytes=first_operand)
    elif op == Opcode.RESPONSE_READ_DONE:
        add_cpu_wait_to_latency(run, attempt_id)
        if is_connection_open(run, attempt_id):
            requests.end_attempt(
                run, attempt_id, run.attempts[attempt_id].response_outcome, has_response=True
            )
    elif op == Opcode.REQUEST_WRITE_DONE:
        add_cpu_wait_to_latency(run, attempt_id)
        if is_connection_open(run, attempt_id):
            size_bytes = run.attempts[attempt_id].request_bytes
            messages.create_and_start_message_transfer(
                run, attempt_id, size_bytes, RandomKeyPurpose.REQUEST, MessageKind.REQUEST
            )
    elif op in (Opcode.END_ATTEMPT, Opcode.CONNECT_REFUSED):
        requests.end_attempt(
            run, attempt_id, outcome=first_operand, has_response=second_operand != 0
        )
    elif op == Opcode.RETRY_OR_FINISH_REQUEST:
        requests.finish_or_retry_request(run, attempt_id, outcome=first_operand)
    else:
        dispatch_connection_setup_step(run, op, attempt_id, first_operand, second_operand)


def dispatch_connection_setup_step(
    run: RunState, op: int, attempt_id: int, first_operand: int, second_operand: int
) -> None:
    """Call the handler for one step of a DNS lookup, a handshake or a UDP send.

    `op` is the step's `Opcode`, whose definition explains the two operands.
    """
    if op == Opcode.SEND_SYN:
        start_syn_send_cpu_work(run, attempt_id, retry_count=first_operand)
    elif op == Opcode.DNS_RESOLVED:
        handle_dns_answer(run, attempt_id)
    elif op == Opcode.SYN_SEND_DONE:
        send_syn(run, attempt_id, retry_count=first_operand, cpu_wait_ps=second_operand)
    elif op == Opcode.DNS_QUERY_DONE:
        start_dns_server_cpu_work(run, attempt_id)
    elif op == Opcode.DNS_ANSWER_DONE:
        schedule_dns_answer_arrival(run, attempt_id, thread_id=first_operand)
    elif op == Opcode.SYN_RETRY:
        if is_connection_open(run, attempt_id):
            add_elapsed_time_to_latency(run, attempt_id, LatencyComponent.SYN_RETRY)
            run.attempts[attempt_id].syn_sent_at_ps = run.now_ps
            push_operation(run, Opcode.SEND_SYN, attempt_id, first_operand)
    elif op == Opcode.CLIENT_HELLO_DONE:
        messages.send_client_hello(run, attempt_id, thread_id=first_operand)
    elif op == Opcode.SERVER_TLS_DONE:
        add_cpu_wait_to_latency(run, attempt_id)
        free_row(run, run.threads, row_id=first_operand)
        size_bytes = TCP.tls_answer_bytes
        messages.create_and_start_message_transfer(
            run, attempt_id, size_bytes, RandomKeyPurpose.SERVER_HELLO, MessageKind.SERVER_HELLO
        )
    elif op == Opcode.CLIENT_TLS_DONE:
        add_cpu_wait_to_latency(run, attempt_id)
        if is_connection_open(run, attempt_id):
            push_operation(run, Opcode.SEND_REQUEST, attempt_id)
    elif op == Opcode.CONNECTION_FAILED and (
        get_sending_client(run, attempt_id).connection_manager_id == NULL_ROW_INDEX
    ):
        push_operation(run, Opcode.END_ATTEMPT, attempt_id, first_operand)
    elif op >= Opcode.CONNECTION_FAILED:
        call_at(run.connection_manager_handler_address, run, op, attempt_id, first_operand)
    else:
        call_at(run.udp_handler_address, run, op, attempt_id, first_operand)


def dispatch_tcp_transfer_step(
    run: RunState, op: int, transfer_id: int, first_operand: int, second_operand: int
) -> None:
    """Call the handler for one step of sending a message over TCP, such as a retransmission.

    `op` is the step's `Opcode`, whose definition explains the two operands.
    """
    if op == Opcode.RETRANSMIT_TIMER:
        handle_retransmit_timer(run, transfer_id, retransmit_timer_sequence_number=first_operand)
    elif op == Opcode.RESUME_TRANSFER:
        run.transfers[transfer_id].is_paused = 0
        send_pending_data(run, transfer_id, is_new_write=False)
    elif op in (Opcode.ACK_REPLACING_LOST_ACK, Opcode.ACK_REPLACING_LOST_RETRANSMIT_ACK):
        size_bytes = first_operand
        sent_at_ps = second_operand
        was_retransmitted = op == Opcode.ACK_REPLACING_LOST_RETRANSMIT_ACK
        handle_ack(
            run, transfer_id, size_bytes, sent_at_ps, UNSET, was_retransmitted=was_retransmitted
        )
    elif op == Opcode.SKB_WRITE_DONE:
        if not finish_skb_write(run, transfer_id, size_bytes=first_operand):
            messages.release_worker_blocked_on_write(run, transfer_id)
    elif op == Opcode.SKB_READ_DONE:
        call_at(run.bulk_flow_handler_address, run, op, transfer_id, 0)
    elif op == Opcode.ABORT_TRANSFER and not run.transfers[transfer_id].is_writing:
        messages.release_worker_blocked_on_write(run, transfer_id)


def dispatch_infrequent_event(
    run: RunState, op: int, operated_on_row_id: int, first_operand: int, second_operand: int
) -> None:
    """Call the handler for an infrequent `Opcode`, such as a retry or a bulk transfer's start.

    `operated_on_row_id` is the ID of the object to act on, such as a packet or a request, and the
    meaning of any operand depends on the opcode.
    """
    if op == Opcode.RETRY_REQUEST:
        requests.retry_request(run, request_id=operated_on_row_id)
    elif op == Opcode.START_BULK_FLOW:
        request_id = call_at(
            run.bulk_flow_handler_address, run, op, operated_on_row_id, first_operand
        )
        if request_id != NULL_ROW_INDEX:
            count_request_if_after_warmup(run, request_id)
            # The run does not wait for bulk flows to finish.
            run.unfinished_request_count -= run.requests[request_id].is_measured
    elif op == Opcode.SKB_LOST:
        messages.handle_dropped_skb(run, skb_id=operated_on_row_id, cause=DropCause.SILENT)
    elif op in (Opcode.BACKGROUND_WORK_DONE, Opcode.DOCKERD_WORK_DONE):
        free_row(run, run.threads, operated_on_row_id)
    elif op == Opcode.UNTHROTTLE_TASK:
        unthrottle_task(run, server_id=operated_on_row_id)
    elif op == Opcode.START_WAITING_THREADS:
        start_waiting_threads(run, server_id=operated_on_row_id)
    elif op == Opcode.START_CLOSED_LOOP_REQUEST:
        start_closed_loop_user_request(
            run, operated_on_row_id, user_index=first_operand, index=second_operand
        )
    elif op == Opcode.START_AWAITED_REQUEST:
        start_awaited_request(run, workload_id=operated_on_row_id, index=first_operand)
    elif op in (Opcode.CHANNEL_LOOKUP, Opcode.SERVE_CHANNEL_QUEUE):
        call_at(run.connection_manager_handler_address, run, op, operated_on_row_id, 0)
    elif op == Opcode.SESSION_TIMER:
        call_at(run.session_handler_address, run, op, operated_on_row_id, 0)
    elif op >= Opcode.HEALTH_CHECK_TIMER and op <= Opcode.HEALTH_CHECK_REQUEST_DONE:
        call_at(run.health_check_handler_address, run, op, operated_on_row_id, first_operand)


def deliver_skb(run: RunState, skb_id: int) -> None:
    """Pass a packet buffer (skb) that has reached its destination host to TCP or UDP."""
    add_elapsed_time_to_skb_latency(
        run, skb_id, LatencyComponent.WIRE, run.skbs[skb_id].last_packet_arrival_ps
    )
    if is_bulk_flow_data_skb(run, skb_id):
        call_at(run.bulk_flow_handler_address, run, Opcode.SKB_DELIVERED, skb_id, 0)
    else:
        messages.handle_arrived_skb(run, skb_id)


def start_closed_loop_user_request(
    run: RunState, workload_id: int, user_index: int, index: int
) -> None:
    """Start request number `index` of a simulated user, who sends one request at a time.

    If the process that sends for the user is down, the user tries again a second later.
    """
    workload = run.workloads[workload_id]
    if user_index < workload.first_active_user_index:
        return
    client_id = requests.select_workload_client(run, workload, user_index)
    if client_id == NULL_ROW_INDEX:
        requests.schedule_closed_loop_user_request(
            run, workload_id, user_index, index + 1, CLIENT_DOWN_RETRY_PS
        )
    else:
        key = derive_key(
            derive_key(workload.entity_key, RandomKeyPurpose.USER, user_index),
            RandomKeyPurpose.ARRIVAL,
            index,
        )
        count_request_if_after_warmup(
            run, requests.start_request(run, client_id, key, workload_id, index, user_index)
        )


def handle_timeout_timer(run: RunState, queue_id: int, deadline_ps: int, key: int) -> None:
    """Handle the timer of a queue of request timeouts, and set the timer for the next deadline.

    The request attempt that the timer was set for fails with a timeout if it is still waiting.

    `deadline_ps` and `key` identify that attempt. A timer that has since been replaced by an
    earlier one is ignored.
    """
    timeouts = run.timeout_queues[queue_id]
    if deadline_ps != timeouts.timer_at_ps or key != timeouts.timer_tiebreak_key:
        return
    attempt_id = timeouts.first_attempt_id
    timeouts.timer_at_ps = NEVER
    if (
        attempt_id != NULL_ROW_INDEX
        and run.attempts[attempt_id].deadline_ps == deadline_ps
        and run.attempts[attempt_id].timeout_tiebreak_key == key
    ):
        time_out_attempt(run, attempt_id)
    requests.arm_timeout_timer(run, queue_id)


def time_out_attempt(run: RunState, attempt_id: int) -> None:
    """Fail a request attempt whose timeout has expired.

    If the cause is known, such as a full conntrack table or an MTU mismatch, it is reported instead
    of a plain timeout.
    """
    attempt = run.attempts[attempt_id]
    outcome = RequestOutcome.TIMEOUT
    if attempt.slot_id != NULL_ROW_INDEX:
        conn_id = run.pool_slots[attempt.slot_id].connection_id
        if conn_id != NULL_ROW_INDEX:
            conn = run.connections[conn_id]
            if conn.server_id == NULL_ROW_INDEX:
                outcome = get_connect_failure_outcome(conn)
            if outcome == RequestOutcome.TIMEOUT and conn.exceeded_mtu:
                outcome = RequestOutcome.MTU
    requests.end_attempt(run, attempt_id, outcome)


def handle_rx_ring_arrival(run: RunState, skb_id: int, hop_id: int) -> None:
    """Receive an skb on a node. If it opens a connection, IPVS may pick its backend here."""
    skb, hop, verdict = run.skbs[skb_id], run.hops[hop_id], RESULT_ACCEPTED
    if run.nodes[hop.link_or_node_id].is_down:
        messages.handle_dropped_skb(run, skb_id, DropCause.SILENT)
        return
    if hop.selects_backend and skb.kind in (PacketKind.SYN, PacketKind.UDP):
        if skb.kind == PacketKind.SYN:
            verdict = choose_backend_and_reroute_syn(run, skb)
        else:
            verdict = call_at(run.udp_handler_address, run, Opcode.RX_RING_ARRIVAL, skb_id, 0)
        if verdict == VERDICT_ROUTES_NOT_CACHED:
            return
        hop = get_next_hop(run, skb)
    run.handled_resource_event_count += 1
    if verdict < 0:
        cause = (
            DropCause.NO_BACKEND
            if verdict == RESULT_NO_DESTINATION
            else DropCause.CONNTRACK_OR_IPVS
        )
        messages.handle_dropped_skb(run, skb_id, cause)
    elif not receive_skb(run, skb_id, hop):
        messages.handle_dropped_skb(run, skb_id, DropCause.RESOURCE)


@entry_point
@releases_gil
def run_events_until(
    run: RunState, until_ps: int, reserve_rows: int, max_events: int, max_finished: int
) -> int:
    """Run the simulation's main loop, which handles events in time order until `until_ps`.

    It stops early when something happens that a SimPy process must be notified of.

    Args:
        run: The data plane's memory.
        until_ps: The simulation time to advance to.
        reserve_rows: The most rows of any table that one event can allocate.
        max_events: The number of events after which to return, so that Python can report progress.
        max_finished: The capacity of `run.finished_requests`.

    Returns:
        A `LoopStatus`. Unless it is `DONE`, the caller resolves it and calls again.
    """
    if run.notifications.head == NULL_ROW_INDEX:  # Otherwise the batch is about to end.
        run.advance_until_ps = until_ps
    run.spare_rows = 0
    operation_count = 0
    while True:
        if run.operation_stack_depth > 0:
            operation_count += 1
            if operation_count > MAX_OPERATIONS_PER_EVENT:
                return LoopStatus.STALLED
            run.operation_stack_depth -= 1
            top = run.operation_stack[run.operation_stack_depth]
            op, operated_on_row_id = top.opcode, top.operated_on_row_id
            first_operand, second_operand = top.first_operand, top.second_operand
        else:
            event_id = peek_next_event(run)
            if event_id == NULL_ROW_INDEX or run.events[event_id].time_ps >= run.advance_until_ps:
                run.now_ps = max(run.now_ps, run.advance_until_ps)
                return LoopStatus.DONE
            if max_events == 0:
                return LoopStatus.EVENT_BATCH_FINISHED
            free_records = conntrack_state_at(run.conntrack_tables_address).free_record_count
            if min(run.spare_rows, free_records) < reserve_rows:
                spare_rows = count_free_rows_in_fullest_table(run)
                if spare_rows < MIN_EVENTS_BETWEEN_TABLE_CHECKS * reserve_rows:
                    return LoopStatus.NEEDS_LARGER_TABLES
                run.spare_rows = min(spare_rows, max_finished - run.finished_request_count)
                if run.spare_rows < MIN_EVENTS_BETWEEN_TABLE_CHECKS * reserve_rows:
                    return LoopStatus.NEEDS_STATISTICS_FLUSH
            if run.events_until_wheel_resize <= 0:
                resize_timing_wheel_buckets(run)
                continue
            max_events -= 1
            operation_count = 0
            run.events_until_wheel_resize -= 1
            event = pop_event(run, event_id)
            run.now_ps = event.time_ps
            if run.now_ps >= run.timeline_slice_end_ps:
                advance_utilization_time_slice(run)
            op, operated_on_row_id = event.opcode, event.operated_on_row_id
            first_operand, second_operand = event.first_operand, event.second_operand
            if run.now_ps >= run.prefetched_until_ps:
                call_at(run.prefetch_handler_address, run, 0, 0, 0)
        if op == Opcode.LINK_ARRIVAL:
            handle_link_arrival(run, skb_id=operated_on_row_id, hop_id=first_operand)
            continue  # It needs no new route and holds no reference, like the next two.
        if op == Opcode.RUNNING_THREAD_STOP:
            handle_running_thread_stop(
                run, core_id=operated_on_row_id, scheduling_decision_count=first_operand
            )
            continue
        if op == Opcode.SEND_STREAM_PACKET:
            send_stream_packet(run, stream_id=operated_on_row_id, number=first_operand)
            continue
        if op == Opcode.RX_RING_ARRIVAL:
            handle_rx_ring_arrival(run, skb_id=operated_on_row_id, hop_id=first_operand)
        else:
            dispatch_protocol_or_app_event(
                run, op, operated_on_row_id, first_operand, second_operand
            )
        if is_route_missing(run):
            push_operation_without_retaining(
                run, op, operated_on_row_id, first_operand, second_operand
            )
            return LoopStatus.NEEDS_PACKET_ROUTES_BUILT
        release_operation_attempt_or_transfer(run, op, operated_on_row_id)


def count_free_event_rows(run: RunState) -> int:
    """Return how many more events fit in the event table.

    If any task has a CPU limit, one place is reserved for each thread, because each thread that is
    unthrottled can need an event.
    """
    throttled_count = run.threads.rows - run.threads.left if run.cpu_quotas.rows > 0 else 0
    return run.events.left - throttled_count


def count_free_rows_in_fullest_table(run: RunState) -> int:
    """Return the number of free rows in whichever growable simulation table has the fewest."""
    packet_rows = min(
        run.skbs.left, run.queue_entries.left, count_free_event_rows(run), run.transfers.left
    )
    request_rows = min(
        run.attempts.left, run.requests.left, run.connections.left, run.pool_slots.left
    )
    return min(
        packet_rows,
        request_rows,
        run.threads.left,
        run.workers.left,
        run.subchannels.left,
        conntrack_state_at(run.conntrack_tables_address).free_record_count,
    )


def are_tables_nearly_full(run: RunState, reserve_rows: int, max_finished: int) -> bool:
    """Return whether the simulator must enlarge or empty a table before it can continue.

    Each table needs `reserve_rows` free rows. `max_finished` is the capacity of the buffer of
    finished requests.
    """
    return (
        count_free_rows_in_fullest_table(run) < reserve_rows
        or run.finished_request_count + reserve_rows > max_finished
    )
