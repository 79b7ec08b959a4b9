"""All stations of a result, as ``stations.csv`` has them: a column for each number, from which a station is made for who asks for one."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import cached_property
from typing import Any

from netsim.core.stats.intervals import COLUMN_SUFFIXES, round_for_output

ESTIMATES = ("utilisation", "wait_s_mean", "wait_s_p99")
NUMBERS = tuple(name + ending for name in ESTIMATES for ending in COLUMN_SUFFIXES.values())
COLUMNS = ("station", "kind", "node", *NUMBERS, "drops")


class ResourceColumns(Mapping[str, dict[str, Any]]):
    """Stations by name as in ``result.json``, the busiest first. ``columns``: a list for each of `COLUMNS`; None where a number is unknown."""

    def __init__(self, columns: Mapping[str, list[Any]] | None = None) -> None:
        self.columns = {name: [] if columns is None else columns[name] for name in COLUMNS}

    @classmethod
    def of(cls, stations: Mapping[str, Mapping[str, Any]]) -> ResourceColumns:
        """From stations as in ``result.json``."""
        rows = stations.values()
        columns = {key: [row[key] for row in rows] for key in ("kind", "node", "drops")}
        for end, ending in COLUMN_SUFFIXES.items():
            columns[f"utilisation{ending}"] = [row["utilisation"][end] for row in rows]
            for wait in ("mean", "p99"):
                columns[f"wait_s_{wait}{ending}"] = [row["wait_s"][wait][end] for row in rows]
        return cls(columns | {"station": list(stations)})

    @cached_property
    def _rows(self) -> dict[str, int]:
        return {name: row for row, name in enumerate(self)}

    def __getitem__(self, name: str) -> dict[str, Any]:
        row, columns = self._rows[name], self.columns
        use, mean, p99 = (
            {
                end: round_for_output(columns[estimate + ending][row])
                for end, ending in COLUMN_SUFFIXES.items()
            }
            for estimate in ESTIMATES
        )
        return {
            "kind": columns["kind"][row],
            "node": columns["node"][row],
            "utilisation": use,
            "wait_s": {"mean": mean, "p99": p99},
            "drops": columns["drops"][row],
        }

    def __iter__(self) -> Iterator[str]:
        return iter(self.columns["station"])

    def __len__(self) -> int:
        return len(self.columns["station"])

    def each(self, *columns: str) -> Iterator[tuple[Any, ...]]:
        """Some columns of all stations, row by row."""
        return zip(*(self.columns[name] for name in columns), strict=True)
