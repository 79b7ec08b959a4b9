"""What the times of a log say beyond processor time: how much requests differ, and what they wait for."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np

from netsim.core.time_units import PS_PER_S
from netsim.core.units import parse_duration
from netsim.importers.live.costs import duration, requests_at
from netsim.importers.logs.traffic import Traffic
from netsim.importers.stack.defaults import Guess, Sketch

#: Requests that are drawn for a fit (count), and the quantiles that are compared.
DRAWN, TOLD = 4000, {"p50": 0.5, "p90": 0.9, "p99": 0.99}
#: A processor limit is a budget for each such time (CFS bandwidth control, as Docker sets it).
PERIOD_S = 0.1
#: Standard deviation over mean that work and waits may have: beyond it a log tells of something else.
LEAST, MOST = 0.05, 3.0


def put_times(sketch: Sketch, traffic: Traffic, limits: Mapping[str, float]) -> None:
    """Make work at all services behind the only entrance differ as the log's times do, and let the entrance wait for what processor time does not
    explain. Goes by the quieter half of the log, where requests hardly wait for each other. Nothing changes without such times, nor by those that clients
    saw: nobody knows how long their way was. ``limits``: cores that a task may use, by service."""
    users = [words for words in sketch.load.values() if words["from"] == "outside"]
    times = traffic.quiet
    if traffic.clients:
        sketch.remarks.append(
            "clients saw how long answers take, so what services wait for beside processor time is not known"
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
            f"answers take {duration(waits_s)} more than processor time in quiet moments, which {entrance} waits here"
        )


def fit(
    costs: Sequence[float], times: Mapping[str, float], limits: Sequence[float]
) -> tuple[float, float, float]:
    """How much work differs (standard deviation over mean, lognormal), how long a request waits beside it in the mean (s), and how much that differs.
    ``costs``: processor time of a request at each service that it passes (s), and ``limits`` the cores that a task may use there; ``times``: quantiles of
    the time of its answer (s), which the sum of both comes nearest to, each by its logarithm."""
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
    """How long work takes alone (s) where a limit gives it so many cores: in each period it stands still once that is used up. ``begin``: when in a period
    it starts (s)."""
    if cores >= 1:
        return work
    budget, left = cores * PERIOD_S, PERIOD_S - begin
    first = np.minimum(budget, left)
    periods, rest = np.divmod(work - first, budget)
    return np.where(work <= first, work, left + periods * PERIOD_S + rest)


def _rename(sketch: Sketch, path: str) -> None:
    """What is said of a mean is now said of another distribution's."""
    old, new = f"{path}exponential.mean", f"{path}lognormal.mean"
    sketch.guesses = [
        Guess(new, one.value, one.low, one.high, one.why) if one.path == old else one
        for one in sketch.guesses
    ]
    if old in sketch.measured:
        sketch.measured[new] = sketch.measured.pop(old)
