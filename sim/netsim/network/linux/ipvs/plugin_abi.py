"""Exposes the functions of a scheduler as addresses that compiled code can call.

A plug-in's functions are compiled if they stay within the compiler's subset of Python. Otherwise
they are called through a ctypes callback, which is slower but gives the same results.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable
from functools import cache
from types import FunctionType
from typing import Any, NamedTuple

from netsim.core.jit.compiled import LazyUnit
from netsim.core.jit.types import CompileError
from netsim.core.messages import Message, message
from netsim.network.linux.ipvs import dispatch
from netsim.network.linux.ipvs.layout import service_at
from netsim.network.linux.ipvs.registry import installed

_CALL = ctypes.CFUNCTYPE(*[ctypes.c_int64] * 5)


class Plugged(NamedTuple):
    """The callable form of a plug-in scheduler.

    Attributes:
        addresses: The address of each of its functions, by name.
        compile_error: Why a function was not compiled. Empty if all were.
        references: The objects that own the code, which must stay alive.
    """

    addresses: dict[str, int]
    why: str
    kept: tuple[Any, ...]


#: The first exception of each scheduler. A ctypes callback cannot propagate it.
RAISED: dict[str, BaseException] = {}


@cache
def plugged(name: str) -> Plugged:
    """Compile or wrap a plug-in scheduler. Raises `KeyError` if it is not installed."""
    module, why, made = installed()[name], "", {}
    for part in dispatch.PARTS:
        if hasattr(module, part):
            own = getattr(module, part)
            made[part], reason = _callable(name, part, getattr(own, "__wrapped__", own))
            why = why or reason
    return Plugged({part: _address(call) for part, call in made.items()}, why, tuple(made.values()))


def cells(scheduler: str, most: int) -> int:
    """Return how many private integers a scheduler needs for a number of destinations."""
    module = (
        dispatch.MODULES[scheduler] if scheduler in dispatch.MODULES else installed()[scheduler]
    )
    count = getattr(module, "CELLS", 0)
    return int(count(most) if callable(count) else count)


def begin(
    memory: Any, service_id: int, scheduler: str, flags: int, sched_data: int, cells: int
) -> None:
    """Initialize a virtual service. The caller must then send its scheduler `STARTED`."""
    service = service_at(memory, service_id)
    service.flags = flags
    service.destinations.head = service.destinations.tail = service.last = service.removed = -1
    service.sched_data, service.cells = sched_data, cells
    if scheduler in dispatch.MODULES:
        addresses = {part: unit.address for part, unit in dispatch.units(scheduler).items()}
    else:
        addresses = plugged(scheduler).addresses
    service.schedule, service.changed = addresses.get("schedule", 0), addresses.get("changed", 0)


def _address(call: Any) -> int:
    address = getattr(call, "address", None)
    return int(ctypes.cast(call, ctypes.c_void_p).value or 0) if address is None else int(address)


def _callable(name: str, part: str, function: FunctionType) -> tuple[Any, str]:
    """Return a compiled function or a callback, with the compiler's error if any."""
    unit = LazyUnit(dispatch.taking(part, function))
    try:
        _ = unit.address
        return unit, ""
    except CompileError as mistake:
        call = _CALL(_guarded(name, dispatch.taking(part, function)))
        return call, str(mistake)


def _guarded(name: str, function: Callable[..., Any]) -> Callable[..., int]:
    def call(*numbers: int) -> int:
        try:
            return int(function(*numbers))
        except Exception as error:  # Reported after the run.
            RAISED.setdefault(name, error)
            return -1

    return call


def plugged_warnings(names: set[str]) -> list[Message]:
    """Return warnings for the plug-in schedulers that were not compiled or failed."""
    warnings = []
    for name in sorted(names - set(dispatch.NAMES)):
        why = plugged(name).why
        if why:
            warnings.append(
                message("run_warning.scheduler_interpreted", scheduler=name, reason=why)
            )
        error = RAISED.pop(name, None)
        if error is not None:
            warnings.append(
                message(
                    "run_warning.scheduler_failed",
                    scheduler=name,
                    exception=type(error).__name__,
                    detail=str(error),
                )
            )
    return warnings
