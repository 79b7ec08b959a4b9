"""Targets resolve to endpoints, and request counts follow the calls."""

from __future__ import annotations

import pytest

from netsim.analysis.loading import loads
from netsim.scenario import fan_out, open_load
from netsim.scenario.call_graph import (
    count_calls_per_request,
    iter_calls,
    resolve_target_to_endpoint,
)
from netsim.scenario.fan_out import count_requests_by_endpoint
from netsim.scenario.schema.targets import Target
from tests.scenario.helpers import collect_codes_and_paths, load_services

TEXT = """
netsim: 1
duration: 1s
nodes: {node: {count: 1, role: manager, cores: 2}}
networks: {shop: {driver: overlay}}
services:
  web:
    replicas: 2
    networks: [shop]
    ports: [{published: 80, target: 80}]
    calls: [{to: api, count: 2}, {to: db}]
  api:
    networks: [shop]
    calls: [{to: tasks.db, count: 3}]
  db: {networks: [shop]}
load:
  users: {from: outside, to: "web:80", rate: 1/s}
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("target", "endpoint"),
    [
        ("web", "web"),
        ("web:80", "web"),
        ("tasks.db", "db"),
        ("web.2", "web"),
        ("outside", "outside"),
        ("node-1", "node-1"),
    ],
)
def test_target_resolves_to_endpoint(target: str, endpoint: str) -> None:
    assert resolve_target_to_endpoint(loads(TEXT), Target.parse(target)) == endpoint


@pytest.mark.parametrize(
    ("target", "counts"),
    [
        ("web:80", [("web", 1), ("api", 2), ("db", 1 + 2 * 3)]),
        ("tasks.db", [("db", 1)]),
        ("outside", []),
    ],
)
def test_request_counts_multiply_along_calls_with_callers_first(
    target: str, counts: list[tuple[str, int]]
) -> None:
    assert list(count_requests_by_endpoint(loads(TEXT), Target.parse(target)).items()) == counts


def test_share_of_a_group_applies_to_its_calls() -> None:
    calls = "[{to: db}, {share: 25%, calls: [{to: api, share: 50%}, {to: db, count: 2}]}]"

    scenario = loads(TEXT, overrides={"services.web.calls": calls})

    counts = count_requests_by_endpoint(scenario, Target.parse("web:80"))
    assert counts == pytest.approx({"web": 1, "api": 0.125, "db": 1 + 0.125 * 3 + 0.5})


def test_cycle_through_a_group_ends_if_the_group_has_a_share() -> None:
    overrides = {"services.db.calls": "[{share: 10%, calls: [{to: web}]}]"}

    counts = count_requests_by_endpoint(loads(TEXT, overrides=overrides), Target.parse("web:80"))

    assert counts["web"] == pytest.approx(1 / (1 - 0.7))


@pytest.mark.parametrize(
    ("call", "code", "path"),
    [
        ("{calls: [{to: db}, {to: dbb}]}", "UNKNOWN_SERVICE", "calls[1].to"),
        ("{calls: [{to: db, timeuot: 1s}]}", "UNKNOWN_KEY", "calls[0].timeuot"),
        ("{calls: [{to: web}]}", "CALL_CYCLE", "calls[0].to"),
        ("{calls: [{to: db}], timeout: 1s}", "BAD_VALUE", "timeout"),
        ("{calls: []}", "BAD_VALUE", "calls"),
        ("{to: db, connection: {requests: 1, max_idle: 2}}", "BAD_VALUE", "connection.max_idle"),
    ],
)
def test_invalid_call_is_reported_at_its_key(call: str, code: str, path: str) -> None:
    problems = collect_codes_and_paths(TEXT, {"services.web.calls": f"[{call}]"})

    assert problems == [(code, f"services.web.calls[0].{path}")]


def test_shares_of_a_route_and_of_nested_groups_multiply() -> None:
    calls = "[{share: 50%, calls: [{share: 20%, calls: [{to: db, count: 3}]}]}]"
    scenario = load_services(
        f"web: {{routes: {{/a: {{share: 40%, calls: {calls}}}, /b: {{}}}}}}", "db: {}"
    )
    web = scenario.services["web"]

    ((path, _),) = iter_calls(web)

    assert count_calls_per_request(web, path) == pytest.approx(0.4 * 0.5 * 0.2 * 3)


def test_only_awaited_calls_that_must_succeed_make_a_service_required() -> None:
    scenario = load_services(
        "web: {routes: {/a: {}, /never: {share: 0%, calls: []}}, calls: [{to: api}, "
        "{to: rare, share: 50%}, {to: ads, optional: true}, {to: log, wait: false}, "
        "{to: [a, b]}, {publish: jobs}]}",
        "api: {routes: {/a: {calls: [{to: db}, {to: search}]}, /b: {calls: [{to: db}]}}}",
        *(f"{name}: {{}}" for name in ("db", "search", "rare", "ads", "log", "a", "b", "broker")),
        "worker: {consume: jobs}",
        rest="queues: {jobs: {at: broker}}",
    )
    always = ["web", "api", "db", "broker"]

    assert fan_out.list_indispensable_endpoints(scenario, scenario.load["users"]) == always
    assert fan_out.find_required_endpoints(scenario) == {*always, "search", "rare", "a", "b"}
    awaited = open_load.list_awaited_endpoints(scenario, "users")
    assert scenario.services.keys() - awaited == {"log", "worker"}


@pytest.mark.parametrize(("overflow", "is_blocking"), [("block", True), ("reject", False)])
def test_load_of_a_closed_loop_is_open_behind_what_it_does_not_wait_for(
    overflow: str, *, is_blocking: bool
) -> None:
    scenario = load_services(
        "web: {calls: [{to: log, wait: false}, {publish: jobs}]}",
        "log: {}",
        "broker: {}",
        "worker: {consume: jobs}",
        "batch: {work: {background_threads: 1}}",
        load="users: 5",
        rest=f"queues: {{jobs: {{at: broker, size: 9, overflow: {overflow}}}}}",
    )
    held = {"worker"} if is_blocking else set()

    groups = open_load.split_endpoints_by_load(scenario)

    assert groups == ({"log", "worker"} - held, {"web", "broker", "batch"} | held)
    assert (
        open_load.list_awaited_endpoints(scenario, "users") == {"outside", "web", "broker"} | held
    )


def test_least_connections_balance_only_services_without_another_caller() -> None:
    calls = [f"{{to: [{x}], algorithm: least-connections}}" for x in ("a, b", "c, d")]
    scenario = load_services(
        f"web: {{calls: [{', '.join(calls)}, {{to: d}}, {{to: [e, f]}}]}}",
        *(f"{name}: {{}}" for name in "abcdef"),
    )

    assert open_load.list_least_loaded_groups(scenario) == [{"a", "b"}]


def test_voters_of_a_used_replica_set_are_not_unreached() -> None:
    scenario = load_services(
        "web: {calls: [{to: used}]}",
        *(f"{name}: {{}}" for name in ("a", "b", "voter", "c", "d")),
        rest="replica_sets: {used: {members: [a, b], voters: [voter], failover: 1s}, "
        "idle: {members: [c, d], failover: 1s}}",
    )

    assert fan_out.list_unreached_services(scenario) == ["c", "d"]


def test_calls_are_split_among_services_consumers_and_routes() -> None:
    scenario = load_services(
        "web: {calls: [{to: a, count: 3}, {to: [b, c], count: 10}, {publish: jobs, count: 8}]}",
        "a: {routes: {/x: {share: 25%, calls: [{to: b, count: 2}]}, "
        "/y: {calls: [{to: pay, count: 4}]}}}",
        "b: {}",
        "c: {}",
        "broker: {}",
        "first: {consume: jobs}",
        "second: {consume: jobs}",
        rest="queues: {jobs: {at: broker}}\nexternal: {pay: {}}",
    )

    requests = fan_out.RequestFanOut(scenario, Target("web"))

    counts = {"web": 1, "a": 3, "b": 5 + 3 * 0.5, "c": 5, "broker": 8, "first": 4, "second": 4}
    assert requests.count_requests_by_endpoint() == counts
    calls = [x.expected_calls_per_request for x in requests.list_calls() if x.caller == "a"]
    assert calls == [3 * 0.25 * 2, 3 * 0.75 * 4]


def test_work_of_a_request_includes_each_call_to_an_external_service() -> None:
    scenario = load_services(
        "web: {work: {cpu: 2ms, io_wait: 7ms}, calls: [{to: pay, count: 3}]}",
        rest="external: {pay: {rtt: 20ms, response_time: 50ms}}",
    )

    work_ps = fan_out.RequestFanOut(scenario, Target("web")).compute_total_work_ps(cpu_slowdown=4)

    assert work_ps == (4 * 2 + 7 + 3 * (20 + 50)) * 10**9


def test_only_proxies_pass_a_session_on() -> None:
    scenario = load_services(
        "edge: {software: nginx, calls: [{to: chat}]}", "chat: {calls: [{to: db}]}", "db: {}"
    )

    calls = fan_out.list_session_calls(scenario, scenario.load["users"])

    assert [(each.caller, each.call.to.name) for each in calls] == [("edge", "chat")]
