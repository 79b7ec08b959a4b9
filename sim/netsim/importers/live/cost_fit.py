"""Fits a service's CPU usage as a function of the request rate.

A task uses some CPU when it is idle, a fixed CPU time for each request, and a wake-up cost that
shrinks as requests follow each other more closely (`work.wakeup_cpu`). At a single load, the three
cannot be separated. The fit is therefore Bayesian: it starts from what other programs were
measured to cost (`data/calibration.yaml`), and each further load narrows the range.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np

from netsim.core.arrays import Float64Array
from netsim.core.data_files import load_data_table
from netsim.importers.live.recording import SwarmRecording, label_load_levels
from netsim.scenario.programs import Program

MAX_UTILIZATION_TO_FIT = 0.95
#: The number of values that are tried for the idle CPU usage and for the wake-up cost.
CPU_FIT_GRID_SIZE = 60
#: Idle usage or a wake-up cost below this fraction of the CPU usage counts as part of the request.
MIN_SIGNIFICANT_CPU_FRACTION = 0.05


@dataclass(frozen=True, slots=True)
class CpuUsageAtLoad:
    """The CPU usage of a service's average task at one request rate.

    The arrays have one item for each sampling interval that had about this rate.

    Attributes:
        duration_s: The length of each interval.
        requests: The external requests in each interval, divided by the number of tasks.
        cpu_s: The mean CPU time of a task in each interval.
        available_cpus: The most CPUs that a task can use.
        has_backlog: Whether the task was saturated in these intervals or just before them.
    """

    duration_s: Float64Array
    requests: Float64Array
    cpu_s: Float64Array
    available_cpus: float
    has_backlog: bool = False

    @property
    def rps(self) -> float:
        """The request rate per task."""
        return float(self.requests.sum() / self.duration_s.sum())

    @property
    def cpus(self) -> float:
        """The mean number of CPUs that a task used."""
        return float(self.cpu_s.sum() / self.duration_s.sum())

    def compute_wakeup_cost_fraction(self, calls_per_external_request: float) -> float:
        """Return the fraction of the wake-up cost that an average call pays at this load.

        The wake-up cost is the extra CPU time of a call that finds the task idle. Arrivals are
        assumed to be Poisson. `calls_per_external_request` is the number of calls that the service
        receives per external request.
        """
        if self.has_backlog:
            return 0.0
        arrivals = max(
            1e-9,
            self.rps * calls_per_external_request * get_calibration_constant("cold_after_idle_s"),
        )
        return max(0.0, 1 - self.cpus) * float(-np.expm1(-arrivals)) / arrivals


@dataclass(frozen=True, slots=True)
class CpuCost:
    """The CPU usage of a service, split by its cause.

    Attributes:
        cpu_s: The CPU time per call to the service, at saturation.
        low_s: The lower end of the plausible range of `cpu_s`.
        high_s: The upper end. Both ends allow for the idle usage, which is not simulated.
        wakeup_s: The additional CPU time of a call that finds the task idle.
        idle_cpus: The CPUs that a task uses without requests.
        utilization: The highest measured CPU usage, as a fraction of the available CPUs.
    """

    cpu_s: float
    low_s: float
    high_s: float
    wakeup_s: float
    idle_cpus: float
    utilization: float


def get_calibration_constant(name: str) -> float:
    """Return a parameter of the CPU usage fit by its key in `data/calibration.yaml`."""
    return float(load_data_table("calibration.yaml")[name]["value"])


def split_into_load_levels(
    recording: SwarmRecording, service: str, available_cpus: float
) -> Iterator[CpuUsageAtLoad]:
    """Group the CPU samples of a service by the load at which they were taken.

    A steady load gives one level, and a ramp test or a day in Prometheus gives several. Nothing is
    yielded if the recording has no request counts for the time of the samples.

    `service` is its name in Docker, and `available_cpus` the most that one task can use.
    """
    traffic = recording.traffic
    period = recording.find_period_with_requests()
    series = [
        np.array([(sample.time_s, sample.cpu_s) for sample in container.samples]).T
        for container in recording.swarm.containers
        if container.service == service and len(container.samples) > 1
    ]
    series = [each for each in series if (np.diff(each[1]) >= 0).all()]  # Not restarted.
    if traffic is None or period is None or not series:
        return
    # Tasks that ran for a part of the time would dilute the mean.
    longest = max(series, key=lambda each: np.ptp(each[0]))[0]
    series = [each for each in series if np.ptp(each[0]) > 0.9 * np.ptp(longest)]
    begin = max(period[0], *(each[0, 0] for each in series))
    end = min(period[1], *(each[0, -1] for each in series))
    if end <= begin:
        return
    stride = max(1, round(traffic.step_s / np.diff(longest).mean()))
    times = np.unique(np.clip([*longest[::stride], end], begin, end))
    duration_s = np.diff(times)
    requests = np.diff(traffic.count_arrivals_before(times))
    cpu_s = np.mean([np.diff(np.interp(times, *each)) for each in series], axis=0)
    labels = label_load_levels(duration_s, requests)
    # Requests that arrive at a saturated task are served later, or never.
    has_backlog = cpu_s > MAX_UTILIZATION_TO_FIT * available_cpus * duration_s
    has_backlog[1:] |= has_backlog[:-1].copy()
    if labels.any() or has_backlog.mean() > 0.5:
        labels[has_backlog] = np.inf
        unserved = (traffic.errors + traffic.aborted) / max(1.0, requests[has_backlog].sum())
        requests[has_backlog] *= max(0.1, 1 - unserved)
    tasks = max(len(series), recording.swarm.running_tasks.get(service, 0))
    for label in np.unique(labels):
        mine = labels == label
        yield CpuUsageAtLoad(
            duration_s[mine],
            requests[mine] / tasks,
            cpu_s[mine],
            available_cpus,
            bool(label == np.inf),
        )


def fit_cpu_cost(
    levels: Sequence[CpuUsageAtLoad], calls_per_request: float, program: Program
) -> CpuCost:
    """Fit a service's idle CPU usage, CPU time per call and wake-up cost to its measured usage.

    The wake-up cost is the extra CPU time of a call that finds the task idle.

    Args:
        levels: The CPU usage at each measured request rate. At least one rate must be above 0.
        calls_per_request: How often an external request calls the service. Above 2, the calls are
            taken to arrive in a burst, and the wake-up cost is 0.
        program: The service's software, whose runtime determines the expected wake-up cost.
    """
    rps, cpus = (np.array([getattr(each, key) for each in levels]) for key in ("rps", "cpus"))
    rps = rps * calls_per_request
    cpus = np.maximum(cpus, 1e-9)
    cold = np.array([each.compute_wakeup_cost_fraction(calls_per_request) for each in levels])
    lightest = int(np.where(rps > 0, rps, np.inf).argmin())
    light_cost_s = cpus[lightest] / rps[lightest]
    max_wakeup_s = (
        get_calibration_constant("max_wakeup_fraction") * light_cost_s / max(cold[lightest], 0.5)
    )
    idle, idle_prior = _build_prior(
        get_calibration_constant("idle_cpus_median"),
        get_calibration_constant("idle_cpus_log_sd"),
        cpus.min(),
    )
    median_s = estimate_wakeup_cpu_s(program, light_cost_s)
    log_sd = program.facts["wakeup_fraction"]["log_sd"]
    wakeup, wakeup_prior = _build_prior(median_s, log_sd, max_wakeup_s)
    wakeup *= calls_per_request <= 2

    def solve(idle_cpus: Float64Array, wakeup_s: Float64Array) -> Float64Array:
        """Least squares, which trusts the highest loads most. The last axis is for the levels."""
        rest = cpus - idle_cpus - wakeup_s * cold * rps
        return np.asarray((rest * rps).sum(axis=-1, keepdims=True) / (rps**2).sum())

    # The axes are the idle usage, the wake-up cost and the level.
    idle_grid = idle[:, None, None]
    wakeup_grid = wakeup[None, :, None]
    cpu_grid = solve(idle_grid, wakeup_grid)
    log_weight = _compute_log_likelihood(
        levels, idle_grid, (cpu_grid + wakeup_grid * cold) * calls_per_request
    )
    log_weight += np.log(np.outer(idle_prior, wakeup_prior) + 1e-300)
    # Requests that cost next to nothing at saturation are ruled out.
    busy_cost_s = (cpus[lightest] - idle_grid) / rps[lightest]
    is_too_cheap = cpu_grid < (1 - get_calibration_constant("max_wakeup_fraction")) * busy_cost_s
    log_weight -= 1e3 * is_too_cheap[..., 0]
    weight = np.exp(log_weight - log_weight.max())

    idle_low, idle_cpus = _compute_quantiles(idle, weight.sum(axis=1), (0.025, 0.5))
    idle_cpus *= idle_low > MIN_SIGNIFICANT_CPU_FRACTION * cpus.min()
    (wakeup_s,) = _compute_quantiles(wakeup, weight.sum(axis=0), (0.5,))
    wakeup_s *= wakeup_s > MIN_SIGNIFICANT_CPU_FRACTION * light_cost_s
    cpu_s = max(solve(np.array(idle_cpus), np.array(wakeup_s)).item(), light_cost_s / 100)
    free_fraction = np.maximum(0.1, 1 - idle_grid / levels[0].available_cpus)
    low_s, high_s = _compute_quantiles(
        (cpu_grid / free_fraction).ravel(), weight.ravel(), (0.025, 0.975)
    )
    utilization = min(1.0, max(each.cpus / each.available_cpus for each in levels))
    margin = 1 + np.hypot(
        2 * get_calibration_constant("run_to_run_log_sd"),
        get_calibration_constant("extrapolation_error") * (1 - utilization),
    )
    low_s = np.clip(low_s, cpu_s / 10, cpu_s) / margin
    high_s = max(high_s, cpu_s) * margin
    return CpuCost(cpu_s, low_s, high_s, wakeup_s, idle_cpus, utilization)


def estimate_wakeup_cpu_s(program: Program, light_cost_s: float) -> float:
    """Return how much of a CPU time at a light load programs of this kind save at saturation."""
    # Refilling the caches takes a bounded time, so long requests save a smaller part.
    fraction: float = program.facts["wakeup_fraction"]["value"]
    return max(
        fraction * min(light_cost_s, get_calibration_constant("short_request_cpu_s")),
        get_calibration_constant("long_request_wakeup_fraction") * light_cost_s,
    )


def _build_prior(median: float, log_sd: float, highest: float) -> tuple[Float64Array, Float64Array]:
    """Return a grid of values up to `highest`, and their probabilities under a lognormal prior."""
    from scipy.special import ndtr

    edges = np.linspace(0, highest, CPU_FIT_GRID_SIZE + 1)[1:]
    below = ndtr(np.log(edges / median) / log_sd)
    return edges - edges[0] / 2, np.diff(below, prepend=0)


def _compute_log_likelihood(
    levels: Sequence[CpuUsageAtLoad], idle_cpus: Float64Array, request_cpu_s: Float64Array
) -> Float64Array:
    """Return the log-likelihood of the measured CPU usage for a grid of candidate parameters.

    Two errors count. The first is that of the mean usage at each request rate, relative to the
    normal variation between runs. The second is that of the individual sampling intervals.

    Args:
        levels: The CPU usage at each measured request rate.
        idle_cpus: The candidates for the CPUs used without requests, of shape (idle, 1, 1).
        request_cpu_s: The candidates for the CPU time per external request, of shape (idle, wake-up
            cost, levels).

    Returns:
        An array of shape (idle, wake-up cost).
    """
    total = np.zeros(request_cpu_s.shape[:2])
    noise_floor_cpus = 0.1 * max(level.cpus for level in levels) + 1e-9
    for index, level in enumerate(levels):
        cpu_s = np.maximum(request_cpu_s[..., index, None], 0)
        predicted = idle_cpus * level.duration_s + cpu_s * level.requests
        predicted_cpus = predicted.sum(axis=-1) / level.duration_s.sum()
        noise_cpus = get_calibration_constant("run_to_run_log_sd") * max(
            level.cpus, noise_floor_cpus
        )
        total -= ((predicted_cpus - level.cpus) / noise_cpus) ** 2 / 2
        residuals = level.cpu_s - predicted * (level.cpus / predicted_cpus)[..., None]
        squares = (residuals**2).sum(axis=-1) + (1e-3 * level.cpu_s.sum()) ** 2 / len(level.cpu_s)
        total -= (len(level.cpu_s) - 1) / 2 * np.log(squares + 1e-30)
    return total


def _compute_quantiles(
    values: Float64Array, weights: Float64Array, quantiles: Sequence[float]
) -> list[float]:
    order = np.argsort(values)
    cumulative = np.cumsum(weights[order])
    indexes = np.searchsorted(cumulative, np.multiply(quantiles, cumulative[-1]))
    return [float(value) for value in values[order][indexes]]
