"""The shorter runs that can stand in for those of a large scenario.

A busy swarm handles more requests in a second than a small one in minutes. If nothing in it depends
on time, a few short runs give the same steady state as the full ones. They are tried first, and are
kept only if they show a settled system and decide every threshold. Otherwise the scenario is
simulated as it is written.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from statistics import fmean

from pydantic import BaseModel

from netsim.analysis.experiment.run_length import (
    MIN_WARMUP_TO_P99_RATIO,
    RunPeriod,
    count_needed_requests,
)
from netsim.core.time_units import PS_PER_S
from netsim.network.linux.sysctl import load_conntrack_timeouts_ps
from netsim.results.metrics.resources import BOTTLENECK_RESOURCE_KINDS
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.metrics.warmup_warnings import find_warmup_warnings
from netsim.results.schema.thresholds import ThresholdResult
from netsim.scenario.call_graph import iter_endpoint_calls
from netsim.scenario.peaks import get_peak_rates
from netsim.scenario.schema.client import ClientSpec
from netsim.scenario.schema.connection import ConnectionPolicy
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import parse_thresholds

SHORT_RUN_COUNT = 4
#: A short run measures at least this long, this many events, and this many requests of the busiest
#: workload, which puts 40 of them above the p99. Its warm-up is half as long as that period.
MIN_SHORT_RUN_DURATION_S, MIN_SIM_EVENTS_PER_SHORT_RUN, MIN_REQUESTS_PER_SHORT_RUN = 1, 5e5, 4000
#: The warm-up also outlasts the time in which a workload opens all of its connections.
WARMUP_TO_POOL_CYCLE_RATIO = 1.5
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


def iter_short_periods(
    scenario: Scenario, events_per_run: float
) -> Iterator[tuple[RunPeriod, int]]:
    """Yield ever longer periods, each with the number of runs up to which it pays off.

    `events_per_run` is the estimated number of simulated events in one full-length run.
    """
    if not (scenario.load and _is_time_invariant(scenario)):
        return
    rates = get_peak_rates(scenario)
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
        yield RunPeriod(warmup_ps, window_s * PS_PER_S), most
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


def has_reached_steady_state(metrics: RunMetrics, checks: Sequence[ThresholdResult]) -> bool:
    """Return whether short runs reached a steady state, so that longer ones would show the same."""
    scenario = metrics.model.scenario
    max_p99_s = scenario.warmup_ps / PS_PER_S / MIN_WARMUP_TO_P99_RATIO
    names = metrics.resources.list_by_kind(*BOTTLENECK_RESOURCE_KINDS)
    _, samples = metrics.resources.find_fullest(names, 0, scenario.duration) or ("", [0.0])
    return (
        fmean(samples) <= MAX_UTILIZATION_FOR_SHORT_RUNS
        # The highest of many utilizations is higher in a short run.
        and all(x.status == "pass" for x in checks if x.metric.endswith((".cpu", ".utilization")))
        and all(
            each.sent == each.completed and (each.latency_s["p99"].value or math.inf) <= max_p99_s
            for each in metrics.workloads.values()
        )
        and not any(find_warmup_warnings(scenario, metrics.records))
    )
