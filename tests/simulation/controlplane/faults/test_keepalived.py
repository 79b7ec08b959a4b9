"""The timers of keepalived (RFC 5798, section 6.4), with all phases in mid-interval."""

from types import SimpleNamespace

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.scenario.schema.ingress import TrackScript
from netsim.simulation.controlplane.faults.vrrp import TrackScriptState, VrrpInstance, VrrpState
from netsim.simulation.dataplane.commands import CommandKind
from tests.simulation.controlplane.exact_swarms import ExactSwarm, faults, near, ps

#: The backup has priority 128, so its Skew_Time is 0.5 s and its Master_Down_Interval 3.5 s.
PRIORITIES = "worker-1: 192, worker-2: 128"


def build(settings: str, *events: str, priorities: str = PRIORITIES) -> ExactSwarm:
    """Return two workers with keepalived. Advertisements and scripts run at 0.5 s, 1.5 s..."""
    vrrp = f"vrrp: {{priorities: {{{priorities}}}, {settings}}}"
    balancer = f"outside: {{load_balancer: {{nodes: [worker-1, worker-2], {vrrp}}}}}"
    lab = ExactSwarm(balancer, faults(*events), boot_ps=ps(1))
    group = lab.swarm.vrrp
    group._generator = SimpleNamespace(random=lambda: 0.5, choice=min)
    group.instances[0].next_advert_or_takeover_ps = ps(0.5)
    for instance in group.instances:
        for script in instance.track_scripts:
            script.next_run_ps = ps(0.5)
    return lab


def list_moves_s(lab: ExactSwarm) -> list[list[float]]:
    """Return when the VIP moved to worker-2, and when back to worker-1."""
    return [lab.times_s("address at", name) for name in ("worker-2", "worker-1")]


def count_masters(lab: ExactSwarm) -> int:
    return sum(each.state == VrrpState.MASTER for each in lab.swarm.vrrp.instances)


@pytest.mark.parametrize(
    ("settings", "fault", "moved_s"),
    [
        ("", "at: 2.4s, crash: worker-1", 1.5 + 3.5),
        ("", "at: 2.6s, link_down: worker-1", 2.5 + 3.5),
        ("", "at: 0.4s, crash: worker-1", 3.5),
        ("advert_int: 2s", "at: 3s, crash: worker-1", 2.5 + 6.5),
        ("version: 3, advert_int: 2s", "at: 3s, crash: worker-1", 2.5 + 7),
        ("", "at: 2s, reboot: worker-1, for: 9s", 2 + 0.5),
    ],
)
def test_backup_takes_over_after_three_intervals_and_the_skew(settings, fault, moved_s) -> None:
    lab = build(settings, fault).run(10)
    assert list_moves_s(lab) == [near(moved_s), []]
    fault_s = lab.times_s("fault")[0]
    assert lab.times_s("no address") == [fault_s]
    assert lab.milestone_s("takeover_s") == near(moved_s - fault_s)


def test_clients_follow_the_vip_half_a_round_trip_before_the_nodes() -> None:
    lab = build("", "at: 2s, crash: worker-1").run(6)
    assert lab.sent_s(CommandKind.FLOATING_VIP_MOVED) == near(0, 2.01, 5.01)
    assert lab.sent_s(CommandKind.EXTERNAL_LB_ADD) == near(0, 5)
    removed = [(x.subject, x.at_ps // PS_PER_S) for x in lab.sent(CommandKind.EXTERNAL_LB_REMOVE)]
    assert removed == [("manager-1", 0), ("worker-2", 0), ("worker-1", 5)]


@pytest.mark.parametrize(
    ("settings", "priorities", "back_s"),
    [
        ("", PRIORITIES, [6.2 + 3.25]),
        ("nopreempt: true", PRIORITIES, []),
        # The delay starts with the advertisement at 7 s. The one at 9 s is the last that counts.
        ("preempt_delay: 2.5s", PRIORITIES, [9 + 3.25]),
        ("", "worker-1: 255, worker-2: 128", [6.2]),
    ],
)
def test_returning_node_preempts_only_a_lower_priority(settings, priorities, back_s) -> None:
    lab = build(settings, "at: 2s, link_down: worker-1, for: 4.2s", priorities=priorities).run(14)
    assert list_moves_s(lab) == [near(5), near(*back_s)]
    assert count_masters(lab) == 1


@pytest.mark.parametrize(
    ("script", "moved_s", "back_s"),
    [
        # dockerd is down from 1 s until 8.2 s.
        ("fall: 1, rise: 1", [1.5 + 0.5], [8.5 + 3.25]),
        ("fall: 3, rise: 2", [3.5 + 0.5], [9.5 + 3.25]),
        ("fall: 8", [], []),
        ("weight: -64", [], []),
    ],
)
def test_track_script_releases_the_vip_after_fall_failures(script, moved_s, back_s) -> None:
    lab = build(
        f"track_script: [{{script: dockerd, {script}}}]", "at: 1s, kill_daemon: worker-1, for: 7s"
    )
    assert list_moves_s(lab.run(14)) == [near(*moved_s), near(*back_s)]


def test_weight_that_drops_the_master_below_the_backup_lets_that_preempt() -> None:
    lab = build("track_script: [{script: dockerd, weight: -65}]", "at: 1s, kill_daemon: worker-1")
    assert list_moves_s(lab.run(6)) == [near(0.5 + 3.5), []]


@pytest.mark.parametrize(
    ("base", "weight", "is_ok", "priority"),
    [
        (100, 10, True, 110),
        (100, 10, False, 100),
        (100, -10, True, 100),
        (100, -10, False, 90),
        (100, 1, True, 101),
        (250, 10, True, 254),
        (5, -10, False, 1),
        (255, -10, False, 255),
    ],
)
def test_weights_change_the_priority_between_1_and_254(base, weight, is_ok, priority) -> None:
    script = TrackScriptState(TrackScript.model_construct(weight=weight), 0, is_ok)
    assert VrrpInstance(0, base, [script]).priority == priority


def test_partition_makes_two_masters_and_the_higher_one_corrects_the_router() -> None:
    lab = build("", "at: 2s, partition: [[worker-2]], for: 4.7s")
    assert count_masters(lab.run(6.9)) == 2
    assert list_moves_s(lab.run(8)) == [near(5), near(7)]
    assert count_masters(lab) == 1


@pytest.mark.parametrize(
    ("settings", "loss", "moved_s"),
    [
        ("", "87%", 5),  # All five packets of a burst are lost with a probability of 0.498.
        ("", "88%", 5 + 5),
        ("garp_master_repeat: 1", "51%", 5 + 5),
        ("garp_master_delay: 0s", "100%", 2 + 30 + 5 + 3),  # The router's entry expires.
    ],
)
def test_router_follows_the_first_gratuitous_arp_that_arrives(settings, loss, moved_s) -> None:
    lab = build(
        settings, "at: 2s, crash: worker-1", f"at: 4s, link: worker-2, loss: {loss}, for: 2s"
    )
    assert list_moves_s(lab.run(moved_s + 1)) == [near(moved_s), []]


def test_gratuitous_arp_is_delayed_by_the_link() -> None:
    lab = build("", "at: 2s, crash: worker-1", "at: 4s, link: worker-2, delay: 300ms")
    assert list_moves_s(lab.run(6)) == [near(5.3), []]


@pytest.mark.parametrize(("loss", "moved_s"), [("50%", []), ("51%", [5])])
def test_backup_that_loses_the_advertisements_becomes_master(loss, moved_s) -> None:
    lab = build("", f"at: 2s, link: worker-1, loss: {loss}, one_way: true").run(5.5)
    assert list_moves_s(lab)[0] == near(*moved_s)


def test_quorum_script_passes_only_on_a_manager_that_knows_the_leader() -> None:
    lab = build("", "at: 1s, kill_daemon: manager-1")
    passes = lab.swarm.vrrp._can_reach_raft_leader
    assert (passes(0), passes(1)) == (True, False)
    lab.run(2)
    assert not passes(0)


@pytest.mark.parametrize(
    ("events", "back_s"), [([], [6 + 3.25]), (["at: 5s, kill_daemon: worker-1"], [])]
)
def test_first_result_of_a_script_decides_after_a_boot(events, back_s) -> None:
    lab = build(
        "track_script: [{script: dockerd, fall: 9, rise: 9}]",
        "at: 2s, crash: worker-1, for: 3s",
        *events,
    )
    assert list_moves_s(lab.run(10)) == [near(5), near(*back_s)]


def test_advertisements_are_skipped_only_while_the_best_node_is_a_settled_master() -> None:
    group = build("").run(1).swarm.vrrp
    assert group._is_in_steady_state()
    backup = group.instances[1]
    for name, value in (
        ("base_priority", 193),
        ("state", VrrpState.FAULT),
        ("repeat_gratuitous_arp_at_ps", 0),
    ):
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(backup, name, value)
            assert not group._is_in_steady_state()


def test_gratuitous_arp_waits_in_the_queue_of_its_node() -> None:
    lab = build("", "at: 2s, crash: worker-1").run(4)
    lab.swarm.underlay.queue_delay_ps[2], lab.swarm.underlay.queue_drop_rate[2] = ps(0.3), 0.88
    lab.run(6).swarm.underlay.queue_drop_rate[2] = 0
    assert list_moves_s(lab.run(11)) == [near(5 + 5 + 0.3), []]


def test_script_fails_while_dockerd_hangs_as_if_it_were_down() -> None:
    hung, killed = (
        build("track_script: [{script: dockerd}]", f"at: 2s, {verb}: worker-1").run(9)
        for verb in ("pause_daemon", "kill_daemon")
    )
    assert list_moves_s(hung) == list_moves_s(killed) != [[], []]


def test_reboot_of_the_backup_leaves_the_vip_alone() -> None:
    assert list_moves_s(build("", "at: 2s, reboot: worker-2").run(9)) == [[], []]
