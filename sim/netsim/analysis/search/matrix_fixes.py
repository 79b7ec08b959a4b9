"""Tries fixes for the worst rows of the failure matrix."""

from __future__ import annotations

import operator
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from itertools import islice, starmap
from typing import NamedTuple

from netsim.analysis.advice.catalog import explain_lack_of_remedy
from netsim.analysis.advice.diagnosis import choose_cause_to_fix
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.sampling import Sample
from netsim.analysis.failure_matrix.build import MIN_SAVING_FACTOR, FailureMatrix
from netsim.analysis.failure_matrix.estimates import plan_estimate
from netsim.analysis.failure_matrix.series import CaseSeries, Rows
from netsim.analysis.search.harm import (
    JOB_OR_SESSION_METRIC_BY_CAUSE,
    build_recommendation,
    compare_performance,
    find_remedy,
)
from netsim.analysis.search.threshold_fixes import create_goal, iter_cures
from netsim.core.cause import Cause
from netsim.core.messages import message
from netsim.results.schema.summary import OpenProblem, Recommendation

#: A row that recovers needs a fix only if it loses the requests of this many seconds.
MIN_OUTAGE_TO_SEEK_FIX_S = 1
#: The worst update needs one from this many failed requests on. Halving fewer is within the noise.
MIN_FAILED_REQUESTS_TO_FIX_UPDATE = 20


class _Attempt(NamedTuple):
    """The result of the search for a row's fix, and its cost in events."""

    fix: Recommendation | None
    work: float


def simulate_and_fix(matrix: FailureMatrix) -> Iterator[Recommendation | OpenProblem]:
    """Simulate a matrix. Yield changes for its worst rows, or else why the worst has none."""
    matrix.start()
    attempts = _refine_while_fixing(matrix)
    runner = matrix.runner
    rows = matrix.list_rows()
    explained = set[bool]()  # The outage of an external service must not hide the swarm's worst.
    for index, cause in _iter_wanted(matrix, rows):
        series = rows[index][1]
        is_external = series.row.kind == "external"
        is_affordable = series.work <= runner.effort.max_confirmation_events
        if early := attempts.get((series, cause)):
            runner.work += early.work
        if is_affordable and (fix := early.fix if early else _fix_row(runner, series, cause)):
            place = {"failover_index": None, "failure_matrix_index": index}
            yield fix.model_copy(update={"goal": "failure_matrix", **place})
        elif is_external not in explained:
            usual = (
                message("no_change.none_helped")
                if is_affordable
                else message("no_change.too_large")
            )
            causes = [(x.code.value, x.where) for x in (cause, *series.row.causes[:2])]
            causes = [("external", series.row.target)] if is_external else causes
            reason = next(filter(None, starmap(explain_lack_of_remedy, causes)), usual)
            yield OpenProblem(reason=reason, failure_matrix_index=index)
        explained |= {is_external, True}


def _refine_while_fixing(matrix: FailureMatrix) -> dict[tuple[CaseSeries, Cause], _Attempt]:
    """Finish a matrix. If its worst row is already final, search for the fix meanwhile.

    The plain run that confirms that fix is usually the longest of the whole command.
    """
    runner = matrix.runner.fork()
    rows = matrix.list_rows()
    attempts = {}
    most = runner.effort.max_confirmation_events
    started = runner.work
    wanted = ((rows[index][1], cause) for index, cause in _iter_wanted(matrix, rows))
    fixable = ((x, cause) for x, cause in wanted if x.row.kind != "external" and x.work <= most)

    def search(series: CaseSeries, cause: Cause) -> None:
        fix = _fix_row(runner, series, cause)
        attempts[series, cause] = _Attempt(fix, runner.work - started)

    searches: list[Callable[[], None]] = [
        partial(search, series, cause)
        for series, cause in islice(fixable, 1)
        if matrix.stays_estimated(series) and not series.leaves_hot_spot
    ]
    runner.executor.map(operator.call, [*searches, matrix.refine])
    matrix.runner.join(runner)
    return attempts


def _iter_wanted(matrix: FailureMatrix, rows: Rows) -> Iterator[tuple[int, Cause]]:
    """Yield the index of each row that should get a fix, with the cause to remove."""
    # While users suffer with all nodes up, that comes first, and its cure changes every row.
    is_failing = any(x.calm.for_users.status == "fail" for _, x in rows[:1])
    if matrix.runner.effort.max_rows_with_fixes and not is_failing:
        yield from _iter_outages(matrix, rows)
        yield from _iter_harm_to_jobs_and_sessions(rows)


def _fix_row(runner: Runner, series: CaseSeries, cause: Cause) -> Recommendation | None:
    """Return a change for the thresholds that a row leaves missed, or else for its outage."""
    effort = runner.effort
    known = series.during or series.estimate
    if cause.code == "threshold" and (after := series.after or series.hot_spot):
        goal = create_goal(runner, [after.experiment], effort.change.at_most(after.runs))
        for change, result in iter_cures(
            runner, after.experiment, {goal: None}, effort.min_advice_events
        ):
            figures = compare_performance(after, result.evidence[0], None)
            return build_recommendation("fault", series.peak.system, change, *figures)
        return None
    if known is None or series.row.kind == "external":
        return None
    calm = create_goal(runner, [replace(series.peak, scope="users")], effort.probe)
    guide = _choose_guide(runner, series, known)
    budget = max(effort.min_advice_events, effort.advice_ratio * guide.records[0].events)
    return find_remedy(
        runner,
        known,
        cause,
        0,
        min(budget, effort.max_advice_events),
        guide=guide,
        guards=[replace(calm, stopped=())],
    )


def _choose_guide(runner: Runner, series: CaseSeries, known: Evidence) -> Evidence:
    """Return a sample of an expensive case if it shows most of the harm, or else a plain run."""
    is_update = series.row.kind == "update"
    if series.estimate and not (series.during or is_update):
        return series.estimate
    plan = plan_estimate(series, runner.effort.cheap_events)
    harm = series.row.failed.value or 0
    if (sample := plan.sample) and series.work > MIN_SAVING_FACTOR * plan.work:
        if is_update:  # A change can alter its batches.
            sample = Sample(sample.load_fraction, 0, sample.pool_ratio, sample.left_out)
        guide = runner.decide(series.peak.during(series.case, sample))
        if guide.runs and guide.case_runs[0].impact.failed >= harm / 2:
            return guide
    plain = series.during or runner.decide(series.peak.during(series.case))
    return plain if plain.runs else known


def _iter_outages(matrix: FailureMatrix, rows: Rows) -> Iterator[tuple[int, Cause]]:
    """Yield the rows that miss a threshold, and then the most harmful, each with another cause.

    The worst update comes in addition, because updates happen far more often than crashes. Only
    that and the first row that can be helped may exceed the budget.
    """
    tried = set[tuple[bool, str, str]]()
    has_tried_update = False
    started = matrix.work
    effort = matrix.runner.effort
    failing = [matrix.misses_threshold(each) for _, each in rows]
    for index in sorted(range(len(rows)), key=lambda x: not failing[x]):
        row, series = rows[index]
        cause = choose_cause_to_fix(row)
        is_first_update = row.kind == "update" and not has_tried_update
        min_failed = MIN_OUTAGE_TO_SEEK_FIX_S * series.load_rps
        if is_first_update:
            min_failed = min(min_failed, MIN_FAILED_REQUESTS_TO_FIX_UPDATE)
        is_minor = (
            row.outcome in ("recovered", "unaffected") and (row.failed.value or 0) < min_failed
        )
        is_minor &= not (failing[index] or row.may_be_overloaded)
        if (
            not (cause and series.figure_runs)
            or is_minor
            or cause.code in JOB_OR_SESSION_METRIC_BY_CAUSE
        ):
            continue
        is_cheap = series.work <= matrix.budget / 2
        has_room = (
            matrix.work - started <= effort.min_advice_events
            and len(tried) < effort.max_rows_with_fixes
        )
        key = (
            row.kind == "update",
            cause.code,
            cause.where * (cause.where in series.peak.system.endpoints),
        )
        if key not in tried and (
            matrix.work == started or (is_cheap and (has_room or is_first_update))
        ):
            work = matrix.work
            yield index, cause
            if matrix.work > work:  # Otherwise it had no remedy to try.
                tried.add(key)
                has_tried_update |= is_first_update


def _iter_harm_to_jobs_and_sessions(rows: Rows) -> Iterator[tuple[int, Cause]]:
    """Yield each cause of harm to queued jobs and sessions, with the worst row that has it."""
    tried = set[tuple[str, str]]()
    for index, (row, _) in enumerate(rows):
        effects = (row.jobs, row.sessions) if row.kind in ("node", "update") else ()
        for cause in (each.cause for each in effects if each and each.cause):
            if row.outcome == "not_recovered" and cause != row.outcome_cause:
                continue  # No client setting helps while the service itself is down.
            if (
                cause.code in JOB_OR_SESSION_METRIC_BY_CAUSE
                and (cause.code, cause.where) not in tried
            ):
                tried.add((cause.code, cause.where))
                yield index, cause
