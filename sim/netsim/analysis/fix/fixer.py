"""Searches for the changes that meet the goals of `netsim fix`, and verifies them.

The edits that need no simulation come first. The search then meets the thresholds, the goals on
crashes and updates, and the required goals again with other values for the guessed facts. It drops
the changes that no required goal needs. A search keeps whatever happened to pass, so each goal is
then verified with a new seed. If that fails a goal, the search goes on with the failing runs, and
another seed verifies the result.

The edits without a simulation are a network for each service that another one names, `stop-first`
for a data store or a scheduler, and a restart policy that always replaces a task. No node is added
to which a data store with a single one could move. If all nodes are managers, they are added in
pairs. An update with over 10 million events skips the combinations in which the patch leaves only
one guess open. A loss in the failure matrix of the patched files fails the goal too.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from typing import Any

from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import SEED_STEP, Runner
from netsim.analysis.experiment.stopping import (
    EVENT,
    LOAD,
    PATCH,
    PROBE,
    RUNS_TO_AVERAGE,
    SPARES,
    StoppingRule,
)
from netsim.analysis.fix.goals import (
    describe_assessment,
    iter_alternatives,
    iter_event_goals,
    iter_setting_goals,
)
from netsim.analysis.fix.result import FixChange, GoalFigures, GoalName, ManualStep
from netsim.analysis.goals.spares import NPlus, iter_thresholds
from netsim.analysis.hardware.more_nodes import size_more_nodes
from netsim.analysis.recommend.change import ScenarioChange, add_change, join_changes
from netsim.analysis.recommend.harm import EventImpact
from netsim.analysis.recommend.patch import Patcher
from netsim.analysis.recommend.rebalancing import list_rebalancing_notes
from netsim.analysis.recommend.search import MAX_STEPS, Changes, ChangeSearch, Objective, SizeNodes
from netsim.analysis.recommend.violations import Violations
from netsim.core.messages import Message, message
from netsim.scenario.goals import Goals, is_about_failures
from netsim.scenario.guesses import Choice
from netsim.scenario.problems import ScenarioError, format_key_path
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import parse_thresholds

MAX_MANUAL_STEPS_PER_GOAL = 3
#: A change for one goal can make one for an earlier goal worthwhile, so the goals are repeated.
MAX_PASSES = 3
#: If the verification fails a goal that the search had met, the search goes on with those runs.
MAX_VERIFICATIONS = 3

_EVENT_GOALS = ("update", "node", "n_plus", "zone", "spine")


@dataclass
class Aim:
    """A goal of the search, with its name and its figures when the search turned to it.

    `goal` is None if it cannot be simulated, because the swarm fails even without the event.
    `is_out_of_reach` says that it is missed, and that no edit of the files addresses its causes, as
    with the update of a single database task. It is then not simulated again for each change.
    `alternative` has the guesses that have another value in this goal.
    """

    name: GoalName
    goal: Objective[Any] | None
    is_required: bool
    before: GoalFigures
    was_met: bool = False  # When the search last worked on it.
    is_out_of_reach: bool = False
    alternative: Choice = ()

    def veto_cost(self, change: ScenarioChange) -> Message | None:
        """Return why the goal does not justify a change. Only a required one may need hardware."""
        return None if self.is_required or change.cost != "hardware" else message("veto.hardware")


@dataclass
class Fixer:
    """The state of one `netsim fix`.

    Attributes:
        patcher: Edits and loads copies of the user's files.
        options: The goals.
        runner: Decides the experiments.
        on_step: Receives what is being simulated.
        aims: The goals so far, the thresholds first.
        alternatives: The required goals again, each with other values for some guessed facts.
        changes: The changes in the patch.
        seed_offset: That of the latest verification.
    """

    patcher: Patcher
    options: Goals
    runner: Runner
    on_step: Callable[[Message], None]
    aims: list[Aim] = field(default_factory=list)
    alternatives: list[Aim] = field(default_factory=list)
    changes: Changes = ()
    seed_offset: int = 0

    def __post_init__(self) -> None:
        """Prepare the search."""
        runner = self.runner
        original = self.patcher.apply(())
        self._search = ChangeSearch(self._load)
        self._search.on_try = lambda change: self.on_step(
            message("fix.trying", change=change.title)
        )
        self._texts = tuple(each.text for each in parse_thresholds(original) if not each.relative)
        stopped = None if original.has_task_changes else ()
        rule = self._choose_steering_rule()
        self._thresholds = Objective(partial(iter_thresholds, runner), Violations, rule, stopped)
        self._changes_for_thresholds: Changes = ()
        self._stricter: dict[tuple[object, ...], Objective[Any]] = {}

    def _choose_steering_rule(self) -> StoppingRule:
        """Give each trial of a large swarm one run. The verification has all that a patch needs."""
        try:
            work_s = self.runner.estimate_run_work_s(self._load(()))
        except ScenarioError:  # The first changes make it deployable.
            return PATCH
        is_cheap = work_s <= self.runner.allowances.cheap_runs_s
        return PATCH if is_cheap else PROBE._replace(may_shorten=True)

    def _load(self, changes: Changes) -> Experiment:
        return Experiment(self.patcher.apply(changes), thresholds=self._texts)

    def find_patch(self) -> None:
        """Search for the changes, until they also hold with a new seed."""
        self._pursue_thresholds()
        self._pursue_event_goals()
        self._pursue_alternatives()
        self._prune()
        for number in range(1, MAX_VERIFICATIONS + 1):
            self.seed_offset = number * SEED_STEP
            verified = self.changes
            for aim in self.aims:
                self._verify_and_repair(aim.name, may_repair=number < MAX_VERIFICATIONS)
            if self.changes == verified:
                break

    def _pursue_thresholds(self) -> None:
        aim = self._add_aim(GoalName(kind="thresholds"), self._thresholds, is_required=True)
        for name, goal in iter_setting_goals(self.options, self._load(())):
            self._pursue(self._add_aim(name, goal, is_required=False), is_guarded=False)
        self._pursue(aim)
        self.changes = self._search.prune([self._thresholds], self.changes)
        self._changes_for_thresholds = self.changes

    def _pursue_event_goals(self) -> None:
        """Add the goals on crashes and updates, and repeat the unmet ones while changes help."""
        goals = list(self._list_event_goals(self.changes))
        unmet = [self._add_aim(name, goal, is_required=needed) for name, goal, needed in goals]
        for _ in range(MAX_PASSES):
            earlier = self.changes
            for aim in unmet:
                self._pursue(aim)
            unmet = [aim for aim in unmet if not (aim.was_met or aim.is_out_of_reach)]
            if self.changes == earlier:
                break

    def _verify_and_repair(self, name: GoalName, *, may_repair: bool) -> None:
        """Verify a goal and its alternatives, until a failure leads to other changes."""
        earlier = self.changes
        aims = [aim for aim in self._list_reachable_aims() if aim.name == name]
        for number, aim in enumerate(aims, 1):
            step = message(
                "fix.verifying", kind=name.kind, target=name.target, number=number, total=len(aims)
            )
            self.on_step(step)
            is_reopened = self._reopen_if_refuted(aim)
            if is_reopened and may_repair:
                self._pursue(aim)
                self._prune()
            if self.changes != earlier:
                return

    def verify(self, aim: Aim) -> GoalFigures:
        """Return the figures of a goal for the patched files, with a seed that no search has seen.

        A search keeps what happened to pass, so its own runs overstate the result.
        """
        if aim.goal is None:
            return aim.before
        searched = self._search.recall(aim.goal, self.changes)
        has_lost = isinstance(searched, EventImpact) and not searched.is_met
        if has_lost and aim.alternative:
            return describe_assessment(searched)
        found = self._search.assess(self._make_strict(aim, self.seed_offset), self.changes)
        if has_lost and found and found.is_met:  # Clean runs do not undo an earlier loss.
            return describe_assessment(searched)
        return describe_assessment(found)

    @cached_property
    def original(self) -> Evidence:
        """The verified runs of the patched files. Read it only after `find_patch`."""
        goal = self._make_strict(self.aims[0], self.seed_offset)
        found = self._assess_original(goal, self.changes)
        if not found.runs:
            return found
        # That evidence may lack the changes that cannot affect it.
        patched = replace(found.experiment, scenario=self.patcher.apply(self.changes))
        rule = StoppingRule.exactly(RUNS_TO_AVERAGE)
        return self.runner.decide(patched, rule)

    def describe_original(self, aim: Aim) -> GoalFigures:
        """Return the figures of a goal for the unpatched files.

        The search measures events on top of the changes for the thresholds, which may already
        remove their harm. Unpatched files that fail even without an event have no figures.
        """
        goal = aim.goal
        if goal and not any(map(goal.is_affected_by, self.changes)):
            return self.verify(aim)  # Other runs of the same files would suggest a change.
        if self._changes_for_thresholds and aim.name.kind in _EVENT_GOALS:
            goal = self._original_event_goals.get(aim.name)
        return describe_assessment(self._search.assess(goal) if goal else None)

    @cached_property
    def _original_event_goals(self) -> dict[GoalName, Objective[Any] | None]:
        return {name: goal for name, goal, _ in self._list_event_goals(())}

    def find_manual_steps(self) -> Iterator[ManualStep]:
        """Yield changes that the patch cannot make, and that bring an unmet goal closer."""
        for aim in self.aims:
            is_minor = aim.name.kind == "node" and aim.before.has_recovered
            if aim.goal is not None and not is_minor:
                yield from self._find_manual_steps_for(aim, aim.goal)
            unmet = (x for x in self.alternatives if x.name == aim.name and not x.was_met)
            missed = next(unmet, None)
            if aim.was_met and missed and missed.goal:
                yield from self._find_manual_steps_for(missed, missed.goal)

    def _find_manual_steps_for(self, aim: Aim, goal: Objective[Any]) -> Iterator[ManualStep]:
        """Yield the steps for one goal. They build on the patch, not on other goals' steps."""
        search = self._search
        search.veto = lambda _, new: aim.veto_cost(new)
        search.size_nodes = self._choose_sizing(aim)
        changes = self.changes
        for _ in range(MAX_MANUAL_STEPS_PER_GOAL):
            extended = search.improve(goal, changes, 1, [self._thresholds])
            added = [each for each in extended if each not in changes]
            if not added:
                return
            if aim.name.kind == "update" and aim.is_required:  # It may have passed by chance.
                goal = self._make_strict(aim, goal.seed_offset)
            before = search.assess(goal, changes)
            after = search.assess(goal, extended)
            step = join_changes(added)
            changes = extended
            yield ManualStep(
                **dict(self.describe_change(step, aim.name)),
                add=dict(step.cli_additions),
                before=describe_assessment(before),
                after=describe_assessment(after),
            )

    def describe_change(self, change: ScenarioChange, goal: GoalName | None = None) -> FixChange:
        """Describe a change. By default, its goal is the one for which the search added it."""
        notes = change.list_notes()
        if goal is None:
            reason = self._search.get_reason(change)
            goal = next(aim.name for aim in (*self.aims, *self.alternatives) if aim.goal is reason)
            if reason.premises:
                notes += (message("fix.for_alternative"),)
        if change.adds_nodes:
            grown = change.apply_to(self.patcher.apply(tuple(self.changes)))
            notes += list_rebalancing_notes(self.patcher.apply(()), grown)
        return FixChange(
            title=change.title,
            notes=notes,
            cost=change.cost,
            goal=goal,
            set=dict(change.cli_overrides),
            assumptions=self._list_assumed_inputs(change, goal),
        )

    def _list_assumed_inputs(self, change: ScenarioChange, goal: GoalName) -> tuple[str, ...]:
        """Return the keys of the assumed sizes and CPU times that a change rests on."""
        if goal.kind == "update" and change.cost == "free":
            return ()  # It rests on the guessed facts, whose alternatives are simulated.
        if goal.kind in ("restarts", "one_copy", "network"):
            return ()  # Nothing is simulated for it.
        owners = {path[:2] for path in change.values_by_key_path}
        return tuple(
            format_key_path(each.path)
            for each in self.patcher.apply(()).assumptions
            if each.path[:2] in owners or (change.cost != "free" and each.path[0] != "services")
        )

    def _add_aim(self, name: GoalName, goal: Objective[Any] | None, *, is_required: bool) -> Aim:
        self.on_step(message("fix.simulating", kind=name.kind, target=name.target))
        before = describe_assessment(self._search.assess(goal, self.changes) if goal else None)
        self.aims.append(Aim(name, goal, is_required, before))
        return self.aims[-1]

    def _pursue_alternatives(self) -> None:
        """Add changes with which the required goals hold whichever way the guesses turn out."""
        original = self.patcher.apply(())
        if original.guesses:
            self.on_step(message("fix.alternatives"))
        for aim in self.aims:
            if aim.is_required and aim.goal:
                self._pursue_alternatives_of(aim, aim.goal, original)

    def _pursue_alternatives_of(self, aim: Aim, goal: Objective[Any], original: Scenario) -> None:
        """Add one goal again for each choice of other guesses, and search for its changes."""
        holds = aim.was_met
        is_expensive = self._is_expensive(aim)
        for choice, other_goal in iter_alternatives(goal, original):
            is_combination = len(choice) > 1
            # A new health check settles the guess about the start, which makes updates long.
            open_paths = {each.paths for each in self.patcher.apply(self.changes).guesses}
            open_count = sum(original.guesses[index].paths in open_paths for index, _ in choice)
            if is_expensive and is_combination and open_count <= 1:
                continue
            # A combination says nothing new about a goal that is already missed.
            is_moot = is_combination and not holds
            other = replace(aim, goal=other_goal, is_out_of_reach=is_moot, alternative=choice)
            self.alternatives.append(other)
            if is_moot:
                continue
            # These rarely need a change, and the verification simulates them anyway.
            first_guess, _ = choice[0]
            can_wait = is_combination or original.guesses[first_guess].kind == "client"
            if holds and is_expensive and can_wait:
                continue
            self._pursue(other)
            holds = holds and other.was_met

    def _is_expensive(self, aim: Aim) -> bool:
        found = self._search.recall(aim.goal, self.changes) if aim.goal else None
        events = found.evidence.records[0].events if isinstance(found, EventImpact) else 0
        return events > self.runner.allowances.lossless_events

    def _list_reachable_aims(self) -> list[Aim]:
        aims = (*self.aims, *self.alternatives)
        return [aim for aim in aims if aim.is_required and not aim.is_out_of_reach]

    def _pursue(self, aim: Aim, *, is_guarded: bool = True) -> None:
        """Add changes that the files can express, and record whether the goal is met.

        If the goal `is_guarded`, no change for it may harm the thresholds.
        """

        def veto(earlier: Changes, new: ScenarioChange) -> Message | None:
            if reason := aim.veto_cost(new):
                return reason
            is_manual = self.patcher.edit(add_change(earlier, new)).manual
            return message("veto.manual") if is_manual else None

        goal = aim.goal
        if goal is None:
            return
        search = self._search
        earlier = self.changes
        search.veto = veto
        search.size_nodes = self._choose_sizing(aim)
        guards = [self._thresholds] if is_guarded else []
        self.changes = search.improve(goal, earlier, MAX_STEPS, guards)
        assessment = search.assess(goal, self.changes)
        aim.was_met = bool(assessment and assessment.is_met)
        if not aim.was_met and self.changes == earlier and aim.before.status == "fail":
            aim.is_out_of_reach = not search.has_proposals(goal, earlier)

    def _choose_sizing(self, aim: Aim) -> SizeNodes | None:
        """Return the search for hardware, if a goal is a load with some losses."""
        accepted = self.options.accept
        spares = {
            "thresholds": NPlus(),
            "n_plus": NPlus(self.options.n_plus, accepted),
            "zone": NPlus(accepted=accepted, zone_down=True),
        }.get(aim.name.kind)
        if spares is None or aim.goal is None:
            return None
        premises = aim.goal.premises

        def size_nodes(swarm: Experiment) -> ScenarioChange | None:
            texts = tuple(each for each in self._texts if not is_about_failures(each))
            loaded = replace(swarm.with_changes(premises), thresholds=texts)
            return size_more_nodes(self.runner, spares, loaded)

        return size_nodes

    def _prune(self) -> None:
        """Drop the changes that no required goal needs."""
        goals = [aim.goal for aim in self._list_reachable_aims() if aim.goal]
        earlier = self.changes
        self.changes = self._search.prune(goals, earlier)
        reasons = [self._search.get_reason(each) for each in earlier if each not in self.changes]
        for aim in self.aims:
            if aim.goal in reasons:
                # Sampling error can make a change look needless, so the goal is verified again.
                aim.was_met = True
                aim.is_out_of_reach = False

    def _reopen_if_refuted(self, aim: Aim) -> bool:
        """Verify an aim that the search had met. If it fails, make the failing runs its goal.

        Returns:
            Whether the aim has a new goal to search for.
        """
        if not (aim.goal and aim.was_met):
            return False
        figures = self.verify(aim)
        if figures.status == "pass":
            return False
        repeated = self._make_strict(aim, self.seed_offset)
        if aim.alternative and not self._search.has_proposals(repeated, self.changes):
            return False
        if aim.name.kind == "update":
            # Any change shuffles the runs, so a few would lose a rare loss by chance.
            repeated = replace(repeated, rule=StoppingRule.exactly(PATCH.runs))
        self._search.replace_goal(aim.goal, repeated)
        aim.goal = repeated
        if aim.before.status == "pass":
            aim.before = figures
        return True

    def _make_strict(self, aim: Aim, seed_offset: int) -> Objective[Any]:
        """Return an aim's goal with as many runs as a promise needs."""
        assert aim.goal is not None
        rules = {
            "thresholds": PATCH._replace(min_runs=LOAD.min_runs),
            "n_plus": SPARES,
            "zone": SPARES,
            "spine": SPARES,
        }
        rule = rules.get(aim.name.kind, EVENT if aim.is_required else PROBE)
        strict = replace(aim.goal, rule=rule, seed_offset=seed_offset)
        return self._stricter.setdefault((aim.name, aim.alternative, seed_offset), strict)

    def _assess_original(self, goal: Objective[Violations], changes: Changes) -> Evidence:
        found = self._search.assess(goal, changes)
        assert found is not None
        return found.evidence[0]

    def _list_event_goals(
        self, changes: Changes
    ) -> Iterator[tuple[GoalName, Objective[Any] | None, bool]]:
        return iter_event_goals(
            self.runner, self.options, self._assess_original(self._thresholds, changes)
        )
