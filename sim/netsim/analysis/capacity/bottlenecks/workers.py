"""Bottleneck candidates: the worker pools, threads and listen backlogs of services."""

from __future__ import annotations

import math
from collections.abc import Iterator

from netsim.analysis.capacity.bottlenecks.base import (
    SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK,
    BottleneckCandidate,
    TrialMeasurements,
)
from netsim.core.messages import message
from netsim.network.demand import compute_demand
from netsim.results.impact.health_checks import list_unhealthy_services
from netsim.scenario.problems import PathTuple
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import UNLIMITED_WORKERS

MAX_WORKERS_PER_TASK = 100_000

MAX_LISTEN_BACKLOG = 65_535


def find_worker_pool_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield a bottleneck candidate for the worker pool of each service or standalone container.

    The utilization is that of the busiest task.
    """
    unhealthy = list_unhealthy_services(trial.records)
    for name, spec in trial.scenario.endpoints.items():
        utilization = _measure_busiest_task(trial, name, "workers")
        workers = spec.work.workers
        if not utilization and name in unhealthy:  # The pools of replacements are not recorded.
            pools = {f"{task.name}/workers" for task in trial.model.tasks_of(name)}
            demands = (
                x.utilization for x in compute_demand(trial.model).resources if x.name in pools
            )
            utilization = min(1.0, next(demands, 0.0))
        if not utilization or workers >= UNLIMITED_WORKERS:
            continue
        path = (*trial.scenario.get_endpoint_path(name), "work", "workers")
        setting = get_process_setting(trial.scenario, name)
        plenty = max(1000, workers * SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK)
        yield BottleneckCandidate(
            "workers",
            name,
            message("bottleneck.workers", service=name, workers=workers, process_setting=setting),
            {path: min(MAX_WORKERS_PER_TASK, plenty)},
            utilization,
            size=workers,
        )


def _measure_busiest_task(trial: TrialMeasurements, endpoint: str, kind: str) -> float:
    """Return the highest utilization of the resource `TASK/KIND` among an endpoint's tasks."""
    resources = (f"{task.name}/{kind}" for task in trial.model.tasks_of(endpoint))
    return trial.metrics.resources.measure_busiest(resources).mean


def find_thread_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield a bottleneck candidate for each service or container that sets `work.threads`.

    Such a task cannot use further cores.
    """
    for name, spec in trial.scenario.endpoints.items():
        threads = spec.work.threads
        utilization = _measure_busiest_task(trial, name, "threads")
        if threads is None or not utilization:
            continue
        plenty = scale_processes(trial.scenario, name, SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK)
        yield BottleneckCandidate(
            "threads",
            name,
            message("bottleneck.threads", service=name, threads=threads),
            plenty,
            utilization,
            size=threads,
        )


def find_listen_backlog_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield a bottleneck candidate for each listen backlog that has dropped a SYN."""
    usages = (each for run in trial.records for each in run.connections.values())
    full = {each.callee for each in usages if each.delayed_by_reason.get("backlog_full")}
    for name in trial.scenario.services:
        if full.isdisjoint(edge.callee_label for edge in trial.model.graph.list_edges_to(name)):
            continue
        text = message("bottleneck.backlog", service=name)
        relief: dict[PathTuple, int] = {("services", name, "work", "backlog"): MAX_LISTEN_BACKLOG}
        yield BottleneckCandidate("backlog", name, text, relief, 1.0)


def get_process_setting(scenario: Scenario, name: str) -> str | None:
    """Return the program's setting for its number of workers, if each of them is a process."""
    work = scenario.endpoints[name].work
    has_threads = work.threads is not None and work.threads < work.workers
    return None if has_threads else identify_endpoint(scenario, name).facts.get("process_setting")


def scale_processes(scenario: Scenario, name: str, scale: float) -> dict[PathTuple, int]:
    """Return the threads and the workers of a task with `scale` times its processes."""
    path = scenario.get_endpoint_path(name)
    work = scenario.endpoints[name].work
    workers = work.workers
    threads = work.threads or 1
    new = min(MAX_WORKERS_PER_TASK, max(threads + 1, math.ceil(threads * scale)))
    values: dict[PathTuple, int] = {(*path, "work", "threads"): new}
    if workers < UNLIMITED_WORKERS:
        values[(*path, "work", "workers")] = min(MAX_WORKERS_PER_TASK, -(-workers * new // threads))
    return values
