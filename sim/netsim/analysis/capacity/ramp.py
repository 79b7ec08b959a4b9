"""Reads a run whose load rises in steps. It guides a search, but proves nothing."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import pairwise
from statistics import fmean
from typing import NamedTuple

from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.run_store import RunStore, fingerprint_scenario
from netsim.core.criteria import MAX_ERROR_RATE, SATURATED_UTILIZATION
from netsim.core.metrics import LATENCY_QUANTILES
from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.resources import BOTTLENECK_RESOURCE_KINDS
from netsim.results.metrics.run_metrics import RunMetrics, compute_run_metrics
from netsim.results.records.columns import TotalColumn
from netsim.results.records.histogram import get_bucket_midpoint
from netsim.results.records.latency import (
    compute_mean_latency_ps,
    find_quantile_bucket,
    ps_to_seconds,
)
from netsim.results.records.run_record import WorkloadRecord
from netsim.results.thresholds import work_kinds
from netsim.results.thresholds.verdict import compute_margin
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import parse_thresholds

#: The steps, as fractions of the expected max load.
RAMP_FRACTIONS = (0.3, 0.55, 0.75, 0.88, 1.0, 1.12, 1.25)
#: Utilization is measured over this many steps, because in one, noise picks the busiest node.
UTILIZATION_STEPS = 3


class StepFigures(NamedTuple):
    """One workload during one step. `latency_s` has the mean and percentiles, if any succeeded."""

    offered_per_s: float
    throughput_per_s: float
    error_rate: float
    latency_s: dict[str, float]


class Step(NamedTuple):
    """One load of a ramp.

    Attributes:
        factor: The load as a multiple of the current one.
        margin: The smallest margin to a limit, as in `ThresholdResult.margin`.
        workloads: The figures of each workload.
    """

    factor: float
    margin: float
    workloads: dict[str, StepFigures]


def can_ramp(scenario: Scenario) -> bool:
    """Return whether a swarm follows a rising rate at once, and steps can show its thresholds."""
    return (
        all(load.rate for load in scenario.workloads.values())
        and not scenario.is_autoscaled
        and not work_kinds.can_defer_load(scenario)
        and all(
            # A maximum grows with the run, so a short step cannot show it.
            each.definition.allows_ramp and not (each.kind == "workload" and each.detail == "max")
            for each in parse_thresholds(scenario)
        )
    )


def iter_steps(metrics: RunMetrics, factors: Sequence[float]) -> Iterator[Step]:
    """Yield the steps of a run that gives each of these loads the same time."""
    record = metrics.records[0]
    resources = metrics.resources
    step_ps = record.duration_ps // len(factors)
    names = resources.list_by_kind(*BOTTLENECK_RESOURCE_KINDS)
    for index, factor in enumerate(factors):
        first = max(0, index + 1 - UTILIZATION_STEPS)
        until_ps = (index + 1) * step_ps
        workloads = {
            name: _measure(each, until_ps - step_ps, until_ps)
            for name, each in record.workloads.items()
        }
        fullest = resources.find_fullest(names, first * step_ps, until_ps)
        busy = fullest.samples[0] if fullest else 0.0
        demand = busy * factor / fmean(factors[first : index + 1])  # The utilization law.
        margin = min(_iter_margins(metrics.model.scenario, workloads))
        spare = compute_margin(demand, "<", SATURATED_UTILIZATION)
        yield Step(factor, min(margin, spare), workloads)


def find_crossing(steps: Sequence[Step], tolerance: float = 0.0) -> float | None:
    """Return the load from which all steps fail, or None if it is outside the ramp.

    If the last step is within `tolerance` of a limit, the utilization law extends the ramp.
    """
    if not steps or steps[-1].margin >= tolerance:
        return None
    if steps[-1].margin >= 0:
        return steps[-1].factor / (1 - steps[-1].margin)
    for high, low in pairwise(reversed(steps)):
        if low.margin >= 0:
            return low.factor + (high.factor - low.factor) * low.margin / (low.margin - high.margin)
    return None


def _measure(record: WorkloadRecord, since_ps: int, until_ps: int) -> StepFigures:
    first = -(-since_ps // record.slice_ps)
    end = until_ps // record.slice_ps
    time_s = max(1, end - first) * record.slice_ps / PS_PER_S
    sent = int(record.outcome_counts_by_start_slice[first:end].sum())
    counts = record.histogram[first:end].sum(axis=0)
    latency_s = {}
    if completed := int(counts.sum()):
        latency_s = {
            name: get_bucket_midpoint(
                int(record.used_buckets[find_quantile_bucket(counts, quantile)])
            )
            / PS_PER_S
            for name, quantile in LATENCY_QUANTILES.items()
        }
        latency_s["mean"] = ps_to_seconds(compute_mean_latency_ps(record, first, end)) or 0.0
    ended = int(record.request_totals_by_end_slice[first:end, TotalColumn.COMPLETED].sum())
    return StepFigures(sent / time_s, ended / time_s, (sent - completed) / max(1, sent), latency_s)


def _iter_margins(scenario: Scenario, workloads: dict[str, StepFigures]) -> Iterator[float]:
    error_limits = dict.fromkeys(workloads, MAX_ERROR_RATE)
    for each in parse_thresholds(scenario):
        for name in workloads.keys() & each.filter_matching_names([*workloads]):
            if each.limits_error_rate:
                error_limits[name] = each.limit
            elif each.limits_latency:
                latency_s = workloads[name].latency_s.get(each.detail)
                if latency_s:
                    yield compute_margin(latency_s, each.op, each.limit)
    for name, limit in error_limits.items():
        yield compute_margin(workloads[name].error_rate, "<=", limit)


def climb(store: RunStore, ramp: Experiment) -> list[Step]:
    """Return the steps of one run of `Experiment.rising`."""
    model = store.models.get(ramp.build())
    job = store.create_job(ramp, model)
    record = store.fetch_run(job, 0)
    store.count_run(job, fingerprint_scenario(model.scenario), record)
    metrics = compute_run_metrics(model, [record], brief=True)
    factors = [ramp.load_factor * fraction for fraction in ramp.ramp]
    return list(iter_steps(metrics, factors))
