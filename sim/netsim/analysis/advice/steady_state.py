"""The steady state of a scenario (peak load, no faults or operations) and the length of trials."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from statistics import fmean

from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import OUTSIDE_ENDPOINT
from netsim.results.metrics.latency import compute_mean_latency_ps
from netsim.results.records.run_record import RunRecord
from netsim.scenario.load_factor import scale_scenario_load
from netsim.scenario.schema.distributions import Distribution
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario

MIN_TRIAL_DURATION_PS = PS_PER_S // 4
MAX_TRIAL_DURATION_PS = 3600 * PS_PER_S
# A trial must outlast many requests, or it starts and ends with the same few.
MIN_DURATION_TO_LATENCY_RATIO = 20
MIN_SIM_EVENTS_OF_SLOW_TRIAL = 1e6
WARMUP_FRACTION = 0.25
# An expensive trial is so short that its warm-up would last only 6 mean latencies. CPU usage is
# then still 2% too high, so this part of the measured period is moved to the warm-up.
EXTRA_WARMUP_FRACTION_OF_EXPENSIVE_TRIAL = 0.3
# Users who start together are spread out after this many think times.
MIN_WARMUP_TO_THINK_TIME_RATIO = 10
# A trial simulates this fraction of the events of the original runs, within the limits below. An
# event takes about a microsecond.
TRIAL_TO_ORIGINAL_EVENT_COUNT_RATIO = 0.1
MIN_SIM_EVENTS_PER_TRIAL, MAX_SIM_EVENTS_PER_TRIAL = 1e5, 2e6
# The search does not try a load at which even the shortest trial would have more events.
MAX_SIM_EVENTS_PER_TESTED_LOAD = 4e6
MIN_TRIAL_REQUESTS = 2500.0
MIN_REQUESTS_PER_WORKLOAD = 150.0
# A request with this many events moves many megabytes. Trials have fewer such requests.
MIN_EVENTS_TO_COUNT_REQUEST_AS_LARGE = 1e3
MIN_TRIAL_EVENTS_FOR_LARGE_REQUESTS = 5e5


def to_steady_state(scenario: Scenario) -> Scenario:
    """Return a copy of the scenario in which nothing changes over time.

    Workloads run at their peak rate, autoscaled services have their maximum number of replicas, and
    there are no faults or operations.
    """
    load = {}
    for name, workload in scenario.workloads.items():
        update: dict[str, object] = {"start": 0}
        if workload.rate is not None and len(workload.rate.points) > 1:
            update["rate"] = replace(workload.rate, points=((0, workload.rate.peak_per_s),))
        load[name] = workload.model_copy(update=update)
    services = dict(scenario.services)
    for name, service in scenario.services.items():
        if service.autoscale is not None:
            update = {"replicas": service.autoscale.max, "autoscale": None}
            services[name] = service.model_copy(update=update)
    return scenario.with_workloads(load).model_copy(
        update={"services": services, "faults": (), "operations": ()}
    )


def list_non_bulk_transfer_workloads(scenario: Scenario) -> list[str]:
    """Return the names of the workloads that send requests or datagrams, not bulk transfers."""
    return [name for name, workload in scenario.load.items() if workload.bulk is None]


def list_workloads_counted_in_total_rps(scenario: Scenario) -> list[str]:
    """Return the names of the workloads whose request rates add up to the reported load.

    These are the workloads from outside the swarm or, if there are none, all request workloads.
    """
    names = list_non_bulk_transfer_workloads(scenario)
    return [name for name in names if scenario.load[name].from_ == OUTSIDE_ENDPOINT] or names


def get_peak_rates(scenario: Scenario) -> dict[str, float]:
    """Return the highest configured rate in req/s of each workload that has one."""
    return {
        name: workload.rate.peak_per_s
        for name, workload in scenario.load.items()
        if workload.rate is not None
    }


def count_requests(record: RunRecord) -> int:
    """Return the number of requests that all workloads started in one run."""
    return sum(
        int(workload.outcome_counts_by_start_slice.sum()) for workload in record.workloads.values()
    )


def measure_rps(record: RunRecord, workload: str) -> float:
    """Return the requests per second that a workload started in one run."""
    return float(record.workloads[workload].outcome_counts_by_start_slice.sum()) / (
        record.duration_ps / PS_PER_S
    )


def compute_load_rps(scenario: Scenario, records: Sequence[RunRecord]) -> float:
    """Return the total load of a scenario in requests per second.

    A workload with a configured rate contributes its peak rate. A workload with a fixed number of
    users contributes the rate that was measured in `records`.
    """
    peaks = get_peak_rates(scenario)
    return sum(
        peaks[name] if name in peaks else fmean(measure_rps(record, name) for record in records)
        for name in list_workloads_counted_in_total_rps(scenario)
    )


@dataclass(frozen=True, slots=True)
class TrialDurationPolicy:
    """Chooses how long to simulate each load so that all loads get a similar number of requests.

    Attributes:
        rps_by_workload: The request rates at the current load.
        requests_per_trial: The number of requests to simulate at each load.
        min_requests_per_workload: The number of requests that even the rarest workload should get.
            A simulation is made up to four times as long to reach it.
        min_duration_ps: The shortest measured period.
        max_load_factor: The highest multiple of the current load that can be simulated in
            reasonable time.
        is_expensive: Whether even the shortest trial takes about a second or more.
    """

    rps_by_workload: dict[str, float]
    requests_per_trial: float
    min_requests_per_workload: float = 0.0
    min_duration_ps: int = MIN_TRIAL_DURATION_PS
    max_load_factor: float = math.inf
    is_expensive: bool = False

    @classmethod
    def from_rates(cls, scenario: Scenario, min_requests: float) -> TrialDurationPolicy:
        """Create a policy from the request rates that are configured in a scenario.

        Each simulation gets as many requests as one run of the scenario, but at least
        `min_requests`.
        """
        rates = get_peak_rates(scenario)
        return cls(rates, max(min_requests, sum(rates.values()) * scenario.duration / PS_PER_S))

    @classmethod
    def from_record(cls, scenario: Scenario, record: RunRecord, runs: int) -> TrialDurationPolicy:
        """Create a policy that keeps each extra simulation much cheaper than the user's own.

        `runs` is the number of runs in the user's simulation, and `record` is one of them.
        """
        names = list_non_bulk_transfer_workloads(scenario)
        sent = sum(
            float(record.workloads[name].outcome_counts_by_start_slice.sum()) for name in names
        )
        events_per_request = record.events / max(1.0, sent)
        events = runs * record.events * TRIAL_TO_ORIGINAL_EVENT_COUNT_RATIO
        events = min(max(events, MIN_SIM_EVENTS_PER_TRIAL), MAX_SIM_EVENTS_PER_TRIAL)
        rates = {name: measure_rps(record, name) for name in names}
        latency_ps = max(
            (compute_mean_latency_ps(record.workloads[name]) or 0.0 for name in names), default=0.0
        )
        # With a growing backlog, latency grows with the run. No trial needs to be longer than that.
        useful_ps = min(MIN_DURATION_TO_LATENCY_RATIO * latency_ps, record.duration_ps)
        min_duration_ps = round(max(useful_ps, MIN_TRIAL_DURATION_PS))
        events_per_s = events_per_request * sum(rates.values())
        min_events = events_per_s * (1 + WARMUP_FRACTION) * min_duration_ps / PS_PER_S
        max_factor = max(2.0, MAX_SIM_EVENTS_PER_TESTED_LOAD / max(1.0, min_events))
        is_heavy = events_per_request >= MIN_EVENTS_TO_COUNT_REQUEST_AS_LARGE
        requests = max(
            events / max(events_per_request, 1.0),
            MIN_TRIAL_EVENTS_FOR_LARGE_REQUESTS / events_per_request
            if is_heavy
            else MIN_TRIAL_REQUESTS,
        )
        is_expensive = min_events >= MIN_SIM_EVENTS_OF_SLOW_TRIAL and not is_heavy
        return cls(
            rates, requests, MIN_REQUESTS_PER_WORKLOAD, min_duration_ps, max_factor, is_expensive
        )

    def scale_scenario_load_and_duration(self, scenario: Scenario, factor: float) -> Scenario:
        """Return the scenario with its load multiplied by `factor` and its duration adjusted.

        If `factor` is 1, the scenario is returned unchanged, so that simulating it reproduces its
        original first run.
        """
        if factor == 1:
            return scenario
        scaled = scale_scenario_load(scenario, factor, list_non_bulk_transfer_workloads(scenario))
        return self.copy_scenario_with_trial_duration(scaled, factor)

    def copy_scenario_with_trial_duration(self, scenario: Scenario, factor: float) -> Scenario:
        """Return the scenario with the duration and warm-up for a trial at `factor` times the load.

        The scenario's load must already be scaled by `factor`.
        """
        total_rps = sum(self.rps_by_workload.values()) * factor
        duration_s = self.requests_per_trial / total_rps if total_rps else 0.0
        rarest_rps = min(filter(None, self.rps_by_workload.values()), default=0.0) * factor
        if rarest_rps:
            needed_s = self.min_requests_per_workload / rarest_rps
            duration_s = max(duration_s, min(needed_s, 4 * duration_s))
        duration_ps = round(
            min(max(duration_s * PS_PER_S, self.min_duration_ps), MAX_TRIAL_DURATION_PS)
        )
        warmup_ps = max(MIN_TRIAL_DURATION_PS, round(WARMUP_FRACTION * duration_ps))
        if self.is_expensive and MIN_TRIAL_DURATION_PS < duration_ps == self.min_duration_ps:
            extra_ps = round(EXTRA_WARMUP_FRACTION_OF_EXPENSIVE_TRIAL * duration_ps)
            warmup_ps, duration_ps = warmup_ps + extra_ps, duration_ps - extra_ps
        load = {
            name: _adapt_closed_loop_to_short_run(each, warmup_ps)
            for name, each in scenario.load.items()
        }
        # Sessions are left out. They use no CPU time, but could not connect in so short a warm-up.
        update = {"duration": duration_ps, "warmup": warmup_ps}
        return scenario.with_workloads(load).model_copy(update=update)


def _adapt_closed_loop_to_short_run(workload: WorkloadSpec, warmup_ps: int) -> WorkloadSpec:
    """Adapt a workload with a fixed number of users to a short simulation at another load.

    Think times become exponential if they are long compared with `warmup_ps`, and the connection
    pool is limited to the number of users.
    """
    if workload.users is None:
        return workload
    think_time, connection = workload.think_time, workload.connection
    if think_time.mean * MIN_WARMUP_TO_THINK_TIME_RATIO > warmup_ps:
        # Only with exponential think times do users send at their long-term rate from the start.
        think_time = Distribution("exponential", think_time.mean, 1.0)
    # A pool opens all its connections in turn, but each user holds at most one.
    connection = replace(connection, pool=min(connection.pool, workload.users))
    return workload.model_copy(update={"think_time": think_time, "connection": connection})


def has_only_users_without_think_time(scenario: Scenario) -> bool:
    """Return whether every request workload consists of users who never pause between requests.

    Such users send as fast as the system responds, so there is no request rate to increase.
    """
    loads = (scenario.load[name] for name in list_non_bulk_transfer_workloads(scenario))
    return all(load.users is not None and not load.think_time.mean for load in loads)


def has_late_requests(scenario: Scenario) -> bool:
    """Return whether any workload of requests starts after the beginning of the run."""
    return any(scenario.load[name].start for name in list_non_bulk_transfer_workloads(scenario))


def has_load_ramp(scenario: Scenario) -> bool:
    """Return whether the request rate of any workload changes over time."""
    return any(load.rate and len(load.rate.points) > 1 for load in scenario.load.values())
