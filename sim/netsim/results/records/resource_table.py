"""What all stations of a run have counted, in columns. Thousands of stations are a few arrays; a `StationRecord` is made for who asks for one."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Container, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property

import numpy as np
import numpy.typing as npt

from netsim.core.arrays import Ints
from netsim.results.records.run_record import ResourceRecord

#: The columns, as `StationRecord` names them; ``at_once``: waits of nothing at all.
RESOURCE_COUNTERS = (
    "servers",
    "busy_ps",
    "wait_sum_ps",
    "waits",
    "drops",
    "arrived",
    "served",
    "dropped",
    "inside",
    "bytes_sent",
    "at_once",
)


@dataclass(eq=False)
class ResourceTable(Mapping[str, ResourceRecord]):
    """Stations by name. ``counts``: a row for each of `RESOURCE_COUNTERS`; ``slices``: a row for each station, ``sliced``: whether it has any;
    ``histogram``: rows of station, bucket of waiting (above 0) and how often, in the order of stations; ``credit``: by name, what is left
    of it (bytes) and when somebody had to wait for it."""

    names: list[str]
    kinds: list[str]
    nodes: list[str]
    counts: Ints
    slices: Ints
    sliced: npt.NDArray[np.bool_]
    histogram: Ints
    credit: dict[str, tuple[int | None, int | None]] = field(default_factory=dict)
    _made: dict[str, ResourceRecord] = field(default_factory=dict, repr=False)

    @classmethod
    def of(cls, stations: Mapping[str, ResourceRecord]) -> ResourceTable:
        """Any stations in columns."""
        if isinstance(stations, ResourceTable):
            return stations
        rows = list(stations.values())
        waits = [
            (number, index, count)
            for number, one in enumerate(rows)
            for index, count in sorted(one.wait_histogram.items())
            if index
        ]
        slices = np.zeros(
            (len(rows), max((len(one.busy_by_slice_ps) for one in rows), default=0)), np.int64
        )
        for number, one in enumerate(rows):
            slices[number, : len(one.busy_by_slice_ps)] = one.busy_by_slice_ps
        counts = [[getattr(one, name) for one in rows] for name in RESOURCE_COUNTERS[:-1]]
        counts.append([one.wait_histogram.get(0, 0) for one in rows])
        credit = {
            name: (one.credit_left_bytes, one.credit_out_ps) for name, one in stations.items()
        }
        return cls(
            list(stations),
            [one.kind for one in rows],
            [one.node for one in rows],
            np.array(counts, np.int64),
            slices,
            np.array([bool(one.busy_by_slice_ps) for one in rows], np.bool_),
            np.array(waits, np.int64).reshape(-1, 3),
            {name: pair for name, pair in credit.items() if pair[0] is not None},
        )

    @cached_property
    def places(self) -> dict[str, int]:
        """The number of each station."""
        return {name: number for number, name in enumerate(self.names)}

    def column(self, name: str) -> Ints:
        """One of `RESOURCE_COUNTERS`, of all stations."""
        column: Ints = self.counts[RESOURCE_COUNTERS.index(name)]
        return column

    def busy_cores(self) -> dict[str, int]:
        """How long the cores of each machine were busy (ps)."""
        machines: dict[str, int] = {}
        for kind, node, busy in zip(
            self.kinds, self.nodes, self.column("busy_ps").tolist(), strict=True
        ):
            if kind == "cpu":
                machines[node] = machines.get(node, 0) + busy
        return machines

    def waits(self, number: int) -> dict[int, int]:
        """How often somebody waited how long at a station, by bucket."""
        first, end = (bisect_left(self.histogram[:, 0], row) for row in (number, number + 1))
        at_once, counts = int(self.counts[-1, number]), dict[int, int]()
        if at_once:
            counts[0] = at_once
        for _, index, count in self.histogram[first:end].tolist():
            counts[index] = counts.get(index, 0) + count
        return counts

    def __getitem__(self, name: str) -> ResourceRecord:
        if name not in self._made:
            self._made[name] = self._record(name)
        return self._made[name]

    def _record(self, name: str) -> ResourceRecord:
        number = self.places[name]
        counts = dict(zip(RESOURCE_COUNTERS[:-1], self.counts[:-1, number].tolist(), strict=True))
        left, out = self.credit.get(name, (None, None))
        return ResourceRecord(
            name,
            self.kinds[number],
            self.nodes[number],
            **counts,
            wait_histogram=self.waits(number),
            credit_left_bytes=left,
            credit_out_ps=out,
            busy_by_slice_ps=self.slices[number].tolist() if self.sliced[number] else [],
        )

    def __iter__(self) -> Iterator[str]:
        return iter(self.names)

    def __len__(self) -> int:
        return len(self.names)

    def __contains__(self, name: object) -> bool:
        return name in self.places

    def without(self, names: Container[str]) -> ResourceTable:
        """The others."""
        kept = [number for number, name in enumerate(self.names) if name not in names]
        if len(kept) == len(self.names):
            return self
        new, rows = np.full(len(self.names), -1), np.array(kept, np.int64)
        new[rows] = np.arange(len(kept))
        histogram = self.histogram[new[self.histogram[:, 0]] >= 0]
        histogram[:, 0] = new[histogram[:, 0]]
        return ResourceTable(
            [self.names[k] for k in kept],
            [self.kinds[k] for k in kept],
            [self.nodes[k] for k in kept],
            self.counts[:, rows],
            self.slices[rows],
            self.sliced[rows],
            histogram,
            self.credit,
        )
