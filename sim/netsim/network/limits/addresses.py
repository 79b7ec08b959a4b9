"""Addresses of subnets: gateway, virtual addresses, a load balancer on each node, tasks and containers."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.network.drivers.ipam import room
from netsim.network.limits.base import Limit, cause, rule
from netsim.network.model.entities import Model, NetworkPlan, Task
from netsim.network.model.fabric import aimed_at
from netsim.network.model.swarm_constants import swarm_table
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.services import Service


@rule
def addresses(model: Model) -> Iterator[Limit]:
    """All but the first and the last address of a subnet can be given out; a bridge's on each node again."""
    for plan in model.addresses.values():
        if sum(plan.wanted.values()) <= len(plan.wanted):
            continue  # gateways only: nobody uses it
        node, used = max(plan.wanted.items(), key=lambda item: item[1])
        where = f"{plan.name} on {node}" if node else plan.name
        yield Limit(
            "addresses",
            where,
            used,
            room(plan.subnet),
            _path(model, plan),
            True,
            _detail(plan, used),
            _help(model, plan, used),
        )


@rule
def addresses_in_updates(model: Model) -> Iterator[Limit]:
    """An update that starts new tasks first needs an address more for each task that it replaces at a time."""
    for plan in model.addresses.values():
        extra = {
            name: spec.update_config.parallelism or len(model.services[name])
            for name, spec in model.scenario.services.items()
            if spec.update_config.order == "start-first"
            and (plan.name in spec.networks or _meshed(model, plan, name))
        }
        used = plan.wanted.get("", 0) + sum(extra.values())
        if extra and plan.subnet and not plan.driver.per_node:
            path: PathTuple = ("services", next(iter(extra)), "update_config")
            detail = f"{sum(extra.values())} more while {', '.join(extra)} start new tasks first"
            yield Limit(
                "addresses.update",
                plan.name,
                used,
                room(plan.subnet),
                path,
                False,
                detail,
                _help(model, plan, used),
            )


@rule
def addresses_when_scaled(model: Model) -> Iterator[Limit]:
    """What operations and rules add: each new task an address, and perhaps a load balancer on a node without one. Too many
    for what operations ask is certain, for rules and load balancers a risk."""
    steps, rules = _steps(model), _rules(model)
    for plan in model.addresses.values():
        if not plan.subnet or plan.driver.per_node:
            continue
        here = [
            name
            for name, spec in model.scenario.services.items()
            if (plan.name in spec.networks or _meshed(model, plan, name))
            and (name in rules or any(step.get(name) for step in steps))
        ]
        asked = max(sum(step.get(name, 0) for name in here) for step in steps)
        tasks = max(
            sum(max(step.get(name, 0), rules.get(name, 0)) for name in here) for step in steps
        )
        if tasks > 0:
            nodes = min(tasks, len(model.nodes) - len(plan.balancers)) if plan.balancers else 0
            used = plan.wanted.get("", 0) + tasks + nodes
            certain = plan.wanted.get("", 0) + asked > room(plan.subnet)
            yield Limit(
                "addresses.scale",
                plan.name,
                used,
                room(plan.subnet),
                _reason(model, here[0]),
                certain,
                f"{tasks} more when {', '.join(here)} run most tasks, at most {nodes} load balancers more",
                _help(model, plan, used),
                later=True,
            )


@rule
def addresses_of_lost_nodes(model: Model) -> Iterator[Limit]:
    """The managers keep the addresses of tasks on a node that is down for a day, so each task that replaces one needs another. If
    the node comes back, what has found none waits until then."""
    lost, forever = _lost(model)
    managers = {name for name, node in model.nodes.items() if node.role == "manager"}
    if not lost or len(managers - lost.keys()) < len(managers) // 2 + 1:
        return  # nothing is replaced
    tasks = [task for task in model.tasks.values() if task.node.name in lost and _moves(task)]
    for plan in model.addresses.values():
        more = sum(plan.name in task.addresses for task in tasks)
        if more and plan.subnet and plan.driver.scope == "swarm":
            used = plan.wanted.get("", 0) + more
            path: PathTuple = ("faults", next(iter(lost.values())))
            detail = f"{more} more as tasks of {', '.join(lost)} are replaced, which keep theirs"
            yield Limit(
                "addresses.lost",
                plan.name,
                used,
                room(plan.subnet),
                path,
                forever,
                detail,
                _help(model, plan, used),
                later=True,
            )


def _lost(model: Model) -> tuple[dict[str, int], bool]:
    """Nodes that faults take away for so long that the managers replace their tasks, with the number of the fault; and whether
    none of them comes back."""
    counts: dict[str, int] = {}
    forever, missed_ps = (
        True,
        swarm_table().grace_multiplier * model.scenario.swarm.dispatcher_heartbeat,
    )
    for number, fault in enumerate(model.scenario.faults):
        target = fault.down_target
        if target is None or (fault.for_ is not None and fault.for_ <= missed_ps):
            continue
        nodes = aimed_at(model, target)
        counts = {**{node.name: number for node in nodes}, **counts}
        forever = forever and (fault.for_ is None or not nodes)
    return counts, forever


def _moves(task: Task) -> bool:
    """Whether the managers start another task somewhere else when its node is down."""
    return isinstance(task.spec, Service) and not task.spec.is_global and not task.spec.is_job


def _steps(model: Model) -> list[dict[str, int]]:
    """How many tasks more than at first services are to have, from the beginning and after each operation."""
    steps: list[dict[str, int]] = [{}]
    for operation in sorted(model.scenario.operations, key=lambda operation: operation.at):
        words = {
            name: new["replicas"]
            for name, new in (operation.update or {}).items()
            if "replicas" in new
        }
        sizes = {**(operation.scale or {}), **words}
        more = {name: max(0, int(size) - len(model.services[name])) for name, size in sizes.items()}
        steps.append({**steps[-1], **more})
    return steps


def _rules(model: Model) -> dict[str, int]:
    """How many tasks more than at first services may have by their own rules."""
    rules = {name: spec.autoscale for name, spec in model.scenario.services.items()}
    more = {
        name: rule.max - len(model.services[name])
        for name, rule in rules.items()
        if rule is not None
    }
    return {name: tasks for name, tasks in more.items() if tasks > 0}


def _reason(model: Model, service: str) -> PathTuple:
    """The rule, or the first operation, that adds tasks to a service."""
    if model.scenario.services[service].autoscale is not None:
        return ("services", service, "autoscale")
    for i, operation in enumerate(model.scenario.operations):
        for verb, words in (("scale", operation.scale), ("update", operation.update)):
            if words and service in words:
                return ("operations", i, verb, service)
    return ("services", service)


def _meshed(model: Model, plan: NetworkPlan, service: str) -> bool:
    return plan.name == model.mesh and any(
        port.mode == "ingress" for port in model.ports_of(service)
    )


def _path(model: Model, plan: NetworkPlan) -> PathTuple:
    """The subnet if it is written down, otherwise what the network is there for."""
    network = model.scenario.networks.get(plan.name)
    if network is not None and network.subnet:
        return ("networks", plan.name, "subnet")
    return cause(model, plan.name)


def _detail(plan: NetworkPlan, used: int) -> str:
    if plan.driver.per_node:
        return "gateway and endpoints"
    parts = [
        f"{n} {what}"
        for n, what in ((len(plan.vips), "virtual"), (len(plan.balancers), "load balancers"))
        if n
    ]
    others = used - 1 - len(plan.vips) - len(plan.balancers)
    return ", ".join(["1 gateway", *parts, f"{others} tasks and containers"])


def _help(model: Model, plan: NetworkPlan, used: int) -> str | None:
    if used <= room(plan.subnet):
        return None
    prefix = 32 - (used + 1).bit_length()
    if plan.name in model.scenario.networks:
        return f"a /{prefix} is large enough"
    return f"set swarm.default_addr_pool_mask_length: {prefix}"
