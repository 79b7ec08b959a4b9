"""Estimates each service's CPU time per request from its measured CPU usage."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from netsim.core.time_units import PS_PER_S
from netsim.core.units import format_exact_duration, parse_events_per_second
from netsim.importers.live.api_models import RecordedContainer, RecordedSwarm
from netsim.importers.live.usage import ContainerUsage
from netsim.importers.logs.traffic import Traffic
from netsim.importers.stack.assumed_load import compute_request_rate_by_service
from netsim.importers.stack.draft import ScenarioDraft
from netsim.scenario.problems import format_key_path

#: With fewer intervals between samples, idle CPU cannot be separated from request CPU.
MIN_INTERVALS_FOR_CPU_FIT = 5


@dataclass(frozen=True, slots=True)
class CpuTimeFit:
    """CPU time per request with its 95% confidence interval, and the CPU used when idle."""

    cpu_time_s: float
    cpu_time_ci_low_s: float
    cpu_time_ci_high_s: float
    idle_cpus: float


def fit_cpu_time(containers: Sequence[RecordedContainer], traffic: Traffic) -> CpuTimeFit | None:
    """Fit a service's CPU usage to the number of requests in each sampling interval.

    The slope of the fit is the CPU time per request, and the intercept is the CPU usage when idle.
    Each container is fitted separately, and the results are added. If the idle usage is not
    statistically significant, all CPU time is attributed to requests, and the confidence interval
    is widened to allow for that uncertainty.

    Returns:
        The fit, or None if there are too few samples, the load was nearly constant, or requests
        were counted less often than CPU was sampled.
    """
    from scipy.special import stdtrit

    containers = [
        container for container in containers if len(container.samples) > MIN_INTERVALS_FOR_CPU_FIT
    ]
    if not containers:
        return None
    sums, variance, shared, shared_variance = np.zeros(2), np.zeros(2), 0.0, 0.0
    degrees_of_freedom = 0
    for container in containers:
        times = np.array([sample.time_s for sample in container.samples])
        if (
            not traffic.covers_period(times[0], times[-1])
            or traffic.step_s > 1.5 * np.diff(times).mean()
        ):
            return None
        known = np.column_stack([np.diff(times), np.diff(traffic.count_arrivals_before(times))])
        if (known[:, 1] / known[:, 0]).std() < 0.02 * max(1.0, (known[:, 1] / known[:, 0]).mean()):
            return None
        used = np.diff([sample.cpu_s for sample in container.samples])
        own, *_ = np.linalg.lstsq(known, used, rcond=None)
        spread = ((used - known @ own) ** 2).sum() / (len(used) - 2)
        sums += own
        variance += spread * np.diag(np.linalg.inv(known.T @ known))
        degrees_of_freedom += len(used) - 2
        each = used.sum() / known[:, 1].sum()
        shared += each
        shared_variance += ((used - each * known[:, 1]) ** 2).sum() / known[:, 1].sum() ** 2
    t_quantile = float(stdtrit(degrees_of_freedom, 0.975))
    (idle, value), (idle_half, half) = sums.tolist(), (t_quantile * np.sqrt(variance)).tolist()
    if idle <= idle_half:
        shared_half = t_quantile * float(np.sqrt(shared_variance))
        low = min(shared - shared_half, max(value - half, shared / 2))
        return CpuTimeFit(shared, low, shared + shared_half, 0.0)
    if value <= 0 or half > value / 2:
        return None
    return CpuTimeFit(value, value - half, value + half, idle)


def apply_measured_cpu_times(
    draft: ScenarioDraft,
    swarm: RecordedSwarm,
    usages: Mapping[str, tuple[str, ContainerUsage]],
    traffic: Traffic | None,
    *,
    is_load_known: bool,
) -> None:
    """Replace the estimated CPU times per request in a draft scenario with measured ones.

    Args:
        draft: The draft scenario, which is modified in place.
        swarm: The recorded swarm, with the CPU usage samples of its containers.
        usages: The Docker name and resource usage of each service, by its name in the scenario.
        traffic: The requests in the access log, if there is one.
        is_load_known: Whether the user stated the request rate that the swarm was serving.
    """
    rates = compute_request_rate_by_service(draft)
    total = sum(
        parse_events_per_second(settings["rate"])
        for settings in draft.load.values()
        if settings["from"] == "outside"
    )
    during = compute_recorded_rps(swarm, traffic)
    without_requests = []
    for name, (full, usage) in usages.items():
        settings, rate = draft.services.get(name, {}), rates.get(name, 0.0)
        if "work" not in settings or not rate:
            without_requests.append(f"{name} {usage.cores:.2g}")
            continue
        path = f"services.{name}.work.cpu.exponential.mean"
        draft.assumptions = [
            item for item in draft.assumptions if format_key_path(item.path) != path
        ]
        values = f"{usage.cores:.3g} CPUs used over {usage.seconds:.0f} s"
        containers = [container for container in swarm.containers if container.service == full]
        cost = fit_cpu_time(containers, traffic) if traffic is not None and total else None
        if cost is not None:
            share = (
                rate
                / total
                * usage.containers
                / max(1, swarm.running_tasks.get(full, usage.containers))
            )
            value, low, high = (
                format_seconds(item / share)
                for item in (cost.cpu_time_s, cost.cpu_time_ci_low_s, cost.cpu_time_ci_high_s)
            )
            idle = (
                f"{cost.idle_cpus:.2g} CPUs used" if cost.idle_cpus else "no significant CPU usage"
            )
            draft.record_assumption(
                path, value, f"fitted to measured CPU usage; {idle} when idle", (low, high)
            )
        else:
            if during is not None and total:
                rate *= during / total
            value = format_seconds(usage.cores / rate)
            if is_load_known or during is not None:
                draft.measurement_comment_by_path[path] = f"measured: {values} at {rate:.4g} req/s"
            else:
                origin = (
                    "from another period" if traffic is not None and traffic.counts else "assumed"
                )
                draft.record_assumption(
                    path, value, f"{values}, divided by {rate:.4g} req/s ({origin})"
                )
        settings["work"] = {"cpu": {"exponential": {"mean": value}}}
    if without_requests:
        draft.header_comment_sentences.append(
            f"Background CPU usage that is not simulated: {', '.join(without_requests)}"
        )


def compute_recorded_rps(swarm: RecordedSwarm, traffic: Traffic | None) -> float | None:
    """Return the request rate, in req/s, during the period in which the swarm was recorded.

    Returns None if the access log does not cover that period.
    """
    samples = [sample.time_s for container in swarm.containers for sample in container.samples]
    if (
        traffic is None
        or not samples
        or max(samples) <= min(samples)
        or not traffic.covers_period(min(samples), max(samples))
    ):
        return None
    before, after = traffic.count_arrivals_before([min(samples), max(samples)])
    return float(after - before) / (max(samples) - min(samples)) or None


def format_seconds(seconds: float) -> str:
    """Format seconds as a duration for a scenario file, with three significant digits.

    The result is never less than 1 ns.
    """
    return format_exact_duration(max(1000, int(float(f"{seconds * PS_PER_S:.3g}"))))
