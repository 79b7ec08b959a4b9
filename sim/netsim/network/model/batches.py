"""SwarmKit's batch algorithm, which decides where the pending tasks of one service go.

Swarm does not give each task the best node. It places all of them in one batch, in two steps:

1. Each placement preference splits the nodes into branches by a label. In random order, each
   branch is filled up to the mean of all branches, as long as tasks are left. The last branches can
   get none. What a branch has no room for is split again, by the counts from before the batch.
2. The nodes of a branch are sorted once, by recent failures, tasks of the service and total tasks.
   A node gets tasks until the next one in that list is better. From the last node on, the tasks
   are dealt in turn.

A batch therefore spreads evenly over equal nodes, but not if several are emptier than the others.
See scheduleNTasksOnSubtree and scheduleNTasksOnNodes in swarmkit's manager/scheduler.

The real behavior is reproduced by:
- validation/behavior/swarm-scale-up-overfills-one-empty-node.sh
- validation/behavior/swarm-spread-preference-leaves-zone-empty.sh
- validation/behavior/swarm-excluded-nodes-unbalance-spread.sh
"""

from __future__ import annotations

import heapq
import itertools
from collections import Counter
from collections.abc import Callable, Collection, Mapping

from netsim.network.model.entities import SwarmNode
from netsim.network.model.ranking import Branch, TaskPlacementRanker
from netsim.scenario.schema.services import ServiceSpec


def place_batch(
    ranker: TaskPlacementRanker,
    service: ServiceSpec,
    tasks_by_node: Counter[str],
    count: int,
    *,
    draw: Callable[[], float] | None = None,
    unavailable: Collection[str] = (),
    failures: Mapping[str, int] | None = None,
) -> list[SwarmNode]:
    """Place more tasks of a replicated service, and add them to `ranker` and `tasks_by_node`.

    Args:
        ranker: The tasks and reservations on each node.
        service: The service.
        tasks_by_node: The number of its tasks on each node, by name.
        count: The number of tasks to place.
        draw: Returns random numbers that break ties. By default, the first node or branch wins.
        unavailable: The names of the nodes that are down, drained or paused.
        failures: The number of recent failures, for nodes where the service keeps failing.

    Returns:
        The node of each task that fits somewhere.
    """
    draw = draw or itertools.count().__next__
    batch = _Batch(ranker, service, tasks_by_node, count, draw, unavailable, failures or {})
    return batch.fill(ranker.get_preference_tree(service), count)


class _Batch:
    """The state of one call of `place_batch`."""

    def __init__(
        self,
        ranker: TaskPlacementRanker,
        service: ServiceSpec,
        tasks_by_node: Counter[str],
        count: int,
        draw: Callable[[], float],
        unavailable: Collection[str],
        failures: Mapping[str, int],
    ) -> None:
        self._ranker = ranker
        self._service = service
        self._tasks_by_node = tasks_by_node
        self._tasks_before = dict(tasks_by_node) if service.placement.preferences else {}
        self._unplaced = count
        self._draw = draw
        self._unavailable = unavailable
        self._failures = failures
        self._always_fits = ranker.needs_no_capacity_check(service)

    def fill(self, branch: Branch, count: int) -> list[SwarmNode]:
        """Try to place `count` tasks in a branch, and return their nodes."""
        if branch.children:
            return self._split(branch.children, count)
        count = min(count, self._unplaced)
        return self._fill_nodes(self._find_best_nodes(branch.eligible_nodes, count), count)

    def _split(self, branches: list[Branch], count: int) -> list[SwarmNode]:
        """Split tasks among branches.

        One that is far behind can take more than `count`. Swarm stops only at the exact count, so
        such a branch is then filled again, with tasks that were meant for other parts of the tree.
        """
        placed: list[list[SwarmNode]] = [[] for _ in branches]
        tasks_in_open_branches = dict(enumerate(map(self._count_earlier_tasks, branches)))
        while count and self._unplaced and tasks_in_open_branches:
            total = sum(tasks_in_open_branches.values()) + count
            mean, remainder = divmod(total, len(tasks_in_open_branches))
            if min(tasks_in_open_branches.values()) * len(tasks_in_open_branches) >= total:
                break  # No branch is below the mean.
            for index in sorted(tasks_in_open_branches, key=lambda _: self._draw()):
                target = mean + 1 if remainder else mean
                share = target - tasks_in_open_branches[index]
                if share <= 0:
                    continue
                nodes = self.fill(branches[index], share)
                placed[index] += nodes
                count -= len(nodes)
                if len(nodes) < share:
                    del tasks_in_open_branches[index]
                elif remainder:
                    remainder -= 1
        # Swarm takes the tasks in random order, so neighboring slots tend to be in other branches.
        return [node for turn in itertools.zip_longest(*placed) for node in turn if node]

    def _count_earlier_tasks(self, branch: Branch) -> int:
        before = self._tasks_before
        return sum(before.get(node.name, 0) for node in branch.nodes) if before else 0

    def _find_best_nodes(self, nodes: list[SwarmNode], count: int) -> list[SwarmNode]:
        """Return up to `count` nodes that can take a task, the best one first."""
        if not count:
            return []
        if self._unavailable:
            nodes = [node for node in nodes if node.name not in self._unavailable]
        heap = self._rank_with_ties(nodes)
        heapq.heapify(heap)
        best: list[SwarmNode] = []
        while heap and len(best) < count:
            node = heapq.heappop(heap)[-1]
            if self._fits(node):
                best.append(node)
        return best

    def _rank_with_ties(
        self, nodes: list[SwarmNode]
    ) -> list[tuple[int, int, int, float, SwarmNode]]:
        draw = self._draw
        if self._failures:
            return [(*self._rank(node), draw(), node) for node in nodes]
        # The same without a call for each node, because this loop takes most of the time.
        own = self._tasks_by_node.get
        total = self._ranker.task_counts.get
        return [(0, own(node.name, 0), total(node.name, 0), draw(), node) for node in nodes]

    def _fill_nodes(self, nodes: list[SwarmNode], count: int) -> list[SwarmNode]:
        """Place up to `count` tasks on sorted nodes."""
        placed: list[SwarmNode] = []
        full: set[int] = set()
        position = 0
        while len(placed) < count and len(full) < len(nodes):
            index = position % len(nodes)
            node = nodes[index]
            if index in full or not self._fits(node):
                full.add(index)
                position += 1
                continue
            self._ranker.add_tasks(node, self._service, self._tasks_by_node)
            placed.append(node)
            is_first_pass = position + 1 < len(nodes)
            if not is_first_pass or self._rank(nodes[position + 1]) < self._rank(node):
                position += 1
        self._unplaced -= len(placed)
        return placed

    def _rank(self, node: SwarmNode) -> tuple[int, int, int]:
        """Return the key by which nodes are compared. The lowest is the best."""
        failures = self._failures.get(node.name, 0)
        own = self._tasks_by_node.get(node.name, 0)
        return failures, own, self._ranker.task_counts.get(node.name, 0)

    def _fits(self, node: SwarmNode) -> bool:
        if self._always_fits:
            return True
        return not self._ranker.find_node_rejection_reason(node, self._service, self._tasks_by_node)
