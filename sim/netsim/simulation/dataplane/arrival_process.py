"""Converts inter-arrival gaps with a mean of 1 into times under a time-varying arrival rate."""

from __future__ import annotations

import math
from collections.abc import Sequence
from itertools import takewhile

from netsim.core.time_units import PS_PER_S


class PiecewiseLinearRate:
    """An arrival rate that is linear between points and constant outside them.

    Attributes:
        times_s: The time of each point, relative to the workload's start.
        rates_per_s: The arrival rate at each point.
        first_segment: The index of the first point after the start.
    """

    def __init__(self, points: tuple[tuple[int, float], ...], start_ps: int) -> None:
        self.times_s = [(at - start_ps) / PS_PER_S for at, _ in points]
        self.rates_per_s = [float(rate) for _, rate in points]
        self.first_segment = sum(1 for _ in takewhile(lambda t: t <= 0, self.times_s))


def invert_rate_integral(
    times_s: Sequence[float], rates_per_s: Sequence[float], segment: int, at_s: float, amount: float
) -> tuple[int, float, bool]:
    """Find the time at which the integral of the rate, starting at `at_s`, reaches `amount`.

    Args:
        times_s: The times of the rate profile's points.
        rates_per_s: The rate at each point.
        segment: The index of the first point after `at_s`.
        at_s: The time of the previous arrival.
        amount: The gap to the next arrival, in expected arrivals.

    Returns:
        The new segment and time, and False if the integral never grows that much.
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
