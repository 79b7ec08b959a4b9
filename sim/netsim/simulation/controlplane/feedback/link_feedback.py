"""Measures the queues that the load builds on NICs and switch ports, for control messages."""

from __future__ import annotations

from collections.abc import Callable, Iterator

import numpy as np

from netsim.core.arrays import Float64Array, Int64Array
from netsim.core.messages import Message, message
from netsim.core.time_units import NEVER_PS, PS_PER_S
from netsim.network.model.resource_labels import resource_label
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.simulation.controlplane.network.transmitters import ParallelLinkGroups
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.environment import PicosecondEnvironment, SimpyProcessGenerator

#: How often a congested link is sampled in one gossip interval (tick).
LINK_SAMPLES_PER_GOSSIP_TICK = 10
#: The longest time between two samples of idle links, in ticks.
MAX_TICKS_BETWEEN_IDLE_SAMPLES = 32
#: The lower limit that applies outside the measured period, when links do not count their bytes.
MAX_SAMPLE_GAP_TICKS_OUTSIDE_MEASUREMENT = 4


class LinkMonitor:
    """Measures how much application traffic queues on links, where it delays control messages.

    Links are normally sampled once per gossip interval. They are sampled more often while a queue
    is building up, and less often while all links are nearly idle.

    Args:
        env: The simulation environment.
        plane: The data plane.
        transmitters: The links, in groups of parallel ones.
        on_congestion: Receives the queueing delay (ps) and the drop rate of each group of links
            whenever one of them changes.

    Attributes:
        on_rates_measured: Called when `get_received_bps` has new values.
    """

    def __init__(
        self,
        env: PicosecondEnvironment,
        plane: DataPlane,
        transmitters: ParallelLinkGroups,
        on_congestion: Callable[[Int64Array, Float64Array], None],
    ) -> None:
        self.env, self.plane, self.transmitters = env, plane, transmitters
        self.constants = load_swarm_constants()
        self.on_rates_measured: Callable[[], None] = lambda: None
        self._on_congestion = on_congestion
        self._tick_ps = self._idle_gap_ps = self.constants.gossip_interval_ps
        groups = transmitters.resources
        self._links = plane.get_link_ids([name for names in groups for name in names])
        sizes = np.array([len(names) for names in groups])
        self._nonempty_groups = np.flatnonzero(sizes)
        self._has_one_link_per_group = bool((sizes == 1).all())
        self._group_offsets = np.cumsum([0, *sizes])  # Into `_links`.
        self._delay_ps, self._full_in_last_tick, self._full_in_this_tick = np.zeros(
            (3, len(sizes)), np.int64
        )
        self._is_congested = False
        self._backlog_thresholds = np.tile(
            [self.constants.queue_delay_step_ps, 1, NEVER_PS], (len(self._links), 1)
        )
        self._longest_delay_ps_and_group = 0, 0
        # The bytes that each link has sent: in total, and in the latest interval.
        self._sent_bytes, self._recent_bytes = np.zeros((2, len(self._links)), np.int64)
        self._counted_at_ps = env.now_ps
        self._recent_interval_ps = self._tick_ps
        env.process(self._run())

    def get_received_bps(self, node: int) -> float:
        """Return the application traffic (bit/s) into a node in the last sampling interval."""
        group = self.transmitters.node_count + node
        first, stop = self._group_offsets[group : group + 2]
        return int(self._recent_bytes[first:stop].sum()) * 8 * PS_PER_S / self._recent_interval_ps

    def list_warnings(self) -> Iterator[Message]:
        """Yield a warning if congestion delayed control messages by a ping timeout or more."""
        (delay_ps, group) = self._longest_delay_ps_and_group
        constants = self.constants
        if delay_ps >= constants.probe_timeout_ps:
            yield message(
                "swarm.control_traffic_delayed",
                resource=resource_label(self.transmitters.resources[group][0]),
                delay_s=delay_ps / PS_PER_S,
                probe_timeout_s=constants.probe_timeout_ps / PS_PER_S,
                heartbeat_timeout_s=constants.rpc_timeout_ps / PS_PER_S,
            )

    def _run(self) -> SimpyProcessGenerator:
        busy_gap_ps = self._tick_ps // LINK_SAMPLES_PER_GOSSIP_TICK
        while True:
            yield self.env.next_sample(busy_gap_ps if self._is_congested else self._idle_gap_ps)
            # The columns: the queueing delay (ps), whether the queue is full, and the bytes sent.
            samples = self.plane.sample_link_queues(
                self._links, self.constants.control_packet_bytes
            )
            if self.env.now_ps % self._tick_ps == 0:
                self._count_sent_bytes(samples[:, 2])
            has_backlog = bool(np.count_nonzero(samples >= self._backlog_thresholds))
            if has_backlog or self._is_congested:
                self._update_congestion(samples, has_backlog=has_backlog)
            else:
                self._adapt_idle_sample_interval()

    def _count_sent_bytes(self, sent_bytes: Int64Array) -> None:
        now_ps = self.env.now_ps
        self._recent_bytes = sent_bytes - self._sent_bytes
        self._sent_bytes = sent_bytes
        self._recent_interval_ps = now_ps - self._counted_at_ps
        self._counted_at_ps = now_ps
        self.on_rates_measured()

    def _update_congestion(self, samples: Int64Array, *, has_backlog: bool) -> None:
        # The worst link of a group counts, because a connection stays on one link.
        worst = samples
        step_ps = self.constants.queue_delay_step_ps
        if not self._has_one_link_per_group:
            worst = np.zeros((len(self._delay_ps), 3), np.int64)
            worst[self._nonempty_groups] = np.maximum.reduceat(
                samples, self._group_offsets[self._nonempty_groups]
            )
        delay_ps = worst[:, 0] // step_ps * step_ps
        is_tick_end = self.env.now_ps % self._tick_ps == 0
        self._idle_gap_ps = self._tick_ps
        self._is_congested = (
            has_backlog or not is_tick_end or bool(np.count_nonzero(self._full_in_this_tick))
        )
        self._full_in_this_tick += worst[:, 1]
        full = self._full_in_last_tick
        if is_tick_end:
            full, self._full_in_this_tick = self._full_in_this_tick, np.zeros(len(full), np.int64)
        has_changed = np.count_nonzero(delay_ps != self._delay_ps) or (
            is_tick_end and np.count_nonzero(full != self._full_in_last_tick)
        )
        self._delay_ps = delay_ps
        self._full_in_last_tick = full
        if has_changed:
            self._on_congestion(delay_ps, full / LINK_SAMPLES_PER_GOSSIP_TICK)
            group = int(delay_ps.argmax())
            if delay_ps[group] > self._longest_delay_ps_and_group[0]:
                self._longest_delay_ps_and_group = int(delay_ps[group]), group

    def _adapt_idle_sample_interval(self) -> None:
        """Adjust the time between samples, so that idle links are sampled less often.

        If the busiest link has sent less than 1% of the slowest NIC's rate, the time doubles, up to
        a limit. Otherwise it returns to one gossip interval.
        """
        max_bits = 8 * int(self._recent_bytes[self._recent_bytes.argmax()])  # Faster than `max`.
        is_busy = 100 * max_bits * PS_PER_S >= self.transmitters.slowest_nic_bps * self._idle_gap_ps
        max_gap_ps = self._tick_ps * (
            MAX_TICKS_BETWEEN_IDLE_SAMPLES
            if 0 < self.env.now_ps < self.plane.topology.scenario.duration
            else MAX_SAMPLE_GAP_TICKS_OUTSIDE_MEASUREMENT
        )
        self._idle_gap_ps = self._tick_ps if is_busy else min(2 * self._idle_gap_ps, max_gap_ps)
