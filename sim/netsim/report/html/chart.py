"""One drawing of a report as plain data: what to read in it and its numbers as a table."""

from __future__ import annotations

import base64
from collections.abc import Sequence
from dataclasses import dataclass, field

from netsim.results.io import format_csv

#: A page shows this many rows of a table; its CSV link has all.
MAX_ROWS = 200
Cell = str | float | int | None


@dataclass(frozen=True, slots=True)
class Chart:
    """``reading``: one sentence on what the data say. ``columns`` carry the unit; ``rows`` are in their order."""

    title: str
    reading: str
    columns: tuple[str, ...]
    rows: Sequence[Sequence[Cell]] = field(default_factory=list)

    @property
    def shown(self) -> list[list[str]]:
        """The first rows as text."""
        return [[cell_text(cell) for cell in row] for row in self.rows[:MAX_ROWS]]

    @property
    def csv_uri(self) -> str:
        """All rows as CSV in a ``data:`` URI."""
        return (
            "data:text/csv;base64,"
            + base64.b64encode(format_csv(self.columns, self.rows, 6).encode()).decode()
        )


def cell_text(cell: Cell) -> str:
    """A cell as people read it."""
    if cell is None:
        return "-"
    return (
        f"{cell:.4g}" if isinstance(cell, float) else f"{cell:,}" if isinstance(cell, int) else cell
    )
