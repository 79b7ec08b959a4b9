"""The run loop: replications one after the other, until they are done or the user stops them."""

from __future__ import annotations

import signal
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from typing import TYPE_CHECKING, NamedTuple, Protocol

from netsim.core.errors import EngineError, Interrupted
from netsim.core.gc_tuning import free_cycles
from netsim.simulation.analytic.supported_keys import find_unsupported_key

if TYPE_CHECKING:
    from netsim.network.model.entities import Model
    from netsim.results.records.run_record import RunRecord
    from netsim.scenario.schema.root import Scenario
    from netsim.simulation.coupling.control_events import SameSwarm
    from netsim.simulation.runner.cost_model import Forecast
    from netsim.simulation.runner.stopping import Rounds

#: Called with the share of the whole run that is done (0 to 1).
Progress = Callable[[float], None]
#: Called with the number of all replications, of those that are over, and the clocks of others (ps).
Clocks = Callable[[int, int, list[int]], None]
ENGINES = ("fast", "reference", "flow", "auto")


class Work(NamedTuple):
    """What all replications of a run have in common; ``engine``: as `simulator` takes it."""

    model: Model
    engine: str
    seed: int


class Simulator(Protocol):
    """One replication. ``on_progress`` gets the scenario's clock (ps); ``stop`` ends it early."""

    def __call__(
        self,
        scenario: Scenario,
        model: Model,
        seed: int,
        replication: int,
        on_progress: Callable[[int], None] | None = None,
        stop: Callable[[], bool] | None = None,
    ) -> RunRecord: ...


def resolve_engine(name: str) -> str:
    """The engine of that name; of ``auto`` the fast one, where `_chosen` finds nothing to choose by. Raises `EngineError`."""
    if name in ENGINES:
        return "fast" if name == "auto" else name
    raise EngineError(f"expected an engine: fast, reference, flow or auto, got {name}")


def simulator(engine: str, same: SameSwarm | None = None) -> Simulator:
    """What simulates one replication with a resolved engine; ``swarm``: the control plane alone,
    ``fast-swarm``, ``reference-swarm`` and ``flow-swarm``: with it; ``same``: see `netsim.simulation.coupling.fixed_point.simulate`."""
    if engine == "swarm":
        from netsim.simulation.controlplane.simulate import simulate as alone

        return alone
    if engine == "flow":
        from netsim.simulation.analytic.simulate import simulate as fluid

        return fluid
    from netsim.simulation.dataplane.engine import DataPlane, plain_plane, simulate

    kind = plain_plane if engine.startswith("reference") else DataPlane
    if engine.endswith("-swarm"):
        from netsim.simulation.coupling.fixed_point import simulate as in_passes

        return partial(in_passes, kind, same=same)
    return partial(simulate, kind=kind)


def fitting_engine(engine: str, scenario: Scenario, model: Model) -> str:
    """The engine that runs a scenario: without load, the control plane alone. Raises `EngineError`."""
    if not scenario.load and scenario.changes:
        return "swarm"
    if engine == "flow" and (key := find_unsupported_key(scenario)) is not None:
        raise EngineError(
            f'the flow engine does not support "{key}": it simulates only bulk transfers, '
            "without faults or operations. Use --engine fast or --engine auto."
        )
    return engine


def _watched(scenario: Scenario, engine: str) -> bool:
    """Whether links are looked at though nothing is to happen: full ones let a swarm take the living for dead."""
    several = sum(group.count for group in scenario.nodes.values()) > 1
    return several and bool(scenario.services) and engine in ("fast", "reference")


def prepare_runs(
    model: Model,
    engine: str,
    seed: int,
    runs: int,
    local_jobs: int,
    on_compile: Callable[[float, float], None] | None,
) -> tuple[Work, Forecast]:
    """Choose the engine, check that the runs fit in memory, and compile the engine if needed.

    Args:
        model: The model to simulate.
        engine: The requested engine, one of `ENGINES`.
        seed: The random seed.
        runs: The number of runs that are planned.
        local_jobs: The number of processes on this machine; 0 if Dask is used.
        on_compile: Receives the compiled fraction and the estimated seconds left.

    Returns:
        The work to pass to `run_replications`, and its estimated cost.

    Raises:
        EngineError: The engine is unknown, cannot run the scenario or needs too much memory.
    """
    from netsim.simulation.runner.cost_model import forecast, refuse_too_large
    from netsim.simulation.runner.workload_size import demand

    scenario, resolved, size = model.scenario, resolve_engine(engine), demand(model)
    if engine == "auto" and forecast(size, "fast").seconds(runs) > 300:
        resolved = "fast" if find_unsupported_key(scenario) else "flow"
    resolved = fitting_engine(resolved, scenario, model)
    refuse_too_large(model, size, resolved, runs, local_jobs)
    if resolved == "fast":
        from netsim.simulation.runner.precompile import warm_up

        warm_up(on_compile, scenario)
    managed = scenario.load and (scenario.changes or _watched(scenario, resolved))
    return Work(model, f"{resolved}-swarm" if managed else resolved, seed), forecast(size, resolved)


def run_replications(
    work: Work, rule: Rounds, where: int | str, cost: Forecast, on_progress: Progress | None
) -> tuple[list[RunRecord], bool]:
    """Simulate replications until the stopping rule is satisfied or the user presses Ctrl-C.

    Args:
        work: The first value returned by `prepare_runs`.
        rule: Decides how many replications are needed. Its clock is started here.
        where: The number of local processes, or the address of a Dask scheduler.
        cost: The second value returned by `prepare_runs`.
        on_progress: Receives the fraction of the replications that is done, from 0 to 1.

    Returns:
        The records of the complete replications, and whether the user interrupted the others.

    Raises:
        Interrupted: The user interrupted the first replication.
    """
    rule.began = time.perf_counter()
    clocks = _clocks(work.model.scenario, cost.set_up_share, on_progress)
    with stop_flag() as flag:
        records, interrupted = _replicate(work, rule, where, clocks, flag.is_set)
    if not records:
        raise Interrupted
    return records, interrupted


def _replicate(
    work: Work,
    plan: Rounds,
    where: int | str,
    clocks: Clocks | None,
    interrupted: Callable[[], bool],
) -> tuple[list[RunRecord], bool]:
    """The complete replications of all rounds, and whether the user stopped them. ``where``: in so many processes, or on the Dask cluster at this address."""
    scenario = work.model.scenario

    def stop() -> bool:
        return interrupted() or plan.over()

    records: list[RunRecord] = []
    with ExitStack() as ending:
        pool = None
        if isinstance(where, str) or (where > 1 and plan.total > 1):
            from netsim.simulation.runner.executor import pool_at

            most = plan.total if plan.precision is None else plan.most
            pool = ending.enter_context(pool_at(where, scenario, work.engine, work.seed, most))
        while True:
            numbers = range(len(records), plan.total)
            if pool is not None:
                records += pool.run(
                    numbers, stop, None if clocks is None else partial(clocks, plan.total, 0)
                )
            else:
                records += _one_by_one(work, numbers, clocks, stop)
            complete = [record for record in records if record.complete]
            if len(complete) < plan.total and interrupted():
                return complete, True
            if len(complete) < plan.total:
                complete = _unbroken(complete)
                plan.cut(scenario, complete)
                return complete, False
            if not plan.more(scenario, complete):
                return complete, False


def _one_by_one(
    work: Work, numbers: range, clocks: Clocks | None, stop: Callable[[], bool]
) -> list[RunRecord]:
    """Replications in this process, until one is stopped."""
    simulate = simulator(work.engine)
    records: list[RunRecord] = []

    def watch(told: Clocks, now_ps: int) -> None:
        told(numbers.stop, numbers.start + len(records), [now_ps])

    watching = None if clocks is None else partial(watch, clocks)
    for number in numbers:
        if number:
            free_cycles()
        records.append(simulate(work.model.scenario, work.model, work.seed, number, watching, stop))
        if not records[-1].complete or stop():
            break
    return records


def _unbroken(complete: list[RunRecord]) -> list[RunRecord]:
    """The replications from number 0 up to the first that is missing."""
    return [record for k, record in enumerate(complete) if record.replication == k]


def _clocks(scenario: Scenario, set_up_share: float, on_progress: Progress | None) -> Clocks | None:
    """A replication whose clock has begun to move (from -warm-up to the end) has its set-up behind it."""
    if on_progress is None:
        return None
    warmup, span = scenario.warmup_ps, scenario.warmup_ps + scenario.duration

    def told(count: int, over: int, clocks: list[int]) -> None:
        moved = [min((now + warmup) / span, 1.0) for now in clocks if now > -warmup]
        on_progress(
            min(1.0, (over + set_up_share * len(moved) + (1 - set_up_share) * sum(moved)) / count)
        )

    return told


@contextmanager
def stop_flag() -> Iterator[threading.Event]:
    """A flag that the first Ctrl-C sets; the second one interrupts at once."""
    flag = threading.Event()
    if threading.current_thread() is not threading.main_thread():
        yield flag
        return
    before = signal.getsignal(signal.SIGINT)

    def stop(number: int, frame: object) -> None:
        if flag.is_set():
            raise KeyboardInterrupt
        flag.set()

    signal.signal(signal.SIGINT, stop)
    try:
        yield flag
    finally:
        signal.signal(signal.SIGINT, before)
