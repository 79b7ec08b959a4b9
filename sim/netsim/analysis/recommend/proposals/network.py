"""Proposals for links, NICs, networks and the way to the internet."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator
from typing import Any

from netsim.analysis.capacity.bottlenecks.links import MAX_RX_QUEUES, list_fabric_rates_bps
from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.recommend.change import (
    ScenarioChange,
    change_node_count,
    join_changes,
    propose_settings,
)
from netsim.core.messages import Message, message
from netsim.core.units import BIT_RATE_UNITS
from netsim.network.model.bridge_mtus import list_oversize_bridges
from netsim.network.model.entities import Model
from netsim.network.model.mtu_checks import iter_largest_packet_per_network, largest_fitting_mtu
from netsim.network.path.blockages import list_traffic_blockages
from netsim.scenario.overrides import to_yaml_text
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.schema.external import MAX_GATEWAY_PORTS
from netsim.scenario.schema.nodes import BPS_PER_GBIT
from netsim.scenario.schema.root import Scenario

STANDARD_LINK_RATES_BPS = tuple(
    round(gbit * BPS_PER_GBIT) for gbit in (0.1, 1, 2.5, 5, 10, 25, 40, 50, 100, 200, 400, 800)
)


def propose_host_mode(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose host mode for the ports of services that have one task on each entry node.

    The routing mesh sends most of their traffic over a second link for nothing. It also passes
    IPVS, even on a single node.
    """
    trial = cause.trial
    is_in_ipvs = cause.code in ("port_reuse", "virtual_network")
    if trial and (trial.has_mesh_traffic or is_in_ipvs):
        yield from list_host_mode_changes(trial.model)


def list_host_mode_changes(model: Model) -> Iterator[ScenarioChange]:
    """Yield the change to host mode for each service that has one task on each entry node."""
    for name, service in model.scenario.services.items():
        nodes = [task.node.name for task in model.tasks_of(name)]
        ports: dict[PathTuple, Any] = {
            ("services", name, "ports", index): port.model_copy(update={"mode": "host"})
            for index, port in enumerate(service.ports)
            if port.mode != "host" and port.published
        }
        if ports and len(set(nodes)) == len(nodes) and set(model.entry_nodes()) <= set(nodes):
            # A port such as "80:80" can be overridden only as a whole.
            overrides = {
                format_key_path(path): to_yaml_text(port.model_dump(exclude_defaults=True))
                for path, port in ports.items()
            }
            yield ScenarioChange(ports, overrides, (message("change.host_mode", service=name),))


def propose_routing_mesh(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose the routing mesh for a replicated service, which only some nodes then need to run."""
    service = scenario.services.get(where)
    if service and not service.is_global:
        modes: dict[PathTuple, Any] = {
            ("services", where, "ports", index, "mode"): "ingress"
            for index, port in enumerate(service.ports)
            if port.mode == "host"
        }
        yield from propose_settings(scenario, modes, message("change.routing_mesh", service=where))


def propose_faster_nic(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose the slowest standard NIC that is fast enough."""
    if node := cause.node:
        old_bps = node.nic.rate
        path = ("nodes", node.group, "nic")
        enough = (x for x in STANDARD_LINK_RATES_BPS if x >= old_bps * max(cause.scale, 1.5))
        new_bps = next(enough, STANDARD_LINK_RATES_BPS[-1])
        step = message("change.nic_rate", group=node.group, old_bps=old_bps, new_bps=new_bps)
        yield _change_link_rate((*path, "rate"), new_bps, step)


def propose_more_edge_nodes(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose more workers in a group whose nodes each take a share of the outside clients."""
    scenario = cause.scenario
    group = cause.node.group if cause.node else ""
    is_edge = any(
        spec.is_global
        and any(port.mode == "host" for port in spec.ports)
        and {task.node.group for task in cause.model.tasks_of(name)} == {group}
        for name, spec in scenario.services.items()
    )
    if is_edge and scenario.nodes[group].role == "worker":
        count = math.ceil(scenario.nodes[group].count * max(cause.scale, 1.5))
        yield change_node_count(scenario, group, count)


def propose_faster_fabric(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose at least twice the rate for the switch, the uplinks or the WAN links."""
    if cause.node:
        return
    for path, old_bps in list_fabric_rates_bps(cause.scenario).items():
        new_bps = old_bps * max(2, math.ceil(cause.scale))
        step = message("change.fabric_rate", part=path[1], old_bps=old_bps, new_bps=new_bps)
        yield _change_link_rate(path, new_bps, step)


def propose_higher_baseline(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose instances whose bandwidth is enough without burst credit."""
    node = cause.node
    if not (node and node.nic.burst):
        return
    burst = node.nic.burst
    new_bps = math.ceil(burst.baseline * max(cause.scale, 1.5) / 1e8) * 10**8
    step = message("change.baseline", group=node.group, old_bps=burst.baseline, new_bps=new_bps)
    yield _change_link_rate(("nodes", node.group, "nic", "burst", "baseline"), new_bps, step)


def propose_more_flows(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose splitting a bulk transfer over enough connections, if each of them is limited."""
    if not cause.bottleneck:
        return
    for name, load in cause.scenario.load.items():
        if load.bulk and ("load", name) in cause.calls:
            new = math.ceil(load.flows * cause.scale)
            step = message("change.flows", workload=name, old=load.flows, new=new)
            yield from propose_settings(cause.scenario, {("load", name, "flows"): new}, step)


def propose_more_rx_queues(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose a receive queue for each core."""
    node = cause.node
    if not node:
        return
    new = min(MAX_RX_QUEUES, node.cores)
    if new > node.rx_queues:
        step = message("change.rx_queues", group=node.group, old=node.rx_queues, new=new)
        path = ("nodes", node.group, "nic", "rx_queues")
        yield ScenarioChange.from_keys_and_value([path], new, step)


def propose_offloads(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose the usual offloads for the node groups that have turned some of them off."""
    values: dict[PathTuple, Any] = {}
    for group, spec in cause.scenario.nodes.items():
        missing = [x for x in spec.nic.defaults().offloads if x not in spec.nic.offloads]
        path = ("nodes", group, "nic", "offloads")
        is_chosen = cause.scenario.get_input_at(path) is not None
        if missing and is_chosen and not spec.nic.vxlan_checksum_bug:
            values[path] = [*spec.nic.offloads, *missing]
    step = message("change.offloads", groups=[path[1] for path in values])
    return propose_settings(cause.scenario, values, step)


def propose_fitting_mtu(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose an MTU that fits the physical network, for all networks that exceed it."""
    changes = []
    for packet in iter_largest_packet_per_network(cause.model):
        name = packet.network.name
        mtu = largest_fitting_mtu(packet)
        if packet.is_oversize and name in cause.scenario.networks:
            step = message("change.mtu", network=name, mtu=mtu)
            changes.append(
                ScenarioChange.from_keys_and_value([("networks", name, "mtu")], mtu, step)
            )
    # docker0 and docker_gwbridge share one key.
    for path, bridge in {x.key_path: x for x in list_oversize_bridges(cause.model)}.items():
        mtu = bridge.node.effective_mtu_bytes
        if path[0] == "networks":
            step = message("change.mtu", network=bridge.network.name, mtu=mtu)
        else:
            step = message("change.bridge_mtu", mtu=mtu)
        changes.append(ScenarioChange.from_keys_and_value([path], mtu, step))
    if changes:
        yield join_changes(changes)


def propose_repairs(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose the repairs for the settings of nodes and networks that block traffic."""
    for blockage in list_traffic_blockages(cause.model):
        if not blockage.is_in_use:
            continue
        for step, values in blockage.repairs:
            overrides = {format_key_path(path): to_yaml_text(x) for path, x in values.items()}
            yield ScenarioChange(values, overrides, (step,))


def propose_more_gateway_ports(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose a multiple of the NAT gateway's ports."""
    if gateway := cause.scenario.outside.nat_gateway:
        key = "ports_per_node" if gateway.ports_per_node else "ports"
        old = gateway.port_count
        new = min(MAX_GATEWAY_PORTS, old * max(2, math.ceil(cause.scale)))
        step = message("change.gateway_ports", old=old, new=new, per_node=key != "ports")
        yield ScenarioChange.from_keys_and_value([("outside", "nat_gateway", key)], new, step)


def propose_higher_quota(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose a higher limit on the connections or requests of an external service."""
    spec = cause.scenario.external.get(cause.where)
    path = ("external", cause.where)
    values: dict[PathTuple, Any] = {}
    if spec and spec.connections and cause.code == "connections":
        new = math.ceil(spec.connections * max(2, cause.scale))
        values = {(*path, "connections"): new}
    elif spec and spec.rate_limit and cause.code == "rate_limit":
        new = math.ceil(spec.rate_limit.rate * max(2, cause.scale))
        values = {(*path, "rate_limit"): {"rate": f"{new}/s"}}
    if values:
        step = message("change.quota", service=cause.where, kind=cause.code, new=new)
        yield from propose_settings(cause.scenario, values, step)


def _change_link_rate(path: PathTuple, rate_bps: int, step: Message) -> ScenarioChange:
    unit = "Gbit" if rate_bps >= BPS_PER_GBIT else "Mbit"
    return ScenarioChange.from_keys_and_value(
        [path], rate_bps, step, f"{rate_bps / BIT_RATE_UNITS[unit]:g}{unit}"
    )


def list_unreachable_callees(scenario: Scenario, caller: str) -> list[str]:
    """Return the services that a stack's service names, but has no network in common with."""
    findings = (each for each in scenario.findings if each.code == "no-common-network")
    calls = (place.detail.params for each in findings for place in each.list_places())
    return [str(call["callee"]) for call in calls if call["caller"] == caller]


def propose_common_network(scenario: Scenario, caller: str) -> Iterator[ScenarioChange]:
    """Propose that a caller joins the smallest network of each callee, which exposes the least."""
    sizes = Counter(name for spec in scenario.services.values() for name in spec.networks)
    callees = list_unreachable_callees(scenario, caller)
    added = list[str]()
    for callee in callees:
        networks = [
            name for name in scenario.services[callee].networks if name in scenario.networks
        ]
        if networks and set(networks).isdisjoint(added):
            added.append(min(networks, key=sizes.__getitem__))
    if added:
        names = (*scenario.services[caller].networks, *added)
        step = message("change.attach_network", service=caller, networks=added, callees=callees)
        path = ("services", caller, "networks")
        yield ScenarioChange.from_keys_and_value([path], names, step, to_yaml_text(names))
