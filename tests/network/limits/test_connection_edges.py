"""The rules on connections and ports. A table holds the connection rate times a timeout."""

from __future__ import annotations

import math

import pytest

from netsim.network.flows import list_flows
from netsim.network.limits.connections import (
    estimate_connection_usage,
    get_port_hold_s,
    peak_request_rate,
)
from netsim.network.limits.nat_ports import NatClient, find_max_load_factor
from tests.network.limits.edges import (
    FEW_PORTS,
    ONE_NODE,
    amounts,
    build,
    find,
    managers,
    row,
    used,
)

#: Arguments: the keys of web, and those of its workload.
MESH = """networks: {net: {}}
services: {web: {networks: [net], ports: ['80:80'], %s}}
load: {users: {from: outside, to: 'web:80', %s}}
"""
#: Six tasks on one node send a workload. Arguments: the keys of db, and those of the workload.
INSIDE = """nodes: {m: {role: manager}}
networks: {net: {}}
external: {api: {rtt: 100ms, response_time: 900ms}}
services: {web: {replicas: 6, networks: [net]}, db: {networks: [net], %s}}
load: {calls: {from: web, %s}}
"""


def test_connections_of_workloads_and_of_their_calls() -> None:
    text = """outside: {clients: 10}
services:
  web:
    replicas: 3
    ports: ['80:80']
    calls:
    - {to: db, count: 2, connection: {pool: 4, requests: 10}}
    - {to: rpc, connection: {pool: 2, streams: 100}}
  db: {}
  rpc: {}
  dns: {ports: ['53:53/udp']}
load:
  new: {from: outside, to: 'web:80', rate: 90/s, connection: new}
  users: {from: m-1, to: 'web:80', users: 5, think_time: 500ms, connection: {pool: 20}}
  copy: {from: outside, to: 'web:80', bulk: 1MB}
  udp: {from: outside, to: 'dns:53', rate: 5/s, datagram: 100B, flows: 4}
  one: {from: outside, to: 'dns:53', rate: 5/s, datagram: 100B}
  eager: {from: db, to: rpc, users: 5}
"""
    model = build(ONE_NODE + text)

    demands = estimate_connection_usage(model)

    assert {each.key_path: (each.source, *each[2:5]) for each in demands} == {
        ("load", "new"): ("outside", 90, 0, 10),
        ("load", "users"): ("m-1", 0, 20, 1),
        ("load", "udp"): ("outside", 0, 4, 4),
        ("load", "one"): ("outside", 0, 1, 1),
        ("load", "eager"): ("db", 0, 0, 1),
        ("services", "web", "calls", 0): ("web", (90 + 10) * 2 / 10, 3 * 4, 3),
        ("services", "web", "calls", 1): ("web", 0, 3 * 2, 3),
    }
    assert peak_request_rate(model.scenario.load["users"]) == 10
    assert [each.on_demand[1] for each in demands if each.on_demand] == [200]
    assert peak_request_rate(model.scenario.load["eager"]) == 0


def test_proxy_passes_its_share_of_the_sessions_on() -> None:
    text = """outside: {clients: 10}
services: {edge: {image: haproxy, ports: ['80:80'], calls: [{to: app, share: 0.5}]}, app: {}}
load: {chat: {from: outside, to: 'edge:80', sessions: 600}}
"""
    demands = estimate_connection_usage(build(ONE_NODE + text))

    assert [(each.source, *each[2:6]) for each in demands] == [
        ("outside", 0, 600, 10, ("load", "chat")),
        ("edge", 0, 300, 1, ("load", "chat")),
    ]


def test_snat_ports_count_new_connections_through_the_mesh() -> None:
    nodes = managers(2, "kernel: '6.4'")
    text = nodes + MESH % ("replicas: 4", "rate: 100/s, connection: new")

    (limit,) = find(text, "snat-ports")

    assert row(limit) == ("m-1 -> web", 100 * 120 / 2 / 4, 64_512, "ok", "load.users")
    assert limit.detail.params["hold_s"] == 120
    assert used(text + "outside: {load_balancer: {algorithm: first}}", "snat-ports") == [3000]
    assert not find(text.replace("new", "{pool: 9}"), "snat-ports")
    assert not find(text.replace("replicas: 4", "replicas: 0"), "snat-ports")
    host_port = "replicas: 2, ports: [{published: 81, target: 80, mode: host}, '80:80']"
    text = text.replace("ports: ['80:80'], replicas: 4", host_port)
    assert not find(text.replace("web:80", "web:81"), "snat-ports")


def count_client_ports(workload: str, **sysctls: float) -> list[tuple[float, float | None, str]]:
    return amounts(INSIDE % ("replicas: 2", workload), "client-ports", **FEW_PORTS, **sysctls)


def test_client_ports_are_near_their_limit_above_half_of_the_range() -> None:
    (limit,) = find(INSIDE % ("", "to: db, rate: 51/s"), "client-ports", **FEW_PORTS)

    assert row(limit) == ("web -> db", 51 * 60 / 6, 1000, "near", "load.calls")
    params = limit.detail.params
    assert (params["hold_s"], params["race"], params["is_docker_proxy"]) == (60, None, False)
    assert params["search_s"] == pytest.approx(500 * 142e-9)  # connect() tries all even ports.
    assert limit.fix.code == "limit.fix_time_wait_ports"
    assert count_client_ports("to: db, rate: 50/s") == [(500, 1000, "ok")]
    assert count_client_ports("to: tasks.db, rate: 50/s") == [(250, 1000, "ok")]
    slow = INSIDE.replace("900ms", "2900ms") % ("", "to: api, rate: 60/s")
    assert used(slow, "client-ports") == [10 * (60 + 3)]


def test_sysctls_shorten_or_bound_time_wait() -> None:
    workload = "to: db, rate: 600/s"

    assert count_client_ports(workload, tcp_tw_reuse=1) == [(100, 1000, "ok")]
    assert count_client_ports(workload, tcp_max_tw_buckets=1000) == [(6000, 1000, "risk")]
    assert count_client_ports(workload, tcp_max_tw_buckets=999) == [(999, 1000, "near")]
    assert count_client_ports(workload, tcp_max_tw_buckets=500) == []
    pooled = workload + ", connection: {pool: 600, requests: 10}"
    assert count_client_ports(pooled, tcp_max_tw_buckets=900) == [(600 + 100, 1000, "near")]


def test_client_ports_are_near_if_closing_first_would_use_them_up() -> None:
    workload = "to: db, rate: %d/s, closes_first: %s"

    (limit,) = find(INSIDE % ("", workload % (104, 0.25)), "client-ports", **FEW_PORTS)

    assert (limit.used, limit.status, limit.detail.params["race"]) == (260, "near", (0.25, 1040))
    assert count_client_ports(workload % (100, 0.25)) == [(250, 1000, "ok")]
    assert count_client_ports(workload % (900, 0)) == [(0, 1000, "ok")]


def test_kept_connections_are_reported_from_1000_for_each_client() -> None:
    text = INSIDE % ("", "to: db, rate: 1/s, connection: {pool: %d}")

    (limit,) = find(text % 6000, "client-ports", **FEW_PORTS)

    assert (limit.used, limit.detail.params["hold_s"]) == (1000, None)
    assert limit.fix.code == "limit.fix_pool_ports"
    assert not find(text % 5994, "client-ports")


def test_docker_proxy_owns_the_ports_of_a_connection_to_localhost() -> None:
    text = """nodes: {m: {}}
containers: {web: {node: m-1, ports: ['80:80']}}
load: {local: {from: m-1, to: 'localhost:80', rate: 10/s}}
"""
    (limit,) = find(text, "client-ports", **FEW_PORTS)

    assert row(limit) == ("docker-proxy on m-1 -> localhost:80", 600, 1000, "near", "load.local")
    assert limit.detail.params["is_docker_proxy"]
    assert limit.fix.code == "limit.fix_proxy_ports"


def test_nat_ports_allow_a_rate_of_usable_ports_per_holding_time() -> None:
    """A connection lasts 1 s, and before Linux 6.5 its entry stays for another 120 s."""
    text = INSIDE % ("", "to: api, rate: 6/s")
    old = text.replace("manager", "manager, kernel: '6.4'")
    two_addresses = text.replace("rtt:", "addresses: 2, rtt:")
    with_pool = text.replace("load: {", "load: {p: {from: db, to: api, rate: 1/s, %s}, ")
    with_pool %= "connection: {pool: 200}"

    limit, lingering, doubled, shared = (
        find(each, "masqueraded-ports", masquerade_ports=1000)[0]
        for each in (text, old, two_addresses, with_pool)
    )

    assert row(limit) == ("m-1 -> api", 6, pytest.approx(900), "ok", "load.calls")
    assert (limit.detail.params["ports"], limit.detail.params["hold_s"]) == (1000, 1)
    # A few connections replace the entry of an earlier one.
    assert 900 / 121 < lingering.max < 1.01 * 900 / 121
    assert lingering.detail.params["hold_s"] == 121
    assert (doubled.used, doubled.max) == pytest.approx((6, 1800))
    assert (shared.max, shared.path) == (pytest.approx(700), "load.calls")


def test_pools_are_reported_from_half_of_the_nat_ports() -> None:
    text = INSIDE % ("", "to: api, rate: 6/s, connection: {pool: %d}")

    assert amounts(text % 300, "masqueraded-ports", masquerade_ports=600) == [(300, 600, "ok")]
    assert amounts(text % 294, "masqueraded-ports", masquerade_ports=600) == []
    assert amounts(text % 606, "masqueraded-ports", masquerade_ports=600) == [(606, 600, "risk")]
    assert used(text % 1002, "masqueraded-ports") == [1002]
    assert not find((text % 1002).replace("to: api", "to: db"), "masqueraded-ports")


def test_reused_ports_replace_their_nat_entries() -> None:
    """At 10/s, 100 of the 500 even ports are held. The other 400 get 400 visits within 40 s."""
    client = NatClient(per_s=10, port_count=1000, port_hold_s=10, nat_hold_s=50)
    one_half = 500 - 400 / math.e

    assert client.count_nat_ports(1) == pytest.approx(one_half)
    assert client.count_nat_ports(5) == 500
    assert client.count_nat_ports(6) == pytest.approx(500 + one_half)
    assert client.count_nat_ports(11) == client.max_nat_ports == 1000
    assert client._replace(port_hold_s=0).max_nat_ports == 500
    assert client._replace(nat_hold_s=11).count_nat_ports(1) == pytest.approx(109.876, abs=1e-3)
    assert find_max_load_factor({client: 2}, 2 * (500 + one_half)) == pytest.approx(6, rel=1e-5)
    assert find_max_load_factor({client: 1}, 1000) == math.inf
    assert 9 < find_max_load_factor({client._replace(nat_hold_s=10.01): 1}, 999) < 10
    assert find_max_load_factor({client._replace(nat_hold_s=500): 1}, 600) > 5


def test_entries_that_end_before_their_port_is_free_follow_littles_law() -> None:
    client = NatClient(per_s=10, port_count=1000, port_hold_s=60, nat_hold_s=2)
    idle = client._replace(per_s=0)

    assert [client.count_nat_ports(factor) for factor in (3, 51)] == [60, 1000]
    assert client._replace(port_hold_s=2).count_nat_ports(3) == 60
    assert find_max_load_factor({client: 3, idle: 5}, 600) == pytest.approx(10)
    assert find_max_load_factor({client: 3, idle: 5}, 3000) == math.inf


def test_pause_between_requests_is_compared_with_the_ipvs_timeout() -> None:
    text = ONE_NODE + MESH % ("", "rate: 0.007/s, connection: {pool: 8, %s}")

    (limit,) = find(text % "", "ipvs-idle")

    assert row(limit) == ("outside -> web", 1142.9, 900, "risk", "load.users")
    assert limit.detail.params == pytest.approx(
        {"workload": "users", "idle_s": 8 / 0.007, "timeout_s": 900}
    )
    assert used(text % "keepalive: {interval: 30s}", "ipvs-idle") == [30]
    assert used(text % "idle: 899s", "ipvs-idle") == [899]
    assert used(text % "idle: 900s", "ipvs-idle") == [1142.9]
    probing = text.replace("[net],", "[net], sysctls: {net.ipv4.tcp_keepalive_time: %d},")
    assert [len(find(probing % (each, ""), "ipvs-idle")) for each in (899, 900)] == [0, 1]


def test_response_that_takes_longer_than_the_ipvs_timeout_is_a_risk() -> None:
    text = ONE_NODE + MESH % ("work: {cpu: 1s, io_wait: %ds}", "rate: 1/m, %s")

    (limit,) = find(text % (900, "timeout: 1h"), "ipvs-idle")

    assert limit.detail.params == {"service": "web", "idle_s": 901, "timeout_s": 900}
    assert not find(text % (899, "timeout: 1h"), "ipvs-idle")
    assert not find(text % (900, "timeout: 900s"), "ipvs-idle")


def test_round_robins_of_the_entry_nodes_reach_only_the_first_tasks() -> None:
    text = managers(2) + MESH % ("replicas: 4, %s", "rate: 9/s, connection: {pool: %s}")

    (limit,) = find(text % ("", 5), "uneven-balancing")

    assert row(limit) == ("users -> web", 4, 3, "risk", "load.users")
    assert (limit.detail.params["connections"], limit.detail.params["entry_nodes"]) == (5, 2)
    for keys in (("", 7), ("", "5, requests: 9"), ("", "5, max_age: 9s")):
        assert not find(text % keys, "uneven-balancing")
    assert not find(text % ("ipvs: {scheduler: lc}", 5), "uneven-balancing")
    assert not find(text.replace("count: 2", "count: 1") % ("", 2), "uneven-balancing")


CHANNELS = """nodes: {m: {role: manager}}
services:
  web: {replicas: 2, calls: [{to: %s, connection: {%s}}]}
  rpc: {replicas: %d}
"""


def test_each_channel_reaches_one_task() -> None:
    (limit,) = find(CHANNELS % ("rpc", "streams: 2, pool: 3", 7), "uneven-balancing")

    assert row(limit) == ("web -> rpc", 7, 2 * 3, "risk", "services.web.calls[0]")
    for keys in (
        ("rpc", "streams: 2, pool: 3", 6),
        ("rpc", "pool: 3", 7),
        ("rpc", "streams: 2, max_age: 1m", 7),
        ("rpc", "streams: 2, requests: 9", 7),
        ("tasks.rpc", "streams: 2, balance: round_robin", 7),
    ):
        assert not find(CHANNELS % keys, "uneven-balancing")
    for keys in (("tasks.rpc", "streams: 2", 7), ("rpc", "streams: 2, balance: round_robin", 7)):
        assert amounts(CHANNELS % keys, "uneven-balancing") == [(7, 2, "risk")]


def test_pool_of_a_multiplexing_workload_is_shared_by_its_senders() -> None:
    text = INSIDE % ("replicas: 9", "to: db, rate: 1/s, connection: {streams: 2, pool: %d}")

    assert amounts(text % 2, "uneven-balancing") == [(9, 6, "risk")]
    assert amounts(text % 8, "uneven-balancing") == [(9, 8, "risk")]
    alone = text.replace("replicas: 6", "replicas: 1")
    assert amounts(alone % 1, "uneven-balancing") == [(9, 1, "risk")]


def test_port_is_held_only_if_the_client_closes_first() -> None:
    model = build(INSIDE % ("", "to: api, rate: 6/s, closes_first: 0.25"))
    (flow,) = list_flows(model)
    kernel = model.get_kernel_settings("m-1")

    assert get_port_hold_s(flow, kernel) == 60 / 4
    assert get_port_hold_s(flow, {**kernel, "tcp_tw_reuse": 1}) == 1 / 4
