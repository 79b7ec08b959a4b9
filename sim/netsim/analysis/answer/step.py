"""One step of the plan."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from netsim.analysis.answer.state import Answer
from netsim.analysis.experiment.budget import Share
from netsim.results.schema.summary import StepName
from netsim.scenario.assumptions import Unknown


@dataclass(frozen=True, kw_only=True, eq=False)
class Step:
    """A part of the answer: when it is needed, what it will cost, and how to get it.

    Attributes:
        name: Its name in `summary.skipped_steps`.
        share: The part of the budget that it spends.
        is_needed: Returns whether there is anything to do, once the earlier steps are finished.
        estimate_work_s: Returns the expected work. It simulates nothing, and can be called at any
            time, so that the progress bar can use it.
        run: Simulates, and adds the part to the answer.
        always_starts: Whether it starts even if its work exceeds what is left of the budget. Such a
            step is either required, or leaves out by itself the runs that do not fit.
        requires: The inputs without which its part would be a guess. It is then left out.
    """

    name: StepName
    share: Share
    is_needed: Callable[[Answer], bool]
    estimate_work_s: Callable[[Answer], float]
    run: Callable[[Answer], None]
    always_starts: bool = False
    requires: tuple[Unknown, ...] = ()
