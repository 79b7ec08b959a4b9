"""Exposes compiled code to Python as a built-in function.

The generated wrapper checks the types of its arguments itself. Checking them in Python would take
longer than most of the compiled functions do.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Sequence
from typing import Any

import numpy as np

from netsim.core.jit import types as jit_types
from netsim.core.jit.expressions import ExpressionEmitter
from netsim.core.jit.statements import TranslatedFunction
from netsim.core.jit.types import BOOL, FLOAT, INT, UINT, VOID, CompileError, IrValue, JitType

ENTRY_WRAPPER_SYMBOL_NAME = "entry"
#: The wrapper returns this if the arguments do not have the types that it was compiled for.
TYPE_MISMATCH_SENTINEL = object()
#: The NumPy type of each LLVM element type.
DTYPE_BY_LLVM_TYPE = {
    "i64": np.int64,
    "i32": np.int32,
    "i8": np.int8,
    "i1": np.bool_,
    "double": np.float64,
}
#: The CPython API functions that convert objects to numbers, and numbers to objects.
_CPYTHON_UNBOX_FUNCTION_BY_TYPE = {
    INT: "PyLong_AsUnsignedLongLongMask",
    UINT: "PyLong_AsUnsignedLongLongMask",
    FLOAT: "PyFloat_AsDouble",
}
_CPYTHON_BOX_FUNCTION_BY_TYPE = {
    INT: "PyLong_FromLongLong",
    UINT: "PyLong_FromUnsignedLongLong",
    FLOAT: "PyFloat_FromDouble",
    BOOL: "PyBool_FromLong",
}


class _PyMethodDef(ctypes.Structure):
    """CPython's description of a built-in function."""

    _fields_ = (
        ("name", ctypes.c_char_p),
        ("code", ctypes.c_void_p),
        ("flags", ctypes.c_int),
        ("doc", ctypes.c_char_p),
    )


METH_FASTCALL = 0x80


def make_builtin_function(address: int, args: Sequence[Any]) -> Callable[..., Any]:
    """Create a Python built-in function that calls the compiled wrapper at `address`.

    The wrapper comes from `emit_wrapper_for_python_callers` and accepts arguments of the same types
    as `args`.
    """
    method = _PyMethodDef(b"compiled", address, METH_FASTCALL, None)
    # Leak the struct. Python reads it when it frees the function, possibly during shutdown.
    ctypes.pythonapi.Py_IncRef(ctypes.py_object(method))
    make = ctypes.pythonapi.PyCFunction_NewEx
    make.restype = ctypes.py_object
    make.argtypes = (ctypes.c_void_p, ctypes.py_object, ctypes.c_void_p)
    function: Callable[..., Any] = make(
        ctypes.byref(method), (TYPE_MISMATCH_SENTINEL, None, *map(type, args)), None
    )
    return function


def emit_wrapper_for_python_callers(
    function: TranslatedFunction, arg_types: tuple[JitType, ...]
) -> str:
    """Return the LLVM IR of a wrapper through which Python calls a compiled function.

    The wrapper checks the argument types, converts the arguments to native values, and converts the
    result to a Python object. It uses CPython's `METH_FASTCALL` calling convention.
    """
    if function.return_type not in (*_CPYTHON_BOX_FUNCTION_BY_TYPE, VOID):
        raise CompileError(f"{function.name} cannot return {function.return_type.name} to Python")
    body = ExpressionEmitter({}, set())
    # `self` is the tuple that `make_builtin_function` binds to the function.
    mismatch, none, *types = (
        body.emit_load_pointer_at_offset("%self", tuple.__basicsize__ + 8 * index)
        for index in range(2 + len(arg_types))
    )
    _emit_argument_type_guard(
        body, [body.emit(f"icmp eq i64 %count, {len(arg_types)}")], "count_ok"
    )
    objects = [
        body.emit(f"load ptr, ptr {body.emit(f'getelementptr ptr, ptr %args, i64 {k}')}")
        for k in range(len(arg_types))
    ]
    matches = [
        body.emit(
            "icmp eq ptr "
            f"{body.emit_load_pointer_at_offset(obj, object.__basicsize__ - 8)}, {expected}"
        )
        for obj, expected in zip(objects, types, strict=True)
    ]
    _emit_argument_type_guard(body, matches, "types")
    arrays = [
        (obj, kind)
        for obj, kind in zip(objects, arg_types, strict=True)
        if isinstance(kind, jit_types.ArrayType)
    ]
    _emit_argument_type_guard(
        body,
        [text for obj, kind in arrays for text in _emit_array_checks(body, obj, kind)],
        "arrays",
    )
    args = [_emit_unbox(body, *obj) for obj in zip(objects, arg_types, strict=True)]
    if function.releases_gil:
        body.declare("PyEval_SaveThread", "ptr")
        body.lines.append("%thread = call ptr @PyEval_SaveThread()")
    result, has_raised = body.emit_call(function, args)
    if function.releases_gil:
        body.declare("PyEval_RestoreThread", "void", "ptr")
        body.lines.append("call void @PyEval_RestoreThread(ptr %thread)")
    body.lines.append(f"br i1 {has_raised}, label %raised, label %returned")
    body.lines.append("raised:\nret ptr null\nreturned:")
    if result.kind == VOID:
        body.lines.append(f"call void @Py_IncRef(ptr {none})\nret ptr {none}")
    else:
        number = body.to_int(result) if result.kind == BOOL else result
        body.declare(_CPYTHON_BOX_FUNCTION_BY_TYPE[result.kind], "ptr", number.kind.llvm)
        box_function = _CPYTHON_BOX_FUNCTION_BY_TYPE[result.kind]
        box = f"call ptr @{box_function}({number.kind.llvm} {number.text})"
        body.lines.append(f"ret ptr {body.emit(box)}")
    body.declare("Py_IncRef", "void", "ptr")
    body.lines.append(f"mismatch:\ncall void @Py_IncRef(ptr {mismatch})\nret ptr {mismatch}")
    lines = "\n".join(map(str, body.lines))
    text = (
        f"define ptr @{ENTRY_WRAPPER_SYMBOL_NAME}(ptr %self, ptr %args, i64 %count) nounwind "
        f"{{\n{lines}\n}}\n"
    )
    return "\n".join([*sorted(body.declarations), text])


def _emit_argument_type_guard(
    body: ExpressionEmitter, conditions: Sequence[str], label: str
) -> None:
    """Emit a branch that rejects a call from Python unless all `conditions` are true.

    For a rejected call, the generated code returns `TYPE_MISMATCH_SENTINEL`. Otherwise it continues
    in a new block named `label`.
    """
    all_true = "true"
    for obj in conditions:
        all_true = body.emit(f"and i1 {all_true}, {obj}")
    body.lines.append(f"br i1 {all_true}, label %{label}, label %mismatch\n{label}:")


def _emit_array_checks(body: ExpressionEmitter, array: str, kind: jit_types.ArrayType) -> list[str]:
    """Emit checks that a NumPy array argument has the expected type.

    Return three LLVM booleans, which say whether the dtype matches, whether the number of
    dimensions matches, and whether the array is C-contiguous.
    """
    header_bytes = object.__basicsize__
    dtype = body.emit_load_pointer_at_offset(array, header_bytes + 40)
    dtype_char_pointer = body.emit(f"getelementptr i8, ptr {dtype}, i64 {header_bytes + 9}")
    dtype_char = body.emit(f"load i8, ptr {dtype_char_pointer}")
    count = body.emit(
        f"load i32, ptr {body.emit(f'getelementptr i8, ptr {array}, i64 {header_bytes + 8}')}"
    )
    flags = body.emit(
        f"load i32, ptr {body.emit(f'getelementptr i8, ptr {array}, i64 {header_bytes + 48}')}"
    )
    return [
        body.emit(f"icmp eq i8 {dtype_char}, {ord(np.dtype(DTYPE_BY_LLVM_TYPE[kind.item]).char)}"),
        body.emit(f"icmp eq i32 {count}, {kind.dimensions}"),
        body.emit(f"trunc i32 {flags} to i1"),
    ]


def _emit_unbox(body: ExpressionEmitter, obj: str, kind: JitType) -> IrValue:
    """Emit the IR that converts the Python object `obj` to a native value of the type `kind`."""
    if kind not in _CPYTHON_UNBOX_FUNCTION_BY_TYPE:
        return body.unbox_object(obj, kind)
    body.declare(_CPYTHON_UNBOX_FUNCTION_BY_TYPE[kind], kind.llvm, "ptr")
    return IrValue(
        kind, body.emit(f"call {kind.llvm} @{_CPYTHON_UNBOX_FUNCTION_BY_TYPE[kind]}(ptr {obj})")
    )
