"""Image pulls, which share the registry's bandwidth and compete with the load for node links."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Generator

import simpy

from netsim.core.grouping import sum_by_key
from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.agents.fair_share import (
    FairShareJob,
    FairShareResource,
    compute_fair_share,
)
from netsim.simulation.controlplane.feedback.link_feedback import LinkMonitor
from netsim.simulation.controlplane.network.reachability import DIRECTION_RX
from netsim.simulation.controlplane.shared.context import SwarmContext


class ImagePulls(FairShareResource):
    """Simulates image downloads, which share the registry's bandwidth equally.

    The downloads of one node are also limited by the bandwidth of its link, which faults and
    application traffic can reduce.
    """

    def __init__(self, context: SwarmContext) -> None:
        super().__init__(context.env)
        self.constants = context.constants
        self.underlay = context.underlay
        self.channel = context.channel
        self.nic_rates_bps = [node.nic.receive_rate_bps for node in context.model.nodes.values()]
        self._get_received_bps: Callable[[int], float] = lambda node: 0.0
        self._available_bps: dict[int, int] = {}  # By node, at the latest allocation.
        self._reported_bps: dict[int, int] = {}
        self._in_progress: dict[tuple[int, str], simpy.Event] = {}

    def pull(self, node: int, image: str, size_bytes: int) -> Generator[simpy.Event, object, None]:
        """Download an image to a node, and wait until the download is complete.

        Concurrent pulls of the same image share one transfer (Moby distribution/xfer). If that
        transfer is interrupted, the next waiter starts its own.
        """
        while (transfer := self._in_progress.get((node, image))) is not None:
            if (yield transfer):
                return
        ended = self._in_progress[node, image] = self.env.event()
        succeeded = False
        try:
            work = float(size_bytes * 8 * PS_PER_S)
            yield from self.run_job(FairShareJob(node, work, float(self._get_available_bps(node))))
            succeeded = True
        finally:
            del self._in_progress[node, image]
            ended.succeed(succeeded)

    def observe_load(self, monitor: LinkMonitor) -> None:
        """Limit image pulls to the bandwidth that application traffic leaves, from now on."""
        self._get_received_bps = monitor.get_received_bps
        monitor.on_rates_measured = self._on_link_traffic_sampled

    def _on_link_traffic_sampled(self) -> None:
        if self.jobs and any(
            self._get_available_bps(node) != bps for node, bps in self._available_bps.items()
        ):
            self.reallocate_rates()

    def _get_link_bps(self, node: int) -> int:
        limit_bps = int(self.underlay.rate_limit_bps[DIRECTION_RX, node])
        return min(self.nic_rates_bps[node], limit_bps) if limit_bps else self.nic_rates_bps[node]

    def _get_min_pull_bandwidth_bps(self, node: int) -> int:
        """Return the bandwidth that image pulls keep when application traffic fills a link."""
        return max(1, round(self._get_link_bps(node) * self.constants.pull_link_fraction))

    def _get_available_bps(self, node: int) -> int:
        link_bps = self._get_link_bps(node)
        load_bps = int(self._get_received_bps(node))
        if load_bps < link_bps * self.constants.min_link_fraction:
            return link_bps
        return max(link_bps - load_bps, self._get_min_pull_bandwidth_bps(node))

    def allocate_rates(self) -> None:
        """Divide the registry's bandwidth fairly among the image downloads in progress."""
        counts = Counter(job.node for job in self.jobs.values())
        available_bps = self._available_bps = {n: self._get_available_bps(n) for n in counts}
        groups = [(float(count), float(available_bps[node])) for node, count in counts.items()]
        share_bps = compute_fair_share(self.constants.registry_rate_bps, groups)
        for job in self.jobs.values():
            job.rate = min(share_bps, available_bps[job.node] / counts[job.node])

    def _allocate_rates_and_set_timer(self) -> None:
        super()._allocate_rates_and_set_timer()
        rates_bps = sum_by_key((job.node, job.rate) for job in self.jobs.values())
        for node in sorted(rates_bps.keys() | self._reported_bps.keys()):
            self._record_pull_rate(node, rates_bps.get(node, 0.0))

    def _record_pull_rate(self, node: int, exact_bps: float) -> None:
        """Tell the data plane how much of a node's link its image downloads now use.

        Very small rates and changes are not reported.
        """
        threshold_bps = self._get_link_bps(node) * self.constants.min_link_fraction
        old_bps = self._reported_bps.get(node, 0)
        new_bps = round(exact_bps) if exact_bps >= threshold_bps else 0
        if new_bps == old_bps or (new_bps and old_bps and abs(new_bps - old_bps) < threshold_bps):
            return
        # The load keeps its own fair share of the link, whatever the pulls would like to use.
        cap_bps = self._get_min_pull_bandwidth_bps(node)
        if min(new_bps, cap_bps) != min(old_bps, cap_bps):
            switch_port = len(self.nic_rates_bps) + node
            self.channel.record_background_traffic_rate("pulls", switch_port, min(new_bps, cap_bps))
        if new_bps:
            self._reported_bps[node] = new_bps
        else:
            del self._reported_bps[node]
