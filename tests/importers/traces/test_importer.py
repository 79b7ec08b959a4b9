"""Tests of the scenario that hand-made traces give alone, with a stack and with a recording."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from netsim.importers.live.importer import import_swarm
from netsim.importers.live.recording import SwarmRecording
from netsim.importers.stack.importer import import_stack
from netsim.importers.traces.naming import build_service_namer
from tests.importers.live.made_up import build_swarm, to_ms
from tests.importers.stack.helpers import write_services
from tests.importers.traces.helpers import (
    CONSUMER,
    PRODUCER,
    count_calls,
    get,
    get_route,
    import_files,
    query,
    queue_calls,
    server,
    span,
    write_traces,
)


def list_workloads(imported: Any) -> dict[str, str]:
    return {each["to"]: each["rate"] for each in imported.draft.load.values()}


def test_given_load_is_divided_among_the_traced_entry_points_and_routes(tmp_path: Path) -> None:
    session = query((1, 2), db_statement="SET NAMES utf8")
    cart = server("web", "/cart", (0, 50), session, query((10, 16)), get("admin/", (20, 20.1)))
    roots = [*[cart] * 3, server("web", "/help", (0, 90)), server("admin", "/", (0, 0.1))]
    write_traces(tmp_path / "traces.jsonl", roots)

    imported = import_files(tmp_path, nodes="3x6", load_rps=40)

    assert list_workloads(imported) == {"admin:8080": "8/s", "web:8081": "32/s"}
    assert get_route(imported, "web", "/help")["share"] == "25%"
    assert get_route(imported, "web", "/cart")["calls"] == [
        {"to": "mysql/web/cart", "connection": "new"},
        {"to": "admin/"},
    ]
    assert [(each["count"], each["cores"]) for each in imported.draft.nodes.values()] == [(3, 6)]
    assumed = {each.path[1]: (each.low, each.value, each.high) for each in imported.assumptions}
    # The traced time is the most that the CPU time can be. For web, it is (3 * 42.9 + 90) / 4.
    assert (assumed["admin"], assumed["web"][2]) == (("50us", "100us", "100us"), "54.7ms")
    assert not any(each.path[0] == "load" for each in imported.assumptions)


def test_worker_limit_is_divided_among_the_traced_containers(tmp_path: Path) -> None:
    imported = import_files(write_traces(tmp_path / "traces.jsonl", [queue_calls(10)]))

    api: Any = imported.draft.services["api"]
    assert (api["replicas"], api["work"]["workers"]) == (2, 3)
    assert "traces.workers" in imported.traces["notes"]


def test_consumer_divides_its_messages_among_its_routes(tmp_path: Path) -> None:
    def publish(job: str) -> Any:
        keys = {"messaging_destination": "jobs", "celery_task__name": job}
        consumer = span(CONSUMER, "run", (20, 30), service="worker", **keys)
        command = query((1, 2), db_system="redis")
        return server("web", "/", (0, 10), span(PRODUCER, "send", (1, 3), command, consumer))

    roots = [*[publish("mail")] * 4, publish("report")]

    imported = import_files(write_traces(tmp_path / "traces.jsonl", roots))

    assert imported.draft.queues == {"jobs": {"at": "redis"}}
    assert imported.draft.services["worker"]["consume"] == "jobs"
    assert get_route(imported, "worker", "/report")["share"] == "20%"
    assert {each["publish"] for each in get_route(imported, "web", "/")["calls"]} == {"jobs"}


def test_names_in_traces_are_matched_to_the_services_of_a_stack(tmp_path: Path) -> None:
    stack = write_services(
        tmp_path,
        "front: {image: a, environment: {OTEL_SERVICE_NAME: Storefront}}",
        "cart-svc: {image: b}",
        "db: {image: postgres}",
        "cache: {image: valkey/valkey}",
        "one: {image: mongo}",
        "two: {image: mongo}",
        "old: {image: mysql}",
        "new: {image: mariadb}",
    )
    name = build_service_namer(import_stack(stack))

    hosts = "storefront", "CartService", "tasks.db", "shop_db", "ads.example", "outside"
    expected = ["front", "cart-svc", "db", "db", "ads-example", "outside-service"]
    assert [name(host, "") for host in hosts] == expected
    products = "postgresql", "redis", "mongo", "mysql"
    assert [name(each, each) for each in products] == ["db", "cache", "mongo", "old"]


def test_recorded_cpu_usage_is_divided_among_the_traced_calls(tmp_path: Path) -> None:
    """The stack suggests one call to `one` and none to `two`, but they get four and two."""
    swarm = build_swarm({"app": 0.1, "one": 0.2, "two": 0.3}, calls={"app": ["one"]})
    base = import_swarm([SwarmRecording(swarm)], load=50)
    before = next(each for each in base.draft.assumptions if each.path[1:3] == ("one", "work"))
    calls = [get("one/a", (n, n + 2)) for n in (0, 3, 6)] + [get("one/b", (10, 16))]
    root = server("app", "/", (0, 30), *calls, get("two/", (20, 29)), get("two/", (30, 30)))

    imported = import_files(write_traces(tmp_path / "traces.jsonl", [root]), base=base)

    def get_cpu_ms(route: str) -> float:
        return to_ms(get_route(imported, "one", route)["work"]["cpu"]["lognormal"]["mean"])

    after = {each.path[1]: each for each in imported.draft.assumptions if "cpu" in each.path}
    for key in ("low", "value", "high"):
        expected_ms = to_ms(getattr(before, key)) / 4
        assert to_ms(getattr(after["one"], key)) == pytest.approx(expected_ms, rel=0.01)
    mean_ms = to_ms(before.value) / 4  # That is the CPU time of an average call of 3 ms.
    assert (get_cpu_ms("/a"), get_cpu_ms("/b")) == pytest.approx((mean_ms / 1.5, mean_ms * 2), 0.01)
    assert to_ms(after["two"].value) == 3  # 0.3 CPUs for 100 calls per second.
    assert count_calls(imported)["app/"] == {"one/a": 3, "one/b": 1, "two/": 2}
    assert list_workloads(imported) == {"app:80": "50/s"}
    assert {(each.source, each.to) for each in imported.service_calls} == {
        ("app", "one"),
        ("app", "two"),
    }


def test_traces_replace_the_assumed_load_and_join_the_services_that_they_connect(
    tmp_path: Path,
) -> None:
    stack = write_services(
        tmp_path,
        "web: {image: a, ports: ['81:80'], environment: [A_HOST=old]}",
        "old: {image: a}",
        "api: {image: a, networks: [back]}",
        rest="networks: {back: {}}",
    )
    root = server("web", "/", (0, 9), get("api/", (1, 2)), get("ads/", (3, 4)))
    traces = write_traces(tmp_path / "traces.jsonl", [root] * 3)

    imported = import_files(traces, base=import_stack(stack))

    assert list_workloads(imported) == {"web:81": "1/s"}
    assert {(x.source, x.to) for x in imported.service_calls} == {("web", "api"), ("web", "ads")}
    services: Any = imported.draft.services
    joined = [name for name, each in services.items() if "traced" in each.get("networks", ())]
    assert joined == ["web", "api", "ads"]
    assert {"traces.not_in_stack", "traces.joined"} <= set(imported.traces["notes"])
    assert imported.to_dict()["traces"]["spans"] == 15


def test_worker_limit_is_only_a_note_if_a_stack_describes_the_service(tmp_path: Path) -> None:
    base = import_stack(write_services(tmp_path, "web: {image: a}", "api: {image: a}"))

    imported = import_files(write_traces(tmp_path / "traces.jsonl", [queue_calls(10)]), base=base)

    assert "workers" not in imported.draft.services["api"]["work"]
    assert "traces.workers" in imported.traces["notes"]
