"""Whom each node knows to be on the networks, and whose rows it has lost: NetworkDB beside memberlist, which only says who lives.

A released engine forgets both of a node that it holds for dead, and takes no rows of one whose networks it does not know. It
hears of these only when it exchanges its members with somebody (MB networkdb/delegate.go MergeRemoteState, handleNetworkEvent), and of the rows by the
next bulk sync. Who joins a node again first does so while it is still dead there, so that it learns nothing of it then. Engines that remember
hide the rows meanwhile (6cf8465115).
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from netsim.controlplane.gossip.queues import Bools, Ints
from netsim.controlplane.gossip.views import DEAD

if TYPE_CHECKING:
    from netsim.controlplane.swarm import Swarm


class Attachments:
    """``known[i, j]``: node i knows that j is on the networks; ``lacks[i, j]``: it has lost the rows that j had."""

    def __init__(self, swarm: Swarm) -> None:
        self.swarm = swarm
        count = len(swarm.underlay.names)
        self.known = np.ones((count, count), np.bool_)
        self.lacks = np.zeros((count, count), np.bool_)
        self.remembers = np.array([engine.remembers_failed for engine in swarm.engines])

    def buried(self, observers: Ints, node: int) -> None:
        """The observers hold a node for dead."""
        forget = observers[~self.remembers[observers]]
        self.known[forget, node], self.lacks[forget, node] = False, True

    def refused(self, observers: Ints, node: int) -> None:
        """The observers heard of a row of a node too early to take it: before they know that it lives and is on the networks."""
        self.lacks[observers[~self.remembers[observers]], node] = True

    def unburied(self, observer: int, node: int) -> None:
        """It is alive for the observer again."""
        if self.remembers[observer]:
            self.swarm.journal.unburied(observer, node)

    def restarted(self, node: int) -> None:
        """A daemon that starts anew is a new member, who joins the networks and copies all rows."""
        self.known[node] = self.known[:, node] = True
        self.lacks[node] = self.lacks[:, node] = False

    def told(self, i: int, j: int) -> None:
        """Two nodes exchange what they know of members and their networks."""
        for a, b in ((i, j), (j, i)):
            self.known[a] |= self.known[b] & (self.swarm.members.view[a] != DEAD)

    def sync(self, i: int, j: int) -> None:
        """A bulk sync of i with j: each gets the rows that only the other has, and passes them on by gossip."""
        if not self.known[i, j]:
            return
        for a, b in ((i, j), (j, i)):
            got = np.flatnonzero(self.lacks[a] & ~self.lacks[b] & self.known[a]).tolist()
            if got:
                self._learn(a, got)
                self.swarm.members.after(self.swarm.table.gossip_ps, partial(self._pass_on, a, got))

    def _pass_on(self, source: int, nodes: list[int]) -> None:
        """All whom gossip of ``source`` reaches have heard within some ticks; they are taken for one."""
        near = self.swarm.underlay.present(source) & self.known[source]
        for a in np.flatnonzero(near & (self.lacks[:, nodes] & self.known[:, nodes]).any(axis=1)).tolist():
            self._learn(a, [node for node in nodes if self.lacks[a, node] and self.known[a, node]])

    def _learn(self, a: int, nodes: list[int]) -> None:
        self.lacks[a, nodes] = False
        for node in nodes:
            self.swarm.journal.unburied(a, node)
            self.swarm.rows.learned(a, node)

    def missing(self, present: Bools) -> bool:
        """Whether some node that is present does not know another, or lacks its rows."""
        wrong = ~self.known | self.lacks
        return bool(wrong[np.ix_(present, present)].any())

    def names_missing(self, present: Bools) -> bool:
        """Whether somebody lacks rows of tasks that run on a node that is present."""
        lacked = self.lacks[present].any(axis=0) & present
        return any(self.swarm.journal.serves(node) for node in np.flatnonzero(lacked).tolist())
