"""Detects a growing backlog of requests, which reveals overload even in a short run."""

from __future__ import annotations

import math
from collections.abc import Sequence

import numpy as np
import numpy.typing as npt

from netsim.results.records.run_record import WorkloadRecord

# A backlog counts as growing if it gains more than this fraction of the arriving requests. A busy
# but stable queue drifts by less.
MAX_BACKLOG_GROWTH_FRACTION = 0.02
# In a stable system, the number of requests in flight varies at least like a Poisson variable.
# Growth must exceed this many standard deviations. Less is enough if a resource is saturated,
# because growth is expected then.
MIN_GROWTH_Z_SCORE = 3.0
MIN_GROWTH_Z_SCORE_IF_SATURATED = 1.0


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
    deviations = MIN_GROWTH_Z_SCORE_IF_SATURATED if is_saturated else MIN_GROWTH_Z_SCORE
    if not second < third < last or last - second < deviations * math.sqrt((second + 1) / runs):
        return 0.0
    return (last - second) / (2 * quarter * float(started.mean()))
