"""Stops a run that takes far more time or memory than its work explains.

This is a last guard against faults of netsim, and the only place in which a clock can end a run.
Such a run gives an error and no record, so it is never cached, and no figure depends on it.
"""

from __future__ import annotations

import time

import psutil

from netsim.core.errors import RunawayError
from netsim.core.interrupt import WATCH_INTERVAL_S
from netsim.network.model.entities import Model
from netsim.simulation.run import SimulationRun
from netsim.simulation.runner.work import (
    RunSize,
    count_running_starts,
    load_unit_costs,
    measure_open_run,
)


class _Excess:
    """The use of a resource beyond what the work has paid for. Earlier savings do not count."""

    def __init__(self, used: float, per_work_s: float, most: float) -> None:
        self._used = used
        self._per_work_s = per_work_s
        self._most = most
        self._excess = 0.0

    def is_too_large(self, used: float, further_work_s: float) -> bool:
        self._excess += used - self._used - self._per_work_s * further_work_s
        self._excess = max(0.0, self._excess)
        self._used = used
        return self._excess > self._most


class RunGuard:
    """Compares the CPU time and the memory of this process with the work of one run.

    The run's own thread calls `observe`, and a watchdog calls `find_error`.

    Attributes:
        certain_work_s: The work that the finished run will have at least.
    """

    def __init__(self, model: Model) -> None:
        costs = load_unit_costs()
        setup_s = RunSize.of_setup(model).setup_work_s
        self.certain_work_s = 0.0
        self._process = psutil.Process()
        self._work_s = self._paid_s = setup_s
        self._observed_at_s = time.monotonic()
        # At a steady start, each node may have passed connections to each task. That is no work.
        backend_bytes = len(model.nodes) * len(model.tasks) * costs["passed_backend_bytes"]
        self._excesses = [
            _Excess(used, costs[rate], allowance + costs[rate] * setup_s)
            for used, rate, allowance in zip(
                self._measure_use(),
                ("guard_s_per_work_s", "guard_bytes_per_work_s"),
                (costs["guard_allowance_s"], costs["guard_allowance_bytes"] + backend_bytes),
                strict=True,
            )
        ]

    def observe(self, run: SimulationRun) -> None:
        """Note the work of a run so far. Timers that multiply do not explain anything."""
        now_s = time.monotonic()
        if now_s > self._observed_at_s + WATCH_INTERVAL_S:
            self._observed_at_s = now_s
            size = measure_open_run(run)
            self._work_s = size._replace(timers=0, commands=0).work_s
            self.certain_work_s = size._replace(
                started_tasks=count_running_starts(run.timeline),
                has_data_plane=bool(run.scenario.workloads),
            ).work_s

    def find_error(self) -> type[BaseException] | None:
        """Return the error that ends the run, if it has used too much."""
        further_s = self._work_s - self._paid_s
        self._paid_s += further_s
        pairs = zip(self._excesses, self._measure_use(), strict=True)
        verdicts = [excess.is_too_large(used, further_s) for excess, used in pairs]
        return RunawayError if any(verdicts) else None

    def _measure_use(self) -> tuple[float, float]:
        return time.process_time(), self._process.memory_info().rss
