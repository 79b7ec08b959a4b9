"""When and where what ended is started again: the restart delay, and nodes that are alike. Fixed seeds."""

from __future__ import annotations

from collections import defaultdict
from unittest.mock import patch

from tests.simulation.controlplane.swarms import silent, swarm, text

S = 10**12
SIX = "services: {web: {replicas: 16}}\nfaults: [CUTS]\n".replace(
    "CUTS", ", ".join(f"{{at: 1s, link_down: worker-{k}}}" for k in range(1, 5))
)


def made(scenario: str, replication: int) -> dict[int, list[int]]:
    """When the tasks of each slot were made (ps)."""
    world, found = silent(swarm(scenario, replication=replication)), defaultdict(list)
    create = world.tasks.create

    def noted(service, slot, *rest, **words):  # type: ignore[no-untyped-def]
        found[slot].append(world.env.now)
        return create(service, slot, *rest, **words)

    with patch.object(world.tasks, "create", noted):
        world.env.run(until=24 * S)
    return found


def test_a_replacement_on_a_node_that_dies_waits_for_its_delay_and_the_next_for_another() -> None:
    """SK orchestrator/restart/restart.go: who is still in its delay is replaced when that is over, never before."""
    twice = 0
    for replication in range(6):
        for times in made(text(SIX, workers=8, duration="25s", warmup="1s"), replication).values():
            apart = [b - a for a, b in zip(times, times[1:], strict=False)]
            assert all(gap >= 5 * S for gap in apart)
            twice += any(gap < 5.2 * S for gap in apart)
    assert twice > 0


def test_equal_nodes_get_tasks_by_lot() -> None:
    """Of nine nodes without tasks each gets the second one with the same chance: in 30 replications fewer than five of them
    would be seen once in 10 million."""
    scenario = text(
        "services: {web: {replicas: 1}}\noperations: [{at: 1s, scale: {web: 2}}]\n", workers=7
    )
    seen = set()
    for replication in range(30):
        world = silent(swarm(scenario, replication=replication))
        world.env.run(until=3 * S)
        seen |= {task.node for task in world.store.services["web"].tasks if task.slot == 2}
    assert len(seen) >= 5
