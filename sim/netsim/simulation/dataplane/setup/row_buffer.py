"""Collects table rows in Python, by field name, before they are copied into memory."""

from __future__ import annotations

from array import array
from collections.abc import Hashable, Iterable, Sequence
from functools import cache
from typing import Any, Generic, TypeAlias, cast

import numpy as np

from netsim.core.arrays import Int64Array
from netsim.core.jit.records import IdT, Row
from netsim.simulation.dataplane.tables import UNSET

#: The values of one row, in the order of its fields.
Int64RowValues: TypeAlias = "array[int]"

#: NumPy's overhead is that of about fifty assignments.
MAX_ROWS_FILLED_IN_PYTHON = 4


def pack_int64_row(values: Iterable[int]) -> Int64RowValues:
    """Pack integers into an array of 64-bit values, as a `RowBuffer` stores a row.

    A `bytes` object is taken as the memory of those values.
    """
    return array("q", values)


def encode_none_as_unset(limit: int | None) -> int:
    """Convert an optional limit to an integer for a table row. None becomes `UNSET`."""
    return UNSET if limit is None else limit


@cache
def get_field_paths(row_class: Any) -> dict[str, str]:
    """Return the path of each field by its own name, without that of the part that it is in.

    The name of a linked queue stands for its head. Fields of two parts that share a name keep their
    paths.
    """
    paths = [path for path in row_class.SPANS if not path.endswith(".tail")]
    names = [path.removesuffix(".head").split(".")[-1] for path in paths]
    pairs = zip(names, paths, strict=True)
    return {name if names.count(name) == 1 else path: path for name, path in pairs}


@cache
def _get_field_columns(row_class: Any) -> dict[str, int]:
    """Return the position of each field among the values of a row, by its own name."""
    columns = {path: column for column, path in enumerate(row_class.SPANS)}
    return {name: columns[path] for name, path in get_field_paths(row_class).items()}


@cache
def _group_fields_by_size(row_class: Any) -> list[tuple[int, Int64Array, Int64Array]]:
    """Return each size in bytes, the columns of the fields with it, and their offsets in sizes."""
    offsets, sizes = np.array(list(row_class.SPANS.values())).T
    return [
        (size, np.flatnonzero(sizes == size), offsets[sizes == size] // size)
        for size in set(sizes.tolist())
    ]


class RowBuffer(Generic[IdT]):
    """An array of table rows, built by field name, for compiled code to use later.

    `row_class` defines the fields. A value given for a linked-queue field sets the head of that
    queue. Here, each field takes a whole cell. `pack_from` converts the rows for their table.
    """

    def __init__(self, row_class: type[Row]) -> None:
        self._row_class: Any = row_class
        self._is_narrow = len(row_class.PLACES) < len(row_class.SPANS)
        self._width = len(row_class.SPANS) if self._is_narrow else row_class.WIDTH
        self._cells = pack_int64_row(())
        self._first_id = 0
        self._empty = pack_int64_row(bytes(8 * self._width))
        self._offsets = _get_field_columns(row_class)  # type: ignore[arg-type]

    def __len__(self) -> int:
        """Return the number of rows in the table, which is the next ID."""
        return self._first_id + len(self._cells) // self._width

    def add(self, template: Int64RowValues | None = None, /, **values: int) -> IdT:
        """Append a row with the given field values, and return its ID.

        The remaining fields are copied from `template`. Without a template they are 0.
        """
        self._cells += self.make_template(template, **values)
        return cast(IdT, len(self) - 1)

    def add_cells(self, cells: Iterable[int]) -> IdT:
        """Append integers, padded with zeros to whole rows, and return the first row's ID."""
        row_id = len(self)
        self._cells.extend(cells)
        self._cells += self._empty[: -len(self._cells) % self._width]
        return cast(IdT, row_id)

    def extend(
        self, templates: Iterable[Int64RowValues], /, **columns: Sequence[int]
    ) -> Sequence[IdT]:
        """Append a copy of each template, `fill` the new rows, and return their IDs."""
        first_id = len(self)
        self._cells.frombytes(b"".join(templates))
        row_ids = range(first_id, len(self))
        self.fill(row_ids, **columns)
        return cast("Sequence[IdT]", row_ids)

    def fill(self, row_ids: Sequence[int], /, **columns: Sequence[int]) -> None:
        """Set fields of existing rows. Each keyword gives a field's value in each of the rows."""
        if not columns:
            return
        if len(row_ids) <= MAX_ROWS_FILLED_IN_PYTHON:
            cells, offsets = self._cells, self._offsets
            for index, row_id in enumerate(row_ids):
                start = (row_id - self._first_id) * self._width
                for name, values in columns.items():
                    cells[start + offsets[name]] = values[index]
            return
        starts = (np.array(row_ids, np.int64) - self._first_id) * self._width
        places = np.add.outer([self._offsets[name] for name in columns], starts)
        self._view_from(self._first_id)[places] = list(columns.values())

    def make_template(
        self, template: Int64RowValues | None = None, /, **values: int
    ) -> Int64RowValues:
        """Return a row with these field values, to copy other rows from. It is not appended."""
        row = (self._empty if template is None else template)[:]
        offsets = self._offsets
        for name, value in values.items():
            row[offsets[name]] = value
        return row

    def set(self, row_id: int, /, **values: int) -> None:
        """Set fields of an existing row."""
        start = self._locate(row_id)
        for name, value in values.items():
            self._cells[start + self._offsets[name]] = value

    def get(self, row_id: int, name: str) -> int:
        """Return the value of the field `name` in the row with this ID."""
        return self._cells[self._locate(row_id) + self._offsets[name]]

    def copy_row(self, row_id: int) -> Int64RowValues:
        """Return an existing row as a template."""
        start = self._locate(row_id)
        return self._cells[start : start + self._width]

    def pack_from(self, row_id: int) -> Int64Array:
        """Return a table's cells from a row to the end. No row can be added while they exist.

        Raises:
            OverflowError: A value does not fit into its field.
        """
        if not self._is_narrow:
            return self._view_from(row_id)
        rows = self._view_from(row_id).reshape(-1, self._width)
        packed = np.zeros((len(rows), self._row_class.WIDTH), np.int64)
        for size_bytes, columns, places in _group_fields_by_size(self._row_class):
            values = rows[:, columns]
            narrowed = values.astype(f"i{size_bytes}", copy=False)
            is_changed = (narrowed != values).any(axis=0)
            if is_changed.any():
                path = list(self._row_class.SPANS)[columns[is_changed][0]]
                raise OverflowError(f"a value does not fit into {self._row_class.__name__}.{path}")
            packed.view(narrowed.dtype)[:, places] = narrowed
        return packed.ravel()

    def skip_to(self, row_id: int) -> None:
        """Forget all rows, which the run has by now, and continue at this ID."""
        del self._cells[:]
        self._first_id = row_id

    def _view_from(self, row_id: int) -> Int64Array:
        return np.frombuffer(self._cells, np.int64)[self._locate(row_id) :]

    def _locate(self, row_id: int) -> int:
        assert row_id >= self._first_id, "the row was skipped"
        return (row_id - self._first_id) * self._width


class IntLists:
    """Many lists of integers, stored one after the other in a flat array for compiled code.

    A list is identified by its offset in that array. The array is copied to `RunState.int_lists`.

    Attributes:
        cells: The flat array.
        overwritten: The slices of `cells` that have changed since the last copy.
    """

    def __init__(self) -> None:
        self.cells: list[int] = []
        self.overwritten: list[slice] = []
        self._blocks: dict[Hashable, tuple[int, int, int]] = {}  # Offset, length and capacity.

    def add(self, values: Iterable[int]) -> int:
        """Store a list that never changes, and return its offset."""
        offset = len(self.cells)
        self.cells += values
        return offset

    def get_length(self, key: Hashable) -> int:
        """Return the length of the list that `store` keeps for a key, or 0 if there is none."""
        return self._blocks[key][1] if key in self._blocks else 0

    def store(self, key: Hashable, values: Sequence[int], start: int = 0) -> int:
        """Create or update the list for `key`, and return the index in `cells` at which it starts.

        The list keeps its first `start` items, and `values` replaces the rest. A list that outgrows
        its space moves to a larger one, which changes the returned index.
        """
        (offset, _, capacity) = self._blocks.get(key, (0, 0, 0))
        length = start + len(values)
        if length > capacity:
            capacity = max(length, 2 * capacity)
            kept = self.cells[offset : offset + start]
            offset = self.add([*kept, *values, *[0] * (capacity - length)])
        elif values:
            self.overwritten.append(slice(offset + start, offset + length))
            self.cells[self.overwritten[-1]] = values
        self._blocks[key] = offset, length, capacity
        return offset
