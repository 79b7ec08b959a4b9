"""Container health checks as dockerd runs them (Moby daemon/health.go).

The first check comes one interval after the start, and each later one an interval after the end
of the previous check. This module runs the checks of a starting task, which gets no traffic yet,
and those that a fault or another service can make fail. Once a task is healthy, the data plane runs
its checks too, as they depend on the load (`dataplane.handlers.application.servers.health_checks`).
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import suppress

import simpy

from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.agents.container import TaskContainer
from netsim.simulation.controlplane.agents.needs import Needs
from netsim.simulation.controlplane.agents.process import MainProcess, MainProcesses, Phase
from netsim.simulation.controlplane.managers.store import TaskState, UnmetNeed
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.dataplane.commands import CommandKind
from netsim.simulation.environment import SimpyProcessGenerator


class HealthMonitor(SwarmComponent):
    """Runs the Docker health checks of all containers.

    When a container becomes unhealthy, the `on_unhealthy` callback receives the container and the
    reason. That is None if its task's `unmet_need` is to blame.
    """

    def __init__(
        self,
        context: SwarmContext,
        processes: MainProcesses,
        needs: Needs,
        on_unhealthy: Callable[[TaskContainer, Message | None], None],
    ) -> None:
        super().__init__(context)
        self.processes = processes
        self.cpus = processes.cpus
        self.needs = needs
        self._on_unhealthy = on_unhealthy
        self._start_ps = self.env.now_ps

    def wait_until_healthy(self, container: TaskContainer) -> SimpyProcessGenerator:
        """Wait until a new container is healthy, is unhealthy, exits or is being shut down.

        Checks fail until the process has started up, unless they only look for the process.
        Failures in the start period do not count.
        """
        task = container.task
        check = task.spec.enabled_healthcheck
        process = container.process
        if check is None or process is None:
            return
        engine = self.context.engines[container.node]
        has_start_interval = engine.supports_healthcheck_start_interval
        start_ps = self.env.now_ps
        failures = 0
        lacks_need = False
        passes_early = not task.spec.readiness_check and task.spec.image.fails_after is None
        while failures < check.retries:
            is_starting = has_start_interval and self.env.now_ps - start_ps < check.start_period
            due_ps = self.env.now_ps + (check.start_interval if is_starting else check.interval)
            if is_starting and engine.checks_at_end_of_start_period:
                due_ps = min(due_ps, start_ps + check.start_period)
            while self.env.now_ps < due_ps:
                if not container.is_alive or task.desired_state > TaskState.RUNNING:
                    return
                timer = self.env.timeout_ps(due_ps - self.env.now_ps)
                yield self.env.any_of([timer, container.wait_for_change(self.env)])
            is_up = process.phase == Phase.READY or (passes_early and container.is_alive)
            lacks_need = process.is_waiting
            if is_up:
                lacks_need = yield from self._misses_need(container)
            if is_up and not lacks_need:
                yield from self.cpus.run_dockerd_operation(
                    container.node, "check", self.constants.check_work_ps
                )
                self.start_periodic_checks(container)
                return
            work_ps = self.constants.check_work_ps
            self.channel.record_node_event(CommandKind.DOCKERD_WORK, container.node, work_ps)
            failures += self.env.now_ps - start_ps >= check.start_period
        lacks_need = lacks_need or self._would_miss_need(container, check.timeout)
        reason = None if lacks_need else self._explain_failed_start(process, start_ps)
        self._on_unhealthy(container, reason)

    def _would_miss_need(self, container: TaskContainer, timeout_ps: int) -> bool:
        """Return whether a start that is too slow would fail anyway, once it asked for a need."""
        task = container.task
        miss = self.needs.find_miss(task, task.spec.image.needs, timeout_ps)
        if miss:
            task.times.unmet_need = UnmetNeed(miss.need, "image", self.env.now_ps)
        return miss is not None

    def _explain_failed_start(self, process: MainProcess, start_ps: int) -> Message:
        if process.spec.image.fails_after is not None:
            return message("cause.unhealthy")
        elapsed_ps = self.env.now_ps - start_ps
        return message(
            "cause.slow_startup",
            unhealthy_after_s=elapsed_ps / PS_PER_S,
            startup_s=self.processes.predict_startup_ps(process, elapsed_ps) / PS_PER_S,
        )

    def _misses_need(self, container: TaskContainer) -> Generator[simpy.Event, object, bool]:
        """Let one check ask the services that it needs, and return whether that fails."""
        task = container.task
        check = task.spec.enabled_healthcheck
        assert check is not None
        miss = self.needs.find_miss(task, check.needs, check.timeout)
        if miss is None:
            return False
        if miss.is_silent:
            yield self.env.timeout_ps(check.timeout)
        task.times.unmet_need = UnmetNeed(miss.need, "healthcheck", self.env.now_ps)
        return True

    def start_periodic_checks(self, container: TaskContainer) -> None:
        """Have the data plane run the periodic Docker health checks of a healthy container.

        The first check runs one health check interval from now.
        """
        container.last_healthy_check_at_ps = self.env.now_ps
        if container.task.spec.enabled_healthcheck:
            self.channel.record_task_event(CommandKind.HEALTH_CHECKS_STARTED, container.task)
        self.simulate_checks_if_failing(container)

    def start_failing_checks(self, container: TaskContainer, check_duration_ps: int) -> None:
        """Make a container's health checks fail from now on.

        Each check fails after `check_duration_ps` or after its timeout, whichever is shorter.
        """
        container.failing_check_durations_ps.append(check_duration_ps)
        self.simulate_checks_if_failing(container)

    def stop_failing_checks(
        self, container: TaskContainer, check_duration_ps: int
    ) -> SimpyProcessGenerator:
        """End a fault that made a container's health checks fail.

        `check_duration_ps` identifies the fault: it is the value passed to `start_failing_checks`.
        If no other such fault is active, this waits until the next check succeeds or the container
        is marked unhealthy.
        """
        container.failing_check_durations_ps.remove(check_duration_ps)
        monitor = container.health_check_process
        if not container.failing_check_durations_ps and monitor is not None and monitor.is_alive:
            container.next_passed_check = self.env.event()
            yield monitor | container.next_passed_check

    def simulate_checks_if_failing(self, container: TaskContainer) -> None:
        """Start counting a container's failed checks if a fault or a need can make them fail."""
        monitor = container.health_check_process
        if _can_fail(container) and (monitor is None or not monitor.is_alive):
            container.health_check_process = self.env.process(self._run_failing_checks(container))

    def stop_monitoring(self, container: TaskContainer) -> None:
        """Stop the health checks of a container that is stopping or whose dockerd has exited."""
        if container.health_check_process is not None and container.health_check_process.is_alive:
            container.health_check_process.interrupt()
        container.health_check_process = None
        if container.task.spec.enabled_healthcheck:
            self.channel.record_task_event(CommandKind.HEALTH_CHECKS_STOPPED, container.task)

    def _run_failing_checks(self, container: TaskContainer) -> SimpyProcessGenerator:
        check = container.task.spec.enabled_healthcheck
        assert check is not None
        if container.last_healthy_check_at_ps is None:
            # The containers of the start are not all checked at once.
            age_ps = self.rng.uniform(container.task.name, "health phase", 0, check.interval)
            container.last_healthy_check_at_ps = self._start_ps - round(age_ps)
        wait_ps = (
            check.interval - (self.env.now_ps - container.last_healthy_check_at_ps) % check.interval
        )
        failures = 0
        reason = None
        with suppress(simpy.Interrupt):
            while failures < check.retries:
                yield self.env.timeout_ps(wait_ps)
                wait_ps = check.interval
                if not container.is_alive:
                    return
                failures += 1
                if durations_ps := container.failing_check_durations_ps:
                    reason = message("cause.unhealthy")
                    yield self.env.timeout_ps(min(max(durations_ps), check.timeout))
                elif (yield from self._misses_need(container)):
                    reason = None
                else:
                    failures = 0
                    container.record_passed_check(self.env.now_ps)
                    if not check.needs:
                        return
            if container.is_alive:
                self._on_unhealthy(container, reason)


def _can_fail(container: TaskContainer) -> bool:
    check = container.task.spec.enabled_healthcheck
    return bool(container.failing_check_durations_ps or (check and check.needs))
