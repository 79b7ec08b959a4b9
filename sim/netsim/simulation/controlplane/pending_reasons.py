"""What keeps the managers from placing tasks, or tasks from staying: found where it happens, told once in the timeline.

Raft, the allocator and the scheduler are asked what stands in the way now; agents and the restart policy say why a task has
ended that was wanted. Texts here are the why alone (`netsim.core.cause`).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass
from typing import TYPE_CHECKING

from netsim.core.cause import Cause
from netsim.core.time_units import PS_PER_S
from netsim.core.units import format_memory
from netsim.network.model.ranking import FilterReason, host_mode_ports
from netsim.simulation.controlplane.managers.store import ServiceRow, State, TaskRow

if TYPE_CHECKING:
    from netsim.simulation.controlplane.swarm import Swarm


@dataclass(frozen=True, slots=True)
class Ending:
    """Why a task did not stay. ``number``: of the task; ``last``: whether nothing replaces it."""

    at: int
    number: int
    cause: Cause
    last: bool


class Obstacles:
    """Those of one replication. ``endings``: the latest by service; ``killed``: when a service last had a process that was
    killed as its grace period was over, though it was to end by itself."""

    def __init__(self, swarm: Swarm) -> None:
        self.swarm = swarm
        self.endings: dict[str, Ending] = {}
        self.killed: dict[str, tuple[int, Cause]] = {}
        self._told: set[tuple[str, str]] = set()
        self._first = frozenset(swarm.raft.peers)
        self.majority_lost: int | None = None  # since when (ps)

    # As it happens.

    def refused(self, task: TaskRow) -> None:
        """The scheduler finds no node for a task."""
        self._tell(task.service, self.unplaced(task))

    def starves(self, task: TaskRow) -> None:
        """There is no address for a task."""
        if (task.service, "no_address") not in self._told:
            self._tell(task.service, self.unaddressed(task))

    def _tell(self, service: str, cause: Cause | None) -> None:
        """The timeline has each cause once for a service, however often its tasks are tried again."""
        if cause is not None and (service, cause.code) not in self._told:
            self._told.add((service, cause.code))
            self.swarm.log("pending", service, cause.text)

    def ended(self, task: TaskRow, code: str, text: str, last: bool = False) -> None:
        """A task has ended, or is about to, though it is wanted."""
        cause = Cause(code, task.service, text)
        self.endings[task.service] = Ending(self.swarm.env.now, task.number, cause, last)

    def homeless(self, task: TaskRow) -> None:
        """A node has no address for a container, or none for the load balancer of one of its networks."""
        cause = self.unaddressed(task)
        if cause is not None:
            self.endings[task.service] = Ending(self.swarm.env.now, task.number, cause, False)

    def cut_short(self, task: TaskRow) -> None:
        """A process gets SIGKILL that would have ended by itself later."""
        grace, takes = (
            _seconds(task.spec.stop_grace_period),
            _seconds(task.spec.image.shutdown_time or 0),
        )
        text = f"SIGKILL comes {grace} after SIGTERM, and its process needs {takes} to end (stop_grace_period)"
        self.killed[task.service] = self.swarm.env.now, Cause("grace_period", task.service, text)

    def shaken(self) -> None:
        """Nodes, links or managers have changed: the timeline tells when their majority goes."""
        cause = self.no_majority()
        if cause is None:
            self.majority_lost = None
        elif self.majority_lost is None:
            self.majority_lost = self.swarm.env.now
            self.swarm.log("no majority", self.swarm.voters, cause.text)

    # What stands in the way now.

    @property
    def centre(self) -> int | None:
        """A manager that reaches most of the others; None if none is left."""
        both, peers = self.swarm.underlay.both, self.swarm.raft.peers
        live = [peer for peer in peers if self.swarm.underlay.lives(peer)]
        return max(live, key=lambda a: sum(both(a, b) for b in peers), default=None)

    def no_majority(self) -> Cause | None:
        """Too few managers reach one another to change anything; None while they are enough, though they may be electing."""
        peers, centre = self.swarm.raft.peers, self.centre
        most = (
            0 if centre is None else sum(self.swarm.underlay.both(centre, peer) for peer in peers)
        )
        if most >= self.swarm.raft.majority:
            return None
        voters = (
            self.swarm.voters
            if self.swarm.voters == "managers"
            else f"nodes of {self.swarm.voters}"
        )
        text = f"{most} of {len(peers)} {voters} {'is' if most == 1 else 'are'} no majority"
        if not most:
            text = (
                f"none of {len(peers)} {voters} is left"
                if len(peers) > 1
                else "the only manager is lost"
            )
        elif any(peer not in self._first for peer in peers):  # managers were exchanged
            text += " (demote managers before they are taken away)"
        text += self.swarm.power.told(peers)
        return Cause("no_majority", self.swarm.voters, text)

    def unplaced(self, task: TaskRow) -> Cause | None:
        """Why the scheduler finds no node for a pending task; None: it finds one."""
        ranking, spec = self.swarm.scheduler.ranking, task.spec
        allowed = ranking.eligible_nodes(spec) if task.node is None else [ranking.nodes[task.node]]
        up = [node for node in allowed if self.swarm.nodes[node.index].valid]
        rules = " and ".join(spec.placement.constraints)
        here = self.swarm.scheduler.here[task.service]
        said = ranking.explain_no_suitable_node(
            spec,
            here,
            None if task.node is None else allowed,
            lambda node: self.swarm.nodes[node.index].valid,
        )
        if not up:
            if task.node is not None:
                text = f"{allowed[0].name} takes no tasks"
            elif not rules:
                text = "no other node is up and takes tasks"
            else:
                text = f"no {'other ' if allowed else ''}node meets {rules}"
            return Cause("no_suitable_node", task.service, f'{text} ("{said}")')
        refusals = Counter(
            reason for node in up if (reason := ranking.filter_reason(node, spec, here)) is not None
        )
        if not refusals:
            return None
        lacking = {ranking.missing_resource(node, spec) for node in up}
        wants = " and ".join(_wanted(reason, task, lacking) for reason, _ in refusals.most_common())
        if task.node is not None:
            text = f"{allowed[0].name} does not have {wants}"
        else:
            text = f"no node has {wants}" + (f" and meets {rules}" if rules else "")
        return Cause(CODES[refusals.most_common(1)[0][0]], task.service, f'{text} ("{said}")')

    def unaddressed(self, task: TaskRow) -> Cause | None:
        """Which of a task's networks has no address left for it, or for a load balancer on its node."""
        full = self.swarm.allocator.full(task)
        if full is None:
            return None
        network, addresses = full
        nodes = self.swarm.nodes
        lost = any(
            network in held and owner.node is not None and nodes[owner.node].state == "down"
            for owner, held in self.swarm.allocator.held.items()
        )
        text = f"all {addresses:,} addresses of network {network} are taken"
        if lost:
            text += " (a lost node's tasks keep theirs)"
        return Cause("no_address", network, text)

    def leaves(self, service: ServiceRow) -> bool:
        """Whether a task is being stopped, and will give back what it has."""
        return any(
            task.desired > State.RUNNING
            and State.ASSIGNED <= task.state <= State.RUNNING
            and task.node is not None
            and self.swarm.nodes[task.node].state == "ready"
            for task in service.tasks
        )

    def of(self, service: str, since: int, made: int) -> Cause | None:
        """Why a service has fewer tasks than it should have now, though something happened at ``since`` (ps) as ``made`` tasks had
        been made; None: nothing is known to be in the way, it takes its time."""
        cause = self.no_majority()
        if cause is not None:
            return cause
        if not self.leaves(
            self.swarm.services[service]
        ):  # else it waits for what those before it still have
            for task in self.swarm.allocator.waiting:
                if task.service == service:
                    return self.unaddressed(task)
            for task in self.swarm.scheduler.pending:
                if task.service == service and task.desired <= State.RUNNING:
                    return self.unplaced(task)
        ending = self.endings.get(service)
        if ending is not None and ending.at >= since and (ending.last or ending.number > made):
            return ending.cause
        return self._job_waits(service)

    def _job_waits(self, service: str) -> Cause | None:
        """Tasks of a job on a node that is down are not moved."""
        row, nodes = self.swarm.services[service], self.swarm.nodes
        down = {
            t.node
            for t in row.tasks
            if t.runnable and t.node is not None and nodes[t.node].state == "down"
        }
        if not row.spec.is_job or not down:
            return None
        names = ", ".join(self.swarm.underlay.names[node] for node in sorted(down))
        return Cause(
            "no_suitable_node", service, f"tasks of a job wait for their node, and {names} is down"
        )


#: Codes of the scheduler's refusals.
CODES = {
    FilterReason.RESOURCES: "no_room",
    FilterReason.PORT: "port_taken",
    FilterReason.REPLICAS: "no_suitable_node",
}


def _wanted(reason: FilterReason, task: TaskRow, lacking: Collection[str | None]) -> str:
    """What a node would have to have. ``lacking``: of which resources nodes have too little."""
    spec = task.spec
    if reason == FilterReason.RESOURCES:
        wanted = spec.resources.reservations
        cores, memory = wanted.cpus or 0, wanted.memory or 0
        texts = {
            "cpus": f"{cores:g} free core{'' if cores == 1 else 's'}",
            "memory": f"{format_memory(memory)} of free memory",
        }
        return " and ".join(text for what, text in texts.items() if what in lacking)
    if reason == FilterReason.PORT:
        ports = sorted(number for number, _ in host_mode_ports(spec))
        return f"port{'s' if len(ports) > 1 else ''} {', '.join(map(str, ports))} free"
    most = spec.placement.max_replicas_per_node
    return (
        f"less than {most} task{'' if most == 1 else 's'} of {task.service} (max_replicas_per_node)"
    )


def _seconds(ps: int) -> str:
    return f"{ps / PS_PER_S:.3g} s"
