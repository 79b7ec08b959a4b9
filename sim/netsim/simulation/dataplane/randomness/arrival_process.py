"""Converts inter-arrival gaps with a mean of 1 into times under a time-varying arrival rate."""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from typing import NamedTuple, Self

import numpy as np

from netsim.core.time_units import PS_PER_S

#: The positions in a stored rate profile. Position 0 holds the number of points.
(
    RATE_PROFILE_SEGMENT_INDEX_OFFSET,
    RATE_PROFILE_NEXT_ARRIVAL_OFFSET,
    RATE_PROFILE_LAST_ARRIVAL_OFFSET,
    RATE_PROFILE_HEADER_LENGTH,
) = range(1, 5)


class PiecewiseLinearRate(NamedTuple):
    """An arrival rate that is linear between points and constant outside them.

    Attributes:
        times_s: The time of each point, relative to the workload's start.
        rates_per_s: The arrival rate at each point.
    """

    times_s: list[float]
    rates_per_s: list[float]

    @classmethod
    def from_points(cls, points: Sequence[tuple[int, float]], start_ps: int) -> Self:
        """Create a rate profile from (simulation time in ps, req/s) pairs.

        The times are converted to seconds since `start_ps`, the start of the workload.
        """
        return cls([(at - start_ps) / PS_PER_S for at, _ in points], [rate for _, rate in points])

    def with_rate_step(self, at_s: float, rate_per_s: float, keep_from_s: float) -> Self:
        """Return a copy of this profile whose rate is a constant `rate_per_s` from `at_s` on.

        The copy omits points that only affect the rate before `keep_from_s`. Both times are
        relative to the workload's start.
        """
        first = max(0, bisect_right(self.times_s, keep_from_s) - 1)
        end = bisect_left(self.times_s, at_s)
        old_rate = float(np.interp(at_s, self.times_s[: end + 1], self.rates_per_s[: end + 1]))
        return type(self)(
            [*self.times_s[first:end], at_s, at_s],
            [*self.rates_per_s[first:end], old_rate, rate_per_s],
        )

    def to_floats(self, previous_arrival_s: float = 0.0) -> list[float]:
        """Flatten the profile to one list for compiled code: a header, the times and the rates.

        The header stores `previous_arrival_s`, from which the next arrival time is computed.
        """
        segment = bisect_right(self.times_s, previous_arrival_s)
        header = [len(self.times_s), segment, previous_arrival_s, previous_arrival_s]
        return [*header, *self.times_s, *self.rates_per_s]


def compute_mean_rate(points: Sequence[tuple[int, float]], start_ps: int, end_ps: int) -> float:
    """Return the mean over an interval of a rate that is given by (time in ps, req/s) pairs."""
    times_ps, rates = zip(*points, strict=True)
    edges_ps = np.unique(np.clip([start_ps, end_ps, *times_ps], start_ps, end_ps))
    middles_ps = (edges_ps[:-1] + edges_ps[1:]) / 2
    return float(np.average(np.interp(middles_ps, times_ps, rates), weights=np.diff(edges_ps)))


def invert_rate_integral(
    times_s: Sequence[float], rates_per_s: Sequence[float], segment: int, at_s: float, amount: float
) -> tuple[int, float, bool]:
    """Find the time of the next request when the request rate changes over time.

    That is when the integral of the rate, starting at `at_s`, reaches `amount`.

    Args:
        times_s: The times of the rate profile's points.
        rates_per_s: The rate at each point. It is linear between points.
        segment: The index of the first point after `at_s`.
        at_s: The time of the previous arrival.
        amount: The gap to the next arrival in multiples of the mean gap, so 1 on average.

    Returns:
        The `segment` to pass to the next call, the arrival time in seconds, and whether there is
        an arrival at all. There is none if the rate drops to 0 and stays there.
    """
    point_count = len(times_s)
    while True:
        last = segment == point_count
        end = math.inf if last else times_s[segment]
        if segment == 0:
            rate = rates_per_s[0]
        elif last:
            rate = rates_per_s[point_count - 1]
        else:
            t0 = times_s[segment - 1]
            t1 = times_s[segment]
            r0 = rates_per_s[segment - 1]
            r1 = rates_per_s[segment]
            rate = r1 if t1 <= t0 else r0 + (r1 - r0) * (at_s - t0) / (t1 - t0)
        slope = 0.0
        if not last and segment > 0 and end > at_s:
            slope = (rates_per_s[segment] - rate) / (end - at_s)
        # Solve rate * step + slope * step**2 / 2 = amount.
        step = math.inf
        if abs(slope) < 1e-12:
            if rate > 0:
                step = amount / rate
        else:
            discriminant = rate * rate + 2 * slope * amount
            if discriminant >= 0 and rate + math.sqrt(discriminant) > 0:
                step = 2 * amount / (rate + math.sqrt(discriminant))
        if step < math.inf and at_s + step <= end:
            return segment, at_s + step, True
        if last:
            return segment, at_s, False
        span = end - at_s
        amount = max(0.0, amount - span * (rate + slope * span / 2))
        at_s = end
        segment += 1
