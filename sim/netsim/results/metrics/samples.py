"""What each replication says by itself, and what no replication can say: the keys ``samples`` and ``unknown``."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import islice

from netsim.core.stats.intervals import Estimate
from netsim.network.model.entities import Model
from netsim.results.metrics.resources import LIMITING, ResourceStatistics
from netsim.results.metrics.workloads import WorkloadNumbers

#: Digits of a sample: differences of a thousandth keep four of them.
DIGITS = 7

Samples = dict[str, list[float | None]]


def samples(
    model: Model, workloads: Mapping[str, WorkloadNumbers], stations: ResourceStatistics, most: int
) -> Samples:
    """The numbers of each replication, in their order, by the path of the estimate that they belong to.

    Of stations, the ``most`` busiest that can be a bottleneck; those of a node's cores and card go by the node.
    """
    by_key: Samples = {}
    for name, workload in workloads.items():
        for key, values in workload.samples.items():
            by_key[f"workloads.{name}.{key}"] = _short(values)
    alias = {}
    for node in model.nodes.values():
        if not node.is_guest:
            alias[node.cpu_resource] = f"nodes.{node.name}.cpu"
        for names, way in ((node.tx_resources, "nic_tx"), (node.switch_resources, "nic_rx")):
            busiest = max(names, key=stations.use)  # of a bond's cables, as its node is told
            alias[busiest] = f"nodes.{node.name}.{way}"
    for name, station in islice(stations.items(), most):
        if station.kind in LIMITING:
            path = alias.get(name, f"stations.{name}.utilisation")
            by_key[path] = _short(station.samples["utilisation"])
            by_key[f"stations.{name}.wait_s.mean"] = _short(station.samples["wait_s.mean"])
    return by_key


def _short(values: Sequence[float | None]) -> list[float | None]:
    return [None if x is None else float(f"{x:.{DIGITS}g}") for x in values]


def unknown(
    workloads: Mapping[str, WorkloadNumbers], stations: ResourceStatistics
) -> dict[str, str]:
    """Why numbers, or their intervals, are null: a reason by path. Stations of the same reason count together."""
    reasons: dict[str, str] = {}
    for name, workload in workloads.items():
        for key, estimate in workload.estimates().items():
            if estimate.reason is not None:
                reasons[f"workloads.{name}.{key}"] = _told(estimate)
    for key, estimate, count in stations.unknown():
        path = f"stations.*.{key}"
        text = f"{_told(estimate)} ({count} station{'' if count == 1 else 's'})"
        reasons[path] = f"{reasons[path]}; {text}" if path in reasons else text
    return reasons


def _told(estimate: Estimate) -> str:
    what = "unknown" if estimate.value is None else "no interval"
    return f"{what}: {estimate.reason}"
