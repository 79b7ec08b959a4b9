"""Measures whether work piles up in an account, which reveals overload even in a short run."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from netsim.core.criteria import MAX_BACKLOG_GROWTH_FRACTION, MIN_SIGNIFICANT_Z_SCORE
from netsim.results.metrics.periods import Period
from netsim.results.records.accounts import Account

#: The examined time is divided into this many steps, whose means are from this many readings.
STEP_COUNT, READINGS_PER_STEP = 8, 32
#: The part of a period from the middle of its first quarter to the middle of its second half.
RISE_SPAN_FRACTION = 3 / 4 - 1 / 8


class BacklogGrowth(NamedTuple):
    """How fast a backlog grows.

    Attributes:
        fraction: The fraction of the arriving work that was added to the backlog.
        limit: The fraction up to which the backlog counts as stable.
        is_certain: Whether it grew in every run, and by more than chance can explain.
    """

    fraction: float
    limit: float
    is_certain: bool


def measure_backlog_growth(
    accounts: Sequence[Account], period: Period, usual_time_ps: float
) -> BacklogGrowth:
    """Measure the growth of a backlog in the second half of a period.

    The backlog is the work that waits, or that exceeds the arrivals of the last `usual_time_ps`.
    By Little's law, a system that is merely filling has none. A stable queue drifts at most like a
    fully loaded one, which is a random walk of its arrivals and departures (Kingman, "On Queues in
    Heavy Traffic", Journal of the Royal Statistical Society B 24, 1962).

    Args:
        accounts: The account of one place in each run.
        period: The period. Its first half is ignored, because queues fill at any load.
        usual_time_ps: How long the work may take without queueing.
    """
    times_ps = np.linspace((period.since_ps + period.until_ps) / 2, period.until_ps, STEP_COUNT + 1)
    backlogs = np.zeros((len(accounts), STEP_COUNT + 1))
    arrivals = np.zeros(STEP_COUNT)
    for backlog, run in zip(backlogs, accounts, strict=True):
        due = np.interp(run.times_ps - usual_time_ps, run.times_ps, run.started, left=0)
        overdue = run.in_progress - (run.started - due)
        backlog[:] = np.interp(times_ps, run.times_ps, np.maximum(run.waiting, overdue))
        arrivals += np.diff(np.interp(times_ps, run.times_ps, run.started))
    count = max(1.0, float(arrivals.sum()))
    total = backlogs.sum(axis=0)
    # Work that arrives in batches varies more than a Poisson count. Second differences have six
    # times the variance of a step, and none of the trend of a ramp.
    variance = max(count, STEP_COUNT * float(np.mean(np.diff(arrivals, 2) ** 2)) / 6)
    drift = math.sqrt(2 * variance) / count
    is_draining = total[-1] < total.max() - math.sqrt(2 * count)
    fraction = 0.0 if is_draining else max(0.0, float(total[-1] - total[0])) / count
    is_certain = fraction > MIN_SIGNIFICANT_Z_SCORE * drift and all(
        backlogs[:, -1] > backlogs[:, 0]
    )
    return BacklogGrowth(fraction, max(drift, MAX_BACKLOG_GROWTH_FRACTION), is_certain)


class Rise(NamedTuple):
    """How the work in progress changed within a period of one run.

    Attributes:
        arrivals: The work that started in the period.
        mean: The mean in the second half, less that in the first quarter.
        swing: The highest mean of any step, less the lowest.
        late: The mean of the last step, less that of the step before the middle.
        error: The standard error of `mean`, from the scatter of the steps about their trend.
    """

    arrivals: float
    mean: float
    swing: float
    late: float
    error: float


def measure_rise(accounts: Sequence[Account], period: Period) -> Rise:
    """Measure how the work in progress at some places of one run changed in a period."""
    times_ps = np.linspace(period.since_ps, period.until_ps, STEP_COUNT * READINGS_PER_STEP)
    in_progress = np.zeros(len(times_ps))
    arrivals = 0.0
    for account in accounts:
        in_progress += np.interp(times_ps, account.times_ps, account.in_progress)
        arrivals += np.ptp(np.interp(times_ps, account.times_ps, account.started))
    steps = in_progress.reshape(STEP_COUNT, -1).mean(axis=1)
    middle = STEP_COUNT // 2
    mean = steps[middle:].mean() - steps[: middle // 2].mean()
    late = steps[-1] - steps[middle - 1]
    # Second differences have six times the variance of a step, and none of a steady trend.
    variance = np.mean(np.diff(steps, 2) ** 2) / 6
    error = math.sqrt(variance * (1 / middle + 2 / middle))
    return Rise(float(arrivals), float(mean), float(np.ptp(steps)), float(late), error)
