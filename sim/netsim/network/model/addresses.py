"""Assigns IP addresses to VIPs, load balancers and tasks.

Within a subnet, addresses are assigned in ascending order: gateway, VIPs, load balancers, tasks,
standalone containers.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from functools import cache

from netsim.core.grouping import group_by_key
from netsim.network.drivers.ipam import (
    AddressPool,
    address_to_int,
    int_to_address,
)
from netsim.network.model.entities import (
    GWBRIDGE_NAME,
    DeployedNetwork,
    SwarmNode,
    Task,
)
from netsim.network.model.problems import ModelProblems
from netsim.scenario.schema.attachments import get_static_address
from netsim.scenario.schema.services import ServiceSpec


def create_address_pool(
    deployed_network: DeployedNetwork, static_addresses: Iterable[str] = ()
) -> AddressPool:
    """Create a pool for a network's subnets, with the gateways and static addresses reserved."""
    ranges = deployed_network.address_ranges
    taken = {*(first for first, _ in ranges), *map(address_to_int, static_addresses)}
    return AddressPool(ranges, taken, serial=deployed_network.driver.scope == "swarm")


class _SubnetAllocator:
    """Allocates IP addresses from one subnet, and records how many were requested in total."""

    def __init__(
        self, deployed_network: DeployedNetwork, members: Iterable[Task], node: str = ""
    ) -> None:
        self.network = deployed_network
        self.node = node
        containers = [task for task in members if task.service is None]
        self.static_addresses = {
            task.name: address
            for task in containers
            if (address := _static_address(task, deployed_network.name))
        }
        self.pool = create_address_pool(deployed_network, self.static_addresses.values())
        deployed_network.pools[node] = self.pool
        # The gateways have addresses too.
        deployed_network.requested_address_counts[node] = self.pool.size - self.pool.free_count

    def allocate(self, count: int) -> list[str | None]:
        """Return the next `count` addresses, padded with None if the subnet runs out."""
        self.network.requested_address_counts[self.node] += count
        addresses = self.pool.allocate_many(count)
        return [*map(int_to_address, addresses), *[None] * (count - len(addresses))]


@dataclass
class AddressAssigner:
    """Assigns the initial IP addresses of all networks.

    Attributes:
        deployed_networks: The networks by name. Their VIPs and load balancers are filled in.
        nodes: All nodes by name.
        services_using_routing_mesh: The services that publish a port through the routing mesh.
        ingress_network: The name of the ingress network.
        is_swarm_mode: Whether VIPs and load balancers exist.
        tasks_without_address: Names of the tasks for which a subnet had no address left.
        full_subnet_node_by_network: The node whose subnet is full ("" for a shared one), by network
            name.
    """

    deployed_networks: dict[str, DeployedNetwork]
    nodes: dict[str, SwarmNode]
    services_using_routing_mesh: set[str]
    ingress_network: str
    is_swarm_mode: bool
    tasks_without_address: set[str] = field(default_factory=set)
    full_subnet_node_by_network: dict[str, str] = field(default_factory=dict)

    def assign(self, tasks: Iterable[Task]) -> None:
        """Assign addresses to the tasks and to the VIPs and load balancers that they need."""
        members: dict[str, list[Task]] = {name: [] for name in self.deployed_networks}
        # The tasks of a service usually have the same networks.
        networks_of = cache(attached_networks)
        for task in tasks:
            ingress = (
                self.ingress_network if task.service in self.services_using_routing_mesh else None
            )
            for name in networks_of(task.networks, task.gateway_network, ingress):
                members[name].append(task)
        for deployed_network in self.deployed_networks.values():
            if deployed_network.subnet and deployed_network.driver.has_subnet_per_node:
                self._assign_from_per_node_subnets(deployed_network, members[deployed_network.name])
            elif deployed_network.subnet:
                self._assign_shared_subnet(deployed_network, members[deployed_network.name])

    def report_full_subnets(self, problems: ModelProblems) -> None:
        """Report each subnet that ran out of addresses."""
        for name, node in self.full_subnet_node_by_network.items():
            deployed_network = self.deployed_networks[name]
            is_declared = name in problems.scenario.networks
            needed = deployed_network.requested_address_counts[node]
            # The network and broadcast addresses cannot be assigned.
            prefix = 32 - (needed + 1).bit_length()
            help = (
                f'set "subnet" to a /{prefix} ({2 ** (32 - prefix) - 2} addresses) or a larger one'
            )
            part = f"subnet {' + '.join(deployed_network.subnets)}"
            if ip_ranges := deployed_network.spec.ip_ranges:
                part = f"IP range {' + '.join(ip_ranges)}"
                help = f'enlarge "ip_ranges" to a /{prefix}, or remove it'
            elif not is_declared:
                help = f'set "swarm.default_addr_pool_mask_length" to {prefix} or less'
            problems.report(
                ("networks", name) if is_declared else ("swarm", "default_addr_pool_mask_length"),
                "SUBNET_FULL",
                f'network "{name}" needs {needed} IP addresses'
                + (node and f' on node "{node}"')
                + f", but its {part} has only {deployed_network.address_count}",
                help,
            )

    def _assign_from_per_node_subnets(
        self, deployed_network: DeployedNetwork, members: list[Task]
    ) -> None:
        for node, tasks in group_by_key((task.node.name, task) for task in members).items():
            allocator = _SubnetAllocator(deployed_network, tasks, node)
            if deployed_network.name == GWBRIDGE_NAME:
                allocator.allocate(1)  # The ingress sandbox has the address after the gateway's.
            self._assign_to_tasks(allocator, tasks)

    def _assign_shared_subnet(self, deployed_network: DeployedNetwork, members: list[Task]) -> None:
        allocator = _SubnetAllocator(deployed_network, members)
        unserved: set[str] = set()
        requests = list(self._iter_vip_and_lb_address_requests(deployed_network, members))
        addresses = allocator.allocate(len(requests))
        for (table, owner), address in zip(requests, addresses, strict=True):
            if address is None:
                self.full_subnet_node_by_network[deployed_network.name] = ""
                unserved.add(owner)
            else:
                table[owner] = address
        # A task cannot start without its service's VIP and its node's load balancer.
        blocked = {
            task.name for task in members if task.service in unserved or task.node.name in unserved
        }
        allocator.allocate(len(blocked - allocator.static_addresses.keys()))  # Only counts them.
        self.tasks_without_address |= blocked
        self._assign_to_tasks(allocator, [task for task in members if task.name not in blocked])

    def _iter_vip_and_lb_address_requests(
        self, deployed_network: DeployedNetwork, members: list[Task]
    ) -> Iterator[tuple[dict[str, str], str]]:
        """Yield a (dictionary, name) pair for each service VIP and node load balancer on a network.

        The caller allocates an IP address and stores it in the dictionary under that name.
        """
        if not deployed_network.driver.has_load_balancer or not self.is_swarm_mode:
            return
        for service in dict.fromkeys(
            task.service for task in members if task.service and _has_vip(task)
        ):
            deployed_network.requested_vip_count += 1
            yield deployed_network.vips, service
        nodes_with_tasks = {task.node.name for task in members}
        # Every node takes part in the routing mesh, even if it runs no task.
        is_on_all_nodes = (
            deployed_network.name == self.ingress_network and self.services_using_routing_mesh
        )
        for node in self.nodes:
            if node in nodes_with_tasks or is_on_all_nodes:
                deployed_network.requested_load_balancer_count += 1
                yield deployed_network.load_balancer_ips, node

    def _assign_to_tasks(self, allocator: _SubnetAllocator, tasks: list[Task]) -> None:
        static = allocator.static_addresses
        dynamic = iter(allocator.allocate(sum(task.name not in static for task in tasks)))
        for task in tasks:
            address = static.get(task.name) or next(dynamic)
            if address is None:
                self.full_subnet_node_by_network[allocator.network.name] = allocator.node
                self.tasks_without_address.add(task.name)
            else:
                task.addresses[allocator.network.name] = address


def attached_networks(
    networks: tuple[str, ...], gateway_network: str | None, ingress_network: str | None
) -> set[str]:
    """Return the names of all networks that a task is attached to.

    These are its own `networks`, the network of its default route (`gateway_network`) and the
    routing mesh's network (`ingress_network`). The last two are None if the task has none.
    """
    return {*networks, *filter(None, (ingress_network, gateway_network))}


def _static_address(container: Task, network: str) -> str | None:
    """Return the `ipv4_address` that a standalone container requests on a network, if any."""
    addresses = (get_static_address(name) for name in container.networks if name == network)
    return next(filter(None, addresses), None)


def _has_vip(task: Task) -> bool:
    return isinstance(task.spec, ServiceSpec) and task.spec.endpoint_mode == "vip"
