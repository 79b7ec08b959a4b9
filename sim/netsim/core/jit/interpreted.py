"""Runs the source of compiled functions as ordinary Python, for debugging and testing.

`Interpreter` copies a function with new globals in which all its callees are interpreted too, so
breakpoints and `print` work. Pointers become views of the same memory. Functions marked
`wraps_at_64_bits` stay compiled, because Python's integers do not overflow.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Mapping
from functools import partial
from types import FunctionType, ModuleType
from typing import Any

import numpy as np

from netsim.core.jit import compiled
from netsim.core.jit.jump_table import JumpTable
from netsim.core.jit.statements import get_python_source_function

_UINT64_MASK = (1 << 64) - 1

#: Receives the interpreted version of a function, and returns the function to call in its place.
InterpretedFunctionWrapper = Callable[[Callable[..., Any]], Callable[..., Any]]


class _NumpyWithIntegerOverflow:
    """Stands in for `numpy`, with integer conversions that wrap as they do in compiled code."""

    @staticmethod
    def uint64(x: int) -> Any:
        return np.uint64(int(x) & _UINT64_MASK)

    @staticmethod
    def int64(x: int) -> Any:
        x = int(x) & _UINT64_MASK
        return x - (1 << 64) if x >> 63 else x

    def __getattr__(self, name: str) -> Any:
        return getattr(np, name)


class Interpreter:
    """Runs functions written for the JIT compiler as ordinary Python instead, for debugging.

    Args:
        hooks: Wrappers for selected functions, to observe or replace them wherever they are called.
    """

    def __init__(self, hooks: Mapping[Any, InterpretedFunctionWrapper] | None = None) -> None:
        self.hooks = hooks or {}
        self._globals: dict[int, dict[str, Any]] = {}  # Keyed by the `id` of the original globals.
        #: The interpreted replacement of each function or module, by the original's `id`.
        self._replacements: dict[int, Any] = {
            id(compiled.call_at): self._call_function_at_address,
            id(np): _NumpyWithIntegerOverflow(),
        }

    def __call__(self, value: Any) -> Any:
        """Return a version of a function or netsim module that runs as ordinary Python.

        Any other kind of value is returned unchanged.
        """
        if id(value) in self._replacements:
            return self._replacements[id(value)]
        if isinstance(value, ModuleType) and value.__name__.startswith("netsim."):
            return _InterpretedModuleProxy(self, value)
        if isinstance(value, JumpTable):
            return partial(value, wrap=self)
        source = get_python_source_function(value)
        if source is None or source.__closure__:
            return value
        original_globals = source.__globals__
        new_globals = self._globals.setdefault(id(original_globals), {})
        replacement: Any = FunctionType(
            source.__code__, new_globals, source.__name__, source.__defaults__
        )
        replacement.__kwdefaults__ = source.__kwdefaults__
        if hasattr(source, "wraps_at_64_bits"):
            replacement = compiled.entry_point(source)
        if value in self.hooks:
            replacement = self.hooks[value](replacement)
        self._replacements[id(value)] = replacement
        # Register the function before visiting its callees, which may refer back to it.
        for name in source.__code__.co_names:
            if name in original_globals and name not in new_globals:
                new_globals[name] = self(original_globals[name])
        return replacement

    def address(self, unit: compiled.LazilyCompiledFunction) -> int:
        """Return a placeholder address for a lazily compiled function, without compiling it.

        The interpreted `call_at` uses this address to find the function and run it as Python.
        """
        compiled.LazilyCompiledFunction.instances_by_code_address[-id(unit)] = unit
        return -id(unit)

    def _call_function_at_address(
        self, address: int, memory: memoryview, a: int, b: int, c: int
    ) -> int:
        """Call the function at an address, as the interpreter's replacement for `call_at`.

        If the address belongs to a `LazilyCompiledFunction`, its function runs as Python. Any other
        address is called as machine code.
        """
        unit = compiled.LazilyCompiledFunction.instances_by_code_address.get(int(address))
        if unit is not None:
            return int(self(unit.code)(memory, a, b, c) or 0)
        number = ctypes.c_int64
        function = ctypes.CFUNCTYPE(number, ctypes.c_void_p, number, number, number)(int(address))
        return int(function(np.frombuffer(memory, np.int64, 1).ctypes.data, a, b, c))


class _InterpretedModuleProxy:
    """A proxy for a module that returns interpreted versions of its functions."""

    def __init__(self, interpreter: Interpreter, module: ModuleType) -> None:
        self._interpreter, self._module = interpreter, module

    def __getattr__(self, name: str) -> Any:
        attribute = self._interpreter(getattr(self._module, name))
        setattr(self, name, attribute)
        return attribute
