"""The utilization and waiting times of resources and nodes."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from statistics import fmean
from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Float64Array, Int64Array
from netsim.core.criteria import MIN_SIGNIFICANT_Z_SCORE, SATURATED_UTILIZATION
from netsim.core.messages import message
from netsim.core.paging import Pageable
from netsim.core.stats.intervals import (
    COLUMN_SUFFIX_BY_ESTIMATE_FIELD,
    MIN_BATCHES_FOR_INTERVAL,
    REASON_NO_DATA,
    Estimate,
    estimate_mean,
)
from netsim.core.stats.quantiles import min_samples_for_quantile
from netsim.core.stats.vectorized import MISSING_ESTIMATE_REASONS, EstimateArray
from netsim.core.stats.vectorized import estimate_column_means as across_columns
from netsim.core.stats.vectorized import estimate_columns_by_batch_means as batch_means_columns
from netsim.core.stats.vectorized import make_unknown_estimates as unknown_columns
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model, SwarmNode
from netsim.network.path.routes import build_link_specs_by_resource_name
from netsim.results.metrics.resource_columns import ValuesByColumn
from netsim.results.metrics.task_limits import add_cpu_limit_and_pool_resources
from netsim.results.records.histogram import get_bucket_midpoint
from netsim.results.records.latency import find_quantile_bucket, ps_to_seconds
from netsim.results.records.resource_table import ResourceTable
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.base import SamplesByMetric
from netsim.results.schema.resources import NodeMetrics, ResourceMetrics

#: The kind of the resource `NODE/cpu`, which stands for all CPUs of a node together.
RESOURCE_KIND_NODE_CPU = "node_cpu"
#: The kinds of resources that can be the bottleneck. A single CPU cannot, since work moves on.
HARDWARE_RESOURCE_KINDS = (
    RESOURCE_KIND_NODE_CPU,
    "cpu_limit",
    "threads",
    "nic_tx",
    "nic_rx",
    "switch",
)
BOTTLENECK_RESOURCE_KINDS = (*HARDWARE_RESOURCE_KINDS, "workers", "pool")
MIN_WAIT_SAMPLES_FOR_P99 = min_samples_for_quantile(0.99)


#: The work of this many jobs varies by about 2%, the gap between saturation and 100%.
MIN_JOBS_TO_SHOW_SATURATION = 2500
#: With this many, the busiest resource of a run is more than just the unluckiest.
MIN_JOBS_TO_RANK = 250
#: The start and end of a period in each run. None at all stands for the whole runs.
PeriodByRun = Sequence[tuple[int, int]]


class Fullest(NamedTuple):
    """The resource that is closest to saturation, which can be another one in each run.

    Attributes:
        name: Of those that were the fullest in some run, the one that matters most.
        samples: The highest utilization in each run, from 0 to 1.
        hot_spots: The same among the resources that are busier than in the other runs by more than
            chance explains, or 0. A longer run would not lower these.
    """

    name: str
    samples: list[float]
    hot_spots: list[float]


class Busiest(NamedTuple):
    """The busiest of several resources, which can be another one in each run.

    Attributes:
        name: Of those that were the busiest in some run, the one with the highest mean.
        samples: The highest utilization in each run, from 0 to 1.
        utilization: Their mean, with its confidence interval.
        tied: The resources that took turns at being the busiest, if several did.
    """

    name: str
    samples: list[float]
    utilization: Estimate
    tied: tuple[str, ...] = ()

    @property
    def mean(self) -> float:
        """The mean of `samples`."""
        return self.utilization.value or 0.0


def list_resource_names(model: Model) -> Iterator[str]:
    """Yield the name of every resource that a run of the model has at its start."""
    yield from build_link_specs_by_resource_name(model)
    machines = {node.machine: node.physical_machine_core_count for node in model.nodes.values()}
    for name, cores in machines.items():
        yield from (f"{name}/cpu", *(f"{name}/cpu{core}" for core in range(cores)))
    for node in model.nodes.values():
        yield from (f"{node.name}/{node.nic.name}.rx{queue}" for queue in range(node.rx_queues))
        backlogs = min(node.cores, node.physical_machine_core_count) if node.uses_rps else 0
        yield from (f"{node.name}/backlog{core}" for core in range(backlogs))
    for name, task in model.tasks.items():
        yield from (f"{name}/workers", f"{name}/pool")
        if task.spec.resources.limits.cpus is not None:
            yield f"{name}/cpu_limit"
        if task.spec.work.threads is not None:
            yield f"{name}/threads"


class ResourceStatistics(Pageable, Mapping[str, ResourceMetrics]):
    """The metrics of all resources over all runs, by name, the busiest first.

    The numbers are kept in arrays with a column for each resource and, where needed, a row for each
    run. A resource that a run did not have, such as a replacement task, counts as idle in it.
    """

    def __init__(self, records: Sequence[RunRecord], *, brief: bool = False) -> None:
        """Compute the statistics of complete runs.

        Args:
            records: The runs.
            brief: Whether to skip the confidence intervals of utilization and the p99 of waiting.
        """
        tables = [
            add_node_cpu_totals(add_cpu_limit_and_pool_resources(run), brief=brief)
            for run in records
        ]
        names = tables[0].names
        if any(table.names != names for table in tables):
            names = list(dict.fromkeys(name for table in tables for name in table.names))
        self._tables, self._names, self._brief = tables, names, brief
        self._slice_ps = max(1, records[0].slice_ps)
        self._duration_ps = records[0].duration_ps
        self._up_shares = [{x: run.measure_up_share(x) for x in run.downtime_ps} for run in records]
        self._index_by_name = dict(zip(names, range(len(names)), strict=True))
        # For each run, the row of each resource in that run's table, or -1 if it has none.
        self._table_rows = [
            np.arange(len(names))
            if table.names == names
            else np.array([table.index_by_name.get(name, -1) for name in names], np.int64)
            for table in tables
        ]
        self._drops = self._get_counter_by_run("drops")
        self._waits = self._get_counter_by_run("waits")
        capacity_ps = float(records[0].duration_ps) * np.maximum(
            self._get_counter_by_run("servers"), 1
        )
        # CPU time that spans the end of the warm-up is apportioned approximately, so cap it.
        self._utilization_by_run = np.minimum(self._get_counter_by_run("busy_ps") / capacity_ps, 1)
        self._mean_wait_by_run_s = (
            self._get_counter_by_run("wait_sum_ps")
            / np.where(self._waits, self._waits, np.nan)
            / PS_PER_S
        )
        self._utilization = self._estimate_utilization(records).clip(0, 1)
        self._mean_wait_s = across_columns(self._mean_wait_by_run_s).clip(0)
        busy = np.nan_to_num(self._utilization.value)
        by_name = np.array(sorted(range(len(names)), key=names.__getitem__), np.int64)
        self._busiest_first: list[int] = by_name[np.argsort(-busy[by_name], kind="stable")].tolist()
        self._mean_utilization: list[float] = busy.tolist()
        self._total_drops: list[int] = self._drops.sum(axis=0).tolist()
        self._cache: dict[str, ResourceMetrics] = {}

    def _get_counter_by_run(self, counter: str) -> Int64Array:
        """Return one counter, such as `drops`, with a row per run and a column per resource."""
        pairs = zip(self._tables, self._table_rows, strict=True)
        return np.array(
            [np.where(rows >= 0, run.get_counter(counter)[rows], 0) for run, rows in pairs]
        )

    def _estimate_utilization(self, records: Sequence[RunRecord]) -> EstimateArray:
        by_run = self._utilization_by_run
        if self._brief:
            estimates = unknown_columns(by_run.shape[1])
            estimates.value = by_run.sum(axis=0) / len(by_run)
            return estimates
        if len(records) > 1:
            return across_columns(by_run)
        table = self._tables[0]
        estimates = batch_means_columns(by_run[0], _compute_batch_utilization(table, records[0]))
        if not table.has_busy_time_series.all():
            unbatched = batch_means_columns(by_run[0], np.zeros((0, 0)))
            estimates.low = np.where(table.has_busy_time_series, estimates.low, unbatched.low)
            estimates.high = np.where(table.has_busy_time_series, estimates.high, unbatched.high)
            estimates.reason = np.where(
                table.has_busy_time_series, estimates.reason, unbatched.reason
            )
        return estimates

    def __getitem__(self, name: str) -> ResourceMetrics:
        """Return the metrics of one resource, which are created on first use."""
        if name not in self._cache:
            index = self._index_by_name[name]
            table, row = self._find_table_rows_of_resource(index)[0]
            self._cache[name] = ResourceMetrics(
                kind=table.kinds[row],
                node=table.nodes[row],
                utilization=self._utilization[index],
                wait_s={"mean": self._mean_wait_s[index], "p99": self._estimate_wait_p99_s(index)},
                drops=self._total_drops[index],
            )
        return self._cache[name]

    def __iter__(self) -> Iterator[str]:
        """Iterate over the resource names, the busiest first."""
        return map(self._names.__getitem__, self._busiest_first)

    def __len__(self) -> int:
        """Return the number of resources."""
        return len(self._names)

    def __contains__(self, name: object) -> bool:
        """Return whether the resource exists, without creating its metrics."""
        return name in self._index_by_name

    def get_table(self, run: int) -> ResourceTable:
        """Return the counters of one run, including the totals of each node's CPUs."""
        return self._tables[run]

    def get_kind(self, name: str) -> str:
        """Return the kind of a resource, such as "cpu", without creating its metrics."""
        table, row = self._find_table_rows_of_resource(self._index_by_name[name])[0]
        return table.kinds[row]

    def get_utilization(self, name: str) -> float:
        """Return a resource's mean utilization from 0 to 1, or 0 if it does not exist."""
        index = self._index_by_name.get(name)
        return 0.0 if index is None else self._mean_utilization[index]

    def estimate_utilization(self, name: str) -> Estimate:
        """Return a resource's utilization with its confidence interval.

        The estimate is empty if no resource has this name.
        """
        index = self._index_by_name.get(name)
        return Estimate() if index is None else self._utilization[index]

    def count_drops(self, name: str) -> int:
        """Return how many packets or jobs a resource dropped, summed over all runs.

        Return 0 if no resource has this name.
        """
        index = self._index_by_name.get(name)
        return 0 if index is None else self._total_drops[index]

    def get_per_run_metric_values(self, name: str) -> SamplesByMetric:
        """Return the `utilization`, `wait_s.mean` and `drops` of a resource in each run."""
        index = self._index_by_name[name]
        waits_s = self._mean_wait_by_run_s[:, index].tolist()
        return {
            "utilization": self._utilization_by_run[:, index].tolist(),
            "wait_s.mean": [None if math.isnan(wait_s) else wait_s for wait_s in waits_s],
            "drops": self._drops[:, index].tolist(),
        }

    def measure_busiest(self, names: Iterable[str], periods_ps: PeriodByRun = ()) -> Busiest:
        """Find the busiest of some resources in each run, or in a period of each run.

        A resource that does not exist is idle.
        """
        names = list(names)
        if not (known := [name for name in names if name in self]):
            return Busiest(names[0] if names else "", [0.0] * len(self._tables), Estimate())
        by_run = self._utilization_by_run
        if periods_ps:
            by_run = np.array([self._measure_part(*x)[run] for run, x in enumerate(periods_ps)])
        by_run = np.minimum(by_run[:, [self._index_by_name[name] for name in known]], 1)
        winners = sorted({known[column] for column in by_run.argmax(axis=1)})
        name = self.find_busiest(winners)
        samples = by_run.max(axis=1).tolist()
        tied = tuple(winners) if len(winners) > 1 else ()
        if not (tied or periods_ps):
            return Busiest(name, samples, self.estimate_utilization(name))
        return Busiest(name, samples, estimate_mean(samples).clip(0, 1), tied)

    def measure_mean(self, names: Iterable[str]) -> list[float]:
        """Return the mean utilization of some resources in each run, while their nodes were up."""
        columns = [self._index_by_name[name] for name in names]
        nodes = self._merge_kinds_or_nodes_across_runs("nodes")
        totals = self._utilization_by_run[:, columns].sum(axis=1).tolist()
        counts = (sum(run.get(nodes[x], 1.0) for x in columns) for run in self._up_shares)
        return [total / (count or 1) for total, count in zip(totals, counts, strict=True)]

    def find_fullest(self, names: Sequence[str], since_ps: int, until_ps: int) -> Fullest | None:
        """Return the resource closest to saturation, and its utilization in a part of each run.

        Among many resources with few jobs each, one is always busy by chance. A run therefore has
        its own busiest resource only among hot spots and those with many jobs. With fewer jobs, the
        highest value is too high, and that of a resource which was chosen in the other half of the
        run is too low (van Hasselt, NeurIPS 2010), so their mean is taken.
        """
        if not names:
            return None
        columns = [self._index_by_name[x] for x in names]
        middle_ps = (since_ps + until_ps) // 2
        by_run = self._measure_part(since_ps, until_ps)[:, columns]
        jobs = self._waits[:, columns] * ((until_ps - since_ps) / self._duration_ps)
        runs = np.arange(len(by_run))
        totals = by_run.sum(axis=0)
        others = (totals - by_run) / runs[-1] if runs[-1] else by_run
        # The work of n jobs with Poisson arrivals and exponential sizes has a variance of 2 / n.
        noise = MIN_SIGNIFICANT_Z_SCORE * by_run * np.sqrt(2 / jobs.clip(1))
        hot = by_run * (by_run - others > noise)
        is_eligible = (jobs >= MIN_JOBS_TO_SHOW_SATURATION) | (hot > 0)
        is_eligible[:, totals.argmax()] = True
        values = by_run * is_eligible
        is_ranked = jobs >= MIN_JOBS_TO_RANK
        if (is_ranked & ~is_eligible).any():
            early = self._measure_part(since_ps, middle_ps)[:, columns] * is_ranked
            late = self._measure_part(middle_ps, until_ps)[:, columns] * is_ranked
            crossed = (early[runs, late.argmax(axis=1)] + late[runs, early.argmax(axis=1)]) / 2
            top = runs, (by_run * is_ranked).argmax(axis=1)
            values[top] = np.maximum(values[top], (by_run[top] + crossed) / 2 * is_ranked[top])
        column = max(values.argmax(axis=1), key=lambda each: values[:, each].sum())
        if hot.max() >= SATURATED_UTILIZATION > values[:, column].mean():
            column = hot.max(axis=0).argmax()
        return Fullest(names[column], values.max(axis=1).tolist(), hot.max(axis=1).tolist())

    def _measure_part(self, since_ps: int, until_ps: int) -> Float64Array:
        """Return the utilizations in a part of each run. CPU limits and pools have only a total."""
        first = -(-since_ps // self._slice_ps)
        end = until_ps // self._slice_ps
        by_run: Float64Array = self._utilization_by_run.copy()
        if first < end and until_ps - since_ps < self._duration_ps:
            for values, table, rows in zip(by_run, self._tables, self._table_rows, strict=True):
                busy = table.busy_by_slice_ps[:, first:end].sum(axis=1) / self._slice_ps
                part = busy / (end - first) / np.maximum(table.get_counter("servers"), 1)
                np.copyto(values, part[rows], where=(rows >= 0) & table.has_busy_time_series[rows])
        return by_run

    def find_busiest(self, names: Iterable[str]) -> str:
        """Return the most utilized of the named resources."""
        return max(names, key=self.get_utilization)

    def list_by_kind(self, *wanted: str) -> list[str]:
        """Return the names of all resources of these kinds, the busiest first."""
        kinds = self._merge_kinds_or_nodes_across_runs("kinds")
        return [self._names[index] for index in self._busiest_first if kinds[index] in wanted]

    def build_resources_csv_columns(self) -> ValuesByColumn:
        """Return the metrics of all resources as the columns of `resources.csv`."""
        order = self._busiest_first
        unknown = Estimate()
        has_p99 = (self._min_wait_samples_per_run >= MIN_WAIT_SAMPLES_FOR_P99).tolist()
        p99s = [self._estimate_wait_p99_s(index) if has_p99[index] else unknown for index in order]
        unsorted: ValuesByColumn = {
            "resource": self._names,
            "kind": self._merge_kinds_or_nodes_across_runs("kinds"),
            "node": self._merge_kinds_or_nodes_across_runs("nodes"),
            "drops": self._total_drops,
        }
        columns = {name: [column[index] for index in order] for name, column in unsorted.items()}
        for end, suffix in COLUMN_SUFFIX_BY_ESTIMATE_FIELD.items():
            columns[f"utilization{suffix}"] = self._utilization.list_field_values_at_indices(
                end, order
            )
            columns[f"wait_s_mean{suffix}"] = self._mean_wait_s.list_field_values_at_indices(
                end, order
            )
            columns[f"wait_s_p99{suffix}"] = [getattr(p99, end) for p99 in p99s]
        return columns

    def group_missing_estimates_by_reason(self) -> Iterator[tuple[str, Estimate, int]]:
        """Count the resources whose metrics lack a value or a confidence interval, by reason.

        Unused resources are left out.

        Yields:
            The metric's path, the estimate of one such resource, and the number of such resources.
        """
        for path, column in ("utilization", self._utilization), ("wait_s.mean", self._mean_wait_s):
            for reason in sorted(set(column.reason.tolist())):
                if MISSING_ESTIMATE_REASONS[reason] not in (None, REASON_NO_DATA):
                    indices = np.flatnonzero(column.reason == reason)
                    yield path, column[int(indices[0])], len(indices)
        has_p99 = self._min_wait_samples_per_run >= MIN_WAIT_SAMPLES_FOR_P99
        is_used_in_one_run = (self._waits > 0).sum(axis=0) == 1
        for selected in (
            (self._min_wait_samples_per_run > 0) & ~has_p99,
            has_p99 & is_used_in_one_run,
        ):
            if selected.any():
                example = self._estimate_wait_p99_s(int(selected.argmax()))
                yield "wait_s.p99", example, int(selected.sum())

    def _find_table_rows_of_resource(self, index: int) -> list[tuple[ResourceTable, int]]:
        """Locate the resource at `index` in the `ResourceTable` of each run.

        Return a (table, row number) pair for each run in which the resource existed.
        """
        pairs = zip(self._tables, self._table_rows, strict=True)
        return [(table, rows[index]) for table, rows in pairs if rows[index] >= 0]

    def _merge_kinds_or_nodes_across_runs(self, attribute: str) -> list[str]:
        """Return a list with the kind of every resource, or with the node of every resource.

        `attribute` is "kinds" or "nodes". A resource that exists only in some runs takes its value
        from the first of those runs.
        """
        labels: list[str] = getattr(self._tables[0], attribute)
        later = (
            self._find_table_rows_of_resource(index)[0]
            for index in range(len(labels), len(self._names))
        )
        return labels + [getattr(table, attribute)[row] for table, row in later]

    @cached_property
    def _min_wait_samples_per_run(self) -> Int64Array:
        """The smallest number of wait time samples that each resource has in any run.

        Runs that did not use the resource are ignored. The number is 0 if no run used it.
        """
        fewest = np.where(self._waits > 0, self._waits, np.iinfo(np.int64).max).min(axis=0)
        return np.where(self._waits.any(axis=0), fewest, 0)

    def _estimate_wait_p99_s(self, index: int) -> Estimate:
        if self._brief:
            return Estimate()
        fewest = self._min_wait_samples_per_run[index]
        if fewest < MIN_WAIT_SAMPLES_FOR_P99:
            reason = (
                message("estimate.few_waits", needed=MIN_WAIT_SAMPLES_FOR_P99)
                if fewest
                else REASON_NO_DATA
            )
            return Estimate(reason=reason)
        rows = self._find_table_rows_of_resource(index)
        histograms = (table.count_waits_by_bucket(row) for table, row in rows)
        p99s_ps = (
            get_bucket_midpoint(find_quantile_bucket(each, 0.99))
            for each in histograms
            if each.any()
        )
        return estimate_mean(map(ps_to_seconds, p99s_ps)).clip(0)


def add_node_cpu_totals(table: ResourceTable, *, brief: bool) -> ResourceTable:
    """Return a copy of `table` with a row `NODE/cpu` for each node, which sums its cores.

    With `brief`, the histograms of waiting times are left out.
    """
    cores = [row for row, kind in enumerate(table.kinds) if kind == "cpu"]
    nodes = list(dict.fromkeys(table.nodes[core] for core in cores))
    index_by_node = {node: index for index, node in enumerate(nodes)}
    node_of_core = np.array([index_by_node[table.nodes[core]] for core in cores], np.int64)
    counts = np.zeros((len(table.counts), len(nodes)), np.int64)
    np.add.at(counts.T, node_of_core, table.counts[:, cores].T)
    names = table.names + [f"{node}/cpu" for node in nodes]
    merged = ResourceTable(
        names,
        table.kinds + [RESOURCE_KIND_NODE_CPU] * len(nodes),
        table.nodes + nodes,
        np.hstack([table.counts, counts]),
        np.zeros((len(names), 0), np.int64),
        np.zeros(len(names), np.bool_),
        np.zeros((0, 3), np.int64),
    )
    slices = np.zeros((len(nodes), table.busy_by_slice_ps.shape[1]), np.int64)
    np.add.at(slices, node_of_core, table.busy_by_slice_ps[cores])
    merged.busy_by_slice_ps = np.vstack([table.busy_by_slice_ps, slices])
    has_slices = np.zeros(len(nodes), np.bool_)
    np.logical_or.at(has_slices, node_of_core, table.has_busy_time_series[cores])
    merged.has_busy_time_series = np.append(table.has_busy_time_series, has_slices)
    if brief:
        return merged
    node_row = np.full(len(table.names), -1)
    node_row[cores] = len(table.names) + node_of_core
    waits = table.wait_histograms[node_row[table.wait_histograms[:, 0]] >= 0]
    waits[:, 0] = node_row[waits[:, 0]]
    merged.wait_histograms = np.vstack(
        [table.wait_histograms, waits[np.argsort(waits[:, 0], kind="stable")]]
    )
    return merged


def _compute_batch_utilization(table: ResourceTable, record: RunRecord) -> Float64Array:
    """Return each resource's utilization in 20 equal periods of a run, with a row per period.

    The result has no rows if the run is too short to be divided.
    """
    full_slices = min(
        table.busy_by_slice_ps.shape[1], record.duration_ps // max(record.slice_ps, 1)
    )
    size = full_slices // MIN_BATCHES_FOR_INTERVAL
    if size == 0:
        return np.zeros((0, len(table.names)))
    # Add strided columns, because NumPy is slow at summing thousands of very short rows.
    busy_ps = sum(
        table.busy_by_slice_ps[:, offset : MIN_BATCHES_FOR_INTERVAL * size : size]
        for offset in range(size)
    )
    capacity_ps = float(size * record.slice_ps) * np.maximum(table.get_counter("servers"), 1)
    utilization: Float64Array = np.ascontiguousarray(np.transpose(busy_ps)) / capacity_ps
    return utilization


def list_node_resources(node: SwarmNode, metric: str) -> Sequence[str]:
    """Return the resources behind a node's `cpu`, `nic_tx` or `nic_rx`."""
    resources_by_metric: dict[str, Sequence[str]] = {
        "cpu": [node.cpu_resource_name],
        "nic_tx": node.tx_queue_names_per_link,
        "nic_rx": node.switch_port_names_per_link,
    }
    return resources_by_metric[metric]


def compute_node_metrics(
    model: Model, resources: ResourceStatistics, records: Sequence[RunRecord]
) -> dict[str, NodeMetrics]:
    """Return the metrics of every node by name, in the order of the scenario."""
    task_counts = Counter(task.node.name for task in model.tasks.values())
    return {
        name: NodeMetrics(
            cpu=resources.estimate_utilization(node.cpu_resource_name),
            nic_tx=resources.measure_busiest(node.tx_queue_names_per_link).utilization,
            nic_rx=resources.measure_busiest(node.switch_port_names_per_link).utilization,
            tasks=task_counts[name],
            up_share=fmean(record.measure_up_share(name) for record in records),
            conntrack_peak=max(record.conntrack_peak.get(name, 0) for record in records),
        )
        for name, node in model.nodes.items()
    }
