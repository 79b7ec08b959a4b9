"""``$NAME``, ``${NAME:-default}`` and the like in stack files, as `docker stack` replaces them.

It knows -, :-, ? and :? alone, takes a default up to the first ``}``, and reads nothing but the environment: no ``.env``.
"""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from typing import Any

from netsim.core.data_files import table
from netsim.importers.stack.notes import Notes
from netsim.scenario.problems import PathTuple, ScenarioError
from netsim.scenario.yaml_tree import Scalar, YamlEntry, YamlNode, read_text

_NAME = r"[_a-zA-Z][_a-zA-Z0-9]*(?::?[-?][^}]*)?"
_VARIABLE = re.compile(rf"\$(?:(\$)|({_NAME})|\{{({_NAME})\}}|())")
_TRUE, _FALSE = ("y", "yes", "true", "on"), ("n", "no", "false", "off")


@cache
def facts() -> Any:
    """What `data/compose.yaml` says."""
    return table("compose.yaml")


@dataclass(slots=True)
class Variables:
    """The variables that there are, and what a file made of them. ``unset``: names without a value or default, and where first;
    ``unset_at``: all their places; ``required``: names without the value that ``:?`` asks for."""

    values: Mapping[str, str]
    notes: Notes
    unset: dict[str, YamlNode] = field(default_factory=dict)
    unset_at: dict[str, list[PathTuple]] = field(default_factory=dict)
    required: list[str] = field(default_factory=list)

    def replaced(self, node: YamlNode, path: PathTuple = ()) -> YamlNode:
        """The tree with all variables replaced; what a variable stood in is read as what belongs there."""
        if isinstance(node.value, dict):
            below = {
                key: YamlEntry(one.line, one.col, self.replaced(one.value, (*path, key)))
                for key, one in node.value.items()
            }
            return replace(node, value=below)
        if isinstance(node.value, list):
            return replace(
                node, value=[self.replaced(one, (*path, k)) for k, one in enumerate(node.value)]
            )
        if not isinstance(node.value, str) or "$" not in node.value:
            return node
        text = self._text(node, path)
        return node if text == node.value else replace(node, value=self._cast(text, node, path))

    def tell_unset(self, folder: str) -> None:
        """Variables without a value, which the client takes for empty texts without a word; those of a ``.env`` file apart."""
        beside = env_file(os.path.join(folder, ".env"), self.values)
        there = [name for name in self.unset if name in beside]
        others = [name for name in self.unset if name not in beside]
        if there:
            text = f"{several(there)} in .env, which docker stack never reads: {_empty(there)}"
            help = "run set -a; . ./.env; set +a in the shell before, or write env_file: .env in a scenario"
            self.notes.ignore(self.unset[there[0]], text, help)
        if others:
            text = f"not set in the environment: {several(others)}, so {_empty(others)} stand{'s' if len(others) == 1 else ''} there"
            self.notes.add(
                "UNSET", self.unset[others[0]], text, "export what is missing, or give defaults"
            )

    def _text(self, node: YamlNode, path: PathTuple) -> str:
        """One text. Of several wrong variables the client tells the last, and none if a good one follows."""
        wrong: list[str] = []

        def value(match: re.Match[str]) -> str:
            if match[1]:
                return "$"
            name = match[2] or match[3]
            if not name:
                wrong[:] = [f"invalid interpolation format for {dotted(path)}"]
                return ""
            filled, missing = self._value(name, node)
            if name in self.unset:
                self.unset_at.setdefault(name, []).append(path)
            wrong[:] = [missing] if missing else []
            return filled

        text = _VARIABLE.sub(value, str(node.value))
        if wrong and wrong[0].startswith("invalid"):
            self.notes.refuse(node, wrong[0], "write $$ for a $ that begins no variable")
        elif wrong:
            self.notes.refuse(
                node, f"{dotted(path)}: {wrong[0]}", f"run `export {self.required[-1]}=...` first"
            )
        return text

    def _value(self, said: str, node: YamlNode) -> tuple[str, str]:
        """The value of what stands behind the $, and what is wrong if it has to have one."""
        for sign in (":-", "-", ":?", "?"):
            name, sign_there, rest = said.partition(sign)
            if not sign_there:
                continue
            value = self.values.get(name)
            if value is not None and (value or ":" not in sign):
                return value, ""
            if "-" in sign:
                return rest, ""
            if name not in self.required:
                self.required.append(name)
            return "", f"required variable {name} is missing a value: {rest}"
        if said not in self.values:
            self.unset.setdefault(said, node)
        return self.values.get(said, ""), ""

    def _cast(self, text: str, node: YamlNode, path: PathTuple) -> Scalar:
        kind = _kind_at(tuple(str(part) for part in path))
        if kind is None:
            return text
        value = _as_kind(text, kind)
        if value is None:
            expected = {
                "integer": "a whole number",
                "number": "a number",
                "boolean": "true or false",
            }[kind]
            found = repr(text) if text else "an empty text"
            self.notes.refuse(
                node,
                f"{dotted(path)}: failed to cast to expected type",
                f"write {expected}, not {found}",
            )
        return value


def several(names: Sequence[str], most: int = 3) -> str:
    """At most so many names, and how many more."""
    if len(names) > most:
        return f"{', '.join(names[:most])} and {len(names) - most} more"
    return " and ".join([", ".join(names[:-1]), names[-1]]) if len(names) > 1 else names[0]


def _empty(names: Sequence[str]) -> str:
    return "an empty text" if len(names) == 1 else "empty texts"


def env_file(path: str, values: Mapping[str, str]) -> dict[str, str]:
    """Variables of a file with lines NAME=VALUE, without quotes and ``export``; none without such a file."""
    variables = dict[str, str]()
    try:
        lines = read_text(path).splitlines()
    except ScenarioError:
        return variables
    for line in lines:
        name, equals, value = line.strip().removeprefix("export ").partition("=")
        if equals and not name.startswith("#"):
            quoted = len(value) > 1 and value[0] == value[-1] and value[0] in "'\""
            variables[name.strip()] = value[1:-1] if quoted else value.partition(" #")[0].strip()
    return variables


@cache
def _kind_at(path: tuple[str, ...]) -> str | None:
    """What a text becomes at a place, once a variable in it is replaced."""
    for kind, ways in facts()["after_variables"].items():
        for way in ways:
            parts = way.split(".")
            if len(parts) == len(path) and all(
                a in ("*", b) for a, b in zip(parts, path, strict=True)
            ):
                return str(kind)
    return None


def _as_kind(text: str, kind: str) -> Scalar:
    if kind == "boolean":
        return True if text.lower() in _TRUE else False if text.lower() in _FALSE else None
    try:
        return int(text) if kind == "integer" else float(text)
    except ValueError:
        return None


def dotted(path: PathTuple) -> str:
    """``services.web.command.[]``, as the client names a place."""
    return ".".join("[]" if isinstance(part, int) else part for part in path)
