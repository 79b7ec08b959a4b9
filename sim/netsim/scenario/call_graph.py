"""Targets and calls: which endpoint a target names, and which calls an endpoint makes.

An endpoint is a service or a standalone container. A target is the `to` of a call or workload.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from typing import Any, NamedTuple, TypeVar
from zlib import crc32

from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.client import ClientSpec
from netsim.scenario.schema.distributions import Distribution
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import EndpointSpec, ServiceSpec
from netsim.scenario.schema.targets import Target, list_targets
from netsim.scenario.schema.work import LOCALHOST, CallSpec

ClientSpecT = TypeVar("ClientSpecT", WorkloadSpec, CallSpec)
#: The names and addresses under which a host reaches itself.
_LOOPBACK_PATTERN = re.compile(r"localhost|127(\.\d+){3}|0\.0\.0\.0")
#: The keys of a call that say what is requested and when. `client_options` acts through other keys.
_KEYS_THAT_POOLS_IGNORE = frozenset(
    {
        "route",
        "publish",
        "rate_limit",
        "max_request_size",
        "max_response_size",
        "request_size",
        "response_size",
        "share",
        "count",
        "wait",
        "optional",
        "parallel",
        "client_options",
    }
)


def resolve_target_to_endpoint(scenario: Scenario, target: Target, source: str = "") -> str:
    """Return the service or container that the `to` value of a call or workload refers to.

    Args:
        scenario: The scenario that defines the endpoints.
        target: A target. `web`, `web:8080`, `tasks.web` and `web.1` all refer to `web`.
        source: The node that sends to `localhost:PORT`. A container on that node takes precedence
            over a service that publishes the port.

    Returns:
        The endpoint's name or, if the target is not an endpoint, the target without its port.
    """
    name = target.name
    if name == LOCALHOST:
        publishers = list_port_publishers(scenario, target.port)
        local = [
            p for p in publishers if getattr(scenario.containers.get(p), "node", None) == source
        ]
        return [*local, *publishers, name][0]  # Services come first among the publishers.
    service, _, slot = name.rpartition(".")
    return service if slot.isdigit() and get_endpoint_spec(scenario, service) else name


def list_port_publishers(scenario: Scenario, port: int | None) -> list[str]:
    """Return the names of the services and standalone containers that publish a port number."""
    return [
        name
        for name, spec in scenario.endpoints.items()
        if any(port and port in entry.published_ports for entry in spec.ports)
    ]


def find_endpoint_publishing_port(
    scenario: Scenario, target: Target, protocol: str = "tcp"
) -> str | None:
    """Return the service or container that receives traffic sent to a target like `node-2:80`.

    If several publish the port, a standalone container on that node is preferred, then a service in
    the routing mesh, then a service in host mode.

    Returns None if the target does not name a node or if nothing publishes the port.
    """
    node = target.host
    port = target.port
    if not port or get_endpoint_spec(scenario, node) or node not in scenario.node_names():
        return None
    owners = [
        (name in scenario.services, name in scenario.services and entry.mode == "host", name)
        for name, spec in scenario.endpoints.items()
        for entry in spec.ports
        if port in entry.published_ports
        and entry.protocol == protocol
        and getattr(spec, "node", node) == node
    ]
    return min(owners, key=lambda owner: owner[:2])[2] if owners else None


def format_name_with_kind(scenario: Scenario, name: str) -> str:
    """Quote a name for an error message and say what it refers to, as in `service "web"`."""
    group, _, number = name.rpartition("-")
    matches = {
        "service ": name in scenario.services,
        "container ": name.partition(".")[0] in scenario.containers,
        "external service ": name in scenario.external,
        "task ": name.partition(".")[0] in scenario.services,
        "node ": group in scenario.nodes and number.isdigit(),
    }
    return next((kind for kind, is_match in matches.items() if is_match), "") + f'"{name}"'


def resolve_node_port_targets(scenario: Scenario) -> Scenario:
    """Return a scenario in which clients that target a node's port also name who serves it.

    For example, if the service `web` publishes port 80, the target `node-2:80` becomes
    `web:80@node-2`.
    """

    def resolve(target: Target, protocol: str) -> Target:
        if target.members:
            members = [resolve(each, protocol) for each in target.members]
            return Target.for_group(target.group, members, is_replica_set=target.is_replica_set)
        owner = find_endpoint_publishing_port(scenario, target, protocol)
        return replace(target, name=owner, node=target.name) if owner else target

    targets = {
        path: target
        for path, _, client in iter_clients(scenario)
        if (target := resolve(client.to, getattr(client, "protocol", "tcp"))) != client.to
    }
    if not targets:
        return scenario
    return transform_clients(
        scenario, lambda path, _, client: client.replace(to=targets.get(path, client.to))
    )


def is_in_host_namespace(scenario: Scenario, sender: str) -> bool:
    """Return whether a sender is a node, or a service or container on the host network."""
    spec = get_endpoint_spec(scenario, resolve_target_to_endpoint(scenario, Target(sender)))
    return spec.networks == ("host",) if spec else sender in scenario.node_names()


def is_loopback_target(scenario: Scenario, target: Target) -> bool:
    """Return whether a target is a name or address under which a namespace reaches itself."""
    return bool(_LOOPBACK_PATTERN.fullmatch(target.host)) and target.host not in scenario.endpoints


def resolve_loopback_targets(scenario: Scenario) -> Scenario:
    """Return a scenario in which each loopback target is what its sender's namespace reaches.

    For a node, every spelling becomes `localhost:PORT`. For a task on the host network, it becomes
    the port's owner at `localhost`. Validation reports those that are left.
    """

    def resolve(_: PathTuple, sender: str, client: ClientSpecT) -> ClientSpecT:
        if not (is_loopback_target(scenario, client.to) and is_in_host_namespace(scenario, sender)):
            return client
        target = replace(client.to, name=LOCALHOST)
        if sender not in scenario.node_names():
            node = getattr(scenario.containers.get(sender.partition(".")[0]), "node", "")
            owner = resolve_target_to_endpoint(scenario, target, node)
            target = target if owner == LOCALHOST else replace(target, name=owner, node=LOCALHOST)
        return client.replace(to=target)

    if not any(is_loopback_target(scenario, client.to) for _, _, client in iter_clients(scenario)):
        return scenario
    return transform_clients(scenario, resolve)


def find_port_owner(scenario: Scenario, client: ClientSpec) -> str | None:
    """Return who serves a call or workload that is aimed at a node's port, or else None."""
    return find_endpoint_publishing_port(scenario, client.to, getattr(client, "protocol", "tcp"))


def get_endpoint_spec(scenario: Scenario, name: str) -> EndpointSpec | None:
    """Return the service or container with this name, or None if there is none."""
    return scenario.services.get(name) or scenario.containers.get(name)


@dataclass(frozen=True, slots=True)
class RouteHandler:
    """The work and calls for one route of an endpoint, with the service's defaults applied.

    Attributes:
        route: The route's name. Empty for an endpoint without routes.
        share: The fraction of requests that it gets when the caller names no route.
        cpu: The CPU time per request.
        io_wait: The I/O wait per request.
        first_call_index: The index of its first call among the endpoint's `iter_calls`.
        calls: The calls that it makes, as `iter_calls` yields them.
    """

    route: str
    share: float
    cpu: Distribution
    io_wait: Distribution
    first_call_index: int
    calls: tuple[CallSpec, ...]

    def get_share(self, route: str | None) -> float:
        """Return the fraction that it gets of the requests for `route`, or for any if None."""
        return self.share if route is None else float(self.route in ("", route))


def list_route_handlers(spec: EndpointSpec) -> tuple[RouteHandler, ...]:
    """Return the CPU time, I/O wait and calls for each URL route of a service or container.

    The result has a single item if the service or container defines no routes.
    """
    work = spec.work
    routes = getattr(spec, "routes", None)
    default_calls = tuple(call for _, call in _flatten_groups(spec.calls))
    if not routes:
        return (RouteHandler("", 1.0, work.cpu, work.io_wait, 0, default_calls),)
    remainder = max(0.0, 1 - sum(route.share or 0.0 for route in routes.values()))
    unweighted_count = sum(route.share is None for route in routes.values())
    handlers = []
    next_index = len(default_calls)
    for name, route in routes.items():
        share = remainder / unweighted_count if route.share is None else route.share
        own_calls = tuple(call for _, call in _flatten_groups(route.calls or ()))
        first, calls = (0, default_calls) if route.calls is None else (next_index, own_calls)
        cpu = route.work.cpu or work.cpu
        io_wait = route.work.io_wait or work.io_wait
        handlers.append(RouteHandler(name, share, cpu, io_wait, first, calls))
        next_index += len(own_calls)
    return tuple(handlers)


def iter_calls(spec: EndpointSpec) -> Iterator[tuple[PathTuple, CallSpec]]:
    """Yield every outgoing call of a service or container, with the call's relative key path.

    The top-level calls come first, followed by the calls of each URL route. Nested groups of calls
    are flattened: each call's probability (`share`) is multiplied by that of its group.
    """
    yield from _flatten_groups(spec.calls)
    for name, route in getattr(spec, "routes", {}).items():
        yield from _flatten_groups(route.calls or (), ("routes", name))


def group_calls_by_pool(spec: EndpointSpec) -> list[dict[PathTuple, CallSpec]]:
    """Return the items of `iter_calls`, grouped by the connection pool that they use in a task.

    Calls share a pool if they have the same target and client settings, as they would share one
    client object in a program. A call without a pool is a group of its own.
    """
    pools: dict[object, dict[PathTuple, CallSpec]] = {}
    calls = dict(iter_calls(spec))
    for path, call in calls.items():
        policy = call.connection
        if not policy.pool:
            pools[path] = {path: call}
            continue
        # Writing out a value that already applies, or the only port in use, is no difference.
        ports = {each.to.port for each in calls.values() if each.to.name == call.to.name} - {None}
        values = vars(call) | {
            "to": replace(call.to, port=None) if len(ports) == 1 else call.to,
            "connection": policy.replace(max_idle=policy.max_kept_connections, on_timeout=None),
            "limit": call.limit_per_backend,
            "closes_on_timeout": policy.closes_on_timeout,
        }
        settings = tuple(values[key] for key in values if key not in _KEYS_THAT_POOLS_IGNORE)
        pools.setdefault(settings, {})[path] = call
    return list(pools.values())


def _flatten_groups(
    calls: tuple[CallSpec, ...], base: PathTuple = (), share: float = 1.0
) -> Iterator[tuple[PathTuple, CallSpec]]:
    for index, call in enumerate(calls):
        path = (*base, "calls", index)
        if call.calls:
            yield from _flatten_groups(call.calls, path, share * call.share)
        else:
            yield (
                path,
                call if share == 1 else call.model_copy(update={"share": share * call.share}),
            )


class CallCondition(NamedTuple):
    """A random condition that decides whether a request makes a call to another service.

    Attributes:
        draw_index: Identifies which of the request's random numbers decides the condition. Calls in
            the same call group use the same number, so they are made or skipped together.
        share: The probability that the condition holds.
    """

    draw_index: int
    share: float


def list_call_conditions(spec: EndpointSpec, path: PathTuple) -> list[CallCondition]:
    """Return the random conditions that must all hold for a request to make a call.

    A call can be nested in groups of calls. There is one condition for the call and for each
    enclosing group whose probability (`share`) is below 1. `path` is the call's key path within the
    service or container `spec`, as `iter_calls` yields it.
    """
    entry: Any = spec
    if isinstance(spec, ServiceSpec) and path[0] == "routes":
        entry = spec.routes[str(path[1])]
        path = path[2:]
    conditions = []
    indexes = path[1::2]
    for depth, index in enumerate(indexes):
        entry = entry.calls[index]
        # The checksum of a nested position is far above the index of any top-level entry.
        draw_index = crc32(repr(indexes[: depth + 1]).encode()) if depth else int(index)
        conditions += [CallCondition(draw_index, entry.share)] if entry.share < 1 else []
    return conditions


def transform_calls(
    spec: EndpointSpec, transform: Callable[[PathTuple, CallSpec], CallSpec]
) -> EndpointSpec:
    """Return a copy of an endpoint with each call replaced by `transform(path, call)`."""

    def transform_all(calls: tuple[CallSpec, ...], *base: str | int) -> dict[str, Any]:
        new = (
            call.model_copy(update=transform_all(call.calls, *base, "calls", index))
            if call.calls
            else transform((*base, "calls", index), call)
            for index, call in enumerate(calls)
        )
        return {"calls": tuple(new)}

    update = transform_all(spec.calls)
    if isinstance(spec, ServiceSpec):
        update["routes"] = spec.routes | {
            name: route.model_copy(update=transform_all(route.calls, "routes", name))
            for name, route in spec.routes.items()
            if route.calls is not None
        }
    return spec.model_copy(update=update)


def transform_endpoints(
    scenario: Scenario, transform: Callable[[str, EndpointSpec], EndpointSpec]
) -> Scenario:
    """Return a copy of a scenario with each endpoint replaced by `transform(name, spec)`."""
    services = {name: transform(name, spec) for name, spec in scenario.services.items()}
    containers = {name: transform(name, spec) for name, spec in scenario.containers.items()}
    return scenario.model_copy(update={"services": services, "containers": containers})


def iter_endpoint_calls(scenario: Scenario) -> Iterator[tuple[PathTuple, str, CallSpec]]:
    """Yield the key path, the caller's name and the settings of every call in a scenario."""
    for name, spec in scenario.endpoints.items():
        for path, call in iter_calls(spec):
            yield (*scenario.get_endpoint_path(name), *path), name, call


def iter_clients(scenario: Scenario) -> Iterator[tuple[PathTuple, str, CallSpec | WorkloadSpec]]:
    """Yield the key path, the sender's name and the settings of every call and workload."""
    yield from iter_endpoint_calls(scenario)
    yield from ((("load", name), spec.from_, spec) for name, spec in scenario.workloads.items())


def transform_clients(
    scenario: Scenario, transform: Callable[[PathTuple, str, Any], Any]
) -> Scenario:
    """Return a copy of a scenario with each call and workload replaced.

    `transform` receives an item of `iter_clients` and returns the new settings.
    """

    def transform_endpoint(name: str, spec: EndpointSpec) -> EndpointSpec:
        base = scenario.get_endpoint_path(name)
        return transform_calls(spec, lambda path, call: transform((*base, *path), name, call))

    rewritten = transform_endpoints(scenario, transform_endpoint)
    load = {name: transform(("load", name), w.from_, w) for name, w in scenario.load.items()}
    return rewritten.model_copy(update={"load": load})


def count_calls_per_request(spec: EndpointSpec, path: PathTuple) -> float:
    """Return the mean number of times that a service makes a call per request that it handles.

    The mean is weighted by the fraction of requests that each URL route receives. `path` is the
    call's key path from `iter_calls`.
    """
    position = [each for each, _ in iter_calls(spec)].index(path)
    return sum(
        handler.share * call.mean_calls_per_request
        for handler in list_route_handlers(spec)
        for index, call in enumerate(handler.calls, handler.first_call_index)
        if index == position
    )


def list_broker_queues(scenario: Scenario, broker: str) -> list[str]:
    """Return the names of the queues that a service is the broker of, in file order."""
    return [name for name, queue in scenario.queues.items() if queue.at == broker]


def list_queue_consumers(scenario: Scenario, queue: str | None) -> list[str]:
    """Return the names of the services that consume messages from a queue.

    The result is empty if `queue` is None.
    """
    services = scenario.services.items() if queue is not None else ()
    return [name for name, service in services if service.consume == queue]


def list_workload_url_routes(scenario: Scenario, name: str) -> list[str]:
    """Return the URL routes of the target service over which a workload spreads its requests.

    The result is empty if the workload has no choice between routes.
    """
    workload = scenario.load[name]
    service = scenario.services.get(
        resolve_target_to_endpoint(scenario, workload.to, workload.from_)
    )
    if service is None or workload.bulk or workload.datagram or workload.route:
        return []
    return list(service.routes)


def has_calls_using_service_discovery(scenario: Scenario) -> bool:
    """Return whether any caller keeps a list of a service's tasks (`discovery`)."""
    return any(call.discovery is not None for _, _, call in iter_endpoint_calls(scenario))


def iter_callers(scenario: Scenario) -> Iterator[tuple[PathTuple, CallSpec | WorkloadSpec]]:
    """Yield every workload and every call of a service, each with its key path."""
    yield from ((("load", name), load) for name, load in scenario.load.items())
    yield from ((path, call) for path, _, call in iter_endpoint_calls(scenario))


def list_callers_of(scenario: Scenario, service: str) -> list[tuple[PathTuple, ClientSpec]]:
    """Return the workloads and calls that send requests to a service, with their key paths."""
    return [
        (path, caller)
        for path, caller in iter_callers(scenario)
        if resolve_target_to_endpoint(scenario, caller.to) == service
    ]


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


def has_custom_backend_selection(client: ClientSpec) -> bool:
    """Return whether a call or workload has non-default rules for choosing a backend.

    These rules are DNS address selection, health checks, and when and where to retry.
    """
    retries = client.retries
    has_retry_rules = (
        retries.retry_on != "any"
        or retries.try_all_backends
        or retries.same_backend
        or retries.other_backend
    )
    selects_address = client.dns.address_selection != "any"
    return selects_address or has_retry_rules or getattr(client, "tracks_backends", False)


def list_called_externals(scenario: Scenario) -> list[str]:
    """Return the external services that a workload or a call names."""
    called = {x.host for _, client in iter_callers(scenario) for x in list_targets(client.to)}
    return [name for name in scenario.external if name in called]
