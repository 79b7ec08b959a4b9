"""The search for the max load of one workload, the redundancy check, and the points of a plan.

For N+n, one run without a recovery fails, and more than 500 distinct sets of several nodes are an
error. With `--zero-downtime`, a max load is lowered until no update fails a request.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any

from netsim.analysis.answer.max_load import prepare_search
from netsim.analysis.capacity.acceptance import accept
from netsim.analysis.capacity.bisection import (
    SearchPointVerdict,
    SearchResult,
    SearchSpace,
    find_pass_fail_boundary,
)
from netsim.analysis.capacity.caveats import list_unsearched_thresholds
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.root_cause import find_resource_behind_worst_check
from netsim.analysis.capacity.search import TOLERANCE, LoadSearch
from netsim.analysis.capacity.slowdowns import explain_slowdowns
from netsim.analysis.capacity.trial import get_trial
from netsim.analysis.experiment.evidence import Evidence, find_worst
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import LOAD, POINT, Stopping, StoppingRule
from netsim.analysis.goals.goal import Goal
from netsim.analysis.goals.spares import (
    NPlus,
    describe_progress,
    explain_outcome,
    find_damage,
    iter_crashes,
    list_measured_checks,
    list_nodes_down,
    verify_matrix,
)
from netsim.analysis.hardware.offers import Offers
from netsim.analysis.hardware.search import HardwareSearch
from netsim.analysis.plan.result import PlanPoint, PlanStatus, PlanSummary, Purchase
from netsim.analysis.recommend.violations import list_causes_to_fix
from netsim.analysis.result_base import get_hostnames
from netsim.core.errors import EngineError, Interrupted
from netsim.core.messages import Message, message
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.schema.thresholds import USERS_CAPACITY_CHECK
from netsim.scenario.goals import read_goals
from netsim.scenario.safety import suggest_fix_for_stored_data
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import (
    parse_thresholds,
)

#: If updates fail requests at the max load, loads down to this many times less are tried, and the
#: limit is found within this fraction. Each load needs several runs of every update.
UPDATE_LOAD_RANGE, UPDATE_TOLERANCE = 16, 0.1

_OnLoad = Callable[[float, Sequence[Evidence]], None]


@dataclass(frozen=True, kw_only=True)
class SearchOptions:
    """Settings of the search in `netsim.plan`.

    Attributes:
        tolerance: The search ends when the maximum load is known within this fraction. By default,
            it is the max load of `netsim.run`, if that answers the question.
        max_runs: The maximum number of runs for each load or node count.
        seed: The random seed, which all points share. Defaults to the scenario's seed.
        engine: The simulation engine, as for `netsim.run`.
        on_point: Receives each point as soon as it is evaluated.
        on_step: Receives what a plan for a load is simulating.
        on_stage: Receives such a plan and its currency whenever it has reached a stage.
        max_time_s: The time after which the plan ends with the best answer so far.
    """

    tolerance: float | None = None
    max_runs: int = 40
    seed: int | None = None
    engine: str = "auto"
    on_point: Callable[[PlanPoint], None] | None = None
    on_step: Callable[[Message], None] | None = None
    on_stage: Callable[[Purchase, str | None], None] | None = None
    max_time_s: float | None = None


def get_scalable_load(scenario: Scenario, name: str) -> float:
    """Return the peak rate of a workload in req/s, or its number of users.

    Raises:
        EngineError: It has neither.
    """
    workload = scenario.load[name]
    current = workload.rate.peak_per_s if workload.rate else workload.users
    if current:
        return current
    raise EngineError(
        f'--max-load needs a workload with "rate" or "users", but {name} is a bulk transfer'
    )


@dataclass
class CapacityPlanner:
    """Runs a `netsim plan` search and collects the evaluated loads or node counts."""

    runner: Runner
    goal: NPlus
    options: SearchOptions
    status: PlanStatus = "inconclusive"
    limiting_point: PlanPoint | None = None
    evaluated_points: list[PlanPoint] = field(default_factory=list)
    notes: list[Message] = field(default_factory=list)

    @property
    def rule(self) -> StoppingRule:
        """The stopping rule for each point."""
        runs = self.options.max_runs
        return POINT._replace(runs=runs).at_most(runs)

    def announce(self, step: Message) -> None:
        """Say what is being simulated."""
        if self.options.on_step:
            self.options.on_step(step)

    def create_goal(self, spares: NPlus) -> Goal:
        """Return the test of the thresholds and of some losses."""
        return Goal(self.runner, spares, self.options.max_runs)

    def prepare_search(
        self, today: Experiment, tiers: Sequence[Offers], spares: NPlus, **options: Any
    ) -> HardwareSearch:
        """Return the search for hardware. `HardwareSearch` describes the further options."""
        goal = self.create_goal(spares)
        return HardwareSearch(today, goal, tiers, on_step=self.announce, **options)

    def find_max_load(self, base: Experiment, name: str) -> PlanSummary:
        """Find the highest rate or user count of workload `name` that meets all thresholds."""
        scenario = base.system
        current = get_scalable_load(base.system, name)

        def scale(factor: float | None) -> float | None:
            if not factor:
                return factor
            return round(factor * current, 9)

        def record(factor: float, found: Sequence[Evidence]) -> None:
            self.record(scale(factor), found)

        summary = PlanSummary(unit="/s" if scenario.load[name].rate else "users", current=current)
        search = None
        tolerance = self.options.tolerance
        is_that_of_run = len(scenario.load) == 1 and not (tolerance or self.goal.has_events)
        with suppress(Interrupted):
            if is_that_of_run:
                search = self.search_as_run(base, record)
            else:
                alone = replace(base, workload=name)
                rule = LOAD._replace(runs=self.options.max_runs) if tolerance else LOAD
                rule = rule.at_most(self.options.max_runs)
                search = self.search_loads(alone, rule, tolerance or TOLERANCE, record)
                # With a tolerance, the search has more runs than a verdict, and these may decide.
                highest = search.highest_pass if search and tolerance else None
                if search and not (highest and highest.status == "pass"):
                    search = accept(self.runner, alone, search, ())
        if search is None:
            passed = (x.at or 0 for x in self.evaluated_points if x.runs > 1 and x.status == "pass")
            return summary.model_copy(update={"low": max(passed, default=None)})
        low = scale(search.bracket.passing_bound)
        high = scale(search.bracket.failing_bound)
        bracket = search.bracket
        if search.factor.low == 0:
            low = None
            bracket = bracket._replace(end_reason="wide")
            self.notes.append(message("summary.rare_failure"))
        elif search.factor.value:  # Without a tolerance, the interval shows its precision.
            width = (search.factor.high or 0) / (search.factor.low or 1) - 1
            is_wide = tolerance is not None and width > 2 * tolerance
            bracket = bracket._replace(end_reason="wide" if is_wide else "found")
        self._conclude(bracket._replace(passing_bound=low, failing_bound=high))
        if bracket.end_reason == "all_pass":
            self.notes.append(message("analysis.search_range_exhausted"))
        goals = {each.text for each in parse_thresholds(scenario) if read_goals(each)}
        if others := [x for x in list_unsearched_thresholds(scenario, search) if x not in goals]:
            self.notes.append(message("analysis.without_events", thresholds=others))
        factor = search.factor
        value = scale(factor.value) if factor.low else None
        update = {"value": value, "low": scale(factor.low or None), "high": scale(factor.high)}
        return summary.model_copy(update=update)

    def limit_by_updates(self, base: Experiment, name: str, found: PlanSummary) -> PlanSummary:
        """Lower a max load of workload `name` until its rolling updates fail no request."""
        highest = found.low
        current = found.current
        if not (highest and current):
            return found
        texts = tuple(each.text for each in parse_thresholds(base.system) if read_goals(each))

        def evaluate(at: float) -> SearchPointVerdict:
            loaded = replace(base, workload=name).at_load(at / current).loaded
            variant = Experiment(loaded, thresholds=texts)
            original = self.runner.decide(variant)
            matrix = verify_matrix(self.runner, variant, original)
            if matrix.status != "pass" or at != highest:
                self.record(at, [original, matrix] if matrix.status != "pass" else [matrix])
            return SearchPointVerdict(matrix.status)

        space = SearchSpace(highest / UPDATE_LOAD_RANGE, highest, UPDATE_TOLERANCE)
        edge = find_pass_fail_boundary(evaluate, space, [space.hardest, space.easiest])
        if edge.passing_bound == highest:
            return found
        self.status = "inconclusive"
        self.evaluated_points = [x for x in self.evaluated_points if (x.at or 0) <= highest]
        self._conclude(edge)
        low = edge.passing_bound
        return found.model_copy(update={"value": low, "low": low, "high": edge.failing_bound})

    def search_as_run(self, base: Experiment, on_load: _OnLoad = lambda *_: None) -> MaxLoad | None:
        """Take the first steps of `netsim run`."""
        rule = self.runner.choose_rule(base, None, Stopping())
        verdict = list(self.runner.iter_verdict(base, rule))
        search = prepare_search(self.runner, verdict[0].experiment, verdict[0])
        if search is None:
            return None
        found = replace(search, on_load=on_load).run(verdict)
        return accept(self.runner, verdict[0].experiment, found, verdict)

    def search_loads(
        self, base: Experiment, rule: StoppingRule, tolerance: float, on_load: _OnLoad | None = None
    ) -> MaxLoad | None:
        """Search for the max load with the tolerated crashes. By default, record each factor."""
        on_load = on_load or self.record
        survived: list[Experiment] = []

        def iter_untested_crashes(peak: Experiment, rule: StoppingRule) -> Iterator[Evidence]:
            if not self.goal.has_events:
                return
            # A crash that the swarm survived at a higher load needs no further test.
            skip = {
                each.case.subject
                for each in survived
                if each.case and each.load_factor >= peak.load_factor and each.peak == peak.peak
            }
            for evidence in iter_crashes(self.runner, self.goal, peak, rule, skip):
                # A single run only guides the search, and proves nothing about lower loads.
                if evidence.runs > 1 and evidence.status == "pass" and not find_damage(evidence):
                    survived.append(evidence.experiment)
                yield evidence

        duration_ps = base.scenario.duration if base.workload else 0
        peaks = []
        for peak in self.runner.list_peaks(base):
            if not peak.length:
                return None
            peaks.append(replace(peak, length=peak.length.cover(duration_ps)))
        search = LoadSearch(
            self.runner, peaks, rule, tolerance, events=iter_untested_crashes, on_load=on_load
        )
        return search.run()

    def check_node_failure_tolerance(self, base: Experiment) -> PlanSummary:
        """Check whether the scenario still meets its thresholds when some of its nodes are down.

        The verdict is stored in `status`.
        """
        goal = self.create_goal(self.goal)
        try:
            found = goal.verify(base, self.rule)
        except Interrupted:
            self.notes.append(describe_progress(goal.losses))
            raise
        self.record(None, found)
        self.limiting_point = self.evaluated_points[0]
        self.status = self.limiting_point.status
        self.add_notes_about_points(None)
        return PlanSummary(unit="nodes")

    def _conclude(self, edge: SearchResult) -> None:
        """Set `status`, `limiting_point` and `notes` from the result of a search."""
        self.limiting_point = next(
            (point for point in self.evaluated_points if point.at == edge.failing_bound), None
        )
        self._prefer_earlier_limit(edge)
        if edge.end_reason == "all_fail":
            self.status = "impossible"
        elif edge.end_reason == "found":
            self.status = "found"
        has_both_bounds = edge.failing_bound is not None and edge.passing_bound is not None
        if edge.end_reason == "wide" and has_both_bounds:
            self.notes.append(message("analysis.too_few_runs", runs=self.options.max_runs))
        self.add_notes_about_points(edge.passing_bound)

    def _prefer_earlier_limit(self, edge: SearchResult) -> None:
        """Name a threshold that ends the passing range before the failing point's limit does."""
        failing = self.limiting_point
        if not (failing and failing.reason and edge.passing_bound and edge.failing_bound):
            return
        low, high = sorted((edge.passing_bound, edge.failing_bound))
        undecided = [
            (each.worst_threshold.margin or 0, each)
            for each in self.evaluated_points
            if each.status == "inconclusive" and low < (each.at or 0) < high
            if each.reason is None and each.worst_threshold
        ]
        if undecided:
            _, self.limiting_point = min(undecided, key=lambda pair: pair[0])
            self.notes.append(message("analysis.next_limit", reason=failing.reason))

    def add_notes_about_points(self, answer: float | None) -> None:
        """Add notes to the plan about lasting effects of crashes and inconclusive simulations.

        `answer` is the load or node count that the search found, if it found one.
        """
        self.notes += (note for p in self.evaluated_points if p.at == answer for note in p.notes)
        for point in self.evaluated_points:
            reason = point.reason
            threshold = point.worst_threshold
            if reason is None and threshold is not None:
                reason = message("analysis.undecided_threshold", threshold=threshold.text)
            if point.status == "inconclusive" and reason is not None:
                self.notes.append(message("analysis.undecided_point", reason=reason))
                break

    def record(
        self, at: float | None, found: Sequence[Evidence], original_names: Mapping[str, str] = {}
    ) -> None:
        """Record the worst evidence at a load or node count."""
        point = build_point(at, found, original_names)
        others = [each for each in self.evaluated_points if each.at != at]
        self.evaluated_points = [*others, point]
        if self.options.on_point is not None:
            self.options.on_point(point)


def build_point(
    at: float | None, found: Sequence[Evidence], original_names: Mapping[str, str]
) -> PlanPoint:
    """Describe a load or node count by its worst evidence, or by the last of equally bad ones."""
    worst = find_worst(found[::-1])
    system = found[0].experiment.system
    names = {**original_names, **get_hostnames(system)}
    notes = list(_iter_lasting_damage_notes(found, names))
    if worst.point_status == "fail":
        notes += _list_next_steps(system, worst)
    trial = get_trial(worst)
    resource = find_resource_behind_worst_check(worst)
    reason = explain_outcome(worst)
    checks = list_measured_checks(worst)
    if trial and trial.busiest_resource and _is_limited_by_saturation(worst):
        reason = message("overload.saturated", resource=trial.busiest_resource.description)
    runs = worst.runs
    if not runs and checks:
        runs = found[0].runs
    utilization = None
    if trial and resource:
        utilization = _measure_utilization(trial.metrics, resource)
    return PlanPoint(
        at=at,
        status=worst.point_status,
        nodes_down=tuple(original_names.get(name, name) for name in list_nodes_down(worst)),
        runs=runs,
        reason=reason,
        thresholds=checks,
        worst_threshold=worst.worst_check if checks else None,
        bottleneck=resource,
        utilization=utilization,
        slowdowns=explain_slowdowns(trial) if trial else (),
        errors=sum((Counter(each.errors) for each in worst.workloads.values()), Counter[str]()),
        hostnames=names,
        notes=tuple(dict.fromkeys(notes)),
    )


def _iter_lasting_damage_notes(
    found: Sequence[Evidence], names: Mapping[str, str]
) -> Iterator[Message]:
    """Yield a note for each crash that passes, but from which the swarm does not fully recover."""
    for evidence in found:
        if evidence.point_status != "pass":
            continue
        if damage := find_damage(evidence):
            nodes = [names.get(name, name) for name in list_nodes_down(evidence)]
            yield message("analysis.lasting_damage", nodes=nodes, cause=damage.message)


def _is_limited_by_saturation(evidence: Evidence) -> bool:
    """Return whether a saturated resource, and no other threshold, keeps a point from passing."""
    return [each.text for each in evidence.missed] == [USERS_CAPACITY_CHECK]


def _measure_utilization(metrics: RunMetrics, resource: str) -> float | None:
    if resource in metrics.bottleneck.tied:
        return metrics.bottleneck.utilization.value
    return metrics.resources.get_utilization(resource)


def _list_next_steps(scenario: Scenario, evidence: Evidence) -> list[Message]:
    """Return what to do about a service that has no node left to run on after a crash."""
    causes = list_causes_to_fix(evidence) if evidence.experiment.case else ()
    name = next((where for code, where in causes if code == "no_suitable_node"), "")
    if name not in scenario.services:
        return []
    hint = suggest_fix_for_stored_data(scenario, name) or message("analysis.try_fix")
    return [hint, message("analysis.accept_risk", service=name)]
