"""Prefetches the rows that the next events will need, which speeds up large swarms.

With many nodes, a row has left the CPU cache by the time it is used again, and each row leads to
the next: skb, transfer, attempt, server. These cache misses would dominate the run time, so the
rows of a few dozen events are fetched together, breadth first (group prefetching; Chen, Ailamaki,
Gibbons and Mowry, ICDE 2004). Nothing here affects the simulation's results.
"""

import numpy as np

from netsim.core.jit.compiled import (
    accesses_free_rows,
    always_inline,
    find_lowest_set_bit,
    prefetch,
)
from netsim.core.jit.records import (
    INT64_WORDS_PER_CACHE_LINE,
    NULL_ROW_INDEX,
    Row,
    view_as_int64_array,
    view_memory_after_struct,
)
from netsim.network.linux.conntrack.layout import balancer_at, conntrack_state_at, tracked_flow_at
from netsim.network.linux.ipvs.layout import dest_at
from netsim.simulation.dataplane.handlers.opcodes import (
    FIRST_REQUEST_ATTEMPT_OPCODE,
    Opcode,
    PacketKind,
)
from netsim.simulation.dataplane.handlers.run_queue import get_core_id
from netsim.simulation.dataplane.tables import (
    EVENT_IN_WHEEL,
    INTS_PER_EVENT_HEAP_ENTRY,
    LATENCY_BREAKDOWN_INT64_COUNT,
    MAX_PREFETCHED_ROWS_PER_BATCH,
    TIMING_WHEEL_BUCKET_COUNT,
    RunState,
)

HEAP_ENTRY_PREFETCH_COUNT = 5  # The first two levels of the heap.
CACHE_LINES_PER_LATENCY_BREAKDOWN = LATENCY_BREAKDOWN_INT64_COUNT // INT64_WORDS_PER_CACHE_LINE


class PrefetchRowKind:
    """The kinds of object that the simulator loads into the real CPU's cache early, for speed."""

    EVENT, NEXT_HOP, ROUTE, LINK, NODE, RING, CORE = range(7)
    BUSY_CORE, BUSY_THREAD, ARRIVED_SKB, TRANSFER, ATTEMPT, REQUEST, CALLER = range(7, 14)
    CLIENT, SLOT, CONNECTION, FLOW, ROUTE_SET, SERVER, WORKER, THREAD = range(14, 22)


@always_inline
def prefetch_row(
    run: RunState, row: Row, cache_lines: int, step: int, row_id: int, op: int = Opcode.NO_OP
) -> None:
    """Start to load an object into the real CPU's cache, so that the simulator runs faster.

    `cache_lines` is how much of `row` to load. The object is also queued with its `PrefetchRowKind`
    (`step`) and the `Opcode` that will use it (`op`), so that the objects it refers to are loaded
    next.
    """
    if row_id != NULL_ROW_INDEX and run.prefetch_queue_length < MAX_PREFETCHED_ROWS_PER_BATCH:
        prefetch(row, cache_lines)
        item = run.prefetch_queue[run.prefetch_queue_length]
        item.step, item.row_id, item.opcode = step, row_id, op
        run.prefetch_queue_length += 1


def prefetch_upcoming_events(run: RunState) -> None:
    """Speed up the simulator by loading the data of the next events into the real CPU's cache.

    This covers the next few dozen events: the current group of 64 buckets of the timing wheel.
    """
    memory, word = view_as_int64_array(run), run.now_ps >> run.wheel_bucket_width_ps_log2 >> 6
    run.prefetched_until_ps, run.prefetch_queue_length, done = (
        word + 1 << 6 << run.wheel_bucket_width_ps_log2,
        0,
        0,
    )
    bits = memory[
        run.occupied_wheel_buckets_bitmap.first + (word & (TIMING_WHEEL_BUCKET_COUNT >> 6) - 1)
    ]
    while bits != 0:
        event_id = memory[
            run.timing_wheel_buckets.first
            + (word << 6 & TIMING_WHEEL_BUCKET_COUNT - 1)
            + find_lowest_set_bit(bits)
        ]
        bits &= np.int64(bits - 1)
        prefetch_row(run, run.events[event_id], 1, PrefetchRowKind.EVENT, event_id)
    for heap_cell in range(
        run.event_heap.first,
        run.event_heap.first
        + INTS_PER_EVENT_HEAP_ENTRY * min(run.event_heap_size, HEAP_ENTRY_PREFETCH_COUNT),
        INTS_PER_EVENT_HEAP_ENTRY,
    ):
        if memory[heap_cell] < run.prefetched_until_ps:
            prefetch_row(
                run,
                run.events[memory[heap_cell + 2]],
                1,
                PrefetchRowKind.EVENT,
                memory[heap_cell + 2],
            )
    while done < run.prefetch_queue_length:
        item, done = run.prefetch_queue[done], done + 1
        if item.step <= PrefetchRowKind.CORE:
            prefetch_packet_route_rows(run, item.step, item.row_id)
        elif item.step <= PrefetchRowKind.CALLER:
            prefetch_attempt_rows(run, item.step, item.row_id, item.opcode)
        else:
            prefetch_connection_rows(run, item.step, item.row_id, item.opcode)


@accesses_free_rows
def prefetch_packet_route_rows(run: RunState, step: int, row_id: int) -> None:
    """Load the links, NIC rings and cores that an event will use into the real CPU's cache.

    This only makes the simulator faster. `step` is the `PrefetchRowKind` of the already loaded
    object `row_id`, whose references are followed.
    """
    if step == PrefetchRowKind.EVENT:
        event = run.events[row_id]
        op, operated_on_row_id = event.opcode, event.operated_on_row_id
        prefetch_row(
            run,
            run.events[event.next_id],
            1,
            PrefetchRowKind.EVENT,
            event.next_id if event.location == EVENT_IN_WHEEL else NULL_ROW_INDEX,
        )
        if op <= Opcode.RX_RING_ARRIVAL or op == Opcode.SKB_DELIVERED:
            prefetch_row(
                run,
                run.skbs[operated_on_row_id],
                2,
                PrefetchRowKind.ARRIVED_SKB
                if op == Opcode.SKB_DELIVERED
                else PrefetchRowKind.NEXT_HOP,
                operated_on_row_id if op == Opcode.SKB_DELIVERED else row_id,
            )
            if not run.latency_breakdown_sampling_mask:
                prefetch(run.skb_breakdowns[operated_on_row_id], CACHE_LINES_PER_LATENCY_BREAKDOWN)
            prefetch(run.hops[event.first_operand], 2)
        elif op == Opcode.RUNNING_THREAD_STOP:
            prefetch_row(
                run, run.cores[operated_on_row_id], 2, PrefetchRowKind.BUSY_CORE, operated_on_row_id
            )
        elif op == Opcode.REQUEST_ARRIVAL and run.workloads[operated_on_row_id].client_count > 0:
            client_id = run.int_lists[
                run.workloads[operated_on_row_id].client_list_offset
                + event.first_operand % run.workloads[operated_on_row_id].client_count
            ]
            prefetch_row(run, run.clients[client_id], 4, PrefetchRowKind.CLIENT, client_id)
    elif step == PrefetchRowKind.NEXT_HOP:
        skb_id = run.events[row_id].operated_on_row_id
        link_or_node_id = run.hops[run.events[row_id].first_operand].link_or_node_id
        prefetch_row(run, run.routes[run.skbs[skb_id].route_id], 3, PrefetchRowKind.ROUTE, skb_id)
        if run.events[row_id].opcode == Opcode.LINK_ARRIVAL:
            prefetch_row(run, run.links[link_or_node_id], 2, PrefetchRowKind.LINK, link_or_node_id)
        else:
            prefetch_row(run, run.nodes[link_or_node_id], 2, PrefetchRowKind.NODE, row_id)
    elif step == PrefetchRowKind.ROUTE:
        route = run.routes[run.skbs[row_id].route_id]
        for hop_index in range(
            run.skbs[row_id].next_hop_index + 1,
            min(run.skbs[row_id].next_hop_index + 4, route.hop_count),
        ):
            prefetch(run.hops[view_memory_after_struct(route)[hop_index]], 2)
    elif step == PrefetchRowKind.NODE:
        node = run.nodes[run.hops[run.events[row_id].first_operand].link_or_node_id]
        queue = run.skbs[run.events[row_id].operated_on_row_id].flow_hash % node.rx_queue_count
        prefetch_row(
            run,
            run.rings[node.first_ring_id + queue],
            1,
            PrefetchRowKind.RING,
            node.first_ring_id + queue,
        )
        core_id = node.first_core_id + min(queue, node.core_count - 1)  # Usually the right core.
        prefetch_row(run, run.cores[core_id], 1, PrefetchRowKind.CORE, core_id)
    elif step == PrefetchRowKind.RING:
        prefetch(run.resources[run.rings[row_id].resource_counters_id], 1)
        prefetch(run.queue_entries[run.rings[row_id].waiting_skbs.head], 1)
    else:
        prefetch(
            run.resources[
                run.links[row_id].resource_counters_id
                if step == PrefetchRowKind.LINK
                else run.cores[row_id].resource_counters_id
            ],
            1,
        )


@accesses_free_rows
def prefetch_attempt_rows(run: RunState, step: int, row_id: int, op: int) -> None:
    """Load the request state that an upcoming event will use into the real CPU's cache.

    This only makes the simulator faster. `step` is the `PrefetchRowKind` of the already loaded
    object `row_id`, whose references are followed. `op` is the event's `Opcode`.
    """
    if step == PrefetchRowKind.BUSY_CORE:
        prefetch_row(
            run,
            run.threads[run.cores[row_id].running_thread_id],
            2,
            PrefetchRowKind.BUSY_THREAD,
            run.cores[row_id].running_thread_id,
        )
        prefetch(run.resources[run.cores[row_id].resource_counters_id], 2)
    elif (
        step == PrefetchRowKind.BUSY_THREAD
        and run.threads[row_id].completion_opcode >= FIRST_REQUEST_ATTEMPT_OPCODE
    ):
        prefetch_row(
            run,
            run.attempts[run.threads[row_id].completion_object_id],
            3,
            PrefetchRowKind.ATTEMPT,
            run.threads[row_id].completion_object_id,
            run.threads[row_id].completion_opcode,
        )
    elif step == PrefetchRowKind.ARRIVED_SKB and run.skbs[row_id].kind == PacketKind.DATA:
        prefetch_row(
            run,
            run.transfers[run.skbs[row_id].owner_id],
            5,
            PrefetchRowKind.TRANSFER,
            run.skbs[row_id].owner_id,
        )
    elif step == PrefetchRowKind.TRANSFER:
        attempt_id = run.transfers[row_id].attempt_id
        op = (
            Opcode.END_ATTEMPT
            if run.transfers[row_id].is_server_to_client
            else Opcode.ACQUIRE_WORKER
        )
        prefetch_row(run, run.attempts[attempt_id], 3, PrefetchRowKind.ATTEMPT, attempt_id, op)
    elif step == PrefetchRowKind.ATTEMPT:
        attempt = run.attempts[row_id]
        if not attempt.skips_latency_breakdown:
            prefetch(run.attempt_breakdowns[row_id], CACHE_LINES_PER_LATENCY_BREAKDOWN)
        prefetch(run.clients[attempt.client_id], 4)
        prefetch_connection_and_cwnd(run, attempt.connection_id, op)
        if op in (Opcode.END_ATTEMPT, Opcode.RESPONSE_READ_DONE) and not attempt.is_finished:
            prefetch_row(
                run,
                run.requests[attempt.request_id],
                2,
                PrefetchRowKind.REQUEST,
                attempt.request_id,
                op,
            )
            prefetch(run.pool_slots[attempt.slot_id], 1)
    elif step == PrefetchRowKind.REQUEST:
        parent = run.requests[row_id].parent_attempt_id
        prefetch_row(
            run,
            run.attempts[parent],
            3,
            PrefetchRowKind.CALLER if op == Opcode.END_ATTEMPT else PrefetchRowKind.ATTEMPT,
            parent,
            Opcode.DOWNSTREAM_CALLS_FINISHED,
        )
        is_breakdown_needed = parent < 0 or op == Opcode.RESPONSE_READ_DONE
        if is_breakdown_needed and not run.requests[row_id].skips_latency_breakdown:
            prefetch(run.request_breakdowns[row_id], CACHE_LINES_PER_LATENCY_BREAKDOWN)
    elif step == PrefetchRowKind.CALLER:
        prefetch_row(
            run,
            run.workers[run.attempts[row_id].worker_id],
            1,
            PrefetchRowKind.WORKER,
            run.attempts[row_id].worker_id,
        )


@accesses_free_rows
def prefetch_connection_and_cwnd(run: RunState, conn_id: int, op: int) -> None:
    """Load a connection's state into the real CPU's cache, so that the simulator runs faster.

    `op` is the `Opcode` of the upcoming event. It determines whether the client's or the server's
    congestion window is loaded too, or neither.
    """
    conn = run.connections[conn_id]
    prefetch_row(run, conn, 2, PrefetchRowKind.CONNECTION, conn_id, op)
    if op not in (
        Opcode.APP_WORK_DONE,
        Opcode.RESPONSE_READ_DONE,
        Opcode.DOWNSTREAM_CALLS_FINISHED,
    ):
        prefetch(
            conn.server_congestion_state
            if op in (Opcode.END_ATTEMPT, Opcode.RESPONSE_WRITE_DONE)
            else conn.client_congestion_state,
            3,
        )


@accesses_free_rows
def prefetch_connection_rows(run: RunState, step: int, row_id: int, op: int) -> None:
    """Load the connection and server state that an event will use into the real CPU's cache.

    This only makes the simulator faster. `step` is the `PrefetchRowKind` of the already loaded
    object `row_id`, whose references are followed. `op` is the event's `Opcode`.
    """
    tables = conntrack_state_at(run.conntrack_tables_address)
    if step == PrefetchRowKind.CLIENT:
        prefetch_row(
            run,
            run.pool_slots[run.clients[row_id].first_idle_pool_slot_id],
            1,
            PrefetchRowKind.SLOT,
            run.clients[row_id].first_idle_pool_slot_id,
        )
    elif step == PrefetchRowKind.SLOT:
        prefetch_connection_and_cwnd(run, run.pool_slots[row_id].connection_id, Opcode.SEND_REQUEST)
    elif step == PrefetchRowKind.CONNECTION:
        conn = run.connections[row_id]
        is_client_side = op in (Opcode.SEND_REQUEST, Opcode.END_ATTEMPT)
        prefetch_row(
            run,
            run.connection_routes_table[conn.connection_routes_id],
            1,
            PrefetchRowKind.ROUTE_SET,
            conn.connection_routes_id,
            op,
        )
        prefetch_row(
            run,
            tracked_flow_at(tables, conn.flow_id),
            3,
            PrefetchRowKind.FLOW,
            conn.flow_id if is_client_side and not conn.is_closed else NULL_ROW_INDEX,
        )
        prefetch_row(
            run,
            run.servers[conn.server_id],
            2,
            PrefetchRowKind.SERVER,
            NULL_ROW_INDEX if is_client_side else conn.server_id,
            op,
        )
    elif step == PrefetchRowKind.FLOW:
        prefetch(balancer_at(tables, tracked_flow_at(tables, row_id).balancer_id).changes, 1)
        prefetch(dest_at(tables, tracked_flow_at(tables, row_id).dest_id), 1)
    elif step == PrefetchRowKind.ROUTE_SET:
        is_request_direction = op in (
            Opcode.SEND_REQUEST,
            Opcode.REQUEST_WRITE_DONE,
            Opcode.ACQUIRE_WORKER,
        )
        prefetch(
            run.routes[
                run.connection_routes_table[row_id].request_route_id
                if is_request_direction
                else run.connection_routes_table[row_id].response_route_id
            ],
            2,
        )
    elif step == PrefetchRowKind.SERVER:
        server = run.servers[row_id]
        work = run.url_route_handlers[run.servers[row_id].first_url_route_handler_id]
        prefetch(run.resources[server.resource_counters_id], 1)
        prefetch_row(
            run,
            run.workers[server.first_idle_worker_id],
            1,
            PrefetchRowKind.WORKER,
            server.first_idle_worker_id if op == Opcode.ACQUIRE_WORKER else NULL_ROW_INDEX,
        )
        if op == Opcode.APP_WORK_DONE and work.downstream_call_count:
            prefetch_row(
                run,
                run.clients[work.first_downstream_call_client_id],
                4,
                PrefetchRowKind.CLIENT,
                work.first_downstream_call_client_id,
            )
    elif step == PrefetchRowKind.WORKER:
        prefetch_row(
            run,
            run.threads[run.workers[row_id].thread_id],
            2,
            PrefetchRowKind.THREAD,
            run.workers[row_id].thread_id,
        )
    else:
        core_id = get_core_id(
            run, run.threads[row_id].node_id, max(0, run.threads[row_id].core_index)
        )
        prefetch_row(run, run.cores[core_id], 2, PrefetchRowKind.CORE, core_id)


def prefetch_for_send(run: RunState, conn_id: int, route_id: int, *, is_response: bool) -> None:
    """Load the congestion window and the hops for a message that a thread starts to write.

    The write ends too soon for `prefetch_upcoming_events` to see its event.
    """
    if run.prefetch_handler_address:
        conn, route = run.connections[conn_id], run.routes[route_id]
        prefetch(conn.server_congestion_state if is_response else conn.client_congestion_state, 3)
        for hop_index in range(route.hop_count + 1):
            prefetch(run.hops[view_memory_after_struct(route)[hop_index]], 2)
