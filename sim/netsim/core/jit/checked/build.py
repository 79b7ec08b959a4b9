"""Calls compiled functions with checks, and turns a violation into an exception."""

from __future__ import annotations

import ctypes
import sys
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from functools import cache
from typing import Any, NamedTuple

import numpy as np

from netsim.core.errors import NetsimError
from netsim.core.jit.checked import runtime
from netsim.core.jit.checked.emitter import CALLER_FRAME_TYPE, BoundsCheckingEmitter
from netsim.core.jit.checked.runtime import Violation
from netsim.core.jit.compiled import CompiledFunction, LazilyCompiledFunction, load_or_compile
from netsim.core.jit.records import get_address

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
    """

    arrays: Mapping[str, Any]
    root: Any = None
    pooled_tables: Collection[str] = ()


@cache
def _get_checked_function(function: Any) -> CompiledFunction:
    return CompiledFunction(getattr(function, "__wrapped__", function), BoundsCheckingEmitter)


@cache
def _load_checked_unit(unit: LazilyCompiledFunction) -> int:
    function = _get_checked_function(unit.code)
    arg_types = (*unit.job.arg_types, CALLER_FRAME_TYPE)
    return load_or_compile(unit.job._replace(function=function, arg_types=arg_types))


@cache
def _get_c_string(text: str) -> Any:
    return ctypes.create_string_buffer(text.encode())


class BoundsCheckingRunner:
    """Runs compiled functions with runtime checks for bad indices, use after free and overflow.

    One instance tracks which records are free in one set of tables.
    """

    def __init__(self) -> None:
        self._extents = runtime.MemoryExtent.array(runtime.POINTER_TAG_COUNT)
        self._scratch = np.zeros(SCRATCH_BUFFER_INTEGERS, np.int64)
        self._traceback = np.zeros((runtime.MAX_TRACEBACK_FRAMES, 2), np.int64)
        self._free_flags_by_table: dict[str, Any] = {}
        self._state = runtime.RuntimeCheckState.one(
            extents_address=self._extents.ctypes.data,
            scratch_address=self._scratch.ctypes.data,
            traceback_address=self._traceback.ctypes.data,
        )
        self._state.checker_address = get_address(self._state)

    def call(self, memory: BoundsCheckedMemory, function: Any, *args: Any) -> Any:
        """Call a compiled function with bounds and overflow checks, and return its result.

        `memory` lists the arrays and tables that the function may access, besides its arguments.

        Raises:
            CheckError: A check failed.
        """
        arguments = {
            f"argument {k + 1}": x for k, x in enumerate(args) if isinstance(x, np.ndarray)
        }
        for number in args:
            if isinstance(number, int) and not -1 << 63 <= number < 1 << 63:
                code = getattr(function, "__wrapped__", function).__code__
                line = SourceLine(code.co_filename, code.co_firstlineno, code.co_name)
                raise CheckError(Violation.INTEGER_OVERFLOW, str(number), None, None, [line])
        self._register_array_bounds({**memory.arrays, **arguments})
        self._track_free_table_rows(memory.root, memory.pooled_tables)
        self._state.violation = 0
        result = _get_checked_function(function)(*args, self._state)
        if self._state.violation:
            raise self._create_error()
        return result

    def address(self, unit: LazilyCompiledFunction) -> int:
        """Return the code address of a separately compiled function, built with runtime checks."""
        return _load_checked_unit(unit)

    def _register_array_bounds(self, arrays: Mapping[str, Any]) -> None:
        self._state.array_count = len(arrays)
        for tag, (name, array) in enumerate(arrays.items(), start=1):
            name_address = ctypes.addressof(_get_c_string(name))
            self._extents[tag] = array.ctypes.data, array.nbytes, array.itemsize, name_address, 0

    def _track_free_table_rows(self, root: Any, names: Collection[str]) -> None:
        """Start tracking which records of the named tables are free, to detect use after free.

        `root` is the struct that holds the table headers. Newly added records count as free.
        """
        self._state.root_address = get_address(root or 0)
        for name in names:
            table = getattr(root, name)
            flags = self._free_flags_by_table.get(name, ())
            if (missing_cells := table.rows * table.width - len(flags)) > 0:
                flags = np.concatenate([flags, np.ones(missing_cells)]).astype(np.int32)
                self._free_flags_by_table[name] = flags
                extent = self._extents[runtime.FIRST_TABLE_POINTER_TAG + root.ROW.FIELDS[name][0]]
                extent.free_flags_address = flags.ctypes.data
                extent.name_address = ctypes.addressof(_get_c_string(name))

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
