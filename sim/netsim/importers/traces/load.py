"""Derives the request rate of every route from traces, and writes the workloads."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from itertools import count
from typing import Any

from netsim.core.units import format_events_per_second
from netsim.importers.stack.draft import ScenarioDraft
from netsim.importers.stack.entry_points import pick_public_port
from netsim.importers.stack.estimates import build_workload
from netsim.importers.stack.importer import ImportedStack
from netsim.importers.traces.application import TracedApplication
from netsim.importers.traces.requests import Endpoint
from netsim.scenario.schema.targets import Target

#: A service that gets external requests but publishes no port gets the next free one from here.
FIRST_ASSUMED_PORT = 8080
#: Request rates are propagated through this many levels of calls.
MAX_CALL_LEVELS = 100


def find_known_external_rps(draft: ScenarioDraft) -> float | None:
    """Return the total external load of a draft in req/s, or None if it is only assumed."""
    if any(each.path[0] == "load" for each in draft.assumptions):
        return None
    return draft.external_rps or None


def compute_external_rps_by_route(
    app: TracedApplication, total: float | None
) -> dict[Endpoint, float]:
    """Return the rate of external requests to each traced route, in req/s.

    If `total` is given, the rates are scaled so that they add up to that many req/s.
    """
    weights = {key: route.estimated_external_requests for key, route in app.routes.items()}
    if not any(weights.values()):  # Every root span is lost.
        weights = {key: route.estimated_orphan_requests for key, route in app.routes.items()}
    factor = total / sum(weights.values()) if total else 1 / app.duration_s
    return {key: weight * factor for key, weight in weights.items() if weight}


def compute_total_rps_by_route(
    app: TracedApplication, external: Mapping[Endpoint, float]
) -> Counter[Endpoint]:
    """Return the req/s of every route, from the external rates and the calls per request."""
    routes = app.routes
    rates: Any = Counter()
    level: Any = external
    for _ in range(MAX_CALL_LEVELS):
        rates.update(level)
        callers, level = level, Counter()
        for key in callers.keys() & routes.keys():
            for (callee, _), totals in routes[key].steps.items():
                calls_per_request = totals.call_count / routes[key].request_count
                level[callee.endpoint] += callers[key] * calls_per_request
    return Counter(rates)


def replace_workloads(
    imported: ImportedStack, rates: Mapping[tuple[str, str], float], traced: set[str]
) -> None:
    """Replace the workloads of a draft with those in the traces.

    If the stack has a proxy without spans in front of a service, requests still pass through it.

    Args:
        imported: The import, whose draft is modified in place.
        rates: The req/s by service and route. With an empty route, the routes' shares apply.
        traced: The services that have spans.
    """
    draft = imported.draft
    old = {Target.parse_url(each["to"]).name: each for each in draft.external_load.values()}
    proxy_by_backend = {
        backend: proxy
        for proxy in old.keys() - traced
        for backend in draft.list_callees(proxy)
        if backend not in old
    }
    for proxy in {proxy_by_backend.get(service, "") for service, _ in rates} - {""}:
        draft.services[proxy]["routes"] = {}
        draft.remove_calls(proxy)
    draft.load = {}
    draft.rate_comments = {}
    for (service, route), rate in rates.items():
        entry = proxy_by_backend.get(service, service)
        name = f"users-of-{service}"[:58]
        if entry != service:
            routes = draft.services[entry]["routes"]
            routes[f"/{service}{route}"] = {"calls": [{"to": f"{service}{route}"}]}
            route = f"/{service}{route}"
        if entry not in old:
            old[entry] = build_workload(f"{entry}:{_get_or_add_published_port(imported, entry)}", 0)
        name = f"{name}-{len(draft.load) + 1}" if name in draft.load else name
        draft.load["users" if len(rates) == 1 else name] = old[entry] | {
            "to": f"{Target.parse_url(old[entry]['to'])}{route}",
            "rate": format_events_per_second(max(rate, 0.0001)),
        }


def _get_or_add_published_port(imported: ImportedStack, name: str) -> int:
    """Return the port at which external clients reach the service `name`.

    If the service publishes none, a free port is published in the draft scenario.
    """
    services = {imported.names[key]: each for key, each in imported.stack.services.items()}
    port = pick_public_port(services[name]) if name in services else None
    if port and port.published:
        return port.published
    used = {port.published for service in services.values() for port in service.ports}
    used |= {Target.parse_url(each["to"]).port for each in imported.draft.load.values()}
    free = next(number for number in count(FIRST_ASSUMED_PORT) if number not in used)
    imported.draft.services[name]["ports"] = [f"{free}:{free}"]
    return free
