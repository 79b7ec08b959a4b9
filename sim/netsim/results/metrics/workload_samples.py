"""The function that measures each metric of a workload in one run."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from netsim.core.metrics import LATENCY_QUANTILES
from netsim.core.stats.quantiles import min_samples_for_quantile
from netsim.core.time_units import PS_PER_S
from netsim.results.impact.history import compute_outage_s
from netsim.results.records.columns import OutcomeColumn
from netsim.results.records.latency import (
    compute_latency_quantile_ps,
    compute_mean_latency_ps,
    count_timed_requests,
    ps_to_seconds,
)
from netsim.results.records.run_record import WorkloadRecord
from netsim.results.schema.base import SamplesByMetric

#: Takes a workload's record and the measured period in picoseconds. None means no value.
Sampler = Callable[[WorkloadRecord, int], float | None]
#: The function of each metric, by the metric's `path`.
SAMPLERS: dict[str, Sampler] = {}


def measures(path: str) -> Callable[[Sampler], Sampler]:
    """Return a decorator that makes a function the one that measures the metric at `path`."""

    def register(sampler: Sampler) -> Sampler:
        SAMPLERS[path] = sampler
        return sampler

    return register


@measures("offered_per_s")
def _measure_offered_rate(run: WorkloadRecord, duration_ps: int) -> float:
    return int(run.outcome_counts_by_start_slice.sum()) / (duration_ps / PS_PER_S)


@measures("throughput_per_s")
def _measure_throughput(run: WorkloadRecord, duration_ps: int) -> float:
    return run.completed_in_measured_period / (duration_ps / PS_PER_S)


@measures("goodput_bps")
def _measure_goodput(run: WorkloadRecord, duration_ps: int) -> float:
    return run.goodput_bytes_in_period * 8 / (duration_ps / PS_PER_S)


@measures("error_rate")
def _measure_error_rate(run: WorkloadRecord, _duration_ps: int) -> float | None:
    return compute_error_rate(run, slice(None))


@measures("outage_s")
def _measure_outage(run: WorkloadRecord, duration_ps: int) -> float | None:
    return compute_outage_s(run, duration_ps)


@measures("completed")
def _count_completed(run: WorkloadRecord, _duration_ps: int) -> int:
    return int(run.outcome_counts_by_start_slice[:, OutcomeColumn.COMPLETED].sum())


@measures("failed")
def _count_failed(run: WorkloadRecord, _duration_ps: int) -> int:
    failed = run.outcome_counts_by_start_slice[:, OutcomeColumn.FAILED]
    return int(failed.sum()) + len(run.unserved_ages_ps)


@measures("latency_s.mean")
def _measure_mean_latency(run: WorkloadRecord, _duration_ps: int) -> float | None:
    return ps_to_seconds(compute_mean_latency_ps(run))


def compute_per_run_workload_metrics(
    runs: Sequence[WorkloadRecord], duration_ps: int
) -> SamplesByMetric:
    """Compute a workload's metrics, such as throughput and latency, separately for each run.

    Args:
        runs: The workload's record from each run.
        duration_ps: The length of the measured period.

    Returns:
        Samples by metric path, such as `latency_s.p99`. A percentile is None in a run that has too
        few requests to determine it.
    """
    samples: SamplesByMetric = {
        path: [measure(run, duration_ps) for run in runs] for path, measure in SAMPLERS.items()
    }
    if any(run.jitter_count for run in runs):
        samples["jitter_s"] = [
            run.jitter_sum_ps / run.jitter_count / PS_PER_S if run.jitter_count else None
            for run in runs
        ]
    for name, quantile in LATENCY_QUANTILES.items():
        samples[f"latency_s.{name}"] = [
            ps_to_seconds(compute_latency_quantile_ps(run, quantile))
            if count_timed_requests(run) >= min_samples_for_quantile(quantile)
            else None
            for run in runs
        ]
    return samples


def compute_error_rate(run: WorkloadRecord, part: slice) -> float | None:
    """Return the fraction of the requests of some time slices that failed or never finished."""
    counts = run.outcome_counts_by_start_slice[part].sum(axis=0)
    total = counts.sum()
    # A bulk transfer that is still running has not failed.
    if len(run.unserved_ages_ps) == 0:
        counts[OutcomeColumn.IN_FLIGHT] = 0
    return float(counts[OutcomeColumn.NOT_COMPLETED].sum() / total) if total else None
