"""Maps the paths in a container to the files of a repository."""

from __future__ import annotations

import os
import posixpath
from collections.abc import Iterator
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from itertools import islice
from typing import NamedTuple

from netsim.core.portability import make_relative_path
from netsim.importers.repository.files import Repository, SourceFile

#: The most files that are listed for one mount, `COPY` or pattern.
MAX_LISTED_FILES = 50


class Layer(NamedTuple):
    """A file or directory that a config, a mount or a `COPY` puts into a container.

    Attributes:
        target: The absolute path in the container.
        source: The path in the repository, or "" if the contents are not known.
        is_mount: Whether it hides what the image has below `target`.
        text: The contents, if they are written inside the file `source`.
    """

    target: str
    source: str
    is_mount: bool = False
    text: str | None = None

    def locate(self, path: str) -> str | None:
        """Return the repository path for a container path, or None if it is not below `target`."""
        prefix = self.target.rstrip("/") + "/"
        if not f"{path}/".startswith(prefix):
            return None
        return self.source and os.path.normpath(os.path.join(self.source, path[len(prefix) :]))


@dataclass(slots=True)
class ContainerFiles:
    """The files in a container that come from the repository. Later layers hide earlier ones."""

    repository: Repository = field(default_factory=Repository)
    layers: list[Layer] = field(default_factory=list)
    workdir: str = "/"

    def resolve(self, path: str) -> str:
        """Make a container path absolute, starting at the working directory."""
        return "/" + posixpath.normpath(posixpath.join(self.workdir, path)).lstrip("/")

    def read(self, path: str) -> SourceFile | None:
        """Return the text file at a container path, or None if the repository does not have it."""
        path = self.resolve(path)
        for layer in reversed(self.layers):
            if (source := layer.locate(path)) is None:
                continue
            if layer.text is not None and path == layer.target:
                return SourceFile(source, layer.text)
            if layer.is_mount or os.path.isfile(source):
                return self.repository.read(source)
        return None

    def glob(self, pattern: str) -> list[str]:
        """Return the sorted container paths of the text files that match `/a/b/*.conf`."""
        folder, name = posixpath.split(self.resolve(pattern))
        names = set()
        for layer in self.layers:
            if source := layer.locate(folder):
                names.update(self.repository.list_folder(source))
            elif posixpath.dirname(layer.target) == folder:
                names.add(posixpath.basename(layer.target))
        paths = (posixpath.join(folder, each) for each in sorted(names) if fnmatchcase(each, name))
        return list(islice(filter(self.read, paths), MAX_LISTED_FILES))

    def list_paths(self, layer: Layer | None = None) -> Iterator[str]:
        """Yield the container paths of the shallowest files of one layer, or of each layer."""
        for each in [layer] if layer else self.layers:
            if not os.path.isdir(each.source):
                yield each.target
            for path in islice(self.repository.walk(each.source), MAX_LISTED_FILES):
                yield posixpath.join(each.target, make_relative_path(path, each.source))
