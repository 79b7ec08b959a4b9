"""Checks the attachments of services and containers to networks, at deployment and later."""

from __future__ import annotations

import math
from collections.abc import Iterator
from ipaddress import IPv4Address, IPv4Network

from netsim.network.drivers.ipam import list_assignable_ranges, usable_address_range
from netsim.network.drivers.registry import (
    GWBRIDGE_NAME,
    PREDEFINED_NETWORKS,
    find_driver,
    get_network_driver,
)
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.attachments import get_gateway_priority, get_static_address
from netsim.scenario.schema.root import Scenario
from netsim.scenario.validation.collector import ProblemCollector


def check_network_attachments(collector: ProblemCollector) -> None:
    """Report every network attachment that Docker would reject."""
    for path, networks in _iter_attached_network_lists(collector.scenario):
        is_service = path[0] != "containers"
        for index, name in enumerate(networks):
            driver = find_driver(collector.scenario, name)
            if driver is None:
                continue  # Unknown names are reported elsewhere.
            _check_attachable(collector, (*path, index), name, is_service=is_service)
            if not is_service and driver.scope == "swarm":
                _check_node_is_active(collector, (*path, index), str(path[1]), name)
            if not driver.has_addresses and len(networks) > 1:
                _report_uncombinable_network(collector, (*path, index), name)
            if is_service and get_static_address(name) is not None:
                collector.report(
                    (*path, str(name), "ipv4_address"),
                    "STATIC_ADDRESS",
                    "a service cannot have a static IP address, because the swarm assigns one to "
                    "each task",
                    'remove "ipv4_address", or use a standalone container',
                )
    _check_static_addresses(collector)
    _check_connect_operations(collector)


def _iter_attached_network_lists(scenario: Scenario) -> Iterator[tuple[PathTuple, tuple[str, ...]]]:
    """Yield the key path and value of `networks` for each service, container and update."""
    for name, service in scenario.services.items():
        yield ("services", name, "networks"), service.networks
    for name, container in scenario.containers.items():
        yield ("containers", name, "networks"), container.networks
    for index, operation in enumerate(scenario.operations):
        for name, networks in operation.list_network_updates():
            yield ("operations", index, "update", name, "networks"), tuple(networks)


def _check_attachable(
    collector: ProblemCollector, path: PathTuple, name: str, *, is_service: bool
) -> None:
    """Report a problem if a service or standalone container may not attach to a network."""
    scenario = collector.scenario
    network = scenario.networks.get(name) or PREDEFINED_NETWORKS[name]
    driver = get_network_driver(name, network)
    needs_attachable = not is_service and driver.scope == "swarm" and scenario.cluster_store is None
    if name == GWBRIDGE_NAME:
        help = "remove it; Docker attaches this network automatically"
        collector.report(path, "NETWORK_SCOPE", f'cannot attach to network "{name}" directly', help)
    elif network.ingress:
        problem = f'cannot attach to the ingress network "{name}" directly'
        collector.report(path, "NETWORK_SCOPE", problem, "publish a port instead")
    elif is_service and not driver.supports_services:
        problem = f'a service cannot attach to network "{name}", because it is local to one node'
        collector.report(path, "NETWORK_SCOPE", problem, "use an overlay network")
    elif needs_attachable and not network.attachable:
        problem = f'a standalone container cannot join network "{name}", which is not attachable'
        collector.report(
            path, "NOT_ATTACHABLE", problem, f'set "attachable: true" on network "{name}"'
        )


def _check_node_is_active(
    collector: ProblemCollector, path: PathTuple, container: str, network: str
) -> None:
    """Report a container on a node that gets no tasks. Its attachment to an overlay is a task."""
    scenario = collector.scenario
    node = scenario.containers[container].node
    for name, group in scenario.nodes.items():
        is_member = node.rpartition("-")[0] == name
        if is_member and scenario.has_swarm and group.availability != "active":
            collector.report(
                path,
                "NOT_ATTACHABLE",
                f'a container cannot join network "{network}" on node "{node}", whose availability '
                f'is "{group.availability}"',
                "run it on an active node",
            )


def _report_uncombinable_network(collector: ProblemCollector, path: PathTuple, name: str) -> None:
    problem = f'network "{name}" cannot be combined with other networks'
    collector.report(
        path, "EXCLUSIVE_NETWORK", problem, f'use either "{name}" or the other networks'
    )


def _check_connect_operations(collector: ProblemCollector) -> None:
    """Replay the connect and disconnect operations in time order and report those that fail."""
    scenario = collector.scenario
    connected = {name: set(spec.networks) for name, spec in scenario.containers.items()}
    for index, operation in sorted(enumerate(scenario.operations), key=lambda item: item[1].at):
        for name, network in (operation.connect or operation.disconnect or {}).items():
            path: PathTuple = ("operations", index, operation.verb, name)
            is_known = network in scenario.networks and find_driver(scenario, network) is not None
            if name not in connected or not is_known:
                continue  # Unknown names are reported elsewhere.
            was_connected = network in connected[name]
            if operation.disconnect is not None:
                connected[name].discard(network)
                if not was_connected:
                    problem = (
                        f'container "{name}" is not connected to network "{network}" at this time'
                    )
                    help = "connect it earlier, or remove this operation"
                    collector.report(path, "NOT_CONNECTED", problem, help)
                continue
            connected[name].add(network)
            first = next(
                other for other in scenario.list_container_networks(name) if other == network
            )
            if any(
                get(first) != get(network) for get in (get_static_address, get_gateway_priority)
            ):
                collector.report(
                    path,
                    "BAD_VALUE",
                    f'container "{name}" cannot change its "ipv4_address" or "gw_priority" on '
                    f'network "{network}" during a run',
                    "use the same values each time it connects",
                )
            if was_connected:
                problem = (
                    f'container "{name}" is already connected to network "{network}" at this time'
                )
                help = "disconnect it first, or remove this operation"
                collector.report(path, "ALREADY_CONNECTED", problem, help)
            elif exclusive := connected[name] & {"host", "none"}:
                _report_uncombinable_network(collector, path, min(exclusive))
            else:
                _check_attachable(collector, path, network, is_service=False)


def _check_static_addresses(collector: ProblemCollector) -> None:
    """Check that each static address is valid and that no two containers hold it at once."""
    scenario = collector.scenario
    requests: list[tuple[PathTuple, str, str, float]] = [
        (("containers", container, "networks"), container, network, -math.inf)
        for container, spec in scenario.containers.items()
        for network in spec.networks
    ]
    requests += [
        (("operations", index, "connect", container), container, network, operation.at)
        for index, operation in enumerate(scenario.operations)
        for container, network in (operation.connect or {}).items()
        if container in scenario.containers
    ]
    leases: dict[tuple[str, str, str], list[tuple[float, float, str]]] = {}
    for parent_path, container, network, start_ps in requests:
        path = (*parent_path, str(network), "ipv4_address")
        address = get_static_address(network)
        if address is None:
            continue
        if problem := _explain_invalid_address(scenario, network, IPv4Address(address)):
            collector.report(path, "STATIC_ADDRESS", *problem)
            continue
        driver = find_driver(scenario, network)
        node = scenario.containers[container].node if driver and driver.has_subnet_per_node else ""
        end_ps = _disconnect_time_ps(scenario, container, network, start_ps)
        earlier = leases.setdefault((network, node, address), [])
        for other_start_ps, other_end_ps, other in earlier:
            if other != container and other_start_ps < end_ps and start_ps < other_end_ps:
                conflict = f'address {address} is already used by container "{other}"'
                collector.report(path, "STATIC_ADDRESS", conflict, "choose a different address")
                break
        earlier.append((start_ps, end_ps, container))


def _disconnect_time_ps(scenario: Scenario, container: str, network: str, after_ps: float) -> float:
    """Return when a container next disconnects from a network, or infinity if it never does."""
    times_ps = (
        operation.at
        for operation in scenario.operations
        if (operation.disconnect or {}).get(container) == network and operation.at > after_ps
    )
    return min(times_ps, default=math.inf)


def _explain_invalid_address(
    scenario: Scenario, name: str, address: IPv4Address
) -> tuple[str, str] | None:
    """Return an error message and a hint if a static IP address is invalid on a network.

    Returns None if the address is valid.
    """
    network = scenario.networks.get(name)
    if network is None or network.subnet is None:
        return (
            f'a static address needs a configured subnet, but network "{name}" has none',
            'use a network that sets "subnet", or remove "ipv4_address"',
        )
    subnets = list(map(IPv4Network, network.subnets))
    subnet = next((each for each in subnets if address in each), subnets[0])
    first, last = map(IPv4Address, usable_address_range(subnet))
    gateway = IPv4Address(list_assignable_ranges([str(subnet)], network.ip_ranges)[0][0])
    if first <= address <= last and address != gateway:
        return None
    reason = "is reserved in" if address in subnet else "is outside"
    return (
        f'address {address} {reason} the subnet {subnet} of network "{name}"',
        f"use an address from {gateway + 1} to {last}",
    )
