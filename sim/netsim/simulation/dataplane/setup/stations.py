"""The stations of a run before it begins: what contends, whose it is, and how large it is."""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from netsim.network.model.entities import Model, SwarmNode
from netsim.network.model.fabric import parallel_link_groups, shared_buffers
from netsim.network.path.routes import link_specs


@dataclass(slots=True, eq=False)
class Station:
    """Its name, its kind as in ``result.json``, the node, switch or machine that it belongs to, how many it serves at once, and its place among all."""

    name: str
    kind: str
    node: str
    servers: int
    row: int


@dataclass(slots=True, eq=False)
class Ring:
    """A receive ring of a card, or the backlog of a core (RPS): so many wire packets wait until softirq on ``core`` (a place
    among the node's) takes them. ``moderation_ps``: the least time between two interrupts."""

    station: Station
    size_packets: int
    core: int
    moderation_ps: int = 0


class Cores(NamedTuple):
    """The cores that a node runs on. ``shared``: other nodes of the same machine run on them, too."""

    cores: list[Station]
    quantum_ps: int
    shared: bool


class SharedBuffer(NamedTuple):
    """The memory of a switch that its ports share. ``alpha`` in thousandths."""

    size_bytes: int
    alpha: int
    links: list[str]


class Stations:
    """All stations of a run, by name in ``all``, in the order of their rows; by node ``cpus``, ``rings`` (a card's, then the
    backlogs of cores) and ``queues`` (how many of them are the card's); ``cores``: by machine; ``links``, ``shared``."""

    def __init__(self, model: Model) -> None:
        self.all: dict[str, Station] = {}
        self.cores: dict[str, list[Station]] = {}
        self.cpus: dict[str, Cores] = {}
        self.rings: dict[str, list[Ring]] = {}
        self.queues: dict[str, int] = {}
        taken = dict.fromkeys(model.scenario.hypervisors, 0)
        for node in model.nodes.values():
            self._node(node, taken)
        self.links = link_specs(model)
        for name in self.links:
            port = name.startswith("switch/")  # it belongs to whom it leads to
            self.add(name, "switch" if port else "nic_tx", name.split("/")[port])
        self.shared = [SharedBuffer(*what) for what in shared_buffers(model).values()]
        #: Places of the transmitters side by side that are used, by the name before their numbers, where not all are.
        self.lanes = {
            station: [0] for station, _, spread in parallel_link_groups(model) if not spread
        }

    def add(self, name: str, kind: str, node: str, servers: int = 1) -> Station:
        """One more station."""
        station = self.all[name] = Station(name, kind, node, servers, len(self.all))
        return station

    def _node(self, node: SwarmNode, taken: dict[str, int]) -> None:
        """A node's cores and rings. Nodes of one hypervisor are held on its cores one after the other, in the order of the
        file; ``taken``: how many cores of each are."""
        name, count, first, cores = node.name, node.cores, 0, node.cores
        if node.is_guest:
            name, count = node.machine, node.machine_cores
            cores, first = min(node.cores, count), taken[name] % count
            taken[name] += cores
        if name not in self.cores:
            self.cores[name] = [self.add(f"{name}/cpu{k}", "cpu", name) for k in range(count)]
        own = [self.cores[name][(first + k) % count] for k in range(cores)]
        self.cpus[node.name] = Cores(own, node.profile.quantum_ps, node.is_guest)
        backlog = int(node.profile.kernel["netdev_max_backlog"]) if node.uses_rps else 0
        moderation = node.profile.cost("irq.moderation").fixed_ps
        self.rings[node.name] = [
            Ring(
                self.add(f"{node.name}/{node.nic.name}.rx{q}", "nic_rx", node.name),
                node.nic.ring,
                q % cores,
                moderation,
            )
            for q in range(node.rx_queues)
        ] + [
            Ring(self.add(f"{node.name}/backlog{k}", "nic_rx", node.name), backlog, k)
            for k in range(cores if backlog else 0)
        ]
        self.queues[node.name] = node.rx_queues
