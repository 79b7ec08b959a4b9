"""What the death of a single node leaves without a place: tasks for which no other node has room or meets the constraints, and tasks
for which there is no address, since those of a lost node keep theirs."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from ipaddress import IPv4Network

from netsim.network.limits.base import Limit, cause, rule
from netsim.network.model.entities import Model, Node, Task, endpoints
from netsim.network.model.ranking import Ranking

#: Of nodes that differ, those with most tasks are looked at, at most so many.
MAX_NODES = 50


def stranding(model: Model) -> set[str]:
    """Nodes with all tasks of a service, none of which would find another node."""
    return {
        alike[0].name
        for alike, services in _without_a_place(model)
        if any(left == len(model.services[name]) for name, (left, _, _) in services.items())
    }


def _without_a_place(model: Model) -> Iterator[tuple[list[Node], dict[str, tuple[int, int, str]]]]:
    """Nodes with the same fate, and `_left_over` of each of them."""
    placed = {
        name: Counter(task.node.name for task in tasks) for name, tasks in model.services.items()
    }
    for alike in _alike(model)[:MAX_NODES]:
        yield alike, _left_over(model, placed, alike[0])


@rule
def places(model: Model) -> Iterator[Limit]:
    """Tasks that would stay pending, told once for nodes with the same fate."""
    told: dict[tuple[str, int, str], list[str]] = {}
    for alike, services in _without_a_place(model):
        for service, (left, all_of_it, why) in services.items():
            tasks = f"{left} of the {all_of_it} tasks" if all_of_it > 1 else "the task"
            text = f"{tasks} of {service} on it would find no other node: {why}"
            told.setdefault((service, left, text), []).extend(node.name for node in alike)
    for (service, left, text), names in told.items():
        where = names[0] if len(names) == 1 else f"{names[0]} (and {len(names) - 1} like it)"
        yield Limit(
            "single-point.place",
            where,
            left,
            None,
            ("services", service),
            False,
            text,
            "a node more that has room and meets the constraints",
        )


@rule
def addresses(model: Model) -> Iterator[Limit]:
    """The node whose tasks need most new addresses, for each network that would not have them."""
    if any(fault.down_target for fault in model.scenario.faults):
        return  # counted for these nodes
    moving = endpoints(_moving(model))
    for plan in model.addresses.values():
        here = moving.get(plan.name)
        if here is None or not plan.subnet or plan.driver.scope != "swarm":
            continue
        (node, more), room = here.most_common(1)[0], IPv4Network(plan.subnet).num_addresses - 2
        used = plan.wanted.get("", 0) + more
        if plan.wanted.get("", 0) <= room < used:
            prefix = 32 - (used + 1).bit_length()
            yield Limit(
                "single-point.addresses",
                f"{plan.name} without {node}",
                used,
                room,
                cause(model, plan.name),
                False,
                f"{more} more if {node} dies: its tasks are replaced and keep theirs",
                f"a /{prefix} is large enough",
            )


def _moving(model: Model) -> Iterator[Task]:
    """Tasks that the managers replace somewhere else when their node dies and they can still decide."""
    managers = sum(node.role == "manager" for node in model.nodes.values())
    for name, tasks in model.services.items():
        spec = model.scenario.services[name]
        if not spec.is_global and not spec.is_job:
            yield from (task for task in tasks if managers > 2 or task.node.role != "manager")


def _alike(model: Model) -> list[list[Node]]:
    """Nodes that differ in their names alone, those with most tasks first."""
    tasks: dict[str, Counter[str]] = {}
    for (name, party), count in Counter(
        (task.node.name, task.party) for task in _moving(model)
    ).items():
        tasks.setdefault(name, Counter())[party] = count
    named = " ".join(
        rule
        for service in model.scenario.services.values()
        for rule in service.placement.constraints
        if rule.startswith("node.hostname")
    ).split()
    groups: dict[object, list[Node]] = {}
    for name, here in tasks.items():
        node = model.nodes[name]
        own = name if (node.hostname or name) in named else ""
        key = (node.group, *sorted(node.labels.items()), own, *sorted(here.items()))
        groups.setdefault(key, []).append(node)
    return sorted(groups.values(), key=lambda alike: -sum(tasks[alike[0].name].values()))


def _left_over(
    model: Model, placed: Mapping[str, Counter[str]], lost: Node
) -> dict[str, tuple[int, int, str]]:
    """By service: how many of its tasks on the node find no other, how many there are, and what the scheduler says.
    ``placed``: of each service, how many tasks each node has."""
    rest = Ranking(node for node in model.nodes.values() if node is not lost)
    here: dict[str, Counter[str]] = {name: Counter() for name in model.services}
    gone: Counter[str] = Counter()
    for name, counts in placed.items():
        service = model.scenario.services[name]
        for node, count in counts.items():
            if node != lost.name:
                rest.take(model.nodes[node], service, here[name], count)
            elif not service.is_global and not service.is_job:
                gone[name] = count
    unplaced = {}
    for name, count in gone.items():
        service = model.scenario.services[name]
        left = count - len(rest.spread(service, here[name], count))
        if left:
            why = rest.explained(
                service, here[name], model.nodes.values(), lambda node: node is not lost
            )
            unplaced[name] = left, count, why
    return unplaced
