"""How NetworkDB spreads backends, what nodes lose with a dead member, and what that costs."""

import numpy as np
import pytest

from netsim.simulation.controlplane.gossip.traffic import build_idle_gossip_commands
from netsim.simulation.controlplane.gossip.views import MEMBER_DEAD
from netsim.simulation.dataplane.commands import CommandKind
from tests.simulation.controlplane.exact_swarms import (
    ON_WORKER_1,
    ExactSwarm,
    faults,
    near,
    operations,
    placed,
    ps,
    web,
)

NETWORK = "networks: {a: {}}"
ON_ALL = np.ones(3, np.bool_)
ADD, WEIGHT, REMOVE = (
    CommandKind.BACKEND_ADD,
    CommandKind.BACKEND_WEIGHT,
    CommandKind.BACKEND_REMOVE,
)


def build(*lines: str, engine: str = "29.7", **options) -> ExactSwarm:
    """Return a swarm with web.1 on node 1 and web.2 on node 2, which records backend changes."""
    swarm = placed("web.1", "web.2").replace("{tasks", f"{{engine: '{engine}', tasks")
    lab = ExactSwarm(NETWORK, swarm, web("replicas: 2, networks: [a]"), *lines, **options)
    lab.changes = []

    def record(changes) -> None:
        for kind, task, nodes in changes:
            lab.changes += [(kind, task.slot, node, lab.env.now) for node in nodes.tolist()]

    lab.swarm.views.on_backend_change.append(record)
    return lab


def count_backends(lab: ExactSwarm, service: str = "web") -> list[int]:
    return lab.swarm.views.backend_counts[service].tolist()


def declare_dead(lab: ExactSwarm, member: int, *observers: int) -> None:
    lab.swarm.members.allocate_belief_row_for_member(member)
    lab.swarm.on_member_dead(np.array(observers), member)


def relearn_attachments(lab: ExactSwarm, member: int, *observers: int) -> None:
    beliefs = lab.swarm.members.get_beliefs_about_members(member)
    beliefs["forgot_member_network_attachments"][list(observers)] = 0


@pytest.mark.parametrize(
    ("change", "kind", "backends"), [("unpublish_task", REMOVE, 1), ("drain_task", WEIGHT, 2)]
)
def test_change_applies_locally_at_once_and_elsewhere_within_one_interval(change, kind, backends):
    lab = build().run(1)
    networkdb = lab.swarm.networkdb
    task = lab.tasks()[0]
    getattr(networkdb, change)(task)
    assert networkdb.has_undelivered_entries(ON_ALL)
    assert not networkdb.has_undelivered_entries(np.array([True, False, True]))
    assert not lab.swarm.has_converged()
    assert lab.run(1.21).changes[0] == (kind, 1, 1, 1)
    assert sorted(change[:3] for change in lab.changes) == [(kind, 1, node) for node in range(3)]
    assert count_backends(lab) == [backends] * 3
    assert lab.swarm.has_converged()
    assert not lab.swarm.views.is_scheduled_to(0, task)
    assert not lab.swarm.views.has_serving_tasks(1)
    assert not lab.run(1.5).swarm.networkdb.is_running


def test_slow_link_delays_an_entry_and_a_newer_version_overtakes_it() -> None:
    lab = build(faults("at: 0s, link: manager-1, delay: 1s")).run(1)
    lab.swarm.networkdb.next_sync_ps[:] = ps(20)
    lab.swarm.networkdb.drain_task(lab.tasks()[0])
    lab.run(1.5).swarm.networkdb.unpublish_task(lab.tasks()[0])
    assert count_backends(lab.run(2.5)) == [2, 1, 1]
    assert count_backends(lab.run(2.9)) == [1, 1, 1]
    assert [change[0] for change in lab.changes if change[2] == 0] == [REMOVE]


def test_node_that_missed_the_gossip_gets_the_entry_in_a_bulk_sync() -> None:
    lab = build(faults("at: 0s, link_down: manager-1, for: 3s")).run(1)
    networkdb = lab.swarm.networkdb
    networkdb.next_sync_ps[:] = ps(4), ps(20), ps(-40)
    networkdb.unpublish_task(lab.tasks()[0])
    assert count_backends(lab.run(3.99)) == [2, 1, 1]
    assert lab.swarm.networkdb.table.queues.queue_length.tolist() == [0, 0, 0]
    assert count_backends(lab.run(4.21)) == [1, 1, 1]
    assert networkdb.next_sync_ps.tolist() == [ps(34), ps(20), ps(20)]
    assert not networkdb.has_undelivered_entries(ON_ALL)


def test_many_entries_all_arrive_although_a_packet_holds_seven() -> None:
    scale = operations("at: 0s, scale: {web: 21}")
    lab = ExactSwarm(NETWORK, web("networks: [a], endpoint_mode: dnsrr", ON_WORKER_1), scale).run(3)
    assert count_backends(lab) == [21] * 3


@pytest.mark.parametrize(("engine", "backends", "is_lost"), [("29.7", 1, True), ("29.8", 2, False)])
def test_only_29_8_restores_the_backends_of_a_member_that_is_alive_again(engine, backends, is_lost):
    lab = build(engine=engine)
    declare_dead(lab, 1, 0)
    assert count_backends(lab) == [1, 2, 2]
    lab.swarm.networkdb.on_member_alive(0, 1)
    assert count_backends(lab) == [backends, 2, 2]
    assert lab.swarm.networkdb.has_any_node_lost_backends(ON_ALL) == is_lost
    assert not lab.swarm.networkdb.has_any_node_lost_backends(np.array([False, True, True]))
    assert lab.run(0.1).changes[0] == (REMOVE, 1, 0, 0)


def test_lost_entries_return_only_after_the_attachments_and_from_a_node_that_has_them() -> None:
    lab = build()
    networkdb = lab.swarm.networkdb
    declare_dead(lab, 1, 0, 2)
    networkdb.run_bulk_sync(0, 1)
    networkdb.run_bulk_sync(1, 0)
    relearn_attachments(lab, 1, 0, 2)
    networkdb.run_bulk_sync(0, 2)
    assert count_backends(lab) == [1, 2, 1]
    networkdb.run_bulk_sync(1, 0)
    assert count_backends(lab.run(0.19)) == [2, 2, 1]
    assert count_backends(lab.run(0.21)) == [2, 2, 2]  # Node 0 has passed them on.
    assert not networkdb.attachments.has_any_node_lost_networkdb_state(ON_ALL)


def test_node_ignores_the_gossip_of_a_member_whose_attachments_it_forgot() -> None:
    lab = build()
    declare_dead(lab, 1, 0)
    lab.swarm.networkdb.publish_task(lab.tasks()[0])
    assert count_backends(lab.run(1)) == [1, 2, 2]
    assert not lab.swarm.networkdb.has_undelivered_entries(ON_ALL)


def test_node_rejects_a_new_backend_on_a_member_that_it_considers_dead() -> None:
    lab = build()
    task = lab.tasks()[0]
    lab.swarm.networkdb.unpublish_task(task)
    lab.run(1).swarm.members.allocate_belief_row_for_member(1)
    lab.swarm.members.get_beliefs_about_members(1)["state"][0] = MEMBER_DEAD
    lab.swarm.networkdb.publish_task(task)
    assert count_backends(lab.run(2)) == [1, 2, 2]
    assert lab.swarm.networkdb.has_any_node_lost_backends(ON_ALL)
    entries = np.array([-1, task.id, lab.tasks()[1].id])
    assert lab.swarm.views.find_entries_needing_redelivery(entries).tolist() == [False, True, False]


def test_rebooted_node_learns_all_backends_and_the_others_drop_its_old_ones() -> None:
    lab = build(faults("at: 1s, crash: worker-1, for: 1s"), boot_ps=ps(1))
    declare_dead(lab, 2, 1)
    assert count_backends(lab.run(2.9)) == [2, 1, 2]
    lab.run(3.001)
    assert [lab.swarm.views.find_nodes_with_backend(x).sum() for x in lab.tasks()[:2]] == [0, 3]
    assert not lab.swarm.networkdb.attachments.has_any_node_lost_networkdb_state(ON_ALL)
    assert lab.swarm.traffic.tables.nodes["a"] == {2}


@pytest.mark.parametrize(("mode", "held"), [("vip", [2]), ("dnsrr", [])])
def test_joining_node_programs_one_service_after_the_other(mode, held) -> None:
    other = f"{{networks: [a], endpoint_mode: {mode}, {ON_WORKER_1}}}"
    joiner = "{replicas: 0, networks: [a], placement: {constraints: [node.hostname == worker-2]}}"
    services = f"services: {{db: {other}, cache: {other}, web: {joiner}}}"
    lab = ExactSwarm(NETWORK, services, operations("at: 1s, scale: {web: 1}"))
    for at_s, missing in ((1.199, 0), (1.205, 2), (1.21, 1), (1.22, 0)):  # Each takes 9.3 ms.
        lab.run(at_s)
        lacking = [
            n for name in ("db", "cache") for n in range(3) if not count_backends(lab, name)[n]
        ]
        assert lacking == held * missing
        assert lab.swarm.bindings.has_pending_vip_setup() == bool(lacking)
    lab.run(1.36)  # The first task of `web` has started at 1.35 s.
    assert lab.swarm.views.has_backend(2, lab.tasks()[0])


def test_first_backend_waits_for_the_vip_only_on_nodes_of_its_networks() -> None:
    lab = ExactSwarm("networks: {a: {}, b: {}}", web("networks: [a, b]", ON_WORKER_1))
    task = lab.tasks()[0]
    lab.swarm.networkdb.unpublish_task(task)
    lab.run(1).swarm.networkdb.publish_task(task)
    lab.swarm.views.deliver_entry(task.id, [0, 2])
    assert count_backends(lab.run(1 + 2 * 0.0093 - 0.001)) == [1, 0, 1]
    assert count_backends(lab.run(1 + 2 * 0.0093 + 0.001)) == [1, 1, 1]


def test_survivors_remove_a_crashed_node_and_gossip_then_sleeps() -> None:
    """With three members, a suspicion lasts 4 s. It begins after one to three probes."""
    lab = build(faults("at: 1s, crash: worker-1"), gossip=True).run(10)
    removed_ps = lab.swarm.failovers.records[0].backend_removed_at_ps_by_node
    assert sorted(removed_ps) == [0, 2]
    assert ps(1 + 5) <= min(removed_ps.values()) <= ps(1 + 8)
    assert lab.milestone_s("gossip_removed_s") == near(max(removed_ps.values()) / ps(1) - 1)
    assert count_backends(lab) == [1, 2, 1]
    assert not lab.swarm.membership.is_running


@pytest.mark.parametrize(("engine", "until_s"), [("29.8", 15), ("29.7", 75)])
def test_all_backends_return_after_a_link_failure(engine, until_s) -> None:
    """Before 29.8, this takes a push/pull exchange and a bulk sync, each every 30 s."""
    events = faults("at: 1s, link_down: worker-1, for: 9s")
    lab = build(events, engine=engine, gossip=True, grace_multiplier=9)
    assert count_backends(lab.run(10)) == [1, 1, 1]
    assert count_backends(lab.run(until_s)) == [2, 2, 2]
    assert lab.swarm.has_converged()


def slow_links() -> ExactSwarm:
    nodes = (
        "{count: 1, role: manager, nic: {rate: 10Mbit}}, worker: {count: 2, nic: {rate: 10Mbit}}"
    )
    return ExactSwarm(f"nodes: {{manager: {nodes}}}", NETWORK, web("networks: [a]", ON_WORKER_1))


def list_extra_bps(lab: ExactSwarm, node: str, direction: str) -> list[tuple[float, int]]:
    """Return the changes of a link's gossip traffic, relative to that of the idle swarm."""
    idle = build_idle_gossip_commands(lab.swarm.model, lab.swarm.underlay.transmitters, 0)
    idle_bps, *rates_bps = (
        (each.at_ps / ps(1), each.value)
        for each in (*idle, *lab.sent(CommandKind.BACKGROUND_TRAFFIC))
        if (each.subject, each.link.direction) == (node, direction)
    )
    return [(at_s, round(bps - idle_bps[1], -1)) for at_s, bps in rates_bps if at_s]


@pytest.mark.parametrize(
    ("bits", "sent", "received"),
    [
        (19_000, [], []),  # Less than 1% of the link in 0.2 s.
        (21_000, [(1, 105_000), (1.2, 0)], []),
        (1_500_000, [(1, 5e6), (1.2, 2.5e6), (1.4, 0)], [(1, 2.5e6), (1.2, 0)]),
    ],
)
def test_gossip_takes_up_to_half_of_a_link_and_carries_the_rest_over(bits, sent, received) -> None:
    lab = slow_links().run(1)
    lab.swarm.traffic.sent_bits[[1, -1]] = bits
    lab.swarm.traffic.on_packets_sent()
    assert list_extra_bps(lab.run(2), "worker-1", "sends") == sent
    assert list_extra_bps(lab, "worker-2", "receives") == received


def test_joining_node_exchanges_the_table_with_each_member() -> None:
    lab = slow_links().run(1)
    traffic = lab.swarm.traffic
    traffic.tables.nodes["a"], traffic.tables.bits["a"] = {0, 1}, 100_000 - 2 * 8 * 400
    assert [traffic.join_networks(2, ["a"]) for _ in range(2)] == [["a"], []]
    assert list_extra_bps(lab.run(2), "worker-2", "receives") == [(1, 1e6), (1.2, 0)]
    assert list_extra_bps(lab, "worker-1", "sends") == [(1, 5e5), (1.2, 0)]
    traffic.leave_network(2, lab.swarm.model.ingress_network)
    assert traffic.tables.nodes[lab.swarm.model.ingress_network] == {0, 1, 2}


def test_recovered_entries_are_not_passed_to_a_node_that_would_ignore_them() -> None:
    lab = build()
    declare_dead(lab, 1, 0, 2)
    relearn_attachments(lab, 1, 0)
    lab.swarm.networkdb.run_bulk_sync(0, 1)
    assert count_backends(lab.run(1)) == [2, 2, 1]


def test_backend_that_returns_is_counted_once_and_needs_no_redelivery() -> None:
    lab = build()
    task = lab.tasks()[1]
    lab.swarm.networkdb.unpublish_task(task)
    for at_s in (1, 2):
        lab.run(at_s).swarm.networkdb.publish_task(task)
    assert count_backends(lab.run(3)) == [2, 2, 2]
    assert not lab.swarm.views.find_entries_needing_redelivery(np.array([task.id])).any()


def test_firewall_keeps_gossip_from_a_node_and_its_messages_count_as_traffic() -> None:
    lab = build(faults("at: 0s, block: manager-1, traffic: gossip")).run(1)
    lab.swarm.traffic.on_packets_sent = lambda: None
    lab.swarm.networkdb.next_sync_ps[:] = ps(2)
    lab.swarm.networkdb.unpublish_task(lab.tasks()[0])
    assert count_backends(lab.run(3)) == [2, 1, 1]
    sent_bits = 4 * 2 * 8 * (100 + 240 + 190)  # Four times to two peers.
    assert lab.swarm.traffic.sent_bits.tolist() == [0, sent_bits, sent_bits, 2 * sent_bits]


def test_restored_entries_count_as_received_and_those_of_other_nodes_do_not() -> None:
    lab = build()
    networkdb = lab.swarm.networkdb
    declare_dead(lab, 1, 0)
    relearn_attachments(lab, 1, 0)
    for task in lab.tasks():
        networkdb.publish_task(task)
    networkdb.run_bulk_sync(0, 1)
    assert networkdb.table.is_received_by_node[0, :2].tolist() == [True, False]


def test_bulk_sync_delivers_a_missed_entry_which_its_receiver_gossips() -> None:
    lab = build(faults("at: 0s, link_down: worker-1, for: 3s")).run(1)
    networkdb = lab.swarm.networkdb
    networkdb.next_sync_ps[:] = ps(20)
    networkdb.unpublish_task(lab.tasks()[0])
    assert count_backends(lab.run(4)) == [2, 1, 2]
    networkdb.run_bulk_sync(0, 1)
    assert count_backends(lab) == [1, 1, 2]
    assert count_backends(lab.run(4.21)) == [1, 1, 1]


def test_bulk_syncs_count_from_the_start_of_each_daemon() -> None:
    lab = build()
    networkdb = lab.swarm.networkdb
    assert np.diff(networkdb.next_sync_ps).tolist() == [ps(2), ps(2)]
    lab.run(7).swarm.joins.on_daemon_start(1)
    assert networkdb.next_sync_ps[1] == ps(37)


def test_joining_a_network_restores_the_entries_that_peers_have_lost() -> None:
    lab = build()
    declare_dead(lab, 1, 0, 2)
    lab.swarm.joins.on_network_join(2)  # It does not know that it shares a network with node 1.
    assert count_backends(lab) == [1, 2, 1]
    lab.swarm.joins.on_network_join(1)
    assert count_backends(lab) == [2, 2, 2]
