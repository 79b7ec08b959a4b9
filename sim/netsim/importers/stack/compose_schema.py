"""Validates a stack file as `docker stack` does, using the types in `data/compose.yaml`."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from typing import Any

from netsim.core.messages import Message, message
from netsim.importers.stack.interpolation import facts
from netsim.importers.stack.ports import parse_ports
from netsim.importers.stack.scalars import is_duration
from netsim.scenario.yaml_tree import YamlNode
from netsim.scenario.problems import MAX_LISTED, PathTuple, nearest

_KIND = re.compile(r"(?:(list|names) of )?(.+?)(?: @(3\.\d+))?")
_TYPES = {
    "integer": (int,),
    "number": (int, float),
    "string": (str,),
    "boolean": (bool,),
    "null": (type(None),),
}
#: Types of lists whose items must be unique.
_ONCE = ("strings", "pairs", "published")
_ORDERS = ('"start-first"', '"stop-first"')
_NAME = re.compile(r"[a-zA-Z0-9._-]+")


@dataclass(frozen=True, slots=True)
class Kind:
    """One of the types that a value in a stack file can have.

    Attributes:
        name: The name of the type in `data/compose.yaml`.
        container: "list" or "names" for a list or mapping of this type, otherwise empty.
        since: The Compose file version that introduced the type.
    """

    name: str
    many: str
    since: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class Wrong:
    """A value that the Docker CLI rejects.

    Attributes:
        path: The keys that lead to the value.
        text: The end of Docker's error message, in Docker's wording.
        location: The file and line of the value.
        is_type_error: Whether the value has the wrong type.
        fix: What to do about it.
    """

    path: PathTuple
    text: str
    at: YamlNode | tuple[str, int]
    typed: bool = False
    fix: Message | None = None

    @property
    def docker_error(self) -> str:
        """The complete error message, as the Docker CLI prints it."""
        return f"{'.'.join(str(part) for part in self.path) or '(root)'} {self.text}"


@cache
def kinds(text: str) -> tuple[Kind, ...]:
    """Parse a type expression such as `string | list of mount @3.2`."""
    parsed = []
    for one in text.split(" | "):
        match = _KIND.fullmatch(one)
        assert match is not None
        parsed.append(Kind(match[2], match[1] or "", number_of(match[3] or "3.0")))
    return tuple(parsed)


def number_of(version: str) -> tuple[int, ...]:
    """Parse a Compose file version, so that 3.10 sorts after 3.9."""
    return tuple(int(part) for part in version.split("."))


def wrong_words(tree: YamlNode, version: str) -> list[Wrong]:
    """Return all schema violations, starting with the one that the Docker CLI reports.

    The CLI reports the violation with the deepest path, and prefers type errors among those.
    """
    notes = list(_Check(number_of(version)).value(tree, "file", ()))
    return sorted(
        notes,
        key=lambda one: (-sum(str(key).count(".") + 1 for key in one.path or ("",)), not one.typed),
    )


@dataclass(slots=True)
class _Check:
    version: tuple[int, ...]

    def value(
        self, node: YamlNode, text: str, path: PathTuple, key: tuple[str, int] | None = None
    ) -> Iterator[Wrong]:
        """Yield the violations of a value whose type expression is `text`."""
        place = key or (node.file, node.line)
        allowed = [kind for kind in kinds(text) if kind.since <= self.version]
        for kind in allowed:
            if self._fits(node, kind):
                yield from self._inside(node, kind, path, place)
                return
        expected = f"must be a {_called(allowed[0])}"
        yield Wrong(path, expected, place, typed=True, fix=_help(node, allowed[0]))

    def _fits(self, node: YamlNode, kind: Kind) -> bool:
        """Return whether a value has the given type, without looking at its contents."""
        if kind.many:
            return isinstance(node.value, list if kind.many == "list" else dict)
        if kind.name in ("any",):
            return True
        if kind.name == "strings":
            return isinstance(node.value, list)
        if kind.name == "pairs":
            if isinstance(node.value, list):
                # Docker treats a list that contains only mappings as a malformed mapping.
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
                        fix=message("stack_fix.valid_name"),
                    )
                yield from self.value(entry.value, kind.name, (*path, name), at)
        elif kind.name == "pairs" and isinstance(value, dict):
            for name, entry in value.items():
                if not isinstance(entry.value.value, (str, int, float, type(None))) or _is(
                    entry.value, "boolean"
                ):
                    at = (entry.value.file, entry.line)
                    fix = message("stack_fix.quote") if _is(entry.value, "boolean") else None
                    yield Wrong(
                        (*path, name), "must be a string, number or null", at, typed=True, fix=fix
                    )
        elif kind.name == "duration" and not is_duration(str(value)):
            yield Wrong(
                path,
                "Does not match format 'duration'",
                place,
                fix=message("stack_fix.duration_unit"),
            )
        elif kind.name == "order" and f'"{value}"' not in _ORDERS:
            yield Wrong(path, f"must be one of the following: {', '.join(_ORDERS)}", place)
        elif kind.name == "port" and isinstance(reason := parse_ports(str(value)), str):
            fix = message(
                "stack_fix.port_syntax", reason=reason if str(value).strip(":") else "empty"
            )
            yield Wrong(path, "Does not match format 'ports'", place, fix=fix)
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
                yield Wrong(
                    path,
                    f"{word} is required",
                    (node.file, node.line),
                    fix=message("stack_fix.add_key", key=word),
                )
        known = {word for word in words if kinds(words[word])[-1].since <= self.version}
        for name, entry in node.value.items():
            at = (entry.value.file, entry.line)
            if name in known:
                yield from self.value(entry.value, words[name], (*path, name), at)
            elif not ("..." in known or ("x-" in known and name.startswith("x-"))):
                fix = (
                    message("stack_fix.newer_version", version=_since(words[name]))
                    if name in words
                    else _suggest_key(name, [word for word in words if word in known])
                )
                yield Wrong(path, f"Additional property {name} is not allowed", at, fix=fix)


def _suggest_key(name: str, valid_keys: list[str]) -> Message | None:
    if closest := nearest(name, valid_keys):
        return message("stack_fix.did_you_mean", name=closest)
    return (
        message("stack_fix.valid_keys", keys=valid_keys) if len(valid_keys) <= MAX_LISTED else None
    )


def _repeated(values: list[YamlNode], path: PathTuple, place: tuple[str, int]) -> Iterator[Wrong]:
    first: dict[str, int] = {}
    for k, one in enumerate(values):
        before = first.setdefault(repr(one.plain()), k)
        if before != k:
            yield Wrong(
                path,
                f"array items[{before},{k}] must be unique",
                place,
                fix=message("stack_fix.remove_duplicate"),
            )


def _since(text: str) -> str:
    return ".".join(str(part) for part in kinds(text)[-1].since)


def _is(node: YamlNode, name: str) -> bool:
    """Return whether a value has a JSON type. As in JSON, 3.0 counts as an integer."""
    value = node.value
    if isinstance(value, bool) or name == "boolean":
        return isinstance(value, bool) and name == "boolean"
    if name == "integer" and isinstance(value, float):
        return value.is_integer()
    return isinstance(value, _TYPES[name])


def _called(kind: Kind) -> str:
    """Return the name that the Docker CLI uses for a type in its errors."""
    if kind.many or kind.name in ("strings", "pairs"):
        return "list" if kind.many == "list" or kind.name == "strings" else "mapping"
    words: Any = facts()["kinds"].get(kind.name)
    if words is not None:
        return _called(kinds(words)[0]) if isinstance(words, str) else "mapping"
    return {"duration": "string", "order": "string", "port": "number"}.get(kind.name, kind.name)


def _help(node: YamlNode, kind: Kind) -> Message | None:
    called = _called(kind)
    if called == "string" and isinstance(node.value, (int, float)):
        return message("stack_fix.quote")
    if called == "integer" and isinstance(node.value, str):
        return message("stack_fix.unquote")
    if called == "list" and isinstance(node.value, dict):
        return message("stack_fix.plain_list")
    return None
