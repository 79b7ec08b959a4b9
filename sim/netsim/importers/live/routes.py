"""Keeps the URL routes of an access log apart if their response times differ."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

from netsim.core.units import format_decimal
from netsim.importers.durations import build_distribution
from netsim.importers.live.costs import MeasuredService
from netsim.importers.logs.traffic import Traffic
from netsim.importers.stack.draft import ScenarioDraft

#: Routes with fewer requests are combined under `OTHER_ROUTES_NAME`.
MIN_REQUESTS_PER_ROUTE = 10
OTHER_ROUTES_NAME = "/(other)"
#: Routes are kept apart if their median response times differ by more than this factor.
MIN_DISTINCT_ROUTE_LATENCY_RATIO = 2.0
#: A route cannot reach the backends if it takes less than this part of their mean CPU time.
MAX_STATIC_ROUTE_TIME_FRACTION = 0.25
#: Many servers log whole milliseconds, so a time of 0 stands for about this much.
MIN_LATENCY_S = 0.0005


@dataclass(frozen=True, slots=True)
class LoggedRoute:
    """The statistics of one URL route in an access log.

    Attributes:
        share: The route's fraction of all requests.
        latency_s: The mean and percentiles of its response time.
        weight: Its work per request, relative to the mean of the routes that reach the backend
            application. It is 0 for a route that the proxy answers itself, such as static files.
    """

    share: float
    latency_s: Mapping[str, float]
    weight: float


def find_distinct_routes(traffic: Traffic, backend_cpu_s: float) -> dict[str, LoggedRoute]:
    """Return the routes of a log by name, or nothing if they all take about equally long.

    A log has no CPU time by route, so a route's work is taken to be proportional to its median
    response time.

    Args:
        traffic: The requests.
        backend_cpu_s: The mean CPU time per request of all services behind the entry point.
    """
    known = {
        name: LoggedRoute(
            route["share"], route["latency"], max(MIN_LATENCY_S, route["latency"]["p50"])
        )
        for name, route in traffic.routes.items()
        if route["latency"]
        and route["share"] * traffic.requests >= MIN_REQUESTS_PER_ROUTE
        and re.fullmatch(r"/[^\s?#]{0,199}", name)
    }
    weights = [route.weight for route in known.values()]
    if not known or max(weights) <= MIN_DISTINCT_ROUTE_LATENCY_RATIO * min(weights):
        return {}
    rest = 1 - sum(route.share for route in known.values())
    if rest * traffic.requests >= 0.5 and traffic.latency_s:
        # The mean of the remaining requests follows from that of all requests.
        known_s = sum(route.share * route.latency_s["mean"] for route in known.values())
        mean_s = min(max((traffic.latency_s["mean"] - known_s) / rest, min(weights)), max(weights))
        known[OTHER_ROUTES_NAME] = LoggedRoute(rest, {}, mean_s)
    static_s = MAX_STATIC_ROUTE_TIME_FRACTION * backend_cpu_s
    dynamic = {
        name: route
        for name, route in known.items()
        if max(route.weight, route.latency_s.get("mean", 0)) > static_s
    } or known
    share = sum(route.share for route in dynamic.values())
    mean_s = sum(route.share * route.weight for route in dynamic.values()) / share
    return {
        name: replace(route, weight=route.weight / mean_s * (name in dynamic))
        for name, route in known.items()
    }


def write_routes(
    draft: ScenarioDraft,
    routes: Mapping[str, LoggedRoute],
    services: tuple[str, str],
    cost: tuple[MeasuredService, float | None],
    io_wait: tuple[float, float],
) -> None:
    """Add routes to a draft's entry point and to the application, which may be the same service.

    Args:
        draft: The draft, which is modified in place.
        routes: The routes.
        services: The names of the entry point and of the application.
        cost: The application's measured CPU usage, and the coefficient of variation of a request.
        io_wait: The mean I/O wait of a request that reaches the application, in seconds, and its
            coefficient of variation.
    """
    (entry_point, application), (measured, cv), (wait_s, wait_cv) = services, cost, io_wait
    total = sum(route.share for route in routes.values())
    dynamic = sum(route.share for route in routes.values() if route.weight) / total
    cpu_s = measured.cost.cpu_s / (dynamic if application == entry_point else 1)
    outer: dict[str, Any] = {}
    inner: dict[str, Any] = {}
    for name, route in routes.items():
        own = {"cpu": build_distribution(cpu_s * route.weight, cv)}
        if wait_s:
            own["io_wait"] = build_distribution(wait_s * route.weight, wait_cv)
        outer[name] = {}
        if not route.weight:
            outer[name]["calls"] = []
        elif application != entry_point:
            outer[name]["calls"] = [{"to": application, "route": name}]
            inner[name] = {"work": own}
        if application == entry_point:
            outer[name]["work"] = own
    for entries in filter(None, (outer, inner)):
        for name, text in format_shares({name: routes[name].share for name in entries}).items():
            entries[name] = {"share": text} | entries[name]
    draft.services[entry_point]["routes"] = outer
    if inner:
        draft.services[application]["routes"] = inner
        draft.remove_calls(entry_point)


def format_shares(weights: Mapping[str, float]) -> dict[str, str]:
    """Return each weight as a percentage of all. The largest gets the remainder of the rounding."""
    total = sum(weights.values())
    percents = {name: format_decimal(100 * weight / total, 4) for name, weight in weights.items()}
    largest = max(weights, key=weights.__getitem__)
    others = sum(float(text) for name, text in percents.items() if name != largest)
    percents[largest] = format_decimal(100 - others, 10)
    return {name: f"{text}%" for name, text in percents.items()}
