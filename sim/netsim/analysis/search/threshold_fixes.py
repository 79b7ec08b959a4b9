"""The search for the changes with which failing experiments pass."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple

from netsim.analysis.advice.change import ScenarioChange, join_changes
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.judging import check_deployment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import CLEAR_MARGIN, StoppingRule
from netsim.analysis.search.changes import Changes, ChangeSearch, Goal
from netsim.analysis.search.violations import Violations, list_exhausted
from netsim.results.impact.outcome import is_missed

#: Half a cure is of little use, so completing one may take this multiple of the budget.
COMPLETION_BUDGET_FACTOR = 2


class Misses(Violations):
    """A shortfall in which a wide interval alone is no reason for a further change."""

    @cached_property
    def unmet(self) -> list[Evidence]:
        """The evidence with a check that is missed, or undecided and near its limit."""
        # A confirmed bottleneck is one even if a single run happens to pass.
        unmet = (x for x in self.evidence if self.suspects or _is_unmet(x))
        return sorted(unmet, key=lambda each: each.severity, reverse=True)


def _is_unmet(evidence: Evidence) -> bool:
    checks = [each for each in evidence.checks if not (each.relative or each.doubts_model)]
    margins = (x.margin for x in checks if x.status == "inconclusive" and x.margin is not None)
    is_close = evidence.runs > 1 and any(each < CLEAR_MARGIN for each in margins)
    return (
        not evidence.runs
        or is_close
        or any(map(is_missed, checks))
        or any(list_exhausted(evidence))
    )


class Cure(NamedTuple):
    """A change, and what the last goal of its search showed with it."""

    change: ScenarioChange
    result: Misses


def create_goal(
    runner: Runner, experiments: Sequence[Experiment], rule: StoppingRule
) -> Goal[Misses]:
    """Return the goal that some experiments pass on a changed scenario."""

    def gather(base: Experiment, rule: StoppingRule) -> list[Evidence]:
        if base.changes and (blocked := check_deployment(experiments[0].on(base))):
            return [blocked]
        return [runner.decide(each.on(base), rule) for each in experiments]

    return Goal(gather, Misses, rule)


def iter_cures(
    runner: Runner, base: Experiment, goals: Mapping[Goal[Misses], Misses | None], budget: float
) -> Iterator[Cure]:
    """Yield alternative changes that meet some goals, or else one that comes closer.

    Args:
        runner: Decides the experiments.
        base: The scenario.
        goals: Each with its assessment, if that is known. Cheap ones come first and choose the
            changes. The later ones confirm them, and go on with whatever is left.
        budget: The events after which no further search starts.
    """
    effort = runner.effort
    found = list[ScenarioChange]()
    is_spent = runner.allow(budget)

    def admits(_: Changes, new: ScenarioChange) -> bool:
        is_known = any(each.split()[0].cli_overrides.keys() & new.cli_overrides for each in found)
        is_needless = found and new.cost == "hardware" != found[0].cost
        is_worse = found and any(x.is_workaround or x.manual == "clients" for x in new.kinds)
        return not (new.cli_additions or is_known or is_needless or is_worse)

    stop = runner.allow(COMPLETION_BUDGET_FACTOR * budget)
    search = ChangeSearch(base.with_changes, effort.max_tries, stop, admits, runner=runner)
    for goal, known in goals.items():
        if known:
            search.remember(goal, (), known)
    first = next(iter(goals))
    last = list(goals)[-1]
    changes = _pursue(search, list(goals), 1 + effort.max_further_steps)
    after = search.assess(last, changes) if changes else None
    before = search.assess(last) if after and not after.is_met else None
    if not (after and (after.is_met or (before and after.improves_on(before)))):
        return
    found.append(join_changes(changes))
    yield Cure(found[0], after)
    search.stop = is_spent
    start = search.assess(first)
    # An alternative is worth showing only if it is one change that does it all.
    for changes in search.iter_steps(first) if start and not start.is_met else ():
        results = (search.assess(goal, changes) for goal in goals)
        is_cure = admits((), join_changes(changes)) and all(x and x.is_met for x in results)
        if is_cure and (after := search.assess(last, changes)):
            found.append(join_changes(changes))
            yield Cure(found[-1], after)


def _pursue(search: ChangeSearch, goals: Sequence[Goal[Misses]], max_steps: int) -> Changes:
    changes: Changes = ()
    for goal in goals:
        earlier, changes = changes, search.improve(goal, changes, max_steps)
        if changes[1:] and changes != earlier:
            changes = replace(search, stop=lambda: False).prune([goal], changes) or changes
    return changes
