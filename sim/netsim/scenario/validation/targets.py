"""Checks of the names that calls, workloads, faults and operations are aimed at."""

from __future__ import annotations

from netsim.core.formatting import format_count
from netsim.scenario.problems import PathTuple, find_closest_name, suggest_valid_names
from netsim.scenario.schema.targets import TASK_NAME_PATTERN, Selector, Target
from netsim.scenario.schema.types import NAME_REGEX
from netsim.scenario.schema.work import LOCALHOST
from netsim.scenario.target_names import (
    find_endpoint_publishing_port,
    is_in_host_namespace,
    is_loopback_target,
    list_port_publishers,
)
from netsim.scenario.validation.collector import ProblemCollector


def resolve_target(
    collector: ProblemCollector, path: PathTuple, sender: str, target: Target
) -> str | None:
    """Check the `to` of a call or workload from its sender's namespace. Return what it refers to.

    An unknown name is reported as a problem, and the result is None.
    """
    scenario = collector.scenario
    if target.host == LOCALHOST and sender in scenario.node_names():
        return LOCALHOST
    if is_loopback_target(scenario, target):
        _report_loopback_target(collector, path, sender, target)
        return None
    if target.node != LOCALHOST:
        _check_port_is_not_local(collector, path, sender, target)
    if target.name in scenario.services:
        return target.name
    return resolve_host_name(collector, path, target.host)


def _report_loopback_target(
    collector: ProblemCollector, path: PathTuple, sender: str, target: Target
) -> None:
    """Report a target such as `127.0.0.1:80`, and suggest the spelling that reaches the port."""
    publishers = list_port_publishers(collector.scenario, target.port)
    if is_in_host_namespace(collector.scenario, sender):
        text = f'no service or container is published at "{target}"'
        help = 'name the target instead, or add the port to its "ports"'
    else:
        text = f'"{target.host}" can be the target only of a node, or on the host network'
        name = publishers[0] if publishers else "SERVICE"
        if sender == "outside":
            name += f":{target.port if publishers else 'PUBLISHED_PORT'}"
        help = f'name the target instead, as in "to: {name}"'
    collector.report(path, "UNKNOWN_TARGET", text, help)


def _check_port_is_not_local(
    collector: ProblemCollector, path: PathTuple, sender: str, target: Target
) -> None:
    """Report a connection to a node's address at a port that is published only on loopback."""
    scenario = collector.scenario
    owner = find_endpoint_publishing_port(scenario, target)
    if sender == "outside" or sender in scenario.node_names():
        owner = owner or target.name
    container = scenario.containers.get(owner or "")
    ports = [x for x in container.ports if target.port in x.published_ports] if container else []
    if ports and all(each.is_local for each in ports):
        text = f'port {target.port} of "{owner}" is published only on 127.0.0.1'
        help = f'connect to "{LOCALHOST}:{target.port}" from its node, or remove the address'
        collector.report(path, "NOT_PUBLISHED", text, help)


def resolve_host_name(collector: ProblemCollector, path: PathTuple, name: str) -> str | None:
    """Check the `from` or `to` of a workload or call, and return what the name refers to.

    A task name such as `web.2` resolves to its service. An unknown name is reported as a problem,
    and the result is None.
    """
    scenario = collector.scenario
    names = ["outside", *scenario.endpoints]
    if path[-1] == "to":
        names += scenario.external
    if name in names or name in scenario.node_names():
        return name
    if len(scenario.match_nodes(name)) > 1:
        check_one_node(collector, path, name)
        return None
    match = TASK_NAME_PATTERN.fullmatch(name)
    if match and match[1] in scenario.containers:
        return _resolve_counted_container(collector, path, name, match[1])
    if match is None or match[1] not in scenario.services:
        _report_unknown_host(collector, path, name, names)
        return None
    service = scenario.services[match[1]]
    if service.mode == "replicated" and int(match[2]) > service.replicas:
        replicas = format_count(service.replicas, "replica")
        text = f'task "{name}" does not exist; service "{match[1]}" has only {replicas}'
        collector.report(path, "UNKNOWN_TASK", text)
        return None
    return match[1]


def _resolve_counted_container(
    collector: ProblemCollector, path: PathTuple, name: str, entry: str
) -> str | None:
    """Return the entry of `containers` if it has a container such as `game.2`, or report that."""
    names = collector.scenario.list_container_names(entry)
    if name in names:
        return entry
    text = f'container "{name}" does not exist'
    collector.report(path, "UNKNOWN_TASK", text, f'use "{names[-1]}", or raise "count"')
    return None


def check_one_node(collector: ProblemCollector, path: PathTuple, selector: str) -> None:
    """Report a selector that does not stand for exactly one node."""
    nodes = collector.match_nodes(path, selector)
    if len(nodes) > 1:
        text = f'"{selector}" selects {len(nodes)} nodes, but only one is possible here'
        collector.report(path, "BAD_VALUE", text, f'name one, such as "{nodes[0]}"')


def _report_unknown_host(
    collector: ProblemCollector, path: PathTuple, name: str, names: list[str]
) -> None:
    known = [*names, *collector.scenario.node_names()]
    help = suggest_valid_names(name, known) or suggest_valid_names(name, names)
    if path[-1] == "to" and not find_closest_name(name, known):
        key = name if NAME_REGEX.fullmatch(name) else "NAME"
        hint = f'for a service outside the swarm, add "external: {{{key}: {{rtt: 20ms}}}}"'
        help = f"{help}; {hint}" if help else hint
    if path[0] == "load":
        text = f'"{name}" is not a service, task, container or node'
        collector.report(path, "UNKNOWN_TARGET", text, help)
    else:
        collector.report(path, "UNKNOWN_SERVICE", f'unknown service "{name}"', help)


def check_multi_node_target(collector: ProblemCollector, path: PathTuple, target: Selector) -> None:
    """Check that the target of a fault or operation refers to at least one existing node.

    The target can be a hypervisor, a label such as `rack=a`, a node group, a pattern or one node.
    """
    if target.label:
        labels = [each for each in collector.scenario.list_node_selectors() if "=" in each]
        if target.text not in labels:
            help = (
                suggest_valid_names(target.text, sorted(labels), "labels")
                if labels
                else "add labels to the nodes"
            )
            collector.report(path, "UNKNOWN_TARGET", f'no node has the label "{target}"', help)
    elif not (
        target.text in collector.scenario.hypervisors or collector.scenario.match_nodes(target.text)
    ):
        _check_single_node_target(collector, path, target)


def _check_single_node_target(
    collector: ProblemCollector, path: PathTuple, target: Selector
) -> None:
    """Check that the target of a fault or operation refers to one existing node.

    The target can be a node name, `leader` or `random(GROUP)`. It can also be a service or a task
    such as `web.1`, which stands for the node that runs the task.
    """
    scenario = collector.scenario
    groups = [*scenario.nodes, *scenario.services]
    names = [*scenario.node_names(), "leader"]
    if target.random_of:
        valid = [*groups, "worker", "manager"]
        if target.random_of not in valid and not scenario.match_nodes(target.random_of):
            text = f'"{target.random_of}" is not a node group, a role or a service'
            collector.report(
                path,
                "UNKNOWN_TARGET",
                text,
                suggest_valid_names(target.random_of, dict.fromkeys(valid)),
            )
    elif target.text not in names and _check_service_or_task(collector, path, target) is None:
        help = suggest_valid_names(
            target.text, [*names, *(f"random({group})" for group in groups)], "targets"
        )
        fallback = 'use a node name, "leader" or "random(GROUP)"'
        collector.report(path, "UNKNOWN_NODE", f'unknown node "{target}"', help or fallback)


def check_task_target(
    collector: ProblemCollector, path: PathTuple, target: Selector, containers: tuple[str, ...] = ()
) -> str | None:
    """Check that the target of a fault names an existing task or one of the given containers.

    Returns:
        The name of the task's service, or None if the target is a container or is invalid.
    """
    services = collector.scenario.services
    if target.random_of in services:
        return target.random_of
    service = _check_service_or_task(collector, path, target)
    if service is None and target.text not in containers:
        forms = [form.format(name) for form in ("{}.1", "{}", "random({})") for name in services]
        help = suggest_valid_names(target.text, [*forms, *containers], "targets")
        fallback = 'use a task such as "web.1", a service name, or "random(SERVICE)"'
        collector.report(path, "UNKNOWN_TASK", f'unknown task "{target}"', help or fallback)
    return service


def _check_service_or_task(
    collector: ProblemCollector, path: PathTuple, target: Selector
) -> str | None:
    """Return the service that a target such as `web` or `web.3` refers to, if there is one.

    Reports a problem if the service can never have a task with that number.
    """
    scenario = collector.scenario
    if target.task is None or target.task[0] not in scenario.services:
        return target.text if target.text in scenario.services else None
    (name, slot) = target.task
    service = scenario.services[target.task[0]]
    scaled = (operation.replicas_by_service.get(name, 0) for operation in scenario.operations)
    max_replicas = max([service.replicas, *scaled])
    if not service.is_global and slot > max_replicas:
        replicas = format_count(max_replicas, "replica")
        text = f'task "{target}" does not exist; service "{name}" has at most {replicas}'
        collector.report(path, "UNKNOWN_TASK", text)
    return name
