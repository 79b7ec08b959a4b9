"""Writes new values of scenario keys back into stack files. This is the reverse of `translate`.

Each edit changes as little text as possible, so comments and formatting survive. The rules are:

- Where: a stack can have several files, and later ones override earlier ones. A value goes into
  the file that already has the longest part of its path, and into the last such file.
- Variables: a variable is never replaced. In `${NAME:-default}` only the default changes, and a
  value that uses a variable in any other way cannot be set. A number of replicas changes in the
  env file that has it, unless something else uses that variable.
- Syntax: labels, variables and commands keep their form, whether mapping, list or string.

The editor does not check that an edit has the intended effect. Load the files again to see that.
"""

from __future__ import annotations

import json
import math
import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from netsim.core.yaml_edit import KeyPath, Span, YamlEditError, parse_spans, set_value
from netsim.importers.stack.compose_schema import parse_compose_version
from netsim.importers.stack.health_probes import find_health_probe
from netsim.importers.stack.interpolation import iter_assignments
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.names import name_network
from netsim.importers.stack.overlay_options import MTU_OPTION, to_mtu_option_bytes
from netsim.importers.stack.programs import identify_service, read_service_options
from netsim.importers.stack.service import StackService
from netsim.importers.stack.several_stacks import get_network_name
from netsim.scenario.schema.placement import parse_constraint
from netsim.scenario.schema.sysctls import format_sysctl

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
    "mtu": ("driver_opts", MTU_OPTION),
    "encrypted": ("driver_opts", "encrypted"),
    "subnet": ("ipam", "config", 0, "subnet"),
}
#: The first versions of the file format that have all keys that netsim writes, without and with
#: `start_interval`.
VERSION_WITH_ALL_KEYS, VERSION_WITH_START_INTERVAL = "3.8", "3.12"
#: A later definition of a network replaces the earlier ones as a whole, so only `networks.NAME`
#: decides which file to edit.
_NETWORK_PATH_LENGTH = 2
#: `${NAME:-default}` or `${NAME-default}`. The group is the text before the default.
_DEFAULT_VALUE_PATTERN = re.compile(r"(\$\{\w+:?-)[^${}]*\}")
#: A whole value that is one variable, with or without a default or an error.
_VARIABLE_PATTERN = re.compile(r"\$\{(\w+)(?::?[-?][^${}]*)?\}|\$(\w+)")
_PROVIDER_PREFIX_PATTERN = re.compile(r"traefik\.(docker|swarm)\.")
#: `PUBLISHED:TARGET[/PROTOCOL]`, where each port is a number or a variable.
_SHORT_PORT_PATTERN = re.compile(r"(\d+|\$\{[^{}]*\}):(\d+|\$\{[^{}]*\})(?:/(\w+))?")


@dataclass
class StackEditor:
    """An editor for the texts of a stack's files. It does not write to disk.

    The private methods take a `stack`, because a scenario can combine several stacks, each with
    its own files. Their `root` is the path of a service in the files of that stack.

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
        if key in (("work", "workers"), ("work", "threads")):
            return self._scale_processes(stack, root, service, scale)
        if key == ("placement", "constraints"):
            self._remove_other_constraints(stack, (*root, "deploy", *key), kept=value)
        elif key[0] == "ports" and "host" in text:  # The text is a mode, or ports with a mode.
            self._publish_in_host_mode(stack, root)
        elif key[0] == "ports" and "ingress" in text:
            self._publish_in_ingress_mode(stack, root)
        elif key == ("networks",):
            for network in value[len(service.networks) :]:
                self._attach(stack, root, network)
        elif key == ("healthcheck",):
            self._add_healthcheck(stack, root, service, text)
        elif key == ("healthcheck", "disable"):
            self._switch_healthcheck(stack, root, service, is_on=not value)
        elif key[0] == "sysctls":
            self._set_pair(stack, (*root, "sysctls"), *format_sysctl(str(key[1]), value))
        else:
            return self._set_plain_key(stack, root, key, text)
        return True

    def _set_plain_key(self, stack: Stack, root: KeyPath, key: KeyPath, text: str) -> bool:
        """Write a key that has the same name in a stack file. Return False if there is none."""
        if key[0] in _DEPLOY_KEYS and text == "null":
            self._remove(stack, (*root, "deploy", *key), kept_length=len(root))
        elif key[0] in _DEPLOY_KEYS:
            self._set(stack, (*root, "deploy", *key), _format_for_docker(key, text))
        elif key[0] in _SERVICE_KEYS:
            self._set(stack, (*root, *key), _format_for_docker(key, text))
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
        """Raise each file's `version` that is too old for the keys that netsim writes."""
        has_start_interval = any("start_interval" in text for text in self.texts.values())
        version = VERSION_WITH_START_INTERVAL if has_start_interval else VERSION_WITH_ALL_KEYS
        for file in _list_files(self.stack):
            declared = parse_spans(self.texts[file]).find(("version",))
            if declared and _is_older_version(declared.target.value, version):
                self._write(file, ("version",), f'"{version}"')

    # Finding and writing values

    def _locate_service(self, name: str) -> tuple[Stack, KeyPath]:
        """Return the stack that defines a service, and the service's path in its files."""
        stack = self.stack.origins.get(name, self.stack)
        for stack_name, part in self.stack.parts.items():
            if part is stack:  # The services of combined stacks are named STACK_SERVICE.
                return stack, ("services", name.removeprefix(f"{stack_name}_"))
        return stack, ("services", name)

    def _find(
        self, stack: Stack, path: KeyPath, depth: int | None = None
    ) -> tuple[str, Span | None]:
        """Return the file in which to edit a path, and the node that it has there, if any.

        This is the last of the files that have the longest part of the path. With `depth`, only
        that many keys of the path are compared.
        """
        documents = {file: parse_spans(self.texts[file]) for file in _list_files(stack)}
        # Of equal candidates, `max` returns the first.
        file = max(
            reversed(documents), key=lambda each: _count_present_keys(documents[each], path[:depth])
        )
        return file, documents[file].find(path)

    def _iter_list_items(self, stack: Stack, path: KeyPath) -> Iterator[tuple[str, KeyPath, Span]]:
        """Yield the file, path and node of each item of a list that Docker joins from all files.

        The items of a file come last to first, so deleting one does not move those that follow.
        """
        for file in _list_files(stack):
            node = parse_spans(self.texts[file]).find(path)
            if node is None:
                continue
            for index, item in reversed(node.list_children().items()):
                yield file, (*path, index), item.target

    def _write(self, file: str, path: KeyPath, text: str | None) -> None:
        """Put YAML text at a path in one file. None deletes the entry."""
        self.texts[file] = set_value(self.texts[file], path, text)

    def _set(self, stack: Stack, path: KeyPath, text: str, depth: int | None = None) -> None:
        """Set a value in the file that `_find` chooses, and keep a variable that it uses."""
        file, old = self._find(stack, path, depth)
        if old and path[-1] == "replicas" and self._set_variable(old.value, text):
            return
        if old and "$" in old.source:
            text = _replace_value(old.source, old.value, text.strip('"'))
        self._write(file, path, text)

    def _set_variable(self, reference: str, number: str) -> bool:
        """Write the number that a variable gets from an env file. Return whether it has one."""
        variable = _VARIABLE_PATTERN.fullmatch(reference)
        name = variable and (variable[1] or variable[2])
        if not name or name in os.environ:
            return False
        uses = (re.findall(rf"\$\{{?{name}\b", text) for text in self.texts.values())
        if sum(map(len, uses)) > 1:
            return False
        for file in map(os.path.realpath, reversed(self.stack.env_files)):
            lines = self.texts[file].splitlines(keepends=True)
            text = self.texts[file].removeprefix("\ufeff")
            if found := [line for line, key, _ in iter_assignments(text) if key == name]:
                index = found[-1] - 1
                lines[index] = re.sub(
                    r"""(=\s*["']?)\d*""", rf"\g<1>{number}", lines[index], count=1
                )
                self.texts[file] = "".join(lines)
                return True
        return False

    def _remove(self, stack: Stack, path: KeyPath, kept_length: int) -> None:
        """Delete a key from all files, with the mappings below `kept_length` that it empties."""
        for file in _list_files(stack):
            document = parse_spans(self.texts[file])
            if document.find(path) is None:
                continue
            emptied = path
            while len(emptied) > kept_length:
                parent = document.find(emptied[:-1])
                if parent is None or len(parent.to_data()) > 1:
                    break
                emptied = emptied[:-1]
            # A key without entries would be null.
            self._write(file, emptied, "{}" if len(emptied) == kept_length else None)

    def _set_pair(self, stack: Stack, path: KeyPath, name: str, value: str) -> None:
        """Set an entry of labels or variables, which are a mapping or a list of NAME=VALUE."""
        file, pairs = self._find(stack, path)
        if pairs is None or pairs.kind != "list":
            self._set(stack, (*path, name), f'"{value}"')
            return
        items = [each.target for each in pairs.items]
        for index, item in enumerate(items):
            item_name, _, _ = item.value.partition("=")
            if item_name == name:
                self._write(file, (*path, index), _replace_pair_value(item, value))
                return
        quote = _get_quote(items[-1]) if items else ""
        self._write(file, (*path, len(items)), f"{quote}{name}={value}{quote}")

    # Networks

    def _iter_networks(self, name: str) -> Iterator[tuple[Stack, str]]:
        """Yield each stack that uses a network of the scenario, and its own name for it."""
        stacks = self.stack.parts or {"": self.stack}
        for stack_name, stack in stacks.items():
            for own_name in dict.fromkeys([*stack.resources_by_section["networks"], "default"]):
                full_name = (
                    get_network_name(stack_name, stack, own_name) if stack_name else own_name
                )
                if name == name_network(self.stack, full_name):
                    yield stack, own_name

    def _attach(self, stack: Stack, root: KeyPath, name: str) -> None:
        """Add a network of the scenario to those of a service."""
        own_name = next((x for owner, x in self._iter_networks(name) if owner is stack), None)
        if own_name is None:
            raise YamlEditError("the stack does not declare this network")
        path = (*root, "networks")
        file, networks = self._find(stack, path)
        if networks is None:  # A service that lists networks is no longer on the default one.
            self._write(file, path, f"[default, {own_name}]")
        elif networks.kind == "list":
            self._write(file, (*path, len(networks.items)), own_name)
        else:
            self._write(file, (*path, own_name), "{}")

    def _set_network_key(self, name: str, key: str, text: str) -> bool:
        """Set a key in the first stack that creates a network. Return whether that is possible."""
        if key not in _NETWORK_KEYS:
            return False
        for stack, own_name in self._iter_networks(name):
            if stack.is_external("networks", own_name):
                continue
            path = ("networks", own_name, *_NETWORK_KEYS[key])
            if key == "mtu":
                network = stack.resources_by_section["networks"].get(own_name)
                text = str(to_mtu_option_bytes(network.value if network else None, int(text)))
            if text == "false":  # Older engines encrypt whatever the value of the option is.
                self._remove_driver_option(stack, path)
            else:
                yaml_text = text if key == "subnet" else f'"{text}"'
                self._set(stack, path, yaml_text, _NETWORK_PATH_LENGTH)
            return True
        return False

    def _remove_driver_option(self, stack: Stack, path: KeyPath) -> None:
        file, option = self._find(stack, path, _NETWORK_PATH_LENGTH)
        if option is None:
            return
        options_path = path[:-1]
        _, options = self._find(stack, options_path, _NETWORK_PATH_LENGTH)
        if options and len(options.list_children()) == 1:
            self._write(file, options_path, "{}")  # A key without entries would be null.
        else:
            self._write(file, path, None)

    # Health checks, placement and ports

    def _add_healthcheck(
        self, stack: Stack, root: KeyPath, service: StackService, options: str
    ) -> None:
        """Give a service its first health check. `options` is a YAML mapping of the timings."""
        test = None if service.healthcheck else find_health_probe(self.stack, service)
        if not test:
            raise YamlEditError("no command for a health check is known")
        self._set(stack, (*root, "healthcheck", "test"), json.dumps(test))
        for option, node in parse_spans(options).list_children().items():
            self._set(stack, (*root, "healthcheck", option), node.source)

    def _switch_healthcheck(
        self, stack: Stack, root: KeyPath, service: StackService, *, is_on: bool
    ) -> None:
        """Turn a health check on or off. Docker refuses `disable` together with a `test`."""
        path = (*root, "healthcheck")
        _, test = self._find(stack, (*path, "test"))
        self._set(stack, (*path, "disable"), "false" if is_on else "true")
        if not is_on or service.health_test[:1] == ("NONE",):
            self._remove(stack, (*path, "test"), kept_length=len(path))
        if test and not is_on:  # The user needs the command to turn the check on again.
            self._comment_above(stack, (*path, "disable"), f"test: {json.dumps(test.to_data())}")

    def _comment_above(self, stack: Stack, path: KeyPath, comment: str) -> None:
        file, node = self._find(stack, path)
        assert node is not None
        text = self.texts[file]
        start = text.rfind("\n", 0, node.start) + 1
        indent = " " * (len(text[start:]) - len(text[start:].lstrip(" ")))
        newline = "\r\n" if "\r\n" in text else "\n"
        self.texts[file] = f"{text[:start]}{indent}# {comment}{newline}{text[start:]}"

    def _remove_other_constraints(self, stack: Stack, path: KeyPath, kept: tuple[str, ...]) -> None:
        """Delete the placement constraints that are not in `kept` and use no variable."""
        for file, item_path, item in self._iter_list_items(stack, path):
            if "$" not in item.value and parse_constraint(item.value) not in kept:
                self._write(file, item_path, None)

    def _publish_in_host_mode(self, stack: Stack, root: KeyPath) -> None:
        for file, port_path, port in self._iter_list_items(stack, (*root, "ports")):
            if port.find(("published",)):
                self._write(file, (*port_path, "mode"), "host")
            elif short_port := _SHORT_PORT_PATTERN.fullmatch(port.value):
                self._write(file, port_path, _format_host_mode_port(short_port))

    def _publish_in_ingress_mode(self, stack: Stack, root: KeyPath) -> None:
        for file, port_path, port in self._iter_list_items(stack, (*root, "ports")):
            mode = port.find(("mode",))
            if mode and mode.value == "host":
                self._write(file, (*port_path, "mode"), "ingress")

    # Worker processes

    def _scale_processes(
        self, stack: Stack, root: KeyPath, service: StackService, scale: float
    ) -> bool:
        """Multiply the number of worker processes, rounding up. Return whether that is possible.

        The number goes into an existing flag, or else an existing variable, or else a new flag.
        """
        facts = identify_service(service).facts
        process_flag = facts.get("process_setting", "")
        for name, option in facts["options"].items():
            flags = option.get("flags", ())
            old_count = read_service_options(service).values.get(name, option.get("default"))
            if process_flag not in flags or not isinstance(old_count, int):
                continue
            # Without `round`, a floating-point error such as 3.0000000001 would add a process.
            count = str(math.ceil(round(old_count * scale, 6)))
            if self._replace_flag(stack, root, flags, count):
                return True
            for variable in option.get("variables", ()):
                if variable in service.variables:
                    self._set_pair(stack, (*root, "environment"), variable, count)
                    return True
            return self._append_flag(stack, (*root, "command"), process_flag, count)
        return False

    def _replace_flag(self, stack: Stack, root: KeyPath, flags: list[str], count: str) -> bool:
        """Replace the number after the first of `flags` in a command. Return whether one exists."""
        pattern = _compile_flag_pattern(flags)
        for path in ((*root, "command"), (*root, "entrypoint")):
            file, command = self._find(stack, path)
            if command is None:
                continue
            previous = ""
            for word_path, word in _list_scalars(command, path):
                # The flag and its value are separate items, as in ["--workers", "4"].
                if previous in flags and (word.value.isdigit() or "$" in word.value):
                    self._set(stack, word_path, f'"{count}"')
                    return True
                # One string has both, as in "gunicorn --workers 4 app".
                if match := pattern.search(word.source):
                    self._write(file, word_path, _replace_range(word.source, match.span(1), count))
                    return True
                previous = word.value
        return False

    def _append_flag(self, stack: Stack, path: KeyPath, flag: str, count: str) -> bool:
        """Add a flag to the end of a command. Return False if there is no simple command."""
        file, command = self._find(stack, path)
        if command is None:
            return False
        if command.kind == "list":
            self._write(file, (*path, len(command.items)), f'"{flag}={count}"')
            return True
        if re.search(r"[;&|'\"\n]", command.value):
            return False  # At the end of a script, the flag could go to another program.
        unclosed = command.source.rstrip("'\"")
        closing_quote = command.source[len(unclosed) :]
        self._write(file, path, f"{unclosed} {flag} {count}{closing_quote}")
        return True


def _list_files(stack: Stack) -> list[str]:
    """Return the real paths of a stack's files, in the order in which Docker merges them."""
    return [os.path.realpath(file) for file in stack.files]


def _is_older_version(declared: str, needed: str) -> bool:
    """Return whether a file's version is older than another. An empty one or "3" is the latest."""
    if not re.fullmatch(r"\d+\.\d+", declared):
        return False
    return parse_compose_version(declared) < parse_compose_version(needed)


def _count_present_keys(document: Span, path: KeyPath) -> int:
    """Return how many of the leading keys of a path exist in a document."""
    return sum(1 for length in range(1, len(path) + 1) if document.find(path[:length]))


def _list_scalars(command: Span, path: KeyPath) -> list[tuple[KeyPath, Span]]:
    """Return the path and node of each item of a command, or of the command if it is a string."""
    children = command.list_children()
    if not children:
        return [(path, command)]
    return [((*path, index), child.target) for index, child in children.items()]


def _get_quote(scalar: Span) -> str:
    """Return the quotation mark that opens a scalar, or "" if it has none."""
    first = scalar.source[0]
    return "" if scalar.value.startswith(first) else first


def _compile_flag_pattern(flags: list[str]) -> re.Pattern[str]:
    """Return a pattern for `-w4`, `-w 4` or `--workers=${N}`, whose group is the value."""
    names = "|".join(map(re.escape, flags))
    return re.compile(rf"(?<![\w-])(?:{names})(?:=|\s*)(\d+|\$\{{[^{{}}]*\}})(?![\w.])")


def _format_for_docker(key: KeyPath, text: str) -> str:
    """Convert a scenario's value to Docker's spelling: 512M for 512MiB, and CPUs as a string."""
    if key[-1] == "memory":
        return re.sub(r"(?<=\d[KMG])i?B$", "", text)
    if key[-1] == "cpus":
        return json.dumps(text.strip('"'))
    return text


def _format_host_mode_port(short_port: re.Match[str]) -> str:
    """Rewrite a port in the long syntax, because the short one cannot state a mode."""
    published, target, protocol = short_port.groups()
    fields = [f"target: {_quote_variable(target)}", f"published: {_quote_variable(published)}"]
    if protocol:
        fields.append(f"protocol: {protocol}")
    fields.append("mode: host")
    return "{" + ", ".join(fields) + "}"


def _quote_variable(port: str) -> str:
    """Quote a port that is a variable, whose braces would otherwise end a YAML flow mapping."""
    return port if port.isdigit() else f'"{port}"'


def _replace_pair_value(item: Span, new: str) -> str:
    """Return the source of a list item, NAME=VALUE or only NAME, with a new value."""
    name, equals, old = item.value.partition("=")
    # Unlike `value`, `source` includes the quotes, which must stay.
    if not equals:
        return item.source.replace(name, f"{name}={new}", 1)
    head, _, tail = item.source.partition("=")
    return f"{head}={_replace_value(tail, old, new)}"


def _replace_range(source: str, offsets: tuple[int, int], new: str) -> str:
    """Replace the value between two offsets. Of a variable, only the default is replaced."""
    start, end = offsets
    old = source[start:end]
    return source[:start] + _replace_value(old, old, new) + source[end:]


def _replace_value(source: str, old: str, new: str) -> str:
    """Replace the first `old` in `source`. Of a variable, only the default is replaced."""
    if "$" not in old:
        return source.replace(old, new, 1)
    variable = _DEFAULT_VALUE_PATTERN.fullmatch(old)
    if not variable:
        raise YamlEditError(f"{old} comes from the environment")
    return source.replace(old, variable[1] + new + "}", 1)
