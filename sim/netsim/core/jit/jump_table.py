"""Calls one of several functions, selected by a number."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from netsim.core.jit.intrinsics import register_intrinsic
from netsim.core.jit.statements import FunctionEmitter
from netsim.core.jit.types import VOID, IrValue, make_constant


class JumpTable:
    """Functions by number, for Python and for compiled code, where a call becomes a `switch`."""

    def __init__(self, functions: Mapping[int, Callable[..., Any]]) -> None:
        self.functions = functions
        register_intrinsic(self)(self._emit_switch)

    def __call__(self, number: int, *args: Any, wrap: Callable[[Any], Any] = lambda f: f) -> Any:
        """Call a function with as many of `args` as it takes, and return its result.

        The result is 0 if the function has none, or if no function has this number. The
        interpreter passes `wrap` to substitute its own version of the function.
        """
        function = self.functions.get(number)
        if function is None:
            return 0
        result = wrap(function)(*args[: function.__code__.co_argcount])
        return result or 0

    def _emit_switch(self, body: FunctionEmitter, args: list[IrValue]) -> IrValue:
        labels = {number: body.new_label() for number in self.functions}
        default = body.new_label()
        end = body.new_label()
        zero = make_constant(0)
        cases = " ".join(f"i64 {number}, label %{label}" for number, label in labels.items())
        body.terminate_block(
            f"switch i64 {args[0].text}, label %{default} [{cases}]", default, *labels.values()
        )
        body.start_block(default)
        results = [body.emit_jump_to_merge_block(zero, end)]
        for number, function in self.functions.items():
            body.start_block(labels[number])
            taken = args[1 : 1 + function.__code__.co_argcount]
            value = body.emit_function_call(function, taken, type(body))
            results.append(
                body.emit_jump_to_merge_block(zero if value.kind == VOID else value, end)
            )
        return body.emit_phi_for_branch_values(results, end)
