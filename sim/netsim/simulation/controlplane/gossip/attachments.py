"""Whom each node knows to be on the networks, and whose rows it has lost: NetworkDB beside memberlist, which only says who lives.

A released engine forgets both of a node that it holds for dead, and takes no rows of one whose networks it does not know. It
hears of these only when it exchanges its members with somebody (MB networkdb/delegate.go MergeRemoteState, handleNetworkEvent), and of the rows by the
next bulk sync. Who joins a node again first does so while it is still dead there, so that it learns nothing of it then. Engines that remember
hide the rows meanwhile (6cf8465115).
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any

import numpy as np

from netsim.core.arrays import Ints
from netsim.simulation.controlplane.reachability import Bools

if TYPE_CHECKING:
    from netsim.simulation.controlplane.swarm import Swarm


class Attachments:
    """What becomes of ``forgotten`` and ``lacks_rows`` in the nodes' beliefs (`netsim.simulation.controlplane.gossip.views.Belief`). ``remembers``: by node, whether its
    engine does."""

    def __init__(self, swarm: Swarm) -> None:
        self.swarm = swarm
        self.members = swarm.members
        self.remembers = np.array(
            [engine.keeps_entries_of_failed_nodes for engine in swarm.engines]
        )
        self.all_remember = bool(self.remembers.all())  # then nothing is ever lost

    def _beliefs(self) -> tuple[Ints, Any]:
        """The members that have been in the news, and of each what each node believes."""
        gossip = self.members.gossip
        used = slice(1, gossip.queues.counts.messages)
        return gossip.subject[used], gossip.beliefs[used]

    def buried(self, observers: Ints, node: int) -> None:
        """The observers hold a node for dead."""
        if not self.all_remember:
            self.members.beliefs(node)["forgotten"][observers[~self.remembers[observers]]] = 1
            self.refused(observers, node)

    def refused(self, observers: Ints, node: int) -> None:
        """The observers heard of a row of a node too early to take it: before they know that it lives and is on the networks."""
        self.members.beliefs(node)["lacks_rows"][observers[~self.remembers[observers]]] = 1

    def unburied(self, observer: int, node: int) -> None:
        """It is alive for the observer again."""
        if self.remembers[observer]:
            self.swarm.journal.unburied(observer, node)

    def restarted(self, node: int) -> None:
        """A daemon that starts anew is a new member, who joins the networks and copies all rows."""
        for beliefs in (self.members.beliefs(node), self.members.gossip.beliefs[:, node]):
            beliefs["forgotten"] = beliefs["lacks_rows"] = 0

    def sync(self, i: int, j: int) -> None:
        """A bulk sync of i with j: each gets the rows that only the other has, and passes them on by gossip."""
        if self.all_remember or self.members.beliefs(j)["forgotten"][i]:
            return
        subjects, beliefs = self._beliefs()
        lacks, forgotten = beliefs["lacks_rows"], beliefs["forgotten"]
        for a, b in ((i, j), (j, i)):
            got = subjects[(lacks[:, a] > lacks[:, b]) & (forgotten[:, a] == 0)].tolist()
            for node in got:
                self._learn(a, node)
            if got:
                self.swarm.env.later(self.swarm.table.gossip_ps, partial(self._pass_on, a, got))

    def _pass_on(self, source: int, nodes: list[int]) -> None:
        """All whom gossip of ``source`` reaches have heard within some ticks; they are taken for one."""
        near, (subjects, beliefs) = self.swarm.underlay.present(source), self._beliefs()
        near[subjects[beliefs["forgotten"][:, source] != 0]] = False
        for node in nodes:
            held = self.members.beliefs(node)
            for a in np.flatnonzero(near & (held["lacks_rows"] > held["forgotten"])).tolist():
                self._learn(a, node)

    def _learn(self, a: int, node: int) -> None:
        self.members.beliefs(node)["lacks_rows"][a] = 0
        self.swarm.journal.unburied(a, node)
        self.swarm.rows.learned(a, node)

    def _lost(self, present: Bools, field: str) -> list[int]:
        """Those present of whom somebody present has lost that."""
        if self.all_remember:
            return []
        subjects, beliefs = self._beliefs()
        lost: list[int] = subjects[
            present[subjects] & beliefs[field][:, present].any(axis=1)
        ].tolist()
        return lost

    def missing(self, present: Bools) -> bool:
        """Whether some node that is present does not know another, or lacks its rows."""
        return bool(self._lost(present, "forgotten") or self._lost(present, "lacks_rows"))

    def names_missing(self, present: Bools) -> bool:
        """Whether somebody lacks rows of tasks that run on a node that is present."""
        return any(self.swarm.journal.serves(node) for node in self._lost(present, "lacks_rows"))
