"""Where tasks run at the moment of deployment, by the rules of netsim.network.model.ranking."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from netsim.network.model.entities import SwarmNode
from netsim.network.model.problems import ModelProblems
from netsim.network.model.ranking import NodeRanking
from netsim.scenario.schema.services import ServiceSpec


class InitialPlacer(NodeRanking):
    """Places services one after the other; what is placed counts for the next."""

    def __init__(self, nodes: Iterable[SwarmNode], problems: ModelProblems) -> None:
        super().__init__(nodes)
        self.problems = problems

    def place(self, name: str, service: ServiceSpec) -> list[SwarmNode]:
        """A node for each task of the service, by slot; shorter, and a problem, if some fit nowhere."""
        allowed = self.eligible_nodes(service)
        here: Counter[str] = Counter()
        placed: list[SwarmNode] = []
        if service.is_global:
            for node in allowed:
                if self.filter_reason(node, service, here) is None:
                    self.add_tasks(node, service, here)
                    placed.append(node)
                else:
                    self._tell(name, service, len(placed) + 1, [node], here)
                    return placed
            if not allowed:
                self._tell(name, service, 1, allowed, here)
            return placed
        placed = self.place_tasks(service, here, service.at_once)
        if len(placed) < service.at_once:
            self._tell(name, service, len(placed) + 1, allowed, here)
        return placed

    def _tell(
        self,
        name: str,
        service: ServiceSpec,
        slot: int,
        candidates: list[SwarmNode],
        here: Counter[str],
    ) -> None:
        """One problem in the swarm's own words: how many nodes, and why not."""
        told = self.explain_no_suitable_node(
            service, here, candidates if service.is_global and candidates else None
        )
        path: tuple[str, ...] = ("services", name)
        help = None
        if not candidates and service.placement.constraints:
            path += ("placement",)
            wanted = " and ".join(service.placement.constraints)
            help = f"no node has {wanted}"
            if "node.labels." in wanted:
                help += ": give a group of nodes the label (labels:), as docker node update --label-add does"
        self.problems.add(path, "NO_SUITABLE_NODE", f"a node for {name}.{slot}", told, help)
