"""Rows that are collected before they are put into memory, with their fields by name."""

from __future__ import annotations

from array import array
from collections.abc import Iterable, Sequence
from typing import TypeAlias

import numpy as np

from netsim.core.jit.records import Row

#: A row's numbers.
Numbers: TypeAlias = "array[int]"


def numbers(values: Iterable[int]) -> Numbers:
    """A row of these."""
    return array("q", values)


def or_none(number: int | None) -> int:
    """A number as a field holds it that may have none."""
    return -1 if number is None else number


class Table:
    """Rows of one kind."""

    def __init__(self, kind: type[Row]) -> None:
        self.kind = kind
        self.rows: list[Numbers] = []
        self._empty = numbers([0] * kind.WIDTH)
        heads = {name.removesuffix(".head"): place for name, place in kind.PLACES.items()}
        self._places = heads | kind.PLACES

    def add(self, like: Numbers | None = None, /, **values: int) -> int:
        """One row, all other fields 0 or as in another one; its number. A queue is given by its first."""
        row, places = (self._empty if like is None else like)[:], self._places
        for name, value in values.items():
            row[places[name]] = value
        self.rows.append(row)
        return len(self.rows) - 1

    def extend(self, like: Sequence[Numbers], /, **columns: Sequence[int]) -> None:
        """Many rows at once: each as in another one, but for these columns."""
        block = np.frombuffer(bytearray().join(like), np.int64).reshape(-1, self.kind.WIDTH)
        for name, values in columns.items():
            block[:, self._places[name]] = values
        self.rows.extend(block)

    def row(self, /, **values: int) -> Numbers:
        """A row that stands nowhere yet."""
        self.add(**values)
        return self.rows.pop()

    def set(self, number: int, /, **values: int) -> None:
        """Other values in a row."""
        row, places = self.rows[number], self._places
        for name, value in values.items():
            row[places[name]] = value

    def get(self, number: int, name: str) -> int:
        """A field of a row."""
        return self.rows[number][self.kind.PLACES[name]]
