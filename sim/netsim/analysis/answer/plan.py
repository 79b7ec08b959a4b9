"""Selects the steps of an answer, and runs them."""

from __future__ import annotations

import operator
from collections.abc import Callable, Collection, Sequence
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from itertools import groupby

from netsim.analysis.answer.capacity_range import CAPACITY_RANGE
from netsim.analysis.answer.figures import FIGURES
from netsim.analysis.answer.guesses import GUESSES
from netsim.analysis.answer.max_load import MAX_LOAD
from netsim.analysis.answer.node_loss import NODE_LOSS
from netsim.analysis.answer.other_values import OTHER_VALUES
from netsim.analysis.answer.possible_problems import (
    POSSIBLE_PROBLEMS,
    list_first_searched_row,
    seek_row_recommendations,
)
from netsim.analysis.answer.present_problems import FINAL_STATE, PRESENT_PROBLEMS
from netsim.analysis.answer.redundancy import REDUNDANCY
from netsim.analysis.answer.saving import SAVING
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.answer.thresholds import MATRIX_THRESHOLDS, THRESHOLDS
from netsim.analysis.experiment.budget import spend
from netsim.analysis.experiment.effort import Effort
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.runner import Runner
from netsim.core.missing_parts import contain_errors
from netsim.results.schema.summary import Summary
from netsim.scenario.assumptions import Unknown
from netsim.simulation.runner.work import RunSize

#: All steps in their order.
STEPS = (
    THRESHOLDS,
    GUESSES,
    MAX_LOAD,
    CAPACITY_RANGE,
    MATRIX_THRESHOLDS,
    NODE_LOSS,
    FIGURES,
    REDUNDANCY,
    FINAL_STATE,
    PRESENT_PROBLEMS,
    OTHER_VALUES,
    POSSIBLE_PROBLEMS,
    SAVING,
)
#: The steps that give the failure matrix, without a recommendation.
MATRIX_STEPS = (MATRIX_THRESHOLDS, NODE_LOSS, FIGURES)
#: The matrix needs only the verdict, and no decision of these steps depends on its work.
_BESIDE_MATRIX = (MAX_LOAD, CAPACITY_RANGE)


def select_steps(
    effort: Effort,
    *,
    failure_matrix: bool | None,
    unknowns: Collection[Unknown] = (),
    tries_changes: bool = True,
) -> list[Step]:
    """Return the steps of an effort.

    Args:
        effort: The value of `--effort`.
        failure_matrix: True for `--failure-matrix`, and False for `--no-failure-matrix`.
        unknowns: The inputs that are only assumed. No step that requires one of them runs.
        tries_changes: Whether to simulate changes and other values, for the recommendations.
    """
    wanted = set(STEPS)
    if effort.level == "verdict":
        wanted = {THRESHOLDS, GUESSES, MATRIX_THRESHOLDS, REDUNDANCY}
    if not tries_changes:
        wanted -= {PRESENT_PROBLEMS, OTHER_VALUES, POSSIBLE_PROBLEMS, SAVING}
    if failure_matrix is True:
        wanted |= set(MATRIX_STEPS)
    if failure_matrix is False:
        wanted -= set(MATRIX_STEPS)
    return [step for step in STEPS if step in wanted and set(step.requires).isdisjoint(unknowns)]


def simulate_matrix(runner: Runner, original: Evidence) -> Summary:
    """Return a summary with only the failure matrix.

    Args:
        runner: Decides the experiments.
        original: The evidence of the scenario's own runs.
    """
    base = original.experiment
    size = RunSize.of_setup(runner.models.get(base.loaded))
    answer = Answer(runner, base, size, verdict=[original])
    run_steps(answer, MATRIX_STEPS)
    return answer.build_summary()


def run_steps(
    answer: Answer,
    steps: Sequence[Step],
    on_step: Callable[[Step], None] = lambda step: None,
) -> None:
    """Run each step that is needed and fits its share. `on_step` is called after each, in order.

    An internal error ends only its step, once the scenario's own runs have given something to
    report. A later step that needs what is missing then finds nothing to do.

    Raises:
        Interrupted: The user has pressed Ctrl-C. The answer keeps what is finished.
    """

    def run_lane(lane: Sequence[Step], *, is_announced: bool = True) -> None:
        for step in lane:
            _run_step(answer, step)
            if is_announced:
                on_step(step)

    def prefetch(runner: Runner) -> None:
        with spend(POSSIBLE_PROBLEMS.share):
            seek_row_recommendations(replace(answer, runner=runner))

    if POSSIBLE_PROBLEMS in steps:
        answer.prefetch = prefetch
        answer.list_quoted_rows = partial(list_first_searched_row, answer)
    for is_parallel, group in groupby(steps, (*_BESIDE_MATRIX, *MATRIX_STEPS).__contains__):
        found = list(group)
        if not (is_parallel and _may_start_matrix_early(answer)):
            run_lane(found)
            continue
        matrix_steps = [step for step in found if step in MATRIX_STEPS]
        others = [step for step in found if step in _BESIDE_MATRIX]
        # The first lane gets a free worker first, because each run of a search waits for the last.
        lanes = [partial(run_lane, others), partial(run_lane, matrix_steps, is_announced=False)]
        answer.runner.map(operator.call, lanes)
        for step in matrix_steps:
            on_step(step)


def _may_start_matrix_early(answer: Answer) -> bool:
    # After a failure, the search for the max load finds the workloads that the matrix leaves out.
    return answer.original.point_status != "fail" and answer.runner.executor.uses_workers


def _run_step(answer: Answer, step: Step) -> None:
    guard = contain_errors("step", step.name) if answer.verdict else nullcontext()
    with spend(step.share), guard:
        if not step.is_needed(answer):
            return
        if step.always_starts or answer.fits(step.name, step.estimate_work_s(answer)):
            answer.runner.page_out()
            step.run(answer)
