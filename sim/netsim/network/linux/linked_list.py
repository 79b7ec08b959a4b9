"""Doubly linked lists of records, as in include/linux/list.h. A `Queue` is the list head."""

# mypy: disable-error-code="no-untyped-def,no-untyped-call,untyped-decorator"
from __future__ import annotations

from netsim.core.jit.records import Row, make_row_accessor


class Linked(Row, line=False):
    """The base of every record that can be in a doubly linked list."""

    next: int
    prev: int


linked_at = make_row_accessor(Linked)


def put_behind(tables, queue, before_id, row_id):
    """Insert a record after another one, or at the head if `before_id` is `NO_ROW`."""
    row = linked_at(tables, row_id)
    row.prev = before_id
    if before_id >= 0:
        before = linked_at(tables, before_id)
        row.next = before.next
        before.next = row_id
    else:
        row.next = queue.head
        queue.head = row_id
    if row.next >= 0:
        linked_at(tables, row.next).prev = row_id
    else:
        queue.tail = row_id


def take_out(tables, queue, row_id):
    """Remove a record from its list. Its own links are left unchanged."""
    row = linked_at(tables, row_id)
    if row.prev >= 0:
        linked_at(tables, row.prev).next = row.next
    else:
        queue.head = row.next
    if row.next >= 0:
        linked_at(tables, row.next).prev = row.prev
    else:
        queue.tail = row.prev
