"""When a run has replications enough: a fixed number, or as many as a precision asks for, within a budget."""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from netsim.core.stats.sequential import INITIAL_REPLICATIONS, find_least_precise, plan_next_total
from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.workloads import compute_workload_samples
from netsim.results.schema.manifest import PrecisionReport

if TYPE_CHECKING:
    from netsim.results.records.run_record import RunRecord
    from netsim.scenario.schema.root import Scenario

#: The numbers of every workload that a precision is about; bulk transfers have goodput only.
ABOUT = ("throughput_per_s", "latency_s.mean", "latency_s.p99")
ABOUT_BULK = ("goodput_bps",)
MAX_REPLICATIONS = 100
MOST = 10_000

REACHED = "precision"
BY_COUNT = "max_runs"
BY_TIME = "max_time"
NOTHING = "no_data"


@dataclass(slots=True)
class Rounds:
    """Replications in rounds. Their sizes follow from the numbers alone, so they are the same for any ``jobs``; only
    the budget of time depends on the machine, and the result says when it was that."""

    total: int
    precision: float | None = None
    most: int = MAX_REPLICATIONS
    max_s: float | None = None
    began: float = field(default_factory=lambda: time.perf_counter())
    looks: list[int] = field(default_factory=list)
    worst: tuple[str, float] | None = None
    stopped: str = ""

    def over(self) -> bool:
        """Whether the time is over; the first round always ends."""
        return (
            bool(self.looks)
            and self.max_s is not None
            and time.perf_counter() - self.began >= self.max_s
        )

    def more(self, scenario: Scenario, records: Sequence[RunRecord]) -> bool:
        """Whether there is another round after ``records``; it goes up to ``total``."""
        if self.precision is None:
            return False
        self.looks.append(len(records))
        self.worst = find_least_precise(_measured(scenario, records))
        if self.worst is None:
            self.stopped = NOTHING
        elif self.worst[1] <= self.precision:
            self.stopped = REACHED
        elif len(records) >= self.most:
            self.stopped = BY_COUNT
        elif self.over():
            self.stopped = BY_TIME
        else:
            self.total = min(
                self.most, plan_next_total(len(records), self.worst[1], self.precision)
            )
            return True
        return False

    def cut(self, scenario: Scenario, records: Sequence[RunRecord]) -> None:
        """The time was over in the middle of a round: what is complete counts."""
        self.looks.append(len(records))
        self.worst, self.stopped = find_least_precise(_measured(scenario, records)), BY_TIME

    def build_report(self) -> PrecisionReport | None:
        """Return the precision that was reached, or None if no precision was requested."""
        if self.precision is None:
            return None
        metric, achieved = self.worst or (None, None)
        return PrecisionReport.model_validate(
            {
                "target": self.precision,
                "achieved": achieved,
                "metric": metric,
                "stopped_by": self.stopped,
                "runs_at_checks": self.looks,
            }
        )


def rounds(
    scenario: Scenario,
    replications: int | None,
    precision: float | None,
    max_replications: int | None,
    max_time_s: float | None,
) -> Rounds:
    """What to run; arguments replace the scenario's words. ``replications`` without a precision are exactly those.

    Raises ``ValueError`` for what is out of range.
    """
    count = scenario.runs if replications is None else replications
    if not 1 <= count <= MOST:
        raise ValueError(f"expected 1 to {MOST} replications, got {count}")
    if precision is None and replications is None:
        precision = scenario.precision
    if precision is None:
        return Rounds(count)
    if not 0 < precision < 1:
        raise ValueError(f"expected a precision between 0 and 1, got {precision}")
    if max_replications is None:
        max_replications = scenario.max_runs or MAX_REPLICATIONS
    if max_time_s is None and scenario.max_time is not None:
        max_time_s = scenario.max_time / PS_PER_S
    most = min(max_replications, MOST)
    return Rounds(min(max(count, INITIAL_REPLICATIONS), most), precision, most, max_time_s)


def _measured(scenario: Scenario, records: Sequence[RunRecord]) -> dict[str, list[float | None]]:
    samples_by_key = {}
    for name, load in scenario.load.items():
        samples = compute_workload_samples(
            [record.workloads[name] for record in records], records[0].duration_ps
        )
        for key in ABOUT if load.bulk is None else ABOUT_BULK:
            if None not in samples[key]:
                samples_by_key[f"workloads.{name}.{key}"] = samples[key]
    return samples_by_key
