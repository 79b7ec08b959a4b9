"""Orderly and disorderly ends: reboots, exit codes, locked managers, certificates, snapshots."""

from __future__ import annotations

import pytest

from netsim.analysis.loading import loads
from netsim.results.records.run_record import RunRecord
from netsim.scenario import ScenarioError
from netsim.simulation.controlplane.faults.power import NodePower
from tests.simulation.controlplane.messages import assert_contains_message
from tests.simulation.controlplane.swarms import records, swarm

HEAD = "netsim: 1\nduration: {duration}\nwarmup: 1s\nnetworks: {{app: {{}}}}\n"


def run(text: str, duration: str, count: int = 1) -> list[RunRecord]:
    return records(HEAD.format(duration=duration) + text, count)


def told(record: RunRecord, what: str) -> list[str]:
    return [str(line["who"]) for line in record.timeline if line["what"] == what]


REBOOT = """
nodes: {manager: {count: 3, role: manager, cores: 2}, worker: {count: 3, cores: 4}}
services:
  web: {replicas: 6, networks: [app], placement: {constraints: [node.role == worker]}, image: {shutdown_time: 1s}}
faults: [{at: 10s, FAULT}]
"""


def test_a_planned_reboot_leaves_gossip_in_order() -> None:
    """A process that ends 1 s after SIGTERM, and gossip hears within some ticks that its node leaves; after a power cut it takes a
    failed probe and a suspicion. Managers miss heartbeats in both cases."""
    found = run(REBOOT.replace("FAULT", "reboot: worker-1"), "60s", 5)
    for record in found:
        (row,) = record.failovers
        assert 1 < float(row["gossip_removed_s"] or 0) < 2.5
        assert 10 < float(row["node_down_s"] or 0) < 16.5
        # The containers' stop, gossip, a boot of 30 s, and a session.
        assert 31 < float(row["node_back_s"] or 0) < 34
        assert len(told(record, "complete")) == 2
        assert not told(record, "failed")
    for record in run(REBOOT.replace("FAULT", "crash: worker-1, for: 1ms"), "60s", 5):
        assert float(record.failovers[0]["gossip_removed_s"] or 0) > 4
        assert len(told(record, "failed")) == 2


ALONE = """
nodes: {node: {role: manager, cores: 4}}
services: {web: {networks: [app], IMAGE, restart_policy: {condition: CONDITION}}}
faults: [{at: 10s, reboot: node-1}]
"""


@pytest.mark.parametrize(
    ("image", "condition", "state"),
    [
        ("image: {shutdown_time: 1s}", "on-failure", "not_recovered"),  # exit code 0
        ("image: {shutdown_time: 1s}", "any", "recovered"),
        ("image: {name: web}", "on-failure", "recovered"),  # SIGTERM is ignored: 137
        ("image: {shutdown_time: 1s}, stop_grace_period: 0s", "on-failure", "recovered"),
    ],
)
def test_exit_code_0_with_on_failure_stays_away(image: str, condition: str, state: str) -> None:
    (record,) = run(ALONE.replace("IMAGE", image).replace("CONDITION", condition), "120s")
    (found,) = record.outcomes
    assert found.state == state
    if state == "not_recovered":
        assert found.cause is not None
        assert found.cause.code == "exit_code"
        assert_contains_message(found.cause, "cause.not_restarted", succeeded=True)
        assert_contains_message(found.cause, "swarm.restart_policy", value="on-failure")


LOCKED = """
swarm: {autolock: AUTOLOCK}
nodes: {manager: {count: 3, role: manager, cores: 2}, worker: {count: 2, cores: 4}}
services: {web: {replicas: 4, networks: [app], placement: {constraints: [node.role == worker]}}}
faults:
  - {at: 10s, crash: manager-1, for: 10s}
  - {at: 10s, crash: manager-2, for: 10s}
  - {at: 10s, crash: manager-3, for: 10s}
  - {at: 100s, crash: worker-1}
"""
UNLOCK = "operations: [{at: 60s, unlock: manager-1}, {at: 61s, unlock: manager-3}]\n"


def test_locked_managers_wait_for_their_key() -> None:
    (record,) = run(LOCKED.replace("AUTOLOCK", "true"), "160s")
    last = record.outcomes[-1]
    assert last.state == "not_recovered"
    assert last.cause is not None
    assert last.cause.code == "no_majority"
    assert_contains_message(last.cause, "cause.no_quorum", connected=0, total=3, locked=3)
    for text in (LOCKED.replace("AUTOLOCK", "false"), LOCKED.replace("AUTOLOCK", "true") + UNLOCK):
        (record,) = run(text, "160s")
        assert record.outcomes[-1].state == "recovered"


def test_a_single_locked_manager_is_missed_though_nothing_else_fails() -> None:
    text = (
        LOCKED.replace("AUTOLOCK", "true").partition("faults:")[0]
        + "faults: [{at: 10s, reboot: manager-3}]\n"
    )
    (record,) = run(text, "80s")
    (found,) = record.outcomes
    assert found.state == "degraded"
    assert found.cause is not None
    assert_contains_message(found.cause, "cause.not_rejoined", nodes=("manager-3",))
    assert_contains_message(found.cause, "cause.rejoin_error", error="locked")


EXPIRED = """
swarm: {cert_expiry: EXPIRY}
nodes: {manager: {role: manager, cores: 2}, worker: {count: 2, cores: 4}}
services: {web: {mode: global, networks: [app]}}
faults: [{at: 10s, crash: worker-1, for: 61m}]
"""


def test_a_node_whose_certificate_ended_meanwhile_is_kept_out() -> None:
    (record,) = run(EXPIRED.replace("EXPIRY", "1h"), "64m")
    assert told(record, "kept out") == ["worker-1"]
    assert not told(record, "node ready")
    (found,) = record.outcomes
    assert found.state == "degraded"
    assert found.cause is not None
    assert found.cause.code == "kept_out"
    assert_contains_message(found.cause, "cause.rejoin_error", error="expired")
    (record,) = run(EXPIRED.replace("EXPIRY", "90d"), "64m")
    assert told(record, "node ready") == ["worker-1"]


def test_certificates_are_renewed_between_half_and_four_fifths_of_their_validity() -> None:
    """With 10 h, backdated by 1 h: after 4.5 to 7.8 h, so one that ends now is at most so old."""
    world = swarm(HEAD.format(duration="20s") + EXPIRED.replace("EXPIRY", "10h"))
    left = [
        (NodePower(world)._draw_certificate_expiry_ps(0) - world.env.now) / 3.6e15
        for _ in range(2000)
    ]
    assert 2.2 < min(left) < 2.6
    assert 9.9 < max(left) < 10


def test_a_validity_below_an_hour_is_refused() -> None:
    with pytest.raises(ScenarioError, match="OUT_OF_RANGE swarm.cert_expiry"):
        loads(HEAD.format(duration="1s") + EXPIRED.replace("EXPIRY", "59m"))


SNAPSHOTS = """
swarm: {snapshot_interval: 1000, max_snapshots: 2, task_history_limit: LIMIT}
nodes: {manager: {count: 3, role: manager, cores: 8}}
services: {web: {replicas: 10, networks: [app], restart_policy: {max_attempts: ATTEMPTS}}}
"""


@pytest.mark.parametrize(
    ("limit", "attempts", "kept"), [(5, 0, 50), (1, 0, 10), (0, 0, 10), (5, 2, 30)]
)
def test_a_snapshot_has_the_tasks_of_the_history(limit: int, attempts: int, kept: int) -> None:
    """Each slot has had eight tasks. With max_attempts one more than these are kept, to know how often it was tried."""
    text = HEAD.format(duration="1s") + SNAPSHOTS.replace("LIMIT", str(limit)).replace(
        "ATTEMPTS", str(attempts)
    )
    world = swarm(text)
    for slot in list(range(1, 11)) * 7:
        world.tasks.create(world.store.services["web"], slot)
    for _ in range(2000):
        world.raft.snapshots.on_entry_committed()
    found = [line["detail"] for line in world.timeline if line["what"] == "snapshot"]
    assert len(found) == 2
    assert_contains_message(found[0], "swarm.snapshot", tasks=kept, retained=2)


@pytest.mark.parametrize(("missed", "sent"), [(400, False), (2000, True)])
def test_a_manager_that_missed_more_than_the_log_has_gets_the_store(
    missed: int, sent: bool
) -> None:
    """500 entries before a snapshot are kept, and there is one in any 1,000."""
    text = HEAD.format(duration="1s") + SNAPSHOTS.replace("LIMIT", "5").replace("ATTEMPTS", "0")
    world = swarm(text)
    away = next(node for node in world.raft.peers if node != world.raft.leader)
    NodePower(world).power_off(away)
    for _ in range(missed):
        world.raft.snapshots.on_entry_committed()
    world.raft.on_daemon_start(away)
    assert any(line["what"] == "snapshot sent" for line in world.timeline) == sent
    assert world.raft.snapshots.is_caught_up(away) != sent
