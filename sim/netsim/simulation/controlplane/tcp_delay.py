"""Messages of daemons over TCP connections that they keep open: how late they are on a network that is not idle."""

from __future__ import annotations

from itertools import pairwise

from netsim.network.linux.tcp import load_tcp_constants
from netsim.simulation.controlplane.random_streams import Chance
from netsim.simulation.controlplane.underlay import Underlay

#: No time-out of TCP is waited for that is longer: by then whoever sent has given up.
MAX_RTO_PS = 128 * 10**11


class Streams:
    """Delays over a way with hops, each a connection of its own."""

    def __init__(self, underlay: Underlay, chance: Chance) -> None:
        self.underlay = underlay
        self.chance = chance
        self.rto_ps = load_tcp_constants().rto_min_ps

    def late(self, purpose: str, *hops: int) -> int:
        """How much later a message is there than on an idle network (ps): what it waits behind data on its way, what faults
        add, and until what is lost has been sent again."""
        total = 0
        for a, b in pairwise(hops):
            if a != b:
                total += self.underlay.late(a, b) + self.repeats(purpose, a, b)
        return total

    def repeats(self, purpose: str, a: int, b: int) -> int:
        """Each loss costs a time-out of TCP, which is longer than a round trip and doubles."""
        lost = self.underlay.lost(a, b)
        if not lost or a == b:
            return 0
        total, rto = 0, self.rto_ps + self.underlay.late(a, b) + self.underlay.late(b, a)
        while (
            rto < MAX_RTO_PS
            and self.chance.uniform(self.underlay.names[a], f"{purpose} loss") < lost
        ):
            total, rto = total + rto, 2 * rto
        return total
