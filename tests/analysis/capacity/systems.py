"""Queues whose max load is known exactly, and whose runs take microseconds.

They have sampling error as simulated runs do, and get as many runs as the real stopping rule asks
for. So a rule of the search can be tried on hundreds of seeds.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import cache
from unittest import mock

import numpy as np

from netsim.analysis.capacity import search
from netsim.analysis.capacity.bound import LoadBound
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import PROBE, StoppingRule
from netsim.core.stats.intervals import estimate_mean
from netsim.results.thresholds.verdict import judge_estimate_against_threshold
from netsim.scenario.thresholds import Threshold
from tests.analysis.experiment.fake_runner import measure_idle_swarm

#: The mean utilization at the current load.
UTILIZATION = 0.4
#: The requests of a run, of which the first fifth is its warm-up.
REQUESTS = 5000


@cache
def _draw_requests(seed: int, index: int) -> np.ndarray:
    return np.random.default_rng([seed, index]).exponential(size=(2, REQUESTS))


@dataclass(frozen=True)
class Queue:
    """An M/M/1 queue whose p99 may be `limit` service times, by Lindley's recursion."""

    limit: float = math.inf

    @property
    def max_load(self) -> float:
        return (1 - math.log(100) / self.limit) / UTILIZATION

    def run(self, load: float, seed: int, index: int) -> float:
        """Return the p99 of one run, as a fraction of its limit."""
        gaps, work = _draw_requests(seed, index)
        gaps = gaps / (load * UTILIZATION)
        walk = np.cumsum(work - gaps)
        waits = walk - np.minimum.accumulate(walk.clip(max=0))
        first = REQUESTS // 5
        latencies = waits[first:-1] + work[first + 1 :]
        above = len(latencies) // 100
        p99 = np.partition(latencies, -above)[-above]
        return float(p99 / self.limit)


class SystemRunner(Runner):
    """Decides experiments on a made-up queue."""

    def __init__(self, system: Queue, seed: int) -> None:
        super().__init__(seed=seed)
        self.system = system
        self._runs: dict[float, list[float]] = {}

    def decide(self, experiment: Experiment, rule: StoppingRule | None = None) -> Evidence:
        rule = rule or PROBE
        load = experiment.load_factor
        runs = self._runs.setdefault(load, [])
        wanted = rule.min_runs
        while True:
            runs += [self.system.run(load, self.seed, index) for index in range(len(runs), wanted)]
            evidence = judge(experiment, runs[:wanted])
            wanted = rule.count_runs(evidence)
            if wanted <= evidence.runs:
                return evidence


def judge(experiment: Experiment, runs: Sequence[float]) -> Evidence:
    """Return the check on the latency of some runs."""
    idle = measure_idle_swarm()
    threshold = Threshold("latency", "workload", "users", "latency", "p99", "<", 1)
    checks = [judge_estimate_against_threshold(threshold, estimate_mean(runs), len(runs))]
    return Evidence(experiment, checks, replace(idle, records=[*idle.records] * len(runs)))


@contextmanager
def use_made_up_systems(*, has_utilization: bool = True) -> Iterator[None]:
    """Replace the calculations of the search that need real runs."""

    def bound(evidence: Evidence) -> LoadBound:
        return LoadBound(1 / UTILIZATION / evidence.experiment.load_factor)

    with mock.patch.multiple(
        search,
        compute_load_bound=bound if has_utilization else lambda _: LoadBound(),
        _calculate_max_load=lambda _: math.inf,
        judge_as=lambda _, evidence: evidence,
    ):
        yield
