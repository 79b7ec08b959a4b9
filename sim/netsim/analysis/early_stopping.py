"""Simulates a scenario until its verdict is decided, instead of a fixed number of times.

A busy swarm handles more requests in a second than a small one in minutes. If nothing in it depends
on time, a few short runs give the same steady state as the full ones. They are tried first, and are
kept only if they show a settled system and decide every threshold. Otherwise the scenario is
simulated as it is written. A small scenario gets more runs if these are likely to decide it.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from pydantic import BaseModel

from netsim.analysis.experiment.run_length import MIN_WARMUP_TO_P99_RATIO, count_needed_requests
from netsim.analysis.experiment.steady_state import get_peak_rates
from netsim.core.stats.sequential import INITIAL_REPLICATIONS
from netsim.core.time_units import PS_PER_S
from netsim.network.linux.sysctl import load_conntrack_timeouts_ps
from netsim.network.model.entities import Model
from netsim.results.metrics.run_metrics import RunMetrics, compute_run_metrics
from netsim.results.metrics.warmup_warnings import find_warmup_warnings
from netsim.results.records.run_record import RunRecord
from netsim.results.thresholds.judge import judge
from netsim.results.thresholds.verdict import combine_statuses
from netsim.scenario.call_graph import iter_endpoint_calls
from netsim.scenario.schema.client import ClientSpec
from netsim.scenario.schema.connection import ConnectionPolicy
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import parse_thresholds
from netsim.simulation.runner.stopping import StoppingRule
from netsim.simulation.runner.workload_size import estimate_workload_size

#: Runs with fewer events in total take about ten seconds or less, and are never cut short.
MIN_EVENTS_FOR_EARLY_STOP = 25e6
#: The half-width of the confidence intervals, as a fraction of the value, that is precise enough.
EARLY_STOP_PRECISION = 0.1
SHORT_RUN_COUNT, MIN_FULL_RUNS_BEFORE_EARLY_STOP = 4, 3
#: A short run measures at least this long, this many events, and this many requests of the busiest
#: workload, which puts 40 of them above the p99. Its warm-up is half as long as that period.
MIN_SHORT_RUN_DURATION_S, MIN_SIM_EVENTS_PER_SHORT_RUN, MIN_REQUESTS_PER_SHORT_RUN = 1, 5e5, 4000
#: The warm-up also outlasts the time in which a workload opens all of its connections.
WARMUP_TO_POOL_CYCLE_RATIO = 1.5
#: An undecided verdict gets this multiple of the runs that it seems to need, as the value may move,
#: and up to this multiple of the usual number of runs.
SPARE_RUNS_FACTOR, MAX_RUNS_FACTOR = 2, 4
#: With a shorter idle timeout, closed connections may use up the ports over minutes.
MIN_TIME_INVARIANT_IDLE_PS = 10 * PS_PER_S
SHORT_RUN_DURATION_GROWTH_FACTOR = 4
#: Short runs are tried only if they cost at most this fraction of the full ones.
MAX_SHORT_RUN_COST_FRACTION = 0.3
#: Above this utilization, queues take far longer to settle than `MIN_WARMUP_TO_P99_RATIO` says.
MAX_UTILIZATION_FOR_SHORT_RUNS = 0.88

#: The keys that have the same effect in any second of a run, by section. A scenario that sets any
#: other key of these sections, including a key that is added later, is simulated in full.
TIME_INVARIANT_KEYS = {
    "scenario": "netsim name description stack env_file seed duration warmup swarm nodes fabric "
    "underlay hypervisors outside networks services containers load thresholds extension",
    "nodes": "count machine role cores memory sockets smt profile cpu_model kernel nic hostnames "
    "labels engine_labels engine live_restore price cpu_baseline ipvs",
    "nic": "name rate mtu rx_queues ring offloads qdisc bond pps",
    # The keys of a client act within one request, except `dns` and `connection` (checked below).
    "load": " ".join({"from_", "rate", *ClientSpec.model_fields} - {"dns"}),
}
#: The threshold metrics whose value does not depend on the length of a run.
TIME_INVARIANT_METRICS = ("latency", "errors", "throughput", "goodput", "utilization", "cpu")
TIME_INVARIANT_STATISTICS = ("", "mean", "p50", "p90", "p95", "p99")


@dataclass(slots=True, kw_only=True)
class VerdictRule(StoppingRule):
    """A rule that adds runs, up to `max_runs`, until no threshold is inconclusive.

    A `target_precision` applies to the busiest workload. If it is met, `stop_reason` is "decided".

    Attributes:
        model: The model to simulate. For short runs, its scenario has their duration and warm-up.
        is_short: Whether the runs are shorter than the scenario asks for. The caller must discard
            them unless they end with a `stop_reason`.
        usual_runs: Without a `target_precision`, the number of runs from which the missing ones
            are estimated. Fewer predict too poorly, so they are first completed to this number.
    """

    model: Model
    is_short: bool = False
    usual_runs: int = 0

    def plan_more_runs_if_needed(self, scenario: Scenario, records: Sequence[RunRecord]) -> bool:
        """Check the finished runs in `records`, and return whether this rule needs more."""
        metrics, runs = compute_run_metrics(self.model, records, brief=True), len(records)
        checks = [each for each in judge(metrics) if not each.metric.startswith("failure_matrix.")]
        needed = [runs + (c.more_runs or math.inf) for c in checks if c.status == "inconclusive"]
        if self.is_short and not _has_reached_steady_state(metrics):
            return False
        if not self.target_precision:
            # A failure is final, and a value at its limit stays undecided.
            is_open = combine_statuses(each.status for each in checks) == "inconclusive"
            if is_open and runs < self.usual_runs:
                self.planned_runs = max(runs, min(self.max_runs, self.usual_runs))
            elif is_open and runs == self.usual_runs and max(needed) <= self.max_runs:
                self.planned_runs = min(self.max_runs, math.ceil(SPARE_RUNS_FACTOR * max(needed)))
            return self.planned_runs > runs
        busiest = max(scenario.load, key=lambda name: metrics.workloads[name].sent, default="")
        loads = {name: load for name, load in scenario.load.items() if load.bulk or name == busiest}
        self._check_precision(scenario.with_workloads(loads), records)
        half_width = self.least_precise_metric[1] if self.least_precise_metric else math.inf
        if half_width <= self.target_precision and not needed:
            self.stop_reason = "decided"
        elif self.is_short:  # More of them cost less than starting again with longer ones.
            self.planned_runs = min(self.max_runs, 2 * runs)
        else:
            self.planned_runs, self.target_precision = scenario.runs, None
        return self.planned_runs > runs


def build_verdict_rules(model: Model, *, may_add_runs: bool) -> list[VerdictRule]:
    """Return the rules that simulate a scenario until its verdict is decided.

    The caller simulates with each rule in turn until one sets its `stop_reason`. The last rule
    uses full-length runs. The list is empty if the scenario's own number of runs applies.
    """
    scenario = model.scenario
    if "runs" in scenario.model_fields_set or scenario.precision is not None:
        return []
    events = estimate_workload_size(model)["event"]
    if events * scenario.runs < MIN_EVENTS_FOR_EARLY_STOP:
        return [build_rule_that_adds_runs(model, scenario.runs)] if may_add_runs else []
    # The timing of events varies from run to run, and sessions need the whole warm-up to connect.
    if scenario.has_task_changes or scenario.sessions:
        return []
    full = VerdictRule(MIN_FULL_RUNS_BEFORE_EARLY_STOP, EARLY_STOP_PRECISION, 0, model=model)
    return [*(_iter_short_rules(model, events) if _is_time_invariant(scenario) else ()), full]


def build_rule_that_adds_runs(model: Model, min_runs: int) -> VerdictRule:
    """Return a rule with `min_runs` full runs, and more if they are cheap and likely to decide."""
    usual = max(min_runs, INITIAL_REPLICATIONS)
    affordable = int(MIN_EVENTS_FOR_EARLY_STOP / (estimate_workload_size(model)["event"] or 1))
    most = min(MAX_RUNS_FACTOR * usual, affordable)
    return VerdictRule(min_runs, max_runs=most, model=model, usual_runs=usual)


def _iter_short_rules(model: Model, events_per_run: float) -> Iterator[VerdictRule]:
    """Yield rules for short runs, each four times as long as the one before, while they pay off.

    `events_per_run` is the estimated number of simulated events in one full-length run.
    """
    scenario, rates = model.scenario, get_peak_rates(model.scenario)
    full_s = (scenario.duration + scenario.warmup_ps) / PS_PER_S
    window_s = math.ceil(
        max(
            MIN_SHORT_RUN_DURATION_S,
            MIN_SIM_EVENTS_PER_SHORT_RUN * full_s / events_per_run,
            MIN_REQUESTS_PER_SHORT_RUN / max(rates.values()),
            *(count_needed_requests(scenario, k, SHORT_RUN_COUNT) / r for k, r in rates.items()),
        )
    )
    cycle_s = max(scenario.load[name].connection.size / rate for name, rate in rates.items())
    warmup_s = max(window_s / 2, WARMUP_TO_POOL_CYCLE_RATIO * cycle_s)
    budget_s = MAX_SHORT_RUN_COST_FRACTION * scenario.runs * full_s
    while (most := int(budget_s / (warmup_s + window_s))) >= SHORT_RUN_COUNT:
        warmup_ps = min(round(warmup_s * PS_PER_S), scenario.warmup_ps)
        length = {"duration": window_s * PS_PER_S, "warmup": warmup_ps}
        short = replace(model, scenario=scenario.model_copy(update=length))
        most = min(most, MAX_RUNS_FACTOR * SHORT_RUN_COUNT)
        yield VerdictRule(SHORT_RUN_COUNT, EARLY_STOP_PRECISION, most, model=short, is_short=True)
        window_s *= SHORT_RUN_DURATION_GROWTH_FACTOR
        warmup_s = max(window_s / 2, 2 * warmup_s)


def _is_time_invariant(scenario: Scenario) -> bool:
    """Return whether the scenario is certain to behave the same in any second after its warm-up."""
    loads, groups = scenario.load.values(), scenario.nodes.values()
    sections: dict[str, Sequence[BaseModel]] = {
        "scenario": [scenario],
        "nodes": [*groups],
        "nic": [group.nic for group in groups],
        "load": [*loads],
    }
    calls = [call for _, _, call in iter_endpoint_calls(scenario)]
    checks = filter(None, (spec.enabled_healthcheck for spec in scenario.services.values()))
    return (
        all(
            getattr(spec, key) == field.get_default(call_default_factory=True)
            for section, specs in sections.items()
            for spec in specs
            for key, field in type(spec).model_fields.items()
            if key not in TIME_INVARIANT_KEYS[section].split()
        )
        and all(
            load.rate and len(load.rate.points) == 1 and load.rate.points[0][1] for load in loads
        )
        # A burst, a queue or a series of probes can outlast a short run.
        and not any(call.limits or call.active_check for call in calls)
        # Closed connections use up ports and conntrack entries over minutes.
        and all(
            policy.pool
            and (policy.idle or math.inf) >= MIN_TIME_INVARIANT_IDLE_PS
            and dict(policy.replace(pool=None, tls=False, idle=None))
            == dict(ConnectionPolicy.defaults())
            for policy in (*(load.connection for load in loads), *(c.connection for c in calls))
        )
        and all(
            each.kind == "failure_matrix"
            or (each.metric in TIME_INVARIANT_METRICS and each.detail in TIME_INVARIANT_STATISTICS)
            for each in parse_thresholds(scenario)
        )
        # A task needs several intervals to become unhealthy, but in a settled system no check
        # waits this long.
        and all(check.timeout >= PS_PER_S for check in checks)
        # A rarely used connection may stay idle until IPVS forgets it.
        and scenario.warmup_ps + scenario.duration <= load_conntrack_timeouts_ps()["idle"]
    )


def _has_reached_steady_state(metrics: RunMetrics) -> bool:
    """Return whether short runs reached a steady state, so that longer ones would show the same."""
    scenario = metrics.model.scenario
    max_p99_s = scenario.warmup_ps / PS_PER_S / MIN_WARMUP_TO_P99_RATIO
    return (
        (metrics.bottleneck.utilization.value or 0.0) <= MAX_UTILIZATION_FOR_SHORT_RUNS
        and all(
            each.sent == each.completed and (each.latency_s["p99"].value or math.inf) <= max_p99_s
            for each in metrics.workloads.values()
        )
        and not any(find_warmup_warnings(scenario, metrics.records))
    )
