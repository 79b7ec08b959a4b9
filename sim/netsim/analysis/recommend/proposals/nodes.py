"""Proposals that give tasks a node to run on, or keep the managers' quorum."""

from __future__ import annotations

import math
from collections.abc import Iterator
from ipaddress import IPv4Network

from netsim.analysis.capacity.bottlenecks.base import TARGET_UTILIZATION
from netsim.analysis.recommend.change import (
    ScenarioChange,
    can_scale,
    change_node_count,
    change_replicas,
    propose_more_nodes,
    propose_settings,
    round_up_to_odd,
)
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.demand import compute_min_cpus
from netsim.network.model.problems import ModelProblems
from netsim.network.model.subnets import create_networks_with_subnets, find_free_subnet
from netsim.scenario.fabric_parts import find_fabric_links
from netsim.scenario.fan_out import list_used_endpoints
from netsim.scenario.peaks import get_peak_rates
from netsim.scenario.problems import PathTuple
from netsim.scenario.safety import NODE_BOUND_STORAGE, get_storage
from netsim.scenario.schema.fabric import MAX_SPINE_COUNT
from netsim.scenario.schema.root import Scenario

# The most managers that Docker recommends.
MAX_MANAGERS = 7


def propose_more_managers(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose each higher odd number of managers, so that a failure leaves a quorum.

    `where` is unused. All functions that propose changes share this signature.
    """
    groups = {name: spec.count for name, spec in scenario.nodes.items() if spec.role == "manager"}
    # If operations promote or demote nodes, their order is the problem.
    if not groups or any(step.promote or step.demote for step in scenario.operations):
        return
    old = sum(groups.values())
    name, count = next(iter(groups.items()))
    for new in range(round_up_to_odd(old + 1), MAX_MANAGERS + 1, 2):
        yield change_node_count(scenario, name, count + new - old)


def propose_more_replicas_per_node(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose a higher `max_replicas_per_node`, so that a node can take over from another."""
    service = scenario.services.get(where)
    if service and (old := service.placement.max_replicas_per_node):
        path = ("services", where, "placement", "max_replicas_per_node")
        step = message("change.replicas_per_node", service=where, old=old, new=2 * old)
        yield ScenarioChange.from_keys_and_value([path], 2 * old, step)


def propose_lower_cpu_reservation(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose reserving only the CPUs that the requests of the service `where` need."""
    service = scenario.services.get(where)
    if not service or service.is_global:
        return
    old = service.resources.reservations.cpus
    if not old:
        return
    needed = compute_min_cpus(scenario, get_peak_rates(scenario)).get(where, 0.0)
    new = math.ceil(10 * needed / max(1, service.replicas) / TARGET_UTILIZATION) / 10
    if 0 < new < old and not service.work.background_threads:
        path = ("services", where, "resources", "reservations", "cpus")
        step = message("change.cpu_reservation", service=where, old=old, new=new)
        yield ScenarioChange.from_keys_and_value([path], new, step, f'"{new:g}"')


def propose_lower_memory_reservation(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose reserving only the memory that the service `where` is known to use."""
    service = scenario.services.get(where)
    if not service:
        return
    old_bytes = service.resources.reservations.memory
    if not old_bytes:
        return
    used_bytes = service.memory.base + service.memory.per_request * service.work.workers
    new_mib = math.ceil(used_bytes / TARGET_UTILIZATION / 2**20)
    new_bytes = new_mib * 2**20
    if 0 < new_bytes < old_bytes:
        path = ("services", where, "resources", "reservations", "memory")
        step = message(
            "change.memory_reservation", service=where, old_bytes=old_bytes, new_bytes=new_bytes
        )
        yield ScenarioChange.from_keys_and_value([path], new_bytes, step, f"{new_mib}MiB")


def propose_another_node(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose one more node, and then also one more replica of each replicated service."""
    is_service = where in scenario.services
    if is_service and scenario.faults and get_storage(scenario, where) in NODE_BOUND_STORAGE:
        return  # It would recover on the new node without its data.
    for change in propose_more_nodes(scenario, where):
        yield change
        for name in list_used_endpoints(scenario):
            if name not in scenario.services:
                continue
            old = scenario.services[name].replicas
            if old > 1 and can_scale(scenario, name):
                change = change.combine(change_replicas(name, old, old + 1))
        if change.parts:
            yield change
    if not scenario.has_task_changes:  # The tasks do not even fit at the start.
        yield from propose_more_nodes(scenario, where, len(scenario.node_names()))


def propose_larger_subnet(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose ever larger subnets for the network named `where`."""
    network = scenario.networks.get(where)
    if network is None:
        return
    default = f"10.250.0.0/{scenario.swarm.default_addr_pool_mask_length}"
    old = IPv4Network(default if network.subnet is None else network.subnet)
    others = create_networks_with_subnets(scenario, ModelProblems(scenario))
    del others[where]
    for wider in (old.supernet(bits) for bits in (1, 2, 4) if old.prefixlen - bits >= 8):
        new = wider
        if any(x.subnet and wider.overlaps(IPv4Network(x.subnet)) for x in others.values()):
            new = IPv4Network(find_free_subnet(others, wider.prefixlen) or wider)
        step = message("change.subnet", network=where, old=old.prefixlen, new=new.prefixlen)
        if network.extra_subnets or network.ip_ranges:  # One whole subnet takes their place.
            values = {"subnet": str(new), "extra_subnets": [], "ip_ranges": []}
            paths = {("networks", where, key): value for key, value in values.items()}
            yield from propose_settings(scenario, paths, step)
        else:
            yield ScenarioChange.from_keys_and_value(
                [("networks", where, "subnet")], str(new), step
            )


def propose_unblocking_traffic(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose changes for the `block` and `restart_vpn` faults whose target is `where`.

    To open a firewall, the user removes the faults. The simulation shortens them to an instant
    instead, so that all events keep their positions in the result.
    """
    # A port that is closed on several nodes must be opened on all of them.
    kinds = {fault.traffic for fault in scenario.faults if str(fault.block) == where}
    faults = {i: x for i, x in enumerate(scenario.faults) if x.block and x.traffic in kinds}
    if faults:
        traffic = list(dict.fromkeys(fault.traffic for fault in faults.values()))
        nodes = list(dict.fromkeys(str(fault.block) for fault in faults.values()))
        step = message("change.open_firewall", nodes=nodes, traffic=traffic)
        paths: list[PathTuple] = [("faults", index, "for") for index in faults]
        change = ScenarioChange.from_keys_and_value(paths, PS_PER_S // 10**9, step)
        # Removing an entry moves the later ones up, so the last one goes first.
        yield change._replace(cli_overrides={f"faults[{i}]": "null" for i in reversed(faults)})
    groups = [name for name, spec in scenario.nodes.items() if spec.behind_nat]
    if groups and any(str(fault.restart_vpn) == where for fault in scenario.faults):
        paths = [("nodes", group, "behind_nat") for group in groups]
        step = message("change.vpn_endpoints", groups=groups)
        yield ScenarioChange.from_keys_and_value(paths, value=False, step=step, yaml_value="false")


def propose_another_spine(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose one more spine if a spine or an uplink fails. `where` is unused."""
    links = (link for fault in scenario.faults for link in find_fabric_links(scenario, fault))
    spec = scenario.fabric.leaf_spine
    if spec and spec.spines < MAX_SPINE_COUNT and any(link.spine for link in links):
        step = message("change.spines", old=spec.spines, new=spec.spines + 1)
        yield ScenarioChange.from_keys_and_value(
            [("fabric", "leaf_spine", "spines")], spec.spines + 1, step
        )
