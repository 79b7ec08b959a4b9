"""The networks that a connection can use over time, as containers and services change networks.

A name resolves on the first of the source's networks that knows it. External traffic uses the
source's default route. A published port is forwarded on the network of the target's default route.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum

from netsim.network.drivers.gateway import choose_gateway_network
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model
from netsim.network.path.reachability import (
    UnreachableError,
    can_publish_ports,
    determine_how_target_is_reached,
    is_on_host_network,
    shared_networks,
    strip_tasks_prefix,
)
from netsim.scenario.schema.attachments import get_gateway_priority


class NetworkSelectionMethod(Enum):
    """The mechanism that decides through which network a source reaches a target."""

    FIXED = 0  # The network never changes.
    DNS_NAME = 1  # The first network on which the source's resolver finds the name.
    DEFAULT_ROUTE = 2  # The network of the source's default route.
    PUBLISHED_PORT = 3  # The network of the target's default route.


def get_network_selection_method(model: Model, src: str, target: str) -> NetworkSelectionMethod:
    """Return how the network between a source and a target is chosen, such as by DNS name.

    The source is the name of a task or a node, or "outside".
    """
    name = target.partition(":")[0]
    if src == OUTSIDE_ENDPOINT:
        return (
            NetworkSelectionMethod.PUBLISHED_PORT
            if name in model.containers and model.ports_of(name)
            else NetworkSelectionMethod.FIXED
        )
    if src not in model.tasks or name == src:
        return NetworkSelectionMethod.FIXED
    endpoint = strip_tasks_prefix(model, name)
    if (
        name == OUTSIDE_ENDPOINT
        or name in model.nodes
        or is_on_host_network(model, model.tasks[src], endpoint)
    ):
        return (
            NetworkSelectionMethod.DEFAULT_ROUTE
            if src in model.containers
            else NetworkSelectionMethod.FIXED
        )
    return NetworkSelectionMethod.DNS_NAME


def list_networks_reaching_target(model: Model, src: str, target: str) -> tuple[str, ...]:
    """List every network through which a source reaches a target at some time during the run.

    Args:
        model: The swarm.
        src: A task, a container, a node or "outside".
        target: The target as written in the scenario.

    Returns:
        The network names, starting with the one that `resolve_target` selects.

    Raises:
        UnreachableError: The source cannot reach the target.
    """
    first = determine_how_target_is_reached(model, src, target).network
    if not any(
        operation.connect or operation.disconnect or operation.list_network_updates()
        for operation in model.scenario.operations
    ):
        return (first,)
    selector = get_network_selection_method(model, src, target)
    if selector == NetworkSelectionMethod.DNS_NAME:
        networks: Iterable[str] = shared_networks(
            model, model.tasks[src], strip_tasks_prefix(model, target.partition(":")[0])
        )
    elif selector == NetworkSelectionMethod.DEFAULT_ROUTE:
        networks = _default_route_networks_over_time(model, src)
    elif (
        selector == NetworkSelectionMethod.PUBLISHED_PORT
        and model.networks[first].driver.publishes_ports
    ):
        networks = (
            n
            for n in _default_route_networks_over_time(model, target.partition(":")[0])
            if can_publish_ports(model, n)
        )
    else:
        return (first,)
    usable = (name for name in networks if _is_reachable_through(model, src, target, name))
    return tuple(dict.fromkeys((first, *usable)))


def find_default_route_network(model: Model, container: str, networks: Iterable[str]) -> str | None:
    """Return the network of a container's default route while it is on the given networks."""
    # The task's own entries are used because they hold the gateway priority.
    known = (network for network in model.tasks[container].networks if network in set(networks))
    return choose_gateway_network(
        (n, model.networks[n].spec, get_gateway_priority(n)) for n in known
    )


def initial_networks(model: Model, container: str) -> set[str]:
    """Return the networks that a task or container is on when the simulation starts."""
    task = model.tasks[container]
    return set(task.spec.networks or task.networks[:1] if task.service is None else task.networks)


def _default_route_networks_over_time(model: Model, container: str) -> list[str]:
    """Return the networks that hold a container's default route during the run, in time order."""
    attached = initial_networks(model, container)
    routes = [find_default_route_network(model, container, attached)]
    for operation in sorted(model.scenario.operations, key=lambda operation: operation.at):
        attached |= {
            network for name, network in (operation.connect or {}).items() if name == container
        }
        attached -= {
            network for name, network in (operation.disconnect or {}).items() if name == container
        }
        routes.append(find_default_route_network(model, container, attached))
    return [network for network in dict.fromkeys(routes) if network is not None]


def _is_reachable_through(model: Model, src: str, target: str, network: str) -> bool:
    try:
        return determine_how_target_is_reached(model, src, target, network).network == network
    except UnreachableError:
        return False
