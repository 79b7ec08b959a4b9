"""Fits the variability of CPU time and the I/O wait to the response times in a log."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np

#: The number of random requests in a fit, and the quantiles that are compared.
RANDOM_REQUESTS_PER_FIT, FITTED_QUANTILES = 4000, {"p50": 0.5, "p90": 0.9, "p99": 0.99}
#: The CFS bandwidth control period that Docker uses for CPU limits.
CFS_PERIOD_S = 0.1
#: Bounds of the coefficient of variation. A fit beyond them reflects some other effect.
MIN_COEFFICIENT_OF_VARIATION, MAX_COEFFICIENT_OF_VARIATION = 0.05, 3.0
#: Of the fits that match equally well, this weight selects one with typical variation.
TYPICAL_VARIATION_WEIGHT = 0.001


def fit_cpu_and_io_wait_to_latencies(
    cpu_times_s: Sequence[float], times: Mapping[str, float], limits: Sequence[float]
) -> tuple[float, float, float]:
    """Fit lognormal CPU times and an I/O wait to response time quantiles, on a log scale.

    Args:
        cpu_times_s: The mean CPU time per request of each service.
        times: The p50, the p90 and optionally the p99 of the response time, in seconds.
        limits: The CPU limit of each service.

    Returns:
        The coefficient of variation (CV) of the CPU times, the mean wait in seconds, and its CV.
    """
    from scipy.optimize import minimize

    rng = np.random.default_rng(1)
    normal = rng.standard_normal((len(cpu_times_s) + 1, RANDOM_REQUESTS_PER_FIT))
    begins = CFS_PERIOD_S * rng.random((len(cpu_times_s), RANDOM_REQUESTS_PER_FIT))
    expected = np.log(list(times.values()))
    quantiles = [FITTED_QUANTILES[name] for name in times]
    first = np.log([0.4, 1.0, 1.0])
    free_s = max(times["p50"] - sum(cpu_times_s), times["p50"] / 100)

    def scale_to_lognormal(cv: float, row: Any) -> Any:
        width = np.log1p(cv**2)
        return np.exp(np.sqrt(width) * row - width / 2)

    def decode_parameters(point: Any) -> tuple[float, float, float]:
        cv, wait_cv = np.clip(
            np.exp(point[[0, 2]]), MIN_COEFFICIENT_OF_VARIATION, MAX_COEFFICIENT_OF_VARIATION
        )
        return float(cv), float(free_s * np.exp(point[1])), float(wait_cv)

    def compute_error(point: Any) -> float:
        cv, waits_s, wait_cv = decode_parameters(point)
        total = waits_s * scale_to_lognormal(wait_cv, normal[-1])
        for cost, row, start_s, cores in zip(cpu_times_s, normal, begins, limits, strict=False):
            total += compute_elapsed_s_under_cpu_limit(
                cost * scale_to_lognormal(cv, row), start_s, cores
            )
        error = ((np.log(np.quantile(total, quantiles)) - expected) ** 2).sum()
        return float(error + TYPICAL_VARIATION_WEIGHT * ((point - first)[[0, 2]] ** 2).sum())

    around = first + np.vstack([np.zeros(3), np.diag([0.5, 0.5, 0.5])])
    best = minimize(
        compute_error,
        first,
        method="Nelder-Mead",
        options={"initial_simplex": around, "xatol": 0.01},
    )
    cv, waits_s, wait_cv = decode_parameters(best.x)
    return (
        float(f"{cv:.2g}"),
        waits_s if waits_s > times["p50"] / 50 else 0.0,
        float(f"{wait_cv:.2g}"),
    )


def compute_elapsed_s_under_cpu_limit(work: Any, start_s: Any, cores: float) -> Any:
    """Return the elapsed seconds of work that is throttled by a CPU limit.

    Args:
        work: The CPU time in seconds.
        start_s: When the work starts, relative to the start of a CFS period.
        cores: The CPU limit.
    """
    if cores >= 1:
        return work
    budget, left = cores * CFS_PERIOD_S, CFS_PERIOD_S - start_s
    first = np.minimum(budget, left)
    periods, rest = np.divmod(work - first, budget)
    return np.where(work <= first, work, left + periods * CFS_PERIOD_S + rest)
