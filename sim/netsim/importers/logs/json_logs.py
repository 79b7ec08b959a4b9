"""Extracts request fields from JSON log records by paths such as `request.method`."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

from netsim.importers.logs.formats import Format


def fields_of(objects: Iterable[Any], form: Format) -> tuple[dict[str, Sequence[bytes]], int]:
    """Return one sequence per field, and the number of records that are not requests."""
    ways = [(path.split("."), kind.partition(" ")[0]) for path, kind in form.paths.items()]
    needed = [path.split(".") for path in form.facts["known_by"]]
    only = (form.facts.get("only") or {}).items()
    fields: dict[str, list[bytes]] = {name: [] for _, name in ways}
    others = 0
    for said in objects:
        if any(at(said, [path]) != wanted for path, wanted in only):
            others += all(at(said, [path]) is not None for path, _ in only)
            continue
        if any(at(said, path) is None for path in needed):
            continue
        for path, name in ways:
            value = at(said, path)
            text = "" if value is None else str(value)
            fields[name].append((text.partition("?")[0] if name == "path" else text).encode())
    return fields if fields["path"] else {}, others  # type: ignore[return-value]


def at(said: Any, path: Sequence[str]) -> Any:
    """Return the value at a path in a JSON record, or None."""
    for part in path:
        said = said.get(part) if isinstance(said, dict) else None
    return said
