"""Checks of the targets of faults and operations, which select nodes or tasks."""

from __future__ import annotations

import re

from netsim.core.formatting import format_count
from netsim.scenario.problems import PathTuple, suggest_valid_names
from netsim.scenario.validation.collector import ProblemCollector

#: Matches `random(GROUP)` and captures the group.
RANDOM_TARGET_PATTERN = re.compile(r"random\((.*)\)")
#: Matches a task name such as `web.3` and captures the service and the slot.
TASK_NAME_PATTERN = re.compile(r"(.+)\.([1-9][0-9]{0,6})")


def check_multi_node_target(collector: ProblemCollector, path: PathTuple, target: str) -> None:
    """Check that the target of a fault refers to at least one existing node.

    The target can be a hypervisor, a node label such as `rack=a`, or a single node.
    """
    if "=" in target:
        labels = {
            f"{key}={group.label(key, index)}"
            for group in collector.scenario.nodes.values()
            for key in group.labels
            for index in range(group.count)
        }
        if target not in labels:
            help = (
                suggest_valid_names(target, sorted(labels), "labels")
                if labels
                else "add labels to the nodes"
            )
            collector.report(path, "UNKNOWN_TARGET", f'no node has the label "{target}"', help)
    elif target not in collector.scenario.hypervisors:
        check_single_node_target(collector, path, target)


def check_single_node_target(collector: ProblemCollector, path: PathTuple, target: str) -> None:
    """Check that the target of a fault or operation refers to one existing node.

    The target can be a node name, `leader` or `random(GROUP)`. It can also be a service or a task
    such as `web.1`, which stands for the node that runs the task.
    """
    scenario = collector.scenario
    groups, names = [*scenario.nodes, *scenario.services], [*scenario.node_names(), "leader"]
    if match := RANDOM_TARGET_PATTERN.fullmatch(target):
        valid = [*groups, "worker", "manager"]
        if match[1] not in valid:
            text = f'"{match[1]}" is not a node group, a role or a service'
            collector.report(
                path, "UNKNOWN_TARGET", text, suggest_valid_names(match[1], dict.fromkeys(valid))
            )
    elif target not in names and _check_service_or_task(collector, path, target) is None:
        help = suggest_valid_names(
            target, [*names, *(f"random({group})" for group in groups)], "targets"
        )
        fallback = 'use a node name, "leader" or "random(GROUP)"'
        collector.report(path, "UNKNOWN_NODE", f'unknown node "{target}"', help or fallback)


def check_task_target(
    collector: ProblemCollector, path: PathTuple, target: str, containers: tuple[str, ...] = ()
) -> str | None:
    """Check that the target of a fault names an existing task or one of the given containers.

    Returns:
        The name of the task's service, or None if the target is a container or is invalid.
    """
    services = collector.scenario.services
    match = RANDOM_TARGET_PATTERN.fullmatch(target)
    if match and match[1] in services:
        return match[1]
    service = _check_service_or_task(collector, path, target)
    if service is None and target not in containers:
        forms = [form.format(name) for form in ("{}.1", "{}", "random({})") for name in services]
        help = suggest_valid_names(target, [*forms, *containers], "targets")
        fallback = 'use a task such as "web.1", a service name, or "random(SERVICE)"'
        collector.report(path, "UNKNOWN_TASK", f'unknown task "{target}"', help or fallback)
    return service


def _check_service_or_task(collector: ProblemCollector, path: PathTuple, target: str) -> str | None:
    """Return the service that a target such as `web` or `web.3` refers to, if there is one.

    Reports a problem if the service can never have a task with that number.
    """
    scenario = collector.scenario
    match = TASK_NAME_PATTERN.fullmatch(target)
    if match is None or match[1] not in scenario.services:
        return target if target in scenario.services else None
    name, service = match[1], scenario.services[match[1]]
    scaled = ((operation.scale or {}).get(name, 0) for operation in scenario.operations)
    max_replicas = max([service.replicas, *scaled])
    if not service.is_global and int(match[2]) > max_replicas:
        replicas = format_count(max_replicas, "replica")
        text = f'task "{target}" does not exist; service "{name}" has at most {replicas}'
        collector.report(path, "UNKNOWN_TASK", text)
    return name
