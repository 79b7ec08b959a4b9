"""Turns the bracket of a search into the max load and its interval.

The interval reaches from the highest load that passed to the lowest that failed. Its low end is
lowered only on the evidence of a run, and `MaxLoad.low_end_reason` then says which.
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
)
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.tester import MAX_RUN_STRETCH, LoadTester
from netsim.analysis.capacity.trial import get_trial
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.run_length import RunPeriod
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.slow_reactions import find_feedback_period_ps
from netsim.analysis.experiment.stopping import WORST_SAMPLE
from netsim.core.criteria import SATURATED_UTILIZATION
from netsim.core.stats.intervals import Estimate
from netsim.results.schema.thresholds import combine_statuses

#: A collapse sustains itself below the load at which it starts, and the runs there only lacked its
#: trigger. That becomes exponentially rarer with the spare capacity, of which this leaves a tenth.
COLLAPSE_SAFETY_FACTOR = 0.9
#: Below this, a request in an M/M/1 queue waits for less time than it is served.
LIGHT_UTILIZATION = 0.5
#: Runs of up to this multiple of the scenario's duration show the same state as its own.
MAX_SIMILAR_LENGTH_RATIO = 2
#: Other deployments are tested down to this fraction of the low end, and to this precision.
MIN_DEPLOYMENT_FRACTION, DEPLOYMENT_TOLERANCE = 0.1, 0.12


def estimate_max_load(bracket: SearchResult, tester: LoadTester) -> Estimate:
    """Return the max load within a bracket, as described for `MaxLoad.factor`."""
    low = bracket.passing_bound
    high = bracket.failing_bound
    bound = tester.bound
    if bracket.end_reason == "all_fail":
        return Estimate(0.0, None, high)
    if low is None or high is None:  # Among loads that are all undecided, a crossing is noise.
        return Estimate(None, low, high or (bound.factor if bound.factor < math.inf else None))
    if bracket.crossing or high < bound.factor:
        return Estimate(_interpolate(tester, low, high, bracket.crossing), low, high)
    value = bound.factor if bound.exhausted else _extrapolate(tester.evidence[low], low, high)
    return Estimate(value, low, high)


def _interpolate(tester: LoadTester, low: float, high: float, crossing: float | None) -> float:
    """Return the load at which a check reaches its limit, or else the middle of the bracket.

    Runs that end before a queue has settled meet their thresholds far beyond the max load, so the
    crossing is then only an upper bound.
    """
    middle = math.sqrt(low * high)
    if crossing is None:
        return middle
    below = (each for load, each in tester.evidence.items() if low < load < crossing)
    return min(crossing, middle) if any(each.needs_longer_runs for each in below) else crossing


def _extrapolate(passed: Evidence, low: float, bound: float) -> float:
    """Return the max load between a load that passed and the bound, which has no runs.

    Utilization grows in proportion to the load, and latency as one over the spare capacity.
    """
    spare = min(passed.capacity_margin or 0.0, 1 - low / (SATURATED_UTILIZATION * bound))
    full = max(low / (1 - spare), math.sqrt(low * bound))
    margins = (x.margin for x in passed.checks if x.kind == "latency" and x.margin is not None)
    return min(full, low + (bound - low) * min(margins, default=1.0))


def lower_low_end(tester: LoadTester, found: MaxLoad, verdict: Sequence[Evidence]) -> MaxLoad:
    """Return a max load whose low end also accounts for the runs above it.

    With the `verdict` on the current load, it is also tested in the deployments that those judge.
    """
    value = found.factor.value
    low = found.factor.low
    high = found.factor.high
    if not (value and low and high):
        return found
    if _may_fail_at_any_load(tester, low, tester.evidence[high]):
        return replace(found, factor=Estimate(value, 0.0, high), low_end_reason="rare")
    # Far beyond the first missed threshold, any swarm collapses.
    crossing = found.bracket.crossing or high
    first_miss = min((x for x in tester.evidence if x >= crossing), default=high)
    near = (each for load, each in tester.evidence.items() if low < load <= first_miss)
    if any(map(_has_collapsed, near)):
        # The estimate keeps off the cliff. A current load that passed must not be called too high.
        value = max(math.sqrt(COLLAPSE_SAFETY_FACTOR) * value, 1.0 if low >= 1 else 0.0)
        factor = Estimate(value, COLLAPSE_SAFETY_FACTOR * low, high)
        found = replace(found, factor=factor, low_end_reason="bursts")
    return _test_deployments(tester.runner, found, verdict) if verdict else found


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
    if not any(x.kind in ("errors", "health") and x.status != "pass" for x in evidence.checks):
        return False
    return any(find_feedback_period_ps(evidence.scenario, record) for record in evidence.records)


def _test_deployments(runner: Runner, found: MaxLoad, verdict: Sequence[Evidence]) -> MaxLoad:
    """Lower the low end until it holds in the worst placement sample, and after a deployment."""
    value = found.sustained
    low = found.factor.low or 0.0
    passed = found.highest_pass
    assert passed is not None
    holds_now = low >= 1 and combine_statuses(each.status for each in verdict) == "pass"
    failing = [found.factor.high or math.inf]

    def test(load: float) -> SearchPointVerdict:
        if holds_now and load <= 1:
            return SearchPointVerdict("pass")
        missed = next(filter(_misses, _iter_deployments(runner, passed, load)), None)
        if missed and missed.status == "fail" and not missed.experiment.draw:
            failing.append(load)  # This is the typical placement, so the estimate was too high.
        return SearchPointVerdict("fail" if missed else "pass")

    lowest = 1.0 if holds_now else MIN_DEPLOYMENT_FRACTION * low
    space = SearchSpace(lowest, low, DEPLOYMENT_TOLERANCE)
    held = find_pass_fail_boundary(test, space, [low], runner.is_over_budget).passing_bound or 0.0
    if held == low:
        return found
    high = min(failing)
    factor = Estimate(value if value < high else math.sqrt(held * high), held, high)
    return replace(found, factor=factor, low_end_reason="deployment")


def _misses(evidence: Evidence) -> bool:
    """Return whether a check fails, or is undecided with a value or a calculation against it."""
    return evidence.point_status == "fail" or evidence.margin < 0 or not evidence.runs


def _iter_deployments(runner: Runner, passed: Evidence, load: float) -> Iterator[Evidence]:
    """Yield what the verdict at a load judges, and the search has not."""
    experiment = passed.experiment.at_load(load)
    own = experiment.system
    if passed.scenario.duration > MAX_SIMILAR_LENGTH_RATIO * own.duration:
        experiment = replace(experiment, period=RunPeriod(own.warmup_ps, own.duration))
        yield runner.decide(experiment, WORST_SAMPLE)
    yield from runner.iter_worst_samples(experiment, WORST_SAMPLE.runs)
