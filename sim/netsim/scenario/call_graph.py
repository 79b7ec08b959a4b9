"""Who is meant by a target, what a service does for its requests, and who is asked how often by the calls that they lead to."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

from netsim.scenario.schema.work import LOCALHOST, NODE_SEPARATOR, TASKS_PREFIX

if TYPE_CHECKING:
    from netsim.scenario.problems import PathTuple
    from netsim.scenario.schema.root import Scenario
    from netsim.scenario.schema.services import ContainerSpec, ServiceSpec
    from netsim.scenario.schema.work import CallSpec, Distribution

#: Rounds in a circle of calls after which what is left of a request is no more than a rounding error, unless it never ends.
MAX_CALL_DEPTH = 2000
NEGLIGIBLE_REQUESTS = 1e-9


def resolve_endpoint(scenario: Scenario, target: str, source: str = "") -> str:
    """The service or container that a target means: ``web``, ``web:8080``, ``tasks.web`` and the task ``web.1`` all mean
    web, and ``localhost:8080`` who publishes the port at the node ``source``: a container there, or a service in the mesh; the
    first without either. Any other name is given back without its port."""
    name, _, port = target.partition(":")
    if name == LOCALHOST:
        parties = list_port_publishers(scenario, port)
        here = [
            one
            for one in parties
            if one in scenario.containers and scenario.containers[one].node == source
        ]
        return next(
            iter([*here, *(one for one in parties if one in scenario.services), *parties]), name
        )
    short = name.removeprefix(TASKS_PREFIX)
    if name not in scenario.services and short in scenario.services:
        return short
    service, dot, slot = name.rpartition(".")
    return service if dot and slot.isdigit() and service in scenario.services else name


def list_port_publishers(scenario: Scenario, port: str) -> list[str]:
    """The services and containers that publish a port by its number; of containers there may be one on each node."""
    specs = scenario.parties
    return [
        name
        for name, spec in specs.items()
        if any(str(one.published) == port for one in spec.ports)
    ]


def find_port_owner(scenario: Scenario, target: str, protocol: str = "tcp") -> str | None:
    """Who has a port of a node, for ``node-2:80``: a container there, a service in the mesh, or one in mode host, which may have a
    task there. None if nothing does, or if the target is none of a node."""
    node, _, port = target.partition(":")
    if (
        not port
        or node in scenario.services
        or node in scenario.containers
        or node not in scenario.node_names()
    ):
        return None
    specs = scenario.parties
    owners = [
        (one.mode == "host", name)
        for name, spec in specs.items()
        for one in spec.ports
        if str(one.published) == port
        and one.protocol == protocol
        and (name not in scenario.containers or scenario.containers[name].node == node)
    ]
    here = [name for _, name in owners if name in scenario.containers]
    return next(iter([*here, *(name for _, name in sorted(owners, key=lambda one: one[0]))]), None)


def format_target(target: str) -> str:
    """A target as somebody writes it: ``node-2:80`` for ``web:80@node-2``."""
    party, _, node = target.partition(NODE_SEPARATOR)
    return f"{node}:{party.partition(':')[2]}" if node else target


def resolve_node_ports(scenario: Scenario) -> Scenario:
    """The scenario with ports of nodes as those of who publishes them: ``web:80@node-2`` for ``node-2:80``."""
    load = {}
    for name, spec in scenario.load.items():
        node, _, port = spec.to.partition(":")
        party = find_port_owner(scenario, spec.to, "tcp" if spec.datagram is None else "udp")
        load[name] = (
            spec
            if party is None
            else spec.model_copy(update={"to": f"{party}:{port}{NODE_SEPARATOR}{node}"})
        )
    return scenario if load == scenario.load else scenario.model_copy(update={"load": load})


def get_endpoint_spec(scenario: Scenario, party: str) -> ServiceSpec | ContainerSpec | None:
    """What the scenario says of a service or container; None for anything else."""
    return scenario.services.get(party) or scenario.containers.get(party)


@dataclass(frozen=True, slots=True)
class RouteHandler:
    """What is done for the requests of one route, or for all of a service without any (``route`` is empty). ``share``: of the requests that
    ask for no route in particular. ``calls`` stand among `iter_calls` from ``first`` on."""

    route: str
    share: float
    cpu: Distribution
    wait: Distribution
    first: int
    calls: tuple[CallSpec, ...]


def list_route_handlers(spec: ServiceSpec | ContainerSpec) -> tuple[RouteHandler, ...]:
    """What a service or container does, route by route."""
    work, routes = spec.work, getattr(spec, "routes", None)
    if not routes:
        return (RouteHandler("", 1.0, work.cpu, work.io_wait, 0, spec.calls),)
    left = max(0.0, 1 - sum(route.share or 0.0 for route in routes.values()))
    without = sum(route.share is None for route in routes.values())
    ways, first = [], len(spec.calls)
    for name, route in routes.items():
        share = left / without if route.share is None else route.share
        own = route.calls is not None
        calls = spec.calls if route.calls is None else route.calls
        cpu, wait = route.work.cpu or work.cpu, route.work.io_wait or work.io_wait
        ways.append(RouteHandler(name, share, cpu, wait, first if own else 0, calls))
        first += len(calls) if own else 0
    return tuple(ways)


def iter_calls(spec: ServiceSpec | ContainerSpec) -> Iterator[tuple[PathTuple, CallSpec]]:
    """All calls that are written at a service or container, with their ways from there: its own, then those of its routes."""
    yield from ((("calls", k), call) for k, call in enumerate(spec.calls))
    for name, route in getattr(spec, "routes", {}).items():
        yield from (
            (("routes", name, "calls", k), call) for k, call in enumerate(route.calls or ())
        )


def count_calls_per_request(spec: ServiceSpec | ContainerSpec, call: CallSpec) -> float:
    """How often one of its written calls is made for a request that asks for no route in particular."""
    return call.per_request * sum(
        one.share for one in list_route_handlers(spec) if any(call is c for c in one.calls)
    )


def list_broker_queues(scenario: Scenario, party: str) -> list[str]:
    """The queues whose broker a service is, in the order of the file."""
    return [name for name, queue in scenario.queues.items() if queue.at == party]


def list_consumers(scenario: Scenario, queue: str | None) -> list[str]:
    """The services that work a queue off."""
    return [
        name
        for name, one in scenario.services.items()
        if queue is not None and one.consume == queue
    ]


def list_workload_routes(scenario: Scenario, load: str) -> list[str]:
    """The routes among which the requests of a workload are spread; none if its target has none, or it asks for a certain one."""
    spec = scenario.load[load]
    service = scenario.services.get(resolve_endpoint(scenario, spec.to, spec.from_))
    single = spec.bulk is not None or spec.datagram is not None or spec.route is not None
    return [] if service is None or single else list(service.routes)


def has_task_discovery(scenario: Scenario) -> bool:
    """Whether somebody asks managers for the tasks of a service."""
    return any(
        call.discovery is not None
        for one in scenario.services.values()
        for _, call in iter_calls(one)
    )


def has_conditional_calls(scenario: Scenario) -> bool:
    """Whether requests differ in what they lead to, make calls for which nobody waits, or choose addresses or attempts in a way of their own."""
    specs: list[ServiceSpec | ContainerSpec] = [
        *scenario.services.values(),
        *scenario.containers.values(),
    ]
    calls = [call for spec in specs for _, call in iter_calls(spec)]
    return (
        any(service.routes for service in scenario.services.values())
        or any(call.share < 1 or not call.wait or call.discovery is not None for call in calls)
        or any(has_backend_policy(one) for one in (*calls, *scenario.load.values()))
    )


def has_backend_policy(one: Any) -> bool:
    """Whether a call or a workload takes certain addresses, leaves some out, or repeats only some of its attempts."""
    retries, passive = one.retries, getattr(one, "passive_check", None)
    return (
        one.dns.address_selection != "any"
        or retries.retry_on != "any"
        or retries.try_all_backends
        or retries.same_backend
        or passive is not None
    )


def compute_call_depth_limit(scenario: Scenario) -> int:
    """How many calls deep a request leads to others where calls that nobody waits for go round in a circle that never ends: as deep as there are
    services and containers; 0 if there is no such circle."""
    specs: list[ServiceSpec | ContainerSpec] = [
        *scenario.services.values(),
        *scenario.containers.values(),
    ]
    if all(call.wait for spec in specs for _, call in iter_calls(spec)):
        return 0
    courses = (
        RequestFanOut(scenario, load.to, load.from_, load.route) for load in scenario.load.values()
    )
    return len(specs) if any(course.endless for course in courses) else 0


class ReachableCall(NamedTuple):
    """A call that requests of a workload lead to: who makes it, where it is written there, and how often for one request."""

    party: str
    path: PathTuple
    call: CallSpec
    times: float


#: A party and the place of a route among what it serves.
_Served = tuple[str, int]


class RequestFanOut:
    """What one request to a target leads to. ``route``: that it asks for. ``circular``: whether some calls lead back. ``endless``: whether calls that nobody waits for go round in a
    circle that never ends; then those are made up to a certain depth alone (`compute_call_depth_limit`)."""

    def __init__(
        self, scenario: Scenario, target: str, source: str = "", route: str | None = None
    ) -> None:
        self.scenario = scenario
        self._served: dict[str, tuple[RouteHandler, ...]] = {}
        self.order: list[str] = []
        first = resolve_endpoint(scenario, target, source)
        self._visit(first)
        self.order.reverse()
        rounds = self._rounds(dict(self._asks(first, route)))
        self.circular = len(rounds) > sum(len(one) for one in self._served.values())
        self.endless = len(rounds) > MAX_CALL_DEPTH
        if self.endless:
            most = len(scenario.services) + len(scenario.containers)
            rounds = self._rounds(dict(self._asks(first, route)), most)
        self.times: dict[_Served, float] = {}
        for group in rounds:
            for who, times in group.items():
                self.times[who] = self.times.get(who, 0.0) + times

    def _visit(self, party: str) -> None:
        """Note whom a party leads to, then the party: callers stand before whom they call once all is turned round."""
        seen, stack = {party}, [(party, self._calls(party))]
        while stack:
            name, calls = stack[-1]
            target = next(calls, None)
            if target is None:
                stack.pop()
                if name in self._served:
                    self.order.append(name)
            elif target not in seen:
                seen.add(target)
                stack.append((target, self._calls(target)))

    def _calls(self, party: str) -> Iterator[str]:
        spec = get_endpoint_spec(self.scenario, party)
        if spec is not None:
            self._served[party] = list_route_handlers(spec)
            for _, call in iter_calls(spec):
                yield resolve_endpoint(self.scenario, call.to)
                yield from list_consumers(self.scenario, call.publish)

    def _asks(self, party: str, route: str | None) -> Iterator[tuple[_Served, float]]:
        """What of a party one request to it asks for."""
        for k, one in enumerate(self._served.get(party, ())):
            share = one.share if route is None else float(one.route in ("", route))
            if share:
                yield (party, k), share

    def _rounds(
        self, now: dict[_Served, float], deepest: int = MAX_CALL_DEPTH + 1
    ) -> list[dict[_Served, float]]:
        """What is asked by the request itself, by that, and so on until nothing is left; ``compute_call_depth_limit``: where calls that nobody waits for end."""
        rounds: list[dict[_Served, float]] = []
        while now and len(rounds) <= MAX_CALL_DEPTH:
            rounds.append(now)
            following: dict[_Served, float] = {}
            for (party, k), times in now.items():
                for call in self._served[party][k].calls:
                    if not call.wait and len(rounds) >= deepest:
                        continue
                    asked = [
                        resolve_endpoint(self.scenario, call.to),
                        *list_consumers(self.scenario, call.publish),
                    ]
                    for k, target in enumerate(
                        asked
                    ):  # a message goes to one of those who work its queue off
                        each = times * call.per_request / (1 if k == 0 else len(asked) - 1)
                        for who, share in self._asks(target, call.route):
                            following[who] = following.get(who, 0.0) + each * share
            now = {who: times for who, times in following.items() if times > NEGLIGIBLE_REQUESTS}
        return rounds

    def asked(self) -> dict[str, float]:
        """How many requests each service and container gets; callers stand before whom they call."""
        rates = dict.fromkeys(self.order, 0.0)
        for (party, _), times in self.times.items():
            rates[party] += times
        return rates

    def made(self) -> list[ReachableCall]:
        """All calls that are written at them, each with how often it is made."""
        calls = []
        for party in self.order:
            spec = get_endpoint_spec(self.scenario, party)
            for place, (path, call) in enumerate(iter_calls(spec) if spec is not None else ()):
                times = sum(
                    self.times.get((party, k), 0.0)
                    for k, one in enumerate(self._served[party])
                    if one.first <= place < one.first + len(one.calls)
                )
                calls.append(ReachableCall(party, path, call, times * call.per_request))
        return calls

    def work_ps(self) -> float:
        """Processor time and waiting of all that is asked, one after the other."""
        return sum(
            times * (self._served[party][k].cpu.mean + self._served[party][k].wait.mean)
            for (party, k), times in self.times.items()
        )


def count_requests_by_endpoint(
    scenario: Scenario, target: str, source: str = "", route: str | None = None
) -> dict[str, float]:
    """How many requests each service and container gets for one request of ``source`` to ``target``, by calls of calls; callers stand
    before whom they call. Empty if the target is neither."""
    return RequestFanOut(scenario, target, source, route).asked()
