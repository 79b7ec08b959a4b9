"""``stack:`` in a scenario: its services and networks are added to the tree, under what the scenario itself says of them."""

from __future__ import annotations

import os
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from netsim.importers.stack.assumptions import assumed
from netsim.importers.stack.call_graph import call_graph
from netsim.importers.stack.guess_comments import Guessed, guesses_in, said
from netsim.importers.stack.interpolation import env_file
from netsim.importers.stack.lint import all_notes
from netsim.importers.stack.loader import Stack, read_texts
from netsim.importers.stack.normalize import items, listed
from netsim.importers.stack.notes import Note, Notes
from netsim.importers.stack.translate import Translation
from netsim.scenario.problems import (
    Problem,
    ScenarioError,
    find_closest_name,
    format_key_path,
    format_yaml_value,
)
from netsim.scenario.yaml_tree import YamlEntry, YamlNode, read_text

if TYPE_CHECKING:
    from netsim.scenario.schema.root import Scenario

#: The scenario says something else than the stack.
OVERRIDDEN = "OVERRIDDEN"
#: The scenario describes a service that the stack has not.
NOT_IN_STACK = "NOT_IN_STACK"


@dataclass(frozen=True, slots=True)
class Joined:
    """What the stack files brought: their texts, for the scenario's hash, what was found in them, and what is only guessed beside them.
    ``source``: the scenario's file."""

    text: str = ""
    notes: tuple[Note, ...] = ()
    guesses: tuple[Guessed, ...] = ()
    files: tuple[str, ...] = ()
    source: str = ""

    def changed(self, tree: YamlNode) -> Joined:
        """The same after the scenario was changed: what somebody has set is no guess any more, and what is still assumed is told."""
        guesses = tuple(one for one in self.guesses if said(tree, one.path) == one.value)
        told = tuple(assumed(tree, guesses, self.files, self.source)) if self.files else ()
        notes = self.notes
        if not any(
            guess.path[:1] == ("nodes",) for guess in guesses
        ):  # then it is known which labels nodes have
            notes = tuple(note for note in notes if note.code != "NEEDS_LABEL")
        return replace(self, notes=notes + told, guesses=guesses)


def join(tree: YamlNode, written: str, source: str, problems: list[Problem]) -> Joined:
    """Add to a scenario's tree what its stack files say. ``written``: the scenario's text; what is no stack file is a problem."""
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
    notes = Notes(list(stack.notes))
    translation = Translation(stack, notes)
    services, networks = translation.services(), translation.networks()
    _add(tree, "services", services, notes)
    _add(tree, "networks", networks, notes)
    for name, entry in items(tree.child("services")).items():
        close = None if name in services else find_closest_name(name, services)
        if close:
            text = f"{name} is in the scenario alone: the stack has no such service"
            notes.add(NOT_IN_STACK, (entry.value.file, entry.line), text, f"did you mean {close}?")
    told = tuple(all_notes(stack, call_graph(stack), notes.found))
    return Joined("".join(text for _, text in texts), told, guesses, tuple(files), source)


def stack_of(scenario: Scenario) -> Stack | None:
    """The stack that a scenario refers to; None without one."""
    if not scenario.stack or scenario.source is None:
        return None
    folder = os.path.dirname(scenario.source)
    files, env = (
        [os.path.join(folder, name) for name in names]
        for names in (scenario.stack, scenario.env_file)
    )
    return read_beside(files, env)


def variables(files: list[str]) -> dict[str, str]:
    """Those of the environment, and of files where it has none."""
    values: dict[str, str] = {}
    for path in files:
        read_text(path)  # a file that is not there is told
        values |= env_file(path, os.environ)
    return values | dict(os.environ)


def read_beside(files: list[str], env_files: list[str]) -> Stack:
    """A stack with the variables of such files."""
    return read_texts([(path, read_text(path)) for path in files], variables(env_files))


def _names(tree: YamlNode, word: str) -> list[str]:
    node = tree.child(word)
    nodes = [] if node is None else listed(node) or [node]
    return [one.value for one in nodes if isinstance(one.value, str) and one.value]


def _add(tree: YamlNode, section: str, entries: dict[str, YamlEntry], notes: Notes) -> None:
    assert isinstance(tree.value, dict)
    own = tree.value.get(section)
    if own is None or own.value.value is None:
        tree.value[section] = YamlEntry(1, 1, YamlNode(tree.file, 1, 1, entries))
    elif isinstance(own.value.value, dict):
        merged = _merged(entries, own.value.value, (section,), notes)
        tree.value[section] = replace(own, value=replace(own.value, value=merged))


def _merged(
    base: dict[str, YamlEntry], own: dict[str, YamlEntry], path: tuple[str, ...], notes: Notes
) -> dict[str, YamlEntry]:
    """The stack's words under the scenario's."""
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
                text = f"{format_key_path(here)}: {format_yaml_value(entry.value.plain())} here counts, not {format_yaml_value(first.value.plain())}"
                place = f" of {os.path.basename(first.value.file)}, line {first.value.line}"
                notes.add(OVERRIDDEN, (entry.value.file, entry.line), text + place)
    return entries
