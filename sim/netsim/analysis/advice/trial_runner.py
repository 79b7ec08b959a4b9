"""Simulates variants of a scenario and keeps count of what they cost."""

from __future__ import annotations

import math
import threading
from collections.abc import Callable, Sequence
from dataclasses import replace

from netsim.analysis.advice.bisection import MAX_SEQUENTIAL_TESTS_PER_SEARCH_POINT
from netsim.analysis.advice.objectives import ServiceLevelObjectives
from netsim.analysis.advice.sustainability import TrialOutcome, judge_whether_trial_sustained_load
from netsim.analysis.advice.trial import Trial
from netsim.core.messages import message
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.results.records.run_record import RunRecord
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario
from netsim.simulation.run import SimulationRun
from netsim.simulation.runner.run import (
    SimulationJob,
    check_engine,
    get_simulator,
    simulate_replication_batch,
)
from netsim.simulation.runner.threads import ThreadPool

# The number of runs at the first checkpoint of a plan. An even number leaves no core idle.
MIN_RUNS_BEFORE_FIRST_THRESHOLD_CHECK = 4
# All runs of a scenario are repeated for a recommendation only if that takes a few seconds.
MAX_RUNS_FOR_CHEAP_RERUN = 10
MAX_EVENTS_FOR_CHEAP_RERUN = 2.5e6
# Variants that differ only in these scenario keys have the same packet routes.
KEYS_THAT_KEEP_ROUTES = ("duration", "warmup", "load", "thresholds", "faults", "operations")
# The same holds for these keys of a service.
SERVICE_KEYS_THAT_KEEP_ROUTES = ("work", "resources")


def plan_run_counts_for_threshold_checks(min_runs: int, max_runs: int) -> list[int]:
    """Return the run counts at which to pause a simulation and check its thresholds.

    The counts grow geometrically from `min_runs` to `max_runs`.
    """
    min_runs = min(min_runs, max_runs)
    ratio = (max_runs / min_runs) ** (1 / (MAX_SEQUENTIAL_TESTS_PER_SEARCH_POINT - 1))
    return sorted(
        {
            max(min_runs, round(min_runs * ratio**k))
            for k in range(MAX_SEQUENTIAL_TESTS_PER_SEARCH_POINT)
        }
    )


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
        checkpoints: Sequence[int],
        jobs: int | ThreadPool,
        stop: Callable[[], bool],
        on_trial: Callable[[int], None] | None = None,
    ) -> None:
        """Create a runner.

        Args:
            engine: The simulation engine.
            seed: The seed that all variants share.
            checkpoints: The increasing run counts after which a variant is judged. With `[1]`, it
                is judged by the values of one run, otherwise by confidence intervals.
            jobs: The number of threads, or a pool to share with other work.
            stop: Returns True to interrupt the simulation.
            on_trial: Called after each batch of runs with the number of runs so far.
        """
        self.engine, self.seed, self.checkpoints = engine, seed, checkpoints
        self._owns_pool = isinstance(jobs, int)
        self.pool = ThreadPool(jobs) if isinstance(jobs, int) else jobs
        self.stop: Callable[[], bool] = lambda: stop() or self.pool.is_closed
        self.runs = self.events = 0
        self.event_budget = math.inf
        self._on_trial, self._count_lock = on_trial, threading.Lock()
        self._packet_routes_by_swarm: list[tuple[object, dict[object, object]]] = []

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
        runs: int | None = None,
    ) -> TrialOutcome:
        """Simulate a scenario without faults, adding runs until it clearly passes or fails.

        Args:
            scenario: The variant, with the thresholds of `objectives`.
            objectives: The thresholds to meet.
            runs: A fixed number of runs to judge by their values, instead of the checkpoints.

        Returns:
            The outcome. An invalid variant fails, and an interrupted one is inconclusive.
        """
        try:
            model = self.share_packet_routes(build_model(scenario))
        except ScenarioError as error:
            reason = message("overload.invalid", problem=error.problems[0].summary)
            return TrialOutcome("fail", reason=reason)
        job = SimulationJob(model, check_engine(self.engine, scenario), self.seed, ideal_swarm=True)
        use_intervals = not runs and self.checkpoints[-1] > 1
        records: list[RunRecord] = []
        outcome = TrialOutcome("inconclusive")
        for total in [runs] if runs else self.checkpoints:
            batch = simulate_replication_batch(
                job, range(len(records), total), self.pool, self.stop
            )
            self._update_run_and_event_counts(batch)
            records = [*records, *batch]
            if len(records) < total:  # The batch was interrupted.
                break
            trial = Trial(
                scenario, model, records, skip_resource_confidence_intervals=not use_intervals
            )
            outcome = judge_whether_trial_sustained_load(
                trial, objectives, use_intervals=use_intervals
            )
            if outcome.status != "inconclusive" or outcome.reason is not None:
                break
        return outcome

    def simulate(
        self,
        scenario: Scenario,
        engine: str,
        run_index: int,
        is_finished: Callable[[SimulationRun], bool] | None = None,
    ) -> RunRecord | None:
        """Simulate one run, including its faults and operations.

        Args:
            scenario: The variant.
            engine: An engine name that `get_simulator` accepts.
            run_index: The run number, from 0. With the seed, it determines the random numbers.
            is_finished: Can end the run early. See `SimulationRun`.

        Returns:
            The record, or None if the run was interrupted.

        Raises:
            ScenarioError: The variant is invalid.
        """
        simulate = get_simulator(engine, is_finished=is_finished, is_trial=True)
        model = self.share_packet_routes(build_model(scenario))
        record = simulate(scenario, model, self.seed, run_index, None, self.stop)
        self._update_run_and_event_counts([record])
        return record if record.complete else None

    def share_packet_routes(self, model: Model) -> Model:
        """Let a model share its packet routes with the trials of the same swarm, and return it."""
        blank = dict.fromkeys(SERVICE_KEYS_THAT_KEEP_ROUTES)
        services = {name: vars(spec) | blank for name, spec in model.scenario.services.items()}
        swarm = vars(model.scenario) | dict.fromkeys(KEYS_THAT_KEEP_ROUTES) | {"services": services}
        for other, routes in self._packet_routes_by_swarm:
            if other == swarm:
                return replace(model, packet_routes=routes)
        self._packet_routes_by_swarm.append((swarm, model.packet_routes))
        return model

    def _update_run_and_event_counts(self, records: Sequence[RunRecord]) -> None:
        with self._count_lock:
            self.runs += len(records)
            self.events += sum(record.events for record in records)
            if self._on_trial is not None:
                self._on_trial(self.runs)
