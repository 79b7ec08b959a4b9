"""Compiles access log formats, as written in each server's configuration, to regexes."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from functools import cache
from typing import Any

from netsim.core.data_files import load_data_table
from netsim.core.errors import InputFileError, NetsimError

_HTTP_REQUEST_LINE_PATTERN = r'(?:(?P<method>[A-Z]+) (?P<path>[^ ?"\n]*))?[^"\n]*+'
_COMMON_LOG_TIMESTAMP_PATTERN = (
    r"\[?(?P<{0}>\d\d/[A-Z][a-z]{{2}}/\d{{4}}:\d\d:\d\d:\d\d [+-]\d{{4}})\]?"
)
_NUMBER_FIELD_PATTERN = r"(?P<{0}>-?\d[\d.]*|-)"
_FIELD_PATTERNS = {
    "at clf": _COMMON_LOG_TIMESTAMP_PATTERN,
    "at haproxy": r"(?P<{0}>\d\d/[A-Z][a-z]{{2}}/\d{{4}}:\d\d:\d\d:\d\d\.\d{{3}})",
    "at iso": r"(?P<{0}>\d{{4}}-\d\d-\d\dT\d\d:\d\d:\d\d[\d.]*(?:Z|[+-]\d\d:?\d\d))",
    "at iso-seconds": r"(?P<{0}>\d{{4}}-\d\d-\d\d \d\d:\d\d:\d\d [+-]\d{{4}})",
    "backend list": r"(?P<{0}>(?:-|[\d.]+)(?:(?:, | : )(?:-|[\d.]+))*)",
    "status": r"(?P<{0}>\d{{1,3}}|-)",
    "path": r'(?P<{0}>[^ ?"\n]*)[^ "\n]*',
    "method": r"(?P<{0}>[A-Z]+|-)",
    "flags": r"(?P<{0}>\S*)",
    "upstream name": r'(?P<{0}>[^ /"\n]*)',
    "upstream host": r'(?P<{0}>[^ /"\n]*)',
}
#: How a configuration file writes the characters of a format.
_QUOTING = {r'\\([" ])': r"\1", r"\\t": "\t"}
#: Timestamp types in order of preference.
_TIMESTAMP_TYPES_BY_PREFERENCE = (
    "start ms",
    "at s",
    "at iso",
    "at haproxy",
    "at clf",
    "at iso-seconds",
)


class LogReadError(InputFileError):
    """An access log or load test result cannot be read."""


class LogFormatError(NetsimError, ValueError):
    """The value of `--log-format` is invalid."""


@dataclass(frozen=True, slots=True)
class LogFormat:
    """The layout of an access log's lines, compiled for parsing.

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
    def program_info(self) -> dict[str, Any]:
        """The program's entry in `data/access_logs.yaml`."""
        program_info: dict[str, Any] = load_log_format_catalog()[self.program]
        return program_info


def load_log_format_catalog() -> dict[str, Any]:
    """Return the contents of `data/access_logs.yaml`."""
    return load_data_table("access_logs.yaml")


def compile_log_format(program: str, text: str) -> LogFormat:
    """Compile a log format.

    Args:
        program: The program that writes the log, such as "nginx".
        text: The name of one of its built-in formats, or a format such as `$msec "$request"`.

    Raises:
        LogReadError: The program is unknown, or the format has no usable field.
    """
    program_info = load_log_format_catalog().get(program)
    if program_info is None or "token" not in program_info:
        known = ", ".join(
            name
            for name, item in load_log_format_catalog().items()
            if item.keys() & {"token", "duration_units"} and name != "any"
        )
        raise LogFormatError(f"unknown program {program} in --log-format: use one of {known}")
    text = program_info["formats"].get(text, text)
    for pattern, replacement in (_QUOTING | program_info.get("rewrite", {})).items():
        text = re.sub(pattern, replacement, text)
    several = [
        re.escape(item)
        for item in program_info["fields"]
        if not re.fullmatch(program_info["token"], item)
    ]
    tokens = re.compile("|".join([*sorted(several, key=len, reverse=True), program_info["token"]]))
    names = (re.sub(r"^\$\{(\w+)\}", r"$\1", item) for item in tokens.findall(text))
    given = [program_info["fields"].get(name, "") for name in names]
    kinds = _keep_most_precise_duplicate_fields(given)
    if not any(kinds):
        raise LogFormatError(
            f"the log format {text} has no {program} field that netsim can use, "
            f"such as {next(iter(program_info['fields']))}"
        )
    literals = [
        " +".join(re.escape(part) for part in item.split(" ")) for item in tokens.split(text)
    ]
    last = max(k for k, kind in enumerate(kinds) if kind)
    units: dict[str, str] = {}
    pieces = ["^", literals[0]]
    for record, kind, literal in zip(given[: last + 1], kinds, literals[1:], strict=False):
        name, _, unit = kind.partition(" ")
        if record.startswith("at ") and not kind:
            pattern = _FIELD_PATTERNS.get(record, _NUMBER_FIELD_PATTERN).format("other")
            pieces.append(pattern.replace("?P<other>", "?:") + literal)
        elif not kind:
            pieces.append(_build_skip_to_literal_pattern(literal))
        elif name == "request":
            pieces.append(_HTTP_REQUEST_LINE_PATTERN + literal)
            units |= {"method": "", "path": ""}
        else:
            pieces.append(_FIELD_PATTERNS.get(kind, _NUMBER_FIELD_PATTERN).format(name) + literal)
            units[name] = unit
    return LogFormat(
        program, text, units, re.compile("".join(pieces).encode() + rb"[^\n]*", re.MULTILINE)
    )


def _build_skip_to_literal_pattern(literal: str) -> str:
    """Return a regex that skips over text up to the given literal.

    The regex never backtracks, so a malformed log line is rejected quickly.
    """
    if literal == " +":
        return r"[^ \n]*+ +"
    return f"(?>[^\\n]*?{literal})" if literal else ""


def _keep_most_precise_duplicate_fields(kinds: list[str]) -> list[str]:
    """Return the field types of a log format, with duplicates replaced by empty strings.

    A format can log the same quantity twice, such as a duration in seconds and in milliseconds. The
    most precise field is kept. Among equally precise fields, the first is kept.
    """
    order = {unit: k for k, unit in enumerate(("ns", "us", "ms", "s", "list", "name", "host"))}
    chosen: dict[str, int] = {}
    for k, kind in enumerate(kinds):
        name, _, unit = kind.partition(" ")
        if not name:
            continue
        name = "at" if name == "start" else name
        if name not in chosen:
            chosen[name] = k
        elif name == "at":
            chosen[name] = min(
                chosen[name], k, key=lambda item: _TIMESTAMP_TYPES_BY_PREFERENCE.index(kinds[item])
            )
        elif unit and order[unit] < order[kinds[chosen[name]].partition(" ")[2]]:
            chosen[name] = k
    if "request" in chosen:
        chosen = {name: k for name, k in chosen.items() if name not in ("method", "path")}
    return [kind if k in chosen.values() else "" for k, kind in enumerate(kinds)]


@cache
def list_default_formats() -> tuple[LogFormat, ...]:
    """Return the built-in access log formats of all supported servers.

    Formats with more fields come first.
    """
    formats = [
        compile_log_format(program, name)
        for program, program_info in load_log_format_catalog().items()
        if "token" in program_info
        for name in program_info["formats"]
    ]
    alike = {"at", "method", "path", "status", "size"}
    formats = [
        item
        for item in formats
        if item.program == "any" or "at" not in item.units or set(item.units) - alike
    ]
    formats += [
        build_json_format(program)
        for program, program_info in load_log_format_catalog().items()
        if "json" in program_info and "file" not in program_info
    ]
    return tuple(sorted(formats, key=lambda item: -len(item.units)))


def build_json_format(program: str) -> LogFormat:
    """Return the format of a program that logs one JSON object per request."""
    paths = load_log_format_catalog()[program]["json"]
    units = {kind.partition(" ")[0]: kind.partition(" ")[2] for kind in paths.values()}
    return LogFormat(program, "json", units, None, paths)
