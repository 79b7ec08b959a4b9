"""Application of `--set` and `--add` overrides to the YAML tree, by key path.

A `*` in a path stands for any part of a key, or for any item of a list. `calls[to=NAME]` stands
for the first call to that target.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from difflib import SequenceMatcher
from fnmatch import fnmatchcase
from itertools import islice, pairwise
from typing import NoReturn

from netsim.core.units import UnitError
from netsim.scenario.default_network import DEFAULT_NETWORK
from netsim.scenario.instance_types import is_turned_off_by_null, list_replaced_keys
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import (
    PathTuple,
    Problem,
    ScenarioError,
    find_closest_name,
    format_key_path,
    format_yaml_value,
)
from netsim.scenario.schema.introspection import list_valid_keys_at_path
from netsim.scenario.schema.targets import Target
from netsim.scenario.yaml_tree import YamlEntry, YamlNode, parse_yaml

_KEY_PATH_PART_PATTERN = re.compile(r"\[[^\]]*\]?|[^.\[]+")
CALL_SELECTOR_PATTERN = re.compile(r"\[to=([^\]]+)\]")
#: The number of paths to search for a "did you mean" suggestion.
MAX_SUGGESTION_CANDIDATES = 20_000
#: By difflib's ratio. One letter more in a name of two is as similar, and `api` and `app` are less.
MIN_MISSPELLING_SIMILARITY = 0.8


def select_override_path_problems(error: ScenarioError) -> list[Problem]:
    """Return only the problems that are caused by a wrong key path in `--set` or `--add`."""
    return [
        problem
        for problem in error.problems
        if not problem.line and problem.file.startswith(("--set ", "--add "))
    ]


def parse_key_path(text: str) -> PathTuple:
    """Split a path such as `services.web.ports[0]` whose keys contain no dots."""
    return tuple(
        int(index) if index else key for index, key in re.findall(r"\[(\d+)]|([^.[]+)", text)
    )


def split_last_key(text: str) -> tuple[str, str]:
    """Split a path into that of the enclosing mapping and the rest, such as `ports[0]`."""
    parent, _, key = text.rpartition(".")
    return parent, key


def split_assignment(text: str) -> tuple[str, str, str]:
    """Partition `PATH=VALUE` at the first equals sign that is not in brackets."""
    sign = re.search(r"(?<!\[to)=", text)
    return (text[: sign.start()], "=", text[sign.end() :]) if sign else (text, "", "")


def find_call(calls: YamlNode | None, name: str) -> int | None:
    """Return the position of the first call in a list that has a target of this name."""
    for (index, *_), targets in calls.find_all("*", "to") if calls else ():
        for _, target in targets.iter_leaves():
            with suppress(UnitError):
                if isinstance(index, int) and Target.parse_url(target.value).name == name:
                    return index
    return None


def remove_path(tree: YamlNode, path: PathTuple) -> None:
    """Remove an existing value from a tree, but not from the parts that share it by an alias."""
    _OverrideWriter(tree, "", "", []).write_at_path(path, None)


def _remove_replaced_hardware(tree: YamlNode, group: PathTuple, machine: object) -> None:
    """Remove the hardware that a file gives a node group, before it gets another `machine`."""
    for keys in list_replaced_keys(tree.get_value(*group, "machine"), machine):
        node = tree.find((*group, *keys))
        if node is not None and not node.file.startswith("--"):
            remove_path(tree, (*group, *keys))


def find_misspelled_name(name: str, existing: Collection[str]) -> str | None:
    """Return the existing name that a new one is probably a misspelling of.

    A file has no `--add`, so names such as `worker2`, `zone-b` and `web-canary` count as new.
    """
    stem = _remove_variant(name)
    unrelated = [x for x in existing if _remove_variant(x) != stem or _fold(x) == _fold(name)]
    closest = find_closest_name(name, unrelated)
    if closest is None:
        return None
    first = _fold(name)
    second = _fold(closest)
    is_alike = SequenceMatcher(None, first, second).ratio() >= MIN_MISSPELLING_SIMILARITY
    return closest if is_alike or sorted(first) == sorted(second) else None


def _remove_variant(name: str) -> str:
    return re.sub(r"\d+$|[-_.][^-_.]{1,2}$|[-_.]\w*\d$", "", name).rstrip("-_.")


def _fold(name: str) -> str:
    return name.lower().replace("-", "_")


def apply_overrides(tree: YamlNode, overrides: Overrides, problems: list[Problem]) -> None:
    """Write overrides into the tree: first the additions, then the replacements.

    Args:
        tree: The root node, which is modified in place.
        overrides: The overrides, with their values as YAML text.
        problems: Receives the problems.
    """
    for option, values in (("--add", overrides.add), ("--set", overrides.set)):
        for path, text in values.items():
            try:
                _OverrideWriter(tree, option, path, problems).write_value(str(text))
            except ScenarioError as error:
                problems += error.problems


class _NoSuchPathError(ScenarioError):
    """The tree lacks an override's path."""


@dataclass(slots=True)
class _OverrideWriter:
    """Writes the value of one `--set` or `--add` option into the tree."""

    tree: YamlNode
    option: str
    path: str
    problems: list[Problem]

    @property
    def origin(self) -> str:
        """The command-line option, which error messages show in place of a file name."""
        return f"{self.option} {self.path}"

    def write_value(self, text: str) -> None:
        """Parse `text` as YAML and store it in the tree, at each path that this override matches.

        If `text` is `null`, the value at that path is removed instead.
        """
        parts = _KEY_PATH_PART_PATTERN.findall(self.path)
        if not parts:
            self._abort("the path is empty", "write a path such as services.web.replicas")
        paths = self._resolve_paths((), parts)
        if not text.strip():
            self._abort("the value is empty", "use null to remove a key")
        if self.option == "--add" and any(self.tree.find(path) is not None for path in paths):
            self._abort("this path already exists", f"use --set {self.path} to replace its value")
        value = None
        if text.strip() not in ("null", "~"):
            value = parse_yaml(text, self.origin, self.problems)
        for path in reversed(paths):  # Removing an item of a list moves the later ones.
            if value and (path[0], *path[2:]) == ("nodes", "machine"):
                _remove_replaced_hardware(self.tree, path[:2], value.value)
            is_kept = value is None and is_turned_off_by_null(path)
            self.write_at_path(path, YamlNode(self.origin, 1, 1, None) if is_kept else value)

    def write_at_path(self, path: PathTuple, value: YamlNode | None) -> None:
        """Store a node at a path, or remove what is there."""
        parent = self.tree
        for part, next_part in pairwise(path):
            # Copy the node, because a YAML alias may share it with another part of the tree.
            child = parent.get_child(part)
            if child is None or child.value is None:
                child = YamlNode(self.origin, 1, 1, [] if isinstance(next_part, int) else {})
            elif isinstance(child.value, dict | list):
                child = replace(child, value=child.value.copy())
            else:  # `_resolve_paths` has let this through because it is the name of an image.
                child = child.with_value({"name": child.to_entry(child.value)})
            _set_child(parent, part, child)
            parent = child
        _set_child(parent, path[-1], value)

    def _abort(
        self, text: str, help: str | None = None, kind: type[ScenarioError] = _NoSuchPathError
    ) -> NoReturn:
        raise kind([Problem(self.origin, 0, 0, "BAD_PATH", self.path, text, help)])

    def _resolve_paths(self, path: PathTuple, parts: list[str]) -> list[PathTuple]:
        """Extend a path by parts such as `web`, `*` and `[0]`, as keys and list indices."""
        while parts:
            if "*" in parts[0]:
                return self._expand_wildcard(path, parts)
            node = self.tree.find(path)
            value = None if node is None else node.value
            if isinstance(value, str) and path[2:] == ("image",):
                value = {}  # `image: NAME` is short for `image: {name: NAME}`.
            key: str | int
            if isinstance(value, list):
                key, used = self._resolve_item(path, len(value), parts[0]), 1
            elif isinstance(value, dict | None):
                key, used = self._resolve_key(path, value or {}, parts)
            else:
                name = format_key_path(path)
                found = format_yaml_value(value)
                help = f'set "{name}" as a whole'
                # A short form has the setting too, so a wildcard must not pass over it.
                text = f'"{name}" is the single value {found} and has no "{parts[0]}"'
                self._abort(text, help, ScenarioError)
            path = (*path, key)
            parts = parts[used:]
        return [path]

    def _resolve_item(self, path: PathTuple, length: int, part: str) -> int:
        """Return the index that `[2]` or `[to=api]` selects in the list at a path."""
        if selector := CALL_SELECTOR_PATTERN.fullmatch(part):
            index = find_call(self.tree.find(path), selector[1].removeprefix("tasks."))
        else:
            index = _parse_list_index(part, length + (self.option == "--add"))
        if index is None:
            text = f'"{format_key_path(path)}" is a list of {length} and has no item {part}'
            self._abort(text, "select an item by its index, starting at [0]")
        return index

    def _expand_wildcard(self, path: PathTuple, parts: list[str]) -> list[PathTuple]:
        """Return the paths through each existing entry or item that the first part matches.

        Those that lack the rest of the path are left out, but it is an error if all do.
        """
        node = self.tree.find(path)
        pattern = "*" if parts[0] == "[*]" else parts[0]
        children = node.get_children() if node else {}
        keys = [key for key in children if fnmatchcase(str(key), pattern)]
        if not keys:
            where = f'"{format_key_path(path)}"' if path else "the scenario"
            self._abort(f'{where} has no entry that matches "{parts[0]}"')
        paths = []
        misses = []
        for key in keys:
            try:
                paths += self._resolve_paths((*path, key), parts[1:])
            except _NoSuchPathError as error:
                misses.append(error)
        if not paths:
            raise misses[0]
        return paths

    def _resolve_key(
        self, parent: PathTuple, entries: dict[str, YamlEntry], parts: list[str]
    ) -> tuple[str | int, int]:
        """Match the leading parts of a dotted path to a mapping key, which can contain dots.

        Returns the key and the number of parts that it consists of.
        """
        key = parts[0]
        for count in range(len(parts), 0, -1):  # A key can contain dots: net.core.somaxconn.
            if (dotted_key := ".".join([key, *parts[1:count]])) in entries:
                return dotted_key, count
        if parent[-1:] == ("sysctls",) and key == "net":  # Validation checks the full name.
            return ".".join(parts), len(parts)
        valid_keys = list_valid_keys_at_path(parent)
        # The program's data file decides which options exist, and validation checks them.
        if key in (valid_keys or ()) or parent[-1:] in (("software_options",), ("client_options",)):
            return key, 1
        if (*parent, key) == ("networks", DEFAULT_NETWORK):  # It exists without being written.
            return key, 1
        if self.option == "--add":
            return (0 if _parse_list_index(key, 1) == 0 else key), 1
        closest = self._find_closest_path(parent, [*entries, *(valid_keys or ())], parts)
        hint = f'did you mean "{closest}"?' if closest else ""
        name = format_yaml_value(key)
        if valid_keys is None:
            help = f"{hint} use --add {self.path} to create it".strip()
            self._abort(f'"{format_key_path(parent)}" has no entry {name}', help)
        problem = Problem(
            self.origin, 0, 0, "UNKNOWN_KEY", self.path, f"unknown key {name}", hint or None
        )
        raise _NoSuchPathError([problem])

    def _find_closest_path(
        self, parent: PathTuple, siblings: list[str], parts: list[str]
    ) -> str | None:
        """Suggest a valid key path in place of this option's misspelled one, or return None.

        Args:
            parent: The leading part of the path, which is valid.
            siblings: The keys that are valid under `parent`.
            parts: The rest of the path, starting with the unknown key.
        """
        candidates = islice(_iter_paths(self.tree, ()), MAX_SUGGESTION_CANDIDATES)
        paths = [format_key_path(path) for path in candidates]
        if longer := next((path for path in paths if path.endswith(f".{self.path}")), None):
            return longer
        sibling = find_closest_name(parts[0], siblings)
        if sibling is None:
            last_key = self.path.rpartition(".")[2]
            same_key = [path for path in paths if path.rpartition(".")[2] == last_key]
            return find_closest_name(self.path, same_key)
        prefix = format_key_path((*parent, sibling))
        fixed = prefix + "".join(part if part.startswith("[") else f".{part}" for part in parts[1:])
        return find_closest_name(fixed, [path for path in paths if path.startswith(prefix)])


def _parse_list_index(part: str, length: int) -> int | None:
    """Convert `[2]` to 2. Return None if it is not a valid index into a list of that length."""
    match = re.fullmatch(r"\[([0-9]{1,9})\]", part)
    return int(match[1]) if match and int(match[1]) < length else None


def _set_child(parent: YamlNode, key: str | int, child: YamlNode | None) -> None:
    """Store `child` under a key of a YAML mapping or at an index of a YAML list.

    If `child` is None, the existing value at that key or index is removed.
    """
    if isinstance(parent.value, list) and isinstance(key, int):
        parent.value[key : key + 1] = [] if child is None else [child]
    elif isinstance(parent.value, dict) and child is None:
        parent.value.pop(str(key), None)
    elif isinstance(parent.value, dict) and child is not None:
        parent.value[str(key)] = replace(
            parent.value.get(str(key), YamlEntry(1, 1, child)), value=child
        )


def _iter_paths(node: YamlNode | None, path: PathTuple) -> Iterator[PathTuple]:
    """Yield every key path below a YAML node, including valid keys that the file does not set."""
    children: dict[str | int, YamlNode | None] = {**node.get_children()} if node else {}
    if node is None or isinstance(node.value, dict | None):
        children |= {
            key: None for key in list_valid_keys_at_path(path) or () if key not in children
        }
    for key, child in children.items():
        yield (*path, key)
        yield from _iter_paths(child, (*path, key))
