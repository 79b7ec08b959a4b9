"""Finds where requests enter a stack and which services they reach from there."""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field

from netsim.importers.stack.call_graph import StackCall
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import (
    identify_software_from_settings,
    infer_service_role,
)
from netsim.importers.stack.service import StackPort, StackService

#: Roles of services that serve users.
_USER_FACING_ROLES = ("proxy", "app", "pages", "model")
#: Ports that users typically connect to, the most likely first.
_COMMON_WEB_PORTS = (80, 443, 8080, 8443, 8000, 3000)
#: Names of services that are likely to be the public one if a stack publishes no port.
_WEB_SERVICE_NAME_PATTERN = re.compile(r"web|app|api|front|server|site|www|ui$|http", re.IGNORECASE)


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
    services = {name: service for name, service in stack.services.items() if name in running}
    called = {call.to for call in calls}
    ported = [
        StackEntryPoint(name, port.published, port.node.line, f"port {port.published} is published")
        for name, service in services.items()
        if infer_service_role(service) in _USER_FACING_ROLES
        and (port := pick_public_port(service)) is not None
    ]
    first = [candidate for candidate in ported if candidate.service not in called] or ported
    if first:
        return first
    for reach in (_find_traefik_entry_point, _find_external_network_entry_point):
        entry_points = [
            candidate
            for name, service in services.items()
            if (candidate := reach(stack, name, service)) is not None
        ]
        outer = [
            candidate for candidate in entry_points if candidate.service not in called
        ] or entry_points
        if outer:
            return outer
    uncalled = [service for name, service in services.items() if name not in called]
    return (
        _find_services_behind_platform_proxy(uncalled)
        or [
            StackEntryPoint(
                each.name, None, each.entry.line, "it is a background worker", is_background=True
            )
            for each in uncalled
            if infer_service_role(each) == "worker" and any(c.source == each.name for c in calls)
        ]
        or [
            StackEntryPoint(
                name, port.published, port.node.line, f"port {port.published} is published"
            )
            for name, service in services.items()
            if (port := pick_public_port(service)) is not None
            and not (
                infer_service_role(service) == "worker" and identify_software_from_settings(service)
            )
        ][:1]
    )


def _find_services_behind_platform_proxy(services: Sequence[StackService]) -> list[StackEntryPoint]:
    """Return the services that a platform such as Dokploy or CapRover would forward requests to.

    A service that publishes ports, but none for TCP, is not taken to be a web application.
    """
    candidates = [
        service
        for service in services
        if infer_service_role(service) in _USER_FACING_ROLES
        and (not service.ports or any(port.protocol == "tcp" for port in service.ports))
    ]
    likely = [
        service
        for service in candidates
        if service.get_scalars_at_path("expose")
        or infer_service_role(service) == "proxy"
        or _WEB_SERVICE_NAME_PATTERN.search(service.name)
    ]
    evidence = "no port is published, so a platform's proxy is assumed to be in front"
    return [
        StackEntryPoint(each.name, None, each.entry.line, evidence) for each in likely or candidates
    ]


def pick_public_port(service: StackService) -> StackPort | None:
    """Return the published TCP port of a service that users most likely connect to.

    Common web ports such as 80 and 443 are preferred. Returns None if the service publishes no TCP
    port.
    """
    ports = [port for port in service.ports if port.published and port.protocol == "tcp"]
    return min(
        ports,
        key=lambda p: (
            _COMMON_WEB_PORTS.index(p.published) if p.published in _COMMON_WEB_PORTS else 99
        ),
        default=None,
    )


def _find_traefik_entry_point(
    stack: Stack, name: str, service: StackService
) -> StackEntryPoint | None:
    """Detect whether a service gets external requests from a Traefik proxy in another stack.

    Returns a `StackEntryPoint` if the service has Traefik routing labels, and None otherwise.
    """
    for key, node in service.get_mapping_at_path("deploy", "labels").items():
        if key.startswith("traefik.") and ("rule" in key or key.endswith("port")):
            return StackEntryPoint(
                name, None, node.line, "it has labels for a Traefik in another stack"
            )
    return None


def _find_external_network_entry_point(
    stack: Stack, name: str, service: StackService
) -> StackEntryPoint | None:
    """Detect whether a proxy in another stack can forward external requests to a service.

    Returns a `StackEntryPoint` if the service is user-facing and is attached to an external
    network. Returns None otherwise.
    """
    outer = [
        entry.line
        for network, entry in service.networks.items()
        if stack.is_external("networks", network)
    ]
    if infer_service_role(service) not in _USER_FACING_ROLES or not outer:
        return None
    return StackEntryPoint(name, None, outer[0], "a proxy can reach it on an external network")
