"""The budget of each effort, and the other numbers that trade time for precision.

Work is CPU time on a reference machine, as `netsim.simulation.runner.work` computes it.
"""

from __future__ import annotations

import os
from dataclasses import dataclass, replace
from typing import Literal

from netsim.core.errors import EngineError

EffortLevel = Literal["verdict", "quick", "full"]
#: The share of the verdict thus has room for about two experiments.
EXPERIMENTS_PER_BUDGET = 12


@dataclass(frozen=True, kw_only=True)
class Effort:
    """How much a command may simulate.

    Attributes:
        level: The name for `--effort`, which selects the steps of the plan.
        budget_s: The work for the whole answer, of which each part has a share.
        budget_tasks: A swarm with more tasks gets a larger budget, in proportion.
        cheap_step_s: A step or a refinement of the matrix with at most this work is cheap.
        cheap_runs_s: The runs of an experiment with at most this work are cheap to repeat.
        load_s: A load in the search for the max load gets further runs within this work.
        rows_s: The rows of the failure matrix get a share of the load if they would take more work.
        rare_cases_s: The work to find a run in which callers make the choices of the worst sample.
        large_scenario_events: A scenario whose runs have more events in total gets fewer or
            shorter ones. Only events count here, because no shorter run saves its setup.
        lossless_events: If the runs of an update would have more events, each batch counts as one.
        max_suspects: The resources that are tested as the bottleneck.
        max_recommendations: The alternative changes for a failed verdict, and for headroom.
        max_rows_with_recommendations: The rows of the failure matrix for which changes are tried,
            apart from the worst update.
        screened_tasks: Screening calculates surviving swarms until they have had this many tasks.
        ranked_tasks: The same for the ranking of limits, where nodes count too.
    """

    level: EffortLevel = "quick"
    budget_s: float = 135
    budget_tasks: int = 3_000
    cheap_step_s: float = 6
    cheap_runs_s: float = 2
    load_s: float = 4
    rows_s: float = 20
    rare_cases_s: float = 10
    large_scenario_events: float = 25e6
    lossless_events: float = 10e6
    max_suspects: int = 3
    max_recommendations: int = 1
    max_rows_with_recommendations: int = 2
    screened_tasks: int = 30_000
    ranked_tasks: int = 3_000

    @property
    def is_thorough(self) -> bool:
        """Whether rows are repeated and changes are sought, whatever that costs."""
        return self.level == "full"

    @property
    def experiment_s(self) -> float:
        """The most work for the runs of one peak, or for longer runs of an undecided load."""
        return self.budget_s / EXPERIMENTS_PER_BUDGET

    @property
    def hold_s(self) -> float:
        """The most work for the first run of a load in the search for the max load."""
        return max(self.load_s / 2, self.cheap_step_s)

    def for_tasks(self, tasks: int) -> Effort:
        """Return a copy with the budget for a swarm of this size."""
        return replace(self, budget_s=self.budget_s * max(1.0, tasks / self.budget_tasks))


EFFORTS: dict[str, Effort] = {
    "verdict": Effort(level="verdict"),
    "quick": Effort(),
    "full": Effort(
        level="full",
        budget_s=1_800,
        load_s=100,
        rare_cases_s=100,
        max_suspects=8,
        max_recommendations=4,
        max_rows_with_recommendations=6,
        screened_tasks=300_000,
    ),
}
#: `fix` and `plan` search until they have an answer, so they get the largest budget.
SEARCH_EFFORT = Effort(budget_s=EFFORTS["full"].budget_s)


def get_effort(level: str | None) -> Effort:
    """Return the effort with a name. The default is `$NETSIM_EFFORT`, or else `quick`.

    Raises:
        EngineError: There is no such level.
    """
    level = level or os.environ.get("NETSIM_EFFORT") or "quick"
    if level not in EFFORTS:
        raise EngineError(f'unknown effort "{level}": use verdict, quick or full')
    return EFFORTS[level]
