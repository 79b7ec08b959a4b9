"""The types and values that the compiler works with.

Types are compared by identity, so obtain them from the cached `get_*_type` functions.
"""

from __future__ import annotations

import struct
from dataclasses import dataclass
from functools import cache
from typing import Any, NamedTuple

from netsim.core.errors import NetsimError


class CompileError(NetsimError):
    """A function uses Python that the compiler does not support. A note gives the file and line."""


@dataclass(frozen=True, slots=True, eq=False)
class JitType:
    """A type in the JIT compiler, with a `name` for error messages and its spelling in LLVM IR."""

    name: str
    llvm: str


INT = JitType("int", "i64")
UINT = JitType("uint", "i64")
FLOAT = JitType("float", "double")
BOOL = JitType("bool", "i1")
VOID = JitType("void", "void")


@dataclass(frozen=True, slots=True, eq=False)
class PointerType(JitType):
    """A pointer to an unknown number of elements, whose LLVM type is `item`."""

    item: str


@dataclass(frozen=True, slots=True, eq=False)
class RecordType(JitType):
    """The compiler's type for a pointer to a struct of 64-bit integers (a `Row` subclass)."""

    row: Any


@dataclass(frozen=True, slots=True, eq=False)
class ArrayType(JitType):
    """A contiguous NumPy array: a data pointer and the size of each dimension."""

    item: str
    dimensions: int


@dataclass(frozen=True, slots=True, eq=False)
class RecordArrayType(ArrayType):
    """The compiler's type for a NumPy array of structs, as created by `Row.array`."""

    row: Any


@dataclass(frozen=True, slots=True, eq=False)
class NamedTupleType(JitType):
    """A pointer to a Python named tuple whose fields are arrays, rows or other named tuples."""

    fields: tuple[tuple[str, JitType], ...]


@dataclass(frozen=True, slots=True, eq=False)
class TupleType(JitType):
    """A tuple of values, passed as an LLVM struct."""

    kinds: tuple[JitType, ...]


@cache
def get_pointer_type(item: str) -> PointerType:
    """Return the type of a pointer to elements of the LLVM type `item`."""
    return PointerType(f"{item}*", "ptr", item)


@cache
def get_record_type(row: Any) -> RecordType:
    """Return the type of a pointer to an instance of a `Row` class."""
    return RecordType(row.__qualname__, "ptr", row)


@cache
def get_array_type(item: str, dimensions: int) -> ArrayType:
    """Return the type of an array whose elements have the LLVM type `item`."""
    return ArrayType(f"{item}[{dimensions}]", f"{{ptr{', i64' * dimensions}}}", item, dimensions)


@cache
def get_record_array_type(row: Any, dimensions: int) -> RecordArrayType:
    """Return the type of an array of instances of a `Row` class."""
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
    """Return the type of a tuple with these element types."""
    elements = ", ".join(kind.llvm for kind in kinds)
    return TupleType(f"({', '.join(kind.name for kind in kinds)})", f"{{{elements}}}", kinds)


class IrValue(NamedTuple):
    """A typed value in generated LLVM IR: a register, a literal or a tuple of such values.

    Attributes:
        kind: The type of the value.
        text: The register or literal that holds it.
        known: The Python number if it is a compile-time constant, or the element values of a tuple
            that has not been packed into a struct. Otherwise None.
    """

    kind: JitType
    text: str
    known: Any = None


def make_constant(number: Any) -> IrValue:
    """Return the IR literal for a bool, an integer, a float or a tuple of them.

    An integer of 2**63 or more is unsigned.
    """
    if isinstance(number, tuple):
        elements = tuple(make_constant(element) for element in number)
        return IrValue(get_tuple_type(tuple(element.kind for element in elements)), "", elements)
    if isinstance(number, bool):
        return IrValue(BOOL, "true" if number else "false", number)
    if isinstance(number, int) and -(1 << 63) <= number < 1 << 64:
        if number >= 1 << 63:
            return IrValue(UINT, str(int(number) - (1 << 64)), int(number))
        return IrValue(INT, str(int(number)), int(number))
    if isinstance(number, float):
        return IrValue(
            FLOAT, f"0x{struct.unpack('>Q', struct.pack('>d', number))[0]:016X}", float(number)
        )
    raise CompileError(f"{number!r} is not a bool, a 64-bit integer or a float")


def unify_types(a: JitType, b: JitType) -> JitType:
    """Return the narrowest type that can hold values of both types, or raise `CompileError`."""
    if a == b:
        return a
    if isinstance(a, TupleType) and isinstance(b, TupleType) and len(a.kinds) == len(b.kinds):
        return get_tuple_type(
            tuple(unify_types(x, y) for x, y in zip(a.kinds, b.kinds, strict=True))
        )
    pair = {a, b}
    if pair <= {INT, BOOL}:
        return INT
    if pair <= {INT, BOOL, FLOAT}:
        return FLOAT
    raise CompileError(f"a value cannot be both {a.name} and {b.name}")
