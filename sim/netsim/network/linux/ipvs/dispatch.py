"""Calls the functions of a service's scheduler from compiled code."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from types import FunctionType
from typing import Any

from netsim.core.jit.compiled import LazilyCompiledFunction, call_at, hot
from netsim.core.jit.records import MemoryBlockReference, view_as_int64_array
from netsim.network.linux.ipvs import (
    dh,
    fo,
    lblc,
    lblcr,
    lc,
    mh,
    nq,
    numgen,
    ovf,
    rr,
    sed,
    sh,
    twos,
    wlc,
    wrr,
)
from netsim.network.linux.ipvs.layout import first_packet_at, virtual_service_at

BUILT_IN_SCHEDULERS = {
    module.__name__.rpartition(".")[2]: module
    for module in (rr, wrr, lc, wlc, lblc, lblcr, dh, sh, sed, nq, fo, ovf, mh, twos, numgen)
}
#: Those that IPVS has.
SCHEDULER_NAMES = tuple(name for name in BUILT_IN_SCHEDULERS if name != "numgen")


def run_scheduler(tables: MemoryBlockReference, virtual_service_id: int, packet_id: int) -> int:
    """Let a service's IPVS scheduler pick the backend for a new connection, and return its ID.

    Returns -1 if no backend is available.
    """
    service = virtual_service_at(tables, virtual_service_id)
    if service.schedule:
        return call_at(
            service.schedule, view_as_int64_array(tables), virtual_service_id, packet_id, 0
        )
    return rr.schedule(tables, service, first_packet_at(tables, packet_id))


def notify_scheduler(
    tables: MemoryBlockReference, virtual_service_id: int, dest_id: int, event: int
) -> None:
    """Notify an IPVS scheduler that its virtual service has started or that a backend changed.

    `event` is an `EVENT_*` constant. It says whether the service has started, or whether the
    backend `dest_id` was added, removed or modified.
    """
    service = virtual_service_at(tables, virtual_service_id)
    if service.changed:
        call_at(service.changed, view_as_int64_array(tables), virtual_service_id, dest_id, event)
    elif not service.schedule:
        rr.changed(tables, service, dest_id, event)


#: Stands for the scheduler's function in the two adapters below. See `make_scheduler_adapter`.
function: Callable[..., int] = rr.schedule


def _schedule_adapter(
    memory: MemoryBlockReference, virtual_service_id: int, packet_id: int, _unused: int
) -> int:
    return function(
        memory, virtual_service_at(memory, virtual_service_id), first_packet_at(memory, packet_id)
    )


def _changed_adapter(
    memory: MemoryBlockReference, virtual_service_id: int, dest_id: int, event: int
) -> int:
    function(memory, virtual_service_at(memory, virtual_service_id), dest_id, event)
    return 0


#: Adapters from the calling convention of `call_at` to each function that a scheduler can have.
SCHEDULER_CALL_ADAPTERS = {"schedule": _schedule_adapter, "changed": _changed_adapter}


def make_scheduler_adapter(function_name: str, scheduler_function: Any) -> Callable[..., Any]:
    """Wrap a scheduler's function so that compiled code can call it with record IDs as arguments.

    The wrapper refers to the function through a global variable, because the compiler does not
    support closures.
    """
    adapter = FunctionType(
        SCHEDULER_CALL_ADAPTERS[function_name].__code__,
        {**globals(), "function": scheduler_function},
        function_name,
    )
    # The code cache finds the sources that the code depends on through `__module__`.
    adapter.__module__ = scheduler_function.__module__
    adapter.__qualname__ = f"adapter.{function_name}"
    return adapter


@cache
def get_compiled_scheduler_functions(name: str) -> dict[str, LazilyCompiledFunction]:
    """Return the functions of a built-in IPVS scheduler by name, each compiled on first use.

    The result is empty for round robin (`rr`). It is the only scheduler that Docker uses, so it is
    compiled directly into its callers.
    """
    module = BUILT_IN_SCHEDULERS[name]
    return {
        function_name: LazilyCompiledFunction(
            hot(make_scheduler_adapter(function_name, getattr(module, function_name)))
        )
        for function_name in SCHEDULER_CALL_ADAPTERS
        if name != "rr" and hasattr(module, function_name)
    }
