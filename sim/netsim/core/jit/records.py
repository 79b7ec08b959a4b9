"""Rows in a memory: an array of 64-bit integers that is seen as tables of records with named fields.

A `Row` is declared like a data class. What gives rows by their number or place is a function of Python that gives a view of the
memory; in compiled code it is the address of the record, whose fields are read and written as machine code does. Rows stay where they
are until the memory is laid out anew, which happens between events only.
"""

# mypy: disable-error-code="no-untyped-call"
from __future__ import annotations

import ctypes
import sys
from collections.abc import Callable
from functools import cache
from operator import itemgetter
from typing import Any, ClassVar, Self, TypeVar, cast

import numpy as np

from netsim.core.jit import types as kinds
from netsim.core.jit.expressions import ExpressionEmitter, register_intrinsic
from netsim.core.jit.types import INT, CompileError, IrValue

#: Numbers in a cache line: tables begin with one, and so do the rows of those that events look at most.
CELLS_PER_CACHE_LINE = 8
MAX_CACHED_VIEWS = 1 << 17  # that are kept of each kind
_INT64_POINTER = kinds.get_pointer_type("i64")
#: The ID of no record, as in an empty list or a failed lookup.
NO_ROW = -1
#: Anything that starts at the beginning of a memory: its array, its root record or its address.
RowMemory = Any
#: A view of consecutive integers in a memory, indexed from 0 and without a known end.
IntView = Any

_RowT = TypeVar("_RowT", bound="Row")


class Row:
    """Fields are integers, or rows of their own; a class that derives from another one begins with its fields. ``line``: rows begin
    with a cache line. ``view_ints_after``: numbers without a name at the end of each.

    ``WIDTH``: numbers in a row; ``PLACES``: the place of each integer field; ``FIELDS``: the place of each field, and its row if it is one;
    ``DTYPE``, ``VIEW``: NumPy's type of it, and ctypes'.
    """

    WIDTH: ClassVar[int]
    PLACES: ClassVar[dict[str, int]]
    FIELDS: ClassVar[dict[str, tuple[int, type[Row] | None]]]
    DTYPE: ClassVar[Any]
    VIEW: ClassVar[type[ctypes.Structure]]
    #: Of a `Table`: its rows' type, or how many integers they are; `int`: each is one.
    EACH: ClassVar[Any] = None

    def __init_subclass__(cls, line: bool = True, behind: int = 0) -> None:
        above = cls.__mro__[-3::-1]  # without object and Row itself
        named = {
            name: _resolve_field_type(kind, text)
            for kind in above
            for name, text in kind.__annotations__.items()
        }
        names, inside = list(named), list(named.values())
        at, places, offsets = 0, {}, []
        for name, kind in zip(names, inside, strict=True):
            offsets.append(8 * at)
            if kind is None:
                places[name] = at
            else:
                places |= {f"{name}.{own}": at + place for own, place in kind.PLACES.items()}
            at += 1 if kind is None else kind.WIDTH
        at += behind
        cls.WIDTH = -(-at // CELLS_PER_CACHE_LINE) * CELLS_PER_CACHE_LINE if line else at
        cls.PLACES = places
        formats = [np.dtype("i8") if kind is None else kind.DTYPE for kind in inside]
        cls.DTYPE = np.dtype(
            {"names": names, "formats": formats, "offsets": offsets, "itemsize": 8 * cls.WIDTH}
        )
        cls.FIELDS = {
            name: (offset // 8, kind)
            for name, offset, kind in zip(names, offsets, inside, strict=True)
        }
        fields: list[tuple[str, Any]] = [
            (name, ctypes.c_int64 if kind is None else kind.VIEW)
            for name, kind in zip(names, inside, strict=True)
        ]
        rest = cls.WIDTH - at + behind
        fields.append(("_rest", ctypes.c_int64 * rest))
        cls.VIEW = type(cls.__name__, (ctypes.Structure,), {"_fields_": fields, "ROW": cls})
        for name, (place, table) in list_tables(cls).items():
            setattr(cls.VIEW, name, _TableDescriptor(name, place, table))

    @classmethod
    def one(cls, **fields: int) -> Self:
        """A row by itself, outside any memory; fields that are not given are 0. Compiled code gets it in a named tuple."""
        return cast(Self, cls.VIEW(**fields))

    @classmethod
    def array(cls, *shape: int) -> Any:
        """Rows of zeros by themselves, likewise: ``rows[k].field`` is a number, in Python ``rows["field"]`` all of them."""
        return np.zeros(shape, np.dtype((np.record, cls.DTYPE), metadata={"row": cls}))


def list_tables(kind: type[Row]) -> dict[str, tuple[int, Any]]:
    """A record's tables: the place that says where each begins, and what it is (`Table`)."""
    return {
        name: (place, one)
        for name, (place, one) in kind.FIELDS.items()
        if one is not None and one.EACH is not None
    }


def _resolve_field_type(owner: type, told: Any) -> type[Row] | None:
    """The row that a field is, by its annotation (its text, or what it stands for); None: an integer."""
    found = (
        eval(told, vars(sys.modules[owner.__module__]))
        if isinstance(told, str) and told != "int"
        else told
    )
    return None if found in ("int", int) else found


class QueueEnds(Row, line=False):
    """The first and the last of a queue in the data plane's memory; -1: it is empty."""

    head: int
    tail: int


class Table(Row, line=False):
    """Where a table begins, in numbers from the memory's beginning; how long its rows are, how many it has room for, which one is free first, and how
    many are. Where a memory's first record has a field ``skbs: Table[Skb]``, ``run.skbs[number]`` is a row of it."""

    first: int
    width: int
    rows: int
    free: int
    left: int

    def __class_getitem__(cls, each: Any) -> Any:
        return _make_table_class(each)


@cache
def _make_table_class(each: Any) -> Any:
    """A `Table` of rows of a type, of so many integers without names, or of integers (`int`)."""
    has_names = isinstance(each, type) and issubclass(each, Row)
    width = each.WIDTH if has_names else 1 if each is int else each
    kind: Any = kinds.get_record_type(each) if has_names else _INT64_POINTER
    made: Any = type(
        "Table", (Table,), {"EACH": each, "EACH_WIDTH": width, "EACH_KIND": kind}, line=False
    )
    at = each.VIEW.from_address if has_names else int64_view_at

    def row(table: Any, number: int) -> Any:
        found = table.known.get(number)
        if found is None:
            found = table.known[number] = at(table.memory + 8 * (table.first + width * int(number)))
        return found

    made.VIEW.__getitem__ = (lambda table, number: row(table, number)[0]) if each is int else row
    return made


class _TableDescriptor:
    """A table in views of the first record: each view makes it once, and it keeps views of its rows."""

    def __init__(self, name: str, place: int, kind: type[Row]) -> None:
        self.name, self.place, self.kind = name, place, kind

    def __get__(self, run: Any, owner: type) -> Any:
        address = ctypes.addressof(run)
        found: Any = self.kind.VIEW.from_address(address + 8 * self.place)
        found.memory, found.known = address, {}
        vars(run)[self.name] = found
        return found


def _emit_base_pointer(body: ExpressionEmitter, memory: IrValue) -> str:
    """Where a row, an array or a pointer's numbers begin; a whole number is an address."""
    if memory.kind == INT:
        return body.do(f"inttoptr i64 {memory.text} to ptr")
    if isinstance(memory.kind, kinds.ArrayType):
        return body.item(memory, 0)
    if memory.kind.llvm != "ptr":
        raise CompileError(f"{memory.kind.name} is no memory")
    return memory.text


def _make_view_cache(kind: type[ctypes.Structure]) -> Callable[[int], Any]:
    """Views of memory by its address, each made once."""
    seen: dict[int, Any] = {}

    def at(address: int) -> Any:
        found = seen.get(address)
        if found is None:
            if len(seen) == MAX_CACHED_VIEWS:
                seen.clear()
            found = seen[address] = kind.from_address(address)
        return found

    return at


def _make_number_view(kind: Any, code: str, item: str) -> Callable[[int], Any]:
    """What gives the numbers from an address on: their type in ctypes, in a view, and in LLVM."""
    seen: dict[int, memoryview] = {}

    def at(address: int) -> memoryview:
        found = seen.get(address)
        if found is None:
            if len(seen) == MAX_CACHED_VIEWS:
                seen.clear()
            endless: Any = (kind * (1 << 36)).from_address(address)
            found = seen[address] = memoryview(endless).cast("B").cast(code)  # type: ignore[call-overload]
        return found

    register_intrinsic(at)(
        lambda body, args: IrValue(kinds.get_pointer_type(item), _emit_base_pointer(body, args[0]))
    )
    return at


#: The numbers from an address on, whose end nobody knows: integers of 64 and of 32 bits, and floats.
int64_view_at, int32_view_at = (
    _make_number_view(ctypes.c_int64, "q", "i64"),
    _make_number_view(ctypes.c_int32, "i", "i32"),
)
float64_view_at = _make_number_view(ctypes.c_double, "d", "double")


def view_rows(memory: Any, table: Table, begin: int, end: int) -> Any:
    """Rows of a table as an array (rows, width) of the memory's own numbers, for Python to read or write them all at once."""
    width = table.width
    return memory[table.first + begin * width : table.first + end * width].reshape(-1, width)


def get_address(memory: Any) -> int:
    """Where a row, an array or a view of integers begins; an address is one already."""
    if isinstance(memory, ctypes.Structure):
        return ctypes.addressof(memory)
    if isinstance(memory, (int, np.integer)):
        return int(memory)
    return ctypes.addressof(
        ctypes.c_char.from_buffer(memory)
    )  # takes a sixth of what `ndarray.ctypes` does


def make_root_accessor(kind: type[_RowT]) -> Callable[[RowMemory], _RowT]:
    """What gives the record with which a memory begins: an array, a row, or what is at an address. In plain Python its tables forget the rows that
    they have given where the memory was laid out anew."""
    row_kind: Any = kind
    at, as_record = _make_view_cache(kind.VIEW), kinds.get_record_type(row_kind)
    begin = [place for place, _ in list_tables(kind).values()]
    begins = itemgetter(*begin) if begin else None

    def beginning(memory: Any) -> Any:
        address = get_address(memory)
        run = at(address)
        if begins is not None and vars(run).get("laid_out") != (
            now := begins(int64_view_at(address))
        ):
            vars(run).clear()
            run.laid_out = now
        return run

    register_intrinsic(beginning)(
        lambda body, args: IrValue(as_record, _emit_base_pointer(body, args[0]))
    )
    return beginning


def make_row_accessor(
    kind: type[_RowT], first: int = 0, width: int = 1
) -> Callable[[RowMemory, int], _RowT]:
    """What gives a row by its place in a memory: ``function(memory, place)``. Places are counted from ``first`` on in steps of ``width`` numbers."""
    row_kind: Any = kind
    at, as_record = _make_view_cache(kind.VIEW), kinds.get_record_type(row_kind)

    def write(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
        memory = _emit_base_pointer(body, args[0])
        place = body.do(f"mul i64 {body.whole(args[1]).text}, {width}")
        cells = body.do(
            f"getelementptr i64, ptr {memory}, i64 {body.do(f'add i64 {place}, {first}')}"
        )
        return IrValue(as_record, cells)

    def row(memory: Any, place: int) -> Any:
        return at(get_address(memory) + 8 * (first + width * int(place)))

    register_intrinsic(row)(write)
    return row


def view_ints(memory: Any) -> Any:
    """The integers from a record on."""
    return int64_view_at(get_address(memory))


def view_ints_at(memory: Any, place: int) -> Any:
    """The integers from a place in a memory on."""
    return int64_view_at(get_address(memory) + 8 * int(place))


def view_ints_after(row: Any) -> Any:
    """The integers that follow a row."""
    return int64_view_at(ctypes.addressof(row) + ctypes.sizeof(row))


def clear_row(row: Any) -> None:
    """All fields of a row are 0."""
    ctypes.memset(ctypes.addressof(row), 0, ctypes.sizeof(row))


@register_intrinsic(view_ints)
def _emit_view_ints(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    return IrValue(_INT64_POINTER, _emit_base_pointer(body, args[0]))


@register_intrinsic(view_ints_at)
def _emit_view_ints_at(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    place = body.whole(args[1]).text
    return IrValue(
        _INT64_POINTER,
        body.do(f"getelementptr i64, ptr {_emit_base_pointer(body, args[0])}, i64 {place}"),
    )


def _get_row_class(value: IrValue) -> type[Row]:
    if not isinstance(value.kind, kinds.RecordType):
        raise CompileError(f"{value.kind.name} is no row")
    found: type[Row] = value.kind.row
    return found


@register_intrinsic(view_ints_after)
def _emit_view_ints_after(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    width = _get_row_class(args[0]).WIDTH
    return IrValue(
        _INT64_POINTER, body.do(f"getelementptr inbounds i64, ptr {args[0].text}, i64 {width}")
    )


@register_intrinsic(clear_row)
def _emit_clear_row(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    body.declare("llvm.memset.p0.i64", "void", "ptr", "i8", "i64", "i1")
    size = 8 * _get_row_class(args[0]).WIDTH
    body.lines.append(
        f"call void @llvm.memset.p0.i64(ptr {args[0].text}, i8 0, i64 {size}, i1 false)"
    )
    return IrValue(kinds.VOID, "")
