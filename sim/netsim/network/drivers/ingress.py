"""The routing mesh, which forwards a published port on any node to a task on any node.

Each node has an ingress sandbox that is attached to docker_gwbridge and to the ingress overlay.
IPVS in the sandbox selects the task, and the task's namespace redirects the published port to the
target port. Replies return through the same node.
"""

from __future__ import annotations

from netsim.network.devices import Bridge, Ipvs, Veth
from netsim.network.devices.base import Devices
from netsim.network.devices.nat import Nat, PortRedirect
from netsim.network.drivers.gwbridge import GWBRIDGE_NAME
from netsim.network.drivers.overlay import OverlayDriver
from netsim.scenario.schema.networks import NetworkSpec


class IngressDriver(OverlayDriver):
    """Driver of the ingress network: an overlay with an entry point on every node."""

    name = "ingress"

    def sandbox_devices(self, network: NetworkSpec) -> Devices:
        """Return the devices between the routing mesh's IPVS and the NIC of the entry node."""
        return (Ipvs(), Veth(), Bridge(network=GWBRIDGE_NAME), Nat("dnat"))

    def task_devices(self, network: NetworkSpec) -> Devices:
        """Return the devices that routing mesh traffic passes inside the receiving task."""
        return (PortRedirect(),)
