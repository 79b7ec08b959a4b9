"""The search for the changes that solve one problem, whatever its goals are.

If a change uncovers a second limit, the search continues with that. A single change that removes
the main cause and costs no more comes first.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from itertools import chain
from typing import Any, Generic, NamedTuple

from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.recommend.change import ScenarioChange, join_changes
from netsim.analysis.recommend.proposals import propose_changes
from netsim.analysis.recommend.search import (
    MAX_FURTHER_STEPS,
    AssessmentT,
    Attempt,
    Changes,
    ChangeSearch,
    Objective,
    rank_by_cost,
)
from netsim.core.messages import Message, message
from netsim.results.schema.summary import Recommendation


class Candidate(NamedTuple, Generic[AssessmentT]):
    """A change, and what the last goal of its search showed with it."""

    change: ScenarioChange
    result: AssessmentT
    #: Whether it removes only the main cause, and a change that goes further follows.
    is_first_step: bool = False


def iter_recommendations(
    base: Experiment,
    goals: Mapping[Objective[AssessmentT], AssessmentT | None],
    attempt: Attempt,
    recommend: Callable[[Candidate[AssessmentT]], Recommendation | None],
    runner: Runner | None,
    *,
    guards: Sequence[Objective[Any]] = (),
    starts_plain: bool = False,
    shrinks: bool = True,
    load: float | None = None,
) -> Iterator[Recommendation]:
    """Yield alternative changes that meet some goals, or else one that comes closer.

    Args:
        base: The scenario.
        goals: Each with its assessment, if that is known. Cheap ones come first and choose the
            changes. The later ones confirm them, and go on with whatever is left.
        attempt: The bounds of the search.
        recommend: Describes a change, or returns None if it is not worth recommending. The other
            changes then get their turn.
        runner: If given, equally cheap changes are simulated at the same time.
        guards: What a change must not make worse.
        starts_plain: Whether the single change that removes the main cause comes first, even if it
            does not meet the goals.
        shrinks: Whether a change adds only as many nodes and replicas as the goals need.
        load: The load that the goals ask for, if nodes are lacking only for that.
    """
    found = list[ScenarioChange]()

    ordered_goals = list(goals)

    def veto(earlier: Changes, new: ScenarioChange) -> Message | None:
        if reason := attempt.find_veto(base.system, new):
            return reason
        current = search.recall(ordered_goals[0], earlier)
        if current and not current.justifies(new):
            return message("veto.not_worth")
        if not found:
            return None
        # An alternative must differ from the candidates so far, and be no worse than the first.
        is_known = any(each.split()[0].cli_overrides.keys() & new.cli_overrides for each in found)
        adds_hardware = new.cost == "hardware" and found[0].cost != "hardware"
        is_worse = any(kind.is_workaround or kind.manual == "clients" for kind in new.kinds)
        return message("veto.similar") if is_known or adds_hardware or is_worse else None

    def describe(changes: Changes) -> Recommendation | None:
        result = _assess_if_helpful(search, ordered_goals[-1], changes)
        return recommend(Candidate(join_changes(changes), result)) if result else None

    search = ChangeSearch(
        base.with_changes,
        veto,
        attempt.on_try,
        runner,
        attempt.on_veto,
        size_nodes=attempt.size_at(load),
        on_vain=attempt.on_vain,
        on_step=lambda changes: attempt.on_step(partial(describe, changes)),
    )
    for goal, known in goals.items():
        if known:
            search.remember(goal, (), known)
    changes = _pursue(search, ordered_goals, guards)
    after = _assess_if_helpful(search, ordered_goals[-1], changes)
    if after is None:
        return
    first = Candidate(join_changes(changes), after)
    plain = _find_plain_candidate(search, ordered_goals, first.change) if starts_plain else None
    seen = []
    alternatives = _iter_alternatives(search, ordered_goals, guards)
    for candidate in chain(filter(None, (plain, first)), alternatives):
        if candidate.change.cli_overrides in seen:
            continue
        seen.append(candidate.change.cli_overrides)
        if recommendation := recommend(
            _shrink(search, ordered_goals, candidate) if shrinks else candidate
        ):
            found.append(candidate.change)
            yield recommendation


def _shrink(
    search: ChangeSearch, goals: Sequence[Objective[Any]], candidate: Candidate[Any]
) -> Candidate[Any]:
    parts = candidate.change.split()
    is_sized = search.size_nodes and candidate.change.adds_workers
    fewer = parts if candidate.is_first_step or is_sized else search.shrink(goals, parts)
    return (
        candidate
        if fewer is parts
        else Candidate(join_changes(fewer), search.assess(goals[-1], fewer))
    )


def _find_plain_candidate(
    search: ChangeSearch, goals: Sequence[Objective[Any]], found: ScenarioChange
) -> Candidate[Any] | None:
    """Return the single change that removes the main cause, unless the search has `found` one.

    The search aims at the thresholds, so its result can have several parts, or merely avoid the
    cause. A change that costs more than that result is not tried.
    """
    goal = goals[0]
    before = search.assess(goal)
    if before is None or before.main_cause is None:
        return None
    _, cause = before.main_cause
    if cause.bottleneck and cause.bottleneck.parts:  # No single change raises them all.
        return None
    proposals = list(propose_changes(cause))
    if any(each.cli_overrides.keys() == found.cli_overrides.keys() for each in proposals):
        return _find_cheaper_candidate(search, goals, found, proposals)
    for change in search.iter_admitted(proposals):
        if rank_by_cost(change) > rank_by_cost(found):
            break
        if _is_other_purchase(change, found, proposals):
            continue
        changes = change.split()
        after = _assess_if_helpful(search, goal, changes)
        if after is None or (after.main_cause and cause.is_same_limit(after.main_cause[1])):
            continue
        is_part = change.cli_overrides.items() <= found.cli_overrides.items()
        if is_part and after.main_cause and after.main_cause[1].code == cause.code:
            return None  # The same cause remains in another place, and `found` goes on there.
        if result := search.assess(goals[-1], changes):
            return Candidate(change, result, is_first_step=not result.is_met)
    return None


def _find_cheaper_candidate(
    search: ChangeSearch,
    goals: Sequence[Objective[Any]],
    found: ScenarioChange,
    proposals: Sequence[ScenarioChange],
) -> Candidate[Any] | None:
    """Return a cheaper change that was tried, and left the checks undecided but none missed.

    The search has then added `found` to decide them, and dropped the cheaper change as needless.
    """
    for change in sorted(proposals, key=rank_by_cost):
        if rank_by_cost(change) >= rank_by_cost(found):
            break
        after = search.recall(goals[0], change.split())
        if after is None or after.misses_checks:
            continue
        result = search.assess(goals[-1], change.split())
        if result and not result.misses_checks:
            return Candidate(change, result, is_first_step=not result.is_met)
    return None


def _is_other_purchase(
    change: ScenarioChange, found: ScenarioChange, proposals: Sequence[ScenarioChange]
) -> bool:
    """Return whether a change buys hardware that `found` does without, for the same cause.

    For example, more replicas use the idle nodes, and then need less than one much larger node.
    """
    chosen = found.cli_overrides
    if change.cost != "hardware" or change.cli_overrides.items() <= chosen.items():
        return False
    return any(each.cli_overrides.keys() <= chosen.keys() for each in proposals)


def _assess_if_helpful(
    search: ChangeSearch, goal: Objective[AssessmentT], changes: Changes
) -> AssessmentT | None:
    """Return the assessment with some changes, if they meet a goal or come closer to it."""
    if not changes:
        return None
    after = search.assess(goal, changes)
    if after is None or after.is_met:
        return after
    before = search.assess(goal)
    return after if before and after.improves_on(before) else None


def _iter_alternatives(
    search: ChangeSearch, goals: Sequence[Objective[Any]], guards: Sequence[Objective[Any]]
) -> Iterator[Candidate[Any]]:
    """Yield the single steps that meet all goals. No other alternative is worth showing."""
    start = search.assess(goals[0])
    if start is None or start.is_met:
        return
    for changes in search.iter_steps(goals[0], (), guards):
        change = join_changes(changes)
        if search.veto((), change):
            continue
        results = (search.assess(goal, changes) for goal in goals)
        if not all(result and result.is_met for result in results):
            continue
        if after := search.assess(goals[-1], changes):
            yield Candidate(change, after)


def _pursue(
    search: ChangeSearch, goals: Sequence[Objective[Any]], guards: Sequence[Objective[Any]]
) -> Changes:
    """Add changes for each goal in turn, and drop those that turn out to be needless."""
    changes: Changes = ()
    for goal in goals:
        earlier = changes
        changes = search.improve(goal, earlier, 1 + MAX_FURTHER_STEPS, guards)
        if len(changes) > 1 and changes != earlier:
            changes = search.prune([goal], changes) or changes
    return changes
