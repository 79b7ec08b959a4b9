"""Simulates the points of a sweep on a worker pool, and retries those whose worker died."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from itertools import islice
from typing import Any

from netsim.analysis.sweep.worker import FAILED, run_point
from netsim.simulation.runner.executor import MAX_WORKER_DEATHS, WorkerDiedError, WorkerPool

#: The index of a point and the arguments of `run_point`.
Job = tuple[int, tuple[Any, ...]]


def run_all(
    jobs: Sequence[Job],
    workers: int | str,
    stop: Callable[[], bool],
    on_done: Callable[[int, dict[str, Any]], None],
) -> None:
    """Simulate points in parallel.

    Args:
        jobs: The points.
        workers: The number of local processes, or the address of a Dask scheduler.
        stop: Polled regularly. No further point is started once it returns True.
        on_done: Receives the index and the result of each point, in the order of completion.
    """
    remaining, deaths = dict(jobs), Counter[int]()
    with WorkerPool(workers) as pool:
        while remaining and not stop():
            try:
                for index, row in pool.run_tasks(run_point, remaining, stop):
                    del remaining[index]
                    on_done(index, row)
            except WorkerDiedError:
                if isinstance(workers, str):  # Dask has already retried the point.
                    raise
                # Points start in order, so one of the first ones must have been running.
                deaths.update(islice(remaining, workers))
                for index in [index for index in remaining if deaths[index] >= MAX_WORKER_DEATHS]:
                    del remaining[index]
                    reason = "the worker process died, probably because it ran out of memory"
                    empty = {"metrics": {}, "expectations": {}, "wall_s": 0.0}
                    on_done(index, {"status": FAILED, "reason": reason, **empty})
