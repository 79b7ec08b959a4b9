"""Builds a path stage by stage: what runs in a thread, in softirq, on a link, or just takes time."""

from __future__ import annotations

from dataclasses import replace
from enum import Enum
from itertools import takewhile

from netsim.network.drivers.registry import header_bytes_by_stage
from netsim.network.linux.host_profile import COMPANION_STAGES, StageCost
from netsim.network.model.entities import OUTSIDE, Model, NetworkPlan, SwarmNode, nic_tx_resource
from netsim.network.model.fabric import BACKPLANE, DOWN, UP, WAN, fabric_port_name, rack_of, site_of
from netsim.network.model.mtu_checks import pmtu_black_hole_bytes
from netsim.network.path.stage import PacketPath, PacketStage, StageContext

#: IPv4 header 20, TCP header 20, timestamps 12 (RFC 7323), per wire packet.
TCP_IP_HEADER_BYTES = 52
#: IPv4 header 20, UDP header 8.
UDP_IP_HEADER_BYTES = 28
#: Preamble 8, Ethernet header 14, FCS 4, inter-frame gap 12 (IEEE 802.3).
ETHERNET_OVERHEAD_BYTES = 38
IP_HEADER_BYTES = 20  # IPv4 header without options (RFC 791)
FS_PER_NS = 10**6
#: Wire packets that go on together where GRO does not merge them: TCP acknowledges every second one (RFC 9293, 3.8.6.3).
SEGMENTS_PER_ACK = 2
#: What a card needs to cut a unit by itself: its checksums, and with a tunnel header around them its own kind of TSO.
TSO_OFFLOADS, GRO_OFFLOADS = {"tso", "tx-checksum"}, {"gro", "rx-checksum"}
WAKE_STAGE = "core.wake"  # time that passes while a core wakes up, which nothing works off
ENCAP_STAGES = ("vxlan.encap", "geneve.encap")
#: Devices that merge what they have taken out of its tunnel, whatever the card does (``gro_cells_receive`` in vxlan_rcv and geneve_rx).
DECAP_STAGES = ("vxlan.decap", "geneve.decap")
#: What receives packets for a node's own namespace.
OWN = ("nic.rx", "ip.recv")
#: What an acknowledgement costs who received the data, and what it passes on its way out instead of these.
ACK_STAGE = "tcp.ack"
SOCKET_STAGE = "tcp.socket"
BACK = {"nic.rx": "nic.xmit"}
SEND_HEADER_BYTES = {"tcp.send": TCP_IP_HEADER_BYTES, "udp.send": UDP_IP_HEADER_BYTES}


class GuestDelivery(Enum):
    """How what TCP sends as one unit comes to a card."""

    WHOLE = "whole"
    CUT = "cut"


class PathBuilder:
    """One path in the making; every method adds stages and returns the walk. ``udp``: of a datagram, which is one packet
    everywhere: nothing is cut or merged."""

    def __init__(
        self,
        model: Model,
        mtu_bytes: int = 0,
        plan: NetworkPlan | None = None,
        udp: bool = False,
        opens: bool = False,
    ) -> None:
        """``mtu_bytes``: the largest packet; ``plan``: of the network, whose tunnel may put on a card what that does not take: it is cut into
        IP fragments, which the other end of the tunnel puts together, or vanishes. ``opens``: of a SYN, whose sender makes a socket for it."""
        self.model = model
        self.udp = udp
        self.opens = opens and not udp
        self.header_bytes = UDP_IP_HEADER_BYTES if udp else TCP_IP_HEADER_BYTES
        self.mss_bytes = mtu_bytes - self.header_bytes  # payload of a full packet
        self.plan = plan
        self.vanish = (
            -1
        )  # above which payload packets vanish in the tunnel that was passed last; none: -1
        self.fits = -1  # up to which payload packets stay whole,
        self.fragments = 1  # and into how many the others are cut
        self.sent_mtu = 0  # of the card where they were cut
        self.stages: list[PacketStage] = []
        self.lro = False  # the card has merged its packets
        self.cut = False  # from here on every wire packet is an skb of its own
        self.neighbour: GuestDelivery | None = (
            None  # what a virtual switch hands on from a guest of the same machine
        )
        self.pieces = 0
        self.queue_bytes = 0

    def path(self, mss_bytes: int) -> PacketPath:
        """What was walked."""
        return PacketPath(tuple(self.stages), mss_bytes, self.pieces, self.queue_bytes)

    def run(
        self, node: SwarmNode, context: StageContext, *names: str, ends: bool = False
    ) -> PathBuilder:
        """Stages on a node's cores, in a thread or in softirq. A new connection's IPVS stage chooses. Behind a virtual
        switch, packets pass vhost next to the card. ``ends``: they are read on this node."""
        last = "nic.rx" if node.hypervisor_nic is None else "vhost"
        for name in _with_companion_stages(node, names):
            if name == WAKE_STAGE:  # a driver's process in between
                self.pause(node, name)
                continue
            if name == "nic.xmit":
                self.neighbour = None
                self._fragment(node, context)
                self._cut_for(node, context)
            if name == "nic.rx":
                own = names == OWN and "lro" in node.nic.offloads
                self.lro = own and not is_forwarding(self.model, node)
            cost = self._cost(node, name, ends)
            cost = self._switched(cost, node, name)
            whole = self.fragments > 1 and node.effective_mtu_bytes >= self.sent_mtu
            most = (
                node.effective_mtu_bytes - self._headers()
                if name == "nic.rx" and not whole
                else None
            )
            if name == "nic.rx" and self.vanish > 0:
                most, self.vanish = min(self.vanish if most is None else most, self.vanish), -1
            crowd = (
                (cost.per_core_ppt, cost.conntrack_chain_ps)
                if context == StageContext.SOFTIRQ
                else (0, 0)
            )
            self.stages.append(
                PacketStage(
                    name,
                    node.name,
                    context,
                    node.cpu_resource,
                    cost.fixed_ps,
                    cost.per_packet_ps,
                    cost.per_byte_fs,
                    added_bytes(name),
                    name == "ipvs.new" or (self.udp and name == "ipvs.hit"),
                    most,
                    1,
                    *crowd,
                    cost.cold_start_ps,
                    cost.split_write_ps,
                )
            )
            if name == "nic.rx":
                self.cut = not self.udp and (
                    not set(node.nic.offloads) >= GRO_OFFLOADS or self.fragments > 1
                )
                self.pieces = SEGMENTS_PER_ACK if self.cut else 0
                self._reassemble(node, context)
            if name in DECAP_STAGES:
                self.cut, self.pieces = False, 0
            if name == last and self._receives():
                self._steer(node, context)
        return self

    def _receives(self) -> bool:
        """Whether the stage that was walked last ends a card's receive work."""
        return self.stages[-1].stage != "vhost" or self.stages[-2].stage != "nic.xmit"

    def _steer(self, node: SwarmNode, context: StageContext) -> None:
        """RPS: the core of the receive queue hands skbs on by their flow, after GRO (``netif_receive_skb_list_internal`` in
        net/core/dev.c)."""
        if not node.uses_rps:
            return
        for name in ("rps", "rps.backlog"):
            cost = self._cost(node, name, False)
            self.stages.append(
                PacketStage(
                    name,
                    node.name,
                    context,
                    node.cpu_resource,
                    cost.fixed_ps,
                    cost.per_packet_ps,
                    cost.per_byte_fs,
                    cold_start_ps=cost.cold_start_ps,
                    rps_mode=1 + self.cut if name == "rps.backlog" else 0,
                )
            )

    def _fragment(self, node: SwarmNode, context: StageContext) -> None:
        """The kernel cuts what is put into a tunnel and then is larger than the card's MTU: a unit into packets first, since
        no card cuts what has fragments (``ip_finish_output_gso`` in net/ipv4/ip_output.c), then each into fragments whose
        payload is a multiple of 8 bytes (RFC 791)."""
        plan = self.plan
        if plan is None or not {stage.stage for stage in self._leg()} & set(ENCAP_STAGES):
            return
        headers, most_bytes = self._headers() + ETHERNET_OVERHEAD_BYTES, self.mss_bytes
        takes = None if self.udp else pmtu_black_hole_bytes(plan, node)
        if takes is not None:
            most_bytes = self.vanish = min(most_bytes, takes - self.header_bytes)
        room = (node.nic.mtu - IP_HEADER_BYTES) // 8 * 8
        if (
            not plan.driver.can_fragment(plan.spec)
            or most_bytes + headers <= node.nic.mtu
            or room <= 0
        ):
            return
        self._segment(node, context)
        self.fits, self.sent_mtu = node.nic.mtu - headers, node.nic.mtu
        self.fragments = -(-(most_bytes + headers - IP_HEADER_BYTES) // room)
        self._of_fragments(node, context, "ip.fragment")

    def _reassemble(self, node: SwarmNode, context: StageContext) -> None:
        """Fragments are not merged as they are received (``inet_gro_receive``), and put together before the tunnel ends."""
        if self.fragments > 1:
            self._of_fragments(node, context, "ip.reassemble")
            self.fits, self.fragments = -1, 1

    def _of_fragments(self, node: SwarmNode, context: StageContext, name: str) -> None:
        """What each fragment of a packet costs, none for packets that stay whole."""
        cost = node.profile.cost(name)
        self.stages.append(
            PacketStage(
                name,
                node.name,
                context,
                node.cpu_resource,
                0,
                cost.per_packet_ps * self.fragments,
                cost.per_byte_fs,
                free_up_to_bytes=self.fits,
            )
        )

    def _cost(self, node: SwarmNode, name: str, ends: bool) -> StageCost:
        """What a stage costs here: for each wire packet where these are skbs of their own, and more where a flow's packets
        are received on another core than they are read on."""
        cost = node.profile.cost("lro" if self.lro and name == "nic.rx" else name)
        if self.lro and name == "tcp.recv":
            cost = replace(cost, per_packet_ps=0)  # whole pages, not a part of one for each packet
        if self.cut and name not in ("nic.rx", "tcp.recv"):
            cost = replace(cost, fixed_ps=0, per_packet_ps=cost.per_packet_ps + cost.fixed_ps)
        if ends and cost.cross_core_ppt and node.cores > 1 and "rfs" not in node.nic.offloads:
            share = 1000 + cost.cross_core_ppt
            cost = replace(
                cost,
                fixed_ps=cost.fixed_ps * share // 1000,
                per_packet_ps=cost.per_packet_ps * share // 1000,
                per_byte_fs=cost.per_byte_fs * share // 1000,
            )
        return cost

    def _switched(self, cost: StageCost, node: SwarmNode, name: str) -> StageCost:
        """Between guests of one machine no wire cuts units: the other's card gets them whole (VIRTIO_NET_F_GUEST_TSO4), and vhost has each packet
        by itself where the sender's kernel has cut them, since nothing merges before the guest does."""
        if (
            self.neighbour is GuestDelivery.WHOLE
            and name == "nic.rx"
            and set(node.nic.offloads) >= GRO_OFFLOADS
        ):
            return replace(cost, fixed_ps=cost.fixed_ps + cost.per_packet_ps, per_packet_ps=0)
        if self.neighbour is GuestDelivery.CUT and name == "vhost":
            return replace(cost, fixed_ps=0, per_packet_ps=cost.fixed_ps + cost.per_packet_ps)
        return cost

    def _cut_for(self, node: SwarmNode, context: StageContext) -> None:
        """The kernel cuts units before a card that cannot: TCP makes large ones whatever it can (Linux from 4.17 on)."""
        names = {stage.stage for stage in self._leg()}
        needs = TSO_OFFLOADS | ({"udp-tunnel-tso"} if names & set(ENCAP_STAGES) else set())
        if self.udp or self.cut or "gso.segment" in names or needs <= set(node.nic.offloads):
            return
        self._segment(node, context)

    def _leg(self) -> list[PacketStage]:
        """What was walked on the present node, backwards."""
        return list(
            takewhile(lambda stage: stage.context != StageContext.LINK, reversed(self.stages))
        )

    def _segment(self, node: SwarmNode, context: StageContext) -> None:
        """Units are cut into wire packets, if they are not yet."""
        if self.udp:
            return
        if self.cut or "gso.segment" in {stage.stage for stage in self._leg()}:
            self.cut = True
            return
        cost = node.profile.cost("gso.segment")
        # Of n packets the first one is there already: it is the unit itself.
        self.stages.append(
            PacketStage(
                "gso.segment",
                node.name,
                context,
                node.cpu_resource,
                -cost.per_packet_ps,
                cost.per_packet_ps,
                cost.per_byte_fs,
            )
        )
        self.cut = True

    def _headers(self) -> int:
        """Bytes of a packet that stand around TCP's payload here. A card's MTU does not count frames and VLAN tags."""
        added = sum(
            stage.bytes_added for stage in self.stages if not stage.stage.startswith("vlan.")
        )
        return added - ETHERNET_OVERHEAD_BYTES

    def send(self, node: SwarmNode, *names: str) -> PathBuilder:
        """The sending thread: socket, then the stages that its system call goes through."""
        socket = (SOCKET_STAGE,) if self.opens and node.profile.cost(SOCKET_STAGE).has_cost else ()
        return self.run(
            node, StageContext.THREAD, "udp.send" if self.udp else "tcp.send", *socket, *names
        )

    def receive(self, node: SwarmNode, *names: str) -> PathBuilder:
        """Softirq up to the socket, and the acknowledgement that TCP sends from there."""
        self.run(node, StageContext.SOFTIRQ, *names, "ip.recv", ends=True)
        return self._acknowledge(node, names)

    def _acknowledge(self, node: SwarmNode, names: tuple[str, ...]) -> PathBuilder:
        """TCP answers every second segment, and an skb of several at once (RFC 9293, 3.8.6.3; ``__tcp_ack_snd_check`` in
        net/ipv4/tcp_input.c), on the core that received them. The answer passes what the data did on this node, the other way."""
        cost = node.profile.cost(ACK_STAGE)
        if self.udp or not cost.has_cost:
            return self
        passed = [node.profile.cost(BACK.get(name, name)) for name in names]
        fixed = cost.fixed_ps + sum(each.fixed_ps + each.per_packet_ps for each in passed)
        packet = cost.per_packet_ps
        if self.cut:
            fixed, packet = 0, packet + fixed // SEGMENTS_PER_ACK
        self.stages.append(
            PacketStage(
                ACK_STAGE,
                node.name,
                StageContext.SOFTIRQ,
                node.cpu_resource,
                fixed,
                packet,
                free_up_to_bytes=self.mss_bytes,
            )
        )
        return self

    def deliver(self, node: SwarmNode) -> PathBuilder:
        """The receiving thread wakes up and reads."""
        self.pause(node, WAKE_STAGE)
        return self.run(
            node, StageContext.THREAD, "udp.recv" if self.udp else "tcp.recv", ends=True
        )

    def pause(self, node: SwarmNode, name: str) -> PathBuilder:
        """Time that passes on a node without anything being used."""
        return self.delay(node.name, name, node.profile.cost(name).fixed_ps)

    def delay(self, where: str, name: str, ps: int, added: int = 0) -> PathBuilder:
        """Time that passes."""
        self.stages.append(
            PacketStage(name, where, StageContext.DELAY, None, ps, bytes_added=added)
        )
        return self

    def link(
        self, node: str, name: str, station: str, added: int = 0, lanes: int = 1
    ) -> PathBuilder:
        """A transmitter, or one of several side by side."""
        most = self.fits if self.fragments > 1 else None
        self.stages.append(
            PacketStage(
                name,
                node,
                StageContext.LINK,
                station,
                bytes_added=added,
                max_payload_bytes=most,
                link_count=lanes,
                fragments=self.fragments,
            )
        )
        return self

    def depart(self, node: SwarmNode) -> PathBuilder:
        """Onto the wire at a node's card."""
        self.pieces = 0  # who takes them off it decides anew
        self._own_queue(node)
        return self.link(
            node.name, "nic.tx", node.tx_resource, ETHERNET_OVERHEAD_BYTES, node.link_count
        )

    def _own_queue(self, node: SwarmNode) -> None:
        """TCP counts what its socket has in the queues of the host that it sends from, as far as its card: through veths, bridges and
        tunnels (since 4.19, "skbuff: preserve sock reference when scrubbing the skb", 9c4c325252c5), but not beyond IP's receive
        work, where skbs forget their socket (``skb_orphan`` in ip_rcv_core, net/ipv4/ip_input.c)."""
        sends = self.stages[0].stage == "tcp.send" and all(
            stage.context == StageContext.THREAD for stage in self.stages
        )
        if sends and not {stage.stage for stage in self.stages} & {"ip.forward", "ip.recv"}:
            self.queue_bytes = int(node.profile.kernel["tcp_limit_output_bytes"])

    def arrive(self, node: SwarmNode) -> PathBuilder:
        """Through the switch port of a node and its card's interrupt."""
        self.link(node.name, "switch", node.switch_resource, lanes=node.link_count)
        self.delay(node.name, "wire", self.model.fabric.latency)
        self.pause(node, "irq.moderation")
        return self

    def hop(self, source: SwarmNode, target: SwarmNode) -> PathBuilder:
        """From one node's card to another's."""
        return self.depart(source).between(source, target).arrive(target)

    def between(self, source: SwarmNode | None, target: SwarmNode | None) -> PathBuilder:
        """From the switch of one node to that of another, or from and to the edge, which stands at the spines."""
        model, fabric = self.model, self.model.fabric
        if (
            source is not None
            and target is not None
            and source.hypervisor_nic
            and source.machine == target.machine
        ):
            self.neighbour = GuestDelivery.CUT if self.cut else GuestDelivery.WHOLE
            return self  # the virtual switch joins them
        self.neighbour = None
        if source is not None and source.hypervisor_nic is not None:
            self.link(
                source.machine, "nic.tx", nic_tx_resource(source.machine, source.hypervisor_nic)
            )
        if fabric.rate is not None:
            self.link(BACKPLANE.rpartition("/")[2], "switch", BACKPLANE)
        here, there = (None if node is None else rack_of(model, node) for node in (source, target))
        climbs = fabric.leaf_spine is not None and here != there
        if climbs and here is not None:
            self._port(here, UP, fabric.leaf_spine.spines if fabric.leaf_spine else 1)
        if fabric.wan is not None and source is not None and target is not None:
            site = site_of(model, source)
            if site != site_of(model, target):
                self._port(site, WAN, 1).delay(
                    site, "wire", fabric.wan.one_way(site, site_of(model, target))
                )
        if climbs and there is not None:
            self._port(there, DOWN, fabric.leaf_spine.spines if fabric.leaf_spine else 1)
        if target is not None and target.hypervisor_nic is not None:
            self.link(target.machine, "switch", f"switch/{target.machine}")
            self.delay(target.machine, "wire", fabric.latency)
        return self

    def _port(self, place: str, kind: str, lanes: int) -> PathBuilder:
        only = "1" if kind != WAN and lanes == 1 else ""
        self.link(
            f"{place}.{kind}", "switch", f"{fabric_port_name(place, kind)}{only}", lanes=lanes
        )
        return self.delay(place, "wire", self.model.fabric.latency)

    def from_outside(self, node: SwarmNode) -> PathBuilder:
        """From an outside host to a node: half a round trip, then the switch."""
        self.delay(
            OUTSIDE,
            OUTSIDE,
            self.model.outside.rtt // 2,
            self.header_bytes + ETHERNET_OVERHEAD_BYTES,
        )
        return self.between(None, node).arrive(node)

    def to_outside(self, node: SwarmNode) -> PathBuilder:
        """From a node's card to an outside host."""
        self.depart(node).between(node, None).link(OUTSIDE, "switch", f"switch/{OUTSIDE}")
        self.delay(OUTSIDE, "wire", self.model.fabric.latency)
        return self.delay(OUTSIDE, OUTSIDE, self.model.outside.rtt // 2)


def is_forwarding(model: Model, node: SwarmNode) -> bool:
    """Whether a node's kernel forwards packets, and so has turned LRO off (``dev_disable_lro`` in net/core/dev.c): where the
    mesh has a door, or something runs on another network than its node's own."""
    if any(port.mode == "ingress" for port in model.ports):
        return True
    return any(
        task.node is node and set(task.networks) - {"host", "none"} for task in model.tasks.values()
    )


def _with_companion_stages(node: SwarmNode, names: tuple[str, ...]) -> list[str]:
    """The stages, and behind each those that this node has beside it."""
    there = {
        stage: after
        for stage, (after, guests) in COMPANION_STAGES.items()
        if (node.hypervisor_nic is not None if guests else node.profile.cost(stage).has_cost)
    }
    return [
        step
        for name in names
        for step in (name, *(stage for stage, after in there.items() if name in after))
    ]


def added_bytes(stage: str) -> int:
    """Bytes per wire packet that a stage adds (or takes off)."""
    if stage in SEND_HEADER_BYTES:
        return SEND_HEADER_BYTES[stage]
    if stage == "nic.rx":
        return -ETHERNET_OVERHEAD_BYTES
    return header_bytes_by_stage().get(stage, 0)
