"""Imports hand-made traces with patterns that the recordings lack."""

from __future__ import annotations

from collections import Counter
from pathlib import Path

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.importers.stack.importer import ImportedStack, import_stack
from netsim.importers.traces.requests import Endpoint
from netsim.importers.traces.routes import RouteInference, normalize_route_template
from tests.importers.traces.helpers import (
    CLIENT,
    CONSUMER,
    INTERNAL,
    PRODUCER,
    SERVER,
    Node,
    count_calls,
    get,
    get_route,
    import_files,
    query,
    read_roots,
    server,
    span,
    write_traces,
)


def import_roots(tmp_path: Path, roots: list[Node]) -> ImportedStack:
    imported = import_files(write_traces(tmp_path / "traces.jsonl", roots))
    loads(imported.to_yaml()[0])
    return imported


@pytest.mark.parametrize(
    ("children", "expected"),
    [
        pytest.param(
            [get("api/a", (1, 2), http_status__code=503), get("api/a", (3, 4))],
            {"api/a": 1},
            id="retry loop",
        ),
        pytest.param([get("api/a", (1, 2)), get("api/a", (3, 4))], {"api/a": 2}, id="repetition"),
        pytest.param(
            [span(CLIENT, "GET", (1, 6), server("api", "/a", (2, 3)), server("api", "/b", (4, 5)))],
            {"api/a": 1, "api/b": 1},
            id="redirect",
        ),
        pytest.param(
            [query((1, 9), query((2, 3)), query((4, 5)))], {"mysql": 2}, id="ORM around driver"
        ),
        pytest.param([query((1, 2), query((3, 4)))], {"mysql": 2}, id="callback as child"),
        pytest.param([query((1, 9)), query((2, 3))], {"mysql": 2}, id="parallel queries"),
        pytest.param([query((1, 2), db_system="sqlite")], {}, id="in-process database"),
        pytest.param([server("api", "/a", (1, 2))], {"api/a": 1}, id="proxy without client span"),
        pytest.param([server("web", "/", (1, 9), query((2, 3)))], {"mysql": 1}, id="nested server"),
        pytest.param(
            [span(INTERNAL, "call", (1, 4), span(INTERNAL, "find", (2, 3), service="api"))],
            {"api/find": 1},
            id="no kinds",
        ),
        pytest.param(
            [span(CLIENT, "POST", (1, 2), http_url="https://key:secret@api.pay.example/v1?id=7")],
            {"api-pay-example": 1},
            id="third party",
        ),
        pytest.param(
            [query((1, 2), server_address="10.0.0.1"), query((3, 4), server_address="10.0.0.2")],
            {"mysql": 1, "mysql-2": 1},
            id="two databases",
        ),
        pytest.param(
            [query((1, 4), scope="orm"), query((2, 3), scope="driver")],
            {"mysql": 1},
            id="instrumented twice",
        ),
        pytest.param(
            [query(ms, db_operation="pipeline") for ms in ((1, 3), (2, 4), (3, 5), (6, 7))],
            {"mysql": 2},
            id="two pipelines",
        ),
        pytest.param(
            [query((1, 2), failed=1), query((3, 4), http_resend__count=1)],
            {"mysql": 1},
            id="marked retry",
        ),
        pytest.param([query((1, 2), failed=1), query((3, 4))], {"mysql": 2}, id="next query"),
        pytest.param(
            [query((1, 4), scope="orm"), query((2, 9), scope="driver")],
            {"mysql": 2},
            id="two libraries at once",
        ),
        pytest.param(
            [get("api/a", (1, 4), failed=1), get("api/a", (2, 5))], {"api/a": 2}, id="overlap"
        ),
        pytest.param(
            [get("api/a", (1, 2), http_status__code=404, failed=1), get("api/a", (3, 4))],
            {"api/a": 2},
            id="404 is not retried",
        ),
        pytest.param(
            [span(CLIENT, "pg.connect", (1, 4), query((2, 3)))], {}, id="connection setup"
        ),
        pytest.param(
            [
                query((1, 2), peer_service="orders", server_address="db"),
                query((3, 4), service="kv"),
            ],
            {"orders": 1, "kv": 1},
            id="named databases",
        ),
    ],
)
def test_spans_are_counted_as_calls(tmp_path: Path, children: list[Node], expected: object) -> None:
    app = read_roots(tmp_path, [server("web", "/", (0, 10), *children)])

    counts: Counter[str] = Counter()
    for ((to, is_traced, _), _), totals in app.routes[Endpoint("web", "/", "GET")].steps.items():
        counts[to.service + to.route * is_traced] += totals.call_count
    assert counts == expected


def test_repeated_spans_count_once(tmp_path: Path) -> None:
    path = write_traces(tmp_path / "traces.jsonl", [server("web", "/", (0, 10), query((1, 2)))])

    assert count_calls(import_files(path, path)) == {"web/": {"mysql": 1}}


def test_topic_with_two_consumers_gets_a_queue_for_each(tmp_path: Path) -> None:
    consumers = [span(CONSUMER, "orders process", (20, 30), service=name) for name in "ab"]
    publish = span(PRODUCER, "orders publish", (1, 2), *consumers, messaging_system="kafka")

    imported = import_roots(tmp_path, [server("web", "/", (0, 10), publish)])

    assert count_calls(imported)["web/"] == {"a/orders-process": 1, "b/orders-process": 1}
    assert imported.draft.queues == {"a-queue": {"at": "kafka"}, "b-queue": {"at": "kafka"}}


def test_consecutive_parallel_batches_stay_apart(tmp_path: Path) -> None:
    calls = [get("api/a", (1, 3)), get("api/b", (1, 3)), get("api/c", (4, 6)), get("api/c", (4, 6))]

    imported = import_roots(tmp_path, [server("web", "/", (0, 10), *calls)])

    entries = get_route(imported, "web", "/")["calls"]
    assert [entry.get("parallel", False) for entry in entries] == [True, True, False, True]
    assert entries[2]["share"] == "0%"


def test_methods_of_one_path_are_separate_routes(tmp_path: Path) -> None:
    keys = {"service": "web", "http_method": "POST", "http_route": "/cart"}
    roots = [server("web", "/cart", (0, 1)), span(SERVER, "POST", (0, 9), query((1, 2)), **keys)]

    calls = count_calls(import_roots(tmp_path, roots))

    assert calls == {"web/cart": {}, "web/cart:POST": {"mysql": 1}}


def test_names_and_tokens_in_paths_do_not_become_routes(tmp_path: Path) -> None:
    paths = [f"/users/{name}/posts" for name in ("ann", "bob", "eve", "joe", "kim")]
    paths += [
        "/reset/9f8e7d?token=secret",
        "/mail/ann@example.org",
        *["/api/v2/a", "/api/v2/b"] * 2,
    ]
    keys = {"service": "web", "http_method": "GET"}

    imported = import_roots(
        tmp_path, [span(SERVER, "GET", (0, 1), http_target=path, **keys) for path in paths]
    )

    assert set(imported.routes_by_service["web"]) == {
        "/users/{id}/posts",
        "/reset/{id}",
        "/mail/{id}",
        "/api/v2/a",
        "/api/v2/b",
    }


@pytest.mark.parametrize(
    "template",
    [
        "/a/:id",
        "a/<int:id>",
        "/a/{id:[0-9]+}",
        r"^a/(?P<id>\d+)$",
        "/a/:id(.:format)",
        "GET /a/{id}",
    ],
)
def test_route_templates_of_frameworks_are_normalized(template: str) -> None:
    assert normalize_route_template(template) == "/a/{id}"


def test_stated_sampling_probability_scales_the_load(tmp_path: Path) -> None:
    root = span(SERVER, "GET /", (0, 1), service="web", state="ot=th:e6666666666666")  # 10%.

    imported = import_roots(tmp_path, [root] * 5)

    assert imported.draft.load["users"]["rate"] == "10/s"
    assert imported.traces["notes"] == []
    assert not any(each.path[0] == "load" for each in imported.assumptions)


def test_call_without_a_server_span_goes_to_the_service_at_its_address(tmp_path: Path) -> None:
    def call(path: str, *callees: Node) -> Node:
        client = span(CLIENT, "GET", (1, 2), *callees, http_url=f"http://10.0.0.7:8000{path}")
        return server("web", "/", (0, 10), client)

    imported = import_roots(tmp_path, [call("/a", server("api", "/a", (1, 2))), call("/other")])

    assert set(imported.draft.services) == {"web", "api"}


def test_traced_service_keeps_no_assumption_from_its_stack(tmp_path: Path) -> None:
    (tmp_path / "stack.yml").write_text("services: {web: {image: 'node:22', ports: ['80:80']}}")
    traces = write_traces(tmp_path / "traces.jsonl", [server("web", "/", (0, 10))])

    imported = import_files(traces, base=import_stack(tmp_path / "stack.yml"))

    paths = [each.path for each in imported.draft.assumptions if "cpu" in each.path]
    assert paths == [("services", "web", "work", "cpu", "lognormal", "mean")]


def test_proxy_has_the_route_of_the_backend_that_gets_the_same_path(tmp_path: Path) -> None:
    backend = server("api", "/users/{name}", (2, 3))
    call = span(CLIENT, "GET", (1, 4), backend, http_url="http://api/users/ann")
    keys = {"service": "edge", "http_method": "GET", "http_target": "/users/ann"}

    imported = import_roots(tmp_path, [span(SERVER, "GET", (0, 5), call, **keys)])

    assert list(imported.routes_by_service["edge"]) == list(imported.routes_by_service["api"])


def test_repetition_of_an_optional_call_is_a_share_of_the_requests_with_it(tmp_path: Path) -> None:
    calls = [[], [], [query((1, 2))], [query((1, 2)), query((3, 4))]]

    imported = import_roots(tmp_path, [server("web", "/a", (0, 10), *each) for each in calls])

    (group,) = get_route(imported, "web", "/a")["calls"]
    assert group["share"] == "50%"
    assert [each.get("share") for each in group["calls"]] == [None, "50%"]


@pytest.mark.parametrize(
    ("prefix", "count", "is_variable"),
    [("/shop", 12, False), ("/shop", 13, True), ("", 40, False), ("", 41, True)],
)
def test_segment_with_many_values_is_a_variable_except_for_frequent_ones(
    prefix: str, count: int, *, is_variable: bool
) -> None:
    routes = RouteInference()
    requests = {"x" * n: 3 for n in range(1, count - 1)} | {"some": 29, "me": 30}
    for name in Counter(requests).elements():
        routes.observe(f"{prefix}/{name}")

    found = [routes.find_route(f"{prefix}/{name}") for name in ("some", "me")]

    assert found == [prefix + ("/{id}" if is_variable else "/some"), f"{prefix}/me"]
