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
from typing import Any, ClassVar, Self, cast

import numpy as np

from netsim.core.jit import types as kinds
from netsim.core.jit.expressions import Expressions, written_for
from netsim.core.jit.types import INT, Mistake, Value

#: Numbers in a cache line: tables begin with one, and so do the rows of those that events look at most.
LINE = 8
MOST_VIEWS = 1 << 17  # that are kept of each kind
_NUMBERS = kinds.pointer("i64")


class Row:
    """Fields are integers, or rows of their own; a class that derives from another one begins with its fields. ``line``: rows begin
    with a cache line. ``behind``: numbers without a name at the end of each.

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
            name: _inside(kind, text)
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
        cls.WIDTH = -(-at // LINE) * LINE if line else at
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
        for name, (place, table) in tables_of(cls).items():
            setattr(cls.VIEW, name, _TableIn(name, place, table))

    @classmethod
    def one(cls, **fields: int) -> Self:
        """A row by itself, outside any memory; fields that are not given are 0. Compiled code gets it in a named tuple."""
        return cast(Self, cls.VIEW(**fields))

    @classmethod
    def array(cls, *shape: int) -> Any:
        """Rows of zeros by themselves, likewise: ``rows[k].field`` is a number, in Python ``rows["field"]`` all of them."""
        return np.zeros(shape, np.dtype((np.record, cls.DTYPE), metadata={"row": cls}))


def tables_of(kind: type[Row]) -> dict[str, tuple[int, Any]]:
    """A record's tables: the place that says where each begins, and what it is (`Table`)."""
    return {
        name: (place, one)
        for name, (place, one) in kind.FIELDS.items()
        if one is not None and one.EACH is not None
    }


def _inside(owner: type, told: Any) -> type[Row] | None:
    """The row that a field is, by its annotation (its text, or what it stands for); None: an integer."""
    found = (
        eval(told, vars(sys.modules[owner.__module__]))
        if isinstance(told, str) and told != "int"
        else told
    )
    return None if found in ("int", int) else found


class Queue(Row, line=False):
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
        return _table_of(each)


@cache
def _table_of(each: Any) -> Any:
    """A `Table` of rows of a type, of so many integers without names, or of integers (`int`)."""
    has_names = isinstance(each, type) and issubclass(each, Row)
    width = each.WIDTH if has_names else 1 if each is int else each
    kind: Any = kinds.record(each) if has_names else _NUMBERS
    made: Any = type(
        "Table", (Table,), {"EACH": each, "EACH_WIDTH": width, "EACH_KIND": kind}, line=False
    )
    at = each.VIEW.from_address if has_names else numbers_at

    def row(table: Any, number: int) -> Any:
        found = table.known.get(number)
        if found is None:
            found = table.known[number] = at(table.memory + 8 * (table.first + width * int(number)))
        return found

    made.VIEW.__getitem__ = (lambda table, number: row(table, number)[0]) if each is int else row
    return made


class _TableIn:
    """A table in views of the first record: each view makes it once, and it keeps views of its rows."""

    def __init__(self, name: str, place: int, kind: type[Row]) -> None:
        self.name, self.place, self.kind = name, place, kind

    def __get__(self, run: Any, owner: type) -> Any:
        address = ctypes.addressof(run)
        found: Any = self.kind.VIEW.from_address(address + 8 * self.place)
        found.memory, found.known = address, {}
        vars(run)[self.name] = found
        return found


def _begin(body: Expressions, memory: Value) -> str:
    """Where a row, an array or a pointer's numbers begin; a whole number is an address."""
    if memory.kind == INT:
        return body.do(f"inttoptr i64 {memory.text} to ptr")
    if isinstance(memory.kind, kinds.Array):
        return body.item(memory, 0)
    if memory.kind.llvm != "ptr":
        raise Mistake(f"{memory.kind.name} is no memory")
    return memory.text


def _view(kind: type[ctypes.Structure]) -> Callable[[int], Any]:
    """Views of memory by its address, each made once."""
    seen: dict[int, Any] = {}

    def at(address: int) -> Any:
        found = seen.get(address)
        if found is None:
            if len(seen) == MOST_VIEWS:
                seen.clear()
            found = seen[address] = kind.from_address(address)
        return found

    return at


def _numbers(kind: Any, code: str, item: str) -> Callable[[int], Any]:
    """What gives the numbers from an address on: their type in ctypes, in a view, and in LLVM."""
    seen: dict[int, memoryview] = {}

    def at(address: int) -> memoryview:
        found = seen.get(address)
        if found is None:
            if len(seen) == MOST_VIEWS:
                seen.clear()
            endless: Any = (kind * (1 << 36)).from_address(address)
            found = seen[address] = memoryview(endless).cast("B").cast(code)  # type: ignore[call-overload]
        return found

    written_for(at)(lambda body, args: Value(kinds.pointer(item), _begin(body, args[0])))
    return at


#: The numbers from an address on, whose end nobody knows: integers of 64 and of 32 bits, and floats.
numbers_at, counts_at = _numbers(ctypes.c_int64, "q", "i64"), _numbers(ctypes.c_int32, "i", "i32")
floats_at = _numbers(ctypes.c_double, "d", "double")


def rows_of(memory: Any, table: Table, begin: int, end: int) -> Any:
    """Rows of a table as an array (rows, width) of the memory's own numbers, for Python to read or write them all at once."""
    width = table.width
    return memory[table.first + begin * width : table.first + end * width].reshape(-1, width)


def address_of(memory: Any) -> int:
    """Where a row, an array or a view of integers begins; an address is one already."""
    if isinstance(memory, ctypes.Structure):
        return ctypes.addressof(memory)
    if isinstance(memory, (int, np.integer)):
        return int(memory)
    return ctypes.addressof(
        ctypes.c_char.from_buffer(memory)
    )  # takes a sixth of what `ndarray.ctypes` does


def first_of(kind: type[Row]) -> Any:
    """What gives the record with which a memory begins: an array, a row, or what is at an address. In plain Python its tables forget the rows that
    they have given where the memory was laid out anew."""
    row_kind: Any = kind
    at, as_record = _view(kind.VIEW), kinds.record(row_kind)
    begin = [place for place, _ in tables_of(kind).values()]
    begins = itemgetter(*begin) if begin else None

    def beginning(memory: Any) -> Any:
        address = address_of(memory)
        run = at(address)
        if begins is not None and vars(run).get("laid_out") != (now := begins(numbers_at(address))):
            vars(run).clear()
            run.laid_out = now
        return run

    written_for(beginning)(lambda body, args: Value(as_record, _begin(body, args[0])))
    return beginning


def row_at(kind: type[Row], first: int = 0, width: int = 1) -> Any:
    """What gives a row by its place in a memory: ``function(memory, place)``. Places are counted from ``first`` on in steps of ``width`` numbers."""
    row_kind: Any = kind
    at, as_record = _view(kind.VIEW), kinds.record(row_kind)

    def write(body: Expressions, args: list[Value]) -> Value:
        memory = _begin(body, args[0])
        place = body.do(f"mul i64 {body.whole(args[1]).text}, {width}")
        cells = body.do(
            f"getelementptr i64, ptr {memory}, i64 {body.do(f'add i64 {place}, {first}')}"
        )
        return Value(as_record, cells)

    def row(memory: Any, place: int) -> Any:
        return at(address_of(memory) + 8 * (first + width * int(place)))

    written_for(row)(write)
    return row


def memory_of(memory: Any) -> Any:
    """The integers from a record on."""
    return numbers_at(address_of(memory))


def list_at(memory: Any, place: int) -> Any:
    """The integers from a place in a memory on."""
    return numbers_at(address_of(memory) + 8 * int(place))


def behind(row: Any) -> Any:
    """The integers that follow a row."""
    return numbers_at(ctypes.addressof(row) + ctypes.sizeof(row))


def clear(row: Any) -> None:
    """All fields of a row are 0."""
    ctypes.memset(ctypes.addressof(row), 0, ctypes.sizeof(row))


@written_for(memory_of)
def _memory_of(body: Expressions, args: list[Value]) -> Value:
    return Value(_NUMBERS, _begin(body, args[0]))


@written_for(list_at)
def _list_at(body: Expressions, args: list[Value]) -> Value:
    place = body.whole(args[1]).text
    return Value(_NUMBERS, body.do(f"getelementptr i64, ptr {_begin(body, args[0])}, i64 {place}"))


def _row(value: Value) -> type[Row]:
    if not isinstance(value.kind, kinds.Record):
        raise Mistake(f"{value.kind.name} is no row")
    found: type[Row] = value.kind.row
    return found


@written_for(behind)
def _behind(body: Expressions, args: list[Value]) -> Value:
    width = _row(args[0]).WIDTH
    return Value(_NUMBERS, body.do(f"getelementptr inbounds i64, ptr {args[0].text}, i64 {width}"))


@written_for(clear)
def _clear(body: Expressions, args: list[Value]) -> Value:
    body.declare("llvm.memset.p0.i64", "void", "ptr", "i8", "i64", "i1")
    size = 8 * _row(args[0]).WIDTH
    body.lines.append(
        f"call void @llvm.memset.p0.i64(ptr {args[0].text}, i8 0, i64 {size}, i1 false)"
    )
    return Value(kinds.NOTHING, "")
