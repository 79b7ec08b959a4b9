"""Finds the cheapest changes with which a swarm carries a load, and meets its goals there.

The search is that of `recommend.search`. Its goals come in the order of their cost: short runs,
the long runs of the max load, a plain run, and each event that the swarm does not survive so far.
After each goal that needed a change, needless changes go, and purchases shrink. Before the plain
run, each purchase of nodes is also cut further, to see whether free changes make up for that.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property, partial
from typing import Any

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
from netsim.analysis.plan.deficits import InconclusiveMonth, Overload, UnprovenLoad
from netsim.analysis.recommend.change import (
    ScenarioChange,
    change_node_count,
    count_additions,
    join_changes,
    propose_larger_machine,
)
from netsim.analysis.recommend.goals import NPlus, iter_crashes, iter_thresholds, verify_matrix
from netsim.analysis.recommend.load_generator import edits_load_generator
from netsim.analysis.recommend.lossless import iter_lossless_updates
from netsim.analysis.recommend.search import MAX_FURTHER_STEPS, Changes, ChangeSearch, Goal
from netsim.analysis.recommend.violations import Violations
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
#: Free changes are sought in place of this share of a purchase. A smaller gain is lost in noise.
CUT_SHARE = 0.125
#: A group gets fewer, larger nodes only if it keeps more than this many, so a crash stays small.
MIN_NODES_TO_REPLACE = 10


@dataclass
class PurchaseSearch:
    """The search for one load.

    Attributes:
        runner: Decides the experiments.
        today: The swarm at its current load.
        max_load: Its max load.
        load: The multiple of the current load that it must carry.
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
    _is_about_events: bool = False
    _may_buy: bool = True
    _met: list[Goal[Any]] = field(default_factory=list)

    @cached_property
    def _search(self) -> ChangeSearch:
        def announce(change: ScenarioChange) -> None:
            self.on_step(message("fix.trying", change=change.title))

        apply = self.today.at_load(self.load).with_changes
        return ChangeSearch(apply, veto=self._veto, on_try=announce)

    def _veto(self, _: Changes, change: ScenarioChange) -> Message | None:
        """A plan changes neither the clients nor, for mere capacity, where services may run."""
        paths = change.values_by_key_path
        if change.cli_additions:
            return message("veto.new_service")
        if change.cost == "hardware" and not self._may_buy:
            return message("veto.purchase")
        if edits_load_generator(self.today.system, change.cli_overrides):
            return message("veto.clients")
        moves = any(path[2:] == ("placement", "constraints") for path in paths)
        return message("veto.constraints") if moves and not self._is_about_events else None

    @cached_property
    def _plain(self) -> Goal[InconclusiveMonth]:
        return Goal(self._run_plain, InconclusiveMonth.read_worst, PROBE)

    @property
    def verified(self) -> Sequence[Evidence]:
        """The evidence of `netsim run` on the user's files with the changes."""
        found = self._search.assess(self._plain, self.changes)
        return found.evidence if found else ()

    def carry_load(self) -> bool:
        """Add changes until the load passes with all nodes up. Return whether it does."""
        short = self.runner.list_peaks(self.today, self.max_load.evidence.get(1.0))
        probe = Goal(partial(self._run_peaks, short), Overload.read, PROBE)
        held = Goal(self._hold_load, UnprovenLoad, LOAD.at_most(2))
        self._improve(probe)
        if not self._meet(held, is_trimmed=not self.changes):
            return False
        while cheaper := self._replace_nodes_by_changes(held):
            self.changes = cheaper
            self._trim(())
        self.on_step(message("purchase.verifying"))
        if not self._meet(self._plain):
            return False
        self._drop_needless_steps(held)
        return True

    def _replace_nodes_by_changes(self, held: Goal[UnprovenLoad]) -> Changes | None:
        """Return a plan that buys clearly less, and sustains the load with further free changes."""
        search = self._search
        self._may_buy = False
        starts = (start for bought in self.changes for start in self._iter_cheaper(bought))
        plans = (search.improve(held, start, MAX_FURTHER_STEPS) for start in starts)
        found = next((x for x in plans if (seen := search.assess(held, x)) and seen.is_met), None)
        self._may_buy = True
        return found

    def _iter_cheaper(self, bought: ScenarioChange) -> Iterator[Changes]:
        """Yield the plan with fewer new nodes, and with larger ones, whose queues are shorter."""
        if not bought.adds_nodes or (added := count_additions(bought)) <= 0:
            return
        system = self.today.system
        name = str(next(iter(bought.values_by_key_path))[1])
        group = system.nodes[name]
        others = tuple(each for each in self.changes if each is not bought)
        if group.role == "manager":  # Their number must stay odd.
            return
        count = group.count + math.floor((1 - CUT_SHARE) * added)
        yield (*others, change_node_count(system, name, count)) if count > group.count else others
        if any(("nodes", name, "cores") in each.values_by_key_path for each in others):
            return
        for larger in propose_larger_machine(system, name, group.cores + 1):
            old, new = group.price, larger.apply_to(system).nodes[name].price
            fewer = math.floor(round(count * old.per_h / new.per_h, 9)) if old and new else 0
            if fewer >= group.count:
                more = [change_node_count(system, name, fewer)] if fewer > group.count else []
                yield (*others, larger, *more)
            elif fewer > MIN_NODES_TO_REPLACE:  # Without the lower count, it would cost more.
                yield (
                    *others,
                    larger.combine(change_node_count(system, name, fewer))._replace(parts=()),
                )

    def _drop_needless_steps(self, held: Goal[UnprovenLoad]) -> None:
        """Leave out each step that only the fewer runs of the search have seemed to need."""
        search = self._search
        for step in group_into_steps(self.changes):
            others = tuple(each for each in self.changes if each not in step)
            seen = search.assess(held, others)
            if seen and all(each.runs and each.status != "fail" for each in seen.evidence):
                plain = search.assess(self._plain, others)
                if plain and plain.is_met:
                    self.changes = others

    def survive_events(self) -> bool:
        """Add changes until each event is survived. If one cannot be, take them all back."""
        without = self.changes
        self._is_about_events = True
        for _ in range(MAX_ROUNDS):
            earlier = self.changes
            is_met = all(self._meet(goal, event) for event, goal in self._iter_event_goals())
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
        self, goal: Goal[Any], event: FailureCase | None = None, *, is_trimmed: bool = True
    ) -> bool:
        search = self._search
        earlier = self.changes
        self._improve(goal)
        found = search.assess(goal, self.changes)
        if not (found and found.is_met):
            self.unmet, self.unmet_event = found, event
            return False
        if self.changes == earlier and is_trimmed:
            return True
        known = {key for each in earlier for key in each.cli_overrides}
        for key in (key for each in self.changes for key in each.cli_overrides):
            if event and key not in known:
                self.events[key] = event
        self._met.append(goal)
        self._trim(earlier if is_trimmed else ())
        return True

    def _improve(self, goal: Goal[Any]) -> None:
        """Try each change once. Only if that is not enough, try the futile ones again."""
        for tries_again in (False, True):
            self._search.tries_again = tries_again
            self.changes = self._search.improve(goal, self.changes, MAX_CHANGES)

    def _trim(self, trimmed: Changes) -> None:
        """Leave out what no goal needs, and buy no more nodes than they need."""
        search = self._search
        self.on_step(message("purchase.trimming"))
        self.changes = search.prune(self._met, self.changes)
        for bought in [x for x in self.changes if x.cost == "hardware" and x not in trimmed]:
            self.changes = search.shrink(self._met, self.changes, [bought], COST_TOLERANCE)
            if bought in self.changes:  # Fewer nodes may only have had no room for the replicas.
                self.changes = search.shrink(self._met, self.changes, tolerance=COST_TOLERANCE)
        replicas = [x for x in self.changes if x.cost != "hardware" and x not in trimmed]
        if replicas and not self.max_load.is_costly:  # Spare ones cost only memory.
            self.changes = search.shrink(self._met, self.changes, replicas, REPLICA_TOLERANCE)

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

    def _run_plain(self, changed: Experiment, _: StoppingRule) -> Iterable[Evidence]:
        """Load the files anew, so that the steps are verified as a user would apply them."""
        parts = [each for each in changed.changes if isinstance(each, ScenarioChange)]
        base = self.reload(join_changes(parts).cli_overrides if parts else {}, self.load)
        rule = self.runner.choose_rule(base, None, Stopping())
        return take_until_failure(iter_thresholds(self.runner, base, rule))

    def _iter_event_goals(self) -> Iterator[tuple[FailureCase, Goal[Any]]]:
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
                yield row, Goal(partial(self._run_event, spares, index, case), Violations, rule, ())
        if goals.zero_downtime:
            base = self._search.apply(self.changes)
            original = self.runner.decide(base)
            yield from iter_lossless_updates(self.runner, goals.accept, original)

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


def _rank_risk(screener: Screener, case: Case) -> tuple[bool, float]:
    expected = screener.predict(case, is_exact=False)
    is_lost = expected.is_ongoing or bool(expected.lost_data)
    return not is_lost, -expected.screening.utilization
