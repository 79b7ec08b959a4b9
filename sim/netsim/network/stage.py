"""The data types of a packet path: stages with their costs, and links.

A stage takes `fixed + per_packet * packets + per_byte * payload bytes`. The engines merge
consecutive stages that run on the same resource into one hop.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum
from typing import NamedTuple

from netsim.core.time_units import PS_PER_S


class StageExecutionContext(IntEnum):
    """Where a packet processing step runs: in a thread, in softirq, on a link or as a delay."""

    DELAY = 0  # No resource: propagation, interrupt moderation, or a CPU waking up.
    THREAD = 1  # The CPU of the sending or receiving thread.
    SOFTIRQ = 2  # The CPU of the NIC's receive queue, with priority over threads.
    LINK = 3  # A NIC transmit queue or a switch port.


CPU_CONTEXTS = (StageExecutionContext.THREAD, StageExecutionContext.SOFTIRQ)


@dataclass(frozen=True, slots=True)
class LinkSpec:
    """The capacity of one direction of a link. None means unlimited.

    Attributes:
        rate_bps: The line rate.
        buffer_bytes: The buffer of a switch port.
        limit_skbs: The capacity of a NIC's transmit ring and FIFO qdisc together.
        baseline_bps: The rate of a burstable NIC once its credit is used up.
        credit_bytes: The initial burst credit.
        packets_per_s: The maximum rate of wire packets.
        bond_link_number: The link's number within its bond, from 1, or 0 without a bond.
        has_fq_codel: Whether fq_codel holds the backlog, within its own limits.
        flow_rate_bps: The maximum rate of one flow.
    """

    rate_bps: int | None
    buffer_bytes: int | None = None
    limit_skbs: int | None = None
    baseline_bps: int | None = None
    credit_bytes: int = 0
    packets_per_s: int | None = None
    bond_link_number: int = 0
    has_fq_codel: bool = False
    flow_rate_bps: int | None = None

    @property
    def min_packet_interval_ps(self) -> int:
        """The minimum time between two wire packets, or 0 without a packet rate limit."""
        return -(-PS_PER_S // self.packets_per_s) if self.packets_per_s else 0


class DeviceCounterKey(NamedTuple):
    """Identifies the counter of a device on a node, and says how large packets are there.

    Attributes:
        device: The device's counter name, such as "bridge".
        network: The Docker network that the device belongs to.
        direction: "outbound" or "inbound".
        header_bytes: The bytes that each packet has at the device in addition to its payload.
    """

    device: str
    network: str
    direction: str
    header_bytes: int


class PacketStage(NamedTuple):
    """One step of a packet's path, with its cost.

    Attributes:
        stage: The name of the stage, such as "vxlan.encap".
        node: The node or switch where it happens.
        context: The kind of resource that it uses.
        resource: The name of that resource, or None for a delay. For CPU stages this is all CPUs of
            the machine, and the engine selects one.
        fixed_ps: Time per skb.
        per_packet_ps: Time per wire packet.
        per_byte_fs: Time per payload byte, in femtoseconds.
        bytes_added: Header bytes added to each wire packet (negative: removed).
        selects_backend: Whether IPVS selects the backend here, or looks it up for a datagram.
        max_payload_bytes: The largest payload that a NIC accepts, or that crosses a link without
            fragmentation. None means unlimited.
        link_count: The number of parallel links. If above 1, their names end in 1, 2 and so on.
        per_core_slowdown_per_mille: See `StageCost`. Zero outside softirq.
        conntrack_collision_cost_ps: See `StageCost`. Zero outside softirq.
        cold_start_ps: Extra time in softirq if the CPU was idle, or in a sender for each message.
        message_ps: Extra time for the last skb of a message that is not part of a bulk flow.
        split_write_ps: Extra time for the sender if TCP splits the end of a write.
        fragments: The number of IP fragments of a packet above `max_payload_bytes` on a link.
        rps_mode: 0 without RPS. Otherwise the stage runs on the flow's CPU, whose backlog holds one
            entry per skb (1) or per wire packet (2).
        skip_up_to_payload_bytes: The stage is skipped for payloads up to this size. -1 means never.
        counter: The device counter that a packet increments here, if any.
        traffic_kind: On a link, the packet's `TrafficKind`. It includes `ICMP` where an external
            client's full segments are too large until it has discovered the path MTU.
        hash_input: The `HashInput` that selects a parallel link or a receive queue.
        is_split: On a link, whether the kernel has already split the skb into its packets.
    """

    stage: str
    node: str
    context: StageExecutionContext
    resource: str | None
    fixed_ps: int = 0
    per_packet_ps: int = 0
    per_byte_fs: int = 0
    bytes_added: int = 0
    selects_backend: bool = False
    max_payload_bytes: int | None = None
    link_count: int = 1
    per_core_slowdown_per_mille: int = 0
    conntrack_collision_cost_ps: int = 0
    cold_start_ps: int = 0
    split_write_ps: int = 0
    fragments: int = 1
    rps_mode: int = 0
    skip_up_to_payload_bytes: int = -1
    counter: DeviceCounterKey | None = None
    traffic_kind: int = 0
    hash_input: int = 0
    is_split: bool = False
    message_ps: int = 0

    @property
    def busy_message_ps(self) -> int:
        """The time for each message on a busy CPU, apart from that for its skbs and bytes."""
        is_thread = self.context is StageExecutionContext.THREAD
        return self.message_ps + (self.cold_start_ps if is_thread else 0)

    @property
    def has_contention_cost(self) -> bool:
        """Whether the cost depends on other CPUs' activity or on the conntrack table's size."""
        return bool(self.per_core_slowdown_per_mille or self.conntrack_collision_cost_ps)


class PacketPath(NamedTuple):
    """The path of a message in one direction between two endpoints.

    Attributes:
        stages: The stages in order.
        mss_bytes: The payload of a full wire packet.
        packets_per_rx_batch: The number of wire packets that the receiver processes together, or 0
            if GRO restores the skb that was sent.
        tsq_limit_bytes: The data that a flow can have queued on its own host
            (`tcp_limit_output_bytes`), or 0 if TCP Small Queues does not apply.
    """

    stages: tuple[PacketStage, ...]
    mss_bytes: int
    packets_per_rx_batch: int = 0
    tsq_limit_bytes: int = 0
