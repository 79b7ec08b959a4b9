"""What a fault or an operation is aimed at: a name of a node or a hypervisor, ``leader``, ``random(worker)``,
``random(web)``, ``rack=a``."""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.network.model.fabric import resolve_fault_target
from netsim.scenario.validation.targets import RANDOM_TARGET
from netsim.simulation.controlplane.managers.store import State, TaskRow

if TYPE_CHECKING:
    from netsim.simulation.controlplane.swarm import Swarm


def nodes_of(swarm: Swarm, target: str) -> list[int]:
    """All nodes on a hypervisor or with a label (``rack=a``), or the one that a target means now."""
    if target in swarm.scenario.hypervisors or "=" in target:
        return [node.index for node in resolve_fault_target(swarm.model, target)]
    one = node_of(swarm, target)
    return [] if one is None else [one]


def node_of(swarm: Swarm, target: str) -> int | None:
    """The node that a target means now; a task or service means the node of one of its tasks. None: nobody."""
    names, chance = swarm.underlay.names, swarm.chance
    if target == "leader":
        return swarm.raft.leader
    match = RANDOM_TARGET.fullmatch(target)
    if match:
        word = match[1]
        group = [n.index for n in swarm.model.nodes.values() if word in (n.group, n.role)]
        live = [k for k in group if swarm.underlay.lives(k)]
        if group:
            return chance.pick(target, "target", live) if live else None
        task = task_of(swarm, target)
        return task.node if task is not None else None
    if target in swarm.underlay.index:
        return names.index(target)
    task = task_of(swarm, target)
    return task.node if task is not None else None


def task_of(swarm: Swarm, target: str) -> TaskRow | None:
    """The running task that a target means now: ``web.3``, or any one of ``random(web)`` or ``web``."""
    match = RANDOM_TARGET.fullmatch(target)
    word = match[1] if match else target
    service, _, slot = word.rpartition(".")
    if word in swarm.services:
        running = [t for t in swarm.running(word) if t.state == State.RUNNING]
        running.sort(key=lambda t: t.number)
        return swarm.chance.pick(target, "target", running) if running else None
    if service in swarm.services:
        for task in sorted(swarm.running(service), key=lambda t: -t.number):
            if swarm.label(task) == word or str(task.slot) == slot:
                return task
    return None
