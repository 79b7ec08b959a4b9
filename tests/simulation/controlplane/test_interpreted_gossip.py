"""Checks that the gossip functions give the same results compiled and interpreted."""

from __future__ import annotations

import sys

import pytest

from netsim.core.jit.compiled import CompiledFunction
from netsim.core.jit.interpreted import Interpreter
from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.simulate import collect_failovers
from tests.simulation.controlplane.swarms import get_member_states, scenario_yaml, swarm_from_yaml

pytestmark = pytest.mark.slow

SCENARIO_YAML = """
networks: {shop: {}}
services: {web: {replicas: 8, networks: [shop]}}
faults: [{at: 1s, crash: worker-2}, {at: 2s, link: worker-1, loss: 20%, delay: 30ms, for: 5s}]
"""


def simulate_gossip_state() -> tuple[object, ...]:
    cluster = swarm_from_yaml(scenario_yaml(SCENARIO_YAML, workers=4, warmup="1s"))
    cluster.env.run_until_ps(16 * PS_PER_S)
    draw_counts = [
        table.queues.rng.random_draw_count
        for table in (cluster.members.state, cluster.networkdb.table)
    ]
    return (
        collect_failovers(cluster),
        cluster.timeline,
        get_member_states(cluster).tolist(),
        draw_counts,
    )


def test_interpreted_gossip_matches_compiled_gossip(monkeypatch: pytest.MonkeyPatch) -> None:
    compiled = simulate_gossip_state()
    interpreter = Interpreter()
    patched = set()
    for name, module in list(sys.modules.items()):
        if name.startswith("netsim.simulation.controlplane."):
            for key, value in list(vars(module).items()):
                if isinstance(value, CompiledFunction) and value.__module__.startswith(
                    "netsim.simulation.controlplane."
                ):
                    monkeypatch.setattr(module, key, interpreter(value))
                    patched.add(key)
    assert len(patched) >= 15
    assert simulate_gossip_state() == compiled
