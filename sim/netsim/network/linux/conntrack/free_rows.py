"""The pool of free records for flows, templates, pending changes and lazy destinations."""

from __future__ import annotations

from netsim.network.linux.conntrack.layout import timed_at


def take_row(tables):
    """Take a record from the pool and return its ID. The pool must not be empty."""
    row_id = tables.free
    tables.free = timed_at(tables, row_id).next
    tables.left -= 1
    return row_id


def give_back(tables, row_id):
    """Return a record that is no longer referenced to the pool."""
    timed_at(tables, row_id).next = tables.free
    tables.free = row_id
    tables.left += 1
