"""The switches between the nodes: leaf-spine racks and WAN sites, both defined by node labels.

Switch ports are resources with these names:

- `switch/NODE`: the port to a node.
- `switch/RACK.upK` and `switch/RACK.downK`: from a rack's leaf switch to spine K, and back.
- `switch/SITE.wan`: from a site to the other sites.
- `switch/fabric`: the backplane of a switch that has a limited total rate.
"""

from __future__ import annotations

from collections.abc import Iterator

from netsim.network.model.entities import Model, SwarmNode
from netsim.network.model.problems import ModelProblems
from netsim.scenario.problems import format_yaml_value
from netsim.scenario.schema.root import Scenario

DIRECTION_UPLINK, DIRECTION_DOWNLINK, DIRECTION_WAN = "up", "down", "wan"
BACKPLANE_RESOURCE_NAME = "switch/fabric"


def fabric_port_name(rack_or_site: str, direction: str) -> str:
    """Return the resource name of a rack's uplink or downlink, or of a site's WAN link.

    For a rack, the caller appends the number of the spine switch.
    """
    return f"switch/{rack_or_site}.{direction}"


def rack_of(model: Model, node: SwarmNode) -> str:
    """Return a node's rack, or "" if the fabric has no racks."""
    spec = model.fabric.leaf_spine
    return node.labels[spec.label] if spec is not None else ""


def site_of(model: Model, node: SwarmNode) -> str:
    """Return a node's site, or "" if the fabric has no WAN."""
    spec = model.fabric.wan
    return node.labels[spec.label] if spec is not None else ""


def nodes_by_rack(model: Model) -> dict[str, list[SwarmNode]]:
    """Return the nodes of each rack. The result is empty if the fabric has no racks."""
    by_rack: dict[str, list[SwarmNode]] = {}
    for node in model.nodes.values() if model.fabric.leaf_spine is not None else ():
        by_rack.setdefault(rack_of(model, node), []).append(node)
    return by_rack


def find_nodes_targeted_by_fault(model: Model, target: str) -> list[SwarmNode]:
    """Find the nodes that a fault's target refers to.

    Args:
        model: The model.
        target: A node, a hypervisor, or a label selector such as "rack=a".

    Returns:
        The nodes. The list is empty for targets that are resolved at run time, such as "leader".
    """
    if target in model.scenario.hypervisors:
        return [
            node
            for node in model.nodes.values()
            if node.is_virtual_machine and node.machine == target
        ]
    key, equals, value = target.partition("=")
    if equals:
        return [node for node in model.nodes.values() if node.labels.get(key) == value]
    return [model.nodes[target]] if target in model.nodes else []


def iter_inter_switch_port_capacities(model: Model) -> Iterator[tuple[str, int, int]]:
    """Yield the name, rate (bit/s) and buffer (bytes) of each inter-switch port and backplane."""
    leaf_spine, wan = model.fabric.leaf_spine, model.fabric.wan
    if model.fabric.rate is not None:
        yield BACKPLANE_RESOURCE_NAME, model.fabric.rate, model.fabric.buffer
    if leaf_spine is not None:
        for rack in nodes_by_rack(model):
            for direction in (DIRECTION_UPLINK, DIRECTION_DOWNLINK):
                for spine in range(1, leaf_spine.spines + 1):
                    yield (
                        f"{fabric_port_name(rack, direction)}{spine}",
                        leaf_spine.uplink,
                        leaf_spine.buffer,
                    )
    if wan is not None:
        for site in dict.fromkeys(site_of(model, node) for node in model.nodes.values()):
            yield fabric_port_name(site, DIRECTION_WAN), wan.rate, wan.buffer


def find_shared_switch_buffers(model: Model) -> dict[str, tuple[int, int, list[str]]]:
    """Describe the switches whose ports share one packet buffer.

    Leaf switches have the fabric's buffer size, and spines have that of the leaf-spine links. WAN
    ports do not share a buffer. A hypervisor's NIC connects to the switch of its first guest,
    whatever the labels of its other guests say.

    Args:
        model: The model.

    Returns:
        The buffer size in bytes, the dynamic threshold factor alpha in thousandths, and the port
        names, by switch. The result is empty if the scenario does not set `fabric.alpha`.
    """
    fabric, leaf_spine = model.fabric, model.fabric.leaf_spine
    if fabric.alpha is None:
        return {}
    alpha = round(fabric.alpha * 1000)
    ports: dict[str, list[str]] = {}
    taken: set[str] = set()
    for node in model.nodes.values():
        switch_ports = ports.setdefault(rack_of(model, node) or site_of(model, node), [])
        switch_ports += [name for name in _switch_ports_of(node) if name not in taken]
        taken.update(switch_ports)
    buffers = {switch: (fabric.buffer, alpha, names) for switch, names in ports.items()}
    if leaf_spine is not None:
        for rack, (_, _, names) in buffers.items():
            names += [
                f"{fabric_port_name(rack, DIRECTION_UPLINK)}{spine}"
                for spine in range(1, leaf_spine.spines + 1)
            ]
        for spine in range(1, leaf_spine.spines + 1):
            down = [f"{fabric_port_name(rack, DIRECTION_DOWNLINK)}{spine}" for rack in ports]
            buffers[f"spine{spine}"] = (leaf_spine.buffer, alpha, down)
    return buffers


def _switch_ports_of(node: SwarmNode) -> tuple[str, ...]:
    """Return the switch ports that lead to a node, or to its hypervisor if it shares a NIC."""
    return (
        node.switch_port_names_per_link
        if node.hypervisor_nic is None
        else (f"switch/{node.machine}",)
    )


def iter_bond_and_ecmp_link_groups(model: Model) -> Iterator[tuple[str, int, bool]]:
    """Find the bonds and the ECMP groups of spine links.

    Yields:
        The resource name without the link number, the number of links, and whether flows are
        spread over all links (otherwise the first link is active and the others are backups).
    """
    for node in model.nodes.values():
        if node.nic.bond is not None:
            for resource in (node.tx_resource, node.switch_port_name):
                yield resource, node.link_count, node.nic.bond.mode == "balance"
    if model.fabric.leaf_spine is not None and model.fabric.leaf_spine.spines > 1:
        for rack in nodes_by_rack(model):
            for direction in (DIRECTION_UPLINK, DIRECTION_DOWNLINK):
                yield fabric_port_name(rack, direction), model.fabric.leaf_spine.spines, True


def check_rack_and_site_labels(scenario: Scenario, problems: ModelProblems) -> None:
    """Check that every node has its rack and site labels, and that no rack spans two sites."""
    leaf_spine, wan = scenario.fabric.leaf_spine, scenario.fabric.wan
    for spec in (leaf_spine, wan):
        for group, nodes in scenario.nodes.items():
            if spec is not None and any(
                nodes.label(spec.label, i) is None for i in range(nodes.count)
            ):
                problems.report(
                    ("nodes", group, "labels"),
                    "MISSING",
                    f'"fabric" needs the label "{spec.label}" on every node, but some nodes of '
                    f'group "{group}" do not have it',
                    f'add "{spec.label}" to the labels of this group',
                )
    if wan is not None:
        known = scenario.list_label_values(wan.label)
        for pair in wan.between:
            names = pair.split("/")
            if len(names) != 2 or names[0] == names[1] or not set(names) <= set(known):
                problems.report(
                    ("fabric", "wan", "between", pair),
                    "BAD_VALUE",
                    f'"{format_yaml_value(pair)}" is not a pair of two different sites',
                    f"write it as SITE/SITE; the sites are {', '.join(known)}",
                )
    if leaf_spine is None or wan is None or problems.problems:
        return
    sites: dict[str, str] = {}
    for group, nodes in scenario.nodes.items():
        for i in range(nodes.count):
            rack, site = nodes.label(leaf_spine.label, i) or "", nodes.label(wan.label, i) or ""
            if sites.setdefault(rack, site) != site:
                problems.report(
                    ("nodes", group, "labels"),
                    "BAD_VALUE",
                    f'{leaf_spine.label} "{rack}" is in both {wan.label} "{sites[rack]}" and '
                    f'"{site}"',
                    f"use different {leaf_spine.label} names in each {wan.label}",
                )
                return
