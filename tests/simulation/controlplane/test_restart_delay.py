"""Tests for the restart delay and for tie-breaking between equal nodes, with fixed seeds."""

from __future__ import annotations

from collections import defaultdict
from unittest.mock import patch

import pytest

from netsim.core.time_units import PS_PER_S
from tests.simulation.controlplane.swarms import disable_gossip, scenario_yaml, swarm_from_yaml

pytestmark = pytest.mark.slow

FOUR_LINK_FAILURES_YAML = "services: {web: {replicas: 16}}\nfaults: [CUTS]\n".replace(
    "CUTS", ", ".join(f"{{at: 1s, link_down: worker-{k}}}" for k in range(1, 5))
)


def task_creation_times_ps(scenario: str, replication: int) -> dict[int, list[int]]:
    """Return the creation times of the tasks in each slot."""
    cluster = disable_gossip(swarm_from_yaml(scenario, replication=replication))
    times_by_slot = defaultdict(list)
    create = cluster.tasks.create_task

    def record_and_create(service, slot, *args, **kwargs):  # type: ignore[no-untyped-def]
        times_by_slot[slot].append(cluster.env.now_ps)
        return create(service, slot, *args, **kwargs)

    with patch.object(cluster.tasks, "create_task", record_and_create):
        cluster.env.run_until_ps(24 * PS_PER_S)
    return times_by_slot


def test_task_is_not_replaced_before_its_restart_delay_ends() -> None:
    """The delay also holds if its node fails (SwarmKit orchestrator/restart/restart.go)."""
    back_to_back_count = 0
    for replication in range(6):
        for times in task_creation_times_ps(
            scenario_yaml(FOUR_LINK_FAILURES_YAML, workers=8, duration="25s", warmup="1s"),
            replication,
        ).values():
            gaps_ps = [b - a for a, b in zip(times, times[1:], strict=False)]
            # The delay begins with the write that creates the task, which takes milliseconds.
            assert all(gap >= 4.95 * PS_PER_S for gap in gaps_ps)
            back_to_back_count += any(gap < 5.2 * PS_PER_S for gap in gaps_ps)
    assert back_to_back_count > 0


def test_scheduler_breaks_ties_between_equal_nodes_randomly() -> None:
    """With nine equal nodes, 30 runs choose fewer than five once in 10 million seeds."""
    scenario = scenario_yaml(
        "services: {web: {replicas: 1}}\noperations: [{at: 1s, scale: {web: 2}}]\n", workers=7
    )
    chosen_nodes = set()
    for replication in range(30):
        cluster = disable_gossip(swarm_from_yaml(scenario, replication=replication))
        cluster.env.run_until_ps(3 * PS_PER_S)
        chosen_nodes |= {
            task.node for task in cluster.store.services["web"].tasks if task.slot == 2
        }
    assert len(chosen_nodes) >= 5
