"""Expressions of compiled functions as LLVM's instructions: numbers, comparisons, rows, arrays and calls.

What they give is what Python gives, but for whole numbers of 64 bits that wrap, and for a division by zero, which gives 0.
"""

from __future__ import annotations

import ast
import builtins
import math
import operator
from collections.abc import Callable, Sequence
from typing import Any

import numpy as np

from netsim.core.jit import types as kinds
from netsim.core.jit.types import FLOAT, INT, NOTHING, TRUTH, UINT, Kind, Mistake, Value, constant

#: What writes a few instructions in the place of a call (`netsim.core.jit.records`, and functions of Python and NumPy).
Writer = Callable[["Expressions", list[Value]], Value]
WRITERS: dict[Any, Writer] = {}

#: Python's operators on numbers that are known, and LLVM's on those that are not: whole ones with and without a sign, and others.
_FOLDED: dict[type, Any] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
    ast.Div: operator.truediv,
    ast.FloorDiv: operator.floordiv,
    ast.Mod: operator.mod,
    ast.LShift: operator.lshift,
    ast.RShift: operator.rshift,
    ast.BitAnd: operator.and_,
    ast.BitOr: operator.or_,
    ast.BitXor: operator.xor,
    ast.Pow: operator.pow,
    ast.USub: operator.neg,
    ast.UAdd: operator.pos,
    ast.Invert: operator.invert,
    ast.Not: operator.not_,
}
_WHOLE: dict[type, str] = {
    ast.Add: "add",
    ast.Sub: "sub",
    ast.Mult: "mul",
    ast.LShift: "shl",
    ast.BitAnd: "and",
    ast.BitOr: "or",
    ast.BitXor: "xor",
}
_REAL = {ast.Add: "fadd", ast.Sub: "fsub", ast.Mult: "fmul", ast.Div: "fdiv"}
#: Whole numbers of arrays that are shorter than those that are counted with.
_SHORT = ("i32", "i8")
_COMPARED = {
    ast.Eq: "eq",
    ast.NotEq: "ne",
    ast.Lt: "lt",
    ast.LtE: "le",
    ast.Gt: "gt",
    ast.GtE: "ge",
}

#: Division that rounds down, as Python's, and by zero gives 0: LLVM rounds towards zero, and its processor would stop.
FLOORED = """
define internal {i64, i64} @floored(i64 %a, i64 %b) alwaysinline nounwind {
entry:
  %none = icmp eq i64 %b, 0
  br i1 %none, label %zero, label %some
some:
  %least = icmp eq i64 %a, -9223372036854775808
  %minus = icmp eq i64 %b, -1
  %over = and i1 %least, %minus
  br i1 %over, label %zero, label %fits
fits:
  %q = sdiv i64 %a, %b
  %r = srem i64 %a, %b
  %signs = xor i64 %r, %b
  %apart = icmp slt i64 %signs, 0
  %rest = icmp ne i64 %r, 0
  %down = and i1 %apart, %rest
  %less = sext i1 %down to i64
  %more = select i1 %down, i64 %b, i64 0
  %quotient = add i64 %q, %less
  %remainder = add i64 %r, %more
  br label %zero
zero:
  %x = phi i64 [0, %entry], [0, %some], [%quotient, %fits]
  %y = phi i64 [0, %entry], [0, %some], [%remainder, %fits]
  %first = insertvalue {i64, i64} poison, i64 %x, 0
  %both = insertvalue {i64, i64} %first, i64 %y, 1
  ret {i64, i64} %both
}
"""


class Expressions:
    """The part of a function's body that is written so far. ``names``: what the function knows from outside; ``locals``: its own names."""

    def __init__(self, names: dict[str, Any], own: set[str]) -> None:
        self.names, self.own = names, own
        self.lines: list[
            str | list[str]
        ] = []  # lists: what is converted before a jump, once its kind is known
        self.here, self.ended = ".begin", False
        self.count = 0
        self.variables: dict[str, Value] = {}
        self.called: list[Any] = []
        self.declared: set[str] = set()

    # Instructions

    def number(self) -> int:
        """One that was not used yet."""
        self.count += 1
        return self.count

    def do(self, text: str) -> str:
        """An instruction that gives something: its register."""
        register = f"%.{self.number()}"
        self.lines.append(f"{register} = {text}")
        return register

    def cast(self, value: Value, kind: Kind) -> Value:
        """The same number as another kind."""
        if value.kind == kind:
            return value
        if isinstance(value.kind, kinds.Several) and isinstance(kind, kinds.Several):
            parts = zip(self.parts(value), kind.kinds, strict=True)
            return self.tuple_of([self.cast(one, other) for one, other in parts])
        if value.known is not None and kind == FLOAT:
            return constant(float(value.known))
        if value.kind == TRUTH and kind in (INT, UINT):
            return Value(kind, self.do(f"zext i1 {value.text} to i64"))
        if {value.kind, kind} == {INT, UINT}:
            return Value(kind, value.text)
        if kind == FLOAT and value.kind in (INT, UINT, TRUTH):
            way = "sitofp" if value.kind == INT else "uitofp"
            return Value(FLOAT, self.do(f"{way} {value.kind.llvm} {value.text} to double"))
        raise Mistake(f"{value.kind.name} where {kind.name} is needed")

    def whole(self, value: Value) -> Value:
        """A whole number as one with a sign."""
        if value.kind not in (INT, UINT, TRUTH):
            raise Mistake(f"{value.kind.name} where a whole number is needed")
        return self.cast(value, INT)

    def truth(self, value: Value) -> str:
        """Whether it is not zero."""
        if value.kind == TRUTH:
            return value.text
        if value.kind == FLOAT:
            return self.do(f"fcmp une double {value.text}, 0.0")
        return self.do(f"icmp ne i64 {self.whole(value).text}, 0")

    def declare(self, name: str, result: str, *taken: str) -> None:
        """A function of LLVM's or of the C library."""
        self.declared.add(f"declare {result} @{name}({', '.join(taken)})")

    # Names

    def static(self, node: ast.expr) -> Any:
        """What a name stands for that is known beforehand; ``LookupError`` if it is none."""
        if isinstance(node, ast.Name) and node.id not in self.own:
            return self.names[node.id] if node.id in self.names else vars(builtins)[node.id]
        if isinstance(node, ast.Attribute):
            known = self.static(node.value)
            if not hasattr(known, node.attr):
                raise Mistake(f"{ast.unparse(node)} is not known")
            return getattr(known, node.attr)
        raise LookupError

    def value(self, node: ast.expr) -> Value:
        """What an expression gives."""
        try:
            found = self.static(node)
        except LookupError:
            write = getattr(self, f"_{type(node).__name__.lower()}", None)
            if write is None:
                raise Mistake(f"{type(node).__name__} is not compiled") from None
            made: Value = write(node)
            return made
        return constant(found)

    def _name(self, node: ast.Name) -> Value:
        if node.id not in self.variables:
            raise Mistake(f"{node.id} has no value yet")
        kind, place, direct = self.variables[node.id]
        return Value(kind, place if direct else self.do(f"load {kind.llvm}, ptr {place}"))

    def _constant(self, node: ast.Constant) -> Value:
        return constant(node.value)

    # Tuples, rows and arrays

    def _tuple(self, node: ast.Tuple) -> Value:
        found: list[Value] = []
        for one in node.elts:
            if isinstance(one, ast.Starred):
                found += self.parts(self.value(one.value))
            else:
                found.append(self.value(one))
        return self.tuple_of(found)

    @staticmethod
    def tuple_of(parts: Sequence[Value]) -> Value:
        """A tuple, not written anywhere yet."""
        return Value(kinds.several(tuple(one.kind for one in parts)), "", tuple(parts))

    def parts(self, value: Value) -> list[Value]:
        """The values of a tuple."""
        kind = value.kind
        if not isinstance(kind, kinds.Several):
            raise Mistake(f"{kind.name} is no tuple")
        if value.known is not None:
            return list(value.known)
        return [Value(one, self.item(value, place)) for place, one in enumerate(kind.kinds)]

    def item(self, value: Value, place: int) -> str:
        """One part of a structure."""
        return self.do(f"extractvalue {value.kind.llvm} {value.text}, {place}")

    def written(self, value: Value) -> str:
        """The text of a value, a tuple's, too."""
        if not isinstance(value.kind, kinds.Several) or value.known is None:
            return value.text
        text = "poison"
        for place, one in enumerate(value.known):
            text = self.do(
                f"insertvalue {value.kind.llvm} {text}, {one.kind.llvm} {self.written(one)}, {place}"
            )
        return text

    def _attribute(self, node: ast.Attribute) -> Value:
        value = self.value(node.value)
        kind = value.kind
        if isinstance(kind, kinds.Record):
            place = self.field(value, node.attr)
            return place if isinstance(place.kind, kinds.Record) else self.load(place)
        if isinstance(kind, kinds.Fields):
            for number, (name, inside) in enumerate(kind.fields):
                if name == node.attr:
                    return self.value_in(
                        self.behind(value.text, tuple.__basicsize__ + 8 * number), inside
                    )
        if isinstance(kind, kinds.Array) and node.attr == "shape":
            return self.tuple_of(
                [Value(INT, self.item(value, 1 + k)) for k in range(kind.dimensions)]
            )
        raise Mistake(f"{kind.name} has no {node.attr}")

    def field(self, value: Value, name: str) -> Value:
        """Where a row's field stands; a row in a row is a row itself."""
        if not isinstance(value.kind, kinds.Record) or name not in value.kind.row.FIELDS:
            raise Mistake(f"{value.kind.name} has no field {name}")
        place, inside = value.kind.row.FIELDS[name]
        text = (
            self.do(f"getelementptr inbounds i64, ptr {value.text}, i64 {place}")
            if place
            else value.text
        )
        if inside is None:
            return Value(kinds.pointer("i64"), text)
        return Value(
            kinds.record(inside if inside.EACH is None else inside.__base__), text
        )  # one text for all tables

    def behind(self, place: str, size: int) -> str:
        """The pointer that stands so many bytes behind another one, in an object of Python that never changes."""
        at = self.do(f"getelementptr inbounds i8, ptr {place}, i64 {size}")
        return self.do(f"load ptr, ptr {at}, !invariant.load !0")

    def value_in(self, place: str, kind: Kind) -> Value:
        """What an object of Python stands for: a named tuple, a row (``CDataObject``: its data), or NumPy's array (``PyArrayObject``: its data, number
        of dimensions, and these)."""
        if not isinstance(kind, kinds.Array):
            return Value(
                kind,
                self.behind(place, object.__basicsize__)
                if isinstance(kind, kinds.Record)
                else place,
            )
        text = self.do(
            f"insertvalue {kind.llvm} poison, ptr {self.behind(place, object.__basicsize__)}, 0"
        )
        sizes = self.behind(place, object.__basicsize__ + 16)
        for k in range(kind.dimensions):
            at = self.do(f"getelementptr inbounds i64, ptr {sizes}, i64 {k}")
            size = self.do(f"load i64, ptr {at}, !invariant.load !0")
            text = self.do(f"insertvalue {kind.llvm} {text}, i64 {size}, {1 + k}")
        return Value(kind, text)

    def load(self, place: Value) -> Value:
        """The number at a place."""
        assert isinstance(place.kind, kinds.Pointer)
        item = place.kind.item
        found = self.do(f"load {item}, ptr {place.text}")
        if item in _SHORT:
            return Value(INT, self.do(f"sext {item} {found} to i64"))
        return Value(FLOAT if item == "double" else INT, found)

    def store(self, place: Value, value: Value) -> None:
        """A number to a place."""
        if not isinstance(place.kind, kinds.Pointer):
            raise Mistake(f"{place.kind.name} is no number")
        item = place.kind.item
        text = (self.cast(value, FLOAT) if item == "double" else self.whole(value)).text
        if item in _SHORT:
            text = self.do(f"trunc i64 {text} to {item}")
        self.lines.append(f"store {item} {text}, ptr {place.text}")

    def _subscript(self, node: ast.Subscript) -> Value:
        table = self.table(node.value)
        if table is not None:
            return self.row(*table, self.value(node.slice))
        value = self.value(node.value)
        if isinstance(value.kind, kinds.Several):
            number = self.value(node.slice).known
            if not isinstance(number, int):
                raise Mistake("which value of a tuple must be known beforehand")
            return self.parts(value)[number]
        if isinstance(node.slice, ast.Slice):
            return self.slice(value, node.slice)
        place = self.element(value, node.slice)
        if isinstance(value.kind, kinds.Records):
            return Value(kinds.record(value.kind.row), place.text)
        return self.load(place)

    def table(self, node: ast.expr) -> tuple[Value, int, Any] | None:
        """Of ``run.skbs[number]``: the memory's first record, the place in it that says where the table begins, and what the table has."""
        if not isinstance(node, ast.Attribute) or not isinstance(node.value, ast.Name):
            return None
        run = self.variables.get(node.value.id)
        if run is None or not isinstance(run.kind, kinds.Record):
            return None
        place, table = run.kind.row.FIELDS.get(node.attr, (0, None))
        return (
            None if table is None or table.EACH is None else (self._name(node.value), place, table)
        )

    def row(self, run: Value, place: int, table: Any, number: Value) -> Value:
        """A table's row by its number."""
        at = self.do(f"getelementptr inbounds i64, ptr {run.text}, i64 {place}")
        first, index = self.do(f"load i64, ptr {at}"), self.whole(number).text
        cell = self.do(f"add i64 {first}, {self.do(f'mul i64 {index}, {table.EACH_WIDTH}')}")
        found = Value(table.EACH_KIND, self.do(f"getelementptr i64, ptr {run.text}, i64 {cell}"))
        return self.load(found) if table.EACH is int else found

    def element(self, value: Value, index: ast.expr) -> Value:
        """Where a number of an array stands. Of pointers, whose end nobody knows, indices are never negative."""
        given = (
            self.parts(self.value(index)) if isinstance(index, ast.Tuple) else [self.value(index)]
        )
        places = [self.whole(one) for one in given]
        kind = value.kind
        if isinstance(kind, kinds.Pointer) and len(places) == 1:
            return Value(
                kind, self.do(f"getelementptr {kind.item}, ptr {value.text}, i64 {places[0].text}")
            )
        if not isinstance(kind, kinds.Array) or kind.dimensions != len(places):
            raise Mistake(f"{kind.name} has no element of {len(places)} indices")
        at = ""
        for k, place in enumerate(places):
            size = self.item(value, 1 + k)
            from_end, before = (
                self.do(f"add i64 {place.text}, {size}"),
                self.do(f"icmp slt i64 {place.text}, 0"),
            )
            index_at = self.do(f"select i1 {before}, i64 {from_end}, i64 {place.text}")
            at = (
                self.do(f"add i64 {self.do(f'mul i64 {at}, {size}')}, {index_at}")
                if at
                else index_at
            )
        text = self.do(f"getelementptr {kind.item}, ptr {self.item(value, 0)}, i64 {at}")
        return Value(kinds.pointer(kind.item), text)

    def slice(self, value: Value, node: ast.Slice) -> Value:
        """Numbers from one place to another, both of which are there."""
        kind = value.kind
        if node.lower is None or node.upper is None or node.step is not None:
            raise Mistake("a part of an array needs both its ends")
        if isinstance(kind, kinds.Array) and kind.dimensions == 1:
            value = Value(kinds.pointer(kind.item), self.item(value, 0))
        elif not isinstance(kind, kinds.Pointer):
            raise Mistake(f"{kind.name} has no parts")
        first, last = (
            self.whole(self.value(node.lower)).text,
            self.whole(self.value(node.upper)).text,
        )
        found = kinds.array(kind.item, 1)
        at = self.do(f"getelementptr {kind.item}, ptr {value.text}, i64 {first}")
        text = self.do(f"insertvalue {found.llvm} poison, ptr {at}, 0")
        size = self.do(f"sub i64 {last}, {first}")
        return Value(found, self.do(f"insertvalue {found.llvm} {text}, i64 {size}, 1"))

    # Numbers

    def _binop(self, node: ast.BinOp) -> Value:
        return self.calculated(type(node.op), self.value(node.left), self.value(node.right))

    def calculated(self, way: type, a: Value, b: Value) -> Value:
        """What an operator gives for two numbers."""
        if a.known is not None and b.known is not None and UINT not in (a.kind, b.kind):
            return constant(_FOLDED[way](a.known, b.known))
        if way is ast.Pow:
            self.declare("llvm.pow.f64", "double", "double", "double")
            return self.called_real("llvm.pow.f64", [a, b])
        if way is ast.Div or FLOAT in (a.kind, b.kind):
            if way not in _REAL:
                raise Mistake(f"{way.__name__} of numbers that are not whole")
            x, y = self.cast(a, FLOAT), self.cast(b, FLOAT)
            return Value(FLOAT, self.do(f"{_REAL[way]} double {x.text}, {y.text}"))
        if a.kind == b.kind == TRUTH and way in (ast.BitAnd, ast.BitOr, ast.BitXor):
            return Value(TRUTH, self.do(f"{_WHOLE[way]} i1 {a.text}, {b.text}"))
        if UINT in (a.kind, b.kind) and a.kind != b.kind:
            raise Mistake("a number without a sign and one with a sign")
        kind = UINT if a.kind == UINT else INT
        x, y = (a, b) if kind == UINT else (self.whole(a), self.whole(b))
        if way is ast.RShift:
            return Value(
                kind, self.do(f"{'lshr' if kind == UINT else 'ashr'} i64 {x.text}, {y.text}")
            )
        if way in (ast.FloorDiv, ast.Mod):
            return Value(kind, self.divided(way is ast.Mod, kind, x, y))
        return Value(kind, self.do(f"{_WHOLE[way]} i64 {x.text}, {y.text}"))

    def divided(self, rest: bool, kind: Kind, x: Value, y: Value) -> str:
        """The whole part of a quotient, or what is left."""
        if kind == UINT:
            raise Mistake("a division of numbers without a sign")
        both = self.do(f"call {{i64, i64}} @floored(i64 {x.text}, i64 {y.text})")
        return self.do(f"extractvalue {{i64, i64}} {both}, {int(rest)}")

    def bit_length(self, number: Value) -> Value:
        """The bits that a whole number needs, without its sign."""
        self.declare("llvm.ctlz.i64", "i64", "i64", "i1")
        zeros = self.do(
            f"call i64 @llvm.ctlz.i64(i64 {_abs(self, [self.whole(number)]).text}, i1 false)"
        )
        return Value(INT, self.do(f"sub i64 64, {zeros}"))

    def _unaryop(self, node: ast.UnaryOp) -> Value:
        value, way = self.value(node.operand), type(node.op)
        if value.known is not None:
            return constant(_FOLDED[way](value.known))
        if way is ast.Not:
            return Value(TRUTH, self.do(f"xor i1 {self.truth(value)}, true"))
        if way is ast.USub:
            if value.kind == FLOAT:
                return Value(FLOAT, self.do(f"fneg double {value.text}"))
            return Value(INT, self.do(f"sub i64 0, {self.whole(value).text}"))
        if way is ast.Invert:
            return Value(INT, self.do(f"xor i64 {self.whole(value).text}, -1"))
        return value

    def compared(self, way: type, a: Value, b: Value) -> str:
        """Whether a comparison of two values holds."""
        if way in (ast.In, ast.NotIn):
            found = "false"
            for one in self.parts(b):
                found = self.do(f"or i1 {found}, {self.compared(ast.Eq, a, one)}")
            return found if way is ast.In else self.do(f"xor i1 {found}, true")
        if way not in _COMPARED:
            raise Mistake(f"{way.__name__} is not compiled")
        name = _COMPARED[way]
        if FLOAT in (a.kind, b.kind):
            x, y = self.cast(a, FLOAT), self.cast(b, FLOAT)
            return self.do(f"fcmp {'u' if name == 'ne' else 'o'}{name} double {x.text}, {y.text}")
        if a.kind == UINT and b.known is not None and b.known >= 0:
            b = self.cast(b, UINT)
        if UINT in (a.kind, b.kind) and a.kind != b.kind:
            raise Mistake("a number without a sign and one with a sign")
        sign = "" if name in ("eq", "ne") else "u" if a.kind == UINT else "s"
        x, y = (a, b) if a.kind == UINT else (self.whole(a), self.whole(b))
        return self.do(f"icmp {sign}{name} i64 {x.text}, {y.text}")

    # Calls

    def called_real(self, name: str, args: Sequence[Value]) -> Value:
        """What a function of the C library or of LLVM gives for numbers that are not whole."""
        given = ", ".join(f"double {self.cast(one, FLOAT).text}" for one in args)
        return Value(FLOAT, self.do(f"call double @{name}({given})"))

    def call(self, name: str, result: Kind, args: Sequence[Value]) -> Value:
        """What another compiled function gives."""
        given = ", ".join(f"{one.kind.llvm} {self.written(one)}" for one in args)
        text = f'call {result.llvm} @"{name}"({given})'
        if result == NOTHING:
            self.lines.append(text)
            return Value(NOTHING, "")
        return Value(result, self.do(text))


def written_for(*functions: Any) -> Callable[[Writer], Writer]:
    """What is written in the place of a call of these functions."""

    def note(writer: Writer) -> Writer:
        for function in functions:
            WRITERS[function] = writer
        return writer

    return note


def _chosen(way: type) -> Writer:
    def write(body: Expressions, args: list[Value]) -> Value:
        """As Python does: the first one stays unless another is really larger, or smaller."""
        best = args[0]
        for one in args[1:]:
            kind = kinds.common(best.kind, one.kind)
            best, one = body.cast(best, kind), body.cast(one, kind)
            better = body.compared(way, one, best)
            text = f"select i1 {better}, {kind.llvm} {one.text}, {kind.llvm} {best.text}"
            best = Value(kind, body.do(text))
        return best

    return write


WRITERS[min], WRITERS[max] = _chosen(ast.Lt), _chosen(ast.Gt)


def _real(function: Any, name: str) -> None:
    def write(body: Expressions, args: list[Value]) -> Value:
        body.declare(name, "double", "double")
        return body.called_real(name, args)

    WRITERS[function] = write


for _function, _name in {
    math.sqrt: "llvm.sqrt.f64",
    math.log: "llvm.log.f64",
    math.exp: "llvm.exp.f64",
    math.cos: "llvm.cos.f64",
    math.log1p: "log1p",
    np.rint: "llvm.rint.f64",
}.items():
    _real(_function, _name)


@written_for(abs)
def _abs(body: Expressions, args: list[Value]) -> Value:
    if args[0].kind == FLOAT:
        body.declare("llvm.fabs.f64", "double", "double")
        return body.called_real("llvm.fabs.f64", args)
    number = body.whole(args[0]).text
    below, minus = body.do(f"icmp slt i64 {number}, 0"), body.do(f"sub i64 0, {number}")
    return Value(INT, body.do(f"select i1 {below}, i64 {minus}, i64 {number}"))


@written_for(int, np.int64)
def _int(body: Expressions, args: list[Value]) -> Value:
    if args[0].kind == FLOAT:
        return Value(INT, body.do(f"fptosi double {args[0].text} to i64"))
    return body.whole(args[0])


@written_for(np.uint64)
def _uint(body: Expressions, args: list[Value]) -> Value:
    if args[0].kind == FLOAT:
        raise Mistake("a number without a sign is made of a whole one")
    return Value(UINT, body.whole(args[0]).text)


@written_for(float, np.float64)
def _float(body: Expressions, args: list[Value]) -> Value:
    return body.cast(args[0], FLOAT)


@written_for(len)
def _len(body: Expressions, args: list[Value]) -> Value:
    if isinstance(args[0].kind, kinds.Several):
        return constant(len(args[0].kind.kinds))
    if not isinstance(args[0].kind, kinds.Array):
        raise Mistake(f"nobody knows the length of {args[0].kind.name}")
    return Value(INT, body.item(args[0], 1))
