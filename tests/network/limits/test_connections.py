"""Tests of the connection tables, which hold the connection rate times a timeout."""

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.limits import check_limits
from netsim.network.limits.connections import estimate_connection_usage
from tests.network.limits.helpers import find_limit, find_limits, model_of, usage

SCENARIO = """nodes:
  m: {role: manager, count: 3, kernel: "6.1.195"}
  w: {count: 2}
outside: {clients: 10, load_balancer: {nodes: [m-1, m-2]}}
networks: {shop: {attachable: true}}
services:
  web:
    replicas: 4
    networks: [shop]
    ports: ["8080:80"]
    calls: [{to: api, count: 2, connection: new}]
  api: {replicas: 5, networks: [shop], calls: [{to: db, connection: {pool: 8, requests: 10}}]}
  db: {networks: [shop], ports: [{published: 5432, target: 5432, mode: host}]}
containers:
  box: {node: w-1, networks: [shop]}
load:
  users:
    from: outside
    to: "web:8080"
    rate: {poisson: [[0s, 100/s], [10s, 400/s]]}
    connection: new
  pooled: {from: outside, to: "web:8080", users: 60, think_time: 30s, connection: {pool: 60}}
  slow: {from: outside, to: "web:8080", rate: {poisson: 1/m}, connection: {pool: 16}}
  direct: {from: outside, to: "db:5432", rate: {poisson: 1/m}, connection: {pool: 40}}
  inner: {from: box, to: api, rate: {constant: 50/s}, connection: new}
"""
#: The peak request rate of web, from the workloads users, pooled and slow.
WEB_RPS = 400 + 60 / 30 + 1 / 60


def test_connection_rates_follow_the_call_graph() -> None:
    demands = estimate_connection_usage(model_of(SCENARIO))

    assert {
        demand.key_path[1]: demand.new_connections_per_s for demand in demands
    } == pytest.approx(
        {
            "users": 400,
            "pooled": 0,
            "slow": 0,
            "direct": 0,
            "inner": 50,
            "web": 2 * WEB_RPS,
            "api": (2 * WEB_RPS + 50) / 10,
        }
    )


def test_conntrack_holds_open_connections_and_those_closed_within_two_minutes() -> None:
    limit = find_limit(SCENARIO, "conntrack")

    assert usage(limit) == ((400 * 120 + 60 + 16) / 2, 262_144, "ok")
    assert limit.key_path == ("load", "users")


def test_task_behind_several_entry_nodes_has_the_fullest_conntrack_table() -> None:
    """Its calls add one entry for each of its ports, because a reused port replaces the entry."""
    text = SCENARIO.replace("replicas: 4", "replicas: 1").replace("m-2]", "m-2, m-3, w-1, w-2]")

    limit = find_limit(text, "conntrack")

    # Ports are reused at random, so a few have not been used for 120 s.
    assert 0.98 * 28_232 < limit.used - (400 * 120 + 60 + 16) <= 28_232


def test_snat_ports_are_divided_among_entry_nodes_and_tasks() -> None:
    limit = find_limit(SCENARIO, "snat-ports", "m-1 -> web")

    assert usage(limit) == (400 * 120 / 2 / 4, 64_512, "ok")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rate", "status"), [(400, "ok"), (430, "ok"), (431, "near"), (537, "near"), (538, "risk")]
)
def test_one_task_runs_out_of_snat_ports_above_537_connections_per_second(
    rate: int, status: str
) -> None:
    text = SCENARIO.replace("[m-1, m-2]", "[m-1]").replace("replicas: 4", "replicas: 1")

    limit = find_limit(text.replace("400/s", f"{rate}/s"), "snat-ports")

    assert usage(limit) == (rate * 120, 64_512, status)
    assert (limit.fix is None) == (status == "ok")


def test_closed_connections_cannot_use_up_snat_ports_since_linux_6_5() -> None:
    assert not find_limits(SCENARIO.replace("6.1.195", "6.5"), "snat-ports")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("memory", "rate", "statuses"),
    [
        ("8GiB", 230, ["ok"]),
        ("8GiB", 240, ["near"]),
        ("8GiB", 600, ["risk"]),
        ("4GiB", 600, ["near"]),
    ],
)
def test_client_port_limit_depends_on_rate_and_memory(
    memory: str, rate: int, statuses: list[str]
) -> None:
    text = SCENARIO.replace("w: {count: 2}", f"w: {{count: 2, memory: {memory}}}")

    limits = find_limits(text.replace("50/s", f"{rate}/s"), "client-ports")

    assert [limit.status for limit in limits if limit.where == "box -> api"] == statuses


@pytest.mark.slow
@pytest.mark.parametrize(
    ("where", "used"),
    [
        ("outside -> web:8080", 400 * 60 / 10 / 2),  # Ten clients and two entry nodes.
        ("box -> api", 50 * 60),
        ("web -> api", round(2 * WEB_RPS * 60 / 4)),
    ],
)
def test_client_ports_stay_in_use_for_a_minute(where: str, used: float) -> None:
    assert usage(find_limit(SCENARIO, "client-ports", where)) == (used, 28_232, "ok")


def test_each_of_several_targets_has_its_own_range_of_client_ports() -> None:
    text = SCENARIO.replace("to: api, count", "to: [api, db], count")

    both, one = (
        [each.used for each in find_limits(x, "client-ports") if each.key_path[1] == "web"]
        for x in (text, SCENARIO)
    )

    assert both == [pytest.approx(one[0] / 2, abs=1)] * 2


def test_connections_idle_longer_than_the_ipvs_timeout_are_a_risk() -> None:
    limits = find_limits(SCENARIO, "ipvs-idle")

    # The host-mode port of db bypasses IPVS, and the other workloads use new connections.
    assert {limit.path: usage(limit) for limit in limits} == {
        "load.pooled": (30, 900, "ok"),
        "load.slow": (960, 900, "risk"),
        "services.api.calls[0]": (0, 900, "ok"),
    }


def test_client_idle_timeout_bounds_the_idle_time() -> None:
    limits = find_limits(SCENARIO.replace("pool: 16", "pool: 16, idle: 10m"), "ipvs-idle")

    assert max(limit.used for limit in limits) == 600


@pytest.mark.sample(every=4)
@pytest.mark.parametrize(("pool", "reached"), [(2, 1), (6, 3), (7, 4), (16, 4)])
@pytest.mark.usefixtures("fixed_backend_order")
def test_predicted_round_robin_coverage_matches_the_simulation(pool: int, reached: int) -> None:
    """Each of the two entry nodes gets half of the connections. At worst, they share an order."""
    text = """duration: 2s
warmup: 1s
runs: 1
nodes: {m: {role: manager, count: 2}}
networks: {shop: {}}
outside: {load_balancer: {algorithm: round-robin}}
services: {web: {replicas: 4, networks: [shop], ports: ["8080:80"]}}
load: {pooled: {from: outside, to: "web:8080", rate: 100/s, connection: {pool: %d}}}
"""

    limits = find_limits(text % pool, "uneven-balancing")
    resources = netsim.run(loads("netsim: 1\n" + text % pool)).all_resources

    assert list(map(usage, limits)) == ([(4, reached, "risk")] if reached < 4 else [])
    assert sum(resources[f"web.{k}/workers"].utilization.value > 0 for k in range(1, 5)) == reached


@pytest.mark.parametrize(
    ("kernel", "replicas", "connection", "expected"),
    [
        ("4.15", 2, "new", [2]),
        ("5.4", 2, "new", []),
        ("4.15", 1, "new", []),
        ("4.15", 2, "{pool: 4}", []),
    ],
)
def test_containers_race_for_nat_ports_on_old_kernels(
    kernel: str, replicas: int, connection: str, expected: list[int]
) -> None:
    text = """nodes: {n: {role: manager, kernel: %s}}
services: {web: {replicas: %d}}
load: {calls: {from: web, to: outside, rate: 300/s, connection: %s}}
"""

    limits = find_limits(text % (kernel, replicas, connection), "snat-race")

    assert [limit.used for limit in limits] == expected


RARE_CALL = """nodes: {m: {role: manager}}
services:
  reports: {replicas: %d, ports: ['81:8000'], calls: [{to: db, connection: {%s}}]}
  db: {}
load: {staff: {from: outside, to: 'reports:81', rate: %s}}
"""


@pytest.mark.parametrize(
    ("replicas", "pool", "rate", "expected"),
    [
        (1, "pool: 5", "2/h", (1800, 900, "risk")),
        (1, "pool: 50", "1/m", (60, 900, "ok")),  # It never opens a second connection.
        (20, "pool: 5", "1/m", (1200, 900, "risk")),  # Each task has its own pool.
        (1, "pool: 5, idle: 5m", "2/h", (300, 900, "ok")),
    ],
)
def test_pool_of_a_rare_call_is_idle_between_the_calls_of_one_task(replicas, pool, rate, expected):
    limits = check_limits(model_of(RARE_CALL % (replicas, pool, rate)))

    assert [usage(each) for each in limits if each.id == "ipvs-idle"] == [expected]
