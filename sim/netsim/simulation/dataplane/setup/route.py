"""Groups the stages of a packet path into sender stages, hops and receiver stages."""

from __future__ import annotations

from array import array
from collections.abc import Sequence
from functools import cached_property
from typing import NamedTuple

import numpy as np

from netsim.core.errors import EngineError
from netsim.core.jit.records import MAX_INT32
from netsim.network.linux.flow_hash import select_hash, select_parallel_link
from netsim.network.node import OUTSIDE_ENDPOINT
from netsim.network.stage import DeviceCounterKey, PacketPath, PacketStage, StageExecutionContext
from netsim.results.records.latency_components import COLUMN_BY_LATENCY_COMPONENT
from netsim.simulation.dataplane.tables import StageRow

FS_PER_PS = 1000
#: Compiled code keeps one bit for each of the consecutive stages that run on one core.
MAX_CONSECUTIVE_STAGES = 62
UNLIMITED_BYTES = MAX_INT32
#: Stands for the sending thread on routes that have none, such as those of external clients.
EXTERNAL_SENDER_PLACEHOLDER_STAGE = PacketStage(
    "wire", OUTSIDE_ENDPOINT, StageExecutionContext.DELAY, None
)

StageNamesAndTimesPs = list[tuple[str, int]]


def compute_stage_cost_ps(stage: PacketStage, payload_bytes: int, packets: int) -> int:
    """Return the time that one processing stage takes for a packet buffer (skb) on an idle host."""
    if payload_bytes <= stage.skip_up_to_payload_bytes:
        return 0
    return (
        stage.fixed_ps
        + stage.per_packet_ps * packets
        + stage.per_byte_fs * payload_bytes // FS_PER_PS
    )


class PackedStages(NamedTuple):
    """Consecutive processing stages in a form that is quick to compare and to copy into a table.

    Attributes:
        rows: The bytes of each stage's `StageRow`.
        counters: The device counters that the traffic through the stages belongs to.
    """

    rows: tuple[bytes, ...]
    counters: tuple[DeviceCounterKey, ...]


def _pack_stages(stages: Sequence[PacketStage]) -> PackedStages:
    if len(stages) > MAX_CONSECUTIVE_STAGES:
        raise EngineError(
            f"a packet passes {len(stages)} processing stages on one core, but at most "
            f"{MAX_CONSECUTIVE_STAGES} are supported: combine stages of your network devices"
        )
    rows = (
        (
            COLUMN_BY_LATENCY_COMPONENT[s.stage],
            s.fixed_ps,
            s.per_packet_ps,
            s.per_byte_fs,
            s.per_core_slowdown_per_mille,
            s.conntrack_collision_cost_ps,
            s.skip_up_to_payload_bytes,
            s.busy_message_ps,
            s.split_write_ps,
        )
        for s in stages
    )
    return PackedStages(
        tuple(array("q", row).tobytes().ljust(8 * StageRow.WIDTH, b"\0") for row in rows),
        tuple(stage.counter for stage in stages if stage.counter),
    )


class RouteHop:
    """One step of a packet's route: a link, a fixed delay, or softirq processing on one core.

    Consecutive kernel stages that run on the same core, such as VXLAN and the bridge, form one hop.
    """

    def __init__(self, first: PacketStage, overhead_bytes: int, mss_bytes: int) -> None:
        self.context = first.context
        self.resource = first.resource
        lanes = range(1, first.link_count + 1) if first.link_count > 1 else ("",)
        self.lane_resources = tuple(f"{first.resource}{number}" for number in lanes)
        self.node = first.node
        self.stages = [first]
        self.overhead_bytes = overhead_bytes  # Per packet, when it leaves this hop.
        self.selects_backend = first.selects_backend
        limit_bytes = first.max_payload_bytes
        #: A larger skb exceeds the receiving NIC's MTU, or crosses this link in fragments.
        self.max_payload_bytes = (
            UNLIMITED_BYTES if limit_bytes is None or mss_bytes <= limit_bytes else limit_bytes
        )
        self.fragment_count = first.fragments
        self.has_contention_cost = first.has_contention_cost
        self.interrupt_ps = first.cold_start_ps
        self.rps_mode = first.rps_mode
        self.hash_input = first.hash_input
        self._costs_by_size: dict[int, StageNamesAndTimesPs] = {}

    def try_merge_stage(self, stage: PacketStage, overhead_bytes: int) -> bool:
        """Add a path's next stage to this hop if both run on the same CPU core.

        Returns True if the stage was added, and False if it must start a new hop.
        """
        same = stage.context == self.context and stage.node == self.node and not stage.rps_mode
        if not same or stage.context in (StageExecutionContext.LINK, StageExecutionContext.DELAY):
            return False
        self.stages.append(stage)
        self.interrupt_ps += stage.cold_start_ps
        self.overhead_bytes = overhead_bytes
        self.selects_backend |= stage.selects_backend
        self.has_contention_cost |= stage.has_contention_cost
        return True

    @property
    def packed_stages(self) -> PackedStages:
        """The stages as table rows."""
        return _pack_stages(self.stages)

    @cached_property
    def cost_per_extra_skb_ps(self) -> int:
        """The CPU time for each further skb when GRO cannot merge all packets into one."""
        return sum(s.fixed_ps for s in self.stages if s.stage != "nic.rx")

    def count_fragments(self, payload_bytes: int) -> int:
        """Return the number of IP fragments that each packet of an skb has on this link."""
        return self.fragment_count if payload_bytes > self.max_payload_bytes else 1

    def get_stage_costs(self, payload_bytes: int, packets: int) -> StageNamesAndTimesPs:
        """Return the name and processing time (ps) of each stage of this hop for one packet buffer.

        The times add up to at least 1 ps. Results are cached by payload size.
        """
        if payload_bytes not in self._costs_by_size:
            costs = [
                (s.stage, compute_stage_cost_ps(s, payload_bytes, packets)) for s in self.stages
            ]
            self._costs_by_size[payload_bytes] = (
                costs if any(ps for _, ps in costs) else [(costs[0][0], 1), *costs[1:]]
            )
        return self._costs_by_size[payload_bytes]

    def select_parallel_link(self, flow: int, active_lanes: Sequence[int] | None = None) -> str:
        """Return the name of the link that a flow uses among this hop's parallel links.

        `flow` is the flow's hash. If `active_lanes` is given, only the links with those indexes are
        considered.
        """
        lanes = active_lanes or range(len(self.lane_resources))
        with np.errstate(over="ignore"):  # Hashes wrap around.
            device_hash = int(select_hash(flow, self.hash_input))
        return self.lane_resources[lanes[select_parallel_link(device_hash, len(lanes))]]


class PacketRoute:
    """A one-way packet path, split into the sender's work, the hops in between and the receiver's.

    The stages at both ends run on application threads. Each hop is a link, a delay or softirq work.
    """

    def __init__(self, path: PacketPath) -> None:
        self.mss_bytes = path.mss_bytes
        self.tsq_limit_bytes = path.tsq_limit_bytes
        stages = path.stages
        first = 0
        last = len(stages)
        while first < last and stages[first].context == StageExecutionContext.THREAD:
            first += 1
        while last > first and stages[last - 1].context == StageExecutionContext.THREAD:
            last -= 1
        self.send_stages = stages[:first]
        self.receive_stages = stages[last:]
        has_byte_costs = all(
            any(s.per_byte_fs for s in end) for end in (self.send_stages, self.receive_stages)
        )
        #: Packets of a bulk flow that travel together, or 0 for whole skbs. Batches matter only if
        #: both ends have a cost per byte.
        self.bulk_flow_packets_per_batch = path.packets_per_rx_batch if has_byte_costs else 0
        overhead = sum(s.bytes_added for s in self.send_stages)
        self.hops: list[RouteHop] = []
        for stage in stages[first:last]:
            overhead += stage.bytes_added
            if not (self.hops and self.hops[-1].try_merge_stage(stage, overhead)):
                self.hops.append(RouteHop(stage, overhead, path.mss_bytes))
        softirqs = [hop for hop in self.hops if hop.context == StageExecutionContext.SOFTIRQ]
        if softirqs[1:] and softirqs[0] is self.hops[0]:
            # An ACK is sent by the core that receives from the same peer.
            softirqs[0].hash_input = softirqs[1].hash_input

    @property
    def packed_send_and_receive_stages(self) -> tuple[PackedStages, PackedStages]:
        """The stages of the sending thread and of the receiving thread, as table rows."""
        return _pack_stages(self.send_stages), _pack_stages(self.receive_stages)

    @cached_property
    def hops_including_sender(self) -> list[RouteHop]:
        """The route's hops, followed by an extra hop with the sending thread's stages.

        Packets never visit the extra hop. It only counts the traffic through the sender's devices.
        """
        first, *others = self.send_stages or (EXTERNAL_SENDER_PLACEHOLDER_STAGE,)
        sender = RouteHop(first, 0, self.mss_bytes)
        sender.stages += others
        return [*self.hops, sender]

    def count_packets(self, payload_bytes: int) -> int:
        """Return the number of MSS-sized packets that this payload needs, which is at least 1."""
        return max(1, -(-payload_bytes // self.mss_bytes))

    def compute_send_costs(
        self, payload_bytes: int, *, continues_syscall: bool = False
    ) -> StageNamesAndTimesPs:
        """Return the name and CPU time (ps) of each stage that the sending thread runs.

        If `continues_syscall` is True, the payload is a later part of a system call whose fixed
        costs were already counted, so they are left out.
        """
        return self._compute_thread_costs(
            self.send_stages, payload_bytes, continues_syscall=continues_syscall
        )

    def compute_receive_costs(
        self, payload_bytes: int, *, continues_syscall: bool = False
    ) -> StageNamesAndTimesPs:
        """Return the name and CPU time (ps) of each stage that the receiving thread runs.

        If `continues_syscall` is True, the payload is a later part of a system call whose fixed
        costs were already counted, so they are left out.
        """
        return self._compute_thread_costs(
            self.receive_stages, payload_bytes, continues_syscall=continues_syscall
        )

    def _compute_thread_costs(
        self, stages: tuple[PacketStage, ...], payload_bytes: int, *, continues_syscall: bool
    ) -> StageNamesAndTimesPs:
        packets = self.count_packets(payload_bytes)
        return [
            (
                s.stage,
                compute_stage_cost_ps(s, payload_bytes, packets)
                - (s.fixed_ps if continues_syscall else 0),
            )
            for s in stages
        ]
