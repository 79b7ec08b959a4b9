"""Finds out how long an incident lasts, by watching one of its runs like a row of the matrix.

The runs that are judged need one duration, so the watched run only supplies that.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, replace

from netsim.analysis.experiment.experiment import Experiment, set_period
from netsim.analysis.experiment.maintenance import (
    estimate_failover_s,
    estimate_replacement_s,
    estimate_update_s,
)
from netsim.analysis.experiment.observation import (
    BOUND_FACTOR,
    MAX_PATIENCE_WORK_S,
    EventTimes,
    bound_work_s,
    estimate_run_work_s,
    plan_schedule,
)
from netsim.analysis.experiment.recovery_watch import (
    PERMANENT_OUTAGE_OBSERVATION_S,
    RecoveryWatch,
    Schedule,
)
from netsim.analysis.experiment.run_length import RunPeriod
from netsim.analysis.experiment.run_store import Order, RunStore, fingerprint_scenario
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.results.impact.outcome import measure_client_impact
from netsim.results.impact.recovery import list_recoveries
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.thresholds import ThresholdResult
from netsim.scenario.incidents import list_incident_events
from netsim.scenario.schema.events import OperationSpec, apply_service_update
from netsim.scenario.schema.fault_spec import Damage, FaultSpec
from netsim.scenario.schema.root import Scenario
from netsim.simulation.controlplane.faults.injection import measure_flapping_ps


def estimate_incident_times(model: Model) -> EventTimes:
    """Return the times of the events in a scenario's measured period, taken as one event."""
    scenario = model.scenario
    events = list_incident_events(scenario)
    start_s = min(event.at for event in events) / PS_PER_S
    ends_s = [event.at / PS_PER_S + _measure_fault_s(scenario, event) for event in events]
    settled_s = max(
        end_s + _estimate_reaction_s(model, event)
        for event, end_s in zip(events, ends_s, strict=True)
    )
    expected_s = settled_s - start_s
    fault_s = max(ends_s) - start_s
    return EventTimes(start_s, fault_s, expected_s, fault_s + BOUND_FACTOR * (expected_s - fault_s))


def _measure_fault_s(scenario: Scenario, event: FaultSpec | OperationSpec) -> float:
    """Return the time until a fault is over and its nodes have booted, or has been seen enough."""
    if isinstance(event, OperationSpec):
        return 0.0
    if event.for_ is None and not event.kind.ends_by_itself:
        return PERMANENT_OUTAGE_OBSERVATION_S
    constants = load_swarm_constants()
    length_ps = measure_flapping_ps(event) if event.flap else event.for_ or 0
    if event.kind.ends_by_itself and event.kind.damage & Damage.DAEMON_EXIT:
        length_ps += constants.stop_timeout_ps  # Its time counts from the exit of dockerd.
    if event.kind.damage & Damage.POWER:
        length_ps += max(map(constants.get_boot_ps, scenario.nodes.values()))
    return length_ps / PS_PER_S


def _estimate_reaction_s(model: Model, event: FaultSpec | OperationSpec) -> float:
    scenario = model.scenario
    specs = scenario.services.values()
    if isinstance(event, FaultSpec):
        return max((estimate_failover_s(scenario, x, has_leader=False) for x in specs), default=0)
    times_s = [estimate_replacement_s(spec) for spec in specs]
    for name, update in (event.update or {}).items():
        updated = apply_service_update(scenario.services[name], update)
        times_s.append(estimate_update_s(updated, len(model.services.get(name, ()))))
    if event.rollback:
        spec = scenario.services[event.rollback]
        times_s.append(estimate_update_s(spec, len(model.services.get(event.rollback, ()))))
    return max(times_s, default=0)


def list_open_events(record: RunRecord) -> set[int]:
    """Return the indexes of the events after which the swarm or its clients had yet to recover."""
    impacts = (measure_client_impact(record, index) for index in range(len(record.failovers)))
    return {index for index, x in enumerate(impacts) if x.outcome.state is None or x.problem}


@dataclass
class IncidentWatcher:
    """Simulates runs of an experiment's own events, each until they are over.

    Attributes:
        store: Supplies the runs.
        experiment: The scenario with the events. Its duration does not matter.
        pilot: A run without them, which shows the usual service.
    """

    store: RunStore
    experiment: Experiment
    pilot: RunRecord

    def __post_init__(self) -> None:
        """Build the swarm."""
        self._model = self.store.models.get(self.experiment.build())

    def watch(self, index: int) -> RunRecord:
        """Return the run with this index. It waits for a known timer, unless that is costly."""
        model = self._model
        schedule = plan_schedule(model, self.pilot, estimate_incident_times(model), is_judged=False)
        record = self._simulate(index, schedule)
        end_s = _find_end_by_timers_s(record)
        if end_s is None or estimate_run_work_s(model, self.pilot, end_s) > MAX_PATIENCE_WORK_S:
            return record
        # The watch counts these times from when the swarm has settled, so they are ample.
        longer = schedule._replace(
            timers_s=end_s, patience_s=end_s, deadline_s=schedule.deadline_s + math.ceil(end_s)
        )
        return self._simulate(index, longer)

    def _simulate(self, index: int, schedule: Schedule) -> RunRecord:
        model = self._model
        usual = {each.place: each for each in list_recoveries(self.pilot)}
        max_work_s = bound_work_s(model, self.pilot, schedule)
        watch = RecoveryWatch(usual, _judge_nothing, schedule, max_work_s)
        period = RunPeriod(model.scenario.warmup_ps, (schedule.deadline_s + 1) * PS_PER_S)
        scenario = set_period(model.scenario, period)
        job = self.store.create_job(self.experiment, model)._replace(
            model=replace(model, scenario=scenario),
            engine="fast",
            is_trial=True,
            is_finished=watch,
            end_key=(*schedule, self.pilot.events, self.pilot.duration_ps),
            built_from=model.scenario,
        )
        key = fingerprint_scenario(scenario), job.seed, job.end_key, index
        work_s = estimate_run_work_s(model, self.pilot, schedule.settled_by_s)
        return self.store.fetch_run(Order(key, job, index, lambda: work_s))


def _judge_nothing(model: Model, window: RunRecord) -> list[ThresholdResult]:
    """Leave the thresholds of an incident to its whole runs."""
    return []


def _find_end_by_timers_s(record: RunRecord) -> float | None:
    """Return the time of a run by which timers will have ended its failures, if that is known."""
    ends_s = []
    for index, event in enumerate(record.failovers):
        if within_s := measure_client_impact(record, index).ends_within_s:
            ends_s.append(event["at_s"] + within_s)
    return max(ends_s, default=None)
