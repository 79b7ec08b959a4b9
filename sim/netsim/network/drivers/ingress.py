"""The routing mesh: from any node's published port, through the node's ingress sandbox, to a task anywhere.

The sandbox has a leg on docker_gwbridge and one on the ingress overlay. The task's own namespace redirects
the published to the target port. Answers come back through the same node.
"""

from __future__ import annotations

from netsim.network.drivers.base import Stages, conntrack_stage
from netsim.network.drivers.overlay import OverlayDriver
from netsim.scenario.schema.networks import NetworkSpec


class IngressDriver(OverlayDriver):
    """The overlay of the mesh: an overlay with a door on every node."""

    name = "ingress"

    def sandbox_stages(self, network: NetworkSpec, new: bool) -> Stages:
        """From the entry node's card to IPVS's choice and out of the sandbox again."""
        to_sandbox = (conntrack_stage(new), "nat.dnat", "ip.forward", "bridge", "veth")
        return (*to_sandbox, *self.ipvs_stages(network, new))

    def sandbox_reply_stages(self, network: NetworkSpec) -> Stages:
        """From the ingress overlay through the sandbox to the entry node's IP stack, on the way back."""
        return (
            *self.ipvs_reply_stages(network),
            "veth",
            "bridge",
            "conntrack.hit",
            "nat.dnat",
            "ip.forward",
        )

    def redirect_stages(self, new: bool) -> Stages:
        """In the task's namespace: published port to target port."""
        return (conntrack_stage(new), "nat.redirect")

    def redirect_reply_stages(self) -> Stages:
        """In the task's namespace, on the way back."""
        return ("conntrack.hit", "nat.redirect")
