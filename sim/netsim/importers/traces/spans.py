"""Reduces a span of any format and naming convention to the facts that the import needs."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import lru_cache
from typing import Any, NamedTuple

from netsim.core.data_files import load_data_table

_RULES = load_data_table("traces.yaml")
#: The fact, such as "method", that each known attribute holds.
CANONICAL_SPAN_ATTRIBUTE_NAMES = {
    attribute: fact for fact, names in _RULES["attributes"]["names"].items() for attribute in names
}
(
    _CONNECTION_SPAN_NAME_PATTERN,
    _HOUSEKEEPING_STATEMENT_PATTERN,
    _SESSION_SETUP_STATEMENT_PATTERN,
    _IN_PROCESS_DATABASE_PATTERN,
) = (
    re.compile("|".join(_RULES[name]["patterns"]), re.IGNORECASE)
    for name in (
        "connection_spans",
        "housekeeping_statements",
        "session_statements",
        "in_process_databases",
    )
)
_URL_PATTERN = re.compile(r"(?:\w+://)?(?:[^/@]*@)?([^/?#]*)([^?#]*)")
_HTTP_SPAN_NAME_PATTERN = re.compile(
    r"(?:\w+ )?(GET|HEAD|POST|PUT|PATCH|DELETE)(?::? (\S+))?", re.I
)
_SAMPLING_THRESHOLD_PATTERN = re.compile(r"\bot=(?:[^,]*;)?th:([0-9a-f]{1,14})")
_PUBLISH_OPERATIONS = ("publish", "send", "apply_async")


class SpanKind:
    """The role of a span in a trace. The first five values are OpenTelemetry's span kinds.

    Attributes:
        CONNECTION: Connection setup, a wait for a pool, or a database driver's housekeeping.
        SESSION: A statement that a database driver sends only on a new connection.
        LINK: A copy of a consumer span, placed in the trace of the producer that it links to.
    """

    INTERNAL, SERVER, CLIENT, PRODUCER, CONSUMER, CONNECTION, SESSION, LINK = range(1, 9)


_KIND_BY_NAME = {
    f"{prefix}{name}": getattr(SpanKind, name)
    for name in ("SERVER", "CLIENT", "PRODUCER", "CONSUMER")
    for prefix in ("", "SPAN_KIND_")
} | {str(kind): kind for kind in range(SpanKind.SERVER, SpanKind.CONSUMER + 1)}


class Span(NamedTuple):
    """One operation in a trace. Text that is not known is empty.

    Attributes:
        trace_id: The ID of its trace, in hexadecimal without leading zeros.
        id: Its ID. In Zipkin, a client and a server span can share one.
        parent_id: The ID of its parent.
        start_ns: Its start by the clock of its service, in Unix time.
        end_ns: Its end by the same clock.
        kind: A `SpanKind`.
        service: The service that recorded it.
        instance: The container or machine that recorded it.
        scope: The instrumentation library that recorded it.
        method: The HTTP method.
        route: The route template, RPC method or job name that the framework states.
        path: The URL path, or else the span's name.
        url_hash: Equal for requests to the same URL, including its query. 0 without a URL.
        host: The host name or IP address that a client connects to.
        port: The port that a client connects to.
        peer_port: The port at the other end, which for a server is its client's source port.
        peer_service: The name that a client has for the service it calls.
        system: The database or broker product, such as "postgresql".
        operation: The first word of a database operation, such as "select".
        destination: The queue or topic of a message.
        status: The HTTP status, or 0.
        has_failed: Whether it ended with an error other than an HTTP 4xx status.
        is_resend: Whether the client marks it as a retry.
        sampling_probability: The probability with which its trace was kept, or 0 if not stated.
        link: The trace ID and span ID of the span that it links to.
    """

    trace_id: str
    id: str
    parent_id: str
    start_ns: int
    end_ns: int
    kind: int
    service: str
    instance: str
    scope: str
    method: str
    route: str
    path: str
    url_hash: int
    host: str
    port: str
    peer_port: str
    peer_service: str
    system: str
    operation: str
    destination: str
    status: int
    has_failed: bool
    is_resend: bool
    sampling_probability: float
    link: tuple[str, str] | None


def build_span(
    ids: tuple[str, str, str],
    times_ns: tuple[int, int],
    name: str,
    attributes: tuple[Any, ...],
    link: tuple[str, str] | None = None,
) -> Span:
    """Interpret a decoded span.

    Args:
        ids: The IDs of the trace, the span and its parent.
        times_ns: The start and the end in Unix time.
        name: The span's name.
        attributes: A function, followed by its hashable arguments. It returns the attributes of the
            span and its process, under their names in `CANONICAL_SPAN_ATTRIBUTE_NAMES`. It is not
            called if a recent span had the same arguments.
        link: The trace ID and span ID of the first span that it links to.

    Raises:
        ValueError: An ID or a time is missing or invalid.
    """
    if not (ids[0] and ids[1] and 0 < times_ns[0] <= times_ns[1] < 1 << 63):
        raise ValueError("a span needs IDs and times")
    fields = _derive_span_fields(name, not ids[2], attributes)
    return tuple.__new__(Span, (*ids, *times_ns, *fields, link))


@lru_cache(maxsize=512)  # Most spans, such as those of queries, differ only in IDs and times.
def _derive_span_fields(name: str, is_root: bool, attributes: tuple[Any, ...]) -> tuple[Any, ...]:  # noqa: FBT001
    """Derive the fields of a `Span` from `kind` to `sampling_probability`. See `build_span`."""
    facts = attributes[0](*attributes[1:])
    get = facts.get
    method = str(get("method", ""))
    path = str(get("path", ""))
    route = _find_route(facts)
    host = str(get("host", ""))
    port = str(get("port") or get("peer_port") or "")
    url = str(get("url") or path)
    parts = _URL_PATTERN.match(url) if "url" in facts else None
    if parts:
        host = host or parts[1]
        path = path or parts[2]
    hostname, _, host_port = host.rpartition(":")
    if hostname and host_port.isdecimal():
        host = hostname
        port = host_port
    named = None if method and path else _HTTP_SPAN_NAME_PATTERN.fullmatch(name)
    if named:
        method = method or named[1]
        path = path or named[2] or "/"
    code = str(get("status", ""))
    status = int(code[:3]) if code.isdecimal() else 0
    has_error = get("error") not in (None, False, "false") or get("status_code") == "ERROR"
    return (
        _find_kind(name, facts, is_root=is_root),
        str(get("service") or "unknown"),
        str(get("container") or get("machine") or ""),
        str(get("scope", "")),
        method.upper(),
        route,
        (path or name).partition("?")[0],
        hash((url, get("query"))) if url else 0,
        host or str(get("peer_ip", "")),
        port,
        str(get("peer_port") or ""),
        str(get("peer_service", "")),
        str(get("system", "")).lower(),
        "" if method else str(get("operation") or name).partition(" ")[0].lower()[:30],
        str(get("destination", "")),
        status,
        status >= 500 or (has_error and not 400 <= status < 500),
        get("resend_count") not in (None, 0, "0"),
        _find_sampling_probability(facts),
    )


def _find_route(facts: Mapping[str, Any]) -> str:
    if "rpc_method" in facts:
        return f"/{facts.get('rpc_service', '')}/{facts['rpc_method']}".replace("//", "/")
    route = str(facts.get("route") or facts.get("job") or "")
    return "" if route in ("*", "/*", "/**") else route  # A catch-all handler says nothing.


def _find_kind(name: str, facts: Mapping[str, Any], *, is_root: bool) -> int:
    """Return the `SpanKind` of a span. If it states none, its attributes decide."""
    kind: int = _KIND_BY_NAME.get(str(facts.get("kind")).upper(), SpanKind.INTERNAL)
    if kind in (SpanKind.SERVER, SpanKind.CONSUMER, SpanKind.PRODUCER):
        return kind
    if operation := facts.get("message_operation"):
        if operation in _PUBLISH_OPERATIONS:
            return SpanKind.PRODUCER
        return SpanKind.CONSUMER if operation in ("process", "run") else SpanKind.INTERNAL
    if "system" in facts and "destination" not in facts:
        statement = str(facts.get("statement") or name).lstrip()
        if _IN_PROCESS_DATABASE_PATTERN.fullmatch(str(facts["system"])):
            return SpanKind.INTERNAL
        if _SESSION_SETUP_STATEMENT_PATTERN.match(statement):
            return SpanKind.SESSION
        if _HOUSEKEEPING_STATEMENT_PATTERN.match(statement):
            return SpanKind.CONNECTION
        kind = SpanKind.CLIENT
    if kind == SpanKind.INTERNAL and "destination" in facts and not is_root:
        return SpanKind.PRODUCER  # Or a consumer, if its parent is in another service.
    if kind == SpanKind.INTERNAL:
        return SpanKind.SERVER if is_root and "method" in facts else kind
    return SpanKind.CONNECTION if _CONNECTION_SPAN_NAME_PATTERN.fullmatch(name) else kind


def _find_sampling_probability(facts: Mapping[str, Any]) -> float:
    """Return the probability with which a span's trace was sampled, or 0 if it is not stated.

    `facts` holds the span's attributes, including OpenTelemetry's trace state or Jaeger's tags.
    """
    state = facts.get("trace_state")
    match = _SAMPLING_THRESHOLD_PATTERN.search(state) if state else None
    if match:
        return 1 - int(match[1], 16) / (1 << 4 * len(match[1]))
    if facts.get("sampler") == "probabilistic":
        return float(facts.get("sampler_parameter", 0))
    return float(facts.get("sampler") == "const")
