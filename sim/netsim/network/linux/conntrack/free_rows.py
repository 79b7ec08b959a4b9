"""Rows of the flows' table that are free: whatever comes one by one stands in such a row."""

from __future__ import annotations

from netsim.network.linux.conntrack.layout import timed_at


def take_row(tables):
    """A row that is free."""
    row_id = tables.free
    tables.free = timed_at(tables, row_id).next
    tables.left -= 1
    return row_id


def give_back(tables, row_id):
    """A row that nothing names any more."""
    timed_at(tables, row_id).next = tables.free
    tables.free = row_id
    tables.left += 1
