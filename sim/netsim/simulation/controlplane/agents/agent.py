"""What an agent does with a task: pull, create, start, watch, stop. One SimPy process for each container."""

from __future__ import annotations

from collections.abc import Generator, Iterable
from functools import partial
from typing import TYPE_CHECKING

import simpy

from netsim.simulation.controlplane.agents.cpu_bound_tasks import Computing, machines
from netsim.simulation.controlplane.agents.dockerd_cpu import Cores, OtherWork
from netsim.simulation.controlplane.agents.health import Checks
from netsim.simulation.controlplane.agents.memory import Memory, Process
from netsim.simulation.controlplane.agents.pulls import Pulls
from netsim.simulation.controlplane.cpu_feedback import Left, Use
from netsim.simulation.controlplane.environment import Environment
from netsim.simulation.controlplane.managers.store import State, TaskRow
from netsim.simulation.dataplane.commands import What

if TYPE_CHECKING:
    from netsim.simulation.controlplane.swarm import Swarm

Steps = Generator[simpy.Event, object, None]


def has_rows(task: TaskRow) -> bool:
    """Whether a task is in the tables of a network, so that its stop waits for gossip."""
    return bool(task.spec.networks) or any(port.mode == "ingress" for port in task.spec.ports)


class Container:
    """A container on a node. ``alive``: its process runs; ``joined``: it has endpoints in its networks; ``wake`` is
    fired when something may have changed. ``process``: who follows it; ``calm``: nobody yet, since nothing has happened to it.

    ``checked``: when a health check last succeeded (ps); ``ill``: how long each of the faults lets a check take that
    fails (ps); ``unhealthy``: enough of them have failed; ``checks``: who follows them meanwhile; ``computes``: its threads;
    ``memory``: what its process takes.
    """

    __slots__ = (
        "alive",
        "calm",
        "checked",
        "checks",
        "computes",
        "ended",
        "ill",
        "joined",
        "memory",
        "process",
        "task",
        "unhealthy",
        "wake",
    )

    def __init__(self, env: Environment, task: TaskRow) -> None:
        self.task = task
        self.alive = False
        self.joined = False
        self.ended: State | None = None
        self.wake: simpy.Event | None = None
        self.process: simpy.Process | None = None
        self.calm = False
        self.checked = env.now
        self.checks: simpy.Process | None = None
        self.computes: simpy.Process | None = None
        self.memory: Process | None = None
        self.ill: list[int] = []
        self.unhealthy = False


class Agents:
    """All agents. ``containers``: by node, what is or was there; ``outcomes``: how tasks have ended, which their
    agents know and do not start again, whether the managers have heard of it or not."""

    def __init__(self, swarm: Swarm) -> None:
        self.swarm = swarm
        self.env = swarm.env
        self.table = swarm.table
        self.underlay = swarm.underlay
        self.chance = swarm.chance
        count = len(self.underlay.names)
        self.containers: list[dict[TaskRow, Container]] = [{} for _ in range(count)]
        self.images: list[set[str]] = [set() for _ in range(count)]
        self.outcomes: dict[TaskRow, State] = {}
        self.registry = True
        self.cores = self._machines()
        self.computing = machines(self.env, swarm.model.nodes.values())
        self.memory = Memory(swarm)
        self.pulls = Pulls(swarm)
        self.checks = Checks(self)

    def _machines(self) -> list[Cores]:
        """The cores on which containers are started: a node's, or those of the machine that nodes share."""
        machines: dict[str, Cores] = {}
        guests: dict[str, list[int]] = {}
        for node in self.swarm.model.nodes.values():
            guests.setdefault(node.machine, []).append(node.index)
            if node.machine not in machines:
                machines[node.machine] = Cores(
                    self.env, node.machine_cores, self._others(node.machine)
                )
        for name, cores in machines.items():
            cores.busy = partial(self._busy, guests[name])
        return [machines[node.machine] for node in self.swarm.model.nodes.values()]

    def _busy(self, nodes: list[int], ratios: dict[int, float]) -> None:
        """Messages wait for a dockerd that starts many containers, in steps as behind data."""
        step = self.table.heeded_wait_ps
        for node in nodes:
            late = round(self.table.message_work_ps * ratios.get(node, 0.0)) // step * step
            if late != self.underlay.daemon_ps[node]:
                slow, self.underlay.daemon_ps[node] = self.underlay.slow, late
                self.underlay.look()
                if not slow:
                    self.swarm.members.wake()

    def by_machine(self) -> list[tuple[Cores, Computing]]:
        """Of each machine, in the order of the nodes, who starts and stops containers and who computes."""
        return list(dict.fromkeys(zip(self.cores, self.computing, strict=True)))

    def beside(self, use: Use) -> None:
        """What the data's load takes of the cores is known."""
        for place, (cores, computing) in enumerate(self.by_machine()):
            cores.left = computing.left = Left(use, place, computing.whole)

    def _others(self, machine: str) -> OtherWork:
        luck = partial(self.chance.arrays, f"other work {machine}")
        return OtherWork(luck, self.table.other_work, self.table.other_work_stay_ps, self.env.now)

    def adopt(self, tasks: Iterable[TaskRow]) -> None:
        """Tasks that run when the clock starts."""
        for task in tasks:
            assert task.node is not None
            container = self._container(task)
            container.alive = container.joined = container.calm = True
            self.images[task.node].add(task.spec.image.name)
            self.checks.adopt(container)
            self._begins(container, task.node)

    def assigned(self, task: TaskRow) -> None:
        """An assignment has arrived, new or changed."""
        assert task.node is not None
        known = self.containers[task.node].get(task)
        if known is not None:
            self.wake(known)
        elif (
            task.state < State.RUNNING
            and task.desired <= State.RUNNING
            and task not in self.outcomes
        ):
            container = self._container(task)
            container.process = self.env.process(self._life(container, task.node))

    def _begins(self, container: Container, node: int, start_ps: int = 0) -> None:
        """Its process has just begun, and serves and computes ``start_ps`` later. Some end after a time, with
        success, whether dockerd runs then or not; where threads of it compute, that is their processor
        time."""
        task, spec, lasts = container.task, container.task.spec, None
        container.memory = self.memory.begins(
            self.swarm.journal.name(task), node, spec, lambda why: self._too_large(task, why)
        )
        if not container.alive:
            return
        if spec.image.job_duration is not None:
            lasts = max(
                1,
                self.chance.draw(self.swarm.label(container.task), "run", spec.image.job_duration),
            )
        container.computes = self.computing[node].begin(
            node, spec, lasts, lambda: self.kill(container.task, State.COMPLETE), start_ps
        )
        if lasts is not None and container.computes is None:
            self.env.process(self._ends(container.task, lasts))

    def _ends(self, task: TaskRow, lasts_ps: int) -> Steps:
        yield self.env.timeout(lasts_ps)
        self.kill(task, State.COMPLETE)

    def _too_large(self, task: TaskRow, why: str) -> None:
        """The kernel kills a process for its memory. The first time that befalls a service is an event."""
        swarm = self.swarm
        swarm.log("oom_kill", swarm.label(task), f"{why} (exit code 137)")
        swarm.clock.out_of_memory(task)
        swarm.obstacles.ended(task, "memory", f"{why} (exit code 137)")
        self.kill(task)

    def _dies(self, container: Container, node: int) -> None:
        """Its process has ended, and its threads and memory with it."""
        container.alive = False
        self.memory.ends(container.memory)
        self.computing[node].end(container.computes)

    def kill(self, task: TaskRow, state: State = State.FAILED) -> None:
        """The task's process ends."""
        container = self.container(task)
        if container is not None and container.alive:
            assert task.node is not None
            self._dies(container, task.node)
            container.ended = state
            if state == State.COMPLETE and not task.spec.is_job:
                self.swarm.obstacles.ended(task, "exit_code", "it ends by itself, with exit code 0")
            self.swarm.journal.task(What.TASK_GONE, task)
            self.wake(container)

    def lose(self, node: int) -> None:
        """The node's power is gone: nothing of it is left."""
        self.swarm.alone.lose(node)
        for task, container in self.containers[node].items():
            self._dies(container, node)
            task.bound = False
            self._vanish(task)
            self._unwatch(container)
        self.containers[node].clear()

    def shut_down(self, node: int) -> list[simpy.Process]:
        """dockerd ends in order: all containers at the same time get SIGTERM, and SIGKILL when their grace is over (MB
        daemon/daemon.go Shutdown). Their rows go with them, not before as in a stop that the managers ask for, and whom they served
        last is refused meanwhile. The managers hear of it when the node is back."""
        stops = []
        for container in list(self.containers[node].values()):
            self._unwatch(container)
            self.checks.end(container)
            stops.append(self.env.process(self._shut_down(container, node)))
        return stops + self.swarm.alone.shut_down(node)

    def _shut_down(self, container: Container, node: int) -> Steps:
        """Who ends by itself does so with exit code 0."""
        task = container.task
        if container.alive:
            takes, grace = yield from self._terminate(container)
            self.outcomes[task] = State.COMPLETE if takes <= grace else State.FAILED
            self._dies(container, node)
            self.swarm.journal.task(What.TASK_GONE, task)
            yield from self._clean_up(task, node)
        self.containers[node].pop(task, None)
        self._vanish(task)

    def daemon_gone(self, node: int) -> None:
        """dockerd is killed: containers run on, nobody watches them."""
        self.swarm.alone.daemon_gone(node)
        for container in self.containers[node].values():
            self.checks.end(container)
            self._unwatch(container)

    def daemon_back(self, node: int) -> None:
        """dockerd starts: with live-restore it takes up what ran on; without, it ends that, and the agent tells."""
        name = self.underlay.names[node]
        keeps = self.swarm.scenario.nodes[self.swarm.model.nodes[name].group].live_restore
        self.swarm.alone.daemon_back(node, keeps)
        if keeps:
            for container in self.containers[node].values():
                container.process = self.env.process(self._resume(container, node))
            return
        for task, container in list(self.containers[node].items()):
            self._dies(container, node)
            del self.containers[node][task]
            self.swarm.journal.task(What.TASK_GONE, task)
            self._vanish(task)
            if task.bound:
                self.swarm.rows_removed(task)
                task.bound = False
            if task.state <= State.RUNNING:
                self.outcomes[task] = container.ended or State.FAILED
                self.env.process(self._report(task, self.outcomes[task], node))

    def _container(self, task: TaskRow) -> Container:
        assert task.node is not None
        container = Container(self.env, task)
        self.containers[task.node][task] = container
        return container

    def container(self, task: TaskRow) -> Container | None:
        """The task's container, if its node has one."""
        return None if task.node is None else self.containers[task.node].get(task)

    def wake(self, container: Container) -> None:
        """Something may have changed."""
        if container.calm:
            assert container.task.node is not None
            container.calm = False
            container.process = self.env.process(self._run(container, container.task.node))
        elif container.wake is not None and not container.wake.triggered:
            container.wake.succeed()

    def pause(self, container: Container) -> simpy.Event:
        """What is fired when something may have changed."""
        if container.wake is None or container.wake.triggered:
            container.wake = self.env.event()
        return container.wake

    def _unwatch(self, container: Container) -> None:
        """dockerd follows it no more."""
        container.calm = False
        if container.process is not None and container.process.is_alive:
            container.process.interrupt()
        container.process = None

    def works(self, node: int, purpose: str, mean_ps: int, width: float = 1.0) -> Steps:
        """A node's dockerd does something that takes so much processor time in the mean."""
        yield from self._do(node, self._amount(node, purpose, mean_ps), width)

    def _do(self, node: int, amount_ps: int, width: float = 1.0) -> Steps:
        """dockerd works, and takes processor time from what runs there."""
        self.swarm.journal.daemon_works(node, amount_ps)
        yield from self.cores[node].work(node, amount_ps, width)

    def _amount(self, node: int, purpose: str, mean_ps: int) -> int:
        name = self.underlay.names[node]
        takes_ps = mean_ps / self.swarm.model.nodes[name].profile.speed
        return round(self.chance.lognormal(name, purpose, takes_ps, self.table.work_cv))

    def starts(self, node: int, overlays: int) -> Steps:
        """The work of starting a container on so many overlay networks: that of a release has one in it."""
        work_ps = (
            self.swarm.engines[node].start_work_ps + (overlays - 1) * self.table.attach_work_ps
        )
        yield from self.works(node, "start", work_ps, self.table.start_width)

    def _overlays(self, task: TaskRow) -> int:
        """On how many overlay networks a task is, that of published ports among them."""
        plans = [self.swarm.model.networks.get(name) for name in task.spec.networks]
        meshed = any(port.mode == "ingress" for port in task.spec.ports)
        return meshed + sum(plan is not None and plan.driver.scope == "swarm" for plan in plans)

    def _report(self, task: TaskRow, state: State, node: int) -> Steps:
        """The status goes to the dispatcher, waits for its batch, and is committed."""
        if task.state >= state:
            return
        while not self.swarm.dispatcher.reachable(node):
            yield self.env.timeout(self.table.tick_ps)
            if not self.underlay.serves(node):
                return
        batch = self.chance.uniform(
            self.underlay.names[node], "status batch", 0, self.table.status_batch_ps
        )
        late = self.swarm.streams.late("report", *self.swarm.dispatcher.path(node))
        yield self.env.timeout(max(1, round(batch) + self.underlay.base_ps + late))
        yield from self.swarm.raft.commit()
        self.swarm.task_reported(task, state)

    def _life(self, container: Container, node: int) -> Steps:
        task = container.task
        try:
            if not (yield from self._prepare(container, node)):
                return
            while task.desired < State.RUNNING:
                yield self.pause(container)
            if task.desired == State.RUNNING:
                yield from self.starts(node, self._overlays(task))
                if not self.swarm.allocator.enter(task):
                    self.swarm.obstacles.homeless(task)
                    yield from self._end(container, node, State.FAILED)
                    return
                container.alive = container.joined = True
                self.swarm.journal.listens(task, self.env.now + task.spec.image.startup_time)
                self._begins(container, node, task.spec.image.startup_time)
                yield from self.checks.first(container)
            yield from self._run(container, node, announce=True)
        except simpy.Interrupt:
            return

    def _resume(self, container: Container, node: int) -> Steps:
        """A dockerd that has been away goes on where it was; of checks it knows nothing any more."""
        task = container.task
        if not container.alive and container.ended is None:
            yield from self._life(container, node)
            return
        container.checked = self.env.now
        try:
            if task.started is None:
                yield from self.checks.first(container)
            self.checks.watch(container)
        except simpy.Interrupt:
            return
        yield from self._run(container, node, announce=task.started is None)

    def _prepare(self, container: Container, node: int) -> Generator[simpy.Event, object, bool]:
        """Wait for the node's balancers, pull and create; tells READY. False if that failed."""
        task, image = container.task, container.task.spec.image
        until = self.env.now + self.table.attach_timeout_ps
        while self.swarm.allocator.lacks(task):
            if self.env.now >= until:
                self.swarm.obstacles.homeless(task)
                yield from self._end(container, node, State.REJECTED)
                return False
            yield self.env.timeout(self.table.attach_poll_ps)
        if image.size and image.name not in self.images[node]:
            if not self.registry:
                yield self.env.timeout(self.table.redial_ps)
                self.swarm.obstacles.ended(
                    task, "no_image", f"no registry answers that has {image.name}"
                )
                yield from self._end(container, node, State.REJECTED)
                return False
            yield from self.pulls.pull(node, image.name, image.size)
        self.images[node].add(image.name)
        yield from self.swarm.bindings.joins(task, node)
        yield from self.works(node, "create", self.table.create_work_ps)
        if task.desired > State.RUNNING:
            yield from self._end(container, node, State.SHUTDOWN)
            return False
        self.env.process(self._report(task, State.READY, node))
        return True

    def _run(self, container: Container, node: int, announce: bool = False) -> Steps:
        """From running to the end, whatever ends it."""
        task = container.task
        try:
            if (
                announce
                and container.alive
                and not container.unhealthy
                and task.desired == State.RUNNING
            ):
                if has_rows(task):
                    self.swarm.rows_added(task)
                    task.bound = True
                task.started = self.env.now
                self.env.process(self._report(task, State.RUNNING, node))
            while container.alive and not container.unhealthy and task.desired <= State.RUNNING:
                yield self.pause(container)
            if container.alive and container.unhealthy:
                # The controller shuts it down itself, and tells its end as soon as the process has ended.
                yield from self._stop(container, node)
                yield from self._end(container, node, State.FAILED)
            elif container.alive:
                yield self.env.timeout(self.table.controller_retry_ps)
                yield from self._stop(container, node)
                yield from self._leave(container, node)
                yield from self._end(container, node, State.SHUTDOWN)
            else:
                yield from self._clean_up(task, node)
                yield from self._end(container, node, container.ended or State.SHUTDOWN)
        except simpy.Interrupt:
            return

    def _clean_up(self, task: TaskRow, node: int) -> Steps:
        """What dockerd does about a process that has ended: its rows go first, its sandbox when all is done."""
        amount = self._amount(node, "stop", self.table.stop_work_ps)
        if task.bound:
            first = round(self.table.unbind_share * amount)
            yield from self._do(node, first)
            self.swarm.rows_removed(task)
            task.bound, amount = False, amount - first
        yield from self._do(node, amount)

    def _stop(self, container: Container, node: int) -> Steps:
        """Weight 0 and out of DNS, 2 s, SIGTERM, what the process takes to end, at most the grace, SIGKILL."""
        task = container.task
        if task.bound:
            self.swarm.rows_removed(task, stopping=True)
        if has_rows(task):
            yield self.env.timeout(self.table.binding_drain_ps)
        self.checks.end(container)
        yield from self._terminate(container)
        self._dies(container, node)
        self.swarm.journal.task(What.TASK_GONE, task)
        yield from self.works(node, "stop", self.table.stop_work_ps)
        container.joined = False

    def _terminate(self, container: Container) -> Generator[simpy.Event, object, tuple[float, int]]:
        """SIGTERM, and the time until the process ends or is killed: how long it would take and may take (ps)."""
        task = container.task
        grace, takes = task.spec.stop_grace_period, task.spec.image.shutdown_time
        if takes is not None:  # else the process ignores the signal
            self.swarm.journal.task(What.TASK_TERMS, task)
            if takes > grace:
                self.swarm.obstacles.cut_short(task)
        yield self.env.timeout(max(1, grace if takes is None else min(grace, takes)))
        return float("inf") if takes is None else takes, grace

    def _leave(self, container: Container, node: int) -> Steps:
        """A shutdown that was asked for is over, and told, only when networks that nobody on the node needs are gone."""
        for network in container.task.spec.networks:
            if not any(
                c.joined and network in c.task.spec.networks for c in self.containers[node].values()
            ):
                yield from self.works(node, "network", self.table.network_removal_work_ps)
                self.swarm.traffic.leaves(node, network)

    def _end(self, container: Container, node: int, state: State) -> Steps:
        task = container.task
        self.containers[node].pop(task, None)
        self.outcomes[task] = state
        if task.bound:
            self.swarm.rows_removed(task)
            task.bound = False
        self._vanish(task)
        yield from self._report(task, state, node)

    def _vanish(self, task: TaskRow) -> None:
        """A container's sandbox is gone: its addresses answer no more."""
        self.swarm.journal.task(What.SANDBOX_GONE, task)
        self.swarm.allocator.leave(task)
