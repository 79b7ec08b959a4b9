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
from netsim.importers.stack.finding_log import FINDING_IGNORED_SETTING, FindingLog
from netsim.importers.stack.ports import parse_ports
from netsim.importers.stack.scalars import format_scalar, parse_memory_bytes
from netsim.scenario.problems import ScenarioError
from netsim.scenario.yaml_tree import Scalar, YamlEntry, YamlNode, read_text


def copy_node_with_value(
    node: YamlNode, value: Scalar | list[YamlNode] | dict[str, YamlEntry]
) -> YamlNode:
    """Return a YAML node that has a new value but the file position of `node`."""
    return replace(node, value=value)


def make_mapping_node(node: YamlNode, values: Mapping[str, Scalar]) -> YamlNode:
    """Convert a dictionary to a YAML mapping that has the same file position as `node`."""
    return copy_node_with_value(
        node,
        {
            key: YamlEntry(node.line, node.col, copy_node_with_value(node, value))
            for key, value in values.items()
        },
    )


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
        normalizers: dict[str, Callable[[YamlNode], YamlNode]] = {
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
            "healthcheck": _normalize_healthcheck,
        }
        settings = {
            key: replace(entry, value=normalizers[key](entry.value))
            if key in normalizers
            else entry
            for key, entry in get_mapping_entries(node).items()
            if entry.value.value is not None
        }
        environment = self._merge_environment(settings.get("env_file"), settings.get("environment"))
        if environment is not None:
            settings["environment"] = environment
        return copy_node_with_value(node, settings)

    def _normalize_ports(self, node: YamlNode) -> YamlNode:
        entries = []
        for item in get_list_items(node):
            if isinstance(item.value, dict):
                given = item.value.get("published")
                if (
                    given is not None
                    and isinstance(given.value.value, str)
                    and given.value.value.isdigit()
                ):
                    given = replace(
                        given, value=copy_node_with_value(given.value, int(given.value.value))
                    )
                    item = copy_node_with_value(item, {**item.value, "published": given})
                entries.append(item)
                continue
            ports = parse_ports(format_scalar(item.value))
            if isinstance(ports, str):
                continue  # Schema validation has already reported this.
            if ports.address and ports.address.strip("[]") not in ("0.0.0.0", "::"):
                detail = message("stack.ignored_port_address", port=format_scalar(item.value))
                self.findings.add(
                    FINDING_IGNORED_SETTING, item, detail, message("stack_fix.restrict_port")
                )
            entries += [
                make_mapping_node(
                    item,
                    {
                        "mode": "ingress",
                        "target": p.target,
                        "published": p.published,
                        "protocol": p.protocol,
                    },
                )
                for p in ports.ports
            ]
        return copy_node_with_value(node, entries)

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
        return copy_node_with_value(node, volumes)

    def _normalize_command(self, node: YamlNode) -> YamlNode:
        if isinstance(node.value, list):
            return node
        try:
            settings = shlex.split(format_scalar(node.value))
        except ValueError:
            self.findings.add_docker_rejection(
                node, message("stack.unterminated_command"), message("stack_fix.close_quotes")
            )
            settings = format_scalar(node.value).split()
        return copy_node_with_value(node, [copy_node_with_value(node, key) for key in settings])

    def _normalize_deploy(self, node: YamlNode) -> YamlNode:
        settings = dict(get_mapping_entries(node))
        if "labels" in settings:
            settings["labels"] = replace(
                settings["labels"], value=_normalize_labels(settings["labels"].value)
            )
        resources = dict(get_mapping_entries(node.get_child("resources")))
        for part in ("limits", "reservations"):
            given = resources[part].value if part in resources else None
            if given is not None:
                resources[part] = replace(resources[part], value=self._normalize_resources(given))
        if resources:
            settings["resources"] = replace(
                settings["resources"],
                value=copy_node_with_value(settings["resources"].value, resources),
            )
        return copy_node_with_value(node, settings)

    def _normalize_resources(self, node: YamlNode) -> YamlNode:
        """Normalize a service's resource limits or reservations as the Docker CLI does.

        `memory` is converted to a number of bytes. Both `memory` and `cpus` are stored as strings.
        """
        settings = dict(get_mapping_entries(node))
        for key, entry in get_mapping_entries(node).items():
            if key == "memory":
                size = parse_memory_bytes(format_scalar(entry.value.value))
                if size is None:
                    text = f"memory: invalid suffix or number in {format_scalar(entry.value.value)}"
                    self.findings.add_docker_rejection(
                        entry.value, text, message("stack_fix.memory_syntax")
                    )
                    del settings[key]
                else:
                    settings[key] = replace(
                        entry, value=copy_node_with_value(entry.value, str(size))
                    )
            elif key == "cpus":
                settings[key] = replace(
                    entry, value=copy_node_with_value(entry.value, format_scalar(entry.value.value))
                )
        return copy_node_with_value(node, settings)

    def _merge_environment(
        self, files: YamlEntry | None, given: YamlEntry | None
    ) -> YamlEntry | None:
        """Merge the variables of a service's `env_file` and `environment` settings.

        A variable without a value takes its value from the shell environment.
        """
        entries: dict[str, YamlEntry] = {}
        for item in () if files is None else get_list_items(files.value) or [files.value]:
            entries |= self._read_env_file(item)
        for name, entry in get_mapping_entries(None if given is None else given.value).items():
            value = entry.value
            if value.value in (None, "") and name in self.values:
                value = copy_node_with_value(value, self.values[name])
            entries[name] = replace(entry, value=value)
        first = given or files
        return (
            None
            if first is None
            else replace(first, value=copy_node_with_value(first.value, entries))
        )

    def _read_env_file(self, name: YamlNode) -> dict[str, YamlEntry]:
        path = os.path.join(self.folder, os.path.expanduser(str(name.value)))
        try:
            text = read_text(path)
        except ScenarioError:
            detail = message(
                "stack.missing_file", path=str(name.value), kind="the key", name="env_file"
            )
            self.findings.add_docker_rejection(name, detail, message("stack_fix.create_file"))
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


def normalize_key_value_pairs(node: YamlNode) -> YamlNode:
    """Convert a mapping, or a list of `KEY=VALUE` strings, to a mapping of strings."""
    entries: dict[str, YamlEntry] = {}
    if isinstance(node.value, dict):
        for key, entry in node.value.items():
            value = entry.value
            if not isinstance(value.value, (dict, list, type(None))):
                value = copy_node_with_value(value, format_scalar(value.value))
            entries[key] = replace(entry, value=value)
        return copy_node_with_value(node, entries)
    for item in get_list_items(node):
        if isinstance(item.value, dict):  # "- KEY: VALUE", which the Docker CLI rejects.
            entries |= get_mapping_entries(normalize_key_value_pairs(item))
            continue
        key, equals, after = format_scalar(item.value).partition("=")
        entries[key] = YamlEntry(
            item.line, item.col, copy_node_with_value(item, after if equals else None)
        )
    return copy_node_with_value(node, entries)


def _normalize_labels(node: YamlNode) -> YamlNode:
    """Convert labels to a mapping. A label without a value gets an empty string."""
    entries = normalize_key_value_pairs(node)
    empty = {
        k: replace(e, value=copy_node_with_value(e.value, ""))
        for k, e in get_mapping_entries(entries).items()
        if e.value.value is None
    }
    return copy_node_with_value(entries, {**get_mapping_entries(entries), **empty})


def _normalize_networks(node: YamlNode) -> YamlNode:
    if isinstance(node.value, dict):
        return node
    return copy_node_with_value(
        node,
        {
            str(item.value): YamlEntry(item.line, item.col, copy_node_with_value(item, None))
            for item in get_list_items(node)
        },
    )


def _normalize_depends_on(node: YamlNode) -> YamlNode:
    """Convert `depends_on` from Compose's mapping with conditions to a list of names."""
    if isinstance(node.value, dict):
        return copy_node_with_value(
            node, [YamlNode(e.value.file, e.line, e.col, name) for name, e in node.value.items()]
        )
    return node


def _normalize_config_or_secret_references(node: YamlNode) -> YamlNode:
    return copy_node_with_value(
        node,
        [
            make_mapping_node(item, {"source": item.value}) if isinstance(item.value, str) else item
            for item in get_list_items(node)
        ],
    )


def _normalize_build(node: YamlNode) -> YamlNode:
    return (
        node
        if isinstance(node.value, dict)
        else make_mapping_node(node, {"context": str(node.value)})
    )


def _normalize_healthcheck(node: YamlNode) -> YamlNode:
    test = get_mapping_entries(node).get("test")
    if test is None or not isinstance(test.value.value, str):
        return node
    line = test.value
    return copy_node_with_value(
        node,
        {
            **get_mapping_entries(node),
            "test": replace(
                test,
                value=copy_node_with_value(line, [copy_node_with_value(line, "CMD-SHELL"), line]),
            ),
        },
    )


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
        return make_mapping_node(node, {"type": "volume", "target": parts[0]})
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
    return make_mapping_node(node, values)
