"""Converts the data plane's counters to the records that all engines produce."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping

import numpy as np
import numpy.typing as npt

from netsim.core.arrays import Int64Array
from netsim.core.jit.records import view_table_rows_as_numpy
from netsim.network.devices import VxlanTunnel
from netsim.network.drivers.registry import INGRESS_NETWORK_NAME
from netsim.network.flows import OVERLAY_HEADER_BYTES
from netsim.network.linux.shaping import MILLION, refill_burst_credit
from netsim.results.records.accounts import CallHistory
from netsim.results.records.histogram import BUCKET_COUNT
from netsim.results.records.resource_table import RESOURCE_COUNTERS, ResourceTable
from netsim.results.records.run_record import QueueRecord, RunRecord, WorkloadRecord
from netsim.scenario.call_graph import list_workload_url_routes
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.control.proxies import collect_limit_records
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.handlers.application.failure_reasons import (
    record_unfinished_request,
)
from netsim.simulation.dataplane.handlers.meters import update_utilization_counters_to_now
from netsim.simulation.dataplane.measurement.collect_services import (
    build_endpoint_records,
    read_tasks,
)
from netsim.simulation.dataplane.tables.call_outcomes import collect_call_histories
from netsim.simulation.dataplane.tables.ids import LinkId, QueueId, ResourceId, WorkloadId
from netsim.simulation.dataplane.tables.request_stats import (
    IN_FLIGHT_SENTINEL,
    RequestAggregator,
    build_request_rows,
)

#: Histograms that are scanned together. So many fit in the CPU's cache.
HISTOGRAMS_PER_SCAN_BATCH = 32


def collect_run_record(memory: DataPlaneMemory, *, complete: bool) -> RunRecord:
    """Collect all statistics of a run up to now. `complete` is False if it was stopped early."""
    topology = memory.topology
    resources = collect_resource_table(memory)
    meters = collect_resource_table(memory, meters=True)
    return RunRecord(
        seed=topology.seed,
        replication=topology.replication,
        duration_ps=memory.run.duration_ps,
        complete=complete,
        simulated_ps=memory.run.now_ps + topology.scenario.warmup_ps,
        events=memory.run.handled_resource_event_count,
        slice_ps=topology.slice_ps,
        resources=resources,
        endpoints=build_endpoint_records(memory, meters, read_tasks(memory)),
        workloads=_collect_workload_records(memory),
        mesh_bytes=_collect_mesh_bytes(memory),
        conntrack_peak=topology.flow_tables.get_conntrack_peaks(),
        warnings=topology.flow_tables.collect_warnings(),
        call_limits=collect_limit_records(memory),
        queues=collect_queue_records(memory),
        calls=_collect_calls(memory),
    )


def _collect_calls(memory: DataPlaneMemory) -> dict[str, CallHistory]:
    table = memory.run.call_outcomes
    cells = view_table_rows_as_numpy(memory.cells, table, 0, table.rows)
    return collect_call_histories(memory.topology.scenario, cells, memory.run.duration_ps)


def _collect_mesh_bytes(memory: DataPlaneMemory) -> dict[tuple[str, str], int]:
    """Return the traffic through the tunnel of the ingress network, by node and direction."""
    # Compiled code appends hops, so `free` is the number of rows in use.
    rows = view_table_rows_as_numpy(memory.cells, memory.run.hops, 0, memory.run.hops.free)
    hops = rows.ravel().view(tables.HopRow.DTYPE)
    nodes = list(memory.builder.node_ids)
    wire_bytes = hops["passed_payload_bytes"] + hops["passed_packet_count"] * OVERLAY_HEADER_BYTES
    totals: Counter[tuple[str, str]] = Counter()
    for stage_id, keys in memory.builder.route_tables.device_counters.items():
        for key in keys:
            if (key.device, key.network) == (VxlanTunnel.counter_name, INGRESS_NETWORK_NAME):
                for hop in np.flatnonzero((hops["first_stage_id"] == stage_id) & (wire_bytes > 0)):
                    node = nodes[hops["link_or_node_id"][hop]]
                    totals[node, key.direction] += int(wire_bytes[hop])
    return dict(totals)


def collect_queue_records(memory: DataPlaneMemory) -> dict[str, QueueRecord]:
    """Return the statistics of each message queue, by queue name.

    If several broker tasks hosted a queue during the run, their statistics are combined.
    """
    records = {name: QueueRecord() for name in memory.topology.scenario.queues}
    duration = memory.run.duration_ps
    for (name, _), number in memory.builder.queue_ids.items():
        row = memory.run.message_queues[QueueId(number)]
        record = records[name]
        waits = []
        for sent_ps, _, _ in memory.list_queue_entries(row.messages.head):
            waits.append(max(0, duration - max(sent_ps, 0)))
            record.oldest_message_age_ps = max(record.oldest_message_age_ps, duration - sent_ps)
        for count in ("published", "done", "failed", "rejected", "dropped", "lost"):
            setattr(record, count, getattr(record, count) + getattr(row, f"{count}_count"))
        record.depth_mean += sum(waits) / duration
        # The peak at any single broker task.
        record.depth_max = max(record.depth_max, row.peak_depth)
        record.oldest_message_age_ps = max(record.oldest_message_age_ps, row.max_wait_ps)
    for name, record in records.items():
        resource = memory.run.resources[ResourceId(memory.topology.resources.by_name[name].row_id)]
        record.depth_mean += resource.busy_ps / duration
    return records


def collect_resource_table(
    memory: DataPlaneMemory, *, meters: bool = False, with_waits: bool = True
) -> ResourceTable:
    """Return the busy time, waits and drops of every core, link, NIC ring, pool and queue.

    Args:
        memory: The state of the data plane.
        meters: If True, return one entry per service instead. Such an entry, called a meter,
            stores the service's response times as its waiting times.
        with_waits: If False, leave out the histograms of waiting times and the time series.
    """
    by_name = memory.topology.resources.by_name
    resources = [each for each in by_name.values() if (each.kind == "meter") == meters]
    count = len(resources)
    ids = np.array([resource.row_id for resource in resources], np.int64)
    if not meters:  # A meter has no work in progress.
        memory.call(update_utilization_counters_to_now)
    run = memory.run
    rows = memory.view_table("resources", tables.ResourceCounters).take(ids)
    waits = _collect_wait_histograms(
        memory, ids[rows["wait_sum_ps"] != 0] if with_waits else ids[:0]
    )
    waits[:, 0] = np.searchsorted(ids, waits[:, 0])
    counts = {
        "servers": [resource.servers for resource in resources],
        "busy_ps": rows["busy_ps"],
        "wait_sum_ps": rows["wait_sum_ps"],
        "waits": rows["wait_count"],
        "drops": rows["drop_count_after_warmup"],
        "arrived": rows["arrival_count"],
        "served": rows["served_count"],
        "dropped": rows["total_drop_count"],
        "in_progress": rows["arrival_count"] - rows["served_count"] - rows["total_drop_count"],
        "bytes_sent": rows["sent_bytes"],
        "zero_waits": rows["wait_count"]
        - np.bincount(waits[:, 0], waits[:, 2], count).astype(np.int64),
    }
    slices = view_table_rows_as_numpy(
        memory.cells, run.busy_ps_by_time_slice, 0, len(by_name) * run.timeline.slice_count
    ).reshape(len(by_name), -1)
    return ResourceTable(
        [resource.name for resource in resources],
        [resource.kind for resource in resources],
        [resource.node for resource in resources],
        np.array([counts[name] for name in RESOURCE_COUNTERS], np.int64),
        slices[ids] if with_waits else slices[ids, :0],
        np.full(count, with_waits),
        waits,
        _collect_burst_credits(memory),
    )


def _collect_wait_histograms(
    memory: DataPlaneMemory, resource_ids: Int64Array
) -> npt.NDArray[np.int32]:
    """Return the waiting-time histograms of the given resources as one sparse array.

    Each row holds a resource ID, a bucket index and a count. Empty buckets are left out.
    """
    waits = [np.zeros((0, 3), np.int32)]
    histograms = memory.histograms.reshape(-1, BUCKET_COUNT)
    for first in range(0, len(resource_ids), HISTOGRAMS_PER_SCAN_BATCH):
        batch_ids = resource_ids[first : first + HISTOGRAMS_PER_SCAN_BATCH]
        counts = histograms[batch_ids]
        # A flat boolean mask is scanned several times as fast as a matrix of integers.
        rows, buckets = np.divmod(np.flatnonzero(counts != 0), BUCKET_COUNT)
        waits.append(
            np.column_stack([batch_ids[rows], buckets, counts[rows, buckets]]).astype(np.int32)
        )
    return np.vstack(waits)


def _collect_burst_credits(memory: DataPlaneMemory) -> dict[str, tuple[int | None, int | None]]:
    """Return the burst credit of each link that may temporarily exceed its baseline rate.

    Each link name maps to the remaining credit in bytes and the time (ps) at which the credit first
    ran out. The time is None if it never ran out.
    """
    credit: dict[str, tuple[int | None, int | None]] = {}
    rows = memory.view_table("links", tables.LinkTransmitQueue)
    names = list(memory.builder.link_ids)
    for link_id in np.flatnonzero(rows["baseline_bytes_per_s"]).tolist():
        link = memory.run.links[LinkId(link_id)]
        credit_left, _ = refill_burst_credit(
            link.burst_credit_microbytes,
            link.burst_credit_updated_at_ps,
            memory.run.now_ps,
            link.baseline_bytes_per_s,
            link.max_burst_credit_microbytes,
        )
        exhausted_at_ps = (
            None if link.credit_exhausted_at_ps == tables.NEVER else link.credit_exhausted_at_ps
        )
        credit[names[link_id]] = max(0, credit_left) // MILLION, exhausted_at_ps
    return credit


def _collect_workload_records(memory: DataPlaneMemory) -> dict[str, WorkloadRecord]:
    """Return the request statistics of each workload, by workload name.

    Each record also contains separate statistics for the URL routes that the workload requests.
    """
    memory.flush_finished_requests()
    ages_ps = _record_unfinished_requests(memory)
    totals = read_workload_totals(memory)
    return build_workload_records(memory, memory.topology.request_stats, totals, ages_ps)


def read_workload_totals(memory: DataPlaneMemory) -> Int64Array:
    """Return each workload's completed requests, delivered bytes, jitter sum and jitter samples."""
    rows = (memory.run.workloads[number] for number in WorkloadId.range(memory.run.workloads.rows))
    totals = [
        (row.completed_count, row.goodput_bytes, row.jitter_sum_ps, row.jitter_sample_count)
        for row in rows
    ]
    return np.array(totals, np.int64).reshape(-1, 4)


def build_workload_records(
    memory: DataPlaneMemory,
    stats: RequestAggregator,
    totals: Int64Array,
    ages_ps: Mapping[int, Int64Array],
) -> dict[str, WorkloadRecord]:
    """Return the records of the workloads, given the ages of their unfinished requests by row."""
    completed, goodput_bytes, jitter_sums_ps, jitter_counts = totals.T.tolist()
    jitters = list(zip(jitter_sums_ps, jitter_counts, strict=True))
    records = stats.build_records(completed, goodput_bytes, jitters)
    scenario = memory.topology.scenario
    bulk = {name for name, load in scenario.load.items() if load.bulk is not None}
    for number, (name, record) in enumerate(records.items()):
        if number in ages_ps and name not in bulk:
            record.unserved_ages_ps = ages_ps[number]
    for name in sorted(scenario.load):
        records[name].users = scenario.load[name].users
        records[name].routes = {
            route: records.pop(f"{name} {route}")
            for route in list_workload_url_routes(scenario, name)
        }
    return records


def list_open_requests(memory: DataPlaneMemory) -> tuple[list[int], npt.NDArray[np.void]]:
    """Return the IDs and the rows of the unfinished requests of the measured period."""
    requests = memory.run.requests
    table = memory.view_table("requests", tables.RequestRow)
    if requests.left == requests.rows:
        return [], table[:0]
    used = memory.mark_used_rows("requests")
    is_open = used & (table["parent_attempt_id"] < 0) & (table["is_measured"] == 1)
    return np.flatnonzero(is_open).tolist(), table[is_open]


def _record_unfinished_requests(memory: DataPlaneMemory) -> dict[int, Int64Array]:
    """Add the requests that are still unfinished to the statistics, marked as in flight.

    Only requests that started in the measured period are counted. Returns their ages in
    picoseconds, by the row of their workload or route.
    """
    request_ids, open_rows = list_open_requests(memory)
    if not request_ids:
        return {}
    for request_id in request_ids:
        memory.call(record_unfinished_request, request_id)
    memory.flush_failed_requests()
    routes = memory.view_table("workloads", tables.WorkloadRow)["first_url_route_stats_row_id"][
        open_rows["workload_id"]
    ]
    route_rows = open_rows[routes >= 0], (routes + open_rows["url_route_index"])[routes >= 0]
    ages_ps = {}
    for rows, workload in ((open_rows, open_rows["workload_id"]), route_rows):
        for number in np.unique(workload).tolist():
            ages_ps[number] = memory.run.now_ps - rows["start_ps"][workload == number]
        memory.topology.request_stats.add(
            build_request_rows(
                workload,
                rows["request_index_after_warmup"],
                rows["start_ps"],
                IN_FLIGHT_SENTINEL,
                IN_FLIGHT_SENTINEL,
            )
        )
    return ages_ps
