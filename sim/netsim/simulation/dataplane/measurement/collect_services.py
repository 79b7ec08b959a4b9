"""Collects what each service's tasks did: requests, latency, CPU time and CPU throttling."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Float64Array, Int64Array
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.resource_table import ResourceTable
from netsim.results.records.run_record import EndpointRecord, TaskRecord
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory

_THROTTLING_COUNTERS = ("active_period_count", "throttled_period_count", "throttled_ps")
_HEALTH_CHECK_COUNTERS = ("finished_count", "timeout_count", "unhealthy_count")


class TaskReading(NamedTuple):
    """The values of `TaskRecord` for each server, by its ID.

    Attributes:
        counts: A row for each server, with the fields that add up over time in their order.
        pool_utilization: The field of that name.
    """

    counts: Int64Array
    pool_utilization: Float64Array


def read_tasks(memory: DataPlaneMemory) -> TaskReading:
    """Return what the tasks have done in the measured period so far."""
    servers = memory.view_table("servers", tables.ServerRow)
    resources = memory.view_table("resources", tables.ResourceCounters)
    checks = memory.view_table("health_checks", tables.HealthCheckRow)
    quotas = memory.view_table("cpu_quotas", tables.CpuQuota)
    checked_ids = [memory.builder.server_ids[name] for name in memory.builder.health_check_ids]
    check_counts = np.zeros((len(_HEALTH_CHECK_COUNTERS), len(servers)), np.int64)
    check_counts[:, checked_ids] = [checks[name] for name in _HEALTH_CHECK_COUNTERS]
    has_quota = servers["quota_id"] != NULL_ROW_INDEX
    quota_ids = servers["quota_id"][has_quota]
    throttling = np.zeros((len(_THROTTLING_COUNTERS), len(servers)), np.int64)
    throttling[:, has_quota] = [quotas[name][quota_ids] for name in _THROTTLING_COUNTERS]
    columns = [
        resources["wait_count"][servers["resource_counters_id"]],
        servers["cpu_ps"],
        servers["accepted_connection_count"],
        servers["failed_optional_call_count"],
        servers["total_wakeup_cpu_ps"],
        *check_counts,
        *throttling,
    ]
    utilization = _measure_max_connection_pool_utilization(memory, len(servers))
    return TaskReading(np.array(columns, np.int64).T, utilization)


def build_endpoint_records(
    memory: DataPlaneMemory, meters: ResourceTable, reading: TaskReading
) -> dict[str, EndpointRecord]:
    """Return the latency, request counts and CPU usage of each service and container, by name.

    Args:
        memory: The state of the data plane.
        meters: Each service's response times, from `collect_resource_table(meters=True)`.
        reading: The counters of the tasks.
    """
    counts = reading.counts.tolist()
    pool_utilization = reading.pool_utilization.tolist()
    server_ids = memory.builder.server_ids
    records: dict[str, EndpointRecord] = {}
    for name, server in memory.topology.servers.items():
        row = server_ids[name]
        endpoint = server.task.endpoint
        if endpoint not in records:
            meter = meters[server.latency_meter.name]
            records[endpoint] = EndpointRecord(meter.wait_sum_ps, meter.wait_histogram, {})
        requests, cpu_ps, *others = counts[row]
        cpu_limit = server.task.spec.resources.limits.cpus
        task = TaskRecord(requests, cpu_ps, cpu_limit, pool_utilization[row], *others)
        records[endpoint].tasks[name] = task
    return records


def _measure_max_connection_pool_utilization(
    memory: DataPlaneMemory, server_count: int
) -> Float64Array:
    """Return the utilization of the busiest connection pool of each server, by server ID."""
    clients = memory.view_table("clients", tables.ClientRow)
    used = np.flatnonzero(clients["pool"]["pooled_connections_busy_ps"])
    # A broker's deliveries track the workers of its consumers, and are no load on the broker.
    deliveries = [row for each, row in memory.builder.client_ids.items() if each.delivered_queue]
    used = used[~np.isin(used, deliveries)]
    capacity_ps = clients["pool"]["max_connections"][used] * float(memory.run.duration_ps)
    busiest = np.zeros(server_count)
    np.maximum.at(
        busiest,
        clients["server_id"][used],
        clients["pool"]["pooled_connections_busy_ps"][used] / capacity_ps,
    )
    return busiest
