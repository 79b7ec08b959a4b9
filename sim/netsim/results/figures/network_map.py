"""The devices of the run that `network` describes, by node and link, with their totals."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import zip_longest
from statistics import fmean
from typing import NamedTuple

from netsim.core.cause import CauseCode
from netsim.core.grouping import group_by_key, sum_by_key
from netsim.core.messages import Message
from netsim.core.stats.intervals import round_for_output
from netsim.network.limits.base import Limit
from netsim.network.model.names import parse_resource_name
from netsim.results.figures.capacity import find_main_service
from netsim.results.result import ResultData
from netsim.results.schema.network import (
    HostMetrics,
    IpvsMetrics,
    LinkMetrics,
    NatMetrics,
    TunnelMetrics,
)
from netsim.results.schema.services import TASK_LIMIT_KINDS
from netsim.results.schema.setup import NodeGroupSetup

LIGHT_UTILIZATION = 0.1
_MIN_CIPHER_SHARE = 0.2
#: The calculated limits that a node can reach.
_NODE_LIMITS = ("conntrack", "snat-ports", "masqueraded-ports", "gateway-ports", "client-ports")


class Gauge(NamedTuple):
    """The utilization of one resource of a node. It is calculated if there is a `limit`.

    `kind` is `cpu`, `rx_queue`, the ID of a limit, or the kind of a task's resource.
    """

    kind: str
    utilization: float
    limit: Limit | None = None


class Backend(NamedTuple):
    """A task with its request rate, the ratio of that to its service's mean, and its CPUs."""

    task: str
    service: str
    node: str
    rps: float
    ratio: float
    is_initial: bool
    cpus: float


class Cable(NamedTuple):
    """Both directions and all parallel links of a node, hypervisor, rack or site."""

    key: str
    links: list[LinkMetrics]

    @property
    def busiest(self) -> LinkMetrics:
        """The link with the highest utilization."""
        return max(self.links, key=lambda link: round_for_output(link.utilization) or 0)

    @property
    def drops(self) -> int:
        """The drops of all links."""
        return sum(link.drops for link in self.links)

    def measure_direction(self, direction: str) -> tuple[float, float]:
        """Return the packets per second of all links in one direction, and their longest wait."""
        links = [link for link in self.links if link.direction == direction]
        return sum(x.packets_per_s or 0 for x in links), max(x.wait_s for x in links)

    def measure_link(self, number: int) -> float:
        """Return the utilization of one of its parallel links, in the busier direction."""
        return max(link.utilization for link in self.links if link.number == number)


@dataclass
class MapNode:
    """A node with its devices. `key` identifies it on the page, and `tasks` are sorted by CPU."""

    key: str
    host: HostMetrics
    hardware: NodeGroupSetup
    cable: Cable
    tunnels: list[TunnelMetrics]
    nat: NatMetrics | None
    ipvs: IpvsMetrics | None
    tasks: list[Backend]
    gauges: list[Gauge] = field(default_factory=list)

    @property
    def fullest(self) -> Gauge:
        """The resource that gives the node its color. For an almost idle node, its CPU."""
        return max(self.gauges, key=lambda gauge: max(gauge.utilization, LIGHT_UTILIZATION))

    @property
    def initial_tasks(self) -> list[str]:
        """The names of the tasks that it ran at the start."""
        return sorted(each.task for each in self.tasks if each.is_initial)

    @property
    def cpus_by_service(self) -> list[tuple[str, float]]:
        """The CPUs that the tasks of each service use on it, the most first."""
        cpus = sum_by_key((each.service, each.cpus) for each in self.tasks if each.cpus)
        return sorted(cpus.items(), key=lambda item: -item[1])

    def count_tasks(self, service: str) -> int:
        """Return the number of tasks that a service has on it."""
        return sum(each.service == service for each in self.tasks)

    def sum_cpus_of_other_tasks(self, listed: int) -> float:
        """Return the CPUs that its tasks use, without the `listed` busiest."""
        return sum(each.cpus for each in self.tasks[listed:])

    def sum_cpus_of_other_services(self, listed: int) -> float:
        """Return the CPUs that its services use, without the `listed` busiest."""
        return sum(cpus for _, cpus in self.cpus_by_service[listed:])

    @property
    def rps(self) -> float:
        """The requests per second that all its tasks serve."""
        return sum(each.rps for each in self.tasks)

    @property
    def conntrack_usage(self) -> float:
        """The used share of its fullest conntrack table."""
        return self.nat.conntrack_entries / self.nat.conntrack_max if self.nat else 0.0

    @property
    def cpus_outside_tasks(self) -> float:
        """The CPUs that the kernel and dockerd use. On a shared hypervisor, other nodes count."""
        return max(0.0, self.host.cpu * self.hardware.cores - sum(x.cpus for x in self.tasks))

    @property
    def cipher_cpus(self) -> tuple[float, float]:
        """The CPUs that its tunnels use to encrypt and to decrypt."""
        return sum(x.encrypt_cpus for x in self.tunnels), sum(x.decrypt_cpus for x in self.tunnels)

    @property
    def total_cipher_cpus(self) -> float:
        """The CPUs that its tunnels use for both."""
        return sum(self.cipher_cpus)

    @property
    def is_busy_with_ciphers(self) -> bool:
        """Whether encryption explains much of its fullest resource. A queue only decrypts."""
        _, decrypt_cpus = self.cipher_cpus
        if self.fullest.kind == "rx_queue":
            return decrypt_cpus > _MIN_CIPHER_SHARE * self.host.rx_queue
        return self.total_cipher_cpus > _MIN_CIPHER_SHARE * self.host.cpu * self.hardware.cores

    @property
    def drops(self) -> int:
        """The drops inside the node, without those of its links."""
        in_tables = self.nat.conntrack_drops + self.nat.port_drops if self.nat else 0
        return self.host.rx_drops + in_tables


class NetworkMap:
    """The parts of the picture, and the place of the result's bottleneck in it.

    Attributes:
        cables: The links, by their kind and owner.
        backends: The tasks of each service, the busiest first.
        nodes: The nodes, by name.
        zones: The nodes of each rack or site, by node group.
        crashed_nodes: The nodes that the scenario's own events crash.
        link: The bottleneck if it is a link.
        node: The node that has the bottleneck, if it is no link.
        limit: The bottleneck if it is a calculated limit.
        selected: The cable or node whose details are shown at first.
    """

    def __init__(self, result: ResultData) -> None:
        self.result = result
        links = result.network.links
        by_owner = group_by_key(((link.kind, link.owner), link) for link in links)
        self.cables = {key: Cable(f"c{n}", by_owner[key]) for n, key in enumerate(by_owner)}
        self.backends = dict(self._list_backends())
        self.nodes = {node.host.node: node for node in self._list_nodes()}
        by_zone = group_by_key((node.host.zone, node) for node in self.nodes.values())
        self.zones = {
            zone: group_by_key((node.host.group, node) for node in nodes)
            for zone, nodes in by_zone.items()
        }
        crashes = (each for each in result.failovers if each.kind == "crash")
        self.crashed_nodes = {node for each in crashes for node in each.nodes}
        self.link = next((each for each in links if each.link == result.bottleneck.resource), None)
        self.node: MapNode | None = None
        self.limit: Limit | None = None
        self._add_calculated_limits()
        self._add_bottleneck()
        cable = self.cables[self.link.kind, self.link.owner] if self.link else None
        fullest = max(self.nodes.values(), key=lambda node: node.fullest.utilization, default=None)
        self.selected = cable or self.node or fullest

    def _list_backends(self) -> Iterator[tuple[str, list[Backend]]]:
        for service, each in self.result.network.backends.items():
            mean_rps = fmean(each.rps) or 1.0
            count = self.result.services[service].replicas if service in self.result.services else 1
            rows = zip_longest(each.tasks, each.nodes, each.rps, each.cpus, fillvalue=0.0)
            tasks = (
                Backend(str(task), service, str(node), rps, rps / mean_rps, number < count, cpus)
                for number, (task, node, rps, cpus) in enumerate(rows)
            )
            yield service, sorted(tasks, key=lambda task: -task.rps)

    def _list_nodes(self) -> Iterator[MapNode]:
        network = self.result.network
        groups = {group.group: group for group in self.result.setup.nodes}
        tunnels = group_by_key((each.node, each) for each in network.tunnels)
        tasks = group_by_key((x.node, x) for each in self.backends.values() for x in each)
        nat = {x.node: x for x in network.nat}
        ipvs = {x.node: x for x in network.ipvs}
        for number, host in enumerate(network.hosts):
            name = host.node
            node = MapNode(
                f"n{number}",
                host,
                groups[host.group],
                self.cables["node", name],
                sorted(tunnels.get(name, []), key=lambda each: -each.tx_bps - each.rx_bps),
                nat.get(name),
                ipvs.get(name),
                sorted(tasks.get(name, []), key=lambda each: (-each.cpus, -each.rps)),
                [Gauge("cpu", host.cpu), Gauge("rx_queue", host.rx_queue)],
            )
            if node.nat:
                node.gauges.append(Gauge("conntrack", node.conntrack_usage))
            yield node

    def _find_nodes(self, where: str) -> list[MapNode]:
        """Return a node or the nodes of a service. For `SOURCE -> TARGET`, those of the source."""
        name = where.partition(" -> ")[0]
        names = [name, *(task.node for task in self.backends.get(name, []))]
        return [self.nodes[each] for each in dict.fromkeys(names) if each in self.nodes]

    def _add_calculated_limits(self) -> None:
        for limit in self.result.limits:
            if limit.max and limit.id in _NODE_LIMITS:
                gauge = Gauge(limit.id, min(1, limit.usage), limit)
                for node in self._find_nodes(limit.where):
                    node.gauges.append(gauge)

    def _add_bottleneck(self) -> None:
        result = self.result
        name = result.bottleneck.resource or ""
        busy = result.network.bottleneck_utilization
        if busy is None:
            where = parse_resource_name(name).place
            limits = (each for each in result.limits if each.where == where and each.max)
            factor = 1 + (result.bottleneck.headroom.value or 0)
            self.limit = min(limits, key=lambda each: abs(each.usage * factor - 1), default=None)
            self.node = next(iter(self._find_nodes(where)), None)
            return
        if self.link:
            return
        if resource := result.all_resources.get(name):
            self.node = self.nodes.get(resource.node)
            if self.node and resource.kind in (*TASK_LIMIT_KINDS, "pool"):
                self.node.gauges.append(Gauge(resource.kind, busy))

    @property
    def is_node_cpu_busiest(self) -> bool:
        """Whether the result's busiest resource is the total of a node's CPUs."""
        if self.node is None:
            return False
        return self.result.bottleneck.resource == f"{self.node.host.node}/cpu"

    @property
    def inbound_bps(self) -> float:
        """The traffic from outside the swarm."""
        return sum(x.rate_bps for x in self.result.network.zone_traffic if x.source is None)

    @property
    def task_count(self) -> int:
        """The tasks on all nodes."""
        return sum(each.tasks for each in self.result.node_metrics.values())

    def measure_calls_to(self, callee: str) -> tuple[float, float] | None:
        """Return the rate of all calls to a service and their highest error rate, if it has any."""
        calls = [each for each in self.result.calls if each.callee == callee]
        if not calls:
            return None
        return sum(each.rps for each in calls), max(each.error_rate for each in calls)

    def measure_gateway_ports(self) -> tuple[float, bool]:
        """Return the usage of the NAT gateway's ports, and whether the runs have used them up."""
        if any(each.code == CauseCode.GATEWAY_PORTS for each in self.result.summary.causes):
            return 1.0, True
        usages = (each.usage for each in self.result.limits if each.id == "gateway-ports")
        return min(1.0, max(usages, default=0.0)), False

    def measure_group(self, group: str) -> tuple[float, float] | None:
        """Return the mean CPU utilization and tasks of a group's nodes, if it has several."""
        by_name = {name: each for name, each in self.nodes.items() if each.host.group == group}
        nodes = by_name.values()
        if len(nodes) < 2:
            return None
        metrics = map(self.result.node_metrics.get, by_name)
        up_count = sum(each.up_share if each else 1.0 for each in metrics)
        cpu = sum(each.host.cpu for each in nodes) / up_count if up_count else 0.0
        return min(1.0, cpu), fmean(len(each.tasks) for each in nodes)

    def find_hottest_node(self) -> MapNode:
        """Return the node with the highest CPU utilization in the run that is shown."""
        return max(self.nodes.values(), key=lambda node: node.host.cpu)

    def find_cause_of_node_load(self) -> Message | None:
        """Return the result's first slowdown that concerns the node with the bottleneck."""
        if self.node is None:
            return None
        host = self.node.host
        service = find_main_service(self.result)
        for slowdown in self.result.summary.slowdowns:
            is_here = slowdown.where == host.group and slowdown.zone in (None, host.zone)
            if is_here or slowdown.where == service:
                return slowdown
        return None

    def rank_balanced_services(self) -> list[list[Backend]]:
        """Return the tasks of each service that has several and has load, the least even first.

        The busiest task's excess is measured in standard deviations of a Poisson count, so that
        services with few requests do not lead by chance.
        """
        services = (tasks for tasks in self.backends.values() if len(tasks) > 1 and tasks[0].rps)
        return sorted(services, key=lambda x: (1 - x[0].ratio) * (x[0].rps / x[0].ratio) ** 0.5)
