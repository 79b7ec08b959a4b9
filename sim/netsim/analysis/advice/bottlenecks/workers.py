"""Bottleneck candidates: the worker pools and listen backlogs of services."""

from __future__ import annotations

import math
from collections.abc import Iterator

from netsim.analysis.advice.bottlenecks.base import (
    RELIEF_FACTOR,
    BottleneckCandidate,
    TrialMeasurements,
)
from netsim.analysis.advice.change import ScenarioChange
from netsim.core.messages import message
from netsim.scenario.call_graph import get_endpoint_spec
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.work import UNLIMITED_WORKERS

MAX_WORKERS = 100_000
MAX_BACKLOG = 65_535


def find_worker_pools(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield the worker pool of each service and standalone container, for its busiest task."""
    scenario = trial.scenario
    for section, names in (("services", scenario.services), ("containers", scenario.containers)):
        for name in names:
            spec = get_endpoint_spec(scenario, name)
            pools = (f"{task.name}/workers" for task in trial.model.tasks_of(name))
            utilization = max(map(trial.metrics.resources.get_utilization, pools), default=0.0)
            if spec is None or not utilization or spec.work.workers >= UNLIMITED_WORKERS:
                continue
            path, workers = (section, name, "work", "workers"), spec.work.workers
            yield BottleneckCandidate(
                "workers",
                name,
                message("bottleneck.workers", service=name, workers=workers),
                utilization,
                {path: min(MAX_WORKERS, max(1000, workers * RELIEF_FACTOR))},
                list(_scale_workers(trial, path, workers, trial.compute_scale_up(utilization))),
            )


def _scale_workers(
    trial: TrialMeasurements, path: PathTuple, workers: int, scale: float
) -> Iterator[ScenarioChange]:
    """Propose more workers in each task, then more replicas."""
    name = str(path[1])
    new = min(MAX_WORKERS, math.ceil(workers * max(scale, 2.0)))
    step = message("change.workers", service=name, old=workers, new=new)
    yield ScenarioChange.set_keys([path], new, step)
    service = trial.scenario.services.get(name)
    if service is not None and service.mode != "global":
        replicas = max(service.replicas + 1, math.ceil(service.replicas * scale))
        step = message("change.replicas", service=name, old=service.replicas, new=replicas)
        yield ScenarioChange.set_keys([("services", name, "replicas")], replicas, step)


def find_listen_backlogs(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield the listen backlog of every service, if a full one made requests fail."""
    if not any(metrics.errors.get("backlog_full") for metrics in trial.metrics.workloads.values()):
        return
    for name, service in trial.scenario.services.items():
        path, old = ("services", name, "work", "backlog"), service.work.backlog
        new = min(MAX_BACKLOG, old * RELIEF_FACTOR)
        step = message("change.backlog", service=name, old=old, new=new)
        yield BottleneckCandidate(
            "backlog",
            name,
            message("bottleneck.backlog", service=name),
            1.0,
            {path: MAX_BACKLOG},
            [ScenarioChange.set_keys([path], new, step)],
        )
