"""Engines that share overlays through a key-value store: what stands where swarm mode has managers.

Networks, endpoints and names are keys of the store; who is on which address is told by Serf (libnetwork
drivers/overlay/ov_serf.go), and asked for by it when a packet meets no entry. Without the store nothing can join or
leave, and what is there goes on.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Generator
from dataclasses import replace

import simpy

from netsim.core.arrays import Ints
from netsim.core.cause import Cause
from netsim.network.model.entities import Model
from netsim.network.model.swarm_constants import SwarmTable
from netsim.scenario.schema.nodes import ClusterStore
from netsim.simulation.controlplane.agents.standalone import Alone
from netsim.simulation.controlplane.failover_timeline import Mark
from netsim.simulation.controlplane.kv.constants import store_table
from netsim.simulation.controlplane.kv.discovery import Discovery
from netsim.simulation.controlplane.kv.stale_state import TORN, Addresses, Sandboxes, Watches
from netsim.simulation.controlplane.swarm import Swarm


class Cluster(Swarm):
    """One replication's control plane without swarm mode; faults, gossip and the clock are a swarm's."""

    def __init__(self, model: Model, seed: int, replication: int) -> None:
        spec = model.scenario.cluster_store
        assert spec is not None
        self.spec: ClusterStore = spec
        self.times = store_table(spec.kind)
        super().__init__(model, seed, replication)
        self.overlays = {
            name for name, plan in model.networks.items() if plan.driver.scope == "swarm"
        }
        self.voters, self.apart = spec.kind, frozenset(self.raft.peers)
        self.addresses, self.watches, self.sandboxes = (
            Addresses(self),
            Watches(self),
            Sandboxes(self),
        )
        self.telling: Counter[int] = (
            Counter()
        )  # of each node, the names of which it has not heard yet

    def _table(self) -> SwarmTable:
        store = self.times
        return replace(
            super()._table(),
            tick_ps=store.tick_ps,
            election_ticks=store.election_ticks,
            election_spread=store.election_spread,
            campaign_ticks=store.campaign_ticks,
            lease_ticks=store.lease_ticks,
        )

    def _voters(self) -> list[int]:
        names = self.scenario.store_nodes()
        return [node.index for node in self.model.nodes.values() if node.name in names]

    def _sessions(self) -> Discovery:
        return Discovery(self)

    def views_agree(self) -> bool:
        """Of the engines; the store's nodes keep no rows."""
        present = self.underlay.present(self.raft.acting)
        engines = present.copy()
        engines[sorted(self.apart)] = False
        agreed = self.members.agree(present) and self.rows.stale(engines) == 0
        unheard = any(present[node] for node in self.telling.elements())
        return agreed and not unheard and not self.addresses.mislead()

    def restored(self, node: int, containers: list[Alone]) -> list[Alone]:
        """Those on overlays need what a power cut may have left in disorder, and the store."""
        for container, network in self.addresses.restarted(node):
            self.journal.heard(self._number(container, f"{network} by Serf"), [node], asked=True)
        return self.sandboxes.restored(node, containers)

    def stays_exited(self, one: Alone, why: str) -> None:
        """The latest event that struck its host is to blame."""
        self.log("stays exited", one.name, why)
        for mark in [m for m in self.clock.marks if one.node in m.struck][-1:]:
            mark.cause = Cause("stays_exited", one.name, f"{one.name} stays exited: {why}")

    def node_down(self, node: int) -> None:
        """Nothing of it is forgotten but its registration."""
        super().node_down(node)
        there = [one.name for one in self.alone.on(node) if one.networks & self.overlays]
        for mark in [m for m in self.clock.marks if node in m.struck][-1:] if there else ():
            why = (
                f"{' and '.join(there)} keeps name and address, until docker network disconnect -f"
            )
            mark.cause = Cause("endpoints_stay", there[0], why)

    def node_ready(self, node: int) -> None:
        """It has its endpoints still."""
        super().node_ready(node)
        for mark in self.clock.marks:
            if (
                node in mark.struck
                and mark.cause is not None
                and mark.cause.code == "endpoints_stay"
            ):
                mark.cause = None

    def shaken(self) -> None:
        """Watches may have ended, too."""
        super().shaken()
        self.watches.look()

    def buried(self, observers: Ints, node: int) -> None:
        """Serf says that a host is dead, and nobody drops its rows."""

    def forces(self) -> bool:
        """`docker network disconnect -f` works from any host."""
        return any(
            self.dispatcher.reachable(k)
            for k in range(len(self.underlay.names))
            if k not in self.apart
        )

    def attach(
        self, container: str, network: str, present: bool
    ) -> Generator[simpy.Event, object, None]:
        """A container joins or leaves a network: first in the store, or not at all."""
        node, env = self.model.tasks[container].node.index, self.env
        verb = "connect" if present else "disconnect"
        mark = self.clock.begin(Mark(f"{verb} {container}", env.now, waits=True))
        if not self.underlay.lives(node):
            node = next(k for k in range(len(self.underlay.names)) if self.dispatcher.reachable(k))
        if present and node in self.sandboxes.barred:
            self._refuse(mark, Cause("stays_exited", container, TORN))
            return
        until = env.now + self._patience(node, present)
        while not self.dispatcher.reachable(node):
            yield env.timeout(max(1, min(self.times.request_ps, until - env.now)))
            if env.now >= until and not self.dispatcher.reachable(node):
                cut_off = f"{self.underlay.names[node]} does not reach it"
                self._refuse(
                    mark,
                    self.obstacles.no_majority() or Cause("unreachable", self.spec.kind, cut_off),
                )
                return
        yield from self.raft.commit()
        lead = self.raft.acting
        yield env.timeout(2 * self.underlay.delay(node, node if lead is None else lead))
        yield env.timeout(self.times.connect_ps if present else 0)
        self.alone.attached(container, network, present)
        self.endpoint(container, network, present)
        yield env.timeout(
            self.times.join_ps if present else 0
        )  # others know its name before it is there
        self.log(f"{verb}ed", container, network)
        misled = self.addresses.misled(container, network) if present else None
        if misled:
            names = " and ".join(self.underlay.names[k] for k in sorted(misled))
            sends = "sends" if len(misled) == 1 else "send"
            why = f"what {names} {sends} to its address goes to a dead host, until dockerd is restarted there"
            mark.cause = Cause("old_address", container, f"{container} is not reached: {why}")
        mark.waits = False

    def _refuse(self, mark: Mark, cause: Cause) -> None:
        self.log("refused", mark.text, cause.text)
        mark.refused, mark.cause = True, cause.of(f"{mark.text} was refused")

    def _patience(self, node: int, connects: bool) -> int:
        """How long an engine asks a store in vain: one without a majority, one whose ports refuse, or one of which nothing is heard."""
        underlay, times = self.underlay, self.times
        near = [k for k in self.apart if underlay.one_way(node, k) and underlay.one_way(k, node)]
        if any(underlay.lives(k) for k in near):
            return times.connect_refused_ps if connects else times.disconnect_refused_ps
        return times.closed_ps if near else times.silent_ps

    def endpoint(self, container: str, network: str, present: bool) -> None:
        """The engines that watch the store hear of the name, and by Serf of the address behind it."""
        node = self.model.tasks[container].node.index
        number = self._number(container, network)
        self.journal.endpoint(container, network, node, number, present)
        if self.model.networks[network].driver.scope != "swarm":
            return
        (self.addresses.take if present else self.addresses.give_back)(container, network)
        place, misled = (
            self._number(container, f"{network} by Serf"),
            self.addresses.misled(container, network),
        )
        if present:
            self.journal.forward(container, network, node, place, self.times.quiescent_ps)
            if not misled:
                self.rows.write(place, node)
        for other in range(len(self.underlay.names)):
            if other != node and self.underlay.lives(other):
                told = place if present and other not in misled else None
                self.env.process(self._watched(other, number, told))

    def _watched(
        self, node: int, number: int, place: int | None
    ) -> Generator[simpy.Event, object, None]:
        """An engine that watches the store hears of a name. Who uses it before Serf has told the address asks for it: the
        query goes from engine to engine as any gossip, the answer comes at once."""
        self.telling[node] += 1
        yield from self.watches.heard(node)
        while not self.dispatcher.reachable(node):
            yield self.env.timeout(self.table.tick_ps)
        lead = self.raft.acting
        yield self.env.timeout(self.underlay.delay(node if lead is None else lead, node))
        self.journal.heard(number, [node])
        self.telling[node] -= 1
        if place is None:
            return
        rounds = max(1, math.ceil(math.log(len(self.underlay.names), 1 + self.table.gossip_nodes)))
        first = self.chance.uniform(
            self.underlay.names[node], "peer lookup", 0, self.table.gossip_ps
        )
        yield self.env.timeout(
            round(first) + (rounds - 1) * self.table.gossip_ps + 2 * self.underlay.base_ps
        )
        self.journal.heard(place, [node], asked=True)
