"""Finds the rows of a task in a large table, such as its connections, between two events."""

from __future__ import annotations

import numpy as np

from netsim.core.arrays import Int64Array

#: Sorting a column costs about as much as scanning it this often.
SCANS_BEFORE_SORTING = 64


class RowIndex:
    """One column of a table at one instant, in which many tasks can look up their rows.

    Attributes:
        values: A copy of the column.
        scan_count: How many lookups have read all of it.
    """

    def __init__(self, column: Int64Array) -> None:
        self.values = column.astype(np.int64)  # Or each search would convert a narrow column.
        self.scan_count = 0
        self._order: Int64Array | None = None

    def find_rows(self, value: int) -> Int64Array:
        """Return the IDs of the rows with this value, in ascending order."""
        if self.scan_count < SCANS_BEFORE_SORTING:
            self.scan_count += 1
            return np.flatnonzero(self.values == value)
        if self._order is None:
            self._order = np.argsort(self.values, kind="stable")
        first, end = self.values.searchsorted([value, value + 1], sorter=self._order)
        return self._order[first:end]
