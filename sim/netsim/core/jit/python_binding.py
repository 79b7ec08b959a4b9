"""How Python calls compiled code: as one of its built-in functions, which takes objects and gives one.

The code itself looks whether its arguments are what it was made for: to ask that in Python takes longer than most of these functions.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Sequence
from typing import Any

import numpy as np

from netsim.core.jit import types as kinds
from netsim.core.jit.expressions import ExpressionEmitter
from netsim.core.jit.statements import TranslatedFunction
from netsim.core.jit.types import BOOL, FLOAT, INT, UINT, VOID, CompileError, IrValue, JitType

ENTRY_SYMBOL = "entry"
#: What a call gives whose arguments are something else.
TYPE_MISMATCH = object()
#: Of numbers in arrays NumPy's types, which it tells by a letter.
DTYPES_BY_LLVM_TYPE = {
    "i64": (np.int64,),
    "i32": (np.int32,),
    "i8": (np.int8, np.bool_),
    "double": (np.float64,),
}
#: Functions of Python's own that make numbers of objects, and objects of numbers.
_UNBOX_FUNCTIONS = {
    INT: "PyLong_AsUnsignedLongLongMask",
    UINT: "PyLong_AsUnsignedLongLongMask",
    FLOAT: "PyFloat_AsDouble",
}
_BOX_FUNCTIONS = {
    INT: "PyLong_FromLongLong",
    UINT: "PyLong_FromUnsignedLongLong",
    FLOAT: "PyFloat_FromDouble",
    BOOL: "PyBool_FromLong",
}


class _PyMethodDef(ctypes.Structure):
    """``PyMethodDef``."""

    _fields_ = (
        ("name", ctypes.c_char_p),
        ("code", ctypes.c_void_p),
        ("flags", ctypes.c_int),
        ("doc", ctypes.c_char_p),
    )


METH_FASTCALL = 0x80


def make_builtin_function(address: int, args: Sequence[Any]) -> Callable[..., Any]:
    """The function whose code (`emit_python_entry`) is at an address, for arguments of these types."""
    method = _PyMethodDef(b"compiled", address, METH_FASTCALL, None)
    # It is never freed: Python looks at it when the function goes, which may be the last thing that a process does.
    ctypes.pythonapi.Py_IncRef(ctypes.py_object(method))
    make = ctypes.pythonapi.PyCFunction_NewEx
    make.restype, make.argtypes = (
        ctypes.py_object,
        (ctypes.c_void_p, ctypes.py_object, ctypes.c_void_p),
    )
    made: Callable[..., Any] = make(
        ctypes.byref(method), (TYPE_MISMATCH, None, *map(type, args)), None
    )
    return made


def emit_python_entry(made: TranslatedFunction, given: tuple[JitType, ...]) -> tuple[str, str]:
    """What Python calls: its text, and the name of what it gives."""
    if made.result not in (*_BOX_FUNCTIONS, VOID):
        raise CompileError(f"{made.name} gives {made.result.name} to Python")
    body = ExpressionEmitter({}, set())
    unfit, nothing, *types = (
        body.behind("%known", tuple.__basicsize__ + 8 * place) for place in range(2 + len(given))
    )
    body.lines.append(
        f"%as_many = icmp eq i64 %count, {len(given)}\nbr i1 %as_many, label %many, label %unfit\nmany:"
    )
    objects = [
        body.do(f"load ptr, ptr {body.do(f'getelementptr ptr, ptr %given, i64 {k}')}")
        for k in range(len(given))
    ]
    same = [
        body.do(f"icmp eq ptr {body.behind(one, object.__basicsize__ - 8)}, {expected}")
        for one, expected in zip(objects, types, strict=True)
    ]
    _emit_guard(body, same, "types")
    arrays = [
        (one, kind)
        for one, kind in zip(objects, given, strict=True)
        if isinstance(kind, kinds.ArrayType)
    ]
    _emit_guard(
        body,
        [text for one, kind in arrays for text in _emit_array_checks(body, one, kind)],
        "arrays",
    )
    found = body.call(
        made.name,
        made.result,
        [_emit_unbox(body, *one) for one in zip(objects, given, strict=True)],
    )
    if found.kind == VOID:
        body.lines.append(f"call void @Py_IncRef(ptr {nothing})\nret ptr {nothing}")
    else:
        number = body.whole(found) if found.kind == BOOL else found
        body.declare(_BOX_FUNCTIONS[found.kind], "ptr", number.kind.llvm)
        body.lines.append(
            f"ret ptr {body.do(f'call ptr @{_BOX_FUNCTIONS[found.kind]}({number.kind.llvm} {number.text})')}"
        )
    body.declare("Py_IncRef", "void", "ptr")
    body.lines.append(f"unfit:\ncall void @Py_IncRef(ptr {unfit})\nret ptr {unfit}")
    lines = "\n".join(map(str, body.lines))
    text = (
        f"define ptr @{ENTRY_SYMBOL}(ptr %known, ptr %given, i64 %count) nounwind {{\n{lines}\n}}\n"
    )
    return "\n".join([*sorted(body.declared), text]), made.result.name


def _emit_guard(body: ExpressionEmitter, tests: Sequence[str], label: str) -> None:
    """What follows is done if all of these are true."""
    whole = "true"
    for one in tests:
        whole = body.do(f"and i1 {whole}, {one}")
    body.lines.append(f"br i1 {whole}, label %{label}, label %unfit\n{label}:")


def _emit_array_checks(body: ExpressionEmitter, array: str, kind: kinds.ArrayType) -> list[str]:
    """Whether an array (``PyArrayObject``) has such numbers, so many dimensions, and no gaps."""
    begin = object.__basicsize__
    letter_at = body.do(f"getelementptr i8, ptr {body.behind(array, begin + 40)}, i64 {begin + 9}")
    letter = body.do(f"load i8, ptr {letter_at}")
    same = [
        body.do(f"icmp eq i8 {letter}, {ord(np.dtype(one).char)}")
        for one in DTYPES_BY_LLVM_TYPE[kind.item]
    ]
    count = body.do(f"load i32, ptr {body.do(f'getelementptr i8, ptr {array}, i64 {begin + 8}')}")
    flags = body.do(f"load i32, ptr {body.do(f'getelementptr i8, ptr {array}, i64 {begin + 48}')}")
    return [
        same[0] if len(same) == 1 else body.do(f"or i1 {same[0]}, {same[1]}"),
        body.do(f"icmp eq i32 {count}, {kind.dimensions}"),
        body.do(f"trunc i32 {flags} to i1"),
    ]


def _emit_unbox(body: ExpressionEmitter, one: str, kind: JitType) -> IrValue:
    """What a function gets for an object."""
    if kind not in _UNBOX_FUNCTIONS:
        return body.value_in(one, kind)
    body.declare(_UNBOX_FUNCTIONS[kind], kind.llvm, "ptr")
    return IrValue(kind, body.do(f"call {kind.llvm} @{_UNBOX_FUNCTIONS[kind]}(ptr {one})"))
