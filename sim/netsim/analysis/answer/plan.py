"""Selects the steps of an answer, and gives them to the scheduler together with the rows."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence

from netsim.analysis.answer.capacity_range import CAPACITY_RANGE
from netsim.analysis.answer.failure_guesses import FAILURE_GUESSES
from netsim.analysis.answer.figures import FIGURES, REQUESTED_FIGURES
from netsim.analysis.answer.guesses import GUESSES
from netsim.analysis.answer.max_load import MAX_LOAD
from netsim.analysis.answer.node_loss import NODE_LOSS
from netsim.analysis.answer.other_values import OTHER_VALUES
from netsim.analysis.answer.possible_problems import (
    ALL_HEADROOM,
    ALL_ROW_CURES,
    FIRST_ROW_CURE,
    FURTHER_ROW_CURES,
    HEADROOM,
    list_first_searched_row,
)
from netsim.analysis.answer.present_problems import FINAL_STATE, PRESENT_PROBLEMS
from netsim.analysis.answer.recommendations import ALTERNATIVES
from netsim.analysis.answer.redundancy import REDUNDANCY
from netsim.analysis.answer.saving import SAVING
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step, StepFigure
from netsim.analysis.answer.thresholds import MATRIX_THRESHOLDS, THRESHOLDS
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.needs import Figure, Need
from netsim.analysis.experiment.runner import Runner
from netsim.results.schema.summary import Summary
from netsim.scenario.assumptions import Unknown
from netsim.simulation.runner.work import RunSize

#: The steps that give the failure matrix, without a recommendation.
MATRIX_STEPS = (MATRIX_THRESHOLDS, REQUESTED_FIGURES, NODE_LOSS, FIGURES)
#: The steps that simulate changes, or other values.
CHANGE_STEPS = (
    PRESENT_PROBLEMS,
    FIRST_ROW_CURE,
    FURTHER_ROW_CURES,
    HEADROOM,
    OTHER_VALUES,
    SAVING,
    ALTERNATIVES,
    ALL_ROW_CURES,
    ALL_HEADROOM,
)
#: All steps. Those with the same need go in this order.
STEPS = (
    THRESHOLDS,
    GUESSES,
    *MATRIX_STEPS,
    REDUNDANCY,
    FAILURE_GUESSES,
    MAX_LOAD,
    CAPACITY_RANGE,
    FINAL_STATE,
    *CHANGE_STEPS,
)


def select_steps(
    *, failure_matrix: bool | None, unknowns: Collection[Unknown] = (), tries_changes: bool = True
) -> list[Step]:
    """Return the steps that the options allow. The effort decides how many of them are reached.

    Args:
        failure_matrix: True for `--failure-matrix`, and False for `--no-failure-matrix`.
        unknowns: The inputs that are only assumed. No step that requires one of them runs.
        tries_changes: Whether to simulate changes and other values, for the recommendations.
    """
    wanted = set(STEPS)
    if not tries_changes:
        wanted -= set(CHANGE_STEPS)
    if failure_matrix is False:
        wanted -= set(MATRIX_STEPS)
    return [step for step in STEPS if step in wanted and set(step.requires).isdisjoint(unknowns)]


def simulate_matrix(runner: Runner, original: Evidence) -> Summary:
    """Return a summary with only the failure matrix, in which no row is left in doubt.

    Args:
        runner: Decides the experiments.
        original: The evidence of the scenario's own runs.
    """
    base = original.experiment
    size = RunSize.of_setup(runner.models.get(base.loaded))
    answer = Answer(runner, base, size, verdict=[original])
    Agenda(answer, MATRIX_STEPS).run(last_need=Need.DOUBT)
    return answer.build_summary()


class Agenda:
    """The figures of one answer: its steps, and the rows once there is a matrix.

    Args:
        answer: The answer.
        steps: Its steps.
        on_finish: Receives each step when it has run, or was not needed.
    """

    def __init__(
        self,
        answer: Answer,
        steps: Sequence[Step],
        on_finish: Callable[[Step], None] = lambda step: None,
    ) -> None:
        self._answer = answer
        self._steps = [StepFigure(step, answer, on_finish) for step in steps]
        if FIRST_ROW_CURE in steps:
            answer.list_quoted_rows = lambda: list_first_searched_row(answer)

    def run(self, last_need: Need = Need.PRECISION) -> None:
        """Improve the answer as far as the budget reaches.

        Raises:
            Interrupted: The user has pressed Ctrl-C. The answer keeps what is known.
        """
        self._answer.runner.scheduler.run(self._iter_figures, last_need)

    def list_open_steps(self) -> list[Step]:
        """Return the steps that an interruption has kept from finishing, the most urgent first."""
        priorities = {
            each.step: priority for each in self._steps if (priority := each.get_priority())
        }
        has_room = self._answer.runner.scheduler.admits
        wanted = (step for step in priorities if has_room(priorities[step].need))
        return sorted(wanted, key=lambda step: priorities[step].need)

    def _iter_figures(self) -> Iterator[Figure]:
        yield from self._steps
        if self._answer.rows:
            yield from self._answer.rows.figures
