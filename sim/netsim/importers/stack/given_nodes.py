"""Turns `--nodes GROUP=COUNTxMACHINE` and `--zones` into node groups for a stack.

A placement constraint that fits a group's name or role gets that group. Any other gets a guess,
and a finding with the option that settles it.
"""

from __future__ import annotations

import re
import string
from collections.abc import Sequence
from dataclasses import dataclass, field

from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.importers.stack.conventions import get_pattern, get_zone_latency
from netsim.importers.stack.draft import ScenarioDraft
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.nodes import (
    DEFAULT_MANAGERS,
    ENGINE_LABEL,
    HOSTNAME,
    NO_VALUE,
    NODE_LABEL,
    ROLE,
    describe_attributes,
)
from netsim.importers.stack.programs import identify_service
from netsim.importers.stack.service import (
    Constraint,
    is_kept_on_managers,
    parse_constraints,
)
from netsim.scenario.cluster_options import ClusterOptions, GivenGroup, GivenLabel
from netsim.scenario.findings import make_finding


@dataclass(slots=True, eq=False)
class _Node:
    """A node, with its attributes by the key of a constraint."""

    name: str
    group: GivenGroup
    attributes: dict[str, str] = field(default_factory=dict)

    def has(self, key: str, value: str) -> bool:
        own = self.attributes.get(key, self.name if key == HOSTNAME else "")
        return own.casefold() == value.casefold()


def build_given_nodes(stack: Stack, options: ClusterOptions) -> ScenarioDraft:
    """Return a draft that has only the given groups, with the labels that a stack needs."""
    draft = ScenarioDraft({})
    groups = list(options.groups)
    has_managers = any(each.is_manager for each in groups)
    if not has_managers:
        smallest = min(groups, key=lambda each: each.cores)
        groups.insert(
            0, smallest._replace(name="manager", size=options.managers or DEFAULT_MANAGERS)
        )
    nodes = [
        _Node(name, group, {ROLE: "manager" if group.is_manager else "worker"})
        for group in groups
        for name in group.list_node_names()
    ]
    rules = _list_rules(stack)
    if options.zones:
        key, zones = _name_zones(stack, options.zones)
        for index, node in enumerate(nodes):
            node.attributes[NODE_LABEL + key] = zones[index % len(zones)]
        _connect_zones(draft, key, options.zones)
    for label in options.labels:
        _apply_label(nodes, label)
    by_pair = group_by_key(((x.key, x.value.casefold()), x) for x in rules if x.key != ROLE)
    unsettled = [alike for alike in by_pair.values() if not _settle(nodes, alike[0])]
    guessed = _guess_all(draft, nodes, rules, unsettled)
    for group, members in group_by_key((node.group, node) for node in nodes).items():
        draft.nodes[group.name] = _describe_group(group, members)
    _record_guessed_labels(draft, guessed)
    if not has_managers:
        _record_added_managers(draft, stack, groups[0])
    return draft


def spread_over_zones(draft: ScenarioDraft, stack: Stack, count: int) -> None:
    """Give each node of a draft a zone, in turn."""
    key, zones = _name_zones(stack, count)
    position = 0
    for name, settings in draft.nodes.items():
        in_turn = [zones[(position + index) % count] for index in range(settings["count"])]
        settings.setdefault("labels", {})[key] = _shorten(in_turn)
        draft.choices.pop(("nodes", name, "labels", key), None)
        position += settings["count"]
    _connect_zones(draft, key, count)


def _connect_zones(draft: ScenarioDraft, key: str, count: int) -> None:
    if count > 1:
        latency = get_zone_latency()
        draft.fabric = {"wan": {"label": key, "latency": latency}}
        draft.record_assumption("fabric.wan.latency", latency, "one way, between a cloud's zones")


def _list_rules(stack: Stack) -> list[Constraint]:
    return [
        rule
        for service in stack.services.values()
        if service.has_tasks
        for rule in parse_constraints(service)
        if rule.key in (ROLE, HOSTNAME) or rule.key.startswith((NODE_LABEL, ENGINE_LABEL))
    ]


def _name_zones(stack: Stack, count: int) -> tuple[str, list[str]]:
    """Return the label that a stack uses for zones, and their names, those in constraints first."""
    rules = _list_rules(stack)
    keys = [
        str(node.value)
        for service in stack.services.values()
        for _, node in service.node.find_all("deploy", "placement", "preferences", "*", "spread")
    ]
    keys += (rule.key for rule in rules)
    labels = (key[len(NODE_LABEL) :] for key in keys if key.lower().startswith(NODE_LABEL))
    key = next(filter(get_pattern("zone_label").search, labels), "zone")
    named = sorted({rule.value for rule in rules if rule.key == NODE_LABEL + key})
    return key, list(dict.fromkeys([*named, *string.ascii_lowercase]))[:count]


def _apply_label(nodes: Sequence[_Node], label: GivenLabel) -> None:
    key = HOSTNAME if label.key == "hostname" else label.key
    if not key.startswith((HOSTNAME, NODE_LABEL, ENGINE_LABEL)):
        key = NODE_LABEL + key
    chosen = [node for node in nodes if label.where in (node.name, node.group.name)]
    for node in chosen[:1] if key == HOSTNAME else chosen:
        node.attributes[key] = label.value


def _is_same_word(first: str, second: str) -> bool:
    return first.casefold().removesuffix("s") == second.casefold().removesuffix("s")


def _settle(nodes: Sequence[_Node], rule: Constraint) -> bool:
    """Give a constraint's value to the nodes whose name or role it fits. Say if any node has it."""
    if any(node.has(rule.key, rule.value) for node in nodes):
        return True
    free = [node for node in nodes if rule.key not in node.attributes]
    if rule.key == HOSTNAME:  # As prod-app02.example.com fits app-2.
        parts = re.fullmatch(r"(?:.*[_-])??([a-z]+)[_-]?0*(\d*)", rule.value.split(".")[0].lower())
        name = parts and f"{parts[1]}-{parts[2] or 1}"
        fitting = [node for node in free if node.name.lower() == name]
    else:
        is_flag = get_pattern("label_flag").fullmatch(rule.value)
        word = re.split(r"[./]|\bis[_-]", rule.key)[-1] if is_flag else rule.value
        fitting = [node for node in free if _is_same_word(node.group.name, word)]
        fitting = fitting or [node for node in free if _is_same_word(node.attributes[ROLE], word)]
    for node in fitting:
        node.attributes[rule.key] = rule.value
    return bool(fitting)


def _guess_all(
    draft: ScenarioDraft,
    nodes: Sequence[_Node],
    rules: Sequence[Constraint],
    unsettled: Sequence[Sequence[Constraint]],
) -> list[tuple[Constraint, list[_Node]]]:
    """Guess the nodes for each constraint that fits no group, and add a finding for it."""
    by_service = group_by_key((rule.service.name, rule) for rule in rules)
    needed = [[rule for rule in alike if rule.operator == "=="] for alike in unsettled]
    needed = [alike for alike in needed if alike]
    guessed: list[tuple[Constraint, list[_Node]]] = []
    for index, alike in enumerate(needed):
        first = alike[0]
        others = [x for rule in alike for x in by_service[rule.service.name] if x.key != first.key]
        rivals = sum(later[0].key == first.key for later in needed[index + 1 :])
        taken = {node for _, chosen in guessed if not chosen[1:] for node in chosen}
        free = sorted(_list_candidates(nodes, first, others), key=lambda node: node in taken)
        chosen = _choose_nodes(free, alike, rivals)
        for node in chosen:
            node.attributes[first.key] = first.value
        guessed.append((first, chosen))
        _add_finding(draft, alike, chosen)
    return guessed


def _list_candidates(
    nodes: Sequence[_Node], rule: Constraint, others: Sequence[Constraint]
) -> list[_Node]:
    """Return the nodes that can get a value, if possible those that meet its services' rules."""
    free = [node for node in nodes if rule.key not in node.attributes]
    for key, operator, value, _, _ in others:
        free = [node for node in free if node.has(key, value) == (operator == "==")] or free
    return [node for node in free if not node.group.is_manager] or free


def _choose_nodes(free: Sequence[_Node], alike: Sequence[Constraint], rivals: int) -> list[_Node]:
    """Choose one node or a group. `rivals` further values of the label still need nodes."""
    if not free:
        return []
    services = [rule.service for rule in alike]
    is_store = any(identify_service(each).is_stateful for each in services)
    words = {word for each in services for word in re.split(r"[_-]", each.name)}

    def rank(group: GivenGroup) -> tuple[bool, bool, int]:
        is_for_stores = bool(get_pattern("data_group").search(group.name))
        return group.name in words, is_for_stores == is_store, group.size

    by_group = group_by_key((node.group, node) for node in free)
    members = by_group[max(by_group, key=rank)]
    has_copies = any(each.has_copies for each in services)
    if alike[0].key == HOSTNAME or not (has_copies or alike[0].key.startswith(ENGINE_LABEL)):
        return members[:1]
    sharing = max(1, rivals + 2 - len(by_group))
    return members[: max(1, len(members) // sharing)]


def _add_finding(
    draft: ScenarioDraft, alike: Sequence[Constraint], chosen: Sequence[_Node]
) -> None:
    rule = alike[0]
    is_group = bool(chosen[1:])
    where = "" if not chosen else chosen[0].group.name if is_group else chosen[0].name
    key = rule.key.removeprefix(NODE_LABEL) if rule.key != HOSTNAME else "hostname"
    detail = message(
        "stack.guessed_nodes",
        services=list(dict.fromkeys(each.service.name for each in alike)),
        key=rule.key,
        value=rule.value,
        where=where,
        count=len(chosen),
    )
    fix = message("stack_fix.label_option", label=f"{where or 'GROUP'}:{key}={rule.value}")
    draft.findings.append(make_finding("guessed-placement", rule.node, detail, fix))


def _describe_group(group: GivenGroup, nodes: Sequence[_Node]) -> dict[str, object]:
    attributes = describe_attributes([node.attributes for node in nodes], group.name, _shorten)
    settings = {
        "count": group.size,
        "role": "manager" if group.is_manager else None,
        **({"cores": group.cores} if group.machine.isdecimal() else {"machine": group.machine}),
        "price": group.price,
        **attributes,
    }
    return {key: value for key, value in settings.items() if value}


def _shorten(values: list[str]) -> str | list[str]:
    """Return the shortest list that repeats to these values, so that further nodes continue it."""
    if NO_VALUE in values:
        return values
    period = next(n for n in range(1, len(values) + 1) if values[n:] == values[: len(values) - n])
    return values[:period] if period > 1 else values[0]


def _record_guessed_labels(
    draft: ScenarioDraft, guessed: Sequence[tuple[Constraint, list[_Node]]]
) -> None:
    """Mark a guessed label of one node as a choice, whose alternative is its whole group."""
    for rule, chosen in guessed:
        if not chosen or not rule.key.startswith(NODE_LABEL):
            continue
        name = chosen[0].group.name
        key = rule.key.removeprefix(NODE_LABEL)
        values = draft.nodes[name]["labels"][key]
        if isinstance(values, list) and set(values) == {rule.value, NO_VALUE}:
            draft.choices["nodes", name, "labels", key] = [values, rule.value]


def _record_added_managers(draft: ScenarioDraft, stack: Stack, group: GivenGroup) -> None:
    """Mark managers that the user has not named as assumed, and let them add no capacity."""
    named = {x.value for x in _list_rules(stack) if x.operator == "==" and x.key != ROLE}
    is_needed = any(re.search("manager", each, re.IGNORECASE) for each in named)
    if not (is_needed or any(map(is_kept_on_managers, stack.services.values()))):
        draft.nodes[group.name]["availability"] = "drain"
    reason = f"no group is named manager; state them with --nodes {group}"
    draft.record_assumption(f"nodes.{group.name}.role", "manager", reason)
