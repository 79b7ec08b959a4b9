"""Extracts request fields from JSON log records by paths such as `request.method`.

Some programs, such as Caddy, let the user choose the units, which the values must then show.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from statistics import median
from typing import Any

from netsim.importers.logs.formats import LogFormat, LogReadError


def extract_json_fields(
    objects: Iterable[Any], log_format: LogFormat
) -> tuple[dict[str, Sequence[bytes]], int]:
    """Extract the request fields from the records of a JSON access log.

    Returns one sequence of values per field, and the number of records that are not requests.
    """
    field_paths = [
        (_split_alternatives(path), kind.partition(" ")[0])
        for path, kind in log_format.paths.items()
    ]
    needed = [_split_alternatives(path) for path in log_format.program_info["known_by"]]
    only, skipped = (
        [(_split_alternatives(path), x) for path, x in log_format.program_info.get(key, {}).items()]
        for key in ("only", "skip")
    )
    fields: dict[str, list[bytes]] = {name: [] for _, name in field_paths}
    others = 0
    for record in objects:
        if any(_get_first_value(record, path) != expected for path, expected in only):
            others += all(_get_first_value(record, path) is not None for path, _ in only)
            continue
        if any(_get_first_value(record, path) is None for path in needed):
            continue
        if any(re.match(x, str(_get_first_value(record, at))) for at, x in skipped):
            others += 1
            continue
        for path, name in field_paths:
            value = _get_first_value(record, path)
            text = "" if value is None else str(value)
            fields[name].append((text.partition("?")[0] if name == "path" else text).encode())
    return fields if fields["path"] else {}, others  # type: ignore[return-value]


def _split_alternatives(text: str) -> list[list[str]]:
    """Split `a.b|c` into the keys of each path."""
    return [path.split(".") for path in text.split("|")]


def _get_first_value(record: Any, paths: Sequence[Sequence[str]]) -> Any:
    for path in paths:
        value = record
        for key in path:
            value = value.get(key) if isinstance(value, dict) else None
        if value is not None:
            return value
    return None


_NUMBER_PATTERN = rb"\d+(?:\.\d*)?(?:e[+-]?\d+)?"
_ISO_SECOND_PATTERN = rb"\d{4}[-/]\d\d[-/]\d\d[T ]\d\d:\d\d:\d\d"
_ZONE_PATTERN = rb"(?:Z|[+-]\d\d:?\d\d)?"
#: The first that matches all timestamps applies.
_PATTERN_BY_TIME_UNIT = {
    "s": _NUMBER_PATTERN,
    "iso-seconds": _ISO_SECOND_PATTERN + _ZONE_PATTERN,
    "iso": _ISO_SECOND_PATTERN + rb"(?:\.\d+)?" + _ZONE_PATTERN,
    "clf": rb"\d\d/[A-Z][a-z]{2}/\d{4}:\d\d:\d\d:\d\d [+-]\d{4}",
}
#: No server answers a request in fewer nanoseconds.
_MIN_DURATION_NS = 1000
#: No server takes longer for most of its requests.
_MAX_MEDIAN_DURATION_MS = 600_000


def detect_units(
    log_format: LogFormat, fields: Mapping[str, Sequence[bytes]], name: str, duration_unit: str = ""
) -> LogFormat:
    """Return a format with the units that some of a log's `fields` prove.

    `name` identifies the log in an error message. `duration_unit` is one that the user gave.

    Raises:
        LogReadError: The values fit no unit, or several.
    """
    if not (log_format.program_info.get("duration_units") and fields):
        return log_format
    time_unit = _detect_time_unit(fields["at"])
    if time_unit is None:
        raise LogReadError(
            f"cannot read the timestamps in {name}: log them as Unix time or in ISO 8601"
        )
    duration_unit = duration_unit or _detect_duration_unit(fields["total"])
    if not duration_unit:
        option = f"--log-format {log_format.program}"
        raise LogReadError(
            f"the durations in {name} can be milliseconds or nanoseconds: "
            f"add {option}=ms or {option}=ns"
        )
    return replace(log_format, units=log_format.units | {"at": time_unit, "total": duration_unit})


def _detect_time_unit(texts: Sequence[bytes]) -> str | None:
    for unit, pattern in _PATTERN_BY_TIME_UNIT.items():
        if all(re.fullmatch(pattern, text) for text in texts):
            return unit
    return None


def _detect_duration_unit(texts: Sequence[bytes]) -> str:
    """Return the unit of durations, or "" if it is ambiguous. Only seconds have fractions."""
    if not all(re.fullmatch(_NUMBER_PATTERN, text) for text in texts):
        return "text"
    numbers = [float(text) for text in texts]
    if not (any(numbers) and all(number.is_integer() for number in numbers)):
        return "s"
    if median(numbers) < _MIN_DURATION_NS:
        return "ms"
    return "ns" if median(numbers) > _MAX_MEDIAN_DURATION_MS else ""
