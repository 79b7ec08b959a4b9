"""What a script does when one of its commands fails, and how long its loops keep trying."""

from __future__ import annotations

import re
from typing import NamedTuple

from netsim.importers.repository.words import MAX_CHARS, Variables

_NUMBER = r"""["']?(\$?\{?[\w:.-]+\}?)["']?"""
_SLEEP_PATTERN = re.compile(rf"\bsleep {_NUMBER}")
_BOUND_PATTERN = re.compile(rf"(?:\bseq (?:\d+ )?|\{{\d+\.\.| -(?:ge|gt|eq|lt|le) ){_NUMBER}")


class OnFailure(NamedTuple):
    """What follows the failure of a command.

    Attributes:
        exits: Whether the script ends with an error, at once or after its last attempt.
        retries: Whether it repeats the command.
        limit_s: For how long it does that. None if it never gives up, or that is not known.
    """

    exits: bool = False
    retries: bool = False
    limit_s: float | None = None


EXIT = OnFailure(exits=True)
GO_ON = OnFailure()


def read_retry_loop(text: str, variables: Variables) -> OnFailure | None:
    """Return how a loop retries its commands, or None if it has no pause between its rounds."""
    text = text[:MAX_CHARS]
    sleep = _SLEEP_PATTERN.search(text)
    if not sleep:
        return None
    pause_s = _read_number(sleep[1], variables)
    counts = [_read_number(each, variables) for each in _BOUND_PATTERN.findall(text)]
    limit_s = pause_s * max(counts, default=0)
    has_exit = re.search(r"\bexit [1-9]", text) is not None
    return OnFailure(has_exit, retries=True, limit_s=limit_s or None)


def _read_number(word: str, variables: Variables) -> float:
    """Return the value of a number or a variable, or 0 if it is not known."""
    text = variables.expand(word if word.startswith("$") else word.rstrip("}"))
    number = re.fullmatch(r"(\d{1,6}(?:\.\d+)?)s?", text)
    return float(number[1]) if number else 0.0
