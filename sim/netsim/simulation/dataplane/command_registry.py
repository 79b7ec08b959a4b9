"""The table that maps each kind of command to the function that applies it."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from netsim.simulation.dataplane.commands import Change, What

if TYPE_CHECKING:
    from netsim.simulation.dataplane.engine import DataPlane

Handler = Callable[["DataPlane", Change], None]

HANDLERS: dict[What, Handler] = {}


def handles(*kinds: What) -> Callable[[Handler], Handler]:
    """Return a decorator that registers a function as the handler of these kinds of command."""

    def register(handler: Handler) -> Handler:
        assert not HANDLERS.keys() & kinds, "each kind of command has one handler"
        HANDLERS.update(dict.fromkeys(kinds, handler))
        return handler

    return register
