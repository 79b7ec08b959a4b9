"""Simulates only some steps of a long update or drain, at the full load.

The steps of such an event are alike, so their harm is scaled up to all of them.
"""

from __future__ import annotations

import math
from dataclasses import replace
from typing import NamedTuple

from netsim.analysis.experiment.case import Case
from netsim.analysis.experiment.maintenance import estimate_batch_s, estimate_replacement_s
from netsim.network.model.entities import Model
from netsim.results.impact.harm import UNSCALED, Scale, Segment
from netsim.results.records.run_record import RunRecord
from netsim.simulation.run import SimulationRun

#: A part has this many steps. For an update, they follow once the harm has built up.
MIN_STEPS = 3
#: The time from one batch to the next is known only this well.
BATCH_TIME_ERROR_S = 1
_BATCH_TIMES = "batch_times_ps"


class Batches(NamedTuple):
    """The batches of an update.

    Attributes:
        size: The tasks that are updated at once.
        total: The batches of the whole update.
        simulated: Those after which the run ends.
        lag: The first of them, whose time the harm of a batch needs to unfold.
    """

    size: int
    total: float
    simulated: float
    lag: int = 0

    def has_enough(self, run: SimulationRun) -> bool:
        """Look at a run once a second, and return whether to cut its update off."""
        if self.simulated >= self.total:
            return False
        # The run keeps the readings, because a worker process has only a copy of this object.
        times_ps = run.readings.setdefault(_BATCH_TIMES, [])
        begun = math.ceil(len(run.swarm.channel.runtime_tasks) / self.size)
        times_ps += [run.env.now_ps] * (begun - len(times_ps))
        return len(times_ps) > self.simulated

    def find_scale(self, record: RunRecord) -> Scale:
        """Return how to scale up a finished run."""
        times_ps = record.readings.get(_BATCH_TIMES, [])
        if len(times_ps) <= self.simulated:
            return UNSCALED
        # Until the harm has built up, the batches show about half of theirs.
        repeats = (self.total - self.lag / 2) / (len(times_ps) - 1 - self.lag)
        return Scale((Segment(), Segment(times_ps[self.lag], repeats)), is_cut_off=True)


class Part(NamedTuple):
    """The steps of an event that are simulated.

    Attributes:
        polling_s: For an update: the longest interval at which a caller polls for the tasks.
        nodes: For a drain: its nodes, each with the number of real steps that it stands for.
    """

    polling_s: float = 0.0
    nodes: tuple[tuple[str, float], ...] = ()

    def shorten(self, case: Case) -> Case:
        """Return a drain with only these nodes. An update is cut off during its run instead."""
        if not self.nodes:
            return case
        return replace(case, subject=",".join(node for node, _ in self.nodes), steps=())

    def find_drain_scale(self, case: Case, at_ps: int) -> Scale:
        """Return how to scale up the run of a drain that began at a time and had these steps."""
        repeats = dict(self.nodes)
        drains = [(ps, node) for ps, verb, node in case.steps if verb == "drain"]
        return Scale((Segment(), *(Segment(at_ps + ps, repeats[node]) for ps, node in drains)))


def plan_batches(model: Model, service: str, part: Part | None) -> Batches:
    """Return the batches of a service's update, and how many of them a part has."""
    spec = model.scenario.services[service]
    tasks = max(1, len(model.services[service]))
    size = min(spec.update_config.parallelism or tasks, tasks)
    if part is None:
        return Batches(size, tasks / size, math.ceil(tasks / size))
    batch_s = estimate_batch_s(spec)
    # On average, a proxy notices a change after half of its polling interval.
    lag = max(1, round((estimate_replacement_s(spec) + part.polling_s / 2) / batch_s))
    count = lag + max(MIN_STEPS, _count_batches_per_beat(batch_s, part.polling_s))
    return Batches(size, tasks / size, min(count, math.ceil(tasks / size)), lag)


def _count_batches_per_beat(batch_s: float, polling_s: float) -> int:
    """Return after how many batches an update has met a polled task list at each of its ages.

    If a batch takes about a multiple of the interval, the first ones all meet it at the same age.
    """
    if batch_s < polling_s / 2 or not polling_s:
        return math.ceil(polling_s / batch_s)
    shift_s = abs(math.remainder(batch_s, polling_s))
    return math.ceil(polling_s / max(shift_s - BATCH_TIME_ERROR_S, BATCH_TIME_ERROR_S))
