"""Registrations, connects and stale addresses with one member of a store (`data/kv.yaml`)."""

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.simulation.dataplane.commands import CommandKind
from tests.simulation.controlplane.exact_swarms import ExactSwarm, faults, near, operations

CONNECT = "at: 2s, connect: {late: shop}"


def build(kind: str, *lines: str, members: int = 1) -> ExactSwarm:
    """Return three hosts, whose keys live for 9 s and are renewed at 2 s, 6 s and so on."""
    return ExactSwarm(
        f"nodes: {{host: {{count: 3}}, store: {{count: {members}}}}}",
        f"cluster_store: {{kind: {kind}, nodes: [store-*], heartbeat: 4s, ttl: 9s}}",
        "networks: {shop: {driver: overlay}}",
        "containers:",
        "  web: {node: host-1, networks: [shop], restart: always}",
        "  late: {node: host-2}",
        *lines,
        boot_ps=PS_PER_S,
    )


def find_arrivals_s(lab: ExactSwarm, kind: CommandKind, node: int) -> list[float]:
    return [each.at_ps / PS_PER_S for each in lab.sent(kind) if node in each.nodes]


def get_cause_code(lab: ExactSwarm, event: int = 0) -> str | None:
    cause = lab.swarm.failovers.records[event].cause
    return cause and cause.code


@pytest.mark.parametrize(
    ("kind", "crash_s", "down_s"),
    [
        ("consul", 1.9, -2 + 9),
        ("consul", 2.1, 2 + 9),
        ("consul", 6.1, 6 + 9),
        ("etcd", 2.1, 2 + 9 + 0.25),
        ("zookeeper", 2.1, 10 / 6 + 10 + 1),  # It pings three times in its session of 10 s.
    ],
)
def test_host_is_down_when_the_scan_finds_its_key_expired(kind, crash_s, down_s) -> None:
    lab = build(kind, faults(f"at: {crash_s}s, crash: host-1")).run(16)
    assert lab.times_s("node down") == near(down_s)
    assert get_cause_code(lab) == "stale_endpoints"


@pytest.mark.parametrize(
    ("fault", "ready_s"),
    [("link_down: host-1", 10), ("steal: host-1, share: 100%", 9), ("kill_daemon: host-1", 9.8)],
)
def test_host_is_ready_at_its_next_renewal_and_can_expire_again(fault, ready_s) -> None:
    lab = build("consul", faults(f"at: 1s, {fault}, for: 8s", "at: 11s, link_down: host-1")).run(
        10.5
    )
    assert (lab.times_s("node ready"), get_cause_code(lab)) == (near(ready_s), None)
    assert lab.run(20).times_s("node down") == near(7, ready_s + 9)


def test_keys_do_not_expire_without_a_leader_and_a_new_one_grants_a_full_ttl() -> None:
    events = faults("at: 1s, kill_daemon: store-1, for: 6s", "at: 1s, crash: host-1")
    lab = build("etcd", events).run(20)
    assert lab.times_s("leader elected") == near(7.8 + 1.45)
    assert lab.times_s("node down") == near(7.8 + 1.45 + 9.25)


def test_name_spreads_through_the_store_and_the_address_through_serf() -> None:
    lab = build("consul", operations(CONNECT))
    assert lab.run(2.4).swarm.failovers.records[0].is_waiting_for_kv_store
    assert lab.run(4).times_s("connected") == near(2 + 0.3 + 0.2)
    assert find_arrivals_s(lab, CommandKind.DNS_RECORD_ADD, 0) == near(2.3)
    assert [each.nodes.tolist() for each in lab.sent(CommandKind.FDB_ENTRY_REMOVE)] == [[0, 2, 3]]
    (known_s,) = find_arrivals_s(lab, CommandKind.FDB_ENTRY_ADD, 0)
    assert 2.3 + 0.05 < known_s < 2.3 + 0.101  # By gossip, or by its own query after 0.1 s.
    assert 0.5 < lab.milestone_s("recovered_s")[0] < 0.801


def test_disconnect_takes_effect_at_once() -> None:
    lab = build("consul", operations("at: 2s, disconnect: {web: shop}")).run(3)
    assert lab.times_s("disconnected") == near(2)
    assert find_arrivals_s(lab, CommandKind.DNS_RECORD_REMOVE, 2) == near(2)
    assert ("web", "shop") not in lab.swarm.addresses.list_endpoints()


@pytest.mark.parametrize(
    ("fault", "operation", "refused_s", "code"),
    [
        ("crash: 'store-[12]'", CONNECT, 6.2, "no_majority"),
        ("crash: 'store-[12]'", "at: 2s, disconnect: {web: shop}", 3.1, "no_majority"),
        ("kill_daemon: store-*", CONNECT, 0.1, "no_majority"),
        ("link_down: host-2", CONNECT, 18.1, "unreachable"),
    ],
)
def test_operation_is_refused_after_a_time_that_depends_on_the_outage(
    fault, operation, refused_s, code
):
    lab = build(
        "etcd", faults(f"at: 0s, {fault}"), operations(operation), members=1 + 2 * ("[" in fault)
    )
    assert lab.run(2.1 + refused_s).times_s("refused") == near(2 + refused_s)
    assert (get_cause_code(lab, 1), lab.swarm.failovers.records[1].is_operation_refused) == (
        code,
        True,
    )


def test_connect_is_retried_at_each_request_timeout() -> None:
    lab = build("etcd", faults("at: 1s, link_down: host-2, for: 2s"), operations(CONNECT)).run(6)
    assert lab.times_s("connected") == near(2 + 3.1 + 0.24 + 0.2)


def test_host_that_lost_its_watch_learns_names_at_its_next_retry() -> None:
    lab = build("consul", faults("at: 1s, link_down: host-3, for: 5s"), operations(CONNECT))
    assert not lab.run(8.9).swarm.has_converged()
    assert find_arrivals_s(lab.run(10), CommandKind.DNS_RECORD_ADD, 2) == near(1 + 2 * 4)
    assert find_arrivals_s(lab, CommandKind.FDB_ENTRY_ADD, 2) == near(9.1)


def test_reused_address_of_a_dead_host_is_unreachable_until_a_daemon_restarts() -> None:
    lab = build(
        "consul",
        faults("at: 0s, crash: host-1", "at: 4s, kill_daemon: host-3, for: 1s"),
        operations("at: 1s, disconnect: {web: shop}", CONNECT),
    ).run(4)
    assert get_cause_code(lab, 2) == "old_address"
    assert lab.swarm.addresses.find_nodes_with_stale_entry("late", "shop") == {2}
    assert find_arrivals_s(lab.run(6), CommandKind.FDB_ENTRY_ADD, 2) == near(5.8)
    assert lab.swarm.addresses.find_nodes_with_stale_entry("late", "shop") == set()


@pytest.mark.parametrize(
    ("events", "stays_s", "started_s"),
    [
        (["at: 1s, kill_daemon: host-1, for: 1s"], [], [2.93]),
        (["at: 1s, kill_daemon: host-1, for: 1s", "at: 1s, crash: store-1"], [2.8], []),
        (["at: 1s, crash: host-1, for: 1s", "at: 4s, kill_daemon: host-1, for: 1s"], [3], [5.93]),
    ],
)
def test_overlay_container_needs_the_store_and_a_clean_sandbox_to_restart(
    events, stays_s, started_s
):
    lab = build("consul", faults(*events)).run(7)
    assert (lab.times_s("stays exited"), lab.times_s("started again")) == (
        near(*stays_s),
        near(*started_s),
    )
    assert get_cause_code(lab) == ("stays_exited" if stays_s else None)


def test_no_container_joins_an_overlay_on_a_host_that_lost_power() -> None:
    changes = operations("at: 4s, disconnect: {web: shop}", "at: 5s, connect: {web: shop}")
    lab = build("consul", faults("at: 1s, crash: host-1, for: 1s"), changes).run(6)
    assert (lab.times_s("disconnected"), lab.times_s("refused")) == (near(4), near(5))


def test_plain_host_is_back_with_its_daemon_and_its_link() -> None:
    events = faults(
        "at: 1s, kill_daemon: host-1, for: 1s", "at: 1s, link_down: host-1, one_way: true, for: 3s"
    )
    lab = ExactSwarm("nodes: {host: {count: 2}}", "containers: {web: {node: host-1}}", events).run(
        5
    )
    assert (lab.milestone_s("node_back_s"), lab.milestone_s("node_down_s")) == (near(3), [])
    assert not lab.swarm.sessions.is_connected(0)
    assert 3 <= lab.milestone_s("recovered_s")[0] <= 3.2


def test_container_gets_the_lowest_free_address() -> None:
    addresses = build("consul").swarm.addresses
    addresses.allocate("late", "shop")
    addresses.release("web", "shop")
    addresses.allocate("web", "shop")
    assert addresses._owners["shop"] == {0: "web", 1: "late"}


def test_writes_go_to_the_leader_of_the_store_while_it_has_one() -> None:
    lab = build("consul", faults("at: 1s, crash: store-1"))
    assert (lab.swarm.sessions.is_connected(0), lab.swarm.can_force_disconnect()) == (True, True)
    lab.run(2)
    assert (lab.swarm.sessions.is_connected(0), lab.swarm.can_force_disconnect()) == (False, False)


def test_returning_host_clears_only_its_own_stale_endpoints() -> None:
    events = faults("at: 0s, link_down: host-2, for: 9s", "at: 0s, link_down: host-1")
    lab = build("consul", events).run(11)
    assert (lab.subjects("node ready"), get_cause_code(lab, 1)) == (["host-2"], "stale_endpoints")


def test_query_for_an_address_takes_one_more_interval_beyond_four_nodes() -> None:
    lab = build("consul", operations(CONNECT), members=3)
    lab.swarm.networkdb.write_entry = lambda entry_id, owner: None  # The announcement is lost.
    assert find_arrivals_s(lab.run(3), CommandKind.FDB_ENTRY_ADD, 0) == near(2.3 + 0.1 + 0.2)
