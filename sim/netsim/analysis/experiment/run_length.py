"""Chooses how long an experiment is simulated, from the scenario's own time scales.

A run needs enough requests for its thresholds, and must outlast the slowest process in the swarm.
Its warm-up must fill the empty system. `RunLength` measures these needs in a pilot run, and then
gives the period for any multiple of that load, within a budget of events.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from netsim.analysis.experiment.rates import count_requests, measure_rps
from netsim.core.metrics import LATENCY_QUANTILES
from netsim.core.stats.quantiles import min_samples_for_quantile_ci
from netsim.core.time_units import PS_PER_S
from netsim.network.linux.tcp import load_tcp_constants
from netsim.network.model.entities import Model
from netsim.results.impact.health_checks import list_unhealthy_services
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.records.latency import compute_mean_latency_ps
from netsim.results.records.run_record import RunRecord
from netsim.results.thresholds import work_kinds
from netsim.scenario.clients import get_effective_policy
from netsim.scenario.load_factor import list_request_workloads
from netsim.scenario.peaks import has_constant_load
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import Threshold, has_wildcards, parse_thresholds
from netsim.scenario.time_scales import (
    count_requests_for_sizes,
    estimate_handling_ps,
    estimate_transfer_ps,
)
from netsim.simulation.runner.workload_size import estimate_workload_size

#: The warm-up and the measurement each outlast TCP's minimum RTO of 200 ms. Connections that wait
#: for a retransmission pile up for that long, however many requests a shorter run has.
MIN_DURATION_PS = PS_PER_S // 4
MAX_DURATION_PS = 86_400 * PS_PER_S
#: A search holds each load for this long. Behind a full resource, latency can take that long to
#: show whether it settles or keeps rising.
HOLD_PS = 13 * PS_PER_S
#: A run must outlast many requests, or it starts and ends with the same few.
MIN_DURATION_TO_LATENCY_RATIO, MIN_BUSY_DURATION_TO_LATENCY_RATIO = 20, 5
#: Busy queues fill far more slowly than a request is served, and each of many tasks sees only a few
#: of a run's requests. The warm-up therefore grows with the duration, by this fraction of it.
WARMUP_FRACTION = 0.25
#: The relaxation time has no bound near saturation, which the capacity check covers.
MAX_RELAXING_UTILIZATION = 0.9
#: The utilization that is assumed at the highest load that passes. That of the current load would
#: give a warm-up in which the longer queues of the max load do not fill.
UTILIZATION_AT_MAX_LOAD = 0.8
#: A run has at least this many requests, and this many of each workload. A rare workload can set
#: the max load, and its mean latency is then known to about a sixth.
MIN_REQUESTS, MIN_REQUESTS_PER_WORKLOAD = 3000, 150
#: With hundreds of workloads, some are always rare. Short runs and windows end at this many.
MAX_USEFUL_REQUESTS = 12_000
#: Setting up a run costs about half as much as the first number of events, so none has fewer. Only
#: a time scale justifies more than the second. No load is tried that needs more than the third.
MIN_EVENTS, EXPENSIVE_EVENTS, MAX_EVENTS = 1e5, 5e5, 4e6
#: A run in which a feedback loop could start is this many times as long as usual, and as the loop.
FEEDBACK_LENGTH_FACTOR = 4
#: About 99% of exponential durations end within this many standard deviations above the mean.
TAIL_STANDARD_DEVIATIONS = 3.6


#: A run waits at most this long for a workload to use each connection of its pool.
MAX_POOL_CYCLE_S = 600
#: The uses of a connection after which its window has settled, and the usual payload of a packet.
WINDOW_SETTLING_USES, SEGMENT_BYTES = 3, 1400
#: With fewer requests, the busiest of many nodes stands out mostly by sampling error.
MIN_REQUESTS_PER_NODE = 1000
#: The heartbeats of this many simulated seconds, summed over all nodes, take about half a second.
MAX_NODE_SECONDS = 10_000


class RunPeriod(NamedTuple):
    """The warm-up and the measured time of a run."""

    warmup_ps: int
    duration_ps: int


def estimate_sampling_ps(
    scenario: Scenario, rates: Mapping[str, float], runs: int = 1, max_requests: float = math.inf
) -> float:
    """Return the time in which a run has enough requests, in total and for each threshold.

    Args:
        scenario: Has the thresholds and the message sizes.
        rates: The req/s of each workload.
        runs: The number of runs whose requests are pooled for a threshold.
        max_requests: Beyond these in total, only a percentile makes a run wait for a rare workload.
    """
    total_rps = sum(rates.values()) or 1
    limits = [each for each in parse_thresholds(scenario) if each.kind == "workload"]
    planned_s = scenario.runs * scenario.duration / PS_PER_S
    needed_s = MIN_REQUESTS / total_rps
    for name, rps in rates.items():
        if not rps:
            continue
        needed, useful = _count_needed_requests(scenario, name, limits)
        wanted_s = max(needed / runs, useful / runs, MIN_REQUESTS_PER_WORKLOAD) / rps
        needed_s = max(needed_s, min(wanted_s, max_requests / total_rps))
        if needed <= rps * planned_s:  # Otherwise, the scenario's own runs are too short as well.
            needed_s = max(needed_s, needed / runs / rps)
    return PS_PER_S * needed_s


def estimate_settling_ps(scenario: Scenario) -> int:
    """Return the time that an empty system needs to fill with its usual requests and jobs.

    This is the time within which nearly all requests of the slowest route or consumer finish if
    they do not queue, as in an M/G/infinity system.
    """
    times_ps = (
        estimate_handling_ps(scenario, name, TAIL_STANDARD_DEVIATIONS)
        for name in scenario.endpoints
    )
    transfers_ps = (estimate_transfer_ps(scenario, name) for name in scenario.load)
    return round(max((*times_ps, *transfers_ps), default=0))


def estimate_relaxation_ps(metrics: RunMetrics, utilization: float | None = None) -> float:
    """Return the time in which queues that start empty settle, by default at the measured load.

    That of an M/M/1 queue is about its p99 divided by its idle fraction (Morse, Operations Research
    3, 1955). Work that can outlast its request does not show in the latency, and is estimated.
    """
    scenario = metrics.model.scenario
    workloads = metrics.workloads.values()
    if utilization is None:
        utilization = metrics.bottleneck.utilization.value or 0.0
    p99_s = max(
        each.latency_s["p99"].value or each.latency_s["max"].value or 0 for each in workloads
    )
    relaxation_ps = p99_s * PS_PER_S / (1 - min(utilization, MAX_RELAXING_UTILIZATION))
    if _may_work_outlast_requests(metrics):
        return max(relaxation_ps, estimate_settling_ps(scenario))
    return relaxation_ps


def _may_work_outlast_requests(metrics: RunMetrics) -> bool:
    """Return whether there are jobs, calls that a request can leave behind, or failed requests."""
    if work_kinds.may_outlast_requests(metrics.model.scenario):
        return True
    return any(each.sent != each.completed for each in metrics.workloads.values())


@dataclass(frozen=True, slots=True)
class RunLength:
    """The length of a run at any multiple of a scenario's load.

    Attributes:
        duration_ps: The time in which the current load sends enough requests. It shrinks as the
            load grows.
        min_duration_ps: The time that the scenario's time scales need at any load.
        min_warmup_ps: The same for the warm-up.
        events_per_ps: The cost of simulating the current load.
        pilot: The run at the current load from which this was derived.
        pilot_factor: That load, as a multiple of the one that the scenario gives.
        min_factor: Runs grow no further below this load.
        hold_events: Runs last `HOLD_PS` if that takes at most this many events. They are then
            judged by their values.
    """

    duration_ps: float
    min_duration_ps: float
    min_warmup_ps: float
    events_per_ps: float
    pilot: RunRecord = field(repr=False, compare=False)
    pilot_factor: float = 1.0
    min_factor: float = 0.0
    hold_events: float = 0.0

    @classmethod
    def from_record(
        cls, scenario: Scenario, record: RunRecord, setup_events: float = 0
    ) -> RunLength:
        """Derive the length from a scenario in its steady state and from one of its runs.

        `setup_events` would take as long as setting up a run. Half as many are cheap to add.
        """
        rates = {name: measure_rps(record, name) for name in list_request_workloads(scenario)}
        needed_ps = estimate_sampling_ps(scenario, rates)
        events_per_ps = max(1, record.events) / (record.duration_ps + scenario.warmup_ps)
        most_events = min(max(EXPENSIVE_EVENTS, setup_events / 2), MAX_EVENTS)
        events = min(max(needed_ps * events_per_ps, MIN_EVENTS), most_events)
        # Replacing tasks costs far more than its events, and the pilot was long enough to show it.
        if list_unhealthy_services([record]):
            events = min(events, FEEDBACK_LENGTH_FACTOR * record.events)
        settling_ps = max(MIN_DURATION_PS, estimate_settling_ps(scenario))
        min_warmup_ps = settling_ps
        # Events with a negative time need the scenario's own warm-up to happen.
        if work_kinds.needs_whole_warmup(scenario) or scenario.has_warmup_events:
            min_warmup_ps = max(settling_ps, scenario.warmup_ps)
        return cls(
            duration_ps=events / events_per_ps,
            min_duration_ps=_find_min_duration_ps(scenario, record, settling_ps),
            min_warmup_ps=min_warmup_ps,
            events_per_ps=events_per_ps,
            pilot=record,
        )

    @property
    def max_load_factor(self) -> float:
        """The highest multiple of the current load that can be simulated in reasonable time."""
        shortest_ps = max(self.min_duration_ps, self.min_warmup_ps)
        return max(2.0, MAX_EVENTS / (self.events_per_ps * shortest_ps))

    def is_expensive(self, factor: float = 1.0) -> bool:
        """Return whether even the shortest run at this load takes about a second or more."""
        return factor * self.events_per_ps * self.min_duration_ps > EXPENSIVE_EVENTS

    def fit_warmup(self, metrics: RunMetrics) -> RunLength:
        """Return a copy whose warm-up is no longer than the measured latencies need.

        `estimate_settling_ps` adds up the tails of all calls, which is far too long for a deep call
        graph.
        """
        needed_ps = max(MIN_DURATION_PS, estimate_relaxation_ps(metrics, UTILIZATION_AT_MAX_LOAD))
        if work_kinds.needs_whole_warmup(metrics.model.scenario) or needed_ps > self.min_warmup_ps:
            return self
        return replace(self, min_warmup_ps=needed_ps)

    def cover_feedback(self, period_ps: int, factor: float) -> RunLength:
        """Return the length at which a feedback loop with this period can show at this load."""
        affordable_ps = MAX_EVENTS / (self.events_per_ps * factor)
        needed_ps = min(FEEDBACK_LENGTH_FACTOR * period_ps, affordable_ps)
        return replace(
            self,
            duration_ps=min(
                FEEDBACK_LENGTH_FACTOR * self.duration_ps, EXPENSIVE_EVENTS / self.events_per_ps
            ),
            min_duration_ps=max(self.min_duration_ps, needed_ps),
        )

    def choose(self, scenario: Scenario, factor: float) -> RunPeriod:
        """Return the period for a scenario that has `factor` times the requests of the pilot."""
        events_per_ps = self.events_per_ps * factor
        longest_ps = max(scenario.warmup_ps + scenario.duration, MAX_EVENTS / events_per_ps)
        if not has_constant_load(scenario) or self.min_duration_ps > longest_ps:
            return RunPeriod(scenario.warmup_ps, scenario.duration)
        duration_ps = self._choose_duration_ps(scenario, factor)
        warmup_ps = self._choose_warmup_ps(scenario, duration_ps)
        return RunPeriod(math.ceil(warmup_ps), math.ceil(duration_ps))

    def _choose_duration_ps(self, scenario: Scenario, factor: float) -> float:
        events_per_ps = self.events_per_ps * factor
        thresholds = parse_thresholds(scenario)
        original_ps = min(scenario.duration, MAX_EVENTS / events_per_ps)
        duration_ps = self.duration_ps / max(factor, self.min_factor)
        if any(map(_is_highest_utilization, thresholds)):
            requests_per_ps = factor * max(1, count_requests(self.pilot)) / self.pilot.duration_ps
            needed_ps = MIN_REQUESTS_PER_NODE * len(scenario.node_names()) / requests_per_ps
            duration_ps = max(duration_ps, min(needed_ps, original_ps))
        if scenario.start == "cold":  # A plain run measures its transient, in this proportion.
            duration_ps = max(duration_ps, original_ps)
        if any(each.limits_latency and each.detail == "max" for each in thresholds):
            # A maximum grows with the run, so its limit refers to the scenario's own duration.
            duration_ps = min(scenario.duration, EXPENSIVE_EVENTS / events_per_ps)
        held_ps = min(HOLD_PS, self.hold_events / events_per_ps / (1 + WARMUP_FRACTION))
        return min(max(duration_ps, held_ps, self.min_duration_ps), MAX_DURATION_PS)

    def _choose_warmup_ps(self, scenario: Scenario, duration_ps: float) -> float:
        usual_ps = scenario.warmup_ps if scenario.start == "cold" else WARMUP_FRACTION * duration_ps
        windows_ps = min(scenario.warmup_ps, estimate_window_settling_ps(scenario))
        return max(usual_ps, windows_ps, self.min_warmup_ps)

    def cover(self, duration_ps: int) -> RunLength:
        """Return a copy with at least the requests of this time, as far as that is affordable."""
        affordable_ps = min(duration_ps, MAX_EVENTS / self.events_per_ps)
        return replace(self, duration_ps=max(self.duration_ps, affordable_ps))


def _find_min_duration_ps(scenario: Scenario, record: RunRecord, settling_ps: int) -> float:
    """Return the duration that the time scales of a scenario and its run need at any load."""
    if not has_constant_load(scenario):
        return scenario.duration
    if work_kinds.is_unsettled(record):
        return max(record.duration_ps, settling_ps)
    workloads = [record.workloads[name] for name in list_request_workloads(scenario)]
    latency_ps = max((compute_mean_latency_ps(each) or 0.0 for each in workloads), default=0.0)
    # With a growing backlog, latency grows with the run and is no time scale of the system.
    useful_ps = min(MIN_DURATION_TO_LATENCY_RATIO * latency_ps, record.duration_ps)
    # With thousands of requests at once, a few generations of them are a large sample.
    cheap_ps = 2 * EXPENSIVE_EVENTS * record.simulated_ps / max(1, record.events)
    useful_ps = min(useful_ps, max(cheap_ps, MIN_BUSY_DURATION_TO_LATENCY_RATIO * latency_ps))
    return max(useful_ps, settling_ps)


def _is_highest_utilization(threshold: Threshold) -> bool:
    is_hardware = threshold.kind in ("node", "resource") and has_wildcards(threshold.name)
    return is_hardware or threshold.kind == "bottleneck"


def fit_period(model: Model, events: float, min_duration_ps: float = MIN_DURATION_PS) -> RunPeriod:
    """Return a scenario's own period, or a shorter one with about this many events."""
    scenario = model.scenario
    total = estimate_workload_size(model)["event"]
    if total <= events or not has_constant_load(scenario):
        return RunPeriod(scenario.warmup_ps, scenario.duration)
    span_ps = (scenario.duration + scenario.warmup_ps) * events / total
    duration_ps = round(min(scenario.duration, max(min_duration_ps, span_ps)))
    if work_kinds.needs_whole_warmup(scenario):
        return RunPeriod(scenario.warmup_ps, duration_ps)
    warmup_ps = min(scenario.warmup_ps, round(WARMUP_FRACTION * duration_ps))
    return RunPeriod(warmup_ps, duration_ps)


def limit_idle_time(scenario: Scenario, period: RunPeriod) -> RunPeriod:
    """Shorten a run with a control plane that waits for hours to collect a few requests.

    Heartbeats cost time but count as no events. The scenario's own duration is always allowed.
    """
    most_ps = max(scenario.duration, MAX_NODE_SECONDS * PS_PER_S // len(scenario.node_names()))
    most_ps = max(most_ps, MIN_DURATION_TO_LATENCY_RATIO * estimate_settling_ps(scenario))
    if period.duration_ps <= most_ps:
        return period
    warmup_ps = max(scenario.warmup_ps, round(WARMUP_FRACTION * most_ps))
    return RunPeriod(min(period.warmup_ps, warmup_ps), most_ps)


def estimate_pool_cycle_s(scenario: Scenario, load: WorkloadSpec, rps: float) -> float:
    """Return the time in which a workload uses each of its connections, or 0 if on demand."""
    policy = get_effective_policy(scenario, load)
    is_on_demand = load.client or policy.max_idle is not None or policy.order != "fifo"
    if policy.kind == "new" or policy.is_channel or is_on_demand or not rps:
        return 0.0
    idle_timeout_s = policy.idle / PS_PER_S if policy.idle else math.inf
    return min(policy.size / rps, idle_timeout_s)


def estimate_window_settling_ps(scenario: Scenario) -> float:
    """Return the time until the congestion windows of the workloads' pools have settled.

    A steady start opens a window to twice its message. Each idle RTO halves it (RFC 2861), so it
    takes a few uses to find its level if it is neither kept nor reset between two requests.
    """
    tcp = load_tcp_constants()
    times_ps = [0.0]
    for load in scenario.load.values():
        rps = load.rate.peak_per_s if load.rate else 0
        idle_ps = estimate_pool_cycle_s(scenario, load, rps) * PS_PER_S
        packets = 2 * max(load.request_and_response_bytes) / SEGMENT_BYTES
        halvings = idle_ps // tcp.rto_min_ps
        if halvings and packets * 0.5**halvings > tcp.initial_window_packets:
            times_ps.append(WINDOW_SETTLING_USES * idle_ps)
    return max(times_ps)


def estimate_longest_pool_cycle_s(scenario: Scenario, pilot: RunRecord) -> float:
    """Return the longest pool cycle of any workload. Users send at their rate in `pilot`."""
    longest_s = 0.0
    for name, load in scenario.load.items():
        if name in pilot.workloads and load.bulk is None:
            rps = load.rate.peak_per_s if load.rate else measure_rps(pilot, name)
            longest_s = max(longest_s, estimate_pool_cycle_s(scenario, load, rps))
    return min(longest_s, MAX_POOL_CYCLE_S)


def _count_needed_requests(
    scenario: Scenario, workload: str, limits: Sequence[Threshold]
) -> tuple[float, float]:
    """Return the requests of a workload that its percentiles need, and those that are useful."""
    needed = [0.0]
    useful = [count_requests_for_sizes(scenario, workload)]
    for each in limits:
        if workload in each.filter_matching_names([workload]):
            quantile = LATENCY_QUANTILES.get(each.detail, 1)
            if quantile < 1:
                needed.append(min_samples_for_quantile_ci(quantile))
            elif each.limits_error_rate and each.limit:
                useful.append(3 / each.limit)  # The rule of three, if none of them fails.
    return max(needed), max(useful)
