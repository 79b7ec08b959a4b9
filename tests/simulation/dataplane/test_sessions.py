"""Tests sessions: connections that stay open, their limits, and how clients restore them."""

from __future__ import annotations

from typing import Any

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.limits import check_limits
from netsim.results.impact.sessions import find_peak_reconnects_per_s
from netsim.scenario.problems import ScenarioError

SCENARIO = """
netsim: 1
duration: 70s
warmup: 5s
runs: 1
nodes: {m: {role: manager}, w: {count: 3}}
outside: {load_balancer: {nodes: [m-1]}}
services:
  chat:
    replicas: 3
    ports: ["80:80"]
    placement: {constraints: [node.role == worker]}
    image: {name: "chat:1", shutdown_time: 0s}
    healthcheck: {interval: 5s}
  proxy: {software: nginx, ports: ["81:80"], calls: [{to: chat}],
    placement: {constraints: [node.role == manager]}}
load:
  clients: {from: outside, to: "chat:80", sessions: 120, client: socket-io}
"""
UPDATE = {"operations": [{"at": "5s", "update": {"chat": {"force": True}}}]}
CRASH = {"faults": [{"at": "5s", "crash": "w-1"}]}
PROXIED = {"load.clients.to": "proxy:81"}


def run(overrides: dict[str, Any], effort: str = "verdict", engine: str = "fast") -> netsim.Result:
    return netsim.run(loads(SCENARIO, overrides=overrides), effort=effort, engine=engine)


def count_by_task(result: netsim.Result, service: str) -> list[int]:
    counts = result.sessions["clients"].connections_by_task
    return sorted(count for task, count in counts.items() if task.startswith(service))


@pytest.mark.slow
def test_undisturbed_sessions_pass_and_occupy_every_hop() -> None:
    result = run(PROXIED | {"duration": "10s"})

    assert (count_by_task(result, "proxy"), count_by_task(result, "chat")) == ([120], [40] * 3)
    assert [(each.metric, each.status) for each in result.thresholds] == [
        ("sessions.clients.connected", "pass")
    ]


@pytest.mark.slow
@pytest.mark.parametrize(("start", "is_calm"), [("steady", True), ("cold", False)])
def test_sessions_that_predate_a_steady_start_overload_nothing(start, is_calm) -> None:
    """Opening them takes 20 s of each task's only thread, which the warm-up does not have."""
    text = SCENARIO + '  users: {from: outside, to: "proxy:81", rate: 1/s}'
    overrides = {
        "start": start,
        "duration": "10s",
        "services.chat.work": {"cpu": "500ms", "threads": 1},
    }

    result = netsim.run(loads(text, overrides=PROXIED | overrides), effort="verdict")

    assert (result.workload_metrics["users"].latency_s["mean"].value < 1) == is_calm


@pytest.mark.slow
def test_rolling_update_leaves_the_last_task_empty() -> None:
    """Measured with socket.io: 40/40/40 become 75/45/0, after 190 reconnections."""
    result = run(UPDATE | {"thresholds": ["sessions.clients.per_task < 60"], "runs": 2})

    assert count_by_task(result, "chat") == [0, 45, 75]
    assert result.sessions["clients"].disconnections.value == 190
    assert result.status == "fail"


@pytest.mark.slow
def test_reload_of_a_proxy_disconnects_all_sessions_for_the_first_delay() -> None:
    result = run(PROXIED | {"operations": [{"at": "5s", "reload": "proxy"}]})

    (event,) = result.failovers
    assert event.sessions is not None
    assert (event.outcome, event.sessions.disconnections) == ("recovered", 120)
    # The delay is uniform from 0.5 to 1.5 s, and connecting takes two round trips of 20 ms.
    assert event.sessions.mean_disconnected_s == pytest.approx(1.04, abs=0.08)
    assert 105 <= event.sessions.peak_reconnects_per_s <= 120


@pytest.mark.slow
def test_ipvs_resets_only_clients_that_send_pings() -> None:
    keepalive = {"load.clients.connection.keepalive": {"interval": "5s", "timeout": "50s"}}

    passive, active = (
        run(CRASH | keepalive | {"load.clients.session.pings_from": sender}).failovers[0].sessions
        for sender in ("server", "client")
    )

    assert passive is not None
    assert active is not None
    assert passive.disconnections == active.disconnections == 40
    assert passive.mean_disconnected_s == pytest.approx(53.5, abs=1)
    assert active.max_disconnected_s < 40


@pytest.mark.slow
def test_client_without_pings_never_recovers_from_a_crash() -> None:
    result = run(CRASH | {"load.clients.client": "ws"})

    (event,) = result.failovers
    assert (event.outcome, event.cause and event.cause.code) == ("not_recovered", "dead_sessions")
    assert result.status == "fail"


@pytest.mark.slow
@pytest.mark.parametrize("fault", [{"link_down": "w-1"}, {"block": "w-1", "traffic": "vxlan"}])
def test_sessions_survive_a_fault_that_ends_before_anyone_notices(fault: dict[str, str]) -> None:
    result = run({"faults": [{"at": "5s", "for": "2s", **fault}], "duration": "20s"})

    metrics = result.sessions["clients"]
    assert (metrics.disconnections.value, metrics.disconnected_s["max"].value) == (40, 2)
    assert metrics.peak_reconnects_per_s.value == 0


@pytest.mark.slow
def test_proxy_closes_sessions_whose_pings_are_further_apart_than_its_timeout() -> None:
    result = run(PROXIED | {"load.clients.client_options": {"pingInterval": "90s"}})

    assert result.sessions["clients"].disconnections.value == 120


def test_sessions_beyond_a_connection_limit_are_refused() -> None:
    limit = {"services.proxy.software_options": {"worker_processes": 1, "worker_connections": 200}}

    result = run(PROXIED | limit | {"duration": "10s"})

    assert count_by_task(result, "proxy") == [100]  # Two connections each.
    failed = {each.metric for each in result.thresholds if each.status == "fail"}
    assert failed == {"sessions.clients.connected", "limits.connections"}


def test_sessions_count_against_open_files_and_conntrack() -> None:
    overrides = {"load.clients.sessions": 9000, "services.proxy.ulimits.nofile": 10_000}

    limits = check_limits(build_model(loads(SCENARIO, overrides=PROXIED | overrides)))

    used = {(limit.id, limit.where): limit.used for limit in limits}
    assert (used["open-files", "proxy"], used["conntrack", "m-1"]) == (18_000, 9000)


def test_omitted_client_is_stated_as_an_assumption() -> None:
    scenario = loads(SCENARIO.replace(", client: socket-io", ""))

    assert scenario.sessions["clients"].client == "socket-io"
    assert [each.code for each in scenario.not_modeled] == ["session-client"]


def test_sessions_from_a_service_are_rejected() -> None:
    with pytest.raises(ScenarioError) as error:
        loads(SCENARIO, overrides={"load.clients.from": "proxy"})

    assert [problem.code for problem in error.value.problems] == ["BAD_LOAD"]


def test_peak_rate_uses_a_sliding_window() -> None:
    assert find_peak_reconnects_per_s({7: 3, 12: 4, 16: 1, 17: 2}) == 8


@pytest.mark.full
def test_checked_engine_agrees_with_the_fast_one() -> None:
    overrides = PROXIED | CRASH | {"operations": [{"at": "50s", "reload": "proxy"}]}

    assert run(overrides, engine="checked").sessions == run(overrides).sessions


@pytest.mark.full
def test_matrix_of_sessions_alone_has_rows_and_a_fix_that_reproduces() -> None:
    result = run({"duration": "20s"}, effort="quick")

    rows = {row.target: row for row in result.summary.failure_matrix}
    assert (rows["proxy"].outcome, rows["w-1"].outcome) == ("not_simulated", "recovered")
    assert rows["chat"].sessions is not None
    assert rows["chat"].sessions.disconnections == 190
    fix = next(each for each in result.summary.recommendations if "load" in str(each.set))
    keepalive = loads(SCENARIO, overrides=fix.set).sessions["clients"].connection.keepalive
    assert keepalive is not None
    assert keepalive.interval + keepalive.timeout == 15 * 10**12


@pytest.mark.full
def test_eventsource_stays_closed_after_a_gateway_error_unless_it_is_reopened() -> None:
    overrides = {"load.clients.client": "eventsource", "services.chat.replicas": 1}
    # Connects to a VIP without tasks hang, so nginx answers only after its timeout of 60 s.
    overrides["duration"] = "200s"

    result = run(PROXIED | UPDATE | overrides, effort="quick")

    (event,) = result.failovers
    assert (event.outcome, event.cause and event.cause.code) == ("not_recovered", "sessions_closed")
    fix = result.summary.recommendations[0]
    assert (fix.set, fix.after.outcome) == ({"load.clients.session.stop_on": "never"}, "recovered")
