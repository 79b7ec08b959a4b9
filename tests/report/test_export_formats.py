"""The spans and gauges that made-up requests and time series are exported as."""

from __future__ import annotations

import json
from dataclasses import replace
from typing import Any

from netsim.report.export.openmetrics import format_openmetrics
from netsim.report.export.otlp import format_otlp_lines
from netsim.results.metrics.timeseries import WorkloadTimeSeriesRow
from netsim.results.records.attempt_trace import AttemptTrace, RequestTrace, TraceLocation
from tests.report.text.sample_results import make_result

USERS = TraceLocation("users")
WEB = TraceLocation("web", "web.1", "node-2")
#: A nanosecond, in picoseconds.
NS = 1000
#: The span kinds of OTLP.
INTERNAL, SERVER, CLIENT, PRODUCER, CONSUMER = 1, 2, 3, 4, 5


def make_attempt(*times_ns: int, **fields: Any) -> AttemptTrace:
    """Return a request for /buy that is sent, started, answered and received at these times."""
    names = "start_ps", "server_start_ps", "server_end_ps", "end_ps"
    times = {name: time_ns * NS for name, time_ns in zip(names, times_ns, strict=True)}
    attempt = AttemptTrace(USERS, WEB, "/buy", "", is_delivery=False, retry_count=0, **times)
    return replace(attempt, **{"outcome": "completed"} | fields)


def export(*attempts: AttemptTrace) -> list[dict[str, Any]]:
    """Return a request's spans by start and kind, with their attributes and their resource's."""
    trace = RequestTrace("users", 0xD << 52, 0xC << 52, list(attempts))
    spans = []
    for each in json.loads(format_otlp_lines([trace], "shop", 7))["resourceSpans"]:
        for span in each["scopeSpans"][0]["spans"]:
            for item in span.get("attributes", ()):
                (span[item["key"]],) = item["value"].values()
            span |= {x["key"]: x["value"]["stringValue"] for x in each["resource"]["attributes"]}
            span["ns"] = [int(span[f"{end}TimeUnixNano"]) - 7 * 10**9 for end in ("start", "end")]
            spans.append(span)
    return sorted(spans, key=lambda span: (span["ns"][0], -span["ns"][1], span["kind"]))


def outline(spans: list[dict[str, Any]]) -> list[tuple[Any, ...]]:
    """Return the name, kind, service, start, end and the index of the parent of each span."""
    ids = [span["spanId"] for span in spans]
    parents = [ids.index(x["parentSpanId"]) if "parentSpanId" in x else None for x in spans]
    return [
        (span["name"], span["kind"], span["service.name"], *span["ns"], parent)
        for span, parent in zip(spans, parents, strict=True)
    ]


def test_layers_and_server_follow_each_other_below_the_call() -> None:
    request = {"nic.tx": 2 * NS, "vxlan.encap": 4 * NS, "nic.rx": 3 * NS}
    phases = {"work_breakdown_ps": {"own": 6 * NS}, "response_breakdown_ps": {"wire": 8 * NS}}

    spans = export(make_attempt(10, 19, 40, 48, request_breakdown_ps=request, **phases))

    assert outline(spans) == [
        ("users /buy", INTERNAL, "users", 10, 48, None),
        ("GET /buy", CLIENT, "users", 10, 48, 0),
        ("NIC", INTERNAL, "users", 10, 15, 1),
        ("VXLAN", INTERNAL, "users", 15, 19, 1),
        ("GET /buy", SERVER, "web", 19, 40, 1),
        ("own", INTERNAL, "web", 19, 25, 4),
        ("Distance", INTERNAL, "users", 40, 48, 1),
    ]
    keys = "service.namespace", "container.name", "host.name", "http.route"
    assert [spans[4][key] for key in keys] == ["shop", "web.1", "node-2", "/buy"]
    # The last 56 bits of the ID are the randomness, and the threshold has no trailing zeros.
    assert (spans[0]["traceId"][18:], spans[0]["traceState"]) == ("d" + "0" * 13, "ot=th:c")


def test_only_the_failed_attempts_of_a_retried_request_are_errors() -> None:
    failure = {"has_server_failed": True, "response_breakdown_ps": {"wire": NS}}

    spans = export(
        make_attempt(10, 12, 14, 15, outcome="failed", **failure),
        make_attempt(20, 22, 29, 25, outcome="timeout", retry_count=1),
        make_attempt(30, 32, 34, 35, retry_count=2),
    )

    keys = "error.type", "http.response.status_code", "http.request.resend_count", "status"
    assert [list(map(span.get, keys)) for span in spans if span["kind"] == CLIENT] == [
        ["failed", "500", None, {"code": 2}],
        ["timeout", None, "1", {"code": 2}],
        [None, "200", "2", None],
    ]
    assert [x.get("error.type") for x in spans if x["kind"] == SERVER] == ["failed", None, None]
    assert (spans[0]["ns"], "status" in spans[0]) == ([10, 35], False)


def test_consumer_follows_the_producer_without_a_span_of_the_broker() -> None:
    broker, mailer = TraceLocation("broker"), TraceLocation("mailer")
    delivery = make_attempt(50, 52, 70, 71, server=mailer, queue="mail", is_delivery=True)
    publish = make_attempt(20, 22, 24, 26, client=WEB, server=broker, queue="mail")
    publish.children.append(delivery)

    spans = export(make_attempt(10, 19, 40, 48, children=[publish]))

    assert outline(spans)[3:] == [
        ("send mail", PRODUCER, "web", 20, 26, 2),
        ("process mail", CONSUMER, "mailer", 52, 70, 3),
    ]


def test_request_with_an_unfinished_call_is_left_out() -> None:
    request = make_attempt(10, 19, 40, 48, children=[make_attempt(20, 22, 24, 26, end_ps=None)])

    assert format_otlp_lines([RequestTrace("users", 5, 0, [request])], "shop", 7) == ""


def test_slices_of_one_second_have_their_mean_rate_and_highest_latency() -> None:
    series = [
        WorkloadTimeSeriesRow(2.0, "users", 30, 20, 4, 0.3, 0.7),
        WorkloadTimeSeriesRow(2.5, "users", 50, 30, 8, 0.2, 0.9),
        WorkloadTimeSeriesRow(3.0, "users", 7, 0, 5, None, None),
    ]

    text = format_openmetrics(make_result().with_tables(None, series), 100)

    lines = text.replace('{scenario="shop",workload="users"}', "").splitlines()
    assert [line for line in lines if not line.startswith("#")] == [
        "netsim_started_requests_per_second 40.0 102",
        "netsim_started_requests_per_second 7.0 103",
        "netsim_completed_requests_per_second 25.0 102",
        "netsim_completed_requests_per_second 0.0 103",
        "netsim_failed_requests_per_second 6.0 102",
        "netsim_failed_requests_per_second 5.0 103",
        "netsim_latency_p50_seconds 0.3 102",
        "netsim_latency_p99_seconds 0.9 102",
    ]
