"""Confined and bounded access to the files of the repository that contains a stack file."""

from __future__ import annotations

import os
import re
from collections import deque
from collections.abc import Iterator
from functools import cached_property
from itertools import islice
from pathlib import Path
from typing import Any, NamedTuple

from netsim.core.data_files import load_data_table
from netsim.core.messages import Message, message
from netsim.core.portability import make_relative_path
from netsim.core.text import decode
from netsim.scenario.file_scope import (
    FileScope,
    OutsideRepositoryError,
    find_checkout,
    is_shared_folder,
)
from netsim.scenario.findings import Finding, make_finding
from netsim.scenario.text_files import get_substitute

MAX_FILE_BYTES = 500_000
#: The size of all files that are read from one repository.
MAX_TOTAL_BYTES = 20_000_000
#: How deeply files can include or start each other.
MAX_INCLUDE_DEPTH = 8
#: A search goes breadth first, and ends at any of these limits.
MAX_SEARCH_DEPTH, MAX_SEARCH_FOLDERS, MAX_SEARCH_ENTRIES = 5, 1500, 20_000
MAX_FOLDER_ENTRIES = 2000

#: A file and a line in it, counted from 1. Line 0 stands for the whole file.
Location = tuple[str, int]


class SourceFile(NamedTuple):
    """A text file of a repository. `path` is absolute or relative to the working directory."""

    path: str
    text: str


def load_conventions() -> dict[str, Any]:
    """Return the naming conventions in `data/repositories.yaml`."""
    return load_data_table("repositories.yaml")


class Repository:
    """The files around a stack file. No method raises, or leaves `root` through a link.

    Paths are absolute or relative to the working directory, like that of the stack file.

    Attributes:
        folder: The directory of the stack file.
        root: The top of the checkout, or `folder` if it is not in one.
        is_checkout: Whether `root` has a marker such as `.git`.
        has_files: False if the stack comes from no file, as that of a running swarm.
        notes: The files that could not be read or parsed so far.
    """

    def __init__(self, folder: str | None = None) -> None:
        """Find the repository that contains `folder`. None gives a repository without files."""
        self.folder = os.path.normpath(folder or ".")
        top = None if folder is None else find_checkout(self.folder)
        self.is_checkout = top is not None
        self.root = top or self.folder
        self.notes: list[Finding] = []
        self.has_files = folder is not None
        self._files: dict[str, SourceFile | None] = {}
        self._listings: dict[str, list[str]] = {}
        self._bytes_left = MAX_TOTAL_BYTES

    def contains(self, path: str) -> bool:
        """Return whether a path is one that the stack may name."""
        return self.has_files and FileScope(self.root).contains(path)

    def is_file(self, path: str) -> bool:
        """Return whether a path is a regular file of the repository."""
        return os.path.isfile(path) and self.contains(path)

    def is_folder(self, path: str) -> bool:
        """Return whether a path is a directory of the repository."""
        return os.path.isdir(path) and self.contains(path)

    def read(self, path: str) -> SourceFile | None:
        """Read a text file. Return None if it is missing or binary, or with a note if refused."""
        path = os.path.normpath(path)
        if path not in self._files:
            self._files[path] = self._read(path)
        return self._files[path]

    def _read(self, path: str) -> SourceFile | None:
        if not self.has_files or not os.path.isfile(path):  # Opening a pipe would block.
            return None
        name = os.path.basename(path)
        limit = min(MAX_FILE_BYTES, self._bytes_left)
        try:
            raw = get_substitute(path) or FileScope(self.root).read(path, limit + 1)
        except OutsideRepositoryError:
            self.add_note((path, 0), message("repository.outside", name=name))
            return None
        except OSError:
            self.add_note((path, 0), message("repository.unreadable", name=name))
            return None
        text = decode(raw, "replace")
        if "\0" in text:
            return None
        if len(raw) > limit:
            self.add_note((path, 0), message("repository.too_large", name=name, size_bytes=limit))
            return None
        self._bytes_left -= len(raw)
        # Next to line feeds, a lone carriage return is data, as in a command that removes them.
        return SourceFile(path, text.replace("\r\n" if "\n" in text else "\r", "\n"))

    def add_note(self, location: Location, detail: Message, code: str = "unread-file") -> None:
        """Record a note about a file, once. `detail` must not quote the file's contents."""
        if (note := make_finding(code, location, detail)) not in self.notes:
            self.notes.append(note)

    def add_syntax_note(self, location: Location, language: str) -> None:
        """Record that a line could not be parsed as `language`, such as "nginx"."""
        name = os.path.basename(location[0])
        self.add_note(location, message("repository.syntax", name=name, language=language))

    def list_folder(self, folder: str) -> list[str]:
        """Return the sorted names in a directory of the repository."""
        return [entry.name for entry in _scan(folder)] if self.is_folder(folder) else []

    def walk(self, folder: str, max_depth: int = MAX_SEARCH_DEPTH) -> Iterator[str]:
        """Yield the files below a directory, the shallowest first, up to the search limits.

        Dependencies, tests, examples, linked directories and other checkouts are skipped.
        """
        skipped = re.compile(load_conventions()["skipped_folders"])
        queue = deque([(folder, 0)] if self.is_folder(folder) else [])
        folders = entries = 0
        while queue and folders < MAX_SEARCH_FOLDERS and entries < MAX_SEARCH_ENTRIES:
            path, depth = queue.popleft()
            found = _scan(path)
            folders = folders + 1
            entries = entries + len(found)
            if depth and any(each.name == ".git" and os.path.isdir(each) for each in found):
                continue
            for entry in found:
                if not entry.is_dir(follow_symlinks=False):
                    yield entry.path
                elif depth < max_depth and not skipped.fullmatch(entry.name):
                    queue.append((entry.path, depth + 1))

    @cached_property
    def project(self) -> str:
        """The directory of the stack's application: `folder`, or the one above `deploy/prod`."""
        pattern = re.compile(load_conventions()["deployment_folders"], re.IGNORECASE)
        parts = Path(make_relative_path(self.folder, self.root)).parts
        if self._is_sample:
            return self.folder
        last_three = range(max(0, len(parts) - 3), len(parts))
        end = next((i for i in last_three if pattern.fullmatch(parts[i])), len(parts))
        return os.path.normpath(os.path.join(self.root, *parts[:end]))

    @cached_property
    def _is_sample(self) -> bool:
        """Whether the stack file is a test or an example, which the files above it are not for."""
        parts = Path(make_relative_path(self.folder, self.root)).parts
        pattern = load_conventions()["skipped_folders"]
        return any(re.fullmatch(pattern, part) and part[0] != "." for part in parts)

    def search(self, pattern: str, *, everywhere: bool = False) -> list[str]:
        """Return the files whose whole name matches a regular expression, the nearest first.

        The search covers `project`, and with `everywhere` the rest of the repository too.
        """
        matches = re.compile(pattern, re.IGNORECASE).fullmatch
        top = self.root if everywhere and not self._is_sample else self.project
        found = []
        for folder in dict.fromkeys((self.project, top)):
            if folder not in self._listings:
                self._listings[folder] = [] if is_shared_folder(folder) else [*self.walk(folder)]
            found += [p for p in self._listings[folder] if matches(p.rpartition(os.sep)[2])]
        return list(dict.fromkeys(map(os.path.normpath, found)))


def _scan(folder: str) -> list[os.DirEntry[str]]:
    try:
        with os.scandir(folder) as entries:
            return sorted(islice(entries, MAX_FOLDER_ENTRIES), key=lambda entry: entry.name)
    except OSError:
        return []
