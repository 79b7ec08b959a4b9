"""Detects a growing backlog of requests, which reveals overload even in a short run."""

from __future__ import annotations

import math
from collections.abc import Sequence

import numpy as np
import numpy.typing as npt

from netsim.results.metrics.latency import compute_mean_latency_ps
from netsim.results.records.run_record import WorkloadRecord

# A backlog counts as growing if it gains more than this fraction of the arriving requests. A busy
# but stable queue drifts by less.
MAX_BACKLOG_GROWTH_FRACTION = 0.02
# In a stable system, the number of requests in flight varies at least like a Poisson variable.
# Growth must exceed this many standard deviations. Less is enough if a resource is saturated,
# because growth is expected then.
MIN_BACKLOG_GROWTH_Z_SCORE = 3.0
MIN_BACKLOG_Z_SCORE_IF_SATURATED = 1.0


def measure_workload_backlog_growth(
    records: Sequence[WorkloadRecord], *, is_saturated: bool
) -> float:
    """Return the fraction of a workload's arriving requests that pile up unanswered.

    `records` has one record of the workload for each run. The result is 0 if sampling noise can
    explain the growth.
    """
    slices = min(
        min(len(record.outcome_counts_by_start_slice), len(record.request_totals_by_end_slice))
        for record in records
    )
    started = np.mean(
        [record.outcome_counts_by_start_slice[:slices].sum(axis=1) for record in records], axis=0
    )
    ended = np.mean(
        [record.request_totals_by_end_slice[:slices, :2].sum(axis=1) for record in records], axis=0
    )
    return measure_backlog_growth(started, ended, len(records), is_saturated=is_saturated)


def measure_backlog_growth(
    started: npt.NDArray[np.floating],
    ended: npt.NDArray[np.floating],
    runs: int,
    *,
    is_saturated: bool = False,
) -> float:
    """Measure how fast requests pile up in a workload with a constant rate.

    The measured period is cut into quarters. The first is ignored, because queues fill at any
    load. The mean number of requests in flight must rise from each of the others to the next.

    Args:
        started: Requests started in each of equal time slices, averaged over the runs.
        ended: Requests that completed or failed in the same slices.
        runs: The number of runs behind the averages.
        is_saturated: Whether some resource is known to be saturated.

    Returns:
        The fraction of the arriving requests that is added to the backlog, or 0 if sampling noise
        can explain the growth.
    """
    quarter = len(started) // 4
    if quarter == 0 or not started.any():
        return 0.0
    in_flight = np.cumsum(started - ended)
    second, third, last = (
        float(in_flight[k * quarter : (k + 1) * quarter].mean()) for k in (1, 2, 3)
    )
    deviations = MIN_BACKLOG_Z_SCORE_IF_SATURATED if is_saturated else MIN_BACKLOG_GROWTH_Z_SCORE
    if not second < third < last or last - second < deviations * math.sqrt((second + 1) / runs):
        return 0.0
    return (last - second) / (2 * quarter * float(started.mean()))


def measure_overload_fraction(
    records: Sequence[WorkloadRecord], until_ps: int, *, is_saturated: bool
) -> float:
    """Return the fraction of a workload's requests that pile up because of overload, or 0.

    A rising number of requests in flight does not prove overload. It also rises with the request
    rate, and when responses take longer than the warm-up. So it counts only if a resource is
    saturated, the latency rises too, or requests never finish.

    Args:
        records: The workload's record from each run.
        until_ps: The end of the period to examine.
        is_saturated: Whether some resource is known to be saturated.
    """
    slices = until_ps // records[0].slice_ps
    outcomes = np.sum([run.outcome_counts_by_start_slice[:slices] for run in records], axis=0)
    ended = np.sum([run.request_totals_by_end_slice[:slices, :2] for run in records], axis=0)
    runs, started, quarter = len(records), outcomes.sum(axis=1), slices // 4
    growth = measure_backlog_growth(
        started / runs, ended.sum(axis=1) / runs, runs, is_saturated=is_saturated
    )
    if is_saturated:
        return growth
    # A queue just below its capacity drifts like a random walk of its arrivals and departures.
    if growth**2 * started.sum() < 4 * MIN_BACKLOG_GROWTH_Z_SCORE**2:
        return 0.0
    earlier_ps, later_ps = (
        [compute_mean_latency_ps(run, k * quarter, (k + 1) * quarter) for run in records]
        for k in (1, 3)
    )
    rise_ps = np.mean([ps or math.inf for ps in later_ps]) - np.mean([ps or 0 for ps in earlier_ps])
    is_slower = rise_ps > MAX_BACKLOG_GROWTH_FRACTION * 2 * quarter * records[0].slice_ps
    return growth if is_slower or outcomes[:, -1].any() else 0.0
