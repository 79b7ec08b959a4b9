"""The compiled loops of gossip are plain Python, too, with the same results."""

from __future__ import annotations

import sys

import pytest

from netsim.core.jit.compiled import CompiledFunction
from netsim.core.jit.interpreted import Interpreter
from netsim.simulation.controlplane.simulate import collect_failovers
from tests.simulation.controlplane.swarms import S, swarm, text, view

FAULTS = """
networks: {shop: {}}
services: {web: {replicas: 8, networks: [shop]}}
faults: [{at: 1s, crash: worker-2}, {at: 2s, link: worker-1, loss: 20%, delay: 30ms, for: 5s}]
"""


def found() -> tuple[object, ...]:
    world = swarm(text(FAULTS, workers=4, warmup="1s"))
    world.env.run(until=16 * S)
    states = [one.queues.rng.draw_count for one in (world.members.state, world.networkdb.table)]
    return collect_failovers(world), world.timeline, view(world).tolist(), states


def test_loops_give_what_plain_python_gives(monkeypatch: pytest.MonkeyPatch) -> None:
    compiled, plain, changed = found(), Interpreter(), set()
    for name, module in list(sys.modules.items()):
        if name.startswith("netsim.simulation.controlplane."):
            for key, value in list(vars(module).items()):
                if isinstance(value, CompiledFunction) and value.__module__.startswith(
                    "netsim.simulation.controlplane."
                ):
                    monkeypatch.setattr(module, key, plain(value))
                    changed.add(key)
    assert len(changed) >= 15
    assert found() == compiled
