"""The bandwidth that gossip takes from the load.

Gossip partners are random, so each node's traffic is spread evenly over all other nodes. The data
plane gets it as a background rate on NICs and switch ports, because in a busy swarm the individual
messages would outnumber the requests.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

import numpy as np

from netsim.core.arrays import Float64Array
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.network.model.gossip_load import BITS_PER_BYTE, NetworkDbSizes, steady_gossip_bps
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.simulation.controlplane.network.transmitters import ParallelLinkGroups
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.dataplane.commands import DataPlaneCommand
from netsim.simulation.environment import SimpyProcessGenerator


def build_idle_gossip_commands(
    model: Model, transmitters: ParallelLinkGroups, at_ps: int
) -> Iterator[DataPlaneCommand]:
    """Yield the data plane commands that put an idle swarm's gossip traffic on each link."""
    node_bps = steady_gossip_bps(model, load_swarm_constants())
    group_bps = np.rint(transmitters.compute_traffic_bps_by_link_group(node_bps, node_bps)).astype(
        np.int64
    )
    for group, rate_bps in enumerate(group_bps.tolist()):
        if rate_bps:
            yield from transmitters.build_background_traffic_commands(group, rate_bps, at_ps)


class GossipTraffic(SwarmComponent):
    """Converts the gossip packets that nodes send into background traffic for the data plane.

    The bits sent in one gossip interval determine the traffic rate for the next interval.

    Gossip uses at most a fixed fraction of a link, and the excess is carried over. Small changes of
    the rate are not reported to the data plane.

    Attributes:
        tables: The size and the member nodes of each network's NetworkDB tables.
        sent_bits: The bits that each node has sent in this interval, followed by their total.
    """

    def __init__(self, context: SwarmContext) -> None:
        super().__init__(context)
        constants = self.constants
        self._transmitters = self.underlay.transmitters
        count = self._transmitters.node_count
        rates_bps = self._transmitters.rates_bps
        self.tables = NetworkDbSizes(self.model, constants)
        node_bps = steady_gossip_bps(self.model, constants)
        self._idle_bps = self._transmitters.compute_traffic_bps_by_link_group(node_bps, node_bps)
        self.sent_bits = np.zeros(count + 1)
        self._backlog_bits = np.zeros((2, count))  # To send and to receive, by node.
        # The first link groups are the nodes' own: all that send, and then all that receive.
        max_bps = constants.pull_link_fraction * rates_bps[: 2 * count].reshape(2, -1)
        self._max_bits_per_interval = max_bps * constants.gossip_interval_ps / PS_PER_S
        self._thresholds_bps = constants.min_link_fraction * rates_bps
        self._lowest_threshold_bps = float(self._thresholds_bps.min())
        self._reported_bps = np.zeros(len(rates_bps))
        self._has_backlog = self._is_reported_idle = self._is_running = False
        self._report_changed_gossip_rates(self._idle_bps)

    def on_packets_sent(self) -> None:
        """Start converting sent gossip packets to background traffic, if any have been sent."""
        if not self._is_running and self.sent_bits[-1]:
            self._start_traffic_accounting()

    def join_networks(self, node: int, networks: Iterable[str]) -> list[str]:
        """Add a node to networks, and return those that it was not on before.

        Joining triggers a bulk sync with every other member (Moby networkdb.go, JoinNetwork).
        """
        joined = []
        for network in networks:
            members = self.tables.nodes.get(network)
            if members is None or node in members:
                continue
            if peers := sorted(members):
                sync_bits = (
                    self.tables.bits[network] + 2 * BITS_PER_BYTE * self.constants.stream_bytes
                )
                self._backlog_bits[:, node] += sync_bits * len(peers)
                self._backlog_bits[:, peers] += sync_bits
                self._has_backlog = True
                self._start_traffic_accounting()
            members.add(node)
            joined.append(network)
        return joined

    def leave_network(self, node: int, network: str) -> None:
        """Remove a node from a network. Nodes never leave the ingress network."""
        if network != self.model.ingress_network:
            self.tables.nodes.get(network, set()).discard(node)

    def on_daemon_start(self, node: int) -> None:
        """Remove a restarted node from all networks, and have it join the ingress network."""
        for members in self.tables.nodes.values():
            members.discard(node)
        self.join_networks(node, [self.model.ingress_network])

    def _start_traffic_accounting(self) -> None:
        if not self._is_running:
            self._is_running = True
            self.env.process(self._run())

    def _run(self) -> SimpyProcessGenerator:
        interval_ps = self.constants.gossip_interval_ps
        backlog_bits = self._backlog_bits
        while self.sent_bits[-1] or self._has_backlog:
            # No link carries more than the total, so a small total needs no further work.
            is_significant = (
                self.sent_bits[-1] * PS_PER_S >= self._lowest_threshold_bps * interval_ps
            )
            if self._has_backlog or not self._is_reported_idle or is_significant:
                backlog_bits[0] += self.sent_bits[:-1]
                # For simplicity, a sender also receives its share. The total stays the same.
                backlog_bits[1] += self.sent_bits[-1] / self._transmitters.node_count
                bits = np.minimum(backlog_bits, self._max_bits_per_interval)
                backlog_bits -= bits
                backlog_bits[backlog_bits < 1] = 0
                self._has_backlog = bool(np.count_nonzero(backlog_bits))
                extra_bps = self._transmitters.compute_traffic_bps_by_link_group(
                    *(bits * PS_PER_S / interval_ps)
                )
                self._report_changed_gossip_rates(self._idle_bps + extra_bps)
            self.sent_bits[:] = 0
            yield self.env.timeout_ps(interval_ps)
        if not self._is_reported_idle:
            self._report_changed_gossip_rates(self._idle_bps)
        self._is_running = False

    def _report_changed_gossip_rates(self, rates_bps: Float64Array) -> None:
        """Send the data plane the new gossip traffic rate of each group of links.

        A rate is sent only if it has changed significantly or has returned to that of an idle
        swarm.
        """
        is_idle_again = (rates_bps == self._idle_bps) & (self._reported_bps != self._idle_bps)
        has_changed = np.abs(rates_bps - self._reported_bps) >= self._thresholds_bps
        for group in np.flatnonzero(has_changed | is_idle_again).tolist():
            self._reported_bps[group] = rates_bps[group]
            self.channel.record_background_traffic_rate(
                "gossip", group, round(float(rates_bps[group]))
            )
        self._is_reported_idle = not np.count_nonzero(self._reported_bps != self._idle_bps)
