"""Sequential stopping: replications until every number is known well enough.

Chow and Robbins, Annals of Mathematical Statistics 36 (1965): stop when the interval is narrow enough. With few
replications the interval is sometimes narrow by chance, and its coverage then falls below its level; so there are
several before the first look, and the next look comes after as many as the spread of the present ones asks for
(coverage is measured in tests/core/stats/test_sequential.py).
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence

from netsim.core.stats.intervals import estimate_mean

#: Replications before the first look.
INITIAL_REPLICATIONS = 5
#: A round at least adds this many, and at most makes so many times as many.
MIN_ADDED_REPLICATIONS = 2
MAX_GROWTH_FACTOR = 4

Samples = Mapping[str, Sequence[float | None]]


def relative_half_width(samples: Sequence[float | None]) -> float | None:
    """Half the 95 % interval as a share of the mean; None where nothing is known, or the mean is 0."""
    estimate = estimate_mean(samples)
    if (
        estimate.value is None
        or estimate.low is None
        or estimate.high is None
        or estimate.value == 0
    ):
        return None
    return (estimate.high - estimate.low) / 2 / abs(estimate.value)


def find_least_precise(samples: Samples) -> tuple[str, float] | None:
    """The number that is known least, and half its interval as a share of it; None if nothing can be known."""
    halves = {
        path: half
        for path, values in samples.items()
        if (half := relative_half_width(values)) is not None
    }
    return max(halves.items(), key=lambda item: item[1]) if halves else None


def plan_next_total(done: int, half: float, precision: float) -> int:
    """How many replications there should be at the next look, if there are ``done``."""
    needed = math.ceil(done * (half / precision) ** 2)
    return max(done + MIN_ADDED_REPLICATIONS, min(needed, MAX_GROWTH_FACTOR * done))
