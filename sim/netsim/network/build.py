"""From a scenario to its model: machines, placement, attachments, addresses, published ports."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from netsim.network.drivers.gateway import gateway_network
from netsim.network.drivers.registry import DEFAULT_BRIDGE, PREDEFINED_NETWORKS
from netsim.network.model.addresses import (
    AddressAssigner,
    attached_networks,
    ingress_network_name,
    plan_networks,
)
from netsim.network.model.entities import Model, PublishedPort, SwarmNode, Task
from netsim.network.model.mtu_checks import check_packet_sizes
from netsim.network.model.nodes import build_nodes
from netsim.network.model.placement import InitialPlacer
from netsim.network.model.problems import ModelError, ModelProblems
from netsim.network.path.reachability_checks import check_reachability
from netsim.network.path.udp_checks import check_datagram_sizes
from netsim.scenario.schema.attachments import get_gateway_priority
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import ServiceSpec

__all__ = ["ModelError", "build_model", "with_runtime_tasks"]

# swarmkit's manager/allocator/portallocator.go
FIRST_DYNAMIC_PORT, LAST_DYNAMIC_PORT = 30000, 32767
# Linux's net.ipv4.ip_local_port_range, from which the engine takes ports of containers
FIRST_EPHEMERAL_PORT = 32768


class RuntimeTask(NamedTuple):
    """A task that begins while the clock runs: its service, its own name, its slot, the name of its node, the
    service's form at that time, and its addresses by network."""

    service: str
    name: str
    slot: int
    node: str
    spec: ServiceSpec
    addresses: dict[str, str]


def build_model(scenario: Scenario, audit: bool = False) -> Model:
    """Everything that is decided before the clock starts. Raises `ModelError` with all problems.

    In a scenario that was told to `Scenario.tolerate`, tasks for which there is no address are left out, as a
    swarm leaves them pending. ``audit``: so they are, and nothing that is a matter of limits is a problem.
    """
    problems = ModelProblems(scenario)
    nodes = build_nodes(scenario, problems)
    problems.raise_if_any()
    services = _place_tasks(scenario, nodes, problems)
    containers = {
        name: Task(
            name,
            None,
            0,
            nodes[spec.node],
            spec,
            scenario.container_networks(name) or (DEFAULT_BRIDGE,),
        )
        for name, spec in scenario.containers.items()
    }
    tasks = {task.name: task for replicas in services.values() for task in replicas} | containers
    plans = plan_networks(scenario, problems)
    problems.raise_if_any()
    ports, mesh = _publish_ports(scenario, problems), ingress_network_name(scenario)
    meshed = {port.endpoint for port in ports if port.mode == "ingress"}
    gateways: dict[tuple[str, ...], str | None] = {}
    for task in tasks.values():
        key = (
            (*task.networks, mesh)
            if task.endpoint in meshed
            else task.spec.networks or task.networks
        )
        if key not in gateways or task.service is None:
            gateways[key] = _gateway_network(key, scenario)
        task.gateway_network = gateways[key]
    addresses = AddressAssigner(plans, nodes, meshed, mesh, scenario.cluster_store is None)
    addresses.give(tasks.values())
    if not scenario.tolerant and not audit:
        addresses.tell(problems)
        problems.raise_if_any()
    starved = tuple(name for name in tasks if name in addresses.starved)
    if starved:
        tasks = {name: task for name, task in tasks.items() if name not in addresses.starved}
        containers = {name: task for name, task in containers.items() if name in tasks}
        services = {
            name: [task for task in own if task.name in tasks] for name, own in services.items()
        }
    model = Model(
        scenario,
        scenario.fabric,
        scenario.outside,
        nodes,
        tasks,
        services,
        containers,
        plans,
        ports,
        mesh,
        starved,
    )
    check_reachability(model, problems)
    check_datagram_sizes(model, problems)
    if not audit:
        check_packet_sizes(model, problems)
    problems.raise_if_any()
    return model


def with_runtime_tasks(model: Model, later: Sequence[RuntimeTask]) -> Model:
    """A model with tasks besides those that the scenario places, each with addresses that others may have had before."""
    services = {name: list(tasks) for name, tasks in model.services.items()}
    for new in later:
        networks, egress = task_networks(model, new.service, new.spec)
        held = {name: new.addresses[name] for name in networks}
        node = model.nodes[new.node]
        services[new.service].append(
            Task(new.name, new.service, new.slot, node, new.spec, new.spec.networks, egress, held)
        )
    tasks = {task.name: task for own in services.values() for task in own} | model.containers
    return replace(model, services=services, tasks=tasks)


def task_networks(
    model: Model, service: str, spec: ServiceSpec
) -> tuple[tuple[str, ...], str | None]:
    """All networks on which a task of a service in this form has an address: its own, the mesh's if it publishes there, and
    that of its default route, which is named once more."""
    meshed = any(port.mode == "ingress" and port.endpoint == service for port in model.ports)
    egress = _gateway_network(
        (*spec.networks, model.ingress_network) if meshed else spec.networks, model.scenario
    )
    attached = attached_networks(spec.networks, egress, model.ingress_network if meshed else None)
    return tuple(
        name for name, plan in model.networks.items() if plan.subnet and name in attached
    ), egress


def _place_tasks(
    scenario: Scenario, nodes: dict[str, SwarmNode], problems: ModelProblems
) -> dict[str, list[Task]]:
    placer = InitialPlacer(nodes.values(), problems)
    tasks: dict[str, list[Task]] = {}
    for name, spec in scenario.services.items():
        tasks[name] = [
            Task(f"{name}.{slot}", name, slot, node, spec, spec.networks)
            for slot, node in enumerate(placer.place(name, spec), 1)
        ]
    return tasks


def _gateway_network(networks: tuple[str, ...], scenario: Scenario) -> str | None:
    """The network of the default route. A task that names no network and is not in the mesh is on docker0."""
    if not networks:
        return DEFAULT_BRIDGE
    known = {**PREDEFINED_NETWORKS, **scenario.networks}
    return gateway_network((name, known[name], get_gateway_priority(name)) for name in networks)


def _publish_ports(scenario: Scenario, problems: ModelProblems) -> tuple[PublishedPort, ...]:
    """All published ports. Those of containers are published on their node, whatever the mode says."""
    taken = {p.published for s in scenario.services.values() for p in s.ports}
    free = (port for port in range(FIRST_DYNAMIC_PORT, LAST_DYNAMIC_PORT + 1) if port not in taken)
    ports = []
    for name, service in scenario.services.items():
        for i, port in enumerate(service.ports):
            published = next(free, None) if port.published is None else port.published
            if published is None:
                room = LAST_DYNAMIC_PORT - FIRST_DYNAMIC_PORT + 1
                expected = f"a free port from {FIRST_DYNAMIC_PORT} to {LAST_DYNAMIC_PORT}"
                problems.add(
                    ("services", name, "ports", i), "PORTS_FULL", expected, f"all {room} taken"
                )
                continue
            ports.append(PublishedPort(published, port.target, port.protocol, port.mode, name))
    ephemeral: Counter[str] = Counter()
    for name, container in scenario.containers.items():
        for port in container.ports:
            number = port.published or FIRST_EPHEMERAL_PORT + ephemeral[container.node]
            ephemeral[container.node] += port.published is None
            ports.append(PublishedPort(number, port.target, port.protocol, "host", name))
    return tuple(ports)
