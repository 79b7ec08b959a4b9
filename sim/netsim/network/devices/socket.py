"""The TCP or UDP socket at each end of a packet path."""

from __future__ import annotations

from dataclasses import replace

from netsim.network.devices.base import Stages
from netsim.network.devices.nic import SEGMENTS_PER_ACK
from netsim.network.node import SwarmNode
from netsim.network.path_builder import CPU_WAKEUP_STAGE, PathBuilder
from netsim.network.stage import StageExecutionContext


class Socket:
    """The system calls and protocol processing of an application on one node.

    Handlers in `simulation.dataplane.handlers`: `tcp_send.send_pending_data`,
    `demux.handle_arrived_skb`, `udp.send_datagram`.
    """

    def __init__(self, node: SwarmNode) -> None:
        self.node = node

    def write(self, path: PathBuilder, *, is_new: bool) -> None:
        """Append the send system call to a packet's path.

        For the first packet of a TCP connection (`is_new`), the creation of the socket is added
        too.
        """
        path.set_cpu_context(self.node, StageExecutionContext.THREAD)
        name = "udp.send" if path.udp else "tcp.send"
        path.add_cpu_stage(name, bytes_added=path.transport_header_bytes)
        path.add_extra_stages_after(name)
        if is_new and not path.udp and self.node.profile.cost("tcp.socket").has_cost:
            path.add_cpu_stage("tcp.socket")
            path.add_extra_stages_after("tcp.socket")

    def enqueue(self, path: PathBuilder) -> None:
        """Add the protocol processing that puts a packet in the socket's receive queue."""
        path.add_cpu_stage("ip.recv")
        path.add_extra_stages_after("ip.recv")
        if not path.udp and self.node.profile.cost("tcp.input").has_cost:
            path.add_cpu_stage("tcp.input")

    def acknowledge(self, path: PathBuilder, return_stages: Stages) -> None:
        """Append the CPU time of acknowledging a received TCP packet to its path.

        `return_stages` names the processing steps that the ACK goes through on its way out.

        TCP acknowledges every second segment, or a merged skb immediately, on the CPU that received
        it (RFC 9293, 3.8.6.3; __tcp_ack_snd_check in net/ipv4/tcp_input.c).
        """
        cost = self.node.profile.cost("tcp.ack")
        if path.udp or not cost.has_cost:
            return
        passed = map(self.node.profile.cost, return_stages)
        fixed_ps = cost.fixed_ps + sum(stage.fixed_ps + stage.per_packet_ps for stage in passed)
        per_packet_ps = cost.per_packet_ps
        if path.is_segmented:
            per_packet_ps += fixed_ps // SEGMENTS_PER_ACK
            fixed_ps = 0
        path.add_cpu_time(
            "tcp.ack", fixed_ps, per_packet_ps, skip_up_to_payload_bytes=path.mss_bytes
        )

    def read(self, path: PathBuilder) -> None:
        """Add the wakeup of the receiving thread and its read system call."""
        path.set_cpu_context(self.node, StageExecutionContext.THREAD, is_destination=True)
        path.add_cpu_stage(CPU_WAKEUP_STAGE)
        name = "udp.recv" if path.udp else "tcp.recv"
        # One system call reads all packets, even if they arrived as separate skbs.
        cost = path.with_cross_core_penalty(self.node.profile.cost(name))
        if path.uses_lro and not path.udp:
            # LRO fills complete pages, so there is no page fragment to free per packet.
            cost = replace(cost, per_packet_ps=0)
        path.add_cpu_stage(name, cost)
        path.add_extra_stages_after(name)
