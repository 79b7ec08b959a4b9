"""Builds the summary of a result: maximum load, bottleneck and recommendations."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from itertools import islice
from typing import Literal, NamedTuple

from netsim.analysis.advice.assumption_ranges import (
    MaxRpsRangeByAssumption,
    estimate_capacity_range,
    list_assumed_inputs,
)
from netsim.analysis.advice.bottlenecks.base import TARGET_UTILIZATION
from netsim.analysis.advice.capacity import (
    CapacitySearchResult,
    LoadSearchOptions,
    LoadTester,
    find_capacity,
    list_capacity_caveats,
)
from netsim.analysis.advice.catalog import CAUSE_ALIASES
from netsim.analysis.advice.change import ScenarioChange
from netsim.analysis.advice.fault_impact import (
    FaultRemedyExperiment,
    build_recommendation,
    find_harmful_faults_and_operations,
    measure_p99_latency_and_error_rate,
)
from netsim.analysis.advice.objectives import (
    is_threshold_of_workload,
    remove_workloads,
    select_load_sensitive_objectives,
)
from netsim.analysis.advice.outcome import (
    explain_failure,
    judge_trial,
    list_failing_workloads,
)
from netsim.analysis.advice.placement_range import add_placement_range
from netsim.analysis.advice.recommendations import CapacityExperiment, SimulatedChange
from netsim.analysis.advice.retry_storm import find_retry_storm
from netsim.analysis.advice.root_cause import (
    RootCause,
    explain_limit,
    find_bottleneck,
    find_bottleneck_by_enlarging_resources,
)
from netsim.analysis.advice.slowdowns import explain_slowdowns
from netsim.analysis.advice.trial import Trial
from netsim.analysis.advice.trial_runner import TrialRunner, is_cheap_to_repeat
from netsim.analysis.experiment.steady_state import (
    compute_load_rps,
    get_peak_rates,
    has_constant_load,
    has_only_users_without_think_time,
    list_non_bulk_transfer_workloads,
    list_workloads_counted_in_total_rps,
    measure_rps,
    to_steady_state,
)
from netsim.core.cause import Cause
from netsim.core.criteria import BUSY_UTILIZATION
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.results.metrics.causes import measure_causes
from netsim.results.metrics.health_checks import (
    explain_health_check_timeouts,
    is_health_check_cause,
    list_unhealthy_services,
)
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.summary import (
    Capacity,
    CapacityRange,
    CurvePoint,
    LoadStatus,
    Performance,
    Recommendation,
    Summary,
)
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario
from netsim.simulation.runner.threads import ThreadPool

AdviceLevel = Literal["none", "quick", "full"]
ADVICE_LEVELS: tuple[AdviceLevel, ...] = ("none", "quick", "full")


class _AdviceLimits(NamedTuple):
    """The limits on the extra simulations for one advice level, such as `quick`.

    The extra simulations (trials) of modified scenarios share a budget of simulated events.
    `trial_to_original_events_ratio` gives it as a multiple of the events in the runs that the user
    asked for.
    """

    trial_to_original_events_ratio: float
    max_bottlenecks_tested: int
    max_recommended_changes: int
    max_remedies_tried: int


_LIMITS_BY_ADVICE_LEVEL = {
    "none": _AdviceLimits(0, 0, 0, 0),
    "quick": _AdviceLimits(3, 3, 1, 2),
    "full": _AdviceLimits(30, 8, 4, 4),
}
# For the budget, smaller simulations count as this many events, which take a few seconds.
MIN_BASE_EVENT_COUNT_FOR_TRIAL_BUDGET = 3e6
# The load curve gets a point near each of these fractions of the maximum load.
LOAD_CURVE_CAPACITY_FRACTIONS = (0.5, 0.8)
LOW_LOAD_CURVE_CAPACITY_FRACTIONS = (0.25, 0.5)


class CompletedSimulation(NamedTuple):
    """The complete runs of a scenario, their engine, and the threads for further simulations."""

    scenario: Scenario
    model: Model
    records: Sequence[RunRecord]
    engine: str
    threads: int | ThreadPool = 1


def build_capacity_and_advice_summary(
    run: CompletedSimulation,
    level: AdviceLevel,
    stop: Callable[[], bool],
    on_trial: Callable[[int], None] | None = None,
    on_capacity: Callable[[Summary], None] = lambda summary: None,
) -> Summary:
    """Build the summary of a result: its maximum load, its bottleneck and recommended changes.

    Args:
        run: The finished runs of the user's scenario.
        level: The effort to spend on trials, which are extra simulations of modified scenarios.
            With "none", there are no trials.
        stop: Returns True to interrupt the trials. The summary is then unreliable.
        on_trial: Called after each trial with the number of trials so far.
        on_capacity: Receives a summary without recommendations as soon as the maximum load and the
            bottleneck are final. It is not called if only some workloads fail at any load.

    Returns:
        The `summary` section of the result.
    """
    # The compiled engine gives the same numbers as the reference engine, 100 times as fast.
    run = run._replace(engine=run.engine.replace("reference", "fast"))
    with TrialRunner(run.engine, run.records[0].seed, run.threads, stop, on_trial) as runner:
        runner.share_packet_routes(run.model)
        events = sum(record.events for record in run.records)
        runner.event_budget = _LIMITS_BY_ADVICE_LEVEL[level].trial_to_original_events_ratio * max(
            MIN_BASE_EVENT_COUNT_FOR_TRIAL_BUDGET, events
        )
        return _SummaryBuilder(run, level, runner, on_capacity).build()


@dataclass
class _SteadyStateFindings:
    """What the analysis found about a scenario's maximum load and bottleneck, without faults.

    Most attributes become the corresponding `Summary` fields.

    Attributes:
        scenario: The scenario, without the workloads that fail at any load.
        capacity_search: The result of the search for the maximum load, if there was one.
        helpful_changes_with_load_rps: The scenario changes that helped. Each is paired with the
            current load in req/s, which converts its load factors to request rates.
        max_rps_range_by_assumption: For the most influential inputs that netsim had to assume, the
            maximum load in req/s at the low and at the high end of their plausible range.
    """

    scenario: Scenario
    main_workload: str | None
    load_status: LoadStatus = "unknown"
    overload_reason: Message | None = None
    load_rps: float | None = None
    failing_workloads: tuple[str, ...] = ()
    capacity: Capacity | None = None
    capacity_range_rps: CapacityRange | None = None
    notes: tuple[Message, ...] = ()
    causes: tuple[Cause, ...] = ()
    capacity_search: CapacitySearchResult | None = None
    helpful_changes_with_load_rps: list[tuple[SimulatedChange, float]] = field(default_factory=list)
    max_rps_range_by_assumption: MaxRpsRangeByAssumption = field(default_factory=dict)


@dataclass
class _SummaryBuilder:
    """Builds the summary of a result by simulating variants of the scenario.

    All analyses share one budget of simulated events, so the most important ones run first.
    """

    run: CompletedSimulation
    level: AdviceLevel
    runner: TrialRunner
    on_capacity: Callable[[Summary], None]
    #: The first run of the scenario after each change, by the change's overrides.
    _first_runs: dict[str, RunRecord] = field(default_factory=dict)

    @property
    def effort(self) -> _AdviceLimits:
        return _LIMITS_BY_ADVICE_LEVEL[self.level]

    def build(self) -> Summary:
        run, runner = self.run, self.runner
        findings = self._analyze_steady_state(run.scenario)
        has_budget = self.level != "none" and not runner.is_over_event_budget
        is_advising = self.level != "none"
        events = (
            find_harmful_faults_and_operations(run.scenario, run.records) if is_advising else {}
        )
        experiment = FaultRemedyExperiment(
            run.scenario, run.records, findings.main_workload, self._simulate_variant
        )
        remedies: dict[Cause, Recommendation | None] = {}
        if is_advising and (storm := find_retry_storm(experiment)):
            remedies = dict([storm])
            events = {
                cause: at
                for cause, at in events.items()
                if CAUSE_ALIASES.get(cause.code, cause.code) not in ("unserved", "overload")
            }
        for cause, index in events.items():
            tries = self.effort.max_remedies_tried if has_budget else 1
            remedies[cause] = experiment.find_remedy(cause, index, tries)
        for name in list_unhealthy_services(run.records):
            spec = run.scenario.services[name]
            is_known = any(is_health_check_cause(each) and each.where == name for each in remedies)
            if spec.healthcheck and not is_known:
                cause = explain_health_check_timeouts(name, spec)
                fix = experiment.find_remedy_for_unhealthy_tasks(cause) if is_advising else None
                remedies[cause] = fix
        changes = [
            self._build_recommendation(*each, findings.main_workload)
            for each in findings.helpful_changes_with_load_rps
        ]
        return self._summarize_steady_state(findings).model_copy(
            update={
                "causes": self._list_causes((*findings.causes, *remedies)),
                "recommendations": (*filter(None, remedies.values()), *changes),
                "curve": tuple(self._build_load_curve(findings)),
                "trials": runner.runs,
            }
        )

    def _list_causes(self, others: Sequence[Cause]) -> tuple[Cause, ...]:
        """Return the causes of the failed requests, and then those of `others` that differ."""
        causes = {(each.code, each.where): each for each in measure_causes(self.run.records)}
        for each in others:
            causes.setdefault((each.code, each.where), each.model_copy(update={"share": None}))
        return tuple(causes.values())

    def _summarize_steady_state(self, findings: _SteadyStateFindings) -> Summary:
        run = self.run
        return Summary(
            load_status=findings.load_status,
            overload_reason=findings.overload_reason,
            workload=findings.main_workload,
            load_rps=findings.load_rps,
            load_workloads=tuple(list_workloads_counted_in_total_rps(findings.scenario)),
            is_load_assumed=run.scenario.is_load_assumed,
            failing_workloads=findings.failing_workloads,
            capacity=findings.capacity,
            notes=findings.notes,
            slowdowns=self._slowdowns,
            causes=self._list_causes(findings.causes),
            range_per_s=findings.capacity_range_rps,
            assumptions=tuple(
                list_assumed_inputs(run.scenario, findings.max_rps_range_by_assumption)
            ),
            hostnames={
                name: node.hostname
                for name, node in run.model.nodes.items()
                if node.hostname and node.hostname != name
            },
        )

    def _simulate_variant(self, scenario: Scenario, run_index: int) -> RunRecord | None:
        """Simulate one run of a variant exactly as `netsim run` would."""
        return self.runner.simulate(scenario, self.run.engine, run_index)

    def _can_repeat_runs(self, scenario: Scenario) -> bool:
        """Return whether all original runs are repeated with each change recommended for it."""
        is_stable = self._is_original_scenario_with_stable_tasks(scenario)
        return is_stable and is_cheap_to_repeat(self.run.records)

    def _simulate_first_run(self, scenario: Scenario, change: ScenarioChange) -> Trial | None:
        """Simulate the first run with a change, if a search and a recommendation can share it."""
        steady = to_steady_state(scenario)
        if not self._can_repeat_runs(scenario) or steady.workloads != scenario.workloads:
            return None
        variant = change.apply_to(scenario)
        try:
            model, record = build_model(variant), self._simulate_variant(variant, 0)
        except ScenarioError:
            return None
        if record is None or list_unhealthy_services([record]):
            return None
        self._first_runs[repr(change.cli_overrides)] = record
        objectives = select_load_sensitive_objectives(scenario)
        return Trial(objectives.apply_to(change.apply_to(steady)), model, [record])

    def _is_original_scenario_with_stable_tasks(self, scenario: Scenario) -> bool:
        """Return whether `scenario` is the unmodified scenario and its tasks never change."""
        has_changes = scenario.has_task_changes or list_unhealthy_services(self.run.records)
        return scenario is self.run.scenario and not has_changes

    def _analyze_steady_state(self, scenario: Scenario) -> _SteadyStateFindings:
        run, records = self.run, self.run.records
        workload = _choose_main_workload(scenario, records[0])
        if workload is None:
            return _SteadyStateFindings(scenario, None, "idle")
        findings = _SteadyStateFindings(scenario, workload)
        findings.load_rps = compute_load_rps(scenario, records)
        if scenario is run.scenario and has_only_users_without_think_time(scenario):
            busiest = self._trial_from_original_runs.busiest_resource
            is_limited = busiest and busiest.utilization >= BUSY_UTILIZATION
            resource = busiest.description if busiest and is_limited else None
            is_delayed = any(each.code == "slowdown.syn_retransmitted" for each in self._slowdowns)
            note = message(
                "summary.no_think_time", workload=workload, resource=resource, is_delayed=is_delayed
            )
            return replace(findings, load_status="ok", notes=(note,))
        objectives = select_load_sensitive_objectives(scenario)
        steady = to_steady_state(scenario, may_grow=True)
        is_stable = self._is_original_scenario_with_stable_tasks(scenario)
        current = self._trial_from_original_runs if is_stable else None
        if self.level != "none":
            current = current if has_constant_load(scenario) else None
            options = LoadSearchOptions(may_be_coarse=self.level != "full")
            findings.capacity_search = find_capacity(
                self.runner, objectives, steady, current, options
            )
        if findings.capacity_search is not None:
            return self._analyze_capacity(findings, findings.capacity_search)
        if current is not None and self.level == "none":
            outcome = judge_trial(current, objectives)
            if outcome.status != "fail":
                return replace(findings, load_status="ok")
            findings.load_status, findings.overload_reason = "failing", explain_failure(outcome)
        return findings

    def _analyze_capacity(
        self, findings: _SteadyStateFindings, search: CapacitySearchResult
    ) -> _SteadyStateFindings:
        """Complete `findings` from the result of a search for the maximum load.

        This identifies the bottleneck, tries changes that could relieve it, and measures how much
        the maximum load depends on inputs that netsim had to assume.
        """
        scenario, records = findings.scenario, self.run.records
        objectives = select_load_sensitive_objectives(scenario)
        steady = to_steady_state(scenario, may_grow=True)
        user_objectives = select_load_sensitive_objectives(scenario, user_facing=True)
        user_tester = LoadTester(self.runner, user_objectives, search.run_length)
        bottleneck = find_bottleneck(
            user_tester, steady, search, self.effort.max_bottlenecks_tested
        )

        # Users can suffer from something other than the resource that determines the maximum load.
        current = user_tester.reevaluate_thresholds(search.outcome_by_load_factor[1.0])
        current_cause = bottleneck if current.status == "fail" else None
        if current.status == "fail" and not (bottleneck and bottleneck.affects_users):
            current_cause = find_bottleneck_by_enlarging_resources(
                user_tester, steady, 1.0, current, self.effort.max_bottlenecks_tested
            )

        if scenario.has_task_changes and (trial := search.outcome_by_load_factor[1.0].trial):
            records = trial.records  # Faults slow down a fixed number of users.
        load_rps = findings.load_rps = compute_load_rps(scenario, records)
        findings.load_status = _classify_load_status(search, bottleneck)
        findings.capacity = self._describe_capacity(scenario, search, bottleneck, load_rps)
        if trial := search.outcome_by_load_factor[1.0].trial:
            findings.capacity = add_placement_range(findings.capacity, trial.model)
        findings.causes = (current_cause.bottleneck.to_cause(),) if current_cause else ()
        findings.notes = tuple(list_capacity_caveats(scenario, search.sustained_load_factor))
        if search.is_coarse and search.max_load_factor.value:
            findings.notes += (message("summary.coarse_search"),)
        if search.outcome_by_load_factor[1.0].status == "fail":
            findings.overload_reason = explain_failure(search.outcome_by_load_factor[1.0])
        elif search.analytically_predicted_bottleneck and search.sustained_load_factor < 1:
            findings.overload_reason = message("overload.after_minutes")
        findings.capacity_range_rps, findings.max_rps_range_by_assumption = estimate_capacity_range(
            LoadTester(self.runner, objectives, search.run_length), steady, search, load_rps
        )
        # The trials so far are part of the answer, so they must not crowd out the recommendations.
        self.runner.event_budget += self.runner.events
        failing = self._list_workloads_that_hide_capacity(scenario, search)
        if not failing and scenario is self.run.scenario:
            self.on_capacity(self._summarize_steady_state(findings))
        if findings.load_status != "ok" or self.level == "full":
            first_run = partial(self._simulate_first_run, scenario)
            experiment = CapacityExperiment(steady, search, objectives, user_tester, first_run)
            if current_cause and current_cause.bottleneck.is_on_load_generator:
                # More client connections are no fix while the bottleneck is in the swarm.
                is_swarm_limited = bottleneck and not bottleneck.bottleneck.is_on_load_generator
                current_cause = None if is_swarm_limited else current_cause
            if bottleneck and bottleneck.bottleneck.is_on_load_generator and not current_cause:
                bottleneck = None  # More connections would change nothing for today's users.
            causes = [each.bottleneck for each in (current_cause, bottleneck) if each]
            max_count = self.effort.max_recommended_changes + (current_cause is not None)
            helpful = islice(experiment.iter_changes_that_raise_capacity(causes), max_count)
            findings.helpful_changes_with_load_rps = [(change, load_rps) for change in helpful]
        if failing:
            return self._analyze_without_failing_workloads(findings, failing)
        if search.max_load_factor.value and self._can_afford_extra_chart_points(search):
            self._fill_load_curve_gaps(
                scenario, search, LOAD_CURVE_CAPACITY_FRACTIONS, min(search.outcome_by_load_factor)
            )
        return findings

    def _list_workloads_that_hide_capacity(
        self, scenario: Scenario, search: CapacitySearchResult
    ) -> list[str]:
        """Return the workloads that fail at any load, if the others have a maximum load to find."""
        if search.max_load_factor.value != 0:
            return []
        outcomes = search.outcome_by_load_factor
        failing = list_failing_workloads(outcomes[min(outcomes)])
        # The capacity for internal traffic alone would be mistaken for that for the users.
        counted = set(list_workloads_counted_in_total_rps(scenario)) - set(failing)
        others = remove_workloads(scenario, failing)
        return failing if counted and _choose_main_workload(others, self.run.records[0]) else []

    def _analyze_without_failing_workloads(
        self, findings: _SteadyStateFindings, failing: Sequence[str]
    ) -> _SteadyStateFindings:
        """Repeat the capacity analysis without the workloads that fail at any load."""
        others = self._analyze_steady_state(remove_workloads(findings.scenario, failing))
        return replace(
            others,
            load_status=findings.load_status,
            overload_reason=findings.overload_reason,
            failing_workloads=(*failing, *others.failing_workloads),
            causes=findings.causes + others.causes,
            helpful_changes_with_load_rps=findings.helpful_changes_with_load_rps
            + others.helpful_changes_with_load_rps,
        )

    def _get_current_load_trial(
        self, scenario: Scenario, search: CapacitySearchResult
    ) -> Trial | None:
        """Return the most precise measurement of the scenario at its current load.

        The runs that the user asked for are used if their load was constant and no task was
        disturbed. Otherwise, the measurement at the current load is taken from `search`.
        """
        is_constant = has_constant_load(scenario)
        if self._is_original_scenario_with_stable_tasks(scenario) and is_constant:
            return self._trial_from_original_runs
        return search.outcome_by_load_factor[1.0].trial

    @cached_property
    def _trial_from_original_runs(self) -> Trial:
        return Trial(self.run.scenario, self.run.model, self.run.records)

    @cached_property
    def _slowdowns(self) -> tuple[Message, ...]:
        has_requests = self.run.records[0].connections
        return explain_slowdowns(self._trial_from_original_runs) if has_requests else ()

    def _describe_capacity(
        self,
        scenario: Scenario,
        search: CapacitySearchResult,
        bottleneck: RootCause | None,
        load_rps: float,
    ) -> Capacity:
        cause = utilization = None
        if bottleneck is not None:
            baseline = self._get_current_load_trial(scenario, search)
            now = bottleneck.bottleneck.find_candidate_for_same_resource(
                baseline.bottleneck_candidates if baseline else ()
            )
            cause = (now or bottleneck.bottleneck).to_cause()
            if baseline and now and not now.is_detected_by_errors:
                utilization = baseline.estimate_offered_utilization(now)
        return Capacity(
            factor=search.max_load_factor,
            rps=search.compute_capacity_rps(load_rps),
            cause=cause,
            utilization=utilization,
            limit=explain_limit(search),
            unmet_at_peak=tuple(
                each.metric
                for each in search.outcome_by_load_factor[1.0].checks
                if each.status == "fail"
            ),
        )

    def _build_recommendation(
        self, simulated: SimulatedChange, load_rps: float, workload: str | None
    ) -> Recommendation:
        """Build the recommendation for a change that raised the maximum load.

        Latency and error rate before and after the change are included only if it is cheap to
        repeat all original runs with the change.
        """
        run, change = self.run, simulated.change
        variant = change.apply_to(run.scenario)
        before = after = Performance()
        if self._can_repeat_runs(run.scenario):
            first = self._first_runs.get(repr(change.cli_overrides))
            records = self.runner.pool.map(
                lambda k: first if first and not k else self._simulate_variant(variant, k),
                range(len(run.records)),
            )
            if all(records):
                before = measure_p99_latency_and_error_rate(run.scenario, run.records, workload)
                after = measure_p99_latency_and_error_rate(
                    variant, list(filter(None, records)), workload
                )
        before, after = (
            each.model_copy(
                update={
                    "factor": found.max_load_factor,
                    "rps": found.compute_capacity_rps(load_rps),
                }
            )
            for each, found in (
                (before, simulated.capacity_before),
                (after, simulated.capacity_after),
            )
        )
        return build_recommendation("capacity", run.scenario, change, before, after)

    def _can_afford_extra_chart_points(self, search: CapacitySearchResult) -> bool:
        """Return whether there is time to simulate extra loads for the chart of latency by load.

        This is so at the advice level "full", or if each simulation is cheap.
        """
        return self.level == "full" or not search.run_length.is_expensive()

    def _fill_load_curve_gaps(
        self,
        scenario: Scenario,
        search: CapacitySearchResult,
        fractions: Sequence[float],
        min_factor: float,
    ) -> None:
        """Simulate more loads to fill the gaps in the curve of latency against load.

        The new loads are `fractions` of the maximum load, and their outcomes are added to `search`.
        A load is skipped if a similar one was already simulated, or if it is at most `min_factor`
        times the current load.
        """
        # Queues are short at these loads, so fewer requests are enough.
        length = replace(search.run_length, duration_ps=search.run_length.duration_ps / 3)
        objectives, rates = select_load_sensitive_objectives(scenario), get_peak_rates(scenario)
        # In so few requests, the handshakes of a pool that is still opening would raise the p50.
        cycles_s = (scenario.load[k].connection.size / rps for k, rps in rates.items() if rps)
        opening_ps = min(max(cycles_s, default=0) * PS_PER_S, search.run_length.duration_ps)
        for fraction in fractions:
            factor = (search.max_load_factor.value or 0.0) * fraction
            is_gap = not any(0.8 < tried / factor < 1.25 for tried in search.outcome_by_load_factor)
            # A calculated limit can lie far beyond any load that can be simulated in time.
            if is_gap and min_factor < factor <= length.max_load_factor:
                warm = replace(length, min_warmup_ps=max(length.min_warmup_ps, opening_ps / factor))
                tester = LoadTester(self.runner, objectives, warm)
                search.outcome_by_load_factor[factor] = tester.evaluate(
                    to_steady_state(scenario, may_grow=True), factor
                )

    def _build_load_curve(self, findings: _SteadyStateFindings) -> Iterator[CurvePoint]:
        scenario = findings.scenario
        search = findings.capacity_search
        workload = findings.main_workload
        if search is None or workload is None:
            return
        has_budget = (
            self._can_afford_extra_chart_points(search) and not self.runner.is_over_event_budget
        )
        if search.max_load_factor.value and has_budget:
            # Points below the current load only serve the chart, so they get what budget is left.
            self._fill_load_curve_gaps(scenario, search, LOW_LOAD_CURVE_CAPACITY_FRACTIONS, 0.0)
        for factor, outcome in sorted(search.outcome_by_load_factor.items()):
            trial = self._get_current_load_trial(scenario, search) if factor == 1 else outcome.trial
            if trial is not None:
                metrics = trial.metrics.workloads[workload]
                yield CurvePoint(
                    factor=factor,
                    load_rps=compute_load_rps(trial.scenario, trial.records),
                    offered_per_s=metrics.offered_per_s.value,
                    throughput_per_s=metrics.throughput_per_s.value,
                    p50_s=metrics.latency_s["p50"].value,
                    p99_s=metrics.latency_s["p99"].value,
                    error_rate=metrics.error_rate.value,
                )


def _choose_main_workload(scenario: Scenario, record: RunRecord) -> str | None:
    """Choose the workload that the result's summary reports on.

    This is the first workload that a threshold names. If no threshold names one, it is the workload
    with the most requests. Return None if no workload sent any requests.
    """
    rates = {name: measure_rps(record, name) for name in list_non_bulk_transfer_workloads(scenario)}
    named = [
        name
        for text in scenario.thresholds
        for name in rates
        if is_threshold_of_workload(text, name)
    ]
    if named:
        return named[0]
    return max(rates, key=rates.__getitem__) if any(rates.values()) else None


def _classify_load_status(search: CapacitySearchResult, bottleneck: RootCause | None) -> LoadStatus:
    factor = search.max_load_factor.value
    if factor is None:
        return "failing" if search.outcome_by_load_factor[1.0].status == "fail" else "ok"
    if factor < 1:
        return "overloaded" if factor and bottleneck is not None else "failing"
    return "ok" if factor >= 1 / TARGET_UTILIZATION else "near_capacity"
