"""Checks of calls, routes and queues: targets must exist and cycles of calls must end."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

from netsim.scenario.call_graph import (
    Call,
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


#: The routes for which each route waits, each with the probability of that, and with the call.
_AwaitedCallsByHandler = dict[RouteHandlerKey, list[tuple[RouteHandlerKey, float, Call]]]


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
    return {
        (name, index): [
            (callee, share * call.spec.share, call)
            for call in graph.get_calls((name, index))
            if call.spec.wait
            for callee, share in graph.list_called_handlers(call, with_consumers=False)
        ]
        for name, handlers in graph.handlers.items()
        for index in range(len(handlers))
    }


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
            for callee, probability, call in graph[key]:
                following[callee] += count * probability * call.spec.count
        requests = {
            key: count for key, count in following.items() if count > NEGLIGIBLE_REQUEST_COUNT
        }
    if requests:
        busiest = max(requests, key=requests.__getitem__)
        path = (*graph[busiest][0][2].path, "to") if graph[busiest] else ("services", busiest[0])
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
                continue
            callee, probability, call = edge
            if probability >= 1 and callee in branch:
                cycle = list(branch)[list(branch).index(callee) :]
                yield [name for name, _ in (*cycle, callee)], (*call.path, "to")
            elif probability >= 1 and callee not in finished:
                branch[callee] = iter(graph[callee])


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
