"""The functions that the compiler translates itself, such as `min`, `int` and `math.log`."""

from __future__ import annotations

import ast
import math
from collections.abc import Callable
from typing import Any

import numpy as np

from netsim.core.jit import types as jit_types
from netsim.core.jit.expressions import ExpressionEmitter
from netsim.core.jit.types import FLOAT, INT, UINT, CompileError, IrValue, make_constant

#: Emits inline instructions in place of a call. It receives the `ExpressionEmitter` and a list of
#: the positional arguments, followed by any keyword arguments.
IntrinsicEmitter = Callable[..., IrValue]
INTRINSIC_EMITTER_BY_FUNCTION: dict[Any, IntrinsicEmitter] = {}


def register_intrinsic(*functions: Any) -> Callable[[IntrinsicEmitter], IntrinsicEmitter]:
    """Return a decorator that registers how the compiler translates calls of `functions`.

    The decorated function emits the LLVM instructions that take the place of each such call.
    """

    def register(emitter: IntrinsicEmitter) -> IntrinsicEmitter:
        for function in functions:
            INTRINSIC_EMITTER_BY_FUNCTION[function] = emitter
        return emitter

    return register


def _make_min_max_emitter(op: type) -> IntrinsicEmitter:
    def emitter(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
        """Emit the IR for `min` or `max`. As in Python, the first of equal arguments wins."""
        if len(args) < 2:
            raise CompileError("min and max need at least two arguments")
        best = args[0]
        for element in args[1:]:
            kind = jit_types.unify_types(best.kind, element.kind)
            best = body.widen(best, kind)
            element = body.widen(element, kind)
            better = body.emit_comparison(op, element, best)
            text = f"select i1 {better}, {kind.llvm} {element.text}, {kind.llvm} {best.text}"
            best = IrValue(kind, body.emit(text))
        return best

    return emitter


INTRINSIC_EMITTER_BY_FUNCTION[min] = _make_min_max_emitter(ast.Lt)
INTRINSIC_EMITTER_BY_FUNCTION[max] = _make_min_max_emitter(ast.Gt)


def _register_math_function(function: Any, name: str) -> None:
    def emitter(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
        if len(args) != 1:
            raise CompileError(f"{function.__name__} takes one argument")
        body.declare(name, "double", "double")
        return body.emit_external_float_function_call(name, args)

    INTRINSIC_EMITTER_BY_FUNCTION[function] = emitter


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
        return body.emit_external_float_function_call("llvm.fabs.f64", args)
    number = body.to_int(args[0]).text
    is_negative = body.emit(f"icmp slt i64 {number}, 0")
    negated = body.emit_binary_op(ast.Sub, make_constant(0), IrValue(INT, number)).text
    return IrValue(INT, body.emit(f"select i1 {is_negative}, i64 {negated}, i64 {number}"))


@register_intrinsic(int, np.int64)
def _emit_int_conversion(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    if args[0].kind == FLOAT:
        return IrValue(INT, body.emit(f"fptosi double {args[0].text} to i64"))
    return body.to_int(args[0])


@register_intrinsic(np.uint64)
def _emit_uint_conversion(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    if args[0].kind == FLOAT:
        raise CompileError("cannot convert a float to an unsigned integer")
    return IrValue(UINT, body.cast(args[0], UINT).text)


@register_intrinsic(float, np.float64)
def _emit_float_conversion(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    return body.cast(args[0], FLOAT)


@register_intrinsic(len)
def _emit_len(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    if isinstance(args[0].kind, jit_types.TupleType):
        return make_constant(len(args[0].kind.kinds))
    if not isinstance(args[0].kind, jit_types.ArrayType):
        raise CompileError(f"{args[0].kind.name} has no length")
    return IrValue(INT, body.emit_extract_struct_member(args[0], 1))


def emit_bit_length(body: ExpressionEmitter, number: IrValue) -> IrValue:
    """Emit the LLVM instructions that compute Python's `int.bit_length()` of a number."""
    body.declare("llvm.ctlz.i64", "i64", "i64", "i1")
    zeros = body.emit(
        f"call i64 @llvm.ctlz.i64(i64 {_emit_abs(body, [body.to_int(number)]).text}, i1 false)"
    )
    return IrValue(INT, body.emit(f"sub i64 64, {zeros}"))
