"""What becomes of new and open connections as containers and services change networks.

A name resolves on the first of the source's networks that knows it. Any other address is reached
by the source's routing table, and a published port is forwarded on the network of the target's
default route.
"""

from __future__ import annotations

from enum import IntEnum

from netsim.network.drivers.bridge import masquerades
from netsim.network.model.entities import Model
from netsim.network.path.attachments import HOST_NETWORK_NAME, is_on_host_network
from netsim.network.path.reachability import (
    Reachability,
    UnreachableError,
    determine_how_target_is_reached,
    uses_node_address,
)
from netsim.network.path.routing_table import get_routing_table
from netsim.scenario.schema.targets import Target


class PathState(IntEnum):
    """What a path does with the packets of its connections."""

    OPEN = 0
    SILENT = 1  # They get no reply.
    CLOSED = 2  # The target's node answers them with a reset.


def is_chosen_by_dns(model: Model, src: str, target: Target) -> bool:
    """Return whether the network between a source and a target is the one of a DNS record."""
    name = target.host
    if src not in model.tasks or name == src:
        return False
    if model.scenario.is_external(name) or target.node or name in model.nodes:
        return False
    return not is_on_host_network(model, model.tasks[src], target.name)


def get_path_network(model: Model, src: str, reach: Reachability) -> str:
    """Return the network that distinguishes a source's paths to one target.

    It is what `determine_how_target_is_reached` takes as the requested network.
    """
    return reach.source_network if src in model.containers else reach.network


def find_path(
    model: Model, src: str, target: Target, network: str | None = None
) -> Reachability | None:
    """Return how a source reaches a target, if given through `network`, or None if it cannot."""
    try:
        return determine_how_target_is_reached(model, src, target, network)
    except UnreachableError:
        return None


def judge_new_connections(model: Model, src: str, target: Target) -> PathState:
    """Return what becomes of a new connection to an address, with the networks in `model`."""
    reach = find_path(model, src, target)
    if reach is not None:
        states = {None: PathState.OPEN, "timeout": PathState.SILENT, "refused": PathState.CLOSED}
        return states[reach.failure]
    if src in model.tasks:
        to_node = find_path(model, src, Target(target.node)) if target.node else None
        if to_node is None or to_node.failure:
            return PathState.SILENT
    return PathState.CLOSED


def judge_open_connections(model: Model, src: str, target: Target, old: Reachability) -> PathState:
    """Return what becomes of the connections to an address that were opened along a path.

    `model` has the networks after a `connect` or `disconnect`.
    """
    if src in model.containers and not _can_still_send(model, src, target, old.source_network):
        return PathState.SILENT
    server = model.containers.get(old.candidates[0]) if old.candidates else None
    if server is None or not uses_node_address(model, old):
        return PathState.OPEN
    if old.network not in (HOST_NETWORK_NAME, server.gateway_network):
        return PathState.CLOSED  # The port has moved with the default route.
    # Connections to the own node meet the rules of the bridge on which they now arrive.
    keeps_network = src in model.containers and old.kind not in ("own", "proxy")
    now = find_path(model, src, target, old.source_network if keeps_network else None)
    return PathState.SILENT if now is None or now.failure else PathState.OPEN


def _can_still_send(model: Model, src: str, target: Target, interface: str) -> bool:
    """Return whether a container's connections with the address of an interface still work.

    They keep that address, but follow the new routes. The node recognizes them on any of its
    bridges, whereas a macvlan or ipvlan interface bypasses the node's NAT.
    """
    table = get_routing_table(model, model.containers[src])
    is_to_node = not model.scenario.is_external(target.host)
    route = table.find_interface(is_to_node=is_to_node)
    if route is None or interface not in table.interfaces:
        return False
    old = model.networks[interface]
    if not old.driver.publishes_ports or not model.networks[route].driver.has_parent:
        return True
    is_to_own_node = target.node == model.containers[src].node.name
    return not is_to_own_node and not masquerades(old.spec)
