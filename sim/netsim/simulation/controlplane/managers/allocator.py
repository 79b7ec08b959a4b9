"""Who has which address: the managers' allocator for networks of the swarm, each node's own for those of one node.

A task has its addresses before it has a node, and keeps them until the managers know that it has ended. So the tasks of a
node that is down keep theirs until it is back, or is given up after a day, whoever replaces them. A node on which a
network has tasks has a balancer there with an address, from the first of them until the last has ended. What finds no
address waits until something is given back (swarmkit's manager/allocator/network.go; libnetwork's cnmallocator).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING

from netsim.network.build import task_networks
from netsim.network.drivers.ipam import AddressPool, address_to_int, int_to_address
from netsim.network.drivers.registry import GWBRIDGE
from netsim.network.model.addresses import create_address_pool
from netsim.network.model.entities import NetworkPlan
from netsim.simulation.controlplane.managers.store import TaskRow

if TYPE_CHECKING:
    from netsim.simulation.controlplane.swarm import Swarm

#: A network, and the node if each gives out the addresses by itself, else "".
Place = tuple[str, str]


class Allocator:
    """Addresses as numbers. ``held``: by network of the swarm, of tasks that have not ended for all that the managers know;
    ``here``: by network of a node, of containers there; ``balancers``: of nodes. ``waiting``: tasks for which there was none."""

    def __init__(self, swarm: Swarm) -> None:
        self.swarm = swarm
        self.model = swarm.model
        self.held: dict[TaskRow, dict[str, int]] = {}
        self.here: dict[TaskRow, dict[Place, int]] = {}
        self.waiting: list[TaskRow] = []
        self.balancers: dict[tuple[str, int], int] = {}
        self._pools: dict[Place, AddressPool] = {}
        self._tasks: Counter[tuple[str, int]] = Counter()  # on a network and a node
        self._placed: set[TaskRow] = set()
        self._lacking: dict[tuple[str, int], None] = {}  # balancers that found no address
        self._joined: dict[tuple[str, int], tuple[NetworkPlan, ...]] = {}
        for name, plan in self.model.networks.items():
            if plan.driver.has_load_balancer:
                for node, address in plan.load_balancer_ips.items():
                    self.balancers[name, self.model.nodes[node].index] = address_to_int(address)
        for task in self.model.containers.values():
            self._tasks.update((name, task.node.index) for name in task.addresses)
        if any(port.mode == "ingress" for port in self.model.ports):
            self._tasks.update(
                (self.model.ingress_network, node.index) for node in self.model.nodes.values()
            )

    def adopt(self, tasks: Sequence[TaskRow], names: Iterable[str]) -> None:
        """Tasks of a service that run when the clock starts have the addresses that the model gave them."""
        plans = self._networks(tasks[0])
        shared = [plan.name for plan in plans if plan.driver.scope == "swarm"]
        own = [plan for plan in plans if plan.driver.scope != "swarm"]
        for task, name in zip(tasks, names, strict=True):
            given = self.model.tasks[name].addresses
            self.held[task] = {
                name: address_to_int(given[name]) for name in shared if name in given
            }
            self.here[task] = {
                self._place(p, task): address_to_int(given[p.name]) for p in own if p.name in given
            }
        here = Counter(task.node for task in tasks if task.node is not None)
        for plan in plans:
            if plan.driver.has_load_balancer:
                self._tasks.update({(plan.name, node): count for node, count in here.items()})
        self._placed.update(tasks)

    def submit(self, task: TaskRow) -> None:
        """A new task: to the scheduler, as soon as it has an address on each network of the swarm."""
        if self._allocate(task):
            self.swarm.scheduler.submit(task)
        else:
            self.waiting.append(task)
            self.swarm.obstacles.starves(task)

    def placed(self, task: TaskRow) -> None:
        """A task has a node, which needs a balancer on each network of it."""
        self._placed.add(task)
        for key in self._members(task):
            self._tasks[key] += 1
            self._balancer(key)

    def lacks(self, task: TaskRow) -> bool:
        """Whether its node has no balancer on one of its networks yet, for which its agent waits."""
        return any(key in self._lacking for key in self._members(task))

    def release(self, task: TaskRow) -> None:
        """The managers know that a task has ended, or is not wanted before it has a node."""
        if task in self.waiting:
            self.waiting.remove(task)
        addresses = self.held.pop(task, None)
        if addresses is None:
            return
        for name, number in addresses.items():
            self._pool((name, "")).release(number)
        if task in self._placed:
            self._placed.remove(task)
            for key in self._members(task):
                self._tasks[key] -= 1
                self._balancer(key)
        self._retry()

    def full(self, task: TaskRow) -> tuple[str, int] | None:
        """The first network of a task that has no address left, and how many it has; None if there is room on all."""
        for plan in self._networks(task):
            shared = plan.driver.scope == "swarm"
            if not shared and task.node is None:
                continue
            pool = self._pool((plan.name, "") if shared else self._place(plan, task))
            if pool.is_full:
                return plan.name, pool.last - pool.first + 1
        return None

    def enter(self, task: TaskRow) -> bool:
        """A container is started: its node gives it an address on each network of its own. False: there is none left."""
        addresses = self.here[task] = {}
        for plan in self._networks(task):
            if plan.driver.scope != "swarm":
                place = self._place(plan, task)
                number = self._pool(place).allocate()
                if number is None:
                    self.leave(task)
                    return False
                addresses[place] = number
        return True

    def leave(self, task: TaskRow) -> None:
        """A container's sandbox is gone, and with it what its node gave it."""
        for place, number in self.here.pop(task, {}).items():
            self._pool(place).release(number)

    def addresses(self, task: TaskRow) -> dict[str, str]:
        """Those of a container that is being started, by network."""
        shared = {name: int_to_address(number) for name, number in self.held[task].items()}
        return shared | {
            place[0]: int_to_address(number) for place, number in self.here[task].items()
        }

    def _retry(self) -> None:
        waiting, self.waiting = self.waiting, []
        for task in waiting:
            if self._allocate(task):
                self.swarm.scheduler.submit(task)
            else:
                self.waiting.append(task)
        for key in list(self._lacking):
            self._balancer(key)

    def _allocate(self, task: TaskRow) -> bool:
        """All of its addresses on networks of the swarm, or none."""
        addresses: dict[str, int] = {}
        for plan in self._networks(task):
            if plan.driver.scope == "swarm":
                number = self._pool((plan.name, "")).allocate()
                if number is None:
                    for name, given in addresses.items():
                        self._pool((name, "")).release(given)
                    return False
                addresses[plan.name] = number
        self.held[task] = addresses
        return True

    def _pool(self, place: Place) -> AddressPool:
        """What is left of a network, or of its part on a node, in this replication."""
        if place not in self._pools:
            plan = self.model.networks[place[0]]
            given = plan.pools.get(place[1])
            pool = self._pools[place] = create_address_pool(plan) if given is None else given.copy()
            if given is None and plan.name == GWBRIDGE:
                pool.allocate()  # the mesh's sandbox has the first one on each node
        return self._pools[place]

    def _balancer(self, key: tuple[str, int]) -> None:
        """A node's balancer on a network comes with the first task there, and goes with the last."""
        if self._tasks[key] and key not in self.balancers:
            number = self._pool((key[0], "")).allocate()
            if number is None:
                self._lacking[key] = None
            else:
                self.balancers[key] = number
                self._lacking.pop(key, None)
        elif not self._tasks[key]:
            self._lacking.pop(key, None)
            if key in self.balancers:
                self._pool((key[0], "")).release(self.balancers.pop(key))

    def _members(self, task: TaskRow) -> Iterator[tuple[str, int]]:
        assert task.node is not None
        return (
            (plan.name, task.node) for plan in self._networks(task) if plan.driver.has_load_balancer
        )

    def _place(self, plan: NetworkPlan, task: TaskRow) -> Place:
        if not plan.driver.has_subnet_per_node:
            return plan.name, ""
        assert task.node is not None
        return plan.name, self.swarm.underlay.names[task.node]

    def _networks(self, task: TaskRow) -> tuple[NetworkPlan, ...]:
        key = task.service, task.version
        if key not in self._joined:
            names, _ = task_networks(self.model, task.service, task.spec)
            self._joined[key] = tuple(self.model.networks[name] for name in names)
        return self._joined[key]
