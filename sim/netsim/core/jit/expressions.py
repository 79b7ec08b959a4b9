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
from netsim.core.jit.types import (
    BOOL,
    FLOAT,
    INT,
    UINT,
    VOID,
    CompileError,
    IrValue,
    JitType,
    make_constant,
)

#: What writes a few instructions in the place of a call (`netsim.core.jit.records`, and functions of Python and NumPy).
IntrinsicEmitter = Callable[["ExpressionEmitter", list[IrValue]], IrValue]
INTRINSICS: dict[Any, IntrinsicEmitter] = {}

#: Python's operators on numbers that are known, and LLVM's on those that are not: whole ones with and without a sign, and others.
_PYTHON_OPERATORS: dict[type, Any] = {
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
_INT_INSTRUCTIONS: dict[type, str] = {
    ast.Add: "add",
    ast.Sub: "sub",
    ast.Mult: "mul",
    ast.LShift: "shl",
    ast.BitAnd: "and",
    ast.BitOr: "or",
    ast.BitXor: "xor",
}
_FLOAT_INSTRUCTIONS = {ast.Add: "fadd", ast.Sub: "fsub", ast.Mult: "fmul", ast.Div: "fdiv"}
#: Whole numbers of arrays that are shorter than those that are counted with.
_NARROW_INT_TYPES = ("i32", "i8")
_COMPARE_PREDICATES = {
    ast.Eq: "eq",
    ast.NotEq: "ne",
    ast.Lt: "lt",
    ast.LtE: "le",
    ast.Gt: "gt",
    ast.GtE: "ge",
}

#: Division that rounds down, as Python's, and by zero gives 0: LLVM rounds towards zero, and its processor would stop.
FLOOR_DIVMOD_IR = """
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


class ExpressionEmitter:
    """The part of a function's body that is written so far. ``names``: what the function knows from outside; ``locals``: its own names."""

    def __init__(self, names: dict[str, Any], own: set[str]) -> None:
        self.names, self.own = names, own
        self.lines: list[
            str | list[str]
        ] = []  # lists: what is converted before a jump, once its kind is known
        self.here, self.ended = ".begin", False
        self.count = 0
        self.variables: dict[str, IrValue] = {}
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

    def cast(self, value: IrValue, kind: JitType) -> IrValue:
        """The same number as another kind."""
        if value.kind == kind:
            return value
        if isinstance(value.kind, kinds.TupleType) and isinstance(kind, kinds.TupleType):
            parts = zip(self.parts(value), kind.kinds, strict=True)
            return self.tuple_of([self.cast(one, other) for one, other in parts])
        if value.known is not None and kind == FLOAT:
            return make_constant(float(value.known))
        if value.kind == BOOL and kind in (INT, UINT):
            return IrValue(kind, self.do(f"zext i1 {value.text} to i64"))
        if {value.kind, kind} == {INT, UINT}:
            return IrValue(kind, value.text)
        if kind == FLOAT and value.kind in (INT, UINT, BOOL):
            way = "sitofp" if value.kind == INT else "uitofp"
            return IrValue(FLOAT, self.do(f"{way} {value.kind.llvm} {value.text} to double"))
        raise CompileError(f"{value.kind.name} where {kind.name} is needed")

    def whole(self, value: IrValue) -> IrValue:
        """A whole number as one with a sign."""
        if value.kind not in (INT, UINT, BOOL):
            raise CompileError(f"{value.kind.name} where a whole number is needed")
        return self.cast(value, INT)

    def truth(self, value: IrValue) -> str:
        """Whether it is not zero."""
        if value.kind == BOOL:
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
                raise CompileError(f"{ast.unparse(node)} is not known")
            return getattr(known, node.attr)
        raise LookupError

    def value(self, node: ast.expr) -> IrValue:
        """What an expression gives."""
        try:
            found = self.static(node)
        except LookupError:
            write = getattr(self, f"_{type(node).__name__.lower()}", None)
            if write is None:
                raise CompileError(f"{type(node).__name__} is not compiled") from None
            made: IrValue = write(node)
            return made
        return make_constant(found)

    def _name(self, node: ast.Name) -> IrValue:
        if node.id not in self.variables:
            raise CompileError(f"{node.id} has no value yet")
        kind, place, direct = self.variables[node.id]
        return IrValue(kind, place if direct else self.do(f"load {kind.llvm}, ptr {place}"))

    def _constant(self, node: ast.Constant) -> IrValue:
        return make_constant(node.value)

    # Tuples, rows and arrays

    def _tuple(self, node: ast.Tuple) -> IrValue:
        found: list[IrValue] = []
        for one in node.elts:
            if isinstance(one, ast.Starred):
                found += self.parts(self.value(one.value))
            else:
                found.append(self.value(one))
        return self.tuple_of(found)

    @staticmethod
    def tuple_of(parts: Sequence[IrValue]) -> IrValue:
        """A tuple, not written anywhere yet."""
        return IrValue(kinds.get_tuple_type(tuple(one.kind for one in parts)), "", tuple(parts))

    def parts(self, value: IrValue) -> list[IrValue]:
        """The values of a tuple."""
        kind = value.kind
        if not isinstance(kind, kinds.TupleType):
            raise CompileError(f"{kind.name} is no tuple")
        if value.known is not None:
            return list(value.known)
        return [IrValue(one, self.item(value, place)) for place, one in enumerate(kind.kinds)]

    def item(self, value: IrValue, place: int) -> str:
        """One part of a structure."""
        return self.do(f"extractvalue {value.kind.llvm} {value.text}, {place}")

    def written(self, value: IrValue) -> str:
        """The text of a value, a tuple's, too."""
        if not isinstance(value.kind, kinds.TupleType) or value.known is None:
            return value.text
        text = "poison"
        for place, one in enumerate(value.known):
            text = self.do(
                f"insertvalue {value.kind.llvm} {text}, {one.kind.llvm} {self.written(one)}, {place}"
            )
        return text

    def _attribute(self, node: ast.Attribute) -> IrValue:
        value = self.value(node.value)
        kind = value.kind
        if isinstance(kind, kinds.RecordType):
            place = self.field(value, node.attr)
            return place if isinstance(place.kind, kinds.RecordType) else self.load(place)
        if isinstance(kind, kinds.NamedTupleType):
            for number, (name, inside) in enumerate(kind.fields):
                if name == node.attr:
                    return self.value_in(
                        self.behind(value.text, tuple.__basicsize__ + 8 * number), inside
                    )
        if isinstance(kind, kinds.ArrayType) and node.attr == "shape":
            return self.tuple_of(
                [IrValue(INT, self.item(value, 1 + k)) for k in range(kind.dimensions)]
            )
        raise CompileError(f"{kind.name} has no {node.attr}")

    def field(self, value: IrValue, name: str) -> IrValue:
        """Where a row's field stands; a row in a row is a row itself."""
        if not isinstance(value.kind, kinds.RecordType) or name not in value.kind.row.FIELDS:
            raise CompileError(f"{value.kind.name} has no field {name}")
        place, inside = value.kind.row.FIELDS[name]
        text = (
            self.do(f"getelementptr inbounds i64, ptr {value.text}, i64 {place}")
            if place
            else value.text
        )
        if inside is None:
            return IrValue(kinds.get_pointer_type("i64"), text)
        return IrValue(
            kinds.get_record_type(inside if inside.EACH is None else inside.__base__), text
        )  # one text for all tables

    def behind(self, place: str, size: int) -> str:
        """The pointer that stands so many bytes behind another one, in an object of Python that never changes."""
        at = self.do(f"getelementptr inbounds i8, ptr {place}, i64 {size}")
        return self.do(f"load ptr, ptr {at}, !invariant.load !0")

    def value_in(self, place: str, kind: JitType) -> IrValue:
        """What an object of Python stands for: a named tuple, a row (``CDataObject``: its data), or NumPy's array (``PyArrayObject``: its data, number
        of dimensions, and these)."""
        if not isinstance(kind, kinds.ArrayType):
            return IrValue(
                kind,
                self.behind(place, object.__basicsize__)
                if isinstance(kind, kinds.RecordType)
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
        return IrValue(kind, text)

    def load(self, place: IrValue) -> IrValue:
        """The number at a place."""
        assert isinstance(place.kind, kinds.PointerType)
        item = place.kind.item
        found = self.do(f"load {item}, ptr {place.text}")
        if item in _NARROW_INT_TYPES:
            return IrValue(INT, self.do(f"sext {item} {found} to i64"))
        return IrValue(FLOAT if item == "double" else INT, found)

    def store(self, place: IrValue, value: IrValue) -> None:
        """A number to a place."""
        if not isinstance(place.kind, kinds.PointerType):
            raise CompileError(f"{place.kind.name} is no number")
        item = place.kind.item
        text = (self.cast(value, FLOAT) if item == "double" else self.whole(value)).text
        if item in _NARROW_INT_TYPES:
            text = self.do(f"trunc i64 {text} to {item}")
        self.lines.append(f"store {item} {text}, ptr {place.text}")

    def _subscript(self, node: ast.Subscript) -> IrValue:
        table = self.table(node.value)
        if table is not None:
            return self.row(*table, self.value(node.slice))
        value = self.value(node.value)
        if isinstance(value.kind, kinds.TupleType):
            number = self.value(node.slice).known
            if not isinstance(number, int):
                raise CompileError("which value of a tuple must be known beforehand")
            return self.parts(value)[number]
        if isinstance(node.slice, ast.Slice):
            return self.slice(value, node.slice)
        place = self.element(value, node.slice)
        if isinstance(value.kind, kinds.RecordArrayType):
            return IrValue(kinds.get_record_type(value.kind.row), place.text)
        return self.load(place)

    def table(self, node: ast.expr) -> tuple[IrValue, int, Any] | None:
        """Of ``run.skbs[number]``: the memory's first record, the place in it that says where the table begins, and what the table has."""
        if not isinstance(node, ast.Attribute) or not isinstance(node.value, ast.Name):
            return None
        run = self.variables.get(node.value.id)
        if run is None or not isinstance(run.kind, kinds.RecordType):
            return None
        place, table = run.kind.row.FIELDS.get(node.attr, (0, None))
        return (
            None if table is None or table.EACH is None else (self._name(node.value), place, table)
        )

    def row(self, run: IrValue, place: int, table: Any, number: IrValue) -> IrValue:
        """A table's row by its number."""
        at = self.do(f"getelementptr inbounds i64, ptr {run.text}, i64 {place}")
        first, index = self.do(f"load i64, ptr {at}"), self.whole(number).text
        cell = self.do(f"add i64 {first}, {self.do(f'mul i64 {index}, {table.EACH_WIDTH}')}")
        found = IrValue(table.EACH_KIND, self.do(f"getelementptr i64, ptr {run.text}, i64 {cell}"))
        return self.load(found) if table.EACH is int else found

    def element(self, value: IrValue, index: ast.expr) -> IrValue:
        """Where a number of an array stands. Of pointers, whose end nobody knows, indices are never negative."""
        given = (
            self.parts(self.value(index)) if isinstance(index, ast.Tuple) else [self.value(index)]
        )
        places = [self.whole(one) for one in given]
        kind = value.kind
        if isinstance(kind, kinds.PointerType) and len(places) == 1:
            return IrValue(
                kind, self.do(f"getelementptr {kind.item}, ptr {value.text}, i64 {places[0].text}")
            )
        if not isinstance(kind, kinds.ArrayType) or kind.dimensions != len(places):
            raise CompileError(f"{kind.name} has no element of {len(places)} indices")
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
        return IrValue(kinds.get_pointer_type(kind.item), text)

    def slice(self, value: IrValue, node: ast.Slice) -> IrValue:
        """Numbers from one place to another, both of which are there."""
        kind = value.kind
        if node.lower is None or node.upper is None or node.step is not None:
            raise CompileError("a part of an array needs both its ends")
        if isinstance(kind, kinds.ArrayType) and kind.dimensions == 1:
            value = IrValue(kinds.get_pointer_type(kind.item), self.item(value, 0))
        elif not isinstance(kind, kinds.PointerType):
            raise CompileError(f"{kind.name} has no parts")
        first, last = (
            self.whole(self.value(node.lower)).text,
            self.whole(self.value(node.upper)).text,
        )
        found = kinds.get_array_type(kind.item, 1)
        at = self.do(f"getelementptr {kind.item}, ptr {value.text}, i64 {first}")
        text = self.do(f"insertvalue {found.llvm} poison, ptr {at}, 0")
        size = self.do(f"sub i64 {last}, {first}")
        return IrValue(found, self.do(f"insertvalue {found.llvm} {text}, i64 {size}, 1"))

    # Numbers

    def _binop(self, node: ast.BinOp) -> IrValue:
        return self.calculated(type(node.op), self.value(node.left), self.value(node.right))

    def calculated(self, way: type, a: IrValue, b: IrValue) -> IrValue:
        """What an operator gives for two numbers."""
        if a.known is not None and b.known is not None and UINT not in (a.kind, b.kind):
            return make_constant(_PYTHON_OPERATORS[way](a.known, b.known))
        if way is ast.Pow:
            self.declare("llvm.pow.f64", "double", "double", "double")
            return self.called_real("llvm.pow.f64", [a, b])
        if way is ast.Div or FLOAT in (a.kind, b.kind):
            if way not in _FLOAT_INSTRUCTIONS:
                raise CompileError(f"{way.__name__} of numbers that are not whole")
            x, y = self.cast(a, FLOAT), self.cast(b, FLOAT)
            return IrValue(FLOAT, self.do(f"{_FLOAT_INSTRUCTIONS[way]} double {x.text}, {y.text}"))
        if a.kind == b.kind == BOOL and way in (ast.BitAnd, ast.BitOr, ast.BitXor):
            return IrValue(BOOL, self.do(f"{_INT_INSTRUCTIONS[way]} i1 {a.text}, {b.text}"))
        if UINT in (a.kind, b.kind) and a.kind != b.kind:
            raise CompileError("a number without a sign and one with a sign")
        kind = UINT if a.kind == UINT else INT
        x, y = (a, b) if kind == UINT else (self.whole(a), self.whole(b))
        if way is ast.RShift:
            return IrValue(
                kind, self.do(f"{'lshr' if kind == UINT else 'ashr'} i64 {x.text}, {y.text}")
            )
        if way in (ast.FloorDiv, ast.Mod):
            return IrValue(kind, self.divided(way is ast.Mod, kind, x, y))
        return IrValue(kind, self.do(f"{_INT_INSTRUCTIONS[way]} i64 {x.text}, {y.text}"))

    def divided(self, rest: bool, kind: JitType, x: IrValue, y: IrValue) -> str:
        """The whole part of a quotient, or what is left."""
        if kind == UINT:
            raise CompileError("a division of numbers without a sign")
        both = self.do(f"call {{i64, i64}} @floored(i64 {x.text}, i64 {y.text})")
        return self.do(f"extractvalue {{i64, i64}} {both}, {int(rest)}")

    def bit_length(self, number: IrValue) -> IrValue:
        """The bits that a whole number needs, without its sign."""
        self.declare("llvm.ctlz.i64", "i64", "i64", "i1")
        zeros = self.do(
            f"call i64 @llvm.ctlz.i64(i64 {_emit_abs(self, [self.whole(number)]).text}, i1 false)"
        )
        return IrValue(INT, self.do(f"sub i64 64, {zeros}"))

    def _unaryop(self, node: ast.UnaryOp) -> IrValue:
        value, way = self.value(node.operand), type(node.op)
        if value.known is not None:
            return make_constant(_PYTHON_OPERATORS[way](value.known))
        if way is ast.Not:
            return IrValue(BOOL, self.do(f"xor i1 {self.truth(value)}, true"))
        if way is ast.USub:
            if value.kind == FLOAT:
                return IrValue(FLOAT, self.do(f"fneg double {value.text}"))
            return IrValue(INT, self.do(f"sub i64 0, {self.whole(value).text}"))
        if way is ast.Invert:
            return IrValue(INT, self.do(f"xor i64 {self.whole(value).text}, -1"))
        return value

    def compared(self, way: type, a: IrValue, b: IrValue) -> str:
        """Whether a comparison of two values holds."""
        if way in (ast.In, ast.NotIn):
            found = "false"
            for one in self.parts(b):
                found = self.do(f"or i1 {found}, {self.compared(ast.Eq, a, one)}")
            return found if way is ast.In else self.do(f"xor i1 {found}, true")
        if way not in _COMPARE_PREDICATES:
            raise CompileError(f"{way.__name__} is not compiled")
        name = _COMPARE_PREDICATES[way]
        if FLOAT in (a.kind, b.kind):
            x, y = self.cast(a, FLOAT), self.cast(b, FLOAT)
            return self.do(f"fcmp {'u' if name == 'ne' else 'o'}{name} double {x.text}, {y.text}")
        if a.kind == UINT and b.known is not None and b.known >= 0:
            b = self.cast(b, UINT)
        if UINT in (a.kind, b.kind) and a.kind != b.kind:
            raise CompileError("a number without a sign and one with a sign")
        sign = "" if name in ("eq", "ne") else "u" if a.kind == UINT else "s"
        x, y = (a, b) if a.kind == UINT else (self.whole(a), self.whole(b))
        return self.do(f"icmp {sign}{name} i64 {x.text}, {y.text}")

    # Calls

    def called_real(self, name: str, args: Sequence[IrValue]) -> IrValue:
        """What a function of the C library or of LLVM gives for numbers that are not whole."""
        given = ", ".join(f"double {self.cast(one, FLOAT).text}" for one in args)
        return IrValue(FLOAT, self.do(f"call double @{name}({given})"))

    def call(self, name: str, result: JitType, args: Sequence[IrValue]) -> IrValue:
        """What another compiled function gives."""
        given = ", ".join(f"{one.kind.llvm} {self.written(one)}" for one in args)
        text = f'call {result.llvm} @"{name}"({given})'
        if result == VOID:
            self.lines.append(text)
            return IrValue(VOID, "")
        return IrValue(result, self.do(text))


def register_intrinsic(*functions: Any) -> Callable[[IntrinsicEmitter], IntrinsicEmitter]:
    """What is written in the place of a call of these functions."""

    def note(writer: IntrinsicEmitter) -> IntrinsicEmitter:
        for function in functions:
            INTRINSICS[function] = writer
        return writer

    return note


def _make_min_max_emitter(way: type) -> IntrinsicEmitter:
    def write(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
        """As Python does: the first one stays unless another is really larger, or smaller."""
        best = args[0]
        for one in args[1:]:
            kind = kinds.unify_types(best.kind, one.kind)
            best, one = body.cast(best, kind), body.cast(one, kind)
            better = body.compared(way, one, best)
            text = f"select i1 {better}, {kind.llvm} {one.text}, {kind.llvm} {best.text}"
            best = IrValue(kind, body.do(text))
        return best

    return write


INTRINSICS[min], INTRINSICS[max] = _make_min_max_emitter(ast.Lt), _make_min_max_emitter(ast.Gt)


def _register_math_function(function: Any, name: str) -> None:
    def write(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
        body.declare(name, "double", "double")
        return body.called_real(name, args)

    INTRINSICS[function] = write


for _function, _name in {
    math.sqrt: "llvm.sqrt.f64",
    math.log: "llvm.log.f64",
    math.exp: "llvm.exp.f64",
    math.cos: "llvm.cos.f64",
    math.log1p: "log1p",
    np.rint: "llvm.rint.f64",
}.items():
    _register_math_function(_function, _name)


@register_intrinsic(abs)
def _emit_abs(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    if args[0].kind == FLOAT:
        body.declare("llvm.fabs.f64", "double", "double")
        return body.called_real("llvm.fabs.f64", args)
    number = body.whole(args[0]).text
    below, minus = body.do(f"icmp slt i64 {number}, 0"), body.do(f"sub i64 0, {number}")
    return IrValue(INT, body.do(f"select i1 {below}, i64 {minus}, i64 {number}"))


@register_intrinsic(int, np.int64)
def _emit_int(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    if args[0].kind == FLOAT:
        return IrValue(INT, body.do(f"fptosi double {args[0].text} to i64"))
    return body.whole(args[0])


@register_intrinsic(np.uint64)
def _emit_uint(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    if args[0].kind == FLOAT:
        raise CompileError("a number without a sign is made of a whole one")
    return IrValue(UINT, body.whole(args[0]).text)


@register_intrinsic(float, np.float64)
def _emit_float(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    return body.cast(args[0], FLOAT)


@register_intrinsic(len)
def _emit_len(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    if isinstance(args[0].kind, kinds.TupleType):
        return make_constant(len(args[0].kind.kinds))
    if not isinstance(args[0].kind, kinds.ArrayType):
        raise CompileError(f"nobody knows the length of {args[0].kind.name}")
    return IrValue(INT, body.item(args[0], 1))
