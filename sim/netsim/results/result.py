"""What a run answers: the content of ``result.json``, with tables for people who compute further."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from dataclasses import astuple, dataclass, field, fields
from functools import cached_property
from typing import TYPE_CHECKING, Any, cast

from netsim.core.stats.intervals import COLUMN_SUFFIXES
from netsim.results.metrics.resource_columns import ResourceColumns
from netsim.results.metrics.timeseries import SeriesRow
from netsim.results.thresholds.verdict import Status, combine_statuses

if TYPE_CHECKING:
    import pandas as pd
    import plotly.graph_objects as go

SCHEMA_VERSION = 1
#: ``result.json`` holds this many stations, the busiest; ``stations.csv`` holds all.
MAX_STATIONS = 200


@dataclass
class Result:
    """The answer of one scenario.

    ``data`` is the content of ``result.json``; ``make_stations`` gives its ``stations`` without the limit
    of 200; ``series_rows`` the content of ``timeseries.csv``; ``source`` the scenario's file, if this
    process read it.
    """

    data: dict[str, Any]
    make_stations: Callable[[], ResourceColumns] = ResourceColumns
    series_rows: list[SeriesRow] = field(default_factory=list)
    source: str | None = None

    @cached_property
    def stations_all(self) -> ResourceColumns:
        """All stations as in ``result.json``, the busiest first: thousands, made when somebody asks."""
        return self.make_stations()

    @property
    def name(self) -> str:
        """Name of the scenario."""
        return str(self.data["scenario"]["name"])

    @property
    def status(self) -> Status:
        """pass, fail or inconclusive: all expectations together; pass without any."""
        return combine_statuses(cast(Status, e["status"]) for e in self.data["expectations"])

    @property
    def interrupted(self) -> bool:
        """Whether the run was stopped before its last replication."""
        return bool(self.data["manifest"]["interrupted"])

    @property
    def warnings(self) -> list[str]:
        """What the reader of the numbers has to know."""
        return list(self.data["manifest"]["warnings"])

    @property
    def price_per_h(self) -> float | None:
        """Of all nodes that have a price; None without any."""
        groups = self.data.get("setup", {}).get("nodes", [])
        known = [
            group["count"] * group["price_per_h"] for group in groups if "price_per_h" in group
        ]
        return sum(known) if known else None

    @property
    def workloads(self) -> pd.DataFrame:
        """One row per workload; estimates as ``NAME``, ``NAME_low``, ``NAME_high``."""
        rows: dict[str, dict[str, Any]] = {}
        for name, numbers in self.data["workloads"].items():
            flat = {
                key: value for key, value in numbers.items() if key not in ("errors", "attribution")
            }
            flat["errors"] = {f"{cause}": n for cause, n in numbers["errors"].items()}
            rows[name] = flatten_metrics(flat)
        return build_data_frame(rows, "workload")

    @property
    def stations(self) -> pd.DataFrame:
        """One row per station, the busiest first."""
        return build_data_frame(
            {name: flatten_metrics(numbers) for name, numbers in self.stations_all.items()},
            "station",
        )

    @property
    def nodes(self) -> pd.DataFrame:
        """One row per node."""
        return build_data_frame(
            {name: flatten_metrics(numbers) for name, numbers in self.data["nodes"].items()}, "node"
        )

    @property
    def timeseries(self) -> pd.DataFrame:
        """One row per time slice and workload; columns as in ``timeseries.csv``."""
        import pandas as pd

        return pd.DataFrame(
            [astuple(row) for row in self.series_rows], columns=list(SERIES_COLUMNS)
        )

    def figure(self, name: str) -> go.Figure:
        """A figure of the report: ``latency``, ``throughput``, ``attribution``, ``stations``."""
        from netsim.report.html.figures import figure

        return figure(self, name).figure()

    def to_dict(self) -> dict[str, Any]:
        """The content of ``result.json``."""
        return self.data

    def save(self, directory: str | os.PathLike[str]) -> list[str]:
        """Write all files of the result; returns their paths, ``report.html`` last."""
        from netsim.results.io import save

        return save(self, directory)

    def _repr_html_(self) -> str:
        """What a notebook shows: the answer, the workloads, latency over load."""
        from netsim.report.html.notebook import html

        return html(self)

    def __repr__(self) -> str:
        manifest = self.data["manifest"]
        return (
            f"<Result of {self.name}: {len(self.data['workloads'])} workloads, "
            f"{manifest['replications']} replications, {self.status}>"
        )


SERIES_COLUMNS = tuple(column.name for column in fields(SeriesRow))


def flatten_metrics(numbers: Mapping[str, Any], prefix: str = "") -> dict[str, Any]:
    """Nested mappings as one row: ``wait_s.mean`` becomes ``wait_s_mean``, with ``_low`` and ``_high``."""
    row: dict[str, Any] = {}
    for key, value in numbers.items():
        name = f"{prefix}_{key}" if prefix else key
        if isinstance(value, Mapping):
            if set(value) == set(COLUMN_SUFFIXES):
                row |= {name + ending: value[end] for end, ending in COLUMN_SUFFIXES.items()}
            else:
                row.update(flatten_metrics(value, name))
        else:
            row[name] = value
    return row


def build_data_frame(rows: dict[str, dict[str, Any]], index: str) -> pd.DataFrame:
    """Rows by name as a table whose index is called ``index``."""
    import pandas as pd

    columns = dict.fromkeys(key for row in rows.values() for key in row)
    table = pd.DataFrame(list(rows.values()), columns=list(columns))
    table.index = pd.Index(list(rows), name=index)
    return table
