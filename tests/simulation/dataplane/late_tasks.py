"""Adds a copy of a task to a running data plane."""

from __future__ import annotations

from netsim.network.build import TaskAddedDuringRun
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.engine import DataPlane


def create_task_like(plane: DataPlane, old_name: str, name: str, node: str | None = None) -> None:
    """Create a task with the slot and addresses of another, by default on the same node."""
    old = plane.topology.model.tasks[old_name]
    spec = plane.topology.scenario.services[old.endpoint]
    task = TaskAddedDuringRun(
        old.endpoint, name, old.slot, node or old.node.name, spec, old.addresses
    )
    plane.apply([DataPlaneCommand(CommandKind.TASK_CREATED, name, plane.now_ps, task=task)])
