"""Structs and tables in one array of 64-bit integers, shared by Python and compiled code.

Each integer of the array is a *cell*. A `Row` is a struct, declared like a dataclass. A field takes
a cell, unless it is declared as `Int8`, `Int32` or `Id32`. Python accesses a row through a ctypes
view and compiled code through a pointer, with the same syntax. Rows move only when the array is
reallocated, which happens between events.
"""

# mypy: disable-error-code="no-untyped-call"
from __future__ import annotations

import ctypes
import inspect
import sys
from collections.abc import Callable, Iterable
from functools import cache, lru_cache
from operator import itemgetter
from typing import (
    TYPE_CHECKING,
    Annotated,
    Any,
    ClassVar,
    Generic,
    NamedTuple,
    Self,
    TypeVar,
    cast,
    get_args,
)

import numpy as np

from netsim.core.jit import types as jit_types
from netsim.core.jit.expressions import ExpressionEmitter
from netsim.core.jit.intrinsics import register_intrinsic
from netsim.core.jit.types import INT, CompileError, IrValue

#: Tables start at a cache line boundary, and so does each row unless its class opts out.
INT64_WORDS_PER_CACHE_LINE = 8
#: Caches the views of one row class or element type by address, because creating one is slow.
_cache_views = lru_cache(maxsize=1 << 10)
_INT64_POINTER_TYPE = jit_types.get_pointer_type("i64")
_INT32_POINTER_TYPE = jit_types.get_pointer_type("i32")
#: The ID of no record, as in an empty list or a failed lookup. It is valid for every type of ID.
NULL_ROW_INDEX: Any = -1
#: Anything that starts at the beginning of a memory: its array, its root record or its address.
MemoryBlockReference = Any
#: A view of consecutive integers in a memory, indexed from 0 and without a known end.
IntView = Any

_RowT = TypeVar("_RowT", bound="Row")
IdT = TypeVar("IdT", bound=int)
_ItemT = TypeVar("_ItemT")

#: Types of narrow fields, each with its size in bytes. Their values are ordinary integers once they
#: are read. `Int8` is for a flag or an enumeration, `Id32[ServerId]` for the ID of a table's row,
#: and `Int32` for a number with a known bound, such as a count of rows or an offset.
Int8 = Annotated[int, 1]
Int32 = Annotated[int, 4]
Id32 = Annotated[IdT, 4]
MAX_INT32 = (1 << 31) - 1
_CELL_BYTES = 8
_CTYPE_BY_SIZE_BYTES: dict[int, Any] = {1: ctypes.c_int8, 4: ctypes.c_int32, 8: ctypes.c_int64}


class DistinctInt(int):
    """Base class of integer types that only mypy distinguishes, such as the IDs of two tables.

    Calling such a type is the same as calling `int`. Unlike with `NewType`, adding an offset keeps
    the type.
    """

    def __new__(cls, number: float) -> Self:
        """Return the number as a plain `int`."""
        return cast(Self, int(number))

    @classmethod
    def range(cls, *bounds: int) -> Iterable[Self]:
        """Return a `range` whose numbers have this type."""
        return cast("Iterable[Self]", range(*bounds))

    if TYPE_CHECKING:

        def __add__(self, offset: int) -> Self:
            """Return the sum."""


class Span(NamedTuple):
    """The bytes that a field occupies in its row."""

    offset_bytes: int
    size_bytes: int

    @property
    def end_bytes(self) -> int:
        """The offset of the first byte after the field."""
        return self.offset_bytes + self.size_bytes


class Row:
    """Base class of C-like structs of integers that Python and compiled code share.

    A subclass declares its fields as annotations, and they follow those of its base class. Each is
    aligned to its size, and a narrow field fills the first gap that it fits into.

    A subclass accepts two class arguments. `line=False` turns off the padding of the struct to
    whole CPU cache lines. `behind=N` reserves N unnamed cells after the last field, so that this
    field can be the first element of an array.

    Attributes:
        WIDTH: The size of the struct in cells.
        SPANS: The bytes of each integer field, as declared. Nested fields have dotted names.
        PLACES: The offset in cells of those integer fields that take a whole cell.
        FIELDS: The cell at which each direct field starts, and its class if it is a nested struct.
        DTYPE: The equivalent NumPy structured type.
        VIEW: The equivalent ctypes structure.
        ITEM_TYPE: For `Table[Id, X]`, the X. For other structs, None.
    """

    WIDTH: ClassVar[int]
    SPANS: ClassVar[dict[str, Span]]
    PLACES: ClassVar[dict[str, int]]
    FIELDS: ClassVar[dict[str, tuple[int, type[Row] | None]]]
    DTYPE: ClassVar[Any]
    VIEW: ClassVar[type[ctypes.Structure]]
    ITEM_TYPE: ClassVar[Any] = None

    def __init_subclass__(cls, *, line: bool = True, behind: int = 0) -> None:
        field_types = {
            name: _resolve_field_type(owner, name, annotation)
            for owner in reversed(cls.__mro__)
            if issubclass(owner, Row) and owner is not Row
            for name, annotation in owner.__annotations__.items()
        }
        spans = _place_fields({name: size for name, (_, size) in field_types.items()})
        cls.FIELDS = {
            name: (spans[name].offset_bytes // _CELL_BYTES, nested)
            for name, (nested, _) in field_types.items()
        }
        cls.SPANS = _flatten_spans(cls, spans)
        cls.PLACES = {
            path: span.offset_bytes // _CELL_BYTES
            for path, span in cls.SPANS.items()
            if span.size_bytes == _CELL_BYTES
        }
        used_bytes = max((span.end_bytes for span in spans.values()), default=0)
        cls.WIDTH = -(-used_bytes // _CELL_BYTES) + behind
        if line:
            cls.WIDTH += -cls.WIDTH % INT64_WORDS_PER_CACHE_LINE
        cls.DTYPE = _make_dtype(cls, spans)
        cls.VIEW = _make_view_class(cls, spans)
        for name, (offset, table) in list_table_fields(cls).items():
            setattr(cls.VIEW, name, _TableFieldDescriptor(name, offset, table))

    @classmethod
    def one(cls, **fields: int) -> Self:
        """Create a standalone instance of this struct, with the given fields set and all others 0.

        To pass the instance to compiled code, put it in a named tuple.
        """
        return cast(Self, cls.VIEW(**fields))

    @classmethod
    def array(cls, *shape: int) -> Any:
        """Create a zeroed NumPy array of these structs. `array["field"]` selects a whole column."""
        return np.zeros(shape, np.dtype((np.record, cls.DTYPE), metadata={"row": cls}))


def _place_fields(sizes_bytes: dict[str, int]) -> dict[str, Span]:
    """Put each field at the first aligned offset that is still free."""
    spans = {}
    is_used = bytearray(sum(max(size, _CELL_BYTES) for size in sizes_bytes.values()))
    for name, size in sizes_bytes.items():
        gap = bytes(size)
        offset = is_used.index(gap)
        while offset % min(size, _CELL_BYTES):
            offset = is_used.index(gap, offset + 1)
        is_used[offset : offset + size] = b"\1" * size
        spans[name] = Span(offset, size)
    return spans


def _flatten_spans(row_class: type[Row], spans: dict[str, Span]) -> dict[str, Span]:
    """Replace the span of each nested struct with those of its integers."""
    flat = {}
    for name, (_, nested) in row_class.FIELDS.items():
        if nested is None:
            flat[name] = spans[name]
            continue
        for path, (offset_bytes, size_bytes) in nested.SPANS.items():
            flat[f"{name}.{path}"] = Span(spans[name].offset_bytes + offset_bytes, size_bytes)
    return flat


def _make_dtype(row_class: type[Row], spans: dict[str, Span]) -> Any:
    formats = [
        nested.DTYPE if nested else f"i{spans[name].size_bytes}"
        for name, (_, nested) in row_class.FIELDS.items()
    ]
    return np.dtype(
        {
            "names": list(spans),
            "formats": formats,
            "offsets": [span.offset_bytes for span in spans.values()],
            "itemsize": _CELL_BYTES * row_class.WIDTH,
        }
    )


def _make_view_class(row_class: type[Row], spans: dict[str, Span]) -> type[ctypes.Structure]:
    """Create the ctypes structure. In the order of their offsets, C aligns the fields alike."""
    fields: list[tuple[str, Any]] = []
    end_bytes = 0
    for name, span in sorted(spans.items(), key=itemgetter(1)):
        nested = row_class.FIELDS[name][1]
        fields.append((name, nested.VIEW if nested else _CTYPE_BY_SIZE_BYTES[span.size_bytes]))
        end_bytes = span.end_bytes
    # Even if it is empty, this array aligns the struct to a cell, and rounds its size up to one.
    spare_cells = (_CELL_BYTES * row_class.WIDTH - end_bytes) // _CELL_BYTES
    fields.append(("_rest", ctypes.c_int64 * spare_cells))
    return type(row_class.__name__, (ctypes.Structure,), {"_fields_": fields, "ROW": row_class})


def count_cache_lines(row_class: type[Row], last_path: str) -> int:
    """Return how many cache lines hold a row's fields, from the first one up to `last_path`."""
    paths = list(row_class.SPANS)
    leading = paths[: paths.index(last_path) + 1]
    end_bytes = max(row_class.SPANS[path].end_bytes for path in leading)
    return -(-end_bytes // (_CELL_BYTES * INT64_WORDS_PER_CACHE_LINE))


def list_table_fields(row_class: type[Row]) -> dict[str, tuple[int, Any]]:
    """Return the fields of a struct class that are tables, by name, each with offset and class.

    Offsets count 64-bit integers.
    """
    return {
        name: (offset, field_class)
        for name, (offset, field_class) in row_class.FIELDS.items()
        if field_class is not None and field_class.ITEM_TYPE is not None
    }


def _resolve_field_type(owner: type, name: str, annotation: Any) -> tuple[type[Row] | None, int]:
    """Return the `Row` subclass that the annotation of a field refers to, and its size in bytes.

    The class is None for an integer field. `owner` is the class that declares the field.

    Raises:
        CompileError: The field is neither an integer nor a struct.
    """
    field_type = (
        eval(annotation, vars(sys.modules[owner.__module__]))
        if isinstance(annotation, str) and annotation != "int"
        else annotation
    )
    size_bytes = _CELL_BYTES
    if hasattr(field_type, "__metadata__"):
        field_type, size_bytes = get_args(field_type)
    if field_type in ("int", Any, IdT):
        return None, size_bytes
    if isinstance(field_type, type) and issubclass(field_type, int):
        return None, size_bytes
    if isinstance(field_type, type) and issubclass(field_type, Row):
        return field_type, _CELL_BYTES * field_type.WIDTH
    type_name = getattr(field_type, "__name__", field_type)
    raise CompileError(
        f"{_locate_field(owner, name)}: the field {owner.__name__}.{name} has the type "
        f"{type_name}, but a row holds only integers and other rows. Store a scaled integer, or "
        'see "Keep a float in a row" in docs/extending.md'
    )


def _locate_field(owner: type, name: str) -> str:
    """Return `FILE:LINE` of a field's declaration, or the module if its source is not available."""
    try:
        lines, first = inspect.getsourcelines(owner)
    except (OSError, TypeError):
        return owner.__module__
    declarations = (n for n, line in enumerate(lines) if line.lstrip().startswith(f"{name}:"))
    return f"{inspect.getsourcefile(owner)}:{first + next(declarations, 0)}"


class LinkedQueueHeadAndTail(Row, line=False):
    """The IDs of the first and last row of a linked list. `head` is -1 if the list is empty."""

    head: Id32[Any]
    tail: Id32[Any]


class WideLinkedQueue(Row, line=False):
    """Like `LinkedQueueHeadAndTail`, for records that are identified by their offset in memory."""

    head: Any
    tail: Any


class Table(Row, Generic[IdT, _ItemT], line=False):
    """The header that gives the position and size of a table of rows in a shared int64 array.

    Tables are declared as fields of the struct at the start of the array. If that struct, `run`,
    declares `skbs: Table[SkbId, Skb]`, then `run.skbs[skb_id]` is an `Skb`. With items of `int`,
    a table holds single integers, and with `Annotated[IntView, N]` rows of N unnamed integers.

    Attributes:
        first: The array index at which the first row starts.
        width: The number of 64-bit integers in a row.
        rows: The capacity in rows.
        free: The index of the first free row.
        left: The number of free rows.
    """

    first: int
    width: int
    rows: int
    free: IdT
    left: int

    if TYPE_CHECKING:

        def __getitem__(self, index: IdT) -> _ItemT:
            """Return the row with this index."""

    def __class_getitem__(cls, types: Any) -> Any:
        item_type = int if types[1] is Any else types[1]
        return _make_table_class(getattr(item_type, "__metadata__", (item_type,))[0])


@cache
def _make_table_class(item_type: Any) -> Any:
    """Create the class `Table[item_type]`, for a table whose elements have that type."""
    is_row = isinstance(item_type, type) and issubclass(item_type, Row)
    if is_row:
        width = item_type.WIDTH
    elif item_type is int:
        width = 1
    else:
        width = item_type
    kind: Any = jit_types.get_record_type(item_type) if is_row else _INT64_POINTER_TYPE
    table_class: Any = type(
        "Table",
        (Table,),
        {"ITEM_TYPE": item_type, "ITEM_WIDTH": width, "ITEM_JIT_TYPE": kind},
        line=False,
    )
    view_at = item_type.VIEW.from_address if is_row else int64_view_at

    def get_row(table: Any, number: int) -> Any:
        view = table.row_views.get(number)
        if view is None:
            view = table.row_views[number] = view_at(
                table.memory + 8 * (table.first + width * int(number))
            )
        return view

    table_class.VIEW.__getitem__ = (
        (lambda table, number: get_row(table, number)[0]) if item_type is int else get_row
    )
    return table_class


class _TableFieldDescriptor:
    """A descriptor through which Python code accesses a `Table` field of a struct.

    It creates a ctypes view of the table on first access and caches it on the struct.
    """

    def __init__(self, name: str, offset: int, kind: type[Row]) -> None:
        self.name, self.offset, self.kind = name, offset, kind

    def __get__(self, root: Any, owner: type) -> Any:
        address = ctypes.addressof(root)
        view: Any = self.kind.VIEW.from_address(address + 8 * self.offset)
        view.memory = address
        view.row_views = {}
        vars(root)[self.name] = view
        return view


def _emit_base_pointer(body: ExpressionEmitter, memory: IrValue) -> str:
    """Emit the IR that converts `memory` to a raw pointer, and return the pointer operand.

    `memory` can be a struct, an array, a pointer or an integer address.
    """
    if memory.kind == INT:
        return body.emit_pointer_offset(body.emit(f"inttoptr i64 {memory.text} to ptr"), "i8", "0")
    if isinstance(memory.kind, jit_types.ArrayType):
        return body.emit_extract_struct_member(memory, 0)
    if memory.kind.llvm != "ptr":
        raise CompileError(f"{memory.kind.name} is not a row, an array or an address")
    return memory.text


def _make_number_view_factory(ctype: Any, format_code: str, llvm_type: str) -> Callable[[int], Any]:
    """Return a function that views the memory at an address as an array of numbers.

    The view has no known end. `ctype`, `format_code` and `llvm_type` name the same element type for
    ctypes, `memoryview` and LLVM.
    """

    @_cache_views
    def get_view(address: int) -> memoryview:
        unbounded: Any = (ctype * (1 << 36)).from_address(address)
        return memoryview(unbounded).cast("B").cast(format_code)  # type: ignore[call-overload, no-any-return]

    register_intrinsic(get_view)(
        lambda body, args: IrValue(
            jit_types.get_pointer_type(llvm_type), _emit_base_pointer(body, args[0])
        )
    )
    return get_view


#: Each of these takes an address and returns an unbounded view of the numbers that start there.
int64_view_at = _make_number_view_factory(ctypes.c_int64, "q", "i64")
int32_view_at = _make_number_view_factory(ctypes.c_int32, "i", "i32")
float64_view_at = _make_number_view_factory(ctypes.c_double, "d", "double")


def view_table_rows_as_numpy(memory: Any, table: Table[Any, Any], begin: int, end: int) -> Any:
    """Return rows `begin` to `end` of a table as a writable NumPy view of shape (rows, width)."""
    width = table.width
    return memory[table.first + begin * width : table.first + end * width].reshape(-1, width)


def get_address(memory: Any) -> int:
    """Return the memory address of a struct, array or view. An integer is returned as it is."""
    if isinstance(memory, ctypes.Structure):
        return ctypes.addressof(memory)
    if isinstance(memory, (int, np.integer)):
        return int(memory)
    return ctypes.addressof(ctypes.c_char.from_buffer(memory))  # 6x faster than `ndarray.ctypes`.


def make_root_struct_accessor(row_class: type[_RowT]) -> Callable[[MemoryBlockReference], _RowT]:
    """Return a function that interprets the start of a memory block as a `row_class` struct.

    The function takes an array, a struct or an address, and also works in compiled code. In Python,
    it discards its cached views of the struct's tables if those tables have moved.
    """
    view_at = _cache_views(row_class.VIEW.from_address)
    record_type = jit_types.get_record_type(row_class)  # type: ignore[arg-type]
    header_offsets = [offset for offset, _ in list_table_fields(row_class).values()]
    get_table_offsets = itemgetter(*header_offsets) if header_offsets else None

    def get_root(memory: Any) -> Any:
        address = get_address(memory)
        root = view_at(address)
        if get_table_offsets is None:
            return root
        offsets = get_table_offsets(int64_view_at(address))
        if vars(root).get("table_offsets") != offsets:
            vars(root).clear()
            root.table_offsets = offsets
        return root

    register_intrinsic(get_root)(
        lambda body, args: IrValue(record_type, _emit_base_pointer(body, args[0]))
    )
    return get_root


def make_row_accessor(
    row_class: type[_RowT], first: int = 0, width: int = 1
) -> Callable[[MemoryBlockReference, int], _RowT]:
    """Return a function `(memory, index)` that accesses a `row_class` struct in an int64 array.

    The struct starts at array element `first + width * index`. The function also works in compiled
    code.
    """
    view_at = _cache_views(row_class.VIEW.from_address)
    record_type = jit_types.get_record_type(row_class)  # type: ignore[arg-type]

    def emit_row_pointer(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
        memory = _emit_base_pointer(body, args[0])
        index = body.emit(f"mul i64 {body.to_int(args[1]).text}, {width}")
        cells = body.emit_pointer_offset(memory, "i64", body.emit(f"add i64 {index}, {first}"))
        return IrValue(record_type, body.copy_stamp(args[1].text, cells))

    def get_row(memory: Any, index: int) -> Any:
        return view_at(get_address(memory) + 8 * (first + width * int(index)))

    register_intrinsic(get_row)(emit_row_pointer)
    return get_row


def view_as_int64_array(memory: Any) -> Any:
    """Return the memory of a struct or an array as a sequence of int64, without bounds checks."""
    return int64_view_at(get_address(memory))


def view_as_int32_array(memory: Any) -> Any:
    """Return the memory of a struct or an array as a sequence of int32, without bounds checks."""
    return int32_view_at(get_address(memory))


def view_ints_at(memory: Any, offset: int) -> Any:
    """Return a view of the int64 values from index `offset` on in a struct's or array's memory.

    The view has no end and no bounds checks.
    """
    return int64_view_at(get_address(memory) + 8 * int(offset))


def view_memory_after_struct(row: Any) -> Any:
    """Return a view of the 32-bit integers that are stored directly after a struct in memory.

    The view has no end and no bounds checks.
    """
    return int32_view_at(ctypes.addressof(row) + ctypes.sizeof(row))


def init_row(row: Any, **fields: int) -> None:
    """Set the given fields of the struct `row`, and set all other fields to 0.

    A value for a `LinkedQueueHeadAndTail` field becomes the head of that queue.
    """
    ctypes.memset(ctypes.addressof(row), 0, ctypes.sizeof(row))
    spans = row.ROW.SPANS
    for name, value in fields.items():
        set_field(row, name if name in spans else f"{name}.head", int(value))


def set_field(row: Any, path: str, value: int) -> None:
    """Set the field of a struct that has this key in `SPANS`. Compiled code cannot call this.

    Raises:
        OverflowError: The value does not fit. An assignment to the field would wrap it around.
    """
    part, name = row, path
    while "." in name:
        part_name, name = name.split(".", 1)
        part = getattr(part, part_name)
    setattr(part, name, value)
    if getattr(part, name) != value:
        raise OverflowError(f"{value} does not fit into {row.ROW.__name__}.{path}")


def mark_row_allocated(table: Table[IdT, Any], row_id: IdT) -> IdT:
    """Declare that a table's row is now in use, and return the ID through which to use it.

    It is the same number. With runtime checks, all earlier copies of it are stale from now on.
    """
    return row_id


def mark_row_freed(table: Table[IdT, Any], row_id: IdT) -> None:
    """Declare that a table's record is freed, so that runtime checks report any later use of it.

    This does nothing unless the code is compiled with runtime checks.
    """


def mark_cells_allocated(memory: MemoryBlockReference, offset: int, count: int) -> int:
    """Like `mark_row_allocated`, for a record of `count` cells whose ID is its offset."""
    return offset


def mark_cells_freed(memory: MemoryBlockReference, offset: int, count: int) -> None:
    """Like `mark_row_freed`, for a record of `count` cells whose ID is its offset."""


register_intrinsic(mark_row_allocated, mark_cells_allocated)(lambda _, args: args[1])
register_intrinsic(mark_row_freed, mark_cells_freed)(lambda *_: IrValue(jit_types.VOID, ""))


@register_intrinsic(view_as_int64_array)
def _emit_view_as_int64_array(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    return IrValue(_INT64_POINTER_TYPE, _emit_base_pointer(body, args[0]))


@register_intrinsic(view_as_int32_array)
def _emit_view_as_int32_array(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    return IrValue(_INT32_POINTER_TYPE, _emit_base_pointer(body, args[0]))


@register_intrinsic(view_ints_at)
def _emit_view_int64s_at_offset(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    offset = body.to_int(args[1]).text
    return IrValue(
        _INT64_POINTER_TYPE,
        body.emit_pointer_offset(_emit_base_pointer(body, args[0]), "i64", offset),
    )


def _get_row_class(value: IrValue) -> type[Row]:
    if not isinstance(value.kind, jit_types.RecordType):
        raise CompileError(f"{value.kind.name} is not a row")
    row_class: type[Row] = value.kind.row
    return row_class


@register_intrinsic(view_memory_after_struct)
def _emit_view_int32s_after_row(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    width = _get_row_class(args[0]).WIDTH
    return IrValue(
        _INT32_POINTER_TYPE,
        body.emit(f"getelementptr inbounds i64, ptr {args[0].text}, i64 {width}"),
    )


@register_intrinsic(init_row)
def _emit_init_row(body: ExpressionEmitter, args: list[IrValue], **fields: IrValue) -> IrValue:
    row_class = _get_row_class(args[0])
    if len(fields) < len(row_class.SPANS):
        body.declare("llvm.memset.p0.i64", "void", "ptr", "i8", "i64", "i1")
        size = 8 * row_class.WIDTH
        row = body.emit_pointer_for_load_or_store(args[0].text)
        body.lines.append(f"call void @llvm.memset.p0.i64(ptr {row}, i8 0, i64 {size}, i1 false)")
    for name, value in fields.items():
        pointer = body.emit_field_pointer(args[0], name)
        if isinstance(pointer.kind, jit_types.RecordType):
            pointer = body.emit_field_pointer(pointer, "head")
        body.store(pointer, value)
    return IrValue(jit_types.VOID, "")
