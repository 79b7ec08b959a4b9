"""What gossip takes of the nodes' links: probes, exchanges of members and tables while all is well, and what spreads or is
copied when something happens.

A node's members and partners are chosen at random, so what it sends is spread over all others. The rate is a background on
cards and ports (`What.BACKGROUND`), not messages: of a busy swarm it would be more events than the load.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Generator, Iterable, Iterator
from typing import TYPE_CHECKING

import numpy as np

from netsim.core.arrays import Floats
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.network.model.swarm_constants import SwarmTable
from netsim.simulation.controlplane.gossip.broadcasts import BITS
from netsim.simulation.controlplane.link_feedback import ControlLinks
from netsim.simulation.dataplane.commands import Change, LinkState, What

if TYPE_CHECKING:
    import simpy

    from netsim.simulation.controlplane.swarm import Swarm


class Tables:
    """NetworkDB's rows: of each network that spans nodes, how many bits all its rows are as they are sent, and which nodes are
    on it. An endpoint has a row with its names and one with the way to it, a node's balancer the second alone."""

    def __init__(self, model: Model, table: SwarmTable) -> None:
        self.bits: dict[str, float] = {}
        self.nodes: dict[str, set[int]] = {}
        if model.scenario.cluster_store is not None:  # Serf has no tables
            return
        for name, plan in model.addresses.items():
            if plan.driver.scope != "swarm":
                continue
            mesh = name == model.mesh
            on = model.endpoints.get(name, Counter())
            members = {model.nodes[node].index for node in (model.nodes if mesh else on)}
            rows = 2 * on.total() + (len(members) if plan.balancers or mesh else 0)
            self.nodes[name] = members
            self.bits[name] = BITS * table.stream_compression * rows * table.table_message_bytes


def push_pull_ps(interval_ps: int, members: int) -> int:
    """The time between two full exchanges of a node; longer above 32 members (memberlist util.go pushPullScale)."""
    return interval_ps * (math.ceil(math.log2(members) - 5) + 1 if members > 32 else 1)


def steady_bps(model: Model, table: SwarmTable) -> Floats:
    """What each node sends while nobody is in trouble (bit/s), and in the mean receives: a ping and an answer to one in each
    interval of probes, exchanges of all members and bulk syncs of each of its networks, of which each node begins
    one and answers one in their intervals. Queues of what spreads are empty then and send nothing."""
    count = len(model.nodes)
    if count < 2:
        return np.zeros(count)
    tables = Tables(model, table)
    probes = BITS * (table.ping_bytes + table.ack_bytes) * PS_PER_S / table.probe_ps
    bps = np.full(count, float(probes))
    entries = np.zeros(count)
    synced = np.zeros(count)
    for name, members in tables.nodes.items():
        here = sorted(members)
        entries[here] += 1
        if len(here) > 1:
            synced[here] += tables.bits[name]
    state = count * table.member_state_bytes + float(entries.sum()) * table.network_entry_bytes
    exchange = BITS * (table.stream_bytes + table.stream_compression * state)
    bps += 2 * exchange * PS_PER_S / push_pull_ps(table.push_pull_ps, count)
    both = (
        2 * BITS * table.stream_bytes
    )  # what is asked for and what is answered are connections of their own
    bps += np.where(synced > 0, 2 * (synced + both), 0.0) * PS_PER_S / table.bulk_sync_ps
    return bps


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
    steady, names = steady_bps(model, table), list(model.nodes)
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
        self.tables = Tables(swarm.model, table)
        steady = steady_bps(swarm.model, table)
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
        if network != self.swarm.model.mesh:
            self.tables.nodes.get(network, set()).discard(node)

    def restarts(self, node: int) -> None:
        """A node's daemon starts anew: it is on no network, and joins that of the mesh at once."""
        for members in self.tables.nodes.values():
            members.discard(node)
        self.joins(node, [self.swarm.model.mesh])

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
