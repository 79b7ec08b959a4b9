"""Measures a part of a run as if it were a run of its own.

The counters of the data plane only grow, so those of a part are the difference of two readings.
Requests count by their start, in an aggregator of their own.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from netsim.results.records.accounts import Account
from netsim.results.records.columns import OutageColumn
from netsim.results.records.resource_table import RESOURCE_COUNTERS, ResourceTable
from netsim.results.records.run_record import (
    OUTAGE_CONTINUES,
    RECONNECT_BUCKET_PS,
    EndpointRecord,
    QueueRecord,
    RunRecord,
    SessionRecord,
)
from netsim.simulation.dataplane.control.session_control import collect_session_records
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.measurement.accounting import Accounting
from netsim.simulation.dataplane.measurement.collect import (
    build_workload_records,
    collect_queue_records,
    collect_resource_table,
    read_workload_totals,
)
from netsim.simulation.dataplane.measurement.collect_services import (
    TaskReading,
    build_endpoint_records,
    read_tasks,
)
from netsim.simulation.dataplane.tables.request_stats import RequestAggregator

#: The counters of a resource that add up over time.
_SUMMED_ROWS = [
    RESOURCE_COUNTERS.index(name)
    for name in ("busy_ps", "wait_sum_ps", "waits", "drops", "bytes_sent", "zero_waits")
]
_QUEUE_COUNTERS = ("published", "done", "failed", "rejected", "dropped", "lost")


class Window:
    """The part of a run that starts now. Opening one closes the one before.

    Its record has no histograms of waiting times, and no time series of resources.

    Attributes:
        since_ps: Its start.
        until_ps: Its end.
    """

    def __init__(self, memory: DataPlaneMemory, accounting: Accounting, length_ps: int) -> None:
        self._memory = memory
        self._accounting = accounting
        self.since_ps = int(memory.run.now_ps)
        self.until_ps = self.since_ps + length_ps
        whole = memory.topology.request_stats
        deadlines_ps = dict(zip(whole.names, whole.deadlines_ps.tolist(), strict=True))
        self._requests = RequestAggregator(whole.names, length_ps, deadlines_ps)
        whole.window = self.since_ps, self._requests
        accounting.read_period(self.since_ps, self.until_ps)
        self._totals = read_workload_totals(memory)
        self._resources = collect_resource_table(memory, with_waits=False)
        self._meters = collect_resource_table(memory, meters=True, with_waits=False)
        self._task_counts, utilization = read_tasks(memory)
        self._pool_busy_ps = utilization * memory.run.duration_ps
        self._queues = collect_queue_records(memory)
        self._events = memory.run.handled_resource_event_count

    def collect(self) -> RunRecord:
        """Return its record, at or after its end. Requests count once they have been aggregated."""
        memory = self._memory
        memory.flush_finished_requests()
        length_ps = self.until_ps - self.since_ps
        totals = read_workload_totals(memory) - self._totals
        accounts = self._accounting.collect_accounts(self.since_ps)
        sessions = collect_session_records(memory)
        return RunRecord(
            seed=memory.topology.seed,
            replication=memory.topology.replication,
            duration_ps=length_ps,
            complete=True,
            simulated_ps=length_ps,
            events=memory.run.handled_resource_event_count - self._events,
            slice_ps=self._requests.slice_ps,
            workloads=build_workload_records(memory, self._requests, totals, {}),
            resources=_subtract_resources(
                collect_resource_table(memory, with_waits=False), self._resources
            ),
            endpoints=self._collect_endpoints(),
            queues=self._collect_queues(),
            accounts={place: _shift_account(x, self.since_ps) for place, x in accounts.items()},
            sessions={name: _crop_sessions(x, self.since_ps) for name, x in sessions.items()},
            conntrack_peak=memory.topology.flow_tables.get_conntrack_peaks(),
        )

    def _collect_endpoints(self) -> dict[str, EndpointRecord]:
        memory = self._memory
        meters = collect_resource_table(memory, meters=True, with_waits=False)
        counts, utilization = read_tasks(memory)
        pool_busy_ps = utilization * memory.run.duration_ps
        known = len(self._task_counts)  # New tasks come last.
        counts[:known] -= self._task_counts
        pool_busy_ps[:known] -= self._pool_busy_ps
        reading = TaskReading(counts, pool_busy_ps / (self.until_ps - self.since_ps))
        endpoints = build_endpoint_records(
            memory, _subtract_resources(meters, self._meters), reading
        )
        return {name: replace(each, latency_histogram={}) for name, each in endpoints.items()}

    def _collect_queues(self) -> dict[str, QueueRecord]:
        queues = {}
        for name, new in collect_queue_records(self._memory).items():
            old = self._queues[name]
            counts = {key: getattr(new, key) - getattr(old, key) for key in _QUEUE_COUNTERS}
            depth = self._accounting.depth_by_queue[name]
            queues[name] = QueueRecord(**counts, depth_at_end_of_run=depth)
        return queues


def _subtract_resources(new: ResourceTable, old: ResourceTable) -> ResourceTable:
    """Return the counters since an earlier reading. New resources come last."""
    counts = new.counts.copy()
    counts[_SUMMED_ROWS, : len(old)] -= old.counts[_SUMMED_ROWS]
    return replace(new, counts=counts)


def _shift_account(account: Account, since_ps: int) -> Account:
    return account._replace(times_ps=account.times_ps - since_ps)


def _crop_sessions(sessions: SessionRecord, since_ps: int) -> SessionRecord:
    outages_ps = sessions.outages_ps[sessions.outages_ps[:, OutageColumn.SERVED_AGAIN] > since_ps]
    first_bucket = since_ps // RECONNECT_BUCKET_PS
    attempts = sessions.attempts_by_bucket.items()
    return replace(
        sessions,
        outages_ps=np.where(outages_ps < OUTAGE_CONTINUES, outages_ps - since_ps, outages_ps),
        attempts_by_bucket={at - first_bucket: n for at, n in attempts if at >= first_bucket},
    )
