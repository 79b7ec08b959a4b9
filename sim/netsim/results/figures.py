"""The figures that several reports show, and that follow from the fields of a result.

They are means over the runs. "Busiest" is the mean of each run's busiest, which can be another
task or node in each run, so it is at least the mean of every single one.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Mapping
from typing import NamedTuple

from netsim.network.model.names import parse_resource_name, parse_task_name
from netsim.results.result import ResultData
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.resources import NodeMetrics, ResourceMetrics
from netsim.results.schema.services import TASK_LIMIT_KINDS
from netsim.results.schema.setup import NodeGroupSetup, ServiceSetup
from netsim.results.schema.summary import Summary
from netsim.results.schema.workloads import WorkloadMetrics
from netsim.scenario.schema.work import UNLIMITED_WORKERS

#: The load counts as varying if one part of the run has this many times the requests of another.
_MIN_RATIO_FOR_VARYING_LOAD = 1.5
_LOAD_VARIATION_PERIOD_COUNT = 5


class RequestRates(NamedTuple):
    """The requests that a workload started in a second, and how they ended."""

    sent: float
    succeeded: float
    failed: float
    unfinished: float


class ServiceRow(NamedTuple):
    """A row of the report's service table: a service's settings, nodes and worker utilization.

    `nodes` names the nodes that run the service's tasks. `workers` holds the metrics of the worker
    pool of its busiest task, and is None if the number of concurrent requests is unlimited. If the
    scenario has no load, `nodes` is empty and `workers` is None.

    `busiest` has the kind and the utilization of the tightest limit of any of its tasks, and
    `node_cpu` the utilization of the busiest of its nodes.
    """

    setup: ServiceSetup
    nodes: set[str]
    workers: ResourceMetrics | None
    busiest: tuple[str, float] | None = None
    node_cpu: float | None = None
    is_bottleneck: bool = False


class ServiceCpuRow(NamedTuple):
    """The CPUs that all tasks of a service use, reserve and may use, and their throttling."""

    service: str
    replicas: int
    used: float
    reserved: float
    limit: float | None
    throttled: float

    @property
    def unused(self) -> float:
        """The CPUs that it reserves without using them."""
        return max(0.0, self.reserved - self.used)


class NodeUtilizationRow(NamedTuple):
    """A node with its hardware, its metrics and the number of tasks of each service."""

    name: str
    group: NodeGroupSetup
    metrics: NodeMetrics
    tasks: Counter[str]


def measure_request_rates(result: ResultData, workload: WorkloadMetrics) -> RequestRates:
    """Return the rates of a workload or route. `throughput_per_s` counts by the end instead."""
    measured_s = result.manifest.runs * result.setup.duration_s
    unfinished = workload.sent - workload.completed - workload.failed
    counts = (workload.sent, workload.completed, workload.failed, unfinished)
    return RequestRates(*(count / measured_s for count in counts))


def measure_lasting_share(row: FailureImpact, workloads: Mapping[str, WorkloadMetrics]) -> float:
    """Return the share of all requests that keep failing after an event, or 0 if none is known."""
    sent = {name: each.sent for name, each in workloads.items()}
    failing = (harm for harm in row.harms if harm.place.kind == "workload")
    failed = sum(harm.final_error_rate * sent.get(harm.place.name, 0) for harm in failing)
    if not (failed and (row.is_ongoing or row.result == Outcome.UNFINISHED)):
        return 0.0
    return failed / sum(sent.values())


def list_bottleneck_names(summary: Summary) -> set[object]:
    """Return the services and node groups that the cause of the max load mentions."""
    parts = summary.capacity.bottlenecks if summary.capacity else ()
    return {name for each in parts for name in (each.cause.where, each.service) if name}


def build_service_table_rows(result: ResultData) -> dict[str, ServiceRow]:
    """Build the rows of the report's service table, by name: bottlenecks, then the busiest."""
    pools = _group_worker_pools_by_service(result)
    rows = {}
    limits = _find_tightest_task_limits(result)
    bottlenecks = list_bottleneck_names(result.summary)
    for service in result.setup.services:
        node_by_pool = pools[service.name]
        is_limited = node_by_pool and service.workers < UNLIMITED_WORKERS
        busiest = result.all_resources[next(iter(node_by_pool))] if is_limited else None
        nodes = set(node_by_pool.values())
        cpus = [result.node_metrics[n].cpu.value or 0.0 for n in nodes if n in result.node_metrics]
        # The busiest node can be another one in each run, which the means of the nodes hide.
        measured = result.services.get(service.name)
        if measured and measured.busiest_node_cpu:
            cpus.append(measured.busiest_node_cpu)
        rows[service.name] = ServiceRow(
            service,
            nodes,
            busiest,
            limits.get(service.name),
            max(cpus, default=None),
            service.name in bottlenecks,
        )

    def rank(name: str) -> tuple[bool, float, float]:
        row = rows[name]
        measured = result.services.get(name)
        cpus = (measured.cpu.value or 0.0) / max(1, measured.replicas) if measured else 0.0
        return row.is_bottleneck, round(row.busiest[1], 2) if row.busiest else 0.0, cpus

    return {name: rows[name] for name in sorted(rows, key=rank, reverse=True)}


def build_service_cpu_rows(result: ResultData) -> list[ServiceCpuRow]:
    """Return the services that use or reserve CPUs, the largest unused reservation first."""
    rows = (
        ServiceCpuRow(
            name,
            x.replicas,
            x.cpu.value or 0.0,
            x.cpu_reserved,
            x.cpu_limit,
            x.throttled.value or 0,
        )
        for name, x in result.services.items()
        if x.cpu.value or x.cpu_reserved
    )
    return sorted(rows, key=lambda row: (row.unused, row.used), reverse=True)


def _find_tightest_task_limits(result: ResultData) -> dict[str, tuple[str, float]]:
    """Return the kind and the utilization of each service's most utilized per-task limit."""
    unlimited = {each.name for each in result.setup.services if each.workers >= UNLIMITED_WORKERS}
    limits: dict[str, tuple[str, float]] = {}
    for name, kind, busy in result.all_resources.iter_rows("resource", "kind", "utilization"):
        service = parse_task_name(parse_resource_name(name).place).endpoint
        if kind in TASK_LIMIT_KINDS and not (kind == "workers" and service in unlimited):
            limits.setdefault(service, (kind, busy or 0.0))
    # Earlier releases saved only the mean of each task, which is too low if they take turns.
    for name, metrics in result.services.items():
        if metrics.busiest_task:
            limits[name] = max(metrics.busiest_task.items(), key=lambda item: item[1])
    return limits


def build_node_table_rows(result: ResultData) -> list[NodeUtilizationRow]:
    """Build the rows of the report's node table, sorted by descending CPU utilization."""
    tasks_by_node: dict[str, Counter[str]] = defaultdict(Counter)
    for service, node_by_pool in _group_worker_pools_by_service(result).items():
        for node in node_by_pool.values():
            tasks_by_node[node][service] += 1
    # A result lists the nodes group by group.
    groups = (group for group in result.setup.nodes for _ in range(group.count))
    rows = [
        NodeUtilizationRow(name, group, metrics, tasks_by_node[name])
        for (name, metrics), group in zip(result.node_metrics.items(), groups, strict=False)
    ]
    return sorted(rows, key=lambda row: -round(row.metrics.cpu.value or 0.0, 3))


def _group_worker_pools_by_service(result: ResultData) -> dict[str, dict[str, str]]:
    """Group the worker pools of all tasks by the service or container that they belong to.

    Each group maps a pool's resource name to the node that it is on. The busiest pool comes first.
    """
    services = {service.name for service in result.setup.services}
    pools: dict[str, dict[str, str]] = defaultdict(dict)
    for name, kind, node in result.all_resources.iter_rows("resource", "kind", "node"):
        if kind == "workers":
            task = parse_resource_name(name).place
            service = parse_task_name(task).endpoint
            pools[service if service in services else task][name] = node
    return pools


def has_changes_over_time(result: ResultData) -> bool:
    """Return whether a run varies enough over time for time series charts to be useful.

    Examples are runs with faults, errors, an overload or a changing request rate.
    """
    if all(workload.speed_bps for workload in result.workload_metrics.values()):
        return False  # Request rates say nothing about bulk transfers.
    is_overloaded = result.summary.load_status == "overloaded"
    has_errors = any(workload.failed for workload in result.workload_metrics.values())
    if result.failovers or result.has_jobs_or_autoscaling or is_overloaded or has_errors:
        return True
    started_by_part = [0.0] * _LOAD_VARIATION_PERIOD_COUNT
    for row in result.series:
        part = int(_LOAD_VARIATION_PERIOD_COUNT * row.t_s / result.setup.duration_s)
        started_by_part[min(part, _LOAD_VARIATION_PERIOD_COUNT - 1)] += row.started_per_s
    return max(started_by_part) > _MIN_RATIO_FOR_VARYING_LOAD * min(started_by_part)
