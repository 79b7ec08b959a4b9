"""What it costs a node that services are on its overlay networks.

The first task of a network on a node brings the network there, with a balancer of its own (MB libnetwork/controller.go NewNetwork). Of each service dockerd then
makes the rules that mark packets to its virtual address, one service after the other (libnetwork/service_common.go addServiceBinding holds the network's lock), and
so it does whenever a service comes up that had no task before. Until its turn a service has neither name nor address on that node. Before 24.0 each takes a new
process of dockerd, and that is what attaching to a network with hundreds of services costs.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Generator, Iterator
from typing import TYPE_CHECKING

import numpy as np
import simpy

from netsim.core.arrays import Ints
from netsim.simulation.controlplane.managers.store import TaskRow

if TYPE_CHECKING:
    from netsim.simulation.controlplane.swarm import Swarm

#: A node and a service.
Key = tuple[int, str]


class Bindings:
    """``waiting``: of each node's dockerd, the services whose turn comes, and their tasks of which it has heard meanwhile."""

    def __init__(self, swarm: Swarm) -> None:
        self.swarm = swarm
        self.waiting: dict[Key, list[TaskRow]] = {}
        self.turns: dict[int, deque[tuple[str, int]]] = {}

    @property
    def busy(self) -> bool:
        """Whether some node that runs does not have all services yet of which it has heard."""
        return any(self.swarm.underlay.lives(node) for node, _ in self.waiting)

    def restarted(self, node: int) -> None:
        """The daemon of a node starts anew, and knows what it hears then."""
        for key in [key for key in self.waiting if key[0] == node]:
            del self.waiting[key]

    def joins(self, task: TaskRow, node: int) -> Generator[simpy.Event, object, None]:
        """A task is prepared on a node, which gets the networks that it does not have."""
        engine = self.swarm.engines[node]
        for network in self.swarm.traffic.joins(node, task.spec.networks):
            yield from self.swarm.agents.works(node, "network", engine.network_work_ps)
            for service, tasks in self._strangers(network, node):
                for other in tasks:
                    self.swarm.journal.hides(other, node)
                self._turn(node, service, tasks, 1)

    def ready(self, task: TaskRow, nodes: Ints) -> Ints:
        """Of nodes that hear of a task, those that can send to it at once. The others do when the rules of its service are made."""
        if task.spec.endpoint_mode != "vip" or not task.spec.networks:
            return nodes
        here = self.swarm.journal.backends[task.service][nodes]
        if np.count_nonzero(here) == len(here):
            return nodes
        new = here == 0
        for node in nodes[new].tolist():
            key = node, task.service
            if key in self.waiting:
                self.waiting[key].append(task)
            elif networks := self._networks(task, node):
                self._turn(node, task.service, [task], networks)
            else:
                new[nodes == node] = False
        at_once: Ints = nodes[~new]
        return at_once

    def _networks(self, task: TaskRow, node: int) -> int:
        """On how many networks of a task a node is."""
        members = self.swarm.traffic.tables.nodes
        return sum(node in members.get(network, ()) for network in task.spec.networks)

    def _strangers(self, network: str, node: int) -> Iterator[tuple[str, list[TaskRow]]]:
        """The services of a network that a node reaches in no other way, and their tasks that it is to know."""
        for name, service in self.swarm.services.items():
            spec = service.spec
            if (
                network not in spec.networks
                or spec.endpoint_mode != "vip"
                or (node, name) in self.waiting
            ):
                continue
            if any(port.mode == "ingress" for port in spec.ports):
                continue
            tasks = [task for task in service.tasks if self.swarm.journal.has(task, node)]
            if tasks and self._networks(tasks[0], node) == 1:
                yield name, tasks

    def _turn(self, node: int, service: str, tasks: list[TaskRow], networks: int) -> None:
        """The rules of a service are made after those of the services before it."""
        self.waiting[node, service] = list(tasks)
        if node in self.turns:
            self.turns[node].append((service, networks))
        else:
            self.turns[node] = deque([(service, networks)])
            self.swarm.env.process(self._run(node))

    def _run(self, node: int) -> Generator[simpy.Event, object, None]:
        turns, work_ps = self.turns[node], self.swarm.engines[node].service_work_ps
        while turns:
            service, networks = turns.popleft()
            yield from self.swarm.agents.works(node, "service", networks * work_ps)
            for task in self.waiting.pop((node, service), ()):
                self.swarm.journal.shows(task, node)
        del self.turns[node]
