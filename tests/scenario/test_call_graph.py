"""Targets resolve to endpoints, and request counts follow the calls."""

from __future__ import annotations

import pickle

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.demand.compute import compute_demand
from netsim.scenario import fan_out, open_load
from netsim.scenario.call_graph import get_call_graph
from netsim.scenario.fan_out import get_endpoint_fan_out, get_fan_out
from netsim.scenario.schema.targets import Target
from netsim.scenario.target_names import resolve_target_to_endpoint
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
        ("web", [("web", 1), ("api", 2), ("db", 1 + 2 * 3)]),
        ("db", [("db", 1)]),
        ("outside", []),
    ],
)
def test_request_counts_multiply_along_calls_with_callers_first(
    target: str, counts: list[tuple[str, int]]
) -> None:
    assert list(get_endpoint_fan_out(loads(TEXT), target).requests_by_endpoint.items()) == counts


def test_share_of_a_group_applies_to_its_calls() -> None:
    calls = "[{to: db}, {share: 25%, calls: [{to: api, share: 50%}, {to: db, count: 2}]}]"

    scenario = loads(TEXT, overrides={"services.web.calls": calls})

    counts = get_fan_out(scenario, "users").requests_by_endpoint
    assert counts == pytest.approx({"web": 1, "api": 0.125, "db": 1 + 0.125 * 3 + 0.5})


def test_cycle_through_a_group_ends_if_the_group_has_a_share() -> None:
    overrides = {"services.db.calls": "[{share: 10%, calls: [{to: web}]}]"}

    counts = get_fan_out(loads(TEXT, overrides=overrides), "users").requests_by_endpoint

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

    (count,) = get_fan_out(scenario, "users").calls.values()

    assert count == pytest.approx(0.4 * 0.5 * 0.2 * 3)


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

    assert fan_out.list_indispensable_endpoints(scenario, "users") == always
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

    requests = get_fan_out(scenario, "users")

    counts = {"web": 1, "a": 3, "b": 5 + 3 * 0.5, "c": 5, "broker": 8, "first": 4, "second": 4}
    assert requests.requests_by_endpoint == counts
    calls = [count for call, count in requests.calls.items() if call.source == "a"]
    assert calls == [3 * 0.25 * 2, 3 * 0.75 * 4]


def test_work_of_a_request_includes_each_call_to_an_external_service() -> None:
    scenario = load_services(
        "web: {work: {cpu: 2ms, io_wait: 7ms}, calls: [{to: pay, count: 3}]}",
        rest="external: {pay: {rtt: 20ms, response_time: 50ms}}",
    )

    work = get_fan_out(scenario, "users")

    assert (work.cpu_ps, work.wait_ps) == (2 * 10**9, (7 + 3 * (20 + 50)) * 10**9)


def test_only_proxies_pass_a_session_on() -> None:
    scenario = load_services(
        "edge: {software: nginx, calls: [{to: chat}]}", "chat: {calls: [{to: db}]}", "db: {}"
    )

    calls = fan_out.count_session_calls(scenario, "users")

    assert [(each.source, each.callee_label) for each in calls] == [("edge", "chat")]


def test_fan_out_has_only_the_calls_on_its_route() -> None:
    scenario = load_services(
        "web: {routes: {/a: {calls: [{to: a}, {to: never, share: 0%}]}, /b: {calls: [{to: b}]}}}",
        "a: {}",
        "b: {}",
        "never: {}",
    )

    reached = get_fan_out(scenario, "users", "/a")

    assert {call.callee_label: count for call, count in reached.calls.items()} == {"a": 1}
    assert list(reached.requests_by_endpoint) == ["web", "a"]


def test_each_address_of_a_group_and_only_a_primary_get_requests() -> None:
    scenario = load_services(
        "web: {calls: [{to: [tasks.a, b]}, {to: db}]}",
        "a: {replicas: 3}",
        "b: {replicas: 5}",
        "first: {}",
        "second: {}",
        rest="replica_sets: {db: {members: [first, second], failover: 1s}}",
    )

    counts = get_fan_out(scenario, "users").requests_by_endpoint

    assert counts == {"web": 1, "a": 0.75, "b": 0.25, "first": 1, "second": 0}
    graph = get_call_graph(scenario)
    assert [call.callee_label for call in graph.calls] == ["a+b", "first"]
    assert graph.list_calls_to("second") == [graph.calls[1]]


@pytest.mark.parametrize("order", ["blue, green", "green, blue"])
def test_every_member_counts_in_any_order(order: str) -> None:
    scenario = load_services(
        f"web: {{work: {{cpu: 0s}}, calls: [{{to: [{order}], timeout: 60s}}]}}",
        "blue: {work: {io_wait: 10s}}",
        "green: {software: gunicorn, work: {io_wait: 40s, workers: 200}}",
    )

    demand = compute_demand(build_model(scenario))

    assert scenario.services["web"].calls[0].timeout == 30 * 10**12  # That of gunicorn.
    assert demand.response_time_s["users"] == pytest.approx((10 + 30) / 2, abs=0.1)


def test_graph_belongs_to_one_scenario_object() -> None:
    scenario = load_services("web: {calls: [{to: db}]}", "db: {}")
    copy = scenario.model_copy()
    size = len(pickle.dumps(copy))

    graph = get_call_graph(copy)
    changed = copy.replace(services=copy.services | {"web": copy.services["db"]})

    assert get_call_graph(copy) is graph
    assert not get_call_graph(changed).calls
    assert copy == scenario
    assert len(pickle.dumps(copy)) == size
