"""Starts and finishes the TCP flows of bulk transfers, and runs the thread that reads them."""

from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.latency_components import COMPONENT_COUNT
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.attempt import (
    get_client_thread_id,
    get_server_id,
    is_connection_open,
    release_attempt,
)
from netsim.simulation.dataplane.handlers.application.clients.connection_pool import (
    close_and_retire_pool_slot,
    create_connection_pool_slot,
)
from netsim.simulation.dataplane.handlers.application.clients.requests import (
    create_bulk_or_datagram_attempt,
    free_request,
)
from netsim.simulation.dataplane.handlers.application.connections import MessageKind, write_message
from netsim.simulation.dataplane.handlers.application.failure_notes import mark_attempt_finished
from netsim.simulation.dataplane.handlers.application.latency_breakdown import (
    add_transfer_to_latency,
)
from netsim.simulation.dataplane.handlers.application.workloads.arrivals import (
    count_request_if_after_warmup,
)
from netsim.simulation.dataplane.handlers.application.workloads.senders import (
    select_workload_client,
)
from netsim.simulation.dataplane.handlers.application.workloads.totals import (
    record_finished_request,
)
from netsim.simulation.dataplane.handlers.cpu.threads import (
    create_non_worker_thread,
    start_cpu_work,
)
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.handlers.transport.listener import accept_connection
from netsim.simulation.dataplane.handlers.transport.tcp_receive import receive_segment
from netsim.simulation.dataplane.handlers.transport.tcp_send import (
    compute_skb_thread_cpu_time_ps,
    get_bulk_io_batch_packet_count,
)
from netsim.simulation.dataplane.handlers.transport.tcp_stream import (
    DUPLICATE_SEGMENT,
    has_complete_message,
)
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.tables import UNREAD_SKB_SIZE_BIT_WIDTH, AttemptKind, RunState
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    Ps,
    SkbId,
    StageId,
    StreamId,
    WorkloadId,
)


@entry_point
def schedule_bulk_flow(
    run: RunState, workload_id: WorkloadId, flow_index: int, time_ps: Ps
) -> None:
    """Schedule the start of one of the parallel TCP streams of an iperf-like workload."""
    key = derive_key(run.workloads[workload_id].entity_key, RandomKeyPurpose.FLOW, flow_index)
    primitives.schedule_event(
        run,
        time_ps,
        SimultaneousEventPriority.ARRIVAL,
        key,
        Event.start_bulk_flow(workload_id, flow_index),
    )


@event(unit="bulk")
def start_bulk_flow(run: RunState, workload_id: WorkloadId, flow_index: int) -> None:
    """Start one TCP flow of a bulk workload, unless its sender is not running."""
    workload = run.workloads[workload_id]
    client_id = select_workload_client(run, workload, flow_index)
    if client_id == NULL_ROW_INDEX:
        return
    key = derive_key(workload.entity_key, RandomKeyPurpose.FLOW, flow_index)
    attempt_id = create_bulk_or_datagram_attempt(
        run, client_id, key, workload_id, flow_index, AttemptKind.BULK
    )
    attempt = run.attempts[attempt_id]
    attempt.workload_id = workload_id
    attempt.bulk_bytes = workload.bulk_bytes // workload.flow_count + (
        flow_index < workload.bulk_bytes % workload.flow_count
    )
    primitives.push_operation(
        run,
        Event.send_or_connect_on_pool_slot(
            attempt_id, create_connection_pool_slot(run, client_id, flow_index + 1)
        ),
    )
    count_request_if_after_warmup(run, attempt.request_id)
    # The run does not wait for bulk flows to finish.
    run.unfinished_request_count -= run.requests[attempt.request_id].is_measured


def is_bulk_flow(run: RunState, attempt_id: AttemptId) -> bool:
    """Return whether a request attempt represents a bulk TCP transfer, not a normal request."""
    return run.attempts[attempt_id].kind == AttemptKind.BULK


@event(unit="bulk")
def send_bulk_data(run: RunState, attempt_id: AttemptId) -> None:
    """Start to send a bulk transfer's data once its TCP connection is open.

    The receiving task accepts the connection and gets a thread that reads the data.
    """
    if not is_connection_open(run, attempt_id):
        return
    attempt = run.attempts[attempt_id]
    conn = run.connections[attempt.connection_id]
    server_id = get_server_id(run, attempt_id)
    transfer_id = write_message(
        run, attempt_id, attempt.bulk_bytes, RandomKeyPurpose.REQUEST, MessageKind.BULK
    )
    transfer = run.transfers[transfer_id]
    stream = run.tcp_streams[conn.client_socket.stream_id]
    stream.is_bulk = 1
    transfer.writer_thread_id = get_client_thread_id(run, attempt_id)
    if transfer.writer_thread_id != NULL_ROW_INDEX:
        transfer.write_bytes = run.workloads[attempt.workload_id].write_bytes
    if server_id != NULL_ROW_INDEX:
        accept_connection(run, conn)
        stream.reader_thread_id = create_non_worker_thread(run, server_id)


@event(unit="bulk")
def receive_bulk_skb(run: RunState, skb_id: SkbId) -> None:
    """Deliver an skb of a bulk flow to the receiving socket, and wake the reader."""
    skb = run.skbs[skb_id]
    stream_id = skb.owner_id
    size_bytes = skb.payload_bytes
    stream = run.tcp_streams[stream_id]
    attempt = run.attempts[AttemptId(run.transfers[stream.transfers.head].owner_id)]
    if primitives.is_in_measured_period(run) and skb.transmission_id != DUPLICATE_SEGMENT:
        run.workloads[attempt.workload_id].goodput_bytes += size_bytes
    if stream.sent_offset == stream.written_offset and not attempt.is_finished:
        # The latency breakdown of the last skb stands for the whole flow.
        primitives.copy_ints(
            run.request_breakdowns[attempt.request_id],
            run.skb_breakdowns[skb_id],
            COMPONENT_COUNT,
        )
    if stream.reader_thread_id == NULL_ROW_INDEX:
        acknowledge_bulk_data(run, stream_id, size_bytes, skb.transmission_id, skb.sent_at_ps)
    else:
        primitives.append_queue_entry(
            run,
            stream.unread_skbs,
            size_bytes + (skb.skb_count_after_gro << UNREAD_SKB_SIZE_BIT_WIDTH),
            skb.transmission_id,
            skb.sent_at_ps,
        )
        if stream.unread_skbs.head == stream.unread_skbs.tail:
            start_skb_read(run, stream_id, is_awake=False)


def start_skb_read(run: RunState, stream_id: StreamId, *, is_awake: bool) -> None:
    """Start the CPU work with which a bulk TCP receiver reads its oldest unread packet buffer.

    `is_awake` is True if the receiving thread has just read another buffer, so that it may continue
    within the same system call. Otherwise, if generic receive offload (GRO) delivered the data in
    several pieces, the thread pays the fixed receive costs once for each piece.
    """
    stream = run.tcp_streams[stream_id]
    size_and_count = run.queue_entries[stream.unread_skbs.head].first
    size_bytes = size_and_count & ((1 << UNREAD_SKB_SIZE_BIT_WIDTH) - 1)
    skb_count_after_gro = size_and_count >> UNREAD_SKB_SIZE_BIT_WIDTH
    route = run.routes[stream.route_id]
    continues_syscall = is_awake and get_bulk_io_batch_packet_count(run, stream) > 0
    cost_ps = compute_skb_thread_cpu_time_ps(
        run,
        route,
        route.first_receive_stage_id,
        route.receive_stage_count,
        size_bytes,
        continues_syscall=continues_syscall,
    )
    if skb_count_after_gro > 1 and not is_awake:
        for stage_id in StageId.range(
            route.first_receive_stage_id, route.first_receive_stage_id + route.receive_stage_count
        ):
            cost_ps += (skb_count_after_gro - 1) * run.stages[stage_id].fixed_ps
    start_cpu_work(run, stream.reader_thread_id, cost_ps, Event.finish_skb_read(stream_id))


@event(unit="bulk")
def finish_skb_read(run: RunState, stream_id: StreamId) -> None:
    """Acknowledge the skb that a bulk flow's receiver has just read, and start to read the next."""
    unread = run.tcp_streams[stream_id].unread_skbs
    size_and_count, transmission_id, sent_at_ps = primitives.pop_linked_queue_front(run, unread)
    acknowledge_bulk_data(
        run,
        stream_id,
        size_and_count & ((1 << UNREAD_SKB_SIZE_BIT_WIDTH) - 1),
        transmission_id,
        sent_at_ps,
    )
    if unread.head != NULL_ROW_INDEX:
        start_skb_read(run, stream_id, is_awake=True)


def acknowledge_bulk_data(
    run: RunState, stream_id: StreamId, size_bytes: int, transmission_id: int, sent_at_ps: Ps
) -> None:
    """Acknowledge a segment of a bulk TCP stream that the receiving application has read.

    The flow finishes after its last byte.
    """
    stream = run.tcp_streams[stream_id]
    receive_segment(run, stream_id, transmission_id, size_bytes, sent_at_ps)
    if has_complete_message(run, stream):
        attempt_id = AttemptId(run.transfers[stream.transfers.head].owner_id)
        attempt = run.attempts[attempt_id]
        if not attempt.is_finished:
            add_transfer_to_latency(run, attempt_id, run.request_breakdowns[attempt.request_id])
            finish_bulk_flow(run, attempt_id, RequestOutcome.COMPLETED)


@event(unit="bulk")
def finish_bulk_flow(run: RunState, attempt_id: AttemptId, outcome: int) -> None:
    """Record how a bulk TCP transfer ended (a `RequestOutcome`), and close its connection."""
    attempt = run.attempts[attempt_id]
    if attempt.is_finished:
        return
    if outcome != RequestOutcome.COMPLETED:
        primitives.call_unit(run, Event.explain_attempt(attempt_id, outcome))
    mark_attempt_finished(run, attempt)
    request_id = attempt.request_id
    workload = run.workloads[attempt.workload_id]
    if outcome == RequestOutcome.COMPLETED and primitives.is_in_measured_period(run):
        workload.completed_count += 1
    if run.requests[request_id].is_measured:
        primitives.copy_ints(
            run.request_breakdowns[request_id], run.attempt_breakdowns[attempt_id], COMPONENT_COUNT
        )
        record_finished_request(run, request_id, outcome, attempt.workload_id, attempt.bulk_bytes)
    free_request(run, request_id, outcome)
    if attempt.slot_id != NULL_ROW_INDEX:
        close_and_retire_pool_slot(run, attempt)
    release_attempt(run, attempt_id)
