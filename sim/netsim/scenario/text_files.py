"""Reads input files as text, and says why one cannot be read."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from typing import NoReturn

from netsim.core.text import decode
from netsim.scenario.file_scope import OUTSIDE_REPOSITORY_HELP, FileScope, OutsideRepositoryError
from netsim.scenario.problems import (
    Problem,
    ScenarioError,
)

MAX_FILE_BYTES = 32 * 2**20
# Lists the forbidden characters because a class of the allowed ones compiles ten times slower.
_FORBIDDEN_CHARACTER_PATTERN = re.compile(
    "[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x84\x86-\x9f\ud800-\udfff\ufeff\ufffe\uffff]"
)

_SUBSTITUTED_TEXTS: ContextVar[Mapping[str, str] | None] = ContextVar("texts", default=None)
#: A line and a column, both counted from 1. (0, 0) means that there is no position.
LineAndColumn = tuple[int, int]


@contextmanager
def substitute_files(texts: Mapping[str, str]) -> Iterator[None]:
    """Make `read_text` in this thread return `texts` for the files with these real paths."""
    token = _SUBSTITUTED_TEXTS.set(texts)
    try:
        yield
    finally:
        _SUBSTITUTED_TEXTS.reset(token)


def get_substitute(path: str) -> bytes | None:
    """Return the contents that `substitute_files` has given a file, if any."""
    texts = _SUBSTITUTED_TEXTS.get()
    text = texts.get(os.path.realpath(path)) if texts else None
    return None if text is None else text.encode()


def read_text(
    path: str,
    scope: FileScope,
    on_too_large: Callable[[str, str], None] | None = None,
    *,
    has_colors: bool = False,
) -> str:
    """Read a text file of at most `MAX_FILE_BYTES`.

    Args:
        path: The file to read.
        scope: That of the input which names it, or `COMMAND_LINE`.
        on_too_large: Receives the start and the path of a larger file, so that it can raise a more
            helpful error than the one about the size.
        has_colors: Whether to remove the color codes and backspaces of a terminal.

    Raises:
        ScenarioError: The file cannot be read, is too large, or is not text.
    """
    if (substitute := get_substitute(path)) is not None:
        return decode_text(substitute, path)
    try:
        raw = scope.read(path, MAX_FILE_BYTES + 1)
    except OutsideRepositoryError as error:
        raise_scenario_error(
            path, "OUTSIDE_REPOSITORY", str(error.strerror), help=OUTSIDE_REPOSITORY_HELP
        )
    except FileNotFoundError:
        raise_scenario_error(path, "NO_FILE", "no such file")
    except IsADirectoryError:
        raise_scenario_error(path, "IS_DIRECTORY", "this is a directory, not a file")
    except PermissionError:
        raise_scenario_error(path, "NO_PERMISSION", "cannot read the file: permission denied")
    except (OSError, ValueError) as error:
        reason = getattr(error, "strerror", None) or str(error)
        raise_scenario_error(
            path, "UNREADABLE", f"cannot read the file: {reason[:1].lower()}{reason[1:]}"
        )
    if on_too_large and len(raw) > MAX_FILE_BYTES:
        on_too_large(decode(raw, "replace"), path)
    if has_colors:
        raw = re.sub(r"\x1b\[[\d;]*m|\x08", "", decode(raw, "replace")).encode()
    return decode_text(raw, path)


def decode_text(raw: bytes, file: str) -> str:
    """Decode the contents of a file.

    Raises:
        ScenarioError: The data is too large, is not UTF-8, or contains control characters.
    """
    if len(raw) > MAX_FILE_BYTES:
        raise_scenario_error(
            file, "TOO_LARGE", f"the file is larger than the limit of {MAX_FILE_BYTES // 2**20} MiB"
        )
    try:
        text = decode(raw)
    except UnicodeDecodeError as error:
        position = get_end_position(raw[: error.start].decode("utf-8", "replace"))
        if b"\0" in raw:
            raise_scenario_error(
                file, "BINARY", "the file contains binary data, not text", position
            )
        reason = f"the byte 0x{raw[error.start]:02x} is not valid UTF-8"
        raise_scenario_error(
            file, "NOT_UTF8", reason, position, "save the file with UTF-8 encoding"
        )
    if match := _FORBIDDEN_CHARACTER_PATTERN.search(text):
        reason = f"the control character U+{ord(match[0]):04X} is not allowed"
        raise_scenario_error(
            file, "BINARY", reason, get_end_position(text[: match.start()]), "remove it"
        )
    return text


def get_end_position(text: str) -> LineAndColumn:
    """Return the position that follows the last character of a text."""
    return text.count("\n") + 1, len(text) - text.rfind("\n")


def raise_scenario_error(
    file: str, code: str, text: str, position: LineAndColumn = (0, 0), help: str | None = None
) -> NoReturn:
    """Raise a `ScenarioError` with one problem that belongs to no key."""
    raise ScenarioError([Problem(file, *position, code, "", text, help)])
