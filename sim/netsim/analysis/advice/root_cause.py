"""Identifies the bottleneck by relieving one candidate at a time and simulating the load again."""

from __future__ import annotations

from typing import NamedTuple

from netsim.analysis.advice.bottlenecks.base import BottleneckCandidate
from netsim.analysis.advice.capacity import CapacitySearch, LoadTester
from netsim.analysis.advice.sustainability import TrialOutcome
from netsim.analysis.advice.trial import Trial
from netsim.scenario.replace import replace_values
from netsim.scenario.schema.root import Scenario

# Candidates are tested at this multiple of the maximum load, where the bottleneck shows but the
# next one does not yet. An earlier trial in the range below is reused.
TEST_OVERLOAD = 1.2
MIN_TEST_OVERLOAD, MAX_TEST_OVERLOAD = 1.05, 1.4
# A relieved trial that passes by this distance (the logarithm of a ratio) ends the search.
CLEAR_PASS_DISTANCE = 0.1
SATURATED_UTILIZATION = 0.97
# Candidates below this fraction of the highest utilization are not tested.
MIN_RELATIVE_UTILIZATION = 0.85
# Causes before symptoms: a busy CPU ties up workers, and busy workers tie up connections.
CAUSAL_ORDER = (
    "cpu",
    "cpu_limit",
    "memory",
    "link",
    "burst_credit",
    "receive_queue",
    "backlog",
    "workers",
    "client_pool",
    "mtu",
    "dns",
    "timeout",
)


class RootCause(NamedTuple):
    """The candidate that limits the load.

    Attributes:
        candidate: The bottleneck.
        affects_users: False if it only violates a threshold on utilization.
    """

    candidate: BottleneckCandidate
    affects_users: bool = True


def find_bottleneck(
    tester: LoadTester, scenario: Scenario, search: CapacitySearch, max_candidates: int
) -> RootCause | None:
    """Find the resource that determines the maximum load.

    Args:
        tester: Judges trials by the user-facing thresholds.
        scenario: The scenario in steady state.
        search: Its capacity search. A trial beyond the maximum load may be added to it.
        max_candidates: The maximum number of candidates to test.

    Returns:
        The bottleneck, or None if no load failed or relieving the candidates did not help.
    """
    if search.calculated_limit is not None:
        return RootCause(search.calculated_limit)
    capacity, failing_factor = search.factor.value, search.lowest_failing_factor
    if capacity is None or failing_factor is None:
        return None
    factor = 1.0
    if capacity:
        failing = tester.rejudge(search.outcomes[failing_factor])
        if failing.status == "pass" and failing.trial is not None:
            busiest = next(each for each in failing.trial.candidates if each.is_hardware)
            return RootCause(busiest, affects_users=False)
        reusable = [
            load
            for load, outcome in search.outcomes.items()
            if outcome.status == "fail"
            and outcome.trial is not None
            and MIN_TEST_OVERLOAD <= load / capacity <= MAX_TEST_OVERLOAD
        ]
        factor = min(reusable, default=capacity * TEST_OVERLOAD)
        if not reusable:
            search.outcomes[factor] = tester.evaluate(scenario, factor)
    before = tester.rejudge(search.outcomes[factor])
    return relieve_candidates(tester, scenario, factor, before, max_candidates)


def relieve_candidates(
    tester: LoadTester, scenario: Scenario, factor: float, before: TrialOutcome, max_candidates: int
) -> RootCause | None:
    """Return the candidate whose relief improves a failed trial most, or None if none does.

    Args:
        tester: Judges trials by the user-facing thresholds.
        scenario: The scenario in steady state.
        factor: The load of the failed trial, as a multiple of the current load.
        before: The failed trial.
        max_candidates: The maximum number of candidates to test.
    """
    tested = []
    for candidate in _rank_candidates(before.trial)[:max_candidates] if before.trial else ():
        after = tester.evaluate(replace_values(scenario, candidate.relief), factor)
        tested.append((after, candidate))
        if after.status == "pass" and (after.distance or 0.0) <= -CLEAR_PASS_DISTANCE:
            break
    if not tested:
        return None
    after, candidate = min(tested, key=lambda pair: _rate_severity(pair[0]))
    has_improved = after.status == "pass" or _rate_severity(after) < _rate_severity(before)
    return RootCause(candidate) if has_improved else None


def _rank_candidates(trial: Trial) -> list[BottleneckCandidate]:
    """Return the candidates that are worth testing, the most likely first."""

    def estimate_demand(candidate: BottleneckCandidate) -> float:
        # Hardware can look idle only because something else holds the requests back.
        if candidate.is_hardware:
            return min(1.0, candidate.utilization / trial.served_fraction)
        return candidate.utilization

    def rank(candidate: BottleneckCandidate) -> tuple[int, int, float]:
        would_saturate = estimate_demand(candidate) >= SATURATED_UTILIZATION
        cutoff = MIN_RELATIVE_UTILIZATION if would_saturate else SATURATED_UTILIZATION
        tiers = (candidate.utilization >= cutoff, candidate.is_error_source, would_saturate, True)
        return tiers.index(True), CAUSAL_ORDER.index(candidate.code), -candidate.utilization

    measured = [candidate for candidate in trial.candidates if not candidate.is_calculated]
    min_demand = MIN_RELATIVE_UTILIZATION * max(map(estimate_demand, measured), default=0.0)
    return sorted(
        (each for each in measured if estimate_demand(each) >= min_demand or each.is_error_source),
        key=rank,
    )


def _rate_severity(outcome: TrialOutcome) -> tuple[int, float]:
    """Return a sort key that puts better outcomes first."""
    return ("pass", "inconclusive", "fail").index(outcome.status), outcome.distance or 0.0
