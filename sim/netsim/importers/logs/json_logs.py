"""Extracts request fields from JSON log records by paths such as `request.method`."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import Any

from netsim.importers.logs.formats import LogFormat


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
    only = (log_format.program_info.get("only") or {}).items()
    skipped = log_format.program_info.get("skip", {}).items()
    fields: dict[str, list[bytes]] = {name: [] for _, name in field_paths}
    others = 0
    for record in objects:
        if any(get_nested_value(record, [path]) != expected for path, expected in only):
            others += all(get_nested_value(record, [path]) is not None for path, _ in only)
            continue
        if any(_get_first_value(record, path) is None for path in needed):
            continue
        if any(re.match(x, str(get_nested_value(record, at.split(".")))) for at, x in skipped):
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
        value = get_nested_value(record, path)
        if value is not None:
            return value
    return None


def get_nested_value(record: Any, path: Sequence[str]) -> Any:
    """Follow a sequence of keys into a nested JSON object, and return the value there.

    Returns None if one of the keys is missing.
    """
    for part in path:
        record = record.get(part) if isinstance(record, dict) else None
    return record
