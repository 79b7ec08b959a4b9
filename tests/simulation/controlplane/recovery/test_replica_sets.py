"""Replica sets promote a member when they have a quorum, and their clients follow the primary."""

from __future__ import annotations

from typing import Any

import numpy as np
import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.simulation.run import simulate
from tests.helpers import REPO_ROOT, SECOND_PS
from tests.scenario.helpers import collect_codes_and_paths

TEXT = """netsim: 1
duration: 25s
warmup: 1s
nodes: {manager: {role: manager}, data: {count: 3}}
services:
  app: {placement: {constraints: [node.role == manager]}}
  db1: {placement: {constraints: [node.hostname == data-1]}, ports: ["1:27017"]}
  db2: {placement: {constraints: [node.hostname == data-2]}, ports: ["2:27017"]}
  db3: {placement: {constraints: [node.hostname == data-3]}, ports: ["3:27017"]}
replica_sets:
  db: {members: [db1, db2, db3], failover: 6s, failover_after_exit: 3s, switchover: 1s}
load:
  writes: {from: app, to: db, rate: {constant: 10/s}, connection: {pool: 1}, timeout: 50ms}
"""
# Two Redis servers and three Sentinels, as in redis/redis#6218.
SENTINEL_TEXT = """netsim: 1
duration: 60s
runs: 2
nodes: {node: {count: 3, role: manager, cores: 2}}
services:
  primary: {image: redis, networks: [redis], placement: {constraints: [node.hostname == node-1]}}
  replica: {image: redis, networks: [redis], placement: {constraints: [node.hostname == node-2]}}
  sentinel: {mode: global, networks: [redis]}
  app: {networks: [redis], placement: {constraints: [node.hostname == node-3]}}
networks: {redis: {}}
replica_sets:
  redis: {software: sentinel, members: [primary, replica], voters: [sentinel]}
load:
  writes: {from: app, to: redis, rate: 20/s, connection: {pool: 5}, timeout: 1s}
faults: [{at: 5s, crash: node-1}]
"""


def run(settings: dict[str, Any], duration_s: int = 25) -> RunRecord:
    scenario = loads(TEXT, overrides={"duration": f"{duration_s}s", **settings})
    return simulate(scenario, build_model(scenario), 1, 0, keep_requests=True)


def list_promotions(record: RunRecord) -> list[tuple[object, object]]:
    entries = (each for each in record.timeline if each["what"] == "promoted")
    return [(each["who"], pytest.approx(each["t_s"])) for each in entries]


def list_failure_times_s(record: RunRecord) -> list[float]:
    log = record.workloads["writes"].log
    return list(log.start_ps[log.outcome != 0] / SECOND_PS)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "promoted_s"),
    [({"crash": "data-1"}, 6), ({"kill_task": "db1"}, 3), ({"link_down": "data-1"}, 6)],
)
def test_requests_fail_from_the_loss_of_the_primary_until_the_promotion(
    fault: dict[str, Any], promoted_s: int
) -> None:
    record = run({"faults": [{"at": "2s", **fault}]}, 11)

    assert list_promotions(record) == [("db2.1", 2 + promoted_s)]
    assert record.failovers[0]["promoted_s"] == pytest.approx(promoted_s)
    assert len(list_failure_times_s(record)) == pytest.approx(10 * promoted_s, abs=1)


@pytest.mark.slow
def test_external_clients_follow_the_primary_to_its_published_port() -> None:
    record = run(
        {
            "load.writes.from": "outside",
            "load.writes.to": "db:27017",
            "load.writes.timeout": "1s",
            "faults": [{"at": "2s", "kill_task": "db1"}],
        },
        8,
    )

    assert max(list_failure_times_s(record)) == pytest.approx(5, abs=0.2)


@pytest.mark.slow
def test_loss_of_a_secondary_fails_no_request_but_degrades_the_set() -> None:
    record = run({"faults": [{"at": "1s", "crash": "data-3"}]})

    assert list_failure_times_s(record) == []
    assert (record.outcomes[0].state, record.outcomes[0].cause.code) == ("degraded", "member_lost")


def test_update_of_the_primary_takes_the_switchover_time() -> None:
    update = {"at": "1s", "update": {"db1": {"image": "db:2"}}}

    record = run({"operations": [update], "services.db1.image.shutdown_time": "0s"}, 10)

    assert [name for name, _ in list_promotions(record)] == ["db2.1"]
    assert len(list_failure_times_s(record)) == pytest.approx(10, abs=1)


def test_primary_behind_a_vip_can_resume_after_an_update() -> None:
    settings = {
        "operations": [{"at": "1s", "update": {"db1": {"image": "db:2"}}}],
        "services.db1.image.shutdown_time": "0s",
        "replica_sets.db.switchover": "15s",
        "replica_sets.db.resumes_after_update": True,
    }

    record = run(settings)

    (running_s,) = (each["t_s"] for each in record.timeline if each["what"] == "running")
    assert list_promotions(record) == []
    assert max(list_failure_times_s(record)) == pytest.approx(running_s, abs=1)


def test_primary_that_is_unreachable_for_less_than_the_failover_time_stays() -> None:
    record = run({"faults": [{"at": "2s", "link_down": "data-1", "for": "3s"}]}, 12)

    assert list_promotions(record) == []
    assert max(list_failure_times_s(record)) < 5.1


@pytest.mark.parametrize(("steps_down", "first_failure_s"), [(True, [8]), (False, [])])
def test_primary_without_a_quorum_steps_down(*, steps_down: bool, first_failure_s: list) -> None:
    faults = [{"at": "2s", "crash": node} for node in ("data-2", "data-3")]

    record = run({"faults": faults, "replica_sets.db.steps_down": steps_down})

    assert list_failure_times_s(record)[:1] == pytest.approx(first_failure_s, abs=0.11)
    assert (record.outcomes[-1].cause.code == "no_primary") == steps_down


def test_minority_promotes_no_member_until_the_quorum_is_back() -> None:
    faults = [
        {"at": "1s", "crash": "data-1"},
        {"at": "1s", "link_down": "data-2", "for": "9s"},
    ]

    record = run({"faults": faults}, 18)

    assert list_promotions(record) == [("db2.1", 10 + 6)]
    assert max(list_failure_times_s(record)) == pytest.approx(16, abs=0.11)


def test_client_that_starts_after_a_promotion_uses_the_new_primary() -> None:
    faults = [{"at": "1s", "crash": "data-1"}, {"at": "9s", "kill_task": "app"}]

    log = run({"faults": faults}).workloads["writes"].log

    late = log.outcome[log.start_ps > 20 * SECOND_PS]
    assert (len(late), np.count_nonzero(late)) == (pytest.approx(50, abs=1), 0)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("connection", "served_from_s", "unanswered_count"),
    [
        ({"pool": 20, "on_promotion": "close"}, 8 + 2, 0),
        ({"pool": 20, "on_promotion": "keep"}, None, 20),
        ({"pool": 100, "on_promotion": "drain", "max_idle": 100}, 8, 1),
        ({"streams": 1000, "on_promotion": "drain"}, 8, 0),
    ],
)
def test_on_promotion_decides_when_a_client_without_timeouts_leaves_a_silent_primary(
    connection: dict[str, Any], served_from_s: int | None, unanswered_count: int
) -> None:
    load = {"from": "app", "to": "db", "rate": {"constant": "10/s"}, "connection": connection}
    settings = {"replica_sets.db.announcement": "2s", "faults": [{"at": "2s", "crash": "data-1"}]}

    log = run({"load.writes": load, **settings}).workloads["writes"].log

    served_s = log.finish_ps[(log.outcome == 0) & (log.start_ps > 2 * SECOND_PS)] / SECOND_PS
    assert min(served_s, default=None) == pytest.approx(served_from_s, abs=0.3)
    assert min(np.count_nonzero(log.finish_ps < 0), 20) == unanswered_count


def test_members_that_cannot_exchange_overlay_traffic_elect_another_primary() -> None:
    record = run({"faults": [{"at": "2s", "block": "data-1", "traffic": "vxlan"}]}, 10)

    assert list_promotions(record) == [("db2.1", 8)]


def test_tasks_of_one_service_can_be_the_members() -> None:
    settings = {
        "services.db1": {"replicas": 3, "placement": {"constraints": ["node.role == worker"]}},
        "replica_sets.db.members": ["db1"],
        "faults": [{"at": "2s", "kill_task": "db1.1"}],
    }

    assert list_promotions(run(settings, 12)) == [("db1.2", 5)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("software", "options", "low_s", "high_s"),
    [
        ("mongodb", {"election_timeout_ms": 2000}, 2, 2.3),
        ("sentinel", {"down_after_ms": 3000}, 3.4, 4.6),
        ("patroni", {"ttl": 40, "loop_wait": 15}, 26, 42),
        ("etcd", {}, 1, 2),
    ],
)
def test_preset_computes_the_failover_time_from_the_options(
    software: str, options: dict[str, int], low_s: float, high_s: float
) -> None:
    spec = {"members": ["db1", "db2"], "software": software, "software_options": options}

    failover = loads(TEXT, overrides={"replica_sets.db": spec}).replica_sets["db"].failover

    assert (failover.low / SECOND_PS, failover.high / SECOND_PS) == pytest.approx((low_s, high_s))


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("db2, db3]", "db2, dbx]", ("UNKNOWN_SERVICE", "replica_sets.db.members[2]")),
        ("db2, db3]", "db2, db2]", ("BAD_VALUE", "replica_sets.db.members[2]")),
        ("failover: 6s,", "", ("MISSING", "replica_sets.db")),
        ("failover: 6s", "software: nginx", ("MISSING", "replica_sets.db.software")),
        (
            "failover: 6s",
            "software: patroni, software_options: {tl: 5}",
            ("UNKNOWN_KEY", "replica_sets.db.software_options.tl"),
        ),
        ("db3: {", "db3: {routes: {/a: {}}, ", ("UNSUPPORTED", "load.writes.to")),
    ],
)
def test_invalid_replica_set_is_reported(old: str, new: str, expected: tuple[str, str]) -> None:
    assert collect_codes_and_paths(TEXT.replace(old, new)) == [expected]


@pytest.mark.parametrize(
    ("settings", "is_reported"),
    [
        ({}, False),
        ({"services.db2.placement.constraints": ["node.hostname == data-1"]}, True),
        ({"replica_sets.db.members": ["db1", "db2"]}, True),
        ({"replica_sets.db.members": ["db1", "db2"], "replica_sets.db.voters": []}, False),
        ({"replica_sets.db.quorum": 3}, True),
    ],
)
def test_set_that_depends_on_one_node_is_reported(
    settings: dict[str, Any], *, is_reported: bool
) -> None:
    codes = {each.code for each in netsim.check(loads(TEXT, overrides=settings)).findings}

    assert ("single-point.replica-set" in codes) == is_reported


@pytest.mark.full
def test_sentinels_promote_the_replica_and_a_shorter_detection_is_recommended() -> None:
    result = netsim.run(loads(SENTINEL_TEXT), effort="quick", failure_matrix=False)

    (event,) = result.failovers
    assert 30.4 <= event.promoted_s.value <= 33.2  # Measured with Valkey 9.1.0.
    assert event.outage_s.value == pytest.approx(event.promoted_s.value, abs=2)
    assert [fix.set for fix in result.summary.recommendations] == [
        {"replica_sets.redis.software_options.down_after_ms": "5000"}
    ]


@pytest.mark.full
def test_failure_matrix_of_an_imported_mongodb_set_survives_every_member() -> None:
    stack = REPO_ROOT / "tests/data/replica_sets/mongo-replica-set.yml"
    scenario = netsim.load(stack, netsim.Overrides(nodes="3x4", load_rps=50))

    result = netsim.run(scenario, effort="verdict", failure_matrix=True)

    rows = {(row.kind, row.target): row for row in result.summary.failure_matrix}
    assert not any(row.is_ongoing or row.outcome == "not_recovered" for row in rows.values())
    update = rows["update", "mongo3"]
    assert (update.has_recovered, update.failed_requests.value) == (True, 0)
    crashes = [row for row in rows.values() if row.kind == "node"]
    assert {row.outcome for row in crashes if "mongo3" in row.services} == {"degraded"}
    for row in crashes:
        # Each node also serves api, so the election is only one of the causes.
        assert ("failover" in {each.code for each in row.causes}) == ("mongo1" in row.services)


@pytest.mark.slow
def test_client_that_ignores_the_promotion_does_not_recover() -> None:
    load = {"from": "app", "to": "redis", "rate": "20/s", "client": "ioredis"}

    result = netsim.run(loads(SENTINEL_TEXT, overrides={"load.writes": load, "duration": "90s"}))

    assert (result.failovers[0].outcome, result.status) == ("not_recovered", "fail")
