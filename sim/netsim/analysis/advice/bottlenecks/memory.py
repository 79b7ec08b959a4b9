"""Memory that requests take of what a container may have: beyond its limit the kernel kills its process."""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import TYPE_CHECKING

from netsim.analysis.advice.bottlenecks.base import Change, Suspect, suspects
from netsim.analysis.advice.bottlenecks.cpu import TARGET
from netsim.core.units import format_memory
from netsim.scenario.problems import PathTuple, format_key_path

if TYPE_CHECKING:
    from netsim.analysis.advice.trial import Trial

MIB = 2**20


@suspects
def memory_limits(trial: Trial) -> Iterator[Suspect]:
    """The task with most requests at a time stands for its service's."""
    for name, service in trial.scenario.services.items():
        limit, takes = service.resources.limits.memory, service.memory
        if limit is None or not takes.per_request:
            continue
        share = (takes.base + takes.per_request * _at_once(trial, name)) / limit
        path: PathTuple = ("services", name, "resources", "limits", "memory")
        more = MIB * math.ceil(max(1.25, share * trial.short / TARGET) * limit / MIB)
        change = Change(
            {path: more},
            {format_key_path(path): f"{more // MIB}MiB"},
            f"a memory limit of {format_memory(more)} for {name} (now {format_memory(limit)})",
        )
        yield Suspect(
            "memory",
            name,
            f"the memory limit of {name}",
            share,
            {path: None},
            (change,),
            plural=False,
        )


def _at_once(trial: Trial, service: str) -> float:
    """Requests that a task works on at the same time, in the mean."""
    names = [f"{task.name}/workers" for task in trial.model.services.get(service, ())]
    counts = [
        record.stations[name].busy_ps / record.duration_ps
        for record in trial.records
        for name in names
        if name in record.stations
    ]
    return max(counts, default=0.0)
