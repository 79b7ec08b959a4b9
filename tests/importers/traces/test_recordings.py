"""Imports traces of real applications whose calls and times are known from their source code."""

from __future__ import annotations

import math

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.scenario.calls import list_route_handlers
from tests.importers.traces.helpers import count_calls, get_route, import_recording

SHOP_CALLS = {
    "web/item/{id}": {"redis": 1.25, "catalog/product/{id}": 0.25},
    "web/orders/{id}": {"postgresql": 6},
    "web/home/{id}": {"stock/stock/{id}": 3, "price/price/{id}": 1},
    "web/checkout/{id}": {"payment/shop.Payment/Charge": 1, "redis": 1, "mailer/send": 1},
    "web/profile/{id}": {"account/user/{id}": 1},
    "web/report/{id}": {"account/history/{id}": 1, "stock/audit/{id}": 1},
    "web/nowhere/{id}": {},
    "catalog/product/{id}": {"postgresql": 1, "price/price/{id}": 2, "price/viewed/{id}": 1},
    "stock/stock/{id}": {"postgresql": 1, "redis": 1},
    "stock/audit/{id}": {"price/price/{id}": 1},
    "price/price/{id}": {},
    "price/viewed/{id}": {},
    "account/user/{id}": {"postgresql": 1},
    "account/history/{id}": {},
    "payment/shop.Payment/Charge": {},
    "mailer/send": {"postgresql": 1},
}
NO_FAULT = "calm.otlp.jsonl"


def slow(name: str) -> object:
    return pytest.param(name, marks=pytest.mark.slow)


def count_shop_calls(name: str) -> dict[str, dict[str, float]]:
    calls = count_calls(import_recording(name))
    return {route: targets for route, targets in calls.items() if not route.startswith("edge/")}


@pytest.mark.full
@pytest.mark.parametrize(
    "name",
    [
        NO_FAULT,
        *map(slow, ["calm.otlp.pb", "calm.jaeger.json", "calm.zipkin.json", "skewed.otlp.pb"]),
    ],
)
def test_calls_per_request_are_exact(name: str) -> None:
    assert count_shop_calls(name) == SHOP_CALLS


@pytest.mark.slow
@pytest.mark.parametrize("name", [slow("sampled.otlp.jsonl"), "dropped.otlp.jsonl"])
def test_calls_per_request_of_incomplete_traces_are_within_sampling_error(name: str) -> None:
    calls = count_shop_calls(name)
    item_count = import_recording(name).routes_by_service["web"]["/item/{id}"]["requests"]
    error = 2 * math.sqrt(0.25 * 0.75 / item_count)  # Only cache misses are random.

    assert calls.pop("web/item/{id}") == pytest.approx(SHOP_CALLS["web/item/{id}"], abs=error)
    assert calls == {key: value for key, value in SHOP_CALLS.items() if key != "web/item/{id}"}


@pytest.mark.slow
def test_connection_setup_is_not_counted_as_calls() -> None:
    calls = count_shop_calls("start.otlp.jsonl")

    for route in ("web/orders/{id}", "stock/stock/{id}", "catalog/product/{id}", "mailer/send"):
        assert calls[route] == SHOP_CALLS[route]


@pytest.mark.slow
def test_dropped_spans_are_reported_and_add_no_external_load() -> None:
    dropped = import_recording("dropped.otlp.jsonl")

    assert "traces.missing_spans" in dropped.traces["notes"]
    assert dropped.traces["spans_without_parent"] == 53
    assert [(each["to"], each["rate"]) for each in dropped.draft.load.values()] == [
        ("edge:8080", "6.349/s")
    ]


@pytest.mark.slow
@pytest.mark.parametrize("name", [NO_FAULT, slow("calm.jaeger.json")])
def test_complete_traces_report_only_sampling_and_retries(name: str) -> None:
    imported = import_recording(name)

    assert imported.traces["notes"] == ["traces.unknown_sampling", "traces.retries"]
    assert ("load", "users", "rate") in [each.path for each in imported.assumptions]
    assert imported.draft.load["users"]["rate"] == "2.929/s"


@pytest.mark.parametrize("name", [NO_FAULT, slow("skewed.otlp.pb")])
def test_scenario_has_the_order_and_kind_of_each_call(name: str) -> None:
    imported = import_recording(name)
    cache = {"to": "redis/web/item/{id}"}

    assert get_route(imported, "web", "/item/{id}")["calls"] == [
        cache,
        {"share": "25%", "calls": [{"to": "catalog/product/{id}"}, cache]},
    ]
    assert get_route(imported, "web", "/home/{id}")["calls"] == [
        {"to": "stock/stock/{id}", "parallel": True, "count": 3},
        {"to": "price/price/{id}"},
    ]
    assert get_route(imported, "web", "/orders/{id}")["calls"] == [
        {"to": "postgresql/web/orders/{id}", "count": 6}
    ]
    assert get_route(imported, "catalog", "/product/{id}")["calls"][1:] == [
        {"to": "price/price/{id}", "parallel": True, "count": 2},
        {"to": "price/viewed/{id}", "wait": False},
    ]
    assert get_route(imported, "stock", "/audit/{id}")["calls"] == [{"to": "price/price/{id}"}]
    assert get_route(imported, "account", "/user/{id}")["calls"][0]["connection"] == "new"
    assert get_route(imported, "web", "/checkout/{id}")["calls"][-1] == {"publish": "celery"}
    assert imported.draft.queues == {"celery": {"at": "redis"}}


def test_calls_that_time_out_without_failing_their_request_are_optional() -> None:
    web = loads(import_recording(NO_FAULT).to_yaml()[0]).services["web"]
    (report,) = [each for each in list_route_handlers(web) if each.route == "/report/{id}"]

    assert report.share == 0.05
    assert [call.optional for call in report.calls] == [True, True]
    assert [call.timeout for call in report.calls] == pytest.approx([100e9] * 2, rel=0.1)


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    ("name", "service", "route", "handler_ms"),
    [
        (NO_FAULT, "price", "/viewed/{id}", 151.0),
        (NO_FAULT, "payment", "/shop.Payment/Charge", 48.2),
        (NO_FAULT, "stock", "/audit/{id}", 333.2 - 27.3),  # Its spans are cut off after 106 ms.
        ("queue.otlp.pb", "account", "/badge/{id}", 89.1),  # Its callers wait for 865 ms.
    ],
)
def test_own_time_matches_the_clock_in_the_handler(
    name: str, service: str, route: str, handler_ms: float
) -> None:
    own_time_s = import_recording(name).routes_by_service[service][route]["own_time_s"]

    assert own_time_s == pytest.approx(handler_ms / 1000, rel=0.05)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "workers"),
    [
        ("lone.otlp.jsonl", {}),
        ("queue.otlp.pb", {"account": 1}),
        ("quote.otlp.jsonl", {"payment": 2}),
    ],
)
def test_workers_are_limited_only_where_requests_queued(name: str, workers: dict[str, int]) -> None:
    services = loads(import_recording(name).to_yaml()[0]).services

    assert {key: s.work.workers for key, s in services.items() if s.work.workers < 100} == workers


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("links.otlp.jsonl", {"jobs/order/{id}": {"jobs/send": 1}, "jobs/send": {}}),
        ("aiozipkin.zipkin.json", {"front/page/{id}": {"back/part/{id}": 2}, "back/part/{id}": {}}),
        ("py_zipkin.zipkin.json", {"front/page": {"back/part": 2}, "back/part": {"external": 1}}),
    ],
)
def test_links_and_shared_span_ids_connect_caller_and_callee(name: str, expected: object) -> None:
    imported = import_recording(name)

    assert count_calls(imported) == expected
    assert len(imported.draft.load) == 1


@pytest.mark.slow
@pytest.mark.parametrize("name", ["hotrod.jaeger.json", "hotrod-one.otlp-old.json"])
def test_hotrod_has_its_documented_calls(name: str) -> None:
    calls = count_calls(import_recording(name))

    assert calls["frontend/dispatch"] == {
        "customer/customer": 1,
        "driver/driver.DriverService/FindNearest": 1,
        "route/route": 10,
    }
    assert calls["customer/customer"] == {"mysql": 1}


@pytest.mark.slow
def test_hotrod_runs_with_the_latency_of_an_idle_system() -> None:
    imported = import_recording("hotrod.jaeger.json")

    result = netsim.run(loads(imported.to_yaml()[0]), effort="verdict")

    # HotROD sleeps 300 ms for MySQL, 20 + 10 x 10 + 2.5 x 30 ms for Redis and 4 x 50 ms for routes.
    assert result.workload_metrics["users"].latency_s["p50"].value == pytest.approx(0.695, rel=0.15)
    assert "traces.slower_when_busy" in imported.traces["notes"]  # MySQL's lock.


def test_output_has_no_addresses_queries_or_ids() -> None:
    imported = import_recording(NO_FAULT)
    text = imported.to_yaml()[0] + str(imported.to_dict())

    for value in ("127.0", "18432", "pg_sleep", "SELECT", "6001", "node-1", "count:0"):
        assert value not in text
