"""Checks of calls, routes and queues: targets must exist and cycles of calls must end."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from netsim.core.grouping import sum_by_key
from netsim.scenario.call_graph import (
    Call,
    CallGraph,
    Member,
    RouteHandlerKey,
    get_call_graph,
    list_queue_consumers,
)
from netsim.scenario.calls import format_name_with_kind
from netsim.scenario.fan_out import MAX_CALL_DEPTH, NEGLIGIBLE_REQUEST_COUNT
from netsim.scenario.problems import PathTuple, suggest_valid_names
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import TASKS_DNS_PREFIX, Target
from netsim.scenario.validation.collector import ProblemCollector
from netsim.scenario.validation.networks import check_shared_network
from netsim.scenario.validation.targets import resolve_target

_FRACTION_ROUNDING_TOLERANCE = 1e-9


class _AwaitedCall(NamedTuple):
    """An edge of the call graph: a call whose caller waits for the response.

    Attributes:
        callee: The called service or container, and the index of the URL route that is requested.
        probability: The probability that a request makes this call to that route.
        repeats: How many times the call is then made.
        path: The key path of the call in the scenario.
    """

    callee: RouteHandlerKey
    probability: float
    repeats: int
    path: PathTuple


_AwaitedCallsByHandler = dict[RouteHandlerKey, list[_AwaitedCall]]


def check_calls(collector: ProblemCollector) -> None:
    """Validate the URL routes of a scenario's services and the calls between services."""
    scenario = collector.scenario
    for name in scenario.endpoints:
        _check_url_route_fractions(collector, name)
        for call in get_call_graph(scenario).calls_by_caller[name]:
            for member in call.members:
                _check_call(collector, call, member)
    graph = _build_awaited_call_graph(scenario)
    cycles = list(_iter_unconditional_call_cycles(graph))
    for names, path in cycles:
        text = 'these calls wait for each other forever: "{}"'.format('" -> "'.join(names))
        help = 'make one of these calls conditional ("share" below 100%), or set "wait: false"'
        collector.report(path, "CALL_CYCLE", text, help)
    if not cycles:
        _check_call_cycles_terminate(collector, graph)


def _check_call(collector: ProblemCollector, edge: Call, member: Member) -> None:
    scenario = collector.scenario
    path = edge.path
    call = edge.spec
    to = member.target
    to_path = (*path, "to")
    if call.publish is not None and not collector.check_reference(
        (*path, "publish"), call.publish, scenario.queues, "queue"
    ):
        return
    name = to.host
    target = to.name
    if to.is_tasks and target in scenario.containers:
        text = f'"{name}" needs a service, but "{target}" is a container'
        collector.report(to_path, "UNKNOWN_SERVICE", text, f'use "to: {target}"')
        return
    callee = resolve_target(collector, to_path, edge.source, to)
    if callee is None:
        return
    if call.discovery is not None and not to.is_tasks and isinstance(call.to, Target):
        text = '"discovery" requires the tasks of a service as the target'
        help = f'use "to: {TASKS_DNS_PREFIX}{call.to}"'
        is_service = target in scenario.services
        collector.report(to_path, "BAD_VALUE", text, help if is_service else 'remove "discovery"')
    check_url_route_exists(collector, path, member.name, call.route)
    if callee in scenario.endpoints and not to.node:
        check_shared_network(collector, to_path, edge.source, callee)


def check_url_route_exists(
    collector: ProblemCollector, path: PathTuple, target: str, route: str | None
) -> None:
    """Report a problem if a call or workload requests a URL route that its target lacks."""
    routes = getattr(collector.scenario.services.get(target), "routes", {})
    if route is None or route in routes:
        return
    if routes:
        help = suggest_valid_names(route, routes, "routes")
    elif collector.scenario.is_external(target):
        help = "remove the route"
    else:
        help = f'add "routes: {{{route}: {{}}}}" to it'
    key = "to" if collector.tree.find((*path, "route")) is None else "route"
    text = f'{format_name_with_kind(collector.scenario, target)} has no route "{route}"'
    collector.report((*path, key), "UNKNOWN_ROUTE", text, help)


def _check_url_route_fractions(collector: ProblemCollector, name: str) -> None:
    routes = getattr(collector.scenario.services.get(name), "routes", {})
    shares = [route.share for route in routes.values()]
    total = sum(share or 0.0 for share in shares)
    is_short = shares and None not in shares and total < 1 - _FRACTION_ROUNDING_TOLERANCE
    if is_short or total > 1 + _FRACTION_ROUNDING_TOLERANCE:
        text = f"the shares of the routes add up to {100 * total:g}% instead of 100%"
        help = "adjust the shares; a route without a share gets the remainder"
        collector.report(("services", name, "routes"), "BAD_VALUE", text, help, of_key=True)


def _build_awaited_call_graph(scenario: Scenario) -> _AwaitedCallsByHandler:
    graph = get_call_graph(scenario)
    keys = [(name, index) for name, each in graph.handlers.items() for index in range(len(each))]
    return {
        key: [awaited for call in graph.get_calls(key) for awaited in _iter_awaited(graph, call)]
        for key in keys
    }


def _iter_awaited(graph: CallGraph, call: Call) -> Iterator[_AwaitedCall]:
    spec = call.spec
    if not spec.wait:
        return
    shares = sum_by_key((member.name, member.share) for member in call.serving)
    for name, share in shares.items():
        for key, route_share in graph.list_handlers(name, spec.route):
            probability = round(share, 9) * route_share * spec.share
            yield _AwaitedCall(key, probability, spec.count, (*call.path, "to"))


def _check_call_cycles_terminate(
    collector: ProblemCollector, graph: _AwaitedCallsByHandler
) -> None:
    """Report cycles of probabilistic calls that would generate requests without end.

    A cycle is valid only if the expected number of requests shrinks with each round.
    """
    requests = dict.fromkeys(graph, 1.0)
    for _ in range(MAX_CALL_DEPTH + 1):
        if not requests or sum(requests.values()) >= 1 / NEGLIGIBLE_REQUEST_COUNT:
            break
        following: dict[RouteHandlerKey, float] = defaultdict(float)
        for key, count in requests.items():
            for edge in graph[key]:
                following[edge.callee] += count * edge.probability * edge.repeats
        requests = {
            key: count for key, count in following.items() if count > NEGLIGIBLE_REQUEST_COUNT
        }
    if requests:
        busiest = max(requests, key=requests.__getitem__)
        path = graph[busiest][0].path if graph[busiest] else ("services", busiest[0])
        text = f'a cycle of calls through "{busiest[0]}" multiplies requests without end'
        if sum(requests.values()) < len(graph):  # It does end, but too slowly.
            depth = f"deeper than the limit of {MAX_CALL_DEPTH} calls"
            text = f'a cycle of calls through "{busiest[0]}" can go {depth}'
        help = 'lower the "share" or "count" of a call in the cycle, or set "wait: false"'
        collector.report(path, "CALL_CYCLE", text, help)


def _iter_unconditional_call_cycles(
    graph: _AwaitedCallsByHandler,
) -> Iterator[tuple[list[str], PathTuple]]:
    """Yield each cycle in the call graph whose calls are all made with probability 1.

    Each cycle comes with the key path of its last call.
    """
    finished: set[RouteHandlerKey] = set()
    for root in graph:
        # The current branch of a depth-first search, with the edges left to follow at each step.
        branch = {} if root in finished else {root: iter(graph[root])}
        while branch:
            edge = next(next(reversed(branch.values())), None)
            if edge is None:
                finished.add(branch.popitem()[0])
            elif edge.probability >= 1 and edge.callee in branch:
                cycle = list(branch)[list(branch).index(edge.callee) :]
                yield [name for name, _ in (*cycle, edge.callee)], edge.path
            elif edge.probability >= 1 and edge.callee not in finished:
                branch[edge.callee] = iter(graph[edge.callee])


def check_queues(collector: ProblemCollector) -> None:
    """Report queues without a broker or a consumer, and consumers that cannot reach the broker."""
    services = collector.scenario.services
    queues = collector.scenario.queues
    for name, queue in queues.items():
        has_broker = collector.check_reference(
            ("queues", name, "at"), queue.at, services, "service"
        )
        if has_broker and not list_queue_consumers(collector.scenario, name):
            text = "no service consumes this queue"
            help = f'add "consume: {name}" to a service'
            collector.report(("queues", name), "BAD_VALUE", text, help, of_key=True)
    for name, service in services.items():
        path = ("services", name, "consume")
        if (
            service.consume is not None
            and collector.check_reference(path, service.consume, queues, "queue")
            and queues[service.consume].at in services
        ):
            check_shared_network(collector, path, name, queues[service.consume].at)
