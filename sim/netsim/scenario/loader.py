"""From a file to a scenario, with every problem told at once."""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Protocol

from pydantic import ValidationError

from netsim.core.time_units import PS_PER_S
from netsim.scenario.aliases import by_own_names
from netsim.scenario.call_graph import resolve_node_ports
from netsim.scenario.default_network import on_default_network
from netsim.scenario.engine_versions import restore_release
from netsim.scenario.hostnames import by_node_names
from netsim.scenario.key_paths import apply_overrides
from netsim.scenario.load_factor import scale_load
from netsim.scenario.load_series import with_series
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import (
    PathTuple,
    Problem,
    ScenarioError,
    describe_mismatch,
    format_key_path,
    format_yaml_value,
    suggest,
)
from netsim.scenario.queues import at_brokers
from netsim.scenario.renamed_keys import KeyRenamer
from netsim.scenario.schema.introspection import described, keys_of, model_at
from netsim.scenario.schema.root import Scenario
from netsim.scenario.software_presets import apply_presets
from netsim.scenario.thresholds import parse_threshold
from netsim.scenario.validation.collector import DriverChecks
from netsim.scenario.validation.compose_hints import instead
from netsim.scenario.validation.partial import NAMES, mended
from netsim.scenario.validation.validate import check
from netsim.scenario.yaml_tree import YamlNode, decode_text, parse_yaml

MAX_PROBLEMS = 100
#: Keys that say which files are read: what is set there counts before they are.
FILES = ("stack", "env_file")


class IncludedStack(Protocol):
    """The result of merging stack files into a scenario's tree."""

    @property
    def text(self) -> str:
        """The text of the stack files, which is part of the scenario's hash."""

    @property
    def findings(self) -> tuple[Any, ...]:
        """The findings about the stack files."""

    @property
    def assumptions(self) -> tuple[Any, ...]:
        """The values in the scenario that are marked as assumptions."""

    def update_assumptions(self, tree: YamlNode) -> IncludedStack:
        """Return a copy without the assumptions that overrides in the tree have replaced."""


#: Merges stack files into a tree, given the tree, the scenario's text, its path and the problems.
StackIncluder = Callable[[YamlNode, str, str, list[Problem]], IncludedStack | None]


def parse_scenario(
    text: str,
    file: str = "<text>",
    overrides: Mapping[str, object] | Overrides | None = None,
    *,
    driver_checks: DriverChecks,
    include: StackIncluder | None = None,
    source: str | None = None,
) -> Scenario:
    """Parse and validate a scenario. Most code calls `netsim.analysis.loading.loads` instead.

    Args:
        text: The scenario in YAML.
        file: The file name to show in problems.
        overrides: New values by key path.
        driver_checks: The checks that depend on network drivers.
        include: Resolves the `stack` key. If None, stack files are not read.
        source: The path that the text was read from, if any.

    Returns:
        The validated scenario.

    Raises:
        ScenarioError: The scenario is invalid. The exception lists every problem.
    """
    problems: list[Problem] = []
    text = decode_text(text.encode("utf-8", "surrogatepass"), file)
    tree = parse_yaml(text, file, problems)
    renamer = KeyRenamer(problems)
    renamer.translate(tree)
    asked = Overrides.of(overrides).in_yaml(problems)
    files, others = asked.first(FILES)
    apply_overrides(tree, files, renamer)
    joined = include(tree, text, source or file, problems) if include else None
    if joined is not None:
        text += joined.text
    apply_overrides(tree, others, renamer)
    if joined is not None:
        joined = joined.update_assumptions(tree)
    text += with_series(tree, problems)
    by_node_names(tree)
    scenario = _validate(tree, problems)
    known = scenario or mended(tree.plain(), partial(_way, tree))
    if known is not None:
        known, wrong = by_own_names(at_brokers(known))
        known = on_default_network(known)
        for batch in ([_problem(tree, *one) for one in wrong], check(known, tree, driver_checks)):
            told = {(p.file, p.line, p.col) for p in problems}
            heard = (p for p in batch if scenario is not None or p.code in NAMES)
            problems += [p for p in heard if (p.file, p.line, p.col) not in told]
    if problems:
        raise ScenarioError(_in_order(problems, file))
    assert known is not None
    known, known._habits = apply_presets(resolve_node_ports(known))
    _name_releases(known, tree)
    for number, threshold in enumerate(known.thresholds):
        parsed = parse_threshold(threshold, known.load, known.node_names())
        for old, new in parsed.renamed:
            position = tree.place(("thresholds", number))
            renamer.warn(old, new, position[0], position[1] if position[0] == file else 0)
    known._warnings = tuple(renamer.warnings.values())
    known._source = source
    known._tree = tree
    if joined is not None:
        known._findings, known._assumptions = joined.findings, joined.assumptions
    known._overrides = replace(asked, load=1.0)
    known._sha256 = hashlib.sha256(
        (text + asked.lines()).encode("utf-8", "surrogatepass")
    ).hexdigest()
    return known if asked.load == 1 else scale_load(known, asked.load)


def _validate(tree: YamlNode, problems: list[Problem]) -> Scenario | None:
    _name_kernels(tree)
    plain = tree.plain()
    if not isinstance(plain, dict):
        problems.append(
            _problem(
                tree,
                (),
                "WRONG_TYPE",
                "a mapping with netsim: 1 and nodes",
                format_yaml_value(plain),
            )
        )
        return None
    try:
        scenario = Scenario.model_validate(plain)
    except ValidationError as error:
        problems += [_translate(tree, dict(one)) for one in error.errors(include_url=False)]
        return None
    if scenario.warmup is None:
        scenario = scenario.model_copy(
            update={"warmup": max(5 * PS_PER_S, scenario.duration // 10)}
        )
    return scenario


def _name_kernels(tree: YamlNode) -> None:
    """To YAML 5.10 and 5.1 are one number, and not one kernel."""
    nodes = tree.child("nodes")
    for group in nodes.value if nodes is not None and isinstance(nodes.value, dict) else ():
        kernel = _at(tree, ("nodes", group, "kernel"))
        if kernel is not None and kernel.text and isinstance(kernel.value, int | float):
            kernel.value = kernel.text


def _name_releases(scenario: Scenario, tree: YamlNode) -> None:
    """What is shown of the tree later says 20.10 and not 20.1."""
    places: list[PathTuple] = [
        ("swarm", "engine"),
        *(("nodes", group, "engine") for group in scenario.nodes),
    ]
    for node in (_at(tree, path) for path in places):
        if node is not None:
            node.value = restore_release(node.value)


def _way(tree: YamlNode, error: Mapping[str, Any]) -> PathTuple:
    """Where one of pydantic's errors is."""
    path = tuple(part for part in error["loc"] if tree_has(tree, error["loc"], part))
    return path + tuple(error["ctx"]["at"]) if error["type"] == "netsim" else path


def _translate(tree: YamlNode, error: dict[str, Any]) -> Problem:
    """One of pydantic's errors as a problem with a place."""
    path = _way(tree, error)
    kind, found = error["type"], format_yaml_value(error.get("input"))
    if kind == "netsim":
        context = error["ctx"]
        node = _at(tree, path)
        of_key = "[key]" in error["loc"]
        value = node.plain() if node is not None and not of_key else error.get("input")
        shown = context["found"] or format_yaml_value(value)
        return _problem(
            tree, path, context["code"], context["expected"], shown, context["help"], of_key
        )
    if kind == "extra_forbidden":
        model = model_at(path[:-1])
        words = keys_of(model) if model else []
        help = (instead(model.__name__, path[-1]) if model else None) or suggest(
            path[-1], words, "keys"
        )
        return _problem(
            tree, path, "UNKNOWN_KEY", "a known key", format_yaml_value(path[-1]), help, of_key=True
        )
    if kind == "missing":
        missing = str(error["loc"][-1])
        help = described((*path, missing))
        return _problem(tree, tuple(error["loc"]), "MISSING", f"the key {missing}", "nothing", help)
    expected = {
        "dict_type": "a mapping",
        "tuple_type": "a list",
        "list_type": "a list",
        "string_type": "a text",
        "int_type": "a whole number",
        "bool_type": "true or false",
    }.get(kind, "another value")
    return _problem(tree, path, "WRONG_TYPE", expected, found, of_key="[key]" in error["loc"])


def tree_has(tree: YamlNode, loc: Sequence[str | int], part: str | int) -> bool:
    """Pydantic names branches of unions and keys in ``loc``; only what the user wrote is a way."""
    node: YamlNode | None = tree
    for step in loc:
        below = node.child(step) if node is not None else None
        if step is part:
            return below is not None
        if below is not None:
            node = below
    return False


def _at(tree: YamlNode, path: PathTuple) -> YamlNode | None:
    node: YamlNode | None = tree
    for part in path:
        node = node.child(part) if node is not None else None
    return node


def _problem(
    tree: YamlNode,
    path: PathTuple,
    code: str,
    expected: str,
    found: str,
    help: str | None = None,
    of_key: bool = False,
) -> Problem:
    file, line, col = tree.place(path, of_key=of_key)
    return Problem(
        file, line, col, code, format_key_path(path), describe_mismatch(expected, found), help
    )


def _in_order(problems: list[Problem], file: str) -> list[Problem]:
    """In the order of the file, each once, and no more than anyone reads."""
    unique = sorted(dict.fromkeys(problems), key=lambda p: (p.file != file, p.line, p.col))
    if len(unique) <= MAX_PROBLEMS:
        return unique
    more = f"{len(unique) - MAX_PROBLEMS} more"
    return [
        *unique[:MAX_PROBLEMS],
        Problem(file, 0, 0, "MORE", "", describe_mismatch("fewer problems", more)),
    ]
