"""Simulates variants of a scenario, in this process or in several: replications until each is decided."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from netsim.analysis.advice.bisection import LOOKS
from netsim.analysis.advice.objectives import Kept
from netsim.analysis.advice.sustainability import Outcome, carried
from netsim.analysis.advice.trial import Trial
from netsim.simulation.runner.executor import WorkerPool
from netsim.simulation.runner.run import SimulationJob, simulate_batch

if TYPE_CHECKING:
    from netsim.network.model.entities import Model
    from netsim.results.records.run_record import RunRecord
    from netsim.scenario.schema.root import Scenario
    from netsim.simulation.coupling.control_events import SameSwarm

FIRST = 5


def schedule(first: int, most: int) -> list[int]:
    """How many replications there are at each look: at most `LOOKS` looks, growing by ratio from first to most."""
    first = min(first, most)
    ratio = (most / first) ** (1 / (LOOKS - 1))
    return sorted({max(first, round(first * ratio**k)) for k in range(LOOKS)})


class Bench:
    """Runs replications; the same for any number of processes, which live as long as the bench.

    ``looks``: after how many replications a variant is judged; a single replication decides by the values alone,
    several by whole intervals, and what stays undecided is open.
    """

    def __init__(
        self,
        engine: str,
        seed: int,
        looks: Sequence[int],
        jobs: int,
        stop: Callable[[], bool],
        on_trial: Callable[[int], None] | None = None,
    ) -> None:
        self.on_trial = on_trial
        self.engine, self.seed, self.looks, self.stop = engine, seed, looks, stop
        self.budget = math.inf
        self.replications = 0
        self.visits = 0
        self.pool = WorkerPool(jobs)

    def __enter__(self) -> Bench:
        return self

    def __exit__(self, *_: object) -> None:
        self.pool.close()

    def outcome(self, scenario: Scenario, kept: Kept) -> Outcome:
        """Replicate until every expectation is decided. What cannot be set up is bad, with the reason."""
        from netsim.network.build import build_model
        from netsim.scenario.problems import ScenarioError
        from netsim.simulation.runner.run import check_engine

        try:
            model = build_model(scenario)
        except ScenarioError as error:
            first = error.problems[0]
            return Outcome("bad", reason=first.summary)
        engine = check_engine(self.engine, scenario)
        records: list[RunRecord] = []
        judged = Outcome("open")
        for total in self.looks:
            records += self._run(model, engine, range(len(records), total))
            if len(records) < total:
                break  # stopped
            alone = self.looks[-1] == 1
            judged = carried(Trial(scenario, model, records, alone), kept, not alone)
            if judged.side != "open" or judged.reason is not None:
                break
        return judged

    def replay(
        self, scenario: Scenario, engine: str, number: int = 0, same: SameSwarm | None = None
    ) -> RunRecord | None:
        """A replication with all that happens in it; None if it was stopped. ``same``: see `netsim.simulation.coupling.fixed_point.simulate`. Raises
        `ScenarioError`."""
        from netsim.network.build import build_model
        from netsim.simulation.runner.run import get_simulator

        record = get_simulator(engine, same)(
            scenario, build_model(scenario), self.seed, number, None, self.stop
        )
        self._count([record])
        return record if record.complete else None

    def _run(self, model: Model, engine: str, numbers: range) -> list[RunRecord]:
        """The replications of these numbers; fewer when stopped."""
        job = SimulationJob(model, engine, self.seed)
        records = simulate_batch(job, numbers, self.pool, self.stop)
        self._count(records)
        return records

    @property
    def spent(self) -> bool:
        """Whether the trials have taken as many visits as they may (``budget``): what is known then is the answer."""
        return self.visits > self.budget

    def _count(self, records: Sequence[RunRecord]) -> None:
        self.replications += len(records)
        self.visits += sum(record.visits for record in records)
        if self.on_trial is not None:
            self.on_trial(self.replications)
