"""The networks that a connection can use over time, as containers and services change networks.

A name resolves on the first of the source's networks that knows it. External traffic uses the
source's default route. A published port is forwarded on the network of the target's default route.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum

from netsim.network.drivers.gateway import choose_gateway_network
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model
from netsim.network.path.attachments import is_on_host_network
from netsim.network.path.reachability import UnreachableError, determine_how_target_is_reached
from netsim.scenario.schema.attachments import get_gateway_priority
from netsim.scenario.schema.targets import Target


class NetworkSelectionMethod(Enum):
    """The mechanism that decides through which network a source reaches a target."""

    FIXED = 0  # The network never changes.
    DNS_NAME = 1  # The first network on which the source's resolver finds the name.
    DEFAULT_ROUTE = 2  # The network of the source's default route.
    PUBLISHED_PORT = 3  # The network of the target's default route.


def get_network_selection_method(model: Model, src: str, target: Target) -> NetworkSelectionMethod:
    """Return how the network between a source and a target is chosen, such as by DNS name.

    The source is the name of a task or a node, or "outside".
    """
    name = target.host
    if src == OUTSIDE_ENDPOINT:
        return (
            NetworkSelectionMethod.PUBLISHED_PORT
            if name in model.containers and model.ports_of(name)
            else NetworkSelectionMethod.FIXED
        )
    if src not in model.tasks or name == src:
        return NetworkSelectionMethod.FIXED
    if (
        model.scenario.is_external(name)
        or target.node
        or name in model.nodes
        or is_on_host_network(model, model.tasks[src], target.name)
    ):
        return (
            NetworkSelectionMethod.DEFAULT_ROUTE
            if src in model.containers
            else NetworkSelectionMethod.FIXED
        )
    return NetworkSelectionMethod.DNS_NAME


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


def is_reachable_through(model: Model, src: str, target: Target, network: str) -> bool:
    """Return whether `src` can reach `target` through the Docker network named `network`.

    The check does not consider when containers connect to or disconnect from the network.
    """
    try:
        return determine_how_target_is_reached(model, src, target, network).network == network
    except UnreachableError:
        return False
