"""The address plan: subnets of all networks, VIPs, load balancers, tasks.

Swarm's pool is cut into subnets, ingress first, then the overlays in order; local networks take Docker's
local pools, docker0 first, docker_gwbridge second. Addresses are given out upwards: gateway, virtual
addresses, load balancers, tasks, containers.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from ipaddress import IPv4Network, collapse_addresses

from netsim.network.drivers.ipam import (
    AddressPool,
    address_to_int,
    int_to_address,
    usable_address_count,
    usable_address_range,
)
from netsim.network.drivers.registry import PREDEFINED_NETWORKS
from netsim.network.model.entities import GWBRIDGE, INGRESS, NetworkPlan, SwarmNode, Task
from netsim.network.model.problems import ModelProblems
from netsim.scenario.schema.attachments import get_static_address
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import ServiceSpec

#: Docker's local pools behind docker0's and docker_gwbridge's: 172.19 to 172.31 as /16, 192.168 as /20.
LOCAL_SUBNETS = (
    *(IPv4Network(f"172.{i}.0.0/16") for i in range(19, 32)),
    *IPv4Network("192.168.0.0/16").subnets(new_prefix=20),
)


def plan_networks(scenario: Scenario, problems: ModelProblems) -> dict[str, NetworkPlan]:
    """All networks with their subnets and gateways; no other address is given out yet."""
    mesh = ingress_network_name(scenario)
    known = {**PREDEFINED_NETWORKS, **scenario.networks}
    plans = {
        name: NetworkPlan(name, network, str(network.subnet) if network.subnet else "")
        for name, network in known.items()
        if name != INGRESS or mesh == INGRESS
    }
    taken = [IPv4Network(plan.subnet) for plan in plans.values() if plan.subnet]
    swarm = scenario.swarm
    pools = {
        "swarm": _unused_subnets(
            _split_pools(swarm.default_addr_pool, swarm.default_addr_pool_mask_length), taken
        ),
        "node": _unused_subnets(iter(LOCAL_SUBNETS), taken),
    }
    # Without swarm mode there is no network of the mesh, which would take the first subnet.
    last = INGRESS if scenario.cluster_store is not None else ""
    for name, plan in sorted(plans.items(), key=lambda one: one[0] == last):
        if not plan.driver.has_addresses:
            continue
        if not plan.subnet:
            subnet_found = next(pools[plan.driver.scope], None)
            if subnet_found is None:
                path = (
                    ("networks", name)
                    if name in scenario.networks
                    else ("swarm", "default_addr_pool")
                )
                help = "give it, or others, a subnet of its own" if path[0] == "networks" else None
                problems.add(
                    path, "POOL_EMPTY", f"a free subnet for {name}", "none left in the pool", help
                )
                continue
            plan.subnet = str(subnet_found)
        plan.gateway = int_to_address(usable_address_range(IPv4Network(plan.subnet))[0])
    return plans


def ingress_network_name(scenario: Scenario) -> str:
    """The network of the routing mesh: the scenario's own, or the one that Docker makes."""
    return next((name for name, network in scenario.networks.items() if network.ingress), INGRESS)


def _split_pools(pools: Iterable[str], mask: int) -> Iterator[IPv4Network]:
    for pool in collapse_addresses(IPv4Network(pool) for pool in pools):
        if pool.prefixlen <= mask:
            yield from pool.subnets(new_prefix=mask)


def _unused_subnets(
    subnets: Iterator[IPv4Network], taken: list[IPv4Network]
) -> Iterator[IPv4Network]:
    return (subnet for subnet in subnets if not any(subnet.overlaps(other) for other in taken))


def create_address_pool(plan: NetworkPlan, fixed: Iterable[str] = ()) -> AddressPool:
    """A network's addresses, or those of its part on one node, without the gateway's and those in ``fixed``."""
    taken = {address_to_int(plan.gateway), *map(address_to_int, fixed)}
    return AddressPool(plan.subnet, taken, serial=plan.driver.scope == "swarm")


class SubnetAllocator:
    """Gives out the addresses of one network, or of its part on one node, upwards; fixed ones are kept free."""

    def __init__(self, plan: NetworkPlan, members: Iterable[Task], node: str = "") -> None:
        self.plan = plan
        self.node = node
        #: By container, the address that it asks for.
        self.fixed = {
            task.name: address
            for task in members
            if task.service is None and (address := _static_address(task, plan.name))
        }
        self.pool = plan.pools[node] = create_address_pool(plan, self.fixed.values())
        plan.requested_counts[node] = 1 + len(self.fixed)  # with the gateway's

    def give(self, count: int) -> list[str | None]:
        """The next addresses; None for each that is wanted when the subnet is used up."""
        self.plan.requested_counts[self.node] += count
        numbers = self.pool.allocate_many(count)
        return [*map(int_to_address, numbers), *[None] * (count - len(numbers))]


class AddressAssigner:
    """Who gets which address. ``starved``: tasks that get none, since their subnet is used up."""

    def __init__(
        self,
        plans: dict[str, NetworkPlan],
        nodes: dict[str, SwarmNode],
        meshed: set[str],
        mesh: str,
        balanced: bool = True,
    ) -> None:
        """``meshed``: services with a port in the routing mesh, which is the network ``mesh``. ``balanced``: whether there
        are load balancers at all, which belong to swarm mode."""
        self.plans, self.nodes, self.meshed, self.mesh = plans, nodes, meshed, mesh
        self.balanced = balanced
        self.starved: set[str] = set()
        self.full: dict[str, str] = {}

    def give(self, tasks: Iterable[Task]) -> None:
        """Fill in VIPs, balancers and the tasks' addresses."""
        members: dict[str, list[Task]] = {name: [] for name in self.plans}
        alike: dict[
            tuple[Collection[str], str | None, bool], set[str]
        ] = {}  # tasks of a service mostly are
        for task in tasks:
            key = (task.networks, task.gateway_network, task.service in self.meshed)
            if key not in alike:
                alike[key] = attached_networks(
                    task.networks, task.gateway_network, self.mesh if key[2] else None
                )
            for name in alike[key]:
                members[name].append(task)
        for plan in self.plans.values():
            if plan.subnet and plan.driver.has_subnet_per_node:
                self._by_node(plan, members[plan.name])
            elif plan.subnet:
                self._shared(plan, members[plan.name])

    def tell(self, problems: ModelProblems) -> None:
        """One problem for each subnet that is used up."""
        for name, where in self.full.items():
            own = name in problems.scenario.networks
            path = ("networks", name) if own else ("swarm", "default_addr_pool_mask_length")
            help = (
                "give the network a larger subnet"
                if own
                else "set swarm.default_addr_pool_mask_length: 20"
            )
            space = f"room for {usable_address_count(self.plans[name].subnet)}"
            problems.add(path, "SUBNET_FULL", f"room for all addresses of {where}", space, help)

    def _by_node(self, plan: NetworkPlan, members: list[Task]) -> None:
        by_node: dict[str, list[Task]] = {}
        for task in members:
            by_node.setdefault(task.node.name, []).append(task)
        for node, here in by_node.items():
            giver = SubnetAllocator(plan, here, node)
            if plan.name == GWBRIDGE:
                giver.give(1)  # the ingress sandbox takes the first address after the gateway
            self._tasks(giver, here, f"{plan.name} on {node}")

    def _shared(self, plan: NetworkPlan, members: list[Task]) -> None:
        giver = SubnetAllocator(plan, members)
        without: set[str] = set()
        wanting = list(self._infrastructure(plan, members))
        for (into, key), address in zip(wanting, giver.give(len(wanting)), strict=True):
            if address is None:
                self.full[plan.name] = plan.name
                without.add(key)
            else:
                into[key] = address
        cut_off = {
            task.name for task in members if task.service in without or task.node.name in without
        }
        giver.give(len(cut_off - giver.fixed.keys()))  # they count as wanted; none is left
        self.starved |= cut_off
        self._tasks(giver, [task for task in members if task.name not in cut_off], plan.name)

    def _infrastructure(
        self, plan: NetworkPlan, members: list[Task]
    ) -> Iterator[tuple[dict[str, str], str]]:
        """Virtual addresses of services and load balancers of nodes: where to put them, and for whom."""
        if not plan.driver.has_load_balancer or not self.balanced:
            return
        for service in dict.fromkeys(
            task.service for task in members if task.service and _has_vip(task)
        ):
            yield plan.vips, service
        present = {task.node.name for task in members}
        for node in self.nodes:
            # Every node takes part in the mesh, with or without a task.
            if node in present or (plan.name == self.mesh and self.meshed):
                yield plan.load_balancer_ips, node

    def _tasks(self, giver: SubnetAllocator, tasks: list[Task], where: str) -> None:
        network, fixed = giver.plan.name, giver.fixed
        given = iter(giver.give(sum(task.name not in fixed for task in tasks)))
        for task in tasks:
            address = fixed.get(task.name) or next(given)
            if address is None:
                self.full[network] = where
                self.starved.add(task.name)
            else:
                task.addresses[network] = address


def attached_networks(networks: Iterable[str], egress: str | None, mesh: str | None) -> set[str]:
    """All networks of a task: its own, the mesh's if it publishes there, and the one of its default route."""
    return {*networks, *(name for name in (mesh, egress) if name is not None)}


def _static_address(container: Task, network: str) -> str | None:
    """The address that a container asks for on a network, as tasks of services cannot."""
    return next(
        filter(None, (get_static_address(name) for name in container.networks if name == network)),
        None,
    )


def _has_vip(task: Task) -> bool:
    return isinstance(task.spec, ServiceSpec) and task.spec.endpoint_mode == "vip"
