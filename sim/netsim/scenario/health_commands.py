"""Decides from the command of a health check what it needs from the service."""

from __future__ import annotations

import re
from functools import cache

from netsim.core.data_files import load_data_table

#: What may precede the name of a program: Docker's keywords, a shell, `timeout` and a directory.
_PREFIX = r"""(?:[\s'"(!]|CMD-SHELL|CMD|\S*sh -c|timeout \d\S*)*(?:/(?:\w+/)*)?"""


@cache
def health_command_sends_request(test: str | tuple[str, ...]) -> bool:
    """Return whether a health check's `test` needs a reply from the service, as curl does.

    `data/health_commands.yaml` has the rules. An unknown command is assumed to need one.
    """
    command = test if isinstance(test, str) else " ".join(test)
    if _contains(command, "calls_service"):
        return True
    return not _all_start_with(re.split(r";|&&|\|\|?", command), "local", "liveness")


@cache
def health_command_awaits_startup(test: str | tuple[str, ...]) -> bool:
    """Return whether a health check's `test` fails while the program starts. `pgrep` does not."""
    command = test if isinstance(test, str) else " ".join(test)
    is_liveness = _all_start_with(re.split(r";|&&|\|\|", command), "liveness")
    return not is_liveness or "/dev/tcp/" in command or health_command_sends_request(test)


def is_health_command_unknown(test: tuple[str, ...]) -> bool:
    """Return whether a health check's `test` is only assumed to send a request, as a script is."""
    is_evident = _contains(" ".join(test), "calls_service", "own_address")
    return health_command_sends_request(test) and not is_evident


def redact_health_command(test: tuple[str, ...]) -> str:
    """Return a word that is modeled like a health check's `test`, which can contain a password."""
    if health_command_sends_request(test):
        return "check"
    return "test" if health_command_awaits_startup(test) else "true"


def _contains(command: str, *kinds: str) -> bool:
    return bool(re.search(rf"(?<![\w-])(?:{_join_patterns(*kinds)})(?![\w.-])", command))


def _all_start_with(commands: list[str], *kinds: str) -> bool:
    pattern = rf"{_PREFIX}(?:{_join_patterns(*kinds)})(?![\w./-])"
    return all(re.match(pattern, each) for each in commands if each.strip())


def _join_patterns(*kinds: str) -> str:
    rules = load_data_table("health_commands.yaml")
    return "|".join(pattern for kind in kinds for pattern in rules[kind]["patterns"])
