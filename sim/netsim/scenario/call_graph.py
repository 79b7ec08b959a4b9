"""The call graph: who calls whom, resolved once for each scenario.

Its nodes are the workloads, the routes of endpoints, the queues and the external services. An
endpoint is a service or a standalone container. An edge is a call or a workload's requests.
`fan_out` follows the edges, and says how often each workload uses them.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Generic, NamedTuple, TypeVar

from netsim.core.grouping import group_by_key
from netsim.scenario.calls import (
    RouteHandler,
    has_custom_backend_selection,
    identify_pool,
    iter_calls,
    list_route_handlers,
)
from netsim.scenario.member_access import plan_member_access
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.client import ClientSpec
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import Target
from netsim.scenario.schema.work import LOCALHOST, CallSpec
from netsim.scenario.target_names import find_endpoint_publishing_port, resolve_target_to_endpoint
from netsim.scenario.variants import cached_for_any_load, cached_per_scenario

_SpecT_co = TypeVar("_SpecT_co", bound=ClientSpec, covariant=True)
_NodeT = TypeVar("_NodeT", bound=Hashable)
#: An endpoint's name and an index into its `CallGraph.handlers`.
RouteHandlerKey = tuple[str, int]


class Member(NamedTuple):
    """One of the destinations of an edge.

    Attributes:
        name: The service, container or external service that answers, or else a node or `outside`.
        target: The address at which the sender reaches it.
        share: Its part of the edge's requests while nothing fails. Each address gets as many, and
            backups and the standbys of a replica set get none.
    """

    name: str
    target: Target
    share: float = 1.0


@dataclass(frozen=True, eq=False)
class Edge(Generic[_SpecT_co]):
    """A call of an endpoint, or the requests of a workload.

    Attributes:
        path: Its key path in the scenario.
        source: The endpoint that makes the call, or the `from` of the workload.
        spec: Its settings. The `share` of a call includes those of the groups around it.
        members: Its destinations, in the order in which they are written.
        consumers: The services that get the messages that it publishes.
    """

    path: PathTuple
    source: str
    spec: _SpecT_co
    members: tuple[Member, ...]
    consumers: tuple[str, ...] = ()

    @cached_property
    def callees(self) -> tuple[str, ...]:
        """The distinct names of its members."""
        return tuple(dict.fromkeys(member.name for member in self.members))

    @cached_property
    def serving(self) -> tuple[Member, ...]:
        """The members that get requests while nothing fails."""
        return tuple(member for member in self.members if member.share)

    @cached_property
    def callee_label(self) -> str:
        """What results call its destination: the sorted names of `serving`, joined with `+`."""
        return "+".join(sorted({member.name for member in self.serving}))


Call = Edge[CallSpec]
AnyEdge = Edge[CallSpec | WorkloadSpec]


class CallGraph:
    """The resolved calls and workloads of a scenario. Get it from `get_call_graph`.

    Attributes:
        handlers: The routes of each endpoint.
        calls_by_caller: The calls of each endpoint, in the order of `iter_calls`.
        calls: All calls.
    """

    def __init__(self, scenario: Scenario) -> None:
        self._scenario = scenario
        self.handlers, self.calls_by_caller = _resolve_endpoints(scenario)
        self._workers = {
            name: max(1, spec.replicas) * spec.work.workers
            for name, spec in scenario.services.items()
        }
        self._route_indexes = {
            (name, handler.route): index
            for name, handlers in self.handlers.items()
            for index, handler in enumerate(handlers)
        }
        self.calls = tuple(call for calls in self.calls_by_caller.values() for call in calls)
        self._calls_by_callee = group_by_key((name, x) for x in self.calls for name in x.callees)

    # The workloads are read on demand, so that what needs only the calls holds for any of them.
    @cached_property
    def workloads(self) -> Mapping[str, Edge[WorkloadSpec]]:
        """The edge of each workload, including those with sessions."""
        scenario = self._scenario
        return {
            name: Edge(("load", name), load.from_, load, _resolve(scenario, load.from_, load))
            for name, load in scenario.workloads.items()
        }

    @cached_property
    def edges(self) -> tuple[AnyEdge, ...]:
        """The calls, followed by the workloads."""
        return (*self.calls, *self.workloads.values())

    @cached_property
    def edge_by_path(self) -> Mapping[PathTuple, AnyEdge]:
        """The edges by their key path."""
        return {edge.path: edge for edge in self.edges}

    @cached_property
    def _workloads_by_callee(self) -> Mapping[str, list[Edge[WorkloadSpec]]]:
        return group_by_key((name, x) for x in self.workloads.values() for name in x.callees)

    @cached_property
    def _callee_by_address(self) -> Mapping[tuple[object, ...], str]:
        edges: tuple[AnyEdge, ...] = (*self.workloads.values(), *self.calls)
        return {
            (edge.source if target.name == LOCALHOST else "", target.name, target.port): name
            for edge in edges
            for name, target, _ in edge.members
        }

    def list_edges_to(self, callee: str) -> list[AnyEdge]:
        """Return the workloads, and then the calls, that have an endpoint among their members."""
        return [*self._workloads_by_callee.get(callee, ()), *self.list_calls_to(callee)]

    def list_calls_to(self, callee: str) -> list[Call]:
        """Return the calls that have an endpoint among their members."""
        return list(self._calls_by_callee.get(callee, ()))

    def list_handlers(self, name: str, route: str | None) -> list[tuple[RouteHandlerKey, float]]:
        """Return the routes that serve a request to an endpoint, each with its probability.

        A `route` of None stands for the endpoint's mix. Only endpoints have routes.
        """
        if route is None:
            handlers = enumerate(self.handlers.get(name, ()))
            return [((name, index), each.share) for index, each in handlers if each.share]
        index = self._route_indexes.get((name, route), self._route_indexes.get((name, "")))
        return [] if index is None else [((name, index), 1.0)]

    def list_called_handlers(
        self, call: Call, *, with_consumers: bool = True
    ) -> list[tuple[RouteHandlerKey, float]]:
        """Return the routes that a call or its message reaches, each with its share."""
        shares = [(member.name, member.share) for member in call.members]
        if with_consumers:
            # The broker serves the workers that wait for a message in turn.
            total = sum(self._workers[name] for name in call.consumers)
            shares += [(name, self._workers[name] / total) for name in call.consumers]
        return [
            (key, share * route_share)
            for callee, share in shares
            for key, route_share in self.list_handlers(callee, call.spec.route)
        ]

    def get_handler(self, key: RouteHandlerKey) -> RouteHandler:
        """Return the work of one route."""
        return self.handlers[key[0]][key[1]]

    def get_calls(self, key: RouteHandlerKey) -> tuple[Call, ...]:
        """Return the calls that one route makes."""
        handler = self.get_handler(key)
        first = handler.first_call_index
        return self.calls_by_caller[key[0]][first : first + len(handler.calls)]

    def get_callee(self, source: str, target: Target) -> str:
        """Return `Member.name` for the address of a member. Any other address keeps its name."""
        address = source if target.name == LOCALHOST else "", target.name, target.port
        return self._callee_by_address.get(address, target.name)

    @cached_property
    def pools(self) -> Mapping[AnyEdge, tuple[Call, ...]]:
        """For each call, all calls that use its connection pool. The first one owns the pool."""
        return _group_calls_by_pool(self._scenario, self.calls)


@cached_for_any_load
def _resolve_endpoints(
    scenario: Scenario,
) -> tuple[Mapping[str, tuple[RouteHandler, ...]], Mapping[str, tuple[Call, ...]]]:
    """Return the routes and the calls of each endpoint."""
    handlers = {name: list_route_handlers(spec) for name, spec in scenario.endpoints.items()}
    return handlers, {name: tuple(_resolve_calls(scenario, name)) for name in handlers}


@cached_for_any_load
def _group_calls_by_pool(_: Scenario, calls: tuple[Call, ...]) -> dict[AnyEdge, tuple[Call, ...]]:
    ports = group_by_key(
        ((call.source, member.target.name), member.target.port)
        for call in calls
        for member in call.members
        if member.target.port
    )

    def identify(call: Call) -> object:
        named = set(ports.get((call.source, call.members[0].target.name), ()))
        return (call.source, identify_pool(call.spec, named)) if call.spec.connection.pool else call

    groups = group_by_key((identify(call), call) for call in calls)
    return {call: pool for pool in map(tuple, groups.values()) for call in pool}


@cached_per_scenario
def get_call_graph(scenario: Scenario) -> CallGraph:
    """Return the graph of a scenario. It is built on first use, in linear time."""
    return CallGraph(scenario)


def find_reachable(
    roots: Iterable[_NodeT], follow: Callable[[_NodeT], Iterable[_NodeT]]
) -> set[_NodeT]:
    """Return `roots`, and all nodes to which `follow` leads from them."""
    reached = set(roots)
    pending = list(reached)
    while pending:
        found = set(follow(pending.pop())) - reached
        reached |= found
        pending += found
    return reached


def list_in_postorder(
    roots: Iterable[_NodeT], follow: Callable[[_NodeT], Iterable[_NodeT]]
) -> list[_NodeT]:
    """Return the same nodes, each after those to which it leads, except for one step of a cycle.

    It uses no recursion, because a chain of calls can be longer than Python's stack.
    """
    order: list[_NodeT] = []
    seen: set[_NodeT] = set()
    path: list[_NodeT] = []
    pending = [iter(roots)]
    while pending:
        node = next((each for each in pending[-1] if each not in seen), None)
        if node is None:
            pending.pop()
            order += path[-1:]
            del path[-1:]
        else:
            seen.add(node)
            path.append(node)
            pending.append(iter(follow(node)))
    return order


def _resolve_calls(scenario: Scenario, caller: str) -> Iterator[Call]:
    base = scenario.get_endpoint_path(caller)
    for path, call in iter_calls(scenario.services.get(caller) or scenario.containers[caller]):
        consumers = tuple(list_queue_consumers(scenario, call.publish))
        yield Edge((*base, *path), caller, call, _resolve(scenario, caller, call), consumers)


def _resolve(scenario: Scenario, source: str, client: ClientSpec) -> tuple[Member, ...]:
    protocol = getattr(client, "protocol", "tcp")
    targets = client.to.members
    names = [
        find_endpoint_publishing_port(scenario, target, protocol)
        or resolve_target_to_endpoint(scenario, target, source)
        for target in targets
    ]
    if len(targets) == 1:
        return (Member(names[0], targets[0]),)
    if client.to.replica_set:
        weights = _weigh_set_members(scenario, source, client, names)
    else:
        weights = [_count_addresses(scenario, target) for target in targets]
        standby_count = min(len(getattr(client, "backups", ())), len(targets) - 1)
        weights[len(targets) - standby_count :] = [0] * standby_count
    return tuple(
        Member(name, target, weight / sum(weights))
        for name, target, weight in zip(names, targets, weights, strict=True)
    )


def _weigh_set_members(
    scenario: Scenario, source: str, client: ClientSpec, names: list[str]
) -> list[int]:
    """Return how many of each member's tasks get a client's requests while nothing fails."""
    access = plan_member_access(scenario, source, client)
    assert access is not None
    spec = scenario.replica_sets[access.replica_set]
    tasks = [name for name in names for _ in range(_count_tasks(scenario, name))] or names
    takes_turns = access.choice == "each" and getattr(client, "algorithm", "") != "first"
    is_spread = spec.mode != "primary" and (takes_turns or access.choice == "random")
    if spec.mode == "primary" or access.follows_primary:  # The order of `hosts` does not matter.
        tasks = sorted(tasks, key=spec.members.index)
    else:
        tasks = [name for name in tasks if name in client.hosts] or tasks
    serving = tasks if is_spread else tasks[: spec.shards]
    return [serving.count(name) for name in names]


def _count_tasks(scenario: Scenario, service: str) -> int:
    spec = scenario.services.get(service)
    if spec is None:
        return 1
    return len(scenario.node_names()) if spec.is_global else spec.replicas


def _count_addresses(scenario: Scenario, target: Target) -> int:
    """Return among how many addresses a target's senders choose. A VIP is one address."""
    service = scenario.services.get(target.name)
    if service is None or target.node or not (target.is_tasks or service.endpoint_mode == "dnsrr"):
        return 1
    return max(1, _count_tasks(scenario, target.name))


def iter_endpoint_calls(scenario: Scenario) -> Iterator[tuple[PathTuple, str, CallSpec]]:
    """Yield the key path, the caller's name and the settings of every call."""
    return ((call.path, call.source, call.spec) for call in get_call_graph(scenario).calls)


def iter_clients(scenario: Scenario) -> Iterator[tuple[PathTuple, str, CallSpec | WorkloadSpec]]:
    """Yield the key path, the sender's name and the settings of every call and workload."""
    return ((edge.path, edge.source, edge.spec) for edge in get_call_graph(scenario).edges)


def iter_callers(scenario: Scenario) -> Iterator[tuple[PathTuple, CallSpec | WorkloadSpec]]:
    """Yield every workload without sessions and every call, each with its key path."""
    yield from ((("load", name), load) for name, load in scenario.load.items())
    yield from ((call.path, call.spec) for call in get_call_graph(scenario).calls)


def list_callers_of(scenario: Scenario, service: str) -> list[tuple[PathTuple, ClientSpec]]:
    """Return the items of `iter_callers` that can send requests to a service."""
    edges = get_call_graph(scenario).list_edges_to(service)
    return [(x.path, x.spec) for x in edges if not getattr(x.spec, "sessions", None)]


def list_queue_consumers(scenario: Scenario, queue: str | None) -> list[str]:
    """Return the names of the services that consume messages from a queue, if one is given."""
    services = scenario.services.items() if queue is not None else ()
    return [name for name, service in services if service.consume == queue]


def list_broker_queues(scenario: Scenario, broker: str) -> list[str]:
    """Return the names of the queues that a service is the broker of, in file order."""
    return [name for name, queue in scenario.queues.items() if queue.at == broker]


def list_workload_url_routes(scenario: Scenario, name: str) -> list[str]:
    """Return the URL routes of the target service over which a workload spreads its requests.

    The result is empty if the workload has no choice between routes.
    """
    workload = scenario.load[name]
    # The members of a group all have the same routes.
    service = scenario.services.get(get_call_graph(scenario).workloads[name].callees[0])
    if service is None or workload.bulk or workload.datagram or workload.route:
        return []
    return list(service.routes)


def has_conditional_calls(scenario: Scenario) -> bool:
    """Return whether requests can differ in which calls they cause or how backends are chosen.

    This is true if the scenario has any of these: URL routes, calls with a probability below 1,
    calls that do not wait for a response, callers that keep their own list of the target's tasks
    (`discovery`), or non-default rules for choosing a backend.
    """
    calls = [call for _, _, call in iter_endpoint_calls(scenario)]
    return (
        any(service.routes for service in scenario.services.values())
        or any(call.share < 1 or not call.wait or call.discovery is not None for call in calls)
        or any(map(has_custom_backend_selection, (*calls, *scenario.load.values())))
    )


def list_called_externals(scenario: Scenario) -> list[str]:
    """Return the external services that a workload or a call names."""
    graph = get_call_graph(scenario)
    return [name for name in scenario.external if graph.list_edges_to(name)]
