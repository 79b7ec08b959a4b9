"""Live views of a running simulation's workloads, services and message queues."""

from __future__ import annotations

import math
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Int64Array
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.core.time_units import PS_PER_S
from netsim.results.records.histogram import compute_sparse_quantile
from netsim.results.records.run_record import REQUEST_OUTCOMES
from netsim.simulation.controlplane.managers.store import StoredTask
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.tables import ResourceCounters
from netsim.simulation.dataplane.tables.ids import QueueId, WorkloadId
from netsim.simulation.run import SimulationRun


class RunningTask(NamedTuple):
    """A task that the managers list as running, as `docker service ps` shows it.

    Attributes:
        name: The task's name, such as "web.3". Its replacement gets the same name.
        node: The name of its node, such as "worker-1".
    """

    name: str
    node: str


@dataclass(frozen=True, eq=False)
class LatencyHistogram:
    """The latencies of completed requests, to within 0.8%.

    Subtract an earlier histogram of the same workload to get the latencies since then.
    """

    _counts: Int64Array

    def __sub__(self, earlier: LatencyHistogram) -> LatencyHistogram:
        return LatencyHistogram(self._counts - earlier._counts)

    @property
    def count(self) -> int:
        """The number of requests in the histogram."""
        return int(self._counts.sum())

    def percentile_s(self, percent: float) -> float:
        """Return a latency percentile in seconds, such as 99 for p99, or NaN without requests.

        Raises:
            ValueError: `percent` is not between 0 and 100.
        """
        if not 0 <= percent <= 100:
            raise ValueError(f"percent must be between 0 and 100, got {percent}")
        counts = {int(bucket): int(self._counts[bucket]) for bucket in np.flatnonzero(self._counts)}
        latency_ps = compute_sparse_quantile(counts, percent / 100)
        return math.nan if latency_ps is None else latency_ps / PS_PER_S


class WorkloadView:
    """The live counters of a workload. They count the requests that start from time 0 on."""

    def __init__(self, data_plane: DataPlane, workload_id: int) -> None:
        self._memory = data_plane.memory
        self._id = workload_id

    @property
    def sent(self) -> int:
        """The number of requests that have started. Retries do not count."""
        return int(self._memory.run.workloads[WorkloadId(self._id)].started_count)

    @property
    def completed(self) -> int:
        """The number of requests that have succeeded."""
        return self._count_by_outcome()[0]

    @property
    def failed(self) -> int:
        """The number of requests that have failed after all their retries."""
        return sum(self.errors.values())

    @property
    def errors(self) -> dict[str, int]:
        """The number of failed requests by error, such as `{"timeout": 12}`."""
        counts = zip(REQUEST_OUTCOMES[1:], self._count_by_outcome()[1:], strict=True)
        return {error: count for error, count in counts if count}

    @property
    def in_flight(self) -> int:
        """The number of requests that have started and not finished."""
        return self.sent - sum(self._count_by_outcome())

    @property
    def latency(self) -> LatencyHistogram:
        """A snapshot of the latencies of the requests that have succeeded so far."""
        self._memory.flush_finished_requests()
        by_time_slice = self._memory.topology.request_stats.histogram[self._id].T
        return LatencyHistogram(by_time_slice.sum(axis=0, dtype=np.int64))

    def _count_by_outcome(self) -> list[int]:
        self._memory.flush_finished_requests()
        by_time_slice = self._memory.topology.request_stats.outcomes[self._id]
        return [int(count) for count in by_time_slice.sum(axis=0)[: len(REQUEST_OUTCOMES)]]


class ServiceView:
    """The live state of a service. Its counters include the tasks that have exited."""

    def __init__(self, run: SimulationRun, name: str) -> None:
        self._run, self._name = run, name
        self._stored_tasks: set[StoredTask] = set()
        self._running_tasks: list[RunningTask] = []  # Those tasks, in their public form.

    @property
    def replicas(self) -> int:
        """The desired number of tasks."""
        return self._run.swarm.store.services[self._name].replicas

    @property
    def running_tasks(self) -> list[RunningTask]:
        """The tasks that the managers list as running, oldest first.

        The tasks of a failed node stay in the list until the managers mark the node Down.
        """
        tasks: set[StoredTask] = self._run.swarm.store.services[self._name].running_tasks
        if tasks != self._stored_tasks:
            self._stored_tasks = set(tasks)
            nodes = self._run.swarm.underlay.names
            by_age = sorted(tasks, key=lambda task: task.id)
            self._running_tasks = [RunningTask(x.name, nodes[x.node or 0]) for x in by_age]
        return list(self._running_tasks)

    @property
    def received_requests(self) -> int:
        """The number of requests that have reached the service's tasks, including the warm-up."""
        return self._sum_worker_counters("arrival_count")

    @property
    def worker_busy_s(self) -> float:
        """The total time that the workers of all tasks have been busy since time 0, in seconds."""
        return self._sum_worker_counters("busy_ps") / PS_PER_S

    def _sum_worker_counters(self, field: str) -> int:
        plane = self._run.data_plane
        if plane is None:
            return 0
        servers = plane.topology.servers
        tasks = plane.topology.model.services.get(self._name, ())
        row_ids = [servers[task.name].worker_pool.row_id for task in tasks]
        return sum(plane.memory.view_table("resources", ResourceCounters)[field][row_ids].tolist())


class QueueView:
    """The live state of a message queue, summed over the tasks of its broker.

    `published`, `acknowledged` and `failed` count from time 0 until the scenario's `duration`.
    """

    def __init__(self, data_plane: DataPlane, name: str) -> None:
        self._plane, self._name = data_plane, name

    @property
    def depth(self) -> int:
        """The number of messages at the broker, as `LLEN` or RabbitMQ's `messages_ready` shows."""
        queues = self._plane.memory.run.message_queues
        return sum(int(queues[row].depth) for row in self._list_rows())

    @property
    def waiting(self) -> int:
        """The backlog: the messages at the broker, and those that consumers have prefetched."""
        return self._read_totals().waiting

    @property
    def in_progress(self) -> int:
        """The number of messages that are being processed, or await redelivery after a crash."""
        totals = self._read_totals()
        return totals.unfinished - totals.waiting

    @property
    def oldest_s(self) -> float:
        """The age of the oldest message at the broker in seconds, or 0 if there is none."""
        run = self._plane.memory.run
        heads = (run.message_queues[row].messages.head for row in self._list_rows())
        published_ps = (run.queue_entries[head].first for head in heads if head != NULL_ROW_INDEX)
        return (run.now_ps - min(published_ps, default=run.now_ps)) / PS_PER_S

    @property
    def published(self) -> int:
        """The number of messages that the broker has accepted."""
        return self._read_totals().published

    @property
    def acknowledged(self) -> int:
        """The number of messages that a consumer has processed successfully."""
        return self._read_totals().acknowledged

    @property
    def failed(self) -> int:
        """The number of messages that have failed in a consumer, or were dropped or lost."""
        return self._read_totals().failed

    def _list_rows(self) -> list[QueueId]:
        rows = self._plane.memory.builder.queue_ids.items()
        return [QueueId(row) for (name, _), row in rows if name == self._name]

    def _read_totals(self) -> _QueueTotals:
        totals = self._plane.accounting.read_queues()[:, self._list_rows()]
        return _QueueTotals(*totals.sum(axis=1).tolist())


class _QueueTotals(NamedTuple):
    published: int
    acknowledged: int
    failed: int
    unfinished: int
    waiting: int
