"""Doubly linked lists of rows (include/linux/list.h): a `Queue` has the first and the last one, -1 for nobody."""

# mypy: disable-error-code="no-untyped-def,no-untyped-call,untyped-decorator"
from __future__ import annotations

from netsim.core.jit.records import Row, make_row_accessor


class Linked(Row, line=False):
    """What a row begins with that stands in such a list."""

    next: int
    prev: int


linked_at = make_row_accessor(Linked)


def put_behind(tables, queue, before_id, row_id):
    """A row stands behind another one from now on, in front of all if that is -1."""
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
    """A row leaves its list; its own links stay as they were."""
    row = linked_at(tables, row_id)
    if row.prev >= 0:
        linked_at(tables, row.prev).next = row.next
    else:
        queue.head = row.next
    if row.next >= 0:
        linked_at(tables, row.next).prev = row.prev
    else:
        queue.tail = row.prev
