"""What gossip takes of the nodes' links: probes, exchanges of members and tables while all is well, and what spreads or is
copied when something happens.

A node's members and partners are chosen at random, so what it sends is spread over all others. The rate is a background on
cards and ports (`What.BACKGROUND`), not messages: of a busy swarm it would be more events than the load.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator
from typing import TYPE_CHECKING

import numpy as np

from netsim.core.arrays import Floats
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.network.model.gossip_load import NetworkDbSizes, steady_gossip_bps
from netsim.network.model.swarm_constants import SwarmTable
from netsim.simulation.controlplane.gossip.broadcasts import BITS
from netsim.simulation.controlplane.link_feedback import ControlLinks
from netsim.simulation.dataplane.commands import Change, LinkState, What

if TYPE_CHECKING:
    import simpy

    from netsim.simulation.controlplane.swarm import Swarm


def row_rates(lines: ControlLinks, sends: Floats, receives: Floats) -> Floats:
    """What passes each row of transmitters if nodes send and receive so much, each to and from all others alike."""
    passing = np.zeros(len(lines.stations))
    for (_, out, into), leaves in zip(lines.layers, lines.leaves, strict=True):
        for rows, rates in ((out, sends), (into, receives)):
            passing += np.bincount(rows, rates * leaves, len(passing))
    return passing


def taken(
    lines: ControlLinks, names: list[str], row: int, rate_bps: int, at_ps: int
) -> Iterator[Change]:
    """A row of transmitters carries so much besides the load from then on."""
    if row < 2 * lines.count:
        way = LinkState(direction="sends" if row < lines.count else "receives")
        yield Change(What.BACKGROUND, names[row % lines.count], at_ps, value=rate_bps, link=way)
        return
    stations = lines.stations[row]
    for station in stations:
        yield Change(What.BACKGROUND, station, at_ps, value=rate_bps // len(stations))


def at_rest(model: Model, lines: ControlLinks, table: SwarmTable, at_ps: int) -> Iterator[Change]:
    """What gossip takes of all links of a swarm in which nothing happens."""
    steady, names = steady_gossip_bps(model, table), list(model.nodes)
    for row, rate in enumerate(np.rint(row_rates(lines, steady, steady)).astype(np.int64).tolist()):
        if rate:
            yield from taken(lines, names, row, rate, at_ps)


class Traffic:
    """Gossip of a running swarm. What nodes have to send in a tick is a rate of the next one; of a link to a node copies of
    tables get their share at most, and what does not fit is sent in the ticks that follow. Told to the data are
    changes of at least ``heeded_share`` of a link."""

    def __init__(self, swarm: Swarm) -> None:
        self.swarm = swarm
        self.env = swarm.env
        self.table = table = swarm.table
        self.lines = swarm.underlay.lines
        self.tables = NetworkDbSizes(swarm.model, table)
        steady = steady_gossip_bps(swarm.model, table)
        self.steady = row_rates(self.lines, steady, steady)
        self._owed = np.zeros((2, self.lines.count))  # bits
        self.sends, self.receives = self._owed
        self._owes = False
        self.sent_bits = np.zeros(
            self.lines.count + 1
        )  # in packets since the last tick: by each node, and by all
        #: What a link carries of them in a tick, and what is heeded of its rate.
        self._most = (
            table.pull_share
            * self.lines.rates_bps[: 2 * self.lines.count].reshape(2, -1)
            * table.gossip_ps
            / PS_PER_S
        )
        self._least = table.heeded_share * self.lines.rates_bps
        self._heeded_bps = float(self._least.min())
        self._usual = False  # whether what was told is the steady rate everywhere
        self.told = np.zeros(len(self.lines.stations))
        self.awake = False
        self._tell(self.steady)

    def sent(self) -> None:
        """Nodes may have sent packets (``sent_bits``)."""
        if not self.awake and self.sent_bits[-1]:
            self._wake()

    def joins(self, node: int, networks: Iterable[str]) -> list[str]:
        """A node that is new on a network copies its rows from and to every other one there (MB networkdb.go
        JoinNetwork, bulkSync with all). Returns on which it is new."""
        new = []
        for network in networks:
            members = self.tables.nodes.get(network)
            if members is None or node in members:
                continue
            others = sorted(members)
            members.add(node)
            new.append(network)
            if others:
                bits = self.tables.bits[network] + 2 * BITS * self.table.stream_bytes
                for a, b in ((self.sends, self.receives), (self.receives, self.sends)):
                    a[node] += bits * len(others)
                    b[others] += bits
                self._owes = True
                self._wake()
        return new

    def leaves(self, node: int, network: str) -> None:
        """A network is removed from a node."""
        if network != self.swarm.model.ingress_network:
            self.tables.nodes.get(network, set()).discard(node)

    def restarts(self, node: int) -> None:
        """A node's daemon starts anew: it is on no network, and joins that of the mesh at once."""
        for members in self.tables.nodes.values():
            members.discard(node)
        self.joins(node, [self.swarm.model.ingress_network])

    def _wake(self) -> None:
        if not self.awake:
            self.awake = True
            self.env.process(self._run())

    def _run(self) -> Generator[simpy.Event, object, None]:
        tick_ps = self.table.gossip_ps
        while self.sent_bits[-1] or self._owes:
            # What a row of transmitters gets is no more than what all have sent.
            if (
                self._owes
                or not self._usual
                or self.sent_bits[-1] * PS_PER_S >= self._heeded_bps * tick_ps
            ):
                self.sends += self.sent_bits[:-1]
                self.receives += self.sent_bits[-1] / self.lines.count
                now = np.minimum(self._owed, self._most)
                self._owed -= now
                self._owed[self._owed < 1] = 0
                self._owes = bool(np.count_nonzero(self._owed))
                self._tell(self.steady + row_rates(self.lines, *(now * PS_PER_S / tick_ps)))
            self.sent_bits[:] = 0
            yield self.env.timeout(tick_ps)
        if not self._usual:
            self._tell(self.steady)
        self.awake = False

    def _tell(self, rates: Floats) -> None:
        """The data have so much less; small changes are not told, but that all is as usual again."""
        usual = (rates == self.steady) & (self.told != self.steady)
        for row in np.flatnonzero((np.abs(rates - self.told) >= self._least) | usual).tolist():
            self.told[row] = rates[row]
            self.swarm.journal.background("gossip", row, round(float(rates[row])))
        self._usual = not np.count_nonzero(self.told != self.steady)
