"""Measures how the load's queues on NICs and switch ports affect control messages over time."""

from __future__ import annotations

from dataclasses import dataclass, field

import numpy as np
import numpy.typing as npt

from netsim.core.arrays import Int64Array
from netsim.core.time_units import PS_PER_S
from netsim.network.model.swarm_constants import SwarmConstants
from netsim.simulation.controlplane.transmitters import ParallelLinkGroups
from netsim.simulation.dataplane.engine import DataPlane

BitRatesByNode = npt.NDArray[np.float32]

#: How often a congested link is sampled in one gossip interval (tick).
LINK_SAMPLES_PER_GOSSIP_TICK = 10
#: The longest time between two samples of idle links, in ticks.
MAX_TICKS_BETWEEN_IDLE_SAMPLES = 32
#: The lower limit that applies during the warm-up, when links do not count their bytes.
MAX_TICKS_BETWEEN_WARMUP_SAMPLES = 4


@dataclass(slots=True)
class LinkLoadTrace:
    """The queueing delays and drops that application traffic caused on links over time.

    Attributes:
        delay_resolution_ps: The resolution of queueing delays.
        gossip_interval_ps: The gossip interval.
        congestion_changes: An entry for each change: its time (ps), each group's queueing delay in
            steps, and the number of samples in the previous tick that found its queue full.
        received_bps: The rate at which each node received data in each tick from time 0.
    """

    delay_resolution_ps: int
    gossip_interval_ps: int
    congestion_changes: list[tuple[int, npt.NDArray[np.int32], npt.NDArray[np.int8]]] = field(
        default_factory=list
    )
    received_bps: list[BitRatesByNode] = field(default_factory=list)

    def cap_delays_to_keep_fifo_order(self) -> LinkLoadTrace:
        """Lower the recorded queueing delays so that messages arrive in the order they were sent.

        This matters when a slow link regains its rate and its backlog drains faster than expected.
        The trace is changed in place and returned.
        """
        for k in range(len(self.congestion_changes) - 2, -1, -1):
            (at_ps, steps, full), (next_at_ps, next_steps, _) = self.congestion_changes[k : k + 2]
            # Floor division of the negative difference rounds the gap up.
            max_steps = (
                next_steps.astype(np.int64) - (at_ps - next_at_ps) // self.delay_resolution_ps
            )
            self.congestion_changes[k] = at_ps, np.minimum(steps, max_steps).astype(np.int32), full
        return self

    def find_longest_queue_delay_and_link(
        self, transmitters: ParallelLinkGroups
    ) -> tuple[int, str]:
        """Return the longest queueing delay (ps) and the NIC or switch port where it occurred."""
        steps = max(
            (steps for _, steps, _ in self.congestion_changes), key=lambda steps: int(steps.max())
        )
        group = int(steps.argmax())
        return int(steps[group]) * self.delay_resolution_ps, transmitters.resources[group][0]

    def has_same_congestion(self, other: LinkLoadTrace) -> bool:
        """Return whether this trace and `other` record the same queueing delays and drops."""
        return len(self.congestion_changes) == len(other.congestion_changes) and all(
            mine[0] == theirs[0]
            and np.array_equal(mine[1], theirs[1])
            and np.array_equal(mine[2], theirs[2])
            for mine, theirs in zip(self.congestion_changes, other.congestion_changes, strict=True)
        )

    def get_received_bps(self, now_ps: int) -> BitRatesByNode | None:
        """Return each node's receive rate in the last full gossip interval, or None if unknown."""
        tick = now_ps // self.gossip_interval_ps - 1
        return self.received_bps[tick] if 0 <= tick < len(self.received_bps) else None

    def list_received_bps(self, start_ps: int, end_ps: int) -> list[BitRatesByNode]:
        """Return each node's receive rate in every gossip interval that overlaps a time range."""
        first, stop = start_ps // self.gossip_interval_ps, -(-end_ps // self.gossip_interval_ps)
        return self.received_bps[max(0, first) : max(0, stop)]


class LinkLoadRecorder:
    """Samples the links of a running data plane into a `LinkLoadTrace`.

    Links are normally sampled once per gossip interval. They are sampled more often while a queue
    is building up, and less often while all links are nearly idle.

    With `record_rates`, the rate at which each node receives data is recorded too. It determines
    how much bandwidth is left for image pulls.
    """

    def __init__(
        self,
        plane: DataPlane,
        transmitters: ParallelLinkGroups,
        constants: SwarmConstants,
        *,
        record_rates: bool,
    ) -> None:
        self.transmitters = transmitters
        self.packet_bytes = constants.control_packet_bytes
        self.tick_ps = self.sample_gap_ps = constants.gossip_interval_ps
        self.trace = LinkLoadTrace(constants.queue_delay_step_ps, self.tick_ps)
        self.links = plane.get_link_ids(
            [name for names in transmitters.resources for name in names]
        )
        sizes = np.array([len(names) for names in transmitters.resources])
        self.nonempty_groups = np.flatnonzero(sizes)
        self.group_offsets = (np.cumsum(sizes) - sizes)[self.nonempty_groups]  # Into `links`.
        self.delay_steps = np.zeros(len(sizes), np.int32)
        self.full_in_last_tick, self.full_in_this_tick = np.zeros((2, len(sizes)), np.int8)
        self.group_sent_bytes = np.zeros(len(sizes), np.int64)
        self.link_sent_bytes = np.zeros(len(self.links), np.int64)
        self.is_congested, self.record_rates = False, record_rates

    def advance_and_sample(self, plane: DataPlane, until_ps: int) -> None:
        """Run the data plane until the given time, pausing to take samples."""
        while not plane.stopped and plane.now_ps < until_ps:
            gap_ps = (
                self.tick_ps // LINK_SAMPLES_PER_GOSSIP_TICK
                if self.is_congested
                else self.sample_gap_ps
            )
            next_sample_ps = (plane.now_ps // gap_ps + 1) * gap_ps
            plane.advance(min(next_sample_ps, until_ps))
            if plane.now_ps == next_sample_ps:
                self._sample_link_queues(plane)

    def _sample_link_queues(self, plane: DataPlane) -> None:
        # The columns are the queueing delay (ps), whether the queue is full, and the bytes sent.
        now_ps, samples = plane.now_ps, plane.sample_link_queues(self.links, self.packet_bytes)
        # The worst link of a group counts, because a connection stays on one link.
        worst = np.zeros((len(self.delay_steps), 2), np.int64)
        worst[self.nonempty_groups] = np.maximum.reduceat(samples[:, :2], self.group_offsets)
        steps = (worst[:, 0] // self.trace.delay_resolution_ps).astype(np.int32)
        is_full = worst[:, 1].astype(np.int8)
        has_backlog = bool(np.count_nonzero(steps) or np.count_nonzero(is_full))
        if not has_backlog and not self.is_congested and not self.record_rates:
            self._adapt_sample_interval(now_ps, int((samples[:, 2] - self.link_sent_bytes).max()))
            self.link_sent_bytes = samples[:, 2]
            return
        self.sample_gap_ps = self.tick_ps
        self.is_congested = bool(
            has_backlog or now_ps % self.tick_ps or np.count_nonzero(self.full_in_this_tick)
        )
        self.full_in_this_tick += is_full
        full = self.full_in_last_tick
        if now_ps % self.tick_ps == 0:
            full, self.full_in_this_tick = self.full_in_this_tick, np.zeros(len(is_full), np.int8)
            if self.record_rates:
                self._record_receive_rates(now_ps, samples[:, 2])
        if np.count_nonzero(steps != self.delay_steps) or np.count_nonzero(
            full != self.full_in_last_tick
        ):
            self.trace.congestion_changes.append((now_ps, steps, full.copy()))
        self.delay_steps, self.full_in_last_tick = steps, full

    def _adapt_sample_interval(self, now_ps: int, max_sent_bytes: int) -> None:
        """Adjust the time between link samples, so that idle links are sampled less often.

        `max_sent_bytes` is what the busiest link has sent since the previous sample. If that is
        below 1% of the slowest NIC's rate, the time doubles, up to a limit. Otherwise it returns to
        one gossip interval.
        """
        slowest_bps = self.transmitters.slowest_nic_bps
        is_busy = 100 * 8 * max_sent_bytes * PS_PER_S >= slowest_bps * self.sample_gap_ps
        max_gap_ps = self.tick_ps * (
            MAX_TICKS_BETWEEN_IDLE_SAMPLES if now_ps > 0 else MAX_TICKS_BETWEEN_WARMUP_SAMPLES
        )
        self.sample_gap_ps = self.tick_ps if is_busy else min(2 * self.sample_gap_ps, max_gap_ps)

    def _record_receive_rates(self, now_ps: int, link_sent_bytes: Int64Array) -> None:
        sent_bytes = np.zeros(len(self.group_sent_bytes), np.int64)
        sent_bytes[self.nonempty_groups] = np.add.reduceat(link_sent_bytes, self.group_offsets)
        if now_ps > 0:  # Links start counting bytes at time 0.
            count = self.transmitters.node_count
            rx_bytes = (sent_bytes - self.group_sent_bytes)[count : 2 * count]
            rx_bps = rx_bytes * (8 * PS_PER_S / self.tick_ps)
            self.trace.received_bps.append(rx_bps.astype(np.float32))
        self.group_sent_bytes = sent_bytes
