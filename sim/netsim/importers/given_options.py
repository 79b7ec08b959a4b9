"""Lists all options that a container gives its program, and those that netsim does not model.

An option is modeled if the program's file in `data/software` reads it, and harmless if it matches
a pattern under `ignored`. Every other one is reported, even if netsim has never heard of it.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import pairwise
from typing import Any, NamedTuple

from netsim.core.secrets import hide_token
from netsim.importers.command_line import CommandLine, strip_comments
from netsim.importers.repository.files import Location, SourceFile
from netsim.scenario.hazards import Hazard, match_hazard
from netsim.scenario.programs import MONITORING_ROLES, Program

#: Only this much of a value is matched, which bounds the time for a very long one.
_MAX_VALUE_CHARS = 500
_FLAG_PATTERN = re.compile(r"(--?[A-Za-z][\w.-]{0,79})(=?)(.*)", re.DOTALL)
_ASSIGNMENT_PATTERN = re.compile(r"([A-Za-z][\w.-]{0,79})=(.*)", re.DOTALL)


class GivenOption(NamedTuple):
    """A flag, a variable or a setting in a file. `value` can be a secret, so it is never shown.

    Attributes:
        spelling: Its name as it is written, such as `--log-level` or `UVICORN_LOG_LEVEL`.
        name: The name that all its spellings share, such as `log-level`. A short flag has a `-`.
        value: The text after the name. For a flag without a value, that can be another argument.
        location: Where it is written.
    """

    spelling: str
    name: str
    value: str
    location: Location


def list_given_options(
    command: CommandLine, program: Program, files: Sequence[SourceFile] = ()
) -> list[GivenOption]:
    """Return a program's flags, its own variables, and the settings in its configuration files."""
    facts = program.facts
    options = list(_iter_flags(command.list_arguments(program), facts, command.locate("")))
    for key, value in command.environment.items():
        prefix = re.match(facts.get("variable_prefix", "(?!)"), key)
        if key in facts.get("flag_variables", ()):
            options += _iter_flags(value.split(), facts, command.locate(key))
        elif prefix and value:
            name = _normalize(key[prefix.end() :].lower())
            options.append(GivenOption(key, name, value, command.locate(key)))
    for path, text in files:
        for number, line in enumerate(strip_comments(text).splitlines(), 1):
            found = re.findall(facts.get("config_setting", "(?!)"), line[:_MAX_VALUE_CHARS])
            options += [GivenOption(k, _normalize(k), value, (path, number)) for k, value in found]
    return options


def select_unmodeled_options(
    program: Program, options: Iterable[GivenOption], values: Mapping[str, int | str]
) -> list[GivenOption]:
    """Return the options that are neither harmless nor simulated, given the `values` of all."""
    is_custom = program.role == "app" and program.product in ("", program.name)
    if not (program.has_option_list or is_custom) or program.role in MONITORING_ROLES:
        return []
    candidates = [each for each in options if not is_harmless(program, each)]
    return [each for each in candidates if not _is_modeled(program, each, values)]


def _normalize(name: str) -> str:
    return name.removeprefix("--").replace("_", "-")


def _iter_flags(
    words: Sequence[str], facts: Mapping[str, Any], location: Location
) -> Iterator[GivenOption]:
    for word, following in pairwise([*words, ""]):
        match = _FLAG_PATTERN.fullmatch(word)
        if not match:
            continue
        flag, equals, value = match.groups()
        is_long = flag.startswith("--") or facts.get("has_single_dash_flags")
        if not is_long:  # A short flag can be joined to its value, as in -w4.
            flag = word[:2]
            value = word[2:].removeprefix("=")
        if not (equals or value or following.startswith("-")):
            value = following
        assignment = _ASSIGNMENT_PATTERN.fullmatch(value)
        if assignment and flag == facts.get("setting_flag"):
            flag, value = assignment.groups()
        yield GivenOption(hide_token(flag), _normalize(flag), value, location)


def is_harmless(program: Program, option: GivenOption) -> bool:
    """Return whether an option cannot limit, delay or cut a request of ordinary size."""
    value = option.value[:_MAX_VALUE_CHARS].strip("\"' ")
    pattern = rf"(?:{'|'.join(program.facts['ignored'])})(?: |$)"
    return re.match(pattern, f"{option.name} {value}", re.DOTALL) is not None


def find_hazard(program: Program, spelling: str, service: str) -> Hazard | None:
    """Return how an option that is not modeled can reject or stall requests, if it can."""
    name = re.sub(f"^(?:{program.facts.get('variable_prefix', '(?!)')})", "", spelling)
    return match_hazard(program.facts, _normalize(name.lower()), (service,))


def _is_read_by(entry: Mapping[str, Any], option: GivenOption) -> bool:
    spellings = (*entry.get("flags", ()), *entry.get("variables", ()), entry.get("switch"))
    directive = entry.get("directive", "(?!)")
    return option.spelling in spellings or bool(
        re.fullmatch(directive, option.spelling.removeprefix("--"))
    )


def _is_modeled(program: Program, option: GivenOption, values: Mapping[str, int | str]) -> bool:
    """Return whether all effects of an option are simulated, given the `values` of all options."""
    facts = program.facts
    for name, entry in facts["options"].items():
        if _is_read_by(entry, option):
            return not program.is_option_partial(name, values)
    addresses = [part for entry in facts.get("listen", {}).values() for part in entry.values()]
    if any(_is_read_by(each, option) for each in addresses if isinstance(each, dict)):
        return True
    named_file = f" {option.spelling} {option.value[:_MAX_VALUE_CHARS]}"
    return re.match(facts.get("config_argument", "(?!)"), named_file) is not None
