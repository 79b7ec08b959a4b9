"""The state that a node keeps for the container of a task."""

from __future__ import annotations

from dataclasses import dataclass, field

import simpy

from netsim.simulation.controlplane.agents.memory import ContainerProcess
from netsim.simulation.controlplane.managers.store import StoredTask, TaskState


@dataclass(eq=False, slots=True)
class TaskContainer:
    """The container of a task.

    Attributes:
        task: The task that the container runs.
        node: The index of the container's node.
        last_check_ps: When a health check last succeeded.
        is_alive: Whether the container's process is running.
        is_attached: Whether the container has endpoints on its networks.
        is_unhealthy: Whether enough consecutive health checks have failed.
        is_dormant: Whether the container has been running since the start without any event. It
            needs no controller until then.
        exit_state: The state in which the process exited by itself or was killed.
        controller: The SimPy process that manages the container.
        health_monitor: The SimPy process that runs the health checks while they fail.
        busy_threads: The SimPy process that models the container's CPU-bound threads.
        memory: The container's entry in the node's memory accounting.
        check_faults_ps: For each active `unhealthy` fault, the time that a check takes to fail.
    """

    task: StoredTask
    node: int
    last_check_ps: int
    is_alive: bool = False
    is_attached: bool = False
    is_unhealthy: bool = False
    is_dormant: bool = False
    exit_state: TaskState | None = None
    controller: simpy.Process | None = None
    health_monitor: simpy.Process | None = None
    busy_threads: simpy.Process | None = None
    memory: ContainerProcess | None = None
    check_faults_ps: list[int] = field(default_factory=list)
    _change_event: simpy.Event | None = None

    @property
    def is_serving(self) -> bool:
        """Whether the container's process is running and not unhealthy."""
        return self.is_alive and not self.is_unhealthy

    def wait_for_change(self, env: simpy.Environment) -> simpy.Event:
        """Return an event that triggers on the next call of `notify_change`."""
        if self._change_event is None or self._change_event.triggered:
            self._change_event = env.event()
        return self._change_event

    def notify_change(self) -> None:
        """Wake the processes that wait for a change of the container or its task."""
        if self._change_event is not None and not self._change_event.triggered:
            self._change_event.succeed()
