"""The layout of the service map: workloads on the left, and each service right of its callers.

It follows Sugiyama, Tagawa and Toda (1981). Boxes get columns, a call that skips a column gets a
lane in it, and each column is sorted by the mean position of its neighbors, so that few calls
cross. All calls to one service share their lanes.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from itertools import pairwise
from statistics import fmean
from typing import NamedTuple

from netsim.core.grouping import group_by_key
from netsim.results.schema.setup import Setup

#: The height of a lane, in rows.
LANE_ROWS = 0.2
#: More passes from left to right and back hardly remove further crossings.
SORTING_PASSES = 4


class ServiceMapBox(NamedTuple):
    """A workload or service on the map. `row` is its center, in rows from the top."""

    name: str
    is_workload: bool
    column: int
    row: float

    @property
    def key(self) -> str:
        """Its identity on the page, since a workload and a service can have the same name."""
        return f"load:{self.name}" if self.is_workload else self.name


class ServiceMapCall(NamedTuple):
    """An arrow, with its row in each column between its ends."""

    caller: ServiceMapBox
    callee: ServiceMapBox
    lanes: list[float]


class ServiceMap(NamedTuple):
    """The diagram of the calls. `unconnected` has the services that take part in none."""

    boxes: list[ServiceMapBox]
    calls: list[ServiceMapCall]
    column_count: int
    row_count: float
    unconnected: list[str]


class _Item(NamedTuple):
    """A box or, with `lane_column`, a lane of the calls to it."""

    name: str
    is_workload: bool = False
    lane_column: int | None = None


_Graph = Mapping[_Item, Sequence[_Item]]


def lay_out_service_map(setup: Setup) -> ServiceMap:
    """Place all workloads, and all services that call or are called, on a grid."""
    graph = _build_graph(setup)
    called = {callee for callees in graph.values() for callee in callees}
    unconnected = [x for x in graph if not (graph[x] or x in called or x.is_workload)]
    for item in unconnected:
        del graph[item]
    column_by_item = _assign_columns(graph)
    paths = []
    for caller, callees in graph.items():
        for callee in callees:
            between = range(column_by_item[caller] + 1, column_by_item[callee])
            lanes = {_Item(callee.name, lane_column=column): column for column in between}
            column_by_item |= lanes
            paths.append([caller, *lanes, callee])
    by_column = group_by_key((column, item) for item, column in column_by_item.items())
    columns = [by_column[column] for column in sorted(by_column)]
    row_count = max((sum(map(_get_height, column)) for column in columns), default=0)
    rows = _assign_rows(columns, paths, row_count)
    boxes = {
        item: ServiceMapBox(item.name, item.is_workload, column_by_item[item], rows[item])
        for item in graph
    }
    calls = [
        ServiceMapCall(boxes[caller], boxes[callee], [rows[lane] for lane in lanes])
        for caller, *lanes, callee in paths
    ]
    names = [item.name for item in unconnected]
    return ServiceMap([*boxes.values()], calls, max(by_column, default=-1) + 1, row_count, names)


def _build_graph(setup: Setup) -> dict[_Item, list[_Item]]:
    names = {_Item(load.name, is_workload=True): [load.service] for load in setup.loads}
    names |= {_Item(service.name): service.callees for service in setup.services}
    names |= {_Item(name): [] for name in setup.external}
    return {
        caller: [_Item(name) for name in dict.fromkeys(callees) if _Item(name) in names]
        for caller, callees in names.items()
    }


def _assign_columns(graph: _Graph) -> dict[_Item, int]:
    """Return the length of the longest chain of calls that leads to each box, ignoring cycles."""
    depths: dict[_Item, int] = {}

    def visit(item: _Item, callers: tuple[_Item, ...]) -> None:
        if item not in callers and depths.get(item, -1) < len(callers):
            depths[item] = len(callers)
            for callee in graph[item]:
                visit(callee, (*callers, item))

    for item in graph:
        visit(item, ())
    return depths


def _get_height(item: _Item) -> float:
    return 1.0 if item.lane_column is None else LANE_ROWS


def _stack(column: Sequence[_Item], row_count: float) -> dict[_Item, float]:
    """Return the row of each item of a column. Its spare height is shared among the gaps."""
    gap = (row_count - sum(map(_get_height, column))) / (len(column) + 1)
    rows = {}
    top = gap
    for item in column:
        rows[item] = top + _get_height(item) / 2
        top += _get_height(item) + gap
    return rows


def _assign_rows(
    columns: list[list[_Item]], paths: Sequence[Sequence[_Item]], row_count: float
) -> dict[_Item, float]:
    before = defaultdict[_Item, list[_Item]](list)
    after = defaultdict[_Item, list[_Item]](list)
    for left, right in dict.fromkeys(pair for path in paths for pair in pairwise(path)):
        after[left].append(right)
        before[right].append(left)
    rows = {item: row for column in columns for item, row in _stack(column, row_count).items()}
    for neighbors, order in [(after, columns[::-1]), (before, columns)] * SORTING_PASSES:
        for column in order:
            means = {x: fmean(rows[each] for each in neighbors[x] or [x]) for x in column}
            column.sort(key=means.__getitem__)
            rows |= _stack(column, row_count)
    return rows
