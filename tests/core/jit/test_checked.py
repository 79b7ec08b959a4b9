"""The checked build reports each kind of planted mistake, with its line, table and index."""

from __future__ import annotations

import linecache
import pickle
from typing import Any

import numpy as np
import pytest

from netsim.core.jit.checked.build import (
    BoundsCheckedMemory,
    BoundsCheckingRunner,
    CheckError,
    checking_entry_points,
)
from netsim.core.jit.checked.runtime import Violation
from netsim.core.jit.compiled import (
    LazilyCompiledFunction,
    accesses_free_rows,
    call_at,
    entry_point,
)
from netsim.core.jit.records import (
    Int8,
    Int32,
    Row,
    Table,
    init_row,
    int64_view_at,
    make_root_struct_accessor,
    make_row_accessor,
    mark_cells_allocated,
    mark_cells_freed,
    mark_row_allocated,
    mark_row_freed,
    view_as_int64_array,
)


class Item(Row, line=False):
    key: int
    value: int


class Root(Row):
    items: Table[int, Item]
    others: Table[int, Item]


root_at = make_root_struct_accessor(Root)


class Memory:
    """Two adjacent tables of four rows. The rows of `items` start out free."""

    def __init__(self) -> None:
        self.cells = np.zeros(Root.WIDTH + 16, np.int64)
        self.root = root_at(self.cells)
        self.build = BoundsCheckingRunner()
        for table, first in ((self.root.items, Root.WIDTH), (self.root.others, Root.WIDTH + 8)):
            table.first = first
            table.width = Item.WIDTH
            table.rows = 4

    def call(self, function: Any, *args: Any) -> Any:
        watched = BoundsCheckedMemory({"cells": self.cells}, self.root, ["items"])
        return self.build.call(watched, function, self.root, *args)

    def fail(self, function: Any, *args: Any) -> tuple[Violation, str, int | None]:
        """Return the violation of a call, which must be on a line that is marked as planted."""
        with pytest.raises(CheckError) as raised:
            self.call(function, *args)
        error = raised.value
        assert error.stack[0].file == __file__
        assert "# Planted" in linecache.getline(__file__, error.stack[0].line)
        return error.violation, error.name, error.index


def write_row(root: Root, row_id: int) -> int:
    row = root.others[row_id]
    if row_id != -1:
        row.value = 7  # Planted
    return row_id


@pytest.mark.parametrize("row_id", [4, -2, 1 << 30])
def test_row_outside_its_table_is_reported_and_not_written(row_id: int) -> None:
    memory = Memory()
    before = memory.cells.copy()
    assert memory.fail(write_row, row_id) == (Violation.OUT_OF_BOUNDS, "others", row_id)
    assert (memory.cells == before).all()


def test_row_id_whose_address_would_wrap_around_is_reported() -> None:
    assert Memory().fail(write_row, 1 << 62)[:2] == (Violation.OUT_OF_BOUNDS, "others")


def test_valid_row_and_unused_address_of_invalid_row_are_allowed() -> None:
    memory = Memory()
    assert [memory.call(write_row, row_id) for row_id in (3, -1)] == [3, -1]
    assert memory.cells[-1] == 7


class Narrow(Row):
    flag: Int8
    count: Int32


narrow_at = make_row_accessor(Narrow, Root.WIDTH)


def write_narrow_fields(root: Root, flag: int, count: int) -> int:
    row = narrow_at(root, 0)
    init_row(row, flag=flag)  # Planted
    row.count += count  # Planted
    return row.flag + row.count


def test_narrow_fields_keep_their_sign_and_report_a_value_that_does_not_fit() -> None:
    assert Memory().call(write_narrow_fields, -128, -1 << 31) == -128 - (1 << 31)
    assert Memory().fail(write_narrow_fields, 128, 0)[0] == Violation.INTEGER_OVERFLOW
    assert Memory().fail(write_narrow_fields, 0, 1 << 31)[0] == Violation.INTEGER_OVERFLOW


def use_item(root: Root, allocations: int, frees: int) -> int:
    item = root.items[2]
    for _ in range(allocations):
        mark_row_allocated(root.items, 2)  # Planted
    for _ in range(frees):
        mark_row_freed(root.items, 2)  # Planted
    return item.value  # Planted


@pytest.mark.parametrize(
    ("allocations", "frees", "violation"),
    [
        (0, 0, Violation.USE_AFTER_FREE),
        (1, 1, Violation.USE_AFTER_FREE),
        (1, 2, Violation.DOUBLE_FREE),
        (2, 0, Violation.ROW_ALREADY_IN_USE),
    ],
)
def test_row_lifetime_is_checked(allocations: int, frees: int, violation: Violation) -> None:
    assert Memory().fail(use_item, allocations, frees) == (violation, "items", 2)


def test_row_stays_allocated_when_its_table_grows() -> None:
    memory = Memory()
    memory.call(use_item, 1, 0)
    memory.root.items.rows = 8
    assert memory.call(use_item, 0, 0) == 0


@accesses_free_rows
def scan_items(root: Root, count: int) -> int:
    total = 0
    for row_id in range(count):
        total += root.items[row_id].key  # Planted
    return total


def test_scan_may_read_free_rows_but_not_other_tables() -> None:
    assert Memory().call(scan_items, 4) == 0
    assert Memory().fail(scan_items, 1 << 60) == (Violation.OUT_OF_BOUNDS, "items", 4)


def read_element(root: Root, numbers: Any, index: int) -> int:
    return numbers[index]  # Planted


def read_cell(root: Root, index: int) -> int:
    return view_as_int64_array(root)[index]  # Planted


def read_address(root: Root, address: int) -> int:
    return int64_view_at(address)[0]  # Planted


def test_array_bounds_are_checked() -> None:
    memory = Memory()
    numbers = np.arange(3)
    assert [memory.call(read_element, numbers, index) for index in (2, -3)] == [2, 0]
    for index in (3, -4):
        failure = memory.fail(read_element, numbers, index)
        assert failure == (Violation.OUT_OF_BOUNDS, "numbers", index)
    end = len(memory.cells)
    assert memory.fail(read_cell, end) == (Violation.OUT_OF_BOUNDS, "cells", end)
    assert memory.fail(read_cell, -1)[0] == Violation.NEGATIVE_INDEX
    assert memory.fail(read_address, numbers.ctypes.data)[0] == Violation.DANGLING_POINTER


def calculate(root: Root, choice: int, a: int, b: int) -> int:
    if choice == 0:
        result = a * b  # Planted
    elif choice == 1:
        result = a // b  # Planted
    elif choice == 2:
        result = a << b  # Planted
    else:
        result = int(np.int64(a * b))
    return result


@pytest.mark.parametrize(
    ("args", "violation", "name"),
    [
        ((0, 1 << 32, 1 << 31), Violation.INTEGER_OVERFLOW, "a * b"),
        ((1, 7, 0), Violation.DIVISION_BY_ZERO, "a // b"),
        ((2, 1, 63), Violation.INTEGER_OVERFLOW, "a << b"),
        ((2, 0, 64), Violation.INVALID_SHIFT, "a << b"),
    ],
)
def test_arithmetic_is_checked(args: tuple[int, ...], violation: Violation, name: str) -> None:
    assert Memory().fail(calculate, *args) == (violation, name, None)


def test_largest_product_and_intended_overflow_are_allowed() -> None:
    assert Memory().call(calculate, 0, -(1 << 32), 1 << 31) == -(1 << 63)
    assert Memory().call(calculate, 3, 1 << 32, 1 << 32) == 0


@LazilyCompiledFunction
def write_row_lazily(memory: Any, row_id: int, _b: int, _c: int) -> int:
    return write_row(root_at(memory), row_id)


def call_by_address(root: Root, address: int) -> int:
    return call_at(address, root, 9, 0, 0)


def test_error_lists_the_callers_and_can_be_sent_between_processes() -> None:
    memory = Memory()
    with pytest.raises(CheckError) as raised:
        memory.call(call_by_address, memory.build.address(write_row_lazily))
    error = pickle.loads(pickle.dumps(raised.value))
    functions = [line.function for line in error.stack]
    assert functions == ["write_row", "write_row_lazily", "call_by_address"]
    assert "others[9]" in str(error)
    assert f"{__file__}:{error.stack[0].line}" in str(error)


def test_function_whose_address_is_in_an_array_gets_checks_too() -> None:
    with pytest.raises(CheckError, match=r"others\[9\]"):
        Memory().call(call_by_address, write_row_lazily.address)


def keep_id(root: Root) -> None:
    root.others[0].key = mark_row_allocated(root.items, 2)


def reuse_row(root: Root) -> None:
    mark_row_freed(root.items, 2)
    root.others[1].key = mark_row_allocated(root.items, 2)


def pass_on(row_id: int, choice: int) -> tuple[int, int]:
    return 0, row_id if choice else 1


def copy_id(root: Root, source: int, target: int) -> None:
    _, row_id = pass_on(root.others[source].key, 1)
    root.others[target].key = row_id


def use_id(root: Root, holder: int) -> int:
    return root.items[root.others[holder].key].value  # Planted


def free_by_id(root: Root, holder: int) -> None:
    mark_row_freed(root.items, root.others[holder].key)  # Planted


def test_id_of_a_row_that_is_in_use_again_is_reported_also_after_it_was_copied() -> None:
    memory = Memory()
    memory.call(keep_id)
    assert memory.call(use_id, 0) == 0
    memory.call(reuse_row)
    memory.call(copy_id, 0, 2)
    memory.call(copy_id, 1, 3)

    assert [memory.root.others[holder].key for holder in range(4)] == [2] * 4
    assert [memory.call(use_id, holder) for holder in (1, 3)] == [0, 0]
    for function, holder in ((use_id, 0), (use_id, 2), (free_by_id, 0)):
        assert memory.fail(function, holder) == (Violation.STALE_ID, "items", 2)


def test_stale_id_is_still_known_after_its_table_has_moved() -> None:
    memory = Memory()
    memory.root.others.rows = 2
    memory.call(keep_id)
    memory.call(reuse_row)
    first = memory.root.others.first
    memory.cells[first + 4 : first + 8] = memory.cells[first : first + 4]
    memory.root.others.first += 4

    assert memory.fail(use_id, 0) == (Violation.STALE_ID, "items", 2)


def use_row_across_its_reuse(root: Root) -> int:
    item = root.items[mark_row_allocated(root.items, 2)]
    reuse_row(root)
    return item.value  # Planted


def test_reference_from_before_the_reuse_is_reported() -> None:
    assert Memory().fail(use_row_across_its_reuse) == (Violation.STALE_ID, "items", 2)


@accesses_free_rows
def scan_through_kept_id(root: Root) -> int:
    return root.items[root.others[0].key].value  # Planted


def test_scan_may_not_follow_a_kept_id_to_a_free_row() -> None:
    memory = Memory()
    memory.call(keep_id)
    memory.call(free_by_id, 0)
    assert memory.fail(scan_through_kept_id) == (Violation.USE_AFTER_FREE, "items", 2)


item_at = make_row_accessor(Item)


def use_record(records: Any, frees: int, allocations: int) -> int:
    record_id = mark_cells_allocated(records, 4, Item.WIDTH)
    for _ in range(frees):
        mark_cells_freed(records, 4, Item.WIDTH)
    for _ in range(allocations):
        mark_cells_allocated(records, 4, Item.WIDTH)
    return item_at(records, record_id).value


@pytest.mark.parametrize(
    ("allocations", "violation"), [(0, Violation.USE_AFTER_FREE), (1, Violation.STALE_ID)]
)
def test_record_whose_id_is_its_offset_is_followed(allocations: int, violation: Violation) -> None:
    records = np.arange(8)
    memory = BoundsCheckedMemory({"records": records}, pooled_arrays=["records"])
    assert BoundsCheckingRunner().call(memory, use_record, records, 0, 0) == 5
    with pytest.raises(CheckError) as raised:
        BoundsCheckingRunner().call(memory, use_record, records, 1, allocations)
    assert (raised.value.violation, raised.value.name) == (violation, "records")


@entry_point
def read_unchecked(numbers: Any, index: int) -> int:
    return numbers[index]


def test_plain_call_of_an_entry_point_is_checked_only_on_request() -> None:
    numbers = np.arange(8)[:4]
    with checking_entry_points(), pytest.raises(CheckError, match=r"numbers\[5\]"):
        read_unchecked(numbers, 5)
    assert read_unchecked(numbers, 5) == 5
