"""Reads and merges stack files as `docker stack deploy -c A -c B` does.

Each file is parsed (`scalars`), interpolated (`interpolation`), validated (`compose_schema`),
normalized (`normalize`) and merged with the earlier ones (`merge`). What Docker rejects or ignores
becomes a finding, and reading continues.
"""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from netsim.core.messages import message
from netsim.importers.stack.compose_schema import wrong_words
from netsim.importers.stack.finding_log import IGNORED, FindingLog
from netsim.importers.stack.interpolation import Variables, facts
from netsim.importers.stack.merge import merged_services
from netsim.importers.stack.normalize import Normal, items, listed, pairs
from netsim.importers.stack.scalars import DIALECT, as_text
from netsim.importers.stack.service import StackService
from netsim.scenario.yaml_tree import YamlEntry, YamlNode, decode_text, parse_yaml, read_text
from netsim.scenario.findings import Finding
from netsim.scenario.problems import PathTuple, Problem, ScenarioError

SECTIONS = ("networks", "volumes", "configs", "secrets")


@dataclass(slots=True)
class Stack:
    """The merged contents of one or more stack files.

    Attributes:
        files: The paths of the files.
        services: The services by name.
        sections: The top-level networks, volumes, configs and secrets by name.
        findings: What Docker rejects or ignores in the files.
        unset: The first use of each variable that has no value.
        version: The `version` of the first file, as written.
        unset_paths: The paths of all uses of the variables that have no value.
        required: The missing variables that the files mark as required.
    """

    files: tuple[str, ...]
    services: dict[str, StackService]
    sections: dict[str, dict[str, YamlEntry]]
    notes: tuple[Finding, ...]
    unset: Mapping[str, YamlNode] = field(default_factory=dict)
    version: str = ""
    unset_at: Mapping[str, Sequence[PathTuple]] = field(default_factory=dict)
    required: Sequence[str] = ()

    @property
    def folder(self) -> str:
        """The directory of the first file. Relative paths in all files start there."""
        return os.path.dirname(self.files[0])

    def is_external(self, section: str, name: str) -> bool:
        """Return whether a network, volume, config or secret is declared as external."""
        node = self.sections[section].get(name)
        external = None if node is None else node.value.child("external")
        return external is not None and external.value not in (None, False)

    def outer_name(self, section: str, name: str) -> str:
        """Return the name that a resource has outside the stack, which defaults to its key."""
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
        """Return the external names of the networks that two services are both on."""
        mine, theirs = (
            {self.outer_name("networks", name) for name in self.services[party].networks}
            for party in (one, other)
        )
        return sorted(mine & theirs)


def read_stack(paths: Sequence[str], variables: Mapping[str, str] | None = None) -> Stack:
    """Read and merge stack files.

    Args:
        paths: The files, in the order of the `-c` options.
        variables: The variables to substitute. Defaults to the environment.

    Raises:
        ScenarioError: A file cannot be read or is not a stack file.
    """
    return read_texts([(path, read_text(path)) for path in paths], variables)


def read_texts(
    texts: Sequence[tuple[str, str]], variables: Mapping[str, str] | None = None
) -> Stack:
    """Read and merge stack files given as pairs of file name and text. See `read_stack`."""
    notes = FindingLog()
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
        tuple(notes),
        known.unset,
        written,
        known.unset_at,
        known.required,
    )


def _tree(file: str, text: str, notes: FindingLog) -> YamlNode:
    problems: list[Problem] = []
    tree = parse_yaml(
        decode_text(text.encode("utf-8", "surrogatepass"), file), file, problems, dialect=DIALECT
    )
    for problem in problems:
        detail = message("stack.invalid_yaml", problem=problem.message)
        notes.refuse((problem.file, problem.line), detail)
    if not isinstance(tree.value, dict):
        raise ScenarioError(
            [
                Problem(
                    file,
                    1,
                    1,
                    "WRONG_TYPE",
                    "",
                    'this is not a stack file: it needs a top-level "services" mapping',
                )
            ]
        )
    return tree


def _version(tree: YamlNode) -> str:
    """Return the Compose file version. A missing version or "3" means the latest."""
    node = tree.child("version")
    said = "" if node is None or node.value is None else str(node.value)
    return facts()["versions"][-1] if said in ("", "3") else said


def _forbidden(tree: YamlNode, notes: FindingLog) -> None:
    for name, service in items(tree.child("services")).items():
        for word in facts()["forbidden"]:
            entry = items(service.value).get(word)
            if entry is not None:
                text = f"services.{name}.{word}: Configuration contains forbidden properties"
                notes.refuse(
                    (entry.value.file, entry.line),
                    text,
                    message("stack_fix.forbidden_key", key=word),
                )


def _refused_words(tree: YamlNode, version: str, notes: FindingLog) -> None:
    if version not in facts()["versions"]:
        node = tree.child("version")
        newest = facts()["versions"][-1]
        if isinstance(node and node.value, str):
            notes.refuse(
                node or tree,
                f"unsupported Compose file version: {version}",
                message("stack_fix.use_version", version=newest),
            )
        version = newest
    for wrong in wrong_words(tree, version):
        notes.refuse(wrong.at, wrong.docker_error, wrong.fix)


def _left_out(tree: YamlNode, notes: FindingLog) -> None:
    """Log the settings that `docker stack` accepts but ignores."""
    for name, service in items(tree.child("services")).items():
        for word in facts()["ignored"]:
            entry = items(service.value).get(word)
            if entry is not None and entry.value.value not in (None, False):
                detail = message("stack.ignored_key", key=word, service=name)
                fix = message("stack_fix.ignored_key", key=word)
                notes.add(IGNORED, (entry.value.file, entry.line), detail, fix)
        outer = pairs(service.value.child("labels") or YamlNode("", 0, 0, {}))
        traefik = next(
            (entry for key, entry in items(outer).items() if key.startswith("traefik.")), None
        )
        if traefik is not None:
            detail = message("stack.ignored_labels", service=name)
            notes.add(
                IGNORED,
                (traefik.value.file, traefik.line),
                detail,
                message("stack_fix.move_labels"),
            )


def _has_profile(name: str, entry: YamlEntry, notes: FindingLog) -> bool:
    profiles = entry.value.child("profiles")
    if profiles is None or not listed(profiles):
        return False
    notes.add(IGNORED, profiles, message("stack.has_profile", service=name))
    return True
