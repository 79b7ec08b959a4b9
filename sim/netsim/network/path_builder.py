"""Collects the stages of a packet path, and holds the packet's state from device to device."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from netsim.network.linux.flow_hash import HashInput
from netsim.network.linux.host_profile import EXTRA_STAGE_INSERTION_RULES, StageCost
from netsim.network.node import SwarmNode
from netsim.network.stage import PacketPath, PacketStage, StageExecutionContext
from netsim.network.traffic import TrafficKind

#: IPv4 header 20, TCP header 20, timestamps 12 (RFC 7323), per wire packet.
TCP_IP_HEADER_BYTES = 52
#: IPv4 header 20, UDP header 8.
UDP_IP_HEADER_BYTES = 28
CPU_WAKEUP_STAGE = "core.wake"  # A pure delay that uses no CPU time.
STAGES_FOLLOWED_BY_EXTRA_STAGES = {
    name for after, _ in EXTRA_STAGE_INSERTION_RULES.values() for name in after
}


class PathBuilder:
    """Collects the processing steps (stages) of a packet as it passes one device after another.

    Args:
        mtu_bytes: The largest IP packet that the sender creates.
        udp: Whether the packet is a datagram, which is never segmented or merged.
        can_fragment: Whether a node fragments tunnel packets that exceed its NIC's MTU.
        find_pmtu_black_hole_bytes: Returns the inner packet size above which a node's tunnel
            silently drops TCP packets, or None if it drops none.

    Attributes:
        node: The node that is processing the packet; see `set_cpu_context`.
        header_bytes: The headers that currently count against the MTU.
        is_encapsulated: Whether a tunnel on the current node has wrapped the packet.
        traffic_kind: The `TrafficKind` that a firewall between two nodes would see now.
        outer_hash_input: The `HashInput` of a device that hashes the outermost addresses and ports.
        is_segmented: Whether each wire packet is currently a separate skb.
        black_hole_bytes: The payload size above which the most recent tunnel drops packets, or -1.
        fragments: The number of IP fragments of a payload above `unfragmented_bytes`. Each has at
            most `fragment_mtu_bytes`.
        has_container_ips: Whether the frames between nodes carry a container's own IP address.
        has_container_macs: Whether they also carry its MAC address.
        uses_lro: Whether the receiving NIC has merged the packets (large receive offload).
        is_between_vms_on_same_hypervisor: Whether the packet has only crossed a hypervisor's
            virtual switch.
    """

    node: SwarmNode

    def __init__(
        self,
        mtu_bytes: int,
        *,
        udp: bool = False,
        can_fragment: bool = False,
        find_pmtu_black_hole_bytes: Callable[[SwarmNode], int | None] = lambda node: None,
    ) -> None:
        self.udp = udp
        self.can_fragment = can_fragment
        self.find_pmtu_black_hole_bytes = find_pmtu_black_hole_bytes
        self.transport_header_bytes = UDP_IP_HEADER_BYTES if udp else TCP_IP_HEADER_BYTES
        self.header_bytes = self.transport_header_bytes
        self.mss_bytes = mtu_bytes - self.transport_header_bytes
        self.stages: list[PacketStage] = []
        self.context = StageExecutionContext.THREAD
        self.is_destination = False
        self.traffic_kind = TrafficKind.OTHER
        self.outer_hash_input = HashInput.PORTS
        self.has_container_ips = self.has_container_macs = False
        self.is_encapsulated = self.is_segmented = self.uses_lro = (
            self.is_between_vms_on_same_hypervisor
        ) = False
        self.black_hole_bytes = self.unfragmented_bytes = -1
        self.fragments, self.fragment_mtu_bytes = 1, 0
        self.packets_per_rx_batch = self.tsq_limit_bytes = 0
        self._first_stage_on_node = 0

    def build(self) -> PacketPath:
        """Return the finished path."""
        return PacketPath(
            tuple(self.stages), self.mss_bytes, self.packets_per_rx_batch, self.tsq_limit_bytes
        )

    def set_cpu_context(
        self, node: SwarmNode, context: StageExecutionContext, *, is_destination: bool = False
    ) -> None:
        """Set the node and execution context for the CPU processing steps that are added next.

        Args:
            node: The node that runs them.
            context: Whether they run in a thread or in softirq.
            is_destination: Whether an application on this node reads the packet.
        """
        self.node, self.context, self.is_destination = node, context, is_destination
        self._cpu_resource_name = node.cpu_resource_name

    @property
    def inner_hash_input(self) -> int:
        """The `HashInput` of `skb->hash`. It is the socket's only until the first link."""
        return HashInput.PORTS if self._first_stage_on_node else HashInput.SOCKET

    @property
    def address_hash_input(self) -> int:
        """The `HashInput` of a device that sees only the outermost addresses."""
        is_tunneled = self.traffic_kind & TrafficKind.OVERLAY
        return HashInput.TUNNEL_HOSTS if is_tunneled else HashInput.HOSTS

    def has_passed_on_this_node(self, name: str) -> bool:
        """Return whether the packet has already passed the step `name` on the current node."""
        return any(stage.stage == name for stage in self.stages[self._first_stage_on_node :])

    def get_cost(self, name: str) -> StageCost:
        """Return the CPU cost of the processing step `name` for this packet on the current node.

        The cost is higher once a large buffer has been split into individual packets.
        """
        cost = self.node.profile.cost(name)
        return self.with_cross_core_penalty(
            convert_to_per_packet_cost(cost) if self.is_segmented else cost
        )

    def get_cost_per_message(self, name: str) -> StageCost:
        """Return what one small packet pays for the step `name`, as a cost for each message."""
        cost = self.node.profile.cost(name)
        is_thread = self.context is StageExecutionContext.THREAD
        cold_ps = cost.cold_start_ps if is_thread else 0
        return StageCost(message_ps=cost.fixed_ps + cost.message_ps + cold_ps)

    def with_cross_core_penalty(self, cost: StageCost) -> StageCost:
        """Return `cost` plus the penalty for handing received data from one CPU core to another.

        The penalty applies only on a destination node with several cores and without RFS.
        """
        if not (
            self.is_destination
            and cost.cross_core_slowdown_per_mille
            and self.node.cores > 1
            and "rfs" not in self.node.nic.offloads
        ):
            return cost
        factor_per_mille = 1000 + cost.cross_core_slowdown_per_mille
        return replace(
            cost,
            fixed_ps=cost.fixed_ps * factor_per_mille // 1000,
            per_packet_ps=cost.per_packet_ps * factor_per_mille // 1000,
            per_byte_fs=cost.per_byte_fs * factor_per_mille // 1000,
            message_ps=cost.message_ps * factor_per_mille // 1000,
        )

    def add_cpu_stage(self, name: str, cost: StageCost | None = None, **fields: Any) -> None:
        """Add a stage that runs on the current node's CPUs.

        Args:
            name: The stage's name in `data/stages.yaml`.
            cost: Its cost, if that differs from `get_cost(name)`.
            **fields: Further fields of the `PacketStage`.
        """
        if name == CPU_WAKEUP_STAGE:
            self.add_delay(self.node.name, name, self.node.profile.cost(name).fixed_ps)
            return
        cost = cost or self.get_cost(name)
        is_softirq = self.context is StageExecutionContext.SOFTIRQ
        stage = PacketStage(
            name,
            self.node.name,
            self.context,
            self._cpu_resource_name,
            cost.fixed_ps,
            cost.per_packet_ps,
            cost.per_byte_fs,
            per_core_slowdown_per_mille=cost.per_core_slowdown_per_mille if is_softirq else 0,
            conntrack_collision_cost_ps=cost.conntrack_collision_cost_ps if is_softirq else 0,
            cold_start_ps=cost.cold_start_ps,
            message_ps=cost.message_ps,
            split_write_ps=cost.split_write_ps,
            **fields,
        )
        self.stages.append(stage)

    def add_cpu_time(
        self, name: str, fixed_ps: int, per_packet_ps: int, per_byte_fs: int = 0, **fields: Any
    ) -> None:
        """Append the CPU processing step `name`, with costs that are given instead of looked up.

        The costs are per packet buffer (`fixed_ps`), per packet on the wire, and per payload byte
        in femtoseconds. `fields` are passed on to the new `PacketStage`.
        """
        location = self.node.name, self.context, self._cpu_resource_name
        self.stages.append(
            PacketStage(name, *location, fixed_ps, per_packet_ps, per_byte_fs, **fields)
        )

    def list_extra_stages_after(self, name: str) -> list[str]:
        """Return the extra processing steps that follow the step `name` on the current node.

        The rules are in `data/stages.yaml`.

        An example is the hypervisor's vhost processing, which follows a virtual machine's NIC.
        """
        node = self.node
        return [
            stage
            for stage, (after, guests) in EXTRA_STAGE_INSERTION_RULES.items()
            if name in after
            and (node.hypervisor_nic is not None if guests else node.profile.cost(stage).has_cost)
        ]

    def add_extra_stages_after(self, name: str) -> None:
        """Append the extra steps, such as hypervisor processing, that follow the step `name`."""
        if name not in STAGES_FOLLOWED_BY_EXTRA_STAGES:
            return
        for stage in self.list_extra_stages_after(name):
            self.add_cpu_stage(stage)

    def add_delay(self, location: str, name: str, delay_ps: int, bytes_added: int = 0) -> None:
        """Append a fixed delay, such as wire latency, that occupies no CPU or link.

        `location` is the node or switch where the step `name` happens. `bytes_added` is the number
        of header bytes that the step adds to each packet.
        """
        self.stages.append(
            PacketStage(
                name, location, StageExecutionContext.DELAY, None, delay_ps, bytes_added=bytes_added
            )
        )

    def add_link(
        self, location: str, name: str, resource: str, bytes_added: int = 0, link_count: int = 1
    ) -> None:
        """Append the transmission of the packet over a link.

        Args:
            location: The node or switch that transmits.
            name: The name of the processing step.
            resource: The name of the link, such as `worker-1/eth0.tx`.
            bytes_added: The header bytes that the step adds to each packet.
            link_count: The number of parallel links, of which each flow uses one.
        """
        self.stages.append(
            PacketStage(
                name,
                location,
                StageExecutionContext.LINK,
                resource,
                bytes_added=bytes_added,
                max_payload_bytes=self.unfragmented_bytes if self.fragments > 1 else None,
                link_count=link_count,
                fragments=self.fragments,
                traffic_kind=self.traffic_kind,
                hash_input=self.outer_hash_input,
                is_split=self.is_segmented,
            )
        )
        self._first_stage_on_node = len(self.stages)
        self.is_encapsulated = False

    def discover_path_mtu_at_last_link(self) -> None:
        """Let an external sender learn the path MTU by ICMP at the link that was added last."""
        links = (i for i, x in enumerate(self.stages) if x.context is StageExecutionContext.LINK)
        index = max(links)
        link = self.stages[index]
        self.stages[index] = link._replace(traffic_kind=link.traffic_kind | TrafficKind.ICMP)


def convert_to_per_packet_cost(cost: StageCost) -> StageCost:
    """Convert a cost per packet buffer (skb) to a cost per packet, for already segmented data."""
    return replace(cost, fixed_ps=0, per_packet_ps=cost.per_packet_ps + cost.fixed_ps)
