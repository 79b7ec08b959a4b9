"""Forecasts when a growing load fails its thresholds, and which changes postpone that.

A forecast is a series of steps, of which the first is today's swarm. Each step is found this way:

1. A load search estimates the swarm's max load. The growth rate converts that into a month.
2. Plain runs, which are those of `netsim run` at one month's load, start at that month and find
   the last one that passes. They decide, because the load search uses shorter runs and leaves out
   the scenario's own faults.
3. If the plan has further months, the search for hardware finds what to change or buy for a clearly
   higher load. The changed swarm is the next step.

The forecast ends when its last month passes, no change helps, or the limit on steps is reached.
All loads are multiples of today's load.

The date at which the thresholds fail lies between the last month that passed and the upper end of
the max load's interval. An inconclusive month does not count as passed. A step can add nodes or
replicas, or choose a larger machine of the same family. If the catalog has none, it gives a number
of CPUs without a price.

The max load with a node down is simulated for the crash that leaves the least calculated capacity,
and for the worst one for the bottleneck. If a run takes a second or more, only today's swarm gets
it. With `--min-nodes` or `--cheapest`, `--growth` sizes one group for the last month.
"""

from __future__ import annotations

import json
import math
from bisect import bisect_left
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date

from netsim.analysis.answer.defaults.table import describe_uses, find_in_max_load
from netsim.analysis.answer.resource_limits import Crash, iter_calculated_crashes, rank_limits
from netsim.analysis.capacity.explain import explain_failure
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.root_cause import (
    explain_limit,
    find_root_cause,
)
from netsim.analysis.capacity.search import TOLERANCE, LoadSearch
from netsim.analysis.capacity.trial import get_trial
from netsim.analysis.experiment.evidence import Evidence, find_worst
from netsim.analysis.experiment.experiment import Experiment, select_held_peaks
from netsim.analysis.experiment.judging import check_deployment
from netsim.analysis.experiment.observation import CaseRun
from netsim.analysis.experiment.rates import compute_load_rps
from netsim.analysis.experiment.replay import describe_command
from netsim.analysis.experiment.stopping import CHANGE, LOAD, Stopping, StoppingRule
from netsim.analysis.failures.cases import explain_unsupported
from netsim.analysis.goals.spares import iter_thresholds
from netsim.analysis.hardware.offers import offer_growth
from netsim.analysis.plan.order import list_order_lines
from netsim.analysis.plan.planner import CapacityPlanner
from netsim.analysis.plan.result import Forecast, ForecastStep, Growth, Runway, add_months
from netsim.analysis.recommend.change import join_changes
from netsim.analysis.recommend.rebalancing import list_rebalancing_notes
from netsim.analysis.recommend.search import MAX_STEPS, Changes
from netsim.core.errors import EngineError
from netsim.core.messages import message
from netsim.core.prices import HOURS_PER_MONTH
from netsim.core.stats.intervals import Estimate
from netsim.results.cost import estimate_price
from netsim.results.findings import collect_findings
from netsim.scenario.goals import Goals

DEFAULT_MONTHS = 12
MAX_MONTHS = 120
#: A step is sized for this multiple of the max load before it.
STEP_FACTOR = 1.2

#: A node crash, and the peak load during which it happens.
_CrashAtPeak = tuple[Crash, Experiment]


@dataclass
class Forecaster:
    """The state of one forecast, which alternates between load searches and change searches.

    Attributes:
        planner: Has the runner and the tolerated crashes, and receives the status and the notes.
        growth: The growth of all workloads.
        start: The date of month 0.
        forecast: The result so far, which an interruption keeps.
    """

    planner: CapacityPlanner
    growth: Growth
    start: date
    forecast: Forecast | None = None
    _noted_findings: set[tuple[str, ...]] = field(default_factory=set)

    def run(self, base: Experiment, months: int | None) -> None:
        """Plan for some months. The default is a year, and at least up to the first limit."""
        planner = self.planner
        max_load = self._find_max_load(base)
        months = months or self._choose_default_months(max_load)
        load_rps = compute_load_rps(base.system, [max_load.peaks[0].pilot])
        today = self._evaluate_step(base, max_load, (), 0, months)
        defaults = find_in_max_load(max_load) if 1.0 in max_load.evidence else []
        self.forecast = Forecast(
            growth=self.growth,
            start=self.start,
            months=months,
            load_rps=load_rps,
            today=today,
            limits=rank_limits(planner.runner, max_load),
            defaults=tuple(describe_uses(defaults)),
        )
        for step in self._iter_later_steps(base, max_load, today, months):
            steps = (*self.forecast.steps, step)
            self.forecast = self.forecast.model_copy(update={"steps": steps})
        if today.status != "pass":
            planner.status = today.status
        elif self.forecast.stages[-1].end_month == months:
            planner.status = "found"

    def _choose_default_months(self, max_load: MaxLoad) -> int:
        limit = max_load.factor.high or max_load.factor.value
        months_to_limit = math.ceil(self.growth.count_months(limit) or 0)
        return min(MAX_MONTHS, max(DEFAULT_MONTHS, months_to_limit))

    def _iter_later_steps(
        self, base: Experiment, max_load: MaxLoad, today: ForecastStep, months: int
    ) -> Iterator[ForecastStep]:
        """Yield the steps. Changes that do not gain a whole month become part of the next one."""
        step = today
        running = base.system
        first_month = today.end_month + 1
        pending: Changes = ()
        for _ in range(MAX_STEPS):
            if first_month > months:
                return
            old_capacity = step.capacity.factor.value or 0
            changes = self._find_changes(base, old_capacity, first_month, months)
            if not changes:
                return
            pending += changes
            base = base.with_changes(changes)
            max_load = self._find_max_load(base)
            step = self._evaluate_step(base, max_load, pending, first_month, months)
            new_capacity = step.capacity.factor.value or 0
            if step.last_month is not None:
                notes = tuple(
                    message("analysis.in_month", month=step.month, note=note)
                    for note in list_rebalancing_notes(running, base.system)
                )
                order = list_order_lines(running, base.system)
                yield step.model_copy(update={"notes": step.notes + notes, "order": order})
                running = base.system
                first_month = step.last_month + 1
                pending = ()
            elif new_capacity <= old_capacity:
                return

    def _find_max_load(self, base: Experiment) -> MaxLoad:
        """Search for the max load, with the crashes that the plan must tolerate."""
        if check_deployment(base):
            raise EngineError("the scenario cannot be deployed; netsim check shows why")
        planner = self.planner
        runner = planner.runner
        rule, tolerance = self._choose_precision()
        max_load = None
        if planner.goal.has_events:
            max_load = planner.search_loads(base, rule, tolerance)
        planner.evaluated_points.clear()  # A forecast reports months, not the tested loads.
        if max_load:
            return max_load
        peaks = runner.list_peaks(base)
        return LoadSearch(runner, peaks, rule, tolerance).run()

    def _choose_precision(self) -> tuple[StoppingRule, float]:
        """Return the stopping rule and the relative tolerance for a load search."""
        options = self.planner.options
        rule = LOAD.at_most(options.max_runs)
        return rule, options.tolerance or TOLERANCE

    def _find_changes(
        self, base: Experiment, capacity: float, first_month: int, months: int
    ) -> Changes:
        """Return the changes for a load clearly above `capacity`, at least for `first_month`."""
        final_load = self.growth.compute_factor(months)
        first_load = self.growth.compute_factor(first_month)
        # A load beyond the plan would find other bottlenecks, which it never reaches.
        load = min(max(first_load, STEP_FACTOR * capacity), final_load)
        offers = offer_growth(base.system)
        for target in dict.fromkeys((load, first_load)):
            search = self.planner.prepare_search(base.at_load(target), offers, self.planner.goal)
            if search.run() and search.best:
                return search.best.list_changes(base.system)
        return ()

    def _run_month(self, base: Experiment, month: int) -> Evidence:
        """Return the worst evidence of a plain run with the load of a month."""
        runner = self.planner.runner
        grown = base.at_load(self.growth.compute_factor(month))
        rule = runner.choose_rule(grown, None, Stopping())
        if base.changes:
            # A step ends at an undecided month, whether or not more experiments would fail it.
            first_evidence = next(iter(iter_thresholds(runner, grown, rule)))
            if first_evidence.status != "pass":
                return first_evidence
        return find_worst(self.planner.create_goal(self.planner.goal).verify(grown, rule))

    def _search_months(
        self, base: Experiment, first_month: int, expected_month: int, end_month: int
    ) -> dict[int, Evidence]:
        """Search for the last month that passes, and return the plain runs made, by month."""
        runs: dict[int, Evidence] = {}

        def misses(month: int) -> bool:
            runs[month] = self._run_month(base, month)
            return runs[month].status != "pass"

        start = max(first_month, min(expected_month, end_month))
        if not misses(start):
            for month in range(start + 1, end_month + 1):
                if misses(month):
                    break
        elif start > first_month and misses(start - 1):
            # The max load leaves out the scenario's own faults, so it can be far too high.
            bisect_left(range(first_month, start - 1), 1, key=misses)
        return runs

    def _narrow_interval(self, factor: Estimate, runs: Mapping[int, Evidence]) -> Estimate:
        """Return the interval of a max load, with the plain runs as further tested loads."""
        passed = [month for month, run in runs.items() if run.status == "pass"]
        failed = [month for month, run in runs.items() if run.status == "fail"]
        low = max(map(self.growth.compute_factor, passed), default=0.0)
        high = min(map(self.growth.compute_factor, failed), default=math.inf)
        # A bound of the load search counts only where the plain runs do not contradict it.
        if factor.low and low < factor.low < high:
            low = factor.low
        if factor.high and low < factor.high < high:
            high = factor.high
        if high == math.inf:
            return Estimate(None, low, None)
        if factor.value is not None and low <= factor.value <= high:
            return Estimate(factor.value, low, high)
        return Estimate(math.sqrt(low * high), low, high)

    def _evaluate_step(
        self,
        base: Experiment,
        max_load: MaxLoad,
        changes: Changes,
        first_month: int,
        end_month: int,
    ) -> ForecastStep:
        """Find how long a swarm lasts that is needed from `first_month`, and what limits it."""
        expected_month = int(self.growth.count_months(max_load.sustained) or 0)
        runs = self._search_months(base, first_month, expected_month, end_month)
        passed = [month for month, run in runs.items() if run.status == "pass"]
        last_month = max(passed, default=None)
        reported_month = first_month if last_month is None else last_month
        self._note_exceeded_limits(runs[reported_month], reported_month)
        capacity = self._narrow_interval(max_load.factor, runs)
        monthly_cost = self._estimate_monthly_cost(base, first_month)

        if (capacity.high or math.inf) < (max_load.factor.low or 0):
            # The plain runs fail at a load that the search passed, so they have another cause.
            root_cause = None
            limit = explain_failure(find_worst(runs.values()))
        else:
            root_cause = find_root_cause(self.planner.runner, max_load)
            limit = explain_limit(max_load)

        node_down = None
        single_points: tuple[str, ...] = ()
        joins_next_step = last_month is None and bool(changes)
        if not joins_next_step:
            owner = root_cause.bottleneck.owner_name if root_cause else None
            node_down, single_points = self._assess_node_crashes(max_load, owner)

        if node_down:
            node_down = self._convert_to_months(_cap(node_down.factor, capacity), node_down.node)

        due_month = max(0, first_month - 1)
        overrides = {key: text for each in base.changes for key, text in each.cli_overrides.items()}
        return ForecastStep(
            month=due_month,
            due=add_months(self.start, due_month),
            last_month=last_month,
            status=runs[reported_month].status,
            changes=join_changes(changes).instructions if changes else (),
            notes=join_changes(changes).list_notes() if changes else (),
            set=overrides,
            monthly_cost=monthly_cost,
            capacity=self._convert_to_months(capacity),
            bottleneck=root_cause.to_cause() if root_cause else None,
            limit=limit,
            node_down=node_down,
            single_points=single_points,
            command=self._format_command(base, reported_month, overrides),
        )

    def _estimate_monthly_cost(self, base: Experiment, month: int) -> float | None:
        factors = dict.fromkeys(base.system.load, self.growth.compute_factor(month))
        price = estimate_price(base.system, factors)
        return price.per_h * HOURS_PER_MONTH if price else None

    def _format_command(self, base: Experiment, month: int, overrides: dict[str, str]) -> str:
        """Return the command that repeats the plain run of a month."""
        runner = self.planner.runner
        grown = base.at_load(self.growth.compute_factor(month))
        size, accepted, spine_down, zone_down = self.planner.goal
        goals = Goals(n_plus=size, accept=[*accepted], spine_down=spine_down, zone_down=zone_down)
        thresholds = tuple(dict.fromkeys([*grown.system.thresholds, *goals.list_thresholds()]))
        if thresholds != grown.scenario.thresholds:
            overrides = overrides | {"thresholds": json.dumps(thresholds)}
        command = describe_command(
            grown.loaded, seed=runner.seed, runs=None, engine="auto", effort="quick"
        )
        return command.model_copy(update={"set": command.set | overrides}).format_for_shell()

    def _note_exceeded_limits(self, evidence: Evidence, month: int) -> None:
        """Note each limit that a month exceeds although it passes, once for the whole forecast."""
        trial = get_trial(evidence)
        if not trial or evidence.status != "pass":
            return
        findings = {
            (finding.code, *finding.subjects): finding
            for finding in collect_findings(trial.metrics.measured_model)
            if finding.is_exceeded_limit
        }
        for key, finding in findings.items():
            if key in self._noted_findings:
                continue
            self._noted_findings.add(key)
            note = message(
                "analysis.exceeded_in_month",
                month=month,
                problem=finding.detail,
                fix=finding.remedy,
            )
            self.planner.notes.append(note)

    def _convert_to_months(self, factor: Estimate, node: str | None = None) -> Runway:
        value, low, high = map(self.growth.count_months, (factor.value, factor.low, factor.high))
        return Runway(factor=factor, months=Estimate(value, low, high), node=node)

    def _assess_node_crashes(
        self, max_load: MaxLoad, bottleneck_owner: str | None
    ) -> tuple[Runway | None, tuple[str, ...]]:
        """Return the max load after the worst survivable crash, and the single points of failure.

        The max load is None if it was not searched for.
        """
        runner = self.planner.runner
        peaks = select_held_peaks(max_load.peaks)
        crashes = [
            (crash, peak)
            for peak in peaks
            for crash in iter_calculated_crashes(
                peak, runner.models.get(peak.loaded), runner.allowances.ranked_tasks
            )
        ]
        fatal_nodes = {
            crash.case.subject
            for crash, _ in crashes
            if crash.saturations is None and not self.planner.goal.list_accepted_on(crash.case)
        }
        single_points = tuple(sorted(fatal_nodes))
        survivable = [(crash, peak) for crash, peak in crashes if crash.factor]
        if not survivable or not self._should_simulate_crashes(max_load, peaks):
            return None, single_points
        worst = None
        for crash, peak in _choose_worst_crashes(survivable, max_load, bottleneck_owner):
            runway = self._find_runway_after_crash(max_load, crash, peak, _get_load(worst))
            if runway is not None and _get_load(runway) <= _get_load(worst):
                worst = runway
        return worst, single_points

    def _should_simulate_crashes(self, max_load: MaxLoad, peaks: Sequence[Experiment]) -> bool:
        if self.planner.goal.has_events:
            return False  # The max load already includes crashes.
        # Each run includes the whole recovery, and no step depends on the result.
        is_costly = any(
            peak.changes and peak.length and peak.length.is_expensive(max_load.sustained)
            for peak in peaks
        )
        if is_costly or not max_load.sustained:
            return False
        return not explain_unsupported(peaks[0].loaded)

    def _find_runway_after_crash(
        self, max_load: MaxLoad, crash: Crash, peak: Experiment, lowest_so_far: float
    ) -> Runway | None:
        """Return the max load after a crash, or None if it is unknown or above `lowest_so_far`."""
        runner = self.planner.runner
        rule = LOAD.at_most(CHANGE.runs)

        def simulate_crash(load: float) -> Evidence:
            return runner.decide(peak.at_load(load).during(crash.case))

        def list_peaks_after(recovery: CaseRun) -> list[Experiment]:
            held_peaks = select_held_peaks(max_load.peaks)
            return [replace(each.after(recovery), length=each.length) for each in held_peaks]

        def passes_after(recovery: CaseRun, load: float) -> bool:
            return all(
                runner.decide(each.at_load(load), CHANGE).margin >= 0
                for each in list_peaks_after(recovery)
            )

        def find_max_load_after(recovery: CaseRun) -> Estimate:
            peaks = list_peaks_after(recovery)
            return LoadSearch(runner, peaks, rule).run().factor

        # An overload would prolong the recovery, and with it the warm-up of every run.
        upper_bound = min(crash.factor, max_load.sustained)
        recoveries = simulate_crash(min(1.0, upper_bound / 2)).case_runs
        if not recoveries or lowest_so_far == 0:
            return None
        if lowest_so_far < crash.factor and passes_after(recoveries[0], lowest_so_far):
            return None
        factor = find_max_load_after(recoveries[0])

        # A higher load can need longer to recover, as when ports stay in TIME_WAIT. So the crash is
        # repeated just above the limit, for as long as that recovery raises the limit.
        while factor.high:
            load = factor.high * (1 + TOLERANCE)
            if load >= upper_bound:
                break
            repeated = simulate_crash(load)
            if repeated.status != "pass" or not passes_after(repeated.case_runs[0], load):
                break
            raised = find_max_load_after(repeated.case_runs[0])
            # Without an upper end, no tested load failed after this recovery, which ends the loop.
            if raised.high and raised.high <= load:
                break
            factor = raised
        return self._convert_to_months(factor, crash.case.subject)


def _choose_worst_crashes(
    crashes: Sequence[_CrashAtPeak], max_load: MaxLoad, bottleneck_owner: str | None
) -> list[_CrashAtPeak]:
    """Return the one or two crashes that are worth simulating.

    The demand model gives the crash that leaves the least capacity. Thresholds can fail long before
    a resource is full, so the worst crash for the owner of the bottleneck is also chosen.
    """
    worst_for_owner = min(
        crashes, key=lambda pair: (pair[0].get_factor_of(bottleneck_owner), pair[0].factor)
    )
    worst_overall = min(crashes, key=lambda pair: pair[0].factor)
    # The second needs no search of its own if it passes at the max load of the first.
    ordered = sorted(
        [worst_for_owner, worst_overall], key=lambda pair: min(pair[0].factor, max_load.sustained)
    )
    by_case = {crash.case: (crash, peak) for crash, peak in ordered}
    return list(by_case.values())


def _cap(factor: Estimate, all_up: Estimate) -> Estimate:
    """Limit the max load after a crash to that before it, since the swarm has to pass both."""

    def choose_lower(*factors: float | None) -> float | None:
        return min((each for each in factors if each is not None), default=None)

    low = choose_lower(factor.low, all_up.low)
    high = choose_lower(factor.high, all_up.high)
    return Estimate(choose_lower(factor.value, all_up.value), low, high)


def _get_load(runway: Runway | None) -> float:
    """Return the max load, or else its upper bound, or else infinity."""
    if runway is None:
        return math.inf
    if runway.factor.value is not None:
        return runway.factor.value
    if runway.factor.high is not None:
        return runway.factor.high
    return math.inf
