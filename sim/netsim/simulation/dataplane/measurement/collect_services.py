"""Collects what each service's tasks did: requests, latency, CPU time and CPU throttling."""

from __future__ import annotations

import numpy as np

from netsim.core.arrays import Float64Array
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.resource_table import ResourceTable
from netsim.results.records.run_record import EndpointRecord, TaskRecord
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory

_THROTTLING_COUNTERS = ("active_period_count", "throttled_period_count", "throttled_ps")
_HEALTH_CHECK_COUNTERS = ("finished_count", "timeout_count", "unhealthy_count")


def collect_endpoint_records(
    memory: DataPlaneMemory, meters: ResourceTable
) -> dict[str, EndpointRecord]:
    """Return the latency, request counts and CPU usage of each service and container, by name.

    Args:
        memory: The state of the data plane.
        meters: Each service's response times, from `collect_resource_table(meters=True)`.
    """
    servers = memory.view_table("servers", tables.ServerRow)
    quotas = memory.view_table("cpu_quotas", tables.CpuQuota)[list(_THROTTLING_COUNTERS)].tolist()
    cpu_ps = servers["cpu_ps"].tolist()
    quota_ids = servers["quota_id"].tolist()
    accepted = servers["accepted_connection_count"].tolist()
    wakeup_ps = servers["total_wakeup_cpu_ps"].tolist()
    fallbacks = servers["failed_optional_call_count"].tolist()
    counters = memory.view_table("resources", tables.ResourceCounters)
    requests = counters["wait_count"][servers["resource_counters_id"]].tolist()
    pool_utilization = _measure_max_connection_pool_utilization(memory, len(servers)).tolist()
    checks = memory.view_table("health_checks", tables.HealthCheckRow)[list(_HEALTH_CHECK_COUNTERS)]
    checks_by_task = dict(zip(memory.builder.health_check_ids, checks.tolist(), strict=True))
    records: dict[str, EndpointRecord] = {}
    for name, server in memory.topology.servers.items():
        row = memory.builder.server_ids[name]
        endpoint = server.task.endpoint
        if endpoint not in records:
            meter = meters[server.latency_meter.name]
            records[endpoint] = EndpointRecord(meter.wait_sum_ps, meter.wait_histogram, {})
        quota_id = quota_ids[row]
        throttling = (0, 0, 0) if quota_id == NULL_ROW_INDEX else quotas[quota_id]
        records[endpoint].tasks[name] = TaskRecord(
            requests[row],
            cpu_ps[row],
            server.task.spec.resources.limits.cpus,
            pool_utilization[row],
            accepted[row],
            fallbacks[row],
            wakeup_ps[row],
            *checks_by_task.get(name, (0, 0, 0)),
            *throttling,
        )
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
