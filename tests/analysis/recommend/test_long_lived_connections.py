"""Tests what a run reports about gRPC channels and pools, and the fixes that it recommends."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.analysis.recommend.proposals.client_settings import propose_dead_connection_detection
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.client_presets import list_client_presets, load_client_preset
from tests.analysis.recommend.small_swarm import make_swarm
from tests.scenarios.shipped_runs import load_shipped

SCALED = """
netsim: 1
duration: 6s
runs: 1
nodes: {node: {count: 3, role: manager}}
services:
  client: {}
  api: {replicas: 3, work: {cpu: 1ms, io_wait: 49ms}}
load:
  calls: {from: client, to: "api:5000", rate: 100/s, connection: {streams: 100}, timeout: 1s}
operations: [{at: 1s, scale: {api: 6}}]
"""
CRASH = """
netsim: 1
duration: 120s
runs: 2
nodes: {m: {role: manager}, w: {count: 2}}
services:
  client: {placement: {constraints: [node.role == manager]}}
  api: {endpoint_mode: dnsrr, placement: {constraints: [node.role == worker]}, work: {cpu: 1ms}}
load:
  calls: {from: client, to: "api:5000", users: 1, think_time: 250ms}
faults: [{at: 10s, crash: w-1}]
"""


def load_crash(**settings: object) -> netsim.Scenario:
    return loads(CRASH, overrides={f"load.calls.{key}": value for key, value in settings.items()})


@pytest.mark.slow
@pytest.mark.parametrize(("connection", "busy_tasks"), [("{streams: 100}", 1), ("{pool: 100}", 3)])
def test_open_connections_do_not_reach_new_tasks(connection: str, busy_tasks: int) -> None:
    scenario = loads(SCALED, overrides={"load.calls.connection": connection})
    result = netsim.run(scenario, effort="verdict")
    counts = result.services["api"].requests_by_task
    assert (len(counts), sum(map(bool, counts.values()))) == (6, busy_tasks)
    assert result.to_dict()["workloads"]["calls"]["error_rate"]["value"] == 0
    assert any(each.code == "uneven-balancing" for each in result.findings) == (busy_tasks == 1)


@pytest.mark.slow
def test_channel_does_not_wait_for_the_kernel_when_it_reconnects_to_a_dead_address() -> None:
    # DNS still has the dead task when the first timeout closes the connection.
    scenario = load_crash(connection="{streams: 100, on_timeout: close}", timeout="1s")
    (crash,) = netsim.run(scenario, effort="verdict").to_dict()["failovers"]
    assert (crash["outcome"], crash["outage_s"]["value"] < 40) == ("recovered", True)


@pytest.mark.slow
def test_one_channel_between_services_carries_concurrent_calls() -> None:
    overrides = {
        "operations": "[]",
        "outside.rtt": "1ms",
        "services.client": "{ports: ['80:80'], calls: [{to: api, connection: {streams: 100}}]}",
        "load.calls": "{from: outside, to: 'client:80', rate: 200/s, timeout: 2s}",
    }
    result = netsim.run(loads(SCALED, overrides=overrides), effort="verdict")
    assert result.to_dict()["workloads"]["calls"]["latency_s"]["p99"]["value"] < 0.06
    assert result.services["api"].busiest_task_share == 1


@pytest.mark.full
def test_round_robin_is_recommended_for_an_overloaded_task() -> None:
    summary = netsim.run(load_shipped("grpc-channel"), effort="quick").summary
    # One CPU serves at most 125 of the 200 calls per second.
    assert summary.capacity.factor.value == pytest.approx(0.61, abs=0.04)
    fix = summary.recommendations[0]
    assert fix.set["services.gateway.calls[0].client_options.lb_policy"] == "round_robin"
    assert netsim.run(load_shipped("grpc-channel", fix.set), effort="verdict").status == "pass"


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings",
    [
        {"client": "grpcio", "timeout": "1s"},
        {"connection": "{pool: 1, on_timeout: keep}", "timeout": "1s"},
        {"client": "sqlalchemy"},
    ],
)
def test_client_of_a_dead_address_does_not_recover(settings: dict[str, str]) -> None:
    (crash,) = netsim.run(load_crash(**settings), effort="verdict", runs=1).failovers
    assert (crash.outcome, crash.cause.code) == ("not_recovered", "dead_connection")


@pytest.mark.slow
def test_ipvs_ends_the_dead_connections_of_a_pool_behind_a_vip() -> None:
    overrides = {"services.api.endpoint_mode": "vip", "load.calls.connection": "{pool: 5}"}
    (crash,) = netsim.run(loads(CRASH, overrides=overrides), effort="verdict", runs=1).failovers
    assert crash.outcome == "recovered"


@pytest.mark.full
@pytest.mark.parametrize(
    ("client", "option"), [("grpcio", "keepalive_time"), ("sqlalchemy", "tcp_user_timeout")]
)
def test_failure_matrix_names_the_dead_connection_and_the_real_setting(
    client: str, option: str
) -> None:
    scenario = load_crash(client=client).model_copy(update={"faults": ()})
    summary = netsim.run(scenario, effort="quick", failure_matrix=True).summary
    row = next(row for row in summary.failure_matrix if row.target == "w-1")
    assert (row.outcome, row.cause.code) == ("not_recovered", "dead_connection")
    key = f"load.calls.client_options.{option}"
    (fix,) = (each for each in summary.recommendations if key in each.set)
    assert fix.after.outcome == "recovered"


@pytest.mark.parametrize(
    "client",
    [
        name
        for name in list_client_presets()
        if not any(key.startswith("session.") for key in load_client_preset(name)["settings"])
    ],
)
@pytest.mark.sample(every=3)
def test_printed_settings_load_as_the_simulated_ones(client: str) -> None:
    scenario = load_crash(client=client)
    changes = list(propose_dead_connection_detection(scenario, "api"))
    assert bool(changes) == ("dead_connection" in load_client_preset(client).get("fixes", {}))
    for change in changes:
        printed = loads(CRASH, overrides={"load.calls.client": client, **change.cli_overrides})
        assert dict(printed.load["calls"]) == dict(change.apply_to(scenario).load["calls"])


@pytest.mark.parametrize(
    ("settings", "path"),
    [
        ({"client": "grpico"}, "client"),
        ({"client": "grpcio", "client_options": "{keepalive: 10s}"}, "client_options.keepalive"),
        ({"client": "grpcio", "client_options": "{keepalive_time: 10}"}, "keepalive_time"),
        ({"client_options": "{keepalive_time: 10s}"}, "client_options"),
        ({"connection": "{streams: 5, order: lifo}"}, "connection.order"),
        ({"connection": "{max_age: 5s}"}, "connection.max_age"),
    ],
)
def test_invalid_setting_is_reported_at_its_key(settings: dict[str, str], path: str) -> None:
    with pytest.raises(ScenarioError) as error:
        load_crash(**settings)
    (problem,) = error.value.problems
    assert problem.path.endswith(path)


def test_grpc_client_outside_the_swarm_has_a_channel_and_no_dns_settings() -> None:
    users = make_swarm(users="rate: 9/s, client: grpc").load["users"]

    assert users.connection.is_channel
    assert users.dns == users.dns.defaults()
