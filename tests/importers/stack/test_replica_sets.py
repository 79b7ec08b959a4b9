"""The importer recognizes replica sets and their timing in the usual spellings."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
import yaml

import netsim
from netsim.importers.live.anonymize import anonymize_swarm
from netsim.importers.live.api_models import RecordedSwarm
from netsim.importers.live.as_stack import convert_swarm_to_stack
from netsim.importers.live.service_specs import parse_services_response
from netsim.importers.stack.importer import import_parsed_stack
from netsim.importers.stack.loader import parse_stack
from netsim.importers.stack.replica_sets import list_replica_sets
from netsim.network.build import build_model
from netsim.simulation.run import simulate
from tests.helpers import REPO_ROOT, SECOND_PS

DATA = REPO_ROOT / "tests/data/replica_sets"
MONGO = {"image": "mongo:8", "command": "mongod --replSet=rs0"}
ETCD_CLUSTER = "a=http://a:2380,b=http://b:2380,c=http://c:2380"


def make_service(image: str, command: object = None, **environment: object) -> dict[str, Any]:
    return {"image": image, "environment": environment} | ({"command": command} if command else {})


def find_sets(services: dict[str, Any]) -> dict[str, Any]:
    stack = parse_stack([("stack.yml", json.dumps({"services": services}))], {})
    names = {name: name for name in services}
    return {each.name: each.to_settings(names) for each in list_replica_sets(stack)}


CASES = {
    "mongodb with a setup job": (
        {
            "a": MONGO,
            "b": MONGO | {"command": ["--replSet", "rs0"]},
            "setup": make_service(
                "mongo:8",
                "mongosh --host a --eval 'rs.initiate({settings: {electionTimeoutMillis: 2000}})'",
            ),
        },
        {"members": ["a", "b"], "software_options": {"election_timeout_ms": 2000}},
    ),
    "mongodb in a client's URI": (
        {
            "api": make_service("api", URL="mongodb://u:p@a,b/shop?replicaSet=rs0"),
            **dict.fromkeys("abc", make_service("mongo:8")),
        },
        {"software": "mongodb", "members": ["a", "b"]},
    ),
    "bitnami mongodb": (
        {
            **{
                name: make_service(
                    "bitnami/mongodb",
                    MONGODB_REPLICA_SET_MODE=mode,
                    MONGODB_INITIAL_PRIMARY_HOST="a",
                )
                for name, mode in (("b", "secondary"), ("c", "arbiter"))
            },
            "a": make_service("bitnami/mongodb", MONGODB_REPLICA_SET_MODE="primary"),
        },
        {"members": ["a", "b"], "voters": ["a", "b", "c"]},
    ),
    "bitnami sentinel": (
        {
            "a": make_service("bitnami/redis", REDIS_REPLICATION_MODE="master"),
            "b": make_service("bitnami/redis", REDIS_MASTER_HOST="a"),
            "c": make_service(
                "bitnami/redis-sentinel",
                REDIS_MASTER_HOST="a",
                REDIS_SENTINEL_DOWN_AFTER_MILLISECONDS=4000,
            ),
        },
        {"members": ["a", "b"], "voters": ["c"], "software_options": {"down_after_ms": 4000}},
    ),
    "sentinel with a script": (
        {
            "a": make_service("redis:7"),
            "b": make_service("redis:7", ["redis-server", "--slaveof", "a", "6379"]),
            "c": make_service(
                "redis:7",
                'sh -c \'echo "sentinel monitor m $$IP 6379 3" > s.conf && '
                'echo "sentinel down-after-milliseconds m 1000" >> s.conf && '
                "redis-server s.conf --sentinel'",
            ),
        },
        {
            "software": "sentinel",
            "members": ["a", "b"],
            "software_options": {"quorum": 3, "down_after_ms": 1000},
        },
    ),
    "spilo": (
        {
            **dict.fromkeys(
                "ab",
                make_service(
                    "ghcr.io/zalando/spilo-17:4.0",
                    SCOPE="pg",
                    SPILO_CONFIGURATION="bootstrap:\n  dcs: {ttl: 20, loop_wait: 5}",
                ),
            ),
            "c": make_service("quay.io/coreos/etcd:v3.5"),
        },
        {"members": ["a", "b"], "voters": ["c"], "software_options": {"ttl": 20, "loop_wait": 5}},
    ),
    "patroni in a custom image": (
        {name: make_service("example/postgres-ha", PATRONI_NAME=name) for name in "ab"},
        {"software": "patroni", "members": ["a", "b"]},
    ),
    "bitnami rabbitmq": (
        {
            "a": make_service("bitnami/rabbitmq"),
            **dict.fromkeys(
                "bc", make_service("bitnami/rabbitmq", RABBITMQ_CLUSTER_NODE_NAME="rabbit@a")
            ),
        },
        {"software": "rabbitmq", "members": ["a", "b", "c"]},
    ),
    "etcd": (
        dict.fromkeys(
            "abc",
            make_service(
                "bitnami/etcd", ETCD_INITIAL_CLUSTER=ETCD_CLUSTER, ETCD_ELECTION_TIMEOUT=5000
            ),
        ),
        {"members": ["a", "b", "c"], "software_options": {"election_timeout_ms": 5000}},
    ),
}


@pytest.mark.parametrize("name", CASES)
def test_replica_set_is_recognized(name: str) -> None:
    services, expected = CASES[name]

    (found,) = find_sets(services).values()

    assert {key: found.get(key) for key in expected} == expected


@pytest.mark.parametrize(
    "services",
    [
        {"a": MONGO},
        {"a": MONGO, "b": MONGO | {"command": "mongod --replSet rs1"}},
        {"a": make_service("redis"), "b": make_service("redis", "redis-server --replicaof a 6379")},
        dict.fromkeys("ab", make_service("rabbitmq")),
        {"a": MONGO, "b": MONGO | {"networks": ["back"]}},
        {"a": MONGO, "b": MONGO | {"deploy": {"mode": "replicated-job"}}},
        {"a": MONGO, "arbiter": MONGO},
    ],
    ids=["one member", "two set names", "no sentinel", "no cluster", "apart", "job", "arbiter"],
)
def test_services_that_cannot_fail_over_are_no_replica_set(services: dict[str, Any]) -> None:
    assert find_sets(services) == {}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "members"),
    [
        ("mongo-stack.yml", ("mongo1", "mongo2", "mongo3")),
        ("sentinel-stack.yml", ("redis-primary", "redis-replica")),
    ],
)
def test_client_calls_the_set_once_and_no_member_is_a_single_point_of_failure(
    file: str, members: tuple[str, ...]
) -> None:
    scenario = netsim.load(DATA / file)

    assert [tuple(map(str, call.to.members)) for call in scenario.services["api"].calls] == [
        members
    ]
    assert len({scenario.services[name].work.cpu for name in members}) == 1
    assert {each.code for each in netsim.check(scenario).findings}.isdisjoint(
        {"single-replica", "update-downtime", "unreplicated-data", "single-point.service"}
        | {"local-data", "replica-set-missing"}
    )


@pytest.mark.slow
def test_driver_options_are_read_from_the_uri(tmp_path: Path) -> None:
    query = "replicaSet=rs0&heartbeatfrequencyms=2000&connectTimeoutMS=3000&socketTimeoutMS=0&w=1"
    api = make_service("api", URL=f"mongodb://m1,m2/db?{query}", OTHER="mongodb://x?maxPoolSize=1")
    path = tmp_path / "stack.yml"
    services = {"api": api | {"ports": ["80:80"]}, "m1": MONGO, "m2": MONGO}
    path.write_text(yaml.safe_dump({"services": services}))

    (call,) = netsim.load(path).services["api"].calls

    assert call.client_options == {
        "heartbeatFrequencyMS": "2000",
        "connectTimeoutMS": "3000",
        "w": "1",
    }
    assert call.connect_timeout == 3 * SECOND_PS


@pytest.mark.slow
def test_killing_an_imported_secondary_fails_no_request() -> None:
    settings = {"faults": [{"at": "1s", "kill_task": "mongo3"}], "duration": "8s"}
    scenario = netsim.load(DATA / "mongo-stack.yml", settings)

    record = simulate(scenario, build_model(scenario), 1, 0, keep_requests=True)

    outcomes = record.workloads["users"].log.outcome
    assert (len(outcomes) > 300, outcomes.any()) == (True, False)


def test_scenario_that_calls_every_member_gets_a_finding(tmp_path: Path) -> None:
    path = tmp_path / "scenario.yaml"
    path.write_text(
        f"netsim: 1\nstack: {DATA / 'mongo-stack.yml'}\n"
        "nodes: {node: {count: 3, role: manager, labels: {mongo: ['1', '2', '3']}}}\n"
        "services: {api: {calls: [{to: mongo1}, {to: mongo2}]}}\n"
    )

    findings = netsim.load(path).findings

    bypassed = [each.subjects for each in findings if each.code == "replica-set-bypassed"]
    assert bypassed == [("mongo1",), ("mongo2",)]


@pytest.mark.parametrize("is_anonymous", [False, True])
def test_set_is_recognized_in_the_recording_of_a_swarm(*, is_anonymous: bool) -> None:
    response = [
        {
            "Spec": {
                "Name": f"secret-{name}",
                "Mode": {"Replicated": {"Replicas": 1}},
                "TaskTemplate": {"ContainerSpec": {"Image": "redis:7", "Args": arguments.split()}},
            }
        }
        for name, arguments in {
            "a": "redis-server",
            "b": "redis-server --replicaof secret-a 6379",
            "c": "redis-server s.conf --sentinel monitor secret secret-a 6379 2",
        }.items()
    ]
    swarm = RecordedSwarm(services=parse_services_response(response, {}))
    swarm = anonymize_swarm(swarm) if is_anonymous else swarm

    (found,) = import_parsed_stack(convert_swarm_to_stack(swarm)).draft.replica_sets.values()

    assert (len(found["members"]), len(found["voters"])) == (2, 1)
    assert ("secret" in repr(swarm)) != is_anonymous


def test_each_set_has_a_name_that_no_service_has() -> None:
    other = {"image": "mongo:8", "command": "mongod --replSet rs1", "deploy": {"mode": "global"}}
    found = find_sets({"rs0": MONGO, "a": MONGO, "b": other})
    assert {name: x["members"] for name, x in found.items()} == {
        "rs0-set": ["rs0", "a"],
        "rs1": ["b"],
    }


def test_client_has_one_call_to_the_set_whose_members_cost_the_same() -> None:
    uri = "mongodb://m2,m1/db?replicaSet=rs0&maxpoolsize=9&socketTimeoutMS=0"
    api = make_service("api", URL=uri, OTHER="mongodb://x?maxPoolSize=1") | {"ports": ["80:80"]}
    services = {"api": api, "m1": MONGO | {"environment": {"PEER_HOST": "m2"}}, "m2": MONGO}
    stack = parse_stack([("stack.yml", json.dumps({"services": services}))], {})

    imported = import_parsed_stack(stack)

    call, replication = imported.service_calls
    assert (call.to, call.kind, call.client_options) == ("m1", "request", {"maxPoolSize": 9})
    assert (replication.to, replication.kind) == ("m2", "background")
    assert imported.draft.services["m2"]["work"] == imported.draft.services["m1"]["work"]
    assert "m2" in {each.subject for each in imported.assumptions}
    assert {x.subjects for x in imported.findings if x.is_risk} == {("api",)}


def test_set_needs_running_members_with_its_name_on_a_common_network() -> None:
    services = {
        "a": MONGO,
        "b": MONGO,
        "stopped": MONGO | {"deploy": {"replicas": 0}},
        "apart": MONGO | {"networks": ["back"]},
        "other": MONGO | {"command": "mongod --replSet rs1"},
        "plain": make_service("mongo:8"),
        "api": make_service("api", URL="mongodb://a,plain/shop"),
    }
    assert find_sets(services) == {"rs0": {"software": "mongodb", "members": ["a", "b"]}}


def test_health_check_that_starts_a_set_gives_its_timing() -> None:
    script = "mongosh --eval 'rs.initiate({settings: {electionTimeoutMillis: 3000}})'"
    found = find_sets({"a": MONGO | {"healthcheck": {"test": script}}, "b": MONGO})
    assert found["rs0"]["software_options"] == {"election_timeout_ms": 3000}
