"""The entities of a model: nodes, tasks, networks with their addresses, and published ports."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping
from dataclasses import dataclass, field, fields, replace
from typing import Any, Concatenate, NoReturn, ParamSpec, TypeVar
from weakref import WeakValueDictionary

from netsim.core.grouping import group_by_key
from netsim.core.time_units import PS_PER_S
from netsim.network.devices import Bridge
from netsim.network.devices.switch import Switch
from netsim.network.drivers.base import Driver
from netsim.network.drivers.ipam import AddressPool, list_assignable_ranges
from netsim.network.drivers.registry import (
    DEFAULT_BRIDGE_NAME,
    GWBRIDGE_NAME,
    INGRESS_NETWORK_NAME,
    get_network_driver,
)
from netsim.network.linux.sysctl import (
    ConfiguredValue,
    load_conntrack_timeouts_ps,
    load_default_kernel_settings,
)
from netsim.network.node import OUTSIDE_ENDPOINT, SwarmNode, nic_tx_queue_name, parallel_link_names
from netsim.network.traffic import TrafficKind
from netsim.scenario.call_graph import CallGraph, get_call_graph
from netsim.scenario.fabric_parts import FabricLink
from netsim.scenario.peaks import hold_peak, list_peaks
from netsim.scenario.schema.fabric import FabricSpec, OutsideSpec
from netsim.scenario.schema.networks import NetworkSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import ContainerSpec, ServiceSpec
from netsim.scenario.schema.types import MissingKey
from netsim.scenario.variants import share_results, strip_load, strip_run, strip_workloads

__all__ = [
    "DEFAULT_BRIDGE_NAME",
    "GWBRIDGE_NAME",
    "INGRESS_NETWORK_NAME",
    "OUTSIDE_ENDPOINT",
    "DeployedNetwork",
    "Model",
    "PublishedPort",
    "SwarmNode",
    "Task",
    "nic_tx_queue_name",
    "parallel_link_names",
]

CachedValue = TypeVar("CachedValue")
_Args = ParamSpec("_Args")


@dataclass(slots=True)
class Task:
    """A task of a service, or a standalone container.

    Attributes:
        name: "SERVICE.SLOT", or the name of the container.
        service: The name of its service, or None for a container.
        slot: Its slot number from 1, or 0 for a container without a `count`.
        node: The node that it runs on.
        spec: The specification of its service or container.
        networks: The networks that it attaches to by name.
        gateway_network: The network of its default route, or None if it has none.
        addresses: Its IPv4 address by network. This can include the ingress network and
            docker_gwbridge.
        detached_networks: Those of `networks` that a container has left or will only join later.
        container: Its key under `containers`, which the copies of a `count` share. None for a task.
    """

    name: str
    service: str | None
    slot: int
    node: SwarmNode
    spec: ServiceSpec | ContainerSpec
    networks: tuple[str, ...]
    gateway_network: str | None = None
    addresses: dict[str, str] = field(default_factory=dict)
    detached_networks: frozenset[str] = frozenset()
    container: str | None = None

    @property
    def endpoint(self) -> str:
        """The name that calls and workloads use for this task: its service or container name."""
        return self.service or self.container or self.name

    @property
    def attached_networks(self) -> list[str]:
        """Those of `networks` on which it has an interface now."""
        return [name for name in self.networks if name not in self.detached_networks]

    @property
    def ipvs_weight(self) -> int:
        """Its weight as a backend of IPVS."""
        weights = self.spec.ipvs.weights if isinstance(self.spec, ServiceSpec) else None
        return self.node.cores if weights == "cores" else (weights or {}).get(self.node.group, 1)

    @property
    def refreshes_ipvs_entries(self) -> bool:
        """Whether its TCP keepalive probes come before IPVS forgets an idle connection."""
        return self.sends_keepalive_within(load_conntrack_timeouts_ps()["idle"])

    def sends_keepalive_within(self, timeout_ps: int) -> bool:
        """Return whether its idle connections send a TCP keepalive probe before a timeout."""
        idle_s = self.spec.sysctls.tcp_keepalive_time
        return idle_s is not None and idle_s * PS_PER_S < timeout_ps


@dataclass(frozen=True, slots=True)
class PlacedService:
    """A service at some time of a run: its specification, and the node of each of its tasks."""

    spec: ServiceSpec
    nodes: tuple[str, ...]


def count_tasks_by_network_and_node(tasks: Iterable[Task]) -> dict[str, Counter[str]]:
    """Count the tasks that have an IP address on each network, by network and node name."""
    combinations = Counter((task.node.name, *task.addresses) for task in tasks)
    counts: dict[str, Counter[str]] = defaultdict(Counter)
    for (node, *networks), count in combinations.items():
        for name in networks:
            counts[name][node] = counts[name].get(node, 0) + count
    return dict(counts)


@dataclass(slots=True)
class DeployedNetwork:
    """A network and the addresses that are assigned on it.

    Attributes:
        name: The name of the network.
        spec: Its settings, from the scenario or from Docker's defaults.
        subnet: Its first subnet in CIDR notation. Empty for the host and none networks.
        gateway: The gateway address. Empty if the subnet is.
        vips: The virtual IP of each service.
        load_balancer_ips: The address of each node's load-balancer sandbox.
        requested_address_counts: The number of addresses requested, including any that did not fit.
            The key is the node name if each node has its own subnet, and "" otherwise.
        requested_vip_count: How many of them are for VIPs.
        requested_load_balancer_count: How many of them are for load balancers.
        pools: The address allocators, with the same keys as `requested_address_counts`.
        driver: The network's driver.
    """

    name: str
    spec: NetworkSpec
    subnet: str
    gateway: str = ""
    vips: dict[str, str] = field(default_factory=dict)
    load_balancer_ips: dict[str, str] = field(default_factory=dict)
    requested_address_counts: dict[str, int] = field(default_factory=dict)
    requested_vip_count: int = 0
    requested_load_balancer_count: int = 0
    pools: dict[str, AddressPool] = field(default_factory=dict)
    driver: Driver = field(init=False)

    def __post_init__(self) -> None:
        """Look up the network's driver by the name in its settings."""
        self.driver = get_network_driver(self.name, self.spec)

    @property
    def subnets(self) -> tuple[str, ...]:
        """All its subnets, starting with `subnet`."""
        return (self.subnet, *self.spec.extra_subnets) if self.subnet else ()

    @property
    def address_ranges(self) -> list[tuple[int, int]]:
        """The first and last assignable address of each subnet. The first is its gateway."""
        return list_assignable_ranges(self.subnets, self.spec.ip_ranges)

    @property
    def address_count(self) -> int:
        """The number of addresses that Docker can assign, including the gateways."""
        return sum(last - first + 1 for first, last in self.address_ranges)

    @property
    def traffic_kind(self) -> int:
        """How a firewall between nodes classifies the network's packets, as a `TrafficKind`."""
        kinds = [device.traffic_kind for device in self.driver.underlay_devices(self.spec)]
        return next(filter(None, reversed(kinds)), TrafficKind.OTHER)

    @property
    def has_bridge(self) -> bool:
        """Whether its containers on a node attach to a Linux bridge."""
        return any(isinstance(device, Bridge) for device in self.driver.local_devices(self.spec))


@dataclass(frozen=True, slots=True)
class PublishedPort:
    """A port that a service or container publishes.

    Attributes:
        published: The port number on the node.
        target: The port number in the container.
        protocol: "tcp" or "udp".
        mode: "ingress" if every node accepts connections, or "host" if only nodes with a task do.
        endpoint: The name of the service or container.
    """

    published: int
    target: int
    protocol: str
    mode: str
    endpoint: str


@dataclass(slots=True, weakref_slot=True)
class Model:
    """The state of a scenario's swarm before the simulation starts.

    Attributes:
        scenario: The scenario that it was built from.
        fabric: The switches between the nodes.
        outside: The external clients and their load balancer.
        nodes: All nodes by name.
        tasks: All service tasks and standalone containers by name.
        services: The tasks of each service, in slot order.
        containers: The standalone containers by name.
        networks: All networks by name, including those that Docker creates.
        ports: All published ports.
        ingress_network: The name of the routing mesh's network.
        tasks_without_address: Names of the tasks that never start because a subnet is full. They
            appear in no other attribute.
        down_nodes: The nodes that have crashed, in a model from `build_surviving_model`.
        down_links: Likewise the links between switches that have failed.
        measured_connects: By the name of a workload, or by the two ends of a call, the
            connections that runs have opened for each request, once their pools were filled.
        packet_routes: A cache of the packet routes between nodes and of their costs. Models with
            the same nodes and networks can share it.
        is_mutable: Whether a run adds its tasks to this model, so that it shares no results.
        switch: The device that implements `fabric`.
        derived: Storage for `cached_per_model`.
    """

    scenario: Scenario
    fabric: FabricSpec
    outside: OutsideSpec
    nodes: dict[str, SwarmNode]
    tasks: dict[str, Task]
    services: dict[str, list[Task]]
    containers: dict[str, Task]
    networks: dict[str, DeployedNetwork]
    ports: tuple[PublishedPort, ...]
    ingress_network: str = INGRESS_NETWORK_NAME
    tasks_without_address: tuple[str, ...] = ()
    down_nodes: frozenset[str] = frozenset()
    down_links: frozenset[FabricLink] = frozenset()
    measured_connects: Mapping[tuple[str, ...], float] = field(default_factory=dict)
    packet_routes: dict[object, Any] = field(default_factory=dict, repr=False, compare=False)
    is_mutable: bool = field(default=False, repr=False, compare=False)
    switch: Switch = field(init=False, repr=False, compare=False)
    derived: dict[object, Any] = field(default_factory=dict, init=False, repr=False, compare=False)

    def __post_init__(self) -> None:
        """Create the model of the switching fabric that connects the nodes."""
        self.switch = Switch(self.fabric, self.outside.rtt)

    @property
    def endpoint_counts(self) -> dict[str, Counter[str]]:
        """The number of initial tasks that have an address, by network and node."""
        return _count_initial_endpoints(self)

    def get_kernel_settings(self, node: str | None) -> Mapping[str, float]:
        """Return the kernel version and sysctls of a node, or else of the external hosts."""
        if node in self.nodes:
            return self.nodes[node].profile.kernel
        return {**load_default_kernel_settings(), **self.outside.sysctls.configured}

    def get_namespace_settings(self, source: str) -> Mapping[str, float]:
        """Return the sysctls that apply to the sockets of a task, a node or an external host."""
        if (task := self.tasks.get(source)) is None:
            return self.get_kernel_settings(source)
        kernel = task.node.profile.kernel
        own = task.spec.sysctls
        if not own.model_fields_set or "host" in task.networks:
            return kernel
        return {**kernel, **own.configured}

    def tracks_connections(self, task: Task) -> bool:
        """Return whether a task has conntrack entries in its own namespace.

        Any NAT rule turns tracking on, such as those of the embedded DNS server or the mesh.
        """
        return self.has_embedded_dns(task)

    def filters_bridged_packets(self, node: SwarmNode) -> bool:
        """Return whether the packets between the containers of a bridge pass the host's conntrack.

        That takes br_netfilter, which a swarm needs. A host without one may not have loaded it.
        """
        setting = node.profile.kernel["bridge-nf-call-iptables"]
        return bool(setting) and (self.scenario.has_swarm or isinstance(setting, ConfiguredValue))

    def has_embedded_dns(self, task: Task) -> bool:
        """Return whether dockerd answers a task's lookups. The ingress network is enough."""
        return any(self.networks[name].driver.has_dns for name in task.networks) or any(
            port.mode == "ingress" for port in task.spec.ports if task.service
        )

    def tasks_of(self, name: str) -> list[Task]:
        """Return the tasks of a service or container, or an empty list for any other name."""
        if name in self.services:
            return self.services[name]
        if name in self.containers:
            return [self.containers[name]]
        return _group_counted_containers(self).get(name, [])

    @property
    def placement(self) -> dict[str, tuple[str, ...]]:
        """By service, the node of each of its tasks."""
        return {name: tuple(x.node.name for x in tasks) for name, tasks in self.services.items()}

    def count_replica_set_voters(self, replica_set: str) -> int:
        """Return how many tasks can vote for a replica set's primary when none has failed.

        `replica_set` is a name in the scenario's `replica_sets`, such as a replicated database.
        """
        services = self.scenario.services
        return sum(
            len(self.services[name]) if services[name].is_global else services[name].replicas
            for name in self.scenario.replica_sets[replica_set].voting_services
        )

    def list_shards(self, replica_set: str) -> list[list[Task]]:
        """Return the tasks that hold each part of a replica set's data, with its primary first.

        A set without `shards` has one part, which is empty if the set has no task.
        """
        spec = self.scenario.replica_sets[replica_set]
        tasks = [task for name in spec.members for task in self.services[name]][: spec.copies]
        count = min(spec.shards, len(tasks)) or 1
        return [tasks[index::count] for index in range(count)]

    def list_initial_primaries(self, replica_set: str) -> list[Task]:
        """Return the task that starts as the primary of each shard of a replica set."""
        return [tasks[0] for tasks in self.list_shards(replica_set) if tasks]

    def count_confirmations(self, replica_set: str, asked: int | str | None) -> int:
        """Return how many members must confirm a request with this value of `confirmations`."""
        spec = self.scenario.replica_sets[replica_set]
        holders = len(self.list_shards(replica_set)[0]) or 1
        voters = self.count_replica_set_voters(replica_set) if spec.shards == 1 else 0
        majority = (voters or holders) // 2 + 1
        by_word = {"all": holders, "majority": majority, "auto": 1}
        if holders > majority:
            by_word["auto"] = majority
        asked = asked or spec.confirmations
        return min(by_word[asked] if isinstance(asked, str) else asked, holders)

    @property
    def graph(self) -> CallGraph:
        """The call graph of its scenario."""
        return get_call_graph(self.scenario)

    def ports_of(self, endpoint: str) -> list[PublishedPort]:
        """Return the ports that a service or container publishes."""
        return [port for port in self.ports if port.endpoint == endpoint]

    def entry_nodes(self) -> tuple[str, ...]:
        """Return the nodes that can receive external traffic.

        With VRRP they are in election order: by priority, then by address (RFC 5798, 6.4.3).
        """
        names = _list_ingress_nodes(self)
        vrrp = self.outside.load_balancer.vrrp
        if self.down_nodes:
            names = tuple(name for name in names if name not in self.down_nodes) or names
        if vrrp is None:
            return names
        return tuple(
            sorted(
                names,
                key=lambda name: (vrrp.get_healthy_priority(name), self.nodes[name].index),
                reverse=True,
            )
        )


#: These do not distinguish two models: they follow from the others, or only hold results.
_FIELDS_WITHOUT_IDENTITY = ("scenario", "measured_connects", "packet_routes")
_IDENTIFYING_FIELDS = [
    each.name for each in fields(Model) if each.init and each.name not in _FIELDS_WITHOUT_IDENTITY
]
#: A reduction lasts as long as a model that has it.
_reductions = WeakValueDictionary[Hashable, Model]()


class _MissingConnects(Mapping[tuple[str, ...], float]):
    """Takes the place of `measured_connects` in a model without rates."""

    def __getitem__(self, key: object) -> NoReturn:
        raise MissingKey("measured_connects")

    def __iter__(self) -> NoReturn:
        raise MissingKey("measured_connects")

    def __len__(self) -> NoReturn:
        raise MissingKey("measured_connects")


def _strip_run(model: Model) -> Model:
    return _reduce(model, strip_run, model.measured_connects)


def _strip_load(model: Model) -> Model:
    return _reduce(_strip_run(model), strip_load, _MissingConnects())


def _strip_workloads(model: Model) -> Model:
    return _reduce(_strip_run(model), strip_workloads, _MissingConnects())


def _reduce(
    model: Model, strip: Callable[[Scenario], Scenario], connects: Mapping[tuple[str, ...], float]
) -> Model:
    """Return the model of a reduced scenario that all copies with the same swarm share."""
    if model.is_mutable:
        return model
    if strip not in model.derived:
        scenario = strip(model.scenario)
        parts = (id(getattr(model, name)) for name in _IDENTIFYING_FIELDS)
        measured = None if isinstance(connects, _MissingConnects) else tuple(connects.items())
        copy = replace(model, scenario=scenario, measured_connects=connects)
        shared = _reductions.setdefault((id(scenario), measured, *parts), copy)
        model.derived[strip] = None if shared is model else shared  # It would keep itself alive.
    return model.derived[strip] or model


def cached_per_model(
    compute: Callable[Concatenate[Model, _Args], CachedValue],
) -> Callable[Concatenate[Model, _Args], CachedValue]:
    """Decorate a pure function of a model, so that it runs once for each swarm and load.

    Callers share the result. See `netsim.scenario.variants`.
    """
    return share_results(compute, [_strip_run])


def cached_per_swarm(
    compute: Callable[Concatenate[Model, _Args], CachedValue],
) -> Callable[Concatenate[Model, _Args], CachedValue]:
    """Like `cached_per_model`, but once for all loads. The result must not hold a workload."""
    return share_results(compute, [_strip_workloads, _strip_load, _strip_run])


def kept_by_model(create: Callable[[Model], CachedValue]) -> Callable[[Model], CachedValue]:
    """Decorate a function that returns an empty cache, which only this very model may fill."""
    return share_results(create, [])


@cached_per_swarm
def _group_counted_containers(model: Model) -> dict[str, list[Task]]:
    return group_by_key((task.endpoint, task) for task in model.containers.values() if task.slot)


@cached_per_swarm
def _count_initial_endpoints(model: Model) -> dict[str, Counter[str]]:
    return count_tasks_by_network_and_node(model.tasks.values())


def list_peak_models(model: Model) -> list[Model]:
    """Return the model at each peak of its load, or only itself if the peaks coincide."""
    peaks = list_peaks(model.scenario)
    if len(peaks) == 1:
        return [model]
    return [replace(model, scenario=hold_peak(model.scenario, each)) for each in peaks]


@cached_per_swarm
def _list_ingress_nodes(model: Model) -> tuple[str, ...]:
    is_all = model.outside.load_balancer.nodes == "all"
    return tuple(model.nodes if is_all else model.scenario.list_ingress_nodes())
