"""What compiled code knows of a value: its kind, of which there is one object each, and where it stands in LLVM's text."""

from __future__ import annotations

import struct
from dataclasses import dataclass
from functools import cache
from typing import Any, NamedTuple


class Mistake(Exception):
    """What cannot be compiled."""


@dataclass(frozen=True, slots=True, eq=False)
class Kind:
    """``llvm``: LLVM's type of it."""

    name: str
    llvm: str


INT, UINT = Kind("int", "i64"), Kind("uint", "i64")
FLOAT, TRUTH, NOTHING = Kind("float", "double"), Kind("bool", "i1"), Kind("nothing", "void")


@dataclass(frozen=True, slots=True, eq=False)
class Pointer(Kind):
    """To numbers whose end nobody knows; ``item``: LLVM's type of one."""

    item: str


@dataclass(frozen=True, slots=True, eq=False)
class Record(Kind):
    """A pointer to a row with named fields (`netsim.core.jit.records.Row`)."""

    row: Any


@dataclass(frozen=True, slots=True, eq=False)
class Array(Kind):
    """Where numbers begin, and how many there are in each dimension."""

    item: str
    dimensions: int


@dataclass(frozen=True, slots=True, eq=False)
class Records(Array):
    """An array of rows with named fields (`netsim.core.jit.records.Row.array`)."""

    row: Any


@dataclass(frozen=True, slots=True, eq=False)
class Fields(Kind):
    """A named tuple of arrays, rows and other such tuples, as Python holds it."""

    fields: tuple[tuple[str, Kind], ...]


@dataclass(frozen=True, slots=True, eq=False)
class Several(Kind):
    """A tuple."""

    kinds: tuple[Kind, ...]


@cache
def pointer(item: str) -> Pointer:
    """The kind of a pointer to such numbers."""
    return Pointer(f"{item}*", "ptr", item)


@cache
def record(row: Any) -> Record:
    """The kind of a row."""
    return Record(row.__qualname__, "ptr", row)


@cache
def array(item: str, dimensions: int) -> Array:
    """The kind of an array."""
    return Array(f"{item}[{dimensions}]", f"{{ptr{', i64' * dimensions}}}", item, dimensions)


@cache
def records(row: Any, dimensions: int) -> Records:
    """The kind of an array of rows."""
    item = f"[{row.WIDTH} x i64]"
    return Records(
        f"{row.__qualname__}[{dimensions}]", array(item, dimensions).llvm, item, dimensions, row
    )


@cache
def several(kinds: tuple[Kind, ...]) -> Several:
    """The kind of a tuple."""
    inside = ", ".join(kind.llvm for kind in kinds)
    return Several(f"({', '.join(kind.name for kind in kinds)})", f"{{{inside}}}", kinds)


class Value(NamedTuple):
    """``text``: a register or a constant as LLVM writes it. ``known``: what is known already while it is compiled, a number of Python's or
    the values of a tuple."""

    kind: Kind
    text: str
    known: Any = None


def constant(number: Any) -> Value:
    """A number or a tuple of them that is known beforehand."""
    if isinstance(number, tuple):
        inside = tuple(constant(one) for one in number)
        return Value(several(tuple(one.kind for one in inside)), "", inside)
    if isinstance(number, bool):
        return Value(TRUTH, "true" if number else "false", number)
    if isinstance(number, int) and -(1 << 63) <= number < 1 << 64:
        signed = int(number) - (1 << 64) if number >> 63 == 1 else int(number)
        return Value(INT, str(signed), int(number))
    if isinstance(number, float):
        return Value(
            FLOAT, f"0x{struct.unpack('>Q', struct.pack('>d', number))[0]:016X}", float(number)
        )
    raise Mistake(f"{number!r} is no number that a processor knows")


def common(a: Kind, b: Kind) -> Kind:
    """The kind of what is one or the other."""
    if a == b:
        return a
    if isinstance(a, Several) and isinstance(b, Several) and len(a.kinds) == len(b.kinds):
        return several(tuple(common(x, y) for x, y in zip(a.kinds, b.kinds, strict=True)))
    both = {a, b}
    if both <= {INT, TRUTH}:
        return INT
    if both <= {INT, TRUTH, FLOAT}:
        return FLOAT
    raise Mistake(f"a value is {a.name} here and {b.name} there")
