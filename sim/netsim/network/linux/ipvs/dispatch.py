"""Which functions a service's scheduler has: the built-in ones by name, and how compiled code calls them."""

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
    """The destination of a new connection; -1 if there is none for it."""
    service = service_at(tables, service_id)
    if service.schedule:
        return call_at(service.schedule, view_ints(tables), service_id, packet_id, 0)
    return rr.schedule(tables, service, packet_at(tables, packet_id))


def changed(tables, service_id, dest_id, what):
    """A service began, or its list changed."""
    service = service_at(tables, service_id)
    if service.changed:
        call_at(service.changed, view_ints(tables), service_id, dest_id, what)
    elif not service.schedule:
        rr.changed(tables, service, dest_id, what)


#: In the two below: the scheduler's own.
function: Any = None


def _schedule(memory, service_id, packet_id, c):
    return function(memory, service_at(memory, service_id), packet_at(memory, packet_id))


def _changed(memory, service_id, dest_id, what):
    function(memory, service_at(memory, service_id), dest_id, what)
    return 0


#: What a scheduler may have, as a function of memory and three numbers.
PARTS = {"schedule": _schedule, "changed": _changed}


def taking(part: str, own: Any) -> Callable[..., Any]:
    """One of `PARTS` with a scheduler's own function in it: as a global name, since closures are not compiled."""
    made = FunctionType(PARTS[part].__code__, {**globals(), "function": own}, part)
    made.__module__, made.__qualname__ = (
        own.__module__,
        f"taking.{part}",
    )  # what it is compiled from stands there
    return made


@cache
def units(name: str) -> dict[str, LazyUnit]:
    """The functions of a built-in scheduler, each compiled where a service names it. None of rr, which is all that Docker uses and
    part of the code that asks."""
    module = MODULES[name]
    return {
        part: LazyUnit(taking(part, getattr(module, part)))
        for part in PARTS
        if name != "rr" and hasattr(module, part)
    }
