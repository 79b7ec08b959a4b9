"""Compiles access log formats, as written in each server's configuration, to regexes."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from functools import cache
from typing import Any

from netsim.core.data_files import table
from netsim.core.errors import NetsimError

_REQUEST = r'(?:(?P<method>[A-Z]+) (?P<path>[^ ?"\n]*))?[^"\n]*+'
_CLF = r"\[?(?P<{0}>\d\d/[A-Z][a-z]{{2}}/\d{{4}}:\d\d:\d\d:\d\d [+-]\d{{4}})\]?"
_NUMBER = r"(?P<{0}>-?\d[\d.]*|-)"
_TEXTS = {
    "at clf": _CLF,
    "at haproxy": r"(?P<{0}>\d\d/[A-Z][a-z]{{2}}/\d{{4}}:\d\d:\d\d:\d\d\.\d{{3}})",
    "at iso": r"(?P<{0}>\d{{4}}-\d\d-\d\dT\d\d:\d\d:\d\d[\d.]*(?:Z|[+-]\d\d:?\d\d))",
    "backend list": r"(?P<{0}>(?:-|[\d.]+)(?:(?:, | : )(?:-|[\d.]+))*)",
    "status": r"(?P<{0}>\d{{1,3}}|-)",
    "path": r'(?P<{0}>[^ ?"\n]*)[^ "\n]*',
    "method": r"(?P<{0}>[A-Z]+|-)",
    "flags": r"(?P<{0}>\S*)",
}
#: Timestamp types in order of preference.
_FINEST = ("start ms", "at s", "at iso", "at haproxy", "at clf")


class LogError(NetsimError, ValueError):
    """An access log or load test result cannot be read."""


@dataclass(frozen=True, slots=True)
class Format:
    """A log format.

    Attributes:
        program: The program that writes the log, as named in `data/access_logs.yaml`.
        name: The format string, or "json".
        units: The unit of each field that the format has.
        pattern: The regex for one line, with a named group per field. None for JSON.
        paths: For JSON, the field at each dotted path.
    """

    program: str
    name: str
    units: dict[str, str]
    pattern: re.Pattern[bytes] | None = None
    paths: dict[str, str] = field(default_factory=dict)

    @property
    def facts(self) -> dict[str, Any]:
        """The program's entry in `data/access_logs.yaml`."""
        facts: dict[str, Any] = programs()[self.program]
        return facts


@cache
def programs() -> dict[str, Any]:
    """Return the contents of `data/access_logs.yaml`."""
    return table("access_logs.yaml")


def read_format(program: str, text: str) -> Format:
    """Compile a log format.

    Args:
        program: The program that writes the log, such as "nginx".
        text: The name of one of its built-in formats, or a format such as `$msec "$request"`.

    Raises:
        LogError: The program is unknown, or the format has no usable field.
    """
    facts = programs().get(program)
    if facts is None or "token" not in facts:
        known = ", ".join(
            name for name, one in programs().items() if "token" in one and name != "any"
        )
        raise LogError(f"unknown program {program} in --log-format: use one of {known}")
    text = facts["formats"].get(text, text)
    several = [re.escape(one) for one in facts["fields"] if not re.fullmatch(facts["token"], one)]
    tokens = re.compile("|".join([*sorted(several, key=len, reverse=True), facts["token"]]))
    given = [facts["fields"].get(one, "") for one in tokens.findall(text)]
    kinds = _chosen(given)
    if not any(kinds):
        raise LogError(
            f"the log format {text} has no {program} field that netsim can use, "
            f"such as {next(iter(facts['fields']))}"
        )
    literals = [" +".join(re.escape(part) for part in one.split(" ")) for one in tokens.split(text)]
    last = max(k for k, kind in enumerate(kinds) if kind)
    units: dict[str, str] = {}
    pieces = ["^", literals[0]]
    for said, kind, literal in zip(given[: last + 1], kinds, literals[1:], strict=False):
        name, _, unit = kind.partition(" ")
        if said.startswith("at ") and not kind:
            pieces.append(
                re.sub(r"\?P<[^>]*>", "?:", _TEXTS.get(said, _NUMBER).format("other")) + literal
            )
        elif not kind:
            pieces.append(_up_to(literal))
        elif name == "request":
            pieces.append(_REQUEST + literal)
            units |= {"method": "", "path": ""}
        else:
            pieces.append(_TEXTS.get(kind, _NUMBER).format(name) + literal)
            units[name] = unit
    return Format(
        program, text, units, re.compile("".join(pieces).encode() + rb"[^\n]*", re.MULTILINE)
    )


def _up_to(literal: str) -> str:
    """Return a regex that skips to a literal without backtracking, so bad lines are cheap."""
    if literal == " +":
        return r"[^ \n]*+ +"
    return f"(?>[^\\n]*?{literal})" if literal else ""


def _chosen(kinds: list[str]) -> list[str]:
    """Keep one occurrence of each field, the most precise or else the first. Blank the rest."""
    order = {unit: k for k, unit in enumerate(("ns", "us", "ms", "s", "list"))}
    chosen: dict[str, int] = {}
    for k, kind in enumerate(kinds):
        name, _, unit = kind.partition(" ")
        if not name:
            continue
        name = "at" if name == "start" else name
        if name not in chosen:
            chosen[name] = k
        elif name == "at":
            chosen[name] = min(chosen[name], k, key=lambda one: _FINEST.index(kinds[one]))
        elif unit and order[unit] < order[kinds[chosen[name]].partition(" ")[2]]:
            chosen[name] = k
    if "request" in chosen:
        chosen = {name: k for name, k in chosen.items() if name not in ("method", "path")}
    return [kind if k in chosen.values() else "" for k, kind in enumerate(kinds)]


@cache
def usual_formats() -> tuple[Format, ...]:
    """Return the default formats of all programs, those with the most fields first."""
    formats = [
        read_format(program, name)
        for program, facts in programs().items()
        if "token" in facts
        for name in facts["formats"]
    ]
    alike = {"at", "method", "path", "status", "size"}
    formats = [
        one
        for one in formats
        if one.program == "any" or "at" not in one.units or set(one.units) - alike
    ]
    formats += [
        by_paths(program)
        for program, facts in programs().items()
        if "json" in facts and "file" not in facts
    ]
    return tuple(sorted(formats, key=lambda one: -len(one.units)))


def by_paths(program: str) -> Format:
    """Return the format of a program that logs one JSON object per request."""
    paths = programs()[program]["json"]
    units = {kind.partition(" ")[0]: kind.partition(" ")[2] for kind in paths.values()}
    return Format(program, "json", units, None, paths)
