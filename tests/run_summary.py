"""Flattens the record of a run, so that a comparison of two runs names the fields that differ."""

from __future__ import annotations

import hashlib
from collections.abc import Iterator, Mapping, Sequence, Set
from dataclasses import fields, is_dataclass
from enum import Enum

import numpy as np
from pydantic import BaseModel

#: The text of each value by its path, such as `.workloads.users.jitter_count`.
RunSummary = dict[str, str]


def summarize_run(record: object) -> RunSummary:
    """Return every field of a record. An array is reduced to its shape, sum and digest."""
    return dict(_flatten("", record))


def list_differences(before: RunSummary, after: RunSummary) -> list[str]:
    """Return a line for each field that differs, or that only one summary has."""
    return [
        f"{path}: {before.get(path, 'missing')} -> {after.get(path, 'missing')}"
        for path in before | after
        if before.get(path) != after.get(path)
    ]


def _flatten(path: str, value: object) -> Iterator[tuple[str, str]]:
    if isinstance(value, np.generic):
        value = value.item()
    if isinstance(value, str | int | float | None):
        yield path, str(value)
    elif isinstance(value, np.ndarray):
        digest = hashlib.sha256(value.tobytes()).hexdigest()[:12]
        yield path, f"array {value.shape}, sum {value.sum()}, digest {digest}"
    else:
        for key, part in _list_parts(value).items():
            yield from _flatten(f"{path}.{key}", part)


def _list_parts(value: object) -> Mapping[object, object]:
    if isinstance(value, Mapping | BaseModel):
        return dict(value)
    if is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in fields(value)}
    if isinstance(value, Enum):
        return {"name": value.name}
    if hasattr(value, "_asdict"):
        return value._asdict()
    if isinstance(value, Set):
        return dict(enumerate(sorted(value)))
    if isinstance(value, Sequence):
        return dict(enumerate(value))
    raise TypeError(f"cannot summarize a {type(value).__name__}")
