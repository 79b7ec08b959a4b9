"""Containers that belong to no service. Only dockerd restarts them, by their restart policy.

Sources: Moby daemon/restartmanager and `restore` in daemon/daemon.go.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import partial
from typing import Protocol

import simpy

from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import Message
from netsim.network.model.entities import DEFAULT_BRIDGE_NAME
from netsim.results.records.recovery_steps import RecoveryStep, Repair
from netsim.scenario.schema.services import ContainerSpec
from netsim.simulation.controlplane.agents.memory import ContainerMemoryAccountingEntry, OomKiller
from netsim.simulation.controlplane.agents.process import MainProcess, MainProcesses
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.dataplane.commands import CommandKind
from netsim.simulation.environment import SimpyProcessGenerator

#: The policies that start a container with dockerd. They differ only after a manual stop, which a
#: scenario cannot express.
RESTART_POLICIES_APPLIED_ON_DAEMON_START = ("always", "unless-stopped")


class EndpointAnnouncer(Protocol):
    """A callback that adds or removes a container's endpoint on a network."""

    def __call__(self, container: str, network: str, *, attached: bool) -> None:
        """Announce that the container has joined or left the network."""


@dataclass(eq=False, slots=True)
class StandaloneContainer:
    """The state of a container that belongs to no Swarm service, as from `docker run`.

    Attributes:
        process: Its main process.
        networks: The networks that the container is connected to.
        lost_power: Whether the node lost power while the container was running.
        restart_count: The number of restarts after failures.
        restart_backoff_ps: The delay before the latest restart.
        restart_generation: Incremented to cancel a pending restart.
        networks_to_rejoin: The networks on which its name is withdrawn while it is stopped.
        busy_threads_process: The SimPy process that models its CPU-bound threads.
        memory_accounting_entry: Its entry in the node's memory accounting.
    """

    name: str
    node: int
    spec: ContainerSpec
    started_at_ps: int
    networks: set[str]
    process: MainProcess
    is_running: bool = True
    lost_power: bool = False
    restart_count: int = 0
    restart_backoff_ps: int = 0
    restart_generation: int = 0
    networks_to_rejoin: list[str] = field(default_factory=list)
    busy_threads_process: simpy.Process | None = None
    memory_accounting_entry: ContainerMemoryAccountingEntry | None = None


class StandaloneContainers(SwarmComponent):
    """Stops and restarts the standalone containers of all nodes."""

    def __init__(
        self,
        context: SwarmContext,
        processes: MainProcesses,
        oom_killer: OomKiller,
        announce_endpoint: EndpointAnnouncer,
    ) -> None:
        super().__init__(context)
        self.processes = processes
        self.cpus = processes.cpus
        self.oom_killer = oom_killer
        self._announce_endpoint = announce_endpoint
        self.overlays = {
            name
            for name, network in self.model.networks.items()
            if network.driver.scope == "swarm" and name != DEFAULT_BRIDGE_NAME
        }
        self.by_name: dict[str, StandaloneContainer] = {}
        for task in self.model.containers.values():
            assert isinstance(task.spec, ContainerSpec)
            container = self.by_name[task.name] = StandaloneContainer(
                task.name,
                task.node.index,
                task.spec,
                self.env.now_ps,
                set(task.spec.networks),
                MainProcess(task.name, task.node.index, task.spec),
            )
            self._on_process_start(container)
            if container.is_running:
                self._start_threads(container)

    def list_on_node(self, node: int) -> list[StandaloneContainer]:
        """Return a node's containers, whether or not they are running."""
        return [container for container in self.by_name.values() if container.node == node]

    def set_network_attachment(self, name: str, network: str, *, attached: bool) -> None:
        """Record that a container has been connected to a network or disconnected from it."""
        networks = self.by_name[name].networks
        (networks.add if attached else networks.discard)(network)

    def kill(self, name: str) -> bool:
        """Make a container exit with an error. Return False if it was not running."""
        container = self.by_name[name]
        if not container.is_running:
            return False
        self._on_exit(container)
        if self.underlay.is_daemon_up(container.node):
            self._apply_restart_policy(container)
        return True

    def _apply_restart_policy(self, container: StandaloneContainer) -> None:
        """Restart a failed container with exponential backoff (restartmanager.go)."""
        policy, _, max_retries = container.spec.restart.partition(":")
        if policy == "no" or (max_retries and container.restart_count >= int(max_retries)):
            return
        if self.env.now_ps - container.started_at_ps >= self.constants.restart_backoff_reset_ps:
            container.restart_backoff_ps = 0
        container.restart_backoff_ps = min(
            2 * container.restart_backoff_ps or self.constants.restart_backoff_initial_ps,
            self.constants.restart_backoff_max_ps,
        )
        container.restart_count += 1
        self.env.process(self._start(container, container.restart_backoff_ps))

    def stop_all_on_node(self, node: int) -> list[simpy.Process]:
        """Start a graceful stop of all running standalone containers on a node.

        Returns one SimPy process for each container, which ends when the container has exited.
        """
        return [self.env.process(self._stop(c)) for c in self.list_on_node(node) if c.is_running]

    def _stop(self, container: StandaloneContainer) -> SimpyProcessGenerator:
        container.restart_generation += 1
        yield from self.processes.stop(container.process, self.constants.stop_timeout_ps)
        if container.is_running:
            self._on_exit(container)

    def on_power_loss(self, node: int) -> None:
        """End the containers of a node that has lost power, without any cleanup."""
        for container in self.list_on_node(node):
            container.lost_power |= container.is_running
            self._release_resources(container)

    def on_daemon_stop(self, node: int) -> None:
        """Cancel the pending restarts on a node whose dockerd was killed."""
        for container in self.list_on_node(node):
            container.restart_generation += 1

    def on_daemon_start(self, node: int, *, live_restore: bool) -> list[StandaloneContainer]:
        """Return the stopped containers that dockerd should restart when it starts on a node.

        Without `live_restore`, containers that are still running are killed first. Only the restart
        policies `always` and `unless-stopped` apply here; `on-failure` does not (Docker
        documentation).
        """
        containers = self.list_on_node(node)
        for container in containers:
            if container.is_running and not live_restore:
                self._on_exit(container)
        return [
            c
            for c in containers
            if not c.is_running and c.spec.restart in RESTART_POLICIES_APPLIED_ON_DAEMON_START
        ]

    def restart_containers_on_daemon_start(self, containers: list[StandaloneContainer]) -> None:
        """Restart the given standalone containers without backoff, as dockerd does at startup."""
        for container in containers:
            self.env.process(self._start(container, 0))

    def _on_process_start(self, container: StandaloneContainer) -> None:
        name = container.name
        node = container.node
        spec = container.spec
        container.memory_accounting_entry = self.oom_killer.add_process(
            name, node, spec, partial(self._on_oom_kill, name)
        )
        if container.is_running and spec.image.fails_after is not None:
            self.env.call_later(spec.image.fails_after, partial(self._fail_startup, container))

    def _fail_startup(self, container: StandaloneContainer) -> None:
        self.kill(container.name)

    def _start_threads(self, container: StandaloneContainer) -> None:
        node = container.node
        spec = container.spec
        container.busy_threads_process = self.cpus.busy_threads[node].start_threads(node, spec)

    def _on_oom_kill(self, name: str, reason: Message) -> None:
        self.log("oom_kill", name, reason)
        self.channel.exit_causes[name] = Cause(code=CauseCode.MEMORY, where=name, message=reason)
        self.kill(name)

    def _release_resources(self, container: StandaloneContainer) -> None:
        container.is_running = False
        container.restart_generation += 1
        self.processes.end(container.process)
        self.oom_killer.remove_process(container.memory_accounting_entry)
        self.cpus.busy_threads[container.node].stop_threads(container.busy_threads_process)

    def _on_exit(self, container: StandaloneContainer) -> None:
        """Release an exited container's resources and remove its network endpoints.

        From then on, the node refuses connections to the container's published ports.
        """
        self._release_resources(container)
        self.log("exited", container.name)
        self.channel.record_container_event(CommandKind.TASK_EXITED, container.name)
        if not container.spec.ports:
            self.channel.record_container_event(CommandKind.SANDBOX_REMOVED, container.name)
        if container.spec.restart != "no":
            container.networks_to_rejoin = sorted(container.networks & self.overlays)
            for network in container.networks_to_rejoin:
                self._announce_endpoint(container.name, network, attached=False)

    def _start(self, container: StandaloneContainer, delay_ps: int) -> SimpyProcessGenerator:
        epoch = container.restart_generation
        due_ps = self.env.now_ps + delay_ps
        yield self.env.timeout_ps(max(1, delay_ps))
        if container.restart_generation != epoch:
            return
        yield from self.cpus.start_container(
            container.node, len(container.networks & self.overlays)
        )
        if container.restart_generation != epoch or not self.underlay.is_daemon_up(container.node):
            return
        container.is_running = True
        container.started_at_ps = self.env.now_ps
        self.log("started again", container.name)
        for network in container.networks_to_rejoin:
            self._announce_endpoint(container.name, network, attached=True)
        container.networks_to_rejoin = []
        steps = (
            RecoveryStep("restart_delay", due_ps - delay_ps, due_ps),
            RecoveryStep("start", due_ps, self.env.now_ps),
        )
        self._on_process_start(container)
        if container.is_running:
            self.processes.start(container.process, partial(self._on_ready, container, steps))

    def _on_ready(self, container: StandaloneContainer, steps: tuple[RecoveryStep, ...]) -> None:
        self.channel.record_container_event(CommandKind.TASK_RESTARTED, container.name)
        setting = f"containers.{container.name}.image.{container.spec.image.startup_key}"
        readiness = RecoveryStep("readiness", container.started_at_ps, self.env.now_ps, setting)
        self.context.repairs.append(Repair((*steps, readiness), callee=container.name))
        self._start_threads(container)
