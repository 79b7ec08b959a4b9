"""A simulated variant of a scenario, with the statistics that the capacity search reads."""

from __future__ import annotations

import math
from copy import copy
from dataclasses import dataclass
from functools import cached_property

import numpy as np
import numpy.typing as npt

from netsim.analysis.advice.bottlenecks import find_bottleneck_candidates
from netsim.analysis.advice.bottlenecks.base import BottleneckCandidate, TrialMeasurements
from netsim.analysis.advice.steady_state import count_requests
from netsim.core.grouping import group_by_key
from netsim.results.records.resource_table import ResourceTable
from netsim.scenario.schema.root import Scenario

# Resources count toward the sampling noise if they reach this fraction of the highest utilization.
MIN_RELATIVE_UTILIZATION_TO_ESTIMATE_NOISE = 0.7
# The median absolute deviation of a normal distribution, in standard deviations.
NORMAL_MEDIAN_ABSOLUTE_DEVIATION = 0.6745


@dataclass
class Trial(TrialMeasurements):
    """The measurements of a scenario variant and its bottleneck candidates.

    Attributes:
        has_load_ramp: Whether the load rose or fell during the runs.
    """

    has_load_ramp: bool = False

    @cached_property
    def bottleneck_candidates(self) -> list[BottleneckCandidate]:
        """The resources that could limit the load, by decreasing utilization."""
        return find_bottleneck_candidates(self)

    def find_saturated_resource(self, min_utilization: float) -> BottleneckCandidate | None:
        """Return the busiest resource if its measured utilization is at least `min_utilization`.

        Return None if no resource is that busy.
        """
        measured = (
            each
            for each in self.bottleneck_candidates
            if not each.is_utilization_analytical_estimate
        )
        return next((each for each in measured if each.utilization >= min_utilization), None)

    def find_bottlenecks_with_fixes_for_overload(
        self, overload: float
    ) -> list[BottleneckCandidate]:
        """Return the possible bottlenecks, each with fixes large enough to remove an overload.

        `overload` is the current load divided by the maximum load. The proposed fixes, such as
        adding CPU cores, are scaled up by this factor.
        """
        scaled = copy(self)
        scaled.load_to_capacity_ratio = overload
        return find_bottleneck_candidates(scaled)

    def with_thresholds_of(self, scenario: Scenario) -> Trial:
        """Return a copy that keeps the measurements but uses the thresholds of `scenario`.

        Apart from its thresholds, `scenario` must equal the one that was simulated.
        """
        trial = copy(self)  # Unlike dataclasses.replace, this keeps the cached properties.
        trial.scenario = scenario
        return trial

    @property
    def max_utilization(self) -> float:
        """The highest utilization of any bottleneck candidate, or 0 if there is none."""
        return max((candidate.utilization for candidate in self.bottleneck_candidates), default=0.0)

    @cached_property
    def utilization_relative_standard_error(self) -> float:
        """The standard error of the busiest resources' utilization, as a fraction of its value.

        It is estimated from the variation between the time slices of the first run. It is at least
        1 / sqrt(number of requests), the noise of a Poisson count.
        """
        table = ResourceTable.from_records(self.records[0].resources)
        busy_ps, servers = table.get_counter("busy_ps"), table.get_counter("servers")
        used = np.flatnonzero(table.has_busy_time_series & (busy_ps > 0)).tolist()
        groups = group_by_key(((table.nodes[row], table.kinds[row]), row) for row in used).values()
        busy_per_server = [float(busy_ps[rows].sum() / servers[rows].sum()) for rows in groups]
        cutoff = MIN_RELATIVE_UTILIZATION_TO_ESTIMATE_NOISE * max(busy_per_server, default=0.0)
        errors = [1 / math.sqrt(max(1, count_requests(self.records[0])))]
        for rows, busy in zip(groups, busy_per_server, strict=True):
            if busy >= cutoff:
                slices = table.busy_by_slice_ps[rows].sum(axis=0).astype(np.float64)
                is_sloped = self.has_load_ramp and len(slices) > 2
                deviation = _estimate_detrended_std(slices) if is_sloped else float(slices.std())
                errors.append(deviation / float(slices.mean()) / math.sqrt(len(slices)))
        return max(errors)

    @cached_property
    def lowest_throughput_to_offered_load_ratio(self) -> float:
        """Throughput divided by offered load, for the workload where that ratio is lowest."""
        fractions = [
            workload.throughput_per_s.value / workload.offered_per_s.value
            for workload in self.metrics.workloads.values()
            if workload.offered_per_s.value and workload.throughput_per_s.value
        ]
        return min(fractions, default=1.0)


def _estimate_detrended_std(slices: npt.NDArray[np.float64]) -> float:
    """Estimate the standard deviation of the noise in a time series, ignoring its trend.

    `slices` has one value per time slice. Taking second differences removes a linear trend.
    """
    return float(
        np.median(np.abs(np.diff(slices, 2))) / NORMAL_MEDIAN_ABSOLUTE_DEVIATION / math.sqrt(6)
    )
