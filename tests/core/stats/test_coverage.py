"""The 95% confidence intervals contain a known true value in 93% to 97% of 1,000 repetitions.

The data are M/M/1 waiting times from Lindley's recursion, which are skewed, and an AR(1) process,
which is symmetric. Both start in steady state. The bounds are 2.9 standard deviations from 0.95, so
a correct method would fail for 0.4% of seeds. The seeds are fixed.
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
from netsim.core.stats.quantiles import find_quantiles_bounding_quantile_ci

pytestmark = pytest.mark.slow
RUNS = 1000
BATCHES = 20
Runs = npt.NDArray[np.float64]


def simulate_mm1(runs: int, length: int, load: float, seed: int) -> Runs:
    """Return M/M/1 waiting times in units of the mean service time, one row for each run."""
    random = np.random.default_rng(seed)
    wait = np.where(random.random(runs) < load, random.exponential(1 / (1 - load), runs), 0.0)
    result = np.empty((length, runs))
    for k in range(length):
        result[k] = wait
        wait = np.maximum(
            0.0, wait + random.exponential(1.0, runs) - random.exponential(1 / load, runs)
        )
    return np.ascontiguousarray(result.T)


def simulate_ar1(runs: int, length: int, phi: float, seed: int) -> Runs:
    """Return an AR(1) process with coefficient phi, mean 0 and variance 1, one row for each run."""
    random = np.random.default_rng(seed)
    result = np.empty((length, runs))
    value = random.normal(0, 1, runs)
    spread = math.sqrt(1 - phi * phi)
    for k in range(length):
        result[k] = value
        value = phi * value + spread * random.normal(0, 1, runs)
    return np.ascontiguousarray(result.T)


PROCESSES: dict[str, tuple[Callable[[int, int, int], Runs], float, Callable[[float], float]]] = {
    # P(W > t) = load exp(-(1 - load) t), mean load / (1 - load)
    "M/M/1": (
        lambda r, n, s: simulate_mm1(r, n, 0.5, s),
        1.0,
        lambda p: math.log(0.5 / (1 - p)) / 0.5,
    ),
    "AR(1)": (lambda r, n, s: simulate_ar1(r, n, 0.8, s), 0.0, lambda p: float(ndtri(p))),
}


def assert_coverage(result: Iterable[Estimate], truth: float) -> None:
    known = [(e.low, e.high) for e in result if e.low is not None and e.high is not None]
    assert len(known) > 0.9 * RUNS, "too many runs without an interval"
    covered = sum(low <= truth <= high for low, high in known) / len(known)
    assert 0.93 <= covered <= 0.97, covered


@pytest.mark.full
@pytest.mark.parametrize("process", PROCESSES)
def test_single_run_intervals_cover_true_value(process: str) -> None:
    """Means use batch means, and quantiles use order statistics."""
    make, mean, quantile = PROCESSES[process]
    runs = make(RUNS, 20_000, 1)
    assert_coverage(
        (
            estimate_by_batch_means(row.mean(), row.reshape(BATCHES, -1).mean(axis=1).tolist())
            for row in runs
        ),
        mean,
    )
    for p in (0.6, 0.9, 0.99):
        assert_coverage((estimate_quantile_of_run(row, p) for row in runs), quantile(p))


def estimate_quantile_of_run(row: Runs, p: float) -> Estimate:
    """Estimate a quantile from a histogram whose bins each hold at most 0.05% of the values."""
    values = np.sort(row)
    edges = np.unique(values[:: max(1, len(row) // 2000)])
    bins = np.searchsorted(edges, row).reshape(BATCHES, -1)
    levels = find_quantiles_bounding_quantile_ci(
        np.stack([np.bincount(part, minlength=len(edges) + 1) for part in bins]), p
    )
    value = float(values[get_quantile_index(p, len(row))])
    if not isinstance(levels, tuple):
        return Estimate(value)
    return Estimate(
        value, *(float(values[get_quantile_index(level, len(row))]) for level in levels)
    )


@pytest.mark.full
@pytest.mark.parametrize("process", PROCESSES)
def test_intervals_across_replications_cover_true_value(process: str) -> None:
    """The t interval of 5 and of 20 replications covers the mean and the quantiles.

    Each replication's quantile is biased, so replications must be long. They have 200 values beyond
    p99 here. With 40, the coverage of p99 drops to 92%.
    """
    make, mean, quantile = PROCESSES[process]
    maximum = 20
    length = 20_000
    levels = (0.6, 0.9, 0.99)
    means = np.empty((RUNS, maximum))
    quantiles = np.empty((len(levels), RUNS, maximum))
    for k in range(maximum):
        runs = make(RUNS, length, 100 + k)
        means[:, k] = runs.mean(axis=1)
        ranks = [get_quantile_index(p, length) for p in levels]
        runs.partition(ranks, axis=1)
        quantiles[:, :, k] = runs[:, ranks].T
    for count in (5, maximum):
        assert_coverage((estimate_mean(row[:count]) for row in means), mean)
        for p, result in zip(levels, quantiles, strict=True):
            assert_coverage((estimate_mean(row[:count]) for row in result), quantile(p))
