"""Stack files, read and put together as `docker stack deploy -c A -c B` does.

`read_stack` goes through them so: YAML (`values`), variables (`variables`), whether the client knows the words (`words`), one form for
each value (`normal`), one stack from all files (`merging`). What Docker refuses or leaves out is noted, and reading goes on.
"""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from netsim.importers.stack.compose_schema import wrong_words
from netsim.importers.stack.interpolation import Variables, facts
from netsim.importers.stack.merge import merged_services
from netsim.importers.stack.normalize import Normal, items, listed, pairs
from netsim.importers.stack.notes import Note, Notes
from netsim.importers.stack.scalars import DIALECT, as_text
from netsim.importers.stack.service import StackService
from netsim.scenario.problems import PathTuple, Problem, ScenarioError, describe_mismatch
from netsim.scenario.yaml_tree import YamlEntry, YamlNode, decode_text, parse_yaml, read_text

SECTIONS = ("networks", "volumes", "configs", "secrets")


@dataclass(slots=True)
class Stack:
    """All that stack files say. ``unset``: variables without a value, and where they stand first; ``unset_at``: all their places;
    ``required``: those that the files insist on; ``version``: as the first file writes it."""

    files: tuple[str, ...]
    services: dict[str, StackService]
    sections: dict[str, dict[str, YamlEntry]]
    notes: tuple[Note, ...]
    unset: Mapping[str, YamlNode] = field(default_factory=dict)
    version: str = ""
    unset_at: Mapping[str, Sequence[PathTuple]] = field(default_factory=dict)
    required: Sequence[str] = ()

    @property
    def folder(self) -> str:
        """Where the first file lies; paths in all of them begin there."""
        return os.path.dirname(self.files[0])

    @property
    def refused(self) -> tuple[Note, ...]:
        """What `docker stack` refuses; first what it tells."""
        return tuple(note for note in self.notes if note.code == "REFUSED")

    def network(self, name: str) -> YamlNode | None:
        """What is said of a network; None if it is not declared."""
        entry = self.sections["networks"].get(name)
        return None if entry is None else entry.value

    def is_external(self, section: str, name: str) -> bool:
        """Whether it is made elsewhere."""
        node = self.sections[section].get(name)
        external = None if node is None else node.value.child("external")
        return external is not None and external.value not in (None, False)

    def outer_name(self, section: str, name: str) -> str:
        """What it is called outside of the stack; without a name of its own, what it is called here."""
        entry = self.sections[section].get(name)
        if entry is None:
            return name
        for way in (("name",), ("external", "name")):
            node: YamlNode | None = entry.value
            for part in way:
                node = None if node is None else node.child(part)
            if node is not None and node.value:
                return str(node.value)
        return name

    def shared_networks(self, one: str, other: str) -> list[str]:
        """Networks that two services are both on, by the names that they have outside."""
        mine, theirs = (
            {self.outer_name("networks", name) for name in self.services[party].networks}
            for party in (one, other)
        )
        return sorted(mine & theirs)

    def reading(self) -> dict[str, Any]:
        """What is read, as plain data."""
        networks = {name: self._network(name) for name in self.sections["networks"]}
        return {
            "services": {name: service.reading() for name, service in self.services.items()},
            "networks": networks,
        }

    def _network(self, name: str) -> dict[str, Any]:
        said: Any = self.sections["networks"][name].value.plain()
        said = said if isinstance(said, dict) else {}
        words = {
            key: value for key, value in said.items() if key not in ("external", "labels") and value
        }
        if self.is_external("networks", name):
            words |= {"name": self.outer_name("networks", name), "external": True}
        return words


def read_stack(paths: Sequence[str], variables: Mapping[str, str] | None = None) -> Stack:
    """The stack that these files describe. ``variables``: those of the shell; without them, the environment.

    Raises `ScenarioError` for what is no stack file at all.
    """
    return read_texts([(path, read_text(path)) for path in paths], variables)


def read_texts(
    texts: Sequence[tuple[str, str]], variables: Mapping[str, str] | None = None
) -> Stack:
    """The same from texts, each with the name of its file."""
    notes = Notes()
    known = Variables(dict(os.environ) if variables is None else variables, notes)
    normal = Normal(os.path.dirname(os.path.abspath(texts[0][0])), known.values, notes)
    services: dict[str, YamlEntry] = {}
    sections: dict[str, dict[str, YamlEntry]] = {section: {} for section in SECTIONS}
    version, written = None, ""
    for file, text in texts:
        tree = _tree(file, text, notes)
        said = tree.child("version")
        written = written or ("" if said is None else as_text(said.value))
        declared = _version(tree)
        if version not in (None, declared):
            notes.refuse(
                tree, f"version mismatched between two composefiles : {version} and {declared}"
            )
        version = version or declared
        _forbidden(tree, notes)
        tree = known.replaced(tree)
        _refused_words(tree, version, notes)
        _left_out(tree, notes)
        own = {
            name: replace(entry, value=normal.service(entry.value))
            for name, entry in items(tree.child("services")).items()
            if isinstance(entry.value.value, dict) and not _has_profile(name, entry, notes)
        }
        services = merged_services(services, own) if services else own
        for section in SECTIONS:
            sections[section] |= items(tree.child(section))
    known.tell_unset(normal.folder)
    by_name = {name: StackService(name, entry) for name, entry in services.items()}
    return Stack(
        tuple(file for file, _ in texts),
        by_name,
        sections,
        tuple(notes.found),
        known.unset,
        written,
        known.unset_at,
        known.required,
    )


def _tree(file: str, text: str, notes: Notes) -> YamlNode:
    problems: list[Problem] = []
    tree = parse_yaml(
        decode_text(text.encode("utf-8", "surrogatepass"), file), file, problems, dialect=DIALECT
    )
    for problem in problems:
        said = problem.message
        notes.refuse((problem.file, problem.line), said, problem.help or "")
    if not isinstance(tree.value, dict):
        raise ScenarioError(
            [
                Problem(
                    file,
                    1,
                    1,
                    "WRONG_TYPE",
                    "",
                    describe_mismatch("a stack file with services", "something else"),
                )
            ]
        )
    return tree


def _version(tree: YamlNode) -> str:
    """The version of the format; without one, or with 3 alone, the newest."""
    node = tree.child("version")
    said = "" if node is None or node.value is None else str(node.value)
    return facts()["versions"][-1] if said in ("", "3") else said


def _forbidden(tree: YamlNode, notes: Notes) -> None:
    for name, service in items(tree.child("services")).items():
        for word, help in facts()["forbidden"].items():
            entry = items(service.value).get(word)
            if entry is not None:
                text = f"services.{name}.{word}: Configuration contains forbidden properties"
                notes.refuse((entry.value.file, entry.line), text, help)


def _refused_words(tree: YamlNode, version: str, notes: Notes) -> None:
    if version not in facts()["versions"]:
        node = tree.child("version")
        newest = facts()["versions"][-1]
        if isinstance(node and node.value, str):
            notes.refuse(
                node or tree,
                f"unsupported Compose file version: {version}",
                f'write "{newest}", or leave it out',
            )
        version = newest
    for wrong in wrong_words(tree, version):
        notes.refuse(wrong.at, wrong.message, wrong.help)


def _left_out(tree: YamlNode, notes: Notes) -> None:
    """Words that `docker stack` reads and does nothing with."""
    for name, service in items(tree.child("services")).items():
        for word, help in facts()["ignored"].items():
            entry = items(service.value).get(word)
            if entry is not None and entry.value.value not in (None, False):
                notes.ignore(
                    (entry.value.file, entry.line),
                    f"{word} of {name} is left out by docker stack",
                    help,
                )
        outer = pairs(service.value.child("labels") or YamlNode("", 0, 0, {}))
        traefik = next(
            (entry for key, entry in items(outer).items() if key.startswith("traefik.")), None
        )
        if traefik is not None:
            text = (
                f"Traefik does not see the labels of {name}: on a swarm it reads those under deploy"
            )
            notes.ignore((traefik.value.file, traefik.line), text, "move them to deploy.labels")


def _has_profile(name: str, entry: YamlEntry, notes: Notes) -> bool:
    profiles = entry.value.child("profiles")
    if not listed(profiles):
        return False
    assert profiles is not None
    notes.ignore(
        profiles, f"{name} is left out here, as docker compose leaves it out without --profile"
    )
    return True
