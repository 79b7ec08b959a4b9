"""Turns a function into an event: `@event` gives it an opcode and a place in the dispatch.

`Event.retry_request(request_id)` describes a later call of the handler `retry_request`. Pass
it to `schedule_event`, `push_operation` or `start_cpu_work`. Handlers schedule each other in
circles, and going through `Event` keeps their imports free of those circles. A layer never names
an event of a higher one; see `upcalls`.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, TypeVar

from netsim.core.jit.expressions import ExpressionEmitter
from netsim.core.jit.intrinsics import register_intrinsic
from netsim.core.jit.types import CompileError, IrValue, make_constant
from netsim.simulation.dataplane.tables import Operation, UnitAddresses
from netsim.simulation.dataplane.tables.ids import OwnerId, StreamId

if TYPE_CHECKING:
    from netsim.simulation.dataplane.handlers.engine import event_types

    Event = event_types
else:
    Event = SimpleNamespace()

#: The opcode of a canceled event.
NO_OP = 0
#: The low bits of an opcode number its handler.
HANDLER_MASK = (1 << 10) - 1
#: The next bits are set if the first argument is a row that a pending call must keep alive.
HOLDS_OWNER = 1 << 10
HOLDS_STREAM = 1 << 11
#: The bits from here on are 0, or 1 plus the position of the handler's unit in `UnitAddresses`.
UNIT_SHIFT = 16
#: The opcodes by name. They are compiled into code that does not import their handlers.
CODE_CACHE_KEY: dict[str, int] = {}

_HandlerT = TypeVar("_HandlerT", bound=Callable[..., Any])


class Work:
    """The bits of an opcode that tell the scheduler about the CPU work which the event ends."""

    ENDS_THREAD = 1 << 12  # The thread exists only for this work, so killing it frees it.
    IGNORES_THREAD_LIMIT = 1 << 13  # It does not count toward `work.threads`.
    STARTS_CALLBACK = 1 << 14  # At that limit, it never continues the work that has just ended.
    IS_CANCELABLE = 1 << 15  # See `upcalls.cancel_if_abandoned`.


class EventKind:
    """A handler, and the means to describe a call of it in Python and in compiled code."""

    opcode: int  # Set by `assign_opcodes`.

    def __init__(self, handler: Any, unit: str | None, work: int) -> None:
        self.handler, self.unit = handler, unit
        self.signature = inspect.signature(handler, eval_str=True)
        _, *parameters = self.signature.parameters.values()
        limit = 2 if unit else 3
        if len(parameters) > limit or any(
            item.kind > item.POSITIONAL_OR_KEYWORD or item.default not in (item.empty, 0)
            for item in parameters
        ):
            raise TypeError(
                f"{handler.__name__} can take `run` and up to {limit} positional integers, "
                "with no default other than 0"
            )
        subject = parameters[0].annotation if parameters else int
        self.flags = work | HOLDS_OWNER * issubclass(subject, OwnerId)
        self.flags |= HOLDS_STREAM * (subject is StreamId)
        self.flags |= (1 + UnitAddresses.PLACES[unit]) << UNIT_SHIFT if unit else 0
        register_intrinsic(self)(self._emit_operation)

    def __call__(self, subject_id: int = 0, first: int = 0, second: int = 0, /) -> Operation:
        """Describe a call of the handler with these arguments after `run`."""
        return self.opcode, subject_id, first, second

    def _emit_operation(self, body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
        try:
            self.signature.bind("run", *args)
        except TypeError as error:
            raise CompileError(f"{self.handler.__name__}: {error}") from None
        padding = [make_constant(0)] * (3 - len(args))
        return body.make_tuple([make_constant(self.opcode), *map(body.to_int, args), *padding])


def event(unit: str | None = None, work: int = 0) -> Callable[[_HandlerT], _HandlerT]:
    """Return a decorator that makes a handler available as `Event.<its name>`.

    The handler takes `run` and up to three integers. If the first is an `OwnerId` or a
    `StreamId`, that row is not freed while a call is pending.

    Args:
        unit: A field of `UnitAddresses`. The handler is then compiled only for scenarios that need
            the unit, and takes up to two integers. Other units reach it with `call_unit`.
        work: Bits of `Work`, for an event that is passed to `start_cpu_work`.

    Raises:
        TypeError: The name is taken, or the parameters do not fit in an event.
    """

    def register(handler: _HandlerT) -> _HandlerT:
        if hasattr(Event, handler.__name__):
            raise TypeError(f"there is already an event named {handler.__name__}")
        setattr(Event, handler.__name__, EventKind(handler, unit, work))
        return handler

    return register


def assign_opcodes() -> list[EventKind]:
    """Number all events by name, so that the order of imports does not matter, and return them."""
    kinds = [kind for _, kind in sorted(vars(Event).items())]
    for number, kind in enumerate(kinds, start=NO_OP + 1):
        kind.opcode = CODE_CACHE_KEY[kind.handler.__name__] = number | kind.flags
    return kinds
