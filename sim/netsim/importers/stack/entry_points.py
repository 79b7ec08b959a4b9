"""Finds where requests enter a stack and which services they reach from there.

If a proxy with known routes has port 80 or 443, another published port counts only for a service
that is named like a site or an API. A published data store counts only if it has no client in the
stack. A stack with nothing that users call gets no load.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field

from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.importers.stack.call_graph import CONFIDENCE_EXPLICIT, StackCall
from netsim.importers.stack.conventions import (
    find_router,
    get_pattern,
    has_finished,
    is_named_like,
    is_one_shot,
    is_singleton,
    list_web_ports,
)
from netsim.importers.stack.external import list_unreachable_ports
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import (
    identify_service,
    infer_service_role,
    read_role,
)
from netsim.importers.stack.proxies import list_proxies
from netsim.importers.stack.request_path import find_auxiliary_services, is_discovering_proxy
from netsim.importers.stack.service import StackPort, StackService
from netsim.scenario.call_graph import find_reachable
from netsim.scenario.findings import FINDING_REQUEST_PATH, Finding, make_finding
from netsim.scenario.programs import DATA_STORE_ROLES

#: Roles of services that serve users.
_USER_FACING_ROLES = ("proxy", "app", "pages", "model")
#: Roles that accompany a data store without being its clients.
_STORE_HELPERS = ("tool", "exporter", "proxy")
#: The ports of HTTP and HTTPS.
_STANDARD_PORTS = (80, 443)


@dataclass(frozen=True, slots=True)
class StackEntryPoint:
    """A service at which requests enter the stack.

    Attributes:
        service: The name of the service.
        port: The published port, or None if a proxy in another stack forwards the requests.
        line: The line of the stack file that shows this.
        evidence: Why the service is taken to be an entry point.
    """

    service: str
    port: int | None
    line: int
    evidence: str


@dataclass(slots=True)
class CallTree:
    """The acyclic part of the call graph that is reachable from the entry points.

    Attributes:
        entry_points: Where requests enter the stack.
        calls: The calls of each service that receives requests.
        cyclic_calls: The calls that were omitted because they close a cycle.
        auxiliary: The services that are off the path of the requests.
    """

    entry_points: list[StackEntryPoint]
    calls: dict[str, list[StackCall]] = field(default_factory=dict)
    cyclic_calls: list[StackCall] = field(default_factory=list)
    auxiliary: Collection[str] = ()


def build_call_tree(stack: Stack, graph: Sequence[StackCall], pending: Collection[str]) -> CallTree:
    """Find the services at which requests enter a stack, and the calls that follow from there.

    `pending` names the services that no node can run.
    """
    auxiliary = find_auxiliary_services(stack, graph)
    servers = {
        name
        for name, service in stack.services.items()
        if name not in pending and name not in auxiliary
        if not (service.mode.endswith("-job") or has_finished(service))
    }
    possible = [
        call
        for call in graph
        if call.kind != "background"
        and {call.source, call.to} <= servers
        and stack.list_shared_networks(call.source, call.to)
    ]
    calls = [call for call in possible if not _is_turned_off(stack, call, possible)]
    tree = CallTree(_find_entry_points(stack, graph, calls, servers), auxiliary=auxiliary)
    by_source = group_by_key((call.source, call) for call in calls)
    for entry_point in tree.entry_points:
        _add_reachable_calls_to_tree(entry_point.service, by_source, tree, [])
    return tree


def _is_turned_off(stack: Stack, call: StackCall, calls: Sequence[StackCall]) -> bool:
    """Return whether `replicas: 0` of the callee shows that a call is not made.

    A call that a setting names is still made, and fails. But that is also how a file turns off a
    local or second database, or one of the sites that a proxy discovers.
    """
    if stack.services[call.to].has_tasks:
        return False
    caller = stack.services[call.source]
    if is_discovering_proxy(caller):
        return any(stack.services[x.to].has_tasks for x in calls if x.source == call.source)
    if infer_service_role(caller) == "proxy":
        return False
    is_guessed = call.confidence != CONFIDENCE_EXPLICIT
    return is_guessed or has_other_store(stack, calls, call.source, call.to)


def has_other_store(stack: Stack, calls: Sequence[StackCall], caller: str, store: str) -> bool:
    """Return whether a caller also names a running data store with the role of this one."""
    role = infer_service_role(stack.services[store])
    named = (x.to for x in calls if (x.source, x.confidence) == (caller, CONFIDENCE_EXPLICIT))
    others = (stack.services[name] for name in named if name != store)
    has_other = any(each.has_tasks and infer_service_role(each) == role for each in others)
    return has_other and role in DATA_STORE_ROLES


def list_split_targets(stack: Stack, tree: CallTree) -> dict[str, tuple[str, ...]]:
    """Return the callees of each service that sends a request to only one of them."""
    configured = {name for name, proxy in list_proxies(stack).items() if proxy.calls}
    targets = {}
    for name, calls in tree.calls.items():
        # A gateway that has a database is an application, whatever its name suggests.
        has_store = any(identify_service(stack.services[call.to]).is_stateful for call in calls)
        is_named_proxy = infer_service_role(stack.services[name]) == "proxy" and not has_store
        is_proxy = name in configured or is_named_proxy
        if is_proxy and len(calls) > 1:
            targets[name] = tuple(call.to for call in calls)
    return targets


def describe_request_path(stack: Stack, graph: Sequence[StackCall]) -> Finding:
    """Return a note with the entry points and the calls that follow from there."""
    tree = build_call_tree(stack, graph, ())
    unreached = [
        name
        for name, service in stack.services.items()
        if name not in tree.calls and name not in tree.auxiliary
        if service.has_tasks and infer_service_role(service) == "app" and not is_one_shot(service)
    ]
    detail = message(
        "stack.request_path",
        chains=_list_call_chains(tree),
        splitters=list(list_split_targets(stack, tree)),
        unreached=unreached,
        auxiliary=list(tree.auxiliary),
    )
    fix = message("stack_fix.correct_path")
    return make_finding(FINDING_REQUEST_PATH, (stack.files[0], 0), detail, fix)


def _list_call_chains(tree: CallTree) -> list[tuple[tuple[str, ...], ...]]:
    """Split a tree into chains, in which each service of a step calls all those of the next step.

    The first chain starts at the entry points.
    """
    remaining = {
        name: tuple(call.to for call in calls) for name, calls in tree.calls.items() if calls
    }
    chains = []
    start = tuple(each.service for each in tree.entry_points)
    while start:
        chain = [start]
        while callees := _get_common_callees(chain[-1], remaining):
            for name in chain[-1]:
                del remaining[name]
            chain.append(callees)
        chains.append(tuple(chain))
        next_callees = set(next(iter(remaining.values()), ()))
        start = tuple(name for name, each in remaining.items() if set(each) == next_callees)
    return chains


def _get_common_callees(
    callers: Sequence[str], callees: Mapping[str, tuple[str, ...]]
) -> tuple[str, ...]:
    """Return the callees of some services if all have the same, and otherwise none."""
    first, *others = (callees.get(name, ()) for name in callers)
    return first if all(set(each) == set(first) for each in others) else ()


def _add_reachable_calls_to_tree(
    name: str, calls: Mapping[str, Sequence[StackCall]], tree: CallTree, ancestors: list[str]
) -> None:
    if name in tree.calls:
        return
    tree.calls[name] = []
    for call in calls.get(name, ()):
        if call.to in (*ancestors, name):
            tree.cyclic_calls.append(call)
            continue
        tree.calls[name].append(call)
        _add_reachable_calls_to_tree(call.to, calls, tree, [*ancestors, name])


def _find_entry_points(
    stack: Stack, graph: Sequence[StackCall], calls: Sequence[StackCall], servers: set[str]
) -> list[StackEntryPoint]:
    """Return the entry points for which the stack has the strongest kind of evidence.

    Args:
        stack: The stack.
        graph: All its calls.
        calls: The calls that requests can take.
        servers: The services that can get requests, if they have replicas.
    """
    reachable = [
        each
        for name, each in stack.services.items()
        if name in servers
        # Without a published port or an overlay network, no simulated client can reach it.
        if each.ports or _has_overlay(stack, each)
        if find_router(each) or not list_unreachable_ports(stack, each)
    ]
    services = [each for each in reachable if each.has_tasks]
    made = [call for call in calls if stack.services[call.source].has_tasks]
    public = [each for each in services if _can_serve_users(stack, each)]
    workers = [each for each in services if infer_service_role(each) == "worker"]
    # If no running site is published, users get errors from one without replicas.
    stopped = [each for each in reachable if not each.has_tasks and _can_serve_users(stack, each)]
    in_front = {call.source for call in calls if stack.services[call.to] in public}
    return (
        _find_declared_entry_points(stack, public, made)
        or _find_declared_entry_points(stack, [x for x in stopped if x.name in in_front], calls)
        or _guess_services_behind_proxy(stack, public, made)
        or _find_public_data_store(stack, services, graph)
        or _find_declared_entry_points(stack, workers, made)
        or _find_declared_entry_points(stack, stopped, calls)
    )


def _has_overlay(stack: Stack, service: StackService) -> bool:
    return not all(map(stack.is_node_local, service.networks))


def _is_known_to_browsers(stack: Stack, service: StackService) -> bool:
    """Return whether a variable such as `VITE_REPORT_WORKER_URL` is named after a service."""
    name = re.sub(r"\W", "_", service.name.lower())
    return any(
        get_pattern("browser_variable").search(key) and f"_{name}_" in key.lower()
        for each in stack.services.values()
        for key in each.variables
        if get_pattern("address_variable").search(key)
    )


def _can_serve_users(stack: Stack, service: StackService) -> bool:
    role = infer_service_role(service)
    # A name such as `jobs-api` misleads.
    if role == "worker" and (
        is_named_like("web", service) or _is_known_to_browsers(stack, service)
    ):
        return bool(find_router(service) or list_web_ports(service))
    return role in _USER_FACING_ROLES


def _find_declared_entry_points(
    stack: Stack, services: Sequence[StackService], calls: Sequence[StackCall]
) -> list[StackEntryPoint]:
    """Return the services that have a web port, or a route from a proxy outside the stack.

    The port of a service that another entry point forwards to is taken to be for debugging.
    """
    routed = {each.name: found for each in services if (found := _find_outer_route(stack, each))}
    found_by_name = dict(routed)
    for each in services:
        ports = list_web_ports(each)
        if ports and not _bypasses_proxy(stack, each, calls):
            found_by_name[each.name] = _describe_port(each, ports[0])
    # The file says that users call these, so a proxy must be in front if they have no port.
    called = {call.to for call in calls}
    for each in services:
        if read_role(each) == "app" and each.name not in called:
            stated = StackEntryPoint(each.name, None, each.entry.line, "its role is app")
            found_by_name.setdefault(each.name, stated)
    callees = group_by_key((call.source, call.to) for call in calls)
    explicit = group_by_key((x.source, x.to) for x in calls if x.confidence == CONFIDENCE_EXPLICIT)
    behind: set[str] = set()
    for name in sorted(
        found_by_name, key=lambda n: infer_service_role(stack.services[n]) != "proxy"
    ):
        if name not in behind:
            # Between two applications, `depends_on` often means that a browser calls both.
            is_front = name in routed or infer_service_role(stack.services[name]) == "proxy"
            graph = defaultdict(list, callees if is_front else explicit)
            behind |= find_reachable([name], graph.__getitem__) - {name, *routed}
    return [found_by_name[n] for n in stack.services if n in found_by_name and n not in behind]


def _bypasses_proxy(stack: Stack, service: StackService, calls: Sequence[StackCall]) -> bool:
    """Return whether a service's port bypasses a proxy whose routes show what users call."""
    if read_role(service) or infer_service_role(service) != "app" or find_router(service):
        return False
    is_named_for_users = is_named_like("web", service) or is_named_like("frontend", service)
    if is_named_for_users or _is_known_to_browsers(stack, service):
        return False
    sites = (x for x in stack.services.values() if infer_service_role(x) in _USER_FACING_ROLES)
    if any(each.has_tasks and _find_outer_route(stack, each) for each in sites):
        return True
    return any(
        proxy.lists_backends
        and any(call.source == name for call in calls)
        and any(port.published in _STANDARD_PORTS for port in stack.services[name].ports)
        for name, proxy in list_proxies(stack).items()
    )


def _describe_port(service: StackService, port: StackPort) -> StackEntryPoint:
    evidence = f"port {port.published or port.target} is published"
    return StackEntryPoint(service.name, port.published, port.node.line, evidence)


def _find_outer_route(stack: Stack, service: StackService) -> StackEntryPoint | None:
    """Return an entry point if a service has routing labels that no proxy in its stack reads."""
    router = find_router(service)
    if router is None or not _has_overlay(stack, service):
        return None
    if any(
        is_discovering_proxy(each) and stack.list_shared_networks(name, service.name)
        for name, each in stack.services.items()
    ):
        return None
    return StackEntryPoint(
        service.name, None, router.line, "it has a route for a proxy in another stack"
    )


def _guess_services_behind_proxy(
    stack: Stack, services: Sequence[StackService], calls: Sequence[StackCall]
) -> list[StackEntryPoint]:
    """Return the services that a tunnel, or a platform such as Dokploy, would forward to."""
    candidates = [
        each
        for each in services
        if is_named_like("web", each)
        or infer_service_role(each) == "proxy"
        or not (each.ports or is_singleton(each))
        if not each.ports or any(port.protocol == "tcp" for port in each.ports)
        if _has_overlay(stack, each)
    ]
    attached = [
        each for each in candidates if any(stack.is_external("networks", n) for n in each.networks)
    ]
    candidates = attached or candidates
    likely = [each for each in candidates if _is_front_end(each)]
    likely = likely or [each for each in candidates if _shows_web_server(each)]
    if not likely and (attached or len(candidates) == 1):
        likely = candidates
    names = {each.name for each in likely}
    called = {call.to for call in calls if call.source in names}
    evidence = (
        "a proxy can reach it on an external network"
        if attached
        else "no web port is published, so a platform's proxy is assumed to be in front"
    )
    outermost = [each for each in likely if each.name not in called] or likely
    return [StackEntryPoint(each.name, None, each.entry.line, evidence) for each in outermost]


def _is_front_end(service: StackService) -> bool:
    """Return whether a service without a published port looks like one that users call."""
    return bool(
        service.get_scalars_at_path("expose")
        or service.get_yaml_node_at_path("ports")  # Its variables may not be set.
        or infer_service_role(service) in ("proxy", "pages")
        or is_named_like("web", service)
        or is_named_like("frontend", service)
    )


def _shows_web_server(service: StackService) -> bool:
    """Return whether a service's preset, port variable or health check is that of a server."""
    return (
        "work.workers" in identify_service(service).facts
        or "PORT" in service.variables
        or "http://" in " ".join(service.health_test)
    )


def _find_public_data_store(
    stack: Stack, services: Sequence[StackService], graph: Sequence[StackCall]
) -> list[StackEntryPoint]:
    """Return the entry point of a stack that offers a data store to clients outside.

    If the store has an application, a worker or a source of telemetry in the stack, its port is
    for operators.
    """
    stores = [each for each in services if infer_service_role(each) in DATA_STORE_ROLES]
    is_used_inside = any(
        infer_service_role(stack.services[call.source]) not in (*DATA_STORE_ROLES, *_STORE_HELPERS)
        for call in graph
        if call.to in {each.name for each in stores}
    )
    for store in stores:
        port = pick_public_port(store)
        if port and not is_used_inside:
            return [_describe_port(store, port)]
    return []


def pick_public_port(service: StackService) -> StackPort | None:
    """Return the published port that a service's clients most likely connect to, if it has one.

    That is a web port, or any TCP port of a database, cache or broker.
    """
    is_store = infer_service_role(service) in ("database", "cache", "queue")
    ports = service.ports if is_store else list_web_ports(service)
    return next((port for port in ports if port.published and port.protocol == "tcp"), None)
