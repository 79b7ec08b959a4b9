"""Withholds the thresholds on simulated failures if a guess decides them.

These are the thresholds on the failure matrix, the availability and the redundancy. As for the
scenario's own runs, `doubts` lists the other plausible values, and `judge_guess` decides.
"""

from __future__ import annotations

from collections.abc import Sequence

from netsim.analysis.answer.defaults.table import DefaultUse, find_in_matrix
from netsim.analysis.answer.doubts import (
    Doubt,
    explain_doubt,
    iter_doubts_about_survival,
    list_doubts_about_failure,
)
from netsim.analysis.answer.figures import wait_for_waivers
from netsim.analysis.answer.redundancy import decide_redundancy
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.experiment.evidence import Evidence, find_worst
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.judging import collect_checks, judge_guess
from netsim.analysis.experiment.needs import Need, OutOfBudget
from netsim.analysis.experiment.stopping import CHANGE
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.requested import decide_thresholds, simulate_in_full
from netsim.analysis.failures.thresholds import has_matrix_thresholds
from netsim.core.errors import Interrupted
from netsim.results.schema.thresholds import Status, ThresholdResult
from netsim.scenario.thresholds import parse_thresholds


def _collect_found(answer: Answer) -> Evidence:
    matrix_checks = answer.matrix.list_checks() if answer.matrix else []
    return collect_checks(answer.base, [*matrix_checks, *answer.redundancy_checks])


def _run(answer: Answer) -> None:
    found = _collect_found(answer)
    own_status = find_worst(answer.verdict).status
    is_pass = found.status == own_status == "pass"
    if not found.checks or not (is_pass or found.status == "fail" != own_status):
        return  # Another value could not change the verdict.
    answer.runner.set_need(Need.VERDICT)
    uses = [*answer.defaults, *_find_in_covered_rows(answer)]
    if is_pass:
        doubts = list(iter_doubts_about_survival(answer.base.system, uses))
    else:
        doubts = list_doubts_about_failure(found, uses)
    for doubt in doubts:
        try:
            other = _decide_with(answer, doubt.apply_to(answer.base), is_pass=is_pass)
        except (OutOfBudget, Interrupted):  # Without a trial, the guess may still decide.
            _withhold(answer, doubt, found, is_pass=is_pass, is_tried=False)
            raise
        if other and (other.point_status == "fail") == is_pass:
            _withhold(answer, doubt, other if is_pass else found, is_pass=is_pass, is_tried=True)
            return


def _find_in_covered_rows(answer: Answer) -> list[DefaultUse]:
    matrix = answer.matrix
    metrics = answer.original.metrics
    if matrix is None or metrics is None:
        return []
    rows = [row for row, series in matrix.list_rows() if matrix.is_covered(series.case.description)]
    return find_in_matrix(metrics.model, rows, has_thresholds=True)


def _decide_with(answer: Answer, variant: Experiment, *, is_pass: bool) -> Evidence | None:
    """Return a variant's checks up to the first kind that fails, unless it cannot be simulated."""
    original = answer.runner.decide(variant, CHANGE)
    if not original.runs:
        return None
    checks: list[ThresholdResult] = []
    if answer.matrix and has_matrix_thresholds(variant.system):
        matrix = FailureMatrix(answer.runner, variant, original)
        matrix.original_runs = answer.matrix.original_runs
        if not is_pass or _fails_in_first_runs(matrix):
            decide_thresholds(matrix)
        checks = matrix.list_checks()
    if all(check.status != "fail" for check in checks):
        checks += decide_redundancy(answer.runner, variant)
    return collect_checks(variant, checks)


def _fails_in_first_runs(matrix: FailureMatrix) -> bool:
    """Give each covered row one run. Only a value that misses its limit is worth repeating."""
    covered = [series for series in matrix.series if matrix.is_covered(series.case.description)]
    simulate_in_full(matrix, covered)
    return collect_checks(matrix.base, matrix.list_checks()).point_status == "fail"


def _withhold(
    answer: Answer, doubt: Doubt, failing: Evidence, *, is_pass: bool, is_tried: bool
) -> None:
    targets = {check.worst_match for check in failing.missed}
    guesses = [each for each in doubt.guesses if each.subject in targets] or doubt.guesses
    other: Status = "fail" if is_pass else "pass"
    answer.failure_guess = other, explain_doubt(guesses, is_pass=is_pass, is_tried=is_tried)


def apply_failure_guess(answer: Answer, checks: Sequence[ThresholdResult]) -> list[ThresholdResult]:
    """Return the checks of a result, without a verdict on failures that a guess decides."""
    on_failures = collect_checks(answer.base, [each for each in checks if each.needs_matrix])
    verdict = judge_guess([on_failures], *answer.failure_guess) if answer.failure_guess else None
    if verdict is None:
        return list(checks)
    withheld = iter(verdict[0].checks)
    replaced = [next(withheld) if each.needs_matrix else each for each in checks]
    return [*replaced, *withheld]


FAILURE_GUESSES = Step(
    name="thresholds",
    need=lambda answer: wait_for_waivers(answer, Need.VERDICT),
    is_needed=lambda answer: any(x.needs_matrix for x in parse_thresholds(answer.base.system)),
    run=_run,
)
