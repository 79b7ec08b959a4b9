"""Tests of the connection limits of servers: 100 for PostgreSQL and 151 for MySQL by default."""

import pytest

import netsim
from netsim.analysis.loading import loads
from tests.network.limits.helpers import find_limit, find_limits, usage

SCENARIO = """nodes: {{m: {{role: manager, count: 3}}}}
networks: {{net: {{}}}}
services:
  web: {{replicas: {replicas}, networks: [net], ports: ['80:80'], calls: [{{to: db{pool}}}]}}
  jobs: {{replicas: 2, networks: [net], calls: [{{to: tasks.db, count: 2{pool}}}]}}
  db: {{networks: [net], {db}}}
"""


@pytest.mark.parametrize(
    ("replicas", "db", "expected"),
    [
        (3, "image: postgres:16", (75, 100, "ok")),
        (5, "image: postgres:16", (105, 100, "risk")),
        (5, "image: mysql:8", (105, 151, "ok")),
        (5, "work: {connections: 300}, image: postgres:16", (105, 300, "ok")),
    ],
)
def test_pools_of_all_calling_tasks_add_up(replicas: int, db: str, expected: tuple) -> None:
    text = SCENARIO.format(replicas=replicas, pool=", connection: {pool: 15}", db=db)

    limit = find_limit(text, "connections")

    assert usage(limit) == expected
    assert limit.detail.params["assumed_pool"] is None


def test_call_without_a_pool_size_is_assumed_to_keep_ten_connections() -> None:
    text = SCENARIO.format(replicas=9, pool="", db="image: bitnami/postgresql")

    limit = find_limit(text, "connections")

    assert usage(limit) == (110, 100, "risk")
    assert limit.detail.params["assumed_pool"] == 10
    assert limit.fix.params["max_pool"] == 9


@pytest.mark.parametrize("db", ["image: myapp:1", "image: postgres:16, software: unknown"])
def test_unknown_program_has_no_connection_limit(db: str) -> None:
    assert find_limits(SCENARIO.format(replicas=99, pool="", db=db), "connections") == []


def test_summary_names_the_limit_when_connections_are_refused() -> None:
    text = SCENARIO.format(
        replicas=5, pool=", connection: {pool: 30}", db="image: postgres, work: {io_wait: 130ms}"
    )
    text += "duration: 2s\nload: {users: {from: outside, to: 'web:80', rate: {constant: 1000/s}}}\n"
    limit = find_limit(text, "connections")

    summary = netsim.run(loads("netsim: 1\n" + text), runs=1).summary

    assert usage(limit) == (210, 100, "risk")
    assert summary.overload_reason.code == "overload.hard_limit"
