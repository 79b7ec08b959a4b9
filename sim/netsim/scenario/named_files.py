"""Decides which files an input may name, so that a pull request cannot read those of its runner."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

from netsim.core.data_files import load_data_table
from netsim.scenario.problems import Problem, format_yaml_value
from netsim.scenario.yaml_tree import YamlNode

#: Lists further directories, like `PATH`. `--allow-read` sets it, so that workers inherit it.
ALLOWED_FOLDERS_VARIABLE = "NETSIM_ALLOW_READ"


def may_read(path: str, folder: str) -> bool:
    """Return whether an input in `folder` may name a path, once all links are resolved.

    The path must be in the input's checkout, or in `folder` if there is none. The checkout in which
    netsim runs and the directories of `--allow-read` are allowed too. `.git` never is.
    """
    with suppress(ValueError, OSError):
        real = Path(os.path.realpath(path))
        for root in map(os.path.realpath, filter(None, _iter_roots(folder or "."))):
            if real.is_relative_to(root):
                return ".git" not in real.parts
    return False


def _iter_roots(folder: str) -> Iterator[str | None]:
    yield folder
    yield from map(find_checkout, (folder, "."))
    yield from os.environ.get(ALLOWED_FOLDERS_VARIABLE, "").split(os.pathsep)


def check_named_files(
    tree: YamlNode, folder: str, *pattern: str, is_trusted: Callable[[YamlNode], bool] | None = None
) -> Iterator[Problem]:
    """Yield a problem for each string at or below a key path that names a forbidden file.

    `is_trusted` recognizes the values that come from the command line.
    """
    for start, parent in tree.find_all(*pattern):
        for path, node in parent.iter_leaves():
            if not isinstance(node.value, str) or (is_trusted and is_trusted(node)):
                continue
            # A series in an override is relative to the working directory.
            is_series = start[-1] == "rate" and node.value.lower().endswith(".csv")
            base = os.path.dirname(node.file) if is_series or "series" in path else folder
            if not may_read(os.path.join(base, node.value), folder):
                text = f"{format_yaml_value(node.value)} is outside the repository"
                help = "move the file, or run: netsim --allow-read DIRECTORY COMMAND ..."
                yield tree.create_problem((*start, *path), "OUTSIDE_REPOSITORY", text, help)


def is_shared_folder(folder: str) -> bool:
    """Return whether a directory holds unrelated things, as a home directory does."""
    shared = (os.sep, os.path.expanduser("~"), tempfile.gettempdir())
    return os.path.realpath(folder) in map(os.path.realpath, shared)


def find_checkout(folder: str) -> str | None:
    """Return the nearest directory at or above `folder` that is the top of a checkout."""
    parents: list[str] = []
    while not is_shared_folder(folder) and len(parents) < 32:
        parents.append(folder)
        folder = os.path.normpath(os.path.join(folder, os.pardir))
    for markers in load_data_table("repositories.yaml")["root_markers"]:
        for parent in parents:
            if any(os.path.exists(os.path.join(parent, name)) for name in markers):
                return parent
    return None
