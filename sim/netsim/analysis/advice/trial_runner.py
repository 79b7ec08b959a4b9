"""Simulates variants of a scenario and keeps count of what they cost."""

from __future__ import annotations

import math
import threading
from collections.abc import Callable, Sequence
from dataclasses import replace

from netsim.analysis.advice.objectives import ServiceLevelObjectives
from netsim.analysis.advice.outcome import TrialOutcome, judge_trial
from netsim.analysis.advice.trial import Trial
from netsim.core.messages import message
from netsim.core.stats.intervals import CONFIDENCE_LEVEL, t_quantile
from netsim.network.build import build_model, reuse_model
from netsim.network.model.entities import Model
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.thresholds import ThresholdResult
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario
from netsim.simulation.run import SimulationRun
from netsim.simulation.runner.run import (
    SimulationJob,
    check_engine,
    simulate_replication,
    simulate_replication_batch,
)
from netsim.simulation.runner.threads import ThreadPool

# An experiment is first judged after this many runs, and then whenever their number has tripled.
MIN_RUNS_FOR_VERDICT = 4
# Before its last run, an experiment ends only on this much evidence. That keeps the overall level
# near 95% despite the repeated tests (Haybittle, British Journal of Radiology 44, 1971).
INTERIM_CONFIDENCE_LEVEL = 0.99
# All runs of a scenario are repeated for a recommendation only if that takes a few seconds.
MAX_RUNS_FOR_CHEAP_RERUN = 10
MAX_EVENTS_FOR_CHEAP_RERUN = 2.5e6
# Variants that differ only in these scenario keys have the same packet routes.
KEYS_THAT_KEEP_ROUTES = ("duration", "warmup", "load", "thresholds", "faults", "operations")
# The same holds for these keys of a service.
SERVICE_KEYS_THAT_KEEP_ROUTES = ("work", "resources")


def _is_settled(outcome: TrialOutcome, max_runs: int) -> bool:
    """Return whether going on up to `max_runs` is unlikely to change the status of an outcome."""
    trial = outcome.trial
    assert trial is not None
    if outcome.is_saturated:
        return True
    if outcome.runs < MIN_RUNS_FOR_VERDICT and outcome.status != "fail":
        return False
    is_first_pass = outcome.status == "pass" and outcome.runs == MIN_RUNS_FOR_VERDICT
    if is_first_pass and trial.may_differ_in_other_runs:
        return False
    wide, narrow = (
        t_quantile((1 + level) / 2, outcome.runs - 1)
        for level in (INTERIM_CONFIDENCE_LEVEL, CONFIDENCE_LEVEL)
    )

    def is_final(check: ThresholdResult) -> bool:
        if check.status == "inconclusive":
            # The first few runs predict too poorly how many are needed.
            is_futile = 2 * outcome.runs >= max_runs and (check.more_runs or 0) > max_runs
            return check.margin is None or is_futile
        if check.value is None or check.low is None or check.high is None:
            return True
        half_width = max(check.high - check.value, check.value - check.low)
        return abs(check.value - check.limit) >= half_width * wide / narrow

    decisive = (is_final(each) for each in outcome.checks if each.status == outcome.status)
    return any(decisive) if outcome.status == "fail" else all(decisive)


def is_cheap_to_repeat(records: Sequence[RunRecord]) -> bool:
    """Return whether repeating these runs with a modified scenario takes only a few seconds."""
    events = sum(record.events for record in records)
    return len(records) <= MAX_RUNS_FOR_CHEAP_RERUN and events <= MAX_EVENTS_FOR_CHEAP_RERUN


class TrialRunner:
    """A context manager that simulates variants of a scenario (trials) and counts their cost.

    Its methods can be called from several threads. Callers must read the counts only while no
    trial is running, so that their decisions do not depend on the number of threads.

    Attributes:
        pool: The threads in which independent trials can run.
        stop: Returns True if trials should end early.
        runs: The number of runs simulated so far.
        events: The number of events simulated so far.
        event_budget: The number of events after which callers should not start optional trials.
    """

    def __init__(
        self,
        engine: str,
        seed: int,
        jobs: int | ThreadPool,
        stop: Callable[[], bool],
        on_trial: Callable[[int], None] | None = None,
    ) -> None:
        """Create a runner.

        Args:
            engine: The simulation engine.
            seed: The seed that all variants share.
            jobs: The number of threads, or a pool to share with other work.
            stop: Returns True to interrupt the simulation.
            on_trial: Called after each batch of runs with the number of runs so far.
        """
        self.engine, self.seed = engine, seed
        self._owns_pool = isinstance(jobs, int)
        self.pool = ThreadPool(jobs) if isinstance(jobs, int) else jobs
        self.stop: Callable[[], bool] = lambda: stop() or self.pool.is_closed
        self.runs = self.events = 0
        self.event_budget = math.inf
        self._on_trial, self._count_lock = on_trial, threading.Lock()
        self._first_model_by_swarm: list[tuple[object, Model]] = []

    def __enter__(self) -> TrialRunner:
        """Return the runner itself."""
        return self

    def __exit__(self, *_: object) -> None:
        """Stop the trials that are still running, unless the pool is shared."""
        if self._owns_pool:
            self.pool.__exit__()

    @property
    def is_over_event_budget(self) -> bool:
        """Whether this runner has simulated more events in total than `event_budget` allows."""
        return self.events > self.event_budget

    def evaluate(
        self,
        scenario: Scenario,
        objectives: ServiceLevelObjectives,
        max_runs: int = 1,
        simulate: Callable[[int], RunRecord | None] | None = None,
        batch_runs: int = 0,
    ) -> TrialOutcome:
        """Simulate a scenario without faults, adding runs until it clearly passes or fails.

        Args:
            scenario: The variant, with the thresholds of `objectives`.
            objectives: The thresholds to meet.
            max_runs: The number of runs after which the outcome may remain inconclusive.
            simulate: Returns the run with a given number, instead of a plain run of `scenario`.
            batch_runs: If set, the outcome is judged after every this many runs.

        Returns:
            The outcome. An invalid variant fails, and an interrupted one is inconclusive.
        """
        try:
            model = self.get_model(scenario)
        except ScenarioError as error:
            reason = message("overload.invalid", problem=error.problems[0].summary)
            return TrialOutcome("fail", reason=reason)
        job = SimulationJob(model, check_engine(self.engine, scenario), self.seed, ideal_swarm=True)
        records: list[RunRecord] = []
        while True:
            total = min(
                max_runs, len(records) + (batch_runs or 2 * len(records) or MIN_RUNS_FOR_VERDICT)
            )
            numbers = range(len(records), total)
            if simulate:
                batch = list(filter(None, self.pool.map(simulate, numbers)))
            else:
                batch = simulate_replication_batch(job, numbers, self.pool, self.stop)
                self._update_run_and_event_counts(batch)
            records = [*records, *batch]
            if len(records) < total:  # The batch was interrupted.
                return TrialOutcome("inconclusive")
            outcome = judge_trial(Trial(scenario, model, records), objectives)
            if total == max_runs or not outcome.runs or _is_settled(outcome, max_runs):
                return outcome

    def simulate(
        self,
        scenario: Scenario | Model,
        engine: str,
        run_index: int,
        is_finished: Callable[[SimulationRun], bool] | None = None,
    ) -> RunRecord | None:
        """Simulate one run, including its faults and operations.

        Args:
            scenario: The variant, or its model.
            engine: An engine name that `get_simulator` accepts.
            run_index: The run number, from 0. With the seed, it determines the random numbers.
            is_finished: Can end the run early. See `SimulationJob`.

        Returns:
            The record, or None if the run was interrupted.

        Raises:
            ScenarioError: The variant is invalid.
        """
        model = scenario if isinstance(scenario, Model) else self.get_model(scenario)
        job = SimulationJob(model, engine, self.seed, is_trial=True, is_finished=is_finished)
        record = simulate_replication(job, run_index, self.pool, self.stop)
        self._update_run_and_event_counts([record] if record else [])
        return record

    def get_model(self, scenario: Scenario) -> Model:
        """Return a variant's model, which is built only if no earlier one can be reused.

        Raises:
            ScenarioError: The variant is invalid.
        """
        reused = (reuse_model(model, scenario) for _, model in self._first_model_by_swarm)
        return next(filter(None, reused), None) or self.share_packet_routes(build_model(scenario))

    def share_packet_routes(self, model: Model) -> Model:
        """Let a model share its packet routes with the trials of the same swarm, and return it."""
        blank = dict.fromkeys(SERVICE_KEYS_THAT_KEEP_ROUTES)
        services = {name: vars(spec) | blank for name, spec in model.scenario.services.items()}
        swarm = vars(model.scenario) | dict.fromkeys(KEYS_THAT_KEEP_ROUTES) | {"services": services}
        swarm["placement"] = model.placement
        for other, first in self._first_model_by_swarm:
            if other == swarm:
                return replace(model, packet_routes=first.packet_routes)
        self._first_model_by_swarm.append((swarm, model))
        return model

    def _update_run_and_event_counts(self, records: Sequence[RunRecord]) -> None:
        with self._count_lock:
            self.runs += len(records)
            self.events += sum(record.events for record in records)
            if self._on_trial is not None:
                self._on_trial(self.runs)
