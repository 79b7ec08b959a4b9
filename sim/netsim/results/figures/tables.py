"""The rows of the tables of services and nodes."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from typing import NamedTuple

from netsim.network.model.names import parse_resource_name, parse_task_name
from netsim.results.figures.capacity import list_bottleneck_names
from netsim.results.result import ResultData
from netsim.results.schema.resources import NodeMetrics, ResourceMetrics
from netsim.results.schema.services import TASK_LIMIT_KINDS
from netsim.results.schema.setup import NodeGroupSetup, ServiceSetup
from netsim.scenario.schema.work import UNLIMITED_WORKERS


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

    def get_share_used(self, cpus: float | None) -> float | None:
        """Return the share that it uses of its reservation or limit, if it has that."""
        return self.used / cpus if cpus else None


class NodeUtilizationRow(NamedTuple):
    """A node with its hardware, its metrics and the number of tasks of each service."""

    name: str
    group: NodeGroupSetup
    metrics: NodeMetrics
    tasks: Counter[str]

    @property
    def tx_bps(self) -> float:
        """The traffic that it sends."""
        return (self.metrics.nic_tx.value or 0.0) * self.group.nic_bps

    @property
    def rx_bps(self) -> float:
        """The traffic that it receives."""
        return (self.metrics.nic_rx.value or 0.0) * self.group.nic_bps

    @property
    def unlisted_tasks(self) -> int:
        """The tasks that `tasks` lacks, because the result does not list their resources."""
        return max(0, self.metrics.tasks - self.tasks.total())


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


def sum_reserved_cpus(rows: Sequence[ServiceCpuRow]) -> tuple[float, float]:
    """Return the CPUs that the services with a reservation use, and those that they reserve."""
    reserving = [row for row in rows if row.reserved]
    return sum(row.used for row in reserving), sum(row.reserved for row in reserving)


def count_cpus(result: ResultData) -> int:
    """Return the CPUs of all nodes."""
    return sum(group.count * group.cores for group in result.setup.nodes)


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
