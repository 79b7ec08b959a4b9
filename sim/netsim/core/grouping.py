"""Groups and sums values by key."""

from collections.abc import Hashable, Iterable
from typing import TypeVar

KeyT = TypeVar("KeyT", bound=Hashable)
ValueT = TypeVar("ValueT")


def group_by_key(pairs: Iterable[tuple[KeyT, ValueT]]) -> dict[KeyT, list[ValueT]]:
    """Collect the values of (key, value) pairs by key. Keys and values keep their order."""
    groups: dict[KeyT, list[ValueT]] = {}
    for key, value in pairs:
        groups.setdefault(key, []).append(value)
    return groups


def sum_by_key(pairs: Iterable[tuple[KeyT, float]]) -> dict[KeyT, float]:
    """Add up the numbers of (key, number) pairs by key. Keys keep their order."""
    totals: dict[KeyT, float] = {}
    for key, number in pairs:
        totals[key] = totals.get(key, 0.0) + number
    return totals
