"""Runs checks with successive seeds in worker processes, and shares the time between them."""

from __future__ import annotations

import faulthandler
import math
import os
import shutil
import signal
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, wait
from concurrent.futures.process import BrokenProcessPool
from pathlib import Path
from tempfile import TemporaryDirectory, mkdtemp
from typing import Any, NamedTuple, TypeVar

from netsim.core.process_pool import ProcessPool
from tools.consistency import (  # noqa: F401 (importing a module registers its checks)
    advice,
    bounded_answers,
    canary,
    causes,
    cheapest,
    failure_matrix,
    fix,
    gate,
    given_values,
    interventions,
    key_order,
    knobs,
    large_failover,
    limits,
    max_load,
    patches,
    purchase,
    queues,
    recommendations,
    round_trip,
    scale,
    screening,
    sizing,
    spare_nodes,
    spares,
    stability,
    stacks,
    storm,
    true_max_load,
    verdicts,
    worst_failure,
)
from tools.consistency.case import Case
from tools.consistency.checking import FINISHES, SeedReport, run_check
from tools.consistency.registry import CHECKS

#: A deadlock uses no CPU time, so the wall time is limited too, with room for a busy machine.
WALL_TO_CPU_LIMIT_RATIO = 10

T = TypeVar("T")


class Schedule:
    """Gives the next seed to the check that has used the least CPU time.

    Args:
        checks: The names of the checks.
        first_seed: Each check counts up from this seed.
        count: The most seeds for one check.
        duration_s: The wall-clock time after which no further seed starts.
    """

    def __init__(
        self,
        checks: Sequence[str],
        first_seed: int,
        count: float = math.inf,
        duration_s: float = math.inf,
    ) -> None:
        # A short batch should reach the cheap checks before the time is up.
        self._checks = sorted(checks, key=lambda name: CHECKS[name].cpu_limit_s)
        self._first_seed = first_seed
        self._count = count
        self._deadline_s = time.monotonic() + duration_s
        self._started = Counter[str]()
        self._running = Counter[str]()
        self._cpu_s = dict.fromkeys(checks, 0.0)

    def start_next(self) -> tuple[str, int] | None:
        """Return the check and the seed to run now, or None at the end."""
        candidates = [name for name in self._checks if self._has_seeds_left(name)]
        if not candidates or time.monotonic() >= self._deadline_s:
            return None
        # The cost of a running seed is not known yet, so its check comes last.
        name = min(candidates, key=lambda each: (self._running[each], self._cpu_s[each]))
        seed = self._first_seed + self._started[name]
        self._started[name] += 1
        self._running[name] += 1
        return name, seed

    def finish(self, report: SeedReport) -> None:
        """Charge a seed's time to its check."""
        self._running[report.check] -= 1
        self._cpu_s[report.check] += report.cpu_s

    def _has_seeds_left(self, name: str) -> bool:
        return self._started[name] < min(self._count, CHECKS[name].max_seeds)


class _Job(NamedTuple):
    check: str
    case: Case
    limit_s: float
    worker: ProcessPool

    def report_crash(self) -> SeedReport:
        """Return the report of a worker that died, which is charged its whole limit."""
        why = f"the process crashed, or used over {self.limit_s:g} s of CPU time"
        observations = [FINISHES.observe(value=False, detail=why)]
        inputs = self.case.read_drawn_inputs()
        return SeedReport(self.check, self.case.seed, observations, self.limit_s, inputs)


def call_with_limit(limit_s: float, function: Callable[..., T], *arguments: Any) -> T:
    """Call a function in a worker process, and end that process after `limit_s` of CPU time."""
    os.environ["NETSIM_JOBS"] = "1"
    os.environ["NETSIM_NO_CACHE"] = "1"
    os.environ.pop("NETSIM_EFFORT", None)  # The checks are about the default options.
    # These signals print the stack and end the process, even while it is in compiled code.
    for number in (signal.SIGPROF, signal.SIGALRM):
        faulthandler.register(number, chain=True)
    signal.setitimer(signal.ITIMER_PROF, limit_s)
    signal.setitimer(signal.ITIMER_REAL, WALL_TO_CPU_LIMIT_RATIO * limit_s)
    try:
        return function(*arguments)
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
        signal.setitimer(signal.ITIMER_REAL, 0)


def run_checks(
    schedule: Schedule, processes: int = 1, limit_s: float | None = None
) -> Iterator[SeedReport]:
    """Yield the report of each seed when it is ready. `limit_s` replaces each check's CPU limit."""
    running: dict[Future[SeedReport], _Job] = {}

    def start_next(worker: ProcessPool) -> None:
        upcoming = schedule.start_next()
        if upcoming is None:
            worker.shutdown()
            return
        name, seed = upcoming
        case = Case(seed, Path(mkdtemp(dir=root)))
        job = _Job(name, case, limit_s or CHECKS[name].cpu_limit_s, worker)
        running[worker.submit(call_with_limit, job.limit_s, run_check, name, case)] = job

    with TemporaryDirectory() as root:
        # A process that dies breaks its pool, so each has a separate pool.
        for _ in range(processes):
            start_next(ProcessPool(1))
        while running:
            for future in wait(running, return_when=FIRST_COMPLETED).done:
                job = running.pop(future)
                worker = job.worker
                try:
                    report = future.result()
                except BrokenProcessPool:
                    report = job.report_crash()
                    worker = ProcessPool(1)
                shutil.rmtree(job.case.folder)
                schedule.finish(report)
                yield report
                start_next(worker)
