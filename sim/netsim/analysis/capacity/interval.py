"""Turns the bracket of a search into the max load and its interval.

The interval reaches from the highest load that passed to the lowest that failed, and further by the
noise of the limiting check. The max load is where that check reaches its limit between the two.
A collapse lowers both, and another deployment the low end, as `MaxLoad.low_end_reason` says.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace

from netsim.analysis.capacity.bisection import (
    SearchPointVerdict,
    SearchResult,
    SearchSpace,
    find_pass_fail_boundary,
    straighten_margin,
)
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.tester import MAX_RUN_STRETCH, LoadTester
from netsim.analysis.capacity.trial import get_trial
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.slow_reactions import find_feedback_period_ps
from netsim.core.stats.intervals import Estimate
from netsim.network.demand.draws import find_shared_task
from netsim.results.schema.thresholds import combine_statuses

#: A collapse sustains itself below the load at which it starts, and the runs there only lacked its
#: trigger. That becomes exponentially rarer with the spare capacity, of which this leaves a tenth.
COLLAPSE_SAFETY_FACTOR = 0.9
#: Below this, a request in an M/M/1 queue waits for less time than it is served.
LIGHT_UTILIZATION = 0.5
#: The noise of a check whose runs are too few for an interval, as a fraction of the load. Beyond
#: the second number, a check hardly depends on the load.
USUAL_NOISE, MAX_NOISE = 0.05, 1.0
#: Other deployments are tested down to this fraction of the low end, and to this precision.
MIN_DEPLOYMENT_FRACTION, DEPLOYMENT_TOLERANCE = 0.1, 0.12


def estimate_max_load(bracket: SearchResult, tester: LoadTester, min_noise: float) -> Estimate:
    """Return the max load within a bracket, as described for `MaxLoad.factor`.

    A backlog has no interval. Within `min_noise` of its limit, it grows too slowly to be seen.
    """
    passed = bracket.passing_bound
    failed = bracket.failing_bound
    bound = tester.bound
    if bracket.end_reason == "all_fail":
        return Estimate(0.0, None, failed)
    if passed is None or failed is None:
        return Estimate(None, passed, failed or (bound.factor if bound.factor < math.inf else None))
    if bound.exhausted and failed >= bound.factor:  # A formula has no noise.
        return Estimate(bound.factor, passed, failed)
    value = bracket.crossing or math.sqrt(passed * failed)
    width = 1 + max(min_noise, _measure_noise(tester, bracket, value))
    high = max(failed, min(value * width, bound.factor))
    return Estimate(value, min(passed, value / width), high)


def _measure_noise(tester: LoadTester, bracket: SearchResult, value: float) -> float:
    """Return the share of the load that moves the limiting check by its confidence interval."""
    checks = {
        load: check
        for load, evidence in sorted(tester.evidence.items())
        for check in evidence.checks
        if check.text == bracket.limiting_check
    }
    near = checks.get(bracket.passing_bound or 0)
    if not (near and near.value):
        return 0.0
    if near.low is None or near.high is None:
        return USUAL_NOISE
    # This load is far enough from the limit that noise hardly changes the slope.
    far = max(checks) if min(checks) == bracket.passing_bound else min(checks)
    rise = straighten_margin(checks[far])
    half_width = (near.high - near.low) / 2 / max(near.value, near.limit)
    noise = half_width * abs(1 - far / value) / max(abs(rise), half_width / MAX_NOISE, 1e-9)
    return min(noise, MAX_NOISE)


def lower_low_end(tester: LoadTester, found: MaxLoad, verdict: Sequence[Evidence]) -> MaxLoad:
    """Return a max load whose low end also accounts for the runs above it.

    With the `verdict` on the current load, it is also tested in the deployments that those judge.
    """
    passed = found.bracket.passing_bound
    failed = found.bracket.failing_bound
    if not (found.factor.value and found.factor.low and passed and failed):
        return found
    if _may_fail_at_any_load(tester, passed, tester.evidence[failed]):
        return replace(found, factor=replace(found.factor, low=0.0), low_end_reason="rare")
    if _has_collapsed(tester.evidence[failed]):  # No margin shows how near its trigger is.
        safe = COLLAPSE_SAFETY_FACTOR * passed
        factor = replace(found.factor, value=(safe + passed) / 2, low=min(safe, found.factor.low))
        found = replace(found, factor=factor, low_end_reason="bursts")
    return _test_deployments(tester, found, verdict) if verdict else found


def _may_fail_at_any_load(tester: LoadTester, low: float, failing: Evidence) -> bool:
    """Return whether `low` may have passed only because its runs had few requests to fail."""
    check = failing.worst_check
    trial = get_trial(failing)
    if check is None:
        return False
    if trial and check.kind == "health":
        # Without a queue, a slow request blocked the health check, as it can at any load.
        return trial.max_utilization < LIGHT_UTILIZATION
    # Below `min_stretched_load`, runs grow no longer, so their requests fall with the load.
    total_load = 1 + (low - 1) * tester.peaks[0].scaled_share
    has_few_requests = total_load < tester.min_stretched_load / MAX_RUN_STRETCH
    return has_few_requests and check.kind == "errors"


def _has_collapsed(evidence: Evidence) -> bool:
    """Return whether requests failed in a feedback loop, such as retries or health check kills."""
    if not any(x.kind in ("errors", "health") for x in evidence.missed):
        return False
    return any(find_feedback_period_ps(evidence.scenario, record) for record in evidence.records)


def _test_deployments(tester: LoadTester, found: MaxLoad, verdict: Sequence[Evidence]) -> MaxLoad:
    """Lower the low end until it holds in the worst placement sample, and after a deployment."""
    low = found.factor.low or 0.0
    passed = found.highest_pass
    assert passed is not None
    holds_now = low >= 1 and combine_statuses(each.status for each in verdict) == "pass"

    def test(load: float) -> SearchPointVerdict:
        if holds_now and load <= 1:
            return SearchPointVerdict("pass")
        is_missed = any(map(_misses, _iter_deployments(tester, passed, load)))
        return SearchPointVerdict("fail" if is_missed else "pass")

    lowest = 1.0 if holds_now else MIN_DEPLOYMENT_FRACTION * low
    space = SearchSpace(lowest, low, DEPLOYMENT_TOLERANCE)
    held = find_pass_fail_boundary(test, space, [low], tester.runner.is_over_budget).passing_bound
    if held == low:
        return found
    factor = replace(found.factor, low=held or 0.0)
    return replace(found, factor=factor, low_end_reason="deployment")


def _misses(evidence: Evidence) -> bool:
    """Return whether a check fails, or is undecided with a value or a calculation against it."""
    return evidence.point_status == "fail" or not evidence.runs


def _iter_deployments(tester: LoadTester, passed: Evidence, load: float) -> Iterator[Evidence]:
    """Yield what the verdict at a load judges, and the search has not."""
    experiment = passed.experiment.at_load(load)
    rule = tester.fit_rule(load)
    # Longer runs dilute what follows a deployment, and a choice of task that callers make anew.
    own = experiment.with_duration(experiment.system.duration)
    if experiment.system.start == "cold":
        yield tester.runner.decide(own, rule)
    is_diluted = experiment.build().duration > experiment.system.duration
    if is_diluted and find_shared_task(tester.runner.models.get(own.build())):
        yield from tester.runner.iter_worst_samples(own, rule.runs)
    yield from tester.runner.iter_worst_samples(experiment, rule.runs)
