"""Searches for the changes that meet the goals of `netsim fix`, and verifies them."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any, NamedTuple

from netsim.analysis.advice.change import ScenarioChange, add_change, join_changes
from netsim.analysis.advice.load_goal import LoadGoal
from netsim.analysis.advice.objectives import select_load_sensitive_objectives
from netsim.analysis.advice.patch import Patcher
from netsim.analysis.advice.search import Changes, ChangeSearch, Goal
from netsim.analysis.advice.trial import Trial
from netsim.analysis.advice.trial_runner import TrialRunner
from netsim.analysis.failure_matrix.cases import explain_unsupported, list_cases
from netsim.analysis.fix.goals import (
    CaseGoal,
    RedundancyGoal,
    ScenarioGoal,
    create_threshold_goal,
    describe_assessment,
)
from netsim.analysis.fix.result import FixChange, GoalFigures, GoalName, ManualStep
from netsim.analysis.fix.verification import Verification, count_update_runs
from netsim.core.criteria import MAX_BASELINE_ERROR_RATE
from netsim.core.messages import Message, message
from netsim.results.schema.failure_matrix import LEADER_TARGET
from netsim.scenario.fan_out import list_unreached_services
from netsim.scenario.problems import format_key_path
from netsim.scenario.thresholds import parse_thresholds

MAX_STEPS_PER_GOAL, MAX_TRIES_PER_STEP, MAX_MANUAL_STEPS_PER_GOAL = 12, 10, 3
#: A change for one goal can make one for an earlier goal worthwhile, so the goals are repeated.
MAX_PASSES = 3
#: If the verification fails a goal that the search had met, the search goes on with those runs.
MAX_VERIFICATIONS = 3


class FixGoals(NamedTuple):
    """The goals beyond the thresholds. `netsim.fix` documents them."""

    zero_downtime: bool = False
    n_plus: int = 0
    accept: Sequence[str] = ()


@dataclass
class Aim:
    """A goal of the search, with its name and its figures when the search turned to it.

    `goal` is None if it cannot be simulated, because the swarm fails even without the event.
    `is_out_of_reach` says that it is missed, and that no edit of the files addresses its causes, as
    with the update of a single database task. It is then not simulated again for each change.
    """

    name: GoalName
    goal: Goal[Any] | None
    is_required: bool
    before: GoalFigures
    was_met: bool = False  # When the search last worked on it.
    is_out_of_reach: bool = False


@dataclass
class Fixer:
    """The state of one `netsim fix`.

    Attributes:
        patcher: Edits and loads copies of the user's files.
        options: The goals.
        create_runner: Returns a runner for the search (0) or for a verification (from 1).
        on_step: Receives what is being simulated.
        aims: The goals so far, the thresholds first.
        changes: The changes in the patch.
    """

    patcher: Patcher
    options: FixGoals
    create_runner: Callable[[int], TrialRunner]
    on_step: Callable[[Message], None]
    aims: list[Aim] = field(default_factory=list)
    changes: Changes = ()

    def __post_init__(self) -> None:
        """Prepare the search."""
        self._runner = self.create_runner(0)
        self._search = ChangeSearch(self.patcher.apply, MAX_TRIES_PER_STEP, self._runner.stop)
        self._search.on_try = lambda change: self.on_step(
            message("fix.trying", change=change.title)
        )
        original = self.patcher.apply(())
        self._thresholds = create_threshold_goal(original, self._runner)
        self._changes_for_thresholds: Changes = ()

    def find_patch(self) -> Verification:
        """Search for the changes, and return their last verification."""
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
        self._prune()
        for number in range(1, MAX_VERIFICATIONS + 1):
            self.on_step(message("fix.verifying"))
            runner = self.create_runner(number)
            verification = Verification(self._search, self.changes, runner, self._thresholds)
            for aim in self._iter_refuted_aims(verification):
                if number < MAX_VERIFICATIONS:
                    self._pursue(aim)
                    self._prune()
                if self.changes != verification.changes:
                    break
            if self.changes == verification.changes:
                break
        return verification

    def describe_original(self, aim: Aim) -> GoalFigures:
        """Return the figures of a goal for the unpatched files.

        The search measures events on top of the changes for the thresholds, which may already
        remove their harm. Unpatched files that fail even without an event have no figures.
        """
        goal = aim.goal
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
                goal = self._rule_out_luck(goal, extended) if aim.is_required else goal
                before, after = (search.assess(goal, each) for each in (changes, extended))
                step, changes = join_changes(added), extended
                yield ManualStep(
                    **dict(self.describe_change(step, aim.name)),
                    add=dict(step.cli_additions),
                    before=describe_assessment(before),
                    after=describe_assessment(after),
                )

    def _rule_out_luck(self, goal: Goal[Any], changes: Changes) -> Goal[Any]:
        """Return the goal, with more runs if these show that an update met it only by chance."""
        search = self._search
        if isinstance(goal, CaseGoal) and (first := search.assess(goal, changes)) and first.is_met:
            runs = count_update_runs(search.apply(changes), goal.case.subject)
            longer = replace(goal, runs=runs) if runs > goal.runs else goal
            if (repeated := search.assess(longer, changes)) and not repeated.is_met:
                return longer
        return goal

    def describe_change(self, change: ScenarioChange, goal: GoalName | None = None) -> FixChange:
        """Describe a change. By default, its goal is the one for which the search added it."""
        owners = {path[:2] for path in change.values_by_key_path}
        assumed = (
            each.path
            for each in self.patcher.apply(()).assumptions
            if each.path[:2] in owners or (change.cost != "free" and each.path[0] != "services")
        )
        return FixChange(
            title=change.title,
            notes=change.list_notes(),
            cost=change.cost,
            goal=goal
            or next(a.name for a in self.aims if a.goal is self._search.get_reason(change)),
            set=dict(change.cli_overrides),
            assumptions=tuple(map(format_key_path, assumed)),
        )

    def _add_aim(self, name: GoalName, goal: Goal[Any] | None, *, is_required: bool) -> Aim:
        self.on_step(message("fix.simulating", kind=name.kind, target=name.target))
        before = describe_assessment(self._search.assess(goal, self.changes) if goal else None)
        self.aims.append(Aim(name, goal, is_required, before))
        return self.aims[-1]

    def _list_reachable_aims(self) -> list[Aim]:
        return [aim for aim in self.aims if aim.is_required and not aim.is_out_of_reach]

    def _pursue(self, aim: Aim) -> bool:
        """Add changes that the files can express, and return whether the goal is met.

        Only a required goal may need hardware.
        """

        def admits(earlier: Changes, new: ScenarioChange) -> bool:
            is_affordable = aim.is_required or new.cost != "hardware"
            return is_affordable and not self.patcher.edit(add_change(earlier, new)).manual

        if (goal := aim.goal) is None:
            return False
        search, earlier = self._search, self.changes
        search.admits = admits
        self.changes = search.improve(goal, earlier, MAX_STEPS_PER_GOAL, [self._thresholds])
        aim.was_met = bool((result := search.assess(goal, self.changes)) and result.is_met)
        if not aim.was_met and self.changes == earlier and aim.before.status == "fail":
            aim.is_out_of_reach = not search.has_proposals(goal, earlier)
        return aim.was_met

    def _prune(self) -> None:
        goals = [aim.goal for aim in self._list_reachable_aims() if aim.goal]
        self.changes = self._search.prune(goals, self.changes)

    def _iter_refuted_aims(self, verification: Verification) -> Iterator[Aim]:
        """Yield each aim that the search had met by luck, with the runs that fail as its goal."""
        for aim in self._list_reachable_aims():
            if aim.goal and aim.was_met:
                repeated, figures = verification.check(aim.goal)
                if figures.status != "pass":
                    self._search.replace_goal(aim.goal, repeated)
                    aim.goal = repeated
                    aim.before = figures if aim.before.status == "pass" else aim.before
                    yield aim

    def _list_event_goals(
        self, changes: Changes
    ) -> Iterator[tuple[GoalName, Goal[Any] | None, bool]]:
        """Yield the name of each goal on crashes and updates, the goal, and if it is required."""
        options, runner, healthy = self.options, self._runner, self._get_healthy_trial(changes)
        if options.n_plus:
            goal = RedundancyGoal(runner, options.n_plus, 1, options.accept) if healthy else None
            yield GoalName(kind="n_plus", target=str(options.n_plus)), goal, True
        if healthy is None:
            yield from [(GoalName(kind="update"), None, True)] * options.zero_downtime
            return
        ignored = {*options.accept, *list_unreached_services(healthy.scenario)}
        kinds = (each.kind for each in parse_thresholds(self.patcher.apply(())))
        wants_all = not (options.zero_downtime or options.n_plus) or "failure_matrix" in kinds
        cases = list_cases(healthy.model, healthy.records[0])
        for case in sorted(cases, key=lambda each: each.description.kind != "update"):
            row, case_goal = case.description, CaseGoal(runner, healthy, case)
            if row.kind == "update" and row.target not in ignored:
                if options.zero_downtime or wants_all:
                    yield (
                        GoalName(kind="update", target=row.target),
                        case_goal,
                        options.zero_downtime,
                    )
            elif row.kind == "node" and wants_all and row.services:
                # A crash of the leader differs only by an election, which no free change shortens.
                is_repeated = row.target == LEADER_TARGET and any(
                    other.subject == case.subject for other in cases if other is not case
                )
                if not is_repeated and ignored.isdisjoint(case.services_only_on_this_node):
                    yield GoalName(kind="node", target=case.subject), case_goal, False

    def _get_healthy_trial(self, changes: Changes) -> Trial | None:
        """Return a run of the steady state, unless the impact of events cannot be measured."""
        scenario, goal = self.patcher.apply(changes), self._thresholds
        if isinstance(goal, ScenarioGoal):
            goal = LoadGoal(self._runner, select_load_sensitive_objectives(scenario))
        load = self._search.assess(goal, changes)
        if load is None or (trial := load.outcome.trial) is None or explain_unsupported(scenario):
            return None
        errors = (each.error_rate.value or 0.0 for each in trial.metrics.workloads.values())
        is_overloaded = any(
            c.implicit and c.status == "fail" and not c.unit for c in load.outcome.checks
        )
        return None if is_overloaded or max(errors, default=0) > MAX_BASELINE_ERROR_RATE else trial
