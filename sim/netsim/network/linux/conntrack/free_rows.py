"""The pool of free records for flows, templates, pending changes and lazy destinations."""

from __future__ import annotations

from netsim.network.linux.conntrack.layout import ConntrackState, timed_record_at


def allocate_record(tables: ConntrackState) -> int:
    """Take a record from the pool and return its ID. The pool must not be empty."""
    row_id = tables.first_free_record_id
    tables.first_free_record_id = timed_record_at(tables, row_id).next
    tables.free_record_count -= 1
    return row_id


def free_record(tables: ConntrackState, row_id: int) -> None:
    """Return a record that is no longer referenced to the pool."""
    timed_record_at(tables, row_id).next = tables.first_free_record_id
    tables.first_free_record_id = row_id
    tables.free_record_count += 1
