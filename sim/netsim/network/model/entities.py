"""What a scenario means: nodes, tasks, networks with their addresses, published ports."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from functools import wraps
from typing import Any, TypeVar

from netsim.network.drivers.base import Driver
from netsim.network.drivers.ipam import AddressPool
from netsim.network.drivers.registry import DEFAULT_BRIDGE, GWBRIDGE, INGRESS, driver_of
from netsim.network.linux.host_profile import HostProfile
from netsim.scenario.schema.networks import NetworkSpec
from netsim.scenario.schema.nodes import FabricSpec, NicSpec, OutsideSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import ContainerSpec, ServiceSpec

__all__ = [
    "DEFAULT_BRIDGE",
    "GWBRIDGE",
    "INGRESS",
    "OUTSIDE",
    "Model",
    "NetworkPlan",
    "SwarmNode",
    "PublishedPort",
    "Task",
]

OUTSIDE = "outside"
CachedValue = TypeVar("CachedValue")


def parallel_link_names(station: str, count: int) -> tuple[str, ...]:
    """The names of so many transmitters side by side; of one, its own."""
    return (station,) if count == 1 else tuple(f"{station}{k}" for k in range(1, count + 1))


def nic_tx_resource(machine: str, nic: NicSpec) -> str:
    """Name of a card's transmit queue."""
    return f"{machine}/{nic.name}.tx"


@dataclass(frozen=True, slots=True)
class SwarmNode:
    """One machine of the swarm. ``index`` counts over all nodes, ``group_index`` within the group, both from 0.

    ``machine`` is whose cores it runs on, ``machine_cores`` of them: its own, or those of a hypervisor that it shares.
    ``uplink``: the card of that hypervisor, behind a virtual switch; None: the node's own port stands for it. ``smt``: the
    speed of each of two hardware threads on one core, where its cores are such threads. ``fabric_mtu``: bytes that the
    switches carry; None: any. ``memory``: bytes; None: it never runs out. ``hostname``: what node.hostname asks for.
    """

    name: str
    index: int
    group: str
    group_index: int
    role: str
    cores: int
    profile: HostProfile
    nic: NicSpec
    rx_queues: int
    labels: Mapping[str, str]
    machine: str
    machine_cores: int
    hypervisor_nic: NicSpec | None = None
    smt_speed: float | None = None
    fabric_mtu_bytes: int | None = None
    memory_bytes: int | None = None
    hostname: str = ""
    engine_labels: Mapping[str, str] = field(default_factory=dict)

    @property
    def is_guest(self) -> bool:
        """Whether it runs on a hypervisor, beside other nodes."""
        return self.machine != self.name

    @property
    def uses_rps(self) -> bool:
        """Whether the cores of its receive queues hand skbs on to all cores; with rfs the card has brought them to the right one."""
        return "rps" in self.nic.offloads and "rfs" not in self.nic.offloads and self.cores > 1

    @property
    def tx_resource(self) -> str:
        """Name of the card's transmit queue, like ``worker-1/eth0.tx``; of a bond, without the cable's number."""
        return nic_tx_resource(self.name, self.nic)

    @property
    def effective_mtu_bytes(self) -> int:
        """The largest IP packet that gets to it: its card's MTU, or the fabric's if that is less."""
        return (
            self.nic.mtu
            if self.fabric_mtu_bytes is None
            else min(self.nic.mtu, self.fabric_mtu_bytes)
        )

    @property
    def link_count(self) -> int:
        """Cables of its card (count)."""
        return 1 if self.nic.bond is None else self.nic.bond.links

    @property
    def tx_resources(self) -> tuple[str, ...]:
        """The transmit queues of all its cables."""
        return parallel_link_names(self.tx_resource, self.link_count)

    @property
    def switch_resources(self) -> tuple[str, ...]:
        """The switch ports towards all its cables."""
        return parallel_link_names(self.switch_resource, self.link_count)

    @property
    def cpu_resource(self) -> str:
        """Name of the cores it runs on taken together, like ``worker-1/cpu``; with other nodes' on a hypervisor."""
        return f"{self.machine}/cpu"

    @property
    def switch_resource(self) -> str:
        """Name of the switch port towards this node, like ``switch/worker-1``; of a bond, without the cable's number."""
        return f"switch/{self.name}" if self.nic.bond is None else f"switch/{self.name}/"


@dataclass(slots=True)
class Task:
    """A task of a service, or a standalone container (``service`` None, ``slot`` 0).

    ``networks``: what it attaches to and can be named on. ``addresses``: IPv4 address by network; besides
    those networks it may have one on ``ingress`` and one on ``docker_gwbridge``.
    ``egress``: the bridge by which it reaches the outside, None if there is no way.
    """

    name: str
    service: str | None
    slot: int
    node: SwarmNode
    spec: ServiceSpec | ContainerSpec
    networks: tuple[str, ...]
    gateway_network: str | None = None
    addresses: dict[str, str] = field(default_factory=dict)

    @property
    def endpoint(self) -> str:
        """The service, or the container's own name: what calls and loads are written for."""
        return self.service or self.name


def count_endpoints(tasks: Iterable[Task]) -> dict[str, Counter[str]]:
    """How many of some tasks have an address on each network, by node; networks and nodes in the order in which tasks name them."""
    alike = Counter((task.node.name, *task.addresses) for task in tasks)
    counts: dict[str, Counter[str]] = defaultdict(Counter)
    for (node, *networks), count in alike.items():
        for name in networks:
            counts[name][node] = counts[name].get(node, 0) + count
    return dict(counts)


@dataclass(slots=True)
class NetworkPlan:
    """A network and its addresses.

    ``spec``: what the scenario says of it, or what Docker makes it with. ``subnet`` and ``gateway``: empty
    where endpoints have no addresses (host, none). ``vips``: service -> virtual address. ``balancers``: node ->
    address of the load-balancer sandbox. ``driver``: says what can be reached and how. ``wanted``: how many addresses are asked for, by
    node there, otherwise under the empty name. ``pools``: what is left to give out, by node there, otherwise under the
    empty name.
    """

    name: str
    spec: NetworkSpec
    subnet: str
    gateway: str = ""
    vips: dict[str, str] = field(default_factory=dict)
    load_balancer_ips: dict[str, str] = field(default_factory=dict)
    requested_counts: dict[str, int] = field(default_factory=dict)
    pools: dict[str, AddressPool] = field(default_factory=dict)
    driver: Driver = field(init=False)

    def __post_init__(self) -> None:
        self.driver = driver_of(self.name, self.spec)


@dataclass(frozen=True, slots=True)
class PublishedPort:
    """A published port: ``mode`` ingress (every node answers) or host (the nodes with a task answer)."""

    published: int
    target: int
    protocol: str
    mode: str
    endpoint: str


@dataclass(slots=True)
class Model:
    """The scenario with everything decided that is decided before the clock starts.

    ``tasks``: by name, tasks of services and standalone containers; ``services``: tasks by service, in slot
    order; ``containers``: the standalone ones; ``addresses``: networks by name; ``ports``: all published;
    ``mesh``: the network of the routing mesh. ``starved``: tasks that get no address and so never run; they are
    in none of the other tables. ``derived``: see `cached_per_model`.
    """

    scenario: Scenario
    fabric: FabricSpec
    outside: OutsideSpec
    nodes: dict[str, SwarmNode]
    tasks: dict[str, Task]
    services: dict[str, list[Task]]
    containers: dict[str, Task]
    networks: dict[str, NetworkPlan]
    ports: tuple[PublishedPort, ...]
    ingress_network: str = INGRESS
    tasks_without_address: tuple[str, ...] = ()
    cache: dict[str, Any] = field(default_factory=dict, init=False, repr=False, compare=False)

    @property
    def endpoint_counts(self) -> dict[str, Counter[str]]:
        """`count_endpoints` of the tasks that the scenario places."""
        return _count_initial_endpoints(self)

    def tasks_of(self, name: str) -> list[Task]:
        """The tasks of a service, or the one container of that name; empty for other names."""
        if name in self.services:
            return self.services[name]
        return [self.containers[name]] if name in self.containers else []

    def ports_of(self, party: str) -> list[PublishedPort]:
        """What a service or container publishes."""
        return [port for port in self.ports if port.endpoint == party]

    def entry_nodes(self) -> tuple[str, ...]:
        """The nodes by which outside traffic may enter, in order; with a virtual address in the order in which VRRP elects
        its holder: by priority, then by the higher address (RFC 5798, 6.4.3)."""
        chosen, vrrp = self.outside.load_balancer.nodes, self.outside.load_balancer.vrrp
        names = tuple(self.nodes) if isinstance(chosen, str) else chosen
        if vrrp is None:
            return names
        return tuple(
            sorted(names, key=lambda name: (vrrp.usual(name), self.nodes[name].index), reverse=True)
        )


def cached_per_model(derive: Callable[[Model], CachedValue]) -> Callable[[Model], CachedValue]:
    """For what follows from a model alone and takes a walk over all its nodes or tasks. All who ask get the same object."""
    name = f"{derive.__module__}.{derive.__qualname__}"

    @wraps(derive)
    def kept(model: Model) -> CachedValue:
        if name not in model.cache:
            model.cache[name] = derive(model)
        derived: CachedValue = model.cache[name]
        return derived

    return kept


@cached_per_model
def _count_initial_endpoints(model: Model) -> dict[str, Counter[str]]:
    return count_endpoints(model.tasks.values())
