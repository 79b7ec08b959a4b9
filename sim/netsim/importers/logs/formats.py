"""Formats of access logs, written as each program writes them in its settings, as patterns for its lines."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from functools import cache
from typing import Any

from netsim.core.data_files import table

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
#: Which stamp counts where a line has several.
_FINEST = ("start ms", "at s", "at iso", "at haproxy", "at clf")


class LogError(ValueError):
    """A log cannot be read; the text says why and what to do."""


@dataclass(frozen=True, slots=True)
class Format:
    """How lines look, and what their fields mean. ``units``: by the names of the pattern's groups, or by paths in JSON."""

    program: str
    name: str
    units: dict[str, str]
    pattern: re.Pattern[bytes] | None = None
    paths: dict[str, str] = field(default_factory=dict)

    @property
    def facts(self) -> dict[str, Any]:
        """What is known of the program."""
        facts: dict[str, Any] = programs()[self.program]
        return facts


@cache
def programs() -> dict[str, Any]:
    """What `data/access_logs.yaml` says."""
    return table("access_logs.yaml")


def read_format(program: str, text: str) -> Format:
    """The pattern of a program's own format, like ``$msec $request_time "$request"`` of nginx. Raises `LogError`."""
    facts = programs().get(program)
    if facts is None or "token" not in facts:
        known = ", ".join(
            name for name, one in programs().items() if "token" in one and name != "any"
        )
        raise LogError(f"expected one of {known}, got {program}")
    text = facts["formats"].get(text, text)
    several = [re.escape(one) for one in facts["fields"] if not re.fullmatch(facts["token"], one)]
    tokens = re.compile("|".join([*sorted(several, key=len, reverse=True), facts["token"]]))
    given = [facts["fields"].get(one, "") for one in tokens.findall(text)]
    kinds = _chosen(given)
    if not any(kinds):
        raise LogError(
            f"{text} has no field that {program} fills, like {next(iter(facts['fields']))}"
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
    """Anything before the next text of the format. What was passed is not tried again, so broken lines cost no more than others."""
    if literal == " +":
        return r"[^ \n]*+ +"
    return f"(?>[^\\n]*?{literal})" if literal else ""


def _chosen(kinds: list[str]) -> list[str]:
    """Each kind once: of stamps and times the finest, of others the first; empty texts for what is not needed."""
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
    """Those that programs write without settings, those with more fields first."""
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
    """The format of a program that writes an object for each request."""
    paths = programs()[program]["json"]
    units = {kind.partition(" ")[0]: kind.partition(" ")[2] for kind in paths.values()}
    return Format(program, "json", units, None, paths)
