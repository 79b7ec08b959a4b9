"""Tests of the calls, times and notes that follow from many hand-made traces."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from netsim.importers.traces.application import TracedApplication
from netsim.importers.traces.calls import build_calls
from netsim.importers.traces.requests import Endpoint
from netsim.importers.traces.timing import OwnTime
from netsim.importers.traces.work import average_own_time, build_route_work_settings
from tests.importers.traces.helpers import (
    CLIENT,
    SERVER,
    Node,
    get,
    query,
    queue_calls,
    read_roots,
    server,
    span,
)

WEB, API = Endpoint("web", "/", "GET"), Endpoint("api", "/a", "GET")


def request(*calls: Node, **keys: Any) -> Node:
    return span(SERVER, "GET /", (0, 100), *calls, service="web", **keys)


def list_calls(app: TracedApplication, route: Endpoint = WEB) -> list[Any]:
    return build_calls(app.routes[route], lambda step: {"to": step[0].endpoint.service})


def list_notes(app: TracedApplication) -> dict[str, Any]:
    return {note.code.removeprefix("traces."): note.params for note in app.list_notes()}


@pytest.mark.parametrize(
    ("failures_ms", "success_ms", "keys", "timeout"),
    [
        ((44, 40), 43, {}, "40ms"),
        ((44, 40), 45, {}, None),  # A success took over 10% longer.
        ((40,), 5, {}, None),
        ((44, 40), 5, {"http_status__code": 503}, None),
    ],
)
def test_timeout_is_the_shortest_of_several_failures_without_a_response(
    failures_ms: tuple[int, ...], success_ms: int, keys: Any, timeout: str | None, tmp_path: Path
) -> None:
    failures = [request(query((9, 9 + ms), failed=1, **keys), failed=1) for ms in failures_ms]

    app = read_roots(tmp_path, [*failures, request(query((9, 9 + success_ms)))])

    assert list_calls(app) == [{"to": "mysql"} | ({"timeout": timeout} if timeout else {})]


@pytest.mark.parametrize(("fatal", "settings"), [(1, {"optional": True}), (2, {})])
def test_call_is_optional_if_most_of_its_failures_are_tolerated(
    fatal: int, settings: Any, tmp_path: Path
) -> None:
    call = get("api/a", (1, 2), http_status__code=500)

    app = read_roots(tmp_path, [request(call)] * 2 + [request(call, failed=1)] * fatal)

    assert list_calls(app) == [{"to": "api"} | settings]


@pytest.mark.parametrize(("end_ms", "settings"), [(109, {}), (111, {"wait": False})])
def test_call_that_mostly_follows_the_response_is_not_awaited(
    end_ms: int, settings: Any, tmp_path: Path
) -> None:
    app = read_roots(tmp_path, [request(get("api/a", (90, end_ms)))])

    assert list_calls(app) == [{"to": "api"} | settings]


def test_limited_concurrency_keeps_its_number_of_rounds(tmp_path: Path) -> None:
    """Seven calls with three at a time take three rounds."""
    calls = [query((10 * (n // 3), 10 * (n // 3) + 9)) for n in range(7)]

    assert list_calls(read_roots(tmp_path, [request(*calls)])) == [
        {"to": "mysql", "count": 2},
        {"to": "mysql", "count": 5, "parallel": True},
    ]


@pytest.mark.parametrize(("sequential", "settings"), [(3, {"parallel": True}), (4, {})])
def test_calls_are_parallel_if_they_overlap_in_a_quarter_of_the_requests(
    sequential: int, settings: Any, tmp_path: Path
) -> None:
    together = request(get("api/a", (1, 9)), query((2, 9)), query((3, 9)))
    apart = request(get("api/a", (1, 2)), query((3, 4)), query((5, 6)))

    app = read_roots(tmp_path, [together] + [apart] * sequential)

    assert list_calls(app) == [{"to": "api"} | settings, {"to": "mysql", "count": 2} | settings]


@pytest.mark.parametrize(("lost", "settings"), [(1, {}), (0, {"share": "87.5%"})])
def test_call_that_lost_spans_can_explain_is_made_by_all_requests(
    lost: int, settings: Any, tmp_path: Path
) -> None:
    def call(*callees: Node) -> Node:
        return request(span(CLIENT, "GET", (1, 9), *callees, http_url="http://api/a"))

    complete = [call(server("api", "/a", (2, 8), query((3, 4))))] * 7

    app = read_roots(tmp_path, [*complete, call(server("api", "/a", (2, 8))), *[call()] * lost])

    assert list_calls(app, API) == [{"to": "mysql"} | settings]
    assert list_notes(app).get("missing_spans", {}).get("lost_requests", 0) == lost


@pytest.mark.parametrize(
    ("ports", "is_new"), [(range(10), True), (range(9), False), ([*range(10), 3], False)]
)
def test_ten_different_source_ports_show_a_connection_for_each_call(
    ports: Any, tmp_path: Path, *, is_new: bool
) -> None:
    callees = (span(SERVER, "GET /a", (1, 2), service="api", peer_port=40_000 + n) for n in ports)

    app = read_roots(tmp_path, [request(span(CLIENT, "GET", (1, 2), each)) for each in callees])

    assert app.statistics.opens_connection_per_call("web", "api") == is_new


def test_own_time_excludes_overlapping_calls_and_waits_for_a_connection(tmp_path: Path) -> None:
    waits = span(CLIENT, "connect", (2, 9)), query((10, 30)), get("api/a", (20, 50))

    app = read_roots(tmp_path, [request(*waits), request(query((10, 37)))])

    # The requests work for 100 - 7 - 40 = 53 ms and for 73 ms.
    assert app.own_times[WEB] == pytest.approx((0.063, 10 / 63, 0.063))


def test_own_time_is_that_of_requests_that_found_the_service_idle(tmp_path: Path) -> None:
    alone = request(get("api/a", (0, 8)))
    crowded = request(get("api/a", (0, 8)), get("api/a", (1, 61)))

    app = read_roots(tmp_path, [alone, *[crowded] * 4])

    assert app.own_times[API] == pytest.approx((0.008, 0, (5 * 0.008 + 4 * 0.06) / 9))
    assert list(list_notes(app)["slower_when_busy"]["services"]) == ["api"]


@pytest.mark.parametrize(
    ("mean_s", "overall_s", "grows"),
    [(0.02, 0.041, True), (0.02, 0.039, False), (0.002, 0.013, True), (0.002, 0.011, False)],
)
def test_time_grows_with_load_if_it_doubles_and_gains_10_ms(
    mean_s: float, overall_s: float, *, grows: bool
) -> None:
    assert OwnTime(mean_s, 0.5, overall_s).grows_with_load == grows


@pytest.mark.parametrize(("queued", "workers"), [(10, {"api": 5}), (9, {})])
def test_worker_limit_needs_ten_queued_requests(queued: int, workers: Any, tmp_path: Path) -> None:
    assert read_roots(tmp_path, [queue_calls(queued)]).worker_counts == workers


@pytest.mark.parametrize(("count", "is_known"), [(1, False), (9, True), (10, False), (20, False)])
def test_rate_is_unknown_if_a_search_limit_may_have_cut_the_export(
    count: int, tmp_path: Path, *, is_known: bool
) -> None:
    app = read_roots(tmp_path, [request(state="ot=th:8")] * count)

    assert (app.is_rate_known, "search_limit" in list_notes(app)) == (is_known, count >= 10)
    assert (app.duration_s, app.routes[WEB].estimated_external_requests) == (count, 2 * count)


@pytest.mark.parametrize(("orphans", "external", "reported"), [(2, 0, 2), (3, 3, 0)])
def test_requests_without_a_parent_are_load_if_they_outnumber_the_traced_calls(
    orphans: int, external: int, reported: int, tmp_path: Path
) -> None:
    orphan = span(SERVER, "GET /a", (1, 2), service="api", parent="ff")

    app = read_roots(tmp_path, [request(get("api/a", (1, 2)))] * 2 + [orphan] * orphans)

    assert app.routes[API].estimated_external_requests == external
    assert list_notes(app).get("missing_spans", {}).get("orphans", 0) == reported


def test_time_of_a_service_is_weighted_by_the_rates_of_its_routes() -> None:
    times = {"/a": OwnTime(0.02, 0.4), "/b": OwnTime(0.06, 0.8)}

    assert average_own_time(times, {"/a": 6, "/b": 2})[:2] == pytest.approx((0.03, 0.5))


@pytest.mark.parametrize(("cv", "bounded_cv"), [(0.01, 0.05), (0.7, 0.7), (9, 3)])
def test_route_waits_for_the_time_that_its_cpu_time_leaves(cv: float, bounded_cv: float) -> None:
    assert build_route_work_settings(OwnTime(1.5, cv), 0.0004, 0.002) == {
        "cpu": {"lognormal": {"mean": "400us", "cv": bounded_cv}},
        "io_wait": {"lognormal": {"mean": "1.5s", "cv": bounded_cv}},
    }


def test_attempts_of_one_call_are_counted_as_retries_and_as_waiting(tmp_path: Path) -> None:
    attempts = [get("api/a", (n, n + 10), failed=n < 40) for n in (0, 20, 40)]

    app = read_roots(tmp_path, [request(*attempts)])

    assert list_calls(app) == [{"to": "api"}]
    assert list_notes(app)["retries"] == {"retries": 2, "services": ("api",)}
    assert app.own_times[WEB].mean_s == pytest.approx(0.1 - 0.05)


def test_call_inside_another_wait_adds_no_own_time(tmp_path: Path) -> None:
    calls = get("api/a", (10, 60)), query((20, 30)), query((40, 70))

    assert read_roots(tmp_path, [request(*calls)]).own_times[WEB].mean_s == pytest.approx(0.04)


def test_handler_that_outlives_its_client_still_waits_for_its_calls(tmp_path: Path) -> None:
    callee = server("api", "/a", (1, 10), query((8, 50)))

    app = read_roots(tmp_path, [request(span(CLIENT, "GET", (1, 10), callee, failed=1))])

    assert list_calls(app, API) == [{"to": "mysql"}]


def test_calls_of_the_same_requests_form_a_group(tmp_path: Path) -> None:
    both = request(get("api/a", (1, 2)), query((3, 4)))

    app = read_roots(tmp_path, [both, *[request()] * 3])

    assert list_calls(app) == [{"share": "25%", "calls": [{"to": "api"}, {"to": "mysql"}]}]


def test_framework_inside_a_server_gives_the_route(tmp_path: Path) -> None:
    inner = server("web", "/cart", (1, 9))

    assert list(read_roots(tmp_path, [request(inner)]).routes) == [Endpoint("web", "/cart", "GET")]
