"""Chooses the simulation engine and runs replications until the stopping rule is satisfied."""

from __future__ import annotations

import gc
import signal
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial
from typing import Any, NamedTuple, Protocol

from netsim.core.errors import EngineError, Interrupted
from netsim.core.stats.intervals import t_quantile
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.root import Scenario
from netsim.simulation.analytic.simulate import simulate as simulate_fluid
from netsim.simulation.analytic.supported_keys import find_unsupported_scenario_setting
from netsim.simulation.run import SimulationRun, simulate
from netsim.simulation.runner.cost_model import (
    RunTimeAndMemoryEstimate,
    check_fits_in_memory,
    estimate_run_time_and_memory,
)
from netsim.simulation.runner.precompile import precompile_engine
from netsim.simulation.runner.stopping import StoppingRule
from netsim.simulation.runner.threads import ThreadPool, resolve_parallel_job_count
from netsim.simulation.runner.workload_size import estimate_workload_size

#: Receives the fraction of the work that is done, from 0 to 1.
ProgressCallback = Callable[[float], None]
ENGINE_NAMES = ("fast", "checked", "reference", "flow", "auto")
#: `auto` prefers the exact engine unless its estimated run time exceeds this.
AUTO_ENGINE_TIME_LIMIT_S = 300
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
        setup_time_fraction: The fraction of a replication's run time that passes before its clock
            starts. It is used only to report progress.
        ideal_swarm: Whether to leave out control traffic, as `SimulationRun` explains.
        threads: The number of runs that this machine simulates at the same time.
        first_replication: The index of the first run.
        is_trial: See `SimulationRun`.
        is_finished: See `SimulationRun`. On a cluster, a copy of it is called.
    """

    model: Model
    engine: str
    seed: int
    setup_time_fraction: float = 0.0
    ideal_swarm: bool = False
    threads: int = 1
    first_replication: int = 0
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


def resolve_engine(name: str) -> str:
    """Validate an engine name, and replace `auto` with its usual choice, `fast`.

    Raises:
        EngineError: The name is not in `ENGINE_NAMES`.
    """
    if name not in ENGINE_NAMES:
        raise EngineError(f'unknown engine "{name}": use auto, fast, checked, reference or flow')
    return "fast" if name == "auto" else name


def check_engine(engine: str, scenario: Scenario) -> str:
    """Check that an engine can run a scenario, and return the name of the engine to use.

    Returns:
        Normally `engine` itself. For a scenario with faults or operations but no load, the result
        is `swarm`, which simulates only the control plane.

    Raises:
        EngineError: The flow engine was requested and does not support the scenario.
    """
    if not scenario.workloads and scenario.has_task_changes:
        return "swarm"
    if engine == "flow" and (key := find_unsupported_scenario_setting(scenario)) is not None:
        raise EngineError(
            f'the flow engine does not support "{key}": it simulates only bulk transfers, '
            "without faults or operations. Use --engine fast or --engine auto."
        )
    return engine


def get_simulator(engine: str, **options: Any) -> Simulator:
    """Return the function that simulates one run of a scenario with the named simulation engine.

    The options are the keyword arguments of `SimulationRun`. The flow engine ignores them.
    """
    if engine == "flow":
        return simulate_fluid
    return partial(simulate, engine=engine, **options)


def select_and_compile_engine(
    model: Model,
    engine: str,
    seed: int,
    runs: int,
    local_jobs: int | None,
    on_compile: Callable[[float, float], None] | None,
) -> tuple[SimulationJob, RunTimeAndMemoryEstimate]:
    """Choose the engine, check that the runs fit in memory, and compile the engine if needed.

    Args:
        model: The model to simulate.
        engine: The requested engine, one of `ENGINE_NAMES`.
        seed: The random seed.
        runs: The number of runs that are planned.
        local_jobs: The number of threads, or None if Dask is used. With 0, it is as many as
            there are cores and as fit in memory.
        on_compile: Receives the compiled fraction and the estimated seconds left.

    Returns:
        The job to pass to `run_replications`, and its estimated cost.

    Raises:
        EngineError: The engine is unknown, cannot run the scenario or needs too much memory.
    """
    scenario, size = model.scenario, estimate_workload_size(model)
    is_slow = (
        estimate_run_time_and_memory(size, "fast").total_time_s(runs) > AUTO_ENGINE_TIME_LIMIT_S
    )
    if engine == "auto" and is_slow and find_unsupported_scenario_setting(scenario) is None:
        engine = "flow"
    engine = check_engine(resolve_engine(engine), scenario)
    cost = estimate_run_time_and_memory(size, engine)
    threads = resolve_parallel_job_count(local_jobs or 0)
    if not local_jobs:
        threads = min(threads, cost.count_jobs_that_fit_in_memory(runs))
    check_fits_in_memory(model, cost, runs, 0 if local_jobs is None else threads)
    if engine == "fast":
        precompile_engine(on_compile, scenario)
    return SimulationJob(model, engine, seed, cost.setup_time_fraction, threads=threads), cost


def run_replications(
    job: SimulationJob,
    rule: StoppingRule,
    pool: ThreadPool,
    on_progress: ProgressCallback | None,
) -> tuple[list[RunRecord], bool]:
    """Simulate replications until the stopping rule is satisfied or the user presses Ctrl-C.

    Args:
        job: The job returned by `select_and_compile_engine`.
        rule: Decides how many replications are needed. Its clock is started here.
        pool: Where to simulate.
        on_progress: Receives the fraction of the replications that is done, from 0 to 1.

    Returns:
        The records of the complete replications, and whether the user interrupted the others.

    Raises:
        Interrupted: The user interrupted the first replication.
        EngineError: A worker died, or the Dask cluster cannot be used.
    """
    rule.started_at_s = time.perf_counter()
    scenario, first = job.model.scenario, job.first_replication
    records: list[RunRecord] = []

    def report_progress(replications_done: float) -> None:
        if on_progress is not None:
            on_progress((len(records) + replications_done) / rule.planned_runs)

    with catch_first_ctrl_c() as interrupt:
        while True:
            records += simulate_replication_batch(
                job,
                range(first + len(records), first + rule.planned_runs),
                pool,
                lambda: interrupt.is_set() or rule.is_out_of_time(),
                report_progress,
            )
            if len(records) < rule.planned_runs:
                break
            if not rule.plan_more_runs_if_needed(scenario, records):
                return records, False
    if not records:
        raise Interrupted
    if not interrupt.is_set():
        # The time budget ran out. Keeping replications after a gap would favor the quick ones.
        records = [record for k, record in enumerate(records, first) if record.replication == k]
        rule.stop_mid_batch(scenario, records)
    return records, interrupt.is_set()


def simulate_replication_batch(
    job: SimulationJob,
    replications: range,
    pool: ThreadPool,
    stop: Callable[[], bool],
    on_progress: Callable[[float], object] = lambda done: None,
) -> list[RunRecord]:
    """Simulate several independent runs (replications) of a scenario on a pool of workers.

    The results do not depend on the number or kind of workers.

    Args:
        job: The model, engine and seed.
        replications: The indices of the replications.
        pool: Where to simulate.
        stop: Polled regularly. The batch ends early when it returns True.
        on_progress: Receives the number of replications that are done, including fractions.
            It is called from any thread, but from only one at a time.

    Returns:
        The complete records, sorted by replication. Some are missing if the batch was stopped.

    Raises:
        EngineError: A worker died, or the Dask cluster cannot be used.
    """
    fractions, lock = dict[int, float](), threading.Lock()

    def report_progress(index: int, fraction: float) -> None:
        with lock:
            fractions[index] = fraction
            on_progress(sum(fractions.values()))

    def simulate_one(index: int) -> RunRecord | None:
        return simulate_replication(job, index, pool, stop, partial(report_progress, index))

    # The statistics of these runs need SciPy. Its slow import can overlap with the event loop.
    pool.start(partial(t_quantile, 0.975, 1))
    return list(filter(None, pool.map(simulate_one, replications)))


def simulate_replication(
    job: SimulationJob,
    index: int,
    pool: ThreadPool,
    stop: Callable[[], bool],
    on_progress: Callable[[float], object] = lambda fraction: None,
) -> RunRecord | None:
    """Simulate one run in this thread, or on the pool's Dask cluster if it has one.

    Every experiment runs through this function. `on_progress` receives the fraction of the run that
    is done. The result is None if `stop` returned True or the pool was closed before the end.
    """

    def should_stop() -> bool:
        return stop() or pool.is_closed

    if should_stop():
        return None
    if pool.cluster is None:
        record = _simulate_here(job, index, on_progress, should_stop)
        return record if record.complete else None
    arguments = job.model.scenario, job[1:], index
    remote = pool.cluster.call(_simulate_in_worker, *arguments, stop=should_stop)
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
            on_progress(job.setup_time_fraction + (1 - job.setup_time_fraction) * simulated)

    simulator = get_simulator(
        job.engine, ideal_swarm=job.ideal_swarm, is_trial=job.is_trial, is_finished=job.is_finished
    )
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


_caller_stop_event: ContextVar[threading.Event | None] = ContextVar("interrupt", default=None)


@contextmanager
def stop_simulations_on_event(event: threading.Event) -> Iterator[None]:
    """Stop the simulations that this thread starts in the `with` block when `event` is set.

    Setting the event has the same effect as pressing Ctrl-C.
    """
    token = _caller_stop_event.set(event)
    try:
        yield
    finally:
        _caller_stop_event.reset(token)


@contextmanager
def catch_first_ctrl_c() -> Iterator[threading.Event]:
    """Turn the first Ctrl-C into an event. The second one raises `KeyboardInterrupt` as usual.

    The previous signal handler is restored on exit. Outside the main thread, which cannot
    handle signals, only the event of an enclosing `stop_simulations_on_event` can be set.
    """
    interrupt = _caller_stop_event.get() or threading.Event()
    if threading.current_thread() is not threading.main_thread():
        yield interrupt
        return

    def handle_sigint(*_: object) -> None:
        if interrupt.is_set():
            raise KeyboardInterrupt
        interrupt.set()

    previous_handler = signal.signal(signal.SIGINT, handle_sigint)
    try:
        yield interrupt
    finally:
        signal.signal(signal.SIGINT, previous_handler)
