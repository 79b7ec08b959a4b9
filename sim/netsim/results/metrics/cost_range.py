"""Translates the uncertainty of the network stages' costs into ranges of latency and throughput.

The ends of a range assume that all stages are cheaper, or all more expensive, than the host profile
says. They are derived from the latency breakdown and the utilization, without further simulation.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from functools import cache
from typing import NamedTuple

from netsim.core.criteria import CONGESTED_UTILIZATION
from netsim.core.data_files import extract_data_table_values, load_data_table
from netsim.core.time_units import PS_PER_S
from netsim.network.linux.cpu_speed import STAGES_WITHOUT_CPU_TIME
from netsim.network.linux.host_profile import STAGE_DESCRIPTIONS
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.records.latency_components import LATENCY_COMPONENTS
from netsim.results.records.run_record import WorkloadRecord
from netsim.results.schema.resources import ResourceMetrics
from netsim.results.schema.workloads import ValueRange, WorkloadMetrics
from netsim.scenario.fan_out import get_fan_out
from netsim.scenario.lost_nodes import list_lost_nodes
from netsim.scenario.schema.fault_spec import Damage
from netsim.scenario.schema.load import WorkloadSpec

_LATENCY_COMPONENTS_USING_CPU = frozenset({*STAGE_DESCRIPTIONS, "app.work"}).difference(
    STAGES_WITHOUT_CPU_TIME
)
_NETWORK_CPU_STAGES = _LATENCY_COMPONENTS_USING_CPU - {"app.work"}
_CPU_WAIT_LATENCY_COMPONENTS = ("queue:cpu", "queue:threads")
_LINK_WAIT_LATENCY_COMPONENTS = ("queue:nic_tx", "queue:switch")
#: Flows share CPUs unevenly, so a CPU that is this busy on average can limit the throughput.
MIN_UTILIZATION_OF_LIMITING_CPU = 0.5


class NetworkStackTimeUncertainty(NamedTuple):
    """The uncertainty of the simulated network stack's processing times, as factors.

    A stage is one step of packet processing, such as `tcp.send`. Its cost is the time that the host
    profile gives for it.

    Attributes:
        faster: The fastest plausible stack divides the stage costs by this.
        slower: The slowest plausible stack multiplies them by this.
        measured: Replaces `faster` and `slower` for stages whose cost has high confidence.
        tail: A real stack's p99 time divided by its median. Simulated stage costs do not vary.
    """

    faster: float
    slower: float
    measured: float
    tail: float


@cache
def load_network_stack_uncertainty() -> NetworkStackTimeUncertainty:
    """Load the uncertainty factors of packet processing times from `data/cost_spread.yaml`."""
    return NetworkStackTimeUncertainty(
        **extract_data_table_values(load_data_table("cost_spread.yaml"))
    )


def add_latency_and_throughput_ranges(
    model: Model,
    workloads: Mapping[str, WorkloadMetrics],
    resources: Mapping[str, ResourceMetrics],
    spread: NetworkStackTimeUncertainty,
    runs: RunMetrics | None = None,
) -> dict[str, WorkloadMetrics]:
    """Return copies of the workloads' metrics with plausible ranges of latency and throughput.

    The ranges show the effect of a real network stack being faster or slower than the simulated
    one.

    Args:
        model: The simulated system.
        workloads: The metrics by workload name, including the latency breakdown.
        resources: The metrics of the busiest resources by name.
        spread: The factors by which packet processing may be faster or slower.
        runs: If given, a transfer's range comes from the time in which it runs.
    """
    cheap, expensive = _list_stage_cost_factors(model, spread)
    updated = {}
    for name, workload in workloads.items():
        load = model.scenario.load[name]
        groups = _list_cpus_and_links(model, name, resources)
        if runs and workload.transfer_time_s and workload.transfer_time_s.value:
            time_ps = workload.transfer_time_s.value * PS_PER_S
            cpu, link = (_measure_during(runs, names, load.start, time_ps) for names in groups)
        else:
            cpu, link = (_find_highest_utilization(resources, names) for names in groups)
        low, high = (
            _compute_throughput_scale_factor(load, workload, factors, cpu, link)
            for factors in (expensive, cheap)
        )
        rate = workload.throughput_per_s.value or 0.0
        goodput = workload.goodput_bps.value or 0.0
        ranges = {
            "latency_range_s": _compute_latency_ranges(workload, cheap, expensive, spread.tail),
            "throughput_range_per_s": ValueRange(low=low * rate, high=high * rate),
            "goodput_range_bps": ValueRange(low=low * goodput, high=high * goodput),
        }
        updated[name] = workload.model_copy(update=ranges)
    return updated


class NetworkCpu(NamedTuple):
    """The CPU time that the network stack takes along the path of a workload's median request.

    Attributes:
        time_s: That time, including the request's calls. Work off the path, such as ACKs and all
            but the slowest of parallel calls, is not counted.
        range_s: That time with the fastest and the slowest plausible network stack.
        capacity_factors: The factors by which those stacks change a max load that CPUs limit. They
            assume that the network has the same share of the CPU time on every node.
    """

    time_s: float
    range_s: ValueRange
    capacity_factors: ValueRange


def estimate_network_cpu(model: Model, workload: WorkloadMetrics) -> NetworkCpu | None:
    """Add up the network stages of a workload's latency breakdown. Return None if it has none."""
    times_s = _get_latency_breakdown_s(workload, "p50") if "p50" in workload.attribution else {}
    stages_s = {name: time_s for name, time_s in times_s.items() if name in _NETWORK_CPU_STAGES}
    if not (time_s := sum(stages_s.values())):
        return None
    ends = _list_stage_cost_factors(model, load_network_stack_uncertainty())
    low_s, high_s = (time_s * _compute_time_weighted_mean_factor(stages_s, each) for each in ends)
    high, low = (1 / _compute_cpu_time_scale_factor(times_s, each) for each in ends)
    return NetworkCpu(time_s, ValueRange(low=low_s, high=high_s), ValueRange(low=low, high=high))


def measure_stage_cpu_s(record: WorkloadRecord) -> dict[str, float]:
    """Return the mean CPU time of each network stage along the path of a completed request."""
    totals_ps = zip(LATENCY_COMPONENTS, record.components_ps.sum(axis=0).tolist(), strict=False)
    return {
        name: total_ps / record.completed_count / PS_PER_S
        for name, total_ps in totals_ps
        if total_ps and name in _NETWORK_CPU_STAGES
    }


def estimate_cost_factors(model: Model, stages_s: Mapping[str, float]) -> ValueRange:
    """Return the factors for some stages' CPU time in the fastest and the slowest stack."""
    ends = _list_stage_cost_factors(model, load_network_stack_uncertainty())
    sizes_s = {name: abs(time_s) for name, time_s in stages_s.items()}
    low, high = (_compute_time_weighted_mean_factor(sizes_s, each) for each in ends)
    return ValueRange(low=low, high=high)


def _list_stage_cost_factors(
    model: Model, spread: NetworkStackTimeUncertainty
) -> tuple[dict[str, float], dict[str, float]]:
    """Return the factor of each stage's cost in the fastest and in the slowest plausible stack."""
    profiles = {node.profile.name: node.profile for node in model.nodes.values()}.values()
    cheap = {}
    expensive = {}
    for stage in STAGE_DESCRIPTIONS:
        is_measured = all(profile.cost(stage).confidence == "high" for profile in profiles)
        cheap[stage] = 1 / (spread.measured if is_measured else spread.faster)
        expensive[stage] = spread.measured if is_measured else spread.slower
    return cheap, expensive


def _get_latency_breakdown_s(workload: WorkloadMetrics, percentile: str) -> dict[str, float]:
    return {name: each.value or 0.0 for name, each in workload.attribution[percentile].items()}


def _compute_time_weighted_mean_factor(
    times_s: Mapping[str, float], factors: Mapping[str, float]
) -> float:
    """Return the mean of `factors`, weighted by the times in `times_s`.

    Both are keyed by latency component, such as `tcp.send`. A missing factor counts as 1.
    """
    total_s = sum(times_s.values())
    scaled_s = sum(time_s * factors.get(name, 1) for name, time_s in times_s.items())
    return scaled_s / total_s if total_s else 1.0


def _compute_cpu_time_scale_factor(
    times_s: Mapping[str, float], factors: Mapping[str, float]
) -> float:
    """Return the factor by which a request's CPU time changes if its components are scaled.

    `times_s` has the time of each latency component, such as `tcp.send`. `factors` has the number
    by which each is multiplied.
    """
    return _compute_time_weighted_mean_factor(
        {n: s for n, s in times_s.items() if n in _LATENCY_COMPONENTS_USING_CPU}, factors
    )


def _compute_latency_scale_factor(
    times_s: Mapping[str, float], factors: Mapping[str, float]
) -> float:
    """Return the factor by which a request's latency changes if its components are scaled.

    `times_s` has the time of each latency component, such as `tcp.send`. `factors` has the number
    by which each is multiplied. Waiting for a CPU grows with the CPU time per request, and in a
    receive queue with the network's part of it. Waiting for a worker, a connection or the TCP
    window grows with the rest of the latency. Waiting for a link does not change.
    """
    network_s = {name: time_s for name, time_s in times_s.items() if name in _NETWORK_CPU_STAGES}
    factors = {
        **factors,
        **dict.fromkeys(
            _CPU_WAIT_LATENCY_COMPONENTS, _compute_cpu_time_scale_factor(times_s, factors)
        ),
        "queue:nic_rx": _compute_time_weighted_mean_factor(network_s, factors),
    }
    direct_s = {
        name: time_s
        for name, time_s in times_s.items()
        if not name.startswith("queue:")
        or name in (*_CPU_WAIT_LATENCY_COMPONENTS, "queue:nic_rx", *_LINK_WAIT_LATENCY_COMPONENTS)
    }
    return _compute_time_weighted_mean_factor(direct_s, factors)


def _compute_latency_ranges(
    workload: WorkloadMetrics,
    cheap: Mapping[str, float],
    expensive: Mapping[str, float],
    tail_factor: float,
) -> dict[str, ValueRange]:
    """Return the lowest and highest plausible latency in seconds, by percentile.

    `cheap` and `expensive` multiply the time of each packet processing stage, for the fastest and
    the slowest plausible network stack. `tail_factor` is a real stack's p99 time divided by its
    median. Percentiles without a latency breakdown are left out.
    """

    def scale_s(percentile: str, factors: Mapping[str, float]) -> float:
        ratio = _compute_latency_scale_factor(
            _get_latency_breakdown_s(workload, percentile), factors
        )
        return ratio * (workload.latency_s[percentile].value or 0.0)

    # A typical request that meets a slow moment of the stack can outlast the simulated tail.
    tail = {stage: factor * tail_factor for stage, factor in expensive.items()}
    return {
        percentile: ValueRange(
            low=scale_s(percentile, cheap),
            high=max(
                scale_s(percentile, expensive), scale_s("p50", tail) if percentile == "p99" else 0
            ),
        )
        for percentile, breakdown in workload.attribution.items()
        if breakdown
    }


def _list_cpus_and_links(
    model: Model, workload: str, resources: Mapping[str, ResourceMetrics]
) -> tuple[list[str], list[str]]:
    """Return the names of the CPUs and of the links on the machines that a workload uses."""
    edge = model.graph.workloads[workload]
    endpoints = get_fan_out(model.scenario, workload).requests_by_endpoint
    nodes = {task.node.name for name in (edge.source, *endpoints) for task in model.tasks_of(name)}
    nodes.update(
        model.entry_nodes() if edge.source == OUTSIDE_ENDPOINT else (edge.source, *edge.callees)
    )
    nodes |= {model.nodes[name].machine for name in nodes if name in model.nodes}
    # The CPUs of a frozen node look busy, but a faster kernel would not change that.
    freezes = (fault for fault in model.scenario.faults if fault.kind.damage is Damage.CPU)
    nodes.difference_update(*(list_lost_nodes(model.scenario, fault) for fault in freezes))

    kinds = {name: each.kind for name, each in resources.items() if each.node in nodes}
    cpus = [name for name, kind in kinds.items() if kind == "cpu"]
    return cpus, [name for name, kind in kinds.items() if kind in ("nic_tx", "switch")]


def _find_highest_utilization(
    resources: Mapping[str, ResourceMetrics], names: Sequence[str]
) -> float:
    return max((resources[name].utilization.value or 0.0 for name in names), default=0.0)


def _measure_during(runs: RunMetrics, names: Sequence[str], start_ps: int, time_ps: float) -> float:
    """Return the utilization of the busiest resource during a transfer.

    Utilization is recorded in time slices, and a transfer covers its first and last only in part.
    """
    first = runs.records[0]
    since_ps = max(0, start_ps) // first.slice_ps * first.slice_ps
    until_ps = math.ceil((start_ps + time_ps) / first.slice_ps) * first.slice_ps
    until_ps = min(first.duration_ps, until_ps)
    if until_ps <= since_ps:
        return 0.0
    busiest = runs.resources.measure_busiest(names, [(since_ps, until_ps)] * len(runs.records))
    return min(1.0, busiest.mean * max(1.0, (until_ps - since_ps) / time_ps))


def _compute_throughput_scale_factor(
    load: WorkloadSpec,
    workload: WorkloadMetrics,
    factors: Mapping[str, float],
    cpu: float,
    link: float,
) -> float:
    """Return the factor by which throughput changes if packet processing is faster or slower.

    `factors` multiplies the time of each processing stage, such as `tcp.send`. `cpu` and `link` are
    the utilization of the busiest CPU and link that the workload uses.
    """
    times_s = _get_latency_breakdown_s(workload, "p50")
    if load.bulk is not None:
        cpu_ratio = factors["tcp.send"]
        other_limit = link
    elif not times_s:
        return 1.0
    elif load.users:
        # Each user's cycle is a response time and a think time.
        response_s = workload.latency_s["mean"].value or 0.0
        cycle_s = {"response": response_s, "think": load.think_time.mean / PS_PER_S}
        slowdown = _compute_time_weighted_mean_factor(
            cycle_s, {"response": _compute_latency_scale_factor(times_s, factors)}
        )
        return 1 / max(slowdown, link)
    else:
        served = (workload.throughput_per_s.value or 0.0) / (workload.offered_per_s.value or 1.0)
        cpu_ratio = _compute_cpu_time_scale_factor(times_s, factors)
        other_limit = max(link, min(served, 1.0))
    if cpu >= MIN_UTILIZATION_OF_LIMITING_CPU and other_limit < CONGESTED_UTILIZATION:
        return 1 / max(cpu_ratio, other_limit)
    return 1 / max(cpu * cpu_ratio, 1.0)
