"""Whether `docker stack` knows every word of a file, and takes its value: by the kinds in `data/compose.yaml`."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from typing import Any

from netsim.importers.stack.interpolation import facts
from netsim.importers.stack.ports import parse_ports
from netsim.importers.stack.scalars import is_duration
from netsim.scenario.problems import PathTuple, suggest
from netsim.scenario.yaml_tree import YamlNode

_KIND = re.compile(r"(?:(list|names) of )?(.+?)(?: @(3\.\d+))?")
_TYPES = {
    "integer": (int,),
    "number": (int, float),
    "string": (str,),
    "boolean": (bool,),
    "null": (type(None),),
}
#: Lists in which nothing may stand twice.
_ONCE = ("strings", "pairs", "published")
_ORDERS = ('"start-first"', '"stop-first"')
_NAME = re.compile(r"[a-zA-Z0-9._-]+")


@dataclass(frozen=True, slots=True)
class Kind:
    """One of the things that a value may be. ``many``: a ``list`` of it, or ``names`` with it."""

    name: str
    many: str
    since: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class Wrong:
    """Why the client refuses a value: its words, and the place. ``typed``: a value of another type."""

    path: PathTuple
    text: str
    at: YamlNode | tuple[str, int]
    typed: bool = False
    help: str = ""

    @property
    def message(self) -> str:
        """As the client says it."""
        return f"{'.'.join(str(part) for part in self.path) or '(root)'} {self.text}"


@cache
def kinds(text: str) -> tuple[Kind, ...]:
    """The kinds that a text like ``string | list of mount @3.2`` names."""
    parsed = []
    for one in text.split(" | "):
        match = _KIND.fullmatch(one)
        assert match is not None
        parsed.append(Kind(match[2], match[1] or "", number_of(match[3] or "3.0")))
    return tuple(parsed)


def number_of(version: str) -> tuple[int, ...]:
    """3.10 comes after 3.9."""
    return tuple(int(part) for part in version.split("."))


def wrong_words(tree: YamlNode, version: str) -> list[Wrong]:
    """All that the client could refuse; first what it tells: the place with most dots, of those a wrong type."""
    notes = list(_Check(number_of(version)).value(tree, "file", ()))
    return sorted(notes, key=lambda one: (-one.message.partition(" ")[0].count("."), not one.typed))


@dataclass(slots=True)
class _Check:
    version: tuple[int, ...]

    def value(
        self, node: YamlNode, text: str, path: PathTuple, key: tuple[str, int] | None = None
    ) -> Iterator[Wrong]:
        """What is wrong with a value that may be any of these kinds. ``key``: the place of its key."""
        place = key or (node.file, node.line)
        allowed = [kind for kind in kinds(text) if kind.since <= self.version]
        for kind in allowed:
            if self._fits(node, kind):
                yield from self._inside(node, kind, path, place)
                return
        yield Wrong(path, f"must be a {_called(allowed[0])}", place, True, _help(node, allowed[0]))

    def _fits(self, node: YamlNode, kind: Kind) -> bool:
        """Whether it is of the right type, whatever is inside."""
        if kind.many:
            return isinstance(node.value, list if kind.many == "list" else dict)
        if kind.name in ("any",):
            return True
        if kind.name == "strings":
            return isinstance(node.value, list)
        if kind.name == "pairs":
            if isinstance(
                node.value, list
            ):  # a list of mappings alone is taken for a mapping gone wrong
                return not node.value or not all(isinstance(one.value, dict) for one in node.value)
            return isinstance(node.value, dict)
        if kind.name in ("duration", "order", "port"):
            return isinstance(node.value, str) or (kind.name == "port" and _is(node, "number"))
        if kind.name in facts()["kinds"]:
            words = facts()["kinds"][kind.name]
            if isinstance(words, str):
                return any(
                    self._fits(node, one) for one in kinds(words) if one.since <= self.version
                )
            return isinstance(node.value, dict)
        return any(_is(node, one) for one in kind.name.replace(",", " or").split(" or "))

    def _inside(
        self, node: YamlNode, kind: Kind, path: PathTuple, place: tuple[str, int]
    ) -> Iterator[Wrong]:
        value = node.value
        if (
            kind.many == "list"
            or kind.name == "strings"
            or (kind.name == "pairs" and isinstance(value, list))
        ):
            assert isinstance(value, list)
            for k, one in enumerate(value):
                yield from self.value(one, kind.name if kind.many else "string", (*path, k))
            if kind.name in _ONCE:
                yield from _repeated(value, path, place)
        elif kind.many == "names":
            assert isinstance(value, dict)
            for name, entry in value.items():
                at = (entry.value.file, entry.line)
                if kind.name[0].islower() and " or " not in kind.name and not _NAME.fullmatch(name):
                    yield Wrong(
                        path,
                        f"Additional property {name} is not allowed",
                        at,
                        help="use letters, digits, . - and _",
                    )
                yield from self.value(entry.value, kind.name, (*path, name), at)
        elif kind.name == "pairs" and isinstance(value, dict):
            for name, entry in value.items():
                if not isinstance(entry.value.value, (str, int, float, type(None))) or _is(
                    entry.value, "boolean"
                ):
                    at = (entry.value.file, entry.line)
                    help = "put it in quotes" if _is(entry.value, "boolean") else ""
                    yield Wrong((*path, name), "must be a string, number or null", at, True, help)
        elif kind.name == "duration" and not is_duration(str(value)):
            yield Wrong(
                path, "Does not match format 'duration'", place, help="write a unit, like 10s"
            )
        elif kind.name == "order" and f'"{value}"' not in _ORDERS:
            yield Wrong(path, f"must be one of the following: {', '.join(_ORDERS)}", place)
        elif kind.name == "port" and isinstance(parse_ports(str(value)), str):
            unset = (
                "variables in it are empty"
                if not str(value).strip(":")
                else str(parse_ports(str(value)))
            )
            yield Wrong(path, "Does not match format 'ports'", place, help=unset)
        elif kind.name in facts()["kinds"]:
            words = facts()["kinds"][kind.name]
            if isinstance(words, str):
                yield from self.value(node, words, path, place)
            else:
                yield from self._words(node, kind.name, words, path)

    def _words(
        self, node: YamlNode, kind: str, words: dict[str, str], path: PathTuple
    ) -> Iterator[Wrong]:
        assert isinstance(node.value, dict)
        for word in facts()["needed"].get(kind, ()):
            if word not in node.value:
                yield Wrong(path, f"{word} is required", (node.file, node.line), help=f"add {word}")
        known = {word for word in words if kinds(words[word])[-1].since <= self.version}
        for name, entry in node.value.items():
            at = (entry.value.file, entry.line)
            if name in known:
                yield from self.value(entry.value, words[name], (*path, name), at)
            elif not ("..." in known or ("x-" in known and name.startswith("x-"))):
                newer = f"it came with version {_since(words[name])}" if name in words else None
                help = newer or suggest(name, known, "words") or ""
                yield Wrong(path, f"Additional property {name} is not allowed", at, help=help)


def _repeated(values: list[YamlNode], path: PathTuple, place: tuple[str, int]) -> Iterator[Wrong]:
    first: dict[str, int] = {}
    for k, one in enumerate(values):
        before = first.setdefault(repr(one.plain()), k)
        if before != k:
            yield Wrong(
                path,
                f"array items[{before},{k}] must be unique",
                place,
                help="leave out the second one",
            )


def _since(text: str) -> str:
    return ".".join(str(part) for part in kinds(text)[-1].since)


def _is(node: YamlNode, name: str) -> bool:
    """JSON knows no difference between 3 and 3.0."""
    value = node.value
    if isinstance(value, bool) or name == "boolean":
        return isinstance(value, bool) and name == "boolean"
    if name == "integer" and isinstance(value, float):
        return value.is_integer()
    return isinstance(value, _TYPES[name])


def _called(kind: Kind) -> str:
    """A kind in the client's words."""
    if kind.many or kind.name in ("strings", "pairs"):
        return "list" if kind.many == "list" or kind.name == "strings" else "mapping"
    words: Any = facts()["kinds"].get(kind.name)
    if words is not None:
        return _called(kinds(words)[0]) if isinstance(words, str) else "mapping"
    return {"duration": "string", "order": "string", "port": "number"}.get(kind.name, kind.name)


def _help(node: YamlNode, kind: Kind) -> str:
    called = _called(kind)
    if called == "string" and isinstance(node.value, (int, float)):
        return "put it in quotes"
    if called == "integer" and isinstance(node.value, str):
        return "leave out the quotes"
    if called == "list" and isinstance(node.value, dict):
        return "only docker compose knows this form; write a plain list"
    return ""
