"""Requests that are objects, as in JSON: their fields by paths like ``request.method``."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

from netsim.importers.logs.formats import Format


def fields_of(objects: Iterable[Any], form: Format) -> tuple[dict[str, Sequence[bytes]], int]:
    """The fields of all objects that are requests, one sequence for each; and how many are something else that the program writes there."""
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
    """What stands there; None for nothing."""
    for part in path:
        said = said.get(part) if isinstance(said, dict) else None
    return said
