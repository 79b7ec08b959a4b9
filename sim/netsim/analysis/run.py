"""Simulate a scenario from start to finish: the runs, their statistics and the advice."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from decimal import Decimal
from functools import cache

from netsim.analysis.advice.advise import (
    ADVICE_LEVELS,
    AdviceLevel,
    CompletedSimulation,
    build_capacity_and_advice_summary,
)
from netsim.analysis.advice.placement_range import list_placement_warnings
from netsim.analysis.early_stopping import build_rule_that_adds_runs, build_verdict_rules
from netsim.analysis.experiment.run_length import find_feedback_period_ps
from netsim.analysis.experiment.steady_state import has_constant_load
from netsim.analysis.failure_matrix.build import count_useful_worker_processes, start_failure_matrix
from netsim.analysis.first_estimate import FirstEstimate, estimate_capacity
from netsim.analysis.follow_up import follow_up
from netsim.analysis.loading import InputFiles, load
from netsim.analysis.progress import ProgressTracker
from netsim.core.errors import EngineError
from netsim.core.messages import Message, message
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
from netsim.results.thresholds.saturation import judge_peak_load
from netsim.scenario.schema.root import Scenario
from netsim.simulation.runner.run import (
    catch_first_ctrl_c,
    run_replications,
    select_and_compile_engine,
)
from netsim.simulation.runner.stopping import StoppingRule, build_stopping_rule
from netsim.simulation.runner.threads import ThreadPool


@dataclass(frozen=True, kw_only=True)
class Stopping:
    """A rule that adds runs until the results are precise enough.

    A field that is None defaults to the scenario's setting.

    Attributes:
        precision: The target half-width of the 95% confidence intervals of each workload's
            throughput, mean latency and p99 latency, as a fraction of the value.
        max_runs: The maximum number of runs.
        max_time_s: The wall-clock time after which no more runs are started.
        allow_early_stop: Whether a scenario may get fewer, shorter or more runs to decide its
            thresholds. This never happens if the number of runs, a precision or a baseline is set.
        until_decided: Whether the number of runs is only a minimum. An inconclusive verdict then
            gets more or longer runs, as far as these are cheap, at any advice level.
    """

    precision: float | None = None
    max_runs: int | None = None
    max_time_s: float | None = None
    allow_early_stop: bool = True
    until_decided: bool = False


@dataclass(frozen=True, kw_only=True)
class Execution:
    """Where the runs are simulated. This never affects the results.

    Attributes:
        jobs: The number of simulations that run at the same time on this machine. With 0, it is
            `$NETSIM_JOBS`, or else the number of cores, as far as memory allows. A sweep uses
            processes, and everything else uses threads.
        dask_address: The address of a Dask scheduler whose workers are used instead.
        may_fork: Whether the failure matrix of a small swarm may run in forked processes, which is
            faster than threads. This needs Linux, and is unsafe if the program has threads of its
            own that hold locks. The `netsim` command allows it.
    """

    jobs: int = 0
    dask_address: str | None = None
    may_fork: bool = False


@dataclass(frozen=True, kw_only=True)
class ProgressCallbacks:
    """Functions that are called while a simulation is in progress.

    They can be called from a worker thread.

    Attributes:
        on_progress: Receives the fraction of the work that is done, from 0 to 1.
        on_compile: Receives the fraction of the engine that is compiled and the estimated seconds
            left. The engine is compiled only on first use.
        on_forecast: Receives the estimated total time in seconds before the first run starts.
        on_partial_result: Receives the result so far: once after the runs, and again with its
            `summary.capacity` as soon as that is known. Later steps only add to the summary.
        on_estimate: Receives the demand model's figures before anything is simulated.
    """

    on_progress: Callable[[float], None] | None = None
    on_compile: Callable[[float, float], None] | None = None
    on_forecast: Callable[[float], None] | None = None
    on_partial_result: Callable[[ResultData], None] | None = None
    on_estimate: Callable[[FirstEstimate], None] | None = None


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
    scenario: Scenario | Model | InputFiles,
    *,
    seed: int | None = None,
    runs: int | None = None,
    first_run: int = 1,
    engine: str = "auto",
    advice: str | None = None,
    failure_matrix: bool | None = None,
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
    if first_run < 1:
        raise EngineError(f"runs are numbered from 1, so the first run cannot be {first_run}")
    if isinstance(baseline, (str, os.PathLike)):
        baseline = load_result(baseline)
    if not isinstance(scenario, (Scenario, Model)):
        scenario = load(scenario)
    model = scenario if isinstance(scenario, Model) else build_model(scenario)
    scenario = model.scenario
    seed = scenario.seed if seed is None else seed
    rule = build_stopping_rule(
        scenario, runs, stopping.precision, stopping.max_runs, stopping.max_time_s
    )
    check_threshold_resources(model)
    if progress.on_estimate and level != "none" and (estimate := estimate_capacity(model)):
        progress.on_estimate(estimate)
    local_jobs = None if execution.dask_address else execution.jobs
    work, cost = select_and_compile_engine(
        model, engine, seed, rule.planned_runs, local_jobs, progress.on_compile
    )

    is_fixed = runs or stopping.precision or baseline or not stopping.allow_early_stop
    is_fixed = is_fixed or work.engine == "flow"
    rules = [] if is_fixed else build_verdict_rules(model, may_add_runs=level != "none")
    if stopping.until_decided and not rule.target_precision and work.engine != "flow":
        rules = [build_rule_that_adds_runs(model, rule.planned_runs)]
    attempts: list[tuple[Model, StoppingRule]] = [(each.model, each) for each in rules]
    attempts = attempts or [(model, rule)]
    has_matrix = level != "none" if failure_matrix is None else failure_matrix
    tracker = ProgressTracker(
        scenario, cost, progress.on_progress, advice=level != "none", matrix=has_matrix
    )
    with ThreadPool(work.threads, execution.dask_address) as pool:
        started_at_s = time.perf_counter()
        for model, rule in attempts:
            tracker.set_expected_runs(model.scenario, rule.planned_runs)
            if progress.on_forecast is not None and rule is attempts[0][1]:
                progress.on_forecast(tracker.estimate_total_s(work.threads))
            job = work._replace(model=model, first_replication=first_run - 1)
            records, interrupted = run_replications(job, rule, pool, tracker.report_run_progress)
            if interrupted or rule.stop_reason:
                break
    scenario, wall_s = model.scenario, time.perf_counter() - started_at_s
    overrides = scenario.overrides
    is_cut_short = rules and rule.target_precision and (interrupted or rule.stop_reason)
    command = RunCommand(
        file=scenario.source,
        merged_files=scenario.merged_files,
        set=dict(overrides.set),
        add=dict(overrides.add),
        load=None if overrides.load == 1 else f"{Decimal(repr(overrides.load)).normalize():f}x",
        nodes=overrides.nodes,
        seed=seed,
        runs=None if is_cut_short else rule.planned_runs if interrupted else len(records),
        first_run=first_run,
        engine=work.engine if engine == "auto" and scenario.workloads else engine,
        advice=level,
        failure_matrix=failure_matrix,
        ignore_limits=scenario.ignores_limits,
    )
    precision = None if interrupted else rule.build_report()
    update = {"interrupted": interrupted, "command": command, "precision": precision}

    @cache  # The first call takes a while, so it comes after the failure matrix has started.
    def get_result() -> ResultData:
        result = build_result(model, records, work.engine, wall_s, baseline=baseline)
        if (level != "none" or stopping.until_decided) and not interrupted:
            result = follow_up(result, completed, pool, first_run)
        return result.model_copy(update={"manifest": result.manifest.model_copy(update=update)})

    def show(summary: Summary | None) -> None:
        result = get_result()
        if level != "none" and not interrupted and progress.on_partial_result:
            summary = summary or build_capacity_and_advice_summary(completed, "none", lambda: False)
            progress.on_partial_result(_complete_result(model, result, summary, []))

    with ThreadPool(work.threads, execution.dask_address) as pool:
        completed = CompletedSimulation(scenario, model, records, work.engine, pool)
        may_fork = execution.may_fork and not (interrupted or execution.dask_address)
        processes = count_useful_worker_processes(completed, work.threads) if may_fork else 0
        summary, is_summary_complete = _analyze(
            completed, command, tracker, show, processes, is_interrupted=interrupted
        )
        result = get_result()  # Its longer runs need the pool.
    skipped = message("run_warning.advice_interrupted", has_capacity=summary.capacity is not None)
    warnings = [] if is_summary_complete else [skipped]
    if interrupted:
        planned = rule.planned_runs
        warnings = [message("run_warning.interrupted", completed=len(records), planned=planned)]
    else:
        tracker.finish()
    return _complete_result(model, result, summary, warnings)


def _analyze(
    completed: CompletedSimulation,
    command: RunCommand,
    tracker: ProgressTracker,
    show: Callable[[Summary | None], None],
    processes: int,
    *,
    is_interrupted: bool,
) -> tuple[Summary, bool]:
    """Find the maximum load, recommended changes and the impact of node failures and updates.

    The failure matrix starts once the maximum load is known. If it has `processes` of its own, it
    starts at once, because they get only the CPU time that the search leaves. `show` is called with
    None before the search, and with the summary so far once the maximum load is known.

    Returns:
        The result's summary, and whether the search for the maximum load and for changes ran to
        its end. If Ctrl-C interrupted it, the summary has no recommendations, and a maximum load
        only if that was already found.
    """
    level = resolve_advice_level(command.advice)
    finish_matrix: list[Callable[[Summary], Summary]] = []
    with_capacity: list[Summary] = []

    def start_matrix(failing_workloads: Sequence[str] = (), processes: int = 0) -> None:
        if command.has_failure_matrix and not finish_matrix:
            matrix = start_failure_matrix(
                completed,
                level,
                should_stop,
                tracker.report_failure_matrix_progress,
                failing_workloads,
                processes=processes,
            )
            finish_matrix.append(stack.enter_context(matrix))

    def show_capacity_and_start_matrix(summary: Summary) -> None:
        if not should_stop():
            with_capacity.append(summary)
            show(summary)
            start_matrix()

    def should_stop() -> bool:
        return is_interrupted or flag.is_set()

    with catch_first_ctrl_c() as flag, ExitStack() as stack:
        if processes:
            start_matrix(processes=processes)
        # The search may still question the verdict on a load that varies, or that could collapse.
        is_final = has_constant_load(completed.scenario)
        if is_final and not find_feedback_period_ps(completed.scenario, completed.records[0]):
            show(None)
        summary = build_capacity_and_advice_summary(
            completed,
            "none" if is_interrupted else level,
            flag.is_set,
            tracker.report_trial_count,
            show_capacity_and_start_matrix,
        )
        is_complete = not flag.is_set()
        if not is_complete and with_capacity:
            summary = with_capacity[0]
        elif not is_complete:
            summary = build_capacity_and_advice_summary(completed, "none", lambda: False)
        tracker.finish_trials()
        if summary.failing_workloads:  # A matrix that has started includes them.
            stack.close()
            finish_matrix.clear()
        start_matrix(summary.failing_workloads)
        return finish_matrix[0](summary) if finish_matrix else summary, is_complete


def _complete_result(
    model: Model, result: ResultData, summary: Summary, warnings: Sequence[Message]
) -> ResultData:
    """Return the result of the runs with its summary, further warnings and final verdict."""
    scenario = model.scenario
    measured_model = add_response_time_to_think_time(model, result.workload_metrics)
    checks = reevaluate_matrix_thresholds(scenario, result.thresholds, summary)
    is_constant = has_constant_load(scenario)
    checks = [*checks, *judge_peak_load(scenario, summary, result.status, is_constant=is_constant)]
    warnings = [*warnings, *list_placement_warnings(summary)]
    update = {
        "findings": collect_findings(measured_model, [*warnings, *result.warnings]),
        "summary": summary.model_copy(update={"not_modeled": scenario.not_modeled}),
        "thresholds": checks,
    }
    return result.model_copy(update=update).with_verdict()


def summarize_single_run(model: Model, record: RunRecord, engine: str, wall_s: float) -> ResultData:
    """Build the result of a single run, without the capacity search and recommendations.

    Those need further simulations, which a run driven by user code does not allow. `engine` is the
    name of the simulation engine, and `wall_s` the real time that the run took.
    """
    result = build_result(model, [record], engine, wall_s)
    completed = CompletedSimulation(model.scenario, model, [record], engine)
    summary = build_capacity_and_advice_summary(completed, "none", lambda: False)
    summary = summary.model_copy(update={"not_modeled": model.scenario.not_modeled})
    return result.model_copy(update={"summary": summary}).with_verdict()
