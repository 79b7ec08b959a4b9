"""The numbers of a run that expectations, verdicts and advice read, before anything is written down."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

from netsim.network.model.entities import Model
from netsim.results.metrics.failovers import failover_misses, failover_numbers
from netsim.results.metrics.recovery import Miss
from netsim.results.metrics.resources import (
    Bottleneck,
    NodeNumbers,
    ResourceStatistics,
    find_bottleneck,
    node_numbers,
    station_numbers,
)
from netsim.results.metrics.workloads import WorkloadNumbers, compute_workload_metrics
from netsim.results.records.run_record import RunRecord


@dataclass(frozen=True)
class RunMetrics:
    """Everything that an expectation can read of ``records``. ``failovers``: number -> seconds, one per replication; ``misses``: number -> the
    events that it never came after, for each replication."""

    model: Model
    records: Sequence[RunRecord]
    workloads: Mapping[str, WorkloadNumbers]
    stations: ResourceStatistics
    bottleneck: Bottleneck
    failovers: Mapping[str, Sequence[float | None]]
    misses: Mapping[str, Sequence[Sequence[Miss]]]

    @cached_property
    def nodes(self) -> Mapping[str, NodeNumbers]:
        """Every node, in the order of the scenario."""
        return node_numbers(self.model, self.stations, self.records)


def compute_run_metrics(
    model: Model, records: Sequence[RunRecord], brief: bool = False
) -> RunMetrics:
    """Of complete replications of the model's scenario. ``brief``: stations without intervals, and nothing for drawings."""
    stations = station_numbers(records, brief)
    smt = {
        node.cpu_resource: (node.cores, node.smt_speed)
        for node in model.nodes.values()
        if node.smt_speed is not None
    }
    return RunMetrics(
        model,
        records,
        {
            name: compute_workload_metrics(name, load, records, brief)
            for name, load in model.scenario.load.items()
        },
        stations,
        find_bottleneck(stations.values(), smt),
        failover_numbers(records),
        failover_misses(records),
    )
