"""Reads the current state of links and cores for Python, and finalizes the statistics."""

from netsim.core.arrays import Int64Array
from netsim.core.jit.compiled import accesses_free_rows, entry_point, hot
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack.layout import balancer_at, conntrack_state_at, tracked_flow_at
from netsim.simulation.dataplane.handlers.cpu.eevdf import compute_cpu_time_since_dispatch_ps
from netsim.simulation.dataplane.handlers.cpu.run_queue import (
    compute_core_load_score,
    count_core_threads_by_work_kind,
)
from netsim.simulation.dataplane.handlers.devices.link_queue import (
    dequeue_transmitted_skbs,
    is_fifo_full,
)
from netsim.simulation.dataplane.handlers.devices.nic_rx import dequeue_processed_skbs
from netsim.simulation.dataplane.handlers.devices.switch_port import is_buffer_full
from netsim.simulation.dataplane.handlers.engine.primitives import (
    flush_busy_time_to_time_series,
    flush_wait_histograms,
    record_busy_time,
)
from netsim.simulation.dataplane.handlers.engine.registry import NO_OP, Event
from netsim.simulation.dataplane.tables import RunState
from netsim.simulation.dataplane.tables.ids import ConnectionId, CoreId, LinkId, RingId, ServerId


@entry_point
@hot
def write_link_queue_samples(run: RunState, wire_bytes: int, samples: Int64Array) -> None:
    """Measure what a packet of `wire_bytes` would experience now at each link.

    Each row of `samples` receives one link's queueing delay in picoseconds, 1 if the packet would
    be dropped, and the bytes sent so far.
    """
    for link_id in LinkId.range(run.links.rows):
        link = run.links[link_id]
        dequeue_transmitted_skbs(run, link_id)
        samples[link_id, 0] = max(0, link.busy_until_ps - run.now_ps)
        samples[link_id, 1] = is_buffer_full(run, link, wire_bytes) or is_fifo_full(link)
        samples[link_id, 2] = (
            run.resources[link.resource_counters_id].sent_bytes - link.backlog_bytes
        )


@entry_point
def write_core_usage_samples(run: RunState, samples: Int64Array) -> None:
    """Write the CPU usage of each core so far to one row of `samples`.

    The columns are the total busy time, the parts of it used by tasks' background threads and by
    dockerd (all in picoseconds), and the number of other runnable threads.
    """
    for core_id in CoreId.range(run.cores.rows):
        core = run.cores[core_id]
        resource = run.resources[core.resource_counters_id]
        ran_ps = compute_cpu_time_since_dispatch_ps(run, core)
        completion_opcode = (
            run.threads[core.running_thread_id].completion_opcode
            if core.running_thread_id != NULL_ROW_INDEX
            else NO_OP
        )
        samples[core_id, 0] = resource.busy_ps + min(ran_ps, max(0, run.now_ps))
        samples[core_id, 1] = resource.background_cpu_ps + (
            ran_ps if completion_opcode == Event.finish_background_work.opcode else 0
        )
        samples[core_id, 2] = resource.dockerd_cpu_ps + (
            ran_ps if completion_opcode == Event.finish_dockerd_work.opcode else 0
        )
        special_count = count_core_threads_by_work_kind(
            run, core, Event.finish_background_work.opcode
        ) + count_core_threads_by_work_kind(run, core, Event.finish_dockerd_work.opcode)
        samples[core_id, 3] = compute_core_load_score(run, core) // 2 - special_count


@entry_point
def update_utilization_counters_to_now(run: RunState) -> None:
    """Bring the counters of all links, rings, cores and workers up to the current time."""
    for link_id in LinkId.range(run.links.rows):
        dequeue_transmitted_skbs(run, link_id)
    for ring_id in RingId.range(run.rings.rows):
        dequeue_processed_skbs(run, run.rings[ring_id])
    for core_id in CoreId.range(run.cores.rows):
        core = run.cores[core_id]
        record_busy_time(
            run,
            core.resource_counters_id,
            run.now_ps - compute_cpu_time_since_dispatch_ps(run, core),
            run.now_ps,
        )
    for server_id in ServerId.range(run.servers.rows):
        server = run.servers[server_id]
        worker_id = server.newest_worker_id
        while worker_id != NULL_ROW_INDEX:
            worker = run.workers[worker_id]
            record_busy_time(run, server.resource_counters_id, worker.busy_since_ps, run.now_ps)
            # A run may go on, and the time so far must not count again when the worker is done.
            worker.busy_since_ps = max(worker.busy_since_ps, run.now_ps)
            worker_id = worker.previously_created_worker_id
    flush_busy_time_to_time_series(run)
    flush_wait_histograms(run)


@entry_point
@hot
@accesses_free_rows
def write_ipvs_connection_pairs(run: RunState, pairs: Int64Array) -> int:
    """Write a number for each open connection with an active IPVS entry, and return their count.

    It is the conntrack ID of the entry's node times the number of servers, plus the backend's ID.
    """
    tables = conntrack_state_at(run.conntrack_tables_address)
    count = 0
    for conn_id in ConnectionId.range(run.connections.rows):
        conn = run.connections[conn_id]
        if conn.reference_count <= 0 or conn.is_closed or conn.flow_id < 0:
            continue
        flow = tracked_flow_at(tables, conn.flow_id)
        server_id = run.connection_routes_table[conn.connection_routes_id].server_id
        if flow.dest_id != NULL_ROW_INDEX and flow.active == 1 and server_id >= 0:
            node_id = balancer_at(tables, flow.balancer_id).node_id
            pairs[count] = node_id * run.servers.rows + server_id
            count += 1
    return count
