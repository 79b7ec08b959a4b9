"""Quoting, paths, patterns and line endings, for which Windows has its own rules."""

from __future__ import annotations

import fnmatch
import os
import re
import shlex
import sys
from collections.abc import Iterable, Mapping

IS_WINDOWS = sys.platform == "win32"


def quote_arguments(*arguments: str | os.PathLike[str]) -> str:
    """Join command-line arguments for the user's shell: PowerShell on Windows, otherwise POSIX."""
    quote = _quote_for_powershell if IS_WINDOWS else shlex.quote
    return " ".join(quote(os.fspath(each)) for each in arguments)


def quote_set_options(values: Mapping[str, str]) -> str:
    """Return the `--set` options that give keys their values, quoted for the user's shell."""
    return " ".join(quote_arguments("--set", f"{path}={text}") for path, text in values.items())


def _quote_for_powershell(argument: str) -> str:
    if re.fullmatch(r"[\w%+=:./\\-]+", argument):
        return argument
    # Typographic quotes end a string too (about_Quoting_Rules).
    return "'" + re.sub("['\u2018-\u201b]", r"\g<0>\g<0>", argument) + "'"


def make_relative_path(path: str, folder: str = ".") -> str:
    """Return a path relative to a directory, with forward slashes, which all systems accept.

    A path on another drive has no relative form, and is returned as an absolute one.
    """
    try:
        path = os.path.relpath(path or ".", folder or ".")
    except ValueError:
        path = os.path.abspath(path)
    return path.replace(os.sep, "/")


def filter_names(names: Iterable[str], pattern: str) -> list[str]:
    """Return the names that match a wildcard pattern. `fnmatch.filter` ignores case on Windows."""
    return list(filter(re.compile(fnmatch.translate(pattern)).match, names))


def normalize_newlines(content: bytes) -> bytes:
    """Replace CRLF with LF, so that a text file has the same hash in every checkout."""
    return content.replace(b"\r\n", b"\n")
