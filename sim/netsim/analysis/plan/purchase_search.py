"""Finds the cheapest changes with which a swarm sustains a load, and meets its goals there.

The search is that of `recommend.search`. Its goals come in the order of their cost: short runs,
the long runs of the max load, a plain run, and each event that the swarm does not survive so far.
After each goal that needed a change, needless changes go, and purchases shrink. Cheaper variants of
the plan are tried before the plain run, and slightly larger ones if that does not pass.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from itertools import starmap
from typing import Any, NamedTuple

from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.experiment.case import Case
from netsim.analysis.experiment.evidence import Evidence, find_worst, take_until_failure
from netsim.analysis.experiment.experiment import Experiment, select_held_peaks
from netsim.analysis.experiment.judging import check_deployment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import LOAD, PROBE, RUNS_TO_AVERAGE, Stopping, StoppingRule
from netsim.analysis.failures.resolving import find_same_case
from netsim.analysis.failures.screening import Screener
from netsim.analysis.failures.thresholds import has_matrix_thresholds
from netsim.analysis.plan.deficits import MIN_RELIEF, InconclusiveMonth, Overload, UnprovenLoad
from netsim.analysis.plan.purchase_variants import (
    evens_load,
    iter_cheaper_plans,
    iter_topped_up_plans,
)
from netsim.analysis.recommend.change import ScenarioChange, add_change, join_changes
from netsim.analysis.recommend.goals import NPlus, iter_crashes, iter_thresholds, verify_matrix
from netsim.analysis.recommend.load_generator import edits_load_generator
from netsim.analysis.recommend.lossless import iter_lossless_updates
from netsim.analysis.recommend.search import Changes, ChangeSearch, Objective
from netsim.analysis.recommend.violations import Violations, list_causes_to_fix
from netsim.core.criteria import SATURATED_UTILIZATION
from netsim.core.grouping import group_by_key
from netsim.core.messages import Message, message
from netsim.network.demand import compute_demand
from netsim.results.schema.failure_matrix import FailureCase
from netsim.scenario.goals import Goals

#: A large swarm at a multiple of its load can have a limit in each of this many services.
MAX_CHANGES = 30
#: A change for one goal can break another, so the goals are checked up to this many times.
MAX_ROUNDS = 8
#: The fewest new nodes and replicas are found to within these fractions.
COST_TOLERANCE, REPLICA_TOLERANCE = 0.08, 0.4


class _EventGoal(NamedTuple):
    """The goal to survive an event. `compute_peak` gives the utilization that a crash leaves."""

    row: FailureCase
    goal: Objective[Any]
    compute_peak: Callable[[Changes], float] | None = None


@dataclass
class PurchaseSearch:
    """The search for one load.

    Attributes:
        runner: Decides the experiments.
        today: The swarm at its current load.
        max_load: Its max load.
        load: The multiple of the current load that it must sustain.
        goals: The events that it must survive there.
        reload: Reads the user's files with some values of `--set`, at a multiple of the load.
        on_step: Receives what is being simulated.
        changes: The changes so far.
        events: The event that first needed a value of `--set`, by its path.
        unmet: The assessment of the goal that no change could meet, if there is one.
        unmet_event: The event of that goal.
    """

    runner: Runner
    today: Experiment
    max_load: MaxLoad
    load: float
    goals: Goals
    reload: Callable[[Mapping[str, str], float], Experiment]
    on_step: Callable[[Message], None]
    changes: Changes = ()
    events: dict[str, FailureCase] = field(default_factory=dict)
    unmet: Any = None
    unmet_event: FailureCase | None = None
    _met: list[Objective[Any]] = field(default_factory=list)

    @cached_property
    def _search(self) -> ChangeSearch:
        def announce(change: ScenarioChange) -> None:
            self.on_step(message("fix.trying", change=change.title))

        apply = self.today.at_load(self.load).with_changes
        return ChangeSearch(apply, veto=partial(self._veto, None), on_try=announce)

    def _veto(
        self, event_goal: Objective[Any] | None, earlier: Changes, change: ScenarioChange
    ) -> Message | None:
        """A plan changes neither the clients nor, for mere capacity, where services may run."""
        if change.cli_additions:
            return message("veto.new_service")
        if edits_load_generator(self.today.system, change.cli_overrides):
            return message("veto.clients")
        moves = any(path[2:] == ("placement", "constraints") for path in change.values_by_key_path)
        found = self._search.recall(event_goal, earlier) if moves and event_goal else None
        return message("veto.constraints") if moves and not _strands_tasks(found) else None

    @cached_property
    def _probe(self) -> Objective[Overload]:
        short = self.runner.list_peaks(self.today, self.max_load.evidence.get(1.0))
        return Objective(partial(self._run_peaks, short), Overload.read, PROBE)

    @cached_property
    def _held(self) -> Objective[UnprovenLoad]:
        return Objective(self._hold_load, UnprovenLoad, LOAD.at_most(2))

    @cached_property
    def _plain(self) -> Objective[InconclusiveMonth]:
        return Objective(self._run_plain_unless_overloaded, InconclusiveMonth.read_worst, PROBE)

    @property
    def verified(self) -> Sequence[Evidence]:
        """The evidence of `netsim run` on the user's files with the changes."""
        found = self._search.assess(self._plain, self.changes)
        return found.evidence if found else ()

    def sustain_load(self) -> bool:
        """Add changes until the load passes with all nodes up. Return whether it does."""
        search, system = self._search, self.today.system
        self._improve(self._probe)
        # A check that stays near its limit on any hardware is left to the plain run.
        if not self._meet(self._held, is_trimmed=not self.changes, or_narrowly=True):
            return False
        plans = [self.changes]
        while cheaper := self._find_cheaper_plan():
            self.changes = cheaper
            self._trim(())
            plans.insert(0, self.changes)
        self.on_step(message("purchase.verifying"))
        variants = (x for plan in plans for x in (plan, *iter_topped_up_plans(system, plan)))
        self.changes = next(filter(partial(search.meets, self._plain), variants), plans[-1])
        if not self._meet(self._plain):
            return False
        self._drop_needless_steps()
        return True

    def _find_cheaper_plan(self) -> Changes | None:
        """Return a plan that buys clearly less, and sustains the load with one more free change."""
        search = self._search.restrict(_veto_uneven_load)
        starts = iter_cheaper_plans(self.today.system, self.changes)
        plans = (search.improve(self._held, start, 1) for start in starts)
        return next(filter(partial(search.meets, self._held), plans), None)

    def _drop_needless_steps(self) -> None:
        """Leave out each step that only the fewer runs of the search have seemed to need."""
        for step in group_into_steps(self.changes):
            others = tuple(each for each in self.changes if each not in step)
            # Without a purchase, a short run has usually shown an overload already.
            goals = (self._probe, self._plain) if step[0].cost == "hardware" else (self._plain,)
            if all(self._search.meets(goal, others) for goal in goals):
                self.changes = others

    def survive_events(self) -> bool:
        """Add changes until each event is survived. If one cannot be, take them all back."""
        without = self.changes
        for _ in range(MAX_ROUNDS):
            earlier = self.changes
            is_met = all(self._meet(each.goal, each) for each in self._iter_event_goals())
            if not (is_met and self._meet(self._plain)):
                self.changes = without
                return False
            if self.changes == earlier:
                return True
        return False

    def verify_matrix(self) -> Evidence | None:
        """Return the evidence on the thresholds of the failure matrix, if there are any."""
        original = self._find_original()
        if not has_matrix_thresholds(original.experiment.system):
            return None
        return verify_matrix(self.runner, original.experiment, original)

    def _find_original(self) -> Evidence:
        """Return the runs of the scenario itself, without its peaks and samples."""
        return next(iter(self._run_plain(self._search.apply(self.changes), PROBE)))

    def _meet(
        self,
        goal: Objective[Any],
        event: _EventGoal | None = None,
        *,
        is_trimmed: bool = True,
        or_narrowly: bool = False,
    ) -> bool:
        search = self._search
        earlier = self.changes
        self._improve(goal, event)
        found = search.assess(goal, self.changes)
        if not (found and (found.is_met or (or_narrowly and found.is_within_limits))):
            self.unmet, self.unmet_event = found, event and event.row
            return False
        if self.changes == earlier and is_trimmed:
            return True
        known = {key for each in earlier for key in each.cli_overrides}
        for key in (key for each in self.changes for key in each.cli_overrides):
            if event and key not in known:
                self.events[key] = event.row
        self._met.append(goal)
        self._trim(earlier if is_trimmed else ())
        return True

    def _improve(self, goal: Objective[Any], event: _EventGoal | None = None) -> None:
        """Try each likely change once. Only if that is not enough, try all of them again."""
        search = replace(self._search, veto=partial(self._veto, event and goal))
        first = replace(search, tries_again=False)
        if event and event.compute_peak:
            first = first.restrict(partial(_veto_same_overload, event.compute_peak))
        for each in (first, search):
            self.changes = each.improve(goal, self.changes, MAX_CHANGES)

    def _trim(self, trimmed: Changes) -> None:
        """Leave out what no goal needs, and buy no more nodes than they need.

        What evens out the load is tested last, because it may be needed only with fewer nodes. The
        rest is tested first, while there is room: near the limit, any change can seem to matter.
        """
        search, goals = self._search, self._met
        self.on_step(message("purchase.trimming"))
        others = [
            (x,) for step in group_into_steps(self.changes) for x in step if not evens_load(x)
        ]
        self.changes = search.prune(goals, self.changes, reversed(others))
        for bought in [x for x in self.changes if x.cost == "hardware" and x not in trimmed]:
            self.changes = search.shrink(goals, self.changes, [bought], COST_TOLERANCE)
            if self._lacks_room_with_fewer_nodes():
                self.changes = search.shrink(goals, self.changes, tolerance=COST_TOLERANCE)
        steps = group_into_steps(tuple(filter(evens_load, self.changes)))
        singles = [(x,) for step in steps if len(step) > 1 for x in step]
        self.changes = search.prune(goals, self.changes, [*reversed(steps), *singles])
        replicas = [x for x in self.changes if x.cost != "hardware" and x not in trimmed]
        if replicas and not self.max_load.is_costly:  # Spare ones cost only memory.
            self.changes = search.shrink(goals, self.changes, replicas, REPLICA_TOLERANCE)

    def _lacks_room_with_fewer_nodes(self) -> bool:
        fewer = next(iter_cheaper_plans(self.today.system, self.changes), None)
        return fewer is not None and bool(check_deployment(self.today.with_changes(fewer)))

    def _run_peaks(
        self, peaks: Sequence[Experiment], changed: Experiment, rule: StoppingRule
    ) -> list[Evidence]:
        if rejection := check_deployment(changed):
            return [rejection]
        loaded = (peak.on(changed).at_load(self.load) for peak in peaks)
        return take_until_failure(self.runner.decide(each, rule) for each in loaded)

    def _hold_load(self, changed: Experiment, rule: StoppingRule) -> list[Evidence]:
        """Add the worst samples, so that the costly plain run rarely finds anything new."""
        found = self._run_peaks(self.max_load.peaks, changed, rule)
        worst = find_worst(found)
        if worst.runs and worst.point_status != "fail":
            found += take_until_failure(self.runner.iter_worst_samples(worst.experiment, 1))
        return found

    def _run_plain_unless_overloaded(
        self, changed: Experiment, rule: StoppingRule
    ) -> Iterable[Evidence]:
        """A plain run of a swarm that collapses takes many times as long, and shows no more."""
        held = self._hold_load(changed, self._held.rule)
        return held if find_worst(held).status == "fail" else self._run_plain(changed, rule)

    def _run_plain(self, changed: Experiment, _: StoppingRule) -> Iterable[Evidence]:
        """Load the files anew, so that the steps are verified as a user would apply them."""
        parts = [each for each in changed.changes if isinstance(each, ScenarioChange)]
        base = self.reload(join_changes(parts).cli_overrides if parts else {}, self.load)
        rule = self.runner.choose_rule(base, None, Stopping())
        return take_until_failure(iter_thresholds(self.runner, base, rule))

    def _iter_event_goals(self) -> Iterator[_EventGoal]:
        """Yield a goal for each event. Those that no hardware can help come first."""
        goals = self.goals
        spares = NPlus(goals.n_plus, goals.accept, goals.spine_down, goals.zone_down)
        peaks = self._list_peaks(self._search.apply(self.changes)) if spares.has_events else ()
        rule = StoppingRule.exactly(1 if self.max_load.is_costly else RUNS_TO_AVERAGE)
        for index, peak in enumerate(peaks):
            model = self.runner.models.get(peak.loaded)
            screener = Screener(model, compute_demand(model))
            cases = spares.list_cases(model, peak.pilot)
            for case in sorted(cases, key=partial(_rank_risk, screener)):
                row = case.description
                self.on_step(message("fix.simulating", kind=row.kind, target=row.target))
                goal = Objective(
                    partial(self._run_event, spares, index, case), Violations, rule, ()
                )
                yield _EventGoal(row, goal, partial(self._compute_peak, peak, case))
        if goals.zero_downtime:
            base = self._search.apply(self.changes)
            original = self.runner.decide(base)
            yield from starmap(
                _EventGoal, iter_lossless_updates(self.runner, goals.accept, original)
            )

    def _compute_peak(self, peak: Experiment, case: Case, changes: Changes) -> float:
        """Return the calculated utilization of the busiest resource that an event leaves."""
        changed = peak.on(self._search.apply(changes))
        if check_deployment(changed):  # Its goal names the obstacle without a run.
            return 0.0
        model = self.runner.models.get(changed.loaded)
        same = find_same_case(case, model, peak.pilot)
        return Screener(model, compute_demand(model)).predict(same).screening.utilization

    def _list_peaks(self, changed: Experiment) -> list[Experiment]:
        return [x for x in select_held_peaks(self.runner.list_peaks(changed)) if x.length]

    def _run_event(
        self, spares: NPlus, index: int, case: Case, changed: Experiment, rule: StoppingRule
    ) -> list[Evidence]:
        if rejection := check_deployment(changed):
            return [rejection]
        peak = self._list_peaks(changed)[index]
        model = self.runner.models.get(peak.loaded)
        same = find_same_case(case, model, peak.pilot)
        return list(iter_crashes(self.runner, spares, peak, rule, cases=[same]))


def group_into_steps(changes: Changes) -> list[Changes]:
    """Return alike changes together, the free ones first, and then each purchase."""
    alike = group_by_key((x.instructions[0].code, x) for x in changes if x.cost != "hardware")
    groups = [tuple(each) for each in alike.values()]
    groups.sort(key=lambda group: any(each.cost != "free" for each in group))
    return groups + [(each,) for each in changes if each.cost == "hardware"]


def _strands_tasks(found: object) -> bool:
    """Return whether an assessed event leaves a task without a node that may run it."""
    unmet = found.unmet if isinstance(found, Violations) else ()
    return any(code == "no_suitable_node" for x in unmet for code, _ in list_causes_to_fix(x))


def _veto_uneven_load(earlier: Changes, change: ScenarioChange) -> Message | None:
    return None if evens_load(change) else message("veto.purchase")


def _veto_same_overload(
    compute_peak: Callable[[Changes], float], earlier: Changes, change: ScenarioChange
) -> Message | None:
    """A collapse is the costliest run of all, and it has a cause in nearly every setting."""
    before = compute_peak(earlier)
    if before < SATURATED_UTILIZATION:
        return None
    has_room = MIN_RELIEF * compute_peak(add_change(earlier, change)) < before
    return None if has_room else message("veto.overload")


def _rank_risk(screener: Screener, case: Case) -> tuple[bool, float]:
    expected = screener.predict(case, is_exact=False)
    is_lost = expected.is_ongoing or bool(expected.lost_data)
    return not is_lost, -expected.screening.utilization
