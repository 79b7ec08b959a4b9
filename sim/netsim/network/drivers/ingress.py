"""The routing mesh, which forwards a published port on any node to a task on any node.

Each node has an ingress sandbox that is attached to docker_gwbridge and to the ingress overlay.
IPVS in the sandbox selects the task, and the task's namespace redirects the published port to the
target port. Replies return through the same node.
"""

from __future__ import annotations

from netsim.network.drivers.base import Stages, conntrack_stage
from netsim.network.drivers.overlay import OverlayDriver
from netsim.scenario.schema.networks import NetworkSpec


class IngressDriver(OverlayDriver):
    """Driver of the ingress network: an overlay with an entry point on every node."""

    name = "ingress"

    def sandbox_stages(self, network: NetworkSpec, *, is_new: bool) -> Stages:
        """Return the processing steps that load-balance a request entering the routing mesh.

        They lead from the receiving node's NIC through IPVS in that node's ingress sandbox.
        """
        to_sandbox = (conntrack_stage(is_new=is_new), "nat.dnat", "ip.forward", "bridge", "veth")
        return (*to_sandbox, *self.ipvs_stages(network, is_new=is_new))

    def sandbox_reply_stages(self, network: NetworkSpec) -> Stages:
        """Return the processing steps that a reply passes as it leaves the routing mesh.

        They run on the node that received the request, and undo its address translation.
        """
        return (
            *self.ipvs_reply_stages(network),
            "veth",
            "bridge",
            "conntrack.hit",
            "nat.dnat",
            "ip.forward",
        )

    def redirect_stages(self, *, is_new: bool) -> Stages:
        """Return the processing steps that redirect a published port to the container's port."""
        return (conntrack_stage(is_new=is_new), "nat.redirect")

    def redirect_reply_stages(self) -> Stages:
        """Return the processing steps that restore the published port number in a reply."""
        return ("conntrack.hit", "nat.redirect")
