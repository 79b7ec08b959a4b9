"""One variant of a scenario, simulated: its numbers, and whether it carries its load."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np
import numpy.typing as npt

from netsim.results.metrics.run_metrics import RunMetrics, compute_run_metrics
from netsim.results.records.resource_table import ResourceTable

if TYPE_CHECKING:
    from netsim.analysis.advice.bottlenecks.base import Suspect
    from netsim.network.model.entities import Model
    from netsim.results.records.run_record import RunRecord
    from netsim.scenario.schema.root import Scenario


#: Places that are at least so busy as the busiest may be what ends a capacity.
BUSY = 0.7
NORMAL_MEDIAN = 0.6745  # of a normal variable's distance from its mean, in standard deviations


def beside_the_line(slices: npt.NDArray[np.float64]) -> float:
    """The standard deviation around a load that rises and falls on lines, whose second differences are 0 but where it bends: from their median."""
    return float(np.median(np.abs(np.diff(slices, 2))) / NORMAL_MEDIAN / math.sqrt(6))


@dataclass
class Trial:
    """``scenario`` as it was simulated, with its model and complete replications. ``brief``: judged by values alone. ``short``: so
    many times what is carried was asked, by which changes have to be larger than what is in use tells. ``on_lines``: the load rose or fell
    meanwhile."""

    scenario: Scenario
    model: Model
    records: Sequence[RunRecord]
    brief: bool = True
    short: float = 1.0
    on_lines: bool = False

    @cached_property
    def numbers(self) -> RunMetrics:
        """What expectations read."""
        return compute_run_metrics(self.model, self.records, self.brief)

    @cached_property
    def suspects(self) -> list[Suspect]:
        """What can run out, the fullest first."""
        from netsim.analysis.advice.bottlenecks import find

        return find(self)

    def falling_short(self, short: float) -> Trial:
        """The same, known to carry only a part of what it is asked."""
        trial = Trial(self.scenario, self.model, self.records, self.brief, short)
        trial.__dict__["numbers"] = self.numbers
        return trial

    def expecting(self, scenario: Scenario) -> Trial:
        """The same for a scenario that differs in what it expects alone."""
        trial = Trial(scenario, self.model, self.records, self.brief)
        trial.__dict__["numbers"], trial.__dict__["suspects"] = self.numbers, self.suspects
        return trial

    @property
    def fullest(self) -> float:
        """How much of what is fullest is in use (1: all of it); 0 where nothing is."""
        return max((one.share for one in self.suspects), default=0.0)

    @cached_property
    def spread(self) -> float:
        """How far chance alone moves what busy places have to do, as a share: one standard error, by slices of time; at least that of
        as many requests that come at random."""
        table, places = (
            ResourceTable.of(self.records[0].stations),
            dict[tuple[str, str], list[int]](),
        )
        busy, servers = table.column("busy_ps"), table.column("servers")
        for row in np.flatnonzero(table.sliced & (busy > 0)).tolist():
            places.setdefault((table.nodes[row], table.kinds[row]), []).append(row)
        shares = {
            key: float(busy[rows].sum() / servers[rows].sum()) for key, rows in places.items()
        }
        requests = sum(int(load.fates.sum()) for load in self.records[0].workloads.values())
        moved = [1 / math.sqrt(max(1, requests))]
        for key, share in shares.items():
            if share >= BUSY * max(shares.values()):
                slices = table.slices[places[key]].sum(axis=0).astype(np.float64)
                deviation = (
                    beside_the_line(slices)
                    if self.on_lines and len(slices) > 2
                    else float(slices.std())
                )
                moved.append(deviation / float(slices.mean()) / math.sqrt(len(slices)))
        return max(moved)

    @cached_property
    def served(self) -> float:
        """Answers as a share of requests, of the workload that fares worst."""
        shares = [
            load.throughput_per_s.value / load.offered_per_s.value
            for load in self.numbers.workloads.values()
            if load.offered_per_s.value and load.throughput_per_s.value
        ]
        return min(shares, default=1.0)

    def seconds(self) -> float:
        """The measured time of one replication (s)."""
        return self.records[0].duration_ps / 1e12

    def rate_per_s(self, task: str) -> float:
        """Requests that came to a task's workers (1/s, mean over the replications)."""
        came = sum(waits.get(f"{task}/workers", 0) for waits in self._waits)
        return came / len(self.records) / self.seconds()

    @cached_property
    def _waits(self) -> list[dict[str, int]]:
        """How many came to each station, by replication."""
        tables = [ResourceTable.of(record.stations) for record in self.records]
        return [
            dict(zip(table.names, table.column("waits").tolist(), strict=True)) for table in tables
        ]
