"""The state that a node keeps for the container of a task."""

from __future__ import annotations

from dataclasses import dataclass, field

import simpy

from netsim.simulation.controlplane.agents.memory import ContainerMemoryAccountingEntry
from netsim.simulation.controlplane.agents.process import MainProcess
from netsim.simulation.controlplane.managers.store import StoredTask, TaskState


@dataclass(eq=False, slots=True)
class TaskContainer:
    """The state that a node's agent keeps for the container of one Swarm task.

    Attributes:
        task: The task that the container runs.
        node: The index of the container's node.
        process: Its main process, once that has been started.
        last_healthy_check_at_ps: When a health check last succeeded. None if that was before
            the run, and has not been drawn yet.
        is_alive: Whether the container's process is running.
        is_attached_to_networks: Whether the container has endpoints on its networks.
        is_unhealthy: Whether enough consecutive health checks have failed.
        is_undisturbed_initial_container: Whether the container has been running since the start
            without any event. It needs no controller until then.
        exit_state: The state in which the process exited by itself or was killed.
        controller_process: The SimPy process that manages the container.
        health_check_process: The SimPy process that runs the health checks while they fail.
        busy_threads_process: The SimPy process that models the container's CPU-bound threads.
        memory_accounting_entry: The container's entry in the node's memory accounting.
        failing_check_durations_ps: For each active `unhealthy` fault, the time that a check takes
            to fail.
        next_passed_check: The event for which the end of such a fault waits.
    """

    task: StoredTask
    node: int
    last_healthy_check_at_ps: int | None
    process: MainProcess | None = None
    is_alive: bool = False
    is_attached_to_networks: bool = False
    is_unhealthy: bool = False
    is_undisturbed_initial_container: bool = False
    exit_state: TaskState | None = None
    controller_process: simpy.Process | None = None
    health_check_process: simpy.Process | None = None
    busy_threads_process: simpy.Process | None = None
    memory_accounting_entry: ContainerMemoryAccountingEntry | None = None
    failing_check_durations_ps: list[int] = field(default_factory=list)
    next_passed_check: simpy.Event | None = None
    _change_event: simpy.Event | None = None

    @property
    def is_serving(self) -> bool:
        """Whether the container's process is running and not unhealthy."""
        return self.is_alive and not self.is_unhealthy

    def record_passed_check(self, now_ps: int) -> None:
        """Note that a health check has succeeded."""
        self.last_healthy_check_at_ps = now_ps
        if self.next_passed_check is not None and not self.next_passed_check.triggered:
            self.next_passed_check.succeed()

    def wait_for_change(self, env: simpy.Environment) -> simpy.Event:
        """Return an event that triggers on the next call of `notify_change`."""
        if self._change_event is None or self._change_event.triggered:
            self._change_event = env.event()
        return self._change_event

    def notify_change(self) -> None:
        """Wake the processes that wait for a change of the container or its task."""
        if self._change_event is not None and not self._change_event.triggered:
            self._change_event.succeed()
