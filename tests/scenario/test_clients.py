"""Tests the defaults for clients and Sentinels, and the findings for misleading ones."""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.analysis.recommend.change import ScenarioChange
from netsim.core.messages import message
from netsim.scenario.clients import find_idle_races
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.connection import ConnectionPolicy
from netsim.scenario.schema.root import Scenario
from tests.helpers import SECOND_PS
from tests.scenario.helpers import load_services

SCENARIO = """
netsim: 1
duration: 30s
nodes: {node: {count: 3, role: manager}}
services:
  app: {}
  api: {}
  primary: {image: {name: "redis:7"}}
  replica: {image: {name: "redis:7"}}
load:
  calls: {from: app, to: api, rate: 5/s, timeout: 1s}
"""
SENTINEL = {"services.sentinel": "{mode: global}"}
SET = {"replica_sets.db": "{members: [primary, replica], failover: 4s}", "load.calls.to": "db"}
CONSUMER = {"queues.jobs": "{at: primary}", "services.api.consume": "jobs"}
NEW_ENTRIES = ("services.sentinel", "replica_sets.db", "queues.jobs")


def load_with(values: dict[str, str]) -> Scenario:
    added = {key: values[key] for key in values if key.startswith(NEW_ENTRIES)}
    changed = {key: values[key] for key in values if key not in added}
    return loads(SCENARIO, overrides=Overrides(set=changed, add=added))


@pytest.mark.parametrize(
    ("overrides", "expected"),
    [
        ({}, set()),
        ({"load.calls.connection": "{pool: 1}"}, {"single-connection"}),
        ({"load.calls.connection": "{pool: 1, streams: 100}"}, set()),
        ({"load.calls.connection": "{pool: 1}", "load.calls.to": "primary"}, set()),
        ({"services.api.work.io_wait": "1h"}, {"endless-request"}),
        (SENTINEL, {"replica-set-missing"}),
        (SENTINEL | SET, {"replica-set-client"}),
        (SENTINEL | SET | {"load.calls.client": "ioredis"}, set()),
        (CONSUMER, set()),
        (CONSUMER | {"faults": "[{at: 5s, crash: node-1}]"}, {"job-loss"}),
    ],
)
def test_misleading_default_is_reported(overrides: dict[str, str], expected: set[str]) -> None:
    assert {each.code for each in load_with(overrides).findings} == expected


@pytest.mark.parametrize(
    ("overrides", "expected"),
    [
        ({}, ("primary", "replica")),
        (SENTINEL, ("sentinel",)),
        (SENTINEL | {"replica_sets.db.software": "sentinel"}, ("sentinel",)),
        (SENTINEL | {"replica_sets.db.software": "mongodb"}, ("primary", "replica")),
        (SENTINEL | {"replica_sets.db.voters": "[]"}, ()),
    ],
)
def test_sentinels_vote_by_default(overrides: dict[str, str], expected: tuple[str, ...]) -> None:
    assert load_with(SET | overrides).replica_sets["db"].voting_services == expected


@pytest.mark.parametrize(
    ("settings", "expected_s"),
    [
        ({"connection": "{pool: 5}"}, None),
        ({"connection": "{streams: 9}"}, 20),
        ({"connection": "{streams: 9, on_timeout: close}"}, 1),
        ({"connection": "{streams: 9}", "connect_timeout": "3s"}, 3),
        ({"client": "grpc-js"}, None),
    ],
)
def test_default_connect_timeout(settings: dict[str, str], expected_s: int | None) -> None:
    overrides = {f"load.calls.{key}": value for key, value in settings.items()}
    caller = load_with(overrides).load["calls"]
    assert caller.connect_timeout_ps == (expected_s and expected_s * SECOND_PS)


def test_session_client_on_a_call_is_rejected_at_its_name() -> None:
    with pytest.raises(ScenarioError) as raised:
        load_with({"services.app.calls": "[{to: api, client: socket-io}]"})
    assert [each.code for each in raised.value.problems] == ["BAD_VALUE"]


def test_pool_that_is_raised_twice_is_compared_with_its_first_size() -> None:
    first, second = (
        ScenarioChange.from_keys_and_value(
            [("pool",)], new, message("change.pool", old=old, new=new)
        )
        for old, new in ((1, 8), (8, 16))
    )
    assert first.combine(second).title.params == {"old": 1, "new": 16}


@pytest.mark.parametrize(
    ("call", "api", "is_reported"),
    [
        ("to: api, algorithm: least-connections", "", True),
        ("to: tasks.api, discovery: once, algorithm: least-connections", "", False),
        ("to: api", "endpoint_mode: dnsrr, ipvs: {scheduler: sh}", True),
        ("to: api", "endpoint_mode: dnsrr", False),
        ("to: api, connection: {pool: 9, new_share: 10%}", "ipvs: {scheduler: lc}", False),
    ],
)
def test_balancing_that_cannot_apply_is_reported(call: str, api: str, *, is_reported: bool) -> None:
    scenario = load_services(f"web: {{calls: [{{{call}}}]}}", f"api: {{{api}}}")

    assert ("scheduler-ineffective" in {each.code for each in scenario.findings}) == is_reported


@pytest.mark.parametrize(
    ("keys", "kept", "connects"),
    [
        ({"max_idle": 90}, 40, 0),
        ({"max_idle": 7}, 7, 0),
        ({"new_share": "25%", "requests": 5}, 30, 0.25 + 0.75 / 5),
    ],
)
def test_pool_keeps_and_opens_connections(
    keys: dict[str, object], kept: int, connects: float
) -> None:
    policy = ConnectionPolicy.model_validate({"pool": 40} | keys)

    assert (policy.max_kept_connections, policy.connects_per_request) == (kept, connects)


@pytest.mark.parametrize(
    ("load", "pool"),
    [
        ("rate: 50/s, connection: {reuse_interval: 4s}", 200),
        ("rate: 50/s, connection: {reuse_interval: 4s, pool: 70}", 70),
        ("users: 90, connection: {reuse_interval: 4s}", 90),
    ],
)
def test_pool_with_a_reuse_interval_has_a_connection_for_each_user(load: str, pool: int) -> None:
    policy = load_services("web: {}", load=load).load["users"].connection

    assert (policy.pool, policy.is_pool_assumed) == (pool, False)


def test_external_client_reaches_each_member_at_the_port_that_it_publishes() -> None:
    scenario = load_services(
        "web: {}",
        "a: {ports: ['9001:9000', '5433:5432']}",
        "b: {ports: ['5434:5432', '9002:9000']}",
        rest="  sql: {from: outside, to: 'db:5432', rate: 5/s}\n"
        "replica_sets: {db: {members: [a, b], failover: 5s}}",
    )

    assert [str(each) for each in scenario.load["sql"].to.members] == ["a:5433", "b:5434"]


def test_only_members_may_call_a_member_instead_of_its_replica_set() -> None:
    scenario = load_services(
        "web: {calls: [{to: a}]}",
        "a: {calls: [{to: b}]}",
        "b: {}",
        rest="replica_sets: {db: {members: [a, b], failover: 5s}}",
    )

    found = [x.detail.params for x in scenario.findings if x.code == "replica-set-bypassed"]

    assert found == [{"caller": "web", "service": "a", "replica_set": "db"}]


def test_pool_races_with_its_server_only_if_it_keeps_idle_connections_longer() -> None:
    calls = (f"{{to: {x}, connection: {{pool: 4, idle: 9s}}}}" for x in ("hasty", "patient"))
    scenario = load_services(
        f"web: {{calls: [{', '.join(calls)}]}}",
        "hasty: {work: {keepalive_timeout: 5s}}",
        "patient: {work: {keepalive_timeout: 20s}}",
    )

    (race,) = (each.detail.params for each in find_idle_races(scenario))

    assert (race["callee"], race["caller_s"], race["server_s"]) == ("hasty", 9, 5)


@pytest.mark.parametrize(
    ("options", "retry_on"),
    [("{}", "connection-error"), ("{socketTimeout: 2s}", "no-response")],
)
def test_ioredis_sends_a_command_again_only_after_reconnecting(options: str, retry_on: str) -> None:
    """The call's own timeout leaves the connection open, and socketTimeout closes it."""
    scenario = load_with({"load.calls.client": "ioredis", "load.calls.client_options": options})

    assert scenario.load["calls"].retries.retry_on == retry_on
