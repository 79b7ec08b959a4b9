"""The numbers of stations and nodes, and which station is the bottleneck."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import takewhile
from typing import Any, NamedTuple

import numpy as np

from netsim.core.arrays import Floats, Ints
from netsim.core.stats.intervals import (
    COLUMN_SUFFIXES,
    MIN_BATCHES,
    REASON_NO_DATA,
    Estimate,
    estimate_mean,
)
from netsim.core.stats.quantiles import min_samples_for_quantile
from netsim.core.stats.vectorized import REASONS, EstimateArray
from netsim.core.stats.vectorized import estimate_column_means as across_columns
from netsim.core.stats.vectorized import estimate_columns_by_batch_means as batch_means_columns
from netsim.core.stats.vectorized import make_unknown_estimates as unknown_columns
from netsim.core.time_units import PS_PER_S
from netsim.network.linux.cpu_speed import threads_give
from netsim.network.model.entities import Model, SwarmNode
from netsim.network.path.routes import link_specs
from netsim.results.metrics.resource_columns import ResourceColumns
from netsim.results.records.histogram import compute_sparse_quantile
from netsim.results.records.resource_table import ResourceTable
from netsim.results.records.run_record import RunRecord

#: Kind of the stations ``NODE/cpu``: all cores of a node together.
NODE_CPU = "node_cpu"
#: What can be the bottleneck; a core alone is not, its node's cores together are.
LIMITING = (NODE_CPU, "nic_tx", "nic_rx", "switch", "workers")


@dataclass(slots=True)
class StationNumbers:
    """One station over all replications; ``drops`` is their sum (count), ``servers`` its width."""

    name: str
    kind: str
    node: str
    servers: int
    utilisation: Estimate
    wait_mean_s: Estimate
    wait_p99_s: Estimate
    drops: int
    drops_each: list[int] = field(default_factory=list)
    #: The number of each replication by the name of its estimate: ``utilisation``, ``wait_s.mean``.
    samples: dict[str, list[float | None]] = field(default_factory=dict)

    def to_dict(self) -> dict[str, object]:
        """As in ``result.json``."""
        return {
            "kind": self.kind,
            "node": self.node,
            "utilisation": self.utilisation.to_dict(),
            "wait_s": {"mean": self.wait_mean_s.to_dict(), "p99": self.wait_p99_s.to_dict()},
            "drops": self.drops,
        }


@dataclass(slots=True)
class NodeNumbers:
    """One node: shares of its cores and of its card's line rate in each direction (of a bond, of its busiest cable), tasks
    (count)."""

    name: str
    cpu: Estimate
    nic_tx: Estimate
    nic_rx: Estimate
    tasks: int
    conntrack_peak: int

    def to_dict(self) -> dict[str, object]:
        """As in ``result.json``."""
        return {
            "cpu": self.cpu.to_dict(),
            "nic_tx": self.nic_tx.to_dict(),
            "nic_rx": self.nic_rx.to_dict(),
            "tasks": self.tasks,
            "conntrack_peak": self.conntrack_peak,
        }


class Bottleneck(NamedTuple):
    """The busiest station, its utilisation, and the share of load that would still fit (1/u - 1)."""

    station: str | None
    utilisation: Estimate
    headroom: Estimate

    def to_dict(self) -> dict[str, object]:
        """As in ``result.json``."""
        return {
            "station": self.station,
            "utilisation": self.utilisation.to_dict(),
            "headroom": self.headroom.to_dict(),
        }


def list_resource_names(model: Model) -> Iterator[str]:
    """Every station that a run of this model has, as expectations may name them."""
    yield from link_specs(model)
    machines = {node.machine: node.machine_cores for node in model.nodes.values()}
    for name, cores in machines.items():
        yield from (f"{name}/cpu", *(f"{name}/cpu{k}" for k in range(cores)))
    for node in model.nodes.values():
        yield from (f"{node.name}/{node.nic.name}.rx{q}" for q in range(node.rx_queues))
        if node.uses_rps:
            yield from (
                f"{node.name}/backlog{k}" for k in range(min(node.cores, node.machine_cores))
            )
    yield from (f"{task}/workers" for task in model.tasks)


class ResourceStatistics(Mapping[str, StationNumbers]):
    """All stations over all replications, the busiest first: columns, of which a `StationNumbers` is made for who asks for one."""

    def __init__(self, records: Sequence[RunRecord], brief: bool) -> None:
        tables = [_with_nodes(ResourceTable.of(record.stations), brief) for record in records]
        self._tables, self._brief = tables, brief
        names = tables[0].names
        if any(table.names != names for table in tables):
            names = list(dict.fromkeys(name for table in tables for name in table.names))
        #: Of each replication, where the stations stand in its table; -1: it had no such one.
        self._rows = [
            np.arange(len(names))
            if table.names is names or table.names == names
            else np.array([table.places.get(name, -1) for name in names], np.int64)
            for table in tables
        ]
        self._shares, self._waits = (
            np.array(rows)
            for rows in zip(*map(self._shares_and_waits, range(len(tables)), records), strict=True)
        )
        self.utilisation = self._utilisation(records).within(0, 1)
        self.wait_mean_s = across_columns(self._waits).within(0)
        busy = np.nan_to_num(self.utilisation.value)
        self._busy, self._names = busy.tolist(), names
        by_name = np.array(sorted(range(len(names)), key=names.__getitem__), np.int64)
        self._order: list[int] = by_name[np.argsort(-busy[by_name], kind="stable")].tolist()
        self._drops = np.array(
            [self._column(replication, "drops") for replication in range(len(tables))]
        )
        self._places = dict(zip(names, range(len(names)), strict=True))
        drops = np.sum(self._drops, axis=0)
        self._dropped = {names[k]: int(drops[k]) for k in np.flatnonzero(drops)}
        self._made: dict[str, StationNumbers] = {}

    def _column(self, replication: int, name: str) -> Ints:
        """One of a replication's counts, 0 of stations that it did not have."""
        rows, column = self._rows[replication], self._tables[replication].column(name)
        return np.where(rows >= 0, column[rows], 0)

    def _shares_and_waits(self, replication: int, record: RunRecord) -> tuple[Floats, Floats]:
        """Busy shares of the measured period, and mean waits (s)."""
        busy, servers = (
            self._column(replication, "busy_ps"),
            np.maximum(self._column(replication, "servers"), 1),
        )
        waits = self._column(replication, "waits")
        with np.errstate(invalid="ignore"):
            mean = (
                self._column(replication, "wait_sum_ps") / np.where(waits, waits, np.nan) / PS_PER_S
            )
        return busy / (float(record.duration_ps) * servers), mean

    def _utilisation(self, records: Sequence[RunRecord]) -> EstimateArray:
        """Busy share of the measured period over all servers; a station that did not exist was idle."""
        if self._brief:
            estimates = unknown_columns(self._shares.shape[1])
            estimates.value = self._shares.sum(axis=0) / len(self._shares)
            return estimates
        if len(records) > 1:
            return across_columns(self._shares)
        table, record = self._tables[0], records[0]
        estimates = batch_means_columns(self._shares[0], _busy_batches(table, record))
        if not table.sliced.all():
            short = batch_means_columns(self._shares[0], np.zeros((0, 0)))
            for name in ("low", "high", "reason"):
                setattr(
                    estimates,
                    name,
                    np.where(table.sliced, getattr(estimates, name), getattr(short, name)),
                )
        return estimates

    def __getitem__(self, name: str) -> StationNumbers:
        if name not in self._made:
            number = self._places[name]
            stands = self._stands(number)
            table, row = stands[0]
            drops = self._drops[:, number].tolist()
            self._made[name] = StationNumbers(
                name=name,
                kind=table.kinds[row],
                node=table.nodes[row],
                servers=int(table.column("servers")[row]),
                utilisation=self.utilisation[number],
                wait_mean_s=self.wait_mean_s[number],
                wait_p99_s=Estimate() if self._brief else _wait_p99(stands),
                drops=sum(drops),
                drops_each=drops,
                samples={
                    "utilisation": self._shares[:, number].tolist(),
                    "wait_s.mean": [None if x != x else x for x in self._waits[:, number].tolist()],
                },
            )
        return self._made[name]

    def _stands(self, number: int) -> list[tuple[ResourceTable, int]]:
        """The tables of the replications that had a station, and its row in each."""
        tables = zip(self._tables, self._rows, strict=True)
        return [(table, rows[number]) for table, rows in tables if rows[number] >= 0]

    def use(self, name: str) -> float:
        """How busy a station is; 0 of one that there is not."""
        number = self._places.get(name)
        return 0.0 if number is None else float(self._busy[number])

    def estimate(self, name: str) -> Estimate:
        """The same with its interval."""
        return self.utilisation[self._places[name]] if name in self._places else Estimate()

    def drops(self, name: str) -> int:
        """What was dropped at a station in all replications."""
        return self._dropped.get(name, 0)

    def of_kind(self, kind: str) -> list[str]:
        """The names of all of a kind, the busiest first."""
        kinds = self._first("kinds")
        return [self._names[k] for k in self._order if kinds[k] == kind]

    def __iter__(self) -> Iterator[str]:
        return map(self._names.__getitem__, self._order)

    def __len__(self) -> int:
        return len(self._names)

    def __contains__(self, name: object) -> bool:
        return name in self._places

    def columns(self, most: int | None = None) -> ResourceColumns:
        """Each, or the ``most`` busiest."""
        order = self._order[:most]
        told = self._told_p99()
        p99s = [_wait_p99(self._stands(k)) if told[k] else NO_P99 for k in order]
        words = {"station": self._names, "kind": self._first("kinds"), "node": self._first("nodes")}
        columns: dict[str, list[Any]] = {
            name: [column[k] for k in order] for name, column in words.items()
        }
        columns["drops"] = np.sum(self._drops, axis=0)[order].tolist()
        for end, ending in COLUMN_SUFFIXES.items():
            columns[f"utilisation{ending}"] = self.utilisation.known(end, order)
            columns[f"wait_s_mean{ending}"] = self.wait_mean_s.known(end, order)
            columns[f"wait_s_p99{ending}"] = [getattr(one, end) for one in p99s]
        return ResourceColumns(columns)

    def _first(self, name: str) -> list[str]:
        """A column of words, of the first replication that had the station."""
        column: list[str] = getattr(self._tables[0], name)
        if len(column) == len(self._names):
            return column
        tables = list(zip(self._tables, self._rows, strict=True))
        return [
            next(getattr(t, name)[row[k]] for t, row in tables if row[k] >= 0)
            for k in range(len(self._names))
        ]

    def _fewest_waits(self) -> Ints:
        """Of the replications in which anybody came to a station; 0: in none."""
        waits = np.array(
            [self._column(replication, "waits") for replication in range(len(self._tables))]
        )
        fewest = np.where(waits > 0, waits, np.iinfo(np.int64).max).min(axis=0)
        return np.where(waits.any(axis=0), fewest, 0)

    def _told_p99(self) -> list[bool]:
        """Whether every replication has visits enough to tell the 99th percentile of the waiting."""
        if self._brief:
            return [False] * len(self._names)
        enough: list[bool] = (self._fewest_waits() >= min_samples_for_quantile(0.99)).tolist()
        return enough

    def unknown(self) -> list[tuple[str, Estimate, int]]:
        """Why estimates, or their intervals, are null: its name, one such estimate and how many they are, in the order of stations."""
        reasons: dict[tuple[int, int], tuple[str, Estimate, int]] = {}
        order = np.array(self._order, np.int64)
        columns = [("utilisation", self.utilisation), ("wait_s.mean", self.wait_mean_s)]
        for number, (name, column) in enumerate(columns):
            for reason in sorted({*column.reason.tolist()}):
                if REASONS[reason] not in (None, REASON_NO_DATA):
                    places = np.flatnonzero(column.reason[order] == reason)
                    reasons[int(places[0]), number] = (
                        name,
                        column[int(order[places[0]])],
                        len(places),
                    )
        fewest, enough = self._fewest_waits()[order], np.array(self._told_p99(), np.bool_)[order]
        replications = sum(self._column(k, "waits") > 0 for k in range(len(self._tables)))
        alone = enough & (np.asarray(replications)[order] == 1)
        for which in ((fewest > 0) & ~enough, alone):
            places = np.flatnonzero(which)
            if len(places) and not self._brief:
                one = self[self._names[order[places[0]]]].wait_p99_s
                reasons[int(places[0]), len(columns)] = "wait_s.p99", one, len(places)
        return [reasons[place] for place in sorted(reasons)]


#: Of a station with too few visits for it.
NO_P99 = Estimate()


def station_numbers(records: Sequence[RunRecord], brief: bool = False) -> ResourceStatistics:
    """Every station, and ``NODE/cpu`` for all cores of a node together; the busiest first. ``brief``: values without intervals, and
    no percentiles of waiting."""
    return ResourceStatistics(records, brief)


def _with_nodes(table: ResourceTable, brief: bool) -> ResourceTable:
    """With a station for all cores of each node together."""
    cores = [number for number, kind in enumerate(table.kinds) if kind == "cpu"]
    nodes = list(dict.fromkeys(table.nodes[core] for core in cores))
    places = {node: place for place, node in enumerate(nodes)}
    whose = np.array([places[table.nodes[core]] for core in cores], np.int64)
    counts = np.zeros((len(table.counts), len(nodes)), np.int64)
    slices = np.zeros((len(nodes), 0 if brief else table.slices.shape[1]), np.int64)
    np.add.at(counts.T, whose, table.counts[:, cores].T)
    if brief:
        return ResourceTable(
            table.names + [f"{node}/cpu" for node in nodes],
            table.kinds + [NODE_CPU] * len(nodes),
            table.nodes + nodes,
            np.hstack([table.counts, counts]),
            np.zeros((len(table.names) + len(nodes), 0), np.int64),
            np.zeros(len(table.names) + len(nodes), np.bool_),
            np.zeros((0, 3), np.int64),
        )
    np.add.at(slices, whose, table.slices[cores])
    new = np.full(len(table.names), -1)
    new[cores] = len(table.names) + whose
    waits = table.histogram[new[table.histogram[:, 0]] >= 0]
    waits[:, 0] = new[waits[:, 0]]
    sliced = np.zeros(len(nodes), np.bool_)
    np.logical_or.at(sliced, whose, table.sliced[cores])
    return ResourceTable(
        table.names + [f"{node}/cpu" for node in nodes],
        table.kinds + [NODE_CPU] * len(nodes),
        table.nodes + nodes,
        np.hstack([table.counts, counts]),
        np.vstack([table.slices, slices]),
        np.append(table.sliced, sliced),
        np.vstack([table.histogram, waits[np.argsort(waits[:, 0], kind="stable")]]),
    )


def _busy_batches(table: ResourceTable, record: RunRecord) -> Floats:
    """Utilisation in 20 equal groups of whole slices, a row each; none if there are fewer slices."""
    whole = min(table.slices.shape[1], record.duration_ps // max(record.slice_ps, 1))
    size = whole // MIN_BATCHES
    if size == 0:
        return np.zeros((0, len(table.names)))
    # Slice by slice: NumPy is slow in adding up thousands of very short rows.
    busy = sum(table.slices[:, first : MIN_BATCHES * size : size] for first in range(size))
    shares: Floats = np.ascontiguousarray(np.transpose(busy)) / (
        float(size * record.slice_ps) * np.maximum(table.column("servers"), 1)
    )
    return shares


def _wait_p99(stands: Sequence[tuple[ResourceTable, int]]) -> Estimate:
    """The 99th percentile of the waiting, where every replication has visits enough to tell it."""
    waits = [int(table.column("waits")[row]) for table, row in stands]
    fewest, least = (
        min((count for count in waits if count), default=0),
        min_samples_for_quantile(0.99),
    )
    if fewest < least:
        text = f"fewer than {least} visits in a replication do not tell p99"
        return Estimate(reason=text if fewest else REASON_NO_DATA)
    p99s = (compute_sparse_quantile(table.waits(row), 0.99) for table, row in stands)
    return estimate_mean(None if ps is None else ps / PS_PER_S for ps in p99s).within(0)


def find_bottleneck(
    stations: Iterable[StationNumbers], smt: Mapping[str, tuple[int, float]] | None = None
) -> Bottleneck:
    """The first of the ``stations``, which begin with the busiest, that can limit the load; none while all are idle. ``smt``: by station, how many hardware
    threads it has, and the speed of each of two on one core: what is idle there does less than what is busy."""
    busy = takewhile(lambda station: station.utilisation.value, stations)
    busiest = next((station for station in busy if station.kind in LIMITING), None)
    if busiest is None:
        return Bottleneck(None, Estimate(), Estimate())
    kind = (smt or {}).get(busiest.name, (1, 1.0))

    def headroom(share: float) -> float:
        return (
            threads_give(1, *kind) / threads_give(share, *kind) - 1 if share > 0 else float("inf")
        )

    room = busiest.utilisation.falling(headroom)
    if room.high is not None and room.high == float("inf"):
        room = Estimate(room.value)
    return Bottleneck(busiest.name, busiest.utilisation, room)


def node_numbers(
    model: Model, stations: ResourceStatistics, records: Sequence[RunRecord]
) -> dict[str, NodeNumbers]:
    """Every node, in the order of the scenario."""
    tasks = dict.fromkeys(model.nodes, 0)
    for task in model.tasks.values():
        tasks[task.node.name] += 1

    def busiest(names: Sequence[str]) -> Estimate:
        return stations.estimate(max(names, key=stations.use))

    def one(node: SwarmNode) -> NodeNumbers:
        peak = max((record.conntrack_peak.get(node.name, 0) for record in records), default=0)
        return NodeNumbers(
            name=node.name,
            cpu=stations.estimate(node.cpu_resource),
            nic_tx=busiest(node.tx_resources),
            nic_rx=busiest(node.switch_resources),
            tasks=tasks[node.name],
            conntrack_peak=peak,
        )

    return {name: one(node) for name, node in model.nodes.items()}
