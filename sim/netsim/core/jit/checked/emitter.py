"""Translates a function like `StampEmitter`, and adds calls of the checks in `runtime`."""

from __future__ import annotations

import ast
import math
from collections.abc import Sequence
from types import FunctionType
from typing import Any

import numpy as np

from netsim.core.jit import types as jit_types
from netsim.core.jit.checked import runtime
from netsim.core.jit.checked.runtime import Frame, Violation
from netsim.core.jit.checked.stamps import CALLER_FRAME, FRAME, StampEmitter
from netsim.core.jit.compiled import call_at, call_python
from netsim.core.jit.records import (
    Table,
    list_table_fields,
    mark_cells_allocated,
    mark_cells_freed,
    mark_row_allocated,
    mark_row_freed,
    view_as_int64_array,
)
from netsim.core.jit.types import FLOAT, INT, UINT, IrValue, JitType, make_constant
from netsim.core.jit.values import MAX_EXACT_FLOAT_INTEGER

_OVERFLOW_INTRINSIC_BY_OPERATOR = {ast.Add: "sadd", ast.Sub: "ssub", ast.Mult: "smul"}
_BYTES_BY_LLVM_TYPE = {"i1": 1, "i8": 1, "i32": 4, "i64": 8, "double": 8}
_MARKING_FUNCTIONS = (mark_row_allocated, mark_row_freed, mark_cells_allocated, mark_cells_freed)


class BoundsCheckingEmitter(StampEmitter):
    """Translates one Python function to LLVM IR, adding bounds, overflow and use-after-free checks.

    Attributes:
        may_wrap: Whether integer overflow is intended in the current expression.
        root_fields: The pointers to fields of the root row, which are always valid.
        expression: The innermost expression or assignment target, to name it in an error.
    """

    def __init__(
        self, function: FunctionType, node: ast.FunctionDef, variable_types: dict[str, JitType]
    ) -> None:
        super().__init__(function, node, variable_types)
        self.parameters.append(".caller")
        self.attributes = "noinline optnone"  # Optimizing all the checks would take minutes.
        self.may_wrap = hasattr(function, "wraps_at_64_bits")
        self.root_fields: set[str] = set()
        self.expression: ast.AST = ast.Name(node.name)

    def emit_body(self, node: ast.FunctionDef, arg_types: Sequence[JitType]) -> None:
        """Emit a function's body, with a traceback frame and an exit for failed runtime checks."""
        self.allocas.append(f"{FRAME.text} = alloca [{Frame.WIDTH} x i64]")
        checker = self.emit_field_pointer(CALLER_FRAME, "checker_address").text
        for field, value in {
            "function_name_address": self.emit_string(f"{self.function.__module__} {node.name}"),
            "caller_address": self.to_address(CALLER_FRAME.text),
            "checker_address": IrValue(INT, self.emit(f"load i64, ptr {checker}")),
        }.items():
            pointer = self.emit_field_pointer(FRAME, field)
            self.lines.append(f"store i64 {value.text}, ptr {pointer.text}")
        super().emit_body(node, arg_types)
        self.lines.append(".failed:")
        self.terminate_with_return("zeroinitializer")

    def emit_assertion_error(self, text: str) -> None:
        """Emit an `AssertionError`, unless a failed check has caused it and explains it better."""
        self.emit_return_if_check_failed()
        super().emit_assertion_error(text)

    # Calls of the runtime

    def emit_string(self, text: str) -> IrValue:
        """Declare a constant C string in the LLVM module, and return its address as an IR value."""
        return self.to_address(self.declare_string(text))

    def describe_expression(self) -> IrValue:
        """Emit the source text of the expression being compiled as a C string, for error messages.

        For an indexed expression, the text is only that of the array.
        """
        node = self.expression
        return self.emit_string(
            ast.unparse(node.value if isinstance(node, ast.Subscript) else node)
        )

    def emit_pointer_check_call(self, function: Any, pointer: str, *args: IrValue | int) -> str:
        """Emit a call to a runtime checking function that takes a pointer and returns one."""
        address = self.emit_runtime_check_call(function, self.to_address(pointer), *args)
        return self.emit(f"inttoptr i64 {address.text} to ptr")

    def emit_error_if(self, instruction: str, violation: Violation) -> None:
        """Emit code that records the error `violation` if the LLVM `instruction` gives true."""
        wrong_label = self.new_label()
        end_label = self.new_label()
        self.branch(self.emit(instruction), wrong_label, end_label)
        self.start_block(wrong_label)
        self.emit_runtime_check_call(runtime.report, violation, self.describe_expression(), 0, -1)
        self.start_block(end_label)

    def emit_return_if_check_failed(self) -> None:
        """Emit code that returns from the compiled function if any runtime check has failed."""
        label = self.new_label()
        self.branch(self.emit_runtime_check_call(runtime.has_failed).text, ".failed", label)
        self.start_block(label)

    # Memory

    def emit_field_pointer(self, value: IrValue, name: str) -> IrValue:
        """Emit a pointer to the field `name` of the struct `value`.

        If the struct is a `Table` header or contains one, the pointer is always valid. It is then
        added to `root_fields`, so that accesses through it are not bounds-checked.
        """
        pointer = super().emit_field_pointer(value, name)
        assert isinstance(value.kind, jit_types.RecordType)
        if value.kind.row is Table or list_table_fields(value.kind.row):
            self.root_fields.add(pointer.text)
        return pointer

    def emit_pointer_for_load_or_store(self, pointer: str) -> str:
        """Emit bounds and use-after-free checks of a pointer, and return the pointer to use."""
        if pointer in self.root_fields:
            address = self.emit(f"and i64 {self.to_address(pointer).text}, {runtime.ADDRESS_MASK}")
            return self.emit(f"inttoptr i64 {address} to ptr")
        allowed = runtime.ALLOWS_NO_OTHER_ROWS
        if hasattr(self.function, "follows_stale_ids"):
            allowed = runtime.ALLOWS_ALL_ROWS
        elif hasattr(self.function, "accesses_free_rows"):
            allowed = runtime.ALLOWS_SCAN_OF_FREE_ROWS
        stamp = self.get_stamp(pointer)
        return self.emit_pointer_check_call(runtime.check_access, pointer, stamp, allowed)

    def emit_pointer_offset(self, pointer: str, item: str, index: str) -> str:
        """Emit the address that is `index` elements of the LLVM type `item` after `pointer`.

        The upper bits of the result identify the array, so that later accesses can be
        bounds-checked.
        """
        if hasattr(self.function, "reads_foreign_memory"):
            return super().emit_pointer_offset(pointer, item, index)
        step = IrValue(INT, index), _BYTES_BY_LLVM_TYPE[item], self.describe_expression()
        result = self.emit_pointer_check_call(runtime.offset_pointer, pointer, *step)
        return self.copy_stamp(pointer, result)

    def emit_row_address(self, root: IrValue, header_offset: int, table: Any, row: IrValue) -> str:
        """Emit the address of record number `row` in a table, and return its register.

        The upper bits of the address identify the table, so that later accesses can be
        bounds-checked. `root` is the struct that has the table as a field, at `header_offset`.
        """
        assert isinstance(root.kind, jit_types.RecordType)
        names = {offset: name for name, (offset, _) in root.kind.row.FIELDS.items()}
        name = self.emit_string(names[header_offset])
        return self.emit_pointer_check_call(
            runtime.get_tagged_row_pointer, root.text, header_offset, row, name
        )

    def emit_array_index(self, index: IrValue, size: str) -> str:
        """Emit a check that an array index is within `size`, and return the position to access."""
        name = self.describe_expression()
        return self.emit_runtime_check_call(
            runtime.check_index, index, IrValue(INT, size), name
        ).text

    def emit_pointer_index(self, index: IrValue) -> str:
        """Emit a check that the index of a raw pointer is not negative, and return the index."""
        if index.known is None:
            self.emit_error_if(f"icmp slt i64 {index.text}, 0", Violation.NEGATIVE_INDEX)
        return super().emit_pointer_index(index)

    def emit_slice(self, value: IrValue, first: str, last: str) -> IrValue:
        """Emit an array slice, with a check that `first` and `last` are in order and in bounds."""
        self.emit_error_if(f"icmp ugt i64 {first}, {last}", Violation.INVALID_SLICE)
        size = str(runtime.MAX_INDEX)
        if isinstance(value.kind, jit_types.ArrayType):
            size = self.emit_extract_struct_member(value, 1)
        self.emit_error_if(f"icmp ugt i64 {last}, {size}", Violation.INVALID_SLICE)
        return super().emit_slice(value, first, last)

    def emit_slice_start(self, value: IrValue, pointer: IrValue, first: str) -> str:
        """Emit the address of a slice. One of an array is within bounds, and needs no tag."""
        if isinstance(value.kind, jit_types.ArrayType):
            return super().emit_pointer_offset(pointer.text, value.kind.item, first)
        return super().emit_slice_start(value, pointer, first)

    def store(self, pointer: IrValue, value: IrValue) -> None:
        """Emit a store through a pointer, with an overflow check for 8-bit and 32-bit elements."""
        item = getattr(pointer.kind, "item", "")
        if item in ("i8", "i32"):
            number = self.to_int(value).text
            stored = self.emit(f"sext {item} {self.emit(f'trunc i64 {number} to {item}')} to i64")
            self.emit_error_if(f"icmp ne i64 {stored}, {number}", Violation.INTEGER_OVERFLOW)
        super().store(pointer, value)

    # Control flow

    def emit_expression(self, node: ast.expr) -> IrValue:
        """Emit the IR of an expression, and remember it so that a failed check can quote it.

        Overflow is not reported inside `np.int64(...)` or `np.uint64(...)`, where it is intended.
        """
        outer = self.expression, self.may_wrap
        self.expression = node
        if isinstance(node, ast.Call) and ast.unparse(node.func) in ("np.int64", "np.uint64"):
            self.may_wrap = True
        value = super().emit_expression(node)
        self.expression, self.may_wrap = outer
        return value

    def emit_target_pointer(self, target: ast.expr) -> IrValue:
        """Emit a pointer to an assignment's target, and remember the target for error messages."""
        self.expression = target
        return super().emit_target_pointer(target)

    def _emit_augassign(self, node: ast.AugAssign) -> None:
        self.expression = node.target
        super()._emit_augassign(node)

    def emit_loop_body(
        self, node: ast.While | ast.For, continue_label: str, end_label: str
    ) -> None:
        """Emit a loop's body, preceded by an exit that is taken once any runtime check has failed.

        Without that exit, the loop might never end.
        """
        if not self.is_terminated:
            self.emit_return_if_check_failed()
        super().emit_loop_body(node, continue_label, end_label)

    def emit_intrinsic(self, function: Any, args: list[IrValue], /, **keywords: IrValue) -> IrValue:
        """Emit a call to a function that the compiler implements itself, with runtime checks.

        The checks catch double frees, calls of a null address, and floats too large for an integer.
        """
        if function in _MARKING_FUNCTIONS:
            return self.emit_marking(args, is_free=function in (mark_row_freed, mark_cells_freed))
        if function is call_at:
            return self.emit_call_by_address(*args)
        if function is call_python:
            self.emit_return_if_check_failed()  # The address may not be the real one.
        if function in (int, np.int64) and args[0].kind == FLOAT:
            is_large = self.emit_abs_comparison("oge", args[0], 1 << 63)
            is_nan = self.emit(f"fcmp uno double {args[0].text}, 0.0")
            self.emit_error_if(f"or i1 {is_large}, {is_nan}", Violation.INTEGER_OVERFLOW)
        return super().emit_intrinsic(function, args, **keywords)

    def emit_marking(self, args: list[IrValue], *, is_free: bool) -> IrValue:
        """Emit a call of one of the `_MARKING_FUNCTIONS`, and return the ID with its new stamp."""
        place, row_id, *counts = args
        if counts:
            cells = super().emit_intrinsic(view_as_int64_array, [place])
            pointer = self.to_address(self.emit_pointer_offset(cells.text, "i64", row_id.text))
        else:
            header = self.to_address(place.text)
            pointer = self.emit_runtime_check_call(
                runtime.get_row_pointer_by_header, header, row_id
            )
        count = counts[0] if counts else 1
        old_stamp = self.get_stamp(row_id.text)
        stamp = self.emit_runtime_check_call(runtime.mark_rows, pointer, count, old_stamp, is_free)
        new_id = self.emit(f"add i64 {row_id.text}, 0")
        self.stamps[new_id] = [lambda: stamp.text]
        return IrValue(INT, new_id)

    def emit_call_by_address(self, address: IrValue, memory: IrValue, *numbers: IrValue) -> IrValue:
        """Emit a `call_at`. Code without checks ignores the frame, and returns no stamp."""
        memory = memory._replace(text=self.emit_pointer_for_load_or_store(memory.text))
        self.emit_error_if(f"icmp eq i64 {address.text}, 0", Violation.DANGLING_POINTER)
        self.emit_return_if_check_failed()
        address = self.emit_runtime_check_call(runtime.find_checked_unit, address)
        self.send_stamps(FRAME, "argument_stamps", [memory, *numbers])
        self.send_stamps(FRAME, "result_stamps", [make_constant(0)])
        frame = self.to_address(FRAME.text)
        result = super().emit_intrinsic(call_at, [address, memory, *numbers, frame])
        self.receive_stamps(FRAME, "result_stamps", [result])
        return result

    # Arithmetic

    def to_int(self, value: IrValue) -> IrValue:
        """Emit a conversion to a signed integer, with a check that an unsigned value fits."""
        if value.kind == UINT and not self.may_wrap:
            self.emit_error_if(f"icmp slt i64 {value.text}, 0", Violation.INTEGER_OVERFLOW)
        return super().to_int(value)

    def emit_comparison(self, op: type, a: IrValue, b: IrValue) -> str:
        """Emit a comparison, with a check that int-to-float rounding does not decide it."""
        if FLOAT in (a.kind, b.kind) and {a.kind, b.kind} & {INT, UINT}:
            x = self.cast(a, FLOAT)
            y = self.cast(b, FLOAT)
            is_equal = self.emit(f"fcmp oeq double {x.text}, {y.text}")
            is_large = self.emit_abs_comparison("oge", x, MAX_EXACT_FLOAT_INTEGER)
            self.emit_error_if(f"and i1 {is_equal}, {is_large}", Violation.LOSS_OF_PRECISION)
        return super().emit_comparison(op, a, b)

    def emit_external_float_function_call(self, name: str, args: Sequence[IrValue]) -> IrValue:
        """Emit a call to a math function like `log`, with a check for a NaN or infinite result."""
        result = super().emit_external_float_function_call(name, args)
        if name != "llvm.fabs.f64":
            is_wrong = self.emit_abs_comparison("ueq", result, math.inf)
            for arg in args:  # Python passes on an infinite argument, too.
                is_finite = self.emit_abs_comparison("one", self.cast(arg, FLOAT), math.inf)
                is_wrong = self.emit(f"and i1 {is_wrong}, {is_finite}")
            is_nan = self.emit(f"fcmp uno double {result.text}, 0.0")
            self.emit_error_if(f"or i1 {is_wrong}, {is_nan}", Violation.MATH_DOMAIN_ERROR)
        return result

    def emit_abs_comparison(self, predicate: str, number: IrValue, limit: float) -> str:
        """Emit a comparison of a float's absolute value with `limit`, using an `fcmp` predicate."""
        magnitude = self.emit_intrinsic(abs, [number])
        bound = make_constant(float(limit))
        return self.emit(f"fcmp {predicate} double {magnitude.text}, {bound.text}")

    def emit_binary_op(self, op: type, a: IrValue, b: IrValue) -> IrValue:
        """Emit a binary operation, with checks for overflow, division by zero and bad shifts."""
        result = super().emit_binary_op(op, a, b)
        if result.known is not None:
            return result
        if op in (ast.Div, ast.FloorDiv, ast.Mod) and not b.known:
            self.emit_error_if(f"xor i1 {self.to_bool(b)}, true", Violation.DIVISION_BY_ZERO)
        if op in (ast.LShift, ast.RShift) and b.known not in range(64):
            self.emit_error_if(
                f"icmp ugt i64 {self.cast(b, INT).text}, 63", Violation.INVALID_SHIFT
            )
        if result.kind == INT and not self.may_wrap:
            self.check_overflow(op, self.to_int(a).text, self.to_int(b).text, result.text)
        return result

    def check_overflow(self, op: type, a: str, b: str, result: str) -> None:
        """Emit a check that the operation `op` on two signed integers has not overflowed 64 bits.

        `a`, `b` and `result` are LLVM operands.
        """
        if op is ast.LShift:
            restored = self.emit(f"ashr i64 {result}, {b}")
            self.emit_error_if(f"icmp ne i64 {restored}, {a}", Violation.INTEGER_OVERFLOW)
        elif op is ast.FloorDiv:
            is_min = self.emit(f"icmp eq i64 {a}, {-1 << 63}")
            is_minus_one = self.emit(f"icmp eq i64 {b}, -1")
            self.emit_error_if(f"and i1 {is_min}, {is_minus_one}", Violation.INTEGER_OVERFLOW)
        elif op in _OVERFLOW_INTRINSIC_BY_OPERATOR:
            name = f"llvm.{_OVERFLOW_INTRINSIC_BY_OPERATOR[op]}.with.overflow.i64"
            self.declare(name, "{i64, i1}", "i64", "i64")
            pair = self.emit(f"call {{i64, i1}} @{name}(i64 {a}, i64 {b})")
            self.emit_error_if(f"extractvalue {{i64, i1}} {pair}, 1", Violation.INTEGER_OVERFLOW)
