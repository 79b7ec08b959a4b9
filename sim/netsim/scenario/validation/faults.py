"""Checks that the target of a fault exists and that its options belong to its kind."""

from __future__ import annotations

import re
from itertools import chain

from netsim.scenario.fabric_parts import find_fabric_links, list_fabric_links, list_spines
from netsim.scenario.problems import PathTuple, join_quoted, suggest_valid_names
from netsim.scenario.schema.fault_spec import FAULT_KINDS, FaultSpec
from netsim.scenario.schema.targets import Selector
from netsim.scenario.validation.collector import ProblemCollector
from netsim.scenario.validation.targets import (
    check_multi_node_target,
    check_task_target,
)


def check_fault(collector: ProblemCollector, path: PathTuple, fault: FaultSpec) -> None:
    """Report the problems of one fault.

    Args:
        collector: Collects the problems.
        path: Location of the fault in the scenario, such as `("faults", 0)`.
        fault: The fault to check.
    """
    _check_options_belong_to_kind(collector, path, fault)
    if fault.link and fault.traffic:
        _check_selective_loss(collector, path, fault)
    target_path = (*path, fault.verb)
    if fault.silent and "silent" in fault.kind.options and not _names_fabric_part(collector, fault):
        text = "only a spine or an uplink can fail silently"
        collector.report((*path, "silent"), "BAD_VALUE", text, 'remove "silent"')
    if (fault.link or fault.link_down or fault.flap) and _names_fabric_part(collector, fault):
        _check_fabric_link(collector, path, fault)
        return
    if fault.kind.targets_nodes:
        check_multi_node_target(collector, target_path, fault.target)
    if fault.degrade_task and fault.changed_fields.isdisjoint(fault.kind.options):
        text = 'a "degrade_task" fault needs an effect'
        collector.report(path, "MISSING", text, 'add "errors: 100%", "delay: 1s" or "refuse: true"')
    _check_rules_of_kind(collector, path, fault)


def _check_options_belong_to_kind(
    collector: ProblemCollector, path: PathTuple, fault: FaultSpec
) -> None:
    for option in FaultSpec.model_fields:
        verbs = sorted(verb for verb, kind in FAULT_KINDS.items() if option in kind.options)
        if verbs and option in fault.changed_fields and fault.verb not in verbs:
            valid = join_quoted(verbs, "or")
            collector.report(
                (*path, option),
                "BAD_VALUE",
                f'the key "{option}" is not valid for fault type "{fault.verb}"',
                f"remove it; it is valid only for fault type {valid}",
            )


def _check_selective_loss(collector: ProblemCollector, path: PathTuple, fault: FaultSpec) -> None:
    """Check a `link` fault that names a kind of traffic."""
    if fault.traffic == "icmp":
        text, help = 'a "link" fault cannot single out ICMP', 'use "block" instead of "link"'
        collector.report((*path, "traffic"), "BAD_VALUE", text, help)
    if fault.loss is None:
        text = 'a "link" fault with "traffic" needs a loss rate'
        collector.report(path, "MISSING", text, 'add a key such as "loss: 5%"')
    for key in sorted(fault.changed_fields & {"delay", "jitter", "rate"}):
        text = f'"{key}" applies to all packets of a link, and cannot be limited by "traffic"'
        collector.report((*path, key), "BAD_VALUE", text, 'move it to a second "link" fault')


def _check_rules_of_kind(collector: ProblemCollector, path: PathTuple, fault: FaultSpec) -> None:
    """Check the target and the options that only one or two kinds of fault have."""
    target_path = (*path, fault.verb)
    match fault.verb:
        case "link_down" if fault.cable is not None:
            _check_bond_link(collector, (*path, "cable"), fault.target.text, fault.cable)
        case "block" if fault.traffic is None:
            text = 'a "block" fault needs the kind of traffic to drop'
            collector.report(path, "MISSING", text, 'add a key such as "traffic: vxlan"')
        case "restart_vpn" if collector.scenario.underlay.vpn is None:
            text, help = "the nodes have no VPN to restart", 'add "underlay: {vpn: wireguard}"'
            collector.report(target_path, "BAD_VALUE", text, help)
        case "partition":
            _check_partition_groups(collector, target_path, fault.target)
        case "cut":
            _check_cut_ends(collector, target_path, fault.target)
        case "switch_down":
            _check_switch_down_target(collector, target_path, fault)
        case "registry_down" if fault.target is False:
            collector.report(target_path, "BAD_VALUE", "expected true", "or remove the fault")
        case "kill_task" | "degrade_task":
            scenario = collector.scenario
            names = map(scenario.list_container_names, scenario.containers)
            others = tuple(chain.from_iterable(names))
            if fault.degrade_task:
                others += (*scenario.external, *scenario.list_external_hosts())
            check_task_target(collector, target_path, fault.target, others)
        case "unhealthy":
            _check_has_healthcheck(collector, target_path, fault.target)
        case "random":
            _check_random_fault(collector, path, fault)


def _names_fabric_part(collector: ProblemCollector, fault: FaultSpec) -> bool:
    """Return whether a target is written like a spine or a link between switches."""
    name = str(fault.target)
    is_node = fault.kind.targets_nodes and collector.scenario.match_nodes(name)
    return bool(re.fullmatch(r"spine-\d+|[^=]*/.*", name)) and not is_node


def _check_fabric_link(collector: ProblemCollector, path: PathTuple, fault: FaultSpec) -> None:
    scenario = collector.scenario
    if not find_fabric_links(scenario, fault):
        links = list_fabric_links(scenario)
        names = [*list_spines(scenario), *(each.name for each in links if not each.spine)]
        racks = ", ".join(each.zone for each in links if each.spine == 1)
        help = f"valid targets: {', '.join(names)}" + (
            racks and f", or RACK/SPINE for rack {racks}"
        )
        collector.report(
            (*path, fault.verb),
            "UNKNOWN_TARGET",
            f'the fabric has no link "{fault.target}"',
            help if links else 'define "fabric.leaf_spine" or "fabric.wan"',
        )
    elif fault.cable:
        text = "a link between switches has only one cable"
        collector.report((*path, "cable"), "BAD_VALUE", text, 'remove "cable"')


def _check_bond_link(collector: ProblemCollector, path: PathTuple, target: str, cable: int) -> None:
    """Check that the node `target` has a bonded NIC that includes link number `cable`.

    This applies to a `link_down` fault that takes down a single link of a bond.
    """
    groups = collector.scenario.nodes
    group = target if target in groups else target.rpartition("-")[0]
    specs = [groups[group]] if group in groups else groups.values()
    max_links = max(1 if spec.nic.bond is None else spec.nic.bond.links for spec in specs)
    if cable > max_links or max_links == 1:
        collector.report(
            path,
            "OUT_OF_RANGE",
            f'node "{target}" has no bonded NIC with a link number {cable}',
            'set "nic.bond" on the node group, or remove "cable" to take down the whole NIC',
        )


def _check_partition_groups(
    collector: ProblemCollector, path: PathTuple, groups: tuple[tuple[str, ...], ...]
) -> None:
    seen: set[str] = set()
    for index_in_group, group in enumerate(groups):
        for index, name in enumerate(group):
            name_path = (*path, index_in_group, index)
            nodes = collector.scenario.match_nodes(name)
            if not nodes:
                check_multi_node_target(collector, name_path, Selector.parse(name))
            if name == "leader":
                nodes = [name]
            if repeated := seen.intersection(nodes):
                collector.report(
                    name_path,
                    "BAD_VALUE",
                    f'node "{min(repeated)}" appears more than once in the partition',
                    "list each node in only one group",
                )
            seen.update(nodes)


def _check_cut_ends(
    collector: ProblemCollector, path: PathTuple, ends: tuple[Selector, ...]
) -> None:
    for index, end in enumerate(ends):
        check_multi_node_target(collector, (*path, index), end)
    if len(ends) != 2:
        text = f"a cut needs exactly two nodes, got {len(ends)}"
        help = 'write "cut: [NODE, NODE]", or use "partition" to cut nodes off from all others'
        collector.report(path, "BAD_VALUE", text, help)
        return
    first, second = (collector.scenario.match_nodes(end.text) or [end.text] for end in ends)
    if first == second and len(first) == 1:
        text = f'both ends of the cut are "{first[0]}"'
        collector.report((*path, 1), "BAD_VALUE", text, "name two different nodes")


def _check_switch_down_target(
    collector: ProblemCollector, path: PathTuple, fault: FaultSpec
) -> None:
    """Check that the target of a `switch_down` fault names an existing switch.

    Valid targets are `true`, a rack, a spine, or `switch` if one switch connects all nodes.
    """
    fabric = collector.scenario.fabric
    rack = fault.target
    leaf_spine = fabric.leaf_spine
    racks = [] if leaf_spine is None else collector.scenario.list_label_values(leaf_spine.label)
    has_single_switch = leaf_spine is None and fabric.wan is None
    names = [*racks, *list_spines(collector.scenario)]
    if rack is not True and rack not in names and not (has_single_switch and rack == "switch"):
        hint = (
            f"valid switches: {', '.join(names)}"
            if racks
            else 'define racks with "fabric.leaf_spine"'
        )
        collector.report_mismatch(
            path, "UNKNOWN_SWITCH", "a rack, a spine, or true for all switches", rack, hint
        )


def _check_has_healthcheck(collector: ProblemCollector, path: PathTuple, target: Selector) -> None:
    """Check that the target of an `unhealthy` fault belongs to a service with a health check.

    A health check that a service update adds during the run also counts.
    """
    service = check_task_target(collector, path, target)
    if service is None:
        return
    healthcheck = collector.scenario.services[service].enabled_healthcheck
    updates = [(o.update or {}).get(service, {}) for o in collector.scenario.operations]
    if healthcheck is None and not any("healthcheck" in update for update in updates):
        hint = (
            f'add a health check to service "{service}", such as "healthcheck: {{interval: 10s}}"'
        )
        collector.report(
            path,
            "BAD_VALUE",
            f'"{target}" cannot become unhealthy because it has no health check',
            hint,
        )


def _check_random_fault(collector: ProblemCollector, path: PathTuple, fault: FaultSpec) -> None:
    scenario = collector.scenario
    target = fault.target.text
    names = [*scenario.nodes, *scenario.services, *scenario.node_names(), "worker", "manager"]
    name = fault.target.random_of or target
    if name not in names and not scenario.match_nodes(name):
        hint = suggest_valid_names(target, names, "names")
        collector.report_mismatch(
            (*path, "random"), "UNKNOWN_TARGET", "a node group or a service", target, hint
        )
    if fault.mtbf is None:
        collector.report(
            path,
            "MISSING",
            "a random fault needs a mean time between failures",
            'add a key such as "mtbf: 1h"',
        )
    if fault.mttr is None and target not in scenario.services:
        collector.report(
            path,
            "MISSING",
            "random node failures need a mean time to repair",
            'add a key such as "mttr: 5m"',
        )
