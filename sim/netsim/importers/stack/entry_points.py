"""Finds where requests enter a stack and which services they reach from there."""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field

from netsim.importers.stack.call_graph import CONFIDENCE_EXPLICIT, StackCall
from netsim.importers.stack.conventions import (
    find_router,
    get_pattern,
    is_for_operators,
    is_named_like,
    is_singleton,
    list_web_ports,
)
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import (
    identify_service,
    identify_software_from_settings,
    infer_service_role,
)
from netsim.importers.stack.service import StackPort, StackService
from netsim.importers.stack.translate import is_node_local_network

#: Roles of services that serve users.
_USER_FACING_ROLES = ("proxy", "app", "pages", "model")


@dataclass(frozen=True, slots=True)
class StackEntryPoint:
    """A service at which requests enter the stack.

    Attributes:
        service: The name of the service.
        port: The published port, or None if a proxy in another stack forwards the requests.
        line: The line of the stack file that shows this.
        evidence: Why the service is taken to be an entry point.
        is_background: Whether the service is a background worker that generates requests itself.
    """

    service: str
    port: int | None
    line: int
    evidence: str
    is_background: bool = False


@dataclass(slots=True)
class CallTree:
    """The acyclic part of the call graph that is reachable from the entry points.

    Attributes:
        entry_points: Where requests enter the stack.
        calls: The calls of each service that receives requests.
        cyclic_calls: The calls that were omitted because they close a cycle.
    """

    entry_points: list[StackEntryPoint]
    calls: dict[str, list[StackCall]] = field(default_factory=dict)
    cyclic_calls: list[StackCall] = field(default_factory=list)


def build_call_tree(stack: Stack, graph: Sequence[StackCall], pending: Collection[str]) -> CallTree:
    """Find the services at which requests enter a stack, and the calls that follow from there.

    `pending` names the services that no node can run.
    """
    running = {
        name
        for name, service in stack.services.items()
        if service.has_tasks and name not in pending and not service.mode.endswith("-job")
    }
    calls = [
        call
        for call in graph
        if call.kind != "background"
        and {call.source, call.to} <= running
        and stack.list_shared_networks(call.source, call.to)
    ]
    tree = CallTree(_find_entry_points(stack, calls, running))
    for entry_point in tree.entry_points:
        _add_reachable_calls_to_tree(entry_point.service, calls, tree, [])
    return tree


def _add_reachable_calls_to_tree(
    name: str, calls: Sequence[StackCall], tree: CallTree, ancestors: list[str]
) -> None:
    if name in tree.calls:
        return
    tree.calls[name] = []
    for call in calls:
        if call.source != name:
            continue
        if call.to in (*ancestors, name):
            tree.cyclic_calls.append(call)
            continue
        tree.calls[name].append(call)
        _add_reachable_calls_to_tree(call.to, calls, tree, [*ancestors, name])


def _find_entry_points(
    stack: Stack, calls: Sequence[StackCall], running: set[str]
) -> list[StackEntryPoint]:
    """Return the entry points for which the stack has the strongest kind of evidence."""
    services = [
        each
        for name, each in stack.services.items()
        if name in running
        # Without a published port or an overlay network, no simulated client can reach it.
        if each.ports or not all(is_node_local_network(stack, n) for n in each.networks)
    ]
    public = [each for each in services if _can_serve_users(stack, each)]
    return (
        _find_declared_entry_points(stack, public, calls)
        or _guess_services_behind_proxy(stack, public, calls)
        or [
            StackEntryPoint(
                each.name, None, each.entry.line, "it is a background worker", is_background=True
            )
            for each in services
            if infer_service_role(each) == "worker"
            and any(call.source == each.name for call in calls)
            and not any(call.to == each.name for call in calls)
        ]
        or _find_infrastructure_entry_points(stack, services)
    )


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
    return role in _USER_FACING_ROLES and not is_for_operators(service)


def _find_declared_entry_points(
    stack: Stack, services: Sequence[StackService], calls: Sequence[StackCall]
) -> list[StackEntryPoint]:
    """Return the services that have a web port, or a route from a proxy outside the stack.

    The port of a service that another entry point forwards to is taken to be for debugging.
    """
    routed = {each.name: found for each in services if (found := _find_outer_route(stack, each))}
    found_by_name = routed | {
        each.name: _describe_port(each, ports[0])
        for each in services
        if (ports := list_web_ports(each))
    }
    explicit = [call for call in calls if call.confidence == CONFIDENCE_EXPLICIT]
    behind: set[str] = set()
    for name in sorted(
        found_by_name, key=lambda n: infer_service_role(stack.services[n]) != "proxy"
    ):
        if name not in behind:
            # Between two applications, `depends_on` often means that a browser calls both.
            is_front = name in routed or infer_service_role(stack.services[name]) == "proxy"
            tree = CallTree([])
            _add_reachable_calls_to_tree(name, calls if is_front else explicit, tree, [])
            behind |= tree.calls.keys() - {name, *routed}
    return [found_by_name[n] for n in stack.services if n in found_by_name and n not in behind]


def _describe_port(service: StackService, port: StackPort) -> StackEntryPoint:
    evidence = f"port {port.published or port.target} is published"
    return StackEntryPoint(service.name, port.published, port.node.line, evidence)


def _find_outer_route(stack: Stack, service: StackService) -> StackEntryPoint | None:
    """Return an entry point if a service has routing labels that no proxy in its stack reads."""
    router = find_router(service)
    if router is None or any(
        _is_discovering_proxy(each) and stack.list_shared_networks(name, service.name)
        for name, each in stack.services.items()
    ):
        return None
    return StackEntryPoint(
        service.name, None, router.line, "it has a route for a proxy in another stack"
    )


def _is_discovering_proxy(service: StackService) -> bool:
    """Return whether a service is a proxy that gets its routes from the Docker API."""
    program = identify_service(service)
    has_socket = any(mount.source.endswith("docker.sock") for mount in service.mounts)
    return (
        program.role == "proxy"
        and service.has_tasks
        and (program.product == "traefik" or has_socket)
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
    ]
    attached = [
        each for each in candidates if any(stack.is_external("networks", n) for n in each.networks)
    ]
    candidates = attached or candidates
    likely = [
        each
        for each in candidates
        if each.get_scalars_at_path("expose")
        or each.get_yaml_node_at_path("ports")  # Its variables may not be set.
        or infer_service_role(each) in ("proxy", "pages")
        or is_named_like("web", each)
        or is_named_like("frontend", each)
    ] or candidates
    names = {each.name for each in likely}
    called = {call.to for call in calls if call.source in names}
    evidence = (
        "a proxy can reach it on an external network"
        if attached
        else "no web port is published, so a platform's proxy is assumed to be in front"
    )
    outermost = [each for each in likely if each.name not in called] or likely
    return [StackEntryPoint(each.name, None, each.entry.line, evidence) for each in outermost]


def _find_infrastructure_entry_points(
    stack: Stack, services: Sequence[StackService]
) -> list[StackEntryPoint]:
    """Return the entry points of a stack that has only dashboards or data stores to offer."""
    routed = [found for each in services if (found := _find_outer_route(stack, each))]
    if routed:
        return routed
    for service in services:
        port = pick_public_port(service)
        if not port:
            continue
        is_worker = infer_service_role(service) == "worker"
        if not (is_worker and identify_software_from_settings(service)):
            return [_describe_port(service, port)]
    return []


def pick_public_port(service: StackService) -> StackPort | None:
    """Return the published port that a service's clients most likely connect to, if it has one.

    That is a web port, or any TCP port of a database, cache or broker.
    """
    is_store = infer_service_role(service) in ("database", "cache", "queue")
    ports = service.ports if is_store else list_web_ports(service)
    return next((port for port in ports if port.published and port.protocol == "tcp"), None)
