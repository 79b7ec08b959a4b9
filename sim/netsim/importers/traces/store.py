"""Groups more rows than fit in memory, using a temporary database on disk."""

from __future__ import annotations

import sqlite3
from collections import defaultdict
from collections.abc import Iterator
from itertools import groupby
from operator import itemgetter
from typing import Any

#: The rows that are collected in memory before they are written.
_BUFFER_ROWS = 10_000


class DiskBackedRowGroups:
    """Tuples that are added in any order and read back in groups, sorted by their key.

    The spans of one trace can lie anywhere in the input, so all must be read before any is used.
    SQLite sorts them with a few megabytes of memory and deletes its files when it is closed.
    """

    def __init__(self, row_type: type) -> None:
        from msgspec import msgpack  # It is part of the optional `traces` extra.

        self._encode = msgpack.Encoder().encode
        self._decode = msgpack.Decoder(list[row_type]).decode  # type: ignore[valid-type]
        self._database = sqlite3.connect("")
        self._database.execute("CREATE TABLE groups (key, rows)")
        self._buffer: dict[str | int, list[tuple[Any, ...]]] = defaultdict(list)
        self._row_count = 0

    def add(self, key: str | int, row: tuple[Any, ...]) -> None:
        """Add a `row_type` tuple of plain values to the group `key`."""
        self._buffer[key].append(row)
        self._row_count += 1
        if self._row_count % _BUFFER_ROWS == 0:
            self._write_buffer()

    def __iter__(self) -> Iterator[list[Any]]:
        self._write_buffer()
        # With an index, SQLite sorts only the keys, and only once.
        self._database.execute("CREATE INDEX IF NOT EXISTS by_key ON groups (key)")
        stored = self._database.execute("SELECT key, rows FROM groups ORDER BY key")
        for _, parts in groupby(stored, itemgetter(0)):
            yield [row for _, rows in parts for row in self._decode(rows)]

    def close(self) -> None:
        """Delete the rows."""
        self._database.close()

    def _write_buffer(self) -> None:
        parts = ((key, self._encode(rows)) for key, rows in self._buffer.items())
        self._database.executemany("INSERT INTO groups VALUES (?, ?)", parts)
        self._buffer.clear()
