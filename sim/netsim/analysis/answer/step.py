"""One step of an answer, and its figure for the scheduler."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import dataclass

from netsim.analysis.answer.state import Answer
from netsim.analysis.experiment.needs import Need, OutOfBudget, Priority
from netsim.core.missing_parts import contain_errors
from netsim.results.schema.summary import StepName
from netsim.scenario.assumptions import Unknown


@dataclass(frozen=True, kw_only=True, eq=False)
class Step:
    """A part of the answer: how urgent it is, when it is needed, and how to get it.

    Attributes:
        name: Its name in `summary.skipped_steps`.
        need: How urgent its first runs are, which can depend on the verdict.
        is_needed: Returns whether there is anything to do. It is asked when the step's turn comes,
            and again whenever the max load or a row has changed.
        run: Simulates, and adds the part to the answer.
        repeats: Whether it can be needed again after it has run.
        requires: The inputs without which its part would be a guess. It is then left out.
    """

    name: StepName
    need: Need | Callable[[Answer], Need]
    is_needed: Callable[[Answer], bool]
    run: Callable[[Answer], None]
    repeats: bool = False
    requires: tuple[Unknown, ...] = ()


class StepFigure:
    """The state of one step in one answer."""

    def __init__(self, step: Step, answer: Answer, on_finish: Callable[[Step], None]) -> None:
        """Prepare a step. `on_finish` receives it whenever it has run, or was not needed."""
        self.step = step
        self.is_over = False
        self._answer = answer
        self._on_finish = on_finish
        self._needless_at: tuple[int, int] | None = None

    @property
    def name(self) -> StepName:
        """The name of the step."""
        return self.step.name

    @property
    def is_open(self) -> bool:
        """Whether it has yet to finish, unless it is known to be needless."""
        return not self.is_over and self._needless_at != self._answer.version

    def get_priority(self) -> Priority | None:
        """Return the step's need. Steps with the same need go in their order."""
        if not self.is_open:
            return None
        need = self.step.need
        need = need if isinstance(need, Need) else need(self._answer)
        # Further advice can outlast the budget, so the rows with failures are confirmed before it.
        return Priority(need, stake=0.0) if need is Need.PRECISION else Priority(need)

    def refine(self) -> None:
        """Run the step if it is needed.

        An internal error ends only this step, once the scenario's own runs have given something to
        report. A later step that needs what is missing then finds nothing to do.
        """
        answer = self._answer
        is_over = True
        try:
            with contain_errors("step", self.name) if answer.verdict else nullcontext():
                if self.step.is_needed(answer):
                    answer.runner.page_out()
                    self.step.run(answer)
                    is_over = not self.step.repeats
                else:
                    self._needless_at = answer.version
                    is_over = False
        except OutOfBudget:
            answer.skip(self.name)
        self.is_over = is_over
        self._on_finish(self.step)
