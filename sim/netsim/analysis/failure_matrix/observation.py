"""Simulates one run of a case for as long as it takes to know its outcome."""

from __future__ import annotations

import math
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from netsim.analysis.advice.steady_state import count_requests
from netsim.analysis.advice.trial_runner import TrialRunner
from netsim.analysis.failure_matrix.cases import Case
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.results.metrics.recovery import (
    FINAL_PERIOD_REQUESTS,
    ClientImpact,
    measure_client_impact,
)
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.root import Scenario

#: The control plane is simulated alone for each of these times, until it has nothing left to do.
CONTROL_PLANE_HORIZONS_S: tuple[float, ...] = (90, 360, 1440, 5760)
#: Clients are then observed for each of these times, until they have recovered. The last one is
#: longer than the 127 s for which Linux tries to connect.
CLIENT_HORIZONS_S = (10, 40, 160)
#: The observation after a failure that takes down a service for good.
PERMANENT_OUTAGE_OBSERVATION_S = 60
#: The warm-up, and the time before the event that shows the usual service, each cover this many
#: requests, within the limits below.
LEAD_IN_REQUESTS = 300
MIN_LEAD_IN_S, MAX_LEAD_IN_S = 1, 30
#: Spreads the events of successive runs evenly over the phase of periodic checks.
GOLDEN_RATIO = (math.sqrt(5) - 1) / 2
#: What a run costs apart from its events, in events. An event takes about a microsecond.
WORK_PER_RUN, WORK_PER_NODE, WORK_PER_TASK = 50_000, 2_000, 500


class Observation(NamedTuple):
    """One run of a case.

    Attributes:
        scenario: The scenario that was simulated, with the event and the final duration.
        record: The run. The case is its only entry of `failovers`.
        impact: What the event cost the clients.
        observed_s: How long the run went on after the event.
    """

    scenario: Scenario
    record: RunRecord
    impact: ClientImpact
    observed_s: float


@dataclass
class Observer:
    """Simulates runs of cases, and counts the work in a way that is the same on every machine.

    Attributes:
        runner: Simulates the runs.
        model: The swarm without faults or operations.
        baseline: A run of that swarm, which shows its request rate and the cost of a second.
        work: The work done so far, in events.
    """

    runner: TrialRunner
    model: Model
    baseline: RunRecord
    work: float = 0.0
    _first_horizons_s: dict[Case, float] = field(default_factory=dict)

    @property
    def load_rps(self) -> float:
        """The requests per second of all workloads."""
        return max(1, count_requests(self.baseline)) * PS_PER_S / self.baseline.duration_ps

    def estimate_work(self, simulated_s: float) -> float:
        """Estimate the work of a run of this length."""
        events = self.baseline.events * simulated_s * PS_PER_S / self.baseline.simulated_ps
        nodes, tasks = len(self.model.nodes), len(self.model.tasks)
        return events + WORK_PER_RUN + WORK_PER_NODE * nodes + WORK_PER_TASK * tasks

    def observe(
        self, scenario: Scenario, case: Case, run_index: int, max_work: float = math.inf
    ) -> Observation | None:
        """Simulate a run of a case until its clients have recovered or clearly cannot.

        Args:
            scenario: The scenario to add the case to.
            case: The node failure or update.
            run_index: Selects the random streams.
            max_work: The run is not started if it is expected to take `work` beyond this. Once
                started, it is always observed to its end.

        Returns:
            The run, or None if it would take too long or was interrupted.
        """
        lead_s = min(max(LEAD_IN_REQUESTS / self.load_rps, MIN_LEAD_IN_S), MAX_LEAD_IN_S)
        at_ps = round(lead_s * PS_PER_S)
        check = scenario.outside.load_balancer.healthcheck
        phase_ps = (run_index * GOLDEN_RATIO % 1) * (check.interval if check else PS_PER_S)
        warmup_ps = min(scenario.warmup_ps, at_ps) + round(phase_ps)
        variant = case.add_to(scenario, at_ps).model_copy(update={"warmup": warmup_ps})

        def simulate(observed_s: float, **changes: object) -> Observation | None:
            changes["duration"] = at_ps + math.ceil(observed_s) * PS_PER_S
            return self._simulate(variant.model_copy(update=changes), case, run_index)

        def is_affordable(observed_s: float) -> bool:
            return self.work + self.estimate_work(2 * lead_s + observed_s) <= max_work

        # Without load, a run costs little and shows when the last task is replaced.
        swarm, busy_s = None, 0.0
        for horizon_s in CONTROL_PLANE_HORIZONS_S:
            swarm = simulate(horizon_s, load={}) if is_affordable(busy_s) else None
            if swarm is None or swarm.record.outcomes[0].state is not None:
                break
            swarm, busy_s = None, horizon_s
        if swarm is None:
            return None
        first_s = self._first_horizons_s.get(case, 0) if scenario is self.model.scenario else 0
        observation, times_s = None, self._plan_observation_times_s(case, swarm, first_s)
        if not is_affordable(min(times_s.values())):
            return None
        for horizon_s, observed_s in times_s.items():
            observation = simulate(observed_s)
            if scenario is self.model.scenario:  # A fix may need less time.
                self._first_horizons_s[case] = horizon_s
            if not observation or (
                observation.impact.outcome.state and not observation.impact.problem
            ):
                break
        return observation

    def _plan_observation_times_s(
        self, case: Case, swarm: Observation, first_horizon_s: float
    ) -> dict[float, float]:
        """Return how long to observe after the event, by client horizon, in ascending order.

        `swarm` is the run without load. Horizons below `first_horizon_s` were too short in earlier
        runs, and are left out.
        """
        event, outcome = swarm.record.failovers[0], swarm.record.outcomes[0]
        last_s = float(str(swarm.record.timeline[-1]["t_s"])) - float(event["at_s"] or 0)
        settled_s = float(event["recovered_s"] or last_s)
        cause = outcome.cause
        if (
            cause
            and outcome.is_permanent
            and case.sole_services
            and (cause.code == "no_majority" or cause.where in case.sole_services)
        ):
            return {0: PERMANENT_OUTAGE_OBSERVATION_S}
        # The second half of the horizon must have enough requests to show an error rate.
        shortest_s = max(first_horizon_s, FINAL_PERIOD_REQUESTS / 2 / self.load_rps)
        horizons_s = [each for each in CLIENT_HORIZONS_S if each >= shortest_s]
        return {each: settled_s + each for each in horizons_s or CLIENT_HORIZONS_S[-1:]}

    def _simulate(self, scenario: Scenario, case: Case, run_index: int) -> Observation | None:
        record = self.runner.simulate(scenario, "fast", run_index)
        if record is None:
            return None
        self.work += record.events + self.estimate_work(0) / 2
        # Out-of-memory kills are events of their own, but here they are part of the case.
        index = [event["fault"] for event in record.failovers].index(case.label)
        own = slice(index, index + 1)
        record = replace(
            record,
            failovers=record.failovers[own],
            outcomes=record.outcomes[own],
            removed_by_node_s=[],
        )
        observed_s = record.duration_ps / PS_PER_S - float(record.failovers[0]["at_s"] or 0)
        return Observation(scenario, record, measure_client_impact(record, 0), round(observed_s))
