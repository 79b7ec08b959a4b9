"""Chooses how long an experiment is simulated, from the scenario's own time scales."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace

from netsim.analysis.experiment.steady_state import list_non_bulk_transfer_workloads, measure_rps
from netsim.core.metrics import LATENCY_QUANTILES
from netsim.core.stats.quantiles import min_samples_for_quantile_ci
from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.latency import compute_mean_latency_ps
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.metrics.sessions import measure_session_disconnections
from netsim.results.records.histogram import get_bucket_start
from netsim.results.records.run_record import RunRecord
from netsim.scenario.call_graph import iter_callers, iter_endpoint_calls
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import parse_thresholds
from netsim.scenario.time_scales import estimate_handling_ps

MIN_DURATION_PS, MAX_DURATION_PS = PS_PER_S // 4, 86_400 * PS_PER_S
#: A run must outlast many requests, or it starts and ends with the same few.
MIN_DURATION_TO_LATENCY_RATIO = 20
WARMUP_FRACTION = 0.25
#: The queues of an M/M/1 system settle in 5 to 8 times its p99 if it is 85% to 90% utilized (the
#: relaxation time; Morse, Operations Research 3, 1955).
MIN_WARMUP_TO_P99_RATIO = 5
#: A run has at least this many requests, and this many of each workload.
MIN_REQUESTS, MIN_REQUESTS_PER_WORKLOAD = 3000, 150
#: Setting up a run costs about half as much as the first number of events, so none has fewer. Only
#: a time scale justifies more than the second. No load is tried that needs more than the third.
MIN_EVENTS, EXPENSIVE_EVENTS, MAX_EVENTS = 1e5, 6e5, 4e6
#: From this many events per run on, the default search for the max load tests only a few loads.
VERY_EXPENSIVE_EVENTS = 3e6
#: A run in which a feedback loop could start is this many times as long as usual, and as the loop.
FEEDBACK_LENGTH_FACTOR = 4
#: With this period, a run covers the 60 s of TIME_WAIT, after which port usage no longer grows.
PORT_SEARCH_PERIOD_PS = 60 * PS_PER_S // FEEDBACK_LENGTH_FACTOR
#: About 99% of exponential durations end within this many standard deviations above the mean.
TAIL_STANDARD_DEVIATIONS = 3.6


def estimate_settling_ps(scenario: Scenario) -> int:
    """Return the time that an empty system needs to fill with its usual requests and jobs.

    This is the time within which nearly all requests of the slowest route or consumer finish if
    they do not queue, as in an M/G/infinity system.
    """
    times_ps = (
        estimate_handling_ps(scenario, name, TAIL_STANDARD_DEVIATIONS)
        for name in scenario.endpoints
    )
    return round(max(times_ps, default=0))


def _measure_timer_reach_ps(record: RunRecord) -> int:
    """Return the longest timeout that a run came close to: some request took half of it.

    Service latencies count too, because no workload waits for jobs and asynchronous calls.
    """
    slices = (each.latency_sum_and_max_by_start_slice for each in record.workloads.values())
    bucket = max(
        (x for each in record.endpoints.values() for x in each.latency_histogram), default=0
    )
    return 2 * max([get_bucket_start(bucket), *(int(each[:, 2].max()) for each in slices)])


def may_fail_in_bursts(scenario: Scenario, record: RunRecord) -> bool:
    """Return whether a run came close to a timeout, or to starting a feedback loop."""
    reach_ps = _measure_timer_reach_ps(record)
    timeouts_ps = (client.timeout for _, client in iter_callers(scenario) if client.timeout)
    return any(x <= reach_ps for x in timeouts_ps) or find_feedback_period_ps(scenario, record) > 0


def find_feedback_period_ps(scenario: Scenario, record: RunRecord) -> int:
    """Return the period of the slowest feedback loop that a run came close to starting, or 0.

    Retries, health checks and out-of-memory kills turn a rare burst into a lasting overload, which
    a run without such a burst does not show (Bronson et al., Metastable Failures in Distributed
    Systems, HotOS 2021).
    """
    reach_ps = _measure_timer_reach_ps(record)
    periods_ps = [
        client.timeout * (1 + client.retries.max)
        for _, client in iter_callers(scenario)
        if client.retries.max and client.timeout and client.timeout <= reach_ps
    ]
    for service in scenario.services.values():
        if (check := service.enabled_healthcheck) and check.timeout <= reach_ps:
            periods_ps.append(check.retries * (check.interval + check.timeout))
        if service.memory.per_request and service.resources.limits.memory:
            periods_ps.append(reach_ps)
    return max(periods_ps, default=0)


@dataclass(frozen=True, slots=True)
class RunLength:
    """The length of a run at any multiple of a scenario's load.

    Attributes:
        duration_ps: The time in which the current load sends enough requests. It shrinks as the
            load grows.
        min_duration_ps: The time that the scenario's time scales need at any load.
        min_warmup_ps: The same for the warm-up.
        events_per_ps: The cost of simulating the current load.
        loses_sessions: Whether sessions do not stay connected, so that no run may leave them out.
    """

    duration_ps: float
    min_duration_ps: float
    min_warmup_ps: float
    events_per_ps: float
    loses_sessions: bool = False

    @classmethod
    def from_record(cls, scenario: Scenario, record: RunRecord) -> RunLength:
        """Derive the length from a scenario in its steady state and from one of its runs."""
        names = list_non_bulk_transfer_workloads(scenario)
        rates = {name: rps for name in names if (rps := measure_rps(record, name))}
        needed_s = [count_needed_requests(scenario, name) / rps for name, rps in rates.items()]
        needed_ps = PS_PER_S * max([MIN_REQUESTS / (sum(rates.values()) or 1), *needed_s])
        events_per_ps = max(1, record.events) / (record.duration_ps + scenario.warmup_ps)
        events = min(max(needed_ps * events_per_ps, MIN_EVENTS), EXPENSIVE_EVENTS)
        latency_ps = max(
            (compute_mean_latency_ps(record.workloads[name]) or 0.0 for name in names), default=0.0
        )
        # With a growing backlog, latency grows with the run and is no time scale of the system.
        useful_ps = min(MIN_DURATION_TO_LATENCY_RATIO * latency_ps, record.duration_ps)
        settling_ps = max(MIN_DURATION_PS, estimate_settling_ps(scenario))
        loses = any(
            measure_session_disconnections(record, x).is_unresolved for x in record.sessions
        )
        min_ps = max(record.duration_ps if loses else useful_ps, settling_ps)
        return cls(events / events_per_ps, min_ps, settling_ps, events_per_ps, loses)

    @property
    def max_load_factor(self) -> float:
        """The highest multiple of the current load that can be simulated in reasonable time."""
        return max(2.0, MAX_EVENTS / (self.events_per_ps * self.min_duration_ps))

    def is_expensive(self, factor: float = 1.0) -> bool:
        """Return whether even the shortest run at this load takes about a second or more."""
        return factor * self.events_per_ps * self.min_duration_ps > EXPENSIVE_EVENTS

    def is_very_expensive(self, factor: float) -> bool:
        """Return whether even the shortest run at this load takes several seconds."""
        shortest_ps = self.min_warmup_ps + self.min_duration_ps
        return factor * self.events_per_ps * shortest_ps > VERY_EXPENSIVE_EVENTS

    def fit_warmup(self, metrics: RunMetrics) -> RunLength:
        """Return a copy whose warm-up is no longer than the measured latencies need.

        `estimate_settling_ps` adds up the tails of all calls, which is far too long for a deep call
        graph. It stays if some work can outlast the request that caused it.
        """
        scenario, workloads = metrics.model.scenario, metrics.workloads.values()
        calls = (call for _, _, call in iter_endpoint_calls(scenario))
        is_hidden = scenario.queues or any(call.optional or not call.wait for call in calls)
        if is_hidden or any(each.sent != each.completed for each in workloads):
            return self
        needed_s = max(
            ratio * (each.latency_s[name].value or math.inf)
            for each in workloads
            for name, ratio in (("p99", MIN_WARMUP_TO_P99_RATIO), ("max", 1))
        )
        needed_ps = max(MIN_DURATION_PS, needed_s * PS_PER_S)
        return replace(self, min_warmup_ps=min(self.min_warmup_ps, needed_ps))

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

    def apply_to(self, scenario: Scenario, factor: float) -> Scenario:
        """Set the duration and warm-up of a scenario that has `factor` times the current load."""
        duration_ps = min(max(self.duration_ps / factor, self.min_duration_ps), MAX_DURATION_PS)
        if any((t.metric, t.detail) == ("latency", "max") for t in parse_thresholds(scenario)):
            # A maximum grows with the run, so its limit refers to the scenario's own duration.
            affordable_ps = EXPENSIVE_EVENTS / (self.events_per_ps * factor)
            duration_ps = max(self.min_duration_ps, min(scenario.duration, affordable_ps))
        warmup_ps = max(self.min_warmup_ps, WARMUP_FRACTION * duration_ps)
        # Sessions use no CPU time, but need the scenario's own warm-up to connect.
        if self.loses_sessions or any(
            each.kind == "session" for each in parse_thresholds(scenario)
        ):
            warmup_ps = max(warmup_ps, scenario.warmup_ps)
        else:
            scenario = scenario.with_workloads(scenario.load)
        length = {"duration": math.ceil(duration_ps), "warmup": math.ceil(warmup_ps)}
        return scenario.model_copy(update=length)


def count_needed_requests(scenario: Scenario, workload: str, runs: int = 1) -> float:
    """Return the requests of a workload that each of `runs` runs needs for its thresholds."""
    counts: list[float] = [MIN_REQUESTS_PER_WORKLOAD]
    for each in parse_thresholds(scenario):
        if each.kind == "workload" and workload in each.filter_matching_names([workload]):
            if (quantile := LATENCY_QUANTILES.get(each.detail, 1)) < 1:
                counts.append(min_samples_for_quantile_ci(quantile) / runs)
            elif each.metric == "errors" and each.limit:
                counts.append(3 / each.limit / runs)  # The rule of three, if none of them fails.
    return max(counts)
