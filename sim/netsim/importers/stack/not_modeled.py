"""Lists the settings of a stack that can affect performance or availability but are not simulated.

Every value in the stack is matched against the allow-list in `data/modeled_keys.yaml`, so a key
that netsim has never heard of is reported instead of being dropped. So is an option of a service's
program. A misspelled key is not a setting: it is reported only as an error that stops
`docker stack deploy`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache

from netsim.core.data_files import load_data_table
from netsim.core.messages import message
from netsim.importers.command_line import ProgramOptions
from netsim.importers.given_options import find_hazard
from netsim.importers.stack.conventions import is_one_shot
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import (
    identify_service,
    list_unmodeled_options,
    read_service_options,
)
from netsim.importers.stack.proxies import get_proxy
from netsim.importers.stack.scalars import format_scalar
from netsim.importers.stack.service import StackService
from netsim.scenario.findings import Finding, SourceLocation, make_finding
from netsim.scenario.ignore_rules import NETSIM_EXTENSION_KEY
from netsim.scenario.yaml_tree import YamlNode

#: The classes of `data/modeled_keys.yaml` that are not reported.
_UNREPORTED_SETTING_CLASSES = ("modeled", "irrelevant")
#: Only this much of a setting is matched, which bounds the time for a very long value.
_MAX_SETTING_CHARS = 2000
#: The class of a setting, the text by which a note names it, and its place.
_Setting = tuple[str, str, SourceLocation]


def find_unmodeled_settings(stack: Stack) -> Iterator[Finding]:
    """Yield a note for each stack file setting that could matter but that netsim does not model."""
    reported = set()
    for section, name, node in _iter_definitions(stack):
        options = ProgramOptions()
        settings: list[_Setting] = []
        if section == "services":
            options = read_service_options(stack.services[name])
            settings += _iter_program_options(stack.services[name], options)
        root = (section, name) if name else (section,)
        for path, leaf in node.iter_leaves():
            keys = [part for part in path if isinstance(part, str)]
            if leaf.value is None or _is_misspelled(stack, (*root, *keys)):
                continue
            key = ".".join(keys)
            # The long syntax of a port has lost the address, but the original text has it.
            value = leaf.text if key.startswith("ports.") else format_scalar(leaf.value)
            code, shown = _classify_stack_setting(f"{section}.{key}".rstrip(".") + f"={value}")
            if code != "runtime-setting" or not (
                shown in options.spellings or _is_proxy_setting(stack, name, leaf)
            ):
                settings.append((code, shown or key or section, leaf))
        for code, shown, location in settings:
            if code in _UNREPORTED_SETTING_CLASSES or (section, name, shown) in reported:
                continue
            reported.add((section, name, shown))
            detail = message(
                "not_modeled.setting",
                kind=code,
                setting=shown,
                service=name if section == "services" else None,
                owner=name if section == "services" else name and f"{section[:-1]} {name}",
            )
            hazard = None
            if code == "runtime-setting" and section == "services":
                hazard = find_hazard(identify_service(stack.services[name]), shown, name)
            yield make_finding(code, location, detail).model_copy(update={"hazard": hazard})


def _iter_program_options(service: StackService, options: ProgramOptions) -> Iterator[_Setting]:
    """Yield the options of a service's program that could not be read, or are not modeled."""
    command = service.node.get_child("command") or service.node
    yield from (("runtime-setting", spelling, command) for spelling in options.unreadable)
    if is_one_shot(service):
        return
    for node in service.get_scalars_at_path(NETSIM_EXTENSION_KEY, "unmodeled_options"):
        yield "runtime-setting", format_scalar(node.value), node
    # Most flags of a program that netsim does not know have nothing to do with serving.
    code = "runtime-setting" if identify_service(service).has_option_list else "other-setting"
    for each in list_unmodeled_options(service, options.values):
        yield code, each.spelling, each.location


def is_runtime_variable(name: str, value: str) -> bool:
    """Return whether a variable looks like a limit of any program, such as a pool size."""
    code, _ = _classify_stack_setting(f"services.environment.{name}={value}")
    return code == "runtime-setting"


def _is_proxy_setting(stack: Stack, service: str, leaf: YamlNode) -> bool:
    """Return whether a variable, such as a pooler's `DEFAULT_POOL_SIZE`, sets a key of a call."""
    calls = get_proxy(stack, service).calls
    return any(each.directive.location == leaf.location for call in calls for each in call.settings)


def _is_misspelled(stack: Stack, path: tuple[str, ...]) -> bool:
    """Return whether a path leads through a misspelled key."""
    return any(path[: len(typo)] == typo for typo in stack.misspelled_keys)


def _iter_definitions(stack: Stack) -> Iterator[tuple[str, str, YamlNode]]:
    """Yield (section, name, YAML node) for each service, network, volume, config and secret.

    `section` is the top-level key, such as "services". Settings that the importer did not read,
    such as other top-level keys, follow with an empty name.
    """
    for name, service in stack.services.items():
        yield "services", name, service.node
    for section, entries in stack.resources_by_section.items():
        yield from ((section, name, entry.value) for name, entry in entries.items())
    yield from ((key, "", node) for key, node in stack.unread_settings)


def _classify_stack_setting(setting: str) -> tuple[str, str | None]:
    """Classify a stack file setting, given as `PATH=VALUE`, by whether netsim simulates it.

    Returns:
        The category of the first regex in `data/modeled_keys.yaml` that matches, such as "modeled"
        or "irrelevant", and the part of the setting that the regex captured, if any.
    """
    for name, pattern in _load_setting_classification_rules():
        if match := pattern.match(setting[:_MAX_SETTING_CHARS]):
            return name, next(filter(None, match.groups()), None)
    return "other-setting", None


@cache
def _load_setting_classification_rules() -> list[tuple[str, re.Pattern[str]]]:
    return [
        (rule["class"], re.compile("|".join(rule["match"]), re.IGNORECASE | re.DOTALL))
        for rule in load_data_table("modeled_keys.yaml")["rules"]
    ]
