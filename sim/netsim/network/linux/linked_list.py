"""Doubly linked lists of records, as in include/linux/list.h."""

from __future__ import annotations

from netsim.core.jit.records import (
    NULL_ROW_INDEX,
    MemoryBlockReference,
    Row,
    WideLinkedQueue,
    make_row_accessor,
)


class ListNode(Row, line=False):
    """The base of every record that can be in a doubly linked list."""

    next: int
    prev: int


list_node_at = make_row_accessor(ListNode)


def insert_after(
    tables: MemoryBlockReference, queue: WideLinkedQueue, before_id: int, row_id: int
) -> None:
    """Insert the record `row_id` into a linked list, after the record `before_id`.

    If `before_id` is -1, the record becomes the head of the list.
    """
    row = list_node_at(tables, row_id)
    row.prev = before_id
    if before_id != NULL_ROW_INDEX:
        before = list_node_at(tables, before_id)
        row.next = before.next
        before.next = row_id
    else:
        row.next = queue.head
        queue.head = row_id
    if row.next != NULL_ROW_INDEX:
        list_node_at(tables, row.next).prev = row_id
    else:
        queue.tail = row_id


def remove_from_list(tables: MemoryBlockReference, queue: WideLinkedQueue, row_id: int) -> None:
    """Remove a record from its list. Its own links are left unchanged."""
    row = list_node_at(tables, row_id)
    if row.prev != NULL_ROW_INDEX:
        list_node_at(tables, row.prev).next = row.next
    else:
        queue.head = row.next
    if row.next != NULL_ROW_INDEX:
        list_node_at(tables, row.next).prev = row.prev
    else:
        queue.tail = row.prev
