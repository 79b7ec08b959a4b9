"""The swarm as a whole: the store, and who is told of what. The processes of the control plane meet here."""

from __future__ import annotations

from collections.abc import Generator

import simpy

from netsim.core.arrays import Ints
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.network.model.swarm_constants import SwarmTable, dockerd_behavior, swarm_table
from netsim.simulation.controlplane.agents.agent import Agents, has_rows
from netsim.simulation.controlplane.agents.service_bindings import Bindings
from netsim.simulation.controlplane.agents.standalone import Alone, Containers
from netsim.simulation.controlplane.environment import Environment
from netsim.simulation.controlplane.failover_timeline import FailoverClock
from netsim.simulation.controlplane.faults.power import Power
from netsim.simulation.controlplane.faults.vrrp import Vrrp
from netsim.simulation.controlplane.gossip.attachments import Attachments
from netsim.simulation.controlplane.gossip.memberlist import Memberlist
from netsim.simulation.controlplane.gossip.networkdb import NetworkDB
from netsim.simulation.controlplane.gossip.ticks import Ticks
from netsim.simulation.controlplane.gossip.traffic import Traffic
from netsim.simulation.controlplane.journal import Journal
from netsim.simulation.controlplane.managers.allocator import Allocator
from netsim.simulation.controlplane.managers.dispatcher import Dispatcher, Sessions
from netsim.simulation.controlplane.managers.jobs import Jobs
from netsim.simulation.controlplane.managers.orchestrator import Orchestrator
from netsim.simulation.controlplane.managers.raft import Raft
from netsim.simulation.controlplane.managers.scheduler import Scheduler
from netsim.simulation.controlplane.managers.store import NodeRow, ServiceRow, State, TaskRow
from netsim.simulation.controlplane.managers.updates import Updater
from netsim.simulation.controlplane.pending_reasons import Obstacles
from netsim.simulation.controlplane.random_streams import Chance
from netsim.simulation.controlplane.tcp_delay import Streams
from netsim.simulation.controlplane.underlay import Underlay
from netsim.simulation.dataplane.commands import What


class Swarm:
    """One replication's control plane. Its clock counts picoseconds from ``-warmup``."""

    def __init__(self, model: Model, seed: int, replication: int) -> None:
        self.model = model
        self.scenario = model.scenario
        self.table = self._table()
        self.env = Environment(initial_time=-self.scenario.warmup_ps)
        self.chance = Chance(seed, replication)
        self.underlay = Underlay(model)
        self.streams = Streams(self.underlay, self.chance)
        self.nodes = [NodeRow() for _ in model.nodes]
        self.engines = [
            dockerd_behavior(self.scenario.release(node.group)) for node in model.nodes.values()
        ]
        self.timeline: list[dict[str, object]] = []
        self.voters, self.apart = (
            "managers",
            frozenset[int](),
        )  # what they are called; nodes that have no rows at all
        self.ends: dict[TaskRow, int] = {}
        self.tasks_made = 0
        self.journal = Journal(self)
        self.bindings = Bindings(self)
        self.clock = FailoverClock(self)
        self.raft = Raft(self, self._voters() or [0])
        self.raft.on_leader.append(self._leader)
        self.dispatcher = self._sessions()
        self.traffic = Traffic(self)
        self.ticks = Ticks(
            self.env, self.chance.arrays("ticks"), len(self.underlay.names), self.table
        )
        self.members = Memberlist(self)
        self.attachments = Attachments(self)
        self.rows = NetworkDB(self)
        self.allocator = Allocator(self)
        self.obstacles = Obstacles(self)
        self.agents = Agents(self)
        self.alone = Containers(self)
        self.scheduler = Scheduler(self)
        self.orchestrator = Orchestrator(self)
        self.jobs = Jobs(self)
        self.updater = Updater(self)
        self.power = Power(self)
        self._running: dict[str, set[TaskRow]] = {}
        self._endpoints: dict[
            tuple[str, str], int
        ] = {}  # numbers of their rows, below those of tasks
        self.services: dict[str, ServiceRow] = {}
        words = self.scenario.outside.load_balancer.vrrp
        self.vrrp = None if words is None else Vrrp(self, words)
        self._deploy()

    # What an overlay without swarm mode has in another form (netsim.simulation.controlplane.kv.cluster).

    def _table(self) -> SwarmTable:
        return swarm_table()

    def _voters(self) -> list[int]:
        return [node.index for node in self.model.nodes.values() if node.role == "manager"]

    def _sessions(self) -> Sessions:
        return Dispatcher(self)

    def restored(self, node: int, containers: list[Alone]) -> list[Alone]:
        """Of containers that are to run again as a node's dockerd starts, those that do."""
        return containers

    def forces(self) -> bool:
        """Whether a container can be taken off a network though its node is dead."""
        return False

    def _deploy(self) -> None:
        """Everything that the scenario places runs when the clock starts."""
        for name, spec in self.scenario.services.items():
            placed = self.model.services.get(name, [])
            service = self.services[name] = ServiceRow(
                name, spec, len(placed) if spec.is_global else spec.replicas
            )
            rows = [
                self._row(service, task.node.index if spec.is_global else task.slot)
                for task in placed
            ]
            for row, task in zip(rows, placed, strict=True):
                row.node, row.state, row.started = task.node.index, State.RUNNING, self.env.now
                row.bound = has_rows(row)
                self.nodes[row.node].tasks.add(row)
            self._running[name] = set(rows)
            if rows:
                self.journal.adopt(rows, (task.name for task in placed))
                self.allocator.adopt(rows, (task.name for task in placed))
                self.scheduler.adopt(rows)
                self.agents.adopt(rows)
            for starved in self.model.tasks_without_address:
                party, _, slot_text = starved.rpartition(".")
                if party == name and not spec.is_global and not spec.is_job:
                    self.allocator.submit(self._row(service, int(slot_text)))
            if spec.is_job:
                self.jobs.adopt(service)

    def _row(self, service: ServiceRow, slot: int) -> TaskRow:
        self.tasks_made += 1
        task = TaskRow(self.tasks_made, service.name, slot, service.version, service.spec)
        service.add(task)
        return task

    def label(self, task: TaskRow) -> str:
        """A task's name, like ``web.3``."""
        where = self.underlay.names[task.slot] if task.spec.is_global else str(task.slot)
        return f"{task.service}.{where}"

    def log(self, what: str, who: str, detail: str = "") -> None:
        """One line of the timeline."""
        self.timeline.append(
            {"t_s": self.env.now / PS_PER_S, "what": what, "who": who, "detail": detail}
        )

    # Tasks.

    def create(
        self,
        service: ServiceRow,
        slot: int,
        node: int | None = None,
        delay: int = 0,
        waits_for: TaskRow | None = None,
    ) -> TaskRow:
        """A new task. With a delay, or another to wait for, it is prepared meanwhile and started afterwards."""
        task = self._row(service, slot)
        task.node = node
        if delay or waits_for is not None:
            task.desired, task.delayed = State.READY, True
            self.env.process(self._start_later(task, delay, waits_for))
        self.allocator.submit(task)
        return task

    def _start_later(
        self, task: TaskRow, delay: int, waits_for: TaskRow | None
    ) -> Generator[simpy.Event, object, None]:
        until = self.env.now + delay
        latest = self.env.now + self.table.old_task_wait_ps
        while waits_for is not None and waits_for.state <= State.RUNNING and self.env.now < latest:
            if waits_for.node is not None and self.nodes[waits_for.node].state == "down":
                break
            yield self.env.timeout(self.table.scheduler_debounce_ps // 5)
        if self.env.now < until:
            yield self.env.timeout(until - self.env.now)
        yield from self.raft.commit()
        if task.desired == State.READY:
            task.desired = State.RUNNING
            if task.node is not None and task.state >= State.ASSIGNED:
                self.assign(task)
        task.delayed = False
        if task.again:
            self.orchestrator.ended(task)

    def want(self, task: TaskRow, desired: State) -> None:
        """The desired state of a task, which only rises, and its assignment."""
        if desired <= task.desired:
            return
        task.desired = desired
        self._running[task.service].discard(task)
        self.journal.shown(task, False)
        self.scheduler.count(task) if task.node is not None else None
        if task.state < State.ASSIGNED:
            self.allocator.release(task)
        elif task.node is not None and task.state <= State.RUNNING:
            self.assign(task)
        self.clock.count()

    def assign(self, task: TaskRow) -> None:
        """The dispatcher sends what changed after 100 ms of quiet."""
        assert task.node is not None
        late = self.streams.late("assignment", *reversed(self.dispatcher.path(task.node)))
        takes = self.table.assignment_batch_ps + self.underlay.base_ps + late
        self.env.later(takes, lambda: self._assigned(task))

    def _assigned(self, task: TaskRow) -> None:
        if task.node is not None and self.dispatcher.reachable(task.node):
            self.agents.assigned(task)

    def task_reported(self, task: TaskRow, state: State) -> None:
        """An agent's report has been committed."""
        if state <= task.state:
            return
        task.state = state
        if state == State.RUNNING:
            if task.desired == State.RUNNING:
                self._running[task.service].add(task)
                self.journal.shown(task, True)
                self.log("running", self.label(task), self._where(task))
        elif state > State.RUNNING:
            self._running[task.service].discard(task)
            self.journal.shown(task, False)
            self.ends[task] = self.env.now
            self.allocator.release(task)
            if task.node is not None:
                self.nodes[task.node].tasks.discard(task)
                if task.desired <= State.RUNNING and state in (State.FAILED, State.REJECTED):
                    service = self.services[task.service]
                    service.failures.setdefault((task.node, task.version), []).append(self.env.now)
            self.scheduler.count(task) if task.node is not None else None
            self.log(state.name.lower(), self.label(task), self._where(task))
            self.clock.exit_seen(task)
            self.orchestrator.ended(task)
            self.scheduler.kick()
            self._forget(task)
        self.clock.count()

    def _forget(self, task: TaskRow) -> None:
        """Tasks that ended and are not wanted are kept only so long as somebody reads them."""
        service = self.services[task.service]
        if len(service.tasks) > 2 * service.replicas + 64:
            service.tasks = [t for t in service.tasks if t.runnable or t.desired <= State.RUNNING]

    def _where(self, task: TaskRow) -> str:
        return "" if task.node is None else f"on {self.underlay.names[task.node]}"

    def running(self, service: str) -> set[TaskRow]:
        """Tasks that the managers hold for running and want."""
        return self._running[service]

    def wanted_nodes(self, service: ServiceRow) -> set[int]:
        """Nodes that a global service should run on."""
        allowed = self.scheduler.ranking.eligible_nodes(service.spec)
        return {node.index for node in allowed if self.nodes[node.index].valid}

    # Nodes.

    def node_down(self, node: int) -> None:
        """No heartbeat within the grace."""
        if self.nodes[node].state == "down":
            return
        self.nodes[node].state = "down"
        self.log("node down", self.underlay.names[node])
        self.clock.node_down(node)
        self.orchestrator.node_gone(node)
        self.env.process(self._orphan(node))

    def _orphan(self, node: int) -> Generator[simpy.Event, object, None]:
        yield self.env.timeout(self.table.orphaned_after_ps)
        if self.nodes[node].state == "down":
            for task in self.nodes[node].in_order():
                self.task_reported(task, State.ORPHANED)

    def node_unknown(self, node: int) -> None:
        """A new leader has not seen it yet."""
        if self.nodes[node].state == "ready":
            self.nodes[node].state = "unknown"

    def node_ready(self, node: int) -> None:
        """It has registered: all its assignments are sent to it, what it does not have has ended."""
        was = self.nodes[node].state
        self.nodes[node].state = "ready"
        if was == "down":
            self.log("node ready", self.underlay.names[node])
            self.clock.node_ready(node)
        for task in self.nodes[node].in_order():
            gone = task not in self.agents.containers[node]
            if gone and (task.state >= State.RUNNING or task in self.agents.outcomes):
                self.task_reported(task, self.agents.outcomes.get(task, State.FAILED))
            elif not gone or task.state < State.PREPARING or task.desired <= State.RUNNING:
                self.agents.assigned(task)
        self.orchestrator.node_here(node)

    def _leader(self, leader: int | None) -> None:
        if leader is None:
            self.log("no leader", self.voters)
            self.shaken()
            return
        if self.env.now > -self.scenario.warmup_ps:
            self.log(
                "leader elected",
                self.underlay.names[leader],
                f"term {self.raft.peers[leader].term}",
            )
            self.clock.elected()

    # The entry's virtual address.

    def addressed(self, before: int | None, holder: int | None) -> None:
        """What the outside sends to the virtual address comes to another node from now on, or to none that has it."""
        self.journal.address(holder)
        if self.env.now > -self.scenario.warmup_ps:
            name = "" if holder is None else self.underlay.names[holder]
            was = "" if before is None else f"from {self.underlay.names[before]}"
            self.log(
                "no address" if holder is None else "address at",
                name or self.underlay.names[before or 0],
                was,
            )
            self.clock.address(before, holder)

    # Gossip.

    def rows_added(self, task: TaskRow) -> None:
        """The task's node writes its rows."""
        assert task.node is not None
        self.journal.row(What.BACKEND_ADD, task)
        self.rows.put(task)

    def rows_removed(self, task: TaskRow, stopping: bool = False) -> None:
        """The task's node deletes them; ``stopping``: before its end, so that nothing new goes there."""
        assert task.node is not None
        drains = stopping and not self.engines[task.node].closes_connections_at_stop
        self.journal.row(What.BACKEND_WEIGHT if drains else What.BACKEND_REMOVE, task)
        self.rows.put(task)

    def attach(
        self, container: str, network: str, present: bool
    ) -> Generator[simpy.Event, object, None]:
        """`docker network connect` and `disconnect`: the daemon of the container's node does it, at once."""
        self.log(f"{'connect' if present else 'disconnect'}ed", container, network)
        self.alone.attached(container, network, present)
        self.endpoint(container, network, present)
        yield self.env.timeout(0)

    def _number(self, container: str, network: str) -> int:
        """The number of a container's row, below those of tasks."""
        return self._endpoints.setdefault((container, network), -1 - len(self._endpoints))

    def endpoint(self, container: str, network: str, present: bool) -> None:
        """A container joins or leaves a network: its node at once, the others as they hear of its name."""
        node = self.model.tasks[container].node.index
        number = self._number(container, network)
        self.journal.endpoint(container, network, node, number, present)
        if self.model.networks[network].driver.scope == "swarm":
            self.rows.write(number, node)

    def buried(self, observers: Ints, node: int) -> None:
        """Observers' memberlists hold a node for dead, and drop its rows."""
        self.journal.buried(observers, node)
        self.attachments.buried(observers, node)
        self.clock.buried(observers)

    def unburied(self, observer: int, node: int) -> None:
        """It is alive for the observer again."""
        self.attachments.unburied(observer, node)

    def rewired(self) -> None:
        """Links, the switch or a partition have changed."""
        self.underlay.look()
        self.shaken()
        self.agents.pulls.changed()
        self.journal.wires()

    def shaken(self) -> None:
        """Something that daemons talk over, or live by, has changed: those that watch look."""
        self.members.wake()
        self.obstacles.shaken()
        if self.vrrp is not None:
            self.vrrp.wake()

    def views_agree(self) -> bool:
        """Whether all nodes that the managers reach hold one another for alive, and know the same rows."""
        present = self.underlay.present(self.raft.acting)
        if not self.members.agree(present) or self.rows.stale(present) or self.bindings.busy:
            return False
        return not self.attachments.names_missing(present)

    def watch(self) -> Generator[simpy.Event, object, None]:
        """Looks whether all is whole, once per gossip tick, while some fault is open."""
        begun = self.env.now
        while True:
            if self.clock.open:
                self.clock.whole()
                yield self.env.timeout(self.table.gossip_ps)
            else:
                yield self.clock.begun
                yield self.env.timeout((begun - self.env.now) % self.table.gossip_ps)
