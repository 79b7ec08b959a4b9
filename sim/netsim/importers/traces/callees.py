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
    """The service and route that a call in a trace went to.

    Attributes:
        endpoint: The called service and route. A service without spans, such as a database, gets
            one route for each calling route, so that slow and fast queries stay apart.
        is_traced: Whether the called service records spans itself.
        broker: The message broker, if the call publishes a message that `endpoint` consumes.
    """

    endpoint: Endpoint
    is_traced: bool = True
    broker: str = ""


class CallTargetResolver:
    """Determines the route of each request in a trace and the service that each call went to.

    If a call's server span is missing, its target is taken from other calls to the same address.

    Attributes:
        systems: The product, such as "redis", of each service without spans. Empty if unknown.
    """

    def __init__(self, name_service: ServiceNamer) -> None:
        self.systems: dict[str, str] = {}
        self._routes: dict[tuple[str, int], RouteInference] = defaultdict(RouteInference)
        self._name_service = name_service
        self._learned: dict[tuple[object, ...], list[Endpoint]] = {}
        self._names_by_address: dict[tuple[str, str, str], str] = {}
        self._find_peer = lru_cache(maxsize=4096)(self._name_untraced_service)

    def record_url_path(self, span: Span) -> None:
        """Record the URL path of a span that has no route template, so that one can be inferred.

        Call this for all such spans before calling `assign_request_routes`.
        """
        self._routes[span.service, span.kind].observe(span.path)

    def assign_request_routes(self, requests: Sequence[Request]) -> None:
        """Set `endpoint` (the service, route and HTTP method) on each request of one trace.

        In `requests`, each request must come after the request that caused it.
        """
        for request in reversed(requests):
            request.endpoint = self._find_endpoint(request)

    def learn_call_targets(self, requests: Sequence[Request]) -> None:
        """Remember which service and route answered the calls to each address.

        This later identifies the target of calls whose server span is missing. `requests` must have
        been passed to `assign_request_routes`.
        """
        for call in (call for request in requests for call in request.calls if call.callees):
            endpoints = list(dict.fromkeys(each.endpoint for each in call.callees))
            exact, address = _build_call_target_keys(call.span)
            # A message can have several consumers, of which only some may be present.
            if len(endpoints) >= len(self._learned.get(exact, ())):
                self._learned[exact] = endpoints
            self._learned[address] = [Endpoint(endpoints[0].service, "")]

    def find_callees(self, caller: Endpoint, call: Call) -> list[Callee]:
        """Return the services and routes that received a call made by the route `caller`.

        There is usually one. A redirect, or a message with several consumers, gives more.
        """
        span = call.span
        is_message = span.kind == SpanKind.PRODUCER
        endpoints: Collection[Endpoint] = ()
        if call.callees:  # The attempts of a retried call count once.
            endpoints = {each.endpoint: None for each in call.callees}
            is_message |= call.callees[0].span.kind in (SpanKind.CONSUMER, SpanKind.LINK)
        elif is_message or not span.system:
            exact, address = _build_call_target_keys(span)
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
        if len(request.calls) == 1:
            # A proxy has the route of the backend to which it forwards the path.
            call = request.calls[0]
            if call.span.path == span.path and call.callees and call.callees[0].span.route:
                return Endpoint(span.service, *call.callees[0].endpoint[1:])
        routes = self._routes[
            span.service, SpanKind.CONSUMER if span.kind == SpanKind.LINK else span.kind
        ]
        return Endpoint(span.service, routes.find_route(span.path), span.method)

    def _name_untraced_service(
        self, caller: Endpoint, given: str, address: tuple[str, str, str]
    ) -> Callee:
        """Choose a name and route for a called service that records no spans, such as a database.

        Args:
            caller: The calling route.
            given: The name that the caller's span gives the service, or "".
            address: The service's product, host and port. Without `given`, the name is the host, or
                the product if the host is only an IP address or `localhost`.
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


def _build_call_target_keys(span: Span) -> tuple[tuple[object, ...], tuple[object, ...]]:
    """Return two dictionary keys for the target of a client span: an exact one and a general one.

    The general key is the host, port and queue name. The exact key adds the HTTP method and route.
    """
    address = span.host, span.port, span.destination
    return (*address, span.method, span.route or mask_identifiers(span.path)), address
