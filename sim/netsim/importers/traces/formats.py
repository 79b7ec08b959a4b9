"""Decodes the spans in one record of OTLP JSON, OTLP protobuf, Jaeger JSON or Zipkin v2 JSON."""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial
from typing import Any

from netsim.importers.traces.spans import CANONICAL_SPAN_ATTRIBUTE_NAMES, Span, build_span

#: Decodes one span when it is called, so that a malformed span does not affect its neighbors.
SpanDecoder = Callable[[], Span]
Json = Mapping[str, Any]
_OTLP_ERROR_STATUSES = (2, "STATUS_CODE_ERROR")
_NS_PER_US = 1000


def iter_json_spans(record: Any) -> Iterator[SpanDecoder]:
    """Yield a function for each span in OTLP, Jaeger or Zipkin JSON that returns it as a `Span`.

    Decoding is deferred so that one malformed span does not affect the others.

    Raises:
        KeyError: The value is in none of the formats.
    """
    if isinstance(record, list):
        for item in record:
            yield from iter_json_spans(item)
    elif "traceId" in record:
        yield partial(_decode_zipkin_span, record)
    elif "processes" in record:
        processes = {
            key: _read_jaeger_tags(process.get("tags")) | {"service": process["serviceName"]}
            for key, process in record["processes"].items()
        }
        for span in record["spans"]:
            yield partial(_decode_jaeger_span, span, processes)
    elif scopes := record.get("scopeSpans") or record.get("instrumentationLibrarySpans"):
        resource = _read_otlp_attributes((record.get("resource") or {}).get("attributes"))
        for scope in scopes:
            library = scope.get("scope") or scope.get("instrumentationLibrary") or {}
            shared = resource | {"scope": library.get("name", "")}
            for span in scope.get("spans", ()):
                yield partial(_decode_otlp_span, span, shared)
    elif record and "resource" not in record:
        envelope = next((key for key in ("result", "data", "batches") if key in record), None)
        yield from iter_json_spans(record[envelope or "resourceSpans"] or [])


def iter_protobuf_spans(record: bytes) -> Iterator[SpanDecoder]:
    """Yield a function for each span in an OTLP protobuf message that returns it as a `Span`.

    Decoding is deferred so that one malformed span does not affect the others.

    Raises:
        ValueError: The bytes are not a `TracesData` message or an export request.
    """
    from google.protobuf.message import DecodeError
    from opentelemetry.proto.trace.v1.trace_pb2 import TracesData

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


def _read_otlp_attributes(attributes: Iterable[Json] | None) -> dict[str, Any]:
    return {
        fact: value
        for item in attributes or ()
        if (fact := CANONICAL_SPAN_ATTRIBUTE_NAMES.get(item["key"]))
        for value in item.get("value", {}).values()
        if type(value) is not dict  # An array or a map.
    }


def _decode_otlp_span(span: Json, shared: Json) -> Span:
    facts = _read_otlp_attributes(span.get("attributes"))
    facts |= shared
    facts["kind"], facts["trace_state"] = span.get("kind"), span.get("traceState")
    facts["error"] = (span.get("status") or {}).get("code") in _OTLP_ERROR_STATUSES
    link = (span.get("links") or [None])[0]
    return build_span(
        (
            _normalize_id(span["traceId"]),
            _normalize_id(span["spanId"]),
            _normalize_id(span.get("parentSpanId")),
        ),
        (int(span["startTimeUnixNano"]), int(span["endTimeUnixNano"])),
        span.get("name", ""),
        facts,
        link and (_normalize_id(link["traceId"]), _normalize_id(link["spanId"])),
    )


def _read_protobuf_attributes(attributes: Iterable[Any]) -> dict[str, Any]:
    return {
        fact: (value := item.value).string_value or value.int_value or value.double_value or ""
        for item in attributes
        if (fact := CANONICAL_SPAN_ATTRIBUTE_NAMES.get(item.key))
    }


def _decode_protobuf_span(span: Any, shared: Json) -> Span:
    facts = _read_protobuf_attributes(span.attributes)
    facts |= shared
    facts["kind"], facts["trace_state"] = span.kind, span.trace_state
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
        facts,
        link and (link.trace_id.hex().lstrip("0"), link.span_id.hex().lstrip("0")),
    )


def _read_jaeger_tags(tags: Iterable[Json] | None) -> dict[str, Any]:
    return {
        fact: tag["value"]
        for tag in tags or ()
        if (fact := CANONICAL_SPAN_ATTRIBUTE_NAMES.get(tag["key"]))
    }


def _decode_jaeger_span(span: Json, processes: Mapping[str, Json]) -> Span:
    trace_id, start_ns = _normalize_id(span["traceID"]), int(span["startTime"]) * _NS_PER_US
    references = [
        (_normalize_id(item["traceID"]), _normalize_id(item["spanID"]))
        for item in sorted(span.get("references") or (), key=lambda item: item["refType"])
    ]  # CHILD_OF sorts before FOLLOWS_FROM.
    parent_id = next((span_id for trace, span_id in references if trace == trace_id), "")
    return build_span(
        (trace_id, _normalize_id(span["spanID"]), parent_id),
        (start_ns, start_ns + int(span["duration"]) * _NS_PER_US),
        span.get("operationName", ""),
        {**_read_jaeger_tags(span.get("tags")), **processes[span["processID"]]},
        next((item for item in references if item[0] != trace_id), None),
    )


def _decode_zipkin_span(span: Json) -> Span:
    tags, remote = span.get("tags") or {}, span.get("remoteEndpoint") or {}
    facts = {
        "peer_service": remote.get("serviceName") or "",
        "peer_ip": remote.get("ipv4") or remote.get("ipv6") or "",
        "peer_port": remote.get("port"),
        **{
            fact: value
            for key, value in tags.items()
            if (fact := CANONICAL_SPAN_ATTRIBUTE_NAMES.get(key))
        },
        "kind": span.get("kind"),
        "service": span["localEndpoint"]["serviceName"],
    }
    start_ns = int(span["timestamp"]) * _NS_PER_US
    return build_span(
        (
            _normalize_id(span["traceId"]),
            _normalize_id(span["id"]),
            _normalize_id(span.get("parentId")),
        ),
        (start_ns, start_ns + int(span.get("duration") or 0) * _NS_PER_US),
        span.get("name") or "",
        facts,
    )
