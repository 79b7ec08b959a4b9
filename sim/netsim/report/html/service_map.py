"""The layout of the service map: workloads on the left, and each service right of its callers."""

from __future__ import annotations

from typing import NamedTuple

from netsim.core.grouping import group_by_key
from netsim.results.schema.setup import Setup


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


def lay_out_service_map(setup: Setup) -> ServiceMap:
    """Place the workloads and services of a scenario on a grid, centering each column."""
    callees = {(load.name, True): [load.service] for load in setup.loads}
    callees |= {(service.name, False): service.callees for service in setup.services}
    graph = {
        caller: [(name, False) for name in names if (name, False) in callees]
        for caller, names in callees.items()
    }
    columns = _assign_columns(graph)
    row_count = max(map(len, columns.values()), default=0)
    boxes = {
        key: ServiceMapBox(*key, column, row + (row_count - len(keys)) / 2)
        for column, keys in columns.items()
        for row, key in enumerate(keys)
    }
    calls = [(boxes[caller], boxes[callee]) for caller in graph for callee in graph[caller]]
    return ServiceMap(list(boxes.values()), calls, len(columns), row_count)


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
