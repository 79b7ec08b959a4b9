"""Calls the functions of a service's scheduler from compiled code."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from types import FunctionType
from typing import Any

from netsim.core.jit.compiled import LazyUnit, call_at
from netsim.core.jit.records import view_ints
from netsim.network.linux.ipvs import (
    dh,
    fo,
    lblc,
    lblcr,
    lc,
    mh,
    nq,
    ovf,
    rr,
    sed,
    sh,
    twos,
    wlc,
    wrr,
)
from netsim.network.linux.ipvs.layout import packet_at, service_at

MODULES = {
    module.__name__.rpartition(".")[2]: module
    for module in (rr, wrr, lc, wlc, lblc, lblcr, dh, sh, sed, nq, fo, ovf, mh, twos)
}
NAMES = tuple(MODULES)


def schedule(tables, service_id, packet_id):
    """Return the destination for a new connection, or `NO_ROW` if none is available."""
    service = service_at(tables, service_id)
    if service.schedule:
        return call_at(service.schedule, view_ints(tables), service_id, packet_id, 0)
    return rr.schedule(tables, service, packet_at(tables, packet_id))


def changed(tables, service_id, dest_id, what):
    """Notify the scheduler that a service has started or that its destinations changed."""
    service = service_at(tables, service_id)
    if service.changed:
        call_at(service.changed, view_ints(tables), service_id, dest_id, what)
    elif not service.schedule:
        rr.changed(tables, service, dest_id, what)


#: Stands for the scheduler's function in the two adapters below. See `make_adapter`.
function: Any = None


def _schedule(memory, service_id, packet_id, _unused):
    return function(memory, service_at(memory, service_id), packet_at(memory, packet_id))


def _changed(memory, service_id, dest_id, what):
    function(memory, service_at(memory, service_id), dest_id, what)
    return 0


#: Adapters from the calling convention of `call_at` to each function that a scheduler can have.
PARTS = {"schedule": _schedule, "changed": _changed}


def taking(part: str, own: Any) -> Callable[..., Any]:
    """Bind an adapter to a scheduler's function through a global, as closures cannot be compiled."""
    made = FunctionType(PARTS[part].__code__, {**globals(), "function": own}, part)
    # The code cache finds the sources that the code depends on through `__module__`.
    made.__module__, made.__qualname__ = own.__module__, f"adapter.{part}"
    return made


@cache
def units(name: str) -> dict[str, LazyUnit]:
    """Return the lazily compiled functions of a built-in scheduler.

    rr has none, because it is the only scheduler that Docker uses and is compiled into the caller.
    """
    module = MODULES[name]
    return {
        part: LazyUnit(taking(part, getattr(module, part)))
        for part in PARTS
        if name != "rr" and hasattr(module, part)
    }
