"""Divides the requests of a log among the workloads and routes of a draft, by their backends."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from netsim.core.formatting import join_with_conjunction
from netsim.core.grouping import group_by_key, sum_by_key
from netsim.core.units import format_events_per_second
from netsim.importers.live.routes import OTHER_ROUTES_NAME, format_shares
from netsim.importers.logs.traffic import RequestGroup, Traffic
from netsim.importers.stack.draft import ScenarioDraft
from netsim.importers.stack.estimates import describe_equal_split
from netsim.scenario.schema.targets import Target


class Destination(NamedTuple):
    """A place that external requests go to.

    Attributes:
        workload: The workload that sends them.
        route: The route of its entry point, or "" if that has only one backend.
        services: The services that they pass, up to the first that is not a proxy.
        applications: Those of them that produce the responses.
    """

    workload: str
    route: str
    services: tuple[str, ...]
    applications: tuple[str, ...]


def list_destinations(draft: ScenarioDraft, proxies: Collection[str]) -> list[Destination]:
    """Return each route of the entry points that split their requests, and each other workload."""
    destinations = []
    for workload in draft.external_load:
        entry = _get_entry_point(draft, workload)
        if entry not in draft.services:
            continue
        routes = draft.services[entry].get("routes") or {}
        starts = {
            name: _list_members(draft, entry, x["calls"][0]["to"]) for name, x in routes.items()
        }
        for route, first in (starts or {"": [entry]}).items():
            backends = {}
            pending = list(first)
            for name in pending:
                backends[name] = _list_backends(draft, name) if name in proxies else []
                pending += [each for each in backends[name] if each not in pending]
            leaves = (name for name, own in backends.items() if not own)
            applications = tuple(x for x in leaves if "work" in draft.services.get(x, {}))
            destinations.append(Destination(workload, route, tuple(backends), applications))
    return destinations


def _get_entry_point(draft: ScenarioDraft, workload: str) -> str:
    return Target.parse_url(str(draft.load[workload]["to"])).name


def _list_members(draft: ScenarioDraft, proxy: str, callee: str) -> list[str]:
    upstream = draft.upstreams.get(proxy, {}).get(callee)
    return list(upstream.members) if upstream else [callee]


def _list_backends(draft: ScenarioDraft, proxy: str) -> list[str]:
    return [x for callee in draft.list_callees(proxy) for x in _list_members(draft, proxy, callee)]


def divide_requests(
    draft: ScenarioDraft,
    traffic: Traffic,
    destinations: Sequence[Destination],
    aliases: Mapping[str, str],
) -> dict[Destination, RequestGroup]:
    """Set the rate of each workload and the share of each route to those in a log.

    Args:
        draft: The draft scenario, which is modified in place. Its total rate does not change.
        traffic: The requests.
        destinations: Where requests can go.
        aliases: The service for each name that the configuration of a proxy gives it.

    Returns:
        The requests of each destination that gets any, or nothing if the log names none of them.
    """
    names = [name for name in traffic.busiest if name]
    found = {name: _find_destination(name, destinations, aliases) for name in names}
    groups = {
        destination: _join([traffic.busiest[name] for name in own])
        for destination, own in group_by_key((d, name) for name, d in found.items() if d).items()
    }
    if not groups:
        return {}
    counts = {each: float(group.requests) for each, group in groups.items()}
    rest = traffic.busiest[""].requests - sum(counts.values())
    unnamed = [each for each in destinations if each not in groups]
    unknown = [traffic.busiest[name] for name in names if not found[name]]
    if rest and unnamed and unknown:
        counts |= dict.fromkeys(unnamed, rest / len(unnamed))
        groups |= dict.fromkeys(unnamed, _join(unknown))
        services = join_with_conjunction([each.services[-1] for each in unnamed])
        draft.header_comment_sentences.append(
            f"{rest:,.0f} requests name no known service, and are assumed to go to {services}"
        )
    elif rest and not traffic.are_backends_hosts:
        counts |= _keep_at_proxy(draft, destinations, rest)
    _write_shares(draft, destinations, counts)
    return groups


def _keep_at_proxy(
    draft: ScenarioDraft, destinations: Sequence[Destination], requests: float
) -> dict[Destination, float]:
    """Return a route for the requests that the proxy answered or sent to another stack."""
    proxied = next((each for each in destinations if each.route or each.services[1:]), None)
    if proxied is None:
        return {}
    draft.header_comment_sentences.append(
        f"{requests:,.0f} requests went to no service of the stack, so only the proxy handles them"
    )
    return {Destination(proxied.workload, OTHER_ROUTES_NAME, (), ()): requests}


def _find_destination(
    name: str, destinations: Sequence[Destination], aliases: Mapping[str, str]
) -> Destination | None:
    """Match a name such as `shop_web@swarm`, `be_web` or `web.example.com` to a destination."""
    name = name.lower().partition("@")[0].partition(":")[0].removeprefix("tasks.")
    words = f"-{re.sub('[^a-z0-9]+', '-', aliases.get(name, name))}-"
    matches = [
        # A stack's name comes first, so the last match wins. Of those, the longest does.
        (words.rindex(word) + len(word), len(word), -each.services.index(service), each)
        for each in destinations
        for service in each.services
        if (word := f"-{re.sub('[^a-z0-9]+', '-', service.lower())}-") in words
    ]
    return max(matches)[-1] if matches else None


def _join(groups: Sequence[RequestGroup]) -> RequestGroup:
    times_s = np.concatenate([each.times_s for each in groups])
    return RequestGroup(sum(each.requests for each in groups), times_s)


def _write_shares(
    draft: ScenarioDraft, destinations: Sequence[Destination], counts: Mapping[Destination, float]
) -> None:
    rps_per_request = draft.external_rps / sum(counts.values())
    by_workload = sum_by_key((each.workload, count) for each, count in counts.items())
    for workload in dict.fromkeys(each.workload for each in destinations):
        entry = _get_entry_point(draft, workload)
        if workload not in by_workload:
            del draft.load[workload]
            draft.remove_assumptions(f"load.{workload}")
            draft.header_comment_sentences.append(f"The log has no requests to {entry}")
            continue
        rps = by_workload[workload] * rps_per_request
        draft.load[workload]["rate"] = format_events_per_second(rps)
        own = {each.route: count for each, count in counts.items() if each.workload == workload}
        if set(own) != {""}:
            _write_route_shares(draft, entry, own)


def _write_route_shares(draft: ScenarioDraft, proxy: str, counts: Mapping[str, float]) -> None:
    routes = draft.services[proxy].setdefault("routes", {})
    # Without routes, the proxy has one backend, which its default calls reach.
    counts = {route or "/": count for route, count in counts.items()}
    for route, share in format_shares(dict.fromkeys(routes, 0.0) | counts).items():
        routes.setdefault(route, {"calls": []} if route == OTHER_ROUTES_NAME else {})
        routes[route]["share"] = share
    sentences = draft.header_comment_sentences
    sentences[:] = [each for each in sentences if each != describe_equal_split(proxy)]
