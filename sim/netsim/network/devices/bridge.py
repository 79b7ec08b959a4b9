"""The Linux bridge: docker0, docker_gwbridge, user-defined bridges, and one for each overlay."""

from __future__ import annotations

from netsim.network.devices.base import Device
from netsim.network.node import SwarmNode


class Bridge(Device):
    """A software switch that connects the containers of one network on one node.

    A packet is counted each time that it crosses the bridge. A request to a VIP crosses it twice on
    the client's node: on the way to IPVS, and on the way from there to the backend.

    Handlers in `simulation.dataplane.handlers`: `skb.sum_stage_costs` (CPU time).
    """

    stages = ("bridge",)
    counter_name = "bridge"
    #: Linux numbers bridge ports with 10 bits and reserves port 0 (net/bridge/br_private.h).
    max_ports = 1023

    @staticmethod
    def max_flooded_ports(node: SwarmNode) -> int:
        """Return the number of ports up to which a broadcast, such as ARP, reaches all of them.

        A bridge copies a broadcast to all ports at once, and the copies can overflow the CPU's
        packet backlog. The lost copies are always those for the oldest ports (br_flood in
        net/bridge/br_forward.c, enqueue_to_backlog in net/core/dev.c, moby#44973).
        """
        return int(node.profile.kernel["netdev_max_backlog"]) + 1

    @property
    def packets(self) -> int:
        """The number of packets that the bridge has forwarded."""
        return self._read_traffic().packets

    @property
    def bytes(self) -> int:
        """The total size of the forwarded packets, including their IP and TCP or UDP headers."""
        return self._read_traffic().bytes
