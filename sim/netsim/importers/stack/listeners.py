"""Reads the addresses on which a service's container listens.

The result is used as proof that a port is closed, so every doubt makes it unknown.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Mapping
from typing import Any, NamedTuple

from netsim.importers.proxies.config import Directive
from netsim.importers.repository.files import Location
from netsim.importers.stack.conventions import get_pattern
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import identify_service, read_options_as_program
from netsim.importers.stack.proxies import list_proxies
from netsim.importers.stack.service import StackService
from netsim.scenario.programs import OPTION_VALUE_UNKNOWN, Program

_HOST_PATTERN = r"\d{1,3}(?:\.\d{1,3}){3}|localhost|\[?::1?\]?|\*|0"
_ADDRESS_PATTERN = re.compile(rf"(?P<host>{_HOST_PATTERN})?(?:(?:^|:)(?P<port>\d{{2,5}}))?")
_URL_PATTERN = re.compile(rf"https?://({_HOST_PATTERN}|\+):(\d{{2,5}})/?")
_LOOPBACK_PATTERN = re.compile(r"127\.[\d.]+|localhost|\[?::1\]?")
#: The values of each setting in a preset's `listen` that can be read.
_PATTERN_BY_SETTING = {
    "address": rf"((?:{_HOST_PATTERN})?:\d{{2,5}}|{_HOST_PATTERN}|\d{{2,5}})",
    "host": rf"({_HOST_PATTERN})",
    "port": r"([1-9]\d{0,4})",
    "other": "(?!)()",
}


class Listener(NamedTuple):
    """A TCP port on which a container listens.

    Attributes:
        host: Its address, or "" for all.
        port: Its number, or None if only the address is known.
        location: Where the address, or else the command, is written.
        flag: The flag that sets the address, if there is one.
        variable: For a default address, the variable with which an unread image may change it.
    """

    host: str
    port: int | None
    location: Location
    flag: str = ""
    variable: str = ""

    @property
    def is_loopback(self) -> bool:
        """Whether only the container itself can connect to it."""
        return _LOOPBACK_PATTERN.fullmatch(self.host) is not None


def list_listeners(stack: Stack, service: StackService) -> list[Listener]:
    """Return all addresses on which a service listens, or none if the files leave any doubt."""
    if not service.files.repository.has_files:
        return []  # A recording of a running swarm leaves out commands and configs.
    process = service.process
    has_wrapper = any(parent.name == "wrapper" for parent in process.parents)
    if has_wrapper or process.computed_at or not process.is_alone:
        return []
    if _has_unset_variables(stack, service):
        return []
    if proxy := list_proxies(stack).get(service.name):
        return _list_proxy_listeners(stack, service, proxy.addresses)
    program = identify_service(service)
    for command, rules in program.facts.get("listen", {}).items():
        if re.search(rf"(?:^| )(?:\S*/)?(?:{command})(?= |$)", process.text):
            listener = _read_server_listener(stack, service, program, rules)
            return [listener] if listener else []
    return []


def list_declared_listeners(service: StackService) -> list[Listener]:
    """Return the addresses in a variable such as ASPNETCORE_URLS. They are likely, but no proof."""
    for key, node in service.get_mapping_at_path("environment").items():
        if not get_pattern("listen_variable").search(key):
            continue
        urls = [_URL_PATTERN.fullmatch(each) for each in str(node.value).strip(";").split(";")]
        if all(urls):
            return [Listener(each[1], int(each[2]), node.location) for each in urls if each]
    return []


def _has_missing_env_file(stack: Stack, service: StackService) -> bool:
    node = service.get_yaml_node_at_path("env_file")
    if node is None:
        return False
    places = {leaf.location for _, leaf in node.iter_leaves()}
    return any((each.file, each.line) in places for each in stack.findings)


def _list_proxy_listeners(
    stack: Stack, service: StackService, addresses: list[Directive]
) -> list[Listener]:
    if _has_missing_env_file(stack, service):
        return []
    listeners = []
    for each in addresses:
        match = _ADDRESS_PATTERN.fullmatch(each.value)
        if not (match and match["port"]):
            return []
        location = each.location if each.location[0] else service.location
        listeners.append(Listener(match["host"] or "", int(match["port"]), location))
    return listeners


def _read_server_listener(
    stack: Stack, service: StackService, program: Program, rules: Mapping[str, Any]
) -> Listener | None:
    """Return the address of a server, given the entry of its preset's `listen` that applies."""
    settings = {
        name: rules[name] | {"pattern": pattern}
        for name, pattern in _PATTERN_BY_SETTING.items()
        if name in rules
    }
    reader = program._replace(facts={**program.facts, "options": settings})
    options = read_options_as_program(service, reader)
    values = dict(options.values)
    for name, setting in settings.items():
        if _is_ambiguous(service, program, setting, is_read=name in options.locations):
            values[name] = OPTION_VALUE_UNKNOWN
    if values.get("address") == OPTION_VALUE_UNKNOWN:
        return None
    if address := _ADDRESS_PATTERN.fullmatch(str(values.get("address", ""))):
        values |= {name: text for name, text in address.groupdict().items() if text}
        if address[0].startswith(":"):
            values["host"] = ""
    has_defaults = "other" not in values and _are_defaults_known(stack, service, program, rules)
    defaults = {name: rules[name].get("default", "") for name in ("host", "port") if has_defaults}
    host = str((defaults | values).get("host", ""))
    port = str((defaults | values).get("port", ""))
    is_unread_default = "host" not in values and not service.built_image
    variables = rules["host"].get("variables", ()) if is_unread_default else ()
    flags = rules["host"].get("flags") or rules["address"].get("flags", [""])
    places = map(options.locations.get, ("address", "host", "port"))
    return Listener(
        host,
        int(port) if port.isdecimal() else None,
        next(filter(None, places), service.process.location),
        next((flag for flag in flags if flag.startswith("--")), ""),
        next(iter(variables), ""),
    )


def _is_ambiguous(
    service: StackService, program: Program, setting: Mapping[str, Any], *, is_read: bool
) -> bool:
    """Return whether a setting is repeated, or is given without a value."""
    process = service.process
    words = list(process.arguments)
    for name in program.facts.get("flag_variables", ()):
        words += process.environment.get(name, "").split()
    flags = setting.get("flags", ())
    count = sum(word.partition("=")[0] in flags or word[:2] in flags for word in words)
    declared = service.get_mapping_at_path("environment")
    is_declared = any(name in declared for name in setting.get("variables", ()))
    return count > 1 or (not is_read and (count == 1 or is_declared))


def _are_defaults_known(
    stack: Stack, service: StackService, program: Program, rules: Mapping[str, Any]
) -> bool:
    """Return whether nothing that netsim cannot see is likely to replace a server's defaults."""
    process = service.process
    is_called_from_code = process.location[0].endswith(".py")
    if is_called_from_code or _has_missing_env_file(stack, service):
        return False
    declared = service.get_mapping_at_path("environment")
    flag_variables = declared.keys() & program.facts.get("flag_variables", ())
    if not all(declared[name].value for name in flag_variables):
        return False
    implicit = program.facts.get("config_files", ())
    for name in (*implicit, *rules.get("files", ())):
        if service.files.read(posixpath.join(process.workdir, name)):
            return False
    return not implicit or _is_workdir_known(service)


def _is_workdir_known(service: StackService) -> bool:
    """Return whether a folder of the repository is the working directory, and nothing is added."""
    files = service.files
    workdir = service.process.workdir
    sources = (layer.locate(workdir) for layer in files.layers)
    has_folder = any(source and files.repository.is_folder(source) for source in sources)
    return has_folder and all(layer.source for layer in files.layers)


def _has_unset_variables(stack: Stack, service: StackService) -> bool:
    """Return whether a service's command uses a variable that is set only when deploying."""
    starts = [("services", service.name, key) for key in ("command", "entrypoint")]
    unset = stack.variables.unset_variable_paths.values()
    return any(path[:3] in starts for paths in unset for path in paths)
