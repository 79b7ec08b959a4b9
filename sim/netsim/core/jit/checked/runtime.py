"""The functions that checked code calls to test an operation. They are compiled without checks.

A pointer carries a *tag* in its unused upper bits, which identifies the table or array that it was
derived from. An access is tested against that `MemoryExtent`, so an index that lands in a
neighboring table is detected. Computing an invalid address without using it, as for row -1, is
allowed.

After the first violation, accesses to tables and arrays go to a scratch buffer and all loops end,
so the call returns to Python without damaging memory.
"""

from __future__ import annotations

from enum import IntEnum
from typing import Any

from netsim.core.jit.compiled import always_inline
from netsim.core.jit.records import (
    Row,
    Table,
    int32_view_at,
    int64_view_at,
    make_root_struct_accessor,
    make_row_accessor,
)

POINTER_TAG_SHIFT_BITS = 52  # Addresses have at most 48 bits.
ADDRESS_MASK = (1 << POINTER_TAG_SHIFT_BITS) - 1
#: Arrays have the tags from 1 up to this one. A table adds the offset of its header to it.
FIRST_TABLE_POINTER_TAG = 32
POINTER_TAG_COUNT = 1 << 11
#: Larger indices are clipped, so that they cannot change the tag. They are invalid either way.
MAX_INDEX = 1 << 36
MAX_TRACEBACK_FRAMES = 64


class Violation(IntEnum):
    """The kinds of error that runtime checks detect in compiled code, such as a bad index."""

    OUT_OF_BOUNDS = 1
    USE_AFTER_FREE = 2
    DOUBLE_FREE = 3
    ROW_ALREADY_IN_USE = 4
    DANGLING_POINTER = 5
    NEGATIVE_INDEX = 6
    INTEGER_OVERFLOW = 7
    DIVISION_BY_ZERO = 8
    INVALID_SHIFT = 9
    MATH_DOMAIN_ERROR = 10
    LOSS_OF_PRECISION = 11
    INVALID_SLICE = 12


class Frame(Row, line=False):
    """A stack frame of a compiled function, kept so that a failed check can print a traceback.

    Functions with runtime checks take their caller's frame as a hidden argument.
    """

    line: int
    function_name_address: int
    caller_address: int
    checker_address: int  # The address of the shared `RuntimeCheckState`.


class RuntimeCheckState(Frame):
    """The shared state of the runtime checks: the valid memory ranges and the first error found.

    It also serves as the outermost stack frame.
    """

    root_address: int  # The row that holds the table headers.
    extents_address: int
    array_count: int
    scratch_address: int
    traceback_address: int  # Pairs of a line and the address of a function name, innermost first.
    frame_count: int
    violation: int  # The first `Violation`, or 0.
    name_address: int  # The name of the table or array, or the text of the expression.
    index: int
    size: int  # The number of valid indices. Negative if the violation involves no index.


class MemoryExtent(Row, line=False):
    """The address range of one table or array, against which accesses are bounds-checked."""

    start_address: int
    size_bytes: int
    row_bytes: int
    name_address: int
    free_flags_address: int  # One int32 for each cell, or 0 if the rows are never freed.


frame_at = make_root_struct_accessor(Frame)
checker_at = make_root_struct_accessor(RuntimeCheckState)
table_at: Any = make_root_struct_accessor(Table)
extent_at = make_row_accessor(MemoryExtent, width=MemoryExtent.WIDTH)


@always_inline
def has_failed(frame: Frame) -> bool:
    """Return whether any runtime check has failed during the current call from Python."""
    return checker_at(frame.checker_address).violation != 0


def report(frame: Frame, kind: int, name: int, index: int, size: int) -> None:
    """Record a failed runtime check and its traceback, unless an earlier check has failed.

    `kind` is a `Violation`, and `name` the address of the array's name or the expression's text.
    `size` is the array's length, or negative if no index is involved.
    """
    if has_failed(frame):
        return
    checker = checker_at(frame.checker_address)
    checker.violation, checker.name_address, checker.index, checker.size = kind, name, index, size
    traceback = int64_view_at(checker.traceback_address)
    count = 0
    while frame.caller_address and count < MAX_TRACEBACK_FRAMES:
        traceback[2 * count] = frame.line
        traceback[2 * count + 1] = frame.function_name_address
        frame = frame_at(frame.caller_address)
        count = count + 1
    checker.frame_count = count


def _report_table_row_violation(
    frame: Frame, kind: int, extent: MemoryExtent, offset_bytes: int
) -> None:
    row = offset_bytes // extent.row_bytes
    rows = extent.size_bytes // extent.row_bytes
    report(frame, kind, extent.name_address, row, rows)


@always_inline
def _get_pointer_tag(pointer: int) -> int:
    return (pointer + (1 << POINTER_TAG_SHIFT_BITS - 1)) >> POINTER_TAG_SHIFT_BITS


@always_inline
def _clip(index: int) -> int:
    return max(-MAX_INDEX, min(index, MAX_INDEX))


def check_access(frame: Frame, pointer: int, allows_free_rows: int) -> int:
    """Check that a pointer is in bounds and not in a freed record, and return the address to use.

    The pointer's upper bits identify its table or array. If `allows_free_rows` is nonzero, access
    to a freed record is not an error. After any failed check, the result points to a scratch
    buffer, so that memory is not damaged.
    """
    checker = checker_at(frame.checker_address)
    tag = _get_pointer_tag(pointer)
    address = pointer - (tag << POINTER_TAG_SHIFT_BITS)
    if tag:
        extent = extent_at(checker.extents_address, tag)
        offset_bytes = address - extent.start_address
        flags = extent.free_flags_address
        if not 0 <= offset_bytes < extent.size_bytes:
            _report_table_row_violation(frame, Violation.OUT_OF_BOUNDS, extent, offset_bytes)
        elif flags and not allows_free_rows and int32_view_at(flags)[offset_bytes >> 3]:
            _report_table_row_violation(frame, Violation.USE_AFTER_FREE, extent, offset_bytes)
    return checker.scratch_address if checker.violation else address


def offset_pointer(frame: Frame, pointer: int, index: int, item_bytes: int, name: int) -> int:
    """Return `pointer` advanced by `index` elements, with its array's ID in the upper bits.

    That ID lets later accesses be bounds-checked. `name` is the address of the text to report if
    the pointer is in no known array.
    """
    checker = checker_at(frame.checker_address)
    if _get_pointer_tag(pointer) == 0:
        for tag in range(1, checker.array_count + 1):
            extent = extent_at(checker.extents_address, tag)
            if 0 <= pointer - extent.start_address < max(extent.size_bytes, 1):
                pointer += tag << POINTER_TAG_SHIFT_BITS
                break
        if _get_pointer_tag(pointer) == 0:
            report(frame, Violation.DANGLING_POINTER, name, 0, -1)
    return pointer + int(_clip(index)) * item_bytes


def get_tagged_row_pointer(frame: Frame, root: int, header_offset: int, row: int, name: int) -> int:
    """Return a pointer to record `row` of a table, with the table's ID in the upper bits.

    That ID lets later accesses be bounds-checked. The table's header is `header_offset` integers
    after the address `root`, and `name` is the address of its name.
    """
    root = root - (_get_pointer_tag(root) << POINTER_TAG_SHIFT_BITS)
    tag = FIRST_TABLE_POINTER_TAG + header_offset
    checker = checker_at(frame.checker_address)
    if checker.violation:
        return checker.scratch_address
    table: Table[Any, Any] = table_at(root + 8 * header_offset)
    extent = extent_at(checker.extents_address, tag)
    extent.start_address = root + 8 * table.first
    extent.row_bytes = 8 * table.width
    # A table that is only appended to has valid rows up to `free`, which can exceed `rows`.
    extent.size_bytes = max(table.rows, table.free) * extent.row_bytes
    extent.name_address = name
    return int(
        extent.start_address + int(_clip(row)) * extent.row_bytes + (tag << POINTER_TAG_SHIFT_BITS)
    )


def mark_row_free_or_in_use(frame: Frame, header: int, row: int, is_free: int) -> None:
    """Mark a table's record as allocated or freed, and report an error if it already was.

    `header` is the address of the table's header.
    """
    checker = checker_at(frame.checker_address)
    header_offset = (check_access(frame, header, 0) - checker.root_address) >> 3
    if checker.violation:
        return
    extent = extent_at(checker.extents_address, FIRST_TABLE_POINTER_TAG + header_offset)
    check_access(
        frame,
        get_tagged_row_pointer(
            frame, checker.root_address, header_offset, row, extent.name_address
        ),
        1,
    )
    if checker.violation or not extent.free_flags_address:
        return
    flags = int32_view_at(extent.free_flags_address)
    width = extent.row_bytes >> 3
    if flags[row * width] == is_free:
        kind = Violation.DOUBLE_FREE if is_free else Violation.ROW_ALREADY_IN_USE
        _report_table_row_violation(frame, kind, extent, row * extent.row_bytes)
    for cell in range(row * width, (row + 1) * width):
        flags[cell] = is_free


def check_index(frame: Frame, index: int, size: int, name: int) -> int:
    """Bounds-check an array index, and return it with negative values counted from the end.

    `name` is the address of the array's name, for the error. After any failure, this returns 0.
    """
    if not -size <= index < size:
        report(frame, Violation.OUT_OF_BOUNDS, name, index, size)
    if has_failed(frame):
        return 0
    return index + size if index < 0 else index
