"""The life of a container's main process, from its start to its exit.

    STARTING -> LISTENING -> READY -> DRAINING -> EXITED

A process skips `LISTENING` unless it opens its port before it has loaded the application, and skips
`DRAINING` if it ignores the stop signal. It can exit in any phase. The keys of `Image` decide the
transitions. The phases do not depend on dockerd, which only sends signals and runs health checks.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import suppress
from dataclasses import dataclass
from enum import IntEnum

import simpy

from netsim.core.time_units import PS_PER_S
from netsim.scenario.schema.lifecycle import Image
from netsim.scenario.schema.services import EndpointSpec, estimate_startup_ps
from netsim.simulation.controlplane.agents.fair_share import FairShareJob
from netsim.simulation.controlplane.agents.node_cpus import NodeCpus
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.dataplane.commands import CommandKind, Drain
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.environment import SimpyProcessGenerator

#: How often a draining process looks whether its clients have closed their connections.
OPEN_CONNECTIONS_POLL_INTERVAL_PS = PS_PER_S // 4
_DRAIN_BY_KEPT_CONNECTIONS = {
    "none": Drain.CLOSE_IDLE | Drain.CLOSE_BUSY,
    "idle": Drain.CLOSE_BUSY,
    "busy": Drain.CLOSE_IDLE,
    "all": Drain(0),
}


class Phase(IntEnum):
    """What a container's process does with requests."""

    STARTING = 0  # It refuses connections.
    LISTENING = 1  # It accepts connections, and their requests wait.
    READY = 2
    DRAINING = 3  # It refuses connections, and finishes its requests.
    EXITED = 4


@dataclass(eq=False, slots=True)
class MainProcess:
    """The main process of a task or a standalone container.

    Attributes:
        name: The container's name in the data plane.
        node: The index of its node.
        spec: Its service or container.
        phase: Its current phase. The default is for a process that runs from the beginning.
        startup: The SimPy process that takes it to `READY`.
        cpu_work: The part of `startup_cpu` that it is working on.
        later_cpu_ps: The `startup_cpu` that follows that part.
        is_waiting: Whether its entrypoint waits for the image's `needs`.
    """

    name: str
    node: int
    spec: EndpointSpec
    phase: Phase = Phase.READY
    startup: simpy.Process | None = None
    cpu_work: FairShareJob | None = None
    later_cpu_ps: int = 0
    is_waiting: bool = False


class MainProcesses(SwarmComponent):
    """Takes the main processes of all containers through their phases."""

    def __init__(self, context: SwarmContext, cpus: NodeCpus) -> None:
        super().__init__(context)
        self.cpus = cpus
        self._plane: DataPlane | None = None

    def observe_load(self, plane: DataPlane) -> None:
        """Let draining processes wait for the connections of the load, from now on."""
        self._plane = plane

    def start(
        self,
        process: MainProcess,
        on_ready: Callable[[], None],
        on_listening: Callable[[], None] | None = None,
        reach_needs: Callable[[], SimpyProcessGenerator] | None = None,
    ) -> None:
        """Begin a process's startup. Without `on_listening`, it listens only once it is ready.

        `reach_needs` ends once the process has reached the services that it needs.
        """
        image = process.spec.image
        process.phase = Phase.STARTING
        if image.fails_after is not None:
            return
        if image.startup_time or image.startup_cpu or reach_needs:
            steps = self._start_up(process, on_ready, on_listening, reach_needs)
            process.startup = self.env.process(steps)
        else:
            process.phase = Phase.READY
            on_ready()

    def _start_up(
        self,
        process: MainProcess,
        on_ready: Callable[[], None],
        on_listening: Callable[[], None] | None,
        reach_needs: Callable[[], SimpyProcessGenerator] | None,
    ) -> SimpyProcessGenerator:
        image = process.spec.image
        waits = image.if_unavailable == "wait"
        process.later_cpu_ps = image.startup_cpu
        with suppress(simpy.Interrupt):
            if reach_needs and waits:
                process.is_waiting = True
                yield from reach_needs()
                process.is_waiting = False
            start_ps = self.env.now_ps
            share = image.listens_after if on_listening else 1
            until_ps = start_ps + round(share * image.startup_time)
            yield from self._work(process, round(share * image.startup_cpu), until_ps)
            if reach_needs and not waits:
                yield from reach_needs()
            if on_listening and share < 1:
                process.phase = Phase.LISTENING
                on_listening()
            yield from self._work(process, process.later_cpu_ps, start_ps + image.startup_time)
            process.phase = Phase.READY
            on_ready()

    def _work(self, process: MainProcess, cpu_ps: int, until_ps: int) -> SimpyProcessGenerator:
        """Use `cpu_ps` of CPU time on one thread, and then wait for `until_ps` if it is ahead."""
        if cpu_ps:
            max_cores = min(1.0, process.spec.resources.limits.cpus or 1.0)
            process.later_cpu_ps -= cpu_ps
            process.cpu_work = FairShareJob(process.node, float(cpu_ps), max_cores)
            self.channel.record_container_event(CommandKind.TASK_STARTUP_CPU, process.name, 1)
            yield from self.cpus.busy_threads[process.node].run_job(process.cpu_work)
            self._end_cpu_work(process)
        if until_ps > self.env.now_ps:
            yield self.env.timeout_ps(until_ps - self.env.now_ps)

    def _end_cpu_work(self, process: MainProcess) -> None:
        if process.cpu_work is not None:
            process.cpu_work = None
            self.channel.record_container_event(CommandKind.TASK_STARTUP_CPU, process.name)

    def predict_startup_ps(self, process: MainProcess, elapsed_ps: int) -> int:
        """Return how long a startup that began `elapsed_ps` ago takes at its current speed."""
        idle_ps = estimate_startup_ps(process.spec)
        work = process.cpu_work
        if work is None:
            return max(idle_ps, elapsed_ps)
        self.cpus.busy_threads[process.node].reallocate_rates()
        left_ps = (work.remaining_work + process.later_cpu_ps) / work.rate
        return max(idle_ps, elapsed_ps + round(left_ps))

    def stop(self, process: MainProcess, grace_ps: int) -> Generator[simpy.Event, object, bool]:
        """Send the stop signal, and wait until the process exits or `grace_ps` has passed.

        Returns:
            False if it has to be killed.
        """
        image = process.spec.image
        kill_ps = self.env.now_ps + grace_ps
        if image.shutdown_time is None or process.is_waiting:  # A shell as PID 1 ignores it.
            yield self.env.timeout_ps(max(1, grace_ps))
            return False
        self._enter(process, max(process.phase, Phase.DRAINING))
        self.channel.record_container_event(CommandKind.TASK_STOPPING, process.name, _drain(image))
        cut_ps = self.env.now_ps + image.drain_timeout
        yield self.env.timeout_ps(max(1, min(grace_ps, image.shutdown_time)))
        while self._keeps_waiting(process, cut_ps):
            if self.env.now_ps >= kill_ps:
                return False
            yield self.env.timeout_ps(
                min(OPEN_CONNECTIONS_POLL_INTERVAL_PS, kill_ps - self.env.now_ps)
            )
        return image.shutdown_time <= grace_ps

    def _keeps_waiting(self, process: MainProcess, cut_ps: int) -> bool:
        """Return whether it waits for its clients, or for work that it cuts off at `cut_ps`."""
        image = process.spec.image
        has_time = self.env.now_ps <= cut_ps
        has_clients = image.keeps_connections != "none"
        if self._plane is None or not image.shutdown_time or not (has_time or has_clients):
            return False
        self._plane.advance(self.env.now_ps)  # It may lag behind.
        if has_time and self._plane.count_active_requests(process.name):
            return True
        if has_time and self._plane.is_transferring(process.name):
            return True
        return has_clients and self._plane.count_open_connections(process.name) > 0

    def end(self, process: MainProcess) -> None:
        """Record that a process has exited, was killed or has lost power."""
        self._enter(process, Phase.EXITED)

    def _enter(self, process: MainProcess, phase: Phase) -> None:
        """Move a process to a phase after `READY`, which ends a startup in progress."""
        process.phase, startup, process.startup = phase, process.startup, None
        if startup is not None and startup.is_alive:
            startup.interrupt()
        self._end_cpu_work(process)


def _drain(image: Image) -> Drain:
    """Return what a process does with its connections when it gets the stop signal."""
    if not image.shutdown_time:
        return Drain(0)  # Its exit resets them.
    drain = _DRAIN_BY_KEPT_CONNECTIONS[image.keeps_connections]
    return drain | Drain.DROP_QUEUED if image.drops_queued_requests else drain
