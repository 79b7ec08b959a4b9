"""What compiled code knows of a value: its kind, of which there is one object each, and where it stands in LLVM's text."""

from __future__ import annotations

import struct
from dataclasses import dataclass
from functools import cache
from typing import Any, NamedTuple


class CompileError(Exception):
    """What cannot be compiled."""


@dataclass(frozen=True, slots=True, eq=False)
class JitType:
    """``llvm``: LLVM's type of it."""

    name: str
    llvm: str


INT, UINT = JitType("int", "i64"), JitType("uint", "i64")
FLOAT, BOOL, VOID = JitType("float", "double"), JitType("bool", "i1"), JitType("nothing", "void")


@dataclass(frozen=True, slots=True, eq=False)
class PointerType(JitType):
    """To numbers whose end nobody knows; ``item``: LLVM's type of one."""

    item: str


@dataclass(frozen=True, slots=True, eq=False)
class RecordType(JitType):
    """A pointer to a row with named fields (`netsim.core.jit.records.Row`)."""

    row: Any


@dataclass(frozen=True, slots=True, eq=False)
class ArrayType(JitType):
    """Where numbers begin, and how many there are in each dimension."""

    item: str
    dimensions: int


@dataclass(frozen=True, slots=True, eq=False)
class RecordArrayType(ArrayType):
    """An array of rows with named fields (`netsim.core.jit.records.Row.array`)."""

    row: Any


@dataclass(frozen=True, slots=True, eq=False)
class NamedTupleType(JitType):
    """A named tuple of arrays, rows and other such tuples, as Python holds it."""

    fields: tuple[tuple[str, JitType], ...]


@dataclass(frozen=True, slots=True, eq=False)
class TupleType(JitType):
    """A tuple."""

    kinds: tuple[JitType, ...]


@cache
def get_pointer_type(item: str) -> PointerType:
    """The kind of a pointer to such numbers."""
    return PointerType(f"{item}*", "ptr", item)


@cache
def get_record_type(row: Any) -> RecordType:
    """The kind of a row."""
    return RecordType(row.__qualname__, "ptr", row)


@cache
def get_array_type(item: str, dimensions: int) -> ArrayType:
    """The kind of an array."""
    return ArrayType(f"{item}[{dimensions}]", f"{{ptr{', i64' * dimensions}}}", item, dimensions)


@cache
def get_record_array_type(row: Any, dimensions: int) -> RecordArrayType:
    """The kind of an array of rows."""
    item = f"[{row.WIDTH} x i64]"
    return RecordArrayType(
        f"{row.__qualname__}[{dimensions}]",
        get_array_type(item, dimensions).llvm,
        item,
        dimensions,
        row,
    )


@cache
def get_tuple_type(kinds: tuple[JitType, ...]) -> TupleType:
    """The kind of a tuple."""
    inside = ", ".join(kind.llvm for kind in kinds)
    return TupleType(f"({', '.join(kind.name for kind in kinds)})", f"{{{inside}}}", kinds)


class IrValue(NamedTuple):
    """``text``: a register or a constant as LLVM writes it. ``known``: what is known already while it is compiled, a number of Python's or
    the values of a tuple."""

    kind: JitType
    text: str
    known: Any = None


def make_constant(number: Any) -> IrValue:
    """A number or a tuple of them that is known beforehand."""
    if isinstance(number, tuple):
        inside = tuple(make_constant(one) for one in number)
        return IrValue(get_tuple_type(tuple(one.kind for one in inside)), "", inside)
    if isinstance(number, bool):
        return IrValue(BOOL, "true" if number else "false", number)
    if isinstance(number, int) and -(1 << 63) <= number < 1 << 64:
        signed = int(number) - (1 << 64) if number >> 63 == 1 else int(number)
        return IrValue(INT, str(signed), int(number))
    if isinstance(number, float):
        return IrValue(
            FLOAT, f"0x{struct.unpack('>Q', struct.pack('>d', number))[0]:016X}", float(number)
        )
    raise CompileError(f"{number!r} is no number that a processor knows")


def unify_types(a: JitType, b: JitType) -> JitType:
    """The kind of what is one or the other."""
    if a == b:
        return a
    if isinstance(a, TupleType) and isinstance(b, TupleType) and len(a.kinds) == len(b.kinds):
        return get_tuple_type(
            tuple(unify_types(x, y) for x, y in zip(a.kinds, b.kinds, strict=True))
        )
    both = {a, b}
    if both <= {INT, BOOL}:
        return INT
    if both <= {INT, BOOL, FLOAT}:
        return FLOAT
    raise CompileError(f"a value is {a.name} here and {b.name} there")
