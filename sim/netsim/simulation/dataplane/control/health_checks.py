"""Starts and stops the periodic health checks of tasks, which the handlers run."""

from __future__ import annotations

import numpy as np

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.control.command_registry import register_handler
from netsim.simulation.dataplane.control.state import DataPlaneState
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.handlers.application.servers.health_checks import (
    schedule_first_health_check,
)
from netsim.simulation.dataplane.tables import NEVER, HealthCheckRow, HealthCheckStep


def start_health_checks(memory: DataPlaneMemory, task: str, *, has_random_phase: bool) -> None:
    """Start the periodic Docker health checks of a task that is healthy.

    The first check runs after one interval, or at a random time within that interval if
    `has_random_phase` is True.
    """
    memory.load_unit("health_checks")
    check_id = memory.builder.health_check_ids[task]
    memory.call(schedule_first_health_check, check_id, int(has_random_phase))


class HealthForecast:
    """Knows a time before which no task can become unhealthy, whatever happens meanwhile.

    Only a timeout fails a check, and the next check starts a whole interval later.
    """

    def __init__(self, memory: DataPlaneMemory) -> None:
        self._memory = memory
        intervals_ps = memory.view_table("health_checks", HealthCheckRow)["interval_ps"]
        self._min_interval_ps = int(intervals_ps.min(initial=NEVER))
        self._healthy_until_ps: int = -NEVER

    def expect(self, command: DataPlaneCommand) -> None:
        """Take into account the check of a task that a command creates, now or later."""
        check = command.task and getattr(command.task.spec, "enabled_healthcheck", None)
        if check:
            self._min_interval_ps = min(self._min_interval_ps, check.interval)
            self._healthy_until_ps = min(self._healthy_until_ps, command.at_ps + check.interval)

    def may_fail_by(self, time_ps: int) -> bool:
        """Return whether a task may become unhealthy up to that time."""
        if self._healthy_until_ps <= time_ps:
            self._healthy_until_ps = self._find_earliest_failure_ps()
        return self._healthy_until_ps <= time_ps

    def _find_earliest_failure_ps(self) -> int:
        now_ps = self._memory.run.now_ps
        checks = self._memory.view_table("health_checks", HealthCheckRow)
        last_tries = checks[checks["failing_streak"] == checks["retries"] - 1]
        timers_ps = last_tries["timer_at_ps"]
        # The timer of a task that has exited stays in the past.
        is_running = (last_tries["step"] >= HealthCheckStep.COMMAND) & (timers_ps >= now_ps)
        waits_ps = np.where(is_running, timers_ps - now_ps, last_tries["timeout_ps"])
        return now_ps + int(waits_ps.min(initial=self._min_interval_ps))


@register_handler(CommandKind.HEALTH_CHECKS_STARTED)
def _start_checks(plane: DataPlaneState, command: DataPlaneCommand) -> None:
    start_health_checks(plane.memory, command.subject, has_random_phase=False)


@register_handler(CommandKind.HEALTH_CHECKS_STOPPED)
def _stop_checks(plane: DataPlaneState, command: DataPlaneCommand) -> None:
    """Stop the Docker health checks of the task that a command names, including one in progress."""
    check = plane.memory.run.health_checks[plane.memory.builder.health_check_ids[command.subject]]
    check.step = HealthCheckStep.STOPPED
    check.timer_at_ps = NEVER
    check.worker_id = NULL_ROW_INDEX
