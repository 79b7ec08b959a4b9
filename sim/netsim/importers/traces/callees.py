"""Names the route of each request, and finds the service that each call went to."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Collection, Sequence
from functools import lru_cache
from typing import NamedTuple

from netsim.importers.traces.requests import Call, Endpoint, Request
from netsim.importers.traces.routes import (
    RouteInference,
    mask_identifiers,
    normalize_route_template,
)
from netsim.importers.traces.spans import Span, SpanKind

#: Receives the name of a service or host in the traces, and the product if it is a database or a
#: broker. Returns the name of the service in the scenario.
ServiceNamer = Callable[[str, str], str]
#: Further services without spans are combined, such as the sites that a crawler visits.
MAX_UNTRACED_SERVICES = 100
_UNNAMED_HOST_PATTERN = re.compile(r"|localhost|[\d.]+|.*[:/].*")


class Callee(NamedTuple):
    """The target of a call.

    Attributes:
        endpoint: The called route. A service without spans has a route for each of its callers,
            so that slow and fast queries stay apart.
        is_traced: Whether the service records spans itself.
        broker: The broker, if the call publishes a message that `endpoint` consumes.
    """

    endpoint: Endpoint
    is_traced: bool = True
    broker: str = ""


class CalleeDirectory:
    """Learns from complete calls where an address leads, to resolve calls that lost their callee.

    Attributes:
        systems: The product, such as "redis", of each service without spans. Empty if unknown.
    """

    def __init__(self, name_service: ServiceNamer) -> None:
        self.systems: dict[str, str] = {}
        self._routes: dict[tuple[str, int], RouteInference] = defaultdict(RouteInference)
        self._name_service = name_service
        self._learned: dict[tuple[object, ...], list[Endpoint]] = {}
        self._names_by_address: dict[tuple[str, str, str], str] = {}
        self._find_peer = lru_cache(maxsize=4096)(self._name_peer)

    def observe_path(self, span: Span) -> None:
        """Count the path of a span that states no route. All must be counted before naming."""
        self._routes[span.service, span.kind].observe(span.path)

    def name_requests(self, requests: Sequence[Request]) -> None:
        """Set the endpoint of each request of a trace. Callers must precede their callees."""
        for request in reversed(requests):
            request.endpoint = self._find_endpoint(request)

    def learn_targets(self, requests: Sequence[Request]) -> None:
        """Remember where the calls of named requests led."""
        for call in (call for request in requests for call in request.calls if call.callees):
            endpoints = list(dict.fromkeys(each.endpoint for each in call.callees))
            exact, address = _list_lookup_keys(call.span)
            # A message can have several consumers, of which only some may be present.
            if len(endpoints) >= len(self._learned.get(exact, ())):
                self._learned[exact] = endpoints
            self._learned[address] = [Endpoint(endpoints[0].service, "")]

    def find_callees(self, caller: Endpoint, call: Call) -> list[Callee]:
        """Return the targets of a call: one, except after a redirect or for several consumers."""
        span = call.span
        is_message = span.kind == SpanKind.PRODUCER
        endpoints: Collection[Endpoint] = ()
        if call.callees:  # The attempts of a retried call count once.
            endpoints = {each.endpoint: None for each in call.callees}
            is_message |= call.callees[0].span.kind in (SpanKind.CONSUMER, SpanKind.LINK)
        elif is_message or not span.system:
            exact, address = _list_lookup_keys(span)
            is_addressed = exact not in self._learned and span.host and not is_message
            endpoints = self._learned.get(address if is_addressed else exact, ())
        if endpoints and not is_message:
            return [Callee(endpoint) for endpoint in endpoints]
        span = call.transport or span
        # Some applications record the calls of a database client under the database's name.
        is_named = span.kind == SpanKind.CLIENT and span.service != caller.service
        given = span.service if is_named else span.peer_service
        default = "broker" if is_message else "external"
        peer = self._find_peer(caller, given, (span.system or default, span.host, span.port))
        return [Callee(each, broker=peer.endpoint.service) for each in endpoints] or [peer]

    def _find_endpoint(self, request: Request) -> Endpoint:
        span = request.span
        if span.route:
            return Endpoint(span.service, normalize_route_template(span.route), span.method)
        if len(request.calls) == 1 and (call := request.calls[0]).span.path == span.path:
            # A proxy has the route of the backend to which it forwards the path.
            for callee in call.callees[:1]:
                if callee.span.route:
                    return Endpoint(span.service, *callee.endpoint[1:])
        routes = self._routes[
            span.service, SpanKind.CONSUMER if span.kind == SpanKind.LINK else span.kind
        ]
        return Endpoint(span.service, routes.find_route(span.path), span.method)

    def _name_peer(self, caller: Endpoint, given: str, address: tuple[str, str, str]) -> Callee:
        """Name a service without spans after its host or product. An IP address is never used.

        `given` is the caller's name for it, and `address` holds its product, host and port.
        """
        product, host, _ = address
        known = self._names_by_address
        given = given or ("" if _UNNAMED_HOST_PATTERN.fullmatch(host) else host)
        if not given and address not in known and len(known) < MAX_UNTRACED_SERVICES:
            count = sum(other[0] == product for other in known)
            known[address] = f"{product}-{count + 1}" if count else product
        name = self._name_service(given or known.get(address, product), product)
        if name not in self.systems and len(self.systems) >= MAX_UNTRACED_SERVICES:
            name = self._name_service(product, product)
        self.systems.setdefault(name, "" if product in ("broker", "external") else product)
        route = f"/{caller.service}{caller.route}".rstrip("/")
        return Callee(Endpoint(name, route, caller.method), is_traced=False)


def _list_lookup_keys(span: Span) -> tuple[tuple[object, ...], tuple[object, ...]]:
    """Return keys that identify the target of a client span: with its route, and without."""
    address = span.host, span.port, span.destination
    return (*address, span.method, span.route or mask_identifiers(span.path)), address
