"""Lists the addresses in the settings of a service, without those that it does not call.

A service does not call an address that is for tests or for links to a site, one whose feature
another variable turns off, or one that a script only writes to a file.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

from netsim.importers.stack.addresses import find_hosts_and_ports_in_setting
from netsim.importers.stack.conventions import get_pattern
from netsim.importers.stack.programs import infer_service_role, read_config_files
from netsim.importers.stack.service import StackService
from netsim.scenario.yaml_tree import YamlNode

_CLI_OPTION_PATTERN = re.compile(r"--?([A-Za-z][\w.-]*)(?:=(.*))?", re.DOTALL)
_SHELL_VARIABLE_PATTERN = re.compile(r"\$\{?(\w+)")
_CONFIG_WRITING_COMMAND_PATTERN = re.compile(
    r"set-config|config set|\becho\b|\bsed\b|envsubst|\btee\b|printf"
)
_HOST_SUFFIX_PATTERN = re.compile(r"(?i)HOST(?:NAME)?$")
#: As in `Host=db;Port=5432`, `host=db port=5432` and `Server=db,1433`.
_CONNECTION_STRING_PORT_TEMPLATE = r"(?i)(?:(?:^|[;\s])port\s*=\s*|=\s*{}[:,])(\d{{2,5}})\b"
#: A variable and its value that turn off the feature in one of the groups.
_SWITCH_PATTERN = re.compile(
    r"(?i)(?:(?:ENABLED?|USE)_(\w+)|(\w+)_ENABLED?)=(?:false|0|no|off)"
    r"|(?:DISABLED?_(\w+)|(\w+)_DISABLED?)=(?:true|1|yes|on)"
)


class Address(NamedTuple):
    """A host that a setting names.

    Attributes:
        key: The name of the variable or option, if there is one.
        text: The value of the setting, which can hold secrets.
        node: Its position.
        host: The host.
        port: The port, if the setting or `port_key` has one.
        port_key: The setting next to it that has the port, as DB_PORT for DB_HOST.
    """

    key: str
    text: str
    node: YamlNode
    host: str
    port: int | None
    port_key: str = ""


def iter_addresses(service: StackService) -> Iterator[Address]:
    """Yield the addresses that a service may call."""
    settings = list(iter_settings_that_may_hold_addresses(service))
    values = {key: text for key, text, _ in settings}
    unused = list_unused_variables(service)
    for key, text, node in settings:
        if key in unused:
            continue
        for host, port in find_hosts_and_ports_in_setting(text, key):
            pattern = _CONNECTION_STRING_PORT_TEMPLATE.format(re.escape(host))
            if not port and key in service.variables and (match := re.search(pattern, text)):
                port = int(match[1])
            port_key = None if port else find_port_key(key, values)
            if port_key:
                yield Address(key, text, node, host, int(values[port_key]), port_key)
            else:
                yield Address(key, text, node, host, port)


def find_port_key(key: str, values: dict[str, str]) -> str | None:
    """Return the setting that has the port for one with a host, if there is one."""
    stem = _HOST_SUFFIX_PATTERN.sub("", key)
    names = (f"{stem}{end}" for end in ("GRPC_PORT", "PORT", "port") if stem != key)
    return next((name for name in names if values.get(name, "").isdecimal()), None)


def list_unused_variables(service: StackService) -> set[str]:
    """Return the variables of a service that show no call, whatever they hold."""
    variables = service.get_mapping_at_path("environment")
    switches = (_SWITCH_PATTERN.fullmatch(f"{key}={x.value}") for key, x in variables.items())
    off = {name.upper() for each in switches if each for name in each.groups() if name}
    has_links = infer_service_role(service) in ("app", "worker")
    unused = _find_variables_only_written_to_config(service)
    for key in variables:
        is_off = any(f"_{name}_" in f"_{key.upper()}_" for name in off)
        is_link = has_links and get_pattern("link_variable").search(key)
        if is_off or is_link or get_pattern("test_variable").search(key):
            unused.add(key)
    return unused


def _find_variables_only_written_to_config(service: StackService) -> set[str]:
    """Return the environment variables that a startup script only writes to a config file.

    An address in such a variable does not show that the service itself calls that address.
    """
    written = set[str]()
    used = set[str]()
    for line in re.split(r"[;\n]|&&", service.command_text):
        names = written if _CONFIG_WRITING_COMMAND_PATTERN.search(line) else used
        names.update(_SHELL_VARIABLE_PATTERN.findall(line))
    if written and not used:
        return written | set(service.get_mapping_at_path("environment"))
    return written - used


def iter_settings_that_may_hold_addresses(
    service: StackService,
) -> Iterator[tuple[str, str, YamlNode]]:
    """Yield the key, text and YAML node of each service setting that could name another host.

    These are environment variables, command arguments and the lines of mounted configuration files.
    The key is the name of the variable or option, or empty if there is none.
    """
    for key, node in service.get_mapping_at_path("environment").items():
        if isinstance(node.value, str):
            yield key, node.value, node
    for word in ("entrypoint", "command"):
        before = ""
        for node in service.get_scalars_at_path(word):
            text = str(node.value)
            option = _CLI_OPTION_PATTERN.fullmatch(text)
            if option is not None and option[2] is not None:
                yield option[1], option[2], node
            elif option is None:
                yield before, text, node
            before = option[1] if option is not None and option[2] is None else ""
    for path, text in read_config_files(service):
        for number, line in enumerate(text.splitlines(), 1):
            if not line.lstrip().startswith(("#", "//", ";")):
                key, _, value = line.partition("=")
                yield (key.strip() if value else ""), line, YamlNode(path, number, 1, line)
