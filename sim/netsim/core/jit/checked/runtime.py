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
#: The most scalars among the arguments or the results of a call. See `stamps`.
MAX_PASSED_STAMPS = 32
#: The birth of a row that is on a free list. That of a row whose allocation was not seen is 0.
FREE = -1
#: Which rows an access may touch besides those that its ID stands for.
ALLOWS_NO_OTHER_ROWS, ALLOWS_SCAN_OF_FREE_ROWS, ALLOWS_ALL_ROWS = range(3)
_LOW_32_BITS = (1 << 32) - 1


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
    STALE_ID = 13


class PassedStamps(Row, line=False, behind=MAX_PASSED_STAMPS - 1):
    """The stamps of the arguments or the results of a call."""

    first: int


class Frame(Row, line=False):
    """A stack frame of a compiled function, kept so that a failed check can print a traceback.

    Functions with runtime checks take their caller's frame as a hidden argument.
    """

    line: int
    function_name_address: int
    caller_address: int
    checker_address: int  # The address of the shared `RuntimeCheckState`.
    argument_stamps: PassedStamps  # Of the call that it is making, like the next field.
    result_stamps: PassedStamps


class RuntimeCheckState(Frame):
    """The shared state of the runtime checks: the valid memory ranges and the first error found.

    It also serves as the outermost stack frame.
    """

    root_address: int  # The row that holds the table headers.
    extents_address: int
    array_count: int
    stamped_array_count: int  # The first arrays keep the stamps of their integers.
    allocation_count: int  # The clock of the stamps. It starts at 1, because 0 is no stamp.
    units_address: int  # Pairs of the addresses of a function without and with checks.
    unit_count: int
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
    # For each row, the `allocation_count` when it was allocated, or `FREE`. 0: none is freed.
    births_address: int
    # For each 4 bytes, the stamp and the low 32 bits of the integer that was last stored there.
    stamps_address: int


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


def check_access(frame: Frame, pointer: int, stamp: int, allowed: int) -> int:
    """Check that a pointer is in bounds and in the row that it meant. Return the address to use.

    The pointer's upper bits identify its table or array. `allowed` is an `ALLOWS_*` constant. After
    any failed check, the result points to a scratch buffer, so that memory is not damaged.
    """
    checker = checker_at(frame.checker_address)
    tag = _get_pointer_tag(pointer)
    address = pointer - (tag << POINTER_TAG_SHIFT_BITS)
    if tag:
        extent = extent_at(checker.extents_address, tag)
        offset_bytes = address - extent.start_address
        if not 0 <= offset_bytes < extent.size_bytes:
            _report_table_row_violation(frame, Violation.OUT_OF_BOUNDS, extent, offset_bytes)
        elif extent.births_address and allowed != ALLOWS_ALL_ROWS:
            birth = int64_view_at(extent.births_address)[offset_bytes // extent.row_bytes]
            if birth == FREE and (stamp or allowed == ALLOWS_NO_OTHER_ROWS):
                _report_table_row_violation(frame, Violation.USE_AFTER_FREE, extent, offset_bytes)
            elif 0 < stamp < birth:
                _report_table_row_violation(frame, Violation.STALE_ID, extent, offset_bytes)
    return checker.scratch_address if checker.violation else address


@always_inline
def _find_stamp_address(checker: RuntimeCheckState, pointer: int) -> int:
    """Return where the stamp of the integer at a pointer is kept, or 0 if it has none."""
    address = pointer - (_get_pointer_tag(pointer) << POINTER_TAG_SHIFT_BITS)
    for tag in range(1, checker.stamped_array_count + 1):
        extent = extent_at(checker.extents_address, tag)
        offset_bytes = address - extent.start_address
        if 0 <= offset_bytes < extent.size_bytes:
            return extent.stamps_address + 2 * offset_bytes
    return 0


def read_stamp(frame: Frame, pointer: int, value: int) -> int:
    """Return the stamp of a value that was loaded, or 0 if checked code has not stored it."""
    address = _find_stamp_address(checker_at(frame.checker_address), pointer)
    if address == 0:
        return 0
    entry = int64_view_at(address)[0]
    return 0 if (entry ^ value) & _LOW_32_BITS else (entry >> 32) & _LOW_32_BITS


def write_stamp(frame: Frame, pointer: int, value: int, stamp: int) -> None:
    """Keep the stamp of a value that was stored. A value without one is known from now on."""
    checker = checker_at(frame.checker_address)
    address = _find_stamp_address(checker, pointer)
    if address:
        int64_view_at(address)[0] = (stamp or checker.allocation_count) << 32 | value & _LOW_32_BITS


def find_checked_unit(frame: Frame, address: int) -> int:
    """Return the address of a function's version with checks, or else the same address."""
    checker = checker_at(frame.checker_address)
    units = int64_view_at(checker.units_address)
    for index in range(checker.unit_count):
        if units[2 * index] == address:
            return int(units[2 * index + 1])
    return address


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


def get_row_pointer_by_header(frame: Frame, header: int, row: int) -> int:
    """Like `get_tagged_row_pointer`, given the address of the table's header."""
    checker = checker_at(frame.checker_address)
    header_offset = (check_access(frame, header, 0, ALLOWS_ALL_ROWS) - checker.root_address) >> 3
    if checker.violation:
        return checker.scratch_address
    name = extent_at(checker.extents_address, FIRST_TABLE_POINTER_TAG + header_offset).name_address
    return get_tagged_row_pointer(frame, checker.root_address, header_offset, row, name)


def mark_rows(frame: Frame, pointer: int, count: int, stamp: int, is_free: int) -> int:
    """Mark `count` rows from a pointer on as allocated or freed, and return their new stamp.

    It is an error if they already were, or if they are freed through a stale ID.
    """
    checker = checker_at(frame.checker_address)
    address = check_access(frame, pointer, 0, ALLOWS_ALL_ROWS)
    extent = extent_at(checker.extents_address, _get_pointer_tag(pointer))
    if checker.violation or not extent.births_address:
        return 0
    offset_bytes = address - extent.start_address
    first = offset_bytes // extent.row_bytes
    births = int64_view_at(extent.births_address)
    if not is_free:
        checker.allocation_count += 1
        if births[first] > 0:
            _report_table_row_violation(frame, Violation.ROW_ALREADY_IN_USE, extent, offset_bytes)
    elif births[first] == FREE:
        _report_table_row_violation(frame, Violation.DOUBLE_FREE, extent, offset_bytes)
    elif 0 < stamp < births[first]:
        _report_table_row_violation(frame, Violation.STALE_ID, extent, offset_bytes)
    for row in range(first, first + count):
        births[row] = FREE if is_free else checker.allocation_count
    return checker.allocation_count


def check_index(frame: Frame, index: int, size: int, name: int) -> int:
    """Bounds-check an array index, and return it with negative values counted from the end.

    `name` is the address of the array's name, for the error. After any failure, this returns 0.
    """
    if not -size <= index < size:
        report(frame, Violation.OUT_OF_BOUNDS, name, index, size)
    if has_failed(frame):
        return 0
    return index + size if index < 0 else index
