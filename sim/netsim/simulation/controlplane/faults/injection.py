"""Makes the scenario's faults happen, and gives them what they act on; what each does stands in `netsim.scenario.faults`."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable
from typing import TYPE_CHECKING

import simpy

from netsim.network.model.fabric import racks
from netsim.scenario.faults.base import Kind
from netsim.simulation.controlplane.failover_timeline import Mark
from netsim.simulation.controlplane.faults.bonds import Bonds
from netsim.simulation.controlplane.faults.targets import nodes_of, task_of
from netsim.simulation.controlplane.managers.store import TaskRow

if TYPE_CHECKING:
    from netsim.simulation.controlplane.swarm import Swarm

Steps = Generator[simpy.Event, object, None]


class Faults:
    """What a fault acts on: the swarm, its links (``underlay``), machines and daemons (``power``), bonded cards."""

    def __init__(self, swarm: Swarm) -> None:
        self.swarm = swarm
        self.env = swarm.env
        self.underlay = swarm.underlay
        self.power = swarm.power
        self.bonds = Bonds(swarm)
        for fault in swarm.scenario.faults:
            self.env.process(self._at(fault.kind))

    def _at(self, fault: Kind) -> Steps:
        yield self.env.timeout(max(0, fault.at - self.env.now))
        yield from fault.strike(self)

    def lasts(self, fault: Kind) -> Steps:
        """Wait for the end of the fault that has just begun; without ``for`` that is never."""
        mark = self.swarm.clock.marks[-1]
        mark.lasts = True
        yield self.env.timeout(fault.for_) if fault.for_ is not None else self.env.event()
        mark.lasts = False

    def mark(self, text: str, struck: Iterable[int] = (), tasks: Iterable[TaskRow] = ()) -> Mark:
        """Starts the failover clock of a fault that takes nodes away or ends tasks."""
        swarm, nodes = self.swarm, frozenset(struck)
        ended = tuple(tasks)
        hit = {t.service for name in swarm.services for t in swarm.running(name) if t.node in nodes}
        hit |= {task.service for task in ended}
        led = swarm.raft.leader in nodes
        swarm.log("fault", text)
        return swarm.clock.begin(Mark(text, self.env.now, nodes, ended, tuple(sorted(hit)), led))

    def nodes(self, fault: Kind) -> list[int]:
        """The nodes that the fault is aimed at now: one, or all with a label like ``rack=a``. Nobody fits: the timeline
        says so."""
        struck = nodes_of(self.swarm, fault.target)
        if not struck:
            self.swarm.log("no target", fault.told)
        return struck

    def rack(self, name: str) -> list[int]:
        """The nodes of a rack; none where one switch joins all."""
        return [node.index for node in racks(self.swarm.model).get(name, ())]

    def task(self, target: str) -> TaskRow | None:
        """The running task that a target means now."""
        return task_of(self.swarm, target)

    def gone(self, fault: Kind, off: Callable[[int], None], on: Callable[[int], None]) -> Steps:
        """Nodes that are gone for the fault's time, all at once."""
        nodes = self.nodes(fault)
        if not nodes:
            return
        self.mark(fault.told, nodes)
        for node in nodes:
            off(node)
        yield from self.lasts(fault)
        for node in nodes:
            on(node)

    def cables(self, nodes: list[int], up: bool, one_way: bool = False) -> None:
        """Plug the cables of nodes in or out; ``one_way``: only what they send."""
        self.underlay.sends[nodes] = up
        if not one_way:
            self.underlay.receives[nodes] = up
        self.swarm.rewired()

    def unplugged(self, fault: Kind, nodes: list[int], one_way: bool = False) -> Steps:
        """Nodes without their cables for the fault's time."""
        self.mark(fault.told, nodes)
        self.cables(nodes, False, one_way)
        yield from self.lasts(fault)
        self.cables(nodes, True, one_way)

    def steal(self, nodes: list[int], share: float) -> Callable[[], None]:
        """Take a share of the processor time of nodes; what is returned gives it back."""
        agents, journal, still = (
            self.swarm.agents,
            self.swarm.journal,
            self.swarm.table.stands_still(share),
        )
        if still:  # for requests, too
            share = 1
        pools = {
            id(pool[node]): pool[node]
            for node in nodes
            for pool in (agents.cores, agents.computing)
        }
        before = [(cores, cores.cores) for cores in pools.values()]
        for cores, count in before:
            cores.change(count * max(1e-6, 1 - share))
        for node in nodes:
            journal.steals(node, share)
            if still:
                self.power.halt(node)

        def give_back() -> None:
            for cores, count in before:
                cores.change(count)
            for node in nodes:
                journal.steals(node, 0)
                if still:
                    self.power.resume(node)

        return give_back
