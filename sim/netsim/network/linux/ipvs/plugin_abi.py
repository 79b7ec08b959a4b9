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

from netsim.core.jit.compiled import COMPILER_LOCK, LazilyCompiledFunction, hot
from netsim.core.jit.types import CompileError
from netsim.core.messages import Message, message
from netsim.network.linux.ipvs import dispatch
from netsim.network.linux.ipvs.layout import virtual_service_at
from netsim.network.linux.ipvs.registry import load_installed_schedulers

_CALLBACK_TYPE = ctypes.CFUNCTYPE(*[ctypes.c_int64] * 5)


class PluginScheduler(NamedTuple):
    """The functions of a third-party IPVS scheduler, as addresses that compiled code can call.

    Attributes:
        function_addresses: The address of each of its functions, by name.
        compile_error: Why a function was not compiled. Empty if all were.
        keep_alive_objects: The objects that own the code, which must stay alive.
    """

    function_addresses: dict[str, int]
    compile_error: str
    keep_alive_objects: tuple[Any, ...]


#: The first exception of each scheduler. A ctypes callback cannot propagate it.
FIRST_EXCEPTION_BY_PLUGIN_SCHEDULER: dict[str, BaseException] = {}


@cache
def load_plugin_scheduler(name: str) -> PluginScheduler:
    """Load a third-party IPVS scheduler and make its functions callable from compiled code.

    Raises `KeyError` if no scheduler with this name is installed.
    """
    module = load_installed_schedulers()[name]
    compile_error = ""
    callables = {}
    for function_name in dispatch.SCHEDULER_CALL_ADAPTERS:
        if hasattr(module, function_name):
            scheduler_function = getattr(module, function_name)
            callables[function_name], reason = _compile_or_wrap_in_ctypes_callback(
                name, function_name, getattr(scheduler_function, "__wrapped__", scheduler_function)
            )
            compile_error = compile_error or reason
    return PluginScheduler(
        {function_name: _get_function_pointer(call) for function_name, call in callables.items()},
        compile_error,
        tuple(callables.values()),
    )


def count_scheduler_state_integers(scheduler: str, max_destinations: int) -> int:
    """Return how many integers a scheduler needs for its state, given the number of backends."""
    module = (
        dispatch.BUILT_IN_SCHEDULERS[scheduler]
        if scheduler in dispatch.BUILT_IN_SCHEDULERS
        else load_installed_schedulers()[scheduler]
    )
    count = getattr(module, "CELLS", 0)
    return int(count(max_destinations) if callable(count) else count)


def init_virtual_service(
    memory: Any, virtual_service_id: int, scheduler: str, flags: int, sched_data: int, cells: int
) -> None:
    """Initialize the record of an IPVS virtual service that has no backends yet.

    The scheduler may keep its own state in the `cells` integers at offset `sched_data`.

    The caller must then notify the scheduler with `EVENT_SERVICE_STARTED`.
    """
    service = virtual_service_at(memory, virtual_service_id)
    service.flags = flags
    service.destinations.head = service.destinations.tail = service.last_dest_id = (
        service.last_removed_backend_id
    ) = -1
    service.sched_data, service.sched_data_size = sched_data, cells
    if scheduler in dispatch.BUILT_IN_SCHEDULERS:
        addresses = {
            function_name: unit.address
            for function_name, unit in dispatch.get_compiled_scheduler_functions(scheduler).items()
        }
    else:
        with COMPILER_LOCK:  # If two threads loaded it, one's callbacks would be freed in use.
            addresses = load_plugin_scheduler(scheduler).function_addresses
    service.schedule = addresses.get("schedule", 0)
    service.changed = addresses.get("changed", 0)


def _get_function_pointer(call: Any) -> int:
    if isinstance(call, LazilyCompiledFunction):
        return call.address
    return ctypes.cast(call, ctypes.c_void_p).value or 0


def _compile_or_wrap_in_ctypes_callback(
    name: str, function_name: str, function: FunctionType
) -> tuple[Any, str]:
    """Compile a plug-in scheduler's function, and return it with an empty error message.

    If compilation fails, return a ctypes callback to the Python function and the compiler's error
    message instead.
    """
    unit = LazilyCompiledFunction(hot(dispatch.make_scheduler_adapter(function_name, function)))
    try:
        _ = unit.address
        return unit, ""
    except CompileError as mistake:
        call = _CALLBACK_TYPE(
            _catch_errors(name, dispatch.make_scheduler_adapter(function_name, function))
        )
        return call, str(mistake)


def _catch_errors(name: str, function: Callable[..., Any]) -> Callable[..., int]:
    def call(*numbers: int) -> int:
        try:
            return int(function(*numbers))
        except Exception as error:  # Reported after the run.
            FIRST_EXCEPTION_BY_PLUGIN_SCHEDULER.setdefault(name, error)
            return -1

    return call


def collect_plugin_warnings(names: set[str]) -> list[Message]:
    """Return warnings about the third-party IPVS schedulers among `names`.

    A scheduler gets a warning if it could not be compiled and runs as Python code, and another if
    it raised an exception. Each exception is reported only once.
    """
    warnings = []
    for name in sorted(names - set(dispatch.SCHEDULER_NAMES)):
        compile_error = load_plugin_scheduler(name).compile_error
        if compile_error:
            warnings.append(
                message("run_warning.scheduler_interpreted", scheduler=name, reason=compile_error)
            )
        error = FIRST_EXCEPTION_BY_PLUGIN_SCHEDULER.pop(name, None)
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
