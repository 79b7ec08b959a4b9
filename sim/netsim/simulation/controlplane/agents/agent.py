"""The Swarm agents, which pull, create, start, watch and stop the containers of tasks.

The real behavior is reproduced by:
- validation/behavior/swarm-unhealthy-task-counts-as-complete.sh
"""

from __future__ import annotations

from collections.abc import Generator, Iterable
from contextlib import suppress
from functools import partial

import simpy

from netsim.core.cause import CauseCode
from netsim.core.messages import Message, message
from netsim.network.limits.cpu_limits import is_cpu_limit_rejected
from netsim.results.impact.health_checks import explain_health_check_timeouts
from netsim.scenario.safety import list_single_writers
from netsim.simulation.controlplane.agents.container import TaskContainer
from netsim.simulation.controlplane.agents.health import HealthMonitor
from netsim.simulation.controlplane.agents.memory import OomKiller
from netsim.simulation.controlplane.agents.needs import Needs
from netsim.simulation.controlplane.agents.process import MainProcess, MainProcesses
from netsim.simulation.controlplane.agents.pulls import ImagePulls
from netsim.simulation.controlplane.agents.service_bindings import ServiceBindings
from netsim.simulation.controlplane.gossip.networkdb import NetworkDB
from netsim.simulation.controlplane.managers.store import StoredTask, TaskState, UnmetNeed
from netsim.simulation.controlplane.managers.tasks import TaskLifecycle
from netsim.simulation.controlplane.recovery.two_copies import TwoCopies
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.dataplane.commands import CommandKind
from netsim.simulation.environment import SimpyProcessGenerator


class Agents(SwarmComponent):
    """Simulates the Swarm agents of all nodes, which start, watch and stop tasks' containers.

    Each container is managed by one SimPy process, called its controller.

    Attributes:
        containers: The containers on each node, by task.
        images: The images that each node has.
        final_states: How tasks have ended, even if the managers do not know yet. An agent never
            starts these tasks again.
        is_registry_up: Whether images can be pulled.
    """

    def __init__(
        self,
        context: SwarmContext,
        tasks: TaskLifecycle,
        networkdb: NetworkDB,
        bindings: ServiceBindings,
        processes: MainProcesses,
        oom_killer: OomKiller,
    ) -> None:
        super().__init__(context)
        self.tasks = tasks
        self.allocator = tasks.allocator
        self.blockers = tasks.blockers
        self.networkdb = networkdb
        self.bindings = bindings
        self.processes = processes
        self.cpus = processes.cpus
        self.oom_killer = oom_killer
        self.containers: list[dict[StoredTask, TaskContainer]] = [{} for _ in self.model.nodes]
        self.images: list[set[str]] = [set() for _ in self.model.nodes]
        self.final_states: dict[StoredTask, TaskState] = {}
        self.is_registry_up = True
        self.pulls = ImagePulls(context)
        self.needs = Needs(context, networkdb.views, self.get_container)
        self.health = HealthMonitor(context, processes, self.needs, self._on_unhealthy)

    def adopt_initial_tasks(self, tasks: Iterable[StoredTask]) -> None:
        """Create running containers for tasks that exist when the simulation starts."""
        for task in tasks:
            container = self._add_container(task)
            container.is_alive = container.is_attached_to_networks = (
                container.is_undisturbed_initial_container
            ) = True
            self.images[container.node].add(task.spec.image.name)
            container.last_healthy_check_at_ps = None
            self._on_process_start(container, is_initial=True)
            self.health.simulate_checks_if_failing(container)

    def get_container(self, task: StoredTask) -> TaskContainer | None:
        """Return a task's container, or None if its node has none."""
        return None if task.node is None else self.containers[task.node].get(task)

    def has_stopping_tasks(self) -> bool:
        """Return whether a process still runs although the managers have shut its task down."""
        running = TaskState.RUNNING  # Reading an enum's member takes longer than the test.
        return any(
            container.is_alive
            for node in range(len(self.containers))
            for task, container in self.containers[node].items()
            if task.desired_state > running
        )

    def handle_assignment(self, task: StoredTask) -> None:
        """Let a node's agent act on a task that the managers have assigned or changed.

        For a new task, this starts the SimPy process that creates and manages the container. If the
        container already exists, its process is woken to react to the change.
        """
        if container := self.get_container(task):
            self._wake_container_controller(container)
        elif task.state < TaskState.RUNNING and task not in self.final_states:
            container = self._add_container(task)
            self._start_controller(
                container,
                self._manage_container_lifecycle(container)
                if task.is_runnable
                else self._abandon_container(container),
            )

    def kill_task(self, task: StoredTask, state: TaskState = TaskState.FAILED) -> None:
        """Kill a task's process if it is running, and let the task end in the given state."""
        container = self.get_container(task)
        if container is not None and container.is_alive:
            self._on_process_exit(container)
            container.exit_state = state
            if state == TaskState.COMPLETE and not task.spec.is_job:
                self.blockers.record_task_failure_cause(
                    task, CauseCode.EXIT_CODE, message("cause.exits_by_itself")
                )
            self._wake_container_controller(container)

    def on_power_loss(self, node: int) -> None:
        """Discard all containers of a node that has lost power."""
        for task, container in self.containers[node].items():
            self._release_resources(container)
            task.is_published_as_backend = False
            self._remove_sandbox(task)
            self._interrupt_container_controller(container)
            self._end_if_started(task)
        self.containers[node].clear()

    def _end_if_started(self, task: StoredTask) -> None:
        """Keep the task of a lost container from starting again, even if it was not yet Running.

        The agent starts only a container that is still in the state "created" (Moby
        daemon/cluster/executor/container/controller.go, Start).
        """
        if task in self.channel.task_names:
            self.final_states.setdefault(task, TaskState.FAILED)

    def shut_down_containers(self, node: int) -> list[simpy.Process]:
        """Stop all containers of a node in parallel, as dockerd does when it exits gracefully.

        Unlike in a stop that the managers request, there is no pause for the load balancers (Moby
        daemon/daemon.go, Shutdown). `stop_grace_period` does not apply either, because Swarm passes
        it only with its own stops (moby/moby#36955). The managers learn of the exits when the node
        returns.

        Returns:
            One process for each container, which ends when the container is gone.
        """
        processes = []
        for container in list(self.containers[node].values()):
            self._interrupt_container_controller(container)
            self.health.stop_monitoring(container)
            processes.append(self.env.process(self._shut_down_container(container)))
        return processes

    def _shut_down_container(self, container: TaskContainer) -> SimpyProcessGenerator:
        task = container.task
        if container.is_alive:
            self.final_states[task] = yield from self._terminate_process(container, by_daemon=True)
            yield from self._clean_up_after_exit(container)
        self.containers[container.node].pop(task, None)
        self._remove_sandbox(task)
        self._end_if_started(task)

    def on_daemon_stop(self, node: int) -> None:
        """Stop managing the containers of a node whose dockerd was killed. They keep running."""
        for container in self.containers[node].values():
            self.health.stop_monitoring(container)
            self._interrupt_container_controller(container)

    def on_daemon_pause(self, node: int) -> None:
        """Stop the health checks on a node whose dockerd hangs."""
        for container in self.containers[node].values():
            self.health.stop_monitoring(container)

    def on_daemon_resume(self, node: int) -> None:
        """Run the health checks of a node's tasks again after its dockerd has hung."""
        for task, container in self.containers[node].items():
            if container.is_serving and task.started_at_ps is not None:
                self.health.start_periodic_checks(container)

    def on_daemon_start(self, node: int, *, live_restore: bool) -> None:
        """Handle the containers that kept running while a node's dockerd was down.

        With `live_restore`, dockerd resumes managing them. Otherwise it kills them and reports to
        the managers that their tasks have ended.
        """
        for task, container in list(self.containers[node].items()):
            if live_restore:
                self._start_controller(
                    container, self._resume_lifecycle_after_live_restore(container)
                )
                continue
            self._on_process_exit(container)
            del self.containers[node][task]
            self._remove_sandbox(task)
            self.networkdb.unpublish_task(task)
            if task.state <= TaskState.RUNNING:
                state = self.final_states[task] = container.exit_state or TaskState.FAILED
                self.tasks.report_status(task, state, node)

    def _add_container(self, task: StoredTask) -> TaskContainer:
        assert task.node is not None
        container = self.containers[task.node][task] = TaskContainer(
            task, task.node, self.env.now_ps
        )
        return container

    def _start_controller(self, container: TaskContainer, steps: SimpyProcessGenerator) -> None:
        """Run `steps` as the container's controller, until they end or are interrupted."""

        def run() -> SimpyProcessGenerator:
            with suppress(simpy.Interrupt):
                yield from steps

        container.controller_process = self.env.process(run())

    def _wake_container_controller(self, container: TaskContainer) -> None:
        if container.is_undisturbed_initial_container:
            container.is_undisturbed_initial_container = False
            self._start_controller(container, self._supervise_container(container))
        else:
            container.notify_change()

    def _interrupt_container_controller(self, container: TaskContainer) -> None:
        if container.controller_process is not None and container.controller_process.is_alive:
            container.controller_process.interrupt()
        container.is_undisturbed_initial_container, container.controller_process = False, None

    def _on_process_start(self, container: TaskContainer, *, is_initial: bool) -> None:
        """Account for the memory of a container's process, and begin its startup.

        If the image sets `job_duration`, the process exits after that time, even if dockerd is
        down. For a process with CPU-bound threads, `job_duration` is CPU time, and the threads
        start after the startup.
        """
        task = container.task
        node = container.node
        spec = task.spec
        name = self.channel.task_names[task]
        on_oom_kill = partial(self._on_oom_kill, task)
        process = container.process = MainProcess(name, node, spec)
        container.memory_accounting_entry = self.oom_killer.add_process(
            name, node, spec, on_oom_kill
        )
        if not container.is_alive:
            return  # It ran out of memory immediately.
        run_ps = None
        if spec.image.job_duration is not None:
            run_ps = max(1, self.rng.draw_duration_ps(task.name, "run", spec.image.job_duration))
        reach_needs = None
        if spec.image.needs and not is_initial:
            reach_needs = partial(self._reach_needs, container, run_ps)
        else:
            self._start_job_timer(task, run_ps)
        if spec.image.fails_after is not None:
            self.env.call_later(spec.image.fails_after, partial(self._fail_startup, container))

        def on_ready() -> None:
            if not is_initial:
                task.times.ready_ps = self.env.now_ps
                self.channel.record_task_ready(task)
            container.busy_threads_process = self.cpus.busy_threads[node].start_threads(
                node, spec, run_ps, lambda: self.kill_task(task, TaskState.COMPLETE)
            )

        if is_initial:
            on_ready()
        else:
            on_listening = partial(self.channel.record_open_port, task)
            self.processes.start(process, on_ready, on_listening, reach_needs)

    def _start_job_timer(self, task: StoredTask, run_ps: int | None) -> None:
        if run_ps is not None and not task.spec.work.background_threads:
            self.env.process(self._complete_task_after(task, run_ps))

    def _reach_needs(self, container: TaskContainer, run_ps: int | None) -> SimpyProcessGenerator:
        """Hold up the start of a process until it has its needs, or let it exit without them."""
        task = container.task

        def on_miss(need: str) -> None:
            task.times.unmet_need = UnmetNeed(need, "image", self.env.now_ps)

        if (yield from self.needs.reach_at_start(task, on_miss)):
            self._start_job_timer(task, run_ps)
            return
        self.log("start failed", task.name, self._report_unmet_need(task))
        self.env.call_later(0, partial(self.kill_task, task))
        yield self.env.event()  # The exit interrupts the startup.

    def _report_unmet_need(self, task: StoredTask) -> Message:
        self.tasks.failovers.on_unmet_need(task)
        return self.blockers.report_unmet_need(task).message

    def _fail_startup(self, container: TaskContainer) -> None:
        if container.is_alive:
            reason = message("cause.fails_to_start")
            self.blockers.record_task_failure_cause(container.task, CauseCode.EXIT_CODE, reason)
            self.kill_task(container.task)

    def _complete_task_after(self, task: StoredTask, run_ps: int) -> SimpyProcessGenerator:
        yield self.env.timeout_ps(run_ps)
        self.kill_task(task, TaskState.COMPLETE)

    def _on_oom_kill(self, task: StoredTask, reason: Message) -> None:
        if reason.code == "cause.node_memory" and task.node is not None:
            found = filter(None, map(self._find_two_copies, self.containers[task.node].values()))
            if copies := next((each for each in found if each.old.node == task.node), None):
                reason = copies.explain_lack_of_memory(self.context, reason)
        self.log("oom_kill", task.name, reason)
        self.tasks.failovers.on_oom_kill(task)
        self.blockers.record_task_failure_cause(task, CauseCode.MEMORY, reason)
        self.kill_task(task)

    def on_request_limit(self, name: str) -> None:
        """Let a task exit with code 0 after its last request. `name` is that in the data plane."""
        task = self.channel.find_task(name)
        assert task.spec.work.recycle is not None
        reason = message("cause.request_limit", requests=task.spec.work.recycle.requests)
        self.kill_task(task, TaskState.COMPLETE)
        self.channel.exit_causes.pop(name, None)
        self.blockers.record_task_failure_cause(task, CauseCode.REQUEST_LIMIT, reason)

    def on_health_checks_timed_out(self, name: str) -> None:
        """Shut down a task whose health checks have timed out because it is overloaded.

        `name` is the task's name in the data plane.
        """
        task = self.channel.find_task(name)
        container = self.get_container(task)
        if container and container.is_serving and task.desired_state <= TaskState.RUNNING:
            cause = explain_health_check_timeouts(task.service, task.spec)
            self._on_unhealthy(container, cause.message, cause.code)
            self.blockers.health_check_kills.append(self.blockers.last_failures[task.service])

    def _on_unhealthy(
        self,
        container: TaskContainer,
        reason: Message | None,
        code: CauseCode = CauseCode.UNHEALTHY,
    ) -> None:
        container.is_unhealthy = True
        location = message("swarm.on_node", node=self.underlay.names[container.node])
        self.log("unhealthy", container.task.name, location)
        if reason is None:
            self._report_unmet_need(container.task)
        else:
            self.blockers.record_task_failure_cause(container.task, code, reason)
        self._wake_container_controller(container)

    def _on_process_exit(self, container: TaskContainer) -> None:
        self._release_resources(container)
        self.channel.record_task_event(CommandKind.TASK_EXITED, container.task)

    def _release_resources(self, container: TaskContainer) -> None:
        container.is_alive = False
        times = container.task.times
        times.lost_ps = times.lost_ps or self.env.now_ps
        times.exited_ps = times.exited_ps or self.env.now_ps
        if container.process is not None:
            self.processes.end(container.process)
        self.oom_killer.remove_process(container.memory_accounting_entry)
        self.cpus.busy_threads[container.node].stop_threads(container.busy_threads_process)

    def _manage_container_lifecycle(self, container: TaskContainer) -> SimpyProcessGenerator:
        """Manage a container's whole life: pull the image, start, watch, stop and remove it."""
        task = container.task
        if final_state := (yield from self._prepare_container(container)):
            self._remove_container_and_report(container, final_state)
            return
        self.tasks.report_status(task, TaskState.READY, container.node)
        was_held = task.desired_state < TaskState.RUNNING
        while task.desired_state < TaskState.RUNNING:
            yield container.wait_for_change(self.env)
        if was_held and task.desired_state == TaskState.RUNNING:
            self.tasks.report_progress(task, container.node)
        if task.desired_state == TaskState.RUNNING:
            yield from self.bindings.rejoin_networks(task, container.node)
        if task.desired_state > TaskState.RUNNING:
            yield from self._abandon_container(container)
            return
        yield from self.cpus.start_container(container.node, self._count_overlay_networks(task))
        if not self.allocator.allocate_node_local_addresses(task):
            self.blockers.report_address_failure(task)
            self._remove_container_and_report(container, TaskState.FAILED)
            return
        container.is_alive = container.is_attached_to_networks = True
        task.times.started_ps = self.env.now_ps
        self.networkdb.views.add_tasks([task])
        self.channel.record_task_start(task, self.allocator.format_addresses(task))
        self._on_process_start(container, is_initial=False)
        if task.service in list_single_writers(self.scenario):
            copies = self._find_two_copies(container)
            if copies and copies.shares_data:
                self.tasks.failovers.on_two_copies(copies)
        yield from self.health.wait_until_healthy(container)
        yield from self._supervise_container(container, announce=True)

    def _find_two_copies(self, container: TaskContainer) -> TwoCopies | None:
        """Return a running task with an earlier one of its slot, if that still runs too."""
        new = container.task
        for old in self.store.services[new.service].list_slot_tasks(new.slot):
            other = self.get_container(old)
            if old.id < new.id and container.is_alive and other and other.is_alive:
                return TwoCopies(old, new)
        return None

    def _abandon_container(self, container: TaskContainer) -> SimpyProcessGenerator:
        """Shut down a task that was never started. dockerd still pauses for the load balancers."""
        times = container.task.times
        times.assigned_ps = times.assigned_ps or self.env.now_ps
        if container.task.has_service_binding:
            yield self.env.timeout_ps(self.constants.binding_drain_ps)
        self._remove_container_and_report(container, TaskState.SHUTDOWN)

    def _resume_lifecycle_after_live_restore(
        self, container: TaskContainer
    ) -> SimpyProcessGenerator:
        """Continue managing a container after a live restore. Its health check history is lost."""
        if not container.is_alive and container.exit_state is None:
            yield from self._manage_container_lifecycle(container)
            return
        container.last_healthy_check_at_ps = self.env.now_ps
        is_starting = container.task.started_at_ps is None
        if is_starting:
            yield from self.health.wait_until_healthy(container)
        else:
            self.health.start_periodic_checks(container)
        self.health.simulate_checks_if_failing(container)
        yield from self._supervise_container(container, announce=is_starting)

    def _count_overlay_networks(self, task: StoredTask) -> int:
        """Count a task's overlay networks, including the ingress network."""
        networks = [self.model.networks.get(name) for name in task.spec.networks]
        uses_ingress = any(port.mode == "ingress" for port in task.spec.ports)
        return uses_ingress + sum(n is not None and n.driver.scope == "swarm" for n in networks)

    def _prepare_container(
        self, container: TaskContainer
    ) -> Generator[simpy.Event, object, TaskState | None]:
        """Pull the image of a task and create its container.

        Returns None if the container can start, or else the state in which the task ends.
        """
        task = container.task
        node = container.node
        image = task.spec.image
        self.tasks.report_progress(task, node)
        if not (yield from self._wait_for_node_attachments(container)):
            self.blockers.report_missing_attachment(task)
            return TaskState.REJECTED
        task.times.assigned_ps = self.env.now_ps
        if image.size and image.name not in self.images[node]:
            if not self.is_registry_up:
                yield self.env.timeout_ps(self.constants.redial_ps)
                reason = message("cause.no_image", image=image.name)
                self.blockers.record_task_failure_cause(task, CauseCode.NO_IMAGE, reason)
                return TaskState.REJECTED
            yield from self.pulls.pull(node, image.name, image.size)
        self.images[node].add(image.name)
        task.times.pulled_ps = self.env.now_ps
        cpus = task.spec.resources.limits.cpus
        host = self.model.nodes[self.underlay.names[node]]
        if cpus and is_cpu_limit_rejected(self.model, cpus, host):
            reason = message(
                "cause.cpu_limit_rejected", limit=cpus, node=host.name, cpus=host.cores
            )
            self.blockers.record_task_failure_cause(task, CauseCode.CPU_LIMIT, reason)
            return TaskState.REJECTED
        yield from self.bindings.join_networks(task, node)
        yield from self.cpus.run_dockerd_operation(node, "create", self.constants.create_work_ps)
        return None

    def _wait_for_node_attachments(
        self, container: TaskContainer
    ) -> Generator[simpy.Event, object, bool]:
        """Wait until a node has its addresses on a task's networks, and return whether it has.

        dockerd gives up after 30 s, or as soon as the managers change the task, as at the end of
        its restart delay (waitNodeAttachments in Moby's container adapter).
        """
        task = container.task
        desired_state = task.desired_state
        deadline_ps = self.env.now_ps + self.constants.attach_timeout_ps
        self.tasks.attachments.note_wait(task)
        while self.tasks.attachments.is_missing(task):
            if self.env.now_ps >= deadline_ps:
                return False
            assigned = container.wait_for_change(self.env)
            yield self.env.timeout_ps(self.constants.attach_poll_ps)
            is_canceled = assigned.triggered and task.desired_state != desired_state
            if is_canceled and self.tasks.attachments.is_missing(task):
                return False
        return True

    def _supervise_container(
        self, container: TaskContainer, *, announce: bool = False
    ) -> SimpyProcessGenerator:
        """Wait until a started container exits, turns unhealthy or must stop, and then remove it.

        With `announce`, the task is first published as a backend and reported as running.
        """
        task = container.task
        if announce and container.is_serving and task.desired_state == TaskState.RUNNING:
            self.networkdb.publish_task(task)
            task.started_at_ps = self.env.now_ps
            self.tasks.report_status(task, TaskState.RUNNING, container.node)
        while container.is_serving and task.desired_state <= TaskState.RUNNING:
            yield container.wait_for_change(self.env)
        if not container.is_alive:
            yield from self._clean_up_after_exit(container)
            self._remove_container_and_report(container, container.exit_state or TaskState.SHUTDOWN)
        elif container.is_unhealthy:
            state = yield from self._drain_and_stop_container(container)
            if state == TaskState.COMPLETE and task.started_at_ps is None:
                yield from self.tasks.report_false_start(task, container.node)
            self._remove_container_and_report(container, state)
        else:
            yield self.env.timeout_ps(self.constants.controller_retry_ps)
            yield from self._drain_and_stop_container(container)
            yield from self._remove_unused_networks(container)
            self._remove_container_and_report(container, TaskState.SHUTDOWN)

    def _clean_up_after_exit(self, container: TaskContainer) -> SimpyProcessGenerator:
        """Run dockerd's cleanup of an exited container, and withdraw its task from NetworkDB."""
        work_ps = self.cpus.draw_cpu_time_ps(container.node, "stop", self.constants.stop_work_ps)
        if container.task.is_published_as_backend:
            unbind_ps = round(self.constants.unbind_work_fraction * work_ps)
            yield from self.cpus.consume_dockerd_cpu(container.node, unbind_ps)
            self.networkdb.unpublish_task(container.task)
            work_ps -= unbind_ps
        yield from self.cpus.consume_dockerd_cpu(container.node, work_ps)

    def _drain_and_stop_container(
        self, container: TaskContainer
    ) -> Generator[simpy.Event, object, TaskState]:
        """Take a container out of load balancing and DNS, wait for gossip, and terminate it.

        Returns the state that its exit code stands for.
        """
        yield from self.cpus.wait_while_daemon_paused(container.node)
        self.networkdb.drain_task(container.task)
        container.task.times.lost_ps = self.env.now_ps
        if container.task.has_service_binding:
            yield self.env.timeout_ps(self.constants.binding_drain_ps)
        yield from self.cpus.wait_while_daemon_paused(container.node)
        self.health.stop_monitoring(container)
        state = yield from self._terminate_process(container)
        yield from self.cpus.run_dockerd_operation(
            container.node, "stop", self.constants.stop_work_ps
        )
        container.is_attached_to_networks = False
        container.task.times.stopped_ps = self.env.now_ps
        return state

    def _terminate_process(
        self, container: TaskContainer, *, by_daemon: bool = False
    ) -> Generator[simpy.Event, object, TaskState]:
        """Stop a container's process with SIGTERM, followed by SIGKILL after the grace period.

        With `by_daemon`, dockerd itself is stopping, and its default period applies.

        Returns COMPLETE if it exits with code 0, and otherwise FAILED. Swarm looks only at this
        code, even if it stopped the process because of its health check.
        """
        if container.exit_state is not None:  # It has exited by itself in the meantime.
            return container.exit_state
        task = container.task
        spec = task.spec
        assert container.process is not None
        grace_ps = self.constants.stop_timeout_ps if by_daemon else spec.stop_grace_period
        is_too_slow = (spec.image.shutdown_time or 0) > grace_ps
        if is_too_slow:
            self.blockers.report_forced_kill(task, by_daemon=by_daemon)
        has_exited = yield from self.processes.stop(container.process, grace_ps)
        if not has_exited and not is_too_slow and spec.image.shutdown_time is not None:
            self.blockers.report_forced_kill(task, by_daemon=by_daemon)
        task.times.was_killed = not has_exited
        self._on_process_exit(container)
        has_succeeded = has_exited and spec.image.stop_exit_code == 0
        return TaskState.COMPLETE if has_succeeded else TaskState.FAILED

    def _remove_unused_networks(self, container: TaskContainer) -> SimpyProcessGenerator:
        """Remove a stopped container's networks from its node if no other container uses them."""
        neighbors = self.containers[container.node].values()
        for network in container.task.spec.networks:
            if not any(
                c.is_attached_to_networks and network in c.task.spec.networks for c in neighbors
            ):
                yield from self.bindings.leave_network(container.node, network)

    def _remove_container_and_report(self, container: TaskContainer, state: TaskState) -> None:
        """Remove a container and report its task's final state."""
        task = container.task
        self.containers[container.node].pop(task, None)
        self.final_states[task] = state
        self.networkdb.unpublish_task(task)
        self._remove_sandbox(task)
        self.tasks.report_status(task, state, container.node)

    def _remove_sandbox(self, task: StoredTask) -> None:
        """Delete a container's network namespace, after which its addresses stop responding."""
        self.channel.record_task_event(CommandKind.SANDBOX_REMOVED, task)
        self.allocator.release_node_local_addresses(task)
