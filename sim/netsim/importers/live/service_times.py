"""Fits the variability of CPU time and the I/O wait to the response times in a log."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np

from netsim.core.time_units import PS_PER_S
from netsim.core.units import parse_duration
from netsim.importers.live.costs import format_seconds
from netsim.importers.logs.traffic import Traffic
from netsim.importers.stack.assumed_load import compute_request_rate_by_service
from netsim.importers.stack.draft import ScenarioDraft

#: The number of random requests in a fit, and the quantiles that are compared.
RANDOM_REQUESTS_PER_FIT, FITTED_QUANTILES = 4000, {"p50": 0.5, "p90": 0.9, "p99": 0.99}
#: The CFS bandwidth control period that Docker uses for CPU limits.
CFS_PERIOD_S = 0.1
#: Bounds of the coefficient of variation. A fit beyond them reflects some other effect.
MIN_COEFFICIENT_OF_VARIATION, MAX_COEFFICIENT_OF_VARIATION = 0.05, 3.0


def fit_draft_to_response_times(
    draft: ScenarioDraft, traffic: Traffic, limits: Mapping[str, float]
) -> None:
    """Adjust the service times in a draft scenario to match the response times in an access log.

    Each service gets a lognormal CPU time. The service that receives the external requests also
    gets an I/O wait for the time that CPU does not explain. Only the half of the requests that
    arrived at the lowest load is used, because queueing is negligible there.

    No fit is made unless the draft has exactly one external workload. Response times that clients
    measured are not used either, because they include unknown network latency.

    Args:
        draft: The draft, which is modified in place.
        traffic: The requests.
        limits: The CPU limit of each service that has one.
    """
    users = [settings for settings in draft.load.values() if settings["from"] == "outside"]
    times = traffic.low_load_latency_s
    if traffic.is_client_side:
        draft.header_comment_sentences.append(
            "I/O wait is not simulated, because the response times were measured by clients"
        )
        return
    if times is None or len(users) != 1 or not 0 < times["p50"] < times["p99"]:
        return
    entry_point = str(users[0]["to"]).partition(":")[0]
    rates = compute_request_rate_by_service(draft)
    means = {}
    for name in rates:
        work: Any = draft.services.get(name, {}).get("work") or {}
        if "exponential" in work.get("cpu", ()):
            means[name] = work["cpu"]["exponential"]["mean"]
    if entry_point not in means:
        return
    cpu_times_s = [
        parse_duration(mean) / PS_PER_S * rates[name] / rates[entry_point]
        for name, mean in means.items()
    ]
    cv, waits_s, wait_cv = fit_cpu_and_io_wait_to_latencies(
        cpu_times_s, times, [limits.get(name, 1.0) for name in means]
    )
    for name, mean in means.items():
        draft.services[name]["work"] = {"cpu": {"lognormal": {"mean": mean, "cv": cv}}}
        _move_yaml_comments_to_lognormal_mean(draft, f"services.{name}.work.cpu.")
    if waits_s > 0:
        waits = {"lognormal": {"mean": format_seconds(waits_s), "cv": wait_cv}}
        draft.services[entry_point]["work"]["io_wait"] = waits  # type: ignore[index]
        draft.header_comment_sentences.append(
            f"At low load, responses take {format_seconds(waits_s)} longer than their CPU time. "
            f"This is simulated as I/O wait in {entry_point}"
        )


def fit_cpu_and_io_wait_to_latencies(
    cpu_times_s: Sequence[float], times: Mapping[str, float], limits: Sequence[float]
) -> tuple[float, float, float]:
    """Fit lognormal CPU times and an I/O wait to response time quantiles, on a log scale.

    Args:
        cpu_times_s: The mean CPU time per request of each service.
        times: The p50, p90 and p99 of the response time, in seconds.
        limits: The CPU limit of each service.

    Returns:
        The coefficient of variation (CV) of the CPU times, the mean wait in seconds, and its CV.
    """
    from scipy.optimize import minimize

    rng = np.random.default_rng(1)
    normal = rng.standard_normal((len(cpu_times_s) + 1, RANDOM_REQUESTS_PER_FIT))
    begins = CFS_PERIOD_S * rng.random((len(cpu_times_s), RANDOM_REQUESTS_PER_FIT))
    expected = np.log([times[name] for name in FITTED_QUANTILES])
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
        return float(
            ((np.log(np.quantile(total, list(FITTED_QUANTILES.values()))) - expected) ** 2).sum()
        )

    first = np.log([0.4, 1.0, 1.0])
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


def _move_yaml_comments_to_lognormal_mean(draft: ScenarioDraft, path: str) -> None:
    """Update a draft's YAML comments after a CPU time changes from exponential to lognormal.

    Comments are stored by key path, and the mean has a different path in each distribution.
    """
    old, new = f"{path}exponential.mean", f"{path}lognormal.mean"
    draft.assumptions = [
        item._replace(path=tuple(new.split("."))) if ".".join(map(str, item.path)) == old else item
        for item in draft.assumptions
    ]
    if old in draft.measurement_comment_by_path:
        draft.measurement_comment_by_path[new] = draft.measurement_comment_by_path.pop(old)
