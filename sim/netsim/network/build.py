"""Builds the model of a scenario: nodes, task placement, addresses and published ports."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from dataclasses import replace
from itertools import product
from typing import NamedTuple

from netsim.network.drivers.gateway import choose_gateway_network
from netsim.network.drivers.registry import DEFAULT_BRIDGE_NAME, PREDEFINED_NETWORKS
from netsim.network.model.addresses import AddressAssigner, attached_networks
from netsim.network.model.cpu_load import estimate_cpu_shares
from netsim.network.model.entities import (
    Model,
    PlacedService,
    PublishedPort,
    SwarmNode,
    Task,
    cached_per_swarm,
)
from netsim.network.model.mtu_checks import check_packet_sizes
from netsim.network.model.nodes import build_nodes
from netsim.network.model.placement import choose_placement
from netsim.network.model.problems import ModelError, ModelProblems
from netsim.network.model.subnets import (
    create_networks_with_subnets,
    ingress_network_name,
    report_subnet_overlaps,
)
from netsim.network.model.unallocated import report_unallocated_networks
from netsim.network.path.reachability import update_cached_reachability
from netsim.network.path.reachability_checks import check_reachability
from netsim.network.path.udp_checks import check_datagram_sizes
from netsim.scenario.fabric_parts import find_fabric_links
from netsim.scenario.schema.attachments import get_gateway_priority
from netsim.scenario.schema.networks import MAX_PORT_NUMBER
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import ServiceSpec
from netsim.scenario.variants import RATE_KEYS, RUN_KEYS

__all__ = [
    "ModelError",
    "add_runtime_task",
    "build_model",
    "copy_model_with_runtime_tasks",
    "build_surviving_model",
    "reuse_model",
]

# The range from which the swarm assigns published ports (manager/allocator/portallocator.go).
FIRST_DYNAMIC_PORT, LAST_DYNAMIC_PORT = 30000, 32767
# Containers get their ports from Linux's net.ipv4.ip_local_port_range, which starts here.
FIRST_EPHEMERAL_PORT = 32768
# Building a model reads these keys of a workload only for the services' shares of the CPU time.
WORKLOAD_INTENSITY_KEYS = (*RATE_KEYS, "sessions", "start")


class TaskAddedDuringRun(NamedTuple):
    """A task that the control plane creates during the simulation.

    Attributes:
        service: The name of its service.
        name: The name of the task.
        slot: Its slot number.
        node: The name of its node.
        spec: The service's specification when the task was created.
        addresses: Its IP address by network name.
    """

    service: str
    name: str
    slot: int
    node: str
    spec: ServiceSpec
    addresses: dict[str, str]


def build_model(scenario: Scenario, *, audit: bool = False) -> Model:
    """Create the nodes, place the tasks and assign their addresses and ports.

    A full subnet is normally an error. With `audit`, or after `Scenario.ignore_limits`, the tasks
    that get no IP address are left out of the model instead. A real swarm leaves them pending.

    Args:
        scenario: A validated scenario.
        audit: Build the model even if a subnet is full or taken or an MTU is too large, so that
            `check_limits` can report these limits.

    Returns:
        The initial state of the swarm.

    Raises:
        ModelError: The scenario cannot be deployed. The exception lists the problems.
    """
    problems = ModelProblems(scenario)
    nodes = build_nodes(scenario, problems)
    problems.raise_if_any()
    services = _place_tasks(scenario, nodes, problems)
    containers = _create_containers(scenario, nodes)
    tasks = {task.name: task for replicas in services.values() for task in replicas} | containers
    deployed_networks = create_networks_with_subnets(scenario, problems)
    problems.raise_if_any()
    ports = _assign_published_ports(scenario, problems)
    ingress = ingress_network_name(scenario)
    services_using_routing_mesh = {port.endpoint for port in ports if port.mode == "ingress"}
    gateways: dict[tuple[str, ...], str | None] = {}
    for task in tasks.values():
        key = (
            (*task.networks, ingress)
            if task.endpoint in services_using_routing_mesh
            else task.spec.networks or task.networks
        )
        if key not in gateways or task.service is None:
            gateways[key] = _find_default_route_network(key, scenario)
        task.gateway_network = gateways[key]
    assigner = AddressAssigner(
        deployed_networks,
        nodes,
        services_using_routing_mesh,
        ingress,
        is_swarm_mode=scenario.has_swarm,
    )
    assigner.assign(tasks.values())
    if not scenario.ignores_limits and not audit:
        assigner.report_full_subnets(problems)
        problems.raise_if_any()
    unaddressed = tuple(name for name in tasks if name in assigner.tasks_without_address)
    if unaddressed:
        tasks = {
            name: task for name, task in tasks.items() if name not in assigner.tasks_without_address
        }
        containers = {name: task for name, task in containers.items() if name in tasks}
        services = {
            name: [task for task in replicas if task.name in tasks]
            for name, replicas in services.items()
        }
    model = Model(
        scenario,
        scenario.fabric,
        scenario.outside,
        nodes,
        tasks,
        services,
        containers,
        deployed_networks,
        ports,
        ingress,
        unaddressed,
    )
    check_reachability(model, problems)
    check_datagram_sizes(model, problems)
    if not audit:
        check_packet_sizes(model, problems)
    if not audit and not scenario.ignores_limits:
        report_subnet_overlaps(model, problems)
        report_unallocated_networks(model, problems)
    problems.raise_if_any()
    return model


def reuse_model(model: Model, scenario: Scenario) -> Model | None:
    """Return what `build_model` would for a variant of a model's scenario, without building it.

    The result is None unless the variant differs only in its length, events, thresholds or the
    level of its load. It shares the nodes, tasks and packet routes of `model`.
    """

    def list_inputs(each: Scenario) -> tuple[object, ...]:
        blank = dict.fromkeys(WORKLOAD_INTENSITY_KEYS)
        workloads = {name: vars(load) | blank for name, load in each.workloads.items()}
        others = vars(each) | dict.fromkeys((*RUN_KEYS, "load"))
        return each.ignores_limits, workloads, others

    old = model.scenario
    if list_inputs(old) != list_inputs(scenario):
        return None
    if old.load != scenario.load and estimate_cpu_shares(old) != estimate_cpu_shares(scenario):
        return None
    return replace(model, scenario=scenario)


def build_surviving_model(
    model: Model, placed: dict[str, PlacedService], down: Collection[str] = ()
) -> Model:
    """Return a copy of a model with other tasks and some nodes down, for its demand and limits.

    The tasks of a service are copies of its first one, including its addresses, so the model cannot
    be simulated. A service that started without tasks gets none. The spines and uplinks that the
    scenario's faults take down for good are down too.
    """
    services = {
        name: [
            replace(first, name=f"{name}.{slot}", slot=slot, node=model.nodes[node], spec=new.spec)
            for first in model.services[name][:1]
            for slot, node in enumerate(new.nodes, 1)
            if node not in down
        ]
        for name, new in placed.items()
    }
    tasks = {task.name: task for each in services.values() for task in each} | model.containers
    gone = model.tasks.keys() - tasks.keys()
    update = {
        "services": {name: new.spec for name, new in placed.items()},
        "load": {k: load for k, load in model.scenario.load.items() if load.from_ not in gone},
    }
    scenario = model.scenario.model_copy(update=update)
    lasting = (x for x in scenario.faults if (x.switch_down or x.link_down) and not x.for_)
    return replace(
        model,
        scenario=scenario,
        services=services,
        tasks=tasks,
        down_nodes=frozenset(down),
        down_links=frozenset(link for x in lasting for link in find_fabric_links(scenario, x)),
    )


def copy_model_with_runtime_tasks(model: Model) -> Model:
    """Return a copy of a model for one run, to which `add_runtime_task` can add more tasks."""
    services = {name: list(tasks) for name, tasks in model.services.items()}
    return replace(
        model,
        services=services,
        tasks=dict(model.tasks),
        containers=dict(model.containers),
        is_mutable=True,
    )


def add_runtime_task(model: Model, new: TaskAddedDuringRun) -> Task:
    """Add a task to a model from `copy_model_with_runtime_tasks`, and return the model's task."""
    networks, egress = find_new_task_networks(model, new.service, new.spec)
    addresses = {name: new.addresses[name] for name in networks}
    node = model.nodes[new.node]
    task = Task(
        new.name, new.service, new.slot, node, new.spec, new.spec.networks, egress, addresses
    )
    model.tasks[task.name] = task
    model.services[new.service].append(task)
    update_cached_reachability(model, task)
    return task


def add_container_network(model: Model, container: str, network: str) -> None:
    """Record in the model that a standalone container joins another network during the run.

    `model` is changed in place, so it must be a copy from `copy_model_with_runtime_tasks`.
    """
    task = model.containers[container]
    detached = task.detached_networks | {network}
    task = replace(task, networks=(*task.networks, network), detached_networks=detached)
    model.tasks[container] = model.containers[container] = task
    update_cached_reachability(model, task)


def find_new_task_networks(
    model: Model, service: str, spec: ServiceSpec
) -> tuple[tuple[str, ...], str | None]:
    """Find the networks that a new task of a service joins.

    Args:
        model: The model.
        service: The name of the service.
        spec: The service's current specification, which an update may have changed.

    Returns:
        The networks on which the task needs an address, including the ingress network and
        docker_gwbridge where they apply, and the network of its default route (None if it has
        none).
    """
    uses_ingress = service in _find_routing_mesh_services(model)
    egress = _find_default_route_network(
        (*spec.networks, model.ingress_network) if uses_ingress else spec.networks, model.scenario
    )
    attached = attached_networks(
        spec.networks, egress, model.ingress_network if uses_ingress else None
    )
    return tuple(
        name for name, network in model.networks.items() if network.subnet and name in attached
    ), egress


@cached_per_swarm
def _find_routing_mesh_services(model: Model) -> set[str]:
    return {port.endpoint for port in model.ports if port.mode == "ingress"}


def _place_tasks(
    scenario: Scenario, nodes: dict[str, SwarmNode], problems: ModelProblems
) -> dict[str, list[Task]]:
    placement = choose_placement(scenario, nodes, problems)
    return {
        name: [
            Task(f"{name}.{slot}", name, slot, nodes[node], spec, spec.networks)
            for slot, node in enumerate(placement[name], 1)
        ]
        for name, spec in scenario.services.items()
    }


def _create_containers(scenario: Scenario, nodes: dict[str, SwarmNode]) -> dict[str, Task]:
    containers = {}
    for name, spec in scenario.containers.items():
        networks = scenario.list_container_networks(name) or (DEFAULT_BRIDGE_NAME,)
        later = frozenset(networks).difference(spec.networks or networks[:1])
        node = nodes[spec.node]
        for number, each in enumerate(scenario.list_container_names(name), 1):
            slot = 0 if spec.count is None else number
            containers[each] = Task(
                each, None, slot, node, spec, networks, detached_networks=later, container=name
            )
    return containers


def _find_default_route_network(networks: tuple[str, ...], scenario: Scenario) -> str | None:
    """Return which of a task's networks provides its default route, or None if none does.

    A task without networks uses Docker's default bridge.
    """
    if not networks:
        return DEFAULT_BRIDGE_NAME
    known = {**PREDEFINED_NETWORKS, **scenario.networks}
    return choose_gateway_network(
        (name, known[name], get_gateway_priority(name)) for name in networks
    )


def _assign_published_ports(
    scenario: Scenario, problems: ModelProblems
) -> tuple[PublishedPort, ...]:
    """Return all published ports, choosing a port number for those that do not set one.

    Services get a number from Swarm's dynamic range. Standalone containers get an ephemeral port of
    their node, and always publish in host mode.
    """
    taken = {p.published for s in scenario.services.values() for p in s.ports}
    free = (port for port in range(FIRST_DYNAMIC_PORT, LAST_DYNAMIC_PORT + 1) if port not in taken)
    ports = []
    for name, service in scenario.services.items():
        for i, port in enumerate(service.ports):
            published = next(free, None) if port.published is None else port.published
            if published is None:
                problems.report(
                    ("services", name, "ports", i),
                    "PORTS_EXHAUSTED",
                    f"cannot assign a published port: all ports from {FIRST_DYNAMIC_PORT} to "
                    f"{LAST_DYNAMIC_PORT} are in use",
                    'set "published" to a port outside this range',
                )
                continue
            ports.append(PublishedPort(published, port.target, port.protocol, port.mode, name))
    ephemeral: Counter[str] = Counter()
    for name, container in scenario.containers.items():
        for port, _ in product(container.ports, scenario.list_container_names(name)):
            first = port.published
            if first is None:
                first = FIRST_EPHEMERAL_PORT + ephemeral[container.node]
                ephemeral[container.node] += port.size
            if first + port.size - 1 > MAX_PORT_NUMBER:
                text = f'node "{container.node}" has no ephemeral port left to publish'
                help = "publish fewer ports, or use the host network"
                problems.report(("containers", name, "ports"), "PORTS_EXHAUSTED", text, help)
                break
            ports += [
                PublishedPort(first + offset, port.target + offset, port.protocol, "host", name)
                for offset in range(port.size)
            ]
    return tuple(ports)
