"""Changes that only move a task away from the node of a fault."""

from __future__ import annotations

import pytest

from netsim.analysis.recommend.change import propose_settings
from netsim.analysis.recommend.evasion import evades_fault
from netsim.core.messages import message
from tests.analysis.recommend.small_swarm import make_swarm


@pytest.mark.parametrize(
    ("replicas", "crashed", "is_evasion"),
    [(1, "app-1", True), (2, "app-1", False), (1, "app-2", False), (1, "app-3", False)],
)
def test_only_task_may_not_just_leave_the_crashed_node(
    replicas: int, crashed: str, *, is_evasion: bool
) -> None:
    api = f"replicas: {replicas}, placement: {{constraints: [node.hostname == app-1]}}"
    web = "placement: {constraints: [node.hostname == app-4]}"
    scenario = make_swarm(web, api=api, faults=f"[{{at: 1s, crash: {crashed}}}]")
    moved = {("services", "api", "placement", "constraints"): ["node.hostname == app-2"]}
    (change,) = propose_settings(scenario, moved, message("change.assume"))

    assert evades_fault(scenario, change) == is_evasion
