"""Where Swarm's scheduler puts the tasks of nodes that are lost or drained, without simulating."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable
from typing import NamedTuple

from netsim.network.model.batches import place_batch
from netsim.network.model.entities import Model
from netsim.network.model.ranking import TaskPlacementRanker, can_host
from netsim.scenario.safety import list_stores_with_local_data


class Move(NamedTuple):
    """What happens to the tasks that one replicated service has on the nodes that go away.

    Attributes:
        service: The name of the service.
        lost: The number of those tasks.
        targets: The node of each replacement that fits somewhere.
        error: The scheduler's error for the others, or "" if all fit.
    """

    service: str
    lost: int
    targets: tuple[str, ...]
    error: str

    @property
    def unplaced(self) -> int:
        """The number of tasks that no other node can take."""
        return self.lost - len(self.targets)


class Rescheduler:
    """The scheduler's view of a model's tasks. A question costs only the tasks that it moves.

    Swarm breaks ties at random. Here, the first node wins.

    Attributes:
        services_by_node: The number of tasks of each service on each node.
    """

    def __init__(self, model: Model) -> None:
        """Start from the initial placement of a model."""
        self._model = model
        self._specs = model.scenario.services
        self._ranker = TaskPlacementRanker(model.nodes.values())
        self._counts: dict[str, Counter[str]] = defaultdict(Counter)
        self.services_by_node: dict[str, Counter[str]] = defaultdict(Counter)
        for name, tasks in model.services.items():
            for node, count in Counter(task.node.name for task in tasks).items():
                self._add(name, node, count)

    def lose(self, nodes: Collection[str]) -> list[Move]:
        """Return how the tasks of these nodes would be replaced. The placement stays as it is."""
        evicted = self._evict(nodes)
        moves = self._replace(evicted, frozenset(nodes))
        for move in moves:
            for node in move.targets:
                self._add(move.service, node, -1)
        for (name, node), count in evicted.items():
            self._add(name, node, count)
        return moves

    def may_lack_room(self, node: str) -> bool:
        """Return False if a node's tasks certainly fit elsewhere. This is faster than `lose`."""
        ranker = self._ranker
        specs = map(self._specs.__getitem__, self.services_by_node[node])
        return any(
            len(ranker.eligible_nodes(spec)) < 2 or not ranker.needs_no_capacity_check(spec)
            for spec in specs
            if not (spec.is_global or spec.is_job)
        )

    def drain_in_turn(self, nodes: Iterable[str]) -> dict[str, tuple[str, ...]]:
        """Drain and reactivate each node, and return the final node of each service's tasks.

        A task that fits nowhere else returns to its node. Swarm moves no other task back.
        """
        for node in nodes:
            for move in self._replace(self._evict([node]), frozenset([node])):
                self._add(move.service, node, move.unplaced)
        return {name: tuple(self._counts[name].elements()) for name in self._model.services}

    def _add(self, service: str, node: str, count: int) -> None:
        spec = self._specs[service]
        self._ranker.add_tasks(self._model.nodes[node], spec, self._counts[service], count)
        self.services_by_node[node][service] += count
        if not self.services_by_node[node][service]:
            del self.services_by_node[node][service]

    def _evict(self, nodes: Collection[str]) -> dict[tuple[str, str], int]:
        """Remove the replicas of some nodes, and return their number by service and node."""
        evicted = {
            (name, node): count
            for node in nodes
            for name, count in self.services_by_node[node].items()
            if not (self._specs[name].is_global or self._specs[name].is_job)
        }
        for (name, node), count in evicted.items():
            self._add(name, node, -count)
        return evicted

    def _replace(self, evicted: dict[tuple[str, str], int], closed: frozenset[str]) -> list[Move]:
        ranker = self._ranker
        lost = Counter[str]()
        moves = []
        for (name, _), count in evicted.items():
            lost[name] += count
        for name, count in sorted(lost.items()):
            spec = self._specs[name]
            counts = self._counts[name]
            error = ""
            placed = place_batch(ranker, spec, counts, count, unavailable=closed)
            targets = tuple(node.name for node in placed)
            for node in targets:
                self.services_by_node[node][name] += 1
            if len(targets) < count:
                error = ranker.explain_no_suitable_node(
                    spec, counts, ready=lambda node: node.name not in closed
                )
            moves.append(Move(name, count, targets, error))
        return moves


def can_change_node(model: Model, service: str) -> bool:
    """Return whether more than one node may run a service's tasks."""
    spec = model.scenario.services[service]
    return sum(can_host(node, spec) for node in model.nodes.values()) > 1


def list_movable_stores(model: Model) -> set[str]:
    """Return the data stores whose task Swarm may start on a node that lacks their data."""
    stores = list_stores_with_local_data(model.scenario)
    specs = model.scenario.services
    return {name for name in stores if can_change_node(model, name) and not specs[name].is_global}
