"""Simulate a scenario from start to finish: the runs, their statistics and the advice."""

from __future__ import annotations

import os
import time
from collections.abc import Callable
from dataclasses import dataclass

from netsim.analysis.advice.advise import (
    ADVICE_LEVELS,
    AdviceLevel,
    CompletedSimulation,
    build_capacity_and_advice_summary,
)
from netsim.analysis.early_stopping import plan_early_stops
from netsim.analysis.failure_matrix.build import add_failure_matrix
from netsim.analysis.loading import load
from netsim.core.errors import EngineError
from netsim.core.messages import message
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.results.build import build_result
from netsim.results.findings import collect_findings
from netsim.results.io import load_result
from netsim.results.metrics.connection_limits import add_response_time_to_think_time
from netsim.results.records.run_record import RunRecord
from netsim.results.result import ResultData
from netsim.results.schema.manifest import RunCommand
from netsim.results.schema.summary import Summary
from netsim.results.thresholds.evaluate import (
    check_threshold_resources,
    reevaluate_matrix_thresholds,
)
from netsim.scenario.schema.root import Scenario
from netsim.simulation.runner.run import (
    catch_first_ctrl_c,
    run_replications,
    select_and_compile_engine,
)
from netsim.simulation.runner.stopping import StoppingRule, build_stopping_rule

#: The fraction of the total time that the runs take if advice trials follow them.
PROGRESS_BAR_FRACTION_BEFORE_ADVICE = 0.5
#: The fraction of the total time that the failure matrix takes.
PROGRESS_BAR_FRACTION_OF_MATRIX = 0.5
#: The number of advice trials is not known in advance, so each one shrinks the remaining part of
#: the progress bar by this factor.
_REMAINING_PROGRESS_DECAY_PER_TRIAL = 0.85


@dataclass(frozen=True, kw_only=True)
class Stopping:
    """A rule that adds runs until the results are precise enough.

    A field that is None defaults to the scenario's setting.

    Attributes:
        precision: The target half-width of the 95% confidence intervals of each workload's
            throughput, mean latency and p99 latency, as a fraction of the value.
        max_runs: The maximum number of runs.
        max_time_s: The wall-clock time after which no more runs are started.
        allow_early_stop: Whether a large scenario may get fewer or shorter runs if these decide all
            thresholds. This never happens if the number of runs, a precision or a baseline is set.
    """

    precision: float | None = None
    max_runs: int | None = None
    max_time_s: float | None = None
    allow_early_stop: bool = True


@dataclass(frozen=True, kw_only=True)
class Execution:
    """Where the runs are simulated. This never affects the results.

    Attributes:
        jobs: The number of simulations that run at the same time on this machine. With 0, it is
            `$NETSIM_JOBS`, or else the number of cores, as far as memory allows. A sweep uses
            processes, and everything else uses threads.
        dask_address: The address of a Dask scheduler whose workers are used instead.
    """

    jobs: int = 0
    dask_address: str | None = None


@dataclass(frozen=True, kw_only=True)
class ProgressCallbacks:
    """Functions that are called while a simulation is in progress.

    They can be called from a worker thread.

    Attributes:
        on_progress: Receives the fraction of the work that is done, from 0 to 1.
        on_compile: Receives the fraction of the engine that is compiled and the estimated seconds
            left. The engine is compiled only on first use.
        on_forecast: Receives the estimated total time in seconds before the first run starts.
    """

    on_progress: Callable[[float], None] | None = None
    on_compile: Callable[[float, float], None] | None = None
    on_forecast: Callable[[float], None] | None = None


def resolve_advice_level(name: str | None) -> AdviceLevel:
    """Validate the name of an advice level, which sets how much effort goes into recommendations.

    If no name is given, the environment variable `NETSIM_ADVICE` is used. The default is `quick`.

    Raises:
        EngineError: There is no such level.
    """
    name = name or os.environ.get("NETSIM_ADVICE") or "quick"
    for level in ADVICE_LEVELS:
        if name == level:
            return level
    raise EngineError(f'unknown advice level "{name}": use none, quick or full')


def run(
    scenario: Scenario | Model | str | os.PathLike[str],
    *,
    seed: int | None = None,
    runs: int | None = None,
    engine: str = "auto",
    advice: str | None = None,
    failure_matrix: bool = True,
    baseline: ResultData | str | os.PathLike[str] | None = None,
    stopping: Stopping | None = None,
    execution: Execution | None = None,
    progress: ProgressCallbacks | None = None,
) -> ResultData:
    """Simulate a scenario. `netsim.run` documents the arguments and exceptions.

    In addition to what `netsim.run` accepts, `scenario` can be a model that is already built.
    """
    stopping, execution = stopping or Stopping(), execution or Execution()
    progress = progress or ProgressCallbacks()
    level = resolve_advice_level(advice)
    if isinstance(baseline, (str, os.PathLike)):
        baseline = load_result(baseline)
    if isinstance(scenario, (str, os.PathLike)):
        scenario = load(scenario)
    model = scenario if isinstance(scenario, Model) else build_model(scenario)
    scenario = model.scenario
    seed = scenario.seed if seed is None else seed
    rule = build_stopping_rule(
        scenario, runs, stopping.precision, stopping.max_runs, stopping.max_time_s
    )
    check_threshold_resources(model)
    local_jobs = None if execution.dask_address else execution.jobs
    work, cost = select_and_compile_engine(
        model, engine, seed, rule.planned_runs, local_jobs, progress.on_compile
    )

    matrix_start = 1 - PROGRESS_BAR_FRACTION_OF_MATRIX * (failure_matrix and level != "none")
    run_fraction = 1.0 if level == "none" else PROGRESS_BAR_FRACTION_BEFORE_ADVICE * matrix_start
    on_progress = progress.on_progress or (lambda fraction: None)
    is_fixed = runs or stopping.precision or baseline or not stopping.allow_early_stop
    early_stops = [] if is_fixed or work.engine == "flow" else plan_early_stops(model)
    if progress.on_forecast is not None:
        progress.on_forecast(cost.total_time_s(rule.planned_runs, work.threads) / run_fraction)
    started_at_s = time.perf_counter()
    attempts: list[tuple[Model, StoppingRule]] = [(each.model, each) for each in early_stops]
    for model, rule in attempts or [(model, rule)]:  # noqa: B020
        records, interrupted = run_replications(
            work._replace(model=model),
            rule,
            execution.dask_address,
            progress.on_progress and (lambda fraction: on_progress(fraction * run_fraction)),
        )
        if interrupted or rule.stop_reason:
            break
    scenario, wall_s = model.scenario, time.perf_counter() - started_at_s
    result = build_result(model, records, work.engine, wall_s, baseline=baseline)
    completed = CompletedSimulation(scenario, model, records, work.engine, work.threads)
    summary, is_summary_complete = _build_summary_unless_interrupted(
        completed,
        "none" if interrupted else level,
        lambda trials: on_progress(
            matrix_start
            - (matrix_start - run_fraction) * _REMAINING_PROGRESS_DECAY_PER_TRIAL**trials
        ),
    )
    if matrix_start < 1:
        with catch_first_ctrl_c() as flag:
            summary = add_failure_matrix(
                summary,
                completed,
                level,
                lambda: interrupted or not is_summary_complete or flag.is_set(),
                lambda done: on_progress(matrix_start + (1 - matrix_start) * done),
            )

    warnings = []
    if interrupted:
        warnings.append(
            message("run_warning.interrupted", completed=len(records), planned=rule.planned_runs)
        )
    else:
        on_progress(1.0)
    if not is_summary_complete:
        warnings.append(message("run_warning.advice_interrupted"))
    measured_model = add_response_time_to_think_time(model, result.workload_metrics)
    result = result.model_copy(
        update={"findings": collect_findings(measured_model, [*warnings, *result.warnings])}
    )
    summary = summary.model_copy(update={"not_modelled": scenario.not_modeled})
    overrides = scenario.overrides
    is_cut_short = early_stops and (interrupted or rule.stop_reason)
    command = RunCommand(
        file=scenario.source,
        set=dict(overrides.set),
        add=dict(overrides.add),
        load=None if overrides.load == 1 else f"{overrides.load:.9g}x",
        nodes=overrides.nodes,
        seed=seed,
        runs=None if is_cut_short else rule.planned_runs if interrupted else len(records),
        engine=work.engine if engine == "auto" and scenario.load else engine,
        advice=level,
        failure_matrix=failure_matrix,
        ignore_limits=scenario.ignores_limits,
    )
    manifest = result.manifest.model_copy(
        update={
            "interrupted": interrupted,
            "command": command,
            "precision": None if interrupted else rule.build_report(),
        }
    )
    thresholds = reevaluate_matrix_thresholds(scenario, result.thresholds, summary)
    update = {"summary": summary, "manifest": manifest, "thresholds": thresholds}
    return result.model_copy(update=update).with_verdict()


def summarize_single_run(model: Model, record: RunRecord, engine: str, wall_s: float) -> ResultData:
    """Build the result of a single run, without the capacity search and recommendations.

    Those need further simulations, which a run driven by user code does not allow. `engine` is the
    name of the simulation engine, and `wall_s` the real time that the run took.
    """
    result = build_result(model, [record], engine, wall_s)
    completed = CompletedSimulation(model.scenario, model, [record], engine)
    summary = build_capacity_and_advice_summary(completed, "none", lambda: False)
    summary = summary.model_copy(update={"not_modelled": model.scenario.not_modeled})
    return result.model_copy(update={"summary": summary}).with_verdict()


def _build_summary_unless_interrupted(
    completed: CompletedSimulation, level: AdviceLevel, on_trial: Callable[[int], None]
) -> tuple[Summary, bool]:
    """Build the summary of a result, and return it with a flag that says whether it is complete.

    The summary needs extra simulations. If the user interrupts them with Ctrl-C, the flag is False
    and the summary is based only on the original runs.
    """
    with catch_first_ctrl_c() as flag:
        summary = build_capacity_and_advice_summary(completed, level, flag.is_set, on_trial)
        is_complete = not flag.is_set()
    if not is_complete:
        summary = build_capacity_and_advice_summary(completed, "none", lambda: False)
    return summary, is_complete
