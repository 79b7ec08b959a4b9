"""Each node's knowledge of which other nodes are attached to the overlay networks.

When released Docker versions declare a node dead, they forget its network attachments and delete
its entries, and they ignore entries from a node whose attachments they do not know. They relearn
the attachments only in a push/pull exchange, and the entries in the next bulk sync (Moby
networkdb/delegate.go, MergeRemoteState and handleNetworkEvent). The first node to reconnect still
considers the other node dead, so it learns nothing. Versions with commit 6cf8465115 only hide the
entries of a dead node.
"""

from __future__ import annotations

from typing import Any

import numpy as np

from netsim.core.arrays import Ints
from netsim.simulation.controlplane.gossip.memberlist import Memberlist
from netsim.simulation.controlplane.reachability import Bools


class NetworkAttachments:
    """Maintains the `is_forgotten` and `lacks_entries` flags in the nodes' beliefs.

    Attributes:
        keeps_entries: By node, whether its Docker version keeps the entries of dead nodes.
        is_lossless: Whether all nodes keep them, so that nothing is ever lost.
    """

    def __init__(self, members: Memberlist) -> None:
        self.members = members
        self.keeps_entries = np.array(
            [e.keeps_entries_of_failed_nodes for e in members.context.engines]
        )
        self.is_lossless = bool(self.keeps_entries.all())

    def forget_member(self, observers: Ints, member: int) -> None:
        """Record that the observers have declared a member dead."""
        if not self.is_lossless:
            self.members.get_beliefs(member)["is_forgotten"][
                observers[~self.keeps_entries[observers]]
            ] = 1
            self.drop_entries(observers, member)

    def drop_entries(self, observers: Ints, member: int) -> None:
        """Record that the observers have deleted or ignored entries of a member."""
        self.members.get_beliefs(member)["lacks_entries"][
            observers[~self.keeps_entries[observers]]
        ] = 1

    def on_daemon_start(self, node: int) -> None:
        """Clear the flags of a restarted node, which rejoins and copies all entries."""
        for beliefs in (self.members.get_beliefs(node), self.members.state.beliefs[:, node]):
            beliefs["is_forgotten"] = beliefs["lacks_entries"] = 0

    def find_recoverable(self, receiver: int, sender: int) -> list[int]:
        """Return the members whose entries `receiver` lacks and would accept from `sender`."""
        members, beliefs = self._get_tracked_beliefs()
        lacks, accepts = beliefs["lacks_entries"], beliefs["is_forgotten"][:, receiver] == 0
        recoverable: list[int] = members[(lacks[:, receiver] > lacks[:, sender]) & accepts].tolist()
        return recoverable

    def find_forgotten_by(self, node: int) -> Ints:
        """Return the members whose attachments a node has forgotten."""
        members, beliefs = self._get_tracked_beliefs()
        forgotten: Ints = members[beliefs["is_forgotten"][:, node] != 0]
        return forgotten

    def find_flagged(self, nodes: Bools, flag: str) -> list[int]:
        """Return the members within a set of nodes for which any of those nodes has `flag` set."""
        if self.is_lossless:
            return []
        members, beliefs = self._get_tracked_beliefs()
        flagged: list[int] = members[nodes[members] & beliefs[flag][:, nodes].any(axis=1)].tolist()
        return flagged

    def has_gaps(self, nodes: Bools) -> bool:
        """Return whether any of the nodes lacks the attachments or entries of another."""
        return any(self.find_flagged(nodes, flag) for flag in ("is_forgotten", "lacks_entries"))

    def _get_tracked_beliefs(self) -> tuple[Ints, Any]:
        """Return the tracked members, and the beliefs about them by member and observer."""
        state = self.members.state
        slots = slice(1, state.queues.counters.message_count)
        return state.member_by_slot[slots], state.beliefs[slots]
