"""A function of numbers, branches and loops, as it is written in Python, in the language of LLVM.

What the data plane's handlers are made of, and nothing more: names that keep one kind of value, ``if``, ``while``, ``for`` over ``range`` or a tuple,
rows with named fields, arrays, and calls of other such functions, also with keywords and defaults. Anything else is told as a `Mistake`, so nothing is compiled wrongly in silence.
The text of a function is written once for each row of kinds that it is called with (`TranslatedFunction`).
"""

from __future__ import annotations

import ast
import inspect
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from types import FunctionType
from typing import Any

from netsim.core.jit import types as kinds
from netsim.core.jit.expressions import INTRINSICS, ExpressionEmitter
from netsim.core.jit.types import BOOL, INT, VOID, CompileError, IrValue, JitType, make_constant

#: What counts numbers in a ``for``, and what LLVM is told of the loop (`netsim.core.jit.compiled.LLVM_METADATA`).
_LOOP_HINTS = {"range": "", "vector_range": ", !llvm.loop !1"}


@dataclass(frozen=True, slots=True, eq=False)
class TranslatedFunction:
    """A function for arguments of some kinds: its text, what it gives, and what else its text needs."""

    name: str
    text: str
    result: JitType
    called: tuple[TranslatedFunction, ...]
    declared: frozenset[str]


class _TypeWidenedError(Exception):
    """A name has another kind of value than was known so far: the body is written anew."""


def get_python_source_function(value: Any) -> FunctionType | None:
    """The function that compiled code has of a value, if it is one, or calls one that is compiled (`netsim.core.jit.compiled.entry_point`)."""
    found = getattr(value, "__wrapped__", value)
    return found if isinstance(found, FunctionType) and found not in INTRINSICS else None


@cache
def _parse_functions(file: str) -> dict[int, ast.FunctionDef]:
    """All functions of a file, by the lines in which they and their decorators begin."""
    found = {}
    for node in ast.walk(ast.parse(Path(file).read_text(encoding="utf-8"))):
        if isinstance(node, ast.FunctionDef):
            found[node.lineno] = found[
                min([node.lineno, *(one.lineno for one in node.decorator_list)])
            ] = node
    return found


@cache
def translate_function(function: FunctionType, given: tuple[JitType, ...]) -> TranslatedFunction:
    """A function's text for arguments of these kinds. Raises `Mistake` for what is not compiled."""
    code = function.__code__
    try:
        node = _parse_functions(code.co_filename)[code.co_firstlineno]
    except (OSError, LookupError):
        raise CompileError(f"nobody knows the source of {function.__name__}") from None
    known: dict[str, JitType] = {}
    name = (
        f"{function.__module__}.{function.__qualname__}({', '.join(kind.name for kind in given)})"
    )
    while True:
        body = FunctionEmitter(function.__globals__, node, known)
        try:
            text = body.function(name, node, given, hasattr(function, "within"))
        except _TypeWidenedError:
            continue
        except CompileError as mistake:
            if getattr(mistake, "__notes__", None) is None:
                mistake.add_note(f"{code.co_filename}, line {body.line}, in {function.__name__}")
            raise
        return TranslatedFunction(
            name, text, known["return"], tuple(body.called), frozenset(body.declared)
        )


def _bind_arguments(
    function: FunctionType, args: list[IrValue], named: dict[str, IrValue]
) -> list[IrValue]:
    """A value for each of a function's parameters."""
    try:
        bound = inspect.signature(function).bind(*args, **named)
    except TypeError as error:
        raise CompileError(f"{function.__name__}: {error}") from None
    bound.apply_defaults()
    return [
        one if isinstance(one, IrValue) else make_constant(one) for one in bound.arguments.values()
    ]


class FunctionEmitter(ExpressionEmitter):
    """The body of one function. ``known``: kinds of its names as far as they were found, and of what it returns."""

    def __init__(
        self, names: dict[str, Any], node: ast.FunctionDef, known: dict[str, JitType]
    ) -> None:
        self.stored = {
            one.id
            for one in ast.walk(node)
            if isinstance(one, ast.Name) and isinstance(one.ctx, ast.Store)
        }
        self.parameters = [arg.arg for arg in (*node.args.args, *node.args.kwonlyargs)]
        super().__init__(names, self.stored | set(self.parameters))
        self.known = known
        self.places: list[str] = []
        self.reached: set[str] = set()
        self.loops: list[tuple[str, str]] = []
        self.line = node.lineno

    def function(
        self, name: str, node: ast.FunctionDef, given: Sequence[JitType], inline: bool
    ) -> str:
        """The whole text."""
        names = self.parameters
        if len(names) != len(given) or node.args.vararg or node.args.kwarg:
            raise CompileError(f"{node.name} takes {len(names)} values, and is given {len(given)}")
        for one, kind in zip(names, given, strict=True):
            value = IrValue(kind, f"%{one}")
            self.variables[one] = IrValue(kind, value.text, True)
            if one in self.stored:
                del self.variables[one]
                self.assign(one, value)
        self.block(node.body)
        if not self.ended:
            self.settled("return", VOID)
            self.end("ret void")
        result = self.known["return"]
        taken = ", ".join(f"{kind.llvm} %{one}" for one, kind in zip(names, given, strict=True))
        inside = "\n".join(
            "\n".join(line) if isinstance(line, list) else line for line in self.lines
        )
        how = "alwaysinline nounwind" if inline else "nounwind"
        places = "\n".join(self.places)
        return f'define internal {result.llvm} @"{name}"({taken}) {how} {{\n.begin:\n{places}\n{inside}\n}}\n'

    def _call(self, node: ast.Call) -> IrValue:
        if isinstance(node.func, ast.Attribute) and node.func.attr == "bit_length":
            return self.bit_length(self.value(node.func.value))
        try:
            function = self.static(node.func)
        except LookupError:
            raise CompileError(f"{ast.unparse(node.func)} is not known beforehand") from None
        args = [self.value(one) for one in node.args]
        if callable(function) and function in INTRINSICS and not node.keywords:
            return INTRINSICS[function](self, args)
        written = get_python_source_function(function)
        if written is None:
            raise CompileError(f"{ast.unparse(node.func)} cannot be compiled")
        args = _bind_arguments(
            written, args, {str(one.arg): self.value(one.value) for one in node.keywords}
        )
        made = translate_function(written, tuple(one.kind for one in args))
        self.called.append(made)
        return self.call(made.name, made.result, args)

    # Where it goes on

    def label(self) -> str:
        """A new one."""
        return f"l.{self.number()}"

    def end(self, text: str) -> None:
        """The last instruction of a row of them."""
        self.lines.append(text)
        self.ended = True

    def go(self, label: str) -> None:
        """Go on there."""
        if not self.ended:
            self.reached.add(label)
            self.end(f"br label %{label}")

    def begin(self, label: str) -> None:
        """What follows stands at a label; it is left out if nobody goes there."""
        self.go(label)
        if label in self.reached:
            self.lines.append(f"{label}:")
            self.here, self.ended = label, False

    def test(self, node: ast.expr, yes: str, no: str) -> None:
        """Go to one of two labels."""
        if isinstance(node, ast.BoolOp):
            both = isinstance(node.op, ast.And)
            for one in node.values[:-1]:
                following = self.label()
                self.test(one, *((following, no) if both else (yes, following)))
                self.begin(following)
                if self.ended:
                    return
            self.test(node.values[-1], yes, no)
        elif isinstance(node, ast.UnaryOp) and isinstance(node.op, ast.Not):
            self.test(node.operand, no, yes)
        elif isinstance(node, ast.Compare) and len(node.ops) > 1:
            left = self.value(node.left)
            for number, (way, right) in enumerate(zip(node.ops, node.comparators, strict=True)):
                value = self.value(right)
                following = yes if number == len(node.ops) - 1 else self.label()
                self.choose(self.compared(type(way), left, value), following, no)
                if following != yes:
                    self.begin(following)
                left = value
        else:
            value = self.value(node)
            if value.known is not None:
                self.go(yes if value.known else no)
            else:
                self.choose(self.truth(value), yes, no)

    def choose(self, truth: str, yes: str, no: str) -> None:
        """One of two labels by a truth value."""
        self.reached |= {yes, no}
        self.end(f"br i1 {truth}, label %{yes}, label %{no}")

    # Values that hang on branches

    def _compare(self, node: ast.Compare) -> IrValue:
        if len(node.ops) == 1:
            a, b = self.value(node.left), self.value(node.comparators[0])
            return IrValue(BOOL, self.compared(type(node.ops[0]), a, b))
        return self.branched(node, make_constant(True), make_constant(False))

    def branched(self, node: ast.expr, yes: IrValue | ast.expr, no: IrValue | ast.expr) -> IrValue:
        """One value if a test holds, and another one if not."""
        labels, after = (self.label(), self.label()), self.label()
        self.test(node, *labels)
        ways = []
        for label, one in zip(labels, (yes, no), strict=True):
            self.begin(label)
            if not self.ended:
                ways.append(self.way(one if isinstance(one, IrValue) else self.value(one), after))
        return self.joined(ways, after)

    def way(self, value: IrValue, after: str) -> tuple[IrValue, str, list[str]]:
        """A value with which it goes on elsewhere, and room for what makes it of the kind that all have."""
        room: list[str] = []
        self.lines.append(room)
        here = self.here
        self.go(after)
        return value, here, room

    def joined(self, ways: Sequence[tuple[IrValue, str, list[str]]], after: str) -> IrValue:
        """The value with which it came here."""
        self.begin(after)
        kind = ways[0][0].kind
        for value, _, _ in ways[1:]:
            kind = kinds.unify_types(kind, value.kind)
        texts, lines = [], self.lines
        for value, here, room in ways:
            self.lines = room  # type: ignore[assignment]
            texts.append(f"[{self.written(self.cast(value, kind))}, %{here}]")
        self.lines = lines
        return IrValue(kind, self.do(f"phi {kind.llvm} {', '.join(texts)}"))

    def _ifexp(self, node: ast.IfExp) -> IrValue:
        return self.branched(node.test, node.body, node.orelse)

    def _boolop(self, node: ast.BoolOp) -> IrValue:
        ways, after = [], self.label()
        for one in node.values[:-1]:
            value, following = self.value(one), self.label()
            truth, leaves = self.truth(value), self.label()
            self.choose(
                truth,
                *((following, leaves) if isinstance(node.op, ast.And) else (leaves, following)),
            )
            self.begin(leaves)
            ways.append(self.way(value, after))
            self.begin(following)
        ways.append(self.way(self.value(node.values[-1]), after))
        return self.joined(ways, after)

    # Statements

    def block(self, nodes: Sequence[ast.stmt]) -> None:
        """Statements in a row, as far as they are reached."""
        for node in nodes:
            if self.ended:
                return
            self.line = node.lineno
            write = getattr(self, f"_{type(node).__name__.lower()}", None)
            if write is None:
                raise CompileError(f"{type(node).__name__} is not compiled")
            write(node)

    def _pass(self, node: ast.Pass) -> None:
        pass

    def _expr(self, node: ast.Expr) -> None:
        if not isinstance(node.value, ast.Constant):  # a docstring
            self.value(node.value)

    def _return(self, node: ast.Return) -> None:
        if node.value is None:
            self.settled("return", VOID)
            self.end("ret void")
            return
        value = self.value(node.value)
        kind = self.settled("return", value.kind)
        self.end(f"ret {kind.llvm} {self.written(self.cast(value, kind))}")

    def settled(self, name: str, kind: JitType) -> JitType:
        """The kind that all values of a name have."""
        before = self.known.setdefault(name, kind)
        both = kinds.unify_types(before, kind)
        if both != before:
            self.known[name] = both
            raise _TypeWidenedError
        return both

    def assign(self, name: str, value: IrValue) -> None:
        """A name has a value from here on."""
        kind = self.settled(name, value.kind)
        if name not in self.variables:
            place = f"%.{self.number()}"
            self.places.append(f"{place} = alloca {kind.llvm}")
            self.variables[name] = IrValue(kind, place)
        text = self.written(self.cast(value, kind))
        self.lines.append(f"store {kind.llvm} {text}, ptr {self.variables[name].text}")

    def _assign(self, node: ast.Assign) -> None:
        value = self.value(node.value)
        for target in node.targets:
            self.give(target, value)

    def _annassign(self, node: ast.AnnAssign) -> None:
        if node.value is not None:
            self.give(node.target, self.value(node.value))

    def give(self, target: ast.expr, value: IrValue) -> None:
        """A value to what stands on the left."""
        if isinstance(target, ast.Name):
            self.assign(target.id, value)
        elif isinstance(target, ast.Tuple):
            for one, part in zip(target.elts, self.parts(value), strict=True):
                self.give(one, part)
        else:
            self.store(self.place(target), value)

    def place(self, target: ast.expr) -> IrValue:
        """Where a field or an element stands."""
        if isinstance(target, ast.Attribute):
            return self.field(self.value(target.value), target.attr)
        if isinstance(target, ast.Subscript):
            return self.element(self.value(target.value), target.slice)
        raise CompileError(f"nothing is assigned to {ast.unparse(target)}")

    def _augassign(self, node: ast.AugAssign) -> None:
        if isinstance(node.target, ast.Name):
            name = ast.copy_location(ast.Name(node.target.id, ast.Load()), node.target)
            self.assign(
                node.target.id,
                self.calculated(type(node.op), self.value(name), self.value(node.value)),
            )
            return
        place = self.place(node.target)
        self.store(place, self.calculated(type(node.op), self.load(place), self.value(node.value)))

    def _if(self, node: ast.If) -> None:
        yes, no, after = self.label(), self.label(), self.label()
        self.test(node.test, yes, no)
        for label, inside in ((yes, node.body), (no, node.orelse)):
            self.begin(label)
            self.block(inside)
            self.go(after)
        self.begin(after)

    def _while(self, node: ast.While) -> None:
        head, inside, after = self.label(), self.label(), self.label()
        self.begin(head)
        self.test(node.test, inside, after)
        self.begin(inside)
        self.loop(node, head, after)
        self.begin(after)

    def loop(self, node: ast.While | ast.For, again: str, after: str) -> None:
        """The body of a loop, and where ``continue`` and ``break`` go on."""
        if node.orelse:
            raise CompileError("a loop with else")
        self.loops.append((again, after))
        self.block(node.body)
        self.go(again)
        self.loops.pop()

    def _break(self, node: ast.Break) -> None:
        self.go(self.loops[-1][1])

    def _continue(self, node: ast.Continue) -> None:
        self.go(self.loops[-1][0])

    def _for(self, node: ast.For) -> None:
        hint = (
            _LOOP_HINTS.get(ast.unparse(node.iter.func))
            if isinstance(node.iter, ast.Call)
            else None
        )
        if hint is None or not isinstance(node.iter, ast.Call):
            self.each(node, self.parts(self.value(node.iter)))
            return
        given = [self.whole(self.value(one)) for one in node.iter.args]
        first, last = given[:2] if len(given) > 1 else (make_constant(0), given[0])
        step = given[2].known if len(given) > 2 else 1
        if not step:
            raise CompileError("the step of a range must be known beforehand")
        head, inside, again, after = self.label(), self.label(), self.label(), self.label()
        place = f"%.{self.number()}"
        self.places.append(f"{place} = alloca i64")
        self.lines.append(f"store i64 {first.text}, ptr {place}")
        self.begin(head)
        now = self.do(f"load i64, ptr {place}")
        self.choose(
            self.do(f"icmp {'slt' if step > 0 else 'sgt'} i64 {now}, {last.text}"), inside, after
        )
        self.begin(inside)
        self.give(node.target, IrValue(INT, now))
        self.loop(node, again, after)
        self.begin(again)
        if not self.ended:
            self.lines.append(f"store i64 {self.do(f'add nsw i64 {now}, {step}')}, ptr {place}")
            self.end(f"br label %{head}{hint}")
        self.begin(after)

    def each(self, node: ast.For, values: Sequence[IrValue]) -> None:
        """The same statements for each value of a tuple."""
        after = self.label()
        for value in values:
            again = self.label()
            self.give(node.target, value)
            self.loop(node, again, after)
            self.begin(again)
            if self.ended:
                break
        self.begin(after)
