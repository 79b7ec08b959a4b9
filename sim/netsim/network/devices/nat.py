"""Netfilter: connection tracking, and the NAT of docker_gwbridge, bridges and published ports.

The tables behind these devices are in `netsim.network.linux.conntrack`, and the choice of a source
port is in `netsim.network.linux.nat`.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Literal

from typing_extensions import override

from netsim.network.devices.base import Device, Direction, Stages
from netsim.network.devices.counters import require_counter_source
from netsim.network.path_builder import PathBuilder

FORWARDING_STAGE = "ip.forward"


class Conntrack(Device):
    """Connection tracking. A connection's first packet creates an entry, and others look it up.

    Handlers in `simulation.dataplane.handlers`: `conntrack.admit_packet`.
    """

    @override
    def list_stages(self, direction: Direction, *, is_new: bool) -> Stages:
        return ("conntrack.new" if is_new else "conntrack.hit", *self.stages)


class ConntrackLookup(Device):
    """The CPU time of conntrack in a container, or for the outer packets of a tunnel.

    Their entries are not part of a path. See `conntrack.namespaces` and `conntrack.side_flows`.

    Handlers in `simulation.dataplane.handlers`: `skb.sum_stage_costs` (CPU time).
    """

    stages = ("conntrack.hit",)
    is_free_for_bulk = True


class HostConntrack(Conntrack):
    """Connection tracking for a host's own sockets, where no address is translated.

    Handlers in `simulation.dataplane.handlers`: `conntrack.admit_packet`.
    """

    is_free_for_bulk = True

    @override
    def _add_stage(self, path: PathBuilder, name: str, **fields: Any) -> None:
        if name == "conntrack.new":
            path.add_cpu_stage(name, **fields)
        else:
            super()._add_stage(path, name, **fields)


class Router(Conntrack):
    """Forwards packets between a bridge and the NIC without changing their addresses.

    Handlers in `simulation.dataplane.handlers`: `conntrack.admit_packet`.
    """

    stages = (FORWARDING_STAGE,)


class PortRedirect(Conntrack):
    """Rewrites a routing mesh port to the target port, inside the task's network namespace.

    Handlers in `simulation.dataplane.handlers`: `conntrack.admit_packet`.
    """

    stages = ("nat.redirect",)


@dataclass(frozen=True)
class Nat(Conntrack):
    """Forwards packets between a bridge and the NIC, and translates their addresses.

    The counters of `Host.nat` cover both kinds of translation, for requests and for replies.

    Handlers in `simulation.dataplane.handlers`: `conntrack.admit_packet`.

    Attributes:
        kind: "snat" masquerades the connections that containers open to other hosts. "dnat"
            forwards a published port to a container or to the routing mesh.
    """

    kind: Literal["snat", "dnat"] = "snat"

    @property
    @override
    def counter_name(self) -> str:
        return f"nat.{self.kind}"

    @override
    def list_stages(self, direction: Direction, *, is_new: bool) -> Stages:
        return *super().list_stages(direction, is_new=is_new), f"nat.{self.kind}", FORWARDING_STAGE

    @property
    def snat_packets(self) -> int:
        """The number of packets of outgoing connections whose source address was translated."""
        return self._read_traffic(counter_name="nat.snat").packets

    @property
    def dnat_packets(self) -> int:
        """The number of packets of connections to published ports, which use destination NAT."""
        return self._read_traffic(counter_name="nat.dnat").packets

    @property
    def translated_packets(self) -> int:
        """The number of packets that went through either source or destination NAT."""
        return self.snat_packets + self.dnat_packets

    @property
    def conntrack_entries(self) -> int:
        """The current conntrack entries in all namespaces of the node, including its containers.

        An expired entry is removed when the simulation next tracks a packet on any node.
        """
        return require_counter_source(self.source).read_conntrack_entries(self.node)
