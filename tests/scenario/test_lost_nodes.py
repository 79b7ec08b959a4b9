"""Every kind of fault that takes nodes away is known by what it does."""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.scenario.lost_nodes import group_lost_nodes

TEXT = """
netsim: 1
nodes:
  boss: {role: manager}
  pool: {count: 4, labels: {zone: [a, b]}}
services: {web: {}}
faults: [%s]
"""
ZONE_A = {"pool-1", "pool-3"}


@pytest.mark.parametrize(
    ("fault", "lost"),
    [
        ("crash: zone=a", [ZONE_A]),
        ("reboot: zone=a", [ZONE_A]),
        ("link_down: zone=a", [ZONE_A]),
        ("link: zone=a, loss: 100%", [ZONE_A]),
        ("link: zone=a, loss: 10%", []),
        ("partition: [[zone=a], [boss, zone=b]]", [ZONE_A]),
        ("partition: [[boss], [pool]]", [{"pool-1", "pool-2", "pool-3", "pool-4"}]),
        ("cut: [boss-1, zone=a]", [ZONE_A]),
        ("slow_disk: boss-1", []),
        ("crash: leader", []),
    ],
)
def test_lost_nodes_follow_from_the_effect(fault: str, lost: list[set[str]]) -> None:
    scenario = loads(TEXT % f"{{at: 5s, {fault}}}")

    assert list(group_lost_nodes(scenario).values()) == lost


@pytest.mark.parametrize(("length", "lost"), [("10s", ZONE_A), ("2s", {"pool-3"})])
def test_faults_that_overlap_take_their_nodes_together(length: str, lost: set[str]) -> None:
    faults = f"{{at: 5s, crash: pool-1, for: {length}}}, {{at: 8s, link_down: pool-3}}"

    assert list(group_lost_nodes(loads(TEXT % faults)).values()) == [{"pool-1"}, lost]
