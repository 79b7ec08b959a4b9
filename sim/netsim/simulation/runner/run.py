"""Simulates one run (replication), in this process or on an executor's workers."""

from __future__ import annotations

import gc
import time
from collections import deque
from collections.abc import Callable
from functools import partial
from typing import Any, NamedTuple, Protocol

from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.root import Scenario
from netsim.simulation.analytic.simulate import simulate as simulate_fluid
from netsim.simulation.run import SimulationRun, simulate
from netsim.simulation.runner.executor import Executor

#: Garbage collection between replications may take at most this fraction of the run time.
MAX_GC_TIME_FRACTION = 0.02
#: A run with a control plane reads the clock thousands of times, and a report has a cost.
MAX_PROGRESS_REPORTS_PER_RUN = 200


class SimulationJob(NamedTuple):
    """The model, engine and seed that all repeated runs (replications) of a scenario share.

    Attributes:
        model: The network model, which includes the scenario.
        engine: An engine name that `get_simulator` accepts.
        seed: The random seed.
        is_trial: See `SimulationRun`.
        is_finished: See `SimulationRun`. On a cluster, a copy of it is called.
    """

    model: Model
    engine: str
    seed: int
    is_trial: bool = False
    is_finished: Callable[[SimulationRun], bool] | None = None


class Simulator(Protocol):
    """The interface of a function that simulates one run (replication) of a scenario."""

    def __call__(
        self,
        scenario: Scenario,
        model: Model,
        seed: int,
        replication: int,
        on_progress: Callable[[int], None] | None = None,
        stop: Callable[[], bool] | None = None,
    ) -> RunRecord:
        """Simulate the replication with this index and return its record.

        `on_progress` receives the simulated time in picoseconds. If `stop` returns True, the
        replication ends early and its record is marked as incomplete.
        """


def get_simulator(engine: str, **options: Any) -> Simulator:
    """Return the function that simulates one run of a scenario with the named simulation engine.

    The options are the keyword arguments of `SimulationRun`. The flow engine ignores them.
    """
    if engine == "flow":
        return simulate_fluid
    return partial(simulate, engine=engine, **options)


def simulate_replication(
    job: SimulationJob,
    index: int,
    executor: Executor,
    stop: Callable[[], bool],
    on_progress: Callable[[float], object] = lambda fraction: None,
) -> RunRecord | None:
    """Simulate one run in this thread, or on the executor's workers if it has any.

    Every experiment runs through this function. `on_progress` receives the fraction of the run that
    is done. The result is None if `stop` returned True or the executor was closed first.
    """

    def should_stop() -> bool:
        return stop() or executor.is_closed

    if should_stop():
        return None
    if not executor.has_workers:
        record = _simulate_here(job, index, on_progress, should_stop)
        return record if record.complete else None
    arguments = job.model.scenario, job[1:], index
    remote = executor.call(_simulate_in_worker, *arguments, stop=should_stop)
    on_progress(1.0)
    return remote


#: The latest model of a worker, whose next run is often of the same scenario.
_latest_models = deque[Model](maxlen=1)


def _simulate_in_worker(scenario: Scenario, settings: tuple[Any, ...], index: int) -> RunRecord:
    model = next((each for each in _latest_models.copy() if each.scenario == scenario), None)
    _latest_models.append(model := model or build_model(scenario))
    return _simulate_here(SimulationJob(model, *settings), index, lambda _: None, lambda: False)


def _simulate_here(
    job: SimulationJob, index: int, on_progress: Callable[[float], object], stop: Callable[[], bool]
) -> RunRecord:
    """Simulate one replication, and report its progress from 0 to 1."""
    scenario = job.model.scenario
    warmup_ps, span_ps = scenario.warmup_ps, scenario.warmup_ps + scenario.duration

    reported_ps = -warmup_ps

    def report_clock(now_ps: int) -> None:
        nonlocal reported_ps
        if now_ps > reported_ps + span_ps // MAX_PROGRESS_REPORTS_PER_RUN:
            reported_ps = now_ps
            simulated = min((now_ps + warmup_ps) / span_ps, 1.0)
            on_progress(simulated)

    simulator = get_simulator(job.engine, is_trial=job.is_trial, is_finished=job.is_finished)
    record = simulator(scenario, job.model, job.seed, index, report_clock, stop)
    if record.timeline:  # Most runs without faults have no control plane.
        _free_control_plane()
    return record


_next_gc_time_s = 0.0


def _free_control_plane() -> None:
    """Run the garbage collector to free the memory of a finished replication's control plane.

    SimPy processes form reference cycles that hold large arrays. Python's collector counts objects
    and not bytes, so it would free them too late. The collection is skipped if it would take more
    than `MAX_GC_TIME_FRACTION` of the run time.
    """
    global _next_gc_time_s
    start_s = time.perf_counter()
    if start_s >= _next_gc_time_s:
        gc.collect()
        _next_gc_time_s = start_s + (time.perf_counter() - start_s) / MAX_GC_TIME_FRACTION
