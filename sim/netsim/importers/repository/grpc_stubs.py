"""Finds where the source code of a repository calls or implements a gRPC service.

The generators of all languages name a stub and a server's base class after the service in the
`.proto` file. That name links a client to its server, wherever the address comes from.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from typing import Literal, NamedTuple

from netsim.importers.repository.files import Location, Repository, SourceFile, load_conventions

#: The folders of a Java package lie this deep.
MAX_SOURCE_DEPTH = 14
#: A generated file says so within this many characters.
_HEADER_CHARS = 1000
_WORD_PATTERN = re.compile(r"v\d+|[A-Z]+(?![a-z])|[A-Z]?[a-z]+|\d+")
#: Filler words in a name without separators.
_AFFIX_PATTERN = re.compile("^(?:api|grpc)(?=....)|(?<=.)(?:services?|svc|server|grpc)$")

Role = Literal["calls", "serves", "declares", "balances"]


class StubUse(NamedTuple):
    """A line of source code that names a gRPC service.

    Attributes:
        role: What the line does with the service.
        name: The service's name, in the form of `simplify_name`.
        location: The line.
        names_library: Whether the file names gRPC. A client in another file may be a wrapper.
    """

    role: Role
    name: str
    location: Location
    names_library: bool


def simplify_name(name: str) -> str:
    """Reduce `UserProfileServiceClient` or `user-profiles-svc` to `userprofile`."""
    words = [word.lower() for word in _WORD_PATTERN.findall(name)]
    for filler in load_conventions()["grpc"]["filler_words"]:
        words = [word for word in words if not re.fullmatch(filler, word)] or words
    return _AFFIX_PATTERN.sub("", "".join(words)).removesuffix("s")


def find_stub_uses(repository: Repository, *, everywhere: bool) -> list[StubUse]:
    """Return the uses of gRPC services in a stack's project, or in all of its repository."""
    rules = load_conventions()["grpc"]
    # Source code must neither use up the stack's own limit on reading, nor add notes to it.
    reader = Repository(repository.folder)
    paths = repository.search(rules["manifests"], everywhere=everywhere)
    manifests = filter(None, map(reader.read, paths))
    if not any(each.path.endswith(".proto") or _names_library(each) for each in manifests):
        return []
    languages = {x: each for names, each in rules["languages"].items() for x in names.split()}
    uses: list[StubUse] = []
    top = repository.root if everywhere else repository.project
    for path in reader.walk(top, MAX_SOURCE_DEPTH):
        name = os.path.basename(path)
        patterns = languages.get(name.rpartition(".")[2])
        if not patterns or re.fullmatch(rules["skipped_files"], name):
            continue
        file = reader.read(path)
        if file and not re.search(rules["generated_header"], file.text[:_HEADER_CHARS]):
            uses += _iter_uses(file, patterns | {"balances": [rules["round_robin"]]})
    return [each for each in uses if each.name not in rules["common_services"]]


def _names_library(file: SourceFile) -> bool:
    return bool(re.search(load_conventions()["grpc"]["library"], file.text.lower()))


def _iter_uses(file: SourceFile, patterns_by_role: dict[Role, list[str]]) -> Iterator[StubUse]:
    for role, patterns in patterns_by_role.items():
        matches = {x[1]: x for pattern in patterns for x in re.finditer(pattern, file.text)}
        for name, match in matches.items():
            line = file.text.count("\n", 0, match.start()) + 1
            yield StubUse(role, simplify_name(name), (file.path, line), _names_library(file))
