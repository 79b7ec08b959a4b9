"""Estimates the request rate and utilization of each service in a draft scenario."""

from __future__ import annotations

import math
from collections.abc import Mapping
from graphlib import TopologicalSorter

from netsim.core.grouping import sum_by_key
from netsim.core.time_units import PS_PER_S
from netsim.core.units import parse_duration, parse_events_per_second, parse_fraction
from netsim.importers.stack.draft import ScenarioDraft, ServiceCapacity
from netsim.scenario.schema.targets import Target

#: An assumed load keeps every service below this utilization, so that it cannot cause an overload.
MAX_ASSUMED_UTILIZATION = 0.6
#: Under a tiny CPU limit a request takes longer than this, and even a short queue would time out.
#: The assumed utilization is then lowered in proportion.
MAX_QUEUEABLE_SERVICE_TIME_S = 0.4
#: The time that a worker waits for the network in each call between two services.
CALL_ROUND_TRIP_S = 0.0002


def compute_request_rate_by_service(draft: ScenarioDraft) -> dict[str, float]:
    """Return the request rate that each service of a draft scenario receives, in req/s.

    URL routes without a `share` get equal parts of the remaining requests.
    """
    calls = _count_calls_per_request(draft)
    rates = sum_by_key(
        (Target.parse_url(settings["to"]).name, parse_events_per_second(settings["rate"]))
        for settings in draft.load.values()
    )
    for name in reversed(list(TopologicalSorter(calls).static_order())):
        for to, times in calls.get(name, {}).items():
            rates[to] = rates.get(to, 0.0) + rates.get(name, 0.0) * times
    return rates


def find_sustainable_rate(
    draft: ScenarioDraft, capacities: Mapping[str, ServiceCapacity], node_cpus: int, rate: float
) -> float:
    """Return a total request rate, in req/s, that does not overload a draft scenario.

    The result is the highest round rate (1, 2 or 5 times a power of ten) at which CPUs and workers
    stay within `MAX_ASSUMED_UTILIZATION`, or `rate` if that is lower.

    Args:
        draft: The draft scenario.
        capacities: The CPUs and workers of each service.
        node_cpus: The CPUs of one node, which in the worst case runs all busy tasks.
        rate: The current total rate of the draft's workloads, in req/s.
    """
    calls = _count_calls_per_request(draft)
    rates = compute_request_rate_by_service(draft)
    response_s: dict[str, float] = {}
    utilizations = []
    total_cpus = 0.0
    for name in TopologicalSorter(dict.fromkeys(rates, ()) | calls).static_order():
        if name in draft.external:
            response_s[name] = sum(map(parse_duration, draft.external[name].values())) / PS_PER_S
            continue
        work = draft.services[name].get("work")
        cpu_s = parse_duration(work["cpu"]["exponential"]["mean"]) / PS_PER_S if work else 0.0
        response_s[name] = cpu_s + sum(
            times * (response_s[to] + CALL_ROUND_TRIP_S)
            for to, times in calls.get(name, {}).items()
        )
        capacity = capacities.get(name, ServiceCapacity(node_cpus, math.inf))
        own_rate = rates.get(name, 0.0)
        total_cpus += own_rate * cpu_s
        service_time_s = cpu_s / capacity.cpus
        utilizations += [
            own_rate * service_time_s * max(1.0, service_time_s / MAX_QUEUEABLE_SERVICE_TIME_S),
            own_rate * response_s[name] / capacity.workers,
        ]
    limit = rate * MAX_ASSUMED_UTILIZATION / max(total_cpus / node_cpus, *utilizations)
    decade = 10.0 ** math.floor(math.log10(limit))
    return min(
        rate, max(step * decade for step in (1, 2, 5) if step == 1 or step * decade <= limit)
    )


def _count_calls_per_request(draft: ScenarioDraft) -> dict[str, dict[str, float]]:
    calls: dict[str, dict[str, float]] = {
        name: {call.to: call.count * call.share for call in calls}
        for name, calls in draft.calls.items()
    }
    for name, settings in draft.services.items():
        routes = settings.get("routes") or {}
        default = calls.get(name, {})
        own = dict[str, float]()
        given = [parse_fraction(each["share"]) for each in routes.values() if "share" in each]
        rest = (1 - sum(given)) / max(1, len(routes) - len(given))
        for route in routes.values():
            share = parse_fraction(route["share"]) if "share" in route else rest
            made = (
                [(call["to"].removeprefix("tasks."), 1) for call in route["calls"]]
                if "calls" in route
                else default.items()
            )
            for to, count in made:
                own[to] = own.get(to, 0.0) + share * count
        calls |= {name: own} if routes else {}
    return calls
