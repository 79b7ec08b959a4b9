"""The run loop: replications one after the other, until they are done or the user stops them."""

from __future__ import annotations

import os
import signal
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from netsim.core.errors import EngineError, Interrupted
from netsim.core.gc_tuning import all_stays, free_cycles, looking_seldom

if TYPE_CHECKING:
    from netsim.analysis.advice.advise import Level, Simulated
    from netsim.network.model.entities import Model
    from netsim.results.records.run_record import RunRecord
    from netsim.results.result import Result
    from netsim.scenario.schema.root import Scenario
    from netsim.simulation.coupling.control_events import SameSwarm
    from netsim.simulation.runner.select_engine import Choice
    from netsim.simulation.runner.stopping import Rounds
    from netsim.simulation.runner.workload_size import Demand

#: Called with the share of the whole run that is done (0 to 1).
Progress = Callable[[float], None]
#: Called with the number of all replications, of those that are over, and the clocks of others (ps).
Clocks = Callable[[int, int, list[int]], None]
#: Of the time that a run takes with the trials after it.
RUN_SHARE = 0.5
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


def resolve_advice(name: str | None) -> Level:
    """How much is tried: ``name``, else what the environment says, else ``quick``. Raises `EngineError`."""
    from netsim.analysis.advice.advise import LEVELS

    wanted = name or os.environ.get("NETSIM_ADVICE") or "quick"
    for level in LEVELS:
        if wanted == level:
            return level
    raise EngineError(f"expected advice: {', '.join(LEVELS[:-1])} or {LEVELS[-1]}, got {wanted}")


def simulator(engine: str, same: SameSwarm | None = None) -> Simulator:
    """What simulates one replication with a resolved engine; ``swarm``: the control plane alone,
    ``fast-swarm``, ``reference-swarm`` and ``flow-swarm``: with it; ``same``: see `netsim.simulation.coupling.fixed_point.simulate`."""
    if engine == "swarm":
        from netsim.simulation.controlplane.simulate import simulate as alone

        return alone
    if engine == "flow-swarm":
        from netsim.simulation.coupling.control_events import simulate_flow

        return simulate_flow
    if engine == "flow":
        from netsim.simulation.analytic.simulate import simulate as fluid

        return fluid
    from netsim.simulation.dataplane.engine import DataPlane, plain_plane, simulate

    kind = plain_plane if engine.startswith("reference") else DataPlane
    if engine.endswith("-swarm"):
        from netsim.simulation.coupling.fixed_point import simulate as in_passes

        return partial(in_passes, kind, same=same)
    return partial(simulate, kind=kind)


def _unfit_for_flow(scenario: Scenario, model: Model) -> str | None:
    """What the flow engine cannot run of a scenario; None if nothing."""
    from netsim.network.limits.connections import used_up
    from netsim.simulation.analytic.unsupported import unsupported

    exhausted = used_up(model)
    return unsupported(scenario) or (
        None if exhausted is None else f"what exceeds the limit {exhausted.id} ({exhausted.where})"
    )


def fitting_engine(engine: str, scenario: Scenario, model: Model) -> str:
    """The engine that runs a scenario: without load, the control plane alone. Raises `EngineError`."""
    if not scenario.load and scenario.changes:
        return "swarm"
    if engine == "flow":
        what = _unfit_for_flow(scenario, model)
        if what is not None:
            raise EngineError(
                f"UNSUPPORTED: the flow engine cannot run {what} yet; use fast or auto"
            )
    return engine


def _watched(scenario: Scenario, engine: str) -> bool:
    """Whether links are looked at though nothing is to happen: full ones let a swarm take the living for dead."""
    several = sum(group.count for group in scenario.nodes.values()) > 1
    return several and bool(scenario.services) and engine in ("fast", "reference")


def _chosen(engine: str, model: Model, asked: Demand, replications: int) -> Choice | None:
    """What ``auto`` chooses; None if an engine is asked for, or there is no load to choose one by."""
    if engine != "auto" or not model.scenario.load:
        return None
    from netsim.simulation.runner.select_engine import choose

    return choose(asked, replications, _unfit_for_flow(model.scenario, model))


@looking_seldom(unfreeze=True)
def run(
    scenario: Scenario | Model | str | os.PathLike[str],
    seed: int | None = None,
    replications: int | None = None,
    engine: str = "fast",
    on_progress: Progress | None = None,
    on_compile: Callable[[float, float], None] | None = None,
    jobs: int = 1,
    baseline: Result | str | os.PathLike[str] | None = None,
    precision: float | None = None,
    max_replications: int | None = None,
    max_time_s: float | None = None,
    check: float | None = None,
    on_choice: Callable[[str], None] | None = None,
    advice: str | None = None,
    dask_address: str | None = None,
    on_forecast: Callable[[float], None] | None = None,
) -> Result:
    """Simulate a scenario, the file that holds it or its model, and return the answer.

    ``seed`` and ``replications`` replace those of the scenario. ``on_progress`` is told the share of
    the work that is done (0 to 1), ``on_compile`` how much is compiled (0 to 1) and about how many
    seconds that still takes (the first run ever).
    ``on_choice`` is told in a line which engine ``auto`` is and why, ``on_forecast`` about how many seconds the run will take.
    ``jobs``: processes at the same time; ``dask_address``: a Dask scheduler whose workers simulate instead; the numbers depend on neither. Ctrl-C ends the run after what is complete; the result says so.
    ``precision`` (share) repeats until throughput, mean latency and p99 of every workload are known that well, at
    most ``max_replications`` times, and begins none after ``max_time_s`` of computing; all three replace the
    scenario's words. ``replications`` alone are exactly as many.
    ``check`` replays so many percent of the measured time with the fast engine and tells how far flow is from it.
    Expectations against a baseline read ``baseline``, a result or where it is stored. ``advice``: how much is tried to say what
    limits the load and what to change, none, quick or full; left out, what `NETSIM_ADVICE` says, else quick. Raises
    `ScenarioError`, `EngineError` (also for a run that needs more memory than there is), `ResultError`, or `KeyboardInterrupt` if no replication was complete.
    """
    with all_stays():
        from netsim.analysis.advice.advise import Simulated
        from netsim.results.build import build_result
        from netsim.results.command_line import command_of
        from netsim.results.expectations.evaluate import check_stations
        from netsim.results.metrics.stations import station_names
        from netsim.simulation.runner.cost_model import forecast, refuse_too_large
        from netsim.simulation.runner.cross_check import check as check_windows
        from netsim.simulation.runner.cross_check import check_warnings, refuse_unfit
        from netsim.simulation.runner.stopping import rounds
        from netsim.simulation.runner.workload_size import demand

        resolved, level = resolve_engine(engine), resolve_advice(advice)
        if isinstance(baseline, (str, os.PathLike)):
            from netsim.results.io import load_result

            baseline = load_result(baseline)
        model = _model_of(scenario)
        scenario = model.scenario
        plan = rounds(scenario, replications, precision, max_replications, max_time_s)
        used_seed = scenario.seed if seed is None else seed
        asked = demand(model)
        choice = _chosen(engine, model, asked, plan.total)
        if choice is not None and on_choice is not None:
            on_choice(choice.line)
        resolved = fitting_engine(resolved if choice is None else choice.engine, scenario, model)
        refuse_too_large(model, asked, resolved, plan.total, 0 if dask_address else jobs)
        foretold = forecast(asked, resolved)
        if check is not None:
            refuse_unfit(scenario, resolved, check)
        managed = bool(scenario.load and (scenario.changes or _watched(scenario, resolved)))
        asks = any(
            load.bulk is None for load in scenario.load.values()
        )  # the flow engine probes requests
    if resolved == "fast" or check is not None or (resolved == "flow" and (managed or asks)):
        from netsim.simulation.runner.precompile import warm_up

        warm_up(on_compile, scenario)
    check_stations(scenario, station_names(model))
    used = f"{resolved}-swarm" if managed else resolved
    on_run, on_trial = _shared(on_progress, level != "none")
    if on_forecast is not None:
        on_forecast(foretold.seconds(plan.total, jobs) / (1 if level == "none" else RUN_SHARE))
    plan.began = time.perf_counter()
    with stop_flag() as flag:
        work, clocks = (
            Work(model, used, used_seed),
            _clocks(scenario, foretold.set_up_share, on_run),
        )
        complete, interrupted = _replicate(work, plan, dask_address or jobs, clocks, flag.is_set)
        checked = None
        if check is not None and complete and not interrupted:
            checked = check_windows(scenario, used_seed, check, flag.is_set)
    if not complete:
        raise Interrupted
    warnings = [] if checked is None else check_warnings(checked)
    if check is not None and checked is None:
        warnings.append("Interrupted: nothing was checked against the fast engine.")
    if interrupted:
        warnings.append(
            f"Interrupted: {len(complete)} of {plan.total} replications are complete and reported."
        )
    wall_s = time.perf_counter() - plan.began
    result = build_result(
        scenario, model, complete, resolved, wall_s, warnings, baseline, interrupted
    )
    used_engine = engine if choice is None else choice.engine
    count = plan.total if interrupted else len(complete)
    result.data["manifest"]["command"] = command_of(scenario, used_seed, count, used_engine, level)
    if choice is not None:
        result.data["manifest"]["choice"] = choice.to_dict()
    done = Simulated(scenario, model, complete, used, result.data["failovers"])
    result.data["answer"], whole = _answer(done, "none" if interrupted else level, on_trial)
    if not whole:
        result.data["manifest"]["warnings"].append(
            "Interrupted: the numbers are complete, but what limits the load was not looked for."
        )
    if checked is not None:
        result.data["check"] = checked
    if plan.precision is not None and not interrupted:
        result.data["manifest"]["precision"] = plan.to_dict()
    if on_progress is not None and not interrupted:
        on_progress(1.0)
    return result


def _model_of(given: Scenario | Model | str | os.PathLike[str]) -> Model:
    from netsim.network.build import build_model
    from netsim.network.model.entities import Model
    from netsim.scenario.loader import load

    if isinstance(given, Model):
        return given
    return build_model(load(given) if isinstance(given, (str, os.PathLike)) else given)


def _shared(
    on_progress: Progress | None, trials: bool
) -> tuple[Progress | None, Callable[[int], None]]:
    """Progress of the run, and of the trials after it, whose number is known only when they are over: each takes a part of what is
    left."""
    if on_progress is None or not trials:
        return on_progress, lambda count: None
    told = on_progress
    return lambda done: told(done * RUN_SHARE), lambda count: told(
        1 - (1 - RUN_SHARE) * 0.85**count
    )


def _answer(
    done: Simulated, level: Level, on_trial: Callable[[int], None]
) -> tuple[dict[str, Any], bool]:
    """``answer`` of the result, and whether all was tried: Ctrl-C leaves what the run itself says."""
    from netsim.analysis.advice.advise import answer

    with stop_flag() as flag:
        answered = answer(done, level, flag.is_set, on_trial)
        whole = not flag.is_set()
    return (answered if whole else answer(done, "none", lambda: False)).to_dict(), whole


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
