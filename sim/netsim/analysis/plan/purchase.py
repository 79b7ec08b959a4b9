"""Answers `plan --load`, and `--cheapest` for all groups: what to change and to buy, in steps.

The plan arrives in stages: the calculated one, that for all nodes up, and that for the goals. The
max loads and the worst failures come last, so an interruption keeps the steps. If no plan sustains
the load, the steps are those for the highest load that can be reached.
"""

from __future__ import annotations

import math
import shlex
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from netsim.analysis.answer.defaults.table import describe_uses, find_in_max_load
from netsim.analysis.capacity.explain import explain_failure
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.root_cause import explain_limit, find_root_cause
from netsim.analysis.capacity.search import LoadSearch
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.judging import check_deployment, check_input
from netsim.analysis.experiment.rates import compute_load_rps
from netsim.analysis.experiment.replay import describe_command
from netsim.analysis.experiment.stopping import LOAD, PROBE
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.requested import simulate_in_full
from netsim.analysis.failures.selection import parse_event_pattern
from netsim.analysis.failures.thresholds import has_matrix_thresholds
from netsim.analysis.goals.spares import NPlus, explain_outcome
from netsim.analysis.hardware.offers import Offers, offer_growth
from netsim.analysis.hardware.search import Candidate, HardwareSearch
from netsim.analysis.plan.order import find_alternative, measure_monthly_cost
from netsim.analysis.plan.planner import CapacityPlanner
from netsim.analysis.plan.result import Purchase, PurchaseStage
from netsim.analysis.plan.steps import Step, describe_steps, divide_into_steps
from netsim.analysis.recommend.catalog import explain_lack_of_change
from netsim.analysis.recommend.change import join_changes
from netsim.analysis.recommend.patch import Patcher
from netsim.analysis.recommend.search import Changes
from netsim.analysis.recommend.violations import list_causes_to_fix
from netsim.core.errors import EngineError, Interrupted
from netsim.core.messages import Message, message
from netsim.core.portability import make_relative_path
from netsim.core.stats.intervals import Estimate
from netsim.network.demand import compute_demand
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.scenario.goals import Goals, is_about_failures
from netsim.scenario.problems import format_key_path
from netsim.scenario.schema.root import Scenario

#: The worst failure is sought among this many, which screening expects to be the worst.
MAX_SIMULATED_LOSSES = 3
#: If no plan reaches the load, these shares of the highest one are planned for in turn. At that
#: load itself, a plan would pass only with some seeds.
LOWER_LOAD_SHARES = (0.93, 0.84)


@dataclass
class Purchaser:
    """The state of one plan.

    Attributes:
        planner: Has the runner, and receives the status and the notes.
        today: The swarm at its current load.
        load: The multiple of that which the plan is for.
        goals: The events that the swarm must survive there.
        reload: Reads the user's files with some values of `--set`, at a multiple of the load.
        patcher: Edits copies of the user's files. None if they are not regular files.
        savings: With `--cheapest`, the offers in place of those for growth.
        memory_margin: See `Estimate`.
        purchase: The result so far, which an interruption keeps.
    """

    planner: CapacityPlanner
    today: Experiment
    load: float
    goals: Goals
    reload: Callable[[Mapping[str, str], float], Experiment]
    patcher: Patcher | None
    savings: Offers | None = None
    memory_margin: float | None = None
    purchase: Purchase | None = None
    _steps: Sequence[Step] = ()
    _for_goals: HardwareSearch | None = None
    _verifying: tuple[HardwareSearch, Candidate] | None = None

    def run(self) -> None:
        """Find the steps, and then what each of them reaches."""
        if check_deployment(self.today):
            raise EngineError("the scenario cannot be deployed; netsim check shows why")
        demand = compute_demand(self.planner.runner.models.get(self.today.loaded))
        current_rps = sum(demand.rps_by_workload.values())
        self.purchase = Purchase(
            load_rps=self.load * current_rps,
            current_rps=current_rps,
            max_rps=Estimate(None),
            current_monthly_cost=measure_monthly_cost(self.today.system),
            assumed=tuple(format_key_path(each.path) for each in self.today.system.assumptions),
        )
        if broken := check_input(self.today):
            self.planner.status = "fail"
            self._update(limit=broken.reason)
            return
        with_goals = self._for_goals = self._prepare_search(self.load, has_goals=True)
        self._publish(with_goals, with_goals.calculate(), "calculated")
        has_goals = bool(self.goals.list_thresholds()) or has_matrix_thresholds(self.today.system)
        # The cheapest swarm for all nodes up would be no step toward one that meets the goals.
        has_two_stages = has_goals and not self.savings
        search = self._prepare_search(self.load, has_goals=False) if has_two_stages else with_goals
        if self._run_search(search, "all_nodes" if has_two_stages else "verified"):
            if has_two_stages:
                self._meet_goals(search)
        elif has_goals and self.savings:
            self._set_steps(())
            self._update(stage=None)
            self._explain_missed_goal(search)
        else:
            self._settle_for_less(search)
        self._describe()

    def _update(self, **fields: Any) -> None:
        assert self.purchase is not None
        self.purchase = self.purchase.model_copy(update=fields)

    def _prepare_search(self, load: float, *, has_goals: bool, **known: Any) -> HardwareSearch:
        texts = self.today.system.thresholds
        kept = tuple(each for each in texts if has_goals or not is_about_failures(each))

        def reload(changes: Changes) -> Experiment:
            return replace(self.reload(_collect_values(changes), load), thresholds=kept)

        def announce(candidate: Candidate) -> None:
            self._verifying = search, candidate
            steps = describe_steps(self.today.system, divide_into_steps(search, candidate), None)
            self._announce(steps=tuple(steps), stage="search")

        search = self.planner.prepare_search(
            replace(self.today, thresholds=kept).at_load(load),
            [self.savings] if self.savings else offer_growth(self.today.system),
            self.planner.goal if has_goals else NPlus(),
            memory_margin=self.memory_margin,
            reload=reload,
            on_verify=announce,
            **known,
        )
        return search

    def _run_search(self, search: HardwareSearch, stage: PurchaseStage) -> bool:
        """Run a search, and publish its plan if that is verified."""
        try:
            search.run()
            if self.savings:
                search.prefer_today()
        except Interrupted:
            self._keep_unverified(search)
            raise
        if search.is_verified:
            self._accept(search, stage)
        return search.is_verified

    def _keep_unverified(self, search: HardwareSearch) -> None:
        """Publish the best candidate for the user's goal. One for all nodes up does not meet it."""
        if search is not self._for_goals:
            return
        candidate = self._verifying[1] if self._verifying and self._verifying[0] is search else None
        candidate = candidate or (search.best if search.found and search.found.is_met else None)
        self._set_steps(divide_into_steps(search, candidate or search.calculate()))
        stage = "search" if candidate else "calculated"
        self._update(stage=stage, verified_rps=None, command=None, alternative=None)

    def _accept(self, search: HardwareSearch, stage: PurchaseStage) -> None:
        assert search.best is not None
        assert search.found is not None
        assert self.purchase is not None
        verified = search.found.evidence[0].experiment
        seed = self.planner.runner.seed + verified.seed_offset
        command = describe_command(
            verified.scenario, seed=seed, runs=None, engine="auto", effort="verdict"
        )
        met = self.goals.list_options() if stage == "verified" else []
        self._update(
            verified_rps=search.today.load_factor * self.purchase.current_rps,
            command=f"{command.format_for_shell()} {shlex.join(met)}".rstrip(),
            alternative=None if self.savings else find_alternative(search, search.best.size),
        )
        if stage == "verified":
            self.planner.status = "pass"
            self.planner.notes += _list_close_sizes(search, search.best.size.cost_per_h)
        self._publish(search, search.best, stage)

    def _publish(self, search: HardwareSearch, candidate: Candidate, stage: PurchaseStage) -> None:
        self._set_steps(divide_into_steps(search, candidate))
        self._update(stage=stage)
        self._announce()

    def _announce(self, **fields: Any) -> None:
        on_stage = self.planner.options.on_stage
        if on_stage and self.purchase:
            on_stage(self.purchase.model_copy(update=fields), _find_currency(self.today.system))

    def _set_steps(self, steps: Sequence[Step]) -> None:
        self._steps = steps
        self._update(steps=tuple(describe_steps(self.today.system, steps, self.patcher)), patch="")
        if self.patcher and steps:
            patch = self.patcher.build_patch(_join(steps))
            self._update(patch=patch.format_diff(), patch_folder=make_relative_path(patch.folder))

    def _meet_goals(self, all_nodes: HardwareSearch) -> None:
        """Search with the goals. If that fails, the plan for all nodes up stays."""
        assert all_nodes.best is not None
        search = self._for_goals = self._prepare_search(
            self.load,
            has_goals=True,
            settings=tuple(x for x in all_nodes.settings if x in all_nodes.best.settings),
            min_replicas=dict(all_nodes.min_replicas),
            bottlenecks=list(all_nodes.bottlenecks),
            reasons=dict(all_nodes.reasons),
        )
        if not self._run_search(search, "verified"):
            self._explain_missed_goal(search)

    def _explain_missed_goal(self, search: HardwareSearch) -> None:
        assert search.found is not None
        worst = search.found.worst
        check = worst.worst_check
        case = worst.experiment.case
        if check and check.needs_matrix:
            self.planner.status = worst.status
            self._update(limit=message("purchase.missed", threshold=check.text))
        elif worst.point_status == "fail":
            self.planner.status = "impossible"
            self._update(event=case and case.description, limit=self._explain_event(worst))
        else:
            self._update(limit=explain_outcome(worst))

    def _explain_event(self, worst: Evidence) -> Message:
        causes = list_causes_to_fix(worst)
        # The advice for a service that no other node can run already says so.
        is_stranded = not worst.runs and any(x == "no_suitable_node" for x, _ in causes)
        reason = None if is_stranded else explain_outcome(worst) or explain_failure(worst)
        advice = explain_lack_of_change(self.today.system, causes)
        return message("purchase.event", reason=reason, advice=advice)

    def _settle_for_less(self, search: HardwareSearch) -> None:
        """Name the limit that no change lifts, and plan for the load below it."""
        assert search.best is not None
        assert search.found is not None
        worst = search.found.worst
        if worst.point_status != "fail":  # It is only undecided.
            self._publish(search, search.best, "search")
            self._update(limit=explain_outcome(worst))
            return
        self.planner.status = "impossible"
        self._set_steps(())
        self._update(stage=None)
        today = self._max_load
        self.planner.announce(message("purchase.highest"))
        changes = search.best.list_changes(self.today.system)
        best = self._find_max_load(changes, today.sustained or 1.0) or today
        if best.sustained >= self.load or not worst.runs:  # The scenario's own events fail.
            self._update(limit=explain_outcome(worst) or explain_failure(worst))
            return
        cause = find_root_cause(self.planner.runner, best) if best.factor.value else None
        self._update(limit=cause.to_cause().message if cause else explain_limit(best))
        reached = best.factor.low or 0.0
        for share in LOWER_LOAD_SHARES:
            load = float(f"{share * reached:.3g}")
            if load <= (today.factor.high or today.sustained):
                return
            lower = self._prepare_search(load, has_goals=False, settings=search.settings)
            if self._run_search(lower, "all_nodes"):
                return

    @cached_property
    def _max_load(self) -> MaxLoad:
        """Today's max load, which is that of `netsim run`."""
        assert self.purchase is not None
        self.planner.announce(message("purchase.today"))
        found = self.planner.search_as_run(self.today)
        if found is None:
            raise EngineError("the scenario cannot be deployed; netsim check shows why")
        current_rps = compute_load_rps(self.today.system, [found.peaks[0].pilot])
        ratio = current_rps / (self.purchase.current_rps or current_rps)  # It is 1 for a rate.
        cause = find_root_cause(self.planner.runner, found)
        self._update(
            load_rps=self.load * current_rps,
            current_rps=current_rps,
            verified_rps=self.purchase.verified_rps and ratio * self.purchase.verified_rps,
            max_rps=found.compute_rps(current_rps),
            bottleneck=cause and cause.to_cause(),
            defaults=tuple(describe_uses(find_in_max_load(found))),
        )
        return found

    def _describe(self) -> None:
        """Add the max load after each step, and the worst failures."""
        max_loads = self._measure_steps()
        lowering = self._find_lowering_setting(max_loads)
        if lowering is not None:
            steps = list(self._steps)
            self._set_steps([*steps[:lowering], *steps[lowering + 1 :], steps[lowering]])
            max_loads = self._measure_steps()
        assert self.purchase is not None
        rates = _list_rates(self.purchase.max_rps, max_loads, self.purchase.current_rps)
        rates += rates[-1:]  # The figures assume that the tasks have spread.
        described = zip(self.purchase.steps, rates, strict=False)
        self._update(steps=tuple(x.model_copy(update={"max_rps": rps}) for x, rps in described))
        self.planner.announce(message("purchase.failures"))
        self._update(worst_before=self._find_worst_failure(self.today))
        if self.purchase.verified_rps:
            load = float(f"{self.purchase.verified_rps / self.purchase.current_rps:.9g}")
            final = self.reload(_collect_values(_join(self._steps)), load)
            self._update(worst_after=self._find_worst_failure(final))

    def _measure_steps(self) -> list[MaxLoad | None]:
        assert self.purchase is not None
        load = self._max_load.sustained or 1.0
        total = len(self._steps)
        max_loads = []
        for number in range(1, total + 1):
            self.planner.announce(message("purchase.step", number=number, total=total))
            if number == total and self.purchase.verified_rps:
                load = self.purchase.verified_rps / self.purchase.current_rps
            found = self._find_max_load(_join(self._steps[:number]), load, is_rough=number < total)
            load = (found and found.sustained) or load
            max_loads.append(found)
        return max_loads

    def _find_lowering_setting(self, max_loads: Sequence[MaxLoad | None]) -> int | None:
        """Return the first free step that today's nodes do worse with, or have no room for."""
        before = self._max_load.factor.low or 0.0
        for index, (step, found) in enumerate(zip(self._steps[:-1], max_loads, strict=False)):
            is_lower = found is None or (found.factor.high or math.inf) <= before
            if is_lower and not (step.is_bought or step.makes_room):
                return index
            before = (found.factor.low or 0.0) if found else before
        return None

    def _find_max_load(
        self, changes: Changes, first_load: float, *, is_rough: bool = False
    ) -> MaxLoad | None:
        if check_deployment(self.today.with_changes(changes)):
            return None
        today = self._max_load
        peaks = [peak.with_changes(changes) for peak in today.peaks]
        rule = PROBE if is_rough else LOAD
        search = LoadSearch(
            self.planner.runner,
            peaks,
            rule,
            wide_after_s=0 if is_rough and today.is_costly else None,
        )
        return search.run(first_load=first_load)

    def _find_worst_failure(self, base: Experiment) -> FailureImpact | None:
        """Return the worst loss of a node or a zone."""
        runner = self.planner.runner
        # No threshold on the matrix may add rows, or runs to them.
        kept = tuple(x for x in base.system.thresholds if not is_about_failures(x))
        base = replace(base, thresholds=kept)
        original: Evidence = runner.decide(base)
        model = runner.models.get(base.loaded)
        kinds = ("zone", "node") if base.system.list_zone_labels() else ("node",)
        events = [parse_event_pattern(f"{kind}=*", model) for kind in kinds]
        matrix = FailureMatrix(runner, base, original, events=events)
        # The user knows of the accepted outages, and pays to survive the others.
        is_accepted = self.planner.goal.list_accepted_on
        matrix.series[:] = [x for x in matrix.series if not is_accepted(x.case)] or matrix.series
        if not matrix.series:
            return None
        # A collapse takes long to simulate, and the other zones or nodes would only repeat it.
        del matrix.series[1 if matrix.series[0].is_nearly_full else MAX_SIMULATED_LOSSES :]
        simulate_in_full(matrix, matrix.series)
        row = next((row for row, series in matrix.list_rows() if series.during), None)
        return row and row.model_copy(update={"series": None, "errors_by_cause": None})


def _list_close_sizes(search: HardwareSearch, cost_per_h: float) -> Iterator[Message]:
    """Yield a note on the next cheaper size, if it has met its limits but too narrowly to pass."""
    cheaper = max((cost for cost in search.refusals if cost < cost_per_h), default=None)
    close = None if cheaper is None else search.refusals[cheaper]
    if close and close.status == "inconclusive" and close.margin > 0 and close.worst_check:
        nodes = sum(group.count for group in close.scenario.nodes.values())
        yield message("purchase.too_close", nodes=nodes, threshold=close.worst_check.text)


def _collect_values(changes: Changes) -> Mapping[str, str]:
    return join_changes(changes).cli_overrides if changes else {}


def _join(steps: Sequence[Step]) -> Changes:
    return tuple(change for step in steps for change in step.changes)


def _find_currency(scenario: Scenario) -> str | None:
    return next((each.price.currency for each in scenario.nodes.values() if each.price), None)


def _list_rates(
    today_rps: Estimate, max_loads: Sequence[MaxLoad | None], current_rps: float
) -> list[Estimate | None]:
    """Return the max loads in req/s. One whose range has the value before it keeps that value."""
    rates: list[Estimate | None] = []
    before = today_rps.value or 0.0
    for found in max_loads:
        rps = found.compute_rps(current_rps) if found else None
        if rps and rps.value is not None and rps.value < before <= (rps.high or math.inf):
            rps = replace(rps, value=before)
        rates.append(rps)
        before = (rps and rps.value) or before
    return rates
