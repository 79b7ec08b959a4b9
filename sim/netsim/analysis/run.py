"""Simulate a scenario from start to finish: the verdict, the max load, advice and failures."""

from __future__ import annotations

import os
import time
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import cached_property

from netsim.analysis.advice.placement_range import list_placement_warnings
from netsim.analysis.experiment.effort import get_effort
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.judging import judge_runs, list_reported_checks
from netsim.analysis.experiment.replay import describe_command
from netsim.analysis.experiment.runner import Execution, Runner, open_runner
from netsim.analysis.experiment.stopping import Stopping, StoppingRule, read_stopping_rule
from netsim.analysis.first_estimate import estimate_capacity
from netsim.analysis.loading import InputFiles, load
from netsim.analysis.progress import ProgressCallbacks, ProgressTracker
from netsim.analysis.search.summary import Summarizer, summarize_verdict
from netsim.core.errors import EngineError, Interrupted
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.results.build import build_result
from netsim.results.findings import collect_findings
from netsim.results.io import load_result
from netsim.results.records.run_record import RunRecord
from netsim.results.result import ResultData
from netsim.results.schema.manifest import RunCommand
from netsim.results.thresholds.evaluate import check_threshold_resources
from netsim.scenario.schema.root import Scenario
from netsim.simulation.runner.engines import select_and_compile_engine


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
    execution = execution or Execution()
    progress = progress or ProgressCallbacks()
    stopping = stopping or Stopping()
    effort = get_effort(advice)
    model = _load_model(scenario)
    if first_run < 1:
        raise EngineError(f"runs are numbered from 1, so the first run cannot be {first_run}")
    if isinstance(baseline, (str, os.PathLike)):
        baseline = load_result(baseline)
    base = Experiment(model.scenario, first_run=first_run - 1, baseline=baseline)
    planned = read_stopping_rule(model.scenario, runs, stopping).runs
    if progress.on_estimate and effort.level != "none" and (estimate := estimate_capacity(model)):
        progress.on_estimate(estimate)
    jobs = None if execution.dask_address else execution.jobs
    chosen, workers, cost = select_and_compile_engine(
        model, engine, planned, jobs, progress.on_compile
    )
    command = describe_command(
        model.scenario,
        seed=model.scenario.seed if seed is None else seed,
        runs=planned,
        first_run=first_run,
        engine=chosen if engine == "auto" and model.scenario.workloads else engine,
        advice=effort.level,
        failure_matrix=failure_matrix,
    )
    with open_runner(replace(execution, jobs=workers), effort, command.seed, chosen) as runner:
        runner.models.add(model)
        rule = runner.choose_rule(base, runs, stopping)
        first = runner.shorten(base, rule) or base
        steps = ["advice"] * (effort.level != "none") + ["matrix"] * command.has_failure_matrix
        tracker = ProgressTracker(progress.on_progress, cost, first, rule.min_runs, steps)
        runner.on_progress = tracker.add_runs
        runner.setup_fraction = cost.setup_time_fraction
        runner.executor.call_time_s = tracker.run_time_s
        if progress.on_forecast:
            progress.on_forecast(tracker.estimate_total_s(workers))
        return _answer(_Report(runner, rule, command), base, tracker, progress.on_partial_result)


def _answer(
    report: _Report,
    base: Experiment,
    tracker: ProgressTracker,
    show: Callable[[ResultData], None] | None,
) -> ResultData:
    """Fill in each section of the result. Ctrl-C keeps those that are finished."""

    def advise() -> None:
        if report.command.advice != "none":
            report.sections.add_max_load()
            if show:
                show(report.build())
            report.sections.add_recommendations()
            tracker.finish_step()

    try:
        for evidence in report.runner.iter_verdict(base, report.rule):
            report.add(evidence)
        tracker.finish_step()
        if show and report.command.advice != "none":
            show(report.build())
        if report.command.has_failure_matrix:
            report.sections.add_failure_matrix(meanwhile=advise)
            tracker.finish_step()
        else:
            advise()
    except Interrupted:
        return report.build_incomplete()
    return report.build()


def _load_model(source: Scenario | Model | InputFiles) -> Model:
    if not isinstance(source, Model):
        source = build_model(source if isinstance(source, Scenario) else load(source))
    check_threshold_resources(source)
    return source


@dataclass
class _Report:
    """The evidence and the summary so far, and the result that they give."""

    runner: Runner
    rule: StoppingRule
    command: RunCommand
    verdict: list[Evidence] = field(default_factory=list)
    started_at_s: float = field(default_factory=time.perf_counter)

    def add(self, evidence: Evidence) -> None:
        if not self.verdict:
            assert evidence.metrics is not None
            wall_s = time.perf_counter() - self.started_at_s
            self._own_runs = self.runner.runs
            self._result = build_result(evidence.metrics, [], self.runner.engine, wall_s)
        self.verdict.append(evidence)

    @cached_property
    def sections(self) -> Summarizer:
        return Summarizer(self.runner, self.verdict, summarize_verdict(self.verdict))

    def build_incomplete(self) -> ResultData:
        if self.verdict:
            has_capacity = self.sections.summary.capacity is not None
            return self.build(message("run_warning.advice_interrupted", has_capacity=has_capacity))
        self.add(finished := self.runner.recall())
        planned = max(self.rule.runs, finished.runs + 1)
        return self.build(
            message("run_warning.interrupted", completed=finished.runs, planned=planned)
        )

    def build(self, interruption: Message | None = None) -> ResultData:
        original = self.verdict[0]
        summary = self.sections.summary
        result = self._result
        assert original.metrics is not None
        warnings = [
            *filter(None, [interruption]),
            *list_placement_warnings(summary),
            *result.warnings,
        ]
        if original.longer:
            duration_s = original.longer.scenario.duration / PS_PER_S
            warnings.append(message("run_warning.followed_up", duration_s=duration_s))
        precision = self.rule.describe_precision(original) if original.batches else None
        is_cut_short = self.rule.early_precision and (precision or not original.batches)
        runs = None if is_cut_short else max(original.runs, self.rule.runs)
        manifest = {
            "interrupted": interruption is not None,
            "command": self.command.model_copy(update={"runs": runs}),
            "precision": precision,
        }
        update = {
            "findings": collect_findings(original.metrics.measured_model, warnings),
            "summary": summary.model_copy(update={"trials": self.runner.runs - self._own_runs}),
            "thresholds": list_reported_checks(self.verdict, summary),
            "manifest": result.manifest.model_copy(update=manifest),
        }
        return result.model_copy(update=update).with_verdict()


def summarize_single_run(model: Model, record: RunRecord, engine: str, wall_s: float) -> ResultData:
    """Build the result of a single run, without the capacity search and recommendations.

    Those need further simulations, which a run driven by user code does not allow. `engine` is the
    name of the simulation engine, and `wall_s` the real time that the run took.
    """
    evidence = judge_runs(Experiment(model.scenario), model, [record])
    assert evidence.metrics is not None
    summary = summarize_verdict([evidence])
    result = build_result(
        evidence.metrics, list_reported_checks([evidence], summary), engine, wall_s
    )
    return result.model_copy(update={"summary": summary}).with_verdict()
