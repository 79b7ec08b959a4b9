"""Clients choose among the members of a replica set, and their requests need certain members."""

from __future__ import annotations

from typing import Any

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.simulation.run import simulate
from tests.helpers import SECOND_PS
from tests.scenario.helpers import collect_codes_and_paths

TEXT = """netsim: 1
duration: 12s
warmup: 1s
nodes: {manager: {role: manager}, data: {count: 3}}
services:
  api: {ports: ["80:80"], calls: [{to: db}], placement: {constraints: [node.role == manager]}}
  db1: {endpoint_mode: dnsrr, placement: {constraints: [node.hostname == data-1]}}
  db2: {endpoint_mode: dnsrr, placement: {constraints: [node.hostname == data-2]}}
  db3: {endpoint_mode: dnsrr, placement: {constraints: [node.hostname == data-3]}}
replica_sets:
  db: {members: [db1, db2, db3], failover: 3s}
load:
  users: {from: outside, to: "manager-1:80", rate: {constant: 5/s}, timeout: 500ms}
"""
CRASH_S, END_S = 2, 12
FORWARDING = {"replica_sets.db.mode": "forwarding"}
CHANNEL = {"streams": 1000, "member": "next", "reconnect": {"offline_queue": True}}
PINGS = {"keepalive": {"interval": "1s", "timeout": "4s"}}
CHECK = {"interval": "1s", "timeout": "500ms", "failures": 2}


def run(
    call: dict[str, Any], node: int, settings: dict[str, Any] | None = None, **services: object
) -> RunRecord:
    overrides = {
        "services.api.calls": [{"to": "db", **call}],
        "faults": [{"at": f"{CRASH_S}s", "crash": f"data-{node}"}],
    }
    added = {f"services.{name}": spec for name, spec in services.items()}
    scenario = loads(TEXT, overrides=netsim.Overrides(set=overrides | (settings or {}), add=added))
    return simulate(scenario, build_model(scenario), 1, 0, keep_requests=True)


def run_with_proxy(connection: dict[str, Any], check: dict[str, Any]) -> RunRecord:
    call = {"to": "db", "algorithm": "first", "active_check": check, "connect_timeout": "300ms"}
    placement = {"constraints": ["node.role == manager"]}
    proxy = {"software": "haproxy", "calls": [call | {"retries": 0}], "placement": placement}
    return run({"to": "lb", "connection": connection}, 1, FORWARDING, lb=proxy)


def list_failures_s(record: RunRecord) -> list[float]:
    log = record.workloads["users"].log
    return sorted(log.start_ps[log.outcome != 0] / SECOND_PS)


def list_causes(record: RunRecord) -> set[tuple[str, str]]:
    return {(each.cause.code, each.cause.where) for each in record.failures}


@pytest.mark.parametrize(
    ("hosts", "node", "connection", "low_s", "high_s"),
    [
        (["db3", "db2"], 2, CHANNEL, 0, 0),
        (["db3", "db2"], 1, CHANNEL, 4.3, 4.7),  # The election, less the users' timeout.
        (["db2", "db3"], 2, CHANNEL, END_S - 0.3, END_S),
        (["db2", "db3"], 2, CHANNEL | PINGS, 5.3, 7),
        (["db2"], 2, CHANNEL | PINGS, END_S - 0.3, END_S),
    ],
)
def test_client_stays_with_its_member_until_the_connection_fails(
    hosts: list[str], node: int, connection: dict[str, Any], low_s: float, high_s: float
) -> None:
    record = run({"hosts": hosts, "connection": connection}, node, FORWARDING)

    assert low_s <= max(list_failures_s(record), default=0) <= high_s


@pytest.mark.parametrize(("connect_timeout", "fails"), [("300ms", False), ("700ms", True)])
def test_each_new_connection_waits_for_a_silent_standby(connect_timeout: str, *, fails: bool):
    call = {"client": "psycopg", "connection": "new", "connect_timeout": connect_timeout}

    record = run(call | {"hosts": ["db2", "db3", "db1"]}, 2)

    assert list_causes(record) == ({("failover", "db")} if fails else set())
    assert max(list_failures_s(record), default=0) < END_S - 1  # Then its name is gone.


@pytest.mark.parametrize(("confirmations", "fails"), [("auto", False), ("majority", True)])
def test_arbiter_confirms_nothing(confirmations: str, *, fails: bool) -> None:
    arbiter = {"members": ["db1", "db2"], "voters": ["db1", "db2", "db3"], "failover": "3s"}

    record = run({"confirmations": confirmations}, 2, {"replica_sets.db": arbiter})

    assert len(list_failures_s(record)) == pytest.approx(fails * 5 * (END_S - CRASH_S), abs=1)
    assert list_causes(record) == ({("member_lost", "db")} if fails else set())


def test_data_on_one_member_is_lost_with_it() -> None:
    settings = FORWARDING | {"replica_sets.db.copies": 1}

    record = run({"hosts": ["db2"], "connection": CHANNEL}, 1, settings)

    assert max(list_failures_s(record)) > END_S - 0.3
    assert record.outcomes[0].cause.code == "no_primary"


def test_request_needs_one_shard_and_a_retry_needs_the_same() -> None:
    record = run({"timeout": "100ms", "retries": 2}, 2, {"replica_sets.db.shards": 3})

    assert len(list_failures_s(record)) == pytest.approx(5 * (END_S - CRASH_S) / 3, abs=1)


def test_all_writers_stall_for_any_silent_member() -> None:
    call = {"hosts": ["db1"], "connection": CHANNEL}

    failures_s = list_failures_s(run(call, 3, {"replica_sets.db.mode": "multi-primary"}))

    assert (failures_s[0], failures_s[-1]) == pytest.approx((CRASH_S, CRASH_S + 2.5), abs=0.21)


@pytest.mark.parametrize(
    ("connection", "check", "low_s", "high_s"),
    [
        ({}, CHECK, END_S - 0.3, END_S),
        (PINGS, CHECK, 5.3, 7),
        ({}, CHECK | {"closes_connections": True}, 4.3, 4.7),
    ],
)
def test_tcp_proxy_ties_a_connection_to_one_member(
    connection: dict[str, Any], check: dict[str, Any], low_s: float, high_s: float
) -> None:
    record = run_with_proxy(CHANNEL | connection, check)

    assert low_s <= max(list_failures_s(record)) <= high_s
    assert ("dead_connection", "db") in list_causes(record)


@pytest.mark.parametrize(
    ("settings", "is_reported"),
    [
        ({"replica_sets.db.confirmations": "majority"}, False),
        ({"replica_sets.db.confirmations": "all"}, True),
        ({"replica_sets.db.copies": 1}, True),
        ({"replica_sets.db.shards": 3}, True),
    ],
)
def test_data_that_depends_on_one_node_is_reported(settings: dict[str, Any], *, is_reported: bool):
    codes = {each.code for each in netsim.check(loads(TEXT, overrides=settings)).findings}

    assert ("single-point.copies" in codes) == is_reported


@pytest.mark.parametrize(
    ("broker", "is_reported"),
    [({}, False), ({"replicas": 2}, True), ({"replicas": 2, "storage": "replicated"}, False)],
)
def test_broker_with_several_tasks_is_several_brokers(broker: dict[str, Any], *, is_reported: bool):
    overrides = netsim.Overrides(
        set={"services.api.calls": [{"publish": "jobs"}], "queues": {"jobs": {"at": "redis"}}},
        add={
            "services.redis": {"image": "redis:7", **broker},
            "services.worker": {"consume": "jobs"},
        },
    )

    findings = netsim.check(loads(TEXT, overrides=overrides)).findings

    severities = [each.severity for each in findings if each.code == "separate-brokers"]
    assert severities == ["error"] * is_reported


def test_host_that_is_no_member_is_reported() -> None:
    text = TEXT.replace("{to: db}", "{to: db, hosts: [db1, api]}")

    assert [path for _, path in collect_codes_and_paths(text)] == ["services.api.calls[0].hosts[1]"]
