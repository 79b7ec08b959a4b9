"""Translates accesses to fields, table rows and array elements to LLVM IR."""

from __future__ import annotations

import ast
from typing import Any

from netsim.core.jit import types as jit_types
from netsim.core.jit.types import BOOL, FLOAT, INT, CompileError, IrValue, JitType
from netsim.core.jit.values import ValueEmitter

#: Array element types that are sign-extended to 64 bits when loaded.
_NARROW_INT_TYPES = ("i32", "i8")


class AccessEmitter(ValueEmitter):
    """Emits the addresses, loads and stores for attributes and subscripts."""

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
        offset_bytes, size_bytes = value.kind.row.SPANS.get(name, (8 * offset, 0))
        text = (
            self.emit(f"getelementptr inbounds i8, ptr {value.text}, i64 {offset_bytes}")
            if offset_bytes
            else value.text
        )
        if field_type is None:
            return IrValue(jit_types.get_pointer_type(f"i{8 * size_bytes}"), text)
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

    def copy_stamp(self, source: str, target: str) -> str:
        """Return the register `target`, which is derived from `source`, as a pointer from its ID.

        The checked build overrides this, to check later whether the ID was stale.
        """
        return target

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
            item = "i8"
            value = IrValue(BOOL, self.to_bool(value))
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
            start = node.slice.lower
            stop = node.slice.upper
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
        result = IrValue(table.ITEM_JIT_TYPE, self.copy_stamp(row_index.text, address))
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
        pointer = value
        if isinstance(kind, jit_types.ArrayType) and kind.dimensions == 1:
            pointer = IrValue(
                jit_types.get_pointer_type(kind.item), self.emit_extract_struct_member(value, 0)
            )
        elif not isinstance(kind, jit_types.PointerType):
            raise CompileError(f"{kind.name} cannot be sliced")
        result = jit_types.get_array_type(kind.item, 1)
        address = self.emit_slice_start(value, pointer, first)
        text = self.emit(f"insertvalue {result.llvm} poison, ptr {address}, 0")
        size = self.emit(f"sub i64 {last}, {first}")
        return IrValue(result, self.emit(f"insertvalue {result.llvm} {text}, i64 {size}, 1"))

    def emit_slice_start(self, value: IrValue, pointer: IrValue, first: str) -> str:
        """Emit the address of the element `first` of `value`, whose elements start at `pointer`."""
        assert isinstance(pointer.kind, jit_types.PointerType)
        return self.emit_pointer_offset(pointer.text, pointer.kind.item, first)
