"""Starts and stops the periodic health checks of tasks, which the handlers run."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.control.command_registry import register_handler
from netsim.simulation.dataplane.control.state import DataPlaneState
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.handlers.application.servers.health_checks import (
    schedule_first_health_check,
)
from netsim.simulation.dataplane.tables import NEVER, HealthCheckStep


def start_health_checks(memory: DataPlaneMemory, task: str, *, has_random_phase: bool) -> None:
    """Start the periodic Docker health checks of a task that is healthy.

    The first check runs after one interval, or at a random time within that interval if
    `has_random_phase` is True.
    """
    memory.load_unit("health_checks")
    check_id = memory.builder.health_check_ids[task]
    memory.call_after_reserving_rows(schedule_first_health_check, check_id, int(has_random_phase))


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
