"""Hashes frozen models once, because the variants of a scenario share most of their parts.

A frozen model can still hold a dict, a list or a set that someone edits. So each digest is kept
with a snapshot of those containers, and is used only while they hold the very same objects.
"""

from __future__ import annotations

import dataclasses
import hashlib
import operator
import weakref
from collections.abc import Callable, Collection
from enum import Enum
from fractions import Fraction
from typing import Any, NamedTuple

from pydantic import BaseModel

_ATOMIC_TYPES = frozenset({type(None), bool, int, float, str, bytes, Fraction})


class _Snapshot(NamedTuple):
    """A mutable container, and the objects that it held."""

    container: Collection[Any]
    items: list[Any]

    def is_current(self) -> bool:
        items = _list_items(self.container)
        # Equality is not enough, because 1, 1.0 and True are equal.
        return len(items) == len(self.items) and all(map(operator.is_, items, self.items))


class DigestCache:
    """Remembers the digest of each frozen model for as long as the model exists.

    Args:
        encode: Returns the bytes to hash for a model.
    """

    def __init__(self, encode: Callable[[Any], bytes]) -> None:
        self._encode = encode
        self._entry_by_id: dict[int, tuple[bytes, list[_Snapshot]]] = {}

    def replace_models(self, value: object) -> object:
        """Return the digest of a model, or a copy of a dict or tuple with digests for its models.

        Any other value is returned as it is.
        """
        if type(value) is dict:
            return {key: self.replace_models(each) for key, each in value.items()}
        if type(value) is tuple:
            return tuple(map(self.replace_models, value))
        if isinstance(value, BaseModel):
            return self._digest(value)
        return value

    def _digest(self, model: BaseModel) -> bytes:
        key = id(model)
        if entry := self._entry_by_id.get(key):
            digest, snapshots = entry
            if all(each.is_current() for each in snapshots):
                return digest
        digest = hashlib.blake2b(self._encode(model), digest_size=16).digest()
        new_snapshots = _take_snapshots(model)
        if new_snapshots is not None:
            self._entry_by_id[key] = digest, new_snapshots
            weakref.finalize(model, self._entry_by_id.pop, key, None)  # IDs are reused.
        return digest


def _take_snapshots(model: BaseModel) -> list[_Snapshot] | None:
    """Return snapshots of all containers in a model, or None if it can change in another way."""
    snapshots = []
    pending: list[Any] = [model]
    while pending:
        value = pending.pop()
        if type(value) in _ATOMIC_TYPES or isinstance(value, Enum):
            continue
        if isinstance(value, (tuple, frozenset)):
            pending += value
        elif isinstance(value, (dict, list, set)):
            items = _list_items(value)
            snapshots.append(_Snapshot(value, items))
            pending += items
        elif isinstance(value, BaseModel) and value.model_config.get("frozen"):
            pending += vars(value).values()
            pending += value.model_fields_set, value.__pydantic_private__, value.model_extra
        elif dataclasses.is_dataclass(value) and value.__dataclass_params__.frozen:  # type: ignore[union-attr]
            pending += (getattr(value, field.name) for field in dataclasses.fields(value))
        else:
            return None
    return snapshots


def _list_items(container: Collection[Any]) -> list[Any]:
    if isinstance(container, dict):
        return [*container, *container.values()]
    return list(container)
