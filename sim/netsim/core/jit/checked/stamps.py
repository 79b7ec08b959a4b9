"""Follows each integer with a *stamp*, so that an ID that has outlived its row can be detected.

A clock counts allocations, and each row remembers the count at which it was allocated. The stamp of
an integer is a count at which it was already known: that of its allocation, or else of its first
store. A row that is younger than the stamp of its ID is therefore another row than the ID meant.

Stamps are copied with their integers through variables, calls and memory, as MemorySanitizer does
with its shadow values (Stepanov and Serebryany, CGO 2015). A pointer has the stamp of its ID, and
the result of arithmetic has none. The IDs themselves do not change, so neither do the results.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Sequence
from functools import cache, partial
from types import FunctionType
from typing import Any

from netsim.core.jit import types as jit_types
from netsim.core.jit.checked import runtime
from netsim.core.jit.checked.runtime import MAX_PASSED_STAMPS, Frame
from netsim.core.jit.statements import EmitterClass, FunctionEmitter
from netsim.core.jit.types import INT, VOID, IrValue, JitType, make_constant

#: The traceback frames of the function that is being translated, and of its caller.
FRAME = IrValue(jit_types.get_record_type(Frame), "%.frame")
CALLER_FRAME = IrValue(jit_types.get_record_type(runtime.RuntimeCheckState), "%.caller")
NO_STAMP = "0"

#: Returns the LLVM operand of a stamp. The code that reads it is emitted only if it is asked for.
Stamp = Callable[[], str]


def _get_no_stamp() -> str:
    return NO_STAMP


def _count_scalars(kind: JitType) -> int:
    if isinstance(kind, jit_types.TupleType):
        return sum(map(_count_scalars, kind.kinds))
    return 0 if kind == VOID else 1


class StampEmitter(FunctionEmitter):
    """Translates one Python function to LLVM IR, and copies a stamp with each value.

    Attributes:
        stamps: By register, the stamp of each scalar in it. Only a tuple has more than one.
        stamp_slots: By local variable, the stack slot of each of its stamps.
    """

    def __init__(
        self, function: FunctionType, node: ast.FunctionDef, variable_types: dict[str, JitType]
    ) -> None:
        super().__init__(function, node, variable_types)
        self.stamps: dict[str, Sequence[Stamp]] = {}
        self.stamp_slots: dict[str, list[str]] = {}

    def emit_runtime_check_call(self, function: Any, *args: IrValue | int) -> IrValue:
        """Emit a call to a function of `runtime`, with the frame and then `args` as integers."""
        self.lines.append(f"store i64 {self.line}, ptr {FRAME.text}")
        values = [self.to_int(make_constant(x) if isinstance(x, int) else x) for x in args]
        return super().emit_function_call(function, [FRAME, *values], FunctionEmitter)

    def to_address(self, pointer: str) -> IrValue:
        """Emit the IR that converts a pointer to a 64-bit integer address."""
        return IrValue(INT, self.emit(f"ptrtoint ptr {pointer} to i64"))

    def get_stamp(self, register: str) -> IrValue:
        """Return the stamp of an integer or a pointer."""
        (stamp,) = self.stamps.get(register, [_get_no_stamp])
        return IrValue(INT, stamp())

    def copy_stamp(self, source: str, target: str) -> str:
        """Give the register `target` the stamp of `source`, and return it."""
        if source in self.stamps:
            self.stamps[target] = self.stamps[source]
        return target

    def _list_stamps(self, value: IrValue) -> Sequence[Stamp]:
        if isinstance(value.kind, jit_types.TupleType) and value.known is not None:
            return [stamp for part in value.known for stamp in self._list_stamps(part)]
        return self.stamps.get(value.text, [_get_no_stamp] * _count_scalars(value.kind))

    def _defer(self, emit_stamp: Callable[[], str]) -> Stamp:
        """Reserve the current place for the code of a stamp, in case it is needed later."""
        place: list[Any] = []
        self.lines.append(place)

        @cache
        def get_operand() -> str:
            lines, self.lines = self.lines, place
            operand = emit_stamp()
            self.lines = lines
            return operand

        return get_operand

    # Calls

    def _emit_frame_slot(self, frame: IrValue, field: str, index: int) -> str:
        assert index < MAX_PASSED_STAMPS, "a call passes too many values"
        return self.emit(
            f"getelementptr i64, ptr {frame.text}, i64 {Frame.FIELDS[field][0] + index}"
        )

    def send_stamps(self, frame: IrValue, field: str, values: Sequence[IrValue]) -> None:
        """Emit the stores that leave the stamps of arguments or results in a frame."""
        stamps = [stamp for value in values for stamp in self._list_stamps(value)]
        for index, stamp in enumerate(stamps):
            self.lines.append(
                f"store i64 {stamp()}, ptr {self._emit_frame_slot(frame, field, index)}"
            )

    def receive_stamps(self, frame: IrValue, field: str, values: Sequence[IrValue]) -> None:
        """Give arguments or results the stamps that `send_stamps` has left in a frame."""

        def emit_load(index: int) -> str:
            return self.emit(f"load i64, ptr {self._emit_frame_slot(frame, field, index)}")

        first = 0
        for value in values:
            end = first + _count_scalars(value.kind)
            self.stamps[value.text] = [
                self._defer(partial(emit_load, k)) for k in range(first, end)
            ]
            first = end

    def emit_body(self, node: ast.FunctionDef, arg_types: Sequence[JitType]) -> None:
        """Emit a function's body, whose arguments have the stamps that the caller has sent."""
        pairs = zip(self.parameters, arg_types, strict=False)  # The base class reports a mismatch.
        arguments = [IrValue(kind, f"%{name}") for name, kind in pairs]
        self.receive_stamps(CALLER_FRAME, "argument_stamps", arguments[:-1])
        super().emit_body(node, arg_types)

    def emit_function_call(
        self, callee: Any, args: list[IrValue], emitter_class: EmitterClass
    ) -> IrValue:
        """Emit a call to another checked function, which gets this frame as its last argument."""
        self.send_stamps(FRAME, "argument_stamps", args)
        self.lines.append(f"store i64 {self.line}, ptr {FRAME.text}")
        caller = CALLER_FRAME._replace(text=FRAME.text)
        result = super().emit_function_call(callee, [*args, caller], emitter_class)
        self.receive_stamps(FRAME, "result_stamps", [result])
        return result

    def emit_return(self, value: IrValue) -> None:
        """Emit the return of a value and its stamps."""
        self.send_stamps(CALLER_FRAME, "result_stamps", [value])
        super().emit_return(value)

    # Variables and expressions

    def assign_local(self, name: str, value: IrValue) -> None:
        """Emit a store of a value and its stamps to a local variable."""
        super().assign_local(name, value)
        stamps = self._list_stamps(value)
        if name not in self.stamp_slots:
            self.stamp_slots[name] = [f"%.{self.next_id()}" for _ in stamps]
            self.allocas += [f"{slot} = alloca i64" for slot in self.stamp_slots[name]]
        for stamp, slot in zip(stamps, self.stamp_slots[name], strict=True):
            self.lines.append(f"store i64 {stamp()}, ptr {slot}")

    def _emit_name(self, node: ast.Name) -> IrValue:
        value = super()._emit_name(node)
        if node.id in self.stamp_slots:
            loads = [f"load i64, ptr {slot}" for slot in self.stamp_slots[node.id]]
            self.stamps[value.text] = [self._defer(partial(self.emit, load)) for load in loads]
        return value

    def unpack_tuple(self, value: IrValue) -> list[IrValue]:
        """Return a tuple's elements, each with its stamps."""
        parts = super().unpack_tuple(value)
        if value.known is None:
            stamps = iter(self._list_stamps(value))
            for part in parts:
                self.stamps[part.text] = [next(stamps) for _ in range(_count_scalars(part.kind))]
        return parts

    def emit_phi_for_branch_values(
        self, incoming: Sequence[tuple[IrValue, str, list[str]]], end_label: str
    ) -> IrValue:
        """Merge the branches of a conditional expression, and their stamps."""
        result = super().emit_phi_for_branch_values(incoming, end_label)

        def emit_phi(index: int) -> str:
            sources = [f"[{self._list_stamps(x)[index]()}, %{label}]" for x, label, _ in incoming]
            return self.emit(f"phi i64 {', '.join(sources)}")

        indexes = range(_count_scalars(result.kind))
        self.stamps[result.text] = [self._defer(partial(emit_phi, index)) for index in indexes]
        return result

    # Memory

    def emit_field_pointer(self, value: IrValue, name: str) -> IrValue:
        """Emit a pointer to a field, with the stamp of its row."""
        pointer = super().emit_field_pointer(value, name)
        self.copy_stamp(value.text, pointer.text)
        return pointer

    def load(self, pointer: IrValue) -> IrValue:
        """Emit the load of a number, with the stamp that was stored with it."""
        value = super().load(pointer)

        def emit_read() -> str:
            address = self.to_address(pointer.text)
            return self.emit_runtime_check_call(runtime.read_stamp, address, value).text

        if _can_hold_id(pointer):
            self.stamps[value.text] = [self._defer(emit_read)]
        return value

    def store(self, pointer: IrValue, value: IrValue) -> None:
        """Emit the store of a number and its stamp."""
        super().store(pointer, value)
        if _can_hold_id(pointer) and value.kind == INT:
            address = self.to_address(pointer.text)
            stamp = self.get_stamp(value.text)
            self.emit_runtime_check_call(runtime.write_stamp, address, value, stamp)


def _can_hold_id(pointer: IrValue) -> bool:
    return getattr(pointer.kind, "item", "") in ("i32", "i64")
