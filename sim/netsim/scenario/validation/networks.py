"""Checks of network names and subnets, and of whether two endpoints can reach each other."""

from __future__ import annotations

from ipaddress import IPv4Network, collapse_addresses

from netsim.core.formatting import format_count
from netsim.scenario.calls import format_name_with_kind
from netsim.scenario.problems import PathTuple, join_quoted
from netsim.scenario.schema.networks import BUILT_IN_NETWORKS
from netsim.scenario.validation.collector import ProblemCollector

RESERVED_NETWORKS = (*BUILT_IN_NETWORKS, "ingress", "docker_gwbridge")


def check_networks(collector: ProblemCollector) -> None:
    """Validate a scenario's Docker networks, and report the problems to `collector`.

    The checks cover reserved network names, an address pool that is too small, and the rules of
    each network driver.
    """
    for name, network in collector.scenario.networks.items():
        if name in RESERVED_NETWORKS and not (name == "ingress" and network.ingress):
            text = f'the name "{name}" is reserved for a network that Docker creates itself'
            help = "choose another name" + ', or add "ingress: true" to it' * (name == "ingress")
            collector.report(("networks", name), "RESERVED_NAME", text, help, of_key=True)
    _check_address_pool(collector)
    collector.driver_checker.check()


def _check_address_pool(collector: ProblemCollector) -> None:
    networks = collector.scenario.networks.values()
    swarm = collector.scenario.swarm
    needed = 1 + sum(network.driver == "overlay" and not network.subnet for network in networks)
    prefix = swarm.default_addr_pool_mask_length
    pools = collapse_addresses(map(IPv4Network, swarm.default_addr_pool))
    available = sum(2 ** (prefix - pool.prefixlen) for pool in pools if pool.prefixlen <= prefix)
    if needed > available:
        collector.report(
            ("swarm", "default_addr_pool"),
            "SUBNET_SMALL",
            f"the overlay networks, including ingress, need {format_count(needed, 'subnet')} of "
            f"size /{prefix}, but the pool has room for {available}",
            'use a larger pool, or raise "default_addr_pool_mask_length" for smaller subnets',
        )


def check_shared_network(
    collector: ProblemCollector, path: PathTuple, source: str, target: str
) -> None:
    """Check that `source` can reach `target` by name over a Docker network that both are on.

    Both are names of services or containers. A failure is reported at the key path `path`.
    """
    scenario = collector.scenario
    source_networks, target_networks = (
        scenario.list_container_networks(name)
        if name in scenario.containers
        else scenario.services[name].networks
        for name in (source, target)
    )
    shared = [network for network in source_networks if network in target_networks]
    if source == target or any(map(collector.driver_checker.is_reachable_by_name, shared)):
        return
    container = scenario.containers.get(source)
    server = scenario.containers.get(target)
    if source_networks == ("host",) and container and server and container.node == server.node:
        return  # Like its node, it reaches a local container at that one's bridge address.
    sender, receiver = (format_name_with_kind(scenario, name) for name in (source, target))
    if shared and not (container and target in container.links):
        text = (
            f"{sender} cannot resolve the name of {receiver}, because the built-in network "
            f'"{shared[0]}" has no DNS'
        )
        link = f', or add "links: [{target}]" to {sender}' if container else ""
        collector.report(
            path, "NAME_NOT_RESOLVED", text, f"attach both to a user-defined network{link}"
        )
    elif not shared and target_networks != ("host",):  # On "host", the node's address works.
        collector.report(
            path,
            "NO_COMMON_NETWORK",
            f"{sender} (attached to {join_quoted(source_networks) or 'nothing'}) and {receiver} "
            f"(attached to {join_quoted(target_networks) or 'nothing'}) have no network in common",
            "attach both to the same network",
        )
