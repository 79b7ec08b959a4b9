"""Simulate a scenario in full: the verdict, the max load, failures and recommendations."""

from __future__ import annotations

import math
import os
import time
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

from netsim.analysis.answer.capacity_range import CAPACITY_RANGE
from netsim.analysis.answer.failure_guesses import apply_failure_guess
from netsim.analysis.answer.figures import FIGURES
from netsim.analysis.answer.guesses import GUESSES
from netsim.analysis.answer.incident import replay_incident, select_incident_steps
from netsim.analysis.answer.plan import Agenda, select_steps
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.answer.thresholds import THRESHOLDS
from netsim.analysis.answer.verdict_summary import summarize_verdict
from netsim.analysis.experiment.effort import plan_budget, read_effort
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.judging import judge_runs, list_reported_checks
from netsim.analysis.experiment.replay import describe_command
from netsim.analysis.experiment.runner import Execution, open_runner
from netsim.analysis.experiment.stopping import Stopping, read_stopping_rule
from netsim.analysis.failures.selection import is_incident, parse_event_pattern
from netsim.analysis.first_estimate import estimate_capacity
from netsim.analysis.inputs.loading import InputFiles, load
from netsim.analysis.progress import ProgressCallbacks, ProgressTracker
from netsim.core.errors import EngineError, Interrupted, TimeLimitError
from netsim.core.interrupt import stop_promptly
from netsim.core.messages import Message, message
from netsim.core.missing_parts import collect_missing_parts, list_missing_parts
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.results.build import build_result
from netsim.results.findings import collect_run_findings
from netsim.results.io import load_result
from netsim.results.records.run_record import RunRecord
from netsim.results.result import ResultData
from netsim.results.schema.manifest import RunCommand, Totals
from netsim.results.thresholds.evaluate import check_threshold_resources
from netsim.scenario.assumptions import Unknown
from netsim.scenario.schema.root import Scenario
from netsim.scenario.unknowns import list_unknowns
from netsim.simulation.runner.engines import select_and_compile_engine
from netsim.simulation.runner.work import RunSize, load_unit_costs

#: The limits, the demand and the size of a run are each calculated once before the first run.
CALCULATIONS_BEFORE_RUNS = 3


@collect_missing_parts()
def run(scenario: Scenario | Model | InputFiles, **options: Any) -> ResultData:
    """Simulate a scenario. `options` are the arguments of `open_run`."""
    with open_run(scenario, **options) as opened:
        return opened.run_steps()


@contextmanager
def open_run(
    scenario: Scenario | Model | InputFiles,
    *,
    seed: int | None = None,
    runs: int | None = None,
    first_run: int = 1,
    engine: str = "auto",
    effort: str | None = None,
    failure_matrix: bool | None = None,
    events: Sequence[str] = (),
    baseline: ResultData | str | os.PathLike[str] | None = None,
    stopping: Stopping | None = None,
    execution: Execution | None = None,
    progress: ProgressCallbacks | None = None,
    tries_changes: bool = True,
) -> Iterator[OpenRun]:
    """Prepare to simulate a scenario. `netsim.run` documents the arguments and exceptions.

    In addition to what `netsim.run` accepts, `scenario` can be a model that is already built.
    Without `tries_changes`, the result has no recommendations.
    """
    started_at_s = time.monotonic()
    execution = execution or Execution()
    progress = progress or ProgressCallbacks()
    stopping = stopping or Stopping()
    level = read_effort(effort)
    model = _load_model(scenario)
    incidents = [text for text in events if is_incident(text, model)]
    patterns = [parse_event_pattern(text, model) for text in events if text not in incidents]
    if incidents and (patterns or failure_matrix):
        raise EngineError(
            f"--event {incidents[0]} replays an incident, which has no failure matrix; "
            "ask for its rows in a second command"
        )
    if incidents:
        model = build_model(replay_incident(model, incidents))
    if patterns and failure_matrix is False:
        raise EngineError("--event selects rows of the failure matrix, so that cannot be left out")
    failure_matrix = bool(patterns) or failure_matrix
    if first_run < 1:
        raise EngineError(f"runs are numbered from 1, so the first run cannot be {first_run}")
    if isinstance(baseline, (str, os.PathLike)):
        baseline = load_result(baseline)
    base = Experiment(model.scenario, first_run=first_run - 1, baseline=baseline)
    unknowns = list_unknowns(model.scenario)
    if runs is None and stopping == Stopping() and _has_nothing_to_judge(model.scenario, unknowns):
        runs = 1
    planned = read_stopping_rule(model.scenario, runs, stopping).runs
    seeks_max_load = level != "verdict" and not incidents
    if progress.on_estimate and seeks_max_load and set(unknowns) <= {"load"}:
        estimate = estimate_capacity(model)
        if estimate:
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
        effort=level,
        failure_matrix=failure_matrix,
        events=tuple(events),
    )
    budget = plan_budget(level, cost.run_size)
    execution = replace(execution, jobs=workers)
    with open_runner(execution, command.seed, chosen, budget=budget) as runner:
        runner.models.add(model)
        with stop_promptly(runner.stop):
            runner.count_work(load_unit_costs()["startup_s"])
            runner.count_calculations(model, CALCULATIONS_BEFORE_RUNS)
            rule = runner.choose_rule(base, runs, stopping, is_plain=level == "verdict")
            run_size = _shorten(cost.run_size, runner.shorten(base, rule))
        runner.executor.call_time_s = run_size.work_s
        answer = Answer(
            runner, base, run_size, rule, bool(failure_matrix), patterns, progress.on_row
        )
        steps = select_steps(
            failure_matrix=failure_matrix, unknowns=unknowns, tries_changes=tries_changes
        )
        if incidents:
            steps = select_incident_steps(tries_changes=tries_changes)
        deadline_s = started_at_s + (stopping.max_time_s or math.inf)
        yield OpenRun(answer, command, steps, progress, deadline_s)


def _has_nothing_to_judge(scenario: Scenario, unknowns: Collection[Unknown]) -> bool:
    """Return whether no report will show a figure of the scenario's own runs."""
    is_asked = scenario.thresholds or scenario.has_task_changes or scenario.precision
    return {"load", "cpu"} <= set(unknowns) and not (
        is_asked or "runs" in scenario.model_fields_set
    )


def _shorten(size: RunSize, short: Experiment | None) -> RunSize:
    """Return the size of the first run, which is shorter than the scenario's if that is large."""
    if short is None or short.period is None:
        return size
    length_s = sum(short.period) / PS_PER_S
    return size._replace(events=size.events_per_s * length_s, length_s=length_s)


def _load_model(source: Scenario | Model | InputFiles) -> Model:
    if not isinstance(source, Model):
        source = build_model(source if isinstance(source, Scenario) else load(source))
    check_threshold_resources(source)
    return source


class OpenRun:
    """Runs the steps of an answer, and builds its result at any time after the first of them.

    Its runner stays open, so that a comparison can add runs.
    """

    def __init__(
        self,
        answer: Answer,
        command: RunCommand,
        steps: Sequence[Step],
        progress: ProgressCallbacks,
        deadline_s: float = math.inf,
    ) -> None:
        self.answer = answer
        self._deadline_s = deadline_s
        self._is_timed_out = False
        self._command = command
        self._has_shown_runs = False
        self._steps = steps
        self._progress = progress
        self._started_at_s = time.perf_counter()
        self._own_result: ResultData | None = None

    def run_steps(self) -> ResultData:
        """Run the steps, and show each early part of the result. Ctrl-C keeps what is finished."""
        answer = self.answer
        runner = answer.runner
        rule = answer.rule
        verdict_s = (rule.runs if rule.needs_all_runs else rule.min_runs) * answer.run_size.work_s
        tracker = ProgressTracker(self._progress, runner.scheduler, verdict_s)
        runner.on_progress = tracker.update
        runner.scheduler.on_award = lambda figure: tracker.begin(figure.name)
        tracker.report_forecast()
        is_interrupted = runner.stop
        runner.stop = lambda: is_interrupted() or self._is_time_up()
        answer.on_max_load = self._show_partial_result
        agenda = Agenda(answer, self._steps, self._finish_step)
        try:
            with stop_promptly(runner.stop):
                agenda.run()
        except Interrupted:
            steps_left = agenda.list_open_steps()
            if self._is_time_up() and not is_interrupted():
                return self._build_timed_out(steps_left)
            lacking = (step for step in steps_left if not answer.verdict or step.is_needed(answer))
            return self.build_incomplete(next(lacking, FIGURES))
        tracker.finish()
        return self.build()

    def _finish_step(self, step: Step) -> None:
        if step is THRESHOLDS:
            self.finish_own_runs()
        is_final_range = step is CAPACITY_RANGE and self.answer.summary.range_per_s
        # A needless step is asked again whenever the answer changes.
        is_first = step is GUESSES and not (self._has_shown_runs or self.answer.version[0])
        self._has_shown_runs |= is_first
        if is_first or is_final_range:
            self._show_partial_result()

    def _show_partial_result(self) -> None:
        show = self._progress.on_partial_result
        is_followed = CAPACITY_RANGE in self._steps and self.answer.runner.scheduler.budget_s
        if show and is_followed and not self.answer.runner.stop():
            show(self.build(has_matrix=False))

    def _is_time_up(self) -> bool:
        # The runs for a precision end by themselves, and keep their first batch.
        is_waiting = self.answer.rule.precision and not self.answer.verdict
        return time.monotonic() > self._deadline_s and not is_waiting

    def replace_own_runs(self, evidence: Evidence) -> None:
        """Take the figures and checks of the scenario itself from further runs."""
        self.answer.verdict[0] = evidence
        self._own_result = None

    def finish_own_runs(self) -> ResultData:
        """Return the part of the result that the scenario's own runs give. It is built once."""
        if self._own_result is None:
            metrics = self.answer.original.metrics
            assert metrics is not None
            wall_s = time.perf_counter() - self._started_at_s
            self._own_result = build_result(metrics, [], self.answer.runner.engine, wall_s)
        return self._own_result

    def build_incomplete(self, step: Step = THRESHOLDS) -> ResultData:
        """Return the result after Ctrl-C during a step.

        Raises:
            Interrupted: No run has finished.
        """
        answer = self.answer
        if answer.verdict:
            return self.build(message("run_warning.advice_interrupted", step=step.name))
        finished = self._recall_runs()
        planned = max(answer.rule.runs, finished.runs + 1)
        return self.build(
            message("run_warning.interrupted", completed=finished.runs, planned=planned)
        )

    def _recall_runs(self) -> Evidence:
        answer = self.answer
        answer.verdict.append(answer.runner.recall())
        answer.summary = summarize_verdict(answer.verdict)
        return answer.original

    def _build_timed_out(self, steps_left: Sequence[Step]) -> ResultData:
        """Return what is known when the user's time is up. Without a run, raise an error."""
        answer = self.answer
        try:
            if not answer.verdict:
                self._recall_runs()
        except Interrupted:
            raise TimeLimitError from None
        for step in steps_left:
            if step.is_needed(answer):
                answer.skip(step.name)
        self._is_timed_out = True
        return self.build()

    def build(self, interruption: Message | None = None, *, has_matrix: bool = True) -> ResultData:
        """Return the result so far. Its matrix may be unfinished, unless it is left out."""
        answer = self.answer if has_matrix else replace(self.answer, matrix=None)
        original = answer.original
        assert original.metrics is not None
        result = self.finish_own_runs()
        summary = answer.build_summary().with_sizing(self.answer.sizing)
        warnings = [interruption] if interruption else []
        warnings += result.warnings
        if original.longer:
            duration_s = original.longer.scenario.duration / PS_PER_S
            warnings.append(message("run_warning.followed_up", duration_s=duration_s))
        warnings += _list_full_resources(answer.verdict)
        trials = max(0, answer.runner.runs - original.runs)
        manifest = self._describe_runs()
        manifest |= {"interrupted": interruption is not None, "timed_out": self._is_timed_out}
        checks = list_reported_checks(answer.verdict, summary, answer.redundancy_checks)
        update = {
            "findings": collect_run_findings(original.metrics, warnings),
            "thresholds": apply_failure_guess(answer, checks),
            "manifest": result.manifest.model_copy(update=manifest),
        }
        # This comes last, because the findings and checks above calculate limits too.
        last = {"trials": trials, "missing_parts": list_missing_parts()}
        result = result.model_copy(update={**update, "summary": summary.model_copy(update=last)})
        return result.with_verdict()

    def _describe_runs(self) -> dict[str, object]:
        """Return the fields of the manifest that say what was simulated, and how to repeat it."""
        runner = self.answer.runner
        rule = self.answer.rule
        original = self.answer.original
        precision = rule.describe_precision(original) if original.batches else None
        is_cut_short = rule.early_precision and (precision or not original.batches)
        runs = None if is_cut_short else max(original.runs, rule.runs)
        rows = self.answer.rows
        return {
            "command": self._command.model_copy(update={"runs": runs}),
            "precision": precision,
            "long_runs_reason": runner.long_runs_reason,
            "totals": Totals(runs=runner.runs, events=runner.events),
            "work_s": runner.scheduler.work_s,
            "budget_s": runner.scheduler.budget_s,
            "open_work_s": runner.scheduler.estimate_rest_s(rows.estimate_rest_s() if rows else 0),
        }


def _list_full_resources(verdict: Sequence[Evidence]) -> list[Message]:
    """Return a warning if a resource is full at the current load, although its check passes."""
    checks = (check for each in verdict if not each.experiment.draw for check in each.checks)
    full = [x for x in checks if (x.kind, x.status) == ("capacity", "pass") and x.reason]
    return [message("run_warning.saturated", resource=each.resource) for each in full[:1]]


def summarize_single_run(model: Model, record: RunRecord, engine: str, wall_s: float) -> ResultData:
    """Build the result of a single run, without the capacity search and recommendations.

    Those need further simulations, which a run driven by user code does not allow. `engine` is the
    name of the simulation engine, and `wall_s` the real time that the run took.
    """
    evidence = judge_runs(Experiment(model.scenario), model, [record])
    return summarize_evidence(evidence, engine, wall_s)


def summarize_evidence(
    evidence: Evidence, engine: str, wall_s: float, *, is_judged: bool = True
) -> ResultData:
    """Build a result that has only what the runs of one experiment show.

    Without `is_judged`, it does not say whether the load is sustained.
    """
    assert evidence.metrics is not None
    summary = summarize_verdict([evidence], is_judged=is_judged)
    result = build_result(
        evidence.metrics, list_reported_checks([evidence], summary), engine, wall_s
    )
    return result.model_copy(update={"summary": summary}).with_verdict()
