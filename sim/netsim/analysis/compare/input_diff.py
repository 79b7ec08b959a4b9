"""What went into two runs, and where it differs."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import yaml

from netsim.results.result import Result
from netsim.scenario.problems import PathTuple, format_key_path

#: What says nothing of how a run goes.
SILENT = ("name", "description")
#: What people look for first.
FIRST = ("load", "services", "nodes")


@dataclass(frozen=True, slots=True)
class InputChange:
    """A value that differs, in YAML; None on a side that does not give it."""

    path: str
    a: str | None
    b: str | None


def changed_inputs(a: Result, b: Result) -> list[InputChange]:
    """All differences: of the load first, then of services and nodes; of how it was run last."""
    sides = [_said(result) for result in (a, b)]
    changes = sorted(_changes(sides[0], sides[1], ()), key=lambda one: _rank(one[0]))
    changes += _changes(_run(a), _run(b), ())
    return [
        InputChange(format_key_path(path), _text(one), _text(other)) for path, one, other in changes
    ]


def _rank(path: PathTuple) -> int:
    return FIRST.index(str(path[0])) if path[0] in FIRST else len(FIRST)


def _said(result: Result) -> dict[str, Any]:
    """What the scenario says; results of earlier versions have its hash alone."""
    given = result.data.get("inputs") or {"sha256": result.data["scenario"]["sha256"]}
    return {key: value for key, value in given.items() if key not in SILENT}


def _run(result: Result) -> dict[str, Any]:
    """How it was run."""
    manifest = result.data["manifest"]
    return {
        "--load": (manifest.get("command") or {}).get("load") or "1x",
        "--engine": manifest["engine"],
        "--seed": manifest["seed"],
        "--replications": manifest["replications"],
        "netsim": manifest["versions"]["netsim"],
    }


def _changes(a: Any, b: Any, path: PathTuple) -> Iterator[tuple[PathTuple, Any, Any]]:
    """Inside mappings, and lists of as many mappings, value by value; anything else as a whole."""
    if isinstance(a, dict) and isinstance(b, dict):
        for key in dict.fromkeys([*a, *b]):
            yield from _changes(a.get(key), b.get(key), (*path, key))
    elif (
        isinstance(a, list)
        and isinstance(b, list)
        and len(a) == len(b)
        and any(isinstance(x, dict) for x in a)
    ):
        for k, (one, other) in enumerate(zip(a, b, strict=True)):
            yield from _changes(one, other, (*path, k))
    elif a != b:
        yield path, a, b


def _text(value: Any) -> str | None:
    """As one line of YAML."""
    if value is None or isinstance(value, str):
        return value
    text: str = yaml.safe_dump(
        value, default_flow_style=True, width=10**6, sort_keys=False, allow_unicode=True
    )
    return text.removesuffix("...\n").strip()
