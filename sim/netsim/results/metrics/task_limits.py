"""Presents the CPU limits and connection pools of tasks as resources with a utilization."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from netsim.results.records.resource_table import RESOURCE_COUNTERS, ResourceTable
from netsim.results.records.run_record import RunRecord


def add_cpu_limit_and_pool_resources(record: RunRecord) -> ResourceTable:
    """Return a run's resource table with rows added for CPU limits and connection pools.

    The rows are named `TASK/cpu_limit` and `TASK/pool`, which is the task's busiest pool. Tasks
    that served no request are left out, because their limits do not limit the load.
    """
    table = ResourceTable.from_records(record.resources)
    rows = list(_iter_limit_rows(record, table))
    if not rows:
        return table
    names, kinds, nodes, utilizations = zip(*rows, strict=True)
    counts = np.zeros((len(RESOURCE_COUNTERS), len(rows)), np.int64)
    counts[RESOURCE_COUNTERS.index("servers")] = 1
    counts[RESOURCE_COUNTERS.index("busy_ps")] = np.multiply(utilizations, record.duration_ps)
    return replace(
        table,
        names=[*table.names, *names],
        kinds=[*table.kinds, *kinds],
        nodes=[*table.nodes, *nodes],
        counts=np.hstack([table.counts, counts]),
        busy_by_slice_ps=np.pad(table.busy_by_slice_ps, ((0, len(rows)), (0, 0))),
        has_busy_time_series=np.pad(table.has_busy_time_series, (0, len(rows))),
    )


def _iter_limit_rows(
    record: RunRecord, table: ResourceTable
) -> Iterator[tuple[str, str, str, float]]:
    """Yield the name, kind, node and utilization of each CPU limit and pool that was used."""
    for endpoint in record.endpoints.values():
        for name, task in endpoint.tasks.items():
            index = table.index_by_name.get(f"{name}/workers")
            if not task.requests or index is None:
                continue
            node = table.nodes[index]
            if task.cpu_limit and task.cpu_ps:
                utilization = task.cpu_ps / task.cpu_limit / record.duration_ps
                yield f"{name}/cpu_limit", "cpu_limit", node, min(1.0, utilization)
            if task.pool_utilization:
                yield f"{name}/pool", "pool", node, min(1.0, task.pool_utilization)
