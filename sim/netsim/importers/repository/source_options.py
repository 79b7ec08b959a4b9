"""Finds options that only an application's source code shows, such as its framework."""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Iterator

from netsim.importers.repository.builds import Build
from netsim.importers.repository.container_files import ContainerFiles
from netsim.importers.repository.files import Location, SourceFile
from netsim.importers.repository.processes import Process
from netsim.scenario.programs import Program


def find_source_options(
    process: Process, program: Program, files: ContainerFiles, build: Build | None
) -> Iterator[tuple[str, str, Location]]:
    """Yield the name, value and location of each option found, the highest precedence first."""
    for name, option in program.facts["options"].items():
        for value, pattern in option.get("in_source", {}).items():
            for file in _iter_main_files(process, program.facts["source_files"], files, build):
                if match := re.search(pattern, file.text):
                    yield name, value, (file.path, file.text.count("\n", 0, match.start()) + 1)


def _iter_main_files(
    process: Process, patterns: list[str], files: ContainerFiles, build: Build | None
) -> Iterator[SourceFile]:
    scripts = [word for word in process.arguments[:10] if not word.startswith("-")]
    stem = posixpath.basename(scripts[-1]).partition(".")[0] if scripts else ""
    names = [word for word in scripts[1:] if re.search(r"\.[cm]?[jt]s$", word)]
    names += [pattern.format(stem) for pattern in patterns]
    folders = (os.path.dirname(build.dockerfile), build.context) if build else ()
    for name in names:
        # The image often has only the compiled form of a source file.
        sources = (files.repository.read(os.path.join(f, name.lstrip("/"))) for f in folders)
        file = files.read(posixpath.join(process.workdir, name)) or next(
            filter(None, sources), None
        )
        if file:
            yield file
