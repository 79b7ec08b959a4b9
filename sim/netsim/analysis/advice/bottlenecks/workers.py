"""Worker pools: how many requests a task serves at once, and how many connections wait before they do."""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import TYPE_CHECKING

from netsim.analysis.advice.bottlenecks.base import Change, Suspect, suspects
from netsim.analysis.advice.bottlenecks.cpu import FAR_MORE, TARGET
from netsim.scenario.call_graph import get_endpoint_spec
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.work import UNLIMITED_WORKERS

if TYPE_CHECKING:
    from netsim.analysis.advice.trial import Trial

MAX_WORKERS = 100_000
MAX_BACKLOG = 65_535


@suspects
def workers(trial: Trial) -> Iterator[Suspect]:
    """The busiest task's workers stand for the service's."""
    scenario = trial.scenario
    for room, names in (("services", scenario.services), ("containers", scenario.containers)):
        for name in names:
            spec = get_endpoint_spec(scenario, name)
            tasks = trial.model.tasks_of(name)
            share = max(
                (trial.numbers.stations.use(f"{task.name}/workers") for task in tasks), default=0.0
            )
            if spec is None or not share or spec.work.workers >= UNLIMITED_WORKERS:
                continue
            path: PathTuple = (room, name, "work", "workers")
            now = spec.work.workers
            yield Suspect(
                "workers",
                name,
                f"the workers of {name}",
                share,
                {path: min(MAX_WORKERS, max(1000, now * FAR_MORE))},
                tuple(_changes(trial, name, path, now, share * trial.short / TARGET)),
            )


def _changes(trial: Trial, name: str, path: PathTuple, now: int, times: float) -> Iterator[Change]:
    """More workers in each task, or more tasks."""
    more = min(MAX_WORKERS, math.ceil(now * max(times, 2.0)))
    yield Change.to(path, more, f"{more} workers in each task of {name} (now {now})")
    service = trial.scenario.services.get(name)
    if service is not None and service.mode != "global":
        count = max(service.replicas + 1, math.ceil(service.replicas * times))
        text = f"{count} replicas of {name} (now {service.replicas})"
        yield Change.to(("services", name, "replicas"), count, text)


@suspects
def backlogs(trial: Trial) -> Iterator[Suspect]:
    """Connections that wait to be accepted: full where SYNs were dropped for it."""
    if not any(numbers.errors.get("backlog_full") for numbers in trial.numbers.workloads.values()):
        return
    for name, service in trial.scenario.services.items():
        path: PathTuple = ("services", name, "work", "backlog")
        more = min(MAX_BACKLOG, service.work.backlog * FAR_MORE)
        text = f"a listen backlog of {more} for {name} (now {service.work.backlog})"
        yield Suspect(
            "backlog",
            name,
            f"the listen backlog of {name}",
            1.0,
            {path: MAX_BACKLOG},
            (Change.to(path, more, text),),
            plural=False,
        )
