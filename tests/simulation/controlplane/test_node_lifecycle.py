"""Tests for reboots, exit codes, locked managers, certificate expiry and Raft snapshots."""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.results.records.run_record import RunRecord
from netsim.scenario import ScenarioError
from netsim.simulation.controlplane.faults.power import NodePower
from tests.simulation.controlplane.messages import assert_contains_message
from tests.simulation.controlplane.swarms import simulate_runs, swarm_from_yaml

HEADER_YAML = "netsim: 1\nduration: {duration}\nwarmup: 1s\nnetworks: {{app: {{}}}}\n"


def simulate_scenario(text: str, duration: str, count: int = 1) -> list[RunRecord]:
    return simulate_runs(HEADER_YAML.format(duration=duration) + text, count)


def list_event_subjects(record: RunRecord, event: str) -> list[str]:
    return [str(line["who"]) for line in record.timeline if line["what"] == event]


REBOOT_YAML = """
nodes: {manager: {count: 3, role: manager, cores: 2}, worker: {count: 3, cores: 4}}
services:
  web: {replicas: 6, networks: [app], placement: {constraints: [node.role == worker]},
    image: {shutdown_time: 1s}}
faults: [{at: 10s, FAULT}]
"""


@pytest.mark.slow
def test_reboot_is_detected_by_gossip_sooner_than_crash() -> None:
    """A rebooting node announces that it leaves; a crash needs a failed probe and a suspicion.

    The managers rely on missed heartbeats in both cases.
    """
    results = simulate_scenario(REBOOT_YAML.replace("FAULT", "reboot: worker-1"), "60s", 5)
    for record in results:
        (row,) = record.failovers
        assert 0 < float(row["gossip_removed_s"] or 0) < 1  # Before its containers have exited.
        assert 10 < float(row["node_down_s"] or 0) < 16.5
        # Stopping the containers, leaving gossip, a 30 s boot and a new dispatcher session.
        assert 31 < float(row["node_back_s"] or 0) < 34
        assert len(list_event_subjects(record, "complete")) == 2
        assert not list_event_subjects(record, "failed")
    for record in simulate_scenario(
        REBOOT_YAML.replace("FAULT", "crash: worker-1, for: 1ms"), "60s", 5
    ):
        assert float(record.failovers[0]["gossip_removed_s"] or 0) > 4
        assert len(list_event_subjects(record, "failed")) == 2


SINGLE_NODE_YAML = """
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
        # dockerd's own 10 s decide whether it is killed.
        ("image: {shutdown_time: 1s}, stop_grace_period: 0s", "on-failure", "not_recovered"),
        ("image: {shutdown_time: 20s}, stop_grace_period: 1m", "on-failure", "recovered"),
    ],
)
def test_on_failure_policy_does_not_restart_task_that_exits_with_0(
    image: str, condition: str, state: str
) -> None:
    (record,) = simulate_scenario(
        SINGLE_NODE_YAML.replace("IMAGE", image).replace("CONDITION", condition), "120s"
    )
    (outcome,) = record.outcomes
    assert outcome.state == state
    if state == "not_recovered":
        assert outcome.cause is not None
        assert outcome.cause.code == "exit_code"
        assert_contains_message(outcome.cause, "cause.not_restarted", succeeded=True)
        assert_contains_message(outcome.cause, "swarm.restart_policy", value="on-failure")


AUTOLOCK_YAML = """
swarm: {autolock: AUTOLOCK}
nodes: {manager: {count: 3, role: manager, cores: 2}, worker: {count: 2, cores: 4}}
services: {web: {replicas: 4, networks: [app], placement: {constraints: [node.role == worker]}}}
faults:
  - {at: 10s, crash: manager-1, for: 10s}
  - {at: 10s, crash: manager-2, for: 10s}
  - {at: 10s, crash: manager-3, for: 10s}
  - {at: 100s, crash: worker-1}
"""
UNLOCK_YAML = "operations: [{at: 60s, unlock: manager-1}, {at: 61s, unlock: manager-3}]\n"


def test_restarted_managers_with_autolock_have_no_quorum_until_unlocked() -> None:
    (record,) = simulate_scenario(AUTOLOCK_YAML.replace("AUTOLOCK", "true"), "160s")
    last = record.outcomes[-1]
    assert last.state == "not_recovered"
    assert last.cause is not None
    assert last.cause.code == "no_majority"
    assert_contains_message(last.cause, "cause.no_quorum", connected=0, total=3, locked=3)
    for text in (
        AUTOLOCK_YAML.replace("AUTOLOCK", "false"),
        AUTOLOCK_YAML.replace("AUTOLOCK", "true") + UNLOCK_YAML,
    ):
        (record,) = simulate_scenario(text, "160s")
        assert record.outcomes[-1].state == "recovered"


def test_single_locked_manager_degrades_swarm() -> None:
    text = (
        AUTOLOCK_YAML.replace("AUTOLOCK", "true").partition("faults:")[0]
        + "faults: [{at: 10s, reboot: manager-3}]\n"
    )
    (record,) = simulate_scenario(text, "80s")
    (outcome,) = record.outcomes
    assert outcome.state == "degraded"
    assert outcome.cause is not None
    assert_contains_message(outcome.cause, "cause.not_rejoined", nodes=("manager-3",))
    assert_contains_message(outcome.cause, "cause.rejoin_error", error="locked")


CERT_EXPIRY_YAML = """
swarm: {cert_expiry: EXPIRY}
nodes: {manager: {role: manager, cores: 2}, worker: {count: 2, cores: 4}}
services: {web: {mode: global, networks: [app]}}
faults: [{at: 10s, crash: worker-1, for: 61m}]
"""


@pytest.mark.slow
def test_node_cannot_rejoin_after_its_certificate_expired() -> None:
    (record,) = simulate_scenario(CERT_EXPIRY_YAML.replace("EXPIRY", "1h"), "64m")
    assert list_event_subjects(record, "kept out") == ["worker-1"]
    assert not list_event_subjects(record, "node ready")
    (outcome,) = record.outcomes
    assert outcome.state == "degraded"
    assert outcome.cause is not None
    assert outcome.cause.code == "rejoin_failed"
    assert_contains_message(outcome.cause, "cause.rejoin_error", error="expired")
    (record,) = simulate_scenario(CERT_EXPIRY_YAML.replace("EXPIRY", "90d"), "64m")
    assert list_event_subjects(record, "node ready") == ["worker-1"]


def test_certificate_is_renewed_between_50_and_80_percent_of_its_validity() -> None:
    """A 10 h certificate, backdated by 1 h, is renewed after 4.5 to 7.8 h, so 2.2 h remain."""
    cluster = swarm_from_yaml(
        HEADER_YAML.format(duration="20s") + CERT_EXPIRY_YAML.replace("EXPIRY", "10h")
    )
    remaining_h = [
        (NodePower(cluster)._draw_certificate_expiry_ps(0) - cluster.env.now_ps) / 3.6e15
        for _ in range(2000)
    ]
    assert 2.2 < min(remaining_h) < 2.6
    assert 9.9 < max(remaining_h) < 10


def test_certificate_validity_below_one_hour_is_rejected() -> None:
    with pytest.raises(ScenarioError, match="OUT_OF_RANGE swarm.cert_expiry"):
        loads(HEADER_YAML.format(duration="1s") + CERT_EXPIRY_YAML.replace("EXPIRY", "59m"))


SNAPSHOTS_YAML = """
swarm: {snapshot_interval: 1000, max_snapshots: 2, task_history_limit: LIMIT}
nodes: {manager: {count: 3, role: manager, cores: 8}}
services: {web: {replicas: 10, networks: [app], restart_policy: {max_attempts: ATTEMPTS}}}
"""


@pytest.mark.parametrize(
    ("limit", "attempts", "expected_tasks"), [(5, 0, 50), (1, 0, 10), (0, 0, 10), (5, 2, 30)]
)
def test_snapshot_contains_retained_task_history(
    limit: int, attempts: int, expected_tasks: int
) -> None:
    """Each slot has had eight tasks. With max_attempts set, max_attempts + 1 are retained."""
    text = HEADER_YAML.format(duration="1s") + SNAPSHOTS_YAML.replace("LIMIT", str(limit)).replace(
        "ATTEMPTS", str(attempts)
    )
    cluster = swarm_from_yaml(text)
    for slot in list(range(1, 11)) * 7:
        cluster.tasks.create_task(cluster.store.services["web"], slot)
    for _ in range(2000):
        cluster.raft.snapshots.on_entry_committed()
    snapshots = [line["detail"] for line in cluster.timeline if line["what"] == "snapshot"]
    assert len(snapshots) == 2
    assert_contains_message(snapshots[0], "swarm.snapshot", tasks=expected_tasks, retained=2)


@pytest.mark.parametrize(("missed_entries", "expects_snapshot"), [(400, False), (2000, True)])
def test_manager_receives_snapshot_only_if_it_missed_compacted_entries(
    missed_entries: int, *, expects_snapshot: bool
) -> None:
    """A snapshot is taken every 1,000 entries, and the 500 entries before it are retained."""
    text = HEADER_YAML.format(duration="1s") + SNAPSHOTS_YAML.replace("LIMIT", "5").replace(
        "ATTEMPTS", "0"
    )
    cluster = swarm_from_yaml(text)
    follower = next(node for node in cluster.raft.peers if node != cluster.raft.leader)
    NodePower(cluster).power_off(follower)
    for _ in range(missed_entries):
        cluster.raft.snapshots.on_entry_committed()
    cluster.raft.on_daemon_start(follower)
    assert any(line["what"] == "snapshot sent" for line in cluster.timeline) == expects_snapshot
    assert cluster.raft.snapshots.is_caught_up(follower) != expects_snapshot
