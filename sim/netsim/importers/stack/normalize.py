"""Converts the short syntax in a stack file's services to the long syntax.

The result is again a YAML tree, so every value keeps its line. `ports`, `volumes`, `configs` and
`secrets` become lists of mappings, `environment`, `labels` and `networks` become mappings, and
commands become lists. A value that Docker would reject is read as it was probably meant.
"""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from netsim.core.messages import message
from netsim.importers.stack.finding_log import (
    FINDING_IGNORED_SETTING,
    FINDING_NO_TASK_STARTS,
    FindingLog,
)
from netsim.importers.stack.ports import parse_ports
from netsim.importers.stack.scalars import format_scalar, parse_memory_bytes
from netsim.scenario.file_scope import FileScope
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.networks import MAX_PORT_NUMBER
from netsim.scenario.text_files import read_text
from netsim.scenario.yaml_tree import Scalar, YamlEntry, YamlNode

#: A `#` starts a comment only where a word would start.
_WORD_OR_COMMENT_PATTERN = re.compile(
    r"""#[^\n]*|((?:\\.|"(?:\\.|[^"\\])*+"|'[^']*+'|[^\s\\"'])++)""", re.DOTALL
)
_NormalizerByKey = Mapping[str, Callable[[YamlNode], YamlNode]]


def make_node(place: YamlNode, value: Any) -> YamlNode:
    """Convert nested dicts and lists to YAML nodes that have the file position of `place`."""
    return make_entry(place, value).value


def make_entry(place: YamlNode, value: Any) -> YamlEntry:
    """Return the result of `make_node` as a mapping's entry. An entry inside stays as it is."""
    if isinstance(value, YamlEntry):
        return value
    if isinstance(value, dict):
        value = {key: make_entry(place, item) for key, item in value.items()}
    elif isinstance(value, list):
        value = [make_node(place, item) for item in value]
    return place.to_entry(value)


def get_mapping_entries(node: YamlNode | None) -> dict[str, YamlEntry]:
    """Return the entries of a YAML mapping by key. The result is empty if `node` is no mapping."""
    return node.value if node is not None and isinstance(node.value, dict) else {}


def get_list_items(node: YamlNode | None) -> list[YamlNode]:
    """Return the items of a YAML list. The result is empty if `node` is not a list."""
    return node.value if node is not None and isinstance(node.value, list) else []


@dataclass(slots=True)
class ServiceSyntaxNormalizer:
    """Converts a stack file's services from Compose's short syntax to its long syntax.

    Relative paths are resolved against `folder`.
    """

    folder: str
    values: Mapping[str, str]
    findings: FindingLog

    def normalize_service(self, node: YamlNode) -> YamlNode:
        """Return a service with all of its settings in the long syntax."""
        normalizers: _NormalizerByKey = {
            "ports": self._normalize_ports,
            "labels": _normalize_labels,
            "environment": normalize_key_value_pairs,
            "networks": _normalize_networks,
            "volumes": self._normalize_volumes,
            "configs": _normalize_config_or_secret_references,
            "secrets": _normalize_config_or_secret_references,
            "command": self._normalize_command,
            "entrypoint": self._normalize_command,
            "depends_on": _normalize_depends_on,
            "build": _normalize_build,
            "deploy": self._normalize_deploy,
            "healthcheck": partial(_normalize_children, normalizers={"test": _normalize_test}),
        }
        given = {k: e for k, e in get_mapping_entries(node).items() if e.value.value is not None}
        settings = get_mapping_entries(_normalize_children(node.with_value(given), normalizers))
        environment = self._merge_environment(settings.get("env_file"), settings.get("environment"))
        if environment is not None:
            settings["environment"] = environment
        return node.with_value(settings)

    def _normalize_ports(self, node: YamlNode) -> YamlNode:
        entries = []
        for item in get_list_items(node):
            if isinstance(item.value, dict):
                entry = _normalize_children(item, {"published": _convert_digits_to_int})
                if self._check_port_numbers(entry):
                    entries.append(entry)
                continue
            ports = parse_ports(format_scalar(item.value))
            if isinstance(ports, str):
                continue  # Schema validation has already reported this.
            if ports.address and ports.address.strip("[]") not in ("0.0.0.0", "::"):
                detail = message("stack.ignored_port_address", port=format_scalar(item.value))
                self.findings.add(
                    FINDING_IGNORED_SETTING, item, detail, message("stack_fix.restrict_port")
                )
            entries += [make_node(item, {"mode": "ingress", **x}) for x in ports.ports]
        return node.with_value(entries)

    def _check_port_numbers(self, port: YamlNode) -> bool:
        """Return whether a port in the long syntax can exist. Docker accepts any number there."""
        for key, code in (
            ("published", FINDING_NO_TASK_STARTS),
            ("target", FINDING_IGNORED_SETTING),
        ):
            number = port.get_value(key)
            if isinstance(number, int) and number > MAX_PORT_NUMBER:
                detail = message(
                    "stack.port_too_high", port=str(number), is_published=key == "published"
                )
                self.findings.add(code, port, detail, message("stack_fix.lower_port"))
                return False
        return True

    def _normalize_volumes(self, node: YamlNode) -> YamlNode:
        volumes = []
        for item in get_list_items(node):
            if isinstance(item.value, str):
                parts = _split_volume_spec(item.value)
                if not all(parts) or len(parts) > 3:
                    reason = "too many colons" if all(parts) else "empty section between colons"
                    self.findings.add_docker_rejection(
                        item,
                        f"invalid volume {item.value!r}: {reason}",
                        message("stack_fix.volume_syntax"),
                    )
                    continue
                item = _parse_volume(item, parts)
            volumes.append(item)
        return node.with_value(volumes)

    def _normalize_command(self, node: YamlNode) -> YamlNode:
        if isinstance(node.value, list):
            return node
        try:
            settings = shlex.split(_WORD_OR_COMMENT_PATTERN.sub(r"\1", format_scalar(node.value)))
        except ValueError:
            self.findings.add_docker_rejection(
                node, message("stack.unterminated_command"), message("stack_fix.close_quotes")
            )
            settings = format_scalar(node.value).split()
        return node.with_value([node.with_value(key) for key in settings])

    def _normalize_deploy(self, node: YamlNode) -> YamlNode:
        amounts = dict.fromkeys(("limits", "reservations"), self._normalize_resources)
        resources = partial(_normalize_children, normalizers=amounts)
        mapping = node.with_value(get_mapping_entries(node))
        return _normalize_children(mapping, {"labels": _normalize_labels, "resources": resources})

    def _normalize_resources(self, node: YamlNode) -> YamlNode:
        """Normalize a service's resource limits or reservations as the Docker CLI does.

        `memory` is converted to a number of bytes. Both `memory` and `cpus` are stored as strings.
        """
        settings = dict(get_mapping_entries(node))
        if cpus := settings.get("cpus"):
            settings["cpus"] = cpus.with_value(format_scalar(cpus.value.value))
        if memory := settings.get("memory"):
            text = format_scalar(memory.value.value)
            if (size := parse_memory_bytes(text)) is None:
                error = f"memory: invalid suffix or number in {text}"
                self.findings.add_docker_rejection(
                    memory.value, error, message("stack_fix.memory_syntax")
                )
                del settings["memory"]
            else:
                settings["memory"] = memory.with_value(str(size))
        return node.with_value(settings)

    def _merge_environment(
        self, files: YamlEntry | None, given: YamlEntry | None
    ) -> YamlEntry | None:
        """Merge the variables of a service's `env_file` and `environment` settings.

        A variable without a value takes its value from the shell environment.
        """
        entries: dict[str, YamlEntry] = {}
        if files is not None:
            for item in get_list_items(files.value) or [files.value]:
                entries |= self._read_env_file(item)
        for name, entry in get_mapping_entries(None if given is None else given.value).items():
            is_inherited = entry.value.value in (None, "") and name in self.values
            entries[name] = entry.with_value(self.values[name]) if is_inherited else entry
        first = given or files
        return None if first is None else first.with_value(entries)

    def _read_env_file(self, name: YamlNode) -> dict[str, YamlEntry]:
        path = os.path.join(self.folder, os.path.expanduser(str(name.value)))
        try:
            text = read_text(path, FileScope(self.folder))
        except ScenarioError as error:
            if error.problems[0].code == "OUTSIDE_REPOSITORY" and os.path.exists(path):
                detail = message("repository.outside", name=os.path.basename(path))
                self.findings.add("unread-file", name, detail)
                return {}
            detail = message(
                "stack.missing_file", path=str(name.value), kind="the key", name="env_file"
            )
            self.findings.add_docker_rejection(name, detail, message("stack_fix.create_file"))
            return {}
        entries = {}
        for line, said in enumerate(text.splitlines(), 1):
            variable, equals, value = said.lstrip().partition("=")
            if variable.startswith("#") or not said.strip():
                continue
            if not variable or re.search(r"\s", variable):
                reason = "a variable's name is empty or contains whitespace, as after export"
                self.findings.add_docker_rejection((path, line), f"invalid env file: {reason}")
            elif equals or variable in self.values:
                node = YamlNode(path, line, 1, value if equals else self.values[variable])
                entries[variable] = YamlEntry(line, 1, node)
        return entries


def normalize_key_value_pairs(node: YamlNode) -> YamlNode:
    """Convert a mapping, or a list of `KEY=VALUE` strings, to a mapping of strings."""
    entries = {
        key: entry
        if isinstance(entry.value.value, dict | list | None)
        else entry.with_value(format_scalar(entry.value.value))
        for key, entry in get_mapping_entries(node).items()
    }
    for item in get_list_items(node):
        if isinstance(item.value, dict):  # "- KEY: VALUE", which the Docker CLI rejects.
            entries |= get_mapping_entries(normalize_key_value_pairs(item))
        else:
            key, equals, after = format_scalar(item.value).partition("=")
            entries[key] = item.to_entry(after if equals else None)
    return node.with_value(entries)


def _normalize_children(node: YamlNode, normalizers: _NormalizerByKey) -> YamlNode:
    """Return a mapping in which the value of each key in `normalizers` is normalized."""
    if not isinstance(node.value, dict):
        return node
    return node.with_value(
        {
            key: replace(entry, value=normalizers[key](entry.value))
            if key in normalizers
            else entry
            for key, entry in node.value.items()
        }
    )


def _convert_digits_to_int(node: YamlNode) -> YamlNode:
    text = node.value
    return node.with_value(int(text)) if isinstance(text, str) and text.isdigit() else node


def _normalize_labels(node: YamlNode) -> YamlNode:
    """Convert labels to a mapping. A label without a value gets an empty string."""
    entries = get_mapping_entries(normalize_key_value_pairs(node))
    return node.with_value(
        {key: e.with_value("") if e.value.value is None else e for key, e in entries.items()}
    )


def _normalize_networks(node: YamlNode) -> YamlNode:
    if isinstance(node.value, dict):
        return node
    return node.with_value({str(item.value): item.to_entry(None) for item in get_list_items(node)})


def _normalize_depends_on(node: YamlNode) -> YamlNode:
    """Convert `depends_on` from Compose's mapping with conditions to a list of names."""
    if isinstance(node.value, dict):
        return node.with_value(
            [YamlNode(e.value.file, e.line, e.col, name) for name, e in node.value.items()]
        )
    return node


def _normalize_config_or_secret_references(node: YamlNode) -> YamlNode:
    return node.with_value(
        [
            make_node(item, {"source": item.value}) if isinstance(item.value, str) else item
            for item in get_list_items(node)
        ],
    )


def _normalize_build(node: YamlNode) -> YamlNode:
    return node if isinstance(node.value, dict) else make_node(node, {"context": str(node.value)})


def _normalize_test(node: YamlNode) -> YamlNode:
    """Convert a health check's command from a string to a list that runs it in a shell."""
    is_string = isinstance(node.value, str)
    return node.with_value([node.with_value("CMD-SHELL"), node]) if is_string else node


def _split_volume_spec(text: str) -> list[str]:
    """Split a volume string of the form `SOURCE:TARGET:OPTIONS` into its parts.

    The colon after a Windows drive letter, as in `C:/data`, is not a separator.
    """
    parts = text.split(":") if len(text) > 2 else [text]
    if len(parts) > 1 and len(parts[0]) == 1 and parts[0].isalpha():
        parts = [f"{parts[0]}:{parts[1]}", *parts[2:]]
    return parts


def _parse_volume(node: YamlNode, parts: Sequence[str]) -> YamlNode:
    """Convert the parts of a `SOURCE:TARGET:OPTIONS` volume string to Compose's long syntax.

    If the source is a file system path, the result is a bind mount. Otherwise, it is a volume.
    """
    if len(parts) == 1:
        return make_node(node, {"type": "volume", "target": parts[0]})
    source = parts[0]
    target = parts[1]
    is_path = source.startswith((".", "/", "~", "\\\\")) or source[1:2] == ":"
    kind = "bind" if is_path else "volume"
    values: dict[str, Scalar] = {"type": kind, "source": source, "target": target}
    if len(parts) > 2 and "ro" in parts[2].split(","):
        values["read_only"] = True
    return make_node(node, values)
