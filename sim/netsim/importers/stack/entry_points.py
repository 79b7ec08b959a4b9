"""Finds where requests enter a stack and which services they reach from there."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from netsim.importers.stack.call_graph import StackCall
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.roles import role_of
from netsim.importers.stack.service import Port, StackService

#: Roles of services that serve users.
_ANSWERING = ("proxy", "app", "pages", "model")
#: Ports that users typically connect to, the most likely first.
_USUAL = (80, 443, 8080, 8443, 8000, 3000)


@dataclass(frozen=True, slots=True)
class Entrance:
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
    why: str
    alone: bool = False


@dataclass(slots=True)
class CallTree:
    """The acyclic part of the call graph that is reachable from the entry points.

    Attributes:
        entry_points: Where requests enter the stack.
        calls: The calls of each service that receives requests.
        cyclic_calls: The calls that were omitted because they close a cycle.
    """

    entrances: list[Entrance]
    calls: dict[str, list[StackCall]] = field(default_factory=dict)
    circles: list[StackCall] = field(default_factory=list)


def call_tree(stack: Stack, graph: Sequence[StackCall]) -> CallTree:
    """Find the entry points of a stack and follow the calls from there."""
    running = {
        name
        for name, service in stack.services.items()
        if service.count or "global" in service.mode
    }
    calls = [
        call
        for call in graph
        if call.kind != "background"
        and {call.source, call.to} <= running
        and stack.shared_networks(call.source, call.to)
    ]
    tree = CallTree(_entrances(stack, calls, running))
    for entrance in tree.entrances:
        _follow(entrance.service, calls, tree, [])
    return tree


def _follow(name: str, calls: Sequence[StackCall], tree: CallTree, behind: list[str]) -> None:
    if name in tree.calls:
        return
    tree.calls[name] = []
    for call in calls:
        if call.source != name:
            continue
        if call.to in (*behind, name):
            tree.circles.append(call)
            continue
        tree.calls[name].append(call)
        _follow(call.to, calls, tree, [*behind, name])


def _entrances(stack: Stack, calls: Sequence[StackCall], running: set[str]) -> list[Entrance]:
    services = {name: service for name, service in stack.services.items() if name in running}
    called = {call.to for call in calls}
    ported = [
        Entrance(name, port.published, port.node.line, f"port {port.published} is published")
        for name, service in services.items()
        if role_of(service) in _ANSWERING and (port := users_port(service)) is not None
    ]
    first = [one for one in ported if one.service not in called] or ported
    if first:
        return first
    for reach in (_labelled, _shown):
        entrances = [
            one
            for name, service in services.items()
            if (one := reach(stack, name, service)) is not None
        ]
        outer = [one for one in entrances if one.service not in called] or entrances
        if outer:
            return outer
    workers = [one for one in services if role_of(services[one]) == "app" and one not in called]
    working = [one for one in workers if any(call.source == one for call in calls)]
    if working:
        return [
            Entrance(one, None, services[one].entry.line, "it is a background worker", alone=True)
            for one in working
        ]
    return [
        Entrance(name, port.published, port.node.line, f"port {port.published} is published")
        for name, service in services.items()
        if (port := users_port(service)) is not None
    ][:1]


def users_port(service: StackService) -> Port | None:
    """Return the published TCP port that users most likely connect to, or None."""
    ports = [port for port in service.ports if port.published and port.protocol == "tcp"]
    return min(
        ports,
        key=lambda p: _USUAL.index(p.published) if p.published in _USUAL else 99,
        default=None,
    )


def _labelled(stack: Stack, name: str, service: StackService) -> Entrance | None:
    """Return an entry point if the service has labels for a Traefik in another stack."""
    for key, node in service.pairs("deploy", "labels").items():
        if key.startswith("traefik.") and ("rule" in key or key.endswith("port")):
            return Entrance(name, None, node.line, "it has labels for a Traefik in another stack")
    return None


def _shown(stack: Stack, name: str, service: StackService) -> Entrance | None:
    """Return an entry point if a proxy can reach the service on an external network."""
    outer = [
        entry.line
        for network, entry in service.networks.items()
        if stack.is_external("networks", network)
    ]
    if role_of(service) not in _ANSWERING or not outer:
        return None
    return Entrance(name, None, outer[0], "a proxy can reach it on an external network")
