"""Reads and writes the comments that mark assumed values in an imported scenario."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from netsim.core.units import UnitError, parse_duration
from netsim.scenario.assumptions import Assumption
from netsim.scenario.problems import PathTuple
from netsim.scenario.yaml_tree import YamlNode
from netsim.scenario.replace import replaced
from netsim.scenario.schema.root import Scenario

# Scenarios that were imported earlier have the marker "guess".
_COMMENT = re.compile(r"^(.*?)# (?:assumed|guess) (\S+)(?: \((\S+) to ([^)]+)\))?: (.*)$")


def format_comment(assumption: Assumption) -> str:
    """Return the comment that marks an assumed value, without the leading `#`."""
    bounds = (
        f" ({assumption.low} to {assumption.high})" if assumption.low != assumption.high else ""
    )
    return f"assumed {assumption.value}{bounds}: {assumption.reason}"


def guesses_in(text: str, tree: Node) -> tuple[Assumption, ...]:
    """Return the assumptions that are marked in a scenario's text.

    A value that differs from its comment was replaced by the user and is no longer an assumption.
    """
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
            guesses.append(Assumption(path, value, low or value, high or value, why))
    return tuple(guesses)


def said(tree: YamlNode, path: PathTuple) -> str | None:
    """Return the value at a path of a scenario as text, or None if there is none."""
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


def with_guesses(scenario: Scenario, values: Mapping[Assumption, str]) -> Scenario | None:
    """Return a copy of a scenario with other values for some assumptions.

    Args:
        scenario: The scenario to copy.
        values: The new value of each assumption: an integer or a duration, as written in YAML.

    Returns:
        The changed scenario, or None if one of the assumptions cannot be varied.
    """

    by_path: dict[PathTuple, Any] = {}
    for guess, text in values.items():
        # A validated distribution stores its mean directly, whatever its kind.
        path = tuple(part for part in guess.path if part not in ("exponential", "lognormal"))
        try:
            by_path[path] = int(text) if text.isdigit() else parse_duration(text)
        except UnitError:
            return None
    try:
        return replace_values(scenario, by_path)
    except (KeyError, AttributeError, TypeError):
        return None
