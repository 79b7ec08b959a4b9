"""Who reaches whom: power, cables, loss, delay, partitions. The light data plane of a swarm without load.

Delays are fixed (two cards and the switch), but for what messages wait behind data, which is told from outside
(`Underlay.load`). A message is lost, or there after the delay.
"""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np
import numpy.typing as npt

from netsim.network.model.entities import Model
from netsim.network.model.fabric import rack_of, site_of
from netsim.simulation.controlplane import reachability as reach
from netsim.simulation.controlplane.link_feedback import ControlLinks
from netsim.simulation.controlplane.reachability import RECEIVES, SENDS, Bools, Fabric, Links

#: One way through two idle hosts besides the switch: about half of a quiet host's round trip of 80 us.
HOSTS_PS = 40_000_000


class Underlay:
    """State of nodes and links as arrays over the nodes, in the model's order.

    ``on``: powered; ``daemon``: dockerd runs; ``joined``: it takes part in the swarm; ``still``: nothing runs, though
    all is there (a virtual machine without processor time); ``live``: dockerd runs and takes part, by all four; ``sends``, ``receives``: directions of the cable. Of the node's link, a row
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
        self.lines = ControlLinks(model)
        self.queue_ps = np.zeros(len(self.lines.stations), np.int64)
        self.full = np.zeros(len(self.lines.stations))
        self.busy = False
        self.base_ps = model.fabric.latency + HOSTS_PS
        nodes, fabric = list(model.nodes.values()), model.fabric
        places = list(dict.fromkeys(site_of(model, node) for node in nodes))
        wan_ps = np.array(
            [
                [
                    0 if fabric.wan is None or a == b else fabric.latency + fabric.wan.one_way(a, b)
                    for b in places
                ]
                for a in places
            ],
            np.int64,
        )
        racks = np.array(_numbered(rack_of(model, node) for node in nodes))
        sites = np.array(_numbered(site_of(model, node) for node in nodes))
        self.fabric = Fabric.one(switch=True, base_ps=self.base_ps, racks_ps=2 * fabric.latency)
        self.live, self._lives = np.ones(count, np.bool_), [True] * count
        self.links = Links(
            self.fabric,
            self.on,
            self.live,
            self.still,
            self.sends,
            self.receives,
            self.group,
            racks,
            sites,
            wan_ps,
            self.delay_ps,
            self.daemon_ps,
            self.loss,
            np.array(self.lines.layers),
            self.queue_ps,
            self.full,
        )
        self.slow, self.sure, self.clear = False, True, True

    @property
    def switch(self) -> bool:
        """Whether the switch works."""
        return bool(self.fabric.switch)

    @switch.setter
    def switch(self, works: bool) -> None:
        self.fabric.switch = works

    def turn(self, node: int, **states: bool) -> None:
        """A node is ``on`` from now on or not, and so forth."""
        for name, state in states.items():
            getattr(self, name)[node] = state
        self.live[node] = self._lives[node] = bool(
            self.on[node] and self.daemon[node] and self.joined[node] and not self.still[node]
        )

    def look(self) -> None:
        """Links, the switch, a partition, how long a dockerd takes or what is on the lines has changed."""
        self.slow = (
            bool(np.count_nonzero(self.delay_ps) or np.count_nonzero(self.daemon_ps)) or self.busy
        )
        self.sure = not (np.count_nonzero(self.loss) or self.busy and np.count_nonzero(self.full))
        plugged = self.switch and self.sends.all() and self.receives.all()
        self.clear = bool(
            plugged and self.sure and not self.slow and (self.group == self.group[0]).all()
        )

    def lives(self, node: int) -> bool:
        """Whether a node is ``live``."""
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
        return bool(reach.passes(self.links, a, b))

    def unplugged(self, node: int) -> bool:
        """Whether the node's own card has no link."""
        return not self.switch or not (self.sends[node] or self.receives[node])

    def both(self, a: int, b: int) -> bool:
        """Whether a connection between the daemons of ``a`` and ``b`` can live."""
        if self.clear:
            return self._lives[a] and self._lives[b]
        return bool(reach.both(self.links, a, b))

    def lost(self, a: int, b: int) -> float:
        """The share of packets from ``a`` to ``b`` that links lose."""
        return 0.0 if self.sure else 1 - float(reach.kept(self.links, a, b))

    def late(self, a: int, b: int) -> int:
        """How much longer one way takes than on an idle network (ps)."""
        return int(reach.late(self.links, a, b)) if self.slow else 0

    def load(self, queue_ps: npt.NDArray[np.int64], full: npt.NDArray[np.float64]) -> bool:
        """What control messages meet at each row of ``lines`` from now on; whether they met nothing before and do now."""
        before = self.busy
        self.queue_ps[:], self.full[:] = queue_ps, full
        self.busy = bool(queue_ps.any() or full.any())
        self.look()
        return self.busy and not before

    def empty(self, row: int, node: int) -> float:
        """The share of packets that a node's own link does not lose in a direction."""
        return float((1 - self.loss[row, node]) * (1 - self.full[row * len(self.names) + node]))

    def delay(self, a: int, b: int) -> int:
        """One way (ps), at least 1."""
        return int(reach.delay(self.links, a, b))

    def present(self, centre: int | None) -> Bools:
        """Live nodes that ``centre`` reaches and that reach it; all live ones without a centre."""
        live = self.live
        if centre is None:
            return live.copy()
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
