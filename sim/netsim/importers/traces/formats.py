"""Decodes the spans in one record of OTLP JSON, OTLP protobuf, Jaeger JSON or Zipkin v2 JSON."""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import lru_cache, partial
from operator import attrgetter
from typing import Any

from google.protobuf.message import DecodeError
from msgspec import Raw, defstruct
from msgspec.json import Decoder
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData

from netsim.importers.traces.spans import CANONICAL_SPAN_ATTRIBUTE_NAMES, Span, build_span

#: Decodes one span when it is called, so that a malformed span does not affect its neighbors.
SpanDecoder = Callable[[], Span]
Facts = Mapping[str, Any]
_OTLP_ERROR_STATUSES = (2, "STATUS_CODE_ERROR")
_NS_PER_US = 1000


def _define_json_object(*keys: str, **type_by_key: Any) -> Any:
    """Return a type with one attribute for each JSON key to read, which is None if it is absent.

    The decoder skips all other keys, which is several times faster than building dictionaries. A
    value of type `Raw` stays unparsed.
    """
    fields: list[Any] = [(key, Any, None) for key in keys]
    fields += [
        (key, Raw, Raw(b"null")) if kind is Raw else (key, kind | None, None)
        for key, kind in type_by_key.items()
    ]
    return defstruct("JsonObject", fields, gc=False)


def _define_json_list(*keys: str, **type_by_key: Any) -> Any:
    """Return the type of a list of the objects that `_define_json_object` defines."""
    return list[_define_json_object(*keys, **type_by_key)]  # type: ignore[misc]


_OTLP_SCOPES = _define_json_list(
    "scope",
    "instrumentationLibrary",
    spans=_define_json_list(
        *("traceId", "spanId", "parentSpanId", "name", "kind", "traceState", "status", "links"),
        *("startTimeUnixNano", "endTimeUnixNano"),
        attributes=Raw,
    ),
)
#: A record has the keys of a Zipkin span, a Jaeger trace, an OTLP resource or an envelope.
_RECORD = _define_json_object(
    *("traceId", "id", "parentId", "name", "kind", "timestamp", "duration", "tags"),
    *("localEndpoint", "remoteEndpoint"),
    processes=dict[str, _define_json_object("serviceName", tags=Raw)],  # type: ignore[misc]
    spans=_define_json_list(
        *("traceID", "spanID", "operationName", "startTime", "duration", "processID"),
        references=_define_json_list("refType", "traceID", "spanID"),
        tags=Raw,
    ),
    resource=_define_json_object(attributes=Raw),
    scopeSpans=_OTLP_SCOPES,
    instrumentationLibrarySpans=_OTLP_SCOPES,
    resourceSpans=list[Raw],
    batches=list[Raw],
    data=list[Raw],
    result=Raw,
)
_RECORD_DECODER = Decoder(_RECORD | list[Raw])
_ATTRIBUTES_DECODER = Decoder(_define_json_list("key", "value") | None)


def iter_json_spans(text: bytes | Raw) -> Iterator[SpanDecoder]:
    """Yield a function for each span in OTLP, Jaeger or Zipkin JSON that returns it as a `Span`.

    Decoding is deferred so that one malformed span does not affect the others.

    Raises:
        ValueError: The text is not JSON, or is in none of the formats.
    """
    record = _RECORD_DECODER.decode(text)
    if isinstance(record, list):
        for item in record:
            yield from iter_json_spans(item)
    elif record.traceId:
        yield partial(_decode_zipkin_span, record)
    elif record.processes is not None:
        processes = {
            key: {**_read_process_attributes(bytes(process.tags)), "service": process.serviceName}
            for key, process in record.processes.items()
        }
        for span in record.spans:
            yield partial(_decode_jaeger_span, span, processes)
    elif scopes := record.scopeSpans or record.instrumentationLibrarySpans:
        resource = bytes(record.resource.attributes) if record.resource else b"null"
        for scope in scopes:
            library = (scope.scope or scope.instrumentationLibrary or {}).get("name", "")
            for span in scope.spans or ():
                yield partial(_decode_otlp_span, span, resource, library)
    elif record.resource is None and bytes(text).strip() != b"{}":
        lists = record.resourceSpans, record.batches, record.data
        for item in next((items for items in lists if items is not None), [record.result]):
            yield from iter_json_spans(item)


def iter_protobuf_spans(record: bytes) -> Iterator[SpanDecoder]:
    """Yield a function for each span in an OTLP protobuf message that returns it as a `Span`.

    Decoding is deferred so that one malformed span does not affect the others.

    Raises:
        ValueError: The bytes are not a `TracesData` message or an export request.
    """
    try:
        batches = TracesData.FromString(record).resource_spans
    except DecodeError as error:
        raise ValueError(str(error)) from None
    for batch in batches:
        resource = _read_protobuf_attributes(batch.resource.attributes)
        for scope in batch.scope_spans:
            shared = resource | {"scope": scope.scope.name}
            for span in scope.spans:
                yield partial(_decode_protobuf_span, span, shared)


def _normalize_id(text: str | None) -> str:
    """Convert an ID to hexadecimal without leading zeros. Older OTLP JSON uses base64."""
    return (b64decode(text).hex() if text[-1] == "=" else text.lower()).lstrip("0") if text else ""


def _read_json_attributes(text: bytes | Raw) -> dict[str, Any]:
    """Read Jaeger's tags or OTLP's attributes, whose values are wrapped in an object."""
    return {
        fact: value
        for item in _ATTRIBUTES_DECODER.decode(text) or ()
        if (fact := CANONICAL_SPAN_ATTRIBUTE_NAMES.get(item.key))
        for value in (item.value.values() if type(item.value) is dict else (item.value,))
        if value is not None and type(value) is not dict  # An array or a map.
    }


_read_process_attributes = lru_cache(maxsize=512)(_read_json_attributes)


def _read_otlp_facts(attributes: bytes, resource: bytes, *values: Any) -> Facts:
    facts = _read_json_attributes(attributes) | _read_process_attributes(resource)
    facts["scope"], facts["kind"], facts["trace_state"], facts["error"] = values
    return facts


def _decode_otlp_span(span: Any, resource: bytes, scope: str) -> Span:
    has_failed = bool(span.status) and span.status.get("code") in _OTLP_ERROR_STATUSES
    values = scope, span.kind, span.traceState, has_failed
    link = span.links and span.links[0]
    return build_span(
        (_normalize_id(span.traceId), _normalize_id(span.spanId), _normalize_id(span.parentSpanId)),
        (int(span.startTimeUnixNano), int(span.endTimeUnixNano)),
        span.name or "",
        (_read_otlp_facts, bytes(span.attributes), resource, *values),
        (_normalize_id(link["traceId"]), _normalize_id(link["spanId"])) if link else None,
    )


def _read_protobuf_attributes(attributes: Iterable[Any]) -> dict[str, Any]:
    facts = {}
    for item in attributes:
        if fact := CANONICAL_SPAN_ATTRIBUTE_NAMES.get(item.key):
            value = item.value
            facts[fact] = value.string_value or value.int_value or value.double_value or ""
    return facts


def _decode_protobuf_span(span: Any, shared: Facts) -> Span:
    facts = _read_protobuf_attributes(span.attributes)
    facts |= shared
    facts["kind"] = span.kind
    facts["trace_state"] = span.trace_state
    facts["error"] = span.status.code in _OTLP_ERROR_STATUSES
    link = span.links[0] if span.links else None
    return build_span(
        (
            span.trace_id.hex().lstrip("0"),
            span.span_id.hex().lstrip("0"),
            span.parent_span_id.hex().lstrip("0"),
        ),
        (span.start_time_unix_nano, span.end_time_unix_nano),
        span.name,
        (dict, tuple(facts.items())),
        link and (link.trace_id.hex().lstrip("0"), link.span_id.hex().lstrip("0")),
    )


def _decode_jaeger_span(span: Any, processes: Mapping[str, Facts]) -> Span:
    trace_id = _normalize_id(span.traceID)
    start_ns = int(span.startTime) * _NS_PER_US
    facts = {**_read_json_attributes(span.tags), **processes[span.processID]}
    parent_id, link = "", None
    for reference in sorted(span.references or (), key=attrgetter("refType")):  # CHILD_OF first.
        if _normalize_id(reference.traceID) == trace_id:
            parent_id = parent_id or _normalize_id(reference.spanID)
        else:
            link = link or (_normalize_id(reference.traceID), _normalize_id(reference.spanID))
    return build_span(
        (trace_id, _normalize_id(span.spanID), parent_id),
        (start_ns, start_ns + int(span.duration) * _NS_PER_US),
        span.operationName or "",
        (dict, frozenset(facts.items())),  # Jaeger lists the tags in a random order.
        link,
    )


def _decode_zipkin_span(span: Any) -> Span:
    remote = span.remoteEndpoint or {}
    facts = {
        "peer_service": remote.get("serviceName") or "",
        "peer_ip": remote.get("ipv4") or remote.get("ipv6") or "",
        "peer_port": remote.get("port"),
        **{
            fact: value
            for key, value in (span.tags or {}).items()
            if (fact := CANONICAL_SPAN_ATTRIBUTE_NAMES.get(key))
        },
        "kind": span.kind,
        "service": span.localEndpoint["serviceName"],
    }
    start_ns = int(span.timestamp) * _NS_PER_US
    return build_span(
        (_normalize_id(span.traceId), _normalize_id(span.id), _normalize_id(span.parentId)),
        (start_ns, start_ns + int(span.duration or 0) * _NS_PER_US),
        span.name or "",
        (dict, tuple(facts.items())),
    )
