"""The months until a growing load fails its thresholds, and the changes that postpone that."""

from __future__ import annotations

import json
import math
from bisect import bisect_left
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from netsim.analysis.advice.change import ScenarioChange, can_scale, change_replicas, join_changes
from netsim.analysis.advice.explain import explain_failure
from netsim.analysis.advice.trial import get_trial
from netsim.analysis.experiment.cases import explain_unsupported
from netsim.analysis.experiment.evidence import Evidence, find_worst, take_until_failure
from netsim.analysis.experiment.experiment import Experiment, select_held_peaks
from netsim.analysis.experiment.judging import check_deployment
from netsim.analysis.experiment.observation import CaseRun
from netsim.analysis.experiment.rates import compute_load_rps
from netsim.analysis.experiment.replay import describe_command
from netsim.analysis.experiment.stopping import Stopping, StoppingRule
from netsim.analysis.plan.planner import CapacityPlanner
from netsim.analysis.plan.result import Forecast, ForecastStep, Growth, Runway
from netsim.analysis.search.capacity import LoadSearch, MaxLoad
from netsim.analysis.search.changes import Changes, ChangeSearch, Goal
from netsim.analysis.search.goals import iter_n_plus, iter_thresholds, verify
from netsim.analysis.search.limits import Crash, iter_calculated_crashes, rank_limits
from netsim.analysis.search.recommendations import MIN_CAPACITY_GAIN_FACTOR
from netsim.analysis.search.root_cause import (
    BOTTLENECK_TEST_OVERLOAD_FACTOR,
    explain_limit,
    find_root_cause,
)
from netsim.analysis.search.violations import Violations
from netsim.core.errors import EngineError
from netsim.core.messages import Message, message
from netsim.core.prices import HOURS_PER_MONTH
from netsim.core.stats.intervals import Estimate
from netsim.network.model.entities import Model
from netsim.results.cost import estimate_price
from netsim.results.findings import collect_findings

DEFAULT_MONTHS, MAX_MONTHS = 12, 120
#: A change helps an undecided run if its worst check gains this fraction of the limit.
MIN_MARGIN_GAIN = 0.01


class _Purchase(Violations):
    """A shortfall that is made up with capacity, preferably at a known price."""

    @property
    def is_met(self) -> bool:
        # Plain runs verify the step later, so a wide interval alone is no reason to buy more.
        return all(x.point_status != "fail" and x.margin > 0 for x in self.unmet)

    def propose_changes(self) -> Iterator[ScenarioChange]:
        system = self.evidence[0].experiment.system
        filled = map(self._fill, super().propose_changes())
        yield from sorted(filled, key=lambda each: each.apply_to(system).price is None)

    def _fill(self, change: ScenarioChange) -> ScenarioChange:
        """Add replicas for a change's new nodes, unless they exceed a limit such as a subnet."""
        experiment = self.evidence[0].experiment
        metrics = self.evidence[0].metrics
        filled = _fill_new_nodes(metrics.model, change) if metrics else change
        is_blocked = filled is not change and check_deployment(experiment.with_changes([filled]))
        return change if is_blocked else filled


class _Doubt(_Purchase):
    """A plain run that is undecided, although the shorter runs of the search pass more load."""

    @classmethod
    def read(cls, evidence: Sequence[Evidence]) -> _Doubt:
        check = evidence[0].worst_check
        trial = get_trial(evidence[0])
        busiest = trial.busiest_resource if trial and check and check.kind == "capacity" else None
        return cls(evidence, [busiest] if busiest else ())

    @property
    def is_met(self) -> bool:
        return self.evidence[0].status == "pass"

    def improves_on(self, before: Violations) -> bool:
        return self.evidence[0].margin > before.evidence[0].margin + MIN_MARGIN_GAIN


def _fill_new_nodes(model: Model, change: ScenarioChange) -> ScenarioChange:
    """Scale each service that runs on all nodes of a growing group, so that the load stays even."""
    scenario = model.scenario
    values = change.values_by_key_path
    for name, tasks in model.services.items():
        spec = scenario.services[name]
        nodes = {task.node.name: task.node.group for task in tasks}
        is_free = spec.mode == "replicated" and ("services", name, "replicas") not in values
        if is_free and len(nodes) > 1 and len({*nodes.values()}) == 1 and can_scale(scenario, name):
            group = tasks[0].node.group
            if (
                len(nodes)
                == scenario.nodes[group].count
                < (new := values.get(("nodes", group, "count"), 0))
            ):
                replicas = math.ceil(spec.replicas * new / len(nodes))
                change = change.combine(change_replicas(name, spec.replicas, replicas))
    return change


@dataclass
class Forecaster:
    """Alternates between a search for the max load and one for the changes that raise it.

    Attributes:
        planner: Has the runner and the tolerated crashes, and receives the status and the notes.
        growth: The growth of all workloads.
        forecast: The result so far, which an interruption keeps.
    """

    planner: CapacityPlanner
    growth: Growth
    forecast: Forecast | None = None
    _noted: set[tuple[str, ...]] = field(default_factory=set)

    def run(self, base: Experiment, months: int | None) -> None:
        """Plan for some months. The default is a year, and at least up to the first limit."""
        planner, runner = self.planner, self.planner.runner
        found = self._find_max_load(base)
        first_limit = self.growth.count_months(found.factor.high or found.factor.value) or 0
        months = months or min(MAX_MONTHS, max(DEFAULT_MONTHS, math.ceil(first_limit)))
        self.forecast = Forecast(
            growth=self.growth,
            months=months,
            load_rps=compute_load_rps(base.system, [found.peaks[0].pilot]),
            today=(step := self._describe(base, found, (), 0, months)),
            limits=rank_limits(runner, found),
        )
        for later in self._iter_steps(base, found, step, months):
            self.forecast = self.forecast.model_copy(
                update={"steps": (*self.forecast.steps, later)}
            )
            if any(x.code in ("change.nodes", "change.managers") for x in later.changes):
                planner.notes.append(message("analysis.rebalance"))
        if self.forecast.today.status != "pass":
            planner.status = self.forecast.today.status
        elif self.forecast.stages[-1].end_month == months:
            planner.status = "found"

    def _iter_steps(
        self, base: Experiment, found: MaxLoad, step: ForecastStep, months: int
    ) -> Iterator[ForecastStep]:
        """Yield the steps. Changes that do not gain a whole month become part of the next one."""
        first = step.end_month + 1
        changes = list[ScenarioChange]()
        for _ in range(self.planner.runner.effort.max_steps):
            capacity = step.capacity.factor.value or 0
            if first > months or not (
                new := self._find_changes(base, found, capacity, first, months)
            ):
                return
            changes += new
            found = self._find_max_load(base := base.with_changes(new))
            step = self._describe(base, found, tuple(changes), first, months)
            if step.last_month is not None:
                yield step
                first = step.last_month + 1
                changes = []
            elif (step.capacity.factor.value or 0) <= capacity:
                return

    def _find_max_load(self, base: Experiment) -> MaxLoad:
        planner, runner, effort = self.planner, self.planner.runner, self.planner.runner.effort
        if check_deployment(base):
            raise EngineError("the scenario cannot be deployed; netsim check shows why")
        # Plain runs decide each step's last month, so only the first limit needs more precision.
        rule = effort.load.at_most(effort.change.runs)
        tolerance = effort.tolerance
        if not base.changes:
            rule = effort.load
            tolerance = min(self.growth.per_month, tolerance)
        rule = rule.at_most(planner.options.max_runs)
        tolerance = max(tolerance, planner.options.tolerance)
        found = planner.search_loads(base, rule, tolerance) if planner.goal.has_events else None
        planner.evaluated_points.clear()
        return (
            found
            or LoadSearch(
                runner, runner.list_peaks(base), rule, tolerance, allows_low_precision=True
            ).run()
        )

    def _find_changes(
        self, base: Experiment, found: MaxLoad, capacity: float, first: int, months: int
    ) -> Changes:
        """Return the changes for a load clearly above `capacity`, at least for month `first`."""
        runner, effort = self.planner.runner, self.planner.runner.effort
        load = max(
            self.growth.compute_factor(first),
            MIN_CAPACITY_GAIN_FACTOR * capacity,
            min(BOTTLENECK_TEST_OVERLOAD_FACTOR * capacity, self.growth.compute_factor(months)),
        )

        def iter_evidence(changed: Experiment, rule: StoppingRule) -> Iterator[Evidence]:
            yield from filter(None, [check_deployment(changed)])
            yield from (runner.decide(x.on(changed).at_load(load), rule) for x in found.peaks)
            if changed.system.has_planned_events:
                yield runner.decide(changed, rule)
            yield from iter_n_plus(runner, self.planner.goal, changed, effort.probe)

        rule = effort.change._replace(trusts_one_pass=False)
        goal = Goal(lambda *x: take_until_failure(iter_evidence(*x)), _Purchase, rule)
        if capacity >= self.growth.compute_factor(months):
            # A higher load would find other bottlenecks, which the plan never reaches.
            load = self.growth.compute_factor(months)
            goal = Goal(lambda x, _: [self._run_month(x, months)], _Doubt.read, rule)
        search = ChangeSearch(
            base.at_load(load).with_changes, effort.max_tries, runner.allow(math.inf)
        )
        start = next(search.iter_steps(goal), ())
        changes = start and search.improve(goal, start, effort.max_steps)
        # Pruning would also drop the replicas for new nodes, which only a later month needs.
        bought = tuple(each for each in changes if each.cost != "free")
        is_enough = bought and (result := search.assess(goal, bought)) and result.is_met
        return bought if is_enough else changes

    def _run_month(self, base: Experiment, month: int) -> Evidence:
        """Return the worst evidence of a plain run with the load of a month."""
        runner = self.planner.runner
        grown = base.at_load(self.growth.compute_factor(month))
        rule = runner.choose_rule(grown, None, Stopping())
        # A step ends at an undecided month, whether or not more experiments would fail it.
        if (
            base.changes
            and (x := next(iter(iter_thresholds(runner, grown, rule)))).status != "pass"
        ):
            return x
        return find_worst(verify(runner, grown, rule, self.planner.goal))

    def _run_months(
        self, base: Experiment, first: int, expected: int, end: int
    ) -> dict[int, Evidence]:
        """Return the plain runs that find the last month that passes, from `first` to `end`."""
        runs: dict[int, Evidence] = {}

        def misses(month: int) -> bool:
            runs[month] = self._run_month(base, month)
            return runs[month].status != "pass"

        if not misses(month := max(first, min(expected, end))):
            while month < end and not misses(month := month + 1):
                pass
        elif month > first and misses(month - 1):
            # The max load leaves out the scenario's own faults, so it can be far too high.
            bisect_left(range(month - 1), 1, first, key=misses)
        return runs

    def _narrow(self, factor: Estimate, runs: Mapping[int, Evidence]) -> Estimate:
        """Return the interval of a max load, with the plain runs as further tested loads."""
        passed, failed = (
            [self.growth.compute_factor(k) for k, x in runs.items() if x.status == status]
            for status in ("pass", "fail")
        )
        low = max(passed, default=0.0)
        high = min(failed, default=math.inf)
        if factor.low and low < factor.low < high:
            low = factor.low
        if factor.high and low < factor.high < high:
            high = factor.high
        if high == math.inf:
            return Estimate(None, low, None)
        is_inside = factor.value is not None and low <= factor.value <= high
        return Estimate(factor.value if is_inside else math.sqrt(low * high), low, high)

    def _format_command(self, base: Experiment, values: dict[str, str]) -> str:
        runner = self.planner.runner
        thresholds = base.system.thresholds
        if thresholds != base.scenario.thresholds:
            values = values | {"thresholds": json.dumps(thresholds)}
        command = describe_command(
            base.loaded, seed=runner.seed, runs=None, engine="auto", advice=runner.effort.level
        )
        return command.model_copy(update={"set": command.set | values}).format_for_shell()

    def _describe(
        self, base: Experiment, found: MaxLoad, changes: Changes, first: int, end: int
    ) -> ForecastStep:
        """Describe a swarm that is needed from month `first`, and how long it lasts."""
        runs = self._run_months(
            base, first, int(self.growth.count_months(found.sustained) or 0), end
        )
        last = max((month for month, x in runs.items() if x.status == "pass"), default=None)
        self._note_risks(runs[last or first], last or first)
        factor = self._narrow(found.factor, runs)
        price = estimate_price(
            base.system, dict.fromkeys(base.system.load, self.growth.compute_factor(first))
        )
        if (factor.high or math.inf) < (found.factor.low or 0):
            root = None
            limit = explain_failure(find_worst(runs.values()))
        else:
            root = find_root_cause(self.planner.runner, found)
            limit = explain_limit(found)
        values = {key: text for each in base.changes for key, text in each.cli_overrides.items()}
        owner = root.bottleneck.owner_name if root else None
        is_merged = last is None and bool(changes)
        node_down, fatal = (None, ()) if is_merged else self._lose_worst_node(found, owner)
        return ForecastStep(
            month=max(0, first - 1),
            last_month=last,
            status=runs[last or first].status,
            changes=join_changes(changes).instructions if changes else (),
            notes=join_changes(changes).list_notes() if changes else (),
            set=values,
            monthly_cost=price and price.per_h * HOURS_PER_MONTH,
            capacity=self._convert_to_months(factor),
            bottleneck=root and root.bottleneck.to_cause(),
            limit=limit,
            node_down=node_down,
            single_points=fatal,
            command=self._format_command(
                base.at_load(self.growth.compute_factor(last or first)), values
            ),
        )

    def _note_risks(self, evidence: Evidence, month: int) -> None:
        """Note once what a month's plain run warns of, although it may pass."""
        if not (trial := get_trial(evidence)):
            return
        notes: dict[tuple[str, ...], Message] = {
            (x.code, *x.subjects): message(
                "analysis.exceeded_in_month", month=month, problem=x.detail, fix=x.remedy
            )
            for x in collect_findings(trial.metrics.measured_model)
            if x.is_exceeded_limit and evidence.status == "pass"
        }
        self.planner.notes.extend(note for key, note in notes.items() if key not in self._noted)
        self._noted.update(notes)

    def _convert_to_months(self, factor: Estimate, node: str | None = None) -> Runway:
        value, low, high = map(self.growth.count_months, (factor.value, factor.low, factor.high))
        return Runway(factor=factor, months=Estimate(value, low, high), node=node)

    def _lose_worst_node(
        self, found: MaxLoad, owner: str | None
    ) -> tuple[Runway | None, tuple[str, ...]]:
        """Return the max load after the worst crash that is no outage, and the nodes of the others.

        The demand model chooses the crash that leaves the least capacity. Thresholds can fail long
        before a resource is full, so the worst crash for the bottleneck's `owner` is also tested.
        """
        runner = self.planner.runner
        peaks = select_held_peaks(found.peaks)
        crashes = [
            (x, peak)
            for peak in peaks
            for x in iter_calculated_crashes(runner, peak, runner.models.get(peak.loaded))
        ]
        fatal = tuple(sorted({x.case.subject for x, _ in crashes if x.saturations is None}))
        survived = [pair for pair in crashes if pair[0].factor]
        # Each run includes the whole recovery, and no step depends on the result.
        is_costly = any(
            x.changes and x.length and x.length.is_expensive(found.sustained) for x in peaks
        )
        if (
            self.planner.goal.has_events
            or is_costly
            or not (survived and found.sustained)
            or explain_unsupported(peaks[0].loaded)
        ):
            return None, fatal
        suspects = [
            min(survived, key=lambda pair: (pair[0].get_factor_of(owner), pair[0].factor)),
            min(survived, key=lambda pair: pair[0].factor),
        ]
        # The second needs no search of its own if it passes at the max load of the first.
        suspects.sort(key=lambda pair: min(pair[0].factor, found.sustained))
        worst = None
        for crash, peak in {x.case: (x, peak) for x, peak in suspects}.values():
            worst = self._lose_node(found, crash, peak, worst)
        return worst, fatal

    def _lose_node(
        self, found: MaxLoad, crash: Crash, peak: Experiment, worst: Runway | None
    ) -> Runway | None:
        """Return the max load after a crash, or `worst` if that is lower."""
        runner, effort = self.planner.runner, self.planner.runner.effort
        rule = effort.load.at_most(effort.change.runs)
        known = _get_load(worst)
        tolerance = effort.change_tolerance if peak.changes else effort.tolerance

        def after(run: CaseRun) -> list[Experiment]:
            return [replace(x.after(run), length=x.length) for x in select_held_peaks(found.peaks)]

        def holds(run: CaseRun, load: float) -> bool:
            return all(runner.decide(x.at_load(load), effort.change).margin > 0 for x in after(run))

        def search(run: CaseRun) -> Estimate:
            # With `events`, it tests only constant loads, as the recovery in the warm-up needs.
            return (
                LoadSearch(runner, after(run), rule, tolerance, events=lambda *_: ()).run().factor
            )

        # An overload would prolong the recovery, and with it the warm-up of every run.
        bound = min(crash.factor, found.sustained)
        runs = runner.decide(peak.at_load(min(1.0, bound / 2)).during(crash.case)).case_runs
        if not (runs and known) or (known < crash.factor and holds(runs[0], known)):
            return worst
        factor = search(runs[0])
        # A higher load can need longer to recover, as when ports stay in TIME_WAIT.
        while factor.high and (load := factor.high * (1 + tolerance)) < bound:
            slow = runner.decide(peak.at_load(load).during(crash.case))
            if slow.status != "pass" or not holds(slow.case_runs[0], load):
                break
            if ((later := search(slow.case_runs[0])).high or math.inf) <= load:
                break
            factor = later
        return min(self._convert_to_months(factor, crash.case.subject), worst, key=_get_load)


def _get_load(runway: Runway | None) -> float:
    """Return the max load or its upper bound, as a multiple of today's load."""
    known = (runway.factor.value, runway.factor.high) if runway else ()
    return next((each for each in known if each is not None), math.inf)
