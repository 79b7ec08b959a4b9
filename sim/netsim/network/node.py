"""The hardware and settings of one node, and the names of its resources in the simulation."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from netsim.network.linux.host_profile import HostProfile
from netsim.scenario.instance_types import DEFAULT_ARCHITECTURE
from netsim.scenario.schema.nodes import NicSpec
from netsim.scenario.vpns import VpnImplementation

#: The name that stands for all hosts outside the swarm.
OUTSIDE_ENDPOINT = "outside"


def parallel_link_names(base_name: str, count: int) -> tuple[str, ...]:
    """Return the names of `count` parallel links, formed by appending 1, 2, ... to `base_name`.

    A single link is named `base_name`, without a number.
    """
    return (base_name,) if count == 1 else tuple(f"{base_name}{k}" for k in range(1, count + 1))


def nic_tx_queue_name(machine: str, nic: NicSpec) -> str:
    """Return the resource name of a NIC's transmit queue, such as `worker-1/eth0.tx`."""
    return f"{machine}/{nic.name}.tx"


@dataclass(frozen=True, slots=True)
class SwarmNode:
    """One node of the swarm.

    Attributes:
        name: The group name and a number, such as "worker-1".
        index: Its position among all nodes, from 0.
        group: The name of its node group.
        role: "manager" or "worker".
        cores: The number of CPUs that it sees.
        profile: The CPU cost of packet processing, and the kernel settings.
        nic: Its network interface.
        rx_queues: The number of receive queues of that NIC.
        labels: Its node labels.
        machine: The hypervisor that it runs on, or else its own name.
        physical_machine_core_count: The number of CPUs of that machine.
        hypervisor_nic: The physical NIC that it shares through a virtual switch, or None if its
            own NIC connects to the fabric.
        speed_with_busy_smt_sibling: The relative speed of a hardware thread while its sibling is
            busy, or None without SMT.
        fabric_mtu_bytes: The largest IP packet that the switches forward, or None for no limit.
        memory_bytes: Its memory, or None if memory never runs out.
        hostname: The value that `node.hostname` constraints match. If empty, they match `name`.
        engine_labels: The labels of its Docker Engine.
        vpn: The VPN that carries its traffic to other nodes, if any.
        inter_node_interface_mtu_bytes: The MTU of its interface to other nodes, or None if that is
            the NIC.
        availability: "active", "pause" or "drain", when the stack is deployed.
        architecture: The value that `node.platform.arch` constraints match.
    """

    name: str
    index: int
    group: str
    role: str
    cores: int
    profile: HostProfile
    nic: NicSpec
    rx_queues: int
    labels: Mapping[str, str]
    machine: str
    physical_machine_core_count: int
    hypervisor_nic: NicSpec | None = None
    speed_with_busy_smt_sibling: float | None = None
    fabric_mtu_bytes: int | None = None
    memory_bytes: int | None = None
    hostname: str = ""
    engine_labels: Mapping[str, str] = field(default_factory=dict)
    vpn: VpnImplementation | None = None
    inter_node_interface_mtu_bytes: int | None = None
    availability: str = "active"
    architecture: str = DEFAULT_ARCHITECTURE

    @property
    def is_active(self) -> bool:
        """Whether it gets new tasks when the stack is deployed."""
        return self.availability == "active"

    @property
    def is_virtual_machine(self) -> bool:
        """Whether the node is a virtual machine on one of the scenario's hypervisors."""
        return self.machine != self.name

    @property
    def uses_rps(self) -> bool:
        """Whether Receive Packet Steering spreads packets over all CPUs. RFS takes precedence."""
        return "rps" in self.nic.offloads and "rfs" not in self.nic.offloads and self.cores > 1

    @property
    def tx_resource(self) -> str:
        """The name of the NIC's transmit queue in the simulation, such as `worker-1/eth0.tx`.

        The links of a bonded NIC append their number to this name.
        """
        return nic_tx_queue_name(self.name, self.nic)

    @property
    def effective_mtu_bytes(self) -> int:
        """The largest IP packet that can reach the node: the lower of the NIC and fabric MTUs."""
        return min(self.nic.mtu, self.fabric_mtu_bytes or self.nic.mtu)

    @property
    def underlay_mtu_bytes(self) -> int:
        """The MTU of the route to other nodes, from which tunnels derive the path MTU."""
        return self.inter_node_interface_mtu_bytes or self.nic.mtu

    @property
    def vpn_header_bytes(self) -> int:
        """The bytes that the VPN adds to each packet, or 0 without a VPN."""
        return 0 if self.vpn is None else self.vpn.header_bytes

    @property
    def max_unfragmented_bytes(self) -> int:
        """The largest IP packet that reaches another node in one piece, without VPN headers."""
        return min(self.underlay_mtu_bytes, self.nic.mtu - self.vpn_header_bytes)

    @property
    def max_receivable_bytes(self) -> int:
        """The largest IP packet that can arrive from another node, without VPN headers."""
        return self.effective_mtu_bytes - self.vpn_header_bytes

    @property
    def link_count(self) -> int:
        """The number of physical links of the NIC, which is more than 1 for a bond."""
        return 1 if self.nic.bond is None else self.nic.bond.links

    @property
    def tx_queue_names_per_link(self) -> tuple[str, ...]:
        """The resource names of the transmit queues, one per link."""
        return parallel_link_names(self.tx_resource, self.link_count)

    @property
    def switch_port_names_per_link(self) -> tuple[str, ...]:
        """The resource names of the switch ports that lead to the node, one per link."""
        return parallel_link_names(self.switch_port_name, self.link_count)

    @property
    def cpu_resource_name(self) -> str:
        """The name of the node's CPUs in the simulation, such as `worker-1/cpu`.

        Virtual machines on the same hypervisor share one name, because they share its CPUs.
        """
        return f"{self.machine}/cpu"

    @property
    def switch_port_name(self) -> str:
        """The name of the switch port that leads to this node, such as `switch/worker-1`.

        The links of a bonded NIC append their number to this name.
        """
        return f"switch/{self.name}" if self.nic.bond is None else f"switch/{self.name}/"
