"""Whether requests pile up: a load that is not carried for good, however short the run that shows it."""

from __future__ import annotations

import math
from collections.abc import Sequence

import numpy as np
import numpy.typing as npt

from netsim.results.records.run_record import WorkloadRecord

Counts = npt.NDArray[np.floating]
#: Requests in flight in a stable system are spread at least like a Poisson number; this many of its standard deviations are no chance.
DEVIATIONS = 3.0
#: Where something is full a backlog is what is to be expected, and less is enough to believe it.
EXPECTED = 1.0


def growth(parts: Sequence[WorkloadRecord], full: bool = False) -> float:
    """By how much the requests in flight grow, as a share of those that come; 0 where they do not, or chance explains it.

    ``parts``: one workload in all replications, which sends at an even rate. The measured time is cut into quarters: the first
    one fills queues that are there at any load; after it the mean number in flight has to rise from one to the next.
    """
    slices = min(min(len(one.fates), len(one.ended)) for one in parts)
    started = np.mean([one.fates[:slices].sum(axis=1) for one in parts], axis=0)
    ended = np.mean([one.ended[:slices, :2].sum(axis=1) for one in parts], axis=0)
    return growing(started, ended, len(parts), full)


def growing(started: Counts, ended: Counts, replications: int, full: bool = False) -> float:
    """The same of the requests that started and ended in each of equal slices of time, in the mean of the replications."""
    quarter = len(started) // 4
    if quarter == 0 or not started.any():
        return 0.0
    flying = np.cumsum(started - ended)
    second, third, last = (float(flying[k * quarter : (k + 1) * quarter].mean()) for k in (1, 2, 3))
    chance = (EXPECTED if full else DEVIATIONS) * math.sqrt((second + 1) / replications)
    if not second < third < last or last - second < chance:
        return 0.0
    return (last - second) / (2 * quarter * float(started.mean()))
