"""Fits the variability of CPU time and the I/O wait to the response times in a log."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np

from netsim.core.arrays import Float64Array
from netsim.importers.live.cost_fit import get_calibration_constant

#: The number of random requests in a fit, and the quantiles that are compared.
RANDOM_REQUESTS_PER_FIT = 4000
FITTED_QUANTILES = {"p50": 0.5, "p90": 0.9, "p99": 0.99}
#: The CFS bandwidth control period that Docker uses for CPU limits.
CFS_PERIOD_S = 0.1
#: Bounds of the coefficient of variation. A fit beyond them reflects some other effect.
MIN_COEFFICIENT_OF_VARIATION, MAX_COEFFICIENT_OF_VARIATION = 0.05, 3.0
#: A scenario must reproduce its only recording, so typical variation then just breaks ties. The p50
#: counts less than the p90 and the p99, because the measured CPU time mostly determines it.
ONE_RECORDING_LOG_SDS = (0.15, 0.1, 0.1)
TIE_BREAK_WEIGHT = 0.05
WAIT_REASON = "the measured response time that CPU times and queues do not explain"
#: The most fits to the response times that are simulated. Each corrects the next one.
MAX_SIMULATED_FITS = 4
#: The wait of a fit is adjusted up to this many times, until its anchor is this close.
MAX_WAIT_ADJUSTMENTS, ANCHOR_TOLERANCE = 6, 0.03


class ServiceTimeFit(NamedTuple):
    """The parameters of lognormal CPU times and of a lognormal I/O wait.

    Attributes:
        cv: The coefficient of variation of each service's CPU time.
        wait_s: The mean I/O wait of a request.
        wait_cv: The coefficient of variation of the wait.
    """

    cv: float
    wait_s: float
    wait_cv: float


class Anchor(NamedTuple):
    """The statistic that a fit must reproduce, such as "p50", and the longest possible wait."""

    key: str
    time_s: float
    max_wait_s: float


#: Yields each fit to simulate, receives its response times by statistic, and returns the best fit.
ServiceTimeSearch = Generator[ServiceTimeFit, Mapping[str, float], ServiceTimeFit]


class ResponseTimeModel:
    """A fast estimate of response times from a fixed random sample of requests.

    The requests do not queue. Results of the full simulation correct the estimate for that.

    Args:
        cpu_times_s: The mean CPU time per request of each service.
        limits: The CPU limit of each service.
        recording_count: The number of recordings that the fitted percentiles come from.
        fixed_cvs: The coefficient of variation of each service's CPU time, or None to fit it.
        classes: The share of each kind of request, and its time relative to the mean.
    """

    def __init__(
        self,
        cpu_times_s: Sequence[float],
        limits: Sequence[float],
        recording_count: int = 1,
        *,
        fixed_cvs: Sequence[float | None] = (),
        classes: Sequence[tuple[float, float]] = (),
    ) -> None:
        rng = np.random.default_rng(1)
        shape = (len(cpu_times_s), RANDOM_REQUESTS_PER_FIT)
        self._cpu_normals, self._wait_normals = np.split(
            rng.standard_normal((shape[0] + 1, shape[1])), [-1]
        )
        self._starts_s = CFS_PERIOD_S * rng.random(shape)
        shares, weights = np.transpose(classes or [(1.0, 1.0)])
        self._weights = rng.choice(weights, RANDOM_REQUESTS_PER_FIT, p=shares / shares.sum())
        self._fixed_cvs = fixed_cvs or [None] * len(cpu_times_s)
        self._cpu_times_s, self._limits = cpu_times_s, limits
        self._recording_count = recording_count
        self._corrections_by_cv: dict[float, Float64Array] = {}

    def compute_misfit(
        self, fit: ServiceTimeFit, actual_s: Any, expected_s: Mapping[str, float]
    ) -> float:
        """Return the sum of the squared errors of a fit, each in units of its standard deviation.

        With several recordings, higher percentiles and very short times count less, because they
        are less certain. An unusual coefficient of variation counts as an error too.

        Args:
            fit: The parameters.
            actual_s: The response time percentiles that they lead to, in the order of `expected_s`.
            expected_s: The percentiles to be matched, by name.
        """
        get = get_calibration_constant
        times_s = np.array(list(expected_s.values()))
        log_sd = np.hypot(
            [get(f"{key}_log_sd") for key in expected_s], get("log_error_s") / times_s
        )
        prior = (np.log(fit.cv / get("cpu_time_cv_median")) / get("cpu_time_cv_log_sd")) ** 2
        prior += (np.log(fit.wait_cv) / get("wait_cv_log_sd")) ** 2
        errors = np.log(actual_s / times_s)
        if self._recording_count < 2:
            log_sd = np.array(ONE_RECORDING_LOG_SDS[: len(errors)])
            prior = TIE_BREAK_WEIGHT * prior
        return float(((errors / log_sd) ** 2).sum() + prior)

    def add_simulation(self, fit: ServiceTimeFit, latency_s: Mapping[str, float]) -> None:
        """Correct later fits, which must use the same percentiles, by the simulation of `fit`."""
        unqueued_s = self._compute_unqueued_s(fit, latency_s)
        self._corrections_by_cv[fit.cv] = np.log([*latency_s.values()] / unqueued_s)

    def _compute_unqueued_s(self, fit: ServiceTimeFit, names: Iterable[str]) -> Float64Array:
        """Return the percentiles of the response time that `names` lists, such as "p50"."""
        total_s = fit.wait_s * self._weights * _scale_to_lognormal(fit.wait_cv, self._wait_normals)
        for index, cpu_s in enumerate(self._cpu_times_s):
            fixed_cv = self._fixed_cvs[index]
            cv = fit.cv if fixed_cv is None else fixed_cv
            work_s = cpu_s * self._weights * _scale_to_lognormal(cv, self._cpu_normals[index])
            start_s = self._starts_s[index]
            total_s += compute_elapsed_s_under_cpu_limit(work_s, start_s, self._limits[index])
        return np.asarray(np.quantile(total_s, [FITTED_QUANTILES[name] for name in names]))

    def fit_latencies(self, latency_s: Mapping[str, float]) -> ServiceTimeFit:
        """Fit the p50, the p90 and optionally the p99 of the response time, on a log scale."""
        from scipy.optimize import minimize

        p50_s = latency_s["p50"]
        typical_cv = get_calibration_constant("cpu_time_cv_median")
        free_s = max(p50_s - sum(self._cpu_times_s), p50_s / 10)
        cvs = sorted(self._corrections_by_cv) or [typical_cv]
        corrections = [self._corrections_by_cv.get(cv, np.zeros(len(latency_s))) for cv in cvs]

        def decode_parameters(point: Any) -> ServiceTimeFit:
            cv, wait_cv = np.clip(
                np.exp(point[[0, 2]]), MIN_COEFFICIENT_OF_VARIATION, MAX_COEFFICIENT_OF_VARIATION
            )
            return ServiceTimeFit(cv, float(np.exp(point[1])), wait_cv)

        def compute_error(point: Any) -> float:
            fit = decode_parameters(point)
            # Queueing depends mostly on the variation of the CPU times.
            correction = [np.interp(fit.cv, cvs, each) for each in np.transpose(corrections)]
            actual_s = self._compute_unqueued_s(fit, latency_s) * np.exp(correction)
            return self.compute_misfit(fit, actual_s, latency_s)

        # A long tail can come from the CPU time or from the wait, and each is a local minimum.
        results = [
            minimize(
                compute_error,
                start,
                method="Nelder-Mead",
                options={
                    "initial_simplex": start + np.eye(4, 3, -1) / 2,
                    "xatol": 0.02,
                    "fatol": 0.01,
                },
            )
            for start in np.log([[typical_cv, free_s, 1.0], [2.0, free_s, 1.0]])
        ]
        cv, wait_s, wait_cv = decode_parameters(min(results, key=lambda each: each.fun).x)
        return ServiceTimeFit(
            float(f"{cv:.2g}"), wait_s if wait_s > p50_s / 50 else 0.0, float(f"{wait_cv:.2g}")
        )


def search_service_times(
    model: ResponseTimeModel,
    expected_s: Mapping[str, float],
    fit: ServiceTimeFit,
    anchor: Anchor | None = None,
) -> ServiceTimeSearch:
    """Improve a first `fit`, which ignores queues and the network, by simulating it.

    Args:
        model: The estimate that each simulation corrects.
        expected_s: The percentiles to be matched, by name.
        fit: The first fit.
        anchor: If given, the wait of each fit is adjusted until this statistic is right.
    """
    error_by_fit: dict[ServiceTimeFit, tuple[float, float]] = {}
    proposed: set[ServiceTimeFit] = set()
    while fit not in proposed and len(proposed) < MAX_SIMULATED_FITS:
        proposed.add(fit)
        if anchor:
            fit, simulated_s = yield from _adjust_wait(fit, anchor)
        else:
            simulated_s = yield fit
        if not expected_s.keys() <= simulated_s.keys():
            break
        actual_s = {key: simulated_s[key] for key in expected_s}
        misfit = model.compute_misfit(fit, np.array([*actual_s.values()]), expected_s)
        miss = _compute_anchor_error(anchor, simulated_s) if anchor else 0.0
        error_by_fit[fit] = max(miss, ANCHOR_TOLERANCE), misfit
        model.add_simulation(fit, actual_s)
        fit = model.fit_latencies(expected_s)
    return min(error_by_fit, key=error_by_fit.__getitem__, default=fit)


def _compute_anchor_error(anchor: Anchor, simulated_s: Mapping[str, float]) -> float:
    return abs(float(np.log(simulated_s.get(anchor.key, np.inf) / anchor.time_s)))


def _adjust_wait(
    fit: ServiceTimeFit, anchor: Anchor
) -> Generator[ServiceTimeFit, Mapping[str, float], tuple[ServiceTimeFit, Mapping[str, float]]]:
    """Find the wait that gives the anchor's time, by secant steps within a bracket.

    A wait holds a worker, so near saturation a small change has a large effect.
    """
    low_s = 0.0
    high_s = anchor.max_wait_s
    wait_s = min(fit.wait_s, 0.8 * high_s)
    results: dict[float, Mapping[str, float]] = {}
    slope = 1.0
    previous = None
    while wait_s not in results and len(results) < MAX_WAIT_ADJUSTMENTS:
        results[wait_s] = yield fit._replace(wait_s=wait_s)
        if _compute_anchor_error(anchor, results[wait_s]) <= ANCHOR_TOLERANCE:
            break
        actual_s = results[wait_s].get(anchor.key, np.inf)
        if actual_s > anchor.time_s:
            high_s = wait_s
        else:
            low_s = wait_s
        if previous and np.isfinite(actual_s + previous[1]):
            slope = max(0.1, (actual_s - previous[1]) / (wait_s - previous[0]))
        previous = wait_s, actual_s
        wait_s = max(0.0, wait_s + (anchor.time_s - actual_s) / slope)
        if wait_s in results or not low_s <= wait_s <= high_s:
            wait_s = (low_s + high_s) / 2
    best_s = min(results, key=lambda each: _compute_anchor_error(anchor, results[each]))
    return fit._replace(wait_s=best_s), results[best_s]


def run_searches(
    searches: Sequence[ServiceTimeSearch],
    simulate: Callable[[Sequence[ServiceTimeFit]], Sequence[Mapping[str, float]]],
) -> list[ServiceTimeFit]:
    """Return the best fit of each search. One simulation serves the next step of all of them."""
    fits = [next(search) for search in searches]
    running = dict(enumerate(searches))
    while running:
        simulated = simulate(fits)
        for index, search in list(running.items()):
            try:
                fits[index] = search.send(simulated[index])
            except StopIteration as end:
                fits[index] = end.value
                del running[index]
    return fits


def _scale_to_lognormal(cv: float, normals: Any) -> Any:
    """Convert standard normal values to lognormal ones with a mean of 1."""
    variance = np.log1p(cv**2)
    return np.exp(np.sqrt(variance) * normals - variance / 2)


def compute_elapsed_s_under_cpu_limit(work: Any, start_s: Any, cores: float) -> Any:
    """Return the elapsed seconds of work that is throttled by a CPU limit.

    `work` is the CPU time in seconds, and `start_s` is relative to the start of a CFS period.
    """
    if cores >= 1:
        return work
    budget = cores * CFS_PERIOD_S
    left = CFS_PERIOD_S - start_s
    first = np.minimum(budget, left)
    periods, rest = np.divmod(work - first, budget)
    return np.where(work <= first, work, left + periods * CFS_PERIOD_S + rest)
