"""Compiled functions as the plain Python that they are written in: to read, to step through, to print from, to change.

A `Interpreter` gives the very same code objects a world in which all that they call is plain, too: a breakpoint in a handler stops
there. What stands for pointers are views of the same memory. Arithmetic that wraps at 64 bits is left
compiled (`netsim.core.jit.compiled.wraps_at_64_bits`): Python's numbers do not wrap.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Mapping
from types import FunctionType, ModuleType
from typing import Any

import numpy as np

from netsim.core.jit import compiled
from netsim.core.jit.statements import get_python_source_function

_UINT64_MASK = (1 << 64) - 1

#: What makes another function of a plain one, to watch it or to do something else.
FunctionHook = Callable[[Callable[..., Any]], Callable[..., Any]]


class _WrappingNumpy:
    """NumPy's names, with integers that wrap as in compiled code."""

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
    """A world of plain functions. ``changes``: by compiled function, what makes the one that is called in its place of
    the plain one."""

    def __init__(self, changes: Mapping[Any, FunctionHook] | None = None) -> None:
        self.changes = changes or {}
        self._worlds: dict[int, dict[str, Any]] = {}  # by identity of a function's globals
        #: What stands for compiled functions and NumPy, by identity.
        self._made: dict[int, Any] = {id(compiled.call_at): self._call_at, id(np): _WrappingNumpy()}

    def __call__(self, value: Any) -> Any:
        """A function as one that calls plain ones; a module of ours, as something with its functions; anything else as it is."""
        if id(value) in self._made:
            return self._made[id(value)]
        if isinstance(value, ModuleType) and value.__name__.startswith("netsim."):
            return _InterpretedModule(self, value)
        written = get_python_source_function(value)
        if written is None or written.__closure__:
            return value
        known = written.__globals__
        world = self._worlds.setdefault(id(known), {})
        made: Any = FunctionType(written.__code__, world, written.__name__, written.__defaults__)
        made.__kwdefaults__ = written.__kwdefaults__
        if hasattr(written, "wraps"):
            made = compiled.entry_point(written)
        if value in self.changes:
            made = self.changes[value](made)
        self._made[id(value)] = made
        # Functions may call each other in circles: this one is known by now.
        for name in written.__code__.co_names:
            if name in known and name not in world:
                world[name] = self(known[name])
        return made

    def address(self, unit: compiled.LazyUnit) -> int:
        """By what `call_at` finds a unit here: nothing is compiled for it."""
        compiled.LazyUnit.at[-id(unit)] = unit
        return -id(unit)

    def _call_at(self, address: int, memory: memoryview, a: int, b: int, c: int) -> int:
        """The answer of what stands at an address: the product's own code as plain Python, any other as it is."""
        unit = compiled.LazyUnit.at.get(int(address))
        if unit is not None:
            return int(self(unit.code)(memory, a, b, c) or 0)
        number = ctypes.c_int64
        function = ctypes.CFUNCTYPE(number, ctypes.c_void_p, number, number, number)(int(address))
        return int(function(np.frombuffer(memory, np.int64, 1).ctypes.data, a, b, c))


class _InterpretedModule:
    """A module whose compiled functions are plain."""

    def __init__(self, plain: Interpreter, module: ModuleType) -> None:
        self._plain, self._module = plain, module

    def __getattr__(self, name: str) -> Any:
        found = self._plain(getattr(self._module, name))
        setattr(self, name, found)
        return found
