"""Whose addresses the frames of a connection carry between nodes, for the hash of a bond."""

from __future__ import annotations

from typing import NamedTuple

from netsim.network.devices.subinterface import Macvlan
from netsim.network.drivers.bridge import masquerades
from netsim.network.model.entities import Model
from netsim.network.path.reachability import Reachability


class ContainerAddresses(NamedTuple):
    """Where the frames of a connection carry a container's own address instead of its node's.

    Attributes:
        source: Whether they have the client's IP address.
        target: Whether they have the server's IP address.
        has_mac: Whether these containers have their own MAC addresses too.
    """

    source: bool = False
    target: bool = False
    has_mac: bool = False


def find_container_addresses(model: Model, reach: Reachability) -> ContainerAddresses:
    """Return which ends of a path are visible on the wire. Tunnels and NAT hide them."""
    if reach.balancer is not None:
        return ContainerAddresses()
    source = model.networks[reach.egress_network if reach.kind == "host" else reach.network]
    target = model.networks[reach.network]
    is_routed = source.driver.publishes_ports and not masquerades(source.spec)
    has_target_interface = reach.kind in ("direct", "host") and target.driver.has_parent
    devices = (*source.driver.local_devices(source.spec), *target.driver.local_devices(target.spec))
    return ContainerAddresses(
        source=source.driver.has_parent or is_routed,
        target=has_target_interface or reach.uses_container_address,
        has_mac=any(isinstance(device, Macvlan) for device in devices),
    )
