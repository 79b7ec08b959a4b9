"""The connections that pools hold, and the limits of servers on connections and open files."""

from __future__ import annotations

import pytest

from netsim.network.limits.connections import estimate_connection_usage
from netsim.network.limits.max_connections import (
    enforced_connection_limits,
    find_connection_cap,
    list_pools_to,
)
from netsim.network.limits.open_files import open_connections_per_task, open_file_limit
from netsim.network.limits.pools import (
    estimate_held_connections,
    estimate_high_water_mark,
    get_growth_time_s,
)
from netsim.scenario.schema.connection import ConnectionPolicy
from tests.network.limits.edges import ONE_NODE, amounts, build, find, row, used

#: Arguments: the keys of web, of its call and of db, and the rate per second.
TIERS = """nodes: {m: {role: manager}}
services:
  web: {replicas: 3, ports: ['80:80'], %s calls: [{to: db, %s}]}
  db: {%s}
load: {users: {from: outside, to: 'web:80', rate: %s/s}}
"""
POOL = "connection: {pool: 10}"
SESSIONS = """nodes: {m: {role: manager}}
services: {edge: {replicas: 2, ports: ['80:80'], calls: [{to: app}], %s}, app: {}}
load: {chat: {from: outside, to: 'edge:80', sessions: 600}}
"""


def test_high_water_mark_is_exceeded_less_than_once() -> None:
    """With a mean of one call in progress, 1 arrival in 24 e = 65.2 finds four."""
    assert estimate_high_water_mark(1, 1, 65) == 4
    assert estimate_high_water_mark(1, 1, 66) == 5
    assert estimate_high_water_mark(5, 0.5, 0.2) == 3
    assert estimate_high_water_mark(0, 1, 66) == 0


def test_pool_forgets_a_burst_when_its_connections_expire() -> None:
    policies = ({}, {"max_age": "60s"}, {"idle": "30s"}, {"idle": "30s", "order": "lifo"})

    times_s = [get_growth_time_s(ConnectionPolicy.model_validate(each)) for each in policies]

    assert times_s == [3600, 60, 3600, 30]


@pytest.mark.parametrize(
    ("web", "call", "db", "rps", "held"),
    [
        # Each task makes 2,400 calls per hour, of which 0.067 are in progress. By the Poisson
        # distribution, 5 of them find 2 others, and 0.1 find 3.
        ("", POOL, "io_wait: 100ms", 2, 3 * 3),
        # Of 48,000 calls with 1.35 in progress, 3 find 8 others, and 0.5 find 9.
        ("", POOL, "io_wait: 100ms", 40, 3 * 9),
        ("", POOL, "cpu: 25ms", 40, 3 * 9),  # At 75% utilization, it takes four times as long.
        ("", POOL, "io_wait: 100ms", 400, 3 * 10),
        # The round trip of 1 ms remains. Of 360,000 calls, 1.4 find 4 others, and 0.03 find 5.
        ("", POOL, "cpu: 0s", 300, 3 * 5),
        ("work: {workers: 4},", POOL, "io_wait: 100ms", 40, 3 * 4),
        ("work: {workers: 4, blocking: false},", POOL, "io_wait: 100ms", 40, 3 * 9),
        ("", "connection: {pool: 10, min_size: 8}", "io_wait: 100ms", 2, 3 * 8),
        ("", f"{POOL}, count: 3, parallel: true", "io_wait: 100ms", 2, 3 * 3 * 3),
        # A task has made a call within the last 0.5 + 0.101 s with the chance 1 - exp(-0.4) = 33%.
        ("", "connection: {pool: 10, idle: 500ms}", "io_wait: 100ms", 2, 3),
        ("", "connection: {pool: 10, streams: 2}", "io_wait: 100ms", 2, 3 * 10),
    ],
)
def test_pool_holds_its_high_water_mark(web: str, call: str, db: str, rps: int, held: int) -> None:
    model = build(TIERS % (web, call, f"work: {{{db}}}", rps))

    _, demand = estimate_connection_usage(model)

    assert estimate_held_connections(model, demand) == held


def test_only_callers_without_a_pool_size_are_assumed_to_have_one() -> None:
    text = """
nodes: {m: {role: manager}}
services:
  known: {replicas: 4, calls: [{to: db, connection: {pool: 10}}]}
  unknown: {replicas: 3, work: {workers: 30}, calls: [{to: db}]}
  db: {work: {connections: 70}}
"""

    (limit,) = find(text, "connections")

    assert limit.detail.params["calling_tasks"] == 3
    assert limit.fix.params["max_pool"] == (70 - 4 * 10) // 3


def test_full_pools_are_compared_with_the_limit_of_each_server_task() -> None:
    text = TIERS % ("", POOL, "replicas: 3, work: {io_wait: 100ms, connections: 8}", 2)

    (limit,) = find(text, "connections")
    (at_load,) = enforced_connection_limits(build(text))
    (overloaded,) = enforced_connection_limits(build(text), are_pools_full=True)

    assert row(limit) == ("db", 10, 8, "risk", "services.db")
    assert (limit.held, limit.used_at_load, limit.is_assumed) == (3, 3, False)
    assert (limit.detail.params["calling_tasks"], limit.detail.params["is_external"]) == (0, False)
    assert limit.fix.code == "limit.fix_max_connections"
    assert (at_load.used, overloaded.used) == (3, 10)
    assert not find(text.replace("replicas: 3, work", "replicas: 0, work"), "connections")


def test_unknown_pool_has_ten_connections_or_one_for_each_worker() -> None:
    text = TIERS % ("%s", "", "replicas: 2, work: {connections: 14}", 2)

    (limit,) = find(text % "", "connections")

    assert (limit.used, limit.is_assumed, limit.fix.params["max_pool"]) == (15, True, 9)
    assert limit.detail.params["assumed_pool"] == 10
    assert used(text % "work: {workers: 4},", "connections") == [6]
    assert used(text % "work: {workers: 20},", "connections") == [15]
    assert used(text % "work: {workers: 4, blocking: false},", "connections") == [15]
    assert used(text % "software: gunicorn, work: {workers: 20},", "connections") == [30]


def test_pools_without_requests_hold_what_they_open_in_advance() -> None:
    text = """external: {db: {connections: 100}}
services:
  a: {replicas: 2, calls: [{to: db, connection: {pool: 9, min_size: 3, max_idle: 5}}]}
  b: {replicas: 3, calls: [{to: db, connection: {pool: 4, streams: 2}}]}
  unused: {replicas: 0, calls: [{to: db}]}
"""
    text = ONE_NODE + text

    (limit,) = find(text, "connections")
    pools = list_pools_to(build(text), "db")

    assert (limit.used, limit.held, limit.max) == (2 * 5 + 3 * 4, 2 * 3 + 3 * 4, 100)
    assert limit.detail.params["is_external"]
    assert [(each.caller, each.task_count, each.key_paths) for each in pools] == [
        ("a", 2, [("services", "a", "calls", 0)]),
        ("b", 3, [("services", "b", "calls", 0)]),
    ]
    assert [each.used for each in enforced_connection_limits(build(text))] == [18]


def test_sessions_are_divided_among_the_tasks() -> None:
    assert amounts(SESSIONS % "work: {connections: 299}", "connections") == [(300, 299, "risk")]


def find_cap(text: str, task: str = "db.1") -> tuple[int, str] | None:
    model = build(text)
    return find_connection_cap(model, model.tasks[task])


def test_default_limit_is_enforced_only_against_known_pools() -> None:
    assert find_cap(TIERS % ("", POOL, "image: postgres", 2)) == (100, "connections")
    assert find_cap(TIERS % ("", "", "image: postgres", 2)) is None
    assert not list(enforced_connection_limits(build(TIERS % ("", "", "image: postgres", 2))))
    own = "image: postgres, work: {connections: 300}"
    assert find_cap(TIERS % ("", "", own, 2)) == (300, "connections")


def test_open_files_cap_the_connections_except_for_four_descriptors() -> None:
    text = TIERS % ("", POOL, "ulimits: {nofile: %d}, work: {%s}", 2)

    assert find_cap(text % (100, "connections: 97")) == (96, "open_files")
    assert find_cap(text % (100, "connections: 95")) == (95, "connections")
    assert find_cap(text % (499_999, "")) == (499_995, "open_files")
    assert find_cap(text % (500_000, "")) is None
    assert find_cap(SESSIONS % "role: proxy, ulimits: {nofile: 105}", "edge.1")[0] == 50
    assert find_cap(SESSIONS % "ulimits: {nofile: 105}", "edge.1")[0] == 101


def test_default_of_open_files_is_enforced_only_for_a_named_engine() -> None:
    """Docker Engine 29 lowered the soft limit to 1,024."""
    text = TIERS % ("software: go,", POOL, "", 2)
    model = build(text)

    assert find_cap(text) is None
    assert find_cap(text + "swarm: {engine: '29.0'}") == (1020, "open_files")
    assert find_cap(text.replace("manager", "manager, engine: '29.0'")) == (1020, "open_files")
    assert open_file_limit(model, "db", ["28.0", "29.0"]) == 1024
    assert open_file_limit(model, "db", []) == 0
    assert open_file_limit(model, "web", ["29.0"]) == 524_288


def test_task_has_a_file_for_each_inbound_and_outbound_connection() -> None:
    web = "work: {cpu: 1.5s, io_wait: 18s}, ulimits: {nofile: %d},"
    text = TIERS % (web, POOL, "replicas: 2, work: {io_wait: 100ms}", 2)
    model = build(text % 19)

    (limit,) = find(text % 19, "open-files")

    # Each task of web handles 2/s * 19.5 s / 3 requests at a time.
    assert open_connections_per_task(model) == {"web": 13 + 3, "db": 9 / 2}
    assert open_connections_per_task(model, are_pools_full=True) == {"web": 13 + 10, "db": 30 / 2}
    assert row(limit) == ("web", 16, 19, "near", "services.web")
    assert [each.id for each in enforced_connection_limits(model)] == ["open-files"]
    assert not find(text % 20, "open-files")


def test_caller_that_balances_by_itself_has_a_pool_for_each_target() -> None:
    text = "services: {lb: {calls: [{to: [a, b], discovery: once}]}, a: {}, b: {}}"
    model = build(ONE_NODE + text)

    assert [len(list_pools_to(model, name)) for name in ("a", "b", "lb")] == [1, 1, 0]
