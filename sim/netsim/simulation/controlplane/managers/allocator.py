"""IP address management: by the managers for swarm networks, and by each node for local networks.

A task gets its addresses before it is scheduled and keeps them until the managers know that it
has ended. The tasks of a down node therefore keep theirs until the node returns, or until they
are orphaned after a day. A node also needs one address for its load balancer on each network where
it has tasks. Tasks and load balancers wait if no address is free (SwarmKit
manager/allocator/network.go, libnetwork cnmallocator).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Sequence

from netsim.network.build import find_new_task_networks
from netsim.network.drivers.ipam import AddressPool, address_to_int, int_to_address
from netsim.network.drivers.registry import GWBRIDGE_NAME
from netsim.network.model.addresses import create_address_pool
from netsim.network.model.entities import DeployedNetwork
from netsim.simulation.controlplane.managers.store import StoredTask
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext

#: A network name, and a node name if each node has its own pool (otherwise "").
AddressPoolKey = tuple[str, str]
#: A network name and a node index.
LoadBalancerKey = tuple[str, int]


class AddressAllocator(SwarmComponent):
    """Allocates IP addresses, represented as integers, to tasks and load balancers.

    Attributes:
        swarm_addresses: Each task's addresses on swarm-scoped networks, by network.
        local_addresses: Each container's addresses on node-local networks.
        balancer_addresses: The address of each node's load balancer on each network.
        waiting_tasks: The tasks for which no address was free.
        on_balancer_change: Receives each load balancer that has got or lost its address.
    """

    def __init__(self, context: SwarmContext) -> None:
        super().__init__(context)
        model = self.model
        self.swarm_addresses: dict[StoredTask, dict[str, int]] = {}
        self.local_addresses: dict[StoredTask, dict[str, int]] = {}
        self.balancer_addresses = {
            (name, model.nodes[node].index): address_to_int(address)
            for name, network in model.networks.items()
            if network.driver.has_load_balancer
            for node, address in network.load_balancer_ips.items()
        }
        self.waiting_tasks: list[StoredTask] = []
        self.on_balancer_change: Callable[[LoadBalancerKey], None] = lambda key: None
        self._waiting_balancers: dict[LoadBalancerKey, None] = {}  # An ordered set.
        self._pools: dict[AddressPoolKey, AddressPool] = {}
        self._balancer_users: Counter[LoadBalancerKey] = Counter()
        self._scheduled_tasks: set[StoredTask] = set()
        self._networks_by_version: dict[tuple[str, int], list[DeployedNetwork]] = {}
        for task in model.containers.values():
            self._balancer_users.update((name, task.node.index) for name in task.addresses)
        if any(port.mode == "ingress" for port in model.ports):
            self._balancer_users.update(
                (model.ingress_network, node.index) for node in model.nodes.values()
            )

    def adopt_initial_tasks(self, tasks: Sequence[StoredTask], names: Iterable[str]) -> None:
        """Record the IP addresses of a service's tasks that run when the simulation starts.

        These addresses were assigned when the model was built. `names` has each task's key in
        `model.tasks`, in the same order as `tasks`.
        """
        networks = self._get_networks(tasks[0])
        swarm_scoped = [network.name for network in networks if network.driver.scope == "swarm"]
        local = [network.name for network in networks if network.driver.scope != "swarm"]
        for task, name in zip(tasks, names, strict=True):
            given = self.model.tasks[name].addresses
            self.swarm_addresses[task] = {
                n: address_to_int(given[n]) for n in swarm_scoped if n in given
            }
            self.local_addresses[task] = {n: address_to_int(given[n]) for n in local if n in given}
        counts = Counter(task.node for task in tasks if task.node is not None)
        for network in networks:
            if network.driver.has_load_balancer:
                self._balancer_users.update({(network.name, k): n for k, n in counts.items()})
        self._scheduled_tasks.update(tasks)

    def allocate(self, task: StoredTask) -> bool:
        """Try to give a task an IP address on each of its swarm networks.

        Returns True on success. If a network has no free address, the task is added to
        `waiting_tasks` and the result is False.
        """
        is_allocated = self._allocate_addresses(task, "swarm", self.swarm_addresses)
        if not is_allocated:
            self.waiting_tasks.append(task)
        return is_allocated

    def _allocate_addresses(
        self, task: StoredTask, scope: str, addresses_by_task: dict[StoredTask, dict[str, int]]
    ) -> bool:
        """Give a task an address on all of its networks of one scope, or on none of them."""
        addresses: dict[str, int] = {}
        for network in self._get_networks(task):
            if network.driver.scope == scope:
                address = self._get_pool(network.name, task.node).allocate()
                if address is None:
                    self._return_to_pools(addresses, task.node)
                    return False
                addresses[network.name] = address
        addresses_by_task[task] = addresses
        return True

    def attach_node_to_task_networks(self, task: StoredTask) -> None:
        """Make sure that a scheduled task's node has a load balancer on the task's networks."""
        self._scheduled_tasks.add(task)
        for key in self.list_load_balancer_keys(task):
            self._balancer_users[key] += 1
            self._update_load_balancer_address(key)

    def is_load_balancer_awaiting_address(self, task: StoredTask) -> bool:
        """Return whether a task is blocked because its node's load balancer has no IP address.

        A node needs one address for its load balancer on each overlay network that it uses.
        """
        return any(key in self._waiting_balancers for key in self.list_load_balancer_keys(task))

    def release(self, task: StoredTask) -> list[StoredTask]:
        """Free the IP addresses that a task has on swarm networks.

        Returns the tasks that were waiting for an address and have now received one.
        """
        if task in self.waiting_tasks:
            self.waiting_tasks.remove(task)
        if task not in self.swarm_addresses:
            return []
        self._return_to_pools(self.swarm_addresses.pop(task))
        if task in self._scheduled_tasks:
            self._scheduled_tasks.remove(task)
            for key in self.list_load_balancer_keys(task):
                self._balancer_users[key] -= 1
                self._update_load_balancer_address(key)
        waiting, self.waiting_tasks = self.waiting_tasks, []
        unblocked = [other for other in waiting if self.allocate(other)]
        for key in list(self._waiting_balancers):
            self._update_load_balancer_address(key)
        return unblocked

    def find_exhausted_network(self, task: StoredTask) -> tuple[str, int] | None:
        """Find the first of a task's networks that has no free IP address.

        Returns the network's name and its total number of addresses, or None if no network is full.
        """
        for network in self._get_networks(task):
            if network.driver.scope == "swarm" or task.node is not None:
                pool = self._get_pool(network.name, task.node)
                if pool.is_full:
                    return network.name, pool.size
        return None

    def allocate_node_local_addresses(self, task: StoredTask) -> bool:
        """Give a task's container an IP address on each node-local network, such as a bridge.

        Returns False, and allocates nothing, if one of the networks has no free address.
        """
        return self._allocate_addresses(task, "node", self.local_addresses)

    def release_node_local_addresses(self, task: StoredTask) -> None:
        """Free a removed container's IP addresses on node-local networks, such as bridges."""
        self._return_to_pools(self.local_addresses.pop(task, {}), task.node)

    def format_addresses(self, task: StoredTask) -> dict[str, str]:
        """Return all addresses of a started container in dotted notation, by network."""
        addresses = self.swarm_addresses[task] | self.local_addresses[task]
        return {network: int_to_address(address) for network, address in addresses.items()}

    def _return_to_pools(self, addresses: dict[str, int], node: int | None = None) -> None:
        for network, address in addresses.items():
            self._get_pool(network, node).release(address)

    def _get_pool(self, network_name: str, node: int | None = None) -> AddressPool:
        """Return the IP address pool of a network, copying it from the model on first use.

        If each node has its own subnet, as for a bridge, `node` selects the pool.
        """
        network = self.model.networks[network_name]
        node_name = ""
        if node is not None and network.driver.has_subnet_per_node:
            node_name = self.underlay.names[node]
        key = network_name, node_name
        if key not in self._pools:
            initial = network.pools.get(node_name)
            self._pools[key] = create_address_pool(network) if initial is None else initial.copy()
            if initial is None and network_name == GWBRIDGE_NAME:
                self._pools[key].allocate()  # The ingress sandbox has the first address.
        return self._pools[key]

    def _update_load_balancer_address(self, key: LoadBalancerKey) -> None:
        """Allocate or free the IP address of a node's load balancer on one network.

        The load balancer needs an address as long as any task on the node uses the network.
        """
        if not self._balancer_users[key]:
            self._waiting_balancers.pop(key, None)
            if key in self.balancer_addresses:
                self._get_pool(key[0]).release(self.balancer_addresses.pop(key))
                self.on_balancer_change(key)
        elif key not in self.balancer_addresses:
            address = self._get_pool(key[0]).allocate()
            if address is None:
                self._waiting_balancers[key] = None
            else:
                self.balancer_addresses[key] = address
                self._waiting_balancers.pop(key, None)
                self.on_balancer_change(key)

    def list_load_balancer_keys(self, task: StoredTask) -> list[LoadBalancerKey]:
        """Return the load balancers that a scheduled task needs on its node."""
        assert task.node is not None
        return [
            (net.name, task.node)
            for net in self._get_networks(task)
            if net.driver.has_load_balancer
        ]

    def _get_networks(self, task: StoredTask) -> list[DeployedNetwork]:
        key = task.service, task.spec_version
        if key not in self._networks_by_version:
            names, _ = find_new_task_networks(self.model, task.service, task.spec)
            self._networks_by_version[key] = [self.model.networks[name] for name in names]
        return self._networks_by_version[key]
