"""Simulates variants of a scenario, in this process or in several: replications until each is decided."""

from __future__ import annotations

import gc
import math
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from netsim.analysis.advice.bisection import LOOKS
from netsim.analysis.advice.objectives import Kept
from netsim.analysis.advice.sustainability import Outcome, carried
from netsim.analysis.advice.trial import Trial
from netsim.core.errors import EngineError

if TYPE_CHECKING:
    from concurrent.futures import ProcessPoolExecutor

    from netsim.network.model.entities import Model
    from netsim.results.records.run_record import RunRecord
    from netsim.scenario.schema.root import Scenario
    from netsim.simulation.coupling.control_events import SameSwarm

LOOK_EVERY_S = 0.2
FIRST = 5


def schedule(first: int, most: int) -> list[int]:
    """How many replications there are at each look: at most `LOOKS` looks, growing by ratio from first to most."""
    first = min(first, most)
    ratio = (most / first) ** (1 / (LOOKS - 1))
    return sorted({max(first, round(first * ratio**k)) for k in range(LOOKS)})


def _replicate(scenario: Scenario, engine: str, seed: int, replication: int) -> RunRecord:
    from netsim.network.build import build_model
    from netsim.simulation.runner.run import simulator

    return simulator(engine)(scenario, build_model(scenario), seed, replication)


def _workers(jobs: int) -> ProcessPoolExecutor:
    from netsim.core.process_pool import workers  # loaded only where there are several

    return workers(jobs)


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
        self.pool = _workers(jobs) if jobs > 1 else None

    def __enter__(self) -> Bench:
        gc.freeze()  # what is there already is not searched for garbage after each trial, which takes as long as the trial
        return self

    def __exit__(self, *_: object) -> None:
        gc.unfreeze()
        if self.pool is not None:
            self.pool.shutdown(cancel_futures=True)

    def outcome(self, scenario: Scenario, kept: Kept) -> Outcome:
        """Replicate until every expectation is decided. What cannot be set up is bad, with the reason."""
        from netsim.network.build import build_model
        from netsim.scenario.problems import ScenarioError
        from netsim.simulation.runner.run import fitting_engine

        try:
            model = build_model(scenario)
        except ScenarioError as error:
            first = error.problems[0]
            return Outcome("bad", reason=first.summary)
        engine = fitting_engine(self.engine, scenario, model)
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
        from netsim.simulation.runner.run import simulator

        record = simulator(engine, same)(
            scenario, build_model(scenario), self.seed, number, None, self.stop
        )
        self._count([record])
        return record if record.complete else None

    def _run(self, model: Model, engine: str, numbers: range) -> list[RunRecord]:
        """The replications of these numbers; fewer when stopped."""
        records = (
            self._side_by_side(model.scenario, engine, numbers)
            if self.pool
            else self._in_turn(model, engine, numbers)
        )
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

    def _in_turn(self, model: Model, engine: str, numbers: range) -> list[RunRecord]:
        from netsim.simulation.runner.run import simulator

        records: list[RunRecord] = []
        for number in numbers:
            record = simulator(engine)(model.scenario, model, self.seed, number, None, self.stop)
            if not record.complete:
                break
            records.append(record)
        return records

    def _side_by_side(self, scenario: Scenario, engine: str, numbers: range) -> list[RunRecord]:
        from concurrent.futures import FIRST_COMPLETED, wait
        from concurrent.futures.process import BrokenProcessPool

        assert self.pool is not None
        try:
            futures = [
                self.pool.submit(_replicate, scenario, engine, self.seed, number)
                for number in numbers
            ]
            waiting = set(futures)
            while waiting and not self.stop():
                _, waiting = wait(waiting, LOOK_EVERY_S, FIRST_COMPLETED)
            for future in waiting:
                future.cancel()
            return [] if waiting else [future.result() for future in futures]
        except BrokenProcessPool:
            raise EngineError(
                "a process that simulated died (out of memory?): try fewer --jobs"
            ) from None
