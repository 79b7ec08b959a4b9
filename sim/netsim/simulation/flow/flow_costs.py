"""The time that one byte of a bulk flow takes on each link and CPU of its route.

A resource is a link, one core (`NODE/cpu0`), all cores of a node or hypervisor together
(`NODE/cpu`), or the CPU limit of a task (`TASK/quota`).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field

import numpy as np

from netsim.core.time_units import PS_PER_S
from netsim.network.linux.congestion.bbr_model import PACKETS_PER_FULL_SKB
from netsim.network.linux.congestion.steps import SKB_PACING_TIME_PS
from netsim.network.linux.flow_hash import get_packet_hash, select_receive_hash, select_rps_core
from netsim.network.stage import StageExecutionContext
from netsim.simulation.dataplane.setup.route import (
    PacketRoute,
    RouteHop,
    StageNamesAndTimesPs,
)
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables.routes import FRAGMENT_OVERHEAD_BYTES, MIN_FRAME_BYTES
from netsim.simulation.flow.connections import BulkFlow

BITS_PER_BYTE = 8
#: An skb holds one tick of data at the pacing rate, which is 1.2 times the flow's rate
#: (tcp_update_pacing_rate in the kernel).
SEND_TIME_PER_SKB_S = 1.2 * SKB_PACING_TIME_PS / PS_PER_S
#: On short paths an skb holds extra segments. Their number halves with each such step of the RTT
#: (tcp_tso_autosize in the kernel).
TSO_AUTOSIZE_RTT_STEP_PS = 512 * 1_000_000


@dataclass(slots=True)
class FlowCost:
    """The time that one payload byte of a bulk transfer takes on each link and CPU of its route.

    Attributes:
        mss_bytes: Payload of a full segment.
        skb_bytes: Payload of a typical skb.
        data_busy_s_by_resource: Seconds that the data takes, by resource.
        ack_busy_s_by_resource: Seconds that the ACKs take, by resource.
        wire_bytes_by_link: Bytes on the wire, including headers, by link.
        thread_cpu_s_per_byte: CPU time of the sending or the receiving thread, whichever is
            greater.
        events_per_byte: Number of events that the fast engine would simulate.
        rtt_s: Round-trip time of an skb on an idle path. Not per byte.
        one_way_delay_s: The part of `rtt_s` from the sender to the receiver.
    """

    mss_bytes: int
    skb_bytes: int
    data_busy_s_by_resource: defaultdict[str, float] = field(
        default_factory=lambda: defaultdict(float)
    )
    ack_busy_s_by_resource: defaultdict[str, float] = field(
        default_factory=lambda: defaultdict(float)
    )
    wire_bytes_by_link: defaultdict[str, float] = field(default_factory=lambda: defaultdict(float))
    thread_cpu_s_per_byte: float = 0.0
    events_per_byte: float = 0.0
    rtt_s: float = 0.0
    one_way_delay_s: float = 0.0


def _sum_stage_cpu_times_ps(cost: StageNamesAndTimesPs) -> int:
    return sum(ps for _, ps in cost)


class FlowCostCalculator:
    """Computes how much link time and CPU time one byte of a bulk transfer takes."""

    def __init__(self, world: Topology, link_rates_bps: Mapping[str, int | None]) -> None:
        self._world = world
        self._link_rates_bps = link_rates_bps

    def compute_cost(
        self,
        flow: BulkFlow,
        rate_bytes_per_s: float,
        rtt_s: float,
        utilization: Mapping[str, float],
        max_segments: int = PACKETS_PER_FULL_SKB,
    ) -> FlowCost:
        """Compute the link and CPU time per payload byte of a flow whose connection is open.

        Args:
            flow: The flow.
            rate_bytes_per_s: Expected rate of the flow. Faster flows send larger skbs.
            rtt_s: Expected round-trip time. Flows on short paths send larger skbs.
            utilization: Expected softirq utilization of each core, for contention between cores.
            max_segments: Upper limit on the segments in an skb.
        """
        assert flow.routes is not None
        route = flow.routes.request
        servers = self._world.servers
        mss_bytes = route.mss_bytes
        autosized = int(rate_bytes_per_s * SEND_TIME_PER_SKB_S / mss_bytes) + (
            PACKETS_PER_FULL_SKB >> min(int(rtt_s * PS_PER_S / TSO_AUTOSIZE_RTT_STEP_PS), 60)
        )
        segments = max(2, min(max_segments, self._world.max_skb_bytes // mss_bytes, autosized))
        # A receiver without GRO processes each skb of the sender in several pieces.
        piece_segments = route.bulk_flow_packets_per_batch if flow.receiver_node is not None else 0
        is_split = piece_segments > 0
        received_segments = min(segments, piece_segments) if is_split else segments
        skb_bytes = received_segments * mss_bytes

        cost = FlowCost(mss_bytes, skb_bytes)
        data_ps = self._add_route_costs(
            cost,
            cost.data_busy_s_by_resource,
            route,
            skb_bytes,
            get_packet_hash(flow.flow_hash, 0),
            utilization,
        )
        ack_route = flow.routes.request_ack
        ack_ps = self._add_route_costs(
            cost,
            cost.ack_busy_s_by_resource,
            ack_route,
            0,
            get_packet_hash(flow.flow_hash, 1),
            utilization,
        )
        send_ps = receive_ps = 0.0
        if flow.sender_node is not None:
            pieces = max(1, segments // received_segments)
            later_pieces_ps = (pieces - 1) * _sum_stage_cpu_times_ps(
                route.compute_send_costs(skb_bytes, continues_syscall=is_split)
            )
            send_ps = (
                _sum_stage_cpu_times_ps(route.compute_send_costs(skb_bytes)) + later_pieces_ps
            ) / pieces
            self._add_cpu_time(cost.data_busy_s_by_resource, flow.sender_node, send_ps / skb_bytes)
        if flow.receiver_node is not None:
            receive_ps = _sum_stage_cpu_times_ps(
                route.compute_receive_costs(skb_bytes, continues_syscall=is_split)
            )
            self._add_cpu_time(
                cost.data_busy_s_by_resource, flow.receiver_node, receive_ps / skb_bytes
            )
        for task, cpu_ps in ((flow.sender_task, send_ps), (flow.receiver_task, receive_ps)):
            if task in servers and servers[task].quota_ps is not None:
                cost.data_busy_s_by_resource[f"{task}/quota"] += cpu_ps / skb_bytes / PS_PER_S
        cost.thread_cpu_s_per_byte = max(send_ps, receive_ps) / skb_bytes / PS_PER_S
        cost.one_way_delay_s = data_ps / PS_PER_S
        cost.rtt_s = (send_ps + data_ps + receive_ps + ack_ps) / PS_PER_S
        cost.events_per_byte /= skb_bytes
        return cost

    def _add_cpu_time(self, usage_s: defaultdict[str, float], node: str, cpu_ps: float) -> None:
        """Add `cpu_ps` to the CPU seconds in `usage_s` of a node and of its hypervisor, if any.

        The keys of `usage_s` have the form "worker-1/cpu".
        """
        for machine in dict.fromkeys((node, self._world.resources.cores_by_node[node][0].node)):
            usage_s[f"{machine}/cpu"] += cpu_ps / PS_PER_S

    def _add_route_costs(
        self,
        cost: FlowCost,
        usage_s: defaultdict[str, float],
        route: PacketRoute,
        payload_bytes: int,
        flow_hash: int,
        utilization: Mapping[str, float],
    ) -> float:
        """Add the link and CPU seconds that one payload byte takes on a route to `usage_s`.

        The times are those of one packet buffer (skb) with `payload_bytes`, divided by
        `cost.skb_bytes`. A payload of 0 stands for an ACK. The wire bytes and the event count are
        added to `cost`.

        Returns the latency of the route in picoseconds.
        """
        latency_ps = 0.0
        packets = route.count_packets(payload_bytes)
        for hop in route.hops:
            cost.events_per_byte += hop.context != StageExecutionContext.DELAY
            if hop.context == StageExecutionContext.DELAY:
                latency_ps += _sum_stage_cpu_times_ps(hop.get_stage_costs(payload_bytes, packets))
            elif hop.context == StageExecutionContext.LINK:
                link, wire_bytes, busy_ps = self._compute_link_cost(
                    hop, payload_bytes, packets, flow_hash
                )
                usage_s[link] += busy_ps / cost.skb_bytes / PS_PER_S
                cost.wire_bytes_by_link[link] += wire_bytes / cost.skb_bytes
                latency_ps += busy_ps / packets  # The next hop starts after the first packet.
            else:
                core, busy_ps = self._compute_softirq_cost(
                    hop, payload_bytes, packets, flow_hash, utilization
                )
                usage_s[core] += busy_ps / cost.skb_bytes / PS_PER_S
                self._add_cpu_time(usage_s, hop.node, busy_ps / cost.skb_bytes)
                latency_ps += busy_ps
        return latency_ps

    def _compute_link_cost(
        self, hop: RouteHop, payload_bytes: int, packets: int, flow_hash: int
    ) -> tuple[str, int, float]:
        """Return the link name, wire bytes and transmission time (ps) of a packet buffer (skb).

        The buffer crosses `hop` as `packets` packets. `flow_hash` selects one of parallel links.
        """
        stations = self._world.resources
        name = hop.select_parallel_link(flow_hash, stations.active_lanes.get(hop.resource or ""))
        fragments = hop.count_fragments(payload_bytes)
        overhead_bytes = hop.overhead_bytes + (fragments - 1) * FRAGMENT_OVERHEAD_BYTES
        wire_bytes = max(payload_bytes + packets * overhead_bytes, MIN_FRAME_BYTES * packets)
        rate_bps = self._link_rates_bps[name]
        serialization_ps = wire_bytes * BITS_PER_BYTE * PS_PER_S / rate_bps if rate_bps else 0.0
        packet_rate_limit_ps = packets * fragments * stations.links[name].min_packet_interval_ps
        return name, wire_bytes, max(serialization_ps, packet_rate_limit_ps)

    def _compute_softirq_cost(
        self,
        hop: RouteHop,
        payload_bytes: int,
        packets: int,
        flow_hash: int,
        utilization: Mapping[str, float],
    ) -> tuple[str, float]:
        """Return which core processes a received packet buffer (skb), and the CPU time in ps.

        The time includes the slowdown caused by other cores that process packets at the same time.

        `flow_hash` selects the core. `utilization` has each core's busy fraction, by name.
        """
        stations = self._world.resources
        rings = stations.rings_by_node[hop.node]
        queues = self._world.model.nodes[hop.node].rx_queues
        with np.errstate(over="ignore"):  # Hashes wrap around.
            flow_hash = select_receive_hash(flow_hash, hop.hash_input)
        ring_index = (
            queues + select_rps_core(flow_hash, len(rings) - queues)
            if hop.rps_mode
            else flow_hash % queues
        )
        core = rings[ring_index].core_index
        cores = stations.cores_by_node[hop.node]
        rx_cores = {ring.core_index for ring in rings}
        other_load = sum(utilization.get(cores[k].name, 0.0) for k in rx_cores if k != core)
        entries, buckets = self._world.flow_tables.get_conntrack_entry_and_bucket_counts(hop.node)
        cpu_ps = 0.0
        for stage, (_, ps) in zip(
            hop.stages, hop.get_stage_costs(payload_bytes, packets), strict=True
        ):
            contention_ps = ps * stage.per_core_slowdown_per_mille * other_load / 1000
            cpu_ps += ps + contention_ps + stage.conntrack_collision_cost_ps * entries / buckets
        return cores[core].name, cpu_ps
