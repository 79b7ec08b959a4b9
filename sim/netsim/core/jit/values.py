"""The base of all emitters: instructions, conversions, names, tuples and calls in LLVM IR."""

from __future__ import annotations

import ast
import builtins
from collections.abc import Sequence
from typing import Any

from netsim.core.jit import types as jit_types
from netsim.core.jit.exceptions import format_result_type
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

#: The integers up to this magnitude have an exact float.
MAX_EXACT_FLOAT_INTEGER = 1 << 53


class ValueEmitter:
    """Collects the instructions of one function, and tracks the values that they compute.

    Attributes:
        global_names: The globals of the Python function.
        local_names: The names of its parameters and local variables.
        lines: The instructions so far. A nested list is a placeholder before a jump,
            which receives a cast once the type at the jump's target is known.
        current_label: The label of the basic block that is being written.
        is_terminated: Whether that block has ended with a jump or a return.
        variables: The stack slot of each local. A parameter that is never assigned stays in
            its register, which is marked by `known` being True.
        assigned_on_all_paths: The locals that certainly have a value at the current instruction.
        callees: The translated functions that the body calls.
        declarations: The declarations of the external functions that it calls.
    """

    def __init__(self, global_names: dict[str, Any], local_names: set[str]) -> None:
        self.global_names, self.local_names = global_names, local_names
        self.lines: list[str | list[str]] = []
        self.current_label, self.is_terminated = ".begin", False
        self._last_id = 0
        self.variables: dict[str, IrValue] = {}
        self.assigned_on_all_paths: frozenset[str] = frozenset()
        self.callees: list[Any] = []
        self.declarations: set[str] = set()

    # Instructions

    def next_id(self) -> int:
        """Return a new number for naming a register or a label."""
        self._last_id += 1
        return self._last_id

    def emit(self, text: str) -> str:
        """Append the LLVM instruction `text`, and return the register that holds its result."""
        register = f"%.{self.next_id()}"
        self.lines.append(f"{register} = {text}")
        return register

    def cast(self, value: IrValue, kind: JitType) -> IrValue:
        """Emit a conversion of a value to another JIT type, such as from int to float.

        Only conversions that lose nothing but precision are allowed.
        """
        if value.kind == kind:
            return value
        if value.known is not None and kind == FLOAT:
            return make_constant(float(value.known))
        if value.kind == BOOL and kind in (INT, UINT):
            return IrValue(kind, self.emit(f"zext i1 {value.text} to i64"))
        if {value.kind, kind} == {INT, UINT}:
            return IrValue(kind, value.text)
        if kind == FLOAT and value.kind in (INT, UINT, BOOL):
            op = "sitofp" if value.kind == INT else "uitofp"
            return IrValue(FLOAT, self.emit(f"{op} {value.kind.llvm} {value.text} to double"))
        raise CompileError(f"cannot convert {value.kind.name} to {kind.name}")

    def widen(self, value: IrValue, kind: JitType) -> IrValue:
        """Emit the conversion of a value to the type `kind` of the variable that receives it.

        Converting an integer to a float raises `CompileError`, because the result could differ from
        Python's, which keeps the integer. Constants that a float holds exactly are allowed.
        """
        if isinstance(kind, jit_types.TupleType) and value.kind != kind:
            parts = zip(self.unpack_tuple(value), kind.kinds, strict=True)
            return self.make_tuple([self.widen(element, other) for element, other in parts])
        is_exact = isinstance(value.known, int) and abs(value.known) <= MAX_EXACT_FLOAT_INTEGER
        if (value.kind, kind) == (INT, FLOAT) and not is_exact:
            raise CompileError("a value cannot be both int and float: convert it with float()")
        return self.cast(value, kind)

    def to_int(self, value: IrValue) -> IrValue:
        """Emit the conversion of a bool or unsigned integer to a signed one. Floats are errors."""
        if value.kind not in (INT, UINT, BOOL):
            raise CompileError(f"expected an integer, got {value.kind.name}")
        if value.kind == UINT and value.known is not None:
            raise CompileError(f"{value.known} does not fit in a signed 64-bit integer")
        return self.cast(value, INT)

    def to_bool(self, value: IrValue) -> str:
        """Emit a test of whether a value is nonzero, and return the LLVM boolean (`i1`) operand."""
        if value.kind == BOOL:
            return value.text
        if value.kind == FLOAT:
            return self.emit(f"fcmp une double {value.text}, 0.0")
        return self.emit(f"icmp ne i64 {self.cast(value, INT).text}, 0")

    def declare(self, name: str, result: str, *parameter_types: str) -> None:
        """Declare an LLVM intrinsic or a C library function, given its LLVM types."""
        self.declarations.add(f"declare {result} @{name}({', '.join(parameter_types)})")

    # Names

    def resolve_global(self, node: ast.expr) -> Any:
        """Return the Python object that a global name, such as `LIMIT` or `math.pi`, refers to.

        Raise `LookupError` if the expression is not a global name, for example a local variable.
        """
        if isinstance(node, ast.Name) and node.id not in self.local_names:
            return (
                self.global_names[node.id]
                if node.id in self.global_names
                else vars(builtins)[node.id]
            )
        if isinstance(node, ast.Attribute):
            known = self.resolve_global(node.value)
            if not hasattr(known, node.attr):
                raise CompileError(f"{ast.unparse(node)} is not defined")
            return getattr(known, node.attr)
        raise LookupError

    def emit_expression(self, node: ast.expr) -> IrValue:
        """Emit the LLVM IR for a Python expression of any supported kind, and return its value."""
        try:
            result = self.resolve_global(node)
        except LookupError:
            emitter = getattr(self, f"_emit_{type(node).__name__.lower()}", None)
            if emitter is None:
                raise CompileError(f"{type(node).__name__} is not supported") from None
            emitted: IrValue = emitter(node)
            return emitted
        return make_constant(result)

    def _emit_name(self, node: ast.Name) -> IrValue:
        if node.id not in self.assigned_on_all_paths:
            raise CompileError(f"{node.id} may be used before it is assigned")
        kind, pointer, is_register = self.variables[node.id]
        return IrValue(
            kind, pointer if is_register else self.emit(f"load {kind.llvm}, ptr {pointer}")
        )

    def _emit_constant(self, node: ast.Constant) -> IrValue:
        return make_constant(node.value)

    # Tuples

    def _emit_tuple(self, node: ast.Tuple) -> IrValue:
        result: list[IrValue] = []
        for element in node.elts:
            if isinstance(element, ast.Starred):
                result += self.unpack_tuple(self.emit_expression(element.value))
            else:
                result.append(self.emit_expression(element))
        return self.make_tuple(result)

    @staticmethod
    def make_tuple(parts: Sequence[IrValue]) -> IrValue:
        """Combine IR values into one tuple value at compile time, without emitting instructions."""
        return IrValue(
            jit_types.get_tuple_type(tuple(element.kind for element in parts)), "", tuple(parts)
        )

    def unpack_tuple(self, value: IrValue) -> list[IrValue]:
        """Return the IR values of a tuple's elements, emitting code to extract them if needed."""
        kind = value.kind
        if not isinstance(kind, jit_types.TupleType):
            raise CompileError(f"{kind.name} is not a tuple")
        if value.known is not None:
            return list(value.known)
        return [
            IrValue(element, self.emit_extract_struct_member(value, index))
            for index, element in enumerate(kind.kinds)
        ]

    def emit_extract_struct_member(self, value: IrValue, index: int) -> str:
        """Emit an instruction that extracts one member of an LLVM struct. Return its register."""
        return self.emit(f"extractvalue {value.kind.llvm} {value.text}, {index}")

    def to_operand(self, value: IrValue) -> str:
        """Return a value as an instruction operand, packing a tuple into a struct if needed."""
        if not isinstance(value.kind, jit_types.TupleType) or value.known is None:
            return value.text
        text = "poison"
        for index, element in enumerate(value.known):
            member = f"{element.kind.llvm} {self.to_operand(element)}"
            text = self.emit(f"insertvalue {value.kind.llvm} {text}, {member}, {index}")
        return text

    # Calls

    def emit_call(self, function: Any, args: Sequence[IrValue]) -> tuple[IrValue, str]:
        """Emit a call to a `TranslatedFunction`.

        Return its result, and the LLVM boolean that says whether it has raised an exception.
        """
        result = function.return_type
        operands = ", ".join(f"{element.kind.llvm} {self.to_operand(element)}" for element in args)
        kind = format_result_type(result, may_raise=function.may_raise)
        text = f'call {kind} @"{function.name}"({operands})'
        if function.may_raise:
            pair = self.emit(text)
            register = "" if result == VOID else self.emit(f"extractvalue {kind} {pair}, 1")
            return IrValue(result, register), self.emit(f"extractvalue {kind} {pair}, 0")
        if result == VOID:
            self.lines.append(text)
            return IrValue(VOID, ""), "false"
        return IrValue(result, self.emit(text)), "false"

    def declare_string(self, text: str) -> str:
        """Declare a constant C string in the LLVM module, and return its name."""
        escaped = "".join(f"\\{byte:02X}" for byte in text.encode())
        name = f"@s.{text.encode().hex()}"
        kind = f"[{len(text.encode()) + 1} x i8]"
        self.declarations.add(f'{name} = private constant {kind} c"{escaped}\\00"')
        return name
