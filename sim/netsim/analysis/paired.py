"""The change of the max load between two variants that ran on the same random numbers.

Two searches have intervals of 10% or more. But if the variants differ only in what a packet costs,
the utilization law gives the change far more precisely: the max load falls as the fullest resource
fills.
"""

from __future__ import annotations

import hashlib
from typing import Any, NamedTuple

from netsim.analysis.inputs.loading import InputFiles
from netsim.analysis.run import open_run
from netsim.core.criteria import SATURATED_UTILIZATION
from netsim.core.grouping import group_by_key
from netsim.core.stats.compare import PerRunValues, compare_means
from netsim.core.stats.intervals import Estimate
from netsim.network.model.entities import Model
from netsim.results.metrics.cost_range import MIN_UTILIZATION_OF_LIMITING_CPU
from netsim.results.metrics.resources import BOTTLENECK_RESOURCE_KINDS
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.result import ResultData
from netsim.scenario.schema.root import Scenario

#: A few flows can fill one queue or link while its peers stay idle.
_UNEVEN_KINDS = ("nic_tx", "nic_rx", "switch")
_PACKET_COST_KEYS: dict[str, Any] = {
    "networks": True,
    "nodes": {"__all__": {"nic"}},
    "services": {"__all__": {"ports"}},
}


class ResourceGroup(NamedTuple):
    """The resources of one kind in one service or node group.

    Attributes:
        peak: The utilization of its busiest member.
        samples: Its utilization in each run. That of the busiest task would be too noisy.
    """

    peak: float
    samples: PerRunValues


class LoadProfile(NamedTuple):
    """What the runs of a variant at its own load say about its max load.

    Attributes:
        structure: A hash of everything in the scenario but what its packets cost.
        groups: The utilizations, by kind and owner.
        latencies_s: The mean latency in each run, by workload.
        slack_s: How far the latency is below its tightest threshold, by workload.
    """

    structure: str
    groups: dict[tuple[str, str], ResourceGroup]
    latencies_s: dict[str, PerRunValues]
    slack_s: dict[str, float]


def run_with_metrics(
    scenario: Scenario | Model | InputFiles, **options: Any
) -> tuple[ResultData, RunMetrics | None]:
    """Simulate a scenario as `run` does, and also return the metrics of its own runs."""
    with open_run(scenario, **options) as opened:
        result = opened.run_steps()
        return result, opened.answer.original.metrics


def build_load_profile(result: ResultData, metrics: RunMetrics | None) -> LoadProfile | None:
    """Return a variant's profile, unless it fails a check or a table may run out first."""
    if not metrics or metrics.tightest_limit or any(x.status == "fail" for x in result.thresholds):
        return None
    model = metrics.model
    groups = {}
    for kind in BOTTLENECK_RESOURCE_KINDS:
        names = metrics.resources.list_by_kind(kind)
        for owner, members in group_by_key((_get_owner(model, x), x) for x in names).items():
            busiest = metrics.resources.measure_busiest(members)
            samples = busiest.samples
            if kind not in _UNEVEN_KINDS:
                samples = metrics.resources.measure_mean(members)
            groups[kind, owner] = ResourceGroup(busiest.mean, samples)
    slack_s: dict[str, float] = {}
    for check in result.thresholds:
        name = check.metric.partition(".")[0]
        if ".latency." in check.metric and check.value is not None:
            for each in result.workload_metrics if name == "*" else [name]:
                slack_s[each] = min(slack_s.get(each, check.limit), check.limit - check.value)
    latencies_s: dict[str, PerRunValues] = {
        name: result.samples.get(f"workloads.{name}.latency_s.mean", ()) for name in slack_s
    }
    return LoadProfile(_hash_structure(model), groups, latencies_s, slack_s)


def _get_owner(model: Model, resource: str) -> str:
    name = resource.rpartition("/")[0]
    if name in model.tasks:
        return model.tasks[name].endpoint
    return model.nodes[name].group if name in model.nodes else ""


def _hash_structure(model: Model) -> str:
    scenario = model.scenario.model_dump(exclude=_PACKET_COST_KEYS, warnings=False)
    drivers = {name: network.spec.driver for name, network in sorted(model.networks.items())}
    return hashlib.sha256(repr((scenario, drivers)).encode()).hexdigest()


def predict_max_load_ratio(
    before: LoadProfile | None, after: LoadProfile | None, factor: float | None
) -> Estimate | None:
    """Return the ratio of two max loads by the utilization law, or None if that does not apply.

    `factor` is the max load of `before`, as a multiple of the load of the runs.
    """
    if not (before and after and factor and factor > 1) or before.structure != after.structure:
        return None
    top = max((group.peak for group in before.groups.values()), default=0.0)
    if top * factor < MIN_UTILIZATION_OF_LIMITING_CPU or top >= SATURATED_UTILIZATION:
        return None
    peaks: list[tuple[float, ...]] = []
    for key, new in after.groups.items():
        old = before.groups.get(key)
        if old is None or not old.peak:
            peaks.append((new.peak,) * 3)
            continue
        change = compare_means(old.samples, new.samples, paired=True).relative
        if change.value is None or change.low is None or change.high is None:
            return None
        peaks.append(tuple(old.peak * (1 + x) for x in (change.value, change.low, change.high)))
    middle, least, most = map(max, zip(*peaks, strict=True))
    if least <= 0:
        return None
    margin = _compute_latency_margin(before, after) * (1 - 1 / factor)
    return Estimate(top / middle, top / most * (1 - margin), top / least * (1 + margin))


def _compute_latency_margin(before: LoadProfile, after: LoadProfile) -> float:
    """Return the largest share of the slack below a threshold by which a latency has changed."""
    shares = [0.0]
    for name, slack_s in before.slack_s.items():
        new_s = after.latencies_s.get(name, ())
        change_s = compare_means(before.latencies_s[name], new_s, paired=True).difference.value
        shares.append(min(1.0, abs(change_s or 0.0) / slack_s) if slack_s > 0 else 1.0)
    return max(shares)


def estimate_max_load_ratio(
    before: Estimate, after: Estimate, predicted: Estimate | None
) -> Estimate:
    """Return the ratio of two searched max loads. A prediction that they allow is more precise."""
    searched = Estimate(
        _divide(after.value, before.value),
        _divide(after.low, before.high),
        _divide(after.high, before.low),
    )
    if predicted is None or predicted.value is None:
        return searched
    is_allowed = (searched.low or 0) <= predicted.value <= (searched.high or predicted.value)
    return predicted if is_allowed else searched


def _divide(a: float | None, b: float | None) -> float | None:
    return a / b if a is not None and b else None
