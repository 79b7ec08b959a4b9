"""Processor time of a request at each service: from how its use follows the requests, or else from use by requests."""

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
from netsim.importers.stack.defaults import Guess, Sketch

#: Fewer steps between looks do not tell idle use from requests (count).
FEWEST_STEPS = 5


@dataclass(frozen=True, slots=True)
class Cost:
    """Processor time of a request (s) with its 95 % interval, and cores used without any."""

    value: float
    low: float
    high: float
    idle: float


def regression(boxes: Sequence[Container], traffic: Traffic) -> Cost | None:
    """How processor time follows the number of requests, over the steps between looks: each container by its own looks, then all together.
    Where it is not sure that any is used without requests, all of it is shared among them, and the interval goes as low as it would be otherwise.
    None where that cannot be told: few looks, a load that hardly changed, or requests that are counted in longer steps."""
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
    """Requests per second at each service, from the loads along the calls, and in equal parts along routes."""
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
    known_load: bool,
    traffic: Traffic | None = None,
) -> None:
    """Replace guessed costs of requests by measured ones. ``uses``: by the services' names in the scenario, with their full names."""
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
        sketch.guesses = [one for one in sketch.guesses if one.path != path]
        said = f"{use.cores:.3g} cores used over {use.seconds:.0f} s"
        boxes = [box for box in swarm.containers if box.service == full]
        cost = regression(boxes, traffic) if traffic is not None and total else None
        if cost is not None:
            share = rate / total * use.containers / max(1, swarm.running.get(full, use.containers))
            value, low, high = (duration(one / share) for one in (cost.value, cost.low, cost.high))
            idle = f"{cost.idle:.2g} cores are" if cost.idle else "none is surely"
            why = f"measured, by how use followed requests; {idle} used without any"
            sketch.guesses.append(Guess(path, value, low, high, why))
        else:
            if during is not None and total:
                rate *= during / total
            value = duration(use.cores / rate)
            if known_load or during is not None:
                sketch.measured[path] = f"measured: {said} at {rate:.4g} requests/s"
            else:
                known = (
                    "came at another time"
                    if traffic is not None and traffic.counts
                    else "are guessed"
                )
                why = f"{said}, shared among {rate:.4g} requests/s, which {known}"
                sketch.guesses.append(Guess(path, value, value, value, why))
        words["work"] = {"cpu": {"exponential": {"mean": value}}}
    if alone:
        sketch.remarks.append(
            f"cores used without requests, which are not simulated: {', '.join(alone)}"
        )


def rate_during(swarm: Swarm, traffic: Traffic | None) -> float | None:
    """Requests per second while the swarm was looked at; None if the log does not cover that."""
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
    """In three digits, and not below a nanosecond."""
    return format_exact_duration(max(1000, int(float(f"{seconds * PS_PER_S:.3g}"))))
