"""Bottleneck candidates: the worker pools, threads and listen backlogs of services."""

from __future__ import annotations

import math
from collections.abc import Iterator

from netsim.analysis.advice.bottlenecks.base import (
    SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK,
    BottleneckCandidate,
    TrialMeasurements,
)
from netsim.analysis.advice.bottlenecks.connections import propose_connection_reuse
from netsim.analysis.advice.change import (
    ScenarioChange,
    add_memory_for_processes,
    change_replicas,
    change_workers,
    get_process_setting,
    propose_more_nodes,
)
from netsim.core.messages import message
from netsim.network.demand import compute_demand
from netsim.results.metrics.health_checks import list_unhealthy_services
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.schema.work import UNLIMITED_WORKERS

MAX_WORKERS_PER_TASK = 100_000
MAX_LISTEN_BACKLOG = 65_535


def find_worker_pool_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield a bottleneck candidate for the worker pool of each service or standalone container.

    The utilization is that of the busiest task.
    """
    unhealthy = list_unhealthy_services(trial.records)
    for name, spec in trial.scenario.endpoints.items():
        utilization, workers = _measure_busiest_task(trial, name, "workers"), spec.work.workers
        if not utilization and name in unhealthy:  # The pools of replacements are not recorded.
            pools = {f"{task.name}/workers" for task in trial.model.tasks_of(name)}
            demands = (
                x.utilization for x in compute_demand(trial.model).resources if x.name in pools
            )
            utilization = min(1.0, next(demands, 0.0))
        if not utilization or workers >= UNLIMITED_WORKERS:
            continue
        path = (*trial.scenario.get_endpoint_path(name), "work", "workers")
        scale = trial.compute_scale_up_factor(utilization)
        new = min(MAX_WORKERS_PER_TASK, math.ceil(workers * max(scale, 2.0)))
        setting = get_process_setting(trial.scenario, name)
        more_workers = change_workers(trial.scenario, name, new)
        replicas = propose_more_replicas(trial, name, scale)
        plenty = max(1000, workers * SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK)
        yield BottleneckCandidate(
            "workers",
            name,
            message("bottleneck.workers", service=name, workers=workers, process_setting=setting),
            utilization,
            {path: min(MAX_WORKERS_PER_TASK, plenty)},
            # Processes need memory that a simulation does not show, but a replica has its limit.
            [*replicas, more_workers] if setting else [more_workers, *replicas],
        )


def _measure_busiest_task(trial: TrialMeasurements, endpoint: str, kind: str) -> float:
    """Return the highest utilization of the resource `TASK/KIND` among an endpoint's tasks."""
    resources = (f"{task.name}/{kind}" for task in trial.model.tasks_of(endpoint))
    return trial.metrics.resources.measure_busiest(resources).mean


def propose_more_replicas(
    trial: TrialMeasurements, name: str, scale: float
) -> Iterator[ScenarioChange]:
    """Propose `scale` times the replicas of a service, and then the same with room for them."""
    service = trial.scenario.services.get(name)
    if service is not None and service.mode != "global":
        replicas = max(service.replicas + 1, math.ceil(service.replicas * scale))
        yield (change := change_replicas(name, service.replicas, replicas))
        tasks = trial.model.tasks_of(name)
        used_nodes = len({task.node.name for task in tasks})
        added = math.ceil(used_nodes * (replicas / max(1, len(tasks)) - 1))
        reserved = service.resources.reservations
        if service.resources.limits.memory or reserved.memory or reserved.cpus:
            nodes = propose_more_nodes(trial.scenario, name, max(1, added))
            yield from (each.combine(change) for each in nodes)


def find_thread_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield a bottleneck candidate for each service or container that sets `work.threads`.

    Such a task cannot use further cores, so the changes are more processes and more replicas.
    """
    for name, spec in trial.scenario.endpoints.items():
        tasks, threads = trial.model.tasks_of(name), spec.work.threads
        utilization = _measure_busiest_task(trial, name, "threads")
        if threads is None or not utilization:
            continue
        scale = trial.compute_scale_up_factor(utilization)
        processes = _propose_more_processes(trial, name, threads, scale)
        yield BottleneckCandidate(
            "threads",
            name,
            message("bottleneck.threads", service=name, threads=threads),
            utilization,
            _propose_more_processes(
                trial, name, threads, SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK
            ).values_by_key_path,
            [
                *propose_connection_reuse(trial, tasks),
                *propose_more_replicas(trial, name, scale),
                add_memory_for_processes(
                    trial.scenario, name, processes, max(scale, 1 + 1 / threads)
                ),
            ],
        )


def _propose_more_processes(
    trial: TrialMeasurements, name: str, threads: int, scale: float
) -> ScenarioChange:
    """Propose running about `scale` times as many processes in each task of service `name`.

    `threads` is the current number of processes (`work.threads`). The number of workers grows in
    proportion, because each process has its own.
    """
    path = trial.scenario.get_endpoint_path(name)
    workers = trial.scenario.endpoints[name].work.workers
    new = min(MAX_WORKERS_PER_TASK, max(threads + 1, math.ceil(threads * scale)))
    values: dict[PathTuple, int] = {(*path, "work", "threads"): new}
    if workers < UNLIMITED_WORKERS:
        values[(*path, "work", "workers")] = min(MAX_WORKERS_PER_TASK, -(-workers * new // threads))
    return ScenarioChange(
        values,
        {format_key_path(key): str(value) for key, value in values.items()},
        (message("change.processes", service=name, old=threads, new=new),),
    )


def find_listen_backlog_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield a bottleneck candidate for the listen backlog of every service.

    Nothing is yielded unless some request failed because a listen backlog was full.
    """
    if not any(metrics.errors.get("backlog_full") for metrics in trial.metrics.workloads.values()):
        return
    for name, service in trial.scenario.services.items():
        path, old = ("services", name, "work", "backlog"), service.work.backlog
        new = min(MAX_LISTEN_BACKLOG, old * SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK)
        step = message("change.backlog", service=name, old=old, new=new)
        yield BottleneckCandidate(
            "backlog",
            name,
            message("bottleneck.backlog", service=name),
            1.0,
            {path: MAX_LISTEN_BACKLOG},
            [ScenarioChange.from_keys_and_value([path], new, step)],
        )
