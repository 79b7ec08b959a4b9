"""The interface through which devices read their counters from a running simulation.

Totals, such as packets and bytes, cover the measured period: they are 0 during the warm-up. Other
values, such as queue lengths and table sizes, describe the current moment.

Packet counts include handshakes and retransmissions. They include the ACKs that the sender waits
for, and one for each other skb with several segments. They do not include delayed ACKs, DNS queries
or the control plane's traffic.
"""

from __future__ import annotations

from typing import NamedTuple, Protocol

from netsim.core.errors import NetsimError


class Traffic(NamedTuple):
    """A number of packets and their total size in bytes."""

    packets: int
    bytes: int


class LinkCounters(NamedTuple):
    """The counters of a NIC's transmit queue or of a switch port.

    Attributes:
        packets: The frames that it has sent or started to send.
        bytes: Their size on the wire, including Ethernet framing.
        drops: The packet buffers (skbs) that it has dropped because it was full or down.
        queue_delay_s: The time that it needs to send its current backlog.
    """

    packets: int
    bytes: int
    drops: int
    queue_delay_s: float


class CpuCounters(NamedTuple):
    """The counters of a node's CPUs.

    Attributes:
        busy_s: The CPU time used, summed over the cores.
        available_s: The CPU time that the cores could have provided.
        runnable_threads: The threads that are running or waiting for a core now.
    """

    busy_s: float
    available_s: float
    runnable_threads: int


class CounterSource(Protocol):
    """Reads counters from a simulation without changing it. Nodes are identified by name."""

    def read_traffic(self, node: str, device: str, network: str, direction: str) -> Traffic:
        """Return the packets and bytes that have passed one kind of device on a node.

        Args:
            node: The name of the node.
            device: The kind of device, such as "bridge", "vxlan", "ipvs" or "nat.snat".
            network: The name of a Docker network, or "" for all networks.
            direction: "outbound" or "inbound" as seen from the container, or "" for both.
        """

    def read_link(self, resource: str) -> LinkCounters:
        """Return the counters of a link, such as `worker-1/eth0.tx` or `switch/worker-1`."""

    def read_receive_drops(self, node: str) -> int:
        """Return the number of skbs that a node's receive queues have dropped."""

    def read_cpu(self, node: str) -> CpuCounters:
        """Return the counters of a node's CPUs."""

    def read_conntrack_entries(self, node: str) -> int:
        """Return the number of conntrack entries in all network namespaces of a node."""

    def read_ipvs_connection_total(self, node: str) -> int:
        """Return the number of connections for which IPVS on a node has selected a backend."""

    def read_ipvs_connections_by_task(self, node: str) -> dict[str, int]:
        """Return the number of active connections in a node's IPVS, by the name of the task."""


def require_counter_source(source: CounterSource | None) -> CounterSource:
    """Return the simulation that a device reads its live counters from, which must not be None.

    Raises:
        NetsimError: The device is not part of a simulation.
    """
    if source is None:
        raise NetsimError("only the devices of a simulation have counters; use Simulation.hosts")
    return source
