"""The result of a search for the max load."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace

from netsim.analysis.capacity.bisection import SearchResult
from netsim.analysis.capacity.bottlenecks.base import BottleneckCandidate
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.rates import compute_load_rps
from netsim.core.stats.intervals import Estimate
from netsim.network.demand import compute_demand
from netsim.results.schema.summary import LowEndReason
from netsim.scenario.load_factor import list_counted_workloads


@dataclass
class MaxLoad:
    """The result of a search for the max load. Loads are multiples of the current load.

    Attributes:
        factor: The max load with its interval. The value is 0 if every load failed. It is None if
            no load failed; `low` is then the highest load tried. `low` is 0 if a lower load may
            only make the failure rarer.
        bracket: The loads between which the verdict changes.
        peaks: The experiments that each load had to pass.
        evidence: The worst evidence at each load that was tested.
        exhausted: The bottleneck, if it takes minutes to run out, so that a formula found it.
        is_costly: Whether each load had only one run, because that takes seconds.
        low_end_reason: Why the low end is below the highest load that passed, if it is.
        work_s: The work of the runs at the loads that were tested.
        is_confirmed: Whether a plain verdict has passed at the low end, or there is none to test.
    """

    factor: Estimate
    bracket: SearchResult
    peaks: Sequence[Experiment]
    evidence: dict[float, Evidence]
    exhausted: BottleneckCandidate | None = None
    is_costly: bool = False
    low_end_reason: LowEndReason | None = None
    work_s: float = 0.0
    is_confirmed: bool = False

    @property
    def sustained(self) -> float:
        """The estimated max load or, if no load failed, the highest that passed."""
        return self.factor.value or self.factor.low or 0.0

    @property
    def highest_pass(self) -> Evidence | None:
        """The evidence of the highest load that is known to pass."""
        return self.evidence.get(self.bracket.passing_bound or 0)

    @property
    def lowest_failure(self) -> Evidence | None:
        """The evidence of the lowest load, from the max load up, that was simulated and failed."""
        max_load = self.factor.value or 0
        return next((self.evidence[x] for x in self.list_failing_loads() if x >= max_load), None)

    @property
    def limiting_peak(self) -> Experiment:
        """The one of `peaks` that fails first."""
        decisive = self.lowest_failure or self.highest_pass or self.evidence[1.0]
        for experiment in self.peaks:
            if experiment.peak == decisive.experiment.peak:
                return experiment
        return self.peaks[0]

    def narrow(self) -> MaxLoad:
        """Return a copy whose interval ends at the lowest load that has clearly failed."""
        failed = (x for x, each in self.evidence.items() if each.runs and each.status == "fail")
        high = min((x for x in failed if x > self.sustained), default=math.inf)
        if not (self.factor.value and self.factor.high and high < self.factor.high):
            return self
        return replace(self, factor=replace(self.factor, high=high))

    def find_saturation(self) -> float | None:
        """Return the load from which a resource is full, unless the thresholds fail before that.

        The utilization law extends the highest load below it that was simulated.
        """
        margins = {load: each.capacity_margin for load, each in self.evidence.items()}
        full = min((x for x, each in self.evidence.items() if each.is_saturated), default=math.inf)
        below = max((x for x in margins if x < full and 0 < (margins[x] or 0) < 1), default=None)
        if below:
            full = min(full, below / (1 - (margins[below] or 0)))
        return full if full <= (self.factor.high or self.sustained) else None

    def list_failing_loads(self) -> list[float]:
        """Return the loads that were simulated and failed, the lowest first."""
        return sorted(
            load
            for load, evidence in self.evidence.items()
            if evidence.runs and evidence.point_status == "fail"
        )

    def measure_rps(self, load: float, load_rps: float) -> float:
        """Return a tested load in req/s. The rate of users is not proportional to their number."""
        tested = self.evidence.get(load)
        if tested and tested.runs and any(x.users for x in tested.scenario.load.values()):
            return compute_load_rps(tested.scenario, tested.records)
        return load * load_rps

    def compute_rps(self, load_rps: float) -> Estimate:
        """Return the max load in req/s, given the current load in req/s."""
        passed = self.highest_pass
        bound_rps = math.inf
        if passed and passed.metrics and any(x.users for x in passed.scenario.load.values()):
            # Closed-loop users slow down under load, so the rate is not proportional to them.
            passed_rps = compute_load_rps(passed.scenario, passed.records)
            load_rps = passed_rps / passed.experiment.load_factor
            demand = compute_demand(passed.metrics.model)
            names = list_counted_workloads(passed.scenario)
            bound_rps = demand.max_load_factor * sum(demand.rps_by_workload[name] for name in names)
        return self.factor.map_increasing(lambda factor: min(factor * load_rps, bound_rps))
