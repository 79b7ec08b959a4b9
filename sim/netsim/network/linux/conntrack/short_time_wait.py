"""Finds the closed connections whose entries leave a host's table before all others.

All flows in TIME_WAIT are in one list, sorted by the time at which they closed. They stay there for
the default timeout. Each shorter timeout that a host has set is a cursor in that list.
"""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.core.time_units import NEVER_PS
from netsim.network.linux.conntrack.layout import (
    STATE_TIME_WAIT,
    ConntrackState,
    TimeWaitCursor,
    flow_expiry_queue_at,
    time_wait_cursor_at,
    tracked_flow_at,
)


def compute_cursor_due_ps(tables: ConntrackState, cursor: TimeWaitCursor) -> int:
    """Return when the flow at a cursor reaches that cursor's timeout."""
    if cursor.flow_id == NULL_ROW_INDEX:
        return NEVER_PS
    default_ps = flow_expiry_queue_at(tables, STATE_TIME_WAIT).timeout_ps
    return tracked_flow_at(tables, cursor.flow_id).due_ps - default_ps + cursor.timeout_ps


def move_cursors(tables: ConntrackState, old_id: int, new_id: int) -> None:
    """Move the cursors at one flow to another. Either ID is -1 for the end of the list."""
    cursor_id = tables.first_time_wait_cursor_id
    while cursor_id:
        cursor = time_wait_cursor_at(tables, cursor_id)
        if cursor.flow_id == old_id:
            cursor.flow_id = new_id
        cursor_id = cursor.next_id
    schedule_cursors(tables)


def schedule_cursors(tables: ConntrackState) -> None:
    """Make sure that entries are next expired when a cursor is due, or earlier."""
    cursor_id = tables.first_time_wait_cursor_id
    while cursor_id:
        cursor = time_wait_cursor_at(tables, cursor_id)
        due_ps = compute_cursor_due_ps(tables, cursor)
        tables.next_timeout_or_scan_ps = min(tables.next_timeout_or_scan_ps, due_ps)
        cursor_id = cursor.next_id
