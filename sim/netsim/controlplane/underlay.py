"""Who reaches whom: power, cables, loss, delay, partitions. The light data plane of a swarm without load.

Delays are fixed (two cards and the switch), but for what messages wait behind data, which is told from outside
(`Underlay.load`). A message is lost, or there after the delay.
"""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np
import numpy.typing as npt

from netsim.controlplane.coupling.control_links import ControlLinks
from netsim.controlplane.reach import (
    Distances,
    Links,
    both,
    delay,
    delays,
    kept,
    late,
    one_way,
    reach,
    round_trips,
)
from netsim.model.entities import Model
from netsim.model.fabric import rack_of, site_of

Bools = npt.NDArray[np.bool_]
#: One way through two idle hosts besides the switch: about half of a quiet host's round trip of 80 us.
HOSTS_PS = 40_000_000
#: Rows of what differs by direction.
SENDS, RECEIVES = 0, 1


class Underlay:
    """State of nodes and links as arrays over the nodes, in the model's order.

    ``on``: powered; ``daemon``: dockerd runs; ``joined``: it takes part in the swarm; ``still``: nothing runs, though
    all is there (a virtual machine without processor time); ``sends``, ``receives``: directions of the cable. Of the node's link, a row
    for what it sends and one for what it receives: ``loss``: share lost; ``delay_ps``: added; ``rate_bps``: left of the
    card's (0: all of it). ``daemon_ps``: what a message waits at a node for a dockerd that is busy. ``group``: side of a partition. Of each row of ``lines``: ``queue_ps``: what control messages wait
    there behind data; ``full``: the share of their packets that finds no room. ``busy``: whether there is any of these.
    Who changes any of it says so (`turn`, `look`), since what follows from it is asked with every message: ``slow``: whether any message
    is later than on an idle network; ``sure``: whether none is lost by chance; ``clear``: both, and no cable, switch or partition is in the way.
    """

    def __init__(self, model: Model) -> None:
        count = len(model.nodes)
        self.names = list(model.nodes)
        self.index = {name: k for k, name in enumerate(self.names)}
        self.on = np.ones(count, np.bool_)
        self.daemon = np.ones(count, np.bool_)
        self.joined = np.ones(count, np.bool_)
        self.still = np.zeros(count, np.bool_)
        self.sends = np.ones(count, np.bool_)
        self.receives = np.ones(count, np.bool_)
        self.loss = np.zeros((2, count))
        self.delay_ps = np.zeros((2, count), np.int64)
        self.rate_bps = np.zeros((2, count), np.int64)
        self.daemon_ps = np.zeros(count, np.int64)
        self.group = np.zeros(count, np.int64)
        self.links = Links(
            self.on, self.daemon, self.joined, self.still, self.sends, self.receives, self.group
        )
        self.switch = True
        self.lines = ControlLinks(model)
        self.queue_ps = np.zeros(len(self.lines.stations), np.int64)
        self.full = np.zeros(len(self.lines.stations))
        self.busy = False
        self.base_ps = model.fabric.latency + HOSTS_PS
        nodes, fabric = list(model.nodes.values()), model.fabric
        self.hop_ps = fabric.latency
        places = list(dict.fromkeys(site_of(model, node) for node in nodes))
        wan_ps = np.array(
            [[0 if fabric.wan is None or a == b else fabric.latency + fabric.wan.one_way(a, b) for b in places]
             for a in places], np.int64)  # fmt: skip
        racks = np.array(_numbered(rack_of(model, node) for node in nodes))
        sites = np.array(_numbered(site_of(model, node) for node in nodes))
        self.distances = Distances(racks, sites, wan_ps, self.delay_ps, self.daemon_ps)
        self._lives = [True] * count
        self._live: Bools | None = None
        self.slow, self.sure, self.clear = False, True, True

    def turn(self, node: int, **states: bool) -> None:
        """A node is ``on`` from now on or not, and so forth."""
        for name, state in states.items():
            getattr(self, name)[node] = state
        self._lives[node] = bool(
            self.on[node] and self.daemon[node] and self.joined[node] and not self.still[node]
        )
        self._live = None

    def look(self) -> None:
        """Links, the switch, a partition, how long a dockerd takes or what is on the lines has changed."""
        self.slow = bool(np.count_nonzero(self.delay_ps) or np.count_nonzero(self.daemon_ps)) or self.busy
        self.sure = not (np.count_nonzero(self.loss) or self.busy and np.count_nonzero(self.full))
        plugged = self.switch and self.sends.all() and self.receives.all()
        self.clear = bool(plugged and self.sure and not self.slow and (self.group == self.group[0]).all())

    @property
    def live(self) -> Bools:
        """Nodes whose dockerd runs and takes part in the swarm; nobody writes into it."""
        if self._live is None:
            self._live = np.array(self._lives)
        return self._live

    def lives(self, node: int) -> bool:
        """The same of one node."""
        return self._lives[node]

    def directions(self, nodes: list[int], one_way: bool) -> tuple[npt.NDArray[np.intp], ...]:
        """Where links of nodes stand in rows by direction; ``one_way``: what they send alone."""
        return np.ix_([SENDS] if one_way else [SENDS, RECEIVES], nodes)

    def serves(self, node: int) -> bool:
        """Whether a node's dockerd is there, in a swarm or not, though it may stand still."""
        return bool(self.on[node] and self.daemon[node])

    def one_way(self, a: int, b: int) -> bool:
        """Whether packets of ``a`` get to ``b`` (loss apart); a node always reaches itself."""
        if self.clear and self._lives[a] and self._lives[b]:
            return True
        return bool(one_way(self.links, self.switch, a, b))

    def unplugged(self, node: int) -> bool:
        """Whether the node's own card has no link."""
        return not self.switch or not (self.sends[node] or self.receives[node])

    def both(self, a: int, b: int) -> bool:
        """Whether a connection between the daemons of ``a`` and ``b`` can live."""
        if self.clear:
            return self._lives[a] and self._lives[b]
        return bool(both(self.links, self.switch, a, b))

    def lost(self, a: int, b: int) -> float:
        """The share of packets from ``a`` to ``b`` that links lose."""
        if self.sure:
            return 0.0
        found: float = kept(self.loss, a, b)
        if self.busy:
            found *= float(self.lines.kept(self.full, np.array(a), np.array(b)))
        return 1 - found

    def late(self, a: int, b: int) -> int:
        """How much longer one way takes than on an idle network (ps)."""
        if not self.slow:
            return 0
        return int(late(self.distances, a, b)) + self._queued(a, b)

    def _queued(self, a: int, b: int) -> int:
        """What one way takes behind data."""
        if not self.busy or a == b:
            return 0
        return int(self.lines.queued(self.queue_ps, np.array(a), np.array(b)))

    def load(self, queue_ps: npt.NDArray[np.int64], full: npt.NDArray[np.float64]) -> bool:
        """What control messages meet at each row of ``lines`` from now on; whether they met nothing before and do now."""
        before = self.busy
        self.queue_ps, self.full = queue_ps, full
        self.busy = bool(queue_ps.any() or full.any())
        self.look()
        return self.busy and not before

    def empty(self, row: int, node: int) -> float:
        """The share of packets that a node's own link does not lose in a direction."""
        return float((1 - self.loss[row, node]) * (1 - self.full[row * len(self.names) + node]))

    def delay(self, a: int, b: int) -> int:
        """One way (ps), at least 1."""
        return int(delay(self.distances, self.base_ps, 2 * self.hop_ps, a, b)) + self._queued(a, b)

    def delays(self, a: npt.NDArray[np.int64], b: npt.NDArray[np.int64]) -> npt.NDArray[np.int64]:
        """The same of many pairs."""
        found = np.empty(len(a), np.int64)
        delays(self.distances, self.base_ps, 2 * self.hop_ps, a, b, found)
        if self.busy:
            found += self.lines.queued(self.queue_ps, a, b)
        return found

    def round_trips(self, a: npt.NDArray[np.int64], b: npt.NDArray[np.int64]) -> npt.NDArray[np.int64]:
        """There and back again (ps)."""
        found = np.empty(len(a), np.int64)
        round_trips(self.distances, self.base_ps, 2 * self.hop_ps, a, b, found)
        if self.busy:
            found += self.lines.queued(self.queue_ps, a, b) + self.lines.queued(self.queue_ps, b, a)
        return found

    def arrive(self, a: npt.NDArray[np.int64], b: npt.NDArray[np.int64], luck: np.random.Generator) -> Bools:
        """Which of the datagrams ``a[k]`` -> ``b[k]`` (-1: nobody) arrive at a running daemon."""
        there = np.empty(len(a), np.bool_)
        reach(self.links, self.switch, a, b, there)
        if not self.sure:
            real = b >= 0
            there[real] &= self._kept(a[real], b[real], luck)
        return there

    def _kept(self, a: npt.NDArray[np.int64], b: npt.NDArray[np.int64], luck: np.random.Generator) -> Bools:
        """Which datagrams are not lost by chance, on links that lose some and where queues are full."""
        found = np.ones(len(a), np.bool_)
        if np.count_nonzero(self.loss):
            kept = (1 - self.loss[SENDS, a]) * (1 - self.loss[RECEIVES, b])
            found &= (kept >= 1) | (luck.random(len(a)) < kept)
        if self.busy and self.full.any():
            found &= luck.random(len(a)) < self.lines.kept(self.full, a, b)
        return found

    def present(self, centre: int | None) -> Bools:
        """Live nodes that ``centre`` reaches and that reach it; all live ones without a centre."""
        live = self.live
        if centre is None:
            return live
        near: Bools = live & self.sends & self.receives & (self.group == self.group[centre])
        if not (self.switch and self.sends[centre] and self.receives[centre]):
            near = np.zeros(len(live), np.bool_)
        near[centre] = live[centre]
        return near

    @property
    def troubled(self) -> bool:
        """Whether anything is not as it should be."""
        return not (self.clear and self.live.all())

    def partition(self, groups: Iterable[Iterable[int]]) -> None:
        """Nodes of different groups do not reach each other; those not named are one group more."""
        self.group[:] = 0
        for number, members in enumerate(groups, 1):
            self.group[list(members)] = number
        self.look()


def _numbered(names: Iterable[str]) -> list[int]:
    """Equal names as equal numbers."""
    known: dict[str, int] = {}
    return [known.setdefault(name, len(known)) for name in names]
