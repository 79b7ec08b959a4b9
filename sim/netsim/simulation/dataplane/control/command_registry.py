"""The table that maps each kind of command to the function that applies it."""

from __future__ import annotations

from collections.abc import Callable

from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.control.state import DataPlaneState

CommandHandler = Callable[[DataPlaneState, DataPlaneCommand], None]

COMMAND_HANDLERS: dict[CommandKind, CommandHandler] = {}


def register_handler(*kinds: CommandKind) -> Callable[[CommandHandler], CommandHandler]:
    """Return a decorator that registers a function to apply these kinds of data plane command."""

    def register(handler: CommandHandler) -> CommandHandler:
        assert not COMMAND_HANDLERS.keys() & kinds, "each kind of command has one handler"
        COMMAND_HANDLERS.update(dict.fromkeys(kinds, handler))
        return handler

    return register
