"""Gives each network its subnet in Docker's order, and finds the overlaps that stop tasks.

The order is docker0, ingress, docker_gwbridge, and then the scenario's networks as it lists them.
There are two allocators, which know nothing of later networks. The managers assign the subnets of
swarm-scoped networks, and know no bridge. Each daemon assigns those of its local networks, and
refuses any network that overlaps another on its node, including an overlay that a task needs.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from ipaddress import IPv4Network, collapse_addresses
from itertools import chain, combinations
from typing import NamedTuple

from netsim.network.drivers.bridge import remove_unsupported_gateway_mode
from netsim.network.drivers.ipam import int_to_address
from netsim.network.drivers.registry import PREDEFINED_NETWORKS
from netsim.network.model.entities import (
    DEFAULT_BRIDGE_NAME,
    GWBRIDGE_NAME,
    INGRESS_NETWORK_NAME,
    DeployedNetwork,
    Model,
)
from netsim.network.model.problems import ModelProblems
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.root import Scenario

#: The default of dockerd's `default-address-pools` (daemon/libnetwork/ipamutils/utils.go).
DEFAULT_LOCAL_SUBNETS = (
    *(IPv4Network(f"172.{i}.0.0/16") for i in range(17, 32)),
    *IPv4Network("192.168.0.0/16").subnets(new_prefix=20),
)
#: Where to look for a free subnet: private ranges that Docker's default pools reach last.
_SUGGESTED_RANGES = ("10.128.0.0/9", "172.24.0.0/13", "192.168.0.0/16")
_ADDRESS_POOL_PATH = ("swarm", "default_addr_pool")


def ingress_network_name(scenario: Scenario) -> str:
    """Return the name of the network that the routing mesh uses.

    This is Docker's default ingress network, unless the scenario defines its own.
    """
    return next(
        (name for name, network in scenario.networks.items() if network.ingress),
        INGRESS_NETWORK_NAME,
    )


def create_networks_with_subnets(
    scenario: Scenario, problems: ModelProblems
) -> dict[str, DeployedNetwork]:
    """Create all networks, by name, with a subnet and a gateway but no other addresses yet.

    A built-in network that these hosts do not have, such as ingress without a swarm, gets none.
    """
    releases = [scenario.release(group) for group in scenario.nodes]
    networks = {}
    for name, spec in (PREDEFINED_NETWORKS | scenario.networks).items():
        networks[name] = DeployedNetwork(name, remove_unsupported_gateway_mode(spec, releases), "")
    for name in (DEFAULT_BRIDGE_NAME, GWBRIDGE_NAME):
        networks[name].spec = networks[name].spec.replace(mtu=scenario.swarm.bridge_mtu)

    allocator = _SubnetAllocator(scenario, problems)
    allocator.allocate(networks[DEFAULT_BRIDGE_NAME])
    if scenario.has_swarm:
        allocator.allocate(networks[INGRESS_NETWORK_NAME])
        allocator.allocate(networks[GWBRIDGE_NAME])
    if ingress_network_name(scenario) != INGRESS_NETWORK_NAME:
        allocator.release(networks.pop(INGRESS_NETWORK_NAME))
    for name in scenario.networks:
        allocator.allocate(networks[name])
    if scenario.cluster_store is not None:  # The first container on an overlay creates it.
        allocator.allocate(networks[GWBRIDGE_NAME])
    return networks


class _SubnetAllocator:
    """The managers' and the daemons' allocators. All daemons are taken to have the same state."""

    def __init__(self, scenario: Scenario, problems: ModelProblems) -> None:
        self._scenario = scenario
        self._problems = problems
        self._taken_by_scope: dict[str, set[IPv4Network]] = {"swarm": set(), "node": set()}
        self._unused_by_scope: dict[str, Iterator[IPv4Network]] = {}

    def allocate(self, network: DeployedNetwork) -> None:
        """Give a network the subnet that it asks for, or else the lowest free one of its pool."""
        if not network.driver.has_addresses:
            return
        scope = network.driver.scope
        if network.spec.subnet:
            subnet: IPv4Network | None = IPv4Network(network.spec.subnet)
        else:
            # What was taken at the last search still is, so this one goes on from there.
            pool = self._unused_by_scope.setdefault(scope, self._iter_pool(scope))
            subnet = _find_unused(pool, self._taken_by_scope[scope])
        if subnet is None:
            self._report_empty_pool(network)
            return
        network.subnet = str(subnet)
        network.gateway = int_to_address(network.address_ranges[0][0])
        self._taken_by_scope[scope].update(map(IPv4Network, network.subnets))
        if network.spec.ingress:  # Every node joins it at once.
            self._taken_by_scope["node"].update(map(IPv4Network, network.subnets))

    def release(self, network: DeployedNetwork) -> None:
        """Free the subnet of a network that is removed."""
        self._unused_by_scope.clear()
        for taken in self._taken_by_scope.values():
            taken -= {subnet for subnet in taken if str(subnet) == network.subnet}

    def _iter_pool(self, scope: str) -> Iterator[IPv4Network]:
        if scope == "node":
            return iter(DEFAULT_LOCAL_SUBNETS)
        swarm = self._scenario.swarm
        return _split(swarm.default_addr_pool, swarm.default_addr_pool_mask_length)

    def _report_empty_pool(self, network: DeployedNetwork) -> None:
        name = network.name
        pool = '"default-address-pools" in daemon.json (netsim assumes the defaults)'
        if network.driver.scope == "swarm":
            pool = '"swarm.default_addr_pool"'
        self._problems.report(
            ("networks", name) if name in self._scenario.networks else _ADDRESS_POOL_PATH,
            "ADDRESS_POOL_EXHAUSTED",
            f'the address pool has no free subnet for network "{name}"',
            f'set "subnet" on the network, or enlarge {pool}',
        )


def _split(pools: Iterable[str], prefix_length: int) -> Iterator[IPv4Network]:
    for pool in collapse_addresses(map(IPv4Network, pools)):
        if pool.prefixlen <= prefix_length:
            yield from pool.subnets(new_prefix=prefix_length)


def _find_unused(
    candidates: Iterable[IPv4Network], taken: Collection[IPv4Network]
) -> IPv4Network | None:
    # Subnets of one size overlap only if they are equal, which matters with hundreds of overlays.
    for each in candidates:
        others = (x for x in taken if x.prefixlen != each.prefixlen)
        if each not in taken and not any(map(each.overlaps, others)):
            return each
    return None


def find_free_subnet(
    networks: Mapping[str, DeployedNetwork], prefix_length: int, avoid: Iterable[str] = ()
) -> str | None:
    """Return a private subnet that overlaps neither the networks nor `avoid`, if there is one."""
    used = chain((each for network in networks.values() for each in network.subnets), avoid)
    candidates = (each for pool in _SUGGESTED_RANGES for each in _split([pool], prefix_length))
    subnet = _find_unused(candidates, set(map(IPv4Network, used)))
    return None if subnet is None else str(subnet)


class SubnetOverlap(NamedTuple):
    """Two networks of which one cannot be used.

    Attributes:
        network: The one that Docker refuses.
        other: The one that has the addresses.
        key_path: The key to change: a network's `subnet`, or else the swarm's address pool.
        free_subnet: A value for that key, or None if no private range is free.
    """

    network: DeployedNetwork
    other: DeployedNetwork
    key_path: PathTuple
    free_subnet: str | None


def list_subnet_overlaps(model: Model) -> list[SubnetOverlap]:
    """Return one overlap for each network that Docker does not create or cannot run tasks on."""
    subnets = {
        (name, x): IPv4Network(x) for name, each in model.networks.items() for x in each.subnets
    }
    ranges = {k: (int(x.network_address), int(x.broadcast_address)) for k, x in subnets.items()}
    overlaps: dict[str, SubnetOverlap] = {}
    suggested: dict[PathTuple, str | None] = {}
    for first, second in combinations(subnets, 2):
        if ranges[first][0] > ranges[second][1] or ranges[second][0] > ranges[first][1]:
            continue
        ends = (replace(model.networks[name], subnet=subnet) for name, subnet in (first, second))
        network, other = _order_refused_first(*ends)
        if network.name in overlaps or not _is_refused(model, network, other):
            continue
        path, prefix_length = _choose_key_to_change(model.scenario, network, other)
        if path not in suggested:
            avoid = filter(None, suggested.values())
            suggested[path] = find_free_subnet(model.networks, prefix_length, avoid)
        overlaps[network.name] = SubnetOverlap(network, other, path, suggested[path])
    return list(overlaps.values())


def _order_refused_first(
    first: DeployedNetwork, second: DeployedNetwork
) -> tuple[DeployedNetwork, DeployedNetwork]:
    """Order two networks of the model. An overlay other than ingress reaches a node last."""
    if first.driver.scope == "swarm" and second.driver.scope == "node":
        is_late = not first.spec.ingress or second.name == DEFAULT_BRIDGE_NAME
        if is_late:
            return first, second
    return second, first


def _is_refused(model: Model, network: DeployedNetwork, other: DeployedNetwork) -> bool:
    """Return whether two overlapping networks meet in one allocator."""
    if network.driver.scope == other.driver.scope == "swarm":
        return True
    if network.driver.scope == "swarm" and network.name not in model.endpoint_counts:
        return False
    return not _list_nodes(model, network).isdisjoint(_list_nodes(model, other))


def _list_nodes(model: Model, network: DeployedNetwork) -> set[str]:
    """Return the nodes that have a network. One that nothing uses could be on any."""
    if network.name in PREDEFINED_NETWORKS or network.spec.ingress:
        return set(model.nodes)
    return set(model.endpoint_counts.get(network.name) or model.nodes)


def _choose_key_to_change(
    scenario: Scenario, network: DeployedNetwork, other: DeployedNetwork
) -> tuple[PathTuple, int]:
    """Return the key that causes an overlap, and the prefix length that its new value needs."""
    for each in (network, other):
        if each.name in scenario.networks and each.spec.subnet:
            key = "subnet" if each.subnet == each.spec.subnet else "extra_subnets"
            return ("networks", each.name, key), IPv4Network(each.subnet).prefixlen
    # A pool of this size has room for 256 subnets.
    return _ADDRESS_POOL_PATH, max(9, scenario.swarm.default_addr_pool_mask_length - 8)


def report_subnet_overlaps(model: Model, problems: ModelProblems) -> None:
    """Report each overlap as a problem of the scenario."""
    for network, other, path, free_subnet in list_subnet_overlaps(model):
        problems.report(
            path,
            "SUBNET_OVERLAP",
            f'the subnet {network.subnet} of network "{network.name}" overlaps {other.subnet}, '
            f'which Docker uses for network "{other.name}"',
            f"use {free_subnet}, which is free" if free_subnet else "use a smaller subnet",
        )
