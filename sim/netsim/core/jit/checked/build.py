"""Calls compiled functions with checks, and turns a violation into an exception."""

from __future__ import annotations

import ctypes
import sys
from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cache, partial
from operator import itemgetter
from typing import Any, NamedTuple

import numpy as np

from netsim.core.arrays import Int64Array, allocate_sparse_zeros
from netsim.core.errors import NetsimError
from netsim.core.jit.checked import runtime
from netsim.core.jit.checked.emitter import BoundsCheckingEmitter
from netsim.core.jit.checked.runtime import Violation
from netsim.core.jit.checked.stamps import CALLER_FRAME
from netsim.core.jit.compiled import (
    CompiledFunction,
    LazilyCompiledFunction,
    call_interceptor,
    load_or_compile,
)
from netsim.core.jit.records import get_address, int64_view_at, list_table_fields
from netsim.core.jit.types import PointerType

SCRATCH_BUFFER_INTEGERS = 1 << 10  # More than the width of any row.


class SourceLine(NamedTuple):
    """The file, line number and function name of a line of Python that was compiled."""

    file: str
    line: int
    function: str


@dataclass(eq=False)
class CheckError(NetsimError):
    """Raised when a runtime check in compiled code fails, such as a bounds or overflow check.

    Attributes:
        violation: The kind of mistake.
        name: The table or array, or the text of the expression.
        index: The row or element, or None if the mistake involves no index.
        size: The number of rows or elements, or None likewise.
        stack: The line with the mistake, followed by the calls that led to it.
    """

    violation: Violation
    name: str
    index: int | None
    size: int | None
    stack: list[SourceLine]

    def __str__(self) -> str:
        subject = self.name if self.index is None else f"{self.name}[{self.index}]"
        size = "" if self.size is None else f" (size {self.size})"
        first, *callers = (f"{file}:{line} in {function}" for file, line, function in self.stack)
        problem = self.violation.name.lower().replace("_", " ")
        return "\n  called from ".join([f"{problem}: {subject}{size} at {first}", *callers])


class BoundsCheckedMemory(NamedTuple):
    """The arrays and tables against which a compiled call's memory accesses are bounds-checked.

    Arrays among the call's arguments are checked too.

    Attributes:
        arrays: The arrays that the code reaches through pointers instead of arguments, by name.
        root: The struct whose `Table` fields describe the tables, or None if there are no tables.
        pooled_tables: The names of the tables that are checked for use after free. Their rows count
            as free until `mark_row_allocated` is called.
        side_tables: For each table that shares the row IDs of a pooled one, the name of that one.
        pooled_arrays: The names of the arrays whose records get `mark_cells_allocated`.
    """

    arrays: Mapping[str, Any]
    root: Any = None
    pooled_tables: Collection[str] = ()
    side_tables: Mapping[str, str] = {}
    pooled_arrays: Collection[str] = ()


@cache
def _get_checked_function(function: Any) -> CompiledFunction:
    return CompiledFunction(getattr(function, "__wrapped__", function), BoundsCheckingEmitter)


@cache
def _load_checked_unit(unit: LazilyCompiledFunction) -> int:
    function = _get_checked_function(unit.code)
    arg_types = (*unit.job.arg_types, CALLER_FRAME.kind)
    return load_or_compile(unit.job._replace(function=function, arg_types=arg_types))


@cache
def _get_c_string(text: str) -> Any:
    return ctypes.create_string_buffer(text.encode())


@cache
def _get_table_places_reader(root_row: Any) -> Any:
    """Return a function that reads `first`, `width` and `rows` of each table of a root."""
    offsets = [offset for offset, _ in list_table_fields(root_row).values()]
    return itemgetter(*(offset + field for offset in offsets for field in range(3)))


def _allocate_shadow(size: int, old: Int64Array | None = None) -> Int64Array:
    """Return zeros that need memory only where they are written, with the contents of `old`."""
    shadow = allocate_sparse_zeros((size,), np.int64)
    if old is not None:
        used = np.flatnonzero(old[:size])
        shadow[used] = old[used]
    return shadow


class BoundsCheckingRunner:
    """Runs compiled functions with runtime checks for bad indices, stale IDs and overflow.

    One instance follows the rows of one set of tables.
    """

    def __init__(self) -> None:
        self._extents = runtime.MemoryExtent.array(runtime.POINTER_TAG_COUNT)
        self._scratch = np.zeros(SCRATCH_BUFFER_INTEGERS, np.int64)
        self._traceback = np.zeros((runtime.MAX_TRACEBACK_FRAMES, 2), np.int64)
        self._arrays: dict[str, Any] = {}  # As they were at the last call.
        self._births: dict[str, Int64Array] = {}  # By table or array. See `runtime.MemoryExtent`.
        self._stamps: dict[str, Int64Array] = {}  # By array.
        self._table_places: tuple[int, ...] = ()
        self._root_stamps: Int64Array | None = None  # Those of the array that holds the tables.
        self._units = np.zeros(0, np.int64)
        self._seen_unit_count = 0
        self._state = runtime.RuntimeCheckState.one(
            extents_address=self._extents.ctypes.data,
            scratch_address=self._scratch.ctypes.data,
            traceback_address=self._traceback.ctypes.data,
            allocation_count=1,
        )
        self._state.checker_address = get_address(self._state)

    def call(self, memory: BoundsCheckedMemory, function: Any, *args: Any) -> Any:
        """Call a compiled function with bounds and overflow checks, and return its result.

        `memory` lists the arrays and tables that the function may access, besides its arguments.

        Raises:
            CheckError: A check failed.
        """
        self._follow_arrays(memory)
        if memory.root is not None:
            self.follow_tables(memory)
        self._follow_units()
        tag = len(memory.arrays)
        for position, argument in enumerate(args, start=1):
            if isinstance(argument, np.ndarray):
                tag += 1
                self._set_extent(tag, f"argument {position}", argument)
            elif isinstance(argument, int) and not -1 << 63 <= argument < 1 << 63:
                code = getattr(function, "__wrapped__", function).__code__
                line = SourceLine(code.co_filename, code.co_firstlineno, code.co_name)
                raise CheckError(Violation.INTEGER_OVERFLOW, str(argument), None, None, [line])
        self._state.array_count = tag
        self._state.violation = 0
        result = _get_checked_function(function)(*args, self._state)
        if self._state.violation:
            raise self._create_error()
        return result

    def address(self, unit: LazilyCompiledFunction) -> int:
        """Return the code address of a separately compiled function, built with runtime checks."""
        return _load_checked_unit(unit)

    def _set_extent(
        self, tag: int, name: str, array: Any, births: int = 0, stamps: int = 0
    ) -> None:
        name_address = ctypes.addressof(_get_c_string(name))
        bounds = array.ctypes.data, array.nbytes, array.itemsize
        self._extents[tag] = *bounds, name_address, births, stamps

    def _follow_arrays(self, memory: BoundsCheckedMemory) -> None:
        """Take note of the arrays that are new, or have been replaced by larger ones."""
        if all(self._arrays.get(name) is array for name, array in memory.arrays.items()):
            return
        root_address = get_address(memory.root or 0)
        with_root = [name for name, x in memory.arrays.items() if x.ctypes.data == root_address]
        stamped = [*with_root, *memory.pooled_arrays]
        for name in stamped:
            size = len(memory.arrays[name])
            if self._arrays.get(name) is memory.arrays[name]:
                continue
            if name in with_root:  # `follow_tables` copies the stamps of each table.
                self._stamps[name] = _allocate_shadow(2 * size)
            else:
                self._stamps[name] = _allocate_shadow(2 * size, self._stamps.get(name))
                self._births[name] = _allocate_shadow(size, self._births.get(name))
        for tag, name in enumerate(dict.fromkeys([*stamped, *memory.arrays]), start=1):
            births = get_address(self._births.get(name, 0))
            stamps = get_address(self._stamps.get(name, 0))
            self._set_extent(tag, name, memory.arrays[name], births, stamps)
        self._state.stamped_array_count = len(stamped)
        self._state.root_address = root_address
        self._arrays = dict(memory.arrays)

    def follow_tables(self, memory: BoundsCheckedMemory) -> None:
        """Take note of the tables that have grown or moved. New rows of a pooled one are free."""
        root = memory.root
        places = _get_table_places_reader(root.ROW)(int64_view_at(self._state.root_address))
        stamps = next(iter(self._stamps.values()), None)
        if places == self._table_places and stamps is self._root_stamps:
            return
        self._move_stamps(places, stamps)
        for name in memory.pooled_tables:
            births = self._births.get(name, np.zeros(0, np.int64))
            if new_count := getattr(root, name).rows - len(births):
                self._births[name] = np.append(births, np.full(new_count, runtime.FREE))
        for name in (*memory.pooled_tables, *memory.side_tables):
            extent = self._extents[runtime.FIRST_TABLE_POINTER_TAG + root.ROW.FIELDS[name][0]]
            extent.births_address = get_address(self._births[memory.side_tables.get(name, name)])
            extent.name_address = ctypes.addressof(_get_c_string(name))

    def _move_stamps(self, places: tuple[int, ...], stamps: Any) -> None:
        old_stamps = self._root_stamps
        for index in range(0, len(self._table_places), 3):
            old_first, width, rows = self._table_places[index : index + 3]
            if old_stamps is not None and (places[index] != old_first or stamps is not old_stamps):
                old = old_stamps[2 * old_first :][: 2 * width * rows]
                used = np.flatnonzero(old)
                stamps[2 * places[index] + used] = old[used]
        self._table_places = places
        self._root_stamps = stamps

    def _follow_units(self) -> None:
        """Add checks to the functions whose addresses are in an array, such as schedulers."""
        loaded = LazilyCompiledFunction.instances_by_code_address
        if len(loaded) == self._seen_unit_count:
            return
        self._seen_unit_count = len(loaded)
        pairs = [
            (address, _load_checked_unit(unit))
            for address, unit in list(loaded.items())
            if isinstance(unit.job.arg_types[0], PointerType)
        ]
        self._units = np.array(pairs, np.int64)
        self._state.units_address = self._units.ctypes.data
        self._state.unit_count = len(pairs)

    def _create_error(self) -> CheckError:
        state = self._state
        stack = []
        for line, name_address in self._traceback[: state.frame_count].tolist():
            module, function = ctypes.string_at(name_address).decode().split()
            file = getattr(sys.modules.get(module), "__file__", module)
            stack.append(SourceLine(file, line, function))
        index, size = (None, None) if state.size < 0 else (state.index, state.size)
        name = ctypes.string_at(state.name_address).decode()
        return CheckError(Violation(state.violation), name, index, size, stack)


@contextmanager
def checking_entry_points() -> Iterator[None]:
    """Run every entry point that this thread calls with checks, against its arguments alone."""
    token = call_interceptor.set(partial(BoundsCheckingRunner().call, BoundsCheckedMemory({})))
    try:
        yield
    finally:
        call_interceptor.reset(token)
