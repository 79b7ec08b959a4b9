"""Says how the tables of the work in flight grow, and checks their free lists.

When a handler finds a table full, `tables.allocation` has Python add rows at once. Handlers hold
pointers to rows, so a table cannot move at that moment. It therefore has spare addresses behind it,
which need no memory, and gets new ones as soon as no handler is running.
"""

from __future__ import annotations

from typing import Any

import numpy as np

from netsim.core.arrays import BoolArray, Int64Array
from netsim.core.errors import InternalError
from netsim.core.jit.compiled import entry_point, hot
from netsim.core.jit.records import NULL_ROW_INDEX, Table, view_table_rows_as_numpy
from netsim.simulation.dataplane import tables

#: The tables whose rows are reused, and the offset in bytes of the 32 bits that link free rows.
FREE_LIST_LINK_OFFSET_BY_TABLE = {
    **dict.fromkeys(("skbs", "attempts", "requests", "transfers", "connections"), 0),
    **dict.fromkeys(("pool_slots", "subchannels", "threads", "workers", "limit_buckets"), 0),
    **dict.fromkeys(("tcp_streams", "congestion_states", "datagrams", "flow_queues"), 0),
    "queue_entries": tables.QueueEntry.SPANS["next_id"].offset_bytes,
    "events": tables.QueuedEvent.SPANS["next_id"].offset_bytes,
}
#: The tables that fill from their start, and the field of `RunState` that counts their used rows.
COUNTER_BY_BUFFER = {
    "operation_stack": "operation_stack_depth",
    "finished_requests": "finished_request_count",
    "failed_requests": "failed_request_count",
}
GROWING_TABLES = (*FREE_LIST_LINK_OFFSET_BY_TABLE, *COUNTER_BY_BUFFER)
#: Each table of rarely used fields, and the table whose row IDs it shares.
PARENT_TABLE_BY_SIDE_TABLE = {
    f"{owner}_breakdowns": f"{owner}s" for owner in ("skb", "attempt", "request")
} | {"request_failures": "requests", "idle_entries": "connections", "ties": "connections"}
#: For each table that grows, the one that decides its size. That may be itself.
LEADER_BY_TABLE = {
    **{name: name for name in GROWING_TABLES},
    **PARENT_TABLE_BY_SIDE_TABLE,
    "event_heap": "events",
}

INITIAL_ROWS = 256
#: Free rows use memory too, so a table with more rows than this grows by only a part of its size.
MAX_ROWS_TO_DOUBLE = 1 << 11
LARGE_TABLE_GROWTH_DIVISOR = 16
MIN_SPARE_ROWS = 512
#: One handler can act on every connection, attempt, thread or session, as when a task exits. These
#: tables keep so many spare rows for each.
SPARE_ROWS_PER_OPEN_ITEM = {"events": 4, "queue_entries": 4, "operation_stack": 4, "skbs": 1}
#: It can also end every request, which counts for its workload and for its URL route.
SPARE_ROWS_PER_REQUEST = {"finished_requests": 2, "failed_requests": 1}


def count_spare_rows(rows_by_table: dict[str, int], least_open_count: int) -> dict[str, int]:
    """Return how many rows each growing table must be able to add without moving."""
    open_counts = [rows_by_table[name] for name in ("connections", "attempts", "threads")]
    open_count = max(least_open_count, *open_counts)
    return {
        name: MIN_SPARE_ROWS
        + (0 if name in COUNTER_BY_BUFFER else rows)
        + SPARE_ROWS_PER_OPEN_ITEM.get(name, 0) * open_count
        + SPARE_ROWS_PER_REQUEST.get(name, 0) * rows_by_table["requests"]
        for name, rows in rows_by_table.items()
    }


def count_rows_to_add(rows: int) -> int:
    """Return by how much a full table of this size grows."""
    return min(rows, max(MAX_ROWS_TO_DOUBLE, rows // LARGE_TABLE_GROWTH_DIVISOR))


def is_full(run: tables.RunState, name: str) -> bool:
    """Return whether a growing table has no free row."""
    table = getattr(run, name)
    if name in COUNTER_BY_BUFFER:
        return bool(getattr(run, COUNTER_BY_BUFFER[name]) >= table.rows)
    return bool(table.left == 0)


def start_free_list(cells: Int64Array, table: Table[Any, Any], name: str, first: int) -> None:
    """Make the rows from `first` on the free list of a table that has no other free row."""
    rows = view_table_rows_as_numpy(cells, table, first, table.rows).view(np.int32)
    links = rows[:, FREE_LIST_LINK_OFFSET_BY_TABLE[name] // rows.itemsize]
    links[:] = np.arange(first + 1, table.rows + 1)
    links[-1] = NULL_ROW_INDEX
    table.free = first
    table.left = len(links)


def mark_used_rows(cells: Int64Array, table: Table[Any, Any], name: str) -> BoolArray:
    """Return for each row of a table whether it is in use.

    Raises:
        InternalError: The free list is damaged. A row that is freed twice makes it a cycle, and a
            write to a free row can break its link.
    """
    is_used = np.ones(table.rows, np.bool_)
    first_link = 2 * table.first + FREE_LIST_LINK_OFFSET_BY_TABLE[name] // 4
    links = cells.view(np.int32)[first_link:]
    if unmark_free_rows(is_used, links, 2 * table.width, table.free) != table.left:
        raise InternalError(f"a free row of {name} was used; --engine checked locates it")
    return is_used


@entry_point
@hot
def unmark_free_rows(marks: BoolArray, links: Any, stride: int, row_id: int) -> int:
    """Follow a free list from `row_id`, and return its length, or -1 if it does not end."""
    count = 0
    while row_id != NULL_ROW_INDEX:
        if not 0 <= row_id < len(marks) or not marks[row_id]:
            return -1
        marks[row_id] = False
        row_id = links[stride * row_id]
        count += 1
    return count
