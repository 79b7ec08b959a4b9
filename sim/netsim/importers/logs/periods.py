"""Chooses the period of a log or load test whose request rate becomes the load."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Float64Array

SECONDS_PER_HOUR = 3600.0
#: The busiest period has at least this many steps and requests, and this fraction of all requests.
MIN_PERIOD_STEPS, MIN_PERIOD_REQUESTS, MIN_PERIOD_FRACTION = 5, 50, 0.1
#: Its requests exceed the average by this many standard deviations of a Poisson count.
MIN_PERIOD_Z_SCORE = 4
#: It reaches as far as the count of a window is this many standard deviations below the highest,
#: and ends where the count drops by the second number. The highest of many counts lies about two
#: standard deviations above their mean.
EDGE_Z_SCORE, VALLEY_Z_SCORE = 3, 5
#: The peak is the highest rate over this time.
PEAK_WINDOW_S = 10.0


class Period(NamedTuple):
    """The steps from `first` up to but not including `end`."""

    first: int
    end: int


def find_busiest_period(counts: Float64Array, step_s: float) -> Period | None:
    """Return the steps with the highest sustained rate, or None if the rate is steady.

    A rate is sustained if it lasts for a tenth of the requests, or for an hour. The period then
    extends over the plateau around it, which leaves out ramps, pauses and quiet hours.
    """
    width = _choose_window(counts, step_s)
    if len(counts) < 2 * width:
        return None
    sums = _sum_windows(counts, width)
    top = int(sums.argmax())
    # A load test sends more evenly than a Poisson process, so the noise comes from the counts.
    variance = np.mean(np.diff(counts[top : top + width]) ** 2) / 2
    noise = np.sqrt(min(sums[top], width * variance))
    valleys = np.flatnonzero(sums < sums[top] - VALLEY_Z_SCORE * noise)
    begin = valleys[valleys < top].max(initial=-1) + 1
    end = valleys[valleys > top].min(initial=len(sums))
    high = begin + np.flatnonzero(sums[begin:end] >= sums[top] - EDGE_Z_SCORE * noise)
    period = _trim_edges(counts, Period(int(high[0]), int(high[-1]) + width))
    expected = (period.end - period.first) * counts.mean()
    excess = counts[period.first : period.end].sum() - expected
    return period if excess > MIN_PERIOD_Z_SCORE * np.sqrt(expected) else None


def find_peak_rps(counts: Float64Array, step_s: float) -> float:
    """Return the highest rate over `PEAK_WINDOW_S`, or over one step if that is longer."""
    width = min(len(counts), max(1, round(PEAK_WINDOW_S / step_s)))
    return float(_sum_windows(counts, width).max()) / (width * step_s)


def _choose_window(counts: Float64Array, step_s: float) -> int:
    """Return the fewest consecutive steps that have enough requests, up to an hour."""
    total = np.concatenate([[0], np.cumsum(counts)])
    needed = max(MIN_PERIOD_REQUESTS, MIN_PERIOD_FRACTION * total[-1])
    ends = np.searchsorted(total, total + needed)
    widths = (ends - np.arange(len(total)))[ends < len(total)]
    width = min(widths.min(initial=len(counts)), round(SECONDS_PER_HOUR / step_s))
    return max(MIN_PERIOD_STEPS, int(width))


def _sum_windows(counts: Float64Array, width: int) -> Float64Array:
    total = np.concatenate([[0], np.cumsum(counts)])
    return np.asarray(total[width:] - total[:-width])


def _trim_edges(counts: Float64Array, period: Period) -> Period:
    """Leave out the steps at both ends that the load fills only in part."""
    inside = counts[period.first : period.end]
    full = np.flatnonzero(inside >= inside.mean() - 2 * np.sqrt(inside.mean()))
    return Period(period.first + int(full[0]), period.first + int(full[-1]) + 1)
