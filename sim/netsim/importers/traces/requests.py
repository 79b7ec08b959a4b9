"""Turns the spans of one trace into the requests that services handled and the calls they made.

Instrumentations often record one call as several spans, so counting spans gives too many calls.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from netsim.importers.traces.spans import Span, SpanKind

#: Node.js rounds the start of a span down to a whole millisecond. Other times are exact to 1 us.
MILLISECOND_CLOCK_RESOLUTION_NS = 1_000_000
FINE_CLOCK_RESOLUTION_NS = 2000
#: The commands of one Redis pipeline or transaction have separate spans with these operations.
_PIPELINE_OPERATIONS = ("pipeline", "multi")
_REQUEST_HANDLER_SPAN_KINDS = (SpanKind.SERVER, SpanKind.CONSUMER, SpanKind.LINK)
#: A span of these kinds handles a request if its parent is in another service.
_POSSIBLE_HANDLER_SPAN_KINDS = (SpanKind.INTERNAL, SpanKind.PRODUCER)


class Endpoint(NamedTuple):
    """A service, route and HTTP method in a trace, such as `("cart", "/items/{id}", "GET")`.

    `route` is empty if it is unknown. `method` is empty for protocols other than HTTP.
    """

    service: str
    route: str
    method: str = ""


@dataclass(slots=True, eq=False)
class Call:
    """One outgoing call in a trace, from one service to another, including its retries.

    Attributes:
        span: The client span of the last attempt. If the caller records no client spans, as with
            some proxies, this is the callee's server span.
        start_ns: When the first attempt started, by the caller's clock.
        end_ns: When the last attempt ended.
        callees: The requests that the call caused in services that record spans.
        attempt_count: The number of attempts that the caller's spans show.
        transport: For a published message, the client span of the command sent to the broker.
    """

    span: Span
    start_ns: int
    end_ns: int
    callees: list[Request] = field(default_factory=list)
    attempt_count: int = 1
    transport: Span | None = None


@dataclass(slots=True, eq=False)
class Request:
    """One request or queue message in a trace, as handled by one service.

    Attributes:
        span: The server or consumer span.
        caller: The call that caused the request, or None if the trace does not contain it.
        is_orphan: Whether a span between the request and the root of its trace is missing.
        calls: The outgoing calls, sorted by start time.
        connection_spans: The spans of connection setup, waits for a connection pool, and
            housekeeping statements of database drivers.
        endpoint: The service and route. Empty until `CallTargetResolver.assign_request_routes` sets
            it.
    """

    span: Span
    caller: Call | None
    is_orphan: bool
    calls: list[Call] = field(default_factory=list)
    connection_spans: list[Span] = field(default_factory=list)
    endpoint: Endpoint = Endpoint("", "")


def get_clock_resolution_ns(span: Span) -> int:
    """Return by how much a span's times can be off, compared with other spans of its process."""
    return (
        FINE_CLOCK_RESOLUTION_NS
        if span.start_ns % MILLISECOND_CLOCK_RESOLUTION_NS
        else MILLISECOND_CLOCK_RESOLUTION_NS
    )


def find_requests(spans: Sequence[Span]) -> tuple[list[Request], int]:
    """Find the requests in the spans of one trace.

    Returns:
        The requests, each after its caller, and the number of spans whose parent is missing.
    """
    children = _group_spans_by_parent(spans)
    requests: list[Request] = []
    roots = children.pop(None, [])
    pending: list[tuple[Span, Request | None, Call | None, bool]] = [
        (span, None, None, bool(span.parent_id or span.link)) for span in roots
    ]
    while pending:
        span, request, call, is_orphan = pending.pop()
        is_remote = request is not None and span.service != request.span.service
        if span.kind in _REQUEST_HANDLER_SPAN_KINDS or (
            is_remote and span.kind in _POSSIBLE_HANDLER_SPAN_KINDS
        ):
            if request is None or call or is_remote or span.kind != request.span.kind:
                request = _start_request(span, request, call, is_orphan=is_orphan)
                requests.append(request)
            elif span.route and not request.span.route:  # A framework inside an HTTP server.
                request.span = request.span._replace(route=span.route)
            call = None
        elif request is not None and span.kind in (SpanKind.CONNECTION, SpanKind.SESSION):
            request.connection_spans.append(span)
            continue
        elif request is not None and span.kind != SpanKind.INTERNAL:
            call = _add_call(span, request, call)
        for child in children.pop((span.id, span.kind), ()):
            pending.append((child, request, call, is_orphan))
    for request in requests:
        if len(request.calls) > 1:
            request.calls = _merge_spans_of_same_call(request.calls)
    return requests, sum(bool(span.parent_id) for span in roots)


def _group_spans_by_parent(spans: Sequence[Span]) -> dict[tuple[str, int] | None, list[Span]]:
    """Map the ID and kind of each span to its children, and None to the spans without a parent.

    Repeated spans are dropped. If a client and a server span share an ID, as in Zipkin, the server
    span becomes the child of the client span and the parent of the ID's children.
    """
    unique = {(span.id, span.kind): span for span in spans}
    parents = {key[0]: key for key in unique} | {
        key[0]: key for key in unique if key[1] == SpanKind.SERVER
    }
    children: dict[tuple[str, int] | None, list[Span]] = defaultdict(list)
    for span in unique.values():
        client = span.id, SpanKind.CLIENT
        is_shared = span.kind == SpanKind.SERVER and client in unique
        children[client if is_shared else parents.get(span.parent_id)].append(span)
    return children


def _start_request(
    span: Span, parent: Request | None, call: Call | None, *, is_orphan: bool
) -> Request:
    if parent is not None and call is None:  # Some proxies, such as Caddy, have no client spans.
        call = Call(span, span.start_ns, span.end_ns)
        parent.calls.append(call)
    request = Request(span, call, is_orphan)
    if call is not None:
        call.callees.append(request)
    return request


def _add_call(span: Span, request: Request, outer: Call | None) -> Call:
    """Record a client or producer span as an outgoing call of `request`, and return the call.

    `outer` is the call of an ancestor span, if any. If it is still in progress, the two count once:
    a published message keeps `outer`, while a wrapper such as an ORM is replaced.
    """
    if outer is not None and span.start_ns < outer.end_ns:
        if outer.span.kind == SpanKind.PRODUCER:
            outer.transport = span if span.system else outer.transport
            return outer
        # A wrapper, such as an ORM, is replaced by the round trips that it makes.
        if not outer.callees and outer in request.calls:
            request.calls.remove(outer)
    request.calls.append(Call(span, span.start_ns, span.end_ns))
    return request.calls[-1]


def _merge_spans_of_same_call(calls: list[Call]) -> list[Call]:
    """Sort calls by their start, and merge duplicate instrumentation, pipelines and retries."""
    merged: list[Call] = []
    latest: dict[tuple[str, str, str, int], Call] = {}
    for call in sorted(calls, key=lambda call: (call.start_ns, -call.end_ns)):
        span = call.span
        peer = span.system, span.host, span.port, span.url_hash
        previous = latest.get(peer)
        if previous is not None and _is_same_round_trip(previous, span):
            previous.span = span
            previous.end_ns = max(previous.end_ns, span.end_ns)
            previous.callees += call.callees
        elif previous is not None and _is_retry(previous.span, span):
            previous.span = span
            previous.end_ns = span.end_ns
            previous.attempt_count += 1
            previous.callees += call.callees
        else:
            latest[peer] = call
            merged.append(call)
    return merged


def _is_same_round_trip(call: Call, later: Span) -> bool:
    first = call.span
    margin_ns = get_clock_resolution_ns(later)
    if first.operation in _PIPELINE_OPERATIONS and later.operation == first.operation:
        return later.start_ns < call.end_ns + margin_ns
    is_inside = later.start_ns < call.end_ns and later.end_ns <= call.end_ns + margin_ns
    return is_inside and first.scope != later.scope and not call.callees


def _is_retry(first: Span, later: Span) -> bool:
    is_same_request = (first.method, first.route) == (later.method, later.route) and (
        later.url_hash or later.route
    )
    is_after = later.start_ns > first.end_ns - get_clock_resolution_ns(later)
    return bool(first.has_failed and is_after and (is_same_request or later.is_resend))
