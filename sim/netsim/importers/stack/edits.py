"""Writes new values of scenario keys back into stack files. This is the reverse of `translate`."""

from __future__ import annotations

import json
import math
import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from netsim.core.yaml_edit import KeyPath, Span, YamlEditError, parse_spans, set_value
from netsim.importers.stack.health_probes import find_health_probe
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import identify_service, read_service_options
from netsim.importers.stack.service import StackService
from netsim.importers.stack.translate import sanitize_network_name
from netsim.scenario.schema.services import parse_constraint

#: The keys of a service that a stack file has under `deploy`, and those that it has directly.
_DEPLOY_KEYS = (
    "replicas",
    "placement",
    "resources",
    "restart_policy",
    "update_config",
    "endpoint_mode",
)
_SERVICE_KEYS = ("healthcheck", "ulimits", "stop_grace_period")
_NETWORK_KEYS: dict[str, KeyPath] = {
    "mtu": ("driver_opts", "com.docker.network.driver.mtu"),
    "encrypted": ("driver_opts", "encrypted"),
    "subnet": ("ipam", "config", 0, "subnet"),
}
#: The first versions of the file format that have all keys that netsim writes, without and with
#: `start_interval`.
VERSION_WITH_ALL_KEYS, VERSION_WITH_START_INTERVAL = "3.8", "3.12"
_DEFAULT_VALUE_PATTERN = re.compile(r"(\$\{\w+:?-)[^${}]*\}")
_PROVIDER_PREFIX_PATTERN = re.compile(r"traefik\.(docker|swarm)\.")
_SHORT_PORT_PATTERN = re.compile(r"(\d+|\$\{[^{}]*\}):(\d+|\$\{[^{}]*\})(?:/(\w+))?")


@dataclass
class StackEditor:
    """Edits the texts of a stack's files.

    A variable is never replaced: only its default changes. Whether an edit has the intended effect
    shows when the files are loaded again.

    Attributes:
        stack: The stack as the files had it before any edit.
        texts: The text of each file by its real path. The methods update it.
    """

    stack: Stack
    texts: dict[str, str]

    def defines(self, path: KeyPath) -> bool:
        """Return whether a scenario key belongs to a service or network of the stack."""
        if path[0] == "networks":
            return any(self._iter_networks(str(path[1])))
        return path[0] == "services" and path[1] in self.stack.services

    def set_scenario_key(self, path: KeyPath, text: str, value: Any, scale: float) -> bool:
        """Write the value of a key for which `defines` is true.

        Args:
            path: The key in the scenario.
            text: Its value as `--set` takes it.
            value: Its value as the scenario stores it.
            scale: For a number, its ratio to the value in the unedited stack.

        Returns:
            False if a stack file has no such key.

        Raises:
            YamlEditError: The files have the key, but it cannot be changed.
        """
        name = str(path[1])
        key = path[2:]
        if path[0] == "networks":
            return self._set_network_key(name, str(key[0]), text)
        stack, root = self._locate_service(name)
        service = self.stack.services[name]
        if key == ("placement", "constraints"):
            self._keep_constraints(stack, (*root, "deploy", *key), value)
        elif key[0] == "ports" and "host" in text:
            self._publish_in_host_mode(stack, root)
        elif key[0] == "ports" and "ingress" in text:
            self._publish_in_ingress_mode(stack, root)
        elif key in (("work", "workers"), ("work", "threads")):
            return self._scale_processes(stack, root, service, scale)
        elif key == ("healthcheck",):
            if service.healthcheck or not (test := find_health_probe(self.stack, service)):
                raise YamlEditError("no command for a health check is known")
            self._set(stack, (*root, *key, "test"), json.dumps(test))
            for option, node in parse_spans(text).list_children().items():
                self._set(stack, (*root, *key, option), node.source)
        elif key[0] == "sysctls":
            self._set_pair(stack, (*root, "sysctls"), f"net.ipv4.{key[1]}", text)
        elif key[0] in (*_DEPLOY_KEYS, *_SERVICE_KEYS):
            text = re.sub(r"(?<=\d[KMG])i?B$", "", text) if key[-1] == "memory" else text
            text = json.dumps(text.strip('"')) if key[-1] == "cpus" else text
            self._set(stack, (*root, *("deploy",) * (key[0] in _DEPLOY_KEYS), *key), text)
        else:
            return False
        return True

    def set_label(self, service: str, label: str, value: str) -> None:
        """Give a service a label under `deploy`, where Swarm's proxies look for it.

        Traefik ignores a service that mixes `traefik.docker` and `traefik.swarm` labels, so the
        prefix that the service already uses replaces that of `label`.

        Raises:
            YamlEditError: The service has no labels for Traefik.
        """
        keys = " ".join(self.stack.services[service].get_mapping_at_path("deploy", "labels"))
        if "traefik." not in keys:
            raise YamlEditError("Traefik does not find this service by its labels")
        if used := _PROVIDER_PREFIX_PATTERN.search(keys):
            label = _PROVIDER_PREFIX_PATTERN.sub(used[0], label)
        stack, root = self._locate_service(service)
        self._set_pair(stack, (*root, "deploy", "labels"), label, value)

    def raise_version(self) -> None:
        """Give all files that declare a `version` one that has all keys that netsim writes."""
        for path in map(os.path.realpath, self.stack.files):
            if parse_spans(self.texts[path]).find(("version",)):
                is_recent = any("start_interval" in each for each in self.texts.values())
                text = f'"{VERSION_WITH_START_INTERVAL if is_recent else VERSION_WITH_ALL_KEYS}"'
                self.texts[path] = set_value(self.texts[path], ("version",), text)

    def _locate_service(self, name: str) -> tuple[Stack, KeyPath]:
        stack = self.stack.origins.get(name, self.stack)
        prefixes = (f"{prefix}_" for prefix, part in self.stack.parts.items() if part is stack)
        return stack, ("services", name.removeprefix(next(prefixes, "")))

    def _iter_networks(self, name: str) -> Iterator[tuple[Stack, str]]:
        for prefix, stack in (self.stack.parts or {"": self.stack}).items():
            for key in dict.fromkeys([*stack.resources_by_section["networks"], "default"]):
                names = (f"{prefix}_{key}", stack.get_external_name("networks", key))
                if name in map(sanitize_network_name, names if prefix else (key,)):
                    yield stack, key

    def _set_network_key(self, name: str, key: str, text: str) -> bool:
        for stack, own in self._iter_networks(name):
            if key in _NETWORK_KEYS and not stack.is_external("networks", own):
                path = ("networks", own, *_NETWORK_KEYS[key])
                # A later definition of a network replaces the earlier ones as a whole.
                file, old = self._find(stack, path, depth=2)
                if text != "false":
                    self._set(stack, path, text if key == "subnet" else f'"{text}"', depth=2)
                elif old:  # Older engines encrypt whatever the value of the option is.
                    _, options = self._find(stack, path[:-1], depth=2)
                    is_last = options and len(options.list_children()) == 1
                    at, empty = (path[:-1], "{}") if is_last else (path, None)
                    self.texts[file] = set_value(self.texts[file], at, empty)
                return True
        return False

    def _find(
        self, stack: Stack, path: KeyPath, depth: int | None = None
    ) -> tuple[str, Span | None]:
        """Return the last of the files that have the longest part of a path, and its node there."""
        roots = {file: parse_spans(self.texts[file]) for file in map(os.path.realpath, stack.files)}
        file = max(
            reversed(roots),
            key=lambda f: sum(bool(roots[f].find(path[: n + 1])) for n in range(len(path[:depth]))),
        )
        return file, roots[file].find(path)

    def _set(self, stack: Stack, path: KeyPath, text: str, depth: int | None = None) -> None:
        file, old = self._find(stack, path, depth)
        if old and "$" in old.source:
            text = _replace_word(old.source, old.value, text.strip('"'))
        self.texts[file] = set_value(self.texts[file], path, text)

    def _set_pair(self, stack: Stack, path: KeyPath, name: str, value: str) -> None:
        """Set an entry of labels or variables, which are a mapping or a list of NAME=VALUE."""
        file, pairs = self._find(stack, path)
        if pairs is None or pairs.kind != "list":
            self._set(stack, (*path, name), f'"{value}"')
            return
        items = [each.target for each in pairs.items]
        names = [each.value.partition("=")[0] for each in items]
        if name in names:
            index = names.index(name)
            head, separator, old = items[index].source.partition("=")
            text = (
                head + separator + _replace_word(old, items[index].value.partition("=")[2], value)
            )
        else:
            quote = items[-1].source[0].strip(items[-1].value[:1]) if items else ""
            index = len(items)
            text = f"{quote}{name}={value}{quote}"
        self.texts[file] = set_value(self.texts[file], (*path, index), text)

    def _iter_list_items(self, stack: Stack, path: KeyPath) -> Iterator[tuple[str, KeyPath, Span]]:
        """Yield the items of a list in all files, which Docker concatenates, the last one first."""
        for file in map(os.path.realpath, stack.files):
            items = parse_spans(self.texts[file]).find(path)
            for index, item in reversed(list(items.list_children().items()) if items else []):
                yield file, (*path, index), item.target

    def _keep_constraints(self, stack: Stack, path: KeyPath, kept: tuple[str, ...]) -> None:
        for file, at, item in self._iter_list_items(stack, path):
            if "$" not in item.value and parse_constraint(item.value) not in kept:
                self.texts[file] = set_value(self.texts[file], at, None)

    def _publish_in_host_mode(self, stack: Stack, root: KeyPath) -> None:
        for file, at, port in self._iter_list_items(stack, (*root, "ports")):
            if port.find(("published",)):
                self.texts[file] = set_value(self.texts[file], (*at, "mode"), "host")
            elif match := _SHORT_PORT_PATTERN.fullmatch(port.value):
                published, target = (x if x.isdigit() else f'"{x}"' for x in match.group(1, 2))
                protocol = f", protocol: {match[3]}" if match[3] else ""
                text = f"{{target: {target}, published: {published}{protocol}, mode: host}}"
                self.texts[file] = set_value(self.texts[file], at, text)

    def _publish_in_ingress_mode(self, stack: Stack, root: KeyPath) -> None:
        for file, at, port in self._iter_list_items(stack, (*root, "ports")):
            if (mode := port.find(("mode",))) and mode.value == "host":
                self.texts[file] = set_value(self.texts[file], (*at, "mode"), "ingress")

    def _scale_processes(
        self, stack: Stack, root: KeyPath, service: StackService, scale: float
    ) -> bool:
        """Multiply the number of worker processes where the command or a variable sets it."""
        facts = identify_service(service).facts
        for name, option in facts["options"].items():
            flags = option.get("flags", ())
            old = read_service_options(stack, service).values.get(name, option.get("default"))
            if facts.get("process_setting") in flags and isinstance(old, int):
                new = str(math.ceil(round(old * scale, 6)))
                if self._replace_flag(stack, root, flags, new):
                    return True
                variables = [key for key in option.get("variables", ()) if key in service.variables]
                if variables:
                    self._set_pair(stack, (*root, "environment"), variables[0], new)
                    return True
                return self._append_flag(stack, (*root, "command"), facts["process_setting"], new)
        return False

    def _replace_flag(self, stack: Stack, root: KeyPath, flags: list[str], new: str) -> bool:
        names = "|".join(map(re.escape, flags))
        pattern = re.compile(rf"(?<![\w-])(?:{names})(?:=|\s*)(\d+|\$\{{[^{{}}]*\}})(?![\w.])")
        for path in ((*root, "command"), (*root, "entrypoint")):
            file, node = self._find(stack, path)
            words = {(*path, k): w.target for k, w in node.list_children().items()} if node else {}
            previous = ""
            for at, word in (words or ({path: node} if node else {})).items():
                if previous in flags and (word.value.isdigit() or "$" in word.value):
                    self._set(stack, at, f'"{new}"')
                    return True
                if match := pattern.search(word.source):
                    self._replace_in_scalar(file, at, word, match.span(1), new)
                    return True
                previous = word.value
        return False

    def _append_flag(self, stack: Stack, path: KeyPath, flag: str, new: str) -> bool:
        file, command = self._find(stack, path)
        if command and command.kind == "list":
            at = (*path, len(command.items))
            self.texts[file] = set_value(self.texts[file], at, f'"{flag}={new}"')
        elif command and not re.search(r"[;&|'\"\n]", command.value):
            end = len(command.source.rstrip("'\""))
            self._replace_in_scalar(file, path, command, (end, end), f" {flag} {new}")
        else:
            return False
        return True

    def _replace_in_scalar(
        self, file: str, path: KeyPath, old: Span, span: tuple[int, int], new: str
    ) -> None:
        word = old.source[span[0] : span[1]]
        source = old.source[: span[0]] + _replace_word(word, word, new) + old.source[span[1] :]
        self.texts[file] = set_value(self.texts[file], path, source)


def _replace_word(source: str, old: str, new: str) -> str:
    """Replace a value in the text around it. Of a variable, only the default is replaced."""
    if "$" not in old:
        return source.replace(old, new, 1)
    if not (match := _DEFAULT_VALUE_PATTERN.fullmatch(old)):
        raise YamlEditError(f"{old} comes from the environment")
    return source.replace(old, f"{match[1]}{new}}}", 1)
