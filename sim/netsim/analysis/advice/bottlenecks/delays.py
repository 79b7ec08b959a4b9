"""Bottleneck candidates: delays that make requests miss a latency threshold at any load."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Any, NamedTuple

from netsim.analysis.advice.bottlenecks.base import BottleneckCandidate, TrialMeasurements
from netsim.analysis.advice.bottlenecks.links import propose_host_mode
from netsim.analysis.advice.bottlenecks.timeouts import PLACEHOLDER_UTILIZATION_FOR_RANKING
from netsim.analysis.advice.change import ScenarioChange
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.attribution import compute_latency_breakdown_s
from netsim.results.records.latency_components import WINDOW_COMPONENTS
from netsim.scenario.open_load import list_awaited_endpoints
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.distributions import ZERO_DURATION
from netsim.scenario.thresholds import parse_thresholds


class Delay(NamedTuple):
    """The largest latency component of the requests that decide a missed threshold."""

    workload: str
    statistic: str
    component: str
    time_s: float
    total_s: float


def list_largest_delays(trial: TrialMeasurements) -> list[Delay]:
    """Return the largest latency component of each workload that misses a latency threshold."""
    delays = {}
    limits = (x for x in parse_thresholds(trial.scenario) if x.metric == "latency" and "<" in x.op)
    for limit in (each for each in limits if not each.relative):
        for name in limit.filter_matching_names(trial.scenario.load):
            parts = _split_latency_s(trial, name, limit.detail)
            if (total_s := sum(parts.values())) > limit.limit:
                delays[name] = Delay(name, limit.detail, *parts.most_common(1)[0], total_s)
    return [each for each in delays.values() if each.component != "other"]


def _split_latency_s(trial: TrialMeasurements, workload: str, statistic: str) -> Counter[str]:
    """Return the seconds by component, as a mean over the runs. Deciles stand for a mean."""
    deciles = [0.05 + index / 10 for index in range(10)]
    quantiles = {"max": [1.0], "min": [0.0]}.get(statistic, deciles)
    quantiles = [float(statistic[1:]) / 100] if statistic.startswith("p") else quantiles
    runs = [each.workloads[workload] for each in trial.records if workload in each.workloads]
    splits = [x for run in runs for q in quantiles if (x := compute_latency_breakdown_s(run, q))]
    parts: Counter[str] = Counter()
    for split in splits:
        parts.update({name: time_s / len(splits) for name, time_s in split.items()})
    return parts


def find_delay_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield what can be behind each largest delay: the WAN, slow start or an external service."""
    scenario, rank = trial.scenario, PLACEHOLDER_UTILIZATION_FOR_RANKING
    relief: dict[PathTuple, Any]
    for delay in list_largest_delays(trial):
        awaited = sorted(list_awaited_endpoints(scenario, delay.workload))
        if delay.component == "wire" and (wan := scenario.fabric.wan):
            relief = {("fabric", "wan"): wan.replace(latency=1, between=type(wan.between)())}
            changes = list(propose_host_mode(trial))
            text = message("bottleneck.wan_hops", is_mesh=bool(changes))
            yield BottleneckCandidate("wan_latency", "fabric", text, rank, relief, changes)
        if delay.component in WINDOW_COMPONENTS:
            yield from _find_slow_start(trial, [x for x in awaited if x in scenario.services])
        for name in awaited if delay.component in ("app.wait", "outside") else ():
            if spec := scenario.external.get(name):
                relief = {("external", name): spec.replace(rtt=1, response_time=ZERO_DURATION)}
                time_s = (spec.response_time.mean + scenario.get_external_rtt_ps(name)) / PS_PER_S
                text = message("bottleneck.external", service=name, time_s=time_s)
                yield BottleneckCandidate("external", name, text, rank, relief)


def _find_slow_start(
    trial: TrialMeasurements, services: list[str]
) -> Iterator[BottleneckCandidate]:
    specs = trial.scenario.services
    if names := [x for x in services if specs[x].sysctls.tcp_slow_start_after_idle != 0]:
        changes = [
            ScenarioChange.from_keys_and_value(
                [("services", name, "sysctls", "tcp_slow_start_after_idle") for name in names],
                0,
                message("change.keep_window", services=names),
            )
        ]
        text, relief = (
            message("bottleneck.slow_start", services=names),
            changes[0].values_by_key_path,
        )
        rank = PLACEHOLDER_UTILIZATION_FOR_RANKING
        yield BottleneckCandidate("slow_start", names[0], text, rank, relief, changes)
