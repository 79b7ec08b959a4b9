"""Bottleneck candidates: the CPUs of nodes and the CPU limits of services."""

from __future__ import annotations

import math
from collections.abc import Iterator
from statistics import fmean
from typing import Any

from netsim.analysis.capacity.bottlenecks.base import (
    SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK,
    BottleneckCandidate,
    TrialMeasurements,
)
from netsim.analysis.capacity.bottlenecks.imbalance import find_node_hot_spot
from netsim.core.criteria import MIN_THROTTLED_FRACTION
from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.linux.cpu_speed import compute_smt_throughput
from netsim.network.model.entities import SwarmNode, Task
from netsim.results.metrics.cpu_credits import compute_cpu_credit_burn_ratios
from netsim.scenario.problems import PathTuple

MAX_NODE_CORES = 1024
MAX_HYPERVISOR_CORES = 4096


def find_node_cpu_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield CPU bottleneck candidates: each node group's busiest node, and each hypervisor."""
    peers = group_by_key(
        ((True, node.machine) if node.is_virtual_machine else (False, node.group), node)
        for node in trial.model.nodes.values()
    )
    for nodes in peers.values():
        cpus = {node.cpu_resource_name: node for node in nodes}
        busiest = trial.metrics.resources.measure_busiest(cpus)
        node = cpus[busiest.name]
        used = busiest.mean
        if 0 < used < 1:  # With SMT, the second half of the threads adds less than the first.
            machine = (node.physical_machine_core_count, node.speed_with_busy_smt_sibling or 1.0)
            used = compute_smt_throughput(used, *machine) / compute_smt_throughput(1, *machine)
        if used and node.is_virtual_machine:
            yield _build_hypervisor_cpu_bottleneck(trial, node, used)
        elif used:
            yield _build_node_cpu_bottleneck(trial, node, used, is_tied=bool(busiest.tied))


def find_cpu_credit_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield a bottleneck candidate for the CPU baseline of each group of burstable instances.

    CPU credits last for hours, so no simulation sees them run out.
    """
    for node, ratio in compute_cpu_credit_burn_ratios(trial.metrics):
        top_service, _ = _find_top_cpu_consumers(trial, node)
        baseline = trial.scenario.nodes[node.group].cpu_baseline
        yield BottleneckCandidate(
            "cpu_credits",
            node.group,
            message("bottleneck.cpu_baseline", node=node.name, baseline=baseline),
            {("nodes", node.group, "cpu_baseline"): 1.0},
            ratio,
            top_service=top_service,
            node=node.name,
            is_utilization_analytical_estimate=True,
        )


def _build_hypervisor_cpu_bottleneck(
    trial: TrialMeasurements, node: SwarmNode, utilization: float
) -> BottleneckCandidate:
    name = node.machine
    path = ("hypervisors", name, "cores")
    cores = trial.scenario.hypervisors[name].cores
    return BottleneckCandidate(
        "cpu",
        name,
        message("bottleneck.hypervisor_cpu", hypervisor=name),
        {path: min(MAX_HYPERVISOR_CORES, cores * SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK)},
        utilization,
    )


def _build_node_cpu_bottleneck(
    trial: TrialMeasurements, node: SwarmNode, utilization: float, *, is_tied: bool
) -> BottleneckCandidate:
    spec = trial.scenario.nodes[node.group]
    relief: dict[PathTuple, Any] = {
        ("nodes", node.group, "cores"): min(
            MAX_NODE_CORES, spec.cores * SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK
        ),
        # By default, more CPUs would also bring more receive queues.
        ("nodes", node.group, "nic", "rx_queues"): spec.rx_queues(),
    }
    top_service, background_service = _find_top_cpu_consumers(trial, node)
    hot_spot = None if background_service else find_node_hot_spot(trial, node.group)
    description = message(
        "bottleneck.node_cpu",
        node=node.name,
        group=node.group if is_tied else None,
        service=background_service or top_service,
        is_background=background_service is not None,
    )
    if hot_spot:
        description = message(
            "bottleneck.hot_node",
            group=node.group,
            services=hot_spot.services,
            ratio=hot_spot.ratio,
        )
    return BottleneckCandidate(
        "cpu",
        node.group,
        description,
        relief,
        utilization,
        node=node.name,
        services=hot_spot.services if hot_spot else (),
        top_service=hot_spot.services[0] if hot_spot else top_service,
        background_service=background_service,
    )


def _find_top_cpu_consumers(
    trial: TrialMeasurements, node: SwarmNode
) -> tuple[str | None, str | None]:
    """Return the names of the services that use the most CPU on a node.

    The first is the service that spends the most CPU time on requests, or None if none spends any.
    The second is the service whose background threads demand the most CPU. It is None unless those
    threads demand more than all requests on the node together.
    """
    request_cpus: dict[str, float] = {}
    background_cpus: dict[str, float] = {}
    for name, service in trial.scenario.services.items():
        tasks = [task for task in trial.model.services.get(name, ()) if task.node.name == node.name]
        request_cpus[name] = math.fsum(_measure_request_cpus(trial, task) for task in tasks)
        limit_cpus = service.resources.limits.cpus or math.inf
        background_cpus[name] = len(tasks) * min(service.work.background_cpus, limit_cpus)
    top = max(request_cpus, key=request_cpus.__getitem__, default="")
    top_background = max(background_cpus, key=background_cpus.__getitem__, default="")
    dominates = background_cpus.get(top_background, 0.0) > math.fsum(request_cpus.values())
    request_service = top if request_cpus.get(top) else None
    background_service = top_background if dominates else None
    return request_service, background_service


def _measure_request_cpus(trial: TrialMeasurements, task: Task) -> float:
    """Return the CPUs that a task's requests use, including its routes and system calls."""
    rps = trial.get_task_rps(task.name)
    if task.spec.work.background_cpus or not rps:  # The counter includes other work.
        return rps * task.spec.work.cpu.mean / PS_PER_S
    return trial.measure_cpus([task])


def find_cpu_limit_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield a bottleneck candidate for each service's CPU limit, based on its busiest task."""
    for name, service in trial.scenario.services.items():
        cpus = service.resources.limits.cpus
        tasks = trial.model.services.get(name, [])
        if cpus is None or not tasks or name not in trial.records[0].endpoints:
            continue
        rates = [trial.get_task_rps(task.name) for task in tasks]
        # The highest of many equal rates is too high by about two standard errors.
        noise_rps = 2 * math.sqrt(max(rates) / trial.duration_s / len(trial.records))
        rps = max(math.fsum(rates) / len(rates), max(rates) - noise_rps)
        demand = (rps * service.work.cpu.mean / PS_PER_S + service.work.background_cpus) / cpus
        # The measurement includes the work of routes and of the kernel, but cannot exceed 1.
        limits = (f"{task.name}/cpu_limit" for task in tasks)
        measured = fmean(map(trial.metrics.resources.get_utilization, limits))
        # A task that reaches its limit stops spending CPU time on waking up.
        wakeup_ps = fmean(
            run.endpoints[name].sum_over_tasks("wakeup_cpu_ps") for run in trial.records
        )
        wakeup_cpus = wakeup_ps / PS_PER_S / trial.duration_s / len(tasks)
        demand = max(demand, measured - wakeup_cpus / cpus)
        throttled = fmean(run.endpoints[name].throttled_fraction for run in trial.records)
        yield BottleneckCandidate(
            "cpu_limit",
            name,
            message("bottleneck.cpu_limit", service=name, replicas=len(tasks), cpus=cpus),
            {("services", name, "resources", "limits", "cpus"): None},
            demand,
            is_throttling=throttled >= MIN_THROTTLED_FRACTION and any(rates),
            size=cpus,
        )
