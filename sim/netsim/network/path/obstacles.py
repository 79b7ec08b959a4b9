"""The rules that stop a connection for which the client has a route.

Docker accepts all these configurations, and their containers look healthy.
"""

from __future__ import annotations

from enum import Enum, auto
from typing import Literal, NamedTuple

from netsim.core.messages import Message, message
from netsim.network.drivers.base import is_option_enabled
from netsim.network.drivers.bridge import (
    MASQUERADE_OPTION,
    drops_replies_from_other_hosts,
    get_bridge_gateway_mode,
    masquerades,
)
from netsim.network.model.entities import Model, Task
from netsim.network.path.routing_table import get_routing_table
from netsim.scenario.engine_versions import get_engine_behavior_value


class Rule(Enum):
    """Why the packets of a connection do not arrive."""

    NO_MASQUERADE = auto()  # The client's node drops replies to the client's own address.
    ROUTED_PORT = auto()  # The port is open only at the container's own address.
    ISOLATED_BRIDGES = auto()  # The node does not forward from one bridge to another.
    ISOLATED_CONTAINERS = auto()  # The network does not connect its containers on one node.
    REPLY_THROUGH_LAN = auto()  # The reply bypasses the NAT that the request has passed.


class Obstacle(NamedTuple):
    """A rule that stops all connections of a path.

    Attributes:
        rule: The rule.
        network: The network whose setting or route is to blame.
        endpoint: The container or service whose route is to blame, if any.
    """

    rule: Rule
    network: str
    endpoint: str = ""

    @property
    def effect(self) -> Literal["timeout", "refused"]:
        """How a connection attempt ends."""
        return "refused" if self.rule is Rule.ROUTED_PORT else "timeout"

    def explain(self) -> Message:
        """Return the rule as a clause."""
        network = self.network
        match self.rule:
            case Rule.NO_MASQUERADE:
                return message("cause.no_masquerade", network=network)
            case Rule.ROUTED_PORT:
                return message("cause.routed_port", network=network)
            case Rule.ISOLATED_BRIDGES:
                return message("cause.isolated_bridges", network=network)
            case Rule.ISOLATED_CONTAINERS:
                return message("cause.isolated_containers", network=network)
            case Rule.REPLY_THROUGH_LAN:
                return message("cause.reply_through_lan", network=network, name=self.endpoint)


def find_egress_obstacle(model: Model, source: Task, network: str) -> Obstacle | None:
    """Return what stops a container's connections through a network to other hosts."""
    release = model.scenario.release(source.node.group)
    if drops_replies_from_other_hosts(model.networks[network].spec, release):
        return Obstacle(Rule.NO_MASQUERADE, network)
    return None


def find_closed_port(model: Model, network: str) -> Obstacle | None:
    """Return the rule that keeps a network's published ports closed at the node's addresses."""
    if get_bridge_gateway_mode(model.networks[network].spec) == "routed":
        return Obstacle(Rule.ROUTED_PORT, network)
    return None


def find_reply_obstacle(model: Model, server: Task) -> Obstacle | None:
    """Return what stops the replies from a published port to a client on the nodes' LAN.

    If the server has its own interface on that LAN, the reply leaves there. It keeps the
    container's address, which the client does not know.
    """
    lan = get_routing_table(model, server).lan
    return None if lan is None else Obstacle(Rule.REPLY_THROUGH_LAN, lan, server.endpoint)


def has_lan_address(model: Model, egress_network: str) -> bool:
    """Return whether connections that leave a node through a network come from its LAN."""
    network = model.networks[egress_network]
    if network.driver.publishes_ports:
        return masquerades(network.spec)
    return network.driver.vlan(network.spec) is None


def find_hairpin_obstacle(
    model: Model, source: Task, source_network: str, port_network: str
) -> Obstacle | None:
    """Return what stops a container's connections to a port that its own node publishes.

    Unless docker-proxy answers, the translated packet must be forwarded to the port's bridge.
    """
    if is_hairpin_relayed(model, source, source_network, port_network):
        return None
    release = model.scenario.release(source.node.group)
    if source_network == port_network:
        spec = model.networks[port_network].spec
        is_isolated = model.networks[port_network].driver.isolation_reason(spec, same_node=True)
        if is_isolated and not get_engine_behavior_value("hairpins_without_icc", release):
            return Obstacle(Rule.ISOLATED_CONTAINERS, port_network)
        return None
    if get_engine_behavior_value("isolates_published_ports", release):
        return Obstacle(Rule.ISOLATED_BRIDGES, source_network)
    return None


def is_hairpin_relayed(model: Model, source: Task, source_network: str, port_network: str) -> bool:
    """Return whether docker-proxy relays a container's connections to a port of its own node.

    The port's DNAT rule leaves out its own bridge. While Docker isolated its bridges, it also left
    out every other bridge that masquerades (`skipDNAT`, which 1ad9599da7 removed).
    """
    group = source.node.group
    if not model.scenario.nodes[group].userland_proxy:
        return False
    if source_network == port_network:
        return True
    spec = model.networks[source_network].spec
    is_isolated = get_engine_behavior_value(
        "isolates_published_ports", model.scenario.release(group)
    )
    return is_isolated and is_option_enabled(spec, MASQUERADE_OPTION, default=True)
