"""When a replica set promotes a member, and what its clients are told."""

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.results.schema.outcome import Outcome
from netsim.simulation.controlplane.reporting.outcomes import (
    evaluate_recovery_outcomes,
    find_blocked_services,
)
from netsim.simulation.controlplane.reporting.repairs import collect_repairs
from netsim.simulation.dataplane.commands import CommandKind
from tests.simulation.controlplane.exact_swarms import ExactSwarm, faults, near, operations, ps

TIMES = "failover: 6s, failover_after_exit: 3s, switchover: 1s, announcement: 500ms"
UPDATE = operations("at: 1s, update: {db1: {image: v2}}")


def build(*lines: str, settings: str = TIMES, keys: str = "") -> ExactSwarm:
    """Return a set whose members db1 to db3 each have their own worker. db1 is the primary."""
    services = ", ".join(
        f"db{n}: {{{keys}image: {{shutdown_time: 0s}}, "
        f"placement: {{constraints: [node.hostname == worker-{n}]}}}}"
        for n in (1, 2, 3)
    )
    replica_set = f"replica_sets: {{db: {{members: [db1, db2, db3], {settings}}}}}"
    return ExactSwarm(f"services: {{{services}}}", replica_set, *lines, workers=3)


def list_changes(lab: ExactSwarm) -> list[tuple[str, int]]:
    return [(each.subject[:3], each.value) for each in lab.sent(CommandKind.PRIMARY_CHANGED)]


@pytest.mark.parametrize(
    ("event", "lost_s", "promoted_s", "key"),
    [
        (faults("at: 1s, crash: worker-1"), 1, 7, "failover"),
        (faults("at: 1s, link_down: worker-1, one_way: true"), 1, 7, "failover"),
        (faults("at: 1s, block: worker-1, traffic: vxlan"), 1, 7, "failover"),
        (faults("at: 1s, block: worker-1, traffic: vxlan, one_way: true"), 1, 7, "failover"),
        (faults("at: 1s, kill_task: db1"), 1, 4, "failover_after_exit"),
        (UPDATE, 2.1, 3.1, "switchover"),
    ],
)
def test_time_to_the_promotion_depends_on_how_the_primary_was_lost(event, lost_s, promoted_s, key):
    lab = build(event).run(promoted_s + 0.1)
    assert (lab.times_s("primary lost"), lab.times_s("promoted", "db2.1")) == (
        near(lost_s),
        near(promoted_s),
    )
    assert lab.milestone_s("promoted_s") == near(promoted_s - 1)
    assert lab.sent_s(CommandKind.PRIMARY_ANNOUNCED)[-1:] == near(promoted_s + 0.5)
    assert (list_changes(lab)[-1], ("db1", 0) in list_changes(lab)) == (
        ("db2", 1),
        key != "failover",
    )
    election, reconnection = lab.swarm.context.repairs[0].steps
    assert election.setting == f"replica_sets.db.{key}"
    assert [x / PS_PER_S for x in (*election[1:3], reconnection.end_ps)] == near(
        lost_s, promoted_s, promoted_s + 0.5
    )


@pytest.mark.parametrize(("down_s", "promoted"), [(5.9, []), (6.1, ["db2.1"])])
def test_primary_that_returns_within_the_failover_time_stays(down_s, promoted) -> None:
    lab = build(faults(f"at: 1s, link_down: worker-1, for: {down_s}s")).run(8)
    assert lab.subjects("promoted") == promoted
    assert lab.swarm.replica_sets[0].has_primary


@pytest.mark.parametrize("steps_down", [True, False])
def test_primary_of_a_minority_steps_down_if_it_is_configured_to(steps_down) -> None:
    events = faults("at: 1s, crash: worker-2", "at: 1s, crash: worker-3")
    lab = build(events, settings=f"{TIMES}, steps_down: {steps_down}").run(8)
    assert lab.times_s("no primary") == [7] * steps_down
    assert list_changes(lab) == [("db1", 0)] * steps_down
    assert ("db" in find_blocked_services(lab.swarm, lab.swarm.failovers.records[1])) == steps_down
    assert (evaluate_recovery_outcomes(lab.swarm)[1].result == Outcome.NO_RECOVERY) == steps_down


def test_election_starts_over_when_a_replacement_restores_the_quorum() -> None:
    lab = build(faults("at: 1s, kill_task: db1", "at: 1s, crash: worker-3")).run(10)
    assert lab.times_s("no primary") == near(4)
    assert lab.times_s("promoted", "db2.1") == near(6.4 + 3)  # The newer db1 is still catching up.
    waiting = lab.swarm.replica_sets[0].was_waiting_for_member
    ready_ps = lab.tasks("db1")[1].times.ready_ps
    assert [waiting(x) for x in (ps(1) - 1, ps(1), ready_ps, ready_ps + 1)] == [
        False,
        True,
        True,
        False,
    ]
    assert [x.callee for x in collect_repairs(lab.swarm) if x.is_blocking] == ["db", "db"]


def test_primary_behind_a_vip_resumes_after_its_update() -> None:
    lab = build(UPDATE, settings="failover: 6s, resumes_after_update: true").run(9)
    assert (lab.times_s("primary back"), lab.subjects("promoted")) == (near(2.51), [])
    assert list_changes(lab)[-1] == ("db1", 1)
    assert lab.swarm.replica_sets[0].was_waiting_for_member(lab.tasks("db1")[1].times.ready_ps)


@pytest.mark.parametrize(
    ("settings", "keys", "promoted", "is_data_lost"),
    [
        ("failover: 6s, known_by: task", "", ["db2.1"], False),
        ("failover: 6s, known_by: address", "", [], True),
        ("failover: 6s, known_by: address", "storage: local, ", [], False),
        ("failover: 5s, known_by: address", "", ["db2.1"], False),  # It is back after 5.4 s.
        ("failover: 6s, known_by: data", "endpoint_mode: dnsrr, ", [], False),
    ],
)
def test_killed_primary_that_is_back_in_time_keeps_its_role(settings, keys, promoted, is_data_lost):
    lab = build(faults("at: 1s, kill_task: db1"), settings=settings, keys=keys).run(9)
    (outcome,) = evaluate_recovery_outcomes(lab.swarm)
    assert lab.subjects("promoted") == promoted
    assert (getattr(outcome.cause, "code", None) == "data_lost") == is_data_lost


def test_lost_data_belongs_to_the_event_that_has_hit_the_primary() -> None:
    events = operations("at: 1s, update: {db1: {image: v2}}", "at: 1s, scale: {db3: 1}")
    lab = build(events, settings="failover: 6s, known_by: address").run(12)

    causes = [getattr(each.cause, "code", None) for each in evaluate_recovery_outcomes(lab.swarm)]
    assert causes == ["data_lost", None]


def list_states(lab: ExactSwarm, task: str) -> list[tuple[float, int]]:
    sent = (each for each in lab.sent(CommandKind.MEMBER_STATE) if each.subject == task)
    return [(each.at_ps / PS_PER_S, each.value) for each in sent if each.at_ps > 0]


def test_members_confirm_again_when_they_have_caught_up_with_the_new_primary() -> None:
    lab = build(faults("at: 1s, crash: worker-1"), settings="failover: 6s, catch_up: 2s").run(10)
    assert list_states(lab, "db2.1")[-2:] == [(7, 1), (9, 2)]


@pytest.mark.parametrize(
    ("mode", "node", "states"),
    [
        ("forwarding", 1, [(1, 0), (7, 2)]),
        ("forwarding", 2, [(1, 2)]),
        ("multi-primary", 2, [(1, 0), (7, 2)]),
    ],
)
def test_survivor_waits_for_the_primary_or_for_any_lost_member(mode, node, states) -> None:
    crash = faults(f"at: 1s, crash: worker-{node}")
    lab = build(crash, settings=f"failover: 6s, mode: {mode}").run(8)
    assert list_states(lab, "db3.1") == states


@pytest.mark.parametrize(("needs_all", "state"), [("true", 0), ("false", 1)])
def test_shard_without_a_replica_can_stop_the_others(needs_all, state) -> None:
    settings = f"failover: 6s, shards: 3, needs_all_shards: {needs_all}"
    lab = build(faults("at: 1s, crash: worker-1"), settings=settings).run(8)
    sent = [each.value for each in lab.sent(CommandKind.MEMBER_STATE) if each.subject == "db2.1"]
    assert (sent[-1], lab.subjects("promoted")) == (state, [])


def test_unnamed_voters_are_on_the_larger_side_of_a_partition() -> None:
    cut = faults("at: 1s, partition: [[worker-1]]")
    lab = build(cut, settings=f"{TIMES}, voters: []").run(8)
    assert lab.times_s("promoted", "db2.1") == [7]


def test_set_is_undecided_during_its_election_and_degraded_without_a_member() -> None:
    lab = build(faults("at: 1s, crash: worker-1"))
    (early,) = evaluate_recovery_outcomes(lab.run(6).swarm)
    assert (early.result, early.cause.code, "promoted_s" in early.missed_milestones) == (
        None,
        "run_ended",
        True,
    )
    (late,) = evaluate_recovery_outcomes(lab.run(20).swarm)
    assert (late.result, late.cause.code, late.cause.where) == (
        Outcome.DEGRADED,
        "member_lost",
        "db",
    )


@pytest.mark.parametrize(("encrypted", "promoted_s"), [("true", [7]), ("false", [])])
def test_blocked_esp_separates_only_the_members_on_an_encrypted_overlay(encrypted, promoted_s):
    network = f"networks: {{data: {{encrypted: {encrypted}}}}}"
    lab = build(network, faults("at: 1s, block: worker-1, traffic: esp"), keys="networks: [data], ")
    assert lab.run(8).times_s("promoted") == promoted_s


@pytest.mark.parametrize(("mode", "promoted"), [("vip", []), ("dnsrr", ["db2.1"])])
def test_updated_primary_resumes_only_if_it_keeps_its_address(mode, promoted) -> None:
    settings = "failover: 9s, switchover: 5s, resumes_after_update: true"
    lab = build(UPDATE, settings=settings, keys=f"endpoint_mode: {mode}, ")
    assert lab.run(9).subjects("promoted") == promoted


def test_primary_without_named_voters_is_lost_with_its_link() -> None:
    lab = build(faults("at: 1s, link_down: worker-1"), settings=f"{TIMES}, voters: []")
    assert lab.run(8).times_s("promoted") == [7]


def test_promoted_primary_does_not_resume_after_its_update() -> None:
    lab = build(
        faults("at: 1s, kill_task: db1"),
        operations("at: 9s, update: {db2: {image: v2}}"),
        settings="failover: 4s, switchover: 2s, resumes_after_update: true",
    )
    assert lab.run(13).subjects("promoted") == ["db2.1", "db3.1"]


def test_loss_of_a_secondary_does_not_change_how_the_primary_is_replaced() -> None:
    lab = build(faults("at: 1s, kill_task: db3", "at: 8s, link_down: worker-1")).run(15)
    assert lab.times_s("promoted", "db2.1") == near(8 + 6)


def test_global_voter_has_a_vote_on_each_of_its_nodes() -> None:
    lab = ExactSwarm(
        "services: {a: {}, b: {}, voter: {mode: global}}",
        "replica_sets: {db: {members: [a, b], voters: [voter], failover: 5s}}",
    )
    assert lab.swarm.model.count_replica_set_voters("db") == 3
