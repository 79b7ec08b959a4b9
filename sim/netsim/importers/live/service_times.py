"""Fits the variability of CPU time and the I/O wait to the response times in a log."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np

from netsim.core.time_units import PS_PER_S
from netsim.core.units import parse_duration
from netsim.importers.live.costs import duration, requests_at
from netsim.importers.logs.traffic import Traffic
from netsim.importers.stack.draft import Sketch

#: The number of random requests in a fit, and the quantiles that are compared.
DRAWN, TOLD = 4000, {"p50": 0.5, "p90": 0.9, "p99": 0.99}
#: The CFS bandwidth control period that Docker uses for CPU limits.
PERIOD_S = 0.1
#: Bounds of the coefficient of variation. A fit beyond them reflects some other effect.
LEAST, MOST = 0.05, 3.0


def put_times(sketch: Sketch, traffic: Traffic, limits: Mapping[str, float]) -> None:
    """Fit the services behind the only entry point to the response times in a log.

    The CPU time of each service becomes lognormal, and the entry service gets an I/O wait for the
    time that CPU does not explain. Only the quieter half of the log is used, where queueing is
    negligible. Times that clients measured are not used, because they include unknown network
    latency.

    Args:
        draft: The draft, which is modified in place.
        traffic: The requests.
        limits: The CPU limit of each service that has one.
    """
    users = [words for words in sketch.load.values() if words["from"] == "outside"]
    times = traffic.quiet
    if traffic.clients:
        sketch.remarks.append(
            "I/O wait is not simulated, because the response times were measured by clients"
        )
        return
    if times is None or len(users) != 1 or not 0 < times["p50"] < times["p99"]:
        return
    entrance, rates = str(users[0]["to"]).partition(":")[0], requests_at(sketch)
    means = {}
    for name in rates:
        work: Any = sketch.services.get(name, {}).get("work") or {}
        if "exponential" in work.get("cpu", ()):
            means[name] = work["cpu"]["exponential"]["mean"]
    if entrance not in means:
        return
    costs = [
        parse_duration(mean) / PS_PER_S * rates[name] / rates[entrance]
        for name, mean in means.items()
    ]
    differ, waits_s, waits_differ = fit(costs, times, [limits.get(name, 1.0) for name in means])
    for name, mean in means.items():
        sketch.services[name]["work"] = {"cpu": {"lognormal": {"mean": mean, "cv": differ}}}
        _rename(sketch, f"services.{name}.work.cpu.")
    if waits_s > 0:
        waits = {"lognormal": {"mean": duration(waits_s), "cv": waits_differ}}
        sketch.services[entrance]["work"]["io_wait"] = waits  # type: ignore[index]
        sketch.remarks.append(
            f"At low load, responses take {duration(waits_s)} longer than their CPU time. "
            f"This is simulated as I/O wait in {entrance}"
        )


def fit(
    costs: Sequence[float], times: Mapping[str, float], limits: Sequence[float]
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
    normal, begins = (
        rng.standard_normal((len(costs) + 1, DRAWN)),
        PERIOD_S * rng.random((len(costs), DRAWN)),
    )
    wanted = np.log([times[name] for name in TOLD])
    free_s = max(times["p50"] - sum(costs), times["p50"] / 100)

    def drawn(differ: float, row: Any) -> Any:
        width = np.log1p(differ**2)
        return np.exp(np.sqrt(width) * row - width / 2)

    def said(point: Any) -> tuple[float, float, float]:
        differ, waits_differ = np.clip(np.exp(point[[0, 2]]), LEAST, MOST)
        return float(differ), float(free_s * np.exp(point[1])), float(waits_differ)

    def off(point: Any) -> float:
        differ, waits_s, waits_differ = said(point)
        total = waits_s * drawn(waits_differ, normal[-1])
        for cost, row, begin, cores in zip(costs, normal, begins, limits, strict=False):
            total += limited(cost * drawn(differ, row), begin, cores)
        return float(((np.log(np.quantile(total, list(TOLD.values()))) - wanted) ** 2).sum())

    first = np.log([0.4, 1.0, 1.0])
    around = first + np.vstack([np.zeros(3), np.diag([0.5, 0.5, 0.5])])
    best = minimize(
        off, first, method="Nelder-Mead", options={"initial_simplex": around, "xatol": 0.01}
    )
    differ, waits_s, waits_differ = said(best.x)
    return (
        float(f"{differ:.2g}"),
        waits_s if waits_s > times["p50"] / 50 else 0.0,
        float(f"{waits_differ:.2g}"),
    )


def limited(work: Any, begin: Any, cores: float) -> Any:
    """Return the elapsed seconds of work that is throttled by a CPU limit.

    Args:
        work: The CPU time in seconds.
        start_s: When the work starts, relative to the start of a CFS period.
        cores: The CPU limit.
    """
    if cores >= 1:
        return work
    budget, left = cores * PERIOD_S, PERIOD_S - begin
    first = np.minimum(budget, left)
    periods, rest = np.divmod(work - first, budget)
    return np.where(work <= first, work, left + periods * PERIOD_S + rest)


def _rename(sketch: Sketch, path: str) -> None:
    """Move the comments about an exponential mean to the lognormal mean that replaces it."""
    old, new = f"{path}exponential.mean", f"{path}lognormal.mean"
    sketch.guesses = [
        one._replace(path=tuple(new.split("."))) if ".".join(map(str, one.path)) == old else one
        for one in sketch.guesses
    ]
    if old in sketch.measured:
        sketch.measured[new] = sketch.measured.pop(old)
