"""95 % intervals cover the truth in 93 to 97 % of 1,000 repetitions, where the truth is known.

M/M/1 waiting times come from Lindley's recursion, not from the engine; AR(1) is what a queue is not: symmetric. Both
start in equilibrium. A right method fails here with a chance of 0.4 % (binomial: 0.93 to 0.97 are 2.9 standard
deviations from 0.95); seeds are fixed.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable

import numpy as np
import numpy.typing as npt
import pytest
from scipy.special import ndtri

from netsim.core.stats.intervals import (
    Estimate,
    estimate_by_batch_means,
    estimate_mean,
    get_quantile_index,
)
from netsim.core.stats.quantiles import find_quantile_interval_levels

pytestmark = pytest.mark.slow
RUNS = 1000
BATCHES = 20
Runs = npt.NDArray[np.float64]


def mm1(runs: int, length: int, load: float, seed: int) -> Runs:
    """Waiting times in units of the mean service time: one row a run."""
    random = np.random.default_rng(seed)
    wait = np.where(random.random(runs) < load, random.exponential(1 / (1 - load), runs), 0.0)
    found = np.empty((length, runs))
    for k in range(length):
        found[k] = wait
        wait = np.maximum(
            0.0, wait + random.exponential(1.0, runs) - random.exponential(1 / load, runs)
        )
    return np.ascontiguousarray(found.T)


def ar1(runs: int, length: int, phi: float, seed: int) -> Runs:
    """Each number is phi times the one before and noise; mean 0, variance 1."""
    random = np.random.default_rng(seed)
    found = np.empty((length, runs))
    value, spread = random.normal(0, 1, runs), math.sqrt(1 - phi * phi)
    for k in range(length):
        found[k] = value
        value = phi * value + spread * random.normal(0, 1, runs)
    return np.ascontiguousarray(found.T)


PROCESSES: dict[str, tuple[Callable[[int, int, int], Runs], float, Callable[[float], float]]] = {
    # P(W > t) = load exp(-(1 - load) t), mean load / (1 - load)
    "M/M/1": (lambda r, n, s: mm1(r, n, 0.5, s), 1.0, lambda p: math.log(0.5 / (1 - p)) / 0.5),
    "AR(1)": (lambda r, n, s: ar1(r, n, 0.8, s), 0.0, lambda p: float(ndtri(p))),
}


def check(found: Iterable[Estimate], truth: float) -> None:
    known = [(e.low, e.high) for e in found if e.low is not None and e.high is not None]
    assert len(known) > 0.9 * RUNS, "too many runs without an interval"
    covered = sum(low <= truth <= high for low, high in known) / len(known)
    assert 0.93 <= covered <= 0.97, covered


@pytest.mark.parametrize("process", PROCESSES)
def test_within_one_run(process: str) -> None:
    """Batch means, and quantiles by order statistics."""
    make, mean, quantile = PROCESSES[process]
    runs = make(RUNS, 20_000, 1)
    check(
        (
            estimate_by_batch_means(row.mean(), row.reshape(BATCHES, -1).mean(axis=1).tolist())
            for row in runs
        ),
        mean,
    )
    for p in (0.6, 0.9, 0.99):
        check((of_one_run(row, p) for row in runs), quantile(p))


def of_one_run(row: Runs, p: float) -> Estimate:
    """As a histogram would hold it, in bins of at most 0.05 % of the requests."""
    values = np.sort(row)
    edges = np.unique(values[:: max(1, len(row) // 2000)])
    bins = np.searchsorted(edges, row).reshape(BATCHES, -1)
    levels = find_quantile_interval_levels(
        np.stack([np.bincount(part, minlength=len(edges) + 1) for part in bins]), p
    )
    value = float(values[get_quantile_index(p, len(row))])
    if isinstance(levels, str):
        return Estimate(value)
    return Estimate(
        value, *(float(values[get_quantile_index(level, len(row))]) for level in levels)
    )


@pytest.mark.parametrize("process", PROCESSES)
def test_across_replications(process: str) -> None:
    """The t interval, for the mean and for quantiles that each replication estimates by itself, of 5 and 20.

    The bias of a replication's own quantile stays in the interval, so replications must be long: 200 requests
    beyond the p99 in clusters of four or five. With 40, p99 is covered in 92 % only.
    """
    make, mean, quantile = PROCESSES[process]
    most, length, levels = 20, 20_000, (0.6, 0.9, 0.99)
    means, quantiles = np.empty((RUNS, most)), np.empty((len(levels), RUNS, most))
    for k in range(most):
        runs = make(RUNS, length, 100 + k)
        means[:, k] = runs.mean(axis=1)
        ranks = [get_quantile_index(p, length) for p in levels]
        runs.partition(ranks, axis=1)
        quantiles[:, :, k] = runs[:, ranks].T
    for count in (5, most):
        check((estimate_mean(row[:count]) for row in means), mean)
        for p, found in zip(levels, quantiles, strict=True):
            check((estimate_mean(row[:count]) for row in found), quantile(p))
