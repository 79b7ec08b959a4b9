"""A node's network interface: its queues, offloads, MTU and Ethernet framing.

The queues themselves run in `handlers.devices` of the data plane.
"""

from __future__ import annotations

from dataclasses import replace

from netsim.network.devices.counters import CounterSource, LinkCounters, require_counter_source
from netsim.network.linux.flow_hash import HashInput
from netsim.network.linux.qdisc import FIFO_LIMIT_SKBS
from netsim.network.node import SwarmNode
from netsim.network.path_builder import PathBuilder, convert_to_per_packet_cost
from netsim.network.stage import LinkSpec, StageExecutionContext
from netsim.network.traffic import TrafficKind
from netsim.scenario.schema.nodes import NicSpec

IP_HEADER_BYTES = 20  # IPv4 header without options (RFC 791)
#: TCP acknowledges every second segment (RFC 9293, 3.8.6.3), so without GRO a receiver processes
#: packets in pairs.
SEGMENTS_PER_ACK = 2
#: The offloads that a NIC needs to segment, and to merge, TCP packets.
TSO_OFFLOADS = {"tso", "tx-checksum"}
GRO_OFFLOADS = {"gro", "rx-checksum"}
TUNNEL_TSO_OFFLOAD = "udp-tunnel-tso"


class Nic:
    """The network interface of one node, which can be a bond of several links.

    Byte counts are sizes on the wire, including `header_bytes`. A frame counts as sent when its
    transmission starts, and as received when the switch starts to transmit it to the NIC.

    Handlers in `simulation.dataplane.handlers`: `nic_tx.transmit_skb_over_link`,
    `nic_rx.receive_skb`.
    """

    #: Preamble 8, Ethernet header 14, FCS 4, inter-frame gap 12 (IEEE 802.3).
    header_bytes = 38

    def __init__(self, node: SwarmNode, source: CounterSource | None = None) -> None:
        self.node = node
        self._source = source

    @classmethod
    def build_link_specs(cls, nic: NicSpec, port_buffer_bytes: int) -> tuple[LinkSpec, LinkSpec]:
        """Return the capacities of a NIC's transmit queue and of the switch port that leads to it.

        A cloud provider's rate limits apply to each direction separately.
        """
        link = LinkSpec(
            nic.rate,
            packets_per_s=None if nic.pps is None else round(nic.pps),
            flow_rate_bps=nic.flow_rate,
        )
        if nic.burst is not None:
            link = replace(link, baseline_bps=nic.burst.baseline, credit_bytes=nic.burst.credit)
        port = replace(link, rate_bps=nic.receive_rate_bps, buffer_bytes=port_buffer_bytes)
        if nic.qdisc == "fq_codel":
            return replace(link, has_fq_codel=True), port
        return replace(link, limit_skbs=FIFO_LIMIT_SKBS), port

    @property
    def tx_bytes(self) -> int:
        """The number of bytes that the NIC has sent on all its links."""
        return sum(link.bytes for link in self._read_links(self.node.tx_queue_names_per_link))

    @property
    def tx_packets(self) -> int:
        """The number of Ethernet frames that the NIC has sent on all its links."""
        return sum(link.packets for link in self._read_links(self.node.tx_queue_names_per_link))

    @property
    def tx_drops(self) -> int:
        """The packet buffers (skbs) dropped because the transmit queue was full or down."""
        return sum(link.drops for link in self._read_links(self.node.tx_queue_names_per_link))

    @property
    def queue_delay_s(self) -> float:
        """The time needed to send the current backlog. For a bond, that of its busiest link."""
        return max(
            link.queue_delay_s for link in self._read_links(self.node.tx_queue_names_per_link)
        )

    @property
    def rx_bytes(self) -> int:
        """The number of bytes that the NIC has received on all its links."""
        return sum(link.bytes for link in self._read_links(self.node.switch_port_names_per_link))

    @property
    def rx_packets(self) -> int:
        """The number of Ethernet frames that the NIC has received on all its links."""
        return sum(link.packets for link in self._read_links(self.node.switch_port_names_per_link))

    @property
    def rx_drops(self) -> int:
        """The number of packet buffers (skbs) dropped by a full receive queue or as too large."""
        return require_counter_source(self._source).read_receive_drops(self.node.name)

    def _read_links(self, names: tuple[str, ...]) -> list[LinkCounters]:
        return list(map(require_counter_source(self._source).read_link, names))

    def transmit(self, path: PathBuilder) -> None:
        """Append the steps of handing a packet to this NIC to `path`.

        They include fragmentation and segmentation if the NIC cannot offload them.
        """
        node = self.node
        if path.is_encapsulated:
            self._fragment(path)
        # Since Linux 4.17, TCP always uses GSO, so the kernel segments if the NIC cannot.
        needed = TSO_OFFLOADS | {TUNNEL_TSO_OFFLOAD} if path.is_encapsulated else TSO_OFFLOADS
        if not needed.issubset(node.nic.offloads) and not path.has_passed_on_this_node(
            "gso.segment"
        ):
            self._segment(path)
        path.add_cpu_stage("nic.xmit")
        path.add_extra_stages_after("nic.xmit")
        path.packets_per_rx_batch = 0  # The receiver's offloads set this again.
        self._apply_tcp_small_queues(path)

    def add_link(self, path: PathBuilder, *, is_to_outside: bool) -> None:
        """Append the NIC's link to `path`, with the hash by which a bond selects its cable."""
        node = self.node
        hash_input = path.outer_hash_input
        policy = node.nic.bond and node.nic.bond.xmit_hash_policy
        if policy == "encap3+4":  # See bond_xmit_hash.
            hash_input = path.inner_hash_input
        # External hosts have many IP addresses, but all are behind the router's MAC address.
        elif policy == "layer2" or (policy in ("layer2+3", "encap2+3") and not is_to_outside):
            hash_input = path.address_hash_input
            is_visible = path.has_container_macs if policy == "layer2" else path.has_container_ips
            if is_visible and path.outer_hash_input == HashInput.PORTS:  # No VPN hides them.
                hash_input = HashInput.CONTAINERS
        path.add_link(node.name, "nic.tx", node.tx_resource, self.header_bytes, node.link_count)
        path.stages[-1] = path.stages[-1]._replace(hash_input=hash_input)

    def receive(self, path: PathBuilder, *, uses_lro: bool) -> None:
        """Append the steps of receiving a packet, from the interrupt to the IP layer, to `path`.

        Traffic between two VMs on one hypervisor is a special case. A large TCP buffer arrives in
        one piece and is charged as one packet (VIRTIO_NET_F_GUEST_TSO4). If the sender has already
        split the buffer, the hypervisor's vhost step is charged for each packet.

        Args:
            path: Collects the packet's processing steps.
            uses_lro: Whether the NIC merges packets in hardware (large receive offload).
        """
        node = self.node
        was_segmented = path.is_segmented
        has_gro = GRO_OFFLOADS.issubset(node.nic.offloads)
        path.add_delay(node.name, "irq.moderation", node.profile.cost("irq.moderation").fixed_ps)
        path.uses_lro = uses_lro
        cost = path.with_cross_core_penalty(node.profile.cost("lro" if uses_lro else "nic.rx"))
        if path.is_between_vms_on_same_hypervisor and not was_segmented and has_gro:
            cost = replace(cost, fixed_ps=cost.fixed_ps + cost.per_packet_ps, per_packet_ps=0)
        limit_bytes = self._consume_max_payload_bytes(path)
        path.add_cpu_stage(
            "nic.rx",
            cost,
            bytes_added=-self.header_bytes,
            max_payload_bytes=limit_bytes,
            hash_input=self._select_rss_hash_input(path),
        )
        # GRO does not merge fragments (inet_gro_receive).
        path.is_segmented = not path.udp and (not has_gro or path.fragments > 1)
        path.packets_per_rx_batch = SEGMENTS_PER_ACK if path.is_segmented else 0
        if path.fragments > 1:
            self._add_per_fragment_stage(path, "ip.reassemble")
            path.unfragmented_bytes = -1
            path.fragments = 1
        if node.hypervisor_nic is None:
            self._add_rps_stages(path)
        for name in path.list_extra_stages_after("nic.rx"):
            is_per_packet = (
                name == "vhost" and path.is_between_vms_on_same_hypervisor and was_segmented
            )
            cost = path.get_cost(name)
            path.add_cpu_stage(name, convert_to_per_packet_cost(cost) if is_per_packet else cost)
            if name == "vhost":
                self._add_rps_stages(path)

    def _select_rss_hash_input(self, path: PathBuilder) -> int:
        """Return the `HashInput` by which this NIC selects the receive queue of a packet."""
        is_udp = path.udp or path.traffic_kind == TrafficKind.VXLAN
        has_ports = path.outer_hash_input in (HashInput.PORTS, HashInput.SOCKET)
        if is_udp and has_ports and self.node.nic.udp_hash == "addresses":
            is_visible = path.has_container_ips and not path.traffic_kind
            return HashInput.CONTAINERS if is_visible else path.address_hash_input
        return path.outer_hash_input

    def _consume_max_payload_bytes(self, path: PathBuilder) -> int | None:
        """Return the largest payload in bytes that can reach this NIC, or None if unlimited.

        The limit follows from the MTU. It is lower if the tunnel that sent the packet silently
        drops large packets. That tunnel's limit is then cleared in `path`, so that later hops
        ignore it.
        """
        mtu_bytes = self.node.effective_mtu_bytes
        fragments_fit = path.fragments > 1 and mtu_bytes >= path.fragment_mtu_bytes
        limits = [] if fragments_fit else [mtu_bytes - path.header_bytes]
        if path.black_hole_bytes > 0:
            limits.append(path.black_hole_bytes)
            path.black_hole_bytes = -1
        return min(limits, default=None)

    def _add_rps_stages(self, path: PathBuilder) -> None:
        """Add the stages of Receive Packet Steering (RPS), if the node has it enabled.

        RPS hands a received packet to another CPU after GRO (netif_receive_skb_list_internal).
        """
        if not self.node.uses_rps:
            return
        for name in ("rps", "rps.backlog"):
            cost = self.node.profile.cost(name)
            cost = convert_to_per_packet_cost(cost) if path.is_segmented else cost
            path.add_cpu_time(
                name,
                cost.fixed_ps,
                cost.per_packet_ps,
                cost.per_byte_fs,
                cold_start_ps=cost.cold_start_ps,
                rps_mode=1 + path.is_segmented if name == "rps.backlog" else 0,
                hash_input=path.outer_hash_input,
            )

    def _fragment(self, path: PathBuilder) -> None:
        """Add IP fragmentation if an encapsulated packet exceeds the NIC's MTU.

        The kernel segments a GSO skb first, because a NIC cannot segment fragments
        (ip_finish_output_gso in net/ipv4/ip_output.c). Fragment payloads are multiples of 8 bytes
        (RFC 791).
        """
        mtu_bytes = self.node.max_unfragmented_bytes + self.node.vpn_header_bytes
        payload_bytes = path.mss_bytes
        black_hole_bytes = None if path.udp else path.find_pmtu_black_hole_bytes(self.node)
        if black_hole_bytes is not None:
            payload_bytes = path.black_hole_bytes = min(
                payload_bytes, black_hole_bytes - path.transport_header_bytes
            )
        packet_bytes = payload_bytes + path.header_bytes
        fragment_bytes = (mtu_bytes - IP_HEADER_BYTES) // 8 * 8
        if path.can_fragment and packet_bytes > mtu_bytes and fragment_bytes > 0:
            self._segment(path)
            path.unfragmented_bytes = mtu_bytes - path.header_bytes
            path.fragment_mtu_bytes = mtu_bytes
            path.fragments = -(-(packet_bytes - IP_HEADER_BYTES) // fragment_bytes)
            self._add_per_fragment_stage(path, "ip.fragment")

    def _add_per_fragment_stage(self, path: PathBuilder, name: str) -> None:
        """Add a stage that costs CPU time per fragment, and nothing for unfragmented packets."""
        cost = self.node.profile.cost(name)
        path.add_cpu_time(
            name,
            0,
            cost.per_packet_ps * path.fragments,
            cost.per_byte_fs,
            skip_up_to_payload_bytes=path.unfragmented_bytes,
        )

    def _segment(self, path: PathBuilder) -> None:
        """Add the stage that splits a large TCP buffer (GSO skb), unless it is split already."""
        if not (path.udp or path.is_segmented or path.has_passed_on_this_node("gso.segment")):
            cost = self.node.profile.cost("gso.segment")
            # The negative fixed cost exempts the first packet, which reuses the original skb.
            path.add_cpu_time(
                "gso.segment", -cost.per_packet_ps, cost.per_packet_ps, cost.per_byte_fs
            )
        path.is_segmented = not path.udp

    def _apply_tcp_small_queues(self, path: PathBuilder) -> None:
        """Limit the bytes that a TCP flow can queue on its own host (TCP Small Queues).

        The limit applies only if the packet still belongs to its socket when it reaches the NIC. It
        does across veths, bridges and tunnels (since Linux 4.19, commit 9c4c325252c5), but not
        after IP receive processing (skb_orphan in ip_rcv_core, net/ipv4/ip_input.c), nor after a
        bridge with br_netfilter (setup_pre_routing in net/bridge/br_netfilter_hooks.c).

        With fq_codel, the limit is kept on all such paths, which fits the published benchmarks.
        """
        kernel = self.node.profile.kernel
        orphaning = set[str]()
        if self.node.nic.qdisc != "fq_codel":
            orphaning = {"ip.forward", "ip.recv"}
            if kernel["bridge-nf-call-iptables"]:
                orphaning.add("bridge")
        if path.stages[0].stage == "tcp.send" and all(
            stage.context == StageExecutionContext.THREAD and stage.stage not in orphaning
            for stage in path.stages
        ):
            path.tsq_limit_bytes = int(kernel["tcp_limit_output_bytes"])
