"""Starts the worker processes of the tasks that have a life cycle, which the handlers run."""

from __future__ import annotations

from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.handlers.application.servers.life_cycle import start_life_cycle


def start_processes(memory: DataPlaneMemory, task: str, *, is_long_running: bool = False) -> None:
    """Start a task's processes, if it has `spare_workers` or `recycle`."""
    work = memory.topology.servers[task].work
    if work.spare_workers or work.recycle:
        memory.load_unit("life_cycles")
        server_id = memory.builder.server_ids[task]
        memory.call(start_life_cycle, server_id, int(is_long_running))
