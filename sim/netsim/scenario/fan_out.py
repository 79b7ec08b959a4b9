"""The requests and calls that one request causes, following the calls from service to service."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping
from itertools import chain
from typing import NamedTuple

from netsim.core.grouping import sum_by_key
from netsim.scenario.call_graph import (
    RouteHandler,
    get_endpoint_spec,
    iter_calls,
    list_queue_consumers,
    list_route_handlers,
    resolve_target_to_endpoint,
)
from netsim.scenario.problems import PathTuple
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import Target, get_replica_set_name, list_targets
from netsim.scenario.schema.work import CallSpec

#: A cycle of calls that has not died out at this depth is considered endless.
MAX_CALL_DEPTH = 2000
#: An expected number of requests below this counts as zero.
NEGLIGIBLE_REQUEST_COUNT = 1e-9
#: An endpoint's name and an index into its `list_route_handlers`.
RouteHandlerKey = tuple[str, int]


def compute_call_depth_limit(scenario: Scenario) -> int:
    """Return how many calls deep the simulation follows an endless cycle of calls.

    Services can call each other forever if they do not wait for responses. If a workload reaches
    such a cycle, the limit is the number of services and containers. Otherwise, the result is 0,
    which means that no limit is needed.
    """
    specs = scenario.endpoints.values()
    if all(call.wait for spec in specs for _, call in iter_calls(spec)):
        return 0
    fan_outs = (
        RequestFanOut(scenario, workload.to, workload.from_, workload.route)
        for workload in scenario.workloads.values()
    )
    return len(specs) if any(fan_out.is_endless for fan_out in fan_outs) else 0


class ReachableCall(NamedTuple):
    """A call that a request can cause, directly or through other calls.

    Attributes:
        caller: The name of the endpoint that makes the call.
        path: The key path of the call, relative to that endpoint.
        call: The call.
        expected_calls_per_request: The expected number of such calls per original request.
    """

    caller: str
    path: PathTuple
    call: CallSpec
    expected_calls_per_request: float


class RequestFanOut:
    """The expected requests and calls that one request to a target causes.

    Args:
        scenario: The scenario that defines the endpoints and their calls.
        target: The target of the request.
        source: The sending node, if the target is `localhost`.
        route: The route to request, or None for the target's mix of routes.

    Attributes:
        order: The reachable endpoints, with callers before their callees.
        is_endless: Whether fire-and-forget calls form a cycle that never dies out. Such calls are
            counted only up to `compute_call_depth_limit`.
        requests_by_handler: The expected number of requests to each handler.
    """

    def __init__(
        self, scenario: Scenario, target: Target, source: str = "", route: str | None = None
    ) -> None:
        self.scenario = scenario
        self._handlers: dict[str, tuple[RouteHandler, ...]] = {}
        self._target = target
        root = resolve_target_to_endpoint(scenario, target, source)
        self.order = self._sort_topologically(root)
        first_level = dict(self._iter_handlers_with_probability(root, route))
        levels = self._count_requests_by_call_depth(first_level)
        self.is_endless = len(levels) > MAX_CALL_DEPTH
        if self.is_endless:
            levels = self._count_requests_by_call_depth(first_level, len(scenario.endpoints))
        self.requests_by_handler = sum_by_key(item for level in levels for item in level.items())

    def _sort_topologically(self, root: str) -> list[str]:
        """Return `root` and all services and containers that it calls directly or indirectly.

        Callers come before their callees, except within a cycle.
        """
        seen = {root}
        stack = [(root, self._iter_callees(root))]
        postorder = []
        while stack:
            name, callees = stack[-1]
            callee = next(callees, None)
            if callee is None:
                stack.pop()
                postorder.append(name)
            elif callee not in seen:
                seen.add(callee)
                stack.append((callee, self._iter_callees(callee)))
        return [name for name in reversed(postorder) if name in self._handlers]

    def _iter_callees(self, name: str) -> Iterator[str]:
        """Yield the services that an endpoint calls or that consume the messages it publishes.

        Also stores the endpoint's route handlers for later steps.
        """
        spec = get_endpoint_spec(self.scenario, name)
        if spec is not None:
            self._handlers[name] = list_route_handlers(spec)
            for _, call in iter_calls(spec):
                for target in list_targets(call.to):
                    yield resolve_target_to_endpoint(self.scenario, target)
                yield from list_queue_consumers(self.scenario, call.publish)

    def _iter_handlers_with_probability(
        self, name: str, route: str | None
    ) -> Iterator[tuple[RouteHandlerKey, float]]:
        """Yield each URL route of the service `name` with the probability that a request uses it.

        A route is identified by the service's name and the route's index. If `route` is given, the
        request always uses that route.
        """
        for index, handler in enumerate(self._handlers.get(name, ())):
            if share := handler.get_share(route):
                yield (name, index), share

    def _count_requests_by_call_depth(
        self, level: dict[RouteHandlerKey, float], unawaited_depth_limit: int = MAX_CALL_DEPTH + 1
    ) -> list[dict[RouteHandlerKey, float]]:
        """Follow the call graph breadth-first, and return the expected requests at each depth.

        Each item maps route handlers to request counts. The search ends when the counts become
        negligible.

        `level` holds the counts at depth 0. Calls whose caller does not wait for the response are
        followed only within the first `unawaited_depth_limit` levels.
        """
        levels: list[dict[RouteHandlerKey, float]] = []
        while level and len(levels) <= MAX_CALL_DEPTH:
            levels.append(level)
            next_level: dict[RouteHandlerKey, float] = defaultdict(float)
            for (name, index), count in level.items():
                for call in self._handlers[name][index].calls:
                    if call.wait or len(levels) < unawaited_depth_limit:
                        self._add_requests_to_callees(
                            next_level, call, count * call.mean_calls_per_request
                        )
            level = {
                key: count for key, count in next_level.items() if count > NEGLIGIBLE_REQUEST_COUNT
            }
        return levels

    def _add_requests_to_callees(
        self, level: dict[RouteHandlerKey, float], call: CallSpec, count: float
    ) -> None:
        """Add `count` requests to the expected request counts of the service that `call` targets.

        `level` holds the counts by service and URL route, and is updated in place. If the call
        publishes to a queue, another `count` requests are divided among the queue's consumers.
        """
        consumers = list_queue_consumers(self.scenario, call.publish)
        targets = [call.to] if get_replica_set_name(call.to) else list_targets(call.to)
        callees = [
            (resolve_target_to_endpoint(self.scenario, each), count / len(targets))
            for each in targets
        ]
        callees += [(consumer, count / len(consumers)) for consumer in consumers]
        for callee, requests in callees:
            for key, share in self._iter_handlers_with_probability(callee, call.route):
                level[key] += requests * share

    def count_requests_by_endpoint(self) -> dict[str, float]:
        """Return the expected number of requests to each endpoint, with callers first."""
        counts = dict.fromkeys(self.order, 0.0)
        for (name, _), count in self.requests_by_handler.items():
            counts[name] += count
        return counts

    def list_calls(self) -> list[ReachableCall]:
        """Return the calls that one request can cause, each with its expected count per request."""
        calls = []
        specs = self.scenario.endpoints
        for name in self.order:
            for position, (path, call) in enumerate(iter_calls(specs[name])):
                requests = sum(
                    self.requests_by_handler.get((name, index), 0.0)
                    for index, handler in enumerate(self._handlers[name])
                    if handler.first_call_index
                    <= position
                    < handler.first_call_index + len(handler.calls)
                )
                calls.append(
                    ReachableCall(name, path, call, requests * call.mean_calls_per_request)
                )
        return calls

    def compute_total_work_ps(self, cpu_slowdown: float = 1) -> float:
        """Return the mean CPU time plus I/O wait that one request causes across all services.

        The CPU time is multiplied by `cpu_slowdown`, which can stand for the wait for a CPU. The
        wait for external services counts as I/O.
        """
        scenario = self.scenario
        external_ps = 0.0
        calls = self.list_calls() if scenario.external else []
        targets = ((each.call.to, each.expected_calls_per_request) for each in calls)
        for target, count in ((self._target, 1.0), *targets):
            if spec := scenario.external.get(target.name):
                rtt_ps = scenario.get_external_rtt_ps(target.name)
                external_ps += count * (rtt_ps + spec.response_time.mean)
        handlers = (
            (self._handlers[name][index], count)
            for (name, index), count in self.requests_by_handler.items()
        )
        return external_ps + sum(
            count * (cpu_slowdown * handler.cpu.mean + handler.io_wait.mean)
            for handler, count in handlers
        )


def count_requests_by_endpoint(
    scenario: Scenario, target: Target, source: str = "", route: str | None = None
) -> dict[str, float]:
    """Return the expected number of requests that each endpoint gets for one request to a target.

    Callers come before their callees. The result is empty if the target is not an endpoint. See
    `RequestFanOut` for the arguments.
    """
    return RequestFanOut(scenario, target, source, route).count_requests_by_endpoint()


def compute_rps_by_handler(
    scenario: Scenario, rps_by_workload: Mapping[str, float]
) -> dict[RouteHandlerKey, float]:
    """Return the request rate of each route handler at the given rates of some workloads."""
    rates: dict[RouteHandlerKey, float] = defaultdict(float)
    for name, rps in rps_by_workload.items():
        load = scenario.load[name]
        fan_out = RequestFanOut(scenario, load.to, load.from_, load.route)
        for key, count in fan_out.requests_by_handler.items():
            rates[key] += rps * count
    return rates


def list_session_calls(scenario: Scenario, workload: WorkloadSpec) -> list[ReachableCall]:
    """Return the calls by which proxies forward a workload's long-lived connections (sessions).

    These are all calls that the workload can cause and whose caller is a proxy.
    """
    calls = RequestFanOut(scenario, workload.to, workload.from_, workload.route).list_calls()
    return [each for each in calls if identify_endpoint(scenario, each.caller).role == "proxy"]


def list_used_endpoints(scenario: Scenario) -> list[str]:
    """Return the services and containers that the workloads reach, callers before callees."""
    reached = (
        count_requests_by_endpoint(scenario, target, load.from_, load.route)
        for load in scenario.workloads.values()
        for target in list_targets(load.to)
    )
    return list(dict.fromkeys(name for names in reached for name in names))


def list_unreached_services(scenario: Scenario) -> list[str]:
    """Return the services that neither send nor receive requests, nor back a used replica set."""
    senders = (load.from_.partition(".")[0] for load in scenario.workloads.values())
    involved = {*list_used_endpoints(scenario), *senders}
    for spec in scenario.replica_sets.values():
        if not involved.isdisjoint(spec.members):
            involved |= {*spec.members, *spec.voting_services}
    return [name for name in scenario.services if name not in involved]


def find_required_endpoints(scenario: Scenario) -> set[str]:
    """Return the services and containers that the workloads' requests need in order to succeed.

    These are the workloads' targets and everything that they call, directly or indirectly. Calls
    that are optional, or whose caller does not wait for the response, are not followed.
    """
    pending = [
        resolve_target_to_endpoint(scenario, w.to, w.from_) for w in scenario.workloads.values()
    ]
    required: set[str] = set()
    while pending:
        name = pending.pop()
        if name in required:
            continue
        if spec := get_endpoint_spec(scenario, name):
            required.add(name)
            calls = (call for _, call in iter_calls(spec) if call.wait and not call.optional)
            for call in calls:
                # Only the primary of a replica set gets requests.
                targets = (call.to,) if call.to.is_replica_set else list_targets(call.to)
                pending += (resolve_target_to_endpoint(scenario, each) for each in targets)
    return required


def list_indispensable_endpoints(scenario: Scenario, workload: WorkloadSpec) -> list[str]:
    """Return the endpoints without which no request of a workload succeeds, callers first.

    Calls that only some requests make, or that have a choice of services, are not followed.
    """
    known: dict[tuple[str, str | None], list[str]] = {}

    def follow(client: WorkloadSpec | CallSpec) -> list[str]:
        name = resolve_target_to_endpoint(scenario, client.to, workload.from_)
        spec = get_endpoint_spec(scenario, name)
        if spec is None or len(list_targets(client.to)) > 1:
            return []
        key = name, client.route
        if key in known:
            return known[key]
        known[key] = [name]
        handlers = (each for each in list_route_handlers(spec) if each.get_share(client.route))
        by_route = [list_callees(each) for each in handlers]
        for callee in dict.fromkeys(chain.from_iterable(by_route)):
            if all(callee in callees for callees in by_route):
                known[key].append(callee)
        return known[key]

    def list_callees(handler: RouteHandler) -> list[str]:
        callees = []
        for call in handler.calls:
            is_always_made = call.share == 1 and call.mean_calls_per_request >= 1
            if is_always_made and call.wait and not call.optional:
                callees += [call.to.name] if call.publish else follow(call)
        return callees

    return follow(workload)
