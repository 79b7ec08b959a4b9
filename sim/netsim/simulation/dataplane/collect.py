"""What the data plane has counted, as the records that every engine leaves behind."""

from __future__ import annotations

import numpy as np

from netsim.core.arrays import Ints
from netsim.core.jit.records import view_rows
from netsim.network.linux.shaping import MILLION, refill_credit
from netsim.results.records.histogram import BUCKET_COUNT
from netsim.results.records.resource_table import RESOURCE_COUNTERS, ResourceTable
from netsim.results.records.run_record import QueueRecord, RunRecord, WorkloadRecord
from netsim.scenario.call_graph import list_workload_routes
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.handlers.meters import close_books
from netsim.simulation.dataplane.memory import Memory
from netsim.simulation.dataplane.request_stats import request_rows

#: Histograms that are looked at together: more would take memory, fewer time.
AT_A_TIME = 512


def run_record(memory: Memory, complete: bool) -> RunRecord:
    """Close the books at the present time: all that a replication leaves behind."""
    world = memory.world
    return RunRecord(
        seed=world.seed,
        replication=world.replication,
        duration_ps=world.scenario.duration,
        complete=complete,
        simulated_ps=memory.run.now + world.scenario.warmup_ps,
        events=memory.run.visits,
        slice_ps=world.slice_ps,
        resources=station_records(memory),
        workloads=_workloads(memory),
        conntrack_peak=world.state.peaks(),
        warnings=world.state.warnings(),
        queues=queue_records(memory),
    )


def queue_records(memory: Memory) -> dict[str, QueueRecord]:
    """What became of the messages of each queue, at all tasks that were its broker one after the other."""
    records = {name: QueueRecord() for name in memory.world.scenario.queues}
    duration = memory.run.duration
    for (name, _), number in memory.builder.queue_rows.items():
        row, record = memory.run.message_queues[number], records[name]
        waits, message = [], row.messages.head
        while message >= 0:
            one = memory.run.queued[message]
            waits.append(max(0, duration - max(one.first, 0)))
            record.oldest_ps = max(record.oldest_ps, duration - one.first)
            message = one.next
        for count in ("published", "done", "failed", "rejected", "dropped", "lost"):
            setattr(record, count, getattr(record, count) + getattr(row, count))
        record.depth_mean += sum(waits) / duration
        record.depth_max = max(record.depth_max, row.max_depth)  # of one task
        record.depth_end += row.depth
        record.oldest_ps = max(record.oldest_ps, row.oldest)
    for name, record in records.items():
        station = memory.run.stations[memory.world.stations.all[name].row]
        record.depth_mean += station.busy / duration
    return records


def station_records(memory: Memory) -> ResourceTable:
    """Close the books at the present time: every station's counters."""
    run, stations, count = (
        memory.run,
        memory.world.stations.all.values(),
        len(memory.world.stations.all),
    )
    memory.call(close_books)
    rows, waits = memory.table("stations", tables.Station), _waits(memory)
    counts = {
        "servers": [one.servers for one in stations],
        "busy_ps": rows["busy"],
        "wait_sum_ps": rows["waited"],
        "waits": rows["waits"],
        "drops": rows["drops"],
        "arrived": rows["arrived"],
        "served": rows["served"],
        "dropped": rows["dropped"],
        "in_progress": rows["arrived"] - rows["served"] - rows["dropped"],
        "bytes_sent": rows["bytes"],
        "zero_waits": rows["waits"] - np.bincount(waits[:, 0], waits[:, 2], count).astype(np.int64),
    }
    return ResourceTable(
        list(memory.world.stations.all),
        [one.kind for one in stations],
        [one.node for one in stations],
        np.array([counts[name] for name in RESOURCE_COUNTERS], np.int64),
        view_rows(memory.M, run.slices_busy, 0, count * run.slices).reshape(count, -1).copy(),
        np.ones(count, np.bool_),
        waits,
        _credit(memory),
    )


def _waits(memory: Memory) -> Ints:
    """Station, bucket and how often somebody waited so long there: the histograms, of which nearly all is empty."""
    some = np.flatnonzero(memory.table("stations", tables.Station)["waited"])
    waits, histograms = [np.zeros((0, 3), np.int64)], memory.histograms.reshape(-1, BUCKET_COUNT)
    for first in range(0, len(some), AT_A_TIME):
        numbers = some[first : first + AT_A_TIME]
        counts = histograms[numbers]
        rows, buckets = np.nonzero(counts)
        waits.append(
            np.column_stack([numbers[rows], buckets, counts[rows, buckets]]).astype(np.int64)
        )
    return np.vstack(waits)


def _credit(memory: Memory) -> dict[str, tuple[int | None, int | None]]:
    """Of transmitters with burst credit, what is left of it (bytes), and when somebody had to wait for it first."""
    credit: dict[str, tuple[int | None, int | None]] = {}
    rows = memory.table("links", tables.Link)
    names = list(memory.builder.link_index)
    for place in np.flatnonzero(rows["baseline"]).tolist():
        link = memory.run.links[place]
        left, _ = refill_credit(
            link.credit, link.credit_since, memory.run.now, link.baseline, link.max_credit
        )
        out = None if link.credit_out == tables.NEVER else link.credit_out
        credit[names[place]] = max(0, left) // MILLION, out
    return credit


def _workloads(memory: Memory) -> dict[str, WorkloadRecord]:
    memory.count()
    _count_open(memory)
    rows = [memory.run.workloads[number] for number in range(len(memory.builder.workloads.rows))]
    records = memory.world.tally.records(
        [row.completed for row in rows],
        [row.goodput for row in rows],
        [(row.jitter, row.jitters) for row in rows],
    )
    scenario = memory.world.scenario
    for name in sorted(scenario.load):
        records[name].routes = {
            route: records.pop(f"{name} {route}") for route in list_workload_routes(scenario, name)
        }
    return records


def _count_open(memory: Memory) -> None:
    """Count the measured requests that are still in flight, at the end of a run."""
    requests, table = memory.run.requests, memory.table("requests", tables.Request)
    if requests.left == requests.rows:
        return
    used, free, following = np.ones(len(table), bool), requests.free, table["client"].tolist()
    for _ in range(requests.left):
        used[free] = False
        free = following[free]
    inside = table[used & (table["parent"] < 0) & (table["counted"] == 1)]
    routes = memory.table("workloads", tables.Workload)["routes"][inside["workload"]]
    of_routes = inside[routes >= 0], (routes + inside["route"])[routes >= 0]
    for rows, workload in ((inside, inside["workload"]), of_routes):
        memory.world.tally.add(request_rows(workload, rows["serial"], rows["start"], -1, -1))
