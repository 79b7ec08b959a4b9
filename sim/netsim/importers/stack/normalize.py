"""Converts the short syntax in a stack file's services to the long syntax.

The result is again a YAML tree, so every value keeps its line. `ports`, `volumes`, `configs` and
`secrets` become lists of mappings, `environment`, `labels` and `networks` become mappings, and
commands become lists. A value that Docker would reject is read as it was probably meant.
"""

from __future__ import annotations

import os
import shlex
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace

from netsim.core.messages import message
from netsim.importers.stack.finding_log import IGNORED, FindingLog
from netsim.importers.stack.ports import parse_ports
from netsim.importers.stack.scalars import as_text, memory
from netsim.scenario.problems import ScenarioError
from netsim.scenario.yaml_tree import Scalar, YamlEntry, YamlNode, read_text


def at(node: YamlNode, value: Scalar | list[YamlNode] | dict[str, YamlEntry]) -> YamlNode:
    """Return a node with another value at the same position in the file."""
    return replace(node, value=value)


def mapping(node: YamlNode, values: Mapping[str, Scalar]) -> YamlNode:
    """Return a mapping node whose entries all have the position of `node`."""
    return at(
        node,
        {key: YamlEntry(node.line, node.col, at(node, value)) for key, value in values.items()},
    )


def items(node: YamlNode | None) -> dict[str, YamlEntry]:
    """Return the entries of a mapping node, or nothing for any other node."""
    return node.value if node is not None and isinstance(node.value, dict) else {}


def listed(node: YamlNode | None) -> list[YamlNode]:
    """Return the items of a list node, or nothing for any other node."""
    return node.value if node is not None and isinstance(node.value, list) else []


@dataclass(slots=True)
class Normal:
    """Converts services to the long syntax. Relative paths start at `folder`."""

    folder: str
    values: Mapping[str, str]
    notes: FindingLog

    def service(self, node: YamlNode) -> YamlNode:
        """Return a service with all of its settings in the long syntax."""
        ways: dict[str, Callable[[YamlNode], YamlNode]] = {
            "ports": self._ports,
            "labels": _labels,
            "environment": pairs,
            "networks": _networks,
            "volumes": self._volumes,
            "configs": _references,
            "secrets": _references,
            "command": self._command,
            "entrypoint": self._command,
            "depends_on": _names,
            "build": _build,
            "deploy": self._deploy,
            "healthcheck": _healthcheck,
        }
        words = {
            key: replace(entry, value=ways[key](entry.value)) if key in ways else entry
            for key, entry in items(node).items()
            if entry.value.value is not None
        }
        environment = self._environment(words.get("env_file"), words.get("environment"))
        if environment is not None:
            words["environment"] = environment
        return at(node, words)

    def _ports(self, node: YamlNode) -> YamlNode:
        entries = []
        for one in listed(node):
            if isinstance(one.value, dict):
                given = one.value.get("published")
                if (
                    given is not None
                    and isinstance(given.value.value, str)
                    and given.value.value.isdigit()
                ):
                    given = replace(given, value=at(given.value, int(given.value.value)))
                    one = at(one, {**one.value, "published": given})
                entries.append(one)
                continue
            ports = parse_ports(as_text(one.value))
            if isinstance(ports, str):
                continue  # Schema validation has already reported this.
            if ports.address and ports.address.strip("[]") not in ("0.0.0.0", "::"):
                detail = message("stack.ignored_port_address", port=as_text(one.value))
                self.notes.add(IGNORED, one, detail, message("stack_fix.restrict_port"))
            entries += [
                mapping(
                    one,
                    {
                        "mode": "ingress",
                        "target": p.target,
                        "published": p.published,
                        "protocol": p.protocol,
                    },
                )
                for p in ports.ports
            ]
        return at(node, entries)

    def _volumes(self, node: YamlNode) -> YamlNode:
        volumes = []
        for one in listed(node):
            if isinstance(one.value, str):
                parts = _parts(one.value)
                if not all(parts) or len(parts) > 3:
                    why = "too many colons" if all(parts) else "empty section between colons"
                    self.notes.refuse(
                        one,
                        f"invalid volume {one.value!r}: {why}",
                        message("stack_fix.volume_syntax"),
                    )
                    continue
                one = _volume(one, parts)
            volumes.append(one)
        return at(node, volumes)

    def _command(self, node: YamlNode) -> YamlNode:
        if isinstance(node.value, list):
            return node
        try:
            words = shlex.split(as_text(node.value))
        except ValueError:
            self.notes.refuse(
                node, message("stack.unterminated_command"), message("stack_fix.close_quotes")
            )
            words = as_text(node.value).split()
        return at(node, [at(node, word) for word in words])

    def _deploy(self, node: YamlNode) -> YamlNode:
        words = dict(items(node))
        if "labels" in words:
            words["labels"] = replace(words["labels"], value=_labels(words["labels"].value))
        resources = dict(items(node.child("resources")))
        for part in ("limits", "reservations"):
            given = resources[part].value if part in resources else None
            if given is not None:
                resources[part] = replace(resources[part], value=self._amount(given))
        if resources:
            words["resources"] = replace(
                words["resources"], value=at(words["resources"].value, resources)
            )
        return at(node, words)

    def _amount(self, node: YamlNode) -> YamlNode:
        """Convert memory to bytes and CPUs to text."""
        words = dict(items(node))
        for key, entry in items(node).items():
            if key == "memory":
                size = memory(as_text(entry.value.value))
                if size is None:
                    text = f"memory: invalid suffix or number in {as_text(entry.value.value)}"
                    self.notes.refuse(entry.value, text, message("stack_fix.memory_syntax"))
                    del words[key]
                else:
                    words[key] = replace(entry, value=at(entry.value, str(size)))
            elif key == "cpus":
                words[key] = replace(entry, value=at(entry.value, as_text(entry.value.value)))
        return at(node, words)

    def _environment(self, files: YamlEntry | None, given: YamlEntry | None) -> YamlEntry | None:
        """Merge `env_file` and `environment`. An empty value is taken from the shell."""
        entries: dict[str, YamlEntry] = {}
        for one in () if files is None else listed(files.value) or [files.value]:
            entries |= self._of_file(one)
        for name, entry in items(None if given is None else given.value).items():
            value = entry.value
            if value.value in (None, "") and name in self.values:
                value = at(value, self.values[name])
            entries[name] = replace(entry, value=value)
        first = given or files
        return None if first is None else replace(first, value=at(first.value, entries))

    def _of_file(self, name: YamlNode) -> dict[str, YamlEntry]:
        path = os.path.join(self.folder, os.path.expanduser(str(name.value)))
        try:
            text = read_text(path)
        except ScenarioError:
            detail = message(
                "stack.missing_file", path=str(name.value), kind="the key", name="env_file"
            )
            self.notes.refuse(name, detail, message("stack_fix.create_file"))
            return {}
        entries = {}
        for line, said in enumerate(text.splitlines(), 1):
            variable, equals, value = said.lstrip().partition("=")
            if not variable or variable.startswith("#"):
                continue
            if not equals and variable not in self.values:
                continue
            node = YamlNode(path, line, 1, value if equals else self.values[variable])
            entries[variable] = YamlEntry(line, 1, node)
        return entries


def pairs(node: YamlNode) -> YamlNode:
    """Convert a mapping, or a list of `KEY=VALUE` strings, to a mapping of strings."""
    entries: dict[str, YamlEntry] = {}
    if isinstance(node.value, dict):
        for key, entry in node.value.items():
            value = entry.value
            if not isinstance(value.value, (dict, list, type(None))):
                value = at(value, as_text(value.value))
            entries[key] = replace(entry, value=value)
        return at(node, entries)
    for one in listed(node):
        if isinstance(one.value, dict):  # "- KEY: VALUE", which the Docker CLI rejects.
            entries |= items(pairs(one))
            continue
        key, equals, after = as_text(one.value).partition("=")
        entries[key] = YamlEntry(one.line, one.col, at(one, after if equals else None))
    return at(node, entries)


def _labels(node: YamlNode) -> YamlNode:
    """Convert labels to a mapping. A label without a value gets an empty string."""
    entries = pairs(node)
    empty = {
        k: replace(e, value=at(e.value, ""))
        for k, e in items(entries).items()
        if e.value.value is None
    }
    return at(entries, {**items(entries), **empty})


def _networks(node: YamlNode) -> YamlNode:
    if isinstance(node.value, dict):
        return node
    return at(
        node, {str(one.value): YamlEntry(one.line, one.col, at(one, None)) for one in listed(node)}
    )


def _names(node: YamlNode) -> YamlNode:
    """Convert `depends_on` from Compose's mapping with conditions to a list of names."""
    if isinstance(node.value, dict):
        return at(
            node, [YamlNode(e.value.file, e.line, e.col, name) for name, e in node.value.items()]
        )
    return node


def _references(node: YamlNode) -> YamlNode:
    return at(
        node,
        [
            mapping(one, {"source": one.value}) if isinstance(one.value, str) else one
            for one in listed(node)
        ],
    )


def _build(node: YamlNode) -> YamlNode:
    return node if isinstance(node.value, dict) else mapping(node, {"context": str(node.value)})


def _healthcheck(node: YamlNode) -> YamlNode:
    test = items(node).get("test")
    if test is None or not isinstance(test.value.value, str):
        return node
    said = test.value
    return at(
        node, {**items(node), "test": replace(test, value=at(said, [at(said, "CMD-SHELL"), said]))}
    )


def _parts(text: str) -> list[str]:
    """Split a volume specification at colons, except for that of a Windows drive."""
    parts = text.split(":") if len(text) > 2 else [text]
    if len(parts) > 1 and len(parts[0]) == 1 and parts[0].isalpha():
        parts = [f"{parts[0]}:{parts[1]}", *parts[2:]]
    return parts


def _volume(node: YamlNode, parts: Sequence[str]) -> YamlNode:
    """Convert `SOURCE:TARGET:OPTIONS` to a mapping. A path as the source is a bind mount."""
    if len(parts) == 1:
        return mapping(node, {"type": "volume", "target": parts[0]})
    source, target = parts[0], parts[1]
    kind = (
        "bind"
        if source[:1] in (".", "/", "~") or source[1:2] == ":" or source[:2] == "\\\\"
        else "volume"
    )
    values: dict[str, Scalar] = {"type": kind, "source": source, "target": target}
    options = parts[2].split(",") if len(parts) > 2 else []
    if "ro" in options:
        values["read_only"] = True
    return mapping(node, values)
