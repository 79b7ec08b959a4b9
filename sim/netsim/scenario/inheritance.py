"""Implements the `extends` key: merges a scenario over the one that it builds on.

Mappings are merged key by key, as if each value were a `--set` option. Any other value replaces the
earlier one. A written `null` removes it, and a key without a value changes nothing. As with
`--set`, a new `machine` replaces the hardware, and a misspelled name is refused. Each value keeps
the position at which it was written.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import NoReturn

from netsim.scenario.file_scope import FileScope
from netsim.scenario.ignore_rules import NETSIM_EXTENSION_KEY
from netsim.scenario.instance_types import is_turned_off_by_null, list_replaced_keys
from netsim.scenario.key_paths import find_misspelled_name, remove_path
from netsim.scenario.named_files import check_named_files
from netsim.scenario.problems import (
    PathTuple,
    Problem,
    ScenarioError,
    format_key_path,
    format_yaml_value,
)
from netsim.scenario.schema.distributions import DistributionForm
from netsim.scenario.schema.introspection import find_schema_model_at_path
from netsim.scenario.schema.load import ArrivalsForm
from netsim.scenario.schema.root import Scenario
from netsim.scenario.validation.file_kind import detect_file_kind, read_scenario_or_stack_file
from netsim.scenario.yaml_tree import YamlEntry, YamlNode, parse_yaml

MAX_BASE_FILES = 16
#: The keys whose paths are relative to the scenario. A CSV file is found from its own node.
_KEYS_WITH_PATHS = (("stack",), ("env_file",), ("nodes", "*", "profile"))
#: The mappings whose keys are names that the user chooses.
_NAMED_SECTIONS = (
    ("nodes",),
    ("hypervisors",),
    ("networks",),
    ("services",),
    ("services", "*", "routes"),
    ("containers",),
    ("external",),
    ("replica_sets",),
    ("queues",),
    ("load",),
)


@dataclass
class Inheritance:
    """What a scenario has taken from other files.

    Attributes:
        texts: The text of each, by its path, the nearest first.
        removed: The key paths that `null` has removed.
    """

    texts: dict[str, str] = field(default_factory=dict)
    removed: list[PathTuple] = field(default_factory=list)

    def remove_again(self, tree: YamlNode) -> None:
        """Remove what stack files have brought back, as `--set PATH=null` would."""
        for path in self.removed:
            if tree.find(path) is not None:
                remove_path(tree, path)


def drop_extensions(tree: YamlNode) -> None:
    """Remove the top-level `x-` keys, which hold anchors as in Compose. Aliases are expanded."""
    if isinstance(tree.value, dict):
        tree.value = {
            key: entry
            for key, entry in tree.value.items()
            if key == NETSIM_EXTENSION_KEY or not key.startswith("x-")
        }


def merge_base_files(
    tree: YamlNode, source: str | None, scope: FileScope, problems: list[Problem]
) -> Inheritance:
    """Add the keys of the files that a scenario extends to its tree.

    Raises:
        ScenarioError: A file may not or cannot be read, is no scenario, or leads back to itself.
    """
    inherited = Inheritance()
    layers = [tree]
    folder = own_folder = os.path.dirname(source or "")
    seen = [os.path.realpath(source)] if source else []
    while layers[-1].get_value("extends") is not None:
        path, text = _read_base(layers[-1], folder, seen, scope, problems)
        base = parse_yaml(text, path, problems)
        if not isinstance(base.value, dict):
            _refuse(layers[-1], problems, "WRONG_FILE_TYPE", f"{path} is not a scenario")
        drop_extensions(base)
        base.value.pop("name", None)
        folder = os.path.dirname(path)
        layers.append(_rebase_paths(base, (), folder, own_folder))
        inherited.texts[path] = text
        seen.append(os.path.realpath(path))
    merged = layers.pop()
    for layer in reversed(layers):
        problems += _find_misspelled_names(merged, layer)
        merged = _merge(merged, layer, (), inherited.removed)
    inherited.removed = [path for path in inherited.removed if merged.find(path) is None]
    tree.value = merged.value
    return inherited


def find_defining_file(scenario: Scenario, path: PathTuple) -> str:
    """Return the scenario file that sets a value, or else the nearest section around it."""
    own = scenario.source or ""
    for length in range(len(path), 0, -1):
        node = scenario._tree.find(path[:length]) if scenario._tree else None
        if node and node.file in (own, *scenario.base_files):
            return node.file
    return own


def _read_base(
    tree: YamlNode, folder: str, seen: list[str], scope: FileScope, problems: list[Problem]
) -> tuple[str, str]:
    """Return the path and the text of the file that a tree in `folder` names."""
    name = tree.get_children()["extends"].to_python()
    if not (isinstance(name, str) and name):
        found = format_yaml_value(name)
        _refuse(tree, problems, "WRONG_TYPE", f"expected the name of one file, got {found}")
    if refused := list(check_named_files(tree, scope, ("extends",), folder=folder)):
        raise ScenarioError([*problems, *refused])
    path = os.path.join(folder, name)
    if os.path.realpath(path) in seen:
        chain = " -> ".join(map(os.path.basename, [*seen, path]))
        _refuse(tree, problems, "CYCLE", f"the files extend each other: {chain}", "remove this key")
    if len(seen) > MAX_BASE_FILES:
        text = f"a scenario can build on at most {MAX_BASE_FILES} files"
        _refuse(tree, problems, "OUT_OF_RANGE", text, "merge some of them")
    try:
        text = read_scenario_or_stack_file(path, scope)
    except ScenarioError as error:
        (problem,) = error.problems
        help = problem.help or "the path is relative to this file"
        _refuse(tree, problems, problem.code, f"cannot load {path}: {problem.message}", help)
    if detect_file_kind(text) != "scenario":
        help = 'a scenario has "netsim: 1"; include a stack file with "stack"'
        _refuse(tree, problems, "WRONG_FILE_TYPE", f"{path} is not a scenario", help)
    return path, text


def _refuse(
    tree: YamlNode, problems: list[Problem], code: str, text: str, help: str | None = None
) -> NoReturn:
    raise ScenarioError([*problems, tree.create_problem(("extends",), code, text, help)])


def _rebase_paths(node: YamlNode, path: PathTuple, folder: str, own_folder: str) -> YamlNode:
    """Return a tree from `folder` whose file names are valid in `own_folder`."""
    patterns = [
        pattern
        for pattern in _KEYS_WITH_PATHS
        if all(wanted in ("*", part) for wanted, part in zip(pattern, path, strict=False))
    ]
    if not patterns or folder == own_folder:
        return node
    if isinstance(node.value, dict):
        entries = {
            key: replace(entry, value=_rebase_paths(entry.value, (*path, key), folder, own_folder))
            for key, entry in node.value.items()
        }
        return node.with_value(entries)
    if isinstance(node.value, list):
        return node.with_value([_rebase_paths(x, path, folder, own_folder) for x in node.value])
    if not isinstance(node.value, str) or len(path) < len(patterns[0]):
        return node
    file = os.path.join(folder, node.value)
    if os.path.isabs(node.value) or (path[0] == "nodes" and not os.path.isfile(file)):
        return node  # It may be a built-in profile.
    start = os.path.realpath(own_folder)
    real = os.path.join(os.path.realpath(folder), node.value)
    return node.with_value(os.path.relpath(real, start))


def _find_misspelled_names(base: YamlNode, own: YamlNode) -> Iterator[Problem]:
    """Yield the new entries that resemble an inherited one, which the file does not mention."""
    for pattern in _NAMED_SECTIONS:
        for path, section in own.find_all(*pattern):
            inherited = base.find(path)
            names = set(map(str, inherited.get_children() if inherited else ()))
            written = set(map(str, section.get_children()))
            for name in sorted(written - names):
                if meant := find_misspelled_name(name, sorted(names - written)):
                    text = f'"{format_key_path(path)}" has no entry "{name}" in the extended file'
                    help = f'did you mean "{meant}"? To have both, also write "{meant}: {{}}"'
                    yield own.create_problem((*path, name), "BAD_PATH", text, help, of_key=True)


def _merge(base: YamlNode, own: YamlNode, path: PathTuple, removed: list[PathTuple]) -> YamlNode:
    earlier = base.value
    if isinstance(earlier, str) and path[2:] == ("image",):  # It is short for `{name: NAME}`.
        earlier = {"name": base.to_entry(earlier)}
    if not (isinstance(earlier, dict) and isinstance(own.value, dict)):
        return own
    if own.value and earlier.keys().isdisjoint(own.value) and _has_one_kind(path):
        return own
    entries: dict[str, YamlEntry] = dict(earlier)
    for key, entry in own.value.items():
        here = (*path, key)
        if key not in entries:
            entries[key] = entry
        elif entry.value.is_empty:
            continue
        elif entry.value.value is None and not is_turned_off_by_null(here):
            del entries[key]
            removed.append(here)
        else:
            entries[key] = replace(
                entry, value=_merge(entries[key].value, entry.value, here, removed)
            )
    merged = own.with_value(entries)
    if len(path) == 2 and path[0] == "nodes":
        for keys in list_replaced_keys(base.get_value("machine"), own.get_value("machine")):
            if merged.find(keys) and not own.find(keys):
                remove_path(merged, keys)
    return merged


def _has_one_kind(path: PathTuple) -> bool:
    """Return whether the keys of a mapping exclude each other, as the kinds of distribution do."""
    model = find_schema_model_at_path(path)
    return model is not None and issubclass(model, (DistributionForm, ArrivalsForm))
