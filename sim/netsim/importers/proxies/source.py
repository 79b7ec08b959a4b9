"""What a reader can see of a proxy's container, with bounds on includes."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from netsim.importers.proxies.config import Directive
from netsim.importers.proxies.rules import load_table
from netsim.importers.repository.container_files import ContainerFiles
from netsim.importers.repository.files import MAX_INCLUDE_DEPTH, Location, SourceFile

#: Includes can multiply each other, so their number and their total size have limits too.
MAX_INCLUDES, MAX_CHARS = 1000, 1_000_000
MAX_BLOCK_DEPTH = 20
_MAX_VARIABLE_CHARS = 500


@dataclass(slots=True)
class ProxySource:
    """The files, command and environment of a proxy.

    Attributes:
        program: The name of the program's table in `data/proxies`.
        files: The files in its container.
        arguments: Each word of its command, with the word's location.
        environment: Each variable, as a directive with one argument.
        has_read_file: Whether a configuration file was found.
        is_complete: Whether all that was found could be parsed.
        has_guessed_files: Whether a file was taken for the configuration only by its name.
    """

    program: str
    files: ContainerFiles = field(default_factory=ContainerFiles)
    arguments: Sequence[tuple[str, Location]] = ()
    environment: Mapping[str, Directive] = field(default_factory=dict)
    has_read_file: bool = False
    is_complete: bool = True
    has_guessed_files: bool = False
    _includes: int = 0
    _chars: int = 0

    @property
    def table(self) -> dict[str, Any]:
        """The contents of the program's file in `data/proxies`."""
        return load_table(self.program)

    def find_main_files(self) -> list[str]:
        """Return the container paths of the files that the command names, or the default file."""
        named = re.findall(self.table["file_argument"], " ".join(a for a, _ in self.arguments))
        glob = self.files.glob
        found = [path for name in named for path in glob(name) or glob(f"{name}/*.cfg")]
        return found or [path for name in self.table["files"] for path in glob(name)][:1]

    def find_other_files(self, known: Sequence[str] = ()) -> list[str]:
        """Return files whose names suggest that a script copies them into place at startup."""
        pattern = re.compile(self.table["file_names"])
        paths = [
            path
            for path in dict.fromkeys(self.files.list_paths())
            if path not in known
            if pattern.search(path) or self._has_source_name(path, pattern)
        ]
        self.has_guessed_files = bool(paths)
        return paths

    def _has_source_name(self, path: str, pattern: re.Pattern[str]) -> bool:
        sources = (each.source for each in self.files.layers if each.target == path)
        return any(pattern.search(os.path.basename(each)) for each in sources)

    def read(self, paths: Sequence[str]) -> Iterator[SourceFile]:
        """Yield the files at some container paths, with environment variables filled in."""
        for file in filter(None, map(self.files.read, paths)):
            self.has_read_file = True
            text = re.sub(self.table["variable"], self._substitute, file.text)
            if self.allows_text(len(text), (file.path, 1)):
                yield file._replace(text=text)

    def _substitute(self, match: re.Match[str]) -> str:
        if variable := self.environment.get(match["name"]):
            return variable.value[:_MAX_VARIABLE_CHARS].replace("\n", " ")
        default = match.groupdict().get("default")
        return match[0] if default is None else default

    def allows_text(self, chars: int, location: Location) -> bool:
        """Count text that is about to be parsed. Return False with a note if it is too much."""
        self._chars += chars
        if self._chars > MAX_CHARS:
            self.report_syntax(location)
        return self._chars <= MAX_CHARS

    def allows_include(self, directive: Directive, depth: int) -> bool:
        """Count an include. Return False with a note if it is too deep or one too many."""
        self._includes += 1
        is_allowed = depth < MAX_INCLUDE_DEPTH and self._includes <= MAX_INCLUDES
        if not is_allowed:
            self.report_syntax(directive.location)
        return is_allowed and self._chars <= MAX_CHARS

    def report_syntax(self, location: Location) -> None:
        """Note that a file cannot be parsed. Only the first such line of each file is reported."""
        self.is_complete = False
        repository = self.files.repository
        if all(note.file != location[0] for note in repository.notes):
            repository.add_syntax_note(location, self.table["language"])
