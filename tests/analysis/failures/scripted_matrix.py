"""A failure matrix whose runs are made up: 200 req/s for 100 s, with the event at 20 s."""

from __future__ import annotations

from collections.abc import Callable
from copy import copy
from dataclasses import replace
from functools import cache
from typing import Any, NamedTuple

from netsim.analysis.experiment.case import Case, Extent
from netsim.analysis.experiment.effort import Budget
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Event, Experiment
from netsim.analysis.experiment.judging import judge_runs
from netsim.analysis.experiment.needs import Need
from netsim.analysis.experiment.observation import CaseRun
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.analysis.failures.doubts import DoubtLedger
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.refinement import MatrixRefinement
from netsim.analysis.failures.series import CaseSeries
from netsim.results.impact.outcome import ClientImpact, measure_client_impact
from netsim.results.records.recovery_steps import RecoveryStep, Repair
from netsim.results.records.run_record import RecoveryOutcome, RunRecord
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.thresholds import ThresholdResult
from tests.analysis.experiments import allow
from tests.analysis.failures.scenarios import load_timed_shop
from tests.results import made_up


class Errors(NamedTuple):
    """A share of the requests fails for a time after the event. With 80 s, that never ends."""

    for_s: float = 0
    share: float = 1
    outcome: Outcome = Outcome.RECOVERS
    step: RecoveryStep | None = None


@cache
def _measure(errors: Errors) -> tuple[RunRecord, ClientImpact]:
    recovered_s = 10 if errors.outcome is Outcome.RECOVERS else None
    record = made_up.make_run(
        made_up.make_outage(20, 20 + errors.for_s, errors.share),
        failovers=[made_up.make_event(20, recovered_s)],
        outcomes=[RecoveryOutcome(errors.outcome)],
        repairs=[Repair((errors.step,))] if errors.step else [],
    )
    return record, measure_client_impact(record, 0)


def make_case_run(experiment: Experiment, errors: Errors, index: int = 0) -> CaseRun:
    record, impact = _measure(errors)
    scenario = experiment.case.add_to(experiment.observed, 20 * made_up.S)
    record = replace(record, replication=index)
    return CaseRun(scenario, record, impact, experiment.case, experiment.event.extent.load_share)


class ScriptedRunner(Runner):
    """Takes each run of an event from `script`, by its case and index. It costs 1 s of work."""

    script: Callable[[Case, int], Errors] = staticmethod(lambda *_: Errors(3))
    #: If given, it replaces the script in runs with a share of the load.
    light_script: Callable[[Case, int], Errors] | None = None
    no_fault: RunRecord | None = None

    def decide(self, experiment: Experiment, rule: StoppingRule | None = None) -> Evidence:
        self.runs += 1
        self.count_work(1)
        if not isinstance(experiment.event, Event):
            record = self.no_fault or made_up.make_busy_run()
            return judge_runs(experiment, self.models.get(experiment.build()), [record])
        indexes = range(rule.runs if rule else 1)
        script = (experiment.event.extent.load_share < 1 and self.light_script) or self.script
        runs = [make_case_run(experiment, script(experiment.case, k), k) for k in indexes]
        return Evidence(experiment, [], case_runs=runs)


def make_base(values: dict[str, str]) -> Experiment:
    load = {"load.users.rate": "200/s", "duration": "100s"}
    return Experiment(load_timed_shop(load | values))


@cache
def _screen(values: tuple[tuple[str, str], ...], *, only_updates: bool) -> FailureMatrix:
    runner = ScriptedRunner(allowances=allow(screened_tasks=0))
    base = make_base(dict(values))
    return FailureMatrix(runner, base, runner.decide(base), only_updates=only_updates)


def screen(
    values: dict[str, str] | None = None,
    script: Callable[[Case, int], Errors] | None = None,
    *,
    only_updates: bool = False,
    budget: Budget | None = None,
    **allowances: Any,
) -> FailureMatrix:
    """Return the matrix of the shop without any runs. The first run of each case costs 1 s."""
    matrix = copy(_screen(tuple((values or {}).items()), only_updates=only_updates))
    matrix.series = [replace(each, work_s=1) for each in matrix.series]
    matrix.runner = ScriptedRunner(allowances=allow(**allowances), budget=budget)
    matrix.ledger, matrix.stand_ins = DoubtLedger(), {}
    if script:
        matrix.runner.script = script
    return matrix


def refine(matrix: FailureMatrix, last_need: Need = Need.DETAIL) -> None:
    """Let the scheduler improve the rows, as an answer does."""
    figures = MatrixRefinement(matrix).figures
    matrix.runner.scheduler.run(lambda: figures, last_need)


def find_series(matrix: FailureMatrix, target: str) -> CaseSeries:
    return next(each for each in matrix.series if each.case.description.target == target)


def add_runs(
    series: CaseSeries,
    *errors: Errors,
    load_share: float = 1,
    after: list[ThresholdResult] | None = None,
) -> CaseSeries:
    """Give a case some runs. `after` are the checks of the state that they leave."""
    experiment = series.peak.during(series.case, Extent(load_share))
    runs = [make_case_run(experiment, each, index) for index, each in enumerate(errors)]
    tail = Evidence(experiment, after) if after else None
    series.add(Evidence(experiment, [], case_runs=runs, tail=tail))
    return series


def predict_utilization(series: CaseSeries, utilization: float, resource: str = "") -> CaseSeries:
    """Return a copy of a case for which screening expects another peak."""
    update = {"utilization": utilization, "busiest_resource": resource or None}
    screening = series.prediction.screening.model_copy(update=update)
    return replace(series, prediction=series.prediction._replace(screening=screening))
