"""What engines keep of an overlay though it is out of date: addresses of the dead, sandboxes that a power cut left, and a watch that has
ended. None of it is in the store, and only the engine's restart clears it (LN drivers/overlay peerdb.go, ov_serf.go, overlay.go; MB
pkg/discovery/kv)."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Generator
from ipaddress import IPv4Address
from typing import TYPE_CHECKING

import simpy

from netsim.scenario.schema.attachments import get_static_address
from netsim.simulation.controlplane.agents.standalone import Alone

if TYPE_CHECKING:
    from netsim.simulation.controlplane.kv.cluster import Cluster

TORN = "could not get network sandbox: its dockerd has to be restarted once more"
WITHOUT_STORE = "the store did not answer as dockerd started, which does not try again"


class Addresses:
    """Who has which address of a network, counted from its first one: whoever joins gets the lowest that is free on all hosts.

    ``_dead``: hosts to which the others still send what is for an address, since its host was dead when it was given back: Serf's news of
    that are not looked at, and of two rows for an address the older one counts.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self._held: dict[str, dict[int, str]] = defaultdict(dict)
        self._dead: dict[tuple[str, int], set[int]] = {}
        for task in cluster.model.containers.values():
            for network in task.spec.networks:
                self.take(task.name, network)

    def place(self, container: str, network: str) -> int | None:
        """Which one a container has."""
        return next((at for at, name in self._held[network].items() if name == container), None)

    def take(self, container: str, network: str) -> None:
        """It joins, with the address that it asks for, if it does."""
        held, fixed = self._held[network], get_static_address(network)
        if fixed is None:
            at = next(at for at in range(len(held) + 1) if at not in held)
        else:
            plan = self.cluster.model.networks[network]
            at = int(IPv4Address(fixed)) - int(IPv4Address(plan.gateway)) - 1
        held[at] = container

    def give_back(self, container: str, network: str) -> None:
        """It leaves."""
        at = self.place(container, network)
        if at is None:
            return
        del self._held[network][at]
        host = self.cluster.model.tasks[container].node.index
        if not self.cluster.underlay.lives(host):
            live = self.cluster.underlay.live
            knew = {k for k in range(len(live)) if live[k] and k not in self.cluster.apart}
            self._dead.setdefault((network, at), set()).update(knew)

    def misled(self, container: str, network: str) -> set[int]:
        """Nodes that do not reach a container, since they have an older row for its address."""
        at = self.place(container, network)
        own = self.cluster.model.tasks[container].node.index
        return set() if at is None else self._dead.get((network, at), set()) - {own}

    def mislead(self) -> bool:
        """Whether anybody who runs is not reached so."""
        return any(
            self.misled(name, network)
            for network, held in self._held.items()
            for name in held.values()
        )

    def restarted(self, node: int) -> list[tuple[str, str]]:
        """Its dockerd begins with no rows: the containers, with their networks, that it reaches from now on."""
        stale = [
            (name, network)
            for network, held in self._held.items()
            for name in held.values()
            if node in self.misled(name, network)
        ]
        for knew in self._dead.values():
            knew.discard(node)
        return stale


class Watches:
    """Engines hear of names as they watch the store. A watch ends when no member of it answers, and is begun anew a heartbeat later, or two."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self._ended: dict[int, simpy.Event] = {}

    def look(self) -> None:
        """Nodes, links or members of the store have changed."""
        underlay, cluster = self.cluster.underlay, self.cluster
        for node in set(range(len(underlay.names))) - cluster.apart - set(self._ended):
            if underlay.lives(node) and not any(
                underlay.both(node, member) for member in cluster.apart
            ):
                self._ended[node] = cluster.env.event()
                cluster.env.process(self._again(node))

    def _again(self, node: int) -> Generator[simpy.Event, object, None]:
        while True:
            yield self.cluster.env.timeout(self.cluster.spec.heartbeat)
            if self.cluster.dispatcher.reachable(node):
                break
        self._ended.pop(node).succeed()

    def heard(self, node: int) -> Generator[simpy.Event, object, None]:
        """Wait until a node's watch runs."""
        while node in self._ended:
            yield self._ended[node]


class Sandboxes:
    """Hosts that lost their power as containers were on overlays: nothing joins one there until dockerd is restarted once more."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.barred: set[int] = set()

    def restored(self, node: int, containers: list[Alone]) -> list[Alone]:
        """Of containers that are to run again as dockerd starts, those that do."""
        there = [one for one in self.cluster.alone.on(node) if one.networks & self.cluster.overlays]
        why = None if self.cluster.dispatcher.reachable(node) else WITHOUT_STORE
        self.barred.discard(node)
        if any(one.torn for one in there):
            self.barred.add(node)
            why = TORN
        for one in there:
            one.torn = False
            if why is not None and one in containers:
                self.cluster.stays_exited(one, why)
        return [one for one in containers if why is None or one not in there]
