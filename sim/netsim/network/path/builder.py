"""Builds a packet path stage by stage, and tracks segmentation, offloads and fragmentation."""

from __future__ import annotations

from dataclasses import replace
from enum import Enum
from itertools import takewhile

from netsim.network.drivers.registry import header_bytes_by_stage
from netsim.network.linux.host_profile import FOLLOW_UP_STAGE_RULES, StageCost
from netsim.network.model.entities import (
    OUTSIDE_ENDPOINT,
    DeployedNetwork,
    Model,
    SwarmNode,
    nic_tx_queue_name,
)
from netsim.network.model.fabric import (
    BACKPLANE_RESOURCE_NAME,
    DIRECTION_DOWNLINK,
    DIRECTION_UPLINK,
    DIRECTION_WAN,
    fabric_port_name,
    rack_of,
    site_of,
)
from netsim.network.model.mtu_checks import pmtu_black_hole_threshold_bytes
from netsim.network.path.stage import PacketPath, PacketStage, StageExecutionContext

#: IPv4 header 20, TCP header 20, timestamps 12 (RFC 7323), per wire packet.
TCP_IP_HEADER_BYTES = 52
#: IPv4 header 20, UDP header 8.
UDP_IP_HEADER_BYTES = 28
#: Preamble 8, Ethernet header 14, FCS 4, inter-frame gap 12 (IEEE 802.3).
ETHERNET_OVERHEAD_BYTES = 38
IP_HEADER_BYTES = 20  # IPv4 header without options (RFC 791)
#: TCP acknowledges every second segment (RFC 9293, 3.8.6.3), so without GRO a receiver processes
#: packets in pairs.
SEGMENTS_PER_ACK = 2
#: The offloads that a NIC needs to segment, and to merge, TCP packets.
TSO_OFFLOADS, GRO_OFFLOADS = {"tso", "tx-checksum"}, {"gro", "rx-checksum"}
CPU_WAKEUP_STAGE = "core.wake"  # A pure delay that uses no CPU time.
ENCAP_STAGES = ("vxlan.encap", "geneve.encap")
#: Tunnel devices apply GRO to the inner packets regardless of the NIC's offloads (gro_cells_receive
#: in vxlan_rcv and geneve_rx).
DECAP_STAGES = ("vxlan.decap", "geneve.decap")
#: The receive stages of a packet for the node's own network namespace.
HOST_RECEIVE_STAGES = ("nic.rx", "ip.recv")
TCP_ACK_STAGE = "tcp.ack"
SOCKET_CREATION_STAGE = "tcp.socket"
HEADER_BYTES_BY_SEND_STAGE = {"tcp.send": TCP_IP_HEADER_BYTES, "udp.send": UDP_IP_HEADER_BYTES}


class VmToVmSegmentation(Enum):
    """Whether a large TCP buffer (GSO skb) is split into packets between VMs on one hypervisor."""

    UNSEGMENTED = "unsegmented"
    SEGMENTED = "segmented"


class PathBuilder:
    """Builds the list of processing steps (stages) that a packet passes between two endpoints.

    The public methods that add stages return the builder, so that calls can be chained.
    """

    def __init__(
        self,
        model: Model,
        mtu_bytes: int = 0,
        deployed_network: DeployedNetwork | None = None,
        *,
        udp: bool = False,
        is_new: bool = False,
    ) -> None:
        """Start an empty path.

        Args:
            model: The swarm.
            mtu_bytes: The largest IP packet that the sender creates.
            deployed_network: The network, if its tunnel may fragment or drop oversize packets.
            udp: Whether the path is for a datagram, which is never segmented or merged.
            is_new: Whether it is for a connection's first packet, which also creates a socket.
        """
        self.model = model
        self.udp = udp
        self.creates_socket = is_new and not udp
        self.header_bytes = UDP_IP_HEADER_BYTES if udp else TCP_IP_HEADER_BYTES
        self.mss_bytes = mtu_bytes - self.header_bytes
        self.network = deployed_network
        self.stages: list[PacketStage] = []
        # The payload size above which the most recent tunnel drops packets, or -1.
        self.black_hole_bytes = -1
        # Payloads above `unfragmented_bytes` are split into `fragments` of `fragment_mtu_bytes`.
        self.unfragmented_bytes = -1
        self.fragments = 1
        self.fragment_mtu_bytes = 0
        self.uses_lro = False
        self.is_segmented = False  # Whether each wire packet is currently a separate skb.
        self.guest_delivery: VmToVmSegmentation | None = None
        self.packets_per_rx_batch = 0
        self.tsq_limit_bytes = 0

    def build(self) -> PacketPath:
        """Return the finished path."""
        return PacketPath(
            tuple(self.stages), self.mss_bytes, self.packets_per_rx_batch, self.tsq_limit_bytes
        )

    def add_cpu_stages(
        self,
        node: SwarmNode,
        context: StageExecutionContext,
        *names: str,
        is_destination: bool = False,
    ) -> PathBuilder:
        """Add stages that run on a node's CPUs, and the GSO and RPS stages that they imply.

        Args:
            node: The node that runs them.
            context: Whether they run in a thread or in softirq.
            *names: The stage names, in order.
            is_destination: Whether an application on this node reads the packet.
        """
        last_receive_stage = "nic.rx" if node.hypervisor_nic is None else "vhost"
        for name in _insert_follow_up_stages(node, names):
            if (
                name == CPU_WAKEUP_STAGE
            ):  # A plug-in driver can pass packets to a user-space process.
                self.add_delay_from_host_profile(node, name)
                continue
            if name == "nic.xmit":
                self.guest_delivery = None
                self._add_fragmentation(node, context)
                self._add_segmentation_if_no_tso(node, context)
            if name == "nic.rx":
                is_for_host = names == HOST_RECEIVE_STAGES and "lro" in node.nic.offloads
                self.uses_lro = is_for_host and not is_node_forwarding_packets(self.model, node)
            cost = self._adjust_for_virtual_switch(
                self._stage_cost(node, name, is_destination=is_destination), node, name
            )
            is_softirq = context == StageExecutionContext.SOFTIRQ
            self.stages.append(
                PacketStage(
                    name,
                    node.name,
                    context,
                    node.cpu_resource_name,
                    cost.fixed_ps,
                    cost.per_packet_ps,
                    cost.per_byte_fs,
                    header_bytes_added_by_stage(name),
                    selects_backend=name == "ipvs.new" or (self.udp and name == "ipvs.hit"),
                    max_payload_bytes=self._consume_payload_limit_bytes(node)
                    if name == "nic.rx"
                    else None,
                    per_core_slowdown_per_mille=cost.per_core_slowdown_per_mille
                    if is_softirq
                    else 0,
                    conntrack_collision_cost_ps=cost.conntrack_collision_cost_ps
                    if is_softirq
                    else 0,
                    cold_start_ps=cost.cold_start_ps,
                    split_write_ps=cost.split_write_ps,
                )
            )
            if name == "nic.rx":
                self.is_segmented = not self.udp and (
                    not set(node.nic.offloads) >= GRO_OFFLOADS or self.fragments > 1
                )
                self.packets_per_rx_batch = SEGMENTS_PER_ACK if self.is_segmented else 0
                self._add_reassembly(node, context)
            if name in DECAP_STAGES:
                self.is_segmented, self.packets_per_rx_batch = False, 0
            if name == last_receive_stage and self._is_last_stage_inbound():
                self._add_rps(node, context)
        return self

    def _consume_payload_limit_bytes(self, node: SwarmNode) -> int | None:
        """Return the largest payload in bytes that can reach a node's NIC, or None if unlimited.

        If the preceding tunnel silently drops large packets, its limit is included and then reset,
        so that it applies to this hop only.
        """
        fragments_fit = self.fragments > 1 and node.effective_mtu_bytes >= self.fragment_mtu_bytes
        limits = [] if fragments_fit else [node.effective_mtu_bytes - self._current_header_bytes()]
        if self.black_hole_bytes > 0:
            limits.append(self.black_hole_bytes)
            self.black_hole_bytes = -1
        return min(limits, default=None)

    def _is_last_stage_inbound(self) -> bool:
        """Return whether the most recently added stage processes an incoming packet.

        Only the hypervisor's vhost stage is ambiguous: it is outgoing if it directly follows
        `nic.xmit`.
        """
        return self.stages[-1].stage != "vhost" or self.stages[-2].stage != "nic.xmit"

    def _add_rps(self, node: SwarmNode, context: StageExecutionContext) -> None:
        """Add the steps of Receive Packet Steering (RPS), if the node has it enabled.

        RPS hands a received packet to another CPU after GRO (netif_receive_skb_list_internal).
        """
        if not node.uses_rps:
            return
        for name in ("rps", "rps.backlog"):
            cost = self._stage_cost(node, name, is_destination=False)
            self.stages.append(
                PacketStage(
                    name,
                    node.name,
                    context,
                    node.cpu_resource_name,
                    cost.fixed_ps,
                    cost.per_packet_ps,
                    cost.per_byte_fs,
                    cold_start_ps=cost.cold_start_ps,
                    rps_mode=1 + self.is_segmented if name == "rps.backlog" else 0,
                )
            )

    def _add_fragmentation(self, node: SwarmNode, context: StageExecutionContext) -> None:
        """Add IP fragmentation if an encapsulated packet exceeds the NIC's MTU.

        The kernel segments a GSO skb first, because a NIC cannot segment fragments
        (ip_finish_output_gso in net/ipv4/ip_output.c). Fragment payloads are multiples of 8 bytes
        (RFC 791).
        """
        deployed_network = self.network
        if deployed_network is None or not {
            stage.stage for stage in self._stages_on_this_node()
        } & set(ENCAP_STAGES):
            return
        headers = self._current_header_bytes() + ETHERNET_OVERHEAD_BYTES
        payload_bytes = self.mss_bytes
        black_hole_bytes = (
            None if self.udp else pmtu_black_hole_threshold_bytes(deployed_network, node)
        )
        if black_hole_bytes is not None:
            payload_bytes = self.black_hole_bytes = min(
                payload_bytes, black_hole_bytes - self.header_bytes
            )
        fragment_bytes = (node.nic.mtu - IP_HEADER_BYTES) // 8 * 8
        if (
            not deployed_network.driver.can_fragment(deployed_network.spec)
            or payload_bytes + headers <= node.nic.mtu
            or fragment_bytes <= 0
        ):
            return
        self._add_segmentation(node, context)
        self.unfragmented_bytes, self.fragment_mtu_bytes = node.nic.mtu - headers, node.nic.mtu
        self.fragments = -(-(payload_bytes + headers - IP_HEADER_BYTES) // fragment_bytes)
        self._add_per_fragment_stage(node, context, "ip.fragment")

    def _add_reassembly(self, node: SwarmNode, context: StageExecutionContext) -> None:
        """Add IP reassembly at the receiving node if the packet was fragmented.

        GRO does not merge fragments (inet_gro_receive).
        """
        if self.fragments > 1:
            self._add_per_fragment_stage(node, context, "ip.reassemble")
            self.unfragmented_bytes, self.fragments = -1, 1

    def _add_per_fragment_stage(
        self, node: SwarmNode, context: StageExecutionContext, name: str
    ) -> None:
        """Add a stage that costs CPU time per fragment, and nothing for unfragmented packets."""
        cost = node.profile.cost(name)
        self.stages.append(
            PacketStage(
                name,
                node.name,
                context,
                node.cpu_resource_name,
                0,
                cost.per_packet_ps * self.fragments,
                cost.per_byte_fs,
                free_up_to_bytes=self.unfragmented_bytes,
            )
        )

    def _stage_cost(self, node: SwarmNode, name: str, *, is_destination: bool) -> StageCost:
        """Return the CPU cost of a packet processing step on a node, as it applies to this path.

        The host profile's cost is adjusted for large receive offload (LRO), for buffers that were
        split into packets, and for data that the application reads on another CPU.
        """
        cost = node.profile.cost("lro" if self.uses_lro and name == "nic.rx" else name)
        if self.uses_lro and name == "tcp.recv":
            # LRO fills complete pages, so there is no page fragment to free per packet.
            cost = replace(cost, per_packet_ps=0)
        if self.is_segmented and name not in ("nic.rx", "tcp.recv"):
            cost = replace(cost, fixed_ps=0, per_packet_ps=cost.per_packet_ps + cost.fixed_ps)
        if (
            is_destination
            and cost.cross_core_slowdown_per_mille
            and node.cores > 1
            and "rfs" not in node.nic.offloads
        ):
            factor_per_mille = 1000 + cost.cross_core_slowdown_per_mille
            cost = replace(
                cost,
                fixed_ps=cost.fixed_ps * factor_per_mille // 1000,
                per_packet_ps=cost.per_packet_ps * factor_per_mille // 1000,
                per_byte_fs=cost.per_byte_fs * factor_per_mille // 1000,
            )
        return cost

    def _adjust_for_virtual_switch(self, cost: StageCost, node: SwarmNode, name: str) -> StageCost:
        """Adjust a processing step's CPU cost for traffic between two VMs on one hypervisor.

        The receiver gets a large buffer (GSO skb) in one piece (VIRTIO_NET_F_GUEST_TSO4). If the
        sender's kernel has segmented it, vhost handles each packet separately, because only the
        guest merges packets.
        """
        if (
            self.guest_delivery is VmToVmSegmentation.UNSEGMENTED
            and name == "nic.rx"
            and set(node.nic.offloads) >= GRO_OFFLOADS
        ):
            return replace(cost, fixed_ps=cost.fixed_ps + cost.per_packet_ps, per_packet_ps=0)
        if self.guest_delivery is VmToVmSegmentation.SEGMENTED and name == "vhost":
            return replace(cost, fixed_ps=0, per_packet_ps=cost.fixed_ps + cost.per_packet_ps)
        return cost

    def _add_segmentation_if_no_tso(self, node: SwarmNode, context: StageExecutionContext) -> None:
        """Add software segmentation if the NIC lacks TSO. Since Linux 4.17, TCP always uses GSO."""
        names = {stage.stage for stage in self._stages_on_this_node()}
        needs = TSO_OFFLOADS | ({"udp-tunnel-tso"} if names & set(ENCAP_STAGES) else set())
        if (
            self.udp
            or self.is_segmented
            or "gso.segment" in names
            or needs <= set(node.nic.offloads)
        ):
            return
        self._add_segmentation(node, context)

    def _stages_on_this_node(self) -> list[PacketStage]:
        """Return the steps added since the packet last crossed a network link, newest first."""
        return list(
            takewhile(
                lambda stage: stage.context != StageExecutionContext.LINK, reversed(self.stages)
            )
        )

    def _add_segmentation(self, node: SwarmNode, context: StageExecutionContext) -> None:
        """Add the step that splits a large TCP buffer (GSO skb) into packets.

        Nothing is added for UDP, or if the buffer has already been split.
        """
        if self.udp:
            return
        if self.is_segmented or "gso.segment" in {
            stage.stage for stage in self._stages_on_this_node()
        }:
            self.is_segmented = True
            return
        cost = node.profile.cost("gso.segment")
        # The negative fixed cost exempts the first packet, which reuses the original skb.
        self.stages.append(
            PacketStage(
                "gso.segment",
                node.name,
                context,
                node.cpu_resource_name,
                -cost.per_packet_ps,
                cost.per_packet_ps,
                cost.per_byte_fs,
            )
        )
        self.is_segmented = True

    def _current_header_bytes(self) -> int:
        """Return the header bytes that count against the MTU at this point of the path."""
        header_bytes = sum(
            stage.bytes_added for stage in self.stages if not stage.stage.startswith("vlan.")
        )
        return header_bytes - ETHERNET_OVERHEAD_BYTES

    def send(self, node: SwarmNode, *names: str) -> PathBuilder:
        """Add the steps of sending: the send system call, followed by the steps in `names`.

        All of them run in the sending application's thread.
        """
        socket = (
            (SOCKET_CREATION_STAGE,)
            if self.creates_socket and node.profile.cost(SOCKET_CREATION_STAGE).has_cost
            else ()
        )
        return self.add_cpu_stages(
            node,
            StageExecutionContext.THREAD,
            "udp.send" if self.udp else "tcp.send",
            *socket,
            *names,
        )

    def receive(self, node: SwarmNode, *names: str) -> PathBuilder:
        """Add the kernel's steps for receiving a packet on its destination node.

        These are the steps in `names`, then delivery to the socket and the TCP acknowledgment.
        """
        self.add_cpu_stages(
            node, StageExecutionContext.SOFTIRQ, *names, "ip.recv", is_destination=True
        )
        return self._add_tcp_ack_cost(node, names)

    def _add_tcp_ack_cost(self, node: SwarmNode, names: tuple[str, ...]) -> PathBuilder:
        """Add the CPU cost of sending a TCP acknowledgment (ACK) for received data.

        The ACK passes the receive steps in `names` in the opposite direction. TCP acknowledges
        every second segment, or a merged skb immediately, on the CPU that received it (RFC 9293,
        3.8.6.3; __tcp_ack_snd_check in net/ipv4/tcp_input.c).
        """
        cost = node.profile.cost(TCP_ACK_STAGE)
        if self.udp or not cost.has_cost:
            return self
        passed = [node.profile.cost("nic.xmit" if name == "nic.rx" else name) for name in names]
        fixed = cost.fixed_ps + sum(step.fixed_ps + step.per_packet_ps for step in passed)
        packet = cost.per_packet_ps
        if self.is_segmented:
            fixed, packet = 0, packet + fixed // SEGMENTS_PER_ACK
        self.stages.append(
            PacketStage(
                TCP_ACK_STAGE,
                node.name,
                StageExecutionContext.SOFTIRQ,
                node.cpu_resource_name,
                fixed,
                packet,
                free_up_to_bytes=self.mss_bytes,
            )
        )
        return self

    def deliver(self, node: SwarmNode) -> PathBuilder:
        """Add the wakeup of the receiving thread and its read system call."""
        self.add_delay_from_host_profile(node, CPU_WAKEUP_STAGE)
        return self.add_cpu_stages(
            node,
            StageExecutionContext.THREAD,
            "udp.recv" if self.udp else "tcp.recv",
            is_destination=True,
        )

    def add_delay_from_host_profile(self, node: SwarmNode, name: str) -> PathBuilder:
        """Add a delay whose length comes from the node's host profile."""
        return self.add_delay(node.name, name, node.profile.cost(name).fixed_ps)

    def add_delay(
        self, location: str, name: str, delay_ps: int, header_bytes: int = 0
    ) -> PathBuilder:
        """Add a fixed delay, such as wire latency, that occupies no CPU or link."""
        self.stages.append(
            PacketStage(
                name,
                location,
                StageExecutionContext.DELAY,
                None,
                delay_ps,
                bytes_added=header_bytes,
            )
        )
        return self

    def add_link(
        self, node: str, name: str, resource: str, header_bytes: int = 0, link_count: int = 1
    ) -> PathBuilder:
        """Add transmission over a link, or over one of `link_count` parallel links."""
        max_payload_bytes = self.unfragmented_bytes if self.fragments > 1 else None
        self.stages.append(
            PacketStage(
                name,
                node,
                StageExecutionContext.LINK,
                resource,
                bytes_added=header_bytes,
                max_payload_bytes=max_payload_bytes,
                link_count=link_count,
                fragments=self.fragments,
            )
        )
        return self

    def add_nic_transmit_stages(self, node: SwarmNode) -> PathBuilder:
        """Add transmission by a node's NIC."""
        self.packets_per_rx_batch = 0  # The receiver's offloads set this again.
        self._apply_tcp_small_queues(node)
        return self.add_link(
            node.name, "nic.tx", node.tx_resource, ETHERNET_OVERHEAD_BYTES, node.link_count
        )

    def _apply_tcp_small_queues(self, node: SwarmNode) -> None:
        """Limit the bytes that a TCP flow can queue on its own host (TCP Small Queues).

        The limit applies only if the packet still belongs to its socket when it reaches the NIC. It
        does across veths, bridges and tunnels (since Linux 4.19, commit 9c4c325252c5), but not
        after IP receive processing (skb_orphan in ip_rcv_core, net/ipv4/ip_input.c).
        """
        is_in_send_call = self.stages[0].stage == "tcp.send" and all(
            stage.context == StageExecutionContext.THREAD for stage in self.stages
        )
        if is_in_send_call and not {stage.stage for stage in self.stages} & {
            "ip.forward",
            "ip.recv",
        }:
            self.tsq_limit_bytes = int(node.profile.kernel["tcp_limit_output_bytes"])

    def add_switch_to_nic_stages(self, node: SwarmNode) -> PathBuilder:
        """Add the switch port to a node, the wire, and the NIC's interrupt moderation."""
        self.add_link(node.name, "switch", node.switch_port_name, link_count=node.link_count)
        self.add_delay(node.name, "wire", self.model.fabric.latency)
        self.add_delay_from_host_profile(node, "irq.moderation")
        return self

    def add_nic_to_nic_stages(self, source: SwarmNode, target: SwarmNode) -> PathBuilder:
        """Add the path from one node's NIC, through the switches, to another node's NIC."""
        return (
            self.add_nic_transmit_stages(source)
            .add_switch_fabric_stages(source, target)
            .add_switch_to_nic_stages(target)
        )

    def add_switch_fabric_stages(
        self, source: SwarmNode | None, target: SwarmNode | None
    ) -> PathBuilder:
        """Add the switch ports and links between two nodes.

        A `source` or `target` of None means an external host, which connects to the spine switches.
        """
        model, fabric = self.model, self.model.fabric
        if (
            source is not None
            and target is not None
            and source.hypervisor_nic
            and source.machine == target.machine
        ):
            self.guest_delivery = (
                VmToVmSegmentation.SEGMENTED
                if self.is_segmented
                else VmToVmSegmentation.UNSEGMENTED
            )
            return self  # The hypervisor's virtual switch connects them.
        self.guest_delivery = None
        if source is not None and source.hypervisor_nic is not None:
            self.add_link(
                source.machine, "nic.tx", nic_tx_queue_name(source.machine, source.hypervisor_nic)
            )
        if fabric.rate is not None:
            self.add_link(
                BACKPLANE_RESOURCE_NAME.rpartition("/")[2], "switch", BACKPLANE_RESOURCE_NAME
            )
        source_rack, target_rack = (
            None if node is None else rack_of(model, node) for node in (source, target)
        )
        crosses_spine = fabric.leaf_spine is not None and source_rack != target_rack
        if crosses_spine and source_rack is not None:
            self._add_fabric_port(
                source_rack, DIRECTION_UPLINK, fabric.leaf_spine.spines if fabric.leaf_spine else 1
            )
        if fabric.wan is not None and source is not None and target is not None:
            site = site_of(model, source)
            if site != site_of(model, target):
                self._add_fabric_port(site, DIRECTION_WAN, 1).add_delay(
                    site, "wire", fabric.wan.get_one_way_latency_ps(site, site_of(model, target))
                )
        if crosses_spine and target_rack is not None:
            self._add_fabric_port(
                target_rack,
                DIRECTION_DOWNLINK,
                fabric.leaf_spine.spines if fabric.leaf_spine else 1,
            )
        if target is not None and target.hypervisor_nic is not None:
            self.add_link(target.machine, "switch", f"switch/{target.machine}")
            self.add_delay(target.machine, "wire", fabric.latency)
        return self

    def _add_fabric_port(self, rack_or_site: str, direction: str, link_count: int) -> PathBuilder:
        suffix = "1" if direction != DIRECTION_WAN and link_count == 1 else ""
        self.add_link(
            f"{rack_or_site}.{direction}",
            "switch",
            f"{fabric_port_name(rack_or_site, direction)}{suffix}",
            link_count=link_count,
        )
        return self.add_delay(rack_or_site, "wire", self.model.fabric.latency)

    def add_stages_from_external_host(self, node: SwarmNode) -> PathBuilder:
        """Add the path from an external host to a node: half the RTT, then the fabric."""
        self.add_delay(
            OUTSIDE_ENDPOINT,
            OUTSIDE_ENDPOINT,
            self.model.outside.rtt // 2,
            self.header_bytes + ETHERNET_OVERHEAD_BYTES,
        )
        return self.add_switch_fabric_stages(None, node).add_switch_to_nic_stages(node)

    def add_stages_to_external_host(self, node: SwarmNode) -> PathBuilder:
        """Add the path from a node's NIC to an external host."""
        self.add_nic_transmit_stages(node).add_switch_fabric_stages(node, None).add_link(
            OUTSIDE_ENDPOINT, "switch", f"switch/{OUTSIDE_ENDPOINT}"
        )
        self.add_delay(OUTSIDE_ENDPOINT, "wire", self.model.fabric.latency)
        return self.add_delay(OUTSIDE_ENDPOINT, OUTSIDE_ENDPOINT, self.model.outside.rtt // 2)


def is_node_forwarding_packets(model: Model, node: SwarmNode) -> bool:
    """Return whether a node forwards packets, for the routing mesh or for its containers.

    Forwarding turns off LRO (dev_disable_lro in net/core/dev.c).
    """
    if any(port.mode == "ingress" for port in model.ports):
        return True
    return any(
        task.node is node and set(task.networks) - {"host", "none"} for task in model.tasks.values()
    )


def _insert_follow_up_stages(node: SwarmNode, names: tuple[str, ...]) -> list[str]:
    """Return a list of packet processing steps, extended with the steps that they trigger.

    `data/stages.yaml` defines such extra steps with `after`. An example is the hypervisor's vhost
    processing, which follows a virtual machine's NIC steps.
    """
    follow_ups = {
        stage: after
        for stage, (after, guests) in FOLLOW_UP_STAGE_RULES.items()
        if (node.hypervisor_nic is not None if guests else node.profile.cost(stage).has_cost)
    }
    return [
        step
        for name in names
        for step in (name, *(stage for stage, after in follow_ups.items() if name in after))
    ]


def header_bytes_added_by_stage(stage: str) -> int:
    """Return the header bytes that a stage adds to each wire packet (negative: removes)."""
    if stage in HEADER_BYTES_BY_SEND_STAGE:
        return HEADER_BYTES_BY_SEND_STAGE[stage]
    if stage == "nic.rx":
        return -ETHERNET_OVERHEAD_BYTES
    return header_bytes_by_stage().get(stage, 0)
