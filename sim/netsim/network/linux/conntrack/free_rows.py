"""The pool of free records for flows, templates, pending changes and lazy destinations."""

from __future__ import annotations

from netsim.core.jit.compiled import call_python
from netsim.core.jit.records import NULL_ROW_INDEX, mark_cells_allocated, mark_cells_freed
from netsim.network.linux.conntrack.layout import (
    ConntrackState,
    TrackedFlow,
    get_record_with_due_time,
)


def allocate_record(tables: ConntrackState) -> int:
    """Take an unused conntrack record, and return its ID. If there is none, the pool grows."""
    if tables.first_free_record_id == NULL_ROW_INDEX:
        call_python(tables.grow_callback_address)
    row_id = mark_cells_allocated(tables, tables.first_free_record_id, TrackedFlow.WIDTH)
    tables.first_free_record_id = get_record_with_due_time(tables, row_id).next
    tables.free_record_count -= 1
    return row_id


def free_record(tables: ConntrackState, row_id: int) -> None:
    """Put a conntrack record that is no longer used on the free list, so that it can be reused."""
    get_record_with_due_time(tables, row_id).next = tables.first_free_record_id
    tables.first_free_record_id = row_id
    tables.free_record_count += 1
    mark_cells_freed(tables, row_id, TrackedFlow.WIDTH)
