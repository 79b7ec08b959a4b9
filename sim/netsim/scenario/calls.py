"""The routes and calls of a service or container as they are written, and ways to rewrite them."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, replace
from typing import Any, NamedTuple, TypeVar
from zlib import crc32

from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.client import ClientSpec
from netsim.scenario.schema.distributions import Distribution
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import EndpointSpec, ServiceSpec
from netsim.scenario.schema.targets import Target
from netsim.scenario.schema.work import CallSpec

ClientSpecT = TypeVar("ClientSpecT", WorkloadSpec, CallSpec)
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


def get_endpoint_spec(scenario: Scenario, name: str) -> EndpointSpec | None:
    """Return the service or container with this name, or None if there is none."""
    return scenario.services.get(name) or scenario.containers.get(name)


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


def identify_pool(call: CallSpec, ports: Collection[int]) -> tuple[object, ...]:
    """Return a key that is equal for the calls of a task that share a connection pool.

    They do if they have the same target and client settings, as they would share one client object
    in a program. `ports` are those that the task's calls name for this target.
    """
    policy = call.connection
    # Writing out a value that already applies, or the only port in use, is no difference.
    has_one_port = isinstance(call.to, Target) and len(ports) == 1
    values = vars(call) | {
        "to": replace(call.to.members[0], port=None) if has_one_port else call.to,
        "connection": policy.replace(max_idle=policy.max_kept_connections, on_timeout=None),
        "limit": call.limit_per_backend,
        "closes_on_timeout": policy.closes_on_timeout,
    }
    return tuple(values[key] for key in values if key not in _KEYS_THAT_POOLS_IGNORE)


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


def transform_clients(
    scenario: Scenario, transform: Callable[[PathTuple, str, Any], Any]
) -> Scenario:
    """Return a copy of a scenario with each call and workload replaced.

    `transform` receives the key path, the sender's name and the settings, and returns new settings.
    """

    def transform_endpoint(name: str, spec: EndpointSpec) -> EndpointSpec:
        base = scenario.get_endpoint_path(name)
        return transform_calls(spec, lambda path, call: transform((*base, *path), name, call))

    rewritten = transform_endpoints(scenario, transform_endpoint)
    load = {name: transform(("load", name), w.from_, w) for name, w in scenario.load.items()}
    return rewritten.model_copy(update={"load": load})


def replace_targets(client: ClientSpecT, change: Callable[[Target], Target]) -> ClientSpecT:
    """Return a call or workload with each member of its `to` replaced by `change(member)`."""
    to = client.to
    members = tuple(map(change, to.members))
    if members == to.members:
        return client
    return client.replace(to=members[0] if isinstance(to, Target) else replace(to, members=members))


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
