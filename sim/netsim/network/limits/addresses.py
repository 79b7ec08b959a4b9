"""IP address limits of subnets: at deployment, during updates, after scaling and after faults."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.grouping import group_by_key
from netsim.core.messages import Message, message
from netsim.network.limits.base import Limit, limit_rule, make_limit, scenario_key_path_of_network
from netsim.network.model.entities import (
    DeployedNetwork,
    Model,
    Task,
    cached_per_swarm,
)
from netsim.network.model.fabric import find_nodes_lost_to
from netsim.network.model.subnets import list_subnet_overlaps
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.network.model.unallocated import list_unallocated_networks
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.services import ServiceSpec


@limit_rule
def check_subnet_address_usage(model: Model) -> Iterator[Limit]:
    """Compare the IP addresses that each network needs with the size of its subnet.

    A bridge has a separate subnet on each node, so the node that needs the most is reported.
    """
    for deployed_network in model.networks.values():
        if sum(deployed_network.requested_address_counts.values()) <= len(
            deployed_network.requested_address_counts
        ):
            continue  # An unused network has only its gateways.
        node, used = max(
            deployed_network.requested_address_counts.items(), key=lambda item: item[1]
        )
        where = f"{deployed_network.name} on {node}" if node else deployed_network.name
        network = model.scenario.networks.get(deployed_network.name)
        yield make_limit(
            "addresses",
            where,
            used,
            deployed_network.address_count,
            ("networks", deployed_network.name, "subnet")
            if network is not None and network.subnet
            else scenario_key_path_of_network(model, deployed_network.name),
            message(
                "limit.addresses",
                network=deployed_network.name,
                node=node,
                used=used,
                max=deployed_network.address_count,
                vips=deployed_network.requested_vip_count,
                load_balancers=deployed_network.requested_load_balancer_count,
            ),
            suggest_subnet(model, deployed_network, used),
            is_hard=True,
        )


@limit_rule
def check_subnet_overlaps(model: Model) -> Iterator[Limit]:
    """Find networks that cannot be used, because another has some of their addresses."""
    for network, other, key_path, free_subnet in list_subnet_overlaps(model):
        detail = message(
            "limit.subnet_overlap",
            network=network.name,
            subnet=network.subnet,
            other=other.name,
            other_subnet=other.subnet,
            is_overlay=network.driver.scope == "swarm",
        )
        moved = key_path[1] if key_path[0] == "networks" else None
        fix = message("limit.fix_subnet_overlap", network=moved, subnet=free_subnet)
        yield make_limit("subnet-overlap", network.name, 2, 1, key_path, detail, fix, is_hard=True)


@limit_rule
def check_unallocated_networks(model: Model) -> Iterator[Limit]:
    """Find the overlays to which the managers never give addresses."""
    for network, key_path, value, other in list_unallocated_networks(model):
        detail = message("limit.unallocated_network", network=network, value=value, other=other)
        fix = message("limit.fix_unallocated_network", network=network, other=other)
        yield make_limit("unallocated-network", network, 1, 0, key_path, detail, fix, is_hard=True)


@limit_rule
def check_free_addresses_during_updates(model: Model) -> Iterator[Limit]:
    """Check that each subnet has enough IP addresses for a start-first rolling update.

    Such an update runs old and new tasks side by side, so each task in a batch needs an extra
    address.
    """
    batches = {
        name: _count_tasks_in_batch(spec, len(model.services[name]))
        for name, spec in model.scenario.services.items()
        if spec.update_config.order == "start-first"
    }
    for deployed_network in model.networks.values():
        names = _group_services_by_network(model).get(deployed_network.name, ())
        extra = {name: batches[name] for name in names if name in batches}
        if extra and deployed_network.subnet and not deployed_network.driver.has_subnet_per_node:
            used = deployed_network.requested_address_counts.get("", 0) + sum(extra.values())
            yield make_limit(
                "addresses.update",
                deployed_network.name,
                used,
                deployed_network.address_count,
                ("services", next(iter(extra)), "update_config"),
                message(
                    "limit.addresses_update",
                    network=deployed_network.name,
                    used=used,
                    max=deployed_network.address_count,
                    services=list(extra),
                ),
                suggest_subnet(model, deployed_network, used),
            )


@limit_rule
def check_free_addresses_after_scaling(model: Model) -> Iterator[Limit]:
    """Check that each subnet has enough IP addresses when its services are scaled up.

    Each new task needs an address, and so does the load balancer of each node that joins the
    network. Failure is reported as certain only if the scheduled scaling operations alone exceed
    the subnet, because autoscaling may never reach its maximum and new tasks may land on nodes that
    already have a load balancer.
    """
    steps = _added_replicas_after_each_operation(model)
    autoscaled = {
        name: spec.autoscale.max - len(model.services[name])
        for name, spec in model.scenario.services.items()
        if spec.autoscale is not None and spec.autoscale.max > len(model.services[name])
    }
    for deployed_network in model.networks.values():
        if not deployed_network.subnet or deployed_network.driver.has_subnet_per_node:
            continue
        services = [
            name
            for name in _group_services_by_network(model).get(deployed_network.name, ())
            if name in autoscaled or any(step.get(name) for step in steps)
        ]
        scheduled = max(sum(step.get(name, 0) for name in services) for step in steps)
        tasks = max(
            sum(max(step.get(name, 0), autoscaled.get(name, 0)) for name in services)
            for step in steps
        )
        if tasks > 0:
            balancers = (
                min(tasks, len(model.nodes) - len(deployed_network.load_balancer_ips))
                if deployed_network.load_balancer_ips
                else 0
            )
            used = deployed_network.requested_address_counts.get("", 0) + tasks + balancers
            yield make_limit(
                "addresses.scale",
                deployed_network.name,
                used,
                deployed_network.address_count,
                _scenario_key_path_of_scaling(model, services[0]),
                message(
                    "limit.addresses_scale",
                    network=deployed_network.name,
                    used=used,
                    max=deployed_network.address_count,
                    services=services,
                    extra_tasks=tasks,
                    extra_load_balancers=balancers,
                ),
                suggest_subnet(model, deployed_network, used),
                is_hard=deployed_network.requested_address_counts.get("", 0) + scheduled
                > deployed_network.address_count,
                allows_start=True,
            )


@limit_rule
def check_free_addresses_after_faults(model: Model) -> Iterator[Limit]:
    """Count the addresses needed to replace the tasks of nodes that faults take down.

    The managers keep the addresses of a down node's tasks for a day, so each replacement needs a
    new one. If the node returns, replacements without an address only wait until then.
    """
    fault_by_node, is_permanent = _find_failed_nodes(model)
    managers = {name for name, node in model.nodes.items() if node.role == "manager"}
    if not fault_by_node or len(managers - fault_by_node.keys()) < len(managers) // 2 + 1:
        return  # Without a quorum, no task is replaced.
    tasks = [
        task
        for task in model.tasks.values()
        if task.node.name in fault_by_node and is_rescheduled_on_node_failure(task)
    ]
    for deployed_network in model.networks.values():
        extra = sum(deployed_network.name in task.addresses for task in tasks)
        if extra and deployed_network.subnet and deployed_network.driver.scope == "swarm":
            used = deployed_network.requested_address_counts.get("", 0) + extra
            yield make_limit(
                "addresses.lost",
                deployed_network.name,
                used,
                deployed_network.address_count,
                ("faults", next(iter(fault_by_node.values()))),
                message(
                    "limit.addresses_node_down",
                    network=deployed_network.name,
                    used=used,
                    max=deployed_network.address_count,
                    nodes=list(fault_by_node),
                    extra_tasks=extra,
                ),
                suggest_subnet(model, deployed_network, used),
                is_hard=is_permanent,
                allows_start=True,
            )


def suggest_subnet(
    model: Model, deployed_network: DeployedNetwork, address_count: int
) -> Message | None:
    """Suggest a larger subnet for a network that needs `address_count` IP addresses.

    Returns None if the current subnet is large enough.
    """
    if address_count <= deployed_network.address_count:
        return None
    prefix_length = 32 - (address_count + 1).bit_length()
    if deployed_network.spec.ip_ranges:
        return message(
            "limit.fix_ip_range", network=deployed_network.name, prefix_length=prefix_length
        )
    if deployed_network.name in model.scenario.networks:
        return message(
            "limit.fix_subnet", network=deployed_network.name, prefix_length=prefix_length
        )
    return message("limit.fix_address_pool", prefix_length=prefix_length)


def is_rescheduled_on_node_failure(task: Task) -> bool:
    """Return whether the managers replace the task on another node when its node goes down."""
    return isinstance(task.spec, ServiceSpec) and not task.spec.is_global and not task.spec.is_job


def _count_tasks_in_batch(spec: ServiceSpec, task_count: int) -> int:
    """Return how many of a service's tasks an update replaces at once. Parallelism 0 means all."""
    return min(spec.update_config.parallelism or task_count, task_count)


def _find_failed_nodes(model: Model) -> tuple[dict[str, int], bool]:
    """Find the nodes that faults take down for long enough that their tasks are replaced.

    Returns:
        The index of the first such fault by node name, and whether none of the nodes returns.
    """
    fault_by_node: dict[str, int] = {}
    is_permanent = True
    grace_ps = load_swarm_constants().grace_multiplier * model.scenario.swarm.dispatcher_heartbeat
    for index, fault in enumerate(model.scenario.faults):
        if not fault.silences_nodes or (fault.for_ is not None and fault.for_ <= grace_ps):
            continue
        nodes = find_nodes_lost_to(model, fault)
        fault_by_node = dict.fromkeys(nodes, index) | fault_by_node
        is_permanent = is_permanent and (fault.for_ is None or not nodes)
    return fault_by_node, is_permanent


def _added_replicas_after_each_operation(model: Model) -> list[dict[str, int]]:
    """Return how many tasks each service runs beyond its initial count, as scaling proceeds.

    The list has one item for the start of the simulation, and then one for each of the scenario's
    `operations` in time order. Each item maps service names to their additional tasks.
    """
    steps: list[dict[str, int]] = [{}]
    for operation in sorted(model.scenario.operations, key=lambda operation: operation.at):
        extra = {
            name: max(0, replicas - len(model.services[name]))
            for name, replicas in operation.replicas_by_service.items()
        }
        steps.append(steps[-1] | extra)
    return steps


def _scenario_key_path_of_scaling(model: Model, service: str) -> PathTuple:
    """Return the scenario file path of the autoscaling rule or operation that scales a service."""
    if model.scenario.services[service].autoscale is not None:
        return ("services", service, "autoscale")
    return next(
        ("operations", index, verb, service)
        for index, operation in enumerate(model.scenario.operations)
        for verb, targets in (("scale", operation.scale), ("update", operation.update))
        if targets and service in targets
    )


@cached_per_swarm
def _group_services_by_network(model: Model) -> dict[str, list[str]]:
    """Return the services that join each network, by name or by publishing an ingress port."""
    pairs = list[tuple[str, str]]()
    for name, spec in model.scenario.services.items():
        networks = dict.fromkeys(spec.networks)
        if model.ingress_network and any(x.mode == "ingress" for x in model.ports_of(name)):
            networks[model.ingress_network] = None
        pairs += ((network, name) for network in networks)
    return group_by_key(pairs)
