"""Splits the time that traces show for each route into CPU time and waiting."""

from __future__ import annotations

from collections.abc import Mapping
from math import isclose
from typing import Any

from netsim.importers.durations import build_distribution, format_seconds, parse_seconds
from netsim.importers.stack.draft import ScenarioDraft
from netsim.importers.traces.timing import OwnTime

#: Bounds of a coefficient of variation, which a few outliers could otherwise dominate.
MIN_CV, MAX_CV = 0.05, 3.0
#: A wait below this fraction of a route's own time is left out.
MIN_WAIT_FRACTION = 0.01


def average_own_time(times: Mapping[str, OwnTime], rates: Mapping[str, float]) -> OwnTime:
    """Average the processing times of a service's routes, weighted by their request rates.

    Both arguments are keyed by route name. The times exclude waits for other services.
    """
    weights = rates if any(rates.values()) else dict.fromkeys(times, 1.0)
    mean_s, cv = (
        sum(weights[route] * time[column] for route, time in times.items()) / sum(weights.values())
        for column in range(2)
    )
    return OwnTime(mean_s, cv)


def assume_cpu_time(
    draft: ScenarioDraft, name: str, typical: tuple[str, str, str], own: OwnTime
) -> float:
    """Write an estimate of a traced service's CPU time per request to a draft scenario.

    Args:
        draft: The draft scenario, which is modified in place.
        name: The name of the service.
        typical: The low, usual and high CPU time of its software, as texts such as "2ms".
        own: Its traced time per request, excluding calls. The estimate cannot exceed this.

    Returns:
        The estimate in seconds.
    """
    low_s, cpu_s = (min(parse_seconds(text), own.mean_s) for text in typical[:2])
    high = format_seconds(own.mean_s)
    reason = f"CPU time within the {high} per request in the traces; the rest is io_wait"
    bounds = format_seconds(low_s / (2 if low_s == cpu_s else 1)), high
    draft.set_cpu_time(name, _format_lognormal(cpu_s, own.cv), reason, bounds)
    return cpu_s


def rescale_measured_cpu_time(draft: ScenarioDraft, name: str, factor: float) -> float:
    """Multiply a service's measured CPU time and its range, and return the new time in seconds.

    A recording measures CPU usage. Its time per request changes if the traces show that the service
    gets another number of requests than the stack file suggested.
    """

    def scale(text: str) -> str:
        return format_seconds(parse_seconds(text) * factor)

    work = draft.services[name]["work"]
    keys = [key for key in work if key.endswith("cpu") and key != "connect_cpu"]
    for key in keys:
        if isinstance(work[key], str):
            work[key] = scale(work[key])
        else:
            (parameters,) = work[key].values()
            parameters["mean"] = scale(parameters["mean"])
    draft.assumptions = [
        each._replace(value=scale(each.value), low=scale(each.low), high=scale(each.high))
        if each.path[:4] in [("services", name, "work", key) for key in keys]
        else each
        for each in draft.assumptions
    ]
    return parse_seconds(next(iter(work["cpu"].values()))["mean"])


def set_measured_cpu_time(draft: ScenarioDraft, name: str, cpus: float, rate: float) -> float:
    """Set a service's CPU time from its usage at `rate` req/s, and return it in seconds."""
    reason = f"{cpus:.3g} CPUs used, divided by {rate:.4g} req/s"
    draft.set_cpu_time(name, build_distribution(cpus / rate), reason, is_fitted=True)
    return cpus / rate


def build_route_work_settings(own: OwnTime, cpu_s: float, service_cpu_s: float) -> dict[str, Any]:
    """Return the `work` settings of a route: its CPU time and I/O wait.

    Args:
        own: The route's traced time per request, excluding calls to other services.
        cpu_s: The part of that time that is CPU time. The rest becomes `io_wait`.
        service_cpu_s: The service's default CPU time. `cpu` is omitted if `cpu_s` equals it.
    """
    work = {} if isclose(cpu_s, service_cpu_s) else {"cpu": _format_lognormal(cpu_s, own.cv)}
    if own.mean_s - cpu_s > MIN_WAIT_FRACTION * own.mean_s:
        work["io_wait"] = _format_lognormal(own.mean_s - cpu_s, own.cv)
    return work


def _format_lognormal(mean_s: float, cv: float) -> dict[str, Any]:
    return build_distribution(mean_s, float(f"{min(max(cv, MIN_CV), MAX_CV):.2g}"))
