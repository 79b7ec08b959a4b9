"""The numbers that trade time for precision. Work is counted in events, as on any machine."""

from __future__ import annotations

import os
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

from netsim.analysis.experiment.stopping import StoppingRule
from netsim.core.errors import EngineError
from netsim.results.records.run_record import RunRecord

AdviceLevel = Literal["none", "quick", "full"]


@dataclass(frozen=True, kw_only=True)
class Effort:
    """How much is simulated for each kind of question. An event takes about a microsecond."""

    level: AdviceLevel = "quick"
    #: No optional experiment starts once a command has simulated this many events.
    total_events: float = 1e9

    #: One run, which guides a search and proves nothing.
    probe: StoppingRule = StoppingRule.exactly(1)
    #: The peak of a load, and each load of the search for the max load.
    peak: StoppingRule = StoppingRule(4, 8, 20, may_extend=True)
    load: StoppingRule = StoppingRule(4, 8, may_extend=True)
    #: A change that `run` may recommend, and one that `fix` may put into a patch.
    change: StoppingRule = StoppingRule(1, 4, may_extend=True, trusts_one_pass=True)
    patch: StoppingRule = StoppingRule(1, 24, may_extend=True, may_shorten=True)
    #: A crash or update that must do no harm. Harm in a third of all runs is seen 96% of the time.
    event: StoppingRule = StoppingRule(1, 8, is_zero_failure_test=True)
    #: The hot spot that an update leaves.
    hot_spot: StoppingRule = StoppingRule(1, 3, trusts_one_pass=True)
    #: If the runs of an update would have more events, each of its batches counts as a run.
    lossless_events: float = 10e6
    #: The time to detect a failure is random, so its figures are averaged over this many runs.
    min_runs_to_average: int = 3
    #: The short runs of a large scenario, and a load in the search for its max load.
    short: StoppingRule = StoppingRule(1, 5, 16, batch_runs=2)
    low_precision_load: StoppingRule = StoppingRule(
        2, 3, 5, may_extend=True, trusts_mean_saturation=True
    )
    #: The most runs for a load whose runs take a second.
    expensive_runs: int = 3

    #: A scenario with fewer events gets up to `max_runs_factor` times its runs to decide it. One
    #: with more may get fewer or shorter runs, if their intervals are within `early_precision`.
    large_scenario_events: float = 25e6
    max_runs_factor: int = 4
    early_precision: float = 0.1
    #: Short runs that leave the verdict open are lengthened if they had at most this many events.
    undecided_events: float = 30e6
    #: A scenario's runs are repeated, for longer or with a change, only within these limits.
    cheap_runs: int = 10
    cheap_events: float = 2.5e6

    #: The relative width of the max load's interval, and of that after a recommended change.
    tolerance: float = 0.12
    change_tolerance: float = 0.2
    #: After a change, single runs of a large swarm bracket its max load this closely.
    single_run_tolerance: float = 0.3
    allows_low_precision: bool = True

    #: The recommendations get this multiple of the events of the scenario's own runs.
    advice_ratio: float = 3
    min_advice_events: float = 9e6
    max_advice_events: float = 60e6
    #: A verdict that fails gets at least this.
    min_cure_events: float = 20e6
    #: A row of the failure matrix gets no advice if the plain run to confirm it has more work.
    max_confirmation_events: float = 80e6
    #: No change for more capacity is tested if the max load rests on more events than this.
    max_advised_search_events: float = 150e6
    max_suspects: int = 3
    max_recommendations: int = 1
    max_rows_with_fixes: int = 2
    #: The changes that a search tries for one step, and its steps for a goal or a recommendation.
    max_tries: int = 10
    max_steps: int = 12
    max_further_steps: int = 3

    #: The work in which each row of the failure matrix gets a run or an estimate, and that after
    #: which none is repeated.
    matrix_events: float = 25e6
    matrix_repeat_events: float = 6e6
    #: The further work for full runs of the worst estimates, and for the state that they leave.
    required_case_events: float = 40e6
    partial_matrix_events: float = 8e6
    #: These grow by this factor with full advice, or if a threshold depends on the matrix.
    thorough_factor: int = 10
    #: Screening calculates whole surviving swarms until they have had this many tasks in total.
    screened_tasks: int = 30_000
    #: The same for the ranking of limits, where nodes count too.
    ranked_tasks: int = 3_000

    def is_cheap_to_repeat(self, records: Sequence[RunRecord]) -> bool:
        """Return whether repeating these runs takes only a few seconds."""
        events = sum(record.events for record in records)
        return len(records) <= self.cheap_runs and events <= self.cheap_events


EFFORTS: dict[str, Effort] = {
    "none": Effort(level="none", max_rows_with_fixes=0),
    "quick": Effort(),
    "full": Effort(
        level="full",
        total_events=1e10,
        allows_low_precision=False,
        advice_ratio=30,
        min_advice_events=90e6,
        max_advice_events=2e9,
        max_advised_search_events=1e10,
        max_suspects=8,
        max_recommendations=4,
        max_confirmation_events=1e9,
        max_rows_with_fixes=6,
        screened_tasks=300_000,
    ),
}


def get_effort(level: str | None) -> Effort:
    """Return the effort of an advice level. The default is `$NETSIM_ADVICE`, or else `quick`.

    Raises:
        EngineError: There is no such level.
    """
    level = level or os.environ.get("NETSIM_ADVICE") or "quick"
    if level not in EFFORTS:
        raise EngineError(f'unknown advice level "{level}": use none, quick or full')
    return EFFORTS[level]
