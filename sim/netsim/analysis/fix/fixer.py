"""Searches for the changes that meet the goals of `netsim fix`, and verifies them."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from typing import Any

from netsim.analysis.advice.change import ScenarioChange, add_change, join_changes
from netsim.analysis.advice.patch import Patcher
from netsim.analysis.advice.placement_range import find_worst_likely_placement
from netsim.analysis.experiment.evidence import Evidence, find_worst
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.analysis.fix.goals import (
    FixGoals,
    describe_assessment,
    iter_alternatives,
    iter_event_goals,
)
from netsim.analysis.fix.result import FixChange, GoalFigures, GoalName, ManualStep
from netsim.analysis.search.changes import Changes, ChangeSearch, Goal
from netsim.analysis.search.goals import iter_thresholds
from netsim.analysis.search.harm import EventImpact
from netsim.analysis.search.violations import Violations
from netsim.core.messages import Message, message
from netsim.network.model.deployments import LIKELY_SHARE
from netsim.results.impact.outcome import is_missed
from netsim.scenario.guesses import Choice
from netsim.scenario.problems import format_key_path
from netsim.scenario.thresholds import parse_thresholds

#: The distance between the seeds of the search and of each verification. Users try 1, 2 and 3.
SEED_STEP = 1000
MAX_MANUAL_STEPS_PER_GOAL = 3
#: A change for one goal can make one for an earlier goal worthwhile, so the goals are repeated.
MAX_PASSES = 3
#: If the verification fails a goal that the search had met, the search goes on with those runs.
MAX_VERIFICATIONS = 3


@dataclass
class Aim:
    """A goal of the search, with its name and its figures when the search turned to it.

    `goal` is None if it cannot be simulated, because the swarm fails even without the event.
    `is_out_of_reach` says that it is missed, and that no edit of the files addresses its causes, as
    with the update of a single database task. It is then not simulated again for each change.
    `alternative` has the guesses that have another value in this goal.
    """

    name: GoalName
    goal: Goal[Any] | None
    is_required: bool
    before: GoalFigures
    was_met: bool = False  # When the search last worked on it.
    is_out_of_reach: bool = False
    alternative: Choice = ()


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
    options: FixGoals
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
        self._search = ChangeSearch(self._load, runner.effort.max_tries)
        self._search.on_try = lambda change: self.on_step(
            message("fix.trying", change=change.title)
        )
        self._texts = tuple(each.text for each in parse_thresholds(original) if not each.relative)
        stopped = None if original.has_task_changes else ()
        self._thresholds = Goal(
            partial(iter_thresholds, runner), Violations, runner.effort.patch, stopped
        )
        self._changes_for_thresholds: Changes = ()
        self._stricter: dict[tuple[object, ...], Goal[Any]] = {}

    def _load(self, changes: Changes) -> Experiment:
        return Experiment(self.patcher.apply(changes), thresholds=self._texts)

    def find_patch(self) -> None:
        """Search for the changes, until they also hold with a new seed."""
        self._pursue(self._add_aim(GoalName(kind="thresholds"), self._thresholds, is_required=True))
        self.changes = self._search.prune([self._thresholds], self.changes)
        self._changes_for_thresholds = self.changes
        for name, goal, is_required in list(self._list_event_goals(self.changes)):
            self._add_aim(name, goal, is_required=is_required)
        unmet = self.aims[1:]
        for _ in range(MAX_PASSES):
            earlier = self.changes
            unmet = [aim for aim in unmet if not (self._pursue(aim) or aim.is_out_of_reach)]
            if self.changes == earlier:
                break
        self._pursue_alternatives()
        self._prune()
        for number in range(1, MAX_VERIFICATIONS + 1):
            self.on_step(message("fix.verifying"))
            self.seed_offset = number * SEED_STEP
            verified = self.changes
            for name in (each.name for each in self.aims):
                earlier = self.changes
                for aim in self._iter_refuted_aims(name):
                    if number < MAX_VERIFICATIONS:
                        self._pursue(aim)
                        self._prune()
                    if self.changes != earlier:
                        break
            if self.changes == verified:
                break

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
        # Clean runs do not undo an earlier loss.
        return describe_assessment(searched if has_lost and found and found.is_met else found)

    @cached_property
    def original(self) -> Evidence:
        """The verified runs of the patched files. Read it only after `find_patch`."""
        found = self._assess_original(
            self._make_strict(self.aims[0], self.seed_offset), self.changes
        )
        # That evidence may lack the changes that cannot affect it.
        patched = replace(found.experiment, scenario=self.patcher.apply(self.changes))
        return (
            self.runner.decide(
                patched, StoppingRule.exactly(self.runner.effort.min_runs_to_average)
            )
            if found.runs
            else found
        )

    def check_worst_likely_placement(self) -> Message | None:
        """Return a caveat if the thresholds fail with another placement that Swarm may choose."""
        metrics = self.original.metrics if self.verify(self.aims[0]).status == "pass" else None
        if not (metrics and (placement := find_worst_likely_placement(metrics.model))):
            return None
        tasks: dict[str, tuple[str, ...]] = dict.fromkeys(metrics.model.nodes, ())
        for name, nodes in placement.items():
            for slot, node in enumerate(nodes, 1):
                tasks[node] += (f"{name}.{slot}",)
        unlucky = self.original.experiment.with_values({("swarm", "tasks"): tasks})
        worst = find_worst(self.runner.iter_verdict(unlucky, self.runner.effort.change)).worst_check
        if not (worst and is_missed(worst)):
            return None
        return message("fix.unlucky_placement", share=LIKELY_SHARE, threshold=worst.text)

    def describe_original(self, aim: Aim) -> GoalFigures:
        """Return the figures of a goal for the unpatched files.

        The search measures events on top of the changes for the thresholds, which may already
        remove their harm. Unpatched files that fail even without an event have no figures.
        """
        goal = aim.goal
        if goal and not any(map(goal.is_affected_by, self.changes)):
            return self.verify(aim)  # Other runs of the same files would suggest a change.
        if self._changes_for_thresholds and aim.name.kind != "thresholds":
            goal = self._original_event_goals.get(aim.name)
        return describe_assessment(self._search.assess(goal) if goal else None)

    @cached_property
    def _original_event_goals(self) -> dict[GoalName, Goal[Any] | None]:
        return {name: goal for name, goal, _ in self._list_event_goals(())}

    def find_manual_steps(self) -> Iterator[ManualStep]:
        """Yield changes that the patch cannot make, and that bring an unmet goal closer."""
        search = self._search
        for aim in self.aims:
            changes = self.changes  # Each goal's steps stand on their own.
            is_minor = aim.name.kind == "node" and aim.before.has_recovered
            if (goal := aim.goal) is None or is_minor:
                continue
            search.admits = lambda _, new, aim=aim: aim.is_required or new.cost != "hardware"  # type: ignore[misc]
            for _ in range(MAX_MANUAL_STEPS_PER_GOAL):
                extended = search.improve(goal, changes, 1, [self._thresholds])
                if not (added := [each for each in extended if each not in changes]):
                    break
                if aim.name.kind == "update" and aim.is_required:  # It may have passed by chance.
                    goal = self._make_strict(aim, goal.seed_offset)
                before, after = (search.assess(goal, each) for each in (changes, extended))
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
        owners = {path[:2] for path in change.values_by_key_path}
        assumed = (
            each.path
            for each in self.patcher.apply(()).assumptions
            if each.path[:2] in owners or (change.cost != "free" and each.path[0] != "services")
        )
        aims = (*self.aims, *self.alternatives)
        return FixChange(
            title=change.title,
            notes=change.list_notes(),
            cost=change.cost,
            goal=goal or next(a.name for a in aims if a.goal is self._search.get_reason(change)),
            set=dict(change.cli_overrides),
            assumptions=tuple(map(format_key_path, assumed)),
        )

    def _add_aim(self, name: GoalName, goal: Goal[Any] | None, *, is_required: bool) -> Aim:
        self.on_step(message("fix.simulating", kind=name.kind, target=name.target))
        before = describe_assessment(self._search.assess(goal, self.changes) if goal else None)
        self.aims.append(Aim(name, goal, is_required, before))
        return self.aims[-1]

    def _pursue_alternatives(self) -> None:
        """Add changes with which the required goals hold whichever way the guesses turn out."""
        original = self.patcher.apply(())
        if original.guesses:
            self.on_step(message("fix.alternatives"))
        for aim in (each for each in self.aims if each.is_required):
            holds = aim.was_met
            is_expensive = self._is_expensive(aim)
            for choice, goal in iter_alternatives(aim.goal, original) if aim.goal else ():
                # A new health check settles the guess about the start, which makes updates long.
                left = {each.paths for each in self.patcher.apply(self.changes).guesses}
                open_count = sum(original.guesses[index].paths in left for index, _ in choice)
                if is_expensive and open_count <= 1 < len(choice):
                    continue
                # A combination says nothing new about a goal that is already missed.
                is_moot = len(choice) > 1 and not holds
                other = replace(aim, goal=goal, is_out_of_reach=is_moot, alternative=choice)
                self.alternatives.append(other)
                # These rarely need a change, and the verification simulates them anyway.
                can_wait = len(choice) > 1 or original.guesses[choice[0][0]].kind == "client"
                if not (holds and is_expensive and can_wait):
                    holds &= not is_moot and self._pursue(other)

    def _is_expensive(self, aim: Aim) -> bool:
        found = self._search.recall(aim.goal, self.changes) if aim.goal else None
        events = found.evidence.records[0].events if isinstance(found, EventImpact) else 0
        return events > self.runner.effort.lossless_events

    def _list_reachable_aims(self) -> list[Aim]:
        aims = (*self.aims, *self.alternatives)
        return [aim for aim in aims if aim.is_required and not aim.is_out_of_reach]

    def _pursue(self, aim: Aim) -> bool:
        """Add changes that the files can express, and return whether the goal is met.

        Only a required goal may need hardware.
        """

        def admits(earlier: Changes, new: ScenarioChange) -> bool:
            is_affordable = aim.is_required or new.cost != "hardware"
            return is_affordable and not self.patcher.edit(add_change(earlier, new)).manual

        if (goal := aim.goal) is None:
            return False
        search = self._search
        earlier = self.changes
        search.admits = admits
        self.changes = search.improve(
            goal, earlier, self.runner.effort.max_steps, [self._thresholds]
        )
        aim.was_met = bool((result := search.assess(goal, self.changes)) and result.is_met)
        if not aim.was_met and self.changes == earlier and aim.before.status == "fail":
            aim.is_out_of_reach = not search.has_proposals(goal, earlier)
        return aim.was_met

    def _prune(self) -> None:
        goals = [aim.goal for aim in self._list_reachable_aims() if aim.goal]
        earlier, self.changes = self.changes, self._search.prune(goals, self.changes)
        reasons = [self._search.get_reason(each) for each in earlier if each not in self.changes]
        for aim in (each for each in self.aims if each.goal in reasons):
            # A lucky run can make a change look needless, so the verification may bring it back.
            aim.was_met, aim.is_out_of_reach = True, False

    def _iter_refuted_aims(self, name: GoalName) -> Iterator[Aim]:
        """Yield each aim that the search had met by luck, with the runs that fail as its goal."""
        for aim in (each for each in self._list_reachable_aims() if each.name == name):
            if aim.goal and aim.was_met and (figures := self.verify(aim)).status != "pass":
                repeated = self._make_strict(aim, self.seed_offset)
                if aim.alternative and not self._search.has_proposals(repeated, self.changes):
                    continue
                if aim.name.kind == "update":
                    # Any change shuffles the runs, so a few would lose a rare loss by chance.
                    repeated = replace(
                        repeated, rule=StoppingRule.exactly(self.runner.effort.patch.runs)
                    )
                self._search.replace_goal(aim.goal, repeated)
                aim.goal = repeated
                aim.before = figures if aim.before.status == "pass" else aim.before
                yield aim

    def _make_strict(self, aim: Aim, seed_offset: int) -> Goal[Any]:
        """Return an aim's goal with as many runs as a promise needs."""
        assert aim.goal is not None
        effort = self.runner.effort
        rules = {
            "thresholds": effort.patch._replace(min_runs=effort.load.min_runs),
            "n_plus": effort.peak,
            "spine": effort.peak,
        }
        rule = rules.get(aim.name.kind, effort.event if aim.is_required else effort.probe)
        strict = replace(aim.goal, rule=rule, seed_offset=seed_offset)
        return self._stricter.setdefault((aim.name, aim.alternative, seed_offset), strict)

    def _assess_original(self, goal: Goal[Violations], changes: Changes) -> Evidence:
        found = self._search.assess(goal, changes)
        assert found is not None
        return found.evidence[0]

    def _list_event_goals(
        self, changes: Changes
    ) -> Iterator[tuple[GoalName, Goal[Any] | None, bool]]:
        return iter_event_goals(
            self.runner, self.options, self._assess_original(self._thresholds, changes)
        )
