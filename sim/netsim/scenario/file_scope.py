"""Opens the files that an input names, so that a pull request cannot read those of its runner."""

from __future__ import annotations

import errno
import os
import tempfile
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from netsim.core.data_files import load_data_table
from netsim.core.errors import NetsimError
from netsim.core.output_files import note_input

#: Lists further directories, like `PATH`. `--allow-read` sets it, so that workers inherit it.
ALLOWED_FOLDERS_VARIABLE = "NETSIM_ALLOW_READ"
OUTSIDE_REPOSITORY_HELP = "move the file, or run: netsim --allow-read DIRECTORY COMMAND ..."


class OutsideRepositoryError(PermissionError, NetsimError):
    """An input names a file that is not in its `FileScope`."""


class FileScope(NamedTuple):
    """The files that an input may name.

    These are the files in its checkout, or if there is none, in its directory and in a working
    directory above it. The checkout in which netsim runs and the directories of `--allow-read`
    count too. `.git` never does.

    Attributes:
        folder: The directory of the input. None stands for the command line, which has no limits.
        given: Further paths, which the command line names.
    """

    folder: str | None
    given: tuple[str, ...] = ()

    def contains(self, path: str) -> bool:
        """Return whether the input may name a path, once all links are resolved."""
        if self.folder is None:
            return True
        with suppress(ValueError, OSError):
            real = Path(os.path.realpath(path))
            if str(real) in map(os.path.realpath, self.given):
                return True
            for root in map(os.path.realpath, filter(None, _iter_roots(self.folder or "."))):
                if real.is_relative_to(root):
                    return ".git" not in map(str.lower, real.parts)  # macOS ignores case.
        return False

    def read(self, path: str, max_bytes: int = -1) -> bytes:
        """Return the contents of a file. Every file that an input names is opened here.

        Raises:
            OutsideRepositoryError: The input may not name the file.
            OSError: The file cannot be read.
        """
        if not self.contains(path):
            raise OutsideRepositoryError(errno.EACCES, "the file is outside the repository", path)
        if os.path.isdir(path):  # Windows would report a missing permission.
            raise IsADirectoryError(errno.EISDIR, os.strerror(errno.EISDIR), path)
        note_input(path)
        with open(path, "rb") as stream:
            return stream.read(max_bytes)


COMMAND_LINE = FileScope(None)


def _iter_roots(folder: str) -> Iterator[str | None]:
    yield folder
    yield from map(find_checkout, (folder, "."))
    here = os.path.realpath(".")
    if Path(os.path.realpath(folder)).is_relative_to(here) and not (
        find_checkout(folder) or is_shared_folder(here)
    ):
        yield here
    yield from os.environ.get(ALLOWED_FOLDERS_VARIABLE, "").split(os.pathsep)


def is_shared_folder(folder: str) -> bool:
    """Return whether a directory holds unrelated things, as a home directory does."""
    real = os.path.realpath(folder)
    shared = (Path(real).anchor, os.path.expanduser("~"), tempfile.gettempdir())
    return real in map(os.path.realpath, shared)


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
