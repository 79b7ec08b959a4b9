"""The layout of the service map: workloads on the left, and each service right of its callers."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from netsim.core.grouping import group_by_key
from netsim.results.schema.setup import Setup

#: A larger map is unreadable.
MAX_BOXES = 24


class ServiceMapBox(NamedTuple):
    """A workload or service on the map. The column and row are in grid cells."""

    name: str
    is_workload: bool
    column: int
    row: float


class ServiceMap(NamedTuple):
    """The layout of a diagram that shows which workloads and services call which services.

    Each workload or service is a box on a grid. `calls` holds the (caller, callee) pairs.
    """

    boxes: list[ServiceMapBox]
    calls: list[tuple[ServiceMapBox, ServiceMapBox]]
    column_count: int
    row_count: int


#: The identity of a box: its name and whether it is a workload, since the names can coincide.
_ServiceMapBoxKey = tuple[str, bool]


def lay_out_service_map(setup: Setup, priority: Sequence[str] = ()) -> ServiceMap:
    """Place the workloads and services of a scenario on a grid, centering each column.

    If they are more than `MAX_BOXES`, the map has only the first services in `priority`, each with
    a shortest chain of calls that leads to it.
    """
    callees = {(load.name, True): [load.service] for load in setup.loads}
    callees |= {(service.name, False): service.callees for service in setup.services}
    callees |= {(name, False): [] for name in setup.external}
    graph = {
        caller: [(name, False) for name in names if (name, False) in callees]
        for caller, names in callees.items()
    }
    if len(graph) > MAX_BOXES:
        graph = _select_chains(graph, priority)
    columns = _assign_columns(graph)
    row_count = max(map(len, columns.values()), default=0)
    boxes = {
        key: ServiceMapBox(*key, column, row + (row_count - len(keys)) / 2)
        for column, keys in columns.items()
        for row, key in enumerate(keys)
    }
    calls = [(boxes[caller], boxes[callee]) for caller in graph for callee in graph[caller]]
    return ServiceMap(list(boxes.values()), calls, len(columns), row_count)


def _select_chains(
    graph: dict[_ServiceMapBoxKey, list[_ServiceMapBoxKey]], priority: Sequence[str]
) -> dict[_ServiceMapBoxKey, list[_ServiceMapBoxKey]]:
    chains = {key: [key] for key in graph if key[1]}
    queue = list(chains)
    for caller in queue:  # Breadth first, from the workloads.
        for callee in graph[caller]:
            if callee not in chains:
                chains[callee] = [*chains[caller], callee]
                queue.append(callee)
    kept: set[_ServiceMapBoxKey] = set()
    for name in priority:
        chain = chains.get((name, False), [(name, False)])
        if kept and len(kept.union(chain)) > MAX_BOXES:
            break
        kept.update(chain)
    return {key: [each for each in graph[key] if each in kept] for key in graph if key in kept}


def _assign_columns(
    graph: dict[_ServiceMapBoxKey, list[_ServiceMapBoxKey]],
) -> dict[int, list[_ServiceMapBoxKey]]:
    """Assign each workload and service of a call graph to a column of the service diagram.

    The column number is the length of the longest chain of calls that leads to the service,
    ignoring cycles. Return the members of each column by column number.
    """
    depths: dict[_ServiceMapBoxKey, int] = {}

    def visit(key: _ServiceMapBoxKey, callers: tuple[_ServiceMapBoxKey, ...]) -> None:
        if key not in callers and depths.get(key, -1) < len(callers):
            depths[key] = len(callers)
            for callee in graph[key]:
                visit(callee, (*callers, key))

    for key in graph:
        visit(key, ())
    return group_by_key((depth, key) for key, depth in depths.items())
