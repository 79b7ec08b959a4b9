"""Reads and writes the comments that mark assumed values in an imported scenario."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

from netsim.core.grouping import group_by_key
from netsim.core.units import UnitError, parse_duration
from netsim.scenario.assumptions import EXTERNAL_PROXY_SERVICE_NAME, Assumption, Guess, GuessKind
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.replace import replace_values
from netsim.scenario.schema.root import Scenario
from netsim.scenario.yaml_tree import YamlNode

# Scenarios that were imported earlier have the marker "guess".
_ASSUMPTION_COMMENT_PATTERN = re.compile(
    r"^(.*?)# (?:assumed|guess) (\S+)(?: \((\S+) to ([^)]+)\))?: (.*)$"
)
_CHOICE_COMMENT_PATTERN = re.compile(r"^# assumed (\S+) in (\[.{1,9999}\])$", re.MULTILINE)
#: The only keys that such a comment can vary.
_CHOICE_KEYS: dict[GuessKind, tuple[str, ...]] = {
    "proxy": ("services", EXTERNAL_PROXY_SERVICE_NAME, "software"),
    "label": ("nodes", "*", "labels", "*"),
    "client": ("load", "*", "connection", "new_share"),
}


def format_assumption_comment(assumption: Assumption) -> str:
    """Return the YAML comment that marks a scenario value as an estimate, without the `#`.

    The comment has the form `assumed 10ms (1ms to 100ms): REASON`.
    """
    bounds = (
        f" ({assumption.low} to {assumption.high})" if assumption.low != assumption.high else ""
    )
    return f"assumed {assumption.value}{bounds}: {assumption.reason}"


def parse_assumptions(text: str, tree: YamlNode) -> tuple[Assumption, ...]:
    """Return the estimated values that `# assumed ...` comments mark in a scenario file.

    Each comment repeats the value that the importer estimated. If the user has since changed the
    value, it is left out of the result.
    """
    places = group_by_key((node.line, (path, str(node.value))) for path, node in tree.iter_leaves())
    assumptions = []
    for number, line in enumerate(text.splitlines(), 1):
        match = _ASSUMPTION_COMMENT_PATTERN.match(line)
        if match is None:
            continue
        _, value, low, high, reason = match.groups()
        here = places.get(number if match[1].strip() else number + 1, ())
        path = next((path for path, text in here if text == value), ())
        if path:
            assumptions.append(Assumption(path, value, low or value, high or value, reason))
    return tuple(assumptions)


def parse_guesses(text: str, tree: YamlNode) -> Iterator[Guess]:
    """Yield the guesses that `# assumed KEY in [VALUE, ...]` marks, if KEY has the first value."""
    lists = dict(_CHOICE_COMMENT_PATTERN.findall(text))
    for kind, pattern in _CHOICE_KEYS.items():
        for path, node in tree.find_all(*pattern):
            with suppress(LookupError, ValueError, RecursionError):
                values = json.loads(lists[format_key_path(path)])
                if values[0] == node.to_python():
                    texts = map(json.dumps if kind == "label" else str, values)
                    yield Guess(kind, (path,), tuple(texts))


def replace_assumed_values(scenario: Scenario, values: Mapping[Assumption, str]) -> Scenario | None:
    """Return a copy of a scenario with other values for some assumptions.

    Args:
        scenario: The scenario to copy.
        values: The new value of each assumption: an integer or a duration, as written in YAML.

    Returns:
        The changed scenario, or None if one of the assumptions cannot be varied.
    """
    by_path: dict[PathTuple, Any] = {}
    for assumption, text in values.items():
        # A validated distribution stores its mean directly, whatever its kind.
        path = tuple(part for part in assumption.path if part not in ("exponential", "lognormal"))
        try:
            by_path[path] = int(text) if text.isdigit() else parse_duration(text)
        except UnitError:
            return None
        if path[2:] == ("work", "cpu", "mean") and path[1] in scenario.services:
            # The CPU time of a service with routes is their mean, so they change with it.
            ratio = by_path[path] / max(1, parse_duration(assumption.value))
            for name, route in scenario.services[str(path[1])].routes.items():
                if route.work.cpu is not None:
                    by_path[(*path[:2], "routes", name, *path[2:])] = round(
                        ratio * route.work.cpu.mean
                    )
    try:
        return replace_values(scenario, by_path)
    except (KeyError, AttributeError, TypeError):
        return None
