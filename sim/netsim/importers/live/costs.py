"""Estimates each service's CPU time per request from its measured CPU usage."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np

from netsim.core.time_units import PS_PER_S
from netsim.core.units import format_exact_duration, parse_per_second
from netsim.importers.live.api_models import Container, Swarm
from netsim.importers.live.usage import Use
from netsim.importers.logs.traffic import Traffic
from netsim.importers.stack.draft import Sketch
from netsim.scenario.problems import show_path

#: With fewer intervals between samples, idle CPU cannot be separated from request CPU.
FEWEST_STEPS = 5


@dataclass(frozen=True, slots=True)
class Cost:
    """CPU time per request with its 95% confidence interval, and the CPU used when idle."""

    value: float
    low: float
    high: float
    idle: float


def regression(boxes: Sequence[Container], traffic: Traffic) -> Cost | None:
    """Fit a service's CPU usage to the number of requests in each sampling interval.

    Each container is fitted separately, and the fits are added. If the idle usage is not
    significant, all CPU time is attributed to requests, and the interval is widened to cover the
    fit.

    Returns:
        The fit, or None if there are too few samples, the load was nearly constant, or requests
        were counted less often than CPU was sampled.
    """
    from scipy.special import stdtrit

    boxes = [box for box in boxes if len(box.looks) > FEWEST_STEPS]
    if not boxes:
        return None
    sums, variance, shared, shared_variance = np.zeros(2), np.zeros(2), 0.0, 0.0
    freedom = 0
    for box in boxes:
        times = np.array([look.at for look in box.looks])
        if not traffic.covers(times[0], times[-1]) or traffic.step > 1.5 * np.diff(times).mean():
            return None
        known = np.column_stack([np.diff(times), np.diff(traffic.before(times))])
        if (known[:, 1] / known[:, 0]).std() < 0.02 * max(1.0, (known[:, 1] / known[:, 0]).mean()):
            return None
        used = np.diff([look.cpu for look in box.looks])
        own, *_ = np.linalg.lstsq(known, used, rcond=None)
        spread = ((used - known @ own) ** 2).sum() / (len(used) - 2)
        sums += own
        variance += spread * np.diag(np.linalg.inv(known.T @ known))
        freedom += len(used) - 2
        each = used.sum() / known[:, 1].sum()
        shared += each
        shared_variance += ((used - each * known[:, 1]) ** 2).sum() / known[:, 1].sum() ** 2
    sure = float(stdtrit(freedom, 0.975))
    (idle, value), (idle_half, half) = sums.tolist(), (sure * np.sqrt(variance)).tolist()
    if idle <= idle_half:
        shared_half = sure * float(np.sqrt(shared_variance))
        low = min(shared - shared_half, max(value - half, shared / 2))
        return Cost(shared, low, shared + shared_half, 0.0)
    if value <= 0 or half > value / 2:
        return None
    return Cost(value, value - half, value + half, idle)


def requests_at(sketch: Sketch) -> dict[str, float]:
    """Return the request rate of each service in req/s. Routes share requests equally."""
    asked: dict[str, dict[str, float]] = {
        name: {call.to: 1.0 for call in calls} for name, calls in sketch.calls.items()
    }
    for name, words in sketch.services.items():
        routes: Any = words.get("routes") or {}
        for route in routes.values():
            for call in route["calls"]:
                own = asked.setdefault(name, {})
                own[call["to"]] = own.get(call["to"], 0.0) + 1 / len(routes)
    order: list[str] = []

    def visit(name: str) -> None:
        if name not in order:
            for to in asked.get(name, ()):
                visit(to)
            order.append(name)

    for name in asked:
        visit(name)
    rates: dict[str, float] = {}
    for words in sketch.load.values():
        target = str(words["to"]).partition(":")[0]
        rates[target] = rates.get(target, 0.0) + parse_per_second(words["rate"])
    for name in reversed(order):
        for to, times in asked.get(name, {}).items():
            rates[to] = rates.get(to, 0.0) + rates.get(name, 0.0) * times
    return rates


def put_costs(
    sketch: Sketch,
    swarm: Swarm,
    uses: Mapping[str, tuple[str, Use]],
    traffic: Traffic | None,
    *,
    known_load: bool,
) -> None:
    """Replace the assumed CPU times in a draft with measured ones.

    Args:
        draft: The draft, which is modified in place.
        swarm: The recorded swarm.
        usages: The full name and resource usage of each service, by its name in the scenario.
        traffic: The requests in the access log, if there is one.
        is_load_known: Whether the user gave the load during the recording.
    """
    rates = requests_at(sketch)
    total = sum(
        parse_per_second(words["rate"])
        for words in sketch.load.values()
        if words["from"] == "outside"
    )
    during = rate_during(swarm, traffic)
    alone = []
    for name, (full, use) in uses.items():
        words, rate = sketch.services.get(name, {}), rates.get(name, 0.0)
        if "work" not in words or not rate:
            alone.append(f"{name} {use.cores:.2g}")
            continue
        path = f"services.{name}.work.cpu.exponential.mean"
        sketch.guesses = [one for one in sketch.guesses if show_path(one.path) != path]
        said = f"{use.cores:.3g} CPUs used over {use.seconds:.0f} s"
        boxes = [box for box in swarm.containers if box.service == full]
        cost = regression(boxes, traffic) if traffic is not None and total else None
        if cost is not None:
            share = (
                rate
                / total
                * use.containers
                / max(1, swarm.running_tasks.get(full, use.containers))
            )
            value, low, high = (duration(one / share) for one in (cost.value, cost.low, cost.high))
            idle = f"{cost.idle:.2g} CPUs used" if cost.idle else "no significant CPU usage"
            sketch.assume(
                path, value, f"fitted to measured CPU usage; {idle} when idle", (low, high)
            )
        else:
            if during is not None and total:
                rate *= during / total
            value = duration(use.cores / rate)
            if known_load or during is not None:
                sketch.measured[path] = f"measured: {said} at {rate:.4g} req/s"
            else:
                origin = (
                    "from another period" if traffic is not None and traffic.counts else "assumed"
                )
                sketch.assume(path, value, f"{said}, divided by {rate:.4g} req/s ({origin})")
        words["work"] = {"cpu": {"exponential": {"mean": value}}}
    if alone:
        sketch.remarks.append(
            f"CPUs used by services without requests, which are not simulated: {', '.join(alone)}"
        )


def rate_during(swarm: Swarm, traffic: Traffic | None) -> float | None:
    """Return the req/s during the recording, or None if the log does not cover it."""
    looks = [look.at for box in swarm.containers for look in box.looks]
    if (
        traffic is None
        or not looks
        or max(looks) <= min(looks)
        or not traffic.covers(min(looks), max(looks))
    ):
        return None
    before, after = traffic.before([min(looks), max(looks)])
    return float(after - before) / (max(looks) - min(looks)) or None


def duration(seconds: float) -> str:
    """Format seconds as a scenario duration with three digits, at least 1 ns."""
    return format_exact_duration(max(1000, int(float(f"{seconds * PS_PER_S:.3g}"))))
