"""The conntrack entries of each namespace. A closed connection keeps its entry for 120 s."""

from __future__ import annotations

import pytest

from netsim.network.limits.conntrack import estimate_table_usage, find_exhausted_connection_table
from tests.network.limits.edges import FEW_PORTS, amounts, build, find, row, used

#: Arguments: the replicas of web, and the keys of the workload.
MESH = """nodes: {m: {role: manager, count: 2}}
networks: {net: {}}
services: {web: {replicas: %d, networks: [net], ports: ['80:80']}}
load: {users: {from: outside, to: 'web:80', %s}}
"""
#: Arguments: the replicas of web and of db, and the keys of the workload.
INSIDE = """nodes: {m: {role: manager}}
networks: {net: {}}
external: {api: {}}
services: {web: {replicas: %d, networks: [net]}, db: {replicas: %d, networks: [net]}}
load: {calls: {from: web, %s}}
"""


def find_fullest(text: str, size: int = 4000) -> tuple[object, ...]:
    """Return the task and the network of the fullest namespace, and its entries."""
    (limit,) = find(text, "conntrack", nf_conntrack_max=size)
    return limit.detail.params["task"], limit.detail.params["network"], limit.used


def test_entry_nodes_share_the_connections_of_the_mesh() -> None:
    (limit,) = find(MESH % (4, "rate: 100/s"), "conntrack", nf_conntrack_max=5000)

    assert row(limit) == ("m-1", 6000, 5000, "risk", "load.users")
    assert (limit.usage, limit.load_share) == (1.2, None)
    assert limit.detail.params == {
        "node": "m-1",
        "task": "",
        "network": "",
        "used": 6000,
        "max": 5000,
        "hold_s": 120,
        "memory_bytes": 6000 * 320,
    }
    assert used(MESH % (4, "rate: 10/s, connection: {pool: 60}"), "conntrack") == [30]
    assert used(MESH % (4, "rate: 10/s, connection: {pool: 60, requests: 4}"), "conntrack") == [180]


@pytest.mark.slow
def test_fullest_namespace_is_the_one_that_most_connections_pass() -> None:
    assert find_fullest(MESH % (1, "rate: 10/s")) == ("web.1", "", 1200)
    assert find_fullest(INSIDE % (1, 2, "to: tasks.db, rate: 10/s")) == ("web.1", "", 1200)
    assert find_fullest(INSIDE % (2, 1, "to: tasks.db, rate: 10/s")) == ("db.1", "", 1200)
    assert find_fullest(INSIDE % (2, 2, "to: db, rate: 10/s")) == ("", "net", 1200)
    assert find_fullest(INSIDE % (2, 2, "to: api, rate: 10/s")) == ("", "", 1200)
    assert find_fullest(INSIDE % (2, 3, "to: tasks.db, rate: 20/s")) == ("web.1", "", 1200)


def test_small_usage_is_listed_only_for_the_mesh() -> None:
    text = INSIDE % (1, 1, "to: db, rate: %d/m")

    assert used(text % 500, "conntrack", nf_conntrack_max=4000) == [1000]
    assert used(text % 499, "conntrack", nf_conntrack_max=4000) == []
    assert used(text % 200, "conntrack", nf_conntrack_max=800) == [400]
    assert used(text % 199, "conntrack", nf_conntrack_max=800) == []


def test_table_with_more_entries_than_the_clients_have_ports_never_fills() -> None:
    text = INSIDE % (2, 2, "to: db, rate: 1000/s")

    assert amounts(text, "conntrack", nf_conntrack_max=2000, **FEW_PORTS) == [(2000, 2000, "near")]
    assert amounts(text, "conntrack", nf_conntrack_max=2001, **FEW_PORTS) == []


def test_reused_ports_make_the_entries_grow_more_slowly_than_the_load() -> None:
    """Of 14,116 even ports, 60 r are held at the rate r. The rest get 60 r visits in a minute.

    At 100/s, that gives 14,116 - 8,116 exp(-6,000 / 8,116) = 10,241 entries.
    """
    text = INSIDE % (1, 1, "to: tasks.db, rate: %d/s")
    pool = "load: {kept: {from: web, to: tasks.db, rate: 1/s, connection: {pool: 759}}, "

    (slow,) = find(text % 20, "conntrack", nf_conntrack_max=10_241)
    (mixed,) = find(text.replace("load: {", pool) % 50, "conntrack", nf_conntrack_max=11_000)

    assert (slow.used, slow.usage) == (2400, pytest.approx(20 / 100, rel=1e-3))
    assert used(text % 100, "conntrack", nf_conntrack_max=20_000) == [10_241]
    assert mixed.usage == pytest.approx((759 + 10_241 / 2) / 11_000, rel=1e-3)
    # 14,116 - 11,116 exp(-3,000 / 11,116) = 5,629
    assert (mixed.used, mixed.path) == (759 + 5629, "load.calls")


def test_sessions_keep_one_entry_each() -> None:
    assert find_fullest(MESH % (4, "sessions: 600")) == ("", "", 300)


def test_flow_has_the_usage_of_its_fullest_table() -> None:
    outbound = INSIDE % (2, 1, "to: api, rate: 10/s")
    gateway = "outside: {rtt: 0s, nat_gateway: {ports: 100, reuse_delay: 8s}}\n"

    mesh = estimate_table_usage(build(MESH % (4, "rate: 10/s"), nf_conntrack_max=2400))

    assert mesh == {("load", "users"): 600 / 2400}
    assert estimate_table_usage(build(outbound, **FEW_PORTS)) == {("load", "calls"): 300 / 1000}
    assert estimate_table_usage(build(outbound + gateway)) == {("load", "calls"): 80 / 100}


def find_exhausted(text: str, **sysctls: float) -> str | None:
    limit = find_exhausted_connection_table(build(text, **sysctls))
    return limit and limit.id


def test_table_is_certain_to_fill_above_110_percent() -> None:
    text = MESH % (4, "rate: %d/s")
    cold = text + "start: cold\nwarmup: 10s\nduration: %ds\n"

    assert find_exhausted(text % 110, nf_conntrack_max=6000) is None
    assert find_exhausted(text % 111, nf_conntrack_max=6000) == "conntrack"
    # In 60 s, a table gets half of its entries, and a client all of its sockets in TIME_WAIT.
    assert find_exhausted(cold % (220, 50), nf_conntrack_max=6000) is None
    assert find_exhausted(cold % (222, 50), nf_conntrack_max=6000) == "conntrack"
    assert find_exhausted(cold % (110, 500), nf_conntrack_max=6000) is None
    assert find_exhausted(INSIDE % (1, 1, "to: db, rate: 19/s"), **FEW_PORTS) == "client-ports"


def test_idle_timeout_counts_only_in_a_run_that_outlasts_it() -> None:
    text = MESH % (4, "rate: 1/m, connection: {pool: %d}") + "warmup: 100s\nduration: %ds\n"

    assert find_exhausted(text % (16, 801)) == "ipvs-idle"
    assert find_exhausted(text % (16, 800)) is None
    assert find_exhausted(text % (15, 801)) is None


def test_load_balancer_has_64512_ports_for_each_backend() -> None:
    """Two entry nodes can give one task twice as many entries. Only the hosts can get more."""
    assert find_fullest(MESH % (1, "rate: 3000/s"), 129_024)[0] == "web.1"
    assert find_fullest(MESH % (1, "rate: 3000/s"), 129_025)[0] == ""


def test_pool_that_opens_on_demand_has_no_entries_to_speak_of() -> None:
    text = (MESH % (1, "rate: 10/s")).replace("80']}}", "80'], calls: [{to: api}]}}")

    assert find_fullest(text + "external: {api: {}}") == ("web.1", "", 1200)
