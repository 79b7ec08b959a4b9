"""Paths like ``services.web.replicas``: values are put where they lead, and wrong ones told with the nearest."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import islice
from typing import Any

from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import (
    PathTuple,
    Problem,
    ScenarioError,
    describe_mismatch,
    find_closest_name,
    format_key_path,
    format_yaml_value,
)
from netsim.scenario.renamed_keys import KeyRenamer, current_name
from netsim.scenario.schema.introspection import keys_at
from netsim.scenario.yaml_tree import YamlEntry, YamlNode, parse_yaml

_PART = re.compile(r"\[[^\]]*\]?|[^.\[]+")
_NULL = ("null", "~")
#: Of larger scenarios, only so many paths are looked through for the nearest one.
MAX_PATHS = 20_000


def filter_path_problems(error: ScenarioError) -> list[Problem]:
    """Those problems that are options with a path that the scenario has not."""
    return [p for p in error.problems if not p.line and p.file.startswith(("--set ", "--add "))]


def apply_overrides(tree: YamlNode, asked: Overrides, renamer: KeyRenamer) -> None:
    """Put all values into the tree, what is added first; the place of a value is its option, not the file."""
    for path, text in asked.add.items():
        _Change(tree, f"--add {path}", path, str(text), True, renamer.problems, renamer).make()
    for path, text in asked.set.items():
        _Change(tree, f"--set {path}", path, str(text), False, renamer.problems, renamer).make()


@dataclass(slots=True)
class _Change:
    """One value on its way to its place."""

    tree: YamlNode
    file: str
    path: str
    text: str
    new: bool
    problems: list[Problem]
    renamer: KeyRenamer

    def make(self) -> None:
        parts = _PART.findall(self.path)
        if not parts:
            self._refuse("a path, like services.web.replicas", "none")
            return
        value = self._value()
        way = self._way(parts)
        if value is None or way is None:
            return
        self.renamer.translate(value, way, is_override=True)
        if self.new and _at(self.tree, way) is not None:
            self._refuse(
                "a path that is not there yet", "one that is", f"--set {self.path} replaces it"
            )
            return
        node = self.tree
        for part, after in zip(way[:-1], way[1:], strict=True):
            node = _own(node, part, self.file, [] if isinstance(after, int) else {})
        if value.value is None:
            _leave_out(node, way[-1])
        else:
            _put(node, way[-1], value)

    def _value(self) -> YamlNode | None:
        text = self.text.strip()
        if text in _NULL:
            return YamlNode(self.file, 1, 1, None)
        if not text:
            self._refuse("a value", "nothing", "null takes a value away")
            return None
        try:
            return parse_yaml(self.text, self.file, self.problems)
        except ScenarioError as error:
            self.problems += error.problems
            return None

    def _refuse(
        self, expected: str, found: str, help: str | None = None, code: str = "BAD_PATH"
    ) -> None:
        self.problems.append(
            Problem(self.file, 0, 0, code, self.path, describe_mismatch(expected, found), help)
        )

    def _way(self, parts: list[str]) -> PathTuple | None:
        """The keys and indices that the path stands for; None if there is no such place, which is told."""
        way: PathTuple = ()
        node: YamlNode | None = self.tree
        step: tuple[str | int, list[str]] | None
        while parts:
            if node is not None and isinstance(node.value, list):
                number = _index(parts[0], len(node.value) + self.new)
                if number is None:
                    self._refuse(
                        "an index of the list", f"{parts[0]} in a list of {len(node.value)}"
                    )
                    return None
                step = number, parts[1:]
            elif node is None or node.value is None or isinstance(node.value, dict):
                step = self._key(node, way, parts)
            else:
                self._refuse(f"a mapping before {parts[0]}", format_yaml_value(node.plain()))
                return None
            if step is None:
                return None
            key, parts = step
            way, node = (*way, key), node and node.child(key)
        return way

    def _key(
        self, node: YamlNode | None, way: PathTuple, parts: list[str]
    ) -> tuple[str | int, list[str]] | None:
        """The key that the parts begin with, and the parts after it. Keys may have dots, like net.core.somaxconn."""
        there = node.value if node is not None and isinstance(node.value, dict) else {}
        key = current_name(way, parts[0])
        self.renamer.warn(parts[0], key, self.file, 0)
        parts = [key, *parts[1:]]
        for count in range(len(parts), 0, -1):
            if ".".join(parts[:count]) in there:
                return ".".join(parts[:count]), parts[count:]
        known = keys_at(way)
        if parts[0] in (known or ()):
            return parts[0], parts[1:]
        if self.new:
            first = _index(parts[0], 1)
            return (parts[0] if first is None else first), parts[1:]
        close = _nearest(self.tree, self.path, way, parts)
        help = f"did you mean {close}?" if close else None
        if known is not None:
            self._refuse("a known key", format_yaml_value(parts[0]), help, "UNKNOWN_KEY")
            return None
        made = f"--add {self.path} makes a new one"
        what = "an entry of" if parts[0].startswith("[") else "a name in"
        self._refuse(
            f"{what} {format_key_path(way)}",
            format_yaml_value(parts[0]),
            f"{help} {made}" if help else made,
        )
        return None


def _index(part: str, count: int) -> int | None:
    """``[2]`` as a number, if a list of so many has it."""
    number = part[1:-1]
    fits = part.startswith("[") and part.endswith("]") and number.isascii() and number.isdigit()
    return int(number) if fits and int(number[:9]) < count else None


def _at(tree: YamlNode, way: PathTuple) -> YamlNode | None:
    node: YamlNode | None = tree
    for part in way:
        node = node.child(part) if node is not None else None
    return node


def _own(node: YamlNode, part: str | int, file: str, empty: Any) -> YamlNode:
    """The value at a key, made if it is missing; a copy, since an alias in the file may stand for the same one."""
    below = node.child(part)
    if below is None or below.value is None:
        copy = YamlNode(file, 1, 1, empty)
    else:
        value = below.value
        copy = replace(below, value=value.copy() if isinstance(value, (dict, list)) else value)
    _put(node, part, copy)
    return copy


def _put(node: YamlNode, part: str | int, value: YamlNode) -> None:
    if isinstance(node.value, dict):
        there = node.value.get(str(part))
        node.value[str(part)] = replace(there, value=value) if there else YamlEntry(1, 1, value)
    elif isinstance(node.value, list) and isinstance(part, int):
        node.value[part : part + 1] = [value]


def _leave_out(node: YamlNode, part: str | int) -> None:
    if isinstance(node.value, dict):
        node.value.pop(str(part), None)
    elif isinstance(node.value, list) and isinstance(part, int):
        del node.value[part : part + 1]


def _nearest(tree: YamlNode, path: str, way: PathTuple, parts: list[str]) -> str | None:
    """The path that was most likely meant: with the wrong part mended, else any that is like it."""
    every = [format_key_path(one) for one in islice(_paths(tree, ()), MAX_PATHS)]
    inside = next((one for one in every if one.endswith(f".{path}")), None)
    if inside is not None:
        return inside
    here = _at(tree, way)
    there = here.value if here is not None and isinstance(here.value, dict) else {}
    mended = find_closest_name(parts[0], [*there, *(keys_at(way) or ())])
    if mended is not None:
        start = format_key_path((*way, mended))
        whole = start + "".join(part if part.startswith("[") else f".{part}" for part in parts[1:])
        return (
            whole
            if whole in every
            else find_closest_name(whole, [one for one in every if one.startswith(start)])
        )
    return find_closest_name(
        path, [one for one in every if one.rpartition(".")[2] == path.rpartition(".")[2]]
    )


def _paths(node: YamlNode | None, way: PathTuple) -> Iterator[PathTuple]:
    """All places in the tree, and the keys that its mappings may have."""
    value = None if node is None else node.value
    below: dict[str | int, YamlNode | None] = {}
    if isinstance(value, list):
        below = dict(enumerate(value))
    elif isinstance(value, dict) or value is None:
        below = {key: entry.value for key, entry in (value or {}).items()}
        below |= {key: None for key in keys_at(way) or () if key not in below}
    for key, child in below.items():
        yield (*way, key)
        yield from _paths(child, (*way, key))
