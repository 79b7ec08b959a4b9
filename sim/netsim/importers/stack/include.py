"""Implements the `stack` key: merges the services and networks of stack files into a scenario."""

from __future__ import annotations

import os
from dataclasses import dataclass, replace

from netsim.core.messages import message
from netsim.importers.stack.assumption_comments import guesses_in, said
from netsim.importers.stack.assumption_summary import summarize_assumptions
from netsim.importers.stack.call_graph import call_graph
from netsim.importers.stack.finding_log import FindingLog
from netsim.importers.stack.interpolation import env_file
from netsim.importers.stack.lint import all_notes
from netsim.importers.stack.loader import Stack, read_texts
from netsim.importers.stack.normalize import items, listed
from netsim.importers.stack.translate import Translation
from netsim.scenario.assumptions import Assumption
from netsim.scenario.findings import Finding
from netsim.scenario.problems import (
    Problem,
    ScenarioError,
    find_closest_name,
    format_key_path,
    format_yaml_value,
)
from netsim.scenario.schema.root import Scenario
from netsim.scenario.yaml_tree import YamlEntry, YamlNode, read_text


@dataclass(frozen=True, slots=True)
class Joined:
    """What the stack files of a scenario contribute in addition to their settings.

    Attributes:
        text: The contents of the stack files, which are part of the scenario's hash.
        findings: The findings in the stack files.
        assumptions: The assumed values in the scenario.
        files: The paths of the stack files.
        source: The path of the scenario.
    """

    text: str = ""
    notes: tuple[Finding, ...] = ()
    guesses: tuple[Assumption, ...] = ()
    files: tuple[str, ...] = ()
    source: str = ""

    def changed(self, tree: YamlNode) -> Joined:
        """Drop the assumptions that `--set` has replaced, and add a summary of the others."""
        guesses = tuple(one for one in self.guesses if said(tree, one.path) == one.value)
        told = (
            tuple(summarize_assumptions(tree, guesses, self.files, self.source))
            if self.files
            else ()
        )
        notes = self.notes
        if not any(guess.path[:1] == ("nodes",) for guess in guesses):
            # The user has described the nodes, so their labels are known.
            notes = tuple(note for note in notes if note.code != "NEEDS_LABEL")
        return replace(self, notes=notes + told, guesses=guesses)


def join(tree: YamlNode, written: str, source: str, problems: list[Problem]) -> Joined:
    """Add the services and networks of a scenario's stack files to its tree.

    Args:
        tree: The scenario. It is modified in place, and its own settings take precedence.
        written: The text of the scenario, whose comments mark the assumptions.
        source: The path of the scenario. Stack files are found relative to it.
        problems: Receives the errors if a stack file cannot be read.
    """
    guesses = guesses_in(written, tree)
    folder = os.path.dirname(source)
    files = [os.path.join(folder, name) for name in _names(tree, "stack")]
    if not files:
        return Joined(guesses=guesses)
    try:
        texts = [(path, read_text(path)) for path in files]
        stack = read_texts(
            texts, variables([os.path.join(folder, name) for name in _names(tree, "env_file")])
        )
    except ScenarioError as error:
        problems += error.problems
        return Joined()
    notes = FindingLog(stack.notes)
    translation = Translation(stack, notes)
    services, networks = translation.services(), translation.networks()
    _add(tree, "services", services, notes)
    _add(tree, "networks", networks, notes)
    for name, entry in items(tree.child("services")).items():
        close = None if name in services else find_closest_name(name, services)
        if close:
            detail = message("stack.not_in_stack", service=name)
            fix = message("stack_fix.did_you_mean", name=close)
            notes.add("NOT_IN_STACK", (entry.value.file, entry.line), detail, fix)
    told = tuple(all_notes(stack, call_graph(stack), notes))
    return Joined("".join(text for _, text in texts), told, guesses, tuple(files), source)


def stack_of(scenario: Scenario) -> Stack | None:
    """Read the stack that a scenario refers to. Return None if it refers to none."""
    if not scenario.stack or scenario.source is None:
        return None
    folder = os.path.dirname(scenario.source)
    files, env = (
        [os.path.join(folder, name) for name in names]
        for names in (scenario.stack, scenario.env_file)
    )
    return read_beside(files, env)


def variables(files: list[str]) -> dict[str, str]:
    """Return the variables in env files, overridden by those of the environment."""
    values: dict[str, str] = {}
    for path in files:
        read_text(path)  # Raises if the file is missing, which `env_file` would ignore.
        values |= env_file(path)
    return values | dict(os.environ)


def read_beside(files: list[str], env_files: list[str]) -> Stack:
    """Read stack files, taking variables from the environment and from env files."""
    return read_texts([(path, read_text(path)) for path in files], variables(env_files))


def _names(tree: YamlNode, word: str) -> list[str]:
    node = tree.child(word)
    nodes = [] if node is None else listed(node) or [node]
    return [one.value for one in nodes if isinstance(one.value, str) and one.value]


def _add(tree: YamlNode, section: str, entries: dict[str, YamlEntry], notes: FindingLog) -> None:
    assert isinstance(tree.value, dict)
    own = tree.value.get(section)
    if own is None or own.value.value is None:
        tree.value[section] = YamlEntry(1, 1, YamlNode(tree.file, 1, 1, entries))
    elif isinstance(own.value.value, dict):
        merged = _merged(entries, own.value.value, (section,), notes)
        tree.value[section] = replace(own, value=replace(own.value, value=merged))


def _merged(
    base: dict[str, YamlEntry], own: dict[str, YamlEntry], path: tuple[str, ...], notes: FindingLog
) -> dict[str, YamlEntry]:
    """Merge the scenario's settings over the stack's, and log each overridden value."""
    entries = dict(base)
    for name, entry in own.items():
        first, here = base.get(name), (*path, name)
        if first is None:
            entries[name] = entry
        elif isinstance(first.value.value, dict) and (
            entry.value.value is None or isinstance(entry.value.value, dict)
        ):
            below = _merged(first.value.value, items(entry.value), here, notes)
            entries[name] = replace(entry, value=replace(entry.value, value=below))
        else:
            entries[name] = entry
            if first.value.plain() != entry.value.plain():
                detail = message(
                    "stack.overridden",
                    path=show_path(here),
                    value=show(entry.value.plain()),
                    stack_value=show(first.value.plain()),
                    file=os.path.basename(first.value.file),
                    line=first.value.line,
                )
                notes.add("OVERRIDDEN", (entry.value.file, entry.line), detail)
    return entries
