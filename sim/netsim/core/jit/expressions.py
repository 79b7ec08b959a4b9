"""Translates Python expressions to LLVM IR: arithmetic, comparisons, rows, arrays and calls.

The results are those of Python as long as integers fit in 64 bits, indices are valid and Python
would not raise an exception. Only the checked build tests these conditions.
"""

from __future__ import annotations

import ast
import builtins
import math
import operator
from collections.abc import Callable, Sequence
from typing import Any

import numpy as np

from netsim.core.jit import types as jit_types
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

#: Emits inline instructions in place of a call. It receives the `ExpressionEmitter` and a list of
#: the positional arguments, followed by any keyword arguments.
IntrinsicEmitter = Callable[..., IrValue]
INTRINSIC_EMITTER_BY_FUNCTION: dict[Any, IntrinsicEmitter] = {}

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
#: Array element types that are sign-extended to 64 bits when loaded.
_NARROW_INT_TYPES = ("i32", "i8")
#: The integers up to this magnitude have an exact float.
MAX_EXACT_FLOAT_INTEGER = 1 << 53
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


class ExpressionEmitter:
    """Translates Python expressions to LLVM IR, collecting the instructions of one function.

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

    # Tuples, rows and arrays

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

    def _emit_attribute(self, node: ast.Attribute) -> IrValue:
        value = self.emit_expression(node.value)
        kind = value.kind
        if isinstance(kind, jit_types.RecordType):
            pointer = self.emit_field_pointer(value, node.attr)
            return pointer if isinstance(pointer.kind, jit_types.RecordType) else self.load(pointer)
        if isinstance(kind, jit_types.NamedTupleType):
            for number, (name, field_type) in enumerate(kind.fields):
                if name == node.attr:
                    return self.unbox_object(
                        self.emit_load_pointer_at_offset(
                            value.text, tuple.__basicsize__ + 8 * number
                        ),
                        field_type,
                    )
        if isinstance(kind, jit_types.ArrayType) and node.attr == "shape":
            return self.make_tuple(
                [
                    IrValue(INT, self.emit_extract_struct_member(value, 1 + k))
                    for k in range(kind.dimensions)
                ]
            )
        raise CompileError(f"{kind.name} has no attribute {node.attr}")

    def emit_field_pointer(self, value: IrValue, name: str) -> IrValue:
        """Emit a pointer to a named field of a `Row` struct.

        If the field is a nested row, the pointer has the type of that row.
        """
        if not isinstance(value.kind, jit_types.RecordType) or name not in value.kind.row.FIELDS:
            raise CompileError(f"{value.kind.name} has no field {name}")
        offset, field_type = value.kind.row.FIELDS[name]
        text = (
            self.emit(f"getelementptr inbounds i64, ptr {value.text}, i64 {offset}")
            if offset
            else value.text
        )
        if field_type is None:
            return IrValue(jit_types.get_pointer_type("i64"), text)
        # All tables share their base class here, so a function that takes one is compiled once.
        return IrValue(
            jit_types.get_record_type(
                field_type if field_type.ITEM_TYPE is None else field_type.__base__
            ),
            text,
        )

    def emit_load_pointer_at_offset(self, pointer: str, offset_bytes: int) -> str:
        """Emit a load of the pointer that is stored `offset_bytes` into a Python object.

        `pointer` is the address of the object. The stored pointer must never change. Return the
        register that holds it.
        """
        address = self.emit(f"getelementptr inbounds i8, ptr {pointer}, i64 {offset_bytes}")
        return self.emit(f"load ptr, ptr {address}, !invariant.load !0")

    def unbox_object(self, pointer: str, kind: JitType) -> IrValue:
        """Convert a pointer to a Python named tuple, row view or NumPy array to a value.

        This relies on the C layouts of ctypes' `CDataObject` and NumPy's `PyArrayObject`. Both
        begin with the data pointer, and an array continues with its number of dimensions and its
        shape.
        """
        if not isinstance(kind, jit_types.ArrayType):
            return IrValue(
                kind,
                self.emit_load_pointer_at_offset(pointer, object.__basicsize__)
                if isinstance(kind, jit_types.RecordType)
                else pointer,
            )
        data = self.emit_load_pointer_at_offset(pointer, object.__basicsize__)
        text = self.emit(f"insertvalue {kind.llvm} poison, ptr {data}, 0")
        sizes = self.emit_load_pointer_at_offset(pointer, object.__basicsize__ + 16)
        for k in range(kind.dimensions):
            address = self.emit(f"getelementptr inbounds i64, ptr {sizes}, i64 {k}")
            size = self.emit(f"load i64, ptr {address}, !invariant.load !0")
            text = self.emit(f"insertvalue {kind.llvm} {text}, i64 {size}, {1 + k}")
        return IrValue(kind, text)

    def emit_pointer_offset(self, pointer: str, item: str, index: str) -> str:
        """Emit the address that is `index` elements of the LLVM type `item` after a pointer."""
        return self.emit(f"getelementptr {item}, ptr {pointer}, i64 {index}")

    def emit_pointer_for_load_or_store(self, pointer: str) -> str:
        """Return the pointer operand to use for a load or store, which here is `pointer` itself.

        A subclass overrides this to insert bounds checks.
        """
        return pointer

    def load(self, pointer: IrValue) -> IrValue:
        """Emit a load of the number that a pointer points to, and return the loaded value."""
        assert isinstance(pointer.kind, jit_types.PointerType)
        item = "i8" if pointer.kind.item == "i1" else pointer.kind.item
        result = self.emit(f"load {item}, ptr {self.emit_pointer_for_load_or_store(pointer.text)}")
        if item in _NARROW_INT_TYPES:
            return IrValue(INT, self.emit(f"sext {item} {result} to i64"))
        return IrValue(FLOAT if item == "double" else INT, result)

    def store(self, pointer: IrValue, value: IrValue) -> None:
        """Emit a store of a number through a pointer, converting it to the element type."""
        if not isinstance(pointer.kind, jit_types.PointerType):
            raise CompileError(f"{pointer.kind.name} is not a number")
        item = pointer.kind.item
        if item == "i1":  # NumPy stores a bool as a byte that is 0 or 1.
            item, value = "i8", IrValue(BOOL, self.to_bool(value))
        text = (self.cast(value, FLOAT) if item == "double" else self.to_int(value)).text
        if item in _NARROW_INT_TYPES:
            text = self.emit(f"trunc i64 {text} to {item}")
        self.lines.append(
            f"store {item} {text}, ptr {self.emit_pointer_for_load_or_store(pointer.text)}"
        )

    def _emit_subscript(self, node: ast.Subscript) -> IrValue:
        table = self.match_table_field_expression(node.value)
        if table is not None:
            return self.emit_table_row_access(*table, self.emit_expression(node.slice))
        value = self.emit_expression(node.value)
        if isinstance(value.kind, jit_types.TupleType):
            number = self.emit_expression(node.slice).known
            size = len(value.kind.kinds)
            if not isinstance(number, int) or not -size <= number < size:
                raise CompileError("a tuple index must be a constant within the tuple")
            return self.unpack_tuple(value)[number]
        if isinstance(node.slice, ast.Slice):
            start, stop = node.slice.lower, node.slice.upper
            if start is None or stop is None or node.slice.step is not None:
                raise CompileError("a slice needs a start and a stop, and no step")
            first, last = (self.to_int(self.emit_expression(x)).text for x in (start, stop))
            return self.emit_slice(value, first, last)
        pointer = self.emit_element_pointer(value, node.slice)
        if isinstance(value.kind, jit_types.RecordArrayType):
            return IrValue(jit_types.get_record_type(value.kind.row), pointer.text)
        return self.load(pointer)

    def match_table_field_expression(self, node: ast.expr) -> tuple[IrValue, int, Any] | None:
        """Check whether an expression refers to a `Table` field of a struct, such as `run.skbs`.

        If it does, return the struct, the offset of the field within it, and the table's class.
        Otherwise return None.
        """
        if not isinstance(node, ast.Attribute) or not isinstance(node.value, ast.Name):
            return None
        root = self.variables.get(node.value.id)
        if root is None or not isinstance(root.kind, jit_types.RecordType):
            return None
        offset, table = root.kind.row.FIELDS.get(node.attr, (0, None))
        return (
            None
            if table is None or table.ITEM_TYPE is None
            else (self._emit_name(node.value), offset, table)
        )

    def emit_table_row_access(
        self, root: IrValue, header_offset: int, table: Any, row_index: IrValue
    ) -> IrValue:
        """Emit the IR for `table[row_index]`, and return the resulting value.

        `root` is the struct that has the table as a field, at `header_offset`. The result is a
        pointer to the table's row. For a `Table[int]`, it is the integer itself.
        """
        address = self.emit_row_address(root, header_offset, table, self.to_int(row_index))
        result = IrValue(table.ITEM_JIT_TYPE, address)
        return self.load(result) if table.ITEM_TYPE is int else result

    def emit_row_address(self, root: IrValue, header_offset: int, table: Any, row: IrValue) -> str:
        """Emit the address of record number `row` in a table, and return its register.

        `root` is the struct that has the table as a field, at `header_offset`. `table` is the
        table's class, which gives the size of a record.
        """
        address = self.emit(f"getelementptr inbounds i64, ptr {root.text}, i64 {header_offset}")
        # Only Python moves tables, so LLVM may reuse the start of a table across stores.
        first = self.emit(f"load i64, ptr {address}, !invariant.load !0")
        start = self.emit(f"getelementptr i64, ptr {root.text}, i64 {first}")
        return self.emit(f"getelementptr [{table.ITEM_WIDTH} x i64], ptr {start}, i64 {row.text}")

    def emit_pointer_index(self, index: IrValue) -> str:
        """Return the LLVM operand for indexing a raw pointer, rejecting a negative constant index.

        Unlike an array, a pointer has no end from which a negative index could count.
        """
        if index.known is not None and index.known < 0:
            raise CompileError("the index of a pointer cannot be negative")
        return index.text

    def emit_array_index(self, index: IrValue, size: str) -> str:
        """Emit code that turns a negative array index into `size + index`. Return the result."""
        from_end = self.emit(f"add i64 {index.text}, {size}")
        is_negative = self.emit(f"icmp slt i64 {index.text}, 0")
        return self.emit(f"select i1 {is_negative}, i64 {from_end}, i64 {index.text}")

    def emit_element_pointer(self, value: IrValue, index: ast.expr) -> IrValue:
        """Emit the IR that computes the address of `value[index]`, and return that pointer.

        `value` is an array or a pointer. A negative index counts from the end only for an array.
        """
        operands = (
            self.unpack_tuple(self.emit_expression(index))
            if isinstance(index, ast.Tuple)
            else [self.emit_expression(index)]
        )
        indices = [self.to_int(element) for element in operands]
        kind = value.kind
        if isinstance(kind, jit_types.PointerType) and len(indices) == 1:
            position_text = self.emit_pointer_index(indices[0])
            return IrValue(kind, self.emit_pointer_offset(value.text, kind.item, position_text))
        if not isinstance(kind, jit_types.ArrayType) or kind.dimensions != len(indices):
            raise CompileError(f"{kind.name} cannot be indexed with {len(indices)} indices")
        flat_index = ""
        for k, position in enumerate(indices):
            size = self.emit_extract_struct_member(value, 1 + k)
            index_at = self.emit_array_index(position, size)
            flat_index = (
                self.emit(f"add i64 {self.emit(f'mul i64 {flat_index}, {size}')}, {index_at}")
                if flat_index
                else index_at
            )
        text = self.emit(
            f"getelementptr {kind.item}, ptr {self.emit_extract_struct_member(value, 0)}, "
            f"i64 {flat_index}"
        )
        return IrValue(jit_types.get_pointer_type(kind.item), text)

    def emit_slice(self, value: IrValue, first: str, last: str) -> IrValue:
        """Emit the slice `value[first:last]`. Unlike in Python, the bounds are not clipped."""
        kind = value.kind
        if isinstance(kind, jit_types.ArrayType) and kind.dimensions == 1:
            value = IrValue(
                jit_types.get_pointer_type(kind.item), self.emit_extract_struct_member(value, 0)
            )
        elif not isinstance(kind, jit_types.PointerType):
            raise CompileError(f"{kind.name} cannot be sliced")
        result = jit_types.get_array_type(kind.item, 1)
        address = self.emit_pointer_offset(value.text, kind.item, first)
        text = self.emit(f"insertvalue {result.llvm} poison, ptr {address}, 0")
        size = self.emit(f"sub i64 {last}, {first}")
        return IrValue(result, self.emit(f"insertvalue {result.llvm} {text}, i64 {size}, 1"))

    # Numbers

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
            x, y = self.cast(a, FLOAT), self.cast(b, FLOAT)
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

    def emit_bit_length(self, number: IrValue) -> IrValue:
        """Emit the LLVM instructions that compute Python's `int.bit_length()` of a number."""
        self.declare("llvm.ctlz.i64", "i64", "i64", "i1")
        zeros = self.emit(
            f"call i64 @llvm.ctlz.i64(i64 {_emit_abs(self, [self.to_int(number)]).text}, i1 false)"
        )
        return IrValue(INT, self.emit(f"sub i64 64, {zeros}"))

    def _emit_unaryop(self, node: ast.UnaryOp) -> IrValue:
        value, op = self.emit_expression(node.operand), type(node.op)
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
            x, y = self.cast(a, FLOAT), self.cast(b, FLOAT)
            return self.emit(f"fcmp {'u' if name == 'ne' else 'o'}{name} double {x.text}, {y.text}")
        if a.kind == UINT and isinstance(b.known, int) and b.known >= 0:
            b = self.cast(b, UINT)
        if UINT in (a.kind, b.kind) and a.kind != b.kind:
            raise CompileError("cannot mix signed and unsigned integers")
        sign = "" if name in ("eq", "ne") else "u" if a.kind == UINT else "s"
        x, y = (a, b) if a.kind == UINT else (self.to_int(a), self.to_int(b))
        return self.emit(f"icmp {sign}{name} i64 {x.text}, {y.text}")

    # Calls

    def emit_external_float_function_call(self, name: str, args: Sequence[IrValue]) -> IrValue:
        """Emit a call to an external math function whose arguments and result are floats."""
        operands = ", ".join(f"double {self.cast(element, FLOAT).text}" for element in args)
        return IrValue(FLOAT, self.emit(f"call double @{name}({operands})"))

    def emit_call(self, name: str, result: JitType, args: Sequence[IrValue]) -> IrValue:
        """Emit a call to another compiled function, given its symbol name and `result` type."""
        operands = ", ".join(f"{element.kind.llvm} {self.to_operand(element)}" for element in args)
        text = f'call {result.llvm} @"{name}"({operands})'
        if result == VOID:
            self.lines.append(text)
            return IrValue(VOID, "")
        return IrValue(result, self.emit(text))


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


def register_intrinsic(*functions: Any) -> Callable[[IntrinsicEmitter], IntrinsicEmitter]:
    """Return a decorator that tells the compiler how to translate calls of `functions`.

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
            best, element = body.widen(best, kind), body.widen(element, kind)
            better = body.emit_comparison(op, element, best)
            text = f"select i1 {better}, {kind.llvm} {element.text}, {kind.llvm} {best.text}"
            best = IrValue(kind, body.emit(text))
        return best

    return emitter


INTRINSIC_EMITTER_BY_FUNCTION[min], INTRINSIC_EMITTER_BY_FUNCTION[max] = (
    _make_min_max_emitter(ast.Lt),
    _make_min_max_emitter(ast.Gt),
)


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
