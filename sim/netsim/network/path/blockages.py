"""Finds the properties of nodes and networks that stop traffic for a whole run.

A `Blockage` needs no fault: the swarm deploys and looks healthy, but some connections fail. The
simulation applies its rules from the start, `check` reports it, and `run` simulates its
repairs. To add a kind, write a function that yields blockages and call it in
`list_traffic_blockages`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import Message, message
from netsim.network.drivers.bridge import GATEWAY_MODE_OPTION, MASQUERADE_OPTION
from netsim.network.model.entities import Model, cached_per_swarm
from netsim.network.model.required_ports import list_networks_by_traffic_kind
from netsim.network.path.obstacles import Obstacle, Rule
from netsim.network.path.reachability_checks import iter_reachability_by_sender_node
from netsim.network.traffic import TRAFFIC_BY_FIREWALL_RULE, DropRule, TrafficKind
from netsim.scenario.engine_defects import load_engine_defects
from netsim.scenario.engine_versions import get_release_sort_key, sort_releases
from netsim.scenario.problems import PathTuple

CHECKSUM_OFFLOAD = "tx-checksum"


class Repair(NamedTuple):
    """A change to the scenario that lets blocked traffic pass or avoids the blocked path.

    Attributes:
        instruction: What the user must do.
        values: The new values by scenario key path. Each must be valid both as a value in the YAML
            file and as a value of the parsed scenario's field.
    """

    instruction: Message
    values: Mapping[PathTuple, Any]


class Blockage(NamedTuple):
    """A node or network setting that makes some connections fail for the whole run.

    Examples are a node without IPVS and a NIC that corrupts VXLAN checksums.

    Attributes:
        cause: The explanation. Its `code` also identifies the problem in reports.
        key_path: The scenario key that causes it.
        repairs: The possible fixes, the most practical first. The last removes the cause.
        rules: The traffic that it drops.
        is_in_use: Whether the scenario has traffic that it affects. Otherwise it is not reported,
            but its rules still apply, because tasks can move.
    """

    cause: Cause
    key_path: PathTuple
    repairs: Sequence[Repair]
    rules: Sequence[DropRule] = ()
    is_in_use: bool = True


@cached_per_swarm
def list_traffic_blockages(model: Model) -> list[Blockage]:
    """Return the node and network settings that drop or refuse traffic for the whole run.

    The scenario's injected faults are not included.
    """
    return [
        *_find_nodes_without_ipvs(model),
        *_find_broken_checksum_offloads(model),
        *_find_obstacles(model),
        *_find_incompatible_engine_releases(model),
    ]


def list_permanent_drop_rules(model: Model) -> tuple[DropRule, ...]:
    """Return the rules for dropping traffic between nodes that apply for the whole run.

    They result from node settings and Docker Engine defects, not from injected faults.
    """
    return tuple(rule for blockage in list_traffic_blockages(model) for rule in blockage.rules)


def _find_nodes_without_ipvs(model: Model) -> Iterator[Blockage]:
    """Report the nodes that lack IPVS, on which VIPs and the routing mesh refuse connections.

    Yields one `Blockage` that covers all such nodes, or nothing if every node has IPVS.
    """
    scenario = model.scenario
    groups = [name for name, spec in scenario.nodes.items() if not spec.ipvs]
    if not (groups and scenario.swarm.uses_ipvs):
        return
    nodes = {name: node.index for name, node in model.nodes.items() if node.group in groups}
    targets = {
        model.tasks[reach.candidates[0]].endpoint: None
        for source_node, reach in iter_reachability_by_sender_node(model)
        if reach.balancer and reach.candidates
        if nodes.keys() & (reach.entry_nodes or (source_node,))
    }
    services = list(targets)
    repairs = [
        Repair(
            message("change.enable_ipvs", groups=groups),
            {("nodes", group, "ipvs"): True for group in groups},
        )
    ]
    # Docker rejects dnsrr for a service with a port on the routing mesh.
    if not any(port.mode == "ingress" and port.endpoint in targets for port in model.ports):
        dnsrr: dict[PathTuple, str] = {("services", s, "endpoint_mode"): "dnsrr" for s in services}
        repairs.insert(0, Repair(message("change.dnsrr", services=services), dnsrr))
    text = message("cause.no_ipvs", groups=groups, services=services)
    indexes = frozenset(nodes.values())
    yield Blockage(
        Cause(code=CauseCode.BLOCKED, where=groups[0], message=text),
        ("nodes", groups[0], "ipvs"),
        repairs,
        [DropRule(TrafficKind.IPVS, indexes, indexes)],
        is_in_use=bool(services),
    )


def _find_broken_checksum_offloads(model: Model) -> Iterator[Blockage]:
    """Report the nodes whose NICs corrupt VXLAN checksums, so that receivers drop the packets.

    Yields at most one `Blockage`, which covers all such nodes. The kernel computes the checksum
    itself before it encrypts a packet, so encrypted overlays and overlays on a VPN are not
    affected.
    """
    offloads_by_group = {
        name: spec.nic.offloads
        for name, spec in model.scenario.nodes.items()
        if spec.nic.vxlan_checksum_bug and CHECKSUM_OFFLOAD in spec.nic.offloads
    }
    if not offloads_by_group or model.scenario.underlay.vpn:
        return
    groups = list(offloads_by_group)
    senders = frozenset(node.index for node in model.nodes.values() if node.group in groups)
    networks = list_networks_by_traffic_kind(model, TrafficKind.VXLAN)
    values: dict[PathTuple, Any] = {
        ("nodes", group, "nic", "offloads"): tuple(o for o in offloads if o != CHECKSUM_OFFLOAD)
        for group, offloads in offloads_by_group.items()
    }
    text = message("cause.vxlan_checksum", groups=groups, networks=networks)
    yield Blockage(
        Cause(code=CauseCode.BLOCKED, where=groups[0], message=text),
        ("nodes", groups[0], "nic", "vxlan_checksum_bug"),
        [Repair(message("change.no_checksum_offload", groups=groups), values)],
        [DropRule(TrafficKind.VXLAN, senders, frozenset(range(len(model.nodes))))],
        is_in_use=bool(networks) and len(model.nodes) > 1,
    )


def _find_incompatible_engine_releases(model: Model) -> Iterator[Blockage]:
    """Yield each known defect that drops traffic between the nodes' Docker Engine releases."""
    releases = {group: model.scenario.release(group) for group in model.scenario.nodes}
    for defect in load_engine_defects():
        if defect.drops is None or not model.scenario.loses_traffic_by(defect):
            continue
        fixes = {
            group: fixed
            for group, release in releases.items()
            if (fixed := defect.find_release_with_fix(release))
        }
        others = {release for group, release in releases.items() if group not in fixes}
        affected = frozenset(node.index for node in model.nodes.values() if node.group in fixes)
        traffic = TRAFFIC_BY_FIREWALL_RULE[defect.drops]
        networks = list_networks_by_traffic_kind(model, traffic)
        old = sort_releases({releases[group] for group in fixes})
        peers = frozenset(range(len(model.nodes)))
        if defect.on_other_port:
            port = model.scenario.swarm.data_path_port
            text = message("docker_release.other_port", affected=old, port=port, networks=networks)
        else:
            new = sort_releases(others)
            text = message("docker_release.mixed", affected=old, others=new, networks=networks)
            peers -= affected
        target = max((*fixes.values(), *others), key=get_release_sort_key)
        values: dict[PathTuple, str] = {("nodes", group, "engine"): target for group in releases}
        rule = DropRule(traffic, affected, peers)
        yield Blockage(
            Cause(code=CauseCode.ENGINE_DEFECT, where=next(iter(fixes)), message=text),
            ("swarm", "data_path_port")
            if defect.on_other_port
            else ("nodes", next(iter(fixes)), "engine"),
            [Repair(message("docker_release.same_release", release=target), values)],
            rule.in_both_directions(),
            is_in_use=bool(networks) and len(model.nodes) > 1,
        )


def _find_obstacles(model: Model) -> Iterator[Blockage]:
    """Report each rule of a network or a routing table that stops the scenario's connections."""
    scenario = model.scenario
    has_local_networks = any(network.driver != "overlay" for network in scenario.networks.values())
    if not has_local_networks and all(group.userland_proxy for group in scenario.nodes.values()):
        return  # No rule can apply, and the search is slow in a large swarm.
    paths = iter_reachability_by_sender_node(model)
    senders = {reach.obstacle: node for node, reach in paths if reach.obstacle}
    for obstacle, node in senders.items():
        cause = Cause(code=CauseCode.BLOCKED, where=obstacle.network, message=obstacle.explain())
        repair = _repair_obstacle(model, obstacle, node)
        yield Blockage(cause, next(iter(repair.values)), [repair])


def _repair_obstacle(model: Model, obstacle: Obstacle, sender_node: str) -> Repair:
    """Return a change of one key that removes an obstacle."""
    scenario = model.scenario
    name = obstacle.network
    if obstacle.rule is Rule.REPLY_THROUGH_LAN:
        endpoint = obstacle.endpoint
        others = tuple(each for each in scenario.endpoints[endpoint].networks if each != name)
        path = (*scenario.get_endpoint_path(endpoint), "networks")
        return Repair(message("change.leave_network", name=endpoint, network=name), {path: others})
    if obstacle.rule in (Rule.ISOLATED_BRIDGES, Rule.ISOLATED_CONTAINERS):
        group = model.nodes[sender_node].group
        if not scenario.nodes[group].userland_proxy:
            path = ("nodes", group, "userland_proxy")
            return Repair(message("change.userland_proxy", names=[group]), {path: True})
    options = dict(scenario.networks[name].options)
    if obstacle.rule is Rule.ISOLATED_BRIDGES:
        options[MASQUERADE_OPTION] = True
        instruction = message("change.masquerade", network=name)
    else:
        mode = "routed" if obstacle.rule is Rule.NO_MASQUERADE else "nat"
        options[GATEWAY_MODE_OPTION] = mode
        instruction = message("change.gateway_mode", network=name, mode=mode)
    return Repair(instruction, {("networks", name, "options"): options})
