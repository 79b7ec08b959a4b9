"""Proposals for the CPUs of nodes, and for the CPU limits of services."""

from __future__ import annotations

import math
from collections.abc import Iterator

from netsim.analysis.capacity.bottlenecks.base import TARGET_UTILIZATION
from netsim.analysis.capacity.bottlenecks.cpu import MAX_HYPERVISOR_CORES
from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.recommend.change import (
    ScenarioChange,
    can_scale,
    change_cores,
    change_node_count,
    change_replicas,
    is_pinned,
    keep_managers_odd,
    list_scaled_counts,
    propose_cpu_limits,
    propose_larger_machine,
)
from netsim.analysis.recommend.proposals.services import propose_more_replicas
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.limits.cpu_limits import find_smallest_node

# Larger nodes are rarely sold, and losing one costs too much capacity.
MAX_RECOMMENDED_CORES = 64
CPU_LIMIT_STEP_CORES = 0.01
#: A limit throttles bursts well below its mean use, and raising it costs no hardware.
MIN_LIMIT_GROWTH = 1.5
#: Whoever has larger nodes already can get the next size, such as 96 cores after 64.
NEXT_SIZE_GROWTH = 1.5


def propose_limit_for_background_threads(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose a CPU limit for a service whose background threads crowd out request handling."""
    trial = cause.trial
    service = cause.bottleneck.background_service if cause.bottleneck else None
    if not (trial and service):
        return
    node = cause.node
    if not node:
        return
    tasks = [task for task in trial.model.tasks.values() if task.node.name == node.name]
    request_cpus = math.fsum(
        trial.get_task_rps(task.name) * task.spec.work.cpu.mean / PS_PER_S for task in tasks
    )
    spare_cpus = node.cores - request_cpus / TARGET_UTILIZATION
    max_cpus = (find_smallest_node(trial.model, service) or node).cores
    cpus = min(max_cpus, spare_cpus / sum(task.endpoint == service for task in tasks))
    if cpus >= CPU_LIMIT_STEP_CORES:
        cpus = round(math.floor(cpus / CPU_LIMIT_STEP_CORES) * CPU_LIMIT_STEP_CORES, 2)
        path = ("services", service, "resources", "limits", "cpus")
        step = message("change.add_cpu_limit", service=service, cpus=cpus)
        yield ScenarioChange.from_keys_and_value([path], cpus, step, f'"{cpus:g}"')


def propose_higher_cpu_limit(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose a CPU limit that suits the demand, and ones that do not throttle a burst."""
    service = cause.scenario.services.get(cause.service)
    if not service:
        return
    cpus = service.resources.limits.cpus
    if not cpus:
        return
    sizes = [math.ceil(10 * cpus * max(cause.scale, MIN_LIMIT_GROWTH)) / 10]
    if cause.throttles_bursts:  # A thread runs unhindered only with a whole CPU.
        sizes = [max(1.0, 2 * cpus), max(2.0, 4 * cpus)]
    yield from propose_cpu_limits(cause.model, cause.service, *sizes)


def propose_more_cores(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose more cores for a hypervisor, or for each node of a group."""
    scenario = cause.scenario
    if host := scenario.hypervisors.get(cause.where):
        new = min(MAX_HYPERVISOR_CORES, _scale_core_count(host.cores, cause.scale))
        step = message("change.hypervisor_cores", hypervisor=cause.where, old=host.cores, new=new)
        yield ScenarioChange.from_keys_and_value([("hypervisors", cause.where, "cores")], new, step)
    elif node := cause.node:
        spec = scenario.nodes[node.group]
        new = _scale_core_count(spec.cores, cause.scale)
        # A size that the catalog lacks has no price, so it is the last resort.
        is_fixed = cause.service in scenario.services and not can_scale(scenario, cause.service)
        is_stuck = is_fixed and not any(propose_machine(cause))
        is_sold = new <= max(MAX_RECOMMENDED_CORES, NEXT_SIZE_GROWTH * spec.cores)
        if (spec.machine is None or is_stuck) and is_sold:
            note = message("change.cannot_scale", service=cause.service) if is_fixed else None
            yield change_cores(scenario, node.group, new, note)


def propose_machine(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose a type of machine with enough cores."""
    if node := cause.node:
        cores = _scale_core_count(node.cores, cause.scale)
        yield from propose_larger_machine(cause.scenario, node.group, cores)


def propose_scaling_out(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose more replicas of a node's busiest service: on the idle nodes, then on new ones."""
    scenario = cause.scenario
    node = cause.node
    name = cause.service
    service = scenario.services.get(name)
    if not (node and service) or is_pinned(scenario, name):
        return
    if list_scaled_counts(scenario, name):
        yield from propose_more_replicas(cause)
        return
    old = scenario.nodes[node.group].count
    used = old if service.is_global else max(1, min(old, service.replicas))
    count = used + max(1, math.ceil(used * (cause.scale - 1)))
    if used < old:
        yield change_replicas(name, service.replicas, min(count, old))
    if count > old:
        count = keep_managers_odd(scenario, node.group, count)
        nodes = change_node_count(scenario, node.group, count)
        more = change_replicas(name, service.replicas, math.ceil(service.replicas * count / used))
        yield nodes if service.is_global else nodes.combine(more)


def _scale_core_count(cores: int, scale: float) -> int:
    """Multiply a number of CPU cores by `scale` and round up to an even number."""
    count = math.ceil(cores * scale)
    return count + count % 2
