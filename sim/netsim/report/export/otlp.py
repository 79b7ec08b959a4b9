"""Formats sampled requests as OpenTelemetry traces in OTLP JSON, one trace on each line."""

from __future__ import annotations

import hashlib
import json
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from netsim.core.time_units import PS_PER_NS
from netsim.report.html.network_layers import get_layer_style
from netsim.results.figures.layers import find_layer
from netsim.results.records.attempt_trace import (
    TRACE_SAMPLING_RANDOM_BITS,
    AttemptTrace,
    RequestTrace,
    TraceLocation,
)

_INTERNAL, _SERVER, _CLIENT, _PRODUCER, _CONSUMER = range(1, 6)  # The span kinds of OTLP.
_STATUS_CODE_ERROR = 2


def format_otlp_lines(traces: Sequence[RequestTrace], scenario: str, start_unix_s: int) -> str:
    """Return the text of `traces.jsonl`. Each line is the body of an OTLP/HTTP export request.

    A request that was still in progress when its run ended is left out.

    Args:
        traces: The sampled requests.
        scenario: The name of the scenario, which becomes the `service.namespace`.
        start_unix_s: The Unix time that stands for the start of the measured period.
    """
    # Traces of different exports must not merge in a backend, although their requests may be equal.
    prefix = hashlib.sha256(f"{scenario} {start_unix_s} {traces[:1]}".encode()).hexdigest()
    lines = []
    for trace in traces:
        if all(attempt.end_ps is not None for attempt in _iter_attempts(trace.attempts)):
            digits = TRACE_SAMPLING_RANDOM_BITS // 4
            trace_id = f"{prefix[: 32 - digits]}{trace.randomness:0{digits}x}"
            state = f"ot=th:{f'{trace.threshold:0{digits}x}'.rstrip('0') or 0}"
            writer = _TraceWriter(trace_id, state, start_unix_s * 10**9)
            writer.add_request(trace)
            lines.append(json.dumps(writer.build_document(scenario), separators=(",", ":")) + "\n")
    return "".join(lines)


def _iter_attempts(attempts: Sequence[AttemptTrace]) -> Iterator[AttemptTrace]:
    pending = list(attempts)
    while pending:
        attempt = pending.pop()
        yield attempt
        pending += attempt.children


def _format_attributes(attributes: Mapping[str, str | int | None]) -> list[dict[str, Any]]:
    return [
        {"key": key, "value": {"intValue" if isinstance(value, int) else "stringValue": str(value)}}
        for key, value in attributes.items()
        if value
    ]


@dataclass(frozen=True, slots=True)
class _ParentSpan:
    """The parent of new spans in a trace: its span ID, and the task that records the spans."""

    span_id: str
    location: TraceLocation


@dataclass(slots=True)
class _TraceWriter:
    """Collects the spans of one trace."""

    trace_id: str
    trace_state: str
    origin_ns: int
    spans: dict[TraceLocation, list[dict[str, Any]]] = field(
        default_factory=lambda: defaultdict(list)
    )
    span_count: int = 0

    def add_request(self, trace: RequestTrace) -> None:
        """Add a root span for a workload's request, and the spans of all attempts below it."""
        first = trace.attempts[0]
        last = trace.attempts[-1]
        root = self._add_span(
            _ParentSpan("", first.client),
            (_INTERNAL, f"{trace.workload} {first.route}".strip()),
            (first.start_ps, last.end_ps or 0),
            {"error.type": _get_error(last)},
        )
        pending = [(attempt, root.span_id) for attempt in trace.attempts]
        while pending:
            attempt, parent_id = pending.pop()
            handler_id = self._add_attempt(attempt, parent_id)
            pending += [(child, handler_id) for child in attempt.children]

    def build_document(self, scenario: str) -> dict[str, Any]:
        """Return the trace as an OTLP `TracesData` message."""
        return {
            "resourceSpans": [
                {
                    "resource": {
                        "attributes": _format_attributes(
                            {
                                "service.name": location.service,
                                "service.namespace": scenario,
                                "container.name": location.task,
                                "host.name": location.node,
                            }
                        )
                    },
                    "scopeSpans": [{"scope": {"name": "netsim"}, "spans": spans}],
                }
                for location, spans in self.spans.items()
            ]
        }

    def _add_attempt(self, attempt: AttemptTrace, parent_id: str) -> str:
        """Add the client and server spans for one attempt of a request, below the span `parent_id`.

        Return the ID of the span under which the calls that this attempt makes belong.
        """
        parent = _ParentSpan(parent_id, attempt.client)
        if not attempt.is_delivery:
            parent = self._add_client_span(attempt, parent)
            self._add_layer_spans(parent, attempt.start_ps, attempt.request_breakdown_ps)
            self._add_layer_spans(parent, attempt.server_end_ps or 0, attempt.response_breakdown_ps)
        if attempt.server_start_ps is not None:
            if attempt.is_delivery or not attempt.queue:  # A broker records no spans.
                parent = self._add_server_span(attempt, _ParentSpan(parent.span_id, attempt.server))
            self._add_layer_spans(parent, attempt.server_start_ps, attempt.work_breakdown_ps or {})
        return parent.span_id

    def _add_client_span(self, attempt: AttemptTrace, parent: _ParentSpan) -> _ParentSpan:
        attributes: dict[str, str | int | None] = {
            "server.address": attempt.server.service,
            "error.type": _get_error(attempt),
        }
        if attempt.queue:
            kind_and_name = _PRODUCER, f"send {attempt.queue}"
            attributes |= _build_messaging_span_attributes(attempt, "send")
        else:
            kind_and_name = _CLIENT, f"GET {attempt.route or '/'}"
            status_code = None
            if attempt.has_server_failed and attempt.response_breakdown_ps:
                status_code = 500
            elif not _get_error(attempt):
                status_code = 200
            attributes |= {
                "http.request.method": "GET",
                "http.request.resend_count": attempt.retry_count,
                "http.response.status_code": status_code,
            }
        times_ps = attempt.start_ps, attempt.end_ps or 0
        return self._add_span(parent, kind_and_name, times_ps, attributes)

    def _add_server_span(self, attempt: AttemptTrace, parent: _ParentSpan) -> _ParentSpan:
        start_ps = attempt.server_start_ps or 0
        end_ps = attempt.server_end_ps
        has_failed = attempt.has_server_failed or end_ps is None  # Then its task has died.
        attributes: dict[str, str | int | None] = {
            "error.type": _get_error(attempt) if has_failed else None,
        }
        if attempt.is_delivery:
            kind_and_name = _CONSUMER, f"process {attempt.queue}"
            attributes |= _build_messaging_span_attributes(attempt, "process")
        else:
            kind_and_name = _SERVER, f"GET {attempt.route or '/'}"
            attributes |= {"http.route": attempt.route or "/", "http.request.method": "GET"}
        times_ps = start_ps, max(start_ps, attempt.end_ps or 0) if end_ps is None else end_ps
        return self._add_span(parent, kind_and_name, times_ps, attributes)

    def _add_layer_spans(
        self, parent: _ParentSpan, start_ps: int, stages_ps: Mapping[str, int]
    ) -> None:
        """Add one child span to `parent` for each network layer, such as VXLAN.

        `stages_ps` has the duration of each packet processing stage. A span lasts as long as all
        stages of its layer together. The spans follow each other from `start_ps` on.
        """
        layers_ps: Counter[str] = Counter()
        for stage, time_ps in stages_ps.items():
            layers_ps[find_layer(stage)] += time_ps
        for layer, time_ps in layers_ps.items():
            label, _ = get_layer_style(layer)
            self._add_span(parent, (_INTERNAL, label), (start_ps, start_ps + time_ps), {})
            start_ps += time_ps

    def _add_span(
        self,
        parent: _ParentSpan,
        kind_and_name: tuple[int, str],
        times_ps: tuple[int, int],
        attributes: Mapping[str, str | int | None],
    ) -> _ParentSpan:
        self.span_count += 1
        span_id = f"{self.trace_id[-8:]}{self.span_count:08x}"
        start_ns, end_ns = (self.origin_ns + time_ps // PS_PER_NS for time_ps in times_ps)
        span = {
            "traceId": self.trace_id,
            "spanId": span_id,
            "parentSpanId": parent.span_id,
            "traceState": self.trace_state,
            "kind": kind_and_name[0],
            "name": kind_and_name[1],
            "startTimeUnixNano": str(start_ns),
            "endTimeUnixNano": str(end_ns),
            "attributes": _format_attributes(attributes),
            "status": {"code": _STATUS_CODE_ERROR} if attributes.get("error.type") else None,
        }
        self.spans[parent.location].append({key: value for key, value in span.items() if value})
        return _ParentSpan(span_id, parent.location)


def _get_error(attempt: AttemptTrace) -> str | None:
    return None if attempt.outcome == "completed" else attempt.outcome


def _build_messaging_span_attributes(attempt: AttemptTrace, operation: str) -> dict[str, str]:
    return {
        "messaging.system": "netsim",  # The simulated queue is that of no particular broker.
        "messaging.destination.name": attempt.queue,
        "messaging.operation.name": operation,
        "messaging.operation.type": operation,
    }
