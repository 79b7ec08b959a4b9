"""The metrics of all resources in columns, as in `resources.csv`.

A large cluster has tens of thousands of resources, so a `ResourceMetrics` is only created for
those that are looked up.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import cached_property
from typing import Any

from netsim.core.stats.intervals import COLUMN_SUFFIX_BY_ESTIMATE_FIELD, Estimate
from netsim.results.schema.resources import ResourceMetrics

_METRICS_WITH_INTERVALS = ("utilization", "wait_s_mean", "wait_s_p99")
ESTIMATE_COLUMNS = tuple(
    name + suffix
    for name in _METRICS_WITH_INTERVALS
    for suffix in COLUMN_SUFFIX_BY_ESTIMATE_FIELD.values()
)
RESOURCE_COLUMNS = ("resource", "kind", "node", *ESTIMATE_COLUMNS, "drops")

#: A list of values for each of `RESOURCE_COLUMNS`. An unknown number is None.
ValuesByColumn = dict[str, list[Any]]


def convert_resource_metrics_to_columns(resources: Mapping[str, ResourceMetrics]) -> ValuesByColumn:
    """Convert the metrics of each resource into a table with one list of values per column."""
    columns: ValuesByColumn = {name: [] for name in RESOURCE_COLUMNS}
    for name, resource in resources.items():
        estimates = resource.utilization, resource.wait_s["mean"], resource.wait_s["p99"]
        numbers = (
            getattr(estimate, end)
            for estimate in estimates
            for end in COLUMN_SUFFIX_BY_ESTIMATE_FIELD
        )
        row = name, resource.kind, resource.node, *numbers, resource.drops
        for column, value in zip(columns.values(), row, strict=True):
            column.append(value)
    return columns


class ColumnarResourceMetrics(Mapping[str, ResourceMetrics]):
    """The metrics of all resources by name, the busiest first."""

    def __init__(self, build_resources_csv_columns: Callable[[], ValuesByColumn]) -> None:
        """Store the function that builds the columns when they are first needed."""
        self._build_columns = build_resources_csv_columns

    @cached_property
    def columns(self) -> ValuesByColumn:
        """The values of all resources by column, in the order of `RESOURCE_COLUMNS`."""
        columns = self._build_columns()
        return {name: columns[name] for name in RESOURCE_COLUMNS}

    @cached_property
    def _row_by_name(self) -> dict[str, int]:
        return {name: row for row, name in enumerate(self)}

    def __getitem__(self, name: str) -> ResourceMetrics:
        """Assemble the metrics of one resource from its row."""
        row = self._row_by_name[name]
        columns = self.columns
        utilization, mean, p99 = (
            Estimate(
                *(
                    columns[estimate + suffix][row]
                    for suffix in COLUMN_SUFFIX_BY_ESTIMATE_FIELD.values()
                )
            )
            for estimate in _METRICS_WITH_INTERVALS
        )
        return ResourceMetrics(
            kind=columns["kind"][row],
            node=columns["node"][row],
            utilization=utilization,
            wait_s={"mean": mean, "p99": p99},
            drops=columns["drops"][row],
        )

    def __iter__(self) -> Iterator[str]:
        """Iterate over the resource names, the busiest first."""
        return iter(self.columns["resource"])

    def __len__(self) -> int:
        """Return the number of resources."""
        return len(self.columns["resource"])

    def iter_rows(self, *columns: str) -> Iterator[tuple[Any, ...]]:
        """Yield the values of the named columns for each resource, without creating objects."""
        return zip(*(self.columns[name] for name in columns), strict=True)
