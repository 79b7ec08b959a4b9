"""The search for changes that raise the max load."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from netsim.analysis.advice.bottlenecks.base import BottleneckCandidate
from netsim.analysis.advice.change import ScenarioChange, join_changes
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner, check_deployment
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.analysis.search.capacity import LoadSearch, MaxLoad
from netsim.analysis.search.changes import ChangeSearch, Goal
from netsim.analysis.search.harm import build_recommendation, measure_performance, repeat
from netsim.analysis.search.root_cause import (
    BOTTLENECK_TEST_OVERLOAD_FACTOR,
    MAX_BOTTLENECK_TEST_OVERLOAD_FACTOR,
)
from netsim.analysis.search.shortfall import Shortfall
from netsim.core.messages import message
from netsim.results.schema.summary import Performance, Recommendation, Summary

# A change must multiply the maximum load by this much to be recommended.
MIN_CAPACITY_GAIN_FACTOR = 1.1
# Half a remedy for an overload is of little use, so completing one may exceed the budget.
OVERLOAD_BUDGET_FACTOR = 2


def iter_capacity_recommendations(
    runner: Runner,
    written: Evidence,
    before: MaxLoad,
    summary: Summary,
    suspects: Sequence[BottleneckCandidate],
    budget: float,
) -> Iterator[Recommendation]:
    """Yield alternative ways to relieve the confirmed bottlenecks, the cheapest first.

    Args:
        runner: Decides the experiments.
        written: The evidence of the scenario's own runs.
        before: Its max load.
        summary: Its main workload and its load.
        suspects: The bottlenecks.
        budget: The events after which no further change is tried.
    """
    effort, system = runner.effort, written.experiment.system
    can_repeat = effort.is_cheap_to_repeat(written.records) and not system.has_task_changes
    for change in _iter_changes(runner, before, suspects, budget):
        if before.factor.value == 0 and _fails_all_requests(runner, before, change):
            continue
        peaks = [each.with_changes([change]) for each in before.peaks]
        rule = effort.load.at_most(effort.change.runs)
        known = [runner.decide(written.experiment.with_changes([change]))] if can_repeat else []
        tolerance = effort.coarse_change_tolerance if before.is_coarse else effort.change_tolerance
        after = LoadSearch(runner, peaks, rule, tolerance, may_be_coarse=True).run(known)
        if not _is_gain(before, after):
            continue
        figures = [Performance()] * 2
        if known:
            both = written, repeat(runner, known[0], written.runs)
            figures = [measure_performance(each, summary.workload) for each in both]
        old, new = (
            each.model_copy(
                update={"factor": x.factor, "rps": x.compute_rps(summary.load_rps or 0)}
            )
            for each, x in zip(figures, (before, after), strict=True)
        )
        yield build_recommendation("capacity", system, change, old, new)


def _fails_all_requests(runner: Runner, before: MaxLoad, change: ScenarioChange) -> bool:
    """Return whether still no request succeeds, so that a search for a max load is hopeless."""
    after = runner.decide(before.limiting_peak.with_changes([change]))
    lowest = after.experiment.at_load(min(before.evidence))
    return not any(x.completed for x in after.workloads.values()) and (
        runner.decide(lowest).leaning == "fail"
    )


def _iter_changes(
    runner: Runner, before: MaxLoad, suspects: Sequence[BottleneckCandidate], budget: float
) -> Iterator[ScenarioChange]:
    """Yield changes toward the current load or, if that is sustained, a load above the maximum."""
    effort, load, seen = runner.effort, _choose_load(before), []

    def gather(base: Experiment, rule: StoppingRule) -> list[Evidence]:
        if blocked := check_deployment(base):
            return [blocked]
        return [runner.decide(each.on(base).at_load(load), rule) for each in before.peaks]

    # A higher load is only a direction, and no promise.
    goal = Goal(gather, Shortfall, effort.change if load == 1 else effort.change.at_most(1), ())
    search = ChangeSearch(before.peaks[0].with_changes, effort.max_tries, runner.allow(budget))
    finisher = replace(search, stop=runner.allow(budget * OVERLOAD_BUDGET_FACTOR ** (load == 1)))
    if (known := before.evidence.get(load)) and known.runs and not before.peaks[1:]:
        search.remember(goal, (), Shortfall([known]))
    if not (suspects and (start := search.assess(goal))):
        return
    search.remember(goal, (), replace(start, suspects=suspects))
    for changes in search.iter_steps(goal):
        changes = finisher.improve(goal, changes, effort.max_further_steps)
        changes = (finisher.prune([], changes) if changes[1:] else ()) or changes
        change, result = join_changes(changes), search.assess(goal, changes)
        if change.cli_overrides in seen:  # Different first steps can have the same end.
            continue
        seen.append(change.cli_overrides)
        if result and (pool := result.find_full_client_pool()):
            note = message("change.next_limit", resource=pool.description)
            change = change._replace(notes=(*change.notes, note))
        elif result and load == 1 and not result.is_met:
            change = change._replace(notes=(*change.notes, message("change.not_enough")))
        yield change


def _choose_load(before: MaxLoad) -> float:
    """Return the load to aim for. One that was already simulated is preferred."""
    if (capacity := before.sustained) < 1:
        return 1.0
    if before.is_coarse:  # A smaller gain would be lost in the difference between two runs.
        return MAX_BOTTLENECK_TEST_OVERLOAD_FACTOR * capacity
    target = BOTTLENECK_TEST_OVERLOAD_FACTOR * capacity
    return max((x for x in before.list_failing_loads() if capacity < x <= target), default=target)


def _is_gain(before: MaxLoad, after: MaxLoad) -> bool:
    """Return whether the max load has risen, or users no longer see any problem."""
    statuses = [each.evidence[1.0].for_users.leaning for each in (before, after)]
    return after.sustained > MIN_CAPACITY_GAIN_FACTOR * before.sustained or statuses == [
        "fail",
        "pass",
    ]
