"""Max-min fair sharing of a capacity, such as CPU cores or bandwidth, among concurrent jobs."""

from __future__ import annotations

import math
from abc import ABC, abstractmethod
from collections.abc import Iterable
from dataclasses import dataclass

import simpy

from netsim.simulation.environment import PicosecondEnvironment, SimpyProcessGenerator


def compute_fair_share(capacity: float, groups: Iterable[tuple[float, float]]) -> float:
    """Return the max-min fair share per unit of weight.

    Args:
        capacity: The capacity to divide.
        groups: The weight and the demand of each group, in the unit of `capacity`.

    Returns:
        The share: each group gets its demand or its weight times the share, whichever is smaller.
        Infinite if all demands can be met.
    """
    by_demand = sorted(groups, key=lambda group: group[1] / group[0])
    total_weight = sum(weight for weight, _ in by_demand)
    for weight, demand in by_demand:
        if demand * total_weight > capacity * weight:
            return capacity / total_weight
        capacity -= demand
        total_weight -= weight
    return math.inf


@dataclass(slots=True)
class FairShareJob:
    """An amount of work, such as CPU time or a download, that competes for a shared resource.

    Attributes:
        node: The index of the node.
        remaining_work: The work left, in the unit of the rates times ps; infinite if it never ends.
        max_rate: The most capacity that the job can use at once.
        rate: The capacity that the job currently gets.
        recent_work: The work done since a subclass last reset this value.
    """

    node: int
    remaining_work: float
    max_rate: float
    rate: float = 0.0
    recent_work: float = 0.0


class FairShareResource(ABC):
    """Base class for a resource, such as CPU cores or bandwidth, that concurrent jobs share.

    The jobs' rates are recomputed whenever a job starts, ends or is interrupted.
    """

    def __init__(self, env: PicosecondEnvironment) -> None:
        self.env = env
        self.jobs: dict[simpy.Event, FairShareJob] = {}  # By the event that signals completion.
        self._updated_at_ps = env.now_ps
        self._allocation_count = 0

    @abstractmethod
    def allocate_rates(self) -> None:
        """Divide the capacity among the running jobs, giving each job a positive `rate`."""

    def get_time_to_rate_change_ps(self) -> float:
        """Return how long each job's share of the resource stays valid if no job starts or ends."""
        return math.inf

    def run_job(self, job: FairShareJob) -> SimpyProcessGenerator:
        """Add a job to the shared resource, and wait until its work is done."""
        if job.remaining_work <= 0:
            return
        done = self.env.event()
        self._update_remaining_work()
        self.jobs[done] = job
        self._allocate_rates_and_set_timer()
        try:
            yield done
        except simpy.Interrupt:  # Not `finally`, which would also run after the end of the run.
            if done in self.jobs:
                self._update_remaining_work()
                self.jobs.pop(done, None)
                self._allocate_rates_and_set_timer()
            raise

    def reallocate_rates(self) -> None:
        """Recompute each job's share of the resource after its capacity or a job limit changed."""
        self._update_remaining_work()
        self._allocate_rates_and_set_timer()

    def _update_remaining_work(self) -> None:
        elapsed_ps = self.env.now_ps - self._updated_at_ps
        self._updated_at_ps = self.env.now_ps
        for job in self.jobs.values():
            job.remaining_work -= elapsed_ps * job.rate
            job.recent_work += elapsed_ps * job.rate

    def _allocate_rates_and_set_timer(self) -> None:
        """Divide the capacity among the running jobs, and schedule the next reallocation.

        The next reallocation is due when a job finishes or the available capacity changes.
        """
        self._allocation_count += 1
        if self.jobs:
            self.allocate_rates()
            finish_ps = min(job.remaining_work / job.rate for job in self.jobs.values())
            delay_ps = min(self.get_time_to_rate_change_ps(), finish_ps)
            if delay_ps < math.inf:
                self.env.process(
                    self._finish_jobs_after(max(1, round(delay_ps)), self._allocation_count)
                )

    def _finish_jobs_after(self, delay_ps: int, allocation_count: int) -> SimpyProcessGenerator:
        yield self.env.timeout_ps(delay_ps)
        if allocation_count != self._allocation_count:
            return
        self._update_remaining_work()
        for done in [
            done for done, job in self.jobs.items() if job.remaining_work < max(1.0, job.rate)
        ]:
            del self.jobs[done]
            done.succeed()
        self._allocate_rates_and_set_timer()
