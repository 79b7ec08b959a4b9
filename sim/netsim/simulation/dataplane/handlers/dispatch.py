"""Generates the dispatch from the `@event` functions: one jump table for each unit of code."""

# Importing the modules below, and those that they import, registers all events and upcalls.
# ruff: noqa: F401
from __future__ import annotations

from types import FunctionType

from netsim.core.jit.compiled import LazilyCompiledFunction, hot
from netsim.core.jit.jump_table import JumpTable
from netsim.simulation.dataplane.handlers import prefetch
from netsim.simulation.dataplane.handlers.application import failure_reasons, socket_events
from netsim.simulation.dataplane.handlers.application.clients import (
    abandon,
    call_limits,
    connection_manager,
    host_list,
    proxy_checks,
    route_choice,
    timeouts,
)
from netsim.simulation.dataplane.handlers.application.servers import (
    external,
    health_checks,
    life_cycle,
    message_queues,
    set_members,
)
from netsim.simulation.dataplane.handlers.application.workloads import arrivals, bulk, sessions
from netsim.simulation.dataplane.handlers.devices import link_faults, packets
from netsim.simulation.dataplane.handlers.engine.registry import HANDLER_MASK, assign_opcodes
from netsim.simulation.dataplane.handlers.transport import demux, udp
from netsim.simulation.dataplane.tables import RunState, UnitAddresses

EVENT_KINDS = assign_opcodes()
#: These handle too few events to be worth optimizing. Others can run for every request or packet.
RARELY_RUN_UNITS = ("failures", "health_checks")


def _build_jump_table(unit: str | None) -> JumpTable:
    return JumpTable(
        {kind.opcode & HANDLER_MASK: kind.handler for kind in EVENT_KINDS if kind.unit == unit}
    )


#: The handlers that are compiled into the event loop.
call_handler = _build_jump_table(None)


def _enter_unit(run: RunState, op: int, subject_id: int, operand: int) -> int:
    return call_handler(op & HANDLER_MASK, run, subject_id, operand)


def _build_unit(unit: str) -> LazilyCompiledFunction:
    """Return a copy of `_enter_unit` that calls the handlers of one unit."""
    entry = FunctionType(
        _enter_unit.__code__, globals() | {"call_handler": _build_jump_table(unit)}
    )
    entry.__qualname__ = unit  # Tells the copies apart in the code cache.
    return LazilyCompiledFunction(entry if unit in RARELY_RUN_UNITS else hot(entry), RunState)


#: The code that is compiled on demand, by its field in `UnitAddresses`.
UNITS = {unit: _build_unit(unit) for unit in UnitAddresses.FIELDS}
