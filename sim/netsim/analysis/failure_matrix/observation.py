"""Simulates one run of a case for as long as it takes to know its outcome."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from copy import copy
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from netsim.analysis.advice.trial_runner import TrialRunner
from netsim.analysis.experiment.run_length import TAIL_STANDARD_DEVIATIONS, estimate_settling_ps
from netsim.analysis.experiment.steady_state import count_requests, measure_rps
from netsim.analysis.failure_matrix.cases import Case, count_task_requests
from netsim.analysis.failure_matrix.exposure import (
    PERMANENT_OUTAGE_OBSERVATION_S,
    estimate_pool_cycle_s,
    estimate_replacement_s,
)
from netsim.analysis.failure_matrix.maintenance import Operator, list_steps, merge_drains
from netsim.core.arrays import Int64Array
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.results.metrics.latency import measure_max_latency_ps
from netsim.results.metrics.recovery import (
    RECOVERY_CHECK_WINDOW_MIN_REQUESTS,
    RECOVERY_CHECK_WINDOW_PS,
    ClientImpact,
    ServicePeriod,
    WorkloadRecovery,
    measure_client_impact,
)
from netsim.results.records.run_record import RecoveryOutcome, RunRecord
from netsim.scenario.call_graph import resolve_target_to_endpoint
from netsim.scenario.schema.root import Scenario
from netsim.scenario.time_scales import estimate_handling_ps
from netsim.simulation.dataplane.dead_connections import count_dead_connections
from netsim.simulation.dataplane.session_control import has_recovering_sessions
from netsim.simulation.run import SimulationRun

#: The control plane is simulated alone for each of these times, until it has nothing left to do.
CONTROL_PLANE_RUN_DURATIONS_S: tuple[float, ...] = (150, 600, 2400, 9600)
#: Clients are observed for up to this many times as long after that, because a backlog drains more
#: slowly than it builds up. The lower limit is above the 127 s for which Linux tries to connect.
CLIENT_HORIZON_TO_SETTLING_TIME_RATIO = 4
MIN_CLIENT_RECOVERY_WAIT_S, MAX_CLIENT_RECOVERY_WAIT_S = 160, 400
#: Users without a timeout are blocked for that long, and the second half of the time is judged.
MIN_BLOCKED_USER_WAIT_S = 280
#: A run ends once the swarm has settled and its clients have been served as usual for this long.
RECOVERY_CONFIRMATION_PERIOD_S = RECOVERY_CHECK_WINDOW_PS // PS_PER_S
#: If many requests are open, their number must also have been steady for this many such periods.
LONG_QUIET_PERIODS = 2
#: A run waits at most this long for a workload's pool to fill, and again for it to be used up.
MAX_POOL_CYCLE_S = 600
#: A run may end with dead connections if they could add only this share to its failed requests.
NEGLIGIBLE_DEAD_CONNECTION_SHARE = 0.01
#: A drained node is activated after this time, or this many usual replacements of a task if that
#: is longer, even if some of its tasks run nowhere else.
MIN_DRAIN_PATIENCE_S, DRAIN_PATIENCE_IN_REPLACEMENTS = 60, 3
#: The warm-up, and the time before the event that shows the usual service, each cover this many
#: requests, within the limits below. Slow requests and jobs make them longer.
REQUESTS_BEFORE_FAULT = 300
MIN_TIME_BEFORE_FAULT_S, MAX_TIME_BEFORE_FAULT_S = 1, 30
#: What a run costs apart from its events, in events. An event takes about a microsecond.
RUN_SETUP_COST_IN_EVENTS, NODE_SETUP_COST_IN_EVENTS, TASK_SETUP_COST_IN_EVENTS = 50_000, 2_000, 500

EndOfRunTest = Callable[[SimulationRun], bool]


class FailureCaseRun(NamedTuple):
    """One simulation run of a node failure or rolling update, with its impact on clients.

    Attributes:
        scenario: The simulated scenario, including the failure or update.
        record: The measurements of the run. Its `failovers` list has only this failure or update.
        impact: The failed requests, outages and recovery time that clients saw.
        observed_s: How long the run went on after the event.
        case: The case. For a long update, it says which tasks were replaced.
        simulated_fraction: The fraction of the service's requests that those tasks get.
    """

    scenario: Scenario
    record: RunRecord
    impact: ClientImpact
    observed_s: float
    case: Case
    simulated_fraction: float


#: A result with its cost in simulated events and its number of simulations.
CostedResult = tuple[Any, float, int]


@dataclass
class FailureCaseSimulator:
    """Simulates single node failures and updates, and tracks how much computation they take.

    Computation is counted in simulated events, not in time, so it is the same on every machine.

    Attributes:
        runner: Simulates the runs.
        model: The swarm without faults or operations.
        baseline: A run of that swarm. It gives the request rate and the number of events per
            simulated second.
        work: The computation spent so far, in simulated events.
        on_second: Called after each simulated second of a run with load.
    """

    runner: TrialRunner
    model: Model
    baseline: RunRecord
    work: float = 0.0
    on_second: Callable[[], object] = lambda: None

    @property
    def load_rps(self) -> float:
        """The requests per second of all workloads."""
        return max(1, count_requests(self.baseline)) * PS_PER_S / self.baseline.duration_ps

    def _estimate_events_per_s(self, load_share: float) -> float:
        return max(1, load_share * self.baseline.events) * PS_PER_S / self.baseline.simulated_ps

    def estimate_pool_cycle_s(self, scenario: Scenario) -> float:
        """Return the time in which every workload uses each connection of its pool."""
        cycles_s = (
            estimate_pool_cycle_s(
                load, load.rate.peak_per_s if load.rate else measure_rps(self.baseline, name)
            )
            for name, load in scenario.load.items()
            if name in self.baseline.workloads
        )
        return min(max(cycles_s, default=0.0), MAX_POOL_CYCLE_S)

    def estimate_cost_in_events(self, simulated_s: float, load_share: float = 1.0) -> float:
        """Estimate the cost of simulating this many seconds with a share of the load, in events."""
        events = self._estimate_events_per_s(load_share) * simulated_s
        nodes, tasks = len(self.model.nodes), len(self.model.tasks)
        return (
            events
            + RUN_SETUP_COST_IN_EVENTS
            + NODE_SETUP_COST_IN_EVENTS * nodes
            + TASK_SETUP_COST_IN_EVENTS * tasks
        )

    def call_separately(
        self, stop: Callable[[], bool], function: Callable[..., Any], *args: Any
    ) -> CostedResult:
        """Call a function with a copy of this object and `args`, and return what that cost.

        This object stays the same, so any thread or forked process can make the call. `stop`
        returns True to interrupt it.
        """
        runner = copy(self.runner)
        runner.stop, runner.runs = stop, 0
        observer = replace(self, runner=runner, work=0.0)
        return function(observer, *args), observer.work, runner.runs

    def observe(
        self,
        scenario: Scenario,
        case: Case,
        run_index: int,
        max_work: float = math.inf,
        fallback_event_budget: float = 0.0,
    ) -> FailureCaseRun | None:
        """Simulate a case until clients have recovered or clearly cannot.

        Args:
            scenario: The scenario to add the case to.
            case: The crash, update or drain.
            run_index: The run number, from 0. With the seed, it determines the random numbers.
            max_work: The budget for `self.work`, in simulated events. A run that is expected to
                exceed it is not started. A run that has started is always finished. An update is
                instead cut down to as many tasks as the budget allows.
            fallback_event_budget: A larger budget for an update that cannot be cut down enough.

        Returns:
            The run, or None if it would exceed the budget or was interrupted.
        """
        # Events, run lengths and fewer workloads change nothing that the model holds.
        model = self.model if scenario is self.model.scenario else self.runner.get_model(scenario)
        workloads = [name for name in self.baseline.workloads if name not in case.left_out]
        rps = self.load_rps
        if case.left_out:
            rps = sum(measure_rps(self.baseline, name) for name in workloads) or rps
        lead_s = self._choose_time_before_event_s(workloads, rps)
        at_ps = round(lead_s * PS_PER_S)
        # Sessions need the whole warm-up to connect.
        warmup_ps = scenario.warmup_ps if scenario.sessions else min(scenario.warmup_ps, at_ps)
        variant = replace(case, steps=()).add_to(scenario, at_ps)
        cycle_s = self.estimate_pool_cycle_s(variant)
        filling_ps = round(cycle_s * PS_PER_S) - at_ps
        warmup_ps = max(warmup_ps, estimate_settling_ps(scenario), filling_ps)
        before_s = warmup_ps / PS_PER_S + lead_s
        variant = variant.model_copy(update={"warmup": warmup_ps})

        work_before = self.work

        def simulate(
            observed_s: float, watch: EndOfRunTest | None = None, *, load: bool = True
        ) -> FailureCaseRun | None:
            changes = {"duration": math.ceil(lead_s + observed_s) * PS_PER_S}
            base = (variant if load else variant.with_workloads({})).model_copy(update=changes)
            return self._simulate(replace(model, scenario=base), case, run_index, watch)

        def is_affordable(observed_s: float) -> bool:
            work = self.estimate_cost_in_events(before_s + observed_s, case.load_share)
            return self.work + work <= max_work

        def has_swarm_recovered(run: SimulationRun) -> bool:
            return run.env.now > lead_s + 1 and not run.swarm.failovers.has_unrecovered_failovers()

        def sample_update(update_s: float) -> FailureCaseRun | None:
            """Simulate fewer tasks of an update that takes at least `update_s` with all."""
            left = (
                max_work
                - self.work
                - self.estimate_cost_in_events(
                    before_s + RECOVERY_CONFIRMATION_PERIOD_S, case.load_share
                )
            )
            fraction = left / self._estimate_events_per_s(case.load_share) / max(update_s, 1)
            if smaller := self._limit_update_to_busiest_tasks(case, fraction):
                budget = max_work + self.work - work_before  # This attempt does not count.
                return self.observe(scenario, smaller, run_index, budget, fallback_event_budget)
            if fallback_event_budget > max_work:
                return self.observe(scenario, case, run_index, fallback_event_budget)
            return None

        operator, recovered_s = None, case.swarm_recovery_s
        if case.drained:
            specs = (scenario.services[name] for name in case.description.services)
            step_s = max(map(estimate_replacement_s, specs))
            patience_s = max(MIN_DRAIN_PATIENCE_S, DRAIN_PATIENCE_IN_REPLACEMENTS * step_s)
            operator = Operator(case.drained, patience_s, at_ps)
            settled_s, earliest_s = len(case.drained) * step_s, 1.0
        elif recovered_s:
            # The run shows for itself when the swarm has recovered. It counts as much as the first.
            settled_s, earliest_s = recovered_s, 1.0
            self.work += self.estimate_cost_in_events(0) / 2
        else:
            # Without load, a run costs little and shows when the last task is replaced.
            swarm, busy_s = None, 0.0
            for horizon_s in CONTROL_PLANE_RUN_DURATIONS_S:
                swarm = (
                    simulate(horizon_s, has_swarm_recovered, load=False)
                    if is_affordable(busy_s)
                    else None
                )
                if swarm is None or swarm.impact.outcome.state is not None:
                    break
                swarm, busy_s = None, horizon_s
            if swarm is None:
                return sample_update(busy_s) if busy_s and not self.runner.stop() else None
            if _is_service_permanently_down(case, swarm.impact.outcome):
                observed_s = PERMANENT_OUTAGE_OBSERVATION_S
                return simulate(observed_s) if is_affordable(observed_s) else None
            recovered_s = swarm.impact.recovered_s
            settled_s = recovered_s or float(str(swarm.record.timeline[-1]["t_s"])) - lead_s
            case, earliest_s = replace(case, swarm_recovery_s=recovered_s), settled_s
        horizon_s = _choose_client_horizon_s(variant, settled_s)
        quiet_s = min(
            max(RECOVERY_CONFIRMATION_PERIOD_S, RECOVERY_CHECK_WINDOW_MIN_REQUESTS / rps),
            horizon_s,
        )
        if not (operator or is_affordable(settled_s + quiet_s)):
            return sample_update(settled_s) if recovered_s else None
        watch = _RecoveryWatch(
            {name: WorkloadRecovery(self.baseline, name) for name in workloads},
            lead_s + earliest_s,
            math.ceil(quiet_s),
            recovered_s is not None,
            horizon_s + cycle_s,
        )

        # A cluster gets a copy of the function below, which cannot report back.
        on_second = (lambda: None) if self.runner.pool.cluster else self.on_second

        def have_clients_recovered(run: SimulationRun) -> bool:
            on_second()
            return watch(run, is_changing=operator is not None and not operator(run))

        if operator:  # Only the run itself shows when the last node is active again.
            settled_s = 2 * len(case.drained) * (operator.patience_s + 2)
        horizon_s += cycle_s
        run = simulate(settled_s + horizon_s, have_clients_recovered)
        if run and operator:  # A longer run repeats its commands.
            variant, settled_s = run.scenario, run.case.steps[-1][0] // PS_PER_S - 1
        is_unclear = run and (run.impact.problem or run.impact.outcome.state is None)
        if (
            run
            and is_unclear
            and run.record.duration_ps / PS_PER_S < lead_s + settled_s + horizon_s
        ):
            return simulate(settled_s + horizon_s)
        return run

    def _choose_time_before_event_s(self, workloads: Sequence[str], rps: float) -> float:
        """Return a time whose first half shows the usual service, which the event cannot reach."""
        scenario, slowest_ps = self.model.scenario, 0.0
        for name in workloads:
            load, record = scenario.load[name], self.baseline.workloads[name]
            target = resolve_target_to_endpoint(scenario, load.to, load.from_)
            # The estimate leaves out rare waits in queues, but is too high for a deep call graph.
            work_ps = estimate_handling_ps(scenario, target, TAIL_STANDARD_DEVIATIONS)
            seen_ps = measure_max_latency_ps(record, self.baseline.duration_ps)
            slowest_ps = max(slowest_ps, min(work_ps, seen_ps))
        enough_s = min(REQUESTS_BEFORE_FAULT / rps, MAX_TIME_BEFORE_FAULT_S)
        return max(MIN_TIME_BEFORE_FAULT_S, enough_s, 2 * slowest_ps / PS_PER_S)

    def _limit_update_to_busiest_tasks(self, case: Case, fraction: float) -> Case | None:
        """Return a copy of a rolling update that replaces fewer tasks, to save simulation time.

        The copy replaces the busiest tasks, up to `fraction` of those in `case`. The count is
        rounded down to a multiple of the update's `parallelism`, but is at least one batch. Return
        None for a node failure, for a scenario with sessions, or if no task can be left out.
        """
        # Sessions move several times during an update, so a part of it cannot be scaled up.
        if case.description.kind != "update" or self.model.scenario.sessions:
            return None
        requests = self._count_requests_by_task(case.subject)
        tasks = case.sampled_tasks or sorted(requests, key=requests.__getitem__, reverse=True)
        batch = self.model.scenario.services[case.subject].update_config.parallelism or len(tasks)
        count = max(1, int(min(fraction * len(tasks), len(tasks) - 1) / batch)) * batch
        smaller = replace(case, sampled_tasks=tuple(tasks[:count]), swarm_recovery_s=None)
        return smaller if count < len(tasks) else None

    def _count_requests_by_task(self, service: str) -> dict[str, int]:
        """Return how many requests each task of a service gets in the baseline, but at least 1."""
        return {
            task.name: max(1, count_task_requests(self.baseline, task.name))
            for task in self.model.services[service]
        }

    def _simulate(
        self, model: Model, case: Case, run_index: int, watch: EndOfRunTest | None
    ) -> FailureCaseRun | None:
        scenario, record = model.scenario, self.runner.simulate(model, "fast", run_index, watch)
        if record is None:
            return None
        self.work += record.events + self.estimate_cost_in_events(0) / 2
        if case.drained:
            case, record = replace(case, steps=list_steps(record)), merge_drains(record)
            scenario = case.add_to(scenario, scenario.operations[0].at)
        # Out-of-memory kills are events of their own, but here they are part of the case.
        index = [event["fault"] for event in record.failovers].index(case.label)
        record = record.with_events([index])
        observed_s = record.duration_ps / PS_PER_S - record.failovers[0]["at_s"]
        fraction = 1.0
        if case.sampled_tasks:
            requests = self._count_requests_by_task(case.subject)
            fraction = sum(requests[name] for name in case.sampled_tasks) / sum(requests.values())
        impact = measure_client_impact(record, 0)
        return FailureCaseRun(scenario, record, impact, observed_s, case, fraction)


def _choose_client_horizon_s(scenario: Scenario, settled_s: float) -> float:
    """Return how long clients get to recover after a swarm that settles in `settled_s`."""
    can_block = any(load.users and not load.timeout for load in scenario.load.values())
    min_s = MIN_BLOCKED_USER_WAIT_S if can_block else MIN_CLIENT_RECOVERY_WAIT_S
    horizon_s = CLIENT_HORIZON_TO_SETTLING_TIME_RATIO * settled_s
    return min(max(horizon_s, min_s), MAX_CLIENT_RECOVERY_WAIT_S)


def _is_service_permanently_down(case: Case, outcome: RecoveryOutcome) -> bool:
    """Return whether a node failure has permanently removed all tasks of a service in use."""
    cause = outcome.cause
    if cause is None or not outcome.is_permanent or not case.services_only_on_this_node:
        return False
    return cause.code == "no_majority" or cause.where in case.services_only_on_this_node


@dataclass
class _RecoveryWatch:
    """Ends the simulation of a failure early once clients appear to be served normally again.

    It only saves time. If the record of the run shows otherwise, the run is repeated in full. The
    preliminary run is one of the same failure without any requests.

    Attributes:
        clients: The judge of each workload, from a run without the failure.
        settled_s: The time before which the control plane is known not to finish reacting.
        quiet_s: How long throughput and error rate must have been normal before the run ends.
        awaits_swarm: Whether to wait until the swarm has recovered too. This is true if it
            recovered in the preliminary run.
        horizon_s: How long clients are observed at most after the last command of a drain.
    """

    clients: dict[str, WorkloadRecovery]
    settled_s: float
    quiet_s: int
    awaits_swarm: bool
    horizon_s: float
    _deadline_s: float = math.inf
    _samples: list[tuple[Int64Array, int]] = field(default_factory=list)

    def __call__(self, run: SimulationRun, *, is_changing: bool) -> bool:
        """Sample the request counters, once per simulated second, and return whether to stop.

        `is_changing` says that an operator still has commands to send.
        """
        plane = run.data_plane
        assert plane is not None
        self._samples.append((plane.count_finished_requests(), plane.count_open_requests()))
        if is_changing:
            self.settled_s, self._deadline_s = run.env.now, run.env.now + self.horizon_s
        if run.env.now >= self._deadline_s:
            return True
        if self.awaits_swarm and run.swarm.failovers.has_unrecovered_failovers():
            self.settled_s = max(self.settled_s, run.env.now)
        if run.scenario.sessions and has_recovering_sessions(plane.memory):
            self.settled_s = max(self.settled_s, run.env.now)
        if run.env.now < max(self.settled_s + self.quiet_s / 2, self.quiet_s + 1):
            return False
        # A start-first update is complete before its last old task has been killed.
        if run.swarm.agents.has_stopping_tasks():
            self.settled_s = run.env.now
            return False
        # A dead connection fails a request only when its turn comes, which can be much later.
        failed_so_far = int(self._samples[-1][0][:, 1].sum())
        if count_dead_connections(plane.memory) > NEGLIGIBLE_DEAD_CONNECTION_SHARE * failed_so_far:
            self.settled_s = run.env.now
            return False
        (old, _), (new, new_open) = self._samples[-1 - self.quiet_s], self._samples[-1]
        counts = dict(zip(plane.topology.request_stats.names, (new - old).tolist(), strict=True))
        # Requests that hang forever are no reason to go on, but a backlog that changes is.
        earlier = [count for _, count in self._samples[-LONG_QUIET_PERIODS * self.quiet_s :]]
        waiting = min(new_open, max(earlier) - min(earlier))
        total = max(1.0, sum(each.usual.demand for each in self.clients.values()))
        for name, clients in self.clients.items():
            (finished, failed), share = counts[name], clients.usual.demand / total
            period = ServicePeriod(self.quiet_s * PS_PER_S, finished, failed, waiting * share)
            # This test is repeated every second, so it makes no allowance for noise.
            if clients.compare(period, z_score=0):
                return False
        return True
