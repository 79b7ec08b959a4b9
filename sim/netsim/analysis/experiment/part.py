"""Simulates only some steps of a long update or drain, at the full load.

Harm can build up over the steps, so what such a run shows is a lower bound.
"""

from __future__ import annotations

import math
from dataclasses import replace
from typing import NamedTuple

from netsim.analysis.experiment.case import Case
from netsim.analysis.experiment.maintenance import estimate_batch_s, estimate_replacement_s
from netsim.network.model.entities import Model
from netsim.simulation.run import SimulationRun

#: A part has this many steps. An update goes on until their harm has unfolded.
MIN_STEPS = 3
#: The time from one batch to the next is known only this well.
BATCH_TIME_ERROR_S = 1


class Batches(NamedTuple):
    """The batches of an update.

    Attributes:
        size: The tasks that are updated at once.
        total: The batches of the whole update.
        simulated: Those after which the run ends.
    """

    size: int
    total: int
    simulated: int

    def has_enough(self, run: SimulationRun) -> bool:
        """Return whether to cut the update of a run off now."""
        begun = math.ceil(len(run.swarm.channel.runtime_tasks) / self.size)
        return self.simulated < min(begun, self.total)


class Part(NamedTuple):
    """The steps of an event that are simulated.

    Attributes:
        tasks: For an update: the tasks whose replacement is seen to its end. A change to the size
            of the batches thus leaves the figures comparable.
        polling_s: For an update: the longest interval at which a caller polls for the tasks.
        nodes: For a drain: its nodes.
    """

    tasks: int = 0
    polling_s: float = 0.0
    nodes: tuple[str, ...] = ()

    def shorten(self, case: Case) -> Case:
        """Return a drain with only these nodes. An update is cut off during its run instead."""
        if not self.nodes:
            return case
        return replace(case, subject=",".join(self.nodes), steps=())

    def count_steps(self, model: Model, case: Case) -> tuple[int, int]:
        """Return the steps of a case that are simulated, and all of them."""
        if case.description.kind != "update":
            return len(self.nodes), len(case.subject.split(","))
        batches = plan_batches(model, case.subject, self)
        return batches.simulated, batches.total


def plan_batches(model: Model, service: str, part: Part | None) -> Batches:
    """Return the batches of a service's update, and how many of them a part has."""
    spec = model.scenario.services[service]
    tasks = max(1, len(model.services[service]))
    size = min(spec.update_config.parallelism or tasks, tasks)
    total = math.ceil(tasks / size)
    if part is None:
        return Batches(size, total, total)
    batch_s = estimate_batch_s(spec)
    # On average, a proxy notices a change after half of its polling interval.
    lag = max(1, round((estimate_replacement_s(spec) + part.polling_s / 2) / batch_s))
    count = max(math.ceil(part.tasks / size), _count_batches_per_beat(batch_s, part.polling_s))
    return Batches(size, total, min(lag + count, total))


def _count_batches_per_beat(batch_s: float, polling_s: float) -> int:
    """Return after how many batches an update has met a polled task list at each of its ages.

    If a batch takes about a multiple of the interval, the first ones all meet it at the same age.
    """
    if batch_s < polling_s / 2 or not polling_s:
        return math.ceil(polling_s / batch_s)
    shift_s = abs(math.remainder(batch_s, polling_s))
    return math.ceil(polling_s / max(shift_s - BATCH_TIME_ERROR_S, BATCH_TIME_ERROR_S))
