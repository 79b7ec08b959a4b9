"""The requests and calls that one request causes, following the edges of the call graph."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Mapping, Set
from dataclasses import dataclass
from itertools import chain

from netsim.core.grouping import sum_by_key
from netsim.scenario.call_graph import (
    AnyEdge,
    Call,
    CallGraph,
    Member,
    RouteHandlerKey,
    find_reachable,
    get_call_graph,
)
from netsim.scenario.needs import iter_needs, list_providers
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import Target
from netsim.scenario.variants import cached_for_any_load, cached_per_scenario

#: A cycle of calls that has not died out at this depth is considered endless.
MAX_CALL_DEPTH = 2000
#: An expected number of requests below this counts as zero.
NEGLIGIBLE_REQUEST_COUNT = 1e-9

_CountByHandler = dict[RouteHandlerKey, float]


@dataclass(frozen=True)
class FanOut:
    """The expected requests and calls that one request causes.

    It lists only what the request can reach on its routes, with callers first. What only a standby
    of a replica set would do has a count of 0.

    Attributes:
        requests_by_handler: The requests to each route that gets any.
        requests_by_endpoint: The requests to each service and container.
        calls: How often each call is made.
        is_endless: Whether fire-and-forget calls form a cycle that never dies out. Such calls are
            counted only up to `compute_call_depth_limit`.
        cpu_ps: The mean CPU time of all these requests.
        wait_ps: Their mean I/O wait, including that for external services.
    """

    requests_by_handler: Mapping[RouteHandlerKey, float]
    requests_by_endpoint: Mapping[str, float]
    calls: Mapping[Call, float]
    is_endless: bool
    cpu_ps: float
    wait_ps: float

    @property
    def work_ps(self) -> float:
        """The sum of `cpu_ps` and `wait_ps`."""
        return self.cpu_ps + self.wait_ps


def get_fan_out(scenario: Scenario, workload: str, route: str | None = None) -> FanOut:
    """Return what one request of a workload causes, by default on the workload's own route."""
    edge = get_call_graph(scenario).workloads[workload]
    return _follow(scenario, edge.members, route or edge.spec.route)


def get_endpoint_fan_out(scenario: Scenario, name: str, route: str | None = None) -> FanOut:
    """Return what one request to an endpoint or external service causes on one or any route."""
    return _follow(scenario, (Member(name, Target(name)),), route)


@cached_per_scenario
def _follow(scenario: Scenario, members: tuple[Member, ...], route: str | None) -> FanOut:
    graph = get_call_graph(scenario)
    first = sum_by_key(
        (key, member.share * share)
        for member in members
        for key, share in graph.list_handlers(member.name, route)
    )
    levels = _count_requests_by_depth(graph, first, MAX_CALL_DEPTH + 1)
    is_endless = len(levels) > MAX_CALL_DEPTH
    if is_endless:
        levels = _count_requests_by_depth(graph, first, len(graph.handlers))
    by_handler = sum_by_key(item for level in levels for item in level.items() if item[1])
    rank = _rank_callers_first(scenario, tuple(member.name for member in members))

    def follow(key: RouteHandlerKey) -> list[RouteHandlerKey]:
        calls = (call for call in graph.get_calls(key) if call.spec.share)
        return [called for call in calls for called, _ in graph.list_called_handlers(call)]

    reached = sorted(find_reachable(first, follow), key=lambda key: (rank[key[0]], key[1]))
    by_endpoint = dict.fromkeys((name for name, _ in reached), 0.0)
    for (name, _), count in by_handler.items():
        by_endpoint[name] += count
    requests = sum_by_key(
        (call, by_handler.get(key, 0.0))
        for key in reached
        for call in graph.get_calls(key)
        if call.spec.share
    )
    calls = {call: count * call.spec.mean_calls_per_request for call, count in requests.items()}
    external_ps = _sum_external_wait_ps(scenario, members) + sum(
        count * _sum_external_wait_ps(scenario, call.members) for call, count in calls.items()
    )
    handlers = [(graph.get_handler(key), count) for key, count in by_handler.items()]
    cpu_ps = sum(count * handler.cpu.mean for handler, count in handlers)
    wait_ps = external_ps + sum(count * handler.io_wait.mean for handler, count in handlers)
    return FanOut(by_handler, by_endpoint, calls, is_endless, cpu_ps, wait_ps)


def _count_requests_by_depth(
    graph: CallGraph, level: _CountByHandler, unawaited_depth_limit: int
) -> list[_CountByHandler]:
    """Return the expected requests at each depth from `level` on, until they are negligible.

    Calls whose caller does not wait are followed only in the first `unawaited_depth_limit` levels.
    """
    levels: list[_CountByHandler] = []
    while level and len(levels) <= MAX_CALL_DEPTH:
        levels.append(level)
        following = sum_by_key(
            (called, count * call.spec.mean_calls_per_request * share)
            for key, count in level.items()
            for call in graph.get_calls(key)
            if call.spec.wait or len(levels) < unawaited_depth_limit
            for called, share in graph.list_called_handlers(call)
        )
        level = {key: count for key, count in following.items() if count > NEGLIGIBLE_REQUEST_COUNT}
    return levels


@cached_for_any_load
def _rank_callers_first(scenario: Scenario, roots: tuple[str, ...]) -> dict[str, int]:
    """Number the endpoints behind any route of `roots`. Callers come first, except in a cycle."""
    calls = get_call_graph(scenario).calls_by_caller
    seen = set()
    stack = [("", iter(roots))]
    postorder = []
    while stack:
        callee = next(stack[-1][1], None)
        if callee is None:
            postorder.append(stack.pop()[0])
        elif callee in calls and callee not in seen:
            seen.add(callee)
            further = [name for call in calls[callee] for name in (*call.callees, *call.consumers)]
            stack.append((callee, iter(further)))
    return {name: rank for rank, name in enumerate(reversed(postorder[:-1]))}


def _sum_external_wait_ps(scenario: Scenario, members: tuple[Member, ...]) -> float:
    return sum(
        share * (scenario.get_external_rtt_ps(name) + scenario.external[name].response_time.mean)
        for name, _, share in members
        if name in scenario.external
    )


@cached_per_scenario
def count_visits(scenario: Scenario) -> Mapping[AnyEdge, Mapping[str, float]]:
    """Return for each edge how often a request of each workload that can reach it uses it.

    Callers come first. Bulk transfers and sessions are left out, as are unreached edges.
    """
    graph = get_call_graph(scenario)
    visits: dict[AnyEdge, dict[str, float]] = {}
    entries = set()
    for name, load in scenario.load.items():
        if load.bulk is not None:
            continue
        edge = graph.workloads[name]
        visits[edge] = {name: 1.0}
        if edge.callees not in entries:  # This order does not depend on the workloads' routes.
            entries.add(edge.callees)
            for caller in _rank_callers_first(scenario, tuple(x.name for x in edge.members)):
                visits |= {x: {} for x in graph.calls_by_caller[caller] if x not in visits}
        for call, count in get_fan_out(scenario, name).calls.items():
            visits[call][name] = count
    return {edge: counts for edge, counts in visits.items() if counts}


def compute_call_depth_limit(scenario: Scenario) -> int:
    """Return how many calls deep the simulation follows an endless cycle of calls.

    Services can call each other forever if they do not wait for responses. If a workload reaches
    such a cycle, the limit is the number of services and containers. Otherwise, the result is 0,
    which means that no limit is needed.
    """
    is_endless = any(get_fan_out(scenario, name).is_endless for name in scenario.workloads)
    return len(scenario.endpoints) if is_endless else 0


def compute_rps_by_handler(
    scenario: Scenario, rps_by_workload: Mapping[str, float]
) -> dict[RouteHandlerKey, float]:
    """Return the request rate of each route handler at the given rates of some workloads."""
    rates: dict[RouteHandlerKey, float] = defaultdict(float)
    for name, rps in rps_by_workload.items():
        for key, count in get_fan_out(scenario, name).requests_by_handler.items():
            rates[key] += rps * count
    return rates


def count_session_calls(scenario: Scenario, workload: str) -> dict[Call, float]:
    """Return the calls by which proxies forward a workload's sessions, counted per session."""
    calls = get_fan_out(scenario, workload).calls.items()
    return {x: count for x, count in calls if identify_endpoint(scenario, x.source).role == "proxy"}


def list_used_endpoints(scenario: Scenario) -> list[str]:
    """Return the services and containers that the workloads reach, callers before callees."""
    reached = (get_fan_out(scenario, name).requests_by_endpoint for name in scenario.workloads)
    return list(dict.fromkeys(chain.from_iterable(reached)))


def list_unreached_services(scenario: Scenario) -> list[str]:
    """Return the services that neither send nor receive requests, nor back one that does.

    A service backs the other members of its replica set, and those whose health check needs it.
    """
    senders = (load.from_.partition(".")[0] for load in scenario.workloads.values())
    involved = {*list_used_endpoints(scenario), *senders}
    needs = [(name, need) for path, name, need in iter_needs(scenario) if "healthcheck" in path[2:]]
    for _ in needs:  # A chain of checks has at most this many links.
        needed = [need for name, need in needs if name in involved]
        involved.update(*(list_providers(scenario, need) for need in needed))
    for spec in scenario.replica_sets.values():
        if not involved.isdisjoint(spec.members):
            involved |= {*spec.members, *spec.voting_services}
    return [name for name in scenario.services if name not in involved]


def find_required_endpoints(scenario: Scenario) -> set[str]:
    """Return the services and containers that the workloads' requests need in order to succeed.

    These are the workloads' targets and everything that they call, directly or indirectly. Calls
    that are optional, or whose caller does not wait for the response, are not followed.
    """
    graph = get_call_graph(scenario)

    def follow(name: str) -> list[str]:
        calls = (
            x for x in graph.calls_by_caller.get(name, ()) if x.spec.wait and not x.spec.optional
        )
        return [member.name for call in calls for member in call.serving]

    roots = [member.name for edge in graph.workloads.values() for member in edge.serving]
    return find_reachable(roots, follow) & graph.handlers.keys()


def list_indispensable_endpoints(scenario: Scenario, workload: str) -> list[str]:
    """Return the endpoints without which no request of a workload succeeds, callers first.

    Calls that only some requests make, or that have a choice of services, are not followed.
    """
    graph = get_call_graph(scenario)
    known: dict[tuple[str, str | None], list[str]] = {}

    def follow(edge: AnyEdge) -> list[str]:
        name, *others = edge.callees
        if others or name not in graph.handlers:
            return []
        key = name, edge.spec.route
        if key in known:
            return known[key]
        known[key] = [name]
        by_route = [list_callees(handler) for handler, _ in graph.list_handlers(*key)]
        for callee in dict.fromkeys(chain.from_iterable(by_route)):
            if all(callee in callees for callees in by_route):
                known[key].append(callee)
        return known[key]

    def list_callees(handler: RouteHandlerKey) -> list[str]:
        callees: list[str] = []
        for call in graph.get_calls(handler):
            if call.spec.share == 1 and call.spec.wait and not call.spec.optional:
                callees += call.callees if call.spec.publish else follow(call)
        return callees

    return follow(graph.workloads[workload])


def compute_failure_chance(scenario: Scenario, edge: AnyEdge, down: Set[str]) -> float:
    """Return the share of an edge's requests that need one of some endpoints, which have no task.

    A call that is optional, or that has a choice and can turn to another service, needs none. The
    calls of a route to different services are taken to be independent.
    """
    graph = get_call_graph(scenario)
    known: dict[RouteHandlerKey, float] = {}

    def follow(edge: AnyEdge) -> float:
        by_member = []
        for name in edge.callees:
            handlers = graph.list_handlers(name, edge.spec.route)
            chance = 1.0 if name in down else sum(share * serve(key) for key, share in handlers)
            by_member.append(chance)
        return min(by_member, default=0.0)

    def serve(key: RouteHandlerKey) -> float:
        if key in known:
            return known[key]
        known[key] = 0.0  # A cycle of calls adds nothing.
        by_callees = defaultdict[tuple[str, ...], float](float)
        for call in graph.get_calls(key):
            if call.spec.wait and not call.spec.optional:
                chance = call.spec.share * (1 - (1 - min(1.0, follow(call))) ** call.spec.count)
                by_callees[call.callees] = max(by_callees[call.callees], chance)
        known[key] = 1 - math.prod(1 - each for each in by_callees.values())
        return known[key]

    return follow(edge)
