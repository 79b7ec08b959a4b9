"""Converts a proxy's directives to the keys of a call, with the tables in `data/proxies`.

The format of the tables is described in data/README.md.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache, partial
from typing import Any, NamedTuple

from pydantic import ValidationError

from netsim.core.data_files import compile_formula, load_data_table
from netsim.importers.durations import parse_seconds
from netsim.importers.proxies.config import Directive
from netsim.scenario.schema.client_presets import merge_mappings
from netsim.scenario.schema.work import CallSpec


class CallSetting(NamedTuple):
    """A dotted key of a call, its value in scenario notation, and the directive that sets it."""

    key: str
    value: Any
    directive: Directive


def load_table(program: str) -> dict[str, Any]:
    """Return the contents of a program's file in `data/proxies`."""
    return load_data_table(f"proxies/{program}.yaml")


def nest_settings(settings: Iterable[CallSetting]) -> dict[str, Any]:
    """Return settings as the nested mappings of a call in a scenario file."""
    call: dict[str, Any] = {}
    for key, value, _ in settings:
        for part in reversed(key.split(".")):
            value = {part: value}
        call = merge_mappings(call, value)
    return call


def translate_directives(
    program: str, directives: Sequence[Directive], context: Mapping[str, Any]
) -> tuple[list[CallSetting], list[Directive]]:
    """Convert the directives of one upstream to valid keys of a call.

    `context` has variables for the formulas in the table of `program`.

    Returns:
        The settings, and the directives whose effect they leave out entirely or in part.
    """
    from jinja2 import UndefinedError

    table = load_table(program)
    seconds = partial(parse_seconds, default_unit=table["time_unit"])
    variables = {
        **context,
        "given": {each.name: " ".join(each.args) for each in directives},
        "number": int,
        "seconds": seconds,
        "size": partial(_format_size, kilo=table.get("kilobyte", 1000)),
        "time": lambda text: _format_seconds(text if isinstance(text, float) else seconds(text)),
    }
    settings: dict[str, CallSetting] = {}
    omitted = [each for each in directives if not _is_known(program, each.text)]
    for rule, directive, value in _iter_matches(program, directives):
        scope = variables | {"name": directive.name, "value": value, "args": directive.parameters}
        try:
            if "if" in rule and not compile_formula(rule["if"])(scope):
                continue
            values = {key: _evaluate(each, scope) for key, each in rule.get("set", {}).items()}
        except (UndefinedError, ValueError, ArithmeticError):
            omitted.append(directive)
            continue
        if "omits" in rule:
            omitted.append(directive._replace(name=_evaluate(rule["omits"], scope)))
        for key, each in values.items():
            old = settings.pop(key, None)
            # A call has one value, but each server of a pool can have its own.
            if old and old.directive.name == directive.name and old.directive != directive:
                omitted += [old.directive] if old.value != each else []
            settings[key] = CallSetting(key, each, directive)
    valid, invalid = _split_valid_settings(list(settings.values()))
    return valid, omitted + invalid


def list_warnings(
    program: str, directives: Sequence[Directive], context: Mapping[str, Any]
) -> Iterator[tuple[str, Directive]]:
    """Yield the code of each finding that the directives of an upstream deserve, with its place."""
    given = {each.name: " ".join(each.args) for each in directives}
    for rule, each, _ in _iter_matches(program, directives):
        scope = {**context, "given": given, "name": each.name, "args": each.parameters}
        if "warns" in rule and compile_formula(rule["if"])(scope):
            yield rule["warns"], each


def matters_without_upstream(program: str, directive: Directive) -> bool:
    """Return whether a directive that applies to no simulated call can still affect traffic."""
    return not _is_known(program, directive.text) or any(
        rule.get("set", {}).keys() & {"rate_limit.rate", "limit.concurrency"}
        for rule, _, _ in _iter_matches(program, [directive])
    )


def is_ignored(program: str, text: str) -> bool:
    """Return whether a directive, given as its name and arguments, has no direct effect."""
    return _compile_ignored(program).match(text) is not None


def _is_known(program: str, text: str) -> bool:
    return is_ignored(program, text) or bool(_match_rules(program, text))


@cache
def _compile_ignored(program: str) -> re.Pattern[str]:
    return re.compile(f"(?:{'|'.join(load_table(program)['ignored'])})(?:[ .]|$)", re.DOTALL)


@cache
def _compile_rules(program: str) -> list[re.Pattern[str]]:
    return [re.compile(rule["match"]) for rule in load_table(program)["rules"]]


def _match_rules(program: str, text: str) -> dict[int, str]:
    """Return the index of each rule that matches a directive, with the text that it captures."""
    matches = enumerate(pattern.fullmatch(text) for pattern in _compile_rules(program))
    return {index: next(iter(match.groups()), "") for index, match in matches if match}


def _iter_matches(
    program: str, directives: Sequence[Directive]
) -> Iterator[tuple[dict[str, Any], Directive, str]]:
    """Yield each rule with each directive that it matches, in the order of the table."""
    matches = [_match_rules(program, each.text) for each in directives]
    for index, rule in enumerate(load_table(program)["rules"]):
        for directive, captured in zip(directives, matches, strict=True):
            if index in captured:
                yield rule, directive, captured[index]


def _evaluate(value: Any, scope: Mapping[str, Any]) -> Any:
    is_formula = isinstance(value, str) and value.startswith("=")
    return compile_formula(value[1:])(scope) if is_formula else value


def _split_valid_settings(
    settings: Sequence[CallSetting],
) -> tuple[list[CallSetting], list[Directive]]:
    """Drop the settings that the schema rejects, and those that a later one has replaced."""
    call = nest_settings(settings)
    rejected = set()
    try:
        CallSpec.model_validate({"to": "backend", **call})
    except ValidationError as error:
        rejected = {key for each in error.errors() for key in each["loc"][:1] or call}
    valid = []
    invalid = []
    for each in settings:
        top, _, below = each.key.partition(".")
        if top in rejected:
            invalid.append(each.directive)
        elif bool(below) == isinstance(call[top], dict):
            valid.append(each)
    return valid, invalid


def _format_size(text: str, kilo: int) -> str | None:
    """Convert a size such as `10m` or `1MiB` for a scenario. Zero gives None, as it is no limit."""
    match = re.fullmatch(r"(\d{1,15}(?:\.\d+)?)([kmgt]?)(i?)b?", text.lower())
    if match is None:
        raise ValueError("not a size")
    size_bytes = float(match[1]) * (1024 if match[3] else kilo) ** " kmgt".index(match[2] or " ")
    return f"{round(size_bytes)}B" if size_bytes else None


def _format_seconds(seconds: float) -> str | None:
    """Format a duration for a scenario. Zero gives None, because it turns a timeout off."""
    micros = round(seconds * 1e6)
    size, unit = next(u for u in ((10**6, "s"), (1000, "ms"), (1, "us")) if micros % u[0] == 0)
    return f"{micros // size}{unit}" if micros else None
