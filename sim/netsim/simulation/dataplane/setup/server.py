"""Describes a server: one task with its worker pool, its CPU limit and its outgoing calls."""

from __future__ import annotations

from netsim.core.time_units import NEVER_PS
from netsim.network.linux.cpu_speed import CPU_QUOTA_PERIOD_PS
from netsim.network.model.entities import Task
from netsim.simulation.dataplane.randomness.keys import hash_name
from netsim.simulation.dataplane.setup.client import SimulatedClient
from netsim.simulation.dataplane.setup.resources import ResourceInventory


class SimulatedServer:
    """One task that serves requests.

    Attributes:
        call_clients: The clients for its downstream calls.
        other_clients: Its clients for workloads, discovered backends and queue deliveries.
        exited_at_ps: When its process last exited.
    """

    def __init__(self, resources: ResourceInventory, task: Task) -> None:
        self.task = task
        self.name = task.name
        self.node = task.node.name
        self.work = task.spec.work
        self.entity_key = hash_name(task.name)
        cpus = task.spec.resources.limits.cpus
        #: The CPU time that it may use in each 100 ms period, or None without a limit.
        self.quota_ps = None if cpus is None else max(1, round(cpus * CPU_QUOTA_PERIOD_PS))
        self.worker_pool = resources.add(
            f"{task.name}/workers", "workers", self.node, self.work.workers
        )
        #: The CPUs that its requests can use at once, or None without a limit.
        self.thread_pool = (
            None
            if self.work.threads is None
            else resources.add(f"{task.name}/threads", "threads", self.node, self.work.threads)
        )
        meter = f"{task.endpoint}/latency"
        #: Records the response times of all tasks of the service as its waiting times.
        self.latency_meter = resources.by_name.get(meter) or resources.add(meter, "meter", "")
        self.call_clients: list[SimulatedClient] = []
        self.other_clients: list[SimulatedClient] = []
        #: For each call with API discovery, one client for each backend, by backend number.
        #: A backend on another network has None.
        self.backend_clients: dict[SimulatedClient, list[SimulatedClient | None]] = {}
        self.exited_at_ps = -NEVER_PS

    def may_have_active_requests(self, count: int) -> bool:
        """Return whether it can have started that many requests without having answered them.

        Each of them holds a worker, except during the calls of a task that does not block.
        """
        releases_workers = bool(self.call_clients) and not self.work.blocking
        return releases_workers or count <= self.work.workers

    def check_restart_delay(self, now_ps: int) -> None:
        """Raise `ValueError` if the task is being restarted less than 100 ms after it exited.

        Within that time, its old threads could still be throttled by its CPU limit. Docker also
        waits at least 100 ms before a restart.
        """
        if (since_ps := now_ps - self.exited_at_ps) < CPU_QUOTA_PERIOD_PS:
            raise ValueError(f"{self.name} exited {since_ps} ps ago, but a restart takes 100 ms")
