"""Guesses that still stand in a scenario: a comment tells each, and the value beside it is the guessed one."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any, NamedTuple

from netsim.scenario.problems import PathTuple
from netsim.scenario.yaml_tree import YamlNode

if TYPE_CHECKING:
    from netsim.scenario.schema.root import Scenario

_COMMENT = re.compile(r"^(.*?)# guess (\S+)(?: \((\S+) to ([^)]+)\))?: (.*)$")


class Guessed(NamedTuple):
    """A value that nobody knows: where it is, what is taken, and how far the real one may be (equal ends: it is not varied)."""

    path: PathTuple
    value: str
    low: str
    high: str
    why: str


def guesses_in(text: str, tree: YamlNode) -> tuple[Guessed, ...]:
    """Those of a scenario's text. Who replaces a value need not change its comment: it is no guess any more."""
    places: dict[int, list[tuple[PathTuple, str]]] = {}
    for path, node in _leaves(tree, ()):
        places.setdefault(node.line, []).append((path, str(node.value)))
    guesses = []
    for number, line in enumerate(text.splitlines(), 1):
        match = _COMMENT.match(line)
        if match is None:
            continue
        _, value, low, high, why = match.groups()
        here = places.get(number if match[1].strip() else number + 1, ())
        path = next((path for path, said in here if said == value), ())
        if path:
            guesses.append(Guessed(path, value, low or value, high or value, why))
    return tuple(guesses)


def said(tree: YamlNode, path: PathTuple) -> str | None:
    """What stands at a place of a scenario; None if nothing does."""
    node: YamlNode | None = tree
    for part in path:
        node = None if node is None else node.child(part)
    return None if node is None else str(node.value)


def _leaves(node: YamlNode, path: PathTuple) -> Iterator[tuple[PathTuple, YamlNode]]:
    if isinstance(node.value, dict):
        for key, entry in node.value.items():
            yield from _leaves(entry.value, (*path, key))
    elif isinstance(node.value, list):
        for k, one in enumerate(node.value):
            yield from _leaves(one, (*path, k))
    else:
        yield path, node


def with_guesses(scenario: Scenario, values: Mapping[Guessed, str]) -> Scenario | None:
    """The scenario with guesses replaced; None where one of them is no value that can be varied."""
    from netsim.core.units import UnitError, parse_duration
    from netsim.scenario.replace import replace_values

    by_path: dict[PathTuple, Any] = {}
    for guess, text in values.items():
        # A distribution is kept as one value with its mean, whatever its kind.
        path = tuple(part for part in guess.path if part not in ("exponential", "lognormal"))
        try:
            by_path[path] = int(text) if text.isdigit() else parse_duration(text)
        except UnitError:
            return None
    try:
        return replace_values(scenario, by_path)
    except (KeyError, AttributeError, TypeError):
        return None
