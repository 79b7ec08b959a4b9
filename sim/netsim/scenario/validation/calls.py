"""Calls: whom they ask, for which route, and whether circles of them end."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from netsim.scenario.call_graph import (
    MAX_CALL_DEPTH,
    NEGLIGIBLE_REQUESTS,
    get_endpoint_spec,
    iter_calls,
    list_route_handlers,
    resolve_endpoint,
)
from netsim.scenario.problems import PathTuple, suggest
from netsim.scenario.schema.services import ContainerSpec, ServiceSpec
from netsim.scenario.schema.work import TASKS_PREFIX, CallSpec

if TYPE_CHECKING:
    from netsim.scenario.validation.collector import ProblemCollector

#: A party and the place of a route among what it serves.
Served = tuple[str, int]
#: Whom it asks, the share of its requests that do, and how often these do so.
Edges = dict[Served, list[tuple[Served, float, int, PathTuple]]]


def check_calls(collector: ProblemCollector) -> None:
    """All problems of routes and calls."""
    from netsim.scenario.validation.validate import shares_network

    scenario = collector.scenario
    parties = scenario.parties
    known: set[int] = set()
    for name, party in parties.items():
        room = "services" if name in scenario.services else "containers"
        _shares(collector, name)
        for way, call in iter_calls(party):
            path: PathTuple = (room, name, *way, "to")
            if call.publish is not None and call.publish not in scenario.queues:
                collector.check_reference(
                    (room, name, *way, "publish"), call.publish, scenario.queues, "queue"
                )
                continue
            target = _target(collector, path, call, parties)
            if target is not None:
                known.add(id(call))
                if call.discovery is not None and not call.to.startswith(TASKS_PREFIX):
                    help = f"write to: {TASKS_PREFIX}{call.to}"
                    collector.report_mismatch(
                        path,
                        "BAD_VALUE",
                        "the tasks of a service, since a manager tells no other addresses",
                        call.to,
                        help,
                    )
                check_route(collector, (room, name, *way), target, call.route)
                shares_network(collector, path, name, target)
    edges = _edges(collector, parties, known)
    sure = {
        who: [(to, path) for to, share, _, path in targets if share >= 1]
        for who, targets in edges.items()
    }
    told = False
    for cycle, path in _cycles(sure):
        told = True
        help = "give one of them a share below 100%, or wait: false"
        collector.report_mismatch(
            path, "CALL_CYCLE", "calls without a cycle", " -> ".join(cycle), help
        )
    if not told:
        _growing(collector, edges)


def _target(
    collector: ProblemCollector,
    path: PathTuple,
    call: CallSpec,
    parties: dict[str, ServiceSpec | ContainerSpec],
) -> str | None:
    """The service or container that a call asks; None if there is no such thing, which is told."""
    target, _, port = call.to.partition(":")
    if port and not (port.isascii() and port.isdigit() and 0 < int(port[:9]) < 65536):
        collector.report_mismatch(
            path, "BAD_VALUE", "a port from 1 to 65535 after the colon", call.to
        )
    short = target.removeprefix(TASKS_PREFIX)
    if target not in parties and short in collector.scenario.services:
        return short
    if short != target and short in collector.scenario.containers:
        help = f"names with {TASKS_PREFIX} are those of a service's tasks: call {short}"
        collector.report_mismatch(path, "UNKNOWN_SERVICE", "the name of a service", target, help)
        return None
    return target if collector.check_reference(path, target, parties, "service") else None


def check_route(
    collector: ProblemCollector, path: PathTuple, target: str, route: str | None
) -> None:
    """A route that is asked for is one that the target has."""
    if route is None:
        return
    service = collector.scenario.services.get(target)
    routes = list(service.routes) if service is not None else []
    if route not in routes:
        help = (
            suggest(route, routes, "routes")
            if routes
            else f"say routes: {{{route}: {{}}}} at {target}"
        )
        way = collector.tree.place((*path, "route"))
        place = "route" if way != collector.tree.place(path) else "to"
        collector.report_mismatch(
            (*path, place), "UNKNOWN_ROUTE", f"a route of {target}", route, help
        )


def _shares(collector: ProblemCollector, name: str) -> None:
    """The shares of a service's routes are all of its requests."""
    service = collector.scenario.services.get(name)
    if service is None or not service.routes:
        return
    total = sum(route.share or 0.0 for route in service.routes.values())
    rest = any(route.share is None for route in service.routes.values())
    if total > 1 + NEGLIGIBLE_REQUESTS or (total < 1 - NEGLIGIBLE_REQUESTS and not rest):
        help = None if total > 1 else "a route without a share gets what is left"
        collector.report_mismatch(
            ("services", name, "routes"),
            "BAD_VALUE",
            "shares of 100 % together",
            f"{100 * total:g} %",
            help,
            of_key=True,
        )


def _edges(
    collector: ProblemCollector, parties: dict[str, ServiceSpec | ContainerSpec], known: set[int]
) -> Edges:
    """Of each route, which others it waits for."""
    scenario, edges = collector.scenario, Edges()
    for name, party in parties.items():
        room = "services" if name in scenario.services else "containers"
        ways = list(iter_calls(party))
        for k, one in enumerate(list_route_handlers(party)):
            targets = edges.setdefault((name, k), [])
            for i, call in enumerate(one.calls):
                if not call.wait or id(call) not in known:
                    continue
                target = resolve_endpoint(scenario, call.to)
                spec = get_endpoint_spec(scenario, target)
                for j, asked in enumerate(list_route_handlers(spec) if spec is not None else ()):
                    share = asked.share if call.route is None else float(asked.route == call.route)
                    if share:
                        path: PathTuple = (room, name, *ways[one.first + i][0], "to")
                        targets.append(((target, j), share * call.share, call.count, path))
    return edges


def _growing(collector: ProblemCollector, edges: Edges) -> None:
    """Circles that may end, but in the mean lead to more requests with each round."""
    now, rounds = dict.fromkeys(edges, 1.0), 0
    while now and rounds <= MAX_CALL_DEPTH and sum(now.values()) < 1 / NEGLIGIBLE_REQUESTS:
        following: dict[Served, float] = {}
        for who, times in now.items():
            for to, share, count, _ in edges[who]:
                following[to] = following.get(to, 0.0) + times * share * count
        now, rounds = (
            {who: times for who, times in following.items() if times > NEGLIGIBLE_REQUESTS},
            rounds + 1,
        )
    if now:
        name = max(now, key=lambda who: now[who])
        path = edges[name][0][3] if edges[name] else ("services", name[0])
        help = (
            "calls in a circle wait for each other: make their shares smaller, or say wait: false"
        )
        collector.report_mismatch(
            path,
            "CALL_CYCLE",
            "calls in a circle that becomes less with each round",
            f"one through {name[0]} that grows",
            help,
        )


def _cycles(
    edges: dict[Served, list[tuple[Served, PathTuple]]],
) -> Iterator[tuple[list[str], PathTuple]]:
    """Each cycle once, with the call that closes it. Depth first, without recursion."""
    done: set[Served] = set()
    for root in edges:
        way: list[Served] = []
        stack: list[tuple[Served, int]] = [(root, 0)]
        while stack:
            name, index = stack.pop()
            if index == 0:
                if name in done:
                    continue
                way.append(name)
            if index < len(edges[name]):
                stack.append((name, index + 1))
                target, path = edges[name][index]
                if target in way:
                    yield [one for one, _ in (*way[way.index(target) :], target)], path
                elif target not in done:
                    stack.append((target, 0))
            else:
                done.add(name)
                way.pop()
