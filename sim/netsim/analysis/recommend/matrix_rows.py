"""Searches for a change that removes most of the harm of a row of the failure matrix."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from netsim.analysis.experiment.case import Extent, list_managers
from netsim.analysis.experiment.observation import find_worst_run
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import CHANGE, PROBE, RUNS_TO_AVERAGE, StoppingRule
from netsim.analysis.failures.cases import explain_lost_quorum
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.series import CaseSeries, Rows
from netsim.analysis.recommend.candidates import Candidate, iter_recommendations
from netsim.analysis.recommend.catalog import explain_lack_of_change
from netsim.analysis.recommend.change import ScenarioChange
from netsim.analysis.recommend.evasion import only_places
from netsim.analysis.recommend.event_causes import choose_cause_to_fix
from netsim.analysis.recommend.harm import (
    EventImpact,
    build_recommendation,
    iter_event_recommendations,
)
from netsim.analysis.recommend.performance import compare_performance
from netsim.analysis.recommend.search import Attempt
from netsim.analysis.recommend.violations import Misses, create_goal
from netsim.analysis.recommend.worth import is_about_requests, is_worth_recommending
from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import Message, message
from netsim.network.model.rescheduling import can_change_node
from netsim.results.impact.outcome import is_missed
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.summary import Problem, Recommendation
from netsim.scenario.safety import list_risks_of_other_nodes, list_stores_with_local_data

#: A row that recovers needs a change only if it loses the requests of this many seconds.
MIN_OUTAGE_TO_SEEK_FIX_S = 1
#: The worst update needs one from this many failed requests on. Halving fewer is within the noise.
MIN_FAILED_REQUESTS_TO_FIX_UPDATE = 20
#: A cause with a smaller share of the failures does not explain why no change helps a row.
MIN_SHARE_TO_EXPLAIN = 0.25


class RowProblem(NamedTuple):
    """A row of the matrix, and the cause that a change should remove.

    Attributes:
        series: The evidence of the row.
        cause: The cause.
        misses_threshold: Whether the row is beyond the limit of a threshold on the matrix.
    """

    series: CaseSeries
    cause: Cause
    misses_threshold: bool = False

    @property
    def is_outage(self) -> bool:
        """Whether the harm is to requests, and not to queued jobs or sessions."""
        return is_about_requests(self.cause)

    @property
    def is_update(self) -> bool:
        """Whether the event is a rolling update."""
        return self.series.row.kind == "update"

    @property
    def is_external(self) -> bool:
        """Whether the event is the outage of an external service, and the harm ends with it."""
        row = self.series.row
        return row.kind == "external" and not row.is_ongoing

    @property
    def failed(self) -> float:
        """The requests that fail in the row."""
        return self.series.row.failed.value or 0.0

    @property
    def key(self) -> Hashable:
        """A value that problems share if the same changes would be tried for them."""
        cause = self.cause
        if not self.is_outage:
            return cause.code, cause.where
        service = cause.where if cause.where in self.series.peak.system.endpoints else ""
        return self.is_update, cause.code, service

    def describe(self) -> Problem:
        """Return it as an entry of the result, apart from the position of its row."""
        return Problem(
            source="failure_matrix",
            harm=self.series.row.harm,
            cause=self.cause.code,
            subjects=(self.cause.where,),
            is_present=self.misses_threshold,
        )

    def is_minor(self, *, is_first_update: bool) -> bool:
        """Return whether the swarm recovers, and too few requests fail to be worth a change."""
        row = self.series.row
        if self.misses_threshold or (row.may_be_overloaded and not row.doubts):
            return False
        if row.kind == "cold_start":  # No setting avoids the outage itself.
            return row.has_recovered
        min_failed = MIN_OUTAGE_TO_SEEK_FIX_S * self.series.load_rps
        if is_first_update:
            min_failed = min(min_failed, MIN_FAILED_REQUESTS_TO_FIX_UPDATE)
        return (row.has_recovered or row.loses_only_sessions) and self.failed < min_failed


def list_row_problems(matrix: FailureMatrix) -> list[RowProblem]:
    """Return the problems of the rows that have a figure, in the order in which they need a change.

    Rows that miss a threshold come first, then the other outages, then harm to jobs and sessions.
    """
    rows = sorted(matrix.list_rows(), key=lambda each: each[0].known_severity, reverse=True)
    outages = []
    for row, series in rows:
        # No change that a run can test brings data back, and a faster restart would not help.
        cause = None if row.lost_data else choose_cause_to_fix(row)
        if not is_about_requests(cause):  # Sessions and jobs get a separate search.
            cause = row.cause
        if cause and series.during and is_about_requests(cause):
            misses_threshold = any(map(is_missed, matrix.list_row_checks(series)))
            outages.append(RowProblem(series, cause, misses_threshold))
    outages.sort(key=lambda problem: not problem.misses_threshold)
    return outages + _list_harm_to_other_work(rows)


def _list_harm_to_other_work(rows: Rows) -> list[RowProblem]:
    problems = []
    for index, (row, series) in enumerate(rows):
        if index and row.kind not in ("node", "update"):  # The others take longer to simulate.
            continue
        for cause in row.other_causes:
            # No client setting helps while the service itself is down.
            is_service_down = row.outcome == "not_recovered" and cause != row.outcome_cause
            if not (is_about_requests(cause) or is_service_down):
                problems.append(RowProblem(series, cause))
    return problems


def estimate_search_work_s(runner: Runner, problem: RowProblem) -> float:
    """Return the work of a search in which the first change helps.

    That is a run with the event, and one without, which shows that the change does no other harm.
    """
    series = problem.series
    if not series.during or problem.is_external:
        return 0.0
    trial_s = runner.measure_work_s(series.during, 1) if series.has_full_rate else 2 * series.work_s
    return trial_s + runner.measure_work_s(series.no_fault, 1)


def iter_row_recommendations(
    runner: Runner, problem: RowProblem, attempt: Attempt
) -> Iterator[Recommendation]:
    """Yield changes for the thresholds that a row leaves missed, or else for its outage."""
    place = {"goal": "failure_matrix", "failover_index": None}

    def note_step(describe: Callable[[], Recommendation | None]) -> None:
        attempt.on_step(lambda: (found := describe()) and found.model_copy(update=place))

    for each in _iter_row_recommendations(runner, problem, attempt._replace(on_step=note_step)):
        yield each.model_copy(update=place)


def propose_row_changes(runner: Runner, problem: RowProblem) -> Iterator[ScenarioChange]:
    """Yield the changes that the runs of a row suggest so far, even if they are light."""
    series = problem.series
    if series.during and not problem.is_external:
        yield from EventImpact(
            runner, series.during, 0, problem.cause, series=series
        ).propose_changes()


def _iter_row_recommendations(
    runner: Runner, problem: RowProblem, attempt: Attempt
) -> Iterator[Recommendation]:
    series = problem.series

    def seek(
        cause: Cause, veto: Callable[[CaseSeries], Message | None]
    ) -> Iterable[Recommendation]:
        if not series.during or problem.is_external:
            return ()
        trial = _raise_to_full_rate(runner, series)
        assert trial.during is not None
        no_fault = replace(create_goal(runner, [series.peak], PROBE), stopped=())
        return iter_event_recommendations(
            runner, trial.during, cause, 0, attempt, None, [no_fault], trial, veto
        )

    overload = series.prediction.overload
    if overload and series.row.has_lasting_damage:
        yield from seek(overload, _veto_remaining_overload)
    cause = problem.cause
    if cause.code == "threshold":
        yield from _iter_aftermath_recommendations(runner, series, attempt)
        cause = series.row.cause or cause  # The outage before that state may be avoidable.
    if cause.code != "threshold":
        yield from seek(cause, partial(_veto_same_outage, series))


def _raise_to_full_rate(runner: Runner, series: CaseSeries) -> CaseSeries:
    """Return a case with a run at the full rate. A light one can misjudge what a change saves."""
    if series.has_full_rate:
        return series
    extent = Extent(is_sampled=any(run.sample for run in series.figure_runs))
    repeated = replace(series, doubts=())
    repeated.add(
        runner.decide(
            series.peak.during(series.case, extent, lasting_per_s=series.light_lasting_per_s)
        )
    )
    return repeated


def _veto_remaining_overload(changed: CaseSeries) -> Message | None:
    return message("veto.overload") if changed.prediction.overload else None


def _veto_same_outage(series: CaseSeries, changed: CaseSeries) -> Message | None:
    """Return a reason if an outage stays as it is or only moves, or new managers fall too."""
    both = series.prediction, changed.prediction
    outages = {(x.cause, x.screening.services_down, x.is_ongoing) for x in both}
    if all(only_places(each.cli_overrides) for each in changed.peak.changes):
        is_lasting = series.prediction.is_ongoing
        if len(outages) == 1 if is_lasting else _moves_only_task(series, changed):
            return message("veto.same_outage")
    old, new = (list_managers(each.screener.model) for each in (series, changed))
    is_futile = len(new) > len(old) and explain_lost_quorum(new, changed.case.nodes)
    return message("veto.same_zone") if is_futile else None


def _moves_only_task(series: CaseSeries, changed: CaseSeries) -> bool:
    """Return whether a change spares a service's only task, which another event then takes."""
    before, after = (set(x.prediction.screening.services_down) for x in (series, changed))
    tasks = changed.screener.model.services
    return any(len(tasks.get(name, ())) == 1 for name in before - after)


def explain_unchanged_row(problem: RowProblem, tried: Iterable[Message]) -> Message:
    """Return why no change was found for a row, given the titles of those that were tried."""
    row = problem.series.row
    major = [cause for cause in row.causes if (cause.share or 0) >= MIN_SHARE_TO_EXPLAIN]
    causes = [(cause.code.value, cause.where) for cause in (problem.cause, *major)]
    if problem.is_external:
        causes = [("external", row.target)]
    scenario = problem.series.peak.system
    if row.kind == "node" and len(scenario.node_names()) == 1:
        stores = list_stores_with_local_data(scenario)
        risk = next((each.detail for each in list_risks_of_other_nodes(scenario)), None)
        return message("no_change.only_node", stores=stores, risk=risk)
    pinned = _list_pinned_services(problem.series)
    if pinned and problem.cause.code == CauseCode.NO_MAJORITY:
        reason = explain_lack_of_change(scenario, [(CauseCode.NO_SUITABLE_NODE.value, pinned[0])])
        return message("no_change.not_only_managers", reason=reason)
    return explain_lack_of_change(scenario, causes, tried)


def _list_pinned_services(series: CaseSeries) -> list[str]:
    """Return the services that an event takes down, and that no other node may run."""
    down = series.row.screening.services_down if series.row.screening else ()
    model = series.screener.model
    return [x for x in down if x in model.scenario.services and not can_change_node(model, x)]


def explain_unsearched_row(row: FailureImpact) -> Message:
    """Return why a row was left out of the search: it is minor, or has no cause to remove."""
    if row.kind == "cold_start":
        return message("no_change.cold_start")
    if row.has_recovered or row.loses_only_sessions:
        return message("no_change.minor")
    return message("no_change.unexplained")


def _iter_aftermath_recommendations(
    runner: Runner, series: CaseSeries, attempt: Attempt
) -> Iterator[Recommendation]:
    """Yield changes with which the thresholds hold in the state that an event leaves."""
    # A diagnosis needs more than the tail of a run has recorded.
    rule = StoppingRule.exactly(len(series.runs)).at_most(RUNS_TO_AVERAGE)
    after = runner.decide(series.peak.after(find_worst_run(series.runs)), rule)
    goal = create_goal(runner, [after.experiment], CHANGE.at_most(after.runs))

    def describe(candidate: Candidate[Misses]) -> Recommendation | None:
        old, new = compare_performance(after, candidate.result.evidence[0], None)
        if not is_worth_recommending(old, new, passes=candidate.result.is_met):
            return None
        return build_recommendation("fault", series.peak.system, candidate.change, old, new)

    yield from iter_recommendations(after.experiment, {goal: None}, attempt, describe, runner)
