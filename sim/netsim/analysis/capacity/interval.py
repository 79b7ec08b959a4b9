"""Turns the bracket of a search into the max load and its 95% confidence interval.

The interval starts as the bracket: from the highest load that passed to the lowest that failed.
It is widened where a verdict shows less than it seems to. A pass may have missed a rare collapse,
or have had too few requests to fail, and a failure may only mean that a resource is nearly full.
"""

from __future__ import annotations

import math
from collections.abc import Mapping

from netsim.analysis.capacity.bisection import (
    SearchResult,
)
from netsim.analysis.capacity.bound import LoadBound
from netsim.analysis.capacity.tester import MAX_RUN_STRETCH, LoadTester
from netsim.analysis.capacity.trial import get_trial
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.slow_reactions import find_feedback_period_ps, may_fail_in_bursts
from netsim.analysis.experiment.stopping import MIN_RUNS_FOR_VERDICT
from netsim.core.criteria import SATURATED_UTILIZATION
from netsim.core.stats.intervals import Estimate

# Runs without a collapse show only that it is rare, not that a longer run has none. Its probability
# falls exponentially with the spare capacity, so the interval is extended downward by this factor.
COLLAPSE_SAFETY_FACTOR = 0.9
# Below this, a request in an M/M/1 queue waits for less time than it is served.
LIGHT_UTILIZATION = 0.5
ERROR_CHECKS = ("errors", "health")


def estimate_max_load(
    tester: LoadTester, bracket: SearchResult, guess: float, tolerance: float
) -> Estimate:
    """Return the max load with its interval, as described for `MaxLoad.factor`.

    Args:
        tester: Has the evidence of the search, and the calculated bound.
        bracket: The loads between which the verdict changes.
        guess: The point estimate if the bracket has no crossing.
        tolerance: The relative width of the interval that is narrow enough.
    """
    bound = tester.bound
    failing = bracket.failing_bound
    half_width = math.sqrt(1 + tolerance)
    low = _find_lower_end(tester, bracket, half_width)
    high = _find_upper_end(tester, failing, half_width)

    # The first case that applies decides. Each one makes the estimates after it meaningless.
    if low and high and _may_fail_at_any_load(tester, low, failing or high):
        return Estimate(_choose_point_estimate(bracket, guess, low, high), 0.0, high)
    if low and not bracket.crossing and bound.is_exhausted_at(high or math.inf):
        return Estimate(bound.factor, low, bound.factor)
    if bracket.end_reason == "all_fail":
        return Estimate(0.0, None, high)
    if low is None or high is None:
        # Among loads that are all inconclusive, a crossing is only noise.
        calculated_high = bound.factor if bound.factor < math.inf else None
        return Estimate(None, low, high or calculated_high)
    if failing and _has_collapsed(tester.evidence[failing]):
        passing = bracket.passing_bound or low
        value = math.sqrt(low * passing)
        if passing >= 1:  # A current load that passed must not be called too high.
            value = max(value, 1.0)
        return Estimate(value, low, high)

    value = _choose_point_estimate(bracket, guess, low, high)
    # A pass right next to the limit may be sampling error, which other runs would not confirm.
    confirmable = value / half_width
    if low >= 1 and tester.first_evidence.status == "pass":
        confirmable = max(confirmable, 1.0)
    return Estimate(value, min(low, confirmable), high)


def estimate_from_single_runs(bracket: SearchResult, bound: LoadBound) -> Estimate:
    """Return the max load without a confidence interval, which single runs cannot give."""
    passing = bracket.passing_bound
    failing = bracket.failing_bound
    if not passing:
        return Estimate(0.0, None, failing)
    if not failing:
        return Estimate(None, passing, None)
    value = bound.factor if bound.is_exhausted_at(failing) else math.sqrt(passing * failing)
    if bracket.crossing:
        # A load stops passing in all runs before it fails in a given one, so the lower one counts.
        value = min(bracket.crossing, value)
    return Estimate(value, None, None)


def _choose_point_estimate(bracket: SearchResult, guess: float, low: float, high: float) -> float:
    return bracket.crossing or min(max(guess, low), high)


def _find_lower_end(tester: LoadTester, bracket: SearchResult, half_width: float) -> float | None:
    """Return the highest load that passed, less a safety margin if it could collapse."""
    passing = bracket.passing_bound
    failing = bracket.failing_bound
    if not passing:
        return None
    known = passing * (tester.evidence[passing].passing_fraction or 1.0)
    if not failing or not may_collapse(tester.evidence, passing, failing):
        return known
    # A wide bracket may have that margin already, unless it ends at a cliff.
    is_wide = half_width * COLLAPSE_SAFETY_FACTOR >= 1
    is_smooth = is_wide and not _has_collapsed(tester.evidence[failing])
    if is_smooth and bracket.crossing:
        return min(known, COLLAPSE_SAFETY_FACTOR * bracket.crossing)
    return COLLAPSE_SAFETY_FACTOR * passing


def _find_upper_end(tester: LoadTester, failing: float | None, half_width: float) -> float | None:
    """Return a load that is known to fail."""
    if not failing or tester.evidence[failing].point_status == "fail":
        return failing
    # No check failed. The load only saturates a resource, so it must fail once that is full.
    utilization = SATURATED_UTILIZATION
    check = tester.evidence[failing].worst_check
    has_few_runs = tester.evidence[failing].runs < MIN_RUNS_FOR_VERDICT
    if has_few_runs and check and check.kind == "capacity" and check.low is not None:
        # In one run of about a second, the busiest of many resources can be full by chance.
        lowest = SATURATED_UTILIZATION / half_width
        utilization = min(max(check.low, lowest), SATURATED_UTILIZATION)
    return min(tester.bound.factor, failing / utilization)


def _may_fail_at_any_load(tester: LoadTester, low: float, failing: float) -> bool:
    """Return whether `low` may have passed only because its runs had few requests to fail."""
    evidence = tester.evidence[failing]
    check = evidence.worst_check
    trial = get_trial(evidence)
    if check is None:
        return False
    if trial and check.kind == "health":
        # Without a queue, a slow request blocked the health check, as it can at any load.
        return trial.max_utilization < LIGHT_UTILIZATION
    # Below `min_stretched_load`, runs grow no longer, so their requests fall with the load.
    total_load = 1 + (low - 1) * tester.peaks[0].scaled_share
    has_few_requests = total_load < tester.min_stretched_load / MAX_RUN_STRETCH
    return has_few_requests and check.kind == "errors"


def may_collapse(tested: Mapping[float, Evidence], passing: float, failing: float) -> bool:
    """Return whether a burst of errors, which few runs have, could fail the load that passed."""
    for load, evidence in tested.items():
        if passing < load <= failing and _has_errors(evidence):
            return True
    passed = tested[passing]
    return any(may_fail_in_bursts(passed.scenario, record) for record in passed.records)


def _has_collapsed(evidence: Evidence) -> bool:
    """Return whether a load failed in a feedback loop, a cliff that cannot be interpolated."""
    if not _has_errors(evidence):
        return False
    return any(find_feedback_period_ps(evidence.scenario, record) for record in evidence.records)


def _has_errors(evidence: Evidence) -> bool:
    if evidence.runs == 1:
        unmet = evidence.missed
    else:
        unmet = [check for check in evidence.checks if check.status != "pass"]
    return any(check.kind in ERROR_CHECKS for check in unmet)
