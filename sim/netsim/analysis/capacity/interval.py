"""Turns the bracket of a search into a proposal for the max load and its interval.

The interval reaches from the highest load that passed to the lowest that failed. The max load is
where the limiting check reaches its limit between the two. A collapse lowers both.
"""

from __future__ import annotations

import math
from dataclasses import replace

from netsim.analysis.capacity.bisection import (
    SearchResult,
)
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.tester import MAX_RUN_STRETCH, LoadTester
from netsim.analysis.capacity.trial import get_trial
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.slow_reactions import find_feedback_period_ps
from netsim.core.stats.intervals import Estimate

#: A collapse sustains itself below the load at which it starts, and the runs there only lacked its
#: trigger. That becomes exponentially rarer with the spare capacity, of which this leaves a tenth.
COLLAPSE_SAFETY_FACTOR = 0.9
#: Below this, a request in an M/M/1 queue waits for less time than it is served.
LIGHT_UTILIZATION = 0.5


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
    width = 1 + min_noise
    high = max(failed, min(value * width, bound.factor))
    return Estimate(value, min(passed, value / width), high)


def lower_low_end(tester: LoadTester, found: MaxLoad) -> MaxLoad:
    """Return a max load whose low end also accounts for the runs above it."""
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
    return found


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
