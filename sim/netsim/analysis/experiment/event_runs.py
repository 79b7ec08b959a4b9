"""Simulates runs during a crash, update or drain, until the stopping rule is satisfied.

Each run ends when the event is over, which `Observation` decides.
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping
from dataclasses import replace
from functools import partial
from itertools import islice

from netsim.analysis.experiment.case import Case, iter_run_indexes
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import (
    Event,
    Experiment,
    set_period,
)
from netsim.analysis.experiment.judging import judge_event_runs, judge_window
from netsim.analysis.experiment.observation import (
    CaseRun,
    EndOfRunTest,
    Observation,
    SharedRun,
)
from netsim.analysis.experiment.run_length import (
    RunPeriod,
)
from netsim.analysis.experiment.run_store import Order, RunStore, fingerprint_scenario
from netsim.analysis.experiment.step_sample import StepSample
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.network.model.entities import Model
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.root import Scenario
from netsim.simulation.runner.run import SimulationJob


class EventSampler:
    """The runs of one experiment during its event."""

    def __init__(
        self,
        store: RunStore,
        experiment: Experiment,
        event: Event,
        model: Model,
        rule: StoppingRule,
    ) -> None:
        """Prepare the runs. Only the compiled engine simulates them."""
        self._store = store
        self._experiment = experiment
        self._event = event
        is_whole = event.extent.load_share == 1 and not event.case.left_out
        self._model = model if is_whole else replace(model, scenario=experiment.observed)
        self._rule = rule
        self._job = store.create_job(experiment, model)._replace(engine="fast")
        self._scenario_key = fingerprint_scenario(self._model.scenario)
        self._runs: list[CaseRun] = []

    def sample(self, pilot: RunRecord) -> Evidence:
        """Add runs until the rule wants no more.

        Args:
            pilot: A run at the same load without the event, which shows the usual service.
        """
        event = self._event
        rule = self._rule
        indexes = event.case.iter_run_indexes(self._model, self._job.seed)
        wanted_runs = rule.min_runs
        while True:
            batch = islice(indexes, wanted_runs - len(self._runs))
            self._runs += self._store.map(partial(self._get_run, pilot), batch)
            evidence = judge_event_runs(self._experiment, event, self._model, self._runs)
            wanted_runs = rule.count_runs(evidence)
            if wanted_runs <= len(self._runs):
                return evidence

    def observe_together(
        self, pilot: RunRecord, samples: Mapping[Case, StepSample | None]
    ) -> SharedRun:
        """Return one run of several events, each with the steps of its sample."""
        index = next(iter_run_indexes(self._model, self._job.seed, list(samples)))
        _, observation = self._prepare(pilot, index, samples)
        return observation.observe_all()

    def _get_run(self, pilot: RunRecord, index: int) -> CaseRun:
        key, observation = self._prepare(pilot, index, {})
        return self._store.get_or_create_run(key, self._model, observation.observe)

    def _prepare(
        self, pilot: RunRecord, index: int, samples: Mapping[Case, StepSample | None]
    ) -> tuple[Hashable, Observation]:
        """Return the key of a run, and the means to simulate it."""
        case = self._event.case
        # A changed swarm may have other timers.
        lasting_per_s = 0.0 if self._experiment.changes else self._event.lasting_per_s
        # The cache cannot look into the test that ends a run, so this key stands for that test.
        end_key = (
            case.label,
            case.subject,
            case.has_leader,
            *self._event.extent,
            lasting_per_s,
            self._event.measured_s,
            tuple(self._model.scenario.thresholds),
            self._model.scenario.has_implicit_thresholds,
            self._experiment.scenario.duration,
            pilot.events,
            pilot.duration_ps,
            *((each.label, sample and sample.steps) for each, sample in samples.items()),
        )
        key = self._scenario_key, self._job.seed, index, end_key
        job = self._job._replace(end_key=end_key)
        return key, Observation(
            model=self._model,
            case=case,
            pilot=pilot,
            simulate=partial(self._simulate_variant, key, job, index),
            judge=partial(judge_window, self._experiment.scenario.duration),
            full_load=self._experiment.loaded,
            extent=self._event.extent,
            lasting_per_s=lasting_per_s,
            measured_s=self._event.measured_s,
            samples=samples,
        )

    def _simulate_variant(
        self,
        key: Hashable,
        job: SimulationJob,
        index: int,
        variant: Scenario,
        period: RunPeriod,
        watch: EndOfRunTest,
        work_s: float,
    ) -> tuple[Scenario, RunRecord]:
        # Events, run lengths and fewer requests change nothing that the model holds.
        scenario = set_period(variant, period)
        job = job._replace(
            model=replace(job.model, scenario=scenario),
            is_finished=watch,
            built_from=job.model.scenario,
        )
        return scenario, self._store.fetch_run(Order(key, job, index, lambda: work_s))
