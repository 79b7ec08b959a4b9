"""Translates arithmetic and comparisons to LLVM IR.

The results are those of Python as long as integers fit in 64 bits, indices are valid and Python
would not raise an exception. Only the checked build tests these conditions.
"""

from __future__ import annotations

import ast
import operator
from collections.abc import Sequence
from typing import Any

from netsim.core.jit.access import AccessEmitter
from netsim.core.jit.types import BOOL, FLOAT, INT, UINT, CompileError, IrValue, make_constant

#: The operators for constant folding.
_CONSTANT_FOLDING_OPERATORS: dict[type, Any] = {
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
_LLVM_INT_INSTRUCTION_BY_OPERATOR: dict[type, str] = {
    ast.Add: "add",
    ast.Sub: "sub",
    ast.Mult: "mul",
    ast.LShift: "shl",
    ast.BitAnd: "and",
    ast.BitOr: "or",
    ast.BitXor: "xor",
}
_LLVM_FLOAT_INSTRUCTION_BY_OPERATOR = {
    ast.Add: "fadd",
    ast.Sub: "fsub",
    ast.Mult: "fmul",
    ast.Div: "fdiv",
}
_LLVM_PREDICATE_BY_COMPARISON = {
    ast.Eq: "eq",
    ast.NotEq: "ne",
    ast.Lt: "lt",
    ast.LtE: "le",
    ast.Gt: "gt",
    ast.GtE: "ge",
}

#: Python's `divmod`. LLVM's `sdiv` rounds toward zero, and traps on division by zero and overflow.
FLOOR_DIVMOD_IR = """
define internal {i64, i64} @floored(i64 %a, i64 %b) alwaysinline nounwind {
entry:
  %is_positive = icmp sgt i64 %b, 0
  br i1 %is_positive, label %positive, label %other
positive:
  ; A 64-bit division takes up to 90 cycles, and most divisors are counts such as 1, 2 or 16.
  %mask = sub i64 %b, 1
  %other_bits = and i64 %b, %mask
  %is_power_of_two = icmp eq i64 %other_bits, 0
  br i1 %is_power_of_two, label %shift, label %divide
shift:
  %bits = call i64 @llvm.cttz.i64(i64 %b, i1 true)
  %shifted = ashr i64 %a, %bits
  %masked = and i64 %a, %mask
  br label %done
divide:
  ; For a negative a, a // b is ~(~a // b).
  %sign = ashr i64 %a, 63
  %magnitude = xor i64 %a, %sign
  %unsigned = call i64 @divided(i64 %magnitude, i64 %b)
  %divided = xor i64 %unsigned, %sign
  br label %multiply
other:
  %rare = call i64 @floored_by_nonpositive(i64 %a, i64 %b)
  br label %multiply
multiply:
  %q = phi i64 [%divided, %divide], [%rare, %other]
  %product = mul i64 %q, %b
  %difference = sub i64 %a, %product
  %by_zero = icmp eq i64 %b, 0
  %r = select i1 %by_zero, i64 0, i64 %difference
  br label %done
done:
  %quotient = phi i64 [%shifted, %shift], [%q, %multiply]
  %remainder = phi i64 [%masked, %shift], [%r, %multiply]
  %first = insertvalue {i64, i64} poison, i64 %quotient, 0
  %both = insertvalue {i64, i64} %first, i64 %remainder, 1
  ret {i64, i64} %both
}

declare i1 @llvm.is.constant.i64(i64)

define internal i64 @divided(i64 %a, i64 %b) alwaysinline nounwind {
entry:
  ; LLVM turns a division by a constant into a multiplication.
  %is_constant = call i1 @llvm.is.constant.i64(i64 %b)
  %is_large = icmp uge i64 %a, 4503599627370496
  %needs_integers = or i1 %is_constant, %is_large
  br i1 %needs_integers, label %integers, label %floats, !prof !{!"branch_weights", i32 1, i32 99}
integers:
  %quotient = udiv i64 %a, %b
  ret i64 %quotient
floats:
  ; This is several times faster. Below 2**52, rounding cannot reach the next integer.
  %x = sitofp i64 %a to double
  %y = sitofp i64 %b to double
  %ratio = fdiv double %x, %y
  %truncated = fptosi double %ratio to i64
  ret i64 %truncated
}

define internal i64 @floored_by_nonpositive(i64 %a, i64 %b) cold noinline nounwind {
entry:
  %by_zero = icmp eq i64 %b, 0
  br i1 %by_zero, label %zero, label %negative
zero:
  ret i64 0
negative:
  ; a // b is -a // -b, and ~(-a) is a - 1.
  %is_positive = icmp sgt i64 %a, 0
  %sign = sext i1 %is_positive to i64
  %minus_a = sub i64 0, %a
  %minus_b = sub i64 0, %b
  %magnitude = xor i64 %minus_a, %sign
  %unsigned = udiv i64 %magnitude, %minus_b
  %quotient = xor i64 %unsigned, %sign
  ret i64 %quotient
}
"""


class ExpressionEmitter(AccessEmitter):
    """Adds the operators, and so translates every expression that needs no branch."""

    def _emit_binop(self, node: ast.BinOp) -> IrValue:
        return self.emit_binary_op(
            type(node.op), self.emit_expression(node.left), self.emit_expression(node.right)
        )

    def emit_binary_op(self, op: type, a: IrValue, b: IrValue) -> IrValue:
        """Emit the IR for an arithmetic or bitwise operation on `a` and `b`.

        If both operands are constants, the result is computed at compile time instead.
        """
        _reject_unsupported_operation(op, a, b)
        if a.known is not None and b.known is not None:
            return _fold_constants(op, a.known, b.known)
        if op is ast.Pow:
            self.declare("llvm.pow.f64", "double", "double", "double")
            return self.emit_external_float_function_call("llvm.pow.f64", [a, b])
        if op is ast.Div or FLOAT in (a.kind, b.kind):
            if op not in _LLVM_FLOAT_INSTRUCTION_BY_OPERATOR:
                raise CompileError(f"{op.__name__} is not supported for floats")
            x = self.cast(a, FLOAT)
            y = self.cast(b, FLOAT)
            return IrValue(
                FLOAT,
                self.emit(f"{_LLVM_FLOAT_INSTRUCTION_BY_OPERATOR[op]} double {x.text}, {y.text}"),
            )
        if a.kind == b.kind == BOOL and op in (ast.BitAnd, ast.BitOr, ast.BitXor):
            return IrValue(
                BOOL, self.emit(f"{_LLVM_INT_INSTRUCTION_BY_OPERATOR[op]} i1 {a.text}, {b.text}")
            )
        if UINT in (a.kind, b.kind) and a.kind != b.kind:
            raise CompileError("cannot mix signed and unsigned integers")
        kind = UINT if a.kind == UINT else INT
        x, y = (a, b) if kind == UINT else (self.to_int(a), self.to_int(b))
        if op is ast.RShift:
            return IrValue(
                kind, self.emit(f"{'lshr' if kind == UINT else 'ashr'} i64 {x.text}, {y.text}")
            )
        if op in (ast.FloorDiv, ast.Mod):
            if kind == UINT:
                raise CompileError("division of unsigned integers is not supported")
            pair = self.emit(f"call {{i64, i64}} @floored(i64 {x.text}, i64 {y.text})")
            return IrValue(
                kind, self.emit(f"extractvalue {{i64, i64}} {pair}, {int(op is ast.Mod)}")
            )
        return IrValue(
            kind, self.emit(f"{_LLVM_INT_INSTRUCTION_BY_OPERATOR[op]} i64 {x.text}, {y.text}")
        )

    def _emit_unaryop(self, node: ast.UnaryOp) -> IrValue:
        value = self.emit_expression(node.operand)
        op = type(node.op)
        if value.known is not None:
            return _fold_constants(op, value.known)
        if op is ast.Not:
            return IrValue(BOOL, self.emit(f"xor i1 {self.to_bool(value)}, true"))
        if op is ast.UAdd:
            return value
        if op is ast.USub and value.kind == FLOAT:
            return IrValue(FLOAT, self.emit(f"fneg double {value.text}"))
        kind = UINT if value.kind == UINT else INT
        if op is ast.USub:
            return self.emit_binary_op(ast.Sub, IrValue(kind, "0"), value)
        return self.emit_binary_op(ast.BitXor, IrValue(kind, "-1"), value)

    def emit_comparison(self, op: type, a: IrValue, b: IrValue) -> str:
        """Emit the IR for a comparison or an `in` test, and return the register with its result."""
        if op in (ast.In, ast.NotIn):
            result = "false"
            for element in self.unpack_tuple(b):
                result = self.emit(f"or i1 {result}, {self.emit_comparison(ast.Eq, a, element)}")
            return result if op is ast.In else self.emit(f"xor i1 {result}, true")
        if op not in _LLVM_PREDICATE_BY_COMPARISON:
            raise CompileError(f"{op.__name__} is not supported")
        name = _LLVM_PREDICATE_BY_COMPARISON[op]
        if FLOAT in (a.kind, b.kind):
            x = self.cast(a, FLOAT)
            y = self.cast(b, FLOAT)
            return self.emit(f"fcmp {'u' if name == 'ne' else 'o'}{name} double {x.text}, {y.text}")
        if a.kind == UINT and isinstance(b.known, int) and b.known >= 0:
            b = self.cast(b, UINT)
        if UINT in (a.kind, b.kind) and a.kind != b.kind:
            raise CompileError("cannot mix signed and unsigned integers")
        if name in ("eq", "ne"):
            sign = ""
        elif a.kind == UINT:
            sign = "u"
        else:
            sign = "s"
        x, y = (a, b) if a.kind == UINT else (self.to_int(a), self.to_int(b))
        return self.emit(f"icmp {sign}{name} i64 {x.text}, {y.text}")

    def emit_external_float_function_call(self, name: str, args: Sequence[IrValue]) -> IrValue:
        """Emit a call to an external math function whose arguments and result are floats."""
        operands = ", ".join(f"double {self.cast(element, FLOAT).text}" for element in args)
        return IrValue(FLOAT, self.emit(f"call double @{name}({operands})"))


def _reject_unsupported_operation(op: type, a: IrValue, b: IrValue) -> None:
    """Raise `CompileError` for an operation that cannot give Python's result in compiled code.

    These are division by a constant zero, `int ** int`, and a constant shift outside 0 to 63 bits.
    """
    is_constant = a.known is not None and b.known is not None
    if op in (ast.Div, ast.FloorDiv, ast.Mod) and b.known == 0:
        raise CompileError("division by zero")
    if op is ast.Pow and FLOAT not in (a.kind, b.kind) and not is_constant:
        raise CompileError("int ** int is not supported: multiply, shift or use float()")
    if op in (ast.LShift, ast.RShift) and b.known not in (None, *range(64)) and not is_constant:
        raise CompileError("a shift must be by 0 to 63 bits")


def _fold_constants(op: type, *operands: Any) -> IrValue:
    try:
        return make_constant(_CONSTANT_FOLDING_OPERATORS[op](*operands))
    except (ArithmeticError, LookupError, TypeError, ValueError) as error:
        raise CompileError(f"invalid constant expression: {error}") from None
