"""Places the tasks of the initial deployment, using the scheduler rules in `ranking`."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from netsim.network.model.entities import SwarmNode
from netsim.network.model.problems import ModelProblems
from netsim.network.model.ranking import TaskPlacementRanker
from netsim.scenario.problems import join_quoted
from netsim.scenario.schema.services import ServiceSpec


class InitialTaskPlacer(TaskPlacementRanker):
    """A scheduler that places services one at a time and reports tasks that fit nowhere."""

    def __init__(self, nodes: Iterable[SwarmNode], problems: ModelProblems) -> None:
        """Start with no tasks on `nodes`. Tasks that fit nowhere are reported to `problems`."""
        super().__init__(nodes)
        self.problems = problems

    def place_service(self, name: str, service: ServiceSpec) -> list[SwarmNode]:
        """Choose a node for each task of a service, and return the nodes in task order.

        If a task fits on no node, a problem is reported and the remaining tasks are not placed.
        """
        eligible = self.eligible_nodes(service)
        tasks_by_node: Counter[str] = Counter()
        rejecting_nodes = None
        if service.is_global:
            placed: list[SwarmNode] = []
            for node in eligible:
                if self.find_node_rejection_reason(node, service, tasks_by_node) is not None:
                    rejecting_nodes = [node]
                    break
                self.add_tasks(node, service, tasks_by_node)
                placed.append(node)
        else:
            placed = self.place_tasks(service, tasks_by_node, service.initial_task_count)
        if len(placed) < (
            max(1, len(eligible)) if service.is_global else service.initial_task_count
        ):
            path: tuple[str, ...] = ("services", name)
            help = "add nodes, run fewer replicas, or relax the reservations and placement rules"
            if not eligible and service.placement.constraints:
                path += ("placement",)
                help = f"no node matches {join_quoted(service.placement.constraints)}"
                if "node.labels." in help:
                    help += '; add the label under "labels" of a node group'
            reason = self.explain_no_suitable_node(service, tasks_by_node, rejecting_nodes)
            problem = f'cannot schedule task "{name}.{len(placed) + 1}": {reason}'
            self.problems.report(path, "NO_SUITABLE_NODE", problem, help)
        return placed
