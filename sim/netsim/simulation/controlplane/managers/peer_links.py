"""The connections over which managers send Raft's messages, one for each direction of a pair.

What does not get through stays in its connection, and is there when that works again, however late; Raft then makes of it what
it makes of any old message. When that is depends on what is wrong:

- Where the sender's own link is down, its kernel cannot send and tries every 0.5 s (TCP_RESOURCE_PROBE_INTERVAL).
- Else TCP repeats after 0.2 s and twice as long each time, or the connection is given up and dialled again at most every 8 s (SK
  manager/state/raft/transport/transport.go dial, WithBackoffMaxDelay). So the others are heard by a manager that
  comes back before it hears them.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from typing import TYPE_CHECKING

import simpy

if TYPE_CHECKING:
    from netsim.simulation.controlplane.swarm import Swarm

Act = Callable[[], None]
Steps = Generator[simpy.Event, object, None]
MAX_KEPT = 64  # messages in a connection that does not work: some minutes of a candidate's


class PeerLinks:
    """All of them. ``broken``: those that do not work, with what waits in each; ``ended``: managers whose Raft does not run, though
    their daemon may still be at something."""

    def __init__(self, swarm: Swarm) -> None:
        self.swarm = swarm
        self.env = swarm.env
        self.table = swarm.table
        self.underlay = swarm.underlay
        self.broken: dict[tuple[int, int], list[Act]] = {}
        self.ended: set[int] = set()

    def usable(self, a: int, b: int) -> bool:
        """Whether two managers hear one another."""
        if not self.runs(a) or not self.runs(b):
            return False
        return a == b or (
            self.underlay.both(a, b) and (a, b) not in self.broken and (b, a) not in self.broken
        )

    def runs(self, node: int) -> bool:
        """Whether a manager's Raft runs."""
        return node not in self.ended and self.underlay.lives(node)

    def fresh(self, node: int) -> None:
        """A manager's daemon starts anew, and so do its connections to others; what others sent to it is lost."""
        for pair in list(self.broken):
            if pair[0] == node:
                del self.broken[pair]
            elif pair[1] == node:
                self.broken[pair].clear()

    def send(self, src: int, dst: int, act: Act) -> None:
        """A message, and what it does where it arrives."""
        if not self.runs(src):
            return
        # TCP repeats what is lost, for as long as the sender waits.
        repeats = self.swarm.streams.repeats("raft", src, dst)
        if (src, dst) in self.broken or not self._open(src, dst):
            self._keep(src, dst, act)
        elif repeats <= self.table.raft_send_ps:
            self._travel(src, dst, repeats, act)

    def _travel(self, src: int, dst: int, repeats: int, act: Act) -> None:
        def arrive() -> None:
            if self._open(src, dst):
                act()
            else:
                self._keep(src, dst, act)

        self.env.later(self.underlay.delay(src, dst) + repeats, arrive)

    def _open(self, src: int, dst: int) -> bool:
        return self.runs(dst) and self.underlay.one_way(src, dst)

    def _keep(self, src: int, dst: int, act: Act) -> None:
        if (src, dst) not in self.broken:
            kept: list[Act] = []
            self.broken[src, dst] = kept
            self.env.process(self._again(src, dst, kept))
        if len(self.broken[src, dst]) < MAX_KEPT:
            self.broken[src, dst].append(act)

    def _again(self, src: int, dst: int, kept: list[Act]) -> Steps:
        wait = self.table.stream_rto_ps
        while True:
            down = self.underlay.unplugged(src)
            yield self.env.timeout(self.table.stream_probe_ps if down else wait)
            if self.broken.get((src, dst)) is not kept:
                return
            if self.runs(src) and self._open(src, dst):
                break
            wait = wait if down else min(2 * wait, self._dial())
        del self.broken[src, dst]
        for act in kept:
            self._travel(src, dst, 0, act)

    def _dial(self) -> int:
        share = self.swarm.chance.uniform("raft", "dial", -1, 1) * self.table.dial_jitter
        return round(self.table.dial_most_ps * (1 + share))
