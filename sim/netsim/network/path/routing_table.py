"""The routing table of a container: through which interface it sends to an address.

Each interface has a route to its own subnet, and one has the default route. The longest prefix
wins, and nothing tries a second interface. A reply follows the table of its own sender.

A scenario gives nodes no addresses, so the first untagged macvlan or ipvlan network of a NIC is
taken to have the subnet of the nodes' LAN.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from typing import NamedTuple

from netsim.network.drivers.gateway import choose_gateway_network
from netsim.network.drivers.subinterface import is_bridged_to_lan
from netsim.network.model.entities import Model, Task, cached_per_swarm
from netsim.scenario.schema.attachments import get_gateway_priority


class RoutingTable(NamedTuple):
    """The routes of a container. An interface has the name of its network.

    Attributes:
        interfaces: All interfaces, including the one on docker_gwbridge.
        lan: The interface whose subnet holds the nodes' addresses, if there is one.
        default: The interface of the default route, if there is one.
    """

    interfaces: frozenset[str]
    lan: str | None
    default: str | None

    def find_interface(self, *, is_to_node: bool) -> str | None:
        """Return the interface toward a node or an external host, or None without a route."""
        if is_to_node and self.lan is not None:
            return self.lan
        return self.default


def get_routing_table(model: Model, task: Task) -> RoutingTable:
    """Return the routes that a task or container has now."""
    interfaces = set(task.attached_networks)
    if task.gateway_network is not None:
        interfaces.add(task.gateway_network)
    lan = next((name for name in _list_lan_networks(model) if name in interfaces), None)
    return RoutingTable(frozenset(interfaces), lan, task.gateway_network)


@cached_per_swarm
def _list_lan_networks(model: Model) -> list[str]:
    """Return the networks that share the nodes' subnet. Docker allows only one for each NIC."""
    by_parent: dict[str | None, str] = {}
    for name, network in model.networks.items():
        if is_bridged_to_lan(network.driver, network.spec):
            by_parent.setdefault(network.spec.parent, name)
    return list(by_parent.values())


def reattach(model: Model, container: Task, attached: Collection[str]) -> Task:
    """Return a container as it is while it is on only some of its networks.

    Docker chooses the default route anew after each `connect` and `disconnect`. It adds the
    interface on docker_gwbridge if that is needed, and removes it once another network has a
    gateway (`clearDefaultGW` in daemon/libnetwork/default_gateway.go).
    """
    # The container's own entries hold the gateway priorities.
    networks = [name for name in container.networks if name in attached]
    gateway = choose_gateway_network(
        (name, model.networks[name].spec, get_gateway_priority(name)) for name in networks
    )
    detached = frozenset(container.networks).difference(attached)
    return replace(container, gateway_network=gateway, detached_networks=detached)
