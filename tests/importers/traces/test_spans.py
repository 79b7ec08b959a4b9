"""Tests of what is read from a single span in each format and naming convention."""

from __future__ import annotations

import json
from typing import Any

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData

from netsim.importers.traces.formats import iter_json_spans, iter_protobuf_spans
from netsim.importers.traces.spans import Span, SpanKind

#: The IDs, the times in nanoseconds, the kind and the service of the span in each format.
START = ("a1", "b2", "c3", 5000, 12_000, SpanKind.CLIENT, "web")


def decode(record: Any) -> Span:
    (span,) = (each() for each in iter_json_spans(json.dumps(record).encode()))
    return span


def decode_zipkin(tags: dict[str, str], **fields: Any) -> Span:
    ids = {"traceId": "00A1", "id": "b2", "parentId": "c3"}
    base = {"name": "work", "timestamp": 5, "duration": 7, "localEndpoint": {"serviceName": "web"}}
    return decode(ids | base | {"tags": tags} | fields)


def test_zipkin_span_names_its_remote_endpoint() -> None:
    remote = {"serviceName": "api", "ipv6": "fd00::7", "port": 81}

    span = decode_zipkin({}, kind="CLIENT", remoteEndpoint=remote)

    assert span[:7] == START
    assert (span.peer_service, span.host, span.port) == ("api", "fd00::7", "81")


def test_jaeger_span_has_a_parent_in_its_trace_and_a_link_to_another() -> None:
    references = (
        ("FOLLOWS_FROM", "a1", "f6"),
        ("FOLLOWS_FROM", "d4", "e5"),
        ("CHILD_OF", "a1", "c3"),
    )
    fields = {
        "traceID": "a1",
        "spanID": "b2",
        "processID": "p1",
        "startTime": 5,
        "duration": 7,
        "operationName": "GET /cart",
        "references": [{"refType": k, "traceID": t, "spanID": s} for k, t, s in references],
        "tags": [{"key": "span.kind", "value": "client"}, {"key": "error", "value": True}],
    }
    process = {"serviceName": "web", "tags": [{"key": "hostname", "value": "n1"}]}

    span = decode({"data": [{"spans": [fields], "processes": {"p1": process}}]})

    assert span[:8] == (*START, "n1")
    assert (span.link, span.path, span.has_failed) == (("d4", "e5"), "/cart", True)


def test_older_otlp_json_has_ids_in_base64_and_kinds_by_name() -> None:
    fields = {
        "traceId": "oQ==",
        "spanId": "sg==",
        "parentSpanId": "ww==",
        "kind": "SPAN_KIND_CLIENT",
        "startTimeUnixNano": "5000",
        "endTimeUnixNano": "12000",
        "status": {"code": "STATUS_CODE_ERROR"},
    }
    resource = {"attributes": [{"key": "service.name", "value": {"stringValue": "web"}}]}
    scope = {"instrumentationLibrary": {"name": "http"}, "spans": [fields]}

    span = decode({"batches": [{"resource": resource, "instrumentationLibrarySpans": [scope]}]})

    assert (*span[:7], span.scope, span.has_failed) == (*START, "http", True)


def test_protobuf_span_has_its_status_link_and_sampling() -> None:
    fields = {
        "trace_id": b"\0\xa1",
        "span_id": b"\xb2",
        "parent_span_id": b"\xc3",
        "kind": 3,
        "start_time_unix_nano": 5000,
        "end_time_unix_nano": 12_000,
        "status": {"code": 2},
        "trace_state": "ot=th:c",  # Twelve of 16 traces are rejected.
        "links": [{"trace_id": b"\xd4", "span_id": b"\xe5"}],
        "attributes": [{"key": "server.port", "value": {"int_value": 81}}],
    }
    resource = {"attributes": [{"key": "service.name", "value": {"string_value": "web"}}]}
    data = TracesData(resource_spans=[{"resource": resource, "scope_spans": [{"spans": [fields]}]}])

    (span,) = (each() for each in iter_protobuf_spans(data.SerializeToString()))

    assert (*span[:7], span.port, span.has_failed) == (*START, "81", True)
    assert (span.link, span.sampling_probability) == (("d4", "e5"), 0.25)


@pytest.mark.parametrize(
    ("names", "text", "expected"),
    [
        ("http.request.method http.method", "put", {"method": "PUT"}),
        ("url.full http.url", "http://u:p@a:81/b?c", {"host": "a", "port": "81", "path": "/b"}),
        ("url.path http.target http.path", "/b?c", {"path": "/b"}),
        ("http.response.status_code http.status_code", "500", {"status": 500, "has_failed": True}),
        ("http.request.resend_count http.resend_count", "2", {"is_resend": True}),
        ("http.route celery.task_name messaging.sidekiq.job_class", "mail", {"route": "mail"}),
        ("http.route", "/*", {"route": ""}),
        ("rpc.method", "Pay", {"route": "/Pay"}),
        ("server.address net.peer.name peer.hostname http.host", "db", {"host": "db"}),
        ("network.peer.address net.peer.ip net.sock.peer.addr peer.ipv4", "ip", {"host": "ip"}),
        ("network.peer.port net.peer.port net.sock.peer.port peer.port", "7", {"peer_port": "7"}),
        ("peer.service service.peer.name", "db", {"peer_service": "db"}),
        ("db.system.name db.system db.type messaging.system", "Redis", {"system": "redis"}),
        ("db.operation.name db.operation", "SELECT x", {"operation": "select"}),
        ("messaging.destination.name messaging.destination kafka.topic", "q", {"destination": "q"}),
        ("container.id container.name k8s.pod.name host.name", "c1", {"instance": "c1"}),
        ("otel.scope.name otel.library.name", "pg", {"scope": "pg"}),
        ("error otel.status_code", "ERROR", {"has_failed": True}),
        ("error", "false", {"has_failed": False}),
        ("w3c.tracestate", "ot=rv:1;th:8", {"sampling_probability": 0.5}),
        ("sampler.type", "const", {"sampling_probability": 1}),
    ],
)
def test_each_name_of_an_attribute_is_read(names: str, text: str, expected: dict[str, Any]) -> None:
    for name in names.split():
        span = decode_zipkin({name: text})

        assert {key: getattr(span, key) for key in expected} == expected, name


def test_probabilistic_sampler_of_jaeger_states_its_probability() -> None:
    span = decode_zipkin({"sampler.type": "probabilistic", "sampler.param": "0.02"})

    assert span.sampling_probability == 0.02


@pytest.mark.parametrize(
    ("tags", "is_root", "kind"),
    [
        ({"celery.action": "apply_async"}, False, SpanKind.PRODUCER),
        ({"celery.action": "run"}, False, SpanKind.CONSUMER),
        ({"messaging.operation": "publish"}, False, SpanKind.PRODUCER),
        ({"messaging.operation.type": "process"}, False, SpanKind.CONSUMER),
        ({"messaging.operation.type": "settle"}, False, SpanKind.INTERNAL),
        ({"messaging.system": "kafka", "kafka.topic": "q"}, False, SpanKind.PRODUCER),
        ({"kafka.topic": "q"}, True, SpanKind.INTERNAL),
        ({"http.method": "GET"}, True, SpanKind.SERVER),
        ({"http.method": "GET"}, False, SpanKind.INTERNAL),
        ({"db.system": "mysql", "db.statement": "SELECT 1"}, False, SpanKind.CLIENT),
        ({"db.system": "mysql", "db.statement": "SET NAMES utf8"}, False, SpanKind.SESSION),
        ({"db.system": "redis", "db.query.text": "AUTH ?"}, False, SpanKind.CONNECTION),
    ],
)
def test_attributes_decide_a_kind_that_is_not_stated(
    tags: dict[str, str], kind: int, *, is_root: bool
) -> None:
    assert decode_zipkin(tags, parentId=None if is_root else "c3").kind == kind
