"""A task that answers: its workers, their time, and what holds them back."""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.network.linux.cpu_speed import QUOTA_PERIOD_PS
from netsim.simulation.dataplane.commands import NEVER_PS
from netsim.simulation.dataplane.keys import name_key
from netsim.simulation.dataplane.setup.stations import Stations

if TYPE_CHECKING:
    from netsim.network.model.entities import Task
    from netsim.simulation.dataplane.setup.client import Client


class Server:
    """One task. ``listens``: SYNs are answered when the run begins; ``awaited``: it begins later, so nothing that happens to its
    node before means anything to it. ``ended_ps``: when its process ended last. ``clients``: those by which it calls others;
    ``sources``: those by which workloads come from it."""

    def __init__(self, stations: Stations, task: Task) -> None:
        self.task = task
        self.name = task.name
        self.node = task.node.name
        self.work = task.spec.work
        self.key = name_key(task.name)
        cpus = task.spec.resources.limits.cpus
        #: Processor time in each 100 ms; None: all that there is.
        self.quota_ps = None if cpus is None else max(1, round(cpus * QUOTA_PERIOD_PS))
        self.station = stations.add(f"{task.name}/workers", "workers", self.node, self.work.workers)
        self.clients: list[Client] = []
        self.sources: list[Client] = []
        #: Of clients whose targets managers tell, the one by which each of these is asked.
        self.takers: dict[Client, list[Client]] = {}
        self.listens, self.awaited = True, False
        self.ended_ps = -NEVER_PS

    def check_return(self, now_ps: int) -> None:
        """Raises ``ValueError`` where its process ended so short ago that threads of it may still be held back by their quota;
        Docker starts a container again after 100 ms at the earliest."""
        if (since_ps := now_ps - self.ended_ps) < QUOTA_PERIOD_PS:
            raise ValueError(f"{self.name} ended {since_ps} ps ago: it starts again after 100 ms")
