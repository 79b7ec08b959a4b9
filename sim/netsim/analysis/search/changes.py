"""The search over changes, which `run`, `fix` and `plan --cheapest` share.

It is a greedy search (hill climbing) with backward elimination. A goal is simulated, the causes
that the simulation recorded propose changes, and the cheapest change that helps is kept. In the
end, each change is left out in turn, and stays only if a goal suffers without it.

It is greedy because each step costs simulations.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import chain
from typing import Any, Generic, Self, TypeVar

from netsim.analysis.advice.catalog import COSTS
from netsim.analysis.advice.change import ScenarioChange, adapt_to_autoscalers, add_change
from netsim.analysis.advice.memory_budget import compute_memory_shortages
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.network.build import build_model
from netsim.scenario.problems import ScenarioError

Changes = tuple[ScenarioChange, ...]
#: The keys of a service that matter only while its tasks are replaced.
_UPDATE_KEYS = ("update_config", "stop_grace_period")


class Assessment(ABC):
    """How close a simulated scenario comes to a goal."""

    @property
    @abstractmethod
    def is_met(self) -> bool:
        """Whether the search for this goal can end."""

    @abstractmethod
    def improves_on(self, before: Self) -> bool:
        """Return whether this is closer to the goal than `before`, by more than noise."""

    def has_other_cause(self, before: Self) -> bool:
        """Return whether the main problem of `before` is gone, and another has taken its place."""
        return False

    def is_like(self, other: Self) -> bool:
        """Return whether this is known to be the same problem as `other`, and no larger."""
        return False

    @abstractmethod
    def propose_changes(self) -> Iterable[ScenarioChange]:
        """Yield changes that address what the simulation recorded, the most promising first."""


AssessmentT = TypeVar("AssessmentT", bound=Assessment)


@dataclass(frozen=True, eq=False)
class Goal(Generic[AssessmentT]):
    """Some experiments that a scenario should pass.

    Attributes:
        gather: Has the runner decide the experiments on a scenario, by a stopping rule.
        read: Turns their evidence into an assessment, or None if it shows nothing.
        rule: The stopping rule.
        stopped: The only services whose tasks the experiments stop. None stands for any.
        seed_offset: See `Experiment`.
        premises: Other values for guessed facts, which apply on top of the changes.
    """

    gather: Callable[[Experiment, StoppingRule], Iterable[Evidence]]
    read: Callable[[Sequence[Evidence]], AssessmentT | None]
    rule: StoppingRule
    stopped: Collection[str] | None = None
    seed_offset: int = 0
    premises: Changes = ()

    def assess(self, base: Experiment) -> AssessmentT | None:
        """Decide the experiments on a scenario, and assess them."""
        return self.read([*self.gather(replace(base, seed_offset=self.seed_offset), self.rule)])

    def is_affected_by(self, change: ScenarioChange) -> bool:
        """Return whether a change can alter the assessment."""
        return bool(change.cli_additions) or any(
            path[0] != "services"
            or path[2] not in _UPDATE_KEYS
            or self.stopped is None
            or str(path[1]) in self.stopped
            for path in change.values_by_key_path
        )


def _is_first_or_in_swarm(earlier: Changes, new: ScenarioChange) -> bool:
    """Return False for a later step that changes the clients, which does not fix the swarm."""
    changes_clients = any(path[0] == "load" for path in new.values_by_key_path)
    return not (new.cli_additions or (earlier and changes_clients))


def _rank(change: ScenarioChange) -> tuple[bool, bool, int, bool]:
    """Sort by cost, except that an operator has less control over clients than over resources."""
    is_for_clients = any(kind.manual == "clients" for kind in change.kinds)
    return change.cost == "hardware", is_for_clients, COSTS.index(change.cost), change.is_manual


@dataclass
class ChangeSearch:
    """Finds changes that meet goals. Each goal is simulated once for each set of changes.

    Attributes:
        apply: Returns the experiment with some changes, or raises `ScenarioError`.
        max_tries: The most changes that are simulated for one step.
        stop: Returns True if no further change should be tried.
        admits: Decides whether a change may be added to the earlier ones.
        on_try: Receives each change before it is simulated.
    """

    apply: Callable[[Changes], Experiment]
    max_tries: int
    stop: Callable[[], bool] = lambda: False
    admits: Callable[[Changes, ScenarioChange], bool] = _is_first_or_in_swarm
    on_try: Callable[[ScenarioChange], None] = lambda change: None
    _assessments: dict[tuple[Goal[Any], str], Any] = field(default_factory=dict)
    #: The problem that an attempt has left in place. Other premises with it need no new attempt.
    _futile: dict[object, Assessment] = field(default_factory=dict)
    _reasons: dict[str, Goal[Any]] = field(default_factory=dict)

    def remember(self, goal: Goal[AssessmentT], changes: Changes, known: AssessmentT) -> None:
        """Use an existing assessment instead of simulating the goal with these changes."""
        self._assessments[self._build_key(goal, changes)] = known

    def recall(self, goal: Goal[AssessmentT], changes: Changes) -> AssessmentT | None:
        """Return the assessment of a goal with some changes, if it needs no simulation."""
        return self._assessments.get(self._build_key(goal, changes))

    def assess(self, goal: Goal[AssessmentT], changes: Changes = ()) -> AssessmentT | None:
        """Return the assessment of a goal with some changes, or None if there is none."""
        if (key := self._build_key(goal, changes)) not in self._assessments:
            try:
                self._assessments[key] = goal.assess(self.apply((*changes, *goal.premises)))
            except ScenarioError:
                self._assessments[key] = None
        assessment: AssessmentT | None = self._assessments[key]
        return assessment

    def iter_steps(
        self,
        goal: Goal[Any],
        changes: Changes = (),
        guards: Sequence[Goal[Any]] = (),
        *,
        looks_ahead: bool = True,
    ) -> Iterator[Changes]:
        """Yield `changes` with each further change that helps a goal, the cheapest first.

        A change that harms one of the `guards` is rejected, as is a larger one than has helped.
        With `looks_ahead`, a change that only trades one problem for another is judged together
        with a remedy for the new one.
        """
        before, tries, helpful = self.assess(goal, changes), 0, list[set[str]]()
        if before is None:
            return
        system = self.apply(changes).system
        adapted = (adapt_to_autoscalers(each, system) for each in before.propose_changes())
        proposed = {repr(each.cli_overrides): each for each in adapted}
        for change in sorted(proposed.values(), key=_rank):
            if tries == self.max_tries or self.stop():
                return
            is_larger = any(keys <= change.cli_overrides.keys() for keys in helpful)
            if is_larger or not self._can_add(changes, change):
                continue
            extended = add_change(changes, change)
            attempt = goal.gather, goal.rule, self._build_key(goal, extended)[1]
            if goal.premises and attempt in self._futile and before.is_like(self._futile[attempt]):
                continue
            tries += 1
            self.on_try(change)
            after = self.assess(goal, extended)
            steps: Iterable[Changes] = [extended]
            if looks_ahead and after and after.has_other_cause(before):
                steps = chain(steps, self.iter_steps(goal, extended, looks_ahead=False))
            if step := next((x for x in steps if self._helps(goal, changes, x, guards)), None):
                helpful.append(set(change.cli_overrides))
                self._reasons |= {repr(x.cli_overrides): goal for x in step if x not in changes}
                yield step
            elif after and not (after.is_met or after.has_other_cause(before)):
                self._futile.setdefault(attempt, before)

    def improve(
        self, goal: Goal[Any], changes: Changes, max_steps: int, guards: Sequence[Goal[Any]] = ()
    ) -> Changes:
        """Add changes until a goal is met, none helps, or `max_steps` have been added."""
        for _ in range(max_steps):
            current = self.assess(goal, changes)
            if current is None or current.is_met:
                break
            if (extended := next(self.iter_steps(goal, changes, guards), None)) is None:
                break
            changes = extended
        return changes

    def has_proposals(self, goal: Goal[Any], changes: Changes) -> bool:
        """Return whether any change that a goal's assessment proposes may be tried."""
        current = self.assess(goal, changes)
        return bool(current and any(self._can_add(changes, x) for x in current.propose_changes()))

    def get_reason(self, change: ScenarioChange) -> Goal[Any]:
        """Return the goal for which the search has added a change."""
        return self._reasons[repr(change.cli_overrides)]

    def replace_goal(self, old: Goal[Any], new: Goal[Any]) -> None:
        """Let a better experiment on the same goal judge the changes that were added for it."""
        self._reasons |= {key: new for key, goal in self._reasons.items() if goal is old}

    def prune(self, goals: Sequence[Goal[Any]], changes: Changes) -> Changes:
        """Leave out each change that neither its own goal nor one of `goals` needs.

        The most expensive change is tested first.
        """
        for change in sorted(changes, key=lambda each: -COSTS.index(each.cost)):
            others = tuple(each for each in changes if each is not change)
            is_needed = self.stop() or self._adds_memory_shortage(changes, others)
            judges = (self.get_reason(change), *goals)
            if not (is_needed or any(self._is_better(goal, changes, others) for goal in judges)):
                changes = others
        return changes

    def _helps(
        self, goal: Goal[Any], old: Changes, new: Changes, guards: Sequence[Goal[Any]]
    ) -> bool:
        before, after = self.assess(goal, old), self.assess(goal, new)
        is_closer = after is not None and (after.is_met or after.improves_on(before))
        return is_closer and not any(self._is_better(each, old, new) for each in guards)

    def _is_better(self, goal: Goal[Any], changes: Changes, others: Changes) -> bool:
        if self._build_key(goal, changes) == self._build_key(goal, others):
            return False
        one, other = self.assess(goal, changes), self.assess(goal, others)
        if one is None or other is None:
            return one is not None
        return not other.is_met and (one.is_met or one.improves_on(other))

    def _can_add(self, changes: Changes, change: ScenarioChange) -> bool:
        known = {item for each in changes for item in each.cli_overrides.items()}
        return (
            not known.issuperset(change.cli_overrides.items())
            and change.is_allowed(self.apply(changes).system)
            and self.admits(changes, change)
            and not self._adds_memory_shortage(changes, add_change(changes, change))
        )

    def _adds_memory_shortage(self, before: Changes, after: Changes) -> bool:
        def measure(changes: Changes) -> float:
            scenario = self.apply(changes).system
            if not any(group.memory for group in scenario.nodes.values()):
                return 0.0
            shortages = compute_memory_shortages(build_model(scenario, audit=True)).values()
            return max((needed / usable for needed, usable in shortages), default=0.0)

        try:
            return measure(after) > measure(before)
        except ScenarioError:  # The goal decides about tasks that do not fit at all.
            return False

    def _build_key(self, goal: Goal[Any], changes: Changes) -> tuple[Goal[Any], str]:
        relevant = (
            each.cli_overrides
            for each in changes
            if goal.is_affected_by(each) and not self._is_for_other_update(goal, each)
        )
        return goal, repr(sorted({k: v for each in relevant for k, v in each.items()}.items()))

    def _is_for_other_update(self, goal: Goal[Any], change: ScenarioChange) -> bool:
        """Return whether a single run of an update need not be repeated after a change.

        Such a run only guides the search. Repeating it for the settings that other services got
        for their own updates would make the work grow with the square of their number.
        """
        reason = self._reasons.get(repr(change.cli_overrides))
        if not (reason and goal.stopped and goal.rule.runs == 1 and change.cost == "free"):
            return False
        others = {("services", x) for x in reason.stopped or () if x not in goal.stopped}
        return any(path[:2] in others for path in change.values_by_key_path)
