"""What faults and operations are aimed at: nodes and tasks by all the names that they have."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any

from netsim.scenario.problems import PathTuple, suggest

if TYPE_CHECKING:
    from netsim.scenario.validation.collector import ProblemCollector

RANDOM_TARGET = re.compile(r"random\((.*)\)")
_TASK = re.compile(r"(.+)\.([1-9][0-9]{0,6})")


def check_nodes(collector: ProblemCollector, path: PathTuple, target: Any) -> None:
    """All nodes on a machine or with a label, or one; a target that is none of these is a problem."""
    if not _labelled(collector, path, str(target)):
        check_node(collector, path, target)


def check_node(collector: ProblemCollector, path: PathTuple, target: Any) -> None:
    """A node by its name, the leader, or one by chance: of a group, a role, or where a service runs."""
    scenario, name = collector.scenario, str(target)
    if name == "leader" or name in scenario.node_names():
        return
    match = RANDOM_TARGET.fullmatch(name)
    if match:
        words = [*scenario.nodes, *scenario.services, "worker", "manager"]
        if match[1] not in words:
            expected = "a group of nodes or a service in random(...)"
            collector.report_mismatch(
                path, "UNKNOWN_TARGET", expected, name, suggest(match[1], words, "names")
            )
    elif not _of_service(collector, path, name):
        groups = [f"random({group})" for group in (*scenario.nodes, *scenario.services)]
        help = suggest(name, [*scenario.node_names(), "leader", *groups], "nodes")
        collector.report_mismatch(
            path, "UNKNOWN_NODE", "the name of a node, leader, or random(GROUP)", name, help
        )


def check_task(
    collector: ProblemCollector, path: PathTuple, target: str, containers: tuple[str, ...] = ()
) -> str | None:
    """The service of a task, or None for one of ``containers``; one that is not there is a problem."""
    services = collector.scenario.services
    if target in containers:
        return None
    match = RANDOM_TARGET.fullmatch(target)
    word = match[1] if match else target
    if (match and word in services) or (not match and _of_service(collector, path, word)):
        return word if word in services else word.rpartition(".")[0]
    tasks = (
        [f"{name}.1" for name in services]
        + list(services)
        + [f"random({name})" for name in services]
    )
    expected = (
        f"a task like web.1, a service, {'a container, ' if containers else ''}or random(SERVICE)"
    )
    collector.report_mismatch(
        path, "UNKNOWN_TASK", expected, target, suggest(target, [*tasks, *containers], "tasks")
    )
    return None


def _labelled(collector: ProblemCollector, path: PathTuple, target: str) -> bool:
    """Whether the target is a machine that nodes share, or a label like ``rack=a``; a label that no node has is a problem."""
    key, equals, value = target.partition("=")
    if target in collector.scenario.hypervisors:
        return True
    if not equals:
        return False
    groups = collector.scenario.nodes.values()
    labels = {
        f"{name}={group.label(name, k)}"
        for group in groups
        for name in group.labels
        for k in range(group.count)
    }
    if f"{key}={value}" not in labels:
        help = suggest(target, sorted(labels), "labels") if labels else "no node has labels"
        collector.report_mismatch(
            path, "UNKNOWN_TARGET", "a label that some node has", target, help
        )
    return True


def _of_service(collector: ProblemCollector, path: PathTuple, name: str) -> bool:
    """Whether it is a service or one of its tasks; a task beyond the replicas is a problem."""
    services = collector.scenario.services
    match = _TASK.fullmatch(name)
    if name in services:
        return True
    if match is None or match[1] not in services:
        return False
    service = services[match[1]]
    most = max(
        [
            service.replicas,
            *(o.scale.get(match[1], 0) for o in collector.scenario.operations if o.scale),
        ]
    )
    if not service.is_global and int(match[2]) > most:
        collector.report_mismatch(
            path, "UNKNOWN_TASK", f"a task from {match[1]}.1 to {match[1]}.{most}", name
        )
    return True
