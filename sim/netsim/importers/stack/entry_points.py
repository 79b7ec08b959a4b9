"""Where users come into a stack, and which way their requests take from there."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from netsim.importers.stack.call_graph import StackCall
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.roles import role_of
from netsim.importers.stack.service import Port, StackService

#: Programs that answer users.
_ANSWERING = ("proxy", "app", "pages", "model")
#: Ports that users ask first.
_USUAL = (80, 443, 8080, 8443, 8000, 3000)


@dataclass(frozen=True, slots=True)
class Entrance:
    """A service that users reach. ``port``: published; None where something in front of the stack brings them. ``line``: what says so.
    ``alone``: nobody asks it, it works by itself."""

    service: str
    port: int | None
    line: int
    why: str
    alone: bool = False


@dataclass(slots=True)
class CallTree:
    """``entrances``, and the calls that requests from there lead to, without circles. ``circles``: what was left out for that."""

    entrances: list[Entrance]
    calls: dict[str, list[StackCall]] = field(default_factory=dict)
    circles: list[StackCall] = field(default_factory=list)

    @property
    def asked(self) -> list[str]:
        """Every service that gets requests."""
        return list(self.calls)


def call_tree(stack: Stack, graph: Sequence[StackCall]) -> CallTree:
    """Entrances and calls of a stack."""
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
            Entrance(one, None, services[one].entry.line, "it asks others by itself", True)
            for one in working
        ]
    return [
        Entrance(name, port.published, port.node.line, f"port {port.published} is published")
        for name, service in services.items()
        if (port := users_port(service)) is not None
    ][:1]


def users_port(service: StackService) -> Port | None:
    """The published port that users ask; TLS and plain ones lead to the same."""
    ports = [port for port in service.ports if port.published and port.protocol == "tcp"]
    return min(
        ports,
        key=lambda p: _USUAL.index(p.published) if p.published in _USUAL else 99,
        default=None,
    )


def _labelled(stack: Stack, name: str, service: StackService) -> Entrance | None:
    """Traefik labels without a Traefik: one of another stack brings users."""
    for key, node in service.pairs("deploy", "labels").items():
        if key.startswith("traefik.") and ("rule" in key or key.endswith("port")):
            return Entrance(name, None, node.line, "it has labels for a Traefik of another stack")
    return None


def _shown(stack: Stack, name: str, service: StackService) -> Entrance | None:
    """On a network of other stacks, where a proxy finds it."""
    outer = [
        entry.line
        for network, entry in service.networks.items()
        if stack.is_external("networks", network)
    ]
    if role_of(service) not in _ANSWERING or not outer:
        return None
    return Entrance(
        name, None, outer[0], "it is on a network of other stacks, where a proxy may find it"
    )
