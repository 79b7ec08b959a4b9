"""What each fault does to nodes, links and tasks, when it does so, and how faults combine."""

import math

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.network.traffic import TrafficKind
from netsim.scenario.schema.targets import Selector
from netsim.simulation.controlplane.faults.targets import resolve_nodes, resolve_task
from netsim.simulation.dataplane.commands import CommandKind, DaemonState, Degradation, LinkState
from tests.simulation.controlplane.exact_swarms import (
    ON_WORKER_1,
    THREE_MANAGER_DRAWS,
    ExactSwarm,
    faults,
    get_extra_delay_ps,
    near,
    operations,
    placed,
    ps,
    web,
)

DRAW_OF_THE_MEAN = 1 / math.e
TWO_RACKS = """nodes:
  manager: {count: 1, role: manager, labels: {rack: a}}
  worker: {count: 2, labels: {rack: [a, b]}}
fabric: {leaf_spine: {spines: 2, uplink: 1Gbit, convergence: 500ms}}"""
TWO_SITES = """nodes:
  manager: {count: 1, role: manager, labels: {site: east}}
  worker: {count: 2, labels: {site: [east, west]}}
fabric: {wan: {latency: 10ms, rate: 1Gbit}}"""


def list_link_states(lab: ExactSwarm) -> list[tuple[str, LinkState]]:
    return [(each.subject, each.link) for each in lab.sent(CommandKind.LINK_STATE)]


def get_failed_nodes(lab: ExactSwarm) -> list[set[int]]:
    return [set(record.failed_nodes) for record in lab.swarm.failovers.records]


@pytest.mark.parametrize(
    ("events", "states"),
    [
        (["crash: worker-1, for: 2s"], {1: "DEAD", 33: "READY"}),
        (["kill_daemon: worker-1, for: 2s"], {1: "DEAD", 3.2: "JOINING", 3.8: "READY"}),
        # Leaving the gossip cluster takes two intervals, and the container stops in 1 s + 0.15 s.
        (
            ["restart_daemon: worker-2"],
            {1: "STOPPING", 1.4: "STOPPED", 1.6: "JOINING", 2.2: "READY"},
        ),
        (["reboot: worker-1, for: 2s"], {1: "STOPPING", 2.15: "STOPPED", 34.15: "READY"}),
    ],
)
def test_daemon_goes_through_its_states_at_the_documented_times(events, states) -> None:
    service = web(ON_WORKER_1, "image: {shutdown_time: 1s}")
    lab = ExactSwarm(service, faults(*(f"at: 1s, {each}" for each in events))).run(35)
    changes = {
        DaemonState(x.value).name: x.at_ps / PS_PER_S for x in lab.sent(CommandKind.DAEMON_STATE)
    }
    assert list(changes) == list(states.values())
    assert list(changes.values()) == near(*states)
    assert lab.swarm.underlay.live.all()


def test_crash_during_a_boot_starts_it_over() -> None:
    lab = ExactSwarm(
        faults("at: 1s, crash: worker-1, for: 1s", "at: 3s, crash: worker-1, for: 1s"),
        boot_ps=ps(4),
    )
    assert lab.run(9).sent_s(CommandKind.NODE_DOWN) == [1]
    assert lab.sent_s(CommandKind.NODE_UP) == [8]


def test_daemon_stays_down_after_a_boot_while_its_own_fault_lasts() -> None:
    events = faults("at: 1s, crash: worker-1, for: 1s", "at: 1s, kill_daemon: worker-1, for: 5s")
    lab = ExactSwarm(events, boot_ps=ps(1))
    assert lab.run(6).swarm.underlay.daemon_states[1] == DaemonState.STOPPED
    assert lab.sent_s(CommandKind.NODE_UP) == [3]
    assert lab.run(6.81).swarm.underlay.live.all()


def test_task_that_exits_cleanly_at_a_restart_is_reported_when_the_daemon_returns() -> None:
    service = web(ON_WORKER_1, "image: {shutdown_time: 1s}")
    lab = ExactSwarm(service, faults("at: 1s, restart_daemon: worker-1")).run(4)
    assert lab.times_s("complete") == near(2.15 + 0.8)


def test_restarted_manager_waits_for_its_key_but_a_worker_does_not() -> None:
    lab = ExactSwarm(
        "swarm: {autolock: true}",
        faults("at: 1s, kill_daemon: manager-1, for: 1s", "at: 1s, kill_daemon: worker-1, for: 1s"),
        operations("at: 2.5s, unlock: manager-1", "at: 4s, unlock: manager-1"),
    )
    assert lab.run(3).swarm.underlay.rejoin_errors == {0: "locked"}
    assert lab.swarm.underlay.live.tolist() == [False, True, True]
    assert lab.swarm.blockers.explain_lost_quorum().message.params["locked"] == 1
    assert (lab.run(5).times_s("no target"), lab.times_s("unlocked")) == ([2.5], [4])
    assert (lab.swarm.underlay.rejoin_errors, lab.swarm.blockers.quorum_lost_at_ps) == ({}, None)


@pytest.mark.parametrize(("late_s", "errors"), [(-0.01, {}), (0.01, {1: "expired"})])
def test_node_rejoins_until_its_certificate_expires(late_s, errors) -> None:
    """A certificate of 3 h and 1 h of backdating is renewed after 65% of 4 h, less 1 h."""
    lab = ExactSwarm("swarm: {cert_expiry: 3h}")
    power = lab.faults.power
    power.power_off(1)
    lab.env.now_ps = ps((3 - 1.6 / 2) * 3600 + late_s)
    lab.swarm.underlay.set_node_state(1, powered=True)
    power._rejoin_swarm(1)
    assert lab.swarm.underlay.rejoin_errors == errors


@pytest.mark.parametrize(
    ("options", "changes_s"),
    [
        ("", range(1, 11)),
        (", period: 1s, times: 2", [1, 1.5, 2, 2.5]),
        (", period: 2s, for: 5s", [1, 2, 3, 4]),
        (", period: 2s, for: 1s", [1, 2]),
    ],
)
def test_flapping_link_is_down_for_the_first_half_of_each_period(options, changes_s) -> None:
    lab = ExactSwarm(faults(f"at: 1s, flap: worker-1{options}")).run(12)
    assert lab.sent_s(CommandKind.LINK_STATE)[::2] == near(*changes_s)
    assert [link.up for _, link in list_link_states(lab)[::2]] == [False, True] * (
        len(changes_s) // 2
    )


def test_one_way_failure_stops_only_what_the_node_sends() -> None:
    lab = ExactSwarm(faults("at: 1s, link_down: worker-1, one_way: true")).run(2)
    underlay = lab.swarm.underlay
    assert list_link_states(lab) == [("worker-1", LinkState(up=False, direction="sends"))]
    assert [underlay.can_deliver(*pair) for pair in ((1, 0), (0, 1), (1, 1))] == [False, True, True]
    assert (underlay.has_carrier(1), underlay.has_bidirectional_link(1)) == (True, False)
    assert underlay.find_reachable_nodes(0).tolist() == [True, False, True]
    assert underlay.find_reachable_nodes(1).tolist() == [False, True, False]


def test_delays_add_up_losses_are_independent_and_the_lowest_rate_applies() -> None:
    lab = ExactSwarm(
        faults(
            "at: 1s, link: worker-1, delay: 10ms, loss: 50%, rate: 1Mbit, one_way: true, for: 2s",
            "at: 1s, link: worker-1, delay: 20ms, loss: 50%, rate: 5Mbit",
        )
    ).run(2)
    underlay = lab.swarm.underlay
    assert list_link_states(lab)[-2:] == [
        ("worker-1", LinkState(loss=0.75, delay_ps=ps(0.03), rate_bps=10**6, direction="sends")),
        (
            "worker-1",
            LinkState(loss=0.5, delay_ps=ps(0.02), rate_bps=5 * 10**6, direction="receives"),
        ),
    ]
    assert (underlay.get_loss_rate(1, 0), underlay.get_loss_rate(0, 1)) == (0.75, 0.5)
    assert underlay.rate_limit_end_ps[0, 1] == ps(3)
    assert lab.run(4).swarm.underlay.rate_limit_bps.tolist() == [[0, 5e6, 0]] * 2


def test_partitions_intersect_and_heal_one_by_one() -> None:
    lab = ExactSwarm(
        faults(
            "at: 1s, partition: [[worker-*]], for: 2s", "at: 2s, partition: [[worker-2]], for: 2s"
        )
    )
    assert [set(each.groups) for each in lab.run(5).sent(CommandKind.PARTITION)] == [
        {("manager-1",), ("worker-1", "worker-2")},
        {("manager-1",), ("worker-1",), ("worker-2",)},
        {("manager-1", "worker-1"), ("worker-2",)},
        set(),
    ]
    assert get_failed_nodes(lab) == [{1, 2}, {2}]


@pytest.mark.parametrize(
    ("sides", "failed"),
    [
        ("[manager-1, worker-1]", {0, 3}),
        ("[manager-1, manager-2]", {2, 3, 4}),
        ("[manager-1], [manager-2]", set()),
    ],
)
def test_nodes_apart_from_the_majority_of_managers_count_as_failed(sides, failed) -> None:
    lab = ExactSwarm(faults(f"at: 0s, partition: [{sides}]"), managers=3, draws=THREE_MANAGER_DRAWS)
    assert get_failed_nodes(lab.run(0.1)) == [failed]
    assert lab.swarm.failovers.records[0].took_down_leader == (0 in failed)
    assert lab.swarm.blockers.quorum_lost_at_ps == (None if failed else 0)


@pytest.mark.parametrize(("target", "failed"), [("true", {0, 1, 2}), ("b", {2})])
def test_switch_takes_down_the_links_of_its_rack_or_of_all_nodes(target, failed) -> None:
    lab = ExactSwarm(TWO_RACKS, faults(f"at: 1s, switch_down: {target}, for: 1s")).run(1.5)
    assert {node for node in range(3) if not lab.swarm.underlay.has_carrier(node)} == failed
    assert get_failed_nodes(lab) == [failed]
    assert lab.run(2.5).swarm.underlay.is_ideal


@pytest.mark.parametrize(
    ("options", "control", "gossip"),
    [
        ("traffic: control", [False, False], [True, True]),
        ("traffic: gossip, one_way: true", [True, True], [False, True]),
    ],
)
def test_firewall_drops_one_kind_of_traffic_while_it_lasts(options, control, gossip) -> None:
    lab = ExactSwarm(faults(f"at: 1s, block: worker-1, {options}, for: 1s")).run(1.5)
    underlay = lab.swarm.underlay
    for kind, expected in ((TrafficKind.CONTROL, control), (TrafficKind.GOSSIP, gossip)):
        assert [underlay.can_deliver(1, 0, kind), underlay.can_deliver(0, 1, kind)] == expected
        assert underlay.find_reachable_nodes(0, kind).tolist() == [True, all(expected), True]
    record = lab.swarm.failovers.records[0]
    assert (record.blocked_nodes, bool(record.failed_nodes)) == (("worker-1",), not any(control))
    assert record.blocked_traffic_cause.message.params["port"] == (7946 if any(control) else 2377)
    assert [bool(each.drop_rules) for each in lab.run(3).sent(CommandKind.DROP_RULES)] == [
        True,
        False,
    ]


@pytest.mark.parametrize(("options", "down_s"), [("", 0.5), (", for: 2s", 2)])
def test_peers_behind_nat_return_only_at_their_next_handshake(options, down_s) -> None:
    lab = ExactSwarm(
        "nodes: {manager: {count: 1, role: manager}, near: {}, far: {behind_nat: true}}",
        "underlay: {vpn: wireguard}",
        faults(f"at: 1s, restart_vpn: manager-1{options}"),
    )
    underlay = lab.swarm.underlay
    for at_s, reachable in ((down_s - 0.01, 1), (down_s + 0.01, 2), (15.59, 2), (15.61, 3)):
        lab.run(1 + at_s)
        assert underlay.find_reachable_nodes(0).sum() == reachable
    assert lab.swarm.failovers.records[0].blocked_traffic_cause.message.params["gap_s"] == 15.6


def test_highest_steal_applies_and_99_percent_freezes() -> None:
    events = [
        "steal: worker-1, for: 3s",
        "steal: worker-1, share: 75%, for: 2s",
        "steal: worker-1, share: 99.5%, for: 1s",
    ]
    lab = ExactSwarm(faults(*(f"at: 1s, {each}" for each in events)))
    assert lab.run(1.5).swarm.underlay.live.tolist() == [True, False, True]
    assert lab.run(2.5).swarm.cpus.busy_threads[1].cores == 1
    steals = [each.value for each in lab.run(5).sent(CommandKind.CPU_STEAL)]
    assert steals == [500_000, 750_000, 999_999, 750_000, 500_000, 0]
    assert get_failed_nodes(lab) == [set(), set(), {1}]


def test_slow_disks_multiply_their_factors_and_add_their_delays() -> None:
    options = ["for: 1s", "factor: 3, delay: 1ms, for: 2s", "delay: 2ms, for: 3s"]
    lab = ExactSwarm(faults(*(f"at: 0s, slow_disk: leader, {each}" for each in options)))
    states = [lab.run(at_s).swarm.raft.disk_faults[0] for at_s in (0.5, 1.5, 2.5, 3.5)]
    assert states == [(30, ps(0.003)), (3, ps(0.003)), (1, ps(0.002)), (1, 0)]


def test_degradations_of_a_task_combine() -> None:
    options = ["errors: 50%, delay: 1s, for: 2s", "errors: 50%, delay: 2s, refuse: true, for: 1s"]
    lab = ExactSwarm(web(), faults(*(f"at: 1s, degrade_task: web.1, {each}" for each in options)))
    first = Degradation(0.5, ps(1))
    states = [each.degradation for each in lab.run(4).sent(CommandKind.TASK_DEGRADED)]
    assert states == [first, Degradation(0.75, ps(3), refuses=True), first, Degradation()]
    assert [record.fault_ended_at_ps for record in lab.swarm.failovers.records] == [ps(3), ps(2)]


@pytest.mark.parametrize(
    "fault", ["kill_task: web", "unhealthy: web", "degrade_task: web, errors: 1%", "crash: web"]
)
def test_fault_without_a_running_task_has_no_target(fault) -> None:
    service = web("healthcheck: {interval: 1s}")
    lab = ExactSwarm(service, faults("at: 1s, kill_task: web", f"at: 2s, {fault}")).run(3)
    assert (lab.times_s("no target"), len(lab.swarm.failovers.records)) == ([2], 1)


def test_targets_resolve_to_live_nodes_and_running_tasks() -> None:
    lab = ExactSwarm(placed("web.2", "web.1"), web("replicas: 2"), draws={"target": 0.0})
    random_worker = Selector("random(worker)", random_of="worker")
    assert resolve_nodes(lab.swarm, Selector("leader")) == [0]
    assert resolve_nodes(lab.swarm, Selector("web.2", task=("web", 2))) == [1]
    assert resolve_task(lab.swarm, Selector("web")) is lab.tasks()[0]
    for node in (1, 2):
        assert resolve_nodes(lab.swarm, random_worker) == [node]
        lab.faults.power.power_off(node)
    assert resolve_nodes(lab.swarm, random_worker) == []


def test_random_crashes_follow_mtbf_mttr_and_the_boot_until_the_fault_ends() -> None:
    draws = {"mtbf": DRAW_OF_THE_MEAN, "mttr": DRAW_OF_THE_MEAN}
    fault = faults("at: 1s, random: worker-1, mtbf: 3s, mttr: 2s, for: 14s")
    lab = ExactSwarm(fault, draws=draws, boot_ps=ps(1)).run(18)
    assert lab.sent_s(CommandKind.NODE_DOWN) == near(4, 10)
    assert lab.sent_s(CommandKind.NODE_UP) == near(7, 13)


def test_each_replica_of_a_service_fails_at_the_mtbf() -> None:
    fault = faults("at: 1s, random: web, mtbf: 4s, for: 2.5s")
    lab = ExactSwarm(web("replicas: 4"), fault, draws={"mtbf": DRAW_OF_THE_MEAN}).run(5)
    assert lab.sent_s(CommandKind.TASK_EXITED) == near(2, 3)


@pytest.mark.parametrize(
    ("mode", "masks"),
    [("balance", [0b110, 0b100, 0b101, 0b111]), ("active-backup", [0b010, 0b100])],
)
def test_bond_switches_links_at_its_next_check_and_does_not_switch_back(mode, masks) -> None:
    bond = f"bond: {{links: 3, mode: {mode}, miimon: 100ms}}"
    cuts = (f"at: {n}s, link_down: worker-1, cable: {n}, for: 2s" for n in (1, 2))
    lab = ExactSwarm(
        f"nodes: {{manager: {{role: manager}}, worker: {{count: 2, nic: {{{bond}}}}}}}",
        faults(*cuts),
    ).run(5)
    assert [each.value for each in lab.sent(CommandKind.BOND_ACTIVE_CABLES)] == masks
    assert lab.sent_s(CommandKind.BOND_ACTIVE_CABLES) == near(
        *[1.05, 2.05, 3.05, 4.05][: len(masks)]
    )
    cables = [(each.value, each.link.up) for each in lab.sent(CommandKind.BOND_CABLE_STATE)]
    assert cables == [(1, False), (2, False), (1, True), (2, True)]
    assert (list_link_states(lab), get_failed_nodes(lab)) == ([], [set(), set()])
    assert not lab.faults.active.bonds.set_down_links(1, {1, 2, 3})


def test_routes_avoid_a_failed_uplink_after_the_convergence_time() -> None:
    lab = ExactSwarm(TWO_RACKS, faults("at: 1s, link_down: b/spine-2, for: 2s")).run(1.2)
    underlay = lab.swarm.underlay
    assert {underlay.get_loss_rate(0, 2, port) for port in range(20)} == {0, 1}
    assert {underlay.get_loss_rate(0, 1, port) for port in range(20)} == {0}
    lab.run(2)
    assert {underlay.get_loss_rate(0, 2, port) for port in range(20)} == {0}
    assert lab.swarm.failovers.records[0].fault_ended_at_ps == ps(1.5)
    rerouted = [(x.at_ps, x.subject, x.value) for x in lab.run(4).sent(CommandKind.UNUSED_SPINES)]
    assert rerouted == [(ps(1.5), "b", 0b10), (ps(3.5), "b", 0)]
    assert [link.up for _, link in list_link_states(lab)] == [False, False, True, True]
    assert underlay.is_ideal


@pytest.mark.parametrize(
    "fault", ["link_down: b/spine-2, silent: true", "link: b/spine-2, loss: 100%"]
)
def test_routes_do_not_notice_a_silent_failure_or_loss(fault) -> None:
    lab = ExactSwarm(TWO_RACKS, faults(f"at: 1s, {fault}")).run(2)
    assert {lab.swarm.underlay.get_loss_rate(2, 0, port) for port in range(20)} == {0, 1}
    assert lab.swarm.failovers.records[0].is_fault_active


def test_rack_is_cut_off_by_the_loss_of_its_last_uplink() -> None:
    cuts = (f"at: {n}s, link_down: b/spine-{n}" for n in (1, 2))
    lab = ExactSwarm(TWO_RACKS, faults(*cuts)).run(3)
    assert get_failed_nodes(lab) == [set(), {2}]
    assert lab.swarm.underlay.is_rack_cut_off.tolist() == [False, False, True]
    assert lab.sent_s(CommandKind.PARTITION) == [2]
    assert [record.is_fault_active for record in lab.swarm.failovers.records] == [False, True]


def test_faults_of_a_wan_link_combine_and_affect_only_traffic_between_sites() -> None:
    options = [
        "delay: 1ms, loss: 50%, rate: 2Mbit",
        "delay: 2ms, loss: 50%, rate: 1Mbit, one_way: true",
    ]
    lab = ExactSwarm(TWO_SITES, faults(*(f"at: 1s, link: west/wan, {x}" for x in options))).run(2)
    underlay = lab.swarm.underlay
    pairs = [(2, 0), (0, 2), (0, 1)]
    assert [underlay.get_loss_rate(*pair) for pair in pairs] == [0.75, 0.5, 0]
    assert [get_extra_delay_ps(underlay, *pair) for pair in pairs] == [ps(0.003), ps(0.001), 0]
    assert underlay.fabric_loss_rate.tolist() == [[0, 0.75], [0, 0.5]]
    states = [(link.direction, link.rate_bps) for _, link in list_link_states(lab)]
    assert states == [("sends", 2e6), ("receives", 2e6), ("sends", 1e6)]


@pytest.mark.parametrize(("options", "failed"), [("", {2}), (", one_way: true", set())])
def test_site_is_cut_off_if_its_wan_link_fails_in_both_directions(options, failed) -> None:
    lab = ExactSwarm(TWO_SITES, faults(f"at: 1s, link_down: west/wan{options}")).run(2)
    assert get_failed_nodes(lab) == [failed]
    assert lab.swarm.underlay.get_loss_rate(2, 0) == 1


def test_events_that_are_added_during_a_run_start_at_their_time() -> None:
    planned = ExactSwarm(
        web(), faults("at: 2s, crash: worker-1"), operations("at: 3s, reload: web")
    )
    lab = ExactSwarm(web()).run(1)
    lab.faults.start(planned.swarm.scenario.faults[0])
    lab.operations.start(planned.swarm.scenario.operations[0])
    assert lab.run(4).sent_s(CommandKind.NODE_DOWN) == [2]
    assert lab.sent_s(CommandKind.CLOSE_SESSIONS) == [3]


def test_last_manager_is_not_demoted_and_a_manager_is_not_promoted() -> None:
    lab = ExactSwarm(operations("at: 1s, demote: leader", "at: 1s, promote: leader")).run(2)
    assert (list(lab.swarm.raft.peers), lab.swarm.timeline) == ([0], [])


@pytest.mark.parametrize(
    ("changes", "versions"),
    [("replicas: 2", [0, 1]), ("replicas: 2, image: v2", [0, 1, 1]), ("image: v2", [0, 1])],
)
def test_update_of_the_replicas_alone_only_scales(changes, versions) -> None:
    lab = ExactSwarm(web(), operations(f"at: 1s, update: {{web: {{{changes}}}}}")).run(2)
    assert [task.spec_version for task in lab.tasks()] == versions
    assert lab.tasks()[0].is_runnable == ("image" not in changes)


def test_stopping_daemon_leaves_the_swarm_before_its_containers_have_stopped() -> None:
    lab = ExactSwarm(web(ON_WORKER_1), faults("at: 1s, restart_daemon: worker-1"))
    underlay = lab.swarm.underlay
    assert [lab.run(at_s) and underlay.live[1] for at_s in (1.39, 1.41)] == [True, False]
    assert underlay.is_daemon_up(1)


def test_options_that_a_fault_does_not_set_have_no_effect() -> None:
    events = faults(
        "at: 1s, degrade_task: web.1, refuse: true",
        "at: 1s, link: west/wan, rate: 1Mbit",
        "at: 1s, link: worker-1, rate: 1Mbit",
    )
    lab = ExactSwarm(TWO_SITES, web(), events).run(2)
    assert lab.sent(CommandKind.TASK_DEGRADED)[0].degradation == Degradation(refuses=True)
    assert {(x.up, x.loss, x.delay_ps, x.rate_bps) for _, x in list_link_states(lab)} == {
        (True, 0, 0, 1e6)
    }
    assert not any(record.waits_for_fault_end for record in lab.swarm.failovers.records)


def test_label_that_selects_one_node_is_reported_as_that_node() -> None:
    lab = ExactSwarm(TWO_RACKS, faults("at: 1s, crash: rack=b", "at: 2s, crash: rack=a")).run(3)
    assert [record.subject for record in lab.swarm.failovers.records] == ["worker-2", "rack=a"]


def test_container_can_be_degraded() -> None:
    events = faults("at: 1s, degrade_task: db, refuse: true")
    lab = ExactSwarm("containers: {db: {node: worker-1}}", events).run(2)
    assert [each.subject for each in lab.sent(CommandKind.TASK_DEGRADED)] == ["db"]


def test_delay_of_a_spine_counts_on_the_way_up_and_down() -> None:
    events = faults(*(f"at: 1s, link: spine-{n}, delay: 1ms" for n in (1, 2)))
    underlay = ExactSwarm(TWO_RACKS, events).run(2).swarm.underlay
    assert [get_extra_delay_ps(underlay, 0, node) for node in (1, 2)] == [0, ps(0.002)]


def test_random_crashes_can_target_a_role() -> None:
    lab = ExactSwarm(
        "nodes: {boss: {role: manager}, app: {}}",
        faults("at: 1s, random: manager, mtbf: 2s, mttr: 1h"),
    )
    assert {each.subject for each in lab.run(9).sent(CommandKind.NODE_DOWN)} == {"boss-1"}


def test_random_target_can_be_a_role_or_the_node_of_a_task() -> None:
    lab = ExactSwarm("nodes: {boss: {role: manager}, worker: {count: 2}}", web(ON_WORKER_1))
    targets = [Selector(f"random({name})", random_of=name) for name in ("manager", "web")]
    assert [list(resolve_nodes(lab.swarm, each)) for each in targets] == [[0], [1]]


def test_daemon_that_is_down_cannot_hang() -> None:
    lab = ExactSwarm(faults("at: 1s, kill_daemon: worker-1", "at: 2s, pause_daemon: worker-1"))
    assert lab.run(3).times_s("no target") == [2]
    assert not lab.swarm.underlay.paused.any()


def test_hang_of_a_daemon_outlasts_the_crash_of_another_node() -> None:
    lab = ExactSwarm(faults("at: 1s, pause_daemon: worker-1", "at: 2s, crash: worker-2")).run(3)
    assert lab.swarm.underlay.paused.tolist() == [False, True, False]


@pytest.mark.parametrize(("verb", "exits"), [("restart_daemon", False), ("reboot", True)])
def test_live_restore_keeps_containers_through_a_restart_but_not_a_reboot(verb, exits) -> None:
    lab = ExactSwarm(
        "nodes: {manager: {role: manager}, worker: {live_restore: true}}",
        web(ON_WORKER_1, "image: {shutdown_time: 0s}"),
        faults(f"at: 1s, {verb}: worker-1"),
    )
    assert bool(lab.run(8).sent(CommandKind.TASK_STOPPING)) == exits


def test_bonded_node_is_cut_off_only_while_all_its_cables_are_down() -> None:
    lab = ExactSwarm(
        "nodes: {manager: {role: manager}, worker: {nic: {bond: {links: 2}}}}",
        faults(
            "at: 1s, link_down: worker-1, cable: 1",
            "at: 3s, link_down: worker-1, cable: 2, for: 2s",
        ),
    )
    underlay = lab.swarm.underlay
    for until_s, is_up in ((2, True), (4, False), (6, True)):
        lab.run(until_s)
        assert (underlay.tx_up[1], underlay.rx_up[1]) == (is_up, is_up)


def test_wan_link_can_flap() -> None:
    lab = ExactSwarm(TWO_SITES, faults("at: 1s, flap: west/wan, period: 2s, times: 2"))
    can_connect = lab.swarm.underlay.can_connect
    states = [lab.run(until_s) and can_connect(0, 2) for until_s in (1.5, 2.5, 3.5, 4.5, 5.5)]
    assert states == [False, True, False, True, True]


def test_degradation_of_an_external_service_reaches_each_of_its_addresses() -> None:
    lab = ExactSwarm(
        "external: {pay: {addresses: 2}}",
        web("calls: [{to: pay}]"),
        faults("at: 1s, degrade_task: pay, errors: 30%"),
    )
    assert len({each.subject for each in lab.run(2).sent(CommandKind.TASK_DEGRADED)}) == 2


@pytest.mark.parametrize(
    ("fault", "recovered_s"),
    [
        ("link_down: b/spine-1", 0.5),
        ("link_down: b/spine-1, for: 3s", 0.5),
        ("link_down: b/spine-1, for: 200ms", 0.2),
        ("link_down: b/spine-1, for: 3s, silent: true", 3),
        ("cut: [worker-1, worker-2], for: 3s", 3),
    ],
)
def test_fault_that_isolates_no_node_is_over_when_it_ends_or_routes_avoid_it(fault, recovered_s):
    lab = ExactSwarm(TWO_RACKS, faults(f"at: 1s, {fault}"), gossip=True).run(9)
    assert lab.swarm.failovers.records[0].fault_ended_at_ps == ps(1 + recovered_s)
    assert lab.milestone_s("recovered_s")[0] >= recovered_s


def test_rack_avoids_all_of_its_failed_uplinks() -> None:
    events = faults("at: 1s, link_down: b/spine-1", "at: 1s, link_down: b/spine-3")
    lab = ExactSwarm(TWO_RACKS.replace("spines: 2", "spines: 3"), events).run(2)
    assert lab.swarm.underlay.unused_spine_masks.tolist() == [0, 0b101]


def test_loss_on_the_uplinks_of_a_rack_spares_the_other_racks() -> None:
    racks = TWO_RACKS.replace("[a, b]", "[b, c]")
    lab = ExactSwarm(racks, faults(*(f"at: 1s, link: b/spine-{n}, loss: 30%" for n in (1, 2))))
    get_loss_rate = lab.run(2).swarm.underlay.get_loss_rate
    assert [get_loss_rate(0, node, 1) for node in (1, 2)] == pytest.approx([0.3, 0])


@pytest.mark.parametrize(("target", "event"), [("worker-1", "crash"), ("web", "kill_task")])
def test_each_random_failure_is_an_event_of_its_own(target, event) -> None:
    repair = ", mttr: 1h" if event == "crash" else ""
    lab = ExactSwarm(
        web(),
        faults(f"at: 1s, random: {target}, mtbf: 2s{repair}"),
        draws={"mtbf": DRAW_OF_THE_MEAN},
    )
    assert [(x.verb, x.at_ps) for x in lab.run(4).swarm.failovers.records] == [(event, ps(3))]


@pytest.mark.parametrize(("options", "failed"), [("", set()), (", for: 30s", {1})])
def test_only_a_long_restart_of_the_vpn_fails_its_node(options, failed) -> None:
    lab = ExactSwarm(
        "underlay: {vpn: wireguard}", faults(f"at: 1s, restart_vpn: worker-1{options}")
    )
    assert get_failed_nodes(lab.run(2)) == [failed]
    assert lab.swarm.failovers.records[0].blocked_traffic_cause is None


def test_promotion_of_a_manager_does_not_demote_it() -> None:
    lab = ExactSwarm(operations("at: 1s, promote: manager-2"), managers=3).run(3)
    assert list(lab.swarm.raft.peers) == [0, 1, 2]


def test_active_backup_bond_ignores_the_loss_of_its_spare_cable() -> None:
    lab = ExactSwarm(
        "nodes: {manager: {role: manager}, worker: {nic: {bond: {links: 2, mode: active-backup}}}}",
        faults("at: 1s, link_down: worker-1, cable: 2"),
    )
    assert lab.run(2).sent(CommandKind.BOND_ACTIVE_CABLES) == []
    assert lab.swarm.failovers.records[0].detail == "cable 2"


def test_degradation_affects_only_its_own_task() -> None:
    events = faults(
        "at: 1s, degrade_task: web.1, errors: 25%", "at: 2s, degrade_task: web.2, delay: 3s"
    )
    sent = ExactSwarm(web("replicas: 2"), events).run(3).sent(CommandKind.TASK_DEGRADED)
    assert [(each.subject, each.degradation) for each in sent] == [
        ("web.1", Degradation(0.25)),
        ("web.2", Degradation(0, ps(3))),
    ]


def test_random_target_can_be_a_group_of_nodes() -> None:
    lab = ExactSwarm(
        "nodes: {boss: {role: manager}, app: {}, data: {}}", faults("at: 1s, crash: random(data)")
    )
    assert get_failed_nodes(lab.run(2)) == [{2}]


def test_flapping_and_reloading_are_each_one_event() -> None:
    lab = ExactSwarm(
        web(), faults("at: 1s, flap: worker-2, period: 1s"), operations("at: 2s, reload: web")
    )
    assert [record.verb for record in lab.run(4).swarm.failovers.records] == ["flap", "reload"]


def test_each_end_of_a_wan_link_gets_its_own_state() -> None:
    lab = ExactSwarm(TWO_SITES, faults("at: 1s, link_down: west/wan, one_way: true")).run(2)
    down = LinkState(up=False, direction="sends")
    assert list_link_states(lab) == [("switch/west.wan", down)]
